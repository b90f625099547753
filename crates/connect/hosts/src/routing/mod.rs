//! The [`Host`] of a worker, which passes each call to the host of its connector.
//!
//! Invariant: a job stays in the host where it started until it is stopped, which also keeps that
//! child from being idle.

mod extensions;
mod files;
mod router;
mod rules;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use connect_api::source::Resource;
use connect_api::{ConfigMap, Error, Result, async_trait};
use connect_core::{Job, TargetState};
use connect_tasks::host::{
    ConfigInfos, ConfigKeyInfo, ConnectorOffset, Host, Metric, OffsetStore, PluginInfo, Run,
    RunEvent, StopReason, Supervisor,
};
use futures_util::future::join_all;
use protocol::sync::lock;
use tokio::time::Instant;

use crate::child;
pub use router::HostSetup;
use router::Router;

/// Spares the commits of a connector's other tasks when one task has used up its graceful timeout.
const SETTLE_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// Runs each connector in the worker's process, in a child process or in a JVM.
pub struct RoutingHost {
    router: Arc<Router>,
    jobs: Mutex<HashMap<Job, Slot>>,
    offsets: Arc<dyn OffsetStore>,
    graceful_timeout: Duration,
}

type Slot = Arc<tokio::sync::Mutex<Placement>>;

enum Placement {
    /// The route is not known yet, which may take a scan.
    Pending(TargetState),
    Placed(Arc<dyn Host>),
    Cancelled,
}

impl RoutingHost {
    /// Starts no process.
    pub fn new(setup: HostSetup) -> Result<Self> {
        if child::is_child() {
            return Err(Error::config("the program must call run_if_child at the start of main"));
        }
        Ok(Self {
            offsets: Arc::clone(&setup.offsets),
            graceful_timeout: setup.config.duration("task.shutdown.graceful.timeout.ms"),
            router: Arc::new(Router::new(setup)?),
            jobs: Mutex::default(),
        })
    }

    /// Ends all children. Their jobs should have been stopped.
    pub async fn shutdown(&self) {
        self.router.pool.shutdown().await;
    }

    /// Stops a job together with its offset writes, which outlive a task's thread or process.
    async fn stop_in(&self, host: &dyn Host, job: &Job, reason: StopReason) {
        let Job::Task(task) = job else { return host.stop(job, reason).await };
        let deadline = Instant::now() + self.graceful_timeout;
        if reason == StopReason::Lost {
            self.offsets.settle(&task.connector, Duration::ZERO).await;
        }
        host.stop(job, reason).await;
        let limit = match reason {
            StopReason::Revoked => SETTLE_TIMEOUT_MIN.max(deadline - Instant::now()),
            StopReason::Lost => Duration::ZERO,
        };
        self.offsets.settle(&task.connector, limit).await;
    }

    fn slots(&self, is_selected: impl Fn(&Job) -> bool) -> Vec<Slot> {
        let jobs = lock(&self.jobs);
        jobs.iter().filter(|(job, _)| is_selected(job)).map(|(_, slot)| Arc::clone(slot)).collect()
    }
}

#[async_trait]
impl Host for RoutingHost {
    async fn plugins(&self) -> Result<Vec<PluginInfo>> {
        Ok(self.router.plugins().await)
    }

    async fn plugin_keys(
        &self,
        class: &str,
        version: Option<&str>,
    ) -> Result<Option<Vec<ConfigKeyInfo>>> {
        self.router.host_of_class(class).await?.plugin_keys(class, version).await
    }

    async fn validate(&self, config: &ConfigMap) -> Result<ConfigInfos> {
        self.router.validate(config).await
    }

    async fn start(&self, run: Run, supervisor: Arc<dyn Supervisor>) {
        let slot = Slot::new(Placement::Pending(run.target_state).into());
        lock(&self.jobs).insert(run.job.clone(), Arc::clone(&slot));
        let router = Arc::clone(&self.router);
        tokio::spawn(async move {
            let host = router.host_of_run(&run).await;
            let mut placement = slot.lock().await;
            let Placement::Pending(target_state) = *placement else { return };
            match host {
                Ok(host) => {
                    host.start(Run { target_state, ..run }, supervisor).await;
                    *placement = Placement::Placed(host);
                }
                Err(error) => supervisor.report(RunEvent::Failed(error)),
            }
        });
    }

    async fn set_target_state(&self, connector: &str, state: TargetState) {
        let slots = self.slots(|job| job.connector() == connector);
        for slot in &slots {
            if let Placement::Pending(target_state) = &mut *slot.lock().await {
                *target_state = state;
            }
        }
        for host in hosts_of(slots).await {
            host.set_target_state(connector, state).await;
        }
    }

    /// Keeps the job until it has stopped, because it may be lost in the meantime.
    async fn stop(&self, job: &Job, reason: StopReason) {
        let Some(slot) = lock(&self.jobs).get(job).cloned() else { return };
        let mut placement = slot.lock().await;
        if let Placement::Placed(host) = &*placement {
            let host = Arc::clone(host);
            drop(placement);
            self.stop_in(&*host, job, reason).await;
        } else {
            *placement = Placement::Cancelled;
        }
        let mut jobs = lock(&self.jobs);
        if jobs.get(job).is_some_and(|current| Arc::ptr_eq(current, &slot)) {
            jobs.remove(job);
        }
    }

    async fn task_configs(&self, config: &ConfigMap) -> Result<Vec<ConfigMap>> {
        self.router.host_of_connector(config).await?.task_configs(config).await
    }

    async fn fence_producers(&self, config: &ConfigMap, task_count: i32) -> Result<()> {
        self.router.host_of_connector(config).await?.fence_producers(config, task_count).await
    }

    async fn offsets(&self, config: &ConfigMap) -> Result<Vec<ConnectorOffset>> {
        self.router.host_of_connector(config).await?.offsets(config).await
    }

    async fn modify_offsets(
        &self,
        config: &ConfigMap,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> Result<String> {
        self.router.host_of_connector(config).await?.modify_offsets(config, offsets).await
    }

    async fn resources(&self, config: &ConfigMap, dropped: Vec<String>) -> Result<Vec<Resource>> {
        self.router.host_of_connector(config).await?.resources(config, dropped).await
    }

    async fn metrics(&self) -> Vec<Metric> {
        let hosts = hosts_of(self.slots(|_| true)).await;
        join_all(hosts.iter().map(|host| host.metrics())).await.into_iter().flatten().collect()
    }
}

/// The distinct hosts of these jobs.
async fn hosts_of(slots: Vec<Slot>) -> Vec<Arc<dyn Host>> {
    let mut hosts = Vec::new();
    for slot in slots {
        if let Placement::Placed(host) = &*slot.lock().await
            && !hosts.iter().any(|known| Arc::ptr_eq(known, host))
        {
            hosts.push(Arc::clone(host));
        }
    }
    hosts
}
