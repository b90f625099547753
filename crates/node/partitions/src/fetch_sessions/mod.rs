//! Incremental fetch sessions (KIP-227). The broker remembers which partitions a client fetches, so
//! that requests and responses list only the partitions that have changed.
//!
//! ```text
//! Epoch  The request lists       Effect on the session whose id is in the request
//! -1     all partitions          The session is closed, and no new session is created.
//! 0      all partitions          The session is closed, and a new one is created if it fits.
//! e > 0  the changed partitions  The session continues, and expects epoch e + 1 next.
//! ```
//!
//! The cost of an incremental fetch is proportional to the number of changed partitions, not to the
//! size of the session, because idle partitions are *parked*: fetches skip them until they change
//! (see `session`).
//!
//! The caller reads the records, waits, authorizes and resolves topics. The caller also passes in
//! the time, in milliseconds on the monotonic clock.
//!
//! Invariants:
//! - The number of sessions never exceeds the number of cache slots.
//! - A session's lock and the cache's lock are never held together, and nothing is awaited under
//!   either lock. A partition's lock may be taken under either lock.
//! - A partition appears at most once in a session, and at most once in a response.
//!
//! Kafka divides the slots among eight shards. Here, the cache is not sharded, so a new session can
//! evict any other session.

mod cache;
mod fetch_context;
mod partition;
mod session;
#[cfg(test)]
mod tests;

use crate::{RecordsListener, RecordsWait};
use cache::SessionCache;
use context::random::Random;
use context::read_mostly::{ReadMostly, WriteGuard};
use protocol::ErrorCode;
use protocol::ids::{BrokerEpoch, BrokerId, Offset};
use std::collections::BTreeMap;
use std::sync::Arc;

pub use cache::SessionCounts;
pub use fetch_context::{FetchContext, SessionAnswer};
pub use partition::{
    AnsweredPartition, PartitionKey, PartitionRequest, RequestedPartition, TopicKey,
};
use session::{Session, SessionState};

/// The session epoch of a request that creates a new session.
const INITIAL_EPOCH: i32 = 0;
/// The session epoch of a request that does not use a session, and closes its existing session.
const FINAL_EPOCH: i32 = -1;
/// The session id that means "no session".
const NO_SESSION: i32 = 0;

/// A callback that tries to park an idle partition, so that fetches skip the partition until it
/// changes. The arguments are the partition's index in the fetch, the session's listener, and the
/// partition's sequence number in the session, which the listener receives on a change.
pub(crate) type Park<'a> = &'a dyn Fn(usize, &Arc<RecordsListener>, usize) -> Option<RecordsWait>;

/// A broker that fetches as a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replica {
    pub id: BrokerId,
    pub epoch: BrokerEpoch,
}

/// A callback that returns true if the sender of a request is authorized to read a topic.
pub(crate) type MayRead<'a> = &'a dyn Fn(&TopicKey) -> bool;

/// All fetch sessions of this node.
#[derive(Debug)]
pub struct FetchSessions {
    cache: ReadMostly<SessionCache>,
    random: Random,
}

/// The fields of a Fetch request that concern its session and its partitions.
#[derive(Debug)]
pub struct SessionRequest {
    /// The session id, or 0 for no session.
    pub session_id: i32,
    /// The session epoch. Epoch 0 creates a session, and epoch -1 requests a fetch without a
    /// session.
    pub session_epoch: i32,
    /// The fetching follower, or `None` if the sender is a consumer or is not authorized as a
    /// replica. A follower's session has priority over a consumer's session in the cache.
    pub replica: Option<Replica>,
    /// The version of the ACLs, or `None` if ACLs are not enforced or not loaded, or if this fetch
    /// is not authorized topic by topic.
    pub acl_version: Option<Offset>,
    /// True if the request identifies topics by id, as in version 13 and later. All topic keys in
    /// the request are then ids.
    pub uses_topic_ids: bool,
    /// The partitions that the request lists.
    pub partitions: Vec<RequestedPartition>,
    /// The partitions to remove from the session.
    pub forgotten: Vec<PartitionKey>,
}

impl FetchSessions {
    /// Creates a cache for at most `slots` sessions (`max.incremental.fetch.session.cache.slots`).
    pub fn new(slots: usize, random: Random) -> Self {
        Self { cache: ReadMostly::new(SessionCache::new(slots)), random }
    }

