//! Turns lines into the records for one topic.

use std::collections::BTreeSet;

use client::{Bytes, Record};
use serde_json::Value;

use super::LineError::{self, Fatal, Invalid};
use super::members::Members;
use super::{Placement, State};
use crate::{Content, Field, RegistryError, Stated, Subject, Subjects};

/// The way in which a reader treats schemas.
#[derive(Debug)]
pub enum Schemas {
    /// The cluster has no known registry.
    Unknown,
    /// The user has asked to write the bytes as they are. A registry then serves only to encode
    /// the lines that have no bytes.
    Ignored(Option<Subjects>),
    /// The records must have the schemas of the topic's subjects for keys and for values.
    Checked(Subjects, [Subject; 2]),
}

/// The content of a line.
#[derive(Debug, PartialEq, Eq)]
pub enum Line {
    Record(Record),
    /// A transaction marker, or a record of an aborted transaction.
    Uncommitted,
    /// A record of a transaction that was open during the export, or a later record of the same
    /// partition. Writing the later records would write only the end of that transaction.
    Undecided,
}

/// Reads the lines of one input, in order.
#[derive(Debug)]
pub struct Reader {
    /// A record with the topic, and with the defaults for the key, the headers and the partition.
    pub template: Record,
    /// Whether JSON that a person has written is encoded with the topic's latest schema.
    pub encodes_text: bool,
    pub placement: Placement,
    partition_count: usize,
    schemas: Schemas,
    undecided_partitions: BTreeSet<Option<i32>>,
}

impl Schemas {
    /// Reads the subjects of a topic. Only an input of JSON lines needs their earlier versions.
    pub async fn checked(
        subjects: Subjects,
        topic: &str,
        with_earlier: bool,
    ) -> Result<Self, RegistryError> {
        let of_keys = subjects.subject(topic, Field::Key, with_earlier).await?;
        let of_values = subjects.subject(topic, Field::Value, with_earlier).await?;
        Ok(Self::Checked(subjects, [of_keys, of_values]))
    }

    /// Returns the registry and the field's subject, if that subject exists.
    fn required(&self, field: Field) -> Option<(&Subjects, &Subject)> {
        let Self::Checked(subjects, [of_keys, of_values]) = self else { return None };
        Some((subjects, field.choose(of_keys, of_values))).filter(|(_, subject)| subject.exists())
    }
}

impl Reader {
    pub fn new(topic: &str, partition_count: usize, schemas: Schemas) -> Self {
        Self {
            template: Record { value: None, ..Record::new(topic, "") },
            encodes_text: false,
            placement: Placement::default(),
            partition_count,
            schemas,
            undecided_partitions: BTreeSet::new(),
        }
    }

    /// Reads a line of JSON. The caller must pass a record to [`Self::admit`] before writing it.
    pub fn read(&mut self, line: &[u8]) -> Result<Line, LineError> {
        let members = Members::parse(line)?;
        // A forgotten value must not delete its key from a compacted topic.
        if !members.has("value") && members.json("valueBase64").is_none_or(|json| json == "null") {
            return Err(Invalid("it has no \"value\"; write null for a tombstone".to_owned()));
        }
        let partition = members.get("partition", "a number")?;
        let state = members.get("state", "a state of the console's export")?;
        self.undecided_partitions.extend((state == Some(State::Pending)).then_some(partition));
        match state {
            Some(state) if state.is_control() || state == State::Aborted => {
                return Ok(Line::Uncommitted);
            }
            _ if self.undecided_partitions.contains(&partition) => return Ok(Line::Undecided),
            _ => {}
        }
        let mut record = self.template.clone();
        let source = (partition, members.get("partitionCount", "a number")?);
        let kept = self.placement.partition(source, self.partition_count)?;
        (record.partition, record.timestamp) = (kept.or(record.partition), members.timestamp()?);
        record.headers.extend(members.headers()?);
        for field in Field::ALL {
            let names = field.choose(["key", "keyBase64"], ["value", "valueBase64"]);
            if names.iter().any(|name| members.has(name)) {
                self.set(field, &members, &mut record)?;
            }
        }
        Ok(Line::Record(record))
    }

