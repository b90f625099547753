//! InitializeShareGroupState (key 83), version 0: a group coordinator creates or resets the
//! state of share partitions (KIP-932).

use std::sync::Arc;

use coordinator::share_state::StateRequest;
use net::server::Handled;
use protocol::generated::initialize_share_group_state_request::PartitionData;
use protocol::generated::initialize_share_group_state_response::{
    InitializeStateResult, PartitionResult,
};
use protocol::generated::{InitializeShareGroupStateRequest, InitializeShareGroupStateResponse};

use super::share_state::execute_change;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: InitializeShareGroupStateRequest<'_> = call.decode()?;
    let convert = |entry: &PartitionData| StateRequest::Initialize {
        state_epoch: entry.state_epoch,
        start_offset: entry.start_offset,
    };
    Ok(execute_change!(
        broker,
        call,
        request,
        convert,
        InitializeShareGroupStateResponse,
        InitializeStateResult,
        PartitionResult
    ))
}
