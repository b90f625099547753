//! JoinGroup: a member joins or rejoins, or gets its id first (KIP-394).
//!
//! Departs from Kafka where a second request of one member overtakes the first: the first is
//! answered REBALANCE_IN_PROGRESS, where Kafka would leave it without an answer.

use protocol::ErrorCode;
use protocol::generated::join_group_request::JoinGroupRequest;
use protocol::time::Now;

use super::ClassicGroup;
use super::member::Member;
use super::state::GroupState;
use crate::groups::classic::member_details::{MemberDetails, Timeouts, protocols_of};
use crate::groups::config::GroupConfig;
use crate::groups::coordinator::Coordinator;
use crate::groups::history::{Cause, Trigger};
use crate::groups::pending::Continuation;
use crate::groups::replicated::modern::{ModernGroup, ModernGroupType};
use crate::groups::response::{Caller, Effects, Response, Waiter, join_error};
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId};
use crate::record::Record;
use crate::waiter::WaiterId;

/// A request with the values derived from it.
pub(super) struct Join<'a> {
    pub(super) group: GroupId,
    pub(super) waiter: Waiter,
    pub(super) caller: &'a Caller<'a>,
    pub(super) request: &'a JoinGroupRequest,
    pub(super) details: MemberDetails,
}

impl Join<'_> {
    pub(super) fn trigger(&self, cause: Cause) -> Trigger {
        Trigger::new(cause).with_reason(self.request.reason.as_deref())
    }
}

impl Coordinator {
    /// Lets a member join its group. Answered when the group has its next generation; `member_uuid`
    /// is a random (version 4) UUID, used if the member needs an id.
    pub fn handle_join(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        member_uuid: u128,
    ) -> Effects {
        let join = Join {
            group: request.group_id.as_str().into(),
            waiter: caller.waiter(),
            caller,
            request,
            details: MemberDetails {
                client_id: caller.client_id.to_owned(),
                client_host: caller.client_host.to_owned(),
                timeouts: Timeouts::of_request(request, caller.api_version),
                protocols: protocols_of(&request.protocols),
            },
        };
        if let Err((member_id, error)) = self.check_join(request) {
            self.refuse_join(&join, member_id, error);
            return self.take_effects();
        }
        if self.has_consumers(&request.group_id) {
            self.leave_new_protocol(now, request);
        }
        if self.has_consumers(&request.group_id) {
            let new_id = new_member_id(&join, member_uuid);
            self.join_consumer_group(now, caller, request, new_id);
            return self.take_effects();
        }
        let is_new_group = !self.groups.contains_key(&join.group);
        if is_new_group {
            let group = ClassicGroup::new(Some(now.wall_ms));
            self.groups.insert(join.group.clone(), group);
        }
        self.join_group(now, &join, member_uuid);
        if is_new_group {
            self.append_new_group(now, &join);
        }
        self.take_effects()
    }

    /// Writes the record of a new group. An empty group of a newer protocol that had the id is
    /// deleted with the same append; its offsets stay.
    fn append_new_group(&mut self, now: Now, join: &Join<'_>) {
        let replaced = self.uncommitted.modern_group(join.group.as_str());
        let mut records = replaced.map_or_else(Vec::new, |group| group.tombstones());
        let empty = ClassicGroup::new(Some(now.wall_ms));
        let record = Record::group_metadata(&join.group, empty.to_record(empty.assignments()));
        let records = record.map(|record| {
            records.push(record);
            records
        });
        let then = Continuation::NewGroup { group: join.group.clone(), waiter: join.waiter.id };
        self.append(now, vec![join.group.clone()], records, then, Vec::new());
    }

    /// Fails the join that created a group whose record could not be written.
    pub(crate) fn fail_first_join(
        &mut self,
        now: Now,
        id: &GroupId,
        waiter: WaiterId,
        error: ErrorCode,
    ) {
        let Some(group) = self.groups.get_mut(id) else {
            return;
        };
        let waiting = group.members.values().find(|member| {
            let joining = member.awaiting_join;
            joining.is_some_and(|joining| joining.id == waiter)
        });
        let Some(member_id) = waiting.map(|member| member.id.clone()) else {
            return;
        };
        if let Some(waiter) = group.take_join(member_id.as_str()) {
            self.reply(waiter, Response::Join(join_error("", error)));
        }
        self.remove_and_rebalance(now, id, &member_id);
    }

