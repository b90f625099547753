//! `ByLogicalTableRouter` and its successor `ToLogicalTopicRouter`, which send the changes of
//! several tables to one topic. The two differ only in the default name of the added key field.

use std::mem;
use std::sync::Arc;

use connect_api::config::{ConfigDef, ConfigKey, ConfigType};
use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct};
use connect_api::data::{Type, Value};
use connect_api::{ConfigMap, Error, Origin, Record, Result, Transformation};
use connect_plugins::TopicRewriter;

use super::{is_envelope, rewriter};
use crate::config::Adjustment;
use crate::config::keys::{ADJUSTMENTS, choice, flag, text};
use crate::schemas::{record_part, structure};

const ROWS: [&str; 2] = ["before", "after"];

struct LogicalRouter {
    topics: TopicRewriter,
    /// The field that makes keys unique across tables; none with `key.enforce.uniqueness=false`.
    key_field: Option<Field>,
    identifiers: Option<TopicRewriter>,
    names: Adjustment,
    /// As in Debezium, a schema keeps the name of the first topic that it was routed to.
    schemas: SchemaCache<Schema>,
}

pub(super) fn definition() -> ConfigDef {
    let unused = |key| ConfigKey::new(key, ConfigType::Int, "Has no effect.");
    ConfigDef::new([
        text("topic.regex", "The pattern that a whole topic name must match.").required(),
        text("topic.replacement", "The new topic, in which $1 is the first group.").required(),
        flag("key.enforce.uniqueness", true, "Adds a field to the key that names the table."),
        text("key.field.name", "The name of that field."),
        text("key.field.regex", "The pattern of the old topic, for the value of that field."),
        text("key.field.replacement", "That value, instead of the old topic."),
        choice("schema.name.adjustment.mode", ADJUSTMENTS, "Makes schema names valid in Avro."),
        unused("logical.table.cache.size"),
        unused("logical.destination.cache.size"),
    ])
}

pub(super) fn create_by_table(config: &ConfigMap) -> Result<Box<dyn Transformation>> {
    create(config, "__dbz__physicalTableIdentifier")
}

pub(super) fn create_to_topic(config: &ConfigMap) -> Result<Box<dyn Transformation>> {
    create(config, "__dbz__sourceIdentifier")
}

fn create(config: &ConfigMap, default_field: &str) -> Result<Box<dyn Transformation>> {
    let parsed = definition().parse(config)?;
    let name = parsed.optional_string("key.field.name").unwrap_or(default_field);
    let key_regex = parsed.optional_string("key.field.regex").filter(|regex| !regex.is_empty());
    Ok(Box::new(LogicalRouter {
        topics: rewriter(&parsed, "topic")?,
        key_field: parsed
            .boolean("key.enforce.uniqueness")
            .then(|| Field::new(name, Schema::required(Type::String))),
        identifiers: key_regex.map(|_| rewriter(&parsed, "key.field")).transpose()?,
        names: Adjustment::read(&parsed, "schema.name.adjustment.mode"),
        schemas: SchemaCache::default(),
    }))
}

impl Transformation for LogicalRouter {
    fn apply(&mut self, mut record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        let Some(topic) = self.topics.rewrite(&record.topic)?.filter(|it| !it.is_empty()) else {
            return Ok(Some(record));
        };
        record.key = match mem::take(&mut record.key.value) {
            Value::Null => SchemaAndValue::NULL,
            Value::Struct(key) => self.key(key, &record.topic, &topic)?,
            _ => return Err(Error::data(format!("a key of topic {} is no struct", record.topic))),
        };
        match mem::take(&mut record.value.value) {
            Value::Struct(envelope) if is_envelope(&envelope) => {
                record.value = self.envelope(envelope, &topic)?;
            }
            other => record.value.value = other,
        }
        Ok(Some(Record { topic, ..record }))
    }
}

impl LogicalRouter {
    fn key(&mut self, key: Struct, old_topic: &Arc<str>, topic: &str) -> Result<SchemaAndValue> {
        let old = key.schema().clone();
        let schema = self.schemas.get_or_derive(&old, || {
            if let Some(field) = self.key_field.as_ref().filter(|it| old.field(&it.name).is_some())
            {
                return Err(Error::data(format!("key.field.name: the key has {}", field.name)));
            }
            let fields = old.fields().iter().chain(&self.key_field).cloned().collect();
            Ok(renamed(&old, self.names.schema_name(topic, "Key"), fields))
        })?;
        let mut values = key.into_values();
        if self.key_field.is_some() {
            let rewritten =
                self.identifiers.as_mut().map(|it| it.rewrite(old_topic)).transpose()?;
            values.push(Value::from(&**rewritten.flatten().as_ref().unwrap_or(old_topic)));
        }
        Ok(record_part(schema, values))
    }

    fn envelope(&mut self, envelope: Struct, topic: &str) -> Result<SchemaAndValue> {
        let old = envelope.schema().clone();
        let schema = self.schemas.get_or_derive(&old, || {
            let mut fields = old.fields().to_vec();
            for Field { schema, .. } in fields.iter_mut().filter(|it| ROWS.contains(&&*it.name)) {
                let name = self.names.schema_name(topic, "Value");
                *schema = renamed(schema, name, schema.fields().to_vec());
            }
            Ok(renamed(&old, self.names.schema_name(topic, "Envelope"), fields))
        })?;
        let values =
            envelope.into_values().into_iter().zip(schema.fields()).map(|pair| match pair {
                (Value::Struct(row), field) if ROWS.contains(&&*field.name) => {
                    structure(&field.schema, row.into_values())
                }
                (value, _) => value,
            });
        Ok(record_part(schema, values.collect()))
    }
}

fn renamed(schema: &Schema, name: String, fields: Vec<Field>) -> Schema {
    SchemaBuilder { kind: Type::Struct(fields), ..schema.to_builder() }.name(name).build()
}
