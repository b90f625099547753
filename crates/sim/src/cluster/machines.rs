//! The machines of a cluster: a disk and an address each, on which nodes live one after the other,
//! each in a task of its own: several may start and stop at a time, and need each other for it.
//!
//! All nodes share a runtime. One that is killed or loses its power is cut off from disk and
//! network for ever; what is left of it waits until the run is over.

use super::layout::{DATA, Layout, address, config, format_options};
use super::store::{Account, LiveStore};
use crate::clients::ClientParts;
use crate::random;
use crate::world::{SimulatedWallClock, WALL_ORIGIN_MS};
use broker::node::{Node, NodeDirectories};
use broker::node_context::NodeContext;
use config::BrokerConfig;
use context::clock::Clock;
use context::environment::Environment;
use context::findings::Findings;
use context::loggers::NoLoggers;
use net::BoxFuture;
use net::timers::Timers;
use net::transport::memory::{MemoryNetwork, MemoryTransport};
use net::transport::{Address, Binding, Connection, Transport};
use objects::Store;
use quorum::format;
use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use storage::checkpoint::CleanShutdown;
use storage::disk::simulated::{Fault, HaltingDisk, Operation, SimulatedDisk, poll_once};
use storage::disk::{Disk, DiskErrorKind};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinHandle, spawn};

pub(super) struct Machines {
    parts: ClientParts,
    machines: BTreeMap<i32, Machine>,
    life_count: u32,
    account: Option<Account>,
    /// A node that nothing starts, whatever faults end.
    pub(super) absent: Option<i32>,
    /// Receives each node that has become ready, so that other code can run in its process.
    pub(super) processes: Option<mpsc::UnboundedSender<Process>>,
}

/// The process of a node that is ready.
pub(super) struct Process {
    pub(super) node: Arc<NodeContext>,
    /// Completes when the process ends.
    pub(super) end: oneshot::Receiver<()>,
}

struct Machine {
    disk: Arc<SimulatedDisk>,
    file: String,
    /// Whether a node that has ended is to be started again.
    is_wanted: bool,
    /// Whether a flush was made to fail: what the system shows of files may not be on the disk.
    is_cache_wrong: bool,
    life: Option<Life>,
}

/// A node, from the start of its process to the end.
struct Life {
    disk: Arc<HaltingDisk>,
    is_dead: Arc<AtomicBool>,
    is_ready: Arc<AtomicBool>,
    /// Asks it to stop; none if that was done.
    stop: Option<oneshot::Sender<()>>,
    /// The reason if it has ended by itself.
    task: JoinHandle<Result<(), String>>,
}

/// The network as a node sees it while it lives.
#[derive(Debug)]
pub(super) struct LiveTransport {
    pub(super) transport: MemoryTransport,
    pub(super) is_dead: Arc<AtomicBool>,
}

impl Machines {
    /// Machines with formatted disks, without nodes. Each node also gets `properties`.
    pub(super) async fn new(layout: Layout, properties: &str, parts: &ClientParts) -> Self {
        let seed = parts.seed;
        let mut machines = BTreeMap::new();
        for id in layout.nodes() {
            let disk = Arc::new(formatted_disk(seed, layout, id).await);
            let file = layout.properties(seed, id) + properties;
            machines.insert(
                id,
                Machine { disk, file, is_wanted: false, is_cache_wrong: false, life: None },
            );
        }
        Self::of(machines, parts)
    }

    /// Machines on the network of `parts`, whose disks are copies of these. No node runs on them.
    pub(super) fn copy(&self, parts: &ClientParts) -> Self {
        let copy = |machine: &Machine| Machine {
            disk: Arc::new(machine.disk.snapshot()),
            file: machine.file.clone(),
            is_wanted: false,
            is_cache_wrong: false,
            life: None,
        };
        let machines = self.machines.iter().map(|(id, machine)| (*id, copy(machine))).collect();
        Self::of(machines, parts)
    }

    fn of(machines: BTreeMap<i32, Machine>, parts: &ClientParts) -> Self {
        let (life_count, account, absent, processes) = Default::default();
        Self { parts: parts.clone(), machines, life_count, account, absent, processes }
    }

    pub(super) fn config(&self, id: i32) -> BrokerConfig {
        config(&self.machines[&id].file)
    }

    pub(super) const fn network(&self) -> &MemoryNetwork {
        &self.parts.network
    }

    pub(super) fn disk(&self, id: i32) -> &Arc<SimulatedDisk> {
        &self.machines[&id].disk
    }

