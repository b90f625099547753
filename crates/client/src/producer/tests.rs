//! The producer against brokers that lose responses, reject records, or hang.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::generated::produce_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use protocol::generated::{
    AddPartitionsToTxnResponse, EndTxnResponse, ProduceRequest, ProduceResponse, RequestBody,
    ResponseBody, add_partitions_to_txn_response as add_partitions,
};
use protocol::records::BatchHeader;
use protocol::wire::Records;
use tokio::time::timeout;

use super::content::Content;
use super::*;
use crate::exception::Exception;
use crate::mock_node::{self, MockCluster, Reaction};
use crate::{ErrorKind, Severity};

/// The log of a partition. It takes each sequence once.
#[derive(Default)]
struct Log {
    numbers: Vec<u32>,
    request_count: usize,
}

impl Log {
    /// Takes a request with one batch, and returns the offset of its first record.
    fn append(&mut self, request: &ProduceRequest<'_>) -> i64 {
        self.request_count += 1;
        let data = &request.topic_data[0].partition_data[0];
        let Some(Records::Inline(bytes)) = data.records else { panic!("no records") };
        let sequence = BatchHeader::decode(bytes).unwrap().base_sequence;
        if sequence >= 0 && (sequence as usize) < self.numbers.len() {
            return sequence.into();
        }
        let offset = self.numbers.len() as i64;
        self.numbers.extend(Content::Sealed(bytes.to_vec()).numbers());
        offset
    }
}

fn response(
    request: &ProduceRequest<'_>,
    error_code: ErrorCode,
    base_offset: i64,
) -> ProduceResponse<'static> {
    let topic = &request.topic_data[0];
    let index = topic.partition_data[0].index;
    let partition =
        PartitionProduceResponse { index, error_code, base_offset, ..Default::default() };
    ProduceResponse {
        responses: vec![TopicProduceResponse {
            name: topic.name.to_string().into(),
            partition_responses: vec![partition],
            ..TopicProduceResponse::default()
        }],
        ..ProduceResponse::default()
    }
}

fn respond(request: &ProduceRequest<'_>, error_code: ErrorCode, base_offset: i64) -> Reaction {
    Reaction::Answer(ResponseBody::Produce(response(request, error_code, base_offset)))
}

fn accept(request: &RequestBody<'_>) -> Reaction {
    match request {
        RequestBody::Produce(request) => respond(request, ErrorCode::NONE, 0),
        RequestBody::AddPartitionsToTxn(_) => {
            let topic = add_partitions::AddPartitionsToTxnTopicResult {
                name: "topic".into(),
                results_by_partition: vec![Default::default()],
            };
            Reaction::Answer(ResponseBody::AddPartitionsToTxn(AddPartitionsToTxnResponse {
                results_by_topic_v3_and_below: vec![topic],
                ..AddPartitionsToTxnResponse::default()
            }))
        }
        RequestBody::EndTxn(_) => Reaction::Answer(ResponseBody::EndTxn(EndTxnResponse::default())),
        _ => Reaction::HangUp,
    }
}

fn producer_of(cluster: &Cluster, pairs: &[(&str, &str)]) -> Producer {
    Producer::new(cluster, &pairs.iter().copied().collect()).unwrap()
}

