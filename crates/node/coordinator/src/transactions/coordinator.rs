//! One partition of `__transaction_state` and its transactional ids: life cycle, requests, appends,
//! markers.
//!
//! Life: created while its partition loads, with records from [`TransactionCoordinator::replay`];
//! [`TransactionCoordinator::on_loaded`] opens it to requests when all of them are committed;
//! [`TransactionCoordinator::on_unloaded`] closes it for good.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;

use protocol::ids::LeaderEpoch;
use protocol::time::Now;
use protocol::{ErrorCode, mutant};

use super::answers::{
    AbandonedTransaction, AbortCause, Answer, Answered, TransactionEffects, TransactionMarkers,
};
use super::config::TransactionConfig;
use super::decisions::{Decision, TransactionRequest};
use super::lost_markers::{LastDecisions, OpenEpoch};
use super::record::{self, TransactionReplayError};
use super::transaction::{Transaction, TransactionPartition, TransactionState};
use crate::append::Producer;
use crate::append::{Append, AppendId};
use crate::life::Life;
use crate::names::TransactionalId;
use crate::record::Record;
use crate::timers::{TIMERS_AT_ONCE, Timers};
use crate::waiter::WaiterId;

/// The pause before the coordinator tries again to append what nobody else asks for.
const RETRY_MS: u64 = 100;

/// The transaction coordinator of one partition.
#[derive(Debug, Clone)]
pub struct TransactionCoordinator {
    pub(super) config: TransactionConfig,
    life: Life,
    /// The level of the feature `transaction.version`.
    version: i16,
    pub(super) ids: BTreeMap<TransactionalId, Entry>,
    /// Empty once the coordinator is loaded.
    last_decisions: LastDecisions,
    pub(super) timers: Timers<Timer>,
    /// The id at which the search for expired ids continues; none between two searches.
    pub(super) expiry_cursor: Option<TransactionalId>,
    pending: BTreeMap<AppendId, Pending>,
    /// The last append that was checked for its commit timeout; no earlier one has a waiter.
    last_expired_append: Option<AppendId>,
    next_sequence: u64,
    /// Collects the effects of the current call.
    effects: TransactionEffects,
}

/// A transactional id.
#[derive(Debug, Clone, Default)]
pub(super) struct Entry {
    /// As the committed records have it; none while its first record is not committed.
    pub(super) committed: Option<Transaction>,
    /// Whether a record of it was appended and is not committed.
    pub(super) is_changing: bool,
    /// The partitions that lack the marker of a decided transaction.
    pub(super) unmarked: BTreeSet<TransactionPartition>,
    /// The reason to abort the present transaction, until its end is committed.
    abort_cause: Option<AbortCause>,
    /// The start of the pending append, or of the markers, on the monotonic clock.
    busy_since_ms: u64,
    /// Requests that wait for the present change or transaction, in their order.
    waiting: VecDeque<Waiting>,
}

#[derive(Debug, Clone)]
struct Waiting {
    waiter: WaiterId,
    request: TransactionRequest,
    /// The end of its timeout, on the monotonic clock.
    deadline_ms: u64,
    max_wait_ms: u64,
}

/// An append that is not committed yet.
#[derive(Debug, Clone)]
struct Pending {
    changes: Vec<Change>,
    /// Gets the answer when the records are committed, or an error at the deadline.
    waiter: Option<(WaiterId, Answer, u64)>,
    /// Whether the coordinator has decided it by itself.
    is_own: bool,
}

/// The next state of an id; none deletes it.
pub(super) type Change = (TransactionalId, Option<Transaction>);

/// The purpose of a timer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// The transaction has had its time.
    Transaction(TransactionalId),
    /// All markers are written, and the record that says so could not be.
    Completion(TransactionalId),
    /// The timeout of those who wait for an id.
    MaxWait(TransactionalId),
    /// The time in which the replicas have to take records.
    Commits,
    /// The next step of the search for expired transactional ids.
    Expiry,
}

impl TransactionCoordinator {
    /// A coordinator whose partition is about to be loaded. `version` is the level of the feature
    /// `transaction.version`.
    #[must_use]
    pub fn new(config: TransactionConfig, version: i16) -> Self {
        Self {
            config,
            life: Life::Loading,
            version,
            ids: BTreeMap::new(),
            last_decisions: LastDecisions::default(),
            timers: Timers::default(),
            expiry_cursor: None,
            pending: BTreeMap::new(),
            last_expired_append: None,
            next_sequence: 0,
            effects: TransactionEffects::default(),
        }
    }

