//! Turns the subscriptions of all members into their assignments, on the leader and without I/O.
//!
//! A member whose subscription cannot be read receives no tasks, and does not block other members.
//! If the subscription has a newer version, the version of the assignment tells the member to
//! downgrade and rejoin (version probing). Otherwise the member receives an error.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use client::group::{ConsumerSubscription, MemberSubscription};
use protocol::Collect;

use super::member_assignment::{Hosts, Inputs, MemberAssignment};
use super::subscription::SubscriptionInfo;
use super::wire::{ASSIGNMENT_ERROR, NO_ERROR, SHUTDOWN_REQUESTED};
use crate::assignment::{
    EndOffsetSums, GroupMember, Limits, MemberTasks, Process, assign_to_processes, distribute,
    owners,
};
use crate::error::BoxError;

/// Assignments by member id.
pub(super) type Assignments = BTreeMap<String, Bytes>;

/// The members of one generation, ordered by id.
pub(super) struct Group(Vec<Subscriber>);

struct Subscriber {
    member_id: String,
    subscription: ConsumerSubscription,
    info: Result<Option<SubscriptionInfo>, BoxError>,
}

impl Group {
    pub(super) fn read(members: &[MemberSubscription]) -> Self {
        let read = |member: &MemberSubscription| {
            let (info, subscription) = match ConsumerSubscription::decode(&member.metadata) {
                Ok(subscription) => {
                    (SubscriptionInfo::decode(&subscription.user_data), subscription)
                }
                Err(error) => (Err(error.into()), ConsumerSubscription::default()),
            };
            Subscriber { member_id: member.member_id.clone(), subscription, info }
        };
        let mut members: Vec<_> = members.iter().map(read).collect();
        members.sort_by(|one, other| one.member_id.cmp(&other.member_id));
        Self(members)
    }

    /// The id of each member whose subscription is invalid, with the reason.
    pub(super) fn unreadable(&self) -> impl Iterator<Item = (&str, &BoxError)> {
        self.0.iter().filter_map(|it| Some((it.member_id.as_str(), it.info.as_ref().err()?)))
    }

    pub(super) fn is_shutdown_requested(&self) -> bool {
        self.0.iter().filter_map(Subscriber::info).any(|it| it.error_code == SHUTDOWN_REQUESTED)
    }

    pub(super) fn process_ids(&self) -> BTreeSet<u128> {
        self.0.iter().filter_map(Subscriber::info).map(|info| info.process_id).collect_set()
    }

    /// The same error for all members.
    pub(super) fn fail(&self, error_code: i32) -> client::Result<Assignments> {
        let assignment = MemberAssignment::encode_empty(error_code)?;
        Ok(self.0.iter().map(|member| (member.member_id.clone(), assignment.clone())).collect_map())
    }

    /// `probing_ms` is the time of the next rebalance if tasks have to warm up.
    pub(super) fn assign(
        &self,
        inputs: &Inputs,
        ends: &EndOffsetSums,
        limits: Limits,
        probing_ms: i64,
    ) -> client::Result<Assignments> {
        let (processes, members) = self.participants(inputs);
        if processes.is_empty() {
            return self.fail(ASSIGNMENT_ERROR);
        }
        let owners = owners(&members).into_iter();
        let owners = owners.filter_map(|(task, owner)| Some((task, members[owner].process?)));
        let tasks = inputs.keys().copied();
        let assigned = assign_to_processes(tasks, ends, &processes, &owners.collect_map(), limits);
        let shares = distribute(&assigned, &processes, &members);

        let mut assignment = MemberAssignment::default();
        let endpoints = self.0.iter().zip(&members).filter_map(|(subscriber, member)| {
            Some((member.process?, subscriber.info()?.endpoint.as_ref()?))
        });
        for (process, endpoint) in BTreeMap::from_iter(endpoints) {
            let add = |hosts: &mut Hosts, is_held: &dyn Fn(&_) -> bool| {
                let held = inputs.iter().filter(|(task, _)| is_held(task));
                let partitions = held.flat_map(|(_, partitions)| partitions).cloned();
                hosts.entry(endpoint.clone()).or_default().extend(partitions);
            };
            add(&mut assignment.active_hosts, &|task| assigned.active[task] == process);
            add(&mut assignment.standby_hosts, &|task| {
                assigned.standby.get(task).is_some_and(|holders| holders.contains(&process))
            });
        }

        // One member suffices to start the probing rebalance.
        let mut probing_ms = assigned.needs_probing.then_some(probing_ms);
        let mut assignments = Assignments::new();
        for (member, MemberTasks { active, standby, needs_follow_up }) in self.0.iter().zip(shares)
        {
            let bytes = match member.info {
                Err(_) => MemberAssignment::encode_empty(ASSIGNMENT_ERROR)?,
                Ok(None) => MemberAssignment::encode_empty(NO_ERROR)?,
                Ok(Some(_)) => {
                    assignment.active =
                        active.iter().map(|it| (*it, inputs[it].clone())).collect_map();
                    assignment.standby = standby;
                    assignment.next_rebalance_ms =
                        if needs_follow_up { Some(0) } else { probing_ms.take() };
                    assignment.encode(inputs, NO_ERROR)?
                }
            };
            assignments.insert(member.member_id.clone(), bytes);
        }
        Ok(assignments)
    }

    /// The processes in the order of their ids, and the members.
    fn participants(&self, inputs: &Inputs) -> (Vec<Process>, Vec<GroupMember>) {
        let ids = Vec::from_iter(self.process_ids());
        let readers = inputs.iter().flat_map(|(task, all)| all.iter().map(move |it| (it, *task)));
        let readers = readers.collect_map();
        let mut processes = vec![Process::default(); ids.len()];
        let members = self.0.iter().map(|member| {
            let process = member.info().map(|info| {
                let index = ids.partition_point(|id| *id < info.process_id);
                let process = &mut processes[index];
                process.member_count += 1;
                process.client_tags.clone_from(&info.client_tags);
                for (&task, &sum) in &info.offset_sums {
                    let known = process.offset_sums.entry(task).or_insert(sum);
                    *known = sum.max(*known);
                }
                index
            });
            let ConsumerSubscription { owned, generation_id, .. } = &member.subscription;
            let claimed = owned.iter().filter_map(|it| readers.get(it).copied()).collect_set();
            GroupMember { process, claimed, generation_id: *generation_id }
        });
        let members = members.collect();
        (processes, members)
    }
}

impl Subscriber {
    fn info(&self) -> Option<&SubscriptionInfo> {
        self.info.as_ref().ok()?.as_ref()
    }
}

#[cfg(test)]
mod tests;
