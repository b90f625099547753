//! A share partition (KIP-932) tracks the in-flight records of one share group in one partition.
//! The state is kept on the partition's leader.
//!
//! ```text
//!              start                                              end
//!   ── done ──┤ acquired │ acknowledged │ available │ archived ├── never delivered ──
//! ```
//!
//! The *window* is the range of offsets from start to end. The window consists of *spans*, which
//! are ranges of offsets with the same state. A record is *done* when it is acknowledged or
//! archived.
//!
//! The share coordinator must store every change except an acquisition, an undone acquisition, a
//! lock renewal and the end of a redelivery backoff. Changes are collected into numbered *writes*.
//! The caller sends one write at a time, and retries the write until it is stored or the share
//! partition is dropped, so a change is never rolled back.
//!
//! This module does not read the log, manage share sessions or send the writes.
//!
//! Invariants:
//! - At most one member holds the lock on a record.
//! - A record whose latest change is not stored yet is not delivered, and the start offset does not
//!   advance past that record.
//! - A record that is done stays done.
//!
//! Departures from Kafka:
//! - A write carries the start offset after the write's changes, and not before them.
//! - The leader archives control batches, instead of leaving them to the consumer.
//! - Done records do not count toward the size limit of the window, so one slow record does not
//!   block the other records.
//! - A record is given up at the delivery limit only if an operator has set that limit, or if a
//!   dead-letter topic takes the record. Otherwise the deliveries continue (`failing`).

mod acknowledge;
mod acquire;
mod dead_letters;
mod dropped;
mod failing;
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
use failing::Retries;
pub use failing::{FAILING_COUNT_MAX, FailingRecords};
pub use lease::LEASE_MS;
use lease::Lease;
pub use status::{BlockCause, Blocker, ShareCounts, ShareTotals};
pub use truncation::LogHistory;
use window::{RecordState, Span, Window};

/// The configuration of a share group. The comment on each field names the configuration key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareSettings {
    /// The time for which a member holds the lock on an acquired record
    /// (`share.record.lock.duration.ms`).
    pub lock_duration_ms: u64,
    /// The number of failed deliveries after which a record is archived or counts as failing
    /// (`share.delivery.count.limit`).
    pub delivery_count_limit: i16,
    /// True if an operator has set the limit, and so lets records be archived without dead letters.
    pub is_limit_explicit: bool,
    /// The limit on in-flight records (`share.partition.max.record.locks`). The window stops
    /// accepting new batches once this many of its offsets are not yet stored as acknowledged or
    /// archived. Failing records do not count.
    pub window_size_max: i64,
    /// True if members may renew their record locks (`share.renew.acknowledge.enable`).
    pub can_renew: bool,
    /// The delay before a record is delivered again, from its second failure on
    /// (`share.release.backoff.ms` and `share.release.backoff.max.ms`).
    pub release_backoff: Backoff,
    /// True if the backoff already begins with the first failure when a member releases a record.
    pub delays_first_release: bool,
    /// True if the group has a dead-letter topic (`errors.deadletterqueue.topic.name`).
    pub has_dead_letter_topic: bool,
}

/// The sequence number of a share partition's write to the share coordinator. The first write has
/// number 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(u64);

/// A set of state changes that the share coordinator must store.
#[derive(Debug, Clone, PartialEq)]
pub struct ShareWrite {
    pub id: WriteId,
    pub start_offset: Offset,
    /// The number of offsets from the start offset on that are acknowledged or archived.
    pub delivery_complete_count: i32,
    pub batches: Vec<StateBatch>,
    /// The offset after the last offset in the window of in-flight records.
    pub end_offset: Offset,
}

/// The delivery state of one share group in one partition, during one leader epoch.
#[derive(Debug)]
pub struct SharePartition {
    window: Window,
    /// The id of the next write to the share coordinator, which collects all new changes.
    open_write: WriteId,
    stored_write: WriteId,
    lease: Lease,
    retries: Retries,
    /// The monotonic time of the last progress: when a record was last stored as acknowledged or
    /// archived, when a fetch found no unfinished record, or when the share partition was loaded.
    progress_ms: u64,
    /// The records that the group has given up since the last call to [`Self::take_dropped`].
    dropped: Vec<Dropped>,
    /// The counters for metrics. A leader that reloads the share partition carries the counters
    /// over.
    pub totals: ShareTotals,
}

impl ShareSettings {
    /// Returns whether the deliveries of a record end when the record reaches the limit.
    const fn archives_at_limit(&self) -> bool {
        self.is_limit_explicit || self.has_dead_letter_topic
    }

    /// Returns the next state of records whose delivery has failed. `is_release` is true if the
    /// member has released them, and false if it has lost its lock.
    fn state_after_failure(&self, span: &Span, now_ms: u64, is_release: bool) -> RecordState {
        protocol::mutant!(failing_jobs_are_dropped {
            if span.delivery_count >= self.delivery_count_limit {
                return DeadLetterCause::DeliveryLimit.state(self);
            }
        });
        if span.delivery_count >= self.delivery_count_limit && self.archives_at_limit() {
            DeadLetterCause::DeliveryLimit.state(self)
        } else {
            self.state_before_retry(span, now_ms, is_release)
        }
    }

