//! The configuration of topics: a topic's own values over the node's defaults.
//!
//! Not the job of this module: where a topic's own values are kept; doing what they say.

use std::collections::BTreeMap;

use protocol::Collect;
use protocol::compression::{Codec, Compression};
use storage::config::{LogConfig, TierConfig};

use crate::client_keys::unknown_topic_key_message;
use crate::error::{ConfigError, ConfigWarning};
use crate::key::ConfigKey;
use crate::keys::{broker_key, topic_key, topic_keys, topic_synonyms};
use crate::remote_store;
use crate::schemas::{SchemaValidation, SubjectRule};
use crate::settings::Settings;
use crate::value::Value;

/// The keys of a topic that say when its log is fsynced.
const FLUSH_KEYS: [&str; 2] = ["flush.messages", "flush.ms"];

/// The configuration of one topic. Times are in milliseconds, sizes in bytes.
#[derive(Debug, Clone, PartialEq)]
pub struct TopicConfig {
    pub log: LogConfig,
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// True if a record is committed only after an fsync while the ISR has one member. That is the
    /// case unless the topic, the broker or the cluster sets a flush key, to whatever value.
    pub syncs_sole_copy: bool,
    pub schemas: SchemaValidation,
}

/// The configuration of topics without values of their own, computed once for all of them.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct TopicDefaults {
    values: TopicValues,
    config: TopicConfig,
    /// Whether tiered storage is enabled on this node.
    pub(super) has_tier: bool,
}

/// The values of one topic, by key.
#[derive(Debug, Clone, PartialEq)]
struct TopicValues(BTreeMap<&'static str, Value>);

impl TopicDefaults {
    /// Derives the defaults from the node's settings, with the checks of Kafka's KafkaConfig.
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let values = TopicValues::defaults(settings);
        let conflict = |text: &str| Err(ConfigError::requirement(text));
        if values.integer("segment.ms") < 1 {
            return conflict("log.roll.ms must be greater than or equal to 1");
        }
        if values.integer("segment.jitter.ms") < 0 {
            return conflict("log.roll.jitter.ms must be greater than or equal to 0");
        }
        if values.integer("retention.ms") == 0 {
            return conflict(
                "log.retention.ms must be unlimited (-1) or, greater than or equal to 1",
            );
        }
        values.check()?;
        let has_tier = remote_store::is_enabled(settings)?;
        if has_tier {
            values.check_local_retention()?;
        }
        let mut flush_keys = FLUSH_KEYS.into_iter().flat_map(topic_synonyms);
        let has_flush_key = flush_keys.any(|(name, _)| settings.given(name).is_some());
        let config = values.config(has_tier, !has_flush_key);
        Ok(Self { values, config, has_tier })
    }

    /// The configuration of a topic without values of its own.
    pub(super) const fn config(&self) -> &TopicConfig {
        &self.config
    }

    /// The configuration of a topic with these values of its own. They were checked when they were
    /// set, perhaps by another release: one that its key does not take counts as not set, and never
    /// has records deleted that it may have been meant to keep.
    pub(super) fn with<'a>(
        &self,
        own: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> TopicConfig {
        let mut own = own.into_iter().peekable();
        if own.peek().is_none() {
            return self.config.clone();
        }
        let mut values = self.values.clone();
        let mut syncs_sole_copy = self.config.syncs_sole_copy;
        for (name, text) in own {
            let Some(key) = topic_key(name) else { continue };
            let value = Value::parse(key, text).ok();
            syncs_sole_copy &= value.is_none() || !FLUSH_KEYS.contains(&key.name);
            let value = value.or_else(|| deletes_nothing(key.name));
            values.0.extend(value.map(|value| (key.name, value)));
        }
        values.config(self.has_tier, syncs_sole_copy)
    }

    /// Checks values that a topic would have of its own.
    pub(super) fn check(&self, own: &BTreeMap<String, String>) -> Result<(), ConfigError> {
        let mut values = self.values.clone();
        for (name, text) in own {
            let Some(key) = topic_key(name) else {
                return Err(ConfigError::Conflict(unknown_topic_key_message(name)));
            };
            values.0.insert(key.name, Value::parse(key, text)?);
        }
        values.check()?;
        match values.boolean("remote.storage.enable") {
            true => values.check_tiering(self.has_tier),
            false => Ok(()),
        }
    }
}

/// Warnings about values of a topic that its keys do not take.
pub fn topic_warnings<'a>(
    topic: &str,
    own: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Vec<ConfigWarning> {
    let refused = own.into_iter().filter_map(|(name, text)| {
        let error = Value::parse(topic_key(name)?, text).err()?;
        Some(ConfigWarning::IgnoredOfTopic {
            topic: topic.to_owned(),
            key: name.clone(),
            reason: error.to_string(),
        })
    });
    refused.collect()
}

