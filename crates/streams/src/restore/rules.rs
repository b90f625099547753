//! Decides, without I/O, whether the data of a store matches its changelog, when a store has caught
//! up, and whether the generated name of a store may have changed.

use std::collections::BTreeSet;
use std::fmt;

use crate::state::Position;

/// The number of digits in a generated name.
const GENERATED_DIGIT_COUNT: usize = 10;

/// The role of the task whose stores are restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Restoration ends at the end offsets of the changelogs.
    Active,
    /// Restoration follows the changelogs until it is stopped.
    Standby,
}

/// The identity and the offsets of a changelog partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Bounds {
    /// Zero if the broker does not report topic ids.
    pub(super) topic_id: u128,
    /// The log start offset.
    pub(super) start: i64,
    /// The high watermark.
    pub(super) end: i64,
    /// The end of the store's leader epoch, if that has ended.
    pub(super) epoch_end: Option<i64>,
    /// The wall-clock time before the offsets were listed.
    pub(super) listed_at_ms: i64,
    /// `delete.retention.ms`, if the topic is compacted.
    pub(super) tombstone_retention_ms: Option<i64>,
    /// Whether compaction may have removed a record after the store's offset.
    pub(super) is_behind: bool,
}

/// The reason why the data of a store cannot be continued from its changelog.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mismatch {
    TopicRecreated,
    Truncated { offset: i64, epoch_end: i64 },
    BeyondEnd { offset: i64, end: i64 },
    BelowStart { offset: i64, start: i64 },
    TombstonesExpired { age_ms: i64, retention_ms: i64 },
}

/// The offsets of a changelog partition that remain to be restored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Remaining {
    /// The topic that they belong to; zero if it is not known.
    pub(super) topic_id: u128,
    pub(super) next: i64,
    pub(super) end: i64,
}

impl Bounds {
    /// The part of a source topic that serves as a changelog: up to the committed offset.
    pub(super) fn limited_to(self, committed: Option<i64>) -> Self {
        Self { end: committed.unwrap_or(0).max(self.start).min(self.end), ..self }
    }

    /// The bounds of a source topic for a store. A standby that was just active can be ahead of
    /// the listed offset until the markers of its last transaction are written, so it keeps its
    /// data. An active task has waited for those markers.
    pub(super) fn of_source(self, mode: Mode, position: &Position, partition: i32) -> Self {
        match self.mismatch(position, partition) {
            Some(Mismatch::BeyondEnd { offset, .. }) if mode == Mode::Standby => {
                Self { end: offset, ..self }
            }
            _ => self,
        }
    }

    pub(super) fn mismatch(self, position: &Position, partition: i32) -> Option<Mismatch> {
        let Self { topic_id, start, end, epoch_end, .. } = self;
        if topic_id != 0 && position.topic_id != 0 && topic_id != position.topic_id {
            return Some(Mismatch::TopicRecreated);
        }
        let offset = position.offset(partition)?;
        if let Some(epoch_end) = epoch_end.filter(|epoch_end| offset > *epoch_end) {
            return Some(Mismatch::Truncated { offset, epoch_end });
        }
        match offset {
            offset if offset > end => Some(Mismatch::BeyondEnd { offset, end }),
            offset if offset < start => Some(Mismatch::BelowStart { offset, start }),
            offset if offset < end && self.is_behind => {
                let age_ms = self.listed_at_ms.saturating_sub(position.current_at_ms?);
                expired_tombstones(age_ms, self.tombstone_retention_ms)
            }
            _ => None,
        }
    }

    /// The position must have no mismatch.
    pub(super) fn remaining(self, position: &Position, partition: i32) -> Remaining {
        let next = position.offset(partition).unwrap_or(self.start);
        Remaining { topic_id: self.topic_id, next, end: self.end }
    }
}

impl Remaining {
    /// Moves to the consumer's position. Only the end of a standby task follows the consumer's lag.
    pub(super) fn advance(&mut self, mode: Mode, next: i64, lag: u64) {
        self.next = next;
        let lag = if mode == Mode::Standby { lag } else { 0 };
        self.end = self.end.max(next.saturating_add_unsigned(lag));
    }

