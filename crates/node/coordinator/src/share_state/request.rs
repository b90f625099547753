//! The requests for the state of one share partition, and the record that each results in.
//!
//! Departs from Kafka so that a delayed or repeated request cannot undo progress: a write never
//! lowers the start offset, and an initialization without a start offset keeps an existing state.
//! A write with a later state epoch is fenced too: it belongs to a deleted group of the same name.

use std::sync::Arc;

use protocol::ErrorCode;
use protocol::wire::EncodeError;

use super::batches::{StateBatch, combine};
use super::state::{EpochStart, SharePartitionKey, ShareState, StoredState};
use crate::record::Record;

/// An epoch that is not checked.
const ANY_EPOCH: i32 = -1;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StateRequest {
    /// Creates the state, or replaces it. A negative start offset leaves it to the leader.
    Initialize {
        state_epoch: i32,
        start_offset: i64,
    },
    /// Returns the state to a leader, and fences earlier leaders.
    Read {
        leader_epoch: i32,
    },
    Write(StateUpdate),
    Delete,
    /// Returns the state, or the default if there is none.
    Summarize,
}

/// The changes that a leader stores.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StateUpdate {
    pub state_epoch: i32,
    pub leader_epoch: i32,
    pub start_offset: i64,
    pub delivery_complete_count: i32,
    pub batches: Vec<StateBatch>,
    pub lineage: Vec<EpochStart>,
}

/// The result of a request. Only that of a read or a summary says something about the state.
pub type StateResult = Result<Arc<ShareState>, ErrorCode>;

/// Decides the requests for one share partition.
pub(super) struct Decision<'a> {
    pub(super) key: &'a SharePartitionKey,
    pub(super) stored: Option<&'a StoredState>,
    pub(super) updates_per_snapshot: u32,
    pub(super) now_ms: i64,
}

impl Decision<'_> {
    /// The record that a request appends, if any.
    pub(super) fn record_of(&self, request: StateRequest) -> Result<Option<Record>, ErrorCode> {
        let record = match request {
            StateRequest::Initialize { state_epoch, start_offset } => {
                self.initialize(state_epoch, start_offset)?
            }
            StateRequest::Read { leader_epoch } => self.read(leader_epoch)?,
            StateRequest::Write(update) => Some(self.write(update)?),
            StateRequest::Delete => self.stored.map(|_| self.key.tombstone()),
            StateRequest::Summarize => None,
        };
        record.transpose().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)
    }

    fn initialize(
        &self,
        state_epoch: i32,
        start_offset: i64,
    ) -> Result<Option<Result<Record, EncodeError>>, ErrorCode> {
        let mut state = ShareState { state_epoch, ..ShareState::default() };
        if let Some(stored) = self.stored {
            if start_offset < 0 {
                return Ok(None);
            }
            check_epoch(stored.state.state_epoch, state_epoch, ErrorCode::FENCED_STATE_EPOCH)?;
            state.leader_epoch = stored.state.leader_epoch;
        }
        if start_offset >= 0 {
            (state.start_offset, state.delivery_complete_count) = (start_offset, 0);
        }
        Ok(Some(self.snapshot(state)))
    }

    fn read(&self, leader_epoch: i32) -> Result<Option<Result<Record, EncodeError>>, ErrorCode> {
        let stored = self.stored_for(leader_epoch)?;
        Ok((leader_epoch > stored.state.leader_epoch).then(|| {
            let (batches, lineage) = (Vec::new(), stored.state.lineage.clone());
            self.change(stored, ShareState { leader_epoch, batches, lineage, ..*stored.state })
        }))
    }

    fn write(&self, update: StateUpdate) -> Result<Result<Record, EncodeError>, ErrorCode> {
        let stored = self.stored_for(update.leader_epoch)?;
        let before = &*stored.state;
        if ![ANY_EPOCH, before.state_epoch].contains(&update.state_epoch) {
            return Err(ErrorCode::FENCED_STATE_EPOCH);
        }
        // The count refers to the start offset, and only grows while that stays the same.
        let (start_offset, delivery_complete_count) =
            (update.start_offset, update.delivery_complete_count)
                .max((before.start_offset, before.delivery_complete_count));
        let change = ShareState {
            state_epoch: before.state_epoch,
            leader_epoch: before.leader_epoch.max(update.leader_epoch),
            start_offset,
            delivery_complete_count,
            batches: combine(update.batches, start_offset),
            lineage: update.lineage,
        };
        Ok(self.change(stored, change))
    }

    /// The state, if the leader may use it.
    fn stored_for(&self, leader_epoch: i32) -> Result<&StoredState, ErrorCode> {
        let stored = self.stored.ok_or(ErrorCode::INVALID_REQUEST)?;
        check_epoch(stored.state.leader_epoch, leader_epoch, ErrorCode::FENCED_LEADER_EPOCH)?;
        Ok(stored)
    }

    /// An update with the batches of `change`, or a snapshot if one is due.
    fn change(&self, stored: &StoredState, change: ShareState) -> Result<Record, EncodeError> {
        if stored.update_count < self.updates_per_snapshot {
            return self.key.update(stored.snapshot_epoch, &change);
        }
        let batches = stored.state.batches.iter().chain(&change.batches).copied();
        self.snapshot(ShareState { batches: combine(batches, change.start_offset), ..change })
    }

    fn snapshot(&self, state: ShareState) -> Result<Record, EncodeError> {
        let stored = StoredState {
            state: Arc::new(state),
            snapshot_epoch: self.stored.map_or(0, |it| it.snapshot_epoch.wrapping_add(1)),
            create_timestamp_ms: self.now_ms,
            update_count: 0,
        };
        self.key.snapshot(&stored, self.now_ms)
    }
}

const fn check_epoch(stored: i32, requested: i32, error: ErrorCode) -> Result<(), ErrorCode> {
    if requested != ANY_EPOCH && requested < stored { Err(error) } else { Ok(()) }
}
