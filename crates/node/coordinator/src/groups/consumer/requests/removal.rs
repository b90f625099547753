//! Members of a consumer group that are removed. A group of which only members with the classic
//! protocol are left becomes a classic group, which rebalances.

use protocol::time::Now;

use crate::groups::consumer::draft::Draft;
use crate::groups::consumer::leave::Leaving;
use crate::groups::coordinator::Coordinator;
use crate::groups::history::Cause;
use crate::groups::pending::Continuation;
use crate::groups::response::{Response, Waiter};
use crate::names::{GroupId, MemberId};
use crate::record::Record;

impl Coordinator {
    /// Removes members; the responses wait for the records.
    pub(super) fn remove_consumers(
        &mut self,
        now: Now,
        id: &GroupId,
        members: &Leaving<'_>,
        cause: Cause,
        parked: Vec<(Waiter, Response)>,
    ) {
        let Some(group) = self.uncommitted.consumer_group(id.as_str()) else {
            return;
        };
        let mut draft = Draft::new(id.clone(), group.clone());
        draft.remove_members(members, cause, &self.topics, now.wall_ms);
        for member_id in members.keys() {
            self.end_consumer_session(id, member_id);
        }
        self.append_removal(now, id, draft, parked);
    }

    /// Writes the records of a decision after which a member is gone.
    pub(super) fn append_removal(
        &mut self,
        now: Now,
        id: &GroupId,
        draft: Draft,
        parked: Vec<(Waiter, Response)>,
    ) {
        let Some(classic_group) = self.classic_successor(now, id, &draft, None) else {
            return self.append_changes(now, id, Vec::new(), draft, parked);
        };
        self.append_classic_group(now, id, draft, classic_group, parked);
    }

    /// Writes the record of a classic group in the place of the consumer group of a decision.
    pub(super) fn append_classic_group(
        &mut self,
        now: Now,
        id: &GroupId,
        mut draft: Draft,
        classic_group: Record,
        parked: Vec<(Waiter, Response)>,
    ) {
        for member_id in draft.group().member_ids().cloned().collect::<Vec<_>>() {
            self.end_consumer_session(id, &member_id);
        }
        self.seen_topics.remove(id);
        self.record_triggers(now, id, &mut draft);
        draft.delete();
        let changes = draft.into_changes().into_iter();
        let records = changes.map(|(key, value)| Record::of_modern_group(&key, value.as_ref()));
        let records = records.chain([Ok(classic_group)]).collect();
        self.append(now, vec![id.clone()], records, Continuation::Nothing, parked);
        self.revive_group(now, id);
        self.update_history(now, id);
    }

    /// The record of the classic group that follows a decision, if only members with that protocol
    /// are left. Without a leader it rebalances.
    pub(super) fn classic_successor(
        &self,
        now: Now,
        id: &GroupId,
        draft: &Draft,
        leader: Option<&MemberId>,
    ) -> Option<Record> {
        let group = draft.group();
        if !self.consumer_groups.config.can_downgrade
            || group.member_count() > self.config.group_size_max
        {
            return None;
        }
        let classic_group = group.to_classic_group(leader, now.wall_ms, &self.topics)?;
        Record::group_metadata(id, classic_group).ok()
    }
}
