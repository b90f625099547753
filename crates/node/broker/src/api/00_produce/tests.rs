//! Produce against a broker over a simulated disk, in virtual time.

use crate::testing::node::{
    COMPACTED, Node, STAMPED, T, WALL_MS, batch, batch_from, compressed, message_set,
};
use crate::testing::transactions::transactional_batch;
use context::testing::environment::NODE;
use context::testing::records;
use partitions::fetch_sessions::SessionCounts;
use partitions::testing::follower_fetch;
use protocol::compression::{Codec, Compression, Decompressor};
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::generated::produce_response::{
    LeaderIdAndEpoch, PartitionProduceResponse, ProduceResponse,
};
use protocol::generated::{MetadataRequest, ProduceRequest};
use protocol::ids::Offset;
use protocol::records::legacy::MessageFormat;
use protocol::records::{BatchTemplate, Batches, ProducerFields};
use protocol::wire::Records;
use protocol::{ErrorCode, Uuid};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

#[path = "tests/transactions.rs"]
mod transactions;

const ALL: i16 = -1;

fn partition(index: i32, records: &[u8]) -> PartitionProduceData<'_> {
    PartitionProduceData { index, records: Some(Records::Inline(records)) }
}

fn to<'a>(
    name: &'a str,
    topic_id: Uuid,
    partition_data: Vec<PartitionProduceData<'a>>,
) -> TopicProduceData<'a> {
    TopicProduceData { name: name.into(), topic_id, partition_data }
}

fn request<'a>(acks: i16, topic_data: Vec<TopicProduceData<'a>>) -> ProduceRequest<'a> {
    ProduceRequest { transactional_id: None, acks, timeout_ms: 1_000, topic_data }
}

fn only<'a>(response: &'a ProduceResponse<'_>) -> &'a PartitionProduceResponse<'a> {
    assert_eq!(response.responses.len(), 1);
    assert_eq!(response.responses[0].partition_responses.len(), 1);
    &response.responses[0].partition_responses[0]
}

/// Sends one batch to a partition of a topic and returns the error.
async fn error_of(node: &Node, version: i16, topic: TopicProduceData<'_>) -> ErrorCode {
    let answer = node.send(version, &request(1, vec![topic])).await;
    only(&answer.decode().unwrap()).error_code
}

#[tokio::test(start_paused = true)]
async fn records_are_appended_in_the_order_of_the_request_and_offsets_answered() {
    let node = Node::start().await;
    let records = [batch(&["a", "b"]), batch(&["c"]), batch(&["d"])];
    for (version, first) in [(3, 0), (8, 2), (9, 4), (12, 6), (13, 8)] {
        let partitions = vec![partition(0, &records[0]), partition(1, &records[1])];
        let sent = request(1, vec![to("t", T, partitions)]);
        let answer = node.send(version, &sent).await;
        let response = answer.decode().unwrap();
        assert_eq!(response.throttle_time_ms, 0);
        let topic = &response.responses[0];
        match version {
            13 => assert_eq!((&*topic.name, topic.topic_id), ("", T)),
            _ => assert_eq!(topic.name, "t"),
        }
        let answered: Vec<_> = topic.partition_responses.iter().collect();
        assert_eq!((answered[0].index, answered[0].base_offset), (0, first));
        assert_eq!((answered[1].index, answered[1].base_offset), (1, first / 2));
        for partition in answered {
            assert_eq!(partition.error_code, ErrorCode::NONE);
            assert_eq!(partition.log_append_time_ms, -1);
            let log_start_offset = if version >= 5 { 0 } else { -1 };
            assert_eq!(partition.log_start_offset, log_start_offset);
        }
    }
    let stored = node.partition(T, 0);
    assert_eq!(stored.high_watermark(), Offset(10));
    assert_eq!(node.broker.fetch_sessions.counts(), SessionCounts::default());
    assert_eq!(node.free_request_bytes(), 1 << 18);
}

