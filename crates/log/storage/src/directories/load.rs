//! The second step of startup, which lists the log directories and opens their logs.
//!
//! Each directory is listed, then its clean shutdown marker is durably removed, and only then is
//! its first log opened. A node that crashes after that point therefore recovers its logs.
//!
//! As in Kafka, a disk error or a log that cannot be opened takes the directory offline, including
//! its partitions that were already opened. If a partition has records in two directories, startup
//! may fail before any log is changed (see `super::duplicates`). One topic ID under two topic names
//! does not fail the startup. It means that a directory was copied, and the first metadata image
//! determines which one to set aside.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, Mutex, RwLock};

use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};

use super::bounded::{self, Work};
use super::checkpoints::Checkpoint;
use super::claim::check_any_online;
use super::create::jitter_seed;
use super::delete::Deletion;
use super::duplicates::{self, Duplicate};
use super::incomplete;
use super::partition::Table;
use super::reservations::Reservations;
use super::survey::Survey;
use super::{ClaimedDirectories, DirectorySettings, LogDirectories, LogDirectory, PartitionLog};
use crate::checkpoint::{self, CheckpointError, CleanShutdown, PartitionMetadata};
use crate::config::LogConfig;
use crate::disk::{Disk, DiskError, if_there};
use crate::log::{Damaged, Log, Lost, MisplacedStart, OpenOptions};
use crate::names::{PartitionDirectoryName, TopicName, TopicPartition};

/// A callback that returns the log configuration of a topic.
pub type LogConfigs<'a> = &'a (dyn Fn(&TopicName) -> LogConfig + Sync);
/// A callback that returns the cluster metadata of a log, or `None` if its partition is unknown or
/// has only one replica.
pub type ReplicatedLogs<'a> = &'a (dyn Fn(&TopicPartition) -> Option<ReplicatedLog> + Sync);

/// The cluster metadata of a log whose partition has other replicas.
#[derive(Debug, Clone, Copy)]
pub struct ReplicatedLog {
    pub leader_epoch: LeaderEpoch,
    /// The id of the log directory to which this node's replica is assigned.
    pub directory: Option<Uuid>,
}

/// The result of loading one log directory at startup.
#[derive(Debug)]
pub struct DirectoryReport {
    /// The log directory that was loaded.
    pub directory: Arc<LogDirectory>,
    /// True if the directory had a clean shutdown marker. Otherwise its logs were recovered.
    pub clean_stop: bool,
    pub survey: Survey,
    /// The errors of the checkpoint and inventory files that were malformed and therefore ignored.
    pub malformed_checkpoints: Vec<CheckpointError>,
    /// The logs that were opened, sorted by partition name. Future replicas are not included.
    pub logs: Vec<LoadedLog>,
}

/// A summary of a log that was loaded at startup, including any loss or damage that was found.
#[derive(Debug, Clone)]
pub struct LoadedLog {
    /// The topic name and partition index of the log.
    pub topic_partition: TopicPartition,
    /// The topic ID from `partition.metadata`, or `None` if that file is missing or malformed.
    pub topic_id: Option<Uuid>,
    /// The log start offset after loading.
    pub log_start_offset: Offset,
    /// The log end offset after loading.
    pub log_end_offset: Offset,
    /// The size of the log in bytes.
    pub size_bytes: u64,
    /// The checkpointed recovery point from which the log was recovered after a crash, capped at
    /// the log end offset. `None` after a clean shutdown.
    pub recovered_from: Option<Offset>,
    /// The records that recovery truncated from the end of the log, if any.
    pub lost: Option<Lost>,
    /// The offset ranges of records that had been flushed but are missing from the segments.
    pub missing: Vec<Range<Offset>>,
    /// The checkpointed log start offset, if it was beyond the end of the log's records.
    pub misplaced_start: Option<MisplacedStart>,
    /// The corrupt parts of the log that were found during loading.
    pub damaged: Vec<Damaged>,
    /// The error in `leader-epoch-checkpoint`, if that file was malformed. The leader epochs were
    /// then rebuilt from the log's batches.
    pub malformed_epochs: Option<CheckpointError>,
}

