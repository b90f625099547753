//! The host that runs Rust plugins in this process.
//!
//! Invariant: plugins and config providers are called only on threads of their own: one for each
//! task, and one for each request. A thread that does not stop in time is abandoned.

mod jobs;
mod sink_offsets;
mod source_offsets;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use connect_api::source::Resource;
use connect_api::{ConfigMap, Factory, Plugins, Result, async_trait};
use connect_core::{Job, TargetState};
use protocol::sync::lock;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::catalog::Catalog;
use crate::connector::{ConfiguredConnector, Worker};
use crate::connector_config;
use crate::control::{CLEANUP_TIMEOUT, Control};
use crate::host::{ConfigInfos, ConfigKeyInfo, ConnectorOffset, Host, Metric, OffsetStore};
use crate::host::{PluginInfo, Run, RunEvent, StopReason, Supervisor};
use crate::isolation::isolate;
use crate::kafka::kafka_error;
use crate::metrics::TaskMetrics;
use crate::variables::Resolved;
use crate::worker_config::WorkerConfig;

/// Runs connectors whose plugins are all compiled in. Dropping it stops them without a commit.
pub struct LocalHost {
    worker: Arc<Worker>,
    jobs: Mutex<BTreeMap<Job, Running>>,
}

#[derive(Clone)]
struct Running {
    control: Arc<Control>,
    ended: CancellationToken,
}

impl LocalHost {
    /// `offsets` and the supervisors are called from the threads of the tasks.
    pub fn new(
        config: WorkerConfig,
        plugins: Plugins,
        offsets: Arc<dyn OffsetStore>,
    ) -> Result<Self> {
        let worker = Arc::new(Worker { config, catalog: Catalog::new(plugins), offsets });
        Ok(Self { worker, jobs: Mutex::default() })
    }
}

#[async_trait]
impl Host for LocalHost {
    async fn plugins(&self) -> Result<Vec<PluginInfo>> {
        Ok(self.worker.catalog.infos().to_vec())
    }

    async fn plugin_keys(
        &self,
        class: &str,
        version: Option<&str>,
    ) -> Result<Option<Vec<ConfigKeyInfo>>> {
        connector_config::plugin_keys(&self.worker.catalog, class, version)
    }

    async fn validate(&self, config: &ConfigMap) -> Result<ConfigInfos> {
        let (worker, config) = (Arc::clone(&self.worker), config.clone());
        let validate = async move || {
            let resolved = Resolved::new(&config, worker.config.providers())?;
            connector_config::validate(&resolved, worker.config.originals(), &worker.catalog).await
        };
        isolate("validation", validate).await
    }

    async fn start(&self, run: Run, supervisor: Arc<dyn Supervisor>) {
        let (worker, ended) = (Arc::clone(&self.worker), CancellationToken::new());
        let control =
            Arc::new(Control::new(run.target_state, supervisor, TaskMetrics::new(&worker.config)));
        let running = Running { control: Arc::clone(&control), ended: ended.clone() };
        if let Some(previous) = lock(&self.jobs).insert(run.job.clone(), running) {
            previous.control.stop(StopReason::Lost);
        }
        let ended = ended.drop_guard();
        tokio::spawn(async move {
            let connector = run.job.connector().to_owned();
            let overdue = async {
                control
                    .stopped_for(worker.config.duration("task.shutdown.graceful.timeout.ms"))
                    .await;
                sleep(CLEANUP_TIMEOUT).await;
            };
            tokio::select! {
                result = jobs::run(&worker, run, &control) => if let Err(error) = result {
                    control.report(RunEvent::Failed(error));
                },
                () = overdue => tracing::warn!("{connector}: abandoning a task that does not stop"),
            }
            control.disconnect();
            drop(ended);
        });
    }

    async fn set_target_state(&self, connector: &str, state: TargetState) {
        for (_, running) in lock(&self.jobs).iter().filter(|(job, _)| job.connector() == connector)
        {
            running.control.set_target_state(state);
        }
    }

