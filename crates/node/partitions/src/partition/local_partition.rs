//! A partition replica on this node. The replica consists of its log, the state machine that makes
//! the replication decisions (the *core*, a `replica::Partition`), and the requests that wait on
//! it.
//!
//! A replica has two locks:
//! - The *state* lock protects the state machine and the waiters. It is never held across an await
//!   or a disk operation.
//! - The *lifecycle* lock is held in shared mode by appends and reads. It is held exclusively while
//!   an assignment or a leader's response is applied and the log is changed accordingly. No caller
//!   therefore sees a state machine that is ahead of its log. Taking a partition offline changes no
//!   log, and so needs no lifecycle lock.
//!
//! This module does not handle protocol requests, and has no access to other partitions.
//!
//! Invariants:
//! - Every append as leader is reported to the state machine, as in [`LocalPartition::on_moved`],
//!   even if the request was canceled during the append.
//! - A partition whose log directory has failed never becomes a leader or a follower again.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use config::SchemaValidation;
use crossbeam_utils::atomic::AtomicCell;
use metadata::image::MetadataImage;
use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::sync::lock;
use protocol::topic::TopicPartition;
use replica::{
    AlterPartition, Candidacy, Context, Effect, LastCaughtUp, LogIntegrity, OfflineReason,
    Partition, SlowFollower, StuckReads, WaiterId, Wake,
};
use storage::directories::{LogDirectory, PartitionLog, TopicIdPartition};
use storage::log::{Log, LogError};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tracing::warn;

use context::telemetry::TopicMetrics;

use super::awaited_flushes::SyncState;
use super::in_doubt::AppendsInDoubt;
use super::log_effects::LogEffect;
use super::produce_window::{ProduceWindow, Unreplicated};
use super::read_errors::ReadErrors;
use super::resumption::Resumption;
use super::saved_records::SavedRecordsWatch;
use super::shared::{IsrProposal, LogAdapter, PartitionParts, PartitionsShared};
use super::wait::RecordsListener;
use crate::replica_metadata::BrokersOf;
use net::bulk::Volume;

/// The time without a fetch after which a follower counts as silent. A healthy follower fetches
/// more often than this.
const SILENCE_MS: u64 = 2_000;

/// The local replica of a partition.
pub struct LocalPartition {
    id: TopicIdPartition,
    pub(super) shared: Arc<PartitionsShared>,
    pub(super) partition_log: Arc<PartitionLog>,
    metrics: Arc<TopicMetrics>,
    pub(super) read_errors: Arc<ReadErrors>,
    pub(super) window: ProduceWindow,
    /// The recent large fetch responses for this replica while it follows a leader.
    pub(super) fetched_volume: Volume,
    pub(super) min_insync_replicas: AtomicUsize,
    schema_validation: AtomicCell<SchemaValidation>,
    /// True if other brokers also have replicas of this partition.
    pub(super) has_others: AtomicBool,
    /// True if this replica follows a leader but had no fetch to send, for example because its log
    /// was being changed or flushed. The fetcher must be notified when the change or flush
    /// completes.
    pub(super) is_fetch_deferred: AtomicBool,
    /// True while a move to another log directory is in its last step, in which the copy replaces
    /// the log. Appends wait for that step.
    pub(super) is_exchanging: AtomicBool,
    /// True if a write to this log has failed for lack of space since the disk became full. The
    /// flag is set only for a log that may use the disk's reserved space.
    pub(super) lacks_space: AtomicBool,
    pub(super) syncs: SyncState,
    pub(super) saved_records: SavedRecordsWatch,
    pub(super) lifecycle: tokio::sync::RwLock<()>,
    state: Mutex<State>,
}

