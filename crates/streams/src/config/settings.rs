//! The checked configuration of an application, with the defaults of Java's `StreamsConfig`.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::Properties;
use client::cluster::parse_addresses;
use client::consumer::OffsetReset;
use protocol::time::parse_duration;

use super::clients::{Clients, properties};
use super::values::{Pairs, Values, invalid, refused};
use super::{Config, compatibility};
use crate::error::{Error, ErrorKind, Result};
use crate::group::GroupSettings;
use crate::handler::{Handler, Handlers, Response};
use crate::limits::Limits;
use crate::metrics::{Level, MetricsSettings};
use crate::processor::Timestamps;
use crate::serdes::schemas::Schemas;
use crate::task::TaskSettings;

/// Java's limits for `client.tag.`, which keep subscriptions small.
const TAG_COUNT_MAX: usize = 5;
const TAG_KEY_LENGTH_MAX: usize = 20;
const TAG_VALUE_LENGTH_MAX: usize = 30;

/// The keys with which the leader of a classic group assigns tasks.
const OF_THE_LEADER: [&str; 4] = [
    "acceptable.recovery.lag",
    "max.warmup.replicas",
    "num.standby.replicas",
    "probing.rebalance.interval.ms",
];

#[derive(Clone)]
pub(crate) struct Settings {
    pub(crate) task: TaskSettings,
    pub(crate) group: GroupSettings,
    pub(crate) metrics: MetricsSettings,
    pub(crate) is_exactly_once: bool,
    pub(crate) thread_count: usize,
    pub(crate) commit_interval: Duration,
    /// `max.poll.interval.ms`.
    pub(crate) poll_interval_max: Duration,
    /// `statestore.cache.max.bytes`.
    pub(crate) cache_bytes: usize,
    /// `statestore.memory.max.bytes`: the budget of all disk stores and uncommitted writes.
    pub(crate) memory_bytes: usize,
    /// `buffered.records.per.partition`.
    pub(crate) buffered_records_max: usize,
    pub(crate) state_dir: PathBuf,
    pub(crate) state_cleanup_delay: Duration,
    /// `state.cleanup.dir.max.age.ms`.
    pub(crate) state_age_max: Option<Duration>,
    /// `repartition.purge.interval.ms`.
    pub(crate) purge_interval: Duration,
    pub(crate) offset_reset: OffsetReset,
    pub(crate) client_id: Option<String>,
    pub(crate) is_default_store_in_memory: bool,
    /// `topology.optimization`, which must agree with the topology.
    pub(crate) optimization: Option<String>,
    pub(crate) schemas: Schemas,
    /// One message for each key that is unknown or has no effect.
    pub(crate) warnings: Vec<String>,
    clients: Clients,
}

impl Settings {
    pub(crate) fn read(config: &Config, application_id: &str) -> Result<Self> {
        let values = &mut Values { unread: config.values.clone(), warnings: Vec::new() };
        if let Some(id) = values.text("application.id").filter(|id| id != application_id) {
            let reason = format!("the topology has the application id {application_id}");
            return Err(invalid("application.id", &id, reason));
        }
        compatibility::refuse_unsupported(values)?;
        let schemas = Schemas::read(&mut values.unread, application_id)?;
        let guarantees = [("at_least_once", false), ("exactly_once_v2", true)];
        let is_exactly_once = values.choice("processing.guarantee", &guarantees)? == Some(true);
        let commit_interval_ms = if is_exactly_once { 100 } else { 30_000 };
        let client_id = values.text("client.id");
        // Before the clients, which have a key of the same name.
        let protocols = [("classic", false), ("streams", true)];
        let is_streams_group = values.choice("group.protocol", &protocols)? == Some(true);
        let clients = Clients::read(values, is_exactly_once)?;
        let deprecated_cache_bytes = values.number("cache.max.bytes.buffering", 10 << 20, 0)?;
        let state_age_max_ms: i64 = values.number("state.cleanup.dir.max.age.ms", -1, -1)?;
        let default_state_dir = || std::env::temp_dir().join("kafka-streams");
        let mut settings = Self {
            task: task(values, config.handlers.clone(), &properties(&clients.producer))?,
            group: group(values, application_id, is_streams_group, &clients.main_consumer)?,
            metrics: metrics(values)?,
            is_exactly_once,
            thread_count: values.number("num.stream.threads", 1, 1)?,
            commit_interval: values.interval("commit.interval.ms", commit_interval_ms, 0)?,
            poll_interval_max: properties(&clients.main_consumer)
                .milliseconds("max.poll.interval.ms")
                .map_err(|error| Error::new(ErrorKind::Config, error))?
                .unwrap_or(Duration::from_mins(5)),
            cache_bytes: values.number("statestore.cache.max.bytes", deprecated_cache_bytes, 0)?,
            memory_bytes: values.number("statestore.memory.max.bytes", 128 << 20, 1 << 20)?,
            buffered_records_max: values.number("buffered.records.per.partition", 1_000, 1)?,
            state_dir: values.text("state.dir").map_or_else(default_state_dir, PathBuf::from),
            state_cleanup_delay: values.interval("state.cleanup.delay.ms", 600_000, 0)?,
            state_age_max: u64::try_from(state_age_max_ms).ok().map(Duration::from_millis),
            purge_interval: values.interval("repartition.purge.interval.ms", 30_000, 0)?,
            offset_reset: offset_reset(&clients.main_consumer)?,
            client_id,
            is_default_store_in_memory: is_default_store_in_memory(values)?,
            optimization: values.text(crate::optimization::KEY),
            schemas,
            warnings: Vec::new(),
            clients,
        };
        settings.check_transaction_timeout()?;
        settings.warnings.append(&mut values.warnings);
        settings.warnings.extend(values.unread.keys().map(|name| compatibility::warning(name)));
        Ok(settings)
    }

