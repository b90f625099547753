//! Keeps delivering the records on which the workers fail again and again.
//!
//! Unless an operator has set the delivery limit, a record that reaches the limit is not given up.
//! If no dead-letter topic takes the record, the record is *failing*: it is delivered alone after
//! each backoff, until a worker accepts or rejects it.
//!
//! Failing records must not hold up the other records. So they do not count toward the size of the
//! window, and their deliveries alternate with those of other records. They also take turns among
//! themselves, because workers that fail slowly would otherwise never get past the oldest ones.
//!
//! If the workers lose their database, all records fail. Two rules cover that case:
//! - Above [`FAILING_COUNT_MAX`] failing records, the window takes no new records. This limits the
//!   stored state, and the load that the retries cause.
//! - A long run of accepted retries shows that the outage has ended. The deliveries then grow
//!   again, because a delivery of one record costs a round trip and the record's whole batch. The
//!   first failure ends the run, and each record of that delivery is next delivered alone.

use protocol::ids::Offset;

use super::window::{RecordState, Span};
use super::{DeadLetterCause, SharePartition, ShareSettings};

/// The number of failing records above which a share partition delivers no new records.
pub const FAILING_COUNT_MAX: i64 = 2_000;
/// The number of consecutive accepted retries from which their deliveries grow.
const RECOVERY_COUNT_MIN: i64 = 100;
/// A delivery grows by one record for this many accepted retries.
const RECOVERY_COUNT_PER_RECORD: i64 = 10;

/// The failing records of a share partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FailingRecords {
    pub count: i64,
    pub first_offset: Offset,
}

/// The order and the size of the deliveries of failing records. None of this state is stored.
#[derive(Debug)]
pub(super) struct Retries {
    /// The offset from which the search for the next failing record begins.
    next_offset: Offset,
    /// True if the last delivery had failing records, so that other records go first.
    pub(super) had_last_turn: bool,
    /// The number of records that were accepted at or past the limit since the last failure.
    accepted_count: i64,
}

impl FailingRecords {
    /// Returns whether the failing records are so many that no new records are delivered.
    #[must_use]
    pub const fn is_pausing(self) -> bool {
        self.count > FAILING_COUNT_MAX
    }
}

impl Retries {
    pub(super) const NONE: Self =
        Self { next_offset: Offset::ZERO, had_last_turn: false, accepted_count: 0 };

    /// Passes the turn on after a delivery that ends at `end`.
    pub(super) const fn on_delivered(&mut self, end: Offset, has_failing_records: bool) {
        self.had_last_turn = has_failing_records;
        if has_failing_records {
            self.next_offset = end;
        }
    }

    pub(super) const fn on_accepted(&mut self, span: &Span, settings: &ShareSettings) {
        if span.delivery_count >= settings.delivery_count_limit {
            self.accepted_count += span.size();
        }
    }

    pub(super) const fn on_failed(&mut self, span: &Span, settings: &ShareSettings) {
        if span.delivery_count >= settings.delivery_count_limit - 1 {
            self.accepted_count = 0;
        }
    }

    /// Returns the size limit of a delivery of `span`, whose next attempt is at or past the limit.
    pub(super) const fn size_max(&self, span: &Span, settings: &ShareSettings) -> i64 {
        let has_failed_in_company = span.is_failing(settings) && span.delivery_size > 1;
        if settings.archives_at_limit()
            || has_failed_in_company
            || self.accepted_count < RECOVERY_COUNT_MIN
        {
            1
        } else {
            self.accepted_count / RECOVERY_COUNT_PER_RECORD
        }
    }
}

impl Span {
    /// Returns whether the records have failed as often as the limit allows, and are still retried.
    pub(super) const fn is_failing(&self, settings: &ShareSettings) -> bool {
        let limit = settings.delivery_count_limit;
        !settings.is_limit_explicit
            && match self.state {
                RecordState::Available | RecordState::Delayed { .. } => {
                    self.delivery_count >= limit
                }
                // The outcome of the latest delivery, or of its dead letter, is still open.
                RecordState::Acquired { .. }
                | RecordState::Archiving(None | Some(DeadLetterCause::DeliveryLimit)) => {
                    self.delivery_count > limit
                }
                RecordState::Archiving(Some(DeadLetterCause::Rejected))
                | RecordState::Acknowledged
                | RecordState::Archived => false,
            }
    }
}

impl SharePartition {
    /// Returns `None` if no record is failing.
    #[must_use]
    pub fn failing_records(&self, settings: &ShareSettings) -> Option<FailingRecords> {
        let mut spans = self.window.spans().iter().filter(|span| span.is_failing(settings));
        let first = spans.next()?;
        let count = first.size() + spans.map(Span::size).sum::<i64>();
        Some(FailingRecords { count, first_offset: first.first })
    }

    /// Returns the deliverable failing record whose turn it is.
    pub(super) fn next_failing_offset(&self, settings: &ShareSettings) -> Option<Offset> {
        let first_from = |from: Offset| {
            let mut spans = self.window.overlapping(from..self.window.end());
            let span = spans.find(|span| span.is_failing(settings) && self.is_deliverable(span))?;
            Some(span.first.max(from))
        };
        first_from(self.retries.next_offset).or_else(|| first_from(self.window.start()))
    }
}
