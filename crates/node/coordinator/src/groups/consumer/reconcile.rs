//! The next step of a member from its current to its target assignment.
//!
//! ```text
//! Stable, Awaiting ── has partitions that it is not to have ──> Revoking
//! Revoking ── says that it has given them up ──> Stable, or Awaiting
//! any ── gets what is free; others still have the rest ──> Awaiting
//! Awaiting ── the rest is free ──> Stable
//! ```
//!
//! A member gives up first, and gets new partitions with the epoch of the target afterwards.
//!
//! Invariant: a partition is added only when no other member owns it.

use std::collections::BTreeSet;

use imbl::OrdMap;
use protocol::generated::consumer_group_heartbeat_request::TopicPartitions;
use protocol::{ErrorCode, Uuid, mutant};

use super::member::{CurrentAssignment, MemberState};
use crate::groups::modern::error::GroupError;
use crate::groups::topic_partition::{PartitionEpochs, PartitionSet, TopicIdPartition};
use crate::names::MemberId;

/// The facts that the next step depends on.
#[derive(Debug)]
pub(super) struct Reconciliation<'a> {
    pub(super) id: &'a MemberId,
    pub(super) current: &'a CurrentAssignment,
    pub(super) target: &'a PartitionSet,
    pub(super) target_epoch: i32,
    /// The topics that the member subscribes to and that exist.
    pub(super) subscribed: BTreeSet<Uuid>,
    /// The subscription has changed with this heartbeat.
    pub(super) is_subscription_new: bool,
    pub(super) owners: &'a OrdMap<TopicIdPartition, MemberId>,
    /// The partitions that the member says it has; none if it does not say.
    pub(super) reported: Option<&'a [TopicPartitions]>,
}

impl Reconciliation<'_> {
    /// The assignment after the step; the same if there is nothing to do.
    pub(super) fn step(&self) -> Result<CurrentAssignment, GroupError> {
        let current = self.current;
        let is_waiting = match current.state {
            MemberState::Stable => current.epoch == self.target_epoch,
            MemberState::Revoking => self.still_has(&current.revoking),
            MemberState::Awaiting => false,
            MemberState::Unknown(_) => {
                if self.reported.is_none_or(|reported| !reported.is_empty()) {
                    let message = "The consumer group member is in a unknown state. \
                        The member must abandon all its partitions and rejoin.";
                    return Err(GroupError::new(ErrorCode::FENCED_MEMBER_EPOCH, message));
                }
                false
            }
        };
        Ok(match is_waiting {
            true if self.is_subscription_new => self.without_unsubscribed(),
            true => current.clone(),
            false => self.towards_target(),
        })
    }

    /// Takes away topics that the member has just left, before there is a target without them.
    fn without_unsubscribed(&self) -> CurrentAssignment {
        let current = self.current;
        let mut next = current.clone();
        next.assigned.retain(|partition, _| self.subscribed.contains(&partition.topic_id));
        if next.assigned.len() == current.assigned.len() {
            return next;
        }
        let mut revoking = current.revoking.clone();
        let left = current.assigned.iter().filter(|(each, _)| !next.assigned.contains_key(each));
        revoking.extend(left.map(|(partition, epoch)| (*partition, *epoch)));
        next.previous_epoch = current.epoch;
        if self.still_has(&revoking) {
            next.state = MemberState::Revoking;
            next.revoking = revoking;
        }
        next
    }

    fn towards_target(&self) -> CurrentAssignment {
        let current = self.current;
        let is_wanted = |partition: &TopicIdPartition| {
            self.target.contains(partition) && self.subscribed.contains(&partition.topic_id)
        };
        let (mut assigned, revoking): (PartitionEpochs, PartitionEpochs) =
            current.assigned.iter().partition(|(partition, _)| is_wanted(partition));
        if !revoking.is_empty() && self.still_has(&revoking) {
            return CurrentAssignment {
                epoch: current.epoch,
                previous_epoch: current.epoch,
                state: MemberState::Revoking,
                assigned,
                revoking,
            };
        }
        let mut state = MemberState::Stable;
        for partition in self.target.iter().filter(|partition| is_wanted(partition)) {
            if assigned.contains_key(partition) {
                continue;
            }
            if self.is_free(partition) {
                assigned.insert(*partition, self.target_epoch);
            } else {
                state = MemberState::Awaiting;
            }
        }
        CurrentAssignment {
            epoch: self.target_epoch,
            previous_epoch: current.epoch,
            state,
            assigned,
            revoking: PartitionEpochs::new(),
        }
    }

    /// Whether nobody else owns the partition. What the member has just given up is free for it.
    fn is_free(&self, partition: &TopicIdPartition) -> bool {
        mutant!(partitions_are_assigned_before_they_are_given_up { return true });
        self.owners.get(partition).is_none_or(|owner| owner == self.id)
    }

    /// Whether the member may still read one of these partitions.
    fn still_has(&self, partitions: &PartitionEpochs) -> bool {
        let Some(reported) = self.reported else {
            return true;
        };
        let mut reported = reported.iter().flat_map(|topic| {
            let each = topic.partitions.iter();
            each.map(|partition| TopicIdPartition {
                topic_id: topic.topic_id,
                partition: *partition,
            })
        });
        reported.any(|partition| partitions.contains_key(&partition))
    }
}
