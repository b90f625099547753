//! The server for one listener. It accepts connections within the configured limits, and passes
//! their requests to a service. On shutdown it drains, which means that it stops reading and lets
//! the requests in flight finish.
//!
//! The [`Service`] interprets the requests, and the [`Observer`] writes the logs and metrics.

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
mod revocation;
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
use std::convert::Infallible;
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
pub use revocation::Revocations;
pub use service::{Answer, Handled, Outcome, Request, Service};
pub use timeouts::TimeoutConfig;

/// The delay before accepting again after the operating system has failed to accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The maximum number of connections that a listener holds open for a delay after refusing them
/// because their IP address connects too fast. Beyond this number, such connections are closed
/// immediately.
const CLOSED_LATER_MAX: usize = 1000;

/// The settings of a listener.
#[derive(Debug, Clone)]
pub struct ServerConfig {
    pub listener: ListenerName,
    /// The maximum size of a request (`socket.request.max.bytes`).
    pub request_bytes_max: usize,
    /// The capacity of each connection's queue of unsent responses. While the queue is full, no
    /// further request is read. A value of 0 is treated as 1.
    pub in_flight_count_max: usize,
    /// The timeouts after which an idle or slow client is disconnected.
    pub timeouts: TimeoutConfig,
}

/// The settings and dependencies that a [`Server`] needs to start.
pub struct ServerParts {
    pub config: ServerConfig,
    /// The TLS and SASL settings, which are read again for each new connection and each SASL step.
    /// An update must not change the security protocol.
    pub security: watch::Receiver<ListenerSecurity>,
    /// The service that handles the requests.
    pub service: Arc<dyn Service>,
    /// The observer that receives connection and request events, for logs and metrics.
    pub observer: Arc<dyn Observer>,
    /// The memory budget to which requests in flight are charged.
    pub budget: FrameBudget,
    pub limits: ListenerLimits,
    /// The counter from which connection ids are drawn. All listeners of a node share the counter.
    pub connection_ids: Arc<AtomicU64>,
    pub timers: Timers,
    /// The runtime for TLS handshakes. If handshakes ran on the runtime that serves requests, the
    /// signature computations for a burst of new connections would delay all requests.
    pub tls_runtime: Handle,
    /// The runtime for connections that keep transferring large messages (see [`crate::bulk`]).
    /// This may be the runtime on which the server starts.
    pub bulk_runtime: Handle,
}

/// A running listener. Dropping this value does not stop the listener; call [`Self::drain`] to stop
/// it.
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
    /// Starts accepting connections from `acceptor`. The caller binds the address beforehand, so
    /// that a port conflict is detected before the rest of the node starts.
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
                bulk_runtime: parts.bulk_runtime,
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

    /// Stops accepting connections and reading requests, waits up to `timeout` for the requests in
    /// flight, and then closes all connections.
    pub async fn drain(self, timeout: Duration) {
        self.deadline.send_replace(Some(Instant::now() + timeout));
        self.drain.send_replace(true);
        // Ignore a join error. The task is canceled when the runtime shuts down, and then there is
        // nothing left to wait for.
        let _ = self.task.await;
        // A connection on the bulk runtime may still be finishing its last poll.
        self.drain.closed().await;
    }

    /// Returns the address on which the server listens.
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
        // Disconnect clients with blocked requests concurrently with the accept loop. The loop can
        // wait for a long time at a connection limit, and those clients may hold the permits that
        // the loop is waiting for.
        let shared = Arc::clone(&self.shared);
        let disconnecting = async {
            let mut stalls = shared.service.stalls()?;
            while stalls.changed().await.is_ok() {
                let limit = *stalls.borrow_and_update();
                shared.open.disconnect_blocked(limit);
            }
            None::<Infallible>
        };
        tokio::select! {
            biased;
            Some(_) = disconnecting => {}
            () = self.accept_until_drained(acceptor) => {}
        }
        let deadline = *drain_deadline.borrow();
        self.close_all(deadline.unwrap_or_else(Instant::now)).await;
    }

    async fn accept_until_drained(&mut self, acceptor: Box<dyn Acceptor>) {
        loop {
            let mut drain = self.drain.clone();
            tokio::select! {
                biased;
                () = is_set(&mut drain) => return,
                Some(_) = self.connections.join_next() => {}
                accepted = acceptor.accept() => match accepted {
                    Ok(connection) => self.open_in_turn(connection).await,
                    Err(error) => self.pause(&error).await,
                },
            }
        }
    }

    /// Waits until the limits of the listener and the node allow an accepted connection, and then
    /// serves the connection unless the limits of its IP address refuse it. The server accepts
    /// nothing meanwhile, so later connections wait in the listen backlog.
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

    /// Closes a refused connection after `pause`, or immediately if `CLOSED_LATER_MAX` connections
    /// are already waiting to be closed. The delay slows the client down, because a client that is
    /// disconnected immediately would reconnect immediately.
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
