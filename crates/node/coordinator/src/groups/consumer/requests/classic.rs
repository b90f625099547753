//! JoinGroup, SyncGroup, Heartbeat and LeaveGroup of members of a consumer group that use the
//! classic protocol.
//!
//! Departs from Kafka in that their heartbeats also have the topics compared and the target
//! assignment computed: in a group without members of the new protocol nobody else would.

use protocol::generated::consumer_group_heartbeat_request::{
    ConsumerGroupHeartbeatRequest, TopicPartitions,
};
use protocol::generated::group::consumer_group_member_metadata_value::{
    ClassicMemberMetadata, ClassicProtocol,
};
use protocol::generated::heartbeat_request::HeartbeatRequest;
use protocol::generated::join_group_request::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::generated::join_group_response::JoinGroupResponse;
use protocol::generated::leave_group_request::{LeaveGroupRequest, MemberIdentity};
use protocol::generated::leave_group_response::{LeaveGroupResponse, MemberResponse};
use protocol::generated::sync_group_request::SyncGroupRequest;
use protocol::generated::sync_group_response::SyncGroupResponse;
use protocol::time::Now;
use protocol::{Collect, ErrorCode};

use crate::groups::classic::ClassicGroup;
use crate::groups::consumer::ConsumerGroup;
use crate::groups::consumer::classic_members::{partitions_by_id, read_subscription};
use crate::groups::consumer::draft::Draft;
use crate::groups::consumer::heartbeat::Heartbeat;
use crate::groups::consumer::leave::Leaving;
use crate::groups::consumer::member::{Member, MemberState};
use crate::groups::consumer::state::ConsumerGroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::history::Cause;
use crate::groups::response::{Caller, Response, heartbeat, join_error, sync_error};
use crate::groups::timer::Timer;
use crate::groups::topic_partition::indexes_by_topic;
use crate::names::{GroupId, MemberId};

impl Coordinator {
    /// Whether requests of the classic protocol for the group go to a consumer group. An empty one
    /// is replaced when a classic member joins.
    pub(crate) fn has_consumers(&self, id: &str) -> bool {
        self.check_active().is_ok()
            && self.uncommitted.consumer_group(id).is_some_and(|group| group.has_members())
    }

    /// Makes a consumer group a classic one before a static member joins it that was the last to
    /// use the new protocol. The others do not notice, unless there is something to assign.
    pub(crate) fn leave_new_protocol(&mut self, now: Now, request: &JoinGroupRequest) {
        let id = GroupId::from(request.group_id.as_str());
        let Some((mut draft, member_id)) = self.find_returning(&id, request) else {
            return;
        };
        draft.update_epoch(&self.topics, false);
        let classic = classic_metadata(request);
        let is_reconciled = draft.change_protocol(&member_id, classic);
        let is_settled = is_reconciled && draft.group().state() == ConsumerGroupState::Stable;
        // The leader looks out for new partitions, and no other member would hear that it is one.
        let leader = is_settled.then_some(&member_id);
        if let Some(classic_group) = self.classic_successor(now, &id, &draft, leader) {
            self.append_classic_group(now, &id, draft, classic_group, Vec::new());
        }
    }

    /// The group and the static member that joins it anew with the classic protocol, if it has used
    /// the other one.
    fn find_returning(
        &self,
        id: &GroupId,
        request: &JoinGroupRequest,
    ) -> Option<(Draft, MemberId)> {
        let instance_id = request.group_instance_id.as_deref()?;
        let names = request.protocols.iter().map(|offered| offered.name.as_str()).collect_set();
        let group = self.uncommitted.consumer_group(id.as_str())?;
        let (member_id, member) = group.find_member("", Some(instance_id)).ok()?;
        let may_join = request.member_id.is_empty()
            && request.protocol_type == ClassicGroup::CONSUMER_PROTOCOL_TYPE
            && group.supports_one_of(&names);
        let is_returning =
            may_join && !member.uses_classic_protocol() && self.check_assignable(id).is_ok();
        is_returning.then(|| (Draft::new(id.clone(), group.clone()), member_id.clone()))
    }

