//! Transactions from a producer to those who read committed records and offsets, on a whole node.

mod late_requests;

use super::replicated::append_to;
use super::*;
use context::testing::requests::{offset_fetch_group, produce_request};
use controller::testing::pass;
use metadata::topic_names::TRANSACTION_STATE;
use net::request_connection::{RequestError, ResponseBytes};
use partitions::LocalPartition;
use protocol::api_key::Request;
use protocol::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use protocol::generated::transaction::transaction_log_value::PartitionsSchema;
use protocol::generated::transaction::{
    TransactionKey, TransactionLogKey, TransactionLogValue, TransactionValue,
};
use protocol::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, FindCoordinatorRequest,
    InitProducerIdRequest, OffsetFetchRequest, ProduceRequest, TxnOffsetCommitRequest,
};
use protocol::ids::Offset;
use protocol::records::ProducerFields;
use protocol::wire::Writer;
use replica::Acks;
use tokio::sync::Mutex;

const ID: &str = "payments";
const TIMEOUT: Duration = Duration::from_secs(60);

/// A client that goes on over another connection, and sends again what had no answer.
struct Client<'a> {
    node: &'a Node,
    address: Address,
    connection: Mutex<Option<RequestConnection>>,
}

/// A transactional producer, before or since transaction version 2.
struct Producer<'a> {
    client: Client<'a>,
    is_new: bool,
    id: i64,
    epoch: i16,
    sequence: i32,
}

/// Repeats what clients repeat.
async fn until<T>(mut attempt: impl AsyncFnMut() -> Result<T, ErrorCode>) -> T {
    for _ in 0..1_000 {
        match attempt().await {
            Ok(done) => return done,
            Err(
                ErrorCode::COORDINATOR_NOT_AVAILABLE
                | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
                | ErrorCode::NOT_COORDINATOR
                | ErrorCode::CONCURRENT_TRANSACTIONS
                | ErrorCode::NOT_ENOUGH_REPLICAS
                | ErrorCode::UNSTABLE_OFFSET_COMMIT,
            ) => pass(Duration::from_millis(10)).await,
            Err(error) => panic!("{error:?} does not pass"),
        }
    }
    panic!("it does not end");
}

fn checked<T>(error: ErrorCode, value: T) -> Result<T, ErrorCode> {
    if error == ErrorCode::NONE { Ok(value) } else { Err(error) }
}

impl<'a> Client<'a> {
    fn new(node: &'a Node, address: Address) -> Self {
        Self { node, address, connection: Mutex::default() }
    }

    async fn ask<'r, R: Request<'r>>(&self, version: i16, request: &R) -> ResponseBytes<R> {
        let mut idle = self.connection.lock().await;
        loop {
            let connection = match idle.take() {
                Some(connection) => connection,
                None => connect(self.node, &self.address).await,
            };
            match connection.send(version, request, TIMEOUT).await {
                Ok(answer) => {
                    *idle = Some(connection);
                    return answer;
                }
                Err(RequestError::Closed) => {}
                Err(error) => panic!("{error}"),
            }
        }
    }
}

impl<'a> Producer<'a> {
    async fn start(client: Client<'a>, is_new: bool) -> Self {
        // Before version 2, a producer sends AddOffsetsToTxn without looking for the group first.
        for (key_type, key) in [(0, "g"), (1, ID)].into_iter().skip(usize::from(!is_new)) {
            until(async || {
                let request = FindCoordinatorRequest {
                    key_type,
                    coordinator_keys: vec![key.into()],
                    ..FindCoordinatorRequest::default()
                };
                let answer = client.ask(4, &request).await;
                checked(answer.decode().unwrap().coordinators[0].error_code, ())
            })
            .await;
        }
        let (id, epoch) = until(async || {
            let request = InitProducerIdRequest {
                transactional_id: Some(ID.into()),
                transaction_timeout_ms: 60_000,
                ..InitProducerIdRequest::default()
            };
            let answer = client.ask(5, &request).await;
            let answer = answer.decode().unwrap();
            checked(answer.error_code, (answer.producer_id, answer.producer_epoch))
        })
        .await;
        Self { client, is_new, id, epoch, sequence: 0 }
    }

    /// Writes a record to `t-0` and an offset of the group `g`, both in one transaction.
    async fn write(&mut self, offset: i64) {
        if !self.is_new {
            self.add().await;
        }
        self.produce().await;
        self.commit_offset(offset).await;
    }

