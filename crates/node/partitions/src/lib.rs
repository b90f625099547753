//! The partition replicas that this node hosts. Each replica combines a state machine from the
//! `replica` crate (called the *core*), which makes the decisions, with a log from the `storage`
//! crate.
//!
//! At startup, the node loads the log directories, and calls [`Partitions::start`] and
//! [`start_upkeep`]. When the first metadata image arrives, the node calls
//! [`Partitions::reconcile`], and then [`Partitions::apply`] with the whole image. At shutdown, the
//! node stops all appends, stops the background tasks, and calls [`Partitions::close`].
//!
//! Each module uses only the modules below it in this table:
//!
//! | module | responsibility |
//! |---|---|
//! | `replication`, `fetch_sessions` | the fetches of followers, ISR changes, and fetch sessions |
//! | `upkeep` | background work: retention, compaction, scrubbing, moves and stalls |
//! | `table` | the set of replicas: assignments, strays and reconciliation |
//! | `partition` | one replica: append, read, follow and wait |
//!
//! Invariants:
//! - A partition is identified by topic id and index, so a topic that is deleted and created again
//!   inherits nothing from the old topic.
//! - After a metadata image is applied, the replica table has an entry for every replica that the
//!   image assigns to this node: either the partition, or the error that prevented its creation.
//!   The entry appears later if its log directory is unresponsive or has a backlog of log creations
//!   and deletions.
//! - A failed log directory takes only its own partitions offline.
//! - A full disk does not count as a failure. The node retries the creation of logs that found no
//!   space, and moves leadership to other replicas, where possible, until there is space again. A
//!   hanging disk is treated the same way until it responds.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

pub mod fetch_sessions;
mod partition;
pub mod replica_metadata;
pub mod replication;
mod table;
pub mod testing;
mod upkeep;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, Weak};

use net::SpawnOnRuntime;
use protocol::ErrorCode;
use replica::{LogIntegrity, OfflineReason};
use storage::directories::{LogDirectories, LogDirectory, TopicIdPartition};
use tokio::task::AbortHandle;

pub use partition::append::{Ack, PendingAck, ProduceAppend, ProduceFailure};
pub use partition::assign::ElectedReplica;
pub(crate) use partition::following::FollowerStep;
pub(crate) use partition::isr_changes::IsrChange;
pub use partition::local_partition::LocalPartition;
pub use partition::offsets::{FoundOffset, OffsetLookup, OffsetQuery};
pub use partition::produce_window::Room;
pub use partition::read::{Found, PartitionRead, ReadLimits};
pub(crate) use partition::shared::IsrProposal;
pub use partition::shared::mailbox::Few;
pub(crate) use partition::shared::mailbox::Mailbox;
pub use partition::shared::{PartitionParts, PartitionSettings};
pub use partition::tiering::{
    Download, RemoteRead, RemoteReader, RemoteTier, Unavailable, until_available,
};
pub use partition::wait::{PartitionFetch, RecordsListener, RecordsWait};
pub use table::apply::AppliedReplicas;
pub use table::log_reports::LogReporter;
pub(crate) use upkeep::compaction::Compaction;
pub use upkeep::compaction::Throttle;
pub use upkeep::gauges::CompactionGauges;
pub use upkeep::moves::start_mover;
pub use upkeep::schedule::{UpkeepSettings, start_upkeep};
pub use upkeep::scrubbing::{has_record, other_replicas, start_scrubbing};

use context::read_mostly::{ReadGuard, ReadMostly, WriteGuard};
use partition::shared::PartitionsShared;
use table::hosted::{Failure, Hosted, Table};
use table::log_changes::LogChanges;

/// All partition replicas that this node hosts.
pub struct Partitions {
    shared: Arc<PartitionsShared>,
    table: ReadMostly<Table>,
    log_changes: LogChanges,
    lost_logs: Mutex<BTreeMap<TopicIdPartition, LogIntegrity>>,
    compaction: Compaction,
    /// The background tasks, which are aborted when this value is dropped.
    tasks: Vec<AbortHandle>,
}

