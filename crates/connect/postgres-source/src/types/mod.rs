//! Maps PostgreSQL's types to Debezium's schemas, and their text forms to values.
//!
//! The text forms are those of the session settings in `wire::login`. A parser returns `None` for
//! text that the schema cannot represent, and never panics.

mod codec;
mod collections;
mod decimal;
mod geometry;
mod source_type;
mod substitutes;
mod temporal;
#[cfg(test)]
mod tests;

pub(crate) use codec::{BinaryMode, Codec, Modes};
pub(crate) use decimal::DecimalMode;
pub(crate) use source_type::SourceType;
pub(crate) use substitutes::{literal, uuid_text};
pub(crate) use temporal::TimeMode;
