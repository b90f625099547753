//! The quorum as its leader sees it: the voters, and how far each has the log (KIP-595, KIP-853).

use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use raft::{Endpoint, Progress, Raft, ReplicaKey, Role};

use crate::quorum::Quorum;

/// The state of the quorum at its leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumDescription {
    pub leader_id: i32,
    pub epoch: LeaderEpoch,
    /// The offset below which everything is committed; none before the leader knows it.
    pub high_watermark: Option<Offset>,
    /// By ascending id.
    pub voters: Vec<ReplicaDescription>,
    /// The other nodes that copy the log, by ascending id.
    pub observers: Vec<ReplicaDescription>,
}

/// A replica of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaDescription {
    pub key: ReplicaKey,
    pub endpoints: Vec<Endpoint>,
    /// The offset below which it has everything durably; none before the leader knows it.
    pub log_end_offset: Option<Offset>,
    /// Time of its last fetch, in milliseconds since 1970; now for the leader.
    pub last_fetch_ms: i64,
    /// The last time when it had the leader's whole log, in milliseconds since 1970.
    pub last_caught_up_ms: i64,
}

impl Quorum {
    /// The present state of the quorum, if this node leads it.
    pub fn describe(&self, now: Now) -> Option<QuorumDescription> {
        let state = self.replica.lock();
        let raft = &state.raft;
        let high_watermark = raft.high_watermark();
        let (Role::Leader(leader), Some(replicas)) = (raft.role(), raft.replicas()) else {
            return None;
        };
        let voters = raft.voters().iter().map(|voter| {
            let progress = replicas.of_voter(voter);
            let is_local = voter.is(raft.local().key);
            let of_other = |value: fn(&Progress) -> i64| progress.map_or(-1, value);
            ReplicaDescription {
                key: voter.key,
                endpoints: voter.endpoints.clone(),
                log_end_offset: match is_local {
                    true => high_watermark.and(raft.durable_end_offset()),
                    false => progress.map(|progress| progress.end_offset),
                },
                last_fetch_ms: match is_local {
                    true => now.wall_ms,
                    false => of_other(|progress| progress.last_fetch_ms),
                },
                last_caught_up_ms: match is_local {
                    true => now.wall_ms,
                    false => of_other(|progress| progress.last_caught_up_ms),
                },
            }
        });
        let observers = replicas.observers(raft.voters(), now.wall_ms);
        let observers = observers.map(|(key, progress)| ReplicaDescription {
            key,
            endpoints: Vec::new(),
            log_end_offset: Some(progress.end_offset),
            last_fetch_ms: progress.last_fetch_ms,
            last_caught_up_ms: progress.last_caught_up_ms,
        });
        Some(QuorumDescription {
            leader_id: raft.local().key.id,
            epoch: leader.epoch,
            high_watermark,
            voters: voters.collect(),
            observers: observers.collect(),
        })
    }

    /// Checks that `kraft.version` can be raised: the log would have to name the voters by their
    /// directories.
    ///
    /// # Errors
    /// The reason why it cannot.
    pub fn check_kraft_version_upgrade(&self) -> Result<(), String> {
        self.raft(Raft::raised_kraft_version).map(drop).map_err(|voter_id| {
            format!(
                "Directory id must be known for all of the voters, but that of node {voter_id} is \
                 not"
            )
        })
    }
}
