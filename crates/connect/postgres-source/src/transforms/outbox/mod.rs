//! `EventRouter`, which turns each new row of an outbox table into the event that it contains.
//!
//! Deletes, truncations and tombstones only clean up the table, and are dropped. Records that are
//! not envelopes, such as heartbeats, are unchanged.

mod options;
mod payload;

use std::sync::Arc;

use connect_api::data::{Field, Schema, SchemaAndValue, Struct, Text, Type, Value};
use connect_api::drops;
use connect_api::{ConfigMap, Error, Header, Origin, Record, Result, Transformation};
use connect_plugins::TopicRewriter;

use super::{is_envelope, rewriter};
use crate::schemas::record_part;
pub(super) use options::definition;
use options::{OnUpdate, Options, Placement};

struct EventRouter {
    options: Options,
    topics: TopicRewriter,
}

pub(super) fn create(config: &ConfigMap) -> Result<Box<dyn Transformation>> {
    let parsed = definition().parse(config)?;
    let (options, topics) = (Options::read(&parsed)?, rewriter(&parsed, "route.topic")?);
    Ok(Box::new(EventRouter { options, topics }))
}

impl Transformation for EventRouter {
    fn apply(&mut self, mut record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        let envelope = match &record.value.value {
            Value::Null => return Ok(None),
            Value::Struct(envelope) if is_envelope(envelope) => envelope,
            _ => return Ok(Some(record)),
        };
        let Some(row) = envelope.get("after").and_then(Value::as_struct) else { return Ok(None) };
        if envelope.get("op").and_then(Value::as_str) == Some("u") {
            let message = format!("an outbox event of topic {} was updated", record.topic);
            match self.options.on_update {
                OnUpdate::Warn => tracing::warn!("{message}; the update is dropped"),
                OnUpdate::LogError => tracing::error!("{message}; the update is dropped"),
                OnUpdate::Fail => return Err(Error::data(message)),
            }
            drops::count("outbox-update", 1);
            return Ok(None);
        }
        let mut event = self.event(row)?;
        event.timestamp = event.timestamp.or(envelope.get("ts_ms").and_then(Value::as_i64));
        record.headers.append(&mut event.headers);
        Ok(Some(Record { headers: record.headers, ..event }))
    }
}

impl EventRouter {
    fn event(&mut self, row: &Struct) -> Result<Record> {
        let options = &self.options;
        let route = column(row, &options.route)?.value;
        let route = route.as_str().ok_or_else(|| wrong_type(&options.route, "a string"))?;
        let topic = Arc::from(route);
        let mut event =
            Record::new(self.topics.rewrite(&topic)?.unwrap_or(topic), self.payload(row)?);
        event.key = column(row, &options.key)?;
        event.timestamp = options.timestamp.as_ref().map_or(Ok(None), |it| timestamp(row, it))?;
        event
            .headers
            .push(Header { key: Text::from_static("id"), value: column(row, &options.id)? });
        let mut additions = Vec::new();
        for addition in &options.additions {
            let value = match column(row, &addition.column) {
                Err(_) if !options.requires_additions => continue,
                value => value?,
            };
            match addition.placement {
                Placement::Header => {
                    event.headers.push(Header { key: addition.alias.clone(), value })
                }
                Placement::Envelope => additions.push((addition.alias.clone(), value)),
                Placement::Partition => event.partition = integer(row, &addition.column)?,
            }
        }
        let payload = &event.value.value;
        let is_empty = payload.is_null() || payload.as_str().is_some_and(|it| it.trim().is_empty());
        if is_empty && options.has_tombstones {
            event.value = SchemaAndValue::NULL;
        } else if options.additions.iter().any(|it| it.placement == Placement::Envelope) {
            additions.insert(0, (Text::from_static("payload"), event.value));
            event.value = self.envelope(row, route, additions)?;
        }
        Ok(event)
    }

    fn payload(&self, row: &Struct) -> Result<SchemaAndValue> {
        let Options { payload: name, expansion, .. } = &self.options;
        let payload = column(row, name)?;
        let Some(expansion) = expansion.as_ref().filter(|_| !payload.value.is_null()) else {
            return Ok(payload);
        };
        let text = payload.value.as_str().ok_or_else(|| "it is not a string".to_owned());
        Ok(text.and_then(|text| expansion.expand(text, name)).unwrap_or_else(|reason| {
            let id = row.get(&self.options.id).unwrap_or(&Value::Null);
            tracing::warn!("the payload of outbox event {id} is not expanded: {reason}");
            payload
        }))
    }

    /// The struct of the payload and further columns. Its name is the row's, with the route.
    fn envelope(
        &self,
        row: &Struct,
        route: &str,
        parts: Vec<(Text, SchemaAndValue)>,
    ) -> Result<SchemaAndValue> {
        let name = match row.schema().name.as_deref().map(|name| (name, name.rsplit_once('.'))) {
            Some((_, Some((namespace, last)))) => format!("{namespace}.{route}.{last}"),
            Some((name, None)) => format!("{route}.{name}"),
            None => route.to_owned(),
        };
        let (mut fields, mut values) = (Vec::<Field>::new(), Vec::new());
        for (name, SchemaAndValue { schema, value }) in parts {
            if fields.iter().any(|field| field.name == name) {
                return Err(Error::data(format!("the envelope has two fields named {name}")));
            }
            fields.extend(schema.map(|schema| Field::new(name, schema)));
            values.push(value);
        }
        let mut schema = Schema::builder(Type::Struct(fields)).name(name);
        if let Some(column) = &self.options.schema_version {
            schema.version = integer(row, column)?;
        }
        Ok(record_part(&schema.build(), values))
    }
}

fn column(row: &Struct, name: &str) -> Result<SchemaAndValue> {
    let found = row.schema().field(name).zip(row.get(name));
    let (field, value) =
        found.ok_or_else(|| Error::data(format!("the outbox table has no column {name}")))?;
    Ok(SchemaAndValue::new(field.schema.clone(), value.clone()))
}

fn integer(row: &Struct, name: &str) -> Result<Option<i32>> {
    let value = Some(column(row, name)?.value).filter(|value| !value.is_null());
    let read = |value: Value| value.as_i64().and_then(|number| number.try_into().ok());
    value.map(|value| read(value).ok_or_else(|| wrong_type(name, "an integer"))).transpose()
}

/// In milliseconds; none for null.
fn timestamp(row: &Struct, name: &str) -> Result<Option<i64>> {
    let SchemaAndValue { schema, value } = column(row, name)?;
    Ok(match (value, schema.as_ref().and_then(|schema| schema.name.as_deref())) {
        (Value::Null, _) => None,
        (Value::Date(ms), _) | (Value::Int64(ms), Some("io.debezium.time.Timestamp")) => Some(ms),
        (Value::Int64(us), Some("io.debezium.time.MicroTimestamp")) => Some(us / 1000),
        (Value::Int64(ns), Some("io.debezium.time.NanoTimestamp")) => Some(ns / 1_000_000),
        _ => return Err(wrong_type(name, "a timestamp without time zone")),
    })
}

fn wrong_type(column: &str, expected: &str) -> Error {
    Error::data(format!("column {column} of an outbox event is not {expected}"))
}
