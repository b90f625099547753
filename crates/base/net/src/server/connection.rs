//! Serves one client connection. This module reads the requests and starts their handlers in order,
//! and the `answers` module writes the responses.
//!
//! Invariants:
//! - At most `in_flight_count_max` responses are queued. While the queue is full, nothing is read.
//! - A request starts only after the previous response is complete. The exception is consecutive
//!   requests of a pipelined API, which may start while the `pipeline_window` has room.
//! - While a delayed response keeps every later request from starting, only the size field of the
//!   next frame is read. A request that is queued behind a long poll therefore holds no memory from
//!   the frame budget.
//! - While a frame waits for memory from the frame budget, nothing is read from its connection, and
//!   the wait does not count toward the client's read timeouts.
//! - A handler that has started runs until it returns, even if the client disconnects, unless the
//!   server's shutdown times out. The future of a delayed response can be dropped unfinished.
//! - The TLS handshake runs in a separate task, so a slow client delays no other client.
//! - On a SASL listener, every frame passes through the authenticator before it reaches the
//!   service. Until the login is complete, frames have a separate size limit and budget.
//! - Once the credential of the login is deleted, no further request starts, and delayed responses
//!   are dropped.

use super::ServerConfig;
use super::answers::{self, Pending, Stage};
use super::blocked::OpenConnections;
use super::flow::Flow;
use super::handshakes::{Handshake, Handshakes};
use super::observer::{CloseReason, Observer};
use super::relay::{self, Relay};
use super::revocation::Revocation;
use super::sasl::{Sasl, Step};
use super::security::ListenerSecurity;
use super::service::{Answer, Handled, Outcome, Request, Service};
use super::timeouts::Timeouts;
use super::tls_starts::{Source, TlsStarts};
use crate::frame_budget::FrameBudget;
use crate::framing::{Frame, FrameReader, Progress};
use crate::request_context::{ConnectionContext, RequestContext};
use crate::timers::{Sleep, Timers};
use crate::tls::TlsAcceptor;
use crate::transport::Connection;
use crate::when_woken::WhenWoken;
use protocol::ApiKey;
use security::Principal;
use security::sasl::SaslError;
use security::tls::PrincipalMapping;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The maximum size of a request for which the first two connections that its handler wakes are run
/// on the handler's thread (see the `relay` module). A larger request tends to complete larger
/// responses, which are faster to send from separate threads.
const RELAYED_BYTES_MAX: usize = 32 << 10;

/// The state that all connections of a listener share.
pub(super) struct Shared {
    pub(super) config: ServerConfig,
    pub(super) security: watch::Receiver<ListenerSecurity>,
    pub(super) handshakes: Arc<Handshakes>,
    pub(super) service: Arc<dyn Service>,
    pub(super) observer: Arc<dyn Observer>,
    pub(super) budget: FrameBudget,
    pub(super) timers: Timers,
    pub(super) tls_runtime: Handle,
    pub(super) bulk_runtime: Handle,
    pub(super) tls_starts: TlsStarts,
    pub(super) open: OpenConnections,
}

struct Incoming {
    shared: Arc<Shared>,
    context: Arc<ConnectionContext>,
    /// The client id of the most recent request.
    client_id: Option<Arc<str>>,
    frames: FrameReader<Source>,
    flow: Arc<Flow>,
    timeouts: Timeouts,
    alarm: Sleep,
    /// The API of the most recently started request if that API is pipelined, and otherwise `None`.
    pipelined_api: Option<ApiKey>,
    sasl: Option<Box<Sasl>>,
    /// The connection's entry among the node's unfinished handshakes. It is held until the first
    /// SASL login is complete.
    handshake: Option<Handshake>,
}

/// The reason why a connection stopped reading requests.
enum End {
    /// The reading side ends the connection for this reason. The writing side still sends the
    /// queued responses, but stops at the first incomplete response unless the reason is a server
    /// shutdown.
    Reason(CloseReason),
    /// The writing side ended first, so its result determines the close reason.
    AnswersEnded,
}

