//! Acquires records for a share consumer. An acquisition locks the available records in the batches
//! that a fetch has read, and archives the offsets that cannot be delivered, which would otherwise
//! block the window of in-flight records.
//!
//! Once records have reached half the delivery limit, each redelivery contains half as many records
//! as the previous one, and the last attempt contains a single record. A record that crashes its
//! consumer therefore does not cause other records to be given up.
//!
//! Departure from Kafka: the window is divided among the members that fetch the partition. In
//! Kafka, four fetches of 500 records fill the whole window while the other members stay idle.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;

use super::window::{RecordState, Span};
use super::{DropCause, Dropped, SharePartition, ShareSettings};

/// The number of spans (offset ranges with one state) at which the window stops accepting new
/// batches. The share coordinator stores all spans in one record at 20 bytes each, and Apache Kafka
/// does not write records above 1 MiB.
pub(super) const SPAN_COUNT_MAX: usize = 10_000;
/// The maximum number of new offsets that one batch adds to the window at a time. A larger batch
/// enters the window in parts, because each of its offsets could become a separate span.
const INTAKE_MAX: i64 = 20_000;
/// The delivery count at which counting stops. The count has 16 bits in responses and in the stored
/// state, and must not overflow if Apache Kafka takes over the partition and continues to count.
pub(super) const DELIVERY_COUNT_MAX: i16 = 32_000;

/// The offsets of a batch that a share fetch has read from the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogBatch {
    pub offsets: Range<Offset>,
    /// False for a control batch, for an empty batch, and for an aborted batch if the group reads
    /// only committed records.
    pub is_deliverable: bool,
}

/// A member's request to acquire records from one partition, as part of a ShareFetch.
#[derive(Debug, Clone, Copy)]
pub struct Acquisition<'a> {
    pub member: &'a Arc<str>,
    pub now_ms: u64,
    /// The maximum number of records to acquire, which must not exceed `fair_size`.
    pub records_max: i64,
    /// The member's [share](ShareSettings::fair_size) of the window, in records. Only the first
    /// batch of a delivery may exceed this size.
    pub fair_size: i64,
    /// True if `records_max` is a strict limit (KIP-1206). Otherwise the delivery may exceed the
    /// limit to complete its last batch.
    pub is_record_limit: bool,
    /// True if the response does not yet contain records from another partition.
    pub is_first: bool,
    /// The offset at which the log was read. The log has no records between this offset and the
    /// first batch.
    pub fetch_offset: Offset,
    /// The consecutive batches that were read from the log.
    pub batches: &'a [LogBatch],
}

/// A range of records that a member has acquired, all with the same delivery count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcquiredRange {
    pub offsets: Range<Offset>,
    pub delivery_count: i16,
}

/// The records that a member has acquired from one partition in one fetch.
#[derive(Debug, Default)]
pub struct Delivery {
    /// The acquired ranges, in offset order.
    pub ranges: Vec<AcquiredRange>,
    /// The total number of offsets in `ranges`.
    pub size: i64,
    /// The reduced size limit if this delivery retries records that have failed repeatedly, in
    /// order to isolate the failing record. Otherwise `None`.
    size_max: Option<i64>,
    /// True if the delivery has only failing records, and false if it has none.
    is_for_failing_records: bool,
}

impl ShareSettings {
    /// Returns the maximum number of records that one member should acquire when `member_count`
    /// members share the window. A single member has no limit.
    #[must_use]
    pub fn fair_size(&self, member_count: usize) -> i64 {
        match member_count {
            0 | 1 => i64::MAX,
            count => (self.window_size_max / count as i64).max(1),
        }
    }
}

