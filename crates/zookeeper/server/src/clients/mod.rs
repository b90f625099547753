//! The client ports: they pass packets to the core, and send responses and events.
//!
//! Invariants:
//! - Replies are encoded outside the lock, and only as fast as the client reads them.
//! - A client that does not read is not read either, so its session expires. A client that reads
//!   slowly renews its session by reading.

mod admission;
mod output;

use std::convert::Infallible;
use std::future::pending;
use std::io::{self, ErrorKind};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use net::transport::{Acceptor, Connection};
use tokio::io::AsyncWriteExt;
use tokio::select;
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{debug, info};
use znode::CloseReason;
use znode::kerberos::Login;
use znode::wire::ConnectionId;

use crate::ensemble::voter_changes::await_removals;
use crate::monitoring;
use crate::node::Node;
use crate::sockets::{self, HANDSHAKE_BYTES_MAX, PacketReader, invalid};
use admission::{Counts, Port};
use output::{Background, Output};

/// The time for the last replies of a closed connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for a four-letter word, whose response can be large.
const WORD_TIMEOUT: Duration = Duration::from_secs(60);

struct Client {
    node: Arc<Node>,
    id: ConnectionId,
    changed: Arc<Notify>,
    input: PacketReader,
    output: Output,
    kerberos_login: Login,
    /// Set while the output waits for the removals of a `reconfig`.
    held_until: Option<Instant>,
}

enum Readiness {
    NeedsBytes,
    /// The core does not take the next packet yet.
    Blocked,
    /// The core waits for the verification of this token.
    KerberosToken(Vec<u8>),
    Closed(CloseReason),
}

pub(crate) async fn listen(
    node: Arc<Node>,
    plaintext: Option<Box<dyn Acceptor>>,
    secure: Option<Box<dyn Acceptor>>,
) -> Infallible {
    let counts = Counts::default();
    let background =
        Background { runtime: node.environment.background.clone(), turn: Arc::default() };
    select! {
        biased;
        never = accept(&node, &counts, &background, plaintext, Port::Plaintext) => never,
        never = accept(&node, &counts, &background, secure, Port::Secure) => never,
    }
}

async fn accept(
    node: &Arc<Node>,
    counts: &Counts,
    background: &Background,
    acceptor: Option<Box<dyn Acceptor>>,
    port: Port,
) -> Infallible {
    let Some(acceptor) = acceptor else { return pending().await };
    let serve = |mut connection: Connection, _| {
        connection.peer.set_ip(connection.peer.ip().to_canonical());
        let (node, peer, background) = (Arc::clone(node), connection.peer, background.clone());
        let permit = match counts.admit(&node.config, peer.ip()) {
            Ok(permit) => permit,
            Err(message) => {
                let mut core = node.lock();
                core.counters.rejected_connections += 1;
                core.warnings.log(message);
                return None;
            }
        };
        Some(async move {
            match timeout(node.config.handshake_timeout, port.negotiate(&node, connection)).await {
                Ok(Ok((connection, subject))) => {
                    Client::new(&node, connection, subject, background).run().await
                }
                Ok(Err(error)) if error.kind() == ErrorKind::InvalidData => {
                    let mut core = node.lock();
                    core.counters.failed_tls_handshakes += 1;
                    core.server.count_auth_failure();
                    core.warnings.log(format!("closed a connection from {}: {error}", peer.ip()));
                }
                _ => debug!(%peer, "a connection has ended in its TLS handshake"),
            }
            drop(permit);
        })
    };
    sockets::accept(acceptor, serve).await
}

impl Client {
    /// `subject` is that of the client's certificate.
    fn new(
        node: &Arc<Node>,
        connection: Connection,
        subject: Option<String>,
        background: Background,
    ) -> Self {
        let Connection { peer, reader, writer, .. } = connection;
        let mut core = node.lock();
        let id = core.server.connect(peer, node.now());
        if let Some(subject) = subject {
            core.server.accept_certificate(id, subject);
        }
        if node.config.settings.authentication.sasl_users.is_some() {
            core.server.offer_sasl(id, net::nonce());
        }
        let changed = Arc::clone(core.wakers.entry(id).or_default());
        let output = Output::new(writer, background);
        let (node, input) = (Arc::clone(node), PacketReader::new(reader));
        Self {
            node,
            id,
            changed,
            input,
            output,
            kerberos_login: Login::default(),
            held_until: None,
        }
    }

