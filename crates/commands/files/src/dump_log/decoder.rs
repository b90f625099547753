//! Kinds of keys and values of records, and their form in print.

use anyhow::{Context, Result, bail};
use inspection::coordinator_log::CoordinatorLog;
use protocol::generated::metadata::MetadataRecord;
use protocol::json::{Json, ToJson};
use protocol::wire::DecodeError;
use terminal::json_line::Object;

use super::{coordinator, remote_log, text};

/// Kinds of records, each with its own format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decoder {
    /// Those of any topic.
    Classes { key: Class, value: Class },
    /// Those of `__consumer_offsets`.
    Offsets,
    /// Those of `__transaction_state`.
    TransactionLog,
    /// Those of `__share_group_state`.
    ShareGroupState,
    /// Those of `__cluster_metadata`.
    ClusterMetadata,
    /// Those of `__remote_log_metadata`.
    RemoteLogMetadata,
}

/// A class of Kafka that reads a key or a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    String,
    Integer,
    Long,
    /// Bytes, for which Kafka prints where they are in memory; here they are in hexadecimal.
    Bytes,
}

/// A record as far as decoders look at it.
#[derive(Debug, Clone, Copy)]
pub(super) struct RecordBytes<'b> {
    pub(super) offset: i64,
    pub(super) key: Option<&'b [u8]>,
    pub(super) value: Option<&'b [u8]>,
}

/// Key and value of a record to print.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Decoded<'b> {
    pub(super) key: Option<Content<'b>>,
    pub(super) value: Option<Content<'b>>,
}

/// A key or a value as it was read.
#[derive(Debug, PartialEq)]
pub(super) enum Content<'b> {
    /// Text, as far as it is that.
    Bytes(&'b [u8]),
    /// Null deletes what the key names.
    Json(Json),
    /// Its fields, and before them the number of its type or version under this name.
    Numbered(&'static str, i16, Json),
}

impl Content<'_> {
    /// As Kafka's tool has it.
    pub(super) fn text(&self) -> String {
        match self {
            Self::Bytes(bytes) => text::of_bytes(bytes),
            Self::Json(Json::Null) => "<DELETE>".to_owned(),
            Self::Json(Json::Text(text)) => text.clone(),
            Self::Json(json) => json.to_string(),
            Self::Numbered(name, number, data) => {
                format!(r#"{{"{name}":"{number}","data":{data}}}"#)
            }
        }
    }

    /// Adds it to an object.
    pub(super) fn add_to(&self, object: Object, name: &str) -> Object {
        match self {
            Self::Bytes(bytes) => object.with_bytes(name, Some(bytes)),
            Self::Json(json) => object.with_json(name, &json.to_string()),
            Self::Numbered(of, number, data) => {
                let content = Object::new().with(of, *number);
                let content = content.with_json("data", &data.to_string());
                object.with_json(name, &content.finish())
            }
        }
    }
}

impl Decoder {
    /// Reads a record. One that is not what it should be says so itself, mostly.
    pub(super) fn decode<'b>(self, record: &RecordBytes<'b>) -> Result<Decoded<'b>> {
        match self {
            Self::Classes { key, value } => Ok(Decoded {
                key: record.key.map(|bytes| key.read(bytes)).transpose()?,
                value: record.value.map(|bytes| value.read(bytes)).transpose()?,
            }),
            Self::Offsets => coordinator::decode(CoordinatorLog::Group, record),
            Self::TransactionLog => coordinator::decode(CoordinatorLog::Transaction, record),
            Self::ShareGroupState => coordinator::decode(CoordinatorLog::Share, record),
            Self::ClusterMetadata => {
                Ok(Decoded { key: None, value: Some(Content::Json(cluster_metadata(record))) })
            }
            Self::RemoteLogMetadata => Ok(Decoded {
                key: None,
                value: Some(Content::Json(Json::Text(remote_log::describe(record)))),
            }),
        }
    }
}

fn cluster_metadata(record: &RecordBytes<'_>) -> Json {
    let decoded = MetadataRecord::decode_frame(record.value.unwrap_or_default());
    let named = decoded.and_then(|(content, version)| match content.type_name() {
        Some(name) => Ok((name, content, version)),
        None => {
            Err(DecodeError::UnknownType { what: "metadata record", id: i64::from(content.id()) })
        }
    });
    match named {
        Ok((name, content, version)) => Json::Object(vec![
            ("type", Json::Text(name.to_owned())),
            ("version", Json::Integer(version.into())),
            ("data", content.to_json(version)),
        ]),
        Err(error) => Json::Text(format!("Error at {}, skipping. {error}", record.offset)),
    }
}

impl Class {
    /// The class of this full name.
    pub(super) fn of_name(name: &str) -> Option<Self> {
        Some(match name.strip_prefix("org.apache.kafka.tools.api.")? {
            "StringDecoder" => Self::String,
            "IntegerDecoder" => Self::Integer,
            "LongDecoder" => Self::Long,
            "DefaultDecoder" => Self::Bytes,
            _ => return None,
        })
    }

    fn read(self, bytes: &[u8]) -> Result<Content<'_>> {
        let few = || format!("decode number: there are {} bytes", bytes.len());
        Ok(Content::Json(match self {
            Self::String => return Ok(Content::Bytes(bytes)),
            Self::Integer => {
                let number = bytes.first_chunk().with_context(few)?;
                Json::Integer(i32::from_be_bytes(*number).into())
            }
            Self::Long => {
                let number = bytes.first_chunk().with_context(few)?;
                Json::Integer(i64::from_be_bytes(*number))
            }
            Self::Bytes => Json::Text(format!("0x{}", hex::encode(bytes))),
        }))
    }
}

/// A record that has to have a key.
pub(super) fn key_of<'b>(record: &RecordBytes<'b>) -> Result<&'b [u8]> {
    let Some(key) = record.key else {
        bail!("decode record at offset {}: it has no key", record.offset);
    };
    Ok(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_numbers_in_json_only() {
        let check = |content: Content<'_>, text: &str, json: &str| {
            assert_eq!(content.text(), text);
            let object = content.add_to(Object::new(), "key").finish();
            assert_eq!(object, format!("{{{json}}}"));
        };
        let data = Json::Object(vec![("group", Json::Text("g".to_owned()))]);
        check(
            Content::Numbered("type", 2, data),
            r#"{"type":"2","data":{"group":"g"}}"#,
            r#""key":{"type":2,"data":{"group":"g"}}"#,
        );
        check(Content::Json(Json::Null), "<DELETE>", r#""key":null"#);
        check(Content::Json(Json::Integer(7)), "7", r#""key":7"#);
        check(Content::Bytes(b"\xff"), "\u{fffd}", r#""keyBase64":"/w==""#);
    }
}
