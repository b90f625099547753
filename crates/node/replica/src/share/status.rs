//! The figures of a share partition for metrics, health checks and the console.

use std::sync::Arc;

use protocol::ids::Offset;

use super::window::{RecordState, Span};
use super::{SharePartition, ShareSettings};

/// The oldest record of a full window counts as blocking it when no record has been finished for
/// this time.
const BLOCKED_AFTER_MS: u64 = 10_000;

/// Numbers of records since the leader began to serve the share partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ShareTotals {
    pub expired_locks: u64,
    pub redeliveries: u64,
    pub dead_letters: u64,
    /// The deliveries, and the records in them.
    pub deliveries: u64,
    pub delivered_records: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareCounts {
    /// The number of unfinished offsets in the window.
    pub window_size: u64,
    pub span_count: usize,
    /// The number of offsets that members hold.
    pub locked: u64,
    pub totals: ShareTotals,
}

/// The record that keeps a full window from advancing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocker {
    pub offset: Offset,
    pub delivery_count: i16,
    pub cause: BlockCause,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BlockCause {
    /// The member that holds the record.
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
        let oldest = self.window.spans().first()?;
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

    /// None unless the window is full. If members hold most of it, they count as busy until they
    /// have to renew their locks.
    pub(super) fn blocked_from_ms(&self, settings: &ShareSettings) -> Option<u64> {
        (!self.has_room(settings)).then(|| {
            let is_busy = self.counts().locked * 2 > self.unfinished_size().unsigned_abs();
            let busy_ms = if is_busy { settings.lock_duration_ms } else { 0 };
            self.progress_ms.saturating_add(BLOCKED_AFTER_MS.max(busy_ms))
        })
    }
}
