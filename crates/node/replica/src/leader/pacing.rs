//! Determines whether the followers of a partition set the pace of its producers, because the
//! producers wait for replication.
//!
//! Producers with `acks=all` wait for the followers. A follower then lacks no acknowledged record,
//! and its distance from the log end shows only how many producers are waiting. Such a follower
//! counts as caught up as long as it makes progress. With `acks=0` or `acks=1`, a follower's
//! backlog can grow without limit, so the follower has to reach the log end. `slow_followers`
//! limits the time for which one follower may set the pace.
//!
//! This departs from Kafka, where enough `acks=all` producers push healthy followers out of the
//! ISR, and records are then acknowledged with fewer copies.

use std::collections::VecDeque;

use protocol::ids::Offset;
use protocol::mutant;

use super::Acks;

/// The largest uncommitted backlog of `acks=0` and `acks=1` records at which the producers still
/// count as waiting for the followers.
const UNPACED_BYTES_MAX: usize = 4 << 20;
/// The precision with which the waits of `acks=all` requests are measured.
const WAIT_PRECISION_MS: u64 = 50;

#[derive(Debug, Default)]
pub(super) struct Pacing {
    /// The end offset of the last append with `acks=all`.
    paced_end: Option<Offset>,
    /// The uncommitted appends with `acks=0` or `acks=1`, summed up in two spans. New appends are
    /// added to `newer`, which replaces `older` once `older` is committed.
    older: Span,
    newer: Span,
    /// The uncommitted appends with `acks=all`, oldest first. Appends in quick succession share an
    /// entry, which has the end offset of the last append and the time of the first append.
    waiting: VecDeque<(Offset, u64)>,
}

#[derive(Debug, Default)]
struct Span {
    end: Option<Offset>,
    bytes: usize,
}

impl Pacing {
    pub(super) fn on_append(&mut self, acks: Acks, end: Offset, bytes: usize) {
        if acks == Acks::All {
            self.paced_end = self.paced_end.max(Some(end));
        } else {
            self.newer.end = self.newer.end.max(Some(end));
            self.newer.bytes += bytes;
        }
    }

    /// Records that an `acks=all` request begins to wait for the records below `end`.
    pub(super) fn on_wait(&mut self, end: Offset, now_ms: u64) {
        match self.waiting.back_mut() {
            Some((last, since_ms)) if end <= *last || now_ms < *since_ms + WAIT_PRECISION_MS => {
                *last = end.max(*last);
            }
            _ => self.waiting.push_back((end, now_ms)),
        }
    }

    pub(super) fn on_committed(&mut self, high_watermark: Offset) {
        while self.waiting.pop_front_if(|(end, _)| *end <= high_watermark).is_some() {}
        while self.older.end <= Some(high_watermark) && self.unpaced_bytes() > 0 {
            self.older = std::mem::take(&mut self.newer);
        }
    }

    /// Returns whether a follower at `fetch_offset` still lacks records that were appended with
    /// `acks=all`, and the uncommitted backlog from other producers is at most `UNPACED_BYTES_MAX`.
    pub(super) fn waits_for(&self, fetch_offset: Offset) -> bool {
        mutant!(fast_producers_evict_followers { return false });
        Some(fetch_offset) < self.paced_end && self.unpaced_bytes() <= UNPACED_BYTES_MAX
    }

    /// Returns since when `acks=all` requests have waited for a follower whose log ends at `end`.
    pub(super) fn waiting_since_ms(&self, end: Offset) -> Option<u64> {
        let first_missing = self.waiting.partition_point(|(awaited, _)| *awaited <= end);
        self.waiting.get(first_missing).map(|(_, since_ms)| *since_ms)
    }

    const fn unpaced_bytes(&self) -> usize {
        self.older.bytes + self.newer.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_backlog_of_acks_1_ends_the_pacing() {
        let mut pacing = Pacing::default();
        for end in 1..100 {
            pacing.on_append(Acks::Leader, Offset(end), 1 << 20);
            pacing.on_committed(Offset(end - 1));
        }
        assert!(!pacing.waits_for(Offset(98)));
        pacing.on_append(Acks::All, Offset(100), 100 << 20);
        assert!(pacing.waits_for(Offset(98)));
        pacing.on_append(Acks::Leader, Offset(101), 5 << 20);
        assert!(!pacing.waits_for(Offset(98)));
    }
}
