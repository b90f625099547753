//! Single message transforms (KIP-66) and their predicates (KIP-585).

use crate::{Origin, Parts, Record, Result};

/// Changes or drops one record at a time. Each task has its own instances.
pub trait Transformation: Send {
    /// Returns the new record, or `None` to drop it. Only a sink's records have an `origin`.
    fn apply(&mut self, record: Record, origin: Option<&Origin>) -> Result<Option<Record>>;

    /// The parts that [`Self::apply`] reads or changes.
    fn inspects(&self) -> Parts {
        Parts::ALL
    }

    /// Whether [`Self::apply`] may change the topic of a record. Several tables may then share a
    /// topic, so a sink does not apply the truncations of a source with this transform.
    fn routes(&self) -> bool {
        true
    }
}

/// Selects the records that a [`Transformation`] applies to.
pub trait Predicate: Send {
    /// Whether the record is selected.
    fn test(&mut self, record: &Record) -> Result<bool>;

    /// The parts that [`Self::test`] reads.
    fn inspects(&self) -> Parts {
        Parts::ALL
    }
}
