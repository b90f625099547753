//! A share partition (KIP-932): a share group's in-flight records in a partition, tracked at the
//! partition's leader.
//!
//! ```text
//!              start                                              end
//!   ── done ──┤ acquired │ acknowledged │ available │ archived ├── never delivered ──
//! ```
//!
//! The *window* from start to end consists of *spans*: ranges of offsets with the same state.
//! Every change but an acquisition or a renewal has to be stored by the share coordinator. Changes
//! are collected into numbered writes. The shell sends one at a time, and retries it until it is
//! stored or the share partition is dropped, so nothing is ever rolled back.
//!
//! Not the job of this module: reading the log, sessions, and sending the writes.
//!
//! Invariants:
//! - A record has at most one holder.
//! - A record whose write is pending is not delivered, and the start does not pass it.
//! - A record that is acknowledged or archived stays so.
//!
//! Departures from Kafka: a write has the start offset after its changes, not before them; control
//! batches are archived here instead of being left to the consumer; and finished records do not
//! count toward the limit of the window, so one slow record does not stop the others.

mod acknowledge;
mod acquire;
mod dead_letters;
mod dropped;
mod lease;
mod status;
#[cfg(test)]
mod tests;
mod truncation;
mod window;

use std::sync::Arc;

use protocol::Backoff;
use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::Offset;

pub use acknowledge::{Acknowledgement, AcknowledgementError};
pub use acquire::{AcquiredRange, Acquisition, Delivery, LogBatch};
pub use dead_letters::{DeadLetterCause, DeadLetters};
pub use dropped::{DropCause, Dropped};
pub use lease::LEASE_MS;
use lease::Lease;
pub use status::{BlockCause, Blocker, ShareCounts, ShareTotals};
pub use truncation::LogHistory;
use window::{RecordState, Span, Window};

/// The settings of the group. Each field names its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareSettings {
    /// `share.record.lock.duration.ms`.
    pub lock_duration_ms: u64,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// `share.partition.max.record.locks`: the unfinished offsets from which the window takes no
    /// further batch.
    pub window_size_max: i64,
    /// `share.renew.acknowledge.enable`.
    pub can_renew: bool,
    /// `share.release.backoff.ms` and `share.release.backoff.max.ms`.
    pub release_backoff: Backoff,
    /// Whether `errors.deadletterqueue.topic.name` is set.
    pub has_dead_letter_topic: bool,
}

/// Numbers the writes of a share partition, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(u64);

/// Changes for the share coordinator.
#[derive(Debug, Clone, PartialEq)]
pub struct ShareWrite {
    pub id: WriteId,
    pub start_offset: Offset,
    /// The number of offsets from the start offset on that are acknowledged or archived.
    pub delivery_complete_count: i32,
    pub batches: Vec<StateBatch>,
    /// The end of the window.
    pub end_offset: Offset,
}

/// A share partition in one leader epoch.
#[derive(Debug)]
pub struct SharePartition {
    window: Window,
    /// The write that changes are being collected for.
    open_write: WriteId,
    stored_write: WriteId,
    lease: Lease,
    /// The monotonic time at which a record was last finished, or the window was empty.
    progress_ms: u64,
    /// The records that were given up since the last call of [`Self::take_dropped`].
    dropped: Vec<Dropped>,
    /// A leader that loads the share partition again keeps them.
    pub totals: ShareTotals,
}

impl SharePartition {
    /// Continues from the stored state, whose batches are sorted. Locks are not stored, so all
    /// records that are not done are available.
    #[must_use]
    pub fn load(now_ms: u64, start_offset: Offset, batches: &[StateBatch]) -> Self {
        Self {
            window: Window::load(start_offset, batches),
            open_write: WriteId(1),
            stored_write: WriteId(0),
            lease: Lease::NONE,
            progress_ms: now_ms,
            dropped: Vec::new(),
            totals: ShareTotals::default(),
        }
    }

    /// Releases the records of a member whose session has ended.
    pub fn release_member(&mut self, settings: &ShareSettings, member: &str) {
        self.release_locks(settings, |holder, _| &**holder == member);
    }

