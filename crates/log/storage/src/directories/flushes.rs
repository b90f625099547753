//! The background flushes of logs: after a segment roll, for `flush.ms`, and when the logs of a
//! directory together hold too much unflushed data.
//!
//! The fsyncs that a request waits for, as with `flush.messages`, happen elsewhere.
//!
//! Invariant: a flush check normally visits only the logs that have changed or are waiting for a
//! flush. It visits all logs of a directory only when the directory has too much unflushed data, so
//! the cost of idle logs grows with the bytes appended, not with the time elapsed.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use protocol::sync::lock;

use super::bounded::Work;
use super::upkeep::Done;
use super::{LogDirectories, LogDirectory, PartitionLog, Upkeep};

/// A log is large if its unflushed bytes reach `unflushed_bytes_max` divided by this number. When a
/// directory has too much unflushed data, its large logs are flushed early. For a smaller log, the
/// fsync costs more than recovering the data after a crash.
const LARGE_LOG_DIVISOR: u64 = 1024;
/// Logs with few unflushed bytes are not flushed early, so a directory can stay over its limit
/// after a sweep of all its logs. The next sweep then waits until another
/// `limit / SWEEPS_PER_LIMIT` bytes have been appended.
const SWEEPS_PER_LIMIT: u64 = 8;

impl LogDirectory {
    /// Updates the directory's count of unflushed bytes with the change in this log since its last
    /// check, and returns the new total.
    fn count_unflushed(&self, partition: &PartitionLog) -> u64 {
        let bytes = partition.log().unflushed_bytes();
        let counted = partition.counted_unflushed_bytes.swap(bytes, Ordering::Relaxed);
        let total = (self.unflushed_bytes.load(Ordering::Relaxed) + bytes).saturating_sub(counted);
        self.unflushed_bytes.store(total, Ordering::Relaxed);
        total
    }
}

impl LogDirectories {
    /// Schedules a log for the next [`Self::flush_scheduled`], after its records or its
    /// configuration have changed.
    pub fn schedule_flush_check(&self, partition: &Arc<PartitionLog>) {
        if !partition.is_flush_check_scheduled.swap(true, Ordering::AcqRel) {
            lock(&self.flush_checks).push(Arc::downgrade(partition));
        }
    }

    /// Flushes the scheduled logs of a directory whose flush is due. If the directory's logs
    /// together hold too much unflushed data, also flushes the large logs and checkpoints the
    /// recovery points, so that crash recovery can skip the flushed data.
    ///
    /// Concurrent appends continue and are not part of the flush. The result's `next_due_ms` covers
    /// only `flush.ms`. Calls for one directory must not overlap, so a slow disk leads to fewer and
    /// larger flushes. If nothing is due, the disk is not accessed.
    pub async fn flush_scheduled(&self, directory: &Arc<LogDirectory>, now_ms: i64) -> Upkeep {
        let is_here =
            |log: &mut Weak<PartitionLog>| log.upgrade().is_none_or(|it| it.is_in(directory));
        let scheduled: Vec<_> = lock(&self.flush_checks).extract_if(.., is_here).collect();
        let mut logs: Vec<_> = scheduled.iter().filter_map(Weak::upgrade).collect();
        let bytes_max = self.settings.unflushed_bytes_max / self.directories.len() as u64;
        let large_bytes = self.settings.unflushed_bytes_max / LARGE_LOG_DIVISOR;
        let mut total = 0;
        for partition in &logs {
            partition.is_flush_check_scheduled.store(false, Ordering::Release);
            total = directory.count_unflushed(partition);
        }
        let has_too_much = total > bytes_max && directory.is_online();
        if has_too_much {
            logs = self.partitions_in(directory);
        }
        let flush = |partition: Arc<PartitionLog>| -> Work<'_, Done> {
            Box::pin(async move {
                let log = partition.log();
                let is_large = has_too_much && log.unflushed_bytes() >= large_bytes;
                let is_due = log.is_flush_due(now_ms) || is_large;
                if is_due {
                    log.flush_for_upkeep(now_ms).await?;
                }
                Ok((usize::from(is_due), log.next_flush_ms()))
            })
        };
        let upkeep = self.upkeep(logs.clone(), &flush).await;
        for partition in &logs {
            directory.count_unflushed(partition);
            // Keep the log scheduled if it waits for `flush.ms`, or if its flush is still due, for
            // example because the disk was full.
            let log = partition.log();
            if log.next_flush_ms().is_some() || log.is_flush_due(now_ms) {
                self.schedule_flush_check(partition);
            }
        }
        if has_too_much {
            let left: u64 = logs.iter().map(|partition| partition.log().unflushed_bytes()).sum();
            let below_limit = bytes_max - bytes_max / SWEEPS_PER_LIMIT;
            directory.unflushed_bytes.store(left.min(below_limit), Ordering::Relaxed);
            self.checkpoint_recovery_points_in(directory).await;
        }
        upkeep
    }
}
