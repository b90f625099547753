//! Lets fetches wait for records. A fetch that found too few bytes, or a fetch session with idle
//! partitions, registers a listener and is notified of the partitions that change.
//!
//! The partition's state machine evaluates the wait conditions.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use protocol::ErrorCode;
use protocol::ids::Offset;
use replica::{ClientRead, FollowerFetch, Isolation, ReadBounds, WaiterId, Waiting};

use super::LocalPartition;
use super::local_partition::{State, Waiter};
use crate::partition::shared::mailbox::{Few, Mailbox};

/// A listener that collects the changed partitions of one fetch or fetch session. Each partition is
/// identified by its *place*, its index within the fetch or session.
#[derive(Debug, Default)]
pub struct RecordsListener {
    moved: Mailbox<usize>,
    /// The monotonic time of the fetch session's latest request. A leader uses the time as the last
    /// fetch time of a follower's parked (idle) partitions.
    fetched_ms: AtomicU64,
}

/// A registration for notifications about a partition's changes. Dropping the value cancels the
/// registration.
#[derive(Debug)]
pub struct RecordsWait {
    /// The partition. The reference is weak because an abandoned fetch session must not keep a
    /// deleted partition alive.
    partition: Weak<LocalPartition>,
    id: WaiterId,
}

/// The parameters of a client's or a follower's fetch for one partition.
#[derive(Debug, Clone, Copy)]
pub enum PartitionFetch {
    Client(ClientRead),
    Follower(FollowerFetch),
}

impl RecordsListener {
    /// Waits until at least one partition has changed, and returns the indexes of the changed
    /// partitions.
    pub async fn moved(&self) -> Few<usize> {
        self.moved.next().await
    }

    /// Waits until at least one partition has changed, so that [`Self::take_moved`] returns a
    /// non-empty list.
    pub async fn has_moved(&self) {
        self.moved.filled().await;
    }

    /// Returns the indexes of the partitions that have changed since the last call, without
    /// waiting.
    pub fn take_moved(&self) -> Few<usize> {
        self.moved.take()
    }

    /// Records the time of a request in the fetch session. The request counts as a fetch of all the
    /// session's parked (idle) partitions.
    pub(crate) fn note_fetch(&self, now_ms: u64) {
        self.fetched_ms.fetch_max(now_ms, Ordering::Relaxed);
    }

    pub fn notify(&self, place: usize) {
        self.moved.add(place);
    }
}

impl LocalPartition {
    /// Registers `listener` to be notified once, with `place`, when records at or after the offset
    /// `seen` become visible. `seen` is the bound of the reader's last read: the high watermark or
    /// the last stable offset for a consumer, or the log end offset for a follower (whose
    /// `isolation` is `None`).
    ///
    /// The listener is also notified when the monotonic clock reaches `deadline_ms`, and when the
    /// replica's role ends. Returns `None`, and registers nothing, if such records are already
    /// visible.
    ///
    /// # Errors
    /// Fails if this replica may not serve the reader, for example because it is no longer the
    /// leader.
    pub fn wait_for_records(
        self: &Arc<Self>,
        isolation: Option<Isolation>,
        seen: Offset,
        deadline_ms: u64,
        listener: &Arc<RecordsListener>,
        place: usize,
    ) -> Result<Option<RecordsWait>, ErrorCode> {
        let waiting = self.with_core(|state, context| {
            let core = &mut state.core;
            let waiting = core.await_bytes(context, isolation, seen, deadline_ms)?;
            if let Waiting::Until(id) = waiting {
                let listener = Arc::clone(listener);
                state.waiting.insert(id, Waiter::Records { listener, place });
            }
            Ok::<_, ErrorCode>(waiting)
        })?;
        Ok(match waiting {
            Waiting::Ready => None,
            Waiting::Until(id) => Some(RecordsWait { partition: Arc::downgrade(self), id }),
        })
    }

    /// Parks a fetch that found no records, so that its fetch session can skip this partition.
    /// `sent` holds the offsets that the last response reported. The listener is notified once,
    /// with `place`, when the same fetch could get a different response. Returns `None` if the
    /// fetch cannot be parked, for example because the partition is not idle for this reader or its
    /// log is being changed.
    pub fn park(
        self: &Arc<Self>,
        fetch: &PartitionFetch,
        sent: ReadBounds,
        listener: &Arc<RecordsListener>,
        place: usize,
    ) -> Option<RecordsWait> {
        // Do not park while the lifecycle lock is held exclusively, because the log may not match
        // the state machine yet.
        let _lifecycle = self.lifecycle.try_read().ok()?;
        self.with_core(|state, context| {
            let id = match fetch {
                PartitionFetch::Client(read) => state.core.park_client(context, read, sent)?,
                PartitionFetch::Follower(fetch) => {
                    let id = state.core.park_follower(context, fetch, sent)?;
                    state.parked_followers.push(id);
                    id
                }
            };
            state.waiting.insert(id, Waiter::Records { listener: Arc::clone(listener), place });
            Some(RecordsWait { partition: Arc::downgrade(self), id })
        })
    }
}

impl State {
    /// Passes the time of each parked follower's latest session request to the state machine, so
    /// that an idle follower still counts as fetching.
    pub(super) fn note_session_fetches(&mut self) {
        self.parked_followers.retain(|id| {
            let Some(Waiter::Records { listener, .. }) = self.waiting.get(id) else {
                return false;
            };
            self.core.on_session_fetch(*id, listener.fetched_ms.load(Ordering::Relaxed));
            true
        });
    }
}

impl Drop for RecordsWait {
    fn drop(&mut self) {
        let Some(partition) = self.partition.upgrade() else {
            return;
        };
        let mut state = partition.lock();
        state.note_session_fetches();
        if state.waiting.remove(&self.id).is_some() {
            state.core.cancel(self.id);
        }
    }
}
