//! Three nodes that are broker and controller, of which one fails: how long clients wait.
//!
//! Nodes have the defaults of their program. Clients have theirs too, except while a node is
//! suspended: it answers nothing, and by default they would not ask another one for 20 to 30 s.
//!
//! Each client writes 200 records per second to six partitions. A record waits from the time when
//! it was due until its acknowledgement. Each fault counts as a round of the results.

mod nodes;
mod waits;

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::options::Size;
use super::servers::Server;
use super::traffic::PARTITIONS;
use super::{Bench, Figure};
use nodes::{NODES, Nodes};
use waits::{MaxWait, Seen, Waits};

const TOPIC: &str = "waits";
/// From a fault until clients are asked, so that each has sent to all partitions meanwhile.
const MEANWHILE: Duration = Duration::from_secs(1);
/// From the time that each broker leads its share until the next fault. franz-go asks for leaders
/// once in 5 s at most, and should have asked twice before the fault comes: for what has changed
/// last, and once more if it was too early.
const REST: Duration = Duration::from_secs(11);
const HEALED_MAX: Duration = Duration::from_secs(120);
const LOOK_AGAIN: Duration = Duration::from_millis(100);
/// Of clients while a node is suspended.
const TIMEOUT_MS: u32 = 1000;

/// Measures a new cluster, and tells `keep` the figures of each scenario.
///
/// # Errors
/// When a server or a client fails.
pub(super) fn visit(bench: &Bench, server: Server, keep: super::Keep) -> Result<()> {
    let klamm = bench.program(Server::Klamm).path();
    let folder = bench.fresh_folder()?;
    let nodes = Nodes::format_and_start(bench.program(server), klamm, &folder)?;
    let mut visit = Visit { bench, nodes, size: bench.size };
    visit.create(TOPIC, PARTITIONS)?;
    for Scenario { name, measure } in SCENARIOS {
        if bench.is_chosen(name) {
            let mut keep = |figures| keep(&format!("failover-{name}"), figures);
            measure(&mut visit, &mut keep).with_context(|| format!("measure {name}"))?;
        }
    }
    drop(visit);
    fs::remove_dir_all(folder).context("remove the servers' folder")
}

/// A kind of fault. It leaves nodes behind that run, except for the last.
struct Scenario {
    name: &'static str,
    measure: fn(&mut Visit, Keep) -> Result<()>,
}

/// Takes the figures of each fault as they come.
type Keep<'a> = &'a mut dyn FnMut(Vec<Figure>);

const SCENARIOS: &[Scenario] = &[
    Scenario { name: "kill", measure: |visit, keep| visit.kill(keep) },
    Scenario { name: "restart", measure: |visit, keep| visit.restart(keep) },
    Scenario { name: "suspend", measure: |visit, keep| visit.suspend(false, keep) },
    Scenario { name: "suspend-active", measure: |visit, keep| visit.suspend(true, keep) },
];

struct Visit<'a> {
    bench: &'a Bench<'a>,
    nodes: Nodes<'a>,
    size: Size,
}

impl Visit<'_> {
    /// Kills the node that is active controller, and leads partitions.
    fn kill(&mut self, keep: Keep) -> Result<()> {
        let mut clients = self.clients(MaxWait::Default)?;
        for _ in 0..self.size.kills {
            let active = self.settle(&mut clients)?;
            self.nodes.kill(active)?;
            thread::sleep(MEANWHILE);
            keep(figures(&clients.ask()?));
            self.nodes.start(active)?;
        }
        self.wait_until_healed()
    }

    /// Stops each node cleanly, and starts it again.
    fn restart(&mut self, keep: Keep) -> Result<()> {
        let mut clients = self.clients(MaxWait::Default)?;
        for index in 0..NODES {
            self.settle(&mut clients)?;
            self.nodes.stop(index)?;
            self.nodes.start(index)?;
            self.wait_until_healed()?;
            keep(figures(&clients.ask()?));
        }
        Ok(())
    }

    /// Suspends a node that leads partitions, either the active controller or another one.
    fn suspend(&self, is_active: bool, keep: Keep) -> Result<()> {
        let mut clients = self.clients(MaxWait::Milliseconds(TIMEOUT_MS))?;
        for _ in 0..self.size.suspensions {
            let active = self.settle(&mut clients)?;
            let index = if is_active { active } else { (active + 1) % NODES };
            self.nodes.signal(index, "STOP")?;
            thread::sleep(MEANWHILE);
            let seen = clients.ask();
            self.nodes.signal(index, "CONT")?;
            keep(figures(&seen?));
        }
        self.wait_until_healed()
    }

    fn clients(&self, max_wait: MaxWait) -> Result<Waits> {
        Waits::start(self.bench.root, &self.nodes.bootstrap(), TOPIC, PARTITIONS, max_wait)
    }

    fn create(&self, topic: &str, partitions: u32) -> Result<()> {
        let partitions = partitions.to_string();
        // One that was given up may have been created.
        let arguments = ["--create", "--if-not-exists", "--topic", topic];
        self.nodes.ask("topics", &[&arguments[..], &["--partitions", &partitions]].concat())?;
        Ok(())
    }

    /// Returns the node with the active controller when all replicas are in sync, each broker
    /// leads its share again, and clients have noticed.
    fn settle(&self, clients: &mut Waits) -> Result<usize> {
        let begin = Instant::now();
        let arguments = ["--election-type", "preferred", "--all-topic-partitions"];
        self.wait_until_healed()?;
        // A replica may have fallen behind again.
        while let Err(error) = self.nodes.ask("leader-election", &arguments) {
            ensure!(begin.elapsed() < HEALED_MAX, "elect the preferred leaders: {error:#}");
            self.wait_until_healed()?;
        }
        thread::sleep(REST);
        clients.ask()?;
        self.nodes.active()
    }

    fn wait_until_healed(&self) -> Result<()> {
        let begin = Instant::now();
        let arguments = ["--describe", "--under-replicated-partitions"];
        while !matches!(self.nodes.ask("topics", &arguments).as_deref(), Ok("")) {
            ensure!(begin.elapsed() < HEALED_MAX, "wait for the replicas: not all are in sync");
            thread::sleep(LOOK_AGAIN);
        }
        Ok(())
    }
}

fn figures(seen: &Seen) -> Vec<Figure> {
    let [franz_go, java] = seen.longest_ms;
    vec![("franz_go_ms", franz_go), ("java_ms", java), ("failed", seen.failed)]
}
