//! Keeps records that arrive late, such as those of a restored backup.
//!
//! Kafka measures the age of a segment only by its largest timestamp, so it deletes old records
//! right after it has acknowledged them. Here, a segment is *late* if it was long past its
//! retention at its last append. A late segment ages from that append instead. After a restart, the
//! modification time of the `.log` file gives the time of the append.
//!
//! Retention stops at the first segment that it must keep, so a segment that wrongly counts as late
//! would keep all later segments. A replica that copies a log also appends old records. However,
//! its leader has deleted every segment that is past the retention, so the copied segments are at
//! most slightly overdue. The margin in [`LogConfig::late_after_ms`] covers that difference.
//!
//! Invariant: compaction and a move between log directories never change whether records are late.

use protocol::ids::Offset;

use super::state::floor_index;
use super::{Log, LogError};
use crate::config::LogConfig;
use crate::segment::Segment;

/// The longest time by which a segment may exceed its retention without being late. A day also
/// covers a log directory that is copied without its modification times while the node is down.
const MARGIN_MS_MAX: i64 = 24 * 60 * 60 * 1000;

impl LogConfig {
    /// Returns the age above which a segment is late if it has that age at its last append. Returns
    /// `None` if all segments age by their timestamps.
    pub fn late_after_ms(&self) -> Option<i64> {
        protocol::mutant!(late_records_are_deleted_on_arrival { return None });
        let retention_ms = self.retention_ms.filter(|_| self.delete && self.keeps_late_records)?;
        // Each replica has its own jitter, so a follower may end a segment earlier than its leader.
        let jitter_ms = self.segment_jitter_ms.min(self.segment_ms);
        Some(retention_ms.saturating_add(retention_ms.min(MARGIN_MS_MAX)).saturating_add(jitter_ms))
    }
}

impl Segment {
    /// Returns whether the segment was long past its retention at its last append.
    pub(crate) fn is_late(&self, config: &LogConfig) -> bool {
        self.progress().is_late(config.late_after_ms())
    }

    /// Makes a copy of records that were not late age by its timestamps. The copy may look late if
    /// it lacks the newest records of the original segment.
    pub(crate) fn age_by_timestamps(&self, config: &LogConfig) {
        if self.is_late(config) {
            self.appended_at(self.progress().newest_ms());
        }
    }

    /// Returns the time from which `retention.ms` counts for this segment.
    pub(super) fn retained_since_ms(&self, config: &LogConfig, now_ms: i64) -> i64 {
        let progress = self.progress();
        // An append that seems to be far in the future comes from a wrong clock, and must not stop
        // retention until that time.
        let is_plausible = progress.appended_ms <= now_ms.saturating_add(MARGIN_MS_MAX);
        match is_plausible && progress.is_late(config.late_after_ms()) {
            true => progress.appended_ms,
            false => progress.newest_ms(),
        }
    }
}

impl Log {
    /// Dates a segment that a follower has just completed by its timestamps, if the follower has
    /// copied old records that were not late. Otherwise the segment would count as late once an
    /// operator lowers the retention, and would outlive the leader's segment.
    pub(super) async fn backdate_copied(&self, segment: &Segment) {
        let (config, progress) = (self.config(), segment.progress());
        let is_old = progress.is_late(Some(MARGIN_MS_MAX));
        if config.keeps_late_records && is_old && !segment.is_late(&config) {
            segment.appended_at(progress.newest_ms());
            // Ignore errors, because a file system that refuses to set the time has not failed.
            let _ = segment.file().set_modified_ms(progress.newest_ms()).await;
        }
    }

    /// Prepares this copy of a log for batches from the segment `original`. A late segment shares
    /// its copy with no other segment.
    pub(super) async fn separate_late(
        &self,
        original: &Segment,
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let active = self.lock().active().clone();
        let is_first_slice = original.base_offset() >= self.log_end_offset();
        if is_first_slice && (original.is_late(config) || active.is_late(config)) {
            self.roll(now_ms).await?;
        }
        Ok(())
    }

    /// Gives the segments from `offset` on, which have just received batches from the segment
    /// `original`, the same age as that segment, also on disk.
    pub(super) async fn inherit_age(&self, offset: Offset, original: &Segment, config: &LogConfig) {
        let segments = self.lock().segments.clone();
        for segment in &segments[floor_index(&segments, offset).unwrap_or(0)..] {
            if !original.is_late(config) {
                segment.age_by_timestamps(config);
            }
            // Ignore errors, because a file system that refuses to set the time has not failed.
            let _ = segment.file().set_modified_ms(segment.progress().appended_ms).await;
        }
    }
}
