//! Presets for a node without a configuration file, fitted to the keys that are set.
//!
//! A single node gets an id and a quorum of its own, so an environment that was written for Kafka
//! with ZooKeeper also starts one. A member of a larger cluster keeps Kafka's defaults, as in the
//! apache/kafka image, and so needs a `node.id`.
//!
//! Not the job of this module: formatting the log directories.

use std::collections::{BTreeMap, BTreeSet};

use crate::endpoint::{BIND_ALL, HostPort, is_secured_protocol, loopback_hosts};
use crate::error::ConfigWarning;
use protocol::Collect;
use protocol::address::split_host_port;

type Given = BTreeMap<String, String>;

const ROLES: &str = "process.roles";
const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const CONTROLLER_NAMES: &str = "controller.listener.names";
const PROTOCOLS: &str = "listener.security.protocol.map";
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";
const VOTERS: &str = "controller.quorum.voters";
const AUTO_JOIN: &str = "controller.quorum.auto.join.enable";
const NODE_ID: &str = "node.id";
/// The name of the controller's listener unless one is given.
const CONTROLLER: &str = "CONTROLLER";
/// The port of the controller, or the first free one behind it.
const CONTROLLER_PORT: u16 = 9093;

/// Keys that say the same in two ways: when one of them is set, the other's preset gives way.
const ALTERNATIVES: &[[&str; 2]] =
    &[["log.dirs", "log.dir"], [NODE_ID, "broker.id"], [BOOTSTRAP_SERVERS, VOTERS]];

/// Keys without which a file of Apache Kafka with ZooKeeper starts no node.
const MISSING_IN_ZOOKEEPER_FILES: &[&str] =
    &[ROLES, NODE_ID, CONTROLLER_NAMES, LISTENERS, PROTOCOLS, BOOTSTRAP_SERVERS];

/// Adds the keys that the node needs, with its data in `directory`, and returns their names.
pub(super) fn complete(
    given: &mut Given,
    directory: &str,
    warnings: &mut Vec<ConfigWarning>,
) -> BTreeSet<&'static str> {
    // Templates leave these empty where they do not apply.
    let may_be_blank = [LISTENERS, ADVERTISED, VOTERS, BOOTSTRAP_SERVERS];
    given.retain(|key, value| !may_be_blank.contains(&&**key) || !value.trim().is_empty());
    if given.contains_key("zookeeper.connect") && !has_quorum(given) {
        warnings.push(ConfigWarning::OwnCluster);
    }
    let mut presets = BTreeSet::new();
    for (key, value) in missing(given, directory) {
        if key == LISTENERS {
            let listeners = value.clone();
            if given.contains_key(LISTENERS) {
                warnings.push(ConfigWarning::ListensForController { listeners });
            } else if given.contains_key(ADVERTISED) {
                warnings.push(ConfigWarning::ListensAsAdvertised { listeners });
            }
        }
        given.insert(key.to_owned(), value);
        presets.insert(key);
    }
    presets
}

/// The lines that have a file of Apache Kafka with ZooKeeper start one node; none if it is no such
/// file.
pub(super) fn missing_in_zookeeper_file(given: &Given) -> Option<String> {
    if !given.contains_key("zookeeper.connect") || given.contains_key(ROLES) {
        return None;
    }
    let lines = missing(given, "").into_iter();
    let lines = lines.filter(|(key, _)| MISSING_IN_ZOOKEEPER_FILES.contains(key));
    Some(lines.map(|(key, value)| format!("\n{key}={value}")).collect())
}

