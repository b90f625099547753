//! Groups of the consumer protocol (KIP-848).

use coordinator::Response;
use metadata::image::ResourceKind;
use protocol::generated::metadata::MetadataRecord;
use protocol::generated::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use protocol::{ErrorCode, Uuid};

use super::node::{Node, PARTITION, TOPIC, caller, config};
use context::testing::records::config_record;

impl Node {
    /// A heartbeat to the group `c` of the consumer protocol, with the topic as its subscription.
    pub(super) async fn consumer_heartbeat(
        &self,
        member_id: &str,
        member_epoch: i32,
    ) -> ConsumerGroupHeartbeatResponse<'static> {
        let member_id = member_id.to_owned();
        let answer = self.groups.ask(PARTITION, move |coordinator, now, waiter| {
            let request = ConsumerGroupHeartbeatRequest {
                group_id: "c".into(),
                member_id: member_id.as_str().into(),
                member_epoch,
                rebalance_timeout_ms: 60_000,
                subscribed_topic_names: Some(vec![TOPIC.into()]),
                topic_partitions: Some(Vec::new()),
                ..ConsumerGroupHeartbeatRequest::default()
            };
            let may_describe = |_: &_| true;
            let caller = caller(waiter);
            coordinator.handle_consumer_heartbeat(now, &caller, &request, Uuid::ZERO, &may_describe)
        });
        match answer.await.unwrap() {
            Response::ConsumerHeartbeat(response) => response,
            other => panic!("no answer to a heartbeat: {other:?}"),
        }
    }
}

/// A key of the configuration of the group `c`.
fn group_config(name: &str, value: &str) -> MetadataRecord {
    config_record(ResourceKind::GROUP, "c", name, value)
}

#[tokio::test(start_paused = true)]
async fn settings_change_while_groups_are_coordinated() {
    let node = Node::alone().await;
    assert_eq!(node.consumer_heartbeat("a", 0).await.member_epoch, 2);
    let early = node.consumer_heartbeat("b", 0).await;
    assert_eq!((early.error_code, early.member_epoch), (ErrorCode::NONE, 2));
    let mut settings = config().groups.consumer;
    settings.assignment_interval_ms = 0;
    node.groups.configure(&settings);
    assert_eq!(node.consumer_heartbeat("c", 0).await.member_epoch, 4);
    // What the group has of its own stays within the bounds of the node, and does not hold on to
    // the other settings of that time.
    let own = group_config("consumer.heartbeat.interval.ms", "99000");
    node.apply(&[own]).await;
    settings.assignment_interval_ms = 1_000;
    node.groups.configure(&settings);
    let response = node.consumer_heartbeat("d", 0).await;
    assert_eq!((response.heartbeat_interval_ms, response.member_epoch), (15_000, 4));
}
