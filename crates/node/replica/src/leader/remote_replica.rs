//! The leader's view of one follower's progress, which the leader derives only from the follower's
//! fetches.

use protocol::ids::{BrokerEpoch, Offset};

/// The longest round trip that the distance to a follower can explain.
const ROUND_TRIP_MS_MAX: u64 = 1_000;

/// The leader's view of one follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct RemoteReplica {
    /// The follower's log start offset, or `None` until the follower's first fetch in this leader
    /// epoch.
    pub(super) log_start_offset: Option<Offset>,
    /// The follower's log end offset, or `None` until the follower's first fetch in this leader
    /// epoch.
    pub(super) log_end_offset: Option<Offset>,
    /// The broker epoch in the follower's last fetch, or `None` until the first fetch.
    pub(super) broker_epoch: Option<BrokerEpoch>,
    /// The latest time for which the follower is known to have all records that the leader had at
    /// that time. An ISR member counts as caught up at the start of the leader epoch. The value is
    /// reset to `None` when the follower leaves the ISR.
    last_caught_up_ms: Option<u64>,
    /// The shortest observed time between a fetch that returned records and the follower's next
    /// fetch.
    round_trip_ms: Option<u64>,
    /// The last time at which the follower made progress while `acks=all` producers were waiting
    /// for it.
    last_paced_ms: Option<u64>,
    /// True if the follower has held producers back for a long time, and has not rejoined the ISR
    /// since. The flag of an ISR member can be outdated.
    pub(super) is_slow: bool,
    /// True if a request had waited long for the records that the follower's last fetch confirmed
    /// or requested.
    pub(super) is_late: bool,
    /// The time at which the follower last joined the ISR within this leader epoch, or 0 if it has
    /// not joined in this epoch.
    pub(super) joined_ms: u64,
    last_fetch_ms: u64,
    /// The leader's log end offset at the follower's last fetch, or at the start of the leader
    /// epoch if there has been no fetch since. The value is reset to `None` when the follower
    /// leaves the ISR.
    leader_end_at_last_fetch: Option<Offset>,
    progress: Progress,
}

/// The leader's assessment of whether a follower is advancing from one fetch to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Progress {
    /// The follower's fetch offset has advanced, or the previous response had no records for the
    /// follower.
    #[default]
    Advancing,
    /// The follower was advancing, but other partitions filled the last response. The follower is
    /// therefore not stuck if it requests the same offset again.
    Skipped,
    /// The follower has requested the same records again.
    Stuck,
}

/// The facts about one follower fetch that the leader records.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fetched {
    pub(super) at_ms: u64,
    pub(super) broker_epoch: BrokerEpoch,
    pub(super) fetch_offset: Offset,
    pub(super) log_start_offset: Offset,
    pub(super) leader_end: Offset,
    /// True if `acks=all` producers are waiting for this follower. See `pacing`.
    pub(super) is_pacing: bool,
}

impl RemoteReplica {
    /// Resets the follower's progress at the start of a leader epoch. Fetches from earlier epochs
    /// no longer count, because another broker may have led in between without this broker's
    /// knowledge, and the follower may have truncated its log for that leader.
    ///
    /// A follower in the ISR gets the full lag time from now to catch up. A follower outside the
    /// ISR must fetch before it can hold back the high watermark.
    pub(super) fn begin_epoch(&mut self, now_ms: u64, leader_end: Offset, is_in_sync: bool) {
        *self = Self {
            broker_epoch: self.broker_epoch,
            last_caught_up_ms: is_in_sync.then_some(now_ms),
            last_fetch_ms: now_ms,
            leader_end_at_last_fetch: Some(leader_end),
            ..Self::default()
        };
    }

    /// Records that the follower has joined the ISR. The follower is no longer marked as slow, and
    /// the time limit for holding back producers starts again.
    pub(super) fn on_joined(&mut self, now_ms: u64) {
        self.is_slow = false;
        self.joined_ms = now_ms;
    }

    /// Marks the follower as lagging until it catches up again. An earlier caught-up time must not
    /// count, because acknowledgments would then wait for the follower to fetch all records that it
    /// has missed since.
    pub(super) const fn forget_caught_up(&mut self) {
        self.last_caught_up_ms = None;
        self.last_paced_ms = None;
        self.leader_end_at_last_fetch = None;
    }

    pub(super) fn record(&mut self, fetched: Fetched) {
        let offset = Some(fetched.fetch_offset);
        let is_advancing = offset > self.log_end_offset
            || offset >= self.leader_end_at_last_fetch
            || self.progress == Progress::Skipped;
        let had_records = self.log_end_offset.is_some_and(|end| {
            end < fetched.fetch_offset && Some(end) < self.leader_end_at_last_fetch
        });
        if had_records {
            let elapsed_ms = fetched.at_ms.saturating_sub(self.last_fetch_ms);
            self.round_trip_ms = Some(self.round_trip_ms.unwrap_or(elapsed_ms).min(elapsed_ms));
        }
        self.progress = if is_advancing { Progress::Advancing } else { Progress::Stuck };
        if fetched.is_pacing && is_advancing {
            self.last_paced_ms = Some(fetched.at_ms);
        }
        let caught_up_ms = if fetched.fetch_offset >= fetched.leader_end {
            Some(fetched.at_ms)
        } else if self
            .leader_end_at_last_fetch
            .is_some_and(|end| self.log_end_offset.is_some() && fetched.fetch_offset >= end)
        {
            // The follower now has all records that the leader had at the previous fetch, so the
            // follower counts as caught up at the time of that fetch.
            Some(self.last_fetch_ms)
        } else {
            None
        };
        self.last_caught_up_ms = self.last_caught_up_ms.max(caught_up_ms);
        self.leader_end_at_last_fetch = self.leader_end_at_last_fetch.max(Some(fetched.leader_end));
        self.last_fetch_ms = fetched.at_ms;
        self.log_start_offset = Some(fetched.log_start_offset);
        self.log_end_offset = Some(fetched.fetch_offset);
        self.broker_epoch = Some(fetched.broker_epoch);
    }

