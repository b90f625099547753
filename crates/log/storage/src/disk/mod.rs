//! An asynchronous file system interface for the log. It is a small trait, so that tests can
//! simulate a slow, hung, full or corrupting disk in virtual time.
//!
//! There are two implementations: [`RealDisk`] uses the operating system's file system, and the
//! [`simulated`] disk lives in memory and can lose unsynced data. Neither interprets the files.
//!
//! Every implementation keeps these invariants:
//! - A [`DiskFile`] stays usable as long as it is held, even if the file or a parent directory is
//!   renamed. The implementation manages the descriptors. If the file is removed, or replaced by a
//!   rename, operations on all its handles fail with "not found".
//! - Written bytes are visible to reads immediately, but are durable only after a successful fsync.
//!   A creation, rename or removal is durable only after a successful fsync of the directory.
//! - After a failed fsync, a file reports no successful fsync as long as it is held.
//! - A file that is created in a [private](Disk::make_private) directory is private too.
//!
//! Callers must always refer to a file with the same spelling of its path.

pub(crate) mod caller;
mod error;
mod real;
mod rename;
pub mod simulated;

use std::fmt::Debug;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;

pub use caller::{as_transfer, in_background};
pub use error::{DiskError, DiskErrorKind};
pub use real::RealDisk;
pub(crate) use rename::{finish_renames, rename_directory};

/// The size of a sector, the smallest unit that a device reads or fails to read. Older devices use
/// a fraction of this size.
pub const SECTOR_BYTES: usize = 4096;

/// The bytes that background work should read or write at a time. A request may have to wait for
/// one such step.
pub const BACKGROUND_STEP_BYTES: usize = 256 << 10;

/// Splits the buffer of a read at `position` at the sector boundaries of the file. Returns the
/// parts with their positions.
pub fn split_by_sector(buffer: &mut [u8], position: u64) -> Vec<(u64, &mut [u8])> {
    let first_size = SECTOR_BYTES - (position % SECTOR_BYTES as u64) as usize;
    let (first, rest) = buffer.split_at_mut(first_size.min(buffer.len()));
    let positions = (position + first_size as u64..).step_by(SECTOR_BYTES);
    std::iter::once((position, first)).chain(positions.zip(rest.chunks_mut(SECTOR_BYTES))).collect()
}

/// The future of a disk operation.
pub type DiskFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, DiskError>> + Send + 'a>>;

/// An asynchronous interface to a file system, either real or simulated.
pub trait Disk: Debug + Send + Sync {
    /// Opens or creates the file at `path`, depending on `mode`.
    fn open<'a>(&'a self, path: &'a Path, mode: OpenMode) -> DiskFuture<'a, Arc<dyn DiskFile>>;

    /// Lists the entries of a directory, sorted by name.
    fn list<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, Vec<DirectoryEntry>>;

    /// Creates a [private](Self::make_private) directory, and any missing parents with the usual
    /// permissions. Succeeds and changes nothing if the directory already exists.
    fn create_directories<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()>;

    /// Renames a file or directory, and atomically replaces any file at `to`. Open handles of the
    /// renamed files remain valid.
    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> DiskFuture<'a, ()>;

    /// Makes a file read-only and accessible only to its owner (mode 0400), as Kafka does with
    /// finished snapshots. Open handles are not affected.
    fn set_read_only<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()>;

    /// Makes a file, or a directory and its contents, private: only the owner and the group keep
    /// their permissions. Does nothing on a disk without permissions.
    fn make_private<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()> {
        let _ = path;
        Box::pin(async { Ok(()) })
    }

    /// Removes a file.
    fn remove_file<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, ()>;

    /// Removes a directory and all its contents.
    fn remove_directory<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()>;

    /// Fsyncs a directory, which makes the creations, renames and removals in it durable.
    fn sync_directory<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, ()>;

    /// Returns the total and the usable space of the file system that contains `directory`.
    fn space<'a>(&'a self, directory: &'a Path) -> DiskFuture<'a, DiskSpace>;

    /// Locks the file at `path` against all other processes, including Java processes, until the
    /// lock is dropped. Creates the file if necessary.
    ///
    /// Locking or opening the locked file again fails with [`DiskErrorKind::Locked`], even in this
    /// process. The file must not already be open when it is locked.
    fn lock<'a>(&'a self, path: &'a Path) -> DiskFuture<'a, Box<dyn DiskLock>>;
}

/// An open file. All positions and sizes are in bytes.
pub trait DiskFile: Debug + Send + Sync {
    /// Returns the size of the file.
    fn size(&self) -> DiskFuture<'_, u64>;

    /// Reads into `buffer` from `position`, and returns the number of bytes read. The count is less
    /// than the buffer's size only at the end of the file.
    fn read_at<'a>(&'a self, buffer: &'a mut [u8], position: u64) -> DiskFuture<'a, usize>;

    /// Fills `buffer` from an in-memory cache of recent writes, without I/O. Returns false if the
    /// bytes are not cached.
    fn read_recent(&self, _buffer: &mut [u8], _position: u64) -> bool {
        false
    }

    /// Reads like [`Self::read_at`], but directly from the device, bypassing the page cache. Falls
    /// back to an ordinary read if the system does not support direct I/O.
    fn read_direct_at<'a>(&'a self, buffer: &'a mut [u8], position: u64) -> DiskFuture<'a, usize> {
        self.read_at(buffer, position)
    }

    /// Returns the first position at or after `position` that may hold data, skipping the holes
    /// that the file system reports (`SEEK_DATA`). Returns `None` if the rest of the file is a
    /// hole, or if `position` is at or beyond the end of the file.
    fn next_data(&self, position: u64) -> DiskFuture<'_, Option<u64>>;

