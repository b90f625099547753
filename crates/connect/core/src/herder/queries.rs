//! The queries of the state machine, for requests, the group membership and metrics.

use std::collections::BTreeSet;

use protocol::Collect;

use super::HerderCore;
use super::counters::Counters;
use super::messages::RunId;
use super::slot::Phase;
use crate::config_log::ConfigLog;
use crate::job::{Job, State};
use crate::membership::{Generation, Leadership};
use crate::protocol::ConnectProtocol;
use crate::status::{Status, StatusTable};

/// The worker that processes a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Route {
    Local,
    Leader(String),
    Owner(String),
    /// No worker has the job.
    Unassigned,
}

impl HerderCore {
    pub fn config(&self) -> &ConfigLog {
        &self.config
    }

    pub fn statuses(&self) -> &StatusTable {
        &self.statuses
    }

    /// The status of a job that is configured.
    pub fn status(&self, job: &Job) -> Option<&Status> {
        self.statuses.status(job).filter(|_| self.config.has_job(job))
    }

    pub fn counters(&self) -> Counters {
        self.counters
    }

    /// The current generation, or `None` outside the group.
    pub fn generation(&self) -> Option<&Generation> {
        self.generation.as_ref()
    }

    /// The jobs on this worker.
    pub fn local_states(&self) -> impl Iterator<Item = (&Job, State)> {
        self.slots.iter().map(|(job, slot)| (job, slot.state()))
    }

    pub fn local_state(&self, job: &Job) -> Option<State> {
        self.slots.get(job).map(|slot| slot.state())
    }

    /// The monotonic time at which the next [`Input::Tick`](super::Input::Tick) is due.
    pub fn deadline_ms(&self) -> Option<u64> {
        let expiry = self.key_lifetime_ms().map(|ms| self.now.monotonic_ms.saturating_add(ms));
        let rotation = expiry.map(|expiry_ms| expiry_ms.max(self.key_retry_ms));
        self.timers.first().map(|(due_ms, _)| *due_ms).into_iter().chain(rotation).min()
    }

    /// The next generation of a standalone worker, a group of one, if a rebalance is due.
    pub fn standalone_generation(&self, url: &str) -> Option<Generation> {
        if self.has_joined() && !(self.has_stale_assignment() && self.has_released_jobs()) {
            return None;
        }
        let jobs = self.config.connectors().flat_map(|(name, _)| {
            let tasks = self.config.tasks(name).map(|(id, _)| Job::Task(id));
            tasks.chain([Job::Connector(name.clone())])
        });
        let jobs: BTreeSet<Job> = jobs.collect_set();
        let owner_urls = jobs.iter().map(|job| (job.clone(), url.into())).collect_map();
        Some(Generation {
            id: self.generation_id.saturating_add(1),
            // No other worker has the key, so internal requests are rejected.
            protocol: ConnectProtocol::Sessioned,
            leader_url: url.into(),
            config_offset: self.config.offset(),
            jobs,
            revoked: BTreeSet::new(),
            leadership: Some(Leadership { revoked_jobs: BTreeSet::new(), owner_urls }),
        })
    }

    /// Whether all jobs that this worker gives up have stopped.
    pub fn has_released_jobs(&self) -> bool {
        self.releasing.is_empty()
    }

    /// The same for the jobs of one connector.
    pub fn has_released_jobs_of(&self, connector: &str) -> bool {
        self.releasing.iter().all(|job| job.connector() != connector)
    }

    pub fn has_joined(&self) -> bool {
        self.generation_id >= 0
    }

    pub fn is_leader(&self) -> bool {
        self.generation().is_some_and(|generation| generation.leadership.is_some())
    }

    /// Whether requests between workers are signed.
    pub fn is_sessioned(&self) -> bool {
        self.generation().is_none_or(|it| it.protocol == ConnectProtocol::Sessioned)
    }

    pub fn is_rebalancing(&self) -> bool {
        self.rebalancing_since_ms.is_some()
    }

