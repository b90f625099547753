//! Transactions as administrators see them (KIP-664): who coordinates them, which producers write
//! to a partition, and the end of those that hang.
//!
//! krafka has such calls too. They do not say who the coordinator is, ask leaders alone, and abort
//! only what a coordinator knows of, which a hanging transaction is not.
//!
//! Not the job of this module: which transactions hang, and producers that write in transactions.

use std::collections::BTreeMap;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::{__private as inner, Kafka, KrafkaError};
use protocol::ErrorCode;
use protocol::generated::describe_producers_request::TopicRequest;
use protocol::generated::describe_producers_response::ProducerState;
use protocol::generated::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::generated::{
    DescribeProducersRequest, DescribeTransactionsRequest, InitProducerIdRequest,
    ListTransactionsRequest, WriteTxnMarkersRequest,
};

use crate::backoff::Backoff;
use crate::exception::Exception;
use crate::group::{KeyType, by_topic, find_coordinator, is_retriable};
use crate::properties::{Properties, PropertyError};
use crate::reader::Partition;
use crate::requests::{ask, code_of, refusal};

/// The number of times that a partition may be unknown before it counts as missing: brokers hear of
/// a new topic one after the other. With the default pauses this takes 3 s.
const UNKNOWN_COUNT_MAX: u32 = 5;

/// The newest versions that this has a use for.
const INIT_PRODUCER_ID: i16 = 5;
const WRITE_TXN_MARKERS: i16 = 2;
const DESCRIBE_PRODUCERS: i16 = 0;
const DESCRIBE_TRANSACTIONS: i16 = 0;
const LIST_TRANSACTIONS: i16 = 2;

/// The timeout of the transaction that ends another one, as Kafka's admin client sets it.
const FENCING_TIMEOUT_MS: i32 = 30_000;

/// Administers the transactions of a cluster.
pub struct TransactionAdmin {
    kafka: Kafka,
    timeout: Duration,
    backoff: Backoff,
}

/// The transactions that are asked for; all by default.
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
    /// The partitions that miss its end.
    pub partitions: Vec<Partition>,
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
    /// Where it is open.
    pub partition: Partition,
    /// The id of its producer.
    pub producer_id: i64,
    /// The epoch of its producer.
    pub producer_epoch: i16,
    /// An epoch that the partition does not know to be over.
    pub coordinator_epoch: i32,
}

impl TransactionAdmin {
    /// An admin client whose calls may take `timeout` each.
    ///
    /// # Errors
    /// When a property has a value that it does not take.
    pub fn new(
        kafka: &Kafka,
        properties: &Properties,
        timeout: Duration,
    ) -> Result<Self, PropertyError> {
        let backoff = Backoff::read(properties)?;
        Ok(Self { kafka: kafka.clone(), timeout, backoff })
    }

    /// The transactions that match, broker by broker.
    ///
    /// # Errors
    /// When a broker refuses or does not answer.
    pub async fn list(
        &self,
        filter: &TransactionFilter,
    ) -> Result<Vec<ListedTransaction>, Exception> {
        let request = ListTransactionsRequest {
            producer_id_filters: filter.producer_ids.clone(),
            duration_filter: filter.open_ms.unwrap_or(-1),
            transactional_id_pattern: filter.id_pattern.as_deref().map(Into::into),
            ..ListTransactionsRequest::default()
        };
        let metadata = inner::kafka_metadata(&self.kafka);
        let mut ids: Vec<i32> = metadata.brokers().iter().map(|broker| broker.id()).collect();
        ids.sort_unstable();
        let mut listed = Vec::new();
        for coordinator_id in ids {
            let of_broker = self.until_answered(async || {
                let connection = metadata.get_broker_connection(coordinator_id).await?;
                let answer = ask(&connection, &request, LIST_TRANSACTIONS, Duration::ZERO).await?;
                let answer = answer.decode()?;
                check(answer.error_code)?;
                let states = answer.transaction_states.into_iter();
                let states = states.map(|state| ListedTransaction {
                    coordinator_id,
                    transactional_id: state.transactional_id.into_owned(),
                    producer_id: state.producer_id,
                    state: state.transaction_state.into_owned(),
                });
                Ok(states.collect::<Vec<_>>())
            });
            let why = "with an unexpected exception";
            let sent = format!("ListTransactions request sent to broker {coordinator_id} failed");
            let of_broker = of_broker.await;
            listed.extend(of_broker.map_err(|error| {
                say("listTransactions(api=LIST_TRANSACTIONS)", error, |code| match code {
                    // Kafka's client logs it instead.
                    ErrorCode::INVALID_REGULAR_EXPRESSION => {
                        format!("{sent}: the regular expression is not valid")
                    }
                    _ => format!("{sent} {why}"),
                })
            })?);
        }
        Ok(listed)
    }

