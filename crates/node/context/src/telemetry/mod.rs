//! Metrics under Kafka's names, and the log of connections.
//!
//! Counters and histograms are updated where things happen, by a few additions; gauges are
//! computed for each collection ([`GaugeSource`]). `docs/reference/metrics.md` lists all metrics
//! and has the rules for their names.
//!
//! Not the job of this module: rates and quantiles, which the collector derives, except where
//! dashboards for Kafka need them as gauges.
//!
//! Invariants:
//! - Updating a metric takes no lock and allocates nothing, except for the first request of an API,
//!   and for heartbeats, ApiVersions, errors, flushes and the end of a connection. Otherwise locks
//!   are taken when handles are made: once for a listener, once for a partition.
//! - Input from clients does not determine the number of metrics, except for the metrics that they
//!   push and the names of their libraries, which are limited.
//! - No decision depends on a metric.

mod broker_state;
mod catch_up;
mod client_software;
mod controller;
pub mod families;
mod flushes;
pub mod forwarded;
pub mod gauges;
mod listeners;
mod naming;
mod observer;
mod replication;
mod requests;
#[cfg(test)]
mod tests;
mod topics;
mod verification;

use broker_state::BrokerStateCell;
use config::MetricNames;
use flushes::FlushMetrics;
use listeners::ListenerMetrics;
use naming::{ExporterNaming, Windows};
use net::request_context::ListenerName;
use net::server::Observer;
use observer::ListenerObserver;
use protocol::sync::lock;
use requests::RequestMetrics;
use rest::{Response, StatusCode};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use storage::directories::LogDirectories;
use tokio::task::yield_now;
use tokio::time::Instant;

pub use broker_state::BrokerState;
pub use catch_up::CatchUp;
pub use controller::ControllerMetrics;
pub use exposition::{Exposition, Family};
pub use gauges::GaugeSource;
pub use replication::ReplicationMetrics;
pub use topics::{TopicMetrics, Topics};
pub use verification::VerificationMetrics;

/// All metrics of a node.
#[derive(Default)]
pub struct Telemetry {
    uptime: Uptime,
    names: MetricNames,
    windows: Arc<Windows>,
    requests: Arc<RequestMetrics>,
    topics: Topics,
    broker_state: BrokerStateCell,
    catch_up: OnceLock<CatchUp>,
    controller: Arc<ControllerMetrics>,
    replication: Arc<ReplicationMetrics>,
    listeners: Mutex<BTreeMap<ListenerName, Arc<ListenerMetrics>>>,
    sources: Mutex<Vec<Arc<dyn GaugeSource>>>,
}

/// The time since the counters were 0.
struct Uptime(Instant);

impl Default for Uptime {
    fn default() -> Self {
        Self(Instant::now())
    }
}

impl Telemetry {
    pub fn new(names: MetricNames) -> Self {
        Self { names, ..Self::default() }
    }

    /// Observer of a listener. Listeners of one name share their metrics, so that one that is
    /// opened again continues to count.
    pub fn observer(&self, listener: &ListenerName) -> Arc<dyn Observer> {
        let mut listeners = lock(&self.listeners);
        let metrics = listeners.entry(listener.clone()).or_default();
        Arc::new(ListenerObserver::new(Arc::clone(metrics), Arc::clone(&self.requests)))
    }

    /// Collects from `source` until the telemetry is dropped; so it must not hold the telemetry. A
    /// family is written by one source only.
    pub fn add_source(&self, source: Arc<dyn GaugeSource>) {
        let mut sources = lock(&self.sources);
        sources.push(source);
    }

    /// Measures the flushes of these logs from now on.
    pub fn time_flushes(&self, logs: &LogDirectories) {
        let metrics = FlushMetrics::default();
        for directory in logs.directories() {
            directory.health().flush_timer.get_or_init(|| Box::new(metrics.clone()));
        }
        self.add_source(Arc::new(metrics));
    }

    /// Sets the state of the broker.
    pub fn set_broker_state(&self, state: BrokerState) {
        self.broker_state.set(state);
    }

    /// The reason why the broker does not serve clients, writes included; none if it does.
    pub fn unready_reason(&self) -> Option<String> {
        match self.broker_state.current() {
            BrokerState::Running => {
                self.current_sources().iter().find_map(|source| source.unready_reason())
            }
            state => Some(state.to_string()),
        }
    }

    /// Starts to report the progress of the node. Only the first call counts.
    pub fn track_catch_up(&self, catch_up: CatchUp) {
        self.catch_up.get_or_init(|| catch_up);
    }

    /// The reason why a rolling restart must wait for this node; none if it may continue.
    pub fn lag_reason(&self) -> Option<String> {
        self.unready_reason().or_else(|| self.catch_up.get()?.lag_reason())
    }

    /// The counters of the controller.
    pub const fn controller(&self) -> &Arc<ControllerMetrics> {
        &self.controller
    }

    /// The counters of replication.
    pub const fn replication(&self) -> &Arc<ReplicationMetrics> {
        &self.replication
    }

    /// The metrics of topics.
    pub const fn topics(&self) -> &Topics {
        &self.topics
    }

    /// All metrics in Prometheus' text format, under the configured names.
    pub async fn exposition(&self) -> String {
        self.collect(self.names).await
    }

    /// Yields to other tasks between two sources.
    async fn collect(&self, names: MetricNames) -> String {
        let uptime_ms = self.uptime.0.elapsed().as_millis() as u64;
        let naming = ExporterNaming { names, windows: Arc::clone(&self.windows), uptime_ms };
        let mut exposition = match names {
            MetricNames::Default => Exposition::default(),
            _ => Exposition::with_naming(Box::new(naming)),
        };
        self.broker_state.collect(&mut exposition);
        self.controller.collect(&mut exposition);
        self.replication.collect(&mut exposition);
        self.collect_listeners(uptime_ms, &mut exposition);
        self.requests.collect(uptime_ms, &mut exposition);
        yield_now().await;
        self.topics.collect(&mut exposition);
        for source in self.current_sources() {
            yield_now().await;
            source.collect(&mut exposition);
        }
        exposition.finish()
    }

    fn current_sources(&self) -> Vec<Arc<dyn GaugeSource>> {
        let sources = lock(&self.sources);
        sources.clone()
    }

    fn collect_listeners(&self, uptime_ms: u64, exposition: &mut Exposition) {
        let listeners = lock(&self.listeners);
        for (name, metrics) in &*listeners {
            metrics.collect(name, uptime_ms, exposition);
        }
    }
}

impl rest::Monitored for Telemetry {
    fn metrics(&self) -> net::BoxFuture<'_, String> {
        Box::pin(self.exposition())
    }

    fn metrics_for_query(&self, query: &str) -> Option<net::BoxFuture<'_, String>> {
        match query.split('&').find_map(|pair| pair.strip_prefix("names=")) {
            Some(names) => Some(Box::pin(self.collect(MetricNames::parse(names)?))),
            None => Some(self.metrics()),
        }
    }

    fn unready_reason(&self) -> Option<String> {
        Self::unready_reason(self)
    }

    fn respond<'a>(&'a self, path: &'a str, _query: &'a str) -> net::BoxFuture<'a, Response> {
        Box::pin(async move {
            if path != "/caught-up" {
                return Response::plain(StatusCode::NOT_FOUND);
            }
            match self.lag_reason() {
                None => Response::plain(StatusCode::OK),
                Some(reason) => Response::unavailable(&reason),
            }
        })
    }
}
