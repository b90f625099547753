//! The committed offsets of a group, for a [`Member`](super::Member) that reads its partitions
//! with a manually assigned consumer.
//!
//! The caller handles retries, because they depend on the member's protocol.

use std::collections::BTreeMap;

use protocol::Uuid;

use super::coordinator::Coordinator;
use super::{Partitions, TopicIds};
use crate::cluster::Cluster;
use crate::error::Result;
use crate::record::{GroupMetadata, OffsetAndMetadata, TopicPartition};

/// Fetches and commits the offsets of a group. Each call makes one attempt.
pub struct GroupOffsets(Coordinator);

impl GroupOffsets {
    /// The offsets of the group with this id.
    pub fn new(cluster: &Cluster, group_id: &str) -> Self {
        Self(Coordinator::new(cluster, group_id))
    }

    /// Fetches committed offsets. Partitions without one are left out.
    ///
    /// # Errors
    /// If the request fails. An offset in an open transaction is a retriable error.
    pub async fn committed(
        &self,
        partitions: &Partitions,
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        self.0.committed(partitions).await
    }

    /// As [`Self::committed`], with the id of each partition's topic if the broker reports it.
    /// Pass the id to [`Consumer::seek_validated`](crate::Consumer::seek_validated), because the
    /// topic may be recreated before the first fetch.
    ///
    /// # Errors
    /// As [`Self::committed`].
    pub async fn committed_with_ids(
        &self,
        partitions: &Partitions,
    ) -> Result<(BTreeMap<TopicPartition, OffsetAndMetadata>, BTreeMap<TopicPartition, Uuid>)> {
        self.0.committed_with_ids(partitions).await
    }

    /// Commits offsets as a member of the group.
    ///
    /// # Errors
    /// If the request fails, or the member's generation has ended.
    pub async fn commit(
        &self,
        member: &GroupMetadata,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Result<()> {
        self.0.commit(member, offsets, &TopicIds::new()).await
    }

    /// As [`Self::commit`], with the id of the topic that each offset belongs to. The broker
    /// checks those that are not zero if it supports OffsetCommit version 10.
    ///
    /// # Errors
    /// As [`Self::commit`]. After `UNKNOWN_TOPIC_ID`, the offsets of other topics are committed.
    pub async fn commit_validated(
        &self,
        member: &GroupMetadata,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
        topic_ids: &BTreeMap<TopicPartition, Uuid>,
    ) -> Result<()> {
        self.0.commit(member, offsets, topic_ids).await
    }
}
