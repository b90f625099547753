//! Schedules the *upkeep*, the background maintenance of logs: flushes, retention, compaction, file
//! deletion, checkpoints, and the expiration of producer state.
//!
//! Flushes, retention, file deletion and checkpoints each have one task per log directory, so
//! neither a long retention run nor another disk delays a flush. The flush task wakes only when a
//! check is requested, for example after an append, or when a timed flush is due. The deletion task
//! wakes only when files are scheduled for deletion or are due. Retention, checkpoints and producer
//! expiration run at fixed intervals.
//!
//! The logs and log directories decide which work is due. Disk failures are reported through the
//! health state of the directory.
//!
//! Invariant: a graceful shutdown waits for work that has started, and cancels only the sleep
//! before the work. The exception is a log cleaning, which stops early.

use super::UpkeepReport;
use std::sync::Arc;
use std::time::Duration;

use net::SpawnInSet;
use protocol::ids::Offset;
use protocol::topic::TopicPartition;
use storage::directories::{self, CloseReport, LogDirectory, PartitionLog};
use storage::disk::in_background;
use storage::log::LogError;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tracing::info;

use super::compaction::Compactors;
use crate::Partitions;
use context::background_tasks::BackgroundTasks;
use context::signal::Signal;

/// The intervals of the background maintenance tasks, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UpkeepSettings {
    /// The delay between an append and the check for due flushes, which lets one check cover many
    /// appends. Kafka has no such setting: there, a segment roll schedules its own flush, and
    /// `log.flush.scheduler.interval.ms` schedules the other flushes.
    pub flush_check_interval_ms: u64,
    /// The delay before the first retention check and the first checkpoints of recovery points and
    /// log start offsets (`log.initial.task.delay.ms`).
    pub initial_delay_ms: u64,
    /// The interval between retention checks (`log.retention.check.interval.ms`).
    pub retention_check_interval_ms: u64,
    /// The interval between checkpoints of the recovery points
    /// (`log.flush.offset.checkpoint.interval.ms`).
    pub recovery_point_checkpoint_interval_ms: u64,
    /// The interval between checkpoints of the log start offsets
    /// (`log.flush.start.offset.checkpoint.interval.ms`).
    pub log_start_checkpoint_interval_ms: u64,
    /// The interval between checkpoints of the high watermarks
    /// (`replica.high.watermark.checkpoint.interval.ms`).
    pub high_watermark_checkpoint_interval_ms: u64,
    /// The interval between checks for expired producer ids
    /// (`producer.id.expiration.check.interval.ms`).
    pub producer_check_interval_ms: u64,
}

impl UpkeepSettings {
    /// Returns a closure that yields the sleep times of a periodic task: first the initial delay,
    /// and then always `interval_ms`.
    fn waits_ms(&self, interval_ms: u64) -> impl FnMut() -> u64 + use<> {
        let mut next_ms = self.initial_delay_ms;
        move || std::mem::replace(&mut next_ms, interval_ms)
    }
}

#[derive(Clone)]
struct Worker {
    partitions: Arc<Partitions>,
    settings: UpkeepSettings,
    report: UpkeepReport,
    end: watch::Receiver<bool>,
}

/// Starts the background tasks for flushes, retention, compaction, file deletion, checkpoints and
/// producer expiration.
///
/// # Panics
/// Panics if called outside a tokio runtime.
pub fn start_upkeep(
    partitions: &Arc<Partitions>,
    settings: UpkeepSettings,
    report: UpkeepReport,
) -> BackgroundTasks {
    let (end, ended) = watch::channel(false);
    let worker = || Worker {
        partitions: Arc::clone(partitions),
        settings,
        report: Arc::clone(&report),
        end: ended.clone(),
    };
    // Logs that were recovered at startup may have unflushed records, so check every log for a due
    // flush.
    let logs = partitions.logs();
    logs.partitions().iter().for_each(|log| logs.schedule_flush_check(log));
    let (mut tasks, bulk) = (JoinSet::new(), &partitions.shared.parts.environment.bulk);
    for (index, directory) in logs.directories().iter().enumerate() {
        let directory = || Arc::clone(directory);
        tasks.spawn_boxed(worker().flush(index, directory()));
        tasks.spawn_boxed(worker().retain(directory()));
        tasks.spawn_boxed_on(worker().remove(index, directory()), bulk);
        tasks.spawn_boxed(worker().checkpoint_recovery_points(directory()));
        tasks.spawn_boxed(worker().checkpoint_log_starts(directory()));
        tasks.spawn_boxed(worker().checkpoint_high_watermarks(directory()));
    }
    tasks.spawn_boxed(worker().flush_for_acknowledgements());
    tasks.spawn_boxed(worker().expire_producers());
    tasks.spawn_boxed_on(Compactors::new(partitions, &report, &ended).run(), bulk);
    BackgroundTasks { end, tasks }
}

