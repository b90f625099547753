//! The statistics of a sensor, as in Kafka's metrics. Times are durations since any fixed start.
//!
//! Totals cover the life of a sensor. All other statistics cover the most recent sample windows, by
//! default the last 30 to 60 seconds.

use std::collections::VecDeque;
use std::time::Duration;

/// `metrics.sample.window.ms` and `metrics.num.samples`, which is at least 1.
#[derive(Debug, Clone, Copy)]
pub struct Sampling {
    pub window: Duration,
    pub count: u32,
    /// Whether a window starts at a multiple of its length, which must not be 0 then, as in
    /// Streams. Otherwise it starts with its first value, as in Connect.
    pub is_aligned: bool,
}

/// Any number of recorded values. Durations are in nanoseconds.
#[derive(Debug, Clone, Copy)]
pub struct Summary {
    pub count: u64,
    pub sum: i128,
    min: i64,
    max: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Statistic {
    CountTotal,
    CountRate,
    SumTotal,
    SumRate,
    Average,
    Min,
    Max,
    AverageMs,
    MaxMs,
    /// The recorded durations as a fraction of the elapsed time.
    TimeRatio,
    /// The sum as a fraction of the sum of the parent sensor.
    Share,
    /// The last value, or the value of a gauge.
    Current,
}

#[derive(Debug, Default)]
pub struct Samples {
    total: Summary,
    last: i64,
    /// Oldest first, each with its start in nanoseconds.
    windows: VecDeque<(u128, Summary)>,
}

impl Summary {
    /// `count` equal values with this sum. `count` must not be 0.
    #[inline]
    pub fn spread(sum: i64, count: u64) -> Self {
        let each = sum / count.cast_signed();
        Self { count, sum: sum.into(), min: each, max: each }
    }

    #[inline]
    pub fn add(&mut self, value: i64) {
        self.merge(Self { count: 1, sum: value.into(), min: value, max: value });
    }

    #[inline]
    fn merge(&mut self, other: Self) {
        self.count += other.count;
        self.sum += other.sum;
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
    }
}

impl Default for Summary {
    #[inline]
    fn default() -> Self {
        Self { count: 0, sum: 0, min: i64::MAX, max: i64::MIN }
    }
}

impl Samples {
    pub fn add(&mut self, summary: Summary, sampling: Sampling, now: Duration) {
        self.total.merge(summary);
        self.last = summary.max;
        let (now_ns, window_ns) = (now.as_nanos(), sampling.window.as_nanos());
        while self.windows.pop_front_if(|(start, _)| sampling.is_expired(*start, now)).is_some() {}
        match self.windows.back_mut() {
            Some((start, latest)) if now_ns < *start + window_ns => latest.merge(summary),
            _ if sampling.is_aligned => {
                self.windows.push_back((now_ns - now_ns % window_ns, summary))
            }
            _ => self.windows.push_back((now_ns, summary)),
        }
    }

    /// As in Java, an average, minimum or maximum of no values is NaN. A share yields the sum.
    pub fn value(&self, statistic: Statistic, sampling: Sampling, now: Duration) -> f64 {
        let windows = self.windows.iter().filter(|(start, _)| !sampling.is_expired(*start, now));
        let oldest_ns = windows.clone().next().map_or(now.as_nanos(), |(start, _)| *start);
        let (elapsed_ns, elapsed_s) = sampling.elapsed(oldest_ns, now);
        let mut recent = Summary::default();
        windows.for_each(|(_, summary)| recent.merge(*summary));
        let (count, sum) = (recent.count as f64, recent.sum as f64);
        let extreme = |value: i64| if recent.count == 0 { f64::NAN } else { value as f64 };
        match statistic {
            Statistic::CountTotal => self.total.count as f64,
            Statistic::CountRate => count / elapsed_s,
            Statistic::SumTotal => self.total.sum as f64,
            Statistic::SumRate => sum / elapsed_s,
            Statistic::Average => sum / count,
            Statistic::Min => extreme(recent.min),
            Statistic::Max => extreme(recent.max),
            Statistic::AverageMs => sum / count / 1e6,
            Statistic::MaxMs => extreme(recent.max) / 1e6,
            Statistic::TimeRatio => sum / elapsed_ns,
            Statistic::Share => sum,
            Statistic::Current => self.last as f64,
        }
    }
}

impl Sampling {
    fn is_expired(self, start_ns: u128, now: Duration) -> bool {
        now.as_nanos() >= start_ns + self.window.as_nanos() * u128::from(self.count)
    }

    /// The time that the windows cover: in nanoseconds for ratios, and in seconds for rates. As in
    /// Java, the latter has a minimum, so that the first values do not appear as a huge rate.
    fn elapsed(self, oldest_ns: u128, now: Duration) -> (f64, f64) {
        let (now_ns, window_ns) = (now.as_nanos(), self.window.as_nanos());
        if !self.is_aligned {
            let age = now.saturating_sub(Duration::from_nanos_u128(oldest_ns));
            return (age.as_nanos().max(1) as f64, age.max(self.window).as_secs_f64());
        }
        let first = (now_ns / window_ns).saturating_sub(u128::from(self.count - 1));
        let elapsed_ns = (now_ns - first * window_ns).max(1) as f64;
        let complete_s = self.window.as_secs_f64() * f64::from(self.count - 1);
        (elapsed_ns, complete_s.max(elapsed_ns / 1e9))
    }
}

#[cfg(test)]
mod tests {
    use super::Statistic::{Average, CountTotal, Max, Min, SumRate};
    use super::*;

    fn check(is_aligned: bool, values: &[(u64, i64)], now_s: u64, expect: &str) {
        let sampling = Sampling { window: Duration::from_secs(30), count: 2, is_aligned };
        let mut samples = Samples::default();
        for (time_s, value) in values {
            samples.add(Summary::spread(*value, 1), sampling, Duration::from_secs(*time_s));
        }
        assert!(samples.windows.len() <= 2);
        let value = |statistic| samples.value(statistic, sampling, Duration::from_secs(now_s));
        assert_eq!(format!("{:?}", [CountTotal, SumRate, Average, Min, Max].map(value)), expect);
    }

    #[test]
    fn old_windows_count_only_towards_totals() {
        check(true, &[], 0, "[0.0, 0.0, NaN, NaN, NaN]");
        check(true, &[(0, 90)], 1, "[1.0, 3.0, 90.0, 90.0, 90.0]");
        check(true, &[(0, 90), (40, 10)], 50, "[2.0, 2.0, 50.0, 10.0, 90.0]");
        check(true, &[(0, 90), (40, 10), (65, 30)], 70, "[3.0, 1.0, 20.0, 10.0, 30.0]");
        check(true, &[(0, i64::MAX), (1, i64::MAX)], 60, "[2.0, 0.0, NaN, NaN, NaN]");
    }

    #[test]
    fn an_unaligned_window_starts_with_its_first_value() {
        let values = [(0, 150), (36, 30), (39, 90)];
        check(false, &values, 45, "[3.0, 6.0, 90.0, 30.0, 150.0]");
        check(false, &values, 63, "[3.0, 4.0, 60.0, 30.0, 90.0]");
        check(false, &values, 95, "[3.0, 2.0338983050847457, 60.0, 30.0, 90.0]");
        check(false, &values, 96, "[3.0, 0.0, NaN, NaN, NaN]");
    }
}
