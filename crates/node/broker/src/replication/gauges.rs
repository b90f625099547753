//! Gauges of fetchers: Kafka's `ReplicaFetcherManager`, `FetcherStats` and `FetcherLagMetrics`.
//!
//! A fetcher without partitions is not shown: Kafka ends its thread.

use super::fetcher::{FetcherId, FetcherParts};
use super::followed::FetcherProgress;
use crate::telemetry::gauges::{Growth, ratio};
use crate::telemetry::{Exposition, GaugeSource, families};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

/// The label of all fetchers of replicas together.
const MANAGER: [(&str, &str); 1] = [("clientId", "Replica")];

pub(crate) struct FetcherGauges {
    parts: Arc<FetcherParts>,
    /// The requests of each fetcher.
    requests: Mutex<BTreeMap<FetcherId, Growth<1>>>,
}

/// The values of all fetchers together.
#[derive(Default)]
struct Together {
    lag_max: u64,
    failed_count: u64,
    /// None without fetchers.
    fetch_rate_min: Option<f64>,
}

impl FetcherGauges {
    pub(super) const fn new(parts: Arc<FetcherParts>) -> Self {
        Self { parts, requests: Mutex::new(BTreeMap::new()) }
    }

    /// The requests a second in about the last minute, or since the fetcher was first seen.
    fn fetch_rate(&self, fetcher: FetcherId, request_count: u64) -> f64 {
        let now_ms = self.parts.environment.clock.now().monotonic_ms;
        let counters = [request_count as f64];
        let mut requests = lock(&self.requests);
        let growth = requests.entry(fetcher).or_insert_with(|| Growth::new(now_ms, counters));
        let grown = growth.until(now_ms, counters);
        ratio(grown.by[0], grown.seconds)
    }

    fn collect_fetcher(
        &self,
        id: FetcherId,
        progress: &FetcherProgress,
        together: &mut Together,
        exposition: &mut Exposition,
    ) {
        let partitions = progress.partitions();
        let (requests, bytes) = progress.counts();
        let rate = self.fetch_rate(id, requests);
        if partitions.is_empty() {
            return;
        }
        let rate_min = together.fetch_rate_min.map_or(rate, |min| min.min(rate));
        together.fetch_rate_min = Some(rate_min);
        let client_id = format!("ReplicaFetcherThread-{}-{}", id.index, id.source);
        for followed in partitions {
            let lag = followed.lag();
            together.lag_max = together.lag_max.max(lag.unwrap_or(0));
            together.failed_count += u64::from(followed.is_failed());
            let name = followed.partition.topic_partition();
            let partition = name.partition.to_string();
            let labels = [
                ("clientId", client_id.as_str()),
                ("topic", name.topic.as_str()),
                ("partition", &partition),
            ];
            let lag = lag.and_then(|lag| i64::try_from(lag).ok()).unwrap_or(-1);
            exposition.sample(&families::CONSUMER_LAG, &labels, lag);
        }
        let address = self.parts.metadata.current().address_of(id.source, &self.parts.listener);
        let (host, port) = address.map_or_else(Default::default, |address| {
            (address.host.to_string(), address.port.to_string())
        });
        let labels = [
            ("clientId", client_id.as_str()),
            ("brokerHost", host.as_str()),
            ("brokerPort", port.as_str()),
        ];
        exposition.sample(&families::FETCHER_REQUESTS, &labels, requests);
        exposition.sample(&families::FETCHER_BYTES, &labels, bytes);
    }
}

impl GaugeSource for FetcherGauges {
    fn collect(&self, exposition: &mut Exposition) {
        let mut together = Together::default();
        for (id, progress) in self.parts.fetchers() {
            self.collect_fetcher(id, &progress, &mut together, exposition);
        }
        exposition.sample(&families::FETCHER_MAX_LAG, &MANAGER, together.lag_max);
        let rate = together.fetch_rate_min.unwrap_or(0.0);
        exposition.sample(&families::MIN_FETCH_RATE, &MANAGER, rate);
        exposition.sample(&families::FAILED_PARTITIONS_COUNT, &MANAGER, together.failed_count);
        // A fetcher that panics ends the process.
        exposition.sample(&families::DEAD_FETCHER_COUNT, &MANAGER, 0_u64);
    }
}
