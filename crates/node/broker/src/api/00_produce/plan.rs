//! Resolves a Produce request to local partitions, each with the byte range of its records in the
//! request frame.
//!
//! This module only reads the request. The `appends` module appends the batches later, and modifies
//! them in place in the frame.

use super::order::BatchPosition;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;
use context::authorization::{Operation, Resource};
use coordination::producers::refusals::{BatchSeries, NamedTopic};
use coordination::producers::verification::TransactionSupport;
use coordinator::transactions::Producer;
use metadata::image::{MetadataImage, TopicImage};
use metadata::topic_names::is_internal;
use partitions::{LocalPartition, ProduceFailure};
use protocol::generated::ProduceRequest;
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::records::BatchHeader;
use protocol::topic::TopicName;
use protocol::wire::Records;
use protocol::{ErrorCode, Uuid};
use replica::Acks;
use std::ops::Range;
use std::sync::Arc;
use storage::directories::TopicIdPartition;
use storage::producer_state::TransactionGuard;

const FIRST_BY_TOPIC_ID: i16 = 13;
/// Kafka's admin tools write to internal topics under this client id.
const ADMIN_CLIENT: &str = "__admin_client";

/// A Produce request that has been decoded, authorized and resolved to local partitions.
pub(super) struct Plan {
    pub(super) version: i16,
    /// The request's `acks`, or `None` if the value is not 0, 1 or -1.
    pub(super) acks: Option<Acks>,
    pub(super) timeout_ms: u64,
    /// The transaction of the request's batches, or `None` if no batch is transactional or the
    /// transaction was rejected.
    pub(super) transaction: Option<PlannedTransaction>,
    pub(super) topics: Vec<PlannedTopic>,
}

/// The transaction that a Produce request writes to. A request has at most one transaction.
pub(super) struct PlannedTransaction {
    pub(super) transactional_id: Arc<str>,
    pub(super) producer: Producer,
    pub(super) support: TransactionSupport,
}

pub(super) struct PlannedTopic {
    /// The topic's name. The name is empty if the request identifies the topic by id, and the topic
    /// is unknown or not authorized.
    pub(super) name: Arc<str>,
    /// The topic's id. The id is zero if the request identifies the topic by name, and the topic is
    /// unknown or not authorized.
    pub(super) id: Uuid,
    pub(super) partitions: Vec<PlannedPartition>,
}

pub(super) struct PlannedPartition {
    pub(super) index: i32,
    /// The batch's position in its producer's sequence, or `None` if the order of the batch is not
    /// tracked, for example because the batch has no producer id or is malformed.
    pub(super) position: Option<BatchPosition>,
    pub(super) append: Result<PlannedAppend, ProduceFailure>,
}

pub(super) struct PlannedAppend {
    pub(super) partition: Arc<LocalPartition>,
    /// The byte range of the partition's records in the request frame.
    pub(super) records: Range<usize>,
    /// The sequence number of the batch's first record, or `None` if the batch is not
    /// transactional.
    pub(super) base_sequence: Option<i32>,
    /// The token with which the partition's log identifies the batch's transaction, so that the
    /// append fails if the transaction has ended since it was verified. The field is `None` unless
    /// the batch has gone through transaction verification.
    pub(super) guard: Option<TransactionGuard>,
}

struct Planner<'a> {
    broker: &'a Broker,
    call: &'a Call,
    image: &'a MetadataImage,
    acks: Option<Acks>,
    allows_internal: bool,
    has_transaction: bool,
    /// True if `acks` is `all` and the broker has had no recent heartbeat response, so that the
    /// broker may have lost leaderships without noticing.
    may_be_cut_off: bool,
}

impl Plan {
    pub(super) fn of(broker: &Broker, call: &Call) -> Result<Self, Unanswerable> {
        let request: ProduceRequest<'_> = call.decode()?;
        let acks = match request.acks {
            -1 => Some(Acks::All),
            0 => Some(Acks::None),
            1 => Some(Acks::Leader),
            _ => None,
        };
        let published = broker.metadata.current();
        let mut planner = Planner {
            broker,
            call,
            image: &published.image,
            acks,
            allows_internal: call.context.client_id.as_deref() == Some(ADMIN_CLIENT),
            has_transaction: false,
            may_be_cut_off: acks == Some(Acks::All) && !broker.has_recent_heartbeat(),
        };
        let transaction = planner.transaction(&request);
        planner.has_transaction = matches!(transaction, Ok(Some(_)));
        let topics = request.topic_data.iter();
        let topics = match transaction {
            Ok(_) => topics.map(|topic| planner.topic(topic)).collect(),
            Err(error) => topics.map(|topic| planner.refusal(topic, error)).collect(),
        };
        Ok(Self {
            version: call.context.api_version,
            acks,
            timeout_ms: u64::try_from(request.timeout_ms).unwrap_or(0),
            transaction: transaction.ok().flatten(),
            topics,
        })
    }

    /// Returns the local partitions that the request's batches will be appended to.
    pub(super) fn partitions(&self) -> impl Iterator<Item = &Arc<LocalPartition>> {
        let planned = self.topics.iter().flat_map(|topic| &topic.partitions);
        planned.filter_map(|planned| Some(&planned.append.as_ref().ok()?.partition))
    }
}

