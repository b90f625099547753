//! The topics of the cluster, as far as groups assign them and commit offsets for them.
//!
//! Not the job of this file: following the metadata. The caller gives a new value after each
//! change. A clone shares its structure, so that all coordinators of a broker can have the same.

use imbl::OrdMap;
use protocol::Uuid;
use twox_hash::XxHash3_64;

use crate::groups::replicated::unlike;
use crate::groups::topic_partition::TopicIdPartition;
use crate::names::TopicName;

/// The version of the hashed fields of a topic.
const MAGIC: u8 = 0;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Topic {
    pub id: Uuid,
    pub partition_count: i32,
}

/// All topics by name and by id.
#[derive(Debug, Clone, Default)]
pub struct Topics {
    /// Each topic with its part of the metadata hash of groups (KIP-1101).
    by_name: OrdMap<TopicName, (Topic, [u8; 8])>,
    names: OrdMap<Uuid, TopicName>,
    /// The additions of partitions that this broker has seen since it started, oldest first.
    growths: OrdMap<TopicName, Vec<Growth>>,
    /// The longest time for which each topic keeps a record.
    retentions_ms: OrdMap<TopicName, i64>,
    version: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Growth {
    wall_ms: i64,
    partition_count_before: i32,
}

impl Topic {
    pub(crate) fn partitions(self) -> impl Iterator<Item = TopicIdPartition> {
        (0..self.partition_count)
            .map(move |partition| TopicIdPartition { topic_id: self.id, partition })
    }
}

impl Topics {
    /// Adds a topic, or replaces the one with its name. `version` is the offset in the metadata log
    /// of the last change, which grows with each one. Does nothing for an unchanged topic, so that
    /// changes of leaders and ISRs cost groups no work.
    pub fn put(&mut self, name: TopicName, topic: Topic, version: i64) {
        if self.with_name(name.as_str()) == Some(topic) {
            return;
        }
        let hash = topic_hash(name.as_str(), topic);
        if let Some((before, _)) = self.by_name.insert(name.clone(), (topic, hash)) {
            self.names.remove(&before.id);
            if before.id != topic.id {
                self.growths.remove(&name);
            }
        }
        self.names.insert(topic.id, name);
        self.version = version;
    }

    /// Removes a deleted topic. `version` as in [`Self::put`].
    pub fn remove(&mut self, name: &str, version: i64) {
        if let Some((topic, _)) = self.by_name.remove(name) {
            self.names.remove(&topic.id);
        }
        self.growths.remove(name);
        self.retentions_ms.remove(name);
        self.version = version;
    }

    /// Records that partitions were added to a topic at the time `wall_ms`.
    pub fn note_growth(&mut self, name: TopicName, partition_count_before: i32, wall_ms: i64) {
        self.growths.entry(name).or_default().push(Growth { wall_ms, partition_count_before });
    }

    /// Sets the longest time for which a topic keeps a record; `i64::MAX` means forever.
    pub fn set_retention(&mut self, name: TopicName, retention_ms: i64) {
        self.retentions_ms.insert(name, retention_ms);
    }

    /// Returns 0 for an unknown topic.
    pub(crate) fn retention_ms(&self, name: &str) -> i64 {
        self.retentions_ms.get(name).copied().unwrap_or(0)
    }

    /// Returns the partition count that a topic had at the time `wall_ms`, or `None` if this broker
    /// has not seen the topic grow since then.
    pub(crate) fn former_partition_count(&self, name: &str, wall_ms: i64) -> Option<i32> {
        let next = self.growths.get(name)?.iter().find(|growth| growth.wall_ms >= wall_ms)?;
        Some(next.partition_count_before)
    }

    pub(crate) fn grown_since(&self, earlier: &Self) -> Vec<TopicName> {
        unlike(&self.growths, &earlier.growths).cloned().collect()
    }

    pub(crate) const fn version(&self) -> i64 {
        self.version
    }

    pub(crate) fn with_name(&self, name: &str) -> Option<Topic> {
        self.by_name.get(name).map(|(topic, _)| *topic)
    }

    pub(crate) fn with_id(&self, id: &Uuid) -> Option<Topic> {
        self.with_name(self.name_of(id)?.as_str())
    }

    pub(crate) fn hash_of(&self, name: &str) -> Option<[u8; 8]> {
        self.by_name.get(name).map(|(_, hash)| *hash)
    }

    pub(crate) fn name_of(&self, id: &Uuid) -> Option<&TopicName> {
        self.names.get(id)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &TopicName> {
        self.by_name.keys()
    }
}

/// Hashes the fields in the form of the library that Kafka uses: numbers in little-endian order,
/// and text as UTF-16 before its length.
fn topic_hash(name: &str, topic: Topic) -> [u8; 8] {
    let mut fields = vec![MAGIC];
    for half in topic.id.as_bytes().chunks(8) {
        fields.extend(half.iter().rev());
    }
    let units: Vec<u16> = name.encode_utf16().collect();
    fields.extend(units.iter().flat_map(|unit| unit.to_le_bytes()));
    fields.extend(u32::try_from(units.len()).unwrap_or(u32::MAX).to_le_bytes());
    fields.extend(topic.partition_count.to_le_bytes());
    for partition in 0..topic.partition_count {
        fields.extend(partition.to_le_bytes());
    }
    XxHash3_64::oneshot(&fields).to_le_bytes()
}
