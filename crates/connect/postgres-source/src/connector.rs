//! The connector, which has one task because a slot has one reader.

use std::sync::Arc;

use connect_api::config::KeyError;
use connect_api::source::{OffsetMap, Resource, SourceConnector, SourceContext, SourceTask};
use connect_api::{ConfigMap, Connector, Error, Result, async_trait};

use crate::config::{Settings, SnapshotMode, keys};
use crate::incremental;
use crate::position::Position;
use crate::server::{ServerStatus, failure, resources};
use crate::task::PostgresTask;

pub(crate) struct PostgresConnector;

#[async_trait]
impl Connector for PostgresConnector {
    fn task_class(&self) -> &str {
        "io.debezium.connector.postgresql.PostgresConnectorTask"
    }

    async fn validate(&self, config: &ConfigMap) -> Vec<KeyError> {
        check(config).await.err().into_iter().collect()
    }

    fn knows_key(&self, key: &str) -> bool {
        keys::is_known(key)
    }

    async fn task_configs(&self, config: &ConfigMap, _tasks_max: usize) -> Result<Vec<ConfigMap>> {
        let mut config = config.clone();
        // Debezium, which may run the task on a Java worker, has another default.
        config.set("plugin.name", "pgoutput");
        Ok(vec![config])
    }
}

#[async_trait]
impl SourceConnector for PostgresConnector {
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SourceContext>,
    ) -> Result<Box<dyn SourceTask>> {
        let mut settings = Settings::read(config)?;
        settings.sends_defaults = !context.value_converter().contains("Protobuf");
        Ok(Box::new(PostgresTask::start(settings, &*context).await?))
    }

    fn supports_exactly_once(&self, _config: &ConfigMap) -> bool {
        true
    }

    async fn alter_offsets(
        &self,
        config: &ConfigMap,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<bool> {
        for (partition, offset) in offsets {
            let Some(offset) = offset else { continue };
            let prefix = Settings::read(config)?.naming.prefix;
            if *partition == crate::server::drift::Drift::partition(&prefix) {
                continue;
            } else if *partition != OffsetMap::new([("server", prefix.as_str().into())]) {
                return Err(Error::config(format!(
                    r#"the partition must be {{"server": "{prefix}"}}"#
                )));
            }
            Position::from_offset(offset)?;
        }
        Ok(true)
    }

    async fn resources(&self, config: &ConfigMap) -> Result<Vec<Resource>> {
        resources::list(&Settings::read(config)?).await.map_err(failure)
    }

    async fn drop_resource(&self, config: &ConfigMap, resource: &Resource) -> Result<()> {
        resources::remove(&Settings::read(config)?, resource).await.map_err(failure)
    }
}

async fn check(config: &ConfigMap) -> Result<(), KeyError> {
    let settings = Settings::read(config)?;
    if settings.replication.snapshot_mode == SnapshotMode::InitialOnly
        && !settings.signals.is_empty()
    {
        let message = "An incremental snapshot needs the stream, which initial_only does not start";
        return Err(KeyError::new(keys::SIGNALS, message));
    }
    let (mut connection, _) = ServerStatus::connect(&settings).await.map_err(|error| {
        let key = match error.code.as_deref() {
            Some("28P01") => "database.password",
            Some("28000" | "42501") => "database.user",
            Some("3D000") => "database.dbname",
            _ => "database.hostname",
        };
        KeyError::new(key, error.to_string())
    })?;
    let checked = incremental::check(&mut connection, &settings).await;
    connection.close().await;
    checked.map_err(|error| KeyError::new(keys::SIGNALS, format!("{}: {error}", keys::SIGNALS)))
}
