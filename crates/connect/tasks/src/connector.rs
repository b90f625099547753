//! A connector's checked configuration together with its worker, and the clients that follow from
//! both.
//!
//! A client's properties are Kafka Connect's defaults, then the worker's `producer.*`, `consumer.*`
//! or `admin.*`, then the connector's `*.override.*`. As in Kafka, only an admin client inherits
//! the worker's unprefixed keys.

use std::sync::Arc;

use client::{Admin, Producer, Properties};
use connect_api::config::ParsedConfig;
use connect_api::{ConfigMap, Plugin, Result};

use crate::catalog::Catalog;
use crate::connector_config::ConnectorConfig;
use crate::host::OffsetStore;
use crate::kafka::{connect, kafka_error};
use crate::variables::Resolved;
use crate::worker_config::WorkerConfig;

/// The longest timeout of Kafka's clients, in milliseconds.
const FOREVER: &str = "2147483647";
/// A partition receives one batch per round trip, which can include an fsync. Kafka's 16 KiB would
/// limit the throughput, so a batch may be almost as large as brokers allow by default.
const BATCH_BYTES: &str = "1000000";

/// The state that all connectors of a host share.
pub(crate) struct Worker {
    pub(crate) config: WorkerConfig,
    pub(crate) catalog: Catalog,
    pub(crate) offsets: Arc<dyn OffsetStore>,
}

pub(crate) struct ConfiguredConnector {
    pub(crate) name: String,
    pub(crate) worker: Arc<Worker>,
    pub(crate) resolved: Resolved,
    pub(crate) plugin: Plugin,
    pub(crate) values: ParsedConfig,
    pub(crate) warnings: Vec<String>,
}

impl ConfiguredConnector {
    /// May block on the files of config providers.
    pub(crate) fn new(worker: Arc<Worker>, config: &ConfigMap) -> Result<Self> {
        let resolved = Resolved::new(config, worker.config.providers())?;
        let parsed =
            ConnectorConfig::parse(&resolved.config, worker.config.originals(), &worker.catalog);
        let ConnectorConfig { plugin, values, warnings } =
            parsed.map_err(|error| resolved.redact_error(error))?;
        let name = config.get("name").unwrap_or_default().to_owned();
        Ok(Self { name, worker, resolved, plugin, values, warnings })
    }

    /// The configuration with its variables resolved.
    pub(crate) const fn config(&self) -> &ConfigMap {
        &self.resolved.config
    }

    /// The topic with the offsets of a source; empty if there is none.
    pub(crate) fn offsets_topic(&self) -> &str {
        let own = self.values.optional_string("offsets.storage.topic");
        own.or(self.worker.config.optional_string("offset.storage.topic")).unwrap_or_default()
    }

    pub(crate) fn transactional_id(&self, task: i32) -> String {
        let group = self.worker.config.optional_string("group.id").unwrap_or_default();
        format!("{group}-{}-{task}", self.name)
    }

    pub(crate) fn producer_properties(&self, client_id: &str) -> Properties {
        let defaults = [
            ("max.block.ms", FOREVER),
            ("delivery.timeout.ms", FOREVER),
            ("batch.size", BATCH_BYTES),
            ("enable.idempotence", "false"),
            ("max.in.flight.requests.per.connection", "1"),
        ];
        self.client_properties("producer", client_id, Properties::from_iter(defaults))
    }

    /// The producer of a source task, which is transactional if the worker is exactly-once.
    pub(crate) fn source_producer_properties(&self, task: i32) -> Properties {
        let mut properties =
            self.producer_properties(&format!("connector-producer-{}-{task}", self.name));
        if self.worker.config.is_exactly_once() {
            properties.set("enable.idempotence", "true");
            properties.set("transactional.id", self.transactional_id(task));
        }
        properties
    }

    pub(crate) fn consumer_properties(&self, client_id: &str) -> Properties {
        let defaults = [
            ("group.id", &*format!("connect-{}", self.name)),
            ("auto.offset.reset", "earliest"),
            // Kafka's default would also pass the records of aborted transactions to a sink.
            ("isolation.level", "read_committed"),
            ("allow.auto.create.topics", "true"),
        ];
        let mut properties =
            self.client_properties("consumer", client_id, Properties::from_iter(defaults));
        // An automatic commit would include records that the task has not written yet.
        properties.set("enable.auto.commit", "false");
        default_session(&mut properties, self.worker.config.integer("session.timeout.ms"));
        properties
    }

    pub(crate) fn admin_properties(&self, client_id: &str) -> Properties {
        self.client_properties("admin", client_id, self.worker.config.originals().iter().collect())
    }

    pub(crate) fn admin(&self, client_id: &str) -> Result<Admin> {
        let cluster = connect(&self.admin_properties(client_id))?;
        Admin::new(&cluster).map_err(kafka_error("create admin client"))
    }

    /// The admin client for requests that belong to no task.
    pub(crate) fn worker_admin(&self) -> Result<Admin> {
        self.admin(&format!("connector-worker-adminclient-{}", self.name))
    }

    pub(crate) fn producer(&self, properties: &Properties) -> Result<Producer> {
        let producer = Producer::new(&connect(properties)?, properties);
        let producer = producer.map_err(kafka_error("create producer"))?;
        self.warn_of_unused("producer", properties);
        let (name, resolved) = (self.name.clone(), self.resolved.clone());
        producer.on_warning(move |text| tracing::warn!("{name}: {}", resolved.redact(text)));
        producer.isolate_invalid_records();
        Ok(producer)
    }

    pub(crate) fn warn_of_unused(&self, client: &str, properties: &Properties) {
        for key in properties.unread() {
            tracing::warn!("{}: the {client} does not use the property {key}", self.name);
        }
    }

    fn client_properties(&self, client: &str, id: &str, mut properties: Properties) -> Properties {
        let worker = &self.worker.config;
        properties.set("bootstrap.servers", worker.list("bootstrap.servers").join(","));
        properties.set_default("client.id", id);
        let settings = worker.originals().with_prefix(&format!("{client}."));
        let overrides = self.config().with_prefix(&format!("{client}.override."));
        properties.extend(
            settings.iter().chain(overrides.iter()).map(|(key, value)| (key, value.trim())),
        );
        properties
    }
}

/// A killed task's consumer keeps its partitions until its session expires. Kafka's 45 s would
/// outlast the failover, so the default is the worker's session timeout.
fn default_session(consumer: &mut Properties, timeout_ms: i64) {
    // With the consumer protocol (KIP-848), the broker sets both times.
    let is_classic =
        consumer.get("group.protocol").is_none_or(|it| it.eq_ignore_ascii_case("classic"));
    let [timeout, interval] = ["session.timeout.ms", "heartbeat.interval.ms"];
    if is_classic && consumer.get(timeout).or(consumer.get(interval)).is_none() {
        consumer.set(timeout, timeout_ms.to_string());
        consumer.set(interval, (timeout_ms / 3).min(3000).to_string());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_consumer_has_the_session_timeout_of_its_worker_unless_it_is_configured() {
        for (setting, expected) in [
            (("group.id", "a"), Some("10000")),
            (("session.timeout.ms", "60000"), Some("60000")),
            (("heartbeat.interval.ms", "15000"), None),
            (("group.protocol", "CONSUMER"), None),
        ] {
            let mut properties = Properties::from_iter([setting]);
            default_session(&mut properties, 10_000);
            assert_eq!(properties.get("session.timeout.ms"), expected, "{setting:?}");
        }
    }
}
