//! Members that subscribe to different topics: as even as their subscriptions allow.
//!
//! Partitions that nobody has go to the subscriber with the fewest. Then partitions move from a
//! member to one with at least two fewer, until no topic allows another move. Each move makes the
//! numbers more even, so this ends.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Collect, Uuid};

use crate::groups::consumer::assignors::{Assignment, Subscriptions};
use crate::groups::topic_partition::{PartitionSet, TopicIdPartition};
use crate::names::MemberId;

/// The assignment so far. Members are numbered in the order of their ids.
struct Balance<'a> {
    subscriptions: &'a Subscriptions<'a>,
    ids: Vec<&'a MemberId>,
    partitions: Vec<PartitionSet>,
    subscribers: BTreeMap<Uuid, Vec<usize>>,
}

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Assignment {
    let mut balance = Balance::new(subscriptions);
    let topics = balance.topics_by_load();
    balance.assign_rest(&topics);
    while topics.iter().map(|topic_id| balance.level(topic_id)).sum::<usize>() > 0 {}
    let ids = balance.ids.into_iter().cloned();
    ids.zip(balance.partitions).collect_map()
}

impl<'a> Balance<'a> {
    /// Begins with what each member had and still subscribes to.
    fn new(subscriptions: &'a Subscriptions<'a>) -> Self {
        let mut subscribers: BTreeMap<Uuid, Vec<usize>> = BTreeMap::new();
        let mut taken = PartitionSet::new();
        let mut partitions = Vec::new();
        for (index, member) in subscriptions.members.values().enumerate() {
            for topic_id in member.topics.iter() {
                subscribers.entry(*topic_id).or_default().push(index);
            }
            let kept = member.assigned.iter().filter(|each| {
                let partition_count = subscriptions.topics.get(&each.topic_id).copied();
                member.topics.contains(&each.topic_id)
                    && partition_count.is_some_and(|count| (0..count).contains(&each.partition))
                    && taken.insert(**each)
            });
            partitions.push(kept.copied().collect_set());
        }
        let ids = subscriptions.members.keys().copied().collect();
        Self { subscriptions, ids, partitions, subscribers }
    }

    /// Topics with many partitions for few subscribers first: they leave the least choice.
    fn topics_by_load(&self) -> Vec<Uuid> {
        let mut topics: Vec<Uuid> = self.subscribers.keys().copied().collect();
        topics.sort_by(|one, other| {
            let [one, other] = [one, other].map(|topic_id| {
                let partition_count = self.partition_count(topic_id).unsigned_abs();
                (u64::from(partition_count), self.subscribers[topic_id].len() as u64)
            });
            let by_load = (other.0 * one.1).cmp(&(one.0 * other.1));
            by_load.then(one.1.cmp(&other.1))
        });
        topics
    }

    fn assign_rest(&mut self, topics: &[Uuid]) {
        let taken: PartitionSet = self.partitions.iter().flatten().copied().collect_set();
        for topic_id in topics {
            let subscribers = self.by_load(topic_id);
            let mut loads = self.loads(&subscribers);
            for partition in 0..self.partition_count(topic_id) {
                let each = TopicIdPartition { topic_id: *topic_id, partition };
                if taken.contains(&each) {
                    continue;
                }
                if let Some((load, rank)) = loads.pop_first() {
                    self.partitions[subscribers[rank]].insert(each);
                    loads.insert((load + 1, rank));
                }
            }
        }
    }

    /// Moves partitions of a topic from those of its subscribers that have most to those that have
    /// fewest; returns the number of moves.
    fn level(&mut self, topic_id: &Uuid) -> usize {
        let subscribers = self.by_load(topic_id);
        let mut loads = self.loads(&subscribers);
        let mut givers = loads.clone();
        let mut move_count = 0;
        while let (Some(&(most, giver)), Some(&(fewest, taker))) = (givers.last(), loads.first()) {
            if most < fewest + 2 {
                break;
            }
            givers.remove(&(most, giver));
            let first = TopicIdPartition { topic_id: *topic_id, partition: 0 };
            let last = TopicIdPartition { topic_id: *topic_id, partition: i32::MAX };
            let partitions = &mut self.partitions[subscribers[giver]];
            let Some(each) = partitions.range(first..=last).next_back().copied() else {
                continue;
            };
            partitions.remove(&each);
            self.partitions[subscribers[taker]].insert(each);
            loads.remove(&(most, giver));
            loads.remove(&(fewest, taker));
            givers.remove(&(fewest, taker));
            for changed in [(most - 1, giver), (fewest + 1, taker)] {
                loads.insert(changed);
                givers.insert(changed);
            }
            move_count += 1;
        }
        move_count
    }

    /// The subscribers of a topic, those with the fewest partitions first.
    fn by_load(&self, topic_id: &Uuid) -> Vec<usize> {
        let mut subscribers = self.subscribers.get(topic_id).cloned().unwrap_or_default();
        subscribers.sort_by_key(|index| self.partitions[*index].len());
        subscribers
    }

    /// The number of partitions of each subscriber, with its rank at the beginning, which decides
    /// between equal ones.
    fn loads(&self, subscribers: &[usize]) -> BTreeSet<(usize, usize)> {
        let loads = subscribers.iter().map(|index| self.partitions[*index].len());
        loads.enumerate().map(|(rank, load)| (load, rank)).collect_set()
    }

    fn partition_count(&self, topic_id: &Uuid) -> i32 {
        self.subscriptions.topics.get(topic_id).copied().unwrap_or(0)
    }
}
