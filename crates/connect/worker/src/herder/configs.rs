//! The requests that read and change the configurations and target states of connectors.

use std::collections::BTreeMap;
use std::time::Duration;

use connect_api::ConfigMap;
use connect_core::TargetState;
use connect_core::herder::HerderCore;
use connect_tasks::WorkerMode;
use tokio::time::timeout;

use super::Herder;
use super::config_writes::Writer;
use super::entities::{ConnectorInfo, Properties, TaskInfo};
use super::error::{HerderError, HerderResult};

/// The time after which a read is served from the configuration that this worker has.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);

impl Herder {
    pub(crate) async fn connectors(&self) -> Vec<String> {
        self.refresh().await;
        self.machine().read(|core| core.config().connectors().map(|it| it.0.clone()).collect())
    }

    pub(crate) async fn connector_info(&self, name: &str) -> HerderResult<ConnectorInfo> {
        Ok(self.describe(name, self.connector_config(name).await?).await)
    }

    pub(crate) async fn task_configs(&self, name: &str) -> HerderResult<Vec<TaskInfo>> {
        self.connector_config(name).await?;
        Ok(self.machine().read(|core| {
            let tasks = core.config().tasks(name);
            tasks
                .map(|(id, it)| TaskInfo { id: id.into(), config: Properties(it.clone()) })
                .collect()
        }))
    }

    pub(crate) async fn create_connector(
        &self,
        name: &str,
        config: ConfigMap,
        initial_state: Option<TargetState>,
    ) -> HerderResult<ConnectorInfo> {
        let (info, name) = (self.validate(name, &config).await?, name.to_owned());
        let plan = move |core: &HerderCore| core.config().plan_create(&name, config, initial_state);
        self.write_config(Writer::Leader, plan).await?;
        Ok(info)
    }

    /// Also returns whether the connector is new.
    pub(crate) async fn put_connector_config(
        &self,
        name: &str,
        config: ConfigMap,
    ) -> HerderResult<(bool, ConnectorInfo)> {
        let (info, name) = (self.validate(name, &config).await?, name.to_owned());
        let is_new = self.connector_config(&name).await.is_err();
        self.write_config(Writer::Leader, move |core| core.config().plan_put(&name, config))
            .await?;
        Ok((is_new, info))
    }

    /// Sets keys, and removes those without a value.
    pub(crate) async fn patch_connector_config(
        &self,
        name: &str,
        patch: BTreeMap<String, Option<String>>,
    ) -> HerderResult<ConnectorInfo> {
        self.require_leadership().await?;
        let _lock = self.lock_connector(name).await;
        let base = self.connector_config(name).await?;
        let mut config = base.clone();
        for (key, value) in patch {
            match value {
                Some(value) => config.insert(key, value),
                None => config.remove(&key),
            };
        }
        if config.get("name") != base.get("name") {
            return Err(HerderError::BadRequest(format!("Connector {name} cannot be renamed")));
        }
        let (info, name) = (self.validate(name, &config).await?, name.to_owned());
        let plan = move |core: &HerderCore| core.config().plan_patch(&name, &base, config);
        self.write_config(Writer::Leader, plan).await?;
        Ok(info)
    }

    pub(crate) async fn delete_connector(&self, name: &str) -> HerderResult<()> {
        let owned = name.to_owned();
        self.write_config(Writer::Leader, move |core| core.config().plan_delete(&owned)).await?;
        self.wait_for_standalone_stop(name).await;
        Ok(())
    }

    /// Pauses, resumes or stops a connector.
    pub(crate) async fn set_target_state(
        &self,
        name: &str,
        state: TargetState,
    ) -> HerderResult<()> {
        let (writer, _lock) = match state {
            TargetState::Started => (Writer::AnyWorker, Some(self.lock_connector(name).await)),
            TargetState::Paused => (Writer::AnyWorker, None),
            TargetState::Stopped => (Writer::Leader, None),
        };
        let owned = name.to_owned();
        self.write_config(writer, move |it| it.config().plan_target_state(&owned, state)).await?;
        self.wait_for_standalone_stop(name).await;
        Ok(())
    }

    /// As in Kafka, a standalone worker responds only when the removed tasks have stopped.
    async fn wait_for_standalone_stop(&self, name: &str) {
        if self.config().mode() == WorkerMode::Standalone {
            self.machine().wait_until(|core| core.has_released_jobs_of(name)).await;
        }
    }

    /// The configuration that this worker has read, which is empty for an unknown connector.
    pub(crate) fn stored_config(&self, name: &str) -> ConfigMap {
        self.machine().read(|core| core.config().existing_config(name).cloned()).unwrap_or_default()
    }

    pub(super) async fn connector_config(&self, name: &str) -> HerderResult<ConfigMap> {
        let find = || self.machine().read(|core| core.config().existing_config(name).cloned());
        if let Ok(config) = find() {
            return Ok(config);
        }
        self.refresh().await;
        Ok(find()?)
    }

    /// Lets a client read from a follower what it has just written through the leader.
    pub(crate) async fn refresh(&self) {
        if self.machine().read(|core| core.generation().is_some() && !core.is_leader()) {
            let _ = timeout(REFRESH_TIMEOUT, self.0.config_log.read_to_end()).await;
        }
    }

    /// Checks a configuration on the leader, and returns the response for its write.
    async fn validate(&self, name: &str, config: &ConfigMap) -> HerderResult<ConnectorInfo> {
        self.require_leadership().await?;
        let infos = self.host().validate(config).await?;
        if infos.error_count == 0 {
            return Ok(self.describe(name, config.clone()).await);
        }
        let values = infos.configs.into_iter().filter_map(|info| info.value);
        let errors: Vec<String> = values.flat_map(|value| value.errors).collect();
        Err(HerderError::BadRequest(format!(
            "Connector configuration is invalid and contains the following {} error(s):\n{}\nYou \
             can also find the above list of errors at the endpoint \
             `/connector-plugins/{{connectorType}}/config/validate`",
            infos.error_count,
            errors.join("\n")
        )))
    }

    async fn describe(&self, name: &str, config: ConfigMap) -> ConnectorInfo {
        let kind = self.0.plugins.connector_type(config.get("connector.class")).await;
        let tasks =
            self.machine().read(|core| core.config().tasks(name).map(|it| it.0.into()).collect());
        ConnectorInfo { name: name.into(), config: Properties(config), tasks, kind }
    }
}
