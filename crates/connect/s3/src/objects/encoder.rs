//! The formats: one JSON value per line, or byte arrays with a separator.

use connect_api::data::{SchemaAndValue, Value};
use connect_api::{Error, Header, Parts, Record, Result};
use connect_plugins::JsonConverter;

use super::body::BodyConfig;

pub(crate) struct Encoder {
    pub(crate) outputs: Vec<Output>,
    pub(crate) tombstones: Tombstones,
    pub(crate) json: JsonConverter,
    /// Follows each byte array.
    pub(crate) separator: String,
    pub(crate) body: BodyConfig,
}

/// A part of the records that has objects of its own.
pub(crate) struct Output {
    pub(crate) part: RecordPart,
    pub(crate) encoding: Encoding,
    /// The end of the objects' names, such as `.keys.json.gz`.
    pub(crate) suffix: String,
    /// The bytes for the latest record.
    pub(crate) encoded: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordPart {
    Value,
    Key,
    Headers,
}

#[derive(Clone, Copy)]
pub(crate) enum Encoding {
    Json,
    Bytes,
}

/// `behavior.on.null.values`
#[derive(Clone, Copy)]
pub(crate) enum Tombstones {
    Fail,
    Ignore,
    Write,
}

impl Encoder {
    /// Sets [`Output::encoded`] of all outputs. Returns false if the record is ignored.
    pub(super) fn encode(&mut self, record: &Record) -> Result<bool> {
        match (&record.value.value, self.tombstones) {
            (Value::Null, Tombstones::Ignore) => return Ok(false),
            (Value::Null, Tombstones::Fail) => {
                return Err(Error::data("the value is null, and behavior.on.null.values is fail"));
            }
            _ => {}
        }
        for Output { part, encoding, encoded, .. } in &mut self.outputs {
            encoded.clear();
            let data = if *part == RecordPart::Key { &record.key } else { &record.value };
            match (*encoding, *part) {
                (Encoding::Json, RecordPart::Headers) => {
                    write_headers(&mut self.json, &record.headers, encoded)?
                }
                (Encoding::Json, _) => write_json(&mut self.json, data, encoded)?,
                (Encoding::Bytes, _) => encoded.extend_from_slice(raw_bytes(&data.value)?),
            }
            match encoding {
                Encoding::Json => encoded.push(b'\n'),
                Encoding::Bytes => encoded.extend_from_slice(self.separator.as_bytes()),
            }
        }
        Ok(true)
    }

    pub(super) fn inspects(&self) -> Parts {
        self.outputs.iter().fold(Parts::NONE, |parts, output| match output.part {
            RecordPart::Value => parts | Parts::VALUE,
            RecordPart::Key => parts | Parts::KEY,
            RecordPart::Headers => parts | Parts::HEADERS,
        })
    }
}

fn write_headers(json: &mut JsonConverter, headers: &[Header], out: &mut Vec<u8>) -> Result<()> {
    out.push(b'[');
    for (index, header) in headers.iter().enumerate() {
        out.extend((index > 0).then_some(b','));
        out.extend_from_slice(br#"{"key":"#);
        write_json(json, &SchemaAndValue::schemaless(header.key.clone()), out)?;
        out.extend_from_slice(br#","value":"#);
        write_json(json, &header.value, out)?;
        out.push(b'}');
    }
    out.push(b']');
    Ok(())
}

fn write_json(json: &mut JsonConverter, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<()> {
    if data.value.is_null() {
        out.extend_from_slice(b"null");
        return Ok(());
    }
    json.write(data, out)
}

fn raw_bytes(value: &Value) -> Result<&[u8]> {
    match value {
        Value::Bytes(bytes) => Ok(bytes),
        Value::String(text) => Ok(text.as_bytes()),
        Value::Null => Ok(&[]),
        _ => Err(Error::data("ByteArrayFormat needs ByteArrayConverter or StringConverter")),
    }
}
