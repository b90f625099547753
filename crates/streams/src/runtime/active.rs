//! An active task, from the restoration of its stores to its last commit.
//!
//! Invariants:
//! - The committed offsets are fetched before the stores are restored. The fetch waits for a commit
//!   of the previous owner that is in flight, so state and offsets belong to the same commit.
//! - The lease of the stores outlives the task, so its uncommitted writes are gone before the next
//!   owner starts.

use std::collections::{BTreeSet, VecDeque};
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::consumer::OffsetReset;
use client::{ErrorCode, TopicPartition};
use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};

use super::feeder::{Feed, Feeder, Fetches, Start};
use super::held::HeldOutput;
use super::horizons;
use super::local_state::{Lease, Role};
use super::memory::MemoryShare;
use super::meters::{Counted, ThreadMeters};
use super::offset_fetcher::{Committed, OffsetFetcher};
use super::pacing::{CHECKPOINTS_IN_FLIGHT_MAX, Load, Pacing, Step};
use super::sender::{ChangelogOffsets, output_bytes};
use super::shared::Shared;
use super::status::Rebalancing;
use super::task_log::TaskLog;
use super::watchdog::{Watchdog, WriterEnded};
use super::writer::{Commit, Write};
use crate::blocking::Blocking;
use crate::error::{Error, Result};
use crate::limits::{BeyondHorizon, Outline};
use crate::processor::Schedule;
use crate::record::TaskId;
use crate::restore::Mode;
use crate::state::BufferedBytes;
use crate::task::{Horizons, Offsets, Progress, Task, TaskSettings, TaskStart, stamped_topic_id};
use crate::topology::NodeKind;

/// An idle task wakes at least this often, to log what it waits for.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// The connections of a thread that its active tasks use.
#[derive(Clone)]
pub(super) struct Connections {
    pub(super) feeder: Feeder,
    pub(super) writes: mpsc::Sender<Write>,
    pub(super) offsets: OffsetFetcher,
    pub(super) meters: Arc<ThreadMeters>,
    /// Restarts all tasks of the thread from their last commit.
    pub(super) restart: mpsc::Sender<client::Error>,
}

/// Sending on it closes the task with a commit, and dropping the sender closes it without.
pub(super) type Close = oneshot::Receiver<()>;

/// The reason why a task ends early.
enum End {
    Failed(Error),
    /// The writer has ended, and reports why.
    Abandoned,
}

struct Active {
    shared: Arc<Shared>,
    id: TaskId,
    /// None while the executor has it.
    task: Option<Task>,
    feed: Feed,
    writes: mpsc::Sender<Write>,
    pacing: Pacing,
    memory: MemoryShare,
    /// None if there may be records to process.
    blocked: Option<Progress>,
    /// Shared with a running job.
    held: Arc<Mutex<HeldOutput>>,
    /// The wall-clock schedules that have run since the last checkpoint.
    punctuated: BTreeSet<Schedule>,
    /// Checkpoints that the writer has, oldest first.
    in_flight: VecDeque<InFlight>,
    log: TaskLog,
    watchdog: Watchdog,
}

struct InFlight {
    checkpoint_id: u64,
    /// Its input offsets, without those that a reset has voided since.
    purgeable: Offsets,
    /// The output that the writer holds until the commit.
    transaction_bytes: usize,
    changelog_offsets: Arc<ChangelogOffsets>,
    punctuated: BTreeSet<Schedule>,
    is_committing: Arc<AtomicBool>,
    committed: oneshot::Receiver<()>,
}

/// Runs a task until it is closed or fails.
pub(super) async fn run(
    shared: Arc<Shared>,
    connections: Connections,
    (id, inputs): (TaskId, BTreeSet<TopicPartition>),
    restoring: (Counted, Rebalancing),
    mut close: Close,
) -> Result<()> {
    let lease = tokio::select! {
        biased;
        _ = &mut close => return Ok(()),
        lease = shared.local_state.lease(id, Role::Restoring) => lease?,
    };
    let _meters = connections.meters.open_task(id, &lease.stores, Mode::Active, &shared.restorer);
    let committed = tokio::select! {
        biased;
        _ = &mut close => return Ok(()),
        committed = connections.offsets.fetch(&inputs) => committed?,
    };
    let mut restoration = shared.restorer.restore(id, lease.stores.clone(), Mode::Active);
    let restored = tokio::select! {
        biased;
        _ = &mut close => None,
        restored = restoration.finished() => Some(restored),
    };
    restoration.stop().await;
    if restored.transpose()?.is_none() {
        return Ok(());
    }
    let (restart, of_task) = (connections.restart.clone(), Arc::clone(&shared));
    let active = Active::start(of_task, connections, &lease, id, &inputs, &committed).await?;
    lease.set_role(Role::Running);
    tracing::info!("Task {id} is running");
    drop(restoring);
    match active.run(close).await {
        Ok(()) | Err(End::Abandoned) => Ok(()),
        Err(End::Failed(error)) if learn_horizon(&shared, &error) => {
            let rejection = client::Error::broker(ErrorCode::INVALID_TIMESTAMP, None);
            // A restart may be pending already.
            let _ = restart.try_send(rejection.with_message(error.to_string()));
            Ok(())
        }
        Err(End::Failed(error)) => Err(error),
    }
}