/// An error in loading the logs, which prevents the node from starting.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LoadError {
    /// At least one partition has records in two log directories. Only the operator can decide
    /// which copy to keep.
    #[error(
        "load log directories: {}; move the unwanted copy out of its log directory (`klamm log \
         verify` shows what both hold)",
        .0.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
    )]
    InTwoDirectories(Vec<Duplicate>),
    /// All log directories are offline.
    #[error("load log directories: all are offline, the first because of: {source}")]
    AllOffline {
        /// The error that took the first log directory offline.
        source: DiskError,
    },
}

impl ClaimedDirectories {
    /// Opens the logs of all partitions. Returns the loaded directories and one report per
    /// directory, in configured order. A directory that was already offline or cannot be listed has
    /// no report.
    ///
    /// # Errors
    /// When a partition has records in two log directories, or all log directories are offline.
    pub async fn load(
        self,
        settings: DirectorySettings,
        configs: LogConfigs<'_>,
        replicas: ReplicatedLogs<'_>,
        now_ms: i64,
    ) -> Result<(LogDirectories, Vec<DirectoryReport>), LoadError> {
        let Self { disk, directories, .. } = self;
        let mut surveys = Vec::new();
        for directory in directories.iter().filter(|directory| directory.is_online()) {
            let survey = Survey::of(disk.as_ref(), directory.path()).await;
            if let Ok(survey) = directory.note(survey) {
                surveys.push((directory.clone(), survey));
            }
        }
        let duplicates = duplicates::settle(disk.as_ref(), &mut surveys, replicas, now_ms).await;
        if !duplicates.is_empty() {
            return Err(LoadError::InTwoDirectories(duplicates));
        }
        let loader = Loader { disk: &disk, settings: &settings, configs, replicas, now_ms };
        let directory_count = NonZeroUsize::new(surveys.len()).unwrap_or(NonZeroUsize::MIN);
        let load = |loading| -> Work<'_, _> { Box::pin(loader.load(loading)) };
        let mut table = Table::default();
        let mut deletions = Vec::new();
        let mut reports = Vec::new();
        let mut copies = Vec::new();
        for (report, partitions, found) in bounded::join(directory_count, surveys, &load).await {
            for partition in partitions {
                table.insert(&partition);
            }
            deletions.extend(report.survey.deleted.iter().map(|name| Deletion {
                path: report.directory.path().join(name),
                directory: report.directory.clone(),
                due_ms: now_ms.saturating_add(settings.file_delete_delay_ms),
            }));
            reports.push(report);
            copies.extend(found);
        }
        let loaded = LogDirectories {
            disk,
            file_delete_delay_ms: AtomicI64::new(settings.file_delete_delay_ms),
            settings,
            directories,
            table: RwLock::new(table),
            lifecycle: tokio::sync::RwLock::default(),
            reservations: Reservations::default(),
            deletions: Mutex::new(deletions),
            lost_logs: Mutex::default(),
            flush_checks: Mutex::default(),
        };
        loaded.sort_out_copies(copies, now_ms).await;
        // Checkpoint the recovery points now. Recovery may have truncated a log below its old
        // recovery point, and after another crash the unflushed records appended there must not be
        // trusted.
        loaded.checkpoint_recovery_points().await;
        let any_online = check_any_online(&loaded.directories);
        any_online.map_err(|source| LoadError::AllOffline { source })?;
        Ok((loaded, reports))
    }
}

/// The shared inputs for loading the log directories.
struct Loader<'a> {
    disk: &'a Arc<dyn Disk>,
    settings: &'a DirectorySettings,
    configs: LogConfigs<'a>,
    replicas: ReplicatedLogs<'a>,
    now_ms: i64,
}

