//! The lag of one group over the last hour, and the forecast that follows from it. Pure.
//!
//! Invariant: samples are in order of time and bounded in number; older ones are thinned first.

use serde::Serialize;

use super::Lag;

const HISTORY_MS: i64 = 3_600_000;
const SAMPLE_INTERVAL_MS_MIN: i64 = 1_000;
/// Twice the commit interval of Kafka Streams, so that the sawtooth of commits is not a trend.
const WINDOW_MS: i64 = 60_000;
/// Twice the default of `auto.commit.interval.ms`.
const WINDOW_MS_MIN: i64 = 10_000;
const WINDOW_SAMPLE_COUNT_MIN: usize = 3;
/// The share of the variance that a line must explain to count as a trend.
const DETERMINATION_MIN: f64 = 0.6;

#[derive(Debug, Default)]
pub(crate) struct Curve {
    samples: Vec<Sample>,
    /// The wrapping sum of the committed offsets.
    pub progress: i64,
    /// The time since which the group has lag without committing.
    waiting_since_ms: Option<i64>,
}

/// Unknown figures are NaN, which is null in JSON.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Sample {
    pub time_ms: i64,
    pub records: f32,
    age_ms: f32,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(crate) enum Forecast {
    CaughtUp,
    CatchingUp { zero_in_ms: i64 },
    Steady,
    FallingBehind { records_per_second: f64 },
    Stalled { for_ms: i64 },
}

impl Curve {
    pub(crate) fn push(&mut self, time_ms: i64, lag: Option<Lag>, progress: i64, count_max: usize) {
        let has_lag = lag.is_some_and(|lag| lag.records.0 > 0);
        let since_ms =
            self.waiting_since_ms.filter(|ms| progress == self.progress && *ms <= time_ms);
        self.waiting_since_ms = has_lag.then(|| since_ms.unwrap_or(time_ms));
        self.progress = progress;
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

    /// The time for which the group has had lag without committing, once that is a whole window.
    pub(crate) fn stalled_ms(&self) -> Option<i64> {
        Some(self.samples.last()?.time_ms - self.waiting_since_ms?).filter(|ms| *ms >= WINDOW_MS)
    }

    /// None while there are too few samples.
    pub(crate) fn forecast(&self) -> Option<Forecast> {
        let last = self.samples.last().filter(|last| !last.records.is_nan())?;
        if self.waiting_since_ms.is_none() {
            return Some(Forecast::CaughtUp);
        }
        if let Some(for_ms) = self.stalled_ms() {
            return Some(Forecast::Stalled { for_ms });
        }
        let known = self.samples.iter().rev().filter(|it| !it.records.is_nan()).enumerate();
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

    /// The index of the sample whose neighbours are closest, relative to its age.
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
    use crate::lag::scan::Scan;

    /// Samples the committed offset and the high watermark every two seconds.
    fn curve(seconds: i64, offsets: fn(i64) -> (i64, i64)) -> Curve {
        let mut curve = Curve::default();
        for second in (0..=seconds).step_by(2) {
            let (committed, end) = offsets(second);
            curve.push(second * 1_000, Some(Scan::at(committed).lag(end, 0)), committed, 64);
        }
        curve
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
        curve.push(5, None, 0, 64);
        assert_eq!((curve.samples.len(), curve.forecast()), (1, None));
    }
}
