//! All of a transaction is committed, in all partitions and with the offset of its group, or
//! nothing of it. It is committed if its producer was told so, and only if its producer has asked
//! for it. What was acknowledged in it is there, and nothing is there twice. No transaction stays
//! open.

use std::collections::{BTreeMap, BTreeSet};

use protocol::ids::ProducerId;
use protocol::records::TransactionResult;
use storage::directories::TopicIdPartition;

use super::Verdict;
use crate::cores::contents::{Content, SentRecord};

/// The transactions of all producers.
#[derive(Default)]
pub(in crate::cores) struct Atomicity {
    transactions: BTreeMap<u64, Transaction>,
    /// Whether records were lost that a transaction needs, with more brokers than may stop.
    is_void: bool,
}

/// A transaction as its producer knows it, and as the logs have it.
#[derive(Debug, Default)]
struct Transaction {
    of: usize,
    /// The acknowledged writes: records by their partition and sequence number, or an offset.
    written: BTreeSet<(TopicIdPartition, Option<i32>)>,
    may_be_committed: bool,
    ended: Option<TransactionResult>,
    committed: BTreeSet<(TopicIdPartition, Option<i32>)>,
    is_partly_aborted: bool,
}

impl Atomicity {
    pub(in crate::cores) fn on_begun(&mut self, transaction: u64, of: usize) {
        self.transactions.insert(transaction, Transaction { of, ..Transaction::default() });
    }

    /// A write is acknowledged; one without a sequence number is that of an offset.
    pub(in crate::cores) fn on_written(
        &mut self,
        transaction: u64,
        partition: TopicIdPartition,
        sequence: Option<i32>,
    ) {
        if let Some(transaction) = self.transactions.get_mut(&transaction) {
            transaction.written.insert((partition, sequence));
        }
    }

    pub(in crate::cores) fn on_asked_to_commit(&mut self, transaction: u64) {
        if let Some(transaction) = self.transactions.get_mut(&transaction) {
            transaction.may_be_committed = true;
        }
    }

    pub(in crate::cores) fn on_ended(&mut self, transaction: u64, result: TransactionResult) {
        if let Some(transaction) = self.transactions.get_mut(&transaction) {
            transaction.ended = Some(result);
        }
    }

    /// An unclean election has lost records.
    pub(in crate::cores) fn on_lost(&mut self) {
        self.is_void = true;
    }

    /// Takes the log of a partition with records, and checks that its transactions have ended.
    pub(in crate::cores) fn read<'a>(
        &mut self,
        partition: TopicIdPartition,
        log: impl Iterator<Item = &'a Content>,
    ) -> Verdict {
        let mut open: BTreeMap<ProducerId, Vec<SentRecord>> = BTreeMap::new();
        for content in log {
            match content {
                Content::Sent(sent) => open.entry(sent.producer.id).or_default().push(*sent),
                Content::Marker(marker) => {
                    for sent in open.remove(&marker.producer.id).into_iter().flatten() {
                        self.decide(partition, sent, marker.result)?;
                    }
                }
                Content::Record(..) => {}
            }
        }
        match open.first_key_value() {
            Some((_, sent)) if !self.is_void => Err(format!("the transaction of {sent:?} is open")),
            _ => Ok(()),
        }
    }

    /// Checks all transactions, after all logs were read. `offsets` are those of the producers'
    /// groups, each the number of a transaction.
    pub(in crate::cores) fn check(&self, offsets: &[i64]) -> Verdict {
        if self.is_void {
            return Ok(());
        }
        let mut expected = vec![-1; offsets.len()];
        for (number, transaction) in &self.transactions {
            transaction
                .check()
                .map_err(|broken| format!("transaction {number} {broken}: {transaction:?}"))?;
            let has_offset = transaction.written.iter().any(|(_, sequence)| sequence.is_none());
            if has_offset && !transaction.committed.is_empty() {
                expected[transaction.of] = *number as i64;
            }
        }
        match expected == offsets {
            true => Ok(()),
            false => Err(format!("groups have the offsets {offsets:?}, and not {expected:?}")),
        }
    }

    fn decide(
        &mut self,
        partition: TopicIdPartition,
        sent: SentRecord,
        result: TransactionResult,
    ) -> Verdict {
        let Some(transaction) = self.transactions.get_mut(&sent.transaction) else {
            return Err(format!("nobody has begun the transaction of {sent:?}"));
        };
        match result {
            TransactionResult::Abort => transaction.is_partly_aborted = true,
            TransactionResult::Commit => {
                if !transaction.committed.insert((partition, Some(sent.sequence))) {
                    return Err(format!("{sent:?} is committed twice"));
                }
            }
        }
        Ok(())
    }
}

impl Transaction {
    fn check(&self) -> Result<(), &'static str> {
        if self.committed.is_empty() {
            return match self.ended {
                Some(TransactionResult::Commit) => Err("is lost"),
                _ => Ok(()),
            };
        }
        if self.is_partly_aborted {
            return Err("is torn");
        }
        if !self.may_be_committed || self.ended == Some(TransactionResult::Abort) {
            return Err("is committed, and was aborted");
        }
        let mut records = self.written.iter().filter(|(_, sequence)| sequence.is_some());
        match records.all(|record| self.committed.contains(record)) {
            true => Ok(()),
            false => Err("lacks records"),
        }
    }
}
