//! Renames a directory within its parent, also on a file system that refuses to.
//!
//! Overlayfs fails with `EXDEV` if the directory comes from a lower layer, as the data in a
//! container image does. The entries are then moved one by one. That is not atomic, so a file in
//! the parent directory records the rename until it is complete.
//!
//! Invariant: after a crash, [`finish_renames`] leaves all entries under one of the two names.

use std::path::Path;

use super::{
    DirectoryEntry, Disk, DiskError, DiskErrorKind, if_there, read_whole, remove_if_there,
    replace_whole,
};

/// The name prefix of a file that records a rename. A checksum of the new name follows. The file
/// has three lines: the version, the old name and the new name.
const PREFIX: &str = "klamm-rename.";
const VERSION: &str = "0";
const FILE_BYTES_MAX: usize = 1024;

/// Renames the directory `from` to `to`, which has the same parent. Nothing may add entries to
/// the directory meanwhile.
pub(crate) async fn rename_directory(
    disk: &dyn Disk,
    from: &Path,
    to: &Path,
) -> Result<(), DiskError> {
    let refusal = match disk.rename(from, to).await {
        Err(error) if error.kind() == DiskErrorKind::CrossesDevices => error,
        renamed => return renamed,
    };
    let (Some(parent), Some(old), Some(new)) = (to.parent(), from.file_name(), to.file_name())
    else {
        return Err(refusal);
    };
    // Like an ordinary rename, never merge two directories.
    if if_there(disk.list(to).await)?.is_some_and(|entries| !entries.is_empty()) {
        return Err(refusal);
    }
    let checksum = crc_fast::crc32_iscsi(new.as_encoded_bytes());
    let record = parent.join(format!("{PREFIX}{checksum:08x}"));
    let content = format!("{VERSION}\n{}\n{}\n", old.display(), new.display());
    replace_whole(disk, &record, content.as_bytes()).await?;
    move_entries(disk, from, to).await?;
    remove_record(disk, parent, &record).await
}

/// Completes the renames in `parent` that a crash has interrupted, and returns the entries that
/// `parent` has afterward.
pub(crate) async fn finish_renames(
    disk: &dyn Disk,
    parent: &Path,
) -> Result<Vec<DirectoryEntry>, DiskError> {
    let entries = disk.list(parent).await?;
    let records = Vec::from_iter(entries.iter().filter(|entry| entry.name.starts_with(PREFIX)));
    if records.is_empty() {
        return Ok(entries);
    }
    for DirectoryEntry { name, .. } in records {
        let record = parent.join(name);
        let content = read_whole(disk, &record, FILE_BYTES_MAX).await?.unwrap_or_default();
        let content = String::from_utf8_lossy(&content);
        // If the record is incomplete or the new directory is missing, no entry has moved yet.
        if let [VERSION, old, new] = Vec::from_iter(content.lines())[..]
            && [old, new].iter().all(|name| entries.iter().any(|entry| entry.name == *name))
        {
            move_entries(disk, &parent.join(old), &parent.join(new)).await?;
        }
        remove_record(disk, parent, &record).await?;
    }
    disk.list(parent).await
}

/// Durably moves all entries of `from` into `to`, and removes `from`.
async fn move_entries(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), DiskError> {
    let parent = to.parent().unwrap_or(to);
    disk.create_directories(to).await?;
    disk.sync_directory(parent).await?;
    for entry in disk.list(from).await? {
        let (from, to) = (from.join(&entry.name), to.join(&entry.name));
        match entry.is_directory {
            true => Box::pin(move_entries(disk, &from, &to)).await?,
            // A `.deleted` file may have been removed in the meantime.
            false => if_there(disk.rename(&from, &to).await).map(drop)?,
        }
    }
    disk.sync_directory(to).await?;
    disk.remove_directory(from).await?;
    disk.sync_directory(from.parent().unwrap_or(parent)).await
}

/// Durably removes the record of a rename, because a new directory may soon get the old name.
async fn remove_record(disk: &dyn Disk, parent: &Path, record: &Path) -> Result<(), DiskError> {
    remove_if_there(disk, record).await?;
    disk.sync_directory(parent).await
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::disk::simulated::{Fault, HaltingDisk, Operation, SimulatedDisk, poll_once};

    const FILES: [&str; 3] = ["0.log", "1.log", "cut-off.1/2.log"];

    fn run<T>(future: impl Future<Output = Result<T, DiskError>>) -> T {
        poll_once(future).unwrap().unwrap()
    }

    #[test]
    fn a_crash_leaves_all_files_of_a_directory_from_a_lower_layer_under_one_name() {
        let (parent, from, to) = (Path::new("/d"), Path::new("/d/old"), Path::new("/d/new"));
        for operations in 0.. {
            let disk = Arc::new(SimulatedDisk::new(operations));
            run(crate::directories::create_directory(&*disk, &from.join("cut-off.1")));
            for name in FILES {
                run(replace_whole(&*disk, &from.join(name), name.as_bytes()));
            }
            disk.order_fault(Fault::new(Operation::Rename, "old", DiskErrorKind::CrossesDevices));
            let halting = HaltingDisk::new(&disk, operations);
            let renamed = poll_once(rename_directory(&halting, from, to)).map(Result::unwrap);
            disk.crash();
            let entries = run(finish_renames(&*disk, parent));
            let [DirectoryEntry { name: found, .. }] = &entries[..] else {
                panic!("after {operations} operations: {entries:?}");
            };
            for name in FILES {
                let content = run(read_whole(&*disk, &parent.join(found).join(name), 100));
                assert_eq!(content.as_deref(), Some(name.as_bytes()), "{operations}");
            }
            if renamed.is_some() {
                return assert_eq!(found, "new");
            }
        }
    }
}
