//! The leader's check that a replica is reachable before it becomes a voter (KIP-853). A voter that
//! nobody reaches cannot be asked for its vote, so the next election could fail for ever.
//!
//! Departure from Kafka, which sends ApiVersions: the probe is a BeginQuorumEpoch addressed to the
//! replica. It also detects an address that leads to another node, such as `localhost`.

use net::peer::PeerError;
use net::transport::Address;
use protocol::ErrorCode;
use protocol::ids::LeaderEpoch;
use raft::{BeginEpoch, Voter, VoterRequest};
use thiserror::Error;

use crate::quorum::Quorum;
use crate::voter_messages;

/// Reasons why a replica counts as unreachable.
#[derive(Debug, Clone, Error)]
pub enum ProbeError {
    #[error("it has no address on the controller listener")]
    NoAddress,
    #[error("it is not reachable at {address}: {source}")]
    Unreachable { address: Address, source: PeerError },
    #[error("the node at {address} is not this controller: it responds with {}", error.name())]
    OtherNode { address: Address, error: ErrorCode },
}

impl Quorum {
    /// Checks that `voter` responds at its address. This node must have led `epoch`.
    ///
    /// # Errors
    /// When there is no response within the request timeout, or one from another node.
    pub async fn probe_voter(&self, voter: &Voter, epoch: LeaderEpoch) -> Result<(), ProbeError> {
        let options = self.others.as_ref().ok_or(ProbeError::NoAddress)?;
        let address = options.address_of(voter).ok_or(ProbeError::NoAddress)?;
        let local = self.raft(|raft| raft.local().clone());
        let begin = BeginEpoch { epoch, leader_id: local.key.id, voter: Some(voter.key) };
        let request = VoterRequest::BeginEpoch(begin);
        let peer = options.peer(local.key.id, 1).at(&address);
        let topic = self.replica.identity.topic;
        match voter_messages::ask(&peer, options, topic, &request, &local.endpoints).await {
            Ok((response, _)) if response.error == ErrorCode::NONE => Ok(()),
            Ok((response, _)) => Err(ProbeError::OtherNode { address, error: response.error }),
            Err(source) => Err(ProbeError::Unreachable { address, source }),
        }
    }
}
