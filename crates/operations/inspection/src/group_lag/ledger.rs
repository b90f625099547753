//! Turns the offsets of groups into their lag, and decides which groups are stuck.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use client::TopicPartition;

/// A group is stuck in a partition if its members have committed nothing new for this long,
/// although a record has been waiting. Connect's sinks commit only once a minute.
pub const STUCK_MS: u64 = 120_000;

/// The figures of one group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroupLag {
    /// For each topic, the offsets that the group has not read, and the timestamp of the oldest
    /// unread record. The timestamp is `i64::MAX` if there is no such record.
    pub topics: BTreeMap<String, (Option<i64>, Option<i64>)>,
    /// The partitions in which the group is stuck, each with the committed offset.
    pub stuck: Vec<(TopicPartition, i64)>,
}

/// The position of a group in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reading {
    committed: i64,
    /// The offsets after the position. It is `None` if the leader has not responded.
    rest: Option<Range<i64>>,
    pub(super) unread: Unread,
    /// The time for which members have left a waiting record unread.
    waited_ms: u64,
    /// Whether that was so in the last round.
    was_waiting: bool,
}

/// The first record that a group has not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unread {
    /// The search has not found it yet, or an open transaction hides it.
    Unknown,
    /// The remaining offsets are markers or aborted records.
    Nothing,
    /// Its timestamp.
    Since(i64),
}

#[derive(Debug, Default)]
pub(super) struct Ledger(BTreeMap<String, Entry>);

#[derive(Debug, Default)]
struct Entry {
    lag: GroupLag,
    /// Only the partitions in which the group is behind the end.
    behind: BTreeMap<TopicPartition, Reading>,
    measured_ms: u64,
}

impl Reading {
    /// `log` has the offsets that the partition still has.
    pub(super) fn new(committed: i64, log: Option<Range<i64>>) -> Self {
        let rest = log.map(|log| committed.max(log.start)..log.end);
        let is_read = rest.as_ref().is_some_and(Range::is_empty);
        let unread = if is_read { Unread::Nothing } else { Unread::Unknown };
        Self { committed, rest, unread, waited_ms: 0, was_waiting: false }
    }

    pub(super) const fn is_behind(&self) -> bool {
        matches!(self.unread, Unread::Since(_))
    }

    pub(super) fn offset_to_search(&self) -> Option<i64> {
        self.rest.as_ref().filter(|_| self.unread == Unread::Unknown).map(|rest| rest.start)
    }
}

impl Ledger {
    pub(super) fn groups(&self) -> impl Iterator<Item = (&str, &GroupLag)> {
        self.0.iter().map(|(id, entry)| (id.as_str(), &entry.lag))
    }

    /// Forgets the groups that are no longer listed. Returns the groups with members, and the idle
    /// groups whose figures are oldest. `listed` tells for each group whether it has members.
    pub(super) fn due(
        &mut self,
        listed: &BTreeMap<&str, bool>,
        idle_count_max: usize,
    ) -> Vec<String> {
        self.0.retain(|id, _| listed.contains_key(id.as_str()));
        let (active, mut idle): (Vec<_>, Vec<_>) =
            listed.iter().partition(|(_, is_active)| **is_active);
        // A group that was stuck and has lost its members must not stay stuck until its turn.
        let age =
            |id: &str| self.0.get(id).filter(|it| it.lag.stuck.is_empty()).map(|it| it.measured_ms);
        idle.sort_by_cached_key(|(id, _)| age(id));
        idle.truncate(idle_count_max);
        active.into_iter().chain(idle).map(|(id, _)| (*id).to_owned()).collect()
    }

    /// Copies what the last round knew about the positions that have not moved.
    pub(super) fn recall(&self, id: &str, readings: &mut BTreeMap<TopicPartition, Reading>) {
        for (partition, earlier) in self.0.get(id).iter().flat_map(|entry| &entry.behind) {
            let Some(reading) = readings.get_mut(partition) else { continue };
            let Some((rest, earlier_rest)) = reading.rest.as_ref().zip(earlier.rest.as_ref())
            else {
                continue;
            };
            if rest.start == earlier_rest.start && (earlier.is_behind() || rest == earlier_rest) {
                reading.unread = earlier.unread;
            }
            if reading.committed == earlier.committed {
                (reading.waited_ms, reading.was_waiting) = (earlier.waited_ms, earlier.was_waiting);
            }
        }
    }

