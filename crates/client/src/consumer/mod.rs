//! A consumer: reads the partitions that it is given, or those that its group gives it.
//!
//! Its parts: [`crate::reader`] reads records, [`crate::group`] is the membership. This module has
//! the reader follow the group, and commits.
//!
//! Not the job of this module: what is done with the records.
//!
//! Invariants:
//! - A partition is read by this consumer only while it belongs to it, from where the group has
//!   committed on.
//! - Dropping the future of [`Consumer::poll`] loses neither a record nor a change of the group.

mod commits;
mod metrics;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use krafka::{__private as inner, ConsumerRecord, Kafka, KrafkaError};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::group::{
    Coordinator, Identity, Listener, Member, MemberSettings, Partitions, PendingEvent,
    RebalanceEvent, is_retriable,
};
use crate::metrics::Metric;
use crate::properties::{Properties, PropertyError};
use crate::reader::{Partition, Position, Reader, ReaderSettings, Start};
use crate::telemetry::Telemetry;

pub use metrics::ConsumerMetrics;

/// The time between two looks at the metrics for the telemetry.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

/// Between attempts to commit, or to learn what was committed.
const PAUSE: Duration = Duration::from_millis(100);

/// The time that a rebalance event may take beyond the poll that begins it: it needs answers of
/// the coordinator, and would begin again with each poll.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);

/// The time for the last commit: enough for a coordinator that moves, and no long wait for one that
/// is gone. Kafka's consumer takes up to 30 s.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A consumer, in a group or not.
pub struct Consumer {
    kafka: Kafka,
    reader: Reader,
    group: Option<Group>,
    telemetry: Option<Telemetry>,
    /// The metrics as they were lately, for the telemetry.
    measured: Arc<Mutex<Vec<Metric>>>,
    measured_at: Instant,
}

/// The properties of a consumer.
#[derive(Debug)]
struct Settings {
    reader: ReaderSettings,
    group: Option<GroupSettings>,
}

/// The properties of a consumer in a group.
#[derive(Debug, Clone)]
struct GroupSettings {
    group_id: String,
    member: MemberSettings,
    /// None: nothing is committed.
    commit_interval: Option<Duration>,
    /// Whether offsets that a transaction may still take back are waited for.
    is_read_committed: bool,
}

struct Group {
    settings: GroupSettings,
    coordinator: Arc<Coordinator>,
    listener: Arc<dyn Listener>,
    /// None until topics are subscribed to.
    membership: Option<Membership>,
}

struct Membership {
    member: Member,
    topics: watch::Sender<BTreeSet<String>>,
    polled_at: watch::Sender<Instant>,
    events: mpsc::Receiver<PendingEvent>,
    /// It stays until it is carried out.
    event: Option<PendingEvent>,
    identity: Identity,
    owned: Partitions,
    committed_at: Instant,
    assignment_count: u64,
    commit_count: u64,
}

