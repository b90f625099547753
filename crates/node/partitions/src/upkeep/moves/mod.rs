//! Moves replicas between the log directories of this node while the replicas serve requests
//! (KIP-113, KIP-858).
//!
//! A few worker tasks share all moves and copy one chunk at a time. Another task tells the
//! controller which directory holds each replica, both for new replicas and for replicas that are
//! about to move. Each log directory also has a task that reports the saved records of replicas
//! that have left the directory.
//!
//! The `storage` crate replaces the log with the finished copy.
//!
//! Invariants:
//! - A graceful shutdown lets disk work that has started run to completion.
//! - A move whose copy is found at startup resumes when its partition is online again.
//! - A move that fails is canceled and its copy is deleted, because a log is not compacted while it
//!   is being copied. The copy is kept if the source directory has failed. A move that finds the
//!   disk full waits for space instead.

mod alter;
pub(crate) mod left_behind;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use metadata::image::ConfigResource;
use net::SpawnInSet;
use protocol::generated::AssignReplicasToDirsResponse;
use protocol::{ApiKey, Backoff, ErrorCode};
use storage::directories::{MoveError, PartitionLog, TopicIdPartition};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tracing::warn;

use crate::partition::shared::assignments::{self, Assignment};
use crate::partition::shared::move_plan::{AfterTurn, Next, Ticket};
use crate::{LocalPartition, Partitions};
use context::background_tasks::BackgroundTasks;
use controller::ControllerChannel;

const RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
/// The maximum number of bytes that a worker copies for one move before it switches to the next
/// move.
const TURN_BYTES: usize = 1 << 20;
/// The backoff after a failed request to the controller.
const BACKOFF: Backoff = Backoff::from_millis(50, 10_000);
/// The time that a move waits before it retries, after the move has found the disk full.
const SPACE_RETRY_MS: u64 = 5_000;

/// Starts the tasks that move replicas between log directories, and one task that reports the
/// directories of replicas to the controller. The number of moving tasks is `concurrency`, but at
/// least 1.
///
/// # Panics
/// Panics if called outside a tokio runtime.
pub fn start_mover(
    partitions: &Arc<Partitions>,
    controller: ControllerChannel,
    concurrency: usize,
) -> BackgroundTasks {
    let (end, ended) = watch::channel(false);
    let worker = || Worker { partitions: Arc::clone(partitions), end: ended.clone() };
    let mut tasks = JoinSet::new();
    // Run the reporting task on the control runtime. A hanging disk can block the threads that
    // serve requests, and this task must still report the affected replicas to the controller.
    tasks.spawn_boxed_on(worker().tell(controller), &partitions.shared.parts.environment.control);
    for _ in 0..concurrency.max(1) {
        tasks.spawn_boxed(worker().work());
    }
    for directory in partitions.logs().directories() {
        let report = left_behind::report(Arc::clone(partitions), Arc::clone(directory));
        let mut end = ended.clone();
        tasks.spawn_boxed(async move {
            tokio::select! {
                biased;
                _ = end.wait_for(|end| *end) => {}
                () = report => {}
            }
        });
    }
    BackgroundTasks { end, tasks }
}

struct Worker {
    partitions: Arc<Partitions>,
    end: watch::Receiver<bool>,
}

impl Worker {
    async fn work(mut self) {
        let partitions = Arc::clone(&self.partitions);
        let moves = &partitions.shared.moves;
        loop {
            let next = moves.plan().next(self.now_ms());
            let wait_ms = match next {
                Next::Turn(ticket, _) => {
                    if *self.end.borrow() {
                        return;
                    }
                    // Wake another worker, which can take the next move while this worker copies.
                    moves.queued.notify_one();
                    self.turn(ticket).await;
                    continue;
                }
                Next::At(ready_at_ms) => Some(ready_at_ms.saturating_sub(self.now_ms()).max(1)),
                Next::Nothing => None,
            };
            if !self.wait(&moves.queued, wait_ms.map(Duration::from_millis)).await {
                return;
            }
        }
    }

    async fn turn(&self, ticket: Ticket) {
        let partitions = &self.partitions;
        let moves = &partitions.shared.moves;
        let copy = partitions.logs().copy_of(ticket.id);
        let (Some(partition), Some(copy)) = (partitions.online(ticket.id), copy) else {
            moves.plan().on_ended(ticket);
            return;
        };
        let Err(error) = self.take_turn(ticket, &partition, &copy).await else {
            return;
        };
        if error.is_disk_full() {
            let next_at_ms = self.now_ms() + SPACE_RETRY_MS;
            if moves.plan().on_full_disk(ticket, next_at_ms) {
                warn!("{error}; it resumes when there is space");
            }
            return;
        }
        if let Some(place) = error.damaged_place() {
            warn!(
                "{error}; it can be moved once the corrupt records, which `klamm log verify` \
                 names, are repaired, have expired or were deleted with `klamm delete-records`"
            );
            partition.suspect_damage(place);
        } else if !matches!(error, MoveError::NotServed { .. }) {
            warn!("{error}");
        }
        partitions.end_failed_move(ticket, &partition, &copy).await;
    }

