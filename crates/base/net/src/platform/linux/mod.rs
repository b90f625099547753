//! Linux: `sendfile`, and its rules for addresses and descriptors.

mod send_file;

use rustix::process::Rlimit;
use std::net::SocketAddr;

pub(crate) use send_file::send_file;

/// Always false: Linux itself refuses an address that overlaps a listener's.
pub(crate) fn would_shadow_listener(_address: SocketAddr) -> bool {
    false
}

/// The highest usable soft limit of descriptors.
pub(crate) fn descriptors_max(limit: Rlimit) -> Option<u64> {
    limit.maximum
}