    /// The transaction of a transactional id.
    ///
    /// # Errors
    /// When there is none, or the coordinator refuses or does not answer.
    pub async fn describe(&self, id: &str) -> Result<DescribedTransaction, Exception> {
        let request = DescribeTransactionsRequest { transactional_ids: vec![id.into()] };
        let described = self.until_answered(async || {
            let (coordinator_id, connection) = self.coordinator(id).await?;
            let answer = ask(&connection, &request, DESCRIBE_TRANSACTIONS, Duration::ZERO).await?;
            let answer = answer.decode()?;
            let state = answer.transaction_states.into_iter().next();
            let state = state.ok_or_else(|| refusal(ErrorCode::UNKNOWN_SERVER_ERROR))?;
            check(state.error_code)?;
            let topics = state.topics.iter().flat_map(|topic| {
                let indexes = topic.partitions.iter();
                indexes.map(|index| (topic.topic.to_string(), *index))
            });
            Ok(DescribedTransaction {
                coordinator_id,
                producer_id: state.producer_id,
                producer_epoch: state.producer_epoch,
                timeout_ms: state.transaction_timeout_ms,
                start_ms: Some(state.transaction_start_time_ms).filter(|start| *start >= 0),
                partitions: topics.collect(),
                state: state.transaction_state.into_owned(),
            })
        });
        described.await.map_err(|error| {
            say("describeTransactions(api=FIND_COORDINATOR)", error, |code| {
                let why = match code {
                    ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => {
                        "due to authorization failure"
                    }
                    ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => "because the ID could not be found",
                    _ => "due to unexpected error",
                };
                format!("DescribeTransactions request for transactionalId `{id}` failed {why}")
            })
        })
    }

    /// The producers that the leaders of partitions know, or one broker that has replicas of them.
    ///
    /// # Errors
    /// When one of them refuses or does not answer.
    pub async fn producers(
        &self,
        partitions: &[Partition],
        broker_id: Option<i32>,
    ) -> Result<BTreeMap<Partition, Vec<ActiveProducer>>, Exception> {
        let metadata = inner::kafka_metadata(&self.kafka);
        let described = self.until_answered(async || {
            let mut brokers = BTreeMap::<i32, Vec<&Partition>>::new();
            match broker_id {
                Some(id) => drop(brokers.insert(id, partitions.iter().collect())),
                None => {
                    for (partition, leader) in self.leaders(partitions).await? {
                        brokers.entry(leader).or_default().push(partition);
                    }
                }
            }
            let mut described = BTreeMap::new();
            for (id, partitions) in brokers {
                let connection = metadata.get_broker_connection(id).await?;
                described.extend(producers_at(&connection, &partitions).await?);
            }
            Ok(described)
        });
        described.await.map_err(|error| {
            let first = partitions.first().map(name_of).unwrap_or_default();
            let topic = partitions.first().map(|(topic, _)| topic.as_str()).unwrap_or_default();
            let call = match broker_id {
                Some(_) => "describeProducers(api=DESCRIBE_PRODUCERS)",
                None => "describeProducers(api=METADATA)",
            };
            say(call, error, |code| {
                let what = format!("Failed to describe active producers for partition {first}");
                match (code, broker_id) {
                    (ErrorCode::NOT_LEADER_OR_FOLLOWER, Some(id)) => {
                        format!("{what} on brokerId {id}")
                    }
                    (ErrorCode::INVALID_TOPIC_EXCEPTION, _) => {
                        let what = format!("Failed to fetch metadata for partition {first}");
                        format!("{what} due to invalid topic `{topic}`")
                    }
                    (ErrorCode::TOPIC_AUTHORIZATION_FAILED, _) => {
                        format!("{what} due to authorization failure on topic `{topic}`")
                    }
                    (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, _) => {
                        format!("{what}: there is no such partition")
                    }
                    _ => format!("{what} due to unexpected error"),
                }
            })
        })
    }

