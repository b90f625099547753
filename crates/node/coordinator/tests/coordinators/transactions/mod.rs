//! Transactions from the first request of a producer to the last marker.

mod harness;
mod simulation;
mod transcript;

use coordinator::WaiterId;
use coordinator::transactions::{
    AbandonedTransaction, AbortCause, Answer, Producer, Refusal, TransactionFilter,
    TransactionRequest, TransactionState,
};
use harness::{Harness, ID, MAX_WAIT_MS, TIMEOUT_MS, error, producer};
use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, ProducerId};
use protocol::records::TransactionResult::{Abort, Commit};

const TIMEOUT: u64 = TIMEOUT_MS as u64;

#[test]
fn a_producer_commits_and_goes_on() {
    let mut it = Harness::new(1);
    let first = it.init(None).unwrap();
    assert_eq!(first, producer(1_001, 0));
    assert_eq!(it.add(first, 0), Ok(first));
    assert_eq!(it.add(first, 3), Ok(first));
    assert_eq!(it.described(), "Ongoing 1001/0 t-0 t-3");
    it.marks_at_once = false;
    assert_eq!(it.end(first, Commit), Ok(first));
    assert_eq!(it.described(), "PrepareCommit 1001/0 t-0 t-3");
    let markers = &it.unwritten[0];
    assert_eq!((markers.producer, markers.result), (first, Commit));
    assert_eq!((markers.coordinator_epoch, markers.transaction_version), (LeaderEpoch(7), 0));
    it.marks_at_once = true;
    it.write_markers();
    assert_eq!(it.described(), "CompleteCommit 1001/0");
    // The same request once more, and one that contradicts it.
    assert_eq!(it.end(first, Commit), Ok(first));
    assert_eq!(it.end(first, Abort), error(ErrorCode::INVALID_TXN_STATE));
    assert_eq!(it.add(first, 1), Ok(first));
    assert_eq!(it.end(first, Abort), Ok(first));
    assert_eq!(it.described(), "CompleteAbort 1001/0");
}

#[test]
fn each_transaction_of_version_two_has_an_epoch() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.marks_at_once = false;
    let second = it.end(first, Commit).unwrap();
    assert_eq!(second, producer(1_001, 1));
    assert_eq!((it.unwritten[0].producer, it.unwritten[0].transaction_version), (second, 2));
    it.marks_at_once = true;
    it.write_markers();
    it.add(second, 0).unwrap();
    // An EndTxn of the first transaction that comes late, or again (KAFKA-17754).
    assert_eq!(it.end(first, Commit), error(ErrorCode::PRODUCER_FENCED));
    assert_eq!(it.end(first, Abort), error(ErrorCode::PRODUCER_FENCED));
    assert_eq!(it.described(), "Ongoing 1001/1 t-0");
    assert_eq!(it.end(second, Abort), Ok(producer(1_001, 2)));
}

#[test]
fn clients_that_do_not_know_of_a_downgrade_go_on() {
    let mut it = Harness::new(0);
    it.version = 2;
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.marks_at_once = false;
    let second = it.end(first, Commit).unwrap();
    assert_eq!(second, producer(1_001, 1));
    it.write_markers();
    assert_eq!(it.end(first, Commit), Ok(second));
    it.add(second, 0).unwrap();
    assert_eq!(it.end(second, Abort), Ok(producer(1_001, 2)));
}

#[test]
fn after_a_downgrade_the_next_coordinator_confirms_a_commit_too() {
    let mut it = Harness::new(0);
    it.version = 2;
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    let second = it.end(first, Commit).unwrap();
    let mut next = Harness::load(0, &it.log, 0);
    next.version = 2;
    assert_eq!(next.end(first, Commit), Ok(second));
}

#[test]
fn after_a_downgrade_a_client_aborts_what_has_timed_out() {
    for level in [0, 1] {
        let mut it = Harness::new(level);
        it.version = 2;
        let first = it.init(None).unwrap();
        it.add(first, 0).unwrap();
        it.pass(TIMEOUT);
        assert_eq!(it.end(first, Abort), Ok(producer(1_001, 1)), "level {level}");
    }
}

#[test]
fn with_version_one_a_late_request_ends_the_next_transaction() {
    let mut it = Harness::new(1);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.end(first, Commit).unwrap();
    it.add(first, 0).unwrap();
    // The protocol of old clients has nothing to tell it by.
    assert_eq!(it.end(first, Commit), Ok(first));
    assert_eq!(it.described(), "CompleteCommit 1001/0");
}

