//! The parts of a store in a directory that `object_store` lacks: private directories, and the
//! check that the directory's volume is mounted.
//!
//! A volume that is not mounted leaves a missing or empty directory, which looks like a new store.
//! Objects written there would be hidden by the mount, and the real objects would seem lost. Such a
//! directory is therefore refused if it lacks the folders of the caller's earlier uploads. Before
//! the first upload, it is refused if `/etc/fstab` puts it on a volume that is not mounted. Other
//! content proves nothing, because a mount point may have stray files.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use crate::platform::mount_tables;

/// Other users get no access. The umask decides about the group, through which brokers with
/// different user ids can share the directory.
const MODE: u32 = 0o770;
/// The file with which an operator confirms that an empty directory is the store.
const CONSENT_NAME: &str = "klamm-new-store";

/// Creates a directory and its missing parents durably, and without access for other users.
/// Directories that exist keep their mode.
///
/// # Errors
/// Fails if a directory cannot be created or synced.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    let is_missing = |it: &&Path| !it.as_os_str().is_empty() && !it.is_dir();
    let missing = Vec::from_iter(path.ancestors().take_while(is_missing));
    for directory in missing.into_iter().rev() {
        match DirBuilder::new().mode(MODE).create(directory) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists || !directory.is_dir() => {
                return Err(error);
            }
            _ => File::open(directory.join(".."))?.sync_all()?,
        }
    }
    Ok(())
}

/// Creates the root of a store unless its volume is known to be absent. Missing parents get the
/// usual mode, because they may later hold the directories of other users.
pub(crate) fn create_root(root: &Path, expected: &[String]) -> Result<(), String> {
    check_volume(root, expected)?;
    let created = root.parent().map_or(Ok(()), fs::create_dir_all);
    let created = created.and_then(|()| create_private_directory(root));
    created.map_err(|error| format!("create {}: {error}", root.display()))
}

/// Fails if the root has disappeared, or is only the place where the volume should be mounted.
pub(crate) fn check_root(root: &Path, expected: &[String]) -> Result<(), String> {
    check_volume(root, expected)?;
    root.metadata().map(drop).map_err(|error| format!("{}: {error}", root.display()))
}

fn check_volume(root: &Path, expected: &[String]) -> Result<(), String> {
    let shown = root.display();
    for name in expected.iter().map(String::as_str).chain([CONSENT_NAME]) {
        if root.join(name).try_exists().map_err(|error| format!("{shown}: {error}"))? {
            return Ok(());
        }
    }
    let absent_volume = || {
        let (declared, mounted) = mount_tables()?;
        absent_volume(&resolve(root), &declared, &mounted)
    };
    let reason = match expected {
        [_, ..] => "lacks the segments that the cluster has uploaded".to_owned(),
        [] => match absent_volume() {
            Some(point) => format!("needs the volume {} from /etc/fstab", point.display()),
            None => return Ok(()),
        },
    };
    Err(format!(
        "{shown} {reason}; mount the directory's volume, or create the file \
         {} if you want to start with an empty store",
        root.join(CONSENT_NAME).display()
    ))
}

/// Returns the innermost declared mount point of `path`, unless a volume is mounted there or
/// further inside. Both tables have the format of `/etc/fstab`. Their mount points are compared as
/// text, because looking at an unrelated volume could hang.
fn absent_volume(path: &Path, declared: &str, mounted: &str) -> Option<PathBuf> {
    let innermost = |table: &str| {
        let entries = table.lines().filter(|line| !line.trim_start().starts_with('#'));
        let points = entries.filter_map(|line| line.split_whitespace().nth(1));
        let points = points.map(|point| PathBuf::from(point.replace("\\040", " ")));
        // The root file system is always mounted, also where the table lacks it.
        points.filter(|point| path.starts_with(point) && point.parent().is_some()).max()
    };
    let mounted = innermost(mounted);
    innermost(declared).filter(|declared| Some(declared) > mounted.as_ref())
}

/// Resolves the symbolic links in the part of `path` that exists.
fn resolve(path: &Path) -> PathBuf {
    let resolved = path.ancestors().find_map(|ancestor| {
        Some(ancestor.canonicalize().ok()?.join(path.strip_prefix(ancestor).ok()?))
    });
    resolved.unwrap_or_else(|| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_innermost_declared_volume_must_be_mounted() {
        let declared = "# a /old nfs\nUUID=1 / ext4\nb /a ext4 nofail\nc:/x /a/my\\040nfs/ nfs\n\
                        /swap none swap\n";
        for (path, mounted, expected) in [
            ("/a/my nfs", "b /a ext4", Some("/a/my nfs")),
            ("/a/my nfs/tier", "b /a ext4", Some("/a/my nfs")),
            ("/a/my nfs/tier", "c:/x /a/my\\040nfs nfs", None),
            ("/a/tier", "", Some("/a")),
            ("/a/tier", "d /a/tier nfs", None),
            ("/ab/tier", "", None),
            ("/old/tier", "", None),
        ] {
            let absent = absent_volume(Path::new(path), declared, mounted);
            assert_eq!(absent, expected.map(PathBuf::from), "{path} with {mounted}");
        }
    }
}
