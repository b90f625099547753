//! Runs log compaction. Worker tasks repeatedly clean the dirtiest log, subject to a rate limit,
//! and record statistics for the metrics.
//!
//! `storage::cleaner` selects the log and does the cleaning.
//!
//! Invariant: all workers share one throttle, so `log.cleaner.io.max.bytes.per.second` limits their
//! combined average I/O rate.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use config::CompactionSettings;
use net::SpawnInSet;
use protocol::sync::lock;
use storage::cleaner::{
    CleanerSettings, CleanerStatus, CleaningStatistics, LogCleaner, MapLimits, Pace,
    SEGMENT_BYTES_MAX, Uncleanable,
};
use storage::directories::{LogDirectories, LogDirectory, PartitionLog};
use storage::disk::in_background;
use tokio::sync::watch;
use tokio::task::{JoinSet, yield_now};
use tracing::info;

use super::UpkeepReport;
use crate::Partitions;

const NEVER_PANICS: &str = "no worker panics, and nobody aborts it";

/// The log compaction state that all cleaner workers of a node share.
pub struct Compaction {
    cleaner: LogCleaner,
    throttle: Mutex<Throttle>,
    /// The statistics of each worker's last cleaning, keyed by worker number.
    last: Mutex<BTreeMap<u32, LastCleaning>>,
}

/// The duration and the statistics of a worker's last log cleaning.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct LastCleaning {
    pub elapsed_ms: u64,
    pub statistics: CleaningStatistics,
}

/// A rate limiter that computes how long to wait after each piece of I/O.
#[derive(Debug, Default)]
pub struct Throttle {
    /// The monotonic time, in milliseconds, at which the I/O done so far would finish at the
    /// allowed rate.
    done_ms: f64,
}

/// The supervisor task that keeps the configured number of cleaner workers running.
pub(super) struct Compactors {
    worker: Worker,
    running: BTreeSet<u32>,
    tasks: JoinSet<u32>,
}

/// A task that cleans one log at a time. Workers are numbered from 0, and a worker exits when its
/// number is no longer below the wanted worker count.
#[derive(Clone)]
struct Worker {
    number: u32,
    partitions: Arc<Partitions>,
    report: UpkeepReport,
    end: watch::Receiver<bool>,
}

impl Compaction {
    pub(crate) fn new(logs: &Arc<LogDirectories>, secret: [u8; 16]) -> Self {
        Self {
            cleaner: LogCleaner::new(Arc::clone(logs), secret),
            throttle: Mutex::default(),
            last: Mutex::default(),
        }
    }

    /// Returns the result of the cleaner's last search for a log to clean.
    pub fn status(&self) -> CleanerStatus {
        self.cleaner.status()
    }

    /// Returns the statistics of each worker's last cleaning.
    pub(crate) fn last_cleanings(&self) -> Vec<LastCleaning> {
        let last = lock(&self.last);
        last.values().copied().collect()
    }
}

impl Partitions {
    /// Returns the state of log compaction on this node.
    pub const fn compaction(&self) -> &Compaction {
        &self.compaction
    }

    /// Returns the number of logs in a directory that have segments that the cleaner skips, for
    /// example because the segments are damaged, and the total size of those segments.
    pub(crate) fn uncleanable(&self, directory: &LogDirectory) -> Uncleanable {
        self.compaction.cleaner.uncleanable(directory.path())
    }
}

impl Compactors {
    pub(super) fn new(
        partitions: &Arc<Partitions>,
        report: &UpkeepReport,
        end: &watch::Receiver<bool>,
    ) -> Self {
        let worker = Worker {
            number: 0,
            partitions: Arc::clone(partitions),
            report: Arc::clone(report),
            end: end.clone(),
        };
        Self { worker, running: BTreeSet::new(), tasks: JoinSet::new() }
    }

    /// Starts cleaner workers as needed until shutdown, and then waits for all workers to exit.
    pub(super) async fn run(mut self) {
        loop {
            while let Some(ended) = self.tasks.try_join_next() {
                self.running.remove(&ended.expect(NEVER_PANICS));
            }
            let settings = self.worker.settings();
            for number in 0..self.worker.wanted_count() {
                if self.running.insert(number) {
                    let mut worker = self.worker.clone();
                    worker.number = number;
                    self.tasks.spawn_boxed(in_background(Box::pin(worker.run())));
                }
            }
            // Check the worker count at the interval at which idle workers look for work, but at
            // most once per second.
            if !self.worker.rest(settings.backoff_ms.max(1_000)).await {
                break;
            }
        }
        while let Some(ended) = self.tasks.join_next().await {
            ended.expect(NEVER_PANICS);
        }
    }
}

impl Worker {
    /// Cleans logs until shutdown or until this worker is no longer needed, with a backoff after
    /// each round that cleans no log. Returns the worker's number.
    async fn run(mut self) -> u32 {
        while !*self.end.borrow() {
            let settings = self.settings();
            if self.number >= self.wanted_count() {
                break;
            }
            let has_cleaned = self.clean_dirtiest(&settings).await;
            self.apply_retention().await;
            if has_cleaned {
                yield_now().await;
            } else if !self.rest(settings.backoff_ms.max(1)).await {
                break;
            }
        }
        lock(&self.partitions.compaction.last).remove(&self.number);
        self.number
    }

    /// Applies retention to compacted logs between two cleanings, as Kafka does. The periodic
    /// retention task skips a log that is being cleaned, and might never find the log idle.
    async fn apply_retention(&self) {
        let partitions = &self.partitions;
        let high_watermarks = |log: &PartitionLog| partitions.high_watermark_of(log);
        let time = partitions.shared.retention_time();
        let logs = partitions.logs();
        for directory in logs.directories().iter().filter(|it| !it.health().is_hung()) {
            let retained =
                logs.apply_retention_to_compacted(directory, &high_watermarks, time).await;
            partitions.after_retention(&retained, &self.report);
        }
    }

