//! Sends requests to the active controller. A *call* is an encoded request in an envelope
//! (KIP-590), together with the sender's principal and address. A call reaches this node's
//! controller through a queue, and another node's controller through a connection ([`remote`]). A
//! node with a controller uses the queue unless another node is known to lead the quorum. A request
//! that arrived on a controller listener is never passed to another node.
//!
//! Invariants:
//! - Canceling a call is safe, but the request may have taken effect or may still take effect.
//! - A call that the controller drops without a response fails with NOT_CONTROLLER.
//! - While there is no active controller, the broker that received a client's request retries the
//!   call, until a timeout or until this node's controller has stopped. The broker's own requests
//!   are not retried here, because their callers have their own retry schedules.

pub(crate) mod queue;
pub(crate) mod remote;

use crate::commits::Answered;
use context::clock::Clock;
use net::request_connection::ResponseBytes;
use net::request_context::{Principal, RequestContext};
use protocol::api_key::Request;
use protocol::generated::principal::DefaultPrincipalData;
use protocol::generated::{
    DescribeQuorumResponse, EnvelopeRequest, EnvelopeResponse, RequestHeader, ResponseHeader,
};
use protocol::ids::Offset;
use protocol::wire::{EncodeError, Message, Reader, Writer};
use protocol::{ApiKey, Backoff, ErrorCode, mutant};
use queue::CallSender;
use remote::RemoteController;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

/// The total timeout of a call across all retries, as in Kafka.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The backoff before a call is retried. The maximum is the same as in Kafka.
const BACKOFF: Backoff = Backoff::from_millis(5, 100);
/// The format version that is written in front of a serialized principal.
const PRINCIPAL_VERSION: i16 = 0;

/// A channel that sends requests to the active controller, on this node or on another node. Clones
/// share the same queue and connections.
#[derive(Debug, Clone)]
pub struct ControllerChannel {
    /// The queue to this node's controller, or `None` if this node has no controller.
    local: Option<CallSender>,
    /// The client for the controller on the node that leads the quorum. This is `None` in tests
    /// with a single node.
    remote: Option<Arc<RemoteController>>,
    clock: Clock,
}

/// The controller's response to a forwarded client request.
#[derive(Debug)]
pub struct Forwarded {
    /// The encoded response body, in the API version of the request.
    pub body: Vec<u8>,
    /// The metadata offset that a broker must reach in order to see the request's changes. The
    /// offset is 0 if a remote controller's high watermark could not be fetched.
    pub end_offset: Offset,
}

/// An encoded response from the controller.
#[derive(Debug)]
pub struct ControllerResponse {
    data: Vec<u8>,
    body_position: usize,
    version: i16,
}

/// A request that is queued for this node's controller, with the channel for its response.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) envelope: Arc<EnvelopeRequest<'static>>,
    pub(crate) origin: Origin,
    /// The time at which the request was first sent, in milliseconds on the monotonic clock.
    pub(crate) sent_ms: u64,
    pub(crate) answer: oneshot::Sender<Answered>,
}

/// The source of a call, which determines the APIs that the call may use and whether it needs
/// authorization.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The call forwards the request of a broker's client, and may use only forwardable APIs.
    Client,
    /// The call came from a node or a client that is connected to a controller listener.
    Listener,
    /// The call came from this process, and needs no authorization. No request from the network has
    /// this origin.
    Process,
}

/// The identity on whose behalf a request is sent to the controller.
struct Requester<'a> {
    principal: &'a Principal,
    host: IpAddr,
    client_id: Option<&'a str>,
    origin: Origin,
}

impl ControllerChannel {
    /// Creates the channel of a node that has a controller. Requests go to the local queue `calls`,
    /// or through `others` while another node leads the quorum.
    pub(crate) fn new(calls: CallSender, others: Option<RemoteController>, clock: Clock) -> Self {
        Self { local: Some(calls), remote: others.map(Arc::new), clock }
    }

    /// Creates the channel of a node without a controller. All requests go to the quorum leader
    /// through `controller`.
    pub fn remote(controller: RemoteController, clock: Clock) -> Self {
        Self { local: None, remote: Some(Arc::new(controller)), clock }
    }

