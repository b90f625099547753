//! The decision on a heartbeat: topology, group epoch, target assignment, and the response.
//!
//! Departures from Kafka: a member that waits for tasks gets a short heartbeat interval; and a
//! member that reports other tasks than it should have gets its assignment again, since the
//! response that had it may be lost.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::generated::group::StreamsGroupMetadataValue;
use protocol::generated::group::streams_group_metadata_value::LastAssignmentConfig;
use protocol::generated::streams_group_heartbeat_response::{Status, TaskIds};
use protocol::generated::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use protocol::streams_status::{ASSIGNMENT_DELAYED, MISSING_CLIENT_TAGS, STALE_TOPOLOGY};

use super::assignor::{self, Candidate};
use super::draft::StreamsDraft;
use super::membership::JOIN_EPOCH;
use super::partitioning::Partitioning;
use super::requests::SoftState;
use super::tasks::{Task, Tasks, to_lists};
use super::topology::Topology;
use super::{Member, MemberState};
use crate::groups::config::StreamsGroupSettings;
use crate::groups::history::{Cause, Trigger};
use crate::groups::modern::error::GroupError;
use crate::groups::response::Caller;
use crate::groups::topics::Topics;
use crate::names::MemberId;

/// The heartbeat interval of a member that waits for tasks.
pub const WAITING_INTERVAL_MS: i32 = 1_000;

/// A heartbeat with everything that its decision depends on.
#[derive(Clone, Copy)]
pub(super) struct Heartbeat<'a> {
    pub(super) request: &'a StreamsGroupHeartbeatRequest<'a>,
    pub(super) member_id: &'a MemberId,
    pub(super) owned: Option<&'a Tasks>,
    pub(super) caller: &'a Caller<'a>,
    pub(super) now_ms: i64,
    pub(super) topics: &'a Topics,
    pub(super) settings: &'a StreamsGroupSettings,
    /// Whether the initial rebalance delay is not over.
    pub(super) is_delayed: bool,
}

impl StreamsDraft {
    pub(super) fn heartbeat(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        soft: &mut SoftState,
    ) -> Result<(StreamsGroupHeartbeatResponse<'static>, Arc<Partitioning>), GroupError> {
        let Heartbeat { member_id, owned, .. } = *heartbeat;
        let given = heartbeat.request.topology.as_ref().map(Topology::of_request).transpose()?;
        let was_empty = !self.group.has_members();
        self.admit(heartbeat)?;
        let has_member_changed = self.update_member(heartbeat);
        let topology = self.update_topology(given, was_empty)?;
        let partitioning = soft.partitioning(&topology, heartbeat.topics)?;
        check_owned(&partitioning, &self.group.members[member_id], owned)?;
        soft.update_offsets(heartbeat, &partitioning);
        self.update_epoch(heartbeat, &topology, &partitioning, has_member_changed);
        let delay = self.update_target(heartbeat, &topology, &partitioning, soft);
        let before = self.group.members[member_id].clone();
        if let Some(next) = self.group.reconcile(member_id, owned) {
            self.put_assignment(member_id, &next);
        }
        let mut response = self.response(heartbeat, &before);
        let member = &self.group.members[member_id];
        // Java's client gives a missing source topic two intervals to appear.
        let is_waiting = delay.is_some() || member.current.state == MemberState::Waiting;
        if is_waiting && partitioning.obstacle.is_none() {
            response.heartbeat_interval_ms =
                response.heartbeat_interval_ms.min(WAITING_INTERVAL_MS);
        }
        let (stale, tags) = (stale_status(member, &topology), tags_status(member, heartbeat));
        let statuses = [stale, delay, partitioning.obstacle.clone(), tags];
        response.status = Some(statuses.into_iter().flatten().collect());
        Ok((response, partitioning))
    }

    /// The first member sets the topology. Unlike in Kafka, it may replace that of earlier members.
    fn update_topology(
        &mut self,
        given: Option<Topology>,
        was_empty: bool,
    ) -> Result<Arc<Topology>, GroupError> {
        match (&self.group.topology, given) {
            (None, Some(given)) => self.put_topology(given.record),
            (Some(known), Some(given))
                if was_empty && given.subtopologies() != known.subtopologies() =>
            {
                self.put_topology(given.record);
            }
            (Some(known), Some(given))
                if given.record.epoch > known.record.epoch
                    || given.record.epoch == known.record.epoch
                        && given.subtopologies() != known.subtopologies() =>
            {
                return Err(GroupError::invalid_request("Topology updates are not supported yet."));
            }
            _ => {}
        }
        let topology = self.group.topology.clone();
        topology.ok_or_else(|| GroupError::invalid_request("The group has no topology."))
    }

    fn update_epoch(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        topology: &Topology,
        partitioning: &Partitioning,
        has_member_changed: bool,
    ) {
        let StreamsGroupSettings { standby_count, rack_aware_tags, .. } = heartbeat.settings;
        let configs = [
            ("num.standby.replicas", standby_count.to_string()),
            ("rack.aware.assignment.tags", rack_aware_tags.join(",")),
        ];
        let configs = configs.into_iter().filter(|(_, value)| !value.is_empty());
        let configs =
            configs.map(|(key, value)| LastAssignmentConfig { key: key.to_owned(), value });
        let before = &*self.group.metadata;
        let is_ready = partitioning.obstacle.is_none();
        let metadata = StreamsGroupMetadataValue {
            metadata_hash: partitioning.metadata_hash,
            validated_topology_epoch: if is_ready { topology.record.epoch } else { -1 },
            last_assignment_configs: Some(configs.collect()),
            ..*before
        };
        if !has_member_changed {
            if metadata == *before {
                return;
            }
            let is_of_topics = metadata.last_assignment_configs == before.last_assignment_configs;
            let cause = if is_of_topics { Cause::TopicsChanged } else { Cause::AssignorChanged };
            self.triggers.push(Trigger::new(cause));
        }
        self.bump_epoch(metadata);
    }

