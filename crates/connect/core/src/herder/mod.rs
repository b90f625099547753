//! The state machine that decides what runs on a worker, given its assignment and the config log.
//!
//! Invariants:
//! - A job runs only while it is assigned here. A rebalance stops only the jobs that move.
//! - The worker rejoins only after every revoked, deleted or reconfigured job has stopped.
//! - A job that runs without events costs nothing between rebalances.

mod counters;
mod messages;
mod queries;
mod reconfiguration;
mod reporting;
mod runs;
mod slot;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use protocol::Backoff;
use protocol::time::Now;

use crate::config_log::{ConfigChange, ConfigLog};
use crate::job::Job;
use crate::membership::{Generation, GroupEvent};
use crate::status::StatusTable;
pub use counters::{Counters, Startups};
pub use messages::{Effect, Failure, Input, Report, RunId};
pub use queries::Route;
use slot::Slot;

/// The backoff after which a rotation of the session key is repeated if no new key has been read.
const KEY_RETRY_MS: u64 = 5000;

#[derive(Debug, Clone)]
pub struct HerderSettings {
    pub worker_id: String,
    /// Without it, a failed job stays failed, as in Kafka.
    pub restart_backoff: Option<Backoff>,
    pub is_topic_tracking_enabled: bool,
    pub session_keys: SessionKeySettings,
}

#[derive(Debug, Clone)]
pub struct SessionKeySettings {
    pub algorithm: String,
    pub size_bytes: usize,
    /// With 0, a key never expires.
    pub ttl_ms: u64,
}

#[derive(Debug)]
pub struct HerderCore {
    settings: HerderSettings,
    now: Now,
    config: ConfigLog,
    statuses: StatusTable,
    /// `None` outside the group.
    generation: Option<Generation>,
    /// The id of the latest generation, or -1 before the first.
    generation_id: i32,
    rebalancing_since_ms: Option<u64>,
    is_shutting_down: bool,
    slots: BTreeMap<Job, Slot>,
    /// The jobs that must stop before the worker joins.
    releasing: BTreeSet<Job>,
    timers: BTreeSet<(u64, Job)>,
    key_retry_ms: u64,
    run_count: u64,
    counters: Counters,
    effects: Vec<Effect>,
}

impl HerderCore {
    pub fn new(settings: HerderSettings, now: Now) -> Self {
        Self {
            settings,
            now,
            config: ConfigLog::default(),
            statuses: StatusTable::default(),
            generation: None,
            generation_id: -1,
            rebalancing_since_ms: Some(now.monotonic_ms),
            is_shutting_down: false,
            slots: BTreeMap::new(),
            releasing: BTreeSet::new(),
            timers: BTreeSet::new(),
            key_retry_ms: 0,
            run_count: 0,
            counters: Counters::default(),
            effects: Vec::new(),
        }
    }

    /// Returns the effects, which must be started in order.
    pub fn handle(&mut self, now: Now, input: Input) -> Vec<Effect> {
        self.now = now;
        match input {
            Input::Tick => self.expire_timers(),
            Input::Config { offset, record } => {
                let was_behind = self.is_behind();
                if let Some(change) = self.config.apply(offset, record) {
                    self.apply_change(change);
                }
                if was_behind && !self.is_behind() {
                    self.reconcile_all();
                }
            }
            Input::Status(record) => self.apply_status(record),
            Input::Group(GroupEvent::Rebalancing) => self.begin_rebalance(),
            Input::Group(GroupEvent::Assigned(generation)) => self.assign(generation),
            Input::Group(GroupEvent::Lost(jobs)) => {
                self.effects.push(Effect::RetainStatuses(BTreeSet::new()));
                self.release_idle(&jobs);
                self.generation = None;
                self.begin_rebalance();
                self.reconcile_all();
            }
            Input::Report(run, report) => self.handle_report(&run, report),
            Input::Restart(job) => self.restart(&job),
            Input::Shutdown => {
                self.is_shutting_down = true;
                self.reconcile_all();
            }
        }
        if self.is_session_key_due() && self.key_retry_ms <= now.monotonic_ms {
            self.key_retry_ms = now.monotonic_ms + KEY_RETRY_MS;
            self.effects.push(Effect::RotateSessionKey);
        }
        mem::take(&mut self.effects)
    }

    fn apply_change(&mut self, change: ConfigChange) {
        match change {
            ConfigChange::Connector(connector) => {
                let job = Job::Connector(connector);
                self.restart(&job);
                self.reconcile(&job);
            }
            ConfigChange::Deleted(connector) | ConfigChange::Tasks(connector) => {
                for job in self.local_jobs(&connector) {
                    self.reconcile(&job);
                }
                self.verify_committed_tasks(&connector);
            }
            ConfigChange::TargetState(connector) => self.apply_target_state(&connector),
            ConfigChange::Restart(request) => self.restart_requested(&request),
            // As in Kafka, a level does not survive a restart of the worker.
            ConfigChange::LoggerLevel { .. } if !self.has_joined() => {}
            ConfigChange::LoggerLevel { namespace, level } => {
                self.effects.push(Effect::SetLoggerLevel { namespace, level });
            }
        }
    }

    fn begin_rebalance(&mut self) {
        self.rebalancing_since_ms.get_or_insert(self.now.monotonic_ms);
    }

    fn assign(&mut self, generation: Generation) {
        let now_ms = self.now.monotonic_ms;
        let started_ms = self.rebalancing_since_ms.take().unwrap_or(now_ms);
        self.counters.record_rebalance(started_ms, now_ms);
        if generation.leadership.is_some() && !self.is_leader() {
            self.effects.push(Effect::ClaimLeadership);
        }
        self.effects.push(Effect::RetainStatuses(generation.jobs.clone()));
        self.release_idle(&generation.revoked);
        self.generation_id = generation.id;
        self.generation = Some(generation);
        if !self.is_behind() {
            self.clean_statuses();
        }
        self.reconcile_all();
    }

    /// Releases the jobs that are not running. The others are released when they have stopped.
    fn release_idle(&mut self, jobs: &BTreeSet<Job>) {
        let idle: Vec<Job> = jobs.iter().filter(|job| self.is_idle(job)).cloned().collect();
        self.effects.extend(idle.into_iter().map(Effect::Release));
    }

    fn reconcile_all(&mut self) {
        // The slots of jobs that stay assigned are kept current by their own events.
        let revoked = self.slots.keys().filter(|job| !self.is_assigned(job));
        let assigned = self.generation.iter().flat_map(|generation| &generation.jobs);
        let idle = assigned.filter(|job| self.is_idle(job));
        let jobs: Vec<Job> = revoked.chain(idle).cloned().collect();
        for job in &jobs {
            self.reconcile(job);
        }
    }
}
