//! The active controller as a node without one reaches it: over connections to the leader of the
//! quorum that it follows.
//!
//! Not the job of this module: finding the leader (crate `quorum`), and trying again.
//!
//! Invariants:
//! - The broker's own requests go as they are, those of clients in envelopes.
//! - Each [`Purpose`] has its own connection. A connection serves one request at a time, so a
//!   heartbeat would otherwise wait behind a burst of forwarded requests.
//! - A client's request is answered with the offset up to which the controller had committed then,
//!   so that its next request finds what it has changed. Answers do not have it, and Kafka's
//!   brokers do not wait for it.

use super::ControllerResponse;
use crate::commits::Answered;
use net::connector::Connector;
use net::peer::{CurrentPeer, ExpectedNode, Peer, PeerError, PeerOptions};
use net::request_connection::{RequestConnectionOptions, ResponseBytes};
use protocol::api_key::Request;
use protocol::generated::describe_quorum_request::{PartitionData, TopicData};
use protocol::generated::{DescribeQuorumRequest, EnvelopeRequest, EnvelopeResponse};
use protocol::ids::Offset;
use protocol::topic::METADATA_TOPIC;
use protocol::{ApiKey, Backoff, ErrorCode};
use quorum::{Quorum, QuorumStatus};
use std::borrow::Cow;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::select;
use tokio::time::sleep;

/// The longest wait for an answer, as in Kafka (`controller.socket.timeout.ms`).
const TIMEOUT: Duration = Duration::from_secs(30);
/// The same once another node leads the quorum. One that lives answers at once then.
const TIMEOUT_ONCE_REPLACED: Duration = Duration::from_secs(1);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The backoff after a failed attempt to connect.
const BACKOFF: Backoff = Backoff::from_millis(20, 500);
/// Answers are small but for the lists of assignments and quotas.
const RESPONSE_BYTES_MAX: usize = 100 << 20;
const IN_FLIGHT_COUNT_MAX: usize = 5;

/// The controller of another node.
#[derive(Debug)]
pub struct RemoteController {
    quorum: Arc<Quorum>,
    cluster_id: Arc<str>,
    /// Indexed by [`Purpose`]. A connection is opened on first use.
    peers: [CurrentPeer; Purpose::COUNT],
}

/// The kinds of requests that must not wait for each other.
#[derive(Debug, Clone, Copy)]
enum Purpose {
    Lifecycle,
    AlterPartition,
    ProducerIds,
    Directories,
    DescribeQuorum,
    /// Forwarded requests and automatic topic creation.
    Administration,
}

impl Purpose {
    const COUNT: usize = Self::Administration as usize + 1;

    const fn of(key: ApiKey) -> Self {
        match key {
            ApiKey::BrokerRegistration
            | ApiKey::BrokerHeartbeat
            | ApiKey::ControllerRegistration => Self::Lifecycle,
            ApiKey::AlterPartition => Self::AlterPartition,
            ApiKey::AllocateProducerIds => Self::ProducerIds,
            ApiKey::AssignReplicasToDirs => Self::Directories,
            ApiKey::DescribeQuorum => Self::DescribeQuorum,
            _ => Self::Administration,
        }
    }
}

impl RemoteController {
    /// The controller that leads this quorum.
    pub fn new(
        quorum: Arc<Quorum>,
        connector: &Connector,
        cluster_id: Arc<str>,
        node_id: i32,
    ) -> Self {
        let connection = RequestConnectionOptions {
            client_id: node_id.to_string(),
            response_bytes_max: RESPONSE_BYTES_MAX,
            in_flight_count_max: IN_FLIGHT_COUNT_MAX,
            connect_timeout: CONNECT_TIMEOUT,
        };
        let options = PeerOptions { connection, backoff: BACKOFF };
        let peer = |_| CurrentPeer::new(connector.clone(), options.clone());
        Self { quorum, cluster_id, peers: std::array::from_fn(peer) }
    }

    /// The node that leads the quorum, which may be this one.
    pub(crate) fn leader_id(&self) -> Option<i32> {
        self.quorum.status().borrow().leader.map(|leader| leader.id)
    }

    /// Whether another node is known to lead the quorum.
    pub(crate) fn has_leader(&self) -> bool {
        self.quorum.leader_address().is_some()
    }

    /// Waits until the connection for an API is open, or the attempt has failed. If the leader
    /// changes meanwhile, it connects to the new leader.
    pub(crate) async fn connect(&self, key: ApiKey) {
        let mut status = self.quorum.status();
        loop {
            let leader = status.borrow().leader;
            let Ok(peer) = self.leader(key) else {
                return;
            };
            select! {
                biased;
                _ = peer.connection() => return,
                changed = status.wait_for(|it| it.leader != leader) => if changed.is_err() {
                    return;
                },
            }
        }
    }

