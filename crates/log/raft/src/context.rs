//! The surroundings of a call: the time, and the log and snapshots as they are.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;

use crate::snapshot_id::OffsetAndEpoch;

#[derive(Clone, Copy)]
pub struct Context<'a> {
    pub now: Now,
    pub log: &'a dyn LogView,
}

/// The log and the snapshots of a replica, as the state machine looks at them.
pub trait LogView {
    fn log_start_offset(&self) -> Offset;

    /// The offset after the last record, and the epoch of that record. Where the log is empty, the
    /// latest snapshot counts.
    fn end(&self) -> OffsetAndEpoch;

    /// The offset below which everything is durable.
    fn durable_end_offset(&self) -> Offset;

    /// The largest epoch in the log that is not above `epoch`, and where its records end; none if
    /// `epoch` is above all of them (KIP-279).
    fn end_of_epoch(&self, epoch: LeaderEpoch) -> Option<OffsetAndEpoch>;

    /// Whether this replica has the snapshot.
    fn has_snapshot(&self, id: OffsetAndEpoch) -> bool;

    fn first_snapshot(&self) -> Option<OffsetAndEpoch>;

    fn last_snapshot(&self) -> Option<OffsetAndEpoch>;
}
