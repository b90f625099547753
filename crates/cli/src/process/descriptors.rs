//! Number of files and connections that the operating system lets the process have open.

use std::num::NonZeroUsize;

use rustix::process::{Resource, getrlimit};

/// The released name of this logger.
const LOG_TARGET: &str = "klamm::server::descriptors";

/// Stands for no limit: more than a node needs, and a bounded table.
const UNLIMITED: u64 = 1 << 20;

/// Raises the soft limit and returns it. A refusal leaves it.
pub(crate) fn raise_limit() -> u64 {
    if let Err(error) = net::descriptor_limit::raise() {
        tracing::warn!(target: LOG_TARGET, "raise the limit of open files: {error}");
    }
    let after = getrlimit(Resource::Nofile).current;
    after.map_or(UNLIMITED, |limit| limit.min(UNLIMITED))
}

/// So many are kept for everything else: listeners, locks, files that are open for a moment.
const RESERVE_MAX: u64 = 64;

/// Number of files that the disk may keep open for later use: half, for the rest is connections.
pub(crate) fn for_disk(limit: u64) -> NonZeroUsize {
    let half = usize::try_from(limit / 2).unwrap_or(usize::MAX);
    NonZeroUsize::new(half).unwrap_or(NonZeroUsize::MIN)
}

/// Number of connections that leaves the disk a descriptor at all times: the other half, but for a
/// reserve.
pub(crate) fn for_connections(limit: u64) -> usize {
    let reserve = (limit / 8).min(RESERVE_MAX);
    usize::try_from(limit / 2 - reserve).unwrap_or(usize::MAX)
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

    #[test]
    fn half_is_for_the_disk_and_never_nothing() {
        assert_eq!(for_disk(1024).get(), 512);
        assert_eq!(for_disk(1).get(), 1);
    }

    #[test]
    fn connections_leave_something_for_everything_else() {
        assert_eq!(for_connections(1024), 448);
        assert_eq!(for_connections(40), 15);
    }
}
