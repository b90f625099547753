//! Limits the number of idle groups. A group is *idle* if it has no members, and has offsets only
//! because their topics keep records for longer than `offsets.retention.minutes`.
//!
//! Programs that use a new group id for each run would otherwise fill the coordinator. The commits
//! of such a group span a short time, so the groups with the shortest span expire first. For this
//! purpose, each offset stores the time of its first commit in a tagged field that Kafka ignores.
//!
//! A search for expired offsets counts the idle groups. If they are too many, a second search
//! follows at once, and expires the surplus groups that are still idle.
//!
//! The limit applies to one partition of `__consumer_offsets`, so no group expires merely because a
//! broker takes over the partitions of another broker.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use crate::groups::coordinator::Coordinator;
use crate::groups::replicated::offsets::{CommittedOffset, OffsetKey};
use crate::names::GroupId;

/// The state of the current search for expired offsets.
#[derive(Debug, Default)]
pub(crate) struct IdleGroups {
    /// The idle groups that the search has kept so far.
    kept: BTreeMap<GroupId, CommitSpan>,
    /// The groups that the search expires if they are still idle.
    surplus: BTreeSet<GroupId>,
}

/// The time from a group's first commit to its last commit. The smallest value expires first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CommitSpan {
    length_ms: i64,
    end_ms: i64,
}

impl IdleGroups {
    pub(super) fn keep(&mut self, groups: Vec<(GroupId, CommitSpan)>) {
        self.kept.extend(groups);
    }

    /// Ends a search. Returns true if the next search should start at once, to expire the surplus.
    pub(super) fn end_search(&mut self, count_max: usize) -> bool {
        let Self { kept, surplus } = std::mem::take(self);
        // Two searches in a row are enough, even if the surplus could not be expired.
        if surplus.is_empty() && kept.len() > count_max {
            let ranked = kept.iter().map(|(id, span)| (span, id)).collect_set().into_iter();
            let shortest = ranked.take(kept.len() - count_max);
            self.surplus = shortest.map(|(_, id)| id.clone()).collect_set();
        }
        !self.surplus.is_empty()
    }

    pub(super) fn is_surplus(&self, id: &GroupId) -> bool {
        self.surplus.contains(id)
    }
}

impl CommitSpan {
    /// Returns `None` if there is no offset.
    pub(super) fn of<'a>(offsets: impl Iterator<Item = &'a CommittedOffset>) -> Option<Self> {
        let spans = offsets.map(|it| (it.first_commit_timestamp_ms, it.commit_timestamp_ms));
        let (start_ms, end_ms) = spans.reduce(|all, it| (all.0.min(it.0), all.1.max(it.1)))?;
        Some(Self { length_ms: end_ms.saturating_sub(start_ms), end_ms })
    }
}

impl Coordinator {
    /// Returns the time of the first commit to store with a new offset, or -1 to store none.
    pub(super) fn stored_first_commit_ms(&self, key: &OffsetKey) -> i64 {
        let previous = |_| self.uncommitted.offsets.committed(key);
        let previous = self.safeguards.idle_group_count_max.and_then(previous);
        previous.map_or(-1, |offset| offset.first_commit_timestamp_ms)
    }
}
