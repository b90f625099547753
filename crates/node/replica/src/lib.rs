//! The replication state machine of one partition on one broker. The state machine tracks the
//! leader, the ISR, the high watermark, and the requests that wait for those to change.
//!
//! A [`Partition`] is a plain struct without I/O. The caller reports each event (an assignment, an
//! append, a fetch, a controller response, a deadline) and receives the actions to execute, in
//! order, as [`Effect`]s. The caller owns the log: the partition reads the log through [`LogView`],
//! and requests changes through effects.
//!
//! In addition, a [`Candidacy`] decides whether the replica may lead, a [`StallDetector`] detects a
//! hanging disk, and a [`LastCaughtUp`] decides when a follower must discard its log. [`share`]
//! tracks the records that share groups have in flight on a leader.
//!
//! This crate does not handle the log's storage, the network, clocks, byte accounting or quotas. It
//! also does not choose leaders or eligible replicas, which is the controller's job.
//!
//! The caller must follow three rules:
//! - Calls for one partition are sequential, and the effects that change the log are executed
//!   before the next call.
//! - After each call, the caller sets one timer for [`Partition::next_deadline_ms`]. There is no
//!   periodic tick.
//! - While a follower is parked (its fetch session skips the idle partition), the caller calls
//!   [`Partition::on_session_fetch`] before any other call.
//!
//! Invariants:
//! - The log start offset ≤ the high watermark ≤ the log end offset, except while the whole log is
//!   being discarded.
//! - A leader's high watermark never decreases. A follower's high watermark decreases only when the
//!   log is discarded, or is truncated below the high watermark.
//! - The leader is in the ISR, and every ISR member is a replica of the partition.
//! - A record is not committed until every replica in the maximal ISR has the record. The maximal
//!   ISR is the committed ISR plus the replicas in a pending proposal, which the controller may
//!   have applied.
//!
//! Departures from Kafka, each of which is stricter:
//! - The leader rejects a follower's fetch that has no leader epoch, or has a lower broker epoch
//!   than the last one seen.
//! - A reelected leader forgets the progress of its followers, because they may have truncated for
//!   an intermediate leader that this broker has not heard of. Kafka keeps the progress, and may
//!   then acknowledge records that an in-sync replica lacks.
//! - A follower keeps its high watermark if a new leader reports a lower one.
//! - An assignment with an already known partition epoch does not end a pending ISR proposal.
//! - A follower joins the ISR only after it has deleted the records that the leader has deleted. In
//!   Kafka, the follower may become the leader first, and serve records that were never committed.

#![forbid(unsafe_code)]

mod absence;
mod assignment;
mod candidacy;
mod context;
mod disk_stall;
mod effect;
mod follower;
mod in_doubt;
mod integrity;
mod leader;
mod pace;
mod partition;
mod plausibility;
mod read;
mod registration;
mod repair;
pub mod share;
mod sync_load;
mod waiters;

pub use absence::{FetchedRecords, LastCaughtUp};
pub use assignment::{InvalidAssignment, PartitionAssignment};
pub use candidacy::{Candidacy, CandidacyContext, CandidacyEffect};
pub use context::{BrokerState, Brokers, Context, EpochEnd, LogView};
pub use disk_stall::{DiskCheck, DiskStall, StallDetector};
pub use effect::{AlterPartition, Effect, ProposalId, Saving};
pub use follower::{LeaderAnswer, LeaderData, LeaderOffsets, Membership, NextFetch};
pub use in_doubt::{AppendInDoubt, AppendOutcome};
pub use integrity::{FoundLog, LogIntegrity};
pub use leader::{
    AckCondition, Acks, Admission, AlterPartitionAnswer, FollowerFetch, SlowFollower,
};
pub use pace::{LongWait, Pace, Paces};
pub use partition::{Handled, OfflineReason, Partition};
pub use plausibility::{ImpossibleBatch, plausible_records};
pub use read::{ClientRead, Isolation, Read, ReadBounds, ReadableReplica};
pub use registration::{CreationObstacle, Leadership, RegisteredDirectory, ReplicaRegistration};
pub use repair::{
    AbortedRange, AuditScope, CopyRefusal, Gaps, RangeCopy, RepairAudit, StuckReads,
    UnfinishedReads,
};
pub use sync_load::{SyncLoad, SyncTimes};
pub use waiters::{WaiterId, Waiting, Wake};
