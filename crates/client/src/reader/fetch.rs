//! Reads raw batches with one Fetch request. Unlike a [`Consumer`](crate::Consumer), it also
//! returns markers and aborted records, which [`protocol::records::StoredBatches`] can walk.
//!
//! The caller finds the leaders, retries the request and decodes the records.

use std::time::Duration;

use bytes::Bytes;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::fetch_response::{AbortedTransaction, PartitionData};
use protocol::generated::{FetchRequest, FetchResponse};
use protocol::records::{BatchError, StoredBatch};
use protocol::wire::Records;
use protocol::{Collect, ErrorCode, Uuid};

use crate::cluster::Connection;
use crate::error::{Error, Result};

/// The newest version that is useful for a client.
const VERSION: i16 = 17;
/// The newest version that identifies topics by name.
const VERSION_BY_NAME: i16 = 12;

/// A request without a fetch session.
#[derive(Debug)]
#[non_exhaustive]
pub struct Fetch<'a> {
    pub(super) request: FetchRequest<'a>,
}

/// The response to a [`Fetch`].
#[derive(Debug)]
#[non_exhaustive]
pub struct FetchOutcome {
    /// The partitions in the order of the request. A throttled response omits them.
    pub chunks: Vec<Option<Result<Chunk, ErrorCode>>>,
    /// The size of the response.
    pub bytes: usize,
    /// The time for which the connection delays further requests (KIP-219).
    pub throttle_time: Duration,
}

/// The part of a response for one partition.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Chunk {
    /// The index of the partition.
    pub partition: i32,
    /// The fetch offset. The first batch may begin before it.
    pub offset: i64,
    /// A slice of the response. The last batch may be truncated.
    pub batches: Bytes,
    /// Sorted by first offset. None after a `read_uncommitted` fetch, which does not report them.
    pub aborted: Option<Vec<AbortedTransaction>>,
    /// The end of the log for `read_committed`.
    pub last_stable_offset: i64,
    /// The end of the log for `read_uncommitted`.
    pub high_watermark: i64,
    /// The replica to fetch from (KIP-392).
    pub(super) preferred_node: Option<i32>,
}

impl<'a> Fetch<'a> {
    /// A request without partitions that does not wait. No size limit applies to the first batch.
    pub fn new(max_bytes: i32, is_read_committed: bool) -> Self {
        let isolation_level = is_read_committed.into();
        Self { request: FetchRequest { max_bytes, isolation_level, ..FetchRequest::default() } }
    }

    /// Lets the broker wait until it has `min_bytes`.
    #[must_use]
    pub fn with_wait(self, min_bytes: i32, max_wait_ms: i32) -> Self {
        Self { request: FetchRequest { min_bytes, max_wait_ms, ..self.request } }
    }

