//! The share partitions that this broker leads: the core of each behind a lock, and its waiters.
//!
//! Not the job of this file: reading the log (`reading`), and the share coordinator (`loading`,
//! `storing`).
//!
//! Invariants:
//! - A share partition serves one leader epoch. Once it has ended, a new one loads the state again.
//! - A task runs while the core has deadlines or unstored changes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use config::ShareGroupSettings;
use coordinator::GroupId;
use coordinator::share_state::SharePartitionKey;
use net::SpawnOnRuntime;
use protocol::ids::LeaderEpoch;
use protocol::sync::lock;
use protocol::topic::TopicPartition;
use protocol::{ErrorCode, Uuid};
use replica::share::{
    Acknowledgement, AcknowledgementError, Blocker, FailingRecords, SharePartition, ShareSettings,
    WriteId,
};
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot};

use super::dead_letters::DeadLetterTopics;
use super::dropped::UnloggedDrops;
use super::gauges::{FetchLockCounters, ShareCounters};
use super::loading::Predecessor;
use super::rereading::StoredMark;
use super::state_client::StateClient;
use context::environment::Environment;
use context::findings::RaisedFinding;
use partitions::{LocalPartition, RecordsListener};

/// The share partitions in memory.
pub(super) struct SharePartitions {
    pub(super) environment: Environment,
    pub(super) client: Arc<StateClient>,
    pub(super) dead_letter_topics: DeadLetterTopics,
    pub(super) counters: ShareCounters,
    runtime: Handle,
    table: Mutex<BTreeMap<SharePartitionKey, Weak<LedShare>>>,
}

/// One share partition.
pub struct LedShare {
    pub(super) key: SharePartitionKey,
    pub(super) name: TopicPartition,
    pub(super) leader_epoch: LeaderEpoch,
    /// Weak, because an abandoned session must not keep a deleted partition alive.
    pub(super) partition: Weak<LocalPartition>,
    pub(super) owner: Arc<SharePartitions>,
    /// Held from choosing an offset to acquiring its records, so that fetches do not read the same.
    pub(super) fetch_lock: tokio::sync::Mutex<()>,
    pub(super) fetch_lock_counters: FetchLockCounters,
    /// Wakes the task.
    pub(super) changed: Notify,
    state: Mutex<State>,
}

pub(super) struct State {
    pub(super) life: Life,
    /// As of the latest request.
    pub(super) settings: ShareSettings,
    pub(super) has_task: bool,
    /// Whether the task has to read the stored state again before its next write.
    pub(super) is_reread_due: bool,
    pub(super) is_writing_dead_letters: bool,
    pub(super) unlogged_drops: UnloggedDrops,
    pub(super) blocker: Option<(Blocker, RaisedFinding)>,
    pub(super) failing: Option<(FailingRecords, RaisedFinding)>,
    /// The reason why the last attempt to write dead letters has failed for good, if it has.
    pub(super) letter_refusal: Option<String>,
    /// Acknowledgements and deliveries that wait for a write, in the order of the writes.
    pub(super) unstored: VecDeque<(WriteId, oneshot::Sender<Result<(), ErrorCode>>)>,
    /// One for each session that fetches this partition, and for some that have ended.
    watchers: Vec<Watcher>,
}

struct Watcher {
    listener: Weak<RecordsListener>,
    /// The place of this partition in the session.
    place: usize,
    /// Whether it was notified since its last attempt.
    is_notified: bool,
}

/// Completes when a write is stored.
pub(super) type Stored = oneshot::Receiver<Result<(), ErrorCode>>;

pub(super) enum Life {
    Loading,
    Active {
        core: SharePartition,
        stored: StoredMark,
    },
    /// With the error for fetches; none if they can continue with a new share partition.
    Ended(Option<ErrorCode>),
}

/// The reason why acknowledgements have failed.
#[derive(Debug, Clone, Copy)]
pub enum AcknowledgeFailure {
    Refused(AcknowledgementError),
    Failed(ErrorCode),
}

impl SharePartitions {
    pub(super) fn new(
        environment: &Environment,
        client: &Arc<StateClient>,
        dead_letter_topics: DeadLetterTopics,
    ) -> Arc<Self> {
        Arc::new(Self {
            environment: environment.clone(),
            client: Arc::clone(client),
            dead_letter_topics,
            counters: ShareCounters::default(),
            runtime: Handle::current(),
            table: Mutex::default(),
        })
    }

