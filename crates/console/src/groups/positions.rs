//! The partitions that count for the lag of a group: those with a committed offset, and those that
//! are assigned. The position of a share group is its start offset. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::TopicPartition;
use client::admin::ShareOffset;
use inspection::Topology;
use protocol::Collect;

use crate::json::Long;
use crate::lag::{Lag, NO_COMMIT, Position};

#[derive(Default)]
pub(super) struct Positions {
    /// Ordered by partition.
    pub all: Vec<Position>,
    assigned_topics: BTreeSet<String>,
    /// The lag of a share group, which leaves out the finished records after its start offset.
    backlogs: BTreeMap<TopicPartition, i64>,
}

impl Positions {
    /// Leaves out partitions that do not exist. Equal partitions share an entry of `names`.
    pub(super) fn of<'a>(
        committed: impl Iterator<Item = (TopicPartition, i64)>,
        assigned: impl Iterator<Item = &'a TopicPartition>,
        topology: &Topology,
        names: &mut BTreeSet<Arc<TopicPartition>>,
    ) -> Self {
        let mut offsets = assigned.map(|it| (it.clone(), NO_COMMIT)).collect_map();
        let assigned_topics = offsets.keys().map(|it| it.topic.clone()).collect_set();
        offsets.extend(committed);
        let mut all = Vec::with_capacity(offsets.len());
        for (partition, offset) in offsets {
            if let Some(shared) = names.get(&partition) {
                all.push((Arc::clone(shared), offset));
            } else if topology.partitions.contains_key(&partition) {
                let shared = Arc::new(partition);
                names.insert(Arc::clone(&shared));
                all.push((shared, offset));
            }
        }
        Self { all, assigned_topics, backlogs: BTreeMap::new() }
    }

    /// Leaves out the partitions that no member has fetched yet.
    pub(super) fn of_share_group(
        offsets: &BTreeMap<TopicPartition, ShareOffset>,
        topology: &Topology,
        names: &mut BTreeSet<Arc<TopicPartition>>,
    ) -> Self {
        let starts = offsets.iter().filter_map(|(key, it)| Some((key.clone(), it.start_offset?)));
        let backlogs = offsets.iter().filter_map(|(key, it)| Some((key.clone(), it.lag?)));
        Self {
            backlogs: backlogs.collect_map(),
            ..Self::of(starts, [].into_iter(), topology, names)
        }
    }

    /// Lowers the distance from a position to the end to the backlog.
    pub(super) fn without_finished(&self, partition: &TopicPartition, mut lag: Lag) -> Lag {
        if let Some(backlog) = self.backlogs.get(partition) {
            lag.records = lag.records.min(Long(*backlog));
        }
        lag
    }

    /// Without an assignment, every topic counts.
    pub(super) fn is_subscribed(&self, topic: &str) -> bool {
        self.assigned_topics.is_empty() || self.assigned_topics.contains(topic)
    }
}

#[cfg(test)]
mod tests {
    use inspection::PartitionState;

    use super::*;

    #[test]
    fn an_assigned_partition_without_a_commit_has_a_position() {
        let state = PartitionState { leader: None, replicas: Vec::new(), isr: Vec::new() };
        let existing = [("old", 0), ("t", 0), ("t", 1), ("t", 2)];
        let partitions =
            existing.map(|(topic, index)| (TopicPartition::new(topic, index), state.clone()));
        let topology = Topology {
            cluster_id: String::new(),
            brokers: BTreeMap::new(),
            partitions: partitions.into(),
        };
        let committed = [(TopicPartition::new("old", 0), 5), (TopicPartition::new("t", 0), 7)];
        let assigned = [0, 1, 9].map(|index| TopicPartition::new("t", index));
        let found =
            Positions::of(committed.into_iter(), assigned.iter(), &topology, &mut BTreeSet::new());
        assert_eq!(Vec::from_iter(found.all.iter().map(|it| it.1)), [5, 7, NO_COMMIT]);
        assert!(found.is_subscribed("t") && !found.is_subscribed("old"));
    }
}
