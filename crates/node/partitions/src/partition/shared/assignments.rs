//! Reports to the controller about the log directories of replicas (KIP-858).
//!
//! Not the job of this module: asking; see the module above.
//!
//! Invariant: of one replica only the last word is kept, unless a move waits for an earlier one.

use std::collections::BTreeMap;
use std::sync::Mutex;

use protocol::Uuid;
use protocol::generated::AssignReplicasToDirsRequest;
use protocol::generated::assign_replicas_to_dirs_request::{
    DirectoryData, PartitionData, TopicData,
};
use protocol::sync::lock;
use storage::directories::TopicIdPartition;
use tokio::sync::Notify;

use super::move_plan::Ticket;

/// The most replicas in a request.
const REPLICAS_MAX: usize = 2000;

/// The reports that are due.
#[derive(Debug, Default)]
pub(crate) struct Assignments {
    wanted: Mutex<BTreeMap<TopicIdPartition, Assignment>>,
    pub(crate) changed: Notify,
}

/// The log directory of a replica, now or after its move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Assignment {
    pub directory: Uuid,
    /// The move that waits for it.
    pub(crate) ticket: Option<Ticket>,
}

impl Assignments {
    /// The replica lies in this directory; not said before where a move under way takes it.
    pub(crate) fn tell(
        &self,
        id: TopicIdPartition,
        directory: Uuid,
        is_awaited: impl Fn(Ticket) -> bool,
    ) {
        let mut wanted = lock(&self.wanted);
        let ticket = wanted.get(&id).and_then(|present| present.ticket);
        if !ticket.is_some_and(is_awaited) {
            wanted.insert(id, Assignment { directory, ticket: None });
        }
        self.changed.notify_one();
    }

    pub(crate) fn add(&self, id: TopicIdPartition, assignment: Assignment) {
        lock(&self.wanted).insert(id, assignment);
        self.changed.notify_one();
    }

    /// Takes some out.
    pub(crate) fn take(&self) -> BTreeMap<TopicIdPartition, Assignment> {
        let mut wanted = lock(&self.wanted);
        let rest = wanted.keys().nth(REPLICAS_MAX).copied();
        let rest = rest.map(|first| wanted.split_off(&first));
        std::mem::replace(&mut wanted, rest.unwrap_or_default())
    }

    /// Puts back reports that could not be sent, unless there are newer ones and no move waits.
    pub(crate) fn put_back(
        &self,
        untold: BTreeMap<TopicIdPartition, Assignment>,
        is_awaited: impl Fn(Ticket) -> bool,
    ) {
        let mut wanted = lock(&self.wanted);
        for (id, assignment) in untold {
            if assignment.ticket.is_some_and(&is_awaited) {
                wanted.insert(id, assignment);
            } else {
                wanted.entry(id).or_insert(assignment);
            }
        }
        self.changed.notify_one();
    }
}

pub(crate) fn request(
    broker_id: i32,
    broker_epoch: i64,
    told: &BTreeMap<TopicIdPartition, Assignment>,
) -> AssignReplicasToDirsRequest {
    let mut grouped: BTreeMap<Uuid, BTreeMap<Uuid, Vec<PartitionData>>> = BTreeMap::new();
    for (id, assignment) in told {
        let topics = grouped.entry(assignment.directory).or_default();
        let partition_index = id.partition;
        let partitions = topics.entry(id.topic_id).or_default();
        partitions.push(PartitionData { partition_index });
    }
    let topics = |topics: BTreeMap<Uuid, Vec<PartitionData>>| {
        let topics =
            topics.into_iter().map(|(topic_id, partitions)| TopicData { topic_id, partitions });
        topics.collect()
    };
    let directories = grouped
        .into_iter()
        .map(|(id, of_directory)| DirectoryData { id, topics: topics(of_directory) });
    let directories = directories.collect();
    AssignReplicasToDirsRequest { broker_id, broker_epoch, directories, ..Default::default() }
}