    /// Writes the end of a transaction to a partition, whatever its coordinator knows.
    ///
    /// # Errors
    /// When the leader refuses or does not answer.
    pub async fn abort(&self, transaction: &OpenTransaction) -> Result<(), Exception> {
        let OpenTransaction { partition, .. } = transaction;
        let (topic, index) = partition;
        let marker = WritableTxnMarker {
            producer_id: transaction.producer_id,
            producer_epoch: transaction.producer_epoch,
            transaction_result: false,
            topics: vec![WritableTxnMarkerTopic {
                name: topic.into(),
                partition_indexes: vec![*index],
            }],
            coordinator_epoch: transaction.coordinator_epoch,
            transaction_version: 0,
        };
        let request = WriteTxnMarkersRequest { markers: vec![marker] };
        let metadata = inner::kafka_metadata(&self.kafka);
        let aborted = self.until_answered(async || {
            for (_, leader) in self.leaders(std::slice::from_ref(partition)).await? {
                let connection = metadata.get_broker_connection(leader).await?;
                let answer = ask(&connection, &request, WRITE_TXN_MARKERS, Duration::ZERO).await?;
                let answer = answer.decode()?;
                let topics = answer.markers.iter().flat_map(|marker| &marker.topics);
                let mut partitions = topics.flat_map(|topic| &topic.partitions);
                partitions.try_for_each(|partition| check(partition.error_code))?;
            }
            Ok(())
        });
        aborted.await.map_err(|error| {
            let request = format!("WriteTxnMarkers request with {transaction} failed");
            let epoch = transaction.coordinator_epoch;
            say("abortTransaction(api=METADATA)", error, |code| match code {
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED => {
                    format!("{request} due to cluster authorization error")
                }
                ErrorCode::INVALID_PRODUCER_EPOCH => {
                    format!("{request} due an invalid producer epoch")
                }
                ErrorCode::TRANSACTION_COORDINATOR_FENCED => format!(
                    "{request} since the provided coordinator epoch {epoch} has been fenced by \
                     the active coordinator"
                ),
                code => {
                    let words = code.message().unwrap_or_default();
                    format!("{request} due to unexpected error: {words}")
                }
            })
        })
    }

    /// Ends the transaction of a transactional id by fencing its producer: the next epoch is given
    /// to nobody.
    ///
    /// # Errors
    /// When the coordinator refuses or does not answer.
    pub async fn fence(&self, id: &str) -> Result<(), Exception> {
        let request = InitProducerIdRequest {
            transactional_id: Some(id.into()),
            transaction_timeout_ms: FENCING_TIMEOUT_MS,
            ..InitProducerIdRequest::default()
        };
        let fenced = self.until_answered(async || {
            let (_, connection) = self.coordinator(id).await?;
            let answer = ask(&connection, &request, INIT_PRODUCER_ID, Duration::ZERO).await?;
            check(answer.decode()?.error_code)
        });
        fenced.await.map_err(|error| {
            say("fenceProducer(api=FIND_COORDINATOR)", error, |code| {
                let why = match code {
                    ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "cluster authorization failure",
                    ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => {
                        "transactional ID authorization failure"
                    }
                    _ => "unexpected error",
                };
                format!("InitProducerId request for transactionalId `{id}` failed due to {why}")
            })
        })
    }

    /// Tries again until there is an answer that does not pass. None if the time is over before.
    /// Kafka's client waits that long for a topic that does not exist, and then does not say so.
    async fn until_answered<T>(
        &self,
        attempt: impl AsyncFn() -> Result<T, KrafkaError>,
    ) -> Result<T, Option<KrafkaError>> {
        let trying = async {
            let mut failure_count = 0;
            loop {
                match attempt().await {
                    Err(error) if is_unknown(&error) && failure_count >= UNKNOWN_COUNT_MAX => {
                        return Err(error);
                    }
                    Err(error) if is_retriable(&error) => {}
                    ended => return ended,
                }
                tokio::time::sleep(self.backoff.pause(failure_count)).await;
                failure_count += 1;
            }
        };
        match tokio::time::timeout(self.timeout, trying).await {
            Ok(ended) => ended.map_err(Some),
            Err(_) => Err(None),
        }
    }

    async fn coordinator(
        &self,
        id: &str,
    ) -> Result<(i32, std::sync::Arc<BrokerConnection>), KrafkaError> {
        let found = find_coordinator(&self.kafka, id, KeyType::Transaction).await?;
        let connection = inner::kafka_pool(&self.kafka).get_connection(&found.address).await?;
        Ok((found.broker_id, connection))
    }

