//! Targets for the figures, and whether they are met.

use super::clients::{FRANZ_GO, KLAMM_CLIENT, RDKAFKA};
use super::results::Results;
use super::servers::{Server, baseline};

const MEMORY_MIB_MAX: f64 = 100.0;
const LATENCY_MS_MAX: f64 = 10.0;
const READY_MS_MAX: f64 = 100.0;
const RECOVERY_MS_MAX: f64 = 1000.0;
const BUILD_SECONDS_MAX: f64 = 360.0;
const LIST_MS_MAX: f64 = 50.0;
const LOADED_MS_MAX: f64 = 200.0;
const ROUND_COUNT_MIN: usize = 5;
const IDLE_PARTITIONS_CPU_RATIO_MAX: f64 = 1.25;
const IDLE_PARTITIONS_P50_RATIO_MAX: f64 = 1.5;
const IDLE_PARTITIONS_CPU_PERCENT_MAX: f64 = 2.0;
const RECORD_CPU_US_MAX: f64 = 87.0;
const REPLICATED_RECORD_CPU_US_MAX: f64 = 245.0;
const KILL_MS_MAX: f64 = 500.0;
const KILL_WORST_MS_MAX: f64 = 1000.0;
const RESTART_MS_MAX: f64 = 300.0;
const SILENT_MS_MAX: f64 = 3000.0;
const SILENT_ACTIVE_MS_MAX: f64 = 5000.0;
const CONTROLLER_MS_MAX: f64 = 1000.0;
const IDLE_CPU_PERCENT_MAX: f64 = 1.0;
const IDLE_MIB_MAX: f64 = 20.0;
const ACLS_CPU_RATIO_MAX: f64 = 1.05;
const OURS: &str = Server::Klamm.name();

/// A target.
pub(super) struct Target {
    pub(super) aim: &'static str,
    /// Nothing when what it needs was not measured.
    pub(super) outcome: fn(&Results) -> Option<Outcome>,
}

/// The measured value as text, and whether it meets the target.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Outcome {
    pub(super) measured: String,
    pub(super) is_met: bool,
}

