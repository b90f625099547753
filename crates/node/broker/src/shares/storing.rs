//! The task that stores the changes of a share partition, and expires its locks.
//!
//! It retries for as long as the broker leads the partition. Only a share coordinator that fences
//! this leader, or has no state for it, ends the share partition.

use std::sync::Arc;
use std::time::Duration;

use coordinator::share_state::{StateRequest, StateResult, StateUpdate};
use protocol::ErrorCode;
use replica::share::{ShareWrite, end_marker};
use tracing::warn;

use super::partition::{LedShare, Life, Storing};

/// The backoff after an error that the state client does not retry itself.
const BACKOFF: Duration = Duration::from_secs(5);

/// The next step of the task that stores changes.
enum Step {
    Store(ShareWrite, Storing),
    WaitUntil(u64),
    End,
}

impl LedShare {
    /// Runs until the core has neither locks nor unstored changes.
    pub(super) async fn store_changes(self: Arc<Self>) {
        let environment = &self.owner.environment;
        loop {
            match self.next_step() {
                Step::Store(write, storing) => Box::pin(self.store(write, storing)).await,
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

    fn next_step(&self) -> Step {
        let state = &mut *self.lock();
        let mut step = Step::End;
        if let Life::Active { core, storing } = &mut state.life {
            core.expire(&state.settings, self.owner.environment.clock.monotonic_ms());
            step = match core.next_write() {
                Some(write) => Step::Store(write, *storing),
                None => core.next_deadline_ms().map_or(Step::End, Step::WaitUntil),
            };
        }
        state.has_task = !matches!(step, Step::End);
        step
    }

    async fn store(&self, write: ShareWrite, storing: Storing) {
        let request = self.request_of(&write, storing);
        while self.check_leadership() {
            if let Err(error) = self.send(&request).await {
                self.on_failure("store", error).await;
                continue;
            }
            let mut state = self.lock();
            if let Life::Active { core, .. } = &mut state.life {
                core.on_stored(write.id);
            }
            while let Some((_, sender)) = state.unstored.pop_front_if(|(id, _)| *id <= write.id) {
                // The client may have disconnected.
                let _ = sender.send(Ok(()));
            }
            return state.notify_fetches();
        }
    }

    pub(super) fn request_of(&self, write: &ShareWrite, storing: Storing) -> StateRequest {
        let marker = storing.has_markers.then(|| end_marker(write.end_offset));
        StateRequest::Write(StateUpdate {
            state_epoch: storing.state_epoch,
            leader_epoch: self.leader_epoch.0,
            start_offset: write.start_offset.0,
            delivery_complete_count: write.delivery_complete_count,
            batches: write.batches.iter().chain(&marker).map(Into::into).collect(),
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
                let (group, partition) = (self.key.group.as_str(), self.key.partition);
                let topic_id = self.key.topic_id;
                warn!(group, %topic_id, partition, ?error, "{action} share state: retrying");
                let is_timeout = error == ErrorCode::COORDINATOR_NOT_AVAILABLE;
                let reported = if is_timeout { error } else { ErrorCode::UNKNOWN_SERVER_ERROR };
                self.lock().fail_acknowledgements(reported);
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