#[test]
fn a_coordinator_that_may_have_a_successor_vouches_only_for_what_it_can_commit() {
    let mut it = Harness::new(1);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.end(first, Commit).unwrap();
    it.is_leadership_uncertain = true;
    // The successor may have the next transaction, in the same epoch, or another producer.
    assert_eq!(it.end(first, Commit), Err(Refusal::Unconfirmed(Ok(first))));
    for other in [producer(1_001, 1), producer(2_000, 0)] {
        assert!(matches!(it.add(other, 0), Err(Refusal::Unconfirmed(Err(_)))));
    }
    assert_eq!([it.add(first, 1), it.add(first, 1)], [Ok(first), Ok(first)]);
    assert_eq!(it.end(first, Commit), Ok(first));
}

/// The next coordinator may have the transaction already, and this one may not have heard of it
/// (KAFKA-21181).
#[test]
fn a_coordinator_that_has_been_replaced_says_of_no_transaction_that_it_has_not_begun() {
    for version in [1, 2] {
        let mut it = Harness::new(version);
        let first = it.init(None).unwrap();
        it.commits_at_once = false;
        let refused = it.ask(it.end_operation(first, Commit));
        assert_eq!(it.answer(refused), None, "version {version}");
        it.commit_all();
        assert_eq!(it.answer(refused), Some(error(ErrorCode::INVALID_TXN_STATE)));
        assert_eq!(it.described(), "Empty 1001/0");
        let refused = it.ask(it.end_operation(first, Commit));
        let effects = it.coordinator.on_unloaded();
        it.carry_out(effects);
        assert_eq!(it.answer(refused), Some(error(ErrorCode::NOT_COORDINATOR)));
    }
}

#[test]
fn version_two_ends_what_has_not_begun() {
    let mut it = Harness::new(2);
    let invalid = error(ErrorCode::INVALID_TXN_STATE);
    let fenced = error(ErrorCode::PRODUCER_FENCED);
    let first = it.init(None).unwrap();
    let before = producer(1_001, -1);
    assert_eq!([it.end(before, Abort), it.end(before, Commit)], [fenced, fenced]);
    assert_eq!(it.end(first, Commit), invalid);
    let second = it.end(first, Abort).unwrap();
    assert_eq!(it.described(), "CompleteAbort 1001/1");
    assert_eq!([it.end(first, Abort), it.end(first, Commit)], [Ok(second), fenced]);
    assert_eq!(it.end(second, Commit), invalid);
    let third = it.end(second, Abort).unwrap();
    it.add(third, 0).unwrap();
    let fourth = it.end(third, Commit).unwrap();
    assert_eq!(it.described(), "CompleteCommit 1001/3");
    assert_eq!([it.end(third, Abort), it.end(third, Commit)], [invalid, Ok(fourth)]);
    assert_eq!(it.end(fourth, Commit), invalid);
    assert_eq!(it.end(fourth, Abort), Ok(producer(1_001, 4)));
}

#[test]
fn a_new_instance_aborts_and_fences_the_old_one() {
    for version in [0, 1, 2] {
        let mut it = Harness::new(version);
        let old = it.init(None).unwrap();
        it.add(old, 0).unwrap();
        it.marks_at_once = false;
        let operation = it.init_operation(None);
        let waiter = it.ask(operation);
        assert_eq!(it.described(), "PrepareAbort 1001/1 t-0", "version {version}");
        assert_eq!(it.answer(waiter), None);
        it.marks_at_once = true;
        it.write_markers();
        let new = producer(1_001, 2);
        assert_eq!(it.answer(waiter), Some(Ok(new)));
        assert_eq!(it.add(old, 0), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.end(old, Commit), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.init(Some(old)), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.add(new, 0), Ok(new));
    }
}

#[test]
fn a_producer_does_not_end_a_transaction_in_an_epoch_that_it_was_not_given() {
    for version in [1, 2] {
        let mut it = Harness::new(version);
        let first = it.init(None).unwrap();
        it.add(first, 0).unwrap();
        // The coordinator would take it to abort the transaction.
        let next = producer(1_001, 1);
        assert_eq!(it.end(next, Commit), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.end(next, Abort), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.described(), "Ongoing 1001/0 t-0", "version {version}");
    }
}