/// The mutable state of a partition, which the state lock protects.
pub(super) struct State {
    pub(super) core: Partition,
    pub(super) waiting: BTreeMap<WaiterId, Waiter>,
    pub(super) unreplicated: Unreplicated,
    pub(super) in_doubt: AppendsInDoubt,
    /// The ids of the waiters that are parked (idle) follower fetches. The list may still include
    /// waiters that have been woken.
    pub(super) parked_followers: Vec<WaiterId>,
    /// The monotonic time at which the deadline task will check this partition. The time may be
    /// earlier than the state machine's next deadline, but never later.
    scheduled_ms: Option<u64>,
    /// An ISR change that the state machine has proposed, and that is not yet queued for the
    /// controller.
    proposed: Option<AlterPartition>,
    /// The latest time at which this node is known to have still been the leader, as confirmed by
    /// follower fetches or a controller heartbeat after a process pause.
    confirmed_at: Option<Instant>,
    /// True if a follower has just become slow, and the task that warns the operator has not been
    /// notified yet.
    has_new_slow_follower: bool,
    /// True if the state machine has asked for an fsync that is not yet requested.
    needs_sync: bool,
    /// A long wait for a follower that is not yet recorded in the broker's paces.
    long_wait: Option<replica::LongWait>,
    pub(super) candidacy: Candidacy,
    pub(super) absence: LastCaughtUp,
    pub(super) stuck_reads: StuckReads,
    /// The base offsets of the damaged segments for which repair attempts have found no intact
    /// copy.
    pub(super) beyond_repair: BTreeSet<Offset>,
    pub(super) resumption: Resumption,
}

/// A request that waits until the partition's state machine reports that a condition is met.
pub(super) enum Waiter {
    /// A Produce or DeleteRecords request that waits for its acknowledgment.
    Ack(oneshot::Sender<Result<(), ErrorCode>>),
    /// A fetch that waits for records. `place` identifies this partition within the fetch, so that
    /// the fetch knows which partition to read again.
    Records { listener: Arc<RecordsListener>, place: usize },
}

impl LocalPartition {
    /// Creates a replica that is neither a leader nor a follower yet.
    pub(crate) fn new(
        id: TopicIdPartition,
        shared: Arc<PartitionsShared>,
        partition_log: Arc<PartitionLog>,
        integrity: LogIntegrity,
    ) -> Self {
        let local = shared.parts.settings.local;
        let high_watermark = partition_log.checkpointed_high_watermark();
        let topic = partition_log.topic_partition().topic.as_str();
        let metrics = shared.parts.telemetry.topics().handle(topic);
        Self {
            id,
            window: ProduceWindow::new(shared.parts.settings.replica_fetch_bytes_max),
            fetched_volume: Volume::default(),
            read_errors: ReadErrors::new(&shared, &partition_log),
            shared,
            partition_log,
            metrics,
            min_insync_replicas: AtomicUsize::new(1),
            schema_validation: AtomicCell::default(),
            has_others: AtomicBool::new(false),
            is_fetch_deferred: AtomicBool::new(false),
            is_exchanging: AtomicBool::new(false),
            lacks_space: AtomicBool::new(false),
            syncs: SyncState::default(),
            saved_records: SavedRecordsWatch::default(),
            lifecycle: tokio::sync::RwLock::new(()),
            state: Mutex::new(State {
                core: Partition::new(local, high_watermark),
                waiting: BTreeMap::new(),
                unreplicated: Unreplicated::new(),
                in_doubt: AppendsInDoubt::new(),
                parked_followers: Vec::new(),
                scheduled_ms: None,
                proposed: None,
                confirmed_at: None,
                has_new_slow_follower: false,
                needs_sync: false,
                long_wait: None,
                candidacy: Candidacy::new(integrity),
                absence: LastCaughtUp::default(),
                stuck_reads: StuckReads::default(),
                beyond_repair: BTreeSet::new(),
                resumption: Resumption::default(),
            }),
        }
    }

    /// Returns the topic id and the partition index.
    pub const fn id(&self) -> TopicIdPartition {
        self.id
    }

    /// Returns the topic name and the partition index.
    pub fn topic_partition(&self) -> &TopicPartition {
        self.partition_log.topic_partition()
    }

    /// Returns the metrics of this partition's topic.
    pub fn metrics(&self) -> &TopicMetrics {
        &self.metrics
    }

