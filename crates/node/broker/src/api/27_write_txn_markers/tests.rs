//! Markers for partitions of topics. Those for groups are tested with their coordinators.

use std::time::Duration;

use metadata::image::NO_LEADER_CHANGE;
use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord};
use protocol::generated::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::generated::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use protocol::ids::Offset;
use protocol::records::{
    BatchTemplate, Batches, EndTransactionMarker, ProducerFields, TransactionResult,
};
use protocol::{ErrorCode, Uuid};
use storage::log::AppendOrigin;
use tokio::time::Instant;

use crate::testing::node::{Node, T, batch_from, partition};
use crate::testing::transactions::transactional_batch;
use context::testing::environment::NODE;
use context::testing::records;

const PRODUCER: i64 = 7;
const SLOW: Uuid = Uuid::from_u128(800);

/// A marker for partitions of `t`.
fn marker(epoch: i16, coordinator_epoch: i32, partitions: &[i32]) -> WritableTxnMarker<'static> {
    WritableTxnMarker {
        producer_id: PRODUCER,
        producer_epoch: epoch,
        transaction_result: false,
        topics: vec![WritableTxnMarkerTopic {
            name: "t".into(),
            partition_indexes: partitions.to_vec(),
        }],
        coordinator_epoch,
        transaction_version: 0,
    }
}

/// Sends markers, and returns the error of each partition in the order of the response.
async fn write(
    node: &Node,
    version: i16,
    markers: Vec<WritableTxnMarker<'static>>,
) -> Vec<(i32, ErrorCode)> {
    let answer = node.send(version, &WriteTxnMarkersRequest { markers }).await;
    let answer: WriteTxnMarkersResponse<'_> = answer.decode().unwrap();
    let [marker] = &answer.markers[..] else {
        panic!("one producer has one result: {answer:?}");
    };
    assert_eq!(marker.producer_id, PRODUCER);
    let partitions = marker.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.map(|partition| (partition.partition_index, partition.error_code)).collect()
}

/// Begins a transaction as a log of Apache Kafka may have it.
async fn begin(node: &Node, partition: i32, epoch: i16) {
    let template = BatchTemplate {
        producer: Some(ProducerFields { id: PRODUCER, epoch, base_sequence: 0 }),
        transactional: true,
        ..BatchTemplate::new(0)
    };
    let mut records = batch_from(template, &["a"]);
    node.append(T, partition, AppendOrigin::Replication, &mut records).await;
}

#[tokio::test(start_paused = true)]
async fn a_marker_ends_the_transaction_in_each_partition_that_is_led_here() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    begin(&node, 0, 3).await;
    begin(&node, 1, 3).await;
    let written = write(&node, 1, vec![marker(3, 5, &[0, 1, 2, 9])]).await;
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let expected = [(0, ErrorCode::NONE), (1, ErrorCode::NONE), (2, unknown), (9, unknown)];
    assert_eq!(written, expected);
    for index in [0, 1] {
        let partition = node.partition(T, index);
        let stable = partition.log().last_stable_offset(partition.high_watermark());
        assert_eq!(stable, Offset(2));
        let aborted = partition.log().aborted_transactions(Offset(0), Offset(2));
        assert_eq!(aborted.len(), 1);
    }
    let log = node.log_bytes(T, 0).await;
    let control = Batches::new(&log).nth(1).unwrap().unwrap();
    assert!(control.header().attributes.is_control());
    let mut decompressor = protocol::compression::Decompressor::new();
    let mut records = control.records(&mut decompressor, 1_000).unwrap();
    let end = EndTransactionMarker::decode(&records.next().unwrap().unwrap()).unwrap();
    let expected = EndTransactionMarker { result: TransactionResult::Abort, coordinator_epoch: 5 };
    assert_eq!(end, expected);
}

#[tokio::test(start_paused = true)]
async fn an_administrator_ends_a_transaction_whose_coordinator_nobody_knows() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    // Kafka's tool sends 0 for a producer without a coordinator epoch, other clients send -1.
    for (partition, coordinator_epoch) in [(0, 0), (1, -1)] {
        begin(&node, partition, 3).await;
        let log = node.partition(T, partition);
        assert_eq!(log.log().last_stable_offset(Offset(1)), Offset(0));
        let written = write(&node, 2, vec![marker(3, coordinator_epoch, &[partition])]).await;
        assert_eq!(written, [(partition, ErrorCode::NONE)]);
        assert_eq!(log.log().last_stable_offset(log.high_watermark()), Offset(2));
    }
}

/// KAFKA-19446: before transaction version 2 its epochs are those of the next transaction.
#[tokio::test(start_paused = true)]
async fn a_request_that_its_coordinator_has_given_up_does_not_end_the_next_transaction() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    let request = WriteTxnMarkersRequest { markers: vec![marker(3, 5, &[0])] };
    let timeout = Duration::from_secs(1);
    let (given_up, other) = (node.connect("broker-2").await, node.connect("broker-3").await);
    begin(&node, 0, 3).await;
    node.connect("broker-2").await.send(1, &request, timeout).await.unwrap();
    begin(&node, 0, 3).await;
    assert!(given_up.send(1, &request, timeout).await.is_err());
    let partition = node.partition(T, 0);
    assert_eq!(partition.log().log_end_offset(), Offset(3));
    other.send(1, &request, timeout).await.unwrap();
    assert_eq!(partition.log().log_end_offset(), Offset(4));
}

