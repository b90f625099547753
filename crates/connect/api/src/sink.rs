//! Sink connectors, which copy records out of Kafka.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use protocol::Collect;

use crate::{
    ConfigMap, Connector, Error, FileAccess, OffsetAndMetadata, Origin, Parts, Record, Result,
    TopicPartition, Uuid,
};

/// The header of a record without a value that stands for a `TRUNCATE` of its source table. Only a
/// task that [applies truncations](SinkTask::applies_truncations) gets such records. Its value is
/// true if the topic is named after that table, and false if other tables may share the topic.
pub const TRUNCATION_HEADER: &str = "__klamm.truncation";

/// The offset of the next record to read, by original partition.
pub type Offsets = BTreeMap<TopicPartition, i64>;

/// Offsets as the consumer group stores them.
pub type Commits = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// The current topic id of each partition that exists. It is zero if the brokers report none.
pub type TopicIds = BTreeMap<TopicPartition, Uuid>;

/// The log that an offset belongs to. After a topic was recreated or truncated, the same offset
/// names another record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogIdentity {
    /// None if it is unknown.
    pub topic_id: Option<Uuid>,
    /// The leader epoch of the record before the offset; none if it is unknown.
    pub leader_epoch: Option<i32>,
}

impl LogIdentity {
    /// The identity with these fields.
    pub const fn new(topic_id: Option<Uuid>, leader_epoch: Option<i32>) -> Self {
        Self { topic_id, leader_epoch }
    }
}

/// A connector whose tasks consume records.
#[async_trait]
pub trait SinkConnector: Connector {
    /// Starts a task with one of the [`Connector::task_configs`].
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SinkContext>,
    ) -> Result<Box<dyn SinkTask>>;

    /// Applies an operator's change to offsets that the sink stores itself; `None` resets one.
    /// Returns whether the connector implements this method (KIP-875).
    async fn alter_offsets(
        &self,
        _config: &ConfigMap,
        _offsets: &BTreeMap<TopicPartition, Option<i64>>,
    ) -> Result<bool> {
        Ok(false)
    }

    /// As [`Self::alter_offsets`], which it calls by default, for a sink that stores a topic id
    /// with each offset.
    async fn alter_identified_offsets(
        &self,
        config: &ConfigMap,
        offsets: &BTreeMap<TopicPartition, Option<i64>>,
        _topic_ids: &TopicIds,
    ) -> Result<bool> {
        self.alter_offsets(config, offsets).await
    }

    /// Resets all offsets that the sink stores itself. `offsets` has only the partitions of the
    /// consumer group, which forgets those of a deleted topic. Calls [`Self::alter_offsets`] by
    /// default, and returns the same.
    async fn reset_offsets(
        &self,
        config: &ConfigMap,
        offsets: &BTreeMap<TopicPartition, Option<i64>>,
    ) -> Result<bool> {
        self.alter_offsets(config, offsets).await
    }

    /// The default of `max.poll.records`, for a sink that needs round trips for each `put`.
    fn poll_records_max(&self, _config: &ConfigMap) -> Option<usize> {
        None
    }
}

/// Writes the records of its assigned partitions. After the worker has dropped the future of a
/// call, it commits nothing more and calls only [`Self::stop`].
#[async_trait]
pub trait SinkTask: Send {
    /// Called for newly assigned partitions. A sink that stores offsets returns where to resume.
    async fn open(&mut self, _partitions: &[TopicPartition]) -> Result<Offsets> {
        Ok(Offsets::new())
    }

    /// The [`SinkContext::log_identity`] that was stored with an offset that [`Self::open`] has
    /// returned. If that log was replaced, the next `put` has another topic id or earlier offsets.
    fn stored_identity(&self, _partition: &TopicPartition) -> LogIdentity {
        LogIdentity::default()
    }

    /// Writes or buffers records. An idle task is called with no records about once a second.
    ///
    /// While the call runs, the partitions are paused and the task stays in its group. After a
    /// retriable error, the same records are passed again, except those of revoked partitions.
    async fn put(&mut self, records: &[SinkRecord]) -> Result<()>;

