//! Accumulates the statistics of acknowledged records, and produces reports from them.

use terminal::measures::mebibytes;

use super::report::Report;

/// The number of latencies that are kept for the percentiles.
const SAMPLE_COUNT_MAX: u64 = 500_000;

/// The totals of the whole test, and the totals since the last report.
#[derive(Debug)]
pub(super) struct Stats {
    start_ms: i64,
    /// The distance between two samples, in records.
    sampling: u64,
    latencies_ms: Vec<i64>,
    reporting_interval_ms: i64,
    is_steady: bool,
    is_silent: bool,
    total: Sums,
    window: Sums,
    window_start_ms: i64,
}

#[derive(Debug, Default)]
struct Sums {
    count: u64,
    bytes: u64,
    latency_ms: i64,
    latency_ms_max: i64,
}

impl Stats {
    /// Creates the statistics for a test of `record_count` records, which must not be 0.
    pub(super) fn new(
        record_count: u64,
        reporting_interval_ms: i64,
        is_steady: bool,
        start_ms: i64,
    ) -> Self {
        let sampling = record_count / record_count.clamp(1, SAMPLE_COUNT_MAX);
        Self {
            start_ms,
            sampling: sampling.max(1),
            latencies_ms: Vec::new(),
            reporting_interval_ms,
            is_steady,
            is_silent: false,
            total: Sums::default(),
            window: Sums::default(),
            window_start_ms: start_ms,
        }
    }

    /// Suppresses all reports but the last one.
    pub(super) fn suppress_reports(&mut self) {
        self.is_silent = true;
    }

    /// Adds a record that was sent at `sent_ms`. Returns a report if one is due.
    pub(super) fn record(
        &mut self,
        sent_ms: i64,
        size_bytes: usize,
        now_ms: i64,
    ) -> Option<Report> {
        let latency_ms = now_ms - sent_ms;
        if self.total.count.is_multiple_of(self.sampling) {
            self.latencies_ms.push(latency_ms);
        }
        self.total.add(latency_ms, size_bytes);
        self.window.add(latency_ms, size_bytes);
        if now_ms - self.window_start_ms < self.reporting_interval_ms {
            return None;
        }
        let report = Report {
            is_steady: self.is_steady,
            is_first: self.total.count == self.window.count,
            ..self.window.report(now_ms - self.window_start_ms)
        };
        self.window = Sums::default();
        self.window_start_ms = now_ms;
        (!self.is_silent).then_some(report)
    }

    /// Returns the final report, which covers all records.
    pub(super) fn total(&mut self, now_ms: i64) -> Report {
        let shares = [0.5, 0.95, 0.99, 0.999];
        Report {
            is_steady: self.is_steady,
            percentiles_ms: Some(percentiles(&mut self.latencies_ms, shares)),
            ..self.total.report(now_ms - self.start_ms)
        }
    }
}

impl Sums {
    fn add(&mut self, latency_ms: i64, size_bytes: usize) {
        self.count += 1;
        self.bytes += size_bytes as u64;
        self.latency_ms += latency_ms;
        self.latency_ms_max = self.latency_ms_max.max(latency_ms);
    }

    fn report(&self, elapsed_ms: i64) -> Report {
        let rate = |amount: f64| 1000.0 * amount / elapsed_ms as f64;
        Report {
            record_count: self.count,
            records_per_second: rate(self.count as f64),
            mebibytes_per_second: rate(mebibytes(self.bytes)),
            latency_ms_average: self.latency_ms as f64 / self.count as f64,
            latency_ms_max: self.latency_ms_max,
            percentiles_ms: None,
            is_steady: false,
            is_first: false,
        }
    }
}

/// Sorts the samples, and returns the latency at each quantile in `shares`.
fn percentiles<const COUNT: usize>(latencies_ms: &mut [i64], shares: [f64; COUNT]) -> [i64; COUNT] {
    latencies_ms.sort_unstable();
    shares.map(|share| {
        let place = (share * latencies_ms.len() as f64) as usize;
        latencies_ms.get(place).copied().unwrap_or(0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(record_count: u64, interval_ms: i64, is_steady: bool) -> Stats {
        Stats::new(record_count, interval_ms, is_steady, 0)
    }

    #[test]
    fn the_last_report_tells_rates_latencies_and_percentiles() {
        let mut stats = stats(1000, 5000, false);
        for latency_ms in 0..1000 {
            assert_eq!(stats.record(2000 - latency_ms, 1024, 2000), None);
        }
        let expected = Report {
            record_count: 1000,
            records_per_second: 500.0,
            mebibytes_per_second: 0.488_281_25,
            latency_ms_average: 499.5,
            latency_ms_max: 999,
            percentiles_ms: Some([500, 950, 990, 999]),
            is_steady: false,
            is_first: false,
        };
        assert_eq!(stats.total(2000), expected);
    }

    #[test]
    fn a_report_comes_with_the_first_record_behind_the_interval() {
        let mut stats = stats(10, 1000, true);
        assert_eq!(stats.record(0, 1 << 20, 999), None);
        let expected = Report {
            record_count: 2,
            records_per_second: 2.0,
            mebibytes_per_second: 2.0,
            latency_ms_average: 500.0,
            latency_ms_max: 999,
            percentiles_ms: None,
            is_steady: true,
            is_first: true,
        };
        assert_eq!(stats.record(999, 1 << 20, 1000), Some(expected));
        stats.suppress_reports();
        assert_eq!(stats.record(2000, 1, 2000), None);
        let total = stats.total(2000);
        assert_eq!((total.record_count, total.is_steady), (3, true));
    }

    #[test]
    fn of_many_records_only_some_are_samples() {
        let mut stats = stats(1_500_000, 5000, false);
        for _ in 0..30 {
            stats.record(0, 1, 1);
        }
        assert_eq!(stats.latencies_ms.len(), 10);
    }
}