    /// Starts a node, and again whenever it has ended by itself.
    pub(super) fn start(&mut self, id: i32) {
        if self.absent == Some(id) {
            return;
        }
        let machine = self.machine(id);
        machine.is_wanted = true;
        if machine.life.is_none() {
            self.begin_life(id);
        }
    }

    /// Asks a node to stop. One that is not ready yet would end at once, as if it had been killed:
    /// it goes on.
    pub(super) fn stop(&mut self, id: i32) {
        let machine = self.machine(id);
        let life = machine.life.as_mut().filter(|life| life.is_ready.load(Ordering::Relaxed));
        if let Some(life) = life {
            life.stop = None;
            machine.is_wanted = false;
        }
    }

    /// Kills a node: what it has written is there.
    pub(super) fn kill(&mut self, id: i32) {
        self.end(id);
        self.disk(id).kill();
    }

    /// Cuts the power of a machine: what was not synced may be lost.
    pub(super) fn cut_power(&mut self, id: i32) {
        self.end(id);
        self.machine(id).is_cache_wrong = false;
        self.disk(id).crash();
    }

    /// Kills a node, and gives its machine another disk.
    pub(super) fn replace_disk(&mut self, id: i32, disk: SimulatedDisk) {
        self.kill(id);
        self.machine(id).disk = Arc::new(disk);
        self.parts.checker.lock().counters.replaced_disks += 1;
    }

    /// Kills a node, and formats its disk as for its first start.
    pub(super) async fn empty_disk(&mut self, layout: Layout, id: i32) {
        self.replace_disk(id, formatted_disk(self.parts.seed, layout, id).await);
    }

    /// Resets all connections between nodes.
    pub(super) fn reset_connections(&self) {
        for one in self.machines.keys() {
            for (other, _) in self.machines.range(..one) {
                self.network().reset(address(*one), address(*other));
            }
        }
    }

    /// Adds lines to the configuration of all nodes, from their next start on.
    pub(super) fn configure(&mut self, properties: &str) {
        self.machines.values_mut().for_each(|machine| machine.file += properties);
    }

    /// As [`Self::configure`], for one node.
    pub(super) fn configure_node(&mut self, id: i32, properties: &str) {
        self.machine(id).file += properties;
    }

    /// Gives all nodes this object store, from their next start on.
    pub(super) fn attach_store(&mut self, account: Account) {
        self.account = Some(account);
    }

    /// Lets the next flush of a log fail.
    pub(super) fn fail_sync(&mut self, id: i32) {
        self.machine(id).is_cache_wrong = true;
        self.disk(id).order_fault(Fault::new(Operation::Sync, ".log", DiskErrorKind::Failed));
    }

    /// Takes back a failure that has not happened yet.
    pub(super) fn cancel_sync_failure(&mut self, id: i32) {
        if self.disk(id).cancel_faults() {
            self.machine(id).is_cache_wrong = false;
        }
    }

    /// Notes which nodes have ended, and starts those that are wanted.
    pub(super) async fn tend(&mut self) {
        let ids: Vec<i32> = self.machines.keys().copied().collect();
        for id in ids {
            let ended = self.machine(id).life.take_if(|life| life.task.is_finished());
            if let Some(mut life) = ended {
                let said = match (&mut life.task).await {
                    Ok(Ok(())) => "has stopped".to_owned(),
                    Ok(Err(message)) => format!("has failed: {message}"),
                    Err(_) => "has panicked".to_owned(),
                };
                self.parts.record("node", &format!("{id} {said}"));
                // What is left of a process ends with it.
                life.cut_off();
                self.parts.network.crash(address(id));
                match std::mem::take(&mut self.machine(id).is_cache_wrong) {
                    true => self.disk(id).crash(),
                    false => self.disk(id).kill(),
                }
            }
            let machine = self.machine(id);
            if machine.is_wanted && machine.life.is_none() {
                self.begin_life(id);
            }
        }
    }

    /// Whether there is a process, ready or not.
    pub(super) fn is_running(&self, id: i32) -> bool {
        self.machines[&id].life.is_some()
    }

    /// A node that was asked to stop and has not ended yet. It may still answer requests.
    pub(super) fn stopping(&self) -> Option<i32> {
        let is_stopping =
            |machine: &Machine| machine.life.as_ref().is_some_and(|it| it.stop.is_none());
        self.machines.iter().find(|(_, machine)| is_stopping(machine)).map(|(id, _)| *id)
    }

    /// Whether the log directory is marked as cleanly stopped.
    pub(super) fn has_stopped_cleanly(&self, id: i32) -> bool {
        let entries = poll_once(self.disk(id).list(Path::new(DATA)));
        let entries = entries.and_then(Result::ok).unwrap_or_default();
        entries.iter().any(|entry| entry.name == CleanShutdown::FILE_NAME)
    }