    /// Stores a measurement. `assigned` has the topics of the group's members, if it has any.
    pub(super) fn record(
        &mut self,
        id: String,
        mut readings: BTreeMap<TopicPartition, Reading>,
        assigned: Option<&BTreeSet<String>>,
        now_ms: u64,
    ) {
        let entry = self.0.entry(id).or_default();
        let (mut lag, elapsed_ms) = (GroupLag::default(), now_ms - entry.measured_ms);
        for (partition, reading) in &mut readings {
            let count = reading.rest.as_ref().map(|rest| rest.end - rest.start);
            let (count, since_ms) = match reading.unread {
                Unread::Unknown => (count, None),
                Unread::Nothing => (Some(0), Some(i64::MAX)),
                Unread::Since(timestamp_ms) => (count, Some(timestamp_ms)),
            };
            let total =
                lag.topics.entry(partition.topic.clone()).or_insert((Some(0), Some(i64::MAX)));
            total.0 = total.0.zip(count).map(|(total, count)| total.saturating_add(count));
            total.1 = total.1.zip(since_ms).map(|(oldest_ms, since_ms)| oldest_ms.min(since_ms));
            // A classic group shows no assignments while it rebalances, and then reads nothing.
            let is_read = assigned.is_some_and(|it| it.is_empty() || it.contains(&partition.topic));
            let is_waiting = is_read && reading.is_behind();
            // The time without members does not count, but it does not restart the count either,
            // because a consumer that crashes on a record keeps leaving and joining.
            if std::mem::replace(&mut reading.was_waiting, is_waiting) && is_waiting {
                reading.waited_ms += elapsed_ms;
            }
            if is_waiting && reading.waited_ms >= STUCK_MS {
                lag.stuck.push((partition.clone(), reading.committed));
            }
        }
        readings.retain(|_, reading| reading.rest.as_ref().is_some_and(|rest| !rest.is_empty()));
        *entry = Entry { lag, behind: readings, measured_ms: now_ms };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Measures the group `g` in `t-0`. Returns whether the round had to search, and the figures.
    fn round(
        ledger: &mut Ledger,
        (committed, end, unread): (i64, i64, Unread),
        assigned: Option<&str>,
        now_ms: u64,
    ) -> (bool, GroupLag) {
        let partition = TopicPartition::new("t", 0);
        let mut readings = BTreeMap::from([(partition, Reading::new(committed, Some(0..end)))]);
        ledger.recall("g", &mut readings);
        let searched = readings.values_mut().find(|reading| reading.offset_to_search().is_some());
        let has_searched = searched.map(|reading| reading.unread = unread).is_some();
        let assigned = assigned.map(|topic| BTreeSet::from([topic.to_owned()]));
        ledger.record("g".to_owned(), readings, assigned.as_ref(), now_ms);
        (has_searched, ledger.0["g"].lag.clone())
    }

    #[test]
    fn a_group_is_stuck_only_while_members_leave_a_record_unread() {
        let is_stuck = |rounds: [(i64, Unread, Option<&str>); 2]| {
            let mut ledger = Ledger::default();
            let lags = (0..).zip(rounds).map(|(number, (committed, unread, assigned))| {
                round(&mut ledger, (committed, 9, unread), assigned, number * STUCK_MS).1
            });
            !Vec::from_iter(lags)[1].stuck.is_empty()
        };
        let waiting = (5, Unread::Since(0), Some("t"));
        assert!(is_stuck([waiting; 2]));
        assert!(!is_stuck([waiting, (6, Unread::Since(0), Some("t"))]));
        assert!(!is_stuck([(5, Unread::Since(0), None), waiting]));
        assert!(!is_stuck([(5, Unread::Since(0), Some("other")); 2]));
        assert!(!is_stuck([(8, Unread::Nothing, Some("t")); 2]));
        assert!(!is_stuck([(5, Unread::Unknown, Some("t")); 2]));
    }

    #[test]
    fn an_unread_batch_is_searched_once_and_markers_are_no_lag() {
        let mut ledger = Ledger::default();
        let mut measure = |reading| {
            let (has_searched, lag) = round(&mut ledger, reading, None, 0);
            (has_searched, lag.topics["t"])
        };
        assert_eq!(measure((5, 6, Unread::Nothing)), (true, (Some(0), Some(i64::MAX))));
        assert_eq!(measure((5, 6, Unread::Unknown)), (false, (Some(0), Some(i64::MAX))));
        assert_eq!(measure((5, 8, Unread::Since(7))), (true, (Some(3), Some(7))));
        assert_eq!(measure((5, 9, Unread::Unknown)), (false, (Some(4), Some(7))));
        assert_eq!(measure((6, 9, Unread::Unknown)), (true, (Some(3), None)));
    }

    #[test]
    fn idle_groups_take_turns() {
        let mut ledger = Ledger::default();
        let listed = BTreeMap::from([("a", false), ("b", false), ("busy", true), ("c", false)]);
        for (now_ms, idle) in (1..).zip(["a", "b", "c", "a"]) {
            let due = ledger.due(&listed, 1);
            assert_eq!(due, ["busy", idle]);
            due.into_iter().for_each(|id| ledger.record(id, BTreeMap::new(), None, now_ms));
        }
        ledger.due(&BTreeMap::from([("a", false)]), 1);
        assert_eq!(ledger.groups().count(), 1);
    }
}