/// Returns whether a task has failed for a record that it will refuse after a restart.
fn learn_horizon(shared: &Shared, error: &Error) -> bool {
    error.cause().downcast_ref().is_some_and(|cause @ BeyondHorizon { topic, timestamp }| {
        let (record, now_ms) = ((topic, Outline::timestamp(*timestamp)), shared.cluster.wall_ms());
        lock(&shared.limits).learn(record, ErrorCode::INVALID_TIMESTAMP, cause.to_string(), now_ms)
    })
}

impl Active {
    async fn start(
        shared: Arc<Shared>,
        connections: Connections,
        lease: &Lease,
        id: TaskId,
        inputs: &BTreeSet<TopicPartition>,
        committed @ (offsets, _): &Committed,
    ) -> Result<Self> {
        let start = TaskStart {
            id,
            inputs: inputs.iter().map(|it| (it.clone(), offsets.get(it).cloned())).collect_map(),
            stores: lease.stores.clone(),
            global_stores: shared.local_state.global_stores.clone(),
        };
        let of_job = Arc::clone(&shared);
        let create = move || {
            let limits = of_job.current_limits();
            let settings = TaskSettings { limits, ..of_job.settings.task.clone() };
            Task::start(&of_job.plan, &settings, start, of_job.cluster.wall_ms())
        };
        let mut task = shared.executor.run(create).await?;
        task.attach_metrics(&connections.meters.task_parents(id));
        connections.meters.offset_resets.record(task.time_reset_count());
        // A transaction hides the results of a rejected change.
        if !shared.settings.is_exactly_once {
            task.set_horizons(Horizons::default());
        }
        let punctuated = lock(&shared.aborted_punctuations).remove(&id).unwrap_or_default();
        task.repeat_punctuations(punctuated.clone());
        let watchdog = Watchdog::new(&task, shared.settings.poll_interval_max);
        let held = Arc::<Mutex<HeldOutput>>::default();
        if matches!(shared.executor.blocking, Blocking::Threads) {
            task.set_runtime(tokio::runtime::Handle::current());
            let (shared, held) = (Arc::clone(&shared), Arc::clone(&held));
            watchdog.connect(&mut task, connections.writes.downgrade(), move |output| {
                if !shared.settings.is_exactly_once {
                    return Some((Write::results(vec![output], Arc::default()), None));
                }
                let (mut held, may_stream) =
                    (lock(&held), lock(&shared.transaction_size).may_stream);
                held.push(output);
                held.take_excess(may_stream)
            });
        }
        let starts = inputs.iter().map(|it| (it.clone(), start_of(&shared, id, it, committed)));
        Ok(Self {
            id,
            task: Some(task),
            punctuated,
            feed: connections.feeder.feed(id, starts.collect_map()),
            writes: connections.writes,
            pacing: Pacing::new(shared.settings.commit_interval, shared.started_at.elapsed()),
            memory: shared.memory.share(),
            blocked: None,
            held,
            in_flight: VecDeque::new(),
            log: TaskLog::default(),
            watchdog,
            shared,
        })
    }

    async fn run(mut self, mut close: Close) -> Result<(), End> {
        loop {
            let memory = self.used_memory();
            let load = Load {
                memory,
                is_commit_requested: self.task().is_commit_requested(),
                checkpoints_in_flight: self.in_flight.len(),
            };
            let now = self.shared.started_at.elapsed();
            let budget = self.memory.update(memory);
            let budget = lock(&self.shared.transaction_size).limit_budget(budget);
            let step = self.pacing.next_step(load, budget, now);
            match step {
                Step::Checkpoint => self.checkpoint().await?,
                Step::FlushCaches => self.flush_caches().await?,
                Step::Process | Step::AwaitCommit => {}
            }
            let can_process = step != Step::AwaitCommit;
            let idle_time = self.idle_time();
            tokio::select! {
                biased;
                closed = &mut close => return match closed {
                    Ok(()) => self.close().await,
                    Err(_) => Ok(()),
                },
                oldest = oldest_commit(&mut self.in_flight) => self.on_committed(oldest?).await?,
                Some(fetches) = self.feed.fetches.recv() => self.add(fetches),
                () = async {}, if can_process && self.blocked.is_none() => self.process().await?,
                () = sleep(idle_time), if can_process => self.process().await?,
            }
        }
    }

