//! Connect's schemas as Protobuf files, and its values as messages.

use std::collections::BTreeSet;

use connect_api::data::logical::decimal_to_bytes;
use connect_api::data::{Field, LogicalType, Schema, SchemaAndValue, SchemaBuilder, Type, Value};
use connect_api::drops;
use java::calendar::{MS_PER_DAY, date_of_day};
use schema::formats::DataError;
use schema::prost_reflect::prost::Message;
use schema::prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value as Proto,
};

use super::{DATE, DECIMAL, NANOSECONDS_PER_MS, TAG, TIME, TIMESTAMP, marker};
use crate::converter::{Converted, mismatch};
use crate::logical::{narrow_type, or_default, physical_time};
use crate::options::Options;

/// The field of the message around a value that is not a struct.
const WRAPPED: &str = "value";

struct Writer {
    options: Options,
    imports: BTreeSet<&'static str>,
    /// The messages inside the outermost, each with its name and its text.
    nested: Vec<(SchemaBuilder, String, String)>,
}

pub(super) fn file(options: Options, schema: &Schema) -> Converted<String> {
    let root = match schema.kind {
        Type::Struct(_) => schema.clone(),
        _ => Schema::builder(Type::Struct(vec![Field::new(WRAPPED, schema.clone())])).build(),
    };
    let full_name =
        root.name.as_deref().map_or("ConnectDefault1".into(), |it| options.full_name(it));
    full_name.split('.').try_for_each(|part| identifier(part).map(drop))?;
    let (package, name) = match full_name.rsplit_once('.') {
        Some((package, name)) => (format!("package {package};"), name),
        None => (String::new(), full_name.as_str()),
    };
    let mut writer = Writer { options, imports: BTreeSet::new(), nested: Vec::new() };
    let body = writer.body(&root, root.name.as_deref() == Some(&full_name))?;
    let imports =
        String::from_iter(writer.imports.iter().map(|it| format!("import '{it}.proto';")));
    let nested = String::from_iter(writer.nested.into_iter().map(|it| it.2));
    Ok(format!("syntax = 'proto3'; {package} {imports} message {name} {{ {body} {nested} }}"))
}

impl Writer {
    /// `is_named` says that the message has the name of the schema.
    fn body(&mut self, schema: &Schema, is_named: bool) -> Converted<String> {
        let meta = self.meta(schema, !is_named);
        let mut text =
            String::from_iter(meta.map(|it| format!("option (confluent.message_meta) = {it};")));
        let mut highest =
            schema.fields().iter().filter_map(|it| tag(&it.schema)).max().unwrap_or(0);
        for Field { name, schema } in schema.fields() {
            let number = tag(schema).unwrap_or_else(|| {
                highest = highest.saturating_add(1);
                highest
            });
            text += &self.field(name, schema, number).map_err(|error| error.in_field(name))?;
        }
        Ok(text)
    }

    fn field(&mut self, name: &str, schema: &Schema, number: u32) -> Converted<String> {
        let (kind, element) = match &schema.kind {
            Type::Array(items) => (format!("repeated {}", self.type_of(items)?), items),
            Type::Map { keys, values } => {
                (format!("map<{}, {}>", self.type_of(keys)?, self.type_of(values)?), values)
            }
            _ if schema.is_optional && self.options.has_presence && !is_message(schema) => {
                (format!("optional {}", self.type_of(schema)?), schema)
            }
            _ => (self.type_of(schema)?, schema),
        };
        let meta = match element.kind {
            Type::Struct(_) => None,
            _ => self.meta(element, element.logical_type().is_none()),
        };
        let meta = meta.map(|it| format!("[(confluent.field_meta) = {it}]")).unwrap_or_default();
        Ok(format!("{kind} {} = {number} {meta};", identifier(&self.options.name(name))?))
    }

    fn type_of(&mut self, schema: &Schema) -> Converted<String> {
        let (name, import) = match (schema.logical_type(), &schema.kind) {
            (Some(LogicalType::Decimal), _) => (DECIMAL, "confluent/type/decimal"),
            (Some(LogicalType::Date), _) => (DATE, "google/type/date"),
            (Some(LogicalType::Time), _) => (TIME, "google/type/timeofday"),
            (Some(LogicalType::Timestamp), _) => (TIMESTAMP, "google/protobuf/timestamp"),
            (_, Type::Int8 | Type::Int16 | Type::Int32) => return Ok("int32".into()),
            (_, Type::Int64) => return Ok("int64".into()),
            (_, Type::Float32) => return Ok("float".into()),
            (_, Type::Float64) => return Ok("double".into()),
            (_, Type::Boolean) => return Ok("bool".into()),
            (_, Type::String) => return Ok("string".into()),
            (_, Type::Bytes) => return Ok("bytes".into()),
            (_, Type::Struct(_)) => return self.nested_message(schema),
            (_, Type::Array(_) | Type::Map { .. }) => {
                return Err(DataError::new("Protobuf has no array or map directly inside another"));
            }
        };
        self.imports.insert(import);
        Ok(format!(".{name}"))
    }

