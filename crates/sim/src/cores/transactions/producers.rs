//! Transactional producers: each writes some records and mostly the offset of its group, then
//! commits or aborts.
//!
//! A producer without an answer sends again, and the first request may still arrive. Now and then
//! it rests until its transaction is over, or ends and is followed by another one of its id.

use std::collections::VecDeque;

use coordinator::transactions::{Producer, TransactionOperation};
use protocol::ids::{BrokerId, ProducerId};
use protocol::records::TransactionResult;
use storage::directories::TopicIdPartition;

use super::{PRODUCER_COUNT, Reply, Request, TransactionMessage, TransactionalWrite, VERSION};
use crate::cores::clients::ClientStep;
use crate::cores::faults::FAULTS_END_MS;
use crate::cores::invariants::progress;
use crate::cores::messages::PartitionMessage;
use crate::cores::network::CLIENTS;
use crate::cores::world::{Event, World};
use crate::random::{between, happens};

/// No transaction begins later, if one was committed since all faults have ended.
const LAST_BEGIN_MS: u64 = 6_300;
const AGAIN_MS: u64 = 40;

#[derive(Debug, Default)]
pub(super) struct TransactionalProducer {
    /// None until the coordinator has answered.
    producer: Option<Producer>,
    transaction: u64,
    step: Step,
    /// The writes that are left, with the sequence number of each record.
    writes: VecDeque<(TopicIdPartition, Option<i32>)>,
    /// Counts the requests.
    number: u64,
    /// When the request was sent whose answer is awaited.
    sent_ms: Option<u64>,
    rests_until_ms: u64,
    committed_ms: Option<u64>,
}

#[derive(Debug, Default, Clone, Copy)]
enum Step {
    /// It asks who it is, and perhaps says who it was.
    #[default]
    Begin,
    BetweenTransactions,
    /// It writes, and then ends the transaction so.
    Transact(TransactionResult),
}

impl World {
    /// The next step of a producer.
    pub(in crate::cores) fn transact(&mut self, from: usize) {
        let (now_ms, is_healed) = (self.now_ms, self.network.is_healed);
        let producer = &mut self.transactions.producers[from];
        if matches!(producer.step, Step::BetweenTransactions) {
            if producer.is_done(now_ms) {
                return;
            }
            self.begin_transaction(from);
        }
        let producer = &mut self.transactions.producers[from];
        match self.work.below(100) {
            0 if !is_healed => {
                self.counters.replaced_producers += 1;
                producer.begin_anew();
            }
            1 if !is_healed => producer.rests_until_ms = now_ms + 500,
            _ => {}
        }
        let is_waiting = producer.sent_ms.is_some_and(|sent_ms| now_ms < sent_ms + AGAIN_MS);
        let is_resting = !is_healed && now_ms < producer.rests_until_ms;
        if !is_waiting && !is_resting {
            self.send_next(from);
        }
        let pause_ms = between(&self.work, 1, 20);
        self.push(now_ms + pause_ms, Event::Client(ClientStep::Transact { from }));
    }

    /// Sends an answer to a producer.
    pub(super) fn answer_producer(&mut self, at: BrokerId, request: Request, reply: Reply) {
        for delay_ms in self.network.delays_ms(at, CLIENTS, self.now_ms) {
            self.push(self.now_ms + delay_ms, Event::ProducerAnswer(request, reply));
        }
    }

    pub(in crate::cores) fn take_producer_answer(&mut self, request: Request, reply: Reply) {
        let producer = &mut self.transactions.producers[request.from];
        if producer.number != request.number || producer.sent_ms.take().is_none() {
            return;
        }
        self.trace.tell("transactions", || format!("{request:?} of {producer:?}: {reply:?}"));
        let (step, transaction) = (producer.step, producer.transaction);
        let atomicity = &mut self.transactions.atomicity;
        match (step, reply) {
            (_, Err(error)) if error.is_retriable() => {}
            (Step::Transact(result), Ok(next)) => match producer.writes.pop_front() {
                Some((partition, sequence)) => {
                    atomicity.on_written(transaction, partition, sequence);
                }
                None => {
                    atomicity.on_ended(transaction, result);
                    producer.producer = next;
                    producer.step = Step::BetweenTransactions;
                    match result {
                        TransactionResult::Commit => {
                            self.counters.committed_transactions += 1;
                            producer.committed_ms = Some(self.now_ms);
                        }
                        TransactionResult::Abort => self.counters.aborted_transactions += 1,
                    }
                }
            },
            // What was written goes with the transaction.
            (Step::Transact(_), Err(_)) if !producer.writes.is_empty() => {
                producer.writes.clear();
                producer.step = Step::Transact(TransactionResult::Abort);
            }
            (Step::Transact(_), Err(_)) => producer.step = Step::Begin,
            (Step::Begin | Step::BetweenTransactions, Ok(begun)) => {
                producer.producer = begun;
                producer.step = Step::BetweenTransactions;
            }
            (Step::Begin | Step::BetweenTransactions, Err(_)) => producer.begin_anew(),
        }
    }

