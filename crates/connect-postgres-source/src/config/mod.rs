//! The configuration of the connector.

pub(crate) mod keys;
mod masks;
mod names;
mod patterns;
mod replication;
mod settings;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use masks::Mask;
pub(crate) use names::TableName;
pub(crate) use patterns::{MatchResult, Patterns};
pub(crate) use replication::{PublicationMode, Replication, SnapshotMode};
pub(crate) use settings::{ConversionFailure, Settings};
