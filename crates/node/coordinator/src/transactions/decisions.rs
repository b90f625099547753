//! The requests of producers, and what each leads to in the state of its transactional id.
//!
//! Not the job of this file: waiting, appending, answering (`coordinator`).

use std::collections::BTreeSet;

use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::records::TransactionResult;
use protocol::{ErrorCode, mutant};

use super::answers::{Answer, Refusal};
use super::transaction::{
    FIRST_WITH_OWN_EPOCHS, Transaction, TransactionPartition, TransactionState,
};
use crate::append::Producer;
use crate::names::TransactionalId;

/// A request for a transactional id. It owns its data, since it may have to wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionRequest {
    pub transactional_id: TransactionalId,
    pub operation: TransactionOperation,
    /// Whether another coordinator may have taken over unnoticed.
    pub is_leadership_uncertain: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TransactionOperation {
    /// InitProducerId: the answer has the producer's id and its new epoch, which fences others.
    Init {
        timeout_ms: i32,
        /// The producer as it knows itself, if it goes on after an error (KIP-360).
        expected: Option<Producer>,
        /// An id that nobody has, for a producer that needs one.
        unused_id: Option<ProducerId>,
    },
    /// AddPartitionsToTxn and AddOffsetsToTxn.
    AddPartitions {
        producer: Producer,
        partitions: BTreeSet<TransactionPartition>,
        /// The transaction version that the client follows.
        client_version: i16,
    },
    /// EndTxn: the answer has the producer as it goes on.
    End {
        producer: Producer,
        result: TransactionResult,
        client_version: i16,
        /// As in [`Self::Init`].
        unused_id: Option<ProducerId>,
    },
}

/// The consequence of a request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// An answer without a change.
    Answer(Producer),
    Refuse(Refusal),
    /// A change; the answer leaves when it is committed.
    Change(Transaction, Answer),
    /// The request can be answered when the present transaction is complete.
    Wait,
    /// The same, and the transaction is to be aborted first.
    Abort,
}

impl From<ErrorCode> for Decision {
    fn from(error_code: ErrorCode) -> Self {
        Self::Refuse(error_code.into())
    }
}

impl TransactionRequest {
    /// Decides by the last committed state of the id; none if it has none.
    ///
    /// A change is answered when it is committed, which a replaced coordinator cannot bring about.
    /// Its other answers may be outdated: before transaction version 2 the next transaction has the
    /// same epoch as the last one, and would count as committed with it.
    pub(super) fn decide(&self, present: Option<&Transaction>, now_ms: i64) -> Decision {
        let decision = self.operation.decide(present, now_ms);
        let is_end = matches!(self.operation, TransactionOperation::End { .. });
        let unconfirmed = match decision {
            _ if !self.is_leadership_uncertain => return decision,
            Decision::Answer(producer) if is_end => Ok(producer),
            Decision::Refuse(Refusal::Error(error_code)) => Err(error_code),
            _ => return decision,
        };
        Decision::Refuse(Refusal::Unconfirmed(unconfirmed))
    }
}

impl TransactionOperation {
    fn decide(&self, present: Option<&Transaction>, now_ms: i64) -> Decision {
        let Some(present) = present else {
            return match self {
                Self::Init { timeout_ms, unused_id, .. } => {
                    init_first(*timeout_ms, *unused_id, now_ms)
                }
                Self::AddPartitions { .. } | Self::End { .. } => {
                    ErrorCode::INVALID_PRODUCER_ID_MAPPING.into()
                }
            };
        };
        // The producer may know already who it will be when the markers are written.
        if present.state.decision().is_some() {
            return Decision::Wait;
        }
        match self {
            Self::Init { timeout_ms, expected, unused_id } => {
                init(present, *timeout_ms, *expected, *unused_id, now_ms)
            }
            Self::AddPartitions { producer, partitions, client_version } => {
                add_partitions(present, *producer, partitions, *client_version, now_ms)
            }
            Self::End { producer, result, client_version, unused_id } => {
                match *client_version >= FIRST_WITH_OWN_EPOCHS {
                    true => end(present, *producer, *result, *client_version, *unused_id, now_ms),
                    false => end_in_epoch(present, *producer, *result, now_ms),
                }
            }
        }
    }
}

