//! Converts the metrics of a node to Kafka's JMX objects and their attributes, by reversing the
//! naming rule in `docs/reference/metrics.md`. That rule loses the case of letters, so this module
//! lists Kafka's names.
//!
//! Metrics that Kafka does not have become objects in the domain `klamm`. A node exports a text
//! value, such as a state, as a label whose name is the end of the metric's name.

use std::collections::{BTreeMap, BTreeSet};

use exposition::Bucket;
use java::number as java_number;
use protocol::Collect;

use super::object_name::ObjectName;
use super::samples::{self, Sample};

/// Values by object and attribute.
pub(super) type Objects = BTreeMap<ObjectName, BTreeMap<String, String>>;

/// Kafka's metrics as (domain, type, names). A name usually identifies an object. The name is an
/// attribute instead if the type is in lowercase or in [`QUOTAS`], or for a tiered storage quota.
const NAMES: &[(&str, &str, &[&str])] = &[
    (
        "kafka.cluster",
        "Partition",
        &[
            "AtMinIsr",
            "InSyncReplicasCount",
            "LastStableOffsetLag",
            "ReplicasCount",
            "UnderMinIsr",
            "UnderReplicated",
        ],
    ),
    (
        "kafka.controller",
        "ControllerEventManager",
        &["EventQueueProcessingTimeMs", "EventQueueTimeMs"],
    ),
    (
        "kafka.controller",
        "ControllerStats",
        &["ElectionFromEligibleLeaderReplicasPerSec", "UncleanLeaderElectionsPerSec"],
    ),
    (
        "kafka.controller",
        "KafkaController",
        &[
            "ActiveBrokerCount",
            "ActiveControllerCount",
            "BrokerRegistrationState",
            "ControlledShutdownBrokerCount",
            "FencedBrokerCount",
            "GlobalPartitionCount",
            "GlobalTopicCount",
            "LastAppliedRecordLagMs",
            "MetadataErrorCount",
            "NewActiveControllersCount",
            "OfflinePartitionsCount",
            "PreferredReplicaImbalanceCount",
            "TimeSinceLastHeartbeatReceivedMs",
            "TimedOutBrokerHeartbeatCount",
        ],
    ),
    (
        "kafka.coordinator.group",
        "GroupMetadataManager",
        &[
            "NumGroups",
            "NumGroupsCompletingRebalance",
            "NumGroupsDead",
            "NumGroupsEmpty",
            "NumGroupsPreparingRebalance",
            "NumGroupsStable",
            "NumOffsets",
        ],
    ),
    (
        "kafka.coordinator.transaction",
        "TransactionMarkerChannelManager",
        &["LogAppendRetryQueueSize", "UnknownDestinationQueueSize"],
    ),
    ("kafka.log", "Log", &["LogEndOffset", "LogStartOffset", "NumLogSegments", "Size"]),
    (
        "kafka.log",
        "LogCleaner",
        &[
            "DeadThreadCount",
            "cleaner-recopy-percent",
            "max-buffer-utilization-percent",
            "max-clean-time-secs",
            "max-compaction-delay-secs",
        ],
    ),
    (
        "kafka.log",
        "LogCleanerManager",
        &[
            "max-dirty-percent",
            "time-since-last-run-ms",
            "uncleanable-bytes",
            "uncleanable-partitions-count",
        ],
    ),
    ("kafka.log", "LogFlushStats", &["LogFlushRateAndTimeMs"]),
    (
        "kafka.log",
        "LogManager",
        &["CordonedLogDirectoryCount", "LogDirectoryOffline", "OfflineLogDirectoryCount"],
    ),
    (
        "kafka.log.remote",
        "RemoteLogManager",
        &[
            "LocalRetentionSizeInPercent",
            "RemoteLogManagerTasksAvgIdlePercent",
            "RemoteLogReaderFetchRateAndTimeMs",
            "RetentionSizeInPercent",
        ],
    ),
    (
        "kafka.log.remote",
        "RemoteStorageThreadPool",
        &["RemoteLogReaderAvgIdlePercent", "RemoteLogReaderTaskQueueSize"],
    ),
    ("kafka.network", "RequestChannel", &["RequestQueueSize", "ResponseQueueSize"]),
    (
        "kafka.network",
        "RequestMetrics",
        &[
            "ErrorsPerSec",
            "LocalTimeMs",
            "RemoteTimeMs",
            "RequestBytes",
            "RequestQueueTimeMs",
            "RequestsPerSec",
            "ResponseQueueTimeMs",
            "ResponseSendTimeMs",
            "TotalTimeMs",
        ],
    ),
    ("kafka.network", "SocketServer", &["NetworkProcessorAvgIdlePercent"]),
    (
        "kafka.server",
        "AddPartitionsToTxnManager",
        &["VerificationFailureRate", "VerificationTimeMs"],
    ),
    (
        "kafka.server",
        "BrokerTopicMetrics",
        &[
            "BuildRemoteLogAuxStateErrorsPerSec",
            "BuildRemoteLogAuxStateRequestsPerSec",
            "BytesInPerSec",
            "BytesOutPerSec",
            "BytesRejectedPerSec",
            "FailedFetchRequestsPerSec",
            "FailedProduceRequestsPerSec",
            "FailedShareAcknowledgementRequestsPerSec",
            "FailedShareFetchRequestsPerSec",
            "FetchMessageConversionsPerSec",
            "InvalidMagicNumberRecordsPerSec",
            "InvalidMessageCrcRecordsPerSec",
            "InvalidOffsetOrSequenceRecordsPerSec",
            "MessagesInPerSec",
            "NoKeyCompactedTopicRecordsPerSec",
            "ProduceMessageConversionsPerSec",
            "RemoteCopyBytesPerSec",
            "RemoteCopyErrorsPerSec",
            "RemoteCopyLagBytes",
            "RemoteCopyLagSegments",
            "RemoteCopyRequestsPerSec",
            "RemoteDeleteErrorsPerSec",
            "RemoteDeleteLagBytes",
            "RemoteDeleteLagSegments",
            "RemoteDeleteRequestsPerSec",
            "RemoteFetchBytesPerSec",
            "RemoteFetchErrorsPerSec",
            "RemoteFetchRequestsPerSec",
            "RemoteLogMetadataCount",
            "RemoteLogSizeBytes",
            "ReplicationBytesInPerSec",
            "ReplicationBytesOutPerSec",
            "TotalFetchRequestsPerSec",
            "TotalProduceRequestsPerSec",
            "TotalShareAcknowledgementRequestsPerSec",
            "TotalShareFetchRequestsPerSec",
        ],
    ),
    ("kafka.server", "ControllerMutation", &["mutation-rate", "throttle-time", "tokens"]),
    ("kafka.server", "Fetch", &["byte-rate", "throttle-time"]),
    (
        "kafka.server",
        "FetchSessionCache",
        &[
            "IncrementalFetchSessionEvictionsPerSec",
            "NumIncrementalFetchPartitionsCached",
            "NumIncrementalFetchSessions",
        ],
    ),
    ("kafka.server", "DelayedRemoteListOffsetsMetrics", &["ExpiresPerSec"]),
    (
        "kafka.server",
        "RemoteLogManager",
        &[
            "remote-copy-throttle-time-avg",
            "remote-copy-throttle-time-max",
            "remote-fetch-throttle-time-avg",
            "remote-fetch-throttle-time-max",
        ],
    ),
    ("kafka.server", "FetcherLagMetrics", &["ConsumerLag"]),
    ("kafka.server", "FetcherStats", &["BytesPerSec", "RequestsPerSec"]),
    ("kafka.server", "FollowerReplication", &["byte-rate"]),
    ("kafka.server", "KafkaRequestHandlerPool", &["RequestHandlerAvgIdlePercent"]),
    (
        "kafka.server",
        "KafkaServer",
        &[
            "BrokerState",
            "linux-disk-cancelled-write-bytes",
            "linux-disk-rchar",
            "linux-disk-read-bytes",
            "linux-disk-syscr",
            "linux-disk-syscw",
            "linux-disk-wchar",
            "linux-disk-write-bytes",
        ],
    ),
    ("kafka.server", "LeaderReplication", &["byte-rate"]),
    ("kafka.server", "Produce", &["byte-rate", "throttle-time"]),
    (
        "kafka.server",
        "ReplicaFetcherManager",
        &["DeadThreadCount", "FailedPartitionsCount", "MaxLag", "MinFetchRate"],
    ),
    ("kafka.server", "MetadataLoader", &["CurrentMetadataVersion"]),
    (
        "kafka.server",
        "ReplicaManager",
        &[
            "AtMinIsrPartitionCount",
            "FailedIsrUpdatesPerSec",
            "IsrExpandsPerSec",
            "IsrShrinksPerSec",
            "LeaderCount",
            "OfflineReplicaCount",
            "PartitionCount",
            "PartitionsWithLateTransactionsCount",
            "ProducerIdCount",
            "ReassigningPartitions",
            "UnderMinIsrPartitionCount",
            "UnderReplicatedPartitions",
        ],
    ),
    ("kafka.server", "Request", &["request-time", "throttle-time"]),
    (
        "kafka.server",
        "ShareGroupMetrics",
        &[
            "DeadLetterQueueFailedProduceRequestsPerSec",
            "DeadLetterQueueRecordCount",
            "DeadLetterQueueTotalProduceRequestsPerSec",
            "PartitionLoadTimeMs",
            "RecordAcknowledgementsPerSec",
            "RequestTopicPartitionsFetchRatio",
            "TopicPartitionsAcquireTimeMs",
        ],
    ),
    (
        "kafka.server",
        "SharePartitionMetrics",
        &[
            "AcquisitionLockTimeoutPerSec",
            "FetchLockRatio",
            "FetchLockTimeMs",
            "InFlightBatchCount",
            "InFlightBatchMessageCount",
            "InFlightMessageCount",
        ],
    ),
    (
        "kafka.server",
        "ShareSessionCache",
        &["SharePartitionsCount", "ShareSessionEvictionsPerSec", "ShareSessionsCount"],
    ),
    (
        "kafka.server",
        "broker-metadata-metrics",
        &["last-applied-record-lag-ms", "last-applied-record-offset"],
    ),
    ("kafka.server", "client-metrics", &["instance-count"]),
    (
        "kafka.server",
        "group-coordinator-metrics",
        &[
            "consumer-group-count",
            "consumer-group-rebalance-count",
            "group-completed-rebalance-count",
            "group-count",
            "num-partitions",
            "offset-commit-count",
            "offset-deletion-count",
            "offset-expiration-count",
            "partition-load-time-avg",
            "partition-load-time-max",
            "share-group-count",
            "streams-group-count",
            "streams-group-rebalance-count",
        ],
    ),
    (
        "kafka.server",
        "raft-channel-metrics",
        &["incoming-byte-total", "outgoing-byte-total", "request-total", "response-total"],
    ),
    (
        "kafka.server",
        "raft-metrics",
        &[
            "append-records-rate",
            "commit-latency-avg",
            "current-epoch",
            "current-leader",
            "current-state",
            "current-vote",
            "fetch-records-rate",
            "high-watermark",
            "log-end-epoch",
            "log-end-offset",
            "number-of-observers",
            "number-of-voters",
        ],
    ),
    (
        "kafka.server",
        "share-coordinator-metrics",
        &[
            "last-pruned-offset",
            "num-partitions",
            "partition-load-time-avg",
            "partition-load-time-max",
            "write-latency-avg",
            "write-latency-max",
            "write-total",
        ],
    ),
    (
        "kafka.server",
        "socket-server-metrics",
        &[
            "connection-close-rate",
            "connection-close-total",
            "connection-count",
            "connection-creation-rate",
            "connection-creation-total",
            "connections",
            "expired-connections-killed-count",
            "failed-authentication-total",
            "failed-reauthentication-total",
            "incoming-byte-total",
            "outgoing-byte-total",
            "successful-authentication-total",
            "successful-reauthentication-total",
        ],
    ),
    (
        "kafka.server",
        "transaction-coordinator-metrics",
        &["partition-load-time-avg", "partition-load-time-max"],
    ),
];