    /// The properties of the connections. They include those of the admin client, which reads its
    /// properties from its cluster.
    pub(crate) fn cluster_properties(&self) -> Properties {
        let mut cluster = self.admin_properties();
        cluster.set("client.id", self.client_id.as_ref().unwrap_or(&self.group.application_id));
        cluster
    }

    /// The properties of the group member of a thread. Java numbers threads from 1.
    pub(crate) fn member_properties(&self, thread_number: usize) -> Properties {
        let mut member = self.consumer_properties();
        member.set("group.id", &self.group.application_id);
        if let Some(id) = self.clients.main_consumer.get("group.instance.id") {
            member.set("group.instance.id", format!("{id}-{thread_number}"));
        }
        member
    }

    /// The properties of a consumer of input topics, whose partitions are assigned manually.
    /// It has no group, because the tasks have fetched their committed offsets already.
    pub(crate) fn consumer_properties(&self) -> Properties {
        let pairs = self.clients.main_consumer.iter();
        let mut consumer: Properties = pairs
            .filter(|(name, _)| !matches!(name.as_str(), "group.id" | "group.instance.id"))
            .collect();
        consumer.set("enable.auto.commit", "false");
        consumer
    }

    pub(crate) fn restore_properties(&self) -> Properties {
        properties(&self.clients.restore_consumer)
    }

    pub(crate) fn producer_properties(&self, transactional_id: Option<&str>) -> Properties {
        let mut producer = properties(&self.clients.producer);
        producer.extend(transactional_id.map(|id| ("transactional.id", id)));
        producer
    }

    pub(crate) fn admin_properties(&self) -> Properties {
        properties(&self.clients.admin)
    }

    fn check_transaction_timeout(&self) -> Result<()> {
        let name = "transaction.timeout.ms";
        let interval_ms = self.commit_interval.as_millis();
        match self.clients.producer.get(name).filter(|_| self.is_exactly_once) {
            Some(value) if value.parse().is_ok_and(|timeout_ms: u128| timeout_ms < interval_ms) => {
                let reason = format!("it must be at least commit.interval.ms ({interval_ms})");
                Err(invalid(name, value, reason))
            }
            _ => Ok(()),
        }
    }
}

impl fmt::Debug for Settings {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_struct("Settings");
        fields.field("task", &self.task).field("group", &self.group).finish_non_exhaustive()
    }
}

fn task(
    values: &mut Values,
    mut handlers: Handlers,
    producer: &Properties,
) -> Result<TaskSettings> {
    let deserialization =
        [("LogAndFailExceptionHandler", false), ("LogAndContinueExceptionHandler", true)];
    let processing = [
        ("LogAndFailProcessingExceptionHandler", false),
        ("LogAndContinueProcessingExceptionHandler", true),
    ];
    let production = [("DefaultProductionExceptionHandler", false)];
    read_handler(values, "deserialization", &deserialization, &mut handlers.deserialization)?;
    read_handler(values, "processing", &processing, &mut handlers.processing)?;
    read_handler(values, "production", &production, &mut handlers.production)?;
    let name = "errors.dead.letter.queue.topic.name";
    handlers.dead_letter_topic = values.text(name);
    if let Some(topic) = &handlers.dead_letter_topic {
        client::topics::validate_name(topic).map_err(|error| invalid(name, topic, error))?;
    }
    let extractors = [
        ("FailOnInvalidTimestamp", Timestamps::FailOnInvalid),
        ("LogAndSkipOnInvalidTimestamp", Timestamps::SkipOnInvalid),
        ("UsePartitionTimeOnInvalidTimestamp", Timestamps::PartitionTimeOnInvalid),
        ("WallclockTimestampExtractor", Timestamps::WallClock),
    ];
    Ok(TaskSettings {
        max_idle_ms: values.number("max.task.idle.ms", 0, -1)?,
        timestamps: values.choice("default.timestamp.extractor", &extractors)?.unwrap_or_default(),
        handlers,
        throttles_joins: true,
        limits: Limits::of_producer(producer).map_err(|it| Error::new(ErrorKind::Config, it))?,
        cluster_id: String::new(),
    })
}

