//! Counts the connections and bytes of a listener, for Kafka's `socket-server-metrics` and a few
//! metrics of Klamm's own.

use super::client_software::ClientLibraries;
use super::families;
use super::gauges::{Growth, ratio};
use exposition::Exposition;
use net::framing::FrameError;
use net::request_context::ListenerName;
use net::server::{CloseReason, RequestSizes};
use net::sharded::Sharded;
use security::sasl::SaslError;
use std::sync::atomic::{AtomicU64, Ordering};

/// The length of the size prefix of each request. The request's reported size excludes the prefix.
const SIZE_BYTES: usize = 4;

#[derive(Debug, Default)]
pub(super) struct ListenerMetrics {
    opened: AtomicU64,
    /// The number of closed connections for each reason, in the order of [`CloseKind::ALL`].
    closed: [AtomicU64; CloseKind::ALL.len()],
    authenticated: AtomicU64,
    reauthenticated: AtomicU64,
    refused: AtomicU64,
    accept_failures: AtomicU64,
    bytes: Sharded<Bytes>,
    pub(super) libraries: ClientLibraries,
    /// The recent increase of the numbers of opened and closed connections, for the rate gauges.
    growth: Growth<2>,
}

#[derive(Debug, Default)]
struct Bytes {
    incoming: AtomicU64,
    outgoing: AtomicU64,
}

/// The reasons for closing a connection that the metrics and the log distinguish.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CloseKind {
    PeerClosed,
    ConnectionFailed,
    Malformed,
    Silent,
    Idle,
    SlowFrame,
    StalledWrite,
    Handler,
    Drained,
    AuthenticationFailed,
    ReauthenticationFailed,
    SessionExpired,
    UnfinishedHandshake,
}