    /// Asks something in the name of the broker; `request` is called with the version.
    ///
    /// # Errors
    /// NOT_CONTROLLER without an answer: it may have been carried out or not.
    pub(crate) async fn ask<'a, Q: Request<'a>>(
        &self,
        request: impl FnOnce(i16) -> Q,
    ) -> Result<ControllerResponse, ErrorCode> {
        self.ask_leader(request).await.map(ControllerResponse::from)
    }

    /// Passes a client's request on.
    pub(crate) async fn forward(&self, envelope: &EnvelopeRequest<'static>) -> Answered {
        match self.try_forward(envelope).await {
            Ok(answered) => answered,
            Err(error_code) => Answered::refusal(error_code),
        }
    }

    async fn try_forward(
        &self,
        envelope: &EnvelopeRequest<'static>,
    ) -> Result<Answered, ErrorCode> {
        let leader = self.leader(ApiKey::Envelope)?;
        let (key, version) = requested(envelope).ok_or(ErrorCode::INVALID_REQUEST)?;
        leader.check_known(key, version).await.map_err(|error| code_of(&error))?;
        let answer = self.ask_leader(|_| envelope.clone()).await?;
        let answer = answer.decode().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        let response_data = answer.response_data.map(|data| Cow::Owned(data.into_owned()));
        let end_offset = match answer.error_code {
            // What was asked for is done, whether this is known or not.
            ErrorCode::NONE => self.high_watermark().await.unwrap_or(Offset::ZERO),
            _ => Offset::ZERO,
        };
        let envelope = EnvelopeResponse { response_data, error_code: answer.error_code };
        Ok(Answered { envelope, end_offset })
    }

    /// Asks the leader of the quorum, and does not wait much longer once another one leads: the
    /// machine of the first may have gone without closing its connections.
    async fn ask_leader<'a, Q: Request<'a>>(
        &self,
        request: impl FnOnce(i16) -> Q,
    ) -> Result<ResponseBytes<Q>, ErrorCode> {
        let mut status = self.quorum.status();
        let asked = status.borrow().leader;
        let leader = self.leader(Q::KEY)?;
        let is_replaced =
            |it: &QuorumStatus| asked.is_some() && it.leader.is_some() && it.leader != asked;
        let replaced = async {
            if status.wait_for(is_replaced).await.is_err() {
                // The node is stopping.
                pending::<()>().await;
            }
            sleep(TIMEOUT_ONCE_REPLACED).await;
        };
        select! {
            biased;
            answer = leader.ask(TIMEOUT, request) => answer.map_err(|error| code_of(&error)),
            () = replaced => Err(ErrorCode::NOT_CONTROLLER),
        }
    }

    /// The offset up to which the leader of the quorum has committed.
    async fn high_watermark(&self) -> Option<Offset> {
        let response = self.ask_leader(|_| describe_quorum_request()).await.ok()?;
        let response = response.decode().ok()?;
        let partition = response.topics.first()?.partitions.first()?;
        Some(Offset(partition.high_watermark)).filter(|offset| *offset >= Offset::ZERO)
    }

    /// The connection to the leader for requests of this API.
    fn leader(&self, key: ApiKey) -> Result<Arc<Peer>, ErrorCode> {
        let address = self.quorum.leader_address().ok_or(ErrorCode::NOT_CONTROLLER)?;
        let expected = |node_id| ExpectedNode { cluster_id: Arc::clone(&self.cluster_id), node_id };
        Ok(self.peers[Purpose::of(key) as usize].node_at(&address, self.leader_id().map(expected)))
    }
}

/// The API and the version of the request in an envelope, with which its header begins.
pub(crate) fn requested(envelope: &EnvelopeRequest<'_>) -> Option<(ApiKey, i16)> {
    let [key, key_end, version, version_end] = *envelope.request_data.first_chunk()?;
    let key = ApiKey::from_id(i16::from_be_bytes([key, key_end]))?;
    Some((key, i16::from_be_bytes([version, version_end])))
}

/// The DescribeQuorum request for the metadata log.
pub fn describe_quorum_request() -> DescribeQuorumRequest<'static> {
    DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: METADATA_TOPIC.into(),
            partitions: vec![PartitionData { partition_index: 0 }],
        }],
    }
}

/// A missing response becomes NOT_CONTROLLER, so that the caller retries.
const fn code_of(error: &PeerError) -> ErrorCode {
    match error {
        PeerError::Unsupported { .. } => ErrorCode::UNSUPPORTED_VERSION,
        PeerError::Request(_)
        | PeerError::Versions { .. }
        | PeerError::WrongNode { .. }
        | PeerError::Token(_)
        | PeerError::Ticket(_)
        | PeerError::Authentication { .. } => ErrorCode::NOT_CONTROLLER,
    }
}
