//! The log messages about damaged files, a disk that fills up, and a missing leader.
//!
//! Invariant: a condition is logged once, however long it lasts.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use quorum::{CopyError, FetchFailure, Quorum};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::node::Node;

/// An election is over by then, and is no reason for a warning.
const WARNING_DELAY: Duration = Duration::from_secs(3);
const SPACE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The free space that the log needs, in addition to that of the next snapshot.
const FREE_BYTES_MIN: u64 = 16 << 20;

/// Logs the damage that has not stopped the start.
pub(crate) fn log_damage(quorum: &Quorum) {
    if let Some(error) = quorum.damaged_snapshot() {
        warn!("{error}; using an earlier snapshot and the log");
    }
    for damaged in quorum.damaged() {
        let (segment, fault) = (damaged.base_offset, &damaged.fault);
        warn!("log segment {segment} is corrupt: {fault}; a snapshot has its records");
    }
    if quorum.lost().is_some() {
        let end = quorum.log_end_offset();
        warn!("truncated the log to offset {end}, because the data after it was invalid");
    }
}

/// Publishes the free bytes of the log's disk, and warns when they are low.
pub(crate) async fn watch_free_space(node: Arc<Node>, free: watch::Sender<u64>) -> Infallible {
    let (directory, mut has_warned) = (&node.config.log_dir, false);
    loop {
        if let Ok(space) = node.environment.disk.space(directory).await {
            free.send_replace(space.usable_bytes);
            let needed = FREE_BYTES_MIN + 2 * node.lock().server.state().tree().size_bytes() as u64;
            // Twice the limit, because the free space varies between snapshots.
            has_warned &= space.usable_bytes < 2 * needed;
            if space.usable_bytes < needed && !has_warned {
                let (path, mib) = (directory.display(), space.usable_bytes >> 20);
                warn!("{path} has {mib} MiB free; a server with a full disk accepts no sessions");
                has_warned = true;
            }
        }
        sleep(SPACE_CHECK_INTERVAL).await;
    }
}

/// Logs the start and the end of each outage.
pub(crate) async fn log_lost_contact(node: Arc<Node>) -> Infallible {
    let mut contact = node.contact.subscribe();
    let _ = contact.changed().await;
    loop {
        while timeout(WARNING_DELAY, contact.changed()).await.is_ok() {}
        warn!("this server has no leader and accepts no sessions");
        let _ = contact.changed().await;
        info!("this server has a leader again");
    }
}

/// Warns of each reason for which this server cannot fetch from a leader.
pub(crate) async fn log_fetch_failures(node: Arc<Node>, quorum: Arc<Quorum>) -> Infallible {
    let (mut failure, mut logged) = (quorum.fetch_failure(), BTreeSet::new());
    while failure.changed().await.is_ok() {
        sleep(WARNING_DELAY).await;
        let reason = failure.borrow_and_update().as_ref().map(|it| explain(&node, it));
        match reason {
            // The failure is from an election that has just begun.
            Some(_) if node.is_serving() => {}
            Some(reason) if logged.insert(reason.clone()) => warn!("wait for a leader: {reason}"),
            Some(_) => {}
            None => logged.clear(),
        }
    }
    pending().await
}

/// A failure in the terms of `zoo.cfg`, without Kafka's error codes.
fn explain(node: &Node, failure: &FetchFailure) -> String {
    let peer = node.config.peers().find(|(_, member)| member.quorum == failure.address);
    let server = peer.map_or_else(|| failure.address.to_string(), |(id, _)| format!("server.{id}"));
    match &failure.reason {
        CopyError::Refused(
            ErrorCode::NOT_LEADER_OR_FOLLOWER
            | ErrorCode::FENCED_LEADER_EPOCH
            | ErrorCode::UNKNOWN_LEADER_EPOCH,
        ) => format!(
            "{server} is running, but is not the leader; an election needs {} servers that have \
             their data and free space",
            node.voter_count() / 2 + 1
        ),
        CopyError::Peer(error) => format!("{server}: {error}"),
        _ => failure.to_string(),
    }
}
