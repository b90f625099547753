//! The metrics under ZooKeeper's names, for `mntr` and for Prometheus.
//!
//! The metrics of ZooKeeper's queues, caches and JVM are absent, not zero.

use std::collections::BTreeMap;

use exposition::{Exposition, Family, Kind, Number};
use rest::ProcessUsage;
use serde_json::Value;
use znode::tree::Tree;
use znode::{RecordSizes, Statistics, path};

use super::report::{Small, VERSION};
use super::summary::Mode;
use crate::node::{Counters, Node};

/// An idle follower fetches several times within this time.
const FOLLOWER_TIMEOUT_MS: i64 = 2000;

type Sample = (&'static Family, Number);

/// An array of samples, each from its name, its description and its value.
macro_rules! samples {
    ($kind:ident: $($name:literal, $help:literal, $value:expr;)*) => {
        [$((&Family { name: $name, kind: Kind::$kind, help: $help }, Number::from($value))),*]
    };
}

pub(super) async fn monitor(node: &Node, mode: Mode) -> Small {
    let mut entries = Vec::<(String, Value)>::new();
    let samples = collect(node, &process_usage(node).await);
    let mut add = |name: &str, value: Value| entries.push((name.to_owned(), value));
    add("version", VERSION.into());
    add("server_state", mode.name().into());
    match mode {
        Mode::Standalone => {}
        Mode::Leader => add("peer_state", "leading - broadcast".into()),
        Mode::Follower => add("peer_state", "following - broadcast".into()),
    }
    let plain = samples.into_iter().map(|sample| (String::new(), sample));
    let quotas = quota_samples(node).await.into_iter().map(|(key, sample)| (key + "_", sample));
    for (prefix, (family, number)) in plain.chain(quotas) {
        let value = match number {
            Number::Unsigned(number) => number.into(),
            Number::Signed(number) => number.into(),
            Number::Float(number) => number.into(),
        };
        add(&(prefix + family.name), value);
    }
    for (Family { name, .. }, count, sum) in latencies(node) {
        add(&format!("avg_{name}"), Statistics::mean(sum, count).into());
        add(&format!("cnt_{name}"), count.into());
        add(&format!("sum_{name}"), sum.into());
    }
    let lines = entries.iter().map(|(name, value)| {
        format!("zk_{name}\t{}\n", value.as_str().unwrap_or(&value.to_string()))
    });
    Small(lines.collect(), Value::from_iter(entries))
}

pub(super) async fn prometheus(node: &Node) -> String {
    let usage = process_usage(node).await;
    let mut samples = collect(node, &usage);
    samples.extend(samples! { Gauge:
        "klamm_serving", "1 if the server accepts sessions.", u64::from(Mode::of(node).is_some());
    });
    if let Some((seconds, bytes)) = usage.cpu_seconds.zip(usage.resident_bytes) {
        samples.extend(samples! { Counter: "process_cpu_seconds_total", "CPU time.", seconds; });
        samples.extend(samples! { Gauge: "process_resident_memory_bytes", "Memory.", bytes; });
    }
    let mut exposition = Exposition::default();
    samples.into_iter().for_each(|(family, value)| exposition.sample(family, &[], value));
    for (namespace, (family, value)) in quota_samples(node).await {
        exposition.sample(family, &[("key", &namespace)], value);
    }
    for (family, count, sum) in latencies(node) {
        exposition.summary(family, count, sum);
    }
    exposition.finish()
}

/// Counting the descriptors takes as long as there are connections.
async fn process_usage(node: &Node) -> ProcessUsage {
    node.environment.background.spawn_blocking(ProcessUsage::read).await.unwrap_or_default()
}

fn collect(node: &Node, usage: &ProcessUsage) -> Vec<Sample> {
    let mut samples = server_samples(node);
    samples.extend(counter_samples(&node.lock().counters));
    if let Some((open, max)) = usage.open_fd_count.zip(usage.fd_count_max) {
        samples.extend(samples! { Gauge:
            "open_file_descriptor_count", "Open file descriptors.", open;
            "max_file_descriptor_count", "Limit on open file descriptors.", max;
        });
    }
    if !node.config.members.is_empty() {
        let epoch = node.quorum.get().map_or(0, |quorum| quorum.log_end_epoch().0);
        samples.extend(samples! { Gauge:
            "quorum_size", "Voting servers of the ensemble.", node.voter_count() as u64;
            "klamm_leader_epoch", "Increases with each election.", i64::from(epoch);
        });
        samples.extend(leader_samples(node).unwrap_or_default());
    }
    samples
}

fn server_samples(node: &Node) -> Vec<Sample> {
    let server = &node.lock().server;
    let (statistics, state) = (server.statistics(), server.state());
    Vec::from(samples! { Gauge:
        "avg_latency", "Mean latency of requests, in ms.", statistics.latency_ms_mean();
        "max_latency", "Maximum latency of requests, in ms.", statistics.latency_ms_max;
        "min_latency", "Minimum latency of requests, in ms.", statistics.latency_ms_min;
        "packets_received", "Packets from clients.", statistics.received_count;
        "packets_sent", "Responses and watch events.", statistics.sent_count;
        "num_alive_connections", "Client connections.", server.connections().len() as u64;
        "outstanding_requests", "Requests without a response.", server.pending_count() as u64;
        "znode_count", "Znodes.", server.reported_znode_count() as u64;
        "watch_count", "Watches on this server.", server.watches().count();
        "ephemerals_count", "Ephemeral znodes.", state.tree().ephemeral_count() as u64;
        "approximate_data_size", "Bytes of all paths and data.", state.tree().size_bytes();
        "global_sessions", "Sessions of the ensemble.", state.sessions().len() as u64;
        "local_sessions", "Always 0: all sessions are global.", 0_u64;
        "auth_failed_count", "Failed authentications.", statistics.auth_failure_count;
        "uptime", "Time since the start, in ms.", node.now().monotonic_ms;
    })
}

fn counter_samples(counters: &Counters) -> [Sample; 3] {
    samples! { Counter:
        "unsuccessful_handshake", "Failed TLS handshakes.", counters.failed_tls_handshakes;
        "connection_rejected", "Connections above a limit.", counters.rejected_connections;
        "stale_sessions_expired", "Sessions expired as the leader.", counters.expired_sessions;
    }
}

/// Each sample with its namespace.
async fn quota_samples(node: &Node) -> Vec<(String, Sample)> {
    let tree = node.lock().server.state().tree().clone();
    let sums = node.environment.background.spawn_blocking(move || sum_quotas(&tree)).await;
    let (errors, mut all) = (node.lock().counters.quota_errors.clone(), Vec::new());
    for (namespace, [count_max, bytes_max, count, bytes]) in sums.unwrap_or_default() {
        let gauges = samples! { Gauge:
            "quota_count_limit_per_namespace", "Limit on znodes.", count_max;
            "quota_bytes_limit_per_namespace", "Limit on bytes.", bytes_max;
            "quota_count_usage_per_namespace", "Znodes under a quota.", count;
            "quota_bytes_usage_per_namespace", "Bytes under a quota.", bytes;
        };
        let error_count = errors.get(&namespace).copied().unwrap_or(0);
        let counter = samples! { Counter:
            "quota_exceeded_error_per_namespace", "Writes rejected as the leader.", error_count;
        };
        all.extend(gauges.into_iter().chain(counter).map(|it| (namespace.clone(), it)));
    }
    all
}

/// The two limits and the two usages of each namespace. As in ZooKeeper, a hard limit takes
/// precedence, and a missing limit counts as -1.
fn sum_quotas(tree: &Tree) -> BTreeMap<String, [i64; 4]> {
    let limit = |hard: Option<i64>, soft| hard.filter(|hard| *hard >= 0).unwrap_or(soft);
    let mut sums = BTreeMap::<String, [i64; 4]>::new();
    for (path, limits, usage) in tree.quotas() {
        let count_max = limit(limits.hard_count, limits.count);
        let values = [count_max, limit(limits.hard_bytes, limits.bytes), usage.count, usage.bytes];
        let sums = sums.entry(path::namespace(path).to_owned()).or_default();
        sums.iter_mut().zip(values).for_each(|(sum, value)| *sum = sum.saturating_add(value));
    }
    sums
}

fn leader_samples(node: &Node) -> Option<Vec<Sample>> {
    let (now, leadership) = (node.now(), node.leadership.borrow().clone()?);
    let mut followers = node.quorum.get()?.describe(now)?.voters;
    let is_recent = |wall_ms: i64| now.wall_ms - wall_ms < FOLLOWER_TIMEOUT_MS;
    followers.retain(|it| it.key.id != node.config.server_id && is_recent(it.last_fetch_ms));
    let synced_count = followers.iter().filter(|it| is_recent(it.last_caught_up_ms)).count();
    let uptime_ms = leadership.started_at.elapsed().as_millis() as u64;
    let RecordSizes { last, min, max } = node.lock().server.record_sizes();
    Some(Vec::from(samples! { Gauge:
        "learners", "Followers that are fetching.", followers.len() as u64;
        "followers", "The name of learners before ZooKeeper 3.6.", followers.len() as u64;
        "synced_followers", "Followers that have caught up.", synced_count as u64;
        "synced_observers", "Always 0: there are no observers.", 0_u64;
        "pending_syncs", "Always 0: a sync counts as an outstanding request.", 0_u64;
        "leader_uptime", "Time since the election, in ms.", uptime_ms;
        "last_proposal_size", "Bytes of the last transaction.", last;
        "min_proposal_size", "Bytes of the smallest transaction.", min;
        "max_proposal_size", "Bytes of the largest transaction.", max;
    }))
}

/// The count and the sum of each summary.
fn latencies(node: &Node) -> [(&'static Family, u64, u64); 3] {
    const READS: Family =
        Family { name: "readlatency", kind: Kind::Summary, help: "Latency of reads, in ms." };
    const WRITES: Family =
        Family { name: "updatelatency", help: "Latency of writes, in ms.", ..READS };
    const FSYNCS: Family =
        Family { name: "fsynctime", help: "Duration of fsyncs, in ms.", ..READS };
    let (fsync_count, fsync_time) = node.quorum.get().map(|it| it.flushes()).unwrap_or_default();
    let all = *node.lock().server.statistics();
    let (count, sum) = (all.write_count, all.write_latency_ms_sum);
    [
        (&READS, all.response_count - count, all.latency_ms_sum - sum),
        (&WRITES, count, sum),
        (&FSYNCS, fsync_count, fsync_time.as_millis() as u64),
    ]
}
