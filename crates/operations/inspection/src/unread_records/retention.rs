//! Decides whether a topic's retention endangers the records from some offset on. The decision uses
//! what the topic promises to keep, although whole segments can keep records for longer.

use std::fmt;

use client::admin::{ConfigEntry, ConfigSource};
use terminal::measures::{bytes, duration};

/// Unread records are endangered once they have used up all but this part of the retention.
const MARGIN_DIVISOR: i64 = 5;
/// Younger records are never reported, because consumers commit only every five seconds by default.
const AGE_MS_MIN: i64 = 10_000;
/// The time that is allowed for the brokers' retention checks.
const DELETION_DELAY_MS: i64 = 3_600_000;

/// The limits of a topic that deletes records by age or by size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Retention {
    ms: Option<i64>,
    pub(super) bytes: Option<i64>,
    /// The age beyond which a record must have arrived late. The broker keeps such a record for the
    /// retention time after its append, and no request reveals the time of the append.
    late_age_ms: i64,
    pub(super) is_tiered: bool,
}

/// The offsets and the size of a partition.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    pub(super) start: i64,
    pub(super) end: i64,
    /// The offset of the first record that is younger than [`Retention::warning_age_ms`].
    pub(super) old_end: i64,
    /// The first offset on the leader's disk.
    pub(super) local_start: i64,
    pub(super) local_bytes: u64,
}

/// The reason why unread records are about to be deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Danger {
    Age { age_ms: i64, retention_ms: i64 },
    Size { unread_bytes: i64, retention_bytes: i64 },
}

impl Retention {
    /// Returns `None` if the topic deletes records neither by age nor by size.
    pub(super) fn of(entries: &[ConfigEntry]) -> Option<Self> {
        let entry = |name: &str| entries.iter().find(|entry| entry.name == name);
        let text = |name: &str| entry(name)?.value.as_deref();
        let limit = |name: &str| text(name)?.trim().parse::<i64>().ok().filter(|it| *it >= 0);
        let deletes = text("cleanup.policy")?.split(',').any(|policy| policy.trim() == "delete");
        let (ms, bytes) = (limit("retention.ms"), limit("retention.bytes"));
        let is_own =
            entry("retention.ms").is_some_and(|it| it.source == ConfigSource::DynamicTopic);
        let late_age_ms = match ms.zip(limit("segment.ms")) {
            Some((ms, segment_ms)) if !is_own => {
                ms.saturating_add(segment_ms).saturating_add(DELETION_DELAY_MS)
            }
            _ => i64::MAX,
        };
        let is_tiered = text("remote.storage.enable") == Some("true");
        (deletes && ms.or(bytes).is_some()).then_some(Self { ms, bytes, late_age_ms, is_tiered })
    }

    /// Returns the age from which an unread record is endangered.
    pub(super) fn warning_age_ms(&self) -> Option<i64> {
        self.ms.map(|ms| without_margin(ms).max(AGE_MS_MIN))
    }

    /// Returns true if the records from `offset` on must be fetched to rule out a danger.
    pub(super) fn may_endanger(&self, extent: &Extent, offset: i64) -> bool {
        offset < extent.end
            && (offset < extent.old_end || self.size_danger(extent, offset).is_some())
    }

    /// Judges the first unread record, which has the given offset and, if it is known, age.
    pub(super) fn danger(
        &self,
        extent: &Extent,
        offset: i64,
        age_ms: Option<i64>,
    ) -> Option<Danger> {
        let warning_age_ms = self.warning_age_ms().unwrap_or(i64::MAX);
        let age_ms = age_ms.or_else(|| (offset < extent.old_end).then_some(warning_age_ms));
        match age_ms.zip(self.ms) {
            Some((age_ms, retention_ms))
                if (warning_age_ms..self.late_age_ms).contains(&age_ms) =>
            {
                Some(Danger::Age { age_ms, retention_ms })
            }
            _ if age_ms.is_some_and(|age_ms| age_ms < AGE_MS_MIN) => None,
            _ => self.size_danger(extent, offset),
        }
    }

