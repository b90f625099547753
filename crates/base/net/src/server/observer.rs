//! The events of a server, for logs and metrics: it has no logger of its own.

use super::limits::Refusal;
use super::reply::ReplySummary;
use crate::framing::FrameError;
use crate::request_context::{ConnectionContext, HeaderError, ListenerName, RequestContext};
use crate::tls::TlsError;
use security::sasl::SaslError;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use thiserror::Error;
use tokio::time::Instant;

/// Receives events, and ignores them by default. Calls are made inline, so they have to be quick.
pub trait Observer: Send + Sync + 'static {
    fn connection_opened(&self, _connection: &ConnectionContext) {}

    /// A client has completed the TLS handshake and the SASL login that its listener requires.
    fn connection_authenticated(&self, _connection: &ConnectionContext, _is_renewal: bool) {}

    fn connection_closed(&self, _connection: &ConnectionContext, _reason: &CloseReason) {}

    fn connection_refused(&self, _listener: &ListenerName, _peer: SocketAddr, _refusal: Refusal) {}

    /// A connection waits because a limit is reached, and with it all that come after it.
    fn connection_waits(&self, _listener: &ListenerName, _peer: SocketAddr) {}

    /// No connection can be accepted for now, perhaps because no file descriptor is left.
    fn accept_failed(&self, _listener: &ListenerName, _error: &io::Error) {}

    /// A request has been answered; its answer is with the transport.
    fn request_answered(
        &self,
        _context: &RequestContext,
        _times: &RequestTimes,
        _sizes: RequestSizes,
        _summary: &ReplySummary,
    ) {
    }
}

/// The times of a request's steps, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestTimes {
    /// The last byte had come in.
    pub received_at: Instant,
    /// The handler began.
    pub started_at: Instant,
    /// The handler let the next request begin.
    pub handled_at: Instant,
    /// The answer was complete.
    pub completed_at: Instant,
    /// The answers before it had been sent.
    pub send_started_at: Instant,
    /// The answer had been sent.
    pub sent_at: Instant,
}

/// The sizes of a request and its answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestSizes {
    /// Without the size field.
    pub request_bytes: usize,
    /// With the size field; 0 without an answer.
    pub response_bytes: usize,
}

/// Reasons why a connection has ended.
#[derive(Debug, Error)]
pub enum CloseReason {
    #[error("the client closed the connection")]
    PeerClosed,
    /// The bytes are no frame, or the connection failed.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The frame is no request.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// Nothing was received at all (Kafka waits for `connections.max.idle.ms`).
    #[error("no request was received since the connection was opened")]
    Silent,
    /// No request for `connections.max.idle.ms`.
    #[error("idle timeout expired")]
    Idle,
    /// A frame has begun and comes in too slowly, or stopped.
    #[error("a request is arriving too slowly")]
    SlowFrame,
    /// The client does not take its answers.
    #[error("the client does not read its responses")]
    StalledWrite,
    #[error("send response: {0}")]
    Write(io::Error),
    /// The handler closed the connection.
    #[error("closed by the handler: {0}")]
    Handler(String),
    #[error("TLS handshake failed: {0}")]
    Tls(TlsError),
    #[error("SASL {}authentication failed: {error}", if *is_renewal { "re-" } else { "" })]
    Sasl { error: SaslError, is_renewal: bool },
    #[error("the client did not complete its TLS handshake or SASL login in time")]
    HandshakeTimeout,
    #[error("too many connections have not completed their TLS handshake or SASL login")]
    TooManyHandshakes,
    /// The server stops.
    #[error("the server is shutting down")]
    Drained,
}

impl RequestTimes {
    /// `RequestQueueTimeMs`: from received to started.
    pub fn queue(&self) -> Duration {
        self.started_at - self.received_at
    }

    /// `LocalTimeMs`: from started to handled.
    pub fn local(&self) -> Duration {
        self.handled_at - self.started_at
    }

    /// `RemoteTimeMs`: from handled to complete.
    pub fn remote(&self) -> Duration {
        self.completed_at - self.handled_at
    }

    /// `ResponseQueueTimeMs`: from complete to the answer's turn.
    pub fn response_queue(&self) -> Duration {
        self.send_started_at - self.completed_at
    }

    /// `ResponseSendTimeMs`: from its turn to sent.
    pub fn send(&self) -> Duration {
        self.sent_at - self.send_started_at
    }

    /// `TotalTimeMs`.
    pub fn total(&self) -> Duration {
        self.sent_at - self.received_at
    }
}
