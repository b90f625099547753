//! Probes the other servers until a new server knows its ensemble, and imports the files of
//! Apache ZooKeeper if this server has the newest. A standalone server that becomes a member
//! probes them too.
//!
//! Not the job of this module: the decision, which is in `znode::founding`.
//!
//! Invariant: a vote is stored before it is published, and an import before the membership.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use net::SpawnOnRuntime;
use protocol::Uuid;
use quorum::QuorumError;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::{info, warn};
use znode::apache::{DIRECTORY, Recovered};
use znode::founding::{self, Attendance, Decision, Growth, PeersWithData};
use znode::wire::{Origin, Purpose, ServerStatus};

use super::election_port::{dial, probe_over};
use super::quorum_port;
use crate::directory::{Directories, Stored, initialize_path, log_directory, membership_path};
use crate::error::Error;
use crate::membership::Membership;
use crate::node::Node;
use crate::ports::{MemberPorts, listen};
use crate::sockets::invalid;

const PROBE_INTERVAL: Duration = Duration::from_millis(50);
/// The interval after the delay. A peer may still be Apache ZooKeeper, which logs every probe.
const SLOW_PROBE_INTERVAL: Duration = Duration::from_millis(500);
/// The wait for a peer that an import does not need. Sessions are timing out meanwhile.
const SPARE_PEER_TIMEOUT: Duration = Duration::from_millis(500);
/// The time after which a majority may found an ensemble without the other servers.
const FOUNDING_DELAY: Duration = Duration::from_secs(3);

/// The wait for the other servers.
struct Wait {
    started_at: Instant,
    warned: BTreeSet<String>,
    /// Whether a member of an ensemble that has had a leader has responded.
    has_seen_ensemble: bool,
}

/// Sets the response to probes, and the former servers. It must be called before a port is served.
pub(crate) fn publish_stored(node: &Node, stored: &Stored) {
    node.status.send_modify(|status| {
        status.files = stored.recovered.as_ref().map(|it| it.position).unwrap_or_default();
        status.has_stale_files = stored.has_stale_files;
    });
    match &stored.membership {
        Some(it) if it.is_growing(&node.config) => {
            node.status.send_modify(|status| status.has_begun = true);
        }
        Some(membership) => {
            let former =
                node.former_members.get_or_init(|| membership.former_members(&node.config));
            node.peer_security.accept_former(former.values().map(|it| it.quorum.host.clone()));
            publish(node, membership);
        }
        None => {}
    }
}

/// Keeps an empty server that lists only itself from founding a second ensemble. `reconfig`
/// rewrites no `zoo.cfg`, so the server may be a voter that has lost its disk.
pub(crate) async fn check_is_new(
    node: &Node,
    directories: &Directories,
    ports: &mut MemberPorts,
) -> Result<(), Error> {
    let config = &node.config;
    let may_have_grown = config.settings.allows_reconfig && config.members.len() == 1;
    if !may_have_grown || directories.has_initialize_file().await? {
        return Ok(());
    }
    let port = ports.quorum.take().expect("a member has bound its ports");
    info!("server.N lists only this server; checking that no ensemble has it as a voter");
    if quorum_port::is_addressed(node, listen(port)?).await {
        let reason = "this server has no data and lists only itself, but it belongs to an existing \
            ensemble, whose servers connect to it; add their server.N lines, which \
            `klamm zookeeper shell HOST:PORT config` prints";
        return Err(Error::directory(&config.data_dir, reason));
    }
    ports.rebind_quorum(node).await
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
    node.environment.background.spawn_boxed(async move { drop(recovered) });
    directories.remove_initialize_file().await?;
    directories.store(&membership).await?;
    publish(node, &membership);
    Ok(membership)
}

/// Makes a standalone server the only voter of an ensemble. The ensemble gets a new id, so that a
/// copy of the standalone data is never taken for a replica.
pub(crate) async fn grow(
    node: &Arc<Node>,
    directories: &Directories,
    standalone: Membership,
) -> Result<Membership, Error> {
    let mut wait = Wait::begin();
    loop {
        let (peers, _) = probe_peers(node, &mut PeersWithData::default(), &mut wait).await;
        let growth = founding::grow(&node.status.borrow(), &peers);
        match growth {
            Growth::Begin => break,
            Growth::WaitForMajority => wait.warn(
                "this server was standalone; waiting for a majority of the configured servers"
                    .to_owned(),
            ),
            Growth::WaitForEmpty(servers) => wait.warn(format!(
                "this server was standalone, and the servers {servers:?} have data too; waiting. \
                 Keep the data of one side, and move the klamm directories of the other away"
            )),
        }
        wait.back_off(&peers).await;
    }
    let membership = Membership {
        ensemble: random_id(node),
        initial_voters: vec![node.config.server_id],
        addresses: node.config.members.clone(),
        ..standalone
    };
    directories.store(&membership).await?;
    publish(node, &membership);
    info!("this server was standalone, and starts the ensemble with its data");
    Ok(membership)
}

