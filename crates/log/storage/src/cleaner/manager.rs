//! Selects the next log of the node to compact, cleans it, and reports the result.
//!
//! Any number of workers may call [`LogCleaner::clean_dirtiest`] concurrently, and no two workers
//! clean the same log at the same time. The caller spawns the workers and chooses their backoff
//! when no log needs cleaning.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex};

use protocol::ids::Offset;
use protocol::sync::lock;

use super::range::{self, Candidate};
use super::space::LackingSpace;
use super::{
    Cleaner, CleanerSettings, CleaningError, CleaningRange, CleaningStatistics, KeyHasher, Pace,
};
use crate::directories::{HighWatermarks, LogDirectories, PartitionLog};
use crate::log::LogError;
use crate::names::TopicPartition;

/// The log cleaner of a node, shared by all cleaner workers.
pub struct LogCleaner {
    logs: Arc<LogDirectories>,
    hasher: KeyHasher,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The partitions that a worker is currently cleaning.
    in_progress: BTreeSet<TopicPartition>,
    lacking_space: LackingSpace,
    status: CleanerStatus,
}

/// The cleaner's metrics, as of its last search for a log to clean.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct CleanerStatus {
    /// The time of the last search for a log to clean, in milliseconds since the Unix epoch. `None`
    /// before the first search.
    pub last_round_ms: Option<i64>,
    /// The highest dirty ratio of any log in the last search, from 0 to 1.
    pub dirty_ratio_max: f64,
    /// The longest time by which any log exceeded `max.compaction.lag.ms` in the last search, in
    /// milliseconds.
    pub overdue_ms_max: i64,
}

/// Statistics of the segments in a log directory that the cleaner skips, because they are damaged
/// or would grow too large.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Uncleanable {
    /// The number of logs that have an uncleanable segment.
    pub count: usize,
    /// The total size of the uncleanable segments.
    pub bytes: u64,
}

/// The result of one call of [`LogCleaner::clean_dirtiest`].
#[derive(Debug, Default)]
pub struct Round {
    /// The log that was cleaned, if any.
    pub cleaned: Option<Cleaned>,
    /// The partitions whose inspection or cleaning failed, with their errors.
    pub failures: Vec<(TopicPartition, CleaningError)>,
}

/// The result of a successful cleaning of one log.
#[derive(Debug, Clone, PartialEq)]
pub struct Cleaned {
    /// The partition whose log was cleaned.
    pub topic_partition: TopicPartition,
    /// The range of offsets that was dirty before this cleaning and is now compacted.
    pub dirty: std::ops::Range<Offset>,
    /// The byte counts and offset map utilization of the cleaning.
    pub statistics: CleaningStatistics,
}

/// A worker's exclusive right to clean a log. Dropping the claim releases the log.
struct Claim<'a> {
    cleaner: &'a LogCleaner,
    partition: Arc<PartitionLog>,
}

impl LogCleaner {
    /// Creates a cleaner for the given log directories. `secret` seeds the hash of record keys, and
    /// must be unpredictable to producers.
    pub fn new(logs: Arc<LogDirectories>, secret: [u8; 16]) -> Self {
        Self { logs, hasher: KeyHasher::new(secret), state: Mutex::default() }
    }

    /// Cleans the log with the highest dirty ratio among the logs that exceed
    /// `min.cleanable.dirty.ratio` or `max.compaction.lag.ms`.
    ///
    /// Considers only compacted logs that have a high watermark on this node and that no other
    /// worker is cleaning. Skips a log that is in an offline or hung directory, is being moved, or
    /// has missing segments that await repair. A log whose last cleaning ran out of disk space is
    /// skipped until the free space has grown by over a quarter or an hour has passed.
    /// `copied_to` returns a log's [`CleaningRange::copied_to`].
    pub async fn clean_dirtiest(
        &self,
        settings: CleanerSettings,
        high_watermarks: HighWatermarks<'_>,
        copied_to: &(dyn Fn(&PartitionLog) -> Option<Offset> + Sync),
        pace: &dyn Pace,
        now_ms: i64,
    ) -> Round {
        let mut round = Round::default();
        let Some((claim, range)) = self.claim_dirtiest(high_watermarks, now_ms, &mut round).await
        else {
            return round;
        };
        let range = CleaningRange { copied_to: copied_to(&claim.partition), ..range };
        let log = claim.partition.log();
        let name = claim.partition.topic_partition().clone();
        let cleaned = async {
            // Flush the log and checkpoint its recovery point first. Crash recovery must never scan
            // cleaned segments, because it would mistake their offset gaps for data loss. A crash
            // also must not lose a transaction marker that the cleaning relied on.
            log.flush(log.log_end_offset(), now_ms).await?;
            let saved = self.logs.save_recovery_points_in(&claim.partition.directory()).await;
            saved.map_err(LogError::Disk)?;
            let mut cleaner = Cleaner::new(settings, self.hasher.clone());
            cleaner.clean(log, range, pace, now_ms).await
        };
        match cleaned.await {
            Ok((end, statistics)) => {
                round.cleaned = Some(Cleaned {
                    topic_partition: name,
                    dirty: range.first_dirty..end,
                    statistics,
                });
                // Ignore a failure, because the next checkpoint of the recovery points also writes
                // the cleaner offsets.
                let _ = self.logs.checkpoint_cleaner_offsets_in(&claim.partition.directory()).await;
            }
            Err(CleaningError::GivenUp) => {}
            Err(error) => {
                if matches!(&error, CleaningError::Log(error) if error.is_disk_full()) {
                    let free_bytes = self.logs.free_bytes(&claim.partition).await;
                    lock(&self.state).lacking_space.note(&name, free_bytes, now_ms);
                }
                round.failures.push((name, error));
            }
        }
        round
    }

