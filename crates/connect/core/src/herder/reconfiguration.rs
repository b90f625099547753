//! Keeps the committed tasks of a connector equal to those that its instance generates.
//!
//! Invariant: an instance has at most one reconfiguration in flight.

use std::mem;

use protocol::Backoff;
use security::ConfigMap;

use super::HerderCore;
use super::messages::{Effect, RunId};
use super::slot::{Phase, Reconfiguration};
use crate::job::{Job, TargetState};

const RETRY_BACKOFF: Backoff = Backoff::from_millis(250, 60_000);

/// A request to stop a connector commits no tasks just before it writes the target state.
const CORRECTION_DELAY_MS: u64 = 1000;

impl HerderCore {
    /// Requests the task configurations if `job` is a running connector instance.
    pub(super) fn reconfigure(&mut self, job: &Job) {
        if let Job::Connector(connector) = job
            && self.config.target_state(connector) == TargetState::Started
            && let Some(config) = self.config.connector_config(connector)
            && let Some(run) = self.slots.get_mut(job).and_then(|slot| slot.active_run())
            && let Phase::Reached { state: TargetState::Started, .. } = run.phase
        {
            let progress = &mut run.reconfiguration;
            progress.is_queued = mem::replace(&mut progress.is_in_flight, true);
            if !progress.is_queued {
                let run = RunId { job: job.clone(), sequence: run.sequence };
                self.effects.push(Effect::GenerateTasks { run, config: config.clone() });
            }
        }
    }

    /// Corrects a commit that is not the instance's, such as a delayed one of an earlier instance.
    pub(super) fn verify_committed_tasks(&mut self, connector: &str) {
        let job = Job::Connector(connector.into());
        if let Some(run) = self.slots.get_mut(&job).and_then(|slot| slot.active_run())
            && !self.config.has_current_tasks(connector, &run.reconfiguration.tasks)
        {
            self.set_timer(&job, Some(CORRECTION_DELAY_MS));
        }
    }

    pub(super) fn publish_tasks(&mut self, run: &RunId, tasks: Vec<ConfigMap>) {
        let job = &run.job;
        let Some(progress) = self.reconfiguration(job) else { return };
        progress.tasks.clone_from(&tasks);
        let is_expired = self.slots.get(job).is_some_and(|slot| slot.has_expired_tasks);
        if is_expired || !self.config.has_current_tasks(job.connector(), &tasks) {
            self.effects.push(Effect::PublishTasks { run: run.clone(), tasks });
        } else {
            self.finish_reconfiguration(job);
        }
    }

    pub(super) fn finish_reconfiguration(&mut self, job: &Job) {
        self.slots.entry(job.clone()).and_modify(|slot| slot.has_expired_tasks = false);
        let Some(progress) = self.reconfiguration(job) else { return };
        progress.is_in_flight = false;
        progress.failure_count = 0;
        if progress.is_queued {
            self.reconfigure(job);
        }
    }

    pub(super) fn retry_reconfiguration(&mut self, job: &Job) {
        let Some(progress) = self.reconfiguration(job) else { return };
        progress.is_in_flight = false;
        progress.failure_count = progress.failure_count.saturating_add(1);
        let delay_ms = RETRY_BACKOFF.delay_ms(progress.failure_count);
        self.set_timer(job, Some(delay_ms));
    }

    fn reconfiguration(&mut self, job: &Job) -> Option<&mut Reconfiguration> {
        Some(&mut self.slots.get_mut(job)?.active_run()?.reconfiguration)
    }
}
