//! All stores of the database, and the two threads that flush and compact them.
//!
//! Invariants:
//! - A flush writes the buffers of all stores and the catalog as one atomic run.
//! - Rows are dropped only if a catalog on disk says that they are dead.
//! - After a failure, nothing more is flushed, because a later catalog would claim the lost writes.
//! - Nothing is flushed after a close either, because another instance may then own the files.
//! - Locks are taken in this order: `flushing`, `list`, a store, `status`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use protocol::Collect;
use protocol::sync::lock;

use super::catalog::{self, Catalog};
use super::schedule::{BURST_PAUSE, FLUSH_INTERVAL, RUNS_MAX, pause_after, should_compact};
use super::store::{StoreData, write_rows};
use super::tree::Tree;
use crate::error::{Error, ErrorKind, Result, catch_panic};
use crate::record::TaskId;

/// Smaller runs cost more fsyncs than they save memory, and larger runs take long to sort.
const BUFFER_BYTES_MIN: usize = 256 << 10;
const BUFFER_BYTES_MAX: usize = 256 << 20;

pub(super) type SharedData = Arc<Mutex<StoreData>>;

pub(super) struct Stores {
    pub(super) tree: Tree,
    list: Mutex<BTreeMap<(TaskId, String), SharedData>>,
    next_id: AtomicU64,
    /// The size of all write buffers at which they are flushed.
    buffer_bytes: usize,
    flushing: Mutex<()>,
    /// Whether a store was read since the compactions last caught up.
    was_read: AtomicBool,
    status: Mutex<Status>,
    status_changed: Condvar,
}

#[derive(Default)]
struct Status {
    /// Without the buffers that are being flushed.
    buffered_bytes: usize,
    has_unflushed_changes: bool,
    /// The time of the last flush, until the compactions have caught up with it.
    flushed_at: Option<Instant>,
    failure: Option<Error>,
    is_closed: bool,
}

impl Stores {
    /// The memory is divided among the write buffers, those being flushed, and the block cache.
    pub(super) fn open(path: &Path, memory_bytes: usize) -> Result<Self> {
        let buffer_bytes = (memory_bytes / 3).clamp(BUFFER_BYTES_MIN, BUFFER_BYTES_MAX);
        let tree = Tree::open(path, memory_bytes.saturating_sub(2 * buffer_bytes) as u64)?;
        let catalog = match tree.get(catalog::KEY)? {
            Some(row) => Catalog::decode(&row).ok_or_else(|| tree.malformed_row())?,
            None => Catalog::default(),
        };
        tree.set_dead_ranges(catalog.dead_ranges());
        let list = catalog.stores.into_iter();
        let list = list.map(|(name, header)| (name, Arc::new(StoreData::new(header).into())));
        Ok(Self {
            tree,
            list: Mutex::new(list.collect_map()),
            next_id: catalog.next_id.into(),
            buffer_bytes,
            flushing: Mutex::default(),
            was_read: AtomicBool::new(false),
            status: Mutex::new(Status { flushed_at: Some(Instant::now()), ..Status::default() }),
            status_changed: Condvar::new(),
        })
    }

    pub(super) fn get_or_add(&self, task: TaskId, name: &str) -> SharedData {
        Arc::clone(lock(&self.list).entry((task, name.to_owned())).or_default())
    }

    /// The stores that have a position.
    pub(super) fn names(&self) -> BTreeMap<TaskId, Vec<String>> {
        let mut tasks = BTreeMap::<_, Vec<_>>::new();
        for ((task, name), _) in lock(&self.list).iter().filter(|it| lock(it.1).header.is_some()) {
            tasks.entry(*task).or_default().push(name.clone());
        }
        tasks
    }

    pub(super) fn remove_task(&self, task: TaskId) {
        for (_, data) in lock(&self.list).extract_if(.., |name, _| name.0 == task) {
            self.change(&mut lock(&data), StoreData::remove);
        }
    }

