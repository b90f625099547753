//! The task that sends the requests of one share session, and turns responses into records.
//!
//! It never backs off itself. A partition that fails leaves the session, and the member routes it
//! again after a backoff.

use protocol::topic::by_topic;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use protocol::compression::Decompressor;
use protocol::generated::share_fetch_response::{AcquiredRecords, PartitionData};
use protocol::generated::{
    ShareAcknowledgeRequest, ShareFetchRequest, share_acknowledge_request as acknowledge,
    share_fetch_request as fetch,
};
use protocol::sync::lock;
use protocol::wire::Records;
use protocol::{ApiKey, Collect, ErrorCode};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::Shared;
use super::builder::Settings;
use super::record::{Outcome, ShareRecord};
use super::session::{Acknowledged, GAP, Kind, PartitionId, Request, ShareSession};
use crate::cluster::{Connection, Purpose};
use crate::error::{Error, ErrorKind, Result};
use crate::reader::decode_range;
use crate::record::milliseconds;

/// The first version of ShareFetch and ShareAcknowledge with renewals (KIP-1222).
const VERSION: i16 = 2;
/// A fetch that times out makes the next ones this many times smaller, down to a minimum.
const SHRINK_FACTOR: i32 = 8;
const SHRUNK_BYTES_MIN: i32 = 1 << 20;

/// The session at one leader, which its task and its records share.
#[derive(Default)]
pub(super) struct Leader {
    pub(super) session: Mutex<ShareSession>,
    /// Wakes the task.
    pub(super) changed: Notify,
}

pub(super) struct Fetcher {
    shared: Arc<Shared>,
    leader: Arc<Leader>,
    node: i32,
    /// The broker ends a session with its connection.
    purpose: Purpose,
    decompressor: Decompressor,
    fetch_bytes_max: i32,
}

/// One partition of a fetch response.
struct Part {
    id: PartitionId,
    content: Result<(Bytes, Vec<AcquiredRecords>)>,
}

impl Fetcher {
    pub(super) fn new(shared: &Arc<Shared>, leader: &Arc<Leader>, node: i32) -> Self {
        Self {
            shared: Arc::clone(shared),
            leader: Arc::clone(leader),
            node,
            purpose: shared.cluster.dedicated(),
            decompressor: Decompressor::new(),
            fetch_bytes_max: shared.settings.fetch_bytes_max,
        }
    }

    /// Runs until the session is closed for good.
    pub(super) async fn run(mut self) {
        let mut demand = self.shared.demand.subscribe();
        let Settings { renewal_time_max, fetch_wait_max, .. } = self.shared.settings;
        loop {
            let wait = demand.borrow_and_update().fetch_wait(self.node, fetch_wait_max);
            let now = Instant::now();
            let (request, is_closing, renew_at) = {
                let mut session = lock(&self.leader.session);
                let request = session.next_request(wait.is_some(), renewal_time_max, now);
                (request, session.is_closing, session.renew_at())
            };
            let until_renewal = renew_at.map_or(Duration::MAX, |at| at - now);
            match request {
                Some(request) => {
                    self.exchange(request, wait.unwrap_or_default().min(until_renewal)).await
                }
                None if is_closing => return,
                None => tokio::select! {
                    biased;
                    () = self.leader.changed.notified() => {}
                    _ = demand.changed() => {}
                    () = sleep(until_renewal) => {}
                },
            }
        }
    }

    async fn exchange(&mut self, request: Request, wait_max: Duration) {
        let is_fetch = matches!(request.kind, Kind::Fetch { .. });
        if is_fetch {
            self.shared.demand.send_if_modified(|demand| {
                demand.on_fetch_sent();
                false
            });
        }
        let response = async {
            let connection = self.connect().await?;
            match &request.kind {
                Kind::Fetch { added, forgotten } => {
                    let message = self.fetch_request(&request, added, forgotten, wait_max);
                    send_fetch(&connection, &message).await
                }
                Kind::Acknowledge | Kind::Renew => {
                    let message = self.acknowledge_request(&request);
                    Ok((send_acknowledge(&connection, &message).await?, Vec::new()))
                }
            }
        };
        let has_records = match response.await {
            Ok((acknowledged, parts)) => {
                let failed =
                    lock(&self.leader.session).on_response(request, &acknowledged, Instant::now());
                if let Some(error) = failed {
                    warn!(
                        "An acknowledgement failed, so its record may be delivered again: {error}"
                    );
                }
                self.deliver(parts, acknowledged.lock_duration)
            }
            Err(error) => {
                lock(&self.leader.session).on_failure(request, &error);
                if is_fetch && error.kind() == ErrorKind::Timeout {
                    self.shrink_fetches();
                }
                self.report(error);
                false
            }
        };
        if is_fetch {
            self.shared.demand.send_if_modified(|demand| demand.on_fetched(has_records));
        }
    }

