//! Counts the consumed records and bytes, and computes the rates that `report` prints.

use terminal::measures::mebibytes;

use super::report::{Rates, Report, Time};

/// The current totals, and the totals at the time of the last report.
#[derive(Debug)]
pub(super) struct Progress {
    pub(super) record_count: u64,
    bytes: u64,
    reported: Reported,
}

#[derive(Debug)]
struct Reported {
    record_count: u64,
    bytes: u64,
    at_ms: i64,
}

/// The start and end of a test, and the time during which the consumer had no partitions.
#[derive(Debug)]
pub(super) struct Total {
    pub(super) start_ms: i64,
    pub(super) end_ms: i64,
    pub(super) rebalance_ms: i64,
}

impl Progress {
    pub(super) fn new(now_ms: i64) -> Self {
        Self {
            record_count: 0,
            bytes: 0,
            reported: Reported { record_count: 0, bytes: 0, at_ms: now_ms },
        }
    }

    pub(super) fn add(&mut self, size_bytes: usize) {
        self.record_count += 1;
        self.bytes += size_bytes as u64;
    }

    /// Returns a report with the rates since the previous report, and starts a new interval.
    pub(super) fn report(&mut self, now_ms: i64, rebalance_ms: i64) -> Report {
        let elapsed_ms = now_ms - self.reported.at_ms;
        let fetch_ms = elapsed_ms - rebalance_ms;
        let records = (self.record_count - self.reported.record_count) as f64;
        let read = mebibytes(self.bytes - self.reported.bytes);
        let rate = |amount: f64, ms: i64| 1000.0 * amount / ms as f64;
        let fetch_rate = |amount: f64| match fetch_ms {
            ..=0 => 0.0,
            _ => rate(amount, fetch_ms),
        };
        self.reported =
            Reported { record_count: self.record_count, bytes: self.bytes, at_ms: now_ms };
        Report {
            time: Time::Now(now_ms),
            mebibytes: mebibytes(self.bytes),
            record_count: self.record_count,
            rates: Rates { mebibytes: rate(read, elapsed_ms), records: rate(records, elapsed_ms) },
            rebalance_ms,
            fetch_ms,
            fetch_rates: Rates { mebibytes: fetch_rate(read), records: fetch_rate(records) },
        }
    }

    /// Returns the time of the last report, or the start time if there has been no report.
    pub(super) fn report_ms(&self) -> i64 {
        self.reported.at_ms
    }

    /// Returns the report for the whole test.
    pub(super) fn total(&self, total: &Total) -> Report {
        let Total { start_ms, end_ms, rebalance_ms } = *total;
        let fetch_ms = end_ms - start_ms - rebalance_ms;
        let read = mebibytes(self.bytes);
        let rates = |ms: i64| {
            let seconds = ms as f64 / 1000.0;
            Rates { mebibytes: read / seconds, records: self.record_count as f64 / seconds }
        };
        Report {
            time: Time::Whole { start_ms, end_ms },
            mebibytes: read,
            record_count: self.record_count,
            rates: rates(end_ms - start_ms),
            rebalance_ms,
            fetch_ms,
            fetch_rates: rates(fetch_ms),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn rates(mebibytes: f64, records: f64) -> Rates {
        Rates { mebibytes, records }
    }

    #[test]
    fn all_of_it_is_told_with_and_without_the_time_of_rebalances() {
        let mut progress = Progress::new(0);
        (0..1024).for_each(|_| progress.add(1024));
        let total = progress.total(&Total { start_ms: 1_000, end_ms: 3_000, rebalance_ms: 1_000 });
        assert_eq!((total.mebibytes, total.record_count), (1.0, 1024));
        assert_eq!(total.rates, rates(0.5, 512.0));
        assert_eq!((total.rebalance_ms, total.fetch_ms), (1_000, 1_000));
        assert_eq!(total.fetch_rates, rates(1.0, 1024.0));
    }

    #[test]
    fn a_report_is_of_what_came_since_the_last_one() {
        let mut progress = Progress::new(0);
        progress.add(1 << 20);
        let first = progress.report(1000, 500);
        assert_eq!((first.mebibytes, first.record_count), (1.0, 1));
        assert_eq!(first.rates, rates(1.0, 1.0));
        assert_eq!(first.fetch_rates, rates(2.0, 2.0));
        progress.add(1 << 20);
        let second = progress.report(3000, 2000);
        assert_eq!((second.mebibytes, second.record_count), (2.0, 2));
        assert_eq!(second.rates, rates(0.5, 0.5));
        assert_eq!((second.fetch_ms, second.fetch_rates), (0, rates(0.0, 0.0)));
    }
}
