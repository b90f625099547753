//! A connection to one node: version negotiation, timeouts, throttling and the idle timeout.
//!
//! Invariant: if a request times out or is canceled, the connection is *retired*, because later
//! responses would wait behind the abandoned response. Requests that are already in flight
//! continue, and the pool opens a new connection for further requests.

use std::collections::BTreeMap;
use std::fmt;
use std::future::pending;
use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use bytes::Bytes;
use net::peer::{InFlight, PeerConnection};
use net::request_connection::RequestFrame;
use net::transport::Address;
use protocol::ApiKey;
use protocol::api_key::Request;
use protocol::sync::lock;
use protocol::wire::{Message, Reader};
use tokio::time::{Instant, sleep_until};

use super::failure;
use super::settings::TIMEOUT_MAX;
use crate::error::{Error, ErrorKind, Result};

/// An authenticated connection. Clones share it, and it closes when the last one is dropped.
///
/// ```no_run
/// # async fn example(cluster: klamm_client::Cluster) -> klamm_client::Result<()> {
/// use klamm_client::protocol::generated::ListGroupsRequest;
///
/// let connection = cluster.any_connection().await?;
/// let response = connection.send(&ListGroupsRequest::default(), 5).await?;
/// println!("{} groups", response.decode()?.groups.len());
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Connection(Arc<Open>);

struct Open {
    peer: Arc<PeerConnection>,
    address: Address,
    request_timeout: Duration,
    usage: Mutex<Usage>,
}

struct Usage {
    in_flight_count: usize,
    last_response_at: Instant,
    throttled_until: Instant,
}

/// Counts a request as in flight until it is dropped.
struct InUse(Arc<Open>);

/// A request whose order on the connection is fixed. Dropping it retires the connection.
#[must_use]
pub struct PendingResponse<R> {
    queued: Queued,
    request: PhantomData<fn() -> R>,
}

/// A [`PendingResponse`] of any API.
struct Queued {
    in_flight: InFlight,
    in_use: InUse,
}

/// The response to a request of type `R`, not yet decoded.
pub struct Response<R> {
    bytes: Bytes,
    version: i16,
    request: PhantomData<fn() -> R>,
}

impl Connection {
    pub(super) fn new(peer: Arc<PeerConnection>, address: Address, timeout: Duration) -> Self {
        let now = Instant::now();
        let usage = Usage { in_flight_count: 0, last_response_at: now, throttled_until: now };
        Self(Arc::new(Open { peer, address, request_timeout: timeout, usage: Mutex::new(usage) }))
    }

    /// The address that was connected to.
    pub fn address(&self) -> &Address {
        &self.0.address
    }

    /// The highest version up to `version_max` that both sides support.
    ///
    /// # Errors
    /// When there is none.
    pub fn version(&self, key: ApiKey, version_max: i16) -> Result<i16> {
        let unsupported = |detail: String| {
            let message = format!("The node does not support {}{detail}", constant_name(key));
            Error::new(ErrorKind::UnsupportedVersion, message)
        };
        let theirs =
            self.api_versions().get(&key.id()).ok_or_else(|| unsupported(String::new()))?;
        let (lowest, highest) = (*key.versions().start(), version_max.min(*key.versions().end()));
        let version = highest.min(*theirs.end());
        if version < lowest.max(*theirs.start()) {
            return Err(unsupported(format!(
                " with version in range [{lowest},{highest}]. The supported range is [{},{}].",
                theirs.start(),
                theirs.end()
            )));
        }
        Ok(version)
    }

    /// The versions that the node supports, by the id of the API key.
    pub fn api_versions(&self) -> &BTreeMap<i16, RangeInclusive<i16>> {
        self.0.peer.supported_versions()
    }

    /// The level of a feature, such as `transaction.version`, when the connection was opened.
    pub fn finalized_feature(&self, name: &str) -> Option<i16> {
        self.0.peer.finalized_feature(name)
    }

