//! The choice of brokers for new replicas: in a rack without a replica of the partition if there is
//! one, and with the fewest replicas of the topic, then of all topics.

use std::collections::BTreeMap;

use client::TopicPartition;
use protocol::Collect;

/// The brokers that may take replicas, with their load by topic and overall.
#[derive(Default)]
pub(super) struct Spread<'a> {
    racks: BTreeMap<i32, Option<&'a str>>,
    by_topic: BTreeMap<(String, i32), Load>,
    all: BTreeMap<i32, Load>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Load {
    replicas: usize,
    preferred_leaders: usize,
}

impl<'a> Spread<'a> {
    pub(super) fn new(
        racks: impl IntoIterator<Item = (i32, Option<&'a str>)>,
        current: &BTreeMap<TopicPartition, Vec<i32>>,
    ) -> Self {
        let mut spread = Self { racks: racks.into_iter().collect_map(), ..Self::default() };
        for (partition, replicas) in current {
            spread.change(&partition.topic, replicas, |count| *count += 1);
        }
        spread
    }

    /// The new replicas of the partitions in `current` whose replication factor is not `count`, or
    /// whose `registered` replicas differ.
    pub(super) fn targets(
        mut self,
        registered: &BTreeMap<TopicPartition, Vec<i32>>,
        current: &BTreeMap<TopicPartition, Vec<i32>>,
        count: usize,
    ) -> BTreeMap<TopicPartition, Vec<i32>> {
        let is_right = |partition, replicas: &Vec<i32>| {
            replicas.len() == count && registered.get(partition) == Some(replicas)
        };
        let others = current.iter().filter(|(partition, replicas)| !is_right(partition, replicas));
        let mut targets = BTreeMap::new();
        for (partition, replicas) in others {
            let topic = &partition.topic;
            self.change(topic, replicas, |count| *count -= 1);
            let mut target = replicas.clone();
            target.truncate(count);
            while target.len() < count
                && let Some(next) = self.next(topic, &target)
            {
                target.push(next);
            }
            let leaders = |broker| self.load(topic, broker).map(|load| load.preferred_leaders);
            if let Some(first) = (0..target.len()).min_by_key(|place| leaders(target[*place])) {
                target[..=first].rotate_right(1);
            }
            self.change(topic, &target, |count| *count += 1);
            targets.insert(partition.clone(), target);
        }
        targets
    }

    /// The replicas with those on the `leaving` brokers replaced in place; none if too few brokers
    /// remain.
    pub(super) fn replace(
        &mut self,
        topic: &str,
        replicas: &[i32],
        leaving: &[i32],
    ) -> Option<Vec<i32>> {
        let mut target = replicas.to_vec();
        for place in (0..replicas.len()).filter(|place| leaving.contains(&replicas[*place])) {
            target[place] = self.next(topic, &target)?;
        }
        self.change(topic, replicas, |count| *count -= 1);
        self.change(topic, &target, |count| *count += 1);
        Some(target)
    }

    /// The broker for one more replica beside these: in a rack without one, and with the fewest.
    fn next(&self, topic: &str, beside: &[i32]) -> Option<i32> {
        let taken = beside.iter().filter_map(|broker| self.racks.get(broker)).collect_set();
        let free = self.racks.iter().filter(|(broker, _)| !beside.contains(broker));
        let next = free.min_by_key(|(broker, rack)| {
            let is_rack_taken = rack.is_some() && taken.contains(rack);
            (is_rack_taken, self.load(topic, **broker).map(|load| load.replicas))
        });
        next.map(|(broker, _)| *broker)
    }

    /// Of the topic, and of all topics.
    fn load(&self, topic: &str, broker: i32) -> [Load; 2] {
        let of_topic = self.by_topic.get(&(topic.to_owned(), broker));
        [of_topic, self.all.get(&broker)].map(|load| load.copied().unwrap_or_default())
    }

    fn change(&mut self, topic: &str, replicas: &[i32], change: fn(&mut usize)) {
        for (place, broker) in replicas.iter().enumerate() {
            let of_topic = self.by_topic.entry((topic.to_owned(), *broker)).or_default();
            for load in [of_topic, self.all.entry(*broker).or_default()] {
                change(&mut load.replicas);
                if place == 0 {
                    change(&mut load.preferred_leaders);
                }
            }
        }
    }
}
