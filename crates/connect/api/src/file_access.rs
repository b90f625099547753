//! The files that a connector may open when its configuration names them.
//!
//! Invariants:
//! - Files are compared by their identity too, so no link, mount or spelling hides a secret.
//! - A file is checked again when it is open, so a link that changes in between gains nothing.
//! - No error shows the path, which a config provider may have supplied.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf, absolute};

use crate::platform;

/// The limits of Linux.
const PATH_BYTES_MAX: usize = 4096;
const LINK_COUNT_MAX: usize = 40;

/// A worker's rules for files. The default has no secrets, and allows all directories.
#[derive(Debug, Clone, Default)]
pub struct FileAccess {
    allowed: Option<Vec<PathBuf>>,
    secrets: Vec<PathBuf>,
}

/// A file or directory, which need not exist.
struct Place {
    path: PathBuf,
    /// The device and the inode.
    id: Option<(u64, u64)>,
}

impl FileAccess {
    /// Allows only what is in `allowed`, if that is set, and never `secrets`. Both have files and
    /// directories. An allowed path is an exception to a secret directory that contains it.
    pub const fn new(allowed: Option<Vec<PathBuf>>, secrets: Vec<PathBuf>) -> Self {
        Self { allowed, secrets }
    }

    /// Fails if the worker allows no file at all, which also excludes standard input and output.
    pub fn check_enabled(&self) -> io::Result<()> {
        match self.allowed.as_deref() {
            Some([]) => Err(denied("the worker has klamm.file.allowed.paths=none")),
            _ => Ok(()),
        }
    }

    /// Fails unless a connector may read and write this file, which need not exist.
    pub fn check(&self, path: &Path) -> io::Result<()> {
        let real = resolve(path)?;
        let metadata = fs::metadata(path).or_else(|_| fs::metadata(&real));
        self.check_place(path, Place::new(real, metadata))
    }

    /// Opens a file that passes [`Self::check`].
    pub fn open(&self, path: &Path, options: &OpenOptions) -> io::Result<File> {
        self.check(path)?;
        let file = options.open(path)?;
        // A pipe has no path.
        let real = platform::path_of(&file).filter(|real| real.is_absolute());
        let real = real.map_or_else(|| resolve(path), Ok)?;
        self.check_place(path, Place::new(real, file.metadata()))?;
        Ok(file)
    }

    fn check_place(&self, named: &Path, file: Place) -> io::Result<()> {
        self.check_enabled()?;
        let is_of_process = platform::reveals_process(&file.path);
        let mut places = Vec::from_iter(file.path.ancestors().skip(1).map(Place::at));
        places.push(file);
        let allowed = self.allowed.iter().flatten().filter_map(|path| Place::resolved(path));
        let allowed = Vec::from_iter(allowed.filter(|it| it.is_among(&places)));
        if self.allowed.is_some() && allowed.is_empty() {
            return Err(denied("the file is outside the worker's klamm.file.allowed.paths"));
        }
        // A link may lead out of a secret directory.
        places.extend(absolute(named)?.ancestors().skip(1).map(Place::at));
        let is_secret = |secret: Place| match fs::read_dir(&secret.path) {
            Ok(_) if allowed.iter().any(|it| it.path.starts_with(&secret.path)) => false,
            Ok(entries) => {
                let mut entries = entries.flatten().map(|entry| Place::at(&entry.path()));
                secret.is_among(&places) || entries.any(|entry| entry.is_among(&places))
            }
            Err(_) => secret.is_among(&places),
        };
        // A device such as /dev/null holds nothing, even if it serves as a configuration file.
        let is_stored = |path: &&PathBuf| path.is_file() || path.is_dir() || !path.exists();
        let secrets = self.secrets.iter().filter(is_stored);
        if is_of_process || secrets.filter_map(|path| Place::resolved(path)).any(is_secret) {
            return Err(denied("the file is among the worker's own configuration and secrets"));
        }
        Ok(())
    }
}

impl Place {
    fn new(path: PathBuf, metadata: io::Result<Metadata>) -> Self {
        Self { path, id: metadata.ok().map(|it| (it.dev(), it.ino())) }
    }

    fn at(path: &Path) -> Self {
        Self::new(path.to_owned(), fs::metadata(path))
    }

    fn resolved(path: &Path) -> Option<Self> {
        Some(Self::at(&resolve(path).ok()?))
    }

    fn is_among(&self, places: &[Self]) -> bool {
        places.iter().any(|it| it.path == self.path || (it.id.is_some() && it.id == self.id))
    }
}

/// The absolute path without links. Unlike `fs::canonicalize`, it accepts a missing file, and
/// follows a link to one, as its creation would.
fn resolve(path: &Path) -> io::Result<PathBuf> {
    if path.as_os_str().len() > PATH_BYTES_MAX {
        return Err(io::Error::new(ErrorKind::InvalidInput, "the path is too long"));
    }
    let (mut real, mut rest, mut link_count) = (PathBuf::new(), absolute(path)?, 0);
    while link_count <= LINK_COUNT_MAX {
        let mut components = rest.components();
        match components.next() {
            None => return Ok(real),
            Some(Component::CurDir) => {}
            Some(Component::ParentDir) => _ = real.pop(),
            Some(component) => real.push(component),
        }
        rest = match fs::read_link(&real) {
            Ok(target) => {
                link_count += 1;
                real.pop();
                target.join(components.as_path())
            }
            Err(_) => components.as_path().to_owned(),
        };
    }
    Err(io::Error::new(ErrorKind::InvalidInput, "the path has too many symbolic links"))
}

fn denied(reason: &'static str) -> io::Error {
    io::Error::new(ErrorKind::PermissionDenied, reason)
}
