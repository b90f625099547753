//! The state that the records of one partition of `__consumer_offsets` result in.
//!
//! Not the job of this module: sessions, pending joins and everything else that a new coordinator
//! does not inherit.
//!
//! Invariants:
//! - [`ReplicatedState::replay`] and [`ReplicatedState::end_transaction`] are the only changes.
//! - The maps share structure, so that a clone is cheap: a view of one moment.
//! - Records of types that are not run here are kept as bytes and have no other effect.

pub(crate) mod modern;
pub(crate) mod offsets;
pub(crate) mod stored_group;

use std::collections::BTreeSet;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use protocol::generated::group::{GroupKey, GroupValue, OffsetCommitKey, OffsetCommitValue};
use protocol::ids::ProducerId;
use protocol::records::TransactionResult;
use protocol::wire::{DecodeError, Reader};

use crate::groups::consumer::{ConsumerGroup, group_of};
use crate::groups::share::{self, ShareGroup};
use crate::groups::streams::{self, StreamsGroup};
use crate::names::GroupId;
use crate::record::Record;
use offsets::{CommittedOffset, OffsetKey, Offsets};
use stored_group::StoredGroup;

/// Groups and offsets as in the log. Correctness depends on every field.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ReplicatedState {
    pub(crate) groups: OrdMap<GroupId, StoredGroup>,
    pub(crate) offsets: Offsets,
    consumer_groups: OrdMap<GroupId, ConsumerGroup>,
    pub(crate) share_groups: OrdMap<GroupId, ShareGroup>,
    pub(crate) streams_groups: OrdMap<GroupId, StreamsGroup>,
    kept: OrdMap<Vec<u8>, Vec<u8>>,
}

/// A record that cannot be replayed: loading must stop.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum ReplayError {
    /// The key does not decode.
    #[error("decode record key {key:02x?}")]
    Key {
        key: Vec<u8>,
        #[source]
        source: DecodeError,
    },
    /// The value does not decode.
    #[error("decode record value of key {key:02x?}")]
    Value {
        key: Vec<u8>,
        #[source]
        source: DecodeError,
    },
    /// The metadata of a group contradicts itself.
    #[error("replay metadata of group {group}: {reason}")]
    Group { group: GroupId, reason: &'static str },
}

impl ReplicatedState {
    /// Applies one record, in the order of the log. `producer_id` is that of its batch, which marks
    /// an offset committed in a transaction; control batches go to
    /// [`ReplicatedState::end_transaction`].
    ///
    /// # Errors
    /// When the record does not decode or contradicts itself; the state is unchanged.
    pub fn replay(&mut self, record: &Record, producer_id: ProducerId) -> Result<(), ReplayError> {
        let mut reader = Reader::new(&record.key);
        let key = GroupKey::decode(&mut reader).and_then(|key| {
            reader.expect_end()?;
            Ok(key)
        });
        let key = key.map_err(|source| ReplayError::Key { key: record.key.clone(), source })?;
        let value = decode_value(&key, record)
            .map_err(|source| ReplayError::Value { key: record.key.clone(), source })?;
        match (key, value) {
            (GroupKey::GroupMetadata(key), Some(GroupValue::GroupMetadata(value))) => {
                let group = GroupId::from(key.group.as_str());
                let stored = StoredGroup::from_record(&group, value)?;
                self.groups.insert(group, stored);
            }
            (GroupKey::GroupMetadata(key), _) => {
                self.groups.remove(key.group.as_str());
            }
            (GroupKey::OffsetCommit(key), value) => self.replay_offset(&key, value, producer_id),
            (GroupKey::LegacyOffsetCommit(key), value) => {
                let key = OffsetCommitKey {
                    group: key.group,
                    topic: key.topic,
                    partition: key.partition,
                };
                self.replay_offset(&key, value, producer_id);
            }
            (_, None) if record.value.is_some() => self.keep(record),
            (key, value) => {
                if let Some(id) = group_of(&key) {
                    self.replay_consumer_group(&id.into(), &key, value.as_ref());
                } else if let Some(id) = share::group_of(&key) {
                    self.replay_share_group(&id.into(), &key, value.as_ref());
                } else if let Some(id) = streams::group_of(&key) {
                    self.replay_streams_group(&id.into(), &key, value.as_ref());
                } else {
                    self.keep(record);
                }
            }
        }
        Ok(())
    }

    /// Applies the marker that ends a producer's transaction: its offsets are committed, or
    /// dropped.
    pub fn end_transaction(&mut self, producer_id: ProducerId, result: TransactionResult) {
        self.offsets.end_transaction(producer_id, result);
    }

    /// The records of types that are not run here, unchanged: key and value.
    pub fn kept_records(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.kept.iter().map(|(key, value)| (key.as_slice(), value.as_slice()))
    }

