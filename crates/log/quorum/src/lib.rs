//! A replicated log with its snapshots and election state, in Kafka's files and protocol, driven by
//! the state machine of the crate `raft`. A [`LogIdentity`] names the log, such as
//! [`CLUSTER_METADATA`].
//!
//! A node takes part as one of these:
//!
//! ```text
//! Quorum::open        without observer options: the only voter, which leads
//! Quorum::open        with them: an observer, as that of a broker
//! Quorum::open_voter  a controller among several, whether or not it has a vote yet
//! ```
//!
//! The handlers of a controller's listener pass the requests of other nodes on, once they have
//! checked who asks and of which cluster:
//!
//! ```text
//! Fetch             Quorum::fetch
//! FetchSnapshot     Quorum::fetch_snapshot
//! Vote              Quorum::vote
//! BeginQuorumEpoch  Quorum::begin_epoch
//! EndQuorumEpoch    Quorum::end_epoch
//! UpdateRaftVoter   Quorum::update_voter
//! AddRaftVoter,     Quorum::change_voters, and Quorum::committed if the answer is to wait
//! RemoveRaftVoter
//! ```
//!
//! A controller that stops closes its quorum before its listener: whoever leads tells the others.
//!
//! Not the job of this crate: the meaning of records, and claiming the log directory.
//!
//! Invariants:
//! - One task ([`QuorumTask`]) changes roles and appends to the log.
//! - Everything that [`Quorum::committed`] has returned for is durable at the leader and at a
//!   majority of the voters, and listeners get nothing before that.
//! - A vote, an epoch and its leader are durable before any other node hears of them, and before
//!   anything is written in the epoch.
//! - A snapshot has its final name only when its whole content is durable.
//! - Nothing of the log is removed that the oldest snapshot kept does not contain.

#![forbid(unsafe_code)]

mod checkpoints;
mod cluster_metadata;
mod copied;
mod copying;
mod description;
mod error;
mod file_slices;
mod identity;
mod imported;
mod leading;
mod listener;
mod local_replica;
mod log;
mod log_view;
mod open;
mod quorum;
mod quorum_state;
mod reachability;
mod scrubbing;
mod serving;
mod snapshot_files;
mod snapshot_reader;
mod snapshots;
mod snapshotter;
mod status;
mod task;
mod transfer;
mod voter_messages;
mod voter_probe;
mod voter_requests;

pub use checkpoints::Checkpoints;
pub use cluster_metadata::*;
pub use copying::{CopyError, FetchFailure, ObserverOptions};
pub use description::{QuorumDescription, ReplicaDescription};
pub use error::QuorumError;
pub use file_slices::slice_of;
pub use identity::{Advice, LogIdentity};
pub use imported::{IMPORTED, write_imported};
pub use listener::{Committed, Listener};
pub use log::{QuorumLogConfig, ReadLogError};
pub use open::{OpenError, QuorumOptions, VoterOptions};
pub use quorum::Quorum;
pub use quorum_state::{MalformedQuorumState, QuorumState};
pub use scrubbing::Damage;
pub use serving::Via;
pub use snapshot_files::SnapshotFileError;
pub use snapshotter::SnapshotSource;
pub use status::{QuorumLeader, QuorumStatus};
pub use task::QuorumTask;
pub use voter_probe::ProbeError;
