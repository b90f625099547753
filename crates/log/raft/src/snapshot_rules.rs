//! When a snapshot is due (`metadata.log.max.record.bytes.between.snapshots`,
//! `metadata.log.max.snapshot.interval.ms`), and which older snapshots, and with them which part of
//! the log, are not needed any more (`metadata.max.retention.bytes`, `metadata.max.retention.ms`).

use protocol::time::Now;

use crate::snapshot_id::OffsetAndEpoch;

/// Decides when the next snapshot is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotSchedule {
    bytes_max: u64,
    /// None for a limit of 0, which is no limit.
    interval_ms: Option<u64>,
    bytes_since: u64,
    last_ms: u64,
}

/// Retention of snapshots; `None` keeps them for ever.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotRetention {
    /// `metadata.max.retention.bytes`, for the log and the snapshots together.
    pub bytes_max: Option<u64>,
    /// `metadata.max.retention.ms`.
    pub ms_max: Option<i64>,
}

/// The properties of a snapshot that retention depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetainedSnapshot {
    pub id: OffsetAndEpoch,
    pub size_bytes: u64,
    /// Timestamp of the last record that it covers, in milliseconds since 1970.
    pub last_contained_log_timestamp_ms: i64,
}

impl SnapshotSchedule {
    /// Default of `metadata.log.max.record.bytes.between.snapshots`.
    pub const BYTES_MAX: u64 = 20 << 20;
    /// Default of `metadata.log.max.snapshot.interval.ms`.
    pub const INTERVAL_MS: u64 = 60 * 60 * 1000;

    /// A schedule that begins now.
    pub fn new(bytes_max: u64, interval_ms: u64, now: Now) -> Self {
        Self {
            bytes_max,
            interval_ms: Some(interval_ms).filter(|&interval_ms| interval_ms > 0),
            bytes_since: 0,
            last_ms: now.monotonic_ms,
        }
    }

    /// Counts committed records.
    pub const fn note_committed(&mut self, bytes: u64) {
        self.bytes_since = self.bytes_since.saturating_add(bytes);
    }

    /// Starts over after a snapshot was taken or loaded.
    pub const fn note_snapshot(&mut self, now: Now) {
        self.bytes_since = 0;
        self.last_ms = now.monotonic_ms;
    }

    /// Whether a snapshot is due; never without new records.
    pub fn is_due(&self, now: Now) -> bool {
        let waited_ms = now.monotonic_ms.saturating_sub(self.last_ms);
        let is_late = self.interval_ms.is_some_and(|limit_ms| waited_ms >= limit_ms);
        self.bytes_since > 0 && (is_late || self.bytes_since >= self.bytes_max)
    }
}

impl SnapshotRetention {
    /// Kafka's defaults: 100 MiB, 7 days.
    pub const DEFAULT: Self =
        Self { bytes_max: Some(100 << 20), ms_max: Some(7 * 24 * 60 * 60 * 1000) };
}

/// The first snapshot to keep, if older ones can be deleted; the log before it can be deleted too.
/// `snapshots` are in ascending order; the latest one is always kept.
pub fn first_to_keep(
    snapshots: &[RetainedSnapshot],
    log_bytes: u64,
    retention: SnapshotRetention,
    now_ms: i64,
) -> Option<OffsetAndEpoch> {
    let mut size_bytes =
        snapshots.iter().fold(log_bytes, |sum, snapshot| sum.saturating_add(snapshot.size_bytes));
    let mut kept = None;
    for pair in snapshots.windows(2) {
        let (snapshot, next) = (pair[0], pair[1]);
        let is_too_much = retention.bytes_max.is_some_and(|limit| size_bytes > limit);
        let age_ms = now_ms.saturating_sub(snapshot.last_contained_log_timestamp_ms);
        let is_too_old = retention.ms_max.is_some_and(|limit_ms| age_ms > limit_ms);
        if !is_too_much && !is_too_old {
            break;
        }
        size_bytes -= snapshot.size_bytes;
        kept = Some(next.id);
    }
    kept
}
