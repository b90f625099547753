//! Applies the worker's rules for files to Kafka's file connectors before they reach a host.
//!
//! The built-in connectors check each file again when they open it. Those in a JVM do not.

use connect_api::{ConfigMap, Error, Result};
use connect_tasks::WorkerConfig;
use connect_tasks::catalog::{Catalog, Interface};
use connect_tasks::variables::Resolved;

const PACKAGE: &str = "org.apache.kafka.connect.file.";
const CLASS: &str = "connector.class";
const FILE: &str = "file";

/// Fails for a file connector whose file is not allowed. `task` is empty for the connector itself.
pub(super) async fn check(
    worker: &WorkerConfig,
    catalog: &Catalog,
    connector: &ConfigMap,
    task: &ConfigMap,
) -> Result<()> {
    let class = connector.get(CLASS).unwrap_or_default();
    if !class.contains("${") && !is_file_connector(catalog, class) {
        return Ok(());
    }
    let file = task.get(FILE).or(connector.get(FILE)).unwrap_or_default();
    let config = ConfigMap::from_iter([(CLASS, class), (FILE, file)]);
    let (worker, catalog) = (worker.clone(), catalog.clone());
    let checked = tokio::task::spawn_blocking(move || check_resolved(&worker, &catalog, &config));
    checked.await.map_err(|error| Error::failed(error.to_string()))?
}

fn check_resolved(worker: &WorkerConfig, catalog: &Catalog, config: &ConfigMap) -> Result<()> {
    let config = Resolved::new(config, worker.providers())?.config;
    if !is_file_connector(catalog, config.get(CLASS).unwrap_or_default()) {
        return Ok(());
    }
    // Trimmed as by Java's `String.trim`.
    let checked = match config.get(FILE).unwrap_or_default().trim_matches(|it: char| it <= ' ') {
        "" => worker.file_access().check_enabled(),
        path => worker.file_access().check(path.as_ref()),
    };
    checked.map_err(|error| Error::config(format!("Invalid configuration {FILE}: {error}")))
}

fn is_file_connector(catalog: &Catalog, name: &str) -> bool {
    catalog.find(name, Some(Interface::Connector)).is_some_and(|it| it.class.starts_with(PACKAGE))
}