    fn nested_message(&mut self, schema: &Schema) -> Converted<String> {
        let mut identity =
            SchemaBuilder { is_optional: false, default: Value::Null, ..schema.to_builder() };
        identity.parameters.retain(|it| it.0 != TAG);
        if let Some((_, name, _)) = self.nested.iter().find(|it| it.0 == identity) {
            return Ok(name.clone());
        }
        let body = self.body(schema, false)?;
        let simple =
            schema.name.as_deref().and_then(|it| it.rsplit('.').next()).unwrap_or("ConnectDefault");
        // A capital keeps it apart from the fields, which share its scope.
        let mut base = identifier(&self.options.name(simple))?.to_owned();
        base[..1].make_ascii_uppercase();
        let names = [base.clone()].into_iter().chain((2..).map(|number| format!("{base}{number}")));
        let name = names
            .into_iter()
            .find(|name| self.nested.iter().all(|it| it.1 != *name))
            .unwrap_or_default();
        self.nested.push((identity, name.clone(), format!("message {name} {{ {body} }}")));
        Ok(name)
    }

    /// None if the schema has nothing that its Protobuf type lacks.
    fn meta(&mut self, schema: &Schema, needs_name: bool) -> Option<String> {
        let version =
            schema.version.filter(|_| schema.logical_type().is_none()).map(|it| it.to_string());
        let own = [
            ("connect.type", narrow_type(&schema.kind)),
            ("connect.name", schema.name.as_deref().filter(|_| needs_name)),
            ("connect.version", version.as_deref()),
        ];
        let own = own.into_iter().filter_map(|(key, value)| Some((key, value?)));
        let parameters =
            schema.parameters.iter().filter(|it| it.0 != TAG).map(|it| (&*it.0, &*it.1));
        let entries = own
            .chain(parameters)
            .map(|(key, it)| format!("params {{ key: {} value: {} }}", quoted(key), quoted(it)));
        let text = String::from_iter(
            schema.doc.iter().map(|it| format!("doc: {}", quoted(it))).chain(entries),
        );
        self.imports.extend((!text.is_empty()).then_some("confluent/meta"));
        (!text.is_empty()).then(|| format!("{{ {text} }}"))
    }
}

/// The number that a field has brought from a Protobuf source.
fn tag(field: &Schema) -> Option<u32> {
    field.parameter_value(TAG)?.parse().ok()
}

/// Whether the fields of the outermost message all have their numbers.
pub(super) fn has_numbers(schema: &Schema) -> bool {
    schema.fields().iter().all(|field| tag(&field.schema).is_some())
}

fn is_message(schema: &Schema) -> bool {
    schema.logical_type().is_some() || matches!(schema.kind, Type::Struct(_))
}

/// Keeps a name from being read as more than one token.
fn identifier(name: &str) -> Converted<&str> {
    let is_valid =
        !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_');
    let invalid = || DataError::new(format!("{name:?} is not a name in Protobuf"));
    is_valid.then_some(name).ok_or_else(invalid)
}

fn quoted(text: &str) -> String {
    format!("\"{}\" ", text.as_bytes().escape_ascii())
}

pub(super) fn root(
    options: Options,
    descriptor: &MessageDescriptor,
    data: &SchemaAndValue,
) -> Converted<DynamicMessage> {
    match (&data.value, &data.schema) {
        (Value::Struct(fields), _) => message(options, descriptor, fields.iter()),
        (value, Some(schema)) => {
            message(options, descriptor, [(&Field::new(WRAPPED, schema.clone()), value)])
        }
        (_, None) => Err(mismatch()),
    }
}

fn message<'a>(
    options: Options,
    descriptor: &MessageDescriptor,
    fields: impl IntoIterator<Item = (&'a Field, &'a Value)>,
) -> Converted<DynamicMessage> {
    let mut message = DynamicMessage::new(descriptor.clone());
    for (field, value) in fields {
        let mut set = || {
            let value = or_default(options, field, value);
            let is_null = value.is_null() && field.schema.is_optional;
            let is_collection = matches!(field.schema.kind, Type::Array(_) | Type::Map { .. });
            if is_null && !options.has_presence && !is_message(&field.schema) {
                drops::report("null-as-empty", || {
                    format!("Protobuf reads the null in the field {} as empty", field.name)
                });
            }
            if is_null && !(is_collection && options.has_presence) {
                return Ok(());
            }
            let Some(target) = descriptor.get_field_by_name(&options.name(&field.name)) else {
                return is_null
                    .then_some(())
                    .ok_or_else(|| DataError::new("the schema has no such field"));
            };
            let is_negative_zero =
                value.as_f64().is_some_and(|it| it == 0.0 && it.is_sign_negative());
            if is_null || is_negative_zero && !target.supports_presence() {
                return message.merge(&marker(target.number())[..]).map_err(DataError::new);
            }
            let value = field_value(options, &target, value)?;
            message.try_set_field(&target, value).map_err(|_| mismatch())
        };
        set().map_err(|error| error.in_field(&field.name))?;
    }
    Ok(message)
}

