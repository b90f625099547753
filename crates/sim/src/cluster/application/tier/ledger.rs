//! The records of the transactional producer, and the outcomes of its transactions.
//!
//! Invariant: an outcome that the producer does not know is decided by the first reader that gets
//! or skips one of its records. All later readers, and the producer, have to agree.

use super::super::model::Mismatch;

#[derive(Default)]
pub(super) struct Ledger {
    /// For each partition, the transaction of each record. A record's value is its index.
    records: [Vec<usize>; 2],
    /// Whether each transaction is committed; none if its commit has no known outcome.
    outcomes: Vec<Option<bool>>,
}

impl Ledger {
    /// Returns the new transaction, which nobody may read until its commit is requested.
    pub(super) fn begin(&mut self) -> usize {
        self.outcomes.push(Some(false));
        self.outcomes.len() - 1
    }

    /// Returns the number of the new record.
    pub(super) fn add(&mut self, transaction: usize, partition: usize) -> usize {
        self.records[partition].push(transaction);
        self.records[partition].len() - 1
    }

    pub(super) fn request_commit(&mut self, transaction: usize) {
        self.outcomes[transaction] = None;
    }

    /// Returns whether the outcome agrees with all that is known.
    pub(super) fn settle(&mut self, transaction: usize, is_committed: bool) -> bool {
        *self.outcomes[transaction].get_or_insert(is_committed) == is_committed
    }

    /// Takes the record `number` from a reader that has passed all records before `next`.
    pub(super) fn observe(
        &mut self,
        partition: usize,
        next: usize,
        number: usize,
    ) -> Result<(), Mismatch> {
        if !(next..self.records[partition].len()).contains(&number) {
            return Err(("once_in_order", format!("record {number} instead of {next} or later")));
        }
        for skipped in next..number {
            let transaction = self.records[partition][skipped];
            if !self.settle(transaction, false) {
                let message = format!("record {skipped} of transaction {transaction} was skipped");
                return Err(("once_in_order", message));
            }
        }
        let transaction = self.records[partition][number];
        match self.settle(transaction, true) {
            true => Ok(()),
            false => Err(("no_aborted", format!("record {number} of transaction {transaction}"))),
        }
    }

    /// For each partition, the number after its last record that is known to be committed.
    pub(super) fn committed_ends(&self) -> [usize; 2] {
        let is_committed = |transaction: &usize| self.outcomes[*transaction] == Some(true);
        let lasts = self.records.each_ref().map(|it| it.iter().rposition(is_committed));
        lasts.map(|last| last.map_or(0, |it| it + 1))
    }
}
