//! Deadlines of the members of consumer groups.
//!
//! A member is removed when it has not sent a heartbeat for the time of a session, or has not taken
//! its next step in a rebalance within its rebalance timeout.

use protocol::time::Now;

use crate::groups::consumer::leave::Leaving;
use crate::groups::consumer::member::{Member, MemberState};
use crate::groups::coordinator::Coordinator;
use crate::groups::history::Cause;
use crate::groups::removed_member::{RemovalCause, RemovedMember};
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId};

impl Coordinator {
    /// Starts the deadlines of all members in the log.
    pub(crate) fn start_consumer_sessions(&mut self, now: Now) {
        let groups = self.uncommitted.consumer_group_ids();
        for id in groups.cloned().collect::<Vec<_>>() {
            self.reconcile_consumer_group(now, &id);
        }
    }

    /// Gives deadlines to members that have none: they were loaded, or records that removed them
    /// have failed.
    pub(crate) fn reconcile_consumer_group(&mut self, now: Now, id: &GroupId) {
        self.seen_topics.remove(id);
        let group = self.uncommitted.consumer_group(id.as_str());
        let members = group.into_iter().flat_map(|group| group.member_ids()).cloned();
        for member_id in members.collect::<Vec<_>>() {
            let session_ms = self.consumer_session_ms(id, &member_id);
            let session = Timer::ConsumerSession(id.clone(), member_id.clone());
            let deadline_ms = now.monotonic_ms.saturating_add(session_ms);
            self.timers.schedule_if_absent(session, deadline_ms);
            if self.find_member(id, &member_id).is_some_and(Member::is_revoking) {
                self.await_step(now, id, &member_id);
            }
        }
    }

    /// Extends the session of a member that has sent something.
    pub(super) fn restart_consumer_session(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
    ) {
        let session = Timer::ConsumerSession(id.clone(), member_id.clone());
        self.schedule(now, session, self.consumer_session_ms(id, member_id));
    }

    /// Begins the time for the next step of a member, unless it has begun.
    pub(super) fn await_step(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        let member = self.find_member(id, member_id);
        let timeout_ms = member.map_or(0, |member| member.details.rebalance_timeout_ms);
        let timeout_ms = u64::try_from(timeout_ms).unwrap_or(0);
        let deadline_ms = now.monotonic_ms.saturating_add(timeout_ms);
        let step = Timer::RebalanceStep(id.clone(), member_id.clone());
        self.timers.schedule_if_absent(step, deadline_ms);
    }

    /// The member has taken the step that it was waited for.
    pub(super) fn finish_step(&mut self, id: &GroupId, member_id: &MemberId) {
        self.timers.cancel(&Timer::RebalanceStep(id.clone(), member_id.clone()));
    }

    pub(super) fn end_consumer_session(&mut self, id: &GroupId, member_id: &MemberId) {
        self.timers.cancel(&Timer::ConsumerSession(id.clone(), member_id.clone()));
        self.finish_step(id, member_id);
    }

    /// The session of a member has expired.
    pub(crate) fn expire_consumer_session(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        self.remove_missing(now, id, member_id, RemovalCause::Silence);
    }

    /// The time for the next step of a member is over.
    pub(crate) fn expire_rebalance_step(&mut self, now: Now, id: &GroupId, member_id: &MemberId) {
        let member = self.find_member(id, member_id);
        if member.is_some_and(|member| member.is_revoking() || member.uses_classic_protocol()) {
            self.remove_missing(now, id, member_id, RemovalCause::Delay);
        }
    }

    fn remove_missing(
        &mut self,
        now: Now,
        id: &GroupId,
        member_id: &MemberId,
        cause: RemovalCause,
    ) {
        let Some(member) = self.find_member(id, member_id) else {
            return;
        };
        let removed = RemovedMember {
            group: id.clone(),
            member: member_id.clone(),
            client_id: member.details.client_id.clone(),
            client_host: member.details.client_host.clone(),
            cause,
        };
        self.report_removal(removed);
        let leaving = Leaving::from([(member_id.clone(), None)]);
        self.remove_consumers(now, id, &leaving, Cause::Removed(cause), Vec::new());
    }

    pub(super) fn find_member(&self, id: &GroupId, member_id: &MemberId) -> Option<&Member> {
        self.uncommitted.consumer_group(id.as_str())?.member(member_id.as_str())
    }

    /// Members of the classic protocol choose the time themselves.
    fn consumer_session_ms(&self, id: &GroupId, member_id: &MemberId) -> u64 {
        let classic = self.find_member(id, member_id).and_then(Member::classic);
        match classic {
            Some(classic) => u64::try_from(classic.session_timeout_ms).unwrap_or(0),
            None => self.consumer_groups.times_of(id).session_timeout_ms,
        }
    }
}

impl Member {
    fn is_revoking(&self) -> bool {
        self.current.state == MemberState::Revoking && !self.uses_classic_protocol()
    }
}
