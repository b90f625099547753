//! Classic groups whose id passes to a group of a newer protocol.

use crate::groups::coordinator::Coordinator;
use crate::groups::timer::Timer;
use crate::names::{GroupId, MemberId};

impl Coordinator {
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
