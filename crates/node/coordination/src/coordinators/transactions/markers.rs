//! Has the markers of decided transactions written by the leaders of their partitions, this broker
//! among them.
//!
//! Not the job of this module: the markers themselves (`broker/src/api/27_write_txn_markers.rs`).
//!
//! Invariants:
//! - A marker is asked for until its partition has it or does not exist any more, or until the
//!   coordinator has ended; then the next one asks for it.
//! - There is one request to each broker at a time; what comes meanwhile is in the next.
//! - Markers do not wait for a partition that takes them late, as while one of its replicas stands
//!   still or is far away: those for such partitions have requests and connections of their own,
//!   until the partition takes a marker at the first attempt.
//! - A request without an answer is sent again under the same client id, so that the broker refuses
//!   the first one if it arrives after all ([`super::ProducerConnections`]).

use protocol::topic::by_topic;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use coordinator::transactions::{TransactionMarkers, TransactionPartition};
use metadata::image::NO_LEADER;
use net::SpawnOnRuntime;
use net::connector::Connector;
use protocol::generated::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use protocol::generated::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use protocol::ids::{BrokerId, Offset};
use protocol::records::TransactionResult;
use protocol::sync::lock;
use protocol::{Backoff, Collect, ErrorCode};
use tokio::runtime::Handle;
use tokio::sync::mpsc::WeakUnboundedSender;
use tracing::warn;

use super::command::Command;
use super::settings::TransactionsSettings;
use context::broker_peers::{BrokerPeers, Rounds};
use context::environment::Environment;
use context::metadata_cache::{MetadataCache, Published};

/// The longest wait for an answer.
pub const TIMEOUT: Duration = Duration::from_secs(30);
/// The backoff before a marker that could not be written is retried.
const BACKOFF: Backoff = Backoff::from_millis(20, 200);

/// Writes the markers of all coordinators of a node.
#[derive(Debug)]
pub struct MarkerWriter {
    environment: Environment,
    metadata: Arc<MetadataCache>,
    runtime: Handle,
    prompt: Lane,
    late: Lane,
    /// Transactions that wait for partitions to have a leader.
    leaderless_count: AtomicU64,
    /// Partitions that have not taken their last marker in time.
    late_partitions: Mutex<BTreeSet<TransactionPartition>>,
}

/// Connections to all brokers, for partitions that take markers alike.
#[derive(Debug)]
struct Lane {
    peers: BrokerPeers,
    rounds: Rounds<BrokerId, Unmarked>,
}

/// The lane of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pace {
    Prompt,
    Late,
}

/// Partitions that lack the marker of a transaction.
#[derive(Debug, Clone)]
pub struct Unmarked {
    markers: Arc<TransactionMarkers>,
    partitions: BTreeSet<TransactionPartition>,
    /// The coordinator; gone with its leadership.
    coordinator: WeakUnboundedSender<Command>,
    failure_count: u32,
    /// The lane in which the last request for them has got no answer.
    unanswered_in: Option<Pace>,
}

impl Unmarked {
    pub fn new(markers: TransactionMarkers, coordinator: WeakUnboundedSender<Command>) -> Self {
        let partitions = markers.partitions.clone();
        let markers = Arc::new(markers);
        Self { markers, partitions, coordinator, failure_count: 0, unanswered_in: None }
    }

    fn with(&self, partitions: BTreeSet<TransactionPartition>) -> Self {
        Self { partitions, ..self.clone() }
    }

    /// Tells the coordinator of partitions that have their marker.
    fn report(&self, partitions: BTreeSet<TransactionPartition>) {
        if let Some(coordinator) = self.coordinator.upgrade()
            && !partitions.is_empty()
        {
            let marked = Command::Marked {
                transactional_id: self.markers.transactional_id.clone(),
                producer: self.markers.producer,
                partitions,
            };
            // One that has just ended leaves it to the next.
            let _ = coordinator.send(marked);
        }
    }

