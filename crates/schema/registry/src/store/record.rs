//! The records of the `_schemas` topic.
//!
//! Invariant: keys equal those of Confluent's registry byte for byte, or compaction would keep a
//! stale record beside its replacement. Our own state is in `NOOP` records, which others skip.

use std::sync::{Arc, OnceLock};

use serde_json::{Value, json};

use super::schema::{Content, Object, StoredSchema, digest_of, integer};
use super::subject::{Context, DEFAULT_CONTEXT, Subject};
use super::{Claim, Mode, Version};

/// The subjects in the keys of our `NOOP` records.
const WRITER: &str = "__klamm_writer";
const HIGHEST_ID: &str = "__klamm_highest_id";
/// The format of their values.
const OWN_VERSION: i64 = 1;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Schema(Subject, i32),
    Config(Subject),
    Mode(Subject),
    Context(Context),
    DeleteSubject(Subject),
    ClearSubject(Subject),
    HighestId(Context),
    Writer,
    /// Also stands for an unknown type.
    Noop,
}

/// The value of a record that is not a tombstone.
#[derive(Debug, Clone)]
pub(crate) enum Entry {
    Version(Version),
    Config(Object),
    Mode(Mode),
    Claim(Claim),
    /// The highest id, or the last version that a deletion of a subject covers.
    Number(i32),
    /// The key says everything.
    Marker,
}

/// A record, which is a tombstone without an entry.
pub(crate) type Change = (Key, Option<Entry>);

impl Key {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, String> {
        let key: Value =
            serde_json::from_slice(bytes).map_err(|it| format!("invalid key: {it}"))?;
        let subject = Subject::parse(key["subject"].as_str().unwrap_or_default(), DEFAULT_CONTEXT);
        Ok(match key["keytype"].as_str().ok_or("the key has no keytype")? {
            "SCHEMA" if !key["subject"].is_string() => return Err("the key has no subject".into()),
            "SCHEMA" => {
                Self::Schema(subject, integer(&key["version"]).ok_or("the key has no version")?)
            }
            "CONFIG" => Self::Config(subject),
            "MODE" => Self::Mode(subject),
            "CONTEXT" => key["context"].as_str().map_or(Self::Noop, |it| Self::Context(it.into())),
            "DELETE_SUBJECT" => Self::DeleteSubject(subject),
            "CLEAR_SUBJECT" | "CLEAR_SUBJECTS" => Self::ClearSubject(subject),
            "NOOP" if *subject.name == *HIGHEST_ID => Self::HighestId(subject.context),
            "NOOP" if *subject.name == *WRITER => Self::Writer,
            _ => Self::Noop,
        })
    }

    pub(crate) fn encode(&self) -> String {
        let of_subject = |kind, subject: &Subject| {
            format!(r#"{{"keytype":"{kind}","subject":{},"magic":0}}"#, subject_value(subject))
        };
        let own = |context: &str, name| of_subject("NOOP", &Subject::parse(name, context));
        match self {
            Self::Schema(subject, version) => {
                let subject = Value::from(subject.to_string());
                format!(
                    r#"{{"keytype":"SCHEMA","subject":{subject},"version":{version},"magic":1}}"#
                )
            }
            Self::Config(subject) => of_subject("CONFIG", subject),
            Self::Mode(subject) => of_subject("MODE", subject),
            Self::Context(context) => {
                let context = Value::from(&**context);
                format!(
                    r#"{{"keytype":"CONTEXT","tenant":"default","context":{context},"magic":0}}"#
                )
            }
            Self::DeleteSubject(subject) => of_subject("DELETE_SUBJECT", subject),
            Self::ClearSubject(subject) => of_subject("CLEAR_SUBJECT", subject),
            Self::HighestId(context) => own(context, HIGHEST_ID),
            Self::Writer => own(DEFAULT_CONTEXT, WRITER),
            Self::Noop => r#"{"keytype":"NOOP","magic":0}"#.to_owned(),
        }
    }
}

impl Entry {
    /// A schema of a record that `is_own` has our canonical text.
    pub(crate) fn decode(key: &Key, bytes: &[u8], is_own: bool) -> Result<Self, String> {
        if matches!(key, Key::Noop | Key::Context(_) | Key::ClearSubject(_)) {
            return Ok(Self::Marker);
        }
        let mut value: Object =
            serde_json::from_slice(bytes).map_err(|it| format!("invalid value: {it}"))?;
        let number =
            |name| value.get(name).and_then(integer).ok_or(format!("the value has no {name}"));
        Ok(match key {
            Key::Schema(subject, _) => {
                Self::Version(decode_version(&subject.context, value, is_own)?)
            }
            Key::Config(_) => {
                value.retain(|name, value| name != "subject" && !value.is_null());
                Self::Config(value)
            }
            Key::Mode(_) => {
                let mode = value.get("mode").and_then(Value::as_str).and_then(Mode::from_name);
                // An unknown mode is unlikely to allow writes.
                Self::Mode(mode.unwrap_or(Mode::ReadOnly))
            }
            Key::HighestId(_) => Self::Number(number("id")?),
            Key::Writer => {
                Self::Claim(decode_claim(&value.into()).ok_or("the claim is incomplete")?)
            }
            _ => Self::Number(number("version")?),
        })
    }