    fn machine(&mut self, id: i32) -> &mut Machine {
        self.machines.get_mut(&id).expect("faults name machines that there are")
    }

    fn begin_life(&mut self, id: i32) {
        self.life_count += 1;
        let name = format!("node {id} in life {}", self.life_count);
        let machine = &self.machines[&id];
        let (is_dead, is_ready) = (Arc::<AtomicBool>::default(), Arc::<AtomicBool>::default());
        let disk = Arc::new(HaltingDisk::new(&machine.disk, u64::MAX));
        let transport = self.parts.network.node(&format!("n{id}"), address(id));
        let environment = Environment {
            disk: Arc::clone(&disk) as Arc<dyn Disk>,
            connections_max: usize::MAX,
            request_bytes_max: 64 << 20,
            transport: Arc::new(LiveTransport { transport, is_dead: Arc::clone(&is_dead) }),
            clock: Clock::new(Arc::new(SimulatedWallClock {
                base_ms: WALL_ORIGIN_MS,
                began: self.parts.began,
            })),
            random: random::stream(self.parts.seed, &name),
            timers: Timers::start(),
            control: Handle::current(),
            tls: Handle::current(),
            bulk: Handle::current(),
            loggers: Arc::new(NoLoggers),
            findings: Findings::default(),
            schemas: None,
            objects: self.account.clone().map(|account| {
                Arc::new(LiveStore { account, is_dead: Arc::clone(&is_dead) }) as Arc<dyn Store>
            }),
        };
        let (stop, stopping) = oneshot::channel();
        let (file, processes) = (machine.file.clone(), self.processes.clone());
        let task = spawn(live(environment, file, stopping, Arc::clone(&is_ready), processes));
        self.machine(id).life = Some(Life { disk, is_dead, is_ready, stop: Some(stop), task });
        self.parts.record("node", &format!("{id} starts"));
        self.parts.checker.lock().node_starts();
    }

    /// Cuts a process off from everything.
    fn end(&mut self, id: i32) {
        let machine = self.machine(id);
        machine.is_wanted = false;
        if let Some(life) = machine.life.take() {
            life.cut_off();
            life.task.abort();
            self.parts.network.crash(address(id));
        }
    }
}

impl Life {
    /// Nothing that is left of it reaches the disk or another machine.
    fn cut_off(&self) {
        self.is_dead.store(true, Ordering::Relaxed);
        self.disk.allow(0);
    }
}

async fn formatted_disk(seed: u64, layout: Layout, id: i32) -> SimulatedDisk {
    let disk = SimulatedDisk::new(random::number(seed, &format!("disk {id}")));
    let formatted = format(&disk, &format_options(seed, layout, id)).await;
    formatted.expect("an empty disk on which nothing fails can be formatted");
    disk
}

/// A process: a node from its start until it is asked to stop or has failed.
async fn live(
    environment: Environment,
    file: String,
    mut stopping: oneshot::Receiver<()>,
    is_ready: Arc<AtomicBool>,
    processes: Option<mpsc::UnboundedSender<Process>>,
) -> Result<(), String> {
    let config = Arc::new(config(&file));
    let claimed = NodeDirectories::claim(&environment.disk, &config, &environment.random).await;
    let directories = claimed.map_err(|error| error.to_string())?;
    let node = Node::start(environment, config, directories).await;
    let mut node = node.map_err(|error| error.to_string())?;
    is_ready.store(true, Ordering::Relaxed);
    let (_alive, end) = oneshot::channel();
    if let Some(processes) = processes {
        // The receiver is gone only when the run is over.
        let _ = processes.send(Process { node: Arc::clone(&node.context), end });
    }
    let failure = tokio::select! {
        biased;
        _ = &mut stopping => None,
        failure = node.wait_for_failure() => Some(failure),
    };
    node.stop().await;
    failure.map_or(Ok(()), |failure| Err(failure.to_string()))
}

impl Transport for LiveTransport {
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>> {
        Box::pin(async move {
            match self.is_dead.load(Ordering::Relaxed) {
                true => pending().await,
                false => self.transport.bind(address).await,
            }
        })
    }

    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>> {
        Box::pin(async move {
            if self.is_dead.load(Ordering::Relaxed) {
                return pending().await;
            }
            let connection = self.transport.connect(address).await;
            match self.is_dead.load(Ordering::Relaxed) {
                true => pending().await,
                false => connection,
            }
        })
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        self.transport.resolve(host)
    }

    fn host_name(&self) -> String {
        self.transport.host_name()
    }
}
