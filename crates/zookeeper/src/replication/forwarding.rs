//! Submits this server's proposals and active sessions to the leader, which may be this server.
//!
//! Invariant: each new leader, and each new connection to it, gets all pending proposals again.
//! Clients therefore keep their connections through a failover, and their writes only wait.

use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use quorum::{CopyError, Quorum, QuorumLeader};
use tokio::select;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep, timeout};
use tracing::{info, warn};
use znode::wire::{Jute, Purpose, Submission, frame};

use crate::ensemble::election_port::{self, IDLE_TIMEOUT};
use crate::node::Node;
use crate::sockets::{BUFFER_BYTES, send};

const RECONNECT_BACKOFF: Duration = Duration::from_millis(100);
/// Fewer failures are a failover, and no reason for a warning.
const FAILURES_BEFORE_WARNING: u32 = 30;

pub(crate) async fn run(node: Arc<Node>, quorum: Arc<Quorum>) -> Infallible {
    if node.config.peers().next().is_some() {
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
    if node.config.peers().next().is_none() {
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
        let Err(error) = over_connection(node, leader).await;
        failure_count = failure_count.saturating_add(1);
        if failure_count == FAILURES_BEFORE_WARNING || error.kind() == io::ErrorKind::TimedOut {
            warn!("forward writes to the second port of server.{}: {error}; retrying", leader.id);
        }
        sleep(RECONNECT_BACKOFF).await;
    }
}

/// Each proposal is a packet, so that its size has a limit. The leader echoes an empty packet.
async fn over_connection(node: &Node, leader: QuorumLeader) -> io::Result<Infallible> {
    let connecting = election_port::connect(node, leader.id, Purpose::FORWARD, leader.epoch);
    let (mut input, mut writer) = timeout(IDLE_TIMEOUT, connecting).await??;
    node.lock().server.resubmit();
    let receiving = async {
        loop {
            timeout(IDLE_TIMEOUT, input.next(0)).await??;
            node.contact.send_replace(Some(Instant::now()));
        }
    };
    let sending = async {
        let mut ticks = ticker(node);
        loop {
            let (mut submission, is_tick) = next_submission(node, &mut ticks).await;
            let (proposals, mut out) = (std::mem::take(&mut submission.proposals), Vec::new());
            frame(&mut out, |out| submission.encode(out));
            for proposal in proposals {
                let single = Submission { proposals: vec![proposal], ..Submission::default() };
                frame(&mut out, |out| single.encode(out));
                if out.len() > BUFFER_BYTES {
                    frame(&mut out, |_| {});
                    send(writer.as_mut(), &std::mem::take(&mut out)).await?;
                }
            }
            if is_tick {
                frame(&mut out, |_| {});
            }
            send(writer.as_mut(), &out).await?;
        }
    };
    select! {
        biased;
        failed = receiving => failed,
        failed = sending => failed,
    }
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
