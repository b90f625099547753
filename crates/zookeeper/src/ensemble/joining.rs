//! Probes the other servers until a new server knows its ensemble, and imports the files of
//! Apache ZooKeeper if this server has the newest.
//!
//! Not the job of this module: the decision, which is in `znode::founding`.
//!
//! Invariant: a vote is stored before it is published, and an import before the membership.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use protocol::Uuid;
use quorum::QuorumError;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::{info, warn};
use znode::apache::{DIRECTORY, Recovered};
use znode::founding::{self, Decision, PeersWithData};
use znode::wire::{Origin, Purpose, ServerStatus};

use super::election_port::{dial, probe_over};
use crate::directory::{Directories, Stored, initialize_path, log_directory, membership_path};
use crate::error::Error;
use crate::membership::Membership;
use crate::node::Node;
use crate::sockets::invalid;

const PROBE_INTERVAL: Duration = Duration::from_millis(50);
/// The interval after the delay. A peer may still be Apache ZooKeeper, which logs every probe.
const SLOW_PROBE_INTERVAL: Duration = Duration::from_millis(500);
/// The wait for a peer that an import does not need. Sessions are timing out meanwhile.
const SPARE_PEER_TIMEOUT: Duration = Duration::from_millis(500);
/// The time after which a majority founds an ensemble without the other servers.
const FOUNDING_DELAY: Duration = Duration::from_secs(3);

/// Sets the response to probes. It must be called before the election port is served.
pub(crate) fn publish_stored(node: &Node, stored: &Stored) {
    node.status.send_modify(|status| {
        status.files = stored.recovered.as_ref().map(|it| it.position).unwrap_or_default();
        status.has_stale_files = stored.has_stale_files;
    });
    if let Some(membership) = &stored.membership {
        publish(node, membership);
    }
}

/// Returns the membership once it is stored and published.
pub(crate) async fn join(
    node: &Arc<Node>,
    directories: &Directories,
    recovered: Option<Recovered>,
) -> Result<Membership, Error> {
    let membership = agree(node, directories).await?;
    if let Some(importer) = membership.origin.importer() {
        let zxid = membership.origin.position.zxid;
        if importer == node.config.server_id && !membership.is_catching_up {
            import(node, recovered.as_ref(), membership.origin).await?;
            info!("imported the files of Apache ZooKeeper up to zxid {zxid}");
        } else {
            info!("the ensemble starts from zxid {zxid} of server.{importer}; fetching its state");
        }
    }
    node.environment.background.spawn(async move { drop(recovered) });
    directories.remove_initialize_file().await?;
    directories.store(&membership).await?;
    publish(node, &membership);
    Ok(membership)
}

async fn agree(node: &Arc<Node>, directories: &Directories) -> Result<Membership, Error> {
    let (started_at, mut warned) = (Instant::now(), BTreeSet::new());
    let mut with_data = PeersWithData::default();
    loop {
        let has_waited = started_at.elapsed() >= FOUNDING_DELAY;
        let mut warn_once = |message: String| {
            if has_waited && warned.insert(message.clone()) {
                warn!("{message}");
            }
        };
        let (peers, is_misconfigured) = probe_peers(node, &mut with_data, &mut warn_once).await;
        let local = node.status.borrow().clone();
        let decision = founding::decide(&local, &peers, has_waited && !is_misconfigured);
        let vote = match with_data.restrict(decision) {
            Decision::Wait => None,
            Decision::WaitForFiles(servers) => {
                warn_once(format!(
                    "an import needs the files of Apache ZooKeeper on a majority, but only the \
                     servers {servers:?} have them; waiting. Files that klamm.imported marks as \
                     stale do not count"
                ));
                None
            }
            Decision::Propose(origin) | Decision::Vote(_, origin)
                if origin.importer().is_none() && !directories.may_start_empty().await? =>
            {
                let path = initialize_path(&node.config);
                let advice =
                    format!("for a new ensemble, create {} on each server", path.display());
                warn_once(format!(
                    "db.autocreate is false: waiting for a server with data; {advice}"
                ));
                None
            }
            Decision::WaitForData(servers) => {
                warn_once(format!(
                    "the servers {servers:?} may have data, or are still loading; waiting. To \
                     start an empty ensemble without them, stop them and restart this server"
                ));
                None
            }
            Decision::WaitForAll => {
                let reason = "the ensemble is older than this server's start, and an absent server \
                    may have its data; waiting for all servers or for a leader";
                warn_once(reason.to_owned());
                None
            }
            Decision::Propose(origin) => {
                let bits =
                    u128::from(node.random.number()) << 64 | u128::from(node.random.number());
                Some((Uuid::from_u128(bits).to_string(), origin))
            }
            Decision::Vote(ensemble, origin) => Some((ensemble, origin)),
            Decision::Refuse(id) => return Err(refusal(node, id)),
            Decision::Join { ensemble, origin, has_begun: is_catching_up } => {
                return Ok(Membership { ensemble, origin, is_founding: false, is_catching_up });
            }
        };
        if let Some((ensemble, origin)) = vote {
            let vote = Membership { ensemble, origin, is_founding: true, is_catching_up: false };
            directories.store(&vote).await?;
            let founders = founding::founders(&vote.ensemble, &peers);
            node.status.send_modify(|status| status.founders = founders);
            publish(node, &vote);
        } else {
            let is_slow = has_waited && peers.is_empty();
            sleep(if is_slow { SLOW_PROBE_INTERVAL } else { PROBE_INTERVAL }).await;
        }
    }
}

