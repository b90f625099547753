//! File locks that keep other processes out of a log directory.
//!
//! The lock is an `fcntl` record lock on the whole file, like Java's `FileChannel.tryLock`, so
//! Apache Kafka and Klamm exclude each other. A record lock belongs to the process. The same
//! process can therefore take it twice, and loses it when it closes *any* descriptor of the file.
//! On Linux, an `flock` is added, which is not lost that way. On NFS, the `flock` is itself a
//! record lock, and is the only lock.
//!
//! The controller accepts a restarted broker without waiting for the old session, because the lock
//! proves that the old process is gone. A failure to lock is therefore never ignored.
//!
//! Invariants:
//! - Only [`RealLock::acquire`] opens a locked file in this process. A process-wide registry
//!   rejects every other attempt while the lock is held, without opening the file.
//! - The file must not be open elsewhere in the process when it is locked, because closing that
//!   descriptor would release the lock.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::path::Path;
use std::sync::{Mutex, MutexGuard};

use protocol::sync::lock;
use rustix::io::Errno;

use super::super::{DiskError, DiskErrorKind, DiskLock};
use super::live_files::FileIdentity;
use crate::platform;

/// The files that this process has locked, with the file name that each had when it was locked.
static LOCKED: Mutex<BTreeMap<FileIdentity, OsString>> = Mutex::new(BTreeMap::new());

/// An acquired file lock, which is released when it is dropped.
#[derive(Debug)]
pub(super) struct RealLock {
    /// The descriptor that holds the lock. It is `None` only after the lock has been released.
    descriptor: Option<File>,
    identity: FileIdentity,
}

impl RealLock {
    pub(super) fn acquire(path: &Path) -> Result<Self, DiskError> {
        let failed = |error| DiskError::from_system("lock", path, error);
        let taken = || DiskError::new("lock", path, DiskErrorKind::Locked);
        let mut locked = lock_registry();
        if fs::metadata(path).is_ok_and(|held| locked.contains_key(&FileIdentity::of(&held))) {
            return Err(taken());
        }
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        let descriptor = options.open(path).map_err(failed)?;
        platform::lock(&descriptor).map_err(|errno| match errno {
            Errno::AGAIN | Errno::ACCESS => taken(),
            _ => failed(errno.into()),
        })?;
        let metadata = descriptor.metadata().map_err(failed)?;
        let identity = FileIdentity::of(&metadata);
        locked.insert(identity, path.file_name().unwrap_or_default().to_owned());
        Ok(Self { descriptor: Some(descriptor), identity })
    }
}

impl DiskLock for RealLock {}

impl Drop for RealLock {
    fn drop(&mut self) {
        let mut locked = lock_registry();
        if let Some(descriptor) = self.descriptor.take() {
            // Close the descriptor before unregistering the file. Otherwise the close could release
            // a new lock that another thread has taken on the file.
            platform::unlock(descriptor);
        }
        locked.remove(&self.identity);
    }
}

/// Returns true if this process has locked the file at `path`. Calls `stat` only if a locked file
/// has the same file name, so that opening other files needs no extra system call.
pub(super) fn is_locked(path: &Path) -> bool {
    let locked = lock_registry();
    let has_name = locked.values().any(|name| Some(name.as_os_str()) == path.file_name());
    has_name && fs::metadata(path).is_ok_and(|file| locked.contains_key(&FileIdentity::of(&file)))
}

fn lock_registry() -> MutexGuard<'static, BTreeMap<FileIdentity, OsString>> {
    lock(&LOCKED)
}
