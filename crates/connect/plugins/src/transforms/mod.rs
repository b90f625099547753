//! Single message transforms and their predicates.
//!
//! Kafka's transforms differ in details that users depend on: which pass null through, which keep
//! a schema optional, and how they order the entries of a map. Those details are kept.

mod cast;
mod extract_field;
mod flatten;
mod headers;
mod hoist_field;
mod insert_field;
mod keys;
mod maps;
mod mask_field;
mod part;
mod predicates;
mod replace_field;
mod routers;
mod set_schema_metadata;
mod structs;
mod time_format;
mod timestamp_converter;
mod topic_cache;
mod value_to_key;

use connect_api::{Factory, Plugin};
use keys::Configurable;
use part::{OnKey, OnValue};
pub use routers::TopicRewriter;

/// A plugin whose class name ends with the given strings.
macro_rules! class {
    ($factory:ident, $type:ty, $($name:literal),+) => {
        crate::plugin(
            concat!("org.apache.kafka.connect.transforms.", $($name),+),
            <$type>::config_def,
            Factory::$factory(|config| {
                Ok(Box::new(<$type>::new(&<$type>::config_def().parse(config)?)?))
            }),
        )
    };
}

macro_rules! key_and_value {
    ($type:ty, $name:literal) => {
        [
            class!(Transformation, OnKey<$type>, $name, "$Key"),
            class!(Transformation, OnValue<$type>, $name, "$Value"),
        ]
    };
}

pub(crate) fn plugins() -> impl Iterator<Item = Plugin> {
    let pairs = [
        key_and_value!(cast::Cast, "Cast"),
        key_and_value!(extract_field::ExtractField, "ExtractField"),
        key_and_value!(flatten::Flatten, "Flatten"),
        key_and_value!(headers::HeaderFrom, "HeaderFrom"),
        key_and_value!(hoist_field::HoistField, "HoistField"),
        key_and_value!(insert_field::InsertField, "InsertField"),
        key_and_value!(mask_field::MaskField, "MaskField"),
        key_and_value!(replace_field::ReplaceField, "ReplaceField"),
        key_and_value!(set_schema_metadata::SetSchemaMetadata, "SetSchemaMetadata"),
        key_and_value!(timestamp_converter::TimestampConverter, "TimestampConverter"),
    ];
    pairs.into_iter().flatten().chain([
        class!(Transformation, headers::DropHeaders, "DropHeaders"),
        class!(Transformation, predicates::Filter, "Filter"),
        class!(Transformation, headers::InsertHeader, "InsertHeader"),
        class!(Transformation, routers::RegexRouter, "RegexRouter"),
        class!(Transformation, routers::TimestampRouter, "TimestampRouter"),
        class!(Transformation, value_to_key::ValueToKey, "ValueToKey"),
        class!(Predicate, predicates::HasHeaderKey, "predicates.HasHeaderKey"),
        class!(Predicate, predicates::RecordIsTombstone, "predicates.RecordIsTombstone"),
        class!(Predicate, predicates::TopicNameMatches, "predicates.TopicNameMatches"),
    ])
}
