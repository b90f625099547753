//! The state that all partitions of a node share, and the adapters by which a partition's core sees
//! its log and the other brokers.
//!
//! A partition asks for work through the queues here, and the tasks in `table` and `upkeep` do the
//! work. A partition therefore knows neither the table nor the other partitions.

pub(crate) mod assignments;
pub(crate) mod deadlines;
pub(crate) mod disk_activity;
pub(crate) mod latest;
pub(crate) mod mailbox;
pub(crate) mod move_plan;
pub(crate) mod moves;
pub(crate) mod suspects;

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use replica::{AlterPartition, EpochEnd, LogView};
use storage::directories::{LogDirectories, TopicIdPartition};
use storage::log::{Log, RetentionTime};
use tokio::sync::watch;

use super::awaited_flushes::AwaitedFlush;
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

/// Settings from the node's configuration.
#[derive(Debug, Clone, Copy)]
pub struct PartitionSettings {
    /// `node.id`.
    pub local: BrokerId,
    /// `replica.fetch.max.bytes`.
    pub replica_fetch_bytes_max: u32,
    /// `replica.lag.time.max.ms`.
    pub replica_lag_time_max_ms: u64,
    /// The number of partitions that are changed at a time.
    pub apply_concurrency: NonZeroUsize,
}

#[derive(Clone)]
pub struct PartitionParts {
    /// From the configuration.
    pub settings: PartitionSettings,
    pub environment: Environment,
    /// The metadata in effect.
    pub metadata: Arc<MetadataCache>,
    /// The loaded logs.
    pub logs: Arc<LogDirectories>,
    /// The configuration of topics.
    pub topic_configs: Arc<dyn TopicConfigs>,
    pub telemetry: Arc<Telemetry>,
    /// Asks other brokers whether their disks respond.
    pub disk_peers: Arc<BrokerPeers>,
    /// The epoch of this broker's registration, [`BrokerEpoch::NONE`] until it has one. The code
    /// that registers the broker sets it.
    pub broker_epoch: Arc<AtomicI64>,
}

/// A change of the in-sync replicas that the leader of a partition proposes.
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
    /// Partitions whose logs have to be flushed at once.
    pub(crate) awaited_flushes: Mailbox<AwaitedFlush>,
    /// Partitions that have begun to follow a leader, or do not any more.
    pub(crate) followed: Mailbox<TopicIdPartition>,
    /// Partitions that have lost their leader.
    pub(crate) leaderless: Mailbox<TopicIdPartition>,
    /// Partitions of which a follower has become slow.
    pub(crate) with_slow_followers: Mailbox<TopicIdPartition>,
    /// Changes of in-sync replicas for the controller.
    pub(crate) isr_proposals: Mailbox<IsrProposal>,
    /// For each log directory, raised when a flush may be due.
    pub(crate) flush_wanted: Vec<Signal>,
    /// For each log directory, raised when there may be files to remove after their delay.
    pub(crate) removal_wanted: Vec<Signal>,
    pub(crate) moves: Moves,
    pub(crate) latest: LatestMetadata,
    /// In the order of the log directories.
    pub(crate) disk_activities: Vec<DiskActivity>,
    /// Has the listeners disconnect clients whose request has been blocked for this long.
    pub(crate) stalls: watch::Sender<Duration>,
    /// The last leadership that was given up because of a hanging disk.
    pub(crate) abdicated: Mutex<Option<(TopicIdPartition, LeaderEpoch)>>,
    /// Unset without tiered storage.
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

/// A log as the core looks at it.
pub(crate) struct LogAtNow<'a> {
    pub(crate) log: &'a Log,
}

impl LogView for LogAtNow<'_> {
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
