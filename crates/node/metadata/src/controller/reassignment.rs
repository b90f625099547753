//! Computes the replica lists for starting, completing and canceling a reassignment (KIP-455).
//!
//! ```text
//! replicas [1, 2, 3]
//!     │ the target is [3, 4]
//!     v
//! replicas [3, 4, 1, 2], adding [4], removing [1, 2]
//!     │ replica 4 is in sync, and so is replica 3, which is required if the replica count shrinks
//!     v
//! replicas [3, 4]
//! ```
//!
//! A new target replaces the old target. A replica that was being added and is not in the new
//! target is dropped immediately:
//!
//! ```text
//! replicas [3, 4, 1, 2], adding [4], removing [1, 2]
//!     │ the new target is [3, 5]
//!     v
//! replicas [3, 5, 1, 2], adding [5], removing [1, 2]
//!     │ replicas 3 and 5 are in sync
//!     v
//! replicas [3, 5]
//! ```
//!
//! If such a replica is the leader, or may be needed to preserve committed records, it is listed as
//! removing instead. As in Kafka, the replica then counts as an original replica if the
//! reassignment is canceled.
//!
//! Invariant: no replica is listed as both adding and removing. A Kafka controller that takes over
//! would never complete such a reassignment.
//!
//! Departures from Kafka:
//! - A replica that has all committed records (in the ISR or the ELR) is not removed until
//!   `min.insync.replicas` of the remaining replicas are in sync, or fewer if not that many remain
//!   or have all committed records. Kafka can leave acknowledged records on a single broker.
//! - In Kafka, a new target that adds or removes no replica keeps the adding or removing list of
//!   the earlier target. The reassignment then ends with the wrong replicas, or never ends.
//!
//! This module neither checks that brokers exist nor elects leaders.

use std::collections::BTreeSet;

use crate::image::{NO_LEADER, PartitionRegistration};

/// The replica lists that describe a partition's reassignment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reassignment {
    pub(super) removing: Vec<i32>,
    pub(super) adding: Vec<i32>,
    /// All replicas during the reassignment: first the target replicas, and then the replicas that
    /// are being removed.
    pub(super) replicas: Vec<i32>,
}

/// A partition's replicas and ISR after its reassignment has completed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Completion {
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
}

/// A partition's replicas and ISR after its reassignment has been canceled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Cancellation {
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
    /// Whether the cancellation removes every replica that is known to have all committed records,
    /// so that records may be lost.
    pub(super) is_unclean: bool,
}

impl Reassignment {
    /// Returns a partition's current reassignment. If no reassignment is in progress, `adding` and
    /// `removing` are empty.
    pub(super) fn of(partition: &PartitionRegistration) -> Self {
        Self {
            removing: partition.removing_replicas.clone(),
            adding: partition.adding_replicas.clone(),
            replicas: partition.replicas.clone(),
        }
    }

    /// Returns the reassignment that moves the partition to `target`. A replica that an earlier
    /// reassignment was adding stays listed as adding if `target` contains the replica.
    pub(super) fn towards(&self, target: &[i32]) -> Self {
        let removing = difference(&self.replicas, target);
        let adding = difference(target, &difference(&self.replicas, &self.adding));
        let mut replicas = target.to_vec();
        // An unclean election picks the first available replica, and a replica that was being added
        // may be empty, so list such replicas last.
        replicas.extend(removing.iter().filter(|replica| !self.adding.contains(replica)));
        replicas.extend(removing.iter().filter(|replica| self.adding.contains(replica)));
        Self { removing, adding, replicas }
    }

    /// Drops the replicas that were being added but are not in the new `target`. Keeps such a
    /// replica if it is the leader, if it is needed to preserve committed records, or if the
    /// partition has no leader. `minimum` is the topic's `min.insync.replicas`.
    pub(super) fn drop_abandoned(
        &mut self,
        target: &[i32],
        partition: &PartitionRegistration,
        minimum: usize,
        awaits_sole_target: bool,
    ) {
        // If the partition has no leader, any replica may have the last copy of some records, so
        // keep all replicas.
        if partition.leader == NO_LEADER {
            return;
        }
        let complete = partition.complete_replicas();
        let all_abandoned = difference(&self.adding, target);
        // If the only original replica would be the only copy, it may not have synced its log yet.
        let leaves_one = awaits_sole_target
            && difference(&self.replicas, &self.adding).len() == 1
            && complete.iter().filter(|id| !all_abandoned.contains(id)).count() == 1;
        for abandoned in all_abandoned {
            let mut replicas = self.replicas.clone();
            replicas.retain(|replica| *replica != abandoned);
            let mut isr = partition.isr.clone();
            isr.retain(|replica| replicas.contains(replica));
            let is_needed = complete.contains(&abandoned)
                && (leaves_one || !keeps_enough(&complete, &isr, &replicas, minimum));
            if abandoned != partition.leader && !is_needed {
                self.replicas = replicas;
                self.adding.retain(|replica| *replica != abandoned);
            }
        }
    }

