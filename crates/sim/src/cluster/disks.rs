//! The disk profile: volumes decay, hang, or are replaced, one fault per phase.
//!
//! Invariant: each fault leaves an intact copy of every committed record, so the cluster must
//! recover all of them on all replicas without an operator.

use super::layout::{BROKERS, Layout};
use super::{Cluster, recovery};
use crate::faults::calm;
use crate::random::{self, between};
use context::random::Random;
use net::transport::memory::MemoryFaults;
use std::time::Duration;
use tokio::time::sleep;

const PROPERTIES: &str = "klamm.scrub.interval.ms=10000\n";
const LOAD_MS_MAX: u64 = 8_000;
/// Long enough for a broker whose metadata log hangs to be fenced.
const HANG_MS_MAX: u64 = 45_000;

#[derive(Debug, Clone, Copy)]
enum VolumeFault {
    Hang,
    /// The volume is lost while replication is limited by a slow, narrow link.
    Empty,
    RollBack,
    /// All brokers are killed, and one of them returns from a snapshot.
    RollBackInOutage,
}

/// Consecutive seeds and phases take turns.
const FAULTS: [VolumeFault; 4] =
    [VolumeFault::Hang, VolumeFault::Empty, VolumeFault::RollBack, VolumeFault::RollBackInOutage];

impl Cluster {
    /// # Errors
    /// When the cluster does not start, recover or stop in time.
    pub(super) async fn live_with_failing_disks(&mut self, phase_count: u32) -> Result<(), String> {
        self.machines.configure(PROPERTIES);
        self.start().await?;
        let random = random::stream(self.parts.seed, "disk faults");
        let faults = FAULTS.iter().cycle().skip(self.parts.seed as usize % FAULTS.len());
        for fault in faults.take(phase_count as usize) {
            let clients = self.workload.spawn(&self.parts);
            self.inject(*fault, &random).await;
            self.end_phase(clients).await?;
            if self.is_broken() {
                break;
            }
            self.decay(&random).await?;
            recovery::wait(&self.parts, &mut self.machines).await?;
            self.audit().await;
        }
        self.stop().await
    }

    async fn inject(&mut self, fault: VolumeFault, random: &Random) {
        let wait = |max_ms| sleep(Duration::from_millis(between(random, 0, max_ms)));
        let id = BROKERS[random.below(BROKERS.len())];
        wait(LOAD_MS_MAX).await;
        self.parts.record("faults", &format!("{fault:?} on {id}"));
        match fault {
            VolumeFault::Hang => {
                self.machines.disk(id).stall();
                wait(HANG_MS_MAX).await;
                self.machines.disk(id).resume();
                self.parts.checker.lock().counters.disk_stalls += 1;
            }
            VolumeFault::Empty => {
                self.parts.network.set_faults(narrow_link());
                self.machines.reset_connections();
                wait(2 * LOAD_MS_MAX).await;
                self.machines.empty_disk(self.layout, id).await;
                self.parts.network.set_faults(calm());
                self.machines.reset_connections();
            }
            VolumeFault::RollBack | VolumeFault::RollBackInOutage => {
                let snapshot = self.machines.disk(id).snapshot();
                wait(LOAD_MS_MAX).await;
                // A controller may return from a snapshot only while the others are running.
                if matches!((fault, self.layout), (VolumeFault::RollBackInOutage, Layout::Separate))
                {
                    BROKERS.into_iter().for_each(|id| self.machines.kill(id));
                }
                self.machines.replace_disk(id, snapshot);
            }
        }
        let mut brokers = BROKERS.to_vec();
        while !brokers.is_empty() {
            wait(LOAD_MS_MAX / 2).await;
            self.machines.start(brokers.swap_remove(random.below(brokers.len())));
        }
    }
}

/// A round trip of 200 ms, and 40 kB/s for each new connection.
fn narrow_link() -> MemoryFaults {
    let delay = Duration::from_millis(100);
    MemoryFaults { delay_min: delay, delay_max: delay, window_bytes: 4_000, ..calm() }
}
