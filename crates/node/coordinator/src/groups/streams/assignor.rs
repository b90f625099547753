//! The `sticky` assignor: active tasks are balanced, and stay with their state if they can.
//!
//! An active task stays with its member, or else goes to one that has its state, or else to the
//! least loaded. Standby tasks follow in the same way.
//!
//! Invariants:
//! - The numbers of active tasks of two members differ by at most one.
//! - A process gets a task at most once, since its members share their state directory.
//! - The standbys of one process's tasks are spread evenly over the other processes. When that
//!   process fails, each task can therefore continue at its standby without an imbalance.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use super::tasks::{Role, Task, TaskOffsets, Tasks};

pub(super) const NAME: &str = "sticky";

pub(super) struct Candidate<'a> {
    pub(super) process: &'a str,
    pub(super) previous: &'a Tasks,
    /// The tasks that it still has, although the previous target may have given them away.
    pub(super) assigned: &'a Tasks,
    /// The state that its process has on disk.
    pub(super) offsets: Option<&'a TaskOffsets>,
}

/// A task, and the members that it would rather go to.
struct Placement<'a> {
    task: &'a Task,
    is_stateful: bool,
    previous_active: Option<usize>,
    /// The best first.
    with_state: Vec<usize>,
    /// The processes that have it in the new assignment.
    processes: Vec<&'a str>,
}

struct Assignment<'a> {
    members: &'a [Candidate<'a>],
    tasks: Vec<Tasks>,
    /// The number of tasks of each member, its rank in its process, and its index.
    by_load: BTreeSet<(usize, usize, usize)>,
    ranks: Vec<usize>,
    /// The number of tasks that every member gets.
    quota: usize,
    /// The number of members that may still get one more.
    extra_count: usize,
    /// The number of members of each process.
    sizes: BTreeMap<&'a str, usize>,
    /// The number of standbys that the active tasks of each process need.
    needed_standbys: BTreeMap<&'a str, usize>,
    /// The number of those standbys that each other process has got.
    placed_standbys: BTreeMap<(&'a str, &'a str), usize>,
}

/// Returns the tasks of each member. `tasks` says for each whether it has state.
pub(super) fn assign(
    members: &[Candidate<'_>],
    tasks: &BTreeMap<Task, bool>,
    standby_count: usize,
) -> Vec<Tasks> {
    if members.is_empty() {
        return Vec::new();
    }
    let (mut assignment, mut placements) = (Assignment::new(members), placements(members, tasks));
    assignment.set_quota(tasks.len());
    // A member that has to give up tasks keeps some of each subtopology.
    placements.sort_by_key(|it| (it.task.partition, &it.task.subtopology));
    for placement in &mut placements {
        assignment.prefer(placement, Role::Active, placement.previous_active);
    }
    for placement in placements.iter_mut().filter(|it| it.processes.is_empty()) {
        assignment.prefer(placement, Role::Active, placement.with_state.clone());
    }
    // The tasks of one subtopology go to different members.
    placements.sort_by_key(|it| it.task);
    for placement in placements.iter_mut().filter(|it| it.processes.is_empty()) {
        assignment.place_anywhere(placement, Role::Active);
    }

    let process_count = members.iter().map(|it| it.process).collect_set().len();
    let standby_count = standby_count.min(process_count - 1);
    placements.retain(|placement| placement.is_stateful);
    assignment.set_quota(tasks.len() + placements.len() * standby_count);
    for placement in &placements {
        *assignment.needed_standbys.entry(placement.processes[0]).or_default() += standby_count;
    }
    for placement in &mut placements {
        for _ in 0..standby_count {
            let preferred =
                placement.previous_active.into_iter().chain(placement.with_state.clone());
            assignment.prefer(placement, Role::Standby, preferred);
        }
    }
    for placement in &mut placements {
        for _ in placement.processes.len()..=standby_count {
            assignment.place_anywhere(placement, Role::Standby);
        }
    }
    assignment.tasks
}

fn placements<'a>(
    members: &[Candidate<'a>],
    tasks: &'a BTreeMap<Task, bool>,
) -> Vec<Placement<'a>> {
    let (mut active, mut with_state) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
    for (index, member) in members.iter().enumerate() {
        for (role, task) in member.previous {
            match role {
                Role::Active => drop(active.insert(task, index)),
                _ => with_state.entry(task).or_default().push((Reverse(i64::MAX), index)),
            }
        }
        for (_, task) in member.assigned {
            with_state.entry(task).or_default().push((Reverse(i64::MAX), index));
        }
        for (task, offset) in member.offsets.into_iter().flatten() {
            with_state.entry(task).or_default().push((Reverse(*offset), index));
        }
    }
    let placements = tasks.iter().map(|(task, &is_stateful)| {
        let mut ranked = with_state.remove(task).unwrap_or_default();
        ranked.sort_unstable();
        Placement {
            task,
            is_stateful,
            previous_active: active.get(task).copied(),
            with_state: ranked.into_iter().map(|(_, index)| index).collect(),
            processes: Vec::new(),
        }
    });
    placements.collect()
}