async fn import(node: &Node, recovered: Option<&Recovered>, origin: Origin) -> Result<(), Error> {
    let Some(Recovered { state, .. }) = recovered.filter(|it| it.position == origin.position)
    else {
        let reason = "the import of version-2 was interrupted, and its files have changed; restore \
            them, or remove klamm and klamm.imported on every server to start over";
        return Err(Error::directory(membership_path(&node.config), reason));
    };
    let (disk, directory) = (node.environment.disk.as_ref(), log_directory(&node.config));
    let records = state.snapshot_records();
    let written = quorum::write_imported(disk, &directory, records, node.now().wall_ms).await;
    Ok(written.map_err(QuorumError::from)?)
}

fn publish(node: &Node, membership: &Membership) {
    node.status.send_modify(|status| {
        (status.ensemble, status.origin) = (membership.ensemble.clone(), membership.origin);
        (status.is_member, status.has_begun) = (!membership.is_founding, membership.is_catching_up);
    });
}

fn refusal(node: &Node, id: i32) -> Error {
    let zxid = node.status.borrow().files.zxid;
    let reason = format!(
        "it has transactions up to zxid {zxid}, and the ensemble of server.{id} started without \
         them. To import them and discard that ensemble's writes, stop all servers, move their \
         klamm directories away, and copy this version-2 to them; to discard these transactions, \
         move version-2 away"
    );
    Error::directory(node.config.data_dir.join(DIRECTORY), reason)
}

/// The peers that count, and whether another peer responds. That peer may have the data, so
/// nothing is founded without it.
async fn probe_peers(
    node: &Arc<Node>,
    with_data: &mut PeersWithData,
    mut warn: impl FnMut(String),
) -> (Vec<ServerStatus>, bool) {
    let probes = node.config.peers().map(|(id, _)| (id, probe(Arc::clone(node), id)));
    let mut probes = JoinSet::from_iter(probes.map(async |(id, status)| (id, status.await)));
    let (mut peers, mut is_misconfigured) = (Vec::new(), false);
    loop {
        let can_import = founding::can_import(&node.status.borrow(), &peers);
        let limit = if can_import { SPARE_PEER_TIMEOUT } else { Duration::MAX };
        let Ok(Some(probed)) = timeout(limit, probes.join_next()).await else { break };
        let (id, status) = probed.expect("a panic ends the server");
        let checked = status.and_then(|status| {
            with_data.note(id, status.as_ref());
            let status =
                status.ok_or_else(|| io::Error::other("it is still loading, or paused"))?;
            founding::check(&node.status.borrow(), id, &status).map_err(invalid)?;
            Ok(status)
        });
        match checked {
            Ok(status) => peers.push(status),
            Err(error) => {
                is_misconfigured |= error.kind() == io::ErrorKind::InvalidData;
                warn(format!("join the ensemble of server.{id}: {error}; retrying"));
            }
        }
    }
    (peers, is_misconfigured)
}

/// `None` if the peer accepts the connection but does not respond.
async fn probe(node: Arc<Node>, id: i32) -> io::Result<Option<ServerStatus>> {
    let deadline = Instant::now() + 2 * node.config.peer_timeout;
    let connection = timeout_at(deadline, dial(&node, id)).await??;
    let response = probe_over(&node, connection, id, Purpose::MUTUAL_PROBE);
    timeout_at(deadline, response).await.ok().transpose()
}
