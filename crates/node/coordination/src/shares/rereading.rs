//! Notices that a group was reset, or deleted and created again, while this leader had one of its
//! share partitions in memory. No request tells a leader of that.
//!
//! When a session opens or returns, the leader reads the stored state again and compares it with
//! its own last write. Fetches keep acquiring records meanwhile.
//!
//! Invariant: the read comes before the next write, in the task that stores changes. A stale window
//! therefore neither overwrites the new state nor gets a lease for its deliveries.

use std::sync::Arc;

use coordinator::share_state::{ShareState, StateBatch, StateRequest, StateUpdate};
use protocol::ErrorCode;

use super::partition::{LedShare, Life};

/// The parts of a stored state that Apache Kafka's coordinator also returns as they were written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct StoredMark {
    pub(super) state_epoch: i32,
    start_offset: i64,
    /// The offset after the last stored batch, or the start offset.
    end_offset: i64,
}

impl StoredMark {
    pub(super) fn of(state: &ShareState) -> Self {
        let empty = Self { state_epoch: state.state_epoch, start_offset: -1, end_offset: -1 };
        empty.with(state.start_offset, &state.batches)
    }

    pub(super) fn after(self, update: &StateUpdate) -> Self {
        self.with(update.start_offset, &update.batches)
    }

    fn with(self, start_offset: i64, batches: &[StateBatch]) -> Self {
        let ends = batches.iter().map(|batch| batch.last_offset.saturating_add(1));
        Self {
            start_offset,
            end_offset: ends.fold(self.end_offset.max(start_offset), i64::max),
            ..self
        }
    }
}

impl LedShare {
    pub(super) fn reread_soon(self: &Arc<Self>) {
        let state = &mut *self.lock();
        state.is_reread_due = matches!(state.life, Life::Active { .. });
        self.change(state, |_, _| ());
    }

    /// Ends the share partition if the stored state is not `expected`. Its successor loads that.
    pub(super) async fn reread(&self, expected: StoredMark) {
        let request = StateRequest::Read { leader_epoch: self.leader_epoch.0 };
        while self.check_leadership() {
            match self.send(&request).await {
                Ok(stored) if StoredMark::of(&stored) == expected => return,
                // The error means that the state has been deleted.
                Ok(_) | Err(ErrorCode::INVALID_REQUEST) => return self.end_once(None),
                Err(error) => self.on_failure("read", error).await,
            }
        }
    }
}
