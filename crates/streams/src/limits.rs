//! Predicts which records a topic will reject, from `max.request.size` and from rules that are
//! learned from earlier rejections. This module does no I/O.
//!
//! A rejected changelog record cannot be skipped, because its store has already changed. A rejected
//! record in a transaction forces an abort. In both cases, the tasks therefore restart from their
//! last commit, and a new rule refuses the record before it has any effect. An error handler then
//! decides whether the record is skipped.
//!
//! Invariants:
//! - A rule expires, because a topic's configuration can change, and a timestamp in the future
//!   becomes valid.
//! - The number of restarts between two commits is bounded.

use std::ops::RangeInclusive;
use std::sync::Arc;

use client::ErrorCode;
use client::producer::{DEFAULT_BUFFER_MEMORY, DEFAULT_MAX_REQUEST_SIZE};

/// An upper bound of the bytes of a batch with one record, without key, value and headers.
const RECORD_OVERHEAD_BYTES: usize = 100;

/// The bytes by which the estimate for a store's write can exceed its changelog record.
const ESTIMATE_ERROR_BYTES: usize = 96;

/// So many restarts without a commit show a wrong configuration or clock, and not a few bad
/// records.
const RESTARTS_MAX: usize = 64;
const RULE_LIFETIME_MS: i64 = 10 * 60 * 1000;

#[derive(Debug, Clone)]
pub(crate) struct Limits {
    /// `max.request.size` or `buffer.memory`. The producer must never reject a record itself: in a
    /// transaction, valid records would fail with the same error.
    record_bytes_max: (usize, &'static str),
    is_compressed: bool,
    rules: Vec<Rule>,
    /// The rules that were added since the last commit.
    restart_count: usize,
}

/// The properties of a record that decide whether a topic accepts it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Outline {
    /// An upper bound of its size in a batch of its own.
    pub(crate) bytes: usize,
    pub(crate) timestamp: Option<i64>,
    pub(crate) has_key: bool,
}

#[derive(Debug, Clone)]
struct Rule {
    topic: Arc<str>,
    refused: Refused,
    /// The broker's error.
    reason: String,
    expiry_ms: i64,
}

#[derive(Debug, Clone)]
enum Refused {
    Bytes(RangeInclusive<usize>),
    Timestamps(RangeInclusive<i64>),
    NullKey,
}

/// The cause of the failure of a task that has changed a store with a timestamp that its
/// changelog would reject.
#[derive(Debug)]
pub(crate) struct BeyondHorizon {
    pub(crate) topic: Arc<str>,
    pub(crate) timestamp: i64,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            record_bytes_max: (DEFAULT_MAX_REQUEST_SIZE, "max.request.size"),
            is_compressed: false,
            rules: Vec::new(),
            restart_count: 0,
        }
    }
}

impl Limits {
    pub(crate) fn of_producer(properties: &client::Properties) -> client::Result<Self> {
        let read = |name, default| properties.number(name).map(|it| (it.unwrap_or(default), name));
        let request = read("max.request.size", DEFAULT_MAX_REQUEST_SIZE)?;
        Ok(Self {
            record_bytes_max: request.min(read("buffer.memory", DEFAULT_BUFFER_MEMORY)?),
            is_compressed: properties.get("compression.type").is_some_and(|it| it != "none"),
            ..Self::default()
        })
    }

    /// The reason why a topic would not accept a record, if there is one.
    pub(crate) fn refusal(&self, topic: &str, record: Outline) -> Option<String> {
        let (bytes, (max, name)) = (record.bytes, self.record_bytes_max);
        if bytes > max {
            return Some(format!("it has about {bytes} bytes, and {name} is {max}"));
        }
        let applies = |rule: &&Rule| *rule.topic == *topic && rule.refused.includes(record);
        self.rules.iter().find(applies).map(|rule| rule.reason.clone())
    }

    /// Adds a rule for a record that a broker has rejected. Returns false if the error implies
    /// none, or there were too many since the last commit.
    pub(crate) fn learn(
        &mut self,
        (topic, record): (&Arc<str>, Outline),
        code: ErrorCode,
        reason: String,
        now_ms: i64,
    ) -> bool {
        self.expire(now_ms);
        let mut lifetime_ms = RULE_LIFETIME_MS;
        let refused = match (code, record.timestamp) {
            _ if self.restart_count >= RESTARTS_MAX => return false,
            (ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE, _) => {
                // A larger record may compress better.
                let similar = self.is_compressed.then_some(record.bytes + ESTIMATE_ERROR_BYTES);
                Refused::Bytes(record.bytes..=similar.unwrap_or(usize::MAX))
            }
            (ErrorCode::INVALID_TIMESTAMP, Some(timestamp)) if timestamp > now_ms => {
                // It must expire before the current time reaches the timestamp.
                lifetime_ms = lifetime_ms.min((timestamp - now_ms) / 2);
                Refused::Timestamps(timestamp..=i64::MAX)
            }
            // It is too old, or this machine's clock is ahead.
            (ErrorCode::INVALID_TIMESTAMP, Some(timestamp)) => {
                Refused::Timestamps(timestamp..=timestamp)
            }
            (ErrorCode::INVALID_RECORD, _) if !record.has_key => Refused::NullKey,
            _ => return false,
        };
        let (topic, expiry_ms) = (Arc::clone(topic), now_ms.saturating_add(lifetime_ms));
        self.rules.push(Rule { topic, refused, reason, expiry_ms });
        self.restart_count += 1;
        true
    }

