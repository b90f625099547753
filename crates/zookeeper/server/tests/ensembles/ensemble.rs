//! The machines of an ensemble: their disks, and the servers that run on them.
//!
//! Invariant: a server may exit with an error only if its disk is full.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use net::random::Random;
use protocol::time::Now;
use storage::directories::create_directory;
use storage::disk::replace_whole;
use storage::disk::simulated::{HaltingDisk, SimulatedDisk};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tracing::info;
use znode::wire::ConnectRequest;
use zookeeper::{Config, Environment, Member, ZooKeeper};

use crate::client::{Client, is_leader};
use crate::network::{CLIENT_PORT, ELECTION_PORT, Network, QUORUM_PORT, address};
use crate::packets::new_session;
use crate::pause::Pause;
use crate::runner::pass;

pub(crate) struct Ensemble {
    pub(crate) random: Random,
    pub(crate) network: Network,
    pub(crate) disks: BTreeMap<i32, Arc<SimulatedDisk>>,
    /// Applies from the next start of a server.
    pub(crate) snap_count: u64,
    pub(crate) retention_bytes: u64,
    pub(crate) peer_timeout: Option<Duration>,
    pub(crate) settings: znode::Settings,
    pub(crate) background: Handle,
    pub(crate) autocreates_database: bool,
    /// The `server.N` ids, if they are not those of all machines; none for a standalone server.
    pub(crate) servers: Option<Vec<i32>>,
    /// Sets `reconfigEnabled=true`, `standaloneEnabled=false` and `skipACL=yes`.
    pub(crate) allows_reconfig: bool,
    processes: BTreeMap<i32, Process>,
    started_at: Instant,
}

struct Process {
    task: JoinHandle<()>,
    stop: oneshot::Sender<()>,
    disk: Arc<HaltingDisk>,
    pause: Pause,
}

impl Ensemble {
    /// Machines with empty disks, on which nothing runs yet.
    pub(crate) fn new(seed: u64, size: i32) -> Self {
        let random = Random::new(seed);
        Self {
            network: Network::new(random.number()),
            disks: (1..=size).map(|id| (id, SimulatedDisk::new(random.number()).into())).collect(),
            random,
            snap_count: 20,
            retention_bytes: 0,
            peer_timeout: None,
            settings: znode::Settings::default(),
            background: Handle::current(),
            autocreates_database: true,
            servers: None,
            allows_reconfig: false,
            processes: BTreeMap::new(),
            started_at: Instant::now(),
        }
    }

    /// Ends all faults, and waits until every server accepts a session.
    pub(crate) async fn recover(&mut self) {
        self.heal();
        for id in self.ids() {
            self.connect(id).await.close().await;
        }
    }

    pub(crate) fn heal(&mut self) {
        info!("all faults end");
        self.network.heal();
        for id in self.ids() {
            self.disks[&id].set_capacity(None);
            self.resume(id);
            self.start(id);
        }
    }

    /// Starts a server unless it is running. It is restarted while its disk is full.
    pub(crate) fn start(&mut self, id: i32) {
        if self.processes.contains_key(&id) {
            return;
        }
        let disk = Arc::new(HaltingDisk::new(&self.disks[&id], u64::MAX));
        let (config, pause) = (self.config(id), Pause::default());
        let environment = self.environment(id, Arc::clone(&disk), pause.clone());
        let ((stop, mut stopped), files) = (oneshot::channel(), Arc::clone(&self.disks[&id]));
        let task = net::spawn(async move {
            while !stopped.is_terminated() {
                let ended = match ZooKeeper::bind(config.clone(), environment()).await {
                    Ok(server) => server.run(&mut stopped).await,
                    Err(error) => Err(error),
                };
                let Err(error) = ended else { return };
                info!("server {id} exits: {error}");
                assert!(format!("{error:?}").contains("NoSpace"), "server {id} exits: {error}");
                files.kill();
                pass(1000).await;
            }
        });
        self.processes.insert(id, Process { task, stop, disk, pause });
    }

    pub(crate) async fn stop(&mut self, id: i32) {
        self.disks[&id].set_capacity(None);
        self.resume(id);
        if let Some(process) = self.processes.remove(&id) {
            let _ = process.stop.send(());
            let _ = process.task.await;
        }
    }

    pub(crate) fn pause(&self, id: i32) {
        if let Some(process) = self.processes.get(&id) {
            process.pause.begin();
            self.disks[&id].stall();
        }
    }

    /// Ends a pause, and a stall of the disk.
    pub(crate) fn resume(&self, id: i32) {
        self.processes.get(&id).inspect(|process| process.pause.end());
        self.disks[&id].resume();
    }

    /// Ends the process. Its unsynced writes survive until a power loss.
    pub(crate) async fn kill(&mut self, id: i32) {
        if let Some(process) = self.processes.remove(&id) {
            process.disk.allow(0);
            process.task.abort();
            process.pause.end();
            self.network.crash(id);
            // Lets the runtime drop the tasks of the process.
            pass(1).await;
            self.disks[&id].kill();
        }
    }

    pub(crate) async fn cut_power(&mut self, id: i32) {
        self.kill(id).await;
        self.disks[&id].crash();
    }

