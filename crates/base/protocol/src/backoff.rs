//! Exponential backoff, for all retries whose delay grows.
//!
//! Invariant: no delay exceeds the maximum, with or without jitter.

use std::time::Duration;

/// A delay that doubles with each consecutive failure, up to a maximum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Backoff {
    /// The delay after the first failure.
    pub initial: Duration,
    /// The longest delay. It also limits the first one.
    pub max: Duration,
}

impl Backoff {
    /// Retries without a delay.
    pub const NONE: Self = Self::from_millis(0, 0);

    /// A backoff from `initial` to `max`.
    pub const fn new(initial: Duration, max: Duration) -> Self {
        Self { initial, max }
    }

    /// As [`Self::new`], in milliseconds.
    pub const fn from_millis(initial_ms: u64, max_ms: u64) -> Self {
        Self::new(Duration::from_millis(initial_ms), Duration::from_millis(max_ms))
    }

    /// The delay after `failure_count` consecutive failures. A count of 0 is treated as 1.
    pub fn delay(self, failure_count: u32) -> Duration {
        let factor = 2_u32.saturating_pow(failure_count.saturating_sub(1));
        self.initial.saturating_mul(factor).min(self.max)
    }

    /// As [`Self::delay`], in milliseconds.
    pub fn delay_ms(self, failure_count: u32) -> u64 {
        u64::try_from(self.delay(failure_count).as_millis()).unwrap_or(u64::MAX)
    }

    /// The delay with the jitter of Kafka's clients (KIP-580): `random` selects 80 % to 120 % of
    /// it, and 0 selects the shortest. As in Kafka, a backoff that cannot grow has no jitter.
    pub fn jittered_delay(self, failure_count: u32, random: u64) -> Duration {
        if self.initial >= self.max {
            return self.max;
        }
        let per_mille = 800 + (random % 401) as u32;
        (self.delay(failure_count) / 1000).saturating_mul(per_mille).min(self.max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKOFF: Backoff = Backoff::from_millis(100, 1000);

    #[test]
    fn the_delay_doubles_up_to_the_maximum() {
        let delays = [0, 1, 2, 4, 5, u32::MAX].map(|count| BACKOFF.delay_ms(count));
        assert_eq!(delays, [100, 100, 200, 800, 1000, 1000]);
        assert_eq!(Backoff::from_millis(0, 1000).delay_ms(u32::MAX), 0);
        assert_eq!(Backoff::from_millis(100, 50).delay_ms(1), 50);
    }

    #[test]
    fn jitter_is_a_fifth_and_stays_within_the_maximum() {
        let delays = |backoff: Backoff, count| {
            [0, 200, 400, 401].map(|random| backoff.jittered_delay(count, random).as_millis())
        };
        assert_eq!(delays(BACKOFF, 2), [160, 200, 240, 160]);
        assert_eq!(delays(BACKOFF, 5), [800, 1000, 1000, 800]);
        assert_eq!(delays(Backoff::from_millis(100, 100), 2), [100; 4]);
    }

    #[test]
    fn large_values_saturate() {
        let backoff = Backoff::new(Duration::MAX / 2, Duration::MAX);
        assert_eq!(backoff.jittered_delay(u32::MAX, 400), Duration::MAX);
        assert_eq!(backoff.delay_ms(1), u64::MAX);
    }
}
