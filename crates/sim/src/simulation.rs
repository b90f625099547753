//! A run: lives of the node one after the other, the last ones without faults.

use crate::checker::{End, SharedChecker};
use crate::counters::Counters;
use crate::history::Violation;
use crate::life::{self, LifeKind, LifePlan, Run};
use crate::panics;
use crate::random::{self, between};
use crate::workload::Workload;
use crate::world::{World, has_default_flushing};

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome<C = Counters> {
    /// A hash of all events: the same for the same seed and number of steps.
    pub hash: u64,
    pub counters: C,
    /// The first broken promise.
    pub violation: Option<Violation>,
}

/// Runs a seed with this number of faults.
pub fn run(seed: u64, steps: u32) -> Outcome {
    run_lives(seed, lives(seed, steps))
}

/// Cuts the power of a node without flush keys `count` times. Some of the cuts come in the life
/// after a kill. The run uses the first seed from `seed` on that sets no flush key.
pub fn run_power_cuts(mut seed: u64, count: u32) -> Outcome {
    while !has_default_flushing(seed) {
        seed += 1;
    }
    let random = random::stream(seed, "lives");
    let mut lives = Vec::new();
    for _ in 0..count {
        if random::happens(&random, 20) {
            lives.push(LifeKind::Faulty { fault_count: 0, end: End::Kill });
        }
        let fault_count = between(&random, 0, 1) as u32;
        lives.push(LifeKind::Faulty { fault_count, end: End::PowerLoss });
    }
    run_lives(seed, lives)
}

fn run_lives(seed: u64, mut lives: Vec<LifeKind>) -> Outcome {
    panics::listen();
    lives.extend([LifeKind::Healed, LifeKind::Read]);
    let mut run = Run {
        world: World::new(seed),
        checker: SharedChecker::default(),
        workload: Workload::new(),
    };
    run.checker.lock().syncs_sole_copy = has_default_flushing(seed);
    let mut before = None;
    for (number, kind) in (0..).zip(lives) {
        let plan = LifePlan { number, kind };
        let (end, lived) = life::live(&run, plan, before.as_ref());
        run.world.pass(lived);
        before = end;
        let is_broken = run.checker.lock().history.violation().is_some();
        if is_broken || before.is_none() {
            break;
        }
    }
    let checker = run.checker.lock();
    Outcome {
        hash: checker.history.hash(),
        counters: checker.counters,
        violation: checker.history.violation().cloned(),
    }
}

/// The lives with faults.
fn lives(seed: u64, steps: u32) -> Vec<LifeKind> {
    let random = random::stream(seed, "lives");
    let mut lives = Vec::new();
    let mut left = steps;
    while left > 0 {
        let fault_count = left.min(between(&random, 1, 6) as u32);
        left -= fault_count;
        let end = match random.below(5) {
            0 => End::CleanStop,
            1 | 2 => End::Kill,
            _ => End::PowerLoss,
        };
        lives.push(LifeKind::Faulty { fault_count, end });
    }
    lives
}