    /// Applies a Fetch request to its session, and returns the context with the partitions to read.
    ///
    /// # Errors
    /// Fails with the top-level error code for the response if the session is unknown, or if the
    /// request's epoch or use of topic ids does not match the session.
    pub fn begin(
        &self,
        request: SessionRequest,
        now_ms: u64,
        may_read: MayRead<'_>,
    ) -> Result<FetchContext, ErrorCode> {
        if !matches!(request.session_epoch, INITIAL_EPOCH | FINAL_EPOCH) {
            return self.continue_session(request, now_ms, may_read);
        }
        if request.session_id != NO_SESSION {
            self.remove(request.session_id);
        }
        let partitions = without_duplicates(request.partitions);
        Ok(if request.session_epoch == FINAL_EPOCH {
            FetchContext::sessionless(partitions)
        } else {
            FetchContext::full(partitions, request.replica, request.uses_topic_ids)
        })
    }

    pub fn counts(&self) -> SessionCounts {
        self.cache.read().counts()
    }

    /// Applies an incremental Fetch request to its existing session. Closes the session if no
    /// partition remains.
    fn continue_session(
        &self,
        request: SessionRequest,
        now_ms: u64,
        may_read: MayRead<'_>,
    ) -> Result<FetchContext, ErrorCode> {
        let session = self.cache.read().find(request.session_id);
        let session = session.ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
        let mut state = session.lock();
        if state.epoch != request.session_epoch {
            return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
        }
        if session.uses_topic_ids != request.uses_topic_ids {
            return Err(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
        }
        state.set_sender(request.replica);
        state.reauthorize(request.acl_version, may_read);
        session.listener.note_fetch(now_ms);
        state.update(&request.partitions, &request.forgotten);
        state.unpark(session.listener.take_moved());
        let partition_count = state.partition_count();
        if partition_count == 0 {
            drop(state);
            self.remove(session.id);
            return Ok(FetchContext::sessionless(without_duplicates(request.partitions)));
        }
        state.epoch = next_epoch(state.epoch);
        let context = FetchContext::incremental(&session, &state, request.partitions);
        drop(state);
        if self.cache.read().needs_touch(session.id, partition_count, now_ms) {
            self.lock().touch(session.id, partition_count, now_ms);
        }
        Ok(context)
    }

    /// Creates a session and returns its id. Returns `NO_SESSION` if the cache is full and no
    /// session can be evicted.
    fn create(&self, uses_topic_ids: bool, state: SessionState, now_ms: u64) -> i32 {
        let partition_count = state.partition_count();
        let mut cache = self.lock();
        if !cache.make_room(state.is_replica(), partition_count, now_ms) {
            return NO_SESSION;
        }
        let id = loop {
            // Pick a random id from 1 to `i32::MAX`.
            let id = 1 + self.random.below(i32::MAX as usize) as i32;
            if !cache.contains(id) {
                break id;
            }
        };
        let session = Session::new(id, uses_topic_ids, state);
        cache.insert(session, partition_count, now_ms);
        id
    }

    fn remove(&self, id: i32) {
        let removed = self.lock().remove(id);
        // Drop the session outside the cache lock, because the drop unregisters the session from
        // the change notifications of each idle partition.
        drop(removed);
    }

    fn lock(&self) -> WriteGuard<'_, SessionCache> {
        self.cache.write()
    }
}

/// Returns the next session epoch. The epoch wraps around to 1, because 0 would create a new
/// session.
const fn next_epoch(epoch: i32) -> i32 {
    if epoch == i32::MAX { 1 } else { epoch + 1 }
}

/// Removes duplicate partitions from a request. A repeated partition keeps the position of its
/// first entry and the parameters of its last entry.
fn without_duplicates(partitions: Vec<RequestedPartition>) -> Vec<RequestedPartition> {
    if partitions.len() < 2 {
        return partitions;
    }
    let mut places = BTreeMap::new();
    let mut kept: Vec<RequestedPartition> = Vec::with_capacity(partitions.len());
    for partition in partitions {
        let place = *places.entry(partition.key.clone()).or_insert(kept.len());
        match kept.get_mut(place) {
            Some(earlier) => *earlier = partition,
            None => kept.push(partition),
        }
    }
    kept
}
