//! Sets of tasks, and their form in messages and records: one list for each role, with the
//! partitions of each subtopology.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;
use protocol::generated::StreamsGroupHeartbeatRequest;
use protocol::generated::group::{
    StreamsGroupCurrentMemberAssignmentValue, StreamsGroupTargetAssignmentMemberValue,
    streams_group_current_member_assignment_value as current,
    streams_group_target_assignment_member_value as target,
};
use protocol::generated::streams_group_heartbeat_request::TaskOffset;

use super::{CurrentAssignment, MemberState};
use crate::names::SubtopologyId;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Task {
    pub(super) subtopology: SubtopologyId,
    pub(super) partition: i32,
}

/// Klamm assigns no warm-up tasks, but a Kafka coordinator may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Active,
    Standby,
    Warmup,
}

pub(super) type Tasks = BTreeSet<(Role, Task)>;

/// For each task, the sum of the offsets of its changelogs.
pub(super) type TaskOffsets = BTreeMap<Task, i64>;

const ROLES: [Role; 3] = [Role::Active, Role::Standby, Role::Warmup];

/// Reads the three lists of any message.
macro_rules! from_lists {
    ($lists:expr) => {
        ROLES
            .into_iter()
            .zip($lists)
            .flat_map(|(role, list)| {
                list.iter().flat_map(move |entry| {
                    let subtopology = SubtopologyId::from(&*entry.subtopology_id);
                    let tasks = entry.partitions.iter();
                    tasks.map(move |&partition| {
                        (role, Task { subtopology: subtopology.clone(), partition })
                    })
                })
            })
            .collect_set()
    };
}

/// The three lists of a message, with one `entry` for each subtopology.
pub(super) fn to_lists<T>(
    tasks: &Tasks,
    entry: impl Fn(Role, String, Vec<i32>) -> T,
) -> [Vec<T>; 3] {
    let tasks = Vec::from_iter(tasks);
    let mut lists = [Vec::new(), Vec::new(), Vec::new()];
    for run in tasks.chunk_by(|a, b| (a.0, &a.1.subtopology) == (b.0, &b.1.subtopology)) {
        let (role, first) = run[0];
        let partitions = run.iter().map(|(_, task)| task.partition).collect();
        lists[*role as usize].push(entry(*role, first.subtopology.to_string(), partitions));
    }
    lists
}

/// The tasks that a member says it has; none if they have not changed.
pub(super) fn owned(request: &StreamsGroupHeartbeatRequest<'_>) -> Option<Tasks> {
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let [active, standby, warmup] = lists.map(Option::as_ref);
    Some(from_lists!([active?, standby?, warmup?]))
}

pub(super) fn offsets(reported: &[TaskOffset<'_>]) -> impl Iterator<Item = (Task, i64)> {
    reported.iter().map(|it| {
        (Task { subtopology: (*it.subtopology_id).into(), partition: it.partition }, it.offset)
    })
}

pub(super) fn of_target_record(value: &StreamsGroupTargetAssignmentMemberValue) -> Tasks {
    from_lists!([&value.active_tasks, &value.standby_tasks, &value.warmup_tasks])
}

pub(super) fn to_target_record(tasks: &Tasks) -> StreamsGroupTargetAssignmentMemberValue {
    let [active_tasks, standby_tasks, warmup_tasks] =
        to_lists(tasks, |_, subtopology_id, partitions| target::TaskIds {
            subtopology_id,
            partitions,
        });
    StreamsGroupTargetAssignmentMemberValue { active_tasks, standby_tasks, warmup_tasks }
}

impl CurrentAssignment {
    /// A task without an epoch of its own has that of the member. An unknown state counts as a
    /// revocation, which ends when the member says which tasks it has.
    pub(super) fn from_record(value: &StreamsGroupCurrentMemberAssignmentValue) -> Self {
        let mut since = BTreeMap::new();
        for entry in value.active_tasks.iter().chain(&value.active_tasks_pending_revocation) {
            let subtopology = SubtopologyId::from(entry.subtopology_id.as_str());
            let mut epochs = entry.assignment_epochs.iter().flatten().copied();
            for &partition in &entry.partitions {
                let task = Task { subtopology: subtopology.clone(), partition };
                since.insert(task, epochs.next().unwrap_or(value.member_epoch));
            }
        }
        let mut known = [MemberState::Stable, MemberState::Waiting].into_iter();
        Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: known.find(|it| *it as i8 == value.state).unwrap_or(MemberState::Revoking),
            assigned: from_lists!([&value.active_tasks, &value.standby_tasks, &value.warmup_tasks]),
            revoking: from_lists!([
                &value.active_tasks_pending_revocation,
                &value.standby_tasks_pending_revocation,
                &value.warmup_tasks_pending_revocation,
            ]),
            since,
        }
    }

    pub(super) fn to_record(&self) -> StreamsGroupCurrentMemberAssignmentValue {
        let entry = |role, subtopology_id: String, partitions: Vec<i32>| {
            let subtopology = SubtopologyId::from(subtopology_id.as_str());
            let since =
                |&partition| self.since[&Task { subtopology: subtopology.clone(), partition }];
            let assignment_epochs =
                (role == Role::Active).then(|| partitions.iter().map(since).collect());
            current::TaskIds { subtopology_id, partitions, assignment_epochs }
        };
        let [active_tasks, standby_tasks, warmup_tasks] = to_lists(&self.assigned, entry);
        let [active, standby, warmup] = to_lists(&self.revoking, entry);
        StreamsGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state as i8,
            active_tasks,
            standby_tasks,
            warmup_tasks,
            active_tasks_pending_revocation: active,
            standby_tasks_pending_revocation: standby,
            warmup_tasks_pending_revocation: warmup,
        }
    }
}
