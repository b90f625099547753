//! The batches of a partition in a fetch response. Unlike a consumer, the console also visits
//! aborted records and markers, and labels each record with its state.
//!
//! Invariants:
//! - Records are borrowed, and one batch is decompressed at a time.
//! - A transactional record is called committed only below the last stable offset.

use std::collections::BTreeSet;
use std::ops::Range;

pub(crate) use client::fetch::Chunk;
use protocol::compression::Decompressor;
use protocol::records::{
    BatchError, BatchHeader, EndTransactionMarker, RecordView, StoredBatch, TransactionResult,
};
pub(crate) use record_text::line::State;
use thiserror::Error;

/// A batch that decompresses to more is reported as unreadable.
const INFLATED_BYTES_MAX: usize = 128 << 20;

/// A record in its context.
pub(crate) struct Entry<'a> {
    pub(crate) partition: i32,
    pub(crate) batch: &'a BatchHeader,
    pub(crate) record: RecordView<'a>,
    pub(crate) state: State,
}

/// The progress made with a chunk.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Walked {
    /// The offset to fetch next.
    pub(crate) next_offset: i64,
    /// The size of the batches that were opened.
    pub(crate) bytes: usize,
}

#[derive(Debug, Error)]
pub(crate) enum WalkError {
    #[error("the batch at offset {offset} is unreadable: {source}")]
    Corrupt { offset: i64, source: BatchError },
    #[error("the request was cancelled")]
    Cancelled,
}

/// Decodes chunks until the request is canceled.
pub(crate) struct Walker<'a> {
    decompressor: Decompressor,
    is_cancelled: &'a dyn Fn() -> bool,
}

fn state_of_control(record: &RecordView<'_>) -> State {
    match EndTransactionMarker::decode(record).map(|marker| marker.result) {
        Ok(TransactionResult::Commit) => State::CommitMarker,
        Ok(TransactionResult::Abort) => State::AbortMarker,
        Err(_) => State::Control,
    }
}

impl<'a> Walker<'a> {
    pub(crate) fn new(is_cancelled: &'a dyn Fn() -> bool) -> Self {
        Self { decompressor: Decompressor::new(), is_cancelled }
    }

    /// Visits the records within `offsets`, in order.
    pub(crate) fn walk(
        &mut self,
        chunk: &Chunk,
        offsets: Range<i64>,
        mut visit: impl FnMut(&Entry<'_>),
    ) -> Result<Walked, WalkError> {
        self.walk_while(chunk, offsets, |entry| {
            visit(entry);
            true
        })
    }

    /// Like [`Self::walk`], but ends after the batch in which `visit` returns false.
    pub(crate) fn walk_while(
        &mut self,
        chunk: &Chunk,
        offsets: Range<i64>,
        mut visit: impl FnMut(&Entry<'_>) -> bool,
    ) -> Result<Walked, WalkError> {
        let mut walked = Walked { next_offset: chunk.offset, bytes: 0 };
        let mut aborted = chunk.aborted.iter().flatten().peekable();
        let (mut aborting, mut continues) = (BTreeSet::new(), true);
        while continues && walked.next_offset < offsets.end && walked.bytes < chunk.batches.len() {
            let offset = walked.next_offset;
            let corrupt = |source| WalkError::Corrupt { offset, source };
            let stored = match StoredBatch::parse(&chunk.batches[walked.bytes..], offset) {
                Err(BatchError::Truncated { .. }) => break,
                parsed => parsed.map_err(corrupt)?,
            };
            let batch = stored.header();
            walked.next_offset = batch.next_offset().max(offset);
            if batch.base_offset >= offsets.end {
                break;
            }
            walked.bytes += stored.bytes().len();
            stored.check_crc().map_err(corrupt)?;
            while let Some(begun) = aborted.next_if(|it| it.first_offset <= batch.last_offset()) {
                aborting.insert(begun.producer_id);
            }
            let records = stored.records(&mut self.decompressor, INFLATED_BYTES_MAX);
            for record in records.map_err(corrupt)? {
                if (self.is_cancelled)() {
                    return Err(WalkError::Cancelled);
                }
                let record = record.map_err(corrupt)?;
                let state = match batch.attributes {
                    attributes if attributes.is_control() => state_of_control(&record),
                    attributes if !attributes.is_transactional() => State::Plain,
                    _ if chunk.aborted.is_none() => State::Pending,
                    _ if aborting.contains(&batch.producer_id) => State::Aborted,
                    _ => State::Committed,
                };
                if state == State::AbortMarker {
                    aborting.remove(&batch.producer_id);
                }
                if offsets.contains(&record.offset) {
                    continues &= visit(&Entry { partition: chunk.partition, batch, record, state });
                }
            }
        }
        Ok(walked)
    }
}

#[cfg(test)]
mod tests {
    use protocol::generated::fetch_response::AbortedTransaction;

    use super::*;
    use crate::records::test_log::{TestLog, walker};

    fn states(chunk: &Chunk) -> Result<Vec<State>, WalkError> {
        let mut states = Vec::new();
        walker().walk(chunk, 0..100, |entry| states.push(entry.state)).map(|_| states)
    }

    #[test]
    fn an_abort_covers_one_transaction_of_one_producer() {
        use State::*;
        let mut log = TestLog::default();
        log.transactional(7).transactional(8).append(&[(0, "plain")]);
        log.marker(7, TransactionResult::Abort).transactional(7);
        let mut chunk = log.marker(7, TransactionResult::Commit).all();
        let unknown = [Pending, Pending, Plain, AbortMarker, Pending, CommitMarker];
        assert_eq!(states(&chunk).unwrap(), unknown);
        chunk.aborted = Some(vec![AbortedTransaction { producer_id: 7, first_offset: 0 }]);
        let known = [Aborted, Committed, Plain, AbortMarker, Committed, CommitMarker];
        assert_eq!(states(&chunk).unwrap(), known);
    }

    #[test]
    fn a_truncated_batch_is_left_for_the_next_fetch_and_a_corrupt_one_is_named() {
        let mut chunk = TestLog::default().append(&[(1, "a")]).append(&[(2, "b")]).all();
        let (whole, size) = (chunk.batches.clone(), chunk.batches.len());
        for kept in 0..size {
            chunk.batches = whole.slice(..kept);
            assert_eq!(states(&chunk).unwrap().len(), kept / (size / 2));
            assert_eq!(chunk.is_empty(), kept < size / 2);
        }
        let mut batches = whole.to_vec();
        batches[size - 2] ^= 1;
        chunk.batches = batches.into();
        let error = states(&chunk).unwrap_err();
        assert!(matches!(error, WalkError::Corrupt { offset: 1, .. }), "{error}");
    }

    #[test]
    fn a_walk_that_ends_early_completes_its_batch() {
        let chunk = TestLog::default().append(&[(1, "a"); 2]).append(&[(2, "b")]).all();
        let mut count = 0;
        let walked = walker().walk_while(&chunk, 0..3, |_| {
            count += 1;
            false
        });
        assert_eq!((walked.unwrap().next_offset, count), (2, 2));
    }

    #[test]
    fn a_cancelled_walk_visits_nothing() {
        let chunk = TestLog::default().append(&[(1, "a")]).all();
        let walked = Walker::new(&|| true).walk(&chunk, 0..1, |_| panic!("visited"));
        assert!(matches!(walked, Err(WalkError::Cancelled)));
    }
}
