//! Tracks the requests that wait on a partition (the *waiters*), indexed by the offset that each
//! request waits for and by its deadline.

use std::collections::{BTreeMap, BTreeSet};

use protocol::ErrorCode;
use protocol::ids::Offset;

use crate::{Isolation, ReadBounds};

/// The placeholder deadline of a waiter that never expires.
const NO_DEADLINE_MS: u64 = u64::MAX;

/// The id of a waiting request, which is unique within one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct WaiterId(pub u64);

/// The reason why a waiter was woken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wake {
    /// The awaited condition holds: a produce request can be acknowledged, a fetch should read
    /// again, or all live replicas have deleted the requested records.
    Satisfied,
    /// The waiter's deadline has passed. A produce request times out, and a fetch responds with the
    /// records that are available.
    Expired,
    /// The awaited condition can no longer be met, so the request fails with this error.
    Failed(ErrorCode),
}

/// The result of asking a partition to wait for a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Waiting {
    /// The condition already holds, so no waiter was registered.
    Ready,
    /// A waiter with this id was registered, and a later [`crate::Effect::Wake`] completes it.
    Until(WaiterId),
}

/// The partition offset that a waiter watches, such as the high watermark or the log end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Watched {
    LowWatermark,
    HighWatermark,
    LastStableOffset,
    LogEnd,
    /// The offset below which the local log is flushed to disk.
    Synced,
    /// The offset below which every follower that could be elected has all records.
    Replicated,
}

impl Watched {
    /// Returns the offset that limits a reader: the high watermark or the last stable offset for a
    /// consumer, or the log end for a follower (`isolation` is `None`).
    pub(crate) const fn of_reader(isolation: Option<Isolation>) -> Self {
        match isolation {
            None => Self::LogEnd,
            Some(Isolation::ReadUncommitted) => Self::HighWatermark,
            Some(Isolation::ReadCommitted) => Self::LastStableOffset,
        }
    }
}

/// The kind of request that a waiter represents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A produce request that waits for its acknowledgment. If `then_synced` is true, the
    /// acknowledgment also requires the records to be flushed to the local disk.
    Ack {
        then_synced: bool,
    },
    Fetch,
    /// An idle partition that a fetch session skips. This waiter is also woken when the log start
    /// offset changes.
    Parked,
    DeleteRecords,
}

/// A waiter that was removed because its awaited offset was reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reached {
    pub(crate) id: WaiterId,
    pub(crate) watched: Watched,
    pub(crate) offset: Offset,
    pub(crate) purpose: Purpose,
}

#[derive(Debug, Clone, Copy)]
struct Entry {
    watched: Watched,
    offset: Offset,
    purpose: Purpose,
    deadline_ms: u64,
}

/// All requests that are waiting on one partition.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    next_id: u64,
    entries: BTreeMap<WaiterId, Entry>,
    thresholds: BTreeSet<(Watched, Offset, WaiterId)>,
    deadlines: BTreeSet<(u64, WaiterId)>,
    /// The log start offset that the first call to `park` recorded, or `None` if `park` has not
    /// been called since the last `take_parked`. The value is used to detect that the log start
    /// offset has changed.
    parked_at_start: Option<Offset>,
}

impl Waiters {
    /// Advances the id counter, so that new waiters get ids of at least `next_id`.
    pub(crate) fn count_from(&mut self, next_id: u64) {
        self.next_id = self.next_id.max(next_id);
    }

    /// Adds a waiter that waits until `watched` is at least `offset`, or until the monotonic time
    /// `deadline_ms`.
    pub(crate) fn add(
        &mut self,
        watched: Watched,
        offset: Offset,
        purpose: Purpose,
        deadline_ms: u64,
    ) -> WaiterId {
        let id = WaiterId(self.next_id);
        self.next_id += 1;
        let entry = Entry { watched, offset, purpose, deadline_ms };
        self.insert(id, entry);
        id
    }

    /// Adds a waiter without a deadline for an idle partition of a fetch session. The waiter waits
    /// until `watched` passes the high watermark in `bounds`, which holds the offsets of the last
    /// response.
    pub(crate) fn park(&mut self, watched: Watched, bounds: ReadBounds) -> WaiterId {
        self.parked_at_start.get_or_insert(bounds.log_start_offset);
        self.add(watched, bounds.high_watermark.next(), Purpose::Parked, NO_DEADLINE_MS)
    }

