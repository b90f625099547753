//! Simulation of a cluster: three brokers and three controllers on one runtime, on three machines
//! or on six, each with a disk of its own. Clients and checkers are those of the simulation of one
//! node.
//!
//! ```text
//! seed ─> start ─> [ clients work under faults ─> all faults end ─> everything recovers
//!      ─> every client gets on ─> quiet ─> everything is read, disks are compared ] * phases
//!      ─> stop
//! ```
//!
//! Invariants that are checked are those of `checker` that a cluster keeps. Beyond them, everything
//! has recovered two minutes after the faults.
//!
//! A seed determines the faults and what clients do, and with `--cfg tokio_unstable` the whole run:
//! otherwise tokio's `watch` wakes those who wait for one value in another order each time, and
//! here several nodes wait for the controller.

pub(crate) mod application;
pub(crate) mod balancer;
mod decay;
mod disks;
mod faults;
mod latency;
mod layout;
mod logging;
mod machines;
mod recovery;
mod store;

use crate::checker::SharedChecker;
use crate::clients::ClientParts;
use crate::clients::auditor::{Auditor, LoggedCommits, logged_commits};
use crate::faults::calm;
use crate::files::{self, logs};
use crate::panics;
use crate::random::{self, between};
use crate::simulation::Outcome;
use crate::workload::Workload;
use crate::world::WALL_ORIGIN_MS;
use faults::Faults;
use layout::{BROKERS, DATA, Layout, address};
use machines::Machines;
use net::timers::Timers;
use net::transport::memory::MemoryNetwork;
use protocol::topic::METADATA_TOPIC;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// Faults of a phase at most.
const FAULTS_MAX: u64 = 6;
/// Time after the recovery before every request has to be answered.
const SETTLING: Duration = Duration::from_secs(5);
/// Time for every client to get on. Members of groups wait for each other several times.
const PROGRESS: Duration = Duration::from_secs(20);
/// Time for requests that were on their way, and for files of deleted topics to go.
const QUIET: Duration = Duration::from_secs(8);
const STOPPED_WITHIN: Duration = Duration::from_secs(60);

/// A repair, which can also follow a power loss, rolls a segment of one replica. The replicas would
/// differ once that segment is compacted.
const NO_COMPACTION: &str = "log.cleaner.enable=false\n";

/// A run.
struct Cluster {
    layout: Layout,
    parts: ClientParts,
    machines: Machines,
    workload: Workload,
}

/// Runs a seed with this number of faults.
pub fn run_cluster(seed: u64, steps: u32) -> Outcome {
    run(seed, NO_COMPACTION, async |cluster| cluster.live(steps).await)
}

/// Runs a seed without faults, with a constant round trip of 100 to 400 ms.
pub fn run_cluster_with_latency(seed: u64) -> Outcome {
    run(seed, "", Cluster::live_with_latency)
}

/// Runs a seed in which volumes decay, hang and are replaced, in this number of phases.
pub fn run_cluster_with_failing_disks(seed: u64, steps: u32) -> Outcome {
    run(seed, NO_COMPACTION, async |cluster| cluster.live_with_failing_disks(steps).await)
}

fn run(
    seed: u64,
    properties: &str,
    live: impl AsyncFnOnce(&mut Cluster) -> Result<(), String>,
) -> Outcome {
    run_with_layout(seed, Layout::of_seed(seed), properties, live)
}

fn run_with_layout(
    seed: u64,
    layout: Layout,
    properties: &str,
    live: impl AsyncFnOnce(&mut Cluster) -> Result<(), String>,
) -> Outcome {
    panics::listen();
    let runtime = random::runtime(seed);
    let checker = SharedChecker::default();
    runtime.block_on(async {
        let mut cluster = Cluster::new(seed, layout, properties, &checker).await;
        let _capture = logging::capture(&cluster.parts);
        if let Err(message) = live(&mut cluster).await {
            cluster.parts.tell_time();
            checker.lock().violate("progress", "node", &message);
        }
    });
    drop(runtime);
    if let Some(panic) = panics::take() {
        checker.lock().violate("panics", "node", &panic);
    }
    let checker = checker.lock();
    Outcome {
        hash: checker.history.hash(),
        counters: checker.counters,
        violation: checker.history.violation().cloned(),
    }
}

impl Cluster {
    async fn new(seed: u64, layout: Layout, properties: &str, checker: &SharedChecker) -> Self {
        let parts = ClientParts {
            seed,
            life: 0,
            network: MemoryNetwork::new(random::number(seed, "network"), calm()),
            brokers: Arc::new(layout.brokers().iter().map(|&id| (id, address(id))).collect()),
            timers: Timers::start(),
            checker: checker.clone(),
            healed: Arc::new(AtomicBool::new(false)),
            round_trip_ms: None,
            wall_base_ms: WALL_ORIGIN_MS,
            began: Instant::now(),
        };
        parts.record("node", &format!("{layout:?}"));
        let machines = Machines::new(layout, properties, &parts).await;
        Self { layout, parts, machines, workload: Workload::new() }
    }