pub(super) const TARGETS: &[Target] = &[
    Target {
        aim: "server CPU per produced GB at most a third of Kafka's",
        outcome: |results| beside_kafka(results, "produce", "cpu_s_per_gb", 1.0 / 3.0),
    },
    Target {
        aim: "server CPU per consumed GB at most Kafka's",
        outcome: |results| beside_kafka(results, "consume", "cpu_s_per_gb", 1.0),
    },
    Target {
        aim: "end-to-end p99 at 2,000 records/s at most 10 ms in four of five rounds",
        outcome: |results| latency(&results.values("latency", OURS, "p99_ms")),
    },
    Target { aim: "anonymous memory under load at most 100 MiB, in every round", outcome: memory },
    Target {
        aim: "ready at most 100 ms after the start on an empty directory",
        outcome: |results| at_most(results, "ready", "ready_ms", READY_MS_MAX),
    },
    Target {
        aim: "ready at most 1,000 ms after kill -9 with 2 GB in 1,000 partitions",
        outcome: |results| at_most(results, "recovery", "ready_ms", RECOVERY_MS_MAX),
    },
    Target {
        aim: "a clean release build at most 360 s",
        outcome: |results| at_most(results, "build", "seconds", BUILD_SECONDS_MAX),
    },
    Target {
        aim: "a consumer of cold data stalls no acknowledgement of other partitions: their p99 at \
              most 10 ms in four of five rounds",
        outcome: |results| latency(&results.values("cold", OURS, "ack_p99_ms")),
    },
    Target {
        aim: "a slow disk stalls no acknowledgement of partitions on other disks: their p99 at \
              most 10 ms in four of five rounds",
        outcome: |results| latency(&results.values("slow-disk", OURS, "ack_p99_ms")),
    },
    Target {
        aim: "`klamm topics --list` at most 50 ms beside 10,000 partitions",
        outcome: |results| at_most(results, "partitions", "list_ms", LIST_MS_MAX),
    },
    Target {
        aim: "server CPU for a group of 1,000 members at most a third of Kafka's",
        outcome: |results| beside_kafka(results, "members", "cpu_s", 1.0 / 3.0),
    },
    Target {
        aim: "its rebalances no slower than Kafka's",
        outcome: |results| beside_kafka(results, "members", "seconds", 1.0),
    },
    Target {
        aim: "100,000 committed offsets loaded in at most 200 ms",
        outcome: |results| at_most(results, "offsets", "loaded_ms", LOADED_MS_MAX),
    },
    Target {
        aim: "server CPU for a compaction at most half of Kafka's",
        outcome: |results| beside_kafka(results, "compaction", "cpu_s_per_gb", 0.5),
    },
    Target {
        aim: "a compaction at least as fast as Kafka's",
        outcome: |results| at_least_kafkas(results, "compaction", "mb_per_s", 1.0),
    },
    Target {
        aim: "transactions of 100 records at least at Kafka's rate",
        outcome: |results| at_least_kafkas(results, "transactions", "per_s", 1.0),
    },
    Target {
        aim: "server CPU for them at most a third of Kafka's",
        outcome: |results| beside_kafka(results, "transactions", "cpu_ms", 1.0 / 3.0),
    },
    Target {
        aim: "the p99 of their commits at most half of Kafka's",
        outcome: |results| beside_kafka(results, "transactions", "commit_p99_ms", 0.5),
    },
    Target {
        aim: "server CPU for a consumer group (KIP-848) of 1,000 members and 2,000 partitions at \
              most a third of Kafka's",
        outcome: |results| beside_kafka(results, "consumers", "cpu_s", 1.0 / 3.0),
    },
    Target {
        aim: "it settles no slower than with Kafka",
        outcome: |results| beside_kafka(results, "consumers", "seconds", 1.0),
    },
    Target {
        aim: "CPU of three brokers per produced GB at most a third of Kafka's",
        outcome: |results| beside_kafka(results, "cluster-produce", "cpu_s_per_gb", 1.0 / 3.0),
    },
    Target {
        aim: "three brokers, acks=all: end-to-end p99 at 1,000 records/s at most 10 ms in four of \
              five rounds",
        outcome: |results| latency(&results.values("cluster-latency", OURS, "p99_ms")),
    },
    Target {
        aim: "a broker that was away catches up at least as fast as Kafka's",
        outcome: |results| at_least_kafkas(results, "cluster-catch-up", "mb_per_s", 1.0),
    },
    Target {
        aim: "meanwhile the end-to-end p99 of other records is at most 10 ms in four of five \
              rounds",
        outcome: |results| latency(&results.values("cluster-catch-up", OURS, "p99_ms")),
    },
    Target {
        aim: "3,000 and 10,000 idle partitions raise the CPU per record at most 1.25 times",
        outcome: |results| {
            beside_idle(results, ["some_cpu_ratio", "all_cpu_ratio"], IDLE_PARTITIONS_CPU_RATIO_MAX)
        },
    },
    Target {
        aim: "they raise the p50 at most 1.5 times",
        outcome: |results| {
            beside_idle(results, ["some_p50_ratio", "all_p50_ratio"], IDLE_PARTITIONS_P50_RATIO_MAX)
        },
    },
    Target {
        aim: "without clients those clusters use at most 2 % of a core",
        outcome: |results| {
            let measures = ["some_idle_percent", "all_idle_percent"];
            beside_idle(results, measures, IDLE_PARTITIONS_CPU_PERCENT_MAX)
        },
    },
    Target {
        aim: "1,000 records/s over 3,000 partitions: p99 at most 10 ms in four of five rounds",
        outcome: |results| latency(&results.values("spread", OURS, "p99_ms")),
    },
    Target {
        aim: "CPU per record at 2,000 records/s on one node at most 87 µs",
        outcome: |results| at_most(results, "latency", "cpu_us", RECORD_CPU_US_MAX),
    },
    Target {
        aim: "CPU per record at 2,000 records/s on three brokers at most 245 µs",
        outcome: |results| at_most(results, "record-cost", "cpu_us", REPLICATED_RECORD_CPU_US_MAX),
    },
    Target {
        aim: "20,000 records/s for ten minutes on three brokers: p99 at most 10 ms",
        outcome: |results| worst(results, "sustained", "p99_ms", LATENCY_MS_MAX),
    },
    Target {
        aim: "CPU of three brokers for 100-byte records at most a fifth of Kafka's",
        outcome: |results| beside_kafka(results, "small-records", "cpu_s_per_gb", 0.2),
    },
    Target {
        aim: "a node dies that leads and has the active controller: no record of the Java client \
              waits longer than 0.5 s (median), 1 s (worst)",
        outcome: |results| kill(results, "java_ms"),
    },
    Target { aim: "the same with franz-go", outcome: |results| kill(results, "franz_go_ms") },
    Target {
        aim: "each node is restarted in turn: none waits longer than 300 ms",
        outcome: |results| worst(results, "failover-restart", "java_ms", RESTART_MS_MAX),
    },
    Target {
        aim: "a leader is silent: none waits longer than 3 s",
        outcome: |results| worst(results, "failover-suspend", "java_ms", SILENT_MS_MAX),
    },
    Target {
        aim: "the node with the active controller is silent: none waits longer than 5 s",
        outcome: |results| {
            worst(results, "failover-suspend-active", "java_ms", SILENT_ACTIVE_MS_MAX)
        },
    },
    Target {
        aim: "another controller is active within 1 s beside 10,000 partitions",
        outcome: |results| at_most(results, "failover-partitions", "created_ms", CONTROLLER_MS_MAX),
    },
    Target {
        aim: "ten minutes with busy processors: no election and no fenced broker by mistake",
        outcome: |results| {
            let most = |measure| Some(results.summary("failover-busy", OURS, measure)?.max);
            let [elections, fencings] = [most("elections")?, most("fencings")?];
            Some(Outcome {
                measured: format!("{elections:.0} and {fencings:.0}"),
                is_met: elections + fencings == 0.0,
            })
        },
    },
    Target {
        aim: "three idle nodes use at most 1 % of a processor together",
        outcome: |results| worst(results, "failover-idle", "cpu_percent", IDLE_CPU_PERCENT_MAX),
    },
    Target {
        aim: "and 20 MiB of anonymous memory",
        outcome: |results| worst(results, "failover-idle", "anonymous_mib", IDLE_MIB_MAX),
    },
    Target {
        aim: "server CPU per GB produced over TLS at most half of Kafka's",
        outcome: |results| beside_kafka(results, "tls-produce", "cpu_s_per_gb", 0.5),
    },
    Target {
        aim: "server CPU per GB consumed over TLS at most half of Kafka's",
        outcome: |results| beside_kafka(results, "tls-consume", "cpu_s_per_gb", 0.5),
    },
    Target {
        aim: "at least as many new TLS connections per second as Kafka",
        outcome: |results| at_least_kafkas(results, "tls-connect", "per_s", 1.0),
    },
    Target { aim: "100,000 ACLs cost at most 5 % more CPU in each workload", outcome: acls_cpu },
    Target {
        aim: "with them, Metadata for 10,000 topics takes no longer than Kafka's",
        outcome: |results| beside_kafka(results, "acls-metadata", "p50_ms", 1.0),
    },
    Target {
        aim: "end-to-end p99 beside 1,000 simultaneous logins at most 10 ms",
        outcome: |results| at_most(results, "logins", "p99_ms", LATENCY_MS_MAX),
    },
    Target {
        aim: "`klamm-client` produces at least as many 1 KiB records per CPU second as \
              rdkafka and franz-go",
        outcome: |results| at_least_other_clients(results, "client-produce-1024"),
    },
    Target {
        aim: "`klamm-client` produces at least as many 100 B records per CPU second as \
              rdkafka and franz-go",
        outcome: |results| at_least_other_clients(results, "client-produce-100"),
    },
    Target {
        aim: "`klamm-client` consumes at least as many 1 KiB records per CPU second as \
              rdkafka and franz-go",
        outcome: |results| at_least_other_clients(results, "client-consume-1024"),
    },
    Target {
        aim: "`klamm-client` consumes at least as many 100 B records per CPU second as \
              rdkafka and franz-go",
        outcome: |results| at_least_other_clients(results, "client-consume-100"),
    },
    Target {
        aim: "Streams: a word count at three times Java's records per CPU second",
        outcome: |results| at_least_kafkas(results, "streams-words", "per_cpu_s", 3.0),
    },
    Target {
        aim: "Streams: the same for a windowed count with exactly-once",
        outcome: |results| at_least_kafkas(results, "streams-windows", "per_cpu_s", 3.0),
    },
    Target {
        aim: "Streams: the same for a left join of two streams",
        outcome: |results| at_least_kafkas(results, "streams-join", "per_cpu_s", 3.0),
    },
    Target {
        aim: "Streams: 2 GB restored in half of Java's time",
        outcome: |results| beside_kafka(results, "streams-restore", "seconds", 0.5),
    },
    Target {
        aim: "Streams: at least Java's updates per second with 10 GB of state in 512 MB",
        outcome: |results| at_least_kafkas(results, "streams-large", "per_s", 1.0),
    },
    Target {
        aim: "Streams: half of Java's p99 with exactly-once and a commit every 10 ms",
        outcome: |results| beside_kafka(results, "streams-latency", "p99_ms", 0.5),
    },
    Target {
        aim: "Streams: an eighth of Java's memory with 100 tasks",
        outcome: |results| beside_kafka(results, "streams-tasks", "resident_mib", 0.125),
    },
    Target {
        aim: "Streams: the first result in a fifth of Java's time",
        outcome: |results| beside_kafka(results, "streams-start", "first_ms", 0.2),
    },
    Target {
        aim: "Console: responds within 100 ms of its start",
        outcome: |results| at_most(results, "console-small", "start_ms", 100.0),
    },
    Target {
        aim: "Console: first paint within 300 ms",
        outcome: |results| at_most(results, "console-small", "paint_ms", 300.0),
    },
    Target {
        aim: "Console: any list within 1,000 ms with 10,000 partitions and 10,000 groups",
        outcome: |results| at_most(results, "console-large", "list_ms", 1000.0),
    },
    Target {
        aim: "Console: a new leader appears within 1,000 ms, among 10,000 partitions",
        outcome: |results| at_most(results, "console-large", "leader_ms", 1000.0),
    },
    Target {
        aim: "Console: a new record appears within 1,000 ms",
        outcome: |results| at_most(results, "console-records", "record_ms", 1000.0),
    },
    Target {
        aim: "Console: searches 1 GB for a text within 10 s",
        outcome: |results| at_most(results, "console-records", "text_s", 10.0),
    },
    Target {
        aim: "Console: searches 1 GB with a regular expression within 10 s",
        outcome: |results| at_most(results, "console-records", "regex_s", 10.0),
    },
    Target {
        aim: "Console: searches 1 GB by a JSON field within 10 s",
        outcome: |results| at_most(results, "console-records", "json_s", 10.0),
    },
    Target {
        aim: "Console: stops a search within 200 ms",
        outcome: |results| at_most(results, "console-records", "stop_ms", 200.0),
    },
    Target {
        aim: "Console: a key press within 100 ms while following 50,000 records/s",
        outcome: |results| at_most(results, "console-records", "key_ms", 100.0),
    },
    Target {
        aim: "Console: at most 64 MiB with ten tabs, 10,000 partitions and 10,000 groups",
        outcome: |results| at_most(results, "console-large", "resident_mib", 64.0),
    },
    Target {
        aim: "Console: at most 1 % of broker CPU for an open overview of that cluster",
        outcome: |results| at_most(results, "console-large", "cpu_percent", 1.0),
    },
    Target {
        aim: "Connect: REST responds in a tenth of Java's time",
        outcome: |results| beside_kafka(results, "connect-start", "rest_ms", 0.1),
    },
    Target {
        aim: "Connect: a tenth of Java's idle memory",
        outcome: |results| beside_kafka(results, "connect-start", "resident_mib", 0.1),
    },
    Target {
        aim: "Connect: a quarter of Java's CPU from file to file",
        outcome: |results| beside_kafka(results, "connect-files", "cpu_us", 0.25),
    },
    Target {
        aim: "Connect: half of Debezium's p99 at 100 commits per second",
        outcome: |results| beside_kafka(results, "connect-postgres", "p99_ms", 0.5),
    },
    Target {
        aim: "Connect: a quarter of Debezium's CPU at 100 commits per second",
        outcome: |results| beside_kafka(results, "connect-postgres", "cpu_us", 0.25),
    },
    Target {
        aim: "Connect: a Java connector takes at most 1.1 times its CPU in Java's worker",
        outcome: |results| beside_kafka(results, "connect-java", "cpu_us", 1.1),
    },
    Target {
        aim: "ZooKeeper: a third of the CPU per read",
        outcome: |results| beside_kafka(results, "zookeeper-read", "cpu_us", 1.0 / 3.0),
    },
    Target {
        aim: "ZooKeeper: a third of the CPU per write",
        outcome: |results| beside_kafka(results, "zookeeper-write", "cpu_us", 1.0 / 3.0),
    },
    Target {
        aim: "ZooKeeper: a million znodes are ready with a fifth of the CPU",
        outcome: |results| beside_kafka(results, "zookeeper-tree", "ready_cpu_s", 0.2),
    },
    Target {
        aim: "ZooKeeper: a million znodes take two fifths of the memory",
        outcome: |results| beside_kafka(results, "zookeeper-tree", "resident_mib", 0.4),
    },
    Target {
        aim: "ZooKeeper: 1,000 writers at no lower rate",
        outcome: |results| at_least_kafkas(results, "zookeeper-tree", "per_s", 1.0),
    },
    Target {
        aim: "ZooKeeper: 1,000 writers with no higher p99",
        outcome: |results| beside_kafka(results, "zookeeper-tree", "p99_ms", 1.0),
    },
    Target {
        aim: "ZooKeeper: 1,000 writers with no higher p99 during a snapshot",
        outcome: |results| beside_kafka(results, "zookeeper-tree", "snapshot_p99_ms", 1.0),
    },
    Target {
        aim: "ZooKeeper: half the wait for a write when the leader is killed",
        outcome: |results| beside_kafka(results, "zookeeper-failover", "median_ms", 0.5),
    },
];

