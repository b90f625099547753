//! The stored state of share partitions, and the records that make it up: a snapshot, followed by
//! updates.
//!
//! Invariant: the state changes only through [`ShareStates::replay`], in operation as in loading.

use std::sync::Arc;

use imbl::OrdMap;
use protocol::Uuid;
use protocol::generated::share::{
    ShareKey, ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue, ShareValue,
};
use protocol::wire::{DecodeError, EncodeError, Reader, Writer};

use super::batches::{StateBatch, combine};
use crate::names::GroupId;
use crate::record::Record;

/// A share partition: one partition of a topic, as one share group consumes it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharePartitionKey {
    pub group: GroupId,
    pub topic_id: Uuid,
    pub partition: i32,
}

/// The delivery state of a share partition. The default is that of one that is not initialized.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareState {
    /// The group epoch at the last initialization. It fences leaders that read an earlier state.
    pub state_epoch: i32,
    /// The latest leader epoch in which the state was read. It fences earlier leaders.
    pub leader_epoch: i32,
    /// All records below it are done. -1 until a leader has applied `share.auto.offset.reset`.
    pub start_offset: i64,
    /// The number of offsets from the start offset on that are done; -1 if unknown.
    pub delivery_complete_count: i32,
    /// Sorted and disjoint. Offsets without a batch are available.
    pub batches: Vec<StateBatch>,
    /// The last leader epochs of the log that the offsets refer to. Each record replaces it, so it
    /// is empty after a reset, or a write by a Kafka leader or coordinator.
    pub lineage: Vec<EpochStart>,
}

/// The first offset of a leader epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochStart {
    pub leader_epoch: i32,
    pub start_offset: i64,
}

/// A state with the bookkeeping of its records.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct StoredState {
    pub(super) state: Arc<ShareState>,
    pub(super) snapshot_epoch: i32,
    /// The time of the last snapshot that was not a mere copy, in milliseconds since 1970.
    pub(super) create_timestamp_ms: i64,
    /// The number of updates since the last snapshot.
    pub(super) update_count: u32,
}

/// All share partitions of one coordinator. Clones share their structure.
#[derive(Debug, Clone, Default)]
pub(super) struct ShareStates(pub(super) OrdMap<SharePartitionKey, StoredState>);

/// A record that cannot be replayed: loading must stop.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("decode share state record with key {key:02x?}")]
pub struct ShareReplayError {
    key: Vec<u8>,
    source: DecodeError,
}

impl SharePartitionKey {
    /// The key of FindCoordinator, whose hash selects the partition of `__share_group_state`.
    #[must_use]
    pub fn coordinator_key(&self) -> String {
        [self.group.as_str(), &format!(":{}:{}", self.topic_id, self.partition)].concat()
    }

    pub(super) fn tombstone(&self) -> Result<Record, EncodeError> {
        encode(&self.snapshot_key(), None)
    }

    pub(super) fn snapshot(
        &self,
        stored: &StoredState,
        now_ms: i64,
    ) -> Result<Record, EncodeError> {
        let state = &stored.state;
        let value = ShareSnapshotValue {
            snapshot_epoch: stored.snapshot_epoch,
            state_epoch: state.state_epoch,
            leader_epoch: state.leader_epoch,
            start_offset: state.start_offset,
            delivery_complete_count: state.delivery_complete_count,
            create_timestamp: stored.create_timestamp_ms,
            write_timestamp: now_ms,
            state_batches: state.batches.iter().map(Into::into).collect(),
            lineage: state.lineage.iter().map(Into::into).collect(),
        };
        encode(&self.snapshot_key(), Some(ShareValue::ShareSnapshot(value)))
    }

