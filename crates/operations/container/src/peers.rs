//! The plan for a broker that names a ZooKeeper instead of a quorum.
//!
//! Invariant: the controller accepts other hosts only if that bypasses no security of the broker.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use config::HostPort;

use super::environment::{Environment, mentions_security};
use super::node_settings::NodeSettings;
use crate::discovery::{AUTO_JOIN, Discovery, INTERNAL_TOPICS, TIMEOUT_VARIABLE};
use config::CLUSTER_IDS;

const CONTROLLER: &str = "CONTROLLER";
const ANONYMOUS_VOTERS: &str = "klamm.quorum.anonymous.voters";
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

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
    let keys = INTERNAL_TOPICS.into_iter().flat_map(|(factor, min_isr)| [Some(factor), min_isr]);
    let keys = keys.flatten().chain(["default.replication.factor"]);
    let replication = keys.filter_map(|key| Some((key.to_owned(), given(key)?.parse().ok()?)));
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
        replication: replication.collect(),
        timeout,
        is_leaving: given(AUTO_JOIN).is_some_and(|it| it.eq_ignore_ascii_case("false")),
        has_anonymous_voters: has_open_authorizer(settings),
        obstacle: obstacle(settings, cluster.is_some()).map(str::to_owned),
    })
}

pub(super) fn timeout(environment: &Environment<'_>) -> Result<Option<Duration>> {
    let Some(text) = environment.get(TIMEOUT_VARIABLE) else { return Ok(None) };
    let problem = || format!("{TIMEOUT_VARIABLE} is a number of milliseconds, not `{text}`");
    Ok(Some(Duration::from_millis(text.parse::<u64>().ok().with_context(problem)?)))
}

/// The ACLs then apply to the controller's plaintext listener too, and the voters need none.
fn has_open_authorizer(settings: &NodeSettings<'_, '_>) -> bool {
    settings.get("authorizer.class.name").is_some()
        && settings.protocol_map().get(CONTROLLER).is_none_or(|protocol| protocol == "PLAINTEXT")
        && settings.get(ALLOW_EVERYONE).is_some_and(|it| it.eq_ignore_ascii_case("true"))
        && settings.get(ANONYMOUS_VOTERS).is_none_or(|it| !it.eq_ignore_ascii_case("false"))
}

fn obstacle(settings: &NodeSettings<'_, '_>, has_cluster_id: bool) -> Option<&'static str> {
    let (protocols, map) = (settings.protocols(), settings.protocol_map());
    let has_own_controller = settings.file.is_some()
        || protocols.contains_key(CONTROLLER)
        || settings.environment.get("KAFKA_INITIAL_CONTROLLERS").is_some()
        || ["process.roles", "controller.listener.names"]
            .iter()
            .any(|it| settings.get(it).is_some());
    let client_auth = settings.get("listener.name.controller.ssl.client.auth");
    let is_anonymous = match map.get(CONTROLLER).map(String::as_str) {
        Some("SASL_PLAINTEXT" | "SASL_SSL") => false,
        Some("SSL") => client_auth.or(settings.get("ssl.client.auth")) != Some("required"),
        _ => true,
    };
    // A placeholder may stand for any protocol.
    let is_secured = protocols.values().any(|it| mentions_security(it) || it.contains("${"))
        || settings.get("listener.security.protocol.map").is_some_and(|it| it.contains("${"));
    let mut super_users = settings.get("super.users").unwrap_or_default().split(';');
    if has_own_controller {
        Some("it has KRaft settings; set KAFKA_CONTROLLER_QUORUM_VOTERS on all brokers")
    } else if has_cluster_id {
        Some(
            "with CLUSTER_ID, a broker that loses its volume could start a second quorum with \
             that id; remove it, or set KAFKA_CONTROLLER_QUORUM_VOTERS on all brokers",
        )
    } else if is_secured && is_anonymous {
        Some(
            "it has secured listeners, and the controller's does not authenticate its clients; on \
             all brokers, add CONTROLLER:SASL_SSL to KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, or \
             CONTROLLER:SSL with ssl.client.auth=required, or set KAFKA_CONTROLLER_QUORUM_VOTERS",
        )
    } else if settings.get("authorizer.class.name").is_some()
        && is_anonymous
        && !has_open_authorizer(settings)
        && !super_users.any(|user| user.trim() == "User:ANONYMOUS")
    {
        Some(
            "its authorizer would reject the other controllers; secure the listener CONTROLLER \
             and add the brokers to KAFKA_SUPER_USERS, or add User:ANONYMOUS on a trusted network",
        )
    } else {
        None
    }
}

/// The `HOST:PORT` of `NAME://HOST:PORT`, if it has this name.
fn address_of<'a>(listener: &'a str, name: &str) -> Option<&'a str> {
    let (found, address) = listener.split_once("://")?;
    found.eq_ignore_ascii_case(name).then_some(address)
}
