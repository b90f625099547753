//! The task that loads a share partition: it reads the state, restarts a stale one, and stores a
//! start offset if there is none.
//!
//! Departs from Kafka in that the start offset from `share.auto.offset.reset` is stored before the
//! first delivery. Kafka stores it with the first acknowledgement, and with `latest` skips the
//! records that were written before a failover until then.

use std::sync::Arc;
use std::time::Duration;

use config::OffsetReset;
use coordinator::share_state::{ShareState, StateRequest, StateResult};
use protocol::ErrorCode;
use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::{LeaderEpoch, Offset};
use replica::Isolation;
use replica::share::{SharePartition, is_marked, restart_offset};
use tracing::warn;

use super::partition::{LedShare, Life, Storing};
use crate::partitions::{LocalPartition, OffsetLookup, OffsetQuery};

/// The backoff while a new leader does not know the end of its log yet (KIP-207).
const OFFSET_BACKOFF: Duration = Duration::from_millis(50);
/// The leader epoch of a read that fences no leader.
const ANY_EPOCH: i32 = -1;

impl LedShare {
    /// Loads the state, unless all sessions let go of the share partition first.
    pub(super) async fn load(self: Arc<Self>, offset_reset: OffsetReset) {
        while Arc::strong_count(&self) > 1 && self.check_leadership() {
            match self.try_load(offset_reset).await {
                Ok((core, storing)) => {
                    let mut state = self.lock();
                    if let Life::Loading = state.life {
                        state.life = Life::Active { core, storing };
                        state.notify_fetches();
                    }
                    return;
                }
                Err(ErrorCode::OFFSET_NOT_AVAILABLE) => {
                    self.owner.environment.timers.sleep(OFFSET_BACKOFF).await;
                }
                Err(error) => self.on_failure("load", error).await,
            }
        }
        self.end_once(None);
    }

    async fn try_load(
        &self,
        offset_reset: OffsetReset,
    ) -> Result<(SharePartition, Storing), ErrorCode> {
        let stored = self.read_valid_state().await?;
        // After a reset, Kafka's coordinator stores epoch 0 until the leader epoch changes.
        let has_markers = self.served_epoch().await? == self.leader_epoch.0;
        let storing = Storing { state_epoch: stored.state_epoch, has_markers };
        let (partition, batches) = (self.led_partition()?, batches_of(&stored));
        let start_offset = match stored.start_offset {
            ..0 => self.reset_offset(&partition, offset_reset).await?,
            offset => Offset(offset),
        };
        let core = SharePartition::load(start_offset, &batches);
        let write = core.first_write();
        // An operator may have reset the group to an offset beyond the end.
        let is_in_log = write.end_offset <= partition.log().log_end_offset();
        drop(partition);
        if stored.start_offset < 0 || has_markers && is_in_log && !is_marked(&batches) {
            self.send(&self.request_of(&write, storing)).await?;
        }
        Ok((core, storing))
    }

    /// Reads the state, fences earlier leaders, and restarts a state that the log has lost.
    async fn read_valid_state(&self) -> StateResult {
        // Fencing overwrites the served epoch. If this leader failed between that and the restart,
        // the next could not tell that the state is stale, so it is checked first.
        let stored = self.send(&StateRequest::Read { leader_epoch: ANY_EPOCH }).await?;
        let (served_epoch, leader_epoch) = (self.served_epoch().await?, self.leader_epoch.0);
        if served_epoch < leader_epoch {
            self.restart_if_stale(&stored, served_epoch).await?;
        }
        loop {
            let stored = self.send(&StateRequest::Read { leader_epoch }).await?;
            // Any earlier leader may have written meanwhile.
            if !self.restart_if_stale(&stored, served_epoch.max(leader_epoch - 1)).await? {
                return Ok(stored);
            }
        }
    }

    /// Returns whether the state was stale. It has no end marker afterwards.
    async fn restart_if_stale(
        &self,
        stored: &ShareState,
        served_epoch: i32,
    ) -> Result<bool, ErrorCode> {
        let partition = self.led_partition()?;
        let epoch_end = partition.log().end_offset_for_epoch(LeaderEpoch(served_epoch));
        let end = epoch_end.map_or_else(|| partition.log().log_end_offset(), |(_, end)| end);
        let Some(offset) = restart_offset(Offset(stored.start_offset), &batches_of(stored), end)
        else {
            return Ok(false);
        };
        let (id, group) = (partition.topic_partition(), self.key.group.as_str());
        warn!(
            "{id} has lost its records from offset {end} on: share group {group:?} restarts \
             at {offset}"
        );
        drop(partition);
        let restart =
            StateRequest::Initialize { state_epoch: stored.state_epoch, start_offset: offset.0 };
        self.send(&restart).await.map(|_| true)
    }

    async fn served_epoch(&self) -> Result<i32, ErrorCode> {
        Ok(self.send(&StateRequest::Summarize).await?.leader_epoch)
    }

    fn led_partition(&self) -> Result<Arc<LocalPartition>, ErrorCode> {
        let partition = self.partition.upgrade().filter(|partition| self.is_led_in(partition));
        partition.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)
    }

    async fn reset_offset(
        &self,
        partition: &LocalPartition,
        offset_reset: OffsetReset,
    ) -> Result<Offset, ErrorCode> {
        let find = async |query| {
            let (isolation, epoch) = (Some(Isolation::ReadUncommitted), Some(self.leader_epoch));
            let lookup = OffsetLookup { query, isolation, current_leader_epoch: epoch };
            partition.look_up_offset(&lookup).await.map(|found| found.map(|it| it.offset))
        };
        let found = match offset_reset {
            OffsetReset::Earliest => find(OffsetQuery::Earliest).await?,
            OffsetReset::Latest => find(OffsetQuery::Latest).await?,
            OffsetReset::ByDuration(age) => {
                let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
                let since_ms = self.owner.environment.clock.wall_ms().saturating_sub(age_ms);
                // First, so that a record that is written in between is not skipped.
                let latest = find(OffsetQuery::Latest).await?;
                find(OffsetQuery::Timestamp(since_ms.max(0))).await?.or(latest)
            }
        };
        found.ok_or(ErrorCode::OFFSET_NOT_AVAILABLE)
    }
}

fn batches_of(state: &ShareState) -> Vec<StateBatch> {
    state.batches.iter().map(Into::into).collect()
}