    /// Checks the request apart from the members of its group. Errors come with the member id to
    /// answer.
    fn check_join<'a>(&self, request: &'a JoinGroupRequest) -> Result<(), (&'a str, ErrorCode)> {
        let member_id = request.member_id.as_str();
        let config = &self.config;
        let session_timeouts_ms = config.session_timeout_ms_min..=config.session_timeout_ms_max;
        if request.group_id.is_empty() {
            return Err((member_id, ErrorCode::INVALID_GROUP_ID));
        }
        if !session_timeouts_ms.contains(&request.session_timeout_ms) {
            return Err((member_id, ErrorCode::INVALID_SESSION_TIMEOUT));
        }
        self.check_active().map_err(|error| ("", error))?;
        let modern_group = self.uncommitted.modern_group(&request.group_id);
        modern_group
            .map_or(Ok(()), |group| group.check_replaceable())
            .map_err(|error| ("", error))?;
        let is_known = self.groups.contains_key(request.group_id.as_str())
            || self.has_consumers(&request.group_id);
        if !member_id.is_empty() && !is_known {
            return Err((member_id, ErrorCode::UNKNOWN_MEMBER_ID));
        }
        Ok(())
    }

    fn join_group(&mut self, now: Now, join: &Join<'_>, member_uuid: u128) {
        let member_id = join.request.member_id.as_str();
        let Some(group) = self.groups.get(&join.group) else {
            return;
        };
        let held_id = group.held_id(member_id, join.request.group_instance_id.as_deref());
        if !group.has_room_for(held_id, self.config.group_size_max) {
            self.drop_member(&join.group, &member_id.into());
            self.refuse_join(join, "", ErrorCode::GROUP_MAX_SIZE_REACHED);
        } else if !group.supports(&join.request.protocol_type, &join.details.protocols) {
            self.refuse_join(join, member_id, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        } else if member_id.is_empty() {
            self.join_new(now, join, member_uuid);
        } else if group.pending_joins.contains(member_id) {
            match join.request.group_instance_id {
                // Static members get no id before their join.
                Some(_) => self.refuse_join(join, member_id, ErrorCode::UNKNOWN_MEMBER_ID),
                None => self.add_member(now, join, member_id.into()),
            }
        } else {
            match group.validate_member(member_id, join.request.group_instance_id.as_deref()) {
                Ok(member_id) => self.join_again(now, join, &member_id.clone()),
                Err(error) => self.refuse_join(join, member_id, error),
            }
        }
    }

    fn join_new(&mut self, now: Now, join: &Join<'_>, member_uuid: u128) {
        let instance_id = join.request.group_instance_id.as_deref();
        let member_id = new_member_id(join, member_uuid);
        if i16::try_from(member_id.len()).is_err() {
            // No record could hold it.
            return self.refuse_join(join, "", ErrorCode::INVALID_REQUEST);
        }
        let member_id = MemberId::from(member_id.as_str());
        let Some(group) = self.groups.get_mut(&join.group) else {
            return;
        };
        if let Some(instance_id) = instance_id {
            match group.static_members.get(instance_id).cloned() {
                Some(old_id) => self.replace_static_member(now, join, &old_id, member_id),
                None => self.add_member(now, join, member_id),
            }
        } else if join.caller.api_version >= 4 {
            group.pending_joins.insert(member_id.clone());
            let session = Timer::Session(join.group.clone(), member_id.clone());
            self.schedule(now, session, join.details.timeouts.session_ms());
            self.refuse_join(join, member_id.as_str(), ErrorCode::MEMBER_ID_REQUIRED);
        } else {
            self.add_member(now, join, member_id);
        }
    }

    fn add_member(&mut self, now: Now, join: &Join<'_>, member_id: MemberId) {
        let Some(group) = self.groups.get_mut(&join.group) else {
            return;
        };
        if group.members.is_empty() {
            group.protocol_type = Some(join.request.protocol_type.clone());
        }
        if let Some(delay) = &mut group.initial_delay {
            delay.new_member_added = true;
        }
        group.add(Member {
            id: member_id.clone(),
            instance_id: join.request.group_instance_id.as_deref().map(str::to_owned),
            details: join.details.clone(),
            assignment: Vec::new(),
            is_new: true,
            awaiting_join: Some(join.waiter),
            awaiting_sync: None,
        });
        self.record_cause(now, &join.group, &member_id, join.trigger(Cause::MemberJoined));
        let session = Timer::Session(join.group.clone(), member_id);
        self.schedule(now, session, GroupConfig::NEW_MEMBER_JOIN_TIMEOUT_MS);
        self.prepare_or_complete(now, &join.group);
    }

    fn join_again(&mut self, now: Now, join: &Join<'_>, member_id: &MemberId) {
        let Some(group) = self.groups.get(&join.group) else {
            return;
        };
        let member = group.members.get(member_id);
        let is_unchanged =
            member.is_some_and(|member| member.details.protocols == join.details.protocols);
        let is_leader = group.is_leader(member_id.as_str());
        match group.state {
            GroupState::CompletingRebalance if is_unchanged => {
                // The answer was lost: it is repeated.
                let response = group.join_response(member_id);
                self.reply(join.waiter, Response::Join(response));
            }
            GroupState::Stable if is_unchanged && !is_leader => {
                let response = group.join_response(member_id);
                self.reply(join.waiter, Response::Join(response));
            }
            GroupState::PreparingRebalance => {
                self.update_member(join, member_id);
                self.complete_if_all_joined(now, &join.group);
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                let before = group.subscription_of(member_id);
                self.update_member(join, member_id);
                let group = self.groups.get(&join.group);
                let cause = match group.and_then(|it| it.subscription_of(member_id)) == before {
                    true => Cause::MemberRejoined,
                    false => Cause::SubscriptionChanged,
                };
                self.record_cause(now, &join.group, member_id, join.trigger(cause));
                self.prepare_rebalance(now, &join.group);
            }
            GroupState::Empty | GroupState::Dead => {
                self.refuse_join(join, member_id.as_str(), ErrorCode::UNKNOWN_MEMBER_ID);
            }
        }
    }

    /// Takes over what a member says about itself now, and lets it wait.
    pub(super) fn update_member(&mut self, join: &Join<'_>, member_id: &MemberId) {
        let Some(group) = self.groups.get_mut(&join.group) else {
            return;
        };
        group.update(member_id.as_str(), join.details.clone());
        if let Some(before) = group.await_join(member_id.as_str(), join.waiter) {
            let response = join_error(member_id.as_str(), ErrorCode::REBALANCE_IN_PROGRESS);
            self.reply(before, Response::Join(response));
        }
    }

    fn refuse_join(&mut self, join: &Join<'_>, member_id: &str, error: ErrorCode) {
        self.reply(join.waiter, Response::Join(join_error(member_id, error)));
    }
}

