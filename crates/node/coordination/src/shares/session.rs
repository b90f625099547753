//! Share sessions: the partitions that a member fetches from this broker, and the order of its
//! requests.
//!
//! Invariants:
//! - A member has one session. A new one takes over the locks of the session that it replaces.
//! - A session ends with its last request or its connection, and releases the member's records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use config::ShareGroupSettings;
use coordinator::GroupId;
use coordinator::share_state::SharePartitionKey;
use protocol::sync::lock;
use protocol::{Collect, ErrorCode};
use storage::directories::TopicIdPartition;

use super::gauges::FetchCounters;
use super::partition::{LedShare, SharePartitions};
use super::watchlist::Watchlist;
use partitions::LocalPartition;

/// The epoch of the request that opens a session.
pub const INITIAL_EPOCH: i32 = 0;
/// The epoch of the request that closes it.
pub const FINAL_EPOCH: i32 = -1;

/// A session that has not fetched for this time may have left its group and rejoined, so its
/// share partitions read their stored state again.
const ABSENCE_MS: u64 = 5_000;

pub struct Sessions {
    count_max: usize,
    pub(super) partitions: Arc<SharePartitions>,
    table: Mutex<BTreeMap<SessionKey, Arc<Session>>>,
}

/// The group and the member id.
type SessionKey = (GroupId, Arc<str>);

pub struct Session {
    group: GroupId,
    pub member: Arc<str>,
    pub counters: Arc<FetchCounters>,
    partitions: Arc<SharePartitions>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// None once the session has ended.
    next_epoch: Option<i32>,
    fetch_count: usize,
    /// The end of the last fetch, on the monotonic clock.
    fetched_ms: Option<u64>,
    /// The time until which the client's quota lets it acquire nothing, on the same clock.
    throttled_until_ms: u64,
    fetched: BTreeSet<TopicIdPartition>,
    /// Counts the changes of `fetched`.
    revision: u64,
    /// None during a fetch.
    watchlist: Option<Watchlist>,
    /// The share partitions that it fetches, or still has locks in.
    held: BTreeMap<TopicIdPartition, Arc<LedShare>>,
}

/// Closes a session when it is dropped.
pub struct SessionGuard {
    sessions: Arc<Sessions>,
    pub session: Arc<Session>,
}

impl Sessions {
    pub(super) fn new(count_max: usize, partitions: Arc<SharePartitions>) -> Arc<Self> {
        Arc::new(Self { count_max, partitions, table: Mutex::default() })
    }

    /// The number of sessions, and of the partitions that they fetch.
    pub(super) fn counts(&self) -> (usize, usize) {
        let table = lock(&self.table);
        (table.len(), table.values().map(|session| lock(&session.state).fetched.len()).sum())
    }

    /// The counters of each group that has a session.
    pub(super) fn fetch_counters(&self) -> BTreeMap<GroupId, Arc<FetchCounters>> {
        lock(&self.table)
            .values()
            .map(|it| (it.group.clone(), Arc::clone(&it.counters)))
            .collect_map()
    }

    /// # Errors
    /// When the broker has too many sessions.
    pub fn open(self: &Arc<Self>, group: &str, member: &str) -> Result<SessionGuard, ErrorCode> {
        let key = (GroupId::from(group), Arc::from(member));
        let mut table = lock(&self.table);
        let held = match table.get(&key) {
            Some(replaced) => std::mem::take(&mut *lock(&replaced.state)).held,
            None if table.len() < self.count_max => BTreeMap::new(),
            None => return Err(ErrorCode::SHARE_SESSION_LIMIT_REACHED),
        };
        let first = table.range((key.0.clone(), Arc::from(""))..).next();
        let sibling = first.map(|(_, session)| session).filter(|it| it.group == key.0);
        let session = Arc::new(Session {
            counters: sibling.map_or_else(Arc::default, |it| Arc::clone(&it.counters)),
            group: key.0.clone(),
            member: Arc::clone(&key.1),
            partitions: Arc::clone(&self.partitions),
            state: Mutex::new(State { next_epoch: Some(1), held, ..State::default() }),
        });
        table.insert(key, Arc::clone(&session));
        Ok(SessionGuard { sessions: Arc::clone(self), session })
    }

    /// Returns the session of a request with this epoch, and expects the next epoch from then on.
    ///
    /// # Errors
    /// When there is no session, or it expects another epoch.
    pub fn resume(&self, group: &str, member: &str, epoch: i32) -> Result<Arc<Session>, ErrorCode> {
        let session = lock(&self.table).get(&(group.into(), member.into())).cloned();
        let session = session.ok_or(ErrorCode::SHARE_SESSION_NOT_FOUND)?;
        if epoch != FINAL_EPOCH {
            let mut state = lock(&session.state);
            if state.next_epoch != Some(epoch) {
                return Err(ErrorCode::INVALID_SHARE_SESSION_EPOCH);
            }
            state.next_epoch = Some(epoch.checked_add(1).unwrap_or(1));
        }
        Ok(session)
    }

