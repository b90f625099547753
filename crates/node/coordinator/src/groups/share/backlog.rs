//! Lets idle members share the partitions that have a backlog.
//!
//! A partition has a backlog when a record is still unfinished a whole interval after it was
//! written. The backlogs are soft state: the shell measures them again after a failover.
//!
//! Departs from Kafka, where a member stays idle while other members' partitions have records.

use std::collections::BTreeMap;

use protocol::Uuid;
use protocol::time::Now;

use super::offsets::StateChange;
use crate::groups::coordinator::Coordinator;
use crate::groups::response::{Effects, Response, Waiter};
use crate::groups::topic_partition::{NO_PARTITIONS, PartitionSet};
use crate::names::GroupId;
use crate::waiter::WaiterId;

/// A backlog counts for this many further measurements, so that a bursty load does not keep
/// changing the assignment.
const LINGERING_COUNT: u8 = 6;

/// Decides from regular measurements whether one share partition has a backlog.
#[derive(Debug, Default)]
pub struct BacklogWatch {
    previous_end_offset: i64,
    remaining_count: u8,
}

impl BacklogWatch {
    /// The time between two measurements.
    pub const INTERVAL_MS: u64 = 5_000;

    /// Takes the next measurement: the end of the partition, and its unfinished offsets.
    pub fn has_backlog(&mut self, end_offset: i64, lag: i64) -> bool {
        let previous_end_offset = std::mem::replace(&mut self.previous_end_offset, end_offset);
        self.remaining_count = match lag > 0 && end_offset - lag < previous_end_offset {
            true => 1 + LINGERING_COUNT,
            false => self.remaining_count.saturating_sub(1),
        };
        self.remaining_count > 0
    }
}

impl Coordinator {
    /// The initialized partitions of each share group, by topic id and index.
    pub fn all_share_partitions(&self) -> Vec<(GroupId, Vec<(Uuid, i32)>)> {
        let ids = self.committed.share_groups.keys();
        ids.filter_map(|id| {
            Some((id.clone(), self.initialized_share_partitions(id.as_str()).ok()?))
        })
        .collect()
    }

    /// Replaces the backlogs of all groups. A group whose assignment changes gets a new epoch.
    pub fn set_share_backlogs(
        &mut self,
        now: Now,
        waiter: WaiterId,
        backlogs: BTreeMap<GroupId, PartitionSet>,
    ) -> Effects {
        let before = std::mem::replace(&mut self.share_backlogs, backlogs);
        let ids =
            before.keys().chain(self.share_backlogs.keys().filter(|id| !before.contains_key(*id)));
        let changed = ids.filter(|id| before.get(*id) != self.share_backlogs.get(*id));
        for id in Vec::from_iter(changed.cloned()) {
            let (Ok(()), Ok(mut draft)) =
                (self.check_assignable(&id), self.open_share_group(&id, false))
            else {
                continue;
            };
            if draft.group.has_other_target(&self.topics, self.share_backlog_of(&id)) {
                draft.put_epoch(draft.group.epoch.saturating_add(1), &self.topics);
                self.append_share_draft(now, draft, None);
            }
        }
        let response = Response::ShareStateChange(Ok(StateChange::new()));
        self.reply_when_committed(now, Waiter { id: waiter, api_version: 0 }, response);
        self.take_effects()
    }

    pub(super) fn share_backlog_of(&self, id: &GroupId) -> &PartitionSet {
        self.share_backlogs.get(id).unwrap_or(&NO_PARTITIONS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_record_that_outlasts_an_interval_is_a_backlog() {
        let mut watch = BacklogWatch::default();
        let busy = [(100, 30), (200, 90), (300, 100)];
        assert_eq!(busy.map(|(end, lag)| watch.has_backlog(end, lag)), [false; 3]);
        assert!(watch.has_backlog(400, 101));
        let lingering = (0..10).take_while(|_| watch.has_backlog(400, 0)).count();
        assert_eq!(lingering, usize::from(LINGERING_COUNT));
    }
}