    /// Whether a batch that led to `advanced` has passed offsets without a record. The last offset
    /// of the log does not count, because it is often a transaction's marker and never compacted.
    pub(super) fn has_gap(self, advanced: Self, record_count: usize) -> bool {
        advanced.next - self.next - record_count as i64 > advanced.is_empty().into()
    }

    pub(super) const fn is_empty(self) -> bool {
        self.next >= self.end
    }

    pub(super) fn needs_fetch(self, mode: Mode) -> bool {
        mode == Mode::Standby || !self.is_empty()
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TopicRecreated => write!(formatter, "the topic was deleted and created again"),
            Self::Truncated { offset, epoch_end } => {
                write!(formatter, "the log was truncated at {epoch_end}, below its offset {offset}")
            }
            Self::BeyondEnd { offset, end } => {
                write!(formatter, "its offset {offset} is beyond the end offset {end}")
            }
            Self::BelowStart { offset, start } => {
                write!(formatter, "its offset {offset} is below the log start offset {start}")
            }
            Self::TombstonesExpired { age_ms, retention_ms } => write!(
                formatter,
                "it was last current {age_ms} ms ago, and the topic keeps the records of deletions \
                 only for {retention_ms} ms (delete.retention.ms)"
            ),
        }
    }
}

/// The mismatch of a store that was last current `age_ms` ago, and may lack compacted records.
pub(super) fn expired_tombstones(age_ms: i64, retention_ms: Option<i64>) -> Option<Mismatch> {
    let retention_ms = retention_ms.filter(|it| age_ms > *it)?;
    Some(Mismatch::TombstonesExpired { age_ms, retention_ms })
}

/// The text before and after the number in the changelog topic of a store with a generated name.
pub(super) fn around_generated_number(topic: &str) -> Option<(&str, &str)> {
    let name = topic.strip_suffix("-changelog")?;
    // The stores of a stream-stream join have a suffix after the number.
    let (prefix, number) = name.strip_suffix("-store").unwrap_or(name).rsplit_once('-')?;
    let is_generated =
        number.len() == GENERATED_DIGIT_COUNT && number.bytes().all(|byte| byte.is_ascii_digit());
    is_generated.then(|| (prefix, &topic[prefix.len() + 1 + number.len()..]))
}

