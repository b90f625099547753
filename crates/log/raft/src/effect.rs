//! The actions that the state machine asks for.

use protocol::ids::{LeaderEpoch, Offset};

use crate::batch::ControlRecord;
use crate::election_state::ElectionState;
use crate::snapshot_id::OffsetAndEpoch;

/// An action for the caller. All of a call are carried out in order before the next call, and
/// before its answer leaves.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Make this durable.
    Persist(ElectionState),
    /// Append these records as a control batch of the epoch, and replay it.
    Append { epoch: LeaderEpoch, records: Vec<ControlRecord> },
    /// Everything below `high_watermark` is committed.
    Commit { high_watermark: Offset },
    /// Append the records of the answer that was given, replay them, and say so (`on_copied`).
    AppendFetched,
    /// Remove the records from `to` on, and say so (`truncate`).
    Truncate { to: Offset },
    /// Fetch this snapshot from the leader, have the log begin behind it, and load it
    /// (`load_snapshot`).
    FetchSnapshot(OffsetAndEpoch),
    /// Stop: the leader does not have the records from `offset` on, which were committed.
    ReportLoss { offset: Offset },
}

/// An answer to a request, and what is to be done before it leaves.
#[derive(Debug, Clone, PartialEq)]
pub struct Handled<T> {
    pub answer: T,
    pub effects: Vec<Effect>,
}
