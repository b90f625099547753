//! The three converters on a registry in memory.

mod foreign;

use connect_api::data::{BigDecimal, Field, Schema, SchemaAndValue, Struct, Type, Value};
use connect_api::{
    Bytes, ConfigMap, Converter, ConverterRole, ErrorKind, Factory, RawHeader, Result,
};
use schema::{Definition, Format};

use crate::avro::AvroMapping;
use crate::converter::Mapping;
use crate::options::Options;

const URL: (&str, &str) = ("schema.registry.url", "mock://");

struct Tested(Box<dyn Converter>, Vec<RawHeader>);

impl Tested {
    /// Avro, JSON Schema and Protobuf.
    fn all(settings: &[(&str, &str)]) -> [Self; 3] {
        let config = ConfigMap::from_iter(settings.iter().copied().chain([URL]));
        crate::plugins().map(|plugin| {
            let Factory::Converter(new) = plugin.factory else { unreachable!() };
            Self(new(&config, ConverterRole::Value).unwrap(), Vec::new())
        })
    }

    /// Repeats a conversion as a task does.
    async fn convert<T>(&mut self, call: impl Fn(&mut Self) -> Result<T>) -> Result<T> {
        loop {
            match (call(self), self.0.take_preparation()) {
                (Err(_), Some(preparation)) => preparation.await?,
                (result, _) => return result,
            }
        }
    }

    async fn decode(&mut self, bytes: Option<Bytes>) -> Result<SchemaAndValue> {
        self.convert(|it| it.0.decode_with_headers("t", bytes.as_ref(), &it.1)).await
    }

    async fn round_trip(&mut self, data: &SchemaAndValue) -> SchemaAndValue {
        let bytes = self.convert(|it| it.0.encode_with_headers("t", data, &mut it.1)).await;
        self.decode(bytes.unwrap()).await.unwrap()
    }
}

fn record(name: &str, fields: Vec<(&str, Schema, Value)>) -> SchemaAndValue {
    let (fields, values) = fields.into_iter().map(|it| (Field::new(it.0, it.1), it.2)).unzip();
    let schema = Schema::builder(Type::Struct(fields)).name(name).build();
    SchemaAndValue::new(schema.clone(), Struct::new(schema, values))
}

fn every_type() -> SchemaAndValue {
    let (required, optional) = (Schema::required, Schema::optional);
    let map = |keys| required(Type::Map { keys: required(keys), values: required(Type::Int16) });
    let micros = Schema::builder(Type::Int64).name("io.debezium.time.MicroTime").version(1);
    let inner = record("shop.Inner", vec![("id", required(Type::Int32), 7.into())]);
    record(
        "shop.Outer",
        vec![
            ("a", required(Type::Int8), i8::MIN.into()),
            ("b", optional(Type::Int16), Value::Null),
            ("c", required(Type::Int64), i64::MAX.into()),
            ("d", required(Type::Float32), 0.1_f32.into()),
            ("e", required(Type::Float64), f64::NEG_INFINITY.into()),
            ("f", optional(Type::Boolean), false.into()),
            ("g", optional(Type::String), "größe \"\n".into()),
            ("h", required(Type::Bytes), Bytes::from_static(b"\0\xff").into()),
            (
                "i",
                Schema::decimal(2).build(),
                "-12345678901234567890.10".parse::<BigDecimal>().unwrap().into(),
            ),
            ("j", Schema::date().build(), Value::Date(-86_400_000)),
            ("k", Schema::time().build(), Value::Date(86_399_999)),
            ("l", Schema::timestamp().optional().build(), Value::Date(-1)),
            ("m", micros.parameter("note", "a \"b\" ä").doc("Text.").build(), 5_i64.into()),
            ("n", required(Type::Array(required(Type::String))), Value::Array(vec!["".into()])),
            ("o", map(Type::String), Value::Map(vec![("k".into(), 1_i16.into())])),
            ("p", map(Type::Int32), Value::Map(vec![(1.into(), 2_i16.into())])),
            ("q", inner.schema.clone().unwrap(), inner.value),
            ("r", inner.schema.unwrap().to_builder().optional().build(), Value::Null),
        ],
    )
}