/// The metric types of quotas.
const QUOTAS: [&str; 6] = [
    "ControllerMutation",
    "Fetch",
    "FollowerReplication",
    "LeaderReplication",
    "Produce",
    "Request",
];

/// Labels that Kafka spells differently, as (Klamm's label, Kafka's key).
const KEYS: [(&str, &str); 3] =
    [("acktype", "ackType"), ("client_id", "client-id"), ("logdirectory", "logDirectory")];

/// The quantiles of Kafka's histograms, and their names.
const QUANTILES: [(f64, &str); 6] = [
    (0.5, "50thPercentile"),
    (0.75, "75thPercentile"),
    (0.95, "95thPercentile"),
    (0.98, "98thPercentile"),
    (0.99, "99thPercentile"),
    (0.999, "999thPercentile"),
];

/// A histogram that is being parsed. Each bucket has an upper bound and the number of values up to
/// that bound. A summary has no buckets.
#[derive(Default)]
struct Histogram {
    buckets: Vec<Bucket>,
    sum: f64,
    count: f64,
}

/// Parses the metrics response of a node into objects.
pub(super) fn parse(text: &str) -> Objects {
    let names = names();
    let mut objects = Objects::new();
    let families = text.lines().filter_map(|line| {
        let family = line.strip_prefix("# TYPE ")?;
        let summary = family.strip_suffix(" summary").filter(|name| names.contains_key(*name));
        family.strip_suffix(" histogram").or(summary)
    });
    let families: BTreeSet<&str> = families.collect_set();
    let mut histograms: BTreeMap<ObjectName, Histogram> = BTreeMap::new();
    for mut sample in samples::parse(text) {
        let of_histogram = ["_bucket", "_sum", "_count"].into_iter().find_map(|part| {
            let family = sample.name.strip_suffix(part)?;
            // The suffix alone is not enough, because the names of some gauges end with `count`.
            families.contains(family).then_some((family, part))
        });
        let Some((family, part)) = of_histogram else {
            let is_text = |(label, _): &mut (&str, _)| sample.name.ends_with(*label);
            let text = sample.labels.pop_if(is_text).map(|(_, text)| text);
            let (object, attribute) = object_of(&names, &sample);
            let attributes = objects.entry(object).or_default();
            attributes.insert(attribute, text.unwrap_or_else(|| sample.value.to_owned()));
            continue;
        };
        sample.name = family;
        let bound = sample.labels.pop_if(|(label, _)| *label == "le");
        let (object, _) = object_of(&names, &sample);
        let histogram = histograms.entry(object).or_default();
        let value: f64 = sample.value.parse().unwrap_or_default();
        match (part, bound) {
            ("_bucket", Some((_, bound))) => {
                let bound = bound.parse().ok().filter(|bound: &f64| bound.is_finite());
                histogram.buckets.push(Bucket { bound, count: value as u64 });
            }
            ("_sum", _) => histogram.sum = value,
            ("_count", _) => histogram.count = value,
            _ => {}
        }
    }
    for (object, histogram) in histograms {
        objects.insert(object, histogram.attributes());
    }
    objects
}

