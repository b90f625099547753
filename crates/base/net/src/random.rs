//! A generator of [`protocol::random`] that tasks can share. Its numbers are not for secrets.

use std::sync::atomic::{AtomicU64, Ordering};

use protocol::random::{GAMMA, mix};

/// A generator that tasks can share.
#[derive(Debug)]
pub struct Random(AtomicU64);

impl Random {
    pub const fn new(seed: u64) -> Self {
        Self(AtomicU64::new(seed))
    }

    /// The next number.
    pub fn number(&self) -> u64 {
        mix(self.0.fetch_add(GAMMA, Ordering::Relaxed).wrapping_add(GAMMA))
    }

    /// A number below `bound`, which is not 0.
    pub fn below(&self, bound: u64) -> u64 {
        self.number() % bound
    }
}
