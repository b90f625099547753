//! The effects of a call: records to append, answers to send, markers to write.

use std::collections::BTreeSet;

use protocol::ErrorCode;
use protocol::ids::LeaderEpoch;
use protocol::records::TransactionResult;

use super::transaction::TransactionPartition;
use crate::append::Append;
use crate::append::Producer;
use crate::names::TransactionalId;
use crate::waiter::WaiterId;

/// The answer to a request: the producer as it goes on, or the reason why not.
pub type Answer = Result<Producer, Refusal>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    Error(ErrorCode),
    /// The producer needs another id: to be asked again with one.
    NeedsProducerId,
    /// This response holds only if the caller can confirm that the coordinator was not replaced.
    Unconfirmed(Result<Producer, ErrorCode>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answered {
    /// The waiter, which gets no other answer.
    pub waiter: WaiterId,
    pub answer: Answer,
}

/// The markers of a transaction that was decided, for partitions that lack them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionMarkers {
    pub transactional_id: TransactionalId,
    /// Names the transaction, and stands in its markers.
    pub producer: Producer,
    pub result: TransactionResult,
    /// The epoch of the coordinator: that in which it leads its partition.
    pub coordinator_epoch: LeaderEpoch,
    /// The version of the transaction (KIP-1228).
    pub transaction_version: i16,
    pub partitions: BTreeSet<TransactionPartition>,
}

/// A transaction that the coordinator has aborted by itself, and whose producer it has fenced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AbandonedTransaction {
    pub transactional_id: TransactionalId,
    /// The producer that has not ended it.
    pub producer: Producer,
    /// The time that it had, from its first partition on.
    pub timeout_ms: i32,
    pub cause: AbortCause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AbortCause {
    /// Its time is over.
    Timeout,
    /// A producer with the same transactional id has begun, or an administrator wants it to end.
    NewProducer,
}

/// The effects of a call or a deadline. All of them have to be carried out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[must_use]
pub struct TransactionEffects {
    /// Each append as one batch, in this order. One that fails does not affect the others.
    pub appends: Vec<Append>,
    /// Answers to send now.
    pub answered: Vec<Answered>,
    /// Markers to write. Each partition is to be reported that has its own.
    pub markers: Vec<TransactionMarkers>,
    /// Transactions to name in the log.
    pub abandoned: Vec<AbandonedTransaction>,
}

impl From<ErrorCode> for Refusal {
    fn from(error_code: ErrorCode) -> Self {
        Self::Error(error_code)
    }
}
