//! The converters and transforms between a task and Kafka, in either direction.

use std::sync::Arc;

use client::ConsumerRecord;
use connect_api::data::{SchemaAndValue, Value};
use connect_api::sink::{SinkRecord, TRUNCATION_HEADER};
use connect_api::source::{COMPLETE_ROW_HEADER, ROUTED_HEADER, UNREAD_ROW_HEADER};
use connect_api::{Bytes, ConfigMap, Converter, ConverterRole, Error, Factory, Header, Origin};
use connect_api::{ErrorKind, Parts, Plugin, Predicate, Record, Result, Transformation};
use tokio::time::sleep;

use super::context::{Backoff, TaskContext};
use super::errors::{Failure, Stage};
use super::extra::ExtraValues;
use crate::catalog::{Interface, distinct_items};
use crate::connector::ConfiguredConnector;

const UNWRAP: &str = "io.debezium.transforms.ExtractNewRecordState";

pub(crate) struct Pipeline {
    key: Conversion,
    value: Conversion,
    header: Conversion,
    transforms: Vec<Transform>,
    /// The parts that the transforms and predicates inspect.
    inspected: Parts,
    /// Whether a transform may change the topic of a record.
    has_router: bool,
    backoff: Backoff,
    /// Whether the sink applies the truncate events that [`UNWRAP`] would drop.
    pub(crate) keeps_truncations: bool,
}

struct Conversion {
    stage: Stage,
    converter: Box<dyn Converter>,
}

struct Transform {
    stage: Stage,
    transformation: Box<dyn Transformation>,
    predicate: Option<Box<dyn Predicate>>,
    is_negated: bool,
    /// Whether it is an [`UNWRAP`] after which a delete removes its row from a sink.
    passes_deletes: bool,
}

impl Pipeline {
    pub(crate) fn new(context: &TaskContext) -> Result<Self> {
        let (mut transforms, mut inspected) = (Vec::new(), Parts::NONE);
        for alias in distinct_items(context.connector.config(), "transforms") {
            let transform = Transform::new(&context.connector, &format!("transforms.{alias}."))?;
            let tested = transform.predicate.as_ref().map_or(Parts::NONE, |it| it.inspects());
            inspected = inspected | tested | transform.transformation.inspects();
            transforms.push(transform);
        }
        Ok(Self {
            key: Conversion::new(context, ConverterRole::Key)?,
            value: Conversion::new(context, ConverterRole::Value)?,
            header: Conversion::new(context, ConverterRole::Header)?,
            has_router: transforms.iter().any(|it| it.transformation.routes()),
            transforms,
            inspected,
            backoff: Backoff::default(),
            keeps_truncations: false,
        })
    }

    /// Transforms and serializes a source's record. `None` if a transform drops it. The outer error
    /// fails the task.
    pub(crate) async fn encode(
        &mut self,
        mut record: Record,
        context: &TaskContext,
    ) -> Result<Result<Option<client::Record>, Failure>> {
        if self.has_router && is_truncate_event(&record) {
            record.headers.push(Header { key: ROUTED_HEADER.into(), value: SchemaAndValue::NULL });
        }
        let record = match self.transform(record, None) {
            Ok(Some(record)) => record,
            other => return Ok(other.map(|_| None)),
        };
        loop {
            let failure = match self.serialize(&record) {
                Ok(serialized) => return Ok(Ok(Some(serialized))),
                Err(failure) => failure,
            };
            if let Some(failure) = self.prepare(failure, context).await? {
                return Ok(Err(failure));
            }
        }
    }

    /// Awaits what a converter needs after `failure`. Returns `None` if the conversion is to be
    /// repeated, and otherwise the failure of the record.
    pub(crate) async fn prepare(
        &mut self,
        failure: Failure,
        context: &TaskContext,
    ) -> Result<Option<Failure>> {
        let mut conversions = [&mut self.key, &mut self.value, &mut self.header].into_iter();
        let Some(preparation) = conversions.find_map(|it| it.converter.take_preparation()) else {
            return Ok(Some(failure));
        };
        match preparation.await {
            Ok(()) => self.backoff = Backoff::default(),
            Err(error) if error.kind == ErrorKind::Retriable => {
                sleep(self.backoff.after(context, "a conversion", &error)).await;
            }
            Err(error) if error.kind == ErrorKind::Data => {
                return Ok(Some(failure.stage.failure(error)));
            }
            Err(error) => return Err(error),
        }
        Ok(None)
    }

