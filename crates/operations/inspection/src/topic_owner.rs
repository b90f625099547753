//! The topics in which the platform and Streams applications keep their own state.
//!
//! Kafka marks only three of these topics as internal, so the others are recognized by their names.

mod similar_applications;

use protocol::topic_names::{BALANCER, REMOTE_LOG_METADATA, is_internal};

pub use similar_applications::topics_of_others;

const STREAMS_SUFFIXES: [&str; 4] = [
    "-changelog",
    "-repartition",
    "-subscription-registration-topic",
    "-subscription-response-topic",
];
/// The names of a foreign-key join's topics, before their number.
const STREAMS_JOIN_NAMES: [&str; 2] =
    ["-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION", "-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE"];
const CONNECT_WORDS: [&str; 6] = ["config", "configs", "offset", "offsets", "status", "statuses"];

/// The part of the platform that manages a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TopicOwner {
    Brokers,
    SchemaRegistry,
    Connect,
    Streams,
}

impl TopicOwner {
    /// The owner that the name of a topic suggests, or none for a user's topic.
    pub fn of(topic: &str) -> Option<Self> {
        let words = Vec::from_iter(topic.split(['-', '_', '.']));
        let is_of_connect = words.contains(&"connect")
            && words.last().is_some_and(|word| CONNECT_WORDS.contains(word));
        let is_of_mirror_maker = topic.starts_with("mm2-") && topic.ends_with(".internal");
        if is_internal(topic) || [REMOTE_LOG_METADATA, BALANCER].contains(&topic) {
            Some(Self::Brokers)
        } else if topic.starts_with("_schemas") {
            Some(Self::SchemaRegistry)
        } else if is_of_connect || is_of_mirror_maker {
            Some(Self::Connect)
        } else {
            is_of_streams(topic).then_some(Self::Streams)
        }
    }

    /// The owner that the key of a record suggests. The registry and Connect may use any topic
    /// name.
    pub fn of_key(key: &[u8]) -> Option<Self> {
        const CONNECT_KEYS: [&str; 8] = [
            "connector-",
            "task-",
            "target-state-",
            "commit-",
            "session-key",
            "status-",
            "[\"",
            "{\"schema\":null,\"payload\":[",
        ];
        let key = String::from_utf8_lossy(key);
        if key.contains("\"keytype\"") {
            return Some(Self::SchemaRegistry);
        }
        CONNECT_KEYS.iter().any(|start| key.starts_with(start)).then_some(Self::Connect)
    }

    /// Whether a topic belongs to the brokers, the registry or Connect.
    pub fn is_platform(topic: &str) -> bool {
        Self::of(topic).is_some_and(|owner| owner != Self::Streams)
    }

    /// Whether a topic has one of the names that the brokers, the registry and Connect use by
    /// default. Only such a topic may be hidden, because [`Self::of`] also matches users' topics.
    pub fn is_certainly_platform(topic: &str) -> bool {
        Self::of(topic) == Some(Self::Brokers)
            || ["_schemas", "connect-configs", "connect-offsets", "connect-status"].contains(&topic)
    }

    /// The content of the topic, to follow "it has".
    pub const fn content(self) -> &'static str {
        match self {
            Self::Brokers => "the state of the brokers",
            Self::SchemaRegistry => "the schemas of the schema registry",
            Self::Connect => "the state of Kafka Connect",
            Self::Streams => "the state of a Streams application",
        }
    }
}

/// Whether a topic has the name of an internal topic of this Streams application.
pub fn is_of_application(application_id: &str, topic: &str) -> bool {
    let has_prefix = topic.strip_prefix(application_id).is_some_and(|rest| rest.starts_with('-'));
    has_prefix && is_of_streams(topic)
}

fn is_of_streams(topic: &str) -> bool {
    let numbered = topic.strip_suffix("-topic").and_then(|rest| rest.rsplit_once('-'));
    let is_of_join = numbered.is_some_and(|(name, number)| {
        let is_number = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
        is_number && STREAMS_JOIN_NAMES.iter().any(|join| name.ends_with(join))
    });
    is_of_join || STREAMS_SUFFIXES.iter().any(|suffix| topic.ends_with(suffix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_names_have_an_owner_and_similar_names_have_none() {
        let check = |owner, names: &[&str]| {
            names.iter().for_each(|name| assert_eq!(TopicOwner::of(name), owner, "{name}"));
        };
        check(Some(TopicOwner::Brokers), &["__consumer_offsets", "__remote_log_metadata"]);
        check(Some(TopicOwner::SchemaRegistry), &["_schemas", "_schemas_staging"]);
        check(Some(TopicOwner::Connect), &["connect-status", "my_connect_configs"]);
        check(Some(TopicOwner::Streams), &["shop-totals-changelog"]);
        check(None, &["orders", "order-status", "connection-status", "connect-events", "_mine"]);
    }
}
