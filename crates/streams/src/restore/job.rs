//! The restoration of one task, and all writes to its stores.
//!
//! Invariant: a write has ended when the method that started it returns.

use client::TopicPartition;
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::RestoreProgress;
use super::bounds::SourceTopics;
use super::fetcher::{Batch, Batches};
use super::rules::{Bounds, Mode, Remaining, expired_tombstones};
use crate::blocking::Blocking;
use crate::error::{Error, ErrorKind, Result};
use crate::record::TaskId;
use crate::state::{Position, Store};

#[derive(Debug)]
pub(super) struct Job {
    pub(super) task: TaskId,
    pub(super) mode: Mode,
    pub(super) stage: Stage,
    pub(super) sources: SourceTopics,
    has_begun: bool,
    changelogs: Vec<Changelog>,
    blocking: Blocking,
    outcome: watch::Sender<Option<Result<()>>>,
    started_at: Instant,
    record_count: usize,
}

#[derive(Debug)]
pub(super) enum Stage {
    /// An earlier restoration of the task may still write.
    Queued,
    /// The bounds of the changelogs are being listed.
    Listing(AbortHandle),
    Fetching,
}

#[derive(Debug)]
struct Changelog {
    store: Store,
    partition: TopicPartition,
    /// Valid in [`Stage::Fetching`].
    remaining: Remaining,
    /// Whether a record without a key was logged. Only the first is.
    has_logged_keyless: bool,
    tombstone_retention_ms: Option<i64>,
    /// The last time at which this restoration had read the whole changelog.
    caught_up_at_ms: Option<i64>,
}

impl Job {
    pub(super) fn new(
        task: TaskId,
        mode: Mode,
        stores: Vec<(Store, TopicPartition)>,
        sources: SourceTopics,
        blocking: Blocking,
        outcome: watch::Sender<Option<Result<()>>>,
    ) -> Self {
        let remaining = Remaining::default();
        let changelogs = stores.into_iter().map(|(store, partition)| Changelog {
            store,
            partition,
            remaining,
            has_logged_keyless: false,
            tombstone_retention_ms: None,
            caught_up_at_ms: None,
        });
        let (changelogs, started_at) = (changelogs.collect(), Instant::now());
        Self {
            task,
            mode,
            stage: Stage::Queued,
            sources,
            has_begun: false,
            changelogs,
            blocking,
            outcome,
            started_at,
            record_count: 0,
        }
    }

    /// Starts to fetch, given the bounds in the order of [`Self::partitions`].
    pub(super) async fn begin(&mut self, listed: &[Bounds]) -> Result<()> {
        let role = if self.mode == Mode::Active { "active" } else { "standby" };
        for (Changelog { store, partition, remaining, tombstone_retention_ms, .. }, bounds) in
            self.changelogs.iter_mut().zip(listed)
        {
            let mut bounds = *bounds;
            *tombstone_retention_ms = bounds.tombstone_retention_ms;
            // With a short retention, a restoration would otherwise start over at each listing.
            bounds.is_behind &= !self.has_begun;
            if self.sources.names.contains(&partition.topic) {
                bounds = bounds.of_source(self.mode, &store.position(), partition.partition);
            }
            *remaining = reconcile(&self.blocking, store, partition, bounds).await?;
            if self.has_begun {
                continue;
            }
            let (name, task, Remaining { next, end, .. }) =
                (&store.spec().name, self.task, *remaining);
            tracing::info!(
                "Restoring store {name} of {role} task {task} from {partition}, \
                 offsets {next} to {end}"
            );
        }
        self.stage = Stage::Fetching;
        self.has_begun = true;
        Ok(())
    }

    /// Takes the batches of its changelogs, and writes them to its stores.
    ///
    /// A standby that was cut off for longer than the retention of tombstones, and then finds a
    /// gap, may have missed a deletion. Its store is cleared, and the restoration starts over.
    pub(super) async fn apply(&mut self, batches: &mut Batches, now_ms: i64) -> Result<()> {
        for changelog in &mut self.changelogs {
            let Changelog { store, partition, remaining, has_logged_keyless, .. } = changelog;
            let Some(Batch { mut records, mut next, mut lag }) = batches.remove(partition) else {
                continue;
            };
            if self.sources.names.contains(&partition.topic) {
                records.retain(|record| record.offset < remaining.end);
                (next.offset, lag) = (next.offset.min(remaining.end), 0);
            }
            if !*has_logged_keyless && let Some(first) = records.iter().find(|it| it.key.is_none())
            {
                *has_logged_keyless = true;
                let (name, offset) = (&store.spec().name, first.offset);
                tracing::warn!(
                    "Skipping records without a key in the restoration of store {name}. \
                     First: {partition}, offset {offset}"
                );
            }
            self.record_count += records.len();
            let index = partition.partition;
            let mut advanced = *remaining;
            advanced.advance(self.mode, next.offset, lag);
            if remaining.has_gap(advanced, records.len())
                && let Some(at_ms) = changelog.caught_up_at_ms
                && let Some(mismatch) =
                    expired_tombstones(now_ms - at_ms, changelog.tombstone_retention_ms)
            {
                clear(&self.blocking, store, partition, &mismatch.to_string()).await?;
                (changelog.caught_up_at_ms, self.stage) = (None, Stage::Queued);
                return Ok(());
            }
            if advanced.is_empty() {
                changelog.caught_up_at_ms = Some(now_ms);
            }
            write(&self.blocking, store, move |store| {
                if advanced.is_empty() {
                    store.mark_current(now_ms);
                }
                store.restore(&records, index, next)
            })
            .await?;
            *remaining = advanced;
        }
        Ok(())
    }

