//! Addresses as configurations spell them.

use std::fmt;
use std::net::IpAddr;

use protocol::address::{Brackets, split_host_port};
use security::SecurityProtocol;

/// The key that makes a node without `listeners` bind all interfaces, whatever it advertises.
pub(super) const BIND_ALL: &str = "klamm.listeners.bind.all";

/// A host and a port.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostPort {
    /// A name or an address, IPv6 without its brackets.
    pub host: String,
    pub port: u16,
}

/// The address at which clients and other brokers reach a listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdvertisedListener {
    /// The name of the listener.
    pub name: String,
    /// The host name that is given away.
    pub host: String,
    /// The port that is given away.
    pub port: u16,
    /// The security protocol, as Kafka numbers it: 0 is PLAINTEXT.
    pub security_protocol: i16,
}

impl HostPort {
    /// Reads `host:port` or `[host]:port`, also behind `NAME://`.
    pub fn parse(text: &str) -> Option<Self> {
        let address = text.split_once("://").map_or(text, |(_, address)| address);
        let (host, port) = split_address(address)?;
        let host = host.to_owned();
        (!host.is_empty()).then_some(Self { host, port })
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (host, port) = (&self.host, self.port);
        if host.contains(':') {
            return write!(formatter, "[{host}]:{port}");
        }
        write!(formatter, "{host}:{port}")
    }
}

/// The host, which may be empty, and the port of `host:port` or `[host]:port`.
pub(super) fn split_address(text: &str) -> Option<(&str, u16)> {
    let (host, port, brackets) = split_host_port(text);
    let port = port.filter(|port| port.bytes().all(|byte| byte.is_ascii_digit()))?.parse().ok()?;
    (brackets != Brackets::Unpaired && is_host(host)).then_some((host, port))
}

/// The IP address of each advertised listener, or `None` unless all of them are on loopback.
pub(super) fn loopback_hosts<'a>(advertised: impl Iterator<Item = &'a str>) -> Option<Vec<String>> {
    protocol::mutant!(local_nodes_listen_on_all_interfaces { return None });
    let hosts = advertised.map(|text| match HostPort::parse(text.trim())?.host {
        host if host.eq_ignore_ascii_case("localhost") => Some("127.0.0.1".to_owned()),
        host => host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback()).then_some(host),
    });
    hosts.collect()
}

/// Whether the text has only what names and addresses of hosts are made of.
pub(super) fn is_host(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-%._:".contains(&byte))
}

/// Whether this is the name of a protocol with TLS or SASL.
pub(super) fn is_secured_protocol(name: &str) -> bool {
    SecurityProtocol::from_name(name).is_some_and(|it| it != SecurityProtocol::Plaintext)
}
