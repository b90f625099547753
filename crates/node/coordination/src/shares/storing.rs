//! The task that stores the changes of a share partition, and ends its locks and backoffs.
//!
//! It retries for as long as the broker leads the partition. Only a share coordinator that fences
//! this leader, or has no state for it, ends the share partition.

use std::sync::Arc;
use std::time::Duration;

use coordinator::share_state::{EpochStart, StateRequest, StateResult, StateUpdate};
use protocol::ErrorCode;
use replica::share::ShareWrite;
use tracing::warn;

use super::partition::{LedShare, Life, State};
use super::rereading::StoredMark;

/// The backoff after an error that the state client does not retry itself.
const BACKOFF: Duration = Duration::from_secs(5);

/// The next step of the task that stores changes.
enum Step {
    Reread(StoredMark),
    Store(ShareWrite, StoredMark),
    WaitUntil(u64),
    End,
}

impl LedShare {
    /// Runs until the core has neither deadlines nor unstored changes.
    pub(super) async fn store_changes(self: Arc<Self>) {
        let environment = &self.owner.environment;
        loop {
            match self.next_step() {
                Step::Reread(stored) => Box::pin(self.reread(stored)).await,
                Step::Store(write, stored) => Box::pin(self.store(write, stored)).await,
                Step::WaitUntil(deadline_ms) => {
                    let left_ms = deadline_ms.saturating_sub(environment.clock.monotonic_ms());
                    tokio::select! {
                        biased;
                        () = self.changed.notified() => {}
                        () = environment.timers.sleep(Duration::from_millis(left_ms)) => {}
                    }
                }
                Step::End => return,
            }
        }
    }

    fn next_step(self: &Arc<Self>) -> Step {
        let now_ms = self.owner.environment.clock.monotonic_ms();
        let state = &mut *self.lock();
        let Life::Active { core, stored } = &mut state.life else {
            state.unlogged_drops.log(self, now_ms);
            state.has_task = false;
            return Step::End;
        };
        if std::mem::take(&mut state.is_reread_due) {
            return Step::Reread(*stored);
        }
        let has_backoff_ended = core.expire(&state.settings, now_ms);
        let log_ms = state.unlogged_drops.report(self, core.take_dropped(), now_ms);
        let step = match core.next_write(now_ms) {
            Some(write) => Step::Store(write, *stored),
            None => {
                let deadlines = core.next_deadline_ms(&state.settings, now_ms).into_iter();
                deadlines.chain(log_ms).min().map_or(Step::End, Step::WaitUntil)
            }
        };
        if !state.is_writing_dead_letters && core.dead_letters(&state.settings).next().is_some() {
            state.is_writing_dead_letters = true;
            net::spawn(Arc::clone(self).write_dead_letters());
        }
        let blocker = core.blocker(&state.settings, now_ms);
        let failing = core.failing_records(&state.settings);
        self.report_blocker(state, blocker);
        self.report_failing_records(state, failing);
        if has_backoff_ended {
            state.notify_fetches();
        }
        state.has_task = !matches!(step, Step::End);
        step
    }

    async fn store(&self, write: ShareWrite, before: StoredMark) {
        let Ok(update) = self.update_of(&write, before.state_epoch) else {
            return self.end_once(None);
        };
        let after = before.after(&update);
        let request = StateRequest::Write(update);
        while self.check_leadership() {
            if let Err(error) = self.send(&request).await {
                self.on_failure("store", error).await;
                continue;
            }
            let mut state = self.lock();
            if let Life::Active { core, stored } = &mut state.life {
                *stored = after;
                core.on_stored(self.owner.environment.clock.monotonic_ms(), write.id);
            }
            while let Some((_, sender)) = state.unstored.pop_front_if(|(id, _)| *id <= write.id) {
                // The client may have disconnected.
                let _ = sender.send(Ok(()));
            }
            return state.notify_fetches();
        }
    }

    /// # Errors
    /// When the leadership is lost.
    pub(super) fn update_of(
        &self,
        write: &ShareWrite,
        state_epoch: i32,
    ) -> Result<StateUpdate, ErrorCode> {
        let history = self.log_history()?;
        let lineage = history.lineage(write.end_offset).iter();
        let lineage = lineage
            .map(|(epoch, start)| EpochStart { leader_epoch: epoch.0, start_offset: start.0 });
        Ok(StateUpdate {
            state_epoch,
            leader_epoch: self.leader_epoch.0,
            start_offset: write.start_offset.0,
            delivery_complete_count: write.delivery_complete_count,
            batches: write.batches.iter().map(Into::into).collect(),
            lineage: lineage.collect(),
        })
    }

    pub(super) async fn send(&self, request: &StateRequest) -> StateResult {
        self.owner.client.send(&self.key, request).await
    }

    /// Ends the share partition if the error is final; otherwise logs it and backs off.
    pub(super) async fn on_failure(&self, action: &str, error: ErrorCode) {
        match error {
            ErrorCode::FENCED_LEADER_EPOCH
            | ErrorCode::FENCED_STATE_EPOCH
            | ErrorCode::NOT_LEADER_OR_FOLLOWER => {
                self.end_once(Some(ErrorCode::NOT_LEADER_OR_FOLLOWER));
            }
            // The state is not initialized; Kafka reports it in the same way.
            ErrorCode::INVALID_REQUEST => self.end_once(Some(ErrorCode::UNKNOWN_SERVER_ERROR)),
            _ => {
                let (group, partition) = (self.key.group.as_str(), &self.name);
                warn!(group, %partition, ?error, "{action} share state: retrying");
                let is_timeout = error == ErrorCode::COORDINATOR_NOT_AVAILABLE;
                let reported = if is_timeout { error } else { ErrorCode::UNKNOWN_SERVER_ERROR };
                self.lock().on_write_failed(reported);
                if !is_timeout {
                    self.owner.environment.timers.sleep(BACKOFF).await;
                }
            }
        }
    }

    /// Whether the share partition is still served. Ends it if the leadership is lost.
    pub(super) fn check_leadership(&self) -> bool {
        let is_served = self.partition.upgrade().is_some_and(|partition| self.serves(&partition));
        if !is_served {
            self.end_once(None);
        }
        is_served
    }

    pub(super) fn end_once(&self, error: Option<ErrorCode>) {
        let mut state = self.lock();
        if !matches!(state.life, Life::Ended(_)) {
            state.end(error);
        }
    }
}

impl State {
    /// Stops deliveries until the pending write is stored.
    pub(super) fn on_write_late(&mut self) {
        if let Life::Active { core, .. } = &mut self.life {
            core.on_write_late();
        }
    }

    fn on_write_failed(&mut self, error: ErrorCode) {
        self.on_write_late();
        self.fail_unstored(error);
    }
}