/// The value with which a key has no record deleted; none if the key never deletes any.
pub(super) fn deletes_nothing(key: &str) -> Option<Value> {
    match key {
        "cleanup.policy" => Some(Value::List(Vec::new())),
        "retention.ms" | "retention.bytes" => Some(Value::Integer(-1)),
        "remote.storage.enable" => Some(Value::Boolean(true)),
        _ => None,
    }
}

/// The value of a topic's key that the topic does not set.
pub(super) fn default_topic_value(settings: &Settings, key: &ConfigKey) -> Option<Value> {
    for (name, factor) in topic_synonyms(key.name) {
        let broker = broker_key(name).expect("the tables' own tests look every synonym up");
        match Value::of(broker, settings.given(name)) {
            None => {}
            Some(Value::Integer(number)) if key.name == "retention.ms" && number < 0 => {
                return Some(Value::Integer(-1));
            }
            Some(Value::Integer(number)) => {
                return Some(Value::Integer(number.saturating_mul(*factor)));
            }
            Some(value) => return Some(value),
        }
    }
    Value::default_of(key)
}

impl TopicValues {
    fn defaults(settings: &Settings) -> Self {
        let values = topic_keys().iter().filter_map(|key| {
            let value = default_topic_value(settings, key)?;
            Some((key.name, value))
        });
        Self(values.collect_map())
    }

    fn integer(&self, name: &str) -> i64 {
        let Value::Integer(number) = self.value(name) else {
            panic!("{name} is no number");
        };
        *number
    }

    /// A number of at least zero, cut off at what fits.
    fn size(&self, name: &str) -> u32 {
        u32::try_from(self.integer(name).max(0)).unwrap_or(u32::MAX)
    }

    fn double(&self, name: &str) -> f64 {
        let Value::Double(number) = self.value(name) else {
            panic!("{name} is no double");
        };
        *number
    }

    fn boolean(&self, name: &str) -> bool {
        let Value::Boolean(value) = self.value(name) else {
            panic!("{name} is no boolean");
        };
        *value
    }

    fn text(&self, name: &str) -> &str {
        let Value::Text(text) = self.value(name) else {
            panic!("{name} is no text");
        };
        text
    }

    fn value(&self, name: &str) -> &Value {
        let value = self.0.get(name);
        value.unwrap_or_else(|| panic!("the table has no {name}, or no default for it"))
    }

    fn has_policy(&self, policy: &str) -> bool {
        let Value::List(policies) = self.value("cleanup.policy") else {
            panic!("cleanup.policy is no list");
        };
        policies.iter().any(|present| present == policy)
    }

    fn check(&self) -> Result<(), ConfigError> {
        let min = self.integer("min.compaction.lag.ms");
        let max = self.integer("max.compaction.lag.ms");
        if min > max {
            return Err(ConfigError::Conflict(format!(
                "conflict topic config setting min.compaction.lag.ms ({min}) > \
                 max.compaction.lag.ms ({max})"
            )));
        }
        Ok(())
    }

    fn check_tiering(&self, has_tier: bool) -> Result<(), ConfigError> {
        let conflict = |text: &str| Err(ConfigError::Conflict(text.to_owned()));
        if !has_tier {
            return conflict(
                "Tiered Storage functionality is disabled in the broker. Topic cannot be \
                 configured with remote log storage.",
            );
        }
        if self.has_policy("compact") {
            return conflict(
                "Remote log storage only supports topics with cleanup.policy=delete or \
                 cleanup.policy being an empty list.",
            );
        }
        self.check_local_retention()?;
        for unit in ["bytes", "ms"] {
            let (key, local) = (format!("remote.copy.lag.{unit}"), self.local_retention(unit));
            if local >= 0 && self.integer(&key) > local {
                let reason = format!(
                    "Value must not exceed local.retention.{unit} (effective value: {local})"
                );
                return Err(ConfigError::value(&key, &self.integer(&key).to_string(), &reason));
            }
            let is_total = local == self.integer(&format!("retention.{unit}"));
            if self.boolean("remote.log.copy.disable") && !is_total {
                return conflict(&format!(
                    "When `remote.log.copy.disable` is set to true, the `local.retention.{unit}` \
                     and `retention.{unit}` must be set to the identical value because there will \
                     be no more logs copied to the remote storage."
                ));
            }
        }
        Ok(())
    }

    fn check_local_retention(&self) -> Result<(), ConfigError> {
        for unit in ["bytes", "ms"] {
            let (total, local) =
                (self.integer(&format!("retention.{unit}")), self.local_retention(unit));
            let reason = match local {
                _ if total < 0 => continue,
                -1 => format!("Value must not be -1 as retention.{unit} value is set as {total}."),
                _ if local <= total => continue,
                _ => {
                    format!("Value must not be more than retention.{unit} property value: {total}")
                }
            };
            return Err(ConfigError::value(
                &format!("local.retention.{unit}"),
                &local.to_string(),
                &reason,
            ));
        }
        Ok(())
    }

