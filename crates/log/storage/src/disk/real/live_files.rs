//! The registry of live files, which are the files that have an open handle, keyed by path. A
//! rename or removal affects all handles of a file, and an evicted descriptor is reopened under the
//! file's current path. The `file` module implements reads and writes.
//!
//! Invariants:
//! - A path maps to at most one live file. A live file is bound to the device and inode that were
//!   opened first, so a file that another process puts at its path is never mistaken for it.
//! - Renames and removals hold the write lock of the device's `names`, and opening by path holds
//!   the read lock, so an open never races with a rename. No lock that is shared between devices is
//!   held across these system calls, so a slow device does not block other devices.
//! - The lock order is `names`, then `by_path` or a file's `location`, then the descriptor cache. A
//!   file's `sync_failure` lock precedes all of these and the file's `backlog`, and is held during
//!   the file's writeback.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::num::NonZeroUsize;
use std::ops::{Bound, Range};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use protocol::sync::lock;
use rustix::fs::OFlags;

use super::super::error::lacks_descriptors;
use super::super::{DiskError, DiskErrorKind, OpenMode};
use super::descriptors::{DescriptorCache, DescriptorCell};
use super::device::{Device, Devices};
use super::recent_writes::{FileNumber, RecentWrites};
use super::writeback::Backlog;
use super::{lock, permissions};
use crate::platform;

/// The registry of all files of a disk that have at least one open handle.
#[derive(Debug)]
pub(super) struct LiveFiles {
    pub(super) descriptors: DescriptorCache,
    devices: Devices,
    by_path: Mutex<ByPath>,
    recent: RecentWrites,
    next_number: AtomicUsize,
}

/// The state that all open handles of one file share.
#[derive(Debug)]
pub(super) struct LiveFile {
    files: Arc<LiveFiles>,
    identity: FileIdentity,
    device: Arc<Device>,
    /// The device of the file's parent directory, which is almost always the same as `device`.
    home: Arc<Device>,
    cell: Arc<DescriptorCell>,
    location: Mutex<Location>,
    /// The error of an earlier failed fsync. The lock is held during an fsync, so that a concurrent
    /// fsync sees the first one's result. The kernel reports a failure only once.
    sync_failure: Mutex<Option<DiskError>>,
    backlog: Mutex<Backlog>,
    number: FileNumber,
}

/// The device and inode number that identify a file in the operating system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileIdentity {
    device: u64,
    inode: u64,
}

/// The remaining open descriptors of a removed file. Closing them frees the file's blocks, which
/// can be slow.
type Keepers = (Option<File>, Vec<Arc<File>>);

#[derive(Debug, Clone)]
struct Location {
    path: PathBuf,
    is_removed: bool,
}

#[derive(Debug, Default)]
struct ByPath {
    files: BTreeMap<PathBuf, Weak<LiveFile>>,
    /// The map size at which the entries of dropped files are purged. Each purge sets it to twice
    /// the number of remaining entries, but to at least `SWEEP_AT_MIN`.
    sweep_at: usize,
}

// === impl LiveFiles ===

impl LiveFiles {
    pub(super) fn new(descriptors_max: NonZeroUsize) -> Self {
        Self {
            descriptors: DescriptorCache::new(descriptors_max),
            devices: Devices::default(),
            by_path: Mutex::new(ByPath::default()),
            recent: RecentWrites::new(),
            next_number: AtomicUsize::new(0),
        }
    }

    /// Returns the registry of the devices that the files are on.
    pub(super) const fn devices(&self) -> &Devices {
        &self.devices
    }

    /// Opens and registers a file. `home` is the device of the file's parent directory.
    pub(super) fn open(
        self: &Arc<Self>,
        home: &Arc<Device>,
        path: &Path,
        mode: OpenMode,
    ) -> Result<Arc<LiveFile>, DiskError> {
        let failed = |error| DiskError::from_system("open", path, error);
        let mut options = OpenOptions::new();
        options.read(true).write(mode != OpenMode::Read);
        match mode {
            OpenMode::Read | OpenMode::Write => {}
            OpenMode::WriteOrCreate => {
                options.create(true).mode(permissions::inherited_mode(path));
            }
            OpenMode::WriteOrCreatePrivate => {
                options.create(true).mode(permissions::PRIVATE_FILE_MODE);
            }
            OpenMode::CreateNew => {
                options.create_new(true).mode(permissions::inherited_mode(path));
            }
        }
        let _names = home.names.read().unwrap_or_else(PoisonError::into_inner);
        if lock::is_locked(path) {
            return Err(DiskError::new("open", path, DiskErrorKind::Locked));
        }
        let descriptor = self.open_system(&options, path).map_err(failed)?;
        let metadata = descriptor.metadata().map_err(failed)?;
        if metadata.is_dir() {
            return Err(failed(io::ErrorKind::IsADirectory.into()));
        }
        let live = self.live_file(home, path, FileIdentity::of(&metadata));
        self.descriptors.keep(&live.cell, Arc::new(descriptor), mode != OpenMode::Read);
        Ok(live)
    }

