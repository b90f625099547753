//! A schema as it is stored: its text, its references, and the metadata and rules that are part of
//! its identity.

use std::sync::OnceLock;

use aws_lc_rs::digest::{SHA256, digest};
use schema_formats::Format;
use serde_json::{Map, Value, json};

use super::Subject;

pub(crate) type Object = Map<String, Value>;
/// The first half of a SHA-256.
pub(crate) type Digest = [u8; 16];

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Content {
    pub(crate) format: Format,
    pub(crate) text: String,
    pub(crate) references: Vec<Reference>,
    pub(crate) metadata: Option<Value>,
    pub(crate) rule_set: Option<Value>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reference {
    pub(crate) name: String,
    /// As it was written: without a context, it is in that of the referring schema.
    pub(crate) subject: String,
    pub(crate) version: i32,
}

#[derive(Debug)]
pub(crate) struct StoredSchema {
    pub(crate) content: Content,
    pub(crate) guid: String,
    /// Of the canonical text. Another registry prints its own, which is parsed on first use.
    pub(crate) canonical_digest: OnceLock<Digest>,
    /// Present if the schema comes from another registry, which may have reordered it. It caches
    /// the digest by which a client's own text finds the schema.
    pub(crate) foreign_digest: Option<OnceLock<Option<Digest>>>,
}

impl Content {
    /// Reads the fields that a request and a record have in common.
    pub(crate) fn take_from(object: &mut Object) -> Result<Self, String> {
        let mut take = |name| object.remove(name).filter(|value| !value.is_null());
        let format = match take("schemaType") {
            None => Format::Avro,
            Some(name) if name == "" => Format::Avro,
            Some(name) => name
                .as_str()
                .and_then(Format::from_name)
                .ok_or_else(|| format!("schemaType must be AVRO, JSON or PROTOBUF, not {name}"))?,
        };
        let text = match take("schema") {
            None => String::new(),
            Some(Value::String(text)) => text,
            Some(_) => return Err("schema must be a string that contains the schema".into()),
        };
        let references = take("references").map_or(Some(Vec::new()), |list| {
            list.as_array()?.iter().map(Reference::read).collect()
        });
        let references =
            references.ok_or("each reference needs a name, a subject and a version")?;
        let (metadata, rule_set) = (take("metadata"), take("ruleSet"));
        if [&metadata, &rule_set].into_iter().flatten().any(|value| !value.is_object()) {
            return Err("metadata and ruleSet must be objects".into());
        }
        Ok(Self { format, text, references, metadata, rule_set })
    }

    /// The fields besides `schema`. As in Confluent's API, Avro has no `schemaType`.
    pub(crate) fn attributes(&self) -> Object {
        let references = self.references.iter();
        let references = references
            .map(|it| json!({"name": it.name, "subject": it.subject, "version": it.version}));
        let attributes = [
            ("schemaType", (self.format != Format::Avro).then(|| self.format.name().into())),
            ("references", (!self.references.is_empty()).then(|| references.collect())),
            ("metadata", self.metadata.clone()),
            ("ruleSet", self.rule_set.clone()),
        ];
        attributes.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }

    /// A property of its metadata.
    pub(crate) fn property(&self, name: &str) -> Option<&Value> {
        self.metadata.as_ref()?.get("properties")?.get(name)
    }

    /// A UUID that depends on the content, and on a text that identifies its references' targets.
    pub(crate) fn guid(&self, targets: &str) -> String {
        let attributes = Value::Object(self.attributes());
        let hex = format!(
            "{:032x}",
            u128::from_be_bytes(digest_of(&format!("{attributes}{targets}{}", self.text)))
        );
        [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
    }
}

impl Reference {
    fn read(value: &Value) -> Option<Self> {
        let text = |name: &str| Some(value[name].as_str()?.to_owned());
        Some(Self {
            name: text("name")?,
            subject: text("subject")?,
            version: integer(&value["version"])?,
        })
    }

    pub(crate) fn target(&self, context: &str) -> (Subject, i32) {
        (Subject::parse(&self.subject, context), self.version)
    }
}

pub(crate) fn digest_of(text: &str) -> Digest {
    *digest(&SHA256, text.as_bytes()).as_ref().first_chunk().expect("it has 32 bytes")
}

/// As in Jackson, a number may also be given as text.
pub(crate) fn integer(value: &Value) -> Option<i32> {
    value.as_i64().or_else(|| value.as_str()?.parse().ok())?.try_into().ok()
}
