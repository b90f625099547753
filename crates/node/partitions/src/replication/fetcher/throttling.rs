//! Throttled replication on the side of followers (KIP-73): a fetcher leaves partitions out while
//! the quota is exceeded.
//!
//! Invariant: replicas that are in sync are not held back, nor are those that have everything that
//! is committed: their next fetch makes them so.

use super::Fetcher;
use crate::LocalPartition;
use context::metadata_cache::Published;
use protocol::ids::BrokerId;
use std::future::pending;
use storage::directories::TopicIdPartition;
use tokio::time::Instant;

impl Fetcher {
    /// Leaves out what has to wait for the quota, and takes in what need not wait any more. Returns
    /// when there will be quota for those that wait.
    pub(super) fn hold_back(&mut self) -> Option<Instant> {
        let quota = &self.parts.quotas.follower;
        let free_ms = quota.exceeded_until_ms();
        if free_ms.is_none() && self.held_back.is_empty() {
            return None;
        }
        let published = self.parts.metadata.current();
        for id in std::mem::take(&mut self.held_back) {
            if free_ms.is_some() && self.has_to_wait(id, &published) {
                self.held_back.insert(id);
            } else {
                if !self.id.is_catch_up() {
                    self.catching_up.insert(id);
                }
                self.refresh(id);
            }
        }
        let free_ms = free_ms?;
        let fetched = self.lagging.iter().copied().filter(|id| self.session.wanted(*id).is_some());
        let fetched: Vec<_> = fetched.filter(|id| self.has_to_wait(*id, &published)).collect();
        for id in fetched {
            self.session.forget(id);
            if !self.id.is_catch_up() {
                // The responses for replicas in sync must not stay small meanwhile.
                self.catching_up.remove(id);
            }
            self.held_back.insert(id);
        }
        let free = self.parts.environment.clock.instant_at(free_ms);
        free.filter(|_| !self.held_back.is_empty())
    }

    /// Whether a partition is throttled and lags behind.
    fn has_to_wait(&self, id: TopicIdPartition, published: &Published) -> bool {
        let Some(followed) = self.progress.find(id) else {
            return false;
        };
        self.parts.quotas.follower.is_throttled(followed.partition.topic_partition())
            && followed.lag() != Some(0)
            && !is_in_sync(id, self.parts.local, published)
    }

    /// Completes when a partition that is held back has come to be in sync: its leader had heard of
    /// its last records before, and waits for it with acknowledgements from now on.
    pub(super) async fn in_sync_after_all(&self) {
        if self.held_back.is_empty() {
            return pending().await;
        }
        let local = self.parts.local;
        let is_one_in_sync = |published: &Published| {
            self.held_back.iter().any(|id| is_in_sync(*id, local, published))
        };
        self.parts.metadata.until(is_one_in_sync).await;
    }

    /// Charges the quota with what was fetched of a partition, if it is throttled.
    pub(super) fn charge(&self, partition: &LocalPartition, bytes: usize) {
        let quota = &self.parts.quotas.follower;
        if quota.is_throttled(partition.topic_partition()) {
            quota.record(bytes);
        }
    }
}

pub(super) fn is_in_sync(id: TopicIdPartition, local: BrokerId, published: &Published) -> bool {
    let partition = published.image.topics().partition(id.topic_id, id.partition);
    partition.is_some_and(|partition| partition.isr.contains(&local.0))
}