    /// Renames a file or directory on the device `home`, and updates the paths of the affected live
    /// files.
    pub(super) fn rename(&self, home: &Device, from: &Path, to: &Path) -> Result<(), DiskError> {
        let _names = home.names.write().unwrap_or_else(PoisonError::into_inner);
        fs::rename(from, to).map_err(|error| DiskError::from_system("rename", from, error))?;
        if from == to {
            return Ok(());
        }
        let replaced = self.lock_by_path().take(to);
        self.mark_removed(replaced.into_values());
        let renamed = self.lock_by_path().take(from);
        for (path, live) in renamed {
            let rest = path.strip_prefix(from).expect("taken by this prefix");
            // Do not join an empty remainder, because that would append a trailing slash.
            let path = match rest.as_os_str().is_empty() {
                true => to.to_owned(),
                false => to.join(rest),
            };
            live.lock_location().path.clone_from(&path);
            self.lock_by_path().insert(path, Arc::downgrade(&live));
        }
        Ok(())
    }

    /// Removes a file, and returns its size, or 0 if the size is unknown.
    pub(super) fn remove_file(&self, home: &Device, path: &Path) -> Result<u64, DiskError> {
        // Close the file's descriptors only at the end of this function. Closing can be slow, and
        // must not count toward the device's measured latency.
        let (keeper, _closed_last) = home.exclusive(|| self.remove_name(home, path))?;
        Ok(keeper.and_then(|file| file.metadata().ok()).map_or(0, |metadata| metadata.len()))
    }

    /// Unlinks a file, and returns the descriptors that still keep its blocks allocated.
    fn remove_name(&self, home: &Device, path: &Path) -> Result<Keepers, DiskError> {
        let _names = home.names.write().unwrap_or_else(PoisonError::into_inner);
        // Freeing the blocks of a large file is slow, and happens when its last descriptor is
        // closed. Keep a descriptor open, so that the caller pays that cost after the `names` lock
        // is released.
        let keeper = match lock::is_locked(path) {
            true => None,
            false => File::open(path).ok(),
        };
        fs::remove_file(path).map_err(|error| DiskError::from_system("remove", path, error))?;
        let removed = self.lock_by_path().take(path);
        let descriptors = self.mark_removed(removed.into_values());
        Ok((keeper, descriptors))
    }

    /// Removes a directory recursively. Marks its live files as removed under the `names` lock, but
    /// deletes them without the lock, because deleting a large directory would block other
    /// operations for too long.
    pub(super) fn remove_directory(
        &self,
        home: &Device,
        directory: &Path,
    ) -> Result<(), DiskError> {
        let names = home.names.write().unwrap_or_else(PoisonError::into_inner);
        let removed = self.lock_by_path().take(directory);
        let descriptors = self.mark_removed(removed.into_values());
        drop(names);
        // Close the files first, because NFS cannot remove a directory that has an open file.
        drop(descriptors);
        let outcome = self.with_descriptors(|| fs::remove_dir_all(directory));
        outcome.map_err(|error| DiskError::from_system("remove", directory, error))
    }

    pub(super) fn sync_directory(&self, directory: &Path) -> Result<(), DiskError> {
        let mut options = OpenOptions::new();
        options.read(true).custom_flags(OFlags::DIRECTORY.bits().cast_signed());
        self.open_system(&options, directory)
            .and_then(|descriptor| descriptor.sync_all())
            .map_err(|error| DiskError::from_system("sync", directory, error))
    }

