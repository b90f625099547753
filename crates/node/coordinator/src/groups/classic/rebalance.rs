//! Rebalances: the steps from one generation to the next, and their deadlines.
//!
//! A rebalance begins (`prepare_rebalance`), waits until all members have joined or the time is up
//! (`complete_join`), and then waits for the leader's assignment (`sync`). The first rebalance of
//! an empty group is delayed, so that members that start together end up in one generation.

use protocol::ErrorCode;
use protocol::time::Now;

use super::member::Member;
use super::state::GroupState;
use super::{ClassicGroup, InitialDelay};
use crate::groups::coordinator::Coordinator;
use crate::groups::history::{Cause, Trigger};
use crate::groups::pending::Continuation;
use crate::groups::removed_member::RemovalCause;
use crate::groups::response::{Response, join_error, sync_error};
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId};
use crate::record::Record;
use protocol::generated::join_group_response::JoinGroupResponse;

impl Coordinator {
    /// Begins a rebalance, or completes the current one if possible.
    pub(super) fn prepare_or_complete(&mut self, now: Now, id: &GroupId) {
        match self.groups.get(id) {
            Some(group) if group.state.can_rebalance() => self.prepare_rebalance(now, id),
            _ => self.complete_if_all_joined(now, id),
        }
    }

    pub(super) fn prepare_rebalance(&mut self, now: Now, id: &GroupId) {
        self.fail_syncs(now, id, ErrorCode::REBALANCE_IN_PROGRESS);
        self.timers.cancel(&Timer::Sync(id.clone()));
        let Some(group) = self.groups.get_mut(id) else {
            return;
        };
        group.pending_syncs.clear();
        let is_first = group.state == GroupState::Empty;
        group.transition(GroupState::PreparingRebalance, now);
        let timeout_ms = group.rebalance_timeout_ms();
        if is_first {
            let delay_ms = self.config.initial_rebalance_delay_ms;
            group.initial_delay = Some(InitialDelay {
                delay_ms,
                remaining_ms: timeout_ms.saturating_sub(delay_ms),
                new_member_added: false,
            });
            self.schedule(now, Timer::Rebalance(id.clone()), delay_ms);
        } else if group.has_all_joined() {
            self.complete_join(now, id);
        } else {
            self.schedule(now, Timer::Rebalance(id.clone()), timeout_ms);
        }
    }

    /// Completes the join phase when all members have joined. The first rebalance waits for its
    /// delay.
    pub(super) fn complete_if_all_joined(&mut self, now: Now, id: &GroupId) {
        let is_complete = self.groups.get(id).is_some_and(|group| {
            group.state == GroupState::PreparingRebalance
                && group.previous_state != GroupState::Empty
                && group.has_all_joined()
        });
        if is_complete {
            self.complete_join(now, id);
        }
    }

    pub(super) fn expire_rebalance_of_first(&mut self, now: Now, id: &GroupId) -> bool {
        let initial_delay_ms = self.config.initial_rebalance_delay_ms;
        let group = self.groups.get_mut(id);
        let Some(delay) = group.and_then(|group| group.initial_delay.as_mut()) else {
            return false;
        };
        if !delay.new_member_added || delay.remaining_ms == 0 {
            return false;
        }
        let delay_ms = initial_delay_ms.min(delay.remaining_ms);
        *delay = InitialDelay {
            delay_ms,
            remaining_ms: delay.remaining_ms.saturating_sub(delay.delay_ms),
            new_member_added: false,
        };
        self.schedule(now, Timer::Rebalance(id.clone()), delay_ms);
        true
    }

    /// The time to join is over.
    pub(crate) fn expire_rebalance(&mut self, now: Now, id: &GroupId) {
        let is_gathering =
            self.groups.get(id).is_some_and(|group| group.state == GroupState::PreparingRebalance);
        if is_gathering && !self.expire_rebalance_of_first(now, id) {
            self.complete_join(now, id);
        }
    }

    /// The time to ask for assignments is over: members that did not are removed.
    pub(crate) fn expire_sync(&mut self, now: Now, id: &GroupId) {
        let Some(group) = self.groups.get(id) else {
            return;
        };
        let is_assigning =
            matches!(group.state, GroupState::CompletingRebalance | GroupState::Stable);
        if is_assigning && !group.pending_syncs.is_empty() {
            for member in group.pending_syncs.clone() {
                self.report_missing(now, id, &member, RemovalCause::Delay);
                self.drop_member(id, &member);
            }
            self.prepare_rebalance(now, id);
        }
    }

