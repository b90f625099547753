//! The metrics of a registry, for `klamm.metrics.listener`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use exposition::{Exposition, Family, Kind};
use hyper::StatusCode;
use net::BoxFuture;
use protocol::panics;
use rest::Monitored;

use crate::registry::Registry;

static SCHEMAS: Family = Family {
    name: "klamm_schema_registry_schemas",
    kind: Kind::Gauge,
    help: "Schema ids that exist.",
};
static VERSIONS: Family = Family {
    name: "klamm_schema_registry_versions",
    kind: Kind::Gauge,
    help: "Versions, with the soft-deleted ones.",
};
static WRITER: Family = Family {
    name: "klamm_schema_registry_writer",
    kind: Kind::Gauge,
    help: "1 if this instance is the elected writer.",
};
static INVALID_RECORDS: Family = Family {
    name: "klamm_schema_registry_invalid_records_total",
    kind: Kind::Counter,
    help: "Records of the topic that were skipped, or give an id a second meaning.",
};
static PARSER_PANICS: Family =
    Family { name: panics::METRIC_NAME, kind: Kind::Counter, help: panics::METRIC_HELP };
static RESPONSES: Family = Family {
    name: "klamm_schema_registry_responses_total",
    kind: Kind::Counter,
    help: "Responses, by status: 2xx, 4xx, 5xx.",
};

const STATUS_CLASSES: [&str; 3] = ["2xx", "4xx", "5xx"];

#[derive(Default)]
pub(crate) struct Counters([AtomicU64; STATUS_CLASSES.len()]);

pub(crate) struct Metrics {
    pub(crate) registry: Arc<Registry>,
    pub(crate) counters: Arc<Counters>,
}

impl Counters {
    pub(crate) fn count_response(&self, status: StatusCode) {
        let class =
            usize::from(status.is_client_error()) + 2 * usize::from(status.is_server_error());
        self.0[class].fetch_add(1, Ordering::Relaxed);
    }
}

impl Monitored for Metrics {
    fn metrics(&self) -> BoxFuture<'_, String> {
        let (topic, mut exposition) = (&self.registry.topic, Exposition::default());
        let store = topic.snapshot();
        exposition.sample(&SCHEMAS, &[], store.schema_count() as u64);
        exposition.sample(&VERSIONS, &[], store.all_versions().len() as u64);
        exposition.sample(&WRITER, &[], u64::from(self.registry.standing.is_writer()));
        exposition.sample(&INVALID_RECORDS, &[], topic.state.invalid_count.load(Ordering::Relaxed));
        exposition.sample(&PARSER_PANICS, &[], panics::count());
        for (class, count) in STATUS_CLASSES.into_iter().zip(&self.counters.0) {
            exposition.sample(&RESPONSES, &[("status", class)], count.load(Ordering::Relaxed));
        }
        Box::pin(std::future::ready(exposition.finish()))
    }

    fn unready_reason(&self) -> Option<String> {
        self.registry.topic.state.has_diverged().then(|| "the topic has lost records".to_owned())
    }
}
