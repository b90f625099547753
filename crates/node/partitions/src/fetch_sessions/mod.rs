//! Incremental fetch sessions (KIP-227): the node remembers what a client fetches, so that the
//! client names only what changed and gets only what changed.
//!
//! ```text
//! id   epoch   the request
//! any  -1      names all; the session with this id ends, none begins
//! any   0      names all; the session with this id ends, another begins if it finds a slot
//! n    e > 0   names what changed since epoch e - 1 of session n; the next epoch is e + 1
//! ```
//!
//! The work of an incremental fetch is proportional to the partitions that changed, not to the size
//! of the session: idle partitions are parked (`session`).
//!
//! Not the job of this module: reading, waiting, authorisation, and resolving topics. Time is
//! monotonic, in milliseconds, and given.
//!
//! Invariants:
//! - There are never more sessions than slots.
//! - The lock of a session and that of the cache are never held together, and nothing is awaited
//!   under either. The lock of a partition may be taken under both.
//! - A partition is in a session once, and in an answer once.
//!
//! One departure from Kafka, which divides the slots among eight shards: here any session can take
//! the place of any other.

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

/// The epoch of a request that wants a session.
const INITIAL_EPOCH: i32 = 0;
/// The epoch of a request that wants none.
const FINAL_EPOCH: i32 = -1;
/// The id of no session.
const NO_SESSION: i32 = 0;

/// Tries to park the partition at a place of a fetch, so that it notifies the listener of the given
/// turn when it changes.
pub(crate) type Park<'a> = &'a dyn Fn(usize, &Arc<RecordsListener>, usize) -> Option<RecordsWait>;

/// A broker that fetches as a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replica {
    pub id: BrokerId,
    pub epoch: BrokerEpoch,
}

/// Whether the sender of a request may read a topic.
pub(crate) type MayRead<'a> = &'a dyn Fn(&TopicKey) -> bool;

/// All sessions of a node.
#[derive(Debug)]
pub struct FetchSessions {
    cache: ReadMostly<SessionCache>,
    random: Random,
}

/// The fields of a request that concern its session and partitions.
#[derive(Debug)]
pub struct SessionRequest {
    /// The session, 0 for none.
    pub session_id: i32,
    /// Its epoch: 0 begins a session, -1 wants none.
    pub session_epoch: i32,
    /// The follower that fetches, if it is authorised to. Its session outranks a consumer's.
    pub replica: Option<Replica>,
    /// The version of the ACLs, if they decide on each topic of this fetch.
    pub acl_version: Option<Offset>,
    /// Whether topics are named by id: version 13 and up. All keys are of this kind.
    pub uses_topic_ids: bool,
    /// The partitions named.
    pub partitions: Vec<RequestedPartition>,
    /// The partitions that are to leave the session.
    pub forgotten: Vec<PartitionKey>,
}

impl FetchSessions {
    /// At most `slots` sessions (`max.incremental.fetch.session.cache.slots`).
    pub fn new(slots: usize, random: Random) -> Self {
        Self { cache: ReadMostly::new(SessionCache::new(slots)), random }
    }

    /// Finds out which partitions a request is about.
    ///
    /// # Errors
    /// The error code for the whole response.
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

    /// A request within a session.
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
        state.reauthorise(request.acl_version, may_read);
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
        let context = FetchContext::incremental(&session, &state);
        drop(state);
        if self.cache.read().needs_touch(session.id, partition_count, now_ms) {
            self.lock().touch(session.id, partition_count, now_ms);
        }
        Ok(context)
    }

    /// Begins a session if there is a slot for it, and returns its id or that of no session.
    fn create(&self, uses_topic_ids: bool, state: SessionState, now_ms: u64) -> i32 {
        let partition_count = state.partition_count();
        let mut cache = self.lock();
        if !cache.make_room(state.is_replica(), partition_count, now_ms) {
            return NO_SESSION;
        }
        let id = loop {
            // From 1 to the largest id there is.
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
        // Outside the lock: it cancels a wait at each parked partition.
        drop(removed);
    }

    fn lock(&self) -> WriteGuard<'_, SessionCache> {
        self.cache.write()
    }
}

/// After the largest comes 1: 0 would start a new session.
const fn next_epoch(epoch: i32) -> i32 {
    if epoch == i32::MAX { 1 } else { epoch + 1 }
}

/// Keeps the place of the first mention of a partition, and what the last one asks for.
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