    /// Lets a member join a consumer group. It gets its assignment with its next request, as a
    /// member that is not the leader.
    pub(crate) fn join_consumer_group(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        new_id: String,
    ) {
        let id = GroupId::from(request.group_id.as_str());
        let member_id = match request.member_id.as_str() {
            "" => new_id.as_str(),
            member_id => member_id,
        };
        let member_id = MemberId::from(member_id);
        let response = match self.join_consumers(now, caller, request, &id, &member_id) {
            Ok((draft, response)) => {
                self.finish_step(&id, &member_id);
                let parked = vec![(caller.waiter(), Response::Join(response))];
                self.append_changes(now, &id, Vec::new(), draft, parked);
                self.note_topics(&id);
                self.restart_consumer_session(now, &id, &member_id);
                return self.await_step(now, &id, &member_id);
            }
            Err(ErrorCode::MEMBER_ID_REQUIRED) => {
                let session = Timer::ConsumerSession(id, member_id.clone());
                self.schedule(now, session, u64::try_from(request.session_timeout_ms).unwrap_or(0));
                join_error(member_id.as_str(), ErrorCode::MEMBER_ID_REQUIRED)
            }
            Err(error) => join_error(&request.member_id, error),
        };
        self.reply_when_committed(now, caller.waiter(), Response::Join(response));
    }

    fn join_consumers(
        &self,
        now: Now,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        id: &GroupId,
        member_id: &MemberId,
    ) -> Result<(Draft, JoinGroupResponse<'static>), ErrorCode> {
        self.check_assignable(id)?;
        let group = self.uncommitted.consumer_group(id.as_str());
        let group = group.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let first = self.check_join_of_classic(caller, request, group)?;
        let instance_id = request.group_instance_id.as_deref();
        let (subscription, _) =
            read_subscription(&first.metadata).ok_or(ErrorCode::INCONSISTENT_GROUP_PROTOCOL)?;
        let owned = subscription.owned_partitions.iter();
        let owned = owned.map(|each| (each.topic.as_str(), each.partitions.as_slice()));
        let owned = partitions_by_id(owned, &self.topics);
        // It has not heard yet that it was removed, and reads on. Told so, most clients give
        // that up. franz-go comes back with a new id, and gives up what its sync does not assign.
        let session = Timer::ConsumerSession(id.clone(), member_id.clone());
        let is_removed = group.member(member_id.as_str()).is_none()
            && !request.member_id.is_empty()
            && !self.timers.is_scheduled(&session);
        if is_removed && !owned.is_empty() {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        let owned = indexes_by_topic(&owned).into_iter();
        let owned = owned.map(|(topic_id, partitions)| TopicPartitions { topic_id, partitions });
        let rack_id = subscription.rack_id.filter(|rack_id| !rack_id.is_empty());
        let joined = ConsumerGroupHeartbeatRequest {
            instance_id: instance_id.map(Into::into),
            rack_id: rack_id.map(Into::into),
            rebalance_timeout_ms: match caller.api_version {
                0 => request.session_timeout_ms,
                _ => request.rebalance_timeout_ms,
            },
            subscribed_topic_names: Some(subscription.topics.into_iter().map(Into::into).collect()),
            subscribed_topic_regex: Some("".into()),
            topic_partitions: Some(owned.collect()),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let classic = classic_metadata(request);
        let times = self.consumer_groups.times_of(id);
        let heartbeat = Heartbeat {
            request: &joined,
            member_id,
            client_id: caller.client_id,
            client_host: caller.client_host,
            reason: request.reason.as_deref(),
            classic: Some(&classic),
            now_ms: now.wall_ms,
            topics: &self.topics,
            are_topics_new: self.are_topics_new(id),
            may_describe: &|_| false,
            config: &self.consumer_groups.config,
            times: &times,
        };
        let mut draft = Draft::new(id.clone(), group.clone());
        let response = draft.heartbeat(&heartbeat).map_err(|error| error.code)?;
        let response = JoinGroupResponse {
            generation_id: response.member_epoch,
            protocol_type: Some(ClassicGroup::CONSUMER_PROTOCOL_TYPE.into()),
            protocol_name: Some(first.name.clone().into()),
            member_id: member_id.as_str().to_owned().into(),
            ..JoinGroupResponse::default()
        };
        Ok((draft, response))
    }

    /// Checks a join before it counts as a heartbeat; returns the protocol that the member prefers.
    fn check_join_of_classic<'a>(
        &self,
        caller: &Caller<'_>,
        request: &'a JoinGroupRequest,
        group: &ConsumerGroup,
    ) -> Result<&'a JoinGroupRequestProtocol, ErrorCode> {
        let config = &self.consumer_groups.config;
        let names = request.protocols.iter().map(|offered| offered.name.as_str()).collect_set();
        let can_join = (config.can_upgrade || config.can_downgrade)
            && request.protocol_type == ClassicGroup::CONSUMER_PROTOCOL_TYPE
            && group.supports_one_of(&names);
        let first = request.protocols.first().filter(|_| can_join);
        let first = first.ok_or(ErrorCode::INCONSISTENT_GROUP_PROTOCOL)?;
        let instance_id = request.group_instance_id.as_deref();
        if request.member_id.is_empty() && instance_id.is_none() && caller.api_version >= 4 {
            return Err(ErrorCode::MEMBER_ID_REQUIRED);
        }
        if instance_id.is_some() && !request.member_id.is_empty() {
            group.find_classic(&request.member_id, instance_id)?;
        }
        Ok(first)
    }

