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
use protocol::sync::lock;
use protocol::topic_names::REMOTE_LOG_METADATA;
use protocol::{Collect, ErrorCode, Uuid};
use tier::{Limits, Lineage, LocalLog, LocalSegment};
use tokio::task::JoinSet;

use super::gauges::Counters;
use super::status::Status;
use super::{RemoteLog, TierError};
use partitions::LocalPartition;

/// The least time between two rounds, however often the metadata changes.
const ROUND_GAP: Duration = Duration::from_millis(100);
/// The time for which an unfinished copy is left alone, in `remote.log.manager.task.interval.ms`.
/// A former leader may still upload, and a request that has timed out may still arrive.
const GRACE_INTERVAL_COUNT: u64 = 10;

/// The state of a tiered partition that has a replica on this broker.
#[derive(Default)]
pub(super) struct TieredPartition {
    is_busy: AtomicBool,
    /// The time before which its active segment is not rolled for local retention.
    next_roll_ms: AtomicU64,
    status: Mutex<Status>,
    pub(super) counters: Counters,
    pub(super) unfinished: Mutex<FirstSeen>,
    /// Whether the last copy has found the local segment damaged.
    pub(super) is_suspect: AtomicBool,
    /// The period of `klamm.scrub.interval.ms` in which it was last scrubbed.
    pub(super) scrubbed: Mutex<Option<u64>>,
}

/// The times at which this broker has first seen some segments or topics in their present state.
#[derive(Default)]
pub(super) struct FirstSeen(BTreeMap<Uuid, u64>);

impl TieredPartition {
    pub(super) fn status(&self) -> MutexGuard<'_, Status> {
        lock(&self.status)
    }
}

impl FirstSeen {
    /// Replaces the ids, and keeps the times of those that were there before.
    pub(super) fn update(&mut self, ids: impl Iterator<Item = Uuid>, now_ms: u64) {
        self.0 = ids.map(|id| (id, self.0.get(&id).copied().unwrap_or(now_ms))).collect_map();
    }

    pub(super) fn age_ms(&self, id: Uuid, now_ms: u64) -> u64 {
        self.0.get(&id).map_or(0, |seen_ms| now_ms - seen_ms)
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
        partitions.retain(|partition| partition.log().config().tier.is_some());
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
        while !*self.end.borrow() && self.release_local_segments(partition, tiered).await.is_ok() {
            if !partition.is_leader() {
                // The next round repeats a failed check.
                let _ = Box::pin(self.scrub(partition, tiered)).await;
                break;
            }
            let steps = [
                Box::pin(self.expire(partition, tiered)).await,
                Box::pin(self.scrub(partition, tiered)).await,
                match Box::pin(self.check_uncopied_gap(partition, tiered)).await {
                    Ok(true) => Box::pin(self.copy_next(partition, tiered)).await,
                    held => held,
                },
            ];
            let has_failed =
                |it: &Result<_, _>| matches!(it, Err(TierError::Failed(_) | TierError::Damaged(_)));
            if matches!(steps[2], Ok(true)) || !steps.iter().any(has_failed) {
                failure_count = 0;
                match steps.iter().any(|step| matches!(step, Ok(true))) {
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

    /// Tells the log what remote storage has, and applies local retention.
    async fn release_local_segments(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<(), ErrorCode> {
        let (log, end) = (partition.log(), self.tiered_end_of(partition));
        log.set_tiered_end(*end.as_ref().unwrap_or(&log.log_start_offset()));
        if end.is_err() || log.config().tier.is_none() {
            return Err(ErrorCode::REPLICA_NOT_AVAILABLE);
        }
        // A producer with old timestamps would otherwise get a segment for each upload.
        let may_roll = self.now_ms() >= tiered.next_roll_ms.load(Ordering::Relaxed);
        if partition.apply_local_retention(may_roll).await? {
            let interval_ms = self.parts.config.current().config().logs.retention_check_interval_ms;
            tiered.next_roll_ms.store(self.now_ms().saturating_add(interval_ms), Ordering::Relaxed);
        }
        Ok(())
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
            now_ms: self.parts.environment.clock.now_for_deletion().wall_ms,
        }
    }

    pub(super) fn grace_ms(&self) -> u64 {
        self.settings().interval_ms.saturating_mul(GRACE_INTERVAL_COUNT)
    }

    fn backoff(&self, failure_count: u32) -> Duration {
        let settings = self.settings();
        let random = self.parts.environment.random.below(2001) as f64 / 1000.0 - 1.0;
        settings.backoff.delay(failure_count).mul_f64(1.0 + settings.jitter * random)
    }
}
