//! `ExtractNewRecordState`, which replaces the envelope of a change event with its row.
//!
//! Truncate events are dropped. Records that are not envelopes, such as heartbeats, are unchanged.

mod layout;
mod options;
#[cfg(test)]
mod tests;

use std::mem;

use connect_api::data::{
    Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct, Text, Type, Value,
};
use connect_api::drops;
use connect_api::{ConfigMap, Error, Header, Origin, Record, Result, Transformation};

use super::is_envelope;
use crate::schemas::{constant, record_part};
use layout::Layout;
pub(crate) use options::definition;
use options::{Deletes, Options};

struct ExtractNewRecordState {
    options: Options,
    layouts: SchemaCache<Layout>,
    /// The headers added to the previous record if it was a delete event. In a source connector,
    /// Debezium shares them with the tombstone.
    delete_headers: Vec<Header>,
}

pub(crate) fn create(config: &ConfigMap) -> Result<Box<dyn Transformation>> {
    let (layouts, delete_headers) = Default::default();
    Ok(Box::new(ExtractNewRecordState { options: Options::read(config)?, layouts, delete_headers }))
}

impl Transformation for ExtractNewRecordState {
    fn apply(&mut self, mut record: Record, origin: Option<&Origin>) -> Result<Option<Record>> {
        let delete_headers = mem::take(&mut self.delete_headers);
        match mem::take(&mut record.value.value) {
            Value::Null if !self.options.keeps_tombstones => return Ok(None),
            Value::Null => {
                record.headers.extend(delete_headers.into_iter().filter(|_| origin.is_none()));
                for reference in self.options.headers.iter().filter(|it| it.field == "op") {
                    let value = SchemaAndValue::new(Schema::required(Type::String), constant("d"));
                    record.headers.push(Header { key: reference.new_name.clone(), value });
                }
            }
            Value::Struct(envelope) if is_envelope(&envelope) => {
                return self.flatten(record, envelope);
            }
            other => record.value.value = other,
        }
        Ok(Some(record))
    }
}

impl ExtractNewRecordState {
    fn flatten(&mut self, mut record: Record, envelope: Struct) -> Result<Option<Record>> {
        let (options, schema) = (&self.options, envelope.schema());
        if envelope.get("op").and_then(Value::as_str) == Some("t") {
            drops::count("truncate", 1);
            tracing::warn!(
                "dropping a truncate event of topic {}: sinks keep its rows",
                record.topic
            );
            return Ok(None);
        }
        let layout = self.layouts.get_or_derive(schema, || Layout::new(schema, options))?;
        let mut values = envelope.into_values();
        let is_delete = values[layout.after].is_null();
        let row_index = if is_delete { layout.before } else { layout.after };
        let headers = layout.headers.iter().map(|metadata| metadata.header(&values));
        if is_delete && options.keeps_tombstones {
            self.delete_headers.extend(headers.clone());
        }
        if is_delete && options.deletes == Deletes::Dropped {
            return Ok(None);
        }
        record.headers.extend(headers);
        if let Some(field) = &options.route_field {
            let missing = || Error::data(format!("route.by.field: the row has no field {field}"));
            match values[row_index].get(field).ok_or_else(missing)? {
                Value::Null => {}
                Value::String(topic) if topic.is_empty() => {}
                topic => record.topic = topic.to_string().into(),
            }
        }
        let added: Vec<_> = layout.fields.iter().map(|metadata| metadata.value(&values)).collect();
        record.value = match (values.swap_remove(row_index), options.deletes) {
            (Value::Struct(row), deletes) if !is_delete || deletes == Deletes::Rewritten => {
                let (mut row, flattened) =
                    (row.into_values(), &layout.flattened[usize::from(is_delete)]);
                if deletes == Deletes::Rewritten {
                    if options.replaces_nulls {
                        replace_nulls(&mut row, flattened);
                    }
                    row.push(constant(if is_delete { "true" } else { "false" }));
                }
                row.extend(added);
                record_part(flattened, row)
            }
            (_, Deletes::Tombstone) => SchemaAndValue::NULL,
            _ => {
                SchemaAndValue::new(layout.envelope.fields()[row_index].schema.clone(), Value::Null)
            }
        };
        self.drop_fields(&mut record);
        Ok(Some(record))
    }

    fn drop_fields(&self, record: &mut Record) {
        let Some(name) = &self.options.drop_header else { return };
        let header = record.headers.iter().find(|header| header.key == name);
        let Some(Value::Array(names)) = header.map(|header| &header.value.value) else { return };
        let is_listed = |name: &Text| names.iter().any(|it| it.as_str() == Some(name));
        let key = self.options.drops_from_key.then_some(&mut record.key);
        for part in key.into_iter().chain([&mut record.value]) {
            let Value::Struct(all) = &part.value else { continue };
            let entries = all.schema().fields().iter().cloned().zip(all.values().iter().cloned());
            let kept = entries.filter(|(field, _)| {
                !is_listed(&field.name)
                    || self.options.keeps_required_fields && !field.schema.is_optional
            });
            let (fields, values) = kept.unzip();
            let schema = SchemaBuilder { kind: Type::Struct(fields), ..all.schema().to_builder() };
            *part = record_part(&schema.build(), values);
        }
    }
}

fn replace_nulls(row: &mut [Value], schema: &Schema) {
    for (value, field) in row.iter_mut().zip(schema.fields()).filter(|it| it.0.is_null()) {
        value.clone_from(&field.schema.default);
    }
}
