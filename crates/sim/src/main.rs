//! `cargo run -p sim -- [SUBJECT] --seed N [--steps M] [--count K]`: runs seeds, one line for each.
//!
//! Exit code 1 when a promise is broken, with a report; when runs did nothing; or for wrong
//! arguments.

#![forbid(unsafe_code)]
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "the reports are for the person who started it"
)]

use sim::{
    BalancerCounters, Outcome, QueueCounters, RegistryCounters, StreamsCounters, TierCounters,
    Violation,
};
use std::fmt::Display;
use std::ops::{AddAssign, Range};
use std::process::ExitCode;

const USAGE: &str = "\
usage: sim [SUBJECT] --seed N [--steps M] [--count K]
  --cluster  three brokers and three controllers instead of one node
  --disks    that cluster with volumes that decay, hang and are replaced
  --degraded that cluster with a paused broker, a slow follower and frozen disks
  --latency  that cluster without faults, with a round trip of 100 to 400 ms
  --streams  three instances of a klamm-streams application on that cluster
  --queue    the workers of a share group on that cluster
  --registry three schema registries on that cluster
  --tier     tiered storage on that cluster, with an object store that has faults
  --balancer five brokers whose balancers heal and balance the cluster
  --cores    only the cores of several brokers and controllers
  --seed N   the first seed
  --steps M  faults in each run; 12 if not given; the cores have their own number
  --count K  so many seeds, one after the other; 1 if not given";
const STEPS: u32 = 12;
/// Fewer runs may miss some kinds of events by chance.
const GATE_RUNS_MIN: u64 = 20;

/// The subject of the simulation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Node,
    Cluster,
    Disks,
    Degraded,
    Latency,
    Streams,
    Queue,
    Registry,
    Tier,
    Balancer,
    Cores,
}

struct Arguments {
    subject: Subject,
    seed: u64,
    steps: u32,
    count: u64,
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let Some(arguments) = parse(&arguments) else {
        eprintln!("{USAGE}");
        return ExitCode::FAILURE;
    };
    let seeds = arguments.seed..arguments.seed.saturating_add(arguments.count);
    match arguments.subject {
        Subject::Node => run_nodes(seeds, &arguments),
        Subject::Cluster => run_clusters("--cluster", sim::run_cluster, seeds, arguments.steps),
        Subject::Disks => {
            run_clusters("--disks", sim::run_cluster_with_failing_disks, seeds, arguments.steps)
        }
        Subject::Degraded => run_degraded(seeds, arguments.steps),
        Subject::Latency => run_with_latency(seeds),
        Subject::Streams => run_application(
            "--streams",
            sim::run_streams,
            StreamsCounters::too_few,
            seeds,
            &arguments,
        ),
        Subject::Queue => {
            run_application("--queue", sim::run_queue, QueueCounters::too_few, seeds, &arguments)
        }
        Subject::Registry => run_application(
            "--registry",
            sim::run_registry,
            RegistryCounters::too_few,
            seeds,
            &arguments,
        ),
        Subject::Tier => {
            run_application("--tier", sim::run_tier, TierCounters::too_few, seeds, &arguments)
        }
        Subject::Balancer => run_application(
            "--balancer",
            sim::run_balancer,
            BalancerCounters::too_few,
            seeds,
            &arguments,
        ),
        Subject::Cores => run_cores(seeds, arguments.count),
    }
}

fn run_nodes(seeds: Range<u64>, arguments: &Arguments) -> ExitCode {
    let options = |seed| format!("--seed {seed} --steps {}", arguments.steps);
    let Some(total) = run_seeds(seeds, |seed| sim::run(seed, arguments.steps), options) else {
        return ExitCode::FAILURE;
    };
    match arguments.count >= GATE_RUNS_MIN && arguments.steps >= STEPS {
        true => judge(&total.too_few(arguments.count)),
        false => ExitCode::SUCCESS,
    }
}

fn run_clusters(
    option: &str,
    run: fn(u64, u32) -> Outcome,
    seeds: Range<u64>,
    steps: u32,
) -> ExitCode {
    let options = |seed| format!("{option} --seed {seed} --steps {steps}");
    let Some(total) = run_seeds(seeds, |seed| run(seed, steps), options) else {
        return ExitCode::FAILURE;
    };
    // Clients only work in phases with faults.
    if steps == 0 || (total.acked > 0 && total.read > 0 && total.committed > 0) {
        return ExitCode::SUCCESS;
    }
    eprintln!("runs did too little:{total}");
    ExitCode::FAILURE
}

