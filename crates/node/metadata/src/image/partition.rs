//! Defines the state of one partition: its replicas, leader and ISR.

use std::collections::BTreeSet;

use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord, PartitionRecord};
use protocol::{Collect, Uuid};

use super::{ClusterImage, PartitionHistory};
use super::{ReplayError, SnapshotWriter};
use crate::features::MetadataVersion;

/// The leader id of a partition that has no leader.
pub const NO_LEADER: i32 = -1;
/// The leader id in a `PartitionChangeRecord` that leaves the leader and the leader epoch
/// unchanged.
pub const NO_LEADER_CHANGE: i32 = -2;
/// The placeholder directory of a replica from before the cluster tracked log directories
/// (KIP-858).
pub const DIRECTORY_MIGRATING: Uuid = Uuid::from_u128(0);
/// The placeholder directory of a replica whose broker has yet to choose a log directory.
pub const DIRECTORY_UNASSIGNED: Uuid = Uuid::from_u128(1);
/// The placeholder directory of a replica that counts as offline. A broker reports this directory
/// if the replica's log is lost, or to withdraw the replica from elections, for example because its
/// disk is full.
pub const DIRECTORY_LOST: Uuid = Uuid::from_u128(2);

/// Returns whether `directory` is one of the first 100 ids, which are reserved for placeholders and
/// never identify a real directory.
pub fn is_reserved_directory(directory: Uuid) -> bool {
    u128::from_be_bytes(*directory.as_bytes()) < 100
}

/// The state that tells whether a leader was elected uncleanly and has yet to recover (KIP-704).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LeaderRecoveryState {
    /// The leader was elected cleanly, or has finished recovering from an unclean election.
    #[default]
    Recovered,
    /// The leader was elected uncleanly, and has not yet reported that it has recovered.
    Recovering,
}

/// The state of a partition according to the metadata log. Only the controller's records change the
/// state.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PartitionRegistration {
    /// The broker ids of the replicas, starting with the preferred leader.
    pub replicas: Vec<i32>,
    /// The log directory of each replica, in the same order as `replicas`.
    pub directories: Vec<Uuid>,
    /// The broker ids of the in-sync replicas.
    pub isr: Vec<i32>,
    /// The replicas that the reassignment in progress is removing.
    pub removing_replicas: Vec<i32>,
    /// The replicas that the reassignment in progress is adding.
    pub adding_replicas: Vec<i32>,
    /// The eligible leader replicas (ELR): replicas outside the ISR that have all committed records
    /// (KIP-966).
    pub eligible_leader_replicas: Vec<i32>,
    /// The last leader of a partition that has no leader now, as a one-element list. The controller
    /// considers that replica when the ISR and the ELR are empty. The last leader is recorded only
    /// while ELR is enabled.
    pub last_known_eligible_leader_replicas: Vec<i32>,
    /// The broker id of the leader, or [`NO_LEADER`].
    pub leader: i32,
    pub leader_recovery_state: LeaderRecoveryState,
    /// The leader epoch, which increases whenever the partition gets a new leader or loses its
    /// leader, and with some changes of the replicas or the ISR.
    pub leader_epoch: i32,
    /// The partition epoch, which increases with each change to the partition.
    pub partition_epoch: i32,
    pub history: PartitionHistory,
}

impl LeaderRecoveryState {
    /// Returns the code that represents this state in records.
    pub fn code(self) -> i8 {
        match self {
            Self::Recovered => 0,
            Self::Recovering => 1,
        }
    }

    pub(crate) fn of(code: i8) -> Result<Self, ReplayError> {
        match code {
            0 => Ok(Self::Recovered),
            1 => Ok(Self::Recovering),
            code => Err(ReplayError::InvalidField {
                field: "leader recovery state",
                value: i64::from(code),
            }),
        }
    }
}

impl PartitionRegistration {
    pub(super) fn of(record: &PartitionRecord) -> Result<Self, ReplayError> {
        let place = (record.topic_id, record.partition_id);
        Ok(Self {
            replicas: record.replicas.clone(),
            directories: pair_directories(&record.directories, record.replicas.len(), place)?,
            isr: record.isr.clone(),
            removing_replicas: record.removing_replicas.clone(),
            adding_replicas: record.adding_replicas.clone(),
            eligible_leader_replicas: record.eligible_leader_replicas.clone().unwrap_or_default(),
            last_known_eligible_leader_replicas: record.last_known_elr.clone().unwrap_or_default(),
            leader: record.leader,
            leader_recovery_state: LeaderRecoveryState::of(record.leader_recovery_state)?,
            leader_epoch: record.leader_epoch,
            partition_epoch: record.partition_epoch,
            history: PartitionHistory::starting_at(record.leader_epoch),
        })
    }

