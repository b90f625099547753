//! Submits this server's proposals and active sessions to the leader, which may be this server.
//!
//! Invariant: each new leader, and each new connection to it, gets all pending proposals again.
//! Clients therefore keep their connections through a failover, and their writes only wait.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use net::transport::WriteHalf;
use quorum::{CopyError, Quorum, QuorumLeader};
use tokio::sync::mpsc;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep, timeout};
use tokio::{select, try_join};
use tracing::{info, warn};
use znode::wire::{Jute, OpCode, Proposal, Purpose, Submission, frame};

use crate::ensemble::election_port::{self, IDLE_TIMEOUT};
use crate::node::Node;
use crate::sockets::{BUFFER_BYTES, PacketReader, send};

const RECONNECT_BACKOFF: Duration = Duration::from_millis(100);
/// Fewer failures are a failover, and no reason for a warning.
const FAILURES_BEFORE_WARNING: u32 = 30;

pub(crate) async fn run(node: Arc<Node>, quorum: Arc<Quorum>) -> Infallible {
    if node.may_have_peers() {
        node.lock().server.begin_catching_up(node.now());
    }
    let mut status = quorum.status();
    loop {
        let leader = status.borrow_and_update().leader;
        let changed = async {
            if status.wait_for(|status| status.leader != leader).await.is_err() {
                pending::<()>().await;
            }
        };
        let forward = async {
            match leader {
                Some(leader) if leader.id == node.config.server_id => to_self(&node, leader).await,
                Some(leader) => to_peer(&node, leader).await,
                None => pending().await,
            }
        };
        select! {
            biased;
            () = changed => {}
            never = forward => match never {},
        }
    }
}

/// Disconnects clients while no leader renews their sessions. Without peers, no session can expire
/// unnoticed.
pub(crate) async fn check_leases(node: Arc<Node>, quorum: Arc<Quorum>) -> Infallible {
    if !node.may_have_peers() {
        return pending().await;
    }
    let mut ticks = ticker(&node);
    loop {
        ticks.tick().await;
        let failure = quorum.fetch_failure().borrow().clone();
        if failure.is_some_and(|failure| matches!(failure.reason, CopyError::NoSpace)) {
            node.lock().server.begin_catching_up(node.now());
        }
        node.update(|server| server.check_leases(node.now()));
        if !node.is_serving() {
            node.update(znode::Server::reject_handshakes);
        }
        if node.lock().server.has_proposals() {
            node.proposed.notify_one();
        }
    }
}

async fn to_self(node: &Node, leader: QuorumLeader) -> Infallible {
    let leadership = node.leadership_of(leader.epoch).await;
    info!("leading in epoch {}", leader.epoch);
    let mut ticks = ticker(node);
    node.lock().server.resubmit();
    loop {
        let (submission, is_tick) = next_submission(node, &mut ticks).await;
        leadership.submit(submission, node.now());
        if is_tick {
            node.contact.send_replace(Some(Instant::now()));
        }
    }
}

async fn to_peer(node: &Node, leader: QuorumLeader) -> Infallible {
    info!("following server {} in epoch {}", leader.id, leader.epoch);
    let mut failure_count = 0_u32;
    loop {
        let Err(error) = over_connections(node, leader).await;
        failure_count = failure_count.saturating_add(1);
        if failure_count == FAILURES_BEFORE_WARNING || error.kind() == io::ErrorKind::TimedOut {
            warn!("forward writes to the second port of server.{}: {error}; retrying", leader.id);
        }
        sleep(RECONNECT_BACKOFF).await;
    }
}

/// Renewals of sessions and heartbeats have their own connection, so that no write delays them.
async fn over_connections(node: &Node, leader: QuorumLeader) -> io::Result<Infallible> {
    let connect = || election_port::connect(node, leader.id, Purpose::FORWARD, leader.epoch);
    let connecting = async { try_join!(biased; connect(), connect()) };
    let (mut renewals, mut writes) = timeout(IDLE_TIMEOUT, connecting).await??;
    node.lock().server.resubmit();
    // Each client's connection limits its proposals.
    let (queue, queued) = mpsc::unbounded_channel();
    let note_contact = || _ = node.contact.send_replace(Some(Instant::now()));
    select! {
        biased;
        failed = receive_echoes(&mut renewals.0, note_contact) => failed,
        failed = receive_echoes(&mut writes.0, || {}) => failed,
        failed = send_renewals(node, renewals.1.as_mut(), queue) => failed,
        failed = send_writes(writes.1.as_mut(), queued) => failed,
    }
}

async fn receive_echoes(input: &mut PacketReader, on_echo: impl Fn()) -> io::Result<Infallible> {
    loop {
        timeout(IDLE_TIMEOUT, input.next(0)).await??;
        on_echo();
    }
}

/// A heartbeat never precedes the renewals that it confirms. Other proposals go to `writes`.
async fn send_renewals(
    node: &Node,
    writer: &mut dyn WriteHalf,
    writes: mpsc::UnboundedSender<Vec<Arc<Proposal>>>,
) -> io::Result<Infallible> {
    let (mut ticks, mut sessions) = (ticker(node), BTreeSet::new());
    loop {
        let (Submission { active_sessions, mut proposals }, is_tick) =
            next_submission(node, &mut ticks).await;
        sessions.extend(active_sessions);
        let heartbeats =
            Vec::from_iter(proposals.extract_if(.., |it| it.header.opcode == OpCode::PING));
        let _ = writes.send(proposals);
        if is_tick || !heartbeats.is_empty() {
            let (active_sessions, mut out) = (Vec::from_iter(mem::take(&mut sessions)), Vec::new());
            frame(&mut out, |out| {
                Submission { active_sessions, proposals: heartbeats }.encode(out)
            });
            send(writer, &out).await?;
        }
    }
}

/// Each proposal is a packet, so that its size has a limit. An empty packet is a keep-alive.
async fn send_writes(
    writer: &mut dyn WriteHalf,
    mut queued: mpsc::UnboundedReceiver<Vec<Arc<Proposal>>>,
) -> io::Result<Infallible> {
    while let Some(proposals) = queued.recv().await {
        let mut out = Vec::new();
        if proposals.is_empty() {
            frame(&mut out, |_| {});
        }
        for proposal in proposals {
            let single = Submission { proposals: vec![proposal], ..Submission::default() };
            frame(&mut out, |out| single.encode(out));
            if out.len() > BUFFER_BYTES {
                send(writer, &mem::take(&mut out)).await?;
            }
        }
        send(writer, &out).await?;
    }
    pending().await
}

/// Waits for a proposal or a tick. Returns the submission, and whether it is a tick.
async fn next_submission(node: &Node, ticks: &mut Interval) -> (Submission, bool) {
    let is_tick = select! {
        biased;
        _ = ticks.tick() => true,
        () = node.proposed.notified() => false,
    };
    (node.lock().server.take_submission(), is_tick)
}

/// Ticks now, and then ten times in the shortest session timeout.
fn ticker(node: &Node) -> Interval {
    let period_ms = (node.config.settings.session_timeout_ms_min / 10).clamp(5, 400);
    let mut ticks = interval(Duration::from_millis(period_ms.unsigned_abs().into()));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}