    async fn stop(&self, job: &Job, reason: StopReason) {
        let Some(Running { control, ended }) = lock(&self.jobs).get(job).cloned() else { return };
        control.stop(reason);
        ended.cancelled().await;
        let mut jobs = lock(&self.jobs);
        if jobs.get(job).is_some_and(|running| Arc::ptr_eq(&running.control, &control)) {
            jobs.remove(job);
        }
    }

    async fn task_configs(&self, config: &ConfigMap) -> Result<Vec<ConfigMap>> {
        let configs = jobs::request(&self.worker, config, jobs::task_configs).await;
        let job = Job::Connector(config.get("name").unwrap_or_default().to_owned());
        if let Err(error) = &configs
            && error.class == jobs::TOO_MANY_TASKS
            && let Some(running) = lock(&self.jobs).get(&job)
        {
            running.control.report(RunEvent::Failed(error.clone()));
            running.control.stop(StopReason::Revoked);
        }
        configs
    }

    async fn fence_producers(&self, config: &ConfigMap, task_count: i32) -> Result<()> {
        let fence = async move |connector: &ConfiguredConnector| {
            let admin = connector.worker_admin()?;
            for id in (0..task_count).map(|task| connector.transactional_id(task)) {
                let fenced = admin.force_terminate_transaction(&id).await;
                fenced.map_err(kafka_error(format!("fence producer {id}")))?;
            }
            Ok(())
        };
        jobs::request(&self.worker, config, fence).await
    }

    async fn offsets(&self, config: &ConfigMap) -> Result<Vec<ConnectorOffset>> {
        let list = async |connector: &ConfiguredConnector| match connector.plugin.factory {
            Factory::Sink(_) => sink_offsets::list(connector).await,
            _ => source_offsets::list(connector).await,
        };
        jobs::request(&self.worker, config, list).await
    }

    async fn modify_offsets(
        &self,
        config: &ConfigMap,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> Result<String> {
        let verb = if offsets.is_some() { "altered" } else { "reset" };
        let modify = async move |connector: &ConfiguredConnector| match &connector.plugin.factory {
            Factory::Sink(sink) => sink_offsets::modify(connector, &**sink, offsets).await,
            Factory::Source(source) => source_offsets::modify(connector, &**source, offsets).await,
            _ => Err(jobs::not_a_connector(connector)),
        };
        Ok(if jobs::request(&self.worker, config, modify).await? {
            format!("The offsets for this connector have been {verb} successfully")
        } else {
            format!(
                "The Connect framework-managed offsets for this connector have been {verb} \
                 successfully. However, if this connector manages offsets externally, they will \
                 need to be manually {verb} in the system that the connector uses."
            )
        })
    }

    async fn resources(&self, config: &ConfigMap, dropped: Vec<String>) -> Result<Vec<Resource>> {
        let visit = async move |connector: &ConfiguredConnector| {
            let mut kept = Vec::new();
            let Factory::Source(source) = &connector.plugin.factory else { return Ok(kept) };
            for mut resource in source.resources(connector.config()).await? {
                if dropped.contains(&resource.id) {
                    source.drop_resource(connector.config(), &resource).await?;
                } else {
                    resource.name = connector.resolved.redact(&resource.name);
                    resource.statement = connector.resolved.redact(&resource.statement);
                    kept.push(resource);
                }
            }
            Ok(kept)
        };
        jobs::request(&self.worker, config, visit).await
    }

    async fn metrics(&self) -> Vec<Metric> {
        let samples = |(job, running): (&Job, &Running)| match job {
            Job::Task(id) => running.control.metrics.samples(id),
            Job::Connector(_) => Vec::new(),
        };
        lock(&self.jobs).iter().flat_map(samples).collect()
    }
}

impl Drop for LocalHost {
    fn drop(&mut self) {
        lock(&self.jobs).values().for_each(|running| running.control.stop(StopReason::Lost));
    }
}
