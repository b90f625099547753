//! A device under a file system, and where its operations run, so that one that is slow holds up
//! nobody who wants nothing of it.
//!
//! As long as a device answers at once its operations run inline: handing them to another thread
//! costs more than they do. When it is suspected not to ([`Pace`]), the thread first leaves the
//! runtime's workers ([`workers`]).
//!
//! Not the job of this module: what the operations are.
//!
//! Invariants:
//! - No more than [`AWAY_MAX`] operations of each [`Kind`] of a device leave the workers at a time,
//!   and who waits for that holds no thread. A runtime has a limited number of threads for blocking
//!   calls; were they used up, a worker could not be replaced.
//! - On a thread that may wait ([`timeout`]) everything runs inline. Who takes such threads limits
//!   their number.
//! - Devices share only the [`InlineLimit`]. Operations that begin together are not suspected in
//!   time, and would otherwise block all workers.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, RwLock};
use std::time::Instant;

use protocol::sync::lock;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::super::dedicated_threads;
use super::pace::Pace;
use super::slots::Slots;
use super::writeback::Writeback;
use crate::{platform, workers};

/// A device does not get faster by being asked for more at a time.
pub(super) const AWAY_MAX: usize = 16;
/// For a larger read or write, a further system call does not matter.
const SMALL_BYTES_MAX: usize = 32 << 10;

/// One device.
#[derive(Debug)]
pub(super) struct Device {
    /// Held for reading while a file is opened by name, for writing while names change.
    pub(super) names: RwLock<()>,
    pub(super) writeback: Arc<Writeback>,
    pace: Pace,
    /// The start of the times of the pace.
    epoch: Instant,
    turns: [Arc<Semaphore>; 5],
    inline: Arc<OnceLock<InlineLimit>>,
}

/// See [`super::RealDisk::limit_inline_operations`].
#[derive(Debug)]
pub(super) struct InlineLimit {
    pub(super) slots: Slots,
    pub(super) before: fn(),
}

/// The reason why an operation waits. Kinds do not wait for each other's turns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// The page cache, most of the time.
    Cached,
    /// Bytes that are not in the page cache. They say nothing about whether others are.
    ColdRead,
    /// A send from the page cache. Many consumers must not take the turns of appends.
    Send,
    /// The device: syncs, removals, listings.
    Sync,
    /// The free space, which a local file system reports even if its device hangs.
    Space,
}

/// All devices that were met.
#[derive(Debug, Default)]
pub(super) struct Devices {
    met: Mutex<Met>,
    pub(super) inline: Arc<OnceLock<InlineLimit>>,
}

#[derive(Debug, Default)]
struct Met {
    by_id: BTreeMap<u64, Arc<Device>>,
    by_directory: BTreeMap<PathBuf, Arc<Device>>,
}

// === impl Device ===

impl Device {
    fn new(inline: Arc<OnceLock<InlineLimit>>) -> Self {
        Self {
            inline,
            names: RwLock::new(()),
            writeback: Arc::default(),
            pace: Pace::new(),
            epoch: Instant::now(),
            turns: [(); 5].map(|()| Arc::new(Semaphore::new(AWAY_MAX))),
        }
    }

    /// Runs an operation that is quick on a device that is.
    pub(super) async fn run<T>(&self, operation: impl FnOnce() -> T) -> T {
        self.run_sized(usize::MAX, operation).await
    }

    /// The same for an operation that copies this many bytes.
    pub(super) fn run_sized<T>(
        &self,
        size: usize,
        operation: impl FnOnce() -> T,
    ) -> impl Future<Output = T> {
        self.run_as(Kind::Cached, size, operation)
    }

    /// Runs a read on a file system that cannot tell whether the bytes are cached. A large one
    /// waits as a cold read, so that consumers of old records never take the turns of appends.
    pub(super) async fn read_unprobed<T>(&self, size: usize, read: impl FnOnce() -> T) -> T {
        let kind = if size > SMALL_BYTES_MAX { Kind::ColdRead } else { Kind::Cached };
        self.run_as(kind, usize::MAX, read).await
    }

