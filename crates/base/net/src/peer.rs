//! The connection to another node: opened on demand, with a backoff after failures.
//!
//! Not the job of this module: choosing the node, and retrying requests.
//!
//! Invariant: requests that find no connection share one attempt to open it. After a failed attempt
//! they fail at once until the backoff has elapsed.

mod connection;

use crate::BoxFuture;
use crate::address_attempts;
use crate::connector::Connector;
use crate::request_connection::{RequestConnection, RequestConnectionOptions, ResponseBytes};
use crate::transport::Address;
use protocol::api_key::Request;
use protocol::sync::lock;
use protocol::{ApiKey, Backoff};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;

pub use crate::connector::NODE_SOFTWARE_NAME;
pub use connection::{ExpectedNode, InFlight, PeerConnection, PeerError};

/// The number of IP addresses that are remembered as the last ones to try.
const DEMOTED_COUNT_MAX: usize = 64;

/// Settings of the connections to a node.
#[derive(Debug, Clone)]
pub struct PeerOptions {
    pub connection: RequestConnectionOptions,
    /// The backoff after a failed attempt to connect.
    pub backoff: Backoff,
}

/// Another node.
#[derive(Debug)]
pub struct Peer {
    connector: Connector,
    address: Address,
    expected: Option<ExpectedNode>,
    /// IP addresses that are tried after all others, in this order.
    demoted: Vec<Address>,
    options: PeerOptions,
    state: Mutex<State>,
}

/// The node that is asked at present, such as the leader of the quorum. Another address takes the
/// place of the last one, with a connection of its own.
#[derive(Debug)]
pub struct CurrentPeer {
    connector: Connector,
    options: PeerOptions,
    current: std::sync::Mutex<Current>,
}

#[derive(Debug, Default)]
struct Current {
    peer: Option<Arc<Peer>>,
    /// See [`CurrentPeer::disconnect`]; the most recent one is last.
    demoted: Vec<Address>,
}

#[derive(Debug)]
enum State {
    Closed,
    Open(Arc<PeerConnection>),
    /// Nothing is tried before `until`.
    Paused {
        until: Instant,
        failure_count: u32,
        error: PeerError,
    },
}

impl Peer {
    pub fn new(connector: Connector, address: Address, options: PeerOptions) -> Self {
        let state = Mutex::new(State::Closed);
        Self { connector, address, expected: None, demoted: Vec::new(), options, state }
    }

    /// Rejects connections that reach any other node.
    #[must_use]
    pub fn expecting(self, node: ExpectedNode) -> Self {
        Self { expected: Some(node), ..self }
    }

    /// Connects unless there is a connection, and returns a future that completes when it closes.
    ///
    /// # Errors
    /// When the node is unreachable or is not the expected one.
    pub async fn watch_connection(&self) -> Result<impl Future<Output = ()> + use<>, PeerError> {
        let open = self.connection().await?;
        Ok(async move { open.closed().await })
    }

    /// Sends a request in the highest version that both nodes know and waits for its answer, for at
    /// most `timeout` from when there is a connection. `request` is called with the version.
    ///
    /// # Errors
    /// When there is no answer. Unless it is an error of connecting or of versions, the request may
    /// have been carried out.
    pub async fn ask<'a, R: Request<'a>>(
        &self,
        timeout: Duration,
        request: impl FnOnce(i16) -> R,
    ) -> Result<ResponseBytes<R>, PeerError> {
        let open = self.connection().await?;
        let version = open
            .version(R::KEY)
            .ok_or_else(|| PeerError::Unsupported { address: self.address.clone(), key: R::KEY })?;
        open.send(version, &request(version), timeout).await
    }

