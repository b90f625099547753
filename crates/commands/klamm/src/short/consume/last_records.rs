//! Finds the newest records of a topic, for `klamm consume --last`.
//!
//! Compaction and transactions leave offsets without a record, so the last N offsets of a partition
//! may have fewer than N records. The search therefore reads backwards in growing steps.
//!
//! Invariant: the records of a partition stay in the order of their offsets.

use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use anyhow::Result;
use client::ConsumerRecord;
use client::consumer::SeekTo;
use protocol::Collect;

use super::bounded::{BoundedReader, Offsets};
use super::selection::Selection;

/// Each step back is this many times as long as the step before it.
const GROWTH: i64 = 8;

/// The last records of each partition, by the partition's index.
type Tails = BTreeMap<i32, VecDeque<ConsumerRecord>>;

/// Returns the `count` newest selected records before `ends`, whose partitions must be assigned.
pub(super) async fn read(
    reader: &mut BoundedReader<'_>,
    selection: &Selection,
    ends: &Offsets,
    count: usize,
) -> Result<Vec<ConsumerRecord>> {
    let starts =
        reader.records.consumer().beginning_offsets(&ends.keys().cloned().collect_set()).await?;
    let (mut tails, mut ends) = (Tails::new(), ends.clone());
    let mut step = i64::try_from(count).unwrap_or(i64::MAX);
    loop {
        let missing_count = |index| count - tails.get(&index).map_or(0, VecDeque::len);
        let step_starts = ends.iter().map(|(partition, end)| {
            let start = starts.get(partition).map_or(*end, |it| end.saturating_sub(step).max(*it));
            let start =
                if missing_count(partition.partition) == 0 { *end } else { start.min(*end) };
            (partition.clone(), start)
        });
        let step_starts: Offsets = step_starts.collect_map();
        if step_starts == ends {
            return Ok(newest(tails, count));
        }
        for (partition, start) in &step_starts {
            reader.records.consumer().seek(partition, SeekTo::Offset(*start))?;
        }
        reader.records.consumer().resume(ends.keys())?;
        let mut found = Tails::new();
        while let Some(mut batch) = reader.next(&ends).await? {
            selection.retain(&mut batch)?;
            for record in batch {
                let (index, tail) = (record.partition, found.entry(record.partition).or_default());
                tail.push_back(detached(record));
                tail.drain(..tail.len().saturating_sub(missing_count(index)));
            }
        }
        for (index, mut earlier) in found {
            earlier.extend(tails.remove(&index).unwrap_or_default());
            tails.insert(index, earlier);
        }
        (ends, step) = (step_starts, step.saturating_mul(GROWTH));
    }
}

/// Copies a record's bytes. Otherwise, the record would keep the buffer of its whole fetch alive.
fn detached(mut record: ConsumerRecord) -> ConsumerRecord {
    let headers = record.headers.iter_mut().map(|header| &mut header.value);
    for bytes in headers.chain([&mut record.key, &mut record.value]).flatten() {
        *bytes = bytes.to_vec().into();
    }
    record
}

/// Merges the tails backwards by timestamp, and returns the `count` newest records, oldest first.
fn newest(mut tails: Tails, count: usize) -> Vec<ConsumerRecord> {
    let last_of =
        |tail: &VecDeque<ConsumerRecord>| tail.back().map(|it| (it.timestamp, it.partition));
    let mut candidates = BinaryHeap::from_iter(tails.values().filter_map(last_of));
    let mut taken = Vec::new();
    while let Some((_, index)) = candidates.pop().filter(|_| taken.len() < count) {
        let tail = tails.entry(index).or_default();
        taken.extend(tail.pop_back());
        candidates.extend(last_of(tail));
    }
    taken.reverse();
    taken
}
