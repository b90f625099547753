//! Simulation of the cores: the real controller, and the real partitions and group coordinators of
//! three to five brokers, without the shells that run them in production.
//!
//! ```text
//!   clients, administrator          faults
//!            │                        │
//!            v                        v
//!   brokers: replica, coordinator ──network──> controllers: metadata::controller
//!            ^                                            │
//!            └───────── images, late and out of step ─────┘ quorum, which keeps what is committed
//! ```
//!
//! One queue of events in virtual time runs everything; a run takes milliseconds. What the shells
//! have to do, such as carrying out effects in order, is done here in its shortest form.
//!
//! Invariants:
//! - Everything derives from the seed; the same seed gives the same hash.
//! - The guarantees are in `invariants`, one file each, and look at what cores decide and at the
//!   records on disks.

mod admin;
mod broker;
mod clients;
mod contents;
mod control;
mod controller;
mod counters;
mod faults;
mod fetching;
mod groups;
mod hosting;
mod invariants;
mod lifecycle;
mod log;
mod messages;
mod metadata_log;
mod network;
mod replication;
mod topics;
mod trace;
mod transactions;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};

pub use counters::Counters as CoresCounters;

use crate::panics;
use trace::Detail;
use world::World;

/// The result of a run of the cores.
pub type CoresOutcome = crate::Outcome<CoresCounters>;

/// Runs a seed.
pub fn run_cores(seed: u64) -> CoresOutcome {
    let outcome = run(seed, Detail::Hash);
    match outcome.violation {
        Some(_) => run(seed, Detail::Text),
        None => outcome,
    }
}

fn run(seed: u64, detail: Detail) -> CoresOutcome {
    panics::listen();
    let mut world = World::new(seed, detail);
    if catch_unwind(AssertUnwindSafe(|| world.run())).is_err() {
        let panic = panics::take().unwrap_or_default();
        world.trace.violate("panics", "cores", &panic);
    }
    let counters = world.counters;
    let (hash, violation) = world.trace.into_parts();
    CoresOutcome { hash, counters, violation }
}
