//! The network between brokers, controller and clients: messages are lost, late, doubled and
//! overtake each other, and one direction between two nodes can be cut.

use std::collections::BTreeMap;

use context::random::Random;
use protocol::ids::BrokerId;

use crate::random::{between, happens, stream};

/// The place of whichever controller is asked.
pub(super) const CONTROLLER: BrokerId = BrokerId(0);
/// The place of all clients.
pub(super) const CLIENTS: BrokerId = BrokerId(-1);

/// The part of what is sent in a direction that is cut which arrives after that.
const KEPT_PERCENT: usize = 30;

pub(super) struct Network {
    random: Random,
    /// Directions in which nothing arrives, and until when.
    cuts: BTreeMap<(BrokerId, BrokerId), u64>,
    loss_percent: usize,
    slow_percent: usize,
    pub(super) is_healed: bool,
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        let random = stream(seed, "network");
        Self {
            loss_percent: random.below(8),
            slow_percent: random.below(12),
            random,
            cuts: BTreeMap::new(),
            is_healed: false,
        }
    }

    pub(super) fn cut(&mut self, from: BrokerId, to: BrokerId, until_ms: u64) {
        let known = self.cuts.entry((from, to)).or_default();
        *known = until_ms.max(*known);
    }

    pub(super) fn heal(&mut self) {
        self.cuts.clear();
        self.is_healed = true;
    }

    /// The delays of the copies of a message that is sent now: none if it is lost.
    pub(super) fn delays_ms(&self, from: BrokerId, to: BrokerId, now_ms: u64) -> Vec<u64> {
        if self.is_healed {
            return vec![1];
        }
        if let Some(until_ms) = self.cuts.get(&(from, to)).filter(|until_ms| now_ms < **until_ms) {
            // A connection may hold on to it until it gets through.
            let is_kept = happens(&self.random, KEPT_PERCENT);
            return is_kept.then(|| until_ms - now_ms + self.delay_ms()).into_iter().collect();
        }
        if happens(&self.random, self.loss_percent) {
            return Vec::new();
        }
        let copy_count = if happens(&self.random, 4) { 2 } else { 1 };
        (0..copy_count).map(|_| self.delay_ms()).collect()
    }

    /// The delay of something that is sure to happen.
    pub(super) fn delay_ms(&self) -> u64 {
        if self.is_healed {
            return 1;
        }
        let longest_ms = if happens(&self.random, self.slow_percent) { 200 } else { 8 };
        between(&self.random, 1, longest_ms)
    }
}
