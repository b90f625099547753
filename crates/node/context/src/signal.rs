//! Tells one task that there is work. Raising a raised signal only reads memory, so many threads
//! can do it for each append.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

#[derive(Debug, Default)]
pub struct Signal {
    is_raised: AtomicBool,
    raised: Notify,
}

impl Signal {
    pub fn raise(&self) {
        if !self.is_raised.load(Ordering::SeqCst) {
            self.is_raised.store(true, Ordering::SeqCst);
            self.raised.notify_one();
        }
    }

    /// Waits until the signal is raised, and lowers it. Cancel safe.
    pub async fn wait(&self) {
        while !self.is_raised.swap(false, Ordering::SeqCst) {
            self.raised.notified().await;
        }
    }
}