#[tokio::test(start_paused = true)]
async fn message_sets_of_old_producers_are_kept_as_batches() {
    let node = Node::start().await;
    let gzip = Compression::with_default_level(Codec::Gzip);
    let batches = [batch(&["a", "b"]), compressed(gzip, &["c"])];
    let versions = [
        (0, MessageFormat::Zero, -1),
        (1, MessageFormat::Zero, -1),
        (2, MessageFormat::One, WALL_MS),
    ];
    let mut expected = Vec::new();
    for (version, format, timestamp_ms) in versions {
        for (batch, codec) in batches.iter().zip([Codec::None, Codec::Gzip]) {
            let records = message_set(format, batch);
            let sent = request(ALL, vec![to("t", T, vec![partition(0, &records)])]);
            let answer = node.send(version, &sent).await;
            let response = answer.decode().unwrap();
            let appended = only(&response);
            assert_eq!(appended.error_code, ErrorCode::NONE);
            assert_eq!(appended.base_offset, expected.len() as i64);
            let values: &[&str] = match codec {
                Codec::None => &["a", "b"],
                _ => &["c"],
            };
            let stored = values.iter().map(|value| (*value, timestamp_ms, codec));
            expected.extend(stored);
        }
    }
    let log = node.log_bytes(T, 0).await;
    let mut decompressor = Decompressor::new();
    let mut position = 0;
    for batch in Batches::new(&log) {
        let batch = batch.unwrap();
        let codec = batch.header().attributes.codec().unwrap();
        for record in batch.records(&mut decompressor, 1_000).unwrap() {
            let record = record.unwrap();
            let value = str::from_utf8(record.value.unwrap()).unwrap();
            assert_eq!((value, record.timestamp_ms, codec), expected[position]);
            position += 1;
        }
    }
    assert_eq!(position, expected.len());
}

#[tokio::test(start_paused = true)]
async fn message_sets_are_checked_like_batches_and_have_no_place_in_later_requests() {
    let node = Node::start().await;
    let set = message_set(MessageFormat::One, &batch(&["a"]));
    let mut corrupt = set.clone();
    corrupt[20] ^= 1;
    let cases = [
        (2, "t", &corrupt, ErrorCode::CORRUPT_MESSAGE),
        (2, "compacted", &set, ErrorCode::INVALID_RECORD),
        (3, "t", &set, ErrorCode::INVALID_RECORD),
    ];
    for (version, topic, records, expected) in cases {
        let topic = to(topic, Uuid::ZERO, vec![partition(0, records)]);
        assert_eq!(error_of(&node, version, topic).await, expected);
    }
    assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(0));
}

#[tokio::test(start_paused = true)]
async fn who_wants_no_answer_gets_none_and_is_disconnected_after_an_error() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    let sent = request(0, vec![to("t", T, vec![partition(0, &records)])]);
    node.client.send_without_answer(9, &sent).await.unwrap();
    // The next answer belongs to the next request.
    let sent = request(1, vec![to("t", T, vec![partition(0, &records)])]);
    let answer = node.send(9, &sent).await;
    assert_eq!(only(&answer.decode().unwrap()).base_offset, 1);
    let sent = request(0, vec![to("t", T, vec![partition(2, &records)])]);
    node.client.send_without_answer(9, &sent).await.unwrap();
    node.client.closed().await;
    while node.events.closed.lock().unwrap().is_empty() {
        tokio::task::yield_now().await;
    }
    let reason = node.events.closed.lock().unwrap()[0].clone();
    assert!(reason.contains("t-2: NOT_LEADER_OR_FOLLOWER"), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn all_replicas_in_sync_are_waited_for_without_the_bytes_of_the_request() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    let sent = request(ALL, vec![to("t", T, vec![partition(3, &records)])]);
    let answering = node.send(9, &sent);
    let replicating = async {
        let partition = node.partition(T, 3);
        while partition.log().log_end_offset() == Offset(0) {
            tokio::task::yield_now().await;
        }
        assert_eq!(partition.high_watermark(), Offset(0));
        assert_eq!(node.free_request_bytes(), 1 << 18);
        // The next request of the connection does not wait for the first one.
        let one = request(1, vec![to("t", T, vec![partition_1(&records)])]);
        node.client.send_without_answer(9, &acks_0(&one)).await.unwrap();
        while node.partition(T, 1).log().log_end_offset() == Offset(0) {
            tokio::task::yield_now().await;
        }
        let limits = partitions::ReadLimits { size_max: 1_000, at_least_one_batch: true };
        partition.read_for_follower(&follower_fetch(1), limits).await.unwrap();
    };
    let (answer, ()) = tokio::join!(answering, replicating);
    let response = answer.decode().unwrap();
    let acked = only(&response);
    assert_eq!((acked.error_code, acked.base_offset), (ErrorCode::NONE, 0));
}

