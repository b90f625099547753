//! The properties of a schema registry, from the variables of Confluent's and Bitnami's images.

use anyhow::{Result, ensure};
use security::ConfigMap;

use super::environment::Environment;

const PREFIX: &str = "SCHEMA_REGISTRY_";
/// The variables that only a registry has. Applications name one with `SCHEMA_REGISTRY_URL`.
const SELECTING: [&str; 4] = ["KAFKASTORE_", "KAFKA_BROKERS", "HOST_NAME", "LISTENERS"];
/// The keys that configure the JVM and its log, or a client.
const IGNORED: [&str; 7] = ["opts", "heap.opts", "jmx.", "jvm.", "log4j.", "cub.", "url"];
/// Bitnami's keys, with Confluent's.
const BITNAMI: [(&str, &str); 3] = [
    ("kafka.brokers", "kafkastore.bootstrap.servers"),
    ("advertised.hostname", "host.name"),
    ("client.authentication", "ssl.client.authentication"),
];

pub(super) fn is_configured(environment: &Environment<'_>) -> bool {
    SELECTING
        .iter()
        .any(|name| !environment.names_with_prefix(&format!("{PREFIX}{name}")).is_empty())
}

pub(super) fn properties(environment: &Environment<'_>) -> Result<ConfigMap> {
    let mut properties = ConfigMap::default();
    for name in environment.names_with_prefix(PREFIX) {
        let key = config::decode_variable_name(&name[PREFIX.len()..]);
        let key = BITNAMI.iter().find(|it| it.0 == key).map_or(key.as_str(), |it| it.1);
        ensure!(
            !key.starts_with("kafka."),
            "{name} is not supported; for the brokers' security, use \
             {PREFIX}KAFKASTORE_SASL_MECHANISM and {PREFIX}KAFKASTORE_SASL_JAAS_CONFIG, or \
             {PREFIX}KAFKASTORE_SSL_*"
        );
        if !IGNORED.iter().any(|prefix| key.starts_with(prefix)) {
            properties
                .extend(environment.get(&name).map(|value| (key.to_owned(), value.to_owned())));
        }
    }
    // Without an address, a registry listens on loopback, where no other container can reach it.
    if !properties.contains_key("listeners") {
        let port = properties.get("port").unwrap_or("8081");
        properties.set("listeners", format!("http://0.0.0.0:{port}"));
    }
    Ok(properties)
}
