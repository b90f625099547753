//! Streams groups (KIP-1071) in a log that Apache Kafka has written.
//!
//! Heartbeats of their members are not served: as in Kafka, the members in the log are removed a
//! session after it was loaded. The group is empty then, and its id is free for a
//! classic group. Departs from Kafka in that the epoch stays: the next member raises it.

use protocol::time::Now;

use crate::groups::config::GroupConfig;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::replicated::modern::ModernGroupType;
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId};

impl Coordinator {
    /// Streams groups that have members.
    pub fn live_modern_groups(&self) -> Vec<GroupId> {
        let groups = self.uncommitted.modern_groups();
        let kept = groups.filter(|group| group.group_type() == ModernGroupType::Streams);
        let live = kept.filter(|group| group.has_members());
        live.map(|group| group.id().clone()).collect()
    }

    pub(crate) fn start_modern_sessions(&mut self, now: Now) {
        let groups = self.uncommitted.modern_groups();
        let kept = groups.filter(|group| group.group_type() == ModernGroupType::Streams);
        let live = kept.filter(|group| group.has_members());
        for id in live.map(|group| group.id().clone()).collect::<Vec<_>>() {
            let sessions = Timer::ModernSessions(id);
            self.schedule(now, sessions, GroupConfig::MODERN_SESSION_TIMEOUT_MS);
        }
    }

    pub(crate) fn expire_modern_sessions(&mut self, now: Now, id: &GroupId) {
        let group = self.uncommitted.modern_group(id.as_str());
        let tombstones = group.map_or_else(Vec::new, |group| group.kept_member_tombstones());
        if !tombstones.is_empty() {
            // Repeated in case that the records fail.
            let sessions = Timer::ModernSessions(id.clone());
            self.schedule(now, sessions, GroupConfig::MODERN_SESSION_TIMEOUT_MS);
            let groups = vec![id.clone()];
            self.append(now, groups, Ok(tombstones), Continuation::Nothing, Vec::new());
        }
    }

    /// Drops a classic group whose records failed while a modern group still has the id: its
    /// members join again.
    pub(crate) fn dissolve_group(&mut self, id: &GroupId) {
        let group = self.groups.get(id);
        let members = group.into_iter().flat_map(|group| group.members.keys());
        for member_id in members.cloned().collect::<Vec<MemberId>>() {
            self.drop_member(id, &member_id);
        }
        self.forget_group(id);
    }

    /// Drops the soft state of a group without members; member ids that have not joined yet go with
    /// it.
    pub(crate) fn forget_group(&mut self, id: &GroupId) {
        self.seen_topics.remove(id);
        let group = self.groups.remove(id);
        let pending: Vec<MemberId> = group.into_iter().flat_map(|it| it.pending_joins).collect();
        for member_id in pending {
            self.timers.cancel(&Timer::Session(id.clone(), member_id));
        }
    }
}
