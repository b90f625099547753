//! Lists and describes transactions and the producers of a partition, and aborts transactions that
//! hang (KIP-664). The caller decides which transactions hang. Errors have the same messages as in
//! Kafka's Java client.

use std::fmt;

use protocol::generated::describe_producers_request::TopicRequest;
use protocol::generated::describe_producers_response::ProducerState;
use protocol::generated::describe_transactions_response::TransactionState;
use protocol::generated::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::generated::{
    DescribeProducersRequest, DescribeTransactionsRequest, InitProducerIdRequest,
    ListTransactionsRequest, WriteTxnMarkersRequest,
};
use protocol::{Collect, ErrorCode};

use super::call::{Call, Route};
use super::partitions::{self, to_leaders};
use super::retry::{Attempt, missing_item};
use super::{Admin, Outcomes};
use crate::record::{by_topic, index};
use crate::{Error, Result, TopicPartition};

/// The transaction timeout in the request that fences a producer, as Kafka's admin client sets it.
const FENCING_TIMEOUT_MS: i32 = 30_000;

/// The transactions to list; all by default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TransactionFilter {
    /// Those of these producers, unless it is empty.
    pub producer_ids: Vec<i64>,
    /// Those that have been open for longer.
    pub open_ms: Option<i64>,
    /// Those whose transactional ids match this regular expression.
    pub id_pattern: Option<String>,
}

/// A transaction in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedTransaction {
    /// The broker that coordinates it.
    pub coordinator_id: i32,
    /// The name of its producer.
    pub transactional_id: String,
    /// The id of its producer.
    pub producer_id: i64,
    /// The state, such as `Ongoing`.
    pub state: String,
}

/// A transaction as its coordinator describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedTransaction {
    /// The broker that coordinates it.
    pub coordinator_id: i32,
    /// The id of its producer.
    pub producer_id: i64,
    /// The epoch of its producer.
    pub producer_epoch: i16,
    /// The state, such as `Ongoing`.
    pub state: String,
    /// The time after which the coordinator aborts it.
    pub timeout_ms: i32,
    /// The time at which it began; none if it has ended.
    pub start_ms: Option<i64>,
    /// The partitions that do not have its marker yet.
    pub partitions: Vec<TopicPartition>,
}

/// A producer as a replica knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ActiveProducer {
    /// Its id.
    pub id: i64,
    /// Its epoch.
    pub epoch: i32,
    /// The sequence number of its last record; -1 if there is none.
    pub last_sequence: i32,
    /// The timestamp of its last record.
    pub last_timestamp: i64,
    /// The epoch of the coordinator that has ended its last transaction; none if none has.
    pub coordinator_epoch: Option<i32>,
    /// The first offset of its open transaction.
    pub transaction_start: Option<i64>,
}

/// A transaction of a partition, as it is aborted there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenTransaction {
    /// The partition with the open transaction.
    pub partition: TopicPartition,
    /// The id of its producer.
    pub producer_id: i64,
    /// The epoch of its producer.
    pub producer_epoch: i16,
    /// An epoch that is not older than the last one that the partition has seen.
    pub coordinator_epoch: i32,
}

impl Admin {
    /// Lists the transactions that match, broker by broker.
    ///
    /// ```no_run
    /// # use klamm_client::admin::TransactionFilter;
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let old = TransactionFilter { open_ms: Some(60_000), ..Default::default() };
    /// for transaction in admin.list_transactions(&old).await? {
    ///     println!("{} is {}", transaction.transactional_id, transaction.state);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When a broker rejects the request or does not respond in time.
    pub async fn list_transactions(
        &self,
        filter: &TransactionFilter,
    ) -> Result<Vec<ListedTransaction>> {
        let request = &ListTransactionsRequest {
            producer_id_filters: filter.producer_ids.clone(),
            duration_filter: filter.open_ms.unwrap_or(-1),
            transactional_id_pattern: filter.id_pattern.as_deref().map(Into::into),
            ..ListTransactionsRequest::default()
        };
        let send = |attempt: Attempt, coordinator_id| async move {
            let response = attempt.send(request, 2).await?;
            let response = response.decode()?;
            Error::check(response.error_code, None)?;
            let listed = response.transaction_states.into_iter().map(|state| ListedTransaction {
                coordinator_id,
                transactional_id: state.transactional_id.into_owned(),
                producer_id: state.producer_id,
                state: state.transaction_state.into_owned(),
            });
            Ok(listed.collect::<Vec<_>>())
        };
        let brokers = self.broker_ids(Call::idempotent("listTransactions(api=METADATA)")).await?;
        let call = Call::idempotent("listTransactions(api=LIST_TRANSACTIONS)");
        let mut listed = Vec::new();
        for (id, outcome) in self.call_nodes(call, &brokers, send).await {
            listed.extend(explained(call, outcome, |code| {
                let failed = format!("ListTransactions request sent to broker {id} failed");
                match code {
                    ErrorCode::INVALID_REGULAR_EXPRESSION => {
                        format!("{failed}: the regular expression is not valid")
                    }
                    _ => format!("{failed} with an unexpected exception"),
                }
            })?);
        }
        Ok(listed)
    }

