//! The delivered and the committed offset of each open partition of a sink task.
//!
//! Invariants:
//! - A regular commit neither passes the delivered records nor moves an offset back.
//! - The offsets of an entry belong to one log. If that log is truncated or recreated after a
//!   record was consumed, nothing is committable until the partition is opened again.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use connect_api::TopicPartition;
use connect_api::sink::{LogIdentity, Offsets};
use protocol::Collect;

/// An offset and the log that it belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) offset: i64,
    pub(super) log: LogIdentity,
}

#[derive(Default)]
pub(super) struct Ledger(BTreeMap<TopicPartition, Entry>);

#[derive(Default)]
struct Entry {
    /// The offset at which this task began to read, once that is known.
    start: Option<i64>,
    consumed: Option<i64>,
    delivered: Option<i64>,
    committed: Option<i64>,
    topic_id: Option<client::Uuid>,
    /// Whether the consumer is looking up a new position, which may be in another log.
    is_resetting: bool,
    /// The consumer's first position in a log that has replaced the one of this entry.
    replacement: Option<Position>,
    /// Ascending ranges of positions, each with the leader epoch of the records before them.
    epochs: Vec<(RangeInclusive<i64>, i32)>,
}

impl Ledger {
    pub(super) fn open(&mut self, partition: &TopicPartition) {
        self.0.insert(partition.clone(), Entry::default());
    }

    /// Returns the offsets of a replaced log that were consumed, but may not have been written.
    pub(super) fn close(&mut self, partition: &TopicPartition) -> Option<Range<i64>> {
        let entry = self.0.remove(partition)?;
        let (next, flushed) = (entry.replacement?, entry.committed.or(entry.start)?);
        let first = if entry.is_other_topic(next) { flushed } else { flushed.max(next.offset) };
        Some(first..entry.consumed?).filter(|offsets| !offsets.is_empty())
    }

    /// Records the consumer's position, if it has one. Another topic id or an earlier offset means
    /// that the log was replaced.
    pub(super) fn note_position(&mut self, partition: &TopicPartition, next: Option<Position>) {
        let Some(entry) = self.0.get_mut(partition).filter(|it| it.replacement.is_none()) else {
            return;
        };
        entry.is_resetting = next.is_none() && entry.start.is_some();
        let Some(next) = next else { return };
        if entry.is_other_topic(next) || Some(next.offset) < entry.consumed.or(entry.start) {
            if entry.consumed.is_some() {
                entry.replacement = Some(next);
                return;
            }
            *entry = Entry::default();
        }
        entry.start.get_or_insert(next.offset);
        entry.topic_id = entry.topic_id.or(next.log.topic_id);
    }

    pub(super) fn set_consumed(&mut self, partition: &TopicPartition, next_offset: i64) {
        if let Some(entry) = self.0.get_mut(partition).filter(|it| it.replacement.is_none()) {
            entry.consumed = Some(next_offset);
        }
    }

    pub(super) fn set_delivered(&mut self, partition: &TopicPartition, next_offset: i64) {
        if let Some(entry) = self.0.get_mut(partition) {
            entry.delivered = Some(next_offset);
        }
    }

    /// Records the leader epoch of the consumer's latest positions.
    pub(super) fn note_epoch(
        &mut self,
        partition: &TopicPartition,
        positions: RangeInclusive<i64>,
        epoch: Option<i32>,
    ) {
        let entry = self.0.get_mut(partition).filter(|it| it.replacement.is_none());
        let (Some(Entry { epochs, .. }), Some(epoch)) = (entry, epoch) else { return };
        epochs.retain(|(known, _)| known.start() < positions.start());
        let continued = epochs.pop_if(|(_, known)| *known == epoch);
        let start = *continued.as_ref().map_or(&positions, |(known, _)| known).start();
        epochs.push((start..=*positions.end(), epoch));
    }

    /// The leader epoch to commit with an offset, by which the next consumer detects truncation.
    /// The epoch of the record at the offset serves if the task has read none before it.
    pub(super) fn epoch_before(&self, partition: &TopicPartition, offset: i64) -> Option<i32> {
        let epochs = &self.0.get(partition)?.epochs;
        let at = |offset| epochs.iter().rfind(|(positions, _)| positions.contains(&offset));
        at(offset).or_else(|| at(offset.checked_add(1)?)).map(|(_, epoch)| *epoch)
    }

    /// The position of the first record that is not committed and still exists.
    pub(super) fn first_uncommitted(&self, partition: &TopicPartition) -> Option<Position> {
        let entry = self.0.get(partition)?;
        let offset = entry.committed.or(entry.start)?;
        let leader_epoch = self.epoch_before(partition, offset);
        let own = Position { offset, log: LogIdentity::new(entry.topic_id, leader_epoch) };
        let next = entry.replacement.filter(|it| entry.is_other_topic(*it) || it.offset < offset);
        Some(next.unwrap_or(own))
    }

    /// The partitions whose log was replaced, with their first position in the new one.
    pub(super) fn replacements(&self) -> BTreeMap<TopicPartition, Position> {
        let replaced = self.0.iter().filter_map(|(key, it)| Some((key, it.replacement?)));
        replaced.map(|(partition, next)| (partition.clone(), next)).collect_map()
    }

    /// Whether the offsets of a partition may belong to a former log.
    pub(super) fn is_in_doubt(&self, partition: &TopicPartition) -> bool {
        self.0.get(partition).is_some_and(|it| it.is_resetting || it.replacement.is_some())
    }