pub(super) async fn serve(
    shared: &Arc<Shared>,
    context: Arc<ConnectionContext>,
    connection: Connection,
    drain: watch::Receiver<bool>,
) -> CloseReason {
    let security = shared.security.borrow().clone();
    if security.tls.is_none() && security.sasl.is_none() {
        return serve_requests(shared, context, connection, None, drain).await;
    }
    // Box the large future for TLS and SASL, so that plaintext connections do not pay for its
    // memory.
    Box::pin(serve_secured(shared, security, context, connection, drain)).await
}

async fn serve_secured(
    shared: &Arc<Shared>,
    security: ListenerSecurity,
    mut context: Arc<ConnectionContext>,
    mut connection: Connection,
    mut drain: watch::Receiver<bool>,
) -> CloseReason {
    let (handshake, aborted) =
        shared.handshakes.begin(context.peer.ip(), context.id, &shared.timers);
    let served = async move {
        let mut handshake = Some(handshake);
        if let Some(tls) = security.tls {
            let mapping = security.sasl.is_none().then_some(security.principal_mapping);
            let accepted = tokio::select! {
                biased;
                () = is_set(&mut drain) => return CloseReason::Drained,
                accepted = accept_tls(shared, tls, mapping, connection) => accepted,
            };
            let principal;
            (connection, principal) = match accepted {
                Ok(accepted) => accepted,
                Err(reason) => return reason,
            };
            if security.sasl.is_none() {
                (handshake, context) = (None, context.with_principal(principal));
                shared.observer.connection_authenticated(&context, false);
            }
        }
        serve_requests(shared, context, connection, handshake, drain).await
    };
    tokio::select! {
        biased;
        reason = served => reason,
        reason = aborted => reason,
    }
}

/// Runs the TLS handshake as a task on the separate runtime for handshakes. Dropping the future
/// aborts the handshake.
async fn accept_tls(
    shared: &Arc<Shared>,
    tls: TlsAcceptor,
    mapping: Option<Arc<PrincipalMapping>>,
    connection: Connection,
) -> Result<(Connection, Principal), CloseReason> {
    let (mut task, listener) = (JoinSet::new(), Arc::clone(shared));
    let handshake = async move {
        let reader = listener.tls_starts.wait_for_turn(connection.reader).await;
        let connection = Connection { reader, ..connection };
        tls.accept(connection, mapping.as_deref(), &listener.timers).await
    };
    task.spawn_on(handshake, &shared.tls_runtime);
    match task.join_next().await {
        Some(Ok(accepted)) => accepted.map_err(CloseReason::Tls),
        // The handshake task did not finish, which normally means that its runtime has shut down.
        _ => Err(CloseReason::Drained),
    }
}

async fn serve_requests(
    shared: &Arc<Shared>,
    context: Arc<ConnectionContext>,
    connection: Connection,
    handshake: Option<Handshake>,
    drain: watch::Receiver<bool>,
) -> CloseReason {
    // The queue holds boxes to save memory, because a tokio channel allocates room for 32 items at
    // a time.
    let (queue, pending) = mpsc::channel(shared.config.in_flight_count_max.max(1));
    let socket = connection.writer.socket();
    let writer = Arc::new(Mutex::new(connection.writer));
    let flow = Arc::new(Flow::new(Arc::clone(&writer)));
    shared.open.insert(context.id, &flow);
    let now = Instant::now();
    let timeouts = Timeouts::new(shared.config.timeouts.clone(), now);
    let sasl = Sasl::new(&shared.security, &shared.handshakes.blocking);
    let (size_max, budget) = match &sasl {
        Some(sasl) => (sasl.frame_bytes_max(), &shared.handshakes.budget),
        None => (shared.config.request_bytes_max, &shared.budget),
    };
    let mut incoming = Incoming {
        frames: FrameReader::new(connection.reader, size_max, budget.clone()),
        alarm: shared.timers.sleep_until(timeouts.deadline()),
        flow: Arc::clone(&flow),
        shared: Arc::clone(shared),
        context,
        client_id: None,
        timeouts,
        pipelined_api: None,
        sasl,
        handshake,
    };
    let (listener, volume) = (Arc::clone(shared), Arc::clone(&flow.volume));
    let served = Box::pin(async move {
        // `Server::drain` waits for all receivers, and thereby for this future on any runtime.
        let _running = drain.clone();
        let reading = pin!(async {
            let end = incoming.run(queue, drain).await;
            drop(incoming);
            if !matches!(end, End::Reason(CloseReason::Drained)) {
                flow.end_reading();
            }
            end
        });
        let writing = pin!(answers::write(&listener, writer, pending, &flow));
        // Poll the reading side before the writing side, so that the writer sees newly queued
        // responses in the same poll and needs no wakeup.
        let both = pin!(async { tokio::join!(biased; WhenWoken::new(reading), writing) });
        match Relay::new(&flow.volume).run(both).await {
            (End::Reason(reason), _) => reason,
            (End::AnswersEnded, written) => written.err().unwrap_or(CloseReason::PeerClosed),
        }
    });
    crate::bulk::run(served, socket, &volume, &shared.bulk_runtime)
        .await
        .unwrap_or(CloseReason::Drained)
}

