//! Both sides of the signed requests to the leader: task configurations and zombie fencing.

use connect_api::{ConfigMap, ErrorKind, async_trait};
use connect_core::config_from_json;
use serde_json::{Value, json};

use super::Herder;
use super::config_writes::Writer;
use super::entities::{ConnectorType, Properties};
use super::error::{HerderError, HerderResult};
use super::signature::Signature;

/// Sends requests to the REST API of the leader.
#[async_trait]
pub(crate) trait LeaderClient: Send + Sync {
    /// Fails with the reason unless the response is a success.
    async fn send(&self, request: LeaderRequest) -> Result<(), String>;
}

pub(crate) struct LeaderRequest {
    pub leader_url: String,
    pub connector: String,
    pub operation: LeaderOperation,
    pub body: Vec<u8>,
    pub signature: Option<Signature>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LeaderOperation {
    /// `POST /connectors/NAME/tasks`.
    PutTasks,
    /// `PUT /connectors/NAME/fence`.
    Fence,
}

impl Herder {
    pub(crate) async fn put_task_configs(
        &self,
        name: &str,
        body: &[u8],
        signature: Option<Signature>,
    ) -> HerderResult<()> {
        self.verify_signature(body, signature)?;
        let values = serde_json::from_slice::<Vec<Value>>(body).ok();
        let tasks = values.and_then(|values| values.iter().map(config_from_json).collect());
        let invalid = || HerderError::BadRequest("Task configs must be a list of objects".into());
        self.write_tasks(name, tasks.ok_or_else(invalid)?).await
    }

    pub(crate) async fn fence_zombies(
        &self,
        name: &str,
        body: &[u8],
        signature: Option<Signature>,
    ) -> HerderResult<()> {
        self.verify_signature(body, signature)?;
        self.fence_as_leader(name).await
    }

    /// Has the leader write the tasks of a connector, and reads them back.
    pub(super) async fn publish_tasks(
        &self,
        name: &str,
        tasks: Vec<ConfigMap>,
    ) -> HerderResult<()> {
        let result = self.write_tasks(name, tasks.clone()).await;
        let Err(HerderError::NotLeader { url }) = result else { return result };
        let body = json!(tasks.into_iter().map(Properties).collect::<Vec<_>>()).to_string();
        self.send_to_leader(url, name, LeaderOperation::PutTasks, body.into()).await?;
        Ok(self.0.config_log.read_to_end().await?)
    }

    /// Has the leader fence the earlier tasks of a connector, unless it has done so already.
    pub(super) async fn request_fencing(&self, name: &str) -> HerderResult<()> {
        if self.machine().read(|core| core.config().fencing_round(name).is_none()) {
            return Ok(());
        }
        let result = self.fence_as_leader(name).await;
        let Err(HerderError::NotLeader { url }) = result else { return result };
        self.send_to_leader(url, name, LeaderOperation::Fence, Vec::new()).await
    }

    async fn write_tasks(&self, name: &str, tasks: Vec<ConfigMap>) -> HerderResult<()> {
        let name = name.to_owned();
        self.write_config(Writer::Leader, move |core| core.config().plan_tasks(&name, tasks)).await
    }

    async fn fence_as_leader(&self, name: &str) -> HerderResult<()> {
        self.require_leadership().await?;
        let config = self.connector_config(name).await?;
        let kind = self.0.plugins.connector_type(config.get("connector.class")).await;
        if kind == ConnectorType::Sink {
            let message = format!("Connector {name} is not a source connector");
            return Err(HerderError::BadRequest(message));
        }
        let _lock = self.lock_connector(name).await;
        self.run_fencing_round(name).await
    }

    /// The caller holds the connector's lock, because a concurrent round would fence the new tasks.
    pub(super) async fn run_fencing_round(&self, name: &str) -> HerderResult<()> {
        self.0.config_log.read_to_end().await?;
        let Some(round) = self.machine().read(|core| core.config().fencing_round(name)) else {
            return Ok(());
        };
        if round.producer_count > 0 {
            let config = self.connector_config(name).await?;
            match self.host().fence_producers(&config, round.producer_count).await {
                Err(error) if error.kind == ErrorKind::Config => {
                    let config = without_plugins(&config);
                    self.host().fence_producers(&config, round.producer_count).await?;
                }
                result => result?,
            }
        }
        self.write_config(Writer::Leader, |core| core.config().plan_fenced(round)).await
    }

    async fn send_to_leader(
        &self,
        leader_url: String,
        name: &str,
        operation: LeaderOperation,
        body: Vec<u8>,
    ) -> HerderResult<()> {
        let key = self.machine().read(|core| core.config().session_key().cloned());
        let signature = key.map(|key| self.0.signer.sign(&key, &body)).transpose()?;
        let connector = name.to_owned();
        let request = LeaderRequest { leader_url, connector, operation, body, signature };
        self.0.parts.leader_client.send(request).await.map_err(HerderError::Failed)
    }

    fn verify_signature(&self, body: &[u8], signature: Option<Signature>) -> HerderResult<()> {
        let (is_sessioned, key) =
            self.machine().read(|core| (core.is_sessioned(), core.config().session_key().cloned()));
        if is_sessioned { self.0.signer.verify(key.as_ref(), body, signature) } else { Ok(()) }
    }
}

/// A built-in source with the transactional ids and the admin client of a connector. The leader
/// fences through it if the connector's plugins are installed only on other workers.
fn without_plugins(config: &ConfigMap) -> ConfigMap {
    let entries = config.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    let kept = entries.filter(|(key, _)| *key == "name" || key.starts_with("admin.override."));
    kept.chain([("connector.class", "FileStreamSource"), ("topic", "unused")]).collect()
}
