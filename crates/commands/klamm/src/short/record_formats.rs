//! Records as the lines that `klamm consume` prints and `klamm produce` reads.
//!
//! In JSON, a key or a value has up to three fields:
//!
//! | field | content |
//! |---|---|
//! | `value` | the decoded data if there is a schema, and otherwise the text |
//! | `valueSchemaId` | the schema's id, or null for data without a schema |
//! | `valueBase64` | the bytes, wherever the other two fields would not give them back |
//!
//! Invariant: reading the JSON of a record gives its key, value and headers byte for byte.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::Write;

use anyhow::Result;
use base64::prelude::{BASE64_STANDARD, Engine};
use client::{Bytes, ConsumerRecord, Header, Record};
use commands_kafka::schemas::{Decoded, Field, Subjects};
use java::calendar::{Moment, moment_ms};
use serde_json::Value;
use serde_json::value::RawValue;
use target::Target;
use terminal::arguments::{OptionSpec, Values};
use terminal::json_line::{Object, array};
use terminal::words::{controls_terminal, printable};

use super::suggestion;

pub(super) const RAW: OptionSpec =
    OptionSpec::flag("raw", "Do not use the schema registry: keys and values are plain bytes.");

pub(super) const FIELDS: [Field; 2] = [Field::Key, Field::Value];
/// The fields of a line in JSON.
const NAMES: [&str; 11] = [
    "topic",
    "partition",
    "offset",
    "timestamp",
    "headers",
    "key",
    "keySchemaId",
    "keyBase64",
    "value",
    "valueSchemaId",
    "valueBase64",
];

/// The fields of an object as unparsed JSON, so that a decimal keeps all its digits.
type Members<'a> = BTreeMap<String, &'a RawValue>;

/// The inner error affects one line. The outer error is a registry failure, and ends the command.
type Read<T> = Result<Result<T, String>>;

/// The registry of the cluster, unless `--raw` is given.
pub(super) fn subjects(target: &Target, values: &Values) -> Result<Option<Subjects>> {
    target.registry_settings().filter(|_| !values.has(RAW.long)).map(Subjects::new).transpose()
}

pub(super) fn is_json(values: &Values) -> Result<bool> {
    match values.last("format") {
        None | Some("text") => Ok(false),
        Some("json") => Ok(true),
        Some(other) => anyhow::bail!("--format takes text or json, not `{other}`"),
    }
}

pub(super) struct Printer {
    pub(super) subjects: Option<Subjects>,
    pub(super) is_json: bool,
    pub(super) is_verbose: bool,
    pub(super) is_terminal: bool,
    /// Whether the warning about values that are not decoded has been printed, or is not wanted.
    pub(super) has_explained_schemas: Cell<bool>,
}

impl Printer {
    /// Appends the line of a record.
    pub(super) fn print(&self, record: &ConsumerRecord, line: &mut Vec<u8>) -> Result<()> {
        if self.is_json {
            // JSON leaves some control characters unescaped. They occur only in strings, so
            // escaping is safe.
            for letter in self.object(record)?.finish().chars() {
                match controls_terminal(letter) {
                    true => write!(line, "\\u{:04x}", u32::from(letter))?,
                    false => line.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes()),
                }
            }
        } else {
            if self.is_verbose {
                let ConsumerRecord { topic, partition, offset, timestamp, .. } = record;
                write!(line, "{topic}-{partition}@{offset}\t{}Z\t", Moment::at(*timestamp))?;
                for Header { key, value } in &record.headers {
                    let value = value.as_deref().unwrap_or(b"null");
                    self.append(&[key.as_bytes(), b"=", value].concat(), line);
                    line.push(b'\t');
                }
                self.print_field(record, Field::Key, line)?;
                line.push(b'\t');
            }
            self.print_field(record, Field::Value, line)?;
        }
        line.push(b'\n');
        Ok(())
    }

    fn print_field(&self, record: &ConsumerRecord, field: Field, line: &mut Vec<u8>) -> Result<()> {
        match self.decode(record, field)? {
            Some(decoded) => self.append(decoded.json.as_bytes(), line),
            None => self.append(field.of(record).unwrap_or(b"null"), line),
        }
        Ok(())
    }

    fn append(&self, bytes: &[u8], line: &mut Vec<u8>) {
        match self.is_terminal {
            true => line.extend_from_slice(printable(bytes).as_bytes()),
            false => line.extend_from_slice(bytes),
        }
    }

    fn decode(&self, record: &ConsumerRecord, field: Field) -> Result<Option<Decoded>> {
        let decoded = self.subjects.as_ref().map_or(Ok(None), |it| it.decode(record, field))?;
        // A value that has a schema starts with a zero byte and a plausible schema id.
        if let (None, Field::Value, Some([0, 0, a, b, c, ..])) = (&decoded, field, field.of(record))
            && [a, b, c] != [&0; 3]
            && !self.has_explained_schemas.replace(true)
        {
            let advice = match self.subjects {
                Some(_) => "the registry has no schema that decodes them",
                None => "pass --schema-registry",
            };
            terminal::warn(format_args!("some values seem to have a schema; {advice}"));
        }
        Ok(decoded)
    }

    fn object(&self, record: &ConsumerRecord) -> Result<Object> {
        let headers = record.headers.iter().map(|Header { key, value }| {
            Object::new().with("key", key.as_str()).with_bytes("value", value.as_deref()).finish()
        });
        let mut object = Object::new()
            .with("topic", &*record.topic)
            .with("partition", record.partition)
            .with("offset", record.offset)
            .with("timestamp", record.timestamp)
            .with_json("headers", &array(headers));
        for field in FIELDS {
            let (name, bytes) = (field.name(), field.of(record));
            let id_name = format!("{name}SchemaId");
            let Some(Decoded { json, schema_id }) = self.decode(record, field)? else {
                object = object.with_bytes(name, bytes).with(&id_name, Value::Null);
                continue;
            };
            let number = schema_id.as_u64().and_then(|id| u32::try_from(id).ok());
            let encoder = self.subjects.as_ref().zip(number);
            let again = encoder.map(|(subjects, id)| subjects.encode(id, &json)).transpose()?;
            object = object.with_json(name, &json).with(&id_name, schema_id);
            if again.and_then(Result::ok).as_deref() != bytes {
                let encoded = bytes.map(|bytes| BASE64_STANDARD.encode(bytes));
                object = object.with(&format!("{name}Base64"), encoded);
            }
        }
        Ok(object)
    }
}

