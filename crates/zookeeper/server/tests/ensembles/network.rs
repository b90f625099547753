//! One network in memory for each port, so that a partition can affect a single port.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use net::BoxFuture;
use net::transport::memory::{MemoryFaults, MemoryNetwork, MemoryTransport};
use net::transport::{Address, Binding, Connection, Transport};

pub(crate) const CLIENT_PORT: u16 = 2181;
pub(crate) const QUORUM_PORT: u16 = 2888;
pub(crate) const ELECTION_PORT: u16 = 3888;
pub(crate) const PEER_PORTS: &[u16] = &[QUORUM_PORT, ELECTION_PORT];
/// The host of all clients. The host of a server is its id.
pub(crate) const CLIENTS: i32 = 0;
const HOST_MAX: i32 = 6;

#[derive(Debug, Clone)]
pub(crate) struct Network(BTreeMap<u16, MemoryNetwork>);

#[derive(Debug)]
pub(crate) struct Host(BTreeMap<u16, MemoryTransport>);

pub(crate) fn address(host: i32, port: u16) -> Address {
    Address::new(ip(host).to_string(), port)
}

fn ip(host: i32) -> IpAddr {
    [192, 0, 2, host as u8].into()
}

impl Network {
    pub(crate) fn new(seed: u64) -> Self {
        let new = |port| MemoryNetwork::new(seed ^ u64::from(port), MemoryFaults::default());
        let network =
            Self([CLIENT_PORT, QUORUM_PORT, ELECTION_PORT].map(|it| (it, new(it))).into());
        network.heal();
        network
    }

    pub(crate) fn host(&self, host: i32) -> Host {
        Host(self.0.iter().map(|(port, it)| (*port, it.node("host", ip(host)))).collect())
    }

    /// Blocks one direction. Its bytes arrive after [`Self::heal`].
    pub(crate) fn block(&self, from: i32, to: i32, ports: &[u16]) {
        ports.iter().for_each(|port| self.0[port].hold(ip(from), ip(to)));
    }

    pub(crate) fn separate(&self, one: i32, other: i32, ports: &[u16]) {
        self.block(one, other, ports);
        self.block(other, one, ports);
    }

    pub(crate) fn isolate(&self, host: i32, ports: &[u16]) {
        (CLIENTS..=HOST_MAX).for_each(|other| self.separate(host, other, ports));
    }

    pub(crate) fn degrade(&self, ports: &[u16], delay_ms_max: u64, resets_per_million_writes: u32) {
        let faults = MemoryFaults {
            delay_max: Duration::from_millis(delay_ms_max),
            resets_per_million_writes,
            ..MemoryFaults::default()
        };
        ports.iter().for_each(|port| self.0[port].set_faults(faults.clone()));
    }

    /// Gives new connections this delay in each direction, and 2 Mbit/s.
    pub(crate) fn throttle(&self, ports: &[u16], delay_ms: u64) {
        let faults = MemoryFaults {
            delay_min: Duration::from_millis(delay_ms),
            delay_max: Duration::from_millis(delay_ms),
            window_bytes: 250 * delay_ms as usize,
            ..MemoryFaults::default()
        };
        ports.iter().for_each(|port| self.0[port].set_faults(faults.clone()));
    }

    pub(crate) fn reset(&self, one: i32, other: i32) {
        self.0.values().for_each(|network| network.reset(ip(one), ip(other)));
    }

    pub(crate) fn crash(&self, host: i32) {
        self.0.values().for_each(|network| network.crash(ip(host)));
    }

    pub(crate) fn heal(&self) {
        for (port, network) in &self.0 {
            self.degrade(&[*port], 4, 0);
            for from in CLIENTS..=HOST_MAX {
                (CLIENTS..=HOST_MAX).for_each(|to| network.release(ip(from), ip(to)));
            }
        }
    }
}

impl Transport for Host {
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>> {
        self.0[&address.port].bind(address)
    }

    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>> {
        self.0[&address.port].connect(address)
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        self.0[&CLIENT_PORT].resolve(host)
    }

    fn host_name(&self) -> String {
        self.0[&CLIENT_PORT].host_name()
    }
}
