//! The connection to a cluster that producers, consumers and the admin client share: bootstrap,
//! cached metadata, coordinators, and connections to nodes.
//!
//! A call tries each suitable node at most once. Further retries are up to the caller.
//!
//! Invariants:
//! - Every future is cancel safe. An attempt to connect and a metadata refresh continue when their
//!   caller is dropped, so a caller with a short timeout finds the result when it retries.
//! - If any node can serve a request, an unresponsive node delays that request only briefly.
//! - Metadata is refreshed only on demand. Only the optional check in `advertised` sends a request
//!   in the background.

mod advertised;
mod agreement;
mod builder;
mod confirmation;
mod connection;
mod discovery;
mod environment;
mod failover;
mod failure;
mod metadata;
mod pool;
mod security_settings;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use net::connector::ClientSecurity;
use net::random::Random;
use net::repeated_events::RepeatedEvents;
use net::transport::Address;
use protocol::Uuid;
use protocol::sync::lock;

use crate::error::{Error, ErrorKind, Result};
use crate::metrics::ConnectionMetrics;
use crate::properties::{Properties, invalid};
use discovery::RefreshQueue;
use environment::Environment;
use failover::Preferred;
use pool::{Dialer, Pool};
use settings::{CONTROLLERS, SERVERS, Settings};

pub use builder::{ClusterBuilder, SaslMechanism};
pub use connection::{Connection, PendingResponse, Response};
pub use discovery::CoordinatorKind;
pub(crate) use discovery::{METADATA_VERSION, Scope, metadata_request};
pub use metadata::{Metadata, Node, PartitionInfo, Topic};
pub use pool::Purpose;
pub use settings::{REQUEST_TIMEOUT, parse_addresses};

/// The software name in ApiVersions requests, and the default of `client.id`.
const SOFTWARE_NAME: &str = "klamm-client";

/// A Klamm or Apache Kafka cluster. Clones share metadata and connections.
///
/// ```no_run
/// # async fn example() -> klamm_client::Result<()> {
/// use klamm_client::{Cluster, Properties};
///
/// let properties = Properties::from_iter([("bootstrap.servers", "localhost:9092")]);
/// let cluster = Cluster::connect(&properties).await?;
/// for topic in cluster.refresh_all().await?.topics() {
///     println!("{} has {} partitions", topic.name, topic.partitions.len());
/// }
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Cluster(Arc<Shared>);

struct Shared {
    settings: Settings,
    properties: Properties,
    environment: Environment,
    dialer: Arc<Dialer>,
    /// The connections of [`Purpose::CONTROL`].
    control: Pool,
    metadata: Mutex<Arc<Metadata>>,
    refreshes: Mutex<RefreshQueue>,
    never_auto_created: Mutex<BTreeSet<String>>,
    preferred: Mutex<Option<Preferred>>,
    /// By group id.
    coordinators: Mutex<BTreeMap<String, Weak<Mutex<Option<Address>>>>>,
    /// Limits the warnings about each topic.
    unconfirmed_topics: RepeatedEvents<String>,
}

impl Cluster {
    /// Starts a typed configuration. `bootstrap_servers` is a list such as `a:9092,b:9092`.
    ///
    /// ```no_run
    /// # async fn example() -> klamm_client::Result<()> {
    /// use klamm_client::{Cluster, SaslMechanism};
    ///
    /// let cluster = Cluster::builder("kafka-1:9093,kafka-2:9093")
    ///     .client_id("billing")
    ///     .tls_trust_store("ca.pem", None)
    ///     .sasl(SaslMechanism::ScramSha512, "alice", "secret")
    ///     .connect()
    ///     .await?;
    /// # Ok(()) }
    /// ```
    pub fn builder(bootstrap_servers: &str) -> ClusterBuilder {
        ClusterBuilder::new(bootstrap_servers, Properties::new())
    }

