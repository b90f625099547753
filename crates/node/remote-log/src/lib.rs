//! Runs tiered storage in a broker (KIP-405). The crate copies log segments to an object store,
//! serves reads from the copies, and deletes expired copies. The `tier` crate makes the decisions
//! without I/O, and this crate connects those decisions to the store (`objects`) and to the local
//! partitions.
//!
//! Start with [`RemoteLog::start`], which spawns the background tasks, and then read `upkeep`.
//!
//! | module | responsibility |
//! |---|---|
//! | [`bucket`] | sends all requests to the store, also for the `klamm tier` command |
//! | `metadata_topic`, `replay` | write and replay the `__remote_log_metadata` topic |
//! | `upkeep` | periodically runs the work of the next two rows for each partition |
//! | `copying`, `releasing` | upload segments, and then delete the local copies |
//! | `expiration`, `scrubbing` | apply retention to remote segments, and check that they exist |
//! | `recovering` | finds lost records in the store or on other replicas |
//! | `orphans` | finds the remote segments of deleted topics |
//! | `owning` | renews the marker object that shows which cluster owns the stored objects |
//! | `noting` | writes the partition count and the log start offset for a later restore |
//! | `volume` | keeps a store in a directory from being used while it is not mounted |
//! | `deleting` | deletes objects from the store |
//! | `reading`, `following` | serve consumers and new followers from remote segments |
//! | `downloads`, `cache`, `cached_piece` | download and cache remote indexes and records |
//! | `limits` | limits the concurrency and the rate of transfers |
//! | `status`, `findings`, `missing_store`, `gauges` | report failures, health and metrics |
//!
//! Invariants:
//! - Local retention deletes a segment only after this broker has read the metadata record that
//!   marks the copy as finished, and has found the copy in its own store.
//! - Until a partition's remote metadata is loaded, none of its data is deleted, and its remote
//!   reads wait.
//! - Every object of a segment has a record in `__remote_log_metadata` from before its upload until
//!   after its deletion.
//! - A partition that has nothing to copy, delete or scrub causes no background requests to the
//!   store, except for one look at its restore note after each change of its leader.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

pub mod bucket;
mod cache;
mod cached_piece;
mod copying;
mod deleting;
mod downloads;
mod expiration;
mod findings;
mod following;
mod gauges;
mod limits;
mod metadata_topic;
mod missing_store;
mod noting;
mod orphans;
mod owning;
mod reading;
mod recovering;
mod releasing;
mod replay;
mod scrubbing;
mod status;
mod upkeep;
mod volume;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use config::{RemoteStoreConfig, TieringSettings};
use net::BoxFuture;
use net::SpawnInSet;
use objects::{Store, StoreError};
use protocol::ErrorCode;
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use storage::directories::TopicIdPartition;
use storage::log::{LogError, ReadRequest, TierState, TimestampOffset, UploadError};
use tier::ownership::Time;
use tier::uploads::Gate;
use tier::{Layout, Lineage, Malformed, PartitionName, RemotePartition};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use bucket::Bucket;
use context::background_tasks::BackgroundTasks;
use context::broker_peers::BrokerPeers;
use context::effective_config::EffectiveConfig;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use context::signal::Signal;
use controller::ControllerChannel;
use controller::auto_topic_creation::AutoTopicCreation;
use deleting::Surveys;
use downloads::Downloads;
use limits::{Pool, Quota};
use metadata_topic::MetadataTopic;
pub use missing_store::report_missing_store;
use owning::Owner;
use partitions::{
    LocalPartition, Partitions, RemoteRead, RemoteReader, RemoteTier, Unavailable, until_available,
};
use status::Status;
use upkeep::TieredPartition;

pub struct RemoteLogParts {
    pub environment: Environment,
    pub cluster_id: String,
    pub store_config: RemoteStoreConfig,
    pub config: Arc<EffectiveConfig>,
    pub metadata: Arc<MetadataCache>,
    pub partitions: Arc<Partitions>,
    pub controller: ControllerChannel,
    pub creation: AutoTopicCreation,
    pub peers: BrokerPeers,
}

