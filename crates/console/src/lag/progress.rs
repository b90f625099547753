//! The progress of a group in each partition, which the trend of its total lag can hide. Pure.
//!
//! Invariants:
//! - Only partitions with unread records take memory, and none of an idle group, which has
//!   neither members nor recent commits.
//! - A partition whose lag is unknown keeps its history.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::TopicPartition;

use super::{Forecast, NO_COMMIT, Reading, WINDOW_MS, WINDOW_MS_MIN};

/// A lag that stays below its peak for this long is draining, rather than between two bursts.
const DRAIN_MS_MIN: i64 = WINDOW_MS / 2;

#[derive(Debug, Default)]
pub(super) struct Progress {
    backlogs: BTreeMap<Arc<TopicPartition>, Backlog>,
    time_ms: i64,
    /// Some applications keep their offsets elsewhere, and never commit.
    has_commits: bool,
    /// Whether a topic that no member reads has lag, so that the total cannot reach zero.
    has_abandoned_lag: bool,
    /// The time since which an idle group has had lag. It replaces the backlogs.
    idle_since_ms: Option<i64>,
}

/// A partition with unread records.
#[derive(Debug, Clone, Copy)]
struct Backlog {
    committed: i64,
    /// The time since which a commit is due.
    waiting_since_ms: Option<i64>,
    /// The time and the lag at the start of the current window.
    window: (i64, i64),
    /// The time and the size of the highest lag in the current window, or since it began to grow.
    peak: (i64, i64),
    /// The largest commit in the current window. A healthy lag swings by this much.
    step_max: i64,
    /// The result of the previous window; none if the consumer kept up.
    trend: Option<Forecast>,
    has_moved: bool,
}

impl Progress {
    pub(super) fn push(&mut self, time_ms: i64, readings: &[Reading]) {
        let mut previous = std::mem::take(&mut self.backlogs);
        // The clock was set back.
        if time_ms < self.time_ms {
            previous.clear();
        }
        (self.time_ms, self.idle_since_ms) = (time_ms, None);
        self.has_commits = readings.iter().any(|it| it.position.1 != NO_COMMIT);
        self.has_abandoned_lag = readings.iter().any(|it| !it.is_subscribed && has_lag(it));
        for reading in readings.iter().filter(|it| it.is_subscribed) {
            let (partition, committed) = (&reading.position.0, reading.position.1);
            let before = previous.remove(partition);
            let backlog = match reading.lag.map(|lag| lag.records.0) {
                None => before.filter(|it| it.committed == committed),
                Some(0) => None,
                Some(records) => {
                    let before = before.unwrap_or(Backlog::new(time_ms, committed, records));
                    Some(before.next(time_ms, committed, records))
                }
            };
            self.backlogs.extend(backlog.map(|it| (Arc::clone(partition), it)));
        }
    }

    /// Like `push`, for an idle group.
    pub(super) fn push_idle(&mut self, time_ms: i64, readings: &[Reading]) {
        let waiting = self.backlogs.values().filter_map(|it| it.waiting_since_ms);
        let since_ms = waiting.chain(self.idle_since_ms).min();
        let idle_since_ms = if readings.iter().any(has_lag) {
            Some(since_ms.unwrap_or(time_ms))
        } else {
            since_ms.filter(|_| readings.iter().any(|it| it.lag.is_none()))
        };
        let idle_since_ms = idle_since_ms.map(|it| it.min(time_ms));
        *self = Self { time_ms, has_commits: true, idle_since_ms, ..Self::default() };
    }

    /// The longest time for which a partition has been stalled.
    pub(super) fn stalled_ms(&self) -> Option<i64> {
        let waiting = self.backlogs.values().filter_map(|it| it.waiting_since_ms);
        self.stalled_ms_since(waiting.chain(self.idle_since_ms).min())
    }

    /// The forecast of one partition. In an idle group, all partitions have the same.
    pub(super) fn forecast_of(&self, partition: &TopicPartition) -> Option<Forecast> {
        let backlog = self.backlogs.get(partition);
        let since_ms = backlog.map_or(self.idle_since_ms, |it| it.waiting_since_ms);
        let stalled = self.stalled_ms_since(since_ms).map(|for_ms| Forecast::Stalled { for_ms });
        stalled.or_else(|| backlog?.trend)
    }

