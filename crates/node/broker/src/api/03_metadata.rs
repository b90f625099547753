//! Metadata (key 3), versions 0 to 13: describes the brokers and topics, with the broker addresses
//! of the listener that the client is connected to.
//!
//! - In version 0, an empty topic list requests all topics. From version 1 on, null requests all
//!   topics, and an empty list requests none.
//! - From version 12 on, topics can be identified by id. If a request has any topic id, topics
//!   without an id are ignored. In versions 10 and 11, a null name or a topic id fails the whole
//!   request, and every topic gets INVALID_REQUEST.
//! - A topic that the request lists several times appears once in the response.
//! - Version 0 omits the replicas that the client cannot reach, and then returns
//!   REPLICA_NOT_AVAILABLE. Versions up to 5 do not support LISTENER_NOT_FOUND, and get
//!   LEADER_NOT_AVAILABLE instead.
//! - A missing topic is created if both the request and `auto.create.topics.enable` allow it. The
//!   topic gets UNKNOWN_TOPIC_OR_PARTITION until it exists. A topic that waits for further brokers
//!   gets LEADER_NOT_AVAILABLE instead, because librdkafka drops the records of a topic that stays
//!   unknown for 30 s.
//! - If this broker is cut off from the cluster and has therefore told a producer to find another
//!   leader, it omits itself from that producer's metadata until the controller responds again. The
//!   broker omits itself for all clients while its metadata still shows a leadership that it has
//!   resigned because of a hanging disk.
//! - Just after a broker has failed, the response waits briefly for the partitions of that broker
//!   to get new leaders. franz-go does not refresh its metadata again for 5 s, so its requests also
//!   wait briefly for the cluster to notice a failure.
//! - The controller id in the response is the id of a broker, which forwards requests to the real
//!   controller, as in Kafka.

#[cfg(test)]
#[path = "03_metadata/tests.rs"]
mod tests;

use crate::api::{Call, Unanswerable};
use crate::broker::Broker;
use crate::node_context::NodeContext;
use context::authorization::{Operation, Resource};
use metadata::controller::check_topic_name;
use metadata::image::{MetadataImage, PartitionRegistration, TopicImage};
use metadata::topic_names::is_internal;
use net::server::Handled;
use protocol::generated::metadata_request::MetadataRequestTopic;
use protocol::generated::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::generated::{MetadataRequest, MetadataResponse};
use protocol::{ErrorCode, Uuid};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const FIRST_WITH_LISTENER_NOT_FOUND: i16 = 6;
const FIRST_WITH_TOPIC_IDS: i16 = 12;
/// The last version in which a client can request its authorized operations on the cluster.
const LAST_WITH_CLUSTER_OPERATIONS: i16 = 10;
const NO_LEADER: i32 = -1;
/// The time for which a franz-go request waits for the cluster to notice a broker failure. A dying
/// process closes its connections one after the other, so a client may notice the failure this much
/// earlier than a follower does.
const LOSS_NOTICED_WITHIN: Duration = Duration::from_millis(20);

/// The context for describing brokers and partitions to one client: the metadata, and the client's
/// listener and request version.
struct Viewer<'a> {
    image: &'a MetadataImage,
    listener: &'a str,
    version: i16,
    /// This broker's id if the response must omit this broker, so that the client looks for leaders
    /// on other brokers.
    left_out: Option<i32>,
}

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: MetadataRequest<'_> = call.decode()?;
    let mut asked = request.topics.iter().flatten();
    if call.context.api_version < FIRST_WITH_TOPIC_IDS && asked.any(is_by_id) {
        return call.answer(&refusal(&call, &request));
    }
    if may_be_first_to_notice_a_loss(&broker, &call, &request) {
        broker.environment.timers.sleep(LOSS_NOTICED_WITHIN).await;
    }
    let published = broker.metadata.settled(&broker.environment.timers).await;
    let viewer = Viewer {
        image: &published.image,
        listener: call.context.connection.listener.as_str(),
        version: call.context.api_version,
        left_out: broker
            .has_redirected(&call.context.connection)
            .then_some(broker.identity.node_id),
    };
    let mut response = MetadataResponse {
        throttle_time_ms: call.throttle_time_ms(),
        brokers: viewer.brokers(),
        cluster_id: Some(broker.identity.cluster_id.as_str().into()),
        controller_id: controller_id(&broker, &published.image),
        topics: topics(&broker, &call, &request, &viewer),
        ..MetadataResponse::default()
    };
    if request.include_cluster_authorized_operations
        && viewer.version <= LAST_WITH_CLUSTER_OPERATIONS
    {
        response.cluster_authorized_operations = broker.cluster_operations(&call.context);
    }
    call.answer(&response)
}

