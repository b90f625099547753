//! OffsetFetch (key 9), versions 1 to 10, and 0 for legacy clients: returns the committed offsets
//! of groups.
//!
//! - Version 0 read offsets from ZooKeeper, so it gets UNSUPPORTED_VERSION, as in Kafka without
//!   ZooKeeper.
//! - Version 1 has no field for a group's error, so each requested partition gets that error.
//! - From version 2 on, a null topic list requests all offsets that the group has committed.
//! - From version 7 on, a client can require stable offsets, which no open transaction may still
//!   change (KIP-447). Such a request needs a [`LeadershipCheck`]. If the check fails, the broker
//!   closes the connection, because all clients then retry, whereas librdkafka gives up after
//!   NOT_COORDINATOR.
//! - A request has one group up to version 7, and several groups from version 8 on (KIP-709).
//! - From version 10 on, topics are identified by id (KIP-848). A request for all of a group's
//!   offsets then omits the topics that no longer exist.
//! - A recreated topic does not get the offsets that were committed with the id of a deleted topic
//!   of the same name. Up to version 9, Kafka returns such offsets if it could not delete them with
//!   the topic.
//! - A partition that this broker does not know may have been added to its topic just now, and the
//!   group may be entitled to the offset 0 there. The broker therefore first catches up with the
//!   controller's metadata. If it cannot, the group gets COORDINATOR_LOAD_IN_PROGRESS and retries.
//!   Kafka responds that there is no offset, so the consumer skips the partition's records.
//! - A partition that the request lists several times appears once in the response. Kafka repeats
//!   the partition each time.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use metadata::image::MetadataImage;
use metadata::topic_names::CONSUMER_OFFSETS;
use net::BoxFuture;
use net::server::Handled;
use protocol::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::generated::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use protocol::generated::{OffsetFetchRequest, OffsetFetchResponse};
use protocol::{ErrorCode, Uuid};
use tokio::sync::oneshot::error::RecvError;
use tokio::time::timeout;

use super::coordinated::{ask, later};
use super::leadership_check::LeadershipCheck;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;
use context::authorization::{Operation, Resource};

const FIRST_KEPT_BY_GROUPS: i16 = 1;
const FIRST_WITH_GROUP_ERRORS: i16 = 2;
const FIRST_WITH_BATCHES: i16 = 8;
const FIRST_WITH_TOPIC_IDS: i16 = 10;
const NO_OFFSET: i64 = -1;
/// The longest wait for the controller's metadata. The connection's next requests wait meanwhile.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

type Group = OffsetFetchResponseGroup<'static>;
type Topic = OffsetFetchResponseTopics<'static>;

/// One group of an OffsetFetch request, with the pending response of its coordinator.
struct Asked {
    request: OffsetFetchRequestGroup,
    coming: BoxFuture<'static, Result<Group, RecvError>>,
    /// The response entries of the topics that have an unknown id or that the client may not
    /// describe. These topics get their errors without involving the coordinator.
    refused: Vec<Topic>,
}

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: OffsetFetchRequest = call.decode()?;
    let version = call.context.api_version;
    let require_stable = request.require_stable;
    let groups = each_once(groups(request, version));
    let partitions = groups.iter().map(|group| broker.groups.partition_for(&group.group_id));
    if require_stable
        && let Some(check) = LeadershipCheck::begin(&broker, CONSUMER_OFFSETS, partitions)
        && !check.is_confirmed().await
    {
        let cause = "fetch offsets: neither the controller nor the followers confirm that this \
                     broker is the group coordinator";
        return Err(Unanswerable::Refused(cause.to_owned()));
    }
    let may_be_behind = groups.iter().any(|group| names_unknown_partition(&broker, &call, group))
        && !Box::pin(catch_up(&broker)).await;
    let asked = groups.into_iter();
    let asked = asked.map(|group| ask_for(&broker, &call, group, require_stable, may_be_behind));
    let asked: Vec<Asked> = asked.collect();
    let (context, throttle_time_ms) = (call.context.clone(), call.throttle_time_ms());
    Ok(later(context.clone(), call.throttle, async move {
        let mut groups = Vec::new();
        for asked in asked {
            let mut group = asked.coming.await?;
            if group.error_code != ErrorCode::NONE {
                group = error_of_group(&asked.request, group.error_code, version);
            } else if asked.request.topics.is_none() {
                let may_describe = |name: &str| {
                    broker.authorize_silently(&context, Operation::Describe, Resource::Topic(name))
                };
                group.topics.retain(|topic| may_describe(&topic.name));
                keep_current(&mut group.topics, &broker.metadata.current().image, version);
            }
            if group.error_code == ErrorCode::NONE {
                group.topics.extend(asked.refused);
            }
            groups.push(group);
        }
        Ok(response(groups, version, throttle_time_ms))
    }))
}

