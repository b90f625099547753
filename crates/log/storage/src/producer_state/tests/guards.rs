//! Batches that come late, against the transactions they were sent in.

use super::*;

const INVALID_TXN_STATE: i16 = 48;
const INVALID_PRODUCER_EPOCH: i16 = 47;
const OUT_OF_ORDER: i16 = 45;

/// A log that asks for a guard before each transactional batch.
struct GuardedLog {
    log: Log,
    guards: TransactionGuards,
    bumps_epoch: bool,
}

impl GuardedLog {
    /// The log of a producer of this `transaction.version`.
    fn of_version(version: i16) -> Self {
        let (log, guards) = (Log::with_end(100), TransactionGuards::default());
        Self { log, guards, bumps_epoch: version >= 2 }
    }

    fn ask(&mut self, epoch: i16, base_sequence: i32) -> Result<GuardedTransaction, i16> {
        let write = TransactionalWrite {
            producer_id: ProducerId(1),
            producer_epoch: ProducerEpoch(epoch),
            base_sequence,
            bumps_epoch: self.bumps_epoch,
        };
        let guarded = self.guards.guard(&write, &self.log.state, 0);
        guarded.map_err(|refused| refused.error_code().0)
    }

    /// Appends a batch of one record that has waited with its guard.
    fn write(&mut self, epoch: i16, sequence: i32, guard: TransactionGuard) -> Result<(), i16> {
        let batch = transactional(records(self.log.end, epoch, sequence, 1));
        let code = |refused: RefusedBatch| refused.error_code().0;
        self.log.state.check(&[batch], AppendOrigin::Client).map_err(code)?;
        self.guards.check(guard, &[batch], AppendOrigin::Client).map_err(code)?;
        self.guards.on_appended(&batch);
        self.log.write_transactional(epoch, sequence)
    }

    fn ask_and_write(&mut self, epoch: i16, sequence: i32) -> Result<(), i16> {
        let guard = self.ask(epoch, sequence)?.guard;
        self.write(epoch, sequence, guard)
    }

    fn end(&mut self, epoch: i16) {
        let marker = marker(self.log.end, epoch, 1, TransactionResult::Abort);
        self.guards.on_appended(&marker);
        self.log.append(marker, TRANSACTIONS_1).unwrap();
    }
}

#[test]
fn a_batch_that_waited_past_the_marker_begins_no_transaction() {
    // KAFKA-17754: nobody would end it.
    let mut log = GuardedLog::of_version(1);
    let late = log.ask(0, 0).unwrap();
    assert!(!late.is_ongoing);
    log.end(0);
    assert_eq!(log.write(0, 0, late.guard), Err(INVALID_TXN_STATE));
    assert_eq!(log.ask_and_write(0, 0), Ok(()));
}

#[test]
fn a_batch_of_an_open_transaction_does_not_join_the_next() {
    let mut log = GuardedLog::of_version(1);
    log.ask_and_write(0, 0).unwrap();
    let late = log.ask(0, 1).unwrap();
    assert!(late.is_ongoing);
    log.end(0);
    let next = log.ask(0, 1).unwrap();
    assert!(!next.is_ongoing);
    assert_eq!(log.write(0, 1, late.guard), Err(INVALID_TXN_STATE));
    assert_eq!(log.write(0, 1, next.guard), Ok(()));
    assert_eq!(log.write(0, 2, late.guard), Err(INVALID_TXN_STATE));
}

#[test]
fn the_next_transaction_may_begin_before_the_marker_of_the_last() {
    let mut log = GuardedLog::of_version(2);
    log.ask_and_write(0, 0).unwrap();
    let late = log.ask(0, 1).unwrap();
    let next = log.ask(1, 0).unwrap();
    assert!(!next.is_ongoing, "the open transaction is the one before");
    log.end(1);
    assert_eq!(log.write(0, 1, late.guard), Err(INVALID_PRODUCER_EPOCH));
    assert_eq!(log.write(1, 0, next.guard), Ok(()));
    assert_eq!(log.ask(0, 1), Err(INVALID_PRODUCER_EPOCH));
    // An administrator ends it, without a new epoch.
    log.end(1);
    assert_eq!(log.write(1, 1, next.guard), Err(INVALID_TXN_STATE));
}

#[test]
fn a_batch_waits_for_those_before_it_that_have_failed() {
    let mut log = GuardedLog::of_version(2);
    // The coordinator did not answer for the first one.
    log.ask(0, 0).unwrap();
    assert_eq!(log.ask_and_write(0, 1), Err(OUT_OF_ORDER));
    assert_eq!(log.ask_and_write(0, 0), Ok(()));
    assert_eq!(log.ask_and_write(0, 1), Ok(()));
}

/// KAFKA-18202: the first batch has reached this broker before it led the partition.
#[test]
fn with_version_two_an_unknown_producer_begins_with_its_first_batch() {
    let mut log = GuardedLog::of_version(2);
    assert_eq!(log.ask_and_write(0, 1), Err(OUT_OF_ORDER));
    assert_eq!(log.ask_and_write(0, 0), Ok(()));
    assert_eq!(log.ask_and_write(0, 1), Ok(()));
}

#[test]
fn a_repetition_that_comes_late_holds_nothing_up() {
    let mut log = GuardedLog::of_version(1);
    for sequence in [i32::MAX - 1, i32::MAX, 0, 1] {
        log.ask_and_write(0, sequence).unwrap();
    }
    log.end(0);
    for sequence in [i32::MAX - 1, i32::MAX, 0, 1] {
        log.ask(0, sequence).unwrap();
    }
    assert_eq!(log.ask_and_write(0, 2), Ok(()));
}

#[test]
fn guards_expire_unless_their_transaction_is_open() {
    let mut log = GuardedLog::of_version(1);
    let guard = log.ask(0, 0).unwrap().guard;
    log.guards.expire(&log.log.state, 999, 1_000);
    assert_eq!(log.write(0, 0, guard), Ok(()));
    log.guards.expire(&log.log.state, 1_000, 1_000);
    assert_eq!(log.write(0, 1, guard), Ok(()));
    log.end(0);
    let guard = log.ask(0, 2).unwrap().guard;
    log.guards.expire(&log.log.state, 1_000, 1_000);
    assert_eq!(log.write(0, 2, guard), Err(INVALID_TXN_STATE));
}