    /// Connects to `bootstrap.servers` or `bootstrap.controllers`, and fetches the list of nodes.
    /// Each address is tried once. If the cluster is still starting and lists no broker, this waits
    /// for up to ten seconds.
    ///
    /// # Errors
    /// A retriable error when no node responds. A fatal error when a property is invalid, no host
    /// name can be resolved, or TLS or authentication fails.
    pub async fn connect(properties: &Properties) -> Result<Self> {
        let list = |name| properties.get(name).filter(|list| !list.trim().is_empty());
        match (list(SERVERS), list(CONTROLLERS)) {
            (servers, None) => Self::connect_to(servers.unwrap_or_default(), properties).await,
            (None, Some(controllers)) => {
                Self::connect_to_controllers(controllers, properties).await
            }
            (Some(_), Some(controllers)) => {
                let reason = "It cannot be set together with bootstrap.servers";
                Err(invalid(CONTROLLERS, controllers, reason).into())
            }
        }
    }

    /// Connects to these brokers, whatever addresses the properties name.
    ///
    /// # Errors
    /// As [`Self::connect`].
    pub async fn connect_to(bootstrap_servers: &str, properties: &Properties) -> Result<Self> {
        Self::builder(bootstrap_servers).properties(properties).connect().await
    }

    /// Connects to these controllers, whatever addresses the properties name.
    ///
    /// # Errors
    /// As [`Self::connect`], and when a broker responds.
    pub async fn connect_to_controllers(list: &str, properties: &Properties) -> Result<Self> {
        Self::builder(list).controllers().properties(properties).connect().await
    }

    fn new(
        settings: Settings,
        properties: Properties,
        environment: Environment,
        security: ClientSecurity,
    ) -> Self {
        let dialer = Arc::new(Dialer::new(&settings, &environment, security));
        Self(Arc::new(Shared {
            settings,
            properties,
            environment,
            dialer,
            control: Pool::default(),
            metadata: Mutex::default(),
            refreshes: Mutex::default(),
            never_auto_created: Mutex::default(),
            preferred: Mutex::default(),
            coordinators: Mutex::default(),
            unconfirmed_topics: RepeatedEvents::default(),
        }))
    }

    /// The properties that the cluster was configured with.
    pub fn properties(&self) -> &Properties {
        &self.0.properties
    }

    /// Whether the nodes are controllers instead of brokers.
    pub fn is_controllers(&self) -> bool {
        self.0.settings.is_controllers
    }

    /// The configured addresses.
    pub fn bootstrap_addresses(&self) -> Vec<Address> {
        self.0.settings.bootstrap.clone()
    }

    /// `client.id`.
    pub fn client_id(&self) -> &str {
        &self.0.settings.client_id
    }

    /// `request.timeout.ms`.
    pub fn request_timeout(&self) -> Duration {
        self.0.settings.request_timeout
    }

    /// `metadata.max.age.ms`: the age at which producers and consumers refresh their topics.
    pub fn metadata_max_age(&self) -> Duration {
        self.0.settings.metadata_max_age
    }

    /// Milliseconds since 1970.
    pub fn wall_ms(&self) -> i64 {
        (self.0.environment.wall_clock)()
    }

    /// A random number, for jitter and the choice of partitions. Not for secrets.
    pub fn random(&self) -> u64 {
        self.0.environment.random.number()
    }

    /// The generator behind [`Self::random`], for a core that must not hold the cluster.
    pub(crate) fn generator(&self) -> Arc<Random> {
        Arc::clone(&self.0.environment.random)
    }

    /// A random id, such as a member id. Not for secrets.
    pub fn random_uuid(&self) -> Uuid {
        let number = (u128::from(self.random()) << 64) | u128::from(self.random());
        Uuid::from_random_bytes(number.to_be_bytes())
    }

    /// The counts of the connections of all purposes.
    pub fn connection_metrics(&self) -> ConnectionMetrics {
        self.0.dialer.metrics()
    }

    /// Calls `listener` when an attempt to connect to an address fails, and not again until one has
    /// succeeded. It replaces the previous listener, and must not block.
    pub fn on_unreachable(&self, listener: impl Fn(&Address, &Error) + Send + Sync + 'static) {
        self.0.dialer.set_listener(Arc::new(listener));
    }

    /// Replaces the cached metadata with that of another client of the same cluster, so that this
    /// one works while its bootstrap servers are down. The next refresh replaces the nodes.
    pub fn copy_metadata_from(&self, other: &Self) {
        let metadata = other.metadata();
        *lock(&self.0.metadata) = metadata;
    }

