//! Authorizes the partitions of a fetch, and resolves each of them to its local replica or to an
//! error.

use crate::broker::Broker;
use context::authorization::{Operation, Resource};
use metadata::image::{MetadataImage, TopicImage};
use net::request_context::RequestContext;
use partitions::fetch_sessions::{FetchContext, RequestedPartition, TopicKey};
use partitions::{Few, LocalPartition};
use protocol::ErrorCode;
use std::sync::Arc;
use storage::directories::TopicIdPartition;

/// A requested partition, resolved to its local replica or to an error.
#[derive(Debug)]
pub(super) enum Target {
    /// The partition has a replica on this broker, which the fetch reads.
    Here(Arc<LocalPartition>),
    /// The partition exists, but this broker has no usable replica of it. The fetch responds at
    /// once with this error.
    Elsewhere(TopicIdPartition, ErrorCode),
    /// The partition does not exist, or the client may not read it. The fetch may still wait for
    /// its other partitions.
    Refused(ErrorCode),
}

impl Target {
    /// Returns whether the partition exists, on any broker, and the client may read it.
    pub(super) const fn exists(&self) -> bool {
        !matches!(self, Self::Refused(_))
    }
}

/// The authorization of a Fetch request's sender: for all topics, for no topic, or topic by topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    /// The sender has the ClusterAction permission, as followers do, and may read all topics.
    All,
    /// The sender claims to be a follower but lacks the ClusterAction permission, so it may read no
    /// topic.
    Denied,
    /// The sender is a consumer, which needs the Read permission for each topic.
    ByTopic,
}

impl Access {
    pub(super) fn of(broker: &Broker, context: &RequestContext, is_replica: bool) -> Self {
        if !is_replica {
            Self::ByTopic
        } else if broker.authorize_repeated(context, Operation::ClusterAction, Resource::Cluster) {
            Self::All
        } else {
            Self::Denied
        }
    }

    /// Returns the access for a fetch with the debugging replica id (-2). A sender with the
    /// ClusterAction permission, such as a broker that repairs a segment, may read all topics. Any
    /// other sender is authorized as a consumer.
    pub(super) fn of_debugging(broker: &Broker, context: &RequestContext) -> Self {
        match broker.authorize_silently(context, Operation::ClusterAction, Resource::Cluster) {
            true => Self::of(broker, context, true),
            false => Self::ByTopic,
        }
    }
}

/// Returns whether a consumer may read a topic, or false for an unknown topic id. The check is not
/// audited, because the fetch authorizes a denied topic again, with an audit, when it resolves the
/// topic.
pub(super) fn is_readable(broker: &Broker, context: &RequestContext, topic: &TopicKey) -> bool {
    let published = broker.metadata.current();
    let name = match topic {
        TopicKey::Name(name) => Some(name),
        TopicKey::Id(id) => published.image.topics().by_id(*id).map(|topic| &topic.name),
    };
    name.is_some_and(|name| {
        broker.authorize_silently(context, Operation::Read, Resource::Topic(name))
    })
}

struct Resolver<'a> {
    broker: &'a Broker,
    context: &'a RequestContext,
    image: &'a MetadataImage,
    access: Access,
    /// The topic that was resolved last. It is cached because the partitions of a topic are usually
    /// adjacent in a fetch.
    last: Option<&'a TopicImage>,
}

/// Resolves the session's partitions that are not in `targets` yet, and appends them to `targets`.
/// Also stores the name of each resolved topic in the session.
pub(super) fn add_targets(
    broker: &Broker,
    context: &RequestContext,
    access: Access,
    session: &mut FetchContext,
    targets: &mut Few<Target>,
) {
    let count = session.partitions().len();
    if access == Access::Denied {
        targets.resize_with(count, || Target::Refused(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        return;
    }
    let published = broker.metadata.current();
    let mut resolver = Resolver { broker, context, image: &published.image, access, last: None };
    for place in targets.len()..count {
        let requested = &session.partitions()[place];
        let partition = requested.key.partition;
        let target = match resolver.topic(requested) {
            Ok(topic) => {
                let target = resolver.target(topic, partition);
                session.note_name(place, &topic.name);
                target
            }
            Err(error) => Target::Refused(error),
        };
        targets.push(target);
    }
}

impl<'a> Resolver<'a> {
    /// Returns the topic of a requested partition, or an error if the topic is unknown or the
    /// client may not read it.
    fn topic(&mut self, requested: &RequestedPartition) -> Result<&'a TopicImage, ErrorCode> {
        let key = &requested.key.topic;
        let is_same = |topic: &&TopicImage| match key {
            TopicKey::Name(name) => topic.name == *name,
            TopicKey::Id(id) => topic.id == *id,
        };
        if let Some(topic) = self.last.filter(is_same) {
            return Ok(topic);
        }
        let topics = self.image.topics();
        let found = match key {
            TopicKey::Name(name) => topics.by_name(name),
            TopicKey::Id(id) => topics.by_id(*id),
        };
        let name = match (found, key, &requested.known_name) {
            (Some(topic), ..) => &topic.name,
            (None, TopicKey::Name(name), _) | (None, TopicKey::Id(_), Some(name)) => name,
            (None, TopicKey::Id(_), None) => return Err(ErrorCode::UNKNOWN_TOPIC_ID),
        };
        if !self.may_read(name) {
            return Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        }
        let Some(topic) = found else {
            // The requested topic does not exist. If a topic has its name now, the topic was
            // deleted and created again with another id.
            return Err(match topics.by_name(name) {
                Some(_) => ErrorCode::INCONSISTENT_TOPIC_ID,
                None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            });
        };
        self.last = Some(topic);
        Ok(topic)
    }

    fn target(&self, topic: &TopicImage, partition: i32) -> Target {
        if !topic.partitions.contains_key(&partition) {
            return Target::Refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        }
        let id = TopicIdPartition { topic_id: topic.id, partition };
        match self.broker.partitions.find(id) {
            Ok(partition) => Target::Here(partition),
            Err(error) => Target::Elsewhere(id, error),
        }
    }

    fn may_read(&self, name: &str) -> bool {
        let topic = Resource::Topic(name);
        self.access == Access::All
            || self.broker.authorize_repeated(self.context, Operation::Read, topic)
    }
}