    /// The partitions with their leaders, as brokers name them now.
    async fn leaders<'a>(
        &self,
        partitions: &'a [Partition],
    ) -> Result<Vec<(&'a Partition, i32)>, KrafkaError> {
        let metadata = inner::kafka_metadata(&self.kafka);
        let mut names: Vec<&str> = partitions.iter().map(|(topic, _)| topic.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        metadata.force_refresh(Some(&names)).await?;
        let leaders = partitions.iter().map(|partition| {
            let (topic, index) = partition;
            let leader = metadata.leader(topic, *index).filter(|leader| *leader >= 0);
            let refused = || {
                let code = metadata.topic_error(topic).map(|code| ErrorCode(code.to_i16()));
                let known = metadata.topic_arc(topic);
                let is_missing = known.is_some_and(|known| known.partition(*index).is_none());
                refusal(code.unwrap_or(match is_missing {
                    true => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                    false => ErrorCode::LEADER_NOT_AVAILABLE,
                }))
            };
            leader.map(|leader| (partition, leader)).ok_or_else(refused)
        });
        leaders.collect()
    }
}

/// The producers of partitions of which this broker has replicas.
async fn producers_at(
    connection: &BrokerConnection,
    partitions: &[&Partition],
) -> Result<BTreeMap<Partition, Vec<ActiveProducer>>, KrafkaError> {
    let topics = by_topic(partitions.iter().map(|(topic, index)| (topic, *index)));
    let topics = topics
        .into_iter()
        .map(|(name, partition_indexes)| TopicRequest { name: name.into(), partition_indexes });
    let request = DescribeProducersRequest { topics: topics.collect() };
    let answer = ask(connection, &request, DESCRIBE_PRODUCERS, Duration::ZERO).await?;
    let mut described = BTreeMap::new();
    for topic in answer.decode()?.topics {
        for partition in topic.partitions {
            check(partition.error_code)?;
            let producers = partition.active_producers.into_iter().map(ActiveProducer::of);
            let key = (topic.name.to_string(), partition.partition_index);
            described.insert(key, producers.collect());
        }
    }
    Ok(described)
}

impl ActiveProducer {
    fn of(state: ProducerState) -> Self {
        Self {
            id: state.producer_id,
            epoch: state.producer_epoch,
            last_sequence: state.last_sequence,
            last_timestamp: state.last_timestamp,
            coordinator_epoch: Some(state.coordinator_epoch).filter(|epoch| *epoch >= 0),
            transaction_start: Some(state.current_txn_start_offset).filter(|offset| *offset >= 0),
        }
    }
}

/// As Java prints it, for messages.
impl std::fmt::Display for OpenTransaction {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { partition, producer_id, producer_epoch, coordinator_epoch } = self;
        let partition = name_of(partition);
        write!(
            formatter,
            "AbortTransactionSpec(topicPartition={partition}, producerId={producer_id}, \
             producerEpoch={producer_epoch}, coordinatorEpoch={coordinator_epoch})"
        )
    }
}

/// The partition as Kafka's messages name it: `topic-0`.
fn name_of((topic, index): &Partition) -> String {
    format!("{topic}-{index}")
}

fn is_unknown(error: &KrafkaError) -> bool {
    code_of(error) == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
}

fn check(code: ErrorCode) -> Result<(), KrafkaError> {
    match code {
        ErrorCode::NONE => Ok(()),
        code => Err(refusal(code)),
    }
}

/// The failure of a call in the words of Kafka's admin client; `words` has those for a refusal.
fn say(
    call: &str,
    error: Option<KrafkaError>,
    words: impl FnOnce(ErrorCode) -> String,
) -> Exception {
    let Some(error) = error else {
        let message = format!("Timed out waiting for a node assignment. Call: {call}");
        return Exception { class: "TimeoutException", message };
    };
    let exception = Exception::of(&error);
    match error {
        KrafkaError::Broker { code, .. } => {
            Exception { message: words(ErrorCode(code.to_i16())), ..exception }
        }
        _ => exception,
    }
}

#[cfg(test)]
mod tests {
    use protocol::generated::describe_producers_response::{PartitionResponse, TopicResponse};
    use protocol::generated::describe_transactions_response::TransactionState;
    use protocol::generated::write_txn_markers_response::{
        WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
    };
    use protocol::generated::{
        DescribeProducersResponse, DescribeTransactionsResponse, ListTransactionsResponse,
        RequestBody, ResponseBody, WriteTxnMarkersResponse,
    };

    use super::*;
    use crate::mock_node::{self, Reaction};