#[tokio::test(start_paused = true)]
async fn markers_of_the_past_are_refused() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    begin(&node, 0, 3).await;
    let late = WritableTxnMarker { transaction_version: 2, ..marker(3, 5, &[0]) };
    let cases = [
        (marker(2, 5, &[0]), ErrorCode::INVALID_PRODUCER_EPOCH),
        (late, ErrorCode::INVALID_PRODUCER_EPOCH),
        (marker(3, 5, &[0]), ErrorCode::NONE),
        (marker(3, 4, &[0]), ErrorCode::TRANSACTION_COORDINATOR_FENCED),
    ];
    for (marker, expected) in cases {
        assert_eq!(write(&node, 2, vec![marker]).await, [(0, expected)]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_producer_is_answered_once_and_only_those_who_may_act_on_the_cluster_write() {
    let node = Node::start().await;
    let markers = || vec![marker(3, 5, &[0]), marker(3, 5, &[1])];
    let refused = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    assert_eq!(write(&node, 1, markers()).await, [(0, refused), (1, refused)]);
    assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(0));
    node.rights.allow_cluster(true);
    assert_eq!(write(&node, 1, markers()).await, [(0, ErrorCode::NONE), (1, ErrorCode::NONE)]);
}

/// A node that leads `u-0`, whose other in-sync replica does not fetch.
async fn node_with_slow_partition() -> Node {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    node.apply(&[records::broker(9), records::topic("u", SLOW), partition(SLOW, 0, &[NODE, 9])])
        .await;
    node
}

fn slow_marker() -> WritableTxnMarker<'static> {
    let topics = vec![WritableTxnMarkerTopic { name: "u".into(), partition_indexes: vec![0] }];
    WritableTxnMarker { topics, ..marker(3, 5, &[]) }
}

/// Removes the slow replica from the ISR, which commits the marker.
async fn shrink_isr(node: &Node, leader: i32) {
    let alone = PartitionChangeRecord {
        partition_id: 0,
        topic_id: SLOW,
        leader,
        isr: Some(vec![NODE]),
        ..PartitionChangeRecord::default()
    };
    node.apply(&[MetadataRecord::PartitionChange(alone)]).await;
    node.pass_ms(400).await;
}

/// A node whose marker in `u-0` was committed after the response, and before the retry.
async fn node_with_uncollected_marker() -> Node {
    let node = node_with_slow_partition().await;
    let written = write(&node, 1, vec![slow_marker()]).await;
    assert_eq!(written, [(0, ErrorCode::NOT_LEADER_OR_FOLLOWER)]);
    shrink_isr(&node, NO_LEADER_CHANGE).await;
    node
}

/// Writes the marker to `u-0`, and returns the log end offset.
async fn end_after_write(node: &Node) -> Offset {
    assert_eq!(write(node, 1, vec![slow_marker()]).await, [(0, ErrorCode::NONE)]);
    node.partition(SLOW, 0).log().log_end_offset()
}

#[tokio::test(start_paused = true)]
async fn a_partition_whose_replicas_stand_still_does_not_hold_up_others() {
    let node = node_with_slow_partition().await;
    let mut both = marker(3, 5, &[0]);
    both.topics.append(&mut slow_marker().topics);
    let begin = Instant::now();
    let late = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    for _ in 0..3 {
        let written = write(&node, 2, vec![both.clone()]).await;
        assert_eq!(written, [(0, ErrorCode::NONE), (0, late)]);
    }
    assert!(begin.elapsed() < Duration::from_secs(1));
    let log = node.partition(SLOW, 0);
    assert_eq!(log.log().log_end_offset(), Offset(1), "it is written once");
    shrink_isr(&node, NO_LEADER_CHANGE).await;
    let written = write(&node, 2, vec![both]).await;
    assert_eq!(written, [(0, ErrorCode::NONE), (0, ErrorCode::NONE)]);
}

#[tokio::test(start_paused = true)]
async fn a_retry_gets_the_result_of_a_slow_write_once() {
    let node = node_with_uncollected_marker().await;
    assert_eq!(end_after_write(&node).await, Offset(1), "the retry appends nothing");
    assert_eq!(end_after_write(&node).await, Offset(2), "the next transaction has its own marker");
}

#[tokio::test(start_paused = true)]
async fn a_result_that_was_not_collected_does_not_end_a_later_transaction() {
    let node = node_with_uncollected_marker().await;
    let mut records = transactional_batch(3, 0, "a");
    node.append(SLOW, 0, AppendOrigin::Replication, &mut records).await;
    assert_eq!(end_after_write(&node).await, Offset(3));

    // Another leader may have ended the transaction meanwhile.
    let node = node_with_uncollected_marker().await;
    shrink_isr(&node, NODE).await;
    assert_eq!(end_after_write(&node).await, Offset(2));

    let node = node_with_uncollected_marker().await;
    node.pass_ms(61_000).await;
    assert_eq!(end_after_write(&node).await, Offset(2));
}