    /// Creates a channel for tests, on which every call fails with NOT_CONTROLLER.
    pub fn to_nobody(clock: Clock) -> Self {
        Self::new(queue::new().0, None, clock)
    }

    /// Forwards a client's encoded request to the active controller unchanged, and retries while
    /// there is no active controller.
    ///
    /// # Errors
    /// Returns REQUEST_TIMED_OUT if no response arrives in time, NOT_CONTROLLER if this node's
    /// controller has stopped, or the error with which the controller rejected the whole request.
    pub async fn forward(
        &self,
        context: &RequestContext,
        body: &[u8],
    ) -> Result<Forwarded, ErrorCode> {
        self.pass_on(Requester::client(context), context, body).await
    }

    /// Passes a request that arrived on a controller listener to this node's controller, unchanged
    /// and without retries. The sender is either a node, which may use more APIs than clients, or a
    /// client that finds the active controller by itself.
    ///
    /// # Errors
    /// Fails like [`Self::forward`], and also with NOT_CONTROLLER if this node's controller is not
    /// active.
    pub async fn forward_at_once(
        &self,
        context: &RequestContext,
        body: &[u8],
    ) -> Result<Forwarded, ErrorCode> {
        let origin = Origin::Listener;
        mutant!(controller_listeners_count_as_the_node_itself: origin = Origin::Process);
        let requester = Requester { origin, ..Requester::client(context) };
        self.pass_on(requester, context, body).await
    }

    async fn pass_on(
        &self,
        requester: Requester<'_>,
        context: &RequestContext,
        body: &[u8],
    ) -> Result<Forwarded, ErrorCode> {
        let (key, version) = (context.api_key, context.api_version);
        let correlation_id = context.correlation_id;
        let request = encode(&requester, key, version, correlation_id, |writer| {
            writer.put(body);
            Ok(())
        })?;
        let (response, end_offset) = self.call(requester, request).await?;
        let mut response = ControllerResponse::read(response, key, version, correlation_id)?;
        Ok(Forwarded { body: response.data.split_off(response.body_position), end_offset })
    }

    /// Sends a request to the active controller on behalf of the client in `context`.
    ///
    /// # Errors
    /// Fails for the same reasons as [`Self::forward`].
    pub async fn ask_for<'a, Q: Request<'a>>(
        &self,
        context: &RequestContext,
        request: &Q,
        version: i16,
    ) -> Result<ControllerResponse, ErrorCode> {
        self.send(Requester::client(context), request, version).await
    }

    /// Sends a request to the active controller on behalf of this node, without retries. `version`
    /// applies only to the local controller, because a remote connection negotiates its version.
    ///
    /// # Errors
    /// Fails like [`Self::forward`], and also with NOT_CONTROLLER if no active controller is
    /// reachable.
    pub async fn ask<'a, Q: Request<'a> + Clone>(
        &self,
        request: &Q,
        version: i16,
    ) -> Result<ControllerResponse, ErrorCode> {
        match self.elsewhere() {
            Some(controller) => controller.ask(|_| request.clone()).await,
            None => self.send_as_node(request, version).await,
        }
    }

    /// Returns the end of the metadata that is committed now, according to the active controller.
    ///
    /// # Errors
    /// Fails for the same reasons as [`Self::ask`], and if the controller rejects the request.
    pub async fn high_watermark(&self) -> Result<Offset, ErrorCode> {
        let response = self.ask_by_version(|_| remote::describe_quorum_request()).await?;
        let response: DescribeQuorumResponse<'_> = response.decode()?;
        let quorum = response.topics.first().and_then(|topic| topic.partitions.first());
        let quorum = quorum.ok_or(response.error_code)?;
        // A new controller has no high watermark at first.
        if quorum.error_code != ErrorCode::NONE || quorum.high_watermark <= 0 {
            return Err(ErrorCode::NOT_CONTROLLER);
        }
        Ok(Offset(quorum.high_watermark))
    }

    /// Opens the connection to a remote controller for an API in advance, so that the TLS and SASL
    /// handshakes do not count against the caller's timeout. Does nothing if requests go to this
    /// node's controller. A failure is ignored here, because the next request reports it.
    pub async fn connect(&self, key: ApiKey) {
        if let Some(controller) = self.elsewhere() {
            controller.connect(key).await;
        }
    }

