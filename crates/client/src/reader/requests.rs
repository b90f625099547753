//! Sends the requests of the reader's core as Kafka's requests, and translates the responses.
//!
//! Not the job of this module: when a request is sent, and retries.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::fetch_response::PartitionData;
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::generated::{FetchRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest};
use protocol::wire::Records;
use protocol::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::ReaderSettings;
use super::fetch_limits::FetchLimits;
use super::messages::{
    FetchedPart, Kind, Leader, Lookup, Position, Request, RequestPart, Response, ResponsePart,
    Start, Topic, Topics,
};
use crate::cluster::{self, Cluster, Purpose};
use crate::error::{Error, ErrorKind, Result};
use crate::record::TopicPartition;
use crate::sync::lock;

/// The newest versions that are useful for a consumer.
const FETCH: i16 = 17;
const LIST_OFFSETS: i16 = 10;
const OFFSET_FOR_LEADER_EPOCH: i16 = 4;

/// The newest version of Fetch that identifies topics by name.
const FETCH_BY_NAME: i16 = 12;

/// The timestamps that ListOffsets takes for the end and the beginning.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// The replica id of a consumer.
const CONSUMER: i32 = -1;

/// Sends the requests of one reader.
pub(super) struct Sender {
    cluster: Cluster,
    settings: ReaderSettings,
    /// Fetches wait at the broker, so they have their own connections.
    fetches: Purpose,
    /// Not shared either, because dropping the reader cancels its requests.
    lookups: Purpose,
    limits: Mutex<FetchLimits>,
}

impl Sender {
    pub(super) fn new(cluster: &Cluster, settings: ReaderSettings) -> Self {
        let (fetches, lookups) = (cluster.dedicated(), cluster.dedicated());
        let limits = FetchLimits::new(settings.fetch_bytes_max, cluster.request_timeout()).into();
        Self { cluster: cluster.clone(), settings, fetches, lookups, limits }
    }

    /// Fetches the metadata of topics. The shared cache is not used: its topic id may be that of a
    /// deleted topic, and a change of the id resets the position.
    pub(super) async fn topics(&self, names: Vec<String>, creates_topics: bool) -> Result<Topics> {
        let borrowed: Vec<_> = names.iter().map(String::as_str).collect();
        let metadata = if creates_topics {
            self.cluster.refresh_creating(&borrowed).await?
        } else {
            self.cluster.refresh(&borrowed).await?
        };
        let topics = names.into_iter().map(|name| {
            let error =
                metadata.topic_error(&name).unwrap_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            let topic = metadata.topic(&name).map(|topic| topic_of(topic)).ok_or(error);
            (name, topic)
        });
        Ok(topics.collect())
    }

    pub(super) async fn send(&self, request: &Request) -> Result<Response> {
        match request.kind {
            Kind::ListOffsets => self.list_offsets(request).await,
            Kind::OffsetForLeaderEpoch => self.end_of_epochs(request).await,
            Kind::Fetch => self.fetch(request).await,
        }
    }

    async fn list_offsets(&self, Request { node, parts, .. }: &Request) -> Result<Response> {
        let topics = by_topic(parts, |part| ListOffsetsPartition {
            partition_index: part.partition.partition,
            current_leader_epoch: part.leader_epoch,
            timestamp: self.timestamp_of(part.start),
            ..ListOffsetsPartition::default()
        });
        let topics = topics
            .into_iter()
            .map(|((name, _), partitions)| ListOffsetsTopic { name: name.into(), partitions });
        let request = ListOffsetsRequest {
            replica_id: CONSUMER,
            isolation_level: self.settings.is_read_committed.into(),
            topics: topics.collect(),
            timeout_ms: milliseconds(self.cluster.request_timeout()),
        };
        let connection = self.cluster.connection(*node, self.lookups.clone()).await?;
        let response = connection.send(&request, LIST_OFFSETS).await?;
        let mut listed = Response::new();
        for topic in &response.decode()?.topics {
            for it in &topic.partitions {
                let found = Position { offset: it.offset, leader_epoch: it.leader_epoch };
                let part = checked(it.error_code, ResponsePart::Offset(found));
                insert(&mut listed, parts, (&topic.name, it.partition_index), part);
            }
        }
        Ok(listed)
    }

