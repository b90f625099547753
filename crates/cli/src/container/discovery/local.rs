//! The facts that a broker learns from its own container: its volume and its address.

use std::collections::BTreeSet;
use std::net::{IpAddr, TcpStream, ToSocketAddrs, UdpSocket};
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use config::HostPort;
use container::machine::{Machine, RealMachine};
use net::transport::Transport;
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::runtime;
use protocol::Collect;
use quorum::{Backup, METADATA_DIRECTORY};
use storage::checkpoint::MetaPropertiesVersion;
use storage::directories::read_meta_properties;
use storage::disk;

use super::Discovery;

#[derive(Default)]
pub(super) struct Volume {
    pub(super) id: Option<i32>,
    pub(super) cluster: Option<String>,
    pub(super) voters: BTreeSet<i32>,
    pub(super) obstacle: Option<String>,
}

/// Reads the volume. Returns `None` for data that the node itself must report or repair.
pub(super) fn read_volume(directory: &Path) -> Result<Option<Volume>> {
    let disk = disk::for_command();
    runtime::block_on(async {
        let Some(meta) = read_meta_properties(&*disk, directory).await.ok()? else {
            // Under the id of a running cluster, that log would be a second quorum.
            let has_log = RealMachine.may_exist(&directory.join(METADATA_DIRECTORY));
            let problem = "its volume has a metadata log without a meta.properties; restore that \
                           file, or use an empty volume";
            let obstacle = has_log.then(|| problem.to_owned());
            return Some(Volume { obstacle, ..Volume::default() });
        };
        if meta.version == MetaPropertiesVersion::Zero {
            return None;
        }
        let logged = Backup::read(&*disk, directory).await.ok()?.voters();
        let voters = logged.iter().flat_map(|it| it.iter()).map(|voter| voter.key.id).collect_set();
        Some(Volume { id: meta.node_id, cluster: meta.cluster_id, voters, obstacle: None })
    })
}

/// The advertised inter-broker address if it has a host name; an IP address may change.
pub(super) fn stable_name(discovery: &Discovery) -> String {
    let advertised = HostPort::parse(&discovery.inter_broker_address);
    let is_name = advertised.is_some_and(|it| it.host.parse::<IpAddr>().is_err());
    if is_name { discovery.inter_broker_address.clone() } else { String::new() }
}

/// Returns the host at which other brokers reach the controller. The advertised host is often the
/// Docker host, which does not publish the controller's port.
pub(super) fn controller_host(discovery: &Discovery) -> String {
    if !discovery.bound_host.is_empty() {
        return discovery.bound_host.clone();
    }
    if let Some(advertised) = HostPort::parse(&discovery.inter_broker_address)
        && RealMachine.has_name(&advertised.host)
    {
        return advertised.host;
    }
    let servers = discovery.connect_string.split('/').next().unwrap_or_default();
    // The port of a ZooKeeper server is optional.
    let host_of = |text: &str| HostPort::parse(text).map_or_else(|| text.to_owned(), |it| it.host);
    let mut hosts = Vec::from_iter(servers.split(',').map(|it| host_of(it.trim())));
    hosts.push(host_name());
    let source = hosts.iter().find_map(|host| source_address(host));
    source.map_or_else(|| "localhost".to_owned(), |ip| ip.to_string())
}

/// Whether one of the servers of a connect string accepts a TCP connection.
pub(super) fn accepts_connections(connect_string: &str) -> bool {
    let mut servers =
        connect_string.split('/').next().unwrap_or_default().split(',').map(str::trim);
    servers.any(|server| {
        let addresses = server.to_socket_addrs().or_else(|_| (server, 2181).to_socket_addrs());
        let accepts =
            |address| TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_ok();
        addresses.is_ok_and(|mut addresses| addresses.any(accepts))
    })
}

pub(super) fn host_name() -> String {
    TcpTransport::new(TcpOptions::default()).host_name()
}

/// This container's address on the route to a host. No packet is sent.
fn source_address(host: &str) -> Option<IpAddr> {
    (host, 1).to_socket_addrs().ok()?.find_map(|target| {
        let socket = UdpSocket::bind(if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
        socket.connect(target).ok()?;
        Some(socket.local_addr().ok()?.ip())
    })
}