    /// Reports the outcome to the owner of the task.
    pub(super) fn finish(self, outcome: Result<()>) {
        if outcome.is_ok() {
            let (task, count) = (self.task, self.record_count);
            let elapsed_ms = self.started_at.elapsed().as_millis();
            tracing::info!("Restored task {task}: {count} records in {elapsed_ms} ms");
        }
        self.outcome.send_replace(Some(outcome));
    }

    /// Clears the stores whose changelog partitions a consumer's report of a truncation names. Such
    /// a store has records that an unclean leader election has removed.
    pub(super) async fn clear_truncated(&self, message: &str) -> Result<()> {
        for Changelog { store, partition, .. } in &self.changelogs {
            if message.contains(&format!(" {partition} ")) {
                clear(&self.blocking, store, partition, "the log was truncated").await?;
            }
        }
        Ok(())
    }

    pub(super) fn partitions(&self) -> Vec<TopicPartition> {
        self.changelogs.iter().map(|changelog| changelog.partition.clone()).collect()
    }

    /// In the order of [`Self::partitions`].
    pub(super) fn stores(&self) -> impl Iterator<Item = &Store> {
        self.changelogs.iter().map(|changelog| &changelog.store)
    }

    /// The changelog partitions with the positions of their stores.
    pub(super) fn positions(&self) -> Vec<(TopicPartition, Position)> {
        self.changelogs.iter().map(|it| (it.partition.clone(), it.store.position())).collect()
    }

    pub(super) const fn is_fetching(&self) -> bool {
        matches!(self.stage, Stage::Fetching)
    }

    /// Whether the end offsets have to be listed periodically, because they are committed offsets.
    pub(super) fn follows_commits(&self) -> bool {
        self.mode == Mode::Standby && self.is_fetching() && !self.sources.names.is_empty()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.mode == Mode::Active && self.is_fetching() && self.wanted().next().is_none()
    }

    /// The partitions that the consumer has to fetch.
    pub(super) fn wanted(&self) -> impl Iterator<Item = (&TopicPartition, Remaining)> {
        let wanted = self.fetched().filter(|it| {
            let is_source = self.sources.names.contains(&it.partition.topic);
            if is_source { !it.remaining.is_empty() } else { it.remaining.needs_fetch(self.mode) }
        });
        wanted.map(|changelog| (&changelog.partition, changelog.remaining))
    }

    pub(super) fn progress(&self) -> impl Iterator<Item = RestoreProgress> {
        self.fetched().map(|changelog| RestoreProgress {
            task: self.task,
            store: changelog.store.spec().name.to_string(),
            is_standby: self.mode == Mode::Standby,
            restored_offset: changelog.remaining.next,
            end_offset: changelog.remaining.end,
        })
    }

    fn fetched(&self) -> impl Iterator<Item = &Changelog> {
        self.changelogs.iter().filter(|_| self.is_fetching())
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        protocol::mutant!(interrupted_restorations_count_as_complete {
            for it in self.fetched().filter(|it| !it.remaining.is_empty()) {
                let _ = it.store.restore(&[], it.partition.partition, it.remaining.end.into());
            }
        });
        if let Stage::Listing(listing) = &self.stage {
            listing.abort();
        }
    }
}

/// Clears a store whose position does not fit the partition, and returns the offsets to restore.
pub(super) async fn reconcile(
    blocking: &Blocking,
    store: &Store,
    partition: &TopicPartition,
    bounds: Bounds,
) -> Result<Remaining> {
    if let Some(mismatch) = bounds.mismatch(&store.position(), partition.partition) {
        clear(blocking, store, partition, &mismatch.to_string()).await?;
    }
    store.set_topic_id(bounds.topic_id);
    let position = store.position();
    // An empty store has no key whose tombstone it could have missed.
    if position.offsets.is_empty() {
        store.mark_current(bounds.listed_at_ms);
    }
    Ok(bounds.remaining(&position, partition.partition))
}

