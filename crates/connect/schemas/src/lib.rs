//! `AvroConverter`, `ProtobufConverter` and `JsonSchemaConverter`, under Confluent's class names.
//!
//! `converter` is their common part, and each format's module maps its schemas and values to
//! Connect's data model.
//!
//! Invariant: a failure of the registry or of a schema is never that of a record, so no tolerance
//! skips it.

#![forbid(unsafe_code)]

mod avro;
mod converter;
mod extra;
mod json;
mod json_text;
mod logical;
mod nesting;
mod options;
mod protobuf;
#[cfg(test)]
mod tests;

use connect_api::{Factory, Plugin};

use converter::{Mapping, SchemaConverter};

/// The three converters.
pub fn plugins() -> [Plugin; 3] {
    [
        plugin::<avro::AvroMapping>("io.confluent.connect.avro.AvroConverter"),
        plugin::<json::JsonMapping>("io.confluent.connect.json.JsonSchemaConverter"),
        plugin::<protobuf::ProtobufMapping>("io.confluent.connect.protobuf.ProtobufConverter"),
    ]
}

fn plugin<M: Mapping>(class: &'static str) -> Plugin {
    Plugin {
        class,
        version: env!("CARGO_PKG_VERSION"),
        config_def: || options::config_def(M::FORMAT),
        factory: Factory::Converter(|config, role| {
            Ok(Box::new(SchemaConverter::<M>::new(config, role)?))
        }),
        is_isolated: false,
    }
}
