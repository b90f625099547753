//! Tiered storage (KIP-405): the shell around the decisions of `tier`.
//!
//! | module | responsibility |
//! |---|---|
//! | `metadata_topic`, `replay` | write and follow `__remote_log_metadata` |
//! | `upkeep` | runs `copying`, `expiration` and `scrubbing` for each partition |
//! | `uncopied` | abdicates if only another replica can upload some records |
//! | `orphans` | deletes the segments of deleted topics |
//! | `foreign` | suspends deletions while another cluster uses the same objects |
//! | `reading`, `following` | serve consumers and new followers from `downloads` |
//! | `downloads`, `cache`, `cached_piece` | download, verify and keep indexes and records |
//! | `limits` | bound the concurrency and the rate of transfers |
//! | `status`, `missing_store`, `gauges` | findings and metrics |
//!
//! Invariants:
//! - A local segment is deleted only after this broker has read that its copy is finished.
//! - Until a partition's metadata is loaded, nothing of it is deleted and its readers wait.
//! - Each object has a record in the metadata from before its upload until after its deletion.
//! - A partition with nothing to copy, delete or scrub causes no request.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod cache;
mod cached_piece;
mod copying;
mod downloads;
mod expiration;
mod following;
mod foreign;
mod gauges;
mod limits;
mod metadata_topic;
mod missing_store;
mod orphans;
mod reading;
mod replay;
mod scrubbing;
mod status;
mod uncopied;
mod upkeep;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use config::{RemoteStoreConfig, TieringSettings};
use net::BoxFuture;
use net::SpawnInSet;
use objects::{Store, StoreError, StoreFuture};
use protocol::ErrorCode;
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use storage::directories::TopicIdPartition;
use storage::log::{LogError, ReadRequest, TierState, TimestampOffset, UploadError};
use tier::{Layout, Lineage, Malformed, PartitionName, RemotePartition};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use context::background_tasks::BackgroundTasks;
use context::broker_peers::BrokerPeers;
use context::effective_config::EffectiveConfig;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use context::signal::Signal;
use controller::ControllerChannel;
use controller::auto_topic_creation::AutoTopicCreation;
use downloads::Downloads;
use foreign::Inspections;
use limits::{Pool, Quota};
use metadata_topic::MetadataTopic;
pub use missing_store::report_missing_store;
use partitions::{
    LocalPartition, Partitions, RemoteRead, RemoteTier, Unavailable, until_available,
};
use upkeep::TieredPartition;

/// Bounds a request whatever the store does, also on a hanging file system.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(300);

pub struct RemoteLogParts {
    pub environment: Environment,
    pub store: Arc<dyn Store>,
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
    local: BrokerId,
    /// The wall time at which the monotonic clock was zero.
    epoch_ms: u64,
    topic: MetadataTopic,
    downloads: Downloads,
    tiered: Mutex<BTreeMap<TopicIdPartition, Arc<TieredPartition>>>,
    inspections: Inspections,
    copiers: Pool,
    deleters: Pool,
    copy_quota: Quota,
    /// The offset lookups that have timed out.
    expired_lookup_count: AtomicU64,
    /// Starts a round of the upkeep before its time.
    wake: Signal,
    end: watch::Receiver<bool>,
}

#[derive(Debug, Clone, thiserror::Error)]
enum TierError {
    /// An object is missing or corrupt, so a retry does not help.
    #[error("{0}")]
    Damaged(String),
    #[error("{0}")]
    Failed(String),
    /// The leadership, the log or the metadata has changed, or the broker is stopping.
    #[error("the operation was interrupted")]
    Interrupted,
}

impl RemoteLog {
    /// # Panics
    /// Outside a tokio runtime.
    pub fn start(parts: RemoteLogParts) -> (Arc<Self>, BackgroundTasks) {
        let (end, ended) = watch::channel(false);
        let local = parts.config.current().config().node.id;
        let now = parts.environment.clock.now();
        let remote_log = Arc::new(Self {
            epoch_ms: now.wall_ms.unsigned_abs().saturating_sub(now.monotonic_ms),
            topic: MetadataTopic::new(parts.peers.sibling()),
            parts,
            local,
            downloads: Downloads::default(),
            tiered: Mutex::default(),
            inspections: Inspections::default(),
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

    /// Looks at the remote segments of a partition, with the lineage of its log.
    ///
    /// # Errors
    /// While its metadata is loading.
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

    async fn request<T>(&self, request: StoreFuture<'_, T>) -> Result<T, TierError> {
        let timed_out = |_| TierError::Failed("the store does not respond".to_owned());
        Ok(self.unless_ended(timeout(REQUEST_TIMEOUT, request)).await?.map_err(timed_out)??)
    }

    /// Waits until a quota allows what was transferred so far, and `bytes` more.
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
        is_committed: bool,
    ) -> BoxFuture<'a, Result<RemoteRead, Unavailable>> {
        Box::pin(async move { self.read_records(partition, &request, is_committed).await })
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

    fn wake(&self) {
        self.wake.raise();
    }
}

impl From<StoreError> for TierError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Missing(_) => Self::Damaged(error.to_string()),
            StoreError::Failed(reason) => Self::Failed(reason),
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
            error => Self::Failed(error.to_string()),
        }
    }
}

/// The upkeep does not wait for metadata: their arrival starts its next round.
impl From<Unavailable> for TierError {
    fn from(_: Unavailable) -> Self {
        Self::Interrupted
    }
}
