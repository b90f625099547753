//! Expiry of offsets (KIP-211), and of empty groups with their last offset.
//!
//! The retention time starts when the group became empty, if it had members; with the commit for
//! groups that never had members, and for topics that a stable consumer group does not consume any
//! more. Offsets with an expiry time from the client expire then.
//!
//! A search goes through the groups in the order of their ids, in bounded steps with one append
//! each.
//!
//! Departs from Kafka unless `offsets.retention.minutes` is set: an offset is also kept as long as
//! its topic keeps records, because the group would skip those records without the offset.
//! `idle_groups` limits the number of groups that are kept for this reason.
//!
//! Departs from Kafka for consumer groups (KIP-848): there the time starts with the commit, and a
//! group that has had nothing to commit for long loses its offsets as soon as it stops.

use std::ops::Bound;

use protocol::time::Now;

use super::idle_groups::CommitSpan;
use crate::groups::classic::ClassicGroup;
use crate::groups::classic::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::replicated::modern::{ModernGroup, ModernGroupType};
use crate::groups::replicated::offsets::{CommittedOffset, OffsetKey, first_key};
use crate::groups::timer::Timer;
use crate::names::GroupId;
use crate::record::Record;
use crate::step_budget::StepBudget;

/// The deletions of one step.
#[derive(Default)]
struct Expired {
    budget: StepBudget,
    tombstones: Vec<Record>,
    offset_count: u64,
    /// The groups that the tombstones change.
    groups: Vec<GroupId>,
    /// Those of them that are deleted.
    deleted_groups: Vec<GroupId>,
    /// Those of the deleted groups that exceed the limit of idle groups.
    surplus_groups: Vec<GroupId>,
    /// The idle groups that are kept.
    idle_groups: Vec<(GroupId, CommitSpan)>,
}

/// A group whose offsets can expire.
enum ExpiringGroup<'a> {
    Classic(&'a ClassicGroup),
    Modern(ModernGroup<'a>),
}

impl Coordinator {
    pub(crate) fn schedule_offset_retention(&mut self, now: Now) {
        let interval_ms = self.config.offsets_retention_check_interval_ms.max(1);
        self.schedule(now, Timer::OffsetRetention, interval_ms);
    }

    /// Does one step of a search, and schedules the next step or the next search.
    pub(crate) fn expire_offsets(&mut self, now: Now) {
        let mut expired = Expired::default();
        let mut next = self.expiry_cursor.take().or_else(|| self.first_group(Bound::Unbounded));
        while let Some(first) = next.take_if(|_| !expired.budget.is_spent()) {
            let rest = self.collect_expired(now, &first, &mut expired);
            next = rest.or_else(|| self.first_group(Bound::Excluded(&first.group)));
        }
        self.expiry_cursor = next;
        self.idle_groups.keep(expired.idle_groups);
        let count_max = self.safeguards.idle_group_count_max.unwrap_or(usize::MAX);
        if self.expiry_cursor.is_some() || self.idle_groups.end_search(count_max) {
            self.schedule(now, Timer::OffsetRetention, 0);
        } else {
            self.schedule_offset_retention(now);
        }
        for id in &expired.deleted_groups {
            self.forget_group(id);
            self.histories.remove(id);
        }
        expired.surplus_groups.into_iter().for_each(|id| self.report_surplus_group(id));
        if !expired.tombstones.is_empty() {
            self.events().expired_offsets += expired.offset_count;
            let (groups, tombstones) = (expired.groups, Ok(expired.tombstones));
            self.append(now, groups, tombstones, Continuation::Nothing, Vec::new());
        }
    }

    /// The first possible key of the first group from a bound on.
    fn first_group(&self, from: Bound<&GroupId>) -> Option<OffsetKey> {
        let classic = self.groups.range::<GroupId, _>((from, Bound::Unbounded)).next();
        let classic = classic.map(|(id, _)| id);
        classic.into_iter().chain(self.uncommitted.first_modern_group_id(from)).min().map(first_key)
    }

    /// Collects the expired offsets of a group from `first` on, and the group itself if it is empty
    /// without them. Returns the key to continue at if the budget is spent within the group.
    fn collect_expired(
        &self,
        now: Now,
        first: &OffsetKey,
        expired: &mut Expired,
    ) -> Option<OffsetKey> {
        let (id, offsets) = (&first.group, &self.uncommitted.offsets);
        expired.budget.visit();
        let group = self.expiring_group(id)?;
        let empty_since_ms = group.empty_since_ms(self.loaded_ms);
        let idle_span = self.idle_span(now, id, &group);
        let is_surplus = idle_span.is_some() && self.idle_groups.is_surplus(id);
        let follows_topics = self.safeguards.idle_group_count_max.is_some() && !is_surplus;
        let mut has_offsets = offsets.open_of_group(id).next().is_some()
            || offsets.of_group(id).next().is_some_and(|(key, _)| key < first);
        for (key, offset) in offsets.of_group_from(first.clone()) {
            if expired.budget.is_spent() {
                return Some(key.clone());
            }
            expired.budget.visit();
            let topic_ms =
                if follows_topics { self.topics.retention_ms(key.topic.as_str()) } else { 0 };
            let is_expired = self.is_past_retention(now, empty_since_ms, offset, topic_ms)
                && group.may_expire(key.topic.as_str())
                && !offsets.is_unstable(key);
            if is_expired && let Ok(tombstone) = Record::offset_tombstone(key) {
                expired.offset_count += 1;
                expired.add(id, vec![tombstone]);
            } else {
                has_offsets = true;
            }
        }
        // A group whose id fits into no key has no records either.
        if !has_offsets && group.is_empty() {
            expired.add(id, self.append_group_tombstones(id, Vec::new()).unwrap_or_default());
            expired.deleted_groups.push(id.clone());
            expired.surplus_groups.extend(is_surplus.then(|| id.clone()));
        } else if let Some(span) = idle_span {
            expired.idle_groups.push((id.clone(), span));
        }
        None
    }

    /// Returns the span of a group's commits, if only the retention of its topics can keep the
    /// group from expiring.
    fn idle_span(&self, now: Now, id: &GroupId, group: &ExpiringGroup<'_>) -> Option<CommitSpan> {
        self.safeguards.idle_group_count_max?;
        let (offsets, since_ms) = (&self.uncommitted.offsets, group.empty_since_ms(self.loaded_ms));
        let committed = || offsets.of_group(id).map(|(_, offset)| offset);
        let is_idle = group.is_empty()
            && offsets.open_of_group(id).next().is_none()
            && committed().all(|offset| self.is_past_retention(now, since_ms, offset, 0));
        is_idle.then(|| CommitSpan::of(committed()))?
    }

    /// Share groups have no committed offsets, and do not expire.
    fn expiring_group(&self, id: &GroupId) -> Option<ExpiringGroup<'_>> {
        if let Some(group) = self.groups.get(id) {
            return Some(ExpiringGroup::Classic(group));
        }
        let group = self.uncommitted.modern_group(id.as_str())?;
        (group.group_type() != ModernGroupType::Share).then_some(ExpiringGroup::Modern(group))
    }

    /// The retention is `offsets.retention.minutes` or `topic_ms`, whichever is longer.
    fn is_past_retention(
        &self,
        now: Now,
        empty_since_ms: Option<i64>,
        offset: &CommittedOffset,
        topic_ms: i64,
    ) -> bool {
        if let Some(expire_timestamp_ms) = offset.expire_timestamp_ms {
            return now.wall_ms >= expire_timestamp_ms;
        }
        // Kafka expires an offset also when it was committed after the last member had left, by a
        // reset or a consumer without a group protocol.
        let since_ms = offset.commit_timestamp_ms.max(empty_since_ms.unwrap_or(i64::MIN));
        now.wall_ms.saturating_sub(since_ms) >= self.config.offsets_retention_ms.max(topic_ms)
    }
}

