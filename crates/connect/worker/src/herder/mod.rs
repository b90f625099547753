//! The herder: runs the state machine of `connect-core` on the logs, the group and a host, and
//! processes the requests of the REST API.
//!
//! Invariants:
//! - No lock that two connectors share is held during a call to the host.
//! - Requests are cancel safe. They wait for a rebalance or a plugin without a timeout.

mod config_writes;
mod configs;
mod driver;
mod entities;
mod error;
mod internal;
mod machine;
mod metrics;
mod offsets;
mod plugins;
mod resources;
mod run;
mod settings;
mod signature;
mod statuses;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use connect_api::drops::Drops;
use connect_core::herder::{HerderCore, Input};
use connect_core::membership::GroupEvent;
use connect_tasks::host::Host;
use connect_tasks::{WorkerConfig, WorkerMode, kafka_error};
use net::SpawnOnRuntime;
use tokio::runtime::Handle;
use tokio::sync::{Mutex, OwnedMutexGuard, Semaphore, mpsc};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::group::{Group, Liveness, PluginDirectory};
use crate::storage::{FencableProducer, Log};
pub(crate) use entities::{
    ConnectorInfo, ConnectorStateInfo, ConnectorTaskId, ConnectorType, Health,
};
pub(crate) use error::{HerderError, HerderResult};
pub(crate) use internal::{LeaderClient, LeaderOperation, LeaderRequest};
use machine::Machine;
use plugins::InstalledPlugins;
pub(crate) use signature::Signature;
use signature::Signer;

/// The time for which a shutdown waits for Kafka, to write the statuses and to leave the group.
const SHUTDOWN_STEP_TIMEOUT: Duration = Duration::from_secs(3);

/// Sets the level of a logger namespace on this worker.
pub(crate) type SetLoggerLevel = Box<dyn Fn(&str, &str) + Send + Sync>;

pub(crate) struct HerderParts {
    pub config: WorkerConfig,
    /// The advertised host and port.
    pub worker_id: String,
    /// The advertised URL of the REST API.
    pub url: String,
    pub host: Arc<dyn Host>,
    pub leader_client: Arc<dyn LeaderClient>,
    pub plugin_directory: Arc<dyn PluginDirectory>,
    pub set_logger_level: SetLoggerLevel,
    /// The counts of skipped records in the internal topics and the offsets file.
    pub drops: Drops,
}

/// A handle of the herder, which runs until [`Self::shutdown`].
#[derive(Clone)]
pub(crate) struct Herder(Arc<Shared>);

struct Shared {
    parts: HerderParts,
    machine: Arc<Machine>,
    config_log: Log,
    status_log: Log,
    /// Locked for each write to the config log.
    writer: Arc<Mutex<Option<FencableProducer>>>,
    connector_locks: Mutex<BTreeMap<String, Weak<Mutex<()>>>>,
    start_permits: Semaphore,
    signer: Signer,
    liveness: Liveness,
    plugins: InstalledPlugins,
    /// Hosts call supervisors from runtimes that end with their job.
    runtime: Handle,
    stopped: CancellationToken,
}

impl Herder {
    /// Replays the logs, and joins the group in the background.
    pub(crate) async fn start(parts: HerderParts) -> HerderResult<Self> {
        let (config, drops) = (&parts.config, || parts.drops.clone());
        let signer = Signer::new(config)?;
        let plugins = InstalledPlugins::list(parts.host.clone());
        let settings =
            settings::herder_settings(config, parts.worker_id.clone(), signer.keys.clone());
        let (sender, effects) = mpsc::unbounded_channel();
        let machine = Arc::new(Machine::new(settings, sender));
        let (config_log, status_log) = tokio::try_join!(
            Log::open(config, "config", machine.clone().config_reader(drops()), drops()),
            Log::open(config, "status", machine.clone().status_reader(drops()), drops()),
        )?;
        let herder = Self(Arc::new(Shared {
            writer: Arc::new(Mutex::new(FencableProducer::new(config))),
            parts,
            machine,
            config_log,
            status_log,
            connector_locks: Mutex::default(),
            start_permits: Semaphore::new(run::CONCURRENT_STARTS_MAX),
            signer,
            liveness: Liveness::default(),
            plugins,
            runtime: Handle::current(),
            stopped: CancellationToken::new(),
        }));
        if herder.config().mode() == WorkerMode::Distributed {
            let mut events =
                herder.join_group().await.inspect_err(|_| herder.0.stopped.cancel())?;
            herder.spawn(Self::probe_workers);
            herder.spawn(async move |herder| {
                while let Some(event) = events.recv().await {
                    herder.machine().handle(Input::Group(event));
                }
            });
        }
        herder.spawn(async |herder| herder.machine().status_writer.run(&herder.0.status_log).await);
        herder.spawn(|herder| driver::drive(herder, effects));
        Ok(herder)
    }

