//! Paths that exist only on Linux.

/// The mounts of a container, which always runs Linux. Elsewhere the file is missing.
pub(crate) const MOUNT_TABLE: &str = "/proc/self/mountinfo";
