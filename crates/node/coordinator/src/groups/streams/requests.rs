//! Requests of streams groups, the deadlines of their members, and the state that is not stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::Collect;
use protocol::generated::create_topics_request::CreatableTopic;
use protocol::generated::streams_group_heartbeat_response::Status;
use protocol::generated::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    StreamsGroupTopologyDescriptionUpdateRequest,
};
use protocol::streams_status::SHUTDOWN_APPLICATION;
use protocol::time::Now;

use super::draft::StreamsDraft;
use super::heartbeat::Heartbeat;
pub use super::heartbeat::WAITING_INTERVAL_MS;
use super::membership::{self, JOIN_EPOCH};
use super::partitioning::Partitioning;
use super::tasks::{self, TaskOffsets};
use super::topology::Topology;
use super::{MemberState, StreamsGroup};
use crate::groups::classic::state::GroupState;
use crate::groups::config::StreamsGroupSettings;
use crate::groups::coordinator::Coordinator;
use crate::groups::history::Cause;
use crate::groups::modern::error::GroupError;
use crate::groups::pending::Continuation;
use crate::groups::removed_member::{RemovalCause, RemovedMember};
use crate::groups::response::{Caller, Effects, Response, Waiter, streams_heartbeat_error};
use crate::groups::timer::Timer;
use crate::groups::topics::Topics;
use crate::names::{GroupId, MemberId};

/// The time after which another member is asked for a description that has not come.
const DESCRIPTION_RETRY_MS: u64 = 60_000;

/// The response to a heartbeat, and the internal topics that the caller has to create.
pub type StreamsHeartbeat = (StreamsGroupHeartbeatResponse<'static>, Vec<CreatableTopic<'static>>);

/// The state of a group with members that a new coordinator does not inherit.
#[derive(Debug, Default)]
pub(crate) struct SoftState {
    /// With the topology and the version of the topics that it follows from.
    partitioning: Option<(Arc<Topology>, i64, Arc<Partitioning>)>,
    /// The offsets and the end offsets that each member has reported.
    pub(super) offsets: BTreeMap<MemberId, [TaskOffsets; 2]>,
    /// The member that has requested the shutdown of the application.
    shutdown_requester: Option<MemberId>,
    /// Whether a member has sent its description. The stored one may be of an earlier deployment.
    is_described: bool,
    /// The time from which a member may be asked for it, on the monotonic clock.
    description_due_ms: u64,
}

impl SoftState {
    fn note_shutdown(&mut self, request: &StreamsGroupHeartbeatRequest<'_>) {
        if request.shutdown_application {
            self.shutdown_requester.get_or_insert_with(|| MemberId::from(&*request.member_id));
        }
    }

    pub(super) fn partitioning(
        &mut self,
        topology: &Arc<Topology>,
        topics: &Topics,
    ) -> Result<Arc<Partitioning>, GroupError> {
        if let Some((known, version, partitioning)) = &self.partitioning
            && Arc::ptr_eq(known, topology)
            && *version == topics.version()
        {
            return Ok(Arc::clone(partitioning));
        }
        let partitioning = Arc::new(Partitioning::new(topology, topics)?);
        self.partitioning =
            Some((Arc::clone(topology), topics.version(), Arc::clone(&partitioning)));
        Ok(partitioning)
    }

    /// Keeps only the offsets of tasks that exist, which bounds the memory.
    pub(super) fn update_offsets(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        partitioning: &Partitioning,
    ) {
        let reported = [&heartbeat.request.task_offsets, &heartbeat.request.task_end_offsets];
        for (index, reported) in reported.into_iter().enumerate() {
            if let Some(reported) = reported {
                let offsets =
                    tasks::offsets(reported).filter(|(task, _)| partitioning.has_task(task));
                self.offsets.entry(heartbeat.member_id.clone()).or_default()[index] =
                    offsets.collect_map();
            }
        }
    }

    /// Adds the shutdown request, and the request for a description.
    fn complete(
        &mut self,
        now: Now,
        api_version: i16,
        response: &mut StreamsGroupHeartbeatResponse<'_>,
    ) {
        if let Some(requester) = &self.shutdown_requester {
            let detail = format!(
                "Streams group member {requester} encountered a fatal error and requested a \
                 shutdown for the entire application."
            );
            let status = Status { status_code: SHUTDOWN_APPLICATION, status_detail: detail.into() };
            response.status.get_or_insert_default().push(status);
        }
        if api_version >= 1 && !self.is_described && now.monotonic_ms >= self.description_due_ms {
            response.topology_description_required = true;
            self.description_due_ms = now.monotonic_ms.saturating_add(DESCRIPTION_RETRY_MS);
        }
    }
}

impl Coordinator {
    /// Sets the session of a loaded member until it sends a heartbeat:
    /// `group.streams.max.session.timeout.ms`.
    pub fn configure_streams_groups(&mut self, session_timeout_ms_max: u64) {
        self.streams_session_ms_max = session_timeout_ms_max;
    }

