//! The cost of a record as one dimension of the load grows. [`report`] shows the curves.
//!
//! - The base load is one partition, one idempotent producer with `acks=all`, one consumer with a
//!   fetch session, and records of 1 KiB. `benches/load/lockstep.go` is the client.
//! - Before a point is measured, every partition and every connection carries a record. A run then
//!   lasts 1.5 s or 300 MB, so it excludes most background work.
//! - A node grows from point to point. Kafka keeps its warm JVM for the whole round, so its memory
//!   mostly shows how much of its heap it has touched.
//! - A point fails if the server exits, returns a fatal error or 20 s of retriable errors, does not
//!   respond on a new connection within 5 s, or needs over five minutes.
//! - The stored results were measured with an open-file limit of 20,000. Kafka keeps a file open
//!   for each partition, so that limit ends its curve of partitions.
//!
//! Invariant: a point that fails ends its curve, and the next curve gets a new node.

pub(super) mod report;

use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use super::counts::{exchange_line, read_line, spawn_piped};
use super::load::{CLIENT, Load, number, parse};
use super::page::rows::Row;
use super::servers::Server;
use super::{Bench, Figure, Keep, machine, process, warm_up};
use crate::launcher::Running;

const LARGE_RECORDS: &str = "message.max.bytes=11000000\n";
/// Takes descriptors from Klamm's log files, so the other curves run without it.
const MANY_CONNECTIONS: &str = "max.connections=10100\n";
const FAILED_AT: &str = "failed_at";
/// Lets a new JVM compile the request path, and includes one checkpoint of all high watermarks.
const LONG_RUN: &str = "--run=5s";
/// From here on, checkpoints affect the cost.
const MANY_PARTITIONS: u32 = 10_000;
/// From here on, the first access to new pages of the page cache affects the cost.
const LARGE_BYTES: u32 = 100_000;

pub(super) struct Curve {
    pub(super) scenario: &'static str,
    /// The name for `--only`, and the option of the client.
    name: &'static str,
    unit: &'static str,
    /// Each value of the dimension, with its measures of CPU, memory and setup time.
    points: &'static [(u32, [&'static str; 3])],
    pub(super) rows: &'static [Row],
}

macro_rules! curve {
    ($name:literal, $unit:literal, $($at:literal),+) => {
        Curve {
            scenario: concat!("growth-", $name),
            name: $name,
            unit: $unit,
            points: &[$(
                ($at, [concat!("cpu_us_", $at), concat!("mib_", $at), concat!("setup_s_", $at)])
            ),+],
            rows: &[
                $((concat!("cpu_us_", $at), concat!($unit, " ", $at, ": CPU per record, µs"), 0),)+
                $((concat!("mib_", $at), concat!($unit, " ", $at, ": memory, MiB"), 1),)+
                (FAILED_AT, concat!("**failed** at this number of ", $unit), 0),
            ],
        }
    };
}

pub(super) const CONSUMERS: Curve = curve!("consumers", "consumers", 1, 10, 100, 1000);
pub(super) const CONNECTIONS: Curve =
    curve!("connections", "connections", 10, 100, 1000, 9000, 10_000);
pub(super) const SIZE: Curve =
    curve!("size", "bytes", 10, 100, 1000, 10_000, 100_000, 1_000_000, 10_000_000);
pub(super) const PARTITIONS: Curve =
    curve!("partitions", "partitions", 10, 100, 1000, 10_000, 100_000);
/// Partitions come last, because they stay on the node.
const CURVES: [Curve; 4] = [CONSUMERS, CONNECTIONS, SIZE, PARTITIONS];

