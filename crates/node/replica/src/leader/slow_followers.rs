//! Detects followers that hold producers back for a long time, for example because of a degraded
//! disk or network link.
//!
//! A follower stays in the ISR while it makes progress and `acks=all` producers wait for it (see
//! `pacing`). Each partition reports the long waits, and [`crate::Paces`] judges the follower by
//! the reports of all partitions. A *slow* follower then leaves the ISR of each partition in which
//! a request waits long for it, and stays out while it is slow.
//!
//! Invariant: a slow follower is removed from the ISR only if the removal helps and leaves a second
//! copy of the records. Another follower must be keeping up, and the ISR must keep at least two
//! replicas and at least `min.insync.replicas`.

use std::collections::BTreeSet;

use protocol::ids::{BrokerId, Offset};
use protocol::mutant;

use super::Leader;
use crate::pace::{PROMPT_MS_MAX, SLOW_AFTER_MS, WAIT_MS_MAX};
use crate::{Context, Effect, LongWait, Pace};

/// A follower that has held producers back for a long time, and is still fetching without catching
/// up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlowFollower {
    pub broker: BrokerId,
    /// True if the follower is still in the ISR, so that producers still wait for it.
    pub is_in_sync: bool,
}

impl Leader {
    /// Reports how long a request has waited for a follower that has just fetched, and whose log
    /// ended at `previous_end` before. If the wait was long and the follower is slow, marks the
    /// follower, warns the operator, and returns `true`.
    pub(super) fn check_pace(
        &mut self,
        context: &Context<'_>,
        broker: BrokerId,
        previous_end: Offset,
        effects: &mut Vec<Effect>,
    ) -> bool {
        let follower = self.followers.get_mut(&broker);
        let Some(follower) = follower.filter(|_| self.isr.committed.contains(&broker)) else {
            return false;
        };
        let now_ms = context.now.monotonic_ms;
        let since_ms = self.pacing.waiting_since_ms(previous_end).unwrap_or(now_ms);
        let excess_ms = now_ms.saturating_sub(since_ms + follower.travel_ms());
        if excess_ms > PROMPT_MS_MAX {
            effects.push(Effect::FollowerIsLate(LongWait {
                follower: broker,
                since_ms,
                excess_ms,
            }));
        }
        follower.is_late = excess_ms > WAIT_MS_MAX;
        if !follower.is_late {
            follower.is_slow = follower.is_slow && pace_of(context, broker) == Pace::Slow;
            return false;
        }
        // A follower that has just rejoined gets the full time again, so the ISR does not flap.
        let limit_ms = SLOW_AFTER_MS.max(context.replica_lag_time_max_ms);
        let is_slow = now_ms.saturating_sub(follower.joined_ms) > limit_ms
            && pace_of(context, broker) == Pace::Slow;
        follower.is_slow = is_slow;
        if is_slow {
            effects.push(Effect::FollowerIsSlow(broker));
        }
        is_slow
    }

    /// Removes the slow followers from `isr`, provided that another follower keeps up, and that at
    /// least two replicas and `min.insync.replicas` remain.
    pub(super) fn remove_slow_followers(
        &self,
        context: &Context<'_>,
        isr: &mut BTreeSet<BrokerId>,
    ) {
        mutant!(slow_followers_throttle_producers_for_good { return });
        let another_keeps_up = |isr: &BTreeSet<BrokerId>| {
            self.followers.iter().any(|(broker, follower)| {
                isr.contains(broker)
                    && !follower.is_late
                    && pace_of(context, *broker) == Pace::KeepingUp
            })
        };
        let remaining_min = self.min_insync_replicas(context).max(2);
        for (broker, follower) in &self.followers {
            if follower.is_slow
                && follower.is_late
                && isr.len() > remaining_min
                && another_keeps_up(isr)
            {
                isr.remove(broker);
            }
        }
    }

    /// Returns whether a follower that was removed as slow must not rejoin yet. The follower can
    /// reach the log end of this partition only because the producers wait for it elsewhere.
    pub(super) fn keeps_slow_follower_out(&self, context: &Context<'_>, broker: BrokerId) -> bool {
        !self.isr.may_contain(broker)
            && self.isr.committed.len() >= self.min_insync_replicas(context).max(2)
            && pace_of(context, broker) == Pace::Slow
    }

    /// Returns the followers that are marked as slow and are still fetching, whether or not they
    /// are in the ISR.
    pub(crate) fn slow_followers(&self, context: &Context<'_>) -> Vec<SlowFollower> {
        let (now_ms, lag_max_ms) = (context.now.monotonic_ms, context.replica_lag_time_max_ms);
        let followers = self.followers.iter();
        followers
            .filter(|(broker, follower)| {
                follower.is_slow
                    && follower.is_fetching(now_ms, 2 * lag_max_ms)
                    && (!self.isr.committed.contains(broker)
                        || pace_of(context, **broker) == Pace::Slow)
            })
            .map(|(broker, _)| SlowFollower {
                broker: *broker,
                is_in_sync: self.isr.committed.contains(broker),
            })
            .collect()
    }
}

fn pace_of(context: &Context<'_>, follower: BrokerId) -> Pace {
    context.brokers.pace_of(follower, context.now.monotonic_ms, context.replica_lag_time_max_ms)
}
