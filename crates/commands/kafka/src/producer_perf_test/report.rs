//! Reports about acknowledged records: a line of text as in Kafka's tool, or JSON.

use std::io;

use terminal::json_line::Object;
use terminal::measures::decimal;
use terminal::output::Output;

#[derive(Debug, PartialEq)]
pub(super) struct Report {
    pub(super) record_count: u64,
    pub(super) records_per_second: f64,
    pub(super) mebibytes_per_second: f64,
    pub(super) latency_ms_average: f64,
    pub(super) latency_ms_max: i64,
    /// The 50th, 95th, 99th and 99.9th percentile; only in the final report.
    pub(super) percentiles_ms: Option<[i64; 4]>,
    /// Whether the report covers only records after the warmup.
    pub(super) is_steady: bool,
    pub(super) is_first: bool,
}

impl Report {
    /// # Errors
    /// Fails if the output cannot be written.
    pub(super) fn print(&self, out: &mut dyn Output) -> io::Result<()> {
        out.rows([self.object()], || self.text())
    }

    /// Formats the report as Kafka's tool does.
    pub(super) fn text(&self) -> String {
        let Self { record_count, latency_ms_max, .. } = self;
        let bytes = decimal(self.mebibytes_per_second, 2);
        let Some([p50, p95, p99, p999]) = self.percentiles_ms else {
            let start = match self.is_steady && self.is_first {
                true => "In steady state.\n",
                false => "",
            };
            return format!(
                "{start}{record_count} records sent, {} records/sec ({bytes} MB/sec), {} ms avg \
                 latency, {latency_ms_max}.0 ms max latency.\n",
                decimal(self.records_per_second, 1),
                decimal(self.latency_ms_average, 1),
            );
        };
        let what = if self.is_steady { " steady state" } else { "" };
        format!(
            "{record_count}{what} records sent, {} records/sec ({bytes} MB/sec), {} ms avg \
             latency, {latency_ms_max}.00 ms max latency, {p50} ms 50th, {p95} ms 95th, {p99} ms \
             99th, {p999} ms 99.9th.\n",
            decimal(self.records_per_second, 6),
            decimal(self.latency_ms_average, 2),
        )
    }

    pub(super) fn object(&self) -> Object {
        let percentile = |index: usize| self.percentiles_ms.map(|all| all[index]);
        Object::new()
            .with("isSummary", self.percentiles_ms.is_some())
            .with("isSteadyState", self.is_steady)
            .with("recordCount", self.record_count)
            .with("recordsPerSecond", self.records_per_second)
            .with("mebibytesPerSecond", self.mebibytes_per_second)
            .with("latencyAverageMs", self.latency_ms_average)
            .with("latencyMaxMs", self.latency_ms_max)
            .with("latencyP50Ms", percentile(0))
            .with("latencyP95Ms", percentile(1))
            .with("latencyP99Ms", percentile(2))
            .with("latencyP999Ms", percentile(3))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report() -> Report {
        Report {
            record_count: 2,
            records_per_second: 2.0,
            mebibytes_per_second: 0.5,
            latency_ms_average: 499.5,
            latency_ms_max: 999,
            percentiles_ms: None,
            is_steady: true,
            is_first: true,
        }
    }

    #[test]
    fn the_first_report_of_the_steady_state_says_so() {
        let text = "2 records sent, 2.0 records/sec (0.50 MB/sec), 499.5 ms avg latency, 999.0 ms \
                    max latency.\n";
        assert_eq!(report().text(), format!("In steady state.\n{text}"));
        let later = Report { is_first: false, ..report() };
        assert_eq!(later.text(), text);
    }

    #[test]
    fn the_last_report_has_percentiles() {
        let last = Report { percentiles_ms: Some([500, 950, 990, 999]), ..report() };
        let text = "2 steady state records sent, 2.000000 records/sec (0.50 MB/sec), 499.50 ms avg \
                    latency, 999.00 ms max latency, 500 ms 50th, 950 ms 95th, 990 ms 99th, 999 ms \
                    99.9th.\n";
        assert_eq!(last.text(), text);
        let json = "{\"isSummary\":true,\"isSteadyState\":true,\"recordCount\":2,\
                    \"recordsPerSecond\":2.0,\"mebibytesPerSecond\":0.5,\"latencyAverageMs\":499.5,\
                    \"latencyMaxMs\":999,\"latencyP50Ms\":500,\"latencyP95Ms\":950,\
                    \"latencyP99Ms\":990,\"latencyP999Ms\":999}";
        assert_eq!(last.object().finish(), json);
        let early = report().object().finish();
        assert!(early.ends_with(r#""latencyP999Ms":null}"#), "{early}");
    }
}
