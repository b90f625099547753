//! Gives a group the offset 0 in the partitions that are added to a topic that the group reads.
//! Kafka leaves those partitions without an offset, so a consumer with default settings starts at
//! their end, and skips the records that arrived before it noticed them (KAFKA-12478).
//!
//! Each committed offset stores the topic's partition count, in a tagged field that Kafka ignores.
//! A partition is *added* for a group if its index is beyond the counts in all of the group's
//! offsets for that topic. The rule needs no event, so it also holds for a coordinator that was
//! down while the topic grew. An offset that Kafka or an old client's record format stored has no
//! count. Such an offset is dated by its timestamp against the growths that this broker has seen.
//!
//! A group gets the offsets only if it is subscribed to the topic, or has offsets for all other
//! partitions. Any other group has chosen its partitions.
//!
//! The coordinator writes the offsets in bounded steps, after a topic has grown and after loading.
//! A fetch does not wait for these steps, and applies the same rule to the state that it reads.
//!
//! Invariants:
//! - A group's offsets for added partitions are written before any record with the new count, and
//!   outside of transactions, so neither a crash nor an abort hides an added partition.
//! - Deleting an offset does not turn its partition into an added partition again.

use std::collections::BTreeSet;
use std::ops::Range;

use protocol::Collect;
use protocol::generated::group::OffsetCommitValue;
use protocol::time::Now;
use protocol::wire::EncodeError;

use crate::groups::classic::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::replicated::ReplicatedState;
use crate::groups::replicated::offsets::{CommittedOffset, OffsetKey};
use crate::groups::timer::Timer;
use crate::groups::topics::Topic;
use crate::names::{GroupId, TopicName};
use crate::record::Record;
use crate::step_budget::StepBudget;

/// The partitions of one topic in which a group is entitled to the offset 0.
pub(super) struct AddedPartitions {
    pub(super) topic: Topic,
    pub(super) indexes: Range<i32>,
    /// The time of the group's last commit for the topic. The new offsets get this time too, so
    /// that they do not prolong the life of an idle group.
    commit_timestamp_ms: i64,
}

impl Coordinator {
    /// Schedules the search for the groups that lack offsets in these topics.
    pub(crate) fn note_grown_topics(&mut self, topics: Vec<TopicName>) {
        if self.safeguards.initializes_added_partitions && self.check_active().is_ok() {
            for topic in topics {
                self.grown_topics.insert(topic, "".into());
                self.timers.schedule_if_absent(Timer::AddedPartitions, 0);
            }
        }
    }

    /// Does one step of the search, and schedules the next step if topics remain.
    pub(crate) fn continue_grown_topics(&mut self, now: Now) {
        let (mut budget, mut offsets) = (StepBudget::default(), Vec::new());
        while !budget.is_spent()
            && let Some((topic, first)) = self.grown_topics.pop_first()
        {
            budget.visit();
            if let Some(next) = self.collect_added(&topic, first, &mut budget, &mut offsets) {
                self.grown_topics.insert(topic, next);
            }
        }
        if !self.grown_topics.is_empty() {
            self.schedule(now, Timer::AddedPartitions, 0);
        }
        // If this append fails, the group's next commit writes the offsets.
        self.append_offsets(now, offsets);
    }