pub(super) struct Reader {
    pub(super) subjects: Option<Subjects>,
    /// The schema ids of the topic's subjects for keys and for values, with the latest first.
    pub(super) schema_ids: [Vec<u32>; 2],
    /// A record with the topic, and with the key, headers and partition of the options.
    pub(super) template: Record,
    pub(super) is_json: bool,
    pub(super) keeps_partitions: bool,
}

impl Reader {
    pub(super) fn read(&self, line: Vec<u8>) -> Read<Record> {
        let mut record = self.template.clone();
        if !self.is_json {
            return Ok(self.text(Field::Value, line.into())?.map(|value| {
                record.value = Some(value);
                record
            }));
        }
        let members = match self.members(&line, &mut record) {
            Ok(members) => members,
            Err(reason) => return Ok(Err(reason)),
        };
        for (field, slot) in FIELDS.into_iter().zip([&mut record.key, &mut record.value]) {
            if members.keys().any(|name| name.starts_with(field.name())) {
                match self.field(field, &members)? {
                    Ok(bytes) => *slot = bytes,
                    Err(reason) => return Ok(Err(reason)),
                }
            }
        }
        Ok(Ok(record))
    }

    /// Encodes a key or value that was typed as text. With a schema, the text is JSON or a bare
    /// string.
    pub(super) fn text(&self, field: Field, text: Bytes) -> Read<Bytes> {
        let Some(&id) = self.ids_of(field).first() else { return Ok(Ok(text)) };
        let Ok(text) = str::from_utf8(&text) else {
            return Ok(Err(format!("the {} is not UTF-8", field.name())));
        };
        let as_json = self.with_schema(field, id, text)?;
        let looks_like_json = text.trim_start().starts_with(['{', '[', '"']);
        Ok(match as_json {
            Err(_) if !looks_like_json => {
                self.with_schema(field, id, &Value::from(text).to_string())?.or(as_json)
            }
            encoded => encoded,
        })
    }