/// # Errors
/// When a node does not start or warm up.
pub(super) fn visit(bench: &Bench, server: Server, keep: Keep) -> Result<()> {
    let mut healthy = None;
    for curve in CURVES.iter().filter(|curve| bench.is_chosen(curve.name)) {
        let node = healthy.take().map_or_else(|| Node::start(bench, server, curve), Ok)?;
        let measure = |at| {
            let option = format!("--{}={at}", curve.name);
            let costs = match (curve.name, at) {
                ("partitions", MANY_PARTITIONS..) => {
                    node.measure(curve.name, &[&option, LONG_RUN], 0)
                }
                ("size", LARGE_BYTES..) => node.measure(curve.name, &[&option], bench.size.records),
                _ => node.measure(curve.name, &[&option], 0),
            };
            costs.inspect_err(|error| println!("{error:#}\n{}", node.running.last_words()))
        };
        let keep = |figures| keep(curve.scenario, figures);
        let is_complete = curve.follow(bench.size.growth_points, measure, keep);
        // Memory that a node retains would hide the next curve, but a JVM is slow to warm up.
        healthy = (is_complete && node.is_java).then_some(node);
    }
    Ok(())
}

impl Curve {
    /// Measures up to `count` points, and returns whether all succeeded.
    fn follow(
        &self,
        count: usize,
        measure: impl Fn(u32) -> Result<[f64; 3]>,
        mut keep: impl FnMut(Vec<Figure>),
    ) -> bool {
        for &(at, measures) in self.points.iter().take(count) {
            let Ok(costs) = measure(at) else {
                keep(vec![(FAILED_AT, at.into())]);
                return false;
            };
            keep(measures.into_iter().zip(costs).collect());
        }
        true
    }
}

struct Node<'a> {
    bench: &'a Bench<'a>,
    running: Running,
    is_java: bool,
}

impl<'a> Node<'a> {
    fn start(bench: &'a Bench, server: Server, curve: &Curve) -> Result<Self> {
        let (program, folder) = (bench.program(server), bench.lasting_folder()?);
        let data = [folder.join("data")];
        let connections = if curve.name == CONNECTIONS.name { MANY_CONNECTIONS } else { "" };
        let limits = format!("{LARGE_RECORDS}{connections}");
        let running = Running::format_and_start_on(program, &folder, &data, &limits)?;
        Load::new(bench.root, running.address()).create("ready", 1)?;
        let node = Self { bench, running, is_java: program.is_java() };
        if node.is_java {
            node.measure("warm-up", &[LONG_RUN], 0)?;
        }
        Ok(node)
    }

    /// Microseconds of CPU per record, MiB of memory, and seconds of setup.
    fn measure(&self, topic: &str, options: &[&str], touched_records: u64) -> Result<[f64; 3]> {
        let mut command = Command::new(self.bench.root.join(CLIENT));
        command.args(["lockstep", "--bootstrap", &self.running.address().to_string()]);
        let begin = Instant::now();
        let mut client = spawn_piped(command.args(["--topic", topic]).args(options))?;
        read_line(&mut client).with_context(|| format!("set up {options:?}"))?;
        let setup_seconds = begin.elapsed().as_secs_f64();
        let mut run = || {
            machine::touch_free_memory(touched_records)?;
            let (line, mut used) =
                process::watch(&[self.running.id()], || exchange_line(&mut client))?;
            // Runs differ in their number of records, so the warm-up compares the CPU for one.
            used.cpu_seconds /= number(&parse(&line)?, "records")?;
            Ok(((), used))
        };
        let ((), used) = if self.is_java { warm_up::steady(run) } else { run() }?;
        ensure!(client.wait()?.success(), "close the fetch sessions: the client failed");
        let [(_, anonymous_mib), ..] = used.memory.figures();
        Ok([used.cpu_seconds * 1e6, anonymous_mib, setup_seconds])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_point_is_recorded_and_ends_the_curve() {
        let mut kept = Vec::new();
        let measure = |at| (at != 10).then_some([1.0, 2.0, 3.0]).context("fail");
        assert!(!CONSUMERS.follow(4, measure, |figures| kept.extend(figures)));
        let expected = [("cpu_us_1", 1.0), ("mib_1", 2.0), ("setup_s_1", 3.0), (FAILED_AT, 10.0)];
        assert_eq!(kept, expected);
    }
}