    /// Checks that every producer could commit after all faults had ended.
    pub(in crate::cores) fn check_producers(&mut self) {
        for from in 0..PRODUCER_COUNT {
            let committed_ms = self.transactions.producers[from].committed_ms;
            let verdict = progress::check_transactions(committed_ms, FAULTS_END_MS);
            if let Some(partition) = self.transactions.partition {
                self.demand("progress", partition, verdict);
            }
        }
    }

    fn begin_transaction(&mut self, from: usize) {
        let written = &self.transactions.written;
        let offsets = self.groups.partition.filter(|_| happens(&self.work, 60));
        let mut writes = VecDeque::new();
        for partition in written {
            let count = self.work.below(3) as i32;
            writes.extend((0..count).map(|sequence| (*partition, Some(sequence))));
        }
        if let (true, Some(partition)) = (writes.is_empty(), written.first()) {
            writes.push_back((*partition, Some(0)));
        }
        writes.extend(offsets.map(|partition| (partition, None)));
        let commits = self.network.is_healed || happens(&self.work, 75);
        self.transactions.transaction += 1;
        let transaction = self.transactions.transaction;
        let producer = &mut self.transactions.producers[from];
        producer.transaction = transaction;
        producer.writes = writes;
        producer.step = Step::Transact(match commits {
            true => TransactionResult::Commit,
            false => TransactionResult::Abort,
        });
        self.transactions.atomicity.on_begun(transaction, from);
    }

    /// Sends the request that is due, perhaps again.
    fn send_next(&mut self, from: usize) {
        let Some(coordinator) = self.transactions.partition else { return };
        self.transactions.producer_id += 1;
        let unused_id = Some(ProducerId(self.transactions.producer_id));
        let timeout_ms = between(&self.work, 150, 400) as i32;
        let producer = &mut self.transactions.producers[from];
        producer.number += 1;
        producer.sent_ms = Some(self.now_ms);
        let request = Request { from, number: producer.number };
        let transaction = producer.transaction;
        let (to, message) = match (producer.producer, producer.step, producer.writes.front()) {
            (Some(sender), Step::Transact(_), Some((partition, sequence))) => {
                let write = TransactionalWrite {
                    request,
                    partition: *partition,
                    producer: sender,
                    transaction,
                    sequence: *sequence,
                };
                (*partition, TransactionMessage::Write(write))
            }
            (Some(sender), Step::Transact(result), None) => {
                if result == TransactionResult::Commit {
                    self.transactions.atomicity.on_asked_to_commit(transaction);
                }
                let client_version = VERSION;
                let end = TransactionOperation::End {
                    producer: sender,
                    result,
                    client_version,
                    unused_id,
                };
                (coordinator, TransactionMessage::Ask(request, end))
            }
            (expected, ..) => {
                let init = TransactionOperation::Init { timeout_ms, expected, unused_id };
                (coordinator, TransactionMessage::Ask(request, init))
            }
        };
        self.send_to_leader(to, PartitionMessage::Transaction(message));
    }
}

impl TransactionalProducer {
    fn is_done(&self, now_ms: u64) -> bool {
        let has_recovered = self.committed_ms.is_some_and(|at_ms| at_ms > FAULTS_END_MS);
        has_recovered && now_ms >= LAST_BEGIN_MS
    }

    /// Another one takes its place, and knows nothing of it.
    fn begin_anew(&mut self) {
        *self = Self {
            number: self.number,
            committed_ms: self.committed_ms,
            transaction: self.transaction,
            ..Self::default()
        };
    }
}
