//! Questions of several producers, against a coordinator that answers as the test says.

use coordinator::transactions::Producer;
use protocol::ErrorCode;
use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::topic::NamedPartition;
use std::time::Duration;
use tokio::time::Instant;

use crate::testing::node::Node;
use crate::testing::transactions::ScriptedCoordinator;
use coordination::producers::verification::{Question, TransactionSupport};

fn question(id: &str, partition: i32) -> Question {
    Question {
        transactional_id: id.into(),
        producer: Producer { id: ProducerId(1), epoch: ProducerEpoch(0) },
        partitions: vec![named(partition)],
        support: TransactionSupport::Verified,
    }
}

fn named(partition: i32) -> NamedPartition {
    ("t".into(), partition)
}

#[tokio::test(start_paused = true)]
async fn questions_that_come_meanwhile_are_asked_together() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    coordinator.is_holding.send_replace(true);
    let membership = &node.broker.transaction_membership;
    coordinator.errors.lock().unwrap().extend([ErrorCode::NONE, ErrorCode::PRODUCER_FENCED]);
    let meanwhile = async {
        coordinator.until_asked().await;
        assert_eq!(coordinator.asked(), ["verify a 1/0 t[0]"]);
        tokio::join!(
            membership.confirm(question("b", 1)),
            membership.confirm(question("c", 2)),
            // A request has each transactional id once.
            membership.confirm(question("b", 3)),
            async { coordinator.is_holding.send_replace(false) }
        )
    };
    let (first, (second, third, again, _)) =
        tokio::join!(membership.confirm(question("a", 0)), meanwhile);
    let expected = ["verify b 1/0 t[1]", "verify c 1/0 t[2]", "verify b 1/0 t[3]"];
    assert_eq!(coordinator.asked(), expected);
    let fenced = ErrorCode::INVALID_PRODUCER_EPOCH;
    assert!(first.is_empty() && again.is_empty());
    assert_eq!(second, [(named(1), fenced)].into());
    assert_eq!(third, [(named(2), fenced)].into());
}

#[tokio::test(start_paused = true)]
async fn nobody_waits_for_a_coordinator_that_was_replaced() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    coordinator.is_holding.send_replace(true);
    let begin = Instant::now();
    let replacing = async {
        coordinator.until_asked().await;
        coordinator.replace(&node).await;
    };
    let membership = &node.broker.transaction_membership;
    let (unconfirmed, ()) = tokio::join!(membership.confirm(question("a", 0)), replacing);
    assert_eq!(unconfirmed, [(named(0), ErrorCode::NETWORK_EXCEPTION)].into());
    assert!(begin.elapsed() < Duration::from_secs(1));
}

#[tokio::test(start_paused = true)]
async fn a_coordinator_that_is_not_there_confirms_nothing() {
    let node = Node::start().await;
    let membership = &node.broker.transaction_membership;
    let unconfirmed = membership.confirm(question("a", 0)).await;
    assert_eq!(unconfirmed, [(named(0), ErrorCode::COORDINATOR_NOT_AVAILABLE)].into());
}