/// Returns the request's groups in the form of the latest version, which has a list of groups.
fn groups(request: OffsetFetchRequest, version: i16) -> Vec<OffsetFetchRequestGroup> {
    if version >= FIRST_WITH_BATCHES {
        return request.groups;
    }
    let topics = request.topics.map(|topics| {
        let topics = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        topics.collect()
    });
    vec![OffsetFetchRequestGroup {
        group_id: request.group_id,
        topics,
        ..OffsetFetchRequestGroup::default()
    }]
}

/// Removes repeated partitions, and repeated requests for all offsets of a group. Otherwise the
/// repetitions could make the response arbitrarily large.
fn each_once(mut groups: Vec<OffsetFetchRequestGroup>) -> Vec<OffsetFetchRequestGroup> {
    let mut whole = BTreeSet::new();
    let mut seen = BTreeMap::<_, BTreeMap<_, BTreeSet<i32>>>::new();
    groups.retain_mut(|group| {
        let Some(topics) = &mut group.topics else {
            return whole.insert(group.group_id.clone());
        };
        let seen = seen.entry(group.group_id.clone()).or_default();
        for topic in topics {
            let seen = seen.entry((topic.name.clone(), topic.topic_id)).or_default();
            topic.partition_indexes.retain(|index| seen.insert(*index));
        }
        true
    });
    groups
}

/// Returns true if the group's offset depends on a partition that this broker does not know, in a
/// topic that the broker knows and that the client may describe.
fn names_unknown_partition(broker: &Broker, call: &Call, group: &OffsetFetchRequestGroup) -> bool {
    let published = broker.metadata.current();
    let topics = published.image.topics();
    let may_describe =
        |resource| broker.authorize_silently(&call.context, Operation::Describe, resource);
    broker.groups.initializes_added_partitions()
        && group.topics.iter().flatten().any(|asked| {
            let known = topics.by_name(&asked.name).or_else(|| topics.by_id(asked.topic_id));
            let last = asked.partition_indexes.iter().max();
            known.zip(last).is_some_and(|(known, last)| {
                usize::try_from(*last).is_ok_and(|last| last >= known.partitions.len())
                    && may_describe(Resource::Group(&group.group_id))
                    && may_describe(Resource::Topic(&known.name))
            })
        })
}

/// Waits until this broker has applied all metadata that is committed now. Returns false if the
/// controller does not respond, or if the wait times out.
async fn catch_up(broker: &Broker) -> bool {
    let applied = async {
        let end_offset = broker.controller.high_watermark().await.ok()?;
        Some(broker.metadata.wait_until_applied(end_offset).await)
    };
    matches!(timeout(CATCH_UP_TIMEOUT, applied).await, Ok(Some(_)))
}

/// Authorizes a group and its requested topics, and requests the offsets of the authorized topics
/// from the group's coordinator. `may_be_behind` says that this broker has failed to catch up.
fn ask_for(
    broker: &Broker,
    call: &Call,
    mut group: OffsetFetchRequestGroup,
    require_stable: bool,
    may_be_behind: bool,
) -> Asked {
    let context = &call.context;
    let resource = Resource::Group(&group.group_id);
    let refusal = if !broker.authorize(context, Operation::Describe, resource) {
        Some(ErrorCode::GROUP_AUTHORIZATION_FAILED)
    } else if context.api_version < FIRST_KEPT_BY_GROUPS {
        Some(ErrorCode::UNSUPPORTED_VERSION)
    } else if may_be_behind && names_unknown_partition(broker, call, &group) {
        Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
    } else {
        None
    };
    if let Some(error_code) = refusal {
        return Asked {
            coming: Box::pin(ready(Ok(Group {
                group_id: group.group_id.clone().into(),
                error_code,
                ..Group::default()
            }))),
            request: group,
            refused: Vec::new(),
        };
    }
    let may_describe =
        |name: &str| broker.authorize(context, Operation::Describe, Resource::Topic(name));
    let published = broker.metadata.current();
    let refused = take_refused(&mut group, &published.image, context.api_version, may_describe);
    let partition = broker.groups.partition_for(&group.group_id);
    let asked = group.clone();
    let coming: BoxFuture<'static, _> = if require_stable {
        Box::pin(ask(broker, context, partition, move |coordinator, now, caller| {
            coordinator.fetch_stable_offsets(now, caller, &asked)
        }))
    } else {
        Box::pin(
            broker.groups.look(partition, move |coordinator| coordinator.fetch_offsets(&asked)),
        )
    };
    Asked { request: group, coming, refused }
}

