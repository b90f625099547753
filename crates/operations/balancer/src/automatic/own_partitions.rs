//! Identifies the two partitions that an executor needs: the partition of the balancer's topic, and
//! the `__consumer_offsets` partition of the balancer's group. This module does no I/O.
//!
//! Invariant: healing these partitions never depends on a write to them. The watcher therefore
//! starts their reassignments itself. A stored step does not hold these partitions, because it is
//! possible that no executor can end that step.

use balance::{Cluster, DirectoryState, Replica, ReplicaState};
use protocol::Collect;
use protocol::topic_names::CONSUMER_OFFSETS;

use crate::{GROUP, Step, Survey, TOPIC};

pub(super) struct OwnPartitions([(&'static str, i32); 2]);

impl OwnPartitions {
    pub(super) fn of(survey: &Survey) -> Self {
        let offsets = survey.cluster.topics.iter().find(|topic| &*topic.name == CONSUMER_OFFSETS);
        let count = offsets.map_or(1, |topic| topic.partitions.len() as i32);
        Self([(TOPIC, 0), (CONSUMER_OFFSETS, java::hash::partition_for(GROUP, count))])
    }

    pub(super) fn contains(&self, step: &Step) -> bool {
        self.0.contains(&(&step.topic, step.partition))
    }

    /// If most replicas of a partition are on full or stalled disks, no order can be stored to
    /// relieve those disks. Marks such replicas as failed, so that they are healed.
    pub(super) fn mark_unwritable_replicas(&self, cluster: &mut Cluster) {
        for (topic, index) in self.0 {
            let is_closed = |replica: &&Replica| {
                let directory = cluster.directory_of(replica);
                directory.is_some_and(|(it, _)| it.state == DirectoryState::Closed)
            };
            let replicas = cluster.partition(topic, index).map_or(&[][..], |it| &it.replicas);
            let closed = replicas.iter().filter(is_closed).map(|it| it.broker).collect_set();
            if closed.len() * 2 > replicas.len()
                && let Some(partition) = cluster.partition_mut(topic, index)
            {
                let unwritable =
                    partition.replicas.iter_mut().filter(|it| closed.contains(&it.broker));
                unwritable.for_each(|replica| replica.state = ReplicaState::Failed);
            }
        }
    }
}
