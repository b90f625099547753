//! Pushes the metrics of a client to a cluster that has subscribed to them (KIP-714).
//!
//! Invariant: telemetry never fails or delays a client, except that a closing client waits up to
//! one second for the last push.

mod otlp;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::compression::{Codec, Compression, Compressor};
use protocol::generated::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest,
};
use protocol::{ErrorCode, Uuid};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::cluster::{Cluster, Connection};
use crate::error::{ErrorKind, Result};
use crate::metrics::Metric;
use crate::properties::{Properties, PropertyError};
use otlp::Period;

/// The pause if the cluster names none.
const INTERVAL: Duration = Duration::from_secs(300);

/// The time for the last push.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The reporter of a client.
pub(crate) struct Telemetry {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

type Measure = Box<dyn Fn() -> Vec<Metric> + Send>;

struct Reporter {
    cluster: Cluster,
    measure: Measure,
    /// Zero until the cluster has assigned one.
    instance_id: Uuid,
    /// The totals that were pushed last, by name and topic.
    totals: BTreeMap<(String, Option<String>), f64>,
    pushed_ns: u64,
}

impl Telemetry {
    /// Starts to report what `measure` returns, unless `enable.metrics.push` is off.
    ///
    /// # Errors
    /// When the property is neither true nor false.
    pub(crate) fn start(
        cluster: &Cluster,
        properties: &Properties,
        measure: impl Fn() -> Vec<Metric> + Send + 'static,
    ) -> Result<Option<Self>, PropertyError> {
        if properties.boolean("enable.metrics.push")? == Some(false) {
            return Ok(None);
        }
        let reporter = Reporter {
            pushed_ns: now_ns(cluster),
            cluster: cluster.clone(),
            measure: Box::new(measure),
            instance_id: Uuid::ZERO,
            totals: BTreeMap::new(),
        };
        let (stop, stopped) = oneshot::channel();
        let task = net::spawn(reporter.run(stopped));
        Ok(Some(Self { stop, task }))
    }

    /// Pushes for the last time.
    pub(crate) async fn close(self) {
        drop(self.stop);
        let _ = timeout(CLOSE_TIMEOUT, self.task).await;
    }
}

impl Reporter {
    async fn run(mut self, mut stopped: oneshot::Receiver<()>) {
        while let Some(pause) = self.follow_subscription(&mut stopped).await {
            if timeout(pause, &mut stopped).await.is_ok() {
                return;
            }
        }
    }

    /// Gets a subscription and pushes as long as it holds. Returns the pause before the next one;
    /// none if there is none.
    async fn follow_subscription(
        &mut self,
        stopped: &mut oneshot::Receiver<()>,
    ) -> Option<Duration> {
        let Ok(connection) = self.cluster.any_connection().await else {
            return Some(INTERVAL);
        };
        let request = GetTelemetrySubscriptionsRequest { client_instance_id: self.instance_id };
        let response = match connection.send(&request, 0).await {
            Ok(response) => response,
            // The cluster takes no metrics.
            Err(error) if error.kind() == ErrorKind::UnsupportedVersion => return None,
            Err(_) => return Some(INTERVAL),
        };
        let subscription = response.decode().ok()?;
        if subscription.error_code != ErrorCode::NONE {
            return pause_after(subscription.error_code, INTERVAL);
        }
        self.instance_id = subscription.client_instance_id;
        let interval = u64::try_from(subscription.push_interval_ms).ok().filter(|ms| *ms > 0);
        let interval = interval.map_or(INTERVAL, Duration::from_millis);
        // Clients that start together do not push together.
        let random = self.cluster.random() as u8;
        let mut pause = interval / 2 + interval * u32::from(random) / 256;
        loop {
            let is_last = timeout(pause, &mut *stopped).await.is_ok();
            if subscription.requested_metrics.is_empty() {
                return (!is_last).then_some(Duration::ZERO);
            }
            let pushed = self.push(&connection, &subscription, is_last).await;
            match pushed {
                _ if is_last => return None,
                Ok(ErrorCode::NONE) => pause = interval,
                Ok(code) => return pause_after(code, interval),
                Err(_) => return Some(interval),
            }
        }
    }

    async fn push(
        &mut self,
        connection: &Connection,
        subscription: &GetTelemetrySubscriptionsResponse<'_>,
        is_last: bool,
    ) -> Result<ErrorCode> {
        let is_delta = subscription.delta_temporality;
        let metrics = self.subscribed_metrics(&subscription.requested_metrics, is_delta);
        let period = Period { start_ns: self.pushed_ns, end_ns: now_ns(&self.cluster), is_delta };
        self.pushed_ns = period.end_ns;
        let plain = otlp::encode(&metrics, period);
        let mut codecs = subscription.accepted_compression_types.iter();
        let codec = codecs.find_map(|id| Codec::from_id(u8::try_from(*id).ok()?));
        let compression = Compression::with_default_level(codec.unwrap_or(Codec::None));
        let mut compressed = Vec::new();
        let (codec, metrics) =
            match Compressor::new().compress(compression, &plain, &mut compressed) {
                Ok(()) => (compression.codec(), compressed),
                Err(_) => (Codec::None, plain),
            };
        let request = PushTelemetryRequest {
            client_instance_id: self.instance_id,
            subscription_id: subscription.subscription_id,
            terminating: is_last,
            compression_type: codec.id() as i8,
            metrics: metrics.into(),
        };
        let response = connection.send(&request, 0).await?;
        Ok(response.decode()?.error_code)
    }

    /// The metrics whose names begin with one of these.
    fn subscribed_metrics(
        &mut self,
        prefixes: &[impl AsRef<str>],
        is_delta: bool,
    ) -> Vec<(String, Metric)> {
        let mut metrics = Vec::new();
        for mut metric in (self.measure)() {
            let name = full_name(&metric);
            let mut prefixes = prefixes.iter().map(AsRef::as_ref);
            let is_subscribed = prefixes.any(|it: &str| it == "*" || name.starts_with(it));
            if !is_subscribed || metric.value.is_nan() {
                continue;
            }
            if is_delta && metric.is_total() {
                let key = (name.clone(), metric.topic.clone());
                metric.value -= self.totals.insert(key, metric.value).unwrap_or(0.0);
            }
            metrics.push((name, metric));
        }
        metrics
    }
}

/// The name as it is pushed, such as `org.apache.kafka.producer.record.send.total`.
fn full_name(metric: &Metric) -> String {
    let group = metric.group.trim_end_matches("-metrics");
    format!("org.apache.kafka.{group}.{}", metric.name).replace('-', ".")
}

/// The delay before the next subscription request, as in Kafka's clients. Returns none if the error
/// is permanent.
fn pause_after(code: ErrorCode, interval: Duration) -> Option<Duration> {
    match code {
        ErrorCode::UNKNOWN_SUBSCRIPTION_ID | ErrorCode::UNSUPPORTED_COMPRESSION_TYPE => {
            Some(Duration::ZERO)
        }
        ErrorCode::TELEMETRY_TOO_LARGE | ErrorCode::THROTTLING_QUOTA_EXCEEDED => Some(interval),
        _ => None,
    }
}

fn now_ns(cluster: &Cluster) -> u64 {
    u64::try_from(cluster.wall_ms()).unwrap_or_default().saturating_mul(1_000_000)
}
