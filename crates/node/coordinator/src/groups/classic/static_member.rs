//! Replaces a static member that comes back under a new id (KIP-345): requests with the old id are
//! fenced from then on. A stable group does not rebalance for it, with two exceptions, where
//! partitions would have no reader in Kafka until another member joins or leaves: it wants other
//! topics than before, or it was restarted when it had to give up partitions and to join again, so
//! that others get them (KIP-429).

use std::collections::{BTreeMap, BTreeSet};

use protocol::ErrorCode;
use protocol::generated::join_group_response::JoinGroupResponse;
use protocol::time::Now;

use super::ClassicGroup;
use super::join::Join;
use super::state::GroupState;
use crate::groups::consumer::classic_members::{read_assignment, read_subscription};
use crate::groups::coordinator::Coordinator;
use crate::groups::history::Cause;
use crate::groups::pending::{Continuation, StaticReplacement};
use crate::groups::removed_member::RemovalCause;
use crate::groups::response::{Response, Waiter, join_error};
use crate::groups::timer::Timer;
use crate::names::MemberId;
use crate::record::Record;

impl Coordinator {
    pub(super) fn replace_static_member(
        &mut self,
        now: Now,
        join: &Join<'_>,
        old_id: &MemberId,
        new_id: MemberId,
    ) {
        let old_session = Timer::Session(join.group.clone(), old_id.clone());
        self.timers.cancel(&old_session);
        let Some(group) = self.groups.get_mut(&join.group) else {
            return;
        };
        let Some(old_details) = group.members.get(old_id).map(|member| member.details.clone())
        else {
            return;
        };
        let replaced = old_details.removed(&join.group, old_id, RemovalCause::Replacement);
        let old_leader = group.leader.clone();
        let subscribed = group.subscription_of(old_id);
        let has_more_to_do = group.has_to_give_up(old_id);
        let waiters = group.rename_static_member(old_id, &new_id);
        self.fence(old_id, waiters);
        self.report_removal(replaced);
        self.update_member(join, &new_id);
        self.restart_session(now, &join.group, &new_id);
        let Some(group) = self.groups.get(&join.group) else {
            return;
        };
        match group.state {
            GroupState::Stable
                if !has_more_to_do
                    && group.select_protocol() == group.protocol_name
                    && group.subscription_of(&new_id) == subscribed =>
            {
                let record =
                    Record::group_metadata(&join.group, group.to_record(group.assignments()));
                let then = Continuation::StaticMember(StaticReplacement {
                    group: join.group.clone(),
                    generation: group.generation,
                    old_id: old_id.clone(),
                    old_details,
                    new_id,
                    old_leader,
                    waiter: join.waiter.id,
                });
                let records = record.map(|record| vec![record]);
                self.append(now, vec![join.group.clone()], records, then, Vec::new());
            }
            GroupState::Stable | GroupState::CompletingRebalance => {
                let trigger = join.trigger(Cause::Removed(RemovalCause::Replacement));
                self.record_cause(now, &join.group, &new_id, trigger);
                self.prepare_rebalance(now, &join.group);
            }
            _ => self.complete_if_all_joined(now, &join.group),
        }
    }

    /// Answers the member when the replacement is in the log: it keeps its assignment. A rebalance
    /// that began meanwhile answers instead.
    pub(crate) fn confirm_replacement(&mut self, replacement: &StaticReplacement) {
        let Some((group, waiter)) = self.take_replacement(replacement) else {
            return;
        };
        let is_leader = group.is_leader(replacement.new_id.as_str());
        let response = group.join_response(&replacement.new_id);
        let response = if waiter.api_version >= 9 {
            // The leader gets all members and does not assign again (KIP-814).
            JoinGroupResponse { skip_assignment: is_leader, ..response }
        } else {
            // The member must not see itself as the leader, or it would assign again.
            let leader = replacement.old_leader.as_ref();
            let leader = leader.map_or_else(String::new, |leader| leader.as_str().to_owned());
            JoinGroupResponse { leader: leader.into(), members: Vec::new(), ..response }
        };
        self.reply(waiter, Response::Join(response));
    }

