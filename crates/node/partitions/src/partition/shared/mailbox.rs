//! A queue whose reader takes all queued items at once.

use std::sync::Mutex;

use protocol::sync::lock;
use smallvec::SmallVec;
use tokio::sync::Notify;

/// A list that needs no allocation for the one or two partitions that a small fetch touches.
pub type Few<T> = SmallVec<[T; 2]>;

/// An unbounded queue with a single reader task, which takes all queued items at once.
#[derive(Debug)]
pub struct Mailbox<T> {
    items: Mutex<Few<T>>,
    arrived: Notify,
}

impl<T> Mailbox<T> {
    pub fn add(&self, item: T) {
        lock(&self.items).push(item);
        self.arrived.notify_one();
    }

    /// Removes and returns all queued items, without waiting.
    pub fn take(&self) -> Few<T> {
        std::mem::take(&mut *lock(&self.items))
    }

    pub fn is_empty(&self) -> bool {
        lock(&self.items).is_empty()
    }

    /// Waits until the queue is not empty.
    pub(crate) async fn filled(&self) {
        while self.is_empty() {
            self.arrived.notified().await;
        }
    }

    /// Waits until the queue is not empty, and then removes and returns all queued items.
    pub async fn next(&self) -> Few<T> {
        self.filled().await;
        self.take()
    }
}

impl<T> Default for Mailbox<T> {
    fn default() -> Self {
        Self { items: Mutex::new(Few::new()), arrived: Notify::new() }
    }
}