    /// `local.retention.ms` or `local.retention.bytes`, where -2 stands for the total retention.
    fn local_retention(&self, unit: &str) -> i64 {
        match self.integer(&format!("local.retention.{unit}")) {
            -2 => self.integer(&format!("retention.{unit}")),
            local => local,
        }
    }

    /// A node without a store, or with a compacted log, keeps the remote records in the log and
    /// copies no more. Otherwise one misconfigured leader would discard them for all replicas.
    fn tier(&self, has_tier: bool) -> Option<TierConfig> {
        let lag = |unit| match self.integer(&format!("remote.copy.lag.{unit}")) {
            -1 => self.local_retention(unit),
            lag => lag,
        };
        self.boolean("remote.storage.enable").then(|| TierConfig {
            is_copying: has_tier
                && !self.boolean("remote.log.copy.disable")
                && !self.has_policy("compact"),
            local_retention_ms: Some(self.local_retention("ms")).filter(|limit| *limit >= 0),
            local_retention_bytes: u64::try_from(self.local_retention("bytes")).ok(),
            copy_lag_ms: Some(lag("ms")).filter(|limit| *limit >= 0),
            copy_lag_bytes: u64::try_from(lag("bytes")).ok(),
        })
    }

    fn compression(&self) -> Option<Compression> {
        let (codec, level) = match self.text("compression.type") {
            "gzip" => (Codec::Gzip, Some("compression.gzip.level")),
            "lz4" => (Codec::Lz4, Some("compression.lz4.level")),
            "zstd" => (Codec::Zstd, Some("compression.zstd.level")),
            "snappy" => (Codec::Snappy, None),
            "uncompressed" => (Codec::None, None),
            _ => return None,
        };
        let default = Compression::with_default_level(codec);
        let Some(level) = level.and_then(|name| i32::try_from(self.integer(name)).ok()) else {
            return Some(default);
        };
        Some(Compression::with_level(codec, level).unwrap_or(default))
    }

    fn log_config(&self, has_tier: bool) -> LogConfig {
        let limit = |name| Some(self.integer(name)).filter(|limit| *limit != i64::MAX);
        let for_tests = self.0.contains_key("internal.segment.bytes");
        let segment_bytes = if for_tests { "internal.segment.bytes" } else { "segment.bytes" };
        LogConfig {
            segment_bytes: self.size(segment_bytes),
            segment_ms: self.integer("segment.ms"),
            segment_jitter_ms: self.integer("segment.jitter.ms"),
            segment_index_bytes: self.size("segment.index.bytes"),
            index_interval_bytes: self.size("index.interval.bytes"),
            preallocate: self.boolean("preallocate"),
            retention_ms: Some(self.integer("retention.ms")).filter(|limit| *limit >= 0),
            retention_bytes: u64::try_from(self.integer("retention.bytes")).ok(),
            flush_messages: limit("flush.messages"),
            flush_ms: limit("flush.ms"),
            file_delete_delay_ms: self.integer("file.delete.delay.ms"),
            max_message_bytes: self.size("max.message.bytes"),
            max_decompressed_message_bytes: self.size("max.decompressed.message.bytes"),
            delete: self.has_policy("delete"),
            compact: self.has_policy("compact"),
            dirty_ratio_min: self.double("min.cleanable.dirty.ratio"),
            compaction_lag_ms_min: self.integer("min.compaction.lag.ms"),
            compaction_lag_ms_max: self.integer("max.compaction.lag.ms"),
            delete_retention_ms: self.integer("delete.retention.ms"),
            compression: self.compression(),
            log_append_time: self.text("message.timestamp.type") == "LogAppendTime",
            timestamp_before_max_ms: self.integer("message.timestamp.before.max.ms"),
            timestamp_after_max_ms: self.integer("message.timestamp.after.max.ms"),
            tier: self.tier(has_tier),
            keeps_remote_start: false,
            keeps_late_records: false,
        }
    }

    fn config(&self, has_tier: bool, syncs_sole_copy: bool) -> TopicConfig {
        let rule = |switch, strategy| {
            SubjectRule::from_class(self.text(strategy)).filter(|_| self.boolean(switch))
        };
        TopicConfig {
            log: self.log_config(has_tier),
            min_insync_replicas: i32::try_from(self.integer("min.insync.replicas")).unwrap_or(1),
            syncs_sole_copy,
            schemas: SchemaValidation {
                key: rule("confluent.key.schema.validation", "confluent.key.subject.name.strategy"),
                value: rule(
                    "confluent.value.schema.validation",
                    "confluent.value.subject.name.strategy",
                ),
                checks_payload: self.boolean("klamm.schema.payload.validation"),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "the table has no segment.size")]
    fn a_name_that_the_table_lacks_is_not_read_as_zero() {
        TopicValues::defaults(&Settings::default()).integer("segment.size");
    }
}
