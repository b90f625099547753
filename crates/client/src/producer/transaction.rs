//! The state machine of a producer's transactions (KIP-98), which chooses the next request to a
//! coordinator and handles the response. This module does no I/O: the caller passes in the time,
//! the application's calls and the responses.
//!
//! With transaction version 1 the producer adds partitions and groups to the transaction itself,
//! and bumps its epoch with InitProducerId (KIP-360). With version 2 (KIP-890) the brokers add
//! them, and EndTxn returns a new epoch.
//!
//! Differences from Kafka's producer:
//! - With version 1, the epoch is also bumped after a transaction in which a coordinator's response
//!   was lost, so that the delayed request cannot act on a later transaction.
//! - The epoch bump runs in the background after the commit or abort. A failed bump never makes a
//!   successful commit appear to have failed.
//!
//! Invariants:
//! - At most one request is in flight.
//! - EndTxn is sent only when no batch is incomplete, and commits only if nothing has failed.
//! - The result of a commit or abort is kept until a call has returned it.
//! - A fatal error is permanent.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use protocol::{Backoff, ErrorCode};
use tokio::time::Instant;

use super::batches::ProducerEpoch;
use crate::backoff::RetryBackoff;
use crate::group::{DELETED_TOPIC, TopicIds};
use crate::{Error, ErrorKind, GroupMetadata, OffsetAndMetadata, Result, Severity, TopicPartition};

/// The first backoff while the markers of the previous transaction are being written.
const CONCURRENT_BACKOFF: Duration = Duration::from_millis(2);

/// The finalized feature `transaction.version`, as far as it concerns clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    One,
    Two,
}

/// A request to a coordinator.
#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) step: Step,
    /// None only in the first InitProducerId request.
    pub(super) producer: Option<ProducerEpoch>,
    pub(super) version: Version,
}

/// The purpose of a request.
#[derive(Debug, Clone)]
pub(super) enum Step {
    InitProducerId,
    AddPartitions(BTreeMap<String, BTreeSet<i32>>),
    AddOffsets { group_id: String },
    CommitOffsets(Arc<Offsets>),
    End { is_commit: bool },
}

/// Consumer offsets to commit with the transaction.
#[derive(Debug)]
pub(super) struct Offsets {
    pub(super) offsets: BTreeMap<TopicPartition, OffsetAndMetadata>,
    pub(super) group: GroupMetadata,
    /// Empty if the application has passed bare offsets.
    pub(super) topic_ids: TopicIds,
}

/// A successful response.
#[derive(Debug, Clone, Copy)]
pub(super) struct Response {
    /// The new epoch, from InitProducerId and from EndTxn with version 2.
    pub(super) producer: Option<ProducerEpoch>,
    /// The version that the coordinator's cluster has enabled.
    pub(super) version: Version,
}

/// The state of a transactional producer.
#[derive(Debug)]
pub(super) struct Transaction {
    backoff: RetryBackoff,
    state: State,
    version: Version,
    producer: Option<ProducerEpoch>,
    /// Whether InitProducerId has to succeed before anything else is sent.
    needs_epoch: bool,
    /// The number of transactions begun so far.
    number: u64,
    current: Current,
    in_flight: Option<Step>,
    /// Consecutive failures, and the end of their backoff.
    failure_count: u32,
    retry_at: Option<Instant>,
}

#[derive(Debug, Clone)]
enum State {
    Uninitialized,
    Initializing,
    Ready,
    InTransaction,
    Ending {
        is_commit: bool,
    },
    /// No call has returned the result yet.
    Ended {
        is_commit: bool,
    },
    Abortable(Error),
    Fatal(Error),
}

/// The state that ends with each transaction.
#[derive(Debug, Default)]
struct Current {
    /// Whether the coordinator may know the transaction, so that it needs EndTxn.
    is_started: bool,
    /// Whether a sequence has a gap, or a request may still be on its way.
    needs_bump: bool,
    /// Version 1: the partitions that have records, and those of them that are not added yet.
    partitions: BTreeMap<String, BTreeSet<i32>>,
    new_partitions: BTreeMap<String, BTreeSet<i32>>,
    /// Version 1: the groups that have been added.
    groups: BTreeSet<String>,
    offsets: VecDeque<Arc<Offsets>>,
    /// Version 1: a failed request that may have started the transaction. An abort repeats it,
    /// because EndTxn is invalid if the transaction has not started.
    unconfirmed: Option<Step>,
}

impl Transaction {
    pub(super) fn new(backoff: RetryBackoff) -> Self {
        Self {
            backoff,
            state: State::Uninitialized,
            version: Version::One,
            producer: None,
            needs_epoch: true,
            number: 0,
            current: Current::default(),
            in_flight: None,
            failure_count: 0,
            retry_at: None,
        }
    }

