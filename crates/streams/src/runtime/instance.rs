//! A running instance of an application: its start, its state and its shutdown.

use std::sync::Arc;
use std::time::Duration;

use client::{Admin, Cluster, Properties};
use net::SpawnInSet;
use security::log_line::OneLine;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use super::executor::Executor;
use super::fault::retry;
use super::global::GlobalTask;
use super::local_state::LocalState;
use super::meters::ClientMeters;
use super::purge::Purgeable;
use super::router::Router;
use super::shared::Shared;
use super::status::{Rebalancing, State, Status};
use super::thread::{CLOSE_TIMEOUT, Thread};
use crate::blocking::Blocking;
use crate::config::{Config, Settings, unread_security_warnings};
use crate::directory::{Directory, StateDirectory};
use crate::dsl::Streams;
use crate::error::{Error, ErrorKind, Result};
use crate::metrics::Metrics;
use crate::restore::{RestoreProgress, Restorer};
use crate::topology::{Plan, Topology};

/// The shortest interval of periodic work, for settings of zero.
const PERIOD_MIN: Duration = Duration::from_millis(100);

/// The time in which a processor returns once nothing takes its results.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);

/// A running instance of an application. Instances with the same application id share its tasks.
///
/// Call [`close`](Self::close) at the end. A dropped instance shuts down in the background, as long
/// as the tokio runtime keeps running.
pub struct Instance {
    pub(super) shared: Arc<Shared>,
}

impl Streams {
    /// Builds the topology and runs it; see [`Topology::run`].
    pub fn run(&self, config: Config) -> Result<()> {
        self.build().run(config)
    }

    /// Builds the topology and starts it; see [`Topology::start`].
    pub fn start(&self, config: Config) -> impl Future<Output = Result<Instance>> + use<> {
        self.build().start(config)
    }
}

impl Topology {
    /// The `main` function of an application: runs an instance until SIGINT or SIGTERM, and then
    /// shuts it down cleanly. It logs to standard error unless a `tracing` subscriber is installed.
    ///
    /// # Errors
    /// If the instance cannot start, or fails.
    ///
    /// # Panics
    /// Within a tokio runtime; use [`Self::start`] there.
    pub fn run(self, config: Config) -> Result<()> {
        let log = tracing_subscriber::fmt().with_ansi(false).with_target(false);
        // The application may have installed its own subscriber.
        let _ = log.with_writer(|| OneLine(std::io::stderr())).try_init();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Error::new(ErrorKind::Client, error))?;
        let result = runtime.block_on(async {
            let catch = |kind| signal(kind).map_err(|error| Error::new(ErrorKind::Client, error));
            let instance = self.start(config).await?;
            let mut interrupt = catch(SignalKind::interrupt())?;
            let mut terminate = catch(SignalKind::terminate())?;
            tokio::select! {
                biased;
                result = instance.stopped() => return result,
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
            }
            instance.close().await
        });
        // A processor that never returns must not keep the process alive.
        runtime.shutdown_background();
        result
    }

    /// Starts an instance on the current tokio runtime. It joins the group in the background.
    ///
    /// # Errors
    /// If the topology or the configuration is invalid, the state directory is locked or damaged,
    /// or no broker can be reached.
    pub async fn start(self, config: Config) -> Result<Instance> {
        let open = |settings: &Settings, application_id: &str| {
            let (engine_bytes, _) = Shared::split_memory(settings);
            StateDirectory::open(&settings.state_dir, application_id, engine_bytes)
        };
        self.start_with(config, Blocking::Threads, open, connect).await
    }

    /// Starts an instance whose only access to threads, files and the network is through these
    /// arguments, so that a simulation can replace them.
    pub(crate) async fn start_with<
        D: Directory + 'static,
        C: Future<Output = client::Result<Cluster>>,
    >(
        self,
        config: Config,
        blocking: Blocking,
        open_directory: impl FnOnce(&Settings, &str) -> Result<D> + Send + 'static,
        connect: impl FnOnce(Properties) -> C,
    ) -> Result<Instance> {
        let settings = Settings::read(&config, &self.application_id)?;
        crate::optimization::check(settings.optimization.as_deref(), &self.optimizations)?;
        for warning in &settings.warnings {
            tracing::warn!("{warning}");
        }
        let plan = Arc::new(Plan::new(self)?);
        let executor =
            Executor::new(settings.thread_count, blocking.clone(), settings.schemas.clone());
        let of_job = Arc::clone(&plan);
        let open = move || {
            let directory = Box::new(open_directory(&settings, &of_job.topology.application_id)?);
            Ok((Arc::new(LocalState::open(directory, of_job, &settings)?), settings))
        };
        let (local_state, mut settings) = executor.run(open).await?;
        let cluster = connect(settings.cluster_properties()).await?;
        settings.task.cluster_id = cluster.metadata().cluster_id().unwrap_or_default().to_owned();
        local_state.date_stores(cluster.wall_ms());
        let restore_properties = settings.restore_properties();
        let (status, process_id) = (Arc::new(Status::new()), local_state.directory.process_id());
        let shared = Arc::new(Shared {
            restorer: Restorer::start(&cluster, &restore_properties, blocking, &plan)?,
            executor,
            memory: Shared::memory_pool(&settings),
            transaction_size: std::sync::Mutex::default(),
            limits: settings.task.limits.clone().into(),
            aborted_punctuations: std::sync::Mutex::default(),
            purgeable: Purgeable::default(),
            router: Router::default(),
            meters: ClientMeters::new(&settings, &plan.topology, process_id, &status, &local_state),
            status,
            started_at: Instant::now(),
            cluster,
            plan,
            settings,
            local_state,
        });
        net::spawn(supervise(Arc::clone(&shared), shared.status.rebalancing()));
        Ok(Instance { shared })
    }
}

