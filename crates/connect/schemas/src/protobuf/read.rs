//! Protobuf's messages in Connect's data model. Every field is optional, so that a sink can add it
//! to an existing table; the fields of a `oneof` are fields like any other.

use std::collections::{BTreeMap, HashMap};

use connect_api::data::{Field, Schema, SchemaBuilder, Type};
use schema::prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value as Proto,
};

use super::{DATE, DECIMAL, TAG, TIME, TIMESTAMP};
use crate::converter::Converted;
use crate::json_text::free_form;
use crate::logical::integer_type;
use crate::nesting::Nesting;

struct Reader {
    /// A message is converted once, however often it is used.
    converted: HashMap<String, SchemaBuilder>,
    messages: Nesting<MessageDescriptor>,
}

pub(super) fn schema(descriptor: &MessageDescriptor) -> Converted<Schema> {
    let mut reader = Reader { converted: HashMap::new(), messages: Nesting::new() };
    Ok(reader.message(descriptor)?.build())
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
            (
                "google.protobuf.Struct" | "google.protobuf.Value" | "google.protobuf.ListValue",
                _,
            ) => {
                return Ok(free_form("any"));
            }
            _ if !self.messages.enter(descriptor.clone()) => return Ok(free_form("any")),
            _ => {}
        }
        let fields = descriptor
            .fields()
            .map(|it| self.field(&it).map_err(|error| error.in_field(it.name())));
        let builder = Schema::builder(Type::Struct(fields.collect::<Converted<_>>()?)).name(name);
        let builder = match self.messages.leave() && !self.messages.is_empty() {
            true => free_form("any"),
            false => with_meta(builder, &descriptor.options(), "confluent.message_meta"),
        };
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
