//! Strings that hold JSON, for the values that Connect's types cannot express.

use connect_api::data::{Schema, SchemaBuilder, Type};

/// The parameter of such a string. Its value is the shape: `object`, `array` or `any`.
pub(crate) const FREE_FORM: &str = "klamm.json.text";

/// The schema of JSON text whose shape is `object`, `array` or `any`. Sinks know its name.
pub(crate) fn free_form(shape: &str) -> SchemaBuilder {
    Schema::builder(Type::String).name("io.debezium.data.Json").parameter(FREE_FORM, shape)
}

/// Whether the schema is for JSON text. Only valid where the data is not a string.
pub(crate) fn is_free_form(schema: &Schema) -> bool {
    matches!(schema.kind, Type::String)
}