fn partition_1(records: &[u8]) -> PartitionProduceData<'_> {
    partition(1, records)
}

fn acks_0<'a>(request: &ProduceRequest<'a>) -> ProduceRequest<'a> {
    ProduceRequest { acks: 0, ..request.clone() }
}

#[tokio::test(start_paused = true)]
async fn an_acknowledgement_that_does_not_come_in_time_says_where_the_records_are() {
    let node = Node::start().await;
    let begin = Instant::now();
    let records = batch(&["a"]);
    let partitions = vec![partition(3, &records), partition(0, &records)];
    let answer = node.send(13, &request(ALL, vec![to("", T, partitions)])).await;
    let waited = begin.elapsed();
    assert!(waited >= Duration::from_secs(1) && waited < Duration::from_millis(1_100));
    let response = answer.decode().unwrap();
    let [late, acked] = &response.responses[0].partition_responses[..] else {
        panic!("{response:?}");
    };
    assert_eq!((late.error_code, late.base_offset), (ErrorCode::REQUEST_TIMED_OUT, 0));
    assert_eq!((acked.error_code, acked.base_offset), (ErrorCode::NONE, 0));
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_sends_producers_to_the_next_one() {
    let node = Node::start().await;
    let begin = Instant::now();
    let producer = Some(ProducerFields { id: 7, epoch: 0, base_sequence: 0 });
    let records = batch_from(BatchTemplate { producer, ..BatchTemplate::new(0) }, &["a"]);
    let partitions = vec![partition(3, &records)];
    let sent = ProduceRequest { timeout_ms: 30_000, ..request(ALL, vec![to("t", T, partitions)]) };
    let (answer, ()) = tokio::join!(node.send(9, &sent), async {
        node.pass_ms(10).await;
        node.certainty.lose();
    });
    let elsewhere = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    assert_eq!(only(&answer.decode().unwrap()).error_code, elsewhere);
    assert!(begin.elapsed() < Duration::from_secs(5));
    // What nobody can acknowledge is not appended again and again.
    let answer = node.send(9, &sent).await;
    assert_eq!(only(&answer.decode().unwrap()).error_code, elsewhere);
    assert_eq!(node.partition(T, 3).log().log_end_offset(), Offset(1));
    // Nor does the client ask here for another leader again and again.
    let metadata = MetadataRequest { topics: None, ..MetadataRequest::default() };
    let answer = node.send(12, &metadata).await;
    let answer = answer.decode().unwrap();
    assert!(answer.brokers.iter().all(|broker| broker.node_id != NODE));
    let topic = answer.topics.iter().find(|topic| topic.topic_id == T).unwrap();
    let leaders = topic.partitions.iter().map(|it| (it.leader_id, it.error_code));
    assert!(leaders.clone().all(|(leader, _)| leader != NODE), "{topic:?}");
    assert!(leaders.into_iter().any(|leader| leader == (-1, ErrorCode::LEADER_NOT_AVAILABLE)));
    // Only the controller is away while others copy.
    let limits = partitions::ReadLimits { size_max: 1_000, at_least_one_batch: true };
    node.partition(T, 3).read_for_follower(&follower_fetch(0), limits).await.unwrap();
    let sent = ProduceRequest { timeout_ms: 1_500, ..sent };
    let answer = node.send(9, &sent).await;
    assert_eq!(only(&answer.decode().unwrap()).error_code, ErrorCode::REQUEST_TIMED_OUT);
}

/// A Java producer that is told only of brokers to which it has no connection may wait for one
/// that does not answer, and never come back here.
#[tokio::test(start_paused = true)]
async fn a_leader_that_was_cut_off_once_names_itself_when_the_controller_is_away_later() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    let partitions = vec![partition(3, &records)];
    let sent = ProduceRequest { timeout_ms: 30_000, ..request(ALL, vec![to("t", T, partitions)]) };
    node.certainty.lose();
    let answer = node.send(9, &sent).await;
    assert_eq!(only(&answer.decode().unwrap()).error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    node.pass_ms(10).await;
    node.certainty.regain();
    node.certainty.lose();
    let answer = node.send(12, &MetadataRequest::default()).await;
    assert!(answer.decode().unwrap().brokers.iter().any(|broker| broker.node_id == NODE));
}

#[tokio::test(start_paused = true)]
async fn acknowledgements_that_do_not_exist_are_refused() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    for acks in [2, -2, i16::MAX] {
        let sent = request(acks, vec![to("t", T, vec![partition(0, &records)])]);
        let answer = node.send(9, &sent).await;
        let response = answer.decode().unwrap();
        let refused = only(&response);
        assert_eq!(refused.error_code, ErrorCode::INVALID_REQUIRED_ACKS);
        assert_eq!((refused.base_offset, refused.log_start_offset), (-1, -1));
    }
    assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(0));
}