    fn add(&mut self, fetches: Fetches) {
        for (partition, fetched) in fetches {
            if fetched.reset.is_some() {
                let in_flight = self.in_flight.iter_mut().map(|it| &mut it.purgeable);
                self.shared.purgeable.forget(&partition, in_flight);
            }
            self.task().add(&partition, fetched);
        }
        self.blocked = None;
    }

    async fn process(&mut self) -> Result<(), End> {
        let before: Vec<usize> = self.task().buffered_counts().map(|(_, count)| count).collect();
        let (limit, cluster) = (self.pacing.batch_len(), self.shared.cluster.clone());
        let (processed_before, memory_before) = (self.task().processed_count(), self.used_memory());
        let now_ms = cluster.wall_ms();
        let task = self.task.as_ref().expect("the executor has returned the task");
        if task.next_punctuation_ms().is_some_and(|due_ms| due_ms <= now_ms) {
            self.punctuated.extend(task.due_punctuations(now_ms));
        }
        let (progress, duration_ms) = self
            .execute(move |task| {
                let start_ms = cluster.wall_ms();
                Ok((task.process(limit, now_ms)?, cluster.wall_ms().abs_diff(start_ms)))
            })
            .await?;
        let task = self.task.as_mut().expect("the executor has returned the task");
        let record_count = (task.processed_count() - processed_before) as usize;
        self.pacing.on_batch(record_count, Duration::from_millis(duration_ms));
        for ((partition, count), before) in task.buffered_counts().zip(before) {
            if count < before {
                self.feed.report_processed(partition, before - count);
            }
        }
        self.log.on_batch(task, &progress, Instant::now());
        self.blocked = match progress {
            Progress::Limit => None,
            Progress::NeedsHorizons => {
                let described = horizons::describe(&self.shared.cluster, &task.topics()).await;
                task.set_horizons(described.map_err(|error| End::Failed(error.into()))?);
                None
            }
            blocked => Some(blocked),
        };
        self.pass_output().await?;
        let [before, after] =
            [memory_before, self.used_memory()].map(|it| it.cached + it.uncommitted);
        if let Some(bytes) = after.saturating_sub(before).checked_div(record_count) {
            self.pacing.limit_batch(lock(&self.shared.transaction_size).batch_len_max(bytes));
        }
        Ok(())
    }

    fn used_memory(&mut self) -> BufferedBytes {
        let mut memory = self.task().buffered_bytes();
        let queued_bytes: usize = self.in_flight.iter().map(|it| it.transaction_bytes).sum();
        memory.uncommitted += lock(&self.held).bytes + queued_bytes;
        memory
    }

    async fn flush_caches(&mut self) -> Result<(), End> {
        self.execute(Task::flush_caches).await?;
        self.pass_output().await
    }

    /// Sends the task's output to the writer or, with exactly-once, holds it for the checkpoint.
    async fn pass_output(&mut self) -> Result<(), End> {
        let output = self.task().take_output();
        if !output.is_empty() && self.shared.settings.is_exactly_once {
            lock(&self.held).push(output);
        } else if !output.is_empty() {
            let changelog_offsets = Arc::clone(&lock(&self.held).changelog_offsets);
            let write = Write::results(vec![output], changelog_offsets);
            self.writes.send(write).await.map_err(|_| End::Abandoned)?;
        }
        let is_transaction_open = lock(&self.held).is_transaction_open();
        if is_transaction_open { self.checkpoint().await } else { Ok(()) }
    }

    async fn checkpoint(&mut self) -> Result<(), End> {
        self.pacing.on_checkpoint(self.shared.started_at.elapsed());
        if !self.task().needs_checkpoint() && lock(&self.held).is_empty() {
            return Ok(());
        }
        let checkpoint = self.execute(Task::checkpoint).await?;
        let (mut write, transaction) = lock(&self.held).take();
        write.output.push(checkpoint.output);
        if self.shared.settings.is_exactly_once {
            write.transaction_bytes = write.output.iter().map(|batch| output_bytes(batch)).sum();
        }
        let ((signal, committed), is_committing) = (oneshot::channel(), Arc::default());
        self.in_flight.push_back(InFlight {
            checkpoint_id: checkpoint.id,
            purgeable: checkpoint.offsets.clone(),
            transaction_bytes: write.transaction_bytes,
            changelog_offsets: Arc::clone(&write.changelog_offsets),
            punctuated: mem::take(&mut self.punctuated),
            is_committing: Arc::clone(&is_committing),
            committed,
        });
        write.checkpoint = Some(Commit { offsets: checkpoint.offsets, is_committing, signal });
        transaction.as_ref().unwrap_or(&self.writes).send(write).await.map_err(|_| End::Abandoned)
    }

