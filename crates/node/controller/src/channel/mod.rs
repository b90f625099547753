//! The way to the active controller: an envelope (KIP-590) with the encoded request, who asks and
//! from where, and the encoded answer back. In process it is a queue, to another node a connection
//! ([`remote`]). A node with a controller uses the queue only while it leads the quorum.
//!
//! Invariants:
//! - Giving up a call harms nothing: what it asked for may have happened or may still happen.
//! - What is not there to answer any more has answered NOT_CONTROLLER.
//! - A client's call is tried again while there is no active controller, as long as a node may
//!   become it, by the broker that the client has asked. What the broker asks for itself is not:
//!   who asks has a pace of its own.

pub(crate) mod queue;
pub(crate) mod remote;

use crate::commits::Answered;
use context::clock::Clock;
use net::request_connection::ResponseBytes;
use net::request_context::{Principal, RequestContext};
use protocol::api_key::Request;
use protocol::generated::principal::DefaultPrincipalData;
use protocol::generated::{EnvelopeRequest, EnvelopeResponse, RequestHeader, ResponseHeader};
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

/// The longest wait for an answer over all tries of a call, as in Kafka.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The backoff before a call is retried. The maximum is Kafka's.
const BACKOFF: Backoff = Backoff::from_millis(5, 100);
/// The version in front of a serialized principal.
const PRINCIPAL_VERSION: i16 = 0;

/// Reaches the active controller; clones reach the same one.
#[derive(Debug, Clone)]
pub struct ControllerChannel {
    /// To the controller of this node, if it has one.
    local: Option<CallSender>,
    /// To the controller of the node that leads the quorum; none in tests with one node.
    remote: Option<Arc<RemoteController>>,
    clock: Clock,
}

/// The answer to a client's request.
#[derive(Debug)]
pub struct Forwarded {
    /// The body of the answer, in the version of the request.
    pub body: Vec<u8>,
    /// The end of the records in the metadata log that the answer depends on.
    pub end_offset: Offset,
}

/// An answer of the controller.
#[derive(Debug)]
pub struct ControllerResponse {
    data: Vec<u8>,
    body_position: usize,
    version: i16,
}

/// One call on its way.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) envelope: Arc<EnvelopeRequest<'static>>,
    pub(crate) origin: Origin,
    /// When it was first sent, on the monotonic clock.
    pub(crate) sent_ms: u64,
    pub(crate) answer: oneshot::Sender<Answered>,
}

/// The origin of a call, which decides on the requests that may be in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A client of the broker.
    Client,
    /// A node or a client on a controller listener.
    Listener,
    /// This node itself, which needs no permission. No request from the network has this origin.
    Process,
}

/// In whose name something is asked.
struct Requester<'a> {
    principal: &'a Principal,
    host: IpAddr,
    client_id: Option<&'a str>,
    origin: Origin,
}

impl ControllerChannel {
    /// To the controller of this node, or to one of `others` while that one is active.
    pub(crate) fn new(calls: CallSender, others: Option<RemoteController>, clock: Clock) -> Self {
        Self { local: Some(calls), remote: others.map(Arc::new), clock }
    }

    /// To the controller that a node without one follows.
    pub fn remote(controller: RemoteController, clock: Clock) -> Self {
        Self { local: None, remote: Some(Arc::new(controller)), clock }
    }

    /// A channel without a controller, for tests.
    pub fn to_nobody(clock: Clock) -> Self {
        Self::new(queue::new().0, None, clock)
    }

    /// Passes a client's request on as it is.
    ///
    /// # Errors
    /// REQUEST_TIMED_OUT when there is no answer in time, NOT_CONTROLLER when there will be no
    /// controller any more, or why the controller refuses the request as a whole.
    pub async fn forward(
        &self,
        context: &RequestContext,
        body: &[u8],
    ) -> Result<Forwarded, ErrorCode> {
        self.pass_on(Requester::client(context), context, body).await
    }

    /// Passes on as it is what was asked on a listener of controllers: by a node, which may ask for
    /// more than clients, or by a client that looks for the active controller itself.
    ///
    /// # Errors
    /// As [`Self::forward`], and NOT_CONTROLLER when the controller is not active.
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

    /// Asks something in the name of a client.
    ///
    /// # Errors
    /// As [`Self::forward`].
    pub async fn ask_for<'a, Q: Request<'a>>(
        &self,
        context: &RequestContext,
        request: &Q,
        version: i16,
    ) -> Result<ControllerResponse, ErrorCode> {
        self.send(Requester::client(context), request, version).await
    }

    /// Asks something in the name of the broker itself.
    ///
    /// # Errors
    /// As [`Self::forward`], and NOT_CONTROLLER when there is no controller yet.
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

    /// Opens the connection for an API in advance, so that TLS and SASL do not count against the
    /// caller's timeout. A request reports the failure, if there is one.
    pub async fn connect(&self, key: ApiKey) {
        if let Some(controller) = self.elsewhere() {
            controller.connect(key).await;
        }
    }

    /// Asks something in the name of the broker itself, in the highest version that the controller
    /// knows. `request` is called with it.
    ///
    /// # Errors
    /// As [`Self::ask`].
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

    /// Passes on an envelope that another node has filled. Without an active controller here, that
    /// node looks for it elsewhere.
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

    /// Whether the controller of this node has ended, and the node with it.
    fn has_ended(&self) -> bool {
        self.local.as_ref().is_some_and(CallSender::is_closed)
    }

    /// The node that leads the quorum, as far as this node knows.
    pub fn leader_id(&self) -> Option<i32> {
        self.remote.as_ref()?.leader_id()
    }

    /// Whether another node is known to have the active controller.
    pub(crate) fn leads_elsewhere(&self) -> bool {
        self.elsewhere().is_some()
    }

    /// The way to the active controller, unless that may be the one of this node.
    fn elsewhere(&self) -> Option<&RemoteController> {
        let remote = self.remote.as_deref()?;
        (self.local.is_none() || remote.has_leader()).then_some(remote)
    }

    /// Requests of other nodes are for the controller of this one.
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

    /// Reads the answer, in the version of the request.
    ///
    /// # Errors
    /// When it is not such an answer.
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
