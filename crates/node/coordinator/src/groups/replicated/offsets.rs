//! Committed offsets, and those that wait for the end of a transaction (KIP-447).
//!
//! Invariants:
//! - An offset is in `pending` for a producer exactly when the producer is in `open` for its key.
//! - A topic and a group are in `groups_by_topic` exactly when `committed` or `open` has a key with
//!   them.

use std::collections::BTreeSet;

use imbl::{OrdMap, OrdSet};
use protocol::generated::group::OffsetCommitValue;
use protocol::ids::ProducerId;
use protocol::records::TransactionResult;
use protocol::{Collect, Uuid, mutant};

use super::unlike;
use crate::names::{GroupId, TopicName};

/// The key of an offset. Topics are identified by name, as in Kafka's records; the id beside the
/// offset distinguishes a topic from an earlier one with its name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct OffsetKey {
    pub group: GroupId,
    pub topic: TopicName,
    pub partition: i32,
}

/// A committed offset; changed by replay only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The next offset that the group reads.
    pub offset: i64,
    /// Leader epoch of the last record read, -1 if the client did not send it.
    pub leader_epoch: i32,
    /// Text of the client.
    pub metadata: String,
    /// Time of the commit, in milliseconds since 1970.
    pub commit_timestamp_ms: i64,
    /// Expiry time, in milliseconds since 1970. Without it the retention of the group decides.
    pub expire_timestamp_ms: Option<i64>,
    /// Id of the topic; zero if it was not known.
    pub topic_id: Uuid,
    /// The partitions below this number existed at the commit. Only Klamm stores the number, and a
    /// group can skip the records of an added partition without it.
    pub partition_count: Option<i32>,
    /// The time of the group's first known commit for this partition, in milliseconds since 1970.
    /// It only decides which idle groups expire first.
    pub first_commit_timestamp_ms: i64,
    /// Counts the replayed offsets. At the end of a transaction the later record wins.
    order: u64,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Offsets {
    committed: OrdMap<OffsetKey, CommittedOffset>,
    pending: OrdMap<(ProducerId, OffsetKey), CommittedOffset>,
    open: OrdMap<OffsetKey, OrdSet<ProducerId>>,
    groups_by_topic: OrdSet<(TopicName, GroupId)>,
    next_order: u64,
}

impl Offsets {
    pub(crate) fn put(
        &mut self,
        key: OffsetKey,
        mut offset: CommittedOffset,
        producer_id: ProducerId,
    ) {
        offset.order = self.next_order;
        self.next_order += 1;
        let indexed = (key.topic.clone(), key.group.clone());
        if !self.groups_by_topic.contains(&indexed) {
            self.groups_by_topic.insert(indexed);
        }
        if producer_id == ProducerId::NONE {
            self.committed.insert(key, offset);
        } else {
            self.open.entry(key.clone()).or_default().insert(producer_id);
            self.pending.insert((producer_id, key), offset);
        }
    }

    pub(crate) fn remove(&mut self, key: &OffsetKey) {
        self.committed.remove(key);
        for producer_id in self.open.remove(key).into_iter().flatten() {
            self.pending.remove(&(producer_id, key.clone()));
        }
        self.unindex_if_last(key);
    }

    pub(crate) fn end_transaction(&mut self, producer_id: ProducerId, result: TransactionResult) {
        let ended = self.pending_of(producer_id);
        for (key, offset) in ended {
            if let Some(producers) = self.open.get_mut(&key) {
                producers.remove(&producer_id);
                if producers.is_empty() {
                    self.open.remove(&key);
                }
            }
            self.pending.remove(&(producer_id, key.clone()));
            let is_later =
                self.committed.get(&key).is_none_or(|present| present.order < offset.order);
            if result == TransactionResult::Commit && is_later {
                self.committed.insert(key, offset);
            } else {
                self.unindex_if_last(&key);
            }
        }
    }

    /// Updates the index after a key was removed.
    fn unindex_if_last(&mut self, key: &OffsetKey) {
        let first = OffsetKey { partition: i32::MIN, ..key.clone() };
        if self.partitions_from(first).next().is_none() {
            self.groups_by_topic.remove(&(key.topic.clone(), key.group.clone()));
        }
    }

    /// The position of the next offset in the order of replay.
    pub(crate) const fn next_order(&self) -> u64 {
        self.next_order
    }

    pub(crate) fn count(&self) -> usize {
        self.committed.len()
    }

    pub(crate) fn committed(&self, key: &OffsetKey) -> Option<&CommittedOffset> {
        self.committed.get(key)
    }

    /// Whether an open transaction may still change the offset.
    pub(crate) fn is_unstable(&self, key: &OffsetKey) -> bool {
        self.open.contains_key(key)
    }

