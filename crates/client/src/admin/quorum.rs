//! The controller quorum: its state and its voters (KIP-853).

use std::collections::BTreeMap;
use std::fmt;

use net::transport::Address;
use protocol::generated::add_raft_voter_request::Listener;
use protocol::generated::describe_quorum_request::{PartitionData, TopicData};
use protocol::generated::describe_quorum_response::ReplicaState;
use protocol::generated::{
    AddRaftVoterRequest, DescribeQuorumRequest, DescribeQuorumResponse, RemoveRaftVoterRequest,
};
use protocol::topic::METADATA_TOPIC;
use protocol::{Collect, Uuid};

use super::Admin;
use super::call::Call;
use super::retry::{Attempt, missing_item};
use crate::{Error, Result};

/// The quorum as its leader describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumInfo {
    /// The active controller.
    pub leader_id: i32,
    /// The epoch of its leadership.
    pub leader_epoch: i32,
    /// The end of the committed metadata.
    pub high_watermark: i64,
    /// The controllers that vote.
    pub voters: Vec<QuorumReplica>,
    /// Brokers, and controllers that do not vote.
    pub observers: Vec<QuorumReplica>,
    /// The endpoints of each voter; empty before Kafka 3.9.
    pub endpoints: BTreeMap<i32, Vec<VoterEndpoint>>,
}

/// A voter or an observer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumReplica {
    /// Its `node.id`.
    pub id: i32,
    /// Zero for a static voter.
    pub directory_id: Uuid,
    /// The end of its metadata log; -1 if the leader does not know it.
    pub log_end_offset: i64,
    /// The time of its last fetch, by the leader's clock; none if it has never fetched.
    pub last_fetch_ms: Option<i64>,
    /// The last time at which it had the leader's whole log, by the leader's clock.
    pub last_caught_up_ms: Option<i64>,
}

/// A listener of a voter. It is displayed as `LISTENER://HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VoterEndpoint {
    /// The name of the listener.
    pub listener: String,
    /// Its advertised address.
    pub address: Address,
}

impl fmt::Display for VoterEndpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}://{}", self.listener, self.address)
    }
}

impl QuorumInfo {
    /// The request for the quorum of the metadata log, for a [`Probe`](crate::probe::Probe).
    pub fn request() -> DescribeQuorumRequest<'static> {
        let partitions = vec![PartitionData { partition_index: 0 }];
        let topics = vec![TopicData { topic_name: METADATA_TOPIC.into(), partitions }];
        DescribeQuorumRequest { topics }
    }

    /// Reads the response to [`Self::request`].
    ///
    /// # Errors
    /// When the response is an error.
    pub fn of_response(response: &DescribeQuorumResponse<'_>) -> Result<Self> {
        Error::check(response.error_code, response.error_message.as_deref())?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let partition = partitions.next().ok_or_else(missing_item)?;
        Error::check(partition.error_code, partition.error_message.as_deref())?;
        let endpoints = response.nodes.iter().map(|node| {
            let endpoints = node.listeners.iter().map(|listener| VoterEndpoint {
                listener: listener.name.to_string(),
                address: Address::new(&*listener.host, listener.port),
            });
            (node.node_id, endpoints.collect())
        });
        Ok(Self {
            leader_id: partition.leader_id,
            leader_epoch: partition.leader_epoch,
            high_watermark: partition.high_watermark,
            voters: partition.current_voters.iter().map(replica_of).collect(),
            observers: partition.observers.iter().map(replica_of).collect(),
            endpoints: endpoints.collect_map(),
        })
    }
}

impl Admin {
    /// Describes the controller quorum.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let quorum = admin.describe_metadata_quorum().await?;
    /// println!("controller {} leads {} voters", quorum.leader_id, quorum.voters.len());
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When the controller rejects the request or does not respond in time.
    pub async fn describe_metadata_quorum(&self) -> Result<QuorumInfo> {
        let send = |attempt: Attempt| async move {
            let response = attempt.send(&QuorumInfo::request(), 2).await?;
            QuorumInfo::of_response(&response.decode()?)
        };
        let call = Call::idempotent("describeMetadataQuorum").slow().served_by_controllers();
        self.call(call, self.broker_or_active_controller(), send).await
    }

    /// Makes an observer a voter.
    ///
    /// # Errors
    /// When the controller rejects the request or does not respond in time.
    pub async fn add_raft_voter(
        &self,
        voter_id: i32,
        voter_directory_id: Uuid,
        endpoints: &[VoterEndpoint],
    ) -> Result<()> {
        let send = |attempt: Attempt| async move {
            let listeners = endpoints.iter().map(|endpoint| Listener {
                name: endpoint.listener.as_str().into(),
                host: endpoint.address.host.as_str().into(),
                port: endpoint.address.port,
            });
            let request = AddRaftVoterRequest {
                cluster_id: None,
                timeout_ms: attempt.timeout_ms,
                voter_id,
                voter_directory_id,
                listeners: listeners.collect(),
                ..Default::default()
            };
            let response = attempt.send(&request, 1).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())
        };
        let call = Call::change("addRaftVoter").served_by_controllers();
        self.call(call, self.broker_or_active_controller(), send).await
    }

    /// Removes a voter from the quorum.
    ///
    /// # Errors
    /// When the controller rejects the request or does not respond in time.
    pub async fn remove_raft_voter(&self, voter_id: i32, voter_directory_id: Uuid) -> Result<()> {
        let send = |attempt: Attempt| async move {
            let request = RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id };
            let response = attempt.send(&request, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())
        };
        let call = Call::change("removeRaftVoter").served_by_controllers();
        self.call(call, self.broker_or_active_controller(), send).await
    }
}

fn replica_of(state: &ReplicaState) -> QuorumReplica {
    let known = |timestamp_ms: i64| (timestamp_ms >= 0).then_some(timestamp_ms);
    QuorumReplica {
        id: state.replica_id,
        directory_id: state.replica_directory_id,
        log_end_offset: state.log_end_offset,
        last_fetch_ms: known(state.last_fetch_timestamp),
        last_caught_up_ms: known(state.last_caught_up_timestamp),
    }
}
