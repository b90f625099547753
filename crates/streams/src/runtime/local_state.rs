//! The open stores of an instance, by task. They serve the task's owner and queries, and yield the
//! offset sums by which the group's leader finds the most caught-up instance.
//!
//! Stores stay open between owners, so a standby that becomes active, or a task that restarts after
//! an aborted transaction, restores only the tail of its changelogs.
//!
//! Invariants:
//! - A task has at most one [`Lease`] at a time.
//! - As in Java, all stores of a task are deleted together, because they all become stale once the
//!   task runs on another instance.
//! - A store that the topology lacks is kept, unless the whole directory is outdated (KIP-1259), or
//!   this process has owned the store's task and lost it. In the second case, a warning names the
//!   store.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::OwnedMutexGuard;
use tokio::time::Instant;

use crate::config::Settings;
use crate::directory::Directory;
use crate::engine::MemoryEngine;
use crate::error::Result;
use crate::group::OffsetSum;
use crate::record::TaskId;
use crate::state::{Changelog, Store, StoreSpec};
use crate::topology::Plan;

pub(super) struct LocalState {
    pub(super) directory: Box<dyn Directory>,
    /// Readable by all tasks.
    pub(super) global_stores: Vec<Store>,
    /// The number of tasks whose stores were deleted.
    pub(super) deleted_count: Arc<AtomicUsize>,
    plan: Arc<Plan>,
    has_cache: bool,
    is_dsl_in_memory: bool,
    tasks: Mutex<BTreeMap<TaskId, LocalTask>>,
    /// The names in the directory of each unopened task that has a store that the topology lacks.
    former_names: Mutex<BTreeMap<TaskId, Vec<String>>>,
}

struct LocalTask {
    stores: Vec<Store>,
    /// The names of the task's stores in the directory that the topology lacks.
    unknown_names: Vec<String>,
    owner: Arc<tokio::sync::Mutex<()>>,
    role: Role,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// Not assigned since this time.
    Unused(Instant),
    Standby,
    Restoring,
    Running,
}

/// The exclusive right to write to the stores of a task.
pub(super) struct Lease {
    pub(super) stores: Vec<Store>,
    state: Arc<LocalState>,
    task: TaskId,
    _owner: OwnedMutexGuard<()>,
}

impl LocalState {
    /// Opens the global stores, and the stores that earlier runs have left in the directory.
    pub(super) fn open(
        directory: Box<dyn Directory>,
        plan: Arc<Plan>,
        settings: &Settings,
    ) -> Result<Self> {
        let mut deleted_count = 0;
        if settings.state_age_max.is_some_and(|max| directory.age() > Some(max)) {
            tracing::info!("Deleting local state that is older than state.cleanup.dir.max.age.ms");
            directory
                .stored_tasks()?
                .into_keys()
                .inspect(|_| deleted_count += 1)
                .try_for_each(|task| directory.remove_task(task))?;
            directory.sync()?;
        }
        let mut state = Self {
            directory,
            global_stores: Vec::new(),
            deleted_count: Arc::new(deleted_count.into()),
            plan: Arc::clone(&plan),
            has_cache: settings.cache_bytes > 0,
            is_dsl_in_memory: settings.is_default_store_in_memory,
            tasks: Mutex::default(),
            former_names: Mutex::default(),
        };
        let subtopologies = (0..).zip(&plan.subtopologies);
        for (number, subtopology) in subtopologies.filter(|(_, it)| it.is_global) {
            let store = state.open_store(TaskId::new(number, 0), &subtopology.stores[0], false)?;
            state.global_stores.push(store);
        }
        for (task, names) in state.directory.stored_tasks()? {
            let subtopology = plan.subtopology(task.subtopology);
            let specs = subtopology.map_or(&[][..], |it| &it.stores);
            let unknown = names.iter().find(|name| !specs.iter().any(|spec| *spec.name == **name));
            if let Some(name) = unknown {
                tracing::warn!(
                    "Task {task} has a local store {name} that the topology lacks. If a generated \
                     name has changed, the new store starts empty: give stores explicit names."
                );
                lock(&state.former_names).insert(task, names);
            } else if subtopology.is_some_and(|it| !it.is_global) {
                state.open_task(task)?;
            }
        }
        Ok(state)
    }

    /// Dates the stores that earlier releases have written, by the last write to the directory.
    pub(super) fn date_stores(&self, now_ms: i64) {
        let Some(age) = self.directory.age() else { return };
        let written_at_ms = now_ms.saturating_sub(age.as_millis().try_into().unwrap_or(i64::MAX));
        let tasks = lock(&self.tasks);
        let stores = tasks.values().flat_map(|task| &task.stores).chain(&self.global_stores);
        for store in stores.filter(|store| store.position().current_at_ms.is_none()) {
            store.mark_current(written_at_ms);
        }
    }

    /// Waits until the previous owner of a task has released its stores.
    pub(super) async fn lease(self: &Arc<Self>, task: TaskId, role: Role) -> Result<Lease> {
        let (stores, owner) = self.open_task(task)?;
        let owner = owner.lock_owned().await;
        let lease = Lease { stores, state: Arc::clone(self), task, _owner: owner };
        lease.set_role(role);
        Ok(lease)
    }

