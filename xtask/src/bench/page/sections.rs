//! The sections of the page: each scenario with its method and its rows.

use crate::bench::clients::{FRANZ_GO, KLAMM_CLIENT, RDKAFKA};

/// A scenario's part of the page.
pub(super) struct Section {
    pub(super) scenario: &'static str,
    pub(super) title: &'static str,
    pub(super) counted: &'static str,
    pub(super) measures: &'static [Measure],
}

/// A row of a table.
pub(super) struct Measure {
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) decimals: usize,
    pub(super) is_plotted: bool,
}

const fn row(name: &'static str, title: &'static str, decimals: usize) -> Measure {
    Measure { name, title, decimals, is_plotted: false }
}

const fn plotted(name: &'static str, title: &'static str, decimals: usize) -> Measure {
    Measure { name, title, decimals, is_plotted: true }
}

const CONSOLE_PAGES: &[Measure] = &[
    row("start_ms", "start until it responds, ms", 0),
    row("paint_ms", "first contentful paint, ms", 0),
    row("overview_ms", "the overview has its data, ms", 0),
    row("list_ms", "slowest list, ms", 0),
    row("leader_ms", "a new leader is in the map, ms", 0),
    row("resident_mib", "peak resident memory with ten tabs, MiB", 0),
    row("cpu_percent", "CPU of the busiest broker for an open overview, % of a core", 2),
];

const CONNECT_MEMORY: Measure = row("resident_mib", "resident memory, MiB", 0);

const CONNECT_FILES: &[Measure] = &[
    plotted("cpu_us", "CPU per record, µs", 2),
    row("per_s", "records per second", 0),
    CONNECT_MEMORY,
];

const ZOOKEEPER_REQUESTS: &[Measure] = &[
    row("cpu_us", "CPU per request, µs", 1),
    row("per_s", "requests per second", 0),
    row("pipelined_cpu_us", "pipelined: CPU per request, µs", 1),
    row("pipelined_per_s", "pipelined: requests per second", 0),
];

const TRANSFER: &[Measure] = &[
    plotted("cpu_s_per_gb", "server CPU, s per GB", 2),
    plotted("mb_per_s", "throughput, MB/s", 0),
    plotted("anonymous_mib", "anonymous memory, MiB", 1),
    row("file_mib", "mapped files, MiB", 1),
    row("resident_mib", "resident since the start, MiB", 1),
];

const LATENCY: &[Measure] = &[
    row("p50_ms", "end to end, p50, ms", 2),
    plotted("p99_ms", "end to end, p99, ms", 2),
    row("p999_ms", "end to end, p99.9, ms", 2),
    row("max_ms", "end to end, largest, ms", 2),
    row("ack_p99_ms", "acknowledgement, p99, ms", 2),
    row("ack_max_ms", "acknowledgement, largest, ms", 2),
    row("cpu_us", "server CPU per record, µs", 0),
    row("anonymous_mib", "anonymous memory, MiB", 1),
];

const STREAMS_CPU: Measure = plotted("per_cpu_s", "input records per CPU second", 0);
const STREAMS_MEMORY: Measure = row("resident_mib", "resident since the start, MiB", 0);

const IDLE_PARTITIONS: &[Measure] = &[
    row("cpu_us", "no idle partitions: CPU per record, µs", 0),
    row("p50_ms", "no idle partitions: end to end, p50, ms", 2),
    row("some_cpu_ratio", "3,000: CPU per record, relative to none", 2),
    row("some_p50_ratio", "3,000: p50, relative to none", 2),
    row("some_idle_percent", "3,000: CPU without clients, % of a core", 1),
    row("all_cpu_ratio", "10,000: CPU per record, relative to none", 2),
    row("all_p50_ratio", "10,000: p50, relative to none", 2),
    row("all_idle_percent", "10,000: CPU without clients, % of a core", 1),
];

const COLD: &[Measure] = &[
    row("p50_ms", "end to end, p50, ms", 2),
    plotted("p99_ms", "end to end, p99, ms", 2),
    row("p999_ms", "end to end, p99.9, ms", 2),
    row("ack_p99_ms", "acknowledgement, p99, ms", 2),
    row("ack_max_ms", "acknowledgement, largest, ms", 2),
    row("anonymous_mib", "anonymous memory, MiB", 1),
    row("disk_read_mb", "fetched from the disk for the server, MB", 0),
];

