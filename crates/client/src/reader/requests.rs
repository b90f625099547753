//! Encodes and sends the reader's requests, and translates the responses. `positions` decides when
//! a request is sent or retried.

use protocol::topic::by_topic;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::generated::{ListOffsetsRequest, OffsetForLeaderEpochRequest};
use protocol::sync::lock;
use protocol::{Collect, ErrorCode};
use tokio::time::Instant;

use super::ReaderSettings;
use super::fetch::Fetch;
use super::fetch_limits::FetchLimits;
use super::messages::{
    ExpectedIds, Kind, Leader, Lookup, Position, Request, RequestPart, Response, ResponsePart,
    Start, Topic, Topics,
};
use crate::cluster::{self, Cluster, Purpose};
use crate::error::{ErrorKind, Result};
use crate::record::{TopicPartition, milliseconds};

/// The newest versions that are useful for a consumer.
const LIST_OFFSETS: i16 = 10;
const OFFSET_FOR_LEADER_EPOCH: i16 = 4;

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
    pub(super) async fn topics(&self, ids: ExpectedIds, creates_topics: bool) -> Result<Topics> {
        let expected: Vec<_> = ids.iter().map(|(name, id)| (name.as_str(), *id)).collect();
        let mut names: Vec<&str> = expected.iter().map(|(name, _)| *name).collect();
        names.dedup();
        let refreshed = if creates_topics {
            self.cluster.refresh_creating(&names).await?
        } else {
            self.cluster.refresh(&names).await?
        };
        let metadata = self.cluster.confirm(refreshed, &expected).await?;
        let topics = names.into_iter().map(|name| {
            let error = metadata.topic_error(name).unwrap_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            let topic = metadata.topic(name).map(|topic| topic_of(topic)).ok_or(error);
            (name.to_owned(), topic)
        });
        Ok(topics.collect_map())
    }

    pub(super) async fn send(&self, request: &Request) -> Result<Response> {
        match request.kind {
            Kind::ListOffsets => self.list_offsets(request).await,
            Kind::OffsetForLeaderEpoch => self.end_of_epochs(request).await,
            Kind::Fetch => self.fetch(request).await,
        }
    }

    async fn list_offsets(&self, Request { node, parts, .. }: &Request) -> Result<Response> {
        let topics = by_topic(parts.iter().map(|part| {
            (
                &*part.topic,
                ListOffsetsPartition {
                    partition_index: part.partition.partition,
                    current_leader_epoch: part.leader_epoch,
                    timestamp: self.timestamp_of(part.start),
                    ..ListOffsetsPartition::default()
                },
            )
        }));
        let topics = topics
            .into_iter()
            .map(|(name, partitions)| ListOffsetsTopic { name: name.into(), partitions });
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
        let topics = by_topic(parts.iter().map(|part| {
            (
                &*part.topic,
                OffsetForLeaderPartition {
                    partition: part.partition.partition,
                    current_leader_epoch: part.leader_epoch,
                    leader_epoch: position_of(part).leader_epoch,
                },
            )
        }));
        let topics = topics
            .into_iter()
            .map(|(name, partitions)| OffsetForLeaderTopic { topic: name.into(), partitions });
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
        let wait_ms = milliseconds(settings.fetch_wait_max.min(wait_max));
        let mut fetch = Fetch::new(lock(&self.limits).bytes(*node), settings.is_read_committed)
            .with_wait(settings.fetch_bytes_min, wait_ms);
        fetch.request.rack_id = settings.rack_id.as_deref().unwrap_or_default().into();
        for part in parts {
            let partition = (part.partition.partition, part.leader_epoch);
            let (offset, bytes_max) =
                (position_of(part).offset, settings.partition_fetch_bytes_max);
            fetch.add((&part.topic, part.topic_id), partition, offset, bytes_max);
        }
        let timeout = self.cluster.request_timeout().saturating_add(settings.fetch_wait_max);
        let connection = self.cluster.connection(*node, self.fetches.clone()).await?;
        let sent_at = Instant::now();
        let outcome = fetch.send(&connection, timeout).await;
        if outcome.as_ref().is_err_and(|error| error.kind() == ErrorKind::Timeout) {
            lock(&self.limits).on_timeout(*node);
        }
        let outcome = outcome?;
        lock(&self.limits).on_response(*node, outcome.bytes, sent_at.elapsed());
        let fetched = parts.iter().zip(outcome.chunks).filter_map(|(part, chunk)| {
            chunk.map(|chunk| (part.partition.clone(), chunk.map(ResponsePart::Records)))
        });
        Ok(fetched.collect_map())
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
    Topic { name: Arc::clone(&topic.name), id: topic.id, leaders: leaders.collect_map() }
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
