//! The records that a group gives up without a dead letter, so that the operator can learn of them.

use std::ops::Range;

use protocol::ids::Offset;

use super::SharePartition;
use super::window::{RecordState, Span};

/// The reason why a record will not be delivered again although no member has accepted it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DropCause {
    Rejected,
    DeliveryLimit,
    /// Retention or a user has deleted the record.
    Deleted,
}

/// Consecutive offsets that were given up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dropped {
    pub offsets: Range<Offset>,
    pub cause: DropCause,
}

impl Dropped {
    /// None unless the span has just been archived.
    pub(super) fn of_archived(span: &Span, cause: DropCause) -> Option<Self> {
        (span.state == RecordState::Archived)
            .then_some(Self { offsets: span.first..span.end, cause })
    }
}

impl SharePartition {
    /// Takes the records that were given up since the last call.
    pub fn take_dropped(&mut self) -> Vec<Dropped> {
        std::mem::take(&mut self.dropped)
    }
}