async fn agree(node: &Arc<Node>, directories: &Directories) -> Result<Membership, Error> {
    let (mut wait, mut with_data) = (Wait::begin(), PeersWithData::default());
    let membership = |ensemble, origin, initial_voters| Membership {
        ensemble,
        origin,
        initial_voters,
        addresses: node.config.members.clone(),
        is_founding: false,
        is_catching_up: false,
    };
    loop {
        let has_waited = wait.is_long();
        let (peers, is_misconfigured) = probe_peers(node, &mut with_data, &mut wait).await;
        let attendance = match has_waited && !is_misconfigured {
            false => Attendance::All,
            true if directories.has_initialize_file().await? => Attendance::Majority,
            true => Attendance::MajorityWithFiles,
        };
        let decision = founding::decide(&node.status.borrow(), &peers, attendance);
        let vote = match with_data.restrict(decision) {
            Decision::Propose(origin) | Decision::Vote(_, origin)
                if origin.importer().is_none() && !directories.may_start_empty().await? =>
            {
                let path = initialize_path(&node.config);
                let advice =
                    format!("for a new ensemble, create {} on each server", path.display());
                wait.warn(format!(
                    "db.autocreate is false: waiting for a server with data; {advice}"
                ));
                None
            }
            Decision::Propose(origin) => Some((random_id(node), origin)),
            Decision::Vote(ensemble, origin) => Some((ensemble, origin)),
            Decision::Refuse(id) => return Err(refusal(node, id)),
            Decision::Join { ensemble, origin, has_begun: is_catching_up, initial_voters } => {
                return Ok(Membership {
                    is_catching_up,
                    ..membership(ensemble, origin, initial_voters)
                });
            }
            Decision::WaitForData(_) if wait.has_seen_ensemble => {
                let reason = "the ensemble is running; waiting until one of its servers has this \
                    server's address in server.N";
                wait.warn(reason.to_owned());
                None
            }
            waiting => {
                reason_to_wait(node, &waiting).into_iter().for_each(|reason| wait.warn(reason));
                None
            }
        };
        if let Some((ensemble, origin)) = vote {
            let vote = Membership {
                is_founding: true,
                ..membership(ensemble, origin, node.config.server_ids())
            };
            directories.store(&vote).await?;
            let founders = founding::founders(&vote.ensemble, &peers);
            node.status.send_modify(|status| status.founders = founders);
            publish(node, &vote);
        } else {
            wait.back_off(&peers).await;
        }
    }
}

fn reason_to_wait(node: &Node, decision: &Decision) -> Option<String> {
    let path = initialize_path(&node.config);
    let path = path.display();
    Some(match decision {
        Decision::WaitForFiles(servers) => format!(
            "an import needs the files of Apache ZooKeeper on a majority, but only the servers \
             {servers:?} have them; waiting. Files that klamm.imported marks as stale do not count"
        ),
        Decision::WaitForData(servers) => format!(
            "the servers {servers:?} may have data, or are still loading; waiting. To start an \
             empty ensemble without them, stop them, create {path}, and restart this server"
        ),
        Decision::WaitForAbsent(servers) => format!(
            "the servers {servers:?} are absent and may have data; waiting. To start an empty \
             ensemble without them, create {path} on each running server"
        ),
        Decision::WaitForAll => "the ensemble is older than this server's start, and an absent \
            server may have its data; waiting for all servers or for a leader"
            .to_owned(),
        _ => return None,
    })
}

fn random_id(node: &Node) -> String {
    let bits = u128::from(node.random.number()) << 64 | u128::from(node.random.number());
    Uuid::from_u128(bits).to_string()
}

impl Wait {
    fn begin() -> Self {
        Self { started_at: Instant::now(), warned: BTreeSet::new(), has_seen_ensemble: false }
    }

    /// Logs each message once, but none while the other servers may just be starting.
    fn warn(&mut self, message: String) {
        if self.is_long() && self.warned.insert(message.clone()) {
            warn!("{message}");
        }
    }

    fn is_long(&self) -> bool {
        self.started_at.elapsed() >= FOUNDING_DELAY
    }

    async fn back_off(&self, peers: &[ServerStatus]) {
        let is_slow = self.is_long() && peers.is_empty();
        sleep(if is_slow { SLOW_PROBE_INTERVAL } else { PROBE_INTERVAL }).await;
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
        status.is_member = !membership.is_founding;
        status.has_begun |= membership.is_catching_up;
        status.initial_voters = Some(membership.initial_voters.clone());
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
    wait: &mut Wait,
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
            wait.has_seen_ensemble |= status.is_member && status.has_begun;
            founding::check(
                &node.status.borrow(),
                id,
                &status,
                node.config.settings.allows_reconfig,
            )
            .map_err(invalid)?;
            Ok(status)
        });
        match checked {
            Ok(status) => peers.push(status),
            Err(error) => {
                is_misconfigured |= error.kind() == io::ErrorKind::InvalidData;
                wait.warn(format!("join the ensemble of server.{id}: {error}; retrying"));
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
