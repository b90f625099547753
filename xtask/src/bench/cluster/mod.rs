//! `cargo xtask bench cluster` and `rates`: the workloads of three brokers that hold every record.
//!
//! Invariants:
//! - Each workload has servers of its own, so its figures do not depend on the selection.
//! - Figures are those of the brokers together; the controller is not counted.

mod neighbors;
mod nodes;
mod rates;
mod throughput;

use std::time::Instant;

use anyhow::{Context, Result, ensure};

use super::load::{self, Load, Rate};
use super::meter::Meter;
use super::options::Chosen;
use super::servers::Server::{self, Kafka, Null};
use super::{Bench, Figure, Keep};
pub(super) use nodes::{Cluster, Setup};

const TOPIC: &str = "stream";

/// The name, the servers that do not take part, and the measurement.
type Workload = (&'static str, &'static [Server], fn(&Bench, Server) -> Result<Vec<Figure>>);

const CLUSTER: &[Workload] = &[
    ("cluster-produce", &[], throughput::produce),
    ("cluster-latency", &[], |bench, server| rates::steady(bench, server, 1000)),
    ("cluster-catch-up", &[Null], throughput::catch_up),
    ("secured-lz4", &[], throughput::secured),
];

const RATES: &[Workload] = &[
    ("idle-partitions", &[Kafka, Null], rates::idle_partitions),
    ("record-cost", &[], |bench, server| rates::steady(bench, server, load::RATE)),
    // The null server has no retention.
    ("sustained", &[Null], rates::sustained),
    ("small-records", &[], throughput::small_records),
];

const NEIGHBORS: &[Workload] = &[
    ("neighbor-none", &[Null], neighbors::alone),
    ("neighbor-creates", &[Null], neighbors::creating),
    ("neighbor-deletes", &[Null], neighbors::deleting),
    ("neighbor-produces", &[Null], neighbors::producing),
    ("neighbor-consumes", &[Null], neighbors::consuming),
];

/// The workloads of a command, or those of either command that `only` lists.
///
/// # Errors
/// When a name is unknown.
pub(super) fn selected(chosen: &Chosen, only: Option<&str>) -> Result<Vec<Workload>> {
    let Some(only) = only else {
        let workloads = match chosen {
            Chosen::Neighbors => NEIGHBORS,
            Chosen::Rates => RATES,
            _ => CLUSTER,
        };
        return Ok(workloads.to_vec());
    };
    let mut all = [CLUSTER, RATES, NEIGHBORS].concat();
    let names: Vec<&str> = all.iter().map(|workload| workload.0).collect();
    for name in only.split(',') {
        ensure!(names.contains(&name), "read --only: `{name}` is not one of {}", names.join(", "));
    }
    all.retain(|workload| only.split(',').any(|name| name == workload.0));
    Ok(all)
}

/// Measures one round of a workload, if the server takes part in it.
///
/// # Errors
/// When a server or the client fails.
pub(super) fn visit(bench: &Bench, workload: Workload, server: Server, keep: Keep) -> Result<()> {
    let (name, excluded, measure) = workload;
    if !excluded.contains(&server) {
        let begin = Instant::now();
        keep(name, measure(bench, server).with_context(|| format!("measure {name}"))?);
        bench.fresh_folder()?;
        println!("  {name} took {} s", begin.elapsed().as_secs());
    }
    Ok(())
}

/// A new cluster that has replicated records in every partition of [`TOPIC`].
struct Visit<'a> {
    cluster: Cluster<'a>,
    load: Load<'a>,
    meter: Meter<'a>,
    seconds: u64,
}

impl<'a> Visit<'a> {
    fn start(bench: &'a Bench<'a>, server: Server, setup: &Setup) -> Result<Self> {
        let folder = bench.fresh_folder()?;
        let program = bench.allocations.preloaded(bench.program(server));
        let cluster = Cluster::format_and_start(bench.root, &program, &folder, setup)?;
        let load = cluster.load();
        load.create(TOPIC, setup.partitions)?;
        load.produce_to_each(TOPIC, setup.partitions)?;
        let meter = Meter::new(bench, &program, &cluster.broker_ids());
        Ok(Self { cluster, load, meter, seconds: bench.size.latency_seconds })
    }

    /// Produces at the maximum rate, with further options of the client.
    fn produce(&self, records: u64, options: &[&str]) -> Result<Vec<Figure>> {
        let work = || self.load.produce_with(TOPIC, records, options);
        self.meter.produce(|| self.cluster.sync_logs(TOPIC), work)
    }

    fn rate(&self, per_second: u32) -> Rate<'_> {
        Rate { per_second, ..self.load.rate(TOPIC, self.seconds) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_selects_from_both_commands_and_rejects_any_unknown_name() {
        let both = selected(&Chosen::Cluster, Some("record-cost,secured-lz4")).unwrap();
        assert_eq!(Vec::from_iter(both.iter().map(|it| it.0)), ["secured-lz4", "record-cost"]);
        assert_eq!(selected(&Chosen::Rates, None).unwrap().len(), RATES.len());
        assert!(selected(&Chosen::Rates, Some("sustained,fast")).is_err());
    }
}
