//! Three brokers that hold every record, beside the client: what they spend for a produced record,
//! how long one takes, and how fast a broker that was away catches up.
//!
//! Figures are those of the brokers together; the controller is not counted.

mod nodes;

use std::fs;
use std::thread;

use anyhow::{Context, Result};

use super::load::Load;
use super::options::Size;
use super::process::{self, Used};
use super::servers::Server;
use super::traffic::{self, PARTITIONS};
use super::warm_up::steady;
use super::{Bench, Figure, Keep, machine};
use crate::launcher::BROKERS;
pub(super) use nodes::Cluster;

const TOPIC: &str = "stream";
/// Records per second of the latency measurement.
const RATE: u32 = 1000;
const MEGABYTE: f64 = 1e6;

/// Measures a new cluster, and tells `keep` the figures of each scenario.
///
/// # Errors
/// When a server or the client fails.
pub(super) fn visit(bench: &Bench, server: Server, keep: Keep) -> Result<()> {
    let folder = bench.fresh_folder()?;
    let cluster = Cluster::format_and_start(bench.program(server), &folder, "")?;
    let visit = Visit { load: Load::new(bench.root, cluster.address()), cluster, size: bench.size };
    visit.load.create("warm-up", PARTITIONS)?;
    let records = visit.size.warm_up_records;
    visit.load.produce("warm-up", records, "all")?;
    visit.load.consume("warm-up", records)?;
    keep("cluster-produce", visit.produce().context("measure produce")?);
    keep("cluster-latency", visit.latency().context("measure latency")?);
    keep("cluster-catch-up", visit.catch_up().context("measure a broker that was away")?);
    fs::remove_dir_all(folder).context("remove the servers' folder")
}

struct Visit<'a> {
    load: Load<'a>,
    cluster: Cluster<'a>,
    size: Size,
}

impl Visit<'_> {
    fn produce(&self) -> Result<Vec<Figure>> {
        self.load.create(TOPIC, PARTITIONS)?;
        let (transfer, used) = steady(|| {
            self.cluster.sync_logs(TOPIC)?;
            machine::touch_free_memory()?;
            self.watch(|| self.load.produce(TOPIC, self.size.records, "all"))
        })?;
        Ok(traffic::transfer_figures(&transfer, &used))
    }

    fn latency(&self) -> Result<Vec<Figure>> {
        self.cluster.sync_logs(TOPIC)?;
        self.load.create("latency", PARTITIONS)?;
        let seconds = self.size.latency_seconds;
        let work = || self.load.latency_at(RATE, "latency", seconds, &[]);
        let (latency, used) = steady(|| self.watch(work))?;
        let mut figures = traffic::latency_figures(&latency, &used);
        figures.push(("cpu_s", used.cpu_seconds));
        Ok(figures)
    }

    /// Stops a broker, produces, starts it again, and measures the latency of other records until
    /// it has all that it lacks.
    fn catch_up(mut self) -> Result<Vec<Figure>> {
        self.load.create("beside", PARTITIONS)?;
        let stopped = self.cluster.stop_last()?;
        let missed = self.load.produce(TOPIC, self.size.missed_records, "1")?;
        self.cluster.sync_logs(TOPIC)?;
        self.cluster.start_again(&stopped)?;
        let seconds = self.size.cold_seconds;
        let (caught_up, latency) = thread::scope(|scope| {
            let caught_up = scope.spawn(|| self.load.wait_for_replicas(TOPIC, BROKERS));
            let latency = self.load.latency_at(RATE, "beside", seconds, &[]);
            (caught_up.join(), latency)
        });
        let caught_up = caught_up.ok().context("wait for the replicas")??;
        let mut figures = traffic::delays(&latency?);
        figures.push(("mb_per_s", missed.bytes / MEGABYTE / caught_up));
        Ok(figures)
    }

    fn watch<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<(T, Used)> {
        process::watch(&self.cluster.broker_ids(), work)
    }
}
