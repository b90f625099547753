//! WriteShareGroupState (key 85), versions 0 and 1: a leader stores changes of share
//! partitions (KIP-932).

use std::sync::Arc;

use coordinator::share_state::{StateRequest, StateUpdate};
use net::server::Handled;
use protocol::generated::write_share_group_state_response::{PartitionResult, WriteStateResult};
use protocol::generated::{WriteShareGroupStateRequest, WriteShareGroupStateResponse};

use super::share_groups::message_of;
use super::share_state::execute;
use crate::api::{Call, Unanswerable};
use crate::broker::Broker;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: WriteShareGroupStateRequest<'_> = call.decode()?;
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| {
            (
                it.partition,
                StateRequest::Write(StateUpdate {
                    state_epoch: it.state_epoch,
                    leader_epoch: it.leader_epoch,
                    start_offset: it.start_offset,
                    delivery_complete_count: it.delivery_complete_count,
                    batches: it.state_batches.iter().map(Into::into).collect(),
                    lineage: it.lineage.iter().map(Into::into).collect(),
                }),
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
                .map(|(topic_id, partitions)| WriteStateResult { topic_id, partitions });
            WriteShareGroupStateResponse { results: results.collect() }
        },
    ))
}
