//! The unread records after one committed offset, as far as they were fetched. Pure.

use super::Lag;
use crate::json::Long;
use crate::records::chunk::{Chunk, State, WalkError, Walker};

/// A transactional log is scanned to its end if at most this many offsets remain.
const EXACT_OFFSET_COUNT_MAX: i64 = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Scan {
    /// The first offset that was not scanned.
    pub next_offset: i64,
    record_count: i64,
    /// The timestamp of the first unread record; negative if it has none.
    oldest_ms: Option<i64>,
    has_transactions: bool,
    /// The scan has reached the last stable offset. Its result may change with the transaction.
    pub is_unstable: bool,
}

impl Scan {
    pub(super) const fn at(next_offset: i64) -> Self {
        Self {
            next_offset,
            record_count: 0,
            oldest_ms: None,
            has_transactions: false,
            is_unstable: false,
        }
    }

    /// The scan after a chunk that was fetched at `next_offset`, up to the high watermark `end`.
    pub(super) fn advanced(
        mut self,
        walker: &mut Walker<'_>,
        chunk: &Chunk,
        end: i64,
    ) -> Result<Self, WalkError> {
        let walked = walker.walk(chunk, self.next_offset..end, |entry| {
            self.has_transactions |= entry.state != State::Plain;
            if !entry.state.is_control() && entry.state != State::Aborted {
                self.record_count += 1;
                self.oldest_ms.get_or_insert(entry.record.timestamp_ms);
            }
        })?;
        self.next_offset = walked.next_offset.min(end);
        let unstable = chunk.last_stable_offset..end;
        self.is_unstable |= self.oldest_ms.is_none() && unstable.contains(&self.next_offset);
        Ok(self)
    }

    pub(super) const fn needs_fetch(&self, end: i64) -> bool {
        let remaining = end - self.next_offset;
        let counts_markers = self.has_transactions && remaining <= EXACT_OFFSET_COUNT_MAX;
        remaining > 0 && (self.oldest_ms.is_none() || counts_markers)
    }

    pub(super) fn lag(&self, end: i64, now_ms: i64) -> Lag {
        let remaining = (end - self.next_offset).max(0);
        let records = self.record_count.saturating_add(remaining);
        // A producer's clock may be ahead of ours.
        let age_ms = self.oldest_ms.filter(|ms| *ms >= 0).map(|ms| (now_ms - ms).max(0));
        Lag {
            records: Long(records),
            age_ms: if records == 0 { Some(0) } else { age_ms },
            is_upper_bound: self.has_transactions && remaining > 0,
            is_behind_open_transaction: self.is_unstable && records > 0,
            has_uncommitted: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::generated::fetch_response::AbortedTransaction;
    use protocol::records::TransactionResult::{Abort, Commit};

    use super::*;
    use crate::records::test_log::{TestLog, walker};

    /// The lag at time 1,000, from fetches of one batch each. Producer 9 has aborted.
    fn lag(log: &TestLog, committed: i64) -> Lag {
        let mut scan = Scan::at(committed);
        while scan.needs_fetch(log.end) {
            let aborted = Some(vec![AbortedTransaction { producer_id: 9, first_offset: 0 }]);
            let mut chunk = log.fetch(scan.next_offset, 1);
            (chunk.aborted, chunk.last_stable_offset) = (aborted, log.end);
            scan = scan.advanced(&mut walker(), &chunk, log.end).unwrap();
        }
        scan.lag(log.end, 1_000)
    }

    #[test]
    fn the_age_is_that_of_the_first_unread_record() {
        let mut log = TestLog::default();
        log.append(&[(100, "a"), (400, "b")]).append(&[(5_000, "future")]).append(&[(-1, "none")]);
        let lags = [0, 1, 2, 3, 4, i64::MAX].map(|committed| lag(&log, committed));
        assert_eq!(lags.map(|it| it.records.0), [4, 3, 2, 1, 0, 0]);
        let ages = [Some(900), Some(600), Some(0), None, Some(0), Some(0)];
        assert_eq!(lags.map(|it| it.age_ms), ages);
        let total = Lag::total(lags.into_iter().take(3).map(Some)).unwrap();
        assert_eq!((total.records.0, total.age_ms), (9, Some(900)));
        assert_eq!(Lag::total([Some(total), None].into_iter()), None);
    }

    #[test]
    fn markers_aborted_records_and_compacted_offsets_are_not_lag() {
        let mut log = TestLog::default();
        log.transactional(7).marker(7, Commit).end += 5;
        log.transactional(7).marker(7, Commit).transactional(9).marker(9, Abort);
        assert_eq!([0, 1, 8].map(|committed| lag(&log, committed).records.0), [2, 1, 0]);
        assert!(!lag(&log, 0).is_upper_bound);
        log.end += EXACT_OFFSET_COUNT_MAX;
        assert!(lag(&log, 0).is_upper_bound);
    }

    #[test]
    fn records_of_an_open_transaction_are_lag() {
        let hidden = Scan::at(0).advanced(&mut walker(), &Chunk::default(), 1).unwrap();
        assert!(hidden.is_unstable && hidden.needs_fetch(1));
        let chunk = TestLog::default().transactional(7).all();
        let lag = hidden.advanced(&mut walker(), &chunk, 1).unwrap().lag(1, 30);
        assert_eq!((lag.age_ms, lag.is_behind_open_transaction), (Some(30), true));
    }
}