    /// Deletes the stores of tasks that have not been assigned for `delay`.
    pub(super) fn remove_unused(&self, delay: Duration, now: Instant) -> Result<()> {
        let mut tasks = lock(&self.tasks);
        let is_obsolete = |_: &TaskId, local: &mut LocalTask| {
            // A further reference belongs to an owner that is about to get its lease.
            matches!(local.role, Role::Unused(since) if now - since >= delay)
                && Arc::strong_count(&local.owner) == 1
        };
        for (task, local) in tasks.extract_if(.., is_obsolete).filter(|it| !it.1.stores.is_empty())
        {
            tracing::info!("Deleting the local state of task {task}, which is no longer assigned");
            for name in local.unknown_names {
                tracing::warn!("Deleting the store {name} of task {task}; the topology lacks it");
            }
            self.directory.remove_task(task)?;
            self.deleted_count.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    /// The progress of each task that has a changelog.
    pub(super) fn offset_sums(&self) -> BTreeMap<TaskId, OffsetSum> {
        let tasks = lock(&self.tasks);
        let sums = tasks.iter().filter_map(|(task, local)| {
            let logged =
                local.stores.iter().filter(|it| it.spec().changelog != Changelog::Disabled);
            let sums = logged.map(|it| it.position().offsets.values().map(|it| it.offset).sum());
            let sum = sums.reduce(i64::saturating_add)?;
            match local.role {
                Role::Running => Some((*task, OffsetSum::Running)),
                Role::Unused(_) if sum == 0 => None,
                _ => Some((*task, OffsetSum::Stored(sum))),
            }
        });
        sums.collect_map()
    }

    /// The selected stores of running, restoring and standby tasks.
    pub(super) fn assigned(
        &self,
        is_selected: impl Fn(TaskId, &StoreSpec) -> bool,
    ) -> Vec<(TaskId, Role, Store)> {
        let mut stores = Vec::new();
        for (task, local) in
            lock(&self.tasks).iter().filter(|it| !matches!(it.1.role, Role::Unused(_)))
        {
            let selected = local.stores.iter().filter(|store| is_selected(*task, store.spec()));
            stores.extend(selected.map(|store| (*task, local.role, store.clone())));
        }
        stores
    }

    fn open_task(&self, task: TaskId) -> Result<(Vec<Store>, Arc<tokio::sync::Mutex<()>>)> {
        let mut tasks = lock(&self.tasks);
        if let Some(local) = tasks.get(&task) {
            return Ok((local.stores.clone(), Arc::clone(&local.owner)));
        }
        let specs = self.plan.subtopology(task.subtopology).into_iter().flat_map(|it| &it.stores);
        let stores = specs.map(|spec| self.open_store(task, spec, self.has_cache));
        let stores: Vec<Store> = stores.collect::<Result<_>>()?;
        let mut unknown_names = Vec::new();
        if let Some(mut names) = lock(&self.former_names).remove(&task) {
            let on_disk = stores.iter().filter(|it| !it.spec().is_in_memory(self.is_dsl_in_memory));
            for store in on_disk.filter(|it| !names.iter().any(|name| *it.spec().name == **name)) {
                store.renamed_flag().store(true, Ordering::Relaxed);
            }
            names.retain(|name| !stores.iter().any(|it| *it.spec().name == **name));
            unknown_names = names;
        }
        let (owner, role) = (Arc::default(), Role::Unused(Instant::now()));
        let local =
            LocalTask { stores: stores.clone(), unknown_names, owner: Arc::clone(&owner), role };
        tasks.insert(task, local);
        Ok((stores, owner))
    }

    fn open_store(&self, task: TaskId, spec: &StoreSpec, has_cache: bool) -> Result<Store> {
        let engine = if spec.is_in_memory(self.is_dsl_in_memory) {
            Box::new(MemoryEngine::default())
        } else {
            self.directory.engine(task, &spec.name)?
        };
        Store::open(spec, engine, has_cache)
    }
}

impl Lease {
    pub(super) fn set_role(&self, role: Role) {
        let mut tasks = lock(&self.state.tasks);
        let local = tasks.get_mut(&self.task).expect("a task with a lease is not removed");
        local.role = role;
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.set_role(Role::Unused(Instant::now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::captured_log::CapturedLog;
    use crate::engine::Writes;
    use crate::testing::simulation::SimulatedDirectory;
    use crate::{Config, Streams};

    fn state_with_unknown_store(task: TaskId) -> LocalState {
        let directory = SimulatedDirectory::new(1);
        directory.engine(task, "former").unwrap().commit(Writes::new(), b"position").unwrap();
        let app = Streams::new("app");
        app.stream::<i64, i64>("in").group_by_key().count("counts");
        let plan = Arc::new(Plan::new(app.build()).unwrap());
        let settings = Settings::read(&Config::new("broker:9092"), "app").unwrap();
        LocalState::open(Box::new(directory), plan, &settings).unwrap()
    }

    #[test]
    fn an_unknown_store_is_deleted_only_with_a_task_that_has_moved_and_is_named() {
        let (log, task) = (CapturedLog::start(), TaskId::new(0, 0));
        let state = state_with_unknown_store(task);
        let is_kept = || {
            state.remove_unused(Duration::ZERO, Instant::now()).unwrap();
            state.directory.stored_tasks().unwrap().contains_key(&task)
        };
        assert!(is_kept());
        state.open_task(task).unwrap();
        assert!(!is_kept());
        log.expect_once("Deleting the store former of task");
    }

    #[test]
    fn a_store_that_replaces_an_unknown_store_is_logged_and_counted_as_reset() {
        let (log, task) = (CapturedLog::start(), TaskId::new(0, 0));
        let state = state_with_unknown_store(task);
        let reset_count = |task| state.open_task(task).unwrap().0[0].reset_count();
        assert_eq!([task, TaskId::new(0, 1)].map(reset_count), [1, 0]);
        log.expect_once("a local store former that the topology lacks");
    }
}