/// An application is upgraded instance by instance, from clients of version one to those of two.
#[test]
fn a_fenced_producer_does_not_get_the_epoch_of_its_successor_with_another_version() {
    for result in [Abort, Commit] {
        let mut harness = Harness::new(2);
        let fenced = harness.init(None).unwrap();
        let current = harness.init(None).unwrap();
        harness.version = 1;
        assert_eq!(harness.add(current, 0), Ok(current));
        assert_eq!(harness.end(current, result), Ok(current));
        harness.version = 2;
        assert_eq!(harness.end(fenced, result), error(ErrorCode::PRODUCER_FENCED));
    }
}

#[test]
fn a_producer_that_goes_on_after_an_error_may_ask_twice() {
    let mut it = Harness::new(1);
    let first = it.init(None).unwrap();
    let second = it.init(Some(first)).unwrap();
    assert_eq!(second, producer(1_001, 1));
    assert_eq!(it.init(Some(first)), Ok(second));
    assert_eq!(it.init(Some(producer(5, 0))), error(ErrorCode::PRODUCER_FENCED));
    // Another instance takes over, and then the first has lost.
    let third = it.init(None).unwrap();
    assert_eq!(it.init(Some(second)), error(ErrorCode::PRODUCER_FENCED));
    assert_eq!(it.add(third, 0), Ok(third));
    // Nor does it end what that one has begun.
    assert_eq!(it.init(Some(second)), error(ErrorCode::PRODUCER_FENCED));
    assert_eq!(it.described(), "Ongoing 1001/2 t-0");
}

#[test]
fn unknown_producers_are_refused() {
    let mut it = Harness::new(2);
    let nobody = producer(9, 0);
    let unknown = error(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
    assert_eq!([it.add(nobody, 0), it.end(nobody, Commit)], [unknown, unknown]);
    assert_eq!(it.described(), "TRANSACTIONAL_ID_NOT_FOUND");
    it.init(None).unwrap();
    assert_eq!([it.add(nobody, 0), it.end(nobody, Commit)], [unknown, unknown]);
    assert_eq!(it.coordinator.verify(ID, nobody), Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING));
}

#[test]
fn nothing_begins_while_markers_are_missing() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.marks_at_once = false;
    let second = it.end(first, Commit).unwrap();
    let patient = it.ask(it.add_operation(second, 0));
    it.pass(MAX_WAIT_MS - 1);
    let late = it.ask(it.add_operation(second, 1));
    assert_eq!(it.coordinator.verify(ID, second), Err(ErrorCode::CONCURRENT_TRANSACTIONS));
    it.pass(1);
    assert_eq!(it.answer(patient), Some(error(ErrorCode::CONCURRENT_TRANSACTIONS)));
    assert_eq!(it.answer(late), None);
    it.marks_at_once = true;
    it.write_markers();
    assert_eq!(it.answer(late), Some(Ok(second)));
    assert_eq!(it.described(), "Ongoing 1001/1 t-1");
    it.pass(2 * MAX_WAIT_MS);
}

#[test]
fn transactions_that_the_coordinator_ends_are_reported_once() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    let second = it.end(first, Commit).unwrap();
    it.add(second, 0).unwrap();
    assert_eq!(it.abandoned, []);
    // The log takes the decision at the second attempt only.
    it.commits_at_once = false;
    it.pass(TIMEOUT);
    it.fail(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!(it.abandoned, []);
    it.commits_at_once = true;
    it.pass(100);
    let abandoned = |producer, cause| AbandonedTransaction {
        transactional_id: ID.into(),
        producer,
        timeout_ms: TIMEOUT_MS,
        cause,
    };
    assert_eq!(std::mem::take(&mut it.abandoned), [abandoned(second, AbortCause::Timeout)]);

    let third = it.init(None).unwrap();
    it.add(third, 0).unwrap();
    it.init(None).unwrap();
    assert_eq!(it.abandoned, [abandoned(third, AbortCause::NewProducer)]);
}

