//! The local replica as the controller sees it: the input of the rules in `candidacy`, `integrity`
//! and `absence`.

use protocol::ids::{BrokerId, LeaderEpoch};

/// The metadata of a partition, from the viewpoint of this broker's replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaRegistration {
    pub leadership: Leadership,
    pub leader_epoch: LeaderEpoch,
    pub is_in_isr: bool,
    /// Whether it is an eligible leader replica (KIP-966).
    pub is_eligible: bool,
    /// Whether it was the last leader, which is elected when the ISR and the ELR are empty.
    pub is_last_known_leader: bool,
    /// Whether this broker is neither fenced nor in controlled shutdown.
    pub is_broker_active: bool,
    pub has_other_replicas: bool,
    /// Whether another replica is in the ISR or the ELR.
    pub has_other_candidates: bool,
    /// The other ISR members that the controller could elect now.
    pub successors: Vec<BrokerId>,
    /// Whether the metadata version has directory assignments (KIP-858). Without them a replica
    /// cannot withdraw from elections.
    pub has_directories: bool,
    pub directory: RegisteredDirectory,
}

/// The leader of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leadership {
    /// This broker.
    Local,
    /// Another broker.
    Remote,
    /// None.
    Vacant,
}

/// The log directory that the controller has assigned to the replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RegisteredDirectory {
    /// The directory that holds the log, or the one that it is being moved to.
    Current,
    /// Another online directory of this broker.
    Local,
    /// None yet.
    Unassigned,
    /// The replica was reported as lost.
    Lost,
    /// A directory that is offline, or that this broker does not have.
    Foreign,
}

/// The reason why a replica has no log yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CreationObstacle {
    FullDisk,
    StalledDisk,
}

impl ReplicaRegistration {
    /// Whether the controller may elect the replica without being asked for an unclean election.
    pub(crate) const fn is_candidate(&self) -> bool {
        self.is_in_isr || self.is_eligible || self.is_last_known_leader
    }

    /// Whether a replica that cannot create its log is reported as lost, so that a successor leads.
    pub fn should_report_uncreated_log(
        &self,
        obstacle: CreationObstacle,
        has_offline_directory: bool,
    ) -> bool {
        // All disks can stall at once. If only leaders report, the last one remains a candidate.
        if obstacle == CreationObstacle::StalledDisk && self.leadership != Leadership::Local {
            return false;
        }
        // A lost replica could be in the offline directory, and would never be created.
        self.directory != RegisteredDirectory::Lost
            && !has_offline_directory
            && self.has_directories
            && !self.successors.is_empty()
    }
}

impl RegisteredDirectory {
    /// Whether the controller counts a replica in this directory as online.
    pub const fn is_online(self) -> bool {
        matches!(self, Self::Current | Self::Local | Self::Unassigned)
    }
}
