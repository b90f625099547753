//! The second port of `server.N`. ZooKeeper elects over it; here it carries probes and forwarded
//! submissions, as Jute packets after a [`Hello`].
//!
//! Invariant: submissions are accepted only from this ensemble, and only for the epoch that this
//! server leads.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use net::connector::Handshake;
use net::transport::{Acceptor, Address, Connection, WriteHalf};
use protocol::ids::{LeaderEpoch, Offset};
use tokio::time::{Instant, timeout};
use tracing::debug;
use znode::wire::{FORMAT_VERSION, Hello, Jute, Purpose, ServerStatus, decode_version, frame};

use super::voter_changes;
use crate::node::Node;
use crate::sockets::{self, HANDSHAKE_BYTES_MAX, PACKET_BYTES_MAX, PacketReader, invalid, send};

/// The silence after which either side closes a connection.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The leader confirms arriving bytes with an empty packet, at most this often.
const ECHO_INTERVAL: Duration = Duration::from_millis(200);
pub(super) const CONNECTIONS_MAX: usize = 64;

pub(crate) async fn listen(node: Arc<Node>, acceptor: Box<dyn Acceptor>) -> Infallible {
    let accept = |connection: Connection, open_count| {
        let (node, peer) = (Arc::clone(&node), connection.peer);
        (open_count < CONNECTIONS_MAX).then_some(async move {
            if let Err(error) = serve(&node, connection).await {
                debug!(%peer, "a connection to the election port has ended: {error}");
            }
        })
    };
    sockets::accept(node.peer_security.protect(acceptor), accept).await
}

pub(crate) async fn connect(
    node: &Node,
    id: i32,
    purpose: Purpose,
    epoch: LeaderEpoch,
) -> io::Result<(PacketReader, Box<dyn WriteHalf>)> {
    greet(node, dial(node, id).await?, id, purpose, epoch).await
}

pub(super) async fn dial(node: &Node, id: i32) -> io::Result<Connection> {
    node.environment.transport.connect(&address(node, id)?).await
}

pub(super) async fn probe_over(
    node: &Node,
    connection: Connection,
    id: i32,
    purpose: Purpose,
) -> io::Result<ServerStatus> {
    let (mut input, _writer) = greet(node, connection, id, purpose, LeaderEpoch::NONE).await?;
    ServerStatus::decode(&mut input.next(HANDSHAKE_BYTES_MAX).await?).map_err(invalid)
}

async fn greet(
    node: &Node,
    connection: Connection,
    id: i32,
    purpose: Purpose,
    epoch: LeaderEpoch,
) -> io::Result<(PacketReader, Box<dyn WriteHalf>)> {
    let mut connection = node.peer_security.run(connection, &address(node, id)?.host).await?;
    let ServerStatus { server_id, ensemble, servers, .. } = node.status.borrow().clone();
    let mut out = Vec::new();
    frame(&mut out, |out| {
        FORMAT_VERSION.encode(out);
        let (leader_epoch, servers, knows_passwords) = (epoch.0, Some(servers), Some(true));
        Hello { purpose, server_id, ensemble, leader_epoch, servers, knows_passwords }.encode(out);
    });
    send(connection.writer.as_mut(), &out).await?;
    Ok((PacketReader::new(connection.reader), connection.writer))
}

fn address(node: &Node, id: i32) -> io::Result<Address> {
    Ok(voter_changes::member(node, id).ok_or_else(|| invalid("it is not configured"))?.election)
}

async fn serve(node: &Node, Connection { reader, mut writer, .. }: Connection) -> io::Result<()> {
    let mut input = PacketReader::new(reader);
    let mut packet = timeout(IDLE_TIMEOUT, input.next(HANDSHAKE_BYTES_MAX)).await??;
    let hello =
        decode_version(&mut packet).and_then(|()| Hello::decode(&mut packet)).map_err(invalid)?;
    if hello.purpose != Purpose::FORWARD {
        let (status, mut out) = (status(node, &hello).await, Vec::new());
        frame(&mut out, |out| status.encode(out));
        return send(writer.as_mut(), &out).await;
    }
    let epoch = LeaderEpoch(hello.leader_epoch);
    if hello.ensemble != node.status.borrow().ensemble {
        return Err(invalid("the peer belongs to another ensemble"));
    }
    node.lock().password_support.note(hello.server_id, hello.knows_passwords == Some(true));
    if let Some(servers) = hello.servers {
        node.peer_lists.send_modify(|lists| lists.note(epoch, hello.server_id, servers));
    }
    let leadership = timeout(IDLE_TIMEOUT, node.leadership_of(epoch)).await?;
    let mut echo_at = Instant::now();
    while node.leadership.borrow().as_ref().is_some_and(|current| current.epoch == epoch) {
        while let Some(packet) = input.peek(2 * PACKET_BYTES_MAX)? {
            if !packet.is_empty() {
                leadership.submit(Jute::decode(&mut &*packet).map_err(invalid)?, node.now());
            }
            input.consume(packet.len());
        }
        if echo_at <= Instant::now() {
            echo_at = Instant::now() + ECHO_INTERVAL;
            send(writer.as_mut(), &[0; 4]).await?;
        }
        timeout(IDLE_TIMEOUT, input.fill()).await??;
    }
    Ok(())
}

async fn status(node: &Node, hello: &Hello) -> ServerStatus {
    let (id, mut caller_incarnation) = (hello.server_id, 0);
    let probe = async { probe_over(node, dial(node, id).await?, id, Purpose::PROBE).await };
    if hello.purpose == Purpose::MUTUAL_PROBE
        && let Ok(Ok(caller)) = timeout(node.config.peer_timeout, probe).await
    {
        caller_incarnation = caller.incarnation;
    }
    let status = node.status.borrow().clone();
    let is_importer = status.origin.importer() == Some(status.server_id);
    let start = if is_importer { quorum::IMPORTED.offset } else { Offset::ZERO };
    let has_log = node.quorum.get().is_some_and(|quorum| quorum.log_end_offset() > start);
    ServerStatus { caller_incarnation, has_begun: status.has_begun || has_log, ..status }
}