    /// Computes the target assignment if the group has a later epoch. Returns the status if that
    /// has to wait.
    fn update_target(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        topology: &Topology,
        partitioning: &Partitioning,
        soft: &SoftState,
    ) -> Option<Status<'static>> {
        let delayed = |reason| {
            let detail = format!("Assignment delayed due to the configured {reason}.");
            Some(Status { status_code: ASSIGNMENT_DELAYED, status_detail: detail.into() })
        };
        let group = self.group.clone();
        // Negative after the clock was set back, which must not delay assignments.
        let since_last_ms = heartbeat.now_ms.saturating_sub(group.target_timestamp_ms);
        if heartbeat.is_delayed {
            return delayed("initial rebalance delay");
        } else if group.target_epoch >= group.metadata.epoch {
            return None;
        } else if !group.targets.is_empty()
            && (0..heartbeat.settings.times.assignment_interval_ms).contains(&since_last_ms)
        {
            return delayed("assignment interval");
        }
        let mut tasks = BTreeMap::new();
        for (id, count) in &partitioning.task_counts {
            let subtopology = topology.subtopology(id.as_str());
            let is_stateful = subtopology.is_some_and(|it| !it.state_changelog_topics.is_empty());
            let task = |partition| (Task { subtopology: id.clone(), partition }, is_stateful);
            tasks.extend((0..*count).map(task));
        }
        let members = group.members.iter().map(|(id, member)| Candidate {
            process: &member.details.process_id,
            previous: group.target_of(id),
            assigned: &member.current.assigned,
            offsets: soft.offsets.get(id).map(|[offsets, _]| offsets),
        });
        let standby_count = heartbeat.settings.standby_count;
        let assignment = assignor::assign(&Vec::from_iter(members), &tasks, standby_count);
        for (id, tasks) in group.members.keys().zip(assignment) {
            if group.targets.get(id).is_none_or(|target| **target != tasks) {
                self.put_target(id, &tasks);
            }
        }
        self.put_target_epoch(heartbeat.now_ms);
        None
    }

    fn response(
        &self,
        heartbeat: &Heartbeat<'_>,
        before: &Member,
    ) -> StreamsGroupHeartbeatResponse<'static> {
        let Heartbeat { request, member_id, owned, settings, .. } = *heartbeat;
        let current = &self.group.members[member_id].current;
        let has_assignment = request.member_epoch == JOIN_EPOCH
            || current.assigned != before.current.assigned
            || owned.is_some_and(|owned| *owned != current.assigned);
        let entry = |_, id: String, partitions| TaskIds { subtopology_id: id.into(), partitions };
        let [active_tasks, standby_tasks, warmup_tasks] = match has_assignment {
            true => to_lists(&current.assigned, entry).map(Some),
            false => [None, None, None],
        };
        let endpoint_information_epoch = self.group.endpoints_epoch();
        let has_endpoints = endpoint_information_epoch != request.endpoint_information_epoch;
        StreamsGroupHeartbeatResponse {
            member_id: member_id.to_string().into(),
            member_epoch: current.epoch,
            heartbeat_interval_ms: settings.times.heartbeat_interval_ms,
            task_offset_interval_ms: settings.task_offset_interval_ms,
            acceptable_recovery_lag: settings.acceptable_recovery_lag,
            active_tasks,
            standby_tasks,
            warmup_tasks,
            endpoint_information_epoch,
            partitions_by_user_endpoint: has_endpoints
                .then(|| self.group.endpoints(heartbeat.topics)),
            ..StreamsGroupHeartbeatResponse::default()
        }
    }
}

/// A member may still hold a task whose partition is gone.
fn check_owned(
    partitioning: &Partitioning,
    member: &Member,
    owned: Option<&Tasks>,
) -> Result<(), GroupError> {
    let mut tasks = owned.filter(|_| partitioning.obstacle.is_none()).into_iter().flatten();
    let Some((_, Task { subtopology, partition })) =
        tasks.find(|it| !partitioning.has_task(&it.1) && !member.current.holds(it))
    else {
        return Ok(());
    };
    Err(GroupError::invalid_request(&match partitioning.task_counts.get(subtopology) {
        None => format!("Subtopology {subtopology} does not exist in the topology."),
        Some(count) => format!(
            "Task {partition} for subtopology {subtopology} is invalid. Number of tasks for this \
             subtopology: {count}"
        ),
    }))
}

fn stale_status(member: &Member, topology: &Topology) -> Option<Status<'static>> {
    let (own, epoch) = (member.details.topology_epoch, topology.record.epoch);
    (own < epoch).then(|| {
        let detail = format!(
            "The member's topology epoch {own} is behind the group's topology epoch {epoch}."
        );
        Status { status_code: STALE_TOPOLOGY, status_detail: detail.into() }
    })
}

fn tags_status(member: &Member, heartbeat: &Heartbeat<'_>) -> Option<Status<'static>> {
    let required = heartbeat.settings.rack_aware_tags.iter().map(String::as_str);
    let missing = required.filter(|tag| member.details.client_tags.iter().all(|it| it.key != *tag));
    let missing = Vec::from_iter(missing).join(", ");
    (heartbeat.caller.api_version >= 1 && !missing.is_empty()).then(|| {
        let detail = format!(
            "Missing required client tags for rack-aware standby assignment: [{missing}]. \
             Configure them via 'client.tag.<tagKey>' in your Streams config."
        );
        Status { status_code: MISSING_CLIENT_TAGS, status_detail: detail.into() }
    })
}
