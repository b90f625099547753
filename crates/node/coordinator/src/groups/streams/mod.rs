//! A streams group (KIP-1071), as its records make it up.
//!
//! As in a consumer group, a change of members or topics raises the group epoch, the assignor
//! computes a target assignment for it, and each member reconciles with its target. What is
//! assigned are tasks: a subtopology with one partition of its source topics.
//!
//! ```text
//! file          decides on
//! topology      whether a topology is valid
//! partitioning  its tasks and internal topics, given the topics that exist
//! membership    who joins, stays and leaves
//! heartbeat     the group epoch and the target assignment
//! assignor      the target assignment
//! reconcile     a member's next assignment
//! requests      heartbeats and deadlines
//! ```
//!
//! Invariants:
//! - The group changes by [`StreamsGroup::replay`] only.
//! - A task is active in at most one member, and a process has it in at most one member.
//! - Tasks are assigned only while all topics of the topology exist with the right partitions.

mod assignor;
mod commit;
mod describe;
mod description;
pub(crate) mod draft;
mod endpoints;
mod heartbeat;
mod membership;
mod partitioning;
mod reconcile;
pub(crate) mod requests;
mod tasks;
mod topology;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::OrdMap;
use protocol::generated::group::{
    GroupKey, GroupValue, StreamsGroupMemberMetadataValue, StreamsGroupMetadataValue,
};

use crate::names::MemberId;
use tasks::{Role, Task, Tasks};
use topology::Topology;

/// The name of the group, if the key is that of a record of a streams group.
pub(crate) fn group_of(key: &GroupKey) -> Option<&str> {
    match key {
        GroupKey::StreamsGroupMetadata(key) => Some(&key.group_id),
        GroupKey::StreamsGroupTopology(key) => Some(&key.group_id),
        GroupKey::StreamsGroupMemberMetadata(key) => Some(&key.group_id),
        GroupKey::StreamsGroupTargetAssignmentMetadata(key) => Some(&key.group_id),
        GroupKey::StreamsGroupTargetAssignmentMember(key) => Some(&key.group_id),
        GroupKey::StreamsGroupCurrentMemberAssignment(key) => Some(&key.group_id),
        _ => None,
    }
}

/// A group with everything that its records say. Correctness depends on every field.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StreamsGroup {
    /// The group epoch, and the topics and settings of that epoch.
    metadata: Arc<StreamsGroupMetadataValue>,
    topology: Option<Arc<Topology>>,
    members: OrdMap<MemberId, Member>,
    /// The static members by their instance ids.
    instances: OrdMap<String, MemberId>,
    /// The group epoch that the target assignment was computed for.
    target_epoch: i32,
    /// The time of that computation, in milliseconds since 1970; 0 if there is none.
    target_timestamp_ms: i64,
    targets: OrdMap<MemberId, Arc<Tasks>>,
    /// The members that have each task, or have not confirmed its revocation yet.
    holders: OrdMap<Task, BTreeSet<(Role, MemberId)>>,
    /// The hashes of all members, combined by XOR: see `endpoints`.
    endpoints_hash: u64,
}

#[derive(Debug, Clone, Default, PartialEq)]
struct Member {
    details: Arc<StreamsGroupMemberMetadataValue>,
    current: Arc<CurrentAssignment>,
}

#[derive(Debug, Clone, Default, PartialEq)]
struct CurrentAssignment {
    epoch: i32,
    /// Still accepted, because the response with the new epoch may have been lost.
    previous_epoch: i32,
    state: MemberState,
    assigned: Tasks,
    revoking: Tasks,
    /// The epoch in which the member got each of its active tasks (KIP-1251).
    since: BTreeMap<Task, i32>,
}

/// With the codes of the records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum MemberState {
    #[default]
    Stable = 1,
    /// It has to confirm a revocation.
    Revoking = 2,
    /// It waits for tasks that other members have not released.
    Waiting = 3,
}

/// A group before its first record. As in Kafka it is in epoch 1, with an empty target assignment.
impl Default for StreamsGroup {
    fn default() -> Self {
        Self {
            metadata: Arc::new(StreamsGroupMetadataValue { epoch: 1, ..Default::default() }),
            topology: None,
            members: OrdMap::new(),
            instances: OrdMap::new(),
            target_epoch: 1,
            target_timestamp_ms: 0,
            targets: OrdMap::new(),
            holders: OrdMap::new(),
            endpoints_hash: 0,
        }
    }
}

