//! A total, and statistics over the most recent windows, as in Kafka's metrics.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

/// `metrics.sample.window.ms` and `metrics.num.samples`.
#[derive(Clone, Copy)]
pub(super) struct Windows {
    pub(super) length: Duration,
    pub(super) count: u32,
}

#[derive(Clone, Copy)]
pub(super) enum Statistic {
    Total,
    Last,
    /// Per second.
    Rate,
    Average,
    Maximum,
    Minimum,
}

#[derive(Default)]
pub(super) struct Sensor {
    total: f64,
    last: f64,
    samples: VecDeque<Sample>,
}

struct Sample {
    start: Instant,
    count: f64,
    sum: f64,
    minimum: f64,
    maximum: f64,
}

impl Sensor {
    pub(super) fn record(&mut self, value: f64, windows: Windows, now: Instant) {
        self.total += value;
        self.last = value;
        if let Some(sample) = self.samples.front_mut().filter(|it| now - it.start < windows.length)
        {
            sample.count += 1.0;
            sample.sum += value;
            sample.minimum = sample.minimum.min(value);
            sample.maximum = sample.maximum.max(value);
        } else {
            let sample =
                Sample { start: now, count: 1.0, sum: value, minimum: value, maximum: value };
            self.samples.push_front(sample);
            self.samples.truncate(windows.count as usize);
        }
    }

    /// Without recent values the result is 0, where Kafka reports NaN.
    pub(super) fn read(&self, statistic: Statistic, windows: Windows, now: Instant) -> f64 {
        let span = windows.length.saturating_mul(windows.count);
        let recent = || self.samples.iter().filter(|sample| now - sample.start < span);
        let sum = recent().map(|sample| sample.sum).reduce(|left, right| left + right);
        let value = match statistic {
            Statistic::Total => Some(self.total),
            Statistic::Last => Some(self.last),
            Statistic::Rate => sum
                .zip(recent().next_back())
                .map(|(sum, oldest)| sum / (now - oldest.start).max(windows.length).as_secs_f64()),
            Statistic::Average => sum.map(|sum| sum / recent().map(|it| it.count).sum::<f64>()),
            Statistic::Maximum => recent().map(|sample| sample.maximum).reduce(f64::max),
            Statistic::Minimum => recent().map(|sample| sample.minimum).reduce(f64::min),
        };
        value.unwrap_or(0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::Statistic::{Average, Maximum, Rate, Total};
    use super::*;

    #[test]
    fn old_windows_count_only_for_the_total() {
        let (windows, start) =
            (Windows { length: Duration::from_secs(10), count: 2 }, Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut sensor = Sensor::default();
        for (value, seconds) in [(50.0, 0), (10.0, 12), (30.0, 13)] {
            sensor.record(value, windows, at(seconds));
        }
        let read = |now| [Total, Rate, Average, Maximum].map(|it| sensor.read(it, windows, now));
        assert_eq!(read(at(15)), [90.0, 6.0, 30.0, 50.0]);
        assert_eq!(read(at(21)), [90.0, 4.0, 20.0, 30.0]);
        assert_eq!(read(at(40)), [90.0, 0.0, 0.0, 0.0]);
    }
}
