//! A stream thread: one member of the group, with its tasks, its consumer and its producer. It is a
//! tokio task; the name is Java's, where the leader weighs an instance by its number of threads.
//!
//! Rebalances are cooperative: a task that stays keeps running, and a revoked task is committed and
//! closed before the member rejoins. After a recoverable fault or the loss of the membership, all
//! tasks are closed without a commit, and the next assignment starts them from the last commit.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use client::group::{GroupOffsets, MemberEvent};
use client::{Consumer, GroupMetadata, TopicPartition};
use net::SpawnInSet;
use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::{OwnedMutexGuard, mpsc, oneshot};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, sleep_until, timeout};

use super::active::{self, Close, Connections};
use super::fault::Fault;
use super::feeder::Feeder;
use super::local_state::Role;
use super::member::{Member, Owned};
use super::meters::{ThreadMeters, ThreadState};
use super::offset_fetcher::OffsetFetcher;
use super::shared::Shared;
use super::status::Rebalancing;
use super::writer::{Membership, Writer};
use crate::error::{Error, Result};
use crate::group::MemberAssignment;
use crate::record::TaskId;
use crate::restore::Mode;

/// The longest wait for the last commits at a shutdown. Leaving the group takes up to 5 s more, and
/// the stores must then be flushed within Kubernetes' default grace period of 30 s.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(15);

/// The batches of output that may wait for the writer.
const WRITE_QUEUE_LEN: usize = 16;

pub(super) struct Thread {
    shared: Arc<Shared>,
    /// `<application.id>-<process id>-<number>`, as in Java.
    transactional_id: String,
    meters: Arc<ThreadMeters>,
    member: Member,
    owned: Owned,
    membership: Membership,
    /// Held from the start of a rebalance to its assignment.
    joining: Option<(OwnedMutexGuard<GroupMetadata>, Rebalancing)>,
    /// None before the first assignment, and after a fault.
    connections: Option<Connections>,
    /// The feeder and the writer.
    workers: JoinSet<Result<(), Fault>>,
    /// By task and input partitions; a task is restarted if a pattern matches further topics.
    active: BTreeMap<(TaskId, BTreeSet<TopicPartition>), TaskHandle>,
    standby: BTreeMap<TaskId, TaskHandle>,
    next_rebalance: Option<Instant>,
}

/// Dropping it closes the task without a commit, in the background.
struct TaskHandle {
    close: oneshot::Sender<()>,
    closed: JoinHandle<()>,
}

impl Thread {
    /// Starts to join the group. `number` counts from 1.
    pub(super) fn new(shared: &Arc<Shared>, number: usize) -> Result<Self> {
        let Shared { cluster, plan, .. } = &**shared;
        let owned = Owned::default();
        let member = Member::join(shared, number, &owned)?;
        let membership = Membership::new(member.group_metadata().into());
        let guard = Arc::clone(&membership).try_lock_owned().expect("the lock is new");
        let uuid = &shared.meters.process_id;
        Ok(Self {
            shared: Arc::clone(shared),
            transactional_id: format!("{}-{uuid}-{number}", plan.topology.application_id),
            meters: Arc::new(shared.meters.thread(number, cluster.wall_ms())),
            member,
            owned,
            membership,
            joining: Some((guard, shared.status.rebalancing())),
            connections: None,
            workers: JoinSet::new(),
            active: BTreeMap::new(),
            standby: BTreeMap::new(),
            next_rebalance: None,
        })
    }

    /// Takes part in the group until the instance shuts down.
    pub(super) async fn run(mut self) {
        let status = Arc::clone(&self.shared.status);
        let _alive = self.shared.meters.alive_threads.enter();
        tokio::select! {
            biased;
            () = status.stopping() => {}
            error = self.serve() => status.fail(error),
        }
        if status.result().is_err() {
            self.shared.meters.failed_threads.record(1);
        }
        self.meters.set_state(ThreadState::PendingShutdown);
        self.joining = None;
        let tasks = mem::take(&mut self.active).into_values();
        let tasks = tasks.chain(mem::take(&mut self.standby).into_values());
        self.connections = None;
        let closing = async {
            close_all(tasks.collect()).await;
            while let Some(Ok(ended)) = self.workers.join_next().await {
                match ended {
                    Ok(()) => {}
                    Err(Fault::Fatal(error)) => status.fail(error),
                    Err(Fault::Recoverable(error)) => tracing::warn!("Last commit failed: {error}"),
                }
            }
        };
        if timeout(CLOSE_TIMEOUT, closing).await.is_err() {
            tracing::warn!("Closing without a last commit after {CLOSE_TIMEOUT:?}");
            // Releases the processors that only wait for the writer.
            self.workers.shutdown().await;
        }
        self.member.leave().await;
    }

