//! Prepares additions to a directory in a hidden folder, so that a failure leaves nothing behind.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::Path;

use anyhow::{Context, Result, bail};

/// The folder in which additions are prepared. No node ever runs there.
const DRAFT: &str = ".new";

/// Lets `prepare` fill an empty folder, and moves the entries into `directory`, files first. The
/// caller must hold the [`lock`]. Fails if `prepare` or the disk fails.
pub(super) fn add(directory: &Path, prepare: impl FnOnce(&Path) -> Result<()>) -> Result<()> {
    let draft = directory.join(DRAFT);
    // A command that was killed may have left a draft behind.
    remove(&draft)?;
    fs::create_dir(&draft).with_context(|| format!("create {}", draft.display()))?;
    let added = prepare(&draft).and_then(|()| publish(&draft, directory));
    added.and(remove(&draft))
}

/// Returns whether a directory is empty, apart from an abandoned draft.
pub(super) fn is_empty(directory: &Path) -> io::Result<bool> {
    let entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    Ok(entries.iter().all(|entry| entry.file_name() == DRAFT))
}

/// Keeps other commands from changing a directory until the returned file is dropped. Fails if
/// another command holds the lock. The error then says that the other command is doing `activity`.
pub(super) fn lock(path: &Path, activity: &str) -> Result<File> {
    let shown = path.display();
    let directory = File::open(path).with_context(|| format!("open directory {shown}"))?;
    if let Err(TryLockError::WouldBlock) = directory.try_lock() {
        bail!("another command is {activity} in {shown}");
    }
    // Other errors are ignored, because not every file system supports locks.
    Ok(directory)
}

fn publish(draft: &Path, directory: &Path) -> Result<()> {
    let mut entries = fs::read_dir(draft)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(|entry| (entry.path().is_dir(), entry.file_name()));
    entries.iter().try_for_each(|entry| {
        let path = directory.join(entry.file_name());
        fs::rename(entry.path(), &path).with_context(|| format!("create {}", path.display()))
    })
}

fn remove(draft: &Path) -> Result<()> {
    match fs::remove_dir_all(draft) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("delete {}", draft.display())),
    }
}