impl Incoming {
    async fn run(
        &mut self,
        queue: mpsc::Sender<Box<Pending>>,
        mut drain: watch::Receiver<bool>,
    ) -> End {
        let ended = pin!(async {
            tokio::select! {
                biased;
                () = is_set(&mut drain) => End::Reason(CloseReason::Drained),
                () = queue.closed() => End::AnswersEnded,
            }
        });
        let (mut ended, mut revocation) = (WhenWoken::new(ended), Revocation::default());
        loop {
            if let Some(latest) = self.sasl.as_mut().and_then(|sasl| sasl.revocation.take()) {
                revocation = latest;
            }
            let permit = tokio::select! {
                biased;
                end = &mut ended => return end,
                reason = revocation.wait() => return End::Reason(reason),
                permit = queue.reserve() => permit,
            };
            let Ok(permit) = permit else {
                return End::AnswersEnded;
            };
            let frame = tokio::select! {
                biased;
                end = &mut ended => Err(end),
                reason = revocation.wait() => Err(End::Reason(reason)),
                frame = self.next_frame() => frame,
            };
            let frame = match frame {
                Ok(frame) => frame,
                Err(end) => return self.refusal().unwrap_or(end),
            };
            if let Some(sasl) = self.sasl.as_mut().filter(|sasl| sasl.expects_bare_token()) {
                let step = Box::pin(sasl.bare_token(frame.bytes())).await;
                let context = RequestContext::of_bare_token(&self.context, Instant::now());
                match Box::pin(self.finish_step(step, context, frame, permit)).await {
                    Ok(()) => continue,
                    Err(reason) => return End::Reason(reason),
                }
            }
            let request = match self.next_to_start(frame, &queue, &mut revocation).await {
                Ok(request) => request,
                Err(end) => return end,
            };
            if let Some(sasl) = &mut self.sasl
                && let Some(step) = sasl.intercept(&request).await
            {
                match Box::pin(self.finish_step(step, request.context, request.frame, permit)).await
                {
                    Ok(()) => continue,
                    Err(reason) => return End::Reason(reason),
                }
            }
            let pending = handle(&self.shared, &self.flow, request).await;
            let cause = pending.close_cause().map(str::to_owned);
            permit.send(Box::new(pending));
            if let Some(cause) = cause {
                return End::Reason(CloseReason::Handler(cause));
            }
        }
    }