    /// Returns the cleaner's metrics, as of its last search for a log to clean.
    pub fn status(&self) -> CleanerStatus {
        lock(&self.state).status
    }

    /// Counts the logs in a log directory that have uncleanable segments, and sums the sizes of
    /// those segments.
    pub fn uncleanable(&self, directory: &Path) -> Uncleanable {
        let mut partitions = self.logs.partitions();
        partitions.retain(|partition| partition.directory().path() == directory);
        let bytes = partitions.iter().map(|partition| partition.log().uncleanable_bytes());
        bytes.filter(|bytes| *bytes > 0).fold(Uncleanable::default(), |found, bytes| Uncleanable {
            count: found.count + 1,
            bytes: found.bytes + bytes,
        })
    }

    async fn claim_dirtiest(
        &self,
        high_watermarks: HighWatermarks<'_>,
        now_ms: i64,
        round: &mut Round,
    ) -> Option<(Claim<'_>, CleaningRange)> {
        let partitions = self.logs.partitions();
        let (mut found, mut candidates) = (Vec::new(), Vec::new());
        let mut status = CleanerStatus { last_round_ms: Some(now_ms), ..CleanerStatus::default() };
        for partition in partitions {
            let config = partition.log().config();
            let directory = partition.directory();
            let is_wanted =
                config.compact && directory.is_online() && !directory.health().is_hung();
            let log = partition.log();
            if !is_wanted
                || !self.is_free(&partition)
                || log.is_copied()
                || log.first_gap().is_some()
            {
                continue;
            }
            let Some(high_watermark) = high_watermarks(&partition) else {
                continue;
            };
            let range = cleaning_range(&partition, high_watermark, now_ms);
            if range.clean_bytes + range.cleanable_bytes == 0 {
                continue;
            }
            let overdue_ms = match overdue_ms(&partition, range, now_ms).await {
                Ok(overdue_ms) => overdue_ms,
                Err(error) => {
                    let name = partition.topic_partition().clone();
                    round.failures.push((name, error.into()));
                    continue;
                }
            };
            status.dirty_ratio_max = status.dirty_ratio_max.max(range.dirty_ratio());
            status.overdue_ms_max = status.overdue_ms_max.max(overdue_ms);
            if self.lacks_space(&partition, now_ms).await {
                continue;
            }
            candidates.push(Candidate {
                range,
                dirty_ratio_min: config.dirty_ratio_min,
                overdue_ms,
            });
            found.push(partition);
        }
        lock(&self.state).status = status;
        let index = range::dirtiest(&candidates)?;
        let partition = found.swap_remove(index);
        // Give up if another worker has claimed this log in the meantime.
        let name = partition.topic_partition().clone();
        lock(&self.state).in_progress.insert(name).then_some(())?;
        let claim = Claim { cleaner: self, partition };
        Some((claim, candidates[index].range))
    }

    /// Returns true if the log must be skipped, because its last cleaning recently ran out of disk
    /// space and the free space has not grown enough since.
    async fn lacks_space(&self, partition: &PartitionLog, now_ms: i64) -> bool {
        let name = partition.topic_partition();
        if !lock(&self.state).lacking_space.contains(name) {
            return false;
        }
        let free_bytes = self.logs.free_bytes(partition).await;
        let lacking_space = &mut lock(&self.state).lacking_space;
        lacking_space.look_again(name, free_bytes, now_ms);
        lacking_space.contains(name)
    }

    fn is_free(&self, partition: &Arc<PartitionLog>) -> bool {
        !lock(&self.state).in_progress.contains(partition.topic_partition())
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let name = self.partition.topic_partition();
        lock(&self.cleaner.state).in_progress.remove(name);
    }
}

fn cleaning_range(partition: &PartitionLog, high_watermark: Offset, now_ms: i64) -> CleaningRange {
    let log = partition.log();
    let summary = log.compaction_summary(high_watermark);
    summary.cleaning_range(log.config().compaction_lag_ms_min, now_ms)
}

/// Returns the time by which the oldest uncompacted records outside the active segment have
/// exceeded `max.compaction.lag.ms`, or 0 if they have not. Reads timestamps from disk only if that
/// setting is low enough to be exceeded.
async fn overdue_ms(
    partition: &PartitionLog,
    range: CleaningRange,
    now_ms: i64,
) -> Result<i64, LogError> {
    let log = partition.log();
    let lag_ms_max = log.config().compaction_lag_ms_max;
    if lag_ms_max >= now_ms {
        return Ok(0);
    }
    let timestamps = log.first_timestamps(range.first_dirty).await?;
    Ok(range::overdue_ms(&timestamps, lag_ms_max, now_ms))
}
