//! Keeps a leadership change from duplicating the batches of producers that are not idempotent.
//!
//! Such a producer retries after NOT_LEADER_OR_FOLLOWER, although the next leader may have the
//! batch. Klamm replaces a silent leader seconds before Kafka would, and pipelining leaves more
//! batches unacknowledged. So the former leader first waits for the outcome, and acknowledges a
//! batch that its successor has committed. It learns the outcome as a follower, or by asking if
//! it was reassigned or has abdicated.

use crate::broker::Broker;
use context::broker_peers::debugging_fetch;
use partitions::replication::fetch_result;
use protocol::generated::FetchResponse;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::ids::BrokerId;
use protocol::mutant;
use replica::{AppendInDoubt, AppendOutcome};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use storage::directories::TopicIdPartition;
use tokio::select;
use tokio::time::Instant;

/// Kafka's broker session timeout of 9 s, and time to reach the next leader.
const TIMEOUT_MAX: Duration = Duration::from_secs(12);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const BACKOFF: Duration = Duration::from_millis(20);

/// Whether the append turns out to be committed within the timeout of its request.
pub(super) async fn is_committed(
    broker: Arc<Broker>,
    id: TopicIdPartition,
    append: AppendInDoubt,
    received_at: Instant,
    timeout: Duration,
) -> bool {
    mutant!(early_failovers_duplicate_batches { return false });
    select! {
        biased;
        outcome = outcome_of(&broker, id, append) => outcome == AppendOutcome::Committed,
        () = broker.environment.timers.sleep_until(received_at + timeout.min(TIMEOUT_MAX)) => false,
    }
}

async fn outcome_of(broker: &Broker, id: TopicIdPartition, append: AppendInDoubt) -> AppendOutcome {
    let mut outcome = match broker.partitions.find(id) {
        Ok(partition) => partition.outcome_of(append).await,
        Err(_) => AppendOutcome::Unknown,
    };
    mutant!(removed_leaders_duplicate_batches { return outcome });
    if outcome == AppendOutcome::Unknown {
        outcome = ask_successors(broker, id, append).await;
    }
    while outcome == AppendOutcome::Pending {
        broker.environment.timers.sleep(BACKOFF).await;
        outcome = ask_successors(broker, id, append).await;
    }
    outcome
}

/// Asks the next leader. The metadata may be on the disk that has cost the leadership, so if they
/// name none, all other replicas are asked until one has the records.
async fn ask_successors(
    broker: &Broker,
    id: TopicIdPartition,
    append: AppendInDoubt,
) -> AppendOutcome {
    if broker.is_stopping.load(Ordering::Relaxed) {
        return AppendOutcome::Unknown;
    }
    let (published, local) = (broker.metadata.current(), broker.identity.node_id);
    let (topics, cluster) = (published.image.topics(), published.image.cluster());
    let Some((topic, partition)) =
        topics.by_id(id.topic_id).zip(topics.partition(id.topic_id, id.partition))
    else {
        return AppendOutcome::Unknown;
    };
    let request = |version| {
        let partitions = vec![FetchPartition {
            partition: id.partition,
            fetch_offset: append.last_offset.next().0,
            last_fetched_epoch: append.leader_epoch.0,
            ..FetchPartition::default()
        }];
        let topic = FetchTopic { topic: (&*topic.name).into(), topic_id: id.topic_id, partitions };
        debugging_fetch(topic, version)
    };
    let is_successor = |id: &i32| {
        *id != local && cluster.is_alive(*id) && [local, *id].contains(&partition.leader)
    };
    for successor in partition.replicas.iter().copied().filter(is_successor) {
        let response = broker.successors.ask(BrokerId(successor), REQUEST_TIMEOUT, request).await;
        let response: Option<FetchResponse<'_>> = response.iter().find_map(|it| it.decode().ok());
        let data = response.as_ref().and_then(|it| it.responses.first()?.partitions.first());
        if let Some(outcome @ (AppendOutcome::Committed | AppendOutcome::Pending)) =
            data.map(|data| append.outcome_by(fetch_result(data)))
        {
            return outcome;
        }
    }
    AppendOutcome::Unknown
}