#[tokio::test(start_paused = true)]
async fn topics_that_are_not_there_or_not_for_this_client_are_errors_of_their_partitions() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    let nobody = Uuid::from_u128(9);
    let cases = [
        (12, "nobody", nobody, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        (13, "", nobody, ErrorCode::UNKNOWN_TOPIC_ID),
        (13, "", Uuid::ZERO, ErrorCode::UNKNOWN_TOPIC_ID),
        (12, "secret", nobody, ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        (13, "", Uuid::from_u128(503), ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        (12, "__consumer_offsets", nobody, ErrorCode::INVALID_TOPIC_EXCEPTION),
    ];
    for (version, name, id, expected) in cases {
        let topic = to(name, id, vec![partition(0, &records)]);
        assert_eq!(error_of(&node, version, topic).await, expected, "{name}");
    }
    let topic = to("t", T, vec![partition(99, &records)]);
    let unknown = error_of(&node, 9, topic).await;
    assert_eq!(unknown, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
}

#[tokio::test(start_paused = true)]
async fn the_admin_client_may_write_to_internal_topics() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    let topic = to("__consumer_offsets", Uuid::ZERO, vec![partition(0, &records)]);
    let admin = node.connect("__admin_client").await;
    let timeout = Duration::from_secs(1);
    let answer = admin.send(9, &request(1, vec![topic]), timeout).await;
    let answer = answer.unwrap();
    assert_eq!(only(&answer.decode().unwrap()).error_code, ErrorCode::NONE);
}

#[tokio::test(start_paused = true)]
async fn who_asks_the_wrong_broker_is_told_the_right_one_from_version_10_on() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    for (version, is_told) in [(9, false), (10, true), (13, true)] {
        let sent = request(1, vec![to("t", T, vec![partition(2, &records)])]);
        let answer = node.send(version, &sent).await;
        let response = answer.decode().unwrap();
        let refused = only(&response);
        assert_eq!(refused.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        let leader = LeaderIdAndEpoch { leader_id: 2, leader_epoch: 0 };
        if !is_told {
            assert_eq!(refused.current_leader, LeaderIdAndEpoch::default());
            assert!(response.node_endpoints.is_empty());
            continue;
        }
        assert_eq!(refused.current_leader, leader);
        let [endpoint] = &response.node_endpoints[..] else {
            panic!("{response:?}");
        };
        assert_eq!((endpoint.node_id, &*endpoint.host, endpoint.port), (2, "b2", 9092));
        assert_eq!(endpoint.rack.as_deref(), Some("r"));
    }
}

#[tokio::test(start_paused = true)]
async fn records_that_are_none_or_not_one_sound_batch_are_refused() {
    let node = Node::start().await;
    let null = PartitionProduceData { index: 0, records: None };
    let refused = error_of(&node, 9, to("t", T, vec![null])).await;
    assert_eq!(refused, ErrorCode::INVALID_RECORD);
    let mut old = batch(&["a"]);
    old[16] = 1;
    let mut corrupt = batch(&["a"]);
    corrupt[17] ^= 1;
    let two = [batch(&["a"]), batch(&["b"])].concat();
    let zstd = Compression::with_default_level(Codec::Zstd);
    let zstd = compressed(zstd, &["a"]);
    let cases: [(i16, &[u8], ErrorCode); 6] = [
        (9, &[], ErrorCode::INVALID_RECORD),
        (9, &[1, 2, 3], ErrorCode::INVALID_RECORD),
        (9, &old, ErrorCode::INVALID_RECORD),
        (9, &corrupt, ErrorCode::CORRUPT_MESSAGE),
        (9, &two, ErrorCode::INVALID_RECORD),
        (6, &zstd, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE),
    ];
    for (version, records, expected) in cases {
        let topic = to("t", T, vec![partition(0, records)]);
        assert_eq!(error_of(&node, version, topic).await, expected);
    }
    assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(0));
    let topic = to("t", T, vec![partition(0, &zstd)]);
    assert_eq!(error_of(&node, 7, topic).await, ErrorCode::NONE);
}

#[tokio::test(start_paused = true)]
async fn single_records_that_are_refused_are_named_from_version_8_on() {
    let node = Node::start().await;
    let records = batch(&["a", "b"]);
    for (version, named) in [(7, 0), (8, 2), (13, 2)] {
        let topic = to("compacted", COMPACTED, vec![partition(0, &records)]);
        let answer = node.send(version, &request(1, vec![topic])).await;
        let response = answer.decode().unwrap();
        let refused = only(&response);
        assert_eq!(refused.error_code, ErrorCode::INVALID_RECORD);
        assert_eq!(refused.record_errors.len(), named);
        assert_eq!(refused.error_message.is_some(), version >= 8);
        let no_key = "Compacted topic cannot accept message without key in topic partition \
                      compacted-0";
        for (index, error) in (0..).zip(&refused.record_errors) {
            assert_eq!(error.batch_index, index);
            assert_eq!(error.batch_index_error_message.as_deref(), Some(no_key));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_time_of_the_append_is_answered_where_records_get_it() {
    let node = Node::start().await;
    let records = batch(&["a"]);
    let topic = to("stamped", STAMPED, vec![partition(0, &records)]);
    let answer = node.send(9, &request(1, vec![topic])).await;
    assert_eq!(only(&answer.decode().unwrap()).log_append_time_ms, WALL_MS);
}

#[tokio::test(start_paused = true)]
async fn a_producer_that_repeats_a_batch_is_answered_with_the_first_offset() {
    let node = Node::start().await;
    let template = BatchTemplate {
        producer: Some(ProducerFields { id: 7, epoch: 0, base_sequence: 0 }),
        ..BatchTemplate::new(0)
    };
    let records = batch_from(template, &["a", "b"]);
    for _ in 0..2 {
        let sent = request(1, vec![to("t", T, vec![partition(0, &records)])]);
        let answer = node.send(9, &sent).await;
        let response = answer.decode().unwrap();
        let written = only(&response);
        assert_eq!((written.error_code, written.base_offset), (ErrorCode::NONE, 0));
    }
    assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(2));
}

/// A batch of one record of an idempotent producer.
fn numbered(base_sequence: i32) -> Vec<u8> {
    let producer = Some(ProducerFields { id: 7, epoch: 0, base_sequence });
    batch_from(BatchTemplate { producer, ..BatchTemplate::new(0) }, &["a"])
}

/// KAFKA-15591.
#[tokio::test(start_paused = true)]
async fn no_batch_overtakes_a_first_one_that_came_before_its_topic() {
    let id = Uuid::from_u128(900);
    for version in [9, 13] {
        let node = Node::start().await;
        let send = async |sequence| {
            error_of(&node, version, to("u", id, vec![partition(0, &numbered(sequence))])).await
        };
        let refusal = send(0).await;
        assert!(refusal.is_retriable());
        let created = crate::testing::node::partition(id, 0, &[NODE]);
        node.apply(&[records::topic("u", id), created]).await;
        assert_eq!(send(1).await, refusal, "version {version}");
        assert_eq!([send(0).await, send(1).await], [ErrorCode::NONE; 2]);
    }
}

/// librdkafka would report the first batch as delivered together with the second one.
#[tokio::test(start_paused = true)]
async fn no_batch_of_a_forgotten_producer_overtakes_one_that_found_no_room() {
    let node = Node::start().await;
    let send = async |acks, sequence| {
        let records = numbered(sequence);
        let sent = request(acks, vec![to("t", T, vec![partition(3, &records)])]);
        only(&node.send(9, &sent).await.decode().unwrap()).error_code
    };
    let replicated = node.partition(T, 3);
    let window = replicated.produce_window(replica::Acks::All).unwrap();
    let _full: Vec<_> = std::iter::from_fn(|| window.try_reserve(usize::MAX)).collect();
    assert_eq!(send(ALL, 5).await, ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!(send(1, 6).await, ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!([send(1, 5).await, send(1, 6).await], [ErrorCode::NONE; 2]);

    // Once the log knows the producer, the gap after a refused batch is no reason for a new epoch.
    assert_eq!([send(ALL, 7).await, send(1, 8).await], [ErrorCode::NOT_ENOUGH_REPLICAS; 2]);
    tokio::time::advance(Duration::from_secs(6)).await;
    assert_eq!(send(1, 8).await, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
}

/// librdkafka does so, and ends if it is refused.
#[tokio::test(start_paused = true)]
async fn a_producer_goes_on_counting_in_a_topic_that_was_created_again() {
    let node = Node::start().await;
    let error = error_of(&node, 9, to("t", T, vec![partition(0, &numbered(5))])).await;
    assert_eq!(error, ErrorCode::NONE);
}

#[tokio::test(start_paused = true)]
async fn a_transaction_needs_a_transactional_id_and_its_coordinator() {
    let node = Node::start().await;
    let (records, plain) = (transactional_batch(0, 0, "a"), batch(&["b"]));
    let refusal = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    // Nobody coordinates transactions yet.
    let later = ErrorCode::NOT_ENOUGH_REPLICAS;
    let cases = [
        (None, [refusal, refusal]),
        (Some("secret"), [refusal, refusal]),
        (Some("mine"), [later, ErrorCode::NONE]),
    ];
    for (id, expected) in cases {
        let partitions = vec![partition(0, &records), partition(1, &plain)];
        let mut sent = request(ALL, vec![to("t", T, partitions)]);
        sent.transactional_id = id.map(Into::into);
        let answer = node.send(9, &sent).await;
        let response = answer.decode().unwrap();
        let errors = response.responses[0].partition_responses.iter();
        let errors: Vec<_> = errors.map(|partition| partition.error_code).collect();
        assert_eq!(errors, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn who_produces_too_much_is_told_for_how_long_he_is_held_back() {
    let node = Node::start().await;
    node.throttle.ms.store(250, Ordering::Relaxed);
    let records = batch(&["a"]);
    let begin = Instant::now();
    for (count, held_back_ms) in [(1, 0), (2, 250)] {
        let sent = request(1, vec![to("t", T, vec![partition(0, &records)])]);
        let answer = node.send(9, &sent).await;
        assert_eq!(answer.decode().unwrap().throttle_time_ms, 250);
        let offset = node.partition(T, 0).log().log_end_offset();
        assert_eq!(offset, Offset(count));
        assert!(begin.elapsed() >= Duration::from_millis(held_back_ms));
    }
}

#[tokio::test(start_paused = true)]
async fn what_goes_into_a_topic_is_counted() {
    let node = Node::start().await;
    let (records, large) = (batch(&["a", "b"]), batch(&[&"x".repeat(900_000)]));
    let mut size_bytes = 0;
    for (index, records) in [(0, &records), (1, &records), (0, &large), (2, &records)] {
        let sent = request(1, vec![to("t", T, vec![partition(index, records)])]);
        node.send(9, &sent).await;
        if index < 2 {
            size_bytes += records.len() as u64;
        }
    }
    let mut forged = records.clone();
    forged[0] = 1;
    node.send(9, &request(1, vec![to("t", T, vec![partition(0, &forged)])])).await;
    assert_eq!(node.count_of_t("messagesin").await, 5);
    assert_eq!(node.count_of_t("bytesin").await, size_bytes);
    assert_eq!(node.count_of_t("totalproducerequests").await, 4);
    assert_eq!(node.count_of_t("failedproducerequests").await, 1);
    assert_eq!(node.count_of_t("bytesrejected").await, 0);
}
