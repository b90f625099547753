//! The files that somebody holds, by path: renames and removals reach all who hold them, and a
//! descriptor that was evicted is opened again under the name the file has by then.
//!
//! Not the job of this module: reading and writing.
//!
//! Invariants:
//! - A path leads to one live file at most; that file is the one opened first (by device and
//!   inode), and a file that someone else put in its place is never taken for it.
//! - Names change under the write lock of their device's `names`, and files are opened by name
//!   under its read lock; so what was opened is what the path meant. Only these are held across
//!   calls of the system, and a slow device keeps nobody from another one's.
//! - Locks are taken in the order `names`, `by_path` or a file's `location`, descriptor cache. A
//!   file's `sync_failure` precedes them and its `backlog`, and is held during its writeback.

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

/// All files of a disk that somebody holds.
#[derive(Debug)]
pub(super) struct LiveFiles {
    pub(super) descriptors: DescriptorCache,
    devices: Devices,
    by_path: Mutex<ByPath>,
    recent: RecentWrites,
    next_number: AtomicUsize,
}

/// A file that somebody holds.
#[derive(Debug)]
pub(super) struct LiveFile {
    files: Arc<LiveFiles>,
    identity: FileIdentity,
    device: Arc<Device>,
    /// The device that the file's name belongs to; in almost every case the same one.
    home: Arc<Device>,
    cell: Arc<DescriptorCell>,
    location: Mutex<Location>,
    /// The failure of an earlier sync. It is held during a sync, so that of two syncs at a time
    /// the second knows how the first ended: the system reports a failure only once.
    sync_failure: Mutex<Option<DiskError>>,
    backlog: Mutex<Backlog>,
    number: FileNumber,
}

/// The identity of a file in the operating system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileIdentity {
    device: u64,
    inode: u64,
}

/// Descriptors whose closing may free the blocks of a file.
type Keepers = (Option<File>, Vec<Arc<File>>);

#[derive(Debug, Clone)]
struct Location {
    path: PathBuf,
    is_removed: bool,
}

#[derive(Debug, Default)]
struct ByPath {
    files: BTreeMap<PathBuf, Weak<LiveFile>>,
    /// At this many entries those of dropped files are swept out; twice as many as were left then.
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

    /// The devices of the files.
    pub(super) const fn devices(&self) -> &Devices {
        &self.devices
    }

    /// Opens a file whose name is on the device `home`.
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

