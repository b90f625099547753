//! Executes the log changes and follower actions that a partition's state machine has requested, in
//! the order of the requests. The state machine makes all decisions.
//!
//! Invariants:
//! - The caller holds the lifecycle lock exclusively, so no append or read calls the state machine
//!   in the meantime.
//! - After a truncation, nothing is appended until the lowered recovery point is on disk.
//!   Otherwise, recovery after a crash would trust bytes that were never synced.
//! - If `flush.messages` requires it, fetched records are on disk before the next fetch reports
//!   them to the leader.

use std::collections::VecDeque;

use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use replica::Saving;
use storage::log::{AppendError, LogError, TierState};

use super::LocalPartition;
use super::following::FollowerStep;
use super::local_partition::State;

/// A log change or follower action that must run after all earlier effects have completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogEffect {
    /// Record that this leader epoch starts at the log end offset.
    AssignEpochStart(LeaderEpoch),
    TruncateTo {
        to: Offset,
        saving: Saving,
    },
    TruncateAndDiscard(Offset),
    TruncateFullyAndStartAt(Offset),
    AdvanceLogStart(Offset),
    /// Append the records of the leader's fetch response.
    AppendFetched,
    /// Queue this partition for reassignment among the fetchers, for example because it has started
    /// or stopped following a leader.
    TellFetchers,
    AskLeaderOffsets(LeaderEpoch),
    ReadTier(BrokerId, LeaderEpoch),
    BackOff,
}

impl LocalPartition {
    /// Executes the effects in order, including any effects that the state machine adds along the
    /// way. `fetched` holds the records of the leader's response. Returns the fetcher's next action
    /// for this partition.
    pub(super) async fn carry_out_on_log(
        &self,
        effects: Vec<LogEffect>,
        fetched: &[u8],
    ) -> Result<FollowerStep, LogError> {
        self.change_log(effects, fetched).await.inspect_err(|_| self.leave_truncation())
    }

    async fn change_log(
        &self,
        effects: Vec<LogEffect>,
        fetched: &[u8],
    ) -> Result<FollowerStep, LogError> {
        let mut effects = VecDeque::from(effects);
        let mut step = FollowerStep::GoOn;
        while let Some(effect) = effects.pop_front() {
            match effect {
                LogEffect::AssignEpochStart(epoch) => {
                    Box::pin(self.log().assign_leader_epoch(epoch)).await?;
                }
                LogEffect::TruncateTo { to, saving } => {
                    if self.log().move_start_back(to) {
                        self.save_log_start().await;
                    }
                    let durable = self.log().recovery_point();
                    Box::pin(self.truncate(to, saving)).await?;
                    self.on_truncated(durable).await;
                }
                LogEffect::TruncateAndDiscard(to) => {
                    let durable = self.log().recovery_point();
                    Box::pin(self.truncate_and_discard(to)).await?;
                    self.on_truncated(durable).await;
                }
                LogEffect::TruncateFullyAndStartAt(offset) => {
                    self.add_to_inventory().await.map_err(LogError::Disk)?;
                    let durable = self.log().recovery_point();
                    Box::pin(self.start_over(offset)).await?;
                    self.on_truncated(durable).await;
                }
                LogEffect::AdvanceLogStart(offset) => {
                    self.log().advance_log_start(offset).await?;
                }
                LogEffect::AppendFetched => {
                    if let Err(error) = self.append_fetched(fetched).await {
                        step = FollowerStep::Failed(error);
                    }
                    effects.extend(self.with_core(|state, context| {
                        let effects = state.core.on_append_ended(context);
                        state.carry_out(effects)
                    }));
                }
                LogEffect::TellFetchers => self.tell_fetchers(),
                LogEffect::AskLeaderOffsets(epoch) => step = FollowerStep::AskLeaderOffsets(epoch),
                LogEffect::ReadTier(leader, epoch) => step = FollowerStep::ReadTier(leader, epoch),
                LogEffect::BackOff => step = FollowerStep::BackOff,
            }
        }
        Ok(step)
    }

    /// Replaces the log with an empty log that starts after the records in remote storage.
    pub(super) async fn start_after_tier(&self, tier: &TierState) -> Result<(), LogError> {
        let durable = self.log().recovery_point();
        let started = async {
            self.add_to_inventory().await.map_err(LogError::Disk)?;
            self.log().start_after_tier(tier, self.shared.wall_ms()).await
        };
        let started = started.await;
        self.save_log_start().await;
        self.on_truncated(durable).await;
        started
    }

    async fn append_fetched(&self, fetched: &[u8]) -> Result<(), AppendError> {
        self.prepare_append(fetched.len()).await.map_err(LogError::Disk)?;
        let (epoch, now_ms) = (self.leader_epoch(), self.shared.wall_ms());
        let durable = self.log().recovery_point();
        if self.log().begin_with(fetched, now_ms).await? {
            self.save_lower_recovery_point(durable).await;
            self.save_log_start().await;
        }
        let end = self.log().log_end_offset();
        self.log().append_as_follower(fetched, epoch, now_ms).await?;
        self.log().note_fetched_gaps(fetched, end);
        self.schedule_flush_check();
        Ok(self.flush_if_required().await?)
    }

    /// Completes a truncation: checkpoints the recovery point if it has dropped below its earlier
    /// value `durable`, and notifies the state machine.
    async fn on_truncated(&self, durable: Offset) {
        self.save_lower_recovery_point(durable).await;
        self.schedule_flush_check();
        self.leave_truncation();
    }

    async fn save_lower_recovery_point(&self, before: Offset) {
        if self.log().recovery_point() < before {
            // Checkpoint only this log's directory, because another directory may be on a hanging
            // disk.
            let directory = self.log_directory();
            Box::pin(self.shared.parts.logs.checkpoint_recovery_points_in(&directory)).await;
        }
    }

    /// Checkpoints the log start offset after the offset has moved back. Otherwise, recovery after
    /// a crash would use the old, higher offset and miss the records that were appended below it.
    async fn save_log_start(&self) {
        let logs = &self.shared.parts.logs;
        Box::pin(logs.checkpoint_log_start_offsets_in(&self.log_directory())).await;
    }

    /// Notifies the state machine that the truncation has ended, so that fetching resumes. This is
    /// safe even if the truncation failed, because the leader's next response then demands the
    /// truncation again.
    fn leave_truncation(&self) {
        self.with_core(|state: &mut State, context| {
            let effects = state.core.on_truncated(context);
            state.answer(effects);
        });
    }
}