    /// Returns the offsets that are safe to commit, given those after the last `put`. An offset
    /// above the current one, or below a committed one, is ignored.
    ///
    /// After a retriable error, all partitions are closed and opened again, and the records since
    /// the last commit are passed again. So the task may discard what it could not flush.
    async fn pre_commit(&mut self, current: Offsets) -> Result<Offsets> {
        Ok(current)
    }

    /// Called after the last commit for revoked partitions, and without a commit for lost ones.
    ///
    /// A partition whose log was truncated or recreated is closed after [`Self::pre_commit`], and
    /// opened again before the first record of the new log. The task must discard what it buffers.
    async fn close(&mut self, _partitions: &[TopicPartition]) -> Result<()> {
        Ok(())
    }

    /// Releases what dropping the task does not.
    async fn stop(&mut self) {}

    /// Whether the task wants the truncate events that Debezium's `ExtractNewRecordState` drops.
    /// They arrive with [`TRUNCATION_HEADER`].
    fn applies_truncations(&self) -> bool {
        false
    }

    /// The parts that [`Self::put`] reads.
    fn inspects(&self) -> Parts {
        Parts::ALL
    }
}

/// The worker's services for a [`SinkTask`].
#[async_trait]
pub trait SinkContext: Send + Sync {
    /// Reports a record of the current `put` that can never be written (KIP-610). Its dead letter
    /// is stored before its offset is committed.
    ///
    /// # Errors
    /// Unless `errors.tolerance` is `all`. The error names the record, and fails the task.
    fn report(&self, record: &SinkRecord, error: Error) -> Result<()>;

    /// The log of a record of the current `put`, for a sink that stores the offset after it.
    fn log_identity(&self, _record: &SinkRecord) -> LogIdentity {
        LogIdentity::default()
    }

    /// Requests a commit after the current call, before `offset.flush.interval.ms` has passed.
    fn request_commit(&self);

    /// Stores the dead letters so far, and then commits `offsets`, which may lie within the current
    /// `put`. It completes only while a call of the task other than `stop` is running.
    ///
    /// # Errors
    /// A retriable error if the commit fails, if a partition is no longer assigned to the task, or
    /// if its log was truncated or recreated since it was opened.
    async fn commit(&self, offsets: Offsets) -> Result<()> {
        self.commit_with_metadata(without_metadata(offsets)).await
    }

    /// Like [`Self::commit`]. The metadata remains until the partition's next commit; the worker
    /// does not repeat an offset that this task has committed.
    async fn commit_with_metadata(&self, commits: Commits) -> Result<()>;

    /// Fetches the committed offsets, except those that were committed for a deleted topic of the
    /// same name. Like [`Self::commit`], it completes only during a call.
    ///
    /// # Errors
    /// A retriable error if the coordinator is unavailable.
    async fn committed(&self, partitions: &[TopicPartition]) -> Result<Commits>;

    /// Fetches the topic ids of any partitions. Like [`Self::commit`], it completes only during a
    /// call.
    ///
    /// # Errors
    /// A retriable error if the brokers are unavailable.
    async fn topic_ids(&self, partitions: &[TopicPartition]) -> Result<TopicIds> {
        Ok(partitions.iter().map(|partition| (partition.clone(), Uuid::ZERO)).collect_map())
    }

    /// The worker's rules for a file that the connector's configuration names.
    fn file_access(&self) -> FileAccess {
        FileAccess::default()
    }
}

/// A converted and transformed record.
#[derive(Debug, Clone, PartialEq)]
pub struct SinkRecord {
    /// The record.
    pub record: Record,
    /// Its original topic, partition and offset.
    pub origin: Origin,
}

/// Gives each offset empty metadata.
pub fn without_metadata(offsets: Offsets) -> Commits {
    offsets.into_iter().map(|(partition, offset)| (partition, offset.into())).collect_map()
}
