//! Chooses the maximum size of the next fetch from each node. This module does no I/O.
//!
//! A response that a slow link cannot carry within `request.timeout.ms` would time out on every
//! retry. So, unlike in Kafka's consumer, a timeout lowers the size, and fast responses restore it.

use std::collections::BTreeMap;
use std::time::Duration;

const BYTES_MIN: i32 = 64 * 1024;
/// Large, because each step costs a timeout.
const DIVISOR: i32 = 8;

pub(super) struct FetchLimits {
    /// `fetch.max.bytes`.
    bytes_max: i32,
    timeout: Duration,
    lowered: BTreeMap<i32, i32>,
}

impl FetchLimits {
    pub(super) const fn new(bytes_max: i32, timeout: Duration) -> Self {
        Self { bytes_max, timeout, lowered: BTreeMap::new() }
    }

    pub(super) fn bytes(&self, node: i32) -> i32 {
        self.lowered.get(&node).map_or(self.bytes_max, |bytes| self.bytes_max.min(*bytes))
    }

    pub(super) fn on_timeout(&mut self, node: i32) {
        self.lowered.insert(node, BYTES_MIN.max(self.bytes(node) / DIVISOR));
    }

    /// After a response within a quarter of the timeout, twice its size is safe.
    pub(super) fn on_response(&mut self, node: i32, bytes: usize, latency: Duration) {
        if let Some(limit) = self.lowered.get_mut(&node)
            && latency <= self.timeout / 4
        {
            *limit = i32::try_from(2 * bytes).unwrap_or(i32::MAX).max(*limit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_lowers_the_limit_of_its_node_until_large_responses_are_fast() {
        let mut limits = FetchLimits::new(8 << 20, Duration::from_secs(30));
        limits.on_timeout(1);
        limits.on_response(1, 100, Duration::ZERO);
        limits.on_response(1, 1 << 20, Duration::from_secs(20));
        assert_eq!([limits.bytes(1), limits.bytes(2)], [1 << 20, 8 << 20]);
        (0..20).for_each(|_| limits.on_timeout(1));
        assert_eq!(limits.bytes(1), BYTES_MIN);
        (0..20).for_each(|_| limits.on_response(1, limits.bytes(1) as usize, Duration::ZERO));
        assert_eq!(limits.bytes(1), 8 << 20);
    }
}