    /// Replays one record of the log while it loads.
    ///
    /// # Errors
    /// When the record does not decode: the partition cannot be loaded.
    ///
    /// # Panics
    /// When loading is over.
    pub fn replay(&mut self, record: &Record) -> Result<(), TransactionReplayError> {
        assert_eq!(self.life, Life::Loading, "records are replayed while loading");
        let Some((id, committed)) = record::decode(record)? else { return Ok(()) };
        self.last_decisions.note(&id, committed.as_ref());
        match committed {
            Some(_) => self.ids.insert(id, Entry { committed, ..Entry::default() }),
            None => self.ids.remove(&id),
        };
        Ok(())
    }

    /// Takes back the completion of each replayed transaction that is still open in a partition, so
    /// that [`Self::on_loaded`] writes its markers again. Returns those transactions.
    pub fn reopen_unmarked(
        &mut self,
        open_epoch: OpenEpoch<'_>,
    ) -> Vec<(TransactionalId, Transaction)> {
        let unmarked = std::mem::take(&mut self.last_decisions).unmarked(open_epoch);
        for (id, decided) in &unmarked {
            let entry = Entry { committed: Some(decided.clone()), ..Entry::default() };
            self.ids.insert(id.clone(), entry);
        }
        unmarked
    }

    /// Opens the coordinator: all of the log was replayed and is committed, and this node leads in
    /// `leader_epoch`. Decided transactions get their markers again.
    ///
    /// # Panics
    /// When loading is over.
    pub fn on_loaded(&mut self, now: Now, leader_epoch: LeaderEpoch) -> TransactionEffects {
        assert_eq!(self.life, Life::Loading, "a coordinator is loaded once");
        self.life = Life::Active(leader_epoch);
        self.last_decisions = LastDecisions::default();
        for id in self.ids.keys().cloned().collect::<Vec<_>>() {
            self.settle(now, &id);
        }
        self.schedule_expiry(now);
        self.take_effects()
    }

    /// Closes the coordinator when this node does not lead the partition any more. All waiters get
    /// an answer.
    pub fn on_unloaded(&mut self) -> TransactionEffects {
        self.life = Life::Unloaded;
        let appended = std::mem::take(&mut self.pending).into_values();
        let appended = appended.filter_map(|pending| pending.waiter).map(|(waiter, ..)| waiter);
        let entries = std::mem::take(&mut self.ids).into_values();
        let waiting = entries.flat_map(|entry| entry.waiting).map(|waiting| waiting.waiter);
        for waiter in appended.chain(waiting) {
            self.answer(waiter, Err(ErrorCode::NOT_COORDINATOR.into()));
        }
        self.timers.clear();
        self.take_effects()
    }

    /// Follows the feature `transaction.version`.
    pub const fn set_version(&mut self, version: i16) {
        self.version = version;
    }

    /// Carries out a request. If it has to wait for the present transaction, it does so for at most
    /// `max_wait_ms`, and not at all if the awaited append or markers have already taken that long.
    pub fn ask(
        &mut self,
        now: Now,
        waiter: WaiterId,
        request: TransactionRequest,
        max_wait_ms: u64,
    ) -> TransactionEffects {
        match self.check_active() {
            Err(error_code) => self.answer(waiter, Err(error_code.into())),
            Ok(()) => {
                let deadline_ms = now.monotonic_ms.saturating_add(max_wait_ms);
                self.attempt(now, Waiting { waiter, request, deadline_ms, max_wait_ms });
            }
        }
        self.take_effects()
    }

    /// The records of this append are committed. Ids of another leadership are ignored.
    pub fn on_committed(&mut self, now: Now, append: AppendId) -> TransactionEffects {
        if let Some(pending) = self.pending.remove(&append) {
            if let Some((waiter, answer, _)) = pending.waiter {
                self.answer(waiter, answer);
            }
            for (id, transaction) in pending.changes {
                let entry = self.ids.entry(id.clone()).or_default();
                entry.is_changing = false;
                let before = std::mem::replace(&mut entry.committed, transaction);
                let cause = entry.abort_cause.take().filter(|_| pending.is_own);
                if let (Some(before), Some(cause)) = (before, cause) {
                    self.effects.abandoned.push(AbandonedTransaction {
                        transactional_id: id.clone(),
                        producer: before.producer,
                        timeout_ms: before.timeout_ms,
                        cause,
                    });
                }
                self.settle(now, &id);
            }
        }
        self.take_effects()
    }