/// The keys that have to be set, or set in another way, with their values.
fn missing(given: &Given, directory: &str) -> Vec<(&'static str, String)> {
    let (listeners, controller_port) = listeners(given);
    let mut presets =
        vec![(ROLES, "broker,controller"), (CONTROLLER_NAMES, CONTROLLER), ("log.dirs", directory)];
    if !has_remote_controllers(given) {
        presets.push((NODE_ID, "1"));
    }
    if is_single_node(given) {
        presets.push(("group.initial.rebalance.delay.ms", "0"));
    }
    let bootstrap_servers = format!("127.0.0.1:{controller_port}");
    let mut missing: Vec<_> = presets
        .into_iter()
        .map(|(key, value)| (key, value.to_owned()))
        .chain([(BOOTSTRAP_SERVERS, bootstrap_servers)])
        .filter(|(key, _)| {
            let mut alternatives = ALTERNATIVES.iter().filter(|pair| pair[0] == *key);
            let is_replaced = alternatives.any(|pair| given.contains_key(pair[1]));
            !is_replaced && !given.contains_key(*key)
        })
        .collect();
    if given.get(LISTENERS) != Some(&listeners) {
        missing.push((LISTENERS, listeners));
    }
    let protocols = given.get(PROTOCOLS).filter(|_| !given.contains_key(CONTROLLER_NAMES));
    if let Some(protocols) = protocols.filter(|protocols| !has_protocol(protocols, CONTROLLER)) {
        missing.push((PROTOCOLS, format!("{protocols},{CONTROLLER}:PLAINTEXT")));
    } else if !given.contains_key(PROTOCOLS) && !given.contains_key(CONTROLLER_NAMES) {
        missing.extend(protocols_by_name(given).map(|protocols| (PROTOCOLS, protocols)));
    }
    missing
}

/// The protocol map for listeners such as `SSL://`, beside which Kafka assumes no protocol for the
/// controller. Only a controller on loopback is left without security by default.
fn protocols_by_name(given: &Given) -> Option<String> {
    let names: Vec<String> = ports(&listeners(given).0).into_keys().collect();
    let is_local = !has_remote_controllers(given) && !names_remote_host(given);
    let has_own_address = given.values().any(|it| it.to_uppercase().contains("CONTROLLER://"));
    let pair = |name: &String| match name.as_str() {
        CONTROLLER => format!("{CONTROLLER}:PLAINTEXT"),
        _ => format!("{name}:{name}"),
    };
    (is_local && !has_own_address && names.iter().any(|name| is_secured_protocol(name)))
        .then(|| names.iter().map(pair).collect::<Vec<_>>().join(","))
}

/// Whether nothing suggests that the cluster has other nodes.
fn is_single_node(given: &Given) -> bool {
    let factor = given.get("default.replication.factor");
    let factor = factor.and_then(|text| text.trim().parse::<i16>().ok());
    let expects_brokers = has_quorum(given) && factor.is_some_and(|factor| factor > 1);
    has_role(given, "controller") && !has_remote_controllers(given) && !expects_brokers
}

/// Whether the configured quorum has a controller other than this node, or is to get one.
fn has_remote_controllers(given: &Given) -> bool {
    let own_count = usize::from(has_role(given, "controller"));
    let joins = given.get(AUTO_JOIN).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"));
    joins && given.contains_key(BOOTSTRAP_SERVERS)
        || [VOTERS, BOOTSTRAP_SERVERS].iter().any(|key| entries(given, key).count() > own_count)
}

/// Whether the configured quorum has an address that is not on loopback.
fn names_remote_host(given: &Given) -> bool {
    let mut addresses = entries(given, VOTERS).chain(entries(given, BOOTSTRAP_SERVERS));
    addresses.any(|entry| {
        let address = entry.rsplit('@').next().unwrap_or(entry);
        !["localhost:", "127.", "[::1]:"].iter().any(|loopback| address.starts_with(loopback))
    })
}

fn has_quorum(given: &Given) -> bool {
    given.contains_key(VOTERS) || given.contains_key(BOOTSTRAP_SERVERS)
}

fn has_role(given: &Given, role: &str) -> bool {
    given.get(ROLES).is_none_or(|roles| roles.contains(role))
}