    /// Renames within the device `home`.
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
            // Joining an empty rest would append a slash.
            let path = match rest.as_os_str().is_empty() {
                true => to.to_owned(),
                false => to.join(rest),
            };
            live.lock_location().path.clone_from(&path);
            self.lock_by_path().insert(path, Arc::downgrade(&live));
        }
        Ok(())
    }

    pub(super) fn remove_file(&self, home: &Device, path: &Path) -> Result<(), DiskError> {
        // Closed at the end of this function, which may take long.
        let _closed_last = home.watched(|| self.remove_name(home, path))?;
        Ok(())
    }

    /// Removes the name of a file and hands over what keeps the file itself.
    fn remove_name(&self, home: &Device, path: &Path) -> Result<Keepers, DiskError> {
        let _names = home.names.write().unwrap_or_else(PoisonError::into_inner);
        // Freeing the blocks of a large file takes long. The last one to close it has to wait
        // for that: it is the caller, when the names are unlocked.
        let keeper = match lock::is_locked(path) {
            true => None,
            false => File::open(path).ok(),
        };
        fs::remove_file(path).map_err(|error| DiskError::from_system("remove", path, error))?;
        let removed = self.lock_by_path().take(path);
        let descriptors = self.mark_removed(removed.into_values());
        Ok((keeper, descriptors))
    }

    /// The files are marked before they are removed, and others may use the names meanwhile:
    /// removing all of a large directory takes too long to hold up everybody.
    pub(super) fn remove_directory(
        &self,
        home: &Device,
        directory: &Path,
    ) -> Result<(), DiskError> {
        let names = home.names.write().unwrap_or_else(PoisonError::into_inner);
        let removed = self.lock_by_path().take(directory);
        let descriptors = self.mark_removed(removed.into_values());
        drop(names);
        let outcome = self.with_descriptors(|| fs::remove_dir_all(directory));
        drop(descriptors);
        outcome.map_err(|error| DiskError::from_system("remove", directory, error))
    }

    pub(super) fn sync_directory(&self, directory: &Path) -> Result<(), DiskError> {
        let mut options = OpenOptions::new();
        options.read(true).custom_flags(OFlags::DIRECTORY.bits().cast_signed());
        self.open_system(&options, directory)
            .and_then(|descriptor| descriptor.sync_all())
            .map_err(|error| DiskError::from_system("sync", directory, error))
    }

    /// The live file of a path, which is a new one if nobody holds it, or if what was held is not
    /// what the path leads to any more.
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

    /// Marks files as removed for all who hold them. The caller closes the descriptors.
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

    /// Does what needs descriptors. When the process (or the system) has none left, kept ones are
    /// given up: a disk must not count as broken because there are many connections.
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
    /// The device the file is on.
    pub(super) fn device(&self) -> &Device {
        &self.device
    }

    /// The descriptor, opened again if need be. It stays open for as long as it is held.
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

    /// The descriptor for reads, if it is open.
    pub(super) fn kept_descriptor(&self) -> Option<Arc<File>> {
        self.cell.descriptor(false)
    }

    /// A new descriptor whose reads bypass the page cache, if the system provides one.
    pub(super) fn open_direct(&self) -> Option<File> {
        let descriptor = platform::open_direct(&self.path())?;
        let identity = FileIdentity::of(&descriptor.metadata().ok()?);
        // The file may have been renamed or replaced meanwhile.
        (identity == self.identity).then_some(descriptor)
    }

    /// Makes all bytes and the size durable. Waits for the device.
    ///
    /// After a failure the system drops the bytes it could not write, and a second sync would
    /// find nothing to do and report success: so the first failure is final.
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
        // fdatasync leaves out the times only: a changed size is written.
        descriptor.sync_data().map_err(|error| {
            let error = self.failed("sync", error);
            *failure = Some(error.clone());
            error
        })
    }

    /// Queues the file for writeback if the write has completed a chunk.
    pub(super) fn on_write(self: &Arc<Self>, written: Range<u64>) {
        if lock(&self.backlog).on_write(written) {
            self.device.writeback.enqueue(self);
        }
    }

    /// Writes the next step of the backlog back, and returns whether the file stays queued.
    pub(super) fn write_back_step(&self) -> bool {
        // Other files must not wait for this file's fsync.
        let Ok(_syncing) = self.sync_failure.try_lock() else {
            lock(&self.backlog).postpone();
            return false;
        };
        let Some(step) = lock(&self.backlog).next_step() else {
            return false;
        };
        // The file may have been removed. The device's next write or fsync reports a failure.
        let _ = self.descriptor("sync", false).and_then(|it| self.write_back(&it, step));
        true
    }

    fn write_back(&self, descriptor: &File, step: Range<u64>) -> Result<(), DiskError> {
        let written = platform::write_back(descriptor, step);
        written.map_err(|error| self.device.writeback.fail(&self.path(), error))
    }

    /// The copies of recent writes, and this file's number there.
    pub(super) fn recent(&self) -> (&RecentWrites, FileNumber) {
        (&self.files.recent, self.number)
    }

    /// An error of this file that the system reported.
    pub(super) fn failed(&self, operation: &'static str, error: io::Error) -> DiskError {
        DiskError::from_system(operation, &self.lock_location().path, error)
    }

    /// The path the file has at the moment, or had when it was removed.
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

    /// Takes out the file of this path, or all files below it. (Paths are ordered by their parts,
    /// so what is below a directory stands together.)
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
