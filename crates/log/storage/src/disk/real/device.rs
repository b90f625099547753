//! Decides on which thread a device's operations run, so that a slow device does not delay tasks
//! that do not use it.
//!
//! While a device is fast, its operations run inline on the runtime's worker, because a handoff to
//! another thread would cost more than the operation. When [`Pace`] predicts that the device will
//! block, the operation first moves off the workers (see [`workers`]).
//!
//! Invariants:
//! - At most [`OFF_WORKER_MAX`] operations of each [`Kind`] per device run off the workers at a
//!   time, or [`FILE_SYNCS_MAX`] fsyncs of files. Further operations wait for a permit without
//!   occupying a thread. The runtime has a limited number of blocking threads, and could not
//!   replace a worker if all of them were in use.
//! - On a dedicated thread, every operation runs inline. The code that spawns such threads limits
//!   their number.
//! - Only the operations of requests (see [`Caller`]) can mark the device as slow.
//! - Devices share only the [`InlineLimit`]. That limit is needed because operations that start at
//!   the same time could block all workers before the device is detected as slow.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, RwLock};
use std::time::Instant;

use protocol::sync::lock;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::super::caller::Caller;
use super::background::BackgroundPacer;
use super::pace::Pace;
use super::slots::Slots;
use super::writeback::Writeback;
use crate::{platform, workers};

/// The maximum number of operations per device and [`Kind`] that run off the runtime's workers at a
/// time. More concurrency would not make the device faster.
pub(super) const OFF_WORKER_MAX: usize = 16;
/// The maximum number of files per device that are synced at a time. A network disk serves many
/// fsyncs in the time of one. The partitions use at most 128 of these permits, and fewer if the
/// device does not gain from them.
const FILE_SYNCS_MAX: usize = 128 + OFF_WORKER_MAX;
/// The size limit of a small read or write. A larger operation that runs inline always checks
/// whether its thread blocked, because the extra system calls are negligible for it.
const SMALL_BYTES_MAX: usize = 32 << 10;

/// A storage device, with its latency tracking and its limits on concurrent operations.
#[derive(Debug)]
pub(super) struct Device {
    /// The lock that orders path operations on this device. Opening a file holds it shared, and
    /// renames and removals hold it exclusively.
    pub(super) names: RwLock<()>,
    pub(super) writeback: Arc<Writeback>,
    pub(super) background: BackgroundPacer,
    pace: Pace,
    /// The instant from which the times passed to `pace` are measured.
    epoch: Instant,
    turns: [Arc<Semaphore>; 7],
    inline: Arc<OnceLock<InlineLimit>>,
}

/// The limit on disk operations that run inline on the runtime's workers. See
/// [`super::RealDisk::limit_inline_operations`].
#[derive(Debug)]
pub(super) struct InlineLimit {
    pub(super) slots: Slots,
    pub(super) before: fn(),
}

/// The class of a disk operation. Each class has its own concurrency limit per device, so that one
/// class never waits for the permits of another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// An operation that usually touches only the page cache, such as an append.
    Cached,
    /// A read of bytes that are not in the page cache. A slow cold read does not imply that cached
    /// operations are slow too.
    ColdRead,
    /// A send from the page cache to a socket. Sends have their own limit, so that many consumers
    /// cannot use up the permits that appends need.
    Send,
    /// An operation that always waits for the device, such as a removal or a listing.
    Sync,
    /// An fsync of a file.
    FileSync,
    /// A query of the free space. A local file system answers this query even if its device hangs.
    Space,
    /// Any operation of background work, whatever kind it would otherwise have.
    Background,
}

/// The registry of all devices that have been accessed so far.
#[derive(Debug, Default)]
pub(super) struct Devices {
    met: Mutex<Met>,
    pub(super) inline: Arc<OnceLock<InlineLimit>>,
    /// The runtime that handles requests. Background work is not paced until it is set.
    pub(super) request_runtime: Arc<OnceLock<Handle>>,
}

#[derive(Debug, Default)]
struct Met {
    by_id: BTreeMap<u64, Arc<Device>>,
    by_directory: BTreeMap<PathBuf, Arc<Device>>,
}

// === impl Device ===

impl Device {
    fn new(devices: &Devices) -> Self {
        Self {
            inline: Arc::clone(&devices.inline),
            background: BackgroundPacer::new(Arc::clone(&devices.request_runtime)),
            names: RwLock::new(()),
            writeback: Arc::default(),
            pace: Pace::new(),
            epoch: Instant::now(),
            turns: std::array::from_fn(|kind| {
                let is_file_sync = kind == Kind::FileSync as usize;
                Arc::new(Semaphore::new(if is_file_sync { FILE_SYNCS_MAX } else { OFF_WORKER_MAX }))
            }),
        }
    }

    /// Runs an operation that normally does not block. It runs inline, but moves off the runtime's
    /// workers if the device is slow, the limit on inline operations is reached, or the caller is
    /// background work.
    pub(super) async fn run<T>(&self, operation: impl FnOnce() -> T) -> T {
        self.run_sized(usize::MAX, operation).await
    }

