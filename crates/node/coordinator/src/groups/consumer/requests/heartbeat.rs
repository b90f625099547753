//! ConsumerGroupHeartbeat: a member joins, stays or leaves, and gets its partitions.
//!
//! Departs from Kafka where a member was removed and its group has become a classic one since: it
//! gets UNKNOWN_MEMBER_ID and rejoins. Kafka responds with GROUP_ID_NOT_FOUND, which is fatal for
//! Java's consumer, while librdkafka repeats its heartbeat for ever.

use protocol::generated::consumer_group_heartbeat_request::ConsumerGroupHeartbeatRequest;
use protocol::generated::consumer_group_heartbeat_response::ConsumerGroupHeartbeatResponse;
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

use crate::groups::classic::ClassicGroup;
use crate::groups::classic::state::GroupState;
use crate::groups::consumer::ConsumerGroup;
use crate::groups::consumer::draft::Draft;
use crate::groups::consumer::heartbeat::Heartbeat;
use crate::groups::consumer::member::MemberState;
use crate::groups::coordinator::Coordinator;
use crate::groups::modern::error::GroupError;
use crate::groups::response::{Caller, Effects, Response, consumer_heartbeat_error};
use crate::names::{GroupId, MemberId, TopicName};
use crate::record::Record;

/// The records of a heartbeat, before they are encoded, and its answer.
struct Decision {
    /// A classic group without members ends with this heartbeat.
    replaced: Vec<Record>,
    draft: Draft,
    response: ConsumerGroupHeartbeatResponse<'static>,
}

impl Coordinator {
    /// Answers a member of a consumer group. `member_id` is a random one, used if the member has
    /// none; `may_describe` says which topics the sender may see, for regular expressions.
    pub fn handle_consumer_heartbeat(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &ConsumerGroupHeartbeatRequest<'_>,
        member_id: Uuid,
        may_describe: &dyn Fn(&TopicName) -> bool,
    ) -> Effects {
        let id = GroupId::from(&*request.group_id);
        let member_id = match &*request.member_id {
            "" => MemberId::from(member_id.to_string().as_str()),
            member_id => MemberId::from(member_id),
        };
        let times = self.consumer_groups.times_of(&id);
        let heartbeat = Heartbeat {
            request,
            member_id: &member_id,
            client_id: caller.client_id,
            client_host: caller.client_host,
            reason: None,
            classic: None,
            now_ms: now.wall_ms,
            topics: &self.topics,
            are_topics_new: self.are_topics_new(&id),
            may_describe,
            config: &self.consumer_groups.config,
            times: &times,
        };
        match self.decide(&id, caller.api_version, &heartbeat) {
            Err(error) => {
                let response = consumer_heartbeat_error(error.code, error.message);
                self.reply_when_committed(
                    now,
                    caller.waiter(),
                    Response::ConsumerHeartbeat(response),
                );
            }
            Ok(decision) => {
                self.carry_out(now, caller, &id, &member_id, decision);
                if request.member_epoch >= 0 {
                    self.note_topics(&id);
                    self.refresh_pattern_of(now, &id, &member_id, may_describe);
                }
            }
        }
        self.take_effects()
    }

    fn decide(
        &self,
        id: &GroupId,
        api_version: i16,
        heartbeat: &Heartbeat<'_>,
    ) -> Result<Decision, GroupError> {
        heartbeat.check(api_version)?;
        self.check_assignable(id)?;
        let (mut draft, replaced) = self.open_consumer_group(id, heartbeat.request)?;
        let response = match heartbeat.request.member_epoch {
            ..0 => draft.leave(heartbeat)?,
            _ => draft.heartbeat(heartbeat)?,
        };
        Ok(Decision { replaced, draft, response })
    }

