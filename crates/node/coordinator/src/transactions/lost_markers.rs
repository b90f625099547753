//! Finds transactions that are recorded as complete, although a partition lacks their marker.
//!
//! Kafka 4.3 skips the marker of a partition that has no leader, as happens when its only replica
//! stops. The transaction stays open there, and the producer's next marker decides it too, perhaps
//! the other way.
//!
//! Invariant: an outcome comes only from the coordinator's own record of the decision, and only for
//! the last transaction of an id. A later transaction may already have written to the partition.

use std::collections::BTreeMap;

use protocol::ids::{ProducerEpoch, ProducerId};

use super::TransactionState;
use super::record::{self, TransactionReplayError};
use super::transaction::{FIRST_WITH_OWN_EPOCHS, Transaction, TransactionPartition};
use crate::names::TransactionalId;
use crate::record::Record;

/// The epoch of the producer's open transaction in a partition, if it has one there.
pub type OpenEpoch<'a> = &'a dyn Fn(&TransactionPartition, ProducerId) -> Option<ProducerEpoch>;

/// The last decision of each transactional id.
#[derive(Debug, Clone, Default)]
pub struct LastDecisions {
    /// The transaction in its Prepare state, and what the coordinator has recorded since.
    decisions: BTreeMap<TransactionalId, (Transaction, Since)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Since {
    Nothing,
    Completion,
    /// The completion, and the beginning of the producer's next transaction.
    NextTransaction,
}

impl LastDecisions {
    /// Replays the next record of `__transaction_state`.
    ///
    /// # Errors
    /// When the record does not decode.
    pub fn replay(&mut self, record: &Record) -> Result<(), TransactionReplayError> {
        if let Some((id, transaction)) = record::decode(record)? {
            self.note(&id, transaction.as_ref());
        }
        Ok(())
    }

    pub(super) fn note(&mut self, id: &TransactionalId, transaction: Option<&Transaction>) {
        let before = self.decisions.remove(id);
        let Some(transaction) = transaction else { return };
        if transaction.state.decision().is_some() {
            self.decisions.insert(id.clone(), (transaction.clone(), Since::Nothing));
        } else if let Some((decided, since)) = before
            && decided.producer_afterwards() == transaction.producer
        {
            if decided.state.decision() == transaction.state.completed() {
                self.decisions.insert(id.clone(), (decided, Since::Completion));
            } else if since != Since::Nothing && transaction.state == TransactionState::Ongoing {
                self.decisions.insert(id.clone(), (decided, Since::NextTransaction));
            }
        }
    }

    /// The completed transactions whose producers have begun the next, each in its Prepare
    /// state. Only a partition's log tells whether such a transaction has its marker.
    pub fn succeeded(&self) -> impl Iterator<Item = (&TransactionalId, &Transaction)> {
        let all = self.decisions.iter();
        all.filter_map(|(id, (it, since))| (*since == Since::NextTransaction).then_some((id, it)))
    }

    /// The partitions that the last decisions name.
    pub fn partitions(&self) -> impl Iterator<Item = &TransactionPartition> {
        self.decisions.values().flat_map(|(decided, _)| &decided.partitions)
    }

    /// The completed transactions that are still open somewhere. Each is in its Prepare state, with
    /// only the partitions that lack the marker.
    #[must_use]
    pub fn unmarked(self, open_epoch: OpenEpoch<'_>) -> Vec<(TransactionalId, Transaction)> {
        let mut unmarked = Vec::new();
        for (id, (mut decided, since)) in self.decisions {
            let is_complete = since == Since::Completion;
            let marker = decided.producer;
            // From version 2 on, the marker has the epoch of the next transaction.
            let has_own_epoch = decided.client_version >= FIRST_WITH_OWN_EPOCHS;
            let is_earlier =
                |epoch| epoch < marker.epoch || !has_own_epoch && epoch == marker.epoch;
            decided
                .partitions
                .retain(|it| is_complete && open_epoch(it, marker.id).is_some_and(is_earlier));
            if !decided.partitions.is_empty() {
                unmarked.push((id, decided));
            }
        }
        unmarked
    }
}