    /// Runs an operation like [`Self::run`], where the operation copies `size` bytes. A small
    /// operation skips the check of whether its thread blocked, unless a recent operation on the
    /// device was slow.
    pub(super) fn run_sized<T>(
        &self,
        size: usize,
        operation: impl FnOnce() -> T,
    ) -> impl Future<Output = T> {
        self.run_as(Kind::Cached, size, operation)
    }

    /// Runs a read on a file system that cannot tell whether the bytes are cached. A large read
    /// counts as a cold read, so that consumers of old records never use up the permits that
    /// appends need.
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
        if Caller::current() != Caller::Request {
            return Box::pin(self.leave(kind, operation)).await;
        }
        let now = self.now();
        if size <= SMALL_BYTES_MAX && kind == Kind::Cached {
            self.background.note_small_request(now);
        }
        let limit = self.inline.get();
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

    /// Runs a blocking operation on the current thread while another thread takes over as the
    /// runtime's worker. First waits for a permit of `kind`, except on a dedicated thread.
    pub(super) async fn leave<T>(&self, kind: Kind, operation: impl FnOnce() -> T) -> T {
        if Caller::current() == Caller::Dedicated {
            return operation();
        }
        let turn = self.turns(kind).acquire().await;
        let _turn = turn.expect("the semaphore is never closed");
        workers::leave(operation)
    }

    /// Acquires a permit for an operation that runs on another thread. The caller must hold the
    /// permit until the operation ends.
    pub(super) async fn turn(&self, kind: Kind) -> OwnedSemaphorePermit {
        let turn = Arc::clone(self.turns(kind)).acquire_owned().await;
        turn.expect("the semaphore is never closed")
    }

    /// Waits until background work may read or write another `size` bytes. Other work never waits.
    /// Neither does a small operation, because its caller may hold a lock that requests need.
    pub(super) async fn await_step(&self, size: usize) {
        if size > SMALL_BYTES_MAX && Caller::current() == Caller::Background {
            Box::pin(self.background.await_step(size, self.now())).await;
        }
    }

    /// Runs an operation that holds a lock which the operations of requests may need. Those
    /// operations leave the workers while this operation is late, but not afterward.
    pub(super) fn exclusive<T>(&self, operation: impl FnOnce() -> T) -> T {
        let _begun = self.pace.begin(self.now());
        operation()
    }

    /// Runs an operation on the current thread, and marks the device as slow if the operation took
    /// long and the thread blocked.
    fn watched<T>(&self, operation: impl FnOnce() -> T) -> T {
        let begun = self.pace.begin(self.now());
        let has_slept = platform::watch_sleeps();
        let outcome = operation();
        self.pace.end(begun, self.now(), || Some(has_slept()));
        outcome
    }

    fn turns(&self, kind: Kind) -> &Arc<Semaphore> {
        match Caller::current() {
            Caller::Background | Caller::Transfer => &self.turns[Kind::Background as usize],
            Caller::Request | Caller::Dedicated => &self.turns[kind as usize],
        }
    }

    fn now(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }
}

// === impl Devices ===

impl Devices {
    /// Returns the device with the given operating system ID (`st_dev`), and registers it if it is
    /// new.
    pub(super) fn with_id(&self, id: u64) -> Arc<Device> {
        let new = || Arc::new(Device::new(self));
        Arc::clone(self.lock().by_id.entry(id).or_insert_with(new))
    }

    /// Returns the device that `directory` is on, or would be created on.
    ///
    /// To avoid system calls, a path below a cached directory is assumed to be on that directory's
    /// device. If another device is mounted below, path operations there use the outer device's
    /// latency tracking. Operations on open files use the correct device, through
    /// [`Self::with_id`].
    pub(super) fn of(&self, directory: &Path) -> Arc<Device> {
        let met = self.lock();
        let mut known = directory.ancestors().filter_map(|above| met.by_directory.get(above));
        if let Some(device) = known.next() {
            return Arc::clone(device);
        }
        drop(met);
        self.look_up(directory)
    }

    /// Returns the device that `directory` is on, or would be created on. Always queries the file
    /// system, and caches the result if the directory exists.
    pub(super) fn look_up(&self, directory: &Path) -> Arc<Device> {
        let found = directory.ancestors().find_map(|above| {
            let place = if above.as_os_str().is_empty() { Path::new(".") } else { above };
            Some((above, fs::metadata(place).ok()?))
        });
        let Some((above, metadata)) = found else {
            // No part of the path is accessible, so the operation will fail and any device will do.
            return self.with_id(0);
        };
        let device = self.with_id(metadata.dev());
        if above == directory {
            let device = Arc::clone(&device);
            self.lock().by_directory.insert(directory.to_owned(), device);
        }
        device
    }

    /// Returns the device of the parent directory of `path`.
    pub(super) fn around(&self, path: &Path) -> Arc<Device> {
        self.of(path.parent().unwrap_or(path))
    }

    fn lock(&self) -> MutexGuard<'_, Met> {
        lock(&self.met)
    }
}

#[cfg(test)]
mod tests;
