//! AddPartitionsToTxn (key 24), versions 0 to 5: partitions join a transaction, or are checked to
//! belong to it.
//!
//! - Up to version 3 a client asks for one transaction, and needs WRITE on its transactional id and
//!   on the topics. If one partition is refused, the others are OPERATION_NOT_ATTEMPTED.
//! - From version 4 on brokers ask, with CLUSTER_ACTION, for many transactions at once: for clients
//!   that leave it to them, and to check what the others send (KIP-890). Partitions that do not
//!   belong to the transaction are TRANSACTION_ABORTABLE then.

use super::transactional::{
    NEW_CLIENTS, OLD_CLIENTS, TIMEOUT_MS, ask_within, check_connection, check_id, check_partition,
    error_of, known_to_clients, producer,
};
use crate::api::{Call, Unanswerable, answer, later};
use crate::broker::Broker;
use context::authorisation::{Operation, Resource};
use coordinator::TopicName;
use coordinator::transactions::{Producer, TransactionOperation, TransactionPartition};
use net::server::Handled;
use protocol::generated::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use protocol::generated::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use protocol::generated::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};
use protocol::{Collect, ErrorCode};
use std::collections::BTreeMap;
use std::sync::Arc;

const FIRST_OF_BROKERS: i16 = 4;
const FIRST_WITH_FENCED: i16 = 2;

/// The longest wait for a busy transactional id in a request of a broker. The other producers of
/// that broker wait in the same request or behind it, so this covers only markers that take the
/// usual millisecond or two; the broker retries after CONCURRENT_TRANSACTIONS.
const BATCH_TIMEOUT_MS: u64 = 10;

/// The outcome for each partition of a transaction, by topic.
type Outcomes = BTreeMap<TopicName, BTreeMap<i32, ErrorCode>>;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: AddPartitionsToTxnRequest<'_> = call.decode()?;
    let (version, throttle_time_ms) = (call.context.api_version, call.throttle_time_ms());
    if version < FIRST_OF_BROKERS {
        let asked = AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id.clone(),
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            verify_only: false,
            topics: request.v3_and_below_topics.clone(),
        };
        let outcomes = match check_id(&broker, &call, &asked.transactional_id) {
            Ok(()) => {
                let producer = producer(asked.producer_id, asked.producer_epoch);
                let connections = &broker.transactions.connections;
                check_connection(&broker, connections, &call, &asked.transactional_id, producer)?;
                Ok(join(&broker, &call, &asked))
            }
            Err(error_code) => Err(all(&asked.topics, error_code)),
        };
        return Ok(later(async move {
            let mut outcomes = match outcomes {
                Ok(joining) => joining.await,
                Err(refused) => refused,
            };
            for (.., error_code) in each(&mut outcomes) {
                *error_code = known_to_clients(*error_code, version, FIRST_WITH_FENCED);
            }
            let response = AddPartitionsToTxnResponse {
                throttle_time_ms,
                results_by_topic_v3_and_below: to_results(outcomes),
                ..AddPartitionsToTxnResponse::default()
            };
            answer(&call.context, &response, call.throttle)
        }));
    }
    if !broker.authorise(&call.context, Operation::ClusterAction, Resource::Cluster) {
        return call.answer(&AddPartitionsToTxnResponse {
            throttle_time_ms,
            error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
            ..AddPartitionsToTxnResponse::default()
        });
    }
    // All of them reach their coordinators before the first is awaited.
    let coming: Vec<_> = request
        .transactions
        .iter()
        .map(|asked| (asked.transactional_id.to_string(), join(&broker, &call, asked)))
        .collect();
    Ok(later(async move {
        let mut results = Vec::with_capacity(coming.len());
        for (transactional_id, outcomes) in coming {
            results.push(AddPartitionsToTxnResult {
                transactional_id: transactional_id.into(),
                topic_results: to_results(outcomes.await),
            });
        }
        let response = AddPartitionsToTxnResponse {
            throttle_time_ms,
            results_by_transaction: results,
            ..AddPartitionsToTxnResponse::default()
        };
        answer(&call.context, &response, call.throttle)
    }))
}

