//! Appends to a state topic, and fences former writers without transactions.
//!
//! All writers use the same producer id. A writer *claims* the topic with a record in the next
//! producer epoch, after which the broker rejects all earlier epochs. Once the writer has replayed
//! its own claim, it has seen every record that any former writer will ever append.
//!
//! Invariant: a writer holds a claim only while its state includes every record that it may have
//! appended. If a write is canceled, or fails for a reason other than its size, the writer claims
//! the topic again. The new claim also fences the writer's own requests that are still in flight.

use std::sync::Arc;
use std::time::Duration;

use protocol::compression::Compressor;
use protocol::generated::ProduceRequest;
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::records::{BatchBuilder, BatchTemplate, Header, NewRecord, ProducerFields};
use protocol::wire::Records;
use tokio::time::sleep;

use super::TopicFollower;
use crate::{Error, ErrorCode, Purpose, Record, Uuid};

/// The header in which each record carries the nonce of the latest claim that its writer knew.
pub const CLAIM_HEADER: &str = "klamm.claim";
/// Far above the ids that a cluster allocates. It only has to be unique in the topic.
const FIRST_PRODUCER_ID: i64 = 1 << 62;
/// The generations that share a producer id. The epoch after them fences that id.
const EPOCH_COUNT: u32 = 32_000;
/// A larger change takes several batches. Well below the default of `max.message.bytes`.
const BATCH_BYTES: usize = 256 << 10;
const PRODUCE_VERSION: i16 = 13;
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// A topic with one partition, and the state that its records have built so far.
pub trait StateTopic: Sync {
    /// The follower that replays the partition into the state.
    fn follower(&self) -> &TopicFollower;

    /// The id that the topic had at the start. A recreated topic receives no records.
    fn id(&self) -> Uuid;

    /// The last claim that was replayed.
    fn latest_claim(&self) -> Option<Arc<Claim>>;

    /// Whether the topic has lost records that the state has, in which case writes are refused.
    fn has_diverged(&self) -> bool;

    /// The records that store a claim or, without a claim, a record that changes nothing.
    fn encode_claim(&self, claim: Option<&Claim>) -> Vec<Record>;
}

/// The statement of an instance that it is the writer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// Grows with each claim, and determines the producer id and epoch.
    pub generation: u32,
    /// Tells apart two claims of the same generation, of which the broker appends one.
    pub nonce: String,
    /// The URL at which other instances reach the writer.
    pub url: String,
}

/// The writing side of one instance. Its methods have no timeout of their own.
pub struct Writer {
    url: String,
    /// The own claim, with the sequence of the next record.
    claim: Option<(Claim, i32)>,
    /// The last generation that was tried, which the broker may know before the state does.
    generation: Option<u32>,
}

/// The reason why a claim or an append has failed.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The writer has no valid claim. Nothing was appended.
    #[error("another instance has become the writer")]
    Fenced,
    /// A batch was refused. Earlier batches of the same call were appended.
    #[error("the record exceeds the topic's max.message.bytes")]
    TooLarge,
    /// See [`StateTopic::has_diverged`].
    #[error("the topic has lost records or was recreated")]
    Diverged,
    /// A request has failed. The records may have been appended.
    #[error(transparent)]
    Failed(#[from] Error),
}

impl Writer {
    /// A writer without a claim; `url` becomes [`Claim::url`].
    pub const fn new(url: String) -> Self {
        Self { url, claim: None, generation: None }
    }

    /// Claims the topic, unless the own claim is the latest. Returns whether the claim is new.
    ///
    /// # Errors
    /// When another instance claims the topic first, or the topic cannot be read or written.
    pub async fn ensure_claim(&mut self, topic: &dyn StateTopic) -> Result<bool, WriteError> {
        let is_latest = |claim: &Claim| topic.latest_claim().as_deref() == Some(claim);
        if self.claim.as_ref().is_some_and(|(own, _)| is_latest(own)) {
            return Ok(false);
        }
        self.claim = None;
        topic.follower().read_to_end().await?;
        let latest = topic.latest_claim().map(|claim| claim.generation);
        let generation = latest.max(self.generation).map_or(0, |it| it.saturating_add(1));
        self.generation = Some(generation);
        let producer = producer_of(generation, 0);
        if latest.is_some_and(|it| producer_of(it, 0).id < producer.id) {
            let fence =
                ProducerFields { id: producer.id - 1, epoch: EPOCH_COUNT as i16, ..producer };
            send(topic, fence, &topic.encode_claim(None)).await?;
        }
        let nonce = topic.follower().admin().cluster().random_uuid().to_string();
        let claim = Claim { generation, nonce, url: self.url.clone() };
        let records = topic.encode_claim(Some(&claim));
        send(topic, producer, &records).await?;
        // The broker reports an equal claim of another instance as a duplicate of this one.
        if !is_latest(&claim) {
            return Err(WriteError::Fenced);
        }
        self.claim = Some((claim, records.len() as i32));
        Ok(true)
    }