    /// Describes the transactions of these transactional ids.
    #[must_use = "each item may have failed"]
    pub async fn describe_transactions(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, DescribedTransaction> {
        let send = |attempt: Attempt, ids: Vec<String>| async move {
            let coordinator_id = attempt.node.as_ref().ok_or_else(missing_item)?.id;
            let transactional_ids = ids.into_iter().map(Into::into).collect();
            let request = DescribeTransactionsRequest { transactional_ids };
            let response = attempt.send(&request, 0).await?;
            let outcomes = response.decode()?.transaction_states.into_iter().map(|state| {
                (state.transactional_id.to_string(), transaction_of(state, coordinator_id))
            });
            Ok(outcomes.collect_map())
        };
        let items = ids.iter().map(|id| id.as_ref().to_owned());
        let items = items.map(|id| (id.clone(), Route::TransactionCoordinator(id))).collect_map();
        let call = Call::idempotent("describeTransactions(api=FIND_COORDINATOR)");
        let outcomes = self.call_each(call, items, send).await.into_iter().map(|(id, outcome)| {
            let outcome = explained(call, outcome, |code| describe_failure(&id, code));
            (id, outcome)
        });
        outcomes.collect_map()
    }

    /// The producers of partitions, as their leaders know them or as one broker does.
    #[must_use = "each item may have failed"]
    pub async fn describe_producers(
        &self,
        partitions: &[TopicPartition],
        broker_id: Option<i32>,
    ) -> Outcomes<TopicPartition, Vec<ActiveProducer>> {
        let mut items = to_leaders(partitions);
        let name = match broker_id {
            None => "describeProducers(api=METADATA)",
            Some(id) => {
                items.values_mut().for_each(|route| *route = Route::Node(id));
                "describeProducers(api=DESCRIBE_PRODUCERS)"
            }
        };
        let call = Call::idempotent(name).waiting_for_new_topics();
        let outcomes = self.call_each(call, items, describe_producers).await;
        let outcomes = outcomes.into_iter().map(|(partition, outcome)| {
            let outcome =
                explained(call, outcome, |code| producers_failure(&partition, broker_id, code));
            (partition, outcome)
        });
        outcomes.collect_map()
    }

    /// Writes an abort marker to a partition, whatever the transaction's coordinator knows.
    ///
    /// # Errors
    /// When the leader rejects the marker or does not respond in time.
    pub async fn abort_transaction(&self, transaction: &OpenTransaction) -> Result<()> {
        let partition = &transaction.partition;
        let marker = WritableTxnMarker {
            producer_id: transaction.producer_id,
            producer_epoch: transaction.producer_epoch,
            transaction_result: false,
            topics: vec![WritableTxnMarkerTopic {
                name: partition.topic.as_str().into(),
                partition_indexes: vec![partition.partition],
            }],
            coordinator_epoch: transaction.coordinator_epoch,
            transaction_version: 0,
        };
        let request = &WriteTxnMarkersRequest { markers: vec![marker] };
        let send = |attempt: Attempt| async move {
            let response = attempt.send(request, 2).await?;
            let response = response.decode()?;
            let topics = response.markers.iter().flat_map(|marker| &marker.topics);
            let result = topics.flat_map(|topic| &topic.partitions).next();
            Error::check(result.ok_or_else(missing_item)?.error_code, None)
        };
        let call = Call::idempotent("abortTransaction(api=METADATA)");
        let call = call.slow().waiting_for_new_topics();
        let outcome = self.call(call, Route::Leader(partition.clone()), send).await;
        explained(call, outcome, |code| abort_failure(transaction, code))
    }

    /// Aborts the transaction of a transactional id by fencing its producer.
    ///
    /// # Errors
    /// When the coordinator rejects the request or does not respond in time.
    pub async fn force_terminate_transaction(&self, id: &str) -> Result<()> {
        let request = &InitProducerIdRequest {
            transactional_id: Some(id.into()),
            transaction_timeout_ms: FENCING_TIMEOUT_MS,
            ..InitProducerIdRequest::default()
        };
        let send = |attempt: Attempt| async move {
            let response = attempt.send(request, 5).await?;
            Error::check(response.decode()?.error_code, None)
        };
        let call = Call::idempotent("fenceProducer(api=FIND_COORDINATOR)").slow();
        let outcome = self.call(call, Route::TransactionCoordinator(id.to_owned()), send).await;
        explained(call, outcome, |code| {
            let cause = match code {
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "cluster authorization failure",
                ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => {
                    "transactional ID authorization failure"
                }
                _ => "unexpected error",
            };
            format!("InitProducerId request for transactionalId `{id}` failed due to {cause}")
        })
    }
}

/// As Java prints it.
impl fmt::Display for OpenTransaction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { partition, producer_id, producer_epoch, coordinator_epoch } = self;
        write!(
            formatter,
            "AbortTransactionSpec(topicPartition={partition}, producerId={producer_id}, \
             producerEpoch={producer_epoch}, coordinatorEpoch={coordinator_epoch})"
        )
    }
}