    /// Returns the topic's rules for validating appended records against schemas.
    pub fn schema_validation(&self) -> SchemaValidation {
        self.schema_validation.load()
    }

    pub(crate) fn set_schema_validation(&self, rules: SchemaValidation) {
        self.schema_validation.store(rules);
    }

    /// Returns the log together with its location in a log directory.
    pub(crate) const fn partition_log(&self) -> &Arc<PartitionLog> {
        &self.partition_log
    }

    /// Returns the node-wide settings and services.
    pub(crate) fn parts(&self) -> &PartitionParts {
        &self.shared.parts
    }

    pub fn log(&self) -> &Log {
        self.partition_log.log()
    }

    /// Returns the log directory that currently holds this partition's log.
    pub fn log_directory(&self) -> Arc<LogDirectory> {
        self.partition_log.directory()
    }

    /// Returns this replica's high watermark, the offset below which records are known to be
    /// committed.
    pub fn high_watermark(&self) -> Offset {
        self.lock().core.high_watermark()
    }

    /// Returns the latest leader epoch that this node has seen for the partition.
    pub fn leader_epoch(&self) -> LeaderEpoch {
        self.lock().core.leader_epoch()
    }

    /// Returns true if this node considers itself the partition's leader.
    pub fn is_leader(&self) -> bool {
        self.lock().core.is_leader()
    }

    /// Returns true if this node is the leader, the ISR has other members, and none of those
    /// members has fetched in the last two seconds.
    pub fn is_deserted(&self) -> bool {
        self.with_core(|state, context| {
            let then_ms = context.now.monotonic_ms.checked_sub(SILENCE_MS);
            then_ms.is_some_and(|then_ms| state.core.is_deserted_since(then_ms))
        })
    }

    /// Returns true if this node is the leader, and enough followers have fetched after the
    /// monotonic time `then_ms` to prove that no other leader had committed records by then. No
    /// fetch is needed if no other replica could have been elected.
    pub fn is_confirmed_after(&self, then_ms: u64) -> bool {
        self.with_core(|state, context| state.core.is_confirmed_after(context, then_ms))
    }

    /// Returns the latest time that was passed to [`Self::note_confirmed`].
    pub fn confirmed_at(&self) -> Option<Instant> {
        self.lock().confirmed_at
    }

    /// Records that this node was still the leader at the time `at`, so that later requests need
    /// not wait for another confirmation.
    pub fn note_confirmed(&self, at: Instant) {
        let confirmed_at = &mut self.lock().confirmed_at;
        *confirmed_at = (*confirmed_at).max(Some(at));
    }

    /// Returns the followers that have delayed producers for a long time, and are still fetching
    /// without having caught up. The list is empty if this node is not the leader.
    pub(crate) fn slow_followers(&self) -> Vec<SlowFollower> {
        self.with_core(|state, context| state.core.slow_followers(context))
    }

    /// Sets `min.insync.replicas`. The new value takes effect at the next call of the state
    /// machine.
    pub(crate) fn set_min_insync_replicas(&self, count: i32) {
        let count = usize::try_from(count).unwrap_or(1);
        self.min_insync_replicas.store(count, Ordering::Relaxed);
    }

    /// Notifies the state machine that its inputs may have changed, such as the log's start or end
    /// offset or the state of a broker.
    pub(crate) fn on_moved(&self) {
        self.with_core(State::on_moved);
    }

    #[cfg(test)]
    pub(crate) fn next_deadline_ms(&self) -> Option<u64> {
        self.with_core(|state, context| state.core.next_deadline_ms(context))
    }

    /// Runs the state machine's timed work that is due, such as expiring waiters and shrinking the
    /// ISR.
    pub(crate) fn on_deadline(&self) {
        self.lock().scheduled_ms = None;
        // Skip the work if the lifecycle lock is held exclusively. The lock's holder reschedules
        // this partition afterward.
        if let Ok(_lifecycle) = self.lifecycle.try_read() {
            self.with_core(|state, context| {
                let effects = state.core.on_deadline(context);
                state.answer(effects);
            });
        }
    }

