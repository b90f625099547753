//! Whenever two generated messages are called compatible, the reader decodes generated data of the
//! writer, and loses no field that both have. The data avoids the exceptions that the manual lists:
//! its numbers are small, and its bytes are text.

use fastrand::Rng;
use schema_formats::prost_reflect::prost::Message;
use schema_formats::prost_reflect::{DynamicMessage, Kind, MessageDescriptor, Value};
use schema_formats::{Format, Payload, Schema};

const TYPES: [&str; 18] = [
    "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "sfixed32", "fixed64",
    "sfixed64", "float", "double", "bool", "string", "bytes", "E", "B", "C",
];
/// The empty label omits the field, and `oneof` moves it into the message's `oneof`.
const LABELS: [&str; 6] = ["", "optional", "optional", "required", "repeated", "oneof"];
const FIELD_COUNT: usize = 3;

/// The label and the type of each field, for the messages A, B and C.
type File = [[(&'static str, &'static str); FIELD_COUNT]; 3];

fn mutate(random: &mut Rng, file: &mut File) {
    let message = random.usize(..file.len());
    let (label, kind) = &mut file[message][random.usize(..FIELD_COUNT)];
    match random.bool() {
        true => *label = LABELS[random.usize(..LABELS.len())],
        // A message uses only those after it.
        false => *kind = TYPES[random.usize(..TYPES.len() - 2 * usize::from(message > 0))],
    }
}

fn parse(file: &File) -> Schema {
    let mut text = "syntax = 'proto2'; enum E { X = 0; Y = 1; }".to_owned();
    for (name, fields) in ["A", "B", "C"].into_iter().zip(file) {
        let (mut plain, mut choices) = (String::new(), String::new());
        for (number, (label, kind)) in (1..).zip(fields) {
            match *label {
                "" => {}
                "oneof" => choices += &format!("{kind} f{number} = {number};"),
                _ => plain += &format!("{label} {kind} f{number} = {number};"),
            }
        }
        let oneof = if choices.is_empty() { choices } else { format!("oneof o {{ {choices} }}") };
        text += &format!("message {name} {{ {plain} {oneof} }}");
    }
    crate::parse(Format::Protobuf, &text)
}

fn generate(random: &mut Rng, descriptor: &MessageDescriptor) -> DynamicMessage {
    let mut message = DynamicMessage::new(descriptor.clone());
    for field in descriptor.fields() {
        let value = match field.kind() {
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(1),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(1),
            Kind::Uint32 | Kind::Fixed32 => Value::U32(1),
            Kind::Uint64 | Kind::Fixed64 => Value::U64(1),
            Kind::Float => Value::F32(1.0),
            Kind::Double => Value::F64(1.0),
            Kind::Bool => Value::Bool(true),
            Kind::Enum(_) => Value::EnumNumber(1),
            Kind::String => Value::String("a".into()),
            Kind::Bytes => Value::Bytes("a".into()),
            Kind::Message(nested) => Value::Message(generate(random, &nested)),
        };
        if field.is_required() || random.u8(..4) > 0 {
            let value = if field.is_list() { Value::List(vec![value]) } else { value };
            message.set_field(&field, value);
        }
    }
    message
}

/// Whether the fields that the reader knows have the values that were written.
fn is_kept(written: &Value, read: &Value) -> bool {
    let content = |value: &Value| {
        let text = format!("{value:?}").replace("true", "1").replace("b\"", "\"");
        text.split_once('(').map(|it| it.1.to_owned())
    };
    match (written, read) {
        (Value::List(all), _) => is_kept(&all[0], read),
        (_, Value::List(all)) => all.len() == 1 && is_kept(written, &all[0]),
        (Value::Message(written), Value::Message(read)) => {
            written.fields().all(|(field, value)| {
                read.get_field_by_number(field.number()).is_none_or(|it| is_kept(value, &it))
            })
        }
        (Value::Message(_), Value::Bytes(_)) => true,
        _ => content(written) == content(read),
    }
}

#[test]
fn a_compatible_reader_keeps_the_fields_of_the_writer() {
    let count = std::env::var("KLAMM_SCHEMA_PAIRS").map_or(1_500, |it| it.parse().unwrap());
    let mut proved = 0;
    for seed in 0..count {
        let random = &mut Rng::with_seed(seed);
        let mut file: File = [[("optional", "int32"); FIELD_COUNT]; 3];
        file[0][0].1 = "B";
        (0..12).for_each(|_| mutate(random, &mut file));
        let writer = parse(&file);
        (0..2).for_each(|_| mutate(random, &mut file));
        let reader = parse(&file);
        if reader.text() == writer.text() || !reader.incompatibilities_with(&writer).is_empty() {
            continue;
        }
        for _ in 0..10 {
            let written = generate(random, &writer.message(&[]).unwrap());
            let bytes = written.encode_to_vec();
            let context = || format!("seed {seed}\n{}\n{}", writer.text(), reader.text());
            let verdict = reader.validate(&Payload { message: Vec::new(), bytes: &bytes });
            assert_eq!(verdict, Ok(()), "{}", context());
            let read = DynamicMessage::decode(reader.message(&[]).unwrap(), &*bytes).unwrap();
            assert!(
                is_kept(&Value::Message(written.clone()), &Value::Message(read)),
                "{}",
                context()
            );
        }
        proved += 1;
    }
    assert!(proved > count / 10, "only {proved} pairs are compatible");
}