impl<'a> Assignment<'a> {
    fn new(members: &'a [Candidate<'a>]) -> Self {
        let mut sizes = BTreeMap::<&str, usize>::new();
        let ranks = members
            .iter()
            .map(|it| *sizes.entry(it.process).and_modify(|it| *it += 1).or_insert(1));
        let ranks = Vec::from_iter(ranks);
        let by_load = ranks.iter().enumerate().map(|(index, rank)| (0, *rank, index)).collect_set();
        let tasks = vec![Tasks::new(); members.len()];
        Self {
            members,
            tasks,
            by_load,
            ranks,
            quota: 0,
            extra_count: 0,
            sizes,
            needed_standbys: BTreeMap::new(),
            placed_standbys: BTreeMap::new(),
        }
    }

    fn set_quota(&mut self, task_count: usize) {
        self.quota = task_count / self.members.len();
        let above_count = self.tasks.iter().filter(|tasks| tasks.len() > self.quota).count();
        self.extra_count = (task_count % self.members.len()).saturating_sub(above_count);
    }

    /// Gives the task to the first of these members that has room for it, if any has.
    fn prefer(
        &mut self,
        placement: &mut Placement<'a>,
        role: Role,
        preferred: impl IntoIterator<Item = usize>,
    ) {
        let limit = self.quota + usize::from(self.extra_count > 0);
        let has_room =
            |index: &usize| self.tasks[*index].len() < limit && self.is_spread(placement, *index);
        if let Some(index) = preferred.into_iter().find(has_room) {
            self.place(placement, role, index);
        }
    }

    fn place_anywhere(&mut self, placement: &mut Placement<'a>, role: Role) {
        let mut by_load = self.by_load.iter().map(|(_, _, index)| *index);
        let spread = by_load.clone().find(|index| self.is_spread(placement, *index));
        if let Some(index) =
            spread.or_else(|| by_load.find(|index| self.is_free(placement, *index)))
        {
            self.place(placement, role, index);
        }
    }

    fn is_free(&self, placement: &Placement<'_>, index: usize) -> bool {
        !placement.processes.contains(&self.members[index].process)
    }

    /// Whether the member is free, and for a standby, whether its process has less than its part of
    /// the standbys of the task's process.
    fn is_spread(&self, placement: &Placement<'a>, index: usize) -> bool {
        let process = self.members[index].process;
        self.is_free(placement, index)
            && placement.processes.first().is_none_or(|&owner| {
                let other_count = self.members.len() - self.sizes[owner];
                let part =
                    (self.needed_standbys[owner] * self.sizes[process]).div_ceil(other_count);
                self.placed_standbys.get(&(owner, process)).is_none_or(|placed| *placed < part)
            })
    }

    fn place(&mut self, placement: &mut Placement<'a>, role: Role, index: usize) {
        let (count, rank) = (self.tasks[index].len(), self.ranks[index]);
        self.by_load.remove(&(count, rank, index));
        self.by_load.insert((count + 1, rank, index));
        self.extra_count = self.extra_count.saturating_sub(usize::from(count == self.quota));
        self.tasks[index].insert((role, placement.task.clone()));
        let process = self.members[index].process;
        if let Some(&owner) = placement.processes.first() {
            *self.placed_standbys.entry((owner, process)).or_default() += 1;
        }
        placement.processes.push(process);
    }
}