    /// The cached metadata. It has only the topics that were requested so far.
    pub fn metadata(&self) -> Arc<Metadata> {
        Arc::clone(&lock(&self.0.metadata))
    }

    /// Fetches the nodes and these topics, and returns the updated cache. It never creates a topic;
    /// see [`Metadata::topic_error`] for missing ones. Concurrent calls share a request, which is
    /// always sent after the call began.
    ///
    /// # Errors
    /// When no node responds.
    pub async fn refresh(&self, topics: &[&str]) -> Result<Arc<Metadata>> {
        self.request_refresh(Scope::Named, topics).await
    }

    /// As [`Self::refresh`], for all topics that the client may describe.
    ///
    /// # Errors
    /// When no node responds.
    pub async fn refresh_all(&self) -> Result<Arc<Metadata>> {
        self.request_refresh(Scope::All, &[]).await
    }

    /// As [`Self::refresh`], but a broker with `auto.create.topics.enable` creates missing topics.
    ///
    /// # Errors
    /// When no node responds.
    pub async fn refresh_creating(&self, topics: &[&str]) -> Result<Arc<Metadata>> {
        let (excluded, creatable): (Vec<&str>, Vec<&str>) =
            topics.iter().partition(|name| lock(&self.0.never_auto_created).contains(**name));
        if !excluded.is_empty() {
            let metadata = self.refresh(&excluded).await?;
            if creatable.is_empty() {
                return Ok(metadata);
            }
        }
        self.request_refresh(Scope::Creating, &creatable).await
    }

    /// Prevents the clients of this cluster from creating these topics automatically, which would
    /// give them the broker's default configuration.
    pub fn disable_auto_creation(&self, topics: impl IntoIterator<Item = String>) {
        lock(&self.0.never_auto_created).extend(topics);
    }

    /// The address of a group's coordinator, which all its users share.
    pub(crate) fn coordinator_address(&self, group_id: &str) -> Arc<Mutex<Option<Address>>> {
        let mut coordinators = lock(&self.0.coordinators);
        coordinators.get(group_id).and_then(Weak::upgrade).unwrap_or_else(|| {
            coordinators.retain(|_, address| address.strong_count() > 0);
            let address = Arc::default();
            coordinators.insert(group_id.to_owned(), Arc::downgrade(&address));
            address
        })
    }

    /// Applies the leader hint of a Produce or Fetch response (KIP-951), unless the cached leader
    /// epoch is at least as high.
    pub fn update_leader(
        &self,
        topic: &str,
        partition: i32,
        leader: i32,
        epoch: i32,
        endpoint: Option<Node>,
    ) {
        let mut cache = lock(&self.0.metadata);
        let metadata = Arc::make_mut(&mut cache);
        let is_newer = metadata.update_leader(topic, partition, leader, epoch);
        if let Some(node) = endpoint.filter(|node| is_newer || metadata.node(node.id).is_none()) {
            metadata.insert_node(node);
        }
    }

    /// Returns the connection to a node of the cached metadata, and opens it if necessary.
    ///
    /// # Errors
    /// As [`Self::connection_to`]. An unknown node gives a retriable error: refresh the metadata.
    pub async fn connection(&self, node_id: i32, purpose: Purpose) -> Result<Connection> {
        let address = self.metadata().node(node_id).map(|node| node.address.clone());
        let address = address.ok_or_else(|| {
            Error::new(ErrorKind::Network, format!("node {node_id} is not in the cluster metadata"))
        })?;
        self.connection_to(&address, purpose).await
    }

    /// Returns the connection to an address, and opens it if necessary.
    ///
    /// # Errors
    /// When the node is unreachable, or TLS or authentication fails. The error is then repeated at
    /// once until the reconnect backoff has elapsed.
    pub async fn connection_to(&self, address: &Address, purpose: Purpose) -> Result<Connection> {
        purpose.pool().unwrap_or(&self.0.control).connection(&self.0.dialer, address).await
    }

    /// A purpose with its own connections, for requests that would delay others. They close when
    /// the last clone of the purpose and of each connection is dropped.
    pub fn dedicated(&self) -> Purpose {
        Purpose::dedicated()
    }
}

impl fmt::Debug for Cluster {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Cluster").field(&self.0.settings.bootstrap).finish()
    }
}