/// Maps each metric that Kafka also has to its object name, without labels, and its attribute.
fn names() -> BTreeMap<String, (ObjectName, String)> {
    let all = NAMES.iter().flat_map(|(domain, of_type, names)| {
        names.iter().map(move |name| {
            // Dashboards expect `raftmetrics`, although they expect separate words in other types,
            // such as `socket_server_metrics`.
            let type_name = match *of_type {
                "raft-metrics" => "raftmetrics",
                "raft-channel-metrics" => "raftchannelmetrics",
                other => other,
            };
            let name_in_metric = match name.strip_suffix("IdlePercent") {
                Some(begin) => format!("{begin}Idle_percent"),
                None => (*name).to_owned(),
            };
            let metric = format!("{domain}_{type_name}_{name_in_metric}").to_ascii_lowercase();
            let metric = metric.replace(['.', '-'], "_");
            let object = ObjectName::new(domain).with("type", *of_type);
            let has_attributes = QUOTAS.contains(of_type)
                || name.starts_with("remote-")
                || of_type.starts_with(|first: char| first.is_ascii_lowercase());
            let failures = metric.strip_suffix("rate").filter(|name| name.ends_with("failure"));
            let letters = (*name == "DeadLetterQueueRecordCount").then_some(metric.as_str());
            match metric.strip_suffix("persec").or(failures).or(letters) {
                _ if has_attributes => (metric, (object, (*name).to_owned())),
                Some(meter) => {
                    let object = object.with("name", *name);
                    (format!("{meter}_total"), (object, "Count".to_owned()))
                }
                None => (metric, (object.with("name", *name), "Value".to_owned())),
            }
        })
    });
    all.collect_map()
}

