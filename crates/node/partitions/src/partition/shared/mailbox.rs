//! A queue whose reader takes everything that has gathered at once.

use std::sync::Mutex;

use protocol::sync::lock;
use tokio::sync::Notify;

/// Items for one task.
#[derive(Debug)]
pub struct Mailbox<T> {
    items: Mutex<Vec<T>>,
    arrived: Notify,
}

impl<T> Mailbox<T> {
    pub fn add(&self, item: T) {
        lock(&self.items).push(item);
        self.arrived.notify_one();
    }

    /// Takes what is there.
    pub fn take(&self) -> Vec<T> {
        std::mem::take(&mut *lock(&self.items))
    }

    pub fn is_empty(&self) -> bool {
        lock(&self.items).is_empty()
    }

    /// Waits until there is something to take.
    pub(crate) async fn filled(&self) {
        while self.is_empty() {
            self.arrived.notified().await;
        }
    }

    /// Waits until there is something, and takes it.
    pub async fn next(&self) -> Vec<T> {
        self.filled().await;
        self.take()
    }
}

impl<T> Default for Mailbox<T> {
    fn default() -> Self {
        Self { items: Mutex::new(Vec::new()), arrived: Notify::new() }
    }
}
