//! The state of the controller quorum, as DescribeQuorum reports it.
//!
//! A broker holds a request for the controller until one is active, so the only sign of a missing
//! quorum is a broker that responds to other requests and not to this one.

use client::admin::{self, QuorumInfo};
use client::probe::{Probe, ProbeError};
use net::transport::Address;
use protocol::generated::DescribeQuorumResponse;
use protocol::{ErrorCode, Uuid};

/// The time without a fetch after which a replica counts as down: Kafka's default of
/// `controller.quorum.fetch.timeout.ms`. Replicas fetch at least twice a second.
const FETCH_TIMEOUT_MS: i64 = 2_000;

/// The error codes of a node that reaches no active controller.
const WITHOUT_LEADER: [ErrorCode; 3] =
    [ErrorCode::NOT_CONTROLLER, ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::REQUEST_TIMED_OUT];

/// The quorum as seen through one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QuorumState {
    Active(Quorum),
    /// The node reaches no active controller.
    Missing,
    /// The request failed for this other reason, such as a missing permission.
    Unknown(String),
}

/// A quorum with an active controller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorum {
    pub leader_id: i32,
    pub leader_epoch: i32,
    pub voters: Vec<QuorumReplica>,
    pub observers: Vec<QuorumReplica>,
}

/// A voter or an observer, relative to the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumReplica {
    pub id: i32,
    /// Zero for a static voter.
    pub directory_id: Uuid,
    /// Records behind the leader; none if the replica has not fetched from this leader.
    pub lag: Option<i64>,
    /// Time since its last fetch, by the leader's clock; none if that is not known.
    pub silent_ms: Option<i64>,
}

impl QuorumState {
    /// Queries the node at this address.
    pub async fn describe(probe: &Probe, address: &Address) -> Self {
        match probe.send(address, &QuorumInfo::request()).await {
            Ok(response) => match response.decode() {
                Ok(response) => Self::of(&response),
                Err(error) => Self::Unknown(error.to_string()),
            },
            Err(ProbeError::Timeout(_)) => Self::Missing,
            Err(error) => Self::Unknown(error.to_string()),
        }
    }

    fn of(response: &DescribeQuorumResponse<'_>) -> Self {
        let info = match QuorumInfo::of_response(response) {
            Ok(info) if info.leader_id >= 0 => info,
            Err(error) if !error.code().is_none_or(|code| WITHOUT_LEADER.contains(&code)) => {
                return Self::Unknown(error.to_string());
            }
            _ => return Self::Missing,
        };
        let leader = info.voters.iter().find(|voter| voter.id == info.leader_id);
        let replicas = |states: &[admin::QuorumReplica]| {
            let mut replicas: Vec<_> =
                states.iter().map(|state| QuorumReplica::of(state, leader)).collect();
            replicas.sort_by_key(|replica| replica.id);
            replicas
        };
        Self::Active(Quorum {
            leader_id: info.leader_id,
            leader_epoch: info.leader_epoch,
            voters: replicas(&info.voters),
            observers: replicas(&info.observers),
        })
    }

    pub const fn active(&self) -> Option<&Quorum> {
        match self {
            Self::Active(quorum) => Some(quorum),
            Self::Missing | Self::Unknown(_) => None,
        }
    }
}

impl Quorum {
    /// The number of voters that make a majority.
    pub const fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// The voters that do not fetch from the leader.
    pub fn voters_down(&self) -> impl Iterator<Item = &QuorumReplica> {
        self.voters.iter().filter(|voter| voter.id != self.leader_id && voter.is_down())
    }
}

impl QuorumReplica {
    fn of(state: &admin::QuorumReplica, leader: Option<&admin::QuorumReplica>) -> Self {
        let behind = |value: fn(&admin::QuorumReplica) -> i64| {
            let (own, of_leader) = (value(state), leader.map_or(-1, value));
            (own >= 0 && of_leader >= 0).then(|| (of_leader - own).max(0))
        };
        Self {
            id: state.id,
            directory_id: state.directory_id,
            lag: behind(|state| state.log_end_offset),
            silent_ms: behind(|state| state.last_fetch_ms.unwrap_or(-1)),
        }
    }

    /// Whether it has stopped fetching from the leader, or has never started.
    pub fn is_down(&self) -> bool {
        self.silent_ms.map_or(self.lag.is_none(), |silent_ms| silent_ms > FETCH_TIMEOUT_MS)
    }
}

#[cfg(test)]
mod tests {
    use protocol::generated::describe_quorum_response::{self as response, ReplicaState};
    use protocol::topic::METADATA_TOPIC;

    use super::*;

    fn state_of(error_code: ErrorCode, voters: &[(i32, i64, i64)]) -> QuorumState {
        let voters = voters.iter().map(|&(replica_id, log_end_offset, last_fetch_timestamp)| {
            ReplicaState { replica_id, log_end_offset, last_fetch_timestamp, ..Default::default() }
        });
        let partitions = vec![response::PartitionData {
            error_code,
            leader_id: 1,
            current_voters: voters.collect(),
            ..Default::default()
        }];
        let topics = vec![response::TopicData { topic_name: METADATA_TOPIC.into(), partitions }];
        QuorumState::of(&DescribeQuorumResponse { topics, ..Default::default() })
    }

    #[test]
    fn voters_are_down_by_the_clock_of_the_leader() {
        let voters = [(4, -1, -1), (1, 50, 9_000), (2, 50, 8_500), (3, 40, 6_000)];
        let state = state_of(ErrorCode::NONE, &voters);
        let quorum = state.active().unwrap();
        let down = quorum.voters_down().map(|voter| (voter.id, voter.lag, voter.silent_ms));
        assert_eq!(down.collect::<Vec<_>>(), [(3, Some(10), Some(3_000)), (4, None, None)]);
        assert_eq!(quorum.majority(), 3);
    }

    #[test]
    fn a_missing_permission_is_not_a_missing_quorum() {
        assert_eq!(state_of(ErrorCode::NOT_LEADER_OR_FOLLOWER, &[]), QuorumState::Missing);
        let denied = state_of(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, &[]);
        assert!(matches!(denied, QuorumState::Unknown(_)), "{denied:?}");
    }
}
