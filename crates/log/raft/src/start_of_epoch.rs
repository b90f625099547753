//! The first records of a leader's epoch: they name the leader and, if the log does not have them
//! yet, `kraft.version` and the voters.

use protocol::Uuid;
use protocol::generated::control::LeaderChangeMessage;
use protocol::generated::control::leader_change_message::Voter as LeaderChangeVoter;
use protocol::ids::Offset;

use crate::batch::ControlRecord;
use crate::voter_history::VoterHistory;
use crate::voters::{KraftVersion, Voter, VoterSet};

/// The state that these records are made from.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StartOfEpoch<'a> {
    /// This node as its configuration describes it.
    pub(crate) local: &'a Voter,
    pub(crate) voters: &'a VoterSet,
    pub(crate) history: &'a VoterHistory,
    /// The voters that have elected the leader.
    pub(crate) granting: &'a [i32],
}

impl StartOfEpoch<'_> {
    pub(crate) fn records(&self) -> Vec<ControlRecord> {
        let voter = |id| LeaderChangeVoter { voter_id: id, voter_directory_id: Uuid::ZERO };
        // Kafka writes version 0, which has no directory ids, for every kraft.version; its tools
        // read no other.
        let mut records = vec![ControlRecord::LeaderChange(LeaderChangeMessage {
            version: 0,
            leader_id: self.local.key.id,
            voters: self.voters.iter().map(|each| voter(each.key.id)).collect(),
            granting_voters: self.granting.iter().copied().map(voter).collect(),
        })];
        let kraft_version = self.history.kraft_version();
        if kraft_version == KraftVersion::One {
            let latest = self.history.voters();
            let is_in_log = latest.is_some_and(|(offset, _)| offset >= Offset::ZERO);
            // The leader may be leaving the voters, or may advertise no address.
            let known = self.voters.voter(self.local.key.id);
            let known = known.filter(|_| !self.local.endpoints.is_empty());
            let described = known.map(|_| self.voters.with(self.local.clone()));
            let voters = described.as_ref().unwrap_or(self.voters);
            if !is_in_log || voters != self.voters {
                records.push(ControlRecord::KraftVersion(kraft_version));
                records.push(ControlRecord::Voters(voters.clone()));
            }
        }
        records
    }
}
