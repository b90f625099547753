//! The configuration of a server.

mod ensemble;
mod error;
mod images;
mod loading;
mod monitoring;
mod properties;
mod reconfig;
mod security;
mod sources;
#[cfg(test)]
mod tests;
mod unsupported;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use net::transport::Address;
use znode::Settings;

pub(crate) use self::ensemble::Ensemble;
pub use self::ensemble::Member;
pub use self::error::ConfigError;
pub use self::images::{default_files, has_image_variables};
pub use self::monitoring::{AdminConfig, MonitoringConfig};
pub use self::security::{ClientLogin, Security, client_login, client_tls, with_zookeeper_keys};
pub(crate) use self::security::{KerberosSettings, QuorumSecurity, TlsFiles, TlsSettings};
pub use self::sources::Sources;

#[derive(Debug, Clone)]
pub struct Config {
    /// `myid`; 0 for a standalone server.
    pub server_id: i32,
    /// `server.N`, including this server; empty for a standalone server.
    pub members: BTreeMap<i32, Member>,
    /// The client addresses in `server.N`.
    pub member_client_addresses: BTreeMap<i32, Address>,
    /// `standaloneEnabled`: whether `reconfig` must leave at least two servers.
    pub allows_standalone: bool,
    /// `quorumListenOnAllIPs`.
    pub listens_on_all_addresses: bool,
    /// `electionPortBindRetry`.
    pub bind_retries_max: u32,
    /// `clientPortAddress` and `clientPort`; `None` if there is only a secure port.
    pub client_address: Option<Address>,
    /// `secureClientPortAddress` and `secureClientPort`.
    pub secure_client_address: Option<Address>,
    /// `clientPortListenBacklog`.
    pub listen_backlog_size: Option<u32>,
    /// `dataDir`.
    pub data_dir: PathBuf,
    /// `dataLogDir`, or else `dataDir`.
    pub log_dir: PathBuf,
    /// `maxClientCnxns`.
    pub connections_per_address_max: usize,
    /// `maxCnxns`, or less to keep descriptors for the log.
    pub connections_max: usize,
    /// `nio.sessionlessCnxnTimeout`: the time for a client's first packet.
    pub handshake_timeout: Duration,
    /// `klamm.peerTimeoutMs`.
    pub peer_timeout: Duration,
    /// `snapCount`.
    pub snap_count: u64,
    /// `klamm.retentionBytes`: the size of log and snapshots above which old files are deleted.
    pub retention_bytes: u64,
    /// `digest.enabled`: whether an import verifies digests, and an export has one.
    pub uses_digests: bool,
    /// `db.autocreate`.
    pub autocreates_database: bool,
    /// `klamm.import.skipTornTail`.
    pub skips_torn_tail: bool,
    /// `klamm.import.skipVoterCheck`.
    pub skips_voter_check: bool,
    /// `tickTime`. It and the two limits are kept for `conf`; `settings` has their effect.
    pub tick_ms: i32,
    pub init_limit: i32,
    pub sync_limit: i32,
    pub monitoring: MonitoringConfig,
    pub security: Security,
    pub settings: Settings,
}

impl Config {
    /// A standalone server with ZooKeeper's defaults.
    pub fn new(client_address: Address, data_dir: PathBuf) -> Self {
        Self {
            server_id: 0,
            members: BTreeMap::new(),
            member_client_addresses: BTreeMap::new(),
            allows_standalone: true,
            listens_on_all_addresses: false,
            bind_retries_max: 120,
            client_address: Some(client_address),
            secure_client_address: None,
            listen_backlog_size: None,
            log_dir: data_dir.clone(),
            data_dir,
            connections_per_address_max: 60,
            connections_max: usize::MAX,
            handshake_timeout: Duration::from_secs(10),
            peer_timeout: Duration::from_secs(2),
            snap_count: 100_000,
            retention_bytes: 512 << 20,
            uses_digests: true,
            autocreates_database: true,
            skips_torn_tail: false,
            skips_voter_check: false,
            tick_ms: 2000,
            init_limit: 10,
            sync_limit: 5,
            monitoring: MonitoringConfig::default(),
            security: Security::default(),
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

    /// The data of `/zookeeper/config` until the first `reconfig`.
    pub(crate) fn membership(&self) -> String {
        let lines = ensemble::lines(&self.members, &self.member_client_addresses);
        if self.members.is_empty() { String::new() } else { lines + "version=0" }
    }

    /// The settings of the server's and the leader's core.
    pub(crate) fn core_settings(&self) -> Arc<Settings> {
        Arc::new(Settings { membership: self.membership(), ..self.settings.clone() })
    }

    /// The other servers.
    pub(crate) fn peers(&self) -> impl Iterator<Item = (i32, &Member)> {
        self.members.iter().map(|(id, member)| (*id, member)).filter(|it| it.0 != self.server_id)
    }
}
