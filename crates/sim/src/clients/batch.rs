//! The batches that producers send, and the requests around them.

use crate::checker::PartitionId;
use crate::random::{between, happens};
use crate::value::Value;
use context::random::Random;
use protocol::ErrorCode;
use protocol::Uuid;
use protocol::compression::{Codec, Compression, Compressor};
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::generated::{ProduceRequest, ProduceResponse};
use protocol::records::{BatchBuilder, BatchTemplate, NewRecord, ProducerFields};
use protocol::wire::Records;

/// From this version on topics are identified by id.
pub(crate) const BY_ID: i16 = 13;
/// The last version with topic names.
pub(crate) const BY_NAME: i16 = 9;

/// The partition of a batch.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Target {
    pub(crate) id: PartitionId,
    pub(crate) topic: String,
}

/// The fields by which a producer signs its batches.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Signature {
    None,
    Idempotent(ProducerFields),
    Transactional(ProducerFields),
}

/// The answer to a batch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Told {
    pub(crate) error: ErrorCode,
    pub(crate) base_offset: i64,
}

/// A batch of these values.
pub(crate) fn build(
    random: &Random,
    now_ms: i64,
    values: &[Value],
    signature: Signature,
) -> Vec<u8> {
    let producer = match signature {
        Signature::None => None,
        Signature::Idempotent(fields) | Signature::Transactional(fields) => Some(fields),
    };
    let codec = match random.below(8) {
        0 => Codec::Lz4,
        1 => Codec::Gzip,
        _ => Codec::None,
    };
    let mut builder = BatchBuilder::new(BatchTemplate {
        compression: Compression::with_default_level(codec),
        producer,
        transactional: matches!(signature, Signature::Transactional(_)),
        ..BatchTemplate::new(0)
    });
    for value in values {
        let padding_bytes = match happens(random, 5) {
            true => between(random, 500, 1500),
            false => between(random, 0, 200),
        };
        let bytes = value.to_bytes(padding_bytes as usize);
        let record = NewRecord {
            // Producers' clocks differ.
            timestamp_ms: now_ms - between(random, 0, 200) as i64,
            key: None,
            value: Some(&bytes),
            headers: &[],
        };
        builder.append(&record).expect("a few small records fit in a batch");
    }
    builder.finish(&mut Compressor::new()).expect("a batch with a few records can be built")
}

/// A request with one batch.
pub(crate) fn request<'a>(
    target: &'a Target,
    version: i16,
    acks: i16,
    bytes: &'a [u8],
) -> ProduceRequest<'a> {
    let (topic_id, partition) = target.id;
    let by_id = version >= BY_ID;
    ProduceRequest {
        transactional_id: None,
        acks,
        timeout_ms: 1_500,
        topic_data: vec![TopicProduceData {
            name: if by_id { "" } else { target.topic.as_str() }.into(),
            topic_id: if by_id { topic_id } else { Uuid::ZERO },
            partition_data: vec![PartitionProduceData {
                index: partition,
                records: Some(Records::Inline(bytes)),
            }],
        }],
    }
}

/// The version for writing to a topic: those that are created again need their id.
pub(crate) fn version_for(random: &Random, topic: &str) -> i16 {
    match topic.starts_with("extra") || happens(random, 50) {
        true => BY_ID,
        false => BY_NAME,
    }
}

/// The answer to the only batch of a request.
pub(crate) fn told(response: &ProduceResponse<'_>) -> Option<Told> {
    let partition = response.responses.first()?.partition_responses.first()?;
    Some(Told { error: partition.error_code, base_offset: partition.base_offset })
}
