//! One worker's part in the group: which jobs it claims, when it may run them, and when it rejoins.
//!
//! Invariants:
//! - The worker joins only when every job that it no longer claims has stopped.
//! - Jobs run only while the [`Lease`] lasts. When it ends they stop but stay claimed, so they
//!   resume without a rebalance if the coordinator turns out to have kept the member.
//! - A worker that cannot read the config topic leaves the group, so that others take its jobs.
//!
//! Difference from Kafka, whose workers stop their jobs only after the session has expired: a
//! partitioned worker stops before any other worker starts its jobs.

mod event;
mod leader;
mod lease;

use std::collections::{BTreeMap, BTreeSet};

pub use self::event::{Generation, GroupEvent, Leadership};
use self::leader::Leader;
pub use self::lease::Lease;
use crate::assignor::Workload;
use crate::job::Job;
use crate::protocol::{Assignment, ConnectProtocol, Extension, Subscription};

/// The backoff after a rebalance that has failed.
const REJOIN_BACKOFF_MS: u64 = 250;

/// The configuration of a [`Membership`].
#[derive(Debug, Clone)]
pub struct MembershipSettings {
    pub url: String,
    pub plugins: Option<BTreeSet<String>>,
    pub session_timeout_ms: u64,
    pub rebalance_timeout_ms: u64,
    /// The time for which a worker may be behind its group without reading a config record.
    pub sync_timeout_ms: u64,
    /// The time after which a worker that has left joins again, even if it is still behind.
    pub unsync_backoff_ms: u64,
    /// The time for which the jobs of a departed worker stay unassigned.
    pub rebalance_delay_ms: u64,
    /// Random, so that no two workers use the same join id.
    pub first_join_id: i64,
}

/// An action for the shell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MembershipEffect {
    Notify(GroupEvent),
    Rejoin,
    /// Leave the group, and join as a new member at the next [`Self::Rejoin`].
    Leave,
}

/// The state machine. Call [`Self::poll`] after each input, and at [`Self::deadline_ms`].
#[derive(Debug)]
pub struct Membership {
    settings: MembershipSettings,
    workload: Workload,
    /// The config offset at which the configured jobs last changed.
    changed_at_offset: i64,
    lease: Lease,
    phase: Phase,
    /// The latest assignment, with all jobs of this worker as `assigned`.
    claim: Option<Assignment>,
    /// The jobs that the herder may run. None before the first assignment and after a loss.
    granted: Option<BTreeSet<Job>>,
    /// The generation that the herder takes to be stable.
    announced_id: Option<i32>,
    /// The jobs that the herder has yet to release.
    stopping: BTreeSet<Job>,
    rejoin_at_ms: Option<u64>,
    join_id: i64,
    leader: Option<Leader>,
    /// The config offset of the latest rebalance.
    group_offset: i64,
    /// The time at which a worker that is behind `group_offset` leaves, unless it reads a record.
    leave_at_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Joining,
    Stable {
        id: i32,
        protocol: ConnectProtocol,
    },
    /// The rebalance has completed without an assignment.
    Failed,
    /// The jobs are stopping.
    Leaving,
    /// Outside the group until the worker has caught up, or until `rejoin_at_ms`.
    Left,
}

impl Membership {
    pub const fn new(settings: MembershipSettings, workload: Workload) -> Self {
        Self {
            changed_at_offset: workload.config_offset,
            lease: Lease::new(settings.session_timeout_ms, settings.rebalance_timeout_ms),
            phase: Phase::Joining,
            claim: None,
            granted: None,
            announced_id: None,
            stopping: BTreeSet::new(),
            rejoin_at_ms: None,
            join_id: settings.first_join_id,
            leader: None,
            group_offset: -1,
            leave_at_ms: None,
            settings,
            workload,
        }
    }

    /// Takes the latest state of the config topic. A change of the jobs starts a rebalance.
    pub fn set_workload(&mut self, workload: Workload) {
        if workload.connectors != self.workload.connectors {
            self.changed_at_offset = workload.config_offset;
        }
        self.leave_at_ms.take_if(|_| workload.config_offset > self.workload.config_offset);
        self.workload = workload;
    }