    /// Deserializes and transforms a record for a sink that inspects `parts`.
    pub(crate) fn decode(
        &mut self,
        raw: &ConsumerRecord,
        parts: Parts,
    ) -> Result<Option<SinkRecord>, Failure> {
        let (parts, topic) = (parts | self.inspected, &raw.topic);
        let mut record = Record::new(Arc::clone(topic), SchemaAndValue::NULL);
        record.partition = Some(raw.partition);
        record.timestamp = Some(raw.timestamp).filter(|it| *it >= 0);
        if parts.contains(Parts::KEY) {
            record.key = self.key.decode(topic, raw.key.as_ref(), &raw.headers)?;
        }
        if parts.contains(Parts::VALUE) {
            record.value = self.value.decode(topic, raw.value.as_ref(), &raw.headers)?;
        }
        for header in &raw.headers {
            if parts.contains(Parts::HEADERS)
                || [UNREAD_ROW_HEADER, COMPLETE_ROW_HEADER, ROUTED_HEADER]
                    .contains(&header.key.as_str())
            {
                let value = self.header.decode(topic, header.value.as_ref(), &[])?;
                record.headers.push(Header { key: header.key.as_str().into(), value });
            }
        }
        let &ConsumerRecord { partition, offset, timestamp_type, .. } = raw;
        let origin = Origin { topic: Arc::clone(topic), partition, offset, timestamp_type };
        Ok(self.transform(record, Some(&origin))?.map(|record| SinkRecord { record, origin }))
    }

    fn serialize(&mut self, record: &Record) -> Result<client::Record, Failure> {
        let topic = Arc::clone(&record.topic);
        let mut headers = Vec::with_capacity(record.headers.len());
        for header in &record.headers {
            let value = self.header.encode(&topic, &header.value, &mut Vec::new())?;
            headers.push(client::Header { key: header.key.to_string(), value });
        }
        let key = self.key.encode(&topic, &record.key, &mut headers)?;
        let value = self.value.encode(&topic, &record.value, &mut headers)?;
        if let Some(timestamp @ ..-1) = record.timestamp {
            let error = Error::data(format!("Invalid record timestamp {timestamp}"));
            return Err(Stage::PRODUCE.failure(error));
        }
        let (partition, timestamp) = (record.partition, record.timestamp.filter(|it| *it >= 0));
        Ok(client::Record { topic, partition, timestamp, key, value, headers })
    }

    fn transform(
        &mut self,
        mut record: Record,
        origin: Option<&Origin>,
    ) -> Result<Option<Record>, Failure> {
        let extra = if has_key_or_value(self.inspected) {
            ExtraValues::take(&mut record)
        } else {
            ExtraValues::default()
        };
        // For a truncate event, whether its table has the topic to itself.
        let mut truncation = None;
        for transform in &mut self.transforms {
            let Transform { stage, transformation, predicate, is_negated, passes_deletes } =
                transform;
            let failed = |error| stage.failure(error);
            if let Some(predicate) = predicate
                && predicate.test(&record).map_err(failed)? == *is_negated
            {
                continue;
            }
            if self.keeps_truncations && *passes_deletes && is_truncate_event(&record) {
                truncation = origin.map(|origin| is_own_topic(&record, &origin.topic));
            }
            // The event has no row, so only the transforms that route or filter apply to it.
            if truncation.is_some() && has_key_or_value(transformation.inspects()) {
                continue;
            }
            match transformation.apply(record, origin).map_err(failed)? {
                Some(transformed) => record = transformed,
                None => return Ok(None),
            }
        }
        extra.restore(&mut record);
        if let Some(is_own_topic) = truncation {
            record.value = SchemaAndValue::NULL;
            let value = SchemaAndValue::schemaless(is_own_topic);
            record.headers.push(Header { key: TRUNCATION_HEADER.into(), value });
        }
        Ok(Some(record))
    }
}