    /// Applies the outcome of one step of the SASL exchange, and queues the step's response. A
    /// failed authentication is reported only after a delay, which slows down password guessing.
    async fn finish_step(
        &mut self,
        Step { reply, outcome }: Step,
        context: RequestContext,
        frame: Frame,
        permit: mpsc::Permit<'_, Box<Pending>>,
    ) -> Result<(), CloseReason> {
        let (started_at, request_bytes) = (Instant::now(), frame.bytes().len());
        drop(frame);
        let is_renewal = self.handshake.is_none();
        match (&outcome, &self.sasl) {
            (Ok(Some(principal)), _) => self.on_login(principal),
            (Ok(None) | Err(SaslError::SessionExpired), _) | (Err(_), None) => {}
            (Err(_), Some(sasl)) => self.shared.timers.sleep(sasl.failure_delay()).await,
        }
        if let Some(reply) = reply {
            let handled_at = Instant::now();
            self.flow.begin_request(handled_at);
            let stage = Stage::Done(Answer::from(reply), handled_at);
            permit.send(Pending { context, request_bytes, started_at, handled_at, stage }.into());
        }
        outcome.map(drop).map_err(|error| CloseReason::Sasl { error, is_renewal })
    }

    /// Returns a SASL failure as the close reason if the server has rejected the client's OAuth
    /// token and the client has not acknowledged the rejection. Some clients just disconnect then,
    /// and the rejection is more useful in the log than the disconnect.
    fn refusal(&self) -> Option<End> {
        let (error, is_renewal) = (self.sasl.as_ref()?.refusal()?, self.handshake.is_none());
        Some(End::Reason(CloseReason::Sasl { error, is_renewal }))
    }

    fn on_login(&mut self, principal: &Principal) {
        let is_renewal = self.handshake.take().is_none();
        if !is_renewal {
            let Shared { config, budget, .. } = &*self.shared;
            self.frames.set_limits(config.request_bytes_max, budget.clone());
        }
        // Update the principal on the first login. Also update it if a re-authentication switched
        // between a password and a delegation token, because the principal records which was used.
        let was_token = self.context.principal.is_token_authenticated();
        if !is_renewal || principal.is_token_authenticated() != was_token {
            self.context = self.context.with_principal(principal.clone());
        }
        self.shared.observer.connection_authenticated(&self.context, is_renewal);
    }

    /// Reads the next complete frame. The read timeouts do not apply while the client is throttled,
    /// or while the connection waits for earlier responses or for the memory budget.
    async fn next_frame(&mut self) -> Result<Frame, End> {
        loop {
            if let Some(until) = self.flow.take_mute() {
                self.shared.timers.sleep_until(until).await;
                self.timeouts.restart(until);
            } else if self.frames.needs_charge() {
                self.charge().await?;
            } else if let Some(frame) = self.read().await? {
                return Ok(frame);
            }
        }
    }

    /// Waits for earlier responses if the next request may not start yet. Otherwise waits until the
    /// memory budget has room for more of the frame, or until the client is found to be throttled.
    async fn charge(&mut self) -> Result<(), End> {
        let is_pipelined = self.pipelined_api.is_some();
        if !self.flow.may_start(is_pipelined) {
            return wait_for_turn(&self.shared, &self.flow, is_pipelined).await;
        }
        if let Some(start) = self.frames.announced_start().filter(|_| self.handshake.is_none()) {
            let share = self.shared.service.share(start);
            self.frames.charge_on(share);
        }
        tokio::select! {
            biased;
            () = self.flow.muted() => {}
            () = self.frames.charge() => self.timeouts.restart(Instant::now()),
        }
        Ok(())
    }

    /// Performs one read, and returns the frame if the read completed it. Returns `None` without
    /// reading if the client is throttled. Fails if the client has disconnected, has sent an
    /// invalid frame or has exceeded a timeout.
    async fn read(&mut self) -> Result<Option<Frame>, End> {
        let alarm = async {
            if self.alarm.deadline() > self.timeouts.deadline() {
                self.alarm.reset(self.timeouts.deadline());
            }
            (&mut self.alarm).await;
        };
        let progress = tokio::select! {
            biased;
            () = self.flow.muted() => return Ok(None),
            progress = self.frames.read() => progress,
            () = alarm => return self.check_timeouts().map(|()| None),
        };
        match progress.map_err(|error| End::Reason(error.into()))? {
            Progress::Bytes(count) => {
                self.timeouts.on_bytes(count, Instant::now());
                Ok(None)
            }
            Progress::Frame(frame) => {
                self.timeouts.on_frame(Instant::now());
                Ok(Some(frame))
            }
            Progress::Closed => Err(End::Reason(CloseReason::PeerClosed)),
        }
    }