    /// Responds to a member of a streams group, which has these `settings`.
    pub fn handle_streams_heartbeat(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &StreamsGroupHeartbeatRequest<'_>,
        settings: &StreamsGroupSettings,
    ) -> Effects {
        let (id, member_id) =
            (GroupId::from(&*request.group_id), MemberId::from(&*request.member_id));
        let mut soft = self.streams_groups.remove(&id).unwrap_or_default();
        let decided = self.decide_streams_heartbeat(now, caller, request, settings, &mut soft);
        self.streams_groups.insert(id.clone(), soft);
        match decided {
            Ok((draft, decision)) => {
                let parked = (caller.waiter(), Response::StreamsHeartbeat(decision));
                self.append_streams_draft(now, draft, Some(parked));
                let timeout_ms =
                    (request.member_epoch >= 0).then_some(settings.times.session_timeout_ms);
                self.update_streams_deadlines(now, &id, &member_id, timeout_ms);
            }
            Err(error) => {
                let response = streams_heartbeat_error(error.code, error.message);
                self.reply_when_committed(now, caller.waiter(), response);
                self.drop_soft_state_if_empty(&id);
            }
        }
        self.take_effects()
    }

    /// Stores the description of a group's topology.
    pub fn update_topology_description(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &StreamsGroupTopologyDescriptionUpdateRequest<'_>,
    ) -> Effects {
        let id = GroupId::from(&*request.group_id);
        let opened = self.check_known(id.as_str()).map_err(GroupError::from);
        let decided = opened
            .and_then(|()| self.open_streams_group(&id, false))
            .and_then(|mut draft| draft.update_description(request).map(|()| draft));
        match decided {
            Ok(draft) => {
                self.streams_groups.entry(id).or_default().is_described = true;
                let parked = (caller.waiter(), Response::TopologyDescription(Ok(())));
                self.append_streams_draft(now, draft, Some(parked));
            }
            Err(error) => {
                let response = Response::TopologyDescription(Err(error));
                self.reply_when_committed(now, caller.waiter(), response);
            }
        }
        self.take_effects()
    }

    /// Starts the deadlines of all members in the log.
    pub(crate) fn start_streams_sessions(&mut self, now: Now) {
        for id in self.uncommitted.streams_groups.keys().cloned().collect::<Vec<_>>() {
            self.reconcile_streams_group(now, &id);
        }
    }

    /// Gives deadlines to members that have none: they were loaded, or records that removed them
    /// have failed.
    pub(crate) fn reconcile_streams_group(&mut self, now: Now, id: &GroupId) {
        let group = self.uncommitted.streams_groups.get(id).cloned();
        for member_id in group.iter().flat_map(|group| group.members.keys()) {
            self.update_streams_deadlines(now, id, member_id, None);
        }
        // The description may have been among the failed records.
        if let Some(soft) = self.streams_groups.get_mut(id) {
            soft.is_described = false;
        }
        self.drop_soft_state_if_empty(id);
    }

    /// The session of a member, or its time to revoke tasks, is over.
    pub(crate) fn expire_streams_member(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
        cause: RemovalCause,
    ) {
        let Ok(mut draft) = self.open_streams_group(id, false) else {
            return;
        };
        let Some(member) = draft.group.members.get(member_id) else {
            return;
        };
        self.report_removal(RemovedMember {
            group: id.clone(),
            member: member_id.clone(),
            client_id: member.details.client_id.clone(),
            client_host: member.details.client_host.clone(),
            cause,
        });
        draft.remove_member(member_id, Cause::Removed(cause), now.wall_ms);
        self.append_streams_draft(now, draft, None);
    }

