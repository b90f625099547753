//! The figures that `docs/performance` shows: one table for each product, and two in the overview.
//!
//! A figure belongs here if a user would choose a product or size a cluster by it, whether or not
//! Klamm is ahead. The terminal shows all other figures; see [`super::rows`].
//!
//! Each release measures all of these figures again on one machine, which takes about two hours.
//!
//! Invariant: no figure is in two tables.

use super::rows::Row;

/// A scenario, its description for the reader, and the figures to show.
pub(super) type Workload = (&'static str, &'static str, &'static [Row]);

pub(super) struct Table {
    /// The name of the generated block.
    pub(super) name: &'static str,
    /// The heading of the column that Klamm is compared with, if there is one.
    pub(super) peer: Option<&'static str>,
    pub(super) workloads: &'static [Workload],
}

pub(super) const PUBLISHED: &[Table] = &[
    Table { name: "headline", peer: Some("Kafka"), workloads: HEADLINE },
    Table { name: "sizing", peer: Some("Kafka"), workloads: SIZING },
    Table { name: "broker", peer: Some("Kafka"), workloads: BROKER },
    Table { name: "fsync", peer: Some("Kafka"), workloads: FSYNC },
    Table { name: "cluster", peer: Some("Kafka"), workloads: CLUSTER },
    Table { name: "balancing", peer: Some("Kafka"), workloads: BALANCING },
    Table { name: "groups", peer: Some("Kafka"), workloads: GROUPS },
    Table { name: "streams", peer: Some("Kafka Streams"), workloads: STREAMS },
    Table { name: "connect", peer: Some("Kafka Connect"), workloads: CONNECT },
    Table { name: "schemas", peer: Some("reference"), workloads: SCHEMAS },
    Table { name: "tiered-storage", peer: Some("Kafka"), workloads: TIERED_STORAGE },
    Table { name: "zookeeper", peer: Some("Apache ZooKeeper"), workloads: ZOOKEEPER },
    Table { name: "console", peer: None, workloads: CONSOLE },
];

/// The scenarios of the client's table, whose columns are libraries instead of servers.
pub(super) const CLIENT: &[(&str, &str)] = &[
    ("client-produce-1024", "produce records of 1 KiB"),
    ("client-produce-100", "produce records of 100 bytes"),
    ("client-consume-1024", "consume records of 1 KiB"),
    ("client-consume-100", "consume records of 100 bytes"),
];

const CPU_PER_GB: Row = ("cpu_s_per_gb", "CPU per GB, s", 2);
const CPU_PER_RECORD: Row = ("cpu_us", "CPU per record, µs", 1);
const MEMORY: Row = ("anonymous_mib", "memory, MiB", 0);
const P99: Row = ("p99_ms", "p99 latency, ms", 1);
const PER_CPU_SECOND: Row = ("per_cpu_s", "records per CPU second", 0);
const RATE: Row = ("per_s", "records/s", 0);
const RESIDENT: Row = ("resident_mib", "resident memory, MiB", 0);
const THROUGHPUT: Row = ("mb_per_s", "MB/s", 0);
const WAIT: Row = ("java_ms", "longest wait, ms", 0);

const HEADLINE: &[Workload] = &[
    (
        "produce",
        "one node receives records at full speed, with `acks=1`",
        &[CPU_PER_GB, THROUGHPUT, MEMORY],
    ),
    ("latency", "one node receives and delivers 2,000 records/s", &[P99]),
    (
        "ready",
        "one node starts on an empty directory",
        &[("ready_ms", "time to the first response, ms", 0)],
    ),
    (
        "secured-lz4",
        "three brokers receive and replicate lz4 batches over TLS",
        &[("cpu_s_per_gb", "CPU per uncompressed GB, s", 2)],
    ),
];

const SIZING: &[Workload] = &[
    (
        "cluster-produce",
        "three brokers receive and replicate records at full speed",
        &[CPU_PER_GB, THROUGHPUT, MEMORY],
    ),
    (
        "partitions",
        "one node has restarted with 10,000 empty partitions",
        &[("restarted_mib", "memory, MiB", 0)],
    ),
];

const BROKER: &[Workload] = &[
    ("consume", "one consumer reads from the page cache", &[CPU_PER_GB, THROUGHPUT]),
    (
        "transactions",
        "four producers commit transactions of 100 records",
        &[("per_s", "transactions/s", 0), ("commit_p99_ms", "p99 of the commit, ms", 1)],
    ),
    ("cold", "2,000 records/s, while another consumer reads old records from disk", &[P99]),
    ("partitions", "10,000 partitions are created", &[("create_s", "time, s", 1)]),
    (
        "recovery",
        "the node starts after `kill -9`, with 2 GB in 1,000 partitions",
        &[("ready_ms", "time to the first response, ms", 0)],
    ),
];

const FSYNC: &[Workload] = &[
    ("fsync-produce", "with fsync, at full speed", &[CPU_PER_GB, THROUGHPUT]),
    ("fsync-latency", "with fsync, at 2,000 records/s", &[P99]),
    ("no-fsync-produce", "without fsync, at full speed", &[CPU_PER_GB, THROUGHPUT]),
    ("no-fsync-latency", "without fsync, at 2,000 records/s", &[P99]),
];

const CLUSTER: &[Workload] = &[
    ("cluster-latency", "1,000 records/s", &[P99]),
    ("neighbor-none", "a quiet topic with 500 records/s", &[P99]),
    ("neighbor-creates", "the same, while topics of 300 partitions are created", &[P99]),
    ("neighbor-deletes", "the same, while those topics are deleted", &[P99]),
    ("neighbor-produces", "the same, while another producer sends at full speed", &[P99]),
    ("neighbor-consumes", "the same, while another consumer reads history", &[P99]),
    ("failover-restart", "the nodes are restarted one after the other", &[WAIT]),
    ("failover-kill", "the node with the active controller is killed", &[WAIT]),
    ("failover-suspend", "a node without the active controller hangs", &[WAIT]),
    ("failover-suspend-active", "the node with the active controller hangs", &[WAIT]),
];

const BALANCING: &[Workload] = &[
    (
        "balance-join",
        "a seventh broker joins",
        &[("copied_gib", "copied, GiB", 0), ("share_gib", "on the new broker afterward, GiB", 0)],
    ),
    (
        "balance-plan",
        "a plan for 100 brokers and 200,000 partitions",
        &[("seconds", "time, s", 1), ("growth", "time relative to 20,000 partitions", 1), RESIDENT],
    ),
];

const GROUPS: &[Workload] = &[
    (
        "groups-batches",
        "four share consumers read a backlog in whole batches",
        &[RATE, CPU_PER_RECORD],
    ),
    ("groups-latency", "four share consumers receive 2,000 records/s", &[P99]),
];

const STREAMS: &[Workload] = &[
    ("streams-words", "count the words in records of ten words", &[PER_CPU_SECOND, RESIDENT]),
    ("streams-windows", "count by key in windows, with exactly-once", &[PER_CPU_SECOND]),
    (
        "streams-large",
        "update random keys in 10 GB of state, with 512 MB of memory",
        &[("per_s", "updates/s", 0), ("per_cpu_s", "updates per CPU second", 0)],
    ),
];

const CONNECT: &[Workload] = &[
    (
        "connect-start",
        "a worker starts without connectors",
        &[("rest_ms", "time to the first REST response, ms", 0), RESIDENT],
    ),
    (
        "connect-files",
        "built-in connectors copy lines of 100 bytes from a file through a topic to a file",
        &[RATE, CPU_PER_RECORD, RESIDENT],
    ),
    (
        "connect-java",
        "Java's file connectors make the same copy in both workers",
        &[RATE, RESIDENT],
    ),
];

const SCHEMAS: &[Workload] = &[
    (
        "schemas-reads",
        "serve a schema by id; the reference is nginx serving a file",
        &[("cpu_us", "CPU per request, µs", 1)],
    ),
    (
        "schemas-large",
        "start with 100,000 schemas; the references are the time to consume them and \
         their size",
        &[
            ("start_s", "time until reads work, s", 1),
            ("writable_s", "time until registrations work, s", 1),
            RESIDENT,
        ],
    ),
    (
        "schemas-serde",
        "encode and decode one Avro record in Rust; the reference is Apache Avro's Java \
         library",
        &[("write_ns", "time to encode, ns", 0), ("read_ns", "time to decode, ns", 0)],
    ),
];

const TIERED_STORAGE: &[Workload] = &[
    (
        "tiered-directory",
        "upload 1 GB to a directory, and then consume it from there",
        &[
            ("upload_cpu_s_per_gb", "CPU per GB uploaded, s", 2),
            ("read_cpu_s_per_gb", "CPU per GB consumed, s", 2),
            ("peak_mib", "resident memory, MiB", 0),
        ],
    ),
    (
        "tiered-live",
        "2,000 records/s on a topic that is not tiered",
        &[
            ("p99_ms", "usual p99 latency, ms", 1),
            ("uploads_ratio", "factor by which uploads raise the p99", 0),
            ("readers_ratio", "factor by which 100 consumers of remote records raise the p99", 0),
        ],
    ),
];

const ZOOKEEPER: &[Workload] = &[
    (
        "zookeeper-read",
        "100 sessions each read one znode at a time",
        &[("per_s", "reads/s", 0), ("cpu_us", "CPU per read, µs", 0)],
    ),
    (
        "zookeeper-write",
        "100 sessions each write one znode at a time",
        &[("per_s", "writes/s", 0), ("cpu_us", "CPU per write, µs", 0)],
    ),
];

const CONSOLE: &[Workload] = &[(
    "console-large",
    "browse a cluster with 10,000 partitions and 10,000 groups",
    &[
        ("overview_ms", "time to load the overview, ms", 0),
        ("list_ms", "time to show the slowest list, ms", 0),
        ("resident_mib", "resident memory with ten open tabs, MiB", 0),
    ],
)];