const SLOW_DISK: &[Measure] = &[
    row("p50_ms", "end to end, p50, ms", 2),
    row("p99_ms", "end to end, p99, ms", 2),
    plotted("ack_p99_ms", "acknowledgement, p99, ms", 2),
    row("ack_max_ms", "acknowledgement, largest, ms", 2),
    row("anonymous_mib", "anonymous memory, MiB", 1),
];

const PARTITIONS: &[Measure] = &[
    row("create_s", "100 topics created, s", 1),
    row("create_cpu_s", "server CPU for that, s", 2),
    plotted("created_mib", "anonymous memory then, MiB", 1),
    plotted("restart_ms", "ready after a clean stop and a start, ms", 0),
    row("restarted_mib", "anonymous memory then, MiB", 1),
    row("list_ms", "`klamm topics --list`, ms", 1),
    row("describe_ms", "`klamm topics --describe`, ms", 1),
];

const MEMBERS: &[Measure] = &[
    plotted("cpu_s", "server CPU, s", 2),
    plotted("seconds", "five rebalances, s", 2),
    row("anonymous_mib", "anonymous memory, MiB", 1),
];

const CONSUMERS: &[Measure] = &[
    plotted("cpu_s", "server CPU, s", 2),
    plotted("seconds", "settled four times, s", 1),
    row("anonymous_mib", "anonymous memory, MiB", 1),
];

const TRANSACTIONS: &[Measure] = &[
    plotted("per_s", "transactions per second", 0),
    plotted("cpu_ms", "server CPU, ms for each", 2),
    row("commit_p50_ms", "commit, p50, ms", 2),
    plotted("commit_p99_ms", "commit, p99, ms", 2),
    row("anonymous_mib", "anonymous memory, MiB", 1),
];

const OFFSETS: &[Measure] = &[
    row("commit_s", "committed in, s", 2),
    row("ready_ms", "first answer after a start, ms", 0),
    plotted("loaded_ms", "offsets of all groups shown after that, ms", 0),
];

const COMPACTION: &[Measure] =
    &[plotted("mb_per_s", "cleaned, MB/s", 0), plotted("cpu_s_per_gb", "server CPU, s per GB", 2)];

const CLUSTER_LATENCY: &[Measure] = &[
    row("p50_ms", "end to end, p50, ms", 2),
    plotted("p99_ms", "end to end, p99, ms", 2),
    row("p999_ms", "end to end, p99.9, ms", 2),
    row("ack_p99_ms", "acknowledgement, p99, ms", 2),
    row("ack_max_ms", "acknowledgement, largest, ms", 2),
    row("cpu_s", "CPU of the brokers for 18 s, s", 2),
    row("anonymous_mib", "anonymous memory, MiB", 1),
];

const CATCH_UP: &[Measure] = &[
    plotted("mb_per_s", "caught up, MB/s", 0),
    row("p50_ms", "end to end, p50, ms", 2),
    plotted("p99_ms", "end to end, p99, ms", 2),
    row("ack_p99_ms", "acknowledgement, p99, ms", 2),
    row("ack_max_ms", "acknowledgement, largest, ms", 2),
];

const FAILOVER: &[Measure] = &[
    plotted("java_ms", "longest wait, Java, ms", 0),
    row("franz_go_ms", "longest wait, franz-go, ms", 0),
    row("failed", "records that clients gave up", 0),
];

const BUSY: &[Measure] = &[
    row("elections", "elections", 0),
    row("fencings", "fenced brokers", 0),
    row("java_ms", "longest wait, Java, ms", 0),
    row("franz_go_ms", "longest wait, franz-go, ms", 0),
];

const LIBRARIES: &[Measure] = &[
    row(KLAMM_CLIENT, "`klamm-client`, records per CPU second", 0),
    row(RDKAFKA, "rdkafka, records per CPU second", 0),
    row(FRANZ_GO, "franz-go, records per CPU second", 0),
];

