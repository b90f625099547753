//! Deterministic simulation tests of Klamm. The production code of a node runs on a simulated disk,
//! an in-memory network and virtual time. Simulated clients send Kafka requests while faults are
//! injected, and checkers verify the results. The crate is used only in development.
//!
//! Start with [`run`], which simulates a single node through several "lives". A life lasts from one
//! start of the node until its stop or crash:
//!
//! ```text
//! seed ─> several lives: start ─> check the data ─> workload under faults ─> stop or crash
//!      ─> a life without faults ─> a final life that reads back all data
//! ```
//!
//! [`run_cluster`] simulates a cluster of whole nodes. The `cluster::application` module runs
//! applications such as `klamm-streams` and share consumers against whole nodes. [`run_cores`]
//! simulates only the I/O-free state machines of several brokers and controllers, so a run takes
//! just milliseconds.
//!
//! Invariants:
//! - Everything is derived from the seed, so the same seed always gives the same hash of the run's
//!   events.
//! - The checkers for whole nodes observe only the protocol and the disk, never a node's internal
//!   state.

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
pub use cluster::balancer::{Counters as BalancerCounters, run_balancer};
pub use cluster::{run_cluster, run_cluster_with_failing_disks, run_cluster_with_latency};
pub use cores::{CoresCounters, CoresOutcome, run_cores};
pub use counters::Counters;
pub use history::Violation;
pub use simulation::{Outcome, run, run_power_cuts};
