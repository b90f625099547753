//! Connect's data model: values with optional schemas.

mod cache;
mod display;
pub mod logical;
mod map;
mod nulls;
mod schema;
mod validation;
mod value;

pub use bigdecimal::{self, BigDecimal};
/// An immutable string that shares its bytes when it is cloned or sliced.
pub use bytestring::ByteString as Text;
pub use cache::SchemaCache;
pub use nulls::Nulls;
pub use schema::{Field, LogicalType, Schema, SchemaBuilder, Type};
pub use value::{SchemaAndValue, Struct, Value};

/// The field that a converter adds to a struct for the values that the other fields cannot hold.
/// Only a record with such values has it. It is the text of a JSON object, keyed by JSON pointers.
/// A transform needs no knowledge of it: the worker ties each value to an ordinary field meanwhile.
pub const EXTRA_FIELD: &str = "_klamm_extra";

/// Whether a converter may have added a field of this name. A record that has passed through a
/// converter before already has [`EXTRA_FIELD`], so the next converter appends an underscore.
pub fn is_extra_field(name: &str) -> bool {
    name.strip_prefix(EXTRA_FIELD).is_some_and(|rest| rest.bytes().all(|byte| byte == b'_'))
}

impl Field {
    /// Whether this is [`EXTRA_FIELD`]. Its schema has a parameter of that name, by which the field
    /// is known after a transform has renamed it.
    pub fn is_extra(&self) -> bool {
        is_extra_field(&self.name) || self.schema.parameter_value(EXTRA_FIELD).is_some()
    }
}
