//! Simulation of whole nodes: the production code of a broker over a simulated disk, a network in
//! memory and virtual time, with clients that speak the protocol, faults, and checkers.
//!
//! ```text
//! seed ─> lives: start ─> audit ─> workload under faults ─> clean stop, kill or power loss
//!      ─> a life without faults ─> one more, to read everything
//! ```
//!
//! `cores` simulates the pure cores of several brokers and controllers together, without the node
//! around them, in milliseconds. `cluster::application` runs `klamm-streams` and share
//! consumers on whole nodes.
//!
//! Invariants:
//! - Everything derives from the seed; the same seed gives the same hash.
//! - The checkers of nodes know the protocol and the disk, and nothing of the node's inside.

#![forbid(unsafe_code)]

#[macro_use]
mod counters;

mod checker;
mod clients;
mod cluster;
mod cores;
mod faults;
mod files;
mod history;
mod life;
mod panics;
mod random;
mod simulation;
mod value;
mod workload;
mod world;

pub use cluster::application::{
    Host, QueueCounters, RegistryCounters, StreamsCounters, StreamsOutcome, Testbed, TierCounters,
    run_degraded, run_queue, run_registry, run_streams, run_testbed, run_tier,
};
pub use cluster::{run_cluster, run_cluster_with_failing_disks, run_cluster_with_latency};
pub use cores::{CoresCounters, CoresOutcome, run_cores};
pub use counters::Counters;
pub use history::Violation;
pub use simulation::{Outcome, run};