    /// The group of a heartbeat; a new one for a member that joins, also in the place of a classic
    /// group without members.
    fn open_consumer_group(
        &self,
        id: &GroupId,
        request: &ConsumerGroupHeartbeatRequest<'_>,
    ) -> Result<(Draft, Vec<Record>), GroupError> {
        let is_joining = request.member_epoch == 0;
        if let Some(group) = self.uncommitted.consumer_group(id.as_str()) {
            return Ok((Draft::new(id.clone(), group.clone()), Vec::new()));
        }
        let refuse = |message| Err(GroupError::new(ErrorCode::GROUP_ID_NOT_FOUND, message));
        let other = || format!("Group {id} is not a consumer group.");
        let new = || Draft::new(id.clone(), ConsumerGroup::default());
        if self.uncommitted.modern_group(id.as_str()).is_some() {
            return refuse(other());
        }
        let Some(group) = self.groups.get(id) else {
            return match request.member_epoch {
                0 => Ok((new(), Vec::new())),
                1.. => refuse(format!("Consumer group {id} not found.")),
                _ => refuse(format!("Group {id} not found.")),
            };
        };
        let may_have_been_its_group =
            group.is_consumer_group() || group.state() == GroupState::Empty;
        match group.state() {
            GroupState::Empty if is_joining => Ok((new(), vec![end_of_classic_group(id)?])),
            _ if is_joining => self.upgrade_group(id, group),
            _ if request.member_epoch > 0 && may_have_been_its_group => {
                Err(former_member_error(id, group, request))
            }
            _ => refuse(other()),
        }
    }

    /// A consumer group with the members of a classic group.
    fn upgrade_group(
        &self,
        id: &GroupId,
        group: &ClassicGroup,
    ) -> Result<(Draft, Vec<Record>), GroupError> {
        let config = &self.consumer_groups.config;
        let reason = if !config.can_upgrade {
            "online upgrade is disabled"
        } else if !group.is_consumer_group() {
            "the group does not use the consumer embedded protocol"
        } else if group.member_count() > config.size_max {
            "the group size exceeds the consumer group maximum size"
        } else {
            match group.to_consumers(&self.topics) {
                Ok(members) => {
                    let mut draft = Draft::new(id.clone(), ConsumerGroup::default());
                    draft.take_over(group.generation(), members);
                    return Ok((draft, vec![end_of_classic_group(id)?]));
                }
                Err(reason) => reason,
            }
        };
        let message =
            format!("Cannot upgrade classic group {id} to consumer group because {reason}.");
        Err(GroupError::new(ErrorCode::GROUP_ID_NOT_FOUND, message))
    }

    fn carry_out(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        id: &GroupId,
        member_id: &MemberId,
        decision: Decision,
    ) {
        let Decision { replaced, draft, response } = decision;
        let parked = vec![(caller.waiter(), Response::ConsumerHeartbeat(response))];
        let Some(member) = draft.group().member(member_id.as_str()) else {
            self.end_consumer_session(id, member_id);
            return self.append_removal(now, id, draft, parked);
        };
        let is_revoking = member.current.state == MemberState::Revoking;
        let before = self.find_member(id, member_id);
        let has_moved = before.is_none_or(|before| before.current != member.current);
        let is_new = !replaced.is_empty();
        if is_new {
            self.retire_group(id);
        }
        self.append_changes(now, id, replaced, draft, parked);
        if is_new {
            self.reconcile_consumer_group(now, id);
        }
        self.restart_consumer_session(now, id, member_id);
        if has_moved || !is_revoking {
            self.finish_step(id, member_id);
        }
        if is_revoking {
            self.await_step(now, id, member_id);
        }
    }
}

/// The error for a member whose group has become a classic one. If it joined again, it would take
/// the place of a successor with its instance id.
fn former_member_error(
    id: &GroupId,
    group: &ClassicGroup,
    request: &ConsumerGroupHeartbeatRequest<'_>,
) -> GroupError {
    let member_id = &*request.member_id;
    if let Some(instance_id) = request.instance_id.as_deref()
        && let Some(holder) = group.holder_of(instance_id)
        && holder.as_str() != member_id
    {
        return GroupError::fenced_instance(member_id, instance_id, holder);
    }
    GroupError::unknown_member(member_id, id.as_str())
}

fn end_of_classic_group(id: &GroupId) -> Result<Record, GroupError> {
    Record::group_tombstone(id).map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR.into())
}