    /// The committed offset, outside of open transactions.
    #[must_use]
    pub fn committed_offset(&self, key: &OffsetKey) -> Option<&CommittedOffset> {
        self.offsets.committed(key)
    }

    /// Whether the log has the group or offsets of it.
    pub(crate) fn has_group(&self, group: &GroupId) -> bool {
        self.groups.contains_key(group) || self.offsets.has_any(group)
    }

    /// The groups of which another state says something else.
    pub(crate) fn groups_unlike(&self, other: &Self) -> BTreeSet<GroupId> {
        let mut groups = self.offsets.groups_unlike(&other.offsets);
        groups.extend(unlike(&self.groups, &other.groups).cloned());
        groups.extend(unlike(&self.consumer_groups, &other.consumer_groups).cloned());
        groups.extend(unlike(&self.share_groups, &other.share_groups).cloned());
        groups.extend(unlike(&self.streams_groups, &other.streams_groups).cloned());
        groups
    }

    fn replay_offset(
        &mut self,
        key: &OffsetCommitKey,
        value: Option<GroupValue>,
        producer_id: ProducerId,
    ) {
        let key = OffsetKey {
            group: key.group.as_str().into(),
            topic: key.topic.as_str().into(),
            partition: key.partition,
        };
        match value {
            Some(GroupValue::OffsetCommit(value)) => {
                self.offsets.put(key, value.into(), producer_id);
            }
            Some(GroupValue::LegacyOffsetCommit(value)) => {
                let value = OffsetCommitValue {
                    offset: value.offset,
                    metadata: value.metadata,
                    commit_timestamp: value.commit_timestamp,
                    ..OffsetCommitValue::default()
                };
                self.offsets.put(key, value.into(), producer_id);
            }
            _ => self.offsets.remove(&key),
        }
    }

    /// A group is there from its first record to the tombstone of its epoch.
    fn replay_consumer_group(&mut self, id: &GroupId, key: &GroupKey, value: Option<&GroupValue>) {
        match (key, value) {
            (GroupKey::ConsumerGroupMetadata(_), None) => {
                self.consumer_groups.remove(id);
            }
            (_, Some(_)) => self.consumer_groups.entry(id.clone()).or_default().replay(key, value),
            (_, None) => {
                if let Some(group) = self.consumer_groups.get_mut(id) {
                    group.replay(key, None);
                }
            }
        }
    }

    /// A group is there from its first record to the tombstone of its epoch.
    fn replay_share_group(&mut self, id: &GroupId, key: &GroupKey, value: Option<&GroupValue>) {
        if let (GroupKey::ShareGroupMetadata(_), None) = (key, value) {
            self.share_groups.remove(id);
        } else if value.is_some() || self.share_groups.contains_key(id) {
            self.share_groups.entry(id.clone()).or_default().replay(key, value);
        }
    }

    /// A group is there from its first record to the tombstone of its epoch.
    fn replay_streams_group(&mut self, id: &GroupId, key: &GroupKey, value: Option<&GroupValue>) {
        if let (GroupKey::StreamsGroupMetadata(_), None) = (key, value) {
            self.streams_groups.remove(id);
        } else if value.is_some() || self.streams_groups.contains_key(id) {
            self.streams_groups.entry(id.clone()).or_default().replay(key, value);
        }
    }

    fn keep(&mut self, record: &Record) {
        match &record.value {
            Some(value) => self.kept.insert(record.key.clone(), value.clone()),
            None => self.kept.remove(&record.key),
        };
    }
}

/// The keys that have different values, or are in one of the maps only. Costs as much as there is
/// different.
pub(crate) fn unlike<'a, K: Ord + 'a, V: PartialEq + 'a>(
    one: &'a OrdMap<K, V>,
    other: &'a OrdMap<K, V>,
) -> impl Iterator<Item = &'a K> {
    one.diff(other).map(|difference| match difference {
        DiffItem::Add(key, _) | DiffItem::Remove(key, _) => key,
        DiffItem::Update { old: (key, _), .. } => key,
    })
}

/// Decodes the value of types that are run here; others are only kept.
fn decode_value(key: &GroupKey, record: &Record) -> Result<Option<GroupValue>, DecodeError> {
    let is_understood = matches!(
        key,
        GroupKey::GroupMetadata(_) | GroupKey::OffsetCommit(_) | GroupKey::LegacyOffsetCommit(_)
    ) || group_of(key).is_some();
    let decode = |value: &[u8]| {
        let mut reader = Reader::new(value);
        let decoded = GroupValue::decode(key.id(), &mut reader)?;
        reader.expect_end().map(|()| decoded)
    };
    match &record.value {
        Some(value) if is_understood => decode(value).map(Some),
        // Early access releases of Kafka had other formats, which must not stop the load.
        Some(value) if share::group_of(key).or(streams::group_of(key)).is_some() => {
            Ok(decode(value).ok())
        }
        _ => Ok(None),
    }
}