    async fn end_of_epochs(&self, Request { node, parts, .. }: &Request) -> Result<Response> {
        let topics = by_topic(parts, |part| OffsetForLeaderPartition {
            partition: part.partition.partition,
            current_leader_epoch: part.leader_epoch,
            leader_epoch: position_of(part).leader_epoch,
        });
        let topics = topics
            .into_iter()
            .map(|((name, _), partitions)| OffsetForLeaderTopic { topic: name.into(), partitions });
        let request =
            OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics: topics.collect() };
        let connection = self.cluster.connection(*node, self.lookups.clone()).await?;
        let response = connection.send(&request, OFFSET_FOR_LEADER_EPOCH).await?;
        let mut ends = Response::new();
        for topic in &response.decode()?.topics {
            for it in &topic.partitions {
                let end = Position { offset: it.end_offset, leader_epoch: it.leader_epoch };
                let part = checked(it.error_code, ResponsePart::Offset(end));
                insert(&mut ends, parts, (&topic.topic, it.partition), part);
            }
        }
        Ok(ends)
    }

    async fn fetch(&self, request: &Request) -> Result<Response> {
        /// The longest delay of a partition with a backlog after it is resumed.
        const BACKLOG_WAIT_MAX: Duration = Duration::from_millis(25);

        let (Request { node, parts, omits_backlog, .. }, settings) = (request, &self.settings);
        let wait_max = if *omits_backlog { BACKLOG_WAIT_MAX } else { Duration::MAX };
        let topics = by_topic(parts, |part| FetchPartition {
            partition: part.partition.partition,
            current_leader_epoch: part.leader_epoch,
            fetch_offset: position_of(part).offset,
            partition_max_bytes: settings.partition_fetch_bytes_max,
            ..FetchPartition::default()
        });
        let topics = topics.into_iter().map(|((name, topic_id), partitions)| FetchTopic {
            topic: name.into(),
            topic_id,
            partitions,
        });
        let max_bytes = lock(&self.limits).bytes(*node);
        let request = FetchRequest {
            replica_id: CONSUMER,
            max_wait_ms: milliseconds(settings.fetch_wait_max.min(wait_max)),
            min_bytes: settings.fetch_bytes_min,
            max_bytes,
            isolation_level: settings.is_read_committed.into(),
            topics: topics.collect(),
            rack_id: settings.rack_id.as_deref().unwrap_or_default().into(),
            ..FetchRequest::default()
        };
        let has_ids = parts.iter().all(|part| !part.topic_id.is_zero());
        let version_max = if has_ids { FETCH } else { FETCH_BY_NAME };
        let timeout = self.cluster.request_timeout().saturating_add(settings.fetch_wait_max);
        let connection = self.cluster.connection(*node, self.fetches.clone()).await?;
        let sent_at = Instant::now();
        let received = connection.send_with_timeout(&request, version_max, timeout).await;
        if received.as_ref().is_err_and(|error| error.kind() == ErrorKind::Timeout) {
            lock(&self.limits).on_timeout(*node);
        }
        let received = received?;
        lock(&self.limits).on_response(*node, received.bytes().len(), sent_at.elapsed());
        let response = received.decode()?;
        if let Ok(throttle_ms @ 1..) = u64::try_from(response.throttle_time_ms) {
            connection.throttle(Duration::from_millis(throttle_ms));
        }
        Error::check(response.error_code, None)?;
        let mut fetched = Response::new();
        for topic in response.responses {
            let mut name = &*topic.topic;
            if !topic.topic_id.is_zero() {
                let part = parts.iter().find(|part| part.topic_id == topic.topic_id);
                name = part.map_or("", |part| &part.topic);
            }
            for partition in topic.partitions {
                let (index, code) = (partition.partition_index, partition.error_code);
                let part = ResponsePart::Records(self.fetched_part(partition, received.bytes()));
                insert(&mut fetched, parts, (name, index), checked(code, part));
            }
        }
        Ok(fetched)
    }

    /// The records are a slice of `response`.
    fn fetched_part(&self, partition: PartitionData<'_>, response: &Bytes) -> FetchedPart {
        let records = match partition.records {
            Some(Records::Inline(records)) => response.slice_ref(records),
            _ => Bytes::new(),
        };
        let (aborted, end_offset) = if self.settings.is_read_committed {
            (partition.aborted_transactions.unwrap_or_default(), partition.last_stable_offset)
        } else {
            (Vec::new(), partition.high_watermark)
        };
        let preferred_node = Some(partition.preferred_read_replica).filter(|node| *node >= 0);
        FetchedPart { records, aborted, end_offset, preferred_node }
    }

    fn timestamp_of(&self, start: Start) -> i64 {
        match start {
            Start::Lookup(Lookup::Beginning) => EARLIEST,
            Start::Lookup(Lookup::End) | Start::At(_) => LATEST,
            Start::Lookup(Lookup::Timestamp(timestamp)) => timestamp.max(0),
            Start::Lookup(Lookup::Since(age)) => {
                let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
                self.cluster.wall_ms().saturating_sub(age_ms).max(0)
            }
        }
    }
}

fn topic_of(topic: &cluster::Topic) -> Topic {
    let leaders = topic.partitions.iter().filter_map(|partition| {
        Some((partition.index, Leader { node: partition.leader?, epoch: partition.leader_epoch }))
    });
    Topic { name: Arc::clone(&topic.name), id: topic.id, leaders: leaders.collect() }
}

const fn position_of(part: &RequestPart) -> Position {
    match part.start {
        Start::At(position) => position,
        Start::Lookup(_) => Position::at(0),
    }
}

fn checked(code: ErrorCode, part: ResponsePart) -> Result<ResponsePart, ErrorCode> {
    if code == ErrorCode::NONE { Ok(part) } else { Err(code) }
}

/// Adds a partition to a response, which never has more partitions than its request.
fn insert(
    response: &mut Response,
    requested: &[RequestPart],
    (topic, index): (&str, i32),
    part: Result<ResponsePart, ErrorCode>,
) {
    if response.len() < requested.len() {
        response.insert(TopicPartition::new(topic, index), part);
    }
}

fn milliseconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// Groups consecutive partitions by topic. The order stays, because it decides which partitions a
/// full response leaves out.
fn by_topic<T>(
    parts: &[RequestPart],
    partition: impl Fn(&RequestPart) -> T,
) -> Vec<((&str, Uuid), Vec<T>)> {
    let topics = parts.chunk_by(|one, next| one.topic == next.topic);
    let topics = topics.map(|parts| {
        ((&*parts[0].topic, parts[0].topic_id), parts.iter().map(&partition).collect())
    });
    topics.collect()
}
