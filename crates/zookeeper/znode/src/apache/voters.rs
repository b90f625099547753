//! Compares the configured servers with the voters in `/zookeeper/config`.
//!
//! The newest files of a majority have every acknowledged write only if it is a majority of
//! ZooKeeper's voters. The znode can be out of date: a change of `zoo.cfg` is no transaction.

use thiserror::Error;

use crate::path;
use crate::state::State;

#[derive(Debug, PartialEq, Eq, Error)]
pub enum VoterMismatch {
    #[error("its ensemble had the voters {0:?}, which are not the configured servers")]
    Ids(Vec<i64>),
    #[error("its ensemble had groups, whose quorums need not be majorities")]
    Groups,
}

/// `servers` is in ascending order.
///
/// # Errors
/// When a majority of `servers` may lack an acknowledged write.
pub fn check_voters(state: &State, servers: &[i32]) -> Result<(), VoterMismatch> {
    let config = state.tree().get(path::CONFIG).ok().and_then(|znode| znode.data());
    compare(&String::from_utf8_lossy(config.unwrap_or_default()), servers)
}

fn compare(config: &str, servers: &[i32]) -> Result<(), VoterMismatch> {
    let members = config.lines().filter_map(|line| line.strip_prefix("server.")?.split_once('='));
    let voters = members.filter(|(_, addresses)| !addresses.contains(":observer"));
    let mut ids: Vec<i64> = voters.filter_map(|(id, _)| id.parse().ok()).collect();
    ids.sort_unstable();
    // A standalone server, or the only voter, has every write.
    if ids.len() > 1 && !servers.iter().map(|id| i64::from(*id)).eq(ids.iter().copied()) {
        Err(VoterMismatch::Ids(ids))
    } else if config.lines().any(|line| line.starts_with("group.")) {
        Err(VoterMismatch::Groups)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_servers_must_be_the_voters_without_the_observers() {
        let config = "server.10=a:1:2:participant;0.0.0.0:3\nserver.2=observer:1:2:participant\n\
            server.3=c:1:2:observer;0.0.0.0:3\nversion=0";
        assert_eq!(compare(config, &[2, 10]), Ok(()));
        for servers in [&[0][..], &[2, 3], &[2, 3, 10]] {
            assert_eq!(compare(config, servers), Err(VoterMismatch::Ids(vec![2, 10])));
        }
        let grouped = format!("group.1=2:10\n{config}");
        assert_eq!(compare(&grouped, &[2, 10]), Err(VoterMismatch::Groups));
    }

    #[test]
    fn the_files_of_a_single_server_fit_any_ensemble() {
        for config in ["", "server.7=a:1:2:participant\nversion=0"] {
            assert_eq!(compare(config, &[1, 2, 3]), Ok(()));
        }
    }
}