/// Applies the class of a stage, unless the application has set a handler in code. `classes` says
/// for each of Java's built-in handlers whether it skips the record.
fn read_handler(
    values: &mut Values,
    stage: &str,
    classes: &[(&str, bool)],
    handler: &mut Option<Handler>,
) -> Result<()> {
    let method = format!("Config::on_{stage}_error");
    let mut skips = None;
    // The key without `default.` is the newer one, and takes precedence.
    for name in [format!("default.{stage}.exception.handler"), format!("{stage}.exception.handler")]
    {
        if handler.is_none() {
            let hint = |error| Error::new(ErrorKind::Config, format!("{error}; or call {method}"));
            skips = values.choice(&name, classes).map_err(hint)?.or(skips);
        } else if values.text(&name).is_some() {
            values.ignore(&name, &format!("{method} replaces it"));
        }
    }
    if skips == Some(true) {
        *handler = Some(Arc::new(|_| Response::Continue));
    }
    Ok(())
}

fn group(
    values: &mut Values,
    application_id: &str,
    is_streams_group: bool,
    consumer: &Pairs,
) -> Result<GroupSettings> {
    let name = "replication.factor";
    let replication_factor = values.number(name, -1, -1)?;
    if replication_factor == 0 {
        return Err(invalid(name, "0", "use a positive number, or -1 for the broker's default"));
    }
    let retention = "windowstore.changelog.additional.retention.ms";
    for name in OF_THE_LEADER.iter().filter(|_| is_streams_group) {
        if values.text(name).is_some() {
            values.ignore(name, "with group.protocol=streams, the group's configuration decides");
        }
    }
    Ok(GroupSettings {
        is_streams_group,
        application_id: application_id.to_owned(),
        endpoint: endpoint(values)?,
        rack: consumer.get("client.rack").filter(|rack| !rack.is_empty()).cloned(),
        client_tags: client_tags(values)?,
        standby_count: values.number("num.standby.replicas", 0, 0)?,
        acceptable_recovery_lag: values.number("acceptable.recovery.lag", 10_000, 0)?,
        warmup_count_max: values.number("max.warmup.replicas", 2, 1)?,
        probing_interval: values.interval("probing.rebalance.interval.ms", 600_000, 60_000)?,
        replication_factor,
        topic_configs: values.prefixed("topic."),
        window_additional_retention_ms: values.number(retention, 86_400_000, 0)?,
    })
}

fn metrics(values: &mut Values) -> Result<MetricsSettings> {
    let levels = [("INFO", Level::Info), ("DEBUG", Level::Debug), ("TRACE", Level::Trace)];
    let level = values.choice("metrics.recording.level", &levels)?.unwrap_or(Level::Info);
    // Java accepts a window of 0.
    let window = values.interval("metrics.sample.window.ms", 30_000, 0)?;
    let window = window.max(Duration::from_millis(1));
    let count = values.number("metrics.num.samples", 2, 1)?;
    let sampling = exposition::Sampling { window, count, is_aligned: true };
    Ok(MetricsSettings { level, sampling })
}

fn endpoint(values: &mut Values) -> Result<Option<(String, u16)>> {
    let name = "application.server";
    let Some(value) = values.text(name) else { return Ok(None) };
    match parse_addresses(&value).as_deref() {
        Ok([address]) => Ok(Some((address.host.clone(), address.port))),
        _ => Err(invalid(name, &value, "use host:port")),
    }
}

fn client_tags(values: &mut Values) -> Result<Pairs> {
    let tags = values.prefixed("client.tag.");
    let fits = |text: &str, most| !text.trim().is_empty() && text.chars().count() <= most;
    for (index, (key, value)) in tags.iter().enumerate() {
        if index >= TAG_COUNT_MAX
            || !fits(key, TAG_KEY_LENGTH_MAX)
            || !fits(value, TAG_VALUE_LENGTH_MAX)
        {
            let reason = format!(
                "use at most {TAG_COUNT_MAX} tags, with keys of 1 to {TAG_KEY_LENGTH_MAX} and \
                 values of 1 to {TAG_VALUE_LENGTH_MAX} characters"
            );
            return Err(refused(&format!("client.tag.{key}"), reason));
        }
    }
    Ok(tags)
}

fn offset_reset(consumer: &Pairs) -> Result<OffsetReset> {
    let name = "auto.offset.reset";
    match consumer.get(name).map(String::as_str) {
        None | Some("earliest") => Ok(OffsetReset::Earliest),
        Some("latest") => Ok(OffsetReset::Latest),
        Some("none") => Ok(OffsetReset::None),
        Some(value) => {
            let age = value.strip_prefix("by_duration:").and_then(parse_duration);
            let reason = "use earliest, latest, none or by_duration:PnDTnHnMn.nS";
            age.map(OffsetReset::ByDuration).ok_or_else(|| invalid(name, value, reason))
        }
    }
}

fn is_default_store_in_memory(values: &mut Values) -> Result<bool> {
    let deprecated =
        values.choice("default.dsl.store", &[("rocksDB", false), ("in_memory", true)])?;
    let classes = [
        ("BuiltInDslStoreSuppliers$RocksDBDslStoreSuppliers", false),
        ("BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers", true),
    ];
    Ok(values.choice("dsl.store.suppliers.class", &classes)?.or(deprecated) == Some(true))
}
