//! The state that all partitions of a node share, and the adapter through which a partition's state
//! machine reads its log.
//!
//! A partition requests background work through the queues in this module, and the tasks in
//! `table`, `upkeep` and `replication` do the work. A partition therefore needs no access to the
//! replica table or to other partitions.

pub(crate) mod assignments;
pub(crate) mod deadlines;
pub(crate) mod disk_activity;
pub(crate) mod latest;
pub(crate) mod mailbox;
pub(crate) mod move_plan;
pub(crate) mod moves;
mod peers;
pub(crate) mod suspects;
mod sync_turns;

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use replica::{AlterPartition, EpochEnd, LogView};
use storage::directories::{LogDirectories, TopicIdPartition};
use storage::log::{Log, RetentionTime};
use tokio::sync::watch;

use super::awaited_flushes::SyncState;
use super::tiering::RemoteTier;
use context::broker_peers::BrokerPeers;
use context::effective_config::TopicConfigs;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use context::signal::Signal;
use context::telemetry::Telemetry;
use deadlines::Deadlines;
use disk_activity::DiskActivity;
use latest::LatestMetadata;
use mailbox::Mailbox;
use moves::Moves;
use suspects::Suspects;

/// The settings from the node's configuration that partitions use.
#[derive(Debug, Clone, Copy)]
pub struct PartitionSettings {
    /// The id of this broker (`node.id`).
    pub local: BrokerId,
    /// The value of `replica.fetch.max.bytes`.
    pub replica_fetch_bytes_max: u32,
    /// The value of `replica.lag.time.max.ms`.
    pub replica_lag_time_max_ms: u64,
    /// The maximum number of partitions per log directory to which metadata changes are applied
    /// concurrently.
    pub apply_concurrency: NonZeroUsize,
}

#[derive(Clone)]
pub struct PartitionParts {
    pub settings: PartitionSettings,
    pub environment: Environment,
    /// The cache that holds the currently published metadata image.
    pub metadata: Arc<MetadataCache>,
    /// The log directories, with their logs already loaded.
    pub logs: Arc<LogDirectories>,
    /// The source of each topic's effective configuration.
    pub topic_configs: Arc<dyn TopicConfigs>,
    pub telemetry: Arc<Telemetry>,
    /// The connections over which this broker checks whether the disks of other brokers respond.
    pub disk_peers: Arc<BrokerPeers>,
    /// The epoch of this broker's registration, [`BrokerEpoch::NONE`] until it has one. The code
    /// that registers the broker sets it.
    pub broker_epoch: Arc<AtomicI64>,
}

/// An ISR change that a partition's leader proposes to the controller.
#[derive(Debug, Clone)]
pub struct IsrProposal {
    pub partition: TopicIdPartition,
    pub change: AlterPartition,
}

/// The state that the partitions of a node share.
pub(crate) struct PartitionsShared {
    pub(crate) suspects: Suspects,
    pub(crate) parts: PartitionParts,
    pub(crate) deadlines: Deadlines,
    /// The queue of partitions whose records must be synced immediately, because requests wait.
    pub(crate) awaited_flushes: Mailbox<TopicIdPartition>,
    /// The queue of partitions whose fetcher assignment must be updated, for example because they
    /// have started or stopped following a leader.
    pub(crate) followed: Mailbox<TopicIdPartition>,
    /// The queue of leaderless partitions whose logs must be reported to the controller.
    pub(crate) leaderless: Mailbox<TopicIdPartition>,
    /// The queue of partitions in which a follower has just become slow.
    pub(crate) with_slow_followers: Mailbox<TopicIdPartition>,
    /// The queue of ISR changes to send to the controller.
    pub(crate) isr_proposals: Mailbox<IsrProposal>,
    /// One signal per log directory, which is raised when a flush may be due.
    pub(crate) flush_wanted: Vec<Signal>,
    /// One signal per log directory, which is raised when files may have been scheduled for delayed
    /// deletion.
    pub(crate) removal_wanted: Vec<Signal>,
    pub(crate) moves: Moves,
    pub(crate) peers: peers::Peers,
    pub(crate) latest: LatestMetadata,
    /// One activity tracker per log directory, in the same order as the directories.
    pub(crate) disk_activities: Vec<DiskActivity>,
    /// The channel that tells the listeners to disconnect clients whose request has been blocked
    /// for the given duration.
    pub(crate) stalls: watch::Sender<Duration>,
    /// The partition and leader epoch of the last leadership that this node gave up because of a
    /// hanging disk.
    pub(crate) abdicated: Mutex<Option<(TopicIdPartition, LeaderEpoch)>>,
    /// The interface to remote storage. The cell stays empty if tiered storage is disabled.
    pub(crate) tier: OnceLock<Weak<dyn RemoteTier>>,
}