    /// The records of this append were not written. Ids of another leadership are ignored.
    pub fn on_append_failed(
        &mut self,
        now: Now,
        append: AppendId,
        error: ErrorCode,
    ) -> TransactionEffects {
        if let Some(pending) = self.pending.remove(&append) {
            if let Some((waiter, ..)) = pending.waiter {
                self.answer(waiter, Err(error_of_append(error).into()));
            }
            for (id, next) in pending.changes {
                self.on_change_failed(now, &id, pending.is_own && next.is_some());
            }
        }
        self.take_effects()
    }

    /// The partitions have the marker of this transaction, or do not exist any more. Nothing
    /// happens if the id has gone on meanwhile.
    pub fn on_marked(
        &mut self,
        now: Now,
        id: &TransactionalId,
        producer: Producer,
        partitions: &BTreeSet<TransactionPartition>,
    ) -> TransactionEffects {
        if let Some(entry) = self.ids.get_mut(id).filter(|entry| entry.awaits_marker_of(producer)) {
            for partition in partitions {
                entry.unmarked.remove(partition);
            }
            if entry.unmarked.is_empty() {
                self.complete(now, id);
            }
        }
        self.take_effects()
    }

    /// Runs timers that are due, with a bound on the work. If some remain,
    /// [`Self::next_deadline_ms`] is not after `now`.
    pub fn expire(&mut self, now: Now) -> TransactionEffects {
        for _ in 0..TIMERS_AT_ONCE {
            let Some(timer) = self.timers.pop_due(now.monotonic_ms) else {
                break;
            };
            match timer {
                Timer::Transaction(id) => self.abort(now, &id, AbortCause::Timeout),
                Timer::Completion(id) => self.complete(now, &id),
                Timer::MaxWait(id) => self.end_timeout(now, &id),
                Timer::Commits => self.expire_commits(now),
                Timer::Expiry => {
                    self.expire_ids(now);
                    break;
                }
            }
        }
        self.take_effects()
    }

    /// The time of the next call to [`Self::expire`], on the monotonic clock.
    #[must_use]
    pub fn next_deadline_ms(&self) -> Option<u64> {
        self.timers.next_deadline_ms()
    }

    /// The first transactional id that an uncommitted append changes, for log messages.
    #[must_use]
    pub fn id_of_append(&self, append: AppendId) -> Option<&TransactionalId> {
        self.pending.get(&append)?.changes.first().map(|(id, _)| id)
    }

    /// The error for all requests while the coordinator is not active.
    pub(super) const fn check_active(&self) -> Result<(), ErrorCode> {
        self.life.check_active()
    }

    /// Returns the records of changes for writing. Each is of an id that does not change yet.
    pub(super) fn append(
        &mut self,
        now: Now,
        changes: Vec<Change>,
        waiter: Option<(WaiterId, Answer)>,
    ) {
        let Life::Active(leader_epoch) = self.life else {
            unreachable!("only an active coordinator has something to append");
        };
        let records = changes.iter();
        let records: Result<Vec<Record>, _> = records
            .map(|(id, transaction)| record::encode(id, transaction.as_ref(), self.version))
            .collect();
        let Ok(records) = records else {
            if let Some((waiter, _)) = waiter {
                self.answer(waiter, Err(ErrorCode::UNKNOWN_SERVER_ERROR.into()));
            }
            return;
        };
        for (id, _) in &changes {
            let entry = self.ids.entry(id.clone()).or_default();
            entry.is_changing = true;
            entry.busy_since_ms = now.monotonic_ms;
        }
        let id = AppendId { leader_epoch, sequence: self.next_sequence };
        self.next_sequence += 1;
        self.effects.appends.push(Append { id, records, transaction: None });
        let deadline_ms = now.monotonic_ms.saturating_add(self.config.commit_timeout_ms);
        let waiter = waiter.map(|(waiter, answer)| (waiter, answer, deadline_ms));
        let is_own = waiter.is_none();
        if !is_own {
            self.timers.schedule_if_absent(Timer::Commits, deadline_ms);
        }
        self.pending.insert(id, Pending { changes, waiter, is_own });
    }

    fn attempt(&mut self, now: Now, asked: Waiting) {
        let id = &asked.request.transactional_id;
        let entry = self.ids.get(id);
        let decision = match entry {
            Some(entry) if entry.is_changing => Decision::Wait,
            _ => {
                let present = entry.and_then(|entry| entry.committed.as_ref());
                asked.request.decide(present, now.wall_ms)
            }
        };
        match decision {
            Decision::Answer(producer) => self.answer(asked.waiter, Ok(producer)),
            Decision::Refuse(refusal) => self.answer(asked.waiter, Err(refusal)),
            Decision::Change(next, answer) => {
                mutant!(partitions_join_transactions_in_memory {
                    if next.state == TransactionState::Ongoing {
                        let id = id.clone();
                        self.answer(asked.waiter, answer);
                        self.ids.entry(id.clone()).or_default().committed = Some(next);
                        return self.settle(now, &id);
                    }
                });
                let change = (id.clone(), Some(next));
                self.append(now, vec![change], Some((asked.waiter, answer)));
            }
            Decision::Wait => self.wait(now, asked),
            Decision::Abort => {
                self.abort(now, &id.clone(), AbortCause::NewProducer);
                self.wait(now, asked);
            }
        }
    }

