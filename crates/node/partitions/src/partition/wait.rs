//! Waiting for records: a fetch that found too little, or a fetch session whose partition is idle,
//! is notified of the partitions that change.
//!
//! Not the job of this module: the conditions themselves; they are the core's waiters.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use protocol::ErrorCode;
use protocol::ids::Offset;
use replica::{ClientRead, FollowerFetch, Isolation, ReadBounds, WaiterId, Waiting};

use super::LocalPartition;
use super::local_partition::{State, Waiter};
use crate::partition::shared::mailbox::Mailbox;

/// Collects the partitions of one fetch or session that have changed, by their places in it.
#[derive(Debug, Default)]
pub struct RecordsListener {
    moved: Mailbox<usize>,
    /// Monotonic time of the session's latest request. Partitions read it for parked followers.
    fetched_ms: AtomicU64,
}

/// A registration for the changes of a partition, cancelled when dropped.
#[derive(Debug)]
pub struct RecordsWait {
    /// Weak, because an abandoned session must not keep a deleted partition alive.
    partition: Weak<LocalPartition>,
    id: WaiterId,
}

/// One partition's part of a fetch.
#[derive(Debug, Clone, Copy)]
pub enum PartitionFetch {
    Client(ClientRead),
    Follower(FollowerFetch),
}

impl RecordsListener {
    /// Waits until partitions have moved, and returns their places.
    pub async fn moved(&self) -> Vec<usize> {
        self.moved.next().await
    }

    /// Waits until [`Self::take_moved`] has something to return.
    pub async fn has_moved(&self) {
        self.moved.filled().await;
    }

    /// Returns the places of the partitions that have moved so far.
    pub fn take_moved(&self) -> Vec<usize> {
        self.moved.take()
    }

    /// Notes a request of the session, which counts as a fetch of all its parked partitions.
    pub(crate) fn note_fetch(&self, now_ms: u64) {
        self.fetched_ms.fetch_max(now_ms, Ordering::Relaxed);
    }

    pub fn notify(&self, place: usize) {
        self.moved.add(place);
    }
}

impl LocalPartition {
    /// Tells `listener`, once, that the partition at `place` has records at or behind `seen`, the
    /// bound up to which the reader has looked: the high watermark, the last stable offset, or
    /// without isolation the log end, which is for followers. It is told as well when `deadline_ms`
    /// on the monotonic clock has come, and when the node ceases to lead. None if there are such
    /// records already.
    ///
    /// # Errors
    /// When the node does not lead.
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

    /// Parks a fetch that found nothing and whose response had `sent`. Notifies `listener` of
    /// `place`, once, when the same fetch could get another response. None if the partition is not
    /// idle for this reader.
    pub fn park(
        self: &Arc<Self>,
        fetch: &PartitionFetch,
        sent: ReadBounds,
        listener: &Arc<RecordsListener>,
        place: usize,
    ) -> Option<RecordsWait> {
        // The log may be behind the core while the lock is held exclusively.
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
    /// Tells the core when the sessions of parked followers last fetched.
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