fn init_first(timeout_ms: i32, unused_id: Option<ProducerId>, now_ms: i64) -> Decision {
    let Some(id) = unused_id else {
        return Decision::Refuse(Refusal::NeedsProducerId);
    };
    let producer = Producer { id, epoch: ProducerEpoch(0) };
    let begun = Transaction::new(id);
    let begun = begun.begun_anew(producer, Producer::NO_EPOCH, timeout_ms, now_ms);
    Decision::Change(begun, Ok(producer))
}

fn init(
    present: &Transaction,
    timeout_ms: i32,
    expected: Option<Producer>,
    unused_id: Option<ProducerId>,
    now_ms: i64,
) -> Decision {
    // It may also be the producer's last id, if it has not heard of the next.
    let may_go_on = |expected: Producer| {
        expected.id == present.producer.id
            || expected.id == present.previous_id && expected.is_exhausted()
    };
    if expected.is_some_and(|expected| !may_go_on(expected)) {
        return ErrorCode::PRODUCER_FENCED.into();
    }
    let current = present.producer;
    if present.state == TransactionState::Ongoing {
        // Only the current producer has begun it. Kafka lets an earlier one abort it as well.
        return match expected.is_some_and(|expected| expected != current) {
            true => ErrorCode::PRODUCER_FENCED.into(),
            false => Decision::Abort,
        };
    }
    let last_epoch = expected.map_or(Producer::NO_EPOCH, |expected| expected.epoch);
    // A request that was carried out before, and whose answer got lost, or an abort since.
    let has_moved_on = expected.is_some_and(|expected| expected.epoch != current.epoch);
    if has_moved_on && last_epoch != present.last_epoch {
        return ErrorCode::PRODUCER_FENCED.into();
    }
    let producer = match unused_id {
        _ if has_moved_on && !current.is_beyond_clients() => current,
        _ if !current.is_exhausted() => current.next_epoch(),
        Some(id) => Producer { id, epoch: ProducerEpoch(0) },
        None => return Decision::Refuse(Refusal::NeedsProducerId),
    };
    let begun = present.begun_anew(producer, last_epoch, timeout_ms, now_ms);
    Decision::Change(begun, Ok(producer))
}

fn add_partitions(
    present: &Transaction,
    producer: Producer,
    partitions: &BTreeSet<TransactionPartition>,
    client_version: i16,
    now_ms: i64,
) -> Decision {
    if let Err(error_code) = present.check_producer(producer) {
        return error_code.into();
    }
    let has_all = partitions.is_subset(&present.partitions);
    if present.state == TransactionState::Ongoing && has_all {
        return Decision::Answer(producer);
    }
    Decision::Change(present.joined_by(partitions, client_version, now_ms), Ok(producer))
}

/// Refuses what another coordinator may know more about. The present state is written once more:
/// that only succeeds if this one leads, even if it has not heard of another (KAFKA-21181).
fn refuse_by_record(present: &Transaction, error_code: ErrorCode) -> Decision {
    Decision::Change(present.clone(), Err(error_code.into()))
}

/// Ends a transaction of version 0 or 1, whose producer keeps its epoch.
fn end_in_epoch(
    present: &Transaction,
    producer: Producer,
    result: TransactionResult,
    now_ms: i64,
) -> Decision {
    if let Err(error_code) = present.check_producer(producer) {
        return error_code.into();
    }
    if present.state == TransactionState::Ongoing {
        let decided = present.decided(result, 0, ProducerId::NONE, now_ms);
        return Decision::Change(decided, Ok(producer));
    }
    match present.state.completed() == Some(result) {
        true => Decision::Answer(producer),
        false => refuse_by_record(present, ErrorCode::INVALID_TXN_STATE),
    }
}