async fn describe_producers(
    attempt: Attempt,
    partitions: Vec<TopicPartition>,
) -> Result<Outcomes<TopicPartition, Vec<ActiveProducer>>> {
    let topics = by_topic(&partitions, index, |name, partition_indexes| TopicRequest {
        name: name.into(),
        partition_indexes,
    });
    let response = attempt.send(&DescribeProducersRequest { topics }, 0).await?;
    let mut outcomes = Outcomes::new();
    for topic in response.decode()?.topics {
        for result in topic.partitions {
            let producers = result.active_producers.iter().map(producer_of);
            let outcome = Error::check(result.error_code, None).map(|()| producers.collect());
            outcomes.insert(partitions::listed(&topic.name, result.partition_index)?, outcome);
        }
    }
    Ok(outcomes)
}

fn producer_of(state: &ProducerState) -> ActiveProducer {
    ActiveProducer {
        id: state.producer_id,
        epoch: state.producer_epoch,
        last_sequence: state.last_sequence,
        last_timestamp: state.last_timestamp,
        coordinator_epoch: Some(state.coordinator_epoch).filter(|epoch| *epoch >= 0),
        transaction_start: Some(state.current_txn_start_offset).filter(|offset| *offset >= 0),
    }
}

fn transaction_of(
    state: TransactionState<'_>,
    coordinator_id: i32,
) -> Result<DescribedTransaction> {
    Error::check(state.error_code, None)?;
    let partitions = state.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|index| partitions::listed(&topic.topic, *index))
    });
    Ok(DescribedTransaction {
        coordinator_id,
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        timeout_ms: state.transaction_timeout_ms,
        start_ms: Some(state.transaction_start_time_ms).filter(|start| *start >= 0),
        partitions: partitions.collect::<Result<_>>()?,
        state: state.transaction_state.into_owned(),
    })
}

/// Gives an error code the message of Kafka's client, which reports a timeout for a code that was
/// retried until the deadline.
fn explained<T>(
    call: Call,
    outcome: Result<T>,
    message: impl FnOnce(ErrorCode) -> String,
) -> Result<T> {
    outcome.map_err(|error| match error.code() {
        None | Some(ErrorCode::BROKER_NOT_AVAILABLE) => error,
        Some(
            code @ (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::NOT_LEADER_OR_FOLLOWER),
        ) => error.with_message(message(code)),
        Some(code) if code.is_retriable() => call.timed_out(),
        Some(code) => error.with_message(message(code)),
    })
}

fn describe_failure(id: &str, code: ErrorCode) -> String {
    let cause = match code {
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => "due to authorization failure",
        ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => "because the ID could not be found",
        _ => "due to unexpected error",
    };
    format!("DescribeTransactions request for transactionalId `{id}` failed {cause}")
}

fn producers_failure(
    partition: &TopicPartition,
    broker_id: Option<i32>,
    code: ErrorCode,
) -> String {
    let topic = &partition.topic;
    let failed = format!("Failed to describe active producers for partition {partition}");
    match (code, broker_id) {
        (ErrorCode::NOT_LEADER_OR_FOLLOWER, Some(id)) => format!("{failed} on brokerId {id}"),
        (ErrorCode::INVALID_TOPIC_EXCEPTION, _) => format!(
            "Failed to fetch metadata for partition {partition} due to invalid topic `{topic}`"
        ),
        (ErrorCode::TOPIC_AUTHORIZATION_FAILED, _) => {
            format!("{failed} due to authorization failure on topic `{topic}`")
        }
        (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, _) => {
            format!("{failed}: there is no such partition")
        }
        _ => format!("{failed} due to unexpected error"),
    }
}

fn abort_failure(transaction: &OpenTransaction, code: ErrorCode) -> String {
    let epoch = transaction.coordinator_epoch;
    let cause = match code {
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "due to cluster authorization error".to_owned(),
        ErrorCode::INVALID_PRODUCER_EPOCH => "due an invalid producer epoch".to_owned(),
        ErrorCode::TRANSACTION_COORDINATOR_FENCED => format!(
            "since the provided coordinator epoch {epoch} has been fenced by the active coordinator"
        ),
        code => format!("due to unexpected error: {}", code.message().unwrap_or_default()),
    };
    format!("WriteTxnMarkers request with {transaction} failed {cause}")
}
