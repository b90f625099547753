//! Transactional batches, with a transaction coordinator that answers as the test says.

use super::*;
use crate::api::ListenerKind;
use crate::testing::transactions::{ScriptedCoordinator, transactional_batch};
use protocol::generated::WriteTxnMarkersRequest;
use protocol::generated::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};

/// The last version whose clients add partitions themselves, and the first of the others.
const VERIFIED: i16 = 11;
const ADDED: i16 = 12;

/// Sends batches to partitions of `t` in a transaction, and returns the error of each.
async fn produce(node: &Node, version: i16, records: &[(i32, &[u8])]) -> Vec<ErrorCode> {
    let answer = node.send(version, &in_transaction(records)).await;
    let response = answer.decode().unwrap();
    let partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
    partitions.map(|partition| partition.error_code).collect()
}

fn in_transaction<'a>(records: &[(i32, &'a [u8])]) -> ProduceRequest<'a> {
    let partitions = records.iter().map(|(index, records)| partition(*index, records));
    let mut request = request(1, vec![to("t", T, partitions.collect())]);
    request.transactional_id = Some("mine".into());
    request
}

/// Aborts the transaction of producer 7 in a partition of `t`.
async fn abort(node: &Node, epoch: i16, partition: i32) {
    node.rights.allow_cluster(true);
    let marker = WritableTxnMarker {
        producer_id: 7,
        producer_epoch: epoch,
        topics: vec![WritableTxnMarkerTopic {
            name: "t".into(),
            partition_indexes: vec![partition],
        }],
        ..WritableTxnMarker::default()
    };
    let coordinator = node.connect("coordinator").await;
    let request = WriteTxnMarkersRequest { markers: vec![marker] };
    let answer = coordinator.send(1, &request, Duration::from_secs(1)).await.unwrap();
    let response = answer.decode().unwrap();
    assert_eq!(response.markers[0].topics[0].partitions[0].error_code, ErrorCode::NONE);
}

#[tokio::test(start_paused = true)]
async fn the_first_batch_of_a_transaction_asks_its_coordinator() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    let none = ErrorCode::NONE;
    for (version, epoch, verb) in [(VERIFIED, 0, "verify"), (ADDED, 1, "add")] {
        let [first, second] = [0, 1].map(|sequence| transactional_batch(epoch, sequence, "a"));
        let errors = produce(&node, version, &[(0, &first), (1, &first)]).await;
        assert_eq!(errors, [none, none]);
        assert_eq!(coordinator.asked(), [format!("{verb} mine 7/{epoch} t[0, 1]")]);
        // The log knows the transaction by now.
        assert_eq!(produce(&node, version, &[(0, &second)]).await, [none]);
        assert_eq!(coordinator.asked(), [""; 0]);
        for index in [0, 1] {
            abort(&node, epoch, index).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn clients_that_do_not_know_of_a_downgrade_go_on() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 1).await;
    let batch = transactional_batch(0, 0, "a");
    assert_eq!(produce(&node, ADDED, &[(0, &batch)]).await, [ErrorCode::NONE]);
    assert_eq!(coordinator.asked(), ["add mine 7/0 t[0]"]);
}

#[tokio::test(start_paused = true)]
async fn a_batch_that_waits_past_the_end_of_its_transaction_is_refused() {
    // KAFKA-17754: it would begin a transaction that nobody ends.
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    for (version, epoch, expected) in
        [(VERIFIED, 0, ErrorCode::INVALID_TXN_STATE), (ADDED, 1, ErrorCode::INVALID_PRODUCER_EPOCH)]
    {
        coordinator.is_holding.send_replace(true);
        let batch = transactional_batch(epoch, 0, "late");
        let records: [(i32, &[u8]); 1] = [(0, &batch)];
        let late = produce(&node, version, &records);
        let ending = async {
            coordinator.until_asked().await;
            // Transactions of version 2 end in the next epoch.
            abort(&node, epoch + i16::from(version == ADDED), 0).await;
            coordinator.is_holding.send_replace(false);
        };
        let (errors, ()) = tokio::join!(late, ending);
        assert_eq!(errors, [expected]);
        let partition = node.partition(T, 0);
        assert_eq!(partition.log().first_unstable_offset(), None);
        coordinator.asked();
    }
}