/// Ends a transaction of version 2, whose producer goes on in the next epoch. A request in the
/// current epoch is about the present transaction; one in the epoch before has come before.
///
/// | state | abort, again | abort | commit, again | commit |
/// |---|---|---|---|---|
/// | Empty | fenced | next epoch | fenced | invalid |
/// | CompleteAbort | done | next epoch | fenced | invalid |
/// | CompleteCommit | invalid | next epoch | done | invalid |
///
/// A commit after an abort is no repetition: the coordinator has aborted the transaction, whose
/// time was over. Applications such as Kafka Streams go on after PRODUCER_FENCED, and end after
/// INVALID_TXN_STATE, which Kafka 4.4 returns (KAFKA-20785).
fn end(
    present: &Transaction,
    producer: Producer,
    result: TransactionResult,
    client_version: i16,
    unused_id: Option<ProducerId>,
    now_ms: i64,
) -> Decision {
    let (current, state) = (present.producer, present.state);
    if let Err(error_code) = present.check_producer(producer) {
        mutant!(late_requests_end_the_next_transaction {
            if state == TransactionState::Ongoing && present.has_ended(producer) {
                return end(present, current, result, client_version, unused_id, now_ms);
            }
        });
        return match state.completed() {
            Some(completed) if present.has_ended(producer) => match completed == result {
                // The coordinator has aborted it, in the epoch that is left for that.
                true if current.is_beyond_clients() => go_on_with_id(present, unused_id, now_ms),
                true => Decision::Answer(current),
                false if result == TransactionResult::Commit => ErrorCode::PRODUCER_FENCED.into(),
                false => ErrorCode::INVALID_TXN_STATE.into(),
            },
            _ => error_code.into(),
        };
    }
    if state != TransactionState::Ongoing && result == TransactionResult::Commit {
        return refuse_by_record(present, ErrorCode::INVALID_TXN_STATE);
    }
    let next_id = match (current.is_exhausted(), unused_id) {
        (false, _) => ProducerId::NONE,
        (true, Some(id)) => id,
        (true, None) => return Decision::Refuse(Refusal::NeedsProducerId),
    };
    let decided = present.decided(result, client_version, next_id, now_ms);
    let afterwards = decided.producer_afterwards();
    Decision::Change(decided, Ok(afterwards))
}

/// Gives the producer of a completed transaction another id.
fn go_on_with_id(present: &Transaction, unused_id: Option<ProducerId>, now_ms: i64) -> Decision {
    let Some(id) = unused_id else {
        return Decision::Refuse(Refusal::NeedsProducerId);
    };
    let renewed = present.with_producer_id(id, now_ms);
    let producer = renewed.producer;
    Decision::Change(renewed, Ok(producer))
}

impl Transaction {
    /// Checks that the producer is the current one of its transactional id.
    pub(super) fn check_producer(&self, producer: Producer) -> Result<(), ErrorCode> {
        if self.producer.id != producer.id {
            return Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
        }
        let is_current = producer.epoch == self.producer.epoch;
        mutant!(later_producer_epochs_are_accepted:
            is_current = producer.epoch >= self.producer.epoch);
        match is_current {
            true => Ok(()),
            false => Err(ErrorCode::PRODUCER_FENCED),
        }
    }

    /// Whether the current producer is the one that goes on after `producer` has ended a
    /// transaction. After one without an epoch of its own, the current producer is another one.
    fn has_ended(&self, producer: Producer) -> bool {
        if self.client_version < FIRST_WITH_OWN_EPOCHS {
            return false;
        }
        let has_other_id = self.previous_id == producer.id
            && producer.epoch == Producer::LAST_EPOCH
            && self.producer.epoch == ProducerEpoch(0);
        has_other_id || producer.next_epoch() == self.producer
    }
}
