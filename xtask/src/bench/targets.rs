//! Development targets for the figures, and whether they are met.

use super::clients::{FRANZ_GO, KLAMM_CLIENT, RDKAFKA};
use super::cluster::highest_rate::RATE_MIN;
use super::growth;
use super::options::PAGE_ROUNDS_MIN;
use super::results::Results;
use super::servers::Server;

const MEMORY_MIB_MAX: f64 = 100.0;
const LATENCY_MS_MAX: f64 = 10.0;
const READY_MS_MAX: f64 = 100.0;
const RECOVERY_MS_MAX: f64 = 1000.0;
const BUILD_SECONDS_MAX: f64 = 360.0;
const LIST_MS_MAX: f64 = 50.0;
const LOADED_MS_MAX: f64 = 200.0;
const IDLE_PARTITIONS_CPU_RATIO_MAX: f64 = 1.25;
const IDLE_PARTITIONS_P50_RATIO_MAX: f64 = 1.5;
const IDLE_PARTITIONS_CPU_PERCENT_MAX: f64 = 2.0;
const RECORD_CPU_US_MAX: f64 = 87.0;
const REPLICATED_MEMORY_MIB_MAX: f64 = 96.0;
const KILL_MS_MAX: f64 = 500.0;
const KILL_WORST_MS_MAX: f64 = 1000.0;
const RESTART_MS_MAX: f64 = 300.0;
const SILENT_MS_MAX: f64 = 3000.0;
const SILENT_ACTIVE_MS_MAX: f64 = 5000.0;
const CONTROLLER_MS_MAX: f64 = 1000.0;
const IDLE_CPU_PERCENT_MAX: f64 = 1.0;
const IDLE_MIB_MAX: f64 = 20.0;
const ACLS_CPU_RATIO_MAX: f64 = 1.05;
/// The scenarios that decide the memory targets of one node and of three brokers.
const SINGLE: &[&str] = &["produce", "consume", "latency", "cold"];
const REPLICATED: &[&str] = &[
    "cluster-produce",
    "small-records",
    "sustained",
    "secured-lz4",
    "secured-zstd",
    "many-producers",
    "many-consumers",
];
const OURS: &str = Server::Klamm.name();

