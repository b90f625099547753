//! Records that a coordinator returns for writing.

use protocol::ErrorCode;
use protocol::ids::{CoordinatorEpoch, LeaderEpoch, ProducerEpoch, ProducerId};
use protocol::records::TransactionResult;

use crate::record::Record;

/// Identifies an append. It has the leader epoch, so that records of an earlier leadership, which
/// may have been truncated, are never taken for committed in a later one (KAFKA-20634).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AppendId {
    /// The leader epoch that the coordinator was loaded for.
    pub leader_epoch: LeaderEpoch,
    /// Counts the appends of that epoch.
    pub sequence: u64,
}

/// Records to be written as one batch, in the order of the appends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Append {
    /// Names the append when its records are committed or failed.
    pub id: AppendId,
    /// Empty only if the append ends a transaction.
    pub records: Vec<Record>,
    /// None for records that count as soon as they are committed.
    pub transaction: Option<TransactionPart>,
}

/// A producer as its records name it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Producer {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
}

/// The marker with which a transaction coordinator ends the transaction of a producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransactionMarker {
    pub producer: Producer,
    pub result: TransactionResult,
    /// The epoch of the transaction coordinator.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The version of the transaction (feature `transaction.version`); the log goes by it when it
    /// checks the producer's epoch.
    pub transaction_version: i16,
}

/// The part that an append has in a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionPart {
    /// Its records count when the transaction is committed.
    Records(Producer),
    /// It ends the transaction, and has no records.
    End(TransactionMarker),
}

/// The error for a client whose records the log refused: one that its library can handle.
pub(crate) const fn append_error_to_response_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::NOT_ENOUGH_REPLICAS
        | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
        | ErrorCode::REQUEST_TIMED_OUT => ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::KAFKA_STORAGE_ERROR => {
            ErrorCode::NOT_COORDINATOR
        }
        ErrorCode::MESSAGE_TOO_LARGE
        | ErrorCode::RECORD_LIST_TOO_LARGE
        | ErrorCode::INVALID_FETCH_SIZE => ErrorCode::UNKNOWN_SERVER_ERROR,
        error => error,
    }
}
