//! The broker as a client of the brokers in its cluster, itself included: one connection to each
//! broker, writes to the leader of a partition, and requests that are batched in [`Rounds`].
//!
//! The caller decides whether to retry, because only the caller knows whether a request may be
//! repeated. Replication does not use this module: each fetcher has its own connection.
//!
//! A broker answers the requests of a connection in their order. What may wait there for long, such
//! as for replicas, gets a [`BrokerPeers`] of its own.

mod produce;
mod rounds;

pub use rounds::{Queue, Rounds};

use crate::metadata_cache::MetadataCache;
use net::connector::Connector;
use net::peer::{CurrentPeer, Peer, PeerError, PeerOptions};
use net::request_connection::{RequestConnectionOptions, ResponseBytes};
use protocol::Backoff;
use protocol::api_key::Request;
use protocol::generated::FetchRequest;
use protocol::generated::fetch_request::{FetchTopic, ReplicaState};
use protocol::ids::BrokerId;
use protocol::sync::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use thiserror::Error;

/// The replica id of a [`debugging_fetch`].
pub const DEBUGGING_REPLICA_ID: i32 = -2;
const FIRST_WITH_REPLICA_STATE: i16 = 15;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The backoff after a failed attempt to connect.
const BACKOFF: Backoff = Backoff::from_millis(20, 500);
const RESPONSE_BYTES_MAX: usize = 100 << 20;
const IN_FLIGHT_COUNT_MAX: usize = 64;

/// The connections to all brokers for one purpose.
#[derive(Debug)]
pub struct BrokerPeers {
    connector: Connector,
    metadata: Arc<MetadataCache>,
    /// The listener on which brokers reach each other.
    listener: String,
    options: PeerOptions,
    peers: Mutex<BTreeMap<BrokerId, CurrentPeer>>,
}

/// The reason why a broker has not answered.
#[derive(Debug, Clone, Error)]
pub enum BrokerPeerError {
    #[error("broker {0} is not registered, or has no inter-broker listener")]
    Unknown(BrokerId),
    #[error(transparent)]
    Peer(#[from] PeerError),
}

impl BrokerPeers {
    /// Connections of the broker `local`, named after their `purpose`.
    pub fn new(
        connector: &Connector,
        metadata: &Arc<MetadataCache>,
        listener: &str,
        local: BrokerId,
        purpose: &str,
    ) -> Self {
        let connection = RequestConnectionOptions {
            client_id: format!("broker-{local}-{purpose}"),
            response_bytes_max: RESPONSE_BYTES_MAX,
            in_flight_count_max: IN_FLIGHT_COUNT_MAX,
            connect_timeout: CONNECT_TIMEOUT,
        };
        Self {
            connector: connector.clone(),
            metadata: Arc::clone(metadata),
            listener: listener.to_owned(),
            options: PeerOptions { connection, backoff: BACKOFF },
            peers: Mutex::default(),
        }
    }

    /// The same settings, with connections of its own.
    pub fn sibling(&self) -> Self {
        Self {
            connector: self.connector.clone(),
            metadata: Arc::clone(&self.metadata),
            listener: self.listener.clone(),
            options: self.options.clone(),
            peers: Mutex::default(),
        }
    }

    /// Asks a broker, which may be this one, and waits for at most `timeout`. `request` is called
    /// with the version.
    ///
    /// # Errors
    /// When there is no answer. The request may have been carried out all the same.
    pub async fn ask<'a, R: Request<'a>>(
        &self,
        broker: BrokerId,
        timeout: Duration,
        request: impl FnOnce(i16) -> R,
    ) -> Result<ResponseBytes<R>, BrokerPeerError> {
        let peer = self.peer(broker).ok_or(BrokerPeerError::Unknown(broker))?;
        Ok(peer.ask(timeout, request).await?)
    }

    pub(crate) fn unfenced_brokers(&self) -> Vec<BrokerId> {
        let published = self.metadata.current();
        published.image.cluster().alive_brokers().map(|broker| BrokerId(broker.id)).collect()
    }

    fn peer(&self, broker: BrokerId) -> Option<Arc<Peer>> {
        let address = self.metadata.current().address_of(broker, &self.listener);
        let mut peers = lock(&self.peers);
        let Some(address) = address else {
            peers.remove(&broker);
            return None;
        };
        let new = || CurrentPeer::new(self.connector.clone(), self.options.clone());
        let peer = peers.entry(broker).or_insert_with(new);
        Some(peer.node_at(&address, self.metadata.expected_node(broker)))
    }
}

/// A Fetch that any replica serves up to its high watermark (KIP-392). The replica id is Kafka's
/// for debugging, so the fetch is not mistaken for that of a follower. Kafka authorises it as Read
/// on the topic; Klamm also accepts ClusterAction.
pub fn debugging_fetch(topic: FetchTopic<'_>, version: i16) -> FetchRequest<'_> {
    let mut request = FetchRequest { topics: vec![topic], ..FetchRequest::default() };
    if version >= FIRST_WITH_REPLICA_STATE {
        request.replica_state =
            ReplicaState { replica_id: DEBUGGING_REPLICA_ID, replica_epoch: -1 };
    } else {
        request.replica_id = DEBUGGING_REPLICA_ID;
    }
    request
}
