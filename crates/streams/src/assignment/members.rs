//! The distribution of the tasks of each process among its members, and the cooperative handover.
//!
//! Invariant: a member receives an active task only if it already owns the task or no other member
//! claims the task. Otherwise the claimants release the task, and a follow-up rebalance assigns it.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use super::placement::Placement;
use super::processes::{Process, ProcessTasks};
use crate::record::TaskId;

/// A member of the group.
#[derive(Debug, Clone)]
pub(crate) struct GroupMember {
    /// The index of its process; none if it cannot receive tasks.
    pub(crate) process: Option<usize>,
    /// The tasks of which it reads a partition.
    pub(crate) claimed: BTreeSet<TaskId>,
    /// The generation in which it received them.
    pub(crate) generation_id: i32,
}

/// The tasks of one member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct MemberTasks {
    pub(crate) active: BTreeSet<TaskId>,
    pub(crate) standby: BTreeSet<TaskId>,
    /// Whether a task is withheld from it until the next rebalance.
    pub(crate) needs_follow_up: bool,
}

/// The index of the member that owns each task: the claimant with the highest generation. A task
/// with two claimants in that generation has no owner.
pub(crate) fn owners(members: &[GroupMember]) -> BTreeMap<TaskId, usize> {
    let owners = claimants(members).into_iter().filter_map(|(task, mut claimants)| {
        let latest = claimants.iter().map(|index| members[*index].generation_id).max()?;
        claimants.retain(|index| members[*index].generation_id == latest);
        (claimants.len() == 1).then(|| (task, claimants[0]))
    });
    owners.collect_map()
}

/// The tasks of each member, in the order of `members`.
pub(crate) fn distribute(
    assigned: &ProcessTasks,
    processes: &[Process],
    members: &[GroupMember],
) -> Vec<MemberTasks> {
    let (claimants, owners) = (claimants(members), owners(members));
    let mut result = vec![MemberTasks::default(); members.len()];
    for (process, state) in processes.iter().enumerate() {
        let is_local = |index: &usize| members[*index].process == Some(process);
        let local: Vec<usize> = (0..members.len()).filter(is_local).collect();
        for (task, index) in place_active(assigned, process, &local, &owners) {
            let share = &mut result[index];
            match claimants.get(&task).filter(|_| owners.get(&task) != Some(&index)) {
                None => drop(share.active.insert(task)),
                Some(claimants) => {
                    share.needs_follow_up = true;
                    // Closing a warm-up task would discard the state of its in-memory stores.
                    if assigned.standby.contains_key(&task)
                        && state.offset_sums.contains_key(&task)
                        && !claimants.iter().any(is_local)
                    {
                        share.standby.insert(task);
                    }
                }
            }
        }
        let standby = assigned.standby.iter().filter(|(_, holders)| holders.contains(&process));
        // In reverse, because the first members have the most active tasks.
        for ((task, _), index) in standby.zip(local.iter().rev().cycle()) {
            result[*index].standby.insert(*task);
        }
    }
    result
}

/// The member for each active task of a process, whose members are `local`.
fn place_active(
    assigned: &ProcessTasks,
    process: usize,
    local: &[usize],
    owners: &BTreeMap<TaskId, usize>,
) -> Vec<(TaskId, usize)> {
    let tasks = assigned.active.iter().filter(|(_, holder)| **holder == process);
    let tasks = tasks.map(|(task, _)| *task);
    let local_owner = |task| Some((task, local.binary_search(owners.get(&task)?).ok()?));
    let owners = tasks.clone().filter_map(local_owner).collect_map();
    let (stateful, stateless): (Vec<_>, Vec<_>) =
        tasks.partition(|task| assigned.standby.contains_key(task));
    let mut placement = Placement::new(local.iter().map(|_| 1));
    for tasks in [stateful, stateless] {
        placement.add(&tasks, &owners, |_, _| 0, |task, _| owners.contains_key(&task));
    }
    placement.holders.into_iter().map(|(task, holder)| (task, local[holder])).collect()
}

fn claimants(members: &[GroupMember]) -> BTreeMap<TaskId, Vec<usize>> {
    let mut claimants = BTreeMap::<_, Vec<_>>::new();
    for (index, member) in members.iter().enumerate() {
        for task in &member.claimed {
            claimants.entry(*task).or_default().push(index);
        }
    }
    claimants
}