    /// Answers a member with its current assignment.
    pub(crate) fn sync_with_consumer_group(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &SyncGroupRequest,
    ) {
        let id = GroupId::from(request.group_id.as_str());
        let response = match self.sync_consumer(&id, request) {
            Ok((member_id, assignment)) => {
                self.finish_step(&id, &member_id);
                self.restart_consumer_session(now, &id, &member_id);
                SyncGroupResponse {
                    protocol_type: request.protocol_type.clone().map(Into::into),
                    protocol_name: request.protocol_name.clone().map(Into::into),
                    assignment: assignment.into(),
                    ..SyncGroupResponse::default()
                }
            }
            Err(error) => sync_error(error),
        };
        self.reply_when_committed(now, caller.waiter(), Response::Sync(response));
    }

    fn sync_consumer(
        &self,
        id: &GroupId,
        request: &SyncGroupRequest,
    ) -> Result<(MemberId, Vec<u8>), ErrorCode> {
        // Java's consumer ends when it is told that the group loads.
        self.check_assignable(id).map_err(|_| ErrorCode::REBALANCE_IN_PROGRESS)?;
        let group = self.uncommitted.consumer_group(id.as_str());
        let group = group.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let instance_id = request.group_instance_id.as_deref();
        let (member_id, member) = group.find_classic(&request.member_id, instance_id)?;
        check_generation(member, request.generation_id)?;
        let first = member.classic().and_then(|classic| classic.supported_protocols.first());
        let known = first.map(|protocol| protocol.name.as_str());
        let told_type = request.protocol_type.as_deref();
        if told_type.is_some_and(|told| told != ClassicGroup::CONSUMER_PROTOCOL_TYPE)
            || request.protocol_name.as_deref().is_some_and(|told| Some(told) != known)
        {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        }
        // One that has to give up partitions has to know which, and joins again then.
        if member.current.state != MemberState::Revoking
            && group.has_to_join_again(member_id, member)
        {
            return Err(ErrorCode::REBALANCE_IN_PROGRESS);
        }
        let assignment = group.classic_assignment(member, &self.topics);
        let assignment = assignment.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        Ok((member_id.clone(), assignment))
    }