#[test]
fn a_transaction_ends_with_its_time() {
    for version in [1, 2] {
        let mut it = Harness::new(version);
        let slow = it.init(None).unwrap();
        it.add(slow, 0).unwrap();
        it.pass(TIMEOUT / 2);
        it.add(slow, 1).unwrap();
        it.pass(TIMEOUT / 2 - 1);
        assert_eq!(it.described(), "Ongoing 1001/0 t-0 t-1");
        it.pass(1);
        assert_eq!(it.described(), "CompleteAbort 1001/1");
        // Kafka Streams goes on after this error, and ends after INVALID_TXN_STATE (KAFKA-20785).
        assert_eq!(it.end(slow, Commit), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.add(slow, 0), error(ErrorCode::PRODUCER_FENCED));
    }
}

/// librdkafka does so after an error, and takes PRODUCER_FENCED for another instance (its issue
/// 3928).
#[test]
fn a_producer_gets_an_epoch_while_its_transaction_is_open() {
    for version in [0, 1, 2] {
        let mut it = Harness::new(version);
        let first = it.init(None).unwrap();
        it.add(first, 0).unwrap();
        let next = it.init(Some(first));
        assert_eq!(next, Ok(producer(1_001, 1)), "version {version}");
        assert_eq!(it.described(), "Empty 1001/1");
        assert_eq!(it.init(Some(first)), next, "the answer had got lost");
        assert_eq!(it.add(first, 0), error(ErrorCode::PRODUCER_FENCED));
        assert_eq!(it.add(next.unwrap(), 0), next);
    }
}

#[test]
fn the_next_leader_ends_what_the_last_has_left() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    let ongoing = it.log.clone();
    it.marks_at_once = false;
    let second = it.end(first, Commit).unwrap();

    let mut next = Harness::load(2, &it.log, 10);
    let markers = next.unwritten.clone();
    assert_eq!(markers, it.unwritten, "the markers come again");
    next.write_markers();
    assert_eq!(next.described(), "CompleteCommit 1001/1");
    assert_eq!(next.end(first, Commit), Ok(second), "the answer had got lost");

    let half = i64::from(TIMEOUT_MS / 2);
    let mut next = Harness::load(2, &ongoing, half);
    next.pass(TIMEOUT / 2 - 1);
    assert_eq!(next.described(), "Ongoing 1001/0 t-0");
    next.pass(1);
    assert_eq!(next.described(), "CompleteAbort 1001/1");
    // A clock that is behind cannot make it last longer than its time.
    let mut next = Harness::load(2, &ongoing, -1_000_000);
    next.pass(TIMEOUT);
    assert_eq!(next.described(), "CompleteAbort 1001/1");
}

#[test]
fn the_next_leader_ends_a_transaction_in_all_of_its_partitions() {
    for version in [1, 2] {
        let mut it = Harness::new(version);
        let first = it.init(None).unwrap();
        it.add(first, 0).unwrap();
        let mut next = Harness::load(version, &it.log, 0);
        next.add(first, 1).unwrap();
        next.marks_at_once = false;
        let afterwards = next.end(first, Commit).unwrap();
        let expected = format!("PrepareCommit 1001/{} t-0 t-1", afterwards.epoch);
        assert_eq!(next.described(), expected);
    }
}

#[test]
fn markers_of_another_transaction_do_not_count() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.marks_at_once = false;
    let second = it.end(first, Commit).unwrap();
    let late = it.unwritten.clone();
    it.write_markers();
    it.add(second, 0).unwrap();
    it.end(second, Abort).unwrap();
    let current = std::mem::replace(&mut it.unwritten, late);
    it.write_markers();
    assert_eq!(it.described(), "PrepareAbort 1001/2 t-0");
    it.unwritten = current;
    it.write_markers();
    assert_eq!(it.described(), "CompleteAbort 1001/2");
}

#[test]
fn a_producer_out_of_epochs_gets_another_id() {
    let last = i16::MAX - 1;
    for version in [1, 2] {
        let mut it = Harness::new(version);
        let mut current = it.init(None).unwrap();
        while current.epoch.0 < last {
            current = it.init(Some(current)).unwrap();
        }
        assert_eq!(current, producer(1_001, last));
        it.log.drain(..it.log.len() - 1);
        it.add(current, 0).unwrap();
        it.marks_at_once = false;
        let next = it.end(current, Commit).unwrap();
        if version == 1 {
            assert_eq!(next, current);
            it.write_markers();
            let rotated = it.init(Some(current)).unwrap();
            assert_eq!(rotated.epoch.0, 0);
            assert_ne!(rotated.id, current.id);
            assert_eq!(it.init(Some(current)), Ok(rotated), "the answer had got lost");
            continue;
        }
        assert_eq!(next, producer(77, 0));
        assert_eq!(it.described(), "PrepareCommit 1001/32767 t-0");
        // The next leader knows the id as well.
        let mut it = Harness::load(version, &it.log, 0);
        it.write_markers();
        assert_eq!(it.described(), "CompleteCommit 77/0");
        assert_eq!(it.end(current, Commit), Ok(next), "the answer had got lost");
        assert_eq!(it.end(current, Abort), error(ErrorCode::INVALID_TXN_STATE));
        assert_eq!(it.add(next, 0), Ok(next));
    }
}

