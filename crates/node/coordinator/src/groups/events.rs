//! Events of groups, counted for metrics as in Kafka: when they are decided, whether or not their
//! records are committed. Failures that no client sees are reported for the log.

use std::sync::Arc;

use crate::names::GroupId;

/// Counts since the last call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GroupEvents {
    /// Generations whose members all got their assignment.
    pub completed_rebalances: u64,
    /// Epochs that consumer groups have begun, each with another assignment.
    pub consumer_group_epochs: u64,
    pub streams_group_epochs: u64,
    pub committed_offsets: u64,
    /// Offsets removed after their retention time.
    pub expired_offsets: u64,
    /// Offsets deleted by themselves or with their group or topic.
    pub deleted_offsets: u64,
}

/// A regular expression of a member that could not be refreshed, and so keeps its topics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PatternFailure {
    pub group: GroupId,
    pub pattern: Arc<str>,
    pub reason: &'static str,
}
