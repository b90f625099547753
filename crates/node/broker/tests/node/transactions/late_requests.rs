//! Requests that the network holds back, and that arrive in a later transaction (KAFKA-17754).
//!
//! With transaction version 2 each transaction has a producer epoch of its own, and a request of an
//! earlier one is refused. With version 1 these protect the next transaction:
//! - A request to the coordinator, or one with offsets, is refused once its producer has gone on
//!   over a later connection.
//! - A record that was written already is known by its sequence number.
//! - A record joins no transaction whose coordinator does not know of the partition.
//! - A record that its client has given up has an earlier epoch, since clients are to go on in a
//!   new one then (KIP-360). If one does not, the record joins the next transaction.

use super::*;
use crate::proxy::{HeldRequest, Proxy};
use protocol::ApiKey;

/// The point of the next transaction at which late requests arrive.
#[derive(Debug, Clone, Copy)]
enum Point {
    BeforeIt,
    BeforeItsRecords,
    BehindItsRecords,
}

struct Stage {
    node: Node,
    partition: Arc<LocalPartition>,
    proxy: Proxy,
}

impl Stage {
    async fn start() -> Self {
        let (node, partition) = node_with_topic().await;
        let address = node.listeners()[0].address.into();
        let proxy = Proxy::start(&node.context.environment, address).await;
        Self { node, partition, proxy }
    }
}

/// The end of the log, as soon as no transaction is open.
async fn settled_end(partition: &LocalPartition) -> i64 {
    for _ in 0..1_000 {
        if stable_end(partition) == partition.log().log_end_offset() {
            return partition.log().log_end_offset().0;
        }
        pass(Duration::from_millis(1)).await;
    }
    panic!("a transaction stays open");
}

/// Holds each request of a transaction back, which the client then sends again, and has them arrive
/// at this point of the next one. That goes on as if they had not.
async fn check_late_requests(is_new: bool, point: Point, is_committed: bool) {
    let Stage { node, partition, mut proxy } = Stage::start().await;
    let mut producer = Producer::start(Client::new(&node, proxy.address().clone()), is_new).await;
    let mut keys = vec![ApiKey::Produce, ApiKey::TxnOffsetCommit, ApiKey::EndTxn];
    if !is_new {
        keys.extend([ApiKey::AddPartitionsToTxn, ApiKey::AddOffsetsToTxn]);
    }
    proxy.hold(&keys);
    producer.write(1).await;
    producer.end(true).await;
    let mut late: Vec<HeldRequest> = Vec::new();
    for _ in keys {
        late.push(proxy.held().await);
    }
    assert_eq!(settled_end(&partition).await, 2);

    if matches!(point, Point::BeforeItsRecords) && !is_new {
        producer.add().await;
    }
    if matches!(point, Point::BehindItsRecords) {
        producer.write(2).await;
    }
    for request in &mut late {
        request.arrive().await;
        request.arrive().await;
    }
    if matches!(point, Point::BeforeIt) {
        // A transaction that they had begun would be aborted by now, and its producer shut out.
        pass(2 * TIMEOUT).await;
    }
    if !matches!(point, Point::BehindItsRecords) {
        producer.write(2).await;
    }
    producer.end(is_committed).await;
    let what = format!("{is_new} {point:?} {is_committed}");
    assert_eq!(producer.stable_offset().await, if is_committed { 2 } else { 1 }, "{what}");
    assert_eq!(settled_end(&partition).await, 4, "{what}");
    let aborted = partition.log().aborted_transactions(Offset(0), Offset(4));
    assert_eq!(aborted.len(), usize::from(!is_committed), "{what}");
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_late_request_neither_ends_nor_joins_the_next_transaction() {
    for is_new in [false, true] {
        for point in [Point::BeforeIt, Point::BeforeItsRecords, Point::BehindItsRecords] {
            for is_committed in [false, true] {
                check_late_requests(is_new, point, is_committed).await;
            }
        }
    }
}

/// Has a producer give up its only record, which arrives in the next transaction. Returns whether
/// it has joined that.
async fn joins_after_all(is_new: bool, keeps_epoch: bool) -> bool {
    let Stage { node, partition, mut proxy } = Stage::start().await;
    let mut producer = Producer::start(Client::new(&node, proxy.address().clone()), is_new).await;
    if !is_new {
        producer.add().await;
    }
    proxy.hold(&[ApiKey::Produce]);
    let mut late = tokio::select! {
        biased;
        late = proxy.held() => late,
        () = producer.produce() => panic!("the record has arrived"),
    };
    if is_new || keeps_epoch {
        producer.end(false).await;
    } else {
        producer = Producer::start(Client::new(&node, proxy.address().clone()), is_new).await;
    }
    if !is_new {
        producer.add().await;
    }
    let end = settled_end(&partition).await;
    late.arrive().await;
    let has_joined = partition.log().log_end_offset() > Offset(end);
    producer.produce().await;
    producer.end(true).await;
    // The record and the marker: one that has joined takes the place of the producer's own.
    assert_eq!(settled_end(&partition).await, end + 2);
    node.stop().await;
    has_joined
}

#[tokio::test(start_paused = true)]
async fn a_record_that_was_given_up_joins_no_transaction_in_a_later_epoch() {
    for is_new in [false, true] {
        assert!(!joins_after_all(is_new, false).await, "{is_new}");
    }
}

#[tokio::test(start_paused = true)]
async fn with_version_one_a_record_that_was_given_up_joins_if_its_client_keeps_the_epoch() {
    assert!(joins_after_all(false, true).await);
}