    /// Writes the offsets of a group's added partitions in these topics at once.
    pub(super) fn commit_added_partitions<'a>(
        &mut self,
        now: Now,
        group: &GroupId,
        topics: impl Iterator<Item = &'a str>,
    ) {
        for topic in topics {
            let offsets = self.first_offsets(group, &topic.into()).collect();
            self.append_offsets(now, offsets);
        }
    }

    /// Prepares the deletion of some offsets of one group. If only those offsets store the current
    /// partition count of their topic, rewrites a remaining offset with that count.
    pub(super) fn preserve_partition_counts(&mut self, now: Now, deleted: &[OffsetKey]) {
        if !self.safeguards.initializes_added_partitions {
            return;
        }
        let (deleted, offsets) = (deleted.iter().collect_set(), &self.uncommitted.offsets);
        let topics: BTreeSet<_> = deleted.iter().map(|key| (&key.group, &key.topic)).collect_set();
        let rewritten = topics.into_iter().filter_map(|(group, name)| {
            let topic = self.topics.with_name(name.as_str())?;
            let count_of = |(key, offset)| self.partition_count_at(topic, key, offset);
            let all = || offsets.of_group_in(group, name).filter(|(_, it)| belongs_to(it, topic));
            let remaining = || all().filter(|(key, _)| !deleted.contains(key));
            let partition_count = all().map(count_of).max()?;
            if remaining().map(count_of).max()? >= partition_count {
                return None;
            }
            // A new record would override the offset of an open transaction.
            let (key, offset) = remaining().find(|(key, _)| !offsets.is_unstable(key))?;
            let value = OffsetCommitValue {
                offset: offset.offset,
                leader_epoch: offset.leader_epoch,
                metadata: offset.metadata.clone(),
                commit_timestamp: offset.commit_timestamp_ms,
                expire_timestamp: offset.expire_timestamp_ms.unwrap_or(-1),
                topic_id: offset.topic_id,
                partition_count,
                first_commit_timestamp: offset.first_commit_timestamp_ms,
            };
            Some((key.clone(), value))
        });
        let rewritten = rewritten.collect();
        self.append_offsets(now, rewritten);
    }

    fn append_offsets(&mut self, now: Now, offsets: Vec<(OffsetKey, OffsetCommitValue)>) {
        if offsets.is_empty() {
            return;
        }
        let mut groups = Vec::from_iter(offsets.iter().map(|(key, _)| key.group.clone()));
        groups.dedup();
        let records: Result<Vec<Record>, EncodeError> =
            offsets.into_iter().map(|(key, value)| Record::offset_commit(&key, value)).collect();
        self.append(now, groups, records, Continuation::Nothing, Vec::new());
    }

    /// Returns the partition count to store with a new offset of the topic, or -1 to store none.
    pub(super) fn stored_partition_count(&self, topic: &str) -> i32 {
        let topic = self.topics.with_name(topic);
        let topic = topic.filter(|_| self.safeguards.initializes_added_partitions);
        topic.map_or(-1, |topic| topic.partition_count)
    }

    /// Returns the partitions of a topic in which the group is entitled to the offset 0, and has no
    /// committed offset in `view`.
    pub(super) fn added_partitions(
        &self,
        view: &ReplicatedState,
        group: &GroupId,
        name: &TopicName,
    ) -> Option<AddedPartitions> {
        if !self.safeguards.initializes_added_partitions {
            return None;
        }
        let topic = self.topics.with_name(name.as_str())?;
        let (mut known_count, mut offset_count, mut commit_timestamp_ms) = (0, 0, i64::MIN);
        // The last partition usually has the current count, which ends the loop at once.
        for (key, offset) in view.offsets.of_group_in(group, name).rev() {
            if belongs_to(offset, topic) {
                known_count = known_count.max(self.partition_count_at(topic, key, offset));
                if known_count >= topic.partition_count {
                    return None;
                }
                offset_count += 1;
                commit_timestamp_ms = commit_timestamp_ms.max(offset.commit_timestamp_ms);
            }
        }
        let reads_topic = offset_count > 0
            && (offset_count == known_count || self.has_subscriber(view, group, name.as_str()));
        let indexes = known_count..topic.partition_count;
        reads_topic.then_some(AddedPartitions { topic, indexes, commit_timestamp_ms })
    }

    /// Collects the missing offsets of a topic's groups, from the group `first` on. Returns the
    /// group to continue at if the budget is spent.
    fn collect_added(
        &self,
        topic: &TopicName,
        first: GroupId,
        budget: &mut StepBudget,
        offsets: &mut Vec<(OffsetKey, OffsetCommitValue)>,
    ) -> Option<GroupId> {
        for group in self.uncommitted.offsets.groups_of_topic_from(topic.clone(), first) {
            budget.visit();
            for (key, value) in self.first_offsets(group, topic) {
                if budget.is_spent() {
                    break;
                }
                budget.write(key.name_bytes());
                offsets.push((key, value));
            }
            if budget.is_spent() {
                return Some(group.clone());
            }
        }
        None
    }

    /// Returns the offsets to write for a group's added partitions. Each offset counts only the
    /// partitions up to its own, so the rest are still added partitions if the writing stops early.
    fn first_offsets(
        &self,
        group: &GroupId,
        name: &TopicName,
    ) -> impl Iterator<Item = (OffsetKey, OffsetCommitValue)> {
        let added = self.added_partitions(&self.uncommitted, group, name).into_iter();
        let offsets = added.flat_map(move |added| {
            added.indexes.map(move |partition| {
                let value = OffsetCommitValue {
                    offset: 0,
                    commit_timestamp: added.commit_timestamp_ms,
                    topic_id: added.topic.id,
                    partition_count: partition + 1,
                    ..OffsetCommitValue::default()
                };
                (OffsetKey { group: group.clone(), topic: name.clone(), partition }, value)
            })
        });
        // A new record would override the offset of an open transaction.
        offsets.filter(|(key, _)| !self.uncommitted.offsets.is_unstable(key))
    }

    /// Returns the number of partitions that count as existing at the time of a commit.
    fn partition_count_at(&self, topic: Topic, key: &OffsetKey, offset: &CommittedOffset) -> i32 {
        let former =
            || self.topics.former_partition_count(key.topic.as_str(), offset.commit_timestamp_ms);
        let count = offset.partition_count.or_else(former).unwrap_or(topic.partition_count);
        count.max(key.partition.saturating_add(1))
    }

    fn has_subscriber(&self, view: &ReplicatedState, id: &GroupId, topic: &str) -> bool {
        match self.groups.get(id) {
            Some(group) => group.state() != GroupState::Empty && group.is_subscribed(topic),
            None => view.modern_group(id.as_str()).is_some_and(|group| group.is_subscribed(topic)),
        }
    }
}

/// Returns false for an offset of a deleted topic that had the same name.
fn belongs_to(offset: &CommittedOffset, topic: Topic) -> bool {
    offset.topic_id.is_zero() || offset.topic_id == topic.id
}
