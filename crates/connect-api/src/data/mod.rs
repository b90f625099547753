//! Connect's data model: values with optional schemas.

mod schema;
mod value;

pub use bigdecimal::{self, BigDecimal};
/// An immutable string that shares its bytes when it is cloned or sliced.
pub use bytestring::ByteString as Text;
pub use schema::{Field, Schema, SchemaBuilder, Type};
pub use value::{SchemaAndValue, Struct, Value};
