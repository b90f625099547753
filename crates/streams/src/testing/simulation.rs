//! The production runtime without threads, files or sockets, for the crate `sim`. Not a stable API.
//!
//! Invariant: like the database, a simulated directory holds a prefix of its changes after a crash,
//! and that prefix includes all changes before the last sync.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::{Cluster, Properties};
use protocol::sync::lock;

use crate::blocking::Blocking;
use crate::config::Config;
use crate::directory::Directory;
use crate::engine::{Direction, Engine, Entry, KeyRange, MemoryEngine, Writes};
use crate::error::Result;
use crate::record::TaskId;
use crate::runtime::Instance;
use crate::topology::Topology;

/// Like [`Topology::start`]. `job_delay` returns the virtual time that the next job takes.
pub async fn start(
    topology: Topology,
    config: Config,
    directory: SimulatedDirectory,
    job_delay: Arc<dyn Fn() -> Duration + Send + Sync>,
    connect: impl FnOnce(Properties) -> client::Result<Cluster>,
) -> Result<Instance> {
    let connect = |properties| std::future::ready(connect(properties));
    topology.start_with(config, Blocking::Inline(job_delay), |_, _| Ok(directory), connect).await
}

/// A state directory in memory. Clones share their data.
#[derive(Clone)]
pub struct SimulatedDirectory(Arc<Mutex<Contents>>);

#[derive(Default)]
struct Contents {
    process_id: u128,
    stores: BTreeMap<StoreId, MemoryEngine>,
    /// All changes since the directory was created.
    journal: Vec<Change>,
    synced_len: usize,
}

type StoreId = (TaskId, String);

#[derive(Clone)]
enum Change {
    Commit(StoreId, Writes, Vec<u8>),
    Expire(StoreId, Vec<u8>),
    Clear(StoreId),
    RemoveTask(TaskId),
}

struct SimulatedEngine {
    directory: SimulatedDirectory,
    id: StoreId,
}

impl SimulatedDirectory {
    /// An empty directory.
    pub fn new(process_id: u128) -> Self {
        Self(Arc::new(Mutex::new(Contents { process_id, ..Contents::default() })))
    }

    /// An independent copy that lacks up to `lost_count` of the newest unsynced changes.
    pub fn after_crash(&self, lost_count: usize) -> Result<Self> {
        let contents = lock(&self.0);
        let kept_len = contents.journal.len().saturating_sub(lost_count).max(contents.synced_len);
        let copy = Self::new(contents.process_id);
        contents.journal[..kept_len].iter().try_for_each(|change| copy.apply(change.clone()))?;
        lock(&copy.0).synced_len = contents.synced_len;
        Ok(copy)
    }

    fn apply(&self, change: Change) -> Result<()> {
        let Contents { stores, journal, .. } = &mut *lock(&self.0);
        journal.push(change.clone());
        match change {
            Change::Commit(id, writes, position) => {
                stores.entry(id).or_default().commit(writes, &position)?;
            }
            Change::Expire(id, key) => stores.get_mut(&id).map_or(Ok(()), |it| it.expire(&key))?,
            Change::Clear(id) => drop(stores.remove(&id)),
            Change::RemoveTask(task) => stores.retain(|id, _| id.0 != task),
        }
        Ok(())
    }
}

impl Directory for SimulatedDirectory {
    fn process_id(&self) -> u128 {
        lock(&self.0).process_id
    }

    fn engine(&self, task: TaskId, store: &str) -> Result<Box<dyn Engine>> {
        Ok(Box::new(SimulatedEngine { directory: self.clone(), id: (task, store.to_owned()) }))
    }

    fn stored_tasks(&self) -> Result<BTreeMap<TaskId, Vec<String>>> {
        let mut tasks = BTreeMap::<TaskId, Vec<String>>::new();
        for (task, store) in lock(&self.0).stores.keys() {
            tasks.entry(*task).or_default().push(store.clone());
        }
        Ok(tasks)
    }

    fn remove_task(&self, task: TaskId) -> Result<()> {
        self.apply(Change::RemoveTask(task))
    }

    fn sync(&self) -> Result<()> {
        let mut contents = lock(&self.0);
        contents.synced_len = contents.journal.len();
        Ok(())
    }
}

impl SimulatedEngine {
    fn read<T>(&self, read: impl FnOnce(&MemoryEngine) -> T) -> T {
        read(lock(&self.directory.0).stores.get(&self.id).unwrap_or(&MemoryEngine::default()))
    }
}

impl Engine for SimulatedEngine {
    fn commit(&mut self, writes: Writes, position: &[u8]) -> Result<()> {
        self.directory.apply(Change::Commit(self.id.clone(), writes, position.to_vec()))
    }

    fn expire(&mut self, first_live_key: &[u8]) -> Result<()> {
        self.directory.apply(Change::Expire(self.id.clone(), first_live_key.to_vec()))
    }

    fn clear(&mut self) -> Result<()> {
        self.directory.apply(Change::Clear(self.id.clone()))
    }

    fn get(&self, key: &[u8]) -> Result<Option<Entry>> {
        self.read(|engine| engine.get(key))
    }

    fn scan(
        &self,
        range: KeyRange<'_>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Entry)>> {
        self.read(|engine| engine.scan(range, direction, limit))
    }

    fn position(&self) -> Result<Option<Vec<u8>>> {
        self.read(MemoryEngine::position)
    }

    fn approximate_len(&self) -> u64 {
        self.read(MemoryEngine::approximate_len)
    }
}
