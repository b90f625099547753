//! The brokers that this user runs on this machine, for defaults and advice.

use std::cell::LazyCell;
use std::net::{IpAddr, ToSocketAddrs, UdpSocket};

use anyhow::{Result, bail};
use client::Address;
use client::cluster::parse_addresses;
use process::selection::Selection;
use process::statement::{ListenerStatement, ServingStatement};
use process::{REGISTRY_PROCESS_NAME, WORKER_PROCESS_NAME, running};
use terminal::arguments::OptionSpec;

use crate::profiles::Service;

/// The address of a node with the default configuration.
pub const DEFAULT_SERVERS: &str = "127.0.0.1:9092";

/// The option `--bootstrap-server` of the commands that use [`crate::Target::choose_brokers`].
pub const SERVERS_OPTION: OptionSpec = OptionSpec {
    short: Some('b'),
    is_required: false,
    help: "The brokers to connect to. Default: those of $KLAMM_PROFILE, of the current profile, \
           or on this machine.",
    ..OptionSpec::BOOTSTRAP_SERVER
};

/// A running broker.
#[derive(Debug, Clone)]
pub struct LocalBroker {
    /// The name for messages, such as `node 1`.
    pub name: String,
    /// The identity of its cluster.
    pub serving: ServingStatement,
    /// The advertised addresses of its listeners for clients, in the order of the configuration.
    pub addresses: Vec<Address>,
    /// The URL of a schema registry on this machine that uses the broker's cluster.
    pub registry_url: Option<String>,
    /// The URL of a Connect worker on this machine that uses the broker's cluster.
    pub worker_url: Option<String>,
}

/// The brokers of this machine and user that have started.
fn brokers() -> Vec<LocalBroker> {
    let nodes = Selection::default().find().unwrap_or_default();
    let [registries, workers] = [REGISTRY_PROCESS_NAME, WORKER_PROCESS_NAME].map(|name| {
        if nodes.is_empty() { Vec::new() } else { running::find(name).unwrap_or_default() }
    });
    let brokers = nodes.iter().filter_map(|node| {
        let serving = node.statement.serving.as_ref()?;
        let listeners = serving.listeners.iter().filter(|it| !it.is_for_controllers);
        Some(LocalBroker {
            name: node.statement.name(),
            serving: serving.clone(),
            addresses: listeners.map(|it| it.address.clone()).collect(),
            registry_url: registries.iter().find_map(|it| it.url_in(serving)),
            worker_url: workers.iter().find_map(|it| it.url_in(serving)),
        })
    });
    brokers.filter(|broker| !broker.addresses.is_empty()).collect()
}

/// The local brokers, as a value of `bootstrap.servers`.
///
/// # Errors
/// Fails if the brokers belong to several clusters.
pub fn servers() -> Result<Option<String>> {
    let mut clusters = Vec::<Vec<LocalBroker>>::new();
    for broker in brokers() {
        let is_peer = |other: &LocalBroker| other.serving.has_cluster_of(&broker.serving);
        match clusters.iter_mut().find(|cluster| cluster.iter().any(is_peer)) {
            Some(cluster) => cluster.push(broker),
            None => clusters.push(vec![broker]),
        }
    }
    let mut lists = Vec::from_iter(clusters.iter().map(|brokers| {
        Vec::from_iter(brokers.iter().map(|broker| broker.addresses[0].to_string())).join(",")
    }));
    if lists.len() > 1 {
        bail!("several clusters are running; pass --bootstrap-server {}", lists.join(" or "));
    }
    Ok(lists.pop())
}

/// The id of the local cluster that a list of servers names.
pub fn cluster_id(servers: &str) -> Option<String> {
    broker(servers).map(|broker| broker.serving.cluster_id)
}

/// A local broker that a list of servers names.
pub fn broker(servers: &str) -> Option<LocalBroker> {
    // If no broker is running, the lazy cell avoids resolving the host names.
    let ports = LazyCell::new(|| local_ports(servers));
    brokers().into_iter().find(|broker| broker.has_any(&ports))
}

/// Lists the local brokers, if `servers` names this machine but none of those brokers.
pub fn running_elsewhere(servers: &str) -> Option<String> {
    let brokers = Some(brokers()).filter(|brokers| !brokers.is_empty())?;
    describe_others(&brokers, &local_ports(servers))
}

fn describe_others(brokers: &[LocalBroker], ports: &[u16]) -> Option<String> {
    if ports.is_empty() || brokers.iter().any(|broker| broker.has_any(ports)) {
        return None;
    }
    let places = brokers.iter().filter_map(|broker| {
        Some(format!("{} is running at {}", broker.name, broker.addresses.first()?))
    });
    Some(Vec::from_iter(places).join(", ")).filter(|text| !text.is_empty())
}

impl LocalBroker {
    /// The URL of the registry or the worker that uses the broker's cluster on this machine.
    pub fn url_of(self, service: Service) -> Option<String> {
        if service == Service::Connect { self.worker_url } else { self.registry_url }
    }

    fn has_any(&self, ports: &[u16]) -> bool {
        self.addresses.iter().any(|address| ports.contains(&address.port))
    }
}

/// The ports of those servers that are on this machine.
pub(super) fn local_ports(servers: &str) -> Vec<u16> {
    let addresses = parse_addresses(servers).unwrap_or_default();
    let addresses =
        addresses.into_iter().filter_map(|it| (it.host, it.port).to_socket_addrs().ok());
    addresses.flatten().filter(|it| is_own(it.ip())).map(|it| it.port()).collect()
}

/// Whether the address belongs to this machine. A socket can be bound only to such an address.
fn is_own(address: IpAddr) -> bool {
    address.is_loopback() || UdpSocket::bind((address, 0)).is_ok()
}

/// The address of a registry or a worker at `url`, if its `servers` are local brokers. The scheme
/// becomes the name of the listener.
pub fn service_statement(url: &str, servers: &str) -> Option<ServingStatement> {
    let of_broker = broker(servers)?.serving;
    let name = url.split_once("://")?.0.to_owned();
    let address = parse_addresses(url.trim_end_matches('/')).ok()?.pop()?;
    let listeners = vec![ListenerStatement { name, address, is_for_controllers: false }];
    Some(ServingStatement { listeners, ..of_broker })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_this_machine_are_known() {
        assert_eq!(local_ports("127.0.0.1:1"), [1]);
        assert_eq!(local_ports("PLAINTEXT://[::1]:1"), [1]);
        // This address is reserved for documentation (RFC 5737).
        assert!(local_ports("192.0.2.1:1").is_empty());
        assert!(local_ports("nonsense").is_empty());
    }

    #[test]
    fn running_brokers_are_named_only_for_a_local_port_that_none_of_them_has() {
        let addresses = vec![Address::new("127.0.0.1", 9092), Address::new("127.0.0.1", 9094)];
        let brokers = [LocalBroker {
            name: "node 1".into(),
            serving: ServingStatement {
                cluster_id: "c".into(),
                listeners: Vec::new(),
                quorum_ports: Vec::new(),
            },
            addresses,
            registry_url: None,
            worker_url: None,
        }];
        let named = describe_others(&brokers, &[9029]);
        assert_eq!(named.as_deref(), Some("node 1 is running at 127.0.0.1:9092"));
        assert_eq!(describe_others(&brokers, &[9029, 9094]), None);
        assert_eq!(describe_others(&brokers, &[]), None);
        assert_eq!(describe_others(&[], &[9029]), None);
    }
}
