//! Dead letters (KIP-1191): a record that is rejected, or has had its last delivery, is stored as
//! *archiving*, then written to the dead-letter topic, and then archived.
//!
//! Invariant: a dead letter is written at least once. A new leader continues from the stored state.

use std::ops::Range;

use protocol::ids::Offset;

use super::window::RecordState;
use super::{SharePartition, ShareSettings};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeadLetterCause {
    Rejected,
    DeliveryLimit,
}

/// Consecutive records for the dead-letter topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetters {
    pub offsets: Range<Offset>,
    pub delivery_count: i16,
    pub cause: DeadLetterCause,
}

impl DeadLetterCause {
    /// The text of Kafka's header.
    #[must_use]
    pub const fn message(self) -> &'static str {
        match self {
            Self::Rejected => "Offset rejected by client.",
            Self::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        }
    }

    /// The state of records that have failed for good.
    pub(super) const fn state(self, settings: &ShareSettings) -> RecordState {
        if settings.has_dead_letter_topic {
            RecordState::Archiving(Some(self))
        } else {
            RecordState::Archived
        }
    }
}

impl SharePartition {
    /// The records that wait for the dead-letter topic, in the order of their offsets.
    pub fn dead_letters(&self, settings: &ShareSettings) -> impl Iterator<Item = DeadLetters> {
        let (spans, limit) = (self.window.spans().iter(), settings.delivery_count_limit);
        spans.filter(|span| span.write <= self.stored_write).filter_map(move |span| {
            let RecordState::Archiving(cause) = span.state else {
                return None;
            };
            let cause = cause.unwrap_or(if span.delivery_count >= limit {
                DeadLetterCause::DeliveryLimit
            } else {
                DeadLetterCause::Rejected
            });
            let (offsets, delivery_count) = (span.first..span.end, span.delivery_count);
            Some(DeadLetters { offsets, delivery_count, cause })
        })
    }

    /// Archives records of [`Self::dead_letters`] that were written, or cannot be written.
    pub fn archive_dead_letters(&mut self, offsets: Range<Offset>, is_written: bool) {
        for span in self.window.isolate(offsets) {
            span.change(RecordState::Archived, self.open_write);
            if is_written {
                self.totals.dead_letters += span.size().unsigned_abs();
            }
        }
    }
}