impl Loader<'_> {
    async fn load(
        &self,
        (directory, survey): (Arc<LogDirectory>, Survey),
    ) -> (DirectoryReport, Vec<Arc<PartitionLog>>, Vec<Arc<PartitionLog>>) {
        let mut report = DirectoryReport {
            clean_stop: directory.last_stop.is_some(),
            directory: directory.clone(),
            survey,
            malformed_checkpoints: Vec::new(),
            logs: Vec::new(),
        };
        let begun = directory.note(self.begin(&directory, &report.survey).await);
        let Ok(malformed) = begun else {
            return (report, Vec::new(), Vec::new());
        };
        report.malformed_checkpoints = malformed;
        // Load the logs on several threads, because recovery is CPU-bound.
        let load = |(topic_partition, name): (TopicPartition, String)| -> Work<'static, _> {
            Box::pin(self.partition(&directory, topic_partition, name).load())
        };
        let listed = report.survey.partitions.iter();
        let listed = listed.map(|partition| (partition.clone(), partition.to_string()));
        let loaded = bounded::spread(self.settings.concurrency, listed.collect(), &load).await;
        let mut partitions = Vec::new();
        for (partition, log) in loaded.into_iter().flatten() {
            partitions.push(partition);
            report.logs.push(log);
        }
        let listed = report.survey.future.iter().filter_map(|name| {
            let parsed = PartitionDirectoryName::parse(name)?;
            Some((parsed.topic_partition, name.clone()))
        });
        let loaded = bounded::spread(self.settings.concurrency, listed.collect(), &load).await;
        let copies = loaded.into_iter().flatten().map(|(copy, _)| copy);
        (report, partitions, copies.collect())
    }

    /// Durably removes the clean shutdown marker, so that a crash from now on leads to recovery.
    /// Then loads the checkpoints and inventories, and returns the errors of the malformed files.
    async fn begin(
        &self,
        directory: &LogDirectory,
        survey: &Survey,
    ) -> Result<Vec<CheckpointError>, DiskError> {
        let mark = directory.path().join(CleanShutdown::FILE_NAME);
        if_there(self.disk.remove_file(&mark).await)?;
        // A killed process leaves no marker, but may have created a partition's directory whose
        // name is not durable yet. A power failure would then lose even the synced records.
        self.disk.sync_directory(directory.path()).await?;
        let mut malformed = directory.load_checkpoints(self.disk.as_ref()).await?;
        malformed.extend(directory.load_inventory(self.disk.as_ref(), survey).await?);
        malformed.extend(directory.load_segment_inventory(self.disk.as_ref()).await?);
        Ok(malformed)
    }

    fn partition(
        &self,
        directory: &Arc<LogDirectory>,
        topic_partition: TopicPartition,
        name: String,
    ) -> PartitionLoader {
        PartitionLoader {
            disk: self.disk.clone(),
            directory: directory.clone(),
            config: (self.configs)(&topic_partition.topic),
            replicated_epoch: (self.replicas)(&topic_partition).map(|it| it.leader_epoch),
            jitter_seed: jitter_seed(self.settings.jitter_seed, &topic_partition),
            now_ms: self.now_ms,
            topic_partition,
            name,
        }
    }
}

/// The inputs for loading one partition. The loader owns them, so that it can run on another
/// thread.
struct PartitionLoader {
    disk: Arc<dyn Disk>,
    directory: Arc<LogDirectory>,
    topic_partition: TopicPartition,
    /// The name of the partition's directory.
    name: String,
    config: LogConfig,
    replicated_epoch: Option<LeaderEpoch>,
    jitter_seed: u64,
    now_ms: i64,
}

