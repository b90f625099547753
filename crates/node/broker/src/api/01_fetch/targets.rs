//! The partitions of this node that a fetch reads, and the errors of those that it cannot read.

use crate::broker::Broker;
use context::authorisation::{Operation, Resource};
use metadata::image::{MetadataImage, TopicImage};
use net::request_context::RequestContext;
use partitions::LocalPartition;
use partitions::fetch_sessions::{FetchContext, RequestedPartition, TopicKey};
use protocol::ErrorCode;
use std::sync::Arc;
use storage::directories::TopicIdPartition;

/// A partition of a fetch with its replica, or an error.
#[derive(Debug)]
pub(super) enum Target {
    /// Read from it.
    Here(Arc<LocalPartition>),
    /// It exists and cannot be read here: the client is answered at once.
    Elsewhere(TopicIdPartition, ErrorCode),
    /// The client may not read it, or there is no such partition: the answer may wait for others.
    Refused(ErrorCode),
}

impl Target {
    /// Whether there is such a partition, here or elsewhere, for this client.
    pub(super) const fn exists(&self) -> bool {
        !matches!(self, Self::Refused(_))
    }
}

/// The topics that the sender of a fetch may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    /// A follower may read all topics.
    All,
    /// The sender claims to be a follower and may not act for the cluster.
    Denied,
    /// A consumer is authorised topic by topic.
    ByTopic,
}

impl Access {
    pub(super) fn of(broker: &Broker, context: &RequestContext, is_replica: bool) -> Self {
        if !is_replica {
            Self::ByTopic
        } else if broker.authorise(context, Operation::ClusterAction, Resource::Cluster) {
            Self::All
        } else {
            Self::Denied
        }
    }

    /// The access of a broker that repairs a segment, or else of a consumer.
    pub(super) fn of_debugging(broker: &Broker, context: &RequestContext) -> Self {
        match broker.authorise_silently(context, Operation::ClusterAction, Resource::Cluster) {
            true => Self::of(broker, context, true),
            false => Self::ByTopic,
        }
    }
}

/// Whether a consumer may read a topic that exists. Not audited: a denied topic is then resolved.
pub(super) fn is_readable(broker: &Broker, context: &RequestContext, topic: &TopicKey) -> bool {
    let published = broker.metadata.current();
    let name = match topic {
        TopicKey::Name(name) => Some(name),
        TopicKey::Id(id) => published.image.topics().by_id(*id).map(|topic| &topic.name),
    };
    name.is_some_and(|name| {
        broker.authorise_silently(context, Operation::Read, Resource::Topic(name))
    })
}

struct Resolver<'a> {
    broker: &'a Broker,
    context: &'a RequestContext,
    image: &'a MetadataImage,
    access: Access,
    /// The topic that was found last: partitions of a topic stand together.
    last: Option<&'a TopicImage>,
}

/// Adds a target for each partition of a fetch that has none yet. The session learns the names of
/// the topics.
pub(super) fn add_targets(
    broker: &Broker,
    context: &RequestContext,
    access: Access,
    session: &mut FetchContext,
    targets: &mut Vec<Target>,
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
    /// The topic, if the client may read it.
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
            // By name there is none, so a topic of this name has another id.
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
        self.access == Access::All || self.broker.authorise(self.context, Operation::Read, topic)
    }
}
