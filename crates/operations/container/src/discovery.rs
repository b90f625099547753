//! The settings of a broker that finds its peers in ZooKeeper, and the keys that make it a member
//! of their quorum. Pure.

use std::path::PathBuf;
use std::time::Duration;

use net::transport::Address;
use security::ConfigMap;

/// A controller's port depends on the id, because brokers may share the host's network.
const FIRST_PORT: u16 = 19500;
const PORT_COUNT: i32 = 500;

/// Replaces both timeouts of the discovery.
pub const TIMEOUT_VARIABLE: &str = "KLAMM_DISCOVERY_TIMEOUT_MS";

pub(crate) const AUTO_JOIN: &str = "controller.quorum.auto.join.enable";

pub(crate) const REPLICATION_FACTORS: [&str; 4] = [
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "share.coordinator.state.topic.replication.factor",
];

#[derive(Debug, Clone, Default)]
pub struct Discovery {
    pub connect_string: String,
    /// The configured ids.
    pub id: Option<i32>,
    pub cluster: Option<String>,
    pub metadata_directory: PathBuf,
    /// `listeners` and `advertised.listeners`, without a controller's.
    pub listeners: Vec<String>,
    pub advertised: Vec<String>,
    /// The host of the inter-broker listener; empty for all addresses.
    pub bound_host: String,
    /// The advertised `HOST:PORT` of that listener. The host may be empty.
    pub inter_broker_address: String,
    /// Whether a replication factor above 1 is configured.
    pub needs_peers: bool,
    /// The configured limit of a new broker's wait for ZooKeeper or for other brokers.
    pub timeout: Option<Duration>,
    /// Whether auto-join is turned off, so that the broker's vote can be removed while it runs.
    pub is_leaving: bool,
    /// Whether an authorizer that is open by default has to admit voters without a login.
    pub has_anonymous_voters: bool,
    /// The reason why the controller has to stay on loopback, with the remedy.
    pub obstacle: Option<String>,
    /// The advice for a broker that ZooKeeper rejects.
    pub without_zookeeper: String,
    /// The `zookeeper.*` settings without that prefix, if they ask for a secured connection.
    pub security: Option<ConfigMap>,
}

/// The outcome of the discovery, with which a broker starts.
#[derive(Debug, PartialEq, Eq)]
pub struct Start {
    pub id: i32,
    /// None for a new cluster.
    pub cluster: Option<String>,
    /// The other controllers. Empty only for a new cluster and for a sole voter.
    pub peers: Vec<String>,
}

impl Start {
    /// The start of the first broker of a new cluster.
    pub fn alone(id: i32) -> Self {
        Self { id, cluster: None, peers: Vec::new() }
    }
}

impl Discovery {
    /// Whether the node adds itself to the voters. An empty volume always does, so it is never
    /// formatted as a quorum of its own.
    pub fn joins(&self, start: &Start, is_empty: bool) -> bool {
        !start.peers.is_empty() && (is_empty || !self.is_leaving)
    }

    pub fn controller_address(&self, host: &str, id: i32) -> Address {
        let mut port = FIRST_PORT + id.rem_euclid(PORT_COUNT) as u16;
        while self.listeners.iter().any(|it| it.ends_with(&format!(":{port}"))) {
            port += PORT_COUNT as u16;
        }
        Address::new(host, port)
    }

    /// The additional keys, as `key=value`. `host` is the controller's.
    pub fn overrides(&self, start: &Start, host: &str, joins: bool) -> Vec<String> {
        let mut lines = Vec::new();
        if self.id.is_none() {
            lines.push(format!("node.id={}", start.id));
        }
        if self.obstacle.is_some() {
            return lines;
        }
        let advertised = self.controller_address(host, start.id);
        let bound = Address::new(self.bound_host.as_str(), advertised.port);
        lines.extend([
            format!("listeners={},CONTROLLER://{bound}", self.listeners.join(",")),
            format!("advertised.listeners={},CONTROLLER://{advertised}", self.advertised.join(",")),
        ]);
        if !start.peers.is_empty() {
            lines.push(format!("controller.quorum.bootstrap.servers={}", start.peers.join(",")));
            lines.push(format!("{AUTO_JOIN}={joins}"));
            if self.has_anonymous_voters {
                lines.push("klamm.quorum.anonymous.voters=true".to_owned());
            }
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use config::{Base, BrokerConfig, Sources};

    use super::*;

    fn load(peers: &[&str]) -> BrokerConfig {
        let discovery = Discovery {
            listeners: vec!["PLAINTEXT://:19502".to_owned()],
            advertised: vec!["PLAINTEXT://localhost:19502".to_owned()],
            ..Discovery::default()
        };
        let peers = peers.iter().map(|it| (*it).to_owned()).collect();
        let start = Start { id: 2, cluster: None, peers };
        let overrides = &discovery.overrides(&start, "kafka", discovery.joins(&start, false));
        let base = Base::Standalone(Path::new("/data"));
        BrokerConfig::load(&Sources { base, environment: &[], overrides }).unwrap().0
    }

    #[test]
    fn a_single_broker_can_be_joined() {
        let config = load(&[]);
        assert!(!config.quorum.joins);
        let controller = &config.listeners.controller_advertised[0];
        assert_eq!((controller.host.as_deref(), controller.port), (Some("kafka"), 20002));
    }

    #[test]
    fn a_leaving_broker_with_data_does_not_add_its_vote_again() {
        let discovery =
            Discovery { is_leaving: true, has_anonymous_voters: true, ..Discovery::default() };
        let start = Start { id: 2, cluster: None, peers: vec!["a:1".to_owned()] };
        assert!(discovery.joins(&start, true) && !discovery.joins(&start, false));
        let overrides = discovery.overrides(&start, "b", false);
        assert!(overrides.contains(&format!("{AUTO_JOIN}=false")));
        assert!(overrides.iter().any(|it| it.ends_with("anonymous.voters=true")));
    }

    #[test]
    fn a_member_joins_and_leaves_the_replication_factors_to_the_controller() {
        let config = load(&["other:19501"]);
        assert!(config.quorum.joins && !config.quorum.has_anonymous_voters);
        assert_eq!(REPLICATION_FACTORS.map(|key| config.settings().given(key)), [None; 4]);
    }
}
