//! Tracks whether an open page shows a kind of data, which is then polled more often.

use std::sync::Mutex;
use std::time::Duration;

use protocol::sync::lock;
use tokio::time::Instant;

/// An open page reloads its data every few seconds.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);

/// The time at which a page last requested the data.
#[derive(Default)]
pub(crate) struct Interest(Mutex<Option<Instant>>);

impl Interest {
    /// Records a request. Returns whether it ends an idle period, so that a poll is due.
    pub(crate) fn renew(&self) -> bool {
        let was_idle = !self.is_active();
        *lock(&self.0) = Some(Instant::now());
        was_idle
    }

    pub(crate) fn is_active(&self) -> bool {
        lock(&self.0).is_some_and(|at| at.elapsed() < IDLE_TIMEOUT)
    }
}
