//! ListPartitionReassignments (key 46), version 0: partitions on their way to other replicas
//! (KIP-455).
//!
//! DESCRIBE on the cluster. The active controller answers. If there is none, a broker does, by its
//! own metadata: nothing changes then.
//!
//! Departure from Kafka: there the request waits for a controller, and `kafka-topics --describe`
//! fails after a minute, when one most wants to know which partitions have leaders.

use super::ListenerKind;
use super::forwarding::forward;
use crate::api::{Call, Unanswerable};
use crate::node_context::NodeContext;
use context::authorisation::{Operation, Resource};
use controller::list_reassignments;
use metadata::controller::{ApiError, OngoingReassignment};
use net::server::Handled;
use protocol::ErrorCode;
use protocol::generated::{ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse};
use std::sync::Arc;
use std::time::Duration;

/// The longest wait for a controller. Another one has taken over by then, if there is one.
const ACTIVE_WITHIN: Duration = Duration::from_secs(3);

pub(super) async fn handle(node: Arc<NodeContext>, call: Call) -> Result<Handled, Unanswerable> {
    let asked: ListPartitionReassignmentsRequest<'_> = call.decode()?;
    let refusal = |error_code| ListPartitionReassignmentsResponse {
        error_code,
        error_message: None,
        ..ListPartitionReassignmentsResponse::default()
    };
    let answered = forward(&node, &call, refusal);
    if call.listener == ListenerKind::Controller {
        return answered.await;
    }
    let late = node.environment.timers.sleep(ACTIVE_WITHIN);
    tokio::select! {
        biased;
        answered = answered => return answered,
        () = late => {}
    }
    let allowed = match node.authorise(&call.context, Operation::Describe, Resource::Cluster) {
        true => Ok(()),
        false => Err(ApiError::bare(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)),
    };
    let published = node.metadata.current();
    let find = || OngoingReassignment::find(&published.image, asked.topics.as_deref());
    let response = list_reassignments(&asked, allowed, find);
    let throttle_time_ms = call.throttle_time_ms();
    call.answer(&ListPartitionReassignmentsResponse { throttle_time_ms, ..response })
}