/// The epoch that its transaction was aborted in is left for fencing (KAFKA-20090).
#[test]
fn a_producer_whose_last_transaction_took_too_long_gets_another_id() {
    let late = |goes_on: fn(&mut Harness, Producer) -> Answer| {
        let mut it = Harness::new(2);
        let mut current = it.init(None).unwrap();
        while current.epoch.0 < i16::MAX - 1 {
            current = it.init(Some(current)).unwrap();
        }
        it.log.drain(..it.log.len() - 1);
        it.add(current, 0).unwrap();
        it.pass(TIMEOUT);
        assert_eq!(it.described(), "CompleteAbort 1001/32767");
        let next = goes_on(&mut it, current).unwrap();
        assert_eq!(next.epoch.0, 0);
        assert_ne!(next.id, current.id);
        assert_eq!(goes_on(&mut it, current), Ok(next), "the answer had got lost");
        assert_eq!(it.add(current, 0), error(ErrorCode::INVALID_PRODUCER_ID_MAPPING));
        assert_eq!(it.add(next, 0), Ok(next));
    };
    late(|it, current| it.end(current, Abort));
    late(|it, current| it.init(Some(current)));
}

#[test]
fn a_producer_id_is_asked_for_when_it_is_needed() {
    use coordinator::transactions::TransactionOperation::Init;
    let mut it = Harness::new(2);
    let without = Init { timeout_ms: TIMEOUT_MS, expected: None, unused_id: None };
    let waiter = it.ask(without.clone());
    assert_eq!(it.answer(waiter), Some(Err(Refusal::NeedsProducerId)));
    assert!(it.log.is_empty());
    it.init(None).unwrap();
    let waiter = it.ask(without);
    assert_eq!(it.answer(waiter), Some(Ok(producer(1_001, 1))));
}

#[test]
fn nothing_is_answered_before_it_is_committed() {
    let mut it = Harness::new(2);
    it.commits_at_once = false;
    let operation = it.init_operation(None);
    let first = it.ask(operation);
    let operation = it.init_operation(None);
    let second = it.ask(operation);
    assert_eq!((it.answer(first), it.described()), (None, "TRANSACTIONAL_ID_NOT_FOUND".into()));
    it.fail(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!(it.answer(first), Some(error(ErrorCode::COORDINATOR_NOT_AVAILABLE)));
    // The second takes its turn, as if the first had not been there.
    it.commit_all();
    assert_eq!(it.answer(second), Some(Ok(producer(1_002, 0))));
}

#[test]
fn replicas_that_take_long_cost_the_answer_and_not_the_change() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.commits_at_once = false;
    let waiter = it.ask(it.end_operation(first, Commit));
    it.pass(30_000);
    assert_eq!(it.answer(waiter), Some(error(ErrorCode::COORDINATOR_NOT_AVAILABLE)));
    // The append is overdue, so a retry does not wait for it.
    let again = it.ask(it.end_operation(first, Commit));
    assert_eq!(it.answer(again), Some(error(ErrorCode::CONCURRENT_TRANSACTIONS)));
    it.commits_at_once = true;
    it.commit_all();
    assert_eq!(it.end(first, Commit), Ok(producer(1_001, 1)));
    assert_eq!(it.described(), "CompleteCommit 1001/1");
}

