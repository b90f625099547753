//! Followers that hold producers back for long, as one with a degraded disk or link does.
//!
//! A follower stays in the ISR while it sets the pace of `acks=all` producers; see `pacing`. It is
//! slow once it has done so for 30 s without reaching the log end promptly.
//!
//! Invariant: a slow follower leaves the ISR only if that helps and keeps a second copy. Another
//! follower must keep up, and two replicas and `min.insync.replicas` must remain.

use std::collections::BTreeSet;

use protocol::ids::BrokerId;
use protocol::mutant;

use super::Leader;
use crate::{Context, Effect};

/// Kafka's default of `replica.lag.time.max.ms`, so Kafka never keeps a follower for longer.
const PACING_MS_MAX: u64 = 30_000;

/// A follower that has held producers back, and is still fetching without catching up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlowFollower {
    pub broker: BrokerId,
    /// Whether the producers still wait for the follower.
    pub is_in_sync: bool,
}

impl Leader {
    /// Checks a follower that has just fetched; returns whether it is slow and in the ISR.
    pub(super) fn check_pace(
        &mut self,
        context: &Context<'_>,
        broker: BrokerId,
        effects: &mut Vec<Effect>,
    ) -> bool {
        let Some(follower) = self.followers.get_mut(&broker) else {
            return false;
        };
        let now_ms = context.now.monotonic_ms;
        let limit_ms = PACING_MS_MAX.max(context.replica_lag_time_max_ms);
        let is_slow = follower.is_setting_pace()
            && !follower.has_reached_end_within(now_ms, limit_ms)
            && now_ms.saturating_sub(follower.joined_ms) > limit_ms;
        if is_slow && !std::mem::replace(&mut follower.is_slow, true) {
            effects.push(Effect::FollowerIsSlow(broker));
        }
        is_slow
    }

    /// Removes the slow followers from `isr`, as far as the invariant allows.
    pub(super) fn remove_slow_followers(
        &self,
        context: &Context<'_>,
        isr: &mut BTreeSet<BrokerId>,
    ) {
        mutant!(slow_followers_throttle_producers_for_good { return });
        let (now_ms, lag_max_ms) = (context.now.monotonic_ms, context.replica_lag_time_max_ms);
        let another_keeps_up = self.followers.iter().any(|(broker, follower)| {
            isr.contains(broker) && follower.has_reached_end_within(now_ms, lag_max_ms)
        });
        let remaining_min = self.min_insync_replicas(context).max(2);
        for (broker, follower) in &self.followers {
            if follower.is_slow && another_keeps_up && isr.len() > remaining_min {
                isr.remove(broker);
            }
        }
    }

    /// The slow followers, inside and outside the ISR.
    pub(crate) fn slow_followers(&self, context: &Context<'_>) -> Vec<SlowFollower> {
        let (now_ms, lag_max_ms) = (context.now.monotonic_ms, context.replica_lag_time_max_ms);
        let followers = self.followers.iter();
        followers
            .filter(|(_, follower)| {
                follower.is_slow && follower.is_fetching(now_ms, 2 * lag_max_ms)
            })
            .map(|(broker, _)| SlowFollower {
                broker: *broker,
                is_in_sync: self.isr.committed.contains(broker),
            })
            .collect()
    }
}
