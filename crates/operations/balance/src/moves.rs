//! A planned move with its reason, and the move's effect on a cluster.

use std::fmt;
use std::sync::Arc;

use crate::{Cluster, Partition, Replica, ReplicaState};

/// The change of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Move {
    pub topic: Arc<str>,
    pub partition: i32,
    /// The brokers of the replicas before the move.
    pub from: Vec<i32>,
    /// The replicas after the move, with the preferred leader first.
    pub to: Vec<Placement>,
    /// The leader before the move, from which new replicas copy.
    pub leader: Option<i32>,
    /// The preferred leader that must be elected after the copies, if the leader changes.
    pub new_leader: Option<i32>,
    /// The size of one replica. The size is an estimate if it could not be measured.
    pub size_bytes: u64,
    pub reason: Reason,
    /// The move needs the disk space that the moves of earlier waves free.
    pub wave: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Placement {
    pub broker: i32,
    /// The index of the broker's directory to which the replica is copied, or `None` if the replica
    /// stays where it is.
    pub copied_to: Option<usize>,
}

/// The reason for a move. More urgent reasons come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    MissingReplica,
    Racks,
    Drain,
    FullDisk,
    ReplicationFactor,
    Maintenance,
    Goal(Goal),
    PreferredLeader,
}

/// A load that the planner brings close to its mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Goal {
    DiskUse,
    Writes,
    Replicas,
    TopicReplicas,
    /// The disk use of the volumes within one broker.
    Directories,
    LeaderTraffic,
    Leaders,
    TopicLeaders,
}

impl Move {
    /// Returns the brokers of the replicas after the move.
    pub fn brokers(&self) -> Vec<i32> {
        self.to.iter().map(|placement| placement.broker).collect()
    }

    /// Returns the replicas on brokers that had no replica of the partition before.
    pub fn added(&self) -> impl Iterator<Item = &Placement> {
        self.to.iter().filter(|placement| !self.from.contains(&placement.broker))
    }

    pub fn copied_bytes(&self) -> u64 {
        self.to.iter().filter(|it| it.copied_to.is_some()).count() as u64 * self.size_bytes
    }

    pub(crate) fn replicas_after(&self, partition: &Partition) -> Vec<Replica> {
        let after = |&Placement { broker, copied_to }: &Placement| {
            let kept = partition.replica(broker);
            Replica {
                broker,
                directory: copied_to.or(kept.and_then(|replica| replica.directory)),
                state: kept.map_or(ReplicaState::InSync, |replica| replica.state),
            }
        };
        self.to.iter().map(after).collect()
    }
}

impl Reason {
    /// Returns the name that JSON output uses.
    pub const fn name(self) -> &'static str {
        self.words().0
    }

    const fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::MissingReplica => ("missing-replica", "restore a missing replica"),
            Self::Racks => ("racks", "spread the replicas over racks"),
            Self::Drain => ("drain", "empty a drained broker or directory"),
            Self::FullDisk => ("full-disk", "relieve a disk that is over its limit"),
            Self::ReplicationFactor => ("replication-factor", "lower the replication factor"),
            Self::Maintenance => ("maintenance", "move leaders off a broker in maintenance"),
            Self::PreferredLeader => ("preferred-leader", "return to the preferred leader"),
            Self::Goal(Goal::DiskUse) => ("disk-use", "balance the disk use"),
            Self::Goal(Goal::Writes) => ("writes", "balance the writes"),
            Self::Goal(Goal::Replicas) => ("replicas", "balance the number of replicas"),
            Self::Goal(Goal::TopicReplicas) => ("topic-replicas", "spread the topic's replicas"),
            Self::Goal(Goal::Directories) => ("directories", "balance the broker's directories"),
            Self::Goal(Goal::LeaderTraffic) => ("leader-traffic", "balance the leaders' traffic"),
            Self::Goal(Goal::Leaders) => ("leaders", "balance the number of leaders"),
            Self::Goal(Goal::TopicLeaders) => ("topic-leaders", "spread the topic's leaders"),
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.words().1)
    }
}

impl Cluster {
    /// Changes the cluster to the state in which the moves have completed.
    ///
    /// # Panics
    /// Panics if a move names a partition that the cluster does not have.
    pub fn apply<'a>(&mut self, moves: impl IntoIterator<Item = &'a Move>) {
        for step in moves {
            let partition = self.partition_mut(&step.topic, step.partition);
            let partition = partition.expect("the move's partition exists");
            let after = step.replicas_after(partition);
            let before = std::mem::replace(&mut partition.replicas, after.clone());
            partition.new_factor = None;
            partition.leader = step.new_leader.or(partition.leader);
            let size = step.size_bytes.cast_signed();
            for (replicas, change) in [(after, size), (before, -size)] {
                for Replica { broker, directory, .. } in replicas {
                    if let Some(space) =
                        self.broker_mut(broker).and_then(|it| it.space_mut(directory))
                    {
                        space.used_bytes = space.used_bytes.saturating_add_signed(change);
                    }
                }
            }
        }
    }
}
