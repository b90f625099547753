//! One run of a job: its calls to the host, and the host's calls to the herder.
//!
//! Invariant: a stop overtakes every call except the start, and is reported within a bounded time.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConfigMap, Error, Result, async_trait};
use connect_core::TargetState;
use connect_core::herder::{Failure, Report, RunId};
use connect_tasks::host::{Run, RunEvent, StopReason, Supervisor};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use tokio::sync::{Mutex, Notify, SemaphorePermit, mpsc};
use tokio::time::{Instant, sleep, timeout};

use super::Herder;

/// Thousands of simultaneous starts would starve the worker of CPU until it loses its session.
pub(super) const CONCURRENT_STARTS_MAX: usize = 8;

/// The time after which a start that is slow or hangs no longer delays other starts.
const START_PERMIT_TIMEOUT: Duration = Duration::from_secs(1);

/// The time beyond the graceful timeout after which a rebalance no longer waits for a host.
const STOP_MARGIN: Duration = Duration::from_secs(15);

/// The time for which fencing is retried: long enough for a failover of the leader.
const FENCING_RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const FENCING_BACKOFF: Duration = Duration::from_millis(500);
const FENCING_TIMEOUT: Duration = Duration::from_secs(120);

const VERIFICATION_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) enum Command {
    ApplyTargetState,
    GenerateTasks(ConfigMap),
    PublishTasks(Vec<ConfigMap>),
    Stop(StopReason),
}

#[derive(Clone)]
pub(super) struct RunSupervisor {
    herder: Herder,
    id: RunId,
    /// Notified by each event, the first of which completes the start.
    reported: Arc<Notify>,
}

impl RunSupervisor {
    pub(super) fn new(herder: Herder, id: RunId) -> Self {
        Self { herder, id, reported: Arc::default() }
    }

    pub(super) async fn run(self, mut run: Run, mut commands: mpsc::UnboundedReceiver<Command>) {
        let (host, job) = (self.herder.host(), &self.id.job);
        let Some(permit) = self.acquire_permit(&mut commands).await else {
            return self.herder.machine().report(&self.id, Report::Stopped);
        };
        run.target_state = self.target_state();
        tracing::info!("starting {job}");
        let started = host.start(run, Arc::new(self.clone())).shared();
        let Some(reason) = self.serve(started.clone(), permit, &mut commands).await else { return };

        tracing::info!("stopping {job}");
        let stop = async {
            started.await;
            let escalation = async {
                if let Some(Command::Stop(reason)) = commands.recv().await {
                    host.stop(job, reason).await;
                }
                pending().await
            };
            tokio::select! {
                biased;
                () = host.stop(job, reason) => {}
                () = escalation => {}
            }
        };
        let graceful = self.herder.config().duration("task.shutdown.graceful.timeout.ms");
        if timeout(graceful + STOP_MARGIN, stop).await.is_err() {
            tracing::error!("stop {job}: timed out; it can no longer commit source offsets");
        }
        self.herder.machine().report(&self.id, Report::Stopped);
    }