    fn to_message(&self) -> WritableTxnMarker<'static> {
        let topics = by_topic(self.partitions.iter().map(|it| (it.topic.as_str(), it.partition)));
        let topics = topics.into_iter().map(|(name, partition_indexes)| WritableTxnMarkerTopic {
            name: name.to_owned().into(),
            partition_indexes,
        });
        WritableTxnMarker {
            producer_id: self.markers.producer.id.0,
            producer_epoch: self.markers.producer.epoch.0,
            transaction_result: self.markers.result == TransactionResult::Commit,
            topics: topics.collect(),
            coordinator_epoch: self.markers.coordinator_epoch.0,
            transaction_version: self.markers.transaction_version as i8,
        }
    }
}

impl MarkerWriter {
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(
        settings: &TransactionsSettings,
        environment: &Environment,
        connector: &Connector,
        metadata: &Arc<MetadataCache>,
    ) -> Self {
        let listener = &settings.inter_broker_listener;
        let lane = |purpose: &str| Lane {
            peers: BrokerPeers::new(connector, metadata, listener, settings.broker_id, purpose),
            rounds: Rounds::default(),
        };
        Self {
            environment: environment.clone(),
            metadata: Arc::clone(metadata),
            runtime: Handle::current(),
            prompt: lane("txn-markers"),
            late: lane("late-txn-markers"),
            leaderless_count: AtomicU64::new(0),
            late_partitions: Mutex::default(),
        }
    }

    /// Waits until the metadata below `end` say where partitions are.
    pub(super) async fn wait_for_metadata(&self, end: Offset) {
        self.metadata.wait_until_applied(end).await;
    }

    /// The number of transactions that wait for partitions to have a leader.
    pub(super) fn leaderless_count(&self) -> u64 {
        self.leaderless_count.load(Ordering::Relaxed)
    }

    /// Begins to write markers, and does not wait for it.
    pub fn write(self: &Arc<Self>, unmarked: Unmarked) {
        let published = self.metadata.current();
        let mut by_leader: BTreeMap<Option<(BrokerId, Pace)>, BTreeSet<_>> = BTreeMap::new();
        let mut gone = BTreeSet::new();
        for partition in &unmarked.partitions {
            let topic = published.image.topics().by_name(partition.topic.as_str());
            let registration = topic.and_then(|topic| topic.partitions.get(&partition.partition));
            let Some(registration) = registration else {
                gone.insert(partition.clone());
                continue;
            };
            let leader = Some(BrokerId(registration.leader)).filter(|id| id.0 != NO_LEADER);
            let pace = unmarked.unanswered_in.unwrap_or_else(|| self.pace_of(partition));
            let queue = leader.map(|leader| (leader, pace));
            by_leader.entry(queue).or_default().insert(partition.clone());
        }
        self.forget_late(&gone);
        unmarked.report(gone);
        for (queue, partitions) in by_leader {
            let unmarked = unmarked.with(partitions);
            match queue {
                Some((leader, pace)) => self.enqueue(leader, pace, unmarked),
                None => self.write_later(unmarked, true),
            }
        }
    }

    /// Writes markers after a backoff. `is_leaderless` says whether their partitions lack a leader.
    fn write_later(self: &Arc<Self>, unmarked: Unmarked, is_leaderless: bool) {
        let writer = Arc::clone(self);
        let counted = u64::from(is_leaderless);
        self.runtime.spawn_boxed(async move {
            writer.leaderless_count.fetch_add(counted, Ordering::Relaxed);
            let backoff = BACKOFF.delay(unmarked.failure_count.saturating_add(1));
            writer.environment.timers.sleep(backoff).await;
            writer.leaderless_count.fetch_sub(counted, Ordering::Relaxed);
            writer.write_again(unmarked);
        });
    }

    fn write_again(self: &Arc<Self>, mut unmarked: Unmarked) {
        unmarked.failure_count += 1;
        match unmarked.coordinator.upgrade() {
            Some(_) => self.write(unmarked),
            None => self.forget_late(&unmarked.partitions),
        }
    }

    fn enqueue(self: &Arc<Self>, leader: BrokerId, pace: Pace, unmarked: Unmarked) {
        let Some(mut queue) = self.lane(pace).rounds.add(leader, unmarked) else { return };
        let writer = Arc::downgrade(self);
        self.runtime.spawn_boxed(async move {
            let mut round = Vec::new();
            while queue.next_round(&mut round).await {
                // The node may be about to end.
                let Some(writer) = writer.upgrade() else { return };
                writer.ask(leader, pace, std::mem::take(&mut round)).await;
            }
        });
    }

