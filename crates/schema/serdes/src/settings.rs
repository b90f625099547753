//! The configuration, with the keys and defaults of Confluent's serializers.

use std::str::FromStr;
use std::time::Duration;

use security::ConfigMap;

use crate::error::{Error, Result};
use crate::part::Part;

/// The keys of the connection start like this.
const PREFIXES: [&str; 3] = ["schema.registry.", "basic.auth.", "bearer.auth."];
/// The keys of the settings, other than those of the connection to the registry.
pub const KEYS: [&str; 12] = [
    "auto.register.schemas",
    "http.read.timeout.ms",
    "json.fail.invalid.schema",
    "key.schema.id.serializer",
    "key.subject.name.strategy",
    "latest.cache.ttl.sec",
    "latest.compatibility.strict",
    "normalize.schemas",
    "use.latest.version",
    "use.schema.id",
    "value.schema.id.serializer",
    "value.subject.name.strategy",
];

/// The rule that names the subject of a key or value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SubjectStrategy {
    /// `TOPIC-key` or `TOPIC-value`.
    #[default]
    TopicName,
    /// The full name of the record.
    RecordName,
    /// `TOPIC-RECORD`.
    TopicRecordName,
}

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) choice: Choice,
    /// Whether a chosen schema must be able to read the data of the application's own.
    pub(crate) is_strict: bool,
    pub(crate) normalizes: bool,
    pub(crate) validates_json: bool,
    /// For keys, and for values.
    pub(crate) strategies: [SubjectStrategy; 2],
    pub(crate) uses_header: [bool; 2],
}

/// The schema that records are written with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Choice {
    /// The application's own, which is registered if the subject lacks it.
    Register,
    /// The application's own, which the subject must have.
    Existing,
    /// The subject's latest version, which is fetched again after this time.
    Latest(Option<Duration>),
    Id(u32),
}

/// Whether [`Registry::new`](crate::Registry::new) reads this key.
pub fn is_setting(key: &str) -> bool {
    KEYS.contains(&key) || PREFIXES.iter().any(|prefix| key.starts_with(prefix))
}

impl SubjectStrategy {
    /// The strategy of a Java class, with or without its package.
    pub fn from_class(class: &str) -> Option<Self> {
        match simple_name(class) {
            "TopicNameStrategy" => Some(Self::TopicName),
            "RecordNameStrategy" => Some(Self::RecordName),
            "TopicRecordNameStrategy" => Some(Self::TopicRecordName),
            _ => None,
        }
    }

    /// None if the strategy needs the name of a record, and there is none.
    pub fn subject(self, topic: &str, part: Part, record: Option<&str>) -> Option<String> {
        Some(match self {
            Self::TopicName => format!("{topic}-{part}"),
            Self::RecordName => record?.to_owned(),
            Self::TopicRecordName => format!("{topic}-{}", record?),
        })
    }
}

impl Settings {
    pub(crate) fn read(keys: &ConfigMap) -> Result<Self> {
        let flag = |key, default| {
            let parse = |text: &str| text.to_ascii_lowercase().parse::<bool>().ok();
            Ok::<_, Error>(read(keys, key, "true or false", parse)?.unwrap_or(default))
        };
        let strategy = |key| {
            let expected = "TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy";
            read(keys, key, expected, SubjectStrategy::from_class).map(Option::unwrap_or_default)
        };
        let uses_header = |key| {
            let parse = |class: &str| match simple_name(class) {
                "PrefixSchemaIdSerializer" => Some(false),
                "HeaderSchemaIdSerializer" => Some(true),
                _ => None,
            };
            let expected = "PrefixSchemaIdSerializer or HeaderSchemaIdSerializer";
            read(keys, key, expected, parse).map(Option::unwrap_or_default)
        };
        let unless_negative =
            |key| Ok::<_, Error>(number::<i32>(keys, key)?.and_then(|it| u32::try_from(it).ok()));
        let uses_latest = flag("use.latest.version", false)?;
        let ttl = unless_negative("latest.cache.ttl.sec")?.map(|it| it.max(1).into());
        // As in Java, registration takes precedence over the other two.
        let choice = match (flag("auto.register.schemas", true)?, unless_negative("use.schema.id")?)
        {
            (true, _) => Choice::Register,
            (false, Some(id)) => Choice::Id(id),
            (false, None) if uses_latest => Choice::Latest(ttl.map(Duration::from_secs)),
            (false, None) => Choice::Existing,
        };
        Ok(Self {
            choice,
            is_strict: flag("latest.compatibility.strict", true)?,
            normalizes: flag("normalize.schemas", false)?,
            validates_json: flag("json.fail.invalid.schema", false)?,
            strategies: [
                strategy("key.subject.name.strategy")?,
                strategy("value.subject.name.strategy")?,
            ],
            uses_header: [
                uses_header("key.schema.id.serializer")?,
                uses_header("value.schema.id.serializer")?,
            ],
        })
    }
}

/// The trimmed value; none if it is missing or empty.
pub(crate) fn text<'a>(keys: &'a ConfigMap, key: &str) -> Option<&'a str> {
    keys.get(key).map(str::trim).filter(|value| !value.is_empty())
}

pub(crate) fn number<T: FromStr>(keys: &ConfigMap, key: &str) -> Result<Option<T>> {
    read(keys, key, "a number", |text| text.parse().ok())
}

/// Only for keys that are not secret, because the error quotes the value.
fn read<T>(
    keys: &ConfigMap,
    key: &str,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>> {
    let invalid = |value| Error::config(format!("{key} must be {expected}, not `{value}`"));
    text(keys, key).map(|value| parse(value).ok_or_else(|| invalid(value))).transpose()
}

fn simple_name(class: &str) -> &str {
    class.rsplit('.').next().unwrap_or(class)
}
