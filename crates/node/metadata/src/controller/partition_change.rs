//! Changes of one partition when its replicas, its in-sync replicas or its brokers change: the
//! leader, and the end of a reassignment (KIP-455, KIP-841, KIP-966).
//!
//! Invariants:
//! - Without unclean election, a leader is in sync, or eligible when no replica is in sync.
//! - The last in-sync replica stays in sync while it is away, unless eligible leader replicas are
//!   kept.
//! - A replica whose log is gone is eligible at most until another one leads: then its broker
//!   begins a new log.

use std::collections::BTreeSet;

use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord};
use protocol::{Uuid, mutant};

use super::log_reports::are_logs_reported;
use super::reassignment::Reassignment;
use crate::features::MetadataVersion;
use crate::image::{
    ClusterImage, DIRECTORY_LOST, LeaderRecoveryState, NO_LEADER, NO_LEADER_CHANGE,
    PartitionRegistration,
};
use crate::record::VersionedRecord;

/// The order in which leaders are chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Election {
    /// The first replica, even if the leader could stay.
    Preferred,
    /// The leader if it can stay, else any replica that has all committed records.
    Online,
    /// As [`Self::Online`], and if there is none such, any replica at all. A choice between
    /// replicas that report their logs is left to the unclean recovery.
    Unclean,
    /// As [`Self::Online`], and if there is none such, the replica with the most complete log, or
    /// any replica if that is unknown.
    Forced { most_complete: Option<i32> },
}

/// A partition and its requested state. Fields that begin with `target` start with the present
/// values.
pub(super) struct PartitionChange<'a> {
    pub(super) topic_id: Uuid,
    pub(super) index: i32,
    pub(super) partition: &'a PartitionRegistration,
    pub(super) target_isr: Vec<i32>,
    pub(super) target_replicas: Vec<i32>,
    pub(super) target_removing: Vec<i32>,
    pub(super) target_adding: Vec<i32>,
    pub(super) target_recovery_state: LeaderRecoveryState,
    pub(super) is_acceptable_leader: &'a dyn Fn(i32) -> bool,
    pub(super) election: Election,
    /// A replica that may have lost records.
    pub(super) lost_replica: Option<i32>,
    /// The partition may have fewer replicas than this.
    pub(super) min_insync_replicas: usize,
    /// Whether eligible leader replicas are kept.
    pub(super) is_elr_enabled: bool,
    /// A broker whose replica is in this directory now.
    pub(super) moved_replica: Option<(i32, Uuid)>,
    /// Decides the directories of new replicas.
    pub(super) cluster: &'a ClusterImage,
    pub(super) version: MetadataVersion,
}

struct Elected {
    leader: i32,
    is_unclean: bool,
}

