//! `cargo xtask bench streams`: `klamm-streams` beside Java's Kafka Streams, both on a Klamm node.
//! In the results, the server `kafka` stands for the Java application, and `beside` for another
//! build of `load-streams`.
//!
//! The application has one thread. A backlog is processed repeatedly in the same process, until its
//! CPU time is steady.
//! - `words` has 300,000 lines of ten words, from 50,000 words with a Zipf distribution.
//! - `windows` has one tumbling window of a minute, with 600,000 records and 100,000 random keys.
//! - `large` restores 10,000,000 keys with 1,000 bytes each in 512 MB, and then updates 100,000
//!   random keys. Java has a heap of 128 MiB, and 96 MiB for its RocksDB stores.
//!
//! Invariants:
//! - CPU time and memory are those of the application's process alone.
//! - A rate counts only if the results of the application add up to its input.

mod application;
mod memory_limit;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use super::process::{Used, watch};
use super::servers::Server;
use super::warm_up::steady;
use super::{Bench, Figure, Keep};
use crate::launcher::Running;
use crate::workspace;
use application::Application;
use memory_limit::MemoryLimit;

const JAVA: &str = "benches/streams/java/run";
const PARTITIONS: u64 = 4;
const MEMORY_LIMIT_BYTES: u64 = 512_000_000;
/// The input has old timestamps, which must not expire.
const NODE_PROPERTIES: &str = "group.initial.rebalance.delay.ms=0\n\
    log.retention.check.interval.ms=86400000\nlog.initial.task.delay.ms=86400000\n";
/// The end of a run is observed by its commit.
const COMMIT_EACH_SECOND: &str = "commit.interval.ms=1000";
const EXACTLY_ONCE: &str = "processing.guarantee=exactly_once_v2";

/// A name, the partitions of each topic, and the measurement.
type Scenario = (&'static str, u64, fn(&Setup) -> Result<Vec<Figure>>);

const SCENARIOS: &[Scenario] = &[
    ("words", PARTITIONS, |it| rate(it, "words", COMMIT_EACH_SECOND, 3, |lines| lines * 10)),
    ("windows", PARTITIONS, |it| rate(it, "windows", EXACTLY_ONCE, 6, |records| records)),
    ("large", PARTITIONS, large_state),
];

/// A node with the topics of one scenario, and the library that is measured on it.
struct Setup<'a> {
    bench: &'a Bench<'a>,
    /// `load-streams`.
    program: &'a Path,
    library: Server,
    node: Running,
}

/// Builds the Java and the Rust applications, and returns the Rust program.
///
/// # Errors
/// When a program does not build.
pub(super) fn build(root: &Path) -> Result<PathBuf> {
    workspace::run(Command::new(root.join(JAVA)).arg("--prepare"))?;
    workspace::built_for_release(root, "load-streams")
}

/// Measures one library in all scenarios, each on a fresh node.
///
/// # Errors
/// When the node, the application or the client fails, or a result is wrong.
pub(super) fn visit(bench: &Bench, program: &Path, library: Server, keep: Keep) -> Result<()> {
    for (name, partitions, measure) in SCENARIOS.iter().filter(|it| bench.is_chosen(it.0)) {
        let folder = bench.fresh_folder()?;
        let (klamm, data) = (bench.program(Server::Klamm), [folder.join("data")]);
        let node = Running::format_and_start_on(klamm, &folder, &data, NODE_PROPERTIES)?;
        let setup = Setup { bench, program, library, node };
        setup.client(&format!("create {partitions}"))?;
        // Looking up the offsets of a group creates their topic, which no scenario should wait for.
        setup.client("await")?;
        let figures = measure(&setup).with_context(|| format!("measure {name}"))?;
        keep(&format!("streams-{name}"), figures);
        setup.node.kill();
        fs::remove_dir_all(folder).context("remove the node's folder")?;
    }
    Ok(())
}

/// Processes backlogs of so many tenths of the usual number of records. `expected_sum` computes the
/// sum of the results from the number of input records.
fn rate(
    setup: &Setup,
    name: &str,
    property: &str,
    tenths: u64,
    expected_sum: fn(u64) -> u64,
) -> Result<Vec<Figure>> {
    let mut application = Application::start(setup.command(name, &[property]))?;
    application.await_running()?;
    let (count, mut total) = (setup.bench.size.records / 10 * tenths, 0);
    let (seconds, used) = steady(|| {
        total += count;
        setup.process_backlog(&application, &format!("{name} {} {count}", total - count))
    })?;
    let (sum, expected) = (setup.client("sum")?, expected_sum(total) as f64);
    ensure!(sum == [expected], "check the results: their sum is {sum:?}, not {expected}");
    Ok(rates(count, seconds, used))
}

fn large_state(setup: &Setup) -> Result<Vec<Figure>> {
    let (entries, count) = (10 * setup.bench.size.records, setup.bench.size.records / 10);
    setup.client(&format!("produce state 0 {entries}"))?;
    let limit = MemoryLimit::new(MEMORY_LIMIT_BYTES)?;
    let properties = [COMMIT_EACH_SECOND, "rocksdb.config.setter=Applications$SharedMemory"];
    let mut command = limit.wrap(&setup.command("latest", &properties));
    command.env("JAVA_HEAP", "128m");
    let mut application = Application::start(command)?;
    let (restore_seconds, _) = timed(application.id(), || application.await_running())?;
    let mut first = entries;
    let (seconds, used) = steady(|| {
        first += count;
        setup.process_backlog(&application, &format!("updates {} {count}", first - count))
    })?;
    Ok([rates(count, seconds, used), vec![("restore_s", restore_seconds)]].concat())
}

impl Setup<'_> {
    /// The command that runs an application.
    fn command(&self, name: &str, properties: &[&str]) -> Command {
        let mut command = match self.library {
            Server::Kafka => Command::new(self.bench.root.join(JAVA)),
            Server::Beside => Command::new(self.bench.program(Server::Beside).path()),
            _ => Command::new(self.program),
        };
        if self.library != Server::Kafka {
            command.arg("run");
        }
        command.arg(name).args(properties);
        command.arg(format!("bootstrap.servers={}", self.node.address()));
        command.arg(format!("state.dir={}", self.node.folder().join("state").display()));
        command
    }

    /// Runs a command of `load-streams` against the node, and returns the numbers that it prints.
    fn client(&self, line: &str) -> Result<Vec<f64>> {
        let (mut command, mut words) = (Command::new(self.program), line.split(' '));
        command.args(words.next()).arg(self.node.address().to_string()).args(words);
        let output = String::from_utf8(workspace::output(&mut command)?)?;
        Ok(output.split_whitespace().map(str::parse).collect::<Result<_, _>>()?)
    }

    /// Produces while the application is suspended, and measures until it has committed everything.
    fn process_backlog(&self, application: &Application, input: &str) -> Result<(f64, Used)> {
        application.signal("STOP")?;
        self.client(&format!("produce {input}"))?;
        timed(application.id(), || {
            application.signal("CONT")?;
            self.client("await").map(drop)
        })
    }
}

/// The seconds that `work` takes, and what a process uses meanwhile.
fn timed(id: u32, work: impl FnOnce() -> Result<()>) -> Result<(f64, Used)> {
    let started_at = Instant::now();
    watch(&[id], || work().map(|()| started_at.elapsed().as_secs_f64()))
}

fn rates(count: u64, seconds: f64, used: Used) -> Vec<Figure> {
    let [_, _, resident] = used.memory.figures();
    vec![
        ("per_cpu_s", count as f64 / used.cpu_seconds),
        ("per_s", count as f64 / seconds),
        resident,
    ]
}