    /// Returns the registered live file for `path`. Registers a new live file if there is none, or
    /// if the path now refers to a different inode.
    fn live_file(
        self: &Arc<Self>,
        home: &Arc<Device>,
        path: &Path,
        identity: FileIdentity,
    ) -> Arc<LiveFile> {
        let mut by_path = self.lock_by_path();
        let held = by_path.files.get(path).and_then(Weak::upgrade);
        let replaced = match held {
            Some(live) if live.identity == identity => return live,
            other => other,
        };
        let live = Arc::new(LiveFile {
            files: Arc::clone(self),
            identity,
            device: self.devices.with_id(identity.device),
            home: Arc::clone(home),
            cell: Arc::default(),
            location: Mutex::new(Location { path: path.to_owned(), is_removed: false }),
            sync_failure: Mutex::new(None),
            backlog: Mutex::default(),
            number: self.next_number.fetch_add(1, Ordering::Relaxed),
        });
        by_path.insert(path.to_owned(), Arc::downgrade(&live));
        drop(by_path);
        self.mark_removed(replaced);
        live
    }

    /// Marks the files as removed for all their handles. Returns their cached descriptors, which
    /// the caller closes.
    fn mark_removed(&self, files: impl IntoIterator<Item = Arc<LiveFile>>) -> Vec<Arc<File>> {
        let mut descriptors = Vec::new();
        for live in files {
            live.lock_location().is_removed = true;
            descriptors.extend(self.descriptors.forget(&live.cell));
        }
        descriptors
    }

    fn open_system(&self, options: &OpenOptions, path: &Path) -> io::Result<File> {
        self.with_descriptors(|| options.open(path))
    }

    /// Runs `work`, which opens file descriptors. If the process or the system has run out of
    /// descriptors, evicts cached descriptors and retries, so that a high number of connections
    /// does not make the disk appear broken.
    pub(super) fn with_descriptors<T>(&self, work: impl Fn() -> io::Result<T>) -> io::Result<T> {
        loop {
            let outcome = work();
            let has_none_left = outcome.as_ref().is_err_and(lacks_descriptors);
            if !has_none_left || !self.descriptors.evict_one() {
                return outcome;
            }
        }
    }

    fn lock_by_path(&self) -> MutexGuard<'_, ByPath> {
        lock(&self.by_path)
    }
}

// === impl LiveFile ===

impl LiveFile {
    /// Returns the device that the file is on.
    pub(super) fn device(&self) -> &Device {
        &self.device
    }

    /// Returns the file's descriptor, and reopens the file if necessary. The descriptor stays open
    /// as long as the caller holds it.
    pub(super) fn descriptor(
        &self,
        operation: &'static str,
        needs_writing: bool,
    ) -> Result<Arc<File>, DiskError> {
        match self.cell.descriptor(needs_writing) {
            Some(descriptor) => Ok(descriptor),
            None => self.reopen(operation, needs_writing),
        }
    }

    /// Returns the file's cached descriptor for reading, without reopening the file. Returns `None`
    /// if the descriptor has been evicted or the file has been removed.
    pub(super) fn kept_descriptor(&self) -> Option<Arc<File>> {
        self.cell.descriptor(false)
    }

    /// Opens a new descriptor whose reads bypass the page cache. Returns `None` if that is not
    /// possible.
    pub(super) fn open_direct(&self) -> Option<File> {
        let descriptor = platform::open_direct(&self.path())?;
        let identity = FileIdentity::of(&descriptor.metadata().ok()?);
        // Check the inode, because the file may have been renamed or replaced in the meantime.
        (identity == self.identity).then_some(descriptor)
    }

    /// Fsyncs the file's content and size. Blocks until the device has finished.
    ///
    /// The first failure is permanent. After a failure the kernel drops the dirty pages that it
    /// could not write, so a second fsync would falsely report success.
    pub(super) fn sync(&self) -> Result<(), DiskError> {
        lock(&self.backlog).on_sync_requested();
        let mut failure = lock(&self.sync_failure);
        let mut steps = lock(&self.backlog).take_for_sync();
        if let Some(failure) = &*failure {
            return Err(failure.clone());
        }
        let descriptor = self.descriptor("sync", false)?;
        self.device.writeback.check()?;
        steps.try_for_each(|step| self.write_back(&descriptor, step))?;
        // `fdatasync` is enough, because it skips only the timestamps and does write a changed
        // size.
        descriptor.sync_data().map_err(|error| {
            let error = self.failed("sync", error);
            *failure = Some(error.clone());
            error
        })
    }

