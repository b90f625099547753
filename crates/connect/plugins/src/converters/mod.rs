//! The converters of keys, values and headers.

mod binary;
mod charset;
mod json;
mod text;

use binary::BinaryConverter;
use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::data::Type;
use connect_api::{Factory, Plugin};
pub use json::JsonConverter;
use text::{SimpleHeaderConverter, StringConverter};

use crate::plugin;

macro_rules! binary {
    ($name:literal, $kind:expr) => {
        plugin(
            concat!("org.apache.kafka.connect.converters.", $name),
            || with_type_key(ConfigDef::default()),
            Factory::Converter(|_, _| Ok(Box::new(BinaryConverter::new($name, $kind)))),
        )
    };
}

pub(crate) fn plugins() -> Vec<Plugin> {
    vec![
        binary!("BooleanConverter", Type::Boolean),
        binary!("ByteArrayConverter", Type::Bytes),
        binary!("DoubleConverter", Type::Float64),
        binary!("FloatConverter", Type::Float32),
        binary!("IntegerConverter", Type::Int32),
        binary!("LongConverter", Type::Int64),
        binary!("ShortConverter", Type::Int16),
        plugin(
            "org.apache.kafka.connect.json.JsonConverter",
            || with_type_key(json::config_def()),
            Factory::Converter(|config, _| Ok(Box::new(JsonConverter::new(config)?))),
        ),
        plugin(
            "org.apache.kafka.connect.storage.SimpleHeaderConverter",
            ConfigDef::default,
            Factory::HeaderConverter(|_| Ok(Box::new(SimpleHeaderConverter))),
        ),
        plugin(
            "org.apache.kafka.connect.storage.StringConverter",
            || with_type_key(StringConverter::config_def()),
            Factory::Converter(|config, role| Ok(Box::new(StringConverter::new(config, role)?))),
        ),
    ]
}

/// Adds the key that a Java worker sets itself. It is optional here: the factory is given the role.
fn with_type_key(mut definition: ConfigDef) -> ConfigDef {
    let key = ConfigKey::new(
        "converter.type",
        ConfigType::String,
        "The part of a record that is converted. The worker sets it.",
    );
    definition.keys.insert(0, key.one_of(&["key", "value", "header"]).importance(Importance::Low));
    definition
}

#[cfg(test)]
mod tests;