fn acls_cpu(results: &Results) -> Option<Outcome> {
    let median = |measure| Some(results.summary("acls-cpu", OURS, measure)?.median);
    let most = median("produce_ratio")?.max(median("consume_ratio")?).max(median("single_ratio")?);
    Some(Outcome { measured: format!("{most:.2} at most"), is_met: most <= ACLS_CPU_RATIO_MAX })
}

fn kill(results: &Results, measure: &str) -> Option<Outcome> {
    let waits = results.summary("failover-kill", OURS, measure)?;
    Some(Outcome {
        measured: format!("{:.0} ms, {:.0} ms", waits.median, waits.max),
        is_met: waits.median <= KILL_MS_MAX && waits.max <= KILL_WORST_MS_MAX,
    })
}

/// Compares the medians with 3,000 and with 10,000 idle partitions with one limit.
fn beside_idle(results: &Results, measures: [&str; 2], max: f64) -> Option<Outcome> {
    let [some, all] = measures.map(|measure| results.summary("idle-partitions", OURS, measure));
    let (some, all) = (some?.median, all?.median);
    Some(Outcome { measured: format!("{some:.2} and {all:.2}"), is_met: some.max(all) <= max })
}

fn worst(results: &Results, scenario: &str, measure: &str, max: f64) -> Option<Outcome> {
    let worst = results.summary(scenario, OURS, measure)?.max;
    Some(Outcome { measured: format!("{worst:.1}"), is_met: worst <= max })
}

