//! `cargo xtask bench rates`: the cost and latency of single records at steady rates, beside idle
//! partitions, over many partitions, for a long time, and with small values.
//!
//! Each scenario has servers of its own, started on empty folders.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::cluster::Cluster;
use super::load::{self, Latency, Load};
use super::options::Size;
use super::process::{self, Used};
use super::servers::Server;
use super::traffic::{self, PARTITIONS};
use super::warm_up::steady;
use super::{Bench, Figure, Keep, machine};
use crate::launcher::{BROKERS, Running};

const TOPIC: &str = "busy";
/// Records per second beside idle partitions.
const BESIDE_IDLE_RATE: u32 = 500;
/// Records per second over all partitions of a large topic.
const SPREAD_RATE: u32 = 1000;
const SUSTAINED_RATE: u32 = 20_000;
const SMALL_RECORD_BYTES: &str = "100";
/// Partitions of each idle topic.
const IDLE_TOPIC_PARTITIONS: u32 = 250;
/// Keeps the logs of the sustained run to a few gigabytes.
const SHORT_RETENTION: &str = "log.segment.bytes=134217728
log.retention.bytes=134217728
log.retention.check.interval.ms=5000
log.segment.delete.delay.ms=1000
";

type Scenario = fn(&Bench, Server) -> Result<Vec<Figure>>;

const SCENARIOS: &[(&str, Scenario)] = &[
    ("idle-partitions", idle_partitions),
    ("spread", spread),
    ("record-cost", record_cost),
    ("sustained", sustained),
    ("small-records", small_records),
];

/// Measures all scenarios, or the one that `--only` names.
///
/// # Errors
/// When a server or the client fails, or there is no such scenario.
pub(super) fn visit(bench: &Bench, server: Server, keep: Keep) -> Result<()> {
    let names: Vec<&str> = SCENARIOS.iter().map(|(name, _)| *name).collect();
    ensure!(
        names.iter().any(|name| bench.is_chosen(name)),
        "read --only: one of {}",
        names.join(", ")
    );
    for (name, scenario) in SCENARIOS.iter().filter(|(name, _)| bench.is_chosen(name)) {
        keep(name, scenario(bench, server).with_context(|| format!("measure {name}"))?);
    }
    Ok(())
}

/// Six busy partitions beside none, 30 % and all of the idle ones. Klamm is compared with itself.
fn idle_partitions(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    if server == Server::Kafka {
        return Ok(Vec::new());
    }
    on_cluster(bench, server, "", |load, ids| beside_idle_partitions(load, ids, bench.size))
}

fn beside_idle_partitions(load: &Load, ids: &[u32], size: Size) -> Result<Vec<Figure>> {
    let seconds = size.latency_seconds;
    let busy = || -> Result<(f64, f64)> {
        let work = || load.latency_at(BESIDE_IDLE_RATE, TOPIC, seconds, &[]);
        let (latency, used) = process::watch(ids, work)?;
        Ok((traffic::cpu_us_per_record(&latency, &used), latency.p50))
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
        let idle = || process::watch_idle(ids, Duration::from_secs(seconds));
        idle()?;
        figures.push((idle_percent, idle()?.0));
        let beside = busy()?;
        figures.extend([(cpu_ratio, beside.0 / cpu_us), (p50_ratio, beside.1 / p50_ms)]);
    }
    Ok(figures)
}

/// One node and one consumer; each record goes to the next of many partitions.
fn spread(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    let running = Running::format_and_start(bench.program(server), &bench.fresh_folder()?)?;
    let load = Load::new(bench.root, running.address());
    let partitions: Vec<u32> = (0..bench.size.partitions * 3 / 10).collect();
    load.create(TOPIC, bench.size.partitions * 3 / 10)?;
    // Kafka lists the partitions before it has created their logs, and a consumer that finds its
    // offsets late would skip records.
    let key_count = 10 * partitions.len() as u64;
    load.produce_with_keys(TOPIC, key_count, key_count)?;
    let work = || load.latency_at(SPREAD_RATE, TOPIC, bench.size.latency_seconds, &partitions);
    let (latency, used) = steady(|| process::watch(&[running.id()], work))?;
    Ok(traffic::latency_figures(&latency, &used))
}

/// Three brokers at the rate of the single node's latency scenario.
fn record_cost(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    on_cluster(bench, server, "", |load, ids| {
        let (latency, used) = warm_latency(load, ids, load::RATE, bench.size.latency_seconds)?;
        Ok(traffic::latency_figures(&latency, &used))
    })
}

fn sustained(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    on_cluster(bench, server, SHORT_RETENTION, |load, ids| {
        warm_latency(load, ids, SUSTAINED_RATE, bench.size.latency_seconds)?;
        let work = || load.latency_at(SUSTAINED_RATE, TOPIC, bench.size.sustained_seconds, &[]);
        let (latency, used) = process::watch(ids, work)?;
        Ok(traffic::latency_figures(&latency, &used))
    })
}

fn small_records(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    on_cluster(bench, server, "", |load, ids| {
        let work = || load.produce_sized(TOPIC, 5 * bench.size.records, SMALL_RECORD_BYTES, "all");
        let (transfer, used) = steady(|| {
            machine::touch_free_memory()?;
            process::watch(ids, work)
        })?;
        Ok(traffic::transfer_figures(&transfer, &used))
    })
}

/// Measures on a new cluster that has the topic and further `properties`.
fn on_cluster(
    bench: &Bench,
    server: Server,
    properties: &str,
    measure: impl FnOnce(&Load, &[u32]) -> Result<Vec<Figure>>,
) -> Result<Vec<Figure>> {
    let folder = bench.fresh_folder()?;
    let cluster = Cluster::format_and_start(bench.program(server), &folder, properties)?;
    let load = Load::new(bench.root, cluster.address());
    load.create(TOPIC, PARTITIONS)?;
    let figures = measure(&load, &cluster.broker_ids())?;
    drop(cluster);
    fs::remove_dir_all(folder).context("remove the servers' folder")?;
    Ok(figures)
}

fn warm_latency(load: &Load, ids: &[u32], rate: u32, seconds: u64) -> Result<(Latency, Used)> {
    steady(|| process::watch(ids, || load.latency_at(rate, TOPIC, seconds, &[])))
}