impl StreamsGroup {
    /// Applies a record of the group. Records of one key replace each other, whatever the order of
    /// the keys, since a compacted log lacks some.
    pub(crate) fn replay(&mut self, key: &GroupKey, value: Option<&GroupValue>) {
        match (key, value) {
            (_, Some(GroupValue::StreamsGroupMetadata(value))) => {
                self.metadata = Arc::new(value.clone());
            }
            (_, Some(GroupValue::StreamsGroupTopology(value))) => {
                self.topology = Some(Arc::new(Topology::new(value.clone())));
            }
            (GroupKey::StreamsGroupTopology(_), _) => self.topology = None,
            (_, Some(GroupValue::StreamsGroupTargetAssignmentMetadata(value))) => {
                self.target_epoch = value.assignment_epoch;
                self.target_timestamp_ms = value.assignment_timestamp;
            }
            (GroupKey::StreamsGroupTargetAssignmentMetadata(_), _) => {
                (self.target_epoch, self.target_timestamp_ms) = (0, 0);
            }
            (
                GroupKey::StreamsGroupTargetAssignmentMember(key),
                Some(GroupValue::StreamsGroupTargetAssignmentMember(value)),
            ) => {
                let target = tasks::of_target_record(value);
                self.targets.insert(key.member_id.as_str().into(), Arc::new(target));
            }
            (GroupKey::StreamsGroupTargetAssignmentMember(key), _) => {
                self.targets.remove(key.member_id.as_str());
            }
            (
                GroupKey::StreamsGroupMemberMetadata(key),
                Some(GroupValue::StreamsGroupMemberMetadata(value)),
            ) => self.replace_member(&key.member_id, |before| {
                Some(Member { details: Arc::new(value.clone()), ..before.unwrap_or_default() })
            }),
            (GroupKey::StreamsGroupMemberMetadata(key), _) => {
                self.replace_member(&key.member_id, |_| None);
            }
            (
                GroupKey::StreamsGroupCurrentMemberAssignment(key),
                Some(GroupValue::StreamsGroupCurrentMemberAssignment(value)),
            ) => self.replace_member(&key.member_id, |before| {
                let current = Arc::new(CurrentAssignment::from_record(value));
                Some(Member { current, ..before.unwrap_or_default() })
            }),
            (GroupKey::StreamsGroupCurrentMemberAssignment(key), _) => {
                self.replace_member(&key.member_id, |before| {
                    Some(Member { current: Arc::default(), ..before? })
                });
            }
            _ => {}
        }
    }

    pub(crate) fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    /// The time since which the group has no members, in milliseconds since 1970, if it is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        Some(self.target_timestamp_ms).filter(|ms| *ms > 0 && !self.has_members())
    }

    /// Whether a member may consume the topic.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        self.has_members() && self.topology.as_ref().is_some_and(|it| it.reader_of(topic).is_some())
    }

    pub(crate) fn state_name(&self) -> &'static str {
        let validated_epoch = self.metadata.validated_topology_epoch;
        if !self.has_members() {
            "Empty"
        } else if self.topology.as_ref().is_none_or(|it| it.record.epoch != validated_epoch) {
            "NotReady"
        } else if self.metadata.epoch > self.target_epoch {
            "Assigning"
        } else if self.members.values().all(|member| self.is_reconciled(member)) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    /// The group epoch, if no rebalance is in progress.
    pub(crate) fn settled_epoch(&self) -> Option<i32> {
        matches!(self.state_name(), "Empty" | "Stable").then_some(self.metadata.epoch)
    }

    fn is_reconciled(&self, member: &Member) -> bool {
        (member.current.state, member.current.epoch) == (MemberState::Stable, self.target_epoch)
    }

    fn target_of(&self, id: &MemberId) -> &Tasks {
        static NO_TASKS: Tasks = Tasks::new();
        self.targets.get(id).map_or(&NO_TASKS, |target| &**target)
    }

    /// Replaces a member, and updates the indexes.
    fn replace_member(&mut self, id: &str, replace: impl FnOnce(Option<Member>) -> Option<Member>) {
        let id = MemberId::from(id);
        let before = self.members.remove(&id);
        let after = replace(before.clone());
        self.members.extend(after.clone().map(|member| (id.clone(), member)));
        let (before, after) = (before.unwrap_or_default(), after.unwrap_or_default());
        self.endpoints_hash ^= before.endpoint_hash(&id) ^ after.endpoint_hash(&id);
        let instance_id = before.details.instance_id.as_ref();
        if let Some(instance_id) = instance_id.filter(|it| self.instances.get(*it) == Some(&id)) {
            self.instances.remove(instance_id);
        }
        self.instances.extend(after.details.instance_id.clone().map(|it| (it, id.clone())));
        let (before, after) = (&before.current, &after.current);
        for (role, task) in before.held().filter(|it| !after.holds(it)) {
            let holders = self.holders.entry(task.clone()).or_default();
            holders.remove(&(*role, id.clone()));
            if holders.is_empty() {
                self.holders.remove(task);
            }
        }
        for (role, task) in after.held().filter(|it| !before.holds(it)) {
            self.holders.entry(task.clone()).or_default().insert((*role, id.clone()));
        }
    }
}

impl CurrentAssignment {
    fn held(&self) -> impl Iterator<Item = &(Role, Task)> {
        self.assigned.iter().chain(&self.revoking)
    }

    fn holds(&self, task: &(Role, Task)) -> bool {
        self.assigned.contains(task) || self.revoking.contains(task)
    }
}
