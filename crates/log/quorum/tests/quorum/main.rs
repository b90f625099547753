//! The quorum over a simulated disk: its files byte for byte, its life, and its life when the power
//! is cut at every operation.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "helpers of tests may fail like tests")]

mod checkpoints;
mod controllers;
mod crash;
mod damage;
mod files;
mod follower_crash;
mod life;
mod location;
mod lost_files;
mod node;
mod other_log;
mod quorum_state;
mod snapshots;
mod storms;
mod voters;

use std::time::Duration;

use tokio::time::timeout;

/// Runs a future as one process in virtual time; whatever it has spawned ends with it.
fn run<T>(future: impl Future<Output = T>) -> T {
    run_until_stuck(future).expect("a disk in memory does not wait")
}

/// The same for a process that may wait for ever; none if it does.
fn run_until_stuck<T>(future: impl Future<Output = T>) -> Option<T> {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async { timeout(Duration::from_secs(3600), future).await.ok() })
}
