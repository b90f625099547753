//! Records, partitions and offsets, as producers, consumers and the admin client exchange them.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

/// A partition of a topic. It is displayed as `topic-0`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// The name of the topic.
    pub topic: String,
    /// The index of the partition.
    pub partition: i32,
}

/// A header of a record. Keys need not be unique.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// The name.
    pub key: String,
    /// The value; null differs from empty.
    pub value: Option<Bytes>,
}

/// A record to be produced.
///
/// ```
/// use klamm_client::Record;
///
/// let record = Record::new("orders", "two apples").with_key("alice").with_header("shop", "7");
/// assert_eq!(record.partition, None);
/// ```
///
/// Keys and values are owned, so that they need no copy: pass a `String`, a `Vec<u8>`, `Bytes` or
/// a literal, and clone a borrowed one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The name of the topic.
    pub topic: Arc<str>,
    /// The partition; without one, the partitioner chooses.
    pub partition: Option<i32>,
    /// Milliseconds since 1970; without a timestamp, the current time is used.
    pub timestamp: Option<i64>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value; a tombstone has none.
    pub value: Option<Bytes>,
    /// The headers, in order.
    pub headers: Vec<Header>,
}

/// A record that was consumed. Its key and value may share the memory of the whole fetch response,
/// so copy them if they are kept for long.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerRecord {
    /// The name of the topic.
    pub topic: Arc<str>,
    /// The index of the partition.
    pub partition: i32,
    /// The position in the partition.
    pub offset: i64,
    /// The epoch of the leader that appended the record.
    pub leader_epoch: Option<i32>,
    /// Milliseconds since 1970, or -1.
    pub timestamp: i64,
    /// The origin of the timestamp.
    pub timestamp_type: TimestampType,
    /// The key.
    pub key: Option<Bytes>,
    /// The value; a tombstone has none.
    pub value: Option<Bytes>,
    /// The headers, in order.
    pub headers: Vec<Header>,
}

/// The origin of a record's timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimestampType {
    /// The record has no timestamp.
    None,
    /// The producer set it.
    CreateTime,
    /// The broker set it.
    LogAppendTime,
}

/// A committed offset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OffsetAndMetadata {
    /// The offset of the next record to consume.
    pub offset: i64,
    /// The leader epoch of the last consumed record, by which truncation is detected.
    pub leader_epoch: Option<i32>,
    /// Free text that is stored with the offset.
    pub metadata: String,
}

/// The membership of a consumer. A transaction that commits offsets passes it to the coordinator,
/// which fences former members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMetadata {
    /// `group.id`.
    pub group_id: String,
    /// The generation, or the member epoch in the consumer protocol; -1 for a non-member.
    pub generation_id: i32,
    /// Empty for a non-member.
    pub member_id: String,
    /// `group.instance.id` of a static member.
    pub group_instance_id: Option<String>,
}

impl TopicPartition {
    /// The partition with this index.
    pub fn new(topic: impl Into<String>, partition: i32) -> Self {
        Self { topic: topic.into(), partition }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.topic, self.partition)
    }
}

/// A duration in the unit of requests.
pub(crate) fn milliseconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// One element for each topic, made by `topic` from its name and the elements of its partitions.
pub(crate) fn by_topic<'a, P, T>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
    partition: impl Fn(&'a TopicPartition) -> P,
    topic: impl Fn(&'a str, Vec<P>) -> T,
) -> Vec<T> {
    let entries = partitions.into_iter().map(|each| (each.topic.as_str(), partition(each)));
    let topics = protocol::topic::by_topic(entries);
    topics.into_iter().map(|(name, partitions)| topic(name, partitions)).collect()
}

/// The partition's element in requests that list indexes only.
pub(crate) const fn index(partition: &TopicPartition) -> i32 {
    partition.partition
}

impl Record {
    /// A record with a value and no key.
    pub fn new(topic: impl Into<Arc<str>>, value: impl Into<Bytes>) -> Self {
        Self::of(topic.into(), None, Some(value.into()))
    }

    /// A record without a value, which deletes its key from a compacted topic.
    pub fn tombstone(topic: impl Into<Arc<str>>, key: impl Into<Bytes>) -> Self {
        Self::of(topic.into(), Some(key.into()), None)
    }

    const fn of(topic: Arc<str>, key: Option<Bytes>, value: Option<Bytes>) -> Self {
        Self { topic, partition: None, timestamp: None, key, value, headers: Vec::new() }
    }

    /// Sets the key.
    #[must_use]
    pub fn with_key(self, key: impl Into<Bytes>) -> Self {
        Self { key: Some(key.into()), ..self }
    }

    /// Sets the partition.
    #[must_use]
    pub fn with_partition(self, partition: i32) -> Self {
        Self { partition: Some(partition), ..self }
    }

    /// Sets the timestamp, in milliseconds since 1970.
    #[must_use]
    pub fn with_timestamp(self, timestamp: i64) -> Self {
        Self { timestamp: Some(timestamp), ..self }
    }

    /// Appends a header.
    #[must_use]
    pub fn with_header(mut self, key: impl Into<String>, value: impl Into<Bytes>) -> Self {
        self.headers.push(Header { key: key.into(), value: Some(value.into()) });
        self
    }
}

impl ConsumerRecord {
    /// The partition that the record is from.
    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(&*self.topic, self.partition)
    }

    /// The offset to commit once the record is processed.
    pub const fn next_offset(&self) -> OffsetAndMetadata {
        let offset = self.offset.saturating_add(1);
        OffsetAndMetadata { offset, leader_epoch: self.leader_epoch, metadata: String::new() }
    }
}

impl OffsetAndMetadata {
    /// An offset without a leader epoch or metadata.
    pub const fn new(offset: i64) -> Self {
        Self { offset, leader_epoch: None, metadata: String::new() }
    }
}

impl From<i64> for OffsetAndMetadata {
    fn from(offset: i64) -> Self {
        Self::new(offset)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A record without a key, a value and a leader epoch.
    pub(crate) fn empty_record(topic: &str, partition: i32, offset: i64) -> ConsumerRecord {
        ConsumerRecord {
            topic: topic.into(),
            partition,
            offset,
            leader_epoch: None,
            timestamp: 0,
            timestamp_type: TimestampType::CreateTime,
            key: None,
            value: None,
            headers: Vec::new(),
        }
    }

    #[test]
    fn the_offset_to_commit_follows_the_record_and_has_its_leader_epoch() {
        let record = ConsumerRecord { leader_epoch: Some(3), ..empty_record("orders", 2, 7) };
        assert_eq!(record.topic_partition(), TopicPartition::new("orders", 2));
        assert_eq!(record.next_offset(), OffsetAndMetadata { leader_epoch: Some(3), ..8.into() });
    }
}