/// Returns whether the client is franz-go and requests topics in a cluster with several live
/// brokers. Such a request may be caused by a broker failure that the cluster has not noticed yet.
fn may_be_first_to_notice_a_loss(
    broker: &Broker,
    call: &Call,
    request: &MetadataRequest<'_>,
) -> bool {
    call.context.connection.software.get().is_some_and(|software| software.name == "kgo")
        && request.topics.as_ref().is_none_or(|topics| !topics.is_empty())
        && broker.metadata.current().image.cluster().alive_brokers().nth(1).is_some()
}

fn is_by_id(asked: &MetadataRequestTopic<'_>) -> bool {
    asked.name.is_none() || asked.topic_id != Uuid::ZERO
}

/// Returns the INVALID_REQUEST response to a request that identifies topics by id in a version that
/// does not support ids.
fn refusal<'a>(call: &Call, request: &MetadataRequest<'a>) -> MetadataResponse<'a> {
    let topics = request.topics.iter().flatten();
    let topics = topics.map(|asked| MetadataResponseTopic {
        error_code: ErrorCode::INVALID_REQUEST,
        // These versions do not allow a null topic name in the response, so use an empty name.
        name: Some(asked.name.clone().unwrap_or_default()),
        topic_id: asked.topic_id,
        ..MetadataResponseTopic::default()
    });
    MetadataResponse {
        throttle_time_ms: call.throttle_time_ms(),
        topics: topics.collect(),
        ..MetadataResponse::default()
    }
}

/// Returns the broker id that clients are given as the controller id. The id is this node's if it
/// is a live broker, and otherwise that of any live broker, or -1. Every broker forwards requests
/// to the real controller.
pub(super) fn controller_id(node: &NodeContext, image: &MetadataImage) -> i32 {
    let own = node.identity.node_id;
    if image.cluster().is_alive(own) {
        return own;
    }
    image.cluster().alive_brokers().next().map_or(NO_LEADER, |any| any.id)
}

fn topics<'a>(
    broker: &Broker,
    call: &Call,
    request: &MetadataRequest<'a>,
    viewer: &Viewer<'a>,
) -> Vec<MetadataResponseTopic<'a>> {
    let may_describe =
        |name: &str| broker.authorize(&call.context, Operation::Describe, Resource::Topic(name));
    let mut topics: Vec<_> = match &request.topics {
        Some(topics) if !topics.is_empty() || viewer.version > 0 => {
            each_once(topics).map(|asked| viewer.find_requested(asked, may_describe)).collect()
        }
        _ => viewer
            .image
            .topics()
            .by_names()
            .filter(|topic| {
                let topic = Resource::Topic(&topic.name);
                broker.authorize_silently(&call.context, Operation::Describe, topic)
            })
            .map(|topic| viewer.topic(topic))
            .collect(),
    };
    if request.allow_auto_topic_creation && broker.config.current().config().topics.auto_create {
        create_unknown(broker, call, &mut topics);
    }
    if request.include_topic_authorized_operations {
        // The response omits the authorized operations of topics with these errors. All other
        // topics get their authorized operations, even if they do not exist.
        let withheld = [
            ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            ErrorCode::UNKNOWN_TOPIC_ID,
            ErrorCode::INVALID_REQUEST,
        ];
        for topic in topics.iter_mut().filter(|topic| !withheld.contains(&topic.error_code)) {
            let name = topic.name.as_deref().unwrap_or_default();
            topic.topic_authorized_operations =
                broker.authorized_operations(&call.context, Resource::Topic(name));
        }
    }
    topics
}

/// Returns the requested topics without duplicates, because repeating a topic could otherwise make
/// the response arbitrarily large. If any topic is identified by id, the topics without an id are
/// ignored.
fn each_once<'r, 'a>(
    topics: &'r [MetadataRequestTopic<'a>],
) -> impl Iterator<Item = &'r MetadataRequestTopic<'a>> {
    let are_ids = topics.iter().any(|asked| asked.topic_id != Uuid::ZERO);
    let mut seen = BTreeSet::new();
    topics.iter().filter(move |asked| match are_ids {
        true => asked.topic_id != Uuid::ZERO && seen.insert((asked.topic_id, None)),
        false => seen.insert((Uuid::ZERO, asked.name.as_deref())),
    })
}

/// Starts to create each requested topic that does not exist and that the client may create. Such a
/// topic keeps its error in this response, so the client retries. A missing topic that the client
/// may not create gets TOPIC_AUTHORIZATION_FAILED instead.
fn create_unknown(broker: &Broker, call: &Call, topics: &mut [MetadataResponseTopic<'_>]) {
    let is_unknown = |topic: &&mut MetadataResponseTopic<'_>| {
        [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::INVALID_TOPIC_EXCEPTION]
            .contains(&topic.error_code)
    };
    let mut names = Vec::new();
    for topic in topics.iter_mut().filter(is_unknown) {
        let name = topic.name.as_deref().unwrap_or_default();
        let may_create =
            broker.authorize_silently(&call.context, Operation::Create, Resource::Cluster)
                || broker.authorize(&call.context, Operation::Create, Resource::Topic(name));
        match may_create {
            true => names.push(name.to_owned()),
            false => topic.error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED,
        }
        if may_create && broker.topic_creation.is_waiting_for_brokers(name) {
            topic.error_code = ErrorCode::LEADER_NOT_AVAILABLE;
        }
    }
    let names = names.iter().map(String::as_str);
    broker.topic_creation.begin_for_client(&call.context, names);
}