    async fn produce(&mut self) {
        let producer =
            ProducerFields { id: self.id, epoch: self.epoch, base_sequence: self.sequence };
        let template = BatchTemplate {
            producer: Some(producer),
            transactional: true,
            ..BatchTemplate::new(0)
        };
        let batch = records::batch(template, &["a"], NOON_MS);
        until(async || {
            let request = ProduceRequest {
                transactional_id: Some(ID.into()),
                ..produce_request("t", 0, &batch)
            };
            let version = if self.is_new { 12 } else { 11 };
            let answer = self.client.ask(version, &request).await;
            let answer = answer.decode().unwrap();
            checked(answer.responses[0].partition_responses[0].error_code, ())
        })
        .await;
        self.sequence += 1;
    }

    async fn commit_offset(&self, offset: i64) {
        until(async || {
            let partition = TxnOffsetCommitRequestPartition {
                committed_offset: offset,
                ..TxnOffsetCommitRequestPartition::default()
            };
            let topic = TxnOffsetCommitRequestTopic {
                name: "t".into(),
                partitions: vec![partition],
                ..TxnOffsetCommitRequestTopic::default()
            };
            let request = TxnOffsetCommitRequest {
                transactional_id: ID.into(),
                group_id: "g".into(),
                producer_id: self.id,
                producer_epoch: self.epoch,
                topics: vec![topic],
                ..TxnOffsetCommitRequest::default()
            };
            let version = if self.is_new { 5 } else { 4 };
            let answer = self.client.ask(version, &request).await;
            checked(answer.decode().unwrap().topics[0].partitions[0].error_code, ())
        })
        .await;
    }

    /// Says what belongs to the transaction.
    async fn add(&self) {
        until(async || {
            let topic = AddPartitionsToTxnTopic { name: "t".into(), partitions: vec![0] };
            let request = AddPartitionsToTxnRequest {
                v3_and_below_transactional_id: ID.into(),
                v3_and_below_producer_id: self.id,
                v3_and_below_producer_epoch: self.epoch,
                v3_and_below_topics: vec![topic],
                ..AddPartitionsToTxnRequest::default()
            };
            let answer = self.client.ask(3, &request).await;
            let answer = answer.decode().unwrap();
            let topic = &answer.results_by_topic_v3_and_below[0];
            checked(topic.results_by_partition[0].partition_error_code, ())
        })
        .await;
        until(async || {
            let request = AddOffsetsToTxnRequest {
                transactional_id: ID.into(),
                producer_id: self.id,
                producer_epoch: self.epoch,
                group_id: "g".into(),
            };
            let answer = self.client.ask(3, &request).await;
            checked(answer.decode().unwrap().error_code, ())
        })
        .await;
    }

    async fn end(&mut self, committed: bool) {
        let (id, epoch) = until(async || {
            let request = EndTxnRequest {
                transactional_id: ID.into(),
                producer_id: self.id,
                producer_epoch: self.epoch,
                committed,
            };
            let version = if self.is_new { 5 } else { 3 };
            let answer = self.client.ask(version, &request).await;
            let answer = answer.decode().unwrap();
            checked(answer.error_code, (answer.producer_id, answer.producer_epoch))
        })
        .await;
        if self.is_new {
            assert_eq!((id, epoch), (self.id, self.epoch + 1));
            (self.epoch, self.sequence) = (epoch, 0);
        }
    }

    /// The offset of the group, as soon as no transaction can change it.
    async fn stable_offset(&self) -> i64 {
        until(async || {
            let request = OffsetFetchRequest {
                groups: vec![offset_fetch_group("g", "t")],
                require_stable: true,
                ..OffsetFetchRequest::default()
            };
            let answer = self.client.ask(9, &request).await;
            let answer = answer.decode().unwrap();
            let partition = &answer.groups[0].topics[0].partitions[0];
            checked(partition.error_code, partition.committed_offset)
        })
        .await
    }
}

/// A node that leads the only partition of the topic `t`.
async fn node_with_topic() -> (Node, Arc<LocalPartition>) {
    let disk = formatted_disk_with(&["/data"]).await;
    let keys = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"];
    let node = start(&disk, &keys).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE]);
    let partition = broker(&node).partitions.all().remove(0);
    (node, partition)
}

