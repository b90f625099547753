//! The subscription of a consumer, and the encoding of subscriptions and assignments that consumers
//! of a classic group exchange through their coordinator.

use std::collections::BTreeSet;

use bytes::Bytes;
use protocol::Collect;
use protocol::generated::consumer_protocol::consumer_protocol_assignment as assignment;
use protocol::generated::consumer_protocol::consumer_protocol_subscription as subscription;
use protocol::topic::TopicName;
use protocol::wire::{Message, Reader, Writer};

use super::assignor::{Partitions, Subscriber};
use super::group_protocol::MemberSubscription;
use crate::error::{Error, ErrorKind, Result};
use crate::record::TopicPartition;
use crate::record::{by_topic, index};

/// The versions that are written. Older consumers read the fields that they know.
const SUBSCRIPTION: i16 = 3;
const ASSIGNMENT: i16 = 0;

/// The subscription of a consumer.
#[derive(Debug, Clone, Default)]
pub(crate) struct Subscription {
    pub(crate) topics: BTreeSet<String>,
    /// A regular expression that the coordinator evaluates (KIP-848 only).
    pub(crate) regex: Option<String>,
    /// Whether metadata requests may create missing topics.
    pub(crate) creates_topics: bool,
    pub(crate) rack_id: Option<String>,
    /// The partitions that the consumer reads.
    pub(crate) owned: Partitions,
}

/// A member's metadata in a classic group of the protocol type `consumer`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsumerSubscription {
    /// The subscribed topics, whose offsets the coordinator retains.
    pub topics: BTreeSet<String>,
    /// The partitions that the member keeps during a cooperative rebalance (KIP-429).
    pub owned: Partitions,
    /// The generation in which it received these partitions, or -1 (KIP-792).
    pub generation_id: i32,
    /// `client.rack` (KIP-881).
    pub rack: Option<String>,
    /// Data for the assignor. Null is read as empty, and empty is written as null.
    pub user_data: Vec<u8>,
}

/// A member's assignment in a classic group of the protocol type `consumer`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsumerAssignment {
    /// The assigned partitions.
    pub partitions: Partitions,
    /// Data from the assignor. Null is read as empty, and empty is written as null.
    pub user_data: Vec<u8>,
}

impl ConsumerSubscription {
    /// Reads the known fields of any version.
    ///
    /// # Errors
    /// If the bytes are malformed, or a partition has an invalid topic name.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let message: subscription::ConsumerProtocolSubscription = decode(bytes)?;
        let owned = message.owned_partitions.into_iter().map(|it| (it.topic, it.partitions));
        Ok(Self {
            topics: message.topics.into_iter().collect_set(),
            owned: partitions_of(owned)?,
            generation_id: message.generation_id,
            rack: message.rack_id,
            user_data: message.user_data.unwrap_or_default(),
        })
    }

    /// Writes version 3.
    ///
    /// # Errors
    /// If a string is longer than 32,767 bytes.
    pub fn encode(self) -> Result<Bytes> {
        let owned = indexes_by_topic(&self.owned);
        let owned =
            owned.map(|(topic, partitions)| subscription::TopicPartition { topic, partitions });
        let message = subscription::ConsumerProtocolSubscription {
            topics: self.topics.into_iter().collect(),
            user_data: Some(self.user_data).filter(|data| !data.is_empty()),
            owned_partitions: owned.collect(),
            generation_id: self.generation_id,
            rack_id: self.rack,
        };
        encode(&message, SUBSCRIPTION)
    }
}

impl ConsumerAssignment {
    /// Reads the known fields of any version.
    ///
    /// # Errors
    /// If the bytes are malformed, or a partition has an invalid topic name.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        let message: assignment::ConsumerProtocolAssignment = decode(bytes)?;
        let topics = message.assigned_partitions.into_iter().map(|it| (it.topic, it.partitions));
        let user_data = message.user_data.unwrap_or_default();
        Ok(Self { partitions: partitions_of(topics)?, user_data })
    }

    /// Writes a version from 0 to 3, which all have the same fields.
    ///
    /// # Errors
    /// If a topic name is longer than 32,767 bytes.
    pub fn encode(self, version: i16) -> Result<Bytes> {
        let topics = indexes_by_topic(&self.partitions);
        let topics =
            topics.map(|(topic, partitions)| assignment::TopicPartition { topic, partitions });
        let message = assignment::ConsumerProtocolAssignment {
            assigned_partitions: topics.collect(),
            user_data: Some(self.user_data).filter(|data| !data.is_empty()),
        };
        encode(&message, version)
    }
}

