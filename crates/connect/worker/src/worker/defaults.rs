//! The defaults that differ from Kafka's: the listener, and those with which a distributed worker
//! needs no configuration file.

use client::admin::NewTopic;
use connect_api::ConfigMap;
use connect_tasks::WorkerConfig;

use crate::rest::requires_password;

/// The REST API of a worker without a configuration.
pub const DEFAULT_URL: &str = "http://127.0.0.1:8083";
/// The group of Kafka's sample `connect-distributed.properties`.
const DEFAULT_GROUP: &str = "connect-cluster";
const AUTOMATIC_REPLICAS: &str = NewTopic::AUTOMATIC_REPLICAS;
const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";
const STORES: [(&str, &str); 3] =
    [("config", "configs"), ("offset", "offsets"), ("status", "status")];

pub(super) fn add_local(properties: &mut ConfigMap) {
    // Two groups must not share their topics.
    let prefix = match properties.get("group.id").map(str::trim) {
        None | Some(DEFAULT_GROUP) => "connect".to_owned(),
        Some(group) => format!("connect-{group}"),
    };
    for (store, suffix) in STORES {
        properties.entry(format!("{store}.storage.topic")).or_insert(format!("{prefix}-{suffix}"));
    }
    for (key, value) in [
        ("bootstrap.servers", "127.0.0.1:9092"),
        ("group.id", DEFAULT_GROUP),
        ("key.converter", JSON_CONVERTER),
        ("value.converter", JSON_CONVERTER),
        ("offset.flush.interval.ms", "10000"),
    ] {
        properties.entry(key.to_owned()).or_insert(value.to_owned());
    }
}

/// Whether the worker listens at [`DEFAULT_URL`]. Kafka listens on all interfaces by default, which
/// lets anyone on the network run connectors unless the worker has a login.
pub(super) fn needs_loopback(config: &WorkerConfig, uses_local_defaults: bool) -> bool {
    let is_for_network = requires_password(config) || is_advertised(config);
    !config.is_set("listeners") && (uses_local_defaults || !is_for_network)
}

/// Whether the configuration says how other workers reach this one.
pub(super) fn is_advertised(config: &WorkerConfig) -> bool {
    config.optional_string("rest.advertised.host.name").is_some_and(|host| !host.is_empty())
        || config.is_set("rest.advertised.port")
}

pub(super) fn add_replication_factors(properties: &mut ConfigMap, broker_count: usize) {
    for (store, _) in STORES {
        let key = format!("{store}.storage.replication.factor");
        if properties.get(&key).is_none() {
            properties.set(key, broker_count.clamp(1, 3).to_string());
            // Only the controller knows of the brokers that are starting or restarting.
            properties.set(format!("{store}.storage.{AUTOMATIC_REPLICAS}"), "true");
        }
    }
}

#[cfg(test)]
mod tests {
    use connect_tasks::WorkerMode;

    use super::*;

    #[test]
    fn a_worker_listens_on_loopback_unless_it_has_an_address_or_a_login() {
        for (key, value, expected) in [
            ("client.id", "a", [true, true]),
            ("rest.advertised.host.name", "", [true, true]),
            ("rest.advertised.host.name", "a", [false, true]),
            ("rest.advertised.port", "1", [false, true]),
            ("klamm.rest.password.file", "a", [false, true]),
            ("rest.extension.classes", "a", [false, true]),
            ("listeners", "http://:1", [false, false]),
        ] {
            let mut properties = ConfigMap::from_iter([(key, value)]);
            add_local(&mut properties);
            let config = WorkerConfig::new(WorkerMode::Distributed, properties, &[]).unwrap();
            assert_eq!([false, true].map(|it| needs_loopback(&config, it)), expected, "{key}");
        }
    }

    #[test]
    fn defaults_follow_the_group_and_the_cluster_and_replace_nothing() {
        let mut properties =
            ConfigMap::from_iter([("group.id", "cdc"), ("status.storage.replication.factor", "5")]);
        add_local(&mut properties);
        add_replication_factors(&mut properties, 7);
        assert_eq!(properties.get("offset.storage.topic"), Some("connect-cdc-offsets"));
        assert_eq!(properties.get("config.storage.replication.factor"), Some("3"));
        assert_eq!(properties.get("status.storage.replication.factor"), Some("5"));
        let is_automatic = |store| properties.get(&format!("{store}.storage.{AUTOMATIC_REPLICAS}"));
        assert_eq!(["config", "status"].map(is_automatic), [Some("true"), None]);
    }
}