impl SharePartition {
    /// Returns the offsets at which the next share fetch should read the log, in the order in which
    /// to try them: one for a failing record, and one for the other records. Returns no offset
    /// while the window is full and has no available record, or while a write to the share
    /// coordinator is late or failing.
    #[must_use]
    pub fn next_fetch_offsets(&self, settings: &ShareSettings) -> [Option<Offset>; 2] {
        if !self.can_deliver() {
            return [None; 2];
        }
        let mut spans = self.window.spans().iter();
        let available = spans.find(|span| self.is_deliverable(span) && !span.is_failing(settings));
        let other = available
            .map(|span| span.first)
            .or_else(|| self.has_room(settings).then(|| self.window.end()));
        let failing = self.next_failing_offset(settings);
        if self.retries.had_last_turn { [other, failing] } else { [failing, other] }
    }

    pub fn acquire(&mut self, settings: &ShareSettings, request: &Acquisition<'_>) -> Delivery {
        let mut room = self.room(settings);
        if room == settings.window_size_max {
            self.progress_ms = request.now_ms;
        }
        let mut position = request.fetch_offset.max(self.window.start());
        let first = self.window.overlapping(position..position.next()).next();
        let is_for_failing_records = first.is_some_and(|span| span.is_failing(settings));
        let mut delivery = Delivery { is_for_failing_records, ..Delivery::default() };
        for LogBatch { offsets, is_deliverable } in request.batches {
            let batch = offsets.start.max(position)..offsets.end.max(position);
            let is_unfair = !request.is_record_limit
                && delivery.size > 0
                && batch.end.0 - batch.start.0 > request.fair_size - delivery.size;
            if is_unfair || delivery.size >= request.records_max {
                break;
            }
            self.archive(position..batch.start);
            position = batch.end;
            let has_room = room > 0 && self.has_room_for_spans();
            if batch.start >= self.window.end() && !has_room {
                break;
            }
            if !is_deliverable {
                self.archive(batch);
                continue;
            }
            let first_new = batch.start.max(self.window.end());
            let end = batch.end.min(first_new.plus(if has_room { INTAKE_MAX } else { 0 }));
            room -= (end.0 - first_new.0).max(0);
            if !self.select(batch.start..end, settings, request, &mut delivery) || end < batch.end {
                break;
            }
        }
        let deadline_ms = request.now_ms.saturating_add(settings.lock_duration_ms);
        for range in &delivery.ranges {
            for span in self.window.isolate(range.offsets.clone()) {
                span.state =
                    RecordState::Acquired { member: Arc::clone(request.member), deadline_ms };
                (span.delivery_count, span.delivery_size) = (range.delivery_count, delivery.size);
                if range.delivery_count > 1 {
                    self.totals.redeliveries += span.size().unsigned_abs();
                }
            }
        }
        if let Some(last) = delivery.ranges.last() {
            self.retries.on_delivered(last.offsets.end, is_for_failing_records);
            self.totals.deliveries += 1;
        }
        self.totals.delivered_records += delivery.size.unsigned_abs();
        delivery
    }

    /// Archives the available records below `log_start_offset`, which have been deleted from the
    /// log.
    pub fn skip_to(&mut self, log_start_offset: Offset) {
        for span in self.window.isolate(self.window.start()..log_start_offset) {
            if span.state == RecordState::Available {
                span.change(RecordState::Archived, self.open_write);
                self.dropped.extend(Dropped::of_archived(span, DropCause::Deleted));
            }
        }
    }

