//! Replays a metadata log record by record, so that no brief state of a move is missed.
//!
//! Invariants:
//! - `minimum_isr`: a change that removes an in-sync replica from a partition's replicas leaves at
//!   least `min.insync.replicas` in sync, or as many as there were before.
//! - `settled`: once the faults have ended, all reassignments end and no throttle is left.

use crate::files::logs::ScannedLog;
use metadata::image::{ConfigResource, MetadataImage, PartitionRegistration};
use protocol::compression::Decompressor;
use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord};

/// The state and the history of the partitions, according to a metadata log.
#[derive(Default)]
pub(crate) struct Moves {
    pub(crate) image: MetadataImage,
    /// The replicas that reassignments have added and completed.
    pub(crate) copy_count: u64,
    /// The reassignments that were canceled.
    pub(crate) cancellation_count: u64,
    /// The times that a throttle was set or changed.
    pub(crate) throttle_count: u64,
    /// The changes that violate `minimum_isr`.
    pub(crate) unsafe_changes: Vec<String>,
}

impl Moves {
    /// Replays a log that begins at offset 0.
    pub(crate) fn replay(log: &ScannedLog) -> Result<Self, Box<dyn std::error::Error>> {
        let (mut moves, mut decompressor) = (Self::default(), Decompressor::new());
        for batch in log.batches().filter(|batch| !batch.header().attributes.is_control()) {
            for record in batch.records(&mut decompressor, 1 << 20)? {
                let (record, _) = MetadataRecord::decode_frame(record?.value.unwrap_or_default())?;
                let before = moves.image.clone();
                moves.image.replay(&record)?;
                match &record {
                    MetadataRecord::PartitionChange(change) => moves.note(&before, change),
                    MetadataRecord::Config(config) if is_throttle(&config.name) => {
                        moves.throttle_count += u64::from(config.value.is_some());
                    }
                    _ => {}
                }
            }
        }
        Ok(moves)
    }

    fn note(&mut self, before: &MetadataImage, change: &PartitionChangeRecord) {
        let (id, index) = (change.topic_id, change.partition_id);
        let [old, new] = [before, &self.image].map(|image| image.topics().partition(id, index));
        let (Some(topic), Some(old), Some(new)) = (before.topics().by_id(id), old, new) else {
            return;
        };
        let minimum = [ConfigResource::topic(&topic.name), ConfigResource::all_brokers()]
            .iter()
            .find_map(|owner| before.configs().value(owner, "min.insync.replicas")?.parse().ok())
            .unwrap_or(usize::MAX);
        let removes_in_sync = old.isr.iter().any(|id| !new.replicas.contains(id));
        if removes_in_sync && new.isr.len() < old.isr.len().min(minimum) {
            self.unsafe_changes.push(format!("{}-{index}: {old:?} became {new:?}", topic.name));
        }
        if !old.adding_replicas.is_empty() && new.adding_replicas.is_empty() {
            let added = old.adding_replicas.iter().filter(|id| new.replicas.contains(id)).count();
            self.copy_count += added as u64;
            self.cancellation_count += u64::from(added == 0);
        }
    }

    /// Returns the name and the state of each partition.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (String, &PartitionRegistration)> {
        self.image.topics().by_names().flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(|(index, state)| (format!("{}-{index}", topic.name), &**state))
        })
    }

    /// Fails with a reassignment or a throttle that is left.
    pub(crate) fn check_settled(&self) -> Result<(), String> {
        for (name, partition) in self.partitions() {
            if !partition.adding_replicas.is_empty() || !partition.removing_replicas.is_empty() {
                return Err(format!("{name} is still moving: {partition:?}"));
            }
        }
        let mut resources = self.image.configs().resources();
        match resources.find(|(_, values)| values.keys().any(|key| is_throttle(key))) {
            Some((resource, values)) => Err(format!("{resource:?} has a throttle: {values:?}")),
            None => Ok(()),
        }
    }
}

fn is_throttle(key: &str) -> bool {
    key.contains(".replication.throttled.") || key.starts_with("replica.alter.log.dirs.io.")
}
