//! Limits the memory of incomplete records (`buffer.memory`). The caller computes the size of each
//! record. Callers that have to wait for space are served in the order of their arrival.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::{Notify, Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout_at};

/// The space of one record. Dropping it frees the space; `forget` leaves that to
/// [`Buffer::release`].
pub(super) type Reservation<'a> = SemaphorePermit<'a>;

pub(super) struct Buffer {
    free: Semaphore,
    /// The number of records that wait for space.
    waiting_count: AtomicUsize,
}

/// Counts a record as waiting.
struct Waiting<'a>(&'a AtomicUsize);

impl Buffer {
    pub(super) fn new(bytes: usize) -> Self {
        Self { free: Semaphore::new(bytes), waiting_count: AtomicUsize::new(0) }
    }

    pub(super) fn try_reserve(&self, bytes: usize) -> Option<Reservation<'_>> {
        self.free.try_acquire_many(u32::try_from(bytes).ok()?).ok()
    }

    /// Reserves space, or gives up at the deadline. `wake` is notified if the record has to wait.
    pub(super) async fn reserve(
        &self,
        bytes: usize,
        deadline: Instant,
        wake: &Notify,
    ) -> Option<Reservation<'_>> {
        if let Some(reservation) = self.try_reserve(bytes) {
            return Some(reservation);
        }
        let _waiting = Waiting::begin(&self.waiting_count);
        wake.notify_one();
        timeout_at(deadline, self.free.acquire_many(u32::try_from(bytes).ok()?)).await.ok()?.ok()
    }

    pub(super) fn release(&self, bytes: usize) {
        self.free.add_permits(bytes);
    }

    /// Whether a record waits for space, so that batches cannot grow by lingering.
    pub(super) fn is_exhausted(&self) -> bool {
        self.waiting_count.load(Ordering::Relaxed) > 0
    }

    pub(super) fn free_bytes(&self) -> usize {
        self.free.available_permits()
    }
}

impl<'a> Waiting<'a> {
    fn begin(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Ordering::Relaxed);
        Self(count)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
