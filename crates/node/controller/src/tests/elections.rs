//! Elections that the active controller holds by itself, in virtual time.

use super::*;
use crate::lifecycle::BrokerLifecycle;
use context::testing::requests::config_request;
use metadata::image::ResourceKind;
use protocol::Uuid;
use protocol::generated::AlterPartitionReassignmentsRequest;
use protocol::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use protocol::generated::create_topics_request::CreatableTopic;

const OTHER: i32 = 2;
/// The interval of both kinds of elections.
const INTERVAL: Duration = Duration::from_secs(300);
const MOMENT: Duration = Duration::from_millis(1);

async fn other_broker(plane: &ControlPlane) -> BrokerLifecycle {
    let other = plane.lifecycle_with(|settings| {
        settings.broker_id = OTHER;
        settings.directories = vec![Uuid::from_u128(0x77_0000_0000_0000_0002)];
    });
    other.become_ready().await.unwrap();
    other
}

/// Creates a topic with a partition on both brokers; returns its replicas.
async fn create_replicated(plane: &ControlPlane) -> Vec<i32> {
    let replicated = CreatableTopic { replication_factor: 2, ..topic("t", 1) };
    assert_eq!(plane.create(replicated).await, ErrorCode::NONE);
    let published = plane.published().await;
    published.image.topics().by_name("t").unwrap().partitions[&0].replicas.clone()
}

async fn current_leader(plane: &ControlPlane) -> i32 {
    leader(&plane.published().await.image, "t")
}

#[tokio::test(start_paused = true)]
async fn preferred_leaders_are_elected_after_the_interval_of_the_active_controller() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    // A broker of another process would be fenced by the next activation.
    let incarnation_id = plane.incarnation_id;
    let broker = plane.lifecycle_with(|settings| settings.incarnation_id = incarnation_id);
    broker.become_ready().await.unwrap();
    let _other = other_broker(&plane).await;
    let mut replicas = create_replicated(&plane).await;
    replicas.reverse();
    let reorder = AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: "t".into(),
            partitions: vec![ReassignablePartition {
                partition_index: 0,
                replicas: Some(replicas.clone()),
            }],
        }],
        ..AlterPartitionReassignmentsRequest::default()
    };
    plane.channel().ask(&reorder, 0).await.unwrap();
    pass(INTERVAL / 2).await;
    plane.resign().await;
    pass(INTERVAL - MOMENT).await;
    confirm_handover(&plane).await;
    assert_eq!(current_leader(&plane).await, replicas[1]);
    pass(2 * MOMENT).await;
    assert_eq!(current_leader(&plane).await, replicas[1], "the election is only announced");
    confirm_handover(&plane).await;
    assert_eq!(current_leader(&plane).await, replicas[0]);
}

/// Proposes the unchanged ISR in the name of the leader.
async fn confirm_handover(plane: &ControlPlane) {
    use protocol::generated::AlterPartitionRequest;
    use protocol::generated::alter_partition_request::{PartitionData, TopicData};
    let published = plane.published().await;
    let topic = published.image.topics().by_name("t").unwrap();
    let partition = &topic.partitions[&0];
    let partitions = vec![PartitionData {
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        new_isr: partition.isr.clone(),
        ..PartitionData::default()
    }];
    let request = AlterPartitionRequest {
        broker_id: partition.leader,
        broker_epoch: published.image.cluster().broker(partition.leader).unwrap().epoch,
        topics: vec![TopicData { topic_id: topic.id, partitions }],
    };
    plane.channel().ask(&request, 2).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_partition_gets_a_leader_when_its_topic_allows_unclean_elections() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let mut brokers = [(NODE, plane.running_broker().await), (OTHER, other_broker(&plane).await)];
    let replicas = create_replicated(&plane).await;
    brokers.sort_by_key(|(id, _)| replicas.iter().position(|replica| replica == id));
    let [(_, in_sync), (_, behind)] = brokers;
    // The second broker comes back, and the first goes before the second is in sync.
    let session = Duration::from_secs(10);
    drop(behind);
    pass(session).await;
    let _behind = match replicas[1] {
        NODE => plane.running_broker().await,
        _ => other_broker(&plane).await,
    };
    drop(in_sync);
    pass(session + INTERVAL).await;
    assert_eq!(current_leader(&plane).await, NO_LEADER);
    let allow =
        config_request(ResourceKind::TOPIC, "t", "unclean.leader.election.enable", Some("true"));
    plane.channel().ask(&allow, 1).await.unwrap();
    pass(MOMENT).await;
    assert_eq!(current_leader(&plane).await, replicas[1]);
}