    /// Sleeps for `ms` milliseconds. Returns false if shutdown was requested.
    async fn rest(&mut self, ms: u64) -> bool {
        let timers = &self.partitions.shared.parts.environment.timers;
        let rest = timers.sleep(Duration::from_millis(ms));
        tokio::select! {
            biased;
            _ = self.end.wait_for(|end| *end) => false,
            () = rest => true,
        }
    }

    /// Returns the number of workers that should run, which is 0 if no workers are configured.
    /// Otherwise, adds one extra worker for each disk that has hung for a long time, because such a
    /// disk may have blocked all configured workers.
    fn wanted_count(&self) -> u32 {
        let directories = self.partitions.logs().directories().iter();
        match self.settings().worker_count {
            0 => 0,
            count => count + directories.filter(|it| it.health().is_hung()).count() as u32,
        }
    }

    fn settings(&self) -> CompactionSettings {
        let parts = &self.partitions.shared.parts;
        parts.topic_configs.compaction()
    }

    /// Cleans the dirtiest log, if any log needs cleaning. Returns true if a log was cleaned.
    async fn clean_dirtiest(&self, settings: &CompactionSettings) -> bool {
        let partitions = &self.partitions;
        let clock = &partitions.shared.parts.environment.clock;
        let high_watermarks = |log: &PartitionLog| partitions.high_watermark_of(log);
        let begun = clock.now();
        let cleaner = &partitions.compaction.cleaner;
        let settings = of_one_worker(settings);
        let copied_to =
            |log: &PartitionLog| partitions.online(log.topic_id_partition()?)?.copied_to();
        let round = cleaner
            .clean_dirtiest(settings, &high_watermarks, &copied_to, self, begun.wall_ms)
            .await;
        for (topic_partition, error) in &round.failures {
            (self.report)(topic_partition, error);
            if let Some(place) = error.damaged_place() {
                let all = partitions.all();
                let damaged = all.iter().find(|it| it.topic_partition() == topic_partition);
                if let Some(damaged) = damaged {
                    damaged.suspect_damage(place);
                }
            }
        }
        let Some(cleaned) = round.cleaned else {
            return false;
        };
        let elapsed_ms = clock.now().monotonic_ms.saturating_sub(begun.monotonic_ms);
        let statistics = cleaned.statistics;
        info!(
            elapsed_ms,
            bytes_read = statistics.bytes_read,
            bytes_written = statistics.bytes_written,
            "cleaned {} from offset {} to {}",
            cleaned.topic_partition,
            cleaned.dirty.start,
            cleaned.dirty.end,
        );
        let last = LastCleaning { elapsed_ms, statistics };
        lock(&partitions.compaction.last).insert(self.number, last);
        partitions.shared.request_removals();
        true
    }
}

/// Returns one worker's share of the cleaner's memory settings. The configured memory is divided
/// evenly among the workers, and each worker splits its I/O memory into a read buffer and a write
/// buffer.
fn of_one_worker(settings: &CompactionSettings) -> CleanerSettings {
    let workers = settings.worker_count.max(1);
    CleanerSettings {
        map: MapLimits {
            bytes_max: settings.map_bytes / u64::from(workers),
            load_factor: settings.map_load_factor,
        },
        io_buffer_bytes: (settings.io_buffer_bytes / workers / 2) as usize,
        segment_bytes_max: SEGMENT_BYTES_MAX,
    }
}

impl Pace for Worker {
    fn pass(&self, bytes: u64) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(async move {
            let environment = &self.partitions.shared.parts.environment;
            let now_ms = environment.clock.now().monotonic_ms;
            let bytes_per_second_max = self.settings().bytes_per_second_max;
            let wait_ms = {
                let mut throttle = lock(&self.partitions.compaction.throttle);
                throttle.note(bytes, bytes_per_second_max, now_ms)
            };
            if wait_ms == 0 {
                yield_now().await;
                return !*self.end.borrow();
            }
            let mut end = self.end.clone();
            let wait = environment.timers.sleep(Duration::from_millis(wait_ms));
            tokio::select! {
                biased;
                _ = end.wait_for(|end| *end) => false,
                () = wait => true,
            }
        })
    }
}

impl Throttle {
    /// Records `bytes` of I/O, and returns the milliseconds to wait before the next I/O to stay
    /// within the rate limit.
    pub fn note(&mut self, bytes: u64, bytes_per_second_max: f64, now_ms: u64) -> u64 {
        let now_ms = now_ms as f64;
        let takes_ms = bytes as f64 * 1000.0 / bytes_per_second_max;
        // A rate that is zero, negative or NaN gives no usable delay, so wait for one minute.
        let takes_ms = if takes_ms.is_finite() && takes_ms >= 0.0 { takes_ms } else { 60_000.0 };
        self.done_ms = self.done_ms.max(now_ms) + takes_ms;
        (self.done_ms - now_ms) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_spread_to_the_rate_allowed() {
        let mut throttle = Throttle::default();
        assert_eq!(throttle.note(500, 1000.0, 10_000), 500);
        assert_eq!(throttle.note(250, 1000.0, 10_000), 750);
        assert_eq!(throttle.note(250, 1000.0, 11_000), 250);
        assert_eq!(throttle.note(1 << 40, f64::MAX, 12_000), 0);
    }

    #[test]
    fn a_rate_of_nothing_rests_long_and_not_for_ever() {
        let mut throttle = Throttle::default();
        assert_eq!(throttle.note(500, 0.0, 10_000), 60_000);
        assert_eq!(throttle.note(500, -1.0, 70_000), 60_000);
    }
}
