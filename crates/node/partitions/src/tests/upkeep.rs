//! The periodic work of the upkeep.

use super::node::*;
use protocol::ErrorCode;
use protocol::generated::metadata::{MetadataRecord, RemoveTopicRecord};
use protocol::ids::Offset;
use protocol::records::{BatchTemplate, ProducerFields};
use replica::{Acks, Isolation};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use storage::disk::simulated::SimulatedDisk;
use storage::disk::{Disk, read_whole};
use storage::log::Codecs;

use crate::upkeep::UpkeepReport;
use crate::{LocalPartition, RecordsListener, start_upkeep};
use context::background_tasks::BackgroundTasks;

/// The default of `log.cleaner.backoff.ms`.
const COMPACTION_BACKOFF_MS: u64 = 15_000;

async fn started() -> (Node, BackgroundTasks) {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let upkeep = start_upkeep(&node.partitions, UPKEEP, Arc::new(|_, _| ()));
    node.apply(&[broker(1), topic(), partition(0, &[1])]).await;
    (node, upkeep)
}

async fn pass(node: &Node, ms: u64) {
    node.environment.timers.sleep(Duration::from_millis(ms)).await;
}

#[tokio::test(start_paused = true)]
async fn old_segments_go_and_their_files_after_the_delay() {
    let (node, upkeep) = started().await;
    node.apply(&[config("retention.ms", "100")]).await;
    let partition = node.find(0);
    append_at(&partition, WALL_MS - 1_000).await;
    let directory = partition.log().directory();
    pass(&node, UPKEEP.initial_delay_ms + 1).await;
    assert_eq!(partition.log().log_start_offset(), Offset(1));
    let names = async || {
        let entries = node.disk.list(&directory).await.unwrap();
        entries.into_iter().map(|entry| entry.name).collect::<Vec<_>>()
    };
    let deleted = |name: &String| name.ends_with(".deleted");
    assert!(names().await.iter().any(deleted));
    pass(&node, 60_001).await;
    assert!(!names().await.iter().any(deleted));
    append_at(&partition, WALL_MS - 1_000).await;
    pass(&node, UPKEEP.retention_check_interval_ms).await;
    assert_eq!(partition.log().log_start_offset(), Offset(2));
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn the_directory_of_a_deleted_topic_goes_after_the_delay() {
    let (node, upkeep) = started().await;
    let directory = node.find(0).log().directory();
    let parent = directory.parent().unwrap();
    let remove = MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id: TOPIC_ID });
    node.apply(&[remove]).await;
    let is_left = async || {
        let entries = node.disk.list(parent).await.unwrap();
        entries.iter().any(|entry| entry.name.ends_with("-delete"))
    };
    assert!(is_left().await);
    pass(&node, 60_001).await;
    assert!(!is_left().await);
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn high_watermarks_reach_the_checkpoint() {
    let (node, _upkeep) = started().await;
    append_acked(&node.find(0), "a").await;
    pass(&node, UPKEEP.high_watermark_checkpoint_interval_ms + 1).await;
    let directory = node.find(0).log().directory();
    let path = directory.parent().unwrap().join("replication-offset-checkpoint");
    let content = read_whole(node.disk.as_ref(), &path, 1_000).await;
    let content = String::from_utf8(content.unwrap().unwrap()).unwrap();
    assert_eq!(content, "0\n1\nt 0 1\n");
}

