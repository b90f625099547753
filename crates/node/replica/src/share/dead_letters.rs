//! Tracks the records that go to the dead-letter topic (KIP-1191). If the group has such a topic, a
//! record that is rejected or has reached the delivery limit is first stored in the *archiving*
//! state, then written to the dead-letter topic, and finally archived.
//!
//! Invariants:
//! - A change of leader loses no dead letter, because the new leader resumes from the stored state.
//!   A record may therefore be written to the dead-letter topic more than once.
//! - A record whose dead letter cannot be written is archived only if a member has rejected it, or
//!   if an operator has set the delivery limit.

use std::ops::Range;

use protocol::ids::Offset;

use super::window::{RecordState, Span};
use super::{SharePartition, ShareSettings};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeadLetterCause {
    Rejected,
    DeliveryLimit,
}

/// A range of consecutive records that must be written to the dead-letter topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetters {
    pub offsets: Range<Offset>,
    pub delivery_count: i16,
    pub cause: DeadLetterCause,
}

impl DeadLetterCause {
    /// Returns the text that Kafka puts in a header of the dead-letter record to describe this
    /// cause.
    #[must_use]
    pub const fn message(self) -> &'static str {
        match self {
            Self::Rejected => "Offset rejected by client.",
            Self::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        }
    }

    /// Returns the next state of records that will not be delivered again: archiving if the group
    /// has a dead-letter topic, and archived otherwise.
    pub(super) const fn state(self, settings: &ShareSettings) -> RecordState {
        if settings.has_dead_letter_topic {
            RecordState::Archiving(Some(self))
        } else {
            RecordState::Archived
        }
    }
}

impl Span {
    /// Returns `None` unless the records wait for the dead-letter topic. The cause is not stored,
    /// so a new leader derives it from the delivery count.
    fn dead_letter_cause(&self, settings: &ShareSettings) -> Option<DeadLetterCause> {
        let RecordState::Archiving(cause) = self.state else {
            return None;
        };
        Some(cause.unwrap_or(if self.delivery_count >= settings.delivery_count_limit {
            DeadLetterCause::DeliveryLimit
        } else {
            DeadLetterCause::Rejected
        }))
    }
}

impl SharePartition {
    /// Returns the records that are ready to be written to the dead-letter topic, in offset order.
    pub fn dead_letters(&self, settings: &ShareSettings) -> impl Iterator<Item = DeadLetters> {
        let (spans, settings) = (self.window.spans().iter(), *settings);
        spans.filter(|span| span.write <= self.stored_write).filter_map(move |span| {
            let cause = span.dead_letter_cause(&settings)?;
            let (offsets, delivery_count) = (span.first..span.end, span.delivery_count);
            Some(DeadLetters { offsets, delivery_count, cause })
        })
    }

    /// Archives records from [`Self::dead_letters`] that were written to the dead-letter topic.
    pub fn on_dead_letters_written(&mut self, offsets: Range<Offset>) {
        for span in self.window.isolate(offsets) {
            span.change(RecordState::Archived, self.open_write);
            self.totals.dead_letters += span.size().unsigned_abs();
        }
    }

    /// Handles records from [`Self::dead_letters`] that cannot be written to the dead-letter topic.
    /// Returns the records that are archived nevertheless. The other records are delivered again,
    /// and their next failure leads to another attempt to write their dead letters.
    pub fn on_dead_letters_refused(
        &mut self,
        settings: &ShareSettings,
        now_ms: u64,
        offsets: Range<Offset>,
    ) -> Vec<Range<Offset>> {
        let mut archived = Vec::new();
        for span in self.window.isolate(offsets) {
            let is_rejected = span.dead_letter_cause(settings) == Some(DeadLetterCause::Rejected);
            if is_rejected || settings.is_limit_explicit {
                span.change(RecordState::Archived, self.open_write);
                archived.push(span.first..span.end);
            } else {
                // The share coordinator would ignore this step back until the delivery count has
                // grown, so the step is not stored. A new leader tries the dead letter again.
                span.state = settings.state_before_retry(span, now_ms, false);
            }
        }
        archived
    }
}
