//! Applies a client's byte quota to its share fetches.
//!
//! A throttled connection is not read, so its acknowledgements wait while their locks run.
//!
//! Invariants:
//! - One response throttles for at most a quarter of a lock's duration.
//! - The session acquires nothing until the whole throttle time has passed, so the quota holds.

use std::time::Duration;

use super::acquiring::ShareFetch;
use context::quotas::Usage;

const THROTTLES_PER_LOCK: u32 = 4;

impl ShareFetch {
    /// The time until the client may acquire records again.
    pub(super) fn remaining_quota_wait(&self) -> Duration {
        match self.session.quota_wait() {
            Duration::ZERO => self.broker.quotas.throttle(&self.context, Usage::FetchedBytes(0)),
            owed => owed,
        }
    }

    /// Charges the records of the response, and returns its throttle time.
    pub(super) fn charge(&self, size_bytes: usize) -> Duration {
        let mut wait = self.quota_wait;
        if wait.is_zero() {
            wait = self.broker.quotas.throttle(&self.context, Usage::FetchedBytes(size_bytes));
            self.session.set_quota_wait(wait);
        }
        let lock_ms = self.watchlist.settings.lock_duration_ms.unsigned_abs();
        wait.min(Duration::from_millis(lock_ms.into()) / THROTTLES_PER_LOCK).max(self.throttle)
    }
}
