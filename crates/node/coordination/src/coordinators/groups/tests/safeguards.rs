//! The coordinators learn from the metadata how topics grow, and how long they keep records.

use std::time::Duration;

use context::testing::environment::NOON_MS;
use context::testing::records::{partition, topic_config};
use controller::testing::pass;
use coordinator::OffsetKey;
use protocol::generated::OffsetCommitRequest;
use protocol::generated::metadata::MetadataRecord;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::{ErrorCode, health_checks};

use super::node::{Node, OTHER, PARTITION, TOPIC, TOPIC_ID, caller, commit_error};

const DAY_MS: i64 = 86_400_000;
const CHECK_INTERVAL: Duration = Duration::from_secs(601);

async fn commit_days_ago(node: &Node, group_id: String, day_count: i64) {
    let partitions = vec![OffsetCommitRequestPartition {
        committed_offset: 7,
        commit_timestamp: NOON_MS - day_count * DAY_MS,
        ..OffsetCommitRequestPartition::default()
    }];
    let topics =
        vec![OffsetCommitRequestTopic { name: TOPIC.into(), topic_id: TOPIC_ID, partitions }];
    let request = OffsetCommitRequest { group_id, topics, ..OffsetCommitRequest::default() };
    let response = node.groups.ask(PARTITION, move |coordinator, now, waiter| {
        coordinator.commit_offsets(now, &caller(waiter), &request)
    });
    assert_eq!(commit_error(response).await, ErrorCode::NONE);
}

#[tokio::test(start_paused = true)]
async fn the_offset_of_an_added_partition_is_written_without_a_request() {
    let node = Node::alone().await;
    commit_days_ago(&node, "g".into(), 0).await;
    node.apply(&[MetadataRecord::Partition(partition(TOPIC_ID, 1, &[OTHER]))]).await;
    pass(Duration::from_secs(1)).await;
    let stored = node.groups.look(PARTITION, |coordinator| {
        let key = OffsetKey { group: "g".into(), topic: TOPIC.into(), partition: 1 };
        coordinator.committed_state().committed_offset(&key).map(|it| it.offset)
    });
    assert_eq!(stored.await.unwrap(), Some(0));
}

#[tokio::test(start_paused = true)]
async fn an_offset_outlives_the_last_segment_that_can_have_its_record() {
    for (config, idle_days, expected) in [
        (None, 13, 7),
        (None, 15, -1),
        (Some(("segment.ms", "3600000")), 8, -1),
        (Some(("retention.ms", "-1")), 999, 7),
        (Some(("cleanup.policy", "compact")), 999, 7),
        (Some(("cleanup.policy", "compact,delete")), 15, -1),
    ] {
        let node = Node::alone().await;
        if let Some((key, value)) = config {
            node.apply(&[topic_config(TOPIC, key, value)]).await;
        }
        commit_days_ago(&node, "g".into(), idle_days).await;
        pass(CHECK_INTERVAL).await;
        assert_eq!(node.committed("g").await, Ok(expected), "{config:?} after {idle_days} days");
    }
}

#[tokio::test(start_paused = true)]
async fn a_group_beyond_the_limit_of_idle_groups_is_reported_for_a_day() {
    let node = Node::alone().await;
    let findings = || node.groups.environment.findings.current();
    for index in 0..1_000 {
        commit_days_ago(&node, format!("g{index}"), 8).await;
    }
    pass(CHECK_INTERVAL).await;
    assert_eq!(findings(), []);
    commit_days_ago(&node, "oldest".into(), 9).await;
    pass(CHECK_INTERVAL).await;
    assert_eq!((node.committed("oldest").await, node.committed("g0").await), (Ok(-1), Ok(7)));
    let [finding] = findings().try_into().unwrap();
    assert_eq!(finding.check, health_checks::IDLE_GROUPS_EXPIRED);
    assert!(finding.message.contains("\"oldest\""), "{finding:?}");
    pass(Duration::from_secs(24 * 3600)).await;
    assert_eq!(findings(), []);
}
