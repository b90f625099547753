//! DeleteRecords (key 21), versions 0 to 2: the first records of partitions are deleted (KIP-107).
//!
//! - DELETE on the topic. Offset -1 stands for the high watermark; what is behind it, or another
//!   negative offset, is OFFSET_OUT_OF_RANGE.
//! - Topics that are only compacted are POLICY_VIOLATION, internal ones
//!   INVALID_TOPIC_EXCEPTION. Unlike in Kafka, `__remote_log_metadata` is POLICY_VIOLATION too
//!   while a topic is tiered.
//! - The answer comes when all partitions have a low watermark that is high enough, or when the
//!   time is up: those that have not are REQUEST_TIMED_OUT then.
//! - Topics and partitions are answered in their order, each once; of a partition that is named
//!   twice the last offset counts, as in Kafka.

#[cfg(test)]
#[path = "21_delete_records/tests.rs"]
mod tests;

use crate::api::{Call, Unanswerable, answer, later};
use crate::broker::Broker;
use context::authorisation::{Operation, Resource};
use metadata::image::MetadataImage;
use metadata::topic_names;
use net::server::Handled;
use partitions::{Ack, LocalPartition};
use protocol::generated::delete_records_response::{
    DeleteRecordsPartitionResult, DeleteRecordsTopicResult,
};
use protocol::generated::{DeleteRecordsRequest, DeleteRecordsResponse};
use protocol::ids::Offset;
use protocol::topic_names::REMOTE_LOG_METADATA;
use protocol::{Collect, ErrorCode};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use storage::directories::{LogDirectory, TopicIdPartition};

const HIGH_WATERMARK: i64 = -1;
const NO_LOW_WATERMARK: i64 = -1;

/// A deletion that has begun.
struct Deletion {
    partition: Arc<LocalPartition>,
    /// The low watermark is at least that when the acknowledgement is there.
    target: Offset,
    /// As it was when the deletion began.
    low_watermark: Offset,
    ack: Ack,
}

type Outcomes = BTreeMap<String, BTreeMap<i32, Result<Deletion, ErrorCode>>>;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: DeleteRecordsRequest<'_> = call.decode()?;
    let published = broker.metadata.current();
    let timeout_ms = u64::try_from(request.timeout_ms).unwrap_or(0);
    let mut asked: BTreeMap<&str, BTreeMap<i32, i64>> = BTreeMap::new();
    for topic in &request.topics {
        let offsets = topic.partitions.iter();
        let offsets = offsets.map(|partition| (partition.partition_index, partition.offset));
        asked.entry(&topic.name).or_default().extend(offsets);
    }
    let mut outcomes = Outcomes::new();
    for (topic, offsets) in asked {
        let may_delete = broker.authorise(&call.context, Operation::Delete, Resource::Topic(topic));
        let outcomes = outcomes.entry(topic.to_owned()).or_default();
        for (index, offset) in offsets {
            let outcome = match may_delete {
                true => begin(&broker, &published.image, (topic, index), offset, timeout_ms).await,
                false => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            };
            outcomes.insert(index, outcome);
        }
    }
    let (context, throttle) = (call.context.clone(), call.throttle);
    let throttle_time_ms = call.throttle_time_ms();
    Ok(later(async move {
        // What is acknowledged stays deleted after a crash. Kafka forgets it for up to a minute. On
        // a full disk the file is written later: deleting records is what makes space there.
        for directory in directories_of(&outcomes).values() {
            broker.partitions.logs().checkpoint_log_start_offsets_in(directory).await;
        }
        let mut topics = Vec::with_capacity(outcomes.len());
        for (name, outcomes) in outcomes {
            let mut partitions = Vec::with_capacity(outcomes.len());
            for (index, outcome) in outcomes {
                partitions.push(finish(index, outcome).await);
            }
            // Kafka groups the outcomes of partitions by topics: without any there is no topic.
            if !partitions.is_empty() {
                let name = name.into();
                topics.push(DeleteRecordsTopicResult { name, partitions });
            }
        }
        let response = DeleteRecordsResponse { throttle_time_ms, topics };
        answer(&context, &response, throttle)
    }))
}

fn directories_of(outcomes: &Outcomes) -> BTreeMap<PathBuf, Arc<LogDirectory>> {
    let deletions = outcomes.values().flat_map(BTreeMap::values).flatten();
    let directories = deletions.map(|deletion| deletion.partition.log_directory());
    directories.map(|directory| (directory.path().to_owned(), directory)).collect_map()
}

/// Deletes here; followers learn of it from their fetches.
async fn begin(
    broker: &Broker,
    image: &MetadataImage,
    (topic, index): (&str, i32),
    offset: i64,
    timeout_ms: u64,
) -> Result<Deletion, ErrorCode> {
    let known = image.topics().by_name(topic);
    let known = known.filter(|topic| topic.partitions.contains_key(&index));
    let known = known.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    if topic_names::is_internal(topic) {
        return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
    }
    if topic == REMOTE_LOG_METADATA && image.configs().any_tiered_topic().is_some() {
        return Err(ErrorCode::POLICY_VIOLATION);
    }
    let partition =
        broker.partitions.find(TopicIdPartition { topic_id: known.id, partition: index })?;
    let offset = (offset != HIGH_WATERMARK).then_some(Offset(offset));
    let target = offset.unwrap_or_else(|| partition.high_watermark());
    let ack = partition.delete_records(offset, timeout_ms).await?;
    Ok(Deletion { low_watermark: partition.low_watermark()?, partition, target, ack })
}

async fn finish(
    partition_index: i32,
    outcome: Result<Deletion, ErrorCode>,
) -> DeleteRecordsPartitionResult {
    let (low_watermark, error_code) = match outcome {
        Ok(deletion) => match deletion.ack.wait().await {
            Ok(()) => {
                // Replicas that have come back since may have the records still, and the node may
                // no longer lead.
                let low_watermark = deletion.partition.low_watermark();
                let low_watermark = low_watermark.unwrap_or(deletion.low_watermark);
                (low_watermark.max(deletion.target).0, ErrorCode::NONE)
            }
            Err(error) => (deletion.low_watermark.0, error),
        },
        Err(error) => (NO_LOW_WATERMARK, error),
    };
    DeleteRecordsPartitionResult { partition_index, low_watermark, error_code }
}
