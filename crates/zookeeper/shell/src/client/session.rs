//! The task of a session: connects, pings, matches responses to requests, and after a reconnect
//! restores the credentials and the watches.
//!
//! Unlike in the Java client, a request that has not been sent survives a failed connection
//! attempt. One stopped server in the connect string therefore fails no command.

use std::collections::{BTreeSet, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use net::transport::Address;
use security::Secret;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use znode::wire::{
    ConnectRequest, ConnectResponse, ErrorCode, Jute, ReplyHeader, Request, SessionId,
    WatcherEvent, Zxid,
};

use super::connection::{Connection, LoginError, Settings};
use super::notice::{KeeperState, Notifier};
use super::watches::Watches;

/// The pause after all servers have failed.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(250);
/// The interval at which queued requests fail while no server is available. It outlasts an
/// election.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(2);
const CONNECT_TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// The default `jute.maxbuffer`. A server closes the connection on a larger request.
const USUAL_REQUEST_BYTES_MAX: usize = 0xf_ffff;
const AUTH_XID: i32 = -4;
const SET_WATCHES_XID: i32 = -8;

/// The body of a response.
pub(super) type Response = Result<Vec<u8>, ErrorCode>;

pub(super) struct Job {
    pub(super) request: Request,
    /// Whether a RemoveWatches request takes effect in the client even if it fails.
    pub(super) removes_locally: bool,
    pub(super) caller: Option<oneshot::Sender<Response>>,
}

pub(super) struct Session {
    /// Rotated before each attempt.
    servers: Vec<Address>,
    settings: Arc<Settings>,
    jobs: mpsc::UnboundedReceiver<Job>,
    notifier: Arc<Notifier>,
    /// The first packet of the next connection.
    handshake: ConnectRequest,
    /// The timeout that the last server has granted.
    timeout: Duration,
    last_received: Instant,
    last_xid: i32,
    in_flight: VecDeque<InFlight>,
    auth_requests: Vec<Request>,
    watches: Watches,
}

struct InFlight {
    xid: i32,
    size: usize,
    job: Job,
}

impl Session {
    pub(super) fn new(
        mut servers: Vec<Address>,
        settings: Arc<Settings>,
        jobs: mpsc::UnboundedReceiver<Job>,
        notifier: Arc<Notifier>,
    ) -> Self {
        let shuffle = RandomState::new();
        servers.sort_by_key(|server| shuffle.hash_one(server));
        Self {
            handshake: ConnectRequest {
                timeout_ms: settings.session_timeout.as_millis() as i32,
                password: Secret::new([0; 16]),
                is_read_only: Some(settings.allows_read_only),
                ..ConnectRequest::default()
            },
            timeout: settings.session_timeout,
            servers,
            settings,
            jobs,
            notifier,
            last_received: Instant::now(),
            last_xid: 0,
            in_flight: VecDeque::new(),
            auth_requests: Vec::new(),
            watches: Watches::default(),
        }
    }

    /// Runs until the state is final, or all clients are dropped.
    pub(super) async fn run(mut self) {
        while let Some(mut connection) = self.connect().await {
            let Err(error) = self.serve(&mut connection).await else { return };
            let oversized = self.in_flight.iter().find(|it| it.size > USUAL_REQUEST_BYTES_MAX);
            let hint = oversized.map_or(String::new(), |InFlight { size, .. }| {
                format!("; a request of {size} bytes may exceed the server's jute.maxbuffer")
            });
            self.notifier.warn(format!("connection to {}: {error}{hint}", connection.address));
            drop(connection);
            if error.is::<LoginError>() {
                return self.notifier.set_state(KeeperState::AuthFailed);
            }
            self.notifier.set_state(KeeperState::Disconnected);
            while let Some(InFlight { job, .. }) = self.in_flight.pop_front() {
                self.complete(job, ErrorCode::CONNECTION_LOSS, &[]);
            }
            sleep(RECONNECT_BACKOFF).await;
        }
        self.notifier.set_state(KeeperState::Expired);
    }

    /// Tries the servers in turn. Returns `None` if the session has expired.
    async fn connect(&mut self) -> Option<Connection> {
        let (mut reported, mut queue_deadline) = (BTreeSet::new(), Instant::now() + QUEUE_TIMEOUT);
        let limit = (self.timeout / self.servers.len() as u32).max(CONNECT_TIMEOUT_MIN);
        loop {
            let mut failures = Vec::new();
            for _ in 0..self.servers.len() {
                self.servers.rotate_left(1);
                let address = &self.servers[0];
                let opened = Connection::open(&self.settings, address, &self.handshake);
                match within(limit, opened).await {
                    Ok((_, response)) if response.timeout_ms <= 0 => return None,
                    Ok((connection, response)) => {
                        self.establish(response);
                        return Some(connection);
                    }
                    Err(error) => failures.push(format!("connect to {address}: {error}")),
                }
            }
            failures.retain(|failure| reported.insert(failure.clone()));
            failures.into_iter().for_each(|failure| self.notifier.warn(failure));
            let has_session = self.handshake.session != SessionId::NONE;
            if has_session && self.last_received.elapsed() > self.timeout * 4 / 3 {
                return None;
            }
            if Instant::now() >= queue_deadline {
                // Collected first, because a caller submits its next request as soon as one fails.
                for job in Vec::from_iter(std::iter::from_fn(|| self.jobs.try_recv().ok())) {
                    self.complete(job, ErrorCode::CONNECTION_LOSS, &[]);
                }
                queue_deadline = Instant::now() + QUEUE_TIMEOUT;
            }
            sleep(RECONNECT_BACKOFF).await;
        }
    }

    fn establish(&mut self, response: ConnectResponse) {
        self.timeout = Duration::from_millis(response.timeout_ms as u64);
        self.last_received = Instant::now();
        if response.is_read_only == Some(true) {
            // No other server knows a session that a read-only server has created.
            self.notifier.set_state(KeeperState::ConnectedReadOnly);
        } else {
            self.handshake.session = response.session;
            self.handshake.password = response.password;
            self.notifier.set_state(KeeperState::SyncConnected);
        }
    }

    async fn serve(&mut self, connection: &mut Connection) -> Result<()> {
        let (ping_interval, read_timeout) = (self.timeout / 3, self.timeout * 2 / 3);
        if let Some(login) = &self.settings.login {
            within(read_timeout, connection.log_in(login)).await?;
            self.notifier.set_state(KeeperState::SaslAuthenticated);
        }
        let watches = self.watches.restoring_requests(self.handshake.last_zxid_seen);
        for request in std::mem::take(&mut self.auth_requests).into_iter().chain(watches) {
            self.send(connection, Job { request, removes_locally: false, caller: None });
        }
        let mut next_ping = Instant::now() + ping_interval;
        while !self.notifier.state().is_final() {
            tokio::select! {
                biased;
                () = sleep_until(next_ping) => {
                    connection.queue(ReplyHeader::PING_XID, &Request::Ping(()));
                    next_ping = Instant::now() + ping_interval;
                }
                job = self.jobs.recv() => match job {
                    Some(job) => self.send(connection, job),
                    None => break,
                },
                packet = connection.receive() => self.receive(packet?.bytes())?,
                () = sleep_until(self.last_received + read_timeout) => {
                    ensure!(connection.last_progress > self.last_received, timed_out(read_timeout));
                    self.last_received = connection.last_progress;
                }
            }
        }
        Ok(())
    }

    fn send(&mut self, connection: &mut Connection, job: Job) {
        self.last_xid = self.last_xid % i32::MAX + 1;
        let xid = match job.request {
            Request::Auth(_) => AUTH_XID,
            Request::SetWatches(_) | Request::SetWatches2(_) => SET_WATCHES_XID,
            _ => self.last_xid,
        };
        let size = connection.queue(xid, &job.request);
        self.in_flight.push_back(InFlight { xid, size, job });
    }

    fn receive(&mut self, mut packet: &[u8]) -> Result<()> {
        self.last_received = Instant::now();
        let ReplyHeader { xid, zxid, error } = ReplyHeader::decode(&mut packet)?;
        if xid == ReplyHeader::EVENT_XID {
            let event = WatcherEvent::decode(&mut packet)?;
            self.notifier.report_watch(self.watches.fire(&event), &event.path, zxid);
        } else if xid != ReplyHeader::PING_XID {
            // The response to an Auth request may overtake other responses.
            let index = self.in_flight.iter().position(|request| request.xid == xid);
            let request = index.and_then(|index| self.in_flight.remove(index));
            let request = request.with_context(|| format!("no request has the xid {xid}"))?;
            // Until all watches are restored, a newer zxid would hide the events that they missed.
            if xid > 0 {
                self.handshake.last_zxid_seen = self.handshake.last_zxid_seen.max(zxid);
            }
            self.complete(request.job, error, packet);
        }
        Ok(())
    }

    fn complete(&mut self, job: Job, mut error: ErrorCode, body: &[u8]) {
        match job.request {
            Request::CloseSession(()) => self.notifier.set_state(KeeperState::Closed),
            Request::Auth(_) if error == ErrorCode::AUTH_FAILED => {
                self.notifier.set_state(KeeperState::AuthFailed);
            }
            request @ Request::Auth(_) => self.auth_requests.push(request),
            Request::RemoveWatches(request) if error == ErrorCode::OK || job.removes_locally => {
                let events = self.watches.remove(&request);
                error = if events.is_empty() { ErrorCode::NO_WATCHER } else { ErrorCode::OK };
                for kind in events {
                    self.notifier.report_watch(kind, &request.path, Zxid::NONE);
                }
            }
            request => self.watches.register(request, error),
        }
        if let Some(caller) = job.caller {
            _ = caller.send(if error == ErrorCode::OK { Ok(body.to_vec()) } else { Err(error) });
        }
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    timeout(limit, work).await.map_err(|_| timed_out(limit))?
}

fn timed_out(limit: Duration) -> anyhow::Error {
    anyhow!("no response within {} ms", limit.as_millis())
}
