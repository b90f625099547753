//! Finds the schemas for `klamm consume` and `klamm produce`, so that the user need not name them.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use client::ConsumerRecord;
use schema::{Detector, ErrorKind, Part, Registry, SchemaId};
use serde_json::Value;

use super::{Decoded, Field};

/// Read-only access to a schema registry.
#[derive(Debug)]
pub struct Subjects {
    registry: Registry,
    detector: Detector,
}

impl Subjects {
    pub fn new(settings: BTreeMap<String, String>) -> Result<Self> {
        let registry = Registry::new(settings)?;
        Ok(Self { detector: Detector::new(&registry), registry })
    }

    /// Returns the key or the value as JSON, or `None` if that field has no known schema.
    ///
    /// # Errors
    /// Fails if the registry fails, because it is then unknown whether the record has a schema.
    pub fn decode(&self, record: &ConsumerRecord, field: Field) -> Result<Option<Decoded>> {
        let part = part(field);
        let Some(bytes) = part.choose(&record.key, &record.value) else { return Ok(None) };
        let place = (&*record.topic, part);
        let Some(opened) = self.detector.open(place, bytes, part.id_in(&record.headers)) else {
            let failure = self.detector.failure().filter(|it| it.kind() != ErrorKind::Data);
            return failure.map_or(Ok(None), |it| Err(anyhow!("{it}; --raw skips the decoding")));
        };
        let schema_id = match opened.id() {
            SchemaId::Number(number) => number.into(),
            guid => guid.to_string().into(),
        };
        let json = opened.schema().to_readable_json(&opened.payload).ok();
        Ok(json.map(|json| Decoded { json, schema_id }))
    }

    /// Returns the schema ids of a topic's subject, with the latest version first. The list is
    /// empty if the topic has no subject for this field.
    pub async fn ids(&self, topic: &str, field: Field, with_earlier: bool) -> Result<Vec<u32>> {
        // The name of a topic needs no escaping in a path.
        let path = format!("/subjects/{topic}-{}/versions", part(field));
        let id_of = async |version: &str| -> Result<Option<u32>> {
            let found = self.registry.get(&format!("{path}/{version}")).await?;
            Ok(found.and_then(|found| found["id"].as_u64()?.try_into().ok()))
        };
        let mut ids = Vec::from_iter(id_of("latest").await?);
        if with_earlier && !ids.is_empty() {
            let versions = self.registry.get(&format!("{path}?deleted=true")).await?;
            for version in versions.iter().filter_map(Value::as_array).flatten() {
                ids.extend(id_of(&format!("{version}?deleted=true")).await?);
            }
        }
        Ok(ids)
    }

    /// Encodes JSON with the schema that has this id. The inner error is the record's fault, and
    /// the outer error is the registry's.
    pub fn encode(&self, id: u32, json: &str) -> Result<Result<Vec<u8>, String>> {
        let (id, mut bytes) = (SchemaId::Number(id), Vec::new());
        let writer = self.registry.blocking(|| self.registry.schema(id, None));
        by_fault(writer.and_then(|writer| {
            let (schema, message) = (writer.definition.schema(), writer.definition.message());
            id.write(schema.format(), message, &mut bytes);
            schema.encode_readable_json(message, json, &mut bytes)?;
            Ok(bytes)
        }))
    }
}

const fn part(field: Field) -> Part {
    match field {
        Field::Key => Part::Key,
        Field::Value => Part::Value,
    }
}

fn by_fault<T>(result: schema::Result<T>) -> Result<Result<T, String>> {
    match result {
        Err(error) if error.kind() == ErrorKind::Data => Ok(Err(error.to_string())),
        result => Ok(Ok(result?)),
    }
}