    pub(super) fn all(&self) -> Vec<Arc<LedShare>> {
        lock(&self.table).values().filter_map(Weak::upgrade).collect()
    }

    pub(super) fn get(&self, key: &SharePartitionKey) -> Option<Arc<LedShare>> {
        lock(&self.table).get(key)?.upgrade()
    }

    pub(super) fn of_group(&self, group: &GroupId) -> Vec<Arc<LedShare>> {
        let first = SharePartitionKey { group: group.clone(), topic_id: Uuid::ZERO, partition: 0 };
        let table = lock(&self.table);
        let of_group = table.range(first..).take_while(|(key, _)| key.group == *group);
        of_group.filter_map(|(_, share)| share.upgrade()).collect()
    }

    /// Returns the share partition, and begins to load it if necessary.
    ///
    /// For a session that `is_joining`, the stored state is read again: the group may have been
    /// reset or deleted while a former member's session or a backoff kept the partition in memory.
    pub(super) fn open(
        self: &Arc<Self>,
        key: SharePartitionKey,
        partition: &Arc<LocalPartition>,
        settings: &ShareGroupSettings,
        is_joining: bool,
    ) -> Result<Arc<LedShare>, ErrorCode> {
        let leader_epoch = partition.leader_epoch();
        if !partition.leads_in(leader_epoch) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let mut table = lock(&self.table);
        let present = table.get(&key).and_then(Weak::upgrade);
        let predecessor =
            present.as_ref().and_then(|it| it.as_predecessor(leader_epoch)).unwrap_or_default();
        if let Some(present) = present.as_ref().filter(|it| it.keep_or_end(partition)) {
            if is_joining {
                present.reread_soon();
            }
            return Ok(Arc::clone(present));
        }
        let share = Arc::new(LedShare {
            key: key.clone(),
            name: partition.topic_partition().clone(),
            leader_epoch,
            partition: Arc::downgrade(partition),
            owner: Arc::clone(self),
            fetch_lock: tokio::sync::Mutex::new(()),
            fetch_lock_counters: FetchLockCounters::default(),
            changed: Notify::new(),
            state: Mutex::new(State {
                life: Life::Loading,
                settings: core_settings(settings),
                has_task: false,
                is_reread_due: false,
                is_writing_dead_letters: false,
                unlogged_drops: UnloggedDrops::default(),
                blocker: None,
                failing: None,
                letter_refusal: None,
                unstored: VecDeque::new(),
                watchers: Vec::new(),
            }),
        });
        table.insert(key, Arc::downgrade(&share));
        // Dropping the last reference to `present` locks the table.
        drop(table);
        self.runtime.spawn_boxed(Arc::clone(&share).load(settings.offset_reset, predecessor));
        Ok(share)
    }
}

impl LedShare {
    /// Applies acknowledgements now; the future completes when they are stored.
    pub fn acknowledge(
        self: &Arc<Self>,
        settings: &ShareGroupSettings,
        member: &Arc<str>,
        acknowledgements: &[Acknowledgement],
    ) -> Result<Option<Stored>, AcknowledgeFailure> {
        let now_ms = self.owner.environment.clock.monotonic_ms();
        let mut state = self.lock();
        state.settings = core_settings(settings);
        let write = self.change(&mut state, |core, settings| {
            core.acknowledge(settings, now_ms, member, acknowledgements)
        });
        // The locks belonged to an earlier share partition.
        let write = write.ok_or(AcknowledgeFailure::Failed(ErrorCode::INVALID_RECORD_STATE))?;
        let write = write.map_err(AcknowledgeFailure::Refused)?;
        self.owner.counters.count_acknowledgements(acknowledgements);
        Ok(write.map(|write| state.await_write(write)))
    }

    pub(super) fn release_member(self: &Arc<Self>, member: &str) {
        let now_ms = self.owner.environment.clock.monotonic_ms();
        self.change(&mut self.lock(), |core, settings| {
            core.release_member(settings, now_ms, member);
        });
    }

    /// Changes the core, if it is active, and has the task store the change and watch the locks.
    pub(super) fn change<T>(
        self: &Arc<Self>,
        state: &mut State,
        change: impl FnOnce(&mut SharePartition, &ShareSettings) -> T,
    ) -> Option<T> {
        let Life::Active { core, .. } = &mut state.life else {
            return None;
        };
        let result = change(core, &state.settings);
        if state.has_task {
            self.changed.notify_one();
        } else if !core.is_idle() || state.is_reread_due {
            state.has_task = true;
            self.owner.runtime.spawn_boxed(Arc::clone(self).store_changes());
        }
        Some(result)
    }