#[tokio::test(start_paused = true)]
async fn a_log_that_is_to_be_flushed_soon_is_flushed() {
    let (node, upkeep) = started().await;
    node.apply(&[config("flush.ms", "1000")]).await;
    let partition = node.find(0);
    append_acked(&partition, "a").await;
    assert_eq!(partition.log().recovery_point(), Offset(0));
    pass(&node, UPKEEP.flush_check_interval_ms + 1).await;
    assert_eq!(partition.log().recovery_point(), Offset(1));
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn records_are_on_disk_before_their_acknowledgement_where_few_may_be_lost() {
    let (node, upkeep) = started().await;
    node.apply(&[config("flush.messages", "2")]).await;
    let partition = node.find(0);
    append_acked(&partition, "a").await;
    assert_eq!(partition.log().synced_end_offset(), Offset(0));
    append_acked(&partition, "b").await;
    assert_eq!(partition.log().synced_end_offset(), Offset(2));
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn records_that_wait_for_a_flush_are_shown_when_they_are_on_disk() {
    let (node, upkeep) = started().await;
    node.apply(&[config("flush.messages", "2")]).await;
    let partition = node.find(0);
    append_acked(&partition, "a").await;
    assert_eq!(partition.high_watermark(), Offset(1));
    for acks in [Acks::Leader, Acks::All] {
        let shown = partition.high_watermark();
        let (_, ack) = append(&partition, "b", acks).await.unwrap();
        assert_eq!(partition.high_watermark(), shown);
        ack.wait().await.unwrap();
        let end = partition.log().log_end_offset();
        assert_eq!((partition.high_watermark(), partition.log().synced_end_offset()), (end, end));
        append_acked(&partition, "c").await;
        assert_eq!(partition.high_watermark(), end.next());
    }
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn an_upkeep_that_ends_leaves_nothing_behind_that_sleeps() {
    let (node, upkeep) = started().await;
    pass(&node, 1).await;
    let listener = Arc::new(RecordsListener::default());
    let wait =
        node.find(0).wait_for_records(Some(Isolation::ReadUncommitted), Offset(0), 9, &listener, 0);
    drop(wait);
    upkeep.end().await;
    pass(&node, 20).await;
    assert_eq!(node.environment.timers.armed_count(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_compacted_log_is_cleaned_when_enough_of_it_is_new() {
    let (node, upkeep) = started().await;
    node.apply(&[config("cleanup.policy", "compact")]).await;
    let partition = node.find(0);
    for _ in 0..3 {
        append_keyed(&partition, b"key").await;
    }
    partition.log().roll(WALL_MS).await.unwrap();
    append_keyed(&partition, b"key").await;
    assert_eq!(partition.log().cleaned_to(), None);
    let before = partition.log().size_bytes();
    pass(&node, COMPACTION_BACKOFF_MS + 1_000).await;
    assert_eq!(partition.log().cleaned_to(), Some(Offset(3)));
    assert_eq!(partition.log().log_end_offset(), Offset(4));
    assert!(partition.log().size_bytes() < before);
    let compaction = node.partitions.compaction();
    assert_eq!(compaction.last_cleanings().len(), 1);
    let directory = partition.log_directory();
    assert_eq!(node.partitions.uncleanable(&directory).count, 0);
    let path = directory.path().join("cleaner-offset-checkpoint");
    let checkpoint = read_whole(node.disk.as_ref(), &path, 1 << 10).await.unwrap();
    let checkpoint = String::from_utf8(checkpoint.unwrap()).unwrap();
    assert!(checkpoint.ends_with(" 0 3\n"), "{checkpoint}");
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn old_segments_of_a_compacted_log_that_deletes_go_as_often_as_logs_are_cleaned() {
    let (node, upkeep) = started().await;
    pass(&node, UPKEEP.initial_delay_ms + 1).await;
    let policy = config("cleanup.policy", "compact,delete");
    node.apply(&[policy, config("retention.ms", "100")]).await;
    let partition = node.find(0);
    append_keyed(&partition, b"key").await;
    partition.log().roll(WALL_MS).await.unwrap();
    const { assert!(COMPACTION_BACKOFF_MS < UPKEEP.retention_check_interval_ms / 2) };
    pass(&node, COMPACTION_BACKOFF_MS + 1_000).await;
    assert_eq!(partition.log().log_start_offset(), Offset(1));
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_damaged_segment_is_left_as_it_is_and_the_others_are_cleaned() {
    let reported = Arc::new(AtomicUsize::new(0));
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), topic(), partition(0, &[1])]).await;
    node.apply(&[config("cleanup.policy", "compact")]).await;
    let count = Arc::clone(&reported);
    let report: UpkeepReport = Arc::new(move |_, _| {
        count.fetch_add(1, Ordering::Relaxed);
    });
    let upkeep = start_upkeep(&node.partitions, UPKEEP, report);
    let partition = node.find(0);
    append_keyed(&partition, b"key").await;
    partition.log().roll(WALL_MS).await.unwrap();
    let damaged_bytes = partition.log().size_bytes();
    append_keyed(&partition, b"key").await;
    append_keyed(&partition, b"key").await;
    partition.log().roll(WALL_MS).await.unwrap();
    let path = partition.log().directory().join("00000000000000000000.log");
    node.disk.flip_bit(&path, 65, 0).unwrap();
    pass(&node, 3 * COMPACTION_BACKOFF_MS).await;
    assert_eq!(partition.log().cleaned_to(), Some(Offset(3)));
    assert_eq!(partition.log().size_bytes(), 2 * damaged_bytes);
    let directory = partition.log_directory();
    let uncleanable = node.partitions.uncleanable(&directory);
    assert_eq!((uncleanable.count, uncleanable.bytes), (1, damaged_bytes));
    assert!(directory.is_online());
    assert_eq!(reported.load(Ordering::Relaxed), 1, "one warning a segment");
    upkeep.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_record_that_an_earlier_flush_has_left_hidden_is_flushed_for_its_retry() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), topic(), partition(0, &[1])]).await;
    node.apply(&[config("flush.messages", "2")]).await;
    let partition = node.find(0);
    append(&partition, "a", Acks::Leader).await.unwrap();
    let fields = ProducerFields { id: 7, epoch: 0, base_sequence: 0 };
    let template = BatchTemplate { producer: Some(fields), ..BatchTemplate::new(0) };
    let send = async || {
        let mut batch = context::testing::records::batch(template, &["b"], WALL_MS);
        let mut codecs = Codecs::default();
        let appended = partition.append(&mut batch, produce(Acks::All), &mut codecs);
        appended.await.unwrap().1
    };
    let _first = send().await;
    // A flush ends that began before "b", so that no flush is due by count any more.
    partition.log().flush(Offset(1), WALL_MS).await.unwrap();
    let upkeep = start_upkeep(&node.partitions, UPKEEP, Arc::new(|_, _| ()));
    send().await.wait().await.unwrap();
    assert_eq!(partition.high_watermark(), Offset(2));
    upkeep.end().await;
}

/// Returns a partition whose disk responds, after the other disk has hung for a minute.
async fn beside_a_hanging_disk(node: &Node, configs: &[MetadataRecord]) -> Arc<LocalPartition> {
    node.apply(&[partition(1, &[1])]).await;
    node.apply(configs).await;
    let stalled = node.find(1);
    append_keyed(&stalled, b"key").await;
    stalled.log().roll(WALL_MS).await.unwrap();
    node.disk.stall_below(stalled.log_directory().path());
    net::spawn(async move { append_keyed(&stalled, b"key").await });
    pass(node, 60_000).await;
    node.find(0)
}

#[tokio::test(start_paused = true)]
async fn a_hanging_disk_stops_no_flush_checkpoint_or_retention_of_another_disk() {
    let (node, _upkeep) = started().await;
    let configs = [config("flush.ms", "1000"), config("retention.ms", "100")];
    let partition = beside_a_hanging_disk(&node, &configs).await;
    append_acked(&partition, "a").await;
    pass(&node, UPKEEP.high_watermark_checkpoint_interval_ms + 1).await;
    assert_eq!(partition.log().recovery_point(), Offset(1));
    let path = partition.log_directory().path().join("replication-offset-checkpoint");
    let content = read_whole(node.disk.as_ref(), &path, 1_000).await.unwrap();
    assert_eq!(content.unwrap(), b"0\n1\nt 0 1\n");
    pass(&node, UPKEEP.retention_check_interval_ms + 60_001).await;
    let files = node.disk.list(&partition.log().directory()).await.unwrap();
    assert!(!files.iter().any(|file| file.name.contains("00.log")), "{files:?}");
}

#[tokio::test(start_paused = true)]
async fn a_hanging_disk_stops_no_compaction_of_another_disk() {
    let (node, _upkeep) = started().await;
    let partition = beside_a_hanging_disk(&node, &[config("cleanup.policy", "compact")]).await;
    append_keyed(&partition, b"key").await;
    partition.log().roll(WALL_MS).await.unwrap();
    pass(&node, COMPACTION_BACKOFF_MS + 1_000).await;
    assert_eq!(partition.log().cleaned_to(), Some(Offset(1)));
}

#[tokio::test(start_paused = true)]
async fn a_sole_replica_rejects_requests_while_one_of_several_disks_hangs_for_long() {
    let (node, _upkeep) = started().await;
    let disconnections = node.partitions.stalls();
    beside_a_hanging_disk(&node, &[config("flush.ms", "1000")]).await;
    assert!(disconnections.has_changed().unwrap());
    let stalled = node.find(1);
    let read = stalled.read(&read_from(0), LIMITS).await;
    assert_eq!(read.unwrap_err(), ErrorCode::KAFKA_STORAGE_ERROR);
    let appended = append(&stalled, "a", Acks::Leader).await;
    assert_eq!(appended.unwrap_err().error_code, ErrorCode::KAFKA_STORAGE_ERROR);
    node.disk.resume();
    pass(&node, 2_000).await;
    append_acked(&stalled, "a").await;
}
