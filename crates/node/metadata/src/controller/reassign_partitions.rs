//! Handles AlterPartitionReassignments and ListPartitionReassignments requests, which move existing
//! partitions to new replicas (KIP-455, KIP-860).
//!
//! This module does not complete reassignments. Every `PartitionChange` checks whether its
//! partition's reassignment can complete.

use protocol::ErrorCode;
use protocol::generated::alter_partition_reassignments_request::{
    AlterPartitionReassignmentsRequest, ReassignablePartition,
};
use protocol::generated::list_partition_reassignments_request::ListPartitionReassignmentsTopics;

use super::partition_change::PartitionChange;
use super::reassignment::{Reassignment, keeps_enough};
use super::topic_name::abbreviate;
use super::{ApiError, Controller, Outcome, check_record_count};
use crate::image::{MetadataImage, PartitionRegistration, TopicImage};
use crate::record::VersionedRecord;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The results of an AlterPartitionReassignments request for the partitions of one topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReassignmentResult {
    pub topic: String,
    /// The index of each partition, with `Ok` if its reassignment or cancellation was accepted or
    /// else the error.
    pub partitions: Vec<(i32, Result<(), ApiError>)>,
}

/// The partitions of one topic that have a reassignment in progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OngoingReassignment {
    pub topic: String,
    /// The index and the current state of each partition that is being reassigned.
    pub partitions: Vec<(i32, Arc<PartitionRegistration>)>,
}

impl OngoingReassignment {
    /// Returns the reassignments in progress in `image`, for the `named` partitions or for all
    /// partitions if `named` is `None`.
    pub fn find(
        image: &MetadataImage,
        named: Option<&[ListPartitionReassignmentsTopics<'_>]>,
    ) -> Vec<Self> {
        let topics = image.topics();
        let ongoing = |topic: &TopicImage, indexes: &mut dyn Iterator<Item = i32>| {
            let partitions = indexes.filter_map(|index| {
                let partition = topic.partitions.get(&index)?;
                let is_ongoing = Reassignment::of(partition).is_in_progress();
                is_ongoing.then(|| (index, Arc::clone(partition)))
            });
            let partitions: Vec<_> = partitions.collect();
            (!partitions.is_empty()).then(|| Self { topic: topic.name.to_string(), partitions })
        };
        match named {
            None => topics
                .by_names()
                .filter_map(|topic| ongoing(topic, &mut topic.partitions.keys().copied()))
                .collect(),
            Some(named) => named
                .iter()
                .filter_map(|each| {
                    let topic = topics.by_name(&each.name)?;
                    ongoing(topic, &mut each.partition_indexes.iter().copied())
                })
                .collect(),
        }
    }
}

impl Controller<'_> {
    /// Starts the requested reassignments. If the request has no replica list for a partition,
    /// cancels that partition's reassignment. A partition that the request names more than once is
    /// left unchanged.
    ///
    /// # Errors
    /// Fails if the request would produce too many records.
    pub fn alter_partition_reassignments(
        &self,
        request: &AlterPartitionReassignmentsRequest<'_>,
    ) -> Result<Outcome<Vec<ReassignmentResult>>, ApiError> {
        let mut outcome = Outcome::none(Vec::new());
        let mut counts: BTreeMap<&str, BTreeMap<i32, usize>> = BTreeMap::new();
        for topic in &request.topics {
            let counts = counts.entry(&topic.name).or_default();
            for partition in &topic.partitions {
                *counts.entry(partition.partition_index).or_default() += 1;
            }
        }
        let mut position = 0;
        for topic in &request.topics {
            let counts = &counts[&*topic.name];
            let mut result =
                ReassignmentResult { topic: topic.name.to_string(), partitions: Vec::new() };
            for partition in &topic.partitions {
                let may_resize = request.allow_replication_factor_change;
                let altered = match counts[&partition.partition_index] {
                    1 => self.alter_reassignment(&topic.name, partition, may_resize),
                    _ => Err(ApiError::invalid("Duplicate partition.")),
                };
                let altered = altered.map_err(|error| error.for_position(position));
                position += 1;
                let altered = altered.map(|record| outcome.records.extend(record));
                result.partitions.push((partition.partition_index, altered));
            }
            outcome.response.push(result);
        }
        check_record_count(outcome.records.len())?;
        Ok(outcome)
    }

    /// Returns the reassignments in progress, for the `named` partitions or for all partitions if
    /// `named` is `None`.
    pub fn partition_reassignments(
        &self,
        named: Option<&[ListPartitionReassignmentsTopics<'_>]>,
    ) -> Vec<OngoingReassignment> {
        OngoingReassignment::find(self.image(), named)
    }

    fn alter_reassignment(
        &self,
        topic_name: &str,
        target: &ReassignablePartition,
        may_resize: bool,
    ) -> Result<Option<VersionedRecord>, ApiError> {
        let unknown = |what: String| ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, what);
        let index = target.partition_index;
        let topic = self.image().topics().by_name(topic_name);
        let topic_name = abbreviate(topic_name);
        let topic =
            topic.ok_or_else(|| unknown(format!("Unable to find a topic named {topic_name}.")))?;
        let partition = topic
            .partitions
            .get(&index)
            .ok_or_else(|| unknown(format!("Unable to find partition {topic_name}:{index}.")))?;
        match &target.replicas {
            None => self.cancel_reassignment(topic, index, partition),
            Some(replicas) => {
                self.check_assignment(replicas, None)?;
                if !may_resize {
                    check_replica_count(partition, replicas)?;
                }
                self.check_keeps_intact_copy(topic, index, partition, replicas)?;
                Ok(self.begin_reassignment(topic, index, partition, replicas))
            }
        }
    }