impl<'a> Viewer<'a> {
    fn brokers(&self) -> Vec<MetadataResponseBroker<'a>> {
        let alive = self.image.cluster().alive_brokers();
        let alive = alive.filter(|broker| Some(broker.id) != self.left_out);
        let reached = alive.filter_map(|broker| Some((broker, broker.endpoint(self.listener)?)));
        reached
            .map(|(broker, endpoint)| MetadataResponseBroker {
                node_id: broker.id,
                host: endpoint.host.as_str().into(),
                port: i32::from(endpoint.port),
                rack: broker.rack.as_deref().map(Into::into),
            })
            .collect()
    }

    fn find_requested(
        &self,
        asked: &MetadataRequestTopic<'a>,
        may_describe: impl Fn(&str) -> bool,
    ) -> MetadataResponseTopic<'a> {
        let refusal = |error_code| MetadataResponseTopic {
            error_code,
            name: asked.name.clone(),
            topic_id: asked.topic_id,
            is_internal: asked.name.as_deref().is_some_and(is_internal),
            ..MetadataResponseTopic::default()
        };
        let name = asked.name.as_deref().filter(|_| !is_by_id(asked));
        let Some(name) = name else {
            let refusal = |error_code| MetadataResponseTopic {
                name: None,
                is_internal: false,
                ..refusal(error_code)
            };
            return match self.image.topics().by_id(asked.topic_id) {
                // The client may not describe the topic, so do not reveal the topic's name.
                Some(topic) if !may_describe(&topic.name) => {
                    refusal(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
                }
                Some(topic) => self.topic(topic),
                None => refusal(ErrorCode::UNKNOWN_TOPIC_ID),
            };
        };
        if !may_describe(name) {
            let refusal = refusal(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
            return MetadataResponseTopic { is_internal: false, ..refusal };
        }
        match self.image.topics().by_name(name) {
            Some(topic) => self.topic(topic),
            None if check_topic_name(name).is_err() => refusal(ErrorCode::INVALID_TOPIC_EXCEPTION),
            None => refusal(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        }
    }

    fn topic(&self, topic: &'a TopicImage) -> MetadataResponseTopic<'a> {
        let partitions = topic.partitions.iter();
        MetadataResponseTopic {
            name: Some((&*topic.name).into()),
            topic_id: topic.id,
            is_internal: is_internal(&topic.name),
            partitions: partitions
                .map(|(index, partition)| self.partition(*index, partition))
                .collect(),
            ..MetadataResponseTopic::default()
        }
    }

    fn partition(
        &self,
        index: i32,
        partition: &PartitionRegistration,
    ) -> MetadataResponsePartition {
        let (replicas, isr) =
            (self.visible_replicas(&partition.replicas), self.visible_replicas(&partition.isr));
        let has_leader = self.is_reached(partition.leader);
        let is_filtered =
            replicas.len() < partition.replicas.len() || isr.len() < partition.isr.len();
        let error_code = if has_leader && is_filtered {
            ErrorCode::REPLICA_NOT_AVAILABLE
        } else if has_leader {
            ErrorCode::NONE
        } else if self.version >= FIRST_WITH_LISTENER_NOT_FOUND
            && Some(partition.leader) != self.left_out
            && self.image.cluster().is_alive(partition.leader)
        {
            ErrorCode::LISTENER_NOT_FOUND
        } else {
            ErrorCode::LEADER_NOT_AVAILABLE
        };
        MetadataResponsePartition {
            error_code,
            partition_index: index,
            leader_id: if has_leader { partition.leader } else { NO_LEADER },
            leader_epoch: partition.leader_epoch,
            replica_nodes: replicas,
            isr_nodes: isr,
            offline_replicas: self.image.cluster().offline_replicas(partition, self.listener),
        }
    }

    /// Returns the replicas that the response lists: all of `replicas`, except that version 0 omits
    /// the brokers that the client cannot reach.
    fn visible_replicas(&self, replicas: &[i32]) -> Vec<i32> {
        if self.version > 0 {
            return replicas.to_vec();
        }
        let shown = replicas.iter().copied();
        shown.filter(|id| self.is_reached(*id)).collect()
    }

    /// Returns whether the client can reach a broker: the broker is alive, has the client's
    /// listener, and is not omitted from the response.
    fn is_reached(&self, id: i32) -> bool {
        let reached = self.image.cluster().reachable_broker(id, self.listener);
        reached.is_some_and(|(broker, _)| Some(broker.id) != self.left_out)
    }
}