fn entries<'a>(given: &'a Given, key: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let entries = given.get(key).into_iter().flat_map(|list| list.split(','));
    entries.map(str::trim).filter(|entry| !entry.is_empty())
}

/// The port of this node in `controller.quorum.voters`.
fn voter_port(given: &Given) -> Option<u16> {
    let id = given.get(NODE_ID).or_else(|| given.get("broker.id"))?.trim();
    let address = entries(given, VOTERS).find_map(|it| it.strip_prefix(id)?.strip_prefix('@'))?;
    split_host_port(address).1?.parse().ok()
}

/// The listeners, with one for the controller, and its port. Without `listeners` they are the
/// advertised ones: on loopback if all are advertised there, and otherwise on all addresses of the
/// machine, as in the apache/kafka image.
fn listeners(given: &Given) -> (String, u16) {
    let name = entries(given, CONTROLLER_NAMES).next().unwrap_or(CONTROLLER);
    let is_local = !has_remote_controllers(given);
    let host = if is_local { "127.0.0.1" } else { "" };
    let mut listeners = match (given.get(LISTENERS), given.get(ADVERTISED)) {
        (Some(listeners), _) => listeners.clone(),
        (None, Some(advertised)) => {
            on_loopback(given, advertised).unwrap_or_else(|| on_all_addresses(advertised))
        }
        (None, None) if has_role(given, "broker") => format!("PLAINTEXT://{host}:9092"),
        (None, None) => String::new(),
    };
    let ports = ports(&listeners);
    if let Some(port) = ports.get(&name.to_uppercase()) {
        return (listeners, *port);
    }
    let is_free = |port: &u16| ports.values().all(|taken| taken != port);
    // Brokers on other hosts reach a sole controller under the name that the quorum gives it.
    let is_local = is_local && !names_remote_host(given);
    let host = if is_local { "127.0.0.1" } else { "" };
    let port = voter_port(given).filter(|_| !is_local);
    let port = port.or_else(|| (CONTROLLER_PORT..).find(is_free)).unwrap_or(CONTROLLER_PORT);
    // Two keys that contradict each other are rejected, not corrected.
    let is_explicit = given.contains_key(LISTENERS) && given.contains_key(CONTROLLER_NAMES);
    if has_role(given, "controller") && !is_explicit {
        let separator = if listeners.is_empty() { "" } else { "," };
        listeners.push_str(&format!("{separator}{name}://{host}:{port}"));
    }
    (listeners, port)
}

fn on_loopback(given: &Given, advertised: &str) -> Option<String> {
    let binds_all = given.get(BIND_ALL).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
    let hosts = loopback_hosts(advertised.split(',')).filter(|_| !binds_all)?;
    let listeners = advertised.split(',').map(str::trim).zip(hosts).map(|(text, host)| {
        let (name, port) = (text.split_once("://")?.0, HostPort::parse(text)?.port);
        Some(format!("{name}://{}", HostPort { host, port }))
    });
    Some(listeners.collect::<Option<Vec<_>>>()?.join(","))
}

fn on_all_addresses(advertised: &str) -> String {
    let listeners = advertised.split(',').map(|text| {
        let name = text.split(':').next().unwrap_or_default().trim();
        let port = split_host_port(text).1.unwrap_or_default().trim();
        format!("{name}://:{port}")
    });
    listeners.collect::<Vec<_>>().join(",")
}

/// The ports of listeners by their names in capitals.
fn ports(listeners: &str) -> BTreeMap<String, u16> {
    let ports = listeners.split(',').filter_map(|text| {
        let (name, address) = text.trim().split_once("://")?;
        Some((name.to_uppercase(), split_host_port(address).1?.parse().ok()?))
    });
    ports.collect_map()
}

/// Whether a protocol map says something of a listener.
fn has_protocol(protocols: &str, name: &str) -> bool {
    let names = protocols.split(',').filter_map(|part| part.split(':').next());
    names.map(str::trim).any(|each| each.eq_ignore_ascii_case(name))
}
