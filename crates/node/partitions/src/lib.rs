//! The partitions that this node has a replica of: `replica`'s core and `storage`'s log of each,
//! put together.
//!
//! Order at a start: the log directories are loaded; [`Partitions::start`]; under the first image
//! [`Partitions::reconcile`], then [`Partitions::apply`] with all that is in it;
//! [`start_upkeep`]. At a stop: there are no more appends; the upkeep ends; [`Partitions::close`].
//!
//! Not the job of this module: requests, sessions and quotas; connections to other brokers, and
//! changes of in-sync replicas on their way to the controller (`replication`).
//!
//! Invariants:
//! - A partition is identified by topic id and index: a topic that is deleted and created again
//!   inherits nothing.
//! - What the image assigns to this node is in the table after it was applied: the partition, or
//!   that it cannot be had. In a log directory that does not answer, it is when that does.
//! - The failure of a log directory takes its own partitions offline and no others.
//! - A full disk is no failure: what could not be created because the disk is full is tried again,
//!   and a partition that other replicas can lead goes to them until there is room. The same
//!   holds for a disk that hangs, until it responds.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod absence;
mod append;
mod apply;
mod assign;
mod awaited_flushes;
mod candidacy;
mod compaction;
mod deadlines;
mod delete_records;
mod durability;
pub mod fetch_sessions;
mod following;
mod gauges;
mod in_doubt;
mod isr_changes;
mod known_producers;
mod local_partition;
mod log_changes;
mod log_effects;
mod log_reports;
mod mailbox;
mod moves;
mod offsets;
mod produce_window;
mod read;
mod read_errors;
mod reconciliation;
pub mod replica_metadata;
pub mod replication;
mod retry;
mod saved_records;
mod scrubbing;
mod shared;
mod stalls;
mod status;
mod strays;
mod table;
pub mod testing;
mod tiering;
mod upkeep;
mod wait;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, Weak};

use protocol::ErrorCode;
use replica::{LogIntegrity, OfflineReason};
use storage::directories::{LogDirectories, LogDirectory, TopicIdPartition};
use tokio::sync::watch;
use tokio::task::AbortHandle;

pub use append::{Ack, PendingAck, ProduceAppend, ProduceFailure};
pub use apply::{AppliedReplicas, ElectedReplica};
pub(crate) use compaction::Compaction;
pub use compaction::Throttle;
pub(crate) use following::FollowerStep;
pub use gauges::CompactionGauges;
pub(crate) use isr_changes::IsrChange;
pub use local_partition::LocalPartition;
pub use log_reports::LogReporter;
pub(crate) use mailbox::Mailbox;
pub use moves::start_mover;
pub use offsets::{FoundOffset, OffsetLookup, OffsetQuery};
pub use produce_window::Room;
pub use read::{Found, PartitionRead, ReadLimits};
pub use scrubbing::{has_record, start_scrubbing};
pub(crate) use shared::IsrProposal;
pub use shared::{PartitionParts, PartitionSettings};
pub use tiering::{Download, RemoteRead, RemoteTier, Unavailable, until_available};
pub(crate) use upkeep::UpkeepReport;
pub use upkeep::{UpkeepSettings, start_upkeep};
pub use wait::{PartitionFetch, RecordsListener, RecordsWait};

use context::read_mostly::{ReadGuard, ReadMostly, WriteGuard};
use context::signal::Signal;
use deadlines::Deadlines;
use log_changes::LogChanges;
use moves::Moves;
use shared::PartitionsShared;
use stalls::DiskActivity;
use table::{Failure, Hosted, Table};

/// All partitions of this node.
pub struct Partitions {
    shared: Arc<PartitionsShared>,
    table: ReadMostly<Table>,
    lost_logs: Mutex<BTreeMap<TopicIdPartition, LogIntegrity>>,
    compaction: Compaction,
    /// Ended with the partitions.
    tasks: Vec<AbortHandle>,
}

