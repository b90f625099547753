//! The [`Disk`] implementation for the operating system's file system. It relies on the page cache,
//! and caches no file content itself except in [`recent_writes`].
//!
//! Operations run in one of three ways:
//! - Reads, writes, opens, renames and resizes normally run inline on the runtime's worker. They
//!   touch only the page cache, which is cheaper than a handoff to another thread.
//! - These operations move off the workers if they are likely to block: on a device that was found
//!   to be slow ([`device`]), or for bytes that are not in the page cache.
//! - Operations that always block run on tokio's blocking pool, so a tokio runtime must be running.
//!   These are fsyncs, listings, locks, and removals (freeing the blocks of a large file is slow).
//!   If the caller is on a dedicated I/O thread, they run inline instead.
//!
//! A device also has a thread for background [`writeback`] while its files have a backlog.
//!
//! Invariants:
//! - At most the configured number of descriptors is cached, in addition to the descriptors in use.
//! - All handles of a path share one live file, so a rename or removal affects all of them.
//!   Operations on a removed or replaced file fail with "not found", but operations that already
//!   have the descriptor may finish.
//! - A slow device never delays operations on another device.
//! - After a failed fsync, a file reports no successful fsync as long as any handle to it is open.
//!
//! Paths are not normalized. Two spellings of a path (symbolic links, `..`, relative and absolute)
//! count as two files, and a rename under one spelling does not affect handles of the other.

mod background;
mod blocking;
mod descriptors;
mod device;
mod file;
mod live_files;
mod lock;
mod pace;
mod permissions;
mod recent_writes;
mod slots;
mod writeback;

use std::fs;
use std::io;
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;

use tokio::runtime::Handle;

use self::device::{Device, InlineLimit, Kind};
use self::file::RealFile;
use self::live_files::LiveFiles;
use self::slots::Slots;
use super::{
    BACKGROUND_STEP_BYTES, DirectoryEntry, Disk, DiskError, DiskFile, DiskFuture, DiskLock,
    DiskSpace, OpenMode,
};

/// A [`Disk`] that uses the operating system's file system.
#[derive(Debug)]
pub struct RealDisk {
    files: Arc<LiveFiles>,
}

impl RealDisk {
    /// Creates a disk that caches at most `descriptors_max` open file descriptors.
    pub fn new(descriptors_max: NonZeroUsize) -> Self {
        Self { files: Arc::new(LiveFiles::new(descriptors_max)) }
    }

    /// Changes the maximum number of cached file descriptors. Call this before the logs are opened.
    pub fn limit_descriptors(&self, descriptors_max: NonZeroUsize) {
        self.files.descriptors.set_limit(descriptors_max);
    }

    /// Limits the number of operations that run inline at a time to `count_max`, because an inline
    /// operation blocks its runtime worker if the disk hangs. `before` is called before each inline
    /// operation. Only the first call of this method has an effect.
    pub fn limit_inline_operations(&self, count_max: usize, before: fn()) {
        self.files
            .devices()
            .inline
            .get_or_init(|| InlineLimit { slots: Slots::new(count_max), before });
    }

    /// Slows [background work](super::in_background) down whenever tasks on `request_runtime` have
    /// to wait for a thread or a CPU. Only the first call of this method has an effect.
    pub fn pace_background_work(&self, request_runtime: Handle) {
        self.files.devices().request_runtime.get_or_init(|| request_runtime);
    }

    /// Returns true if a disk operation is running inline on a runtime worker. Always returns false
    /// until [`Self::limit_inline_operations`] has been called.
    pub fn has_inline_operations(&self) -> bool {
        self.files.devices().inline.get().is_some_and(|limit| limit.slots.times().next().is_some())
    }
}

impl Disk for RealDisk {
    fn open<'a>(&'a self, path: &'a Path, mode: OpenMode) -> DiskFuture<'a, Arc<dyn DiskFile>> {
        Box::pin(async move {
            let home = self.files.devices().around(path);
            let live = home.run(|| self.files.open(&home, path, mode)).await?;
            let file: Arc<dyn DiskFile> = Arc::new(RealFile::new(live, mode != OpenMode::Read));
            Ok(file)
        })
    }

    fn list<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, Vec<DirectoryEntry>> {
        let device = self.files.devices().of(directory);
        Box::pin(self.blocking(device, "list", directory, |files, _, directory| {
            let entries = files.with_descriptors(|| list(directory));
            entries.map_err(|error| DiskError::from_system("list", directory, error))
        }))
    }