    /// Asks a broker for markers, and deals with those that it has not written.
    async fn ask(self: &Arc<Self>, broker: BrokerId, pace: Pace, batch: Vec<Unmarked>) {
        let mut asked: BTreeMap<i64, Unmarked> = BTreeMap::new();
        for unmarked in batch {
            if unmarked.coordinator.upgrade().is_none() {
                self.forget_late(&unmarked.partitions);
                continue;
            }
            // Answers name the producer only.
            if let Some(other) = asked.insert(unmarked.markers.producer.id.0, unmarked) {
                self.write_later(other, false);
            }
        }
        if asked.is_empty() {
            return;
        }
        let markers = asked.values().map(Unmarked::to_message).collect();
        // One that stands still leads nothing any more long before the time is over.
        let is_fenced = |published: &Published| {
            let registration = published.image.cluster().broker(broker.0);
            registration.is_none_or(|registration| registration.fenced)
        };
        let peers = &self.lane(pace).peers;
        let answer = tokio::select! {
            biased;
            answer = peers.ask(broker, TIMEOUT, |_| WriteTxnMarkersRequest { markers }) => {
                answer.map_err(|error| error.to_string())
            }
            _ = self.metadata.until(is_fenced) => Err("the broker is fenced".to_owned()),
        };
        let decoded = answer.as_ref().map_err(Clone::clone);
        let decoded = decoded.and_then(|it| it.decode().map_err(|error| error.to_string()));
        let unanswered_in = decoded.is_err().then_some(pace);
        match decoded {
            Ok(response) => self.take(&mut asked, &response),
            Err(error) => warn!(%broker, error, "transaction markers are not written yet"),
        }
        asked.retain(|_, unmarked| !unmarked.partitions.is_empty());
        if !asked.is_empty() {
            self.forget_deleted();
        }
        for unmarked in asked.into_values() {
            lock(&self.late_partitions).extend(unmarked.partitions.iter().cloned());
            self.write_later(Unmarked { unanswered_in, ..unmarked }, false);
        }
    }

    /// Reports partitions that have their marker, and leaves the others.
    fn take(&self, asked: &mut BTreeMap<i64, Unmarked>, response: &WriteTxnMarkersResponse<'_>) {
        for marker in &response.markers {
            let Some(unmarked) = asked.get_mut(&marker.producer_id) else {
                continue;
            };
            let topics = marker.topics.iter();
            let marked = topics.flat_map(|topic| {
                let name = &topic.name;
                let written = topic.partitions.iter().filter(|it| is_marked(it.error_code));
                written.map(|it| TransactionPartition {
                    topic: (&**name).into(),
                    partition: it.partition_index,
                })
            });
            let marked = marked.collect_set();
            unmarked.partitions.retain(|partition| !marked.contains(partition));
            if unmarked.failure_count == 0 {
                self.forget_late(&marked);
            }
            unmarked.report(marked);
        }
    }

    fn pace_of(&self, partition: &TransactionPartition) -> Pace {
        match lock(&self.late_partitions).contains(partition) {
            true => Pace::Late,
            false => Pace::Prompt,
        }
    }

    fn forget_late(&self, partitions: &BTreeSet<TransactionPartition>) {
        let mut late = lock(&self.late_partitions);
        for partition in partitions {
            late.remove(partition);
        }
    }

    /// Keeps the set of late partitions from growing with topics that get no marker again.
    fn forget_deleted(&self) {
        let published = self.metadata.current();
        let topics = published.image.topics();
        lock(&self.late_partitions)
            .retain(|partition| topics.by_name(partition.topic.as_str()).is_some());
    }

    const fn lane(&self, pace: Pace) -> &Lane {
        match pace {
            Pace::Prompt => &self.prompt,
            Pace::Late => &self.late,
        }
    }
}

/// Whether the transaction is ended in a partition. A producer that goes on there in a later epoch
/// cannot have left it open.
const fn is_marked(error_code: ErrorCode) -> bool {
    matches!(error_code, ErrorCode::NONE | ErrorCode::INVALID_PRODUCER_EPOCH)
}