fn object_of(
    names: &BTreeMap<String, (ObjectName, String)>,
    sample: &Sample<'_>,
) -> (ObjectName, String) {
    let (mut object, attribute) = names.get(sample.name).cloned().unwrap_or_else(|| {
        let object = ObjectName::new("klamm").with("name", sample.name);
        (object, "Value".to_owned())
    });
    for (label, value) in &sample.labels {
        let key = KEYS.iter().find(|(ours, _)| ours == label);
        object = object.with(key.map_or(label, |(_, key)| key), value.as_str());
    }
    (object, attribute)
}

impl Histogram {
    fn attributes(self) -> BTreeMap<String, String> {
        let count = self.buckets.last().map_or(self.count, |bucket| bucket.count as f64);
        let mean = if count > 0.0 { self.sum / count } else { 0.0 };
        let quantiles =
            QUANTILES.into_iter().filter(|_| !self.buckets.is_empty()).map(|(quantile, name)| {
                let value = exposition::quantile(&self.buckets, quantile).unwrap_or(0.0);
                (name.to_owned(), java_number::double(value))
            });
        let count = ("Count".to_owned(), count.to_string());
        let mean = ("Mean".to_owned(), java_number::double(mean));
        quantiles.chain([count, mean]).collect_map()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = include_str!("../../../../../docs/reference/metrics.md");

    #[test]
    fn every_metric_of_kafka_that_nodes_serve_has_its_name_here() {
        let rows = PAGE.lines().filter_map(|line| line.strip_prefix("| `kafka_"));
        let served = rows.filter_map(|row| Some(format!("kafka_{}", row.split('`').next()?)));
        let served: BTreeSet<String> = served.collect();
        let named: BTreeSet<String> = names().into_keys().collect();
        assert_eq!(named, served);
    }

    fn check(text: &str, expected: &[(&str, &str, &str)]) {
        let objects = parse(text);
        let found = objects.iter().flat_map(|(object, attributes)| {
            let attributes = attributes.iter();
            attributes.map(|(name, value)| (object.to_string(), name.clone(), value.clone()))
        });
        let found: Vec<_> = found.collect();
        let owned = |text: &&str| (*text).to_owned();
        let expected = expected.iter().map(|(a, b, c)| (owned(a), owned(b), owned(c)));
        assert_eq!(found, expected.collect::<Vec<_>>());
    }

    #[test]
    fn metrics_become_attributes_of_kafkas_objects() {
        check(
            "kafka_server_brokertopicmetrics_messagesin_total{topic=\"t\"} 7\n\
             kafka_server_socket_server_metrics_connection_count{listener=\"L\"} 2\n\
             kafka_log_logmanager_logdirectoryoffline{logdirectory=\"/d\"} 0\n\
             process_threads 9\n",
            &[
                (
                    "kafka.log:type=LogManager,name=LogDirectoryOffline,logDirectory=/d",
                    "Value",
                    "0",
                ),
                (
                    "kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec,topic=t",
                    "Count",
                    "7",
                ),
                ("kafka.server:type=socket-server-metrics,listener=L", "connection-count", "2"),
                ("klamm:name=process_threads", "Value", "9"),
            ],
        );
        check(
            "kafka_server_raftmetrics_current_state{current_state=\"leader\"} 1\n\
             kafka_network_socketserver_networkprocessoravgidle_percent 0.5\n",
            &[
                (
                    "kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent",
                    "Value",
                    "0.5",
                ),
                ("kafka.server:type=raft-metrics", "current-state", "leader"),
            ],
        );
    }

    #[test]
    fn a_summary_has_a_count_and_a_mean() {
        let name = "kafka_server_sharegroupmetrics_partitionloadtimems";
        let object = "kafka.server:type=ShareGroupMetrics,name=PartitionLoadTimeMs";
        let text = format!("# TYPE {name} summary\n{name}_sum 6\n{name}_count 4\n");
        check(&text, &[(object, "Count", "4"), (object, "Mean", "1.5")]);
    }

    #[test]
    fn histograms_tell_quantiles() {
        let name = "kafka_network_requestmetrics_totaltimems";
        let text = format!(
            "# TYPE {name} histogram\n{name}_bucket{{request=\"Fetch\",le=\"1\"}} 0\n\
             {name}_bucket{{request=\"Fetch\",le=\"1001\"}} 1000\n\
             {name}_bucket{{request=\"Fetch\",le=\"+Inf\"}} 1000\n\
             {name}_sum{{request=\"Fetch\"}} 1200\n{name}_count{{request=\"Fetch\"}} 1000\n"
        );
        let object = "kafka.network:type=RequestMetrics,name=TotalTimeMs,request=Fetch";
        check(
            &text,
            &[
                (object, "50thPercentile", "501.0"),
                (object, "75thPercentile", "751.0"),
                (object, "95thPercentile", "951.0"),
                (object, "98thPercentile", "981.0"),
                (object, "999thPercentile", "1000.0"),
                (object, "99thPercentile", "991.0"),
                (object, "Count", "1000"),
                (object, "Mean", "1.2"),
            ],
        );
    }
}