    async fn run(mut self) {
        let ended = self.serve().await;
        self.node.lock().wakers.remove(&self.id);
        let Some(connection) = self.node.lock().server.disconnect(self.id) else { return };
        let (peer, session) = (connection.peer, connection.session);
        match ended {
            Ok(None | Some(CloseReason::SessionClosed)) => {}
            Ok(Some(reason)) => info!(%peer, %session, "closed a connection: {reason}"),
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                let client = format!("{} (session {session})", peer.ip());
                self.node
                    .lock()
                    .warnings
                    .log(format!("closed a connection from {client}: {error}"));
            }
            Err(error) => debug!(%peer, %session, "a connection has ended: {error}"),
        }
    }

    /// Returns `None` after a four-letter word.
    async fn serve(&mut self) -> io::Result<Option<CloseReason>> {
        let deadline = Instant::now() + self.node.config.handshake_timeout;
        let prefix = timeout_at(deadline, self.input.prefix()).await??;
        if timeout(WORD_TIMEOUT, self.respond_to_word()).await?? {
            return Ok(None);
        }
        admission::check_protocol(prefix)?;
        while self.input.peek(HANDSHAKE_BYTES_MAX)?.is_none() {
            timeout_at(deadline, self.input.fill()).await??;
        }
        if !self.node.is_serving() {
            // Clients retry several times a second, so this is logged only at the debug level.
            return Err(io::Error::other("this server is not serving"));
        }
        loop {
            let readiness = self.exchange()?;
            if let Readiness::Closed(reason) = readiness {
                let _ = timeout(CLOSE_TIMEOUT, self.close()).await;
                return Ok(Some(reason));
            } else if let Readiness::KerberosToken(token) = readiness {
                self.verify(token).await?;
                continue;
            }
            let is_held = self.held_until.is_some();
            let release =
                async { timeout_at(self.held_until?, await_removals(&self.node)).await.ok() };
            select! {
                biased;
                _ = release, if is_held => self.held_until = None,
                sent = self.output.send_some(), if !is_held && !self.output.is_empty() => {
                    sent?;
                    if matches!(readiness, Readiness::Blocked) {
                        self.node.lock().server.note_activity(self.id, self.node.now());
                    }
                    // A fast reader never blocks the socket.
                    if !self.output.is_empty() {
                        yield_now().await;
                    }
                }
                () = self.changed.notified() => {}
                read = self.input.fill(), if matches!(readiness, Readiness::NeedsBytes) => read?,
            }
        }
    }

    async fn verify(&mut self, token: Vec<u8>) -> io::Result<()> {
        let verifier = self.node.kerberos.as_ref().ok_or(ErrorKind::Unsupported)?;
        let (login, step) = verifier.step(mem::take(&mut self.kerberos_login), token).await?;
        self.kerberos_login = login;
        let mut core = self.node.lock();
        if let Err(error) = &step {
            let address = core.server.connections()[&self.id].peer.ip();
            core.warnings.log(format!("a Kerberos login from {address} has failed: {error}"));
        }
        core.server.complete_kerberos_step(self.id, step.ok());
        Ok(())
    }

    /// Returns false if the connection does not begin with a four-letter word.
    async fn respond_to_word(&mut self) -> io::Result<bool> {
        let Some(text) = monitoring::four_letter_word(&self.node, &mut self.input).await? else {
            return Ok(false);
        };
        self.output.buffer = text.into_bytes();
        self.output.send_all().await?;
        timeout(CLOSE_TIMEOUT, self.close()).await?.map(|()| true)
    }

    /// Passes the buffered packets to the core, and takes its replies.
    fn exchange(&mut self) -> io::Result<Readiness> {
        let size_max = self.node.config.settings.packet_bytes_max;
        let too_large = |error| invalid(format!("{error} (jute.maxbuffer)"));
        let (now, server) = (self.node.now(), &mut self.node.lock().server);
        let readiness = loop {
            match self.input.peek(size_max).map_err(too_large)? {
                None => break Readiness::NeedsBytes,
                Some(packet) if server.receive(self.id, packet, now) => {
                    self.input.consume(packet.len())
                }
                Some(_) => break Readiness::Blocked,
            }
        };
        if server.has_proposals() {
            self.node.proposed.notify_one();
        }
        let connection = &server.connections()[&self.id];
        if let Some(token) = connection.kerberos_token() {
            return Ok(Readiness::KerberosToken(token.to_vec()));
        }
        let closed = connection.close_reason();
        if self.output.is_empty() || closed.is_some() {
            if connection.has_reconfig_reply {
                // The request has committed, so it also succeeds if a removal takes too long.
                self.held_until = Some(Instant::now() + 2 * self.node.config.peer_timeout);
            }
            server.take_replies(self.id, &mut self.output.replies);
        }
        Ok(closed.map_or(readiness, Readiness::Closed))
    }

    /// Sends the rest, and waits for the client to close. Unread input would reset the connection,
    /// and the client could miss its last response.
    async fn close(&mut self) -> io::Result<()> {
        self.output.send_all().await?;
        self.output.writer.shutdown().await?;
        self.input.discard_to_end().await
    }
}