impl PartitionChange<'_> {
    /// The record of the change, if anything changes.
    pub(super) fn build(mut self) -> Option<VersionedRecord> {
        let old = self.partition;
        let mut record = PartitionChangeRecord {
            topic_id: self.topic_id,
            partition_id: self.index,
            ..PartitionChangeRecord::default()
        };
        let complete = self.complete_replicas();
        self.complete_reassignment(&complete);
        let mut eligible = self.target_eligible();
        let election = self.elect(&eligible);
        if election.leader != old.leader {
            record.leader = election.leader;
            if election.is_unclean || eligible.contains(&election.leader) {
                self.target_isr = vec![election.leader];
                // The leader may be the replica that was waited for.
                match election.is_unclean {
                    true => self.complete_reassignment(&BTreeSet::from([election.leader])),
                    false => self.complete_reassignment(&complete),
                }
                // It may be enough by itself to commit records, which the others lack then.
                eligible = self.target_eligible();
            }
            if election.is_unclean {
                record.isr = Some(self.target_isr.clone());
                if old.leader_recovery_state != LeaderRecoveryState::Recovering {
                    record.leader_recovery_state = LeaderRecoveryState::Recovering.code();
                }
            }
        }
        if old.leader == NO_LEADER && election.leader != NO_LEADER {
            eligible.retain(|replica| old.directory(*replica) != Some(DIRECTORY_LOST));
        }
        self.bump_leader_epoch_if_replicas_leave(&mut record);
        let keeps_eligible = self.is_elr_enabled;
        if record.isr.is_some() || !keeps_eligible {
            eligible.clear();
        }
        if eligible != old.eligible_leader_replicas {
            record.eligible_leader_replicas = Some(eligible);
        }
        let is_isr_kept = self.target_isr.is_empty() && !keeps_eligible;
        if record.isr.is_none() && !is_isr_kept && self.target_isr != old.isr {
            record.isr = Some(self.target_isr.clone());
        }
        self.bump_leader_epoch_if_isr_shrinks(&mut record);
        if keeps_eligible {
            self.remember_last_leader(&mut record);
        }
        self.set_assignment(&mut record);
        if self.target_recovery_state != old.leader_recovery_state {
            record.leader_recovery_state = self.target_recovery_state.code();
        }
        let nothing = PartitionChangeRecord {
            topic_id: self.topic_id,
            partition_id: self.index,
            ..PartitionChangeRecord::default()
        };
        (record != nothing).then(|| VersionedRecord {
            record: MetadataRecord::PartitionChange(record),
            version: self.version.partition_record_version(),
        })
    }

    /// Members that leave the in-sync replicas stay eligible while these are too few to commit
    /// anything. One that is no replica any more does not: a partition without a leader would wait
    /// for it for ever.
    fn target_eligible(&self) -> Vec<i32> {
        let Some(minimum) = self.eligible_below() else {
            return self.partition.eligible_leader_replicas.clone();
        };
        if self.target_isr.len() >= minimum.min(self.target_replicas.len()) {
            return Vec::new();
        }
        let is_eligible = |replica: &i32| {
            self.target_replicas.contains(replica) && !self.target_isr.contains(replica)
        };
        self.complete_replicas().into_iter().filter(is_eligible).collect()
    }

    /// The ISR size below which replicas that leave stay eligible; none without ELR.
    pub(super) fn eligible_below(&self) -> Option<usize> {
        self.is_elr_enabled.then_some(self.min_insync_replicas)
    }

    /// The replicas that have all committed records, before the change or after it.
    fn complete_replicas(&self) -> BTreeSet<i32> {
        let mut complete = self.partition.complete_replicas();
        complete.extend(&self.target_isr);
        complete.retain(|replica| self.lost_replica != Some(*replica));
        complete
    }

    fn elect(&self, eligible: &[i32]) -> Elected {
        let old = self.partition;
        let is_valid = |replica: &&i32| {
            let is_eligible = self.target_isr.contains(replica)
                || (self.target_isr.is_empty() && eligible.contains(replica));
            is_eligible && (self.is_acceptable_leader)(**replica)
        };
        let preferred = match self.election {
            Election::Preferred => self.target_replicas.first(),
            Election::Online | Election::Unclean | Election::Forced { .. } => None,
        };
        let candidates = preferred.into_iter().chain([&old.leader]);
        let clean = candidates.chain(&self.target_replicas).find(is_valid);
        if let Some(leader) = clean {
            return Elected { leader: *leader, is_unclean: false };
        }
        let unclean = self.unclean_leader(eligible);
        Elected { leader: unclean.unwrap_or(NO_LEADER), is_unclean: unclean.is_some() }
    }

    /// The leader when no replica that can lead is known to have all committed records.
    fn unclean_leader(&self, eligible: &[i32]) -> Option<i32> {
        let old = self.partition;
        let is_acceptable = |replica: &&i32| (self.is_acceptable_leader)(**replica);
        let nobody_is_eligible =
            self.is_elr_enabled && eligible.is_empty() && self.target_isr.is_empty();
        let last_known = match &old.last_known_eligible_leader_replicas[..] {
            [only] if nobody_is_eligible => Some(only).filter(is_acceptable),
            _ => None,
        };
        let acceptable = || self.target_replicas.iter().filter(is_acceptable);
        // A replica that is being added may have nothing yet.
        let established = acceptable().find(|replica| !self.target_adding.contains(replica));
        let any = last_known.or(established).or(acceptable().next()).copied();
        let has_reports = are_logs_reported(self.cluster, &self.target_replicas);
        mutant!(last_leader_is_elected_without_evidence: has_reports = false);
        match self.election {
            Election::Forced { most_complete } => most_complete.or(any),
            Election::Unclean => any.filter(|_| !has_reports || acceptable().count() == 1),
            Election::Preferred | Election::Online => last_known.copied().filter(|_| !has_reports),
        }
    }

    /// Ends the reassignment if the replicas that are removed are not needed any more. `complete`
    /// has those with all committed records.
    fn complete_reassignment(&mut self, complete: &BTreeSet<i32>) {
        let reassignment = Reassignment {
            removing: self.target_removing.clone(),
            adding: self.target_adding.clone(),
            replicas: self.target_replicas.clone(),
        };
        let minimum = self.min_insync_replicas;
        if let Some(completed) = reassignment.completion(&self.target_isr, complete, minimum) {
            self.target_isr = completed.isr;
            self.target_replicas = completed.replicas;
            self.target_removing.clear();
            self.target_adding.clear();
        }
    }

    /// Removed replicas must not be able to fetch in the epoch of the remaining ones.
    fn bump_leader_epoch_if_replicas_leave(&self, record: &mut PartitionChangeRecord) {
        let old = self.partition;
        let leave = |replica: &i32| !self.target_replicas.contains(replica);
        if record.leader == NO_LEADER_CHANGE && old.replicas.iter().any(leave) {
            record.leader = old.leader;
        }
    }

    fn set_assignment(&self, record: &mut PartitionChangeRecord) {
        let old = self.partition;
        let differs = |target: &Vec<i32>, old: &Vec<i32>| (target != old).then(|| target.clone());
        if !self.target_replicas.is_empty() {
            let directory = |replica: &i32| {
                let moved = self.moved_replica.filter(|(broker_id, _)| broker_id == replica);
                let known = moved.map(|(_, directory)| directory).or(old.directory(*replica));
                known.unwrap_or_else(|| self.cluster.default_directory(*replica))
            };
            let directories: Vec<Uuid> = self.target_replicas.iter().map(directory).collect();
            if self.version.has_directory_assignment() && directories != old.directories {
                record.directories = Some(directories);
            }
            record.replicas = differs(&self.target_replicas, &old.replicas);
        }
        record.removing_replicas = differs(&self.target_removing, &old.removing_replicas);
        record.adding_replicas = differs(&self.target_adding, &old.adding_replicas);
    }

    fn bump_leader_epoch_if_isr_shrinks(&self, record: &mut PartitionChangeRecord) {
        let Some(isr) = &record.isr else {
            return;
        };
        let shrinks = self.partition.isr.iter().any(|replica| !isr.contains(replica));
        let is_needed = self.version.bumps_leader_epoch_on_isr_shrink();
        if is_needed && shrinks && record.leader == NO_LEADER_CHANGE {
            record.leader = self.partition.leader;
        }
    }

    fn remember_last_leader(&self, record: &mut PartitionChangeRecord) {
        let old = self.partition;
        let known = &old.last_known_eligible_leader_replicas;
        let last_leader = if old.leader == NO_LEADER {
            // If ELR was enabled after the leader went down, only the ISR still names it.
            let is_isr_emptied = record.isr.as_ref().is_some_and(Vec::is_empty);
            old.isr.first().copied().filter(|_| is_isr_emptied)
        } else {
            (record.leader == NO_LEADER).then_some(old.leader)
        };
        if let Some(last_leader) = last_leader.filter(|_| known.is_empty()) {
            record.last_known_elr = Some(vec![last_leader]);
        } else if record.leader >= 0 && !known.is_empty() {
            record.last_known_elr = Some(Vec::new());
        }
    }
}
