//! With default settings, the only in-sync replica commits a record only after an fsync.

use std::path::Path;
use std::sync::Arc;

use config::BrokerConfig;
use context::background_tasks::BackgroundTasks;
use context::testing::records;
use protocol::ErrorCode;
use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord, PartitionRecord};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::BatchTemplate;
use replica::{Acks, AppendInDoubt, AppendOutcome, LeaderAnswer, LeaderData};
use storage::disk::DiskErrorKind;
use storage::disk::simulated::{Fault, Operation, SimulatedDisk};
use tokio::time::{Duration, sleep};

use super::node::*;
use crate::{Ack, LocalPartition, start_upkeep};

async fn start_on(disk: &Arc<SimulatedDisk>) -> Node {
    let config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    Node::start_with(disk, |parts| parts.topic_configs = Arc::new(config)).await
}

async fn start(partition: MetadataRecord) -> (Node, Arc<LocalPartition>, BackgroundTasks) {
    let node = start_on(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), broker(2), topic(), partition]).await;
    let upkeep = start_upkeep(&node.partitions, UPKEEP, Arc::new(|_, _| ()));
    let partition = node.find(0);
    (node, partition, upkeep)
}

/// Returns when all other tasks wait, because only then does virtual time advance.
async fn idle() {
    sleep(Duration::from_millis(1)).await;
}

async fn send(partition: &LocalPartition, acks: Acks) -> Ack {
    let (_, ack) = append(partition, "a", acks).await.unwrap();
    idle().await;
    ack
}

/// Returns the high watermark, and the offset below which records are on disk.
fn committed_and_synced(partition: &LocalPartition) -> (i64, i64) {
    (partition.high_watermark().0, partition.log().synced_end_offset().0)
}

fn isr(members: &[i32]) -> MetadataRecord {
    MetadataRecord::PartitionChange(PartitionChangeRecord {
        topic_id: TOPIC_ID,
        partition_id: 0,
        isr: Some(members.to_vec()),
        ..PartitionChangeRecord::default()
    })
}