    /// Starts or continues `init_transactions`.
    pub(super) fn init(&mut self) -> Poll<Result<()>> {
        match self.state {
            State::Uninitialized | State::Initializing => self.state = State::Initializing,
            State::Ready => return Poll::Ready(Ok(())),
            _ => return Poll::Ready(Err(self.rejection("initialize transactions"))),
        }
        Poll::Pending
    }

    pub(super) fn begin(&mut self) -> Result<()> {
        if !matches!(self.state, State::Ready) {
            return Err(self.rejection("begin a transaction"));
        }
        self.state = State::InTransaction;
        self.number += 1;
        Ok(())
    }

    /// Notes a record for a partition. Returns whether that makes a request due.
    pub(super) fn add_partition(&mut self, topic: &str, partition: i32) -> bool {
        let current = &mut self.current;
        if self.version == Version::Two {
            current.is_started = true;
            return false;
        }
        let is_new = !contains(&current.partitions, topic, partition);
        if is_new {
            current.partitions.entry(topic.to_owned()).or_default().insert(partition);
            current.new_partitions.entry(topic.to_owned()).or_default().insert(partition);
        }
        is_new
    }

    /// Queues offsets; [`Self::poll_offsets`] has the result.
    pub(super) fn add_offsets(&mut self, offsets: Offsets) -> Result<()> {
        self.check_open("send offsets")?;
        if !offsets.offsets.is_empty() {
            self.current.is_started |= self.version == Version::Two;
            self.current.offsets.push_back(Arc::new(offsets));
        }
        Ok(())
    }

    /// Starts or continues a commit or an abort.
    pub(super) fn end(&mut self, is_commit: bool) -> Poll<Result<()>> {
        match self.state {
            State::InTransaction => self.state = State::Ending { is_commit },
            State::Abortable(_) if !is_commit => self.state = State::Ending { is_commit },
            State::Ending { is_commit: other } if other == is_commit => {}
            State::Ended { is_commit: other } if other == is_commit => {
                self.state = State::Ready;
                return Poll::Ready(Ok(()));
            }
            _ if is_commit => return Poll::Ready(Err(self.rejection("commit the transaction"))),
            _ => return Poll::Ready(Err(self.rejection("abort the transaction"))),
        }
        Poll::Pending
    }

    /// Notes that a record of the transaction has failed. Returns its error with the severity.
    pub(super) fn fail_record(&mut self, error: Error) -> Error {
        self.current.needs_bump = true;
        let is_fatal = match error.kind() {
            ErrorKind::Broker(code) => matches!(
                code,
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                    | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                    | ErrorCode::PRODUCER_FENCED
                    | ErrorCode::UNSUPPORTED_VERSION
                    | ErrorCode::INVALID_PRODUCER_ID_MAPPING
            ),
            ErrorKind::Authentication | ErrorKind::Tls | ErrorKind::UnsupportedVersion => true,
            _ => false,
        };
        self.fail(error, if is_fatal { Severity::Fatal } else { Severity::Abortable })
    }

    /// The request that is due. [`Self::handle_response`] takes its response.
    pub(super) fn next_request(&mut self, has_batches: bool, now: Instant) -> Option<Request> {
        if self.in_flight.is_some() || self.retry_at.is_some_and(|retry_at| retry_at > now) {
            return None;
        }
        let step = self.next_step(has_batches)?;
        if let Step::End { is_commit } = step
            && !self.current.is_started
        {
            self.finish(is_commit);
            return None;
        }
        self.in_flight = Some(step.clone());
        Some(Request { step, producer: self.producer, version: self.version })
    }

    pub(super) fn handle_response(&mut self, response: Result<Response>, now: Instant) {
        let Some(step) = self.in_flight.take() else {
            return;
        };
        if matches!(self.state, State::Fatal(_)) {
            return;
        }
        self.current.unconfirmed = None;
        match response {
            Err(error) if is_deleted_input(&step, &error) => {
                _ = self.fail(error, Severity::Abortable)
            }
            Err(error) if error.is_retriable() => return self.retry(step, &error, now),
            Err(error) => self.handle_error(&step, error),
            Ok(response) => self.handle_success(step, response),
        }
        (self.failure_count, self.retry_at) = (0, None);
    }

    /// Makes every later call fail with this error.
    pub(super) fn close(&mut self, error: Error) {
        self.state = State::Fatal(error);
    }