pub(super) fn encode_subscription(subscribed: &Subscription, generation_id: i32) -> Result<Bytes> {
    let Subscription { topics, owned, rack_id: rack, .. } = subscribed.clone();
    ConsumerSubscription { topics, owned, generation_id, rack, user_data: Vec::new() }.encode()
}

pub(super) fn decode_subscriber(member: &MemberSubscription) -> Result<Subscriber> {
    let subscription = ConsumerSubscription::decode(&member.metadata)?;
    Ok(Subscriber {
        member_id: member.member_id.clone(),
        instance_id: member.group_instance_id.clone(),
        topics: subscription.topics,
        owned: subscription.owned,
        generation: subscription.generation_id,
    })
}

pub(crate) fn encode_assignment(share: &Partitions) -> Result<Bytes> {
    ConsumerAssignment { partitions: share.clone(), user_data: Vec::new() }.encode(ASSIGNMENT)
}

pub(crate) fn decode_assignment(bytes: &[u8]) -> Result<Partitions> {
    // The leader did not know this member.
    if bytes.is_empty() {
        return Ok(Partitions::new());
    }
    Ok(ConsumerAssignment::decode(bytes)?.partitions)
}

fn indexes_by_topic(partitions: &Partitions) -> impl Iterator<Item = (String, Vec<i32>)> {
    by_topic(partitions, index, |topic, indexes| (topic.to_owned(), indexes)).into_iter()
}

/// Names are checked because each partition gets a copy: a long name would multiply the size.
fn partitions_of(topics: impl Iterator<Item = (String, Vec<i32>)>) -> Result<Partitions> {
    let mut partitions = Partitions::new();
    for (topic, indexes) in topics {
        let checked = topic.parse::<TopicName>();
        checked.map_err(|error| Error::new(ErrorKind::Malformed, error.to_string()))?;
        partitions.extend(indexes.into_iter().map(|index| TopicPartition::new(&topic, index)));
    }
    Ok(partitions)
}

/// Writes the version and then the message.
fn encode<'a>(message: &impl Message<'a>, version: i16) -> Result<Bytes> {
    let mut writer = Writer::new();
    writer.put_i16(version);
    message.encode(&mut writer, version)?;
    Ok(writer.into_parts().0.into())
}

/// Reads the known fields of a message, which may have a newer version.
fn decode<'a, M: Message<'a>>(bytes: &'a [u8]) -> Result<M> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16()?.clamp(*M::VERSIONS.start(), *M::VERSIONS.end());
    Ok(M::decode(&mut reader, version)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(metadata: Vec<u8>) -> MemberSubscription {
        let metadata = metadata.into();
        MemberSubscription { member_id: "m".into(), group_instance_id: None, metadata }
    }

    #[test]
    fn messages_round_trip_and_newer_versions_are_read_as_far_as_they_are_known() {
        let owned = Partitions::from([0, 2].map(|index| TopicPartition::new("t", index)));
        assert_eq!(decode_assignment(&encode_assignment(&owned).unwrap()).unwrap(), owned);
        assert_eq!(decode_assignment(&[]).unwrap(), Partitions::new());
        let topics = BTreeSet::from(["t".to_owned()]);
        let subscribed = Subscription { topics, owned, ..Subscription::default() };
        let mut metadata = encode_subscription(&subscribed, 7).unwrap().to_vec();
        for version in [SUBSCRIPTION, SUBSCRIPTION + 1] {
            metadata[..2].copy_from_slice(&version.to_be_bytes());
            metadata.push(0);
            let subscriber = decode_subscriber(&member(metadata.clone())).unwrap();
            assert_eq!(subscriber.topics, subscribed.topics);
            assert_eq!((&subscriber.owned, subscriber.generation), (&subscribed.owned, 7));
        }
    }

    #[test]
    fn bad_input_is_an_error() {
        assert!(decode_subscriber(&member(Vec::new())).is_err());
        let long_name = Partitions::from([TopicPartition::new("t".repeat(250), 0)]);
        assert!(decode_assignment(&encode_assignment(&long_name).unwrap()).is_err());
        let long_rack = Subscription { rack_id: Some("r".repeat(40_000)), ..Default::default() };
        assert!(encode_subscription(&long_rack, 0).is_err());
    }
}
