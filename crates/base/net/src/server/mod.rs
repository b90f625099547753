//! A listener: accepts connections within their limits, passes their requests to the service, and
//! drains.
//!
//! Not the job of this module: the meaning of requests ([`Service`]), and logs and metrics
//! ([`Observer`]).

mod answers;
mod blocked;
mod connection;
mod creation_rate;
mod flow;
mod handshakes;
mod limits;
mod observer;
mod output;
mod pipeline_window;
mod relay;
mod reply;
mod sasl;
mod security;
mod service;
mod timeouts;
mod tls_starts;

use crate::frame_budget::FrameBudget;
use crate::request_context::{
    ConnectionContext, ConnectionId, ListenerName, Principal, ServiceSlot,
};
use crate::timers::Timers;
use crate::transport::{Acceptor, Connection};
use blocked::OpenConnections;
use connection::{Shared, is_set};
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tls_starts::TlsStarts;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;

pub use self::security::{ListenerSecurity, SaslAcceptor};
pub use handshakes::TIMEOUT as HANDSHAKE_TIMEOUT;
pub use limits::{Allowance, AnyRate, ConnectionLimits, ConnectionRates, ListenerLimits, Refusal};
pub use observer::{CloseReason, Observer, RequestSizes, RequestTimes};
pub use relay::release_wakeups;
pub use reply::{Fetcher, Reply, ReplyError, ReplySummary};
pub use service::{Answer, Handled, Outcome, Request, Service};
pub use timeouts::TimeoutConfig;

/// Delay after the operating system could not accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The most connections that are kept open for a pause before they are closed; further ones are
/// closed at once.
const CLOSED_LATER_MAX: usize = 1000;

/// Settings of a listener.
#[derive(Debug, Clone)]
pub struct ServerConfig {
    pub listener: ListenerName,
    /// `socket.request.max.bytes`.
    pub request_bytes_max: usize,
    /// The most requests of a connection without an answer; at least 1.
    pub in_flight_count_max: usize,
    /// Timeouts for clients.
    pub timeouts: TimeoutConfig,
}

/// The parts that a listener works with.
pub struct ServerParts {
    pub config: ServerConfig,
    /// Read for each new connection and each SASL step. The security protocol must not change.
    pub security: watch::Receiver<ListenerSecurity>,
    /// Handles the requests.
    pub service: Arc<dyn Service>,
    /// Receives events.
    pub observer: Arc<dyn Observer>,
    /// Charged with requests in flight.
    pub budget: FrameBudget,
    pub limits: ListenerLimits,
    /// Source of connection ids, for all listeners of a process.
    pub connection_ids: Arc<AtomicU64>,
    pub timers: Timers,
    /// The runtime for TLS handshakes. On the runtime of the requests, a burst of new connections
    /// would queue its signatures ahead of all requests.
    pub tls_runtime: Handle,
}

/// A running listener. Dropping it does not stop it; [`Self::drain`] does.
#[derive(Debug)]
pub struct Server {
    local_address: SocketAddr,
    drain: watch::Sender<bool>,
    deadline: watch::Sender<Option<Instant>>,
    task: JoinHandle<()>,
}

struct Accepting {
    shared: Arc<Shared>,
    limits: ListenerLimits,
    connection_ids: Arc<AtomicU64>,
    drain: watch::Receiver<bool>,
    connections: JoinSet<()>,
    closed_later: Arc<Semaphore>,
}

impl Server {
    /// Starts to accept connections. The address was bound before, so that a conflict is known
    /// before anything else starts.
    pub fn start(acceptor: Box<dyn Acceptor>, parts: ServerParts) -> Self {
        let (drain, draining) = watch::channel(false);
        let (deadline, drain_deadline) = watch::channel(None);
        let local_address = acceptor.local_address();
        let accepting = Accepting {
            shared: Arc::new(Shared {
                config: parts.config,
                security: parts.security,
                handshakes: parts.limits.handshakes(),
                service: parts.service,
                observer: parts.observer,
                budget: parts.budget,
                timers: parts.timers,
                tls_starts: TlsStarts::new(&parts.tls_runtime),
                tls_runtime: parts.tls_runtime,
                open: OpenConnections::default(),
            }),
            limits: parts.limits,
            connection_ids: parts.connection_ids,
            drain: draining,
            connections: JoinSet::new(),
            closed_later: Arc::new(Semaphore::new(CLOSED_LATER_MAX)),
        };
        Self {
            local_address,
            drain,
            deadline,
            task: crate::spawn(accepting.run(acceptor, drain_deadline)),
        }
    }