    pub(crate) fn merge(
        &self,
        record: &PartitionChangeRecord,
        cluster: &ClusterImage,
    ) -> Result<Self, ReplayError> {
        let place = (record.topic_id, record.partition_id);
        let exhausted = || ReplayError::EpochExhausted { topic_id: place.0, index: place.1 };
        let mut merged = self.clone();
        let fields = [
            (&record.isr, &mut merged.isr),
            (&record.replicas, &mut merged.replicas),
            (&record.removing_replicas, &mut merged.removing_replicas),
            (&record.adding_replicas, &mut merged.adding_replicas),
            (&record.eligible_leader_replicas, &mut merged.eligible_leader_replicas),
            (&record.last_known_elr, &mut merged.last_known_eligible_leader_replicas),
        ];
        for (new, field) in fields {
            if let Some(new) = new {
                field.clone_from(new);
            }
        }
        let directories = record.directories.as_ref().unwrap_or(&self.directories);
        merged.directories = pair_directories(directories, merged.replicas.len(), place)?;
        if record.leader != NO_LEADER_CHANGE {
            merged.leader = record.leader;
            merged.leader_epoch = self.leader_epoch.checked_add(1).ok_or_else(exhausted)?;
        }
        if record.leader_recovery_state != -1 {
            merged.leader_recovery_state = LeaderRecoveryState::of(record.leader_recovery_state)?;
        }
        merged.history = self.history.after(self, &merged, cluster);
        merged.partition_epoch = self.partition_epoch.checked_add(1).ok_or_else(exhausted)?;
        Ok(merged)
    }

    pub(super) fn write(&self, topic_id: Uuid, index: i32, writer: &mut SnapshotWriter) {
        let keeps_eligible = writer.keeps_eligible_leader_replicas;
        let record = self.to_record(topic_id, index, writer.version, keeps_eligible);
        if !writer.version.has_directory_assignment()
            && self.directories.iter().any(|each| *each != DIRECTORY_MIGRATING)
        {
            writer.add_loss("directories of replicas");
        }
        let is_eligible_lost = self.has_eligible_leader_replicas()
            && !(keeps_eligible && writer.version.has_eligible_leader_replicas());
        if is_eligible_lost {
            writer.add_loss("eligible leader replicas");
        }
        let version = writer.version.partition_record_version();
        writer.versioned(MetadataRecord::Partition(record), version);
    }

    /// Returns a record with the partition's full state, without the fields that the metadata
    /// version `version` does not support. The record also omits the eligible leader replicas and
    /// the last known leader unless `keeps_eligible` is set.
    pub(crate) fn to_record(
        &self,
        topic_id: Uuid,
        index: i32,
        version: MetadataVersion,
        keeps_eligible: bool,
    ) -> PartitionRecord {
        let some = |replicas: &Vec<i32>| {
            let is_kept = keeps_eligible && version.has_eligible_leader_replicas();
            (is_kept && !replicas.is_empty()).then(|| replicas.clone())
        };
        let has_directories = version.has_directory_assignment();
        PartitionRecord {
            partition_id: index,
            topic_id,
            replicas: self.replicas.clone(),
            isr: self.isr.clone(),
            removing_replicas: self.removing_replicas.clone(),
            adding_replicas: self.adding_replicas.clone(),
            leader: self.leader,
            leader_recovery_state: self.leader_recovery_state.code(),
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
            directories: if has_directories { self.directories.clone() } else { Vec::new() },
            eligible_leader_replicas: some(&self.eligible_leader_replicas),
            last_known_elr: some(&self.last_known_eligible_leader_replicas),
        }
    }

    /// Returns the replicas that are known to have all committed records: the ISR and the eligible
    /// leader replicas.
    pub(crate) fn complete_replicas(&self) -> BTreeSet<i32> {
        self.isr.iter().chain(&self.eligible_leader_replicas).copied().collect_set()
    }

    /// Returns the only replica that the reassignment in progress will leave, if it leaves one.
    pub fn sole_target(&self) -> Option<i32> {
        sole_target(&self.replicas, &self.removing_replicas)
    }

    /// Returns whether the partition has eligible leader replicas or a last known leader, both of
    /// which a `ClearElrRecord` clears.
    pub fn has_eligible_leader_replicas(&self) -> bool {
        !self.eligible_leader_replicas.is_empty()
            || !self.last_known_eligible_leader_replicas.is_empty()
    }

    /// Returns the log directory of the broker's replica, or `None` if the broker has no replica of
    /// this partition.
    pub fn directory(&self, broker_id: i32) -> Option<Uuid> {
        let position = self.replicas.iter().position(|replica| *replica == broker_id)?;
        self.directories.get(position).copied()
    }
}

/// Returns one directory per replica. If `directories` is empty or contains only
/// `DIRECTORY_MIGRATING`, every replica gets that placeholder. Otherwise the list must have
/// `replica_count` entries.
fn pair_directories(
    directories: &[Uuid],
    replica_count: usize,
    place: (Uuid, i32),
) -> Result<Vec<Uuid>, ReplayError> {
    if directories.iter().all(|each| *each == DIRECTORY_MIGRATING) {
        return Ok(vec![DIRECTORY_MIGRATING; replica_count]);
    }
    if directories.len() != replica_count {
        return Err(ReplayError::UnpairedDirectories {
            topic_id: place.0,
            index: place.1,
            replicas: replica_count,
            directories: directories.len(),
        });
    }
    Ok(directories.to_vec())
}

/// Returns the only one of `replicas` that is left without `removing`. Returns `None` if several
/// are left, or if nothing is removed.
pub(crate) fn sole_target(replicas: &[i32], removing: &[i32]) -> Option<i32> {
    let mut kept = replicas.iter().copied().filter(|replica| !removing.contains(replica));
    kept.next().filter(|_| !removing.is_empty() && kept.next().is_none())
}
