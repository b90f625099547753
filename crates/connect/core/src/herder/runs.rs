//! Starts, stops and restarts the jobs of this worker.
//!
//! Invariant: a job has at most one run here; the next starts after the previous has stopped.
//!
//! Difference from Kafka: a failed job restarts after a backoff, unless it only repeats records.

use java::calendar::Moment;

use super::HerderCore;
use super::messages::{Effect, Failure, Report, RunId};
use super::slot::{Phase, Reconfiguration, RunState};
use crate::config_log::RestartRequest;
use crate::job::{Job, State, TargetState};

/// A job that fails after running for this long restarts with the initial backoff.
const STABLE_RUN_MS: u64 = 60_000;

/// The number of runs that may write the same records before the automatic restarts end.
const REPETITIONS_MAX: u32 = 3;

/// Keeps a status far below the broker's limit on the size of a record.
const TRACE_BYTES_MAX: usize = 64 * 1024;

impl HerderCore {
    /// Takes the next step that makes a job match the assignment and the configuration.
    pub(super) fn reconcile(&mut self, job: &Job) {
        let tasks_offset = self.tasks_offset(job);
        let is_wanted = self.is_assigned(job) && self.config.has_job(job);
        if let Some(slot) = self.slots.get(job) {
            let is_obsolete = !is_wanted || slot.tasks_offset != tasks_offset;
            if is_obsolete && slot.run.is_some() {
                if self.releasing.insert(job.clone()) {
                    self.effects.push(Effect::Hold(job.clone()));
                }
                return self.stop(job);
            } else if is_obsolete {
                self.set_timer(job, None);
                self.publish_release(job);
                self.slots.remove(job);
            } else if slot.run.is_some() || slot.is_failed {
                return;
            }
        }
        // New task configurations wait for a rebalance, before which all workers stop the old ones.
        let current_offsets = tasks_offset..=self.config.offset();
        let generation = self.generation.as_ref();
        if is_wanted && generation.is_some_and(|it| current_offsets.contains(&it.config_offset)) {
            self.start(job);
        }
    }

    fn start(&mut self, job: &Job) {
        self.run_count += 1;
        let (sequence, tasks_offset) = (self.run_count, self.tasks_offset(job));
        let slot = self.slots.entry(job.clone()).or_default();
        let reconfiguration = Reconfiguration::default();
        slot.run = Some(RunState { sequence, phase: Phase::Starting, reconfiguration });
        slot.tasks_offset = tasks_offset;
        // The start may hang, and the previous owner may have died without writing its status.
        let recorded = self.statuses.status(job);
        if slot.status.is_none() && recorded.is_none_or(|it| it.state != State::Unassigned) {
            self.publish(job, State::Unassigned, None);
        }
        let connector = job.connector();
        self.effects.push(Effect::Start {
            run: RunId { job: job.clone(), sequence },
            connector_config: self.config.config_for(job).cloned().unwrap_or_default(),
            task_config: match job {
                Job::Connector(_) => None,
                Job::Task(id) => self.config.task_config(id).cloned(),
            },
            target_state: self.config.target_state(connector),
        });
    }

    fn stop(&mut self, job: &Job) {
        let Some(run) = self.slots.get_mut(job).and_then(|slot| slot.run.as_mut()) else { return };
        let is_lost = self.generation.is_none();
        if matches!(run.phase, Phase::Stopping { is_lost: was_lost } if was_lost || !is_lost) {
            return;
        }
        run.phase = Phase::Stopping { is_lost };
        let run = RunId { job: job.clone(), sequence: run.sequence };
        self.effects.push(Effect::Stop { run, is_lost });
    }

    /// Restarts a job now, and resets its backoff.
    pub(super) fn restart(&mut self, job: &Job) {
        if let Some(slot) = self.slots.get_mut(job) {
            (slot.failure_count, slot.repetition_count) = (0, 0);
            self.retry(job);
        }
    }

    fn retry(&mut self, job: &Job) {
        if !self.is_assigned(job) {
            return;
        }
        self.slots.entry(job.clone()).and_modify(|slot| slot.is_failed = false);
        self.set_timer(job, None);
        self.publish(job, State::Restarting, None);
        self.stop(job);
        self.reconcile(job);
    }

    pub(super) fn restart_requested(&mut self, request: &RestartRequest) {
        for job in self.local_jobs(&request.connector) {
            if self.slots.get(&job).is_some_and(|slot| request.is_restarting(&job, slot.state())) {
                self.restart(&job);
            }
        }
    }

    pub(super) fn apply_target_state(&mut self, connector: &str) {
        let state = self.config.target_state(connector);
        for job in self.local_jobs(connector) {
            if let Some(run) = self.slots.get_mut(&job).and_then(|slot| slot.active_run()) {
                let run = RunId { job, sequence: run.sequence };
                self.effects.push(Effect::SetTargetState { run, state });
            }
        }
    }

    pub(super) fn handle_report(&mut self, run: &RunId, report: Report) {
        let job = &run.job;
        let Some(phase) = self.phase(run) else { return };
        match report {
            Report::Stopped => {
                self.slots.entry(job.clone()).and_modify(|slot| slot.run = None);
                self.reconcile(job);
                self.effects.extend(self.releasing.take(job).map(Effect::Release));
            }
            _ if matches!(phase, Phase::Stopping { .. }) => {}
            Report::Reached { state, plugin_version } => self.reach(job, state, plugin_version),
            Report::Wrote { has_progress } => {
                self.slots.entry(job.clone()).and_modify(|slot| {
                    slot.repetition_count =
                        if has_progress { 0 } else { slot.repetition_count + 1 };
                });
            }
            Report::Failed(failure) => self.fail(job, failure),
            Report::TopicUsed(topic) => self.track_topic(job, topic),
            Report::ReconfigurationRequested => self.reconfigure(job),
            Report::RestartRequested => {
                self.slots.entry(job.clone()).and_modify(|slot| slot.has_expired_tasks = true);
                self.restart(job);
            }
            Report::TasksGenerated(tasks) => self.publish_tasks(run, tasks),
            Report::TasksPublished => self.finish_reconfiguration(job),
            Report::ReconfigurationFailed => self.retry_reconfiguration(job),
        }
    }