    pub(super) async fn run_as<T>(
        &self,
        kind: Kind,
        size: usize,
        operation: impl FnOnce() -> T,
    ) -> T {
        let now = self.now();
        let limit = self.inline.get().filter(|_| !dedicated_threads::is_here());
        let slot = limit.and_then(|limit| limit.slots.claim(now));
        if limit.is_some() && slot.is_none() {
            return Box::pin(self.leave(kind, operation)).await;
        }
        if self.pace.is_suspected(now) {
            drop(slot);
            return Box::pin(self.leave(kind, || self.watched(operation))).await;
        }
        if let Some(limit) = limit {
            (limit.before)();
        }
        if size > SMALL_BYTES_MAX || self.pace.needs_cause(now) {
            return self.watched(operation);
        }
        let begun = self.pace.begin(now);
        let outcome = operation();
        self.pace.end(begun, self.now(), || None);
        outcome
    }

    /// Runs an operation that waits for the device, in the place of the caller, but off the
    /// workers.
    pub(super) async fn leave<T>(&self, kind: Kind, operation: impl FnOnce() -> T) -> T {
        if dedicated_threads::is_here() {
            return operation();
        }
        let turn = self.turns(kind).acquire().await;
        let _turn = turn.expect("the semaphore is never closed");
        workers::leave(operation)
    }

    /// A turn for an operation on another thread, to be held until it ends.
    pub(super) async fn turn(&self, kind: Kind) -> OwnedSemaphorePermit {
        let turn = Arc::clone(self.turns(kind)).acquire_owned().await;
        turn.expect("the semaphore is never closed")
    }

    /// Runs an operation here, and has the device suspected when it takes its time.
    pub(super) fn watched<T>(&self, operation: impl FnOnce() -> T) -> T {
        let begun = self.pace.begin(self.now());
        let has_slept = platform::watch_sleeps();
        let outcome = operation();
        self.pace.end(begun, self.now(), || Some(has_slept()));
        outcome
    }

    fn turns(&self, kind: Kind) -> &Arc<Semaphore> {
        &self.turns[kind as usize]
    }

    fn now(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }
}

// === impl Devices ===

impl Devices {
    /// The device with this id of the system.
    pub(super) fn with_id(&self, id: u64) -> Arc<Device> {
        let new = || Arc::new(Device::new(Arc::clone(&self.inline)));
        Arc::clone(self.lock().by_id.entry(id).or_insert_with(new))
    }

    /// The device that `directory` is on, or would be created on.
    ///
    /// Paths below a known directory are taken to be on its device, so that the file system is
    /// asked only at first. Where another one is mounted below, operations on names there share
    /// this one's pace; those on open files do not, for they go by [`Self::with_id`].
    pub(super) fn of(&self, directory: &Path) -> Arc<Device> {
        let met = self.lock();
        let mut known = directory.ancestors().filter_map(|above| met.by_directory.get(above));
        if let Some(device) = known.next() {
            return Arc::clone(device);
        }
        drop(met);
        self.look_up(directory)
    }

    /// The same, but always asks the file system.
    pub(super) fn look_up(&self, directory: &Path) -> Arc<Device> {
        let found = directory.ancestors().find_map(|above| {
            let place = if above.as_os_str().is_empty() { Path::new(".") } else { above };
            Some((above, fs::metadata(place).ok()?))
        });
        let Some((above, metadata)) = found else {
            // Nothing can be done there; whichever device finds out.
            return self.with_id(0);
        };
        let device = self.with_id(metadata.dev());
        if above == directory {
            let device = Arc::clone(&device);
            self.lock().by_directory.insert(directory.to_owned(), device);
        }
        device
    }

    /// The device that names in the same directory as `path` are on.
    pub(super) fn around(&self, path: &Path) -> Arc<Device> {
        self.of(path.parent().unwrap_or(path))
    }

    fn lock(&self) -> MutexGuard<'_, Met> {
        lock(&self.met)
    }
}

#[cfg(test)]
mod tests;