    /// Adds the chunks that a write has completed to the file's backlog, and queues the file for
    /// background writeback if there are such chunks and the file is not queued yet.
    pub(super) fn on_write(self: &Arc<Self>, written: Range<u64>) {
        if lock(&self.backlog).on_write(written) {
            self.device.writeback.enqueue(self);
        }
    }

    /// Writes the next range of the file's dirty backlog to the device. Returns true if the file
    /// must stay in the writeback queue.
    pub(super) fn write_back_step(&self) -> bool {
        // Skip this file if it is being fsynced, so that the writeback of other files does not
        // wait.
        let Ok(_syncing) = self.sync_failure.try_lock() else {
            lock(&self.backlog).postpone();
            return false;
        };
        let Some(step) = lock(&self.backlog).next_step() else {
            return false;
        };
        // Ignore errors here. The file may have been removed, and the device's next write or fsync
        // reports a failed writeback.
        let _ = self.descriptor("sync", false).and_then(|it| self.write_back(&it, step));
        true
    }

    fn write_back(&self, descriptor: &File, step: Range<u64>) -> Result<(), DiskError> {
        let written = platform::write_back(descriptor, step);
        written.map_err(|error| self.device.writeback.fail(&self.path(), error))
    }

    /// Returns the cache of recent writes, and this file's key in that cache.
    pub(super) fn recent(&self) -> (&RecentWrites, FileNumber) {
        (&self.files.recent, self.number)
    }

    /// Wraps an operating system error in a `DiskError` with this file's current path.
    pub(super) fn failed(&self, operation: &'static str, error: io::Error) -> DiskError {
        DiskError::from_system(operation, &self.lock_location().path, error)
    }

    /// Returns the file's current path, or its last path if the file has been removed.
    pub(super) fn path(&self) -> PathBuf {
        self.lock_location().path.clone()
    }

    fn reopen(&self, operation: &'static str, needs_writing: bool) -> Result<Arc<File>, DiskError> {
        let files = &self.files;
        let _names = self.home.names.read().unwrap_or_else(PoisonError::into_inner);
        let location = self.lock_location().clone();
        if location.is_removed {
            let kind = DiskErrorKind::NotFound;
            return Err(DiskError::new(operation, &location.path, kind));
        }
        let failed = |error| DiskError::from_system(operation, &location.path, error);
        let mut options = OpenOptions::new();
        options.read(true).write(needs_writing);
        let descriptor = files.open_system(&options, &location.path).map_err(failed)?;
        let metadata = descriptor.metadata().map_err(failed)?;
        if FileIdentity::of(&metadata) != self.identity {
            return Err(failed(io::Error::other("the file was replaced")));
        }
        let descriptor = Arc::new(descriptor);
        let kept = Arc::clone(&descriptor);
        files.descriptors.keep(&self.cell, kept, needs_writing);
        Ok(descriptor)
    }

    fn lock_location(&self) -> MutexGuard<'_, Location> {
        lock(&self.location)
    }
}

impl Drop for LiveFile {
    fn drop(&mut self) {
        self.files.descriptors.forget(&self.cell);
    }
}

impl FileIdentity {
    pub(super) fn of(metadata: &fs::Metadata) -> Self {
        Self { device: metadata.dev(), inode: metadata.ino() }
    }
}

// === impl ByPath ===

impl ByPath {
    const SWEEP_AT_MIN: usize = 64;

    fn insert(&mut self, path: PathBuf, live: Weak<LiveFile>) {
        if self.files.len() >= self.sweep_at {
            self.files.retain(|_, live| live.strong_count() > 0);
            self.sweep_at = Self::SWEEP_AT_MIN.max(2 * self.files.len());
        }
        self.files.insert(path, live);
    }

    /// Removes and returns the live file at `path`, or all live files below `path`. Paths sort by
    /// component, so the files below a directory are adjacent in the map.
    fn take(&mut self, path: &Path) -> BTreeMap<PathBuf, Arc<LiveFile>> {
        let from_here = (Bound::Included(path), Bound::Unbounded);
        let taken: Vec<PathBuf> = self
            .files
            .range::<Path, _>(from_here)
            .map(|(below, _)| below)
            .take_while(|below| below.starts_with(path))
            .cloned()
            .collect();
        let files = taken.into_iter().filter_map(|below| {
            let live = self.files.remove(&below)?.upgrade()?;
            Some((below, live))
        });
        files.collect()
    }
}
