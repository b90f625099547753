//! Requests that wait for the outcome of an [`AppendInDoubt`], an append that is in the log but was
//! not acknowledged. Unlike other waiters, these requests keep waiting when the replica changes
//! from leader to follower.

use replica::{AppendInDoubt, AppendOutcome, Context};
use tokio::sync::oneshot;

use super::LocalPartition;
use super::local_partition::State;

pub(super) type AppendsInDoubt = Vec<(AppendInDoubt, oneshot::Sender<AppendOutcome>)>;

impl LocalPartition {
    /// Waits, without a timeout, until the append is committed, is truncated, or has an outcome
    /// that this replica cannot learn.
    pub async fn outcome_of(&self, append: AppendInDoubt) -> AppendOutcome {
        // A replica that was reassigned, has corrupt records, or has a full or hanging disk may not
        // follow the next leader, so do not wait for an outcome that may never arrive.
        let is_disk_impaired = self.disk_activity().is_stalled() || self.is_disk_full();
        let is_impaired = self.lock().candidacy.is_impaired(is_disk_impaired);
        let Some(registration) = self.registration().filter(|_| !is_impaired) else {
            return AppendOutcome::Unknown;
        };
        // A shutdown can end the leadership of the only replica while the append waits for its
        // fsync. No other leader can replace the records, so they count once they are durable.
        if !registration.has_other_replicas && self.make_durable(append).await {
            return AppendOutcome::Committed;
        }
        let (sender, outcome) = oneshot::channel();
        self.with_core(|state, _| state.in_doubt.push((append, sender)));
        outcome.await.unwrap_or(AppendOutcome::Unknown)
    }

    /// Syncs the log, and returns true if the append's records are then on disk.
    async fn make_durable(&self, append: AppendInDoubt) -> bool {
        let log = self.log();
        let synced = log.sync_records().await.inspect_err(|error| _ = self.on_log_error(error));
        synced.is_ok()
            && append.last_offset < log.synced_end_offset()
            && log.epoch_at(append.last_offset) == Some(append.leader_epoch)
    }
}

impl State {
    pub(super) fn resolve_appends_in_doubt(&mut self, context: &Context<'_>) {
        for (append, sender) in std::mem::take(&mut self.in_doubt) {
            match self.core.outcome_of(context, append) {
                AppendOutcome::Pending if !sender.is_closed() => {
                    self.in_doubt.push((append, sender));
                }
                outcome => _ = sender.send(outcome),
            }
        }
    }
}
