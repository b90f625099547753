//! Rolls a log: seals the active segment, and starts a new, empty active segment.
//!
//! A roll normally does not fsync the sealed segment. Instead, [`Log::is_flush_due`] returns true
//! until a flush has done so.
//!
//! Invariant: in a compacted log, the records of a segment are durable before the next segment is
//! created. Otherwise recovery could not distinguish records that a power failure has lost from
//! records that the cleaner has removed. A roll of a compacted log therefore waits for an fsync,
//! which background flushes keep short ([`UNFLUSHED_COMPACTED_BYTES_MAX`]).

use std::sync::Arc;

use protocol::ids::Offset;
use protocol::random;
use protocol::records::BatchHeader;

use super::state::State;
use super::writer::Writer;
use super::{Log, LogError, files};
use crate::config::LogConfig;
use crate::segment::{NextAppend, RollLimits, Segment};

/// The number of unflushed bytes at which a compacted log needs a background flush. The limit keeps
/// the fsync during a roll short.
const UNFLUSHED_COMPACTED_BYTES_MAX: u64 = 32 << 20;

impl Log {
    /// Seals the active segment, and starts a new segment at the log end offset. Does nothing if
    /// the active segment is empty.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn roll(&self, now_ms: i64) -> Result<(), LogError> {
        let mut writer = self.lock_writer().await?;
        self.roll_at(&mut writer, self.log_end_offset(), now_ms).await
    }

    /// Predicts whether a leader's append of `batch` would have to wait, either for the writer lock
    /// or for the fsync that rolling a compacted log requires. The log may change before the actual
    /// append.
    pub fn would_append_wait(&self, batch: &[u8], now_ms: impl FnOnce() -> i64) -> bool {
        if self.writer.try_lock().is_err() {
            return true;
        }
        let state = self.lock();
        if !state.is_compacted() {
            return false;
        }
        let (now_ms, active) = (now_ms(), state.active());
        let header = BatchHeader::decode(batch).ok().filter(|_| !state.config.log_append_time);
        let next = NextAppend {
            bytes: batch.len() as u64,
            max_timestamp: header.map_or(now_ms, |header| header.max_timestamp_ms),
            last_offset: state.log_end.offset,
            now_ms,
        };
        active.is_roll_due(&next, &self.roll_limits(&state.config, active))
    }

    /// Rolls a new segment at `first_offset` if the `next` append would exceed a limit of the
    /// active segment.
    pub(super) async fn roll_when_due(
        &self,
        writer: &mut Writer,
        first_offset: Offset,
        next: &NextAppend,
    ) -> Result<(), LogError> {
        let due = {
            let state = self.lock();
            let active = state.active();
            active.is_roll_due(next, &self.roll_limits(&state.config, active))
        };
        if due {
            Box::pin(self.roll_at(writer, first_offset, next.now_ms)).await?;
        }
        Ok(())
    }

    pub(super) async fn roll_at(
        &self,
        writer: &mut Writer,
        base_offset: Offset,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let (directory, config, active) = {
            let state = self.lock();
            (state.directory.clone(), state.config.clone(), state.active().clone())
        };
        if active.base_offset() == base_offset {
            return Ok(());
        }
        if self.lock().is_compacted() {
            active.sync_log().await.map_err(|error| self.sync_failed(error))?;
            self.sync_directory().await?;
        }
        let disk = self.disk.as_ref();
        writer.failed_roll = Some(base_offset);
        let created = files::create_segment(disk, &directory, base_offset, &config, now_ms).await;
        let created = created.map_err(|error| self.disk_failed(error))?;
        let sealed = active.seal(disk, &directory).await;
        sealed.map_err(|error| self.disk_failed(error))?;
        self.lock().publish_roll(created);
        writer.failed_roll = None;
        Ok(())
    }

    fn roll_limits(&self, config: &LogConfig, segment: &Segment) -> RollLimits {
        let segment_ms = segment_ms_max(config);
        let range_ms = config.segment_jitter_ms.min(segment_ms);
        let jitter_ms = jitter_ms(self.jitter_seed, segment.base_offset(), range_ms);
        RollLimits {
            segment_bytes: u64::from(config.segment_bytes),
            segment_ms: segment_ms.saturating_sub(jitter_ms),
            index_bytes: config.segment_index_bytes,
            late_after_ms: config.late_after_ms(),
        }
    }
}

impl State {
    fn publish_roll(&mut self, created: Arc<Segment>) {
        let base_offset = created.base_offset();
        assert!(base_offset >= self.log_end.offset, "segments do not overlap");
        self.unsynced_seals.push(self.active().clone());
        let mut segments = self.segments.to_vec();
        segments.push(created);
        self.replace_segments(segments);
        self.names_changes += 1;
        self.producers.advance_to(base_offset);
        self.take_snapshot();
    }

    /// Returns whether the log is compacted and has so much unflushed data that the fsync during
    /// its next roll would be slow.
    pub(super) fn is_flush_due_before_roll(&self) -> bool {
        self.is_compacted() && self.unflushed_bytes >= UNFLUSHED_COMPACTED_BYTES_MAX
    }
}

/// Returns the maximum time for which a segment stays active. For a compacted topic,
/// `max.compaction.lag.ms` limits this time too, because the active segment is never compacted.
fn segment_ms_max(config: &LogConfig) -> i64 {
    match config.compact && config.compaction_lag_ms_max > 0 {
        true => config.segment_ms.min(config.compaction_lag_ms_max),
        false => config.segment_ms,
    }
}

/// Returns the jitter by which a segment is rolled earlier than `segment.ms`. The value is in
/// `0..range_ms`, or is 0 if that range is empty. The same arguments always give the same value.
fn jitter_ms(seed: u64, base_offset: Offset, range_ms: i64) -> i64 {
    let Ok(range) = u64::try_from(range_ms) else {
        return 0;
    };
    let hash = random::mix(seed ^ base_offset.0.cast_unsigned().wrapping_mul(random::GAMMA));
    hash.checked_rem(range).unwrap_or(0).cast_signed()
}
