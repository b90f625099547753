//! `--beside PROGRAM`: this tree and another build of klamm, measured in the same rounds, so that
//! the state of the machine is the same for both.

use std::fmt::Write as _;

use anyhow::Result;

use super::page::{cell, ratio};
use super::results::Results;
use super::servers::Server;

/// Both builds, in the order of the first round.
pub(super) const SERVERS: [Server; 2] = [Server::Klamm, Server::Beside];

/// Scenario, measure, and title of the rows.
const ROWS: &[(&str, &str, &str)] = &[
    ("produce", "cpu_s_per_gb", "produce: server CPU, s per GB"),
    ("consume", "cpu_s_per_gb", "consume: server CPU, s per GB"),
    ("latency", "p99_ms", "end to end, p99, ms"),
    ("latency", "ack_p99_ms", "acknowledgement, p99, ms"),
    ("latency", "cpu_us", "CPU per record, µs"),
    ("cold", "p99_ms", "beside cold data: end to end, p99, ms"),
    ("cold", "ack_p99_ms", "beside cold data: acknowledgement, p99, ms"),
    ("cluster-produce", "cpu_s_per_gb", "three brokers, produce: CPU, s per GB"),
    ("cluster-latency", "p99_ms", "three brokers, end to end, p99, ms"),
    ("cluster-latency", "cpu_s", "three brokers at a steady rate: CPU, s"),
    ("cluster-catch-up", "p99_ms", "beside a broker that catches up: p99, ms"),
    ("cluster-catch-up", "mb_per_s", "a broker that catches up, MB/s"),
    ("idle-partitions", "some_cpu_ratio", "beside 3,000 idle partitions: CPU per record, times"),
    ("idle-partitions", "some_p50_ratio", "beside 3,000 idle partitions: p50, times"),
    ("idle-partitions", "some_idle_percent", "3,000 idle partitions alone: CPU, %"),
    ("spread", "p99_ms", "records over 3,000 partitions: p99, ms"),
    ("record-cost", "cpu_us", "three brokers: CPU per record, µs"),
    ("sustained", "p99_ms", "20,000 records/s: p99, ms"),
    ("small-records", "cpu_s_per_gb", "100-byte records: CPU, s per GB"),
    ("failover-kill", "java_ms", "a node is killed: longest wait, ms"),
    ("failover-restart", "java_ms", "a node is restarted: longest wait, ms"),
    ("failover-suspend", "java_ms", "a leader is silent: longest wait, ms"),
    ("failover-suspend-active", "java_ms", "the active controller is silent: longest wait, ms"),
];

/// Medians with the smallest and the largest values of the rounds, and the ratio of the medians.
pub(super) fn table(results: &Results) -> Result<String> {
    let mut table = String::from("| | this tree | beside | ratio |\n|---|---|---|---|\n");
    let is_measured = |row: &(&str, _, _)| results.date(row.0).is_some();
    for (scenario, measure, title) in ROWS.iter().copied().filter(is_measured) {
        let [ours, theirs] = SERVERS.map(|each| results.summary(scenario, each.name(), measure));
        let (ratio, ours, theirs) = (ratio(ours, theirs), cell(ours, 2), cell(theirs, 2));
        writeln!(table, "| {title} | {ours} | {theirs} | {ratio} |")?;
    }
    Ok(table)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::results::Measurement;

    #[test]
    fn medians_of_both_builds_have_a_ratio() {
        let mut results = Results::default();
        for (server, values) in [("klamm", [1.0, 3.0, 2.2]), ("beside", [2.0, 9.0, 1.0])] {
            for (value, round) in values.into_iter().zip(1..) {
                results.add(Measurement {
                    scenario: "produce".to_owned(),
                    date: "2026-01-31".to_owned(),
                    commit: String::new(),
                    server: server.to_owned(),
                    round,
                    measure: "cpu_s_per_gb".to_owned(),
                    value,
                });
            }
        }
        let table = table(&results).unwrap();
        let row =
            "| produce: server CPU, s per GB | 2.20 (1.00 to 3.00) | 2.00 (1.00 to 9.00) | 1.10 |";
        assert!(table.contains(row), "{table}");
        assert!(!table.contains("end to end"), "{table}");
    }
}