impl ListenerMetrics {
    pub(super) fn count_opened(&self) {
        self.opened.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_closed(&self, kind: CloseKind) {
        // Use release ordering, so that a reader that sees this close also sees the matching open.
        // Otherwise the count of open connections could underflow.
        self.closed[kind as usize].fetch_add(1, Ordering::Release);
    }

    pub(super) fn count_authenticated(&self, is_renewal: bool) {
        let count = if is_renewal { &self.reauthenticated } else { &self.authenticated };
        count.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_refused(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_accept_failure(&self) {
        self.accept_failures.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_answer(&self, sizes: RequestSizes) {
        let request_bytes = (SIZE_BYTES + sizes.request_bytes) as u64;
        let bytes = self.bytes.own();
        bytes.incoming.fetch_add(request_bytes, Ordering::Relaxed);
        let response_bytes = sizes.response_bytes as u64;
        bytes.outgoing.fetch_add(response_bytes, Ordering::Relaxed);
    }

    pub(super) fn collect(
        &self,
        listener: &ListenerName,
        uptime_ms: u64,
        exposition: &mut Exposition,
    ) {
        let listener = [("listener", listener.as_str())];
        let mut closed_count = 0;
        for (kind, closed) in CloseKind::ALL.iter().zip(&self.closed) {
            let count = closed.load(Ordering::Acquire);
            closed_count += count;
            let labels = [listener[0], ("reason", kind.name())];
            exposition.sample(&families::CLOSES_BY_REASON, &labels, count);
        }
        let opened_count = self.opened.load(Ordering::Relaxed);
        let bytes = &self.bytes;
        let closed = |kind: CloseKind| self.closed[kind as usize].load(Ordering::Relaxed);
        for (family, value) in [
            (&families::CONNECTION_COUNT, opened_count - closed_count),
            (&families::CONNECTION_CREATIONS, opened_count),
            (&families::CONNECTION_CLOSES, closed_count),
            (&families::INCOMING_BYTES, bytes.sum(|bytes| &bytes.incoming)),
            (&families::OUTGOING_BYTES, bytes.sum(|bytes| &bytes.outgoing)),
            (&families::AUTHENTICATIONS, self.authenticated.load(Ordering::Relaxed)),
            (&families::REAUTHENTICATIONS, self.reauthenticated.load(Ordering::Relaxed)),
            (&families::FAILED_AUTHENTICATIONS, closed(CloseKind::AuthenticationFailed)),
            (&families::FAILED_REAUTHENTICATIONS, closed(CloseKind::ReauthenticationFailed)),
            (&families::EXPIRED_CONNECTIONS, closed(CloseKind::SessionExpired)),
            (&families::CONNECTIONS_REFUSED, self.refused.load(Ordering::Relaxed)),
            (&families::ACCEPT_FAILURES, self.accept_failures.load(Ordering::Relaxed)),
        ] {
            exposition.sample(family, &listener, value);
        }
        let grown = self.growth.until(uptime_ms, [opened_count as f64, closed_count as f64]);
        let [creation_rate, close_rate] = grown.by.map(|count| ratio(count, grown.seconds));
        exposition.sample(&families::CONNECTION_CREATION_RATE, &listener, creation_rate);
        exposition.sample(&families::CONNECTION_CLOSE_RATE, &listener, close_rate);
        self.libraries.collect(listener[0].1, opened_count - closed_count, exposition);
    }
}

impl CloseKind {
    const ALL: [Self; 13] = [
        Self::PeerClosed,
        Self::ConnectionFailed,
        Self::Malformed,
        Self::Silent,
        Self::Idle,
        Self::SlowFrame,
        Self::StalledWrite,
        Self::Handler,
        Self::Drained,
        Self::AuthenticationFailed,
        Self::ReauthenticationFailed,
        Self::SessionExpired,
        Self::UnfinishedHandshake,
    ];

    const fn name(self) -> &'static str {
        match self {
            Self::PeerClosed => "peer_closed",
            Self::ConnectionFailed => "connection_failed",
            Self::Malformed => "malformed",
            Self::Silent => "silent",
            Self::Idle => "idle",
            Self::SlowFrame => "slow_frame",
            Self::StalledWrite => "stalled_write",
            Self::Handler => "handler",
            Self::Drained => "drained",
            Self::AuthenticationFailed => "authentication_failed",
            Self::ReauthenticationFailed => "reauthentication_failed",
            Self::SessionExpired => "session_expired",
            Self::UnfinishedHandshake => "unfinished_handshake",
        }
    }
}

impl From<&CloseReason> for CloseKind {
    fn from(reason: &CloseReason) -> Self {
        match reason {
            CloseReason::PeerClosed => Self::PeerClosed,
            CloseReason::Frame(FrameError::Cut { .. } | FrameError::Io(_))
            | CloseReason::Write(_) => Self::ConnectionFailed,
            CloseReason::Frame(
                FrameError::NegativeSize(_)
                | FrameError::Empty
                | FrameError::TooLarge { .. }
                | FrameError::Tls,
            )
            | CloseReason::Header(_) => Self::Malformed,
            CloseReason::Silent => Self::Silent,
            CloseReason::Idle => Self::Idle,
            CloseReason::SlowFrame => Self::SlowFrame,
            CloseReason::StalledWrite => Self::StalledWrite,
            CloseReason::Handler(_) => Self::Handler,
            CloseReason::Drained => Self::Drained,
            // A health check connects and closes without a TLS handshake, so a network error must
            // not count as a failed authentication.
            CloseReason::Tls(error) if error.is_network_error() => Self::ConnectionFailed,
            CloseReason::Sasl { error: SaslError::SessionExpired, .. }
            | CloseReason::Revoked(_) => Self::SessionExpired,
            CloseReason::Sasl { is_renewal: true, .. } => Self::ReauthenticationFailed,
            CloseReason::Tls(_) | CloseReason::Sasl { .. } => Self::AuthenticationFailed,
            CloseReason::HandshakeTimeout | CloseReason::TooManyHandshakes => {
                Self::UnfinishedHandshake
            }
        }
    }
}
