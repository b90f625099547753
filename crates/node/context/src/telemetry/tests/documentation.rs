//! Compares `docs/reference/metrics.md` with the metrics.

use crate::telemetry::families;
use std::collections::BTreeSet;

/// Every series that Strimzi's dashboards and alert rules for Kafka expect from a broker or a
/// controller (strimzi/strimzi-kafka-operator, `examples/metrics`: `strimzi-kafka.json`,
/// `strimzi-kraft.json`, `prometheus-kafka-rules.yaml`).
const DASHBOARDS: [&str; 42] = [
    "jvm_gc_collection_seconds_count",
    "jvm_gc_collection_seconds_sum",
    "jvm_memory_used_bytes",
    "jvm_threads_current",
    "kafka_cluster_partition_atminisr",
    "kafka_cluster_partition_replicascount",
    "kafka_cluster_partition_underminisr",
    "kafka_controller_controllerstats_uncleanleaderelections_total",
    "kafka_controller_kafkacontroller_activecontrollercount",
    "kafka_controller_kafkacontroller_offlinepartitionscount",
    "kafka_log_log_size",
    "kafka_log_logmanager_offlinelogdirectorycount",
    "kafka_network_socketserver_networkprocessoravgidle_percent",
    "kafka_server_brokertopicmetrics_bytesin_total",
    "kafka_server_brokertopicmetrics_bytesout_total",
    "kafka_server_brokertopicmetrics_failedfetchrequests_total",
    "kafka_server_brokertopicmetrics_failedproducerequests_total",
    "kafka_server_brokertopicmetrics_messagesin_total",
    "kafka_server_brokertopicmetrics_totalfetchrequests_total",
    "kafka_server_brokertopicmetrics_totalproducerequests_total",
    "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
    "kafka_server_kafkaserver_linux_disk_read_bytes",
    "kafka_server_kafkaserver_linux_disk_write_bytes",
    "kafka_server_raftchannelmetrics_incoming_byte_total",
    "kafka_server_raftchannelmetrics_outgoing_byte_total",
    "kafka_server_raftchannelmetrics_request_total",
    "kafka_server_raftchannelmetrics_response_total",
    "kafka_server_raftmetrics_append_records_rate",
    "kafka_server_raftmetrics_commit_latency_avg",
    "kafka_server_raftmetrics_current_epoch",
    "kafka_server_raftmetrics_current_leader",
    "kafka_server_raftmetrics_current_state",
    "kafka_server_raftmetrics_current_vote",
    "kafka_server_raftmetrics_fetch_records_rate",
    "kafka_server_raftmetrics_high_watermark",
    "kafka_server_raftmetrics_log_end_offset",
    "kafka_server_replicamanager_leadercount",
    "kafka_server_replicamanager_partitioncount",
    "kafka_server_replicamanager_underminisrpartitioncount",
    "kafka_server_replicamanager_underreplicatedpartitions",
    "kafka_server_socket_server_metrics_connection_count",
    "process_open_fds",
];

const PAGE: &str = include_str!("../../../../../../docs/reference/metrics.md");

/// The names in the first column of the page's tables.
fn documented() -> BTreeSet<&'static str> {
    let rows = PAGE.lines().filter_map(|line| line.strip_prefix("| `"));
    rows.filter_map(|row| row.split('`').next()).collect()
}

#[test]
fn the_page_lists_every_family_and_no_other() {
    let existing: BTreeSet<&str> = families::ALL.iter().map(|family| family.name).collect();
    assert_eq!(documented(), existing);
    assert_eq!(existing.len(), families::ALL.len(), "a name twice");
}

#[test]
fn dashboards_for_kafka_find_their_series() {
    let existing: BTreeSet<&str> = families::ALL.iter().map(|family| family.name).collect();
    let missing: Vec<_> = DASHBOARDS.iter().filter(|name| !existing.contains(*name)).collect();
    assert_eq!(missing, Vec::<&&str>::new());
}

#[test]
fn counters_and_only_they_end_in_total_unless_kafka_says_count() {
    for family in families::ALL {
        let is_counter = family.kind == exposition::Kind::Counter;
        let is_named_so = family.name.ends_with("_total");
        let is_kafkas = is_counter && family.name.ends_with("_count");
        assert_eq!(is_named_so || is_kafkas, is_counter, "{}", family.name);
    }
}
