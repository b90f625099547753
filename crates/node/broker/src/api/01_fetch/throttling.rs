//! Throttled replication on the side of leaders (KIP-73).
//!
//! Invariant: replicas that are in sync or about to be are never held back, because producers wait
//! for them. What they are sent counts all the same.

use super::reading::Fetch;
use super::request::Reader;
use super::round::{Part, Round};
use partitions::LocalPartition;
use protocol::ids::BrokerId;
use std::future::pending;

/// The effect of the quota on what a follower reads of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Throttling {
    None,
    /// Its bytes are counted.
    Counted,
    /// It gets nothing for now.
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

    /// The bytes that a partition may add to a round at most.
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

    /// Waits until partitions that are held back may be read again, and returns their places.
    pub(super) async fn released(&self, round: &Round) -> Vec<usize> {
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
    /// The same under the quota of the leader.
    pub(super) fn under(mut self, throttling: Throttling) -> Self {
        self.is_throttled = throttling != Throttling::None;
        if throttling == Throttling::HeldBack && self.size_there > 0 {
            self.records = None;
            self.size_there = 0;
            self.continues = false;
            self.is_held_back = true;
        }
        self
    }
}
