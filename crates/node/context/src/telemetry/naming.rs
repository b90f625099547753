//! The names that the JMX exporter rules of Confluent's and Grafana's dashboards give to Kafka's
//! metrics (`klamm.metrics.names`), derived from the default names.
//!
//! Those dashboards select quantiles, which are estimated here from the growth of the buckets.
//!
//! Invariant: a collection changes no counter, so collectors with different names can coexist.

use super::gauges::Growth;
use config::MetricNames;
use exposition::{BUCKET_COUNT, Bucket, Family, Naming, quantile};
use protocol::sync::lock;
use std::array;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// The percentiles of Kafka's histograms, as the exporter spells them.
const QUANTILES: [(&str, f64); 6] = [
    ("0.50", 0.5),
    ("0.75", 0.75),
    ("0.95", 0.95),
    ("0.98", 0.98),
    ("0.99", 0.99),
    ("0.999", 0.999),
];

/// The earlier buckets of each histogram, by its name and the values of its labels.
pub(super) type Windows = Mutex<BTreeMap<(&'static str, Vec<String>), Growth<BUCKET_COUNT>>>;

/// The naming of one collection.
#[derive(Debug)]
pub(super) struct ExporterNaming {
    /// Confluent's or Grafana's.
    pub(super) names: MetricNames,
    pub(super) windows: Arc<Windows>,
    pub(super) uptime_ms: u64,
}

impl Naming for ExporterNaming {
    fn family_name(&self, family: &Family) -> String {
        let (name, is_confluent) = (family.name, self.names == MetricNames::Confluent);
        if let Some(attribute) = name.strip_prefix("kafka_server_socket_server_metrics_") {
            return format!("kafka_server_socketservermetrics_{attribute}");
        } else if is_confluent && name.starts_with("kafka_server_raftmetrics_") {
            return name.replace("raftmetrics", "raft_metrics");
        } else if let Some(start) = name.strip_suffix("handleravgidle_percent") {
            let attribute = if is_confluent { "oneminuterate" } else { "total" };
            return format!("{start}handleravgidlepercent_{attribute}");
        }
        // The totals of `raft-channel-metrics` are attributes, and all others are meters.
        let has_meters = name.starts_with("kafka_") && !name.contains("raftchannelmetrics");
        match name.strip_suffix("_total").filter(|_| has_meters) {
            Some(meter) if meter.ends_with("verificationfailure") => format!("{meter}rate"),
            Some(meter) => format!("{meter}persec"),
            None => name.replace("idle_percent", "idlepercent"),
        }
    }

    fn label_name<'a>(&self, label: &'a str) -> Cow<'a, str> {
        match label {
            "clientSoftwareName" => "client_software_name".into(),
            "clientSoftwareVersion" => "client_software_version".into(),
            _ if self.names == MetricNames::Confluent => label.to_ascii_lowercase().into(),
            _ => label.into(),
        }
    }

    /// As in a summary of Prometheus, a window without values has the quantile NaN.
    fn quantiles(
        &self,
        family: &'static Family,
        labels: &[(&str, &str)],
        mut buckets: Vec<Bucket>,
    ) -> Vec<(&'static str, f64)> {
        let series = (family.name, labels.iter().map(|(_, value)| (*value).to_owned()).collect());
        let counts = array::from_fn(|index| buckets[index].count as f64);
        let mut windows = lock(&self.windows);
        let grown = windows.entry(series).or_default().until(self.uptime_ms, counts);
        for (bucket, count) in buckets.iter_mut().zip(grown.by) {
            bucket.count = count as u64;
        }
        QUANTILES.map(|(name, share)| (name, quantile(&buckets, share).unwrap_or(f64::NAN))).into()
    }
}
