//! Members that join, stay and leave, among them static ones (KIP-345).
//!
//! Departs from Kafka in that a static member may repeat its join, whose response may be lost.

use protocol::generated::StreamsGroupHeartbeatRequest;
use protocol::generated::group::StreamsGroupMemberMetadataValue;
use protocol::generated::group::streams_group_member_metadata_value::{Endpoint, KeyValue};
use protocol::{Collect, ErrorCode};

use super::draft::StreamsDraft;
use super::heartbeat::Heartbeat;
use super::tasks::Tasks;
use super::{CurrentAssignment, Member, MemberState};
use crate::groups::history::{Cause, Trigger};
use crate::groups::modern::error::GroupError;
use crate::groups::removed_member::RemovalCause;
use crate::names::MemberId;

pub(super) const JOIN_EPOCH: i32 = 0;
/// A static member leaves with it, and keeps its tasks until its session expires.
const STATIC_LEAVE_EPOCH: i32 = -2;

/// Checks the fields of a request.
pub(super) fn check(request: &StreamsGroupHeartbeatRequest<'_>) -> Result<(), GroupError> {
    let is_blank = |text: Option<&str>| text.is_some_and(|text| text.trim().is_empty());
    let (epoch, topology) = (request.member_epoch, request.topology.as_ref());
    let is_joining = epoch == JOIN_EPOCH;
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let has_tasks = lists.map(|list| is_joining && list.as_ref().is_none_or(|it| !it.is_empty()));
    let mut subtopologies = topology.into_iter().flat_map(|it| &it.subtopologies);
    let faults = [
        (
            subtopologies.any(|it| !it.source_topic_regex.is_empty()),
            "Regular expressions for source topics are not supported yet.",
        ),
        (is_blank(Some(&request.member_id)), "MemberId can't be empty."),
        (is_blank(Some(&request.group_id)), "GroupId can't be empty."),
        (is_blank(request.instance_id.as_deref()), "InstanceId can't be empty."),
        (is_blank(request.rack_id.as_deref()), "RackId can't be empty."),
        (
            is_joining && request.rebalance_timeout_ms == -1,
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (has_tasks[0], "ActiveTasks must be empty when (re-)joining."),
        (has_tasks[1], "StandbyTasks must be empty when (re-)joining."),
        (has_tasks[2], "WarmupTasks must be empty when (re-)joining."),
        (is_joining && topology.is_none(), "Topology must be non-null when (re-)joining."),
        (epoch == STATIC_LEAVE_EPOCH && request.instance_id.is_none(), "InstanceId can't be null."),
        (
            lists.iter().any(|list| list.is_some() != lists[0].is_some()),
            "If one task-type is non-null, all must be non-null.",
        ),
        (!is_joining && topology.is_some(), "Topology can only be provided when (re-)joining."),
    ];
    match faults.into_iter().find(|(is_fault, _)| *is_fault) {
        Some((_, message)) => Err(GroupError::invalid_request(message)),
        None if epoch < STATIC_LEAVE_EPOCH => Err(GroupError::invalid_request(&format!(
            "MemberEpoch is {epoch}, but must be greater than or equal to -2."
        ))),
        None => Ok(()),
    }
}

impl StreamsDraft {
    /// Checks that the member may send this heartbeat, and lets it replace a static member.
    pub(super) fn admit(&mut self, heartbeat: &Heartbeat<'_>) -> Result<(), GroupError> {
        let Heartbeat { request, member_id, owned, .. } = *heartbeat;
        if request.member_epoch != JOIN_EPOCH {
            let member = self.known_member(member_id, request.instance_id.as_deref())?;
            return check_epoch(&member.current, request.member_epoch, owned);
        }
        if let Some(instance_id) = request.instance_id.as_deref()
            && let Some(holder) = self.group.instances.get(instance_id).cloned()
        {
            return self.replace_static_member(instance_id, &holder, member_id);
        }
        let (members, size_max) = (&self.group.members, heartbeat.settings.size_max);
        if members.len() >= size_max && !members.contains_key(member_id) {
            let message = format!(
                "The streams group has reached its maximum capacity of {size_max} members."
            );
            return Err(GroupError::new(ErrorCode::GROUP_MAX_SIZE_REACHED, message));
        }
        Ok(())
    }

    /// Records what the member says about itself. Returns whether that needs a new assignment.
    pub(super) fn update_member(&mut self, heartbeat: &Heartbeat<'_>) -> bool {
        let Heartbeat { request, member_id, caller, .. } = *heartbeat;
        let before = self.group.members.get(member_id).map(|member| member.details.clone());
        let new = || StreamsGroupMemberMetadataValue {
            instance_id: None,
            rack_id: None,
            ..Default::default()
        };
        let mut details = before.as_deref().cloned().unwrap_or_else(new);
        (details.client_id, details.client_host) =
            (caller.client_id.into(), caller.client_host.into());
        update_details(&mut details, request);
        let cause = match before {
            Some(before) if *before == details => return false,
            Some(before) => {
                let relevant = |it: &StreamsGroupMemberMetadataValue| {
                    (
                        it.topology_epoch,
                        it.process_id.clone(),
                        it.rack_id.clone(),
                        it.client_tags.clone(),
                    )
                };
                (relevant(&before) != relevant(&details)).then_some(Cause::MemberRejoined)
            }
            None => Some(Cause::MemberJoined),
        };
        self.put_member(member_id, details);
        cause.inspect(|cause| self.add_trigger(*cause, member_id)).is_some()
    }

    pub(super) fn leave(
        &mut self,
        id: &MemberId,
        request: &StreamsGroupHeartbeatRequest<'_>,
        now_ms: i64,
    ) -> Result<(), GroupError> {
        let current = self.known_member(id, request.instance_id.as_deref())?.current.clone();
        if request.member_epoch != STATIC_LEAVE_EPOCH {
            self.remove_member(id, Cause::MemberLeft, now_ms);
            return Ok(());
        }
        // Its successor starts at epoch 0, and may commit for these tasks.
        let away = CurrentAssignment {
            epoch: STATIC_LEAVE_EPOCH,
            previous_epoch: current.previous_epoch,
            state: MemberState::Stable,
            assigned: current.assigned.clone(),
            revoking: Tasks::new(),
            since: current.since.keys().map(|task| (task.clone(), JOIN_EPOCH)).collect_map(),
        };
        self.put_assignment(id, &away);
        Ok(())
    }

    pub(super) fn remove_member(&mut self, id: &MemberId, cause: Cause, now_ms: i64) {
        self.add_trigger(cause, id);
        self.delete_member(id);
        self.bump_epoch((*self.group.metadata).clone());
        if !self.group.has_members() {
            self.put_target_epoch(now_ms);
        }
    }

    pub(super) fn known_member(
        &self,
        id: &MemberId,
        instance_id: Option<&str>,
    ) -> Result<&Member, GroupError> {
        if let Some(instance_id) = instance_id {
            let holder = self.group.instances.get(instance_id).ok_or_else(|| {
                let message = format!("Instance id {instance_id} is unknown.");
                GroupError::new(ErrorCode::UNKNOWN_MEMBER_ID, message)
            })?;
            if holder != id {
                return Err(GroupError::fenced_instance(id.as_str(), instance_id, holder));
            }
        }
        let member = self.group.members.get(id);
        member.ok_or_else(|| GroupError::unknown_member(id.as_str(), self.id.as_str()))
    }

    fn replace_static_member(
        &mut self,
        instance_id: &str,
        holder: &MemberId,
        id: &MemberId,
    ) -> Result<(), GroupError> {
        let Member { details, current } = self.group.members[holder].clone();
        if current.epoch != STATIC_LEAVE_EPOCH {
            let message = format!(
                "Static member {id} with instance id {instance_id} cannot join the group because \
                 the instance id is owned by {holder} member."
            );
            let error = GroupError::new(ErrorCode::UNRELEASED_INSTANCE_ID, message);
            return if holder == id { Ok(()) } else { Err(error) };
        }
        let target = self.group.target_of(holder).clone();
        self.add_trigger(Cause::Removed(RemovalCause::Replacement), holder);
        self.delete_member(holder);
        self.put_member(id, (*details).clone());
        self.put_target(id, &target);
        let (epoch, previous_epoch) = (JOIN_EPOCH, JOIN_EPOCH);
        self.put_assignment(id, &CurrentAssignment { epoch, previous_epoch, ..(*current).clone() });
        Ok(())
    }

    fn add_trigger(&mut self, cause: Cause, id: &MemberId) {
        let details = &self.group.members[id].details;
        self.triggers.push(Trigger::new(cause).with_member(
            id,
            &details.client_id,
            &details.client_host,
        ));
    }
}

/// The previous epoch is accepted from a member that has no task which another may have.
fn check_epoch(
    current: &CurrentAssignment,
    received: i32,
    owned: Option<&Tasks>,
) -> Result<(), GroupError> {
    let CurrentAssignment { epoch, previous_epoch, .. } = current;
    let has_missed_response = received < *epoch
        && received == *previous_epoch
        && owned.is_some_and(|owned| owned.iter().all(|task| current.holds(task)));
    if received == *epoch || has_missed_response {
        return Ok(());
    }
    let relation = if received > *epoch { "greater" } else { "smaller" };
    let message = format!(
        "The streams group member has a {relation} member epoch ({received}) than the one known by \
         the group coordinator ({epoch}). The member must abandon all its partitions and rejoin."
    );
    Err(GroupError::new(ErrorCode::FENCED_MEMBER_EPOCH, message))
}

/// A field that the request leaves out has not changed, except for the endpoint in a join.
fn update_details(
    details: &mut StreamsGroupMemberMetadataValue,
    request: &StreamsGroupHeartbeatRequest<'_>,
) {
    details.instance_id =
        request.instance_id.as_deref().map(Into::into).or(details.instance_id.take());
    details.rack_id = request.rack_id.as_deref().map(Into::into).or(details.rack_id.take());
    if request.rebalance_timeout_ms != -1 {
        details.rebalance_timeout_ms = request.rebalance_timeout_ms;
    }
    if let Some(topology) = &request.topology {
        details.topology_epoch = topology.epoch;
    }
    if let Some(process_id) = &request.process_id {
        details.process_id = process_id.to_string();
    }
    if request.user_endpoint.is_some() || request.member_epoch == JOIN_EPOCH {
        let endpoint = request.user_endpoint.as_ref();
        details.user_endpoint =
            endpoint.map(|it| Endpoint { host: it.host.to_string(), port: it.port });
    }
    if let Some(tags) = &request.client_tags {
        let tags =
            tags.iter().map(|it| KeyValue { key: it.key.to_string(), value: it.value.to_string() });
        details.client_tags = tags.collect();
        details.client_tags.sort_by(|a, b| a.key.cmp(&b.key));
        // Kafka cannot load a record with a repeated key.
        details.client_tags.dedup_by(|a, b| a.key == b.key);
    }
}
