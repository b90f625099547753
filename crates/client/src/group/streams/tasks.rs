//! The tasks of a member of a streams group.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::record::TopicPartition;

/// Input partitions by the `application.server` of an instance.
pub type Hosts = BTreeMap<(String, u16), BTreeSet<TopicPartition>>;

/// A sub-topology for one partition of its input topics.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Task {
    /// The id of the sub-topology.
    pub subtopology: String,
    /// The index of the input partitions.
    pub partition: i32,
}

/// Tasks by their role.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tasks {
    /// The tasks that process records.
    pub active: BTreeSet<Task>,
    /// The tasks that keep a copy of the state.
    pub standby: BTreeSet<Task>,
    /// The tasks that restore their state before they become active.
    pub warmup: BTreeSet<Task>,
}

/// The assignment of a member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamsAssignment {
    /// The generation with which offsets of the active tasks are committed.
    pub member_epoch: i32,
    /// The active tasks, with their input partitions.
    pub active: BTreeMap<Task, BTreeSet<TopicPartition>>,
    /// The standby and warm-up tasks.
    pub standby: BTreeSet<Task>,
    /// The active tasks of the whole group.
    pub active_hosts: Hosts,
    /// The standby tasks of the whole group.
    pub standby_hosts: Hosts,
    /// The reason why the application must stop.
    pub failure: Option<Failure>,
}

/// A reason for all instances to stop, with the coordinator's message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// A source topic is missing, or the partition counts of topics do not fit the topology.
    Topics(String),
    /// An instance has requested the shutdown.
    Shutdown(String),
}

impl Task {
    /// The tasks of an entry in a response.
    pub(crate) fn all(subtopology: &str, partitions: &[i32]) -> Vec<Self> {
        let task = |&partition| Self { subtopology: subtopology.to_owned(), partition };
        partitions.iter().map(task).collect()
    }

    /// The partitions of these tasks, by sub-topology.
    pub fn by_subtopology(tasks: &BTreeSet<Self>) -> BTreeMap<Cow<'_, str>, Vec<i32>> {
        let mut partitions = BTreeMap::<_, Vec<_>>::new();
        for task in tasks {
            partitions.entry(task.subtopology.as_str().into()).or_default().push(task.partition);
        }
        partitions
    }
}