    /// Takes the result of a plugin scan. Starts a rebalance if it can change the assignment.
    pub fn set_plugins(&mut self, plugins: BTreeSet<String>) {
        if self.workload.is_affected_by(self.settings.plugins.as_ref(), &plugins) {
            self.request_rejoin();
        }
        self.settings.plugins = Some(plugins);
    }

    /// Starts a rebalance unless the assignment is based on this config offset or a later one.
    pub fn require_assignment_at(&mut self, offset: i64) {
        self.changed_at_offset = self.changed_at_offset.max(offset);
    }

    /// Delays the next join until a deleted or reconfigured job is released.
    pub fn hold(&mut self, job: Job) {
        self.stopping.insert(job);
    }

    /// A revoked, lost or held job has stopped.
    pub fn release(&mut self, job: &Job) {
        self.stopping.remove(job);
    }

    pub const fn request_rejoin(&mut self) {
        self.rejoin_at_ms = Some(0);
    }

    pub const fn lease(&mut self) -> &mut Lease {
        &mut self.lease
    }

    /// The coordinator has started a rebalance.
    pub fn record_rebalance(&mut self) {
        if self.phase != Phase::Leaving {
            self.phase = Phase::Joining;
        }
    }

    /// The coordinator has formed a generation without this worker.
    pub fn record_removal(&mut self) {
        self.lease.cancel();
        (self.claim, self.leader, self.leave_at_ms) = (None, None, None);
        self.phase = Phase::Joining;
    }

    /// The subscription for a JoinGroup request.
    pub fn subscribe(&mut self) -> Subscription {
        self.rejoin_at_ms = None;
        self.join_id = self.join_id.wrapping_add(1);
        let extension = Extension { join_id: self.join_id, plugins: self.settings.plugins.clone() };
        Subscription {
            url: self.settings.url.clone(),
            config_offset: self.workload.config_offset,
            assignment: self.claim.clone(),
            extension: Some(extension),
        }
    }

    /// Computes the assignments as the leader, by member id. Returns none if this worker's latest
    /// subscription is missing.
    pub fn assign(
        &mut self,
        now_ms: u64,
        subscriptions: &BTreeMap<String, Subscription>,
    ) -> Option<BTreeMap<String, Assignment>> {
        let (own_id, _) = subscriptions.iter().find(|(_, subscription)| {
            subscription.extension.as_ref().is_some_and(|it| it.join_id == self.join_id)
        })?;
        self.leader.take_if(|leader| leader.member_id != *own_id);
        let delay_ms = self.settings.rebalance_delay_ms;
        let leader = self.leader.get_or_insert_with(|| Leader::new(own_id.clone(), delay_ms));
        Some(leader.assign(now_ms, &self.workload, subscriptions))
    }

    /// Takes the plugins of a member that advertises none, and was assumed to have all.
    pub fn record_plugins(&mut self, member_id: &str, plugins: BTreeSet<String>) {
        let Some(leader) = &mut self.leader else { return };
        let lacks_any = self.workload.is_affected_by(None, &plugins);
        leader.record_plugins(member_id, plugins);
        if lacks_any {
            self.request_rejoin();
        }
    }

    /// Takes the SyncGroup response of the generation `id`.
    pub fn record_assignment(
        &mut self,
        now_ms: u64,
        id: i32,
        protocol: ConnectProtocol,
        mut assignment: Assignment,
    ) {
        self.leader.take_if(|leader| leader.member_id != assignment.leader_id);
        self.group_offset = assignment.config_offset;
        if assignment.is_config_mismatch {
            return self.record_failed_rebalance(now_ms);
        }
        let revoked = std::mem::take(&mut assignment.revoked);
        let claimed = self.claim.take().into_iter().flat_map(|claim| claim.assigned);
        assignment.assigned.extend(claimed.filter(|job| !revoked.contains(job)));
        if !revoked.is_empty() {
            self.request_rejoin();
        } else if let Ok(delay_ms @ 1..) = u64::try_from(assignment.delay_ms) {
            self.rejoin_at_ms.get_or_insert(now_ms + delay_ms);
        }
        (self.claim, self.announced_id) = (Some(assignment), None);
        self.phase = Phase::Stable { id, protocol };
    }

    /// A rebalance has completed without a usable assignment. All jobs keep running.
    pub fn record_failed_rebalance(&mut self, now_ms: u64) {
        self.phase = Phase::Failed;
        self.rejoin_at_ms = Some(now_ms + REJOIN_BACKOFF_MS);
    }

