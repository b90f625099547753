//! Adapts the rate of the copies to the cluster's condition. This module does no I/O.

use std::time::Duration;

use crate::Limits;

/// A write that takes less time is never a sign of congestion.
const WRITE_TIME_MIN: Duration = Duration::from_millis(50);
/// A write is slow if it takes this multiple of the fastest write so far.
const SLOW_WRITE_FACTOR: u32 = 5;

/// The observations of the executor since the last adaptation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Condition {
    /// True if the running copies lack fewer bytes than at the last adaptation.
    pub(super) is_gaining: bool,
    /// True if more of the unmoved replicas lag than before, or a leader reports a slow follower.
    pub(super) has_laggards: bool,
    /// The time of the executor's own last write with `acks=all`. A slow replica can stay in the
    /// ISR and delay the producers instead, which only this time shows.
    pub(super) write_time: Duration,
}

#[derive(Debug)]
pub(super) struct ThrottleRate {
    /// Zero until the first call of `within`.
    bytes_per_second: u64,
    fastest_write: Duration,
}

impl Default for ThrottleRate {
    fn default() -> Self {
        Self { bytes_per_second: 0, fastest_write: Duration::MAX }
    }
}

impl ThrottleRate {
    /// Returns the rate, which starts at a quarter of the upper limit.
    pub(super) fn within(&mut self, limits: Limits) -> u64 {
        let rate =
            if self.bytes_per_second == 0 { limits.rate_max / 4 } else { self.bytes_per_second };
        self.bytes_per_second = rate.max(limits.rate_min).min(limits.rate_max).max(1);
        self.bytes_per_second
    }

    /// Halves the rate if clients are slowed down, and otherwise raises the rate. A copy that does
    /// not gain on the producers would never end, so its rate rises in any case.
    pub(super) fn adapt(&mut self, condition: Condition) {
        self.fastest_write = self.fastest_write.min(condition.write_time);
        let is_slow =
            condition.write_time > WRITE_TIME_MIN.max(self.fastest_write * SLOW_WRITE_FACTOR);
        self.bytes_per_second = match (is_slow || condition.has_laggards, condition.is_gaining) {
            (true, true) => self.bytes_per_second.div_ceil(2),
            _ => self.bytes_per_second.saturating_add(self.bytes_per_second / 2),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CALM: Condition =
        Condition { is_gaining: true, has_laggards: false, write_time: Duration::from_millis(5) };

    fn rate_after(condition: Condition) -> u64 {
        let (mut rate, limits) =
            (ThrottleRate::default(), Limits { rate_min: 10, rate_max: 100, ..Limits::default() });
        for condition in [CALM].into_iter().chain([condition; 10]) {
            rate.within(limits);
            rate.adapt(condition);
        }
        rate.within(limits)
    }

    #[test]
    fn the_rate_falls_while_clients_suffer_unless_the_copy_would_never_end() {
        assert_eq!(rate_after(CALM), 100);
        assert_eq!(rate_after(Condition { has_laggards: true, ..CALM }), 10);
        assert_eq!(rate_after(Condition { write_time: Duration::from_millis(60), ..CALM }), 10);
        assert_eq!(rate_after(Condition { has_laggards: true, is_gaining: false, ..CALM }), 100);
    }
}