impl Expired {
    fn add(&mut self, id: &GroupId, tombstones: Vec<Record>) {
        self.budget.delete_all(&tombstones);
        self.tombstones.extend(tombstones);
        if self.groups.last() != Some(id) {
            self.groups.push(id.clone());
        }
    }
}

impl ExpiringGroup<'_> {
    fn is_empty(&self) -> bool {
        match self {
            Self::Classic(group) => group.state() == GroupState::Empty,
            Self::Modern(group) => !group.has_members(),
        }
    }

    /// Kafka's records do not say when a group of the newer protocols became empty: the time of
    /// loading counts then.
    fn empty_since_ms(&self, loaded_ms: i64) -> Option<i64> {
        match self {
            Self::Classic(group) => group.empty_since_ms(),
            Self::Modern(group) => {
                self.is_empty().then(|| group.empty_since_ms().unwrap_or(loaded_ms))
            }
        }
    }

    fn may_expire(&self, topic: &str) -> bool {
        match self {
            Self::Classic(group) => group.may_expire(topic),
            Self::Modern(group) => !group.is_subscribed(topic),
        }
    }
}

impl ClassicGroup {
    /// The time at which the last member left, if there was one.
    fn empty_since_ms(&self) -> Option<i64> {
        let had_members = self.protocol_type().is_some() && self.state() == GroupState::Empty;
        self.state_since_ms().filter(|_| had_members)
    }

    /// Whether offsets of the topic can expire in the group's state.
    fn may_expire(&self, topic: &str) -> bool {
        let is_idle = self.protocol_type().is_none() || self.state() == GroupState::Empty;
        let is_known = self.state() == GroupState::Stable
            && self.is_consumer_group()
            && self.subscriptions_are_known();
        (is_idle || is_known) && !self.is_subscribed(topic)
    }
}
