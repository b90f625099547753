//! Handles AlterPartition (key 56), versions 2 and 3, with which a partition leader changes the ISR
//! (KIP-497, KIP-704).
//!
//! The sender needs CLUSTER_ACTION on the cluster. From version 3, the request includes the broker
//! epoch of each ISR member (KIP-903). A request that changes nothing confirms a handover.

use super::check_cluster;
use crate::active::{Active, Decision};
use crate::handovers;
use crate::request::ControllerRequest;
use context::authorization::Operation;
use metadata::controller::{AlteredPartition, Outcome};
use protocol::ErrorCode;
use protocol::generated::alter_partition_response::{PartitionData, TopicData};
use protocol::generated::{AlterPartitionRequest, AlterPartitionResponse};

pub(super) fn decide(
    active: &mut Active,
    request: &ControllerRequest<'_>,
) -> Result<Decision, ErrorCode> {
    let asked: AlterPartitionRequest = request.decode()?;
    let outcome = check_cluster(request, Operation::ClusterAction).and_then(|()| {
        // As in Kafka, a request without topics succeeds without a check of the sender's broker
        // epoch.
        match asked.topics.is_empty() {
            true => Ok(Outcome { records: Vec::new(), response: Vec::new() }),
            false => active.controller().alter_partitions(&active.liveness, request.now, &asked),
        }
    });
    let (records, response) = match outcome {
        Ok(outcome) => (
            [outcome.records, handovers::confirm(active, &asked, request.now)].concat(),
            AlterPartitionResponse {
                topics: topics(&asked, outcome.response),
                ..AlterPartitionResponse::default()
            },
        ),
        Err(error) => (
            Vec::new(),
            AlterPartitionResponse { error_code: error.code, ..AlterPartitionResponse::default() },
        ),
    };
    Ok(Decision::divisible(records, request.encode(&response)?))
}

/// Groups the flat list of partition results by topic, in request order. A topic that the request
/// names twice appears twice.
fn topics(asked: &AlterPartitionRequest, altered: Vec<AlteredPartition>) -> Vec<TopicData> {
    let mut altered = altered.into_iter();
    let topics = asked.topics.iter().map(|topic| TopicData {
        topic_id: topic.topic_id,
        partitions: altered.by_ref().take(topic.partitions.len()).map(partition).collect(),
    });
    topics.collect()
}

fn partition(altered: AlteredPartition) -> PartitionData {
    let partition_index = altered.index;
    match altered.result {
        Ok(partition) => PartitionData {
            partition_index,
            error_code: ErrorCode::NONE,
            leader_id: partition.leader,
            leader_epoch: partition.leader_epoch,
            isr: partition.isr.clone(),
            leader_recovery_state: partition.leader_recovery_state.code(),
            partition_epoch: partition.partition_epoch,
        },
        Err(error_code) => {
            PartitionData { partition_index, error_code, ..PartitionData::default() }
        }
    }
}
