//! A broker: what survives on its disk, and the process that runs the cores of its partitions.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use metadata::image::MetadataImage;
use partitions::replica_metadata::BrokersOf;
use protocol::Uuid;
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use protocol::time::Now;
use replica::{Context, FollowerFetch, Partition, ProposalId, WaiterId};
use storage::directories::TopicIdPartition;

use super::hosting::HostedCoordinator;
use super::log::{Entry, Log};
use super::transactions::Written;

pub(super) const LAG_MAX_MS: u64 = 300;

pub(super) struct Broker {
    pub(super) id: BrokerId,
    pub(super) rack: &'static str,
    /// The log directory; a new disk has another one.
    pub(super) directory: Uuid,
    pub(super) replicas: BTreeMap<TopicIdPartition, Replica>,
    /// The replicas as an operator has last copied them.
    pub(super) snapshot: BTreeMap<TopicIdPartition, Replica>,
    /// The epoch that a clean stop has left on the disk.
    pub(super) last_epoch: Option<BrokerEpoch>,
    /// Counts the processes, so that nothing reaches one that was meant for another.
    pub(super) start: u64,
    /// None while it is down.
    pub(super) process: Option<Process>,
    pub(super) paused_until_ms: u64,
}

/// One process of a broker, by the number of its start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Incarnation {
    pub(super) broker: BrokerId,
    pub(super) start: u64,
}

/// State that ends with the process.
pub(super) struct Process {
    pub(super) incarnation: Uuid,
    /// None until the controller has answered the registration.
    pub(super) epoch: Option<BrokerEpoch>,
    pub(super) image: Arc<MetadataImage>,
    /// The end of the metadata that are in the image.
    pub(super) metadata_end: i64,
    /// Whether it has read its own registration; it touches no log before.
    pub(super) has_begun: bool,
    /// Whether it wants to stop.
    pub(super) is_leaving: bool,
}

pub(super) struct Replica {
    /// The name of its directory.
    pub(super) topic_name: Arc<str>,
    pub(super) log: Log,
    /// The high watermark as it was last written to the disk.
    pub(super) checkpoint: Offset,
    /// None until the process has begun.
    pub(super) running: Option<RunningReplica>,
}

pub(super) struct RunningReplica {
    pub(super) core: Partition,
    pub(super) min_insync_replicas: usize,
    /// The high watermark after the last call whose effects were carried out.
    pub(super) seen_high_watermark: Offset,
    /// Counts fetches and answers, so that only one fetch is under way.
    pub(super) fetch: u64,
    /// When the core is called for its deadline.
    pub(super) deadline_ms: Option<u64>,
    /// Counts the proposals that were sent.
    pub(super) attempt: u64,
    /// The proposal whose answer is waited for.
    pub(super) open_attempt: Option<(u64, ProposalId)>,
    pub(super) waiters: BTreeMap<WaiterId, Waiter>,
    /// If this replica leads a partition that has one.
    pub(super) coordinator: Option<HostedCoordinator>,
}

/// The reason why somebody waits for a core.
#[derive(Debug, Clone, Copy)]
pub(super) enum Waiter {
    Fetch(WaitingFetch),
    Ack(Appended),
    /// A coordinator that has appended something, or has read its log, and waits until all of it is
    /// committed.
    Coordinator(Option<coordinator::AppendId>),
    Written(Written),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct WaitingFetch {
    pub(super) fetch: FollowerFetch,
    pub(super) asker: Incarnation,
    pub(super) number: u64,
}

/// A record whose producer waits for the in-sync replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Appended {
    pub(super) offset: Offset,
    pub(super) entry: Entry,
    /// The latest epoch that any leader had begun when it was appended.
    pub(super) newest_epoch: LeaderEpoch,
}

impl Broker {
    pub(super) fn new(id: BrokerId, rack: &'static str, directory: Uuid) -> Self {
        Self {
            id,
            rack,
            directory,
            replicas: BTreeMap::new(),
            snapshot: BTreeMap::new(),
            last_epoch: None,
            start: 0,
            process: None,
            paused_until_ms: 0,
        }
    }

    /// Calls the core of a partition, if it runs.
    pub(super) fn call<T>(
        &mut self,
        now: Now,
        partition: TopicIdPartition,
        act: impl FnOnce(&mut Partition, &Context<'_>) -> T,
    ) -> Option<T> {
        let process = self.process.as_ref()?;
        let replica = self.replicas.get_mut(&partition)?;
        let running = replica.running.as_mut()?;
        let context = Context {
            now,
            log: &replica.log,
            brokers: &BrokersOf(&process.image),
            local_broker_epoch: process.epoch?,
            replica_lag_time_max_ms: LAG_MAX_MS,
            successors: &[],
            min_insync_replicas: running.min_insync_replicas,
        };
        Some(act(&mut running.core, &context))
    }

    pub(super) fn running(&mut self, partition: TopicIdPartition) -> Option<&mut RunningReplica> {
        self.replicas.get_mut(&partition)?.running.as_mut()
    }

    pub(super) fn core(&self, partition: TopicIdPartition) -> Option<&Partition> {
        let running = self.replicas.get(&partition)?.running.as_ref()?;
        Some(&running.core)
    }

    pub(super) const fn incarnation(&self) -> Incarnation {
        Incarnation { broker: self.id, start: self.start }
    }

    /// Whether the process that is registered runs.
    pub(super) fn runs_as(&self, epoch: i64) -> bool {
        let process = self.process.as_ref();
        process
            .is_some_and(|process| process.has_begun && process.epoch == Some(BrokerEpoch(epoch)))
    }
}

impl Replica {
    pub(super) fn new(topic_name: Arc<str>) -> Self {
        Self { topic_name, log: Log::default(), checkpoint: Offset::ZERO, running: None }
    }

    /// The part that is on the disk.
    pub(super) fn stored(&self) -> Self {
        let Self { topic_name, log, checkpoint, .. } = self;
        Self {
            topic_name: Arc::clone(topic_name),
            log: log.clone(),
            checkpoint: *checkpoint,
            running: None,
        }
    }
}

impl RunningReplica {
    pub(super) fn new(local: BrokerId, high_watermark: Offset, min_insync_replicas: usize) -> Self {
        Self {
            core: Partition::new(local, high_watermark),
            min_insync_replicas,
            seen_high_watermark: Offset::ZERO,
            fetch: 0,
            deadline_ms: None,
            attempt: 0,
            open_attempt: None,
            waiters: BTreeMap::new(),
            coordinator: None,
        }
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "broker {} after {} starts", self.broker, self.start)
    }
}