impl Instance {
    /// Commits, closes the stores and leaves the group. It waits at most 20 seconds for brokers.
    /// If the last commit fails, it logs a warning, and the next owner resumes at the previous one.
    ///
    /// # Errors
    /// If the instance has failed, or a processor is still running after 15 seconds.
    pub async fn close(self) -> Result<()> {
        self.shared.status.stop();
        self.stopped().await
    }

    /// Waits until the instance has shut down.
    ///
    /// # Errors
    /// The error that caused the shutdown.
    pub async fn stopped(&self) -> Result<()> {
        let status = &self.shared.status;
        status.wait_for(|state| matches!(state, State::NotRunning | State::Error)).await;
        status.result()
    }

    /// Waits until all active tasks are running.
    ///
    /// # Errors
    /// If the instance fails first.
    pub async fn wait_until_running(&self) -> Result<()> {
        match self.shared.status.wait_for(|state| state != State::Rebalancing).await {
            State::Running => Ok(()),
            _ => self.stopped().await,
        }
    }

    /// Calls `listener` with the new and the old state at each change. It must not block.
    pub fn on_state_change(&self, listener: impl FnMut(State, State) + Send + 'static) {
        self.shared.status.add_listener(Box::new(listener));
    }

    /// The current state.
    pub fn state(&self) -> State {
        self.shared.status.state()
    }

    /// The current metrics, under Java's names. `metrics.recording.level` selects them.
    pub fn metrics(&self) -> Metrics {
        self.shared.meters.snapshot()
    }

    /// The progress of the stores that are being restored.
    pub fn restore_progress(&self) -> Vec<RestoreProgress> {
        self.shared.restorer.progress()
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        self.shared.status.stop();
    }
}

/// Also reports misspelt security keys, which may be the reason why the connection fails.
async fn connect(properties: Properties) -> client::Result<Cluster> {
    let connected = Cluster::connect(&properties).await;
    // After an invalid value, the remaining keys have not been read.
    if !connected.as_ref().is_err_and(|error| error.kind() == client::ErrorKind::Config) {
        for warning in unread_security_warnings(&properties) {
            tracing::warn!("{warning}");
        }
    }
    connected
}

/// Runs the threads and the periodic work of an instance, and completes its shutdown.
async fn supervise(shared: Arc<Shared>, starting: Rebalancing) {
    let status = &shared.status;
    let (mut threads, mut background) = (JoinSet::new(), JoinSet::new());
    tokio::select! {
        biased;
        () = status.stopping() => {}
        Err(error) = serve(&shared, &mut threads, &mut background, starting) => status.fail(error),
    }
    shared.executor.schemas.stop_retries();
    let deadline = Instant::now() + CLOSE_TIMEOUT;
    while let Some(ended) = threads.join_next().await {
        if let Err(panic) = ended {
            status.fail(Error::processing(panic));
        }
    }
    background.shutdown().await;
    // Jobs outlive a global task, and a task that was closed without a commit.
    let deadline = deadline.max(Instant::now() + RELEASE_TIMEOUT);
    if status.result().is_ok() && timeout_at(deadline, shared.executor.idle()).await.is_err() {
        status.fail(Error::processing("close: a processor has not returned"));
    }
    let state = Arc::clone(&shared.local_state);
    if let Err(error) = shared.executor.run(move || state.directory.close()).await {
        status.fail(error);
    }
    status.set_stopped();
}

