//! New partitions avoid log directories that are cordoned, and brokers that have no others.

use super::*;
use context::metadata_cache::Published;
use protocol::topic::TopicPartition;

/// The number of partitions in each of the two directories.
async fn counts(node: &Node) -> [usize; 2] {
    let end_offset = node.metadata_log.quorum().high_watermark().unwrap();
    node.context.metadata.wait_until_applied(end_offset).await;
    let directories = broker(node).partitions.logs().directories();
    [0, 1].map(|index: usize| directories[index].partition_count())
}

/// Cordons directories while the node runs, and waits until the controller knows it.
async fn cordon(node: &Node, value: Option<&str>, count: usize) {
    set(node, &NODE.to_string(), "cordoned.log.dirs", value).await;
    let is_told = |published: &Published| {
        let broker = published.image.cluster().broker(NODE).unwrap();
        let cordoned = broker.cordoned_directories.as_ref();
        cordoned.map_or(0, Vec::len) == count
    };
    let start = Instant::now();
    node.context.metadata.until(is_told).await;
    assert_eq!(start.elapsed(), Duration::ZERO, "no interval is waited for");
}

#[tokio::test(start_paused = true)]
async fn new_partitions_avoid_what_is_cordoned() {
    let disk = formatted_disk_with(&["/data", "/other"]).await;
    let keys = ["log.dirs=/data,/other", "cordoned.log.dirs=/other"];
    let node = start(&disk, &keys).await.unwrap();
    assert_eq!(create_topic(&node, "a", 3).await, ErrorCode::NONE);
    assert_eq!(counts(&node).await, [3, 0]);
    let partition = TopicPartition { topic: "a".parse().unwrap(), partition: 0 };
    let refused = broker(&node).partitions.alter_log_directory(&partition, "/other");
    assert_eq!(refused.await, Err(ErrorCode::INVALID_REPLICA_ASSIGNMENT));
    cordon(&node, Some("/data"), 1).await;
    assert_eq!(create_topic(&node, "b", 5).await, ErrorCode::NONE);
    assert_eq!(counts(&node).await, [3, 5]);
    cordon(&node, Some("*"), 2).await;
    let refused = create_topic(&node, "c", 1).await;
    assert_eq!(refused, ErrorCode::INVALID_REPLICATION_FACTOR);
    cordon(&node, None, 1).await;
    assert_eq!(create_topic(&node, "d", 4).await, ErrorCode::NONE);
    assert_eq!(counts(&node).await, [7, 5]);
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_cordoned_directory_that_was_removed_is_a_finding_and_other_settings_stay() {
    let (disk, id) = (formatted_disk_with(&["/data", "/other"]).await, NODE.to_string());
    let node = start(&disk, &["log.dirs=/data,/other"]).await.unwrap();
    set(&node, &id, "log.retention.ms", Some("-1")).await;
    set(&node, &id, "cordoned.log.dirs", Some("/other")).await;
    node.stop().await;
    let node = start(&disk, &["log.dirs=/data"]).await.unwrap();
    assert_eq!(node.context.config.current().config().topic_defaults().log.retention_ms, None);
    let findings = &node.context.environment.findings;
    let message = findings.current().remove(0).message;
    assert!(message.contains("cordoned.log.dirs is not in force"), "{message}");
    set(&node, &id, "cordoned.log.dirs", None).await;
    assert_eq!(findings.count(), 0);
    node.stop().await;
}