    /// Adds the available records of `batch` to `delivery`, as far as the delivery's limits allow.
    /// Returns whether the delivery may take records from further batches.
    fn select(
        &mut self,
        batch: Range<Offset>,
        settings: &ShareSettings,
        request: &Acquisition<'_>,
        delivery: &mut Delivery,
    ) -> bool {
        protocol::mutant!(batch_across_the_start_is_tracked_again {
            if self.window.start() == batch.start {
                let spans = self.window.isolate(batch.clone()).iter_mut();
                spans.for_each(|span| span.state = RecordState::Available);
            }
        });
        self.window.isolate(batch.start.max(self.window.end())..batch.end);
        for span in self.window.overlapping(batch.clone()).filter(|it| self.is_deliverable(it)) {
            if span.is_failing(settings) != delivery.is_for_failing_records {
                continue;
            }
            let delivery_count =
                span.delivery_count + i16::from(span.delivery_count < DELIVERY_COUNT_MAX);
            let size_max = self.isolating_size(span, settings);
            match delivery.ranges.last() {
                None if size_max.is_some() && !request.is_first => return false,
                None => delivery.size_max = size_max,
                Some(_) if delivery.is_for_failing_records && size_max == Some(1) => return false,
                Some(_) if delivery.is_for_failing_records => {}
                Some(last) if last.delivery_count == delivery_count => {}
                Some(_) if size_max.or(delivery.size_max).is_some() => return false,
                Some(_) => {}
            }
            let strict_max = request.is_record_limit.then_some(request.records_max);
            let limit = delivery.size_max.into_iter().chain(strict_max).min().unwrap_or(i64::MAX);
            let first = span.first.max(batch.start);
            let end = span.end.min(batch.end).min(first.plus(limit - delivery.size));
            delivery.add(first..end, delivery_count);
            if delivery.size >= limit {
                return false;
            }
        }
        true
    }

    fn archive(&mut self, range: Range<Offset>) {
        for span in self.window.isolate(range) {
            if span.state == RecordState::Available {
                span.change(RecordState::Archived, self.open_write);
            }
        }
    }

    /// Returns the reduced size limit for the next delivery of `span`, if its records have been
    /// delivered at least twice and have reached half the delivery limit. Otherwise returns `None`.
    fn isolating_size(&self, span: &Span, settings: &ShareSettings) -> Option<i64> {
        let (count, limit) = (span.delivery_count, settings.delivery_count_limit);
        let last_size = if span.delivery_size > 0 { span.delivery_size } else { span.size() };
        let size = if count >= limit - 1 {
            self.retries.size_max(span, settings)
        } else {
            (last_size / 2).max(1)
        };
        (count >= (limit - limit / 2).max(2)).then_some(size)
    }

    pub(super) fn is_deliverable(&self, span: &Span) -> bool {
        span.state == RecordState::Available && span.write <= self.stored_write
    }

    pub(super) fn has_room(&self, settings: &ShareSettings) -> bool {
        self.room(settings) > 0 && self.has_room_for_spans()
    }

    /// Returns the number of new records for which the window has room. The number is negative if
    /// a batch has overfilled the window.
    pub(super) fn room(&self, settings: &ShareSettings) -> i64 {
        match self.failing_records(settings) {
            Some(failing) if failing.is_pausing() => 0,
            failing => {
                settings.window_size_max - self.unfinished_size() + failing.map_or(0, |it| it.count)
            }
        }
    }

    /// Returns the number of offsets in the window that are not yet acknowledged or archived, or
    /// whose final state the share coordinator has not stored yet.
    pub(super) fn unfinished_size(&self) -> i64 {
        let spans = self.window.spans().iter();
        spans.filter(|span| !span.is_done() || span.write > self.stored_write).map(Span::size).sum()
    }

    fn has_room_for_spans(&self) -> bool {
        self.window.spans().len() < SPAN_COUNT_MAX
    }
}

impl Delivery {
    /// Returns whether this delivery retries records that have failed repeatedly. If so, the
    /// response must not contain any other records.
    #[must_use]
    pub const fn is_isolated(&self) -> bool {
        self.size_max.is_some()
    }

    fn add(&mut self, offsets: Range<Offset>, delivery_count: i16) {
        self.size += offsets.end.0 - offsets.start.0;
        match self.ranges.last_mut() {
            Some(last)
                if (last.offsets.end, last.delivery_count) == (offsets.start, delivery_count) =>
            {
                last.offsets.end = offsets.end;
            }
            _ => self.ranges.push(AcquiredRange { offsets, delivery_count }),
        }
    }
}