    /// The session of a member has expired.
    pub(crate) fn expire_session(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        let Some(group) = self.groups.get(id) else {
            return;
        };
        let is_gone = match group.members.get(member_id) {
            Some(member) => !member.has_satisfied_heartbeat(),
            None => group.pending_joins.contains(member_id),
        };
        if is_gone {
            self.report_missing(now, id, member_id, RemovalCause::Silence);
            self.remove_and_rebalance(now, id, member_id);
        }
    }

    /// Reports a member that is about to be removed; an id that has not joined yet is none.
    fn report_missing(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
        cause: RemovalCause,
    ) {
        let group = self.groups.get(id);
        if let Some(member) = group.and_then(|group| group.members.get(member_id)) {
            let removed = member.details.removed(id, member_id, cause);
            self.report_removal(removed);
            self.record_cause(now, id, member_id, Trigger::new(Cause::Removed(cause)));
        }
    }

    /// Adds a cause to the group's history, with the details of the member if it has joined.
    pub(super) fn record_cause(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
        trigger: Trigger,
    ) {
        let member = self.groups.get(id).and_then(|group| group.members.get(member_id));
        let (client_id, host) =
            member.map_or(("", ""), |it| (&it.details.client_id, &it.details.client_host));
        self.histories.record(now, id, trigger.with_member(member_id, client_id, host));
    }

    pub(super) fn remove_and_rebalance(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        let was_member = self.drop_member(id, member_id);
        let Some(group) = self.groups.get(id) else {
            return;
        };
        match group.state {
            GroupState::Stable | GroupState::CompletingRebalance if was_member => {
                self.prepare_rebalance(now, id);
            }
            GroupState::PreparingRebalance if group.has_all_joined() => {
                self.complete_join(now, id);
            }
            _ => {}
        }
    }

    /// Removes a member, or an id that has not joined yet, and answers its waiters.
    pub(super) fn drop_member(&mut self, id: &GroupId, member_id: &MemberId) -> bool {
        let session = Timer::Session(id.clone(), member_id.clone());
        self.timers.cancel(&session);
        let group = self.groups.get_mut(id);
        let Some(member) = group.and_then(|group| group.remove(member_id.as_str())) else {
            return false;
        };
        self.refuse_waiters(&member, "", ErrorCode::UNKNOWN_MEMBER_ID);
        true
    }

    pub(super) fn refuse_waiters(&mut self, member: &Member, member_id: &str, error: ErrorCode) {
        if let Some(waiter) = member.awaiting_join {
            self.reply(waiter, Response::Join(join_error(member_id, error)));
        }
        if let Some(waiter) = member.awaiting_sync {
            self.reply(waiter, Response::Sync(sync_error(error)));
        }
    }

    /// Starts the next generation with the members that joined.
    pub(super) fn complete_join(&mut self, now: Now, id: &GroupId) {
        self.timers.cancel(&Timer::Rebalance(id.clone()));
        let Some(group) = self.groups.get(id) else {
            return;
        };
        let missing = group
            .members
            .values()
            .filter(|member| member.awaiting_join.is_none() && member.instance_id.is_none());
        for member in missing.map(|member| member.id.clone()).collect::<Vec<_>>() {
            self.report_missing(now, id, &member, RemovalCause::Delay);
            self.drop_member(id, &member);
        }
        let Some(group) = self.groups.get_mut(id) else {
            return;
        };
        if !group.elect_joined_leader() && !group.members.is_empty() {
            // Only static members are left and none of them has joined: they stay in the group.
            let timeout_ms = group.rebalance_timeout_ms().max(1);
            self.schedule(now, Timer::Rebalance(id.clone()), timeout_ms);
            return;
        }
        group.begin_generation(now);
        if group.state == GroupState::Empty {
            self.histories.complete(now, id, group.generation);
            let record = Record::group_metadata(id, group.to_record(group.assignments()));
            let records = record.map(|record| vec![record]);
            self.append(now, vec![id.clone()], records, Continuation::Nothing, Vec::new());
        } else {
            let must_wait = self.append_static_ids(now, id);
            self.answer_joins(now, id, must_wait);
        }
    }

