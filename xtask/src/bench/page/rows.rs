//! The rows that the terminal shows for each scenario. The manual shows only the figures that
//! [`super::published`] selects.

use crate::bench::clients::{FRANZ_GO, KLAMM_CLIENT, RDKAFKA};

/// Name of the measure in the results, title, and number of decimals.
pub(in crate::bench) type Row = (&'static str, &'static str, usize);

const CONSOLE_PAGES: &[Row] = &[
    ("start_ms", "time to the first response, ms", 0),
    ("paint_ms", "first contentful paint, ms", 0),
    ("overview_ms", "overview loaded, ms", 0),
    ("list_ms", "slowest list, ms", 0),
    ("leader_ms", "new leader shown, ms", 0),
    ("resident_mib", "peak resident memory with ten tabs, MiB", 0),
    ("cpu_percent", "CPU of the busiest broker for an open overview, % of a core", 2),
];

const CONNECT_MEMORY: Row = ("resident_mib", "resident memory, MiB", 0);

const CONNECT_FILES: &[Row] =
    &[("cpu_us", "CPU per record, µs", 2), ("per_s", "records per second", 0), CONNECT_MEMORY];

const QUEUE: &[Row] = &[("cpu_us", "CPU per record, µs", 2), ("per_s", "records per second", 0)];

const ZOOKEEPER_REQUESTS: &[Row] = &[
    ("cpu_us", "CPU per request, µs", 1),
    ("per_s", "requests per second", 0),
    ("pipelined_cpu_us", "pipelined: CPU per request, µs", 1),
    ("pipelined_per_s", "pipelined: requests per second", 0),
];

const TRANSFER: &[Row] = &[
    ("cpu_s_per_gb", "server CPU, s per GB", 2),
    ("mb_per_s", "throughput, MB/s", 0),
    ("anonymous_mib", "anonymous memory, MiB", 1),
    ("file_mib", "mapped files, MiB", 1),
    ("resident_mib", "peak resident memory, MiB", 1),
];

const SYSTEM_CALLS: Row = ("system_calls", "system calls per record", 1);
const SWITCHES: Row = ("switches", "context switches per record", 1);
const ALLOCATIONS: Row = ("allocations", "allocations per record", 1);
const STALL_MAX: Row = ("stall_max_ms", "host: longest stall, ms", 1);
const STALL_SHARE: Row = ("stall_percent", "host: stalled time, %", 2);

const SECURED: &[Row] = &[
    ("cpu_s_per_gb", "produce: server CPU, s per GB", 2),
    ("mb_per_s", "produce: throughput, MB/s", 0),
    ("anonymous_mib", "produce: anonymous memory, MiB", 1),
    ("read_s_per_gb", "consume: server CPU, s per GB", 2),
];

const NEIGHBOR: &[Row] = &[
    ("p50_ms", "quiet topic, p50, ms", 2),
    ("p99_ms", "quiet topic, p99, ms", 2),
    ("max_ms", "quiet topic, maximum, ms", 2),
    ("step_s", "one step of the other client, s", 2),
    STALL_SHARE,
];

const LATENCY: &[Row] = &[
    ("p50_ms", "end to end, p50, ms", 2),
    ("p99_ms", "end to end, p99, ms", 2),
    ("p999_ms", "end to end, p99.9, ms", 2),
    ("max_ms", "end to end, maximum, ms", 2),
    ("ack_p99_ms", "acknowledgement, p99, ms", 2),
    ("ack_max_ms", "acknowledgement, maximum, ms", 2),
    ("cpu_us", "server CPU per record, µs", 0),
    SYSTEM_CALLS,
    SWITCHES,
    ALLOCATIONS,
    ("anonymous_mib", "anonymous memory, MiB", 1),
    STALL_MAX,
    STALL_SHARE,
];

const STREAMS_CPU: Row = ("per_cpu_s", "input records per CPU second", 0);
const STREAMS_MEMORY: Row = ("resident_mib", "peak resident memory, MiB", 0);

const IDLE_PARTITIONS: &[Row] = &[
    ("cpu_us", "no idle partitions: CPU per record, µs", 0),
    ("p50_ms", "no idle partitions: end to end, p50, ms", 2),
    ("some_cpu_ratio", "3,000 idle: CPU per record, relative to none", 2),
    ("some_p50_ratio", "3,000 idle: p50, relative to none", 2),
    ("some_idle_percent", "3,000 idle: CPU without clients, % of a core", 1),
    ("all_cpu_ratio", "10,000 idle: CPU per record, relative to none", 2),
    ("all_p50_ratio", "10,000 idle: p50, relative to none", 2),
    ("all_idle_percent", "10,000 idle: CPU without clients, % of a core", 1),
];

