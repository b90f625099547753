//! Handles AlterPartitionReassignments (key 45), versions 0 and 1, which starts or cancels the
//! reassignment of partitions to other replicas (KIP-455).
//!
//! - The client needs ALTER on the cluster.
//! - From version 1, a request can forbid changes of the replication factor (KIP-860).
//! - A request that removes a leader immediately first waits for the leader to hand over. If the
//!   wait times out, the request is executed anyway, so that a faulty leader can be removed.

use super::{check_cluster, code_and_message};
use crate::active::{Active, Decision};
use crate::handovers;
use crate::request::ControllerRequest;
use context::authorization::Operation;
use metadata::VersionedRecord;
use metadata::controller::{ApiError, ReassignmentResult};
use protocol::ErrorCode;
use protocol::generated::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use protocol::generated::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
};
use tracing::warn;

pub(super) fn decide(
    active: &mut Active,
    request: &ControllerRequest<'_>,
) -> Result<Decision, ErrorCode> {
    let asked: AlterPartitionReassignmentsRequest<'_> = request.decode()?;
    let changes = |active: &Active| {
        let controller = active.controller().with_damage_reports(&active.damage_reports);
        controller.alter_partition_reassignments(&asked).map_or(Vec::new(), |it| it.records)
    };
    if let Some(deferred) = handovers::defer(active, request, asked.timeout_ms, changes) {
        return Ok(deferred);
    }
    let mut response = AlterPartitionReassignmentsResponse::default();
    let (records, results) = match alter(active, request, &asked) {
        Ok((records, results)) => {
            if !asked.topics.is_empty() {
                let allows = asked.allow_replication_factor_change;
                response.allow_replication_factor_change = allows;
                response.error_message = None;
            }
            (records, results)
        }
        Err(error) => {
            let results = refuse_each(&asked, &error);
            (response.error_code, response.error_message) = code_and_message(Some(error));
            (Vec::new(), results)
        }
    };
    response.responses = results.into_iter().map(result).collect();
    let response = request.encode(&response)?;
    Ok(Decision::new(records, response))
}

fn alter(
    active: &Active,
    request: &ControllerRequest<'_>,
    asked: &AlterPartitionReassignmentsRequest<'_>,
) -> Result<(Vec<VersionedRecord>, Vec<ReassignmentResult>), ApiError> {
    check_cluster(request, Operation::Alter)?;
    if !asked.topics.is_empty() && request.is_late(asked.timeout_ms) {
        return Err(ApiError::bare(ErrorCode::REQUEST_TIMED_OUT));
    }
    let controller = active.controller().with_damage_reports(&active.damage_reports);
    let outcome = controller.alter_partition_reassignments(asked)?;
    let (image, now_ms) = (active.image(), request.now.monotonic_ms);
    let awaited =
        outcome.records.iter().filter_map(|it| active.handovers.awaited(image, it, now_ms));
    if let count @ 1.. = awaited.count() {
        warn!(
            "a reassignment replaces the leaders of {count} partitions whose followers have not \
             caught up in time; the latest records that were written with acks=1 may be lost"
        );
    }
    Ok((outcome.records, outcome.response))
}

fn refuse_each(
    asked: &AlterPartitionReassignmentsRequest<'_>,
    error: &ApiError,
) -> Vec<ReassignmentResult> {
    let topics = asked.topics.iter();
    topics
        .map(|topic| ReassignmentResult {
            topic: topic.name.to_string(),
            partitions: topic
                .partitions
                .iter()
                .map(|partition| (partition.partition_index, Err(error.clone())))
                .collect(),
        })
        .collect()
}

fn result(topic: ReassignmentResult) -> ReassignableTopicResponse<'static> {
    let partitions = topic.partitions.into_iter();
    let partitions = partitions.map(|(partition_index, altered)| {
        let (error_code, error_message) = code_and_message(altered.err());
        ReassignablePartitionResponse { partition_index, error_code, error_message }
    });
    ReassignableTopicResponse { name: topic.topic.into(), partitions: partitions.collect() }
}