    /// Extends the session of a member, and tells it when to join again.
    pub(crate) fn heartbeat_to_consumer_group(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &HeartbeatRequest,
    ) {
        let id = GroupId::from(request.group_id.as_str());
        let group = self.uncommitted.consumer_group(id.as_str());
        let instance_id = request.group_instance_id.as_deref();
        let member = group.ok_or(ErrorCode::UNKNOWN_MEMBER_ID).and_then(|group| {
            let (member_id, member) = group.find_classic(&request.member_id, instance_id)?;
            check_generation(member, request.generation_id)?;
            Ok((member_id.clone(), group.clone()))
        });
        let error = match member {
            Err(error) => error,
            Ok((member_id, group)) => {
                self.restart_consumer_session(now, &id, &member_id);
                let mut draft = Draft::new(id.clone(), group);
                if self.are_topics_known {
                    if self.are_topics_new(&id) {
                        draft.update_epoch(&self.topics, false);
                        self.note_topics(&id);
                    }
                    let config = &self.consumer_groups.config;
                    draft.compute_target(now.wall_ms, &self.topics, config);
                }
                let group = draft.group();
                let member = group.member(member_id.as_str());
                let is_due = member.is_some_and(|it| group.has_to_join_again(&member_id, it));
                self.append_changes(now, &id, Vec::new(), draft, Vec::new());
                if is_due {
                    self.await_step(now, &id, &member_id);
                }
                if is_due { ErrorCode::REBALANCE_IN_PROGRESS } else { ErrorCode::NONE }
            }
        };
        self.reply_when_committed(now, caller.waiter(), Response::Heartbeat(heartbeat(error)));
    }

    /// Removes members, whichever protocol they use: tools send this request for all groups.
    pub(crate) fn leave_consumer_group(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &LeaveGroupRequest,
    ) {
        let id = GroupId::from(request.group_id.as_str());
        let only =
            [MemberIdentity { member_id: request.member_id.clone(), ..MemberIdentity::default() }];
        let leaving = match caller.api_version {
            ..3 => &only[..],
            _ => request.members.as_slice(),
        };
        let mut left = Leaving::new();
        let mut response = LeaveGroupResponse::default();
        for member in leaving {
            let group = self.uncommitted.consumer_group(id.as_str());
            let instance_id = member.group_instance_id.as_deref();
            let found = group.ok_or(ErrorCode::UNKNOWN_MEMBER_ID);
            let found = found.and_then(|it| it.find_member(&member.member_id, instance_id));
            let found = found.map(|(member_id, _)| member_id.clone());
            let found = found.and_then(|found| match left.contains_key(&found) {
                true => Err(ErrorCode::UNKNOWN_MEMBER_ID),
                false => Ok(found),
            });
            response.members.push(MemberResponse {
                member_id: member.member_id.clone().into(),
                group_instance_id: member.group_instance_id.clone().map(Into::into),
                error_code: found.as_ref().err().copied().unwrap_or(ErrorCode::NONE),
            });
            left.extend(found.map(|member_id| (member_id, member.reason.as_deref())));
        }
        if caller.api_version < 3 {
            let member = response.members.pop();
            response.error_code = member.map_or(ErrorCode::NONE, |member| member.error_code);
        }
        let response = Response::Leave(response);
        match left.is_empty() {
            true => self.reply_when_committed(now, caller.waiter(), response),
            false => {
                let parked = vec![(caller.waiter(), response)];
                self.remove_consumers(now, &id, &left, Cause::MemberLeft, parked);
            }
        }
    }
}

fn classic_metadata(request: &JoinGroupRequest) -> ClassicMemberMetadata {
    let protocols = request.protocols.iter().map(|offered| ClassicProtocol {
        name: offered.name.clone(),
        metadata: offered.metadata.clone(),
    });
    ClassicMemberMetadata {
        session_timeout_ms: request.session_timeout_ms,
        supported_protocols: protocols.collect(),
    }
}

fn check_generation(member: &Member, generation: i32) -> Result<(), ErrorCode> {
    match generation == member.current.epoch {
        true => Ok(()),
        false => Err(ErrorCode::ILLEGAL_GENERATION),
    }
}