    /// Writes all `parts` contiguously, starting at `position`.
    fn write_at<'a>(&'a self, parts: &'a [&'a [u8]], position: u64) -> DiskFuture<'a, ()>;

    /// Fsyncs the file, which makes all earlier writes and the file's size durable.
    fn sync(&self) -> DiskFuture<'_, ()>;

    /// Truncates the file to `size`, or extends it with zeros.
    fn set_size(&self, size: u64) -> DiskFuture<'_, ()>;

    /// Returns the file's modification time in milliseconds since the Unix epoch, or `None` if it
    /// is unknown.
    fn modified_ms(&self) -> DiskFuture<'_, Option<i64>>;

    /// Sets the file's modification time, in milliseconds since the Unix epoch.
    fn set_modified_ms(&self, time_ms: i64) -> DiskFuture<'_, ()>;

    /// Returns the underlying operating system file for `sendfile`, or `None` on a simulated disk.
    /// The descriptor stays open as long as the result is held.
    fn system_file(&self) -> DiskFuture<'_, Option<Arc<fs::File>>>;

    /// Runs `read`, which reads `size` bytes from the [`Self::system_file`]. If the device is slow,
    /// `read` runs off the runtime's worker threads.
    fn run_read<'a>(
        &'a self,
        _size: usize,
        read: &'a mut (dyn FnMut() + Send),
    ) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>> {
        Box::pin(async move { read() })
    }
}

/// A lock on a file, released when dropped.
pub trait DiskLock: Debug + Send + Sync {}

/// The mode in which a file is opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// Opens an existing file for reading only.
    Read,
    /// Opens an existing file for reading and writing.
    Write,
    /// Opens a file for reading and writing, and creates the file if it does not exist.
    WriteOrCreate,
    /// Opens a file like [`Self::WriteOrCreate`], but a newly created file is
    /// [private](Disk::make_private) to its owner and group.
    WriteOrCreatePrivate,
    /// Creates a file for reading and writing, and fails if the file already exists.
    CreateNew,
}

/// A file or subdirectory in a directory listing.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct DirectoryEntry {
    /// The entry's file name. Listings omit names that are not valid Unicode.
    pub name: String,
    /// True if the entry is a directory.
    pub is_directory: bool,
    /// The file's size in bytes, or 0 for a directory.
    pub size: u64,
}

/// The capacity and free space of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    /// The total capacity of the file system.
    pub total_bytes: u64,
    /// The free space that is available to an unprivileged process.
    pub usable_bytes: u64,
}

/// Converts a "not found" error into `Ok(None)`, and wraps a successful result in `Some`.
///
/// # Errors
/// When the operation failed for any other reason.
pub fn if_there<T>(outcome: Result<T, DiskError>) -> Result<Option<T>, DiskError> {
    match outcome {
        Ok(found) => Ok(Some(found)),
        Err(error) if error.kind() == DiskErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Removes a file, and succeeds if the file does not exist.
///
/// # Errors
/// When the disk fails.
pub async fn remove_if_there(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    if_there(disk.remove_file(path).await).map(drop)
}

/// Reads a small file into memory. Returns `None` if the file does not exist.
///
/// # Errors
/// When the disk fails, or the file is longer than `size_max`.
pub async fn read_whole(
    disk: &dyn Disk,
    path: &Path,
    size_max: usize,
) -> Result<Option<Vec<u8>>, DiskError> {
    let Some(file) = if_there(disk.open(path, OpenMode::Read).await)? else {
        return Ok(None);
    };
    let size = file.size().await?;
    if size > size_max as u64 {
        return Err(DiskError::new("read", path, DiskErrorKind::TooLarge));
    }
    let mut bytes = vec![0; size as usize];
    let read = file.read_at(&mut bytes, 0).await?;
    bytes.truncate(read);
    Ok(Some(bytes))
}

/// Replaces a small file atomically, so that a crash leaves either the old or the new content.
/// Writes and fsyncs a temporary file, renames it to `path`, and fsyncs the directory.
///
/// # Errors
/// When the disk fails or is full. The file may then hold either the old or the new content.
pub async fn replace_whole(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    replace(disk, path, bytes, OpenMode::WriteOrCreate).await
}

/// Replaces a file that contains secrets, like [`replace_whole`]. The new file is inaccessible to
/// other users from the moment it is created.
///
/// # Errors
/// When the disk fails.
pub async fn replace_private(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> Result<(), DiskError> {
    replace(disk, path, bytes, OpenMode::WriteOrCreatePrivate).await
}

async fn replace(
    disk: &dyn Disk,
    path: &Path,
    bytes: &[u8],
    mode: OpenMode,
) -> Result<(), DiskError> {
    let temporary = with_suffix(path, ".tmp");
    let file = disk.open(&temporary, mode).await?;
    file.set_size(0).await?;
    file.write_at(&[bytes], 0).await?;
    file.sync().await?;
    disk.rename(&temporary, path).await?;
    match path.parent() {
        Some(directory) => disk.sync_directory(directory).await,
        None => Ok(()),
    }
}

/// Returns `path` with `suffix` appended to its last component.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// The file system, for a command that has few files open at a time.
pub fn for_command() -> Arc<dyn Disk> {
    const DESCRIPTORS_MAX: NonZeroUsize = NonZeroUsize::new(16).expect("16 is not 0");
    Arc::new(RealDisk::new(DESCRIPTORS_MAX))
}
