//! Decides the partition of a copied record.
//!
//! Clients hash keys in different ways, so hashing a key again can move it to another partition.
//! The application's later records for that key then go elsewhere, and a tombstone no longer
//! deletes the copy. A copy therefore keeps its partition wherever that is known to be right.

use serde::Deserialize;

use super::UnclearPlacement;

/// The user's choice for the lines that name a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Placement {
    /// Keep the partition if both topics have equally many, and refuse otherwise.
    #[default]
    Automatic,
    Keep,
    /// Ignore the partition of the line.
    Ignore,
}

impl Placement {
    /// Returns the partition to write to, or `None` if the producer decides.
    pub(super) fn partition(
        self,
        (partition, source_count): (Option<i32>, Option<usize>),
        own_count: usize,
    ) -> Result<Option<i32>, UnclearPlacement> {
        match (self, partition, source_count) {
            (Self::Ignore, ..) | (_, None, _) => Ok(None),
            (Self::Automatic, _, None) => Err(UnclearPlacement::NoCount),
            (Self::Automatic, _, Some(count)) if count != own_count => {
                Err(UnclearPlacement::OtherCount(count, own_count))
            }
            _ => Ok(partition),
        }
    }
}