/// A producer for one broker that reacts so to Produce requests.
async fn producer(
    pairs: &[(&str, &str)],
    mut react: impl FnMut(&ProduceRequest<'_>) -> Reaction + Send + 'static,
) -> Producer {
    let cluster = mock_node::cluster(move |request| match request {
        RequestBody::Produce(request) => react(request),
        request => accept(request),
    });
    producer_of(&cluster.await, pairs)
}

/// A producer in a transaction with one record, and whether each EndTxn request was a commit. The
/// broker ignores the first `ignored_count` of them.
async fn in_transaction(ignored_count: usize) -> (Producer, Arc<Mutex<Vec<bool>>>) {
    let ends = Arc::new(Mutex::new(Vec::new()));
    let of_broker = Arc::clone(&ends);
    let cluster = mock_node::cluster(move |request| {
        if let RequestBody::EndTxn(request) = request {
            let mut ends = of_broker.lock().unwrap();
            ends.push(request.committed);
            if ends.len() <= ignored_count {
                return Reaction::Ignore;
            }
        }
        accept(request)
    });
    let producer = producer_of(&cluster.await, &[("transactional.id", "a")]);
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    producer.send_and_wait(record(1)).await.unwrap();
    (producer, ends)
}

fn record(number: u32) -> Record {
    Record::new("topic", number.to_string()).with_partition(0)
}

#[tokio::test(start_paused = true)]
async fn a_record_whose_response_is_lost_is_written_once_without_retries() {
    let log = Arc::new(Mutex::new(Log::default()));
    let of_broker = Arc::clone(&log);
    let producer = producer(&[("retries", "0")], move |request| {
        of_broker.lock().unwrap().append(request);
        Reaction::HangUp
    });
    let failed = producer.await.send_and_wait(record(1)).await.unwrap_err();
    let expected = "org.apache.kafka.common.errors.NetworkException: Disconnected from node 1";
    assert_eq!(Exception::from(failed).with_class(), expected);
    assert_eq!(log.lock().unwrap().numbers, [1]);
}

#[tokio::test(start_paused = true)]
async fn an_idempotent_producer_writes_once_and_in_order_when_responses_are_lost() {
    let log = Arc::new(Mutex::new(Log::default()));
    let of_broker = Arc::clone(&log);
    let producer = producer(&[("batch.size", "100")], move |request| {
        let mut log = of_broker.lock().unwrap();
        let offset = log.append(request);
        match log.request_count % 2 {
            0 => respond(request, ErrorCode::NONE, offset),
            _ => Reaction::HangUp,
        }
    });
    let producer = producer.await;
    let offsets = Arc::new(Mutex::new(Vec::new()));
    for number in 0..20 {
        let offsets = Arc::clone(&offsets);
        let callback = move |result: Result<RecordMetadata>| {
            offsets.lock().unwrap().push(result.unwrap().offset);
        };
        producer.send_with_callback(record(number), callback).await.unwrap();
    }
    producer.close().await.unwrap();
    assert!(log.lock().unwrap().numbers.iter().copied().eq(0..20));
    assert!(offsets.lock().unwrap().iter().copied().eq(0..20));
    assert_eq!(producer.send(record(20)).await.unwrap_err().kind(), ErrorKind::Closed);
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_hangs_delays_neither_others_nor_records_whose_leader_moves() {
    let mock = MockCluster::new();
    mock.add_node(1, accept).await;
    mock.add_scripted_node(2, |_| Reaction::Ignore).await;
    mock.set_leader(1, 2);
    let properties = [("request.timeout.ms", "5000"), ("delivery.timeout.ms", "5005")];
    let producer = producer_of(&mock.connect().await, &properties);
    let moved = producer.send(record(1).with_partition(1)).await.unwrap();
    producer.send_and_wait(record(2)).await.unwrap();
    mock.set_leader(1, 1);
    assert_eq!(moved.await.unwrap().partition, 1);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_a_broker_names_gets_the_batch_without_a_backoff() {
    let mock = MockCluster::new();
    mock.add_node(2, accept).await;
    mock.set_listed(2, false);
    let redirect = |request: &RequestBody<'_>| {
        let RequestBody::Produce(request) = request else { return Reaction::HangUp };
        let mut response = response(request, ErrorCode::NOT_LEADER_OR_FOLLOWER, -1);
        response.responses[0].partition_responses[0].current_leader =
            LeaderIdAndEpoch { leader_id: 2, leader_epoch: 1 };
        let host = mock_node::ip(2).to_string().into();
        response.node_endpoints = vec![NodeEndpoint { node_id: 2, host, port: 9092, rack: None }];
        Reaction::Answer(ResponseBody::Produce(response))
    };
    mock.add_node(1, redirect).await;
    let properties = [("retry.backoff.ms", "600000"), ("retry.backoff.max.ms", "600000")];
    let producer = producer_of(&mock.connect().await, &properties);
    assert_eq!(producer.send_and_wait(record(1)).await.unwrap().offset, 0);
}

/// The broker does not respond, or responds that its disk is full.
#[tokio::test(start_paused = true)]
async fn a_record_that_cannot_be_written_fails_with_the_delivery_timeout_after_warnings() {
    let properties =
        [("linger.ms", "0"), ("request.timeout.ms", "100"), ("delivery.timeout.ms", "100")];
    for responds in [false, true] {
        let producer = producer(&properties, move |request| {
            let rejection = respond(request, ErrorCode::KAFKA_STORAGE_ERROR, -1);
            if responds { rejection } else { Reaction::Ignore }
        });
        let (producer, warnings) = (producer.await, Arc::new(Mutex::new(Vec::new())));
        let of_listener = Arc::clone(&warnings);
        producer.on_warning(move |warning| of_listener.lock().unwrap().push(warning.to_owned()));
        let failed = producer.send_and_wait(record(1)).await.unwrap_err();
        assert_eq!(failed.kind(), ErrorKind::Timeout);
        assert!(failed.message().starts_with("Expiring 1 record(s) for topic-0:"), "{failed}");
        assert_eq!(failed.partition().map(ToString::to_string).as_deref(), Some("topic-0"));
        assert_eq!(producer.metrics().failed_record_count, 1);
        let expected = "Got error produce response on topic-partition topic-0, retrying \
                        (2147483646 attempts left). Error: KAFKA_STORAGE_ERROR";
        let warnings = warnings.lock().unwrap();
        assert_eq!(warnings.first().map(String::as_str), responds.then_some(expected));
    }
}

#[tokio::test(start_paused = true)]
async fn a_malformed_or_incomplete_response_fails_the_record() {
    for is_empty in [false, true] {
        let producer = producer(&[], move |_| {
            let empty = Reaction::Answer(ResponseBody::Produce(ProduceResponse::default()));
            if is_empty { empty } else { Reaction::Body(vec![0xff; 9]) }
        });
        let failed = producer.await.send_and_wait(record(1)).await.unwrap_err();
        assert_eq!(failed.kind(), ErrorKind::Malformed);
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_buffer_is_sent_without_lingering() {
    let properties = [("buffer.memory", "200"), ("linger.ms", "60000"), ("max.block.ms", "1000")];
    let producer = producer(&properties, |request| respond(request, ErrorCode::NONE, 0)).await;
    for number in 0..20 {
        producer.send(record(number)).await.unwrap();
    }
    producer.flush().await.unwrap();
    assert_eq!(producer.shared.buffer.free_bytes(), 200);
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_send_queues_nothing_and_a_dropped_producer_fails_its_records() {
    let producer = producer(&[("buffer.memory", "150")], |_| Reaction::Ignore).await;
    let large = || Record::new("topic", vec![b'1'; 60]).with_partition(0);
    let delivery = producer.send(large()).await.unwrap();
    let free_bytes = producer.shared.buffer.free_bytes();
    assert!(timeout(Duration::from_secs(1), producer.send(large())).await.is_err());
    assert_eq!(producer.shared.buffer.free_bytes(), free_bytes);
    let exhausted = producer.send(large()).await.unwrap_err();
    assert!(exhausted.message().starts_with("Failed to allocate 84 bytes"), "{exhausted}");
    drop(producer);
    assert_eq!(delivery.await.unwrap_err().kind(), ErrorKind::Closed);
}

#[tokio::test(start_paused = true)]
async fn a_record_for_no_partition_is_rejected() {
    let producer = producer(&[], |_| Reaction::HangUp).await;
    let rejected = async |record| producer.send(record).await.unwrap_err();
    assert_eq!(rejected(record(1).with_partition(-1)).await.kind(), ErrorKind::InvalidArgument);
    assert_eq!(rejected(Record::new("a/b", "")).await.message(), "Invalid topics: [a/b]");
    let expected = "Partition 2 of topic topic with partition count 2 is not present in metadata \
                    after 60000 ms.";
    assert_eq!(rejected(record(1).with_partition(2)).await.message(), expected);
}

#[tokio::test(start_paused = true)]
async fn the_builder_rejects_an_unknown_property() {
    let cluster = mock_node::cluster(accept).await;
    let rejected = Producer::builder(&cluster).property("lingr.ms", "1").build().unwrap_err();
    assert_eq!(rejected.message(), "lingr.ms is not a producer property");
    let producer = Producer::builder(&cluster).acks(Acks::None).build().unwrap();
    assert_eq!(producer.begin_transaction().unwrap_err().kind(), ErrorKind::IllegalState);
}

#[tokio::test(start_paused = true)]
async fn a_commit_that_was_cancelled_or_has_timed_out_can_be_called_again() {
    let (producer, ends) = in_transaction(3).await;
    assert!(timeout(Duration::from_secs(1), producer.commit_transaction()).await.is_err());
    let timed_out = producer.commit_transaction().await.unwrap_err();
    assert_eq!((timed_out.kind(), timed_out.severity()), (ErrorKind::Timeout, Severity::Retriable));
    assert_eq!(producer.abort_transaction().await.unwrap_err().kind(), ErrorKind::IllegalState);
    producer.commit_transaction().await.unwrap();
    assert_eq!(*ends.lock().unwrap(), [true; 4]);
    producer.begin_transaction().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_record_that_is_not_queued_prevents_the_commit() {
    let (producer, ends) = in_transaction(0).await;
    let rejected = producer.send(Record::new("topic", vec![0; 2 << 20])).await.unwrap_err();
    assert!(rejected.is_abortable());
    assert_eq!(producer.commit_transaction().await, Err(rejected));
    producer.abort_transaction().await.unwrap();
    assert_eq!(*ends.lock().unwrap(), [false]);
}

#[tokio::test(start_paused = true)]
async fn closing_aborts_the_open_transaction() {
    let (producer, ends) = in_transaction(0).await;
    let unsent = producer.send(record(2)).await.unwrap();
    net::spawn(async move { producer.close().await }).await.unwrap().unwrap_err();
    assert!(unsent.await.unwrap_err().is_abortable());
    assert_eq!(*ends.lock().unwrap(), [false]);
}

#[tokio::test(start_paused = true)]
async fn an_idle_producer_refreshes_the_partitions_before_it_places_a_record() {
    let (cluster, age_max) = (mock_node::cluster(accept).await, Duration::from_secs(10));
    let producer = producer_of(&cluster, &[("metadata.max.age.ms", "10000")]);
    producer.send_and_wait(record(1)).await.unwrap();
    mock_node::pass(age_max * 5).await;
    let _delivery = producer.send(record(2)).await.unwrap();
    assert!(cluster.metadata().fetched_at("topic").unwrap().elapsed() < age_max);
}

#[tokio::test(start_paused = true)]
async fn a_stale_broker_that_reports_fewer_partitions_fails_no_record() {
    let (mock, is_stale) = (MockCluster::new(), Arc::new(Mutex::new(false)));
    let (of_node, is_node_stale) = (mock.clone(), Arc::clone(&is_stale));
    let react = move |request: &RequestBody<'_>| match of_node.default_response(request) {
        Some(ResponseBody::Metadata(mut response)) if *is_node_stale.lock().unwrap() => {
            for topic in &mut response.topics {
                topic.topic_id = mock_node::FORMER_TOPIC_ID;
                topic.partitions.truncate(1);
            }
            Reaction::Answer(ResponseBody::Metadata(response))
        }
        _ => Reaction::Default,
    };
    mock.add_node(1, accept).await;
    mock.add_scripted_node(2, react).await;
    let cluster = mock.connect_to(2).await;
    let producer = producer_of(&cluster, &[("linger.ms", "1000")]);
    let delivery = producer.send(record(1).with_partition(1)).await.unwrap();
    *is_stale.lock().unwrap() = true;
    assert_eq!(cluster.refresh(&["topic"]).await.unwrap().leader("topic", 1), None);
    mock_node::pass(Duration::from_secs(10)).await;
    *is_stale.lock().unwrap() = false;
    delivery.await.unwrap();
}

#[test]
fn the_guide_contains_the_example_that_is_compiled() {
    let guide = include_str!("../../../../docs/client/README.md");
    assert!(guide.contains(include_str!("../../examples/copier.rs")));
}

#[test]
fn the_guides_for_applications_show_code_that_is_compiled() {
    let pairs = [
        (
            include_str!("../../../../docs/applications.md"),
            include_str!("../../examples/orders.rs"),
        ),
        (include_str!("../../../../docs/testing.md"), include_str!("../testing.rs")),
    ];
    for (guide, source) in pairs {
        let block = guide.split("```").find_map(|it| it.strip_prefix("rust\n")).unwrap();
        assert!(source.replace("//! ", "").contains(block), "{block}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_flush_and_a_close_return_a_failure_that_nobody_has_awaited() {
    let code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let producer = producer(&[], move |request| respond(request, code, -1)).await;
    let flush = async || producer.flush().await.map_err(|error| error.code());
    producer.send_and_wait(record(1)).await.unwrap_err();
    producer.send_with_callback(record(2), drop).await.unwrap();
    let awaited = net::spawn(producer.send(record(3)).await.unwrap());
    assert_eq!(flush().await, Ok(()));
    awaited.await.unwrap().unwrap_err();

    // The two records share a batch, and only one is awaited.
    producer.send(record(4)).await.unwrap();
    producer.send_and_wait(record(5)).await.unwrap_err();
    assert_eq!([flush().await, flush().await], [Err(Some(code)), Ok(())]);

    let abandoned = producer.send(record(6)).await.unwrap();
    timeout(Duration::ZERO, abandoned).await.unwrap_err();
    assert_eq!(producer.close().await.unwrap_err().code(), Some(code));
}

#[tokio::test(start_paused = true)]
async fn the_records_of_an_aborted_transaction_fail_no_flush() {
    let (producer, _) = in_transaction(0).await;
    producer.send(record(2)).await.unwrap();
    producer.abort_transaction().await.unwrap();
    producer.flush().await.unwrap();
}