    /// Ends a session, unless it has ended, and releases the records of its member.
    pub fn close(&self, session: &Session) {
        // Held to the end, so that the locks of a successor are not released.
        let mut table = lock(&self.table);
        let state = std::mem::take(&mut *lock(&session.state));
        if state.next_epoch.is_some() {
            table.remove(&(session.group.clone(), Arc::clone(&session.member)));
            state.held.values().for_each(|share| share.release_member(&session.member));
        }
    }
}

impl Session {
    /// Adds and removes partitions, and lends a fetch all that the session has then.
    pub fn begin_fetch(
        &self,
        added: impl Iterator<Item = TopicIdPartition>,
        forgotten: impl Iterator<Item = TopicIdPartition>,
        settings: &ShareGroupSettings,
    ) -> Watchlist {
        let State { fetch_count, fetched_ms, fetched, revision, watchlist, held, .. } =
            &mut *lock(&self.state);
        let mut has_changed = false;
        added.for_each(|id| has_changed |= fetched.insert(id));
        forgotten.for_each(|id| has_changed |= fetched.remove(&id));
        if has_changed || held.len() != fetched.len() {
            held.retain(|id, share| fetched.contains(id) || share.has_locks_of(&self.member));
        }
        *revision += u64::from(has_changed);
        let is_back = fetched_ms.is_none_or(|ms| self.now_ms() > ms + ABSENCE_MS);
        let is_current =
            |it: &Watchlist| !is_back && it.settings == *settings && it.revision == *revision;
        let mut watchlist = watchlist.take().filter(is_current).unwrap_or_else(|| {
            Watchlist::new(fetched.iter().copied().collect(), *revision, settings)
        });
        (watchlist.turn, watchlist.is_back) = (*fetch_count, is_back);
        *fetch_count += 1;
        watchlist
    }

    pub fn end_fetch(&self, watchlist: Watchlist) {
        let mut state = lock(&self.state);
        state.fetched_ms = Some(self.now_ms());
        state.watchlist = state.next_epoch.and(Some(watchlist));
    }

    /// The share partition to fetch from, which the session holds from now on.
    ///
    /// # Errors
    /// When this broker is not the leader.
    pub fn hold(
        &self,
        partition: &Arc<LocalPartition>,
        settings: &ShareGroupSettings,
        is_back: bool,
    ) -> Result<Arc<LedShare>, ErrorCode> {
        let id @ TopicIdPartition { topic_id, partition: index } = partition.id();
        let mut state = lock(&self.state);
        let held = state.held.get(&id);
        let is_joining = held.is_none() || is_back;
        if let Some(share) = held.filter(|share| !is_joining && share.serves(partition)) {
            return Ok(Arc::clone(share));
        }
        let key = SharePartitionKey { group: self.group.clone(), topic_id, partition: index };
        let share = self.partitions.open(key, partition, settings, is_joining)?;
        state.held.insert(id, Arc::clone(&share));
        Ok(share)
    }

    /// Drops a share partition that has moved to another broker. Returns whether it was held.
    pub fn let_go(&self, id: TopicIdPartition) -> bool {
        lock(&self.state).held.remove(&id).is_some()
    }

    /// The share partition that it holds, or its successor if another session has loaded it again.
    pub fn held(&self, partition: &LocalPartition) -> Option<Arc<LedShare>> {
        let held = lock(&self.state).held.get(&partition.id()).cloned()?;
        let is_outdated = !held.serves(partition);
        is_outdated.then(|| self.partitions.get(&held.key)).flatten().or(Some(held))
    }

    /// The rest of the time that was last passed to [`Self::set_quota_wait`].
    pub fn quota_wait(&self) -> Duration {
        Duration::from_millis(lock(&self.state).throttled_until_ms.saturating_sub(self.now_ms()))
    }

    pub fn set_quota_wait(&self, wait: Duration) {
        lock(&self.state).throttled_until_ms = self.now_ms() + wait.as_millis() as u64;
    }

    pub fn is_open(&self) -> bool {
        lock(&self.state).next_epoch.is_some()
    }

    fn now_ms(&self) -> u64 {
        self.partitions.environment.clock.monotonic_ms()
    }
}

impl Drop for SessionGuard {
    fn drop(&mut self) {
        if self.session.is_open() {
            self.sessions.partitions.counters.count_eviction();
        }
        self.sessions.close(&self.session);
    }
}