    async fn on_committed(&mut self, committed: InFlight) -> Result<(), End> {
        self.shared.purgeable.add(&self.shared.plan, committed.purgeable);
        let offsets = committed.changelog_offsets.take(self.id.partition);
        self.execute(move |task| task.on_committed(committed.checkpoint_id, &offsets)).await
    }

    async fn close(mut self) -> Result<(), End> {
        self.checkpoint().await?;
        while !self.in_flight.is_empty() {
            let committed = oldest_commit(&mut self.in_flight).await?;
            self.on_committed(committed).await?;
        }
        Ok(())
    }

    async fn execute<T: Send + 'static>(
        &mut self,
        job: impl FnOnce(&mut Task) -> Result<T> + Send + 'static,
    ) -> Result<T, End> {
        let mut task = self.task.take().expect("one job runs at a time");
        let job = move || job(&mut task).map(|result| (task, result));
        let finished = self.shared.executor.run_watched(job, self.watchdog.watch()).await;
        let end = |error: Error| match error.cause().is::<WriterEnded>() {
            true => End::Abandoned,
            false => End::Failed(error),
        };
        let (task, result) = finished.map_err(end)?;
        self.task = Some(task);
        Ok(result)
    }

    /// The time until a punctuation, the end of `max.task.idle.ms`, or a checkpoint is due.
    fn idle_time(&mut self) -> Duration {
        let idle_until_ms = match self.blocked {
            Some(Progress::Waiting { until_ms, .. }) => until_ms,
            _ => None,
        };
        let now_ms = self.shared.cluster.wall_ms();
        let deadlines = [idle_until_ms, self.task().next_punctuation_ms()].into_iter().flatten();
        let times =
            deadlines.map(|it| Duration::from_millis(it.saturating_sub(now_ms).max(0) as u64));
        let has_changes = self.task().needs_checkpoint() || !lock(&self.held).is_empty();
        let commit = (has_changes && self.in_flight.len() < CHECKPOINTS_IN_FLIGHT_MAX)
            .then(|| self.pacing.next_commit().saturating_sub(self.shared.started_at.elapsed()));
        times.chain(commit).fold(IDLE_MAX, Duration::min)
    }

    fn task(&mut self) -> &mut Task {
        self.task.as_mut().expect("the executor has returned the task")
    }
}

impl Drop for Active {
    fn drop(&mut self) {
        // No input record repeats a wall-clock punctuation, and the next may be a day away.
        let aborted = self.in_flight.iter().filter(|it| !it.is_committing.load(Ordering::Relaxed));
        self.punctuated.extend(aborted.flat_map(|it| &it.punctuated));
        if !self.punctuated.is_empty() {
            lock(&self.shared.aborted_punctuations)
                .insert(self.id, mem::take(&mut self.punctuated));
        }
    }
}

/// Waits for the commit of the oldest checkpoint in flight. Cancel safe.
async fn oldest_commit(in_flight: &mut VecDeque<InFlight>) -> Result<InFlight, End> {
    let Some(oldest) = in_flight.front_mut() else {
        return std::future::pending().await;
    };
    (&mut oldest.committed).await.map_err(|_| End::Abandoned)?;
    Ok(in_flight.pop_front().expect("it was awaited"))
}

fn start_of(
    shared: &Shared,
    id: TaskId,
    partition: &TopicPartition,
    (offsets, topic_ids): &Committed,
) -> Start {
    let (committed, cluster_id) = (offsets.get(partition), &shared.settings.task.cluster_id);
    let stamped = committed.and_then(|next| stamped_topic_id(cluster_id, partition, next));
    Start {
        committed: committed.cloned(),
        // Java instances and tools commit no stamp.
        topic_id: stamped.or(topic_ids.get(partition).copied()),
        reset: offset_reset(shared, id, partition),
    }
}

fn offset_reset(shared: &Shared, id: TaskId, partition: &TopicPartition) -> OffsetReset {
    let plan = &shared.plan;
    // Records in a repartition topic are results, which must not be skipped.
    if plan.topology.repartition_topics.contains_key(&partition.topic) {
        return OffsetReset::Earliest;
    }
    let source = plan.subtopology(id.subtopology).and_then(|it| plan.source(it, &partition.topic));
    match source.map(|index| &plan.topology.nodes[index].kind) {
        Some(NodeKind::Source { offset_reset: Some(reset), .. }) => *reset,
        _ => shared.settings.offset_reset,
    }
}
