//! The [`Host`] that forwards its calls to one child.

use std::sync::Arc;
use std::time::Duration;

use connect_api::source::Resource;
use connect_api::{ConfigMap, Result, async_trait};
use connect_core::{Job, TargetState};
use connect_tasks::host::{
    ConfigInfos, ConfigKeyInfo, ConnectorOffset, Host, Metric, PluginInfo, Run, StopReason,
    Supervisor,
};
use tokio::time::timeout;

use super::link::Link;
use crate::wire::{Config, JavaPlugin, ToChild};

/// A slow child is left out of the metrics rather than delaying those of all others.
const METRICS_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct ChildHost {
    pub(super) link: Arc<Link>,
    pub(super) stop_timeout: Duration,
    pub(super) is_jvm: bool,
}

impl ChildHost {
    pub(crate) async fn scan(&self) -> Result<Vec<JavaPlugin>> {
        self.link.channel.call(ToChild::Scan {}).await
    }

    /// Returns when the child has exited. `reason` completes "was killed because".
    pub(crate) async fn kill(&self, reason: &str) {
        self.link.kill(reason).await;
    }
}

#[async_trait]
impl Host for ChildHost {
    async fn plugins(&self) -> Result<Vec<PluginInfo>> {
        Ok(self.scan().await?.iter().filter_map(JavaPlugin::info).collect())
    }

    async fn plugin_keys(
        &self,
        class: &str,
        version: Option<&str>,
    ) -> Result<Option<Vec<ConfigKeyInfo>>> {
        let (class, version) = (class.to_owned(), version.map(str::to_owned));
        self.link.channel.call(ToChild::PluginKeys { class, version }).await
    }

    async fn validate(&self, config: &ConfigMap) -> Result<ConfigInfos> {
        self.link.channel.call(ToChild::Validate { config: config.into() }).await
    }

    async fn start(&self, run: Run, supervisor: Arc<dyn Supervisor>) {
        self.link.start(run, supervisor);
    }

    async fn set_target_state(&self, connector: &str, state: TargetState) {
        self.link.channel.notify(ToChild::SetTargetState { connector: connector.into(), state });
    }

    async fn stop(&self, job: &Job, reason: StopReason) {
        let run = self.link.begin_stop(job);
        let name = match job {
            Job::Connector(connector) => format!("connector {connector}"),
            Job::Task(task) => format!("task {task}"),
        };
        // Kafka's worker commits at every stop, and an earlier stop may be committing already.
        let would_commit = if run.is_some() { self.is_jvm } else { self.link.is_stopping(job) };
        if reason == StopReason::Lost && would_commit {
            return self.kill(&format!("another worker may be running {name}")).await;
        }
        let Some(run) = run else { return };
        let stopped = self.link.channel.call::<()>(ToChild::Stop { run, reason });
        if !matches!(timeout(self.stop_timeout, stopped).await, Ok(Ok(()))) {
            self.kill(&format!("{name} did not stop in task.shutdown.graceful.timeout.ms")).await;
        }
        self.link.end_stop(job, run);
    }

    async fn task_configs(&self, config: &ConfigMap) -> Result<Vec<ConfigMap>> {
        let request = ToChild::TaskConfigs { config: config.into() };
        let configs: Vec<Config> = self.link.channel.call(request).await?;
        Ok(configs.into_iter().map(|config| config.0).collect())
    }

    async fn fence_producers(&self, config: &ConfigMap, task_count: i32) -> Result<()> {
        self.link.channel.call(ToChild::FenceProducers { config: config.into(), task_count }).await
    }

    async fn offsets(&self, config: &ConfigMap) -> Result<Vec<ConnectorOffset>> {
        self.link.channel.call(ToChild::Offsets { config: config.into() }).await
    }

    async fn modify_offsets(
        &self,
        config: &ConfigMap,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> Result<String> {
        self.link.channel.call(ToChild::ModifyOffsets { config: config.into(), offsets }).await
    }

    async fn resources(&self, config: &ConfigMap, dropped: Vec<String>) -> Result<Vec<Resource>> {
        self.link.channel.call(ToChild::Resources { config: config.into(), dropped }).await
    }

    async fn metrics(&self) -> Vec<Metric> {
        let response = timeout(METRICS_TIMEOUT, self.link.channel.call(ToChild::Metrics {})).await;
        response.ok().and_then(Result::ok).unwrap_or_default()
    }
}