    fn create_directories<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move {
            let device = self.files.devices().of(directory);
            let create = || {
                permissions::create_private_directory(directory)
                    .map_err(|error| DiskError::from_system("create", directory, error))
            };
            device.run(create).await
        })
    }

    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move {
            let home = self.files.devices().around(from);
            home.run(|| self.files.rename(&home, from, to)).await
        })
    }

    fn set_read_only<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        Box::pin(async move {
            let device = self.files.devices().around(path);
            let protect = || {
                fs::set_permissions(path, fs::Permissions::from_mode(0o400))
                    .map_err(|error| DiskError::from_system("protect", path, error))
            };
            device.run(protect).await
        })
    }

    fn make_private<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        let home = self.files.devices().around(path);
        Box::pin(self.blocking(home, "protect", path, |_, _, path| {
            permissions::make_private(path)
                .map_err(|error| DiskError::from_system("protect", path, error))
        }))
    }

    fn remove_file<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        let home = self.files.devices().around(path);
        Box::pin(async move {
            let work =
                |files: &LiveFiles, home: &Device, path: &Path| files.remove_file(home, path);
            let size = self.blocking(Arc::clone(&home), "remove", path, work).await?;
            home.await_step(size.min(BACKGROUND_STEP_BYTES as u64) as usize).await;
            Ok(())
        })
    }

    fn remove_directory<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()> {
        let home = self.files.devices().around(directory);
        let work = |files: &LiveFiles, home: &Device, directory: &Path| {
            files.remove_directory(home, directory)
        };
        Box::pin(async move {
            home.await_step(BACKGROUND_STEP_BYTES).await;
            self.blocking(home, "remove", directory, work).await
        })
    }

    fn sync_directory<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()> {
        let device = self.files.devices().of(directory);
        Box::pin(self.blocking(device, "sync", directory, |files, _, directory| {
            files.sync_directory(directory)
        }))
    }

    fn space<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, DiskSpace> {
        Box::pin(async move {
            let device = self.files.devices().of(directory);
            let found = device.run_as(Kind::Space, 0, || rustix::fs::statvfs(directory)).await;
            let found = found
                .map_err(|error| DiskError::from_system("measure", directory, error.into()))?;
            let space = DiskSpace {
                total_bytes: found.f_blocks.saturating_mul(found.f_frsize),
                usable_bytes: found.f_bavail.saturating_mul(found.f_frsize),
            };
            device.background.note_space(space);
            Ok(space)
        })
    }

    fn lock<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, Box<dyn DiskLock>> {
        // Look up the device in the file system instead of the cache, because a log directory may
        // be a mount point below a cached directory.
        let home = self.files.devices().look_up(path.parent().unwrap_or(path));
        Box::pin(self.blocking(home, "lock", path, |_, _, path| {
            let lock: Box<dyn DiskLock> = Box::new(lock::RealLock::acquire(path)?);
            Ok(lock)
        }))
    }
}

impl RealDisk {
    /// Runs an operation on `path` on tokio's blocking pool, or inline if the caller is on a
    /// dedicated I/O thread.
    async fn blocking<T: Send + 'static>(
        &self,
        device: Arc<Device>,
        operation: &'static str,
        path: &Path,
        work: fn(&LiveFiles, &Device, &Path) -> Result<T, DiskError>,
    ) -> Result<T, DiskError> {
        let (files, at_work, owned) =
            (Arc::clone(&self.files), Arc::clone(&device), path.to_owned());
        let work = move || work(&files, &at_work, &owned);
        blocking::run(&device, Kind::Sync, operation, path.to_owned(), work).await
    }
}

fn list(directory: &Path) -> io::Result<Vec<DirectoryEntry>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let Ok(name) = entry.file_name().into_string() else {
            continue;
        };
        // Use `fs::metadata`, because `DirEntry::metadata` does not follow symbolic links.
        let metadata = match fs::metadata(entry.path()) {
            Ok(metadata) => metadata,
            // Skip a dangling symbolic link, or an entry that was removed after the directory was
            // read.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(error),
        };
        entries.push(DirectoryEntry {
            name,
            is_directory: metadata.is_dir(),
            size: if metadata.is_dir() { 0 } else { metadata.len() },
        });
    }
    entries.sort();
    Ok(entries)
}