/// A title, and whether the results meet the target; `None` if it was not measured.
type Target = (&'static str, fn(&Results) -> Option<bool>);

pub(super) const TARGETS: &[Target] = &[
    ("server CPU per produced GB at most a third of Kafka's", |it| {
        at_most_kafkas(it, "produce", "cpu_s_per_gb", 1.0 / 3.0)
    }),
    ("server CPU per consumed GB at most Kafka's", |it| {
        at_most_kafkas(it, "consume", "cpu_s_per_gb", 1.0)
    }),
    ("end-to-end p99 at 2,000 records/s at most 10 ms in four of five rounds", |it| {
        latency(&it.values("latency", OURS, "p99_ms"))
    }),
    ("anonymous memory under load at most 100 MiB, in every round", |it| {
        memory(it, SINGLE, MEMORY_MIB_MAX)
    }),
    ("ready at most 100 ms after the start on an empty directory", |it| {
        at_most(it, "ready", "ready_ms", READY_MS_MAX)
    }),
    ("ready at most 1,000 ms after kill -9 with 2 GB in 1,000 partitions", |it| {
        at_most(it, "recovery", "ready_ms", RECOVERY_MS_MAX)
    }),
    ("a clean release build at most 360 s", |it| {
        at_most(it, "build", "seconds", BUILD_SECONDS_MAX)
    }),
    (
        "a consumer of cold data stalls no acknowledgement of other partitions: their p99 at \
         most 10 ms in four of five rounds",
        |it| latency(&it.values("cold", OURS, "ack_p99_ms")),
    ),
    (
        "a slow disk stalls no acknowledgement of partitions on other disks: their p99 at most \
         10 ms in four of five rounds",
        |it| latency(&it.values("slow-disk", OURS, "ack_p99_ms")),
    ),
    ("`klamm topics --list` at most 50 ms beside 10,000 partitions", |it| {
        at_most(it, "partitions", "list_ms", LIST_MS_MAX)
    }),
    ("server CPU for a group of 1,000 members at most a third of Kafka's", |it| {
        at_most_kafkas(it, "members", "cpu_s", 1.0 / 3.0)
    }),
    ("rebalances of that group no slower than Kafka's", |it| {
        at_most_kafkas(it, "members", "seconds", 1.0)
    }),
    ("100,000 committed offsets loaded in at most 200 ms", |it| {
        at_most(it, "offsets", "loaded_ms", LOADED_MS_MAX)
    }),
    ("server CPU for a compaction at most half of Kafka's", |it| {
        at_most_kafkas(it, "compaction", "cpu_s_per_gb", 0.5)
    }),
    ("a compaction at least as fast as Kafka's", |it| {
        at_least_kafkas(it, "compaction", "mb_per_s", 1.0)
    }),
    ("transactions of 100 records at least at Kafka's rate", |it| {
        at_least_kafkas(it, "transactions", "per_s", 1.0)
    }),
    ("server CPU per transaction at most a third of Kafka's", |it| {
        at_most_kafkas(it, "transactions", "cpu_ms", 1.0 / 3.0)
    }),
    ("p99 of transaction commits at most half of Kafka's", |it| {
        at_most_kafkas(it, "transactions", "commit_p99_ms", 0.5)
    }),
    (
        "server CPU for a consumer group (KIP-848) of 1,000 members and 2,000 partitions at \
         most a third of Kafka's",
        |it| at_most_kafkas(it, "consumers", "cpu_s", 1.0 / 3.0),
    ),
    ("rebalances of that consumer group no slower than Kafka's", |it| {
        at_most_kafkas(it, "consumers", "seconds", 1.0)
    }),
    (
        "CPU of three brokers per produced GB at most a quarter of Kafka's, or 1.15 times null",
        |it| near_limit(it, "cluster-produce", "cpu_s_per_gb", 0.25, 1.15),
    ),
    (
        "three brokers, acks=all: end-to-end p99 at 1,000 records/s at most 10 ms in four of \
         five rounds",
        |it| latency(&it.values("cluster-latency", OURS, "p99_ms")),
    ),
    ("a restarted broker catches up at least 1.5 times as fast as Kafka's", |it| {
        at_least_kafkas(it, "cluster-catch-up", "mb_per_s", 1.5)
    }),
    (
        "during the catch-up, the end-to-end p99 of other records is at most 10 ms in four of \
         five rounds",
        |it| latency(&it.values("cluster-catch-up", OURS, "p99_ms")),
    ),
    ("3,000 and 10,000 idle partitions raise the CPU per record at most 1.25 times", |it| {
        beside_idle(it, ["some_cpu_ratio", "all_cpu_ratio"], IDLE_PARTITIONS_CPU_RATIO_MAX)
    }),
    ("idle partitions raise the p50 at most 1.5 times", |it| {
        beside_idle(it, ["some_p50_ratio", "all_p50_ratio"], IDLE_PARTITIONS_P50_RATIO_MAX)
    }),
    ("those clusters use at most 2 % of a core when they have no clients", |it| {
        let measures = ["some_idle_percent", "all_idle_percent"];
        beside_idle(it, measures, IDLE_PARTITIONS_CPU_PERCENT_MAX)
    }),
    ("1,000 records/s over 3,000 partitions: p99 at most 10 ms in four of five rounds", |it| {
        latency(&it.values("spread", OURS, "p99_ms"))
    }),
    ("CPU per record at 2,000 records/s on one node at most 87 µs", |it| {
        at_most(it, "latency", "cpu_us", RECORD_CPU_US_MAX)
    }),
    ("2,000 records/s on three brokers: CPU at most 0.18 of Kafka's, or 1.3 times null", |it| {
        near_limit(it, "record-cost", "cpu_us", 0.18, 1.3)
    }),
    ("at that rate, at most 18 system calls per record", |it| {
        at_most(it, "record-cost", "system_calls", 18.0)
    }),
    ("at that rate, at most 6 context switches per record", |it| {
        at_most(it, "record-cost", "switches", 6.0)
    }),
    ("three brokers, TLS and lz4: CPU at most a third of Kafka's, or 1.2 times null", |it| {
        near_limit(it, "secured-lz4", "cpu_s_per_gb", 1.0 / 3.0, 1.2)
    }),
    ("three brokers, TLS and zstd: CPU at most a third of Kafka's, or 1.2 times null", |it| {
        near_limit(it, "secured-zstd", "cpu_s_per_gb", 1.0 / 3.0, 1.2)
    }),
    ("the highest rate with a p99 under 10 ms at least five times Kafka's", highest_rate),
    ("`flush.messages=1` on 100 partitions: at least three times Kafka's rate", |it| {
        at_least_kafkas(it, "flush", "per_s", 3.0)
    }),
    ("`flush.messages=1` raises the p99 by at most three median fsyncs", flush_latency),
    ("anonymous memory of three brokers under load at most 96 MiB, in every round", |it| {
        memory(it, REPLICATED, REPLICATED_MEMORY_MIB_MAX)
    }),
    ("20,000 records/s for ten minutes on three brokers: p99 at most 10 ms", |it| {
        worst(it, "sustained", "p99_ms", LATENCY_MS_MAX)
    }),
    ("CPU of three brokers for 100-byte records at most an eighth of Kafka's", |it| {
        at_most_kafkas(it, "small-records", "cpu_s_per_gb", 0.125)
    }),
    (
        "the node with the active controller is killed: no record of the Java client waits \
         longer than 0.5 s (median), 1 s (worst)",
        |it| kill(it, "java_ms"),
    ),
    ("the same with franz-go", |it| kill(it, "franz_go_ms")),
    (
        "each node is restarted in turn: no record of the Java client waits longer than 300 ms",
        |it| worst(it, "failover-restart", "java_ms", RESTART_MS_MAX),
    ),
    ("a leader hangs: no record of the Java client waits longer than 3 s", |it| {
        worst(it, "failover-suspend", "java_ms", SILENT_MS_MAX)
    }),
    ("the active controller hangs: no record of the Java client waits longer than 5 s", |it| {
        worst(it, "failover-suspend-active", "java_ms", SILENT_ACTIVE_MS_MAX)
    }),
    ("another controller is active within 1 s beside 10,000 partitions", |it| {
        at_most(it, "failover-partitions", "created_ms", CONTROLLER_MS_MAX)
    }),
    ("ten minutes with busy processors: no election and no fenced broker", |it| {
        let most = |measure| Some(it.summary("failover-busy", OURS, measure)?.max);
        let [elections, fencings] = [most("elections")?, most("fencings")?];
        Some(elections + fencings == 0.0)
    }),
    ("three idle nodes use at most 1 % of a core together", |it| {
        worst(it, "failover-idle", "cpu_percent", IDLE_CPU_PERCENT_MAX)
    }),
    ("three idle nodes use at most 20 MiB of anonymous memory", |it| {
        worst(it, "failover-idle", "anonymous_mib", IDLE_MIB_MAX)
    }),
    ("growth: as far as Kafka, with no more added CPU per added consumer", |it| {
        growth::CONSUMERS.is_no_steeper(it)
    }),
    ("growth: as far as Kafka, with no more added CPU per added connection", |it| {
        growth::CONNECTIONS.is_no_steeper(it)
    }),
    ("growth: as far as Kafka, with no more added CPU per added byte of a record", |it| {
        growth::SIZE.is_no_steeper(it)
    }),
    ("growth: as far as Kafka, with no more added CPU per added partition", |it| {
        growth::PARTITIONS.is_no_steeper(it)
    }),
    ("server CPU per GB produced over TLS at most half of Kafka's", |it| {
        at_most_kafkas(it, "tls-produce", "cpu_s_per_gb", 0.5)
    }),
    ("server CPU per GB consumed over TLS at most half of Kafka's", |it| {
        at_most_kafkas(it, "tls-consume", "cpu_s_per_gb", 0.5)
    }),
    ("at least as many new TLS connections per second as Kafka", |it| {
        at_least_kafkas(it, "tls-connect", "per_s", 1.0)
    }),
    ("100,000 ACLs cost at most 5 % more CPU in each workload", acls_cpu),
    ("with those ACLs, Metadata for 10,000 topics takes no longer than Kafka's", |it| {
        at_most_kafkas(it, "acls-metadata", "p50_ms", 1.0)
    }),
    ("end-to-end p99 beside 1,000 simultaneous logins at most 10 ms", |it| {
        at_most(it, "logins", "p99_ms", LATENCY_MS_MAX)
    }),
    (
        "`klamm-client` produces at least as many 1 KiB records per CPU second as rdkafka and \
         franz-go",
        |it| at_least_other_clients(it, "client-produce-1024"),
    ),
    (
        "`klamm-client` produces at least as many 100 B records per CPU second as rdkafka and \
         franz-go",
        |it| at_least_other_clients(it, "client-produce-100"),
    ),
    (
        "`klamm-client` consumes at least as many 1 KiB records per CPU second as rdkafka and \
         franz-go",
        |it| at_least_other_clients(it, "client-consume-1024"),
    ),
    (
        "`klamm-client` consumes at least as many 100 B records per CPU second as rdkafka and \
         franz-go",
        |it| at_least_other_clients(it, "client-consume-100"),
    ),
    ("Streams: a word count at three times Java's records per CPU second", |it| {
        at_least_kafkas(it, "streams-words", "per_cpu_s", 3.0)
    }),
    ("Streams: the same for a windowed count with exactly-once", |it| {
        at_least_kafkas(it, "streams-windows", "per_cpu_s", 3.0)
    }),
    ("Streams: the same for a left join of two streams", |it| {
        at_least_kafkas(it, "streams-join", "per_cpu_s", 3.0)
    }),
    ("Streams: 2 GB restored in half of Java's time", |it| {
        at_most_kafkas(it, "streams-restore", "seconds", 0.5)
    }),
    ("Streams: 1.5 times Java's updates per second with 10 GB of state in 512 MB", |it| {
        at_least_kafkas(it, "streams-large", "per_s", 1.5)
    }),
    ("Streams: half of Java's p99 with exactly-once and a commit every 10 ms", |it| {
        at_most_kafkas(it, "streams-latency", "p99_ms", 0.5)
    }),
    ("Streams: an eighth of Java's memory with 100 tasks", |it| {
        at_most_kafkas(it, "streams-tasks", "resident_mib", 0.125)
    }),
    ("Streams: the first result in a fifth of Java's time", |it| {
        at_most_kafkas(it, "streams-start", "first_ms", 0.2)
    }),
    ("Console: responds within 100 ms of its start", |it| {
        at_most(it, "console-small", "start_ms", 100.0)
    }),
    ("Console: first paint within 300 ms", |it| at_most(it, "console-small", "paint_ms", 300.0)),
    ("Console: any list within 1,000 ms with 10,000 partitions and 10,000 groups", |it| {
        at_most(it, "console-large", "list_ms", 1000.0)
    }),
    ("Console: a new leader appears within 1,000 ms, among 10,000 partitions", |it| {
        at_most(it, "console-large", "leader_ms", 1000.0)
    }),
    ("Console: a new record appears within 1,000 ms", |it| {
        at_most(it, "console-records", "record_ms", 1000.0)
    }),
    ("Console: searches 1 GB for a text within 10 s", |it| {
        at_most(it, "console-records", "text_s", 10.0)
    }),
    ("Console: searches 1 GB with a regular expression within 10 s", |it| {
        at_most(it, "console-records", "regex_s", 10.0)
    }),
    ("Console: searches 1 GB by a JSON field within 10 s", |it| {
        at_most(it, "console-records", "json_s", 10.0)
    }),
    ("Console: stops a search within 200 ms", |it| {
        at_most(it, "console-records", "stop_ms", 200.0)
    }),
    ("Console: a key press within 100 ms while following 50,000 records/s", |it| {
        at_most(it, "console-records", "key_ms", 100.0)
    }),
    ("Console: at most 64 MiB with ten tabs, 10,000 partitions and 10,000 groups", |it| {
        at_most(it, "console-large", "resident_mib", 64.0)
    }),
    ("Console: at most 1 % of broker CPU for an open overview of that cluster", |it| {
        at_most(it, "console-large", "cpu_percent", 1.0)
    }),
    ("Connect: REST responds in a tenth of Java's time", |it| {
        at_most_kafkas(it, "connect-start", "rest_ms", 0.1)
    }),
    ("Connect: a tenth of Java's idle memory", |it| {
        at_most_kafkas(it, "connect-start", "resident_mib", 0.1)
    }),
    ("Connect: a quarter of Java's CPU from file to file", |it| {
        at_most_kafkas(it, "connect-files", "cpu_us", 0.25)
    }),
    ("Connect: half of Debezium's p99 at 100 commits per second", |it| {
        at_most_kafkas(it, "connect-postgres", "p99_ms", 0.5)
    }),
    ("Connect: a third of Debezium's CPU at 100 commits per second", |it| {
        at_most_kafkas(it, "connect-postgres", "cpu_us", 1.0 / 3.0)
    }),
    ("Connect: a Java connector takes at most 1.1 times its CPU in Java's worker", |it| {
        at_most_kafkas(it, "connect-java", "cpu_us", 1.1)
    }),
    ("share groups: a third of the CPU per record", |it| {
        at_most_kafkas(it, "groups-batches", "cpu_us", 1.0 / 3.0)
    }),
    ("share groups: three times the rate with one record per fetch", |it| {
        at_least_kafkas(it, "groups-single", "per_s", 3.0)
    }),
    ("share groups: half the p99 at 2,000 records/s", |it| {
        at_most_kafkas(it, "groups-latency", "p99_ms", 0.5)
    }),
    ("share groups: 100 workers reach 80 % of the ideal rate", |it| {
        Some(it.summary("groups-backlog", OURS, "ideal_percent")?.median >= 80.0)
    }),
    ("share groups: a kill pauses deliveries for at most 1 s", |it| {
        at_most(it, "groups-failover", "max_ms", 1000.0)
    }),
    ("share groups: 10,000 idle share partitions take at most 1 % of a core", |it| {
        at_most(it, "groups-idle", "cpu_percent", IDLE_CPU_PERCENT_MAX)
    }),
    ("share groups: an idle share partition takes at most 2 KiB", |it| {
        at_most(it, "groups-idle", "kib", 2.0)
    }),
    ("streams groups: 500 members settle with a third of the CPU", |it| {
        at_most_kafkas(it, "groups-streams", "cpu_ms", 1.0 / 3.0)
    }),
    ("streams groups: 500 members settle no later", |it| {
        at_most_kafkas(it, "groups-streams", "settle_s", 1.0)
    }),
    ("schemas: a schema by id for twice the CPU of nginx", |it| {
        at_most_kafkas(it, "schemas-reads", "cpu_us", 2.0)
    }),
    ("schemas: 100,000 versions load in five times the time to consume them", |it| {
        at_most_kafkas(it, "schemas-large", "start_s", 5.0)
    }),
    ("schemas: 100,000 versions take twice the size of their text", |it| {
        at_most_kafkas(it, "schemas-large", "resident_mib", 2.0)
    }),
    ("schemas: a registration among them takes 1.5 times that in an empty registry", |it| {
        at_most_kafkas(it, "schemas-large", "register_ms", 1.5)
    }),
    ("schemas: typed Avro is written with the CPU of Java", |it| {
        at_most_kafkas(it, "schemas-serde", "write_ns", 1.0)
    }),
    ("schemas: typed Avro is read with the CPU of Java", |it| {
        at_most_kafkas(it, "schemas-serde", "read_ns", 1.0)
    }),
    ("schemas: change capture with Avro for the CPU of JSON", |it| {
        at_most_kafkas(it, "schemas-cdc", "cpu_us", 1.0)
    }),
    ("schemas: id checks for 1.1 times the CPU of a produce", |it| {
        at_most_kafkas(it, "schemas-checks", "cpu_us", 1.1)
    }),
    ("tiered storage: half the CPU per GB uploaded", |it| {
        at_most_kafkas(it, "tiered-directory", "upload_cpu_s_per_gb", 0.5)
    }),
    ("tiered storage: half the CPU per GB of a cold read", |it| {
        at_most_kafkas(it, "tiered-directory", "read_cpu_s_per_gb", 0.5)
    }),
    ("tiered storage: a tenth of the memory", |it| {
        at_most_kafkas(it, "tiered-directory", "peak_mib", 0.1)
    }),
    ("tiered storage: one reader of S3 at 80 % of the rate of `rclone cat`", |it| {
        at_least_kafkas(it, "tiered-s3", "mb_per_s", 0.8)
    }),
    ("tiered storage: at most 300 requests per GiB read", |it| {
        at_most(it, "tiered-s3", "requests_per_gib", 300.0)
    }),
    ("tiered storage: p99 beside uploads at most 1.5 times that without", |it| {
        at_most(it, "tiered-live", "uploads_ratio", 1.5)
    }),
    ("tiered storage: p99 beside 100 cold readers at most 1.5 times that without", |it| {
        at_most(it, "tiered-live", "readers_ratio", 1.5)
    }),
    ("tiered storage: p99 beside scrubbing at most 1.5 times that without", |it| {
        at_most(it, "tiered-live", "scrubbing_ratio", 1.5)
    }),
    ("tiered storage: a tenth of the time to restart with a million segments", |it| {
        at_most_kafkas(it, "tiered-restart", "first_s", 0.1)
    }),
    ("tiered storage: 10,000 idle partitions cause no requests but the scrubber's", |it| {
        worst(it, "tiered-idle", "requests", 0.0)
    }),
    ("ZooKeeper: a third of the CPU per read", |it| {
        at_most_kafkas(it, "zookeeper-read", "cpu_us", 1.0 / 3.0)
    }),
    ("ZooKeeper: a third of the CPU per write", |it| {
        at_most_kafkas(it, "zookeeper-write", "cpu_us", 1.0 / 3.0)
    }),
    ("ZooKeeper: a million znodes are ready with a fifth of the CPU", |it| {
        at_most_kafkas(it, "zookeeper-tree", "ready_cpu_s", 0.2)
    }),
    ("ZooKeeper: a million znodes take two fifths of the memory", |it| {
        at_most_kafkas(it, "zookeeper-tree", "resident_mib", 0.4)
    }),
    ("ZooKeeper: 1,000 writers at no lower rate", |it| {
        at_least_kafkas(it, "zookeeper-tree", "per_s", 1.0)
    }),
    ("ZooKeeper: 1,000 writers with no higher p99", |it| {
        at_most_kafkas(it, "zookeeper-tree", "p99_ms", 1.0)
    }),
    ("ZooKeeper: 1,000 writers with no higher p99 during a snapshot", |it| {
        at_most_kafkas(it, "zookeeper-tree", "snapshot_p99_ms", 1.0)
    }),
    ("ZooKeeper: half the wait for a write when the leader is killed", |it| {
        at_most_kafkas(it, "zookeeper-failover", "median_ms", 0.5)
    }),
];

/// Met if Klamm is within either factor: of Kafka's median, or of the null server's.
fn near_limit(
    results: &Results,
    scenario: &str,
    measure: &str,
    kafka: f64,
    null: f64,
) -> Option<bool> {
    let limit = |(server, factor): (Server, f64)| {
        Some(results.summary(scenario, server.name(), measure)?.median * factor)
    };
    let limits = [(Server::Kafka, kafka), (Server::Null, null)].into_iter().filter_map(limit);
    at_most(results, scenario, measure, limits.reduce(f64::max)?)
}

/// If Kafka passes at no rate, the lowest rate of the search stands for its result.
fn highest_rate(results: &Results) -> Option<bool> {
    let [ours, kafka] = medians(results, "highest-rate", "per_s")?;
    Some(ours >= 5.0 * kafka.max(RATE_MIN.into()))
}

fn flush_latency(results: &Results) -> Option<bool> {
    let median = |measure| Some(results.summary("flush", OURS, measure)?.median);
    Some(median("p99_ms")? <= median("unflushed_p99_ms")? + 3.0 * median("fsync_p50_ms")?)
}

fn acls_cpu(results: &Results) -> Option<bool> {
    let is_met = |measure| at_most(results, "acls-cpu", measure, ACLS_CPU_RATIO_MAX);
    Some(is_met("produce_ratio")? & is_met("consume_ratio")? & is_met("single_ratio")?)
}

fn kill(results: &Results, measure: &str) -> Option<bool> {
    let waits = results.summary("failover-kill", OURS, measure)?;
    Some(waits.median <= KILL_MS_MAX && waits.max <= KILL_WORST_MS_MAX)
}

/// Compares the medians with 3,000 and with 10,000 idle partitions with one limit.
fn beside_idle(results: &Results, measures: [&str; 2], max: f64) -> Option<bool> {
    let [some, all] = measures.map(|measure| at_most(results, "idle-partitions", measure, max));
    Some(some? & all?)
}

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

fn memory(results: &Results, scenarios: &[&str], max: f64) -> Option<bool> {
    let are_met = scenarios.iter().filter_map(|it| worst(results, it, "anonymous_mib", max));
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
    fn either_kafka_or_the_null_server_can_decide_a_limit() {
        let rows = [("a", "klamm", "m", 3.0), ("a", "kafka", "m", 6.0), ("a", "null", "m", 2.0)];
        let check =
            |count, kafka, null| near_limit(&results(&rows[..count]), "a", "m", kafka, null);
        assert_eq!([check(3, 0.5, 1.0), check(3, 0.1, 1.5)], [Some(true); 2]);
        assert_eq!([check(3, 0.4, 1.4), check(1, 9.0, 9.0)], [Some(false), None]);
    }

    #[test]
    fn no_rate_is_not_five_times_no_rate() {
        let rows = ["klamm", "kafka"].map(|server| ("highest-rate", server, "per_s", 0.0));
        assert_eq!(highest_rate(&results(&rows)), Some(false));
    }

    #[test]
    fn flushing_may_add_three_fsyncs() {
        for (p99, is_met) in [(5.0, true), (5.1, false)] {
            let rows = [("p99_ms", p99), ("unflushed_p99_ms", 2.0), ("fsync_p50_ms", 1.0)];
            let rows = rows.map(|(measure, value)| ("flush", "klamm", measure, value));
            assert_eq!(flush_latency(&results(&rows)), Some(is_met));
        }
    }

    #[test]
    fn the_worst_scenario_decides_about_memory() {
        let rows = [
            ("produce", "klamm", "anonymous_mib", 20.0),
            ("consume", "klamm", "anonymous_mib", 101.0),
            ("consume", "kafka", "anonymous_mib", 900.0),
        ];
        assert_eq!(memory(&results(&rows), SINGLE, MEMORY_MIB_MAX), Some(false));
    }
}
