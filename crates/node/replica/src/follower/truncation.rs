//! To where a follower truncates when its log parts from the leader's (KIP-101, KIP-279).
//!
//! Not the job of this module: finding out that it does; the leader's answer says so.

use protocol::ids::Offset;

use crate::{EpochEnd, LogView};

/// The offset to truncate to, given the largest epoch not above ours that the leader has, and its
/// end there.
pub(super) fn target(log: &dyn LogView, leader: EpochEnd) -> Offset {
    let log_end = log.log_end_offset();
    let target = match log.end_offset_of(leader.epoch) {
        Some(ours) if ours.epoch == leader.epoch => ours.end_offset.min(leader.end_offset),
        Some(ours) => ours.end_offset,
        None => leader.end_offset,
    };
    // It may be below the log's start. Then the log starts over there: if the start stayed where it
    // is, the records between would be missing here and pass for deleted.
    target.min(log_end).max(Offset::ZERO)
}
