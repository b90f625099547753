//! The delivered and the committed offset of each open partition of a sink task.
//!
//! Invariant: a regular commit never passes the delivered records, and moves an offset back only
//! after the log was truncated or recreated.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use client::OffsetAndMetadata;
use connect_api::TopicPartition;
use connect_api::sink::Offsets;

#[derive(Default)]
pub(super) struct Ledger(BTreeMap<TopicPartition, Entry>);

#[derive(Default)]
struct Entry {
    /// The offset at which this task began to read, once that is known.
    start: Option<i64>,
    delivered: Option<i64>,
    committed: Option<i64>,
    /// Ascending ranges of positions, each with the leader epoch of the records before them.
    epochs: Vec<(RangeInclusive<i64>, i32)>,
}

impl Ledger {
    pub(super) fn open(&mut self, partition: &TopicPartition) {
        self.0.insert(partition.clone(), Entry::default());
    }

    pub(super) fn close(&mut self, partition: &TopicPartition) {
        self.0.remove(partition);
    }

    /// Records the offset of the next record to deliver. If the log was truncated or recreated, it
    /// is below the known offsets, which belong to the former log and are replaced.
    pub(super) fn note_position(&mut self, partition: &TopicPartition, offset: i64) {
        let Some(entry) = self.0.get_mut(partition) else { return };
        let is_replaced = entry.committed.take_if(|committed| *committed > offset).is_some();
        let start = entry.start.filter(|_| !is_replaced);
        entry.start = Some(start.map_or(offset, |start| start.min(offset)));
        entry.delivered = entry.delivered.map(|delivered| delivered.min(offset));
    }

    pub(super) fn set_delivered(&mut self, partition: &TopicPartition, next_offset: i64) {
        if let Some(entry) = self.0.get_mut(partition) {
            entry.delivered = Some(next_offset);
        }
    }

    /// Records the leader epoch of the consumer's latest positions. After a truncation, they
    /// replace the later ones.
    pub(super) fn note_epoch(
        &mut self,
        partition: &TopicPartition,
        positions: RangeInclusive<i64>,
        epoch: Option<i32>,
    ) {
        let (Some(Entry { epochs, .. }), Some(epoch)) = (self.0.get_mut(partition), epoch) else {
            return;
        };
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

    /// The position of the first record that is not committed.
    pub(super) fn first_uncommitted(
        &self,
        partition: &TopicPartition,
    ) -> Option<OffsetAndMetadata> {
        let entry = self.0.get(partition)?;
        let offset = entry.committed.or(entry.start)?;
        let leader_epoch = self.epoch_before(partition, offset);
        Some(OffsetAndMetadata { leader_epoch, ..offset.into() })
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
            .collect()
    }

    /// The part of a task's `proposed` offsets that is valid and new.
    pub(super) fn committable(&self, mut proposed: Offsets) -> Offsets {
        proposed.retain(|partition, &mut offset| {
            let is_new = |it: &Entry| it.committed < Some(offset) && Some(offset) <= it.current();
            offset >= 0 && self.0.get(partition).is_some_and(is_new)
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_offsets_between_the_committed_and_the_delivered_are_committed() {
        let (partition, mut ledger) = (TopicPartition::new("t", 0), Ledger::default());
        let at = |offset| Offsets::from([(partition.clone(), offset)]);
        let valid =
            |it: &Ledger| Vec::from_iter((-1..9).filter(|n| !it.committable(at(*n)).is_empty()));
        ledger.open(&partition);
        assert!(valid(&ledger).is_empty());
        ledger.note_position(&partition, 2);
        ledger.note_position(&partition, 7);
        assert_eq!(ledger.current(), at(2));
        ledger.set_delivered(&partition, 5);
        ledger.set_committed(&at(3));
        assert_eq!((valid(&ledger), ledger.uncommitted_count()), (vec![4, 5], 2));
        ledger.close(&partition);
        assert!(valid(&ledger).is_empty());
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
        // The log was truncated.
        ledger.note_epoch(&partition, 5..=6, Some(2));
        assert_eq!(epochs(&ledger), [Some(0), Some(0), Some(2), Some(2), None, None]);
    }

    #[test]
    fn commits_continue_after_a_reset_to_an_earlier_offset() {
        let (partition, mut ledger) = (TopicPartition::new("t", 0), Ledger::default());
        ledger.open(&partition);
        ledger.set_delivered(&partition, 100);
        ledger.set_committed(&ledger.current());
        ledger.note_position(&partition, 3);
        assert_eq!(ledger.first_uncommitted(&partition), Some(3.into()));
        assert_eq!(ledger.committable(ledger.current()), [(partition, 3)].into());
    }
}