/// The offset up to which committed records are read.
fn stable_end(partition: &LocalPartition) -> Offset {
    partition.log().last_stable_offset(partition.high_watermark())
}

#[tokio::test(start_paused = true)]
async fn a_transaction_shows_its_records_and_offsets_together_or_never() {
    let (node, partition) = node_with_topic().await;
    let (mut written, mut committed_offset, mut aborted_count) = (0, -1, 0);
    for is_new in [false, true] {
        let client = Client::new(&node, node.listeners()[0].address.into());
        let mut producer = Producer::start(client, is_new).await;
        // The next transaction begins while the markers of the last are on their way.
        for (offset, is_committed) in [(1, true), (2, false), (3, false), (4, true), (5, true)] {
            producer.write(offset).await;
            assert_eq!(stable_end(&partition), Offset(written));
            producer.end(is_committed).await;
            written += 2;
            if is_committed {
                committed_offset = offset;
            } else {
                aborted_count += 1;
            }
        }
        assert_eq!(producer.stable_offset().await, committed_offset);
        while stable_end(&partition) < Offset(written) {
            pass(Duration::from_millis(1)).await;
        }
        let aborted = partition.log().aborted_transactions(Offset(0), Offset(written));
        assert_eq!(aborted.len(), aborted_count);
    }
    assert_eq!(partition.log().log_end_offset(), Offset(written));
    node.stop().await;
}

/// Records the ongoing transaction as decided and complete behind the coordinator's back, as Kafka
/// does when it skips the markers.
async fn complete_without_markers(node: &Node, producer: &Producer<'_>, is_commit: bool) {
    let mut key = Writer::new();
    let id = TransactionLogKey { transactional_id: ID.to_owned() };
    TransactionKey::TransactionLog(id).encode(&mut key).unwrap();
    let key = key.into_parts().0;
    let states = broker(node).partitions.all();
    let states = states.iter().find(|it| it.topic_partition().topic.as_str() == TRANSACTION_STATE);
    let (prepare, complete) = if is_commit { (2, 4) } else { (3, 5) };
    for (transaction_status, partition_ids) in [(prepare, vec![0]), (complete, vec![])] {
        let topic = PartitionsSchema { topic: "t".to_owned(), partition_ids };
        let state = TransactionLogValue {
            producer_id: producer.id,
            producer_epoch: producer.epoch + i16::from(producer.is_new),
            transaction_timeout_ms: 60_000,
            transaction_status,
            transaction_partitions: Some(vec![topic]),
            transaction_last_update_timestamp_ms: NOON_MS,
            client_transaction_version: 2 * i16::from(producer.is_new),
            ..TransactionLogValue::default()
        };
        let mut value = Writer::new();
        TransactionValue::TransactionLog(state).encode(&mut value, 1).unwrap();
        let value = value.into_parts().0;
        let mut batch = records::keyed_batch(BatchTemplate::new(0), &key, Some(&value), NOON_MS);
        append_to(states.unwrap(), &mut batch, Acks::All).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_marker_that_kafka_has_skipped_is_written_before_the_next_transaction() {
    for (is_new, is_commit) in [(false, true), (false, false), (true, true), (true, false)] {
        let disk = formatted_disk_with(&["/data"]).await;
        let keys = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"];
        let node = start(&disk, &keys).await.unwrap();
        assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
        let client = Client::new(&node, node.listeners()[0].address.into());
        let mut producer = Producer::start(client, is_new).await;
        if !is_new {
            producer.add().await;
        }
        producer.produce().await;
        complete_without_markers(&node, &producer, is_commit).await;
        drop(producer);
        node.stop().await;

        // The second start finds nothing to repair.
        for _ in 0..2 {
            let node = start(&disk, &keys).await.unwrap();
            pass(Duration::from_secs(1)).await;
            let partitions = broker(&node).partitions.all();
            let partition = partitions.iter().find(|it| it.topic_partition().topic.as_str() == "t");
            let log = partition.unwrap().log();
            assert_eq!(
                (stable_end(partition.unwrap()), log.log_end_offset()),
                (Offset(2), Offset(2))
            );
            let aborted = log.aborted_transactions(Offset(0), Offset(2));
            assert_eq!(aborted.is_empty(), is_commit);
            drop(partitions);
            node.stop().await;
        }
    }
}