#[tokio::test(start_paused = true)]
async fn later_requests_wait_for_one_that_waits_for_the_coordinator() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    coordinator.is_holding.send_replace(true);
    let [first, second] = [0, 1].map(|sequence| transactional_batch(0, sequence, "a"));
    let [first, second] = [&first, &second].map(|batch| [(0, &**batch)]);
    let releasing = async {
        coordinator.until_asked().await;
        assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(0));
        coordinator.is_holding.send_replace(false);
    };
    let (first, second, ()) =
        tokio::join!(produce(&node, ADDED, &first), produce(&node, ADDED, &second), releasing);
    assert_eq!((first, second), (vec![ErrorCode::NONE], vec![ErrorCode::NONE]));
}

#[tokio::test(start_paused = true)]
async fn errors_of_the_coordinator_are_told_as_each_client_knows_them() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    let later = ErrorCode::NOT_ENOUGH_REPLICAS;
    let fenced = ErrorCode::INVALID_PRODUCER_EPOCH;
    let abortable = ErrorCode::TRANSACTION_ABORTABLE;
    let busy = ErrorCode::CONCURRENT_TRANSACTIONS;
    let cases = [
        (ErrorCode::NOT_COORDINATOR, [later, later, later]),
        (ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, [later, later, later]),
        (ErrorCode::PRODUCER_FENCED, [fenced, fenced, fenced]),
        (abortable, [ErrorCode::INVALID_TXN_STATE, abortable, abortable]),
        (busy, [later, later, busy]),
    ];
    let batch = transactional_batch(0, 0, "a");
    for (error, expected) in cases {
        for (version, expected) in [VERIFIED - 1, VERIFIED, ADDED].into_iter().zip(expected) {
            coordinator.errors.lock().unwrap().extend([error; 200]);
            let errors = produce(&node, version, &[(0, &batch)]).await;
            assert_eq!(errors, [expected], "{error:?} {version}");
            coordinator.errors.lock().unwrap().clear();
        }
    }
    assert_eq!(node.partition(T, 0).log().log_end_offset(), Offset(0));
}

#[tokio::test(start_paused = true)]
async fn a_transaction_that_is_being_ended_is_waited_for() {
    let node = Node::start().await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    coordinator.errors.lock().unwrap().extend([ErrorCode::CONCURRENT_TRANSACTIONS; 30]);
    let (begin, batch) = (Instant::now(), transactional_batch(0, 0, "a"));
    assert_eq!(produce(&node, ADDED, &[(0, &batch)]).await, [ErrorCode::NONE]);
    assert_eq!(coordinator.asked().len(), 31);
    // 30 times `add.partitions.to.txn.retry.backoff.ms`: a few round trips of a slow link.
    assert!(begin.elapsed() >= Duration::from_millis(600));
}

#[tokio::test(start_paused = true)]
async fn nobody_is_asked_where_verification_is_switched_off() {
    let node = Node::configured(ListenerKind::Broker, |config| {
        config.transactions.verifies_partitions = false;
    })
    .await;
    let (coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    let [first, second] = [0, 1].map(|sequence| transactional_batch(0, sequence, "a"));
    assert_eq!(produce(&node, VERIFIED, &[(0, &first)]).await, [ErrorCode::NONE]);
    assert_eq!(coordinator.asked(), [""; 0]);
    // Partitions have to be added nevertheless.
    assert_eq!(produce(&node, ADDED, &[(1, &first)]).await, [ErrorCode::NONE]);
    assert_eq!(coordinator.asked(), ["add mine 7/0 t[1]"]);
    assert_eq!(produce(&node, VERIFIED, &[(0, &second)]).await, [ErrorCode::NONE]);
}

#[tokio::test(start_paused = true)]
async fn a_request_has_one_producer() {
    let node = Node::start().await;
    let (_coordinator, _listener) = ScriptedCoordinator::start(&node, 2).await;
    let [first, second] = [0, 1].map(|epoch| transactional_batch(epoch, 0, "a"));
    let errors = produce(&node, ADDED, &[(0, &first), (1, &second)]).await;
    assert_eq!(errors, [ErrorCode::INVALID_PRODUCER_ID_MAPPING; 2]);
}
