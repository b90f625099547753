//! DeleteShareGroupState (key 86), version 0: a group coordinator deletes the state of share
//! partitions (KIP-932).

use std::sync::Arc;

use coordinator::share_state::StateRequest;
use net::server::Handled;
use protocol::generated::delete_share_group_state_response::{DeleteStateResult, PartitionResult};
use protocol::generated::{DeleteShareGroupStateRequest, DeleteShareGroupStateResponse};

use super::share_state::execute_change;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: DeleteShareGroupStateRequest<'_> = call.decode()?;
    let convert = |_| StateRequest::Delete;
    Ok(execute_change!(
        broker,
        call,
        request,
        convert,
        DeleteShareGroupStateResponse,
        DeleteStateResult,
        PartitionResult
    ))
}
