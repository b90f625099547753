//! Tests of the transaction markers that coordinators send to a scripted leader.

use crate::testing::listener::Listener;
use crate::testing::node::{Node, partition};
use crate::testing::transactions::{COORDINATOR, ScriptedCoordinator};
use context::testing::records::{fenced, topic};
use coordination::coordinators::transactions::Command;
use coordination::coordinators::transactions::markers::{MarkerWriter, TIMEOUT, Unmarked};
use coordinator::transactions::{Producer, TransactionMarkers, TransactionPartition};
use protocol::generated::metadata::{MetadataRecord, RemoveTopicRecord};
use protocol::ids::{LeaderEpoch, ProducerEpoch, ProducerId};
use protocol::records::TransactionResult;
use protocol::{ErrorCode, Uuid};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{self, UnboundedSender};
use tokio::time::Instant;

/// A node with the markers of its coordinators, and a leader that does as the test says.
struct Cluster {
    node: Node,
    leader: Arc<ScriptedCoordinator>,
    _listener: Listener,
    writer: Arc<MarkerWriter>,
}

const TOPIC_ID: Uuid = Uuid::from_u128(900);
/// The client ids of the lanes.
const PROMPT: &str = "broker-1-txn-markers";
const LATE: &str = "broker-1-late-txn-markers";

impl Cluster {
    /// The leader has the topic `u` with two partitions.
    async fn start() -> Self {
        let node = Node::start().await;
        let (leader, listener) = ScriptedCoordinator::start(&node, 2).await;
        let partitions = [0, 1].map(|index| partition(TOPIC_ID, index, &[COORDINATOR]));
        node.apply(&[topic("u", TOPIC_ID)]).await;
        node.apply(&partitions).await;
        let settings = node.broker.config.current().config().into();
        let environment = &node.broker.environment;
        let writer = MarkerWriter::new(
            &settings,
            environment,
            &environment.plaintext_connector(),
            &node.broker.metadata,
        );
        Self { node, leader, _listener: listener, writer: Arc::new(writer) }
    }

    /// Has a transaction of the producer ended in a partition of `u`.
    fn end(&self, producer: i64, partition: i32, coordinator: &UnboundedSender<Command>) {
        let markers = TransactionMarkers {
            transactional_id: "id".into(),
            producer: Producer { id: ProducerId(producer), epoch: ProducerEpoch(0) },
            result: TransactionResult::Commit,
            coordinator_epoch: LeaderEpoch(0),
            transaction_version: 2,
            partitions: [TransactionPartition { topic: "u".into(), partition }].into(),
        };
        self.writer.write(Unmarked::new(markers, coordinator.downgrade()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_stands_still_holds_markers_up_until_it_is_fenced() {
    let cluster = Cluster::start().await;
    cluster.leader.is_holding.send_replace(true);
    let (coordinator, mut commands) = mpsc::unbounded_channel();
    cluster.end(1, 0, &coordinator);
    cluster.leader.until_asked().await;
    let begin = Instant::now();
    let remove = MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id: TOPIC_ID });
    cluster.node.apply(&[fenced(COORDINATOR), remove]).await;
    assert!(matches!(commands.recv().await, Some(Command::Marked { .. })));
    assert!(begin.elapsed() < Duration::from_secs(1));
}

#[tokio::test(start_paused = true)]
async fn a_partition_that_takes_markers_late_does_not_hold_up_others() {
    let cluster = Cluster::start().await;
    let (coordinator, _commands) = mpsc::unbounded_channel();
    // The leader answers that it has not written the first.
    cluster.end(1, 0, &coordinator);
    cluster.leader.until_asked().await;
    cluster.leader.is_holding.send_replace(true);
    cluster.leader.asked();
    cluster.node.pass_ms(1_000).await;
    assert_eq!(cluster.leader.asked(), [LATE], "it is asked for again");
    cluster.end(2, 1, &coordinator);
    cluster.node.pass_ms(1_000).await;
    assert_eq!(cluster.leader.asked(), [PROMPT], "the other one at once");
}

#[tokio::test(start_paused = true)]
async fn a_partition_stays_in_the_late_lane_until_it_takes_a_marker_at_once() {
    let cluster = Cluster::start().await;
    let (coordinator, mut commands) = mpsc::unbounded_channel();
    let (slow, written) = (ErrorCode::NOT_LEADER_OR_FOLLOWER, ErrorCode::NONE);
    let transactions: [(&[ErrorCode], &[&str]); 4] = [
        (&[slow, written], &[PROMPT, LATE]),
        (&[slow, written], &[LATE, LATE]),
        (&[written], &[LATE]),
        (&[written], &[PROMPT]),
    ];
    for (errors, lanes) in transactions {
        cluster.leader.errors.lock().unwrap().extend(errors);
        cluster.end(1, 0, &coordinator);
        assert!(matches!(commands.recv().await, Some(Command::Marked { .. })));
        assert_eq!(cluster.leader.asked(), lanes);
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_without_an_answer_is_sent_again_under_the_same_client_id() {
    let cluster = Cluster::start().await;
    cluster.leader.is_holding.send_replace(true);
    let (coordinator, _commands) = mpsc::unbounded_channel();
    cluster.end(1, 0, &coordinator);
    cluster.node.pass_ms(TIMEOUT.as_millis() as u64 + 1_000).await;
    assert_eq!(cluster.leader.asked(), [PROMPT, PROMPT]);
}
