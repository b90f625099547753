//! Judges a follower by the time that `acks=all` requests wait for it, across all partitions that
//! it replicates from this broker.
//!
//! One partition cannot tell. A client that sends a request per partition, such as librdkafka,
//! leaves each partition idle while its other requests wait, so even a very slow follower keeps
//! reaching each log end.
//!
//! Invariant: only long waits count. Prompt responses in quiet partitions do not excuse a follower,
//! and many short waits do not add up to a long wait.

use std::collections::BTreeMap;

use protocol::ids::BrokerId;

/// The wait above which a follower does not keep up. Shorter waits are not reported.
pub(crate) const PROMPT_MS_MAX: u64 = 500;
/// The wait above which a request counts as held back.
pub(crate) const WAIT_MS_MAX: u64 = 1_000;
/// The longest time without a waiting request that does not end a series of long waits.
const GAP_MS_MAX: u64 = 2_000;
/// The time for which a follower may hold requests back before it counts as slow, unless
/// `replica.lag.time.max.ms` is longer. The value is Kafka's default for that setting, so Kafka
/// would not keep a lagging follower in the ISR for longer.
pub(crate) const SLOW_AFTER_MS: u64 = 30_000;

/// The verdict on a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    KeepingUp,
    /// The follower is not slow, but removing a slow follower would not help producers much.
    Lagging,
    /// Single requests have waited for the follower longer than a second, for 30 seconds.
    Slow,
}

/// A long wait of an `acks=all` request for one follower, which lasts until the present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LongWait {
    pub follower: BrokerId,
    /// The monotonic time of the append.
    pub since_ms: u64,
    /// The length of the wait, without the time that the distance to the follower explains.
    pub excess_ms: u64,
}

/// The recent long waits for each follower of this broker.
#[derive(Debug, Default)]
pub struct Paces(BTreeMap<BrokerId, Waits>);

#[derive(Debug, Default)]
struct Waits {
    lagging: Series,
    holding_back: Series,
}

/// The latest period in which some request was in a long wait almost all the time.
#[derive(Debug, Default)]
struct Series {
    start_ms: u64,
    end_ms: u64,
}

impl Paces {
    pub fn record(&mut self, wait: LongWait, now_ms: u64) {
        let waits = self.0.entry(wait.follower).or_default();
        waits.lagging.extend(wait.since_ms, now_ms);
        if wait.excess_ms > WAIT_MS_MAX {
            waits.holding_back.extend(wait.since_ms, now_ms);
        }
    }

    /// Returns the verdict on `follower`. `lag_max_ms` is `replica.lag.time.max.ms`.
    pub fn of(&self, follower: BrokerId, now_ms: u64, lag_max_ms: u64) -> Pace {
        // A follower in the ISR can take the whole lag time for its next fetch, so a series counts
        // for that long after its last wait.
        let has_lasted = |series: &Series, ms| {
            series.end_ms - series.start_ms > ms && now_ms <= series.end_ms + lag_max_ms
        };
        match self.0.get(&follower) {
            Some(it) if has_lasted(&it.holding_back, SLOW_AFTER_MS.max(lag_max_ms)) => Pace::Slow,
            Some(it) if has_lasted(&it.lagging, lag_max_ms) => Pace::Lagging,
            _ => Pace::KeepingUp,
        }
    }
}

impl Series {
    fn extend(&mut self, since_ms: u64, now_ms: u64) {
        if self.end_ms == 0 || since_ms > self.end_ms + GAP_MS_MAX {
            self.start_ms = since_ms;
        }
        self.end_ms = self.end_ms.max(now_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOLLOWER: BrokerId = BrokerId(3);

    /// Records a wait of `wait_ms` every `interval_ms` for 40 seconds.
    fn after_waits(wait_ms: u64, interval_ms: usize) -> Paces {
        let mut paces = Paces::default();
        for since_ms in (0..=40_000).step_by(interval_ms) {
            let wait = LongWait { follower: FOLLOWER, since_ms, excess_ms: wait_ms };
            paces.record(wait, since_ms + wait_ms);
        }
        paces
    }

    #[test]
    fn only_an_unbroken_series_of_long_waits_makes_a_follower_slow() {
        for (wait_ms, interval_ms, pace) in [
            (1_100, 100, Pace::Slow),
            (8_000, 8_000, Pace::Slow),
            (900, 100, Pace::Lagging),
            (3_000, 10_000, Pace::KeepingUp),
        ] {
            let paces = after_waits(wait_ms, interval_ms);
            assert_eq!(paces.of(FOLLOWER, 48_000, 10_000), pace, "{wait_ms} {interval_ms}");
            assert_eq!(paces.of(BrokerId(2), 48_000, 10_000), Pace::KeepingUp);
        }
    }

    #[test]
    fn the_verdict_ends_with_the_waits_and_respects_a_long_lag_time() {
        let paces = after_waits(2_000, 100);
        assert_eq!(paces.of(FOLLOWER, 53_000, 10_000), Pace::KeepingUp);
        assert_eq!(paces.of(FOLLOWER, 42_000, 60_000), Pace::KeepingUp);
    }
}
