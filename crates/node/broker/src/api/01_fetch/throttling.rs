//! Applies the leader's replication quota to the fetches of followers (KIP-73).
//!
//! Invariant: records are never withheld from a follower that is in the ISR or about to join it,
//! because producers wait for that follower. The bytes sent to such a follower still count against
//! the quota.

use super::reading::Fetch;
use super::request::Reader;
use super::round::{Part, Round};
use partitions::{Few, LocalPartition};
use protocol::ids::BrokerId;
use std::future::pending;

/// The effect of the leader's replication quota on a follower's read of one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Throttling {
    None,
    /// The follower gets the records, and their bytes count against the quota.
    Counted,
    /// The follower gets no records while the quota is exceeded.
    HeldBack,
}

impl Fetch {
    pub(super) fn throttling(&self, partition: &LocalPartition, replica: BrokerId) -> Throttling {
        let quota = &self.broker.replication_quotas.leader;
        match quota.is_throttled(partition.topic_partition()) {
            false => Throttling::None,
            true if quota.exceeded_until_ms().is_none() => Throttling::Counted,
            true if partition.is_waited_for(replica) => Throttling::Counted,
            true => Throttling::HeldBack,
        }
    }

    /// Returns the maximum bytes that the replication quota lets `partition` add to `round`, or
    /// `usize::MAX` if the quota does not limit this read.
    pub(super) fn quota_left(&self, partition: &LocalPartition, round: &Round) -> usize {
        let quota = &self.broker.replication_quotas.leader;
        match self.reader {
            Reader::Replica(replica)
                if quota.is_throttled(partition.topic_partition())
                    && !partition.is_waited_for(replica.id) =>
            {
                quota.window_bytes().saturating_sub(round.throttled_bytes)
            }
            _ => usize::MAX,
        }
    }

    /// Waits until the replication quota is no longer exceeded, and returns the indexes of the
    /// partitions whose records were withheld. Never completes if no records were withheld.
    pub(super) async fn released(&self, round: &Round) -> Few<usize> {
        if round.held_back_count == 0 {
            return pending().await;
        }
        let environment = &self.broker.environment;
        let quota = &self.broker.replication_quotas.leader;
        while let Some(free_ms) = quota.exceeded_until_ms() {
            match environment.clock.instant_at(free_ms) {
                Some(free) => environment.timers.sleep_until(free).await,
                None => pending().await,
            }
        }
        let places = round.parts.iter().enumerate().filter(|(_, part)| part.is_held_back);
        places.map(|(place, _)| place).collect()
    }
}

impl Part {
    /// Applies the leader's replication quota to this result. Unless `throttling` is `None`, marks
    /// the result as counted against the quota. With `HeldBack`, also removes the result's records.
    pub(super) fn under(mut self, throttling: Throttling) -> Self {
        self.is_throttled = throttling != Throttling::None;
        if throttling == Throttling::HeldBack && self.size_available > 0 {
            self.records = None;
            self.size_available = 0;
            self.continues = false;
            self.is_held_back = true;
        }
        self
    }
}