    /// Ends this replica's role as leader or follower, and fails the requests that wait on the
    /// replica.
    pub(crate) fn take_offline(&self, reason: OfflineReason) {
        self.end_role(|core| core.take_offline(reason));
        self.lock().in_doubt.clear();
    }

    /// Calls `end`, which ends the replica's role as leader or follower, and executes the resulting
    /// effects. None of those effects changes the log.
    pub(super) fn end_role(&self, end: impl FnOnce(&mut Partition) -> Vec<Effect>) {
        let mut state = self.lock();
        let effects = end(&mut state.core);
        let left = state.carry_out(effects);
        drop(state);
        if left.contains(&LogEffect::TellFetchers) {
            self.tell_fetchers();
        }
    }

    /// Reacts to a failed log operation, and returns the error code for the client. Queues damaged
    /// records for verification, and takes the partition offline if its log directory has failed.
    /// If a log that may use the disk's reserved space has run out of space, reevaluates whether
    /// the replica may lead.
    pub(super) fn on_log_error(&self, error: &LogError) -> ErrorCode {
        if let LogError::Corrupt { source, .. } = error {
            warn!("{error}: {source}");
        }
        if let Some(place) = error.damaged_place() {
            self.suspect_damage(place);
        }
        if error.is_disk_full()
            && self.may_use_reserve()
            && !self.lacks_space.swap(true, Ordering::Relaxed)
        {
            self.review_candidacy();
        }
        if self.is_directory_offline() {
            self.take_offline(OfflineReason::LogDirectoryFailed);
        }
        error.error_code()
    }

    pub(crate) fn is_directory_offline(&self) -> bool {
        !self.partition_log.directory().is_online()
    }