/// Adds partitions to a transaction, or checks that they belong to it.
fn join(
    broker: &Broker,
    call: &Call,
    asked: &AddPartitionsToTxnTransaction<'_>,
) -> impl Future<Output = Outcomes> + Send + use<> {
    let is_of_client = call.context.api_version < FIRST_OF_BROKERS;
    let image = &broker.metadata.current().image;
    let id = &*asked.transactional_id;
    let mut outcomes = all(&asked.topics, ErrorCode::NONE);
    for (topic, partition, outcome) in each(&mut outcomes) {
        let checked =
            check_partition(broker, call, image, is_of_client, (topic.as_str(), partition));
        *outcome = checked.err().unwrap_or(ErrorCode::NONE);
        if id.is_empty() {
            *outcome = ErrorCode::INVALID_REQUEST;
        }
    }
    let is_refused = each(&mut outcomes).any(|(.., outcome)| *outcome != ErrorCode::NONE);
    let producer = producer(asked.producer_id, asked.producer_epoch);
    let coming = (!is_refused).then(|| {
        if asked.verify_only {
            return Coming::Verified(Box::pin(verify(broker, id, producer, outcomes.clone())));
        }
        let (client_version, max_wait_ms) =
            if is_of_client { (OLD_CLIENTS, TIMEOUT_MS) } else { (NEW_CLIENTS, BATCH_TIMEOUT_MS) };
        let partitions = each(&mut outcomes)
            .map(|(topic, partition, _)| TransactionPartition { topic: topic.clone(), partition })
            .collect_set();
        let operation =
            TransactionOperation::AddPartitions { producer, partitions, client_version };
        Coming::Added(Box::pin(ask_within(broker, id, operation, max_wait_ms)))
    });
    async move {
        let error_code = match coming {
            Some(Coming::Verified(verified)) => match verified.await {
                Ok(verified) => return verified,
                Err(error_code) => error_code,
            },
            Some(Coming::Added(added)) => added.await.map_or_else(error_of, |_| ErrorCode::NONE),
            None => ErrorCode::OPERATION_NOT_ATTEMPTED,
        };
        for (.., outcome) in each(&mut outcomes) {
            if *outcome == ErrorCode::NONE {
                *outcome = error_code;
            }
        }
        outcomes
    }
}

/// The pending response of the coordinator.
enum Coming<V, A> {
    Verified(V),
    Added(A),
}

fn verify(
    broker: &Broker,
    transactional_id: &str,
    producer: Producer,
    mut outcomes: Outcomes,
) -> impl Future<Output = Result<Outcomes, ErrorCode>> + Send + use<> {
    let partition = broker.transactions.partition_for(transactional_id);
    let id = transactional_id.to_owned();
    broker.transactions.look(partition, move |coordinator| {
        let added = coordinator.verify(&id, producer)?;
        for (topic, partition, outcome) in each(&mut outcomes) {
            if !added.contains(&TransactionPartition { topic: topic.clone(), partition }) {
                *outcome = ErrorCode::TRANSACTION_ABORTABLE;
            }
        }
        Ok(outcomes)
    })
}

fn all(topics: &[AddPartitionsToTxnTopic<'_>], error_code: ErrorCode) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for topic in topics.iter().filter(|topic| !topic.partitions.is_empty()) {
        let partitions = topic.partitions.iter().map(|&partition| (partition, error_code));
        outcomes.entry((&*topic.name).into()).or_default().extend(partitions);
    }
    outcomes
}

fn each(outcomes: &mut Outcomes) -> impl Iterator<Item = (&TopicName, i32, &mut ErrorCode)> {
    outcomes.iter_mut().flat_map(|(topic, partitions)| {
        partitions.iter_mut().map(move |(partition, outcome)| (topic, *partition, outcome))
    })
}

fn to_results(outcomes: Outcomes) -> Vec<AddPartitionsToTxnTopicResult<'static>> {
    let result = |(partition_index, partition_error_code)| AddPartitionsToTxnPartitionResult {
        partition_index,
        partition_error_code,
    };
    let topics = outcomes.into_iter().map(|(topic, partitions)| AddPartitionsToTxnTopicResult {
        name: topic.as_str().to_owned().into(),
        results_by_partition: partitions.into_iter().map(result).collect(),
    });
    topics.collect()
}
