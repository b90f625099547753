//! The outcome of an append whose leader was replaced, or may have been, before it acknowledged.
//!
//! The next leader may commit the records. The former leader learns that as a follower: its high
//! watermark passes the records, or it truncates them. One that cannot follow asks the other
//! replicas instead.
//!
//! Invariant: an append counts as committed only while its last record is in the log, in its own
//! leader epoch and below the high watermark.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::{ErrorCode, mutant};

use crate::{LeaderData, LogView};

/// An append that is in a leader's log, and was not acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppendInDoubt {
    pub leader_epoch: LeaderEpoch,
    pub last_offset: Offset,
}

/// A replica's knowledge of an [`AppendInDoubt`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendOutcome {
    Committed,
    /// Replication will decide.
    Pending,
    /// The replica does not have the records.
    Absent,
    /// The replica will not learn whether they are committed, or does not tell.
    Unknown,
}

impl AppendInDoubt {
    pub(crate) fn outcome(
        self,
        log: &dyn LogView,
        high_watermark: Offset,
        is_replicating: bool,
    ) -> AppendOutcome {
        let epoch_end = log.end_offset_of(self.leader_epoch);
        // A log that has started over reports every earlier epoch as ending at its start.
        let is_in_log = epoch_end.is_some_and(|end| {
            end.epoch == self.leader_epoch
                && (log.log_start_offset()..end.end_offset).contains(&self.last_offset)
        });
        mutant!(replaced_leaders_acknowledge_by_offset: is_in_log = true);
        if is_in_log && self.last_offset < high_watermark {
            AppendOutcome::Committed
        } else if !is_in_log {
            AppendOutcome::Absent
        } else if is_replicating {
            AppendOutcome::Pending
        } else {
            AppendOutcome::Unknown
        }
    }

    /// The outcome at another replica, by its response to a fetch after the last record in that
    /// record's epoch.
    pub fn outcome_by(self, response: Result<LeaderData, ErrorCode>) -> AppendOutcome {
        match response {
            Ok(data) if data.diverging.is_some() || data.log_start_offset > self.last_offset => {
                AppendOutcome::Absent
            }
            Ok(data) if data.high_watermark > self.last_offset => AppendOutcome::Committed,
            // The replica is changing its role.
            Ok(_) | Err(ErrorCode::OFFSET_NOT_AVAILABLE | ErrorCode::NOT_LEADER_OR_FOLLOWER) => {
                AppendOutcome::Pending
            }
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => AppendOutcome::Absent,
            Err(_) => AppendOutcome::Unknown,
        }
    }
}
