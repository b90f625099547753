//! Finds the schemas of records in a registry, so that the user need not name them.
//!
//! Each registry assigns its own ids, so the same id can stand for different schemas in two
//! clusters. A line therefore also has a hash of its schema.
//!
//! Invariants:
//! - Nothing is registered.
//! - A copy changes only the schema id of a record, and only to the id of an equal schema.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};

use aws_lc_rs::digest::{SHA256, digest};
use client::{Bytes, Record};
use protocol::sync::lock;
use schema::formats::{Frame, Schema};
use schema::{Detector, ErrorKind, Format, Notation, Opened, Part, Registry, SchemaId};
use serde_json::Value;

use crate::error::LineError;
use crate::{Content, Field, RegistryError, Stated, WithSchema};

const HASH_BYTES: usize = 8;

/// Read-only access to a schema registry, for one pass over a topic. The methods that are not
/// asynchronous block while they fetch a schema.
#[derive(Debug)]
pub struct Subjects {
    registry: Registry,
    detector: Detector,
    hashes: Mutex<HashMap<(Field, SchemaId), Arc<str>>>,
}

/// The versions of a topic's subject, with the latest first. It has none if it does not exist.
#[derive(Debug, Default)]
pub struct Subject(Vec<Version>);

#[derive(Debug, Clone, Copy)]
struct Version {
    number: SchemaId,
    guid: Option<SchemaId>,
}

impl Subject {
    pub(crate) const fn exists(&self) -> bool {
        !self.0.is_empty()
    }

    /// Refuses a field without a schema of this subject, because the topic's consumers would stop
    /// at such a record, or misread it.
    pub(crate) fn admit(&self, record: &Record, field: Field) -> Result<(), LineError> {
        let Some(bytes) = record.field(field).filter(|_| self.exists()) else { return Ok(()) };
        let own = match Frame::parse(bytes, record.schema_header(field)) {
            Ok(Frame { id, .. }) if self.ids_like(id).any(|known| known == id) => return Ok(()),
            Ok(Frame { id, .. }) => format!("the unrelated schema {id}"),
            Err(_) => "no schema".to_owned(),
        };
        Err(LineError::unexpected(&own, &record.topic, field))
    }

    /// Returns the id of each version: its GUID if `other` is a GUID, and otherwise its number.
    fn ids_like(&self, other: SchemaId) -> impl Iterator<Item = SchemaId> + Clone {
        let is_guid = matches!(other, SchemaId::Guid(_));
        self.0.iter().map(move |version| version.guid.filter(|_| is_guid).unwrap_or(version.number))
    }
}

impl Subjects {
    /// Creates a client with the settings of a serializer.
    pub fn new(settings: BTreeMap<String, String>) -> Result<Self, RegistryError> {
        Ok(Self::of(&Registry::new(settings)?))
    }

    /// Shares the cache of an existing client.
    pub fn of(registry: &Registry) -> Self {
        let (registry, detector) = (registry.clone(), Detector::new(registry));
        Self { registry, detector, hashes: Mutex::default() }
    }

    /// Returns the key or the value as JSON, or `None` if that field has no known schema.
    pub fn decode(
        &self,
        topic: &str,
        record: &impl Content,
        field: Field,
    ) -> Result<Option<WithSchema>, RegistryError> {
        let Some(opened) = self.open(topic, record, field) else {
            return self.failure().filter(|failure| !failure.has_unknown_ids).map_or(Ok(None), Err);
        };
        let schema_id = match opened.id() {
            SchemaId::Number(number) => number.into(),
            guid => guid.to_string().into(),
        };
        let schema_hash = self.hash(field, opened.id(), opened.schema());
        let json = opened.schema().to_readable_json(&opened.payload).ok();
        Ok(json.map(|json| WithSchema { json, schema_id, schema_hash }))
    }

    /// Returns a label and the JSON of a field. With `has_dates`, the JSON is that of
    /// [`Self::decode`]. Otherwise, dates and times are the numbers that the record stores.
    pub(crate) fn shown(
        &self,
        topic: &str,
        record: &impl Content,
        field: Field,
        has_dates: bool,
    ) -> Option<(String, String)> {
        let opened = self.open(topic, record, field)?;
        let json = match has_dates {
            true => opened.schema().to_readable_json(&opened.payload).ok(),
            false => opened.to_json(Notation::Plain).ok(),
        };
        Some((format!("schema {}", opened.id()), json?))
    }

