//! The error type of disk operations, which names the operation and the path that failed.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::io::Errno;

/// A failed disk operation.
#[derive(Debug, Clone)]
pub struct DiskError {
    operation: &'static str,
    path: PathBuf,
    kind: DiskErrorKind,
    source: Option<Arc<io::Error>>,
}

/// The categories of disk errors that callers handle differently.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskErrorKind {
    /// The file or directory does not exist.
    NotFound,
    /// The file or directory already exists.
    AlreadyExists,
    /// A resource is temporarily exhausted: the disk is full, a quota is reached, or there are no
    /// free file descriptors.
    NoSpace,
    /// The process lacks the permission for the operation.
    PermissionDenied,
    /// The file is already locked, by another process or by this process.
    Locked,
    /// The file exceeds the size limit of its type or of the file system.
    TooLarge,
    /// The file system cannot perform this rename, as overlayfs cannot rename a directory from a
    /// lower layer.
    CrossesDevices,
    /// Any other error occurred, and the disk must be treated as broken.
    Failed,
}

impl DiskError {
    /// Creates an error of the given kind that has no underlying operating system error.
    pub fn new(operation: &'static str, path: &Path, kind: DiskErrorKind) -> Self {
        Self { operation, path: path.to_owned(), kind, source: None }
    }

    /// Wraps an operating system error, and derives the error kind from it.
    pub fn from_system(operation: &'static str, path: &Path, source: io::Error) -> Self {
        let kind = match source.kind() {
            _ if lacks_descriptors(&source) => DiskErrorKind::NoSpace,
            io::ErrorKind::NotFound => DiskErrorKind::NotFound,
            io::ErrorKind::AlreadyExists => DiskErrorKind::AlreadyExists,
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => DiskErrorKind::NoSpace,
            io::ErrorKind::PermissionDenied => DiskErrorKind::PermissionDenied,
            io::ErrorKind::FileTooLarge => DiskErrorKind::TooLarge,
            io::ErrorKind::CrossesDevices => DiskErrorKind::CrossesDevices,
            _ => DiskErrorKind::Failed,
        };
        Self { operation, path: path.to_owned(), kind, source: Some(Arc::new(source)) }
    }

    /// Returns the category of this error.
    pub const fn kind(&self) -> DiskErrorKind {
        self.kind
    }

    /// Returns true if the file system is full or the user's quota is exhausted, as opposed to a
    /// lack of file descriptors.
    pub fn is_disk_full(&self) -> bool {
        let source = self.source.as_deref();
        self.kind == DiskErrorKind::NoSpace && !source.is_some_and(lacks_descriptors)
    }

    /// Returns true if a directory could not be removed because a file in it is still open. NFS
    /// keeps such a file under a hidden name until the file is closed.
    pub(crate) fn is_busy(&self) -> bool {
        use io::ErrorKind::{DirectoryNotEmpty, ResourceBusy};
        self.source.as_ref().is_some_and(|it| matches!(it.kind(), DirectoryNotEmpty | ResourceBusy))
    }

    /// Returns the path of the file or directory on which the operation failed.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// Returns true if the error means that the process or the system has run out of file descriptors.
pub(super) fn lacks_descriptors(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

impl fmt::Display for DiskError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}: ", self.operation, self.path.display())?;
        match &self.source {
            Some(source) => write!(formatter, "{source}"),
            None => formatter.write_str(match self.kind {
                DiskErrorKind::NotFound => "not found",
                DiskErrorKind::AlreadyExists => "exists already",
                DiskErrorKind::NoSpace => "no space left",
                DiskErrorKind::PermissionDenied => "permission denied",
                DiskErrorKind::Locked => "locked by another process",
                DiskErrorKind::TooLarge => "too large for a file of this type",
                DiskErrorKind::CrossesDevices => "not on the same file system",
                DiskErrorKind::Failed => "the disk failed",
            }),
        }
    }
}

impl std::error::Error for DiskError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.source.as_deref().map(|source| source as _)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_the_system_map_to_kinds() {
        let numbers = [
            (2, DiskErrorKind::NotFound),
            (5, DiskErrorKind::Failed),
            (13, DiskErrorKind::PermissionDenied),
            (17, DiskErrorKind::AlreadyExists),
            (18, DiskErrorKind::CrossesDevices),
            (23, DiskErrorKind::NoSpace),
            (24, DiskErrorKind::NoSpace),
            (27, DiskErrorKind::TooLarge),
            (28, DiskErrorKind::NoSpace),
            (122, DiskErrorKind::NoSpace),
        ];
        for (number, kind) in numbers {
            let source = io::Error::from_raw_os_error(number);
            let error = DiskError::from_system("write", Path::new("a"), source);
            assert_eq!(error.kind(), kind, "{error}");
        }
    }

    #[test]
    fn exhausted_descriptors_are_not_a_full_disk() {
        let is_disk_full = |errno: Errno| {
            let source = io::Error::from_raw_os_error(errno.raw_os_error());
            DiskError::from_system("open", Path::new("a"), source).is_disk_full()
        };
        assert_eq!([Errno::MFILE, Errno::NFILE].map(is_disk_full), [false, false]);
        assert_eq!([Errno::NOSPC, Errno::DQUOT].map(is_disk_full), [true, true]);
    }
}
