//! Offsets in transactions, with the group's coordinator and a transaction coordinator that answers
//! as the test says.

use std::time::Duration;

use protocol::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::generated::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::generated::{OffsetFetchRequest, TxnOffsetCommitRequest, WriteTxnMarkersRequest};
use protocol::{ErrorCode, Uuid};

use crate::testing::node::{Node, T};
use crate::testing::transactions::ScriptedCoordinator;
use context::testing::requests::offset_fetch_group;
use metadata::topic_names::CONSUMER_OFFSETS;

/// Commits an offset for partition 0 of a topic in a transaction of producer 7.
async fn commit(
    node: &Node,
    version: i16,
    [transactional_id, group_id, topic]: [&str; 3],
    (epoch, offset): (i16, i64),
) -> ErrorCode {
    let request = TxnOffsetCommitRequest {
        transactional_id: transactional_id.into(),
        group_id: group_id.into(),
        producer_id: 7,
        producer_epoch: epoch,
        topics: vec![TxnOffsetCommitRequestTopic {
            name: topic.into(),
            topic_id: if topic == "t" { T } else { Uuid::from_u128(1) },
            partitions: vec![TxnOffsetCommitRequestPartition {
                committed_offset: offset,
                ..TxnOffsetCommitRequestPartition::default()
            }],
        }],
        ..TxnOffsetCommitRequest::default()
    };
    let answer = node.send(version, &request).await;
    let response = answer.decode().unwrap();
    let [partition] = &response.topics[0].partitions[..] else {
        panic!("one partition is answered: {response:?}");
    };
    partition.error_code
}

/// Writes the marker that ends the transaction of producer 7 in the partition of the groups.
async fn end(node: &Node, epoch: i16, transaction_result: bool) -> ErrorCode {
    let marker = WritableTxnMarker {
        producer_id: 7,
        producer_epoch: epoch,
        transaction_result,
        topics: vec![WritableTxnMarkerTopic {
            name: CONSUMER_OFFSETS.into(),
            partition_indexes: vec![0],
        }],
        ..WritableTxnMarker::default()
    };
    let coordinator = node.connect("coordinator").await;
    let request = WriteTxnMarkersRequest { markers: vec![marker] };
    let answer = coordinator.send(1, &request, Duration::from_secs(60)).await.unwrap();
    answer.decode().unwrap().markers[0].topics[0].partitions[0].error_code
}

/// The offset of partition 0 of `t`, or the error with which it is to be waited for.
async fn stable_offset(node: &Node) -> Result<i64, ErrorCode> {
    let request = OffsetFetchRequest {
        groups: vec![offset_fetch_group("g", "t")],
        require_stable: true,
        ..OffsetFetchRequest::default()
    };
    let answer = node.send(9, &request).await;
    let response = answer.decode().unwrap();
    let partition = &response.groups[0].topics[0].partitions[0];
    match partition.error_code {
        ErrorCode::NONE => Ok(partition.committed_offset),
        error => Err(error),
    }
}

#[tokio::test(start_paused = true)]
async fn offsets_wait_for_the_end_of_their_transaction_in_every_version() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    node.start_groups().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    let mut committed = -1;
    for version in 0..=6 {
        for result in [false, true] {
            // From version 5 on each transaction has an epoch of its own.
            let epoch = if version < 5 { 0 } else { (version - 5) * 2 + 1 + i16::from(result) };
            let offset = i64::from(version) * 10;
            let error = commit(&node, version, ["mine", "g", "t"], (epoch, offset)).await;
            assert_eq!(error, ErrorCode::NONE, "{version}");
            let verb = if version < 5 { "verify" } else { "add" };
            let expected = [format!("{verb} mine 7/{epoch} __consumer_offsets[0]")];
            assert_eq!(coordinator.asked(), expected);
            let again = commit(&node, version, ["mine", "g", "t"], (epoch, offset + 1)).await;
            assert_eq!((again, coordinator.asked().len()), (ErrorCode::NONE, 0));
            assert_eq!(stable_offset(&node).await, Err(ErrorCode::UNSTABLE_OFFSET_COMMIT));
            assert_eq!(end(&node, epoch, result).await, ErrorCode::NONE);
            committed = if result { offset + 1 } else { committed };
            assert_eq!(stable_offset(&node).await, Ok(committed));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_offset_that_waits_past_the_end_of_its_transaction_is_refused() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    node.start_groups().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    coordinator.is_holding.send_replace(true);
    let ending = async {
        coordinator.until_asked().await;
        assert_eq!(end(&node, 0, false).await, ErrorCode::NONE);
        coordinator.is_holding.send_replace(false);
    };
    let (error, ()) = tokio::join!(commit(&node, 4, ["mine", "g", "t"], (0, 1)), ending);
    assert_eq!(error, ErrorCode::INVALID_TXN_STATE);
    assert_eq!(stable_offset(&node).await, Ok(-1));
}

#[tokio::test(start_paused = true)]
async fn who_may_not_commit_is_told_why() {
    let node = Node::start().await;
    node.start_groups().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    let cases = [
        (["secret", "g", "t"], ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
        (["mine", "secret", "t"], ErrorCode::GROUP_AUTHORIZATION_FAILED),
        (["mine", "g", "secret"], ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        (["mine", "g", "nothing"], ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        (["mine", "", "t"], ErrorCode::INVALID_GROUP_ID),
    ];
    for (names, expected) in cases {
        assert_eq!(commit(&node, 3, names, (0, 1)).await, expected);
    }
    let unknown = commit(&node, 6, ["mine", "g", "nothing"], (0, 1)).await;
    assert_eq!(unknown, ErrorCode::UNKNOWN_TOPIC_ID);
    let cases = [
        (3, ErrorCode::TRANSACTION_ABORTABLE, ErrorCode::INVALID_TXN_STATE),
        (4, ErrorCode::TRANSACTION_ABORTABLE, ErrorCode::TRANSACTION_ABORTABLE),
        (4, ErrorCode::PRODUCER_FENCED, ErrorCode::INVALID_PRODUCER_EPOCH),
        (4, ErrorCode::CONCURRENT_TRANSACTIONS, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        (1, ErrorCode::CONCURRENT_TRANSACTIONS, ErrorCode::COORDINATOR_NOT_AVAILABLE),
    ];
    for (version, error, expected) in cases {
        coordinator.errors.lock().unwrap().push_back(error);
        let refused = commit(&node, version, ["mine", "g", "t"], (0, 1)).await;
        assert_eq!(refused, expected, "{version} {error:?}");
    }
}