async fn clear(
    blocking: &Blocking,
    store: &Store,
    partition: &TopicPartition,
    reason: &str,
) -> Result<()> {
    let name = &store.spec().name;
    tracing::warn!("Clearing store {name} to restore it from the start of {partition}: {reason}");
    write(blocking, store, Store::clear).await
}

/// Runs a write on a blocking thread, because an engine may apply backpressure.
async fn write(
    blocking: &Blocking,
    store: &Store,
    call: impl FnOnce(&Store) -> Result<()> + Send + 'static,
) -> Result<()> {
    let store = store.clone();
    let write = blocking.spawn(move || call(&store));
    write.await.map_err(|error| Error::new(ErrorKind::Store, error))?
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::captured_log::CapturedLog;
    use crate::engine::MemoryEngine;
    use crate::metrics::{Level, Scope, StoreSensors, catalog};
    use crate::state::KeyValueStore;
    use crate::task::tests::record;

    #[tokio::test]
    async fn a_standby_counts_each_record_without_a_key_and_logs_the_first() {
        let (log, scope) = (CapturedLog::start(), Scope::at_level(Level::Info));
        let builder = KeyValueStore::<i64, i64>::builder("counts");
        let store = Store::open(&builder.spec, Box::<MemoryEngine>::default(), false).unwrap();
        let skipped = scope.sensor(catalog::DROPPED);
        let sensors = Arc::new(StoreSensors { skipped, ..StoreSensors::default() });
        store.meter().attach(&sensors, Level::Info);
        let partition = TopicPartition::new("changelog", 0);
        let (task, stores) = (TaskId::new(0, 0), vec![(store, partition.clone())]);
        let (sources, (outcome, _)) = (SourceTopics::default(), watch::channel(None));
        let mut job = Job::new(task, Mode::Standby, stores, sources, Blocking::Threads, outcome);
        for offset in [4_i64, 5] {
            let records = vec![record("changelog", offset)];
            let batch = Batch { records, next: (offset + 1).into(), lag: 0 };
            job.apply(&mut Batches::from([(partition.clone(), batch)]), 0).await.unwrap();
        }
        assert_eq!(scope.values("dropped-records-total"), [2.0]);
        log.expect_once("without a key in the restoration of store counts");
        log.expect_once("offset 4");
    }

    struct Standby {
        store: Store,
        partition: TopicPartition,
    }

    impl Standby {
        fn new() -> Self {
            let builder = KeyValueStore::<i64, i64>::builder("counts");
            let store = Store::open(&builder.spec, Box::<MemoryEngine>::default(), false).unwrap();
            Self { store, partition: TopicPartition::new("changelog", 0) }
        }

        /// The changelog has one offset per millisecond, and keeps tombstones for 100 ms.
        async fn begin(&self, listed_at_ms: i64) -> Job {
            let stores = vec![(self.store.clone(), self.partition.clone())];
            let (sources, (outcome, _)) = (SourceTopics::default(), watch::channel(None));
            let task = TaskId::new(0, 0);
            let mut job =
                Job::new(task, Mode::Standby, stores, sources, Blocking::Threads, outcome);
            let bounds = Bounds {
                topic_id: 7,
                start: 0,
                end: listed_at_ms,
                epoch_end: None,
                listed_at_ms,
                tombstone_retention_ms: Some(100),
                is_behind: true,
            };
            job.begin(&[bounds]).await.unwrap();
            job
        }

        async fn advance(&self, job: &mut Job, next: i64, lag: u64, now_ms: i64) {
            let batch = Batch { records: Vec::new(), next: next.into(), lag };
            job.apply(&mut Batches::from([(self.partition.clone(), batch)]), now_ms).await.unwrap();
        }
    }

    #[tokio::test]
    async fn a_store_is_cleared_if_it_last_caught_up_before_the_retention_of_tombstones() {
        let standby = Standby::new();
        let mut job = standby.begin(10).await;
        // The store catches up at 500 ms, and is behind at 600 ms.
        standby.advance(&mut job, 10, 0, 500).await;
        standby.advance(&mut job, 11, 5, 600).await;
        for (now_ms, offset) in [(600, Some(11)), (601, None)] {
            standby.begin(now_ms).await;
            assert_eq!(standby.store.position().offset(0), offset);
        }
    }

    #[tokio::test]
    async fn a_running_standby_starts_over_at_a_gap_after_the_retention_of_tombstones() {
        let standby = Standby::new();
        let mut job = standby.begin(10).await;
        // A first restoration may be slow, and an idle changelog may end with a marker.
        for (next, lag, now_ms) in [(5, 5, 300), (10, 0, 500), (11, 0, 900), (20, 0, 1000)] {
            standby.advance(&mut job, next, lag, now_ms).await;
            assert_eq!(standby.store.position().offset(0), Some(next));
        }
        standby.advance(&mut job, 30, 0, 1101).await;
        assert_eq!(standby.store.position().offset(0), None);
        assert!(matches!(job.stage, Stage::Queued));
    }
}
