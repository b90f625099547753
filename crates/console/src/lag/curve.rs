//! The lag of one group over the last hour, and the forecast that follows from it. Pure.
//!
//! Invariant: samples are in order of time and bounded in number; older ones are thinned first.

use client::TopicPartition;
use serde::Serialize;

use super::progress::Progress;
use super::{Forecast, Lag, Reading, WINDOW_MS, WINDOW_MS_MIN, offset_sum};

const HISTORY_MS: i64 = 3_600_000;
const SAMPLE_INTERVAL_MS_MIN: i64 = 1_000;
const WINDOW_SAMPLE_COUNT_MIN: usize = 3;
/// The share of the variance that a line must explain to count as a trend.
const DETERMINATION_MIN: f64 = 0.6;

#[derive(Debug, Default)]
pub(crate) struct Curve {
    samples: Vec<Sample>,
    /// The wrapping sum of the committed offsets.
    pub offset_sum: i64,
    /// The time of the latest commit that was observed.
    commit_ms: Option<i64>,
    /// The time at which the offsets last went back. Earlier samples are not part of the trend.
    rewind_ms: Option<i64>,
    progress: Progress,
}

/// Unknown figures are NaN, which is null in JSON.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Sample {
    pub time_ms: i64,
    pub records: f32,
    age_ms: f32,
}

impl Curve {
    pub(crate) fn push(
        &mut self,
        time_ms: i64,
        readings: &[Reading],
        has_members: bool,
        count_max: usize,
    ) {
        let lag = Lag::total(readings.iter().map(|it| it.lag));
        let sum = offset_sum(readings.iter().map(|it| &it.position));
        match sum.wrapping_sub(self.offset_sum) {
            _ if self.samples.is_empty() => {}
            0 => {}
            1.. => self.commit_ms = Some(time_ms),
            // A reset raises the lag in one step, which says nothing about the consumers' speed.
            ..0 => (self.rewind_ms, self.commit_ms) = (Some(time_ms), None),
        }
        // The clock was set back.
        self.rewind_ms = self.rewind_ms.filter(|it| *it <= time_ms);
        self.offset_sum = sum;
        // Consumers that assign their own partitions commit without being members.
        if has_members || self.commit_ms.is_some_and(|it| time_ms - it < WINDOW_MS) {
            self.progress.push(time_ms, readings);
        } else {
            self.progress.push_idle(time_ms, readings);
        }
        // The upper bound applies after the clock was set back.
        self.samples.retain(|it| (time_ms - HISTORY_MS..time_ms).contains(&it.time_ms));
        if let [.., before, last] = self.samples[..]
            && last.time_ms - before.time_ms < SAMPLE_INTERVAL_MS_MIN
        {
            self.samples.pop();
        }
        while self.samples.len() >= count_max
            && let Some(index) = self.densest(time_ms)
        {
            self.samples.remove(index);
        }
        self.samples.push(Sample {
            time_ms,
            records: lag.map_or(f32::NAN, |lag| lag.records.0 as f32),
            age_ms: lag.and_then(|lag| lag.age_ms).map_or(f32::NAN, |ms| ms as f32),
        });
    }

    pub(crate) fn samples(&self) -> &[Sample] {
        &self.samples
    }

    /// The longest time for which a partition has had lag without a commit, once that is a window.
    pub(crate) fn stalled_ms(&self) -> Option<i64> {
        self.progress.stalled_ms()
    }

    pub(crate) fn forecast_of(&self, partition: &TopicPartition) -> Option<Forecast> {
        self.progress.forecast_of(partition)
    }

    /// None while there are too few samples.
    pub(crate) fn forecast(&self) -> Option<Forecast> {
        if let Some(for_ms) = self.stalled_ms() {
            return Some(Forecast::Stalled { for_ms });
        }
        let last = self.samples.last().filter(|last| !last.records.is_nan())?;
        if last.records == 0.0 {
            return Some(Forecast::CaughtUp);
        }
        self.progress.worst(self.trend_until(last))
    }

    /// The trend of the total lag.
    fn trend_until(&self, last: &Sample) -> Option<Forecast> {
        let recent = self.samples.iter().rev().take_while(|it| Some(it.time_ms) >= self.rewind_ms);
        let known = recent.filter(|it| !it.records.is_nan()).enumerate();
        let window = known.take_while(|(index, it)| {
            *index < WINDOW_SAMPLE_COUNT_MIN || last.time_ms - it.time_ms <= WINDOW_MS
        });
        let points = window.map(|(_, it)| ((it.time_ms - last.time_ms) as f64, it.records.into()));
        let points: Vec<(f64, f64)> = points.collect();
        if points.len() < WINDOW_SAMPLE_COUNT_MIN || -points.last()?.0 < WINDOW_MS_MIN as f64 {
            return None;
        }
        Some(match slope(&points) {
            Some(per_ms) if per_ms < 0.0 => Forecast::CatchingUp {
                zero_in_ms: (f64::from(last.records) / -per_ms).round() as i64,
            },
            Some(per_ms) => Forecast::FallingBehind { records_per_second: per_ms * 1_000.0 },
            None => Forecast::Steady,
        })
    }

