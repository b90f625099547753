//! Two replicas: records are not committed until the other one has them.

use std::time::Duration;

use metadata::features::METADATA_VERSION;
use metadata::image::NO_LEADER;
use protocol::ErrorCode;
use protocol::generated::metadata::{FeatureLevelRecord, MetadataRecord};
use protocol::ids::Offset;
use storage::disk::DiskErrorKind;
use storage::disk::simulated::{Fault, Operation};

use super::node::{LOCAL, Node, OTHER, commit_error, elect, in_sync};
use crate::coordinators::runtime::load;
use controller::testing::pass;

/// Longer than a load waits for a repair.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::test(start_paused = true)]
async fn commits_are_answered_and_shown_in_order_as_the_other_replica_has_them() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    let mut first = node.commit("g", 1);
    let mut second = node.commit("g", 2);
    assert_eq!(node.committed("g").await, Ok(-1));
    assert!(first.try_recv().is_err() && second.try_recv().is_err());
    node.other_has(1).await;
    assert_eq!(commit_error(first).await, ErrorCode::NONE);
    assert_eq!(node.committed("g").await, Ok(1));
    assert!(second.try_recv().is_err());
    node.other_has(2).await;
    assert_eq!(commit_error(second).await, ErrorCode::NONE);
    assert_eq!(node.committed("g").await, Ok(2));
}

#[tokio::test(start_paused = true)]
async fn uncommitted_records_are_the_next_coordinators_if_the_log_keeps_them() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    let committing = node.commit("g", 7);
    assert_eq!(node.committed("g").await, Ok(-1));
    // The task sees the error of its append before it is stopped.
    let resigned = node.apply_to_partitions(&[elect(OTHER)]).await;
    assert_eq!(resigned.resigned.len(), 1);
    assert_eq!(commit_error(committing).await, ErrorCode::NOT_COORDINATOR);
    assert_eq!(node.committed("g").await, Err(ErrorCode::NOT_COORDINATOR));
    node.apply(&[elect(LOCAL)]).await;
    let loading = Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    assert_eq!(node.committed("g").await, loading);
    node.other_has(1).await;
    node.loaded().await;
    assert_eq!(node.committed("g").await, Ok(7));
    let committing = node.commit("g", 8);
    assert_eq!(node.committed("g").await, Ok(7));
    node.other_has(2).await;
    assert_eq!(commit_error(committing).await, ErrorCode::NONE);
}

/// Has the coordinator begin anew after two groups have committed, the first of which in a record
/// that is damaged by then.
async fn load_damaged(node: &Node) {
    for (group, end) in [("a", 1), ("b", 2)] {
        let committing = node.commit(group, 1);
        assert_eq!(node.committed(group).await, Ok(-1));
        node.other_has(end).await;
        assert_eq!(commit_error(committing).await, ErrorCode::NONE);
    }
    flip_first_record(node);
    node.apply(&[elect(LOCAL)]).await;
    pass(REPAIR_TIMEOUT).await;
}

fn flip_first_record(node: &Node) {
    let segment = node.log_partition().log().directory().join("00000000000000000000.log");
    node.disk.flip_bit(&segment, 70, 0).unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_coordinator_without_a_successor_waits_for_the_repair_of_its_log() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    load_damaged(&node).await;
    node.apply(&[elect(NO_LEADER), in_sync(&[LOCAL])]).await;
    node.apply(&[elect(LOCAL)]).await;
    pass(REPAIR_TIMEOUT / 3).await;
    assert_eq!(node.committed("a").await, Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
    flip_first_record(&node);
    pass(REPAIR_TIMEOUT).await;
    assert_eq!(node.committed("a").await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn a_coordinator_retries_a_read_error_and_skips_no_record() {
    let node = Node::alone().await;
    assert_eq!(commit_error(node.commit("a", 1)).await, ErrorCode::NONE);
    for _ in 0..10 {
        node.disk.order_fault(Fault::new(Operation::Read, ".log", DiskErrorKind::Failed));
    }
    node.apply(&[elect(LOCAL)]).await;
    pass(4 * REPAIR_TIMEOUT).await;
    assert!(node.log_partition().log_directory().is_online());
    assert_eq!(node.committed("a").await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn a_damaged_log_is_left_to_a_replica_that_can_lead() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    load_damaged(&node).await;
    assert_eq!(node.committed("b").await, Err(ErrorCode::NOT_COORDINATOR));
    // Nobody else is in sync: its offsets are the best there are.
    node.apply(&[elect(NO_LEADER), in_sync(&[LOCAL])]).await;
    node.apply(&[elect(LOCAL)]).await;
    pass(REPAIR_TIMEOUT).await;
    assert_eq!(node.committed("a").await, Ok(-1));
    assert_eq!(node.committed("b").await, Ok(1));
}

/// Its controller cannot be told to have another replica lead.
#[tokio::test(start_paused = true)]
async fn a_damaged_log_is_read_as_far_as_it_goes_in_a_cluster_without_directories() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    let version_3_6 = FeatureLevelRecord { name: METADATA_VERSION.to_owned(), feature_level: 14 };
    node.apply(&[MetadataRecord::FeatureLevel(version_3_6)]).await;
    load_damaged(&node).await;
    assert_eq!(node.committed("b").await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn uncommitted_records_are_not_committed_by_those_that_come_in_their_place() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    let _committing = node.commit("g", 7);
    assert_eq!(node.committed("g").await, Ok(-1));
    let partition = node.log_partition();
    let epoch = partition.leader_epoch();
    node.other_has(1).await;
    assert_eq!(load::committed(&partition, Offset(1), epoch).await, Ok(()));
    node.apply_to_partitions(&[elect(OTHER)]).await;
    let replaced = load::committed(&partition, Offset(1), epoch).await;
    assert_eq!(replaced, Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
}

/// The groups hear of a lost lead only when all logs of the node have followed the metadata.
#[tokio::test(start_paused = true)]
async fn a_coordinator_answers_nothing_once_its_partition_does_not_lead() {
    let node = Node::leading(&[LOCAL, OTHER]).await;
    let committing = node.commit("g", 7);
    assert_eq!(node.committed("g").await, Ok(-1));
    node.other_has(1).await;
    assert_eq!(commit_error(committing).await, ErrorCode::NONE);
    node.apply_to_partitions(&[elect(OTHER)]).await;
    assert_eq!(node.committed("g").await, Err(ErrorCode::NOT_COORDINATOR));
    assert_eq!(node.heartbeat("m").await, ErrorCode::NOT_COORDINATOR);
    node.apply(&[elect(LOCAL)]).await;
    node.loaded().await;
    assert_eq!(node.committed("g").await, Ok(7));
}
