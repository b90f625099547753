//! A remote segment, and its records in `__remote_log_metadata`.

use std::fmt;
use std::ops::Range;

use protocol::Uuid;
use protocol::generated::remote_log::{
    RemoteLogRecord, RemoteLogSegmentMetadataRecord, RemoteLogSegmentMetadataUpdateRecord,
    remote_log_segment_metadata_record as added,
    remote_log_segment_metadata_update_record as updated,
};
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use protocol::topic::TopicName;

use crate::Malformed;

/// A partition with the id of its topic, so that a recreated topic inherits nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionName {
    pub topic_id: Uuid,
    pub topic: TopicName,
    pub partition: i32,
}

/// The states with Kafka's numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SegmentState {
    CopyStarted = 0,
    CopyFinished = 1,
    DeleteStarted = 2,
    DeleteFinished = 3,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteSegment {
    /// Each attempt to copy has its own.
    pub id: Uuid,
    pub offsets: Range<Offset>,
    /// The leader epochs with their first offsets, in ascending order. Never empty.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// The bytes of its batches.
    pub size: u64,
    pub max_timestamp_ms: i64,
    /// False if its transaction index is known to be empty.
    pub has_aborts: bool,
    pub custom_metadata: Option<Vec<u8>>,
    pub state: SegmentState,
    /// The broker that has made the last change of the state, and the time of that change.
    pub broker: BrokerId,
    pub event_ms: i64,
}

impl SegmentState {
    pub(crate) fn from_code(code: i8) -> Result<Self, Malformed> {
        [Self::CopyStarted, Self::CopyFinished, Self::DeleteStarted, Self::DeleteFinished]
            .into_iter()
            .find(|state| *state as i8 == code)
            .ok_or_else(|| Malformed(format!("the segment state {code} is unknown")))
    }

    pub(crate) fn may_become(self, next: Self) -> bool {
        let aborts_copy = (self, next) == (Self::CopyStarted, Self::DeleteStarted);
        aborts_copy || (0..=1).contains(&(next as i8 - self as i8))
    }
}

impl RemoteSegment {
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        let count = self.epochs.partition_point(|(_, start)| *start <= offset);
        self.epochs[count.saturating_sub(1)].0
    }

    pub fn last_epoch(&self) -> LeaderEpoch {
        self.epoch_at(self.offsets.end.plus(-1))
    }

    /// The record that announces its copy, or that reports its later state.
    pub fn record(&self, name: &PartitionName) -> RemoteLogRecord {
        if self.state == SegmentState::CopyStarted {
            return RemoteLogRecord::RemoteLogSegmentMetadata(self.full_record(name));
        }
        let topic_id_partition = updated::TopicIdPartitionEntry {
            name: name.topic.to_string(),
            id: name.topic_id,
            partition: name.partition,
        };
        RemoteLogRecord::RemoteLogSegmentMetadataUpdate(RemoteLogSegmentMetadataUpdateRecord {
            remote_log_segment_id: updated::RemoteLogSegmentIdEntry {
                topic_id_partition,
                id: self.id,
            },
            broker_id: self.broker.0,
            event_timestamp_ms: self.event_ms,
            custom_metadata: self.custom_metadata.clone(),
            remote_log_segment_state: self.state as i8,
        })
    }

    pub(crate) fn full_record(&self, name: &PartitionName) -> RemoteLogSegmentMetadataRecord {
        let topic_id_partition = added::TopicIdPartitionEntry {
            name: name.topic.to_string(),
            id: name.topic_id,
            partition: name.partition,
        };
        let entry = |(epoch, start): &(LeaderEpoch, Offset)| added::SegmentLeaderEpochEntry {
            leader_epoch: epoch.0,
            offset: start.0,
        };
        RemoteLogSegmentMetadataRecord {
            remote_log_segment_id: added::RemoteLogSegmentIdEntry {
                topic_id_partition,
                id: self.id,
            },
            start_offset: self.offsets.start.0,
            end_offset: self.offsets.end.0 - 1,
            broker_id: self.broker.0,
            max_timestamp_ms: self.max_timestamp_ms,
            event_timestamp_ms: self.event_ms,
            segment_leader_epochs: self.epochs.iter().map(entry).collect(),
            segment_size_in_bytes: i32::try_from(self.size).unwrap_or(i32::MAX),
            custom_metadata: self.custom_metadata.clone(),
            remote_log_segment_state: self.state as i8,
            txn_index_empty: !self.has_aborts,
        }
    }

    pub(crate) fn from_record(record: RemoteLogSegmentMetadataRecord) -> Result<Self, Malformed> {
        let entries = record.segment_leader_epochs.iter();
        let mut epochs =
            Vec::from_iter(entries.map(|it| (LeaderEpoch(it.leader_epoch), Offset(it.offset))));
        epochs.sort_unstable();
        let offsets = Offset(record.start_offset)..Offset(record.end_offset).next();
        if offsets.start < Offset::ZERO
            || offsets.is_empty()
            || epochs.is_empty()
            || !epochs.is_sorted_by_key(|(_, start)| *start)
        {
            return Err(Malformed::new("the offsets or leader epochs of a segment are invalid"));
        }
        Ok(Self {
            id: record.remote_log_segment_id.id,
            offsets,
            epochs,
            size: record.segment_size_in_bytes.try_into().map_err(Malformed::new)?,
            max_timestamp_ms: record.max_timestamp_ms,
            has_aborts: !record.txn_index_empty,
            custom_metadata: record.custom_metadata,
            state: SegmentState::from_code(record.remote_log_segment_state)?,
            broker: BrokerId(record.broker_id),
            event_ms: record.event_timestamp_ms,
        })
    }
}

impl fmt::Display for PartitionName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.topic, self.partition)
    }
}

impl fmt::Display for RemoteSegment {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Range { start, end } = self.offsets;
        write!(formatter, "remote segment {} (offsets {start} to {})", self.id, end.plus(-1))
    }
}
