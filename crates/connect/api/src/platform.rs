//! The files in which Linux describes processes. Other systems have none of them.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

/// The location of an open file, whatever has happened to the path that opened it.
pub(crate) fn path_of(file: &File) -> Option<PathBuf> {
    fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok()
}

/// Whether a path without links has the arguments, the environment or the memory of a process.
pub(crate) fn reveals_process(path: &Path) -> bool {
    path.starts_with("/proc") && ["cmdline", "environ", "mem"].iter().any(|it| path.ends_with(it))
}
