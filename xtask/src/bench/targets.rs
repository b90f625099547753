//! Development targets for the figures, and whether they are met.
//!
//! The list stays short: a target is here only if a user would notice that it is missed.

use super::clients::{FRANZ_GO, KLAMM_CLIENT, RDKAFKA};
use super::options::PAGE_ROUNDS_MIN;
use super::results::Results;
use super::servers::Server;

const MEMORY_MIB_MAX: f64 = 100.0;
const LATENCY_MS_MAX: f64 = 10.0;
/// The scenarios that decide the memory target.
const SINGLE: &[&str] = &["produce", "consume", "latency", "cold"];
const CLIENTS: &[&str] =
    &["client-produce-1024", "client-produce-100", "client-consume-1024", "client-consume-100"];
const OURS: &str = Server::Klamm.name();

/// A title, and whether the results meet the target; `None` if it was not measured.
type Target = (&'static str, fn(&Results) -> Option<bool>);

pub(super) const TARGETS: &[Target] = &[
    ("one node: at most a third of Kafka's CPU per produced GB", |it| {
        at_most_kafkas(it, "produce", "cpu_s_per_gb", 1.0 / 3.0)
    }),
    ("one node: p99 latency of at most 10 ms at 2,000 records/s", |it| {
        latency(&it.values("latency", OURS, "p99_ms"))
    }),
    ("one node: at most 100 MiB of memory under load", memory),
    ("one node: starts within 100 ms on an empty directory", |it| {
        at_most(it, "ready", "ready_ms", 100.0)
    }),
    ("one node: starts within 1 s after a crash", |it| at_most(it, "recovery", "ready_ms", 1000.0)),
    ("one node: at most half of Kafka's p99 for transaction commits", |it| {
        at_most_kafkas(it, "transactions", "commit_p99_ms", 0.5)
    }),
    ("cluster: at most a quarter of Kafka's CPU per produced GB", |it| {
        at_most_kafkas(it, "cluster-produce", "cpu_s_per_gb", 0.25)
    }),
    ("cluster: p99 latency of at most 10 ms at 1,000 records/s", |it| {
        latency(&it.values("cluster-latency", OURS, "p99_ms"))
    }),
    ("cluster: p99 latency of at most 10 ms at 20,000 records/s", |it| {
        worst(it, "sustained", "p99_ms", LATENCY_MS_MAX)
    }),
    ("cluster: a broker catches up at least 1.5 times as fast as Kafka's", |it| {
        at_least_kafkas(it, "cluster-catch-up", "mb_per_s", 1.5)
    }),
    ("cluster: a crash typically delays a record by at most 500 ms", |it| {
        Some(
            at_most(it, "failover-kill", "java_ms", 500.0)?
                & worst(it, "failover-kill", "java_ms", 1000.0)?,
        )
    }),
    ("cluster: a rolling restart delays a record by at most 300 ms", |it| {
        worst(it, "failover-restart", "java_ms", 300.0)
    }),
    (
        "balancer: copies at most 1.2 times a new broker's share, and a third of Kafka's bytes",
        |it| {
            Some(
                at_most(it, "balance-join", "ratio", 1.2)?
                    & at_most_kafkas(it, "balance-join", "copied_gib", 1.0 / 3.0)?,
            )
        },
    ),
    ("balancer: copies at most 1.3 times the optimum on average", |it| {
        at_most(it, "balance-optimum", "mean_ratio", 1.3)
    }),
    ("balancer: plans 200,000 partitions in 5 s, 256 MiB and 15 times the time of 20,000", |it| {
        Some(
            at_most(it, "balance-plan", "seconds", 5.0)?
                & at_most(it, "balance-plan", "resident_mib", 256.0)?
                & at_most(it, "balance-plan", "growth", 15.0)?,
        )
    }),
    ("balancer: a drain takes at most 1.5 times as long as Kafka's without a throttle", |it| {
        at_most_kafkas(it, "balance-drain", "seconds", 1.5)
    }),
    ("balancer: a drain at most doubles the producers' p99", |it| {
        at_most(it, "balance-drain", "p99_ratio", 2.0)
    }),
    ("balancer: watches 10,000 idle partitions with at most 0.5 % of a core", |it| {
        Some(
            at_most(it, "balance-idle", "heal_percent", 0.5)?
                & at_most(it, "balance-idle", "continuous_percent", 0.5)?,
        )
    }),
    ("share groups: at most a third of Kafka's CPU per record", |it| {
        at_most_kafkas(it, "groups-batches", "cpu_us", 1.0 / 3.0)
    }),
    ("tiered storage: uploads raise the p99 of other traffic by at most 50 %", |it| {
        at_most(it, "tiered-live", "uploads_ratio", 1.5)
    }),
    ("tiered storage: remote reads raise the p99 of other traffic by at most 50 %", |it| {
        at_most(it, "tiered-live", "readers_ratio", 1.5)
    }),
    ("client: no more CPU per record than rdkafka or franz-go", clients),
    ("Streams: at most a third of Java's CPU for a word count", |it| {
        at_least_kafkas(it, "streams-words", "per_cpu_s", 3.0)
    }),
    ("Streams: at least 1.5 times Java's update rate when the state exceeds the memory", |it| {
        at_least_kafkas(it, "streams-large", "per_s", 1.5)
    }),
    ("Connect: at most a quarter of Java's CPU to copy a file", |it| {
        at_most_kafkas(it, "connect-files", "cpu_us", 0.25)
    }),
    ("Connect: at most half of Debezium's p99 latency", |it| {
        at_most_kafkas(it, "connect-postgres", "p99_ms", 0.5)
    }),
    ("schema registry: loads its schemas within five times the time to consume them", |it| {
        at_most_kafkas(it, "schemas-large", "start_s", 5.0)
    }),
    ("ZooKeeper: at most a third of Apache ZooKeeper's CPU per write", |it| {
        at_most_kafkas(it, "zookeeper-write", "cpu_us", 1.0 / 3.0)
    }),
    ("ZooKeeper: at most half of Apache ZooKeeper's failover time", |it| {
        at_most_kafkas(it, "zookeeper-failover", "median_ms", 0.5)
    }),
    ("console: shows any list of a large cluster within 1 s", |it| {
        at_most(it, "console-large", "list_ms", 1000.0)
    }),
];

fn at_most(results: &Results, scenario: &str, measure: &str, max: f64) -> Option<bool> {
    Some(results.summary(scenario, OURS, measure)?.median <= max)
}

fn worst(results: &Results, scenario: &str, measure: &str, max: f64) -> Option<bool> {
    Some(results.summary(scenario, OURS, measure)?.max <= max)
}

fn at_most_kafkas(results: &Results, scenario: &str, measure: &str, ratio: f64) -> Option<bool> {
    medians(results, scenario, measure).map(|[ours, kafka]| ours <= kafka * ratio)
}

fn at_least_kafkas(results: &Results, scenario: &str, measure: &str, ratio: f64) -> Option<bool> {
    medians(results, scenario, measure).map(|[ours, kafka]| ours >= kafka * ratio)
}

fn clients(results: &Results) -> Option<bool> {
    let are_met = CLIENTS.iter().filter_map(|it| at_least_other_clients(results, it));
    are_met.reduce(|first, second| first && second)
}

/// Compares `klamm-client` with the faster of the other libraries.
fn at_least_other_clients(results: &Results, scenario: &str) -> Option<bool> {
    let median = |library| Some(results.summary(scenario, OURS, library)?.median);
    Some(median(KLAMM_CLIENT)? >= median(RDKAFKA)?.max(median(FRANZ_GO)?))
}

/// Medians of Klamm and of Kafka.
fn medians(results: &Results, scenario: &str, measure: &str) -> Option<[f64; 2]> {
    let median = |server| Some(results.summary(scenario, server, measure)?.median);
    Some([median(OURS)?, median(Server::Kafka.name())?])
}

/// Met if four of five rounds are within the limit; none before three rounds were measured.
fn latency(values: &[f64]) -> Option<bool> {
    let met = values.iter().filter(|value| **value <= LATENCY_MS_MAX).count();
    (values.len() >= PAGE_ROUNDS_MIN as usize).then_some(met * 5 >= values.len() * 4)
}

fn memory(results: &Results) -> Option<bool> {
    let are_met =
        SINGLE.iter().filter_map(|it| worst(results, it, "anonymous_mib", MEMORY_MIB_MAX));
    are_met.reduce(|first, second| first && second)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::results::Measurement;

    fn results(rows: &[(&str, &str, &str, f64)]) -> Results {
        let mut results = Results::default();
        for (scenario, server, measure, value) in rows {
            results.add(Measurement {
                scenario: (*scenario).to_owned(),
                date: "2026-01-31".to_owned(),
                commit: String::new(),
                server: (*server).to_owned(),
                round: 1,
                measure: (*measure).to_owned(),
                value: *value,
            });
        }
        results
    }

    #[test]
    fn four_of_five_rounds_are_enough_and_three_are_not() {
        assert!(latency(&[1.0, 2.0, 3.0, 10.0, 50.0]).unwrap());
        assert!(!latency(&[1.0, 2.0, 3.0, 10.1, 50.0]).unwrap());
        assert_eq!(latency(&[1.0, 1.0]), None);
        assert_eq!(latency(&[1.0, 1.0, 11.0]), Some(false));
    }

    #[test]
    fn cpu_is_compared_with_the_part_of_kafkas_that_is_asked_for() {
        let rows =
            [("produce", "kafka", "cpu_s_per_gb", 3.0), ("produce", "klamm", "cpu_s_per_gb", 1.2)];
        let results = results(&rows);
        assert!(!at_most_kafkas(&results, "produce", "cpu_s_per_gb", 1.0 / 3.0).unwrap());
        assert!(at_most_kafkas(&results, "produce", "cpu_s_per_gb", 0.5).unwrap());
        assert_eq!(at_most_kafkas(&results, "consume", "cpu_s_per_gb", 1.0), None);
    }

    #[test]
    fn the_client_is_compared_with_the_faster_of_the_other_libraries() {
        let rates = [(KLAMM_CLIENT, 3.0), (RDKAFKA, 2.0), (FRANZ_GO, 4.0)];
        let results = results(&rates.map(|(library, rate)| ("a", "klamm", library, rate)));
        assert_eq!(at_least_other_clients(&results, "a"), Some(false));
    }

    #[test]
    fn the_worst_scenario_decides_about_memory() {
        let rows = [
            ("produce", "klamm", "anonymous_mib", 20.0),
            ("consume", "klamm", "anonymous_mib", 101.0),
            ("consume", "kafka", "anonymous_mib", 900.0),
        ];
        assert_eq!(memory(&results(&rows)), Some(false));
    }
}
