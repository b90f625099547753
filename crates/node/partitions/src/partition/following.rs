//! The follower side of a partition: determines the next fetch, and applies the leader's responses
//! to the log.
//!
//! Connections and backoff are in `replication`.
//!
//! Invariant: a fetcher gets the parameters of every fetch from the partition. A partition returns
//! no parameters if it follows no leader, is waiting for newer metadata or for its log, or was
//! reported as lost because of a disk problem or corrupt records. Whenever that may have changed,
//! the partition is added to [`Partitions::followed`](crate::Partitions::followed).

use std::sync::atomic::Ordering;

use protocol::ErrorCode;
use protocol::ids::{BrokerId, LeaderEpoch};
use protocol::time::Now;
use replica::{
    ImpossibleBatch, LeaderAnswer, LeaderOffsets, Membership, NextFetch, plausible_records,
};
use storage::log::AppendError;

use super::LocalPartition;
use super::local_partition::State;
use super::log_effects::LogEffect;

/// The fetcher's next action for a partition after a response from the leader.
#[derive(Debug)]
pub(crate) enum FollowerStep {
    /// Continue fetching, if the partition still has a fetch to send.
    GoOn,
    /// Continue fetching after a backoff.
    BackOff,
    /// The fetched records were rejected, or a change of the log such as an append or a truncation
    /// failed, so retry the fetch after a backoff.
    Failed(AppendError),
    /// Request the leader's log start and end offsets in this leader epoch, and pass them to
    /// [`LocalPartition::take_leader_offsets`].
    AskLeaderOffsets(LeaderEpoch),
    /// The leader has the next records only in remote storage, so call
    /// [`LocalPartition::continue_after_tier`] with this leader and epoch.
    ReadTier(BrokerId, LeaderEpoch),
}

impl LocalPartition {
    /// Counts the bytes of this partition in a fetch response, for [`Self::is_fetched_in_bulk`].
    /// A response is large if it fills more than a quarter of `replica.fetch.max.bytes`.
    pub(crate) fn note_fetched(&self, bytes: usize, now: Now) {
        let bytes_max = self.shared.parts.settings.replica_fetch_bytes_max as usize;
        self.fetched_volume.note(bytes > bytes_max / 4, now.monotonic_ms);
    }

    /// Forgets the earlier responses, so that a failover does not wait for a bulk connection.
    pub(crate) fn forget_fetched(&self) {
        self.fetched_volume.clear();
    }

    /// Returns true if several recent fetch responses had many bytes of this partition.
    pub(crate) fn is_fetched_in_bulk(&self) -> bool {
        self.fetched_volume.is_bulk()
    }

    /// Returns the parameters of the next fetch from the leader, or `None` if this replica must not
    /// fetch now.
    pub(crate) fn next_fetch(&self) -> Option<NextFetch> {
        self.with_core(|state, context| {
            let is_reported_lost = || self.shared.is_reported_lost(self.id());
            let is_impaired = self.is_disk_full() || self.disk_activity().is_stalled();
            if state.candidacy.is_sidelined(is_impaired, is_reported_lost) {
                return None;
            }
            // Look for unsynced records before the state machine does. Otherwise a background flush
            // could end in between, and no sync would resume the deferred fetch.
            let may_wait_for_sync = state.core.must_sync_before_fetch(context);
            let next = state.core.next_fetch(context);
            if next.is_none() && state.core.is_following() {
                self.is_fetch_deferred.store(true, Ordering::Relaxed);
                if may_wait_for_sync {
                    self.request_sync();
                }
            }
            next
        })
    }

    pub fn membership(&self) -> Option<Membership> {
        self.lock().core.membership()
    }

    /// Queues this partition so that it is assigned to the correct fetcher and removed from any
    /// other fetcher.
    pub(crate) fn tell_fetchers(&self) {
        self.is_fetch_deferred.store(false, Ordering::Relaxed);
        self.shared.followed.add(self.id());
    }

    /// Returns this partition to its fetcher, if the fetcher dropped the partition while the log
    /// was being changed or flushed.
    pub(super) fn resume_deferred_fetch(&self) {
        // Read the flag under the state lock. Any `next_fetch` call that saw the old state has then
        // already set the flag.
        let state = self.lock();
        let is_deferred = self.is_fetch_deferred.load(Ordering::Relaxed);
        drop(state);
        if is_deferred {
            self.tell_fetchers();
        }
    }

    /// Applies the leader's response and its records to this replica. `asked_at` is the time at
    /// which the fetch was sent. The caller must not cancel the returned future.
    pub(crate) async fn apply_leader_response(
        &self,
        answer: &LeaderAnswer,
        records: &[u8],
        asked_at: Now,
    ) -> FollowerStep {
        let _operation = self.disk_activity().begin_operation();
        let records = match plausible_records(answer, records, self.log().config().compact) {
            Ok(records) => records,
            Err(ImpossibleBatch { base_offset, leader_epoch }) => {
                return FollowerStep::Failed(AppendError::Impossible { base_offset, leader_epoch });
            }
        };
        let _lifecycle = self.lifecycle.write().await;
        let effects = self.with_core(|state, context| {
            self.handle_fetch_response(state, context, answer, records, asked_at)
        });
        let step = self.follow(effects, records).await;
        self.note_progress(answer, asked_at);
        step
    }

    /// Applies the leader's log start and end offsets after a fetch was out of range. The caller
    /// must not cancel the returned future.
    pub(crate) async fn take_leader_offsets(
        &self,
        answer: Result<LeaderOffsets, ErrorCode>,
    ) -> FollowerStep {
        let _lifecycle = self.lifecycle.write().await;
        let effects = self.with_core(|state: &mut State, context| {
            let effects = state.core.on_leader_offsets(context, answer);
            state.carry_out(effects)
        });
        self.follow(effects, &[]).await
    }

    /// Restarts the local log after the records that the leader has only in remote storage. Returns
    /// a backoff, and leaves the log unchanged, if no later offset to continue at is found or the
    /// leader epoch has changed. The caller must not cancel the returned future.
    pub(crate) async fn continue_after_tier(
        &self,
        leader: BrokerId,
        epoch: LeaderEpoch,
    ) -> FollowerStep {
        let found = match self.tier() {
            Ok(tier) => tier.follower_state(self, leader, epoch).await,
            Err(_) => None,
        };
        let _lifecycle = self.lifecycle.write().await;
        let end = found.as_ref().map(|tier| tier.offsets.end);
        let starts_over =
            self.with_core(|state, context| state.core.on_tier_read(context, epoch, end));
        let step = match found.filter(|_| starts_over) {
            Some(tier) => match self.start_after_tier(&tier).await {
                Ok(()) => FollowerStep::GoOn,
                Err(error) => {
                    self.on_log_error(&error);
                    FollowerStep::Failed(error.into())
                }
            },
            None => FollowerStep::BackOff,
        };
        self.resume_deferred_fetch();
        step
    }

    async fn follow(&self, effects: Vec<LogEffect>, records: &[u8]) -> FollowerStep {
        let step = self.carry_out_on_log(effects, records).await;
        let step = step.unwrap_or_else(|error| FollowerStep::Failed(error.into()));
        if let FollowerStep::Failed(AppendError::Log(error)) = &step {
            self.on_log_error(error);
        }
        self.resume_deferred_fetch();
        step
    }
}
