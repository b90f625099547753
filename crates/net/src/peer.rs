//! The connection to another node: opened on demand, with negotiated API versions, a check of the
//! node's identity, and a backoff after failures.
//!
//! Not the job of this module: choosing the node, and retrying requests.
//!
//! Invariants:
//! - Requests that find no connection share one attempt to open it. After a failed attempt they
//!   fail at once until the backoff has elapsed.
//! - A connection is not reused after a request has timed out or was cancelled, because responses
//!   arrive in order: the next request would wait behind it.
//! - If the caller names the node that it expects, no request is sent to another node that
//!   supports the check (KIP-1242). Kafka up to 4.3 does not, and is accepted unchecked.

use crate::connector::{self, AttemptError};
use crate::request_connection::{
    RequestConnection, RequestConnectionOptions, RequestError, ResponseBytes,
};
use crate::timers::Timers;
use crate::transport::{Address, Transport};
use protocol::api_key::Request;
use protocol::generated::ApiVersionsRequest;
use protocol::{ApiKey, ErrorCode};
use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use thiserror::Error;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// The version of ApiVersions that all KRaft nodes support.
const BASE_VERSION: i16 = 3;
/// The first version of ApiVersions that names the expected cluster and node.
const VERSION_WITH_NODE: i16 = 5;
/// The software name that nodes send to each other in ApiVersions.
pub const NODE_SOFTWARE_NAME: &str = "klamm";
/// The number of IP addresses that are remembered as the last ones to try.
const DEMOTED_COUNT_MAX: usize = 64;

/// Settings of the connections to a node.
#[derive(Debug, Clone)]
pub struct PeerOptions {
    pub connection: RequestConnectionOptions,
    /// The pause after a failed attempt to connect; each further one in a row doubles it.
    pub pause_min: Duration,
    pub pause_max: Duration,
}

/// The node that is expected at an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpectedNode {
    pub cluster_id: Arc<str>,
    pub node_id: i32,
}

/// Another node.
#[derive(Debug)]
pub struct Peer {
    transport: Arc<dyn Transport>,
    timers: Timers,
    address: Address,
    expected: Option<ExpectedNode>,
    /// IP addresses that are tried after all others, in this order.
    demoted: Vec<Address>,
    options: PeerOptions,
    state: Mutex<State>,
}

/// Reasons why there is no response from another node.
#[derive(Debug, Clone, Error)]
pub enum PeerError {
    #[error(transparent)]
    Request(#[from] RequestError),
    /// The node rejected the ApiVersions request.
    #[error("request API versions from {address}: {error:?}")]
    Versions { address: Address, error: ErrorCode },
    /// No version of the API is supported by both nodes.
    #[error("send {key:?} to {address}: no version is supported by both nodes")]
    Unsupported { address: Address, key: ApiKey },
    /// Another node than the expected one listens at the address.
    #[error(
        "connect to {address}: the node at {ip} is not node {} of cluster {}; check \
         advertised.listeners and DNS",
        expected.node_id,
        expected.cluster_id
    )]
    WrongNode { address: Address, ip: String, expected: ExpectedNode },
}

/// The node that is asked at present, such as the leader of the quorum. Another address takes the
/// place of the last one, with a connection of its own.
#[derive(Debug)]
pub struct CurrentPeer {
    transport: Arc<dyn Transport>,
    timers: Timers,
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
    Open(Arc<Open>),
    /// Nothing is tried before `until`.
    Paused {
        until: Instant,
        failure_count: u32,
        error: PeerError,
    },
}

#[derive(Debug)]
struct Open {
    connection: RequestConnection,
    /// The IP address that is connected.
    resolved: Address,
    versions: BTreeMap<i16, RangeInclusive<i16>>,
    /// Whether an answer is missing.
    is_spent: AtomicBool,
}

/// Ends the use of a connection unless the answer has come.
struct Unanswered<'a>(Option<&'a Open>);

impl Peer {
    pub fn new(
        transport: Arc<dyn Transport>,
        timers: &Timers,
        address: Address,
        options: PeerOptions,
    ) -> Self {
        let (timers, state) = (timers.clone(), Mutex::new(State::Closed));
        Self { transport, timers, address, expected: None, demoted: Vec::new(), options, state }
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
        let open = self.open().await?;
        Ok(async move { open.connection.closed().await })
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
        let open = self.open().await?;
        let version = open
            .version(R::KEY)
            .ok_or_else(|| PeerError::Unsupported { address: self.address.clone(), key: R::KEY })?;
        let mut unanswered = Unanswered(Some(&open));
        let answer = open.connection.send(version, &request(version), timeout).await?;
        unanswered.0 = None;
        Ok(answer)
    }

    /// Checks that the node is not too old for a request that it is to get in an envelope: it would
    /// close the connection.
    ///
    /// # Errors
    /// When it is, or does not answer.
    pub async fn check_known(&self, key: ApiKey, version: i16) -> Result<(), PeerError> {
        let open = self.open().await?;
        let known = open.versions.get(&key.id());
        match known.is_some_and(|known| version <= *known.end()) {
            true => Ok(()),
            false => Err(PeerError::Unsupported { address: self.address.clone(), key }),
        }
    }