    /// Returns only with a fatal error.
    async fn serve(&mut self) -> Error {
        loop {
            let next_rebalance = self.next_rebalance.unwrap_or_else(Instant::now);
            let handled = tokio::select! {
                biased;
                Some(ended) = self.workers.join_next() => {
                    ended.unwrap_or_else(|panic| Err(Error::processing(panic).into()))
                }
                () = sleep_until(next_rebalance), if self.next_rebalance.is_some() => {
                    self.next_rebalance = None;
                    self.member.request_rebalance();
                    Ok(())
                }
                event = self.member.next_event() => self.handle(event).await,
            };
            match handled {
                Ok(()) => {}
                Err(Fault::Fatal(error)) => return self.member.leader_error().unwrap_or(error),
                Err(Fault::Recoverable(error)) => {
                    tracing::warn!("Restarting all tasks from their last commit: {error}");
                    self.abandon_tasks().await;
                    self.member.request_rebalance();
                }
            }
        }
    }

    async fn handle(
        &mut self,
        event: Result<MemberEvent<(i32, MemberAssignment)>, Fault>,
    ) -> Result<(), Fault> {
        match event? {
            MemberEvent::Rebalancing => self.suspend_commits().await,
            MemberEvent::Lost => {
                tracing::warn!("Removed from the group: closing all tasks without a commit");
                self.abandon_tasks().await;
            }
            MemberEvent::Assigned((generation_id, assignment)) => {
                self.suspend_commits().await;
                let (mut membership, rebalancing) = self.joining.take().expect("it was just set");
                // If the membership was lost meanwhile, the member's own generation is -1, with
                // which the coordinator would not fence a commit.
                *membership = GroupMetadata { generation_id, ..self.member.group_metadata() };
                drop(membership);
                self.apply(assignment).await?;
                drop(rebalancing);
            }
        }
        Ok(())
    }

    /// Waits for the commit in flight, and holds back further commits until the next assignment.
    async fn suspend_commits(&mut self) {
        if self.joining.is_none() {
            let rebalancing = self.shared.status.rebalancing();
            self.joining = Some((Arc::clone(&self.membership).lock_owned().await, rebalancing));
        }
    }

    async fn abandon_tasks(&mut self) {
        let _timer = self.meters.tasks_lost.time();
        self.meters.set_state(ThreadState::PartitionsRevoked);
        self.workers.shutdown().await;
        self.connections = None;
        self.active.clear();
        self.publish_owned();
        self.suspend_commits().await;
    }

    async fn apply(&mut self, assignment: MemberAssignment) -> Result<(), Fault> {
        self.shared.router.update(&self.shared.cluster, &self.shared.plan, &assignment).await;
        let MemberAssignment { active, standby, next_rebalance_ms, .. } = assignment;
        tracing::info!(
            "Assigned active tasks [{}] and standby tasks [{}]",
            list(active.keys()),
            list(&standby)
        );
        let is_revoked = |(id, inputs): &(TaskId, _), _: &mut _| active.get(id) != Some(inputs);
        let mut closing: Vec<_> = self.active.extract_if(.., is_revoked).map(|it| it.1).collect();
        let has_revoked = !closing.is_empty();
        closing.extend(self.standby.extract_if(.., |id, _| !standby.contains(id)).map(|it| it.1));
        if has_revoked {
            self.meters.set_state(ThreadState::PartitionsRevoked);
        }
        let revoking = has_revoked.then(|| self.meters.tasks_revoked.time());
        self.close_revoked(closing).await?;
        drop(revoking);
        let _timer = self.meters.tasks_assigned.time();
        let connections = match self.connections.clone() {
            Some(connections) => connections,
            None => self.connect().await?,
        };
        let shared = &self.shared;
        for key in active {
            self.active.entry(key).or_insert_with_key(|key| {
                let key = key.clone();
                let restoring = (self.meters.restoring_tasks.enter(), shared.status.rebalancing());
                TaskHandle::spawn(shared, |close| {
                    active::run(Arc::clone(shared), connections.clone(), key, restoring, close)
                })
            });
        }
        for id in standby {
            let run = |close| run_standby(Arc::clone(shared), Arc::clone(&self.meters), id, close);
            self.standby.entry(id).or_insert_with(|| TaskHandle::spawn(shared, run));
        }
        self.publish_owned();
        self.meters.set_state(ThreadState::PartitionsAssigned);
        let delay_ms = next_rebalance_ms.map(|it| it.saturating_sub(self.shared.cluster.wall_ms()));
        // In a classic group, the new owners of revoked tasks get them in the next generation.
        let delay_ms = if has_revoked && self.member.is_classic() { Some(0) } else { delay_ms };
        let delay = delay_ms.map(|ms| Duration::from_millis(ms.max(0).unsigned_abs()));
        self.next_rebalance = delay.and_then(|delay| Instant::now().checked_add(delay));
        Ok(())
    }