impl Partitions {
    /// Closes the logs and records a clean shutdown in the log directories. Call this once, after
    /// the background tasks and all appends have stopped.
    pub async fn close(&self) -> Vec<CloseReport> {
        let epoch = self.shared.local_broker_epoch();
        let epoch = (epoch.0 >= 0).then_some(epoch.0);
        let now_ms = self.shared.wall_ms();
        let high_watermarks = |log: &PartitionLog| self.high_watermark_of(log);
        self.logs().close(epoch, &high_watermarks, now_ms).await
    }

    /// Handles the results of a retention run. Logs the deletions and reports the failures. If
    /// segments were deleted, schedules the removal of their files, and notifies the partitions
    /// that their log start offsets may have advanced.
    pub(super) fn after_retention(&self, retained: &directories::Upkeep, report: &UpkeepReport) {
        for (topic_partition, error) in &retained.failures {
            report(topic_partition, error);
        }
        for (topic_partition, log_start_offset) in &retained.shortened {
            let partition = topic_partition.to_string();
            let log_start_offset = log_start_offset.0;
            info!(partition, log_start_offset, "deleted segments due to retention");
        }
        self.all().iter().for_each(|partition| partition.expire_saved_files());
        if retained.count > 0 {
            self.shared.request_removals();
            self.shared.request_flush_checks();
            for partition in self.all() {
                partition.on_moved();
            }
        }
    }

    pub(super) fn high_watermark_of(&self, log: &PartitionLog) -> Option<Offset> {
        let partition = self.online(log.topic_id_partition()?)?;
        Some(partition.high_watermark())
    }
}

impl Worker {
    async fn flush(mut self, index: usize, directory: Arc<LogDirectory>) {
        let mut due_ms = None;
        loop {
            let partitions = Arc::clone(&self.partitions);
            let wanted = &partitions.shared.flush_wanted[index];
            if !self.wait_for(wanted, due_ms).await {
                return;
            }
            // Wait briefly, so that one check covers many appends.
            if !self.sleep(self.settings.flush_check_interval_ms).await {
                return;
            }
            let now_ms = partitions.shared.wall_ms();
            let flushed = partitions.logs().flush_scheduled(&directory, now_ms).await;
            due_ms = flushed.next_due_ms;
            self.report_all(&flushed.failures);
        }
    }

    async fn flush_for_acknowledgements(mut self) {
        let mut flushes = JoinSet::new();
        loop {
            let asked = tokio::select! {
                biased;
                () = is_ended(&mut self.end) => break,
                Some(ended) = flushes.join_next() => {
                    ended.expect("no flush panics, and nobody aborts it");
                    continue;
                }
                asked = self.partitions.shared.awaited_flushes.next() => asked,
            };
            for id in asked {
                let (partitions, report) = (Arc::clone(&self.partitions), Arc::clone(&self.report));
                flushes.spawn_boxed(async move {
                    if let Some(partition) = partitions.online(id) {
                        let name = partition.topic_partition();
                        partition.serve_sync_requests(|error| report(name, error)).await;
                    }
                });
            }
        }
        while let Some(ended) = flushes.join_next().await {
            ended.expect("no flush panics, and nobody aborts it");
        }
    }

