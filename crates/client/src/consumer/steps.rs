//! A pure function that turns an event of the group into the steps that the consumer must take.
//!
//! Invariant: the automatic commit precedes a revocation, unless the member was removed from the
//! group. A revocation is complete before the member rejoins or new partitions are added.

use std::time::Duration;

use crate::group::{MemberEvent, Partitions};

/// A step of a rebalance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// Commits the positions within this time, if `enable.auto.commit` is set.
    AutoCommit(Duration),
    /// Calls `on_revoked`, or `on_lost` if the member is lost by then, and removes the partitions.
    Remove(Partitions),
    /// Adds the partitions and calls `on_assigned`.
    Add(Partitions),
    /// Starts the rebalance in which other members get the revoked partitions.
    Rejoin,
    Leave,
}

/// The steps for an event of a member that owns these partitions.
pub(super) fn follow(
    event: MemberEvent<Partitions>,
    owned: Partitions,
    is_cooperative: bool,
    commit_timeout: Duration,
) -> Vec<Step> {
    let commit = Step::AutoCommit(commit_timeout);
    match event {
        MemberEvent::Rebalancing if is_cooperative => vec![commit],
        MemberEvent::Rebalancing => vec![commit, Step::Remove(owned)],
        MemberEvent::Lost => vec![Step::Remove(owned)],
        MemberEvent::Assigned(assigned) => {
            let (revoked, added) = (&owned - &assigned, &assigned - &owned);
            if revoked.is_empty() {
                return vec![Step::Add(added)];
            }
            vec![commit, Step::Remove(revoked), Step::Add(added), Step::Rejoin]
        }
    }
}

/// The steps of a consumer that unsubscribes.
pub(super) fn leave(owned: Partitions, commit_timeout: Duration) -> Vec<Step> {
    vec![Step::AutoCommit(commit_timeout), Step::Remove(owned), Step::Leave]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::TopicPartition;

    const COMMIT: Step = Step::AutoCommit(Duration::MAX);

    fn set(indexes: &[i32]) -> Partitions {
        indexes.iter().map(|index| TopicPartition::new("t", *index)).collect()
    }

    fn steps(event: MemberEvent<Partitions>, is_cooperative: bool) -> Vec<Step> {
        follow(event, set(&[0, 1]), is_cooperative, Duration::MAX)
    }

    #[test]
    fn only_an_eager_member_gives_up_its_partitions_when_a_rebalance_starts() {
        assert_eq!(steps(MemberEvent::Rebalancing, false), [COMMIT, Step::Remove(set(&[0, 1]))]);
        assert_eq!(steps(MemberEvent::Rebalancing, true), [COMMIT]);
    }

    #[test]
    fn revoked_partitions_are_committed_first_and_need_another_rebalance() {
        let expected = [COMMIT, Step::Remove(set(&[0])), Step::Add(set(&[2])), Step::Rejoin];
        assert_eq!(steps(MemberEvent::Assigned(set(&[1, 2])), true), expected);
        assert_eq!(steps(MemberEvent::Assigned(set(&[0, 1])), true), [Step::Add(set(&[]))]);
    }

    #[test]
    fn lost_partitions_are_not_committed() {
        assert_eq!(steps(MemberEvent::Lost, true), [Step::Remove(set(&[0, 1]))]);
    }
}
