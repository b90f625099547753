//! The reasons why a record cannot be decoded, or a line cannot become a record.

use crate::Field;

/// A failure of the schema registry. It is then unknown whether a record has a schema.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct RegistryError {
    pub message: String,
    /// Whether the registry works, but the records have too many ids that it does not know.
    pub has_unknown_ids: bool,
}

/// The reason why a line does not become a record.
#[derive(Debug, thiserror::Error)]
pub enum LineError {
    /// The fault is in this line, and later lines may be valid.
    #[error("{0}")]
    Invalid(String),
    /// The user must act first. A copy should stop here, so that it can continue at this line.
    #[error("{0}")]
    Fatal(String),
    #[error(transparent)]
    Placement(#[from] UnclearPlacement),
    #[error(transparent)]
    Registry(#[from] RegistryError),
}

/// A line names a partition, and the user must choose whether to keep it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnclearPlacement {
    #[error("the record is from a topic with {0} partitions, but this topic has {1}")]
    OtherCount(usize, usize),
    #[error("the line has a partition, but no partitionCount")]
    NoCount,
}

impl LineError {
    pub(crate) fn disagreement(name: impl std::fmt::Display) -> Self {
        Self::Invalid(format!("{name} and {name}Base64 disagree; remove the one that is outdated"))
    }

    pub(crate) fn unexpected(own: &str, topic: &str, field: Field) -> Self {
        Self::Invalid(format!(
            "the {field} has {own}, but the topic's consumers expect a version of {topic}-{field}"
        ))
    }
}
