//! The plan for a broker that names a ZooKeeper instead of a quorum.
//!
//! Invariant: the controller accepts other hosts only if that bypasses no security of the broker.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use config::HostPort;
use security::ConfigMap;

use super::bitnami;
use super::environment::Environment;
use super::node_settings::{NodeSettings, key_of_variable};
use super::obstacles::{self, CONTROLLER};
use crate::discovery::{AUTO_JOIN, Discovery, REPLICATION_FACTORS, TIMEOUT_VARIABLE};
use config::CLUSTER_IDS;

/// `properties` includes the node's presets. None for settings that the node will reject.
pub(super) fn plan(
    connect_string: String,
    timeout: Option<Duration>,
    settings: &NodeSettings<'_, '_>,
    properties: &BTreeMap<String, String>,
) -> Option<Discovery> {
    let get = |key: &str| properties.get(key).map(|value| value.trim());
    let given = |key: &str| settings.get(key).and(get(key));
    let of_broker = |key: &str| {
        let entries = get(key)?.split(',').map(str::trim);
        let entries = entries.filter(|it| !it.is_empty() && address_of(it, CONTROLLER).is_none());
        Some(Vec::from_iter(entries.map(str::to_owned)))
    };
    let listeners = of_broker("listeners")?;
    let advertised = of_broker("advertised.listeners").unwrap_or_else(|| listeners.clone());
    let name = get("inter.broker.listener.name").or(get("security.inter.broker.protocol"));
    let inter_broker = |entries: &[String]| {
        let name = name.unwrap_or("PLAINTEXT");
        entries.iter().find_map(|it| address_of(it, name)).map(str::to_owned)
    };
    let bound_host = HostPort::parse(&inter_broker(&listeners)?).map(|it| it.host);
    let bound_host = bound_host.filter(|host| !["0.0.0.0", "::"].contains(&host.as_str()));
    let mut factors = REPLICATION_FACTORS.iter().filter_map(|key| given(key)?.parse::<u32>().ok());
    let directory = get("metadata.log.dir").or(get("log.dirs")?.split(',').next())?;
    let cluster = CLUSTER_IDS.into_iter().find_map(|name| settings.environment.get(name));
    Some(Discovery {
        connect_string,
        id: given("node.id").or(given("broker.id")).map(str::parse::<i32>).transpose().ok()?,
        cluster: cluster.map(str::to_owned),
        metadata_directory: directory.trim().into(),
        bound_host: bound_host.unwrap_or_default(),
        inter_broker_address: inter_broker(&advertised)?,
        listeners,
        advertised,
        needs_peers: factors.any(|factor| factor > 1),
        timeout,
        is_leaving: given(AUTO_JOIN).is_some_and(|it| it.eq_ignore_ascii_case("false")),
        has_anonymous_voters: obstacles::has_open_authorizer(settings),
        obstacle: obstacles::find(settings, cluster.is_some()),
        without_zookeeper: obstacles::without_zookeeper(settings),
        security: obstacles::asks_for_secured_zookeeper(settings).then(|| zookeeper_keys(settings)),
    })
}

pub(super) fn timeout(environment: &Environment<'_>) -> Result<Option<Duration>> {
    let Some(text) = environment.get(TIMEOUT_VARIABLE) else { return Ok(None) };
    let problem = || format!("{TIMEOUT_VARIABLE} is a number of milliseconds, not `{text}`");
    Ok(Some(Duration::from_millis(text.parse::<u64>().ok().with_context(problem)?)))
}

/// The `zookeeper.*` settings without that prefix.
fn zookeeper_keys(settings: &NodeSettings<'_, '_>) -> ConfigMap {
    let names = settings.environment.names_with_prefix("KAFKA_");
    let keys = names.iter().map(|name| key_of_variable(name));
    let pairs = keys.filter_map(|key| Some((key.clone(), settings.get(&key)?)));
    let mut keys = ConfigMap::from_iter(pairs).with_prefix("zookeeper.");
    bitnami::translate_zookeeper_tls(settings.environment, &mut keys);
    keys
}

/// The `HOST:PORT` of `NAME://HOST:PORT`, if it has this name.
fn address_of<'a>(listener: &'a str, name: &str) -> Option<&'a str> {
    let (found, address) = listener.split_once("://")?;
    found.eq_ignore_ascii_case(name).then_some(address)
}
