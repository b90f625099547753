//! The table of all keys: of the node, of topics, of groups and of client metrics.
//!
//! Not the job of this module: values. Each file holds the keys of one noun.
//!
//! Invariants:
//! - A name occurs once among the keys of a kind of resource.
//! - Names, types, defaults and valid values are those of Apache Kafka 4.4; keys that begin with
//!   `klamm.` are ours, `confluent.*` is Confluent's, and `share.release.backoff.*` is from
//!   KIP-1395.

mod balancer;
mod cleaner;
mod dynamic;
mod elsewhere;
mod group;
mod klamm;
mod log;
mod metrics;
mod network;
mod node;
mod oauth;
mod quorum;
mod remote_tier;
mod replication;
mod sasl;
mod schemas;
mod security;
mod share;
mod streams;
mod synonyms;
#[cfg(test)]
mod tests;
mod tier_plugins;
mod topic;
mod transaction;

pub(super) use schemas::{SCHEMA_REGISTRY_KEYS, SUBJECT_STRATEGIES};
pub(super) use synonyms::same_meaning;
pub(super) use tier_plugins::{METADATA_KEYS, metadata_prefix, plugin_prefix, plugin_support};

use std::sync::LazyLock;

use super::key::DefaultValue::{Is, Null, Required};
use super::key::Reason::{Internals, Java, Removed, ZooKeeper};
use super::key::Support::{NotYet, Refused, Used, WithoutMeaning};
use super::key::Valid::{
    Any, AtLeast, Between, Endpoint, Endpoints, GzipLevel, ListNotEmpty, ListOf, NotEmpty,
    OffsetReset, OneOf, OneOfIgnoringCase, PartsNotEmpty, SomeOf, ThrottledReplicas, UpTo, Voters,
};
use super::key::{ConfigKey, Kind, Support, UpdateMode, keys};

/// The keys of which single listeners may have values of their own.
pub(crate) const OF_LISTENERS: [&str; 2] = ["max.connections", "max.connection.creation.rate"];

const BROKER_TABLES: &[&[ConfigKey]] = &[
    node::NODE_KEYS,
    network::NETWORK_KEYS,
    quorum::QUORUM_KEYS,
    log::LOG_KEYS,
    cleaner::CLEANER_KEYS,
    replication::REPLICATION_KEYS,
    group::GROUP_KEYS,
    share::SHARE_KEYS,
    streams::STREAMS_KEYS,
    transaction::TRANSACTION_KEYS,
    remote_tier::REMOTE_TIER_KEYS,
    metrics::METRICS_KEYS,
    security::SECURITY_KEYS,
    sasl::SASL_KEYS,
    oauth::OAUTH_KEYS,
    SCHEMA_REGISTRY_KEYS,
    balancer::BALANCER_KEYS,
    klamm::KLAMM_KEYS,
];

/// All keys of a node's file.
pub fn broker_keys() -> impl Iterator<Item = &'static ConfigKey> {
    BROKER_TABLES.iter().copied().flatten()
}

/// All keys of topics.
pub fn topic_keys() -> &'static [ConfigKey] {
    topic::TOPIC_KEYS
}

/// All keys of groups.
pub fn group_keys() -> &'static [ConfigKey] {
    dynamic::RESOURCE_GROUP_KEYS
}

/// All keys of client metrics (KIP-714).
pub fn client_metrics_keys() -> &'static [ConfigKey] {
    dynamic::CLIENT_METRICS_KEYS
}

/// Keys of a broker that can only be set while it runs.
pub(crate) fn broker_quota_keys() -> &'static [ConfigKey] {
    dynamic::BROKER_QUOTA_KEYS
}

/// The key of a node's file with this name.
pub(crate) fn broker_key(name: &str) -> Option<&'static ConfigKey> {
    // DescribeConfigs looks up every key several times, so a linear search would dominate its cost.
    static SORTED: LazyLock<Vec<&ConfigKey>> = LazyLock::new(|| {
        let mut keys = Vec::from_iter(broker_keys());
        keys.sort_by_key(|key| key.name);
        keys
    });
    let index = SORTED.binary_search_by_key(&name, |key| key.name).ok()?;
    Some(SORTED[index])
}

/// The key of topics with this name.
pub(crate) fn topic_key(name: &str) -> Option<&'static ConfigKey> {
    topic_keys().iter().find(|key| key.name == name)
}

/// The key of groups with this name.
pub(crate) fn group_key(name: &str) -> Option<&'static ConfigKey> {
    group_keys().iter().find(|key| key.name == name)
}

/// The key of client metrics with this name.
pub(crate) fn client_metrics_key(name: &str) -> Option<&'static ConfigKey> {
    client_metrics_keys().iter().find(|key| key.name == name)
}

/// The key that a broker takes while it runs, also one of a single listener, by its plain name.
pub(crate) fn dynamic_broker_key(name: &str) -> Option<&'static ConfigKey> {
    let name = base_name(name);
    let quota_keys = broker_quota_keys().iter();
    let changeable = |key: &&ConfigKey| key.update != UpdateMode::ReadOnly;
    broker_keys().filter(changeable).chain(quota_keys).find(|key| key.name == name)
}

/// The support of a key that is not in the table, if it is known.
pub(crate) fn support_elsewhere(name: &str) -> Option<Support> {
    let mut known = elsewhere::ELSEWHERE_KEYS.iter();
    known.find(|(key, _)| *key == name).map(|(_, support)| *support)
}

/// The names of keys that only other releases or plugins of Apache Kafka read.
pub(crate) fn names_elsewhere() -> impl Iterator<Item = &'static str> {
    elsewhere::ELSEWHERE_KEYS.iter().map(|(name, _)| *name)
}

/// The keys of the node that a topic's key falls back to, each with the factor of its unit.
pub(crate) fn topic_synonyms(name: &str) -> &'static [(&'static str, i64)] {
    let mut all = synonyms::TOPIC_SYNONYMS.iter();
    all.find(|(topic, _)| *topic == name).map_or(&[], |(_, broker)| broker)
}

/// The key of the node that a group's key falls back to.
pub(crate) fn group_synonym(name: &str) -> Option<&'static ConfigKey> {
    broker_keys().find(|key| key.name.strip_prefix("group.") == Some(name))
}

/// Whether a key configures TLS or SASL. Each listener can have its own value of these.
pub(crate) fn is_security_key(name: &str) -> bool {
    ["ssl.", "sasl."].iter().any(|prefix| name.starts_with(prefix))
        || ["connections.max.reauth.ms", "security.providers"].contains(&name)
}

/// The plain name of a key of one listener, `listener.name.<listener>.<key>`.
pub(crate) fn base_name(name: &str) -> &str {
    let rest = name.strip_prefix("listener.name.");
    rest.and_then(|rest| rest.split_once('.')).map_or(name, |(_, base)| base)
}

/// The listener whose own value of `key` a name stands for, if it stands for one.
pub(crate) fn listener_of<'a>(name: &'a str, key: &str) -> Option<&'a str> {
    let rest = name.strip_prefix("listener.name.")?;
    let (listener, base) = rest.split_once('.')?;
    (base == key).then_some(listener)
}