    fn state_before_retry(&self, span: &Span, now_ms: u64, is_release: bool) -> RecordState {
        let immediate_count = u32::from(!(is_release && self.delays_first_release));
        let delayed_count =
            u32::from(span.delivery_count.unsigned_abs()).saturating_sub(immediate_count);
        match self.release_backoff.delay_ms(delayed_count) {
            delay_ms @ 1.. if delayed_count > 0 => {
                RecordState::Delayed { deadline_ms: now_ms.saturating_add(delay_ms) }
            }
            _ => RecordState::Available,
        }
    }
}

impl SharePartition {
    /// Creates a share partition from the state that the share coordinator has stored. `batches`
    /// must be sorted by offset. Locks are not stored, so records that were acquired become
    /// available again.
    #[must_use]
    pub fn load(now_ms: u64, start_offset: Offset, batches: &[StateBatch]) -> Self {
        Self {
            window: Window::load(start_offset, batches),
            open_write: WriteId(1),
            stored_write: WriteId(0),
            lease: Lease::NONE,
            retries: Retries::NONE,
            progress_ms: now_ms,
            dropped: Vec::new(),
            totals: ShareTotals::default(),
        }
    }

    /// Releases all record locks of a member whose share session has ended.
    pub fn release_member(&mut self, settings: &ShareSettings, now_ms: u64, member: &str) {
        self.release_locks(settings, now_ms, |holder, _| &**holder == member);
    }

    /// Releases the expired record locks, and ends the expired redelivery backoffs. Returns `true`
    /// if a backoff has ended. The end of a backoff needs no write to the share coordinator, so
    /// those records can be delivered immediately.
    pub fn expire(&mut self, settings: &ShareSettings, now_ms: u64) -> bool {
        let expired = self.release_locks(settings, now_ms, |_, deadline_ms| deadline_ms <= now_ms);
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

    /// Returns the collected changes as the next write for the share coordinator. Returns `None`
    /// while an earlier write is pending, or if nothing has changed and the lease needs no renewal.
    pub fn next_write(&mut self, now_ms: u64) -> Option<ShareWrite> {
        let (id, spans) = (self.open_write, self.window.spans());
        let is_due = self.lease.required_write == id || spans.iter().any(|span| span.write == id);
        if self.stored_write.0 + 1 != id.0 || !is_due {
            return None;
        }
        self.lease.on_sent(now_ms);
        self.open_write.0 += 1;
        let merged = self.window.merge_done_spans(self.stored_write);
        let mut write = self.write(id);
        write
            .batches
            .extend(merged.into_iter().filter(|it| it.last_offset >= write.start_offset.0));
        write.batches.sort_by_key(|batch| batch.first_offset);
        Some(write)
    }

    /// Returns a write without changes, which the caller can use to store the initial state of a
    /// share partition that has just been loaded.
    #[must_use]
    pub fn first_write(&self) -> ShareWrite {
        self.write(self.open_write)
    }

    /// Handles the share coordinator's confirmation that the write `id` is stored. Renews the
    /// lease, and advances the start offset past finished records.
    pub fn on_stored(&mut self, now_ms: u64, id: WriteId) {
        if self.window.spans().iter().any(|span| span.write == id && span.is_done()) {
            self.progress_ms = now_ms;
        }
        self.stored_write = id;
        self.lease.on_stored();
        self.window.settle(id);
    }

    /// Returns the monotonic time at which the caller should next call [`Self::expire`] and
    /// [`Self::blocker`].
    #[must_use]
    pub fn next_deadline_ms(&self, settings: &ShareSettings, now_ms: u64) -> Option<u64> {
        let blocked_ms = self.blocked_from_ms(settings).filter(|ms| *ms > now_ms);
        self.window.spans().iter().filter_map(Span::deadline_ms).chain(blocked_ms).min()
    }

    #[must_use]
    pub fn has_locks_of(&self, member: &str) -> bool {
        self.window.spans().iter().filter_map(Span::lock).any(|(holder, _)| &**holder == member)
    }

    /// Returns whether the share partition has no locks, backoffs, dead letters or unstored
    /// changes, so that reloading the stored state would give the same window.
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

    /// Releases each record lock for which `ends` returns true, given the lock's holder and
    /// deadline. Returns the number of released offsets.
    fn release_locks(
        &mut self,
        settings: &ShareSettings,
        now_ms: u64,
        ends: impl Fn(&Arc<str>, u64) -> bool,
    ) -> u64 {
        let mut count = 0;
        for span in self.window.spans_mut() {
            if span.lock().is_some_and(|(holder, deadline_ms)| ends(holder, deadline_ms)) {
                self.retries.on_failed(span, settings);
                span.change(settings.state_after_failure(span, now_ms, false), self.open_write);
                self.dropped.extend(Dropped::of_archived(span, DropCause::DeliveryLimit));
                count += span.size().unsigned_abs();
            }
        }
        count
    }
}
