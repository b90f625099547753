//! Turns rows and replication messages into Debezium's records. Nothing here does I/O or reads a
//! clock.

mod changes;
mod column;
mod decoder;
mod envelope;
mod table;
#[cfg(test)]
mod tests;
mod transaction;

pub(crate) use column::ColumnDefinition;
pub(crate) use decoder::Decoder;
pub(crate) use envelope::{Envelopes, Source};
pub(crate) use table::{Table, TableDefinition};
