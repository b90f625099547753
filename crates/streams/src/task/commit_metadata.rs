//! The metadata that is committed with each input offset, in Java's format: Base64 of
//!
//! ```text
//! version: u8 = 2 | partition time: i64 | [count: i32 | (key length: i32 | key | value: i64)*
//!                                          | [topic id: 16 bytes | check: i32]]
//! ```
//!
//! The entries are the processor metadata. Version 1 has only the partition time.
//!
//! A [`TopicStamp`] follows the entries. Java ignores the stamp. If the stamp were an entry, Java
//! would copy it to its own commits.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::{Buf, BufMut};
use client::consumer::TopicStamp;
use client::{OffsetAndMetadata, TopicPartition, Uuid};

const VERSION: u8 = 0x02;

pub(super) fn encode(
    partition_time: i64,
    processors: &BTreeMap<String, i64>,
    stamp: Option<TopicStamp>,
) -> String {
    let mut bytes = vec![VERSION];
    bytes.put_i64(partition_time);
    if !processors.is_empty() || stamp.is_some() {
        bytes.put_u32(processors.len() as u32);
    }
    for (key, value) in processors {
        bytes.put_u32(key.len() as u32);
        bytes.put_slice(key.as_bytes());
        bytes.put_i64(*value);
    }
    if let Some(TopicStamp { topic_id, check, .. }) = stamp {
        bytes.put_slice(topic_id.as_bytes());
        bytes.put_i32(check);
    }
    STANDARD.encode(bytes)
}

/// The arguments of [`encode`]. None for metadata that Streams has not written, as after an offset
/// reset.
pub(super) fn decode(text: &str) -> Option<(i64, BTreeMap<String, i64>, Option<TopicStamp>)> {
    let bytes = STANDARD.decode(text).ok()?;
    let mut bytes = bytes.as_slice();
    if !(0x01..=VERSION).contains(&bytes.try_get_u8().ok()?) {
        return None;
    }
    let partition_time = bytes.try_get_i64().ok()?;
    let mut processors = BTreeMap::new();
    for _ in 0..bytes.try_get_u32().unwrap_or(0) {
        let len = bytes.try_get_u32().ok()? as usize;
        let key = String::from_utf8_lossy(bytes.split_off(..len)?).into_owned();
        processors.insert(key, bytes.try_get_i64().ok()?);
    }
    let stamp = bytes.try_get_u128().ok().zip(bytes.try_get_i32().ok());
    let stamp = stamp.map(|(id, check)| TopicStamp::from_parts(Uuid::from_u128(id), check));
    Some((partition_time, processors, stamp))
}

/// The id of the topic that an offset belongs to, if a task has stamped it.
pub(crate) fn stamped_topic_id(
    cluster_id: &str,
    partition: &TopicPartition,
    next: &OffsetAndMetadata,
) -> Option<Uuid> {
    decode(&next.metadata)?.2?.verify(cluster_id, partition, next.offset)
}

/// An offset as a task commits it in the cluster `east`.
#[cfg(test)]
pub(crate) fn stamped_offset(
    partition: &TopicPartition,
    offset: i64,
    id: Uuid,
) -> OffsetAndMetadata {
    let stamp = TopicStamp::new(id, "east", partition, offset);
    OffsetAndMetadata { metadata: encode(0, &BTreeMap::new(), Some(stamp)), ..offset.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_round_trips_with_and_without_entries() {
        assert_eq!(encode(258, &BTreeMap::new(), None), "AgAAAAAAAAEC");
        assert_eq!(decode("AgAAAAAAAAEC"), Some((258, BTreeMap::new(), None)));
        let processors = BTreeMap::from([("counts".to_owned(), 7)]);
        for stamp in [None, Some(TopicStamp::from_parts(Uuid::from_u128(9), -3))] {
            let decoded = decode(&encode(-1, &processors, stamp));
            assert_eq!(decoded, Some((-1, processors.clone(), stamp)));
        }
    }

    #[test]
    fn a_stamp_is_void_in_another_cluster_or_topic_or_at_another_offset() {
        let id = Uuid::from_u128(9);
        let stamp = TopicStamp::new(id, "east", &TopicPartition::new("t", 0), 5);
        let metadata = encode(258, &BTreeMap::new(), Some(stamp));
        assert!(metadata.starts_with("AgAAAAAAAAECAAAAA"), "the count is 0 in {metadata}");
        let read = |cluster_id: &str, topic: &str, offset: i64| {
            let next = OffsetAndMetadata { metadata: metadata.clone(), ..offset.into() };
            stamped_topic_id(cluster_id, &TopicPartition::new(topic, 0), &next)
        };
        assert_eq!(read("east", "t", 5), Some(id));
        assert_eq!([read("west", "t", 5), read("east", "u", 5), read("east", "t", 6)], [None; 3]);
    }

    #[test]
    fn version_1_is_read_and_other_metadata_is_ignored() {
        assert_eq!(decode("AQAAAAAAAAEC"), Some((258, BTreeMap::new(), None)));
        for text in ["", "by hand", "AwAAAAAAAAEC", "AgAAAAAAAAEC/////w=="] {
            assert_eq!(decode(text), None, "{text}");
        }
    }
}