    /// Runs `act` on the locked state, with a context built from the currently published metadata.
    pub(super) fn with_core<T>(&self, act: impl FnOnce(&mut State, &Context<'_>) -> T) -> T {
        let published = self.shared.parts.metadata.current();
        self.with_core_under(&published.image, act)
    }

    /// Runs `act` on the locked state, with a context built from `image`. Then queues any ISR
    /// proposal or fsync, and schedules the state machine's next deadline.
    pub(super) fn with_core_under<T>(
        &self,
        image: &MetadataImage,
        act: impl FnOnce(&mut State, &Context<'_>) -> T,
    ) -> T {
        let parts = &self.shared.parts;
        let mut state = self.lock();
        state.note_session_fetches();
        let successors = state.candidacy.successors().to_vec();
        let context = Context {
            successors: &successors,
            now: parts.environment.clock.now(),
            log: &LogAdapter { log: self.log(), syncs: &self.syncs },
            brokers: &self.shared.peers.view(BrokersOf(image)),
            local_broker_epoch: self.shared.local_broker_epoch(),
            replica_lag_time_max_ms: parts.settings.replica_lag_time_max_ms,
            min_insync_replicas: self.min_insync_replicas.load(Ordering::Relaxed),
        };
        let high_watermark = state.core.high_watermark();
        let outcome = act(&mut state, &context);
        state.resolve_appends_in_doubt(&context);
        if state.core.high_watermark() != high_watermark {
            parts.logs.note_high_watermark_change();
        }
        if let Some(change) = state.proposed.take() {
            let proposal = IsrProposal { partition: self.id, change };
            self.shared.isr_proposals.add(proposal);
        }
        if std::mem::take(&mut state.has_new_slow_follower) {
            self.shared.with_slow_followers.add(self.id);
        }
        if std::mem::take(&mut state.needs_sync) {
            self.request_sync();
        }
        if let Some(wait) = state.long_wait.take() {
            self.shared.peers.record(wait, context.now.monotonic_ms);
        }
        self.schedule(&mut state, &context);
        outcome
    }

    fn schedule(&self, state: &mut State, context: &Context<'_>) {
        let Some(deadline_ms) = state.core.next_deadline_ms(context) else {
            return;
        };
        // The state machine has just run, so schedule an overdue deadline 1 ms from now instead of
        // immediately.
        let deadline_ms = deadline_ms.max(context.now.monotonic_ms + 1);
        let scheduled_ms = state.scheduled_ms;
        if scheduled_ms.is_none_or(|scheduled_ms| deadline_ms < scheduled_ms) {
            let deadlines = &self.shared.deadlines;
            deadlines.schedule(self.id, scheduled_ms, deadline_ms);
            state.scheduled_ms = Some(deadline_ms);
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

impl State {
    /// Notifies the state machine that its inputs may have changed, such as the log's start or end
    /// offset, and executes the resulting effects.
    pub(super) fn on_moved(&mut self, context: &Context<'_>) {
        let effects = self.core.on_moved(context);
        self.answer(effects);
    }

    /// Executes effects that do not involve the log or the fetchers, such as waking waiters. Panics
    /// on any other effect, because only assignments and appends may change a leader's log.
    pub(super) fn answer(&mut self, effects: Vec<Effect>) {
        let left = self.carry_out(effects);
        assert!(left.is_empty(), "a leader's log is changed by assignments and appends: {left:?}");
    }

    /// Executes the effects that can complete immediately. Returns the remaining effects, which
    /// change the log or direct the fetcher, for the caller to execute in order.
    pub(super) fn carry_out(&mut self, effects: Vec<Effect>) -> Vec<LogEffect> {
        self.release_room();
        let mut left = Vec::new();
        for effect in effects {
            match effect {
                Effect::Wake(id, wake) => self.wake(id, wake),
                Effect::SyncRecords => self.needs_sync = true,
                Effect::AlterPartition(change) => self.proposed = Some(change),
                Effect::FollowerIsSlow(_) => self.has_new_slow_follower = true,
                Effect::FollowerIsLate(wait) => self.long_wait = Some(wait),
                // No action is needed. The state machine emits separate `Wake` effects for the
                // waiters, and all other code reads the high watermark on demand.
                Effect::HighWatermarkMoved(_) => {}
                Effect::AssignEpochStart { epoch, .. } => {
                    left.push(LogEffect::AssignEpochStart(epoch));
                }
                Effect::Truncate { to, saving, .. } => {
                    left.push(LogEffect::TruncateTo { to, saving })
                }
                Effect::TruncateAndDiscard(to) => left.push(LogEffect::TruncateAndDiscard(to)),
                Effect::TruncateFullyAndStartAt(offset) => {
                    left.push(LogEffect::TruncateFullyAndStartAt(offset));
                }
                Effect::AdvanceLogStart(offset) => left.push(LogEffect::AdvanceLogStart(offset)),
                Effect::AppendFetched => left.push(LogEffect::AppendFetched),
                Effect::FetchFrom { .. } | Effect::StopFetching => {
                    left.push(LogEffect::TellFetchers);
                }
                Effect::AskLeaderOffsets { epoch, .. } => {
                    left.push(LogEffect::AskLeaderOffsets(epoch));
                }
                Effect::ReadTier { leader, epoch } => left.push(LogEffect::ReadTier(leader, epoch)),
                Effect::BackOff => left.push(LogEffect::BackOff),
            }
        }
        left
    }

    fn wake(&mut self, id: WaiterId, wake: Wake) {
        match self.waiting.remove(&id) {
            Some(Waiter::Ack(answer)) => {
                let outcome = match wake {
                    Wake::Satisfied => Ok(()),
                    Wake::Expired => Err(ErrorCode::REQUEST_TIMED_OUT),
                    Wake::Failed(error) => Err(error),
                };
                // The send fails if the request has stopped waiting, which is harmless.
                let _ = answer.send(outcome);
            }
            Some(Waiter::Records { listener, place }) => listener.notify(place),
            None => {}
        }
    }
}

impl fmt::Debug for LocalPartition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = self.lock();
        formatter
            .debug_struct("LocalPartition")
            .field("name", self.topic_partition())
            .field("core", &state.core)
            .finish_non_exhaustive()
    }
}
