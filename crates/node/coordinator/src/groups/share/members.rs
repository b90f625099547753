//! ShareGroupHeartbeat, and the sessions of members.
//!
//! Departs from Kafka in that a member whose assignment is about to change gets a short heartbeat
//! interval. In Kafka, the first member of a group waits a whole interval for its partitions.

use protocol::generated::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use protocol::time::Now;

use super::ShareGroup;
use super::draft::ShareDraft;
use super::heartbeat::{self, Heartbeat, LEAVE_EPOCH};
use super::offsets::StateChange;
use crate::groups::config::{GroupTimes, ShareGroupConfig};
use crate::groups::coordinator::Coordinator;
use crate::groups::modern::error::GroupError;
use crate::groups::pending::Continuation;
use crate::groups::removed_member::{RemovalCause, RemovedMember};
use crate::groups::response::{Caller, Effects, Response, Waiter, share_heartbeat_error};
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId};

/// The heartbeat interval while an assignment is pending.
const PENDING_INTERVAL_MS: i32 = 500;

impl Coordinator {
    /// Sets what applies to all share groups; Kafka's defaults apply before.
    pub fn configure_share_groups(&mut self, config: ShareGroupConfig) {
        self.share_groups = config;
    }

    /// Responds to a member of a share group, which has these `times`. The response may come with
    /// partitions to initialize.
    pub fn handle_share_heartbeat(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &ShareGroupHeartbeatRequest<'_>,
        times: &GroupTimes,
    ) -> Effects {
        match self.decide_share_heartbeat(now, caller, request, times) {
            Ok((draft, response)) => {
                self.append_share_draft(now, draft, Some((caller.waiter(), response)));
            }
            Err(error) => {
                let response = share_heartbeat_error(error.code, error.message);
                self.reply_when_committed(now, caller.waiter(), response);
            }
        }
        self.take_effects()
    }

    /// Starts the sessions of all members in the log.
    pub(crate) fn start_share_sessions(&mut self, now: Now) {
        for id in self.uncommitted.share_groups.keys().cloned().collect::<Vec<_>>() {
            self.reconcile_share_group(now, &id);
            self.await_earlier_deletion(now, &id);
        }
    }

    /// Gives sessions to members that have none: they were loaded, or records that removed them
    /// have failed.
    pub(crate) fn reconcile_share_group(&mut self, now: Now, id: &GroupId) {
        let deadline_ms = now.monotonic_ms.saturating_add(self.share_groups.session_timeout_ms_max);
        for member_id in
            self.uncommitted.share_groups.get(id).iter().flat_map(|it| it.members.keys())
        {
            let session = Timer::ShareSession(id.clone(), member_id.clone());
            self.timers.schedule_if_absent(session, deadline_ms);
        }
    }

    pub(crate) fn expire_share_session(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        let Ok(mut draft) = self.open_share_group(id, false) else {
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
            cause: RemovalCause::Silence,
        });
        draft.remove_member(member_id, &self.topics);
        self.append_share_draft(now, draft, None);
    }

    /// A draft of the group, or of a new one if `may_create` is set and the id is free.
    pub(super) fn open_share_group(
        &self,
        id: &GroupId,
        may_create: bool,
    ) -> Result<ShareDraft, GroupError> {
        let group = self.uncommitted.share_groups.get(id).cloned();
        let is_taken =
            self.groups.contains_key(id) || self.uncommitted.modern_group(id.as_str()).is_some();
        match group {
            Some(group) => Ok(ShareDraft::new(id.clone(), group)),
            None if may_create && !is_taken => {
                Ok(ShareDraft::new(id.clone(), ShareGroup::default()))
            }
            None => Err(GroupError::not_found("share", id.as_str(), is_taken)),
        }
    }

    /// Writes the records of a decision. The response waits for them, or for the records that it is
    /// based on if there are none.
    pub(super) fn append_share_draft(
        &mut self,
        now: Now,
        draft: ShareDraft,
        parked: Option<(Waiter, Response)>,
    ) {
        let groups = vec![draft.id.clone()];
        let records = draft.into_records();
        if !records.as_ref().is_ok_and(Vec::is_empty) {
            self.append(now, groups, records, Continuation::Nothing, Vec::from_iter(parked));
        } else if let Some((waiter, response)) = parked {
            self.reply_when_committed(now, waiter, response);
        }
    }

    fn decide_share_heartbeat(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &ShareGroupHeartbeatRequest<'_>,
        times: &GroupTimes,
    ) -> Result<(ShareDraft, Response), GroupError> {
        heartbeat::check(request)?;
        let id = GroupId::from(&*request.group_id);
        let member_id = MemberId::from(&*request.member_id);
        self.check_assignable(&id)?;
        let mut draft = self.open_share_group(&id, request.member_epoch == 0)?;
        let session = Timer::ShareSession(id.clone(), member_id.clone());
        if request.member_epoch == LEAVE_EPOCH {
            let response = draft.leave(&member_id, &self.topics)?;
            self.timers.cancel(&session);
            return Ok((draft, Response::ShareHeartbeat((response, StateChange::new()))));
        }
        let are_topics_new = request.subscribed_topic_names.is_some()
            || self.seen_topics.get(&id) != Some(&self.topics.version());
        let response = draft.heartbeat(&Heartbeat {
            request,
            member_id: &member_id,
            caller,
            now_ms: now.wall_ms,
            topics: &self.topics,
            backlog: self.share_backlog_of(&id),
            are_topics_new,
            size_max: self.share_groups.size_max,
            times,
        })?;
        self.schedule(now, session, times.session_timeout_ms);
        let response = self.complete_share_heartbeat(now, &mut draft, response, are_topics_new);
        Ok((draft, response))
    }

    /// Begins to initialize the partitions that need it.
    fn complete_share_heartbeat(
        &mut self,
        now: Now,
        draft: &mut ShareDraft,
        mut response: ShareGroupHeartbeatResponse<'static>,
        are_topics_new: bool,
    ) -> Response {
        let mut change = StateChange::new();
        let mut is_pending = draft.group.target_epoch < draft.group.epoch;
        if are_topics_new {
            let partitions = draft.group.uninitialized_partitions(&self.topics);
            if partitions.is_empty() {
                self.seen_topics.insert(draft.id.clone(), self.topics.version());
            } else {
                // Every heartbeat compares the group with its topics until they are initialized.
                self.seen_topics.remove(&draft.id);
                is_pending = true;
                if self.check_no_state_change(&draft.id).is_ok() {
                    let known = &draft.group.state_topics;
                    let offsets = partitions.into_iter().map(|id| (id, known.start_offset_of(id)));
                    let offsets = offsets.collect();
                    change = self.begin_initialization(now, draft, offsets);
                }
            }
        }
        if is_pending {
            response.heartbeat_interval_ms =
                response.heartbeat_interval_ms.min(PENDING_INTERVAL_MS);
        }
        Response::ShareHeartbeat((response, change))
    }
}