    /// The forecast of the total lag, corrected so that it is no better than that of any partition.
    pub(super) fn worst(&self, total: Option<Forecast>) -> Option<Forecast> {
        if self.has_commits && matches!(total, Some(Forecast::FallingBehind { .. })) {
            return total;
        }
        let (mut growth, mut latest_ms, mut partition_count) = (0.0, 0_i64, 0);
        let (mut is_steady, mut is_undecided) = (self.has_abandoned_lag, false);
        for backlog in self.backlogs.values() {
            let elapsed_ms = self.time_ms - backlog.window.0;
            match backlog.trend {
                _ if backlog.committed == NO_COMMIT => partition_count += 1,
                Some(Forecast::FallingBehind { records_per_second }) => {
                    growth += records_per_second;
                }
                Some(Forecast::CatchingUp { zero_in_ms }) => {
                    latest_ms = latest_ms.max(zero_in_ms - elapsed_ms);
                }
                Some(_) => is_steady = true,
                None => is_undecided |= !backlog.has_moved && elapsed_ms >= WINDOW_MS_MIN,
            }
        }
        match total {
            _ if growth > 0.0 => Some(Forecast::FallingBehind { records_per_second: growth }),
            _ if partition_count > 0 => Some(Forecast::Uncommitted { partition_count }),
            Some(Forecast::CatchingUp { .. }) if is_steady => Some(Forecast::Steady),
            Some(Forecast::CatchingUp { .. }) if is_undecided => None,
            Some(Forecast::CatchingUp { zero_in_ms }) => {
                Some(Forecast::CatchingUp { zero_in_ms: zero_in_ms.max(latest_ms) })
            }
            _ => total,
        }
    }

    #[cfg(test)]
    pub(super) fn backlog_count(&self) -> usize {
        self.backlogs.len()
    }

    fn stalled_ms_since(&self, since_ms: Option<i64>) -> Option<i64> {
        let waited_ms = self.time_ms - since_ms?;
        (self.has_commits && waited_ms >= WINDOW_MS).then_some(waited_ms)
    }
}

impl Backlog {
    fn new(time_ms: i64, committed: i64, records: i64) -> Self {
        Self {
            committed,
            waiting_since_ms: (committed != NO_COMMIT).then_some(time_ms),
            window: (time_ms, records),
            peak: (time_ms, records),
            step_max: 0,
            trend: None,
            has_moved: false,
        }
    }

    fn next(mut self, time_ms: i64, committed: i64, records: i64) -> Self {
        let (elapsed_ms, growth) = (time_ms - self.window.0, records - self.window.1);
        if committed != self.committed {
            if committed == NO_COMMIT || self.committed == NO_COMMIT {
                return Self::new(time_ms, committed, records);
            }
            self.step_max = self.step_max.max(committed.saturating_sub(self.committed));
            self.committed = committed;
            (self.waiting_since_ms, self.has_moved) = (Some(time_ms), true);
        } else if growth > 0 {
            // A consumer that started at the log end has nothing to commit until a record arrives.
            self.waiting_since_ms.get_or_insert(time_ms);
        }
        if records >= self.peak.1 {
            self.peak = (time_ms, records);
        }
        let mut ends_window = elapsed_ms >= WINDOW_MS && committed != NO_COMMIT;
        if ends_window {
            self.trend = trend(records, growth, elapsed_ms, self.step_max);
        }
        // After a burst, the lag is above the start of its window although it is falling.
        let (drain_ms, drained) = (time_ms - self.peak.0, self.peak.1 - records);
        if self.is_growing() && drain_ms >= DRAIN_MS_MIN && drained > self.step_max {
            self.trend = trend(records, -drained, drain_ms, self.step_max);
            ends_window = true;
        }
        if ends_window {
            (self.window, self.step_max) = ((time_ms, records), 0);
            if !self.is_growing() {
                self.peak = self.window;
            }
        }
        self
    }

    const fn is_growing(&self) -> bool {
        matches!(self.trend, Some(Forecast::FallingBehind { .. }))
    }
}

fn has_lag(reading: &Reading) -> bool {
    reading.lag.is_some_and(|lag| lag.records.0 > 0)
}

/// None if two commits cover the lag.
fn trend(records: i64, growth: i64, elapsed_ms: i64, step_max: i64) -> Option<Forecast> {
    let per_ms = growth as f64 / elapsed_ms as f64;
    if records / 2 <= step_max {
        None
    } else if growth > step_max {
        Some(Forecast::FallingBehind { records_per_second: per_ms * 1_000.0 })
    } else if growth < 0 {
        Some(Forecast::CatchingUp { zero_in_ms: (records as f64 / -per_ms).round() as i64 })
    } else {
        Some(Forecast::Steady)
    }
}
