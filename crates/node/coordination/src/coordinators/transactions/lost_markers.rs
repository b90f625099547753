//! Checks a loaded coordinator's last decisions against the partitions that this broker leads.
//!
//! The coordinator is not serving yet, so a producer cannot have begun its next transaction.

use std::sync::{Arc, Weak};

use context::metadata_cache::MetadataCache;
use coordinator::transactions::{TransactionCoordinator, TransactionPartition};
use partitions::Partitions;
use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::topic::TopicIdPartition;
use tracing::warn;

pub(super) struct LedPartitions {
    pub(super) partitions: Weak<Partitions>,
    pub(super) metadata: Arc<MetadataCache>,
}

impl LedPartitions {
    /// Makes the coordinator write the markers that an earlier coordinator skipped.
    pub(super) fn repair(&self, coordinator: &mut TransactionCoordinator) {
        let open_epoch = |partition: &TransactionPartition, id| self.open_epoch(partition, id);
        for (id, decided) in coordinator.reopen_unmarked(&open_epoch) {
            warn!(
                "the last transaction of {:?} is recorded as complete, but is open in {} \
                 partitions; writing their markers as its {} record decided",
                id.as_str(),
                decided.partitions.len(),
                decided.state.name()
            );
        }
    }

    fn open_epoch(&self, name: &TransactionPartition, id: ProducerId) -> Option<ProducerEpoch> {
        let topic_id = self.metadata.current().image.topics().by_name(name.topic.as_str())?.id;
        let partition = TopicIdPartition { topic_id, partition: name.partition };
        // A follower may simply not have fetched the marker yet.
        let partition =
            self.partitions.upgrade()?.find(partition).ok().filter(|it| it.is_leader())?;
        partition.log().with_producers(|producers| producers.producer(id)?.open_epoch())
    }
}
