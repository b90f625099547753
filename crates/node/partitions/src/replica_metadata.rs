//! Converts cluster metadata into the inputs of the `replica` crate's state machines. Both the
//! broker and the simulation use these conversions.

use std::sync::Arc;

use metadata::features::MetadataVersion;
use metadata::image::{
    DIRECTORY_LOST, MetadataImage, NO_LEADER, PartitionRegistration, TopicImage,
    is_reserved_directory,
};
use protocol::generated::assign_replicas_to_dirs_request::{EpochStart, LogReport};
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionEpoch};
use protocol::{Collect, Uuid, mutant};
use replica::{
    BrokerState, Brokers, Leadership, PartitionAssignment, RegisteredDirectory, ReplicaRegistration,
};
use storage::directories::TopicIdPartition;
use storage::leader_epochs::LeaderEpochs;

/// The maximum number of leader epochs in a log report. A report lists the latest epochs that have
/// records.
const REPORTED_EPOCH_COUNT: usize = 8;

/// An adapter through which a partition's state machine looks up the state of brokers in a metadata
/// image.
pub struct BrokersOf<'a>(pub &'a MetadataImage);

impl Brokers for BrokersOf<'_> {
    fn state_of(&self, broker: BrokerId) -> Option<BrokerState> {
        let registration = self.0.cluster().broker(broker.0)?;
        Some(BrokerState {
            epoch: BrokerEpoch(registration.epoch),
            is_fenced: registration.fenced,
            is_in_controlled_shutdown: registration.in_controlled_shutdown,
        })
    }
}

/// Returns the topic that a log found at startup belongs to, using the topic id stored in the log's
/// directory. Falls back to the topic name only if the id is missing and the log has records that
/// would otherwise be lost.
pub fn topic_of_log<'a>(
    image: &'a MetadataImage,
    topic_id: Option<Uuid>,
    topic_name: &str,
    has_records: bool,
) -> Option<&'a Arc<TopicImage>> {
    let topics = image.topics();
    mutant!(logs_belong_to_topics_of_their_name { return topics.by_name(topic_name) });
    match topic_id {
        Some(id) => topics.by_id(id),
        None if has_records => topics.by_name(topic_name),
        None => None,
    }
}

/// Converts a partition's registration in the metadata into the assignment that its replicas apply.
pub fn assignment_of(registration: &PartitionRegistration) -> PartitionAssignment {
    let brokers = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect_set();
    let preferred = registration.replicas.first().copied();
    PartitionAssignment {
        leader: (registration.leader != NO_LEADER).then_some(BrokerId(registration.leader)),
        leader_epoch: LeaderEpoch(registration.leader_epoch),
        known_since: LeaderEpoch(registration.history.known_since),
        clean_since: LeaderEpoch(registration.history.clean_since),
        partition_epoch: PartitionEpoch(registration.partition_epoch),
        isr: brokers(&registration.isr),
        replicas: brokers(&registration.replicas),
        successor: preferred.filter(|id| *id != registration.leader).map(BrokerId),
        is_reassigning: !registration.adding_replicas.is_empty()
            || !registration.removing_replicas.is_empty(),
        sole_target: registration.sole_target().map(BrokerId),
        handover_epoch: registration.history.handover_epoch.map(PartitionEpoch),
    }
}

/// Returns the controller's view of the replica on the broker `local`. `locate` classifies the
/// replica's directory id, unless the id is a reserved value.
pub fn registration_of(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    BrokerId(local): BrokerId,
    locate: impl FnOnce(Uuid) -> RegisteredDirectory,
) -> ReplicaRegistration {
    let other_isr = || partition.isr.iter().copied().filter(|id| *id != local);
    let version = image.features().metadata_version();
    ReplicaRegistration {
        leadership: match partition.leader {
            NO_LEADER => Leadership::Vacant,
            leader if leader == local => Leadership::Local,
            _ => Leadership::Remote,
        },
        leader_epoch: LeaderEpoch(partition.leader_epoch),
        is_in_isr: partition.isr.contains(&local),
        is_eligible: partition.eligible_leader_replicas.contains(&local),
        is_last_known_leader: partition.last_known_eligible_leader_replicas.contains(&local),
        is_broker_active: image.cluster().is_active(local),
        has_other_replicas: partition.replicas.len() > 1,
        has_other_candidates: other_isr().next().is_some()
            || partition.eligible_leader_replicas.iter().any(|id| *id != local),
        successors: other_isr()
            .filter(|id| can_lead(image, partition, *id))
            .map(BrokerId)
            .collect(),
        has_directories: version.is_none_or(MetadataVersion::has_directory_assignment),
        directory: match partition.directory(local) {
            Some(DIRECTORY_LOST) => RegisteredDirectory::Lost,
            Some(id) if !is_reserved_directory(id) => locate(id),
            Some(_) | None => RegisteredDirectory::Unassigned,
        },
    }
}

/// Builds the report of a replica's log that the controller uses to elect a leader for a leaderless
/// partition.
pub fn log_report(
    id: TopicIdPartition,
    partition: &PartitionRegistration,
    (high_watermark, log_end_offset): (Offset, Offset),
    epochs: &LeaderEpochs,
) -> LogReport {
    let written = epochs.iter().filter(|(_, start)| *start < log_end_offset);
    let mut epochs: Vec<_> = written
        .map(|(epoch, start)| EpochStart { leader_epoch: epoch.0, start_offset: start.0 })
        .collect();
    LogReport {
        topic_id: id.topic_id,
        partition_index: id.partition,
        current_leader_epoch: partition.leader_epoch,
        high_watermark: high_watermark.0,
        log_end_offset: log_end_offset.0,
        epochs: epochs.split_off(epochs.len().saturating_sub(REPORTED_EPOCH_COUNT)),
    }
}

/// Returns true if the controller could elect the ISR member `id`: the broker is active, and the
/// replica's log directory is online.
fn can_lead(image: &MetadataImage, partition: &PartitionRegistration, id: i32) -> bool {
    let (cluster, directory) = (image.cluster(), partition.directory(id));
    let broker = cluster.broker(id).filter(|_| cluster.is_active(id));
    broker.zip(directory).is_some_and(|(broker, directory)| broker.has_online_directory(directory))
}