    fn wait(&mut self, now: Now, asked: Waiting) {
        let id = &asked.request.transactional_id;
        let entry = self.ids.get_mut(id).filter(|entry| {
            let overdue_ms = entry.busy_since_ms.saturating_add(asked.max_wait_ms);
            now.monotonic_ms < asked.deadline_ms.min(overdue_ms)
        });
        let Some(entry) = entry else {
            return self.answer(asked.waiter, Err(ErrorCode::CONCURRENT_TRANSACTIONS.into()));
        };
        self.timers.schedule_if_absent(Timer::MaxWait(id.clone()), asked.deadline_ms);
        entry.waiting.push_back(asked);
    }

    /// Answers those whose timeout is over. The timer is that of the first who came, and is set
    /// again for the rest.
    fn end_timeout(&mut self, now: Now, id: &TransactionalId) {
        let Some(entry) = self.ids.get_mut(id) else {
            return;
        };
        let (over, rest): (VecDeque<_>, VecDeque<_>) = std::mem::take(&mut entry.waiting)
            .into_iter()
            .partition(|waiting| waiting.deadline_ms <= now.monotonic_ms);
        if let Some(next_ms) = rest.iter().map(|waiting| waiting.deadline_ms).min() {
            self.timers.schedule(Timer::MaxWait(id.clone()), next_ms);
        }
        entry.waiting = rest;
        for waiting in over {
            self.answer(waiting.waiter, Err(ErrorCode::CONCURRENT_TRANSACTIONS.into()));
        }
    }

    /// Does what follows from the committed state of an id, and lets those go on who wait for it.
    fn settle(&mut self, now: Now, id: &TransactionalId) {
        let Some(entry) = self.ids.get_mut(id) else {
            return;
        };
        let timer = Timer::Transaction(id.clone());
        let Some(transaction) = &entry.committed else {
            self.timers.cancel(&timer);
            return self.let_go_on(now, id);
        };
        match transaction.state {
            TransactionState::Ongoing => {
                if let Some(deadline_ms) = transaction.deadline_ms(now) {
                    self.timers.schedule_if_absent(timer, deadline_ms);
                }
            }
            _ => self.timers.cancel(&timer),
        }
        if let Some(result) = transaction.state.decision()
            && let Life::Active(coordinator_epoch) = self.life
        {
            entry.unmarked = transaction.partitions.clone();
            entry.busy_since_ms = now.monotonic_ms;
            if entry.unmarked.is_empty() {
                return self.complete(now, id);
            }
            self.effects.markers.push(TransactionMarkers {
                transactional_id: id.clone(),
                producer: transaction.producer,
                result,
                coordinator_epoch,
                transaction_version: transaction.client_version,
                partitions: entry.unmarked.clone(),
            });
            return;
        }
        self.let_go_on(now, id);
    }

    fn let_go_on(&mut self, now: Now, id: &TransactionalId) {
        self.timers.cancel(&Timer::MaxWait(id.clone()));
        let waiting = self.ids.get_mut(id).map(|entry| std::mem::take(&mut entry.waiting));
        for waiting in waiting.into_iter().flatten() {
            self.attempt(now, waiting);
        }
        if self.ids.get(id).is_some_and(Entry::is_unused) {
            self.ids.remove(id);
        }
    }

    /// Aborts an ongoing transaction whose producer does not end it, and fences that producer.
    fn abort(&mut self, now: Now, id: &TransactionalId, cause: AbortCause) {
        let Some(entry) = self.ids.get_mut(id) else {
            return;
        };
        let transaction = entry.unchanging();
        let ongoing = transaction.filter(|it| it.state == TransactionState::Ongoing);
        if let Some(aborted) = ongoing.map(|it| it.fenced(self.version, now.wall_ms)) {
            // An attempt that has failed had the first cause.
            entry.abort_cause.get_or_insert(cause);
            self.append(now, vec![(id.clone(), Some(aborted))], None);
        }
    }

