//! The periodic work for the tiered partitions of this broker.
//!
//! Each round starts a task for every partition that has none. On a follower it tells the log what
//! remote storage has. On a leader it also alternates between copying and deleting until nothing is
//! left, so that neither starves, and backs off after failures.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use net::SpawnInSet;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::sync::lock;
use protocol::topic_names::REMOTE_LOG_METADATA;
use protocol::{Collect, Uuid};
use tier::notes::RestoreNote;
use tier::uploads::Uploads;
use tier::{Limits, Lineage, LocalLog, LocalSegment};
use tokio::task::JoinSet;

use super::gauges::Counters;
use super::reading::Streams;
use super::status::Status;
use super::{RemoteLog, TierError};
use partitions::LocalPartition;

/// The least time between two rounds, however often the metadata changes.
const ROUND_GAP: Duration = Duration::from_millis(100);

/// The state of a tiered partition that has a replica on this broker.
#[derive(Default)]
pub(super) struct TieredPartition {
    is_busy: AtomicBool,
    /// The time before which its active segment is not rolled for local retention.
    pub(super) next_roll_ms: AtomicU64,
    status: Mutex<Status>,
    pub(super) counters: Counters,
    pub(super) unfinished: Mutex<FirstSeen>,
    uploads: Mutex<Uploads>,
    pub(super) streams: Streams,
    /// The copies of local segments that this broker has found in its store, with their ends.
    pub(super) found: Mutex<BTreeMap<Uuid, Offset>>,
    /// The period of `klamm.scrub.interval.ms` in which it was last scrubbed.
    pub(super) scrubbed: Mutex<Option<u64>>,
    /// The restore note that the store has, and the leader epoch in which this broker has seen it.
    pub(super) note: Mutex<Option<(LeaderEpoch, RestoreNote)>>,
}

/// The times at which this broker has first seen some segments or topics in their present state.
#[derive(Default)]
pub(super) struct FirstSeen(BTreeMap<Uuid, u64>);

impl TieredPartition {
    pub(super) fn status(&self) -> MutexGuard<'_, Status> {
        lock(&self.status)
    }

    pub(super) fn uploads(&self) -> MutexGuard<'_, Uploads> {
        lock(&self.uploads)
    }
}

impl FirstSeen {
    /// Replaces the ids, and keeps the times of those that were there before.
    pub(super) fn update(&mut self, ids: impl Iterator<Item = Uuid>, now_ms: u64) {
        self.0 = ids.map(|id| (id, self.0.get(&id).copied().unwrap_or(now_ms))).collect_map();
    }

    pub(super) fn since_ms(&self, id: Uuid) -> u64 {
        self.0.get(&id).copied().unwrap_or(u64::MAX)
    }
}

impl RemoteLog {
    pub(super) async fn run_upkeep(self: Arc<Self>) {
        self.clear_cache().await;
        let mut tasks = JoinSet::new();
        loop {
            self.start_round(&mut tasks);
            let interval = Duration::from_millis(self.settings().interval_ms);
            let gap = interval.min(ROUND_GAP);
            let wait = async {
                tokio::time::sleep(gap).await;
                tokio::time::timeout(interval - gap, self.wake.wait()).await
            };
            if self.unless_ended(wait).await.is_err() {
                break;
            }
            while let Some(ended) = tasks.try_join_next() {
                ended.expect("no task panics or is aborted");
            }
        }
        // They may be changing a log.
        tasks.join_all().await;
    }

    fn start_round(self: &Arc<Self>, tasks: &mut JoinSet<()>) {
        if let Some(ttl_ms) = self.settings().cache_ttl_ms {
            self.downloads.indexes.evict_before(self.now_ms().saturating_sub(ttl_ms));
            self.downloads.pieces.evict_before(self.now_ms().saturating_sub(ttl_ms));
        }
        let partitions = self.tiered_partitions();
        lock(&self.tiered)
            .retain(|id, _| partitions.binary_search_by_key(id, |it| it.id()).is_ok());
        let published = self.parts.metadata.current();
        if !partitions.is_empty() && published.image.topics().by_name(REMOTE_LOG_METADATA).is_none()
        {
            self.parts.creation.begin_internal(REMOTE_LOG_METADATA);
        }
        for partition in partitions {
            let tiered = self.tiered(&partition);
            if !tiered.is_busy.swap(true, Ordering::Relaxed) {
                let remote_log = Arc::clone(self);
                tasks.spawn_boxed(async move {
                    remote_log.maintain(&partition, &tiered).await;
                    tiered.is_busy.store(false, Ordering::Relaxed);
                });
            }
        }
    }

