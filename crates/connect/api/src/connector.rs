//! The interface that source and sink connectors share.

use async_trait::async_trait;

use crate::config::KeyError;
use crate::{ConfigMap, Result};

/// A class of connectors. One value serves all connectors of the class, so every method is given
/// the configuration, with its variables resolved.
#[async_trait]
pub trait Connector: Send + Sync {
    /// The `task.class` of the task configurations, which a Java worker of the same cluster loads.
    fn task_class(&self) -> &str;

    /// Checks what the [`ConfigDef`](crate::config::ConfigDef) cannot, such as combinations of
    /// keys or the connection to a database. Called only if the definition accepts `config`.
    async fn validate(&self, _config: &ConfigMap) -> Vec<KeyError> {
        Vec::new()
    }

    /// Whether a key that the definition lacks is known all the same, so that it causes no warning.
    fn knows_key(&self, _key: &str) -> bool {
        false
    }

    /// Whether a key that the definition lacks selects a feature of the Java connector that this
    /// one replaces, so that the worker rejects it.
    fn rejects_key(&self, _key: &str) -> bool {
        false
    }

    /// Divides the work among at most `tasks_max` tasks.
    async fn task_configs(&self, config: &ConfigMap, tasks_max: usize) -> Result<Vec<ConfigMap>> {
        Ok(vec![config.clone(); tasks_max])
    }
}
