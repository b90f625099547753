//! The scan of one partition. A log can only be fetched forwards, so a scan from the newest record
//! reads windows of about one fetch each, from the last to the first:
//!
//! ```text
//! unread.start              window.start   position   unread.end
//!      |-------------------------|============|-----------|######## scanned ########
//! ```
//!
//! Invariant: ranks follow offsets, even if timestamps do not. The time of a record is the highest
//! timestamp up to it, capped by the time of later windows.

use std::ops::Range;

use crate::records::chunk::{Chunk, Walked};

/// Fetches start small, because most pages need only a few records of each partition.
const FETCH_BYTES_MIN: usize = 32 << 10;
const FETCH_BYTES_MAX: usize = 1 << 20;
/// The offsets in the first window, and the factor by which a window may exceed the previous one.
const WINDOW_GROWTH: i64 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Order {
    NewestFirst,
    OldestFirst,
}

/// A partition in a fetch request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FetchPart {
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) bytes_max: usize,
}

/// The place of a record in the list. For the newest first, time and offset are inverted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    time: i64,
    offset: i64,
    pub(super) partition: i32,
}

pub(super) struct Scan {
    partition: i32,
    order: Order,
    unread: Range<i64>,
    window: Window,
    /// The time of the first record in the last complete window.
    time_cap: i64,
    fetch_bytes: usize,
    is_abandoned: bool,
}

/// Offsets that are read forwards, up to the end of those that are unread.
struct Window {
    start: i64,
    position: i64,
    first_time: Option<i64>,
    time: i64,
    bytes: usize,
}

impl Scan {
    pub(super) fn new(partition: i32, unread: Range<i64>, order: Order) -> Self {
        let window = Window::at(match order {
            Order::NewestFirst => unread.start.max(unread.end - WINDOW_GROWTH),
            Order::OldestFirst => unread.start,
        });
        let (time_cap, fetch_bytes) = (i64::MAX, FETCH_BYTES_MIN);
        Self { partition, order, unread, window, time_cap, fetch_bytes, is_abandoned: false }
    }

    /// The offsets to visit in a chunk. A window extends to the start of its first batch, so that
    /// no batch is decoded twice.
    pub(super) fn begin(&mut self, chunk: &Chunk) -> Range<i64> {
        if self.window.position == self.window.start {
            let start = chunk.base_offset().min(self.window.start);
            self.window = Window::at(start.max(self.unread.start));
        }
        self.window.position..self.unread.end
    }

    pub(super) fn visit(&mut self, offset: i64, timestamp_ms: i64) -> Rank {
        self.window.time = self.window.time.max(timestamp_ms).min(self.time_cap);
        self.window.first_time.get_or_insert(self.window.time);
        self.window.position = offset + 1;
        self.rank(self.window.time, offset)
    }

    pub(super) fn advance(&mut self, walked: Walked) {
        self.fetch_bytes = (self.fetch_bytes * 2).min(FETCH_BYTES_MAX);
        self.window.position = walked.next_offset.min(self.unread.end);
        self.window.bytes += walked.bytes;
        if self.order == Order::OldestFirst {
            self.unread.start = self.window.position;
        } else if self.window.position == self.unread.end {
            // Aims below the fetch size, since a window that just exceeds it costs another fetch.
            let growth = 0.85 * self.fetch_bytes as f64 / self.window.bytes.max(1) as f64;
            let span = (self.unread.end - self.window.start) as f64;
            let span = ((span * growth.min(WINDOW_GROWTH as f64)) as i64).max(1);
            self.time_cap = self.window.first_time.unwrap_or(self.time_cap);
            self.unread.end = self.window.start;
            self.window = Window::at(self.unread.start.max(self.unread.end - span));
        }
    }

    /// Ends the scan, and returns the unread offsets, which include an incomplete window.
    pub(super) fn abandon(&mut self) -> Range<i64> {
        self.is_abandoned = true;
        if self.order == Order::OldestFirst {
            self.unread.start = self.window.position;
        }
        self.unread.clone()
    }

    /// The best rank that an unread record can have, and the fetch that continues the scan.
    pub(super) fn next_fetch(&self) -> Option<(Rank, FetchPart)> {
        let rank = match self.order {
            Order::NewestFirst => self.rank(self.time_cap, self.unread.end - 1),
            Order::OldestFirst => self.rank(self.window.time, self.unread.start),
        };
        let (partition, offset) = (self.partition, self.window.position);
        let part = FetchPart { partition, offset, bytes_max: self.fetch_bytes };
        (!self.is_abandoned && !self.unread.is_empty()).then_some((rank, part))
    }

    /// The unread offsets, extended to a match that was read and did not fit on the page.
    pub(super) fn rest(&self, overflow: Option<&Rank>) -> Range<i64> {
        let Range { start, end } = self.unread;
        match (overflow, self.order) {
            (None, _) => start..end,
            (Some(rank), Order::NewestFirst) => start..end.max(!rank.offset + 1),
            (Some(rank), Order::OldestFirst) => start.min(rank.offset)..end,
        }
    }

    const fn rank(&self, time: i64, offset: i64) -> Rank {
        match self.order {
            Order::NewestFirst => Rank { time: !time, offset: !offset, partition: self.partition },
            Order::OldestFirst => Rank { time, offset, partition: self.partition },
        }
    }
}

impl Window {
    const fn at(start: i64) -> Self {
        Self { start, position: start, first_time: None, time: i64::MIN, bytes: 0 }
    }
}
