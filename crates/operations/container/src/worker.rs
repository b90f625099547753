//! The properties of a Connect worker, from the variables of Confluent's and Debezium's images.

use anyhow::{Result, ensure};
use security::ConfigMap;

use super::environment::Environment;

const PREFIX: &str = "CONNECT_";
/// The variables that Debezium's image also accepts without the prefix.
const UNPREFIXED: [(&str, &str); 12] = [
    ("ADVERTISED_HOST_NAME", "rest.advertised.host.name"),
    ("ADVERTISED_PORT", "rest.advertised.port"),
    ("BOOTSTRAP_SERVERS", "bootstrap.servers"),
    ("CONFIG_STORAGE_TOPIC", "config.storage.topic"),
    ("GROUP_ID", "group.id"),
    ("KEY_CONVERTER", "key.converter"),
    ("OFFSET_FLUSH_INTERVAL_MS", "offset.flush.interval.ms"),
    ("OFFSET_STORAGE_TOPIC", "offset.storage.topic"),
    ("REST_HOST_NAME", "rest.host.name"),
    ("REST_PORT", "rest.port"),
    ("STATUS_STORAGE_TOPIC", "status.storage.topic"),
    ("VALUE_CONVERTER", "value.converter"),
];

pub(super) fn properties(environment: &Environment<'_>) -> Result<ConfigMap> {
    let mut names = Vec::from(UNPREFIXED.map(|(name, key)| (name.to_owned(), key.to_owned())));
    for name in environment.names_with_prefix(PREFIX) {
        let key = config::decode_variable_name(&name[PREFIX.len()..]);
        if !key.starts_with("log4j.") && !key.starts_with("cub.") {
            names.push((name, key));
        }
    }
    let mut properties = ConfigMap::default();
    for (name, key) in names {
        properties.extend(environment.get(&name).map(|value| (key, value.to_owned())));
    }
    ensure!(
        properties.contains_key("bootstrap.servers"),
        "a Connect worker needs CONNECT_BOOTSTRAP_SERVERS; for a broker, set KLAMM_ROLE=kafka"
    );
    let host = properties.remove("rest.host.name").unwrap_or_default();
    let port = properties.remove("rest.port").unwrap_or_else(|| "8083".to_owned());
    properties.entry("listeners".to_owned()).or_insert(format!("http://{host}:{port}"));
    Ok(properties)
}
