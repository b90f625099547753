//! The requests that wait for a shard's response.
//!
//! Invariant: a waiter gets one response and is removed with it, whether its client is still
//! connected or not.

use std::collections::BTreeMap;

use coordinator::WaiterId;
use tokio::sync::oneshot;

/// Waiters for responses of the type `R`.
#[derive(Debug)]
pub(crate) struct Waiters<R> {
    waiting: BTreeMap<WaiterId, oneshot::Sender<R>>,
    last_id: u64,
}

impl<R> Waiters<R> {
    pub(crate) const fn new() -> Self {
        Self { waiting: BTreeMap::new(), last_id: 0 }
    }

    /// Adds a waiter and assigns its id.
    pub(crate) fn add(&mut self, sender: oneshot::Sender<R>) -> WaiterId {
        self.last_id += 1;
        let id = WaiterId(self.last_id);
        self.waiting.insert(id, sender);
        id
    }

    pub(crate) fn respond(&mut self, waiter: WaiterId, response: R) {
        if let Some(sender) = self.waiting.remove(&waiter) {
            // The caller may have dropped the receiver.
            let _ = sender.send(response);
        }
    }
}