/// Compares a measure of which less is better with Kafka's.
fn beside_kafka(
    results: &Results,
    scenario: &str,
    measure: &str,
    ratio_max: f64,
) -> Option<Outcome> {
    let [ours, kafka] = medians(results, scenario, measure)?;
    Some(Outcome {
        measured: format!(
            "{:.2} of {}'s ({ours:.2} to {kafka:.2})",
            ours / kafka,
            baseline(scenario)
        ),
        is_met: ours <= kafka * ratio_max,
    })
}

/// Compares a measure of which more is better with Kafka's.
fn at_least_kafkas(
    results: &Results,
    scenario: &str,
    measure: &str,
    ratio_min: f64,
) -> Option<Outcome> {
    let [ours, kafka] = medians(results, scenario, measure)?;
    Some(Outcome {
        measured: format!(
            "{:.2} of {}'s ({ours:.0} to {kafka:.0})",
            ours / kafka,
            baseline(scenario)
        ),
        is_met: ours >= kafka * ratio_min,
    })
}

/// Compares `klamm-client` with the faster of the other libraries.
fn at_least_other_clients(results: &Results, scenario: &str) -> Option<Outcome> {
    let median = |library| Some(results.summary(scenario, OURS, library)?.median);
    let (ours, best) = (median(KLAMM_CLIENT)?, median(RDKAFKA)?.max(median(FRANZ_GO)?));
    Some(Outcome {
        measured: format!("{:.2} of the faster one's ({ours:.0} to {best:.0})", ours / best),
        is_met: ours >= best,
    })
}

