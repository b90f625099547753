//! The worker's state for one child: its runs, and the handling of its requests.
//!
//! Invariant: every run that is not being stopped learns of the child's exit, also if it starts
//! after the exit.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use connect_api::{Error, Result};
use connect_core::Job;
use connect_tasks::host::{OffsetStore, Run, RunEvent, Supervisor};
use protocol::sync::lock;
use tokio::sync::SetOnce;

use super::log::ChildLog;
use crate::wire::{Base64, Channel, Reply, RunId, ToChild, ToWorker};

pub(super) struct Link {
    pub(super) pid: u32,
    pub(super) log: ChildLog,
    pub(super) channel: Channel<ToChild>,
    /// The number of heartbeats that the child has sent since the last check.
    pub(super) heartbeat_count: AtomicU64,
    /// Set to have the child killed. The text completes "was killed because".
    pub(super) kill_reason: SetOnce<String>,
    exit_cause: SetOnce<Error>,
    offsets: Arc<dyn OffsetStore>,
    runs: Mutex<Runs>,
}

#[derive(Default)]
struct Runs {
    last_id: RunId,
    /// The runs that are not being stopped.
    ids: HashMap<Job, RunId>,
    stopping: HashSet<Job>,
    supervisors: HashMap<RunId, Arc<dyn Supervisor>>,
}

impl Link {
    pub(super) fn new(pid: u32, channel: Channel<ToChild>, offsets: Arc<dyn OffsetStore>) -> Self {
        Self {
            pid,
            log: ChildLog::new(pid),
            channel,
            heartbeat_count: AtomicU64::new(0),
            kill_reason: SetOnce::new(),
            exit_cause: SetOnce::new(),
            offsets,
            runs: Mutex::default(),
        }
    }

    pub(super) fn start(&self, details: Run, supervisor: Arc<dyn Supervisor>) {
        let mut runs = lock(&self.runs);
        if let Some(cause) = self.exit_cause.get() {
            return supervisor.report(RunEvent::Failed(cause.clone()));
        }
        runs.last_id.0 += 1;
        let run = runs.last_id;
        runs.ids.insert(details.job.clone(), run);
        runs.supervisors.insert(run, supervisor);
        self.channel.notify(ToChild::Start { run, details });
    }

    /// Keeps the supervisor until [`Self::end_stop`], because the last commit needs it.
    pub(super) fn begin_stop(&self, job: &Job) -> Option<RunId> {
        let mut runs = lock(&self.runs);
        runs.ids.remove(job).inspect(|_| _ = runs.stopping.insert(job.clone()))
    }

    pub(super) fn has_runs(&self) -> bool {
        !lock(&self.runs).ids.is_empty()
    }

    pub(super) fn is_stopping(&self, job: &Job) -> bool {
        lock(&self.runs).stopping.contains(job)
    }

    pub(super) fn end_stop(&self, job: &Job, run: RunId) {
        let mut runs = lock(&self.runs);
        runs.stopping.remove(job);
        runs.supervisors.remove(&run);
    }

    /// Returns when the child has exited.
    pub(super) async fn kill(&self, reason: &str) {
        _ = self.kill_reason.set(reason.to_owned());
        self.exit_cause.wait().await;
    }

    pub(super) fn report_exit(&self, cause: &Error) {
        let mut runs = lock(&self.runs);
        let Runs { ids, supervisors, .. } = std::mem::take(&mut *runs);
        for supervisor in ids.values().filter_map(|run| supervisors.get(run)) {
            supervisor.report(RunEvent::Failed(cause.clone()));
        }
        self.channel.close(cause);
        _ = self.exit_cause.set(cause.clone());
    }

    /// Handles events at once, which keeps their order, and spawns a task for any other request.
    pub(super) fn handle(self: &Arc<Self>, request: ToWorker, reply: Reply) {
        let link = Arc::clone(self);
        match request {
            ToWorker::Heartbeat {} => _ = self.heartbeat_count.fetch_add(1, Ordering::Relaxed),
            ToWorker::Log { level, logger, message } => {
                self.log.write(level, &logger, &message);
            }
            ToWorker::Provided { value, variable } => {
                self.log.hide(&value, &variable);
                reply.send(Ok(()));
            }
            ToWorker::Report { run, event } => {
                if let Some(supervisor) = lock(&self.runs).supervisors.get(&run) {
                    supervisor.report(event);
                }
            }
            ToWorker::FenceZombies { run } => {
                reply.spawn(async move { link.supervisor(run)?.fence_zombies().await });
            }
            ToWorker::VerifyOwnership { run } => {
                reply.spawn(async move { link.supervisor(run)?.verify_ownership().await });
            }
            ToWorker::ReadOffsets { connector, keys } => {
                reply.spawn(async move { link.read_offsets(&connector, keys).await });
            }
            ToWorker::WriteOffsets { entries } => {
                let entries = entries.into_iter();
                let entries = entries.map(|(key, value)| (key.0, value.map(|it| it.0))).collect();
                reply.spawn(async move { link.offsets.write(entries).await });
            }
        }
    }

    fn supervisor(&self, run: RunId) -> Result<Arc<dyn Supervisor>> {
        let supervisor = lock(&self.runs).supervisors.get(&run).cloned();
        supervisor.ok_or_else(|| Error::failed("the worker has stopped this task"))
    }

    async fn read_offsets(
        &self,
        connector: &str,
        keys: Option<HashSet<Base64>>,
    ) -> Result<Vec<(Base64, Base64)>> {
        let entries = self.offsets.read(connector).await?.into_iter();
        let entries = entries.map(|(key, value)| (Base64(key), Base64(value)));
        Ok(entries.filter(|(key, _)| keys.as_ref().is_none_or(|keys| keys.contains(key))).collect())
    }
}
