//! The configuration of the connector.

mod former_names;
pub(crate) mod keys;
mod masks;
mod names;
mod patterns;
mod replication;
mod settings;
mod signals;
mod tables;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use former_names::FormerNames;
pub(crate) use masks::Mask;
pub(crate) use names::{Adjustment, TableName};
pub(crate) use patterns::{ColumnName, MatchResult, Patterns};
pub(crate) use replication::{PublicationMode, Replication, SnapshotMode};
pub(crate) use settings::{ConversionFailure, Settings};
pub(crate) use signals::{Signal, SignalData};
pub(crate) use tables::TableFilter;