impl ModernGroup<'_> {
    /// Checks that a classic member can join the group, or that a classic group may take its id.
    fn check_replaceable(&self) -> Result<(), ErrorCode> {
        match self.group_type() {
            ModernGroupType::Streams if self.has_members() => {
                Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL)
            }
            ModernGroupType::Consumer | ModernGroupType::Streams => Ok(()),
            ModernGroupType::Share => Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL),
        }
    }
}

impl ClassicGroup {
    /// The id under which the group has the member that joins. A static one that comes back without
    /// its id takes the place that it has, and needs no room in a full group; Kafka refuses it,
    /// after which Java's consumer ends.
    fn held_id<'a>(&'a self, member_id: &'a str, instance_id: Option<&str>) -> &'a str {
        let instance_id = instance_id.filter(|_| member_id.is_empty());
        let held = instance_id.and_then(|instance_id| self.static_members.get(instance_id));
        held.map_or(member_id, MemberId::as_str)
    }

    /// Whether there is room for the member. During a rebalance only waiting members count, so that
    /// a group over capacity shrinks to those that joined first.
    fn has_room_for(&self, member_id: &str, size_max: usize) -> bool {
        match self.state {
            GroupState::Empty | GroupState::Dead => true,
            GroupState::PreparingRebalance => {
                self.is_awaiting_join(member_id) || self.awaiting_join_count < size_max
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                self.members.contains_key(member_id) || self.members.len() < size_max
            }
        }
    }
}

fn new_member_id(join: &Join<'_>, member_uuid: u128) -> String {
    let instance_id = join.request.group_instance_id.as_deref();
    let prefix = instance_id.unwrap_or(join.caller.client_id);
    format!("{prefix}-{}", java_uuid(member_uuid))
}

/// A UUID in Java's text form.
fn java_uuid(uuid: u128) -> String {
    let digits = format!("{uuid:032x}");
    let parts = [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]];
    parts.join("-")
}
