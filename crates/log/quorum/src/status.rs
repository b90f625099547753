//! Leader and high watermark of the quorum, which the parts of its node follow.

use protocol::ids::{LeaderEpoch, Offset};

/// The state of the quorum as far as this node knows it.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct QuorumStatus {
    /// None during an election.
    pub leader: Option<QuorumLeader>,
    /// The offset below which everything is committed; none as long as it is not known.
    pub high_watermark: Option<Offset>,
    /// The number of epochs whose leader this node has known since it started.
    pub leader_count: u64,
    /// The latest of those epochs.
    pub(crate) last_leader_epoch: Option<LeaderEpoch>,
    /// False before the start, and while this node abstains because it has lost its log.
    pub(crate) may_vote: bool,
    /// The last epoch that this node has led, and the offset below which it has committed
    /// everything then. It resigns with a commit that takes its vote, for instance.
    pub(crate) last_led: Option<(LeaderEpoch, Offset)>,
}

impl QuorumStatus {
    /// Whether this node has committed everything below an offset as the leader of the epoch.
    pub(crate) fn has_committed(&self, epoch: LeaderEpoch, end_offset: Offset) -> bool {
        self.last_led.is_some_and(|(led, committed)| led == epoch && committed >= end_offset)
    }
}

/// The leader of an epoch, this node or the one that it follows. This node only counts as one when
/// the start of its epoch is committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuorumLeader {
    pub epoch: LeaderEpoch,
    pub id: i32,
}