    /// In the order of their ids.
    pub(super) fn tiered_partitions(&self) -> Vec<Arc<LocalPartition>> {
        let mut partitions = self.parts.partitions.all();
        partitions.retain(|partition| partition.is_tiered() || partition.awaited_tier().is_some());
        partitions
    }

    pub(super) fn tiered(&self, partition: &LocalPartition) -> Arc<TieredPartition> {
        Arc::clone(lock(&self.tiered).entry(partition.id()).or_default())
    }

    async fn maintain(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        tiered: &Arc<TieredPartition>,
    ) {
        let mut failure_count = 0;
        while !*self.end.borrow() {
            let [others @ .., copied] = self.work(partition, tiered).await;
            let steps = || others.iter().chain([&copied]);
            let has_failed = |it: &Result<_, _>| {
                matches!(it, Err(TierError::Failed(..) | TierError::Damaged(_)))
            };
            if matches!(copied, Ok(true)) || !steps().any(has_failed) {
                failure_count = 0;
                match steps().any(|step| matches!(step, Ok(true))) {
                    true => continue,
                    false => break,
                }
            }
            failure_count += 1;
            if self.sleep(self.backoff(failure_count)).await.is_err() {
                break;
            }
        }
        tiered.status().end_upkeep();
    }

    /// Returns the results of the expiration, the note, the scrub and the copy: whether each has
    /// left more to do.
    async fn work(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        tiered: &Arc<TieredPartition>,
    ) -> [Result<bool, TierError>; 4] {
        let only = |result| [Ok(false), Ok(false), Ok(false), result];
        if let Some(awaited) = partition.awaited_tier() {
            return only(Box::pin(self.resume(partition, tiered, awaited)).await);
        }
        if partition.log().config().tier.is_none() {
            return only(Box::pin(self.check_kept_start(partition, tiered)).await);
        }
        if Box::pin(self.release_local_segments(partition, tiered)).await.is_err() {
            return only(Ok(false));
        }
        if !partition.is_leader() {
            // The next round repeats a failed check.
            let _ = Box::pin(self.scrub(partition, tiered)).await;
            return only(Ok(false));
        }
        [
            Box::pin(self.expire(partition, tiered)).await,
            Box::pin(self.keep_note(partition, tiered)).await,
            Box::pin(self.scrub(partition, tiered)).await,
            Box::pin(self.upload_next(partition, tiered)).await,
        ]
    }

    pub(super) fn local_log(&self, partition: &LocalPartition, lineage: &Lineage) -> LocalLog {
        let (log, config) = (partition.log(), partition.log().config());
        let extents = log.segment_extents().into_iter();
        let retention = Limits { ms: config.retention_ms, bytes: config.retention_bytes };
        LocalLog {
            lineage: lineage.clone(),
            leader_epoch: partition.leader_epoch(),
            log_start: log.log_start_offset(),
            local_start: log.local_start_offset(),
            segments: extents
                .map(|it| LocalSegment {
                    offsets: it.offsets,
                    size: it.size,
                    newest_ms: it.newest_ms,
                })
                .collect(),
            retention: if config.delete { retention } else { Limits::default() },
            late_after_ms: config.late_after_ms(),
            now_ms: self.parts.environment.clock.now_for_deletion().wall_ms,
        }
    }

    fn backoff(&self, failure_count: u32) -> Duration {
        let settings = self.settings();
        let random = self.parts.environment.random.below(2001) as f64 / 1000.0 - 1.0;
        settings.backoff.delay(failure_count).mul_f64(1.0 + settings.jitter * random)
    }
}
