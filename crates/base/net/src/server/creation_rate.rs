//! Limits the rate of new connections (KIP-612).
//!
//! The average over a window is limited, as in Kafka: after a quiet window all its connections may
//! come at once, and then one after the other at the rate.
//!
//! Invariant: a connection that has to wait is counted when it comes, so that those behind it wait
//! longer.

use protocol::sync::lock;
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// Kafka's default window: 11 samples of a second, of which one is incomplete.
const WINDOW: Duration = Duration::from_secs(10);
/// The longest delay of one connection, as in Kafka: the length of a sample.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The limit, and the connections that were counted.
#[derive(Debug)]
pub(super) struct CreationRate(Mutex<Pace>);

#[derive(Debug)]
struct Pace {
    interval: Duration,
    window: Duration,
    /// The time at which all connections so far would have come at the rate; none before the first.
    due: Option<Instant>,
}

impl CreationRate {
    /// A limit in connections a second; with 0 they are one second apart, as in Kafka.
    pub(super) fn new(per_second_max: u32) -> Self {
        let (interval, window) = interval_and_window(per_second_max);
        Self(Mutex::new(Pace { interval, window, due: None }))
    }

    /// Changes the limit; connections counted so far stay counted.
    pub(super) fn change(&self, per_second_max: u32) {
        let mut pace = lock(&self.0);
        (pace.interval, pace.window) = interval_and_window(per_second_max);
    }

    /// Counts a connection, and returns how long it has to wait.
    pub(super) fn count(&self, now: Instant) -> Duration {
        let mut pace = lock(&self.0);
        let next = pace.due.unwrap_or(now).max(now) + pace.interval;
        pace.due = Some(next);
        next.saturating_duration_since(now + pace.window).min(WAIT_MAX)
    }
}

fn interval_and_window(per_second_max: u32) -> (Duration, Duration) {
    match per_second_max {
        0 => (WAIT_MAX, Duration::ZERO),
        _ => (Duration::from_secs(1) / per_second_max, WINDOW),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_window_may_come_at_once_and_the_rest_at_the_rate() {
        let (rate, start) = (CreationRate::new(5), Instant::now());
        for _ in 0..50 {
            assert_eq!(rate.count(start), Duration::ZERO);
        }
        assert_eq!(rate.count(start), Duration::from_millis(200));
        assert_eq!(rate.count(start), Duration::from_millis(400));
        let later = start + Duration::from_millis(300);
        assert_eq!(rate.count(later), Duration::from_millis(300));
        let much_later = start + Duration::from_secs(60);
        assert_eq!(rate.count(much_later), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn nobody_waits_longer_than_a_second_and_a_rate_of_nothing_is_one_a_second() {
        let (rate, start) = (CreationRate::new(1), Instant::now());
        let waits: Vec<_> = (0..30).map(|_| rate.count(start)).collect();
        assert_eq!(waits[9], Duration::ZERO);
        assert!(waits[10..].iter().all(|wait| *wait == Duration::from_secs(1)));
        let none = CreationRate::new(0);
        assert_eq!(none.count(start), Duration::from_secs(1));
    }

    #[tokio::test(start_paused = true)]
    async fn another_rate_holds_from_the_next_connection_on() {
        let (rate, start) = (CreationRate::new(i32::MAX as u32), Instant::now());
        assert_eq!(rate.count(start), Duration::ZERO);
        rate.change(1);
        let free = (0..20).filter(|_| rate.count(start).is_zero());
        assert_eq!(free.count(), 10);
        rate.change(i32::MAX as u32);
        assert_eq!(rate.count(start + 2 * WINDOW), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn the_largest_rate_is_no_limit() {
        let (rate, start) = (CreationRate::new(i32::MAX as u32), Instant::now());
        assert!((0..1_000_000).all(|_| rate.count(start).is_zero()));
    }
}
