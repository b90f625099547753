//! Loading a partition from its log.

use std::sync::Arc;

use protocol::ErrorCode;
use storage::disk::simulated::SimulatedDisk;

use super::node::{
    LOCAL, Node, OTHER, TOPIC_ID, commit_error, elect, in_sync, join_answer, records, remove,
    set_on_offsets,
};

#[tokio::test(start_paused = true)]
async fn whoever_asks_while_the_log_is_read_is_told_to_come_again() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&records(&[LOCAL])).await;
    node.loaded().await;
    assert_eq!(commit_error(node.commit("g", 7)).await, ErrorCode::NONE);
    node.apply(&[elect(LOCAL)]).await;
    node.disk.stall();
    let loading = Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    assert_eq!(node.committed("g").await, loading);
    let error = commit_error(node.commit("g", 8)).await;
    assert_eq!(error, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    node.disk.resume();
    node.loaded().await;
    assert_eq!(node.committed("g").await, Ok(7));
}

#[tokio::test(start_paused = true)]
async fn a_leadership_that_goes_while_the_log_is_read_ends_the_reading() {
    let node = Node::alone().await;
    assert_eq!(commit_error(node.commit("g", 7)).await, ErrorCode::NONE);
    node.apply(&[elect(LOCAL)]).await;
    node.disk.stall();
    assert!(node.committed("g").await.is_err());
    node.groups.close().await;
    assert_eq!(node.committed("g").await, Err(ErrorCode::NOT_COORDINATOR));
}

#[tokio::test(start_paused = true)]
async fn what_is_not_committed_yet_is_waited_for() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&records(&[LOCAL, OTHER])).await;
    node.loaded().await;
    let committing = node.commit("g", 7);
    // This read comes after the commit.
    assert_eq!(node.committed("g").await, Ok(-1));
    // The record is in the log, which the next coordinator replays.
    node.apply(&[elect(LOCAL)]).await;
    assert_eq!(commit_error(committing).await, ErrorCode::NOT_COORDINATOR);
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
    let loading = Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    assert_eq!(node.committed("g").await, loading);
}

#[tokio::test(start_paused = true)]
async fn groups_are_served_while_too_few_replicas_are_in_sync_to_commit() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&records(&[LOCAL, OTHER])).await;
    node.loaded().await;
    node.apply(&[in_sync(&[LOCAL])]).await;
    let (_, follower) = node.stable_pair().await;
    assert_eq!(commit_error(node.commit("known", 7)).await, ErrorCode::NONE);
    node.apply(&[in_sync(&[LOCAL, OTHER])]).await;
    let uncommitted = node.commit("in the tail", 8);
    assert_eq!(node.committed("in the tail").await, Ok(-1));

    let two = set_on_offsets("min.insync.replicas", "2");
    node.apply(&[two]).await;
    node.apply(&[in_sync(&[LOCAL]), elect(LOCAL)]).await;
    assert_eq!(commit_error(uncommitted).await, ErrorCode::NOT_COORDINATOR);
    node.loaded().await;
    assert_eq!(node.committed("known").await, Ok(7));
    assert_eq!(node.heartbeat(&follower).await, ErrorCode::NONE);
    assert_eq!(join_answer(node.join(&follower)).await.error_code, ErrorCode::NONE);
    let refused = commit_error(node.commit("known", 9)).await;
    assert_eq!(refused, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    // Neither the offset that may vanish, nor that the group has none.
    let loading = Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    assert_eq!(node.committed("in the tail").await, loading);

    node.apply(&[in_sync(&[LOCAL, OTHER])]).await;
    node.other_has(node.log_partition().log().log_end_offset().0).await;
    assert_eq!(node.committed("in the tail").await, Ok(8));
    assert_eq!(node.committed("known").await, Ok(7));
}

#[tokio::test(start_paused = true)]
async fn offsets_that_have_outlived_their_topic_are_deleted() {
    let node = Node::alone().await;
    assert_eq!(commit_error(node.commit("g", 7)).await, ErrorCode::NONE);
    let node = node.restart().await;
    assert_eq!(node.committed("g").await, Ok(7));
    // The node stops before the coordinator has deleted them.
    node.apply_to_partitions(&[remove(TOPIC_ID)]).await;
    let node = node.restart().await;
    assert_eq!(node.committed("g").await, Ok(-1));
}
