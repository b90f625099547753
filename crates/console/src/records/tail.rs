//! The newest records of a topic that is followed live: a pure core that samples them for the page.
//!
//! Invariants:
//! - An update has a bounded size, and every match is either in an update or counted as skipped.
//! - A search reads every record. Without conditions, a partition that is far behind, as after a
//!   stalled tab, jumps to its end, and the offsets in between count as skipped.

use std::collections::{BTreeMap, VecDeque};
use std::mem;

use serde::Serialize;

use super::chunk::{Chunk, Entry, State, WalkError, Walker};
use super::columns::Columns;
use super::filter::Filter;
use super::row::Row;
use crate::json::Long;

const ROW_COUNT_MAX: usize = 50;
const BACKLOG_OFFSETS_MAX: i64 = 100_000;
/// Further transactions keep their pending label in the page.
const OPEN_TRANSACTION_COUNT_MAX: usize = 1000;

pub(super) struct Tail {
    pub(super) filter: Filter,
    columns: Columns,
    /// The next offset of each partition.
    pub(super) positions: BTreeMap<i32, i64>,
    backlogs: BTreeMap<i32, i64>,
    /// The first matching offset of open transactions, by partition and producer id.
    open_transactions: BTreeMap<(i32, i64), i64>,
    update: Update,
}

/// The news since the previous update.
#[derive(Debug, Default, Serialize)]
pub(super) struct Update {
    /// In the order of arrival.
    rows: VecDeque<Row>,
    outcomes: Vec<Outcome>,
    /// Records that arrived, matching or not.
    arrived: i64,
    skipped: i64,
    /// Offsets that are still to be read.
    backlog: i64,
}

/// The end of a transaction whose records were labeled as pending.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Outcome {
    partition: i32,
    producer_id: Long,
    first_offset: Long,
    marker_offset: Long,
    state: State,
}

impl Tail {
    pub(super) fn new(filter: Filter, columns: Columns) -> Self {
        Self {
            filter,
            columns,
            positions: BTreeMap::new(),
            backlogs: BTreeMap::new(),
            open_transactions: BTreeMap::new(),
            update: Update::default(),
        }
    }

    pub(super) fn take(&mut self, chunk: &Chunk, walker: &mut Walker<'_>) -> Result<(), WalkError> {
        let mut position = chunk.offset;
        let walked = walker.walk(chunk, chunk.offset..i64::MAX, |entry| {
            position = entry.record.offset + 1;
            self.visit(entry);
        });
        position = walked.as_ref().map_or(position, |walked| walked.next_offset);
        self.positions.insert(chunk.partition, position);
        let is_committed_only = self.filter.is_committed_only;
        let end = if is_committed_only { chunk.last_stable_offset } else { chunk.high_watermark };
        let backlog = end.saturating_sub(position).max(0);
        self.backlogs.insert(chunk.partition, backlog);
        if backlog > BACKLOG_OFFSETS_MAX && !self.filter.has_conditions() {
            self.seek(chunk.partition, end - ROW_COUNT_MAX as i64);
        }
        walked.map(|_| ())
    }

    /// Moves a partition, and counts the offsets that it passes as skipped.
    pub(super) fn seek(&mut self, partition: i32, offset: i64) {
        let previous = self.positions.insert(partition, offset).unwrap_or(offset);
        let passed = (offset - previous).max(0);
        self.update.arrived += passed;
        self.update.skipped += passed;
        self.backlogs.remove(&partition);
        // The next marker may belong to a later transaction.
        self.open_transactions.retain(|(open_in, _), _| *open_in != partition);
    }

    pub(super) fn flush(&mut self) -> Update {
        Update { backlog: self.backlogs.values().sum(), ..mem::take(&mut self.update) }
    }

    fn visit(&mut self, entry: &Entry<'_>) {
        let Self { update, open_transactions, .. } = self;
        let transaction = (entry.partition, entry.batch.producer_id);
        update.arrived += 1;
        if matches!(entry.state, State::CommitMarker | State::AbortMarker)
            && let Some(first_offset) = open_transactions.remove(&transaction)
            && update.outcomes.len() < OPEN_TRANSACTION_COUNT_MAX
        {
            let is_aborted = entry.state == State::AbortMarker;
            update.outcomes.push(Outcome {
                partition: entry.partition,
                producer_id: Long(entry.batch.producer_id),
                first_offset: Long(first_offset),
                marker_offset: Long(entry.record.offset),
                state: if is_aborted { State::Aborted } else { State::Committed },
            });
        }
        if !self.filter.matches(entry) {
            return;
        }
        if entry.state == State::Pending && open_transactions.len() < OPEN_TRANSACTION_COUNT_MAX {
            open_transactions.entry(transaction).or_insert(entry.record.offset);
        }
        if update.rows.len() == ROW_COUNT_MAX {
            update.rows.pop_front();
            update.skipped += 1;
        }
        update.rows.push_back(Row::preview(entry, self.filter.decoders(), &self.columns));
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::TransactionResult;

    use super::*;
    use crate::records::test_log::{TestLog, walker};

    const SEARCH: &str = r#"[{"part": "value", "operator": "notNull"}]"#;

    fn tail_after(conditions: &str, chunk: &Chunk) -> Tail {
        let mut tail = Tail::new(Filter::of_conditions(conditions), Columns::default());
        tail.take(chunk, &mut walker()).unwrap();
        tail
    }

    #[test]
    fn a_burst_shows_its_newest_records_and_counts_the_others() {
        let mut tail = tail_after("[]", &TestLog::default().append(&[(0, "a"); 1000]).all());
        let update = tail.flush();
        assert!(update.rows.iter().map(|row| row.offset.0).eq(950..1000));
        assert_eq!((update.arrived, update.skipped, tail.flush().arrived), (1000, 950, 0));
    }

    #[test]
    fn only_a_search_works_through_a_large_backlog() {
        let mut chunk = TestLog::default().append(&[(0, "a")]).all();
        chunk.high_watermark = 1_000_000;
        let (mut all, mut search) = (tail_after("[]", &chunk), tail_after(SEARCH, &chunk));
        assert_eq!((all.positions[&0], all.flush().skipped), (999_950, 999_949));
        assert_eq!((search.positions[&0], search.flush().backlog), (1, 999_999));
    }

    #[test]
    fn a_marker_that_the_search_hides_still_decides_its_records() {
        let mut log = TestLog::default();
        log.transactional(8).transactional(7).marker(7, TransactionResult::Abort);
        let Update { rows, outcomes, .. } = tail_after(SEARCH, &log.all()).flush();
        let outcomes = outcomes.iter().map(|it| (it.first_offset.0, it.marker_offset.0, it.state));
        assert_eq!((rows.len(), outcomes.collect()), (2, vec![(1, 2, State::Aborted)]));
    }
}
