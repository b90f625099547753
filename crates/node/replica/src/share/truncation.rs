//! Finds out whether the stored state of a share partition describes records that the log has lost,
//! as after an unclean election. New records at their offsets would otherwise count as done.
//!
//! The share coordinator knows the last leader epoch in which the state was served, and the log
//! knows where that epoch ended. A state that reaches further is stale, but only if it was written
//! in that epoch. A reset may come from a later one, and so may the writes of a Kafka leader, which
//! keeps its first epoch through a reassignment.
//!
//! So a leader whose epoch is stored ends each write with an *end marker*: a batch at the end of
//! the window that is available and was never delivered, which has no effect on any leader. Only a
//! state that ends so is checked.
//!
//! Not detected: a log that lacks the served epoch and is long enough, as when a second unclean
//! election brings back the first leader. An epoch without records looks the same.

use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::Offset;

use super::window::AVAILABLE;

/// The end marker of a window that ends at `end`.
#[must_use]
pub const fn end_marker(end: Offset) -> StateBatch {
    StateBatch {
        first_offset: end.0,
        last_offset: end.0,
        delivery_state: AVAILABLE,
        delivery_count: 0,
    }
}

/// The offset at which a group has to start again, if its state is stale. `epoch_end` is the end of
/// the leader epoch in which the state was last served.
#[must_use]
pub fn restart_offset(start: Offset, batches: &[StateBatch], epoch_end: Offset) -> Option<Offset> {
    let end =
        without_markers(batches).last().map_or(start, |batch| Offset(batch.last_offset).next());
    (is_marked(batches) && end > epoch_end).then(|| start.min(epoch_end))
}

#[must_use]
pub fn is_marked(batches: &[StateBatch]) -> bool {
    without_markers(batches).len() < batches.len()
}

pub(super) fn without_markers(batches: &[StateBatch]) -> &[StateBatch] {
    let is_marker = |it: &StateBatch| (it.delivery_state, it.delivery_count) == (AVAILABLE, 0);
    &batches[..batches.iter().rposition(|it| !is_marker(it)).map_or(0, |index| index + 1)]
}
