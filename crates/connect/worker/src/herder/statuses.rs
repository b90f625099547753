//! The requests for statuses, restarts and active topics.

use std::collections::BTreeSet;
use std::time::Duration;

use connect_core::config_log::ConfigRecord;
use connect_core::herder::{HerderCore, Input};
use connect_core::status::Status;
use connect_core::{Job, RestartRequest, State, TaskId};
use protocol::Collect;
use tokio::time::{sleep, timeout};

use super::Herder;
use super::config_writes::{Writer, require_local};
use super::entities::{ConnectorStateInfo, JobState};
use super::error::{HerderError, HerderResult};
use crate::group::Liveness;

/// The time for which a restart waits for the plugin to start, so that the next status is current.
const START_TIMEOUT: Duration = Duration::from_secs(10);

impl Herder {
    pub(crate) async fn connector_status(&self, name: &str) -> HerderResult<ConnectorStateInfo> {
        let info = self.state_info(name, None).await;
        info.ok_or_else(|| HerderError::NotFound(format!("No status found for connector {name}")))
    }

    pub(crate) async fn task_status(&self, id: &TaskId) -> HerderResult<JobState> {
        let job = Job::Task(id.clone());
        let status = self.machine().read(|core| self.live_status(core, &job));
        let state = status.map(|status| JobState::new(&job, status));
        state.ok_or_else(|| HerderError::NotFound(format!("No status found for task {id}")))
    }

    /// Restarts one task, or a connector instance without its tasks.
    pub(crate) async fn restart(&self, job: &Job) -> HerderResult<()> {
        let machine = self.machine();
        self.require_connector(job.connector()).await?;
        if let Job::Task(id) = job
            && !machine.read(|core| core.config().has_job(job))
        {
            return Err(HerderError::NotFound(format!("Unknown task: {id}")));
        }
        require_local(machine.wait_for(|core| core.job_route(job)).await)?;
        machine.handle(Input::Restart(job.clone()));
        let started = async {
            machine.wait_until(|core| core.local_state(job) != Some(State::Restarting)).await;
            self.read_own_statuses().await
        };
        let _ = timeout(START_TIMEOUT, started).await;
        match (job, machine.read(|core| core.local_state(job))) {
            (Job::Connector(name), Some(State::Failed)) => {
                Err(HerderError::Failed(format!("Failed to start connector: {name}")))
            }
            _ => Ok(()),
        }
    }

    /// Returns the statuses, with RESTARTING for the jobs that the workers will restart.
    pub(crate) async fn restart_connector_and_tasks(
        &self,
        request: RestartRequest,
    ) -> HerderResult<ConnectorStateInfo> {
        let name = &request.connector;
        self.require_connector(name).await?;
        self.require_leadership().await?;
        let missing = || HerderError::NotFound(format!("Status for connector {name} not found"));
        let info = self.state_info(name, Some(&request)).await.ok_or_else(missing)?;
        self.write_config(Writer::Leader, |_| Ok(vec![ConfigRecord::Restart(request)])).await?;
        Ok(info)
    }

    pub(crate) async fn active_topics(&self, name: &str) -> HerderResult<Vec<String>> {
        self.require_enabled("topic.tracking.enable", "Topic tracking")?;
        Ok(self.machine().read(|core| core.statuses().topics(name).cloned().collect()))
    }

    pub(crate) async fn reset_active_topics(&self, name: &str) -> HerderResult<()> {
        self.require_enabled("topic.tracking.enable", "Topic tracking")?;
        self.require_enabled("topic.tracking.allow.reset", "Topic tracking reset")?;
        self.machine().read(|core| {
            for record in core.statuses().topic_tombstones(name) {
                self.machine().status_writer.enqueue(record);
            }
        });
        self.read_own_statuses().await
    }

    /// Probes the other workers that have jobs, so that no job is RUNNING in a dead process.
    pub(super) async fn probe_workers(self) {
        let mut changes = self.machine().changes();
        let mut worker_ids = BTreeSet::new();
        changes.mark_changed();
        loop {
            if changes.borrow_and_update().has_changed() {
                worker_ids = self.machine().read(|core| {
                    let statuses = core.statuses().jobs().map(|(_, status)| status);
                    let owned = statuses.filter(|status| status.state != State::Unassigned);
                    owned.map(|status| status.worker_id.clone()).collect_set()
                });
                worker_ids.remove(&self.0.parts.worker_id);
            }
            self.0.liveness.probe(&worker_ids).await;
            sleep(Liveness::PROBE_INTERVAL).await;
        }
    }

    async fn state_info(
        &self,
        name: &str,
        restart: Option<&RestartRequest>,
    ) -> Option<ConnectorStateInfo> {
        let job_state = |core: &HerderCore, job: &Job| {
            let status = self.live_status(core, job)?;
            let is_restarting = restart.is_some_and(|it| it.is_restarting(job, status.state));
            let state = if is_restarting { State::Restarting } else { status.state };
            Some(JobState::new(job, Status { state, ..status }))
        };
        let (class, connector, tasks) = self.machine().read(|core| {
            let class = core.config().connector_config(name)?.get("connector.class");
            let connector = job_state(core, &Job::Connector(name.into()))?;
            let tasks = core.statuses().tasks(name).filter_map(|(job, _)| job_state(core, job));
            Some((class.map(str::to_owned), connector, tasks.collect()))
        })?;
        let kind = self.0.plugins.connector_type(class.as_deref()).await;
        Some(ConnectorStateInfo { name: name.into(), connector, tasks, kind })
    }

    /// The status of a job, which is UNASSIGNED if its worker has died.
    fn live_status(&self, core: &HerderCore, job: &Job) -> Option<Status> {
        let mut status = core.status(job)?.clone();
        if self.0.liveness.is_dead(&status.worker_id) {
            (status.state, status.trace) = (State::Unassigned, None);
        }
        Some(status)
    }

    async fn read_own_statuses(&self) -> HerderResult<()> {
        self.machine().status_writer.flush().await;
        Ok(self.0.status_log.read_to_end().await?)
    }

    async fn require_connector(&self, name: &str) -> HerderResult<()> {
        let unknown = |_| HerderError::NotFound(format!("Unknown connector: {name}"));
        self.connector_config(name).await.map(drop).map_err(unknown)
    }

    fn require_enabled(&self, key: &str, feature: &str) -> HerderResult<()> {
        if !self.config().boolean(key) {
            return Err(HerderError::Forbidden(format!("{feature} is disabled.")));
        }
        Ok(())
    }
}