impl Partitions {
    /// Begins without any partition; what the loaded logs hold is taken up by the first
    /// [`Self::apply`].
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn start(parts: PartitionParts) -> Arc<Self> {
        let log_changes = LogChanges::new(parts.settings.local, parts.logs.directories());
        let signals = || parts.logs.directories().iter().map(|_| Signal::default()).collect();
        let shared = Arc::new(PartitionsShared {
            disk_activities: parts.logs.directories().iter().map(DiskActivity::new).collect(),
            suspects: scrubbing::Suspects::new(parts.logs.directories()),
            flush_wanted: signals(),
            removal_wanted: signals(),
            parts,
            log_changes,
            deadlines: Deadlines::default(),
            awaited_flushes: Mailbox::default(),
            followed: Mailbox::default(),
            leaderless: Mailbox::default(),
            isr_proposals: Mailbox::default(),
            moves: Moves::default(),
            stalls: watch::Sender::default(),
            abdicated: Mutex::default(),
            tier: OnceLock::new(),
        });
        let secret = shared.parts.environment.random.uuid();
        let compaction = Compaction::new(&shared.parts.logs, *secret.as_bytes());
        Arc::new_cyclic(|partitions| {
            let deadlines = deadlines::drive(Arc::clone(&shared), Weak::clone(partitions));
            let mut tasks = vec![tokio::spawn(deadlines).abort_handle()];
            for (index, directory) in shared.parts.logs.directories().iter().enumerate() {
                let watch = stalls::watch(Arc::clone(&shared), index, Weak::clone(partitions));
                tasks.push(shared.parts.environment.control.spawn(watch).abort_handle());
                let watch = watch_directory(Arc::clone(directory), Weak::clone(partitions));
                tasks.push(tokio::spawn(watch).abort_handle());
                let watch = candidacy::watch_space(Arc::clone(directory), Weak::clone(partitions));
                tasks.push(tokio::spawn(watch).abort_handle());
            }
            for queue in shared.log_changes.queues() {
                let work = Arc::clone(queue).work(Weak::clone(partitions));
                tasks.push(tokio::spawn(work).abort_handle());
            }
            Self {
                shared,
                table: ReadMostly::default(),
                lost_logs: Mutex::default(),
                compaction,
                tasks,
            }
        })
    }

    /// Finds a partition, whatever its role.
    ///
    /// # Errors
    /// When the node has no replica of it, or cannot have it because of its log directories.
    pub fn find(&self, id: TopicIdPartition) -> Result<Arc<LocalPartition>, ErrorCode> {
        match self.table().get(id) {
            Some(Hosted::Online(partition)) => return Ok(Arc::clone(partition)),
            Some(Hosted::Failed(failure)) => return Err(failure.error),
            None => {}
        }
        let published = self.shared.parts.metadata.current();
        let topics = published.image.topics();
        Err(match topics.partition(id.topic_id, id.partition) {
            // Another broker has it, or this one does not know of it yet.
            Some(_) => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        })
    }

    /// All partitions that are here, in the order of topic ids.
    pub fn all(&self) -> Vec<Arc<LocalPartition>> {
        let table = self.table();
        let online = table.values().filter_map(|hosted| match hosted {
            Hosted::Online(partition) => Some(Arc::clone(partition)),
            Hosted::Failed(_) => None,
        });
        online.collect()
    }

    /// Partitions that have begun to follow a leader, in a new epoch perhaps, or do not any more.
    pub fn followed(&self) -> &Mailbox<TopicIdPartition> {
        &self.shared.followed
    }

    /// Changes of in-sync replicas for the controller; each wants an answer.
    pub fn isr_proposals(&self) -> &Mailbox<IsrProposal> {
        &self.shared.isr_proposals
    }

    /// The log directories.
    pub fn logs(&self) -> &Arc<LogDirectories> {
        &self.shared.parts.logs
    }

    fn online(&self, id: TopicIdPartition) -> Option<Arc<LocalPartition>> {
        match self.table().get(id) {
            Some(Hosted::Online(partition)) => Some(Arc::clone(partition)),
            _ => None,
        }
    }

    fn table(&self) -> ReadGuard<'_, Table> {
        self.table.read()
    }

    fn table_mut(&self) -> WriteGuard<'_, Table> {
        self.table.write()
    }
}

impl Drop for Partitions {
    fn drop(&mut self) {
        self.tasks.iter().for_each(AbortHandle::abort);
    }
}

impl fmt::Debug for Partitions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Partitions")
            .field("count", &self.table().values().len())
            .finish_non_exhaustive()
    }
}

/// Takes the partitions of a log directory offline when it fails. The controller learns of it from
/// the heartbeats, which look at the states of [`Partitions::logs`].
async fn watch_directory(directory: Arc<LogDirectory>, partitions: Weak<Partitions>) {
    directory.health().failed().await;
    let Some(partitions) = partitions.upgrade() else {
        return;
    };
    for partition in partitions.all() {
        if Arc::ptr_eq(&partition.partition_log.directory(), &directory) {
            partition.take_offline(OfflineReason::LogDirectoryFailed);
        }
    }
}
