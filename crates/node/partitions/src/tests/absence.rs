//! A follower of a compacted topic gets records behind a gap, two days after the last ones.

use super::node::*;
use protocol::generated::metadata::{MetadataRecord, PartitionRecord};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::BatchTemplate;
use replica::{EpochEnd, LeaderAnswer, LeaderData};
use std::sync::Arc;
use std::time::Duration;
use storage::disk::simulated::SimulatedDisk;

use context::testing::records;

/// Answers a fetch that was sent `delay` before with one record, of 100 that are committed if it is
/// not the first. Returns the log end and the high watermark.
async fn answer(node: &Node, offset: i64, delay: Duration) -> (i64, i64) {
    let partition = node.find(0);
    let (fetch, asked_at) = (partition.next_fetch().unwrap(), node.environment.clock.now());
    tokio::time::advance(delay).await;
    let data = LeaderData {
        has_records: true,
        diverging: None,
        high_watermark: Offset(if offset == 0 { 1 } else { 100 }),
        log_start_offset: Offset(0),
    };
    let template = BatchTemplate { partition_leader_epoch: 0, ..BatchTemplate::new(offset) };
    let batch = records::batch(template, &["a"], WALL_MS);
    let answer = LeaderAnswer { fetch, result: Ok(data) };
    partition.apply_leader_response(&answer, &batch, asked_at).await;
    (partition.log().log_end_offset().0, partition.high_watermark().0)
}

/// A follower that was suspended while the answer with its only record was on the way.
async fn suspended(isr: &[i32], eligible: &[i32]) -> Node {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let partition = MetadataRecord::Partition(PartitionRecord {
        isr: isr.to_vec(),
        eligible_leader_replicas: Some(eligible.to_vec()),
        ..registration(0, &[2, 1])
    });
    let compact = config("cleanup.policy", "compact");
    node.apply(&[broker(1), broker(2), topic(), compact, partition]).await;
    assert_eq!(answer(&node, 0, Duration::from_secs(2 * 86_400)).await, (1, 1));
    node
}

#[tokio::test(start_paused = true)]
async fn a_log_starts_over_once_however_long_the_copy_takes() {
    let node = suspended(&[2], &[]).await;
    assert_eq!(answer(&node, 5, Duration::ZERO).await, (0, 0));
    for offset in [5, 10, 15, 20, 25, 30] {
        let end = offset + 1;
        assert_eq!(answer(&node, offset, Duration::from_secs(8 * 3_600)).await, (end, end));
    }
    // The replica is not in sync yet, so the leader's log may still turn out to be corrupt.
    assert_eq!(node.find(0).log().saved_records().await.unwrap()[0].first_offset, Some(Offset(0)));
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_counts_as_in_sync_keeps_its_log_and_waits() {
    let node = suspended(&[2, 1], &[]).await;
    for _ in 0..2 {
        assert_eq!(answer(&node, 5, Duration::ZERO).await, (1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_is_eligible_to_lead_keeps_its_log_and_copies_on() {
    let node = suspended(&[2], &[1]).await;
    assert_eq!(answer(&node, 5, Duration::ZERO).await, (6, 6));
}

#[tokio::test(start_paused = true)]
async fn records_that_the_leader_keeps_sending_and_disowning_are_saved_once() {
    let node = suspended(&[2], &[]).await;
    let partition = node.find(0);
    for _ in 0..3 {
        assert_eq!(answer(&node, 1, Duration::ZERO).await, (2, 2));
        let data = LeaderData {
            has_records: false,
            diverging: Some(EpochEnd { epoch: LeaderEpoch(0), end_offset: Offset(1) }),
            high_watermark: Offset(100),
            log_start_offset: Offset(0),
        };
        let response = LeaderAnswer { fetch: partition.next_fetch().unwrap(), result: Ok(data) };
        partition.apply_leader_response(&response, &[], node.environment.clock.now()).await;
    }
    assert_eq!(partition.log().saved_records().await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_copy_of_a_topic_that_is_no_longer_compacted_lacks_no_segment_files() {
    let disk = Arc::new(SimulatedDisk::new(1));
    let node = Node::start(&disk).await;
    node.apply(&[broker(1), broker(2), topic(), partition(0, &[2, 1])]).await;
    let mut config = node.find(0).log().config().as_ref().clone();
    config.segment_bytes = 100;
    node.find(0).log().update_config(config);
    for offset in [0, 50] {
        answer(&node, offset, Duration::ZERO).await;
    }
    assert_eq!(node.find(0).log().segment_count(), 2);
    node.partitions.close().await;
    drop(node);
    let node = Node::start(&disk).await;
    assert_eq!(node.partitions.logs().partitions()[0].log().missing(), []);
}