impl Planner<'_> {
    /// Returns the transaction of the request's batches, or `None` if no batch is transactional.
    /// Fails if the transactional id is missing or the client may not use it, or if the
    /// transactional batches have different producer ids or epochs.
    fn transaction(
        &self,
        request: &ProduceRequest<'_>,
    ) -> Result<Option<PlannedTransaction>, ErrorCode> {
        let topics = request.topic_data.iter();
        let partitions = topics.flat_map(|topic| &topic.partition_data);
        let mut headers = partitions.filter_map(|it| transactional_header(records_of(it)?));
        let Some(first) = headers.next() else {
            return Ok(None);
        };
        let id = request.transactional_id.as_deref();
        let id = id.filter(|id| self.authorize(Operation::Write, Resource::TransactionalId(id)));
        protocol::mutant!(produce_skips_the_transactional_id:
            id = request.transactional_id.as_deref());
        let id = id.ok_or(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)?;
        let producer = producer_of(&first);
        if headers.any(|header| producer_of(&header) != producer) {
            return Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
        }
        let version = self.call.context.api_version;
        let support = TransactionSupport::of_produce(version);
        Ok(Some(PlannedTransaction { transactional_id: id.into(), producer, support }))
    }

    fn topic(&self, asked: &TopicProduceData<'_>) -> PlannedTopic {
        let is_by_id = self.is_by_id();
        let topics = self.image.topics();
        let topic =
            if is_by_id { topics.by_id(asked.topic_id) } else { topics.by_name(&asked.name) };
        let Some(topic) = topic else {
            let may_write = || self.authorize(Operation::Write, Resource::Topic(&asked.name));
            let error = match is_by_id {
                true => ErrorCode::UNKNOWN_TOPIC_ID,
                false if !may_write() => ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                false => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            };
            return self.refusal(asked, error);
        };
        if !self.authorize(Operation::Write, Resource::Topic(&topic.name)) {
            return self.refusal(asked, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        }
        let partitions = asked.partition_data.iter();
        PlannedTopic {
            name: Arc::clone(&topic.name),
            id: topic.id,
            partitions: partitions
                .map(|partition| PlannedPartition {
                    index: partition.index,
                    position: self.position(partition, topic.id, &topic.name),
                    append: self.partition(topic, partition).map_err(Into::into),
                })
                .collect(),
        }
    }

    fn partition(
        &self,
        topic: &TopicImage,
        asked: &PartitionProduceData<'_>,
    ) -> Result<PlannedAppend, ErrorCode> {
        if !topic.partitions.contains_key(&asked.index) {
            return Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        }
        let records = records_of(asked).ok_or(ErrorCode::INVALID_RECORD)?;
        if self.acks.is_none() {
            return Err(ErrorCode::INVALID_REQUIRED_ACKS);
        }
        if is_internal(&topic.name) && !self.allows_internal {
            return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
        }
        let id = TopicIdPartition { topic_id: topic.id, partition: asked.index };
        let partition = self.broker.partitions.find(id)?;
        if self.may_be_cut_off
            && self.broker.redirect_client(&self.call.context.connection, &partition)
        {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let header = self.has_transaction.then(|| transactional_header(records)).flatten();
        Ok(PlannedAppend {
            partition,
            records: self.range_of(records),
            base_sequence: header.map(|header| header.base_sequence),
            guard: None,
        })
    }

    fn refusal(&self, asked: &TopicProduceData<'_>, error: ErrorCode) -> PlannedTopic {
        let name: Arc<str> = (*asked.name).into();
        let partitions = asked.partition_data.iter().map(|partition| PlannedPartition {
            index: partition.index,
            position: self.position(partition, asked.topic_id, &name),
            append: Err(error.into()),
        });
        PlannedTopic { partitions: partitions.collect(), name, id: asked.topic_id }
    }

    fn position(
        &self,
        asked: &PartitionProduceData<'_>,
        id: Uuid,
        name: &Arc<str>,
    ) -> Option<BatchPosition> {
        let header = BatchHeader::decode(records_of(asked)?).ok()?;
        // An overlong name can never belong to a topic, so do not track the order of its batches.
        if !header.has_producer_id() || name.len() > TopicName::SIZE_MAX {
            return None;
        }
        let topic = match self.is_by_id() {
            true => NamedTopic::Id(id),
            false => NamedTopic::Name(Arc::clone(name)),
        };
        let series = BatchSeries { producer: producer_of(&header), partition: asked.index, topic };
        Some(BatchPosition { series, sequence: header.base_sequence })
    }

    fn is_by_id(&self) -> bool {
        self.call.context.api_version >= FIRST_BY_TOPIC_ID
    }

    /// Returns the byte range of `records` in the request frame. `records` must be a slice of that
    /// frame.
    fn range_of(&self, records: &[u8]) -> Range<usize> {
        let start = records.as_ptr().addr() - self.call.frame.bytes().as_ptr().addr();
        start..start + records.len()
    }

    fn authorize(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.broker.authorize_repeated(&self.call.context, operation, resource)
    }
}

fn records_of<'a>(partition: &PartitionProduceData<'a>) -> Option<&'a [u8]> {
    match partition.records {
        Some(Records::Inline(records)) => Some(records),
        // Only outgoing messages have external records, so a decoded request never has them.
        Some(Records::External { .. }) | None => None,
    }
}

/// Returns the header of the first batch in `records` if that batch is transactional. Returns
/// `None` for a malformed header too, because the append rejects malformed batches later.
fn transactional_header(records: &[u8]) -> Option<BatchHeader> {
    let header = BatchHeader::decode(records).ok()?;
    header.attributes.is_transactional().then_some(header)
}

const fn producer_of(header: &BatchHeader) -> Producer {
    Producer { id: ProducerId(header.producer_id), epoch: ProducerEpoch(header.producer_epoch) }
}