    pub(crate) const fn on_commit(&mut self) {
        self.restart_count = 0;
    }

    /// Removes the expired rules, and returns whether there were any.
    pub(crate) fn expire(&mut self, now_ms: i64) -> bool {
        self.rules.extract_if(.., |rule| rule.expiry_ms <= now_ms).count() > 0
    }

    pub(crate) const fn has_rules(&self) -> bool {
        !self.rules.is_empty()
    }
}

impl Outline {
    /// A record with a key.
    pub(crate) fn new(content_bytes: usize, timestamp: i64) -> Self {
        let bytes = RECORD_OVERHEAD_BYTES + content_bytes;
        Self { bytes, timestamp: Some(timestamp), has_key: true }
    }

    /// A record that only its timestamp can make invalid.
    pub(crate) const fn timestamp(timestamp: i64) -> Self {
        Self { bytes: 0, timestamp: Some(timestamp), has_key: true }
    }

    pub(crate) fn of(record: &client::Record) -> Self {
        let content_bytes = len(record.key.as_deref()) + len(record.value.as_deref());
        Self {
            bytes: RECORD_OVERHEAD_BYTES + content_bytes + header_bytes(&record.headers),
            timestamp: record.timestamp,
            has_key: record.key.is_some(),
        }
    }
}

impl Refused {
    fn includes(&self, record: Outline) -> bool {
        match self {
            Self::Bytes(range) => range.contains(&record.bytes),
            Self::Timestamps(range) => record.timestamp.is_some_and(|it| range.contains(&it)),
            Self::NullKey => !record.has_key,
        }
    }
}

impl std::fmt::Display for BeyondHorizon {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { topic, timestamp } = self;
        write!(
            formatter,
            "timestamp {timestamp} is more than message.timestamp.after.max.ms of topic {topic} \
             ahead of this machine's clock"
        )
    }
}

impl std::error::Error for BeyondHorizon {}

/// An upper bound of the size of encoded headers.
pub(crate) fn header_bytes(headers: &[client::Header]) -> usize {
    headers.iter().map(|header| 10 + header.key.len() + len(header.value.as_deref())).sum()
}

fn len(bytes: Option<&[u8]>) -> usize {
    bytes.map_or(0, <[u8]>::len)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_000_000;

    fn learned(code: ErrorCode, record: Outline) -> Limits {
        let mut limits = Limits::default();
        assert!(limits.learn((&"out".into(), record), code, "rejected".into(), NOW_MS));
        assert_eq!(limits.refusal("other", record), None);
        limits
    }

    #[test]
    fn a_rule_for_the_future_expires_before_current_records_reach_it() {
        let at = |timestamp| Outline::new(1, timestamp);
        let mut limits = learned(ErrorCode::INVALID_TIMESTAMP, at(NOW_MS + 2000));
        let refused = [1999, 2000, 9000].map(|it| limits.refusal("out", at(NOW_MS + it)).is_some());
        assert_eq!(refused, [false, true, true]);
        assert!(!limits.expire(NOW_MS + 999) && limits.expire(NOW_MS + 1000));
        assert!(!limits.has_rules());
    }

    #[test]
    fn a_rule_for_the_past_refuses_one_timestamp() {
        let limits = learned(ErrorCode::INVALID_TIMESTAMP, Outline::new(1, 5));
        let refused = [4, 5, 6].map(|it| limits.refusal("out", Outline::new(1, it)).is_some());
        assert_eq!(refused, [false, true, false]);
    }

    #[test]
    fn the_number_of_restarts_without_a_commit_is_bounded_however_slow_they_are() {
        let mut limits = Limits::default();
        for _ in 0..2 {
            let learn = |count: &i64| {
                let record = (&"out".into(), Outline::timestamp(*count));
                limits.learn(record, ErrorCode::INVALID_TIMESTAMP, String::new(), count * NOW_MS)
            };
            assert_eq!((0..99).filter(learn).count(), RESTARTS_MAX);
            limits.on_commit();
        }
    }

    #[test]
    fn the_settings_of_the_producer_limit_sizes() {
        let properties = [("compression.type", "lz4"), ("buffer.memory", "9000")];
        let mut limits = Limits::of_producer(&properties.into_iter().collect()).unwrap();
        let record = (&"out".into(), Outline::new(500, 0));
        assert!(limits.learn(record, ErrorCode::MESSAGE_TOO_LARGE, "rejected".into(), 0));
        let [same, larger, huge] =
            [500, 900, 9000].map(|it| limits.refusal("out", Outline::new(it, 0)));
        assert!(same.is_some() && larger.is_none() && huge.unwrap().contains("buffer.memory"));
    }

    #[test]
    fn rules_refuse_larger_records_and_null_keys() {
        let (small, large) = (Outline::new(499, 0), Outline::new(500, 0));
        let limits = learned(ErrorCode::MESSAGE_TOO_LARGE, large);
        assert_eq!([small, large].map(|it| limits.refusal("out", it).is_some()), [false, true]);
        let keyless = Outline { has_key: false, ..small };
        let mut limits = learned(ErrorCode::INVALID_RECORD, keyless);
        assert_eq!([small, keyless].map(|it| limits.refusal("out", it).is_some()), [false, true]);
        assert!(!limits.learn((&"out".into(), small), ErrorCode::INVALID_RECORD, String::new(), 0));
    }
}
