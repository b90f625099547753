//! The engine of persistent stores. All stores of a process share one [`Database`], so memory,
//! threads and open files do not grow with the number of tasks.
//!
//! ```text
//! commit -> write buffer of the store -> flush of all stores -> one sorted run -> compaction
//! ```
//!
//! There is no write-ahead log, because the changelog has every commit. `store` is the data of one
//! store, `stores` flushes all of them, `schedule` decides when, and `tree` has the files.
//!
//! Invariant: a store that was cleared stays cleared after a crash. Its old position might
//! otherwise appear valid again, once the changelog has grown past it.

mod catalog;
mod prefetch;
mod recent;
mod rows;
mod run_filters;
mod schedule;
mod store;
mod stores;
#[cfg(test)]
mod tests;
mod tree;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{Builder, JoinHandle};

use protocol::sync::lock;

use self::catalog::Header;
use self::store::StoreData;
use self::stores::{SharedData, Stores};
use super::{Backpressure, Direction, Engine, Entry, Key, KeyRange, Prefetch, Writes};
use crate::error::{Error, ErrorKind, Result, catch_panic};
use crate::record::TaskId;

/// The persistent stores of all tasks. Dropping it closes it.
pub(crate) struct Database {
    stores: Arc<Stores>,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

struct DiskEngine {
    database: Arc<Database>,
    task: TaskId,
    data: SharedData,
    suffix_len: u8,
    /// The first key of the last batch of input records, and whether it was read.
    announced: Option<(Key, Cell<bool>)>,
}

impl Database {
    /// Opens or creates the database in a folder that the caller has locked.
    pub(crate) fn open(path: &Path, memory_bytes: usize) -> Result<Arc<Self>> {
        let stores = Arc::new(Stores::open(path, memory_bytes)?);
        let database = Self { stores, threads: Mutex::default() };
        database.spawn("store-flush", Stores::run_flushes)?;
        database.spawn("store-compact", Stores::run_compactions)?;
        Ok(Arc::new(database))
    }

    /// The engine of a store. Nothing is written before its first commit.
    pub(crate) fn engine(self: &Arc<Self>, task: TaskId, store: &str) -> Result<Box<dyn Engine>> {
        let data = self.stores.get_or_add(task, store);
        let database = Arc::clone(self);
        Ok(Box::new(DiskEngine { database, task, data, suffix_len: 0, announced: None }))
    }

    /// The names of the stores that have a position, by task.
    pub(crate) fn stored_tasks(&self) -> BTreeMap<TaskId, Vec<String>> {
        self.stores.names()
    }

    /// Removes all stores of a task atomically. Their open engines fail from then on.
    pub(crate) fn remove_task(&self, task: TaskId) -> Result<()> {
        self.stores.remove_task(task);
        Ok(())
    }

    /// Makes all commits so far survive a crash.
    pub(crate) fn sync(&self) -> Result<()> {
        self.stores.flush()
    }

    /// Syncs, and stops the threads. Open engines write no file afterwards.
    pub(crate) fn close(&self) -> Result<()> {
        let synced = self.sync();
        self.stores.close();
        lock(&self.threads).drain(..).for_each(|thread| drop(thread.join()));
        synced
    }

    fn spawn(&self, name: &str, run: fn(&Stores)) -> Result<()> {
        let stores = Arc::clone(&self.stores);
        let thread = Builder::new().name(name.to_owned()).spawn(move || run(&stores));
        let failure = |error| Error::new(ErrorKind::Store, format!("start thread {name}: {error}"));
        lock(&self.threads).push(thread.map_err(failure)?);
        Ok(())
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // A clean shutdown has reported the error of its own call.
        let _ = self.close();
    }
}

impl Engine for DiskEngine {
    fn index_prefixes(&mut self, suffix_len: u8) {
        self.suffix_len = suffix_len;
    }

    fn backpressure(&self) -> Backpressure {
        let stores = Arc::clone(&self.database.stores);
        Arc::new(move || stores.await_space())
    }

    fn prefetch(&mut self, first_key: &[u8]) -> Option<Prefetch> {
        let last = self.announced.replace((first_key.into(), Cell::new(false)));
        last.filter(|(_, was_read)| was_read.get())?;
        let id = lock(&self.data).id_if_flushed(first_key)?;
        let stores = Arc::clone(&self.database.stores);
        let read =
            move |key: &[u8]| drop(catch_panic(|| stores.tree.get(&rows::data_key(id, key))));
        Some(Box::new(move |keys: &[&[u8]]| prefetch::read_if_slow(keys, read)))
    }

    fn commit(&mut self, writes: Writes, position: &[u8]) -> Result<()> {
        let stores = &self.database.stores;
        let new_header =
            || Header { id: stores.new_id(), suffix_len: self.suffix_len, ..Header::default() };
        stores.check()?;
        stores.change(&mut *self.data()?, |data| {
            data.commit(&stores.tree, writes, position, new_header)
        })
    }

    fn expire(&mut self, first_live_key: &[u8]) -> Result<()> {
        self.database.stores.change(&mut *self.data()?, |data| data.expire(first_live_key));
        Ok(())
    }

    fn clear(&mut self) -> Result<()> {
        let cleared = self.database.stores.change(&mut *self.data()?, std::mem::take);
        cleared.header.map_or(Ok(()), |_| self.database.sync())
    }

    fn get(&self, key: &[u8]) -> Result<Option<Entry>> {
        if let Some((announced, was_read)) = &self.announced
            && **announced == *key
        {
            was_read.set(true);
        }
        self.data()?.get(self.database.stores.tree_for_read(), key)
    }

    fn scan(
        &self,
        range: KeyRange<'_>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Entry)>> {
        self.data()?.scan(self.database.stores.tree_for_read(), range, direction, limit)
    }

    fn position(&self) -> Result<Option<Vec<u8>>> {
        Ok(self.data()?.header.as_ref().map(|header| header.position.clone()))
    }

    fn approximate_len(&self) -> u64 {
        lock(&self.data).approximate_len(&self.database.stores.tree)
    }
}

impl DiskEngine {
    fn data(&self) -> Result<MutexGuard<'_, StoreData>> {
        let data = lock(&self.data);
        if data.is_removed {
            let message = format!("access a store of task {}: the task was removed", self.task);
            return Err(Error::new(ErrorKind::StoreUnavailable, message));
        }
        Ok(data)
    }
}
