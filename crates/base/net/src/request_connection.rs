//! A low-level client connection, which sends pipelined requests and matches the responses to them.
//! Brokers, tools and the simulation use this connection.
//!
//! The caller chooses the broker and the API versions, and reconnects after a failure.
//!
//! Invariant: responses arrive in the order of their requests, as Kafka's protocol guarantees. A
//! response that is out of order closes the connection.

use crate::address_attempts::{self, AttemptError};
use crate::frame_budget::FrameBudget;
use crate::framing::{FrameError, FrameReader, Progress};
use crate::timers::{Sleep, Timers};
use crate::tls::TlsError;
use crate::traffic::Traffic;
use crate::transport::{Address, Connection, Transport, WriteHalf};
use protocol::ApiKey;
use protocol::api_key::Request;
use protocol::generated::{RequestHeader, ResponseHeader};
use protocol::sync::lock;
use protocol::wire::{DecodeError, EncodeError, Message, Reader, Writer};
use std::collections::VecDeque;
use std::io;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWriteExt};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::task::AbortHandle;

/// The number of bytes of an incomplete response after which the callers of `progressed` are woken.
const PROGRESS_BYTES: usize = 16 << 10;

/// The settings of a [`RequestConnection`].
#[derive(Debug, Clone)]
pub struct RequestConnectionOptions {
    /// The client id to send in each request header.
    pub client_id: String,
    pub response_bytes_max: usize,
    /// The maximum number of requests that await a response. Further requests wait before they are
    /// sent. A value of 0 is treated as 1.
    pub in_flight_count_max: usize,
    /// The timeout for connecting to each IP address of the host. It does not cover the DNS lookup.
    /// The same timeout also applies separately to the TLS handshake, and to each ApiVersions and
    /// SASL request that sets up the connection.
    pub connect_timeout: Duration,
}

/// An open client connection that can have several requests in flight. Dropping the value closes
/// the connection.
#[derive(Debug)]
pub struct RequestConnection {
    client_id: String,
    timers: Timers,
    outgoing: mpsc::Sender<Outgoing>,
    /// The limit on requests in flight. Each request holds a permit until its response arrives.
    in_flight_permits: Arc<Semaphore>,
    next_correlation_id: AtomicI32,
    failure: Failure,
    progress: Arc<Notify>,
    task: AbortHandle,
    traffic: Option<Arc<Traffic>>,
}

/// An encoded request. The type is not generic, so the code that sends requests is compiled once
/// instead of once for each API.
pub struct RequestFrame {
    pub(crate) key: ApiKey,
    version: i16,
    correlation_id: i32,
    bytes: Vec<u8>,
}

/// A request that has been queued on the connection and awaits its response.
#[derive(Debug)]
pub struct PendingResponse {
    frame: oneshot::Receiver<Vec<u8>>,
    key: ApiKey,
    version: i16,
    timeout: Sleep,
    failure: Failure,
    traffic: Option<Arc<Traffic>>,
}

/// The error that ended a connection, if any.
#[derive(Debug, Clone, Default)]
struct Failure(Arc<OnceLock<RequestError>>);

/// The undecoded response to a request of type `R`. A decoded response borrows from these bytes.
#[derive(Debug)]
pub struct ResponseBytes<R = ()> {
    frame: Vec<u8>,
    body_position: usize,
    version: i16,
    request: PhantomData<fn() -> R>,
}

