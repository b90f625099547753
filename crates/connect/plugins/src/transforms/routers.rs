//! The transforms that change the topic: `RegexRouter` and `TimestampRouter`.

use std::sync::Arc;

use connect_api::config::{ConfigDef, Importance, ParsedConfig};
use connect_api::{Error, Origin, Parts, Record, Result, Transformation};
use java::{DateFormat, Pattern};

use super::keys::{self, Configurable};
use super::topic_cache::TopicCache;
use crate::exception;

pub(super) struct RegexRouter(TopicRewriter);

/// Replaces the topic names that match a pattern as a whole.
pub struct TopicRewriter {
    pattern: Pattern,
    replacement: String,
    results: TopicCache<Option<Arc<str>>>,
}

pub(super) struct TimestampRouter {
    topic_format: String,
    /// As in Kafka, an invalid pattern fails each record and not the configuration.
    timestamp_format: Result<DateFormat>,
    latest: Option<Route>,
}

struct Route {
    topic: Arc<str>,
    timestamp: String,
    target: Arc<str>,
}

impl Configurable for RegexRouter {
    fn config_def() -> ConfigDef {
        ConfigDef::new([
            keys::checked_string(
                "regex",
                "The pattern that a whole topic name must match.",
                keys::pattern,
            )
            .required(),
            keys::string("replacement", "The new topic, in which $1 is the first group.")
                .required(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let pattern = keys::pattern(config.string("regex")).map_err(Error::config)?;
        Ok(Self(TopicRewriter::new(pattern, config.string("replacement"))))
    }
}

impl TopicRewriter {
    /// In the replacement, `$1` and `${name}` are groups of the pattern.
    pub fn new(pattern: Pattern, replacement: &str) -> Self {
        Self { pattern, replacement: replacement.to_owned(), results: TopicCache::default() }
    }

    /// The new name; none if the topic does not match.
    pub fn rewrite(&mut self, topic: &Arc<str>) -> Result<Option<Arc<str>>> {
        self.results.get_or_derive(topic, |topic| {
            let replace = || self.pattern.replace_first(topic, &self.replacement).map(Arc::from);
            self.pattern.try_matches(topic)?.then(replace).transpose()
        })
    }
}

impl Transformation for RegexRouter {
    fn apply(&mut self, record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        let topic = self.0.rewrite(&record.topic)?.unwrap_or(record.topic);
        Ok(Some(Record { topic, ..record }))
    }

    fn inspects(&self) -> Parts {
        Parts::NONE
    }
}

impl Configurable for TimestampRouter {
    fn config_def() -> ConfigDef {
        let keys = [
            keys::string("topic.format", "The new topic, from ${topic} and ${timestamp}.")
                .default("${topic}-${timestamp}"),
            keys::string("timestamp.format", "The SimpleDateFormat pattern of ${timestamp}.")
                .default("yyyyMMdd"),
        ];
        ConfigDef::new(keys.map(|key| key.importance(Importance::High)))
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let timestamp_format =
            DateFormat::new(config.string("timestamp.format")).map_err(|error| {
                Error::data(format!("Invalid timestamp.format: {error}"))
                    .with_class(exception::ILLEGAL_ARGUMENT)
            });
        let topic_format = config.string("topic.format").to_owned();
        Ok(Self { topic_format, timestamp_format, latest: None })
    }
}

impl Transformation for TimestampRouter {
    fn apply(&mut self, record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        let Record { topic, timestamp, .. } = record;
        let missing = || Error::data(format!("Timestamp missing on record of topic {topic}"));
        let at_ms = timestamp.ok_or_else(missing)?;
        let timestamp = self.timestamp_format.as_ref().map_err(Error::clone)?.format(at_ms);
        self.latest.take_if(|route| route.topic != topic || route.timestamp != timestamp);
        let route = self.latest.get_or_insert_with(|| {
            let target =
                self.topic_format.replace("${topic}", &topic).replace("${timestamp}", &timestamp);
            Route { topic, timestamp, target: target.into() }
        });
        Ok(Some(Record { topic: route.target.clone(), ..record }))
    }

    fn inspects(&self) -> Parts {
        Parts::NONE
    }
}
