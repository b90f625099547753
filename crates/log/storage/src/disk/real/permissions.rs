//! Permissions of private files and directories, which only the owner and the group may access.
//!
//! Invariant: the group's permissions never change, because containers with different user IDs
//! share a volume through its group.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;

const OTHER_USERS: u32 = 0o007;
/// The mode of a new file before the umask.
const FILE_MODE: u32 = 0o666;
pub(super) const PRIVATE_FILE_MODE: u32 = FILE_MODE & !OTHER_USERS;

/// Returns the mode for a new file at `path`. The mode denies access to other users if the parent
/// directory does.
pub(super) fn inherited_mode(path: &Path) -> u32 {
    match path.parent().map(fs::metadata) {
        Some(Ok(directory)) if directory.permissions().mode() & OTHER_USERS == 0 => {
            PRIVATE_FILE_MODE
        }
        _ => FILE_MODE,
    }
}

/// Creates a directory that other users cannot access. Missing parents get the usual mode, because
/// they may later hold the directories of other users.
pub(super) fn create_private_directory(path: &Path) -> io::Result<()> {
    let create = || DirBuilder::new().mode(0o777 & !OTHER_USERS).create(path);
    let created = match (create(), path.parent()) {
        (Err(error), Some(parent)) if error.kind() == io::ErrorKind::NotFound => {
            fs::create_dir_all(parent).and_then(|()| create())
        }
        (created, _) => created,
    };
    match created {
        Err(_) if path.is_dir() || path.as_os_str().is_empty() => Ok(()),
        created => created,
    }
}

pub(super) fn make_private(path: &Path) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    let mode = metadata.permissions().mode() & 0o7777;
    if mode & OTHER_USERS != 0 {
        fs::set_permissions(path, Permissions::from_mode(mode & !OTHER_USERS))?;
    }
    for entry in fs::read_dir(path).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| !kind.is_symlink()) {
            // Ignore errors. The entry may belong to another user, and its private parent directory
            // protects it anyway.
            let _ = make_private(&entry.path());
        }
    }
    Ok(())
}