    async fn open(&self) -> Result<Arc<Open>, PeerError> {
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
                let pause = self.options.pause_min.saturating_mul(1 << failure_count.min(16));
                *state = State::Paused {
                    until: Instant::now() + pause.min(self.options.pause_max),
                    failure_count: failure_count.saturating_add(1),
                    error: error.clone(),
                };
                Err(error)
            }
        }
    }

    async fn connect(&self) -> Result<Open, PeerError> {
        let mut candidates = RequestConnection::resolve(&*self.transport, &self.address).await?;
        candidates.sort_by_key(|candidate| self.demoted.iter().position(|it| it == candidate));
        connector::first_success(candidates, &self.timers, |it| self.connect_resolved(it)).await
    }

    /// Connects to one of the node's IP addresses and exchanges ApiVersions.
    async fn connect_resolved(&self, resolved: Address) -> Result<Open, PeerError> {
        let Self { transport, address, options, timers, .. } = self;
        let (transport, options) = (&**transport, &options.connection);
        let opened =
            RequestConnection::open_resolved(transport, address, resolved.clone(), options, timers);
        let connection = opened.await?;
        let response = self.request_versions(&connection).await?;
        let response = response.decode().map_err(RequestError::from)?;
        let address = address.clone();
        match (response.error_code, self.expected.clone()) {
            (ErrorCode::NONE, _) => {}
            (ErrorCode::REBOOTSTRAP_REQUIRED, Some(expected)) => {
                return Err(PeerError::WrongNode { address, ip: resolved.host, expected });
            }
            (error, _) => return Err(PeerError::Versions { address, error }),
        }
        let keys = response.api_keys.iter();
        let versions = keys.map(|key| (key.api_key, key.min_version..=key.max_version)).collect();
        Ok(Open { connection, resolved, versions, is_spent: AtomicBool::new(false) })
    }

    async fn request_versions(
        &self,
        connection: &RequestConnection,
    ) -> Result<ResponseBytes<ApiVersionsRequest<'static>>, RequestError> {
        let timeout = self.options.connection.connect_timeout;
        let unchecked = ApiVersionsRequest {
            client_software_name: NODE_SOFTWARE_NAME.into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        if let Some(expected) = &self.expected {
            let checked = ApiVersionsRequest {
                cluster_id: Some(expected.cluster_id.to_string().into()),
                node_id: expected.node_id,
                ..unchecked.clone()
            };
            let response = connection.send(VERSION_WITH_NODE, &checked, timeout).await?;
            // An older node responds in version 0 (KIP-511); all versions begin with the error.
            if !response.body().starts_with(&ErrorCode::UNSUPPORTED_VERSION.0.to_be_bytes()) {
                return Ok(response);
            }
        }
        connection.send(BASE_VERSION, &unchecked, timeout).await
    }

    /// The IP address of the connection, unless one is being opened.
    fn resolved_address(&self) -> Option<Address> {
        match &*self.state.try_lock().ok()? {
            State::Open(open) => Some(open.resolved.clone()),
            State::Closed | State::Paused { .. } => None,
        }
    }
}

impl CurrentPeer {
    /// Starts without a node.
    pub fn new(transport: Arc<dyn Transport>, timers: &Timers, options: PeerOptions) -> Self {
        Self { transport, timers: timers.clone(), options, current: std::sync::Mutex::default() }
    }

    /// Any node at this address, such as a bootstrap server. Use [`Self::node_at`] if the node's id
    /// is known.
    pub fn at(&self, address: &Address) -> Arc<Peer> {
        self.node_at(address, None)
    }

    /// The node at this address, which has to be the expected one if there is one.
    pub fn node_at(&self, address: &Address, expected: Option<ExpectedNode>) -> Arc<Peer> {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        match &current.peer {
            Some(peer) if peer.address == *address && peer.expected == expected => Arc::clone(peer),
            _ => {
                let (transport, options) = (Arc::clone(&self.transport), self.options.clone());
                let peer = Peer::new(transport, &self.timers, address.clone(), options);
                let peer = Peer { expected, demoted: current.demoted.clone(), ..peer };
                Arc::clone(current.peer.insert(Arc::new(peer)))
            }
        }
    }

    /// Drops the connection to a node that could not serve a request. The next request resolves the
    /// name again and tries its other IP addresses first.
    pub fn disconnect(&self) {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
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

impl AttemptError for PeerError {
    fn connect_error(&self) -> Option<&io::Error> {
        match self {
            Self::Request(error) => error.connect_error(),
            Self::Versions { .. } | Self::Unsupported { .. } | Self::WrongNode { .. } => None,
        }
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(open) = self.0 {
            open.is_spent.store(true, Ordering::Relaxed);
        }
    }
}

impl Open {
    fn is_usable(&self) -> bool {
        !self.connection.is_closed() && !self.is_spent.load(Ordering::Relaxed)
    }

    /// The highest version that both nodes know.
    fn version(&self, key: ApiKey) -> Option<i16> {
        let (ours, theirs) = (key.stable_versions(), self.versions.get(&key.id())?);
        let highest = *ours.end().min(theirs.end());
        (ours.contains(&highest) && theirs.contains(&highest)).then_some(highest)
    }
}