    /// Whether all queued offsets have been sent.
    pub(super) fn poll_offsets(&self) -> Poll<Result<()>> {
        match self.check_open("send offsets") {
            Ok(()) if !self.current.offsets.is_empty() => Poll::Pending,
            result => Poll::Ready(result),
        }
    }

    /// Checks that a transaction is open, and returns its number.
    pub(super) fn check_send(&self) -> Result<u64> {
        self.check_open("send a record").map(|()| self.number)
    }

    /// The epoch for batches; none while it is being replaced.
    pub(super) fn producer(&self) -> Option<ProducerEpoch> {
        self.producer.filter(|_| !self.needs_epoch)
    }

    pub(super) const fn version(&self) -> Version {
        self.version
    }

    /// Whether batches may be sent to a partition.
    pub(super) fn includes(&self, TopicPartition { topic, partition }: &TopicPartition) -> bool {
        !contains(&self.current.new_partitions, topic, *partition)
    }

    /// The error for batches that are not in flight, if the transaction can no longer commit.
    pub(super) fn batch_error(&self) -> Option<Error> {
        match &self.state {
            State::Abortable(error) | State::Fatal(error) => Some(error.clone()),
            State::Ending { is_commit: false } => {
                let message = "Failing batch since transaction was aborted";
                let error = Error::broker(ErrorCode::TRANSACTION_ABORTABLE, Some(message));
                Some(error.with_severity(Severity::Abortable))
            }
            _ => None,
        }
    }

    /// The end of the backoff.
    pub(super) fn next_due(&self, now: Instant) -> Option<Instant> {
        self.retry_at.filter(|retry_at| *retry_at > now)
    }

    /// Whether a closing producer has to commit or to abort; none if it needs to do neither.
    pub(super) const fn pending_end(&self) -> Option<bool> {
        match self.state {
            State::Ending { is_commit } => Some(is_commit),
            State::InTransaction | State::Abortable(_) => Some(false),
            _ => None,
        }
    }

    fn next_step(&self, has_batches: bool) -> Option<Step> {
        let is_commit = match self.state {
            State::Initializing | State::Ready | State::InTransaction => None,
            State::Ending { is_commit } => Some(is_commit),
            _ => return None,
        };
        let current = &self.current;
        if self.needs_epoch {
            return Some(Step::InitProducerId);
        }
        if is_commit == Some(false) {
            if !current.is_started && current.unconfirmed.is_some() {
                return current.unconfirmed.clone();
            }
        } else if !current.new_partitions.is_empty() {
            return Some(Step::AddPartitions(current.new_partitions.clone()));
        } else if let Some(offsets) = current.offsets.front() {
            let group_id = &offsets.group.group_id;
            if self.version == Version::One && !current.groups.contains(group_id) {
                return Some(Step::AddOffsets { group_id: group_id.clone() });
            }
            return Some(Step::CommitOffsets(Arc::clone(offsets)));
        }
        is_commit.filter(|_| !has_batches).map(|is_commit| Step::End { is_commit })
    }

    fn handle_success(&mut self, step: Step, response: Response) {
        let current = &mut self.current;
        match step {
            Step::InitProducerId => {
                (self.producer, self.needs_epoch) = (response.producer, false);
                if matches!(self.state, State::Initializing) {
                    self.state = State::Ready;
                }
                // An open transaction keeps the version that it began with.
                if matches!(self.state, State::Ready) {
                    self.version = response.version;
                }
            }
            Step::AddPartitions(added) => {
                current.is_started = true;
                current.new_partitions.retain(|topic, new| {
                    new.retain(|partition| !contains(&added, topic, *partition));
                    !new.is_empty()
                });
            }
            Step::AddOffsets { group_id } => {
                current.is_started = true;
                current.groups.insert(group_id);
            }
            Step::CommitOffsets(_) => drop(current.offsets.pop_front()),
            Step::End { is_commit } => {
                current.needs_bump = match response.producer {
                    Some(_) => false,
                    // Version 2 requires each transaction to have an epoch of its own.
                    None => current.needs_bump || response.version == Version::Two,
                };
                self.producer = response.producer.or(self.producer);
                self.version = response.version;
                self.finish(is_commit);
            }
        }
    }

    fn retry(&mut self, step: Step, error: &Error, now: Instant) {
        let code = error.code();
        self.current.needs_bump |= code.is_none() && !matches!(step, Step::InitProducerId);
        // A deleted topic must not block an abort forever.
        if matches!(step, Step::AddPartitions(_) | Step::AddOffsets { .. })
            && code != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        {
            self.current.unconfirmed = Some(step);
        }
        let mut backoff = self.backoff.clone();
        if code == Some(ErrorCode::CONCURRENT_TRANSACTIONS) {
            backoff.range = Backoff::new(CONCURRENT_BACKOFF, backoff.range.initial);
        }
        self.failure_count = self.failure_count.saturating_add(1);
        self.retry_at = Some(now + backoff.delay(self.failure_count));
    }

