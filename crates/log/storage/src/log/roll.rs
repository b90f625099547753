//! Rolling: the last segment is sealed and an empty one takes its place.
//!
//! Not the job of this module: making the sealed segment durable. [`Log::is_flush_due`] says that a
//! flush is due from then on.
//!
//! Invariant: the records of a compacted log are durable before a segment follows them. A recovery
//! could not tell a gap that a power loss has made there from one of the cleaner. Such a roll
//! waits for an fsync, which background flushes keep short ([`UNFLUSHED_COMPACTED_BYTES_MAX`]).

use std::sync::Arc;

use protocol::ids::Offset;
use protocol::random;
use protocol::records::BatchHeader;

use super::state::State;
use super::writer::Writer;
use super::{Log, LogError, files};
use crate::config::LogConfig;
use crate::segment::{NextAppend, RollLimits, Segment};

/// A background flush is due when a compacted log has this much unflushed data.
const UNFLUSHED_COMPACTED_BYTES_MAX: u64 = 32 << 20;

impl Log {
    /// Seals the last segment and begins a new one at the log end, unless the last one is empty.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn roll(&self, now_ms: i64) -> Result<(), LogError> {
        let mut writer = self.lock_writer().await?;
        self.roll_at(&mut writer, self.log_end_offset(), now_ms).await
    }

    /// Whether a leader's append of this batch would wait for another writer, or for the fsync of a
    /// roll. This is a prediction: the append may find the log changed.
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

    /// Rolls if what is about to be appended belongs into a new segment.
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

    /// Whether the next roll would have too much to fsync.
    pub(super) fn is_flush_due_before_roll(&self) -> bool {
        self.is_compacted() && self.unflushed_bytes >= UNFLUSHED_COMPACTED_BYTES_MAX
    }
}

/// The longest time that a segment is appended to. No record is compacted before, so
/// `max.compaction.lag.ms` is a limit too.
fn segment_ms_max(config: &LogConfig) -> i64 {
    match config.compact && config.compaction_lag_ms_max > 0 {
        true => config.segment_ms.min(config.compaction_lag_ms_max),
        false => config.segment_ms,
    }
}

/// The time by which a segment is rolled earlier: below `range_ms`, and always the same for the
/// same segment.
fn jitter_ms(seed: u64, base_offset: Offset, range_ms: i64) -> i64 {
    let Ok(range) = u64::try_from(range_ms) else {
        return 0;
    };
    let hash = random::mix(seed ^ base_offset.0.cast_unsigned().wrapping_mul(random::GAMMA));
    hash.checked_rem(range).unwrap_or(0).cast_signed()
}
