//! InitializeShareGroupState (key 83), version 0: a group coordinator creates or resets the
//! state of share partitions (KIP-932).

use std::sync::Arc;

use coordinator::share_state::StateRequest;
use net::server::Handled;
use protocol::generated::initialize_share_group_state_response::{
    InitializeStateResult, PartitionResult,
};
use protocol::generated::{InitializeShareGroupStateRequest, InitializeShareGroupStateResponse};

use super::share_groups::message_of;
use super::share_state::execute;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: InitializeShareGroupStateRequest<'_> = call.decode()?;
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| {
            (
                it.partition,
                StateRequest::Initialize {
                    state_epoch: it.state_epoch,
                    start_offset: it.start_offset,
                },
            )
        });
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
                .map(|(topic_id, partitions)| InitializeStateResult { topic_id, partitions });
            InitializeShareGroupStateResponse { results: results.collect() }
        },
    ))
}