pub struct RemoteLog {
    parts: RemoteLogParts,
    bucket: Bucket,
    local: BrokerId,
    /// The wall-clock time, in milliseconds since 1970, at which the monotonic clock was zero.
    epoch_ms: u64,
    topic: MetadataTopic,
    downloads: Downloads,
    tiered: Mutex<BTreeMap<TopicIdPartition, Arc<TieredPartition>>>,
    /// The broker-wide failures of tiered storage, which belong to no single local partition.
    status: Mutex<Status>,
    owner: Owner,
    surveys: Surveys,
    gate: Mutex<Gate>,
    copiers: Pool,
    deleters: Pool,
    copy_quota: Quota,
    /// The number of remote offset lookups that have timed out.
    expired_lookup_count: AtomicU64,
    /// The signal that starts the next round of periodic work (copying and deleting) early.
    wake: Signal,
    end: watch::Receiver<bool>,
}

#[derive(Debug, Clone, thiserror::Error)]
pub enum TierError {
    /// An object is missing or corrupt, so retrying will not help.
    #[error("{0}")]
    Damaged(String),
    #[error("{1}")]
    Failed(Cause, String),
    /// The operation was abandoned, because the leadership, the log or the metadata has changed, or
    /// because the broker is stopping.
    #[error("the operation was interrupted")]
    Interrupted,
}

/// The component that caused a tiered storage failure, which tells an operator where to look.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    Store,
    MetadataTopic,
    LocalLog,
    /// A request to the controller or to a partition's leader failed.
    Cluster,
    Marker,
    /// The log must be restored from objects in the store, but those objects are unusable.
    History,
}

impl RemoteLog {
    /// Attaches tiered storage to the broker's partitions, and spawns its background tasks.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn start(store: Arc<dyn Store>, parts: RemoteLogParts) -> (Arc<Self>, BackgroundTasks) {
        let (end, ended) = watch::channel(false);
        let local = parts.config.current().config().node.id;
        let now = parts.environment.clock.now();
        let remote_log = Arc::new(Self {
            epoch_ms: now.wall_ms.unsigned_abs().saturating_sub(now.monotonic_ms),
            topic: MetadataTopic::new(parts.peers.sibling()),
            bucket: Bucket::new(store, parts.store_config.layout.clone())
                .ending_with(ended.clone()),
            parts,
            local,
            downloads: Downloads::default(),
            tiered: Mutex::default(),
            status: Mutex::default(),
            owner: Owner::default(),
            surveys: Surveys::default(),
            gate: Mutex::default(),
            copiers: Pool::default(),
            deleters: Pool::default(),
            copy_quota: Quota::default(),
            expired_lookup_count: AtomicU64::new(0),
            wake: Signal::default(),
            end: ended,
        });
        remote_log
            .parts
            .partitions
            .attach_tier(Arc::downgrade(&remote_log) as Weak<dyn RemoteTier>);
        let mut tasks = JoinSet::new();
        tasks.spawn_boxed(Arc::clone(&remote_log).follow_metadata());
        tasks.spawn_boxed(Arc::clone(&remote_log).run_upkeep());
        tasks.spawn_boxed(Arc::clone(&remote_log).delete_orphans());
        tasks.spawn_boxed(Arc::clone(&remote_log).keep_marker());
        tasks.spawn_boxed(Arc::clone(&remote_log).watch_store());
        (remote_log, BackgroundTasks { end, tasks })
    }

    fn settings(&self) -> TieringSettings {
        self.parts.config.current().config().tiering
    }

    fn layout(&self) -> &Layout {
        &self.parts.store_config.layout
    }

    fn now_ms(&self) -> u64 {
        self.parts.environment.clock.monotonic_ms()
    }

    fn time(&self) -> Time {
        Time { now_ms: self.now_ms(), interval_ms: self.settings().interval_ms }
    }

    /// Calls `look` with a partition's remote segments and with the leader epoch history (lineage)
    /// of its log. If the remote segments have earlier epochs that the local log lacks, first
    /// prepends those epochs to the log's history.
    ///
    /// # Errors
    /// Returns `Unavailable` while the partition's remote metadata is still loading.
    fn with_segments<T>(
        &self,
        partition: &LocalPartition,
        look: impl FnOnce(&RemotePartition, &Lineage) -> T,
    ) -> Result<T, Unavailable> {
        let log = partition.log();
        let lineage = || {
            let local = log.local_start_offset()..log.log_end_offset();
            Lineage::new(log.leader_epochs().iter(), local)
        };
        self.topic.with(partition, |segments| {
            let known = lineage();
            let earlier = segments.earlier_epochs(&known, log.log_start_offset());
            if earlier.is_empty() {
                return look(segments, &known);
            }
            log.prepend_epochs(&earlier);
            look(segments, &lineage())
        })
    }

    fn tiered_end_of(&self, partition: &LocalPartition) -> Result<Offset, Unavailable> {
        let start = partition.log().local_start_offset();
        self.with_segments(partition, |segments, lineage| segments.intact_end(lineage, start))
    }

    async fn unless_ended<T>(&self, work: impl Future<Output = T>) -> Result<T, TierError> {
        let mut end = self.end.clone();
        tokio::select! {
            biased;
            _ = end.wait_for(|end| *end) => Err(TierError::Interrupted),
            outcome = work => Ok(outcome),
        }
    }

    async fn sleep(&self, duration: Duration) -> Result<(), TierError> {
        self.unless_ended(tokio::time::sleep(duration)).await
    }

    /// Charges `bytes` to `quota`, and sleeps for as long as is needed to keep transfers within
    /// `per_second` bytes per second.
    async fn throttle(&self, quota: &Quota, bytes: u64, per_second: u64) -> Result<(), TierError> {
        let wait_ms = quota.charge(bytes, per_second, self.now_ms());
        match wait_ms {
            0 => self.unless_ended(tokio::task::yield_now()).await,
            _ => self.sleep(Duration::from_millis(wait_ms)).await,
        }
    }

    async fn within_lookup_timeout<T>(
        &self,
        lookup: impl Future<Output = Result<T, ErrorCode>>,
    ) -> Result<T, ErrorCode> {
        let limit = Duration::from_millis(self.settings().lookup_timeout_ms);
        timeout(limit, lookup).await.unwrap_or_else(|_| {
            self.expired_lookup_count.fetch_add(1, Ordering::Relaxed);
            Err(ErrorCode::REQUEST_TIMED_OUT)
        })
    }
}