    /// Sends a request in the highest common version up to `version_max`, and waits for the
    /// response for at most `request.timeout.ms`.
    ///
    /// # Errors
    /// When there is no common version, or no response. Error codes in the response are left to the
    /// caller.
    pub async fn send<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
    ) -> Result<Response<R>> {
        self.exchange(self.frame(request, version_max)?, Duration::ZERO).await.map(Response::new)
    }

    /// As [`Self::send`], with the longer of `timeout` and `request.timeout.ms`.
    ///
    /// # Errors
    /// As [`Self::send`].
    pub async fn send_with_timeout<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
        timeout: Duration,
    ) -> Result<Response<R>> {
        self.exchange(self.frame(request, version_max)?, timeout).await.map(Response::new)
    }

    /// Queues a request behind all earlier ones, without waiting for the response.
    ///
    /// # Errors
    /// When there is no common version, or the connection has closed.
    pub async fn enqueue<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
    ) -> Result<PendingResponse<R>> {
        let queued = self.enqueue_frame(self.frame(request, version_max)?, Duration::ZERO).await?;
        Ok(PendingResponse { queued, request: PhantomData })
    }

    /// Sends a request that has no response (Produce with `acks=0`), and waits until it is written.
    ///
    /// # Errors
    /// When there is no common version, or it is not written within `request.timeout.ms`.
    pub async fn send_without_response<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
    ) -> Result<()> {
        let version = self.version(R::KEY, version_max)?;
        let _in_use = self.begin_request().await;
        let sent =
            self.0.peer.send_without_response(version, request, self.0.request_timeout).await;
        sent.map_err(|error| failure::at(self.address(), error))
    }

    /// Whether the connection is open and not retired.
    pub fn is_usable(&self) -> bool {
        self.0.peer.is_usable()
    }

    /// Closes the connection for all clones. Requests in flight fail.
    pub fn close(&self) {
        self.0.peer.close();
    }

    /// Delays further requests by the throttle time of a response (KIP-219). The delay does not
    /// count toward their timeout.
    pub fn throttle(&self, delay: Duration) {
        if !delay.is_zero() {
            let mut usage = lock(&self.0.usage);
            let until = Instant::now() + delay.min(TIMEOUT_MAX);
            usage.throttled_until = usage.throttled_until.max(until);
        }
    }

    /// Returns a future that closes the connection when it has been idle for `timeout`, and that
    /// completes when it has closed for any reason. The future does not keep it open.
    pub(super) fn close_when_idle(
        &self,
        timeout: Option<Duration>,
    ) -> impl Future<Output = ()> + use<> {
        let (closed, open) = (self.0.peer.closed(), Arc::downgrade(&self.0));
        async move {
            tokio::select! {
                biased;
                () = closed => {}
                () = close_when_idle(open, timeout) => {}
            }
        }
    }

    fn frame<'a, R: Request<'a>>(&self, request: &R, version_max: i16) -> Result<RequestFrame> {
        let frame = self.0.peer.frame(self.version(R::KEY, version_max)?, request);
        frame.map_err(|error| failure::at(self.address(), error))
    }

    async fn exchange(&self, frame: RequestFrame, timeout: Duration) -> Result<(Bytes, i16)> {
        self.enqueue_frame(frame, timeout).await?.response().await
    }

    async fn enqueue_frame(&self, frame: RequestFrame, timeout: Duration) -> Result<Queued> {
        let in_use = self.begin_request().await;
        let timeout = timeout.min(TIMEOUT_MAX).max(self.0.request_timeout);
        let queued = self.0.peer.enqueue(frame, timeout).await;
        let in_flight = queued.map_err(|error| failure::at(self.address(), error))?;
        Ok(Queued { in_flight, in_use })
    }

    async fn begin_request(&self) -> InUse {
        let throttled_until = {
            let mut usage = lock(&self.0.usage);
            usage.in_flight_count += 1;
            usage.throttled_until
        };
        let in_use = InUse(Arc::clone(&self.0));
        if throttled_until > Instant::now() {
            tokio::select! {
                biased;
                () = self.0.peer.closed() => {}
                () = sleep_until(throttled_until) => {}
            }
        }
        in_use
    }
}

impl fmt::Debug for Connection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Connection({})", self.address())
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        let mut usage = lock(&self.0.usage);
        usage.in_flight_count -= 1;
        usage.last_response_at = Instant::now();
    }
}

impl<R> PendingResponse<R> {
    /// Waits for the response. The timeout runs from the time the request was queued.
    ///
    /// # Errors
    /// When there is none. The request may have been executed.
    pub async fn response(self) -> Result<Response<R>> {
        self.queued.response().await.map(Response::new)
    }
}

impl Queued {
    /// The body and the version of the response.
    async fn response(self) -> Result<(Bytes, i16)> {
        let Self { in_flight, in_use } = self;
        let response = in_flight.response().await;
        let response = response.map_err(|error| failure::at(&in_use.0.address, error))?;
        let (frame, body_position, version) = response.into_parts();
        Ok((Bytes::from(frame).slice(body_position..), version))
    }
}

impl<R> Response<R> {
    fn new((bytes, version): (Bytes, i16)) -> Self {
        Self { bytes, version, request: PhantomData }
    }

    /// Decodes the response, which borrows from [`Self::bytes`].
    ///
    /// # Errors
    /// When it is malformed.
    pub fn decode<'a, 'r>(&'r self) -> Result<R::Response<'r>>
    where
        R: Request<'a>,
    {
        Ok(R::Response::decode(&mut Reader::new(&self.bytes), self.version)?)
    }

    /// The version of the request and the response.
    pub const fn version(&self) -> i16 {
        self.version
    }

    /// The body. [`Bytes::slice_ref`] turns a decoded slice into an owned one without a copy.
    pub const fn bytes(&self) -> &Bytes {
        &self.bytes
    }
}

impl<R> fmt::Debug for Response<R> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Response(version {}, {} bytes)", self.version, self.bytes.len())
    }
}

async fn close_when_idle(open: Weak<Open>, timeout: Option<Duration>) {
    let Some(timeout) = timeout else {
        return pending().await;
    };
    let mut deadline = Instant::now() + timeout;
    loop {
        sleep_until(deadline).await;
        let Some(open) = open.upgrade() else {
            return;
        };
        let (usage, now) = (lock(&open.usage), Instant::now());
        let is_idle = usage.in_flight_count == 0;
        deadline = if is_idle { usage.last_response_at } else { now } + timeout;
        if is_idle && deadline <= now {
            return open.peer.close();
        }
    }
}

/// The name of an API in Java's messages, such as `LIST_OFFSETS`.
fn constant_name(key: ApiKey) -> String {
    let mut name = String::new();
    for character in key.name().chars() {
        if character.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(character.to_ascii_uppercase());
    }
    name
}
