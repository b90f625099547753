//! Handles a follower's fetch on the leader. The fetch both reports the follower's progress and
//! requests the next records.

use protocol::ErrorCode;
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};

use super::Leader;
use super::remote_replica::Fetched;
use crate::partition::ReplicaState;
use crate::read::{bounds, divergence};
use crate::{Context, Effect, Read};

/// The fields of a follower's fetch request for one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FollowerFetch {
    /// The broker id of the follower.
    pub replica: BrokerId,
    /// The follower's broker epoch, or [`BrokerEpoch::NONE`] if the request does not include it.
    pub broker_epoch: BrokerEpoch,
    /// The current leader epoch as known to the follower. The epoch is mandatory, because a
    /// follower in a different epoch may have different records at the same offsets (KIP-320).
    pub current_leader_epoch: LeaderEpoch,
    /// The follower's log end offset.
    pub fetch_offset: Offset,
    /// The latest leader epoch in the follower's log, or `None` if the request has no such epoch,
    /// for example because that log is empty.
    pub last_fetched_epoch: Option<LeaderEpoch>,
    /// The follower's log start offset.
    pub log_start_offset: Offset,
}

impl Leader {
    pub(crate) fn on_follower_fetch(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        fetch: &FollowerFetch,
        effects: &mut Vec<Effect>,
    ) -> Result<Read, ErrorCode> {
        let read = self.read_for_follower(context, state, fetch)?;
        self.unpark_follower(fetch.replica, effects);
        if let Read::Diverging { .. } = read {
            // The follower's log has diverged, so its fetch offset does not show which of the
            // leader's records it has. Do not record the offset as progress.
            return Ok(read);
        }
        let leader_end = context.log.log_end_offset();
        let mut follower = self.followers.get(&fetch.replica).copied().unwrap_or_default();
        let previous_end = follower.log_end_offset.unwrap_or(fetch.fetch_offset);
        follower.record(Fetched {
            at_ms: context.now.monotonic_ms,
            broker_epoch: fetch.broker_epoch,
            fetch_offset: fetch.fetch_offset,
            log_start_offset: fetch.log_start_offset,
            leader_end,
            is_pacing: self.isr.committed.contains(&fetch.replica)
                && self.pacing.waits_for(fetch.fetch_offset),
        });
        let is_kept_out = follower.is_slow && self.keeps_slow_follower_out(context, fetch.replica);
        if is_kept_out {
            follower.forget_caught_up();
        }
        self.followers.insert(fetch.replica, follower);
        if self.check_pace(context, fetch.replica, previous_end, effects) {
            self.propose_shrink(context, state, effects);
        }
        if !is_kept_out {
            self.propose_expand(context, state, fetch.replica, effects);
        }
        self.settle(context, state, effects);
        let bounds = bounds(context.log, state.high_watermark);
        Ok(Read::Records { end_offset: leader_end, bounds })
    }

    /// Returns the range that a follower may read, or the point at which its log diverges, without
    /// recording the follower's progress.
    pub(crate) fn read_for_follower(
        &self,
        context: &Context<'_>,
        state: &ReplicaState,
        fetch: &FollowerFetch,
    ) -> Result<Read, ErrorCode> {
        self.check_follower(context, fetch)?;
        let bounds = bounds(context.log, state.high_watermark);
        let parts_at = divergence(context.log, fetch.fetch_offset, fetch.last_fetched_epoch)?;
        Ok(match parts_at {
            Some(end) => Read::Diverging { end, bounds },
            None => Read::Records { end_offset: context.log.log_end_offset(), bounds },
        })
    }

    fn check_follower(
        &self,
        context: &Context<'_>,
        fetch: &FollowerFetch,
    ) -> Result<(), ErrorCode> {
        let follower = self.followers.get(&fetch.replica);
        // An unknown follower may have learned of a reassignment before this leader has, so return
        // a retriable error.
        let follower = follower.ok_or(ErrorCode::UNKNOWN_LEADER_EPOCH)?;
        let registered = context.brokers.state_of(fetch.replica);
        let newest = registered.map(|state| state.epoch).max(follower.broker_epoch);
        let is_stale = fetch.broker_epoch != BrokerEpoch::NONE
            && newest.is_some_and(|newest| fetch.broker_epoch < newest);
        if is_stale {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        Ok(())
    }
}
