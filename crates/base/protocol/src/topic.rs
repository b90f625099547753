//! The names of topics and partitions.
//!
//! Names are for files and for the edge of the node; inside, partitions are identified by topic id.
//!
//! Invariant: a [`TopicName`] is safe as a part of a path and contains no white space.

use crate::Uuid;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// The topic whose log has the metadata of the cluster.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// A key in the configuration of a CreateTopics request, which is never stored. The key lets
/// Klamm's controller replace the request's replication factor with one replica per broker, up to
/// three. Other controllers respond with INVALID_CONFIG, and the sender retries without the key.
pub const AUTOMATIC_REPLICAS: &str = "klamm.automatic.replicas";

/// A valid topic name: 1 to 249 of the characters `a-z A-Z 0-9 . _ -`, but neither `.` nor `..`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicName(Arc<str>);

/// One partition of a topic, by name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// The topic.
    pub topic: TopicName,
    /// The partition's index, from 0 on.
    pub partition: i32,
}

/// One partition of a topic, by id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicIdPartition {
    /// The topic; never zero.
    pub topic_id: Uuid,
    /// The partition's index in it, from 0 on.
    pub partition: i32,
}

/// One partition by the name of its topic, as a request or a record has it. Unlike the name in a
/// [`TopicPartition`], this name may be invalid.
pub type NamedPartition = (Arc<str>, i32);

/// Groups the entries of partitions by their topic's name or id, as messages and records list them.
/// The entries of each topic keep their order.
pub fn by_topic<T: Ord, E>(entries: impl IntoIterator<Item = (T, E)>) -> BTreeMap<T, Vec<E>> {
    let mut topics: BTreeMap<T, Vec<E>> = BTreeMap::new();
    for (topic, entry) in entries {
        topics.entry(topic).or_default().push(entry);
    }
    topics
}

/// Reasons why a text is not a topic name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTopicName {
    /// The text is empty.
    #[error("name topic: the name is empty")]
    Empty,
    /// `.` or `..`, which are directories.
    #[error("name topic: `.` and `..` are not allowed")]
    Dots,
    /// The text is too long.
    #[error("name topic: {size} characters are more than {}", TopicName::SIZE_MAX)]
    TooLong {
        /// Size in bytes.
        size: usize,
    },
    /// An invalid character.
    #[error("name topic: character {character:?} is none of a-z, A-Z, 0-9, `.`, `_` and `-`")]
    Character {
        /// The first one.
        character: char,
    },
}

impl TopicName {
    /// The longest name: its directory's name still has room for the partition.
    pub const SIZE_MAX: usize = 249;

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for TopicName {
    type Err = InvalidTopicName;

    fn from_str(name: &str) -> Result<Self, InvalidTopicName> {
        let is_allowed = |character: char| {
            character.is_ascii_alphanumeric() || matches!(character, '.' | '_' | '-')
        };
        if name.is_empty() {
            return Err(InvalidTopicName::Empty);
        }
        if name == "." || name == ".." {
            return Err(InvalidTopicName::Dots);
        }
        if name.len() > Self::SIZE_MAX {
            return Err(InvalidTopicName::TooLong { size: name.len() });
        }
        match name.chars().find(|&character| !is_allowed(character)) {
            Some(character) => Err(InvalidTopicName::Character { character }),
            None => Ok(Self(name.into())),
        }
    }
}

impl fmt::Display for TopicName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl fmt::Debug for TopicName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.topic, self.partition)
    }
}

impl fmt::Debug for TopicPartition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_kafkas_rule() {
        for name in ["t", "__consumer_offsets", "a.b-c_9", "...", &"x".repeat(249)] {
            assert_eq!(name.parse::<TopicName>().unwrap().as_str(), name);
        }
        let refused = [
            ("", InvalidTopicName::Empty),
            (".", InvalidTopicName::Dots),
            ("..", InvalidTopicName::Dots),
            (&*"x".repeat(250), InvalidTopicName::TooLong { size: 250 }),
            ("a/b", InvalidTopicName::Character { character: '/' }),
            ("a b", InvalidTopicName::Character { character: ' ' }),
            ("tüte", InvalidTopicName::Character { character: 'ü' }),
        ];
        for (name, error) in refused {
            assert_eq!(name.parse::<TopicName>(), Err(error), "{name}");
        }
    }
}