    pub(super) fn set_committed(&mut self, offsets: &Offsets) {
        for (partition, offset) in offsets {
            if let Some(entry) = self.0.get_mut(partition) {
                entry.committed = Some(*offset);
                entry.epochs.retain(|(positions, _)| positions.end() >= offset);
            }
        }
    }

    pub(super) fn is_open(&self, partition: &TopicPartition) -> bool {
        self.0.contains_key(partition)
    }

    pub(super) fn partitions(&self) -> Vec<TopicPartition> {
        self.0.keys().cloned().collect()
    }

    /// The offsets after the last `put`.
    pub(super) fn current(&self) -> Offsets {
        self.0
            .iter()
            .filter_map(|(partition, it)| Some((partition.clone(), it.current()?)))
            .collect_map()
    }

    /// The part of a task's `proposed` offsets that is valid and new. Those of a replaced log only
    /// count as committed, so that their records are neither repeated nor reported as dropped.
    pub(super) fn accept(&mut self, mut proposed: Offsets) -> Offsets {
        proposed.retain(|partition, &mut offset| {
            let Some(entry) = self.0.get_mut(partition) else { return false };
            let is_new =
                offset >= 0 && entry.committed < Some(offset) && Some(offset) <= entry.current();
            if is_new && entry.replacement.is_some() {
                entry.committed = Some(offset);
            }
            is_new && !self.is_in_doubt(partition)
        });
        proposed
    }

    pub(super) fn uncommitted_count(&self) -> usize {
        let count = |it: &Entry| usize::try_from(it.delivered? - it.committed.or(it.start)?).ok();
        self.0.values().filter_map(count).sum()
    }
}

impl Entry {
    fn current(&self) -> Option<i64> {
        self.delivered.or(self.start)
    }

    fn is_other_topic(&self, position: Position) -> bool {
        self.topic_id.zip(position.log.topic_id).is_some_and(|(own, other)| own != other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(topic: u8, offset: i64) -> Position {
        let topic_id = Some(client::Uuid::from_bytes([topic; 16]));
        Position { offset, log: LogIdentity::new(topic_id, None) }
    }

    #[test]
    fn only_offsets_between_the_committed_and_the_delivered_are_committed() {
        let (partition, mut ledger) = (TopicPartition::new("t", 0), Ledger::default());
        let at = |offset| Offsets::from([(partition.clone(), offset)]);
        let valid =
            |it: &mut Ledger| Vec::from_iter((-1..9).filter(|n| !it.accept(at(*n)).is_empty()));
        ledger.open(&partition);
        assert!(valid(&mut ledger).is_empty());
        ledger.note_position(&partition, Some(position(1, 2)));
        ledger.note_position(&partition, Some(position(1, 7)));
        assert_eq!(ledger.current(), at(2));
        ledger.set_delivered(&partition, 5);
        ledger.set_committed(&at(3));
        assert_eq!((valid(&mut ledger), ledger.uncommitted_count()), (vec![4, 5], 2));
        ledger.note_position(&partition, None);
        assert!(valid(&mut ledger).is_empty(), "the position is being reset");
        assert_eq!(ledger.close(&partition), None);
        assert!(valid(&mut ledger).is_empty());
    }

    #[test]
    fn an_offset_has_the_epoch_of_the_record_before_it() {
        let (partition, mut ledger) = (TopicPartition::new("t", 0), Ledger::default());
        let epochs = |it: &Ledger| [1, 2, 5, 6, 8, 9].map(|at| it.epoch_before(&partition, at));
        ledger.open(&partition);
        for (positions, epoch) in [(2..=3, 0), (5..=5, 0), (6..=8, 1)] {
            ledger.note_epoch(&partition, positions, Some(epoch));
        }
        assert_eq!(epochs(&ledger), [Some(0), Some(0), Some(0), Some(1), Some(1), None]);
    }

    #[test]
    fn a_replaced_log_is_resumed_at_the_first_unwritten_record_that_exists() {
        for (flushed, next, resumed, dropped) in [
            (45, position(1, 50), position(1, 45), Some(50..100)),
            (90, position(1, 50), position(1, 50), Some(90..100)),
            (100, position(1, 50), position(1, 50), None),
            (90, position(2, 0), position(2, 0), Some(90..100)),
            (90, position(2, 200), position(2, 200), Some(90..100)),
        ] {
            let (partition, mut ledger) = (TopicPartition::new("t", 0), Ledger::default());
            ledger.open(&partition);
            ledger.note_position(&partition, Some(position(1, 40)));
            ledger.set_consumed(&partition, 100);
            ledger.set_delivered(&partition, 100);
            ledger.note_position(&partition, Some(next));
            assert!(ledger.accept([(partition.clone(), flushed)].into()).is_empty());
            assert_eq!(ledger.first_uncommitted(&partition), Some(resumed));
            assert_eq!(ledger.close(&partition), dropped);
        }
    }

    #[test]
    fn a_reset_before_the_first_record_only_moves_the_start() {
        let (partition, mut ledger) = (TopicPartition::new("t", 0), Ledger::default());
        ledger.open(&partition);
        ledger.note_position(&partition, Some(position(1, 100)));
        ledger.set_committed(&ledger.current());
        ledger.note_position(&partition, Some(position(1, 3)));
        let current = ledger.current();
        assert_eq!(ledger.accept(current), [(partition, 3)].into());
    }
}
