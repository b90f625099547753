//! Connect's data model: values with optional schemas.

mod cache;
mod display;
pub mod logical;
mod map;
mod schema;
mod validation;
mod value;

pub use bigdecimal::{self, BigDecimal};
/// An immutable string that shares its bytes when it is cloned or sliced.
pub use bytestring::ByteString as Text;
pub use cache::SchemaCache;
pub use schema::{Field, LogicalType, Schema, SchemaBuilder, Type};
pub use value::{SchemaAndValue, Struct, Value};
