//! The leader's incremental cooperative assignor (KIP-415).
//!
//! Invariants:
//! - A job that any member claims is assigned to no other member. It is revoked first, and assigned
//!   in the rebalance that the member starts after stopping it.
//! - Safety depends on the claims alone, so leadership can pass between Java's workers and Klamm's.
//!   The state between rebalances only delays and steers assignments.
//!
//! Difference from Kafka: a connector's jobs go to the members that lack the fewest of its plugins.
//! If no member has them all, the jobs are still assigned, and fail visibly.

mod balance;
mod workload;

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use self::balance::{Balance, Position};
pub use self::workload::{ConnectorJobs, Workload, required_classes};
use crate::job::Job;
use crate::protocol::{Assignment, Subscription, is_assignable};

/// The state of one leader. A worker that loses the leadership starts with a new one.
#[derive(Debug)]
pub struct Assignor {
    /// `scheduled.rebalance.max.delay.ms`.
    delay_ms_max: u64,
    /// The member id of each job's owner after the previous rebalance.
    owners: BTreeMap<Job, String>,
    /// The member id for which each job was revoked. Following it ends the moves in one more round.
    planned: BTreeMap<Job, String>,
    /// The jobs of departed members, which stay unassigned until `delayed_until_ms`.
    delayed: BTreeSet<Job>,
    delayed_until_ms: u64,
}

/// A member of the generation that is being formed.
#[derive(Debug, Clone, Copy)]
pub struct Member<'a> {
    pub id: &'a str,
    pub subscription: &'a Subscription,
    /// None if unknown, in which case the member is assumed to have all plugins.
    pub plugins: Option<&'a BTreeSet<String>>,
}

/// The indexes of the members that claim each job.
type Claims<'a> = BTreeMap<&'a Job, Vec<usize>>;

impl Assignor {
    pub const fn new(delay_ms_max: u64) -> Self {
        Self {
            delay_ms_max,
            owners: BTreeMap::new(),
            planned: BTreeMap::new(),
            delayed: BTreeSet::new(),
            delayed_until_ms: 0,
        }
    }

    /// Returns an assignment for each of `members`, which include the leader, in their order.
    pub fn assign(
        &mut self,
        now_ms: u64,
        workload: &Workload,
        leader: Member<'_>,
        members: &[Member<'_>],
    ) -> Vec<Assignment> {
        let offsets = members.iter().map(|member| member.subscription.config_offset);
        let config_offset = offsets.fold(workload.config_offset, i64::max);
        let mut unchanged = Assignment {
            is_config_mismatch: workload.config_offset < config_offset,
            leader_id: leader.id.to_owned(),
            leader_url: leader.subscription.url.clone(),
            config_offset,
            ..Assignment::default()
        };
        if unchanged.is_config_mismatch {
            return vec![unchanged; members.len()];
        }
        let mut claims = Claims::new();
        for (index, member) in members.iter().enumerate() {
            member.subscription.jobs().for_each(|job| claims.entry(job).or_default().push(index));
        }
        unchanged.delay_ms = self.delay_lost_jobs(now_ms, workload, members, &claims);
        let mut assignments = vec![unchanged; members.len()];
        let targets = self.targets(workload, members, &claims);
        self.owners.clear();
        self.planned.clear();
        for (job, target) in targets {
            let id = members[target].id.to_owned();
            match claims.get(&job) {
                None => _ = assignments[target].assigned.insert(job.clone()),
                Some(claimants) if *claimants == [target] => _ = claims.remove(&job),
                Some(_) => {
                    self.planned.insert(job, id);
                    continue;
                }
            }
            self.owners.insert(job, id);
        }
        // The remaining jobs are moving, deleted or duplicated. All copies of a duplicate stop,
        // because either may have fenced the other's producer or overwritten its status.
        for (job, claimants) in claims {
            for claimant in claimants {
                assignments[claimant].revoked.insert(job.clone());
            }
        }
        assignments
    }

    /// Updates the jobs that wait for a departed member, and returns the remaining delay.
    fn delay_lost_jobs(
        &mut self,
        now_ms: u64,
        workload: &Workload,
        members: &[Member<'_>],
        claims: &Claims<'_>,
    ) -> i32 {
        if self.delayed.is_empty() {
            self.delayed_until_ms = now_ms.saturating_add(self.delay_ms_max);
        }
        let remaining_ms = self.delayed_until_ms.saturating_sub(now_ms);
        let has_departed = |id: &String| members.iter().all(|member| member.id != id);
        let is_lost = |job: &Job| {
            self.delayed.contains(job) || self.owners.get(job).is_some_and(has_departed)
        };
        let is_delayed = |job: &Job| remaining_ms > 0 && !claims.contains_key(job) && is_lost(job);
        self.delayed = workload.jobs().filter(is_delayed).collect_set();
        if self.delayed.is_empty() { 0 } else { i32::try_from(remaining_ms).unwrap_or(i32::MAX) }
    }

    /// The member id of each job's owner after the latest rebalance.
    pub const fn owners(&self) -> &BTreeMap<Job, String> {
        &self.owners
    }

    /// The index of the member on which each job should run. Connector instances do little work,
    /// so they are balanced separately from tasks.
    fn targets(
        &self,
        workload: &Workload,
        members: &[Member<'_>],
        claims: &Claims<'_>,
    ) -> Vec<(Job, usize)> {
        let connectors = workload.connectors.iter().filter(|(name, _)| is_assignable(name));
        let eligibility =
            Vec::from_iter(connectors.clone().map(|(_, it)| eligibility(it, members)));
        let mut instances = Balance::new(&eligibility, members.len());
        let mut tasks = Balance::new(&eligibility, members.len());
        let index_of = |id: &String| members.iter().position(|member| member.id == id);
        for (index, (name, connector)) in connectors.enumerate() {
            for job in connector.jobs(name).filter(|job| !self.delayed.contains(job)) {
                let planned = self.planned.get(&job).and_then(index_of);
                let position = match claims.get(&job).map(Vec::as_slice) {
                    Some(&[owner]) => Position::Running(owner),
                    _ => planned.map_or(Position::Nowhere, Position::Planned),
                };
                match job {
                    Job::Connector(_) => instances.add(index, job, position),
                    Job::Task(_) => tasks.add(index, job, position),
                }
            }
        }
        // A worker that returns during the delay stays free for the jobs that it has lost.
        let may_revoke = self.delayed.is_empty();
        instances.finish(may_revoke).chain(tasks.finish(may_revoke)).collect()
    }
}

/// Whether each member may run the jobs of a connector.
fn eligibility(connector: &ConnectorJobs, members: &[Member<'_>]) -> Vec<bool> {
    let missing_count = |it: &Member<'_>| it.plugins.map_or(0, |it| connector.missing_count(it));
    let counts = Vec::from_iter(members.iter().map(missing_count));
    let fewest = counts.iter().min();
    counts.iter().map(|count| Some(count) == fewest).collect()
}

#[cfg(test)]
mod tests;
