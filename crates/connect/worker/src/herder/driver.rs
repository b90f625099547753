//! The task that starts the effects of the state machine, runs its timer and informs the group.
//!
//! Invariant: it waits for no effect, so neither a plugin nor Kafka can block it.

use std::collections::BTreeMap;

use connect_core::Job;
use connect_core::herder::{Effect, Input, RunId};
use connect_core::membership::GroupEvent;
use connect_tasks::host::{Run, StopReason};
use futures_util::TryFutureExt;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until};

use super::Herder;
use super::run::{Command, RunSupervisor};

struct Driver {
    herder: Herder,
    /// The latest run of each job.
    runs: BTreeMap<Job, mpsc::UnboundedSender<Command>>,
    /// The config offset that the group knows.
    announced_offset: Option<i64>,
    /// The latest rotation of the session key. No other queues behind it while Kafka is down.
    rotation: Option<AbortHandle>,
}

pub(super) async fn drive(herder: Herder, mut effects: mpsc::UnboundedReceiver<Effect>) {
    let machine = herder.0.machine.clone();
    let mut changes = machine.changes();
    let mut driver =
        Driver { herder, runs: BTreeMap::new(), announced_offset: None, rotation: None };
    loop {
        while let Ok(effect) = effects.try_recv() {
            driver.start(effect);
        }
        driver.inform_group();
        let deadline = machine.deadline();
        tokio::select! {
            _ = changes.changed() => {}
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => {
                machine.handle(Input::Tick);
            }
        }
    }
}

impl Driver {
    fn start(&mut self, effect: Effect) {
        let herder = &self.herder;
        let warn = |action: &'static str| move |error| tracing::warn!("{action}: {error}");
        match effect {
            Effect::Start { run: id, connector_config, task_config, target_state } => {
                let (sender, commands) = mpsc::unbounded_channel();
                self.runs.insert(id.job.clone(), sender);
                let task_config = task_config.unwrap_or_default();
                let run = Run { job: id.job.clone(), connector_config, task_config, target_state };
                herder.spawn(|herder| RunSupervisor::new(herder, id).run(run, commands));
            }
            Effect::SetTargetState { run, .. } => self.send(&run, Command::ApplyTargetState),
            Effect::Stop { run, is_lost } => {
                let reason = if is_lost { StopReason::Lost } else { StopReason::Revoked };
                self.send(&run, Command::Stop(reason));
            }
            Effect::GenerateTasks { run, config } => {
                self.send(&run, Command::GenerateTasks(config));
            }
            Effect::PublishTasks { run, tasks } => self.send(&run, Command::PublishTasks(tasks)),
            Effect::ClaimLeadership => {
                herder.spawn(|it| it.claim_leadership().map_err(warn("fence the previous leader")));
            }
            Effect::RotateSessionKey => {
                if self.rotation.as_ref().is_none_or(AbortHandle::is_finished) {
                    let failed = warn("rotate the session key");
                    let rotation = herder.spawn(|it| it.rotate_session_key().map_err(failed));
                    self.rotation = Some(rotation.abort_handle());
                }
            }
            Effect::SetLoggerLevel { namespace, level } => {
                (herder.0.parts.set_logger_level)(&namespace, &level);
            }
            // The machine dispatches these itself.
            Effect::Hold(_)
            | Effect::Release(_)
            | Effect::WriteStatus(_)
            | Effect::RetainStatuses(_) => {}
        }
    }

    fn inform_group(&mut self) {
        let machine = self.herder.machine();
        let offset = Some(machine.read(|core| core.config().offset()));
        if self.announced_offset != offset {
            self.announced_offset = offset;
            self.runs.retain(|_, commands| !commands.is_closed());
            if let Some(group) = machine.group.get() {
                let (workload, jobs_offset) =
                    machine.read(|core| (core.config().workload(), core.config().jobs_offset()));
                group.set_workload(workload);
                group.require_assignment_at(jobs_offset);
            }
        }
        let url = &self.herder.0.parts.url;
        if machine.group.get().is_none()
            && let Some(generation) = machine.read(|core| core.standalone_generation(url))
        {
            machine.handle(Input::Group(GroupEvent::Assigned(generation)));
        }
    }

    fn send(&self, run: &RunId, command: Command) {
        if let Some(commands) = self.runs.get(&run.job) {
            let _ = commands.send(command);
        }
    }
}
