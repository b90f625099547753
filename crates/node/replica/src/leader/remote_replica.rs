//! A leader's knowledge of one follower, from the follower's fetches alone.

use protocol::ids::{BrokerEpoch, Offset};

/// A connection's pipelined requests are limited to about a second of work, and each takes two
/// fetches. A follower whose fetches take this much longer than its round trip therefore holds
/// producers back, even if each fetch gets all records.
const PROMPT_MS_MAX: u64 = 500;

/// A follower as its leader sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct RemoteReplica {
    /// None until the first fetch.
    pub(super) log_start_offset: Option<Offset>,
    /// None until the first fetch. Everything below is in the follower's log.
    pub(super) log_end_offset: Option<Offset>,
    /// The epoch of the last fetch; none until the first.
    pub(super) broker_epoch: Option<BrokerEpoch>,
    /// The last time when the follower had everything that the leader had then; none if it never
    /// did.
    last_caught_up_ms: Option<u64>,
    /// The last of those times that the follower has confirmed within [`PROMPT_MS_MAX`].
    last_kept_up_ms: Option<u64>,
    /// The shortest time in which the follower has fetched records and asked for the next ones.
    round_trip_ms: Option<u64>,
    /// The last time when the follower made progress while producers waited for it.
    last_paced_ms: Option<u64>,
    /// Whether the follower has held producers back for long, and has not caught up since.
    pub(super) is_slow: bool,
    /// The time at which the follower last joined the ISR within this leader epoch.
    pub(super) joined_ms: u64,
    last_fetch_ms: u64,
    /// The leader's log end at the last fetch.
    leader_end_at_last_fetch: Option<Offset>,
    progress: Progress,
}

/// The outcome of the last response to a follower's fetch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Progress {
    /// The follower has appended the records that it was sent.
    #[default]
    Advancing,
    /// Likewise, and the last response was filled by other partitions.
    Skipped,
    /// The follower has requested the same records again.
    Stuck,
}

/// The positions in a follower's fetch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fetched {
    pub(super) at_ms: u64,
    pub(super) broker_epoch: BrokerEpoch,
    pub(super) fetch_offset: Offset,
    pub(super) log_start_offset: Offset,
    pub(super) leader_end: Offset,
    /// Whether the producers wait for this follower; see `pacing`.
    pub(super) is_pacing: bool,
}

impl RemoteReplica {
    /// Begins a leader epoch: nothing counts that was fetched in an earlier one, because another
    /// leader may have led in between without our hearing of it, and the follower may have
    /// truncated for that one. A replica in sync has from now on its full time to catch up; one
    /// that is not must fetch before it holds anything back.
    pub(super) fn begin_epoch(&mut self, now_ms: u64, leader_end: Offset, is_in_sync: bool) {
        *self = Self {
            broker_epoch: self.broker_epoch,
            last_caught_up_ms: is_in_sync.then_some(now_ms),
            last_kept_up_ms: is_in_sync.then_some(now_ms),
            last_fetch_ms: now_ms,
            leader_end_at_last_fetch: Some(leader_end),
            ..Self::default()
        };
    }

    /// Starts the time in which a follower that joins the ISR may set the producers' pace.
    pub(super) fn on_joined(&mut self, now_ms: u64) {
        self.is_slow = false;
        self.joined_ms = now_ms;
    }

    /// Has it count as lagging behind until it has fetched everything again. What it had when it
    /// was away is no sign of that: acknowledgements would wait for all that it has missed since.
    pub(super) const fn forget_caught_up(&mut self) {
        self.last_caught_up_ms = None;
        self.last_kept_up_ms = None;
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
            // It has by now all that there was when it fetched the time before.
            Some(self.last_fetch_ms)
        } else {
            None
        };
        self.last_caught_up_ms = self.last_caught_up_ms.max(caught_up_ms);
        let delay_ms_max = PROMPT_MS_MAX + self.round_trip_ms.unwrap_or(0);
        let kept_up_ms =
            caught_up_ms.filter(|then| fetched.at_ms.saturating_sub(*then) < delay_ms_max);
        self.last_kept_up_ms = self.last_kept_up_ms.max(kept_up_ms);
        self.is_slow &= kept_up_ms.is_none();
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

    /// Notes that the last fetch, which had reached the log end, was repeated at `at_ms`.
    pub(super) fn repeat_fetch(&mut self, at_ms: u64) {
        self.last_fetch_ms = self.last_fetch_ms.max(at_ms);
        self.last_caught_up_ms = self.last_caught_up_ms.max(Some(at_ms));
        self.last_kept_up_ms = self.last_kept_up_ms.max(Some(at_ms));
    }

    /// Whether it still fetches, if only the beginning of what it lacks. One that has stopped may
    /// have caught up for the last time a little before its last fetch, so it must not take the
    /// full time to see that.
    pub(super) const fn is_fetching(&self, now_ms: u64, lag_max_ms: u64) -> bool {
        now_ms.saturating_sub(self.last_fetch_ms) <= lag_max_ms / 2
    }

    /// Whether it has fetched since then, or the epoch has begun since.
    pub(super) const fn has_fetched_since(&self, then_ms: u64) -> bool {
        self.last_fetch_ms >= then_ms
    }

    /// The last time when the follower had caught up or set the producers' pace.
    pub(super) fn last_caught_up_ms(&self) -> Option<u64> {
        self.last_caught_up_ms.max(self.last_paced_ms)
    }

    /// Whether the follower has promptly reached the leader's log end within the last `ms`. Setting
    /// the producers' pace does not count.
    pub(super) fn has_reached_end_within(&self, now_ms: u64, ms: u64) -> bool {
        self.last_kept_up_ms.is_some_and(|then| now_ms.saturating_sub(then) <= ms)
    }

    /// Whether the follower has set the producers' pace since it last reached the log end.
    pub(super) fn is_setting_pace(&self) -> bool {
        self.last_paced_ms > self.last_caught_up_ms
    }

    /// A follower lacks nothing of a log that never had a record, even before its first fetch. It
    /// may still be creating thousands of such logs.
    fn has_everything(&self, leader_end: Offset) -> bool {
        self.log_end_offset.unwrap_or(Offset::ZERO) == leader_end
    }

    /// Whether the follower has all of the leader's log, or had not too long ago.
    pub(super) fn is_caught_up(&self, leader_end: Offset, now_ms: u64, lag_max_ms: u64) -> bool {
        self.has_everything(leader_end)
            || self
                .last_caught_up_ms()
                .is_some_and(|then| now_ms.saturating_sub(then) <= lag_max_ms)
    }

    /// From when on it does not count as caught up if nothing happens; none if it has everything.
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
    fn a_follower_whose_fetches_get_everything_keeps_up_unless_they_have_slowed_down() {
        for (first_ms, keeps_up) in [(800, true), (10, false)] {
            let (mut follower, mut at_ms) = (RemoteReplica::default(), 0);
            for offset in 0..50 {
                at_ms += if offset < 3 { first_ms } else { 800 };
                follower.record(Fetched {
                    at_ms,
                    broker_epoch: BrokerEpoch::NONE,
                    fetch_offset: Offset(offset),
                    log_start_offset: Offset::ZERO,
                    leader_end: Offset(offset + 1),
                    is_pacing: true,
                });
            }
            assert_eq!(follower.has_reached_end_within(at_ms, 30_000), keeps_up);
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