    /// Must be called while the store is locked, so that a flush finds every store below its
    /// `next_id`.
    pub(super) fn new_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::SeqCst)
    }

    pub(super) fn tree_for_read(&self) -> &Tree {
        if !self.was_read.load(Ordering::Relaxed) {
            self.was_read.store(true, Ordering::Relaxed);
            self.status_changed.notify_all();
        }
        &self.tree
    }

    /// Changes a store, and accounts for the size of its buffer.
    pub(super) fn change<T>(
        &self,
        data: &mut StoreData,
        change: impl FnOnce(&mut StoreData) -> T,
    ) -> T {
        let bytes_before = data.buffered_bytes();
        let result = change(data);
        let mut status = lock(&self.status);
        status.buffered_bytes = status.buffered_bytes + data.buffered_bytes() - bytes_before;
        status.has_unflushed_changes = true;
        if self.is_full(&status) {
            self.status_changed.notify_all();
        }
        result
    }

    /// Blocks while the buffers are full and the previous flush has not ended.
    pub(super) fn await_space(&self) {
        drop(self.wait_while(Duration::MAX, |status| self.is_full(status)));
    }

    /// Returns the error of a flush or compaction that has failed.
    pub(super) fn check(&self) -> Result<()> {
        lock(&self.status).check()
    }

    /// Returns when all changes so far are on disk.
    pub(super) fn flush(&self) -> Result<()> {
        let _flushing = lock(&self.flushing);
        let mut status = lock(&self.status);
        status.check()?;
        if !std::mem::take(&mut status.has_unflushed_changes) {
            return Ok(());
        }
        drop(status);
        self.wait_while(Duration::MAX, |_| self.tree.run_count() >= RUNS_MAX).check_open()?;
        let written = catch_panic(|| self.write_run());
        self.update(|status| status.flushed_at = Some(Instant::now()));
        written.inspect_err(|error| self.fail(error.clone()))
    }

    pub(super) fn run_flushes(&self) {
        while self.wait_while(FLUSH_INTERVAL, |status| !self.is_full(status)).is_running() {
            // The next commit reports a failure.
            let _ = self.flush();
        }
    }

    pub(super) fn run_compactions(&self) {
        let is_due = |at: Instant| {
            let was_read = self.was_read.load(Ordering::Relaxed);
            should_compact(self.tree.run_count(), was_read, at.elapsed())
        };
        let mut was_read = false;
        while self.wait_while(Duration::MAX, |status| status.flushed_at.is_none()).is_running() {
            let flushed_at =
                self.wait_while(BURST_PAUSE, |it| !it.flushed_at.is_some_and(is_due)).flushed_at;
            let is_read = self.was_read.load(Ordering::Relaxed);
            let is_first_read = !std::mem::replace(&mut was_read, is_read) && is_read;
            if !flushed_at.is_some_and(is_due) {
                continue;
            }
            let started_at = Instant::now();
            let compact = || {
                if is_first_read {
                    self.tree.merge_runs()?;
                }
                self.tree.compact_once()
            };
            let compacted = catch_panic(compact);
            // A flush may be waiting for fewer runs.
            self.update(|_| ());
            match compacted {
                Ok(true) if is_read => self.pause_compactions(started_at.elapsed()),
                Ok(true) => {}
                Ok(false) => {
                    self.was_read.store(false, Ordering::Relaxed);
                    lock(&self.status).flushed_at.take_if(|at| Some(*at) == flushed_at);
                }
                Err(error) => self.fail(error),
            }
        }
    }

    /// Ends both threads, abandons a running compaction, and waits for a running flush.
    pub(super) fn close(&self) {
        self.update(|status| status.is_closed = true);
        self.tree.stop_compactions();
        drop(lock(&self.flushing));
    }

    fn pause_compactions(&self, last_duration: Duration) {
        let paused_at = Instant::now();
        let pause = || pause_after(last_duration, self.tree.run_count());
        drop(self.wait_while(pause(), |_| paused_at.elapsed() < pause()));
    }

    fn write_run(&self) -> Result<()> {
        let next_id = self.next_id.load(Ordering::SeqCst);
        let (mut catalog, mut buffers) = (Catalog { next_id, stores: Vec::new() }, BTreeMap::new());
        for (name, shared) in &*lock(&self.list) {
            let mut data = lock(shared);
            lock(&self.status).buffered_bytes -= data.buffered_bytes();
            if let Some((header, buffer)) = data.begin_flush() {
                buffers.insert(header.id, (Arc::clone(shared), header.clone(), buffer));
                catalog.stores.push((name.clone(), header));
            }
        }
        self.status_changed.notify_all();
        let dead_ranges = catalog.dead_ranges();
        // Includes the stores that had their first commit meanwhile.
        catalog.next_id = self.next_id.load(Ordering::SeqCst);
        let mut run = self.tree.new_run(buffers.values().map(|(.., buffer)| buffer.len()).sum())?;
        run.put(catalog::KEY, Some(&catalog.encode()))?;
        for (_, header, buffer) in buffers.values() {
            write_rows(&self.tree, &mut run, header, buffer)?;
        }
        run.finish()?;
        buffers.values().for_each(|(shared, ..)| lock(shared).end_flush());
        self.tree.set_dead_ranges(dead_ranges);
        Ok(())
    }

    fn is_full(&self, status: &Status) -> bool {
        status.buffered_bytes >= self.buffer_bytes
    }

    /// Also returns after a failure, and when the database is closed.
    fn wait_while(
        &self,
        timeout: Duration,
        must_wait: impl Fn(&Status) -> bool,
    ) -> MutexGuard<'_, Status> {
        let must_wait = |status: &mut Status| status.is_running() && must_wait(status);
        let waited = self.status_changed.wait_timeout_while(lock(&self.status), timeout, must_wait);
        waited.unwrap_or_else(PoisonError::into_inner).0
    }

    fn fail(&self, error: Error) {
        self.update(|status| _ = status.failure.get_or_insert(error));
    }

    fn update(&self, change: impl FnOnce(&mut Status)) {
        change(&mut lock(&self.status));
        self.status_changed.notify_all();
    }
}

impl Status {
    fn is_running(&self) -> bool {
        !self.is_closed && self.failure.is_none()
    }

    fn check(&self) -> Result<()> {
        self.failure.clone().map_or(Ok(()), Err)
    }

    fn check_open(&self) -> Result<()> {
        if self.is_closed {
            return Err(Error::new(ErrorKind::StoreUnavailable, "flush stores: they are closed"));
        }
        self.check()
    }
}