/// Returns only with an error.
async fn serve(
    shared: &Arc<Shared>,
    threads: &mut JoinSet<()>,
    background: &mut JoinSet<Result<()>>,
    starting: Rebalancing,
) -> Result<()> {
    let numbers = (0..).zip(&shared.plan.subtopologies).filter(|(_, it)| it.is_global);
    let numbers: Vec<i32> = numbers.map(|(number, _)| number).collect();
    for (number, store) in numbers.into_iter().zip(shared.local_state.global_stores.clone()) {
        background
            .spawn_boxed(GlobalTask::bootstrap(Arc::clone(shared), number, store).await?.run());
    }
    let layout = shared.plan.layout();
    // The first subscription lists the topics that match a pattern.
    if layout.subtopologies.values().any(|it| !it.source_patterns.is_empty()) {
        retry(|| shared.cluster.refresh_all()).await?;
    }
    if !layout.subtopologies.is_empty() {
        for number in 1..=shared.settings.thread_count {
            threads.spawn_boxed(Thread::new(shared, number)?.run());
        }
    }
    drop(starting);
    background.spawn_boxed(purge_periodically(Arc::clone(shared)));
    background.spawn_boxed(clean_up_periodically(Arc::clone(shared)));
    let ended = tokio::select! {
        biased;
        Some(Err(panic)) = threads.join_next() => Err(panic),
        ended = background.join_next() => ended.expect("tasks were spawned"),
    };
    ended.unwrap_or_else(|panic| Err(Error::processing(panic)))
}

async fn purge_periodically(shared: Arc<Shared>) -> Result<()> {
    let admin = Admin::new(&shared.cluster)?;
    loop {
        sleep(shared.settings.purge_interval.max(PERIOD_MIN)).await;
        shared.purgeable.purge(&admin, &shared.settings.task.cluster_id).await;
    }
}

async fn clean_up_periodically(shared: Arc<Shared>) -> Result<()> {
    let delay = shared.settings.state_cleanup_delay;
    loop {
        sleep(delay.max(PERIOD_MIN)).await;
        // During a rebalance, any task may be about to be assigned.
        if shared.status.state() == State::Running {
            let (state, now) = (Arc::clone(&shared.local_state), Instant::now());
            shared.executor.run(move || state.remove_unused(delay, now)).await?;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::mem;
    use std::sync::{Mutex, mpsc};

    use protocol::sync::lock;
    use tempfile::TempDir;
    use tokio::net::TcpListener;

    use super::*;
    use crate::Consumed;

    /// An instance whose broker never responds.
    async fn start(scratch: &TempDir, blocking: Blocking) -> (Instance, TcpListener) {
        let silent_broker = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = silent_broker.local_addr().unwrap().to_string();
        let path = scratch.path().to_owned();
        let app = Streams::new("app");
        let _table = app.global_table_with::<String, i64>("prices", Consumed::new(), "prices");
        let open = move |_: &Settings, id: &str| StateDirectory::open(&path, id, 1 << 20);
        let connect = |_| async { Cluster::builder(&address).build() };
        let started = app.build().start_with(Config::new(&address), blocking, open, connect);
        (started.await.unwrap(), silent_broker)
    }

    #[tokio::test(start_paused = true)]
    async fn close_succeeds_only_once_abandoned_jobs_have_returned() {
        for (duration, is_in_time) in [(CLOSE_TIMEOUT / 2, true), (CLOSE_TIMEOUT * 2, false)] {
            let (scratch, next_duration) = (TempDir::new().unwrap(), Arc::new(Mutex::default()));
            let of_executor = Arc::clone(&next_duration);
            let blocking = Blocking::Inline(Arc::new(move || mem::take(&mut *lock(&of_executor))));
            let (instance, _broker) = start(&scratch, blocking).await;
            *lock(&next_duration) = duration;
            let (sender, returned) = mpsc::channel();
            let job = instance.shared.executor.run(move || Ok(sender.send(())));
            timeout_at(Instant::now(), job).await.unwrap_err();
            assert_eq!(instance.close().await.is_ok(), is_in_time);
            assert_eq!(returned.try_recv().is_ok(), is_in_time);
        }
    }

    #[tokio::test]
    async fn a_shutdown_releases_the_state_directory_despite_remaining_references() {
        let scratch = TempDir::new().unwrap();
        let (instance, _broker) = start(&scratch, Blocking::Threads).await;
        // As a background task that has yet to end.
        let _state = Arc::clone(&instance.shared.local_state);
        instance.close().await.unwrap();
        assert!(StateDirectory::open(scratch.path(), "app", 1 << 20).is_ok());
    }
}
