//! `cargo xtask bench neighbors`: the latency of a quiet topic beside the work of other clients.
//!
//! The quiet topic gets 500 records/s. The other client runs at the lowest CPU priority, so that
//! any delay comes from the brokers. That client repeats one step of its work for as long as the
//! latency is measured. The mean time of a step shows whether the brokers protect the quiet topic
//! by slowing the other client down.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::Visit;
use super::nodes::Setup;
use super::rates::SHORT_RETENTION;
use crate::bench::load::Load;
use crate::bench::servers::Server;
use crate::bench::traffic::{self, PARTITIONS};
use crate::bench::{Bench, Figure, probe};
use crate::launcher::BROKERS;

const QUIET_RATE: u32 = 500;
const OTHER_TOPIC: &str = "other";
/// The size of each topic that is created or deleted, and the pause between two such topics.
const CHANGED_PARTITIONS: u32 = 300;
const CHANGE_PAUSE: Duration = Duration::from_secs(1);
/// The records of one step of the producer or the consumer.
const STEP_RECORDS: u64 = 200_000;

pub(super) fn alone(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    in_new_cluster(bench, server, &Setup::PLAIN, |visit| {
        Ok(traffic::delays(&visit.rate(QUIET_RATE).run()?))
    })
}

pub(super) fn creating(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    in_new_cluster(bench, server, &Setup::PLAIN, |visit| beside(visit, CHANGE_PAUSE, create))
}

pub(super) fn deleting(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    in_new_cluster(bench, server, &Setup::PLAIN, |visit| {
        let rate = visit.rate(QUIET_RATE);
        // The pauses limit the number of steps. The extra topics cover the start of the client.
        let topic_count = rate.warm_up_seconds + rate.seconds + 3;
        (0..topic_count).try_for_each(|step| create(visit.load, step))?;
        beside(visit, CHANGE_PAUSE, |load, step| load.delete(&format!("{OTHER_TOPIC}-{step}")))
    })
}

pub(super) fn producing(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    let setup = Setup { properties: SHORT_RETENTION, ..Setup::PLAIN };
    in_new_cluster(bench, server, &setup, |visit| {
        visit.load.create(OTHER_TOPIC, PARTITIONS)?;
        beside(visit, Duration::ZERO, |load, _| {
            load.produce(OTHER_TOPIC, STEP_RECORDS, "all").map(drop)
        })
    })
}

pub(super) fn consuming(bench: &Bench, server: Server) -> Result<Vec<Figure>> {
    in_new_cluster(bench, server, &Setup::PLAIN, |visit| {
        visit.load.create(OTHER_TOPIC, PARTITIONS)?;
        visit.load.produce(OTHER_TOPIC, STEP_RECORDS, "all")?;
        visit.cluster.sync_logs(OTHER_TOPIC)?;
        beside(visit, Duration::ZERO, |load, _| load.consume(OTHER_TOPIC, STEP_RECORDS).map(drop))
    })
}

/// Runs `measure` in a warmed-up cluster. If the host stalls, the run is repeated in a new cluster,
/// because the other client has left its topics and records in the old cluster.
fn in_new_cluster(
    bench: &Bench,
    server: Server,
    setup: &Setup,
    measure: impl Fn(&Visit<'_>) -> Result<Vec<Figure>>,
) -> Result<Vec<Figure>> {
    probe::repeat_stalled(bench.size.stall_repeats, || {
        let visit = Visit::start(bench, server, setup)?;
        visit.meter.warm_up(|| visit.rate(QUIET_RATE).run())?;
        measure(&visit)
    })
}

fn create(load: Load<'_>, step: u64) -> Result<()> {
    let topic = format!("{OTHER_TOPIC}-{step}");
    load.create(&topic, CHANGED_PARTITIONS)?;
    load.wait_for_replicas(&topic, BROKERS).map(drop)
}

/// Measures the quiet topic while another client repeats `step`, with `pause` between the steps.
fn beside(
    visit: &Visit<'_>,
    pause: Duration,
    step: impl Fn(Load<'_>, u64) -> Result<()> + Send,
) -> Result<Vec<Figure>> {
    let (measuring, has_ended) = mpsc::channel::<()>();
    let load = visit.load.with_lowest_priority();
    let repeat = move || -> Result<f64> {
        let (mut step_count, mut busy) = (0, Duration::ZERO);
        loop {
            let begin = Instant::now();
            step(load, step_count)?;
            (step_count, busy) = (step_count + 1, busy + begin.elapsed());
            if has_ended.recv_timeout(pause) != Err(RecvTimeoutError::Timeout) {
                return Ok(busy.as_secs_f64() / step_count as f64);
            }
        }
    };
    let (latency, step_seconds) = thread::scope(|scope| {
        let other = scope.spawn(repeat);
        let latency = visit.rate(QUIET_RATE).run();
        drop(measuring);
        (latency, other.join())
    });
    let step_seconds = step_seconds.ok().context("run the other client")??;
    Ok([traffic::delays(&latency?), vec![("step_s", step_seconds)]].concat())
}