impl Partitions {
    /// Creates an empty set of partitions and starts its background tasks. The first call of
    /// [`Self::apply`] creates the partitions for the logs that were loaded from disk.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn start(parts: PartitionParts) -> Arc<Self> {
        let log_changes = LogChanges::new(parts.logs.directories());
        let shared = Arc::new(PartitionsShared::new(parts));
        let secret = shared.parts.environment.random.uuid();
        let compaction = Compaction::new(&shared.parts.logs, *secret.as_bytes());
        Arc::new_cyclic(|partitions| {
            let deadlines = upkeep::deadlines::drive(Arc::clone(&shared), Weak::clone(partitions));
            let mut tasks = vec![net::spawn(deadlines).abort_handle()];
            let report = upkeep::slow_followers::report(Arc::clone(&shared), partitions.clone());
            tasks.push(net::spawn(report).abort_handle());
            for (index, directory) in shared.parts.logs.directories().iter().enumerate() {
                let watch =
                    upkeep::stalls::watch(Arc::clone(&shared), index, Weak::clone(partitions));
                tasks.push(shared.parts.environment.control.spawn_boxed(watch).abort_handle());
                let watch = watch_directory(Arc::clone(directory), Weak::clone(partitions));
                tasks.push(net::spawn(watch).abort_handle());
                let watch =
                    table::candidacy::watch_space(Arc::clone(directory), Weak::clone(partitions));
                tasks.push(net::spawn(watch).abort_handle());
            }
            for queue in log_changes.queues() {
                let work = Arc::clone(queue).work(Weak::clone(partitions));
                tasks.push(net::spawn(work).abort_handle());
            }
            Self {
                shared,
                table: ReadMostly::default(),
                log_changes,
                lost_logs: Mutex::default(),
                compaction,
                tasks,
            }
        })
    }

    /// Returns the local replica of a partition, whether the replica is a leader or not.
    ///
    /// # Errors
    /// Fails if this node has no replica of the partition, or could not create the replica's log.
    pub fn find(&self, id: TopicIdPartition) -> Result<Arc<LocalPartition>, ErrorCode> {
        match self.table().get(id) {
            Some(Hosted::Online(partition)) => return Ok(Arc::clone(partition)),
            Some(Hosted::Failed(failure)) => return Err(failure.error),
            None => {}
        }
        let published = self.shared.parts.metadata.current();
        let topics = published.image.topics();
        Err(match topics.partition(id.topic_id, id.partition) {
            // The partition exists, but only other brokers host it, or this broker has not created
            // its replica yet.
            Some(_) => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        })
    }

    /// Returns all local replicas that have a log, ordered by topic id and partition index.
    pub fn all(&self) -> Vec<Arc<LocalPartition>> {
        let table = self.table();
        let online = table.values().filter_map(|hosted| match hosted {
            Hosted::Online(partition) => Some(Arc::clone(partition)),
            Hosted::Failed(_) => None,
        });
        online.collect()
    }

    /// Prepares a controlled shutdown. From now on, all leaders acknowledge `acks=1` records only
    /// once their followers have them. Waits for up to `timeout_ms` until the followers have the
    /// earlier records too, and returns the number of partitions in which they do not.
    pub async fn hand_over(&self, timeout_ms: u64) -> usize {
        self.shared.peers.note_local_stop();
        let mut waits = Vec::new();
        for partition in self.all() {
            // Taking the state lock first ensures that the log end covers every earlier
            // acknowledgment.
            if partition.is_leader() {
                waits
                    .extend(partition.await_replicas(partition.log().log_end_offset(), timeout_ms));
            }
        }
        let mut late_count = 0;
        for ack in waits {
            late_count += usize::from(ack.wait().await == Err(ErrorCode::REQUEST_TIMED_OUT));
        }
        late_count
    }

    /// Returns the queue of partitions whose fetcher assignment must be updated, for example
    /// because they have started or stopped following a leader, or have a new leader epoch.
    pub fn followed(&self) -> &Mailbox<TopicIdPartition> {
        &self.shared.followed
    }

    /// Returns the queue of ISR changes to send to the controller. The consumer of the queue must
    /// pass a result for each proposal back to its partition.
    pub fn isr_proposals(&self) -> &Mailbox<IsrProposal> {
        &self.shared.isr_proposals
    }

    /// Returns the log directories of this node.
    pub fn logs(&self) -> &Arc<LogDirectories> {
        &self.shared.parts.logs
    }

    /// Returns the source of the configuration that this node applies to each topic.
    pub fn topic_configs(&self) -> &dyn context::effective_config::TopicConfigs {
        &*self.shared.parts.topic_configs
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

/// Waits until a log directory fails, and then takes the directory's partitions offline. This
/// function does not notify the controller.
async fn watch_directory(directory: Arc<LogDirectory>, partitions: Weak<Partitions>) {
    directory.health().failed().await;
    let Some(partitions) = partitions.upgrade() else {
        return;
    };
    for partition in partitions.all() {
        if Arc::ptr_eq(&partition.log_directory(), &directory) {
            partition.take_offline(OfflineReason::LogDirectoryFailed);
        }
    }
}