    pub(super) fn is_in_progress(&self) -> bool {
        !self.removing.is_empty() || !self.adding.is_empty()
    }

    /// Returns the final replicas and ISR if the reassignment can complete with the ISR `in_sync`,
    /// and `None` otherwise. `complete` contains all replicas that have all committed records, and
    /// `minimum` is the topic's `min.insync.replicas`.
    pub(super) fn completion(
        &self,
        in_sync: &[i32],
        complete: &BTreeSet<i32>,
        minimum: usize,
    ) -> Option<Completion> {
        let remaining = |all: &[i32]| -> Vec<i32> {
            let stays = |replica: &i32| !self.removing.contains(replica);
            all.iter().copied().filter(stays).collect()
        };
        let (replicas, isr) = (remaining(&self.replicas), remaining(in_sync));
        let has_all = |wanted: &[i32]| wanted.iter().all(|replica| isr.contains(replica));
        // Existing metadata may list a replica as both adding and removing. Do not wait for such a
        // replica.
        let added = difference(&self.adding, &self.removing);
        let removes_nobody = self.removing.is_empty();
        let is_possible = removes_nobody || (!isr.is_empty() && !replicas.is_empty());
        // If the reassignment reduces the number of replicas, all remaining replicas must be in
        // sync.
        let is_safe = (self.adding.len() >= self.removing.len() || has_all(&replicas))
            && keeps_enough(complete, &isr, &replicas, minimum);
        let is_complete = self.is_in_progress() && is_possible && has_all(&added) && is_safe;
        is_complete.then_some(Completion { replicas, isr })
    }

    /// Returns the replicas and ISR that result from canceling the reassignment, or `None` if all
    /// replicas are being added. `awaited` contains the replicas that the partition is waiting to
    /// elect while `isr` is empty.
    pub(super) fn cancellation(&self, isr: &[i32], awaited: &[i32]) -> Option<Cancellation> {
        let original = |all: &[i32]| -> Vec<i32> {
            let is_old = |replica: &i32| !self.adding.contains(replica);
            all.iter().copied().filter(is_old).collect()
        };
        let (replicas, mut remaining) = (original(&self.replicas), original(isr));
        let first = *replicas.first()?;
        // A removed replica loses its log, so the cancellation is clean only if a replica with all
        // committed records stays.
        let with_records = if isr.is_empty() { awaited } else { isr };
        let is_unclean = !with_records.is_empty() && original(with_records).is_empty();
        if is_unclean {
            remaining.push(first);
        }
        Some(Cancellation { replicas, isr: remaining, is_unclean })
    }

    /// Returns the number of replicas that the partition will have after the reassignment.
    pub(super) fn target_count(&self) -> usize {
        let mut replicas: Vec<i32> = self.replicas.clone();
        replicas.extend(&self.adding);
        replicas.sort_unstable();
        replicas.dedup();
        replicas.retain(|replica| !self.removing.contains(replica));
        replicas.len()
    }
}

/// Returns whether a partition can safely shrink to `replicas` with the ISR `isr`. `complete`
/// contains the replicas that have all committed records. Shrinking is safe if none of those
/// replicas is removed, or if `minimum` of them stay in the ISR. `minimum` is capped at the sizes
/// of `complete` and `replicas`.
pub(super) fn keeps_enough(
    complete: &BTreeSet<i32>,
    isr: &[i32],
    replicas: &[i32],
    minimum: usize,
) -> bool {
    let stay_in_sync = isr.iter().filter(|replica| complete.contains(replica)).count();
    complete.iter().all(|replica| replicas.contains(replica))
        || stay_in_sync >= complete.len().min(minimum).min(replicas.len())
}

