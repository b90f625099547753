//! The share that clients have in transactions, by the versions of their requests (KIP-890).

use protocol::ErrorCode;

/// The first versions of Produce and TxnOffsetCommit whose clients know TRANSACTION_ABORTABLE, and
/// the first whose clients may leave it to brokers to add partitions.
const PRODUCE_VERSIONS: [i16; 2] = [11, 12];
const COMMIT_VERSIONS: [i16; 2] = [4, 5];

/// A client's share in its transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionSupport {
    /// It adds partitions itself, and does not know TRANSACTION_ABORTABLE.
    Old,
    /// It adds partitions itself.
    Verified,
    /// It leaves that to brokers, and each of its transactions has an epoch of its own.
    Added,
}

impl TransactionSupport {
    /// The share of a client that sends Produce in this version.
    pub const fn of_produce(version: i16) -> Self {
        Self::of(version, PRODUCE_VERSIONS)
    }

    /// The share of a client that sends TxnOffsetCommit in this version.
    pub const fn of_commit(version: i16) -> Self {
        Self::of(version, COMMIT_VERSIONS)
    }

    /// The level of `transaction.version` does not count: clients send later versions only if they
    /// have seen level 2, and do not hear of a downgrade before they connect again.
    const fn of(version: i16, [abortable, added]: [i16; 2]) -> Self {
        if version < abortable {
            Self::Old
        } else if version < added {
            Self::Verified
        } else {
            Self::Added
        }
    }

    pub fn adds_partitions(self) -> bool {
        self == Self::Added
    }

    /// The error of a coordinator as the client is to see it.
    pub(super) fn translate(self, error: ErrorCode) -> ErrorCode {
        match error {
            ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
            ErrorCode::TRANSACTION_ABORTABLE if self == Self::Old => ErrorCode::INVALID_TXN_STATE,
            error => error,
        }
    }
}