    /// The index of the sample whose neighbors are closest, relative to its age.
    fn densest(&self, now_ms: i64) -> Option<usize> {
        let gaps = self.samples.windows(3).map(|it| {
            (it[2].time_ms - it[0].time_ms) * HISTORY_MS / (now_ms - it[1].time_ms + WINDOW_MS)
        });
        gaps.zip(1..).min().map(|(_, index)| index)
    }
}

/// The slope of the least-squares line; none if it fits poorly.
fn slope(points: &[(f64, f64)]) -> Option<f64> {
    let mean = |term: &dyn Fn(f64, f64) -> f64| {
        points.iter().map(|&(x, y)| term(x, y)).sum::<f64>() / points.len() as f64
    };
    let (mean_x, mean_y) = (mean(&|x, _| x), mean(&|_, y| y));
    let covariance = mean(&|x, y| (x - mean_x) * (y - mean_y));
    let variance_x = mean(&|x, _| (x - mean_x).powi(2));
    let variance_y = mean(&|_, y| (y - mean_y).powi(2));
    let fits = covariance.powi(2) > DETERMINATION_MIN * variance_x * variance_y;
    fits.then_some(covariance / variance_x)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lag::NO_COMMIT;
    use crate::lag::scan::Scan;

    /// The committed offset and the high watermark of a partition at a second.
    type Offsets = fn(i64) -> (i64, i64);

    const DRAINING: Offsets = |at| (at * 1_000, 200_000);

    fn reading(index: i32, (committed, end): (i64, i64)) -> Reading {
        let lag = Some(Scan::at(committed.max(0)).lag(end, 0));
        let position = (TopicPartition::new("t", index).into(), committed);
        Reading { position, lag, is_subscribed: true }
    }

    /// Samples the partitions every two seconds.
    fn curve_of(seconds: i64, partitions: &[Offsets]) -> Curve {
        let mut curve = Curve::default();
        for second in (0..=seconds).step_by(2) {
            let readings = (0..).zip(partitions).map(|(index, at)| reading(index, at(second)));
            curve.push(second * 1_000, &Vec::from_iter(readings), true, 64);
        }
        curve
    }

    fn curve(seconds: i64, offsets: Offsets) -> Curve {
        curve_of(seconds, &[offsets])
    }

    fn beside_a_draining_partition(seconds: i64, offsets: Offsets) -> Option<Forecast> {
        curve_of(seconds, &[DRAINING, offsets]).forecast()
    }

    #[test]
    fn a_falling_total_does_not_hide_a_failing_partition() {
        let forecast = beside_a_draining_partition;
        assert_eq!(forecast(20, |_| (3, 9)), None);
        assert_eq!(forecast(70, |_| (3, 9)), Some(Forecast::Stalled { for_ms: 70_000 }));
        let growing = Forecast::FallingBehind { records_per_second: 500.0 };
        assert_eq!(forecast(70, |at| (at, at * 501 + 1)), Some(growing));
        assert_eq!(forecast(70, |at| (at, at + 500)), Some(Forecast::Steady));
        let slowest = Forecast::CatchingUp { zero_in_ms: 930_000 };
        assert_eq!(forecast(70, |at| (at, 1_000)), Some(slowest));
        let healthy = forecast(70, |at| (at / 30 * 300, at * 10 + 1));
        assert!(matches!(healthy, Some(Forecast::CatchingUp { .. })), "{healthy:?}");
    }

    #[test]
    fn a_partition_without_a_commit_stalls_only_after_new_records() {
        let forecast = beside_a_draining_partition;
        let uncommitted = Some(Forecast::Uncommitted { partition_count: 1 });
        assert_eq!(forecast(70, |_| (NO_COMMIT, 9)), uncommitted);
        let stalled = Forecast::Stalled { for_ms: 68_000 };
        assert_eq!(forecast(70, |at| (NO_COMMIT, 9 + at)), Some(stalled));
        assert_eq!(curve(70, |at| (NO_COMMIT, 9 + at)).forecast(), uncommitted);
    }

    #[test]
    fn a_stall_outlasts_an_unknown_lag_but_not_the_subscription() {
        let mut curve = curve(70, |_| (3, 9));
        curve.push(72_000, &[Reading { lag: None, ..reading(0, (3, 9)) }], true, 64);
        assert_eq!(curve.stalled_ms(), Some(72_000));
        curve.push(74_000, &[Reading { is_subscribed: false, ..reading(0, (3, 9)) }], true, 64);
        assert_eq!(curve.stalled_ms(), None);
    }

    #[test]
    fn the_forecast_follows_the_difference_of_the_rates() {
        let catching_up = |at| (at * 30, 1_000 + at * 10);
        assert_eq!(curve(4, catching_up).forecast(), None);
        let expected = Forecast::CatchingUp { zero_in_ms: 30_000 };
        assert_eq!(curve(20, catching_up).forecast(), Some(expected));
        assert_eq!(curve(50, catching_up).forecast(), Some(Forecast::CaughtUp));
        let expected = Forecast::FallingBehind { records_per_second: 500.0 };
        assert_eq!(curve(20, |at| (at, at * 501)).forecast(), Some(expected));
        assert_eq!(curve(70, |_| (3, 9)).forecast(), Some(Forecast::Stalled { for_ms: 70_000 }));
    }

    #[test]
    fn a_rewind_of_a_stopped_group_is_no_growth() {
        let mut curve = Curve::default();
        for second in 0..120 {
            let committed = if second < 30 { 300 } else { 0 };
            curve.push(second * 1_000, &[reading(0, (committed, 300))], false, 64);
            let forecast = curve.forecast();
            assert!(!matches!(forecast, Some(Forecast::FallingBehind { .. })), "at {second} s");
        }
    }

    #[test]
    fn periodic_commits_are_no_trend() {
        for seconds in 60..120 {
            let sawtooth = curve(seconds, |at| (at / 30 * 3_000, at * 100 + 1));
            assert_eq!(sawtooth.forecast(), Some(Forecast::Steady), "{seconds}");
        }
    }

    #[test]
    fn a_bounded_curve_spans_the_hour_and_survives_a_clock_that_is_set_back() {
        let mut curve = curve(7_200, |at| (at, at + 1));
        assert!(curve.samples.len() <= 64);
        assert!((3_600_000..4_200_000).contains(&curve.samples[0].time_ms));
        curve.push(5, &[], true, 64);
        assert_eq!((curve.samples.len(), curve.forecast()), (1, None));
    }

    #[test]
    fn lag_that_no_member_reads_never_reaches_zero() {
        let forecast = |end| {
            let mut curve = Curve::default();
            for second in 0..20 {
                let abandoned = Reading { is_subscribed: false, ..reading(1, (3, end)) };
                curve.push(second * 1_000, &[reading(0, DRAINING(second)), abandoned], true, 64);
            }
            curve.forecast()
        };
        assert_eq!(forecast(9), Some(Forecast::Steady));
        assert!(matches!(forecast(3), Some(Forecast::CatchingUp { .. })));
    }

    #[test]
    fn a_partition_that_drains_a_burst_is_not_falling_behind() {
        let early: Offsets = |at| if at < 10 { (0, 1) } else { ((at - 10) * 5_000, 1_000_000) };
        let partition = TopicPartition::new("t", 0);
        let draining = |zero_in_ms| Some(Forecast::CatchingUp { zero_in_ms });
        assert_eq!(curve(60, early).forecast_of(&partition), draining(150_000));
        assert_eq!(curve(80, early).forecast(), draining(130_000));
        let late: Offsets = |at| if at < 50 { (0, 1) } else { ((at - 50) * 5_000, 1_000_000) };
        assert_eq!(curve(80, late).forecast_of(&partition), draining(170_000));
        let bursts = beside_a_draining_partition(78, |at| (at * 10, (at / 20 + 1) * 2_000));
        assert!(matches!(bursts, Some(Forecast::FallingBehind { .. })), "{bursts:?}");
    }

    #[test]
    fn a_group_without_members_is_judged_by_partition_only_while_it_commits() {
        let without_members = |first: Offsets| {
            let mut curve = Curve::default();
            for second in 0..=70 {
                let readings = [reading(0, first(second)), reading(1, (3, 9))];
                curve.push(second * 1_000, &readings, false, 64);
            }
            curve
        };
        let idle = without_members(|_| (3, 9));
        assert_eq!(idle.forecast(), Some(Forecast::Stalled { for_ms: 70_000 }));
        assert_eq!(idle.progress.backlog_count(), 0);
        let committing = without_members(DRAINING);
        assert_eq!(committing.forecast(), Some(Forecast::Stalled { for_ms: 69_000 }));
        assert_eq!(committing.progress.backlog_count(), 2);
    }
}