    /// Returns the next effect.
    pub fn poll(&mut self, now_ms: u64) -> Option<MembershipEffect> {
        self.leave_if_stalled(now_ms);
        if let Some(event) = self.next_event(now_ms) {
            return Some(MembershipEffect::Notify(event));
        }
        let is_due = self.rejoin_at_ms.is_some_and(|at_ms| at_ms <= now_ms);
        let is_outdated = |claim: &Assignment| claim.config_offset < self.changed_at_offset;
        let must_rejoin = match self.phase {
            _ if !self.stopping.is_empty() => false,
            Phase::Joining => false,
            Phase::Stable { .. } => is_due || self.claim.as_ref().is_some_and(is_outdated),
            Phase::Failed => is_due,
            Phase::Left => is_due || !self.is_behind(),
            Phase::Leaving => {
                self.lease.cancel();
                self.rejoin_at_ms = Some(now_ms.saturating_add(self.settings.unsync_backoff_ms));
                self.phase = Phase::Left;
                return Some(MembershipEffect::Leave);
            }
        };
        must_rejoin.then(|| {
            self.phase = Phase::Joining;
            MembershipEffect::Rejoin
        })
    }

    fn leave_if_stalled(&mut self, now_ms: u64) {
        let deadline_ms = now_ms.saturating_add(self.settings.sync_timeout_ms);
        if !self.is_behind() {
            self.leave_at_ms = None;
        } else if matches!(self.phase, Phase::Stable { .. } | Phase::Failed)
            && *self.leave_at_ms.get_or_insert(deadline_ms) <= now_ms
        {
            self.record_removal();
            self.phase = Phase::Leaving;
        }
    }

    fn next_event(&mut self, now_ms: u64) -> Option<GroupEvent> {
        let Some(claim) = self.claim.as_ref().filter(|_| self.is_certain(now_ms)) else {
            let lost = self.granted.take()?;
            self.announced_id = None;
            self.stopping.extend(lost.iter().cloned());
            return Some(GroupEvent::Lost(lost));
        };
        let Phase::Stable { id, protocol } = self.phase else {
            return self.announced_id.take().map(|_| GroupEvent::Rebalancing);
        };
        if self.announced_id == Some(id) || !self.stopping.is_empty() {
            return None;
        }
        self.announced_id = Some(id);
        let previous = self.granted.replace(claim.assigned.clone()).unwrap_or_default();
        self.stopping = &previous - &claim.assigned;
        Some(GroupEvent::Assigned(Generation {
            id,
            protocol,
            leader_url: claim.leader_url.clone(),
            config_offset: claim.config_offset,
            jobs: claim.assigned.clone(),
            revoked: self.stopping.clone(),
            leadership: self.leader.as_ref().map(Leader::leadership),
        }))
    }

    /// The time of the next effect, unless an input arrives first.
    pub fn deadline_ms(&self) -> Option<u64> {
        let rejoin = self.rejoin_at_ms.filter(|_| self.stopping.is_empty());
        let timers = rejoin.into_iter().chain(self.leave_at_ms);
        let timers = timers.filter(|_| self.phase != Phase::Joining);
        timers.chain(self.granted.as_ref().map(|_| self.lease.end_ms())).min()
    }

    /// Whether the worker may send a JoinGroup request, once [`Self::poll`] has no more effects.
    pub fn may_join(&self) -> bool {
        self.stopping.is_empty() && self.phase != Phase::Left
    }

    /// Whether the worker is certainly a member of the group.
    pub fn is_certain(&self, now_ms: u64) -> bool {
        self.claim.is_some() && now_ms < self.lease.end_ms()
    }

    /// Whether no other worker can have been assigned the job.
    pub fn owns(&self, now_ms: u64, job: &Job) -> bool {
        let has_job =
            |granted: &BTreeSet<Job>| granted.contains(job) || self.stopping.contains(job);
        self.is_certain(now_ms) && self.granted.as_ref().is_some_and(has_job)
    }

    /// The offset up to which this worker has read the config topic.
    pub const fn config_offset(&self) -> i64 {
        self.workload.config_offset
    }

    const fn is_behind(&self) -> bool {
        self.workload.config_offset < self.group_offset
    }
}

#[cfg(test)]
mod tests;
