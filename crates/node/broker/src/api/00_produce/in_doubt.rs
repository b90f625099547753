//! Keeps a leader change from duplicating the batches of producers that are not idempotent.
//!
//! Such a producer retries after NOT_LEADER_OR_FOLLOWER, although the next leader may already have
//! the batch. Duplicates would be more common than in Kafka, because Klamm replaces a silent leader
//! seconds earlier, and because pipelining leaves more batches unacknowledged. So the former leader
//! waits for the batch's outcome before it responds, and acknowledges a batch that the next leader
//! has committed. The former leader normally learns the outcome as a follower. If its replica was
//! reassigned, if it is stopping, or if it has abdicated (given up the leadership, for example
//! because of a stalled disk), it sends Fetch requests to the next leader instead.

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

/// The longest wait for a batch's outcome. The limit covers Kafka's broker session timeout of 9 s,
/// plus the time to reach the next leader.
const TIMEOUT_MAX: Duration = Duration::from_secs(12);
/// The longest wait on a stopping broker. The next leader may be unable to commit anything until
/// this broker is back.
const TIMEOUT_WHILE_STOPPING: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const BACKOFF: Duration = Duration::from_millis(20);

/// Waits to learn whether a batch that this broker appended as the former leader was committed.
/// Returns false if the batch was not committed, or if its outcome cannot be determined within the
/// request's timeout and `TIMEOUT_MAX`.
pub(super) async fn is_committed(
    broker: Arc<Broker>,
    id: TopicIdPartition,
    append: AppendInDoubt,
    received_at: Instant,
    timeout: Duration,
) -> bool {
    mutant!(early_failovers_duplicate_batches { return false });
    let mut deadline = received_at + timeout.min(TIMEOUT_MAX);
    if broker.is_stopping.load(Ordering::Relaxed) {
        deadline = deadline.min(Instant::now() + TIMEOUT_WHILE_STOPPING);
    }
    select! {
        biased;
        outcome = outcome_of(&broker, id, append) => outcome == AppendOutcome::Committed,
        () = broker.environment.timers.sleep_until(deadline) => false,
    }
}

async fn outcome_of(broker: &Broker, id: TopicIdPartition, append: AppendInDoubt) -> AppendOutcome {
    let mut outcome = match broker.partitions.find(id) {
        Ok(partition) => partition.outcome_of(append).await,
        Err(_) => AppendOutcome::Unknown,
    };
    mutant!(removed_leaders_duplicate_batches { return outcome });
    mutant!(shutdowns_interrupt_pipelines { return outcome });
    if outcome == AppendOutcome::Unknown {
        outcome = ask_successors(broker, id, append).await;
    }
    while outcome == AppendOutcome::Pending {
        broker.environment.timers.sleep(BACKOFF).await;
        outcome = ask_successors(broker, id, append).await;
    }
    outcome
}

/// Sends a Fetch request to the partition's next leader to learn whether the append was committed.
/// The local metadata may be stale, because it may be on the stalled disk that cost this broker the
/// leadership. So if the metadata still names this broker as the leader, the function tries the
/// other live replicas in turn. Returns `Unknown` unless a response shows that the append is
/// committed or may still be committed.
async fn ask_successors(
    broker: &Broker,
    id: TopicIdPartition,
    append: AppendInDoubt,
) -> AppendOutcome {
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
