//! DeleteShareGroupState (key 86), version 0: a group coordinator deletes the state of share
//! partitions (KIP-932).

use std::sync::Arc;

use coordinator::share_state::StateRequest;
use net::server::Handled;
use protocol::generated::delete_share_group_state_response::{DeleteStateResult, PartitionResult};
use protocol::generated::{DeleteShareGroupStateRequest, DeleteShareGroupStateResponse};

use super::share_groups::message_of;
use super::share_state::execute;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: DeleteShareGroupStateRequest<'_> = call.decode()?;
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| (it.partition, StateRequest::Delete));
        (topic.topic_id, partitions.collect())
    });
    Ok(execute(
        &broker,
        &call,
        (&request.group_id, topics.collect()),
        |partition, error_code, _| PartitionResult {
            partition,
            error_code,
            error_message: message_of(error_code),
        },
        |topics| {
            let results = topics
                .into_iter()
                .map(|(topic_id, partitions)| DeleteStateResult { topic_id, partitions });
            DeleteShareGroupStateResponse { results: results.collect() }
        },
    ))
}