fn field_value(options: Options, field: &FieldDescriptor, data: &Value) -> Converted<Proto> {
    let kind = field.kind();
    match (data, kind.as_message().filter(|_| field.is_map())) {
        (Value::Array(items), _) => items
            .iter()
            .map(|it| single(options, &kind, it))
            .collect::<Converted<_>>()
            .map(Proto::List),
        (Value::Map(entries), Some(entry)) => {
            let (keys, values) =
                (entry.map_entry_key_field().kind(), entry.map_entry_value_field().kind());
            let entry = |(key, value): &(Value, Value)| {
                let key = single(options, &keys, key)?.into_map_key().ok_or_else(mismatch)?;
                Ok((key, single(options, &values, value)?))
            };
            entries.iter().map(entry).collect::<Converted<_>>().map(Proto::Map)
        }
        _ => single(options, &kind, data),
    }
}

fn single(options: Options, kind: &Kind, data: &Value) -> Converted<Proto> {
    Ok(match (kind, data, data.as_i64()) {
        (_, Value::Null, _) => {
            let message = "Protobuf has no null in this place; Avro and JSON Schema can hold it";
            return Err(DataError::new(message));
        }
        (Kind::Int32 | Kind::Sint32 | Kind::Sfixed32, _, Some(it)) => {
            Proto::I32(it.try_into().map_err(DataError::new)?)
        }
        (Kind::Uint32 | Kind::Fixed32, _, Some(it)) => {
            Proto::U32(it.try_into().map_err(DataError::new)?)
        }
        (Kind::Uint64 | Kind::Fixed64, _, Some(it)) => {
            Proto::U64(it.try_into().map_err(DataError::new)?)
        }
        (.., Some(number)) => Proto::I64(number),
        (_, Value::Float32(number), _) => Proto::F32(*number),
        (_, Value::Float64(number), _) => Proto::F64(*number),
        (_, Value::Boolean(is_true), _) => Proto::Bool(*is_true),
        (Kind::Enum(symbols), Value::String(name), _) => {
            Proto::EnumNumber(symbols.get_value_by_name(name).ok_or_else(mismatch)?.number())
        }
        (_, Value::String(text), _) => Proto::String(text.to_string()),
        (_, Value::Bytes(bytes), _) => Proto::Bytes(bytes.clone()),
        (Kind::Message(descriptor), Value::Struct(fields), _) => {
            Proto::Message(message(options, descriptor, fields.iter())?)
        }
        (Kind::Message(descriptor), ..) => Proto::Message(logical(descriptor, data)?),
        _ => return Err(mismatch()),
    })
}

fn logical(descriptor: &MessageDescriptor, data: &Value) -> Converted<DynamicMessage> {
    let int = |number: i64| number.try_into().map(Proto::I32).map_err(DataError::new);
    let rest = data.as_date().map_or(0, |(_, nanoseconds)| i64::from(nanoseconds));
    let nanoseconds = |at_ms: i64| int(at_ms.rem_euclid(1000) * NANOSECONDS_PER_MS + rest);
    let values = match (descriptor.full_name(), data) {
        (DECIMAL, Value::Decimal(decimal)) => vec![
            Proto::Bytes(decimal_to_bytes(decimal).into()),
            Proto::U32(decimal.digits().try_into().map_err(DataError::new)?),
            int(decimal.fractional_digit_count())?,
        ],
        (TIMESTAMP, &(Value::Date(at_ms) | Value::PreciseDate(at_ms, _))) => {
            vec![Proto::I64(at_ms.div_euclid(1000)), nanoseconds(at_ms)?]
        }
        (DATE, &Value::Date(at_ms)) if at_ms % MS_PER_DAY == 0 => {
            let (year, month, day) = date_of_day(at_ms / MS_PER_DAY);
            vec![int(year)?, int(month)?, int(day)?]
        }
        (TIME, &(Value::Date(at_ms) | Value::PreciseDate(at_ms, _))) => {
            let seconds = physical_time(Some(&Schema::time().build()), at_ms)? / 1000;
            vec![
                int(seconds / 3600)?,
                int(seconds / 60 % 60)?,
                int(seconds % 60)?,
                nanoseconds(at_ms)?,
            ]
        }
        _ => return Err(mismatch()),
    };
    let mut message = DynamicMessage::new(descriptor.clone());
    for (number, value) in (1..).zip(values) {
        message.try_set_field_by_number(number, value).map_err(|_| mismatch())?;
    }
    Ok(message)
}
