//! A queue whose reader takes everything that has gathered at once.

use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// Items for one task.
#[derive(Debug)]
pub(crate) struct Mailbox<T> {
    items: Mutex<Vec<T>>,
    arrived: Notify,
}

impl<T> Mailbox<T> {
    pub(crate) fn add(&self, item: T) {
        self.lock().push(item);
        self.arrived.notify_one();
    }

    /// Takes what is there.
    pub(crate) fn take(&self) -> Vec<T> {
        std::mem::take(&mut *self.lock())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Waits until there is something to take.
    pub(crate) async fn filled(&self) {
        while self.is_empty() {
            self.arrived.notified().await;
        }
    }

    /// Waits until there is something, and takes it.
    pub(crate) async fn next(&self) -> Vec<T> {
        self.filled().await;
        self.take()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<T>> {
        self.items.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> Default for Mailbox<T> {
    fn default() -> Self {
        Self { items: Mutex::new(Vec::new()), arrived: Notify::new() }
    }
}
