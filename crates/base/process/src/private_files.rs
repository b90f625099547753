//! Files and folders that only their owner can read.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use anyhow::{Context, Result};

const FILE_MODE: u32 = 0o600;
const FOLDER_MODE: u32 = 0o700;

/// Creates a private folder. The parent folder must exist.
pub fn create_folder(path: &Path) -> Result<()> {
    let created = DirBuilder::new().mode(FOLDER_MODE).create(path);
    created.with_context(|| format!("create {}", path.display()))
}

/// Creates a folder unless it exists, in which case it keeps its mode. Missing parents get the
/// usual mode.
pub fn ensure_folder(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    DirBuilder::new().recursive(true).mode(FOLDER_MODE).create(path)
}

/// Removes the access of other users to an existing folder.
pub fn restrict_folder(path: &Path) -> Result<()> {
    let restricted = fs::set_permissions(path, Permissions::from_mode(FOLDER_MODE));
    restricted.with_context(|| format!("restrict the permissions of {}", path.display()))
}

/// Writes a file that does not exist yet.
pub fn create(path: &Path, text: &str) -> Result<()> {
    let file = File::options().write(true).create_new(true).mode(FILE_MODE).open(path);
    let written = file.and_then(|mut file| {
        file.write_all(text.as_bytes())?;
        file.sync_all()
    });
    written.with_context(|| format!("write {}", path.display()))
}
