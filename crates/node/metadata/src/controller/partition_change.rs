//! Computes the record that changes one partition when its replicas, its ISR or its brokers change.
//! The change can elect a leader and complete a reassignment (KIP-455, KIP-841, KIP-966).
//!
//! The eligible leader replicas (ELR) are replicas outside the ISR that have all committed records.
//!
//! Invariants:
//! - A cleanly elected leader comes from the ISR, or from the ELR if the ISR is empty.
//! - If ELR is disabled, the last member of the ISR stays in the ISR while its broker is down.
//! - A replica whose log is gone leaves the ELR at the latest when another replica becomes leader,
//!   because its broker then starts a new log.
//! - A reassignment to one replica deletes the other copies only after the leader has confirmed
//!   that this replica has synced the committed records. Kafka completes it at once, so that a
//!   power failure of that one broker loses them.

use std::collections::BTreeSet;

use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord};
use protocol::{Uuid, mutant};

use super::log_reports::are_logs_reported;
use super::reassignment::Reassignment;
use crate::features::{HANDOVERS, MetadataVersion};
use crate::image::{
    ClusterImage, DIRECTORY_LOST, LeaderRecoveryState, NO_LEADER, NO_LEADER_CHANGE,
    PartitionRegistration, sole_target,
};
use crate::record::VersionedRecord;

/// The policy for choosing a partition's leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Election {
    /// Elects the preferred (first) replica if it can be elected cleanly, even if the current
    /// leader could stay. Otherwise works like [`Self::Online`].
    Preferred,
    /// Keeps the current leader if possible, and otherwise elects any replica that has all
    /// committed records. If the ISR and the ELR are both empty and the replicas' logs cannot be
    /// compared, falls back to the last known leader.
    Online,
    /// Works like [`Self::Online`], but falls back to any available replica. If several replicas
    /// are available and their brokers report their logs, no leader is elected, and the unclean
    /// recovery chooses one later by comparing the logs.
    Unclean,
    /// Works like [`Self::Online`], but falls back to `most_complete`, the replica with the most
    /// complete log. If `most_complete` is `None`, falls back to any available replica.
    Forced { most_complete: Option<i32> },
}

/// A builder for the record that changes one partition. The `target_*` fields hold the requested
/// state, and start out with the partition's current values.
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
    /// A replica that may have lost records, and so must not be an eligible leader replica.
    pub(super) lost_replica: Option<i32>,
    /// The topic's `min.insync.replicas`, which may exceed the partition's number of replicas.
    pub(super) min_insync_replicas: usize,
    /// Whether the cluster tracks eligible leader replicas (ELR, KIP-966).
    pub(super) is_elr_enabled: bool,
    /// Whether a reassignment to one replica must still wait for the leader's confirmation that the
    /// replica has synced its log.
    pub(super) awaits_sole_target: bool,
    /// The broker id and the new log directory of a replica whose directory assignment changes.
    pub(super) moved_replica: Option<(i32, Uuid)>,
    /// The broker registrations, which determine for example the directories of new replicas.
    pub(super) cluster: &'a ClusterImage,
    pub(super) version: MetadataVersion,
}

struct Elected {
    leader: i32,
    is_unclean: bool,
}

impl PartitionChange<'_> {
    /// Returns the record that applies the change, or `None` if the partition would stay the same.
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
                // The new leader has just joined the ISR, and may be the replica that a
                // reassignment was waiting for, so check for completion again.
                match election.is_unclean {
                    true => self.complete_reassignment(&BTreeSet::from([election.leader])),
                    false => self.complete_reassignment(&complete),
                }
                // Recompute the ELR. If the new leader alone satisfies `min.insync.replicas`, it
                // can commit records that the other replicas lack.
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
        self.bump_leader_epoch_if_one_replica_will_stay(&mut record);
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

    /// Returns the eligible leader replicas (ELR) after the change, or the current ELR if the
    /// feature is disabled. Replicas that leave the ISR stay eligible while the ISR is too small to
    /// commit records. A broker that is no longer a replica is dropped, because a leaderless
    /// partition would wait for that broker forever.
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

    /// Returns `min.insync.replicas`, the ISR size below which replicas that leave the ISR stay
    /// eligible to lead, or `None` if ELR is disabled. The value is not capped at the number of
    /// replicas.
    pub(super) fn eligible_below(&self) -> Option<usize> {
        self.is_elr_enabled.then_some(self.min_insync_replicas)
    }

    /// Returns the replicas that have all committed records: the current ISR and ELR plus the
    /// target ISR, without `lost_replica`.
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

    /// Chooses a leader when no available replica is known to have all committed records. Returns
    /// `None` if the election policy allows no candidate.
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
        // A replica that a reassignment is adding may still be empty, so prefer the other replicas.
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

    /// Completes the partition's reassignment, if one is in progress and
    /// [`Reassignment::completion`] finds that it can finish safely. `complete` contains the
    /// replicas that have all committed records.
    fn complete_reassignment(&mut self, complete: &BTreeSet<i32>) {
        if self.awaited_target().is_some() && complete.len() > 1 {
            return;
        }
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

    /// Bumps the leader epoch if the change removes replicas, so that the removed replicas cannot
    /// keep fetching in the current epoch. Naming the leader in the record bumps the epoch.
    fn bump_leader_epoch_if_replicas_leave(&self, record: &mut PartitionChangeRecord) {
        let old = self.partition;
        let leave = |replica: &i32| !self.target_replicas.contains(replica);
        if record.leader == NO_LEADER_CHANGE && old.replicas.iter().any(leave) {
            record.leader = old.leader;
        }
    }

    /// Returns the only target of the reassignment, if its sync is awaited. A broker of Apache
    /// Kafka neither syncs nor confirms, so nothing waits if the target or the leader is one.
    fn awaited_target(&self) -> Option<i32> {
        mutant!(reassignments_leave_an_unsynced_copy { return None });
        let target = sole_target(&self.target_replicas, &self.target_removing)?;
        let brokers = [target, self.partition.leader].map(|id| self.cluster.broker(id));
        let can_confirm = brokers
            .iter()
            .flatten()
            .all(|broker| broker.features.iter().any(|feature| feature.name == HANDOVERS));
        (self.awaits_sole_target && can_confirm).then_some(target)
    }

    /// Bumps the leader epoch when a reassignment to one existing replica starts. That replica then
    /// syncs its log before each fetch, and the new epoch tells the leader which fetches did so.
    fn bump_leader_epoch_if_one_replica_will_stay(&self, record: &mut PartitionChangeRecord) {
        let old = self.partition;
        let is_new = |target| old.replicas.contains(&target) && old.sole_target() != Some(target);
        if record.leader == NO_LEADER_CHANGE && self.awaited_target().is_some_and(is_new) {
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
            // If ELR was enabled after the leader went down, only the old ISR still identifies the
            // last leader.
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