    /// Whether this worker has yet to read the configuration on which its assignment is based.
    pub fn is_behind(&self) -> bool {
        self.generation().is_some_and(|generation| self.config.offset() < generation.config_offset)
    }

    /// The worker that writes to the config topic, or `None` while a rebalance may replace it.
    pub fn leader_route(&self) -> Option<Route> {
        // A leader keeps its leadership for as long as it is a member.
        if self.is_leader() {
            return Some(Route::Local);
        }
        let generation = self.generation().filter(|_| !self.is_rebalancing())?;
        Some(Route::Leader(generation.leader_url.clone()))
    }

    /// The worker that restarts a job or knows its owner, or `None` until a rebalance completes.
    pub fn job_route(&self, job: &Job) -> Option<Route> {
        if self.is_assigned(job) {
            return Some(Route::Local);
        }
        let is_settled = !self.is_rebalancing() && !self.has_stale_assignment();
        let generation = self.generation().filter(|_| is_settled)?;
        Some(match &generation.leadership {
            Some(Leadership { owner_urls, .. }) => {
                owner_urls.get(job).cloned().map_or(Route::Unassigned, Route::Owner)
            }
            None => Route::Leader(generation.leader_url.clone()),
        })
    }

    /// On the leader: whether no worker runs a task of the connector or can still commit for one.
    pub fn has_stopped_tasks(&self, connector: &str) -> bool {
        let Some(Generation { leadership: Some(leadership), config_offset, .. }) =
            self.generation()
        else {
            return false;
        };
        self.config.tasks_offset(connector) <= *config_offset
            && leadership.owner_urls.range(Job::tasks_of(connector)).next().is_none()
            // A Java worker stops the tasks of a stopped connector only when they are revoked.
            && leadership.revoked_jobs.range(Job::tasks_of(connector)).next().is_none()
            && self.slots.range(Job::tasks_of(connector)).next().is_none()
    }

    /// Whether a run may write offsets. That includes the last commit of a revoked task, because
    /// its successor starts only after this worker has rejoined.
    pub fn is_owner(&self, run: &RunId) -> bool {
        self.phase(run).is_some_and(|phase| phase != Phase::Stopping { is_lost: true })
    }

    /// Whether a run is still assigned here and has the latest task configuration.
    pub fn is_current(&self, run: &RunId) -> bool {
        self.phase(run).is_some_and(|phase| !matches!(phase, Phase::Stopping { .. }))
    }

    pub fn is_session_key_due(&self) -> bool {
        self.key_lifetime_ms() == Some(0)
    }

    /// The time until this worker must replace the session key.
    fn key_lifetime_ms(&self) -> Option<u64> {
        if !self.is_leader() || !self.is_sessioned() {
            return None;
        }
        let wanted = &self.settings.session_keys;
        let key = self.config.session_key().filter(|key| {
            key.algorithm == wanted.algorithm && key.key.reveal().len() == wanted.size_bytes
        });
        let Some(key) = key else { return Some(0) };
        let expiry_ms = key.created_ms.saturating_add_unsigned(wanted.ttl_ms);
        let lifetime_ms = expiry_ms.saturating_sub(self.now.wall_ms).try_into().unwrap_or(0);
        (wanted.ttl_ms > 0).then_some(wanted.ttl_ms.min(lifetime_ms))
    }

    pub(super) fn is_assigned(&self, job: &Job) -> bool {
        !self.is_shutting_down && self.generation().is_some_and(|it| it.jobs.contains(job))
    }

    pub(super) fn is_idle(&self, job: &Job) -> bool {
        self.slots.get(job).is_none_or(|slot| slot.run.is_none())
    }

    fn has_stale_assignment(&self) -> bool {
        let jobs_offset = self.config.jobs_offset();
        !self.is_shutting_down && self.generation().is_some_and(|it| it.config_offset < jobs_offset)
    }
}