    /// Sends a request on behalf of this node, in the highest API version that both sides support.
    /// The closure `request` builds the request for that version.
    ///
    /// # Errors
    /// Fails for the same reasons as [`Self::ask`].
    pub async fn ask_by_version<'a, Q: Request<'a>>(
        &self,
        request: impl FnOnce(i16) -> Q,
    ) -> Result<ControllerResponse, ErrorCode> {
        match self.elsewhere() {
            Some(controller) => controller.ask(request).await,
            None => {
                let version = *Q::KEY.stable_versions().end();
                self.send_as_node(&request(version), version).await
            }
        }
    }

    async fn send_as_node<'a, Q: Request<'a>>(
        &self,
        request: &Q,
        version: i16,
    ) -> Result<ControllerResponse, ErrorCode> {
        let principal = Principal::anonymous();
        let requester = Requester {
            principal: &principal,
            host: IpAddr::V4(Ipv4Addr::LOCALHOST),
            client_id: None,
            origin: Origin::Process,
        };
        self.send(requester, request, version).await
    }

    /// Passes an envelope from another node to this node's controller. If this controller is not
    /// active, the response is NOT_CONTROLLER, and the other node retries elsewhere.
    pub async fn forward_envelope(
        &self,
        envelope: EnvelopeRequest<'static>,
    ) -> EnvelopeResponse<'static> {
        let sent_ms = self.clock.now().monotonic_ms;
        let envelope = Arc::new(envelope);
        let answered = timeout(TIMEOUT, self.call_local(&envelope, Origin::Client, sent_ms));
        let late = |_| Answered::refusal(ErrorCode::REQUEST_TIMED_OUT);
        answered.await.unwrap_or_else(late).envelope
    }

    async fn send<'a, Q: Request<'a>>(
        &self,
        requester: Requester<'_>,
        request: &Q,
        version: i16,
    ) -> Result<ControllerResponse, ErrorCode> {
        let data =
            encode(&requester, Q::KEY, version, 0, |writer| request.encode(writer, version))?;
        let (response, _) = self.call(requester, data).await?;
        ControllerResponse::read(response, Q::KEY, version, 0)
    }

    async fn call(
        &self,
        requester: Requester<'_>,
        request_data: Vec<u8>,
    ) -> Result<(Vec<u8>, Offset), ErrorCode> {
        let envelope = Arc::new(requester.envelope(request_data)?);
        let answered = self.deliver(envelope, requester.origin).await?;
        let response = answered.envelope;
        match (response.error_code, response.response_data) {
            (ErrorCode::NONE, Some(data)) => Ok((data.into_owned(), answered.end_offset)),
            (ErrorCode::NONE, None) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
            (refused, _) => Err(refused),
        }
    }

    async fn deliver(
        &self,
        envelope: Arc<EnvelopeRequest<'static>>,
        origin: Origin,
    ) -> Result<Answered, ErrorCode> {
        let sent_ms = self.clock.now().monotonic_ms;
        let answered = timeout(TIMEOUT, async {
            let mut failure_count = 0;
            loop {
                let answered = self.try_once(&envelope, origin, sent_ms).await;
                let is_vacant = answered.envelope.error_code == ErrorCode::NOT_CONTROLLER;
                if !is_vacant || origin != Origin::Client || self.has_ended() {
                    return answered;
                }
                failure_count += 1;
                sleep(BACKOFF.delay(failure_count)).await;
            }
        });
        answered.await.map_err(|_| ErrorCode::REQUEST_TIMED_OUT)
    }

    /// Returns true if this node's controller has stopped, which means that the node is shutting
    /// down.
    fn has_ended(&self) -> bool {
        self.local.as_ref().is_some_and(CallSender::is_closed)
    }

    /// Returns the node id of the quorum leader, or `None` if no leader is known or this channel
    /// has no remote client.
    pub fn leader_id(&self) -> Option<i32> {
        self.remote.as_ref()?.leader_id()
    }

    /// Returns true if requests go to another node, because that node is known to lead the quorum
    /// or this node has no controller.
    pub(crate) fn leads_elsewhere(&self) -> bool {
        self.elsewhere().is_some()
    }

    /// Returns the client for the remote controller, or `None` if this node's own controller may be
    /// the active controller.
    fn elsewhere(&self) -> Option<&RemoteController> {
        let remote = self.remote.as_deref()?;
        (self.local.is_none() || remote.has_leader()).then_some(remote)
    }

    /// Makes one attempt to deliver an envelope. Only the requests of a broker's clients may go to
    /// a remote controller, and all other calls go to this node's controller.
    async fn try_once(
        &self,
        envelope: &Arc<EnvelopeRequest<'static>>,
        origin: Origin,
        sent_ms: u64,
    ) -> Answered {
        match self.elsewhere().filter(|_| origin == Origin::Client) {
            Some(controller) => controller.forward(envelope).await,
            None => self.call_local(envelope, origin, sent_ms).await,
        }
    }

    async fn call_local(
        &self,
        envelope: &Arc<EnvelopeRequest<'static>>,
        origin: Origin,
        sent_ms: u64,
    ) -> Answered {
        let Some(calls) = &self.local else {
            return Answered::refusal(ErrorCode::NOT_CONTROLLER);
        };
        let (answer, answered) = oneshot::channel();
        let call = Call { envelope: Arc::clone(envelope), origin, sent_ms, answer };
        calls.send(call).await;
        answered.await.unwrap_or_else(|_| Answered::refusal(ErrorCode::NOT_CONTROLLER))
    }
}

