//! One life of the node: a runtime of its own with paused time, so that all tasks of the node end
//! with it, as with a process. Start, audit, workload under faults, end.

use crate::checker::{DiskAtEnd, End, SharedChecker};
use crate::clients::auditor::{Auditor, logged_commits};
use crate::clients::{ClientParts, NODE};
use crate::faults::{self, Faults, calm};
use crate::files::{self, logs};
use crate::panics;
use crate::random::{self, between, happens};
use crate::workload::Workload;
use crate::world::{LOG_DIR, SimulatedWallClock, World};
use broker::node::{Node, NodeDirectories};
use context::clock::Clock;
use context::environment::Environment;
use context::findings::Findings;
use context::loggers::NoLoggers;
use net::timers::Timers;
use net::transport::memory::MemoryNetwork;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use storage::checkpoint::{self, CleanShutdown, OffsetCheckpoint};
use storage::disk::Disk;
use storage::disk::simulated::poll_once;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// Some lives end after a time without faults.
const QUIET_MS: u64 = 7_000;
/// Time without faults before everything has to work.
const HEALING_MS: u64 = 10_000;
/// Time for every client to make progress.
const PROGRESS_MS: u64 = 20_000;

/// The plan of one life.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LifePlan {
    /// Counts lives.
    pub(crate) number: u32,
    pub(crate) kind: LifeKind,
}

/// The kind of a life.
#[derive(Debug, Clone, Copy)]
pub(crate) enum LifeKind {
    /// The workload runs under faults until the end.
    Faulty { fault_count: u32, end: End },
    /// The workload runs, and everything has to work.
    Healed,
    /// Everything is read once more.
    Read,
}

/// The state that outlives the lives.
pub(crate) struct Run {
    pub(crate) world: World,
    pub(crate) checker: SharedChecker,
    pub(crate) workload: Workload,
}

/// One life.
struct Life<'a> {
    run: &'a Run,
    plan: LifePlan,
    parts: ClientParts,
    before: Option<&'a DiskAtEnd>,
}

/// Runs one life; returns the disk at its end and the duration.
pub(crate) fn live(
    run: &Run,
    plan: LifePlan,
    before: Option<&DiskAtEnd>,
) -> (Option<DiskAtEnd>, Duration) {
    let runtime = random::runtime(run.world.seed);
    let lived = runtime.block_on(async {
        let began = Instant::now();
        let life = Life::new(run, plan, before);
        (life.live().await, began.elapsed())
    });
    drop(runtime);
    if let Some(panic) = panics::take() {
        run.checker.lock().violate("panics", "node", &panic);
    }
    lived
}

impl<'a> Life<'a> {
    fn new(run: &'a Run, plan: LifePlan, before: Option<&'a DiskAtEnd>) -> Self {
        let seed = run.world.seed;
        let network_seed = random::number(seed, &format!("network {}", plan.number));
        let parts = ClientParts {
            seed,
            life: plan.number,
            network: MemoryNetwork::new(network_seed, calm()),
            brokers: Arc::new(BTreeMap::from([(0, NODE)])),
            timers: Timers::start(),
            checker: run.checker.clone(),
            healed: Arc::new(AtomicBool::new(false)),
            round_trip_ms: None,
            wall_base_ms: run.world.wall_ms,
            began: Instant::now(),
        };
        parts.tell_time();
        run.checker.lock().life_begins();
        Self { run, plan, parts, before }
    }

    async fn live(&self) -> Option<DiskAtEnd> {
        if self.plan.number == 0 {
            self.run.world.format().await;
        }
        let mut node = match self.start().await {
            Ok(node) => node,
            Err(message) => {
                self.violate("progress", &message);
                return None;
            }
        };
        self.audit().await;
        let end = match self.plan.kind {
            LifeKind::Faulty { fault_count, end } => {
                let mut faults = Faults::new(&self.run.world.disk, &self.parts);
                let clients = self.run.workload.spawn(&self.parts);
                let gave_up = self.suffer(&mut node, &mut faults, fault_count).await;
                // A node that has failed is stopped too, as the command line does.
                if gave_up || end == End::CleanStop {
                    faults.heal();
                    self.stop(node).await;
                } else {
                    self.leave_unsynced_records().await;
                }
                faults.heal();
                drop(clients);
                if gave_up { End::Kill } else { end }
            }
            LifeKind::Healed => {
                let clients = self.run.workload.spawn(&self.parts);
                self.heal(&node, &clients).await;
                drop(clients);
                self.audit_again().await;
                self.stop(node).await;
                End::CleanStop
            }
            LifeKind::Read => {
                self.stop(node).await;
                End::CleanStop
            }
        };
        self.parts.tell_time();
        Some(self.end(end))
    }

    async fn start(&self) -> Result<Node, String> {
        let world = &self.run.world;
        let disk: Arc<dyn Disk> = world.disk.clone();
        let environment = Environment {
            disk: Arc::clone(&disk),
            connections_max: usize::MAX,
            request_bytes_max: 64 << 20,
            transport: Arc::new(self.parts.network.node("node", NODE)),
            clock: Clock::new(Arc::new(SimulatedWallClock {
                base_ms: world.wall_ms,
                began: Instant::now(),
            })),
            random: self.parts.random("node"),
            timers: Timers::start(),
            control: Handle::current(),
            tls: Handle::current(),
            bulk: Handle::current(),
            loggers: Arc::new(NoLoggers),
            findings: Findings::default(),
            schemas: None,
            objects: None,
        };
        let claimed = NodeDirectories::claim(&disk, &world.config, &environment.random).await;
        let directories = claimed.map_err(|error| error.to_string())?;
        let node = Node::start(environment, Arc::clone(&world.config), directories);
        match tokio::time::timeout(Duration::from_secs(60), node).await {
            Ok(node) => node.map_err(|error| format!("{error:?}")),
            Err(_) => Err("the node does not start within a minute".to_owned()),
        }
    }