impl Conversion {
    /// As in Kafka, the settings come from the configuration that names the class.
    fn new(context: &TaskContext, role: ConverterRole) -> Result<Self> {
        let (part, name, interface) = match role {
            ConverterRole::Key => ("key", "KEY_CONVERTER", Interface::Converter),
            ConverterRole::Value => ("value", "VALUE_CONVERTER", Interface::Converter),
            ConverterRole::Header => ("header", "HEADER_CONVERTER", Interface::HeaderConverter),
        };
        let (key, worker) = (format!("{part}.converter"), &context.connector.worker);
        let (class, config) = match context.connector.config().get(&key) {
            Some(class) => (class, context.connector.config()),
            None => (worker.config.string(&key), worker.config.originals()),
        };
        let mut settings = config.with_prefix(&format!("{key}."));
        settings.set("converter.type", part);
        let plugin = worker.catalog.require(class, interface)?;
        context.metrics().add_plugin(&format!("{part}-converter"), plugin.class, plugin.version);
        let converter = match plugin.factory {
            Factory::Converter(new) => new(&settings, role)?,
            Factory::HeaderConverter(new) => new(&settings)?,
            _ => return Err(wrong_type(plugin)),
        };
        Ok(Self { stage: Stage { name, class: plugin.class }, converter })
    }

    fn encode(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        headers: &mut Vec<client::Header>,
    ) -> Result<Option<Bytes>, Failure> {
        self.converter
            .encode_with_headers(topic, data, headers)
            .map_err(|error| self.stage.failure(error))
    }

    fn decode(
        &mut self,
        topic: &str,
        bytes: Option<&Bytes>,
        headers: &[client::Header],
    ) -> Result<SchemaAndValue, Failure> {
        self.converter
            .decode_with_headers(topic, bytes, headers)
            .map_err(|error| self.stage.failure(error))
    }
}

impl Transform {
    fn new(connector: &ConfiguredConnector, prefix: &str) -> Result<Self> {
        let find = |prefix: &str, interface| -> Result<(&Plugin, ConfigMap)> {
            let settings = connector.config().with_prefix(prefix);
            let class = settings.get("type").unwrap_or_default();
            Ok((connector.worker.catalog.require(class, interface)?, settings))
        };
        let predicate = connector.values.optional_string(&format!("{prefix}predicate"));
        let predicate = predicate.filter(|alias| !alias.is_empty()).map(|alias| {
            let (plugin, settings) = find(&format!("predicates.{alias}."), Interface::Predicate)?;
            let Factory::Predicate(new) = plugin.factory else { return Err(wrong_type(plugin)) };
            new(&settings)
        });
        let (plugin, settings) = find(prefix, Interface::Transformation)?;
        let Factory::Transformation(new) = plugin.factory else { return Err(wrong_type(plugin)) };
        Ok(Self {
            stage: Stage { name: "TRANSFORMATION", class: plugin.class },
            transformation: new(&settings)?,
            passes_deletes: plugin.class == UNWRAP && passes_deletes(&settings),
            predicate: predicate.transpose()?,
            is_negated: connector.values.boolean(&format!("{prefix}negate")),
        })
    }
}

const fn has_key_or_value(parts: Parts) -> bool {
    parts.contains(Parts::KEY) || parts.contains(Parts::VALUE)
}

fn is_truncate_event(Record { value: data, .. }: &Record) -> bool {
    let name = data.schema.as_ref().and_then(|schema| schema.name.as_deref());
    name.is_some_and(|name| name.ends_with(".Envelope"))
        && data.value.get("op").and_then(Value::as_str) == Some("t")
}

/// Whether no router in the source can have sent other tables to the event's topic. Debezium does
/// not mark such an event, so the topic must also be named after the table.
fn is_own_topic(event: &Record, topic: &str) -> bool {
    let letters = |text: &str| String::from_iter(text.chars().filter(char::is_ascii_alphanumeric));
    let part = |name| event.value.value.get("source")?.get(name)?.as_str();
    // MySQL has a database in place of a schema.
    let parts = [part("name"), part("schema").or(part("db")), part("table")];
    let name: Option<String> = parts.into_iter().collect();
    event.headers.iter().all(|header| header.key != ROUTED_HEADER)
        && name.is_some_and(|name| letters(topic).ends_with(&letters(&name)))
}

/// Whether [`UNWRAP`] with these settings sends a record without a value for a delete.
fn passes_deletes(settings: &ConfigMap) -> bool {
    let get = |key| settings.get(key).map(|value| value.trim().to_lowercase());
    match (
        get("delete.tombstone.handling.mode"),
        get("delete.handling.mode"),
        get("drop.tombstones"),
    ) {
        (Some(mode), ..) => mode != "drop" && mode != "rewrite",
        (None, None, None) => true,
        (None, mode, drops) => mode.as_deref() == Some("none") || drops.as_deref() == Some("false"),
    }
}

fn wrong_type(plugin: &Plugin) -> Error {
    Error::config(format!("plugins of different types have the class {}", plugin.class))
}
