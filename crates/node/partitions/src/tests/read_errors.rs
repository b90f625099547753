//! Sectors that a fetch cannot read.

use super::node::*;
use crate::Found;
use protocol::ErrorCode;
use std::sync::Arc;
use std::time::Duration;
use storage::disk::DiskErrorKind;
use storage::disk::simulated::{Fault, Operation, SimulatedDisk};

const PAGE_BYTES: usize = 4096;
/// Most of a page: the batches at offsets 1 and 2 have a part in the second page.
const VALUE_BYTES: usize = 3000;

/// A node whose partitions 0 and 1 have so many batches.
async fn node(batch_count: usize) -> Node {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), topic(), partition(0, &[1]), partition(1, &[1])]).await;
    for index in [0, 1] {
        for _ in 0..batch_count {
            append_acked(&node.find(index), &"a".repeat(VALUE_BYTES)).await;
        }
    }
    node
}

fn fail(node: &Node, operation: Operation, path_suffix: &str, successes_before: u64) {
    let (path_suffix, kind) = (path_suffix.to_owned(), DiskErrorKind::Failed);
    node.disk.order_fault(Fault { operation, path_suffix, successes_before, kind });
}

fn fail_read(node: &Node, successes_before: u64) {
    fail(node, Operation::Read, "t-0/00000000000000000000.log", successes_before);
}

/// Fetches as a connection does; the size of the records is none if they cannot be sent.
async fn fetch(node: &Node, index: i32, offset: i64) -> Result<Option<usize>, ErrorCode> {
    let read = node.find(index).read(&read_from(offset), LIMITS).await?;
    let Found::Records { slice, .. } = read.found else {
        panic!("there are records at {offset}");
    };
    Ok(slice.copy(usize::MAX).await.ok().map(|bytes| bytes.len()))
}

fn findings(node: &Node) -> Vec<String> {
    node.environment.findings.current().into_iter().map(|it| it.message).collect()
}

async fn pass_seconds(node: &Node, seconds: u64) {
    node.environment.timers.sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn only_fetches_of_an_unreadable_page_fail_and_only_while_it_is_unreadable() {
    let node = node(4).await;
    let whole = fetch(&node, 0, 0).await;
    // The whole read, the read of the second page, and the first recheck.
    [0, 2, 3].into_iter().for_each(|successes_before| fail_read(&node, successes_before));
    assert_eq!(fetch(&node, 0, 0).await, Ok(None));
    pass_seconds(&node, 2).await;
    assert_eq!(fetch(&node, 0, 0).await, Ok(Some(PAGE_BYTES)));
    for offset in [1, 2] {
        assert_eq!(fetch(&node, 0, offset).await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    }
    assert!(matches!(fetch(&node, 0, 3).await, Ok(Some(_))));
    assert_eq!(fetch(&node, 1, 0).await, whole);
    append_acked(&node.find(0), "b").await;
    let messages = findings(&node);
    assert!(messages[0].contains("position 4096 of segment 0 of t-0"), "{messages:?}");
    pass_seconds(&node, 2).await;
    assert!(matches!(fetch(&node, 0, 1).await, Ok(Some(_))));
    assert!(findings(&node).is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_batch_header_does_not_take_the_directory_offline() {
    let node = node(100).await;
    fail_read(&node, 0);
    for _ in 0..2 {
        assert_eq!(fetch(&node, 0, 1).await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    }
    assert_eq!(findings(&node).len(), 1);
    pass_seconds(&node, 2).await;
    assert!(matches!(fetch(&node, 0, 1).await, Ok(Some(_))));
    assert!(findings(&node).is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_disk_that_fails_reads_and_writes_goes_offline() {
    let node = node(4).await;
    [0, 1].into_iter().for_each(|successes_before| fail_read(&node, successes_before));
    fail(&node, Operation::Sync, "", 0);
    assert_eq!(fetch(&node, 0, 0).await, Ok(None));
    pass_seconds(&node, 1).await;
    assert!(!node.find(0).log_directory().is_online());
}

#[tokio::test(start_paused = true)]
async fn a_read_that_hangs_while_a_response_is_sent_is_a_stall() {
    let node = node(4).await;
    let partition = node.find(0);
    let Found::Records { slice, .. } = partition.read(&read_from(0), LIMITS).await.unwrap().found
    else {
        panic!("there are records");
    };
    node.disk.stall_below(partition.log_directory().path());
    net::spawn(async move { slice.copy(usize::MAX).await });
    pass_seconds(&node, 6).await;
    assert!(partition.log_directory().is_stalled());
}