    /// Removes and returns all parked (idle) fetches if `log_start_offset` differs from the value
    /// that `park` recorded. Otherwise returns an empty list.
    pub(crate) fn take_outdated(&mut self, log_start_offset: Offset) -> Vec<WaiterId> {
        if self.parked_at_start.is_none_or(|known| known == log_start_offset) {
            return Vec::new();
        }
        self.take_parked()
    }

    /// Removes and returns all parked fetches, which are the idle partitions of fetch sessions.
    pub(crate) fn take_parked(&mut self) -> Vec<WaiterId> {
        self.parked_at_start = None;
        self.take_where(|purpose| purpose == Purpose::Parked)
    }

    /// Adds a waiter back under its old id, so that it waits for `watched` to reach the same
    /// offset. For example, a committed produce request can go on to wait for the flush.
    pub(crate) fn wait_on(&mut self, reached: Reached, watched: Watched, deadline_ms: u64) {
        let entry =
            Entry { watched, offset: reached.offset, purpose: reached.purpose, deadline_ms };
        self.insert(reached.id, entry);
    }

    /// Removes and returns the waiter on `watched` with the lowest awaited offset, together with
    /// the waiter's deadline. Returns `None` if no waiter on `watched` awaits `offset` or a lower
    /// offset.
    pub(crate) fn take_reached(
        &mut self,
        watched: Watched,
        offset: Offset,
    ) -> Option<(Reached, u64)> {
        let first = (watched, Offset(i64::MIN), WaiterId(0));
        let &(_, threshold, id) = self.thresholds.range(first..).next()?;
        let entry = *self.entries.get(&id)?;
        if entry.watched != watched || threshold > offset {
            return None;
        }
        self.remove(id);
        let reached = Reached { id, watched, offset: threshold, purpose: entry.purpose };
        Some((reached, entry.deadline_ms))
    }

    /// Removes and returns the waiters whose deadline is at or before `now_ms`, earliest deadline
    /// first.
    pub(crate) fn take_expired(&mut self, now_ms: u64) -> Vec<WaiterId> {
        let mut expired = Vec::new();
        while let Some(&(deadline_ms, id)) = self.deadlines.first()
            && deadline_ms <= now_ms
        {
            self.remove(id);
            expired.push(id);
        }
        expired
    }

    /// Removes and returns all waiting and parked fetches, in order of arrival.
    pub(crate) fn take_fetches(&mut self) -> Vec<WaiterId> {
        self.take_where(|purpose| matches!(purpose, Purpose::Fetch | Purpose::Parked))
    }

    /// Removes and returns all waiters, in order of arrival.
    pub(crate) fn take_all(&mut self) -> Vec<WaiterId> {
        let all = std::mem::take(&mut self.entries).into_keys().collect();
        self.thresholds.clear();
        self.deadlines.clear();
        all
    }

    /// Removes one waiter, and returns whether the waiter existed.
    pub(crate) fn remove(&mut self, id: WaiterId) -> bool {
        let Some(entry) = self.entries.remove(&id) else {
            return false;
        };
        self.thresholds.remove(&(entry.watched, entry.offset, id));
        self.deadlines.remove(&(entry.deadline_ms, id));
        true
    }

    pub(crate) fn has(&self, id: WaiterId) -> bool {
        self.entries.contains_key(&id)
    }

    /// Returns whether any waiter waits for `watched`.
    pub(crate) fn watches(&self, watched: Watched) -> bool {
        let mut later = self.thresholds.range((watched, Offset(i64::MIN), WaiterId(0))..);
        later.next().is_some_and(|(first, ..)| *first == watched)
    }

    /// Returns the id that the next waiter will get.
    pub(crate) fn next_id(&self) -> u64 {
        self.next_id
    }

    /// Returns the earliest deadline among the waiters.
    pub(crate) fn next_deadline_ms(&self) -> Option<u64> {
        self.deadlines.first().map(|(deadline_ms, _)| *deadline_ms)
    }

    fn take_where(&mut self, is_taken: impl Fn(Purpose) -> bool) -> Vec<WaiterId> {
        let taken = self.entries.iter().filter(|(_, entry)| is_taken(entry.purpose));
        let taken: Vec<WaiterId> = taken.map(|(id, _)| *id).collect();
        for id in &taken {
            self.remove(*id);
        }
        taken
    }

    fn insert(&mut self, id: WaiterId, entry: Entry) {
        self.entries.insert(id, entry);
        self.thresholds.insert((entry.watched, entry.offset, id));
        if entry.deadline_ms != NO_DEADLINE_MS {
            self.deadlines.insert((entry.deadline_ms, id));
        }
    }
}

#[cfg(test)]
mod tests;
