//! Builds a follower's Fetch and ListOffsets requests, and converts the responses into the types of
//! the `replica` crate.

use super::session::SessionRequest;
use config::FetchingConfig;
use protocol::ErrorCode;
use protocol::generated::fetch_request::{
    FetchPartition, FetchTopic, ForgottenTopic, ReplicaState,
};
use protocol::generated::fetch_response::PartitionData;
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::{FetchRequest, ListOffsetsRequest, ListOffsetsResponse};
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use protocol::topic::TopicPartition;
use protocol::wire::Records;
use replica::{EpochEnd, LeaderData, NextFetch};
use std::collections::BTreeMap;
use storage::directories::TopicIdPartition;

/// The last Fetch version with a top-level `replica_id` field. Later versions carry the id in
/// `replica_state`.
const LAST_WITH_REPLICA_ID: i16 = 14;

/// The id and broker epoch of the broker that sends the requests.
#[derive(Debug, Clone, Copy)]
pub(super) struct Follower {
    pub(super) id: BrokerId,
    pub(super) epoch: BrokerEpoch,
}

/// The offset that a ListOffsets request looks up: the start or the end of the log. Each
/// discriminant is the special timestamp that selects that offset.
#[derive(Debug, Clone, Copy)]
pub(super) enum LogBound {
    Start = -2,
    End = -1,
}

pub(super) fn fetch(
    follower: Follower,
    asked: &SessionRequest,
    settings: &FetchingConfig,
    wait_ms: i32,
    version: i16,
) -> FetchRequest<'static> {
    let mut topics: Vec<FetchTopic<'_>> = Vec::new();
    for (id, next) in &asked.named {
        let partition = partition(id.partition, next, settings.partition_bytes_max);
        match topics.last_mut() {
            Some(topic) if topic.topic_id == id.topic_id => topic.partitions.push(partition),
            _ => topics.push(FetchTopic {
                topic: "".into(),
                topic_id: id.topic_id,
                partitions: vec![partition],
            }),
        }
    }
    let has_state = version > LAST_WITH_REPLICA_ID;
    let state = ReplicaState { replica_id: follower.id.0, replica_epoch: follower.epoch.0 };
    FetchRequest {
        replica_id: if has_state { -1 } else { follower.id.0 },
        replica_state: if has_state { state } else { ReplicaState::default() },
        max_wait_ms: wait_ms,
        min_bytes: settings.bytes_min,
        max_bytes: settings.bytes_max,
        session_id: asked.session_id,
        session_epoch: asked.session_epoch,
        topics,
        forgotten_topics_data: asked.forgotten.iter().map(forgotten).collect(),
        ..FetchRequest::default()
    }
}

fn partition(index: i32, next: &NextFetch, bytes_max: i32) -> FetchPartition {
    FetchPartition {
        partition: index,
        current_leader_epoch: next.current_leader_epoch.0,
        fetch_offset: next.fetch_offset.0,
        last_fetched_epoch: next.last_fetched_epoch.map_or(-1, |epoch| epoch.0),
        log_start_offset: next.log_start_offset.0,
        partition_max_bytes: bytes_max,
        ..FetchPartition::default()
    }
}

fn forgotten(id: &TopicIdPartition) -> ForgottenTopic<'static> {
    ForgottenTopic { topic: "".into(), topic_id: id.topic_id, partitions: vec![id.partition] }
}

/// Returns the record bytes of one partition in a Fetch response.
pub(super) fn records<'a>(data: &PartitionData<'a>) -> &'a [u8] {
    match data.records {
        Some(Records::Inline(records)) => records,
        Some(Records::External { .. }) | None => &[],
    }
}

/// Converts one partition of a Fetch response, except for the record bytes, into the input of the
/// follower's state machine.
pub fn result(data: &PartitionData<'_>) -> Result<LeaderData, ErrorCode> {
    if data.error_code != ErrorCode::NONE {
        return Err(data.error_code);
    }
    let diverging = &data.diverging_epoch;
    Ok(LeaderData {
        has_records: !records(data).is_empty(),
        diverging: (diverging.epoch >= 0).then_some(EpochEnd {
            epoch: LeaderEpoch(diverging.epoch),
            end_offset: Offset(diverging.end_offset),
        }),
        high_watermark: Offset(data.high_watermark),
        log_start_offset: Offset(data.log_start_offset),
    })
}

pub(super) fn list_offsets(
    follower: Follower,
    partitions: &[(&TopicPartition, LeaderEpoch)],
    bound: LogBound,
    timeout_ms: i32,
) -> ListOffsetsRequest<'static> {
    let mut topics: BTreeMap<&str, Vec<ListOffsetsPartition>> = BTreeMap::new();
    for (name, epoch) in partitions {
        topics.entry(name.topic.as_str()).or_default().push(ListOffsetsPartition {
            partition_index: name.partition,
            current_leader_epoch: epoch.0,
            timestamp: bound as i64,
            ..ListOffsetsPartition::default()
        });
    }
    let topic = |(name, partitions): (&str, _)| ListOffsetsTopic {
        name: name.to_owned().into(),
        partitions,
    };
    ListOffsetsRequest {
        replica_id: follower.id.0,
        topics: topics.into_iter().map(topic).collect(),
        timeout_ms,
        ..ListOffsetsRequest::default()
    }
}

/// The results of a ListOffsets response, by topic and partition.
pub(super) struct ListedOffsets(BTreeMap<String, BTreeMap<i32, Result<Offset, ErrorCode>>>);

impl ListedOffsets {
    pub(super) fn new(response: &ListOffsetsResponse<'_>) -> Self {
        let mut topics: BTreeMap<String, BTreeMap<_, _>> = BTreeMap::new();
        for topic in &response.topics {
            let results = topic.partitions.iter().map(|partition| {
                let result = match partition.error_code {
                    ErrorCode::NONE if partition.offset >= 0 => Ok(Offset(partition.offset)),
                    ErrorCode::NONE => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
                    refused => Err(refused),
                };
                (partition.partition_index, result)
            });
            topics.entry(topic.name.to_string()).or_default().extend(results);
        }
        Self(topics)
    }

    pub(super) fn of(&self, name: &TopicPartition) -> Result<Offset, ErrorCode> {
        let result = self.0.get(name.topic.as_str()).and_then(|topic| topic.get(&name.partition));
        result.copied().unwrap_or(Err(ErrorCode::UNKNOWN_SERVER_ERROR))
    }
}
