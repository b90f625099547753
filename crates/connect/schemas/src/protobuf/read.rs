//! Protobuf's messages in Connect's data model. Every field is optional, so that a sink can add it
//! to an existing table; the fields of a `oneof` are fields like any other.

use std::collections::{BTreeMap, HashMap};

use connect_api::data::logical::decimal_from_bytes;
use connect_api::data::{Field, Schema, SchemaBuilder, Struct, Type, Value};
use connect_api::drops;
use java::calendar::{MS_PER_DAY, day_of_date};
use schema::formats::DataError;
use schema::prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage, Value as Proto,
};

use super::{DATE, DECIMAL, NANOSECONDS_PER_MS, TAG, TIME, TIMESTAMP};
use crate::converter::{Converted, DEPTH_MAX, mismatch, recursive};
use crate::logical::{integer, integer_type, parts};

#[derive(Default)]
struct Reader {
    /// A message is converted once, however often it is used.
    converted: HashMap<String, SchemaBuilder>,
    depth: usize,
}

pub(super) fn schema(descriptor: &MessageDescriptor) -> Converted<Schema> {
    Ok(Reader::default().message(descriptor)?.build())
}

impl Reader {
    fn message(&mut self, descriptor: &MessageDescriptor) -> Converted<SchemaBuilder> {
        let name = descriptor.full_name();
        match (name, self.converted.get(name)) {
            (_, Some(builder)) => return Ok(builder.clone()),
            (DECIMAL, _) => return Ok(Schema::decimal(0)),
            (DATE, _) => return Ok(Schema::date()),
            (TIME, _) => return Ok(Schema::time()),
            (TIMESTAMP, _) => return Ok(Schema::timestamp()),
            _ if self.depth == DEPTH_MAX => return Err(recursive()),
            _ => self.depth += 1,
        }
        let fields = descriptor
            .fields()
            .map(|it| self.field(&it).map_err(|error| error.in_field(it.name())));
        let builder = Schema::builder(Type::Struct(fields.collect::<Converted<_>>()?)).name(name);
        self.depth -= 1;
        let builder = with_meta(builder, &descriptor.options(), "confluent.message_meta");
        Ok(self.converted.entry(name.to_owned()).or_insert(builder).clone())
    }

    fn field(&mut self, field: &FieldDescriptor) -> Converted<Field> {
        let kind = field.kind();
        let entry = kind.as_message().filter(|_| field.is_map());
        let element = self
            .single(&entry.map_or_else(|| kind.clone(), |it| it.map_entry_value_field().kind()))?;
        let element = with_meta(element, &field.options(), "confluent.field_meta");
        let builder = match entry {
            Some(entry) => {
                let keys = self.single(&entry.map_entry_key_field().kind())?.build();
                Schema::builder(Type::Map { keys, values: element.build() })
            }
            None if field.is_list() => Schema::builder(Type::Array(element.build())),
            None => element,
        };
        Ok(Field::new(
            field.name(),
            builder.optional().parameter(TAG, field.number().to_string()).build(),
        ))
    }

    fn single(&mut self, kind: &Kind) -> Converted<SchemaBuilder> {
        Ok(Schema::builder(match kind {
            Kind::Message(descriptor) => return self.message(descriptor),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Type::Int32,
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Type::Int64,
            Kind::Uint32 | Kind::Fixed32 | Kind::Uint64 | Kind::Fixed64 => Type::Int64,
            Kind::Float => Type::Float32,
            Kind::Double => Type::Float64,
            Kind::Bool => Type::Boolean,
            Kind::String | Kind::Enum(_) => Type::String,
            Kind::Bytes => Type::Bytes,
        }))
    }
}

fn with_meta(mut builder: SchemaBuilder, options: &DynamicMessage, name: &str) -> SchemaBuilder {
    let meta =
        options.extensions().find(|it| it.0.full_name() == name).and_then(|it| it.1.as_message());
    let Some(meta) = meta else { return builder };
    let [doc, parameters] = ["doc", "params"].map(|name| meta.get_field_by_name(name));
    let doc = doc.as_deref().and_then(Proto::as_str).filter(|it| !it.is_empty());
    builder.doc = doc.map(Into::into).or(builder.doc);
    let parameters = parameters.as_deref().and_then(Proto::as_map).into_iter().flatten();
    for (key, value) in
        BTreeMap::from_iter(parameters.filter_map(|it| it.0.as_str().zip(it.1.as_str())))
    {
        match key {
            "connect.type" if builder.kind == Type::Int32 => {
                builder.kind = integer_type(Some(value), Type::Int32)
            }
            "connect.name" => builder.name = Some(value.into()),
            "connect.version" => builder.version = value.parse().ok(),
            _ => builder = builder.parameter(key, value),
        }
    }
    builder
}

