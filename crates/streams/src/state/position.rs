//! The position of a store in its changelog, which is committed atomically with the data.
//!
//! ```text
//! version: u8 = 3 | key layout: i64 | observed time: i64 | topic id: 16 bytes | current at: i64
//!                 | (partition: i32, offset: i64, leader epoch: i32)*
//! ```
//!
//! Version 2 lacks the time at which the store was current. Version 1 also lacks the leader epochs.
//! A store without a changelog has no offsets and still uses version 1, because an earlier release
//! could neither read a newer version nor restore that store.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut};
use client::OffsetAndMetadata;

const VERSION: u8 = 0x03;
const VERSION_WITHOUT_TIME: u8 = 0x02;
const VERSION_WITHOUT_EPOCHS: u8 = 0x01;

/// The changelog records that the committed data of a store reflects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Position {
    /// By partition. Only a global store has more than one.
    pub(crate) offsets: BTreeMap<i32, NextOffset>,
    /// The id of the changelog topic, which reveals a topic that was deleted and created again.
    /// Zero if it is not known.
    pub(crate) topic_id: u128,
    /// The last wall-clock time at which the store is known to have missed no record of its
    /// changelog. It reveals that compaction may have removed tombstones after the offsets.
    pub(crate) current_at_ms: Option<i64>,
    /// The highest time of any key, by which windows expire; -1 before the first write.
    pub(crate) observed_time: i64,
    /// The [`key_layout`](super::format::Format::key_layout) that the data was written with.
    pub(crate) key_layout: i64,
}

/// The next offset to restore from a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NextOffset {
    pub(crate) offset: i64,
    /// An epoch in which the log had all records before the offset. It reveals a log that was
    /// truncated and has grown again.
    pub(crate) leader_epoch: Option<i32>,
}

impl Default for Position {
    fn default() -> Self {
        Self {
            offsets: BTreeMap::new(),
            topic_id: 0,
            current_at_ms: None,
            observed_time: -1,
            key_layout: 0,
        }
    }
}

impl From<i64> for NextOffset {
    fn from(offset: i64) -> Self {
        Self { offset, leader_epoch: None }
    }
}

impl From<&OffsetAndMetadata> for NextOffset {
    fn from(next: &OffsetAndMetadata) -> Self {
        Self { offset: next.offset, leader_epoch: next.leader_epoch }
    }
}

impl From<NextOffset> for OffsetAndMetadata {
    fn from(NextOffset { offset, leader_epoch }: NextOffset) -> Self {
        Self { leader_epoch, ..Self::new(offset) }
    }
}

impl Position {
    pub(crate) fn offset(&self, partition: i32) -> Option<i64> {
        self.offsets.get(&partition).map(|next| next.offset)
    }

    /// None if the bytes are malformed or of an unknown version.
    pub(super) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let (has_epochs, has_time) = match bytes.try_get_u8().ok()? {
            VERSION => (true, true),
            VERSION_WITHOUT_TIME => (true, false),
            VERSION_WITHOUT_EPOCHS => (false, false),
            _ => return None,
        };
        let key_layout = bytes.try_get_i64().ok()?;
        let observed_time = bytes.try_get_i64().ok()?;
        let topic_id = bytes.try_get_u128().ok()?;
        let current_at_ms = if has_time { Some(bytes.try_get_i64().ok()?) } else { None };
        let mut offsets = BTreeMap::new();
        while bytes.has_remaining() {
            let (partition, offset) = (bytes.try_get_i32().ok()?, bytes.try_get_i64().ok()?);
            let epoch = if has_epochs { bytes.try_get_i32().ok()? } else { -1 };
            let leader_epoch = Some(epoch).filter(|epoch| *epoch >= 0);
            offsets.insert(partition, NextOffset { offset, leader_epoch });
        }
        Some(Self { offsets, topic_id, current_at_ms, observed_time, key_layout })
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let version = match self.current_at_ms {
            _ if self.offsets.is_empty() => VERSION_WITHOUT_EPOCHS,
            None => VERSION_WITHOUT_TIME,
            Some(_) => VERSION,
        };
        let mut bytes = vec![version];
        bytes.put_i64(self.key_layout);
        bytes.put_i64(self.observed_time);
        bytes.put_u128(self.topic_id);
        if let Some(time_ms) = self.current_at_ms.filter(|_| version == VERSION) {
            bytes.put_i64(time_ms);
        }
        for (partition, next) in &self.offsets {
            bytes.put_i32(*partition);
            bytes.put_i64(next.offset);
            bytes.put_i32(next.leader_epoch.unwrap_or(-1));
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(leader_epoch: Option<i32>) -> Position {
        let offsets = [(3, NextOffset { offset: 70, leader_epoch })].into();
        Position { offsets, topic_id: 9, current_at_ms: None, observed_time: 5, key_layout: 4 }
    }

    #[test]
    fn a_position_round_trips_and_another_version_is_refused() {
        let mut bytes = position(Some(6)).encode();
        assert_eq!(Position::decode(&bytes), Some(position(Some(6))));
        assert_eq!(Position::decode(&bytes[..bytes.len() - 1]), None);
        let current = Position { current_at_ms: Some(8), ..position(None) };
        assert_eq!(Position::decode(&current.encode()), Some(current));
        bytes[0] = 4;
        assert_eq!(Position::decode(&bytes), None);
    }

    #[test]
    fn a_position_of_version_1_has_no_leader_epoch() {
        let head = [&[1][..], &4_i64.to_be_bytes(), &5_i64.to_be_bytes(), &9_u128.to_be_bytes()];
        let bytes = [&head.concat()[..], &3_i32.to_be_bytes(), &70_i64.to_be_bytes()].concat();
        assert_eq!(Position::decode(&bytes), Some(position(None)));
    }
}