#[tokio::test]
async fn every_type_survives_each_format_with_the_id_in_either_place() {
    let data = every_type();
    for place in ["PrefixSchemaIdSerializer", "HeaderSchemaIdSerializer"] {
        let [mut avro, mut json, mut protobuf] =
            Tested::all(&[("value.schema.id.serializer", place)]);
        assert_eq!(avro.round_trip(&data).await, data);
        assert_eq!(json.round_trip(&data).await, data);
        assert_eq!(avro.1.len(), usize::from(place.starts_with("Header")));
        // Its fields become optional, and get their numbers.
        let read = protobuf.round_trip(&data).await;
        assert_eq!(read.value.to_string(), data.value.to_string());
        let essence = |data: &SchemaAndValue| {
            let fields = data.schema.as_ref().unwrap().fields().iter().map(|it| &it.schema);
            Vec::from_iter(fields.map(|it| {
                let parameters =
                    ["scale", "note"].map(|name| it.parameter_value(name).map(str::to_owned));
                (std::mem::discriminant(&it.kind), it.name.clone(), it.doc.clone(), parameters)
            }))
        };
        assert_eq!(essence(&read), essence(&data));
        assert_eq!(protobuf.round_trip(&read).await, read);
    }
}

#[tokio::test]
async fn a_protobuf_time_keeps_its_nanoseconds() {
    let [_, _, mut protobuf] = Tested::all(&[]);
    let time = Value::date(-1, 456_789);
    let data = record("A", vec![("at", Schema::timestamp().build(), time.clone())]);
    assert_eq!(protobuf.round_trip(&data).await.value.get("at"), Some(&time));
}

#[tokio::test]
async fn protobuf_tells_a_null_array_and_a_negative_zero_from_their_defaults() {
    let [_, _, mut protobuf] = Tested::all(&[]);
    let array = Schema::optional(Type::Array(Schema::required(Type::Int32)));
    let fields = vec![("a", array.clone(), Value::Null), ("b", array, Value::Array(Vec::new()))];
    let read = protobuf.round_trip(&record("A", fields)).await;
    assert_eq!(read.value.as_struct().unwrap().values(), [Value::Null, Value::Array(Vec::new())]);
    let zero = record("B", vec![("z", Schema::required(Type::Float64), Value::Float64(-0.0))]);
    let [_, _, mut protobuf] = Tested::all(&[]);
    assert_eq!(protobuf.round_trip(&zero).await.value.get("z").unwrap().to_string(), "-0.0");
}

#[tokio::test]
async fn null_and_schemaless_data_survive() {
    let list = Value::Array(vec![1_i64.into(), Value::Null, 0.5.into(), true.into()]);
    let data = SchemaAndValue::schemaless(Value::Map(vec![("list".into(), list)]));
    let [avro, json, mut protobuf] = Tested::all(&[]);
    for mut converter in [avro, json] {
        assert_eq!(converter.round_trip(&data).await, data);
        assert_eq!(converter.round_trip(&SchemaAndValue::NULL).await, SchemaAndValue::NULL);
    }
    assert_eq!(
        protobuf.0.encode("t", &data).unwrap_err().message,
        "cannot convert the schema: Protobuf needs a schema"
    );
}

#[tokio::test]
async fn a_default_replaces_null_only_if_that_is_configured() {
    let schema = Schema::builder(Type::Int32).optional().default_value(5).build();
    let data = record("A", vec![("n", schema, Value::Null)]);
    for (settings, expected) in [
        (&[][..], Value::Null),
        (&[("ignore.default.for.nullables", "false")], Value::Int32(5)),
        (&[("replace.null.with.default", "true")], Value::Int32(5)),
    ] {
        for mut converter in Tested::all(settings) {
            let read = converter.round_trip(&data).await.value;
            assert_eq!(read.as_struct().unwrap().values(), std::slice::from_ref(&expected));
        }
    }
}

#[tokio::test]
async fn bytes_without_a_known_schema_are_a_data_error() {
    for mut converter in Tested::all(&[]) {
        for bytes in [&b"text"[..], b"\0\0\0", b"\0\0\0\0\x09data"] {
            let error = converter.decode(Some(Bytes::from_static(bytes))).await.unwrap_err();
            assert_eq!(error.kind, ErrorKind::Data, "{error}");
        }
    }
}

#[tokio::test]
async fn invalid_names_are_refused_or_scrubbed() {
    let data =
        record("my-db.Value", vec![("1 x = 1; int32 y", Schema::required(Type::Int32), 1.into())]);
    let [mut avro, _, mut protobuf] = Tested::all(&[]);
    for converter in [&mut avro, &mut protobuf] {
        converter.0.encode("t", &data).unwrap_err();
        let untolerated = converter.0.take_preparation().unwrap().await.unwrap_err();
        assert!(untolerated.message.contains("scrub.invalid.names"));
        assert_eq!(untolerated.kind, ErrorKind::Config);
    }
    let [mut avro, _, mut protobuf] = Tested::all(&[("scrub.invalid.names", "true")]);
    for converter in [&mut avro, &mut protobuf] {
        let schema = converter.round_trip(&data).await.schema.unwrap();
        assert_eq!(schema.fields()[0].name, "x1_x__3D_1_3B_int32_y");
        assert_eq!(schema.name.as_deref(), Some("my-db.Value"));
    }
}

