//! The link between a host and one running job: commands in one direction, events in the other.
//!
//! Invariant: nothing reaches the supervisor after [`Control::disconnect`].

use std::sync::{Arc, Mutex};
use std::time::Duration;

use connect_api::{Error, Result};
use connect_core::TargetState;
use protocol::sync::lock;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use crate::host::{RunEvent, StopReason, Supervisor};
use crate::metrics::TaskMetrics;

/// The time after the graceful timeout in which a task leaves its group and stops its plugin.
pub(crate) const CLEANUP_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Control {
    pub(crate) metrics: TaskMetrics,
    command: watch::Sender<Command>,
    supervisor: Mutex<Option<Arc<dyn Supervisor>>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Command {
    Run(TargetState),
    Stop { since: Instant },
    Abort,
}

impl Control {
    pub(crate) fn new(
        state: TargetState,
        supervisor: Arc<dyn Supervisor>,
        metrics: TaskMetrics,
    ) -> Self {
        let command = watch::Sender::new(Command::Run(state));
        Self { metrics, command, supervisor: Some(supervisor).into() }
    }

    pub(crate) fn set_target_state(&self, state: TargetState) {
        self.command.send_modify(|command| {
            if let Command::Run(target) = command {
                *target = state;
            }
        });
    }

    pub(crate) fn stop(&self, reason: StopReason) {
        self.command.send_modify(|command| match (reason, *command) {
            (StopReason::Lost, _) => *command = Command::Abort,
            (_, Command::Run(_)) => *command = Command::Stop { since: Instant::now() },
            _ => {}
        });
    }

    pub(crate) fn disconnect(&self) {
        lock(&self.supervisor).take();
    }

    /// The requested state, or `None` if the job must stop.
    pub(crate) fn target_state(&self) -> Option<TargetState> {
        self.command.borrow().target_state()
    }

    /// Waits until the job must stop or be in another state than `state`.
    pub(crate) async fn changed_from(&self, state: TargetState) {
        self.wait_for(|command| command.target_state() != Some(state)).await;
    }

    /// Runs `work`, and drops it `grace` after a request to stop, or at once if the job is lost.
    pub(crate) async fn until_stopped<T>(
        &self,
        grace: Duration,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        tokio::select! {
            biased;
            () = self.stopped_for(grace) => None,
            output = work => Some(output),
        }
    }

    pub(crate) async fn stopped_for(&self, grace: Duration) {
        if let Command::Stop { since } = self.wait_for(|it| it.target_state().is_none()).await {
            let _ = timeout_at(since + grace, self.wait_for(|it| *it == Command::Abort)).await;
        }
    }

    pub(crate) fn report(&self, event: RunEvent) {
        match &event {
            RunEvent::Reached { state: TargetState::Started, .. } => {
                self.metrics.set_status("running")
            }
            RunEvent::Reached { .. } => self.metrics.set_status("paused"),
            RunEvent::Failed(_) => self.metrics.set_status("failed"),
            _ => {}
        }
        if let Some(supervisor) = &*lock(&self.supervisor) {
            supervisor.report(event);
        }
    }

    pub(crate) fn supervisor(&self) -> Result<Arc<dyn Supervisor>> {
        let is_lost = *self.command.borrow() == Command::Abort;
        let supervisor = lock(&self.supervisor).clone().filter(|_| !is_lost);
        supervisor.ok_or_else(|| Error::failed("the task has been stopped"))
    }

    async fn wait_for(&self, condition: impl FnMut(&Command) -> bool) -> Command {
        *self.command.subscribe().wait_for(condition).await.expect("the sender is borrowed")
    }
}

impl Command {
    const fn target_state(self) -> Option<TargetState> {
        if let Self::Run(state) = self { Some(state) } else { None }
    }
}
