//! Nodes whose wall clocks disagree.

use super::cluster::{CONTROLLER, Machines, SECOND, create_replicated};
use super::replicated::{append_to, replica};
use super::*;
use controller::testing::pass;
use protocol::generated::{FindCoordinatorRequest, InitProducerIdRequest};
use protocol::ids::Offset;
use replica::Acks;

const DAY_MS: i64 = 86_400_000;
const TRANSACTION_KEYS: &str = "transaction.state.log.num.partitions=1\n\
    transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n\
    transaction.remove.expired.transaction.cleanup.interval.ms=1000";
/// A segment has room for one such value.
const VALUE_BYTES: usize = 600_000;
const KEYS: &str = "log.segment.bytes=1048576\nlog.retention.check.interval.ms=1000";

#[tokio::test(start_paused = true)]
async fn a_broker_whose_clock_is_ahead_keeps_records_that_have_not_expired() {
    let machines = Machines::new(1).await;
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    let broker = machines.start_at(1, KEYS, NOON_MS + 10 * DAY_MS).await.unwrap();
    let client = machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 1, 1).await, ErrorCode::NONE);
    let partition = replica(&broker).unwrap();
    let value = "x".repeat(VALUE_BYTES);
    // Retention is for a week.
    for age_ms in [8 * DAY_MS, 6 * DAY_MS, 0] {
        let mut batch = records::batch(BatchTemplate::new(0), &[&value], NOON_MS - age_ms);
        append_to(&partition, &mut batch, Acks::Leader).await.unwrap();
    }
    pass(Duration::from_secs(60)).await;
    assert_eq!(partition.log().log_start_offset(), Offset(1));
    drop(partition);
    for node in [broker, controller] {
        node.stop().await;
    }
}

/// The id and the epoch that a transactional producer begins with.
async fn begin_producer(client: &RequestConnection) -> (i64, i16) {
    let find = FindCoordinatorRequest {
        key_type: 1,
        coordinator_keys: vec!["payments".into()],
        ..FindCoordinatorRequest::default()
    };
    let init = InitProducerIdRequest {
        transactional_id: Some("payments".into()),
        transaction_timeout_ms: 60_000,
        ..InitProducerIdRequest::default()
    };
    for _ in 0..1000 {
        // The first one has the topic created.
        client.send(4, &find, SECOND).await.unwrap();
        let answer = client.send(5, &init, 30 * SECOND).await.unwrap();
        let answer = answer.decode().unwrap();
        if answer.error_code == ErrorCode::NONE {
            return (answer.producer_id, answer.producer_epoch);
        }
        pass(Duration::from_millis(10)).await;
    }
    panic!("the coordinator does not begin");
}

/// Its producer could not go on.
#[tokio::test(start_paused = true)]
async fn a_coordinator_whose_clock_is_ahead_keeps_transactional_ids_that_have_not_expired() {
    let machines = Machines::new(1).await;
    let controller = machines.start(CONTROLLER, TRANSACTION_KEYS).await.unwrap();
    let broker = machines.start(1, TRANSACTION_KEYS).await.unwrap();
    let (id, epoch) = begin_producer(&machines.connect(1).await).await;
    broker.stop().await;
    let ahead_ms = NOON_MS + 10 * DAY_MS;
    let broker = machines.start_at(1, TRANSACTION_KEYS, ahead_ms).await.unwrap();
    pass(Duration::from_secs(60)).await;
    assert_eq!(begin_producer(&machines.connect(1).await).await, (id, epoch + 1));
    for node in [broker, controller] {
        node.stop().await;
    }
}