    async fn take_turn(
        &self,
        ticket: Ticket,
        partition: &LocalPartition,
        copy: &Arc<PartitionLog>,
    ) -> Result<(), MoveError> {
        let shared = &self.partitions.shared;
        let (moves, logs) = (&shared.moves, &shared.parts.logs);
        let rate = self.bytes_per_second();
        let size = usize::try_from(rate).map_or(TURN_BYTES, |rate| rate.clamp(1, TURN_BYTES));
        let log = partition.partition_log();
        let _operation = shared.disk_activity(copy).begin_operation();
        let copied = logs.copy(log, copy, size, shared.wall_ms()).await?;
        let now_ms = self.now_ms();
        let (bytes, is_complete) = (copied.bytes, copied.is_complete);
        let after = moves.plan().on_copied(ticket, bytes, is_complete, rate, now_ms);
        match after {
            AfterTurn::GoOn => {}
            AfterTurn::Assign => match copy.directory().id() {
                Some(directory) => {
                    let ticket = Some(ticket);
                    let assignment = Assignment { directory, ticket };
                    moves.assignments.add(partition.id(), assignment);
                }
                // The destination was formatted by a version without directory ids, so there is
                // nothing to report to the controller.
                None => moves.plan().on_assigned(ticket),
            },
            AfterTurn::Exchange => {
                self.exchange(partition, copy).await?;
                moves.plan().on_ended(ticket);
            }
        }
        Ok(())
    }

    async fn exchange(
        &self,
        partition: &LocalPartition,
        copy: &Arc<PartitionLog>,
    ) -> Result<(), MoveError> {
        let shared = &self.partitions.shared;
        let high_watermark = |_: &PartitionLog| Some(partition.high_watermark());
        let high_watermarks = |log: &PartitionLog| match log.topic_id_partition() {
            Some(id) if id == partition.id() => high_watermark(log),
            _ => self.partitions.high_watermark_of(log),
        };
        let (log, now_ms) = (partition.partition_log(), shared.wall_ms());
        let logs = &shared.parts.logs;
        partition.set_exchanging(true);
        let finished = logs.finish_move(log, copy, &high_watermarks, now_ms).await;
        partition.set_exchanging(false);
        shared.request_removals();
        shared.request_flush_checks();
        if finished.is_ok() {
            // The old directory's disk may have been full, so reevaluate whether the replica may
            // lead and fetch.
            partition.on_space_changed();
        }
        finished
    }

    /// Sends the queued log directory reports to the controller until shutdown, and retries failed
    /// requests with backoff.
    async fn tell(mut self, controller: ControllerChannel) {
        let partitions = Arc::clone(&self.partitions);
        let assignments = &partitions.shared.moves.assignments;
        let mut failure_count = 0;
        loop {
            let told = assignments.take();
            if told.is_empty() {
                if !self.wait(&assignments.changed, None).await {
                    return;
                }
                continue;
            }
            match self.ask(&controller, &told).await {
                Ok(has_directories) => {
                    failure_count = 0;
                    self.confirm_reports(&told);
                    partitions.on_reports_acknowledged(&told, has_directories);
                }
                Err(_) => {
                    let moves = &partitions.shared.moves;
                    assignments.put_back(told, |ticket| moves.plan().is_assigning(ticket));
                    failure_count += 1;
                    let backoff = BACKOFF.delay(failure_count);
                    if !self.wait(&Notify::new(), Some(backoff)).await {
                        return;
                    }
                }
            }
        }
    }

    /// Sends one AssignReplicasToDirs request. Returns false if the cluster's metadata version is
    /// too old to track log directories, and true if the controller accepted the request.
    async fn ask(
        &self,
        controller: &ControllerChannel,
        told: &BTreeMap<TopicIdPartition, Assignment>,
    ) -> Result<bool, ErrorCode> {
        let shared = &self.partitions.shared;
        let (local, epoch) = (shared.parts.settings.local, shared.local_broker_epoch());
        if epoch.0 < 0 {
            return Err(ErrorCode::STALE_BROKER_EPOCH);
        }
        let request = assignments::request(local.0, epoch.0, told);
        let version = *ApiKey::AssignReplicasToDirs.stable_versions().end();
        let answer = controller.ask(&request, version).await?;
        let response: AssignReplicasToDirsResponse = answer.decode()?;
        match response.error_code {
            // Ignore per-partition errors. Such an error means that the replica is no longer
            // assigned to this broker, which the metadata will also show.
            ErrorCode::NONE => Ok(true),
            ErrorCode::UNSUPPORTED_VERSION => Ok(false),
            refused => Err(refused),
        }
    }

    fn confirm_reports(&self, told: &BTreeMap<TopicIdPartition, Assignment>) {
        let moves = &self.partitions.shared.moves;
        for assignment in told.values() {
            if let Some(ticket) = assignment.ticket {
                moves.plan().on_assigned(ticket);
                moves.queued.notify_one();
            }
        }
    }

    fn bytes_per_second(&self) -> u64 {
        let parts = &self.partitions.shared.parts;
        let published = parts.metadata.current();
        let configs = published.image.configs();
        let own = ConfigResource::broker(parts.settings.local.0);
        let value = configs.value(&own, RATE);
        let value = value.or_else(|| configs.value(&ConfigResource::all_brokers(), RATE));
        value.and_then(|value| value.trim().parse().ok()).unwrap_or(i64::MAX as u64)
    }

    fn now_ms(&self) -> u64 {
        let environment = &self.partitions.shared.parts.environment;
        environment.clock.now().monotonic_ms
    }

    /// Waits until `wanted` is notified or the timeout `longest` expires. Returns false if shutdown
    /// was requested.
    async fn wait(&mut self, wanted: &Notify, longest: Option<Duration>) -> bool {
        let timers = &self.partitions.shared.parts.environment.timers;
        let sleep = async {
            match longest {
                Some(longest) => timers.sleep(longest).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            _ = self.end.wait_for(|end| *end) => false,
            () = wanted.notified() => true,
            () = sleep => true,
        }
    }
}

impl fmt::Debug for Worker {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Worker").finish_non_exhaustive()
    }
}