    /// # Errors
    /// When something does not start, recover or stop in time.
    async fn live(&mut self, steps: u32) -> Result<(), String> {
        self.start().await?;
        let random = random::stream(self.parts.seed, "faults");
        let mut left = steps;
        while left > 0 && !self.is_broken() {
            let fault_count = left.min(between(&random, 1, FAULTS_MAX) as u32);
            left -= fault_count;
            let clients = self.workload.spawn(&self.parts);
            let faults = Faults::new(self.layout, &random, &self.parts);
            faults.run(&mut self.machines, fault_count).await;
            self.end_phase(clients).await?;
        }
        self.stop().await
    }

    /// Checks the recovery from the faults of a phase, stops the clients and audits the data.
    async fn end_phase(&mut self, clients: JoinSet<()>) -> Result<(), String> {
        recovery::wait(&self.parts, &mut self.machines).await?;
        self.parts.record("faults", "everything has recovered");
        self.watch_progress().await;
        drop(clients);
        sleep(QUIET).await;
        recovery::wait_for_replicas(&self.parts).await?;
        self.audit().await;
        self.parts.life += 1;
        Ok(())
    }

    /// Starts all nodes, and creates the first topics.
    async fn start(&mut self) -> Result<(), String> {
        self.start_nodes().await?;
        if !Workload::prepare(&self.parts).await {
            return Err("the first topics cannot be created".to_owned());
        }
        Ok(())
    }

    async fn start_nodes(&mut self) -> Result<(), String> {
        for id in self.layout.nodes() {
            self.machines.start(id);
        }
        recovery::wait(&self.parts, &mut self.machines).await
    }

    fn is_broken(&self) -> bool {
        self.parts.checker.lock().history.violation().is_some()
    }

    /// Without faults every request is answered, and every client gets on.
    async fn watch_progress(&self) {
        sleep(SETTLING).await;
        self.parts.healed.store(true, Ordering::Relaxed);
        self.expect_progress(PROGRESS).await;
        self.parts.healed.store(false, Ordering::Relaxed);
    }

    async fn expect_progress(&self, within: Duration) {
        self.parts.checker.lock().watch_progress();
        sleep(within).await;
        self.parts.tell_time();
        self.parts.checker.lock().check_progress(&self.workload.names(&self.parts));
    }

    /// Compares all disks, and reads everything.
    async fn audit(&self) {
        let commits = self.compare_disks();
        Auditor::new(&self.parts).audit(None, &commits).await;
    }

    fn scan_logs(&self, id: i32) -> BTreeMap<String, logs::ScannedLog> {
        logs::scan(&files::current(self.machines.disk(id), logs::is_wanted))
    }

    /// Returns the commits that are on all disks.
    fn compare_disks(&self) -> LoggedCommits {
        let nodes = self.layout.nodes().into_iter();
        let mut nodes: BTreeMap<_, _> = nodes.map(|id| (id, self.scan_logs(id))).collect();
        let mut metadata = BTreeMap::new();
        for (id, logs) in &mut nodes {
            let name = format!("{METADATA_TOPIC}-0");
            let log = logs.remove(&name).map(|log| (name, log));
            metadata.insert(*id, log.into_iter().collect());
        }
        nodes.retain(|id, _| BROKERS.contains(id));
        self.parts.tell_time();
        let mut checker = self.parts.checker.lock();
        checker.check_replicas(&metadata);
        checker.check_replicas(&nodes);
        logged_commits(&nodes[&BROKERS[0]])
    }

    /// Stops all nodes, one after the other: brokers need the controllers for their leave.
    async fn stop(&mut self) -> Result<(), String> {
        for id in self.layout.nodes() {
            self.machines.stop(id);
            let began = Instant::now();
            while self.machines.is_running(id) {
                if began.elapsed() > STOPPED_WITHIN {
                    return Err(format!("{id} does not stop"));
                }
                sleep(Duration::from_millis(50)).await;
                self.machines.tend().await;
            }
            if !BROKERS.contains(&id) {
                continue;
            }
            if !self.machines.has_stopped_cleanly(id) {
                return Err(format!("{id} leaves no mark of a clean stop"));
            }
            let is_wanted = |path: &Path| logs::is_wanted(path) || files::indexes::is_wanted(path);
            let files = files::current(self.machines.disk(id), is_wanted);
            let mut checker = self.parts.checker.lock();
            checker.check_indexes(Path::new(DATA), &logs::scan(&files), &files);
        }
        Ok(())
    }
}