    /// Parses a line of JSON, and sets the fields of the record other than its key and its value.
    fn members<'a>(&self, line: &'a [u8], record: &mut Record) -> Result<Members<'a>, String> {
        let members: Members<'_> = serde_json::from_slice(line)
            .map_err(|error| format!("it is not a JSON object (column {})", error.column()))?;
        if let Some(name) = members.keys().find(|name| !NAMES.contains(&name.as_str())) {
            let hint = suggestion(name, NAMES.into_iter());
            let hint = hint.unwrap_or_else(|| "; the record's data belongs into \"value\"".into());
            return Err(format!("it has the unknown field {}{hint}", printable(name.as_bytes())));
        }
        // A forgotten value must not delete its key from a compacted topic.
        if !members.contains_key("value") && !members.contains_key("valueBase64") {
            return Err("it has no value; write \"value\":null for a tombstone".to_owned());
        }
        record.timestamp = timestamp(&members)?;
        // A line with an offset was copied from a topic that may have another number of partitions,
        // so by default the key decides the partition.
        if self.keeps_partitions || !members.contains_key("offset") {
            record.partition = number(&members, "partition")?.or(record.partition);
        }
        let headers = members.get("headers").map_or(Ok(None), |it| serde_json::from_str(it.get()));
        let invalid = || "headers must be an array of objects with a key and a value".to_owned();
        let headers: Option<Vec<Members<'_>>> = headers.map_err(|_| invalid())?;
        for header in headers.unwrap_or_default() {
            let key = header.get("key").and_then(|key| serde_json::from_str(key.get()).ok());
            let value = match base64(&header, "valueBase64")? {
                None => header.get("value").map_or(Ok(None), |json| plain(json))?,
                bytes => bytes,
            };
            record.headers.push(Header { key: key.ok_or_else(invalid)?, value });
        }
        Ok(members)
    }

    fn field(&self, field: Field, members: &Members<'_>) -> Read<Option<Bytes>> {
        let name = field.name();
        let (id_name, ids) = (format!("{name}SchemaId"), self.ids_of(field));
        let json = members.get(name).copied().unwrap_or(RawValue::NULL);
        let bytes = base64(members, &format!("{name}Base64")).transpose();
        let has_data = bytes.is_some() || json.get() != "null";
        let id = match number(members, &id_name) {
            Ok(None) if !members.contains_key(&id_name) => {
                ids.first().copied().filter(|_| has_data)
            }
            // The id may come from another registry, in which it stands for another schema.
            Ok(id) if has_data && !ids.is_empty() && !id.is_some_and(|id| ids.contains(&id)) => {
                let own =
                    id.map_or_else(|| "no schema".to_owned(), |id| format!("the schema {id}"));
                return Ok(Err(format!(
                    "the {name} has {own}, but the topic's consumers expect a version of \
                     {}-{name}. To copy the bytes anyway, pass --raw to consume and to produce",
                    self.template.topic
                )));
            }
            Ok(id) => id,
            // Raw bytes need no id, and the field may hold a GUID from the record's header instead.
            Err(_) if bytes.is_some() => None,
            Err(reason) => return Ok(Err(reason)),
        };
        Ok(match (bytes, id) {
            (Some(bytes), _) => bytes.map(Some),
            (None, Some(id)) => self.with_schema(field, id, json.get())?.map(Some),
            (None, None) => plain(json),
        })
    }

    fn ids_of(&self, field: Field) -> &[u32] {
        &self.schema_ids[usize::from(field == Field::Value)]
    }

    fn with_schema(&self, field: Field, id: u32, json: &str) -> Read<Bytes> {
        let name = field.name();
        let Some(subjects) = &self.subjects else {
            return Ok(Err(format!("{name}SchemaId needs --schema-registry")));
        };
        // The error already names the input line, so a line number within the value would confuse.
        let refusal =
            |it: String| format!("the schema refuses the {name}: {it}").replace("line 1, ", "");
        Ok(subjects.encode(id, json)?.map(Bytes::from).map_err(refusal))
    }
}

/// The bytes of a string, or the JSON of any other value. Null has no bytes.
fn plain(json: &RawValue) -> Result<Option<Bytes>, String> {
    match serde_json::from_str::<Option<String>>(json.get()) {
        Ok(text) => Ok(text.map(Bytes::from)),
        // JSON allows an escape such as `\ud83d` alone, but UTF-8 has no bytes for that escape.
        Err(_) if json.get().starts_with('"') => {
            Err("a string has an unpaired surrogate, which UTF-8 cannot encode".to_owned())
        }
        Err(_) => Ok(Some(json.get().to_owned().into())),
    }
}

fn base64(members: &Members<'_>, name: &str) -> Result<Option<Bytes>, String> {
    let decode = |text: Bytes| BASE64_STANDARD.decode(text).map(Bytes::from);
    let bytes = members.get(name).map_or(Ok(None), |json| plain(json))?.map(decode);
    bytes.transpose().map_err(|_| format!("{name} is not base64"))
}

/// Parses milliseconds, or a date with a time. Records of the oldest format have -1 for no
/// timestamp.
fn timestamp(members: &Members<'_>) -> Result<Option<i64>, String> {
    let text = members.get("timestamp").and_then(|it| serde_json::from_str::<&str>(it.get()).ok());
    match text
        .and_then(moment_ms)
        .map_or_else(|| number(members, "timestamp"), |it| Ok(Some(it)))?
    {
        Some(..-1) => Err("the timestamp is before 1970".to_owned()),
        timestamp => Ok(timestamp.filter(|timestamp| *timestamp >= 0)),
    }
}

fn number<T: std::str::FromStr>(members: &Members<'_>, name: &str) -> Result<Option<T>, String> {
    let text = members.get(name).map(|json| json.get()).filter(|text| *text != "null");
    text.map(str::parse).transpose().map_err(|_| format!("{name} is not a valid number"))
}
