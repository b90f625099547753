//! The defaults with which a distributed worker needs no configuration file.

use client::admin::NewTopic;
use connect_api::ConfigMap;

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
        ("listeners", DEFAULT_URL),
        ("group.id", DEFAULT_GROUP),
        ("key.converter", JSON_CONVERTER),
        ("value.converter", JSON_CONVERTER),
        ("offset.flush.interval.ms", "10000"),
    ] {
        properties.entry(key.to_owned()).or_insert(value.to_owned());
    }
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
    use super::*;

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
