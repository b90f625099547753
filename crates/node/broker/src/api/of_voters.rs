//! The requests of controllers to each other: Vote (key 52, versions 0 to 2), BeginQuorumEpoch (53)
//! and EndQuorumEpoch (54, both 0 and 1), and UpdateRaftVoter (82, version 0).
//!
//! - CLUSTER_ACTION on the cluster.
//! - A node of another cluster is INCONSISTENT_CLUSTER_ID; one that names none is believed.
//! - What is answered is durable.
//!
//! Not the job of this module: the answers; the quorum gives them (KIP-595, 853, 996).

use crate::api::{Call, Unanswerable};
use crate::node_context::ControllerNode;
use net::server::Handled;
use protocol::generated::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest,
    EndQuorumEpochResponse, UpdateRaftVoterRequest, UpdateRaftVoterResponse, VoteRequest,
    VoteResponse,
};
use quorum::Via;
use std::sync::Arc;

/// Defines a handler for each row: its name, the request, the response, and who answers.
macro_rules! of_voters {
    ($($handler:ident: $request:ty => $response:ident, $answer:ident;)*) => {$(
        pub(super) async fn $handler(
            node: Arc<ControllerNode>,
            call: Call,
        ) -> Result<Handled, Unanswerable> {
            let request = call.decode::<$request>()?;
            let cluster_id = request.cluster_id.as_deref();
            if let Err(error_code) = node.check_node(&call.context, cluster_id) {
                return call.answer(&$response { error_code, ..$response::default() });
            }
            call.answer(&node.quorum.$answer(&request, Via::of(&call.context)).await)
        }
    )*};
}

of_voters! {
    vote: VoteRequest<'_> => VoteResponse, vote;
    begin_quorum_epoch: BeginQuorumEpochRequest<'_> => BeginQuorumEpochResponse, begin_epoch;
    end_quorum_epoch: EndQuorumEpochRequest<'_> => EndQuorumEpochResponse, end_epoch;
    update_raft_voter: UpdateRaftVoterRequest<'_> => UpdateRaftVoterResponse, update_voter;
}