fn name_of(partition: &LocalPartition) -> PartitionName {
    let TopicIdPartition { topic_id, partition: index } = partition.id();
    PartitionName { topic_id, topic: partition.topic_partition().topic.clone(), partition: index }
}

impl RemoteTier for RemoteLog {
    fn read<'a>(
        self: Arc<Self>,
        partition: &'a LocalPartition,
        request: ReadRequest,
        reader: RemoteReader,
    ) -> BoxFuture<'a, Result<RemoteRead, Unavailable>> {
        Box::pin(async move { self.read_records(partition, &request, reader).await })
    }

    fn find_timestamp<'a>(
        self: Arc<Self>,
        partition: &'a LocalPartition,
        timestamp: Option<i64>,
    ) -> BoxFuture<'a, Result<Option<TimestampOffset>, ErrorCode>> {
        Box::pin(async move { self.within_lookup_timeout(self.search(partition, timestamp)).await })
    }

    fn tiered_end<'a>(
        self: Arc<Self>,
        partition: &'a LocalPartition,
    ) -> BoxFuture<'a, Result<Offset, ErrorCode>> {
        Box::pin(async move {
            let end = until_available(|| std::future::ready(self.tiered_end_of(partition)));
            self.within_lookup_timeout(end).await
        })
    }

    fn follower_state<'a>(
        self: Arc<Self>,
        partition: &'a LocalPartition,
        leader: BrokerId,
        epoch: LeaderEpoch,
    ) -> BoxFuture<'a, Option<TierState>> {
        Box::pin(async move { self.find_follower_state(partition, leader, epoch).await })
    }

    fn may_have_history(&self, partition: &LocalPartition) -> bool {
        !self.has_published(partition)
            || self.restore_of(&name_of(partition)).is_some()
            || self.records_of(partition).map_or(true, |it| recovering::has_history(partition, &it))
    }

    fn wake(&self) {
        self.wake.raise();
    }
}

impl From<StoreError> for TierError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Missing(_) => Self::Damaged(error.to_string()),
            StoreError::Failed(reason) | StoreError::Unlistable(reason) => {
                Self::Failed(Cause::Store, reason)
            }
        }
    }
}

impl From<Malformed> for TierError {
    fn from(error: Malformed) -> Self {
        Self::Damaged(error.0)
    }
}

impl From<UploadError> for TierError {
    fn from(error: UploadError) -> Self {
        match error {
            UploadError::Changed | UploadError::Log(LogError::Closed) => Self::Interrupted,
            error => Self::Failed(Cause::LocalLog, error.to_string()),
        }
    }
}

/// Treats metadata that is still loading as an interruption. The periodic work does not wait for
/// the metadata, because the arrival of the metadata starts a new round.
impl From<Unavailable> for TierError {
    fn from(_: Unavailable) -> Self {
        Self::Interrupted
    }
}