    fn handle_error(&mut self, step: &Step, error: Error) {
        let Some(code) = error.code() else {
            self.fail(error, Severity::Fatal);
            return;
        };
        // Older coordinators report fencing as an invalid epoch.
        if matches!(code, ErrorCode::INVALID_PRODUCER_EPOCH | ErrorCode::PRODUCER_FENCED) {
            self.fail(Error::broker(ErrorCode::PRODUCER_FENCED, None), Severity::Fatal);
            return;
        }
        self.current.needs_bump |= code == ErrorCode::UNKNOWN_PRODUCER_ID;
        let severity = if is_abortable(step, code) { Severity::Abortable } else { Severity::Fatal };
        self.fail(error, severity);
    }

    /// Enters an error state, unless an earlier error or an abort takes precedence. Returns the
    /// error with the severity that now applies.
    fn fail(&mut self, error: Error, severity: Severity) -> Error {
        let error = error.with_severity(severity);
        match self.state {
            State::Fatal(_) => return error.with_severity(Severity::Fatal),
            _ if error.is_fatal() => {
                tracing::info!("Transiting to fatal error state due to: {error}");
                self.state = State::Fatal(error.clone());
            }
            State::InTransaction | State::Ending { is_commit: true } => {
                tracing::info!("Transiting to abortable error state due to: {error}");
                self.state = State::Abortable(error.clone());
            }
            _ => {}
        }
        error
    }

    fn finish(&mut self, is_commit: bool) {
        let current = std::mem::take(&mut self.current);
        self.needs_epoch = current.needs_bump;
        self.state = State::Ended { is_commit };
    }

    fn check_open(&self, operation: &str) -> Result<()> {
        match self.state {
            State::InTransaction => Ok(()),
            _ => Err(self.rejection(operation)),
        }
    }

    /// The error for an operation that the state does not allow.
    fn rejection(&self, operation: &str) -> Error {
        let reason = match &self.state {
            State::Abortable(error) | State::Fatal(error) => return error.clone(),
            State::Uninitialized | State::Initializing => "init_transactions has not completed",
            State::Ready => "no transaction is in progress",
            State::InTransaction => "a transaction is in progress",
            State::Ending { is_commit: true } | State::Ended { is_commit: true } => {
                "commit_transaction has not returned; call it again if it was interrupted"
            }
            State::Ending { is_commit: false } | State::Ended { is_commit: false } => {
                "abort_transaction has not returned; call it again if it was interrupted"
            }
        };
        Error::new(ErrorKind::IllegalState, format!("Cannot {operation}: {reason}."))
    }
}

/// Whether offsets were rejected because the topic that they were read from is gone. Bare offsets
/// are retried instead, as in Kafka's producer: their topic may be about to be created.
fn is_deleted_input(step: &Step, error: &Error) -> bool {
    matches!(step, Step::CommitOffsets(offsets) if !offsets.topic_ids.is_empty())
        && error.code().is_some_and(|code| DELETED_TOPIC.contains(&code))
}

/// Whether the producer can continue after an abort, given a coordinator's permanent error.
const fn is_abortable(step: &Step, code: ErrorCode) -> bool {
    match (step, code) {
        (Step::InitProducerId | Step::End { is_commit: false }, _) => false,
        (_, ErrorCode::TRANSACTION_ABORTABLE | ErrorCode::UNKNOWN_PRODUCER_ID) => true,
        (Step::AddPartitions(_), code) => !matches!(
            code,
            ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                | ErrorCode::INVALID_TXN_STATE
                | ErrorCode::INVALID_PRODUCER_ID_MAPPING
        ),
        (Step::AddOffsets { .. } | Step::CommitOffsets(_), code) => matches!(
            code,
            ErrorCode::GROUP_AUTHORIZATION_FAILED
                | ErrorCode::FENCED_INSTANCE_ID
                | ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::ILLEGAL_GENERATION
                | ErrorCode::STALE_MEMBER_EPOCH
                | ErrorCode::GROUP_ID_NOT_FOUND
        ),
        (Step::End { .. }, _) => false,
    }
}

fn contains(partitions: &BTreeMap<String, BTreeSet<i32>>, topic: &str, partition: i32) -> bool {
    partitions.get(topic).is_some_and(|partitions| partitions.contains(&partition))
}

#[cfg(test)]
mod tests;
