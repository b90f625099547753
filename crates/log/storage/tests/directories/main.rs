//! Tests of the log directories of a node, on a disk in memory that crashes and fails, and on the
//! real one.

#![expect(clippy::unwrap_used, reason = "a test, and what it is made of, fails by panicking")]

mod case;
mod crash;
mod failures;
mod left_behind;
mod lost_logs;
mod moves;
mod node;
mod partitions;
mod real;
mod start;
mod upkeep;

use std::sync::Arc;

use storage::disk::Disk;
use storage::disk::simulated::{SimulatedDisk, poll_once};

fn disk() -> (Arc<SimulatedDisk>, Arc<dyn Disk>) {
    let simulated = Arc::new(SimulatedDisk::new(1));
    (simulated.clone(), simulated)
}

/// Runs what never waits.
fn run<T>(future: impl Future<Output = T>) -> T {
    poll_once(future).expect("nothing holds a lock and the disk is not stalled")
}

/// Runs a future that needs a runtime.
fn finish<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}