    /// Checks that the node is not too old for a request that it is to get in an envelope: it would
    /// close the connection.
    ///
    /// # Errors
    /// When it is, or does not answer.
    pub async fn check_known(&self, key: ApiKey, version: i16) -> Result<(), PeerError> {
        let open = self.connection().await?;
        let known = open.supported_versions().get(&key.id());
        match known.is_some_and(|known| version <= *known.end()) {
            true => Ok(()),
            false => Err(PeerError::Unsupported { address: self.address.clone(), key }),
        }
    }

    /// The usable connection, which is opened if there is none.
    ///
    /// # Errors
    /// When the node is unreachable, is not the expected one, or authentication fails.
    pub async fn connection(&self) -> Result<Arc<PeerConnection>, PeerError> {
        let mut state = self.state.lock().await;
        let failure_count = match &*state {
            State::Open(open) if open.is_usable() => return Ok(Arc::clone(open)),
            State::Paused { until, error, .. } if Instant::now() < *until => {
                return Err(error.clone());
            }
            State::Paused { failure_count, .. } => *failure_count,
            State::Open(_) | State::Closed => 0,
        };
        match self.connect().await {
            Ok(open) => {
                let open = Arc::new(open);
                *state = State::Open(Arc::clone(&open));
                Ok(open)
            }
            Err(error) => {
                if let Some(observer) = self.connector.observer().filter(|_| error.is_of_security())
                {
                    observer.authentication_failed(&self.address, &error);
                }
                let failure_count = failure_count.saturating_add(1);
                *state = State::Paused {
                    until: Instant::now() + self.options.backoff.delay(failure_count),
                    failure_count,
                    error: error.clone(),
                };
                Err(error)
            }
        }
    }

    fn connect(&self) -> BoxFuture<'_, Result<PeerConnection, PeerError>> {
        Box::pin(async move {
            let Self { connector, address, options, expected, .. } = self;
            let mut candidates = RequestConnection::resolve(connector.transport(), address).await?;
            candidates.sort_by_key(|candidate| self.demoted.iter().position(|it| it == candidate));
            let attempt = |resolved| {
                PeerConnection::open(
                    connector,
                    address,
                    resolved,
                    &options.connection,
                    expected.as_ref(),
                )
            };
            address_attempts::first_success(candidates, connector.timers(), attempt).await
        })
    }

    /// The IP address of the connection, unless one is being opened.
    fn resolved_address(&self) -> Option<Address> {
        match &*self.state.try_lock().ok()? {
            State::Open(open) => Some(open.resolved().clone()),
            State::Closed | State::Paused { .. } => None,
        }
    }
}

impl CurrentPeer {
    /// Starts without a node.
    pub fn new(connector: Connector, options: PeerOptions) -> Self {
        Self { connector, options, current: std::sync::Mutex::default() }
    }

    /// Any node at this address, such as a bootstrap server. Use [`Self::node_at`] if the node's id
    /// is known.
    pub fn at(&self, address: &Address) -> Arc<Peer> {
        self.node_at(address, None)
    }

    /// The node at this address, which has to be the expected one if there is one.
    pub fn node_at(&self, address: &Address, expected: Option<ExpectedNode>) -> Arc<Peer> {
        let mut current = lock(&self.current);
        match &current.peer {
            Some(peer) if peer.address == *address && peer.expected == expected => Arc::clone(peer),
            _ => {
                let peer = Peer::new(self.connector.clone(), address.clone(), self.options.clone());
                let peer = Peer { expected, demoted: current.demoted.clone(), ..peer };
                Arc::clone(current.peer.insert(Arc::new(peer)))
            }
        }
    }

    /// Drops the connection to a node that could not serve a request. The next request resolves the
    /// name again and tries its other IP addresses first.
    pub fn disconnect(&self) {
        let mut current = lock(&self.current);
        let Some(resolved) = current.peer.take().and_then(|peer| peer.resolved_address()) else {
            return;
        };
        current.demoted.retain(|demoted| *demoted != resolved);
        if current.demoted.len() == DEMOTED_COUNT_MAX {
            current.demoted.remove(0);
        }
        current.demoted.push(resolved);
    }
}