/// An error that prevented a request from getting a response.
#[derive(Debug, Clone, Error)]
pub enum RequestError {
    #[error("connect to {address}: {source}")]
    Connect { address: Address, source: Arc<io::Error> },
    #[error("TLS handshake with {address}: {source}")]
    Tls { address: Address, source: TlsError },
    #[error("write request: {0}")]
    Encode(#[from] EncodeError),
    #[error("read response: {0}")]
    Decode(#[from] DecodeError),
    /// The request timed out. The peer may still have executed the request. The timeout does not
    /// close the `RequestConnection`.
    #[error("wait for response of {0:?}: timed out")]
    TimedOut(ApiKey),
    /// The connection failed. The peer may still have executed the request.
    #[error("request over a connection that failed: {0}")]
    Failed(Arc<FrameError>),
    /// The connection was closed. The peer may still have executed the request.
    #[error("request over a connection that the peer closed")]
    Closed,
}

#[derive(Debug)]
struct Outgoing {
    frame: Vec<u8>,
    completion: Completion,
}

/// The event that completes a request: either its response arrives or, for a request without a
/// response, the request has been written.
#[derive(Debug)]
enum Completion {
    Response(Expected),
    Written(oneshot::Sender<()>),
}

#[derive(Debug)]
struct Expected {
    correlation_id: i32,
    answer: oneshot::Sender<Vec<u8>>,
    _permit: OwnedSemaphorePermit,
}

impl RequestConnection {
    /// Connects to the first IP address of the host that accepts the connection.
    ///
    /// # Errors
    /// Fails if the host cannot be resolved, or if no address accepts the connection within the
    /// timeout.
    pub async fn open(
        transport: &dyn Transport,
        address: &Address,
        options: RequestConnectionOptions,
        timers: &Timers,
    ) -> Result<Self, RequestError> {
        let candidates = Self::resolve(transport, address).await?;
        let timeout = options.connect_timeout;
        let attempt = |resolved| Self::connect(transport, address, resolved, timeout, timers);
        let connection = address_attempts::first_success(candidates, timers, attempt).await?;
        Ok(Self::start(connection, address, &options, timers, None))
    }

    /// Resolves the host of `address` to its IP addresses, and pairs each IP address with the port.
    pub(crate) async fn resolve(
        transport: &dyn Transport,
        address: &Address,
    ) -> Result<Vec<Address>, RequestError> {
        let resolved = address_attempts::resolve(transport, address).await;
        resolved.map_err(|it| RequestError::Connect { address: address.clone(), source: it.into() })
    }

    /// Connects to `resolved`, one of the IP addresses of `address`.
    pub(crate) async fn connect(
        transport: &dyn Transport,
        address: &Address,
        resolved: Address,
        timeout: Duration,
        timers: &Timers,
    ) -> Result<Connection, RequestError> {
        let connected = tokio::select! {
            biased;
            connected = transport.connect(&resolved) => connected,
            () = timers.sleep(timeout) => Err(io::ErrorKind::TimedOut.into()),
        };
        connected
            .map_err(|it| RequestError::Connect { address: address.clone(), source: it.into() })
    }

    /// Wraps an established connection to `address`, and spawns the task that writes requests and
    /// reads responses.
    pub(crate) fn start(
        connection: Connection,
        address: &Address,
        options: &RequestConnectionOptions,
        timers: &Timers,
        traffic: Option<Arc<Traffic>>,
    ) -> Self {
        let count_max = options.in_flight_count_max.clamp(1, Semaphore::MAX_PERMITS);
        let (outgoing, queue) = mpsc::channel(count_max);
        let failure = Failure::default();
        let bytes_max = options.response_bytes_max;
        let (address, progress) = (address.clone(), Arc::new(Notify::new()));
        let running = run(connection, address, queue, bytes_max, failure.clone(), progress.clone());
        let task = crate::spawn(running);
        Self {
            client_id: options.client_id.clone(),
            timers: timers.clone(),
            outgoing,
            in_flight_permits: Arc::new(Semaphore::new(count_max)),
            next_correlation_id: AtomicI32::new(0),
            failure,
            progress,
            task: task.abort_handle(),
            traffic,
        }
    }

    /// Sends a request, and waits up to `timeout` for the response.
    ///
    /// # Errors
    /// Fails if the request cannot be encoded, if the connection ends, or if the timeout expires.
    pub async fn send<'a, R: Request<'a>>(
        &self,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<ResponseBytes<R>, RequestError> {
        let frame = self.frame(version, request)?;
        self.enqueue(frame, timeout).await?.response().await.map(ResponseBytes::typed)
    }

    /// Queues a request behind all earlier requests. The timeout also covers the later wait for the
    /// response.
    ///
    /// # Errors
    /// Fails if the connection has ended, or if the timeout expires before the request is queued.
    pub(crate) async fn enqueue(
        &self,
        request: RequestFrame,
        timeout: Duration,
    ) -> Result<PendingResponse, RequestError> {
        let RequestFrame { key, version, correlation_id, bytes } = request;
        let (mut timeout, size) = (self.timers.sleep(timeout), bytes.len());
        let frame = tokio::select! {
            biased;
            queued = self.enqueue_frame(correlation_id, bytes) => queued?,
            () = &mut timeout => return Err(RequestError::TimedOut(key)),
        };
        let (failure, traffic) = (self.failure.clone(), self.traffic.clone());
        if let Some(traffic) = &traffic {
            traffic.requests.add(size);
        }
        Ok(PendingResponse { frame, key, version, timeout, failure, traffic })
    }

    async fn enqueue_frame(
        &self,
        correlation_id: i32,
        frame: Vec<u8>,
    ) -> Result<oneshot::Receiver<Vec<u8>>, RequestError> {
        let (answer, answered) = oneshot::channel();
        let permit = Arc::clone(&self.in_flight_permits).acquire_owned().await;
        let _permit = permit.expect("the semaphore is never closed");
        let completion = Completion::Response(Expected { correlation_id, answer, _permit });
        let sent = self.outgoing.send(Outgoing { frame, completion }).await;
        sent.map(|()| answered).map_err(|_| self.failure.error())
    }

    /// Sends a request that has no response, such as a Produce with `acks=0`. Waits until the
    /// request has been written, because dropping the connection would discard a request that is
    /// still queued.
    ///
    /// # Errors
    /// Fails if the request cannot be encoded, or if the connection ends before the request is
    /// written.
    pub async fn send_without_answer<'a, R: Request<'a>>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<(), RequestError> {
        let frame = self.frame(version, request)?.bytes;
        let (done, written) = oneshot::channel();
        let completion = Completion::Written(done);
        let queued = self.outgoing.send(Outgoing { frame, completion }).await;
        queued.map_err(|_| self.failure.error())?;
        written.await.map_err(|_| self.failure.error())
    }

    /// Closes the connection, which fails all requests in flight.
    pub fn close(&self) {
        self.task.abort();
    }

    pub fn is_closed(&self) -> bool {
        self.outgoing.is_closed()
    }

    /// Returns a future that completes when the connection has closed. The future does not keep the
    /// connection open.
    pub fn closed(&self) -> impl Future<Output = ()> + use<> {
        let outgoing = self.outgoing.clone();
        async move { outgoing.closed().await }
    }

    /// Waits for the next sign that a large response is still arriving. The connection signals each
    /// time it has read `PROGRESS_BYTES` more of an incomplete response.
    pub(crate) async fn progressed(&self) {
        self.progress.notified().await;
    }

    /// Encodes a request with its size and header, using this connection's client id and next
    /// correlation id.
    pub(crate) fn frame<'a, R: Request<'a>>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<RequestFrame, EncodeError> {
        let correlation_id = self.next_correlation_id.fetch_add(1, Ordering::Relaxed);
        let header = RequestHeader {
            request_api_key: R::KEY.id(),
            request_api_version: version,
            correlation_id,
            client_id: Some(self.client_id.as_str().into()),
        };
        let header_version = R::KEY.request_header_version(version);
        // Compute the size up front, because growing the buffer would copy the records of a large
        // request again.
        let size = 4 + header.size(header_version)? + request.size(version)?;
        let mut writer = Writer::from_buffer(Vec::with_capacity(size));
        writer.put_i32(0);
        header.encode(&mut writer, header_version)?;
        request.encode(&mut writer, version)?;
        let following = writer.size() - 4;
        let fits = i32::try_from(following).map_err(|_| EncodeError::TooLong(following))?;
        writer.patch_i32(0, fits);
        Ok(RequestFrame { key: R::KEY, version, correlation_id, bytes: writer.into_parts().0 })
    }
}

impl PendingResponse {
    /// Waits for the response.
    ///
    /// # Errors
    /// Fails if the request times out, the connection ends, or the response header is malformed.
    pub async fn response(self) -> Result<ResponseBytes, RequestError> {
        let Self { key, version, .. } = self;
        let frame = tokio::select! {
            biased;
            frame = self.frame => frame.map_err(|_| self.failure.error())?,
            () = self.timeout => return Err(RequestError::TimedOut(key)),
        };
        if let Some(traffic) = &self.traffic {
            traffic.responses.add(size_of::<i32>() + frame.len());
        }
        let mut reader = Reader::new(&frame);
        ResponseHeader::decode(&mut reader, key.response_header_version(version))?;
        let body_position = frame.len() - reader.remaining();
        Ok(ResponseBytes { frame, body_position, version, request: PhantomData })
    }
}

impl Failure {
    fn error(&self) -> RequestError {
        self.0.get().cloned().unwrap_or(RequestError::Closed)
    }

    /// Records the error that ended the connection. In TLS 1.3, a server rejects a client
    /// certificate only after the client has completed its handshake. The rejection therefore
    /// arrives as an I/O error, and is reported here as a TLS error.
    fn set(&self, address: Address, error: FrameError) {
        let tls = match &error {
            FrameError::Io(error) => error.get_ref().and_then(|it| it.downcast_ref::<TlsError>()),
            _ => None,
        };
        let tls = tls.filter(|tls| !tls.is_network_error()).cloned();
        self.0.get_or_init(|| match tls {
            Some(source) => RequestError::Tls { address, source },
            None => RequestError::Failed(Arc::new(error)),
        });
    }
}

impl AttemptError for RequestError {
    fn connect_error(&self) -> Option<&io::Error> {
        match self {
            Self::Connect { source, .. } => Some(source),
            _ => None,
        }
    }
}

impl Drop for RequestConnection {
    fn drop(&mut self) {
        self.close();
    }
}

impl ResponseBytes {
    /// Attaches the request type `R`, which determines how the response is decoded.
    pub(crate) fn typed<R>(self) -> ResponseBytes<R> {
        let (frame, body_position, version) = self.into_parts();
        ResponseBytes { frame, body_position, version, request: PhantomData }
    }
}

impl<R> ResponseBytes<R> {
    /// Returns the frame's bytes, the position of the response body in the frame, and the API
    /// version of the response.
    pub fn into_parts(self) -> (Vec<u8>, usize, i16) {
        (self.frame, self.body_position, self.version)
    }

    /// Returns the bytes after the response header.
    pub fn body(&self) -> &[u8] {
        &self.frame[self.body_position..]
    }

    /// Decodes the response.
    ///
    /// # Errors
    /// Fails if the body is not a valid response to `R`, or has trailing bytes.
    pub fn decode<'a, 'r>(&'r self) -> Result<R::Response<'r>, DecodeError>
    where
        R: Request<'a>,
    {
        let mut reader = Reader::new(self.body());
        let response = R::Response::decode(&mut reader, self.version)?;
        reader.expect_end()?;
        Ok(response)
    }
}

/// Writes requests and reads responses until either direction ends. This function owns the waiting
/// requests, so that it can record the failure before the requests are dropped and their callers
/// wake up.
async fn run(
    connection: Connection,
    address: Address,
    mut queue: mpsc::Receiver<Outgoing>,
    response_bytes_max: usize,
    failure: Failure,
    progress: Arc<Notify>,
) {
    let expected = Mutex::new(VecDeque::new());
    // Give the connection a private budget that fits the largest allowed response, so that reading
    // never waits for memory.
    let budget = FrameBudget::new(response_bytes_max);
    let mut frames = FrameReader::new(connection.reader, response_bytes_max, budget);
    let ended = tokio::select! {
        biased;
        ended = read(&mut frames, &expected, &progress) => ended,
        ended = write(connection.writer, &mut queue, &expected) => ended.map_err(FrameError::Io),
    };
    if let Err(error) = ended {
        failure.set(address, error);
    }
}

async fn write(
    mut writer: Box<dyn WriteHalf>,
    queue: &mut mpsc::Receiver<Outgoing>,
    expected: &Mutex<VecDeque<Expected>>,
) -> io::Result<()> {
    while let Some(outgoing) = queue.recv().await {
        let written = match outgoing.completion {
            Completion::Response(response) => {
                lock(expected).push_back(response);
                None
            }
            Completion::Written(written) => Some(written),
        };
        writer.write_all(&outgoing.frame).await?;
        writer.flush().await?;
        if let Some(written) = written {
            // Ignore a failed send, which only means that the caller has stopped waiting.
            let _ = written.send(());
        }
    }
    Ok(())
}

async fn read(
    frames: &mut FrameReader<Box<dyn AsyncRead + Send + Unpin>>,
    expected: &Mutex<VecDeque<Expected>>,
    progress: &Notify,
) -> Result<(), FrameError> {
    let mut arrived_bytes = 0;
    loop {
        frames.charge().await;
        let frame = match frames.read().await? {
            Progress::Bytes(count) => {
                arrived_bytes += count;
                if arrived_bytes >= PROGRESS_BYTES {
                    arrived_bytes = 0;
                    progress.notify_waiters();
                }
                continue;
            }
            Progress::Closed => return Ok(()),
            Progress::Frame(frame) => frame.into_bytes(),
        };
        arrived_bytes = 0;
        let correlation_id = frame.first_chunk().copied().map(i32::from_be_bytes);
        let next = lock(expected).pop_front();
        match next {
            Some(next) if Some(next.correlation_id) == correlation_id => {
                // Ignore a failed send, which only means that the caller has stopped waiting.
                let _ = next.answer.send(frame);
            }
            _ => {
                let message = "read response: it does not match the next request";
                return Err(io::Error::new(io::ErrorKind::InvalidData, message).into());
            }
        }
    }
}
