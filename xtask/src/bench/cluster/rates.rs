//! The cost and latency of single records at steady rates: alone, beside idle partitions, and for a
//! long time.
//!
//! A run lasts 15 s after 3 s of warm-up, except that `sustained` lasts ten minutes and rolls and
//! deletes segments throughout.
//!
//! A server that saturates the cores gets more records in each request, which lowers its counts per
//! record.

use std::time::Duration;

use anyhow::Result;

use super::{Setup, Visit};
use crate::bench::load::Rate;
use crate::bench::servers::Server;
use crate::bench::{Bench, Figure, figure, probe, process, traffic};
use crate::launcher::BROKERS;

/// Records per second beside idle partitions.
const BESIDE_IDLE_RATE: u32 = 500;
const SUSTAINED_RATE: u32 = 20_000;
/// Partitions of each idle topic.
const IDLE_TOPIC_PARTITIONS: u32 = 250;
/// Keeps the logs of the sustained run to a few gigabytes.
pub(super) const SHORT_RETENTION: &str = "log.segment.bytes=134217728
log.retention.bytes=134217728
log.retention.check.interval.ms=5000
log.segment.delete.delay.ms=1000
";

pub(super) fn steady(bench: &Bench, server: Server, per_second: u32) -> Result<Vec<Figure>> {
    let visit = Visit::start(bench, server, &Setup::PLAIN)?;
    visit.meter.steady_rate(visit.rate(per_second))
}

/// Six busy partitions beside none, 30 % and all of the idle ones. Klamm is compared with itself.
pub(super) fn idle_partitions(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    let visit = Visit::start(bench, server, &Setup::PLAIN)?;
    let (load, ids, size) = (&visit.load, &visit.cluster.broker_ids(), bench.size);
    let busy = || -> Result<(f64, f64)> {
        let figures = visit.meter.latency(|| visit.rate(BESIDE_IDLE_RATE).run())?;
        Ok((figure(&figures, "cpu_us")?, figure(&figures, "p50_ms")?))
    };
    let (cpu_us, p50_ms) = busy()?;
    let mut figures = vec![("cpu_us", cpu_us), ("p50_ms", p50_ms)];
    let all = size.partitions / IDLE_TOPIC_PARTITIONS;
    let steps = [
        (0..all * 3 / 10, ["some_cpu_ratio", "some_p50_ratio", "some_idle_percent"]),
        (all * 3 / 10..all, ["all_cpu_ratio", "all_p50_ratio", "all_idle_percent"]),
    ];
    for (topics, [cpu_ratio, p50_ratio, idle_percent]) in steps {
        for topic in topics.map(|number| format!("idle-{number}")) {
            load.create(&topic, IDLE_TOPIC_PARTITIONS)?;
            load.wait_for_replicas(&topic, BROKERS)?;
        }
        // The first interval lets the brokers finish creating the logs.
        let idle = || process::watch_idle(ids, Duration::from_secs(size.latency_seconds));
        idle()?;
        figures.push((idle_percent, idle()?.0));
        let beside = busy()?;
        figures.extend([(cpu_ratio, beside.0 / cpu_us), (p50_ratio, beside.1 / p50_ms)]);
    }
    Ok(figures)
}

pub(super) fn sustained(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    let visit =
        Visit::start(bench, server, &Setup { properties: SHORT_RETENTION, ..Setup::PLAIN })?;
    let rate = visit.rate(SUSTAINED_RATE);
    visit.meter.warm_up(|| rate.run())?;
    let figures = probe::repeat_stalled(bench.size.stall_repeats, || {
        let long = Rate { seconds: bench.size.sustained_seconds, ..rate };
        let (latency, used) = visit.meter.once(|| long.run())?;
        Ok(traffic::latency_figures(&latency, &used))
    })?;
    Ok([figures, visit.meter.counts(rate)?].concat())
}
