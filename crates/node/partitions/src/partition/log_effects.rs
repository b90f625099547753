//! The effects of a partition's core that concern its log, and what a follower does behind them, in
//! the order in which the core has asked for them.
//!
//! Not the job of this module: what is to be done, which the core decides.
//!
//! Invariants:
//! - The lifecycle lock is held alone meanwhile, so that the core is not called otherwise.
//! - Nothing is appended behind a truncation before a lower recovery point is on disk: after a
//!   crash, recovery would believe bytes that were never synced.
//! - Fetched records are on disk before the next fetch reports them, if `flush.messages` says so.

use std::collections::VecDeque;

use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use replica::Saving;
use storage::log::{AppendError, LogError, TierState};

use super::LocalPartition;
use super::following::FollowerStep;
use super::local_partition::State;

/// An effect that has its turn when those before it are carried out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogEffect {
    /// The epoch begins at the log end.
    AssignEpochStart(LeaderEpoch),
    TruncateTo {
        to: Offset,
        saving: Saving,
    },
    TruncateAndDiscard(Offset),
    TruncateFullyAndStartAt(Offset),
    AdvanceLogStart(Offset),
    /// Append what the leader has answered.
    AppendFetched,
    /// Have the partition fetched from its leader, or not any more.
    TellFetchers,
    AskLeaderOffsets(LeaderEpoch),
    ReadTier(BrokerId, LeaderEpoch),
    BackOff,
}

impl LocalPartition {
    /// Carries out the effects, and those that the core adds to them; `fetched` are the records of
    /// the leader's answer. Returns what whoever fetches for the partition does next.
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

    /// Replaces the log by an empty one that continues after the remote records.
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
        self.log().append_as_follower(fetched, epoch, now_ms).await?;
        self.schedule_flush_check();
        Ok(self.flush_if_required().await?)
    }

    /// Tells the core that the log was durable below `durable` and is truncated now.
    async fn on_truncated(&self, durable: Offset) {
        self.save_lower_recovery_point(durable).await;
        self.schedule_flush_check();
        self.leave_truncation();
    }

    async fn save_lower_recovery_point(&self, before: Offset) {
        if self.log().recovery_point() < before {
            // Those of other directories may be on a disk that does not answer.
            let directory = self.log_directory();
            Box::pin(self.shared.parts.logs.checkpoint_recovery_points_in(&directory)).await;
        }
    }

    /// Has a start after a crash find the log where it begins now: not later, or it would miss what
    /// is appended below.
    async fn save_log_start(&self) {
        let logs = &self.shared.parts.logs;
        Box::pin(logs.checkpoint_log_start_offsets_in(&self.log_directory())).await;
    }

    /// Has the core fetch on, whether the log was truncated or not: if it was not, the leader's
    /// answer says again that it has to be.
    fn leave_truncation(&self) {
        self.with_core(|state: &mut State, context| {
            let effects = state.core.on_truncated(context);
            state.answer(effects);
        });
    }
}
