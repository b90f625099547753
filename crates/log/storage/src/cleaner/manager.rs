//! Which log is cleaned next, of all logs of a node, and what came of it.
//!
//! Any number of workers call [`LogCleaner::clean_dirtiest`]; no two of them clean the same log.
//!
//! Not the job of this module: tasks, and how long a worker rests when nothing is to be cleaned.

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

/// Cleans the logs of a node.
pub struct LogCleaner {
    logs: Arc<LogDirectories>,
    hasher: KeyHasher,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The logs that are being cleaned.
    at_work: BTreeSet<TopicPartition>,
    lacking_space: LackingSpace,
    status: CleanerStatus,
}

/// Status of the cleaning of all logs.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct CleanerStatus {
    /// When a log to clean was last looked for, in milliseconds since 1970; none if never.
    pub last_round_ms: Option<i64>,
    /// The largest dirty part of a log then, from 0 to 1.
    pub dirty_ratio_max: f64,
    /// The longest time by which records had exceeded `max.compaction.lag.ms` then, in
    /// milliseconds.
    pub overdue_ms_max: i64,
}

/// The logs of a directory on which a cleaning has failed because a segment is damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Uncleanable {
    /// The number of logs.
    pub count: usize,
    /// Bytes of the segments in them that are left as they are.
    pub bytes: u64,
}

/// The result of one round of a worker.
#[derive(Debug, Default)]
pub struct Round {
    /// The log that was cleaned, if one was.
    pub cleaned: Option<Cleaned>,
    /// The logs where it failed.
    pub failures: Vec<(TopicPartition, CleaningError)>,
}

/// A log that was cleaned.
#[derive(Debug, Clone, PartialEq)]
pub struct Cleaned {
    /// Its name.
    pub topic_partition: TopicPartition,
    /// The dirty part that is clean now.
    pub dirty: std::ops::Range<Offset>,
    /// Statistics of the cleaning.
    pub statistics: CleaningStatistics,
}

/// A log that this worker has for itself.
struct Claim<'a> {
    cleaner: &'a LogCleaner,
    partition: Arc<PartitionLog>,
}

impl LogCleaner {
    /// Begins with logs of which none is known to be uncleanable. The secret should be hard to
    /// guess for the writers of records.
    pub fn new(logs: Arc<LogDirectories>, secret: [u8; 16]) -> Self {
        Self { logs, hasher: KeyHasher::new(secret), state: Mutex::default() }
    }

    /// Cleans the dirtiest log, if one is dirty enough or has waited long enough, of those that are
    /// compacted, have a high watermark here and are not at work already. One that the disk had no
    /// space for is passed over until there is more.
    pub async fn clean_dirtiest(
        &self,
        settings: CleanerSettings,
        high_watermarks: HighWatermarks<'_>,
        pace: &dyn Pace,
        now_ms: i64,
    ) -> Round {
        let mut round = Round::default();
        let Some((claim, range)) = self.claim_dirtiest(high_watermarks, now_ms, &mut round).await
        else {
            return round;
        };
        let log = claim.partition.log();
        let name = claim.partition.topic_partition().clone();
        let cleaned = async {
            // What is cleaned is never recovered: it has gaps that only a loss explains elsewhere.
            // And a crash must not take a marker away by which records were judged.
            log.flush(log.log_end_offset(), now_ms).await?;
            self.logs.checkpoint_recovery_points_in(&claim.partition.directory()).await;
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
                // The next checkpoint of the recovery points retries.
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

    /// The status when a log to clean was last looked for.
    pub fn status(&self) -> CleanerStatus {
        lock(&self.state).status
    }

    /// The logs of a directory with segments that are left as they are.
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
        // Another worker may have been faster.
        let name = partition.topic_partition().clone();
        lock(&self.state).at_work.insert(name).then_some(())?;
        let claim = Claim { cleaner: self, partition };
        Some((claim, candidates[index].range))
    }

    /// Whether the last cleaning of a log found no space, and there is hardly more by now.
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
        !lock(&self.state).at_work.contains(partition.topic_partition())
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let name = self.partition.topic_partition();
        lock(&self.cleaner.state).at_work.remove(name);
    }
}

fn cleaning_range(partition: &PartitionLog, high_watermark: Offset, now_ms: i64) -> CleaningRange {
    let log = partition.log();
    let summary = log.compaction_summary(high_watermark);
    summary.cleaning_range(log.config().compaction_lag_ms_min, now_ms)
}

/// The disk is only asked where records may not wait for ever.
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
