//! Decides which ensemble a server with an empty disk belongs to.
//!
//! `zoo.cfg` has no id of the ensemble, and its addresses differ between servers and over time. A
//! majority of empty servers therefore agrees on a random id, which later servers adopt.
//!
//! Invariants:
//! - A server votes for one id, so two ids never both get a majority.
//! - A peer counts only if each side reaches the other at its configured address. A wrong address
//!   or a duplicate `myid` therefore never joins an ensemble.

use thiserror::Error;

use crate::wire::ServerStatus;

#[derive(Debug, PartialEq, Eq)]
pub enum Decision {
    Wait,
    /// Vote for a new random id.
    Propose,
    Vote(String),
    /// If the ensemble has begun, this server may have lost records that it acknowledged. It must
    /// not vote in elections until it has caught up.
    Join {
        ensemble: String,
        has_begun: bool,
    },
}

/// The reason why a peer does not count.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum Mismatch {
    #[error("the server at its address has myid {0}")]
    OtherServer(i32),
    #[error("its configuration lists the servers {0:?}")]
    OtherServers(Vec<i32>),
    #[error("it cannot reach this server at the address of its server.{0}")]
    Unreachable(i32),
    #[error("it reaches another server as server.{0}: myid is a duplicate, or an address is wrong")]
    Duplicate(i32),
}

/// Checks the response to a mutual probe of the server `id`.
///
/// # Errors
/// When the two configurations do not describe one ensemble.
pub fn check(local: &ServerStatus, id: i32, peer: &ServerStatus) -> Result<(), Mismatch> {
    match peer.caller_incarnation {
        _ if peer.server_id != id => Err(Mismatch::OtherServer(peer.server_id)),
        _ if peer.servers != local.servers => Err(Mismatch::OtherServers(peer.servers.clone())),
        found if found == local.incarnation => Ok(()),
        0 => Err(Mismatch::Unreachable(local.server_id)),
        _ => Err(Mismatch::Duplicate(local.server_id)),
    }
}

/// The next step, from the peers that have passed [`check`]. Until `has_waited`, founding needs
/// all servers, because an absent server may have the data.
pub fn decide(local: &ServerStatus, peers: &[ServerStatus], has_waited: bool) -> Decision {
    let vote_count = |id: &str| peers.iter().chain([local]).filter(|it| it.ensemble == id).count();
    let members = peers.iter().filter(|peer| peer.is_member);
    if let Some(member) = members.max_by_key(|it| (vote_count(&it.ensemble), it.has_begun)) {
        return Decision::Join { ensemble: member.ensemble.clone(), has_begun: member.has_begun };
    }
    let majority = local.servers.len() / 2 + 1;
    if !local.ensemble.is_empty() {
        let join = Decision::Join { ensemble: local.ensemble.clone(), has_begun: false };
        return if vote_count(&local.ensemble) >= majority { join } else { Decision::Wait };
    }
    let voters = peers.iter().filter(|peer| !peer.ensemble.is_empty());
    if let Some(voter) = voters.max_by_key(|it| vote_count(&it.ensemble)) {
        return Decision::Vote(voter.ensemble.clone());
    }
    let needed = if has_waited { majority } else { local.servers.len() };
    let is_first = peers.iter().all(|peer| peer.server_id > local.server_id);
    if is_first && peers.len() + 1 >= needed { Decision::Propose } else { Decision::Wait }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(server_id: i32, ensemble: &str) -> ServerStatus {
        let (servers, ensemble) = (vec![1, 2, 3], ensemble.to_owned());
        ServerStatus { server_id, incarnation: 7, servers, ensemble, ..ServerStatus::default() }
    }

    fn join(ensemble: &str, has_begun: bool) -> Decision {
        Decision::Join { ensemble: ensemble.to_owned(), has_begun }
    }

    #[test]
    fn the_lowest_server_of_a_majority_founds_the_ensemble() {
        assert_eq!(decide(&server(1, ""), &[], true), Decision::Wait);
        assert_eq!(decide(&server(2, ""), &[server(3, "")], false), Decision::Wait);
        assert_eq!(decide(&server(2, ""), &[server(3, "")], true), Decision::Propose);
        assert_eq!(decide(&server(3, ""), &[server(2, "")], true), Decision::Wait);
        assert_eq!(decide(&server(1, ""), &[server(2, "x")], true), Decision::Vote("x".into()));
        assert_eq!(decide(&server(1, "y"), &[server(2, "x")], true), Decision::Wait);
        assert_eq!(decide(&server(3, "x"), &[server(2, "x")], true), join("x", false));
    }

    #[test]
    fn one_member_outweighs_a_majority_of_empty_servers() {
        let member = ServerStatus { is_member: true, has_begun: true, ..server(3, "x") };
        assert_eq!(decide(&server(1, "y"), &[server(2, "y"), member], true), join("x", true));
    }

    #[test]
    fn a_peer_that_reaches_another_process_as_this_server_does_not_count() {
        let peer = |caller_incarnation| ServerStatus { caller_incarnation, ..server(2, "") };
        assert_eq!(check(&server(1, ""), 2, &peer(7)), Ok(()));
        assert_eq!(check(&server(1, ""), 2, &peer(8)), Err(Mismatch::Duplicate(1)));
        assert_eq!(check(&server(1, ""), 3, &peer(7)), Err(Mismatch::OtherServer(2)));
    }
}