    /// Estimates the size of the unread records from the average size of an offset.
    fn size_danger(&self, extent: &Extent, offset: i64) -> Option<Danger> {
        let retention_bytes = self.bytes?;
        let offsets_from = |first: i64| i128::from(extent.end) - i128::from(first);
        let unread_bytes = offsets_from(offset).saturating_mul(i128::from(extent.local_bytes));
        let unread_bytes = unread_bytes.checked_div(offsets_from(extent.local_start))?;
        let unread_bytes = i64::try_from(unread_bytes).unwrap_or(i64::MAX);
        (unread_bytes > without_margin(retention_bytes))
            .then_some(Danger::Size { unread_bytes, retention_bytes })
    }
}

impl Danger {
    /// Returns the topic's key that causes the danger.
    pub(super) const fn key(&self) -> &'static str {
        match self {
            Self::Age { .. } => "retention.ms",
            Self::Size { .. } => "retention.bytes",
        }
    }
}

impl fmt::Display for Danger {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Age { age_ms, retention_ms } => {
                let [age, retention] =
                    [age_ms, retention_ms].map(|ms| duration(ms.unsigned_abs() / 1000));
                write!(
                    formatter,
                    "the first unread record is {age} old, and retention.ms is {retention}"
                )
            }
            Self::Size { unread_bytes, retention_bytes } => {
                let [unread, retention] =
                    [unread_bytes, retention_bytes].map(|size| bytes(size.unsigned_abs()));
                write!(formatter, "about {unread} are unread, and retention.bytes is {retention}")
            }
        }
    }
}

const fn without_margin(limit: i64) -> i64 {
    limit - limit / MARGIN_DIVISOR
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: i64 = 86_400_000;
    /// A partition with 100 bytes per offset, whose first half is only in remote storage.
    const EXTENT: Extent =
        Extent { start: 0, end: 100, old_end: 0, local_start: 50, local_bytes: 5_000 };

    /// Returns the key that endangers a record, in a topic with the given values of its own.
    fn verdict(own: &[(&str, &str)], offset: i64, age_ms: Option<i64>) -> Option<&'static str> {
        let week = "604800000";
        let defaults = [("cleanup.policy", "delete"), ("retention.ms", week), ("segment.ms", week)];
        let own = own.iter().map(|it| (it, ConfigSource::DynamicTopic));
        let all = own.chain(defaults.iter().map(|it| (it, ConfigSource::Default)));
        let entries = Vec::from_iter(all.map(|(&(name, value), source)| ConfigEntry {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            is_sensitive: false,
            source,
            synonyms: Vec::new(),
        }));
        Retention::of(&entries)?.danger(&EXTENT, offset, age_ms).map(|danger| danger.key())
    }

    #[test]
    fn a_record_is_endangered_in_the_last_fifth_of_its_retention_time() {
        assert_eq!(verdict(&[], 0, Some(5 * DAY_MS)), None);
        assert_eq!(verdict(&[], 0, Some(6 * DAY_MS)), Some("retention.ms"));
        assert_eq!(verdict(&[], 0, Some(13 * DAY_MS)), Some("retention.ms"));
        assert_eq!(verdict(&[("retention.ms", "-1")], 0, Some(99 * DAY_MS)), None);
        assert_eq!(verdict(&[("cleanup.policy", "compact")], 0, Some(6 * DAY_MS)), None);
        let both = [("cleanup.policy", "compact, delete")];
        assert_eq!(verdict(&both, 0, Some(6 * DAY_MS)), Some("retention.ms"));
    }

    #[test]
    fn a_late_record_is_endangered_only_if_the_topic_sets_its_own_retention() {
        assert_eq!(verdict(&[], 0, Some(99 * DAY_MS)), None);
        let own = [("retention.ms", "604800000")];
        assert_eq!(verdict(&own, 0, Some(99 * DAY_MS)), Some("retention.ms"));
    }

    #[test]
    fn records_are_endangered_if_they_nearly_fill_the_retention_size() {
        let own = [("retention.bytes", "10000")];
        assert_eq!(verdict(&own, 30, Some(DAY_MS)), None);
        assert_eq!(verdict(&own, 10, Some(DAY_MS)), Some("retention.bytes"));
        assert_eq!(verdict(&own, 10, None), Some("retention.bytes"));
    }

    #[test]
    fn the_delay_of_a_commit_is_no_danger_even_with_a_short_retention() {
        for own in [("retention.ms", "1000"), ("retention.bytes", "100")] {
            assert_eq!(verdict(&[own], 0, Some(6_000)), None);
            assert_eq!(verdict(&[own], 0, Some(11_000)), Some(own.0));
        }
    }
}
