//! Checks of the clients' observations against the promises: one file for each invariant.
//!
//! Clients report their requests and the answers; the run reports the end of each life of the node
//! and the contents of the disk. Nothing in here knows the node.

mod aborted_records;
mod agreement;
mod atomicity;
mod committed_offsets;
mod copied_once;
mod density;
mod durability;
mod exclusive_owner;
mod fencing;
mod high_watermark;
mod indexes;
mod last_stable_offset;
mod metadata_quorum;
pub(crate) mod moves;
mod once;
mod one_leader;
mod one_marker;
mod one_owner;
mod progress;
mod replicas;
mod topics;
mod transactions;

use crate::counters::Counters;
use crate::history::History;
use crate::value::Content;
use protocol::Uuid;
use protocol::sync::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

pub(crate) use atomicity::Committed;
pub(crate) use committed_offsets::{Commit, CommitKey};
pub(crate) use density::SeenRecord;
pub(crate) use durability::DiskAtEnd;
pub(crate) use exclusive_owner::{Membership, SESSION_TIMEOUT_MS};
pub(crate) use high_watermark::LatestOffset;
pub(crate) use metadata_quorum::QuorumDescription;
pub(crate) use topics::TopicState;
pub(crate) use transactions::{Fate, TransactionKey};

/// A partition by topic id, independent of the topic's name.
pub(crate) type PartitionId = (Uuid, i32);

/// The end of a life of the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    /// The node was asked to stop; everything is there afterwards.
    CleanStop,
    /// The process was killed; written data are there afterwards.
    Kill,
    /// The power was cut; synced data are there afterwards.
    PowerLoss,
}

/// The state of a run.
#[derive(Debug, Default)]
pub(crate) struct Checker {
    pub(crate) history: History,
    pub(crate) counters: Counters,
    /// Whether the run has one node without flush keys, which must never lose a committed record.
    pub(crate) syncs_sole_copy: bool,
    /// The power losses so far that may have undone committed changes.
    pub(crate) power_losses: u32,
    pub(crate) topics: topics::Topics,
    partitions: BTreeMap<PartitionId, Partition>,
    high_watermarks: high_watermark::Floors,
    stable_floors: last_stable_offset::StableFloors,
    leaders: one_leader::Leaders,
    commits: committed_offsets::Commits,
    assignments: one_owner::Assignments,
    generations: fencing::Generations,
    members: exclusive_owner::Members,
    sessions: once::Sessions,
    transactions: transactions::Transactions,
    quorum: metadata_quorum::Quorum,
    refusals: Vec<once::Refusal>,
    /// Lives of the node before this one.
    lives: u32,
    progress: progress::Progress,
    next_number: u64,
}

/// The observed state of a partition.
#[derive(Debug, Default)]
struct Partition {
    /// During an audit after a power loss, the offset from which uncommitted records may be gone.
    unsynced_from: Option<i64>,
    /// The record at each offset, from answers that are still valid.
    known: BTreeMap<i64, Known>,
    log_start: i64,
}

#[derive(Debug, Clone, Copy)]
struct Known {
    content: Content,
    acked: bool,
    /// Whether a consumer has read the record, or it was acknowledged with `acks=all`.
    is_committed: bool,
}

/// Shared by all clients of a run.
#[derive(Debug, Clone, Default)]
pub(crate) struct SharedChecker {
    checker: Arc<Mutex<Checker>>,
}

impl SharedChecker {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Checker> {
        lock(&self.checker)
    }
}

impl Checker {
    /// A unique number: it identifies a commit.
    pub(crate) const fn next_number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number
    }

    /// Adds an event; returns its number in the order of events.
    pub(crate) fn record(&mut self, subject: &str, event: &str) -> u64 {
        self.history.record(subject, event)
    }

    pub(crate) fn violate(&mut self, invariant: &'static str, subject: &str, message: &str) {
        self.history.violate(invariant, subject, message);
    }

    /// The name of a partition in the history.
    pub(crate) fn name_of(&self, (topic_id, partition): PartitionId) -> String {
        match self.topics.find(topic_id) {
            Some(topic) => format!("{}-{partition}", topic.name),
            None => format!("{topic_id}-{partition}"),
        }
    }

    /// A new life of the node begins.
    pub(crate) fn life_begins(&mut self) {
        self.high_watermarks = high_watermark::Floors::default();
        self.stable_floors.clear();
        self.lives += 1;
    }

    /// A node of a cluster starts; others may go on.
    pub(crate) const fn node_starts(&mut self) {
        self.lives += 1;
    }

    /// The life has ended.
    pub(crate) fn life_ends(&mut self, end: End) {
        match end {
            End::CleanStop => self.counters.clean_stops += 1,
            End::Kill => self.counters.kills += 1,
            End::PowerLoss => {
                self.counters.power_losses += 1;
                self.power_losses += u32::from(!self.syncs_sole_copy);
            }
        }
        self.record("node", &format!("{end:?}"));
    }
}
