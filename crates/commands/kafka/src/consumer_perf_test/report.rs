//! Prints a throughput report as JSON, or as a line of text in the format of Kafka's tool.

use std::io;

use java::DateFormat;
use terminal::json_line::Object;
use terminal::measures::decimal;
use terminal::output::Output;

#[derive(Debug, PartialEq)]
pub(super) struct Report {
    pub(super) time: Time,
    /// The total since the start of the test. `record_count` is also such a total.
    pub(super) mebibytes: f64,
    pub(super) record_count: u64,
    pub(super) rates: Rates,
    /// The time during which the consumer had no partitions.
    pub(super) rebalance_ms: i64,
    /// The elapsed time minus `rebalance_ms`.
    pub(super) fetch_ms: i64,
    /// The rates over `fetch_ms`.
    pub(super) fetch_rates: Rates,
}

/// The time of the report, in milliseconds since the Unix epoch.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Time {
    /// A report during the test, with the rates since the previous report.
    Now(i64),
    /// The report about the whole test.
    Whole { start_ms: i64, end_ms: i64 },
}

/// Amounts per second.
#[derive(Debug, PartialEq)]
pub(super) struct Rates {
    pub(super) mebibytes: f64,
    pub(super) records: f64,
}

/// The names of the columns.
pub(super) fn header(is_detailed: bool) -> String {
    let times = if is_detailed { "time, threadId" } else { "start.time, end.time" };
    format!(
        "{times}, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, \
         rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec"
    )
}

impl Report {
    /// Prints the report. `dates` formats the times in text output.
    ///
    /// # Errors
    /// Fails if the output cannot be written.
    pub(super) fn print(&self, dates: &DateFormat, out: &mut dyn Output) -> io::Result<()> {
        out.rows([self.object()], || format!("{}\n", self.text(dates)))
    }

    fn text(&self, dates: &DateFormat) -> String {
        let times = match self.time {
            // The second column is the thread id, which is always 0 because there is one consumer.
            Time::Now(now_ms) => [dates.format(now_ms), "0".to_owned()],
            Time::Whole { start_ms, end_ms } => [start_ms, end_ms].map(|ms| dates.format(ms)),
        };
        format!(
            "{}, {}, {}, {}, {}, {}, {}, {}, {}",
            times.join(", "),
            decimal(self.mebibytes, 4),
            decimal(self.rates.mebibytes, 4),
            self.record_count,
            decimal(self.rates.records, 4),
            self.rebalance_ms,
            self.fetch_ms,
            decimal(self.fetch_rates.mebibytes, 4),
            decimal(self.fetch_rates.records, 4),
        )
    }

    fn object(&self) -> Object {
        let object = Object::new();
        let object = match self.time {
            Time::Now(now_ms) => object.with("isSummary", false).with("timestamp", now_ms),
            Time::Whole { start_ms, end_ms } => object
                .with("isSummary", true)
                .with("startTimestamp", start_ms)
                .with("endTimestamp", end_ms),
        };
        object
            .with("recordCount", self.record_count)
            .with("recordsPerSecond", self.rates.records)
            .with("mebibytes", self.mebibytes)
            .with("mebibytesPerSecond", self.rates.mebibytes)
            .with("rebalanceMs", self.rebalance_ms)
            .with("fetchMs", self.fetch_ms)
            .with("fetchRecordsPerSecond", self.fetch_rates.records)
            .with("fetchMebibytesPerSecond", self.fetch_rates.mebibytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(time: Time) -> Report {
        Report {
            time,
            mebibytes: 1.0,
            record_count: 1024,
            rates: Rates { mebibytes: 0.5, records: 512.0 },
            rebalance_ms: 1_000,
            fetch_ms: 900,
            fetch_rates: Rates { mebibytes: 1.25, records: 1024.0 },
        }
    }

    #[test]
    fn in_text_there_are_columns() {
        let dates = DateFormat::new("yyyy-MM-dd HH:mm:ss:SSS").unwrap();
        let rest = "1.0000, 0.5000, 1024, 512.0000, 1000, 900, 1.2500, 1024.0000";
        let now = report(Time::Now(1_000)).text(&dates);
        assert_eq!(now, format!("1970-01-01 00:00:01:000, 0, {rest}"));
        let whole = Time::Whole { start_ms: 1_000, end_ms: 3_000 };
        let times = "1970-01-01 00:00:01:000, 1970-01-01 00:00:03:000";
        assert_eq!(report(whole).text(&dates), format!("{times}, {rest}"));
    }

    #[test]
    fn in_json_the_units_stand_in_the_names() {
        let expected = "{\"isSummary\":false,\"timestamp\":7,\"recordCount\":1024,\
                        \"recordsPerSecond\":512.0,\"mebibytes\":1.0,\"mebibytesPerSecond\":0.5,\
                        \"rebalanceMs\":1000,\"fetchMs\":900,\"fetchRecordsPerSecond\":1024.0,\
                        \"fetchMebibytesPerSecond\":1.25}";
        assert_eq!(report(Time::Now(7)).object().finish(), expected);
    }
}