    async fn retain(mut self, directory: Arc<LogDirectory>) {
        let mut waits_ms = self.settings.waits_ms(self.settings.retention_check_interval_ms);
        while self.sleep(waits_ms()).await {
            let partitions = &self.partitions;
            let time = partitions.shared.retention_time();
            let high_watermarks = |log: &PartitionLog| partitions.high_watermark_of(log);
            let logs = partitions.logs();
            let retained = logs.apply_retention(&directory, &high_watermarks, time).await;
            partitions.after_retention(&retained, &self.report);
        }
    }

    async fn remove(mut self, index: usize, directory: Arc<LogDirectory>) {
        let mut due_ms = None;
        loop {
            let partitions = Arc::clone(&self.partitions);
            let wanted = &partitions.shared.removal_wanted[index];
            if !self.wait_for(wanted, due_ms).await {
                return;
            }
            let now_ms = partitions.shared.wall_ms();
            let removal = partitions.logs().remove_due(&directory, now_ms);
            due_ms = in_background(Box::pin(removal)).await.next_due_ms;
        }
    }

    async fn checkpoint_recovery_points(mut self, directory: Arc<LogDirectory>) {
        let interval_ms = self.settings.recovery_point_checkpoint_interval_ms;
        let mut waits_ms = self.settings.waits_ms(interval_ms);
        while self.sleep(waits_ms()).await {
            self.partitions.logs().checkpoint_recovery_points_in(&directory).await;
        }
    }

    async fn checkpoint_log_starts(mut self, directory: Arc<LogDirectory>) {
        let interval_ms = self.settings.log_start_checkpoint_interval_ms;
        let mut waits_ms = self.settings.waits_ms(interval_ms);
        while self.sleep(waits_ms()).await {
            self.partitions.logs().checkpoint_log_start_offsets_in(&directory).await;
        }
    }

    async fn checkpoint_high_watermarks(mut self, directory: Arc<LogDirectory>) {
        let interval_ms = self.settings.high_watermark_checkpoint_interval_ms;
        while self.sleep(interval_ms).await {
            let partitions = &self.partitions;
            let high_watermarks = |log: &PartitionLog| partitions.high_watermark_of(log);
            let logs = partitions.logs();
            logs.checkpoint_changed_high_watermarks(&directory, &high_watermarks).await;
        }
    }

    async fn expire_producers(mut self) {
        while self.sleep(self.settings.producer_check_interval_ms).await {
            let now_ms = self.partitions.shared.retention_time().ages_at_ms;
            let parts = &self.partitions.shared.parts;
            let expiration_ms = parts.topic_configs.producer_expiration_ms();
            self.partitions.logs().expire_producers(now_ms, expiration_ms);
        }
    }

    fn report_all(&self, failures: &[(TopicPartition, LogError)]) {
        for (topic_partition, error) in failures {
            (self.report)(topic_partition, error);
        }
    }

    /// Waits until `wanted` is raised or the wall clock reaches `due_ms`. Returns false if shutdown
    /// was requested.
    async fn wait_for(&mut self, wanted: &Signal, due_ms: Option<i64>) -> bool {
        let Some(due_ms) = due_ms else {
            tokio::select! {
                biased;
                () = is_ended(&mut self.end) => return false,
                () = wanted.wait() => return true,
            }
        };
        let now_ms = self.partitions.shared.wall_ms();
        let wait_ms = u64::try_from(due_ms.saturating_sub(now_ms)).unwrap_or(0);
        let timers = &self.partitions.shared.parts.environment.timers;
        let sleep = timers.sleep(Duration::from_millis(wait_ms));
        tokio::select! {
            biased;
            () = is_ended(&mut self.end) => false,
            () = wanted.wait() => true,
            () = sleep => true,
        }
    }

    /// Sleeps for `ms` milliseconds. Returns false if shutdown was requested.
    async fn sleep(&mut self, ms: u64) -> bool {
        let timers = &self.partitions.shared.parts.environment.timers;
        let sleep = timers.sleep(Duration::from_millis(ms));
        tokio::select! {
            biased;
            () = is_ended(&mut self.end) => false,
            () = sleep => true,
        }
    }
}

/// Waits until the background tasks are told to shut down.
async fn is_ended(end: &mut watch::Receiver<bool>) {
    // An error means that the sender was dropped, which also counts as a shutdown.
    let _ = end.wait_for(|end| *end).await;
}
