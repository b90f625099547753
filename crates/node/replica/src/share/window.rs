//! The window of a share partition as spans.
//!
//! Invariant: the spans are not empty, and cover the offsets from the start to the end without a
//! gap. Memory grows with the number of different states, not of offsets.

use std::ops::Range;
use std::sync::Arc;

use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::Offset;

use super::{DeadLetterCause, WriteId};

const AVAILABLE: i8 = 0;
const ACKNOWLEDGED: i8 = 2;
const ARCHIVING: i8 = 3;
const ARCHIVED: i8 = 4;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RecordState {
    Available,
    /// Locked until the deadline, on the monotonic clock.
    Acquired {
        member: Arc<str>,
        deadline_ms: u64,
    },
    /// Released, and available from the deadline on. It is stored as available.
    Delayed {
        deadline_ms: u64,
    },
    Acknowledged,
    /// On its way to the dead-letter topic. The cause is not stored.
    Archiving(Option<DeadLetterCause>),
    Archived,
}

/// Consecutive offsets with the same state.
#[derive(Debug, Clone)]
pub(super) struct Span {
    pub(super) first: Offset,
    /// The offset after the last one.
    pub(super) end: Offset,
    pub(super) state: RecordState,
    pub(super) delivery_count: i16,
    /// The number of records in the last delivery that these records were part of.
    pub(super) delivery_size: i64,
    /// The write with the last change.
    pub(super) write: WriteId,
}

#[derive(Debug)]
pub(super) struct Window {
    start: Offset,
    spans: Vec<Span>,
}

impl Span {
    pub(super) fn change(&mut self, state: RecordState, write: WriteId) {
        (self.state, self.write) = (state, write);
    }

    pub(super) const fn size(&self) -> i64 {
        self.end.0 - self.first.0
    }

    pub(super) const fn is_done(&self) -> bool {
        matches!(self.state, RecordState::Acknowledged | RecordState::Archived)
    }

    /// The holder and the deadline.
    pub(super) const fn lock(&self) -> Option<(&Arc<str>, u64)> {
        match &self.state {
            RecordState::Acquired { member, deadline_ms } => Some((member, *deadline_ms)),
            _ => None,
        }
    }

    /// The end of its lock or its backoff.
    pub(super) const fn deadline_ms(&self) -> Option<u64> {
        match self.state {
            RecordState::Acquired { deadline_ms, .. } | RecordState::Delayed { deadline_ms } => {
                Some(deadline_ms)
            }
            _ => None,
        }
    }

    pub(super) const fn to_batch(&self) -> StateBatch {
        StateBatch {
            first_offset: self.first.0,
            last_offset: self.end.0 - 1,
            delivery_state: match self.state {
                RecordState::Available
                | RecordState::Acquired { .. }
                | RecordState::Delayed { .. } => AVAILABLE,
                RecordState::Archiving(_) => ARCHIVING,
                RecordState::Acknowledged => ACKNOWLEDGED,
                RecordState::Archived => ARCHIVED,
            },
            delivery_count: self.delivery_count,
        }
    }
}

impl Window {
    /// An unknown state counts as available, so that no record is lost to it.
    pub(super) fn load(start: Offset, batches: &[StateBatch]) -> Self {
        let mut window = Self { start, spans: Vec::new() };
        for batch in batches {
            let first = Offset(batch.first_offset).max(window.end());
            for span in window.isolate(first..Offset(batch.last_offset).next()) {
                span.state = match batch.delivery_state {
                    ACKNOWLEDGED => RecordState::Acknowledged,
                    ARCHIVING => RecordState::Archiving(None),
                    ARCHIVED => RecordState::Archived,
                    _ => RecordState::Available,
                };
                protocol::mutant!(new_leader_drops_dead_letters {
                    if batch.delivery_state == ARCHIVING {
                        span.state = RecordState::Archived;
                    }
                });
                (span.delivery_count, span.delivery_size) = (batch.delivery_count, span.size());
            }
        }
        window.settle(WriteId(0));
        window
    }

    /// The spans that cover exactly this range, which must not begin below the start. Extends the
    /// window with available offsets if necessary.
    pub(super) fn isolate(&mut self, range: Range<Offset>) -> &mut [Span] {
        if range.is_empty() {
            return &mut [];
        }
        if range.end > self.end() {
            self.spans.push(Span {
                first: self.end(),
                end: range.end,
                state: RecordState::Available,
                delivery_count: 0,
                delivery_size: 0,
                write: WriteId(0),
            });
        }
        let (from, to) = (self.split_at(range.start), self.split_at(range.end));
        &mut self.spans[from..to]
    }

    /// Moves the start past the records that are done and stored, and merges equal spans.
    pub(super) fn settle(&mut self, stored: WriteId) {
        let done = self.spans.iter().take_while(|it| it.is_done() && it.write <= stored).count();
        self.start = self.spans.drain(..done).next_back().map_or(self.start, |span| span.end);
        self.spans.dedup_by(|next, span| {
            let is_equal = next.write.max(span.write) <= stored
                && (&next.state, next.delivery_count) == (&span.state, span.delivery_count);
            if is_equal {
                span.end = next.end;
                span.delivery_size = span.delivery_size.max(next.delivery_size);
            }
            is_equal
        });
    }

    pub(super) fn spans_mut(&mut self) -> &mut [Span] {
        &mut self.spans
    }

    pub(super) fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// The spans that overlap a range.
    pub(super) fn overlapping(&self, range: Range<Offset>) -> impl Iterator<Item = &Span> {
        let from = self.spans.partition_point(|span| span.end <= range.start);
        self.spans[from..].iter().take_while(move |span| span.first.max(range.start) < range.end)
    }

    pub(super) const fn start(&self) -> Offset {
        self.start
    }

    pub(super) fn end(&self) -> Offset {
        self.spans.last().map_or(self.start, |span| span.end)
    }

    /// Makes `offset` a boundary, and returns the number of spans before it.
    fn split_at(&mut self, offset: Offset) -> usize {
        let index = self.spans.partition_point(|span| span.end <= offset);
        let Some(span) = self.spans.get_mut(index).filter(|span| span.first < offset) else {
            return index;
        };
        let rest = Span { first: offset, ..span.clone() };
        span.end = offset;
        self.spans.insert(index + 1, rest);
        index + 1
    }
}
