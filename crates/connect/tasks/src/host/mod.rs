//! The interface between the herder, which decides what runs, and a host, which runs it: in the
//! worker's process, in a child process or in a JVM.
//!
//! Invariants:
//! - Configurations cross it with their `${provider:…}` variables. The host resolves them, and
//!   removes the resolved values from all that it returns or logs.
//! - Calls run concurrently. A plugin that hangs delays only the calls for its own connector.
//! - A host restarts nothing and writes no status. It reports to the [`Supervisor`] of the run.

mod entities;

use std::sync::Arc;
use std::time::Duration;

use connect_api::source::Resource;
use connect_api::{Bytes, ConfigMap, Error, Result, async_trait};
use connect_core::{Job, TargetState};

pub use entities::{
    ConfigInfo, ConfigInfos, ConfigKeyInfo, ConfigValueInfo, ConnectorOffset, Metric, MetricValue,
    PluginInfo, PluginType,
};

/// Runs connectors and tasks. `config` is always a connector's configuration, with its `name`.
/// An error of the kind `Config` means a bad request.
#[async_trait]
pub trait Host: Send + Sync {
    /// The installed plugins.
    async fn plugins(&self) -> Result<Vec<PluginInfo>>;

    /// The keys of a plugin, or `None` for an unknown class or alias.
    async fn plugin_keys(
        &self,
        class: &str,
        version: Option<&str>,
    ) -> Result<Option<Vec<ConfigKeyInfo>>>;

    /// Checks the worker's keys, the keys of all named plugins, and the client overrides.
    async fn validate(&self, config: &ConfigMap) -> Result<ConfigInfos>;

    /// Starts a job that is not running, without waiting for the plugin. The supervisor learns the
    /// result. A job that has failed must be stopped before it is started again.
    async fn start(&self, run: Run, supervisor: Arc<dyn Supervisor>);

    /// Pauses, resumes or stops the running jobs of a connector.
    async fn set_target_state(&self, connector: &str, state: TargetState);

    /// Stops a job, which commits its offsets if it can. When this returns, after little more than
    /// `task.shutdown.graceful.timeout.ms` at most, the job sends and reports nothing more.
    async fn stop(&self, job: &Job, reason: StopReason);

    /// The task configurations of a running connector, as the config topic stores them.
    async fn task_configs(&self, config: &ConfigMap) -> Result<Vec<ConfigMap>>;

    /// Fences the producers of the first `task_count` tasks (KIP-618).
    async fn fence_producers(&self, config: &ConfigMap, task_count: i32) -> Result<()>;

    /// The committed offsets of a connector, which need not run here.
    async fn offsets(&self, config: &ConfigMap) -> Result<Vec<ConnectorOffset>>;

    /// Alters the offsets of a stopped connector, or resets all with `None`. Returns the message
    /// of the response.
    async fn modify_offsets(
        &self,
        config: &ConfigMap,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> Result<String>;

    /// Removes the connector's resources that have the ids in `dropped`, and returns the others.
    async fn resources(&self, config: &ConfigMap, dropped: Vec<String>) -> Result<Vec<Resource>>;

    /// The metrics of the running jobs.
    async fn metrics(&self) -> Vec<Metric>;
}

/// One start of a job.
#[derive(Debug, Clone)]
pub struct Run {
    pub job: Job,
    pub connector_config: ConfigMap,
    /// Empty for a connector instance.
    pub task_config: ConfigMap,
    pub target_state: TargetState,
}

/// The reason for stopping a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopReason {
    /// The worker still owns the job, so it may commit.
    Revoked,
    /// Another worker may run the job already: stop at once, and commit nothing.
    Lost,
}

/// The herder's side of one [`Run`].
#[async_trait]
pub trait Supervisor: Send + Sync {
    /// Receives the events of the run, in order.
    fn report(&self, event: RunEvent);

    /// Called by an exactly-once source task before it initializes its producer. Returns when the
    /// leader has fenced the tasks of earlier configurations.
    async fn fence_zombies(&self) -> Result<()>;

    /// Fails unless this worker still owns the task and its configuration is current. Called by an
    /// exactly-once source task after it has initialized its producer, and by any other source
    /// task before it writes offsets.
    async fn verify_ownership(&self) -> Result<()>;
}

/// An event of a [`Run`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunEvent {
    /// The job has reached a target state.
    Reached { state: TargetState, plugin_version: Option<String> },
    /// A source task that is about to fail has written records. Without progress, it has stored no
    /// offset from which a restart would continue after any of them.
    Wrote { has_progress: bool },
    /// The job has ended with an error, or its process has exited.
    Failed(Error),
    /// The task uses this topic. Repeated every few seconds at most, so that a topic reappears
    /// after the connector's topics were reset.
    TopicUsed(String),
    /// The connector has new task configurations.
    ReconfigurationRequested,
    /// A provided value has expired, so the connector should be restarted.
    RestartRequested,
}

/// A key and a value of the offsets topic; no value deletes the key.
pub type OffsetEntry = (Bytes, Option<Bytes>);

/// Stores source offsets, in a topic or in a standalone worker's file.
#[async_trait]
pub trait OffsetStore: Send + Sync {
    /// All keys and values of a connector, including every write that completed before the call.
    async fn read(&self, connector: &str) -> Result<Vec<(Bytes, Bytes)>>;

    /// Returns when the entries, which belong to one connector, are durable. The write may continue
    /// after its future is dropped.
    async fn write(&self, entries: Vec<OffsetEntry>) -> Result<()>;

    /// Waits up to `limit` for the connector's incomplete writes, and then cancels them, so that
    /// they are not retried after a task has moved or its offsets were altered.
    async fn settle(&self, _connector: &str, _limit: Duration) {}
}