impl PartitionLoader {
    /// Opens the partition's log, and recovers it if necessary. Returns `None` if the log directory
    /// has already failed or fails during this call.
    async fn load(self) -> Option<(Arc<PartitionLog>, LoadedLog)> {
        let (directory, topic_partition) = (self.directory, self.topic_partition);
        if !directory.is_online() {
            return None;
        }
        let path = directory.path().join(self.name);
        let metadata = path.join(PartitionMetadata::FILE_NAME);
        let topic_id = match checkpoint::load(self.disk.as_ref(), &metadata).await {
            Ok(metadata) => metadata.map(|PartitionMetadata { topic_id }| topic_id),
            // Load the partition without a topic ID if `partition.metadata` is malformed. Only
            // requests for this partition then fail, and the log directory stays online.
            Err(CheckpointError::Malformed { .. }) => None,
            Err(error @ CheckpointError::Disk(_)) => {
                directory.fail(&path, error);
                return None;
            }
        };
        let ([recovery_point, log_start_offset, high_watermark, cleaned_to], listed, stopped) = {
            let checkpoints = directory.checkpoints.lock().await;
            let id = topic_id.map(|topic_id| (topic_id, topic_partition.partition));
            let listed = id.and_then(|id| checkpoints.segments.logs.get(&id).cloned());
            let offsets = Checkpoint::ALL.map(|file| checkpoints.offset(file, &topic_partition));
            (offsets, listed, checkpoints.segments.stopped_epoch)
        };
        let recovery_point = recovery_point.unwrap_or(Offset::ZERO);
        let clean_stop = directory.last_stop.is_some();
        // For a tiered log, fall back to the log start offset in the segment inventory. The
        // checkpoint has no entry if it was written before tiering was enabled.
        let listed_start = listed.as_ref().filter(|_| self.config.tier.is_some());
        let log_start_offset = log_start_offset.or(listed_start.map(|it| it.log_start_offset));
        // A log without a saved log start offset has never been tiered, so it has no remote start
        // offset to keep.
        let keeps_remote_start = self.config.keeps_remote_start && log_start_offset.is_some();
        let options = OpenOptions {
            directory: path.clone(),
            config: LogConfig { keeps_remote_start, ..self.config },
            log_start_offset: log_start_offset.unwrap_or(Offset::ZERO),
            recovery_point,
            listed,
            high_watermark: high_watermark.unwrap_or(Offset::ZERO),
            is_cleaned: cleaned_to.is_some(),
            leader_epoch: self.replicated_epoch,
            clean_stop,
            // Only Klamm's clean shutdown is known to fsync all files, and only Klamm writes a
            // segment inventory with the shutdown marker's broker epoch.
            is_synced: clean_stop && stopped.is_some(),
            jitter_seed: self.jitter_seed,
            now_ms: self.now_ms,
        };
        let opened = Log::open(self.disk.clone(), directory.health().clone(), options).await;
        let opened = opened.inspect_err(|error| directory.fail(&path, error.clone()));
        let log = opened.ok()?;
        log.restore_cleaned_to(cleaned_to);
        let recovered_from = (!clean_stop).then_some(recovery_point.min(log.log_end_offset()));
        let loaded = LoadedLog::of(&log, topic_partition.clone(), topic_id, recovered_from);
        // Mark a replicated log that has lost its tail as incomplete. Any error takes the directory
        // offline, because without the marker the next startup would not detect the loss.
        let disk = self.disk.as_ref();
        let mut is_incomplete = directory.note(incomplete::exists(disk, &path).await).ok()?;
        if self.replicated_epoch.is_some()
            && incomplete::has_lost_tail(&log, clean_stop, high_watermark)
        {
            directory.note(incomplete::write(disk, &path).await).ok()?;
            is_incomplete = true;
        }
        let partition = PartitionLog::new(
            topic_partition,
            topic_id,
            directory,
            log,
            high_watermark,
            is_incomplete,
        );
        Some((Arc::new(partition), loaded))
    }
}

impl LoadedLog {
    fn of(
        log: &Log,
        topic_partition: TopicPartition,
        topic_id: Option<Uuid>,
        recovered_from: Option<Offset>,
    ) -> Self {
        Self {
            topic_partition,
            topic_id,
            log_start_offset: log.log_start_offset(),
            log_end_offset: log.log_end_offset(),
            size_bytes: log.size_bytes(),
            recovered_from,
            lost: log.lost().cloned(),
            missing: log.missing().to_vec(),
            misplaced_start: log.misplaced_start().cloned(),
            damaged: log.damaged().to_vec(),
            malformed_epochs: log.malformed_epochs().cloned(),
        }
    }
}