    /// Adds a partition; a full response leaves out the records of the last ones. An unknown topic
    /// id is zero, and an unknown leader epoch is -1.
    pub fn add(
        &mut self,
        (topic, topic_id): (&'a str, Uuid),
        (partition, current_leader_epoch): (i32, i32),
        fetch_offset: i64,
        partition_max_bytes: i32,
    ) {
        let part = FetchPartition {
            partition,
            current_leader_epoch,
            fetch_offset,
            partition_max_bytes,
            ..FetchPartition::default()
        };
        let topics = &mut self.request.topics;
        match topics.last_mut() {
            Some(last) if last.topic == topic => last.partitions.push(part),
            _ => topics.push(FetchTopic { topic: topic.into(), topic_id, partitions: vec![part] }),
        }
    }

    /// Sends the request, and waits for the longer of `timeout` and `request.timeout.ms`.
    ///
    /// # Errors
    /// When there is no response, or the whole request is rejected.
    pub async fn send(&self, connection: &Connection, timeout: Duration) -> Result<FetchOutcome> {
        let has_ids = self.request.topics.iter().all(|topic| !topic.topic_id.is_zero());
        let version_max = if has_ids { VERSION } else { VERSION_BY_NAME };
        let received = connection.send_with_timeout(&self.request, version_max, timeout).await?;
        let (response, bytes) = (received.decode()?, received.bytes());
        let throttle_time = Duration::from_millis(response.throttle_time_ms.max(0) as u64);
        connection.throttle(throttle_time);
        Error::check(response.error_code, None)?;
        let chunks = self.chunks(response, received.version(), bytes);
        Ok(FetchOutcome { chunks, bytes: bytes.len(), throttle_time })
    }

    fn chunks(
        &self,
        mut response: FetchResponse<'_>,
        version: i16,
        bytes: &Bytes,
    ) -> Vec<Option<Result<Chunk, ErrorCode>>> {
        let received = response.responses.iter_mut().flat_map(|topic| {
            let key = (topic.topic_id, &*topic.topic);
            topic.partitions.iter_mut().map(move |data| ((key, data.partition_index), data))
        });
        let mut received = received.collect_map();
        let mut chunks = Vec::new();
        for FetchTopic { topic, topic_id, partitions } in &self.request.topics {
            let key =
                if version > VERSION_BY_NAME { (*topic_id, "") } else { (Uuid::ZERO, &**topic) };
            chunks.extend(partitions.iter().map(|part| {
                let data = received.remove(&(key, part.partition))?;
                Some(self.chunk(data, part.fetch_offset, bytes))
            }));
        }
        chunks
    }

    fn chunk(
        &self,
        data: &mut PartitionData<'_>,
        offset: i64,
        response: &Bytes,
    ) -> Result<Chunk, ErrorCode> {
        if data.error_code != ErrorCode::NONE {
            return Err(data.error_code);
        }
        let batches = match data.records {
            Some(Records::Inline(records)) => response.slice_ref(records),
            _ => Bytes::new(),
        };
        let mut aborted = data.aborted_transactions.take().unwrap_or_default();
        aborted.sort_unstable_by_key(|transaction| transaction.first_offset);
        Ok(Chunk {
            partition: data.partition_index,
            offset,
            batches,
            aborted: (self.request.isolation_level != 0).then_some(aborted),
            last_stable_offset: data.last_stable_offset,
            high_watermark: data.high_watermark,
            preferred_node: Some(data.preferred_read_replica).filter(|node| *node >= 0),
        })
    }
}

impl Chunk {
    /// The base offset of the first batch; the fetch offset if there is no complete batch.
    pub fn base_offset(&self) -> i64 {
        let first = StoredBatch::parse(&self.batches, self.offset);
        first.map_or(self.offset, |batch| batch.header().base_offset)
    }

    /// Whether there is neither a complete batch nor a corrupt one.
    pub fn is_empty(&self) -> bool {
        let first = StoredBatch::parse(&self.batches, self.offset);
        self.batches.is_empty() || matches!(first, Err(BatchError::Truncated { .. }))
    }
}

#[cfg(test)]
mod tests {
    use protocol::generated::fetch_response::FetchableTopicResponse;

    use super::*;

    #[test]
    fn chunks_are_in_the_order_of_the_request() {
        let (id, moved) = (Uuid::from_random_bytes([1; 16]), ErrorCode::NOT_LEADER_OR_FOLLOWER);
        let mut fetch = Fetch::new(1, true);
        (0..3).for_each(|index| fetch.add(("t", id), (index, -1), 7, 1));
        for (version, topic, topic_id) in [(VERSION, "", id), (VERSION_BY_NAME, "t", Uuid::ZERO)] {
            let partitions = [(2, moved), (9, moved), (0, ErrorCode::NONE)].map(|(index, code)| {
                PartitionData { partition_index: index, error_code: code, ..Default::default() }
            });
            let (topic, partitions) = (topic.into(), partitions.into());
            let responses = vec![FetchableTopicResponse { topic, topic_id, partitions }];
            let response = FetchResponse { responses, ..FetchResponse::default() };
            let chunks = fetch.chunks(response, version, &Bytes::new()).into_iter();
            let offsets: Vec<_> = chunks.map(|chunk| Some(chunk?.map(|it| it.offset))).collect();
            assert_eq!(offsets, [Some(Ok(7)), None, Some(Err(moved))]);
        }
    }
}