    /// `change` has only the batches that have changed.
    pub(super) fn update(
        &self,
        snapshot_epoch: i32,
        change: &ShareState,
    ) -> Result<Record, EncodeError> {
        let (group_id, topic_id, partition) =
            (self.group.to_string(), self.topic_id, self.partition);
        let value = ShareUpdateValue {
            snapshot_epoch,
            leader_epoch: change.leader_epoch,
            start_offset: change.start_offset,
            delivery_complete_count: change.delivery_complete_count,
            state_batches: change.batches.iter().map(Into::into).collect(),
            lineage: change.lineage.iter().map(Into::into).collect(),
        };
        let key = ShareKey::ShareUpdate(ShareUpdateKey { group_id, topic_id, partition });
        encode(&key, Some(ShareValue::ShareUpdate(value)))
    }

    fn snapshot_key(&self) -> ShareKey {
        let (group_id, topic_id, partition) =
            (self.group.to_string(), self.topic_id, self.partition);
        ShareKey::ShareSnapshot(ShareSnapshotKey { group_id, topic_id, partition })
    }
}

impl Default for ShareState {
    fn default() -> Self {
        Self {
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: -1,
            delivery_complete_count: -1,
            batches: Vec::new(),
            lineage: Vec::new(),
        }
    }
}

impl ShareStates {
    /// Applies one record. As in Kafka, records of unknown types are ignored.
    pub(super) fn replay(&mut self, record: &Record) -> Result<(), ShareReplayError> {
        let decoded = decode(record);
        let (key, value) =
            decoded.map_err(|source| ShareReplayError { key: record.key.clone(), source })?;
        let (ShareKey::ShareSnapshot(ShareSnapshotKey { group_id, topic_id, partition })
        | ShareKey::ShareUpdate(ShareUpdateKey { group_id, topic_id, partition })) = key
        else {
            return Ok(());
        };
        let key = SharePartitionKey { group: group_id.as_str().into(), topic_id, partition };
        match value {
            Some(ShareValue::ShareSnapshot(value)) => {
                self.0.insert(key, StoredState::from_snapshot(&value));
            }
            // The snapshot may have been pruned; a later one then replaces this state.
            Some(ShareValue::ShareUpdate(value)) => self.0.entry(key).or_default().update(&value),
            Some(ShareValue::Unknown { .. }) => {}
            None => {
                self.0.remove(&key);
            }
        }
        Ok(())
    }
}

impl StoredState {
    fn from_snapshot(value: &ShareSnapshotValue) -> Self {
        let state = ShareState {
            state_epoch: value.state_epoch,
            leader_epoch: value.leader_epoch,
            start_offset: value.start_offset,
            delivery_complete_count: value.delivery_complete_count,
            batches: combine(value.state_batches.iter().map(Into::into), value.start_offset),
            lineage: value.lineage.iter().map(Into::into).collect(),
        };
        Self {
            state: Arc::new(state),
            snapshot_epoch: value.snapshot_epoch,
            create_timestamp_ms: value.create_timestamp,
            update_count: 0,
        }
    }

    fn update(&mut self, value: &ShareUpdateValue) {
        let before = &self.state;
        let start_offset =
            if value.start_offset == -1 { before.start_offset } else { value.start_offset };
        let changed = value.state_batches.iter().map(Into::into);
        self.state = Arc::new(ShareState {
            state_epoch: before.state_epoch,
            leader_epoch: before.leader_epoch.max(value.leader_epoch),
            start_offset,
            delivery_complete_count: value.delivery_complete_count,
            batches: combine(before.batches.iter().copied().chain(changed), start_offset),
            lineage: value.lineage.iter().map(Into::into).collect(),
        });
        self.update_count = self.update_count.saturating_add(1);
    }
}

fn decode(record: &Record) -> Result<(ShareKey, Option<ShareValue>), DecodeError> {
    let key = ShareKey::decode(&mut Reader::new(&record.key))?;
    let value = record.value.as_ref().map(|it| ShareValue::decode(key.id(), &mut Reader::new(it)));
    let value = value.transpose()?;
    Ok((key, value))
}

fn encode(key: &ShareKey, value: Option<ShareValue>) -> Result<Record, EncodeError> {
    Record::encode(
        |writer| key.encode(writer),
        value.map(|value| move |writer: &mut Writer| value.encode(writer, 0)),
    )
}