pub(super) fn message(schema: &Schema, data: &DynamicMessage) -> Converted<Value> {
    let descriptor = data.descriptor();
    let number = |number| {
        let field = data.get_field_by_number(number);
        field.and_then(|it| it.as_i64().or(it.as_i32().map(i64::from))).unwrap_or_default()
    };
    let out_of_range = || DataError::new("a date or a time is out of range");
    let whole_ms = |nanoseconds: i64| {
        if nanoseconds % NANOSECONDS_PER_MS != 0 {
            drops::report("inexact-value", || "a time is truncated to milliseconds".to_owned());
        }
        nanoseconds / NANOSECONDS_PER_MS
    };
    let at_ms = match descriptor.full_name() {
        DECIMAL => {
            let bytes = data.get_field_by_number(1).and_then(|it| it.as_bytes().cloned());
            return Ok(decimal_from_bytes(&bytes.unwrap_or_default(), number(3) as i32).into());
        }
        DATE => {
            day_of_date(number(1), number(2), number(3)).and_then(|it| it.checked_mul(MS_PER_DAY))
        }
        TIME => Some((number(1) * 3600 + number(2) * 60 + number(3)) * 1000 + whole_ms(number(4))),
        TIMESTAMP => number(1).checked_mul(1000).and_then(|it| it.checked_add(whole_ms(number(2)))),
        _ => {
            let values = schema.fields().iter().zip(descriptor.fields()).map(|(own, field)| {
                if field.supports_presence() && !data.has_field(&field) {
                    return Ok(Value::Null);
                }
                value(&own.schema, &field.kind(), &data.get_field(&field))
                    .map_err(|it| it.in_field(&own.name))
            });
            return Ok(Struct::new(schema.clone(), values.collect::<Converted<_>>()?).into());
        }
    };
    at_ms.map(Value::Date).ok_or_else(out_of_range)
}

fn value(schema: &Schema, kind: &Kind, data: &Proto) -> Converted<Value> {
    match (data, parts(Some(schema))) {
        (Proto::Bool(is_true), _) => Ok((*is_true).into()),
        (Proto::I32(number), _) => integer(schema, (*number).into()),
        (Proto::I64(number), _) => integer(schema, *number),
        (Proto::U32(number), _) => integer(schema, (*number).into()),
        (Proto::U64(number), _) => {
            let too_large = |_| DataError::new("Connect has no unsigned integer of 2^63 or more");
            integer(schema, i64::try_from(*number).map_err(too_large)?)
        }
        (Proto::F32(number), _) => Ok((*number).into()),
        (Proto::F64(number), _) => Ok((*number).into()),
        (Proto::String(text), _) => Ok(text.as_str().into()),
        (Proto::Bytes(bytes), _) => Ok(bytes.clone().into()),
        (Proto::EnumNumber(number), _) => {
            let symbol = kind.as_enum().and_then(|it| it.get_value(*number));
            Ok(symbol.map_or_else(|| number.to_string(), |it| it.name().to_owned()).into())
        }
        (Proto::Message(nested), _) => message(schema, nested),
        (Proto::List(elements), (_, Some(items))) => elements
            .iter()
            .map(|it| value(items, kind, it))
            .collect::<Converted<_>>()
            .map(Value::Array),
        (Proto::Map(entries), (Some(keys), Some(values))) => {
            let kind = kind.as_message().ok_or_else(mismatch)?.map_entry_value_field().kind();
            let entries = BTreeMap::from_iter(entries).into_iter().map(|(key, it)| {
                Ok((value(keys, &kind, &key.clone().into())?, value(values, &kind, it)?))
            });
            entries.collect::<Converted<_>>().map(Value::Map)
        }
        _ => Err(mismatch()),
    }
}
