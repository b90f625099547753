//! Probes the other servers until a server with an empty disk knows its ensemble.
//!
//! Not the job of this module: the decision, which is in `znode::founding`.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use protocol::Uuid;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::warn;
use znode::founding::{self, Decision};
use znode::wire::{Purpose, ServerStatus};

use super::election_port::{PROBE_TIMEOUT, probe};
use crate::directory::Membership;
use crate::node::Node;
use crate::sockets::invalid;

const PROBE_INTERVAL: Duration = Duration::from_millis(50);
/// The time after which a majority founds an ensemble without the other servers.
const FOUNDING_DELAY: Duration = Duration::from_secs(3);

pub(crate) async fn join(node: &Arc<Node>) -> Membership {
    let mut warned = BTreeSet::new();
    loop {
        let has_waited = node.started_at.elapsed() >= FOUNDING_DELAY;
        let probes = node.config.peers().map(|(id, _)| (id, checked_status(Arc::clone(node), id)));
        let probes = JoinSet::from_iter(probes.map(async |(id, status)| (id, status.await)));
        let (mut peers, mut is_misconfigured) = (Vec::new(), false);
        for (id, status) in probes.join_all().await {
            match status {
                Ok(status) => peers.push(status),
                Err(error) => {
                    // A server that responds may have the data, so nothing is founded without it.
                    is_misconfigured |= error.kind() == io::ErrorKind::InvalidData;
                    if has_waited && warned.insert((id, error.to_string())) {
                        warn!("join the ensemble of server.{id}: {error}; retrying");
                    }
                }
            }
        }
        let local = node.status.borrow().clone();
        let vote = |ensemble| node.status.send_modify(|status| status.ensemble = ensemble);
        match founding::decide(&local, &peers, has_waited && !is_misconfigured) {
            Decision::Wait => sleep(PROBE_INTERVAL).await,
            Decision::Propose => {
                let bits =
                    u128::from(node.random.number()) << 64 | u128::from(node.random.number());
                vote(Uuid::from_u128(bits).to_string());
            }
            Decision::Vote(ensemble) => vote(ensemble),
            Decision::Join { ensemble, has_begun } => {
                return Membership { ensemble, is_catching_up: has_begun };
            }
        }
    }
}

async fn checked_status(node: Arc<Node>, id: i32) -> io::Result<ServerStatus> {
    let status = timeout(2 * PROBE_TIMEOUT, probe(&node, id, Purpose::MUTUAL_PROBE)).await??;
    founding::check(&node.status.borrow(), id, &status).map_err(invalid)?;
    Ok(status)
}