    fn reach(&mut self, job: &Job, state: TargetState, plugin_version: Option<String>) {
        let Some(slot) = self.slots.get_mut(job) else { return };
        slot.plugin_version = plugin_version;
        let Some(run) = slot.active_run() else { return };
        match run.phase {
            Phase::Reached { state: current, .. } if current == state => return,
            Phase::Starting => self.counters.startups_of(job).success_count += 1,
            _ => {}
        }
        run.phase = Phase::Reached { state, since_ms: self.now.monotonic_ms };
        let state = match state {
            TargetState::Started => State::Running,
            TargetState::Paused => State::Paused,
            TargetState::Stopped => State::Stopped,
        };
        self.publish(job, state, None);
        self.reconfigure(job);
    }

    fn fail(&mut self, job: &Job, Failure { mut trace, is_permanent }: Failure) {
        let Some(slot) = self.slots.get_mut(job) else { return };
        let now_ms = self.now.monotonic_ms;
        match slot.run.as_ref().map(|run| run.phase) {
            Some(Phase::Starting) => self.counters.startups_of(job).failure_count += 1,
            Some(Phase::Reached { since_ms, .. }) if since_ms + STABLE_RUN_MS <= now_ms => {
                slot.failure_count = 0;
            }
            _ => {}
        }
        slot.is_failed = true;
        slot.failure_count = slot.failure_count.saturating_add(1);
        let attempt = slot.failure_count;
        let is_repeating = slot.repetition_count >= REPETITIONS_MAX;
        let backoff = self.settings.restart_backoff.filter(|_| !is_permanent && !is_repeating);
        let delay_ms = backoff.map(|backoff| backoff.delay_ms(attempt));
        trace.truncate(trace.floor_char_boundary(TRACE_BYTES_MAX));
        // The trace is the only field that Java workers pass on and that all clients accept.
        if let Some(delay_ms) = delay_ms {
            let time = timestamp(self.now.wall_ms.saturating_add_unsigned(delay_ms));
            let cause = trace.trim_end();
            trace = format!("{cause}\nAutomatic restart {attempt} is scheduled for {time}.");
        } else if is_repeating {
            trace = format!(
                "{}\nThe task is not restarted automatically, because {REPETITIONS_MAX} attempts \
                 have written the same records. Remove the cause, and run `klamm connectors \
                 restart {}`.",
                trace.trim_end(),
                job.connector()
            );
        }
        self.set_timer(job, delay_ms);
        self.publish(job, State::Failed, Some(trace));
        self.stop(job);
    }

    /// Replaces the timer of a job.
    pub(super) fn set_timer(&mut self, job: &Job, delay_ms: Option<u64>) {
        let Some(slot) = self.slots.get_mut(job) else { return };
        if let Some(old_ms) = slot.timer_ms {
            self.timers.remove(&(old_ms, job.clone()));
        }
        slot.timer_ms = delay_ms.map(|delay_ms| self.now.monotonic_ms.saturating_add(delay_ms));
        self.timers.extend(slot.timer_ms.map(|due_ms| (due_ms, job.clone())));
    }

    pub(super) fn expire_timers(&mut self) {
        while self.timers.first().is_some_and(|(due_ms, _)| *due_ms <= self.now.monotonic_ms)
            && let Some((_, job)) = self.timers.pop_first()
        {
            if let Some(slot) = self.slots.get_mut(&job).filter(|slot| slot.is_failed) {
                slot.restart_count += 1;
                self.retry(&job);
            } else {
                self.reconfigure(&job);
            }
        }
    }

    /// The automatic restarts of each local job since it was assigned or reconfigured.
    pub fn restart_counts(&self) -> impl Iterator<Item = (&Job, u64)> {
        self.slots.iter().map(|(job, slot)| (job, slot.restart_count))
    }

    /// The jobs of a connector that are assigned here.
    pub(super) fn local_jobs(&self, connector: &str) -> Vec<Job> {
        let Some(generation) = &self.generation else { return Vec::new() };
        let instance = generation.jobs.get(&Job::Connector(connector.into()));
        let tasks = generation.jobs.range(Job::tasks_of(connector));
        instance.into_iter().chain(tasks).cloned().collect()
    }

    pub(super) fn phase(&self, run: &RunId) -> Option<Phase> {
        let current = self.slots.get(&run.job)?.run.as_ref()?;
        (current.sequence == run.sequence).then_some(current.phase)
    }

    fn tasks_offset(&self, job: &Job) -> i64 {
        match job {
            Job::Connector(_) => 0,
            Job::Task(id) => self.config.tasks_offset(&id.connector),
        }
    }
}

fn timestamp(wall_ms: i64) -> String {
    let Moment { year, month, day_of_month, hour, minute, second, .. } = Moment::at(wall_ms);
    format!("{year:04}-{month:02}-{day_of_month:02}T{hour:02}:{minute:02}:{second:02}Z")
}