fn run_degraded(seeds: Range<u64>, steps: u32) -> ExitCode {
    let options = |seed| format!("--degraded --seed {seed} --steps {steps}");
    match run_seeds(seeds, |seed| sim::run_degraded(seed, steps), options) {
        Some(_) => ExitCode::SUCCESS,
        None => ExitCode::FAILURE,
    }
}

fn run_with_latency(seeds: Range<u64>) -> ExitCode {
    let options = |seed| format!("--latency --seed {seed}");
    match run_seeds(seeds, sim::run_cluster_with_latency, options) {
        Some(_) => ExitCode::SUCCESS,
        None => ExitCode::FAILURE,
    }
}

fn run_application<C: Default + Display + AddAssign>(
    option: &str,
    run: fn(u64, u32) -> Outcome<C>,
    too_few: fn(&C, u64) -> Vec<String>,
    seeds: Range<u64>,
    arguments: &Arguments,
) -> ExitCode {
    let options = |seed| format!("{option} --seed {seed} --steps {}", arguments.steps);
    let Some(total) = run_seeds(seeds, |seed| run(seed, arguments.steps), options) else {
        return ExitCode::FAILURE;
    };
    match arguments.count >= GATE_RUNS_MIN && arguments.steps >= STEPS {
        true => judge(&too_few(&total, arguments.count)),
        false => ExitCode::SUCCESS,
    }
}

fn run_cores(seeds: Range<u64>, count: u64) -> ExitCode {
    let options = |seed| format!("--cores --seed {seed}");
    let Some(total) = run_seeds(seeds, sim::run_cores, options) else {
        return ExitCode::FAILURE;
    };
    match count >= GATE_RUNS_MIN {
        true => judge(&total.too_few(count)),
        false => ExitCode::SUCCESS,
    }
}

/// Prints a line for each seed and returns the sum of the counters. Returns none at the first
/// violation, which it reports with the `options` that reproduce it.
fn run_seeds<C: Default + Display + AddAssign>(
    seeds: Range<u64>,
    run: impl Fn(u64) -> Outcome<C>,
    options: impl Fn(u64) -> String,
) -> Option<C> {
    let mut total = C::default();
    for seed in seeds {
        let outcome = run(seed);
        println!("seed={seed} hash={:016x}{}", outcome.hash, outcome.counters);
        total += outcome.counters;
        if let Some(violation) = outcome.violation {
            report(&options(seed), &violation);
            return None;
        }
    }
    Some(total)
}

/// Fails runs in which something has hardly happened.
fn judge(too_few: &[String]) -> ExitCode {
    if too_few.is_empty() {
        return ExitCode::SUCCESS;
    }
    eprintln!("runs did too little: {}", too_few.join(", "));
    ExitCode::FAILURE
}

fn parse(arguments: &[String]) -> Option<Arguments> {
    let mut seed = None;
    let (subject, arguments) = match arguments.split_first() {
        Some((first, rest)) if first == "--cluster" => (Subject::Cluster, rest),
        Some((first, rest)) if first == "--disks" => (Subject::Disks, rest),
        Some((first, rest)) if first == "--degraded" => (Subject::Degraded, rest),
        Some((first, rest)) if first == "--latency" => (Subject::Latency, rest),
        Some((first, rest)) if first == "--cores" => (Subject::Cores, rest),
        Some((first, rest)) if first == "--streams" => (Subject::Streams, rest),
        Some((first, rest)) if first == "--queue" => (Subject::Queue, rest),
        Some((first, rest)) if first == "--registry" => (Subject::Registry, rest),
        Some((first, rest)) if first == "--tier" => (Subject::Tier, rest),
        Some((first, rest)) if first == "--balancer" => (Subject::Balancer, rest),
        _ => (Subject::Node, arguments),
    };
    let mut parsed = Arguments { subject, seed: 0, steps: STEPS, count: 1 };
    for pair in arguments.chunks(2) {
        let [name, value] = pair else { return None };
        match name.as_str() {
            "--seed" => seed = Some(value.parse().ok()?),
            "--steps" => parsed.steps = value.parse().ok()?,
            "--count" => parsed.count = value.parse().ok()?,
            _ => return None,
        }
    }
    parsed.seed = seed?;
    Some(parsed)
}

fn report(arguments: &str, violation: &Violation) {
    eprintln!("violation of {}: {}", violation.invariant, violation.message);
    eprintln!("again with: cargo run -p sim -- {arguments}");
    for line in &violation.history {
        eprintln!("{line}");
    }
}
