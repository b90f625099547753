//! A model of the shell that carries out the herder's effects.

use connect_core::config_log::{ConfigRecord, SessionKey};
use connect_core::herder::{Effect, Input, Report, RunId};
use protocol::time::Now;
use security::{ConfigMap, Secret};

use crate::host::task_configs;
use crate::worker::{KEY_ALGORITHM, KEY_BYTES};
use crate::world::{Pid, World};

impl World {
    pub(crate) fn handle(&mut self, pid: Pid, input: Input) {
        let now = Now { monotonic_ms: self.now_ms, wall_ms: self.now_ms.cast_signed() };
        for effect in self.workers[pid].herder.handle(now, input) {
            self.carry_out(pid, effect);
        }
        self.write_statuses(pid);
        let worker = &mut self.workers[pid];
        if worker.is_shutting_down && worker.is_alive && worker.herder.has_released_jobs() {
            worker.is_alive = false;
            self.leave(pid);
        } else if let Some(due_ms) = worker.herder.deadline_ms()
            && worker.herder_deadline_ms.replace(due_ms) != Some(due_ms)
        {
            self.on(pid, due_ms.saturating_sub(self.now_ms), move |it| it.handle(pid, Input::Tick));
        }
    }

    pub(crate) fn report(&mut self, pid: Pid, run: &RunId, report: Report) {
        self.handle(pid, Input::Report(run.clone(), report));
    }

    fn carry_out(&mut self, pid: Pid, effect: Effect) {
        match effect {
            Effect::Start { run, connector_config, task_config, target_state } => {
                self.start_run(pid, run, task_config.unwrap_or(connector_config), target_state);
            }
            Effect::SetTargetState { run, state } => self.set_target_state(pid, run, state),
            Effect::Stop { run, is_lost } => self.stop_run(pid, run, is_lost),
            Effect::GenerateTasks { run, config } => {
                let report = if self.is_faulty(20) {
                    Report::ReconfigurationFailed
                } else {
                    Report::TasksGenerated(task_configs(&config))
                };
                let delay_ms = self.duration_ms(10, 3000);
                self.on(pid, delay_ms, move |world| world.report(pid, &run, report));
            }
            Effect::PublishTasks { run, tasks } => {
                let delay_ms = self.duration_ms(10, 3000);
                self.on(pid, delay_ms, move |world| world.publish_tasks(pid, run, tasks));
            }
            Effect::WriteStatus(record) => {
                self.workers[pid].logs.unwritten_statuses.insert(record.encode().key, record);
            }
            Effect::RetainStatuses(jobs) => {
                let unwritten = &mut self.workers[pid].logs.unwritten_statuses;
                unwritten.retain(|_, record| record.job().is_none_or(|job| jobs.contains(job)));
            }
            Effect::Hold(job) => self.workers[pid].membership.hold(job),
            Effect::Release(job) => self.workers[pid].membership.release(&job),
            Effect::ClaimLeadership => self.send(pid, move |it| it.kafka.config_writer = Some(pid)),
            Effect::RotateSessionKey => self.on(pid, 1, move |world| {
                let (key, algorithm) = (Secret::new(vec![0; KEY_BYTES]), KEY_ALGORITHM.into());
                let record = ConfigRecord::SessionKey(SessionKey { key, algorithm, created_ms: 0 });
                world.write_configs(pid, |_| Ok(vec![record]), |_, _| {});
            }),
            Effect::SetLoggerLevel { .. } => {}
        }
    }

    fn publish_tasks(&mut self, pid: Pid, run: RunId, tasks: Vec<ConfigMap>) {
        let connector = run.job.connector().to_owned();
        let done = move |world: &mut Self, is_written| {
            let report =
                if is_written { Report::TasksPublished } else { Report::ReconfigurationFailed };
            world.report(pid, &run, report);
        };
        self.write_configs(pid, |log| log.plan_tasks(&connector, tasks), done);
    }
}