    /// Returns the reason why some records with a schema were not decoded.
    pub(crate) fn failure(&self) -> Option<RegistryError> {
        self.detector.failure().map(RegistryError::from)
    }

    /// Reads the latest version of a topic's subject, and optionally all earlier versions.
    pub(crate) async fn subject(
        &self,
        topic: &str,
        field: Field,
        with_earlier: bool,
    ) -> Result<Subject, RegistryError> {
        // The name of a topic needs no escaping in a path.
        let path = format!("/subjects/{topic}-{field}/versions");
        let latest = self.registry.get(&format!("{path}/latest")).await?;
        let mut versions = Vec::from_iter(latest.as_ref().and_then(Version::of));
        if with_earlier && !versions.is_empty() {
            let numbers = self.registry.get(&format!("{path}?deleted=true")).await?;
            let numbers = numbers.as_ref().and_then(Value::as_array).cloned().unwrap_or_default();
            for number in numbers {
                let found = self.registry.get(&format!("{path}/{number}?deleted=true")).await?;
                versions.extend(found.as_ref().and_then(Version::of));
            }
        }
        Ok(Subject(versions))
    }

    /// Whether encoding the JSON again always gives exactly these bytes.
    pub(crate) fn reproduces(&self, decoded: &WithSchema, bytes: &[u8]) -> bool {
        let id = id_of(&decoded.schema_id).filter(|id| matches!(id, SchemaId::Number(_)));
        let is_stable = |id: &SchemaId| {
            let writer = self.registry.blocking(|| self.registry.schema(*id, None));
            writer.is_ok_and(|writer| writer.definition.schema().has_stable_encoding())
        };
        let again = id.filter(is_stable).and_then(|id| self.encode(id, &decoded.json).ok());
        again.is_some_and(|again| again == bytes)
    }

    /// Encodes JSON with the latest version of a subject, which must exist.
    pub(crate) fn encode_latest(
        &self,
        subject: &Subject,
        field: Field,
        json: &str,
    ) -> Result<Bytes, LineError> {
        self.encode(subject.0[0].number, json).map_err(|error| refusal(field, error))
    }

    /// Sets a field that a line states with its schema. The field gets the id that the same schema
    /// has in this registry.
    pub(crate) fn copy(
        &self,
        subject: &Subject,
        stated: Stated<'_>,
        record: &mut Record,
    ) -> Result<(), LineError> {
        let Stated { field, ref id, ref hash, json, .. } = stated;
        let invalid = || LineError::Invalid(format!("{field}SchemaId is not a schema id"));
        let source = id_of(id).ok_or_else(invalid)?;
        let own = match json.filter(|_| hash.is_none() && stated.is_copy) {
            Some(json) => self.fitting_schema(subject, (&stated, json), source, record)?,
            None => self.same_schema(subject, field, source, hash.as_deref())?,
        };
        if own.is_none() && !subject.exists() {
            return Err(LineError::Fatal(format!(
                "the {field} seems to have the schema {source} of its source, which this registry \
                 lacks. If the topic's {field}s have a schema, register it here first, or use \
                 `klamm schemas import`. If they only look like it, ignore the schemas (--raw)"
            )));
        }
        let Some(own) = own else {
            return Err(LineError::Fatal(format!(
                "the topic's consumers expect a version of {topic}-{field}, but no version in this \
                 registry equals the schema of the {field}, which has the id {source} in its \
                 source. Pipe the source's `klamm schemas get {topic}-{field} VERSION` into `klamm \
                 schemas register {topic}-{field} - --type TYPE` for this cluster. If this \
                 registry is empty, `klamm schemas export` and `klamm schemas import` copy all \
                 schemas",
                topic = record.topic
            )));
        };
        self.set(&stated, (source, own), record)
    }

    /// Sets a field with the id `own`, which takes the place of the id `source`.
    fn set(
        &self,
        &Stated { field, json, ref bytes, .. }: &Stated<'_>,
        (source, own): (SchemaId, SchemaId),
        record: &mut Record,
    ) -> Result<(), LineError> {
        let Some(bytes) = bytes.clone() else {
            // An id in a header would take precedence over the id in the new bytes.
            record.headers.retain(|header| header.key != field.schema_header());
            let encoded = self.encode(own, json.unwrap_or("null"));
            let encoded = encoded.map_err(|error| refusal(field, error))?;
            *field.choose(&mut record.key, &mut record.value) = Some(encoded);
            return Ok(());
        };
        *field.choose(&mut record.key, &mut record.value) = Some(bytes);
        replace_id(record, field, source, own).ok_or_else(|| LineError::disagreement(field))?;
        let Some(json) = json else { return Ok(()) };
        match self.decode(&record.topic, record, field)? {
            Some(decoded) if is_same_json(&decoded.json, json) => Ok(()),
            _ => Err(LineError::disagreement(field)),
        }
    }