const COLD: &[Row] = &[
    ("p50_ms", "end to end, p50, ms", 2),
    ("p99_ms", "end to end, p99, ms", 2),
    ("p999_ms", "end to end, p99.9, ms", 2),
    ("ack_p99_ms", "acknowledgement, p99, ms", 2),
    ("ack_max_ms", "acknowledgement, maximum, ms", 2),
    ("anonymous_mib", "anonymous memory, MiB", 1),
    ("disk_read_mb", "read from disk by the server, MB", 0),
    STALL_MAX,
    STALL_SHARE,
];

const PARTITIONS: &[Row] = &[
    ("create_s", "time to create the topics, s", 1),
    ("create_cpu_s", "server CPU to create them, s", 2),
    ("created_mib", "anonymous memory after creation, MiB", 1),
    ("restart_ms", "time until ready after the restart, ms", 0),
    ("restarted_mib", "anonymous memory after the restart, MiB", 1),
    ("list_ms", "`klamm topics --list`, ms", 1),
    ("describe_ms", "`klamm topics --describe`, ms", 1),
];

const TRANSACTIONS: &[Row] = &[
    ("per_s", "transactions per second", 0),
    ("cpu_ms", "server CPU per transaction, ms", 2),
    ("commit_p50_ms", "commit, p50, ms", 2),
    ("commit_p99_ms", "commit, p99, ms", 2),
    ("anonymous_mib", "anonymous memory, MiB", 1),
    STALL_MAX,
    STALL_SHARE,
];

const COMPACTION: &[Row] =
    &[("mb_per_s", "throughput, MB/s", 0), ("cpu_s_per_gb", "server CPU, s per GB", 2)];

const CLUSTER_LATENCY: &[Row] = &[
    ("p50_ms", "end to end, p50, ms", 2),
    ("p99_ms", "end to end, p99, ms", 2),
    ("p999_ms", "end to end, p99.9, ms", 2),
    ("ack_p99_ms", "acknowledgement, p99, ms", 2),
    ("ack_max_ms", "acknowledgement, maximum, ms", 2),
    ("cpu_s", "CPU of the brokers for 18 s, s", 2),
    SYSTEM_CALLS,
    SWITCHES,
    ALLOCATIONS,
    ("anonymous_mib", "anonymous memory, MiB", 1),
    STALL_MAX,
    STALL_SHARE,
];

const CATCH_UP: &[Row] = &[
    ("mb_per_s", "catch-up rate, MB/s", 0),
    ("p50_ms", "end to end, p50, ms", 2),
    ("p99_ms", "end to end, p99, ms", 2),
    ("ack_p99_ms", "acknowledgement, p99, ms", 2),
    ("ack_max_ms", "acknowledgement, maximum, ms", 2),
    STALL_MAX,
    STALL_SHARE,
];

const FAILOVER: &[Row] = &[
    ("java_ms", "longest wait, Java, ms", 0),
    ("franz_go_ms", "longest wait, franz-go, ms", 0),
    ("failed", "failed records", 0),
];

const LIBRARIES: &[Row] = &[
    (KLAMM_CLIENT, "`klamm-client`, records per CPU second", 0),
    (RDKAFKA, "rdkafka, records per CPU second", 0),
    (FRANZ_GO, "franz-go, records per CPU second", 0),
];