    pub(crate) fn encode(&self, key: &Key) -> String {
        let mut value = match self {
            Self::Version(Version { id, schema, is_deleted, extras }) => {
                let mut value = extras.as_deref().cloned().unwrap_or_default();
                value.extend(schema.content.attributes());
                let mut value = Value::Object(value);
                (value["id"], value["guid"]) = (json!(id), json!(schema.guid));
                (value["schema"], value["deleted"]) =
                    (json!(schema.content.text), json!(is_deleted));
                value
            }
            Self::Config(config) => config.clone().into(),
            Self::Mode(mode) => json!({"mode": mode.name()}),
            Self::Claim(Claim { generation, nonce, url }) => {
                let version = OWN_VERSION;
                json!({"version": version, "generation": generation, "nonce": nonce, "url": url})
            }
            Self::Number(id) => json!({"version": OWN_VERSION, "id": id}),
            Self::Marker => json!({}),
        };
        match key {
            Key::Schema(subject, version) => {
                (value["subject"], value["version"]) = (json!(subject.to_string()), json!(version));
            }
            Key::Config(subject) | Key::Mode(subject) => value["subject"] = subject_value(subject),
            Key::Context(context) => value = json!({"tenant": "default", "context": **context}),
            _ => {}
        }
        value.to_string()
    }
}

/// Null for the default context.
fn subject_value(subject: &Subject) -> Value {
    Some(subject.to_string()).filter(|text| !text.is_empty()).into()
}

fn decode_version(context: &str, mut value: Object, is_own: bool) -> Result<Version, String> {
    let content = Content::take_from(&mut value)?;
    let [id, guid, deleted, ..] =
        ["id", "guid", "deleted", "subject", "version"].map(|it| value.remove(it));
    let id = id.as_ref().and_then(integer).ok_or("the value has no id")?;
    if content.text.is_empty() {
        return Err("the value has no schema".into());
    }
    // The targets of its references may come later in the topic, so its id stands for them.
    let targets =
        || if content.references.is_empty() { String::new() } else { format!("{context} {id}") };
    let derived_guid = || content.guid(&targets());
    let guid = guid.as_ref().and_then(Value::as_str).map_or_else(derived_guid, str::to_owned);
    let canonical_digest = if is_own { digest_of(&content.text).into() } else { OnceLock::new() };
    let foreign_digest = (!is_own).then(OnceLock::new);
    Ok(Version {
        id,
        schema: Arc::new(StoredSchema { content, guid, canonical_digest, foreign_digest }),
        is_deleted: deleted.is_some_and(|it| it == true),
        extras: (!value.is_empty()).then(|| Arc::new(value)),
    })
}

fn decode_claim(value: &Value) -> Option<Claim> {
    let text = |name: &str| Some(value[name].as_str()?.to_owned());
    let generation = value["generation"].as_u64()?.try_into().ok()?;
    Some(Claim { generation, nonce: text("nonce")?, url: text("url")? })
}