    /// Stops accepting and reading, waits for requests in flight for at most `timeout`, and closes
    /// all connections.
    pub async fn drain(self, timeout: Duration) {
        self.deadline.send_replace(Some(Instant::now() + timeout));
        self.drain.send_replace(true);
        // It fails when the runtime shuts down, and then there is nothing left to wait for.
        let _ = self.task.await;
    }

    /// The bound address.
    pub const fn local_address(&self) -> SocketAddr {
        self.local_address
    }
}

impl Accepting {
    async fn run(
        mut self,
        acceptor: Box<dyn Acceptor>,
        drain_deadline: watch::Receiver<Option<Instant>>,
    ) {
        let mut stalls = self.shared.service.stalls();
        loop {
            let mut drain = self.drain.clone();
            let stall = async {
                let stalls = stalls.as_mut()?;
                stalls.changed().await.ok().map(|()| *stalls.borrow_and_update())
            };
            tokio::select! {
                biased;
                () = is_set(&mut drain) => break,
                Some(_) = self.connections.join_next() => {}
                Some(limit) = stall => self.shared.open.disconnect_blocked(limit),
                accepted = acceptor.accept() => match accepted {
                    Ok(connection) => self.open_in_turn(connection).await,
                    Err(error) => self.pause(&error).await,
                },
            }
        }
        drop(acceptor);
        let deadline = *drain_deadline.borrow();
        self.close_all(deadline.unwrap_or_else(Instant::now)).await;
    }

    /// A connection above a limit waits unread, and others wait in the backlog.
    async fn open_in_turn(&mut self, connection: Connection) {
        let pause = self.limits.rate_delay(Instant::now());
        let (limits, shared) = (&self.limits, &self.shared);
        let permit = async {
            if !pause.is_zero() {
                shared.timers.sleep(pause).await;
            }
            if limits.are_reached() {
                let listener = &shared.config.listener;
                shared.observer.connection_waits(listener, connection.peer);
            }
            limits.accept_permit().await
        };
        let permit = tokio::select! {
            biased;
            () = is_set(&mut self.drain) => return,
            permit = permit => permit,
        };
        self.open(connection, permit);
    }

    fn open(&mut self, connection: Connection, permit: limits::AcceptPermit) {
        let shared = Arc::clone(&self.shared);
        let peer = connection.peer;
        let permit = match self.limits.admit(permit, peer.ip()) {
            Ok(permit) => permit,
            Err(refusal) => {
                let listener = &shared.config.listener;
                shared.observer.connection_refused(listener, peer, refusal);
                if let Refusal::TooFast { pause, .. } = refusal {
                    self.close_later(connection, pause);
                }
                return;
            }
        };
        let context = Arc::new(ConnectionContext {
            id: ConnectionId(self.connection_ids.fetch_add(1, Ordering::Relaxed)),
            listener: shared.config.listener.clone(),
            peer,
            principal: Principal::anonymous(),
            software: OnceLock::new(),
            slot: ServiceSlot::default(),
        });
        let drain = self.drain.clone();
        self.connections.spawn(async move {
            shared.observer.connection_opened(&context);
            let reason = connection::serve(&shared, Arc::clone(&context), connection, drain).await;
            shared.open.remove(context.id);
            drop(permit);
            shared.observer.connection_closed(&context, &reason);
        });
    }

    /// Closes a connection after a pause: a client whose connection is closed at once comes back at
    /// once.
    fn close_later(&mut self, connection: Connection, pause: Duration) {
        let Ok(permit) = Arc::clone(&self.closed_later).try_acquire_owned() else {
            return;
        };
        let shared = Arc::clone(&self.shared);
        let mut drain = self.drain.clone();
        self.connections.spawn(async move {
            tokio::select! {
                biased;
                () = is_set(&mut drain) => {}
                () = shared.timers.sleep(pause) => {}
            }
            drop((connection, permit));
        });
    }

    async fn pause(&mut self, error: &io::Error) {
        let listener = &self.shared.config.listener;
        self.shared.observer.accept_failed(listener, error);
        tokio::select! {
            biased;
            () = is_set(&mut self.drain) => {}
            () = self.shared.timers.sleep(ACCEPT_PAUSE) => {}
        }
    }

    async fn close_all(&mut self, deadline: Instant) {
        let mut out_of_time = std::pin::pin!(self.shared.timers.sleep_until(deadline));
        loop {
            tokio::select! {
                biased;
                closed = self.connections.join_next() => if closed.is_none() {
                    return;
                },
                () = &mut out_of_time => break,
            }
        }
        self.connections.shutdown().await;
    }
}