    /// Restores the former member when the replacement could not be written.
    pub(crate) fn undo_replacement(
        &mut self,
        now: Now,
        replacement: StaticReplacement,
        error: ErrorCode,
    ) {
        let Some((_, waiter)) = self.take_replacement(&replacement) else {
            return;
        };
        self.reply(waiter, Response::Join(join_error("", error)));
        let new_session = Timer::Session(replacement.group.clone(), replacement.new_id.clone());
        self.timers.cancel(&new_session);
        if let Some(group) = self.groups.get_mut(&replacement.group) {
            let waiters = group.rename_static_member(&replacement.new_id, &replacement.old_id);
            group.update(replacement.old_id.as_str(), replacement.old_details);
            self.fence(&replacement.new_id, waiters);
        }
        self.restart_session(now, &replacement.group, &replacement.old_id);
    }

    /// The waiter of a replacement, if it still waits for it in the same generation.
    fn take_replacement(
        &mut self,
        replacement: &StaticReplacement,
    ) -> Option<(&ClassicGroup, Waiter)> {
        let group = self.groups.get_mut(&replacement.group)?;
        let member = group.members.get(&replacement.new_id)?;
        let is_same = member.awaiting_join?.id == replacement.waiter
            && group.state == GroupState::Stable
            && group.generation == replacement.generation;
        let waiter = is_same.then(|| group.take_join(replacement.new_id.as_str()))??;
        Some((group, waiter))
    }

    fn fence(&mut self, old_id: &MemberId, (join, sync): (Option<Waiter>, Option<Waiter>)) {
        let error = ErrorCode::FENCED_INSTANCE_ID;
        if let Some(waiter) = join {
            let response =
                JoinGroupResponse { protocol_name: None, ..join_error(old_id.as_str(), error) };
            self.reply(waiter, Response::Join(response));
        }
        if let Some(waiter) = sync {
            self.reply(waiter, Response::Sync(crate::groups::response::sync_error(error)));
        }
    }
}

impl ClassicGroup {
    /// Whether a member of a consumer group has joined with partitions that it was not assigned
    /// again.
    fn has_to_give_up(&self, member_id: &MemberId) -> bool {
        let member = self.members.get(member_id).filter(|_| self.is_consumer_group());
        let told = member.and_then(|member| {
            let metadata = member.metadata(self.protocol_name.as_deref());
            Some((read_subscription(metadata)?.0, read_assignment(&member.assignment)?))
        });
        told.is_some_and(|(subscription, assignment)| {
            let mut assigned: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
            for topic in &assignment.assigned_partitions {
                assigned.entry(&topic.topic).or_default().extend(&topic.partitions);
            }
            subscription.owned_partitions.iter().any(|owned| {
                let assigned = assigned.get(owned.topic.as_str());
                owned.partitions.iter().any(|it| assigned.is_none_or(|all| !all.contains(it)))
            })
        })
    }

    /// Changes the id of a static member; returns the waiters of the old one, for a join and for a
    /// sync.
    fn rename_static_member(
        &mut self,
        old_id: &MemberId,
        new_id: &MemberId,
    ) -> (Option<Waiter>, Option<Waiter>) {
        let join = self.take_join(old_id.as_str());
        let Some(mut member) = self.members.remove(old_id) else {
            return (join, None);
        };
        let sync = member.awaiting_sync.take();
        member.id = new_id.clone();
        // Otherwise the member would expire while it waits for its join: its session has been
        // restarted.
        member.is_new = false;
        if let Some(instance_id) = &member.instance_id {
            self.static_members.insert(instance_id.clone(), new_id.clone());
        }
        if self.is_leader(old_id.as_str()) {
            self.leader = Some(new_id.clone());
        }
        if self.pending_syncs.remove(old_id) {
            self.pending_syncs.insert(new_id.clone());
        }
        self.members.insert(new_id.clone(), member);
        (join, sync)
    }
}
