//! Defines the events that a server reports to an [`Observer`]. The server itself writes no logs
//! and keeps no metrics.

use super::limits::Refusal;
use super::reply::ReplySummary;
use crate::framing::FrameError;
use crate::request_context::{ConnectionContext, HeaderError, ListenerName, RequestContext};
use crate::tls::TlsError;
use security::Principal;
use security::sasl::SaslError;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use thiserror::Error;
use tokio::time::Instant;

/// A receiver of server events, for logs and metrics. Every method does nothing by default. The
/// server calls the methods inline, so they must return quickly.
pub trait Observer: Send + Sync + 'static {
    fn connection_opened(&self, _connection: &ConnectionContext) {}

    /// Reports that a client has completed the TLS handshake and the SASL login that its listener
    /// requires. A `PLAINTEXT` listener never calls this method. `_is_renewal` is true for a
    /// re-authentication.
    fn connection_authenticated(&self, _connection: &ConnectionContext, _is_renewal: bool) {}

    fn connection_closed(&self, _connection: &ConnectionContext, _reason: &CloseReason) {}

    fn connection_refused(&self, _listener: &ListenerName, _peer: SocketAddr, _refusal: Refusal) {}

    /// Reports that a new connection must wait because the listener or the node is at its
    /// connection limit. All later connections wait behind this connection.
    fn connection_waits(&self, _listener: &ListenerName, _peer: SocketAddr) {}

    /// Reports that the operating system failed to accept a connection, for example because the
    /// process is out of file descriptors.
    fn accept_failed(&self, _listener: &ListenerName, _error: &io::Error) {}

    /// Reports that a request has finished, and that its response, if any, has been written to the
    /// transport.
    fn request_answered(
        &self,
        _context: &RequestContext,
        _times: &RequestTimes,
        _sizes: RequestSizes,
        _summary: &ReplySummary,
    ) {
    }
}

/// The times at which a request reached each stage of processing, in chronological order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestTimes {
    /// The time at which the last byte of the request was received.
    pub received_at: Instant,
    /// The time at which the handler started.
    pub started_at: Instant,
    /// The time at which the handler returned, with either a complete or a delayed response.
    pub handled_at: Instant,
    /// The time at which the response was complete.
    pub completed_at: Instant,
    /// The time at which the connection started to write the response, after all earlier responses.
    pub send_started_at: Instant,
    /// The time at which the response had been flushed to the transport.
    pub sent_at: Instant,
}

/// The sizes of a request and its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestSizes {
    /// The size of the request, excluding the 4-byte size field.
    pub request_bytes: usize,
    /// The size of the response, including the 4-byte size field, or 0 if the request has no
    /// response.
    pub response_bytes: usize,
}

/// The reason why a server connection was closed.
#[derive(Debug, Error)]
pub enum CloseReason {
    #[error("the client closed the connection")]
    PeerClosed,
    /// The client sent bytes that are not a valid frame, or reading from the connection failed.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// A frame does not start with a valid request header.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// The client sent nothing at all within the timeout for the first byte. Kafka would wait for
    /// `connections.max.idle.ms` instead.
    #[error("no request was received since the connection was opened")]
    Silent,
    /// The client was idle for `connections.max.idle.ms`, or its next request waited that long for
    /// the responses to its earlier requests.
    #[error("idle timeout expired")]
    Idle,
    /// The client started to send a frame, but the rest arrived too slowly or not at all.
    #[error("a request is arriving too slowly")]
    SlowFrame,
    /// Writing a response made no progress within the idle timeout, usually because the client has
    /// stopped reading.
    #[error("the client does not read its responses")]
    StalledWrite,
    #[error("send response: {0}")]
    Write(io::Error),
    /// A request handler closed the connection, for the given reason.
    #[error("closed by the handler: {0}")]
    Handler(String),
    #[error("TLS handshake failed: {0}")]
    Tls(TlsError),
    #[error("SASL {}authentication failed: {error}", if *is_renewal { "re-" } else { "" })]
    Sasl { error: SaslError, is_renewal: bool },
    #[error("the credential with which {0} has logged in was deleted")]
    Revoked(Principal),
    #[error("the client did not complete its TLS handshake or SASL login in time")]
    HandshakeTimeout,
    #[error("too many connections have not completed their TLS handshake or SASL login")]
    TooManyHandshakes,
    /// The server is shutting down.
    #[error("the server is shutting down")]
    Drained,
}

impl RequestTimes {
    /// Returns the time from receiving the request to starting its handler (Kafka's
    /// `RequestQueueTimeMs`).
    pub fn queue(&self) -> Duration {
        self.started_at - self.received_at
    }

    /// Returns the time for which the handler ran (Kafka's `LocalTimeMs`).
    pub fn local(&self) -> Duration {
        self.handled_at - self.started_at
    }

    /// Returns the time from the handler's return until the response was complete, such as the wait
    /// for replication (Kafka's `RemoteTimeMs`).
    pub fn remote(&self) -> Duration {
        self.completed_at - self.handled_at
    }

    /// Returns the time for which the complete response waited before the connection started to
    /// write it (Kafka's `ResponseQueueTimeMs`).
    pub fn response_queue(&self) -> Duration {
        self.send_started_at - self.completed_at
    }

    /// Returns the time that it took to write and flush the response (Kafka's
    /// `ResponseSendTimeMs`).
    pub fn send(&self) -> Duration {
        self.sent_at - self.send_started_at
    }

    /// Returns the time from receiving the request until the response was sent (Kafka's
    /// `TotalTimeMs`).
    pub fn total(&self) -> Duration {
        self.sent_at - self.received_at
    }
}
