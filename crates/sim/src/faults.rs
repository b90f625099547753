//! The faults while a node lives: one after the other, some at the same time.

use crate::checker::SharedChecker;
use crate::clients::{CLIENTS, ClientParts, NODE};
use crate::random::{between, happens};
use broker::node::Node;
use context::random::Random;
use net::transport::memory::{MemoryFaults, MemoryNetwork};
use std::sync::Arc;
use std::time::Duration;
use storage::disk::simulated::SimulatedDisk;

/// The faults of one life.
pub(crate) struct Faults {
    disk: Arc<SimulatedDisk>,
    network: MemoryNetwork,
    checker: SharedChecker,
    random: Random,
    /// Whether the disk is stalled.
    stalled: bool,
    full: bool,
}

/// A network with short delays.
pub(crate) fn calm() -> MemoryFaults {
    MemoryFaults {
        delay_min: Duration::from_micros(50),
        delay_max: Duration::from_millis(2),
        ..MemoryFaults::default()
    }
}

/// A network with long delays that loses connections.
pub(crate) fn slow(random: &Random) -> MemoryFaults {
    MemoryFaults {
        delay_min: Duration::ZERO,
        delay_max: Duration::from_millis(between(random, 1, 200)),
        resets_per_million_writes: [0, 5_000][random.below(2)],
        window_bytes: [2_000, 64 << 10][random.below(2)],
    }
}

/// Has the controller give up its lead.
pub(crate) async fn resign(node: &Node, checker: &SharedChecker) {
    {
        let mut checker = checker.lock();
        checker.record("faults", "controller resigns");
        checker.counters.resignations += 1;
    }
    node.resign_controller().await;
}

impl Faults {
    pub(crate) fn new(disk: &Arc<SimulatedDisk>, parts: &ClientParts) -> Self {
        let checker = parts.checker.clone();
        Self {
            disk: Arc::clone(disk),
            network: parts.network.clone(),
            checker,
            random: parts.random("faults"),
            stalled: false,
            full: false,
        }
    }

    /// Starts or ends one fault.
    pub(crate) async fn step(&mut self, node: &Node) {
        match self.random.below(9) {
            0 | 1 => self.stall_or_resume(),
            2 => self.fill_or_free(),
            3 => self.reset(),
            4 => self.hold(),
            5 => self.network.release(NODE, CLIENTS),
            6 => self.slow_down(),
            7 => resign(node, &self.checker).await,
            _ => {
                self.network.release(CLIENTS, NODE);
                self.network.set_faults(calm());
            }
        }
    }

    /// Ends all faults.
    pub(crate) fn heal(&mut self) {
        self.checker.lock().record("faults", "heal");
        self.disk.set_capacity(None);
        self.disk.resume();
        (self.stalled, self.full) = (false, false);
        self.network.release(NODE, CLIENTS);
        self.network.release(CLIENTS, NODE);
        self.network.set_faults(calm());
    }

    fn stall_or_resume(&mut self) {
        self.stalled = !self.stalled;
        self.checker.lock().record("faults", &format!("disk stalled: {}", self.stalled));
        if self.stalled {
            self.checker.lock().counters.disk_stalls += 1;
            self.disk.stall();
        } else {
            self.disk.resume();
        }
    }

    fn fill_or_free(&mut self) {
        self.full = !self.full;
        self.checker.lock().record("faults", &format!("disk full: {}", self.full));
        if self.full {
            self.checker.lock().counters.disk_fills += 1;
            self.disk.set_capacity(Some(0));
        } else {
            self.disk.set_capacity(None);
        }
    }

    fn reset(&self) {
        let mut checker = self.checker.lock();
        checker.record("faults", "connections reset");
        checker.counters.resets += 1;
        self.network.reset(CLIENTS, NODE);
    }

    fn hold(&self) {
        let (from, to) = match happens(&self.random, 50) {
            true => (NODE, CLIENTS),
            false => (CLIENTS, NODE),
        };
        let mut checker = self.checker.lock();
        checker.record("faults", &format!("{from} to {to} held up"));
        checker.counters.holds += 1;
        self.network.hold(from, to);
    }

    fn slow_down(&self) {
        let faults = slow(&self.random);
        let mut checker = self.checker.lock();
        checker.record("faults", &format!("network slow: {:?}", faults.delay_max));
        checker.counters.slow_networks += 1;
        self.network.set_faults(faults);
    }
}