impl<R> From<ResponseBytes<R>> for ControllerResponse {
    fn from(response: ResponseBytes<R>) -> Self {
        let (data, body_position, version) = response.into_parts();
        Self { data, body_position, version }
    }
}

impl ControllerResponse {
    fn read(
        data: Vec<u8>,
        key: ApiKey,
        version: i16,
        correlation_id: i32,
    ) -> Result<Self, ErrorCode> {
        let mut reader = Reader::new(&data);
        let header = ResponseHeader::decode(&mut reader, key.response_header_version(version));
        let is_ours = header.is_ok_and(|header| header.correlation_id == correlation_id);
        if !is_ours {
            return Err(ErrorCode::UNKNOWN_SERVER_ERROR);
        }
        let body_position = data.len() - reader.remaining();
        Ok(Self { data, body_position, version })
    }

    /// Decodes the response body, in the API version of the request.
    ///
    /// # Errors
    /// Returns UNKNOWN_SERVER_ERROR if the body cannot be decoded as `R`.
    pub fn decode<'a, R: Message<'a>>(&'a self) -> Result<R, ErrorCode> {
        let mut reader = Reader::new(&self.data[self.body_position..]);
        R::decode(&mut reader, self.version).map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)
    }
}

impl<'a> Requester<'a> {
    fn client(context: &'a RequestContext) -> Self {
        Self {
            principal: &context.connection.principal,
            host: context.connection.peer.ip(),
            client_id: context.client_id.as_deref(),
            origin: Origin::Client,
        }
    }

    fn envelope(&self, request_data: Vec<u8>) -> Result<EnvelopeRequest<'static>, ErrorCode> {
        let principal = DefaultPrincipalData {
            r#type: self.principal.kind().to_owned(),
            name: self.principal.name().to_owned(),
            token_authenticated: self.principal.is_token_authenticated(),
        };
        let mut writer = Writer::new();
        writer.put_i16(PRINCIPAL_VERSION);
        principal
            .encode(&mut writer, PRINCIPAL_VERSION)
            .map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        let host = match self.host {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        };
        Ok(EnvelopeRequest {
            request_data: request_data.into(),
            request_principal: Some(writer.into_parts().0.into()),
            client_host_address: host.into(),
        })
    }
}

fn encode(
    requester: &Requester<'_>,
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    body: impl FnOnce(&mut Writer) -> Result<(), EncodeError>,
) -> Result<Vec<u8>, ErrorCode> {
    let header = RequestHeader {
        request_api_key: key.id(),
        request_api_version: version,
        correlation_id,
        client_id: requester.client_id.map(Into::into),
    };
    let mut writer = Writer::new();
    header
        .encode(&mut writer, key.request_header_version(version))
        .and_then(|()| body(&mut writer))
        .map_err(|_| ErrorCode::INVALID_REQUEST)?;
    Ok(writer.into_parts().0)
}
