//! `cargo xtask bench fsync`: the cost of the fsync that a single node waits for by default.
//!
//! In the scenarios that start with `fsync`, Klamm has no flush key, and Kafka has
//! `flush.messages=1`. A build that `--beside` names has no flush key either. In the scenarios that
//! start with `no-fsync`, no server waits for an fsync, as in all other benchmarks of one node.
//!
//! The workloads are those of [`traffic`], with `acks=all`. Only `fsync-acks-1` has `acks=1`, for
//! which Kafka's response waits for the fsync and Klamm's does not.

use anyhow::{Context, Result};

use super::load::Load;
use super::meter::Meter;
use super::servers::Server;
use super::{Bench, Figure, Keep, Visit, traffic};
use crate::launcher::{Program, Running};

/// The name of a scenario, and its measurement.
type Workload = (&'static str, fn(&Visit) -> Result<Vec<Figure>>);

const WITH_FSYNC: &[Workload] = &[
    ("fsync-produce", |visit| traffic::produce_with_acks(visit, "all")),
    ("fsync-acks-1", traffic::produce),
    ("fsync-latency", traffic::latency),
];
const WITHOUT_FSYNC: &[Workload] = &[
    ("no-fsync-produce", |visit| traffic::produce_with_acks(visit, "all")),
    ("no-fsync-latency", traffic::latency),
];

/// Measures one server, which starts on an empty folder for each scenario.
///
/// # Errors
/// When the server or the client fails.
pub(super) fn visit(bench: &Bench, server: Server, keep: Keep) -> Result<()> {
    let program = bench.allocations.preloaded(bench.program(server));
    let flush = if server == Server::Kafka { "log.flush.interval.messages=1\n" } else { "" };
    let syncing = program.with_single_node_properties(flush);
    for (program, workloads) in [(&syncing, WITH_FSYNC), (&program, WITHOUT_FSYNC)] {
        for &workload in workloads.iter().filter(|(name, _)| bench.is_chosen(name)) {
            let figures = measure(bench, program, workload);
            keep(workload.0, figures.with_context(|| format!("measure {}", workload.0))?);
        }
    }
    bench.fresh_folder().map(drop)
}

fn measure(bench: &Bench, program: &Program, (_, work): Workload) -> Result<Vec<Figure>> {
    let running = Running::format_and_start(program, &bench.fresh_folder()?)?;
    let load = Load::new(bench.root, running.address());
    let meter = Meter::new(bench, program, &[running.id()]);
    let visit = Visit { load, meter, server: &running, size: bench.size };
    visit.warm_up()?;
    traffic::sync_logs(running.data(), "warm-up")?;
    let figures = work(&visit)?;
    running.stop()?;
    Ok(figures)
}