    pub(crate) fn of_group<'a>(
        &'a self,
        group: &GroupId,
    ) -> impl Iterator<Item = (&'a OffsetKey, &'a CommittedOffset)> {
        self.of_group_from(first_key(group))
    }

    /// The committed offsets of a key's group, from that key on.
    pub(crate) fn of_group_from(
        &self,
        first: OffsetKey,
    ) -> impl Iterator<Item = (&OffsetKey, &CommittedOffset)> {
        let group = first.group.clone();
        self.committed.range(first..).take_while(move |(key, _)| key.group == group)
    }

    /// The committed offsets of a group in one topic, in the order of the partitions.
    pub(crate) fn of_group_in<'a>(
        &'a self,
        group: &GroupId,
        topic: &TopicName,
    ) -> impl DoubleEndedIterator<Item = (&'a OffsetKey, &'a CommittedOffset)> + use<'a> {
        let key = |partition| OffsetKey { group: group.clone(), topic: topic.clone(), partition };
        self.committed.range(key(i32::MIN)..=key(i32::MAX))
    }

    /// The topics that have offsets.
    pub(crate) fn topics(&self) -> Vec<TopicName> {
        let mut topics = Vec::from_iter(self.groups_by_topic.iter().map(|(topic, _)| topic));
        topics.dedup();
        topics.into_iter().cloned().collect()
    }

    /// The groups that have offsets of a topic, from the group `first` on.
    pub(crate) fn groups_of_topic_from(
        &self,
        topic: TopicName,
        first: GroupId,
    ) -> impl Iterator<Item = &GroupId> {
        let groups = self.groups_by_topic.range((topic.clone(), first)..);
        groups.take_while(move |(name, _)| *name == topic).map(|(_, group)| group)
    }

    /// The keys of a key's topic in all groups, committed or in a transaction, from that key on.
    pub(crate) fn of_topic_from(&self, first: OffsetKey) -> impl Iterator<Item = &OffsetKey> {
        let groups = self.groups_of_topic_from(first.topic.clone(), first.group.clone());
        groups.flat_map(move |group| {
            let partition = if *group == first.group { first.partition } else { i32::MIN };
            self.partitions_from(OffsetKey {
                group: group.clone(),
                topic: first.topic.clone(),
                partition,
            })
        })
    }

    /// The keys of a key's group and topic, committed or in a transaction, in order from that key.
    fn partitions_from(&self, first: OffsetKey) -> impl Iterator<Item = &OffsetKey> {
        let range = first.clone()..=OffsetKey { partition: i32::MAX, ..first };
        let mut committed = self.committed.range(range.clone()).map(|(key, _)| key).peekable();
        let mut open = self.open.range(range).map(|(key, _)| key).peekable();
        std::iter::from_fn(move || {
            let next = committed.peek().into_iter().chain(open.peek()).min().copied()?;
            committed.next_if_eq(&next);
            open.next_if_eq(&next);
            Some(next)
        })
    }

    /// The committed offset of a key, and its offsets in open transactions.
    pub(crate) fn of_key<'a>(
        &'a self,
        key: &'a OffsetKey,
    ) -> impl Iterator<Item = &'a CommittedOffset> {
        let producers = self.open.get(key).into_iter().flatten();
        let pending = producers.filter_map(|id| self.pending.get(&(*id, key.clone())));
        self.committed.get(key).into_iter().chain(pending)
    }

    /// The keys of a group that open transactions have written to.
    pub(crate) fn open_of_group<'a>(
        &'a self,
        group: &GroupId,
    ) -> impl Iterator<Item = &'a OffsetKey> {
        let group = group.clone();
        self.open
            .range(first_key(&group)..)
            .map(|(key, _)| key)
            .take_while(move |key| key.group == group)
    }

    pub(crate) fn has_any(&self, group: &GroupId) -> bool {
        self.of_group(group).next().is_some() || self.open_of_group(group).next().is_some()
    }

    /// The groups that a producer's open transaction has offsets of.
    pub(crate) fn groups_of_transaction(&self, producer_id: ProducerId) -> Vec<GroupId> {
        let pending = self.pending_of(producer_id).into_iter();
        let mut groups: Vec<GroupId> = pending.map(|(key, _)| key.group).collect();
        groups.dedup();
        groups
    }

    /// The groups that have other offsets there.
    pub(crate) fn groups_unlike(&self, other: &Self) -> BTreeSet<GroupId> {
        let committed = unlike(&self.committed, &other.committed);
        let open = unlike(&self.open, &other.open);
        committed.chain(open).map(|key| key.group.clone()).collect_set()
    }

    /// The keys of all offsets, committed or in a transaction.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &OffsetKey> {
        self.committed.keys().chain(self.open.keys())
    }

    /// All offsets with their keys, committed or in a transaction.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&OffsetKey, &CommittedOffset)> {
        let pending = self.pending.iter().map(|((_, key), offset)| (key, offset));
        self.committed.iter().chain(pending)
    }

    fn pending_of(&self, producer_id: ProducerId) -> Vec<(OffsetKey, CommittedOffset)> {
        let first = (producer_id, first_key(&"".into()));
        self.pending
            .range(first..)
            .take_while(|((producer, _), _)| *producer == producer_id)
            .map(|((_, key), offset)| (key.clone(), offset.clone()))
            .collect()
    }
}

impl OffsetKey {
    /// Size of the group id and the topic name.
    pub(crate) fn name_bytes(&self) -> usize {
        self.group.as_str().len() + self.topic.as_str().len()
    }
}

impl CommittedOffset {
    /// The position in the order of replay.
    pub(crate) const fn order(&self) -> u64 {
        self.order
    }
}

impl From<OffsetCommitValue> for CommittedOffset {
    fn from(value: OffsetCommitValue) -> Self {
        let expire_timestamp_ms = Some(value.expire_timestamp).filter(|timestamp| *timestamp >= 0);
        mutant!(offsets_without_an_expiry_expire_at_once:
            expire_timestamp_ms = Some(value.expire_timestamp));
        Self {
            offset: value.offset,
            leader_epoch: value.leader_epoch,
            metadata: value.metadata,
            commit_timestamp_ms: value.commit_timestamp,
            expire_timestamp_ms,
            topic_id: value.topic_id,
            partition_count: Some(value.partition_count).filter(|count| *count >= 0),
            first_commit_timestamp_ms: match value.first_commit_timestamp {
                -1 => value.commit_timestamp,
                timestamp_ms => timestamp_ms,
            },
            order: 0,
        }
    }
}

/// The first possible key of the group.
pub(crate) fn first_key(group: &GroupId) -> OffsetKey {
    OffsetKey { group: group.clone(), topic: "".into(), partition: i32::MIN }
}