    /// Rejects a reassignment whose target replicas are all reported as damaged, if it removes a
    /// replica that may have an intact copy. A new replica in `target` counts as undamaged, because
    /// the reassignment completes only after the new replica has caught up.
    fn check_keeps_intact_copy(
        &self,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionRegistration,
        target: &[i32],
    ) -> Result<(), ApiError> {
        protocol::mutant!(reassignments_keep_only_damaged_replicas { return Ok(()) });
        let is_damaged =
            |id: &i32| self.damage.is_some_and(|it| it.contains((topic.id, index), *id));
        let may_have_copy = |id: &&i32| {
            (!partition.adding_replicas.contains(id) || partition.complete_replicas().contains(id))
                && self.image().cluster().broker(**id).is_some()
        };
        let mut removed = partition.replicas.iter().filter(|id| !target.contains(id));
        match removed.find(may_have_copy).filter(|_| target.iter().all(is_damaged)) {
            None => Ok(()),
            Some(id) => Err(ApiError::new(
                ErrorCode::INVALID_REPLICA_ASSIGNMENT,
                format!(
                    "The replicas {target:?} of {}:{index} have corrupt or missing records, and \
                     broker {id} may have the only intact copy. Wait for the repair, which `klamm \
                     cluster health` shows, or keep another replica. If no copy is left, use \
                     `klamm delete-records`, or unregister a broker that will not return.",
                    topic.name
                ),
            )),
        }
    }

    pub(super) fn begin_reassignment(
        &self,
        topic: &Arc<TopicImage>,
        index: i32,
        partition: &PartitionRegistration,
        target: &[i32],
    ) -> Option<VersionedRecord> {
        let elections = self.elections_of(topic);
        let mut current = Reassignment::of(partition);
        let minimum = elections.min_insync_replicas;
        current.drop_abandoned(target, partition, minimum, self.settings.awaits_sole_target);
        let reassignment = current.towards(target);
        let mut target_isr = partition.isr.clone();
        target_isr.retain(|replica| reassignment.replicas.contains(replica));
        let can_lead = |id| self.can_lead(partition, id);
        let change = PartitionChange {
            target_isr,
            target_replicas: reassignment.replicas,
            target_removing: reassignment.removing,
            target_adding: reassignment.adding,
            ..elections.change(index, partition, &can_lead)
        };
        change.build()
    }

    fn cancel_reassignment(
        &self,
        topic: &Arc<TopicImage>,
        index: i32,
        partition: &PartitionRegistration,
    ) -> Result<Option<VersionedRecord>, ApiError> {
        let reassignment = Reassignment::of(partition);
        if !reassignment.is_in_progress() {
            return Err(ApiError::bare(ErrorCode::NO_REASSIGNMENT_IN_PROGRESS));
        }
        let refused = |message| Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
        let awaited = match &partition.eligible_leader_replicas[..] {
            [] => &partition.last_known_eligible_leader_replicas,
            eligible => eligible,
        };
        let Some(cancelled) = reassignment.cancellation(&partition.isr, awaited) else {
            let message = "Invalid replica assignment: addingReplicas contains all replicas.";
            return refused(message.to_owned());
        };
        let elections = self.elections_of(topic);
        if cancelled.is_unclean && !elections.is_unclean_allowed {
            let name = &topic.name;
            return refused(format!(
                "Unable to revert partition assignment for {name}:{index} because it would \
                 require an unclean leader election."
            ));
        }
        self.check_keeps_intact_copy(topic, index, partition, &cancelled.replicas)?;
        let minimum = elections.min_insync_replicas;
        let complete = partition.complete_replicas();
        let leaves_one = self.settings.awaits_sole_target
            && matches!(cancelled.replicas[..], [only] if partition.isr.contains(&only))
            && complete.len() > 1;
        if leaves_one || !keeps_enough(&complete, &cancelled.isr, &cancelled.replicas, minimum) {
            // Dropping the added replicas now would leave too few copies of the committed records,
            // or one copy that may not be on disk. Reassign back to the original replicas instead,
            // so that the added replicas are removed once that is safe.
            return Ok(self.begin_reassignment(topic, index, partition, &cancelled.replicas));
        }
        let can_lead = |id| self.can_lead(partition, id);
        let change = PartitionChange {
            target_isr: cancelled.isr,
            target_replicas: cancelled.replicas,
            target_removing: Vec::new(),
            target_adding: Vec::new(),
            election: elections.automatic(),
            ..elections.change(index, partition, &can_lead)
        };
        Ok(change.build())
    }
}

fn check_replica_count(partition: &PartitionRegistration, target: &[i32]) -> Result<(), ApiError> {
    let (current, wanted) = (Reassignment::of(partition).target_count(), target.len());
    if current == wanted {
        return Ok(());
    }
    let message = format!("The replication factor is changed from {current} to {wanted}");
    Err(ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, message))
}
