//! The requests that read, alter and reset a connector's offsets (KIP-875).
//!
//! Invariant: offsets are modified only after the last commit of every task.

use std::time::Duration;

use connect_api::ConfigMap;
use connect_api::source::{LAST_SIGNAL_ENTRY, SIGNALS_KEY};
use connect_core::herder::HerderCore;
use connect_tasks::host::ConnectorOffset;
use serde_json::Value;
use tokio::sync::OwnedMutexGuard;

use super::Herder;
use super::config_writes::Writer;
use super::entities::ConnectorType;
use super::error::HerderResult;

const MODIFICATION_TIMEOUT: Duration = Duration::from_secs(90);

impl Herder {
    pub(crate) async fn offsets(&self, name: &str) -> HerderResult<Vec<ConnectorOffset>> {
        Ok(self.host().offsets(&self.connector_config(name).await?).await?)
    }

    /// Alters offsets, or resets all with `None`. Returns the message of the response.
    pub(crate) async fn modify_offsets(
        &self,
        name: &str,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> HerderResult<String> {
        let (lock, config) = self.lock_stopped(name).await?;
        let kind = self.0.plugins.connector_type(config.get("connector.class")).await;
        if kind != ConnectorType::Sink && self.config().is_exactly_once() {
            self.run_fencing_round(name).await?;
        }
        // Any worker may have resumed the connector meanwhile.
        self.0.config_log.read_to_end().await?;
        let config = self.stopped_config(name)?;
        if kind != ConnectorType::Sink {
            self.remove_executed_signals(name, &config).await?;
        }
        let action = if offsets.is_some() { "Altering" } else { "Resetting" };
        tracing::info!("{action} the offsets of connector {name}");
        self.complete("modify offsets", MODIFICATION_TIMEOUT, async move |herder| {
            let _lock = lock;
            Ok(herder.host().modify_offsets(&config, offsets).await?)
        })
        .await
    }

    /// Waits on the leader until the tasks of a stopped connector have ended. The lock keeps this
    /// worker from resuming the connector.
    pub(super) async fn lock_stopped(
        &self,
        name: &str,
    ) -> HerderResult<(OwnedMutexGuard<()>, ConfigMap)> {
        self.require_leadership().await?;
        let lock = self.lock_connector(name).await;
        self.stopped_config(name)?;
        let is_decided = |core: &HerderCore| {
            core.has_stopped_tasks(name)
                || core.generation().is_some() && !core.is_leader()
                || core.config().stopped_config(name).is_err()
        };
        self.machine().wait_until(is_decided).await;
        self.require_leadership().await?;
        Ok((lock, self.stopped_config(name)?))
    }

    fn stopped_config(&self, name: &str) -> HerderResult<ConfigMap> {
        Ok(self.machine().read(|core| core.config().stopped_config(name).cloned())?)
    }

    /// Only the offsets tell which stored commands have run, so without them all would run again.
    async fn remove_executed_signals(&self, name: &str, base: &ConfigMap) -> HerderResult<()> {
        let listed =
            base.get(SIGNALS_KEY).and_then(|it| serde_json::from_str::<Vec<Value>>(it).ok());
        let Some(signals) = listed.filter(|it| !it.is_empty()) else { return Ok(()) };
        // An invalid offset must not prevent its own reset.
        let offsets = self.host().offsets(base).await.unwrap_or_default();
        let offsets =
            offsets.iter().filter_map(|it| it.offset.as_ref()?.get().parse::<Value>().ok());
        let executed = offsets.filter_map(|offset| offset[LAST_SIGNAL_ENTRY].as_i64()).max();
        let pending =
            Vec::from_iter(signals.iter().filter(|it| it["id"].as_i64() > executed).cloned());
        if pending.len() == signals.len() {
            return Ok(());
        }
        let (name, base, mut config) = (name.to_owned(), base.clone(), base.clone());
        config.insert(SIGNALS_KEY.to_owned(), Value::from(pending).to_string());
        let plan = move |core: &HerderCore| core.config().plan_patch(&name, &base, config);
        self.write_config(Writer::Leader, plan).await.map(drop)
    }
}