    /// Whether it has not ended, and the broker still leads this replica in its epoch.
    pub fn serves(&self, partition: &LocalPartition) -> bool {
        self.is_led_in(partition) && !matches!(self.lock().life, Life::Ended(_))
    }

    pub(super) fn has_locks_of(&self, member: &str) -> bool {
        matches!(&self.lock().life, Life::Active { core, .. } if core.has_locks_of(member))
    }

    pub(super) fn is_led_in(&self, partition: &LocalPartition) -> bool {
        std::ptr::eq(self.partition.as_ptr(), partition) && partition.leads_in(self.leader_epoch)
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    fn as_predecessor(&self, leader_epoch: LeaderEpoch) -> Option<Predecessor> {
        let Life::Active { core, .. } = &self.lock().life else {
            return None;
        };
        Some(Predecessor { totals: core.totals, has_same_epoch: self.leader_epoch == leader_epoch })
    }

    /// Returns whether it can be used; otherwise it has ended.
    fn keep_or_end(&self, partition: &LocalPartition) -> bool {
        let is_led = self.is_led_in(partition);
        let mut state = self.lock();
        let is_kept = match &state.life {
            Life::Loading | Life::Active { .. } => is_led,
            Life::Ended(_) => return false,
        };
        if !is_kept {
            state.end(None);
        }
        is_kept
    }
}

impl State {
    /// Drops the core. Acknowledgements that wait may or may not have been stored.
    pub(super) fn end(&mut self, error: Option<ErrorCode>) {
        (self.life, self.blocker, self.failing) = (Life::Ended(error), None, None);
        self.fail_unstored(error.unwrap_or(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        self.notify_fetches();
    }

    pub(super) fn await_write(&mut self, write: WriteId) -> Stored {
        let (sender, stored) = oneshot::channel();
        let index = self.unstored.partition_point(|(other, _)| *other <= write);
        self.unstored.insert(index, (write, sender));
        stored
    }

    pub(super) fn fail_unstored(&mut self, error: ErrorCode) {
        for (_, sender) in self.unstored.drain(..) {
            // The client may have disconnected.
            let _ = sender.send(Err(error));
        }
    }

    /// Has the listener notified of the next change. Returns the number of sessions that watch.
    pub(super) fn watch(&mut self, listener: &Arc<RecordsListener>, place: usize) -> usize {
        let listener = Arc::downgrade(listener);
        self.watchers.retain(|it| it.listener.strong_count() > 0 && !it.listener.ptr_eq(&listener));
        self.watchers.push(Watcher { listener, place, is_notified: false });
        self.watchers.len()
    }

    pub(super) fn notify_fetches(&mut self) {
        for watcher in self.watchers.iter_mut().filter(|it| !it.is_notified) {
            watcher.is_notified = true;
            if let Some(listener) = watcher.listener.upgrade() {
                listener.notify(watcher.place);
            }
        }
    }
}

impl AcknowledgeFailure {
    pub const fn error_code(self) -> ErrorCode {
        match self {
            Self::Refused(error) => error.error_code(),
            Self::Failed(error_code) => error_code,
        }
    }

    pub fn message(self) -> Option<String> {
        match self {
            Self::Refused(error) => Some(error.to_string()),
            Self::Failed(error_code) => error_code.message().map(str::to_owned),
        }
    }
}

impl Drop for LedShare {
    fn drop(&mut self) {
        let mut table = lock(&self.owner.table);
        // A successor may have the entry.
        if table.get(&self.key).is_some_and(|entry| entry.strong_count() == 0) {
            table.remove(&self.key);
        }
    }
}

pub(super) fn core_settings(settings: &ShareGroupSettings) -> ShareSettings {
    ShareSettings {
        lock_duration_ms: settings.lock_duration_ms.unsigned_abs().into(),
        delivery_count_limit: i16::try_from(settings.delivery_count_limit).unwrap_or(i16::MAX),
        is_limit_explicit: settings.is_limit_explicit,
        window_size_max: settings.record_locks_max.into(),
        can_renew: settings.can_renew,
        release_backoff: settings.release_backoff,
        delays_first_release: settings.delays_first_release,
        has_dead_letter_topic: settings.has_dead_letter_topic,
    }
}