    /// A timeout is fatal only if a task is stuck in a processor, and not waiting for a broker.
    async fn close_revoked(&mut self, tasks: Vec<TaskHandle>) -> Result<(), Fault> {
        let (name, limit) = ("max.poll.interval.ms", self.shared.settings.poll_interval_max);
        let mut closing = pin!(close_all(tasks));
        if timeout(limit, &mut closing).await.is_ok() {
            return Ok(());
        }
        // Stopping the writer releases the tasks that wait for their commit.
        self.abandon_tasks().await;
        let message = format!("a revoked task has not finished within {name} ({limit:?})");
        Err(match timeout(limit.min(CLOSE_TIMEOUT), closing).await {
            Ok(()) => client::Error::new(client::ErrorKind::Timeout, message).into(),
            Err(_) => Error::processing(message).into(),
        })
    }

    async fn connect(&mut self) -> client::Result<Connections> {
        let Shared { cluster, plan, settings, .. } = &*self.shared;
        let group_offsets = Arc::new(GroupOffsets::new(cluster, &plan.topology.application_id));
        let (offsets, membership) = (Arc::clone(&group_offsets), Arc::clone(&self.membership));
        let (meters, id) = (Arc::clone(&self.meters), &self.transactional_id);
        let writer =
            Writer::start(&self.shared, Arc::clone(&meters), id, offsets, membership).await?;
        let (writes, queue) = mpsc::channel(WRITE_QUEUE_LEN);
        self.workers.spawn_boxed(writer.run(queue));
        let consumer = Consumer::new(cluster, &settings.consumer_properties())?;
        let (feeder, feeding) =
            Feeder::new(consumer, settings.buffered_records_max, Arc::clone(&meters));
        self.workers.spawn_boxed(async { Ok(feeding.await?) });
        let (restart, mut causes) = mpsc::channel(1);
        self.workers.spawn_boxed(async move {
            causes.recv().await.map_or(Ok(()), |cause| Err(Fault::Recoverable(cause)))
        });
        let offsets = OffsetFetcher::start(group_offsets);
        let connections = Connections { feeder, writes, offsets, meters, restart };
        Ok(self.connections.insert(connections).clone())
    }

    fn publish_owned(&self) {
        let partitions = self.active.keys().flat_map(|(_, inputs)| inputs).cloned().collect_set();
        *lock(&self.owned) = partitions;
    }
}

impl TaskHandle {
    /// An error of the task shuts the instance down.
    fn spawn<F>(shared: &Shared, run: impl FnOnce(Close) -> F) -> Self
    where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let (close, signal) = oneshot::channel();
        let (running, status) = (net::spawn(run(signal)), Arc::clone(&shared.status));
        let closed = net::spawn(async move {
            if let Err(error) = running.await.unwrap_or_else(|panic| Err(Error::processing(panic)))
            {
                status.fail(error);
            }
        });
        Self { close, closed }
    }
}

/// Closes tasks concurrently, so that they share their last commit.
async fn close_all(tasks: Vec<TaskHandle>) {
    let signal = |task: TaskHandle| (task.close.send(()), task.closed).1;
    for closed in tasks.into_iter().map(signal).collect::<Vec<_>>() {
        // A failure has been reported to the status.
        let _ = closed.await;
    }
}

/// Keeps the stores of a standby task up to date until it is closed.
async fn run_standby(
    shared: Arc<Shared>,
    meters: Arc<ThreadMeters>,
    id: TaskId,
    mut close: Close,
) -> Result<()> {
    let lease = tokio::select! {
        biased;
        _ = &mut close => return Ok(()),
        lease = shared.local_state.lease(id, Role::Standby) => lease?,
    };
    let _meters = meters.open_task(id, &lease.stores, Mode::Standby, &shared.restorer);
    let _updating = meters.standby_tasks.enter();
    let mut restoration = shared.restorer.restore(id, lease.stores.clone(), Mode::Standby);
    let result = tokio::select! {
        biased;
        _ = &mut close => Ok(()),
        result = restoration.finished() => result,
    };
    restoration.stop().await;
    result
}

fn list<'a>(tasks: impl IntoIterator<Item = &'a TaskId>) -> String {
    tasks.into_iter().map(TaskId::to_string).collect::<Vec<_>>().join(", ")
}
