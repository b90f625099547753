//! A coordinator and the leadership of its partition.

use metadata::image::{MetadataDelta, MetadataImage};
use protocol::ids::Offset;
use protocol::{ErrorCode, Uuid};

use crate::testing::node::{ELSEWHERE, Node, partition};
use context::testing::environment::NODE;
use context::testing::records::{election, topic};
use metadata::topic_names::TRANSACTION_STATE;
use partitions::{AppliedReplicas, ElectedReplica};

const STATE_ID: Uuid = Uuid::from_u128(900);

/// The coordinators hear of a lost lead only when all logs of the node have followed the metadata.
#[tokio::test(start_paused = true)]
async fn a_coordinator_answers_nothing_once_its_partition_does_not_lead() {
    let node = Node::start().await;
    let replicas = partition(STATE_ID, 0, &[NODE, ELSEWHERE]);
    node.apply(&[topic(TRANSACTION_STATE, STATE_ID), replicas]).await;
    let (broker, led) = (&node.broker, node.partition(STATE_ID, 0));
    let elected = ElectedReplica {
        id: led.id(),
        topic_partition: led.topic_partition().clone(),
        leader_epoch: led.leader_epoch(),
    };
    let applied = AppliedReplicas { led: vec![elected], ..AppliedReplicas::default() };
    let image = broker.metadata.current().image.clone();
    let delta = MetadataDelta::between(&MetadataImage::default(), &image);
    broker.transactions.apply(&applied, &delta, &image, &broker.partitions, Offset(1));
    let error = async || {
        let described = broker.transactions.look(0, |it| it.describe("a").map(drop));
        described.await.unwrap_err()
    };
    while error().await == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS {
        tokio::task::yield_now().await;
    }
    assert_eq!(error().await, ErrorCode::TRANSACTIONAL_ID_NOT_FOUND);
    node.apply(&[election(STATE_ID, 0, ELSEWHERE)]).await;
    assert_eq!(error().await, ErrorCode::NOT_COORDINATOR);
}