    /// Reads everything, and creates the first topics at the first start.
    async fn audit(&self) {
        let disk = &self.run.world.disk;
        let now = logs::scan(&files::current(disk, logs::is_wanted));
        if let Some(before) = self.before {
            self.parts.checker.lock().check_logs(before, &now);
        }
        let mut auditor = Auditor::new(&self.parts);
        auditor.audit(self.before, &logged_commits(&now)).await;
        if self.plan.number == 0 && !Workload::prepare(&self.parts).await {
            self.violate("progress", "the first topics cannot be created");
        }
    }

    async fn audit_again(&self) {
        // The last requests of the clients are still on their way.
        self.parts.sleep_ms(1_000).await;
        let disk = &self.run.world.disk;
        let now = logs::scan(&files::current(disk, logs::is_wanted));
        let mut auditor = Auditor::new(&self.parts);
        auditor.audit(None, &logged_commits(&now)).await;
    }

    /// Runs the faults; returns whether the node failed.
    async fn suffer(&self, node: &mut Node, faults: &mut Faults, fault_count: u32) -> bool {
        let random = self.parts.random("moments");
        for _ in 0..=fault_count {
            let pause_ms = between(&random, 200, 2_500);
            tokio::select! {
                biased;
                failure = node.wait_for_failure() => {
                    let mut checker = self.parts.checker.lock();
                    checker.record("node", &format!("gave up: {failure}"));
                    checker.counters.gave_up += 1;
                    return true;
                }
                () = self.parts.sleep_ms(pause_ms) => {}
            }
            self.parts.tell_time();
            if self.parts.checker.lock().history.violation().is_some() {
                return false;
            }
            faults.step(node).await;
        }
        if happens(&random, 30) {
            // Time for flushes that are due soon.
            faults.heal();
            self.parts.sleep_ms(QUIET_MS).await;
            self.parts.tell_time();
        }
        false
    }

    /// Holds up the last fsyncs of some lives. The simulated disk has no latency, so a crash would
    /// otherwise hardly ever come between an append and its fsync.
    async fn leave_unsynced_records(&self) {
        let random = self.parts.random("last fsyncs");
        if happens(&random, 70) {
            self.run.world.disk.stall_syncs();
            self.parts.sleep_ms(between(&random, 1, 500)).await;
        }
    }

    /// Without faults, every client has to make progress, and none notices that the controller
    /// gives up its lead and takes it again.
    async fn heal(&self, node: &Node, _clients: &JoinSet<()>) {
        let parts = &self.parts;
        parts.sleep_ms(HEALING_MS).await;
        parts.healed.store(true, Ordering::Relaxed);
        parts.checker.lock().watch_progress();
        faults::resign(node, &parts.checker).await;
        parts.sleep_ms(PROGRESS_MS).await;
        parts.healed.store(false, Ordering::Relaxed);
        parts.tell_time();
        parts.checker.lock().check_progress(&self.run.workload.names(parts));
    }

    async fn stop(&self, node: Node) {
        let stopped = tokio::time::timeout(Duration::from_secs(120), node.stop()).await;
        self.parts.tell_time();
        if stopped.is_err() {
            self.violate("progress", "the node does not stop within two minutes");
        }
    }

    /// Ends the life; the present contents of the disk count.
    fn end(&self, end: End) -> DiskAtEnd {
        let disk = &self.run.world.disk;
        let path = Path::new(LOG_DIR).join(OffsetCheckpoint::RECOVERY_POINTS);
        let recovery_points = poll_once(checkpoint::load(disk.as_ref(), &path));
        let mut checker = self.parts.checker.lock();
        let at_end = DiskAtEnd {
            end,
            durable: logs::scan(&disk.durable_files(logs::is_wanted)),
            recovery_points: recovery_points.and_then(Result::ok).flatten(),
        };
        match end {
            End::PowerLoss => {
                checker.check_recovery_points(&at_end);
                disk.crash();
            }
            End::Kill => {}
            // A node whose disk has failed cannot stop cleanly.
            End::CleanStop if !self.has_mark() => {
                if !matches!(self.plan.kind, LifeKind::Faulty { .. }) {
                    checker.violate("durability", "node", "a clean stop leaves no mark of it");
                }
            }
            End::CleanStop => {
                let files = files::current(disk, |path| {
                    logs::is_wanted(path) || files::indexes::is_wanted(path)
                });
                checker.check_indexes(Path::new(LOG_DIR), &logs::scan(&files), &files);
            }
        }
        checker.life_ends(end);
        at_end
    }

    /// Whether the log directory is marked as cleanly stopped.
    fn has_mark(&self) -> bool {
        let entries = poll_once(self.run.world.disk.list(Path::new(LOG_DIR)));
        let entries = entries.and_then(Result::ok).unwrap_or_default();
        entries.iter().any(|entry| entry.name == CleanShutdown::FILE_NAME)
    }

    fn violate(&self, invariant: &'static str, message: &str) {
        self.parts.tell_time();
        self.parts.checker.lock().violate(invariant, "node", message);
    }
}