#[test]
fn the_coordinator_tries_its_own_records_again() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.commits_at_once = false;
    it.pass(TIMEOUT);
    // Whoever waits for the end of the transaction does not have it tried again at once.
    let operation = it.init_operation(None);
    let waiter = it.ask(operation);
    it.fail(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!((it.uncommitted.len(), it.answer(waiter)), (0, None));
    assert_eq!(it.described(), "Ongoing 1001/0 t-0");
    it.pass(100);
    it.commit_all();
    assert_eq!(it.answer(waiter), Some(Ok(producer(1_001, 2))));
    assert_eq!(it.described(), "Empty 1001/2");
    it.commits_at_once = true;
    let second = it.init(None).unwrap();
    it.add(second, 0).unwrap();
    it.marks_at_once = false;
    it.end(second, Commit).unwrap();
    it.commits_at_once = false;
    it.write_markers();
    it.fail(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!(it.described(), "PrepareCommit 1001/4");
    it.pass(100);
    it.commit_all();
    assert_eq!(it.described(), "CompleteCommit 1001/4");
}

#[test]
fn whoever_waits_hears_of_the_end() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.commits_at_once = false;
    let appended = it.ask(it.end_operation(first, Commit));
    let waiting = it.ask(it.add_operation(first, 1));
    let effects = it.coordinator.on_unloaded();
    it.carry_out(effects);
    let gone = Some(error(ErrorCode::NOT_COORDINATOR));
    assert_eq!([it.answer(appended), it.answer(waiting)], [gone, gone]);
    assert_eq!(it.add(first, 0), error(ErrorCode::NOT_COORDINATOR));
    assert_eq!(it.described(), "NOT_COORDINATOR");
    assert_eq!(it.coordinator.next_deadline_ms(), None);
}

#[test]
fn ids_that_nobody_uses_are_forgotten() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    let week = harness::config().id_expiration_ms as u64;
    it.pass(week - 1);
    assert_eq!(it.described(), "Empty 1001/0");
    it.pass(3_600_000);
    assert_eq!(it.described(), "TRANSACTIONAL_ID_NOT_FOUND");
    assert_eq!(it.log.last().unwrap().value, None);
    assert_eq!(it.end(first, Abort), error(ErrorCode::INVALID_PRODUCER_ID_MAPPING));
    let next = Harness::load(2, &it.log, 0);
    assert_eq!(next.described(), "TRANSACTIONAL_ID_NOT_FOUND");
}

#[test]
fn many_ids_expire_in_bounded_steps() {
    let mut it = Harness::new(2);
    for number in 0..5_000 {
        let padding = "x".repeat(if number < 100 { 30_000 } else { 0 });
        let request = TransactionRequest {
            transactional_id: format!("{number:04}{padding}").as_str().into(),
            operation: it.init_operation(None),
            is_leadership_uncertain: false,
        };
        let effects = it.coordinator.ask(it.now, WaiterId(number), request, 0);
        it.carry_out(effects);
    }
    it.now.monotonic_ms += harness::config().id_expiration_ms.unsigned_abs();
    it.now.wall_ms += harness::config().id_expiration_ms;
    while it.coordinator.next_deadline_ms().is_some_and(|ms| ms <= it.now.monotonic_ms) {
        let effects = it.coordinator.expire(it.now);
        let records = effects.appends.iter().flat_map(|append| &append.records);
        assert!(records.clone().count() <= 1_000);
        assert!(records.map(|record| record.key.len()).sum::<usize>() < 1 << 20);
        it.carry_out(effects);
    }
    assert_eq!(it.log.iter().filter(|record| record.value.is_none()).count(), 5_000);
}

#[test]
fn transactions_are_listed_by_state_producer_and_age() {
    let mut it = Harness::new(2);
    let first = it.init(None).unwrap();
    it.add(first, 0).unwrap();
    it.pass(100);
    let count =
        |filter: TransactionFilter| it.coordinator.list(it.now.wall_ms, &filter).unwrap().len();
    let all = TransactionFilter { duration_ms: -1, ..TransactionFilter::default() };
    assert_eq!(count(all.clone()), 1);
    let of = |states: &[TransactionState]| TransactionFilter {
        states: Some(states.iter().copied().collect()),
        ..all.clone()
    };
    assert_eq!(count(of(&[TransactionState::Ongoing])), 1);
    assert_eq!(count(of(&[TransactionState::Empty])), 0);
    assert_eq!(count(of(&[])), 0);
    let by = |id| TransactionFilter { producer_ids: [ProducerId(id)].into(), ..all.clone() };
    assert_eq!((count(by(1_001)), count(by(5))), (1, 0));
    let older = |duration_ms| TransactionFilter { duration_ms, ..all.clone() };
    assert_eq!((count(older(99)), count(older(100))), (1, 0));
}
