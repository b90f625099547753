//! Requests for the share coordinator of another broker as messages (keys 83 to 87).

use std::sync::Arc;
use std::time::Duration;

use coordinator::GroupId;
use coordinator::share_state::{ShareState, StateRequest, StateResult};
use protocol::generated::{
    DeleteShareGroupStateRequest, InitializeShareGroupStateRequest, ReadShareGroupStateRequest,
    ReadShareGroupStateSummaryRequest, WriteShareGroupStateRequest,
    delete_share_group_state_request as delete, initialize_share_group_state_request as initialize,
    read_share_group_state_request as read, read_share_group_state_response,
    read_share_group_state_summary_request as summarize, read_share_group_state_summary_response,
    write_share_group_state_request as write,
};
use protocol::ids::BrokerId;
use protocol::{ErrorCode, Uuid};

use context::broker_peers::BrokerPeers;

/// Longer than the default write timeout of a coordinator.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Requests of one kind, ordered by topic id and partition.
pub(super) type Requests<'a> = Vec<((Uuid, i32), &'a StateRequest)>;
type Results = Vec<((Uuid, i32), StateResult)>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Initialize,
    Read,
    Write,
    Delete,
    Summarize,
}

impl Kind {
    pub(super) const fn of(request: &StateRequest) -> Self {
        match request {
            StateRequest::Initialize { .. } => Self::Initialize,
            StateRequest::Read { .. } => Self::Read,
            StateRequest::Write(_) => Self::Write,
            StateRequest::Delete => Self::Delete,
            StateRequest::Summarize => Self::Summarize,
        }
    }
}

/// Sends one message, and returns the results; none if there is no response.
pub(super) async fn exchange(
    peers: &BrokerPeers,
    broker: BrokerId,
    group: &GroupId,
    kind: Kind,
    requests: &Requests<'_>,
) -> Option<Results> {
    // The five messages have the same shape in different types.
    macro_rules! exchange {
        ($message:ident, $topic:path, $to_entry:expr, $to_state:expr) => {{
            let topics = requests.chunk_by(|(one, _), (other, _)| one.0 == other.0).map(|chunk| {
                let entries = chunk.iter().filter_map(|((_, index), it)| $to_entry(*index, it));
                $topic { topic_id: chunk[0].0.0, partitions: entries.collect() }
            });
            let message = $message { group_id: group.as_str().into(), topics: topics.collect() };
            let response = peers.ask(broker, TIMEOUT, |_| message).await.ok()?;
            let mut results = Results::new();
            for topic in response.decode().ok()?.results {
                results.extend(topic.partitions.iter().map(|it| {
                    let result = match it.error_code {
                        ErrorCode::NONE => Ok(Arc::new($to_state(it))),
                        error_code => Err(error_code),
                    };
                    ((topic.topic_id, it.partition), result)
                }));
            }
            Some(results)
        }};
    }
    match kind {
        Kind::Initialize => {
            exchange!(
                InitializeShareGroupStateRequest,
                initialize::InitializeStateData,
                initialize_entry,
                no_state
            )
        }
        Kind::Read => {
            exchange!(ReadShareGroupStateRequest, read::ReadStateData, read_entry, read_state)
        }
        Kind::Write => {
            exchange!(WriteShareGroupStateRequest, write::WriteStateData, write_entry, no_state)
        }
        Kind::Delete => {
            exchange!(DeleteShareGroupStateRequest, delete::DeleteStateData, delete_entry, no_state)
        }
        Kind::Summarize => {
            exchange!(
                ReadShareGroupStateSummaryRequest,
                summarize::ReadStateSummaryData,
                summary_entry,
                summary_state
            )
        }
    }
}

const fn initialize_entry(
    partition: i32,
    request: &StateRequest,
) -> Option<initialize::PartitionData> {
    let StateRequest::Initialize { state_epoch, start_offset } = *request else { return None };
    Some(initialize::PartitionData { partition, state_epoch, start_offset })
}

const fn read_entry(partition: i32, request: &StateRequest) -> Option<read::PartitionData> {
    let StateRequest::Read { leader_epoch } = *request else { return None };
    Some(read::PartitionData { partition, leader_epoch })
}

fn write_entry(partition: i32, request: &StateRequest) -> Option<write::PartitionData> {
    let StateRequest::Write(update) = request else { return None };
    Some(write::PartitionData {
        partition,
        state_epoch: update.state_epoch,
        leader_epoch: update.leader_epoch,
        start_offset: update.start_offset,
        delivery_complete_count: update.delivery_complete_count,
        state_batches: update.batches.iter().map(Into::into).collect(),
        lineage: update.lineage.iter().map(Into::into).collect(),
    })
}

const fn delete_entry(partition: i32, _: &StateRequest) -> Option<delete::PartitionData> {
    Some(delete::PartitionData { partition })
}

const fn summary_entry(partition: i32, _: &StateRequest) -> Option<summarize::PartitionData> {
    Some(summarize::PartitionData { partition, leader_epoch: -1 })
}

fn no_state<T>(_: &T) -> ShareState {
    ShareState::default()
}

fn read_state(result: &read_share_group_state_response::PartitionResult<'_>) -> ShareState {
    ShareState {
        state_epoch: result.state_epoch,
        start_offset: result.start_offset,
        batches: result.state_batches.iter().map(Into::into).collect(),
        lineage: result.lineage.iter().map(Into::into).collect(),
        ..ShareState::default()
    }
}

fn summary_state(
    result: &read_share_group_state_summary_response::PartitionResult<'_>,
) -> ShareState {
    ShareState {
        state_epoch: result.state_epoch,
        leader_epoch: result.leader_epoch,
        start_offset: result.start_offset,
        delivery_complete_count: result.delivery_complete_count,
        ..ShareState::default()
    }
}