    /// Encodes a key or a value that was typed as text. With a schema, the text is JSON or a bare
    /// string.
    pub fn text(&self, field: Field, text: Bytes) -> Result<Bytes, LineError> {
        let Some((subjects, subject)) = self.schemas.required(field) else { return Ok(text) };
        let text =
            str::from_utf8(&text).map_err(|_| Invalid(format!("the {field} is not UTF-8")))?;
        let looks_like_json = text.trim_start().starts_with(['{', '[', '"']);
        match subjects.encode_latest(subject, field, text) {
            Err(refusal @ Invalid(_)) if !looks_like_json => subjects
                .encode_latest(subject, field, &Value::from(text).to_string())
                .or(Err(refusal)),
            encoded => encoded,
        }
    }

    /// Checks that the topic has the record's partition, and that its consumers can read the
    /// record.
    pub fn admit(&self, record: &Record) -> Result<(), LineError> {
        let (topic, count) = (&record.topic, self.partition_count);
        let is_missing = |index: &i32| !usize::try_from(*index).is_ok_and(|index| index < count);
        // The producer would wait a minute for a partition that does not exist.
        if let Some(index) = record.partition.filter(is_missing) {
            let last = count.saturating_sub(1);
            return Err(Invalid(format!("{topic} has no partition {index}; its last is {last}")));
        }
        Field::ALL.into_iter().try_for_each(|field| {
            self.schemas.required(field).map_or(Ok(()), |(_, subject)| subject.admit(record, field))
        })
    }

    fn set(
        &self,
        field: Field,
        members: &Members<'_>,
        record: &mut Record,
    ) -> Result<(), LineError> {
        let [name, id_name, hash_name] = field.choose(
            ["key", "keySchemaId", "keySchemaHash"],
            ["value", "valueSchemaId", "valueSchemaHash"],
        );
        let (json, bytes) = (members.json(name), members.base64(field)?);
        if let Some(id) = members.get(id_name, "a schema id")? {
            let hash = members.get(hash_name, "text")?;
            let is_copy = members.has("offset");
            return self.copy(Stated { field, id, hash, json, bytes, is_copy }, record);
        }
        let is_typed = |json: &&str| {
            let is_exact = members.is_exact_copy() && json.starts_with('"');
            self.encodes_text && !members.has(id_name) && bytes.is_none() && !is_exact
        };
        let required = self.schemas.required(field);
        let typed = json.filter(|json| *json != "null").filter(is_typed);
        *field.choose(&mut record.key, &mut record.value) = match required.zip(typed) {
            Some(((subjects, subject), json)) => {
                Some(subjects.encode_latest(subject, field, json)?)
            }
            None => members.plain(field)?,
        };
        let Schemas::Checked(subjects, _) = &self.schemas else { return Ok(()) };
        if !members.has(id_name) || record.field(field).is_none() {
            return Ok(());
        }
        // The writer of this line found no schema, so an id in the bytes may be that of any
        // registry, even if this registry happens to have the same id.
        let refusal = match required {
            Some(_) => LineError::unexpected("no schema in this line", &record.topic, field),
            None if subjects.decode(&record.topic, record, field)?.is_some() => Invalid(format!(
                "the {field} starts with a schema id, but the line does not say of which schema"
            )),
            None => return Ok(()),
        };
        Err(Invalid(format!(
            "{refusal}. If the source was read without its registry, read it again with the \
             registry. To write these bytes anyway, produce only such lines with --raw"
        )))
    }

    fn copy(&self, stated: Stated<'_>, record: &mut Record) -> Result<(), LineError> {
        let field = stated.field;
        match (&self.schemas, &stated.bytes) {
            (Schemas::Checked(subjects, [of_keys, of_values]), _) => {
                subjects.copy(field.choose(of_keys, of_values), stated, record)
            }
            (Schemas::Ignored(_), Some(_)) => {
                *field.choose(&mut record.key, &mut record.value) = stated.bytes;
                Ok(())
            }
            (Schemas::Ignored(Some(subjects)), None) => {
                subjects.copy(&Subject::default(), stated, record)
            }
            (Schemas::Ignored(None) | Schemas::Unknown, _) => Err(Fatal(format!(
                "the {field} has a schema, so writing it needs the registry of this cluster \
                 (--schema-registry)"
            ))),
        }
    }
}