/// A topic that differs from `changelog` only in its generated number, and is not in use.
pub(super) fn former_changelog<'a>(
    changelog: &str,
    topics: &'a [String],
    in_use: &BTreeSet<String>,
) -> Option<&'a String> {
    let pattern = around_generated_number(changelog)?;
    let mut unused = topics.iter().filter(|topic| *topic != changelog && !in_use.contains(*topic));
    unused.find(|topic| around_generated_number(topic) == Some(pattern))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: Bounds = Bounds {
        topic_id: 7,
        start: 10,
        end: 20,
        epoch_end: None,
        listed_at_ms: 1000,
        tombstone_retention_ms: Some(100),
        is_behind: true,
    };

    fn at(offset: i64, topic_id: u128) -> Position {
        Position { offsets: [(3, offset.into())].into(), topic_id, ..Position::default() }
    }

    #[test]
    fn a_position_within_the_log_is_continued() {
        for position in [at(10, 7), at(15, 0), at(20, 7)] {
            assert_eq!(BOUNDS.mismatch(&position, 3), None);
            assert_eq!(BOUNDS.remaining(&position, 3).next, position.offsets[&3].offset);
        }
        assert_eq!(Bounds { topic_id: 0, ..BOUNDS }.mismatch(&at(15, 7), 3), None);
    }

    #[test]
    fn a_new_store_starts_at_the_log_start_offset() {
        assert_eq!(BOUNDS.mismatch(&Position::default(), 3), None);
        assert_eq!(
            BOUNDS.remaining(&Position::default(), 3),
            Remaining { topic_id: 7, next: 10, end: 20 }
        );
    }

    #[test]
    fn a_position_outside_the_log_or_of_another_topic_does_not_fit() {
        let check = |position, expect| assert_eq!(BOUNDS.mismatch(&position, 3), Some(expect));
        check(at(21, 7), Mismatch::BeyondEnd { offset: 21, end: 20 });
        check(at(9, 7), Mismatch::BelowStart { offset: 9, start: 10 });
        check(at(15, 8), Mismatch::TopicRecreated);
        let regrown = Bounds { epoch_end: Some(14), ..BOUNDS };
        let expected = Mismatch::Truncated { offset: 15, epoch_end: 14 };
        assert_eq!([14, 15].map(|it| regrown.mismatch(&at(it, 7), 3)), [None, Some(expected)]);
    }

    #[test]
    fn a_store_that_may_have_missed_a_tombstone_does_not_fit() {
        let check = |bounds: Bounds, offset, time_ms| {
            bounds.mismatch(&Position { current_at_ms: Some(time_ms), ..at(offset, 7) }, 3)
        };
        let expired = Mismatch::TombstonesExpired { age_ms: 101, retention_ms: 100 };
        assert_eq!(check(BOUNDS, 15, 899), Some(expired));
        assert_eq!(check(BOUNDS, 15, 900), None);
        assert_eq!(check(BOUNDS, 20, 0), None);
        assert_eq!(check(Bounds { tombstone_retention_ms: None, ..BOUNDS }, 15, 0), None);
    }

    #[test]
    fn only_a_standby_may_be_ahead_of_the_committed_offset_of_a_source_topic() {
        let (listed, ahead) = (BOUNDS.limited_to(Some(12)), at(15, 7));
        let standby = listed.of_source(Mode::Standby, &ahead, 3);
        assert_eq!(standby.mismatch(&ahead, 3), None);
        assert!(standby.remaining(&ahead, 3).is_empty());
        assert_eq!(listed.of_source(Mode::Active, &ahead, 3), listed);
        assert_eq!(listed.of_source(Mode::Standby, &at(15, 8), 3), listed);
    }

    #[test]
    fn an_active_task_waits_for_an_open_transaction() {
        let mut remaining = Remaining { topic_id: 7, next: 10, end: 20 };
        // The consumer has no lag at the last stable offset.
        remaining.advance(Mode::Active, 15, 0);
        assert!(remaining.needs_fetch(Mode::Active));
        remaining.advance(Mode::Active, 21, 5);
        assert!(!remaining.needs_fetch(Mode::Active));
    }

    #[test]
    fn a_standby_task_follows_the_end_of_the_log() {
        let mut remaining = Remaining { topic_id: 7, next: 10, end: 20 };
        remaining.advance(Mode::Standby, 21, 5);
        assert_eq!(remaining, Remaining { topic_id: 7, next: 21, end: 26 });
        remaining.advance(Mode::Standby, 26, 0);
        assert!(remaining.is_empty() && remaining.needs_fetch(Mode::Standby));
    }

    #[test]
    fn a_former_changelog_differs_only_in_its_number_and_is_not_in_use() {
        let topics = [
            "app-KSTREAM-REDUCE-STATE-STORE-0000000001-changelog",
            "app-KSTREAM-REDUCE-STATE-STORE-0000000002-changelog",
            "app-KSTREAM-JOINTHIS-0000000004-store-changelog",
            "app-counts-1-changelog",
        ]
        .map(String::from);
        let in_use = [topics[0].clone()].into();
        let former = |changelog| former_changelog(changelog, &topics, &in_use);
        assert_eq!(former("app-KSTREAM-REDUCE-STATE-STORE-0000000003-changelog"), Some(&topics[1]));
        assert_eq!(former("app-KSTREAM-JOINTHIS-0000000005-store-changelog"), Some(&topics[2]));
        assert_eq!(former(&topics[1]), None);
        assert_eq!(former("app-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog"), None);
        assert_eq!(former("other-KSTREAM-REDUCE-STATE-STORE-0000000003-changelog"), None);
        assert_eq!(former("app-counts-2-changelog"), None);
    }
}