    /// An admin client that tries again at once.
    async fn admin(
        react: impl FnMut(&RequestBody<'_>) -> ResponseBody<'static> + Send + 'static,
    ) -> TransactionAdmin {
        let mut react = react;
        let kafka = mock_node::start(move |request| Reaction::Answer(react(request))).await;
        let mut properties = Properties::new();
        properties.set("retry.backoff.ms", "0");
        TransactionAdmin::new(&kafka, &properties, Duration::from_secs(60)).unwrap()
    }

    #[tokio::test]
    async fn a_coordinator_that_loads_is_asked_again() {
        let mut codes = [ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, ErrorCode::NONE].into_iter();
        let admin = admin(move |request| {
            let RequestBody::DescribeTransactions(request) = request else {
                panic!("{request:?}");
            };
            let state = TransactionState {
                error_code: codes.next().unwrap(),
                transactional_id: request.transactional_ids[0].to_string().into(),
                transaction_state: "Empty".into(),
                transaction_start_time_ms: -1,
                ..TransactionState::default()
            };
            let transaction_states = vec![state];
            let answer = DescribeTransactionsResponse { transaction_states, ..Default::default() };
            ResponseBody::DescribeTransactions(answer)
        });
        let described = admin.await.describe("a").await.unwrap();
        assert_eq!((described.coordinator_id, described.state.as_str()), (1, "Empty"));
        assert_eq!(described.start_ms, None);
    }

    #[tokio::test]
    async fn the_leader_knows_who_writes_to_a_partition() {
        let admin = admin(|request| {
            let RequestBody::DescribeProducers(request) = request else {
                panic!("{request:?}");
            };
            let topic = &request.topics[0];
            let partitions = topic.partition_indexes.iter().map(|index| PartitionResponse {
                partition_index: *index,
                active_producers: vec![ProducerState {
                    producer_id: i64::from(*index),
                    coordinator_epoch: -1,
                    current_txn_start_offset: 7,
                    ..ProducerState::default()
                }],
                ..PartitionResponse::default()
            });
            let name = topic.name.to_string().into();
            let topics = vec![TopicResponse { name, partitions: partitions.collect() }];
            let answer = DescribeProducersResponse { topics, ..Default::default() };
            ResponseBody::DescribeProducers(answer)
        });
        let partitions = [0, 1].map(|index| ("a".to_owned(), index));
        let described = admin.await.producers(&partitions, None).await.unwrap();
        let second = &described[&partitions[1]][0];
        assert_eq!((second.id, second.coordinator_epoch), (1, None));
        assert_eq!(second.transaction_start, Some(7));
    }

    #[tokio::test]
    async fn a_partition_that_does_not_exist_is_named() {
        let admin = admin(|request| panic!("{request:?}")).await;
        let missing = [("a".to_owned(), 7)];
        let refusal = admin.producers(&missing, None).await.unwrap_err();
        let expected =
            "Failed to describe active producers for partition a-7: there is no such partition";
        assert_eq!(refusal.message, expected);
    }

    #[tokio::test]
    async fn a_pattern_that_is_none_is_named_as_the_reason() {
        let admin = admin(|request| {
            assert!(matches!(request, RequestBody::ListTransactions(_)), "{request:?}");
            let error_code = ErrorCode::INVALID_REGULAR_EXPRESSION;
            let answer = ListTransactionsResponse { error_code, ..Default::default() };
            ResponseBody::ListTransactions(answer)
        });
        let filter =
            TransactionFilter { id_pattern: Some("[".to_owned()), ..TransactionFilter::default() };
        let refusal = admin.await.list(&filter).await.unwrap_err();
        let expected = "ListTransactions request sent to broker 1 failed: the regular expression \
                        is not valid";
        assert_eq!(refusal.message, expected);
    }

    #[tokio::test]
    async fn a_refusal_says_which_transaction_was_meant() {
        let admin = admin(|request| {
            assert!(matches!(request, RequestBody::WriteTxnMarkers(_)), "{request:?}");
            let partition = WritableTxnMarkerPartitionResult {
                error_code: ErrorCode::INVALID_PRODUCER_EPOCH,
                ..Default::default()
            };
            let topic =
                WritableTxnMarkerTopicResult { partitions: vec![partition], ..Default::default() };
            let marker = WritableTxnMarkerResult { topics: vec![topic], ..Default::default() };
            ResponseBody::WriteTxnMarkers(WriteTxnMarkersResponse { markers: vec![marker] })
        });
        let transaction = OpenTransaction {
            partition: ("a".to_owned(), 0),
            producer_id: 5,
            producer_epoch: 1,
            coordinator_epoch: 0,
        };
        let refusal = admin.await.abort(&transaction).await.unwrap_err();
        let expected = "WriteTxnMarkers request with AbortTransactionSpec(topicPartition=a-0, \
                        producerId=5, producerEpoch=1, coordinatorEpoch=0) failed due an invalid \
                        producer epoch";
        assert_eq!(refusal.message, expected);
        assert_eq!(refusal.class, "InvalidProducerEpochException");
    }
}