    /// Ends the locks and backoffs that are due. Returns whether a backoff has ended: that needs no
    /// write, so the records are deliverable immediately.
    pub fn expire(&mut self, settings: &ShareSettings, now_ms: u64) -> bool {
        let expired = self.release_locks(settings, |_, deadline_ms| deadline_ms <= now_ms);
        self.totals.expired_locks += expired;
        let mut has_ended = false;
        for span in self.window.spans_mut() {
            protocol::mutant!(expired_lock_releases_an_acknowledged_record {
                if expired > 0 && span.state == RecordState::Acknowledged {
                    span.change(RecordState::Available, self.open_write);
                }
            });
            if span.deadline_ms().is_some_and(|deadline_ms| deadline_ms <= now_ms) {
                (span.state, has_ended) = (RecordState::Available, true);
            }
        }
        has_ended
    }

    /// Takes the collected changes; none if there are none and the lease needs no write, or while
    /// an earlier write is pending.
    pub fn next_write(&mut self, now_ms: u64) -> Option<ShareWrite> {
        let (id, spans) = (self.open_write, self.window.spans());
        let is_due = self.lease.required_write == id || spans.iter().any(|span| span.write == id);
        if self.stored_write.0 + 1 != id.0 || !is_due {
            return None;
        }
        self.lease.on_sent(now_ms);
        self.open_write.0 += 1;
        Some(self.write(id))
    }

    /// A write without changes, for a share partition that has just been loaded.
    #[must_use]
    pub fn first_write(&self) -> ShareWrite {
        self.write(self.open_write)
    }

    /// The share coordinator has stored a write.
    pub fn on_stored(&mut self, now_ms: u64, id: WriteId) {
        if self.window.spans().iter().any(|span| span.write == id && span.is_done()) {
            self.progress_ms = now_ms;
        }
        self.stored_write = id;
        self.lease.on_stored();
        self.window.settle(id);
    }

    /// The time of the next call to [`Self::expire`] and [`Self::blocker`], on the monotonic clock.
    #[must_use]
    pub fn next_deadline_ms(&self, settings: &ShareSettings, now_ms: u64) -> Option<u64> {
        let blocked_ms = self.blocked_from_ms(settings).filter(|ms| *ms > now_ms);
        self.window.spans().iter().filter_map(Span::deadline_ms).chain(blocked_ms).min()
    }

    #[must_use]
    pub fn has_locks_of(&self, member: &str) -> bool {
        self.window.spans().iter().filter_map(Span::lock).any(|(holder, _)| &**holder == member)
    }

    /// Whether it has nothing to do, and loading the stored state would give the same window.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        let is_settled = |span: &Span| {
            (span.is_done() || span.state == RecordState::Available)
                && span.write <= self.stored_write
        };
        self.lease.required_write <= self.stored_write && self.window.spans().iter().all(is_settled)
    }

    fn write(&self, id: WriteId) -> ShareWrite {
        let spans = self.window.spans();
        let (done, rest) = spans.split_at(spans.iter().take_while(|it| it.is_done()).count());
        let complete_count: i64 = rest.iter().filter(|it| it.is_done()).map(Span::size).sum();
        ShareWrite {
            id,
            start_offset: done.last().map_or(self.window.start(), |span| span.end),
            delivery_complete_count: i32::try_from(complete_count).unwrap_or(i32::MAX),
            batches: rest.iter().filter(|it| it.write == id).map(Span::to_batch).collect(),
            end_offset: self.window.end(),
        }
    }

    /// Returns the number of released offsets.
    fn release_locks(
        &mut self,
        settings: &ShareSettings,
        ends: impl Fn(&Arc<str>, u64) -> bool,
    ) -> u64 {
        let mut count = 0;
        for span in self.window.spans_mut() {
            if span.lock().is_some_and(|(holder, deadline_ms)| ends(holder, deadline_ms)) {
                span.change(released_state(span, settings), self.open_write);
                self.dropped.extend(Dropped::of_archived(span, DropCause::DeliveryLimit));
                count += span.size().unsigned_abs();
            }
        }
        count
    }
}

/// The state of records that are released: archived after their last delivery.
const fn released_state(span: &Span, settings: &ShareSettings) -> RecordState {
    if span.delivery_count >= settings.delivery_count_limit {
        DeadLetterCause::DeliveryLimit.state(settings)
    } else {
        RecordState::Available
    }
}