    /// Repeats the claim. Call this well within the brokers' `producer.id.expiration.ms`, because a
    /// broker that has expired the producer id no longer fences its earlier epochs.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub async fn renew(&mut self, topic: &dyn StateTopic) -> Result<(), WriteError> {
        let (claim, _) = self.claim.as_ref().ok_or(WriteError::Fenced)?;
        self.append(topic, &topic.encode_claim(Some(claim))).await
    }

    /// Appends the keys, values and headers of the records, and waits for their replay.
    ///
    /// # Errors
    /// When the writer has no valid claim, or the topic cannot be read or written.
    pub async fn append(
        &mut self,
        topic: &dyn StateTopic,
        records: &[Record],
    ) -> Result<(), WriteError> {
        let (claim, first) = self.claim.take().ok_or(WriteError::Fenced)?;
        let (mut rest, mut sequence) = (records, first);
        while !rest.is_empty() {
            let batch;
            (batch, rest) = rest.split_at(batch_length(rest));
            match send(topic, producer_of(claim.generation, sequence), batch).await {
                Ok(()) => sequence += batch.len() as i32,
                Err(WriteError::Fenced) if sequence > first => return Err(uncertain()),
                Err(WriteError::TooLarge) => {
                    self.claim = Some((claim, sequence));
                    return Err(WriteError::TooLarge);
                }
                Err(error) => return Err(error),
            }
        }
        self.claim = (sequence < i32::MAX / 2).then_some((claim, sequence));
        Ok(())
    }
}

const fn producer_of(generation: u32, base_sequence: i32) -> ProducerFields {
    let id = FIRST_PRODUCER_ID + (generation / EPOCH_COUNT) as i64;
    ProducerFields { id, epoch: (generation % EPOCH_COUNT) as i16, base_sequence }
}

/// The number of records for the next batch, which has at least one.
fn batch_length(records: &[Record]) -> usize {
    let mut size = 0;
    let fits = |record: &&Record| {
        size += record.key.iter().chain(&record.value).map(|it| it.len()).sum::<usize>();
        size <= BATCH_BYTES
    };
    records.iter().take_while(fits).count().max(1)
}

fn uncertain() -> WriteError {
    let message = "another instance has become the writer; the change may have taken effect";
    Error::broker(ErrorCode::INVALID_PRODUCER_EPOCH, Some(message)).into()
}

/// Appends one batch and waits for its replay. The broker drops the duplicates of retries.
async fn send(
    topic: &dyn StateTopic,
    producer: ProducerFields,
    records: &[Record],
) -> Result<(), WriteError> {
    let batch = encode(topic, producer, records).ok_or(WriteError::TooLarge)?;
    let (follower, mut is_retry) = (topic.follower(), false);
    let partition = &follower.partitions()[0];
    let offset = loop {
        if topic.has_diverged() {
            return Err(WriteError::Diverged);
        }
        let error = match produce(topic, &partition.topic, &batch).await {
            Ok(offset) => break offset,
            Err(error) => error,
        };
        match error.code() {
            Some(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE) if !is_retry => {
                return Err(WriteError::TooLarge);
            }
            Some(
                ErrorCode::INVALID_PRODUCER_EPOCH
                | ErrorCode::PRODUCER_FENCED
                | ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
                | ErrorCode::DUPLICATE_SEQUENCE_NUMBER
                | ErrorCode::UNKNOWN_PRODUCER_ID,
            ) => return Err(if is_retry { uncertain() } else { WriteError::Fenced }),
            _ if !error.is_retriable() => return Err(error.into()),
            _ => is_retry = true,
        }
        sleep(RETRY_BACKOFF).await;
        // The next attempt reports a failure.
        let _ = follower.admin().cluster().refresh(&[&partition.topic]).await;
    };
    follower.read_to(partition, offset + records.len() as i64).await?;
    if topic.has_diverged() { Err(WriteError::Diverged) } else { Ok(()) }
}

fn encode(topic: &dyn StateTopic, producer: ProducerFields, records: &[Record]) -> Option<Vec<u8>> {
    let mut builder =
        BatchBuilder::new(BatchTemplate { producer: Some(producer), ..BatchTemplate::new(0) });
    let (claim, timestamp_ms) =
        (topic.latest_claim(), topic.follower().admin().cluster().wall_ms());
    let nonce = claim.as_ref().map(|claim| claim.nonce.as_bytes());
    for Record { key, value, headers, .. } in records {
        let own = headers.iter().map(|it| (it.key.as_str(), it.value.as_deref()));
        let all = [(CLAIM_HEADER, nonce)].into_iter().chain(own);
        let headers = Vec::from_iter(all.map(|(key, value)| Header { key: key.as_bytes(), value }));
        let (key, value) = (key.as_deref(), value.as_deref());
        builder.append(&NewRecord { timestamp_ms, key, value, headers: &headers }).ok()?;
    }
    builder.finish(&mut Compressor::default()).ok()
}

/// Returns the offset of the batch.
async fn produce(topic: &dyn StateTopic, name: &str, batch: &[u8]) -> Result<i64, Error> {
    let (cluster, topic_id) = (topic.follower().admin().cluster(), topic.id());
    let metadata = cluster.metadata();
    let leader = metadata.topic(name).filter(|it| it.id == topic_id).and(metadata.leader(name, 0));
    let leader = leader.ok_or_else(|| Error::broker(ErrorCode::LEADER_NOT_AVAILABLE, None))?;
    let partition_data =
        vec![PartitionProduceData { index: 0, records: Some(Records::Inline(batch)) }];
    let request = ProduceRequest {
        acks: -1,
        timeout_ms: i32::try_from(cluster.request_timeout().as_millis()).unwrap_or(i32::MAX),
        topic_data: vec![TopicProduceData { name: name.into(), topic_id, partition_data }],
        ..ProduceRequest::default()
    };
    let connection = cluster.connection(leader, Purpose::CONTROL).await?;
    let response = connection.send(&request, PRODUCE_VERSION).await?;
    let response = response.decode()?;
    let result = response.responses.first().and_then(|it| it.partition_responses.first());
    let result = result.ok_or_else(|| Error::broker(ErrorCode::NETWORK_EXCEPTION, None))?;
    Error::check(result.error_code, result.error_message.as_deref())?;
    Ok(result.base_offset)
}
