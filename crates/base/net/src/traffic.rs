//! Counts the requests and responses of a group of outgoing connections.

use std::sync::atomic::{AtomicU64, Ordering};

/// The totals of all connections that one [`crate::connector::Connector`] has opened. The sizes
/// include each frame's length prefix, and exclude the overhead of TLS.
#[derive(Debug, Default)]
pub struct Traffic {
    pub requests: Frames,
    pub responses: Frames,
}

/// The number and the total size of frames in one direction.
#[derive(Debug, Default)]
pub struct Frames {
    count: AtomicU64,
    bytes: AtomicU64,
}

impl Frames {
    pub(crate) fn add(&self, bytes: usize) {
        self.count.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}