/// A request to the coordinator that may have to be repeated.
#[derive(Clone, Copy)]
enum Attempt<'a> {
    Commit,
    CommitOffsets(&'a BTreeMap<Partition, Position>),
    Read(&'a Partitions),
}

impl Consumer {
    /// A consumer with the properties of Kafka's; without `group.id` it belongs to no group and
    /// commits nothing. The listener is called for the partitions that the group gives it.
    ///
    /// # Errors
    /// When a property has a value that it does not take.
    pub fn new(
        kafka: &Kafka,
        properties: &Properties,
        listener: Arc<dyn Listener>,
    ) -> Result<Self, PropertyError> {
        let settings = Settings::read(properties)?;
        let group = settings.group.map(|settings| Group {
            coordinator: Arc::new(Coordinator::new(kafka, &settings.group_id)),
            settings,
            listener,
            membership: None,
        });
        let measured = Arc::<Mutex<Vec<Metric>>>::default();
        let latest = Arc::clone(&measured);
        let telemetry = Telemetry::start(kafka, properties, move || lock(&latest).clone())?;
        Ok(Self {
            kafka: kafka.clone(),
            reader: Reader::new(kafka, settings.reader),
            group,
            telemetry,
            measured,
            measured_at: Instant::now(),
        })
    }

    /// Reads the partitions of these topics that the group gives this consumer.
    ///
    /// # Errors
    /// When there is no group.
    pub fn subscribe(&mut self, topics: BTreeSet<String>) -> Result<(), KrafkaError> {
        let Some(group) = &mut self.group else {
            return Err(KrafkaError::config(
                "To use the group management or offset commit APIs, you must provide a valid \
                 group.id in the consumer configuration.",
            ));
        };
        match &group.membership {
            Some(membership) => {
                membership.topics.send_replace(topics);
            }
            None => group.membership = Some(group.join(&self.kafka, topics)),
        }
        Ok(())
    }

    /// Reads these partitions and no others, without a group.
    pub fn assign(&mut self, partitions: &Partitions) {
        self.reader.assign(partitions, &BTreeMap::new());
    }

    /// Reads a partition on from elsewhere. One that is not read here is left alone.
    pub fn seek(&mut self, topic: &str, partition: i32, start: Start) {
        self.reader.seek(&(topic.to_owned(), partition), start);
    }

    /// Waits until it is known for each partition where it is read from.
    ///
    /// # Errors
    /// When that cannot be found out.
    pub async fn locate(&mut self) -> Result<(), KrafkaError> {
        self.reader.locate().await
    }

    /// The next records; none if none came in time.
    ///
    /// # Errors
    /// When records cannot be read, or the group cannot be joined.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<ConsumerRecord>, KrafkaError> {
        let deadline = Instant::now() + wait;
        if self.measured_at.elapsed() >= MEASURE_INTERVAL {
            self.measure();
        }
        if let Some(membership) = self.membership() {
            membership.polled_at.send_replace(Instant::now());
            let _ = timeout_at(deadline, self.commit_if_due()).await;
        }
        loop {
            let Self { reader, group, .. } = self;
            let left = deadline - Instant::now();
            let Some(membership) = group.as_mut().and_then(|group| group.membership.as_mut())
            else {
                return reader.poll(left).await;
            };
            if membership.event.is_none() {
                tokio::select! {
                    biased;
                    Some(event) = membership.events.recv() => membership.event = Some(event),
                    polled = reader.poll(left) => return polled,
                }
            }
            let max_wait = deadline.max(Instant::now() + EVENT_TIMEOUT);
            let Ok(carried_out) = timeout_at(max_wait, self.finish_event()).await else {
                return Ok(Vec::new());
            };
            carried_out?;
        }
    }

    /// Commits, unless that is switched off, and leaves the group.
    ///
    /// # Errors
    /// When the commit fails.
    pub async fn close(mut self) -> Result<(), KrafkaError> {
        let committed = timeout(CLOSE_TIMEOUT, self.commit_at_close()).await;
        let committed = committed.unwrap_or_else(|_| Err(KrafkaError::timeout("commit offsets")));
        self.measure();
        if let Some(Group { listener, membership: Some(membership), .. }) = self.group.take() {
            if !membership.owned.is_empty() {
                listener.revoked(&membership.owned);
            }
            membership.member.leave().await;
        }
        if let Some(telemetry) = self.telemetry.take() {
            telemetry.close().await;
        }
        committed
    }

    /// The counters of this consumer.
    pub fn metrics(&self) -> ConsumerMetrics {
        let membership = self.group.as_ref().and_then(|it| it.membership.as_ref());
        ConsumerMetrics {
            reader: self.reader.metrics(),
            commit_count: membership.map_or(0, |it| it.commit_count),
            assignment_count: membership.map_or(0, |it| it.assignment_count),
            connections: inner::kafka_pool(&self.kafka).metrics(),
        }
    }

    fn measure(&mut self) {
        *lock(&self.measured) = self.metrics().list();
        self.measured_at = Instant::now();
    }

    fn membership(&mut self) -> Option<&mut Membership> {
        self.group.as_mut()?.membership.as_mut()
    }

    /// Repeats an attempt until it succeeds or fails for good; failures that pass are waited out.
    async fn settle(&mut self, attempt: Attempt<'_>) -> Result<(), KrafkaError> {
        loop {
            let outcome = match attempt {
                Attempt::Commit => self.commit().await,
                Attempt::CommitOffsets(positions) => self.send(positions).await,
                Attempt::Read(partitions) => self.read(partitions).await,
            };
            match outcome {
                Err(error) if is_retriable(&error) => sleep(PAUSE).await,
                outcome => return outcome,
            }
        }
    }

    /// Handles the pending rebalance event, if any, and lets the member continue.
    async fn finish_event(&mut self) -> Result<(), KrafkaError> {
        let carried_out = self.carry_out().await;
        if let Some(membership) = self.membership() {
            membership.event = None;
        }
        carried_out
    }

    async fn carry_out(&mut self) -> Result<(), KrafkaError> {
        let Some(membership) = self.membership() else {
            return Ok(());
        };
        let Some(event) = &membership.event else {
            return Ok(());
        };
        let (commits, partitions) = match &event.kind {
            RebalanceEvent::Commit => (true, None),
            RebalanceEvent::Revoked => (true, Some(Partitions::new())),
            RebalanceEvent::Lost => (false, Some(Partitions::new())),
            RebalanceEvent::Assigned(identity, partitions) => {
                membership.identity = identity.clone();
                let is_all_kept = membership.owned.is_subset(partitions);
                (!is_all_kept, Some(partitions.clone()))
            }
            RebalanceEvent::Fail(error) => return Err(error.clone()),
        };
        if commits {
            self.settle(Attempt::Commit).await?;
        }
        if let Some(partitions) = partitions {
            self.settle(Attempt::Read(&partitions)).await?;
            self.own(partitions);
        }
        Ok(())
    }

    /// Reads these partitions and no others.
    async fn read(&mut self, partitions: &Partitions) -> Result<(), KrafkaError> {
        let Some(Group { settings, coordinator, membership: Some(membership), .. }) = &self.group
        else {
            return Ok(());
        };
        let new = partitions - &membership.owned;
        let committed = match new.is_empty() {
            true => BTreeMap::new(),
            false => coordinator.committed(&new, settings.is_read_committed).await?,
        };
        self.reader.assign(partitions, &committed);
        Ok(())
    }

    /// Notes which partitions are read now, and tells the listener what has changed. Nothing is
    /// waited for between this and the end of the event, so it is called once.
    fn own(&mut self, partitions: Partitions) {
        let Some(Group { listener, membership: Some(membership), .. }) = &mut self.group else {
            return;
        };
        let before = std::mem::replace(&mut membership.owned, partitions);
        let gone = &before - &membership.owned;
        if !gone.is_empty() {
            listener.revoked(&gone);
        }
        let event = membership.event.as_ref().map(|event| &event.kind);
        if matches!(event, Some(RebalanceEvent::Assigned(..))) {
            membership.assignment_count += 1;
            listener.assigned(&(&membership.owned - &before));
        }
    }
}

/// A thread that panicked left the metrics whole.
fn lock(measured: &Mutex<Vec<Metric>>) -> MutexGuard<'_, Vec<Metric>> {
    measured.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Group {
    fn join(&self, kafka: &Kafka, topics: BTreeSet<String>) -> Membership {
        let (topics, subscribed) = watch::channel(topics);
        let (polled_at, polled) = watch::channel(Instant::now());
        let settings = &self.settings.member;
        let (member, events) =
            Member::start(kafka, &self.coordinator, settings, subscribed, polled);
        Membership {
            member,
            topics,
            polled_at,
            events,
            event: None,
            identity: Identity::default(),
            owned: Partitions::new(),
            committed_at: Instant::now(),
            assignment_count: 0,
            commit_count: 0,
        }
    }
}
