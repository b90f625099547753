//! The metadata quorum of a node: its log `__cluster_metadata-0`, snapshots and election state, in
//! Kafka's files, driven by the state machine of the crate `raft`.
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
//! Fetch             Quorum::fetch, and Quorum::known_leader for the rest of the answer
//! FetchSnapshot     Quorum::note_fetch_snapshot, then Quorum::fetch_snapshot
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
//! Not the job of this crate: the meaning of metadata records, and claiming the log directory.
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

mod answering;
mod bootstrap;
mod checkpoints;
mod copied;
mod copying;
mod description;
mod error;
mod format;
mod leading;
mod listener;
mod local_replica;
mod location;
mod log_view;
mod metadata_log;
mod open;
mod quorum;
mod quorum_state;
mod restore;
mod snapshot_files;
mod snapshots;
mod status;
mod stored_log;
mod task;
mod voter_messages;
mod voter_probe;
mod voter_requests;

pub use answering::Via;
pub use bootstrap::{BOOTSTRAP_FILE, read_bootstrap};
pub use copying::{CopyError, FetchFailure, ObserverOptions};
pub use description::{QuorumDescription, ReplicaDescription};
pub use error::QuorumError;
pub use format::{FormatError, FormatOptions, Formatted, InitialVoters, Restored, format};
pub use leading::{KnownLeader, LogContent, LogPart, ObserverFetch, SnapshotPart};
pub use listener::{Committed, Listener};
pub use location::{LocationError, check_metadata_location, is_metadata_log_lost};
pub use metadata_log::{METADATA_DIRECTORY, MetadataLogConfig, ReadLogError};
pub use open::{OpenError, QuorumOptions, VoterOptions};
pub use quorum::Quorum;
pub use quorum_state::{MalformedQuorumState, QuorumState};
pub use restore::{Backup, BackupError, RestoredLog, write_restored_log};
pub use snapshot_files::SnapshotFileError;
pub use status::{QuorumLeader, QuorumStatus};
pub use task::QuorumTask;
pub use voter_probe::ProbeError;