impl PartitionsShared {
    pub(crate) fn new(parts: PartitionParts) -> Self {
        let directories = parts.logs.directories();
        let signals = || directories.iter().map(|_| Signal::default()).collect();
        Self {
            disk_activities: directories.iter().map(DiskActivity::new).collect(),
            suspects: Suspects::new(directories),
            flush_wanted: signals(),
            removal_wanted: signals(),
            latest: LatestMetadata::new(parts.settings.local),
            parts,
            deadlines: Deadlines::default(),
            awaited_flushes: Mailbox::default(),
            followed: Mailbox::default(),
            leaderless: Mailbox::default(),
            with_slow_followers: Mailbox::default(),
            isr_proposals: Mailbox::default(),
            moves: Moves::default(),
            peers: peers::Peers::default(),
            stalls: watch::Sender::default(),
            abdicated: Mutex::default(),
            tier: OnceLock::new(),
        }
    }

    pub(crate) fn request_flush_checks(&self) {
        self.flush_wanted.iter().for_each(Signal::raise);
    }

    pub(crate) fn request_removals(&self) {
        self.removal_wanted.iter().for_each(Signal::raise);
    }

    pub(crate) fn local_broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.parts.broker_epoch.load(Ordering::Acquire))
    }

    pub(crate) fn wall_ms(&self) -> i64 {
        self.parts.environment.clock.wall_ms()
    }

    pub(crate) fn retention_time(&self) -> RetentionTime {
        let ages_at_ms = self.parts.environment.clock.now_for_deletion().wall_ms;
        RetentionTime { now_ms: self.wall_ms(), ages_at_ms }
    }
}

/// An adapter that gives a partition's state machine a read-only view of the log's current state.
pub(crate) struct LogAdapter<'a> {
    pub(crate) log: &'a Log,
    pub(super) syncs: &'a SyncState,
}

impl LogView for LogAdapter<'_> {
    fn log_start_offset(&self) -> Offset {
        self.log.log_start_offset()
    }

    fn local_start_offset(&self) -> Offset {
        self.log.local_start_offset()
    }

    fn log_end_offset(&self) -> Offset {
        self.log.log_end_offset()
    }

    fn committable_end_offset(&self) -> Offset {
        self.log.committable_end_offset()
    }

    fn is_flush_required(&self) -> bool {
        self.log.is_flush_due_by_count()
    }

    fn first_volatile_offset(&self) -> Option<Offset> {
        let is_protected = self.syncs.protects_sole_copy.load(Ordering::Relaxed);
        is_protected.then(|| self.log.first_unsynced_offset()).flatten()
    }

    fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        self.log.last_stable_offset(high_watermark)
    }

    fn latest_epoch(&self) -> Option<LeaderEpoch> {
        let (epoch, _) = self.log.latest_epoch()?;
        Some(epoch)
    }

    fn end_offset_of(&self, epoch: LeaderEpoch) -> Option<EpochEnd> {
        let (epoch, end_offset) = self.log.end_offset_for_epoch(epoch)?;
        Some(EpochEnd { epoch, end_offset })
    }
}