/// Each scenario with the rows of its table.
pub(in crate::bench) const TABLES: &[(&str, &[Row])] = &[
    ("produce", TRANSFER),
    ("consume", TRANSFER),
    ("latency", LATENCY),
    ("cold", COLD),
    ("fsync-produce", TRANSFER),
    ("fsync-acks-1", TRANSFER),
    ("fsync-latency", LATENCY),
    ("no-fsync-produce", TRANSFER),
    ("no-fsync-latency", LATENCY),
    ("partitions", PARTITIONS),
    ("transactions", TRANSACTIONS),
    ("compaction", COMPACTION),
    ("cluster-produce", TRANSFER),
    ("cluster-latency", CLUSTER_LATENCY),
    ("cluster-catch-up", CATCH_UP),
    ("idle-partitions", IDLE_PARTITIONS),
    ("record-cost", LATENCY),
    ("neighbor-none", NEIGHBOR),
    ("neighbor-creates", NEIGHBOR),
    ("neighbor-deletes", NEIGHBOR),
    ("neighbor-produces", NEIGHBOR),
    ("neighbor-consumes", NEIGHBOR),
    ("sustained", LATENCY),
    ("small-records", TRANSFER),
    ("secured-lz4", SECURED),
    ("failover-kill", FAILOVER),
    ("failover-restart", FAILOVER),
    ("failover-suspend", FAILOVER),
    ("failover-suspend-active", FAILOVER),
    ("client-produce-1024", LIBRARIES),
    ("client-consume-1024", LIBRARIES),
    ("client-produce-100", LIBRARIES),
    ("client-consume-100", LIBRARIES),
    ("streams-words", &[STREAMS_CPU, STREAMS_MEMORY]),
    ("streams-windows", &[STREAMS_CPU, STREAMS_MEMORY]),
    (
        "streams-large",
        &[
            ("per_s", "updates per second", 0),
            ("per_cpu_s", "updates per CPU second", 0),
            ("restore_s", "restoration, s", 0),
            STREAMS_MEMORY,
        ],
    ),
    ("connect-start", &[("rest_ms", "time to the first REST response, ms", 0), CONNECT_MEMORY]),
    ("connect-files", CONNECT_FILES),
    ("connect-java", CONNECT_FILES),
    (
        "connect-postgres",
        &[
            ("p50_ms", "100 commits/s: p50, ms", 1),
            ("p99_ms", "100 commits/s: p99, ms", 1),
            ("cpu_us", "100 commits/s: CPU per change, µs", 0),
            ("backlog_cpu_us", "backlog: CPU per change, µs", 1),
            ("per_s", "backlog: changes per second", 0),
            CONNECT_MEMORY,
        ],
    ),
    ("groups-batches", QUEUE),
    ("groups-latency", &[("p50_ms", "p50, ms", 2), ("p99_ms", "p99, ms", 2)]),
    ("schemas-reads", &[("cpu_us", "CPU per request, µs", 1)]),
    (
        "schemas-large",
        &[
            ("start_s", "start until the first read, s", 2),
            ("writable_s", "start until the first new schema, s", 2),
            ("resident_mib", "resident memory, MiB", 0),
            ("register_ms", "registration, ms", 2),
        ],
    ),
    ("schemas-serde", &[("write_ns", "write, ns", 0), ("read_ns", "read, ns", 0)]),
    (
        "tiered-directory",
        &[
            ("upload_cpu_s_per_gb", "CPU per GB uploaded, s", 2),
            ("read_cpu_s_per_gb", "CPU per GB read, s", 2),
            ("read_mb_per_s", "read rate, MB/s", 0),
            ("peak_mib", "peak resident memory, MiB", 0),
        ],
    ),
    (
        "tiered-live",
        &[
            ("p99_ms", "p99 alone, ms", 2),
            ("uploads_ratio", "beside uploads / alone", 2),
            ("uploads_percent", "time with uploads, %", 0),
            ("readers_ratio", "beside 100 cold readers / alone", 2),
            ("readers_percent", "time with readers, %", 0),
            ("scrubbing_ratio", "beside scrubbing / alone", 2),
        ],
    ),
    (
        "balance-join",
        &[
            ("copied_gib", "copied, GiB", 0),
            ("share_gib", "on the new broker afterward, GiB", 0),
            ("ratio", "copied / on the new broker", 2),
        ],
    ),
    (
        "balance-optimum",
        &[("mean_ratio", "copied / optimum, mean", 2), ("max_ratio", "the same, maximum", 2)],
    ),
    (
        "balance-plan",
        &[
            ("seconds", "200,000 partitions: time, s", 2),
            ("resident_mib", "200,000 partitions: peak resident memory, MiB", 0),
            ("small_s", "20,000 partitions: time, s", 2),
            ("growth", "time for 200,000 / time for 20,000", 1),
        ],
    ),
    (
        "balance-drain",
        &[
            ("seconds", "time until the broker is empty, s", 1),
            ("quiet_p99_ms", "acknowledgement before the drain, p99, ms", 2),
            ("p99_ms", "acknowledgement during the drain, p99, ms", 2),
            ("p99_ratio", "p99 during / before the drain", 2),
        ],
    ),
    (
        "balance-idle",
        &[
            ("off_percent", "CPU of all brokers in mode `off`, % of a core", 2),
            ("heal_percent", "added by `heal`", 2),
            ("continuous_percent", "added by `continuous`", 2),
        ],
    ),
    ("zookeeper-read", ZOOKEEPER_REQUESTS),
    ("zookeeper-write", ZOOKEEPER_REQUESTS),
    ("zookeeper-failover", &[("median_ms", "median, ms", 0), ("max_ms", "maximum, ms", 0)]),
    ("console-large", CONSOLE_PAGES),
    (
        "console-records",
        &[
            ("text_s", "search of 1 GB for a text, s", 1),
            ("regex_s", "search with a regular expression, s", 1),
            ("json_s", "search by `items[*].price > 100`, s", 1),
            ("stop_ms", "search stopped, ms", 0),
            ("record_ms", "new record shown, ms", 0),
            ("key_ms", "key press while following, ms", 0),
            ("per_s", "followed records per second", 0),
        ],
    ),
    ("ready", &[("ready_ms", "time to the first response, ms", 0)]),
    ("recovery", &[("ready_ms", "time to the first response, ms", 0)]),
];
