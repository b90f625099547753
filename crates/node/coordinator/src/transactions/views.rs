//! Transactions as tools and brokers see them: listed, described, and checked for a partition. All
//! by committed state.

use std::collections::BTreeSet;

use protocol::ErrorCode;
use protocol::ids::ProducerId;

use super::coordinator::TransactionCoordinator;
use super::transaction::{Transaction, TransactionPartition, TransactionState};
use crate::append::Producer;
use crate::names::TransactionalId;

/// The transactions to list. Empty sets stand for all.
#[derive(Debug, Clone, Default)]
pub struct TransactionFilter {
    /// None of the states that were asked for exists if this is `Some` and empty.
    pub states: Option<BTreeSet<TransactionState>>,
    pub producer_ids: BTreeSet<ProducerId>,
    /// Only those that began longer ago than this, in milliseconds; none if negative.
    pub duration_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedTransaction {
    pub transactional_id: TransactionalId,
    pub producer_id: ProducerId,
    pub state: TransactionState,
}

impl TransactionState {
    /// The state of this name. `Dead` and `PrepareEpochFence`, which Kafka knows as well, are in no
    /// record and have no transactions.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.name() == name)
    }
}

impl TransactionCoordinator {
    /// The transactions that pass the filter, in the order of their ids.
    ///
    /// # Errors
    /// While the coordinator is not active.
    pub fn list(
        &self,
        now_ms: i64,
        filter: &TransactionFilter,
    ) -> Result<Vec<ListedTransaction>, ErrorCode> {
        self.check_active()?;
        let passes = |transaction: &Transaction| {
            let age_ms = now_ms.saturating_sub(transaction.started_ms);
            filter.states.as_ref().is_none_or(|states| states.contains(&transaction.state))
                && (filter.producer_ids.is_empty()
                    || filter.producer_ids.contains(&transaction.producer.id))
                && (filter.duration_ms < 0 || age_ms > filter.duration_ms)
        };
        let known = self.ids.iter();
        let known = known.filter_map(|(id, entry)| Some((id, entry.committed.as_ref()?)));
        let listed = known.filter(|(_, transaction)| passes(transaction));
        let listed = listed.map(|(id, transaction)| ListedTransaction {
            transactional_id: id.clone(),
            producer_id: transaction.producer.id,
            state: transaction.state,
        });
        Ok(listed.collect())
    }

    /// The last transaction of an id; while it is being ended, with the partitions that lack their
    /// marker.
    ///
    /// # Errors
    /// When the id is unknown, or the coordinator not active.
    pub fn describe(&self, id: &str) -> Result<Transaction, ErrorCode> {
        self.check_active()?;
        let entry = self.ids.get(id);
        let known = entry.and_then(|entry| Some((entry, entry.committed.as_ref()?)));
        let (entry, transaction) = known.ok_or(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND)?;
        let mut described = transaction.clone();
        if transaction.state.decision().is_some() {
            described.partitions.clone_from(&entry.unmarked);
        }
        Ok(described)
    }

    /// The number of transactions that have all their markers, and whose end could not be written
    /// to the log yet.
    #[must_use]
    pub fn unrecorded_count(&self) -> usize {
        if self.check_active().is_err() {
            return 0;
        }
        let entries = self.ids.values().filter(|entry| entry.unmarked.is_empty());
        let unchanging = entries.filter_map(|entry| entry.unchanging());
        unchanging.filter(|transaction| transaction.state.decision().is_some()).count()
    }

    /// Whether partitions belong to the ongoing transaction of a producer: those that do.
    ///
    /// # Errors
    /// When the producer is not the current one, or its transaction is being ended.
    pub fn verify(
        &self,
        id: &str,
        producer: Producer,
    ) -> Result<BTreeSet<TransactionPartition>, ErrorCode> {
        self.check_active()?;
        let transaction = self.ids.get(id).and_then(|entry| entry.committed.as_ref());
        let transaction = transaction.ok_or(ErrorCode::INVALID_PRODUCER_ID_MAPPING)?;
        transaction.check_producer(producer)?;
        match transaction.state.decision() {
            Some(_) => Err(ErrorCode::CONCURRENT_TRANSACTIONS),
            None => Ok(transaction.partitions.clone()),
        }
    }
}