    /// The lines of 0.5.0 do not identify their schema. This returns the id of a version with which
    /// the field reads back as exactly the line's JSON.
    fn fitting_schema(
        &self,
        subject: &Subject,
        (stated, json): (&Stated<'_>, &str),
        source: SchemaId,
        record: &Record,
    ) -> Result<Option<SchemaId>, RegistryError> {
        let unchanged = self.same_schema(subject, stated.field, source, None)?;
        for own in unchanged.into_iter().chain(subject.ids_like(source)) {
            let mut trial = record.clone();
            let decoded = match self.set(stated, (source, own), &mut trial) {
                Ok(()) => self.decode(&record.topic, &trial, stated.field)?,
                Err(LineError::Registry(error)) => return Err(error),
                Err(_) => None,
            };
            if decoded.is_some_and(|decoded| is_same_json(&decoded.json, json)) {
                return Ok(Some(own));
            }
        }
        Ok(None)
    }

    /// Returns the id in this registry of the schema that has the id `source` in a line.
    fn same_schema(
        &self,
        subject: &Subject,
        field: Field,
        source: SchemaId,
        hash: Option<&str>,
    ) -> Result<Option<SchemaId>, RegistryError> {
        // A topic without a subject may use any schema of the registry.
        let is_allowed = !subject.exists() || subject.ids_like(source).any(|id| id == source);
        let unchanged = is_allowed.then_some(source);
        let Some(hash) = hash else { return Ok(unchanged) };
        for id in unchanged.into_iter().chain(subject.ids_like(source)) {
            match self.registry.blocking(|| self.registry.schema(id, None)) {
                Ok(writer) if *self.hash(field, id, writer.definition.schema()) == *hash => {
                    return Ok(Some(id));
                }
                Err(error) if error.kind() != ErrorKind::Data => return Err(error.into()),
                _ => {}
            }
        }
        Ok(None)
    }

    fn open<'a>(&self, topic: &str, record: &'a impl Content, field: Field) -> Option<Opened<'a>> {
        let place = (topic, field.choose(Part::Key, Part::Value));
        self.detector.open(place, record.field(field)?, record.schema_header(field))
    }

    fn encode(&self, id: SchemaId, json: &str) -> schema::Result<Bytes> {
        let writer = self.registry.blocking(|| self.registry.schema(id, None))?;
        let (schema, message) = (writer.definition.schema(), writer.definition.message());
        let mut bytes = Vec::new();
        id.write(schema.format(), message, &mut bytes);
        schema.encode_readable_json(message, json, &mut bytes)?;
        Ok(bytes.into())
    }

    fn hash(&self, field: Field, id: SchemaId, schema: &Schema) -> Arc<str> {
        Arc::clone(lock(&self.hashes).entry((field, id)).or_insert_with(|| hash_of(schema).into()))
    }
}

impl Version {
    fn of(described: &Value) -> Option<Self> {
        Some(Self { number: id_of(&described["id"])?, guid: id_of(&described["guid"]) })
    }
}

impl From<schema::Error> for RegistryError {
    fn from(error: schema::Error) -> Self {
        Self { message: error.to_string(), has_unknown_ids: error.kind() == ErrorKind::Data }
    }
}

/// Saved lines contain the result, so it must stay the same in later releases.
fn hash_of(schema: &Schema) -> String {
    // A record names its Protobuf message by position, and normalization may reorder the messages.
    let is_sortable = schema.format() != Format::Protobuf;
    let sorted = is_sortable.then(|| schema.normalized_text().ok()).flatten();
    let text = format!("{} {}", schema.format().name(), sorted.as_deref().unwrap_or(schema.text()));
    hex::encode(&digest(&SHA256, text.as_bytes()).as_ref()[..HASH_BYTES])
}

fn id_of(json: &Value) -> Option<SchemaId> {
    match json {
        Value::String(guid) => SchemaId::parse_guid(guid),
        number => number.as_u64()?.try_into().ok().map(SchemaId::Number),
    }
}

