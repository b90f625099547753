//! Raises the process's limit of open files, and divides that limit between files and connections.

use std::num::NonZeroUsize;
use std::os::fd::RawFd;

use rustix::process::{Resource, getrlimit};

/// The value that replaces an infinite limit. It exceeds a node's needs, but bounds the table.
const UNLIMITED: u64 = 1 << 20;

/// Raises the soft limit, and returns the resulting limit. A failure only causes a warning.
pub fn raise_limit() -> u64 {
    if let Err(error) = net::descriptor_limit::raise() {
        tracing::warn!("raise the limit of open files: {error}");
    }
    let after = getrlimit(Resource::Nofile).current;
    after.map_or(UNLIMITED, |limit| limit.min(UNLIMITED))
}

/// Grows the process's table of descriptors in advance. Call this before other threads start.
///
/// Linux doubles the table when it is full. In a process with several threads, each doubling blocks
/// every `open` and `accept` for a grace period of the kernel, which takes tens of milliseconds.
pub fn reserve_table(limit: u64) {
    /// The kernel needs 8 bytes for each entry.
    const RESERVED_MAX: u64 = 1 << 16;
    let highest = limit.min(RESERVED_MAX).saturating_sub(1) as RawFd;
    // The table keeps its size when the copy is closed. After a failure, it grows when needed.
    drop(rustix::io::fcntl_dupfd_cloexec(std::io::stderr(), highest));
}

/// The maximum number of descriptors that are reserved for listeners, locks and briefly open files.
const RESERVE_MAX: u64 = 64;

/// The division of the limit between the files that stay open and the connections.
#[derive(Debug, Clone, Copy)]
pub struct Shares {
    pub files: NonZeroUsize,
    pub connections: usize,
}

impl Shares {
    /// Gives files half of the limit. If `max.connections` needs more than the rest, files get
    /// less, but at least a quarter. A value that would leave less, such as the default, is
    /// ignored.
    pub fn new(limit: u64, connections_max: u32) -> Self {
        let reserve = (limit / 8).min(RESERVE_MAX);
        let left = (limit - reserve).saturating_sub(connections_max.into());
        let files = if (limit / 4..limit / 2).contains(&left) { left } else { limit / 2 };
        let [files, connections] =
            [files, limit - reserve - files].map(|it| usize::try_from(it).unwrap_or(usize::MAX));
        Self { files: NonZeroUsize::new(files).unwrap_or(NonZeroUsize::MIN), connections }
    }

    /// A warning if `max.connections` is set, and the open-file limit does not allow that many.
    pub fn shortfall(self, connections_max: u32) -> Option<String> {
        let is_short =
            connections_max < i32::MAX as u32 && self.connections < connections_max as usize;
        is_short.then(|| {
            format!(
                "max.connections={connections_max} leaves too few open files for logs, so the node \
                 accepts {} connections; raise the open-file limit (LimitNOFILE, ulimit -n)",
                self.connections
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(not(feature = "portable"))]
    fn the_limit_is_raised_as_far_as_it_goes() {
        let maximum = getrlimit(Resource::Nofile).maximum;
        let limit = raise_limit();
        assert_eq!(getrlimit(Resource::Nofile).current, maximum);
        assert_eq!(limit, maximum.unwrap_or(UNLIMITED).min(UNLIMITED));
    }

    fn shares(limit: u64, connections_max: u32) -> (usize, usize) {
        let shares = Shares::new(limit, connections_max);
        (shares.files.get(), shares.connections)
    }

    #[test]
    fn files_get_half_and_connections_the_rest_but_for_a_reserve() {
        assert_eq!([1024, 40, 1].map(|it| shares(it, u32::MAX)), [(512, 448), (20, 15), (1, 1)]);
    }

    #[test]
    fn max_connections_may_take_all_but_a_quarter() {
        let expected = [(512, 448), (511, 449), (256, 704), (512, 448)];
        assert_eq!([10, 449, 704, 705].map(|it| shares(1024, it)), expected);
    }

    #[test]
    fn a_setting_that_the_limit_does_not_allow_is_reported() {
        let shortfall = |it| Shares::new(1024, it).shortfall(it);
        assert_eq!([10, 704, i32::MAX as u32].map(shortfall), [None, None, None]);
        assert!(shortfall(705).unwrap().contains("accepts 448 connections"));
    }
}
