//! Limits the rate of a loop.

use std::time::Duration;

/// The shortest sleep. Shorter delays accumulate until they reach this duration.
const PAUSE_MIN: Duration = Duration::from_millis(2);

/// A rate limit, with the delay that has accumulated since the last sleep.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// A negative rate means no limit. A rate of 0 blocks forever after the first iteration.
    per_second: f64,
    start_ms: i64,
    due: Duration,
}

impl Throttle {
    pub(crate) fn new(per_second: f64, start_ms: i64) -> Self {
        Self { per_second, start_ms, due: Duration::ZERO }
    }

    /// Delays iteration number `index` if the loop is ahead of the rate at `now_ms`.
    pub(crate) async fn pass(&mut self, index: u64, now_ms: i64) {
        if !self.is_too_fast(index, now_ms) {
            return;
        }
        if self.per_second == 0.0 {
            return std::future::pending().await;
        }
        self.due += Duration::try_from_secs_f64(self.per_second.recip()).unwrap_or(Duration::MAX);
        if self.due >= PAUSE_MIN {
            tokio::time::sleep(self.due).await;
            self.due = Duration::ZERO;
        }
    }

    fn is_too_fast(&self, index: u64, now_ms: i64) -> bool {
        let elapsed_s = (now_ms - self.start_ms) as f64 / 1000.0;
        self.per_second >= 0.0 && index as f64 > self.per_second * elapsed_s
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_faster_than_asked_for_is_held_back() {
        let throttle = Throttle::new(100.0, 1000);
        assert!(!throttle.is_too_fast(100, 2000));
        assert!(throttle.is_too_fast(101, 2000));
        assert!(!Throttle::new(-1.0, 0).is_too_fast(1_000_000, 1));
    }

    /// Kafka's tool has no limit in the first millisecond, which lets hundreds of records pass.
    #[test]
    fn the_first_millisecond_is_no_exception() {
        let throttle = Throttle::new(100.0, 1000);
        assert!(!throttle.is_too_fast(0, 1000));
        assert!(throttle.is_too_fast(1, 1000));
        assert!(throttle.is_too_fast(1, 1001));
    }
}
