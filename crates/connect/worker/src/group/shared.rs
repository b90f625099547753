//! The state machine and its clock, which the herder, the driver and the member's task share.

use std::sync::Mutex;
use std::time::Duration;

use connect_core::membership::Membership;
use protocol::sync::lock;
use tokio::sync::watch;
use tokio::time::Instant;

use super::settings::milliseconds;

pub(super) struct Shared {
    membership: Mutex<Membership>,
    started_at: Instant,
    changes: watch::Sender<()>,
    pub(super) last_error: watch::Sender<Option<client::Error>>,
}

impl Shared {
    pub(super) fn new(membership: Membership) -> Self {
        Self {
            membership: Mutex::new(membership),
            started_at: Instant::now(),
            changes: watch::Sender::new(()),
            last_error: watch::Sender::new(None),
        }
    }

    /// Gives the state machine an input, and wakes the tasks that wait for a change.
    pub(super) fn update<T>(&self, input: impl FnOnce(&mut Membership, u64) -> T) -> T {
        let result = self.with(input);
        self.changes.send_replace(());
        result
    }

    /// Calls a function with the state machine and the current time.
    pub(super) fn with<T>(&self, call: impl FnOnce(&mut Membership, u64) -> T) -> T {
        let mut membership = lock(&self.membership);
        call(&mut membership, self.time_ms(Instant::now()))
    }

    pub(super) fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    pub(super) fn time_ms(&self, instant: Instant) -> u64 {
        milliseconds(instant - self.started_at)
    }

    pub(super) fn instant(&self, time_ms: u64) -> Instant {
        self.started_at + Duration::from_millis(time_ms)
    }
}
