//! Replication at the maximum rate: large batches, compressed batches over TLS, and a broker
//! that catches up. Sizes are those of the uncompressed values.
//!
//! - Plain and secured transfers have 1,000,000 records of 1 KiB, and `small-records` has 5,000,000
//!   of 100 bytes. In secured transfers, clients and replication use TLS 1.3 and SCRAM-SHA-256.
//! - In the catch-up, the broker has missed 5,000,000 records. Its rate counts from its first
//!   response until it is in sync.

use std::thread;

use anyhow::{Context, Result};

use super::{Setup, TOPIC, Visit};
use crate::bench::load::Rate;
use crate::bench::servers::Server;
use crate::bench::traffic::{self, PARTITIONS};
use crate::bench::{Bench, Figure, figure, probe};
use crate::launcher::BROKERS;

const MEGABYTE: f64 = 1e6;
/// Records per second beside a catch-up.
const RATE: u32 = 1000;

pub(super) fn produce(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    Visit::start(bench, server, &Setup::PLAIN)?.produce(bench.size.records, &[])
}

pub(super) fn small_records(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    Visit::start(bench, server, &Setup::PLAIN)?.produce(5 * bench.size.records, &["--size", "100"])
}

/// Produces and then consumes JSON in batches of this codec, with TLS and SCRAM.
pub(super) fn secured(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    let visit = Visit::start(bench, server, &Setup { is_secured: true, ..Setup::PLAIN })?;
    let mut figures = visit.produce(bench.size.records, &["--json", "--compression", "lz4"])?;
    let (transfer, used) = visit.meter.warm(|| visit.load.consume(TOPIC, bench.size.records))?;
    let consumed = traffic::transfer_figures(&transfer, &used);
    figures.push(("read_s_per_gb", figure(&consumed, "cpu_s_per_gb")?));
    Ok(figures)
}

/// Stops a broker, produces, starts it again, and measures the latency of other records while it
/// catches up. A repetition gets a new cluster, so that the logs do not add up.
pub(super) fn catch_up(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    probe::repeat_stalled(bench.size.stall_repeats, || {
        let mut visit = Visit::start(bench, server, &Setup::PLAIN)?;
        visit.load.create("missed", PARTITIONS)?;
        visit.load.produce_to_each("missed", PARTITIONS)?;
        visit.meter.warm_up(|| visit.rate(RATE).run())?;
        let stopped = visit.cluster.stop_last()?;
        let missed = visit.load.produce("missed", bench.size.missed_records, "1")?;
        visit.cluster.sync_logs("missed")?;
        visit.cluster.start_again(&stopped)?;
        let (caught_up, latency) = thread::scope(|scope| {
            let caught_up = scope.spawn(|| visit.load.wait_for_replicas("missed", BROKERS));
            let latency = Rate { seconds: bench.size.cold_seconds, ..visit.rate(RATE) }.run();
            (caught_up.join(), latency)
        });
        let caught_up = caught_up.ok().context("wait for the replicas")??;
        let mut figures = traffic::delays(&latency?);
        figures.push(("mb_per_s", missed.bytes / MEGABYTE / caught_up));
        Ok(figures)
    })
}
