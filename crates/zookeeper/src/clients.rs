//! The client port: it passes packets to the core, and sends responses and events.
//!
//! Invariants:
//! - Replies are encoded outside the lock, and only as fast as the client reads them.
//! - A client that does not read is not read either, so its session expires.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use net::transport::{Acceptor, Connection, WriteHalf};
use tokio::io::AsyncWriteExt;
use tokio::select;
use tokio::sync::Notify;
use tokio::time::timeout;
use tracing::{debug, info, warn};
use znode::wire::ConnectionId;
use znode::{CloseReason, Reply};

use crate::monitoring;
use crate::node::Node;
use crate::sockets::{self, BUFFER_BYTES, PACKET_BYTES_MAX, PacketReader, invalid};
use crate::sockets::{HANDSHAKE_BYTES_MAX, HANDSHAKE_TIMEOUT};

/// The time for the last replies of a closed connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

struct Client {
    node: Arc<Node>,
    id: ConnectionId,
    changed: Arc<Notify>,
    input: PacketReader,
    output: Output,
}

struct Output {
    writer: Box<dyn WriteHalf>,
    replies: VecDeque<Reply>,
    buffer: Vec<u8>,
    /// The number of written bytes in the buffer.
    start: usize,
}

enum Readiness {
    NeedsBytes,
    /// The core does not take the next packet yet.
    Blocked,
    Closed(CloseReason),
}

pub(crate) async fn listen(node: Arc<Node>, acceptor: Box<dyn Acceptor>) -> Infallible {
    // Each connection holds a clone of its address's token.
    let mut tokens = BTreeMap::<IpAddr, Arc<()>>::new();
    let serve = |connection: Connection, open_count: usize| {
        if tokens.len() > 2 * open_count {
            tokens.retain(|_, token| Arc::strong_count(token) > 1);
        }
        let peer = SocketAddr::new(connection.peer.ip().to_canonical(), connection.peer.port());
        let (token, config) = (tokens.entry(peer.ip()).or_default(), &node.config);
        let limits = [
            ("maxClientCnxns", Arc::strong_count(token) - 1, config.connections_per_address_max),
            ("maxCnxns", open_count, config.connections_max),
        ];
        if let Some((key, _, limit)) = limits.iter().find(|(_, count, limit)| count >= limit) {
            warn!("Too many connections from {}: {key} is {limit}", peer.ip());
            return None;
        }
        let (token, client) = (Arc::clone(token), Client::new(&node, peer, connection));
        Some(async move {
            client.run().await;
            drop(token);
        })
    };
    sockets::accept(acceptor, serve).await
}

impl Client {
    fn new(
        node: &Arc<Node>,
        peer: SocketAddr,
        Connection { reader, writer, .. }: Connection,
    ) -> Self {
        let mut core = node.lock();
        let id = core.server.connect(peer, node.now());
        let changed = Arc::clone(core.wakers.entry(id).or_default());
        let output = Output { writer, replies: VecDeque::new(), buffer: Vec::new(), start: 0 };
        Self { node: Arc::clone(node), id, changed, input: PacketReader::new(reader), output }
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
                warn!(%peer, %session, "closed a connection: {error}");
            }
            Err(error) => debug!(%peer, %session, "a connection has ended: {error}"),
        }
    }

    /// Returns `None` after a four-letter word.
    async fn serve(&mut self) -> io::Result<Option<CloseReason>> {
        if !timeout(HANDSHAKE_TIMEOUT, self.await_handshake()).await?? {
            return Ok(None);
        }
        if !self.node.is_serving() {
            return Ok(Some(CloseReason::NoLeader));
        }
        loop {
            let readiness = self.exchange()?;
            if let Readiness::Closed(reason) = readiness {
                let _ = timeout(CLOSE_TIMEOUT, self.close()).await;
                return Ok(Some(reason));
            }
            select! {
                biased;
                sent = self.output.send(), if !self.output.is_empty() => sent?,
                () = self.changed.notified() => {}
                read = self.input.fill(), if matches!(readiness, Readiness::NeedsBytes) => read?,
            }
        }
    }

    /// Waits for the first packet. Responds to a four-letter word instead, and returns false.
    async fn await_handshake(&mut self) -> io::Result<bool> {
        if let Some(text) = monitoring::four_letter_word(&self.node, &mut self.input).await? {
            self.output.buffer = text.into_bytes();
            return self.close().await.map(|()| false);
        }
        while self.input.peek(HANDSHAKE_BYTES_MAX)?.is_none() {
            self.input.fill().await?;
        }
        Ok(true)
    }

    /// Passes the buffered packets to the core, and takes its replies.
    fn exchange(&mut self) -> io::Result<Readiness> {
        let size_max = self.node.config.packet_bytes_max.min(PACKET_BYTES_MAX);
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
        let closed = server.connections()[&self.id].close_reason();
        if self.output.is_empty() || closed.is_some() {
            server.take_replies(self.id, &mut self.output.replies);
        }
        Ok(closed.map_or(readiness, Readiness::Closed))
    }

    /// Sends the rest, and waits for the client to close. Unread input would reset the connection,
    /// and the client could miss its last response.
    async fn close(&mut self) -> io::Result<()> {
        self.output.send().await?;
        self.output.writer.shutdown().await?;
        self.input.discard_to_end().await
    }
}

impl Output {
    /// Sends all replies. Cancel safe.
    async fn send(&mut self) -> io::Result<()> {
        while !self.is_empty() {
            while self.buffer.len() < BUFFER_BYTES / 2
                && let Some(reply) = self.replies.pop_front()
            {
                reply.encode(&mut self.buffer);
            }
            while self.start < self.buffer.len() {
                match self.writer.write(&self.buffer[self.start..]).await? {
                    0 => return Err(ErrorKind::WriteZero.into()),
                    size => self.start += size,
                }
            }
            self.writer.flush().await?;
            self.buffer.clear();
            self.start = 0;
        }
        self.buffer.shrink_to(BUFFER_BYTES);
        Ok(())
    }

    fn is_empty(&self) -> bool {
        self.buffer.is_empty() && self.replies.is_empty()
    }
}
