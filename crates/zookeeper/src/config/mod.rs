//! The configuration of a server.

use std::collections::BTreeMap;
use std::path::PathBuf;

use net::transport::Address;
use znode::Settings;

#[derive(Debug, Clone)]
pub struct Config {
    /// `myid`; 0 for a standalone server.
    pub server_id: i32,
    /// `server.N`, including this server; empty for a standalone server.
    pub members: BTreeMap<i32, Member>,
    /// `quorumListenOnAllIPs`.
    pub listens_on_all_addresses: bool,
    /// `clientPortAddress` and `clientPort`.
    pub client_address: Address,
    /// `dataDir`.
    pub data_dir: PathBuf,
    /// `dataLogDir`, or else `dataDir`.
    pub log_dir: PathBuf,
    /// `jute.maxbuffer`.
    pub packet_bytes_max: usize,
    /// `maxClientCnxns`.
    pub connections_per_address_max: usize,
    /// `maxCnxns`, or less to keep descriptors for the log.
    pub connections_max: usize,
    /// `snapCount`.
    pub snap_count: u64,
    /// `klamm.retentionBytes`: the size of log and snapshots above which old files are deleted.
    pub retention_bytes: u64,
    pub settings: Settings,
}

/// The addresses of a server for the other servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// The first port, for elections and replication.
    pub quorum: Address,
    /// The second port, for probes and forwarded writes.
    pub election: Address,
}

impl Config {
    /// A standalone server with ZooKeeper's defaults.
    pub fn new(client_address: Address, data_dir: PathBuf) -> Self {
        Self {
            server_id: 0,
            members: BTreeMap::new(),
            listens_on_all_addresses: false,
            client_address,
            log_dir: data_dir.clone(),
            data_dir,
            packet_bytes_max: 0xf_ffff,
            connections_per_address_max: 60,
            connections_max: usize::MAX,
            snap_count: 100_000,
            retention_bytes: 512 << 20,
            settings: Settings::default(),
        }
    }

    /// The ids of all servers, in ascending order.
    pub(crate) fn server_ids(&self) -> Vec<i32> {
        if self.members.is_empty() {
            vec![self.server_id]
        } else {
            self.members.keys().copied().collect()
        }
    }

    /// The other servers.
    pub(crate) fn peers(&self) -> impl Iterator<Item = (i32, &Member)> {
        self.members.iter().map(|(id, member)| (*id, member)).filter(|it| it.0 != self.server_id)
    }
}