    /// Decodes the header of a request, and waits until the earlier requests on the connection
    /// allow the request to start.
    async fn next_to_start(
        &mut self,
        frame: Frame,
        queue: &mpsc::Sender<Box<Pending>>,
        revocation: &mut Revocation,
    ) -> Result<Request, End> {
        let received_at = self.timeouts.last_progress_at();
        let header =
            RequestContext::read(&self.context, &mut self.client_id, frame.bytes(), received_at);
        let (context, body_position) = header.map_err(|error| End::Reason(error.into()))?;
        let api_key = context.api_key;
        let is_pipelined = self.pipelined_api == Some(api_key);
        if !self.flow.may_start(is_pipelined) {
            tokio::select! {
                biased;
                () = queue.closed() => return Err(End::AnswersEnded),
                reason = revocation.wait() => return Err(End::Reason(reason)),
                turn = wait_for_turn(&self.shared, &self.flow, is_pipelined) => turn?,
            }
        }
        self.pipelined_api = self.shared.service.is_pipelined(api_key).then_some(api_key);
        Ok(Request { context, frame, body_position })
    }

    fn check_timeouts(&mut self) -> Result<(), End> {
        let in_flight = self.flow.has_requests();
        self.timeouts.on_answer(self.flow.last_answer_at());
        if let Some(reason) = self.timeouts.expired(Instant::now(), in_flight) {
            return Err(End::Reason(reason));
        }
        self.alarm.reset(self.timeouts.deadline());
        Ok(())
    }
}

/// Waits until the earlier requests allow the next request to start. Nothing is read meanwhile, so
/// a disconnect would go unnoticed. The idle timeout therefore limits the wait, as it does for
/// Kafka's muted connections.
async fn wait_for_turn(shared: &Shared, flow: &Flow, is_pipelined: bool) -> Result<(), End> {
    let timeout = shared.config.timeouts.idle;
    tokio::select! {
        biased;
        () = flow.turn(is_pipelined) => Ok(()),
        () = shared.timers.sleep(timeout) => Err(End::Reason(CloseReason::Idle)),
    }
}

/// Runs the handler of a request, and returns the entry for the response queue.
async fn handle(shared: &Shared, flow: &Flow, request: Request) -> Pending {
    let (context, request_bytes) = (request.context.clone(), request.frame.bytes().len());
    let started_at = Instant::now();
    flow.begin_request(started_at);
    let mut handler = Arc::clone(&shared.service).call(request);
    let handled = if request_bytes <= RELAYED_BYTES_MAX {
        poll_fn(|context| relay::pair_wakeups(|| handler.as_mut().poll(context))).await
    } else {
        handler.await
    };
    let handled_at = Instant::now();
    let stage = match handled {
        Handled::Done(answer) => {
            if answer.throttle > Duration::ZERO {
                flow.mute_until(handled_at + answer.throttle);
            }
            Stage::Done(answer, handled_at)
        }
        Handled::Later(rest) => {
            flow.begin_wait(request_bytes, handled_at);
            Stage::Later(rest)
        }
    };
    Pending { context, request_bytes, started_at, handled_at, stage }
}

/// Waits until the flag is true. Never completes if the sender is dropped while the flag is false.
pub(super) async fn is_set(flag: &mut watch::Receiver<bool>) {
    if flag.wait_for(|set| *set).await.is_err() {
        std::future::pending().await
    }
}

impl Pending {
    fn close_cause(&self) -> Option<&str> {
        match &self.stage {
            Stage::Done(answer, _) => match &answer.outcome {
                Outcome::Close { cause } => Some(cause),
                Outcome::Reply(_) | Outcome::NoReply => None,
            },
            Stage::Later(_) => None,
        }
    }
}