    pub(super) fn on_skipped(&mut self) {
        if self.progress == Progress::Advancing {
            self.progress = Progress::Skipped;
        }
    }

    /// Records that the follower repeated its last fetch, which had reached the log end, at
    /// `at_ms`.
    pub(super) fn repeat_fetch(&mut self, at_ms: u64) {
        self.last_fetch_ms = self.last_fetch_ms.max(at_ms);
        self.last_caught_up_ms = self.last_caught_up_ms.max(Some(at_ms));
    }

    /// Returns whether the follower has fetched within half of `lag_max_ms`, however far behind it
    /// is. The start of the leader epoch counts as a fetch.
    ///
    /// The limit is half the lag time because a stopped follower may have last caught up shortly
    /// before its last fetch. With the full time, that follower would still count as fetching when
    /// it is removed from the ISR.
    pub(super) const fn is_fetching(&self, now_ms: u64, lag_max_ms: u64) -> bool {
        now_ms.saturating_sub(self.last_fetch_ms) <= lag_max_ms / 2
    }

    /// Returns whether the follower's last fetch was at or after `then_ms`. The start of the leader
    /// epoch counts as a fetch.
    pub(super) const fn has_fetched_since(&self, then_ms: u64) -> bool {
        self.last_fetch_ms >= then_ms
    }

    /// Returns the last time at which the follower was caught up, or made progress while `acks=all`
    /// producers were waiting for it.
    pub(super) fn last_caught_up_ms(&self) -> Option<u64> {
        self.last_caught_up_ms.max(self.last_paced_ms)
    }

    /// Returns the part of a request's wait that the distance to the follower explains. A record
    /// waits for the next fetch, and the fetch after that confirms the record.
    pub(super) fn travel_ms(&self) -> u64 {
        2 * self.round_trip_ms.unwrap_or(0).min(ROUND_TRIP_MS_MAX)
    }

    /// Returns whether the follower has reached `leader_end`. If the log never had a record, the
    /// result is true even before the follower's first fetch, because the follower may still be
    /// busy creating thousands of such logs.
    fn has_everything(&self, leader_end: Offset) -> bool {
        self.log_end_offset.unwrap_or(Offset::ZERO) == leader_end
    }

    /// Returns whether the follower has the leader's whole log, or was caught up within the last
    /// `lag_max_ms` milliseconds. Making progress while `acks=all` producers wait also counts as
    /// being caught up.
    pub(super) fn is_caught_up(&self, leader_end: Offset, now_ms: u64, lag_max_ms: u64) -> bool {
        self.has_everything(leader_end)
            || self
                .last_caught_up_ms()
                .is_some_and(|then| now_ms.saturating_sub(then) <= lag_max_ms)
    }

    /// Returns the time at which the follower stops counting as caught up unless it makes progress.
    /// Returns `None` if the follower has the whole log, or has no caught-up time.
    pub(super) fn falls_behind_ms(&self, leader_end: Offset, lag_max_ms: u64) -> Option<u64> {
        if self.has_everything(leader_end) {
            return None;
        }
        let then = self.last_caught_up_ms()?;
        Some(then.saturating_add(lag_max_ms).saturating_add(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_shortest_round_trip_up_to_a_second_excuses_a_wait() {
        for (first_ms, later_ms, travel_ms) in [(800, 800, 1600), (10, 800, 20), (5000, 5000, 2000)]
        {
            let (mut follower, mut at_ms) = (RemoteReplica::default(), 0);
            for offset in 0..50 {
                at_ms += if offset < 3 { first_ms } else { later_ms };
                follower.record(Fetched {
                    at_ms,
                    broker_epoch: BrokerEpoch::NONE,
                    fetch_offset: Offset(offset),
                    log_start_offset: Offset::ZERO,
                    leader_end: Offset(offset + 1),
                    is_pacing: true,
                });
            }
            assert_eq!(follower.travel_ms(), travel_ms);
        }
    }

    #[test]
    fn a_skipped_fetch_counts_as_progress_unless_the_follower_is_stuck() {
        let mut follower = RemoteReplica::default();
        let fetches = [(1, 5, true), (2, 5, false), (3, 5, true), (4, 5, false), (5, 6, false)];
        let caught_up_ms = fetches.map(|(at_ms, offset, is_skipped)| {
            follower.record(Fetched {
                at_ms,
                broker_epoch: BrokerEpoch::NONE,
                fetch_offset: Offset(offset),
                log_start_offset: Offset::ZERO,
                leader_end: Offset(100),
                is_pacing: true,
            });
            if is_skipped {
                follower.on_skipped();
            }
            follower.last_caught_up_ms().unwrap()
        });
        assert_eq!(caught_up_ms, [1, 2, 2, 2, 5]);
    }
}