    /// On a slow link, each response that is too large would use up a delivery of its records.
    fn shrink_fetches(&mut self) {
        if self.fetch_bytes_max > SHRUNK_BYTES_MIN {
            self.fetch_bytes_max = (self.fetch_bytes_max / SHRINK_FACTOR).max(SHRUNK_BYTES_MIN);
            let (node, size) = (self.node, self.fetch_bytes_max);
            warn!("A share fetch from node {node} timed out; limiting fetches to {size} bytes");
        }
    }

    async fn connect(&self) -> Result<Connection> {
        let connection = self.shared.cluster.connection(self.node, self.purpose.clone()).await?;
        if connection.version(ApiKey::ShareFetch, VERSION)? < VERSION {
            let message = "The share consumer needs brokers of Kafka 4.2 or later.";
            return Err(Error::new(ErrorKind::UnsupportedVersion, message));
        }
        Ok(connection)
    }

    fn fetch_request(
        &self,
        request: &Request,
        added: &[PartitionId],
        forgotten: &[PartitionId],
        wait_max: Duration,
    ) -> ShareFetchRequest<'_> {
        let settings = &self.shared.settings;
        let mut ranges = request.ranges();
        for id in added {
            ranges.entry(*id).or_default();
        }
        let topics = by_topic(ranges.into_iter().map(|((topic_id, partition_index), ranges)| {
            (
                topic_id,
                fetch::FetchPartition {
                    partition_index,
                    acknowledgement_batches: Vec::from_iter(ranges.into_iter().map(|it| {
                        let (first_offset, last_offset, acknowledge_types) =
                            (it.0, it.1, vec![it.2]);
                        fetch::AcknowledgementBatch { first_offset, last_offset, acknowledge_types }
                    })),
                },
            )
        }))
        .into_iter();
        let forgotten = by_topic(forgotten.iter().copied()).into_iter();
        ShareFetchRequest {
            group_id: Some(settings.group_id.as_str().into()),
            member_id: Some(self.shared.member_id.as_str().into()),
            share_session_epoch: request.epoch,
            max_wait_ms: milliseconds(wait_max),
            min_bytes: settings.fetch_bytes_min,
            max_bytes: self.fetch_bytes_max,
            max_records: settings.records_max,
            batch_size: settings.records_max,
            share_acquire_mode: settings.is_record_limit.into(),
            is_renew_ack: false,
            topics: Vec::from_iter(
                topics.map(|(topic_id, partitions)| fetch::FetchTopic { topic_id, partitions }),
            ),
            forgotten_topics_data: Vec::from_iter(
                forgotten
                    .map(|(topic_id, partitions)| fetch::ForgottenTopic { topic_id, partitions }),
            ),
        }
    }

    fn acknowledge_request(&self, request: &Request) -> ShareAcknowledgeRequest<'_> {
        let entries = request.ranges().into_iter().map(|((topic_id, partition_index), ranges)| {
            let batches = ranges.into_iter().map(|(first_offset, last_offset, kind)| {
                let acknowledge_types = vec![kind];
                acknowledge::AcknowledgementBatch { first_offset, last_offset, acknowledge_types }
            });
            let acknowledgement_batches = batches.collect();
            (
                topic_id,
                acknowledge::AcknowledgePartition { partition_index, acknowledgement_batches },
            )
        });
        let topics = by_topic(entries).into_iter();
        let topics = topics
            .map(|(topic_id, partitions)| acknowledge::AcknowledgeTopic { topic_id, partitions });
        ShareAcknowledgeRequest {
            group_id: Some(self.shared.settings.group_id.as_str().into()),
            member_id: Some(self.shared.member_id.as_str().into()),
            share_session_epoch: request.epoch,
            is_renew_ack: request.kind == Kind::Renew,
            topics: topics.collect(),
        }
    }

    /// Returns whether there were records.
    fn deliver(&mut self, parts: Vec<Part>, lock_duration: Duration) -> bool {
        let mut records = Vec::new();
        for Part { id, content } in parts {
            let taken = content.and_then(|(batches, acquired)| {
                self.take(id, batches, &acquired, lock_duration, &mut records)
            });
            if let Err(error) = taken {
                let mut session = lock(&self.leader.session);
                session.on_partition_error(id, &error);
                session.wanted.remove(&id);
                drop(session);
                self.report(error);
            }
        }
        let has_records = !records.is_empty();
        if has_records {
            self.shared.deliver(Ok(records));
        }
        has_records
    }

    /// Locks the acquired records of a partition, and acknowledges the offsets without one. From a
    /// corrupt batch on, they are released instead.
    fn take(
        &mut self,
        id: PartitionId,
        batches: Bytes,
        acquired: &[AcquiredRecords],
        lock_duration: Duration,
        out: &mut Vec<ShareRecord>,
    ) -> Result<()> {
        let topic = lock(&self.leader.session).topic_of(id);
        let (Some(topic), Some(first), Some(last)) = (topic, acquired.first(), acquired.last())
        else {
            return Ok(());
        };
        let offsets = first.first_offset..=last.last_offset;
        let (records, decoded) =
            decode_range((topic, id.1), batches, offsets, &mut self.decompressor);
        let (mut records, now) = (records.into_iter().peekable(), Instant::now());
        let mut session = lock(&self.leader.session);
        for range in acquired {
            let mut next = range.first_offset;
            while let Some(record) = records.next_if(|it| it.offset <= range.last_offset) {
                if record.offset < next {
                    continue;
                }
                if record.offset > next {
                    session.skip(id, (next, record.offset - 1), GAP);
                }
                next = record.offset + 1;
                let lock_id = session.lock((id, record.offset), lock_duration, now);
                let leader = Arc::clone(&self.leader);
                out.push(ShareRecord::new(record, range.delivery_count, leader, lock_id));
            }
            if next <= range.last_offset {
                let is_unread = decoded.is_err() && records.peek().is_none();
                let kind = if is_unread { Outcome::Release as i8 } else { GAP };
                session.skip(id, (next, range.last_offset), kind);
            }
        }
        decoded
    }

    /// Has the partitions routed again, and tells the application unless a retry may help.
    fn report(&self, error: Error) {
        self.shared.stale_leaders.notify_one();
        // This is also the code for a partition whose state is being deleted or initialized.
        if error.code() == Some(ErrorCode::UNKNOWN_SERVER_ERROR) {
            warn!("Share request to node {} failed, retrying: {error}", self.node);
        } else if error.is_retriable() {
            info!("Share request to node {} failed, retrying: {error}", self.node);
        } else {
            self.shared.deliver(Err(error));
        }
    }
}