/// Returns the elements of `all` that are not in `without`, sorted and deduplicated.
fn difference(all: &[i32], without: &[i32]) -> Vec<i32> {
    let others = all.iter().copied().filter(|id| !without.contains(id));
    let mut difference: Vec<i32> = others.collect();
    difference.sort_unstable();
    difference.dedup();
    difference
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn between(current: &[i32], target: &[i32]) -> Reassignment {
        let replicas = current.to_vec();
        Reassignment { removing: Vec::new(), adding: Vec::new(), replicas }.towards(target)
    }

    /// The result if the in-sync replicas are all that have acknowledged records.
    fn complete(
        reassignment: &Reassignment,
        in_sync: &[i32],
        minimum: usize,
    ) -> Option<Completion> {
        reassignment.completion(in_sync, &in_sync.iter().copied().collect(), minimum)
    }

    #[test]
    fn it_ends_when_those_that_are_added_are_in_sync() {
        let reassignment = between(&[1, 2, 3], &[3, 4, 5]);
        assert_eq!(reassignment.replicas, [3, 4, 5, 1, 2]);
        assert_eq!(reassignment.adding, [4, 5]);
        assert_eq!(reassignment.removing, [1, 2]);
        assert_eq!(reassignment.target_count(), 3);
        assert_eq!(complete(&reassignment, &[1, 2, 3, 4], 1), None);
        let completed = complete(&reassignment, &[1, 4, 5], 1).unwrap();
        assert_eq!((completed.replicas, completed.isr), (vec![3, 4, 5], vec![4, 5]));
    }

    #[test]
    fn with_fewer_replicas_than_before_all_that_are_left_have_to_be_in_sync() {
        let fewer = between(&[0, 1, 2, 3, 4], &[2, 3, 4, 5]);
        assert_eq!(complete(&fewer, &[0, 1, 5], 1), None);
        assert!(complete(&fewer, &[0, 2, 3, 4, 5], 1).is_some());
        let one = between(&[1, 2], &[2]);
        assert_eq!(complete(&one, &[1], 1), None);
        assert_eq!(complete(&one, &[1, 2], 1).unwrap().isr, [2]);
    }

    #[test]
    fn nobody_in_sync_goes_before_enough_others_are() {
        let reassignment = between(&[1, 2, 3], &[1, 2, 4]);
        assert_eq!(complete(&reassignment, &[3, 4], 2), None);
        assert_eq!(complete(&reassignment, &[2, 3, 4], 2).unwrap().isr, [2, 4]);
        assert_eq!(complete(&reassignment, &[4], 2).unwrap().isr, [4]);
    }

    #[test]
    fn a_replica_that_was_in_sync_with_the_last_one_is_needed() {
        let reassignment = between(&[1, 2, 3], &[1, 2, 4]);
        let complete = BTreeSet::from([3, 4]);
        assert_eq!(reassignment.completion(&[4], &complete, 2), None);
        assert!(reassignment.completion(&[4], &complete, 1).is_some());
        let complete = BTreeSet::from([1, 3, 4]);
        assert!(reassignment.completion(&[1, 4], &complete, 2).is_some());
    }

    #[test]
    fn another_order_is_no_reassignment_in_progress() {
        let reordered = between(&[1, 2], &[2, 1]);
        assert!(!reordered.is_in_progress());
        assert_eq!(complete(&reordered, &[1, 2], 1), None);
        assert_eq!(reordered.replicas, [2, 1]);
    }

    #[test]
    fn taken_back_it_leaves_the_replicas_of_before() {
        let reassignment = between(&[1, 2], &[3, 4]);
        let cancelled = reassignment.cancellation(&[2, 3], &[]).unwrap();
        assert_eq!((cancelled.replicas, cancelled.isr), (vec![1, 2], vec![2]));
        assert!(!cancelled.is_unclean);
        let cancelled = reassignment.cancellation(&[3, 4], &[]).unwrap();
        assert_eq!((cancelled.isr, cancelled.is_unclean), (vec![1], true));
        let waiting = |awaited| reassignment.cancellation(&[], awaited).unwrap();
        assert!(waiting(&[3]).is_unclean);
        for awaited in [&[2, 3][..], &[]] {
            assert_eq!((waiting(awaited).isr, waiting(awaited).is_unclean), (vec![], false));
        }
        let nothing_before = between(&[], &[3]);
        assert_eq!(nothing_before.cancellation(&[3], &[]), None);
    }

    fn replicas() -> impl Strategy<Value = Vec<i32>> {
        proptest::sample::subsequence((1..=6).collect::<Vec<i32>>(), 1..=6).prop_shuffle()
    }

    proptest! {
        #[test]
        fn it_comes_to_its_target_or_back_to_its_origin(from in replicas(), to in replicas()) {
            let reassignment = between(&from, &to);
            prop_assert_eq!(reassignment.target_count(), to.len());
            let cancelled = reassignment.cancellation(&reassignment.replicas, &[]).unwrap();
            let (mut back, mut origin) = (cancelled.replicas, from);
            back.sort_unstable();
            origin.sort_unstable();
            prop_assert_eq!(back, origin);
            match complete(&reassignment, &reassignment.replicas, 1) {
                Some(completed) => prop_assert_eq!(completed.replicas, to),
                None => prop_assert!(!reassignment.is_in_progress()),
            }
        }
    }
}
