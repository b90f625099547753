//! Parked followers: the partition is idle, so the follower's fetch session no longer visits it.
//!
//! Each request of the session still counts as a fetch at the parked offset. The shell reports the
//! time of the latest one before any other call, so an idle partition costs nothing per request.
//!
//! Invariant: a follower stays parked only while a real fetch would change nothing but its time.
//! It is in the ISR, has the whole log, and knows the high watermark and the log start offset.

use protocol::ids::{BrokerId, Offset};

use super::Leader;
use crate::waiters::Watched;
use crate::{Effect, FollowerFetch, ReadBounds, WaiterId, Wake};

impl Leader {
    /// Parks a follower whose last response had `bounds`, if the partition is idle for it.
    pub(crate) fn park_follower(
        &mut self,
        fetch: &FollowerFetch,
        log_end: Offset,
        bounds: ReadBounds,
    ) -> Option<WaiterId> {
        let follower = self.followers.get(&fetch.replica)?;
        let is_idle = self.isr.committed.contains(&fetch.replica)
            && fetch.fetch_offset == log_end
            && follower.log_end_offset == Some(log_end)
            && bounds.high_watermark == log_end;
        let is_parked = self.parked.get(&fetch.replica).is_some_and(|id| self.waiters.has(*id));
        if !is_idle || is_parked {
            return None;
        }
        let id = self.waiters.park(Watched::LogEnd, bounds);
        self.parked.insert(fetch.replica, id);
        Some(id)
    }

    /// Notes a request of the session in which a follower is parked as `waiter`.
    pub(crate) fn on_session_fetch(&mut self, waiter: WaiterId, at_ms: u64) {
        let parked = self.parked.iter().find(|(_, id)| **id == waiter && self.waiters.has(waiter));
        if let Some(follower) = parked.and_then(|(broker, _)| self.followers.get_mut(broker)) {
            follower.repeat_fetch(at_ms);
        }
    }

    /// Unparks a follower that has fetched outside of the session in which it is parked. That fetch
    /// may be a delayed one with an older offset, which only a real fetch corrects.
    pub(super) fn unpark_follower(&mut self, broker: BrokerId, effects: &mut Vec<Effect>) {
        if let Some(id) = self.parked.remove(&broker).filter(|id| self.waiters.remove(*id)) {
            effects.push(Effect::Wake(id, Wake::Satisfied));
        }
    }

    /// Unparks the followers that have left the ISR: only a real fetch brings them back.
    pub(super) fn unpark_outside_isr(&mut self, effects: &mut Vec<Effect>) {
        while let Some(&broker) = self.parked.keys().find(|id| !self.isr.committed.contains(id)) {
            self.unpark_follower(broker, effects);
        }
    }
}
