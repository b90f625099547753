//! The limits on the transfers of a broker: Kafka's thread pools, and its quotas (KIP-956).

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use exposition::{Samples, Sampling, Statistic, Summary};
use protocol::sync::lock;
use tokio::sync::{Semaphore, SemaphorePermit};

use partitions::Throttle;

const SAMPLING: Sampling =
    Sampling { window: Duration::from_secs(30), count: 2, is_aligned: false };

/// Limits concurrent operations to a number that may change.
pub(super) struct Pool {
    permits: Semaphore,
    size: AtomicUsize,
}

/// Limits a rate of bytes.
#[derive(Default)]
pub(super) struct Quota {
    throttle: Mutex<Throttle>,
    times_ms: Mutex<Samples>,
}

impl Default for Pool {
    fn default() -> Self {
        Self { permits: Semaphore::new(0), size: AtomicUsize::new(0) }
    }
}

impl Pool {
    pub(super) async fn enter(&self, size: usize) -> SemaphorePermit<'_> {
        self.permits.add_permits(size.saturating_sub(self.size.fetch_max(size, Ordering::Relaxed)));
        loop {
            let permit = self.permits.acquire().await.expect("the semaphore is never closed");
            let shrink = |present: usize| (present > size).then(|| present - 1);
            match self.size.try_update(Ordering::Relaxed, Ordering::Relaxed, shrink) {
                Ok(_) => permit.forget(),
                Err(_) => return permit,
            }
        }
    }

    /// The fraction of `size` that is not in use.
    pub(super) fn idle_ratio(&self, size: usize) -> f64 {
        let busy =
            self.size.load(Ordering::Relaxed).saturating_sub(self.permits.available_permits());
        size.saturating_sub(busy) as f64 / size.max(1) as f64
    }
}

impl Quota {
    /// Returns the throttle time before these bytes may be transferred, in milliseconds.
    pub(super) fn charge(&self, bytes: u64, per_second: u64, now_ms: u64) -> u64 {
        let time_ms = lock(&self.throttle).note(bytes, per_second as f64, now_ms);
        if time_ms > 0 {
            let time = Summary::spread(time_ms.cast_signed(), 1);
            lock(&self.times_ms).add(time, SAMPLING, Duration::from_millis(now_ms));
        }
        time_ms
    }

    /// A statistic of the recent throttle times; 0 if there are none.
    pub(super) fn throttle_time_ms(&self, statistic: Statistic, now_ms: u64) -> f64 {
        lock(&self.times_ms).value(statistic, SAMPLING, Duration::from_millis(now_ms)).max(0.0)
    }
}
