//! Chooses a data directory among those of the other images, and checks that it can be used.
//!
//! Invariant: a directory that cannot be listed is never taken for an empty one.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Result, bail};

use super::environment::Environment;
use crate::container::machine::{Machine, is_absent};
use crate::platform::MOUNT_TABLE;

/// The candidate with data, or else the first on a volume, or else the first.
pub(super) fn choose<'a>(
    machine: &dyn Machine,
    candidates: &[&'a str],
    variable: &str,
) -> Result<&'a str> {
    let used = Vec::from_iter(candidates.iter().filter(|it| has_data(machine, it)));
    match used[..] {
        [] => Ok(candidates.iter().find(|it| is_on_volume(machine, it)).unwrap_or(&candidates[0])),
        [only] => Ok(only),
        [first, second, ..] => {
            bail!("both {first} and {second} have data; set {variable} to the directory to use")
        }
    }
}

/// Fails unless the directory can be written or created, and warns unless it is on a volume.
pub(super) fn check(environment: &mut Environment<'_>, directory: &str) -> Result<()> {
    let (machine, path) = (environment.machine, Path::new(directory));
    if let Some(existing) = path.ancestors().find(|it| machine.owner(it).is_ok()) {
        check_writable(machine, existing, directory)?;
    }
    // A directory that everybody can write may still hold the files of another user.
    for name in machine.list(path).unwrap_or_default() {
        if [".lock", quorum::METADATA_DIRECTORY, "klamm"].contains(&name.as_str()) {
            check_writable(machine, &path.join(name), directory)?;
        }
    }
    if path.is_absolute() && !is_on_volume(machine, directory) {
        environment.warnings.push(format!(
            "{directory} is not on a volume: its data is lost when the container is removed"
        ));
    }
    Ok(())
}

pub(super) fn has_data(machine: &dyn Machine, directory: &str) -> bool {
    let is_data = |name: &String| !name.starts_with('.') && name != "lost+found" && name != "myid";
    match machine.list(Path::new(directory)) {
        Ok(names) => names.iter().any(is_data),
        Err(error) => !is_absent(&error),
    }
}

/// Whether the directory is on a mount other than the container's root and a tmpfs.
pub(super) fn is_on_volume(machine: &dyn Machine, directory: &str) -> bool {
    let table = machine.read_text(Path::new(MOUNT_TABLE)).unwrap_or_default();
    let mounts = table.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((fields.next()?.replace("\\040", " "), fields.next()?))
    });
    let above = mounts.filter(|(point, _)| Path::new(directory).starts_with(point));
    let nearest = above.max_by_key(|(point, _)| point.len());
    nearest.is_some_and(|(point, kind)| point != "/" && kind != "tmpfs")
}

fn check_writable(machine: &dyn Machine, path: &Path, directory: &str) -> Result<()> {
    let problem = match machine.check_writable(path).map_err(|error| error.kind()) {
        Err(ErrorKind::ReadOnlyFilesystem) => {
            "the file system is read-only; mount a writable volume there".to_owned()
        }
        Err(ErrorKind::PermissionDenied) => {
            let (path, owner) = (path.display(), machine.owner(path)?);
            format!(
                "{path} belongs to {owner}, and this user cannot write to it; run the container \
                 with --user {owner}, or give its user a volume there (chown, or fsGroup in \
                 Kubernetes)"
            )
        }
        // The server reports other failures.
        _ => return Ok(()),
    };
    bail!("use data directory {directory}: {problem}")
}