#[tokio::test(start_paused = true)]
async fn only_the_response_to_acks_1_does_not_wait_for_the_fsync() {
    let (node, partition, _upkeep) = start(partition(0, &[1])).await;
    node.disk.stall_syncs();
    assert!(matches!(send(&partition, Acks::Leader).await, Ack::Ready));
    let ack = send(&partition, Acks::All).await;
    assert!(matches!(ack, Ack::Waiting(_)));
    assert_eq!(committed_and_synced(&partition), (0, 0));
    node.disk.resume();
    ack.wait().await.unwrap();
    assert_eq!(committed_and_synced(&partition), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn one_fsync_of_one_file_covers_all_appends_during_the_previous_fsync() {
    for configs in [vec![], vec![config("flush.messages", "1")]] {
        let (node, partition, _upkeep) = start(partition(0, &[1])).await;
        node.apply(&configs).await;
        append_acked(&partition, "first").await;
        let before = node.disk.counters();
        node.disk.stall_syncs();
        for _ in 0..20 {
            send(&partition, Acks::All).await;
        }
        node.disk.resume();
        idle().await;
        let after = node.disk.counters();
        assert_eq!(committed_and_synced(&partition), (21, 21));
        assert_eq!(after.syncs - before.syncs, 2);
        assert_eq!(after.directory_syncs, before.directory_syncs);
        assert_eq!(partition.log().recovery_point(), Offset(0));
    }
}

#[tokio::test(start_paused = true)]
async fn the_sync_after_a_bulk_is_delayed_unless_a_producer_waits() {
    let (_node, partition, _upkeep) = start(partition(0, &[1])).await;
    let bulk = "a".repeat(300_000);
    for _ in 0..2 {
        append(&partition, &bulk, Acks::Leader).await.unwrap();
        idle().await;
        assert_eq!(committed_and_synced(&partition), (1, 1));
    }
    sleep(Duration::from_millis(30)).await;
    assert_eq!(committed_and_synced(&partition), (2, 2));
    send(&partition, Acks::All).await;
    assert_eq!(committed_and_synced(&partition), (3, 3));
    for end in 4..7 {
        send(&partition, Acks::Leader).await;
        assert_eq!(committed_and_synced(&partition), (end, end));
    }
}

#[tokio::test(start_paused = true)]
async fn a_flush_key_releases_the_records_that_wait() {
    let (node, partition, _upkeep) = start(partition(0, &[1])).await;
    node.disk.stall_syncs();
    let ack = send(&partition, Acks::All).await;
    node.apply(&[config("flush.messages", &i64::MAX.to_string())]).await;
    ack.wait().await.unwrap();
    assert!(matches!(send(&partition, Acks::All).await, Ack::Ready));
    assert_eq!(committed_and_synced(&partition), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn the_leader_syncs_from_the_moment_the_isr_shrinks_until_the_isr_grows() {
    let (node, partition, _upkeep) = start(partition(0, &[1, 2])).await;
    send(&partition, Acks::All).await;
    follower_fetches(&partition, 1).await.unwrap();
    assert_eq!(committed_and_synced(&partition), (1, 0));
    node.apply(&[isr(&[1])]).await;
    idle().await;
    assert_eq!(committed_and_synced(&partition), (1, 1));

    node.disk.stall_syncs();
    let ack = send(&partition, Acks::All).await;
    follower_fetches(&partition, 2).await.unwrap();
    assert_eq!(committed_and_synced(&partition), (1, 1), "the follower is only proposed");
    node.apply(&[isr(&[1, 2])]).await;
    ack.wait().await.unwrap();
    assert_eq!(committed_and_synced(&partition), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn records_that_survived_a_kill_in_the_page_cache_are_synced_before_they_are_committed() {
    let before = start_on(&Arc::new(SimulatedDisk::new(1))).await;
    before.apply(&[broker(1), topic(), partition(0, &[1])]).await;
    send(&before.find(0), Acks::Leader).await;
    assert_eq!(committed_and_synced(&before.find(0)), (0, 0));
    before.disk.kill();
    let node = start_on(&before.disk).await;
    node.apply_image(&before.metadata.current().image).await;
    assert_eq!(committed_and_synced(&node.find(0)), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_failed_fsync_fails_the_append_that_waits_for_it() {
    let (node, partition, upkeep) = start(partition(0, &[1])).await;
    node.disk.order_fault(Fault::new(Operation::Sync, ".log", DiskErrorKind::Failed));
    let ack = send(&partition, Acks::All).await;
    assert_eq!(ack.wait().await, Err(ErrorCode::KAFKA_STORAGE_ERROR));
    assert_eq!(committed_and_synced(&partition), (0, 0));
    upkeep.end().await;
}

/// A producer without idempotence would otherwise send the batch again after the restart.
#[tokio::test(start_paused = true)]
async fn an_append_that_the_end_of_the_leadership_interrupts_counts_once_it_is_synced() {
    let (node, partition, _upkeep) = start(partition(0, &[1])).await;
    node.disk.stall_syncs();
    let ack = send(&partition, Acks::All).await;
    node.apply(&[elected(0, -1)]).await;
    assert_eq!(ack.wait().await, Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
    node.disk.resume();
    let append = AppendInDoubt { leader_epoch: LeaderEpoch(0), last_offset: Offset(0) };
    assert_eq!(partition.outcome_of(append).await, AppendOutcome::Committed);
    assert_eq!(partition.log().synced_end_offset(), Offset(1));
}

#[tokio::test(start_paused = true)]
async fn the_only_target_of_a_reassignment_syncs_before_a_fetch_that_could_complete_it() {
    let moving = PartitionRecord {
        isr: vec![2],
        adding_replicas: vec![1],
        removing_replicas: vec![2],
        ..registration(0, &[2, 1])
    };
    let (node, partition, _upkeep) = start(MetadataRecord::Partition(moving)).await;
    for offset in 0..2 {
        let fetch = partition.next_fetch().unwrap();
        assert_eq!(partition.log().synced_end_offset(), Offset(0), "the follower is behind");
        let data = LeaderData {
            has_records: true,
            diverging: None,
            high_watermark: Offset(2),
            log_start_offset: Offset(0),
        };
        let template = BatchTemplate { partition_leader_epoch: 0, ..BatchTemplate::new(offset) };
        let batch = records::batch(template, &["a"], WALL_MS);
        let response = LeaderAnswer { fetch, result: Ok(data) };
        partition.apply_leader_response(&response, &batch, node.environment.clock.now()).await;
    }
    assert_eq!(partition.next_fetch(), None);
    idle().await;
    assert_eq!(partition.next_fetch().unwrap().fetch_offset, Offset(2));
    assert_eq!(partition.log().synced_end_offset(), Offset(2));
}

#[tokio::test(start_paused = true)]
async fn more_partitions_than_may_sync_at_a_time_all_get_their_turn() {
    let (node, _, _upkeep) = start(partition(0, &[1])).await;
    node.apply(&Vec::from_iter((1..100).map(|index| partition(index, &[1])))).await;
    node.disk.stall_syncs();
    let mut acks = Vec::new();
    for index in 0..100 {
        acks.push(send(&node.find(index), Acks::All).await);
    }
    node.disk.resume();
    for ack in acks {
        ack.wait().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn syncs_that_are_late_for_half_a_minute_are_reported_until_the_disk_keeps_up() {
    let (node, partition, _upkeep) = start(partition(0, &[1])).await;
    let checks = || Vec::from_iter(node.environment.findings.current().iter().map(|it| it.check));
    for round in 0..20 {
        assert!(round > 14 || checks().is_empty(), "round {round}");
        node.disk.stall_syncs();
        send(&partition, Acks::Leader).await;
        sleep(Duration::from_secs(2)).await;
        node.disk.resume();
        idle().await;
    }
    assert_eq!(checks(), ["slow-fsync"]);
    sleep(Duration::from_secs(15)).await;
    assert!(checks().is_empty());
}
