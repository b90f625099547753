//! The keys of a connector's configuration that the worker interprets, and the validation of a
//! whole configuration.
//!
//! Invariant: a task starts only with a configuration that passes the checks of a validation,
//! because a Java leader may have accepted keys that a built-in plugin does not implement.

mod checks;
mod definition;
mod keys;
mod overrides;
mod report;
mod version;

use connect_api::config::ParsedConfig;
use connect_api::{ConfigMap, Connector, Error, Factory, Plugin, Result};

use crate::catalog::Catalog;
use crate::host::{ConfigInfos, ConfigKeyInfo};
use crate::variables::Resolved;
use definition::Definition;

pub use overrides::OverridePolicy;

/// A valid configuration of a connector.
pub struct ConnectorConfig {
    pub plugin: Plugin,
    /// The worker's keys for a source or a sink. They include `transforms.ALIAS.*` and
    /// `predicates.ALIAS.*`, and the groups of `topic.creation.*` if there is any such key.
    pub values: ParsedConfig,
    /// A message for each unknown key, to be logged when the connector starts.
    pub warnings: Vec<String>,
}

impl ConnectorConfig {
    /// Runs all checks that need no I/O. `config` and `worker` have their variables resolved.
    pub fn parse(config: &ConfigMap, worker: &ConfigMap, catalog: &Catalog) -> Result<Self> {
        let definition = Definition::new(config, worker, catalog)?;
        let findings = checks::run(&definition);
        if let Some(error) = findings.errors.into_iter().next() {
            return Err(error.into());
        }
        Ok(Self {
            plugin: definition.connector.clone(),
            values: definition.worker_keys.parse(config)?,
            warnings: findings.warnings,
        })
    }
}

/// Implements [`Host::validate`](crate::host::Host::validate). The connector may do I/O.
pub async fn validate(
    resolved: &Resolved,
    worker: &ConfigMap,
    catalog: &Catalog,
) -> Result<ConfigInfos> {
    let config = &resolved.config;
    let definition =
        Definition::new(config, worker, catalog).map_err(|error| resolved.redact_error(error))?;
    let mut errors = checks::run(&definition).errors;
    if definition.connector_keys.parse(config).is_ok()
        && let Some(connector) = connector_of(definition.connector)
    {
        errors.extend(connector.validate(config).await);
    }
    Ok(report::config_infos(&definition, resolved, errors))
}

/// Implements [`Host::plugin_keys`](crate::host::Host::plugin_keys).
pub fn plugin_keys(
    catalog: &Catalog,
    name: &str,
    version: Option<&str>,
) -> Result<Option<Vec<ConfigKeyInfo>>> {
    let Some(plugin) = catalog.find(name, None) else {
        return Ok(None);
    };
    version::check(plugin, version.unwrap_or_default()).map_err(Error::config)?;
    let mut keys = (plugin.config_def)().keys;
    if connector_of(plugin).is_some() {
        keys.extend(keys::of_connector(plugin));
    }
    Ok(Some(report::key_infos(keys.iter()).into_iter().map(|(_, info)| info).collect()))
}

/// The connector of a source or sink plugin.
pub fn connector_of(plugin: &Plugin) -> Option<&dyn Connector> {
    match &plugin.factory {
        Factory::Source(source) => Some(source.as_ref()),
        Factory::Sink(sink) => Some(sink.as_ref()),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
