//! The share partitions of a group whose state exists, is being initialized or is being deleted.
//!
//! Invariant: a partition is recorded here before a share coordinator gets a request for it, and
//! stays until its state is deleted, so no state is left behind. The exception is a deleted topic,
//! whose state the share coordinators delete themselves.

use std::collections::BTreeSet;

use protocol::generated::group::ShareGroupStatePartitionMetadataValue;
use protocol::generated::group::share_group_state_partition_metadata_value::{
    TopicInfo, TopicPartitionsInfo,
};
use protocol::{Collect, Uuid};

use crate::groups::topic_partition::{
    PartitionSet, TopicIdPartition, from_topics, indexes_by_topic, of_topic,
};
use crate::groups::topics::Topics;

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct StateTopics {
    pub(super) initializing: PartitionSet,
    pub(super) initialized: PartitionSet,
    pub(super) deleting: BTreeSet<Uuid>,
}

impl StateTopics {
    pub(super) fn from_record(value: &ShareGroupStatePartitionMetadataValue) -> Self {
        let partitions = |topics: &[TopicPartitionsInfo]| {
            from_topics(topics.iter().map(|it| (it.topic_id, &*it.partitions)))
        };
        Self {
            initializing: partitions(&value.initializing_topics),
            initialized: partitions(&value.initialized_topics),
            deleting: value.deleting_topics.iter().map(|it| it.topic_id).collect_set(),
        }
    }

    pub(super) fn begin_initialization(&mut self, partition: TopicIdPartition) {
        self.deleting.remove(&partition.topic_id);
        if !self.initialized.contains(&partition) {
            self.initializing.insert(partition);
        }
    }

    /// The start offset of a partition that has no state yet. A partition that was added to a topic
    /// of the group starts at 0, so that none of its records is skipped (KAFKA-20742). For a new
    /// topic, -1 leaves the offset to `share.auto.offset.reset`.
    pub(super) fn start_offset_of(&self, partition: TopicIdPartition) -> i64 {
        let has_topic = |set: &PartitionSet| of_topic(set, partition.topic_id).next().is_some();
        let is_retry = self.initializing.contains(&partition);
        let is_added = has_topic(&self.initialized) || has_topic(&self.initializing) && !is_retry;
        if is_added { 0 } else { -1 }
    }

    pub(super) fn begin_deletion(&mut self, topic_ids: &BTreeSet<Uuid>) {
        self.initializing.retain(|it| !topic_ids.contains(&it.topic_id));
        self.initialized.retain(|it| !topic_ids.contains(&it.topic_id));
        self.deleting.extend(topic_ids);
    }

    pub(super) fn finish_initialization(&mut self, succeeded: &PartitionSet) {
        self.initialized.extend(self.initializing.extract_if(.., |it| succeeded.contains(it)));
    }

    pub(super) fn finish_deletion(&mut self, succeeded: &PartitionSet, failed: &PartitionSet) {
        let has = |set: &PartitionSet, topic_id: Uuid| of_topic(set, topic_id).next().is_some();
        self.deleting.retain(|topic_id| !has(succeeded, *topic_id) || has(failed, *topic_id));
    }

    /// The topics that may have state.
    pub(super) fn topic_ids(&self) -> BTreeSet<Uuid> {
        let partitions = self.initializing.iter().chain(&self.initialized);
        partitions.map(|it| it.topic_id).chain(self.deleting.iter().copied()).collect_set()
    }

    /// The record, without deleted topics.
    pub(super) fn to_record(&self, topics: &Topics) -> ShareGroupStatePartitionMetadataValue {
        let name_of = |topic_id: Uuid| topics.name_of(&topic_id).map(ToString::to_string);
        let infos = |partitions: &PartitionSet| {
            let infos =
                indexes_by_topic(partitions).into_iter().filter_map(|(topic_id, partitions)| {
                    Some(TopicPartitionsInfo {
                        topic_id,
                        topic_name: name_of(topic_id)?,
                        partitions,
                    })
                });
            infos.collect()
        };
        let deleting = self
            .deleting
            .iter()
            .filter_map(|&topic_id| Some(TopicInfo { topic_id, topic_name: name_of(topic_id)? }));
        ShareGroupStatePartitionMetadataValue {
            initializing_topics: infos(&self.initializing),
            initialized_topics: infos(&self.initialized),
            deleting_topics: deleting.collect(),
        }
    }
}