async fn send_fetch(
    connection: &Connection,
    request: &ShareFetchRequest<'_>,
) -> Result<(Acknowledged, Vec<Part>)> {
    let timeout = duration(request.max_wait_ms) * 2;
    let encoded = connection.send_with_timeout(request, VERSION, timeout).await?;
    let response = encoded.decode()?;
    connection.throttle(duration(response.throttle_time_ms));
    Error::check(response.error_code, response.error_message.as_deref())?;
    let (mut errors, mut parts) = (BTreeMap::new(), Vec::new());
    for topic in response.responses {
        for data in topic.partitions {
            let id = (topic.topic_id, data.partition_index);
            let message = data.acknowledge_error_message.as_deref();
            errors.extend(
                Error::check(data.acknowledge_error_code, message).err().map(|it| (id, it)),
            );
            parts.push(Part { id, content: content_of(data, encoded.bytes()) });
        }
    }
    let lock_duration = duration(response.acquisition_lock_timeout_ms);
    Ok((Acknowledged { errors, lock_duration }, parts))
}

fn content_of(data: PartitionData<'_>, response: &Bytes) -> Result<(Bytes, Vec<AcquiredRecords>)> {
    Error::check(data.error_code, data.error_message.as_deref())?;
    let mut acquired = data.acquired_records;
    if acquired.iter().any(|it| it.first_offset < 0 || it.last_offset == i64::MAX) {
        return Err(Error::new(ErrorKind::Malformed, "read response: invalid acquired offsets"));
    }
    acquired.sort_unstable_by_key(|range| range.first_offset);
    match data.records {
        Records::Inline(batches) => Ok((response.slice_ref(batches), acquired)),
        Records::External { .. } => unreachable!("a decoded response has its records"),
    }
}

async fn send_acknowledge(
    connection: &Connection,
    request: &ShareAcknowledgeRequest<'_>,
) -> Result<Acknowledged> {
    let response = connection.send(request, VERSION).await?;
    let response = response.decode()?;
    connection.throttle(duration(response.throttle_time_ms));
    Error::check(response.error_code, response.error_message.as_deref())?;
    let errors = response.responses.iter().flat_map(|topic| {
        topic.partitions.iter().filter_map(|it| {
            let error = Error::check(it.error_code, it.error_message.as_deref()).err()?;
            Some(((topic.topic_id, it.partition_index), error))
        })
    });
    let lock_duration = duration(response.acquisition_lock_timeout_ms);
    Ok(Acknowledged { errors: errors.collect_map(), lock_duration })
}

pub(super) fn duration(milliseconds: i32) -> Duration {
    Duration::from_millis(milliseconds.try_into().unwrap_or_default())
}