    /// Writes down the ids under which static members have come back, if that was not done: after a
    /// failure, the next coordinator would fence them, which ends them. Nothing else changes in the
    /// record before there are assignments. Returns whether there was something to write.
    fn append_static_ids(&mut self, now: Now, id: &GroupId) -> bool {
        let stored = self.uncommitted.groups.get(id).zip(self.groups.get(id));
        let renamed = stored.and_then(|(stored, group)| stored.renamed(&group.static_members));
        let Some(renamed) = renamed else {
            return false;
        };
        let records = Record::group_metadata(id, renamed).map(|record| vec![record]);
        self.append(now, vec![id.clone()], records, Continuation::Nothing, Vec::new());
        true
    }

    /// Answers all members of the new generation, when their records are committed if they have to
    /// wait.
    fn answer_joins(&mut self, now: Now, id: &GroupId, must_wait: bool) {
        let Some(group) = self.groups.get_mut(id) else {
            return;
        };
        let timeout_ms = group.rebalance_timeout_ms();
        for member_id in group.members.keys().cloned().collect::<Vec<_>>() {
            let Some(group) = self.groups.get_mut(id) else {
                return;
            };
            if let Some(member) = group.members.get_mut(&member_id) {
                member.is_new = false;
            }
            group.pending_syncs.insert(member_id.clone());
            if let Some(waiter) = group.take_join(member_id.as_str()) {
                let response = Response::Join(group.join_response(&member_id));
                match must_wait {
                    true => self.reply_when_committed(now, waiter, response),
                    false => self.reply(waiter, response),
                }
            }
            self.restart_session(now, id, &member_id);
        }
        self.schedule(now, Timer::Sync(id.clone()), timeout_ms);
    }

    /// Starts the sessions of a group that was loaded. A group over capacity rebalances, so that
    /// its members can commit before some of them are refused. So does one whose record says so.
    pub(crate) fn start_sessions(&mut self, now: Now, id: &GroupId) {
        let Some(group) = self.groups.get(id) else {
            return;
        };
        let is_due = self.uncommitted.groups.get(id).is_some_and(|it| it.is_rebalance_due());
        let is_too_large = group.members.len() > self.config.group_size_max;
        for member_id in group.members.keys().cloned().collect::<Vec<_>>() {
            self.restart_session(now, id, &member_id);
        }
        if is_due || is_too_large {
            let cause = if is_due { Cause::ProtocolChanged } else { Cause::GroupTooLarge };
            self.histories.record(now, id, Trigger::new(cause));
            self.prepare_rebalance(now, id);
        }
    }

    /// Extends the session of a member.
    pub(crate) fn restart_session(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        let member = self.groups.get(id).and_then(|it| it.members.get(member_id));
        if let Some(timeout_ms) = member.map(|member| member.details.timeouts.session_ms()) {
            let session = Timer::Session(id.clone(), member_id.clone());
            self.schedule(now, session, timeout_ms);
        }
    }

    pub(crate) fn schedule(&mut self, now: Now, timer: Timer, delay_ms: u64) {
        let deadline_ms = now.monotonic_ms.saturating_add(delay_ms);
        self.timers.schedule(timer, deadline_ms);
    }
}

impl ClassicGroup {
    /// The answer to a member of the current generation; the leader gets all members.
    pub(super) fn join_response(&self, member_id: &MemberId) -> JoinGroupResponse<'static> {
        let protocol = self.protocol_name.as_deref();
        let members = match self.is_leader(member_id.as_str()) {
            true => self.members.values().map(|it| it.to_join_response(protocol)).collect(),
            false => Vec::new(),
        };
        JoinGroupResponse {
            generation_id: self.generation,
            protocol_type: self.protocol_type.clone().map(Into::into),
            protocol_name: self.protocol_name.clone().map(Into::into),
            leader: self.leader_name().into(),
            member_id: member_id.as_str().to_owned().into(),
            members,
            ..JoinGroupResponse::default()
        }
    }

    pub(super) fn leader_name(&self) -> String {
        let leader = self.leader.as_ref();
        leader.map_or_else(String::new, |leader| leader.as_str().to_owned())
    }
}
