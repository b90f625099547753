//! One page of matching records from many partitions, newest or oldest first: a pure core that
//! decides what to fetch.
//!
//! Invariants:
//! - The records of a partition keep their order; partitions are interleaved by time.
//! - Following the cursors yields every match exactly once.
//! - Only the rows of one page are held, however many partitions there are.

mod scan;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use protocol::Collect;
use serde::Serialize;

use super::chunk::{Chunk, WalkError, Walker};
use super::columns::Columns;
use super::filter::Filter;
use super::ranges::Ranges;
use super::row::Row;
use scan::{Rank, Scan};

pub(crate) use scan::{FetchPart, Order};

/// The total size of the fetches of one round.
const ROUND_BYTES_MAX: usize = 4 << 20;

pub(super) struct Page {
    pub(super) filter: Filter,
    columns: Columns,
    scans: BTreeMap<i32, Scan>,
    best: Best,
    offset_count: f64,
    record_count: u64,
    bytes: u64,
}

/// The first matches among those that were seen.
struct Best {
    limit: usize,
    rows: BTreeMap<Rank, Row>,
    /// The rank of the last row, once the page has been full.
    cutoff: Option<Rank>,
    /// For each partition, the first match that did not fit.
    overflow: BTreeMap<i32, Rank>,
}

#[derive(Debug, Serialize)]
pub(super) struct Progress {
    records: u64,
    bytes: u64,
    /// The share of all offsets that was scanned.
    fraction: f64,
}

impl Page {
    pub(super) fn new(ranges: Ranges, order: Order, filter: Filter, limit: usize) -> Self {
        let offset_count = ranges.values().map(|it| (it.end - it.start) as f64).sum();
        let scans = ranges.into_iter().map(|(id, it)| (id, Scan::new(id, it, order))).collect_map();
        let best = Best { limit, rows: BTreeMap::new(), cutoff: None, overflow: BTreeMap::new() };
        let columns = Columns::default();
        Self { filter, columns, scans, best, offset_count, record_count: 0, bytes: 0 }
    }

    pub(super) fn with_columns(self, columns: Columns) -> Self {
        Self { columns, ..self }
    }

    pub(super) fn take(&mut self, chunk: &Chunk, walker: &mut Walker<'_>) -> Result<(), WalkError> {
        let Some(scan) = self.scans.get_mut(&chunk.partition) else {
            return Ok(());
        };
        let walked = walker.walk(chunk, scan.begin(chunk), |entry| {
            self.record_count += 1;
            let rank = scan.visit(entry.record.offset, entry.record.timestamp_ms);
            if self.filter.matches(entry) {
                self.best
                    .offer(rank, || Row::preview(entry, self.filter.decoders(), &self.columns));
            }
        })?;
        self.bytes += walked.bytes as u64;
        scan.advance(walked);
        Ok(())
    }

    /// Stops reading a partition. Its unread offsets stay in the cursor.
    pub(super) fn abandon(&mut self, partition: i32) {
        if let Some(scan) = self.scans.get_mut(&partition) {
            let unread = scan.abandon();
            self.best
                .rows
                .retain(|_, it| it.partition != partition || !unread.contains(&it.offset.0));
        }
    }

    /// The next round of fetches, the most promising first; empty when the page is complete.
    pub(super) fn fetches(&self) -> Vec<FetchPart> {
        let mut wanted: Vec<_> = self.scans.values().filter_map(Scan::next_fetch).collect();
        wanted.retain(|(rank, _)| self.best.admits(*rank));
        wanted.sort_unstable_by_key(|(rank, _)| *rank);
        let mut bytes = 0;
        let round = wanted.into_iter().map(|(_, part)| part).take_while(|part| {
            bytes += part.bytes_max;
            bytes <= ROUND_BYTES_MAX
        });
        round.collect()
    }

    pub(super) fn rows(&self) -> Vec<&Row> {
        self.best.rows.values().collect()
    }

    /// The offsets that are left for later pages.
    pub(super) fn rest(&self) -> Ranges {
        let rest = |(id, scan): (&i32, &Scan)| (*id, scan.rest(self.best.overflow.get(id)));
        self.scans.iter().map(rest).collect_map()
    }

    pub(super) fn progress(&self) -> Progress {
        let unread = self.scans.values().map(|scan| scan.rest(None));
        let unread: f64 = unread.map(|it| (it.end - it.start) as f64).sum();
        let fraction = 1.0 - unread / self.offset_count.max(1.0);
        Progress { records: self.record_count, bytes: self.bytes, fraction }
    }
}

impl Best {
    fn offer(&mut self, rank: Rank, row: impl FnOnce() -> Row) {
        if !self.admits(rank) {
            return self.postpone(rank);
        }
        self.rows.insert(rank, row());
        if self.rows.len() > self.limit
            && let Some((last, _)) = self.rows.pop_last()
        {
            self.postpone(last);
        }
        if self.rows.len() == self.limit {
            self.cutoff = self.rows.keys().next_back().copied();
        }
    }

    fn postpone(&mut self, rank: Rank) {
        let first = self.overflow.entry(rank.partition).or_insert(rank);
        *first = rank.min(*first);
    }

    fn admits(&self, rank: Rank) -> bool {
        self.cutoff.is_none_or(|cutoff| rank < cutoff)
    }
}
