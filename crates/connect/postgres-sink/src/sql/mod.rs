//! The translation of records to SQL, without I/O.
//!
//! Values are untyped string constants, which the server parses as the type of their column. Any
//! column type therefore works, and no prepared statement goes stale when a table is altered.

mod batch;
mod debezium;
mod extra;
mod interval;
mod layout;
mod literal;
mod mapping;
mod names;
mod placeholder;
mod precision;
mod relaxing;
mod table;
mod temporal;
mod truncation;
mod types;

pub(crate) use batch::Batch;
pub(crate) use layout::Layout;
pub(crate) use literal::Literals;
pub(crate) use mapping::{InsertMode, KeyMode, Mapping};
pub(crate) use names::Names;
pub(crate) use placeholder::MISSING_VALUE;
pub(crate) use relaxing::Declaration;
pub(crate) use table::{CREATED_COMMENT, Table, TableColumn};
pub(crate) use truncation::{
    has_shared_topic, has_topic_per_table, is_truncation, truncation_error,
};
pub(crate) use types::ColumnType;
