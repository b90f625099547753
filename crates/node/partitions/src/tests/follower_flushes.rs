//! A follower fsyncs as `flush.messages` and `flush.ms` say before its fetches report offsets.

use super::node::*;
use protocol::ErrorCode;
use protocol::generated::metadata::MetadataRecord;
use protocol::ids::Offset;
use protocol::records::BatchTemplate;
use replica::{ClientRead, LeaderAnswer, LeaderData};
use std::sync::Arc;
use std::time::Duration;
use storage::disk::simulated::SimulatedDisk;
use tokio::time::timeout;

use crate::start_upkeep;
use context::testing::records;

async fn follower(configs: &[MetadataRecord]) -> Node {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[&[broker(1), broker(2), topic(), partition(0, &[2, 1])], configs].concat()).await;
    node
}

/// Responds to the next fetch with one record.
async fn replicate(node: &Node) {
    let partition = node.find(0);
    let fetch = partition.next_fetch().unwrap();
    let data = LeaderData {
        has_records: true,
        diverging: None,
        high_watermark: Offset(0),
        log_start_offset: Offset(0),
    };
    let template =
        BatchTemplate { partition_leader_epoch: 0, ..BatchTemplate::new(fetch.fetch_offset.0) };
    let batch = records::batch(template, &["a"], WALL_MS);
    let response = LeaderAnswer { fetch, result: Ok(data) };
    partition.apply_leader_response(&response, &batch, node.environment.clock.now()).await;
}

/// The offset that the next fetch reports, and the offset below which records are on disk.
fn reported_and_synced(node: &Node) -> (Option<i64>, i64) {
    let partition = node.find(0);
    (partition.next_fetch().map(|next| next.fetch_offset.0), partition.log().synced_end_offset().0)
}

#[tokio::test(start_paused = true)]
async fn a_follower_flushes_every_so_many_records_before_it_reports_them() {
    let node = follower(&[config("flush.messages", "2")]).await;
    for (end, synced) in [(1, 0), (2, 2), (3, 2), (4, 4)] {
        replicate(&node).await;
        assert_eq!(reported_and_synced(&node), (Some(end), synced));
    }
}

#[tokio::test(start_paused = true)]
async fn records_that_survived_a_kill_are_flushed_before_the_replica_has_a_role() {
    for leader in [1, 2] {
        let before = follower(&[]).await;
        replicate(&before).await;
        before.apply(&[config("flush.messages", "1"), elected(0, leader)]).await;
        before.disk.kill();
        let node = Node::start(&before.disk).await;
        assert_eq!(node.partitions.logs().partitions()[0].log().recovery_point(), Offset(0));
        node.apply_image(&before.metadata.current().image).await;
        assert_eq!(reported_and_synced(&node), ((leader == 2).then_some(1), 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_flush_messages_defers_the_next_fetch_until_the_log_is_flushed() {
    let node = follower(&[]).await;
    replicate(&node).await;
    node.apply(&[config("flush.messages", "1")]).await;
    node.partitions.followed().take();
    assert_eq!(reported_and_synced(&node), (None, 0));
    let upkeep = start_upkeep(&node.partitions, UPKEEP, Arc::new(|_, _| ()));
    assert_eq!(node.partitions.followed().next().await[..], [id(0)]);
    assert_eq!(reported_and_synced(&node), (Some(1), 1));
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn flush_ms_applies_to_records_that_were_fetched_before_it_was_set() {
    let node = follower(&[]).await;
    let upkeep = start_upkeep(&node.partitions, UPKEEP, Arc::new(|_, _| ()));
    let checks = Duration::from_millis(3 * UPKEEP.flush_check_interval_ms);
    replicate(&node).await;
    node.environment.timers.sleep(checks).await;
    assert_eq!(reported_and_synced(&node), (Some(1), 0));
    node.apply(&[config("flush.ms", "100")]).await;
    node.environment.timers.sleep(checks).await;
    assert_eq!(reported_and_synced(&node), (Some(1), 1));
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_partition_that_its_fetcher_dropped_during_a_slow_flush_is_fetched_again() {
    let node = follower(&[config("flush.messages", "1")]).await;
    replicate(&node).await;
    node.partitions.followed().take();
    node.disk.stall_syncs();
    let meanwhile = async {
        node.environment.timers.sleep(Duration::from_millis(1)).await;
        assert_eq!(reported_and_synced(&node), (None, 1));
        node.disk.resume();
    };
    tokio::join!(replicate(&node), meanwhile);
    assert_eq!(node.partitions.followed().take()[..], [id(0)]);
    assert_eq!(reported_and_synced(&node), (Some(2), 2));
}

/// The other partitions of the consumer's fetch would wait too.
#[tokio::test(start_paused = true)]
async fn a_consumer_does_not_wait_for_the_flush_of_a_follower() {
    let node = follower(&[config("flush.messages", "1")]).await;
    replicate(&node).await;
    node.disk.stall_syncs();
    let meanwhile = async {
        let (partition, read) = (node.find(0), ClientRead { from_follower: true, ..read_from(0) });
        let read = timeout(Duration::from_secs(1), partition.read(&read, LIMITS)).await;
        node.disk.resume();
        read
    };
    let ((), read) = tokio::join!(biased; replicate(&node), meanwhile);
    assert_eq!(read.unwrap().unwrap_err(), ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

#[tokio::test(start_paused = true)]
async fn offsets_in_a_response_are_applied_while_a_flush_is_pending() {
    let node = follower(&[]).await;
    replicate(&node).await;
    let partition = node.find(0);
    let fetch = partition.next_fetch().unwrap();
    node.apply(&[config("flush.messages", "1")]).await;
    let data = LeaderData {
        has_records: false,
        diverging: None,
        high_watermark: Offset(1),
        log_start_offset: Offset(1),
    };
    let response = LeaderAnswer { fetch, result: Ok(data) };
    partition.apply_leader_response(&response, &[], node.environment.clock.now()).await;
    assert_eq!(partition.high_watermark(), Offset(1));
    assert_eq!(partition.log().log_start_offset(), Offset(1));
}
