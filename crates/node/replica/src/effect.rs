//! The actions that a partition returns for its caller to execute.

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, PartitionEpoch};

use crate::{WaiterId, Wake};

/// An action that the caller must execute. The caller executes the effects in the order in which
/// the partition returns them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Record in the leader epoch cache that `epoch` starts at the current log end. This must
    /// happen before any record is appended in the epoch.
    AssignEpochStart {
        /// The new leader epoch.
        epoch: LeaderEpoch,
        /// The offset at which the epoch starts.
        start: Offset,
    },
    /// The high watermark has advanced to this offset, so consumers and coordinators may read the
    /// records below it.
    HighWatermarkMoved(Offset),
    /// Fsync all records of the log in the background, then call [`crate::Partition::on_moved`].
    /// Appends may continue meanwhile, and one fsync may serve several of these effects.
    SyncRecords,
    /// Send this ISR change to the controller, and pass the response to
    /// [`crate::Partition::on_alter_partition_answer`].
    AlterPartition(AlterPartition),
    /// Warn the operator that this follower slows down producers.
    /// [`crate::Partition::slow_followers`] lists the follower for as long as it stays slow.
    FollowerIsSlow(BrokerId),
    /// Record this wait in the broker's [`crate::Paces`].
    FollowerIsLate(crate::LongWait),
    /// Complete the waiting request that has this id, with the given result.
    Wake(WaiterId, Wake),
    /// Fetch from this leader until another effect changes or stops the fetching.
    /// [`crate::Partition::next_fetch`] returns each request.
    FetchFrom {
        leader: BrokerId,
        /// The epoch of the leader to fetch from.
        epoch: LeaderEpoch,
    },
    /// Stop fetching, because the replica no longer follows a leader.
    StopFetching,
    /// Append the records of the fetch response to the log, then call
    /// [`crate::Partition::on_append_ended`].
    AppendFetched,
    /// Truncate the log and its leader epoch cache to the offset `to`, then call
    /// [`crate::Partition::on_truncated`]. The epoch cache must be truncated even if `to` is the
    /// current log end.
    Truncate {
        /// The log end offset after the truncation.
        to: Offset,
        /// The previous high watermark if the truncation removes committed records, which happens
        /// only after an unclean election. The value is `None` otherwise, and for a truncation that
        /// repeats the previous truncation.
        lost_below: Option<Offset>,
        saving: Saving,
    },
    /// Truncate the log to this offset and save the truncated records permanently, then discard the
    /// rest of the log. Both steps must be atomic across a crash. Afterward, call
    /// [`crate::Partition::on_truncated`].
    TruncateAndDiscard(Offset),
    /// Discard the whole log and restart it at this offset, then call
    /// [`crate::Partition::on_truncated`].
    TruncateFullyAndStartAt(Offset),
    /// Request the leader's log start and log end offsets with ListOffsets, then call
    /// [`crate::Partition::on_leader_offsets`].
    AskLeaderOffsets {
        leader: BrokerId,
        /// The leader epoch to send in the ListOffsets request.
        epoch: LeaderEpoch,
    },
    /// The leader has the next records only in remote storage. Find a remote segment after which
    /// the local log can continue, then call [`crate::Partition::on_tier_read`].
    ReadTier {
        leader: BrokerId,
        /// The current leader epoch, which the caller passes back with the result.
        epoch: LeaderEpoch,
    },
    /// Advance the log start offset to this offset, because the leader has deleted the earlier
    /// records.
    AdvanceLogStart(Offset),
    /// Leave this partition out of fetches for a backoff period, which grows with each consecutive
    /// failure up to `replica.fetch.backoff.ms`.
    BackOff,
}

/// The policy for keeping a copy of the records that a follower truncates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Saving {
    None,
    /// The truncated records were not committed, unless a fault has gone unnoticed. A copy is kept
    /// for a limited time.
    Temporary,
    /// Nothing suggests that the truncated records were committed, but the broker has not seen all
    /// elections since they were written. A copy is kept, without a warning to the operator.
    Undecided,
    /// The truncated records were committed, or may have been. A copy is kept until an operator
    /// decides what to do with it.
    Permanent,
}

impl Effect {
    /// Returns the effects that wake each of `waiters` as satisfied.
    pub(crate) fn satisfy(waiters: Vec<WaiterId>) -> impl Iterator<Item = Self> {
        waiters.into_iter().map(|id| Self::Wake(id, Wake::Satisfied))
    }
}

/// The id of a proposed ISR change. The id keeps a late response to an earlier proposal from being
/// mistaken for the response to the current proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProposalId(pub u64);

/// A leader's proposal to change the ISR (KIP-497), with the broker epoch under which each replica
/// fetched (KIP-903). The caller always sends the leader recovery state RECOVERED with the
/// proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterPartition {
    pub proposal: ProposalId,
    /// The epoch of the leader that makes the proposal.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch on which the proposal is based.
    pub partition_epoch: PartitionEpoch,
    /// The proposed ISR, with the broker epoch of each member. A follower that has not fetched from
    /// this leader yet has [`BrokerEpoch::NONE`]. A leader that is the only member reports
    /// [`BrokerEpoch::NONE`] for itself if no follower is fetching, which tells the controller that
    /// the leader may be isolated.
    pub isr: Vec<(BrokerId, BrokerEpoch)>,
}
