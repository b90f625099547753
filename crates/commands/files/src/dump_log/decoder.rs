//! Decodes the keys and values of records, and formats them for the output.

use anyhow::{Context, Result, bail};
use inspection::coordinator_log::CoordinatorLog;
use protocol::generated::metadata::MetadataRecord;
use protocol::json::{Json, ToJson};
use protocol::wire::DecodeError;
use terminal::json_line::Object;

use super::{coordinator, remote_log, text};

/// The format in which records are decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decoder {
    /// Records of any topic.
    Classes { key: Class, value: Class },
    /// Records of `__consumer_offsets`.
    Offsets,
    /// Records of `__transaction_state`.
    TransactionLog,
    /// Records of `__share_group_state`.
    ShareGroupState,
    /// Records of `__cluster_metadata`.
    ClusterMetadata,
    /// Records of `__remote_log_metadata`.
    RemoteLogMetadata,
}

/// One of Kafka's decoder classes for keys and values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    String,
    Integer,
    Long,
    /// Raw bytes. Kafka prints the identity of the Java array, and Klamm prints hexadecimal digits.
    Bytes,
}

/// The parts of a record that a decoder reads.
#[derive(Debug, Clone, Copy)]
pub(super) struct RecordBytes<'b> {
    pub(super) offset: i64,
    pub(super) key: Option<&'b [u8]>,
    pub(super) value: Option<&'b [u8]>,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Decoded<'b> {
    pub(super) key: Option<Content<'b>>,
    pub(super) value: Option<Content<'b>>,
}

/// A decoded key or value.
#[derive(Debug, PartialEq)]
pub(super) enum Content<'b> {
    /// Bytes that are printed as text, as far as they are valid UTF-8.
    Bytes(&'b [u8]),
    /// A JSON value. Null stands for a tombstone.
    Json(Json),
    /// A label (`type` or `version`), the number that has this label, and the message's fields.
    Numbered(&'static str, i16, Json),
}

impl Content<'_> {
    /// Formats the content as Kafka's tool does.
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

    /// Adds the content to a JSON object as the field `name`.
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
    /// Decodes a record. Most malformed records yield a text about the problem instead of an error.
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
    /// Finds the class with this fully qualified Java name.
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

/// Returns the key of a record, or fails if the record has no key.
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