    /// Waits for the turn of this start. Returns `None` if the job is stopped first.
    async fn acquire_permit(
        &self,
        commands: &mut mpsc::UnboundedReceiver<Command>,
    ) -> Option<SemaphorePermit<'_>> {
        let stopped =
            async { while let Some(Command::ApplyTargetState) = commands.recv().await {} };
        tokio::select! {
            biased;
            () = stopped => None,
            permit = self.herder.0.start_permits.acquire() => permit.ok(),
        }
    }

    /// Carries out commands until the first stop, which cancels those that are incomplete.
    async fn serve(
        &self,
        started: impl Future<Output = ()> + Clone + Send,
        permit: SemaphorePermit<'_>,
        commands: &mut mpsc::UnboundedReceiver<Command>,
    ) -> Option<StopReason> {
        let transition = Mutex::new(());
        let release = timeout(START_PERMIT_TIMEOUT, self.reported.notified()).map(|_| drop(permit));
        let mut calls = FuturesUnordered::from_iter([started.clone().boxed(), release.boxed()]);
        loop {
            let command = tokio::select! {
                command = commands.recv() => command?,
                Some(()) = calls.next() => continue,
            };
            calls.push(match command {
                Command::ApplyTargetState => {
                    started.clone().then(|()| self.apply_target_state(&transition)).boxed()
                }
                Command::GenerateTasks(config) => self.generate_tasks(config).boxed(),
                Command::PublishTasks(tasks) => self.publish_tasks(tasks).boxed(),
                Command::Stop(reason) => return Some(reason),
            });
        }
    }

    /// Passes the latest state, because the call also affects the connector's other jobs.
    async fn apply_target_state(&self, transition: &Mutex<()>) {
        let _transition = transition.lock().await;
        self.herder.host().set_target_state(self.id.job.connector(), self.target_state()).await;
    }

    async fn generate_tasks(&self, config: ConfigMap) {
        let report = match self.herder.host().task_configs(&config).await {
            Ok(tasks) => Report::TasksGenerated(tasks),
            Err(error) if error.is_permanent() => self.failure(&error),
            Err(error) => {
                tracing::warn!("generate the tasks of {}: {error}", self.id.job);
                Report::ReconfigurationFailed
            }
        };
        self.herder.machine().report(&self.id, report);
    }

    async fn publish_tasks(&self, tasks: Vec<ConfigMap>) {
        let report = match self.herder.publish_tasks(self.id.job.connector(), tasks).await {
            Ok(()) => Report::TasksPublished,
            Err(_) if self.target_state() == TargetState::Stopped => Report::ReconfigurationFailed,
            Err(error) => {
                tracing::warn!("publish the tasks of {}: {error}", self.id.job);
                Report::ReconfigurationFailed
            }
        };
        self.herder.machine().report(&self.id, report);
    }

    fn failure(&self, error: &Error) -> Report {
        tracing::error!("{} has failed: {error}", self.id.job);
        let is_permanent = error.is_permanent();
        Report::Failed(Failure { trace: error.trace(), is_permanent })
    }

    fn target_state(&self) -> TargetState {
        self.herder.machine().read(|core| core.config().target_state(self.id.job.connector()))
    }

    fn is_current(&self) -> bool {
        self.herder.machine().read(|core| core.is_current(&self.id))
    }
}

#[async_trait]
impl Supervisor for RunSupervisor {
    fn report(&self, event: RunEvent) {
        self.reported.notify_one();
        let report = match event {
            RunEvent::Reached { state, plugin_version } => {
                Report::Reached { state, plugin_version }
            }
            RunEvent::Wrote { has_progress } => Report::Wrote { has_progress },
            RunEvent::Failed(error) => self.failure(&error),
            RunEvent::TopicUsed(topic) => Report::TopicUsed(topic),
            RunEvent::ReconfigurationRequested => Report::ReconfigurationRequested,
            RunEvent::RestartRequested => Report::RestartRequested,
        };
        self.herder.machine().report(&self.id, report);
    }

    async fn fence_zombies(&self) -> Result<()> {
        let this = self.clone();
        let fencing = self.herder.complete("fence zombies", FENCING_TIMEOUT, async move |herder| {
            let deadline = Instant::now() + FENCING_RETRY_TIMEOUT;
            loop {
                let result = herder.request_fencing(this.id.job.connector()).await;
                if result.is_ok() || !this.is_current() || Instant::now() >= deadline {
                    return result;
                }
                sleep(FENCING_BACKOFF).await;
            }
        });
        fencing.await.map_err(|error| {
            Error::failed(format!("Failed to perform round of zombie fencing: {error}"))
        })?;
        // A task that has moved meanwhile would fence its successor.
        self.verify_ownership().await
    }

    async fn verify_ownership(&self) -> Result<()> {
        let (herder, job) = (&self.herder, &self.id.job);
        let is_owner = if herder.config().is_exactly_once() {
            let read = herder.complete("read the config topic", VERIFICATION_TIMEOUT, async |it| {
                it.0.config_log.confirm_leaders().await;
                Ok(it.0.config_log.read_to_end().await?)
            });
            read.await.map_err(|error| Error::failed(error.to_string()))?;
            self.is_current()
        } else {
            herder.machine().read(|core| core.is_owner(&self.id))
        };
        if !is_owner || herder.machine().group.get().is_some_and(|group| !group.owns(job)) {
            return Err(Error::failed(format!("{job} has been revoked or reconfigured")));
        }
        Ok(())
    }
}
