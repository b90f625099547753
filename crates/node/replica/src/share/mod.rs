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
//! batches are archived here instead of being left to the consumer.

mod acknowledge;
mod acquire;
#[cfg(test)]
mod tests;
mod truncation;
mod window;

use std::sync::Arc;

use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::Offset;

pub use acknowledge::{Acknowledgement, AcknowledgementError};
pub use acquire::{AcquiredRange, Acquisition, Delivery, LogBatch};
use truncation::without_markers;
pub use truncation::{end_marker, is_marked, restart_offset};
use window::{RecordState, Span, Window};

/// The settings of the group. Each field names its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareSettings {
    /// `share.record.lock.duration.ms`.
    pub lock_duration_ms: u64,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// `share.partition.max.record.locks`: the size from which the window takes no further batch.
    pub window_size_max: i64,
    /// `share.renew.acknowledge.enable`.
    pub can_renew: bool,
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

/// The numbers of offsets, for metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareCounts {
    pub window_size: u64,
    /// The locks that have expired since the state was loaded.
    pub expired: u64,
}

/// A share partition in one leader epoch.
#[derive(Debug)]
pub struct SharePartition {
    window: Window,
    /// The write that changes are being collected for.
    open_write: WriteId,
    stored_write: WriteId,
    expired_count: u64,
}

impl SharePartition {
    /// Continues from the stored state, whose batches are sorted. Locks are not stored, so all
    /// records that are not done are available.
    #[must_use]
    pub fn load(start_offset: Offset, batches: &[StateBatch]) -> Self {
        let window = Window::load(start_offset, without_markers(batches));
        Self { window, open_write: WriteId(1), stored_write: WriteId(0), expired_count: 0 }
    }

    /// Releases the records of a member whose session has ended.
    pub fn release_member(&mut self, settings: &ShareSettings, member: &str) {
        self.release_locks(settings, |holder, _| &**holder == member);
    }

    /// Releases the records whose locks have expired.
    pub fn expire(&mut self, settings: &ShareSettings, now_ms: u64) {
        self.expired_count += self.release_locks(settings, |_, deadline_ms| deadline_ms <= now_ms);
    }

    /// Takes the collected changes; none if there are none, or while an earlier write is pending.
    pub fn next_write(&mut self) -> Option<ShareWrite> {
        let (id, spans) = (self.open_write, self.window.spans());
        if self.stored_write.0 + 1 != id.0 || spans.iter().all(|span| span.write != id) {
            return None;
        }
        self.open_write.0 += 1;
        Some(self.write(id))
    }

    /// A write without changes, for a share partition that has just been loaded.
    #[must_use]
    pub fn first_write(&self) -> ShareWrite {
        self.write(self.open_write)
    }

    /// The share coordinator has stored a write.
    pub fn on_stored(&mut self, id: WriteId) {
        self.stored_write = id;
        self.window.settle(id);
    }

    /// The time of the next call to [`Self::expire`], on the monotonic clock.
    #[must_use]
    pub fn next_deadline_ms(&self) -> Option<u64> {
        self.window.spans().iter().filter_map(Span::lock).map(|(_, ms)| ms).min()
    }

    #[must_use]
    pub fn has_locks_of(&self, member: &str) -> bool {
        self.window.spans().iter().filter_map(Span::lock).any(|(holder, _)| &**holder == member)
    }

    /// Whether loading the stored state would give the same share partition.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.window.spans().iter().all(|it| it.lock().is_none() && it.write <= self.stored_write)
    }

    #[must_use]
    pub fn counts(&self) -> ShareCounts {
        let window_size = self.window.end().0.abs_diff(self.window.start().0);
        ShareCounts { window_size, expired: self.expired_count }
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
                count += span.size().unsigned_abs();
            }
        }
        count
    }
}

/// The state of records that are released: archived after their last delivery.
const fn released_state(span: &Span, settings: &ShareSettings) -> RecordState {
    if span.delivery_count >= settings.delivery_count_limit {
        RecordState::Archived
    } else {
        RecordState::Available
    }
}