    /// Cuts the power within one of the next disk operations.
    pub(crate) async fn cut_power_soon(&mut self, id: i32) {
        self.processes.get(&id).inspect(|process| process.disk.allow(self.random.below(40)));
        pass(500).await;
        self.cut_power(id).await;
    }

    pub(crate) async fn empty_disk(&mut self, id: i32) {
        self.kill(id).await;
        self.disks.insert(id, SimulatedDisk::new(self.random.number()).into());
    }

    /// Creates the file that lets a majority start an empty ensemble.
    pub(crate) async fn initialize(&self, ids: &[i32]) {
        for disk in ids.iter().map(|id| &self.disks[id]) {
            create_directory(&**disk, Path::new("/data")).await.unwrap();
            replace_whole(&**disk, Path::new("/data/initialize"), b"x").await.unwrap();
        }
    }

    /// The error with which a server does not start.
    pub(crate) async fn start_error(&self, id: i32) -> String {
        let disk = Arc::new(HaltingDisk::new(&self.disks[&id], u64::MAX));
        let environment = self.environment(id, disk, Pause::default());
        let ended = match ZooKeeper::bind(self.config(id), environment()).await {
            Ok(server) => server.run(std::future::pending::<()>()).await,
            Err(error) => Err(error),
        };
        ended.unwrap_err().to_string()
    }

    pub(crate) fn ids(&self) -> Vec<i32> {
        self.disks.keys().copied().collect()
    }

    pub(crate) async fn connect(&self, id: i32) -> Client {
        self.handshake(id, &new_session()).await
    }

    /// Retries until the server responds.
    pub(crate) async fn handshake(&self, id: i32, request: &ConnectRequest) -> Client {
        loop {
            match Client::connect(&self.network, id, request).await {
                Ok(client) => return client,
                Err(_) => pass(100).await,
            }
        }
    }

    pub(crate) async fn accepts_sessions(&self, id: i32) -> bool {
        Client::connect(&self.network, id, &new_session()).await.is_ok()
    }

    pub(crate) async fn await_leader(&self, candidates: &[i32]) -> i32 {
        loop {
            match self.leader(candidates).await {
                Some(id) => return id,
                None => pass(50).await,
            }
        }
    }

    pub(crate) async fn leader(&self, candidates: &[i32]) -> Option<i32> {
        for &id in candidates {
            if is_leader(&self.network, id).await {
                return Some(id);
            }
        }
        None
    }

    /// Whether the other servers that have caught up are a majority.
    pub(crate) fn may_lose_disk(&self, id: i32) -> bool {
        let intact = self.disks.keys().filter(|other| **other != id && self.has_caught_up(**other));
        intact.count() > self.disks.len() / 2
    }

    /// Whether a server has records on its disk, and votes.
    pub(crate) fn has_caught_up(&self, id: i32) -> bool {
        self.membership(id).contains("catching.up=false") && !self.files(id, ".log").is_empty()
    }

    pub(crate) fn membership(&self, id: i32) -> String {
        String::from_utf8(self.files(id, "ensemble.properties")).unwrap()
    }

    /// The durable bytes of the files whose names end with `suffix`.
    pub(crate) fn files(&self, id: i32, suffix: &str) -> Vec<u8> {
        let files = self.disks[&id].durable_files(|it| it.to_string_lossy().ends_with(suffix));
        Vec::from_iter(files.into_values()).concat()
    }

    fn config(&self, id: i32) -> Config {
        let mut config = Config::new(address(id, CLIENT_PORT), "/data".into());
        (config.snap_count, config.retention_bytes) = (self.snap_count, self.retention_bytes);
        config.peer_timeout = self.peer_timeout.unwrap_or(config.peer_timeout);
        config.settings = self.settings.clone();
        config.autocreates_database = self.autocreates_database;
        config.allows_standalone = !self.allows_reconfig;
        config.settings.allows_reconfig = self.allows_reconfig;
        config.settings.skips_acls = self.allows_reconfig;
        let all = || Some(self.ids()).filter(|ids| ids.len() > 1).unwrap_or_default();
        let servers = self.servers.clone().unwrap_or_else(all);
        if !servers.is_empty() {
            let member = |id| Member {
                quorum: address(id, QUORUM_PORT),
                election: address(id, ELECTION_PORT),
            };
            config.members = servers.into_iter().map(|id| (id, member(id))).collect();
            config.server_id = id;
        }
        config
    }

    /// The wall clocks of the machines are minutes apart.
    fn environment(
        &self,
        id: i32,
        disk: Arc<HaltingDisk>,
        pause: Pause,
    ) -> impl Fn() -> Environment + use<> {
        let random = Random::new(self.random.number());
        let (started_at, base_ms) = (self.started_at, (1 << 40) + i64::from(id) * 100_000);
        let background = self.background.clone();
        let host = Arc::new(pause.wrap(self.network.host(id)));
        let process_started_at = Instant::now();
        let clock = move || Now {
            monotonic_ms: (pause.now() - process_started_at).as_millis() as u64,
            wall_ms: base_ms + (pause.now() - started_at).as_millis() as i64,
        };
        move || Environment {
            transport: host.clone(),
            disk: disk.clone(),
            clock: Box::new(clock.clone()),
            seed: random.number(),
            password_secret: security::Secret::new("simulated"),
            background: background.clone(),
        }
    }
}
