//! Coordinates a producer's batches with its transaction. This module does no I/O.
//!
//! Invariants:
//! - Every failed batch fails its transaction before the transaction can decide to commit.
//! - A batch is sent only to a partition that its transaction includes.
//! - Once a transaction cannot commit, no further batch of it is sent or retried.

use std::collections::BTreeSet;
use std::task::Poll;

use tokio::time::Instant;

use super::batches::{self, Appended, Batches, Completed, Entry, Leader, Mode, Rules};
use super::transaction::{self, Transaction};
use crate::cluster::Metadata;
use crate::{Error, ErrorCode, ErrorKind, Result, Severity, TopicPartition};

#[derive(Debug)]
pub(super) struct Pipeline {
    pub(super) batches: Batches,
    /// None without a transactional id.
    pub(super) transaction: Option<Transaction>,
    is_closed: bool,
}

/// The work that is due.
#[derive(Debug)]
pub(super) struct Due {
    pub(super) completed: Vec<Completed>,
    pub(super) requests: Vec<batches::Request>,
    pub(super) coordinator_request: Option<transaction::Request>,
    /// Topics whose leaders are missing.
    pub(super) leaderless: Vec<String>,
    /// Whether an idempotent producer has to request a producer id.
    pub(super) wants_producer_id: bool,
    /// When to poll again, unless there is a response, a completed batch or a call first.
    pub(super) next: Option<Instant>,
}

impl Pipeline {
    pub(super) fn new(rules: Rules, now: Instant) -> Self {
        let is_transactional = rules.mode == Mode::Transactional;
        Self {
            transaction: is_transactional.then(|| Transaction::new(rules.backoff.clone())),
            batches: Batches::new(rules, now),
            is_closed: false,
        }
    }

    /// Appends a record for which [`Self::check_send`] has just succeeded.
    pub(super) fn append(
        &mut self,
        entry: &Entry<'_>,
        now: impl Fn() -> Instant,
    ) -> Result<Appended<'_>> {
        let mut appended = self.batches.append(entry, now)?;
        if let Some(transaction) = &mut self.transaction {
            appended.is_due_earlier |= transaction.add_partition(entry.topic, entry.partition);
        }
        Ok(appended)
    }

    /// Notes that a record for the transaction with this number could not be queued.
    pub(super) fn reject(&mut self, number: u64, error: Error) -> Error {
        match &mut self.transaction {
            Some(transaction) if transaction.check_send().is_ok_and(|open| open == number) => {
                transaction.fail_record(error)
            }
            _ => error,
        }
    }

    /// Starts or continues a commit or an abort.
    pub(super) fn end_transaction(&mut self, is_commit: bool) -> Poll<Result<()>> {
        let poll = self.transaction()?.end(is_commit);
        if poll.is_pending() {
            self.batches.flush();
        }
        poll
    }

    pub(super) fn poll(
        &mut self,
        now: Instant,
        is_exhausted: bool,
        mut leader_of: impl FnMut(&TopicPartition) -> Leader,
    ) -> Due {
        let expired = self.batches.expire(now);
        let mut completed = self.note(expired);
        if let Some(error) = self.transaction.as_ref().and_then(Transaction::batch_error) {
            let failed = self.batches.fail_waiting(&error, |_| true, now);
            completed.extend(self.note(failed));
        }
        let Self { batches, transaction, .. } = self;
        let mut coordinator_request = None;
        if let Some(transaction) = transaction {
            coordinator_request = transaction.next_request(!batches.is_empty(), now);
            batches.set_producer(transaction.producer());
        }
        let wants_producer_id = batches.wants_producer_id(now);
        let (requests, leaderless) = batches.requests(now, is_exhausted, |partition| {
            // Asking for the leader first lets its connection open meanwhile.
            let is_included = transaction.as_ref().is_none_or(|it| it.includes(partition));
            match leader_of(partition) {
                Leader::Ready(_) if !is_included => Leader::NotReady,
                leader => leader,
            }
        });
        let backoff = transaction.as_ref().and_then(|transaction| transaction.next_due(now));
        let next = batches.next_due(now).into_iter().chain(backoff).min();
        Due { completed, requests, coordinator_request, leaderless, wants_producer_id, next }
    }

    pub(super) fn handle_response(
        &mut self,
        request: batches::Request,
        response: batches::Response,
        now: Instant,
    ) -> batches::Handled {
        let handled = self.batches.handle_response(request, response, now);
        batches::Handled { completed: self.note(handled.completed), ..handled }
    }

    /// Fails the batches that are not in flight, in the affected partitions.
    pub(super) fn fail_waiting(
        &mut self,
        error: &Error,
        is_affected: impl Fn(&TopicPartition) -> bool,
        now: Instant,
    ) -> Vec<Completed> {
        let failed = self.batches.fail_waiting(error, is_affected, now);
        self.note(failed)
    }

    /// Fails the batches of partitions that a recreated topic lacks. Later records with their keys
    /// go to other partitions, and would overtake them if the topic grew again.
    pub(super) fn fail_removed(
        &mut self,
        topics: &BTreeSet<String>,
        confirmed: &Metadata,
        now: Instant,
    ) -> Vec<Completed> {
        let is_removed = |it: &TopicPartition| topics.contains(&it.topic) && lacks(confirmed, it);
        let message = Some("The topic was recreated with fewer partitions.");
        self.fail_waiting(&Error::broker(ErrorCode::UNKNOWN_TOPIC_ID, message), is_removed, now)
    }

    /// Rejects further records.
    pub(super) const fn begin_close(&mut self) {
        self.is_closed = true;
    }

    /// Fails all incomplete batches and all further calls.
    pub(super) fn close(&mut self) -> Vec<Completed> {
        self.is_closed = true;
        if let Some(transaction) = &mut self.transaction {
            transaction.close(closed());
        }
        self.batches.fail_all(&closed())
    }

    pub(super) fn transaction(&mut self) -> Result<&mut Transaction> {
        self.transaction.as_mut().ok_or_else(|| {
            let message = "Cannot use transactional methods without enabling transactions by \
                           setting the transactional.id configuration property";
            Error::new(ErrorKind::IllegalState, message)
        })
    }

    /// Checks that a record may be sent now. Returns the number of its transaction, or 0.
    pub(super) fn check_send(&self) -> Result<u64> {
        match &self.transaction {
            _ if self.is_closed => Err(closed()),
            Some(transaction) => transaction.check_send(),
            None => Ok(0),
        }
    }

    /// Passes failures on to the transaction, which sets their severity.
    fn note(&mut self, mut completed: Vec<Completed>) -> Vec<Completed> {
        if let Some(transaction) = &mut self.transaction {
            for error in completed.iter_mut().filter_map(|batch| batch.result.as_mut().err()) {
                *error = transaction.fail_record(error.clone());
            }
        }
        completed
    }
}

/// Whether the topic exists without this partition, which takes a new topic id. Without ids, the
/// metadata may only lag behind an increase of partitions.
pub(super) fn lacks(metadata: &Metadata, partition: &TopicPartition) -> bool {
    let topic = metadata.topic(&partition.topic).filter(|topic| !topic.id.is_zero());
    topic.is_some_and(|topic| topic.partition(partition.partition).is_none())
}

fn closed() -> Error {
    Error::new(ErrorKind::Closed, "The producer has been closed.").with_severity(Severity::Fatal)
}