    async fn join_group(&self) -> HerderResult<mpsc::UnboundedReceiver<GroupEvent>> {
        let HerderParts { config, url, plugin_directory, .. } = &self.0.parts;
        let classes = self.0.plugins.classes().await;
        let settings = settings::group_settings(config, url.clone(), classes)?;
        let runtime = self.start_group_thread();
        let runtime = runtime.map_err(|it| HerderError::Failed(format!("start thread: {it}")))?;
        let _context = runtime.enter();
        let cluster = connect_tasks::connect(&config.client_properties("group"))?;
        let workload = self.machine().read(|core| core.config().workload());
        let (group, events) = Group::join(&cluster, settings, workload, plugin_directory.clone())
            .map_err(kafka_error("join the group"))?;
        self.machine().group.get_or_init(|| group.clone());
        self.spawn(async move |herder| herder.0.plugins.advertise(group).await);
        Ok(events)
    }

    /// Starts a runtime on which heartbeats do not queue behind jobs and requests.
    fn start_group_thread(&self) -> std::io::Result<Handle> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (handle, stopped) = (runtime.handle().clone(), self.0.stopped.clone());
        let thread = std::thread::Builder::new().name("group".into());
        thread.spawn(move || runtime.block_on(stopped.cancelled()))?;
        Ok(handle)
    }

    pub(crate) async fn health(&self) -> Health {
        if let Some(error) = self.machine().group.get().and_then(Group::last_error) {
            return Health::Unhealthy(format!("The worker cannot join its group: {error}"));
        } else if !self.machine().read(HerderCore::has_joined) {
            return Health::Starting;
        }
        let caught_up = self.machine().wait_until(|core| !core.is_behind());
        if timeout(self.config().duration("worker.sync.timeout.ms"), caught_up).await.is_err() {
            Health::Unhealthy("The worker cannot read the config topic to its end.".into())
        } else if self.machine().read(|core| core.generation().is_none()) {
            Health::Unhealthy("The worker has lost its group, and has stopped its tasks.".into())
        } else {
            Health::Healthy
        }
    }

    /// Stops all jobs, which commit their offsets, and leaves the group.
    pub(crate) async fn shutdown(&self) {
        let machine = self.machine();
        machine.handle(Input::Shutdown);
        machine.wait_until(HerderCore::has_released_jobs).await;
        let _ = timeout(SHUTDOWN_STEP_TIMEOUT, machine.status_writer.flush()).await;
        if let Some(group) = machine.group.get() {
            let _ = timeout(SHUTDOWN_STEP_TIMEOUT, group.leave()).await;
        }
        self.0.stopped.cancel();
    }

    /// Runs work on the herder's runtime, until the shutdown at the latest.
    fn spawn<F>(&self, work: impl FnOnce(Self) -> F) -> JoinHandle<Option<F::Output>>
    where
        F: Future<Output: Send + 'static> + Send + 'static,
    {
        self.0
            .runtime
            .spawn_boxed(self.0.stopped.clone().run_until_cancelled_owned(work(self.clone())))
    }

    /// Runs work that continues if the caller is cancelled, for `limit` at most.
    async fn complete<T: Send + 'static, F: Future<Output = HerderResult<T>> + Send + 'static>(
        &self,
        action: &str,
        limit: Duration,
        work: impl FnOnce(Self) -> F,
    ) -> HerderResult<T> {
        let work = work(self.clone());
        match self.spawn(async move |_| timeout(limit, work).await).await {
            Ok(Some(Ok(result))) => result,
            Ok(Some(Err(_))) => Err(HerderError::Failed(format!("{action}: timed out"))),
            Ok(None) | Err(_) => Err(HerderError::Unavailable("Worker is shutting down".into())),
        }
    }

    /// Serializes the fencing rounds, offset changes, patches and resumptions of one connector.
    async fn lock_connector(&self, name: &str) -> OwnedMutexGuard<()> {
        let mut locks = self.0.connector_locks.lock().await;
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(name).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(name.into(), Arc::downgrade(&lock));
        drop(locks);
        lock.lock_owned().await
    }

    fn machine(&self) -> &Machine {
        &self.0.machine
    }

    fn host(&self) -> &dyn Host {
        &*self.0.parts.host
    }

    fn config(&self) -> &WorkerConfig {
        &self.0.parts.config
    }
}