    fn decide_streams_heartbeat(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &StreamsGroupHeartbeatRequest<'_>,
        settings: &StreamsGroupSettings,
        soft: &mut SoftState,
    ) -> Result<(StreamsDraft, StreamsHeartbeat), GroupError> {
        membership::check(request)?;
        let (id, member_id) =
            (GroupId::from(&*request.group_id), MemberId::from(&*request.member_id));
        self.check_assignable(&id)?;
        let mut draft = self.open_streams_group(&id, request.member_epoch == JOIN_EPOCH)?;
        let (mut response, missing_topics) = if request.member_epoch < JOIN_EPOCH {
            // As in Kafka, the request counts even if the member has been removed.
            soft.note_shutdown(request);
            draft.leave(&member_id, request, now.wall_ms)?;
            let response = StreamsGroupHeartbeatResponse {
                member_id: member_id.to_string().into(),
                member_epoch: request.member_epoch,
                status: Some(Vec::new()),
                ..StreamsGroupHeartbeatResponse::default()
            };
            (response, Vec::new())
        } else {
            let delay = Timer::InitialDelay(id.clone());
            let begins_delay = !draft.group.has_members() && settings.initial_delay_ms > 0;
            let owned = tasks::owned(request);
            let epoch_before = draft.group.members.get(&member_id).map(|it| it.current.epoch);
            let heartbeat = Heartbeat {
                request,
                member_id: &member_id,
                owned: owned.as_ref(),
                caller,
                now_ms: now.wall_ms,
                topics: &self.topics,
                settings,
                is_delayed: begins_delay || self.timers.is_scheduled(&delay),
            };
            let (response, partitioning) = draft.heartbeat(&heartbeat, soft)?;
            // A further revocation has a timeout of its own.
            if epoch_before != Some(response.member_epoch) {
                self.timers.cancel(&Timer::StreamsRevocation(id.clone(), member_id.clone()));
            }
            if begins_delay {
                self.schedule(now, delay, settings.initial_delay_ms);
            }
            (response, partitioning.missing_topics.clone())
        };
        if request.member_epoch >= JOIN_EPOCH {
            soft.note_shutdown(request);
            soft.complete(now, caller.api_version, &mut response);
        }
        Ok((draft, (response, missing_topics)))
    }

    /// A draft of the group, or of a new one if `may_create` is set and the id is free.
    fn open_streams_group(
        &self,
        id: &GroupId,
        may_create: bool,
    ) -> Result<StreamsDraft, GroupError> {
        if let Some(group) = self.uncommitted.streams_groups.get(id) {
            return Ok(StreamsDraft::new(id.clone(), group.clone()));
        }
        let is_modern = self.uncommitted.modern_group(id.as_str()).is_some();
        match self.groups.get(id).map(|group| group.state()) {
            None if may_create && !is_modern => {
                Ok(StreamsDraft::new(id.clone(), StreamsGroup::default()))
            }
            Some(GroupState::Empty) if may_create => {
                Ok(StreamsDraft::replacing_classic_group(id.clone()))
            }
            classic => {
                Err(GroupError::not_found("streams", id.as_str(), is_modern || classic.is_some()))
            }
        }
    }

    /// Writes the records of a decision. The response waits for them, or for the records that it is
    /// based on if there are none.
    fn append_streams_draft(
        &mut self,
        now: Now,
        mut draft: StreamsDraft,
        parked: Option<(Waiter, Response)>,
    ) {
        let id = draft.id.clone();
        for member_id in draft.removed.drain(..) {
            self.streams_groups.get_mut(&id).and_then(|soft| soft.offsets.remove(&member_id));
            self.timers.cancel(&Timer::StreamsSession(id.clone(), member_id.clone()));
            self.timers.cancel(&Timer::StreamsRevocation(id.clone(), member_id));
        }
        for trigger in draft.triggers.drain(..) {
            self.histories.record(now, &id, trigger);
        }
        let epoch = self.uncommitted.streams_groups.get(&id).map(|group| group.metadata.epoch);
        self.events().streams_group_epochs += u64::from(epoch != Some(draft.group.metadata.epoch));
        let records = draft.into_records();
        if !records.as_ref().is_ok_and(Vec::is_empty) {
            self.forget_group(&id);
            self.append(
                now,
                vec![id.clone()],
                records,
                Continuation::Nothing,
                Vec::from_iter(parked),
            );
            self.update_history(now, &id);
            self.drop_soft_state_if_empty(&id);
        } else if let Some((waiter, response)) = parked {
            self.reply_when_committed(now, waiter, response);
        }
    }

    /// Restarts the session of a member with this timeout, or else starts it if there is none.
    fn update_streams_deadlines(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
        timeout_ms: Option<u64>,
    ) {
        let group = self.uncommitted.streams_groups.get(id);
        let Some(member) = group.and_then(|group| group.members.get(member_id)) else {
            return;
        };
        let after = |ms| now.monotonic_ms.saturating_add(ms);
        let session = Timer::StreamsSession(id.clone(), member_id.clone());
        match timeout_ms {
            Some(timeout_ms) => self.timers.schedule(session, after(timeout_ms)),
            None => self.timers.schedule_if_absent(session, after(self.streams_session_ms_max)),
        }
        let revocation = Timer::StreamsRevocation(id.clone(), member_id.clone());
        if member.current.state == MemberState::Revoking {
            let timeout_ms = u64::try_from(member.details.rebalance_timeout_ms).unwrap_or(0);
            self.timers.schedule_if_absent(revocation, after(timeout_ms));
        } else {
            self.timers.cancel(&revocation);
        }
    }

    fn drop_soft_state_if_empty(&mut self, id: &GroupId) {
        if !self.uncommitted.streams_groups.get(id).is_some_and(StreamsGroup::has_members) {
            self.streams_groups.remove(id);
            self.timers.cancel(&Timer::InitialDelay(id.clone()));
        }
    }
}
