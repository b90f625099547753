//! Notices that the whole process has stood still, as in a live migration or a snapshot of its
//! virtual machine. The controller may have replaced the broker's leaders in that time.
//!
//! Invariant: a pause is visible from its end on, even to a task that runs before the watch does.

use super::Status;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The times at which the watch has run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Pauses {
    /// None until the watch has started.
    awake: Option<Instant>,
    end: Option<Instant>,
}

impl Pauses {
    pub(super) const fn new() -> Self {
        Self { awake: None, end: None }
    }

    /// The end of the last pause. The watch runs once per `interval`, and has paused if it is late
    /// by another one.
    pub(super) fn last_end(&self, interval: Duration) -> Option<Instant> {
        let now = Instant::now();
        let is_late = self.awake.is_some_and(|awake| now - awake > 2 * interval);
        if is_late { Some(now) } else { self.end }
    }
}

/// Runs forever, and wakes none of the receivers of `status`.
pub(super) async fn watch(status: watch::Sender<Status>, interval: Duration) {
    loop {
        status.send_if_modified(|status| {
            let end = status.pauses.last_end(interval);
            status.pauses = Pauses { awake: Some(Instant::now()), end };
            false
        });
        sleep(interval).await;
    }
}