    /// Ends a decided transaction that has all its markers.
    fn complete(&mut self, now: Now, id: &TransactionalId) {
        let entry = self.ids.get(id).filter(|entry| entry.unmarked.is_empty());
        let Some(transaction) = entry.and_then(Entry::unchanging) else {
            return;
        };
        if transaction.state.decision().is_some() {
            let completed = transaction.completed(now.wall_ms);
            self.append(now, vec![(id.clone(), Some(completed))], None);
        }
    }

    /// Goes on with the state before a change that failed. The coordinator tries its own changes
    /// again after a pause, and those who wait for them go on waiting: they would ask for the same.
    fn on_change_failed(&mut self, now: Now, id: &TransactionalId, is_own: bool) {
        let Some(entry) = self.ids.get_mut(id) else {
            return;
        };
        entry.is_changing = false;
        let again_ms = now.monotonic_ms + RETRY_MS;
        let Some(transaction) = &entry.committed else {
            return self.let_go_on(now, id);
        };
        let is_ongoing = transaction.state == TransactionState::Ongoing;
        if transaction.state.decision().is_some() {
            self.timers.schedule(Timer::Completion(id.clone()), again_ms);
        } else if is_ongoing && is_own {
            self.timers.schedule(Timer::Transaction(id.clone()), again_ms);
        } else {
            // Its time may have come during the change.
            if let Some(deadline_ms) = transaction.deadline_ms(now).filter(|_| is_ongoing) {
                let timer = Timer::Transaction(id.clone());
                self.timers.schedule_if_absent(timer, deadline_ms.max(again_ms));
            }
            self.let_go_on(now, id);
        }
    }

    /// Tells those that the replicas did not take their records in time. The records may yet be
    /// committed, and count then.
    fn expire_commits(&mut self, now: Now) {
        let mut over = Vec::new();
        let mut next_ms = None;
        let first = self.last_expired_append.map_or(Bound::Unbounded, Bound::Excluded);
        // Deadlines grow in the order of the appends.
        for (id, pending) in self.pending.range_mut((first, Bound::Unbounded)) {
            if let Some((.., deadline_ms)) = pending.waiter
                && deadline_ms > now.monotonic_ms
            {
                next_ms = Some(deadline_ms);
                break;
            }
            over.extend(pending.waiter.take().map(|(waiter, ..)| waiter));
            self.last_expired_append = Some(*id);
        }
        if let Some(next_ms) = next_ms {
            self.timers.schedule(Timer::Commits, next_ms);
        }
        for waiter in over {
            self.answer(waiter, Err(ErrorCode::COORDINATOR_NOT_AVAILABLE.into()));
        }
    }

    fn answer(&mut self, waiter: WaiterId, answer: Answer) {
        self.effects.answered.push(Answered { waiter, answer });
    }

    fn take_effects(&mut self) -> TransactionEffects {
        std::mem::take(&mut self.effects)
    }
}

impl Entry {
    /// The committed state, unless a change of it is under way.
    pub(super) fn unchanging(&self) -> Option<&Transaction> {
        self.committed.as_ref().filter(|_| !self.is_changing)
    }

    /// Whether the producer's transaction is decided and lacks markers. Those of earlier ones may
    /// come late (KAFKA-16352).
    fn awaits_marker_of(&self, producer: Producer) -> bool {
        self.unchanging().is_some_and(|transaction| {
            let is_same = transaction.producer == producer;
            mutant!(markers_count_for_every_epoch: is_same = true);
            is_same && transaction.state.decision().is_some()
        })
    }

    fn is_unused(&self) -> bool {
        self.committed.is_none() && !self.is_changing && self.waiting.is_empty()
    }
}

impl Transaction {
    /// The end of the transaction's time, on the monotonic clock; none if an external coordinator
    /// decides it (KIP-939).
    fn deadline_ms(&self, now: Now) -> Option<u64> {
        let timeout_ms = u64::try_from(self.timeout_ms).unwrap_or(0);
        // Another node's clock may have set the start.
        let passed_ms = u64::try_from(now.wall_ms.saturating_sub(self.started_ms)).unwrap_or(0);
        let left_ms = timeout_ms.saturating_sub(passed_ms);
        (self.timeout_ms != i32::MAX).then(|| now.monotonic_ms.saturating_add(left_ms))
    }
}

/// The error for a client whose record was not written.
const fn error_of_append(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::NOT_ENOUGH_REPLICAS
        | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
        | ErrorCode::REQUEST_TIMED_OUT => ErrorCode::COORDINATOR_NOT_AVAILABLE,
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::KAFKA_STORAGE_ERROR => {
            ErrorCode::NOT_COORDINATOR
        }
        ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE => {
            ErrorCode::UNKNOWN_SERVER_ERROR
        }
        other => other,
    }
}
