//! Metadata in the form in which the cores of partitions take them, here and in the simulation.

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

/// A log report has the last leader epochs that have records, up to this many.
const REPORTED_EPOCH_COUNT: usize = 8;

/// The brokers that an image has.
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

/// The topic of a log that a broker finds when it starts, by the id that its directory tells. Its
/// name is of use only without that, and if there are records to lose.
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

/// The assignment that a registration gives to the replicas of its partition.
pub fn assignment_of(registration: &PartitionRegistration) -> PartitionAssignment {
    let brokers = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect_set();
    PartitionAssignment {
        leader: (registration.leader != NO_LEADER).then_some(BrokerId(registration.leader)),
        leader_epoch: LeaderEpoch(registration.leader_epoch),
        known_since: LeaderEpoch(registration.history.known_since),
        clean_since: LeaderEpoch(registration.history.clean_since),
        partition_epoch: PartitionEpoch(registration.partition_epoch),
        isr: brokers(&registration.isr),
        replicas: brokers(&registration.replicas),
    }
}

/// The replica of `local` as the controller sees it. `locate` classifies a real directory id.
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

/// The report of a replica's log for a partition without a leader.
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

/// Whether the controller would elect a member of the ISR.
fn can_lead(image: &MetadataImage, partition: &PartitionRegistration, id: i32) -> bool {
    let (cluster, directory) = (image.cluster(), partition.directory(id));
    let broker = cluster.broker(id).filter(|_| cluster.is_active(id));
    broker.zip(directory).is_some_and(|(broker, directory)| broker.has_online_directory(directory))
}
