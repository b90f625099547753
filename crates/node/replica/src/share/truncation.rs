//! Finds out whether the stored state of a share partition describes records that the log has lost,
//! as after an unclean election. New records at their offsets would otherwise count as done.
//!
//! Each write has a *lineage*: the last leader epochs of the log up to the end of the window. Two
//! logs are equal up to the end of the last epoch that both have (KIP-101).

use protocol::generated::share::share_snapshot_value::StateBatch;
use protocol::ids::{LeaderEpoch, Offset};

/// If the log has none of this many epochs, the group restarts at the start of the log.
const LINEAGE_LENGTH_MAX: usize = 4;

/// The log of the leader.
#[derive(Debug, Clone)]
pub struct LogHistory {
    /// The leader epochs with their first offsets, oldest first.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    pub start_offset: Offset,
    pub end_offset: Offset,
}

impl LogHistory {
    /// The lineage of a window. It is empty if an operator has reset the group beyond the log end.
    #[must_use]
    pub fn lineage(&self, window_end: Offset) -> &[(LeaderEpoch, Offset)] {
        if window_end > self.end_offset {
            return &[];
        }
        let count = self.epochs.partition_point(|(_, start)| *start < window_end);
        &self.epochs[count.saturating_sub(LINEAGE_LENGTH_MAX)..count]
    }

    /// The offset at which a group has to start again, if its state is stale.
    #[must_use]
    pub fn restart_offset(
        &self,
        start_offset: Offset,
        batches: &[StateBatch],
        lineage: &[(LeaderEpoch, Offset)],
    ) -> Option<Offset> {
        let end = batches.last().map_or(start_offset, |batch| Offset(batch.last_offset).next());
        let common = with_ends(lineage, end).rev().find_map(|(epoch, stored_end)| {
            let mut own = with_ends(&self.epochs, self.end_offset);
            own.rfind(|(it, _)| *it == epoch).map(|(_, own_end)| own_end.min(stored_end))
        });
        let common_end = common.unwrap_or(self.start_offset);
        (!lineage.is_empty() && common_end < end).then(|| start_offset.min(common_end))
    }
}

/// Each epoch with its end offset, which is `end` for the last one.
fn with_ends(
    epochs: &[(LeaderEpoch, Offset)],
    end: Offset,
) -> impl DoubleEndedIterator<Item = (LeaderEpoch, Offset)> {
    let end_of = move |index: usize| epochs.get(index + 1).map_or(end, |(_, start)| *start);
    epochs.iter().enumerate().map(move |(index, (epoch, _))| (*epoch, end_of(index)))
}
