//! A node on a real machine, as `--node` names it: `ID@HOST[:PORT][,HOST]...`.

use std::fmt;
use std::ops::RangeInclusive;

use anyhow::{Context, Result};
use net::transport::Address;
use protocol::Uuid;
use protocol::address::{Brackets, split_host_port};

use crate::credentials::Host;

/// The client ports that leave room for the two ports above them.
pub(super) const PORTS: RangeInclusive<u16> = 1..=u16::MAX - 2;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Machine {
    pub(super) id: i32,
    /// The hosts in the node's certificate. There is at least one, and the first is advertised.
    pub(super) hosts: Vec<Host>,
    /// The port for clients.
    pub(super) port: u16,
    /// The node's directory id, if the node is one of the initial controllers.
    pub(super) voter_id: Option<Uuid>,
}

impl Machine {
    pub(super) fn parse(text: &str, default_port: u16) -> Result<Self> {
        let parse = || -> Result<Self> {
            let (id, hosts) = text.split_once('@').context("expected ID@HOST")?;
            let id = id.parse().ok().filter(|id| *id >= 0);
            let id = id.context("the id is not a number from 0 to 2147483647")?;
            let mut hosts = hosts.split(',');
            let (first, port) = split_port(hosts.next().unwrap_or_default());
            let hosts = [first].into_iter().chain(hosts).map(parse_host).collect::<Result<_>>()?;
            let port = port.map_or(Some(default_port), |port| port.parse().ok());
            let port = port.filter(|port| PORTS.contains(port));
            let port = port.context("the port is not a number from 1 to 65533")?;
            Ok(Self { id, hosts, port, voter_id: None })
        };
        parse().with_context(|| format!("read node {text:?}"))
    }

    pub(super) fn host(&self) -> &Host {
        &self.hosts[0]
    }

    pub(super) fn client_address(&self) -> Address {
        Address::new(self.host().to_string(), self.port)
    }

    pub(super) fn controller_address(&self) -> Address {
        Address::new(self.host().to_string(), self.port + 1)
    }

    pub(super) fn internal_address(&self) -> Address {
        Address::new(self.host().to_string(), self.port + 2)
    }

    pub(super) fn shares_ports_with(&self, other: &Self) -> bool {
        self.host() == other.host() && self.port.abs_diff(other.port) <= 2
    }

    pub(super) fn folder_name(&self) -> String {
        format!("node-{}", self.id)
    }
}

/// The text that [`Machine::parse`] reads.
impl fmt::Display for Machine {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@{}", self.id, self.client_address())?;
        self.hosts[1..].iter().try_for_each(|host| write!(formatter, ",{host}"))
    }
}

/// An IPv6 address needs brackets to have a port.
fn split_port(text: &str) -> (&str, Option<&str>) {
    match split_host_port(text) {
        (host, port, Brackets::Paired) => (host, port),
        (host, port, Brackets::Absent) if !host.contains(':') => (host, port),
        _ => (text, None),
    }
}

fn parse_host(text: &str) -> Result<Host> {
    text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text).parse()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_read_back_from_its_text() {
        for (text, expected) in [
            ("1@First.example", "1@first.example:9092"),
            ("0@a:19092,10.0.0.1,::1", "0@a:19092,10.0.0.1,::1"),
            ("2@2001:db8::1", "2@[2001:db8::1]:9092"),
            ("2@[::1]", "2@[::1]:9092"),
        ] {
            let machine = Machine::parse(text, 9092).unwrap();
            assert_eq!(machine.to_string(), expected);
            assert_eq!(Machine::parse(expected, 1).unwrap(), machine);
        }
    }

    #[test]
    fn a_malformed_node_gets_the_reason() {
        for (text, reason) in [
            ("a", "expected ID@HOST"),
            ("-1@a", "the id is not a number"),
            ("1@", "neither an IP address nor a host name"),
            ("1@a,b\nsuper.users=x", "neither an IP address nor a host name"),
            ("1@a:0", "the port is not a number"),
            ("1@a:65534", "the port is not a number"),
        ] {
            let error = format!("{:#}", Machine::parse(text, 9092).unwrap_err());
            assert!(error.contains(reason) && !error.contains('\n'), "{error}");
        }
    }
}