/// Fills in the name or the id of each requested topic. Removes from `group` the topics that have
/// an unknown id or that the client may not describe, and returns them with their errors.
fn take_refused(
    group: &mut OffsetFetchRequestGroup,
    image: &MetadataImage,
    version: i16,
    may_describe: impl Fn(&str) -> bool,
) -> Vec<Topic> {
    let mut refused = Vec::new();
    let Some(topics) = &mut group.topics else {
        return refused;
    };
    topics.retain_mut(|topic| {
        if version < FIRST_WITH_TOPIC_IDS {
            let known = image.topics().by_name(&topic.name);
            topic.topic_id = known.map_or(Uuid::ZERO, |known| known.id);
        } else if let Some(known) = image.topics().by_id(topic.topic_id) {
            topic.name = known.name.to_string();
        } else {
            refused.push(error_of_topic(topic, ErrorCode::UNKNOWN_TOPIC_ID));
            return false;
        }
        let may_describe = may_describe(&topic.name);
        if !may_describe {
            refused.push(error_of_topic(topic, ErrorCode::TOPIC_AUTHORIZATION_FAILED));
        }
        may_describe
    });
    refused
}

/// Removes the offsets that were committed with another topic id than that of the current topic of
/// the same name. From version 10 on, also removes the offsets of topics that no longer exist.
fn keep_current(topics: &mut Vec<Topic>, image: &MetadataImage, version: i16) {
    topics.retain_mut(|topic| match image.topics().by_name(&topic.name) {
        Some(known) => {
            let is_current = topic.topic_id.is_zero() || topic.topic_id == known.id;
            topic.topic_id = known.id;
            is_current
        }
        None => version < FIRST_WITH_TOPIC_IDS,
    });
    // Offsets that were committed without a topic id are in a separate entry, so merge the entries
    // of the same topic.
    topics.dedup_by(|next, topic| {
        let is_same = next.name == topic.name;
        if is_same {
            topic.partitions.append(&mut next.partitions);
        }
        is_same
    });
}

fn error_of_group(group: &OffsetFetchRequestGroup, error_code: ErrorCode, version: i16) -> Group {
    let group_id = group.group_id.clone().into();
    if version >= FIRST_WITH_GROUP_ERRORS {
        return Group { group_id, error_code, ..Group::default() };
    }
    let topics = group.topics.iter().flatten();
    Group {
        group_id,
        topics: topics.map(|topic| error_of_topic(topic, error_code)).collect(),
        ..Group::default()
    }
}

fn error_of_topic(topic: &OffsetFetchRequestTopics, error_code: ErrorCode) -> Topic {
    let partitions = topic.partition_indexes.iter();
    Topic {
        name: topic.name.clone().into(),
        topic_id: topic.topic_id,
        partitions: partitions
            .map(|index| OffsetFetchResponsePartitions {
                partition_index: *index,
                committed_offset: NO_OFFSET,
                metadata: Some("".into()),
                error_code,
                ..OffsetFetchResponsePartitions::default()
            })
            .collect(),
    }
}

/// Builds the response in the form of `version`: with a list of groups from version 8 on, and with
/// a single group before.
fn response(
    mut groups: Vec<Group>,
    version: i16,
    throttle_time_ms: i32,
) -> OffsetFetchResponse<'static> {
    if version >= FIRST_WITH_BATCHES {
        return OffsetFetchResponse { throttle_time_ms, groups, ..OffsetFetchResponse::default() };
    }
    let group = groups.pop().unwrap_or_default();
    let topics = group.topics.into_iter().map(|topic| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(to_older).collect(),
    });
    OffsetFetchResponse {
        throttle_time_ms,
        topics: topics.collect(),
        error_code: group.error_code,
        groups: Vec::new(),
    }
}

fn to_older(
    partition: OffsetFetchResponsePartitions<'static>,
) -> OffsetFetchResponsePartition<'static> {
    OffsetFetchResponsePartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
    }
}
