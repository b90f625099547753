//! APIs that a node passes on to the active controller as they are, and answers with an error code
//! alone when it cannot reach one. `controller::api` has a file for each.
//!
//! Not the job of this module: APIs whose error has to be given for each part of a request; they
//! have files of their own.

use super::forwarding::forward;
use crate::api::{Call, Unanswerable};
use crate::node_context::NodeContext;
use context::authorisation::{Operation, Resource};
use net::server::Handled;
use protocol::ErrorCode;
use protocol::generated::{
    AddRaftVoterRequest, AddRaftVoterResponse, AllocateProducerIdsRequest,
    AllocateProducerIdsResponse, AlterPartitionRequest, AlterPartitionResponse,
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, BrokerHeartbeatRequest,
    BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    ControllerRegistrationRequest, ControllerRegistrationResponse, DescribeQuorumRequest,
    DescribeQuorumResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UnregisterBrokerRequest, UnregisterBrokerResponse, UnregisterControllerRequest,
    UnregisterControllerResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
};
use std::sync::Arc;

/// Defines a handler for each row: its name, the request, and the response with those fields that
/// differ from their defaults when there is an error.
macro_rules! forwarded {
    ($($handler:ident: $request:ty => $response:ident { $($field:ident: $value:expr)? };)*) => {$(
        pub(super) async fn $handler(
            node: Arc<NodeContext>,
            call: Call,
        ) -> Result<Handled, Unanswerable> {
            // A request that cannot be read closes the connection, here as at the controller.
            call.decode::<$request>()?;
            let refusal = |error_code| $response {
                error_code,
                $($field: $value,)?
                ..$response::default()
            };
            // Only nodes send requests that are not forwardable. They are checked here too, so that
            // no client reaches the controller's priority queue.
            if !call.context.api_key.is_forwardable()
                && !node.authorise(&call.context, Operation::ClusterAction, Resource::Cluster)
            {
                return call.answer(&refusal(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
            }
            forward(&node, &call, refusal).await
        }
    )*};
}

// Requests of clients.
forwarded! {
    describe_quorum: DescribeQuorumRequest<'_> => DescribeQuorumResponse {};
    update_features: UpdateFeaturesRequest<'_> => UpdateFeaturesResponse { error_message: None };
    unregister_broker: UnregisterBrokerRequest => UnregisterBrokerResponse { error_message: None };
    add_raft_voter: AddRaftVoterRequest<'_> => AddRaftVoterResponse { error_message: None };
    remove_raft_voter: RemoveRaftVoterRequest<'_>
        => RemoveRaftVoterResponse { error_message: None };
    unregister_controller: UnregisterControllerRequest
        => UnregisterControllerResponse { error_message: None };
}

// Requests of brokers and controllers.
forwarded! {
    alter_partition: AlterPartitionRequest => AlterPartitionResponse {};
    broker_registration: BrokerRegistrationRequest<'_> => BrokerRegistrationResponse {};
    broker_heartbeat: BrokerHeartbeatRequest => BrokerHeartbeatResponse {};
    allocate_producer_ids: AllocateProducerIdsRequest => AllocateProducerIdsResponse {};
    controller_registration: ControllerRegistrationRequest<'_> => ControllerRegistrationResponse {};
    assign_replicas_to_dirs: AssignReplicasToDirsRequest => AssignReplicasToDirsResponse {};
}
