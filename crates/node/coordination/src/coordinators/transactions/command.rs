//! The commands for the transaction coordinator of a partition, in the order in which they were
//! sent.

use std::collections::BTreeSet;
use std::fmt;

use coordinator::TransactionalId;
use coordinator::transactions::{
    Answer, Producer, TransactionCoordinator, TransactionPartition, TransactionRequest,
};
use tokio::sync::oneshot;

/// Reads from a coordinator and sends the result.
pub(super) type Look = Box<dyn FnOnce(&TransactionCoordinator) + Send>;

pub enum Command {
    Ask {
        request: TransactionRequest,
        max_wait_ms: u64,
        answer: oneshot::Sender<Answer>,
    },
    /// A request that is answered from committed state.
    Look(Look),
    /// Partitions that have the marker of a transaction.
    Marked {
        transactional_id: TransactionalId,
        producer: Producer,
        partitions: BTreeSet<TransactionPartition>,
    },
    /// The level of the feature `transaction.version`.
    SetVersion(i16),
}

impl fmt::Debug for Command {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Ask { .. } => "Ask",
            Self::Look(_) => "Look",
            Self::Marked { .. } => "Marked",
            Self::SetVersion(_) => "SetVersion",
        })
    }
}