/// Replaces the id in the field's header, or else at the start of the field. Returns `None` if the
/// record does not have the id `old` there.
fn replace_id(record: &mut Record, field: Field, old: SchemaId, new: SchemaId) -> Option<()> {
    let [old, mut new] = [old, new].map(|id| {
        let mut bytes = Vec::new();
        // Avro writes nothing after the id, so the indexes of a Protobuf message are kept.
        id.write(Format::Avro, &[], &mut bytes);
        bytes
    });
    let header = record.headers.iter_mut().rfind(|header| header.key == field.schema_header());
    let in_header = header.and_then(|header| header.value.as_mut());
    let framed = in_header.or(field.choose(&mut record.key, &mut record.value).as_mut())?;
    new.extend_from_slice(framed.strip_prefix(&old[..])?);
    *framed = new.into();
    Some(())
}

/// A program such as `jq` may have changed the spacing of a line, or the spelling of its numbers.
fn is_same_json(one: &str, other: &str) -> bool {
    fn is_same(one: &Value, other: &Value) -> bool {
        match (one, other) {
            (Value::Number(one), Value::Number(other)) if one.is_f64() || other.is_f64() => {
                one.as_f64() == other.as_f64()
            }
            (Value::Array(one), Value::Array(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|(a, b)| is_same(a, b))
            }
            (Value::Object(one), Value::Object(other)) => {
                let is_in_other =
                    |(name, a)| other.get::<String>(name).is_some_and(|b| is_same(a, b));
                one.len() == other.len() && one.iter().all(is_in_other)
            }
            _ => one == other,
        }
    }
    let parse = |json| serde_json::from_str::<Value>(json).ok();
    one == other || parse(one).zip(parse(other)).is_some_and(|(one, other)| is_same(&one, &other))
}

fn refusal(field: Field, error: schema::Error) -> LineError {
    // The caller names the input line, so a line number within the value would confuse.
    let reason = error.to_string().replace("line 1, ", "");
    match error.kind() {
        ErrorKind::Data => LineError::Invalid(format!("the schema refuses the {field}: {reason}")),
        _ => RegistryError::from(error).into(),
    }
}

#[cfg(test)]
mod tests {
    use client::Header;

    use super::*;

    fn hash(format: Format, text: &str) -> String {
        hash_of(&Schema::parse(format, text, &[]).unwrap())
    }

    #[test]
    fn the_hash_is_stable_and_depends_on_the_order_of_fields() {
        assert_eq!(hash(Format::Avro, r#" {"type": "long"}"#), "5003fbdc4197b997");
        let record = |[first, second]: [&str; 2]| {
            let field = |name| format!(r#"{{"name":"{name}","type":"long"}}"#);
            let fields = [field(first), field(second)].join(",");
            hash(Format::Avro, &format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#))
        };
        assert_ne!(record(["a", "b"]), record(["b", "a"]));
    }

    #[test]
    fn only_the_id_is_replaced_in_the_data_or_in_its_header() {
        let (old, new) = (SchemaId::Number(1), SchemaId::Number(2));
        let mut record = Record::new("t", &b"\0\0\0\0\x01\x02\x04data"[..]);
        assert_eq!(replace_id(&mut record, Field::Value, new, old), None);
        replace_id(&mut record, Field::Value, old, new).unwrap();
        assert_eq!(record.value.as_deref(), Some(&b"\0\0\0\0\x02\x02\x04data"[..]));

        let mut record = Record::new("t", "data");
        let value = Some(Bytes::from_static(b"\0\0\0\0\x01"));
        record.headers.push(Header { key: "__value_schema_id".to_owned(), value });
        replace_id(&mut record, Field::Value, old, new).unwrap();
        assert_eq!(record.schema_header(Field::Value), Some(&b"\0\0\0\0\x02"[..]));
        assert_eq!(record.value.as_deref(), Some(&b"data"[..]));
    }

    #[test]
    fn json_is_compared_by_its_data() {
        assert!(is_same_json(r#"{"a":12.00,"b":[1]}"#, r#"{ "b": [1], "a": 12 }"#));
        assert!(!is_same_json("[9007199254740993]", "[9007199254740992]"));
        assert!(!is_same_json(r#"{"a":1}"#, r#"{"a":1,"b":2}"#));
    }
}
