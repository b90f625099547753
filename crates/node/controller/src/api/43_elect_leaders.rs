//! Handles ElectLeaders (key 43), versions 0 to 2, which runs preferred or unclean leader elections
//! (KIP-183, KIP-460).
//!
//! - The client needs ALTER on the cluster.
//! - A request with a null partition list applies to all partitions. The response then omits the
//!   partitions that need no election.
//! - A preferred election waits until the leader has handed over. If the wait times out, the leader
//!   stays, and the partition gets PREFERRED_LEADER_NOT_AVAILABLE.
//! - An unclean election waits briefly for running brokers to report where their logs end, and
//!   elects the replica with the most complete log.
//! - Version 0 supports only preferred elections, and has no top-level error code.

use super::{check_cluster, code_and_message};
use crate::active::{Active, Decision};
use crate::handovers;
use crate::request::ControllerRequest;
use context::authorization::{Operation, Resource};
use metadata::VersionedRecord;
use metadata::controller::{
    ApiError, ElectionKind, ElectionResult, Outcome, RUNNING_REPLICA_WAIT_MS,
};
use protocol::ErrorCode;
use protocol::generated::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use protocol::generated::{ElectLeadersRequest, ElectLeadersResponse};
use std::collections::BTreeSet;
use tracing::warn;

const FIRST_WITH_ERROR: i16 = 1;
/// The number of refused elections in a response that get a message besides the error code.
const MESSAGE_COUNT_MAX: usize = 10_000;

pub(super) fn decide(
    active: &mut Active,
    request: &ControllerRequest<'_>,
) -> Result<Decision, ErrorCode> {
    let asked: ElectLeadersRequest<'_> = request.decode()?;
    if awaits_log_reports(active, request, &asked) {
        return Ok(Decision { is_deferred: true, ..Decision::answer_only(Vec::new()) });
    }
    if ElectionKind::from_code(asked.election_type) == Some(ElectionKind::Preferred) {
        let changes = |active: &Active| {
            let (controller, named) = (active.controller(), asked.topic_partitions.as_deref());
            let outcome =
                controller.elect_leaders(ElectionKind::Preferred, named, &active.log_reports);
            outcome.map_or(Vec::new(), |outcome| outcome.records)
        };
        if let Some(deferred) = handovers::defer(active, request, asked.timeout_ms, changes) {
            return Ok(deferred);
        }
    }
    let (records, error, results) = match elect(active, request, &asked) {
        Ok((records, results)) => (records, None, results),
        Err(error) => (Vec::new(), Some(error.clone()), refuse_each(&asked, &error)),
    };
    let error = error.filter(|_| request.version >= FIRST_WITH_ERROR);
    let response = request.encode(&ElectLeadersResponse {
        throttle_time_ms: 0,
        error_code: error.map_or(ErrorCode::NONE, |error| error.code),
        replica_election_results: results.into_iter().map(result).collect(),
    })?;
    Ok(Decision::divisible(records, response))
}

fn awaits_log_reports(
    active: &Active,
    request: &ControllerRequest<'_>,
    asked: &ElectLeadersRequest<'_>,
) -> bool {
    ElectionKind::from_code(asked.election_type) == Some(ElectionKind::Unclean)
        && !request.is_late((asked.timeout_ms / 2).min(RUNNING_REPLICA_WAIT_MS.into()))
        && request.authorize_silently(Operation::Alter, Resource::Cluster)
        && active.controller().awaits_log_reports(&active.log_reports)
}

fn elect(
    active: &Active,
    request: &ControllerRequest<'_>,
    asked: &ElectLeadersRequest<'_>,
) -> Result<(Vec<VersionedRecord>, Vec<ElectionResult>), ApiError> {
    check_cluster(request, Operation::Alter)?;
    let named = asked.topic_partitions.as_deref();
    if named.is_some_and(<[_]>::is_empty) {
        return Ok((Vec::new(), Vec::new()));
    }
    if request.is_late(asked.timeout_ms) {
        return Err(ApiError::bare(ErrorCode::REQUEST_TIMED_OUT));
    }
    let kind = ElectionKind::from_code(asked.election_type).ok_or_else(|| {
        let message = format!("Unknown election type {}", asked.election_type);
        ApiError::invalid(message)
    })?;
    let mut outcome = active.controller().elect_leaders(kind, named, &active.log_reports)?;
    match kind {
        ElectionKind::Unclean => outcome.response.iter().for_each(log_unclean_election),
        ElectionKind::Preferred => refuse_unconfirmed(active, request, &mut outcome),
    }
    Ok((outcome.records, outcome.response))
}

/// Takes back the preferred elections whose leaders have not handed over in time.
fn refuse_unconfirmed(
    active: &Active,
    request: &ControllerRequest<'_>,
    outcome: &mut Outcome<Vec<ElectionResult>>,
) {
    let (image, mut refused) = (active.image(), BTreeSet::new());
    outcome.records.retain(|record| {
        let awaited = active.handovers.awaited(image, record, request.now.monotonic_ms);
        refused.extend(awaited);
        awaited.is_none()
    });
    let message = "The followers have not caught up with the leader in time, so the election \
                   could lose records that were written with acks=1. Try again.";
    let mut position = 0;
    for ElectionResult { topic, partitions } in &mut outcome.response {
        let topic_id = image.topics().by_name(topic).map(|topic| topic.id);
        for (index, result) in partitions {
            if topic_id.is_some_and(|id| refused.contains(&(id, *index))) {
                let message = (position < MESSAGE_COUNT_MAX).then(|| message.to_owned());
                *result =
                    Err(ApiError { code: ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE, message });
                position += 1;
            }
        }
    }
}

fn log_unclean_election(ElectionResult { topic, partitions }: &ElectionResult) {
    let elected = partitions.iter().filter(|(_, result)| result.is_ok());
    let indexes: Vec<i32> = elected.map(|(index, _)| *index).collect();
    if !indexes.is_empty() {
        warn!("a requested unclean election chooses leaders for partitions {indexes:?} of {topic}");
    }
}

fn refuse_each(asked: &ElectLeadersRequest<'_>, error: &ApiError) -> Vec<ElectionResult> {
    let topics = asked.topic_partitions.iter().flatten();
    topics
        .map(|topic| ElectionResult {
            topic: topic.topic.to_string(),
            partitions: topic.partitions.iter().map(|index| (*index, Err(error.clone()))).collect(),
        })
        .collect()
}

fn result(topic: ElectionResult) -> ReplicaElectionResult<'static> {
    let partitions = topic.partitions.into_iter().map(|(partition_id, elected)| {
        let (error_code, error_message) = code_and_message(elected.err());
        PartitionResult { partition_id, error_code, error_message }
    });
    ReplicaElectionResult { topic: topic.topic.into(), partition_result: partitions.collect() }
}
