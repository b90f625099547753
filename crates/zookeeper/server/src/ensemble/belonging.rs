//! Keeps `ensemble.properties` of a running server up to date with the log.
//!
//! Invariant: a server reports that it has caught up only after that is stored. The leader may give
//! it a vote then, and a restart must not take that vote away.

use std::future::pending;
use std::time::Duration;

use quorum::Quorum;
use tokio::sync::oneshot;
use tokio::time::sleep;
use tracing::{info, warn};

use super::voter_changes::voter_ids;
use crate::config::Config;
use crate::directory::{Directories, membership_path};
use crate::error::Error;
use crate::membership::Membership;
use crate::node::Node;

/// The voters are compared after a commit, but at most this often.
const VOTER_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Notifies `caught_up` when this server may accept sessions.
pub(crate) async fn run(
    node: &Node,
    directories: &Directories,
    quorum: &Quorum,
    membership: Membership,
    caught_up: oneshot::Sender<()>,
) -> Result<(), Error> {
    let membership = note_caught_up(directories, quorum, membership).await?;
    let _ = caught_up.send(());
    note_voters(node, directories, quorum, membership).await
}

/// A standalone server has no ports for other voters, and its log may lack their writes.
pub(crate) fn check_standalone(config: &Config, quorum: &Quorum) -> Result<(), Error> {
    let voters = Vec::from_iter(voter_ids(quorum));
    if !config.members.is_empty() || voters == [config.server_id] {
        return Ok(());
    }
    let reason = format!(
        "the ensemble has the voting servers {voters:?}, so this server cannot run standalone; \
         restore server.N and remove the other servers first, or start from `klamm zookeeper \
         export`"
    );
    Err(Error::directory(membership_path(config), reason))
}

async fn note_caught_up(
    directories: &Directories,
    quorum: &Quorum,
    mut membership: Membership,
) -> Result<Membership, Error> {
    // If the quorum ends, its task reports the cause.
    if quorum.regained_vote().await.is_err() {
        pending::<()>().await;
    }
    if membership.is_catching_up {
        membership.is_catching_up = false;
        directories.store(&membership).await?;
        info!(
            "this server has caught up{}",
            if quorum.is_voter() { ", and votes again" } else { "" }
        );
    }
    Ok(membership)
}

/// Logs the changes of the voters, and stores the addresses of all that may lead.
async fn note_voters(
    node: &Node,
    directories: &Directories,
    quorum: &Quorum,
    mut membership: Membership,
) -> Result<(), Error> {
    let config = &node.config;
    let (mut status, mut logged) = (quorum.status(), config.server_ids());
    while !config.members.is_empty() {
        let voters = Vec::from_iter(voter_ids(quorum));
        let mut addresses = node.former_members.get().cloned().unwrap_or_default();
        addresses.retain(|id, _| voters.contains(id));
        addresses.extend(config.members.clone());
        if addresses != membership.addresses {
            let changed = Membership { addresses, ..membership.clone() };
            match directories.store(&changed).await {
                Ok(()) => membership = changed,
                // The server outlasts a full disk, and the next commit retries.
                Err(Error::Disk(error)) if error.is_disk_full() => {}
                Err(error) => return Err(error),
            }
        }
        if voters != logged {
            info!("the voting servers are {voters:?}; server.N lists {:?}", config.server_ids());
            let omitted =
                Vec::from_iter(voters.iter().filter(|id| !config.members.contains_key(id)));
            if !omitted.is_empty() {
                warn!(
                    "server.N omits the voting servers {omitted:?}; unless they are leaving, add \
                     them, or this server may not find its ensemble after a disk replacement"
                );
            }
            logged = voters;
        }
        sleep(VOTER_CHECK_INTERVAL).await;
        if status.changed().await.is_err() {
            break;
        }
    }
    Ok(())
}
