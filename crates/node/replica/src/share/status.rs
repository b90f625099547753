//! The statistics of a share partition for metrics, health checks and the console.

use std::sync::Arc;

use protocol::ids::Offset;

use super::window::{RecordState, Span};
use super::{FailingRecords, SharePartition, ShareSettings};

/// The minimum time for which no record has been acknowledged or archived before the oldest record
/// of a full window is reported as blocking the share partition.
const BLOCKED_AFTER_MS: u64 = 10_000;

/// Cumulative counts since this leader began to serve the share partition. All fields count
/// records, except `deliveries`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ShareTotals {
    pub expired_locks: u64,
    pub redeliveries: u64,
    pub dead_letters: u64,
    /// The number of fetches that acquired at least one record. `delivered_records` counts the
    /// records of those fetches.
    pub deliveries: u64,
    pub delivered_records: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareCounts {
    /// The number of offsets in the window that are not yet stored as acknowledged or archived.
    pub window_size: u64,
    pub span_count: usize,
    /// The number of offsets that members have currently locked.
    pub locked: u64,
    pub totals: ShareTotals,
}

/// The oldest record that counts toward a full window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocker {
    pub offset: Offset,
    pub delivery_count: i16,
    pub cause: BlockCause,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BlockCause {
    /// This member holds the lock on the blocking record.
    Holder(Arc<str>),
    Backoff,
    DeadLetterTopic,
}

impl SharePartition {
    #[must_use]
    pub fn counts(&self) -> ShareCounts {
        let spans = self.window.spans();
        let locked: i64 = spans.iter().filter(|it| it.lock().is_some()).map(Span::size).sum();
        ShareCounts {
            window_size: self.unfinished_size().unsigned_abs(),
            span_count: spans.len(),
            locked: locked.unsigned_abs(),
            totals: self.totals,
        }
    }

    #[must_use]
    pub fn blocker(&self, settings: &ShareSettings, now_ms: u64) -> Option<Blocker> {
        self.blocked_from_ms(settings).filter(|ms| *ms <= now_ms)?;
        let mut spans = self.window.spans().iter();
        let oldest = spans.find(|span| !span.is_done() && !span.is_failing(settings))?;
        let cause = match &oldest.state {
            RecordState::Acquired { member, .. } => BlockCause::Holder(Arc::clone(member)),
            RecordState::Delayed { .. } => BlockCause::Backoff,
            RecordState::Archiving(_) => BlockCause::DeadLetterTopic,
            RecordState::Available | RecordState::Acknowledged | RecordState::Archived => {
                return None;
            }
        };
        Some(Blocker { offset: oldest.first, delivery_count: oldest.delivery_count, cause })
    }

    /// Returns the time from which a full window counts as blocked, or `None` if the window has
    /// room. If members have locked most of the window, they may simply be busy, so the window
    /// counts as blocked only after at least a full lock duration without progress. A pause because
    /// of failing records is reported as such, and not as a blocked window.
    pub(super) fn blocked_from_ms(&self, settings: &ShareSettings) -> Option<u64> {
        let is_paused = || self.failing_records(settings).is_some_and(FailingRecords::is_pausing);
        (!self.has_room(settings) && !is_paused()).then(|| {
            let size = settings.window_size_max - self.room(settings);
            let is_busy = self.counts().locked * 2 > size.unsigned_abs();
            let busy_ms = if is_busy { settings.lock_duration_ms } else { 0 };
            self.progress_ms.saturating_add(BLOCKED_AFTER_MS.max(busy_ms))
        })
    }
}