/// Medians of Klamm and of Kafka.
fn medians(results: &Results, scenario: &str, measure: &str) -> Option<[f64; 2]> {
    let median = |server| Some(results.summary(scenario, server, measure)?.median);
    Some([median(OURS)?, median(Server::Kafka.name())?])
}

/// Met if four of five rounds are within the limit; none before five rounds were measured.
fn latency(values: &[f64]) -> Option<Outcome> {
    let met = values.iter().filter(|value| **value <= LATENCY_MS_MAX).count();
    (values.len() >= ROUND_COUNT_MIN).then(|| Outcome {
        measured: format!("in {met} of {} rounds", values.len()),
        is_met: met * 5 >= values.len() * 4,
    })
}

fn memory(results: &Results) -> Option<Outcome> {
    let scenarios = ["produce", "consume", "latency", "cold"].into_iter();
    let summaries = scenarios.filter_map(|each| results.summary(each, OURS, "anonymous_mib"));
    let most = summaries.map(|summary| summary.max).reduce(f64::max)?;
    Some(Outcome { measured: format!("{most:.0} MiB at most"), is_met: most <= MEMORY_MIB_MAX })
}

fn at_most(results: &Results, scenario: &str, measure: &str, max: f64) -> Option<Outcome> {
    let median = results.summary(scenario, OURS, measure)?.median;
    let decimals = usize::from(max <= 10.0);
    Some(Outcome { measured: format!("{median:.decimals$}"), is_met: median <= max })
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
        assert!(latency(&[1.0, 2.0, 3.0, 10.0, 50.0]).unwrap().is_met);
        assert!(!latency(&[1.0, 2.0, 3.0, 10.1, 50.0]).unwrap().is_met);
        assert_eq!(latency(&[1.0, 1.0, 1.0, 1.0]), None);
    }

    #[test]
    fn cpu_is_compared_with_the_part_of_kafkas_that_is_asked_for() {
        let rows =
            [("produce", "kafka", "cpu_s_per_gb", 3.0), ("produce", "klamm", "cpu_s_per_gb", 1.2)];
        let results = results(&rows);
        assert!(!beside_kafka(&results, "produce", "cpu_s_per_gb", 1.0 / 3.0).unwrap().is_met);
        assert!(beside_kafka(&results, "produce", "cpu_s_per_gb", 0.5).unwrap().is_met);
        assert_eq!(beside_kafka(&results, "consume", "cpu_s_per_gb", 1.0), None);
    }

    #[test]
    fn the_client_is_compared_with_the_faster_of_the_other_libraries() {
        let rates = [(KLAMM_CLIENT, 3.0), (RDKAFKA, 2.0), (FRANZ_GO, 4.0)];
        let results = results(&rates.map(|(library, rate)| ("a", "klamm", library, rate)));
        let outcome = at_least_other_clients(&results, "a").unwrap();
        assert_eq!(outcome.measured, "0.75 of the faster one's (3 to 4)");
        assert!(!outcome.is_met);
    }

    #[test]
    fn the_worst_scenario_decides_about_memory() {
        let rows = [
            ("produce", "klamm", "anonymous_mib", 20.0),
            ("consume", "klamm", "anonymous_mib", 101.0),
            ("consume", "kafka", "anonymous_mib", 900.0),
        ];
        let outcome = memory(&results(&rows)).unwrap();
        assert_eq!((outcome.measured.as_str(), outcome.is_met), ("101 MiB at most", false));
    }
}
