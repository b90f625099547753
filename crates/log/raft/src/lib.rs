//! The state machine of the metadata quorum (KIP-595, 630, 853, 996, 1166, 1186): leader and epoch,
//! voters, the high watermark, and when a snapshot is due and which log segments it makes
//! superfluous.
//!
//! [`Raft`] is a plain struct. It is told what happened (a request, an answer, a flush, a deadline)
//! and returns what is to be done as [`Effect`]s. It looks at the log through [`LogView`].
//!
//! Not the job of this crate: files, clocks, connections and the meaning of metadata records.
//!
//! The caller keeps these promises:
//! - Calls come one after the other. The effects of a call are carried out in order before the
//!   next call, and before its answer leaves.
//! - After each call it arms one timer for [`Raft::next_deadline_ms`], has the requests of
//!   [`Raft::requests`] under way, and a Fetch if there is a [`Raft::next_fetch`].
//!
//! Invariants:
//! - An epoch has one leader at most: a replica votes once in it, and remembers that.
//! - An epoch is entered only after the election state that says so is durable; it never goes back.
//! - The high watermark never goes back, never exceeds what is durable at a majority of the voters
//!   and at the leader, and moves only by a record of the leader's own epoch.
//! - What was committed is in the log of every later leader.
//! - Voters are in force as soon as they are in the log, and no more when the log has lost them.
//!
//! Departures from Kafka, none of which another node notices: the first time-out after a start is
//! short; a voter that stood for election does not go on after a restart, and one that has lost
//! tries again before its time-out; followers of a leader that has resigned, or whose process is
//! gone, look for another at once; a leader commits only what it has durably itself; one that
//! leaves the voters can be elected until that is committed.

#![forbid(unsafe_code)]

mod batch;
mod context;
mod effect;
mod election_state;
mod leadership;
mod machine;
mod messages;
mod replicas;
mod role;
mod snapshot;
mod snapshot_decoder;
mod snapshot_id;
mod snapshot_rules;
mod start_of_epoch;
mod timeouts;
mod voter_history;
mod voters;
mod votes;

pub use batch::{
    BatchContent, ControlRecord, LogBatch, ReadBatchError, build_control_batch, build_data_batch,
    read_batches,
};
pub use context::{Context, LogView};
pub use effect::{Effect, Handled};
pub use election_state::ElectionState;
pub use machine::{
    MissingVote, Raft, Replica, SoleVoterError, VoterChange, VoterChangeError, VoterChangeFailure,
    VoterKeys,
};
pub use messages::{
    BeginEpoch, EndEpoch, FetchAnswer, FetchContent, FetchPosition, Fetchable, Join,
    LeaderAndEpoch, NextFetch, UpdateVoter, Vote, VoterAnswer, VoterRequest,
};
pub use replicas::{Progress, Replicas};
pub use role::{Candidate, Follower, Leader, Role, Unattached};
pub use snapshot::{SnapshotBuilder, SnapshotStart};
pub use snapshot_decoder::{
    Snapshot, SnapshotDecoder, SnapshotError, SnapshotHeader, SnapshotRecords,
};
pub use snapshot_id::{NotASnapshot, OffsetAndEpoch, SnapshotFileKind, SnapshotFileName};
pub use snapshot_rules::{RetainedSnapshot, SnapshotRetention, SnapshotSchedule, first_to_keep};
pub use timeouts::Timeouts;
pub use voter_history::VoterHistory;
pub use voters::{Endpoint, KraftVersion, KraftVersionRange, ReplicaKey, Voter, VoterSet};

/// The largest batch of the metadata log, as in Kafka.
pub const BATCH_BYTES_MAX: usize = 8 << 20;
