//! The predicates (KIP-585), and `Filter`, which drops the records that its predicate selects.

use connect_api::config::{ConfigDef, Importance, ParsedConfig};
use connect_api::data::Text;
use connect_api::{Error, Origin, Parts, Predicate, Record, Result, Transformation};
use java::Pattern;

use super::keys::{self, Configurable};
use super::topic_cache::TopicCache;

pub(super) struct Filter;

pub(super) struct HasHeaderKey(Text);

pub(super) struct RecordIsTombstone;

pub(super) struct TopicNameMatches {
    pattern: Pattern,
    results: TopicCache<bool>,
}

impl Configurable for Filter {
    fn new(_: &ParsedConfig) -> Result<Self> {
        Ok(Self)
    }
}

impl Transformation for Filter {
    fn apply(&mut self, _: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        Ok(None)
    }

    fn inspects(&self) -> Parts {
        Parts::NONE
    }

    fn routes(&self) -> bool {
        false
    }
}

impl Configurable for HasHeaderKey {
    fn config_def() -> ConfigDef {
        let key = keys::checked_string("name", "The header to look for.", keys::non_empty_string);
        ConfigDef::new([key.required().importance(Importance::Medium)])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        Ok(Self(config.string("name").into()))
    }
}

impl Predicate for HasHeaderKey {
    fn test(&mut self, record: &Record) -> Result<bool> {
        Ok(record.headers.iter().any(|header| header.key == self.0))
    }

    fn inspects(&self) -> Parts {
        Parts::HEADERS
    }
}

impl Configurable for RecordIsTombstone {
    fn new(_: &ParsedConfig) -> Result<Self> {
        Ok(Self)
    }
}

impl Predicate for RecordIsTombstone {
    fn test(&mut self, record: &Record) -> Result<bool> {
        Ok(record.value.value.is_null())
    }

    fn inspects(&self) -> Parts {
        Parts::VALUE
    }
}

impl Configurable for TopicNameMatches {
    fn config_def() -> ConfigDef {
        let check = |text: &str| keys::non_empty_string(text).and(keys::pattern(text));
        let key = keys::checked_string(
            "pattern",
            "The pattern that a whole topic name must match.",
            check,
        );
        ConfigDef::new([key.required().importance(Importance::Medium)])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let pattern = keys::pattern(config.string("pattern")).map_err(Error::config)?;
        Ok(Self { pattern, results: TopicCache::default() })
    }
}

impl Predicate for TopicNameMatches {
    fn test(&mut self, record: &Record) -> Result<bool> {
        self.results.get_or_derive(&record.topic, |topic| self.pattern.try_matches(topic))
    }

    fn inspects(&self) -> Parts {
        Parts::NONE
    }
}