fn avro_options(is_enhanced: &str) -> Options {
    let config = ConfigMap::from_iter([URL, ("enhanced.avro.schema.support", is_enhanced)]);
    Options::read(&config, Format::Avro).unwrap()
}

fn avro_text(options: Options, schema: &Schema) -> String {
    let text = AvroMapping::schema_text(options, Some(schema)).unwrap();
    Definition::parse(Format::Avro, &text).unwrap().schema().text().to_owned()
}

#[test]
fn an_envelope_has_the_avro_schema_of_avro_data() {
    let price = Schema::decimal(2).parameter("connect.decimal.precision", "10").optional();
    let row = Schema::builder(Type::Struct(vec![
        Field::new("id", Schema::builder(Type::Int16).default_value(0_i16).build()),
        Field::new("price", price.build()),
        Field::new("state", Schema::builder(Type::String).optional().default_value("new").build()),
    ]));
    let row = row.name("db.t.Value").optional().build();
    let fields = vec![Field::new("before", row.clone()), Field::new("after", row)];
    let envelope = Schema::builder(Type::Struct(fields)).name("db.t.Envelope").version(2).build();
    let expected = r#"{"type":"record","name":"Envelope","namespace":"db.t","fields":[
        {"name":"before","type":["null",{"type":"record","name":"Value","fields":[
        {"name":"id","type":{"type":"int","connect.default":0,"connect.type":"int16"},"default":0},
        {"name":"price","type":["null",{"type":"bytes","scale":2,"precision":10,"connect.version":1,
        "connect.parameters":{"scale":"2","connect.decimal.precision":"10"},
        "connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}],
        "default":null},
        {"name":"state","type":[{"type":"string","connect.default":"new"},"null"],"default":"new"}],
        "connect.name":"db.t.Value"}],"default":null},
        {"name":"after","type":["null","Value"],"default":null}],
        "connect.version":2,"connect.name":"db.t.Envelope"}"#;
    assert_eq!(
        avro_text(avro_options("false"), &envelope),
        String::from_iter(expected.split_whitespace())
    );
}

#[test]
fn enums_unions_docs_and_defaults_of_a_foreign_avro_schema_are_kept() {
    let text = r#"{"type":"record","name":"a.R","doc":"R.","fields":[
        {"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"],"default":"X"},
         "default":"Y"},
        {"name":"u","type":["null","int","E"],"default":null,"doc":"U."}]}"#;
    let (original, options) =
        (Definition::parse(Format::Avro, text).unwrap(), avro_options("true"));
    let schema = AvroMapping::connect_schema(options, &original).unwrap().unwrap();
    assert_eq!(schema.fields()[0].schema.default, Value::from("Y"));
    let written = avro_text(Options { has_metadata: false, ..options }, &schema);
    assert_eq!(written, original.schema().text());
}

#[tokio::test]
async fn a_protobuf_field_keeps_its_number_while_other_columns_come_and_go() {
    let [_, _, mut protobuf] = Tested::all(&[]);
    for (columns, expected) in
        [("abc", "1 2 3"), ("ac", "1 3"), ("a", "1"), ("da", "1 4"), ("abc", "1 2 3")]
    {
        let names = Vec::from_iter(columns.chars().map(String::from));
        let column = |name: &'_ String| Value::from(name.as_str());
        let fields = names.iter().map(|it| (&**it, Schema::required(Type::String), column(it)));
        let row = record("Row", fields.collect());
        let envelope = record("Envelope", vec![("after", row.schema.unwrap(), row.value)]);
        let read = protobuf.round_trip(&envelope).await.value;
        let row = read.as_struct().unwrap().values()[0].as_struct().unwrap();
        let numbers = row.iter().map(|(field, value)| {
            assert_eq!(*value, Value::from(&*field.name));
            field.schema.parameter_value("io.confluent.connect.protobuf.Tag").unwrap()
        });
        assert_eq!(Vec::from_iter(numbers).join(" "), expected, "{columns}");
    }
}

#[tokio::test]
async fn a_field_that_a_transformation_adds_gets_an_unused_protobuf_number() {
    let [_, _, mut protobuf] = Tested::all(&[]);
    let tagged = Schema::builder(Type::Int32).parameter("io.confluent.connect.protobuf.Tag", "2");
    let added = ("b", Schema::required(Type::Int32), 2.into());
    let data = record("A", vec![("a", tagged.build(), 1.into()), added]);
    assert_eq!(protobuf.round_trip(&data).await.value.to_string(), "Struct{a=1,b=2}");
}