pub(super) const SECTIONS: &[Section] = &[
    Section {
        scenario: "produce",
        title: "Produce",
        counted: "1,000,000 records of 1 KiB into a topic of 6 partitions, acks=1, as fast as they \
            go.\nCPU is user and system time of all the server's threads, as the kernel accounts \
            for it, divided\nby the bytes of the values. Memory is the largest of samples taken \
            every 20 ms: anonymous is what\nno file is behind; the page cache is not in it.",
        measures: TRANSFER,
    },
    Section {
        scenario: "consume",
        title: "Consume",
        counted: "The same records by one consumer without a group, from the beginning of all \
            partitions, out of\nthe page cache. Counted as above.",
        measures: TRANSFER,
    },
    Section {
        scenario: "latency",
        title: "Latency",
        counted: "2,000 records of 1 KiB per second, acks=all, 6 partitions, 15 s after 3 s of \
            warm-up. A record's\ntime runs from the moment it was due, not from the moment it was \
            sent, until the consumer in the\nsame process has it, or the producer its \
            acknowledgement. What was produced before is written to\nthe disk first.",
        measures: LATENCY,
    },
    Section {
        scenario: "cold",
        title: "Beside a consumer of cold data",
        counted: "The same for 8 s on another topic, while a consumer reads the 1,000,000 records \
            of the first one\nover and over; before each pass their pages are dropped from the \
            page cache. It reads 125 MB/s,\nwhat a gigabit network carries: at full speed disk \
            and processors together use up what the host\ngives to a virtual machine, which then \
            stands still for 10 ms at a time. To be compared with the\nsection before.",
        measures: COLD,
    },
    Section {
        scenario: "slow-disk",
        title: "Beside a slow disk",
        counted: "Two log directories, one of them on a file system on which each write and each \
            sync takes 200 ms\nlonger (`benches/slow-disk`). Four producers fill partitions there \
            without a pause; the steady rate of\nthe section on latency goes to the partitions of \
            the other directory.",
        measures: SLOW_DISK,
    },
    Section {
        scenario: "partitions",
        title: "Many partitions",
        counted: "100 topics of 100 partitions each, created one after the other, then a clean \
            stop and a start. Both\nservers are asked by `klamm topics`; its times are those of \
            whole commands, medians of 11.",
        measures: PARTITIONS,
    },
    Section {
        scenario: "members",
        title: "A large group",
        counted: "A classic group of 1,000 members, each with its own connections, which fetch \
            nothing. Five times: ten\nheartbeats and a commit of each member, then all join \
            again. CPU includes the first join.",
        measures: MEMBERS,
    },
    Section {
        scenario: "consumers",
        title: "A large consumer group",
        counted: "A group with the consumer protocol (KIP-848) of 1,000 members on 2,000 \
            partitions, each with its own\nconnection, which fetch nothing. They join, then three \
            times a tenth of them leaves and joins again,\neach time until every member has two \
            partitions.",
        measures: CONSUMERS,
    },
    Section {
        scenario: "transactions",
        title: "Transactions",
        counted: "Four producers commit 5,000 transactions of 100 records of 1 KiB into a topic of \
            6 partitions, as fast\nas they go. A commit counts from the last acknowledgement of \
            its records until the producer has the response.\nBoth servers have \
            `add.partitions.to.txn.retry.backoff.ms=1`. Kafka responds to a commit before it has\n\
            written the markers, and the next transaction waits for them in steps of this \
            backoff. With the\ndefault of 20 ms, the rate would mostly measure that wait.",
        measures: TRANSACTIONS,
    },
    Section {
        scenario: "offsets",
        title: "Committed offsets",
        counted: "100 groups with 1,000 committed offsets each. After a clean stop and a start, \
            all groups are asked for\nan offset until they show it.",
        measures: OFFSETS,
    },
    Section {
        scenario: "compaction",
        title: "Compaction",
        counted: "One partition of 5,000,000 records of 1 KiB with 500,000 keys, which becomes a \
            compacted one when it\nis full. From the first cleaned segment to the checkpoint; a \
            GB is one of the log before.",
        measures: COMPACTION,
    },
    Section {
        scenario: "cluster-produce",
        title: "Three brokers: produce",
        counted: "Three brokers and a controller on the same machine, three replicas of each \
            partition,\n`min.insync.replicas=2`. 1,000,000 records of 1 KiB into a topic of 6 \
            partitions, acks=all, as fast\nas they go. CPU and memory are those of the three \
            brokers together.",
        measures: TRANSFER,
    },
    Section {
        scenario: "cluster-latency",
        title: "Three brokers: latency",
        counted: "The same brokers, 1,000 records of 1 KiB per second, acks=all, 6 partitions, \
            15 s after 3 s of\nwarm-up, counted as with one server.",
        measures: CLUSTER_LATENCY,
    },
    Section {
        scenario: "cluster-catch-up",
        title: "Three brokers: one was away",
        counted: "A broker is stopped, 5,000,000 records of 1 KiB are produced, and it is started \
            again. Its rate counts\nfrom its first answer until it is in sync. Latency is that \
            of another topic on all three brokers, during\nthe first 8 s after 3 s of warm-up.",
        measures: CATCH_UP,
    },
    Section {
        scenario: "idle-partitions",
        title: "Three brokers: idle partitions",
        counted: "500 records of 1 KiB per second, acks=all, 6 partitions, for 15 s: alone, then \
            beside 3,000 and\n10,000 partitions with three replicas that nobody writes to. Klamm \
            is compared with itself.",
        measures: IDLE_PARTITIONS,
    },
    Section {
        scenario: "record-cost",
        title: "Three brokers: cost of a record",
        counted: "2,000 records of 1 KiB per second, acks=all, 6 partitions, for 15 s.",
        measures: LATENCY,
    },
    Section {
        scenario: "sustained",
        title: "Three brokers: ten minutes",
        counted: "20,000 records of 1 KiB per second, acks=all, 6 partitions, for ten minutes. \
            Segments and\n`retention.bytes` are 128 MiB, so logs are rolled and deleted \
            throughout.",
        measures: LATENCY,
    },
    Section {
        scenario: "small-records",
        title: "Three brokers: small records",
        counted: "5,000,000 records of 100 bytes, acks=all, 6 partitions, as fast as they go.",
        measures: TRANSFER,
    },
    Section {
        scenario: "spread",
        title: "Records over many partitions",
        counted: "One node and one consumer; 1,000 records of 1 KiB per second go to 3,000 \
            partitions in turn.",
        measures: LATENCY,
    },
    Section {
        scenario: "failover-kill",
        title: "Three nodes: kill -9",
        counted: "Three nodes that are broker and controller, three replicas of each partition, \
            `min.insync.replicas=2`, all\nother settings those of the program. Two clients with \
            their defaults, the Java client 4.3.1 and franz-go,\nwrite 200 records per second \
            each to 6 partitions, acks=all. The node that leads a third of them and has\nthe \
            active controller is killed. The longest time from when a record was due until it was \
            acknowledged;\neach value is a kill.",
        measures: FAILOVER,
    },
    Section {
        scenario: "failover-restart",
        title: "Three nodes: controlled restart",
        counted: "The same while each node in turn is stopped by SIGTERM and started again.",
        measures: FAILOVER,
    },
    Section {
        scenario: "failover-suspend",
        title: "Three nodes: a leader that is silent",
        counted: "The same while a node is suspended (SIGSTOP) that leads partitions and has not \
            the active controller.\nClients give up a request after 1 s here: by default they wait \
            20 to 30 s for a node that is silent.\nfranz-go tries each of its requests again \
            there before it asks for the new leaders.",
        measures: FAILOVER,
    },
    Section {
        scenario: "failover-suspend-active",
        title: "Three nodes: an active controller that is silent",
        counted: "The same with the node that has the active controller, and leads partitions.",
        measures: FAILOVER,
    },
    Section {
        scenario: "failover-busy",
        title: "Three nodes: busy processors",
        counted: "The same clients for ten minutes, while two threads for each processor compute \
            without end. Nothing\nfails, so that every election and every fenced broker is a \
            mistake.",
        measures: BUSY,
    },
    Section {
        scenario: "failover-partitions",
        title: "Three nodes: failover with many partitions",
        counted: "100 topics of 100 partitions with three replicas each. The node with the active \
            controller is killed;\ntime until a topic is created.",
        measures: &[plotted("created_ms", "topic created after, ms", 0)],
    },
    Section {
        scenario: "failover-idle",
        title: "Three nodes: idle",
        counted: "The three nodes together for a minute without clients; 100 % is one processor.",
        measures: &[
            row("cpu_percent", "CPU, %", 1),
            row("anonymous_mib", "anonymous memory, MiB", 1),
        ],
    },
    Section {
        scenario: "tls-produce",
        title: "TLS: produce",
        counted: "The workload of the section Produce on an SSL listener, with TLS 1.3 and \
            `TLS_AES_256_GCM_SHA384`.",
        measures: TRANSFER,
    },
    Section {
        scenario: "tls-consume",
        title: "TLS: consume",
        counted: "The workload of the section Consume on the same listener. Neither server can use \
            `sendfile` there.",
        measures: TRANSFER,
    },
    Section {
        scenario: "tls-connect",
        title: "TLS: new connections",
        counted: "5,000 connections to the same listener, eight at a time. Each makes a full \
            handshake (X25519, an RSA\nkey of 2,048 bits, no client certificate), sends \
            ApiVersions, reads the response, and closes.",
        measures: &[
            plotted("per_s", "connections per second", 0),
            row("cpu_ms", "server CPU per connection, ms", 2),
            row("anonymous_mib", "anonymous memory, MiB", 1),
        ],
    },
    Section {
        scenario: "acls-cpu",
        title: "ACLs: CPU",
        counted: "Server CPU of a node with 100,000 topic ACLs, relative to a node without an \
            authorizer. Half of the\nACLs are the client's, half are prefixes, and half deny. The \
            client logs in with SCRAM, without TLS. Each round\nis the median of five pairs of \
            runs, in alternating order.",
        measures: &[
            row("produce_ratio", "produce 200,000 records of 1 KiB", 2),
            row("consume_ratio", "consume 1,000,000 records of 1 KiB", 2),
            row("single_ratio", "produce and consume 2,000 single records per second", 2),
        ],
    },
    Section {
        scenario: "acls-metadata",
        title: "ACLs: Metadata",
        counted: "The same client and ACLs. The median of 100 Metadata requests for all of 10,000 \
            topics, including the\nclient's time to decode the response.",
        measures: &[plotted("p50_ms", "response time, ms", 1)],
    },
    Section {
        scenario: "logins",
        title: "Beside logins",
        counted: "The workload of the section Latency on a SASL_SSL listener, while another \
            process opens 1,000 connections\nat once, each with a full TLS handshake (an RSA key \
            of 2,048 bits) and a SCRAM-SHA-256 login, and repeats\nthat after a second.",
        measures: &[
            row("p50_ms", "end to end, p50, ms", 2),
            plotted("p99_ms", "end to end, p99, ms", 2),
            row("quiet_p99_ms", "the same without logins, ms", 2),
            row("max_ms", "end to end, largest, ms", 2),
            row("burst_s", "1,000 logins, s", 2),
        ],
    },
    Section {
        scenario: "client-produce-1024",
        title: "Client libraries: produce 1 KiB",
        counted: "Each library produces 1,000,000 records of 1 KiB into 6 partitions of one Klamm \
            node, with the\nsettings in `benches/clients`. CPU is the user and system time of the \
            client process.",
        measures: LIBRARIES,
    },
    Section {
        scenario: "client-consume-1024",
        title: "Client libraries: consume 1 KiB",
        counted: "Each library consumes the records that franz-go has produced, without a group.",
        measures: LIBRARIES,
    },
    Section {
        scenario: "client-produce-100",
        title: "Client libraries: produce 100 B",
        counted: "The same with 5,000,000 records of 100 bytes.",
        measures: LIBRARIES,
    },
    Section {
        scenario: "client-consume-100",
        title: "Client libraries: consume 100 B",
        counted: "The same with 5,000,000 records of 100 bytes.",
        measures: LIBRARIES,
    },
    Section {
        scenario: "streams-words",
        title: "Streams: word count",
        counted: "In the sections on Streams, `kafka` is Java's Kafka Streams 4.3.1 with RocksDB \
            and a heap of at most 1 GiB,\nand `klamm` is `klamm-streams` with the system's \
            allocator. Both run the applications in `benches/streams`\non one Klamm node, with \
            one thread, 4 partitions, a commit every second, and otherwise their defaults.\nCPU \
            and memory are those of the application's process. A backlog is repeated in the same \
            process until\nits CPU time is steady, and the sum of the results is checked.\n\n\
            Here a backlog is 300,000 lines of ten words, from a vocabulary of 50,000 with Zipf's \
            distribution.",
        measures: &[STREAMS_CPU, STREAMS_MEMORY],
    },
    Section {
        scenario: "streams-windows",
        title: "Streams: windowed count with exactly-once",
        counted: "A backlog is one tumbling window of a minute: 600,000 records of 100 bytes with \
            100,000 random keys.\nThe commit interval is the default of 100 ms.",
        measures: &[STREAMS_CPU, STREAMS_MEMORY],
    },
    Section {
        scenario: "streams-join",
        title: "Streams: left join of two streams",
        counted: "A backlog is a minute of event time: 400,000 left records of 100 bytes with \
            unique keys, of which every\nsecond is matched by a right record a second later. The \
            window is 10 s in each direction.",
        measures: &[STREAMS_CPU, STREAMS_MEMORY],
    },
    Section {
        scenario: "streams-restore",
        title: "Streams: restoring 2 GB",
        counted: "From the start of an instance without local state until it runs, for the second \
            time in one process.\nThe changelog has 2,000,000 keys in random order, each with \
            1,000 random bytes.",
        measures: &[plotted("seconds", "time, s", 1), row("cpu_s", "CPU, s", 1), STREAMS_MEMORY],
    },
    Section {
        scenario: "streams-large",
        title: "Streams: 10 GB of state in 512 MB",
        counted: "The same with 10,000,000 keys, in a control group whose limit includes the page \
            cache. Then each record of\na backlog of 100,000 reads and replaces a random key. \
            Java has a heap of 128 MiB, its RocksDB stores share\n96 MiB, and it runs with \
            `MALLOC_ARENA_MAX=1`.",
        measures: &[
            plotted("per_s", "updates per second", 0),
            row("per_cpu_s", "updates per CPU second", 0),
            row("restore_s", "restoration, s", 0),
            STREAMS_MEMORY,
        ],
    },
    Section {
        scenario: "streams-latency",
        title: "Streams: latency with exactly-once",
        counted: "1,000 records per second update a store, with a commit interval of 10 ms. From \
            sending a record until a\n`read_committed` consumer has its result.",
        measures: &[
            row("p50_ms", "end to end, p50, ms", 1),
            plotted("p99_ms", "end to end, p99, ms", 1),
        ],
    },
    Section {
        scenario: "streams-tasks",
        title: "Streams: 100 tasks",
        counted: "The same traffic for 15 s over 100 partitions, each with a store on disk, with \
            at-least-once.",
        measures: &[STREAMS_MEMORY, row("anonymous_mib", "anonymous memory, MiB", 0)],
    },
    Section {
        scenario: "streams-start",
        title: "Streams: start",
        counted: "From the start of the process of a new word count until a consumer has its first \
            result, without the record\ncache and with `group.initial.rebalance.delay.ms=0`.",
        measures: &[row("first_ms", "first result after, ms", 0)],
    },
    Section {
        scenario: "connect-start",
        title: "Connect: start",
        counted: "A distributed worker on one Klamm node. `kafka` is Java's worker with a heap of \
            up to 2 GiB, the serial\ncollector and `plugin.discovery=service_load`. From the \
            second start of the process until\n`GET /connectors` succeeds; the memory is that \
            of the idle worker 15 s later.",
        measures: &[row("rest_ms", "REST responds after, ms", 0), CONNECT_MEMORY],
    },
    Section {
        scenario: "connect-files",
        title: "Connect: file to topic to file",
        counted: "2,000,000 lines of 100 bytes through the file source, `JsonConverter` with \
            schemas and the file sink, three\nto six times until the worker is warm. CPU and \
            memory include the worker's child processes.",
        measures: CONNECT_FILES,
    },
    Section {
        scenario: "connect-java",
        title: "Connect: a Java connector",
        counted: "The same with Java's file connectors in both workers (`klamm.runtime=java`).",
        measures: CONNECT_FILES,
    },
    Section {
        scenario: "connect-postgres",
        title: "Connect: changes from PostgreSQL",
        counted: "The built-in connector beside Debezium 3.7.1 with its defaults, among them \
            `poll.interval.ms=500`, and\n`JsonConverter` with schemas. First backlogs of 100,000 \
            inserts in transactions of 100, then 100 commits of\none row per second for 15 s. \
            Latency is from the insert until a librdkafka consumer has the record.",
        measures: &[
            row("p50_ms", "100 commits/s: p50, ms", 1),
            plotted("p99_ms", "100 commits/s: p99, ms", 1),
            row("cpu_us", "100 commits/s: CPU per change, µs", 0),
            row("backlog_cpu_us", "backlog: CPU per change, µs", 1),
            row("per_s", "backlog: changes per second", 0),
            CONNECT_MEMORY,
        ],
    },
    Section {
        scenario: "zookeeper-read",
        title: "ZooKeeper: reads",
        counted: "Three servers with fsync. `zookeeper` is Apache ZooKeeper 3.9.5 with the heap of \
            its start script (1,000 MB).\nThe client is `benches/zookeeper`: 100 sessions with one \
            request in flight each, or, pipelined, 6 sessions with\n100. They read 10,000 znodes \
            of 100 bytes. After six runs as a warm-up, three to six runs follow until\nthe CPU \
            time is steady. It is the sum of all servers.",
        measures: ZOOKEEPER_REQUESTS,
    },
    Section {
        scenario: "zookeeper-write",
        title: "ZooKeeper: writes",
        counted: "The same with `setData`. Klamm's profile is flat (`perf record -g`): 44 % \
            kernel, mostly sends and fsyncs,\n39 % its own code and 16 % libc. The largest \
            function is the lookup in the tree, with 7 %.",
        measures: ZOOKEEPER_REQUESTS,
    },
    Section {
        scenario: "zookeeper-tree",
        title: "ZooKeeper: a million znodes",
        counted: "The znodes have 100 bytes. 1,000 sessions with one request in flight each \
            overwrite all of them. A write is\nduring a snapshot if any server is writing one \
            when it starts. Then all servers are restarted; CPU time and\nmemory are their means \
            once each has served a read.",
        measures: &[
            row("per_s", "writes per second", 0),
            row("p99_ms", "p99, ms", 0),
            row("snapshot_p99_ms", "p99 during a snapshot, ms", 0),
            row("ready_cpu_s", "CPU until ready, s", 2),
            row("resident_mib", "resident memory, MiB", 0),
        ],
    },
    Section {
        scenario: "zookeeper-failover",
        title: "ZooKeeper: the leader is killed",
        counted: "The longest time between two acknowledged writes of a kazoo client, in each of \
            20 kills. The client starts\non each server in turn, and reconnects after 10 ms; \
            Java's client adds up to a second to a reconnect.",
        measures: &[row("median_ms", "median, ms", 0), row("max_ms", "largest, ms", 0)],
    },
    Section {
        scenario: "console-small",
        title: "Console: 100 partitions and 100 groups",
        counted: "Three nodes, the console and headless Chromium share the machine. Partitions \
            have one replica, and each\ngroup lags on ten of them. A list counts from the click \
            until its rows are in the page. A new leader counts\nfrom the start of \
            `leader-election`, the slowest of five. Start and first visit are medians of five, \
            with an empty\nbrowser cache. One of the ten tabs searches records, and one follows a \
            topic. Broker CPU is the increase over an\nidle cluster in the console's first 15 \
            seconds.",
        measures: CONSOLE_PAGES,
    },
    Section {
        scenario: "console-large",
        title: "Console: 10,000 partitions and 10,000 groups",
        counted: "The same with 100 topics of 100 partitions, and broker CPU in the first minute.",
        measures: CONSOLE_PAGES,
    },
    Section {
        scenario: "console-records",
        title: "Console: records",
        counted: "Searches without a match in a million uncompressed JSON documents of 1,000 \
            bytes, in the page cache. A new record\ncounts from the start of `console-producer`, \
            the slowest of five. A key press counts until the next frame,\nthe slowest of 60, \
            while the page follows records of 100 bytes.",
        measures: &[
            row("text_s", "searching 1 GB for a text, s", 1),
            row("regex_s", "with a regular expression, s", 1),
            row("json_s", "by `items[*].price > 100`, s", 1),
            row("stop_ms", "Stop is shown, ms", 0),
            row("record_ms", "a new record is in the page, ms", 0),
            row("key_ms", "key press while following, ms", 0),
            row("per_s", "followed records per second", 0),
        ],
    },
    Section {
        scenario: "ready",
        title: "Start",
        counted: "From the start of the process on an empty, formatted directory to its first \
            answer, which is to\nApiVersions; tried every millisecond.",
        measures: &[plotted("ready_ms", "ready after, ms", 0)],
    },
    Section {
        scenario: "recovery",
        title: "Start after a kill",
        counted: "The same after 2,000,000 records of 1 KiB into 1,000 partitions and kill -9. All \
            of them are read\nafterwards. Once for each server.",
        measures: &[plotted("ready_ms", "ready after, ms", 0)],
    },
    Section {
        scenario: "build",
        title: "Build",
        counted: "`cargo build --release --package klamm` in an empty target folder, with the \
            sources of the\ndependencies at hand; wall time.",
        measures: &[row("seconds", "build, s", 0)],
    },
];
