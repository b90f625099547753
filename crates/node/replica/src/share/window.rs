//! Stores the window of a share partition's in-flight records as spans, which are ranges of offsets
//! with the same state.
//!
//! Invariant: no span is empty, and the spans cover all offsets from the window's start to its end
//! without a gap. Memory use therefore grows with the number of spans, and not with the number of
//! offsets.

use std::ops::Range;
use std::sync::Arc;

use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::Offset;

use super::{DeadLetterCause, WriteId};

const AVAILABLE: i8 = 0;
const ACKNOWLEDGED: i8 = 2;
const ARCHIVING: i8 = 3;
const ARCHIVED: i8 = 4;

/// The number of spans that [`Window::merge_done_spans`] must save before it merges any.
const MERGED_COUNT_MIN: usize = 200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RecordState {
    Available,
    /// A member has locked the record until `deadline_ms`, on the monotonic clock.
    Acquired {
        member: Arc<str>,
        deadline_ms: u64,
    },
    /// The record's delivery has failed, and the record becomes available again when its backoff
    /// ends at `deadline_ms`. The share coordinator stores this state as available.
    Delayed {
        deadline_ms: u64,
    },
    Acknowledged,
    /// The record is waiting to be written to the dead-letter topic. The share coordinator does not
    /// store the cause, so the cause is `None` after a reload.
    Archiving(Option<DeadLetterCause>),
    Archived,
}

/// A range of consecutive offsets that have the same delivery state.
#[derive(Debug, Clone)]
pub(super) struct Span {
    pub(super) first: Offset,
    /// The offset after the span's last offset.
    pub(super) end: Offset,
    pub(super) state: RecordState,
    pub(super) delivery_count: i16,
    /// The total number of records in the last delivery that included this span. The share
    /// coordinator does not store this number, so it is 0 in a loaded span.
    pub(super) delivery_size: i64,
    /// The id of the last write to the share coordinator that contains a change to this span, or 0
    /// if there is no such write. The write may not be sent or stored yet.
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

    /// Returns the member that holds the lock on this span and the lock's deadline, or `None` if
    /// the span is not acquired.
    pub(super) const fn lock(&self) -> Option<(&Arc<str>, u64)> {
        match &self.state {
            RecordState::Acquired { member, deadline_ms } => Some((member, *deadline_ms)),
            _ => None,
        }
    }

    /// Returns the time at which the span's lock or redelivery backoff expires.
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
    /// Builds the window from the batches that the share coordinator has stored. An unknown
    /// delivery state is treated as available, so that no record is skipped.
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
                span.delivery_count = batch.delivery_count;
            }
        }
        window.settle(WriteId(0));
        window
    }

    /// Splits spans at both ends of `range`, and returns the spans that cover exactly that range.
    /// If the range reaches beyond the window, extends the window with available offsets. The range
    /// must not begin below the window's start.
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

    /// Advances the window's start past the leading records that are stored as acknowledged or
    /// archived, and merges adjacent stored spans that have the same state and delivery count.
    /// `stored` is the last write that the share coordinator has stored.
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

    /// Merges adjacent spans that are stored as done, if there are many. Returns the batches that
    /// make the share coordinator merge them too.
    ///
    /// While one old record is unfinished, the start of the window cannot advance. Every later
    /// retry, rejection and transaction marker would then leave a span behind, until the spans
    /// close the window. A merged span is archived and has the highest delivery count of its parts,
    /// because such a batch replaces those parts in Klamm's coordinator as in Apache Kafka's.
    pub(super) fn merge_done_spans(&mut self, stored: WriteId) -> Vec<StateBatch> {
        let can_merge = |one: &Span, other: &Span| {
            one.is_done() && other.is_done() && one.write.max(other.write) <= stored
        };
        let mut batches: Vec<StateBatch> = Vec::new();
        let pairs = self.spans.windows(2).filter(|pair| can_merge(&pair[0], &pair[1]));
        if pairs.count() < MERGED_COUNT_MIN {
            return batches;
        }
        self.spans.dedup_by(|next, span| {
            let is_merged = can_merge(span, next);
            if is_merged {
                (span.end, span.state) = (next.end, RecordState::Archived);
                span.delivery_count = span.delivery_count.max(next.delivery_count);
                batches.pop_if(|last| last.first_offset == span.first.0);
                batches.push(span.to_batch());
            }
            is_merged
        });
        batches
    }

    pub(super) fn spans_mut(&mut self) -> &mut [Span] {
        &mut self.spans
    }

    pub(super) fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Returns the spans that overlap `range`.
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

    /// Splits the span that contains `offset`, if necessary, so that a span starts at `offset`.
    /// Returns the number of spans before `offset`.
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
