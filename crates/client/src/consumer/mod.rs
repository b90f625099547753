//! The consumer: reads the partitions that its group assigns to it, or that it is assigned
//! manually.
//!
//! This file has the [`Consumer`] and its subscriptions. `polling` returns records, `partitions`
//! moves and inspects positions, `commits` commits them, and `rebalance` follows the group.
//!
//! `reader` sends the fetch requests, and [`crate::group`] maintains the group membership.
//!
//! Invariants:
//! - Records of a partition are returned only while it is assigned.
//! - The position of a partition is after the last record that was returned.
//! - All state lives in the consumer and none in its futures, so dropping a future loses nothing.

mod builder;
mod census;
mod commits;
mod committer;
mod listener;
mod metrics;
mod offset_store;
mod partitions;
mod pattern;
mod polling;
mod rebalance;
mod settings;
mod stamp;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use protocol::Collect;
use protocol::sync::lock;
use tokio::task::JoinSet;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval};

use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::group::{
    MemberSettings, Offsets, Partitions, RebalanceProtocol, Subscription, TopicIds,
};
use crate::metrics::Metric;
use crate::properties::Properties;
use crate::reader::Reader;
use crate::record::{ConsumerRecord, TopicPartition};
use crate::telemetry::Telemetry;
use crate::topics::validate_name;
use census::Census;
use pattern::TopicPattern;
use rebalance::Group;
use settings::Settings;

pub use crate::reader::FetchMetrics;
pub use builder::{ConsumerBuilder, IsolationLevel, OffsetReset};
pub use futures_core::Stream;
pub use listener::{Rebalance, RebalanceListener};
pub use metrics::ConsumerMetrics;
pub use offset_store::OffsetStore;
pub use partitions::SeekTo;
pub use stamp::TopicStamp;

/// The longest interval at which a waiting consumer checks its periodic work.
const TICK_MAX: Duration = Duration::from_secs(1);

/// The timeout of the last commit: long enough for a coordinator that moves, and short if it is
/// gone. Kafka's consumer waits for up to 30 s.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A consumer of Kafka records, in a group or on its own.
///
/// Heartbeats and fetches run in background tasks. Rebalances and automatic commits happen only
/// within [`poll`](Self::poll), [`recv`](Self::recv) and the consumer's `Stream`, so a record is
/// not committed before the application asks for the next one. To process records concurrently,
/// use an [`OffsetStore`].
///
/// Properties have the names and defaults of Kafka's Java consumer, except that
/// `allow.auto.create.topics` is false. Checksums are always verified.
///
/// Call [`close`](Self::close) at the end. A dropped consumer does not commit, and leaves its
/// group only if the runtime keeps running. Otherwise its partitions wait for the session timeout.
///
/// As in Java, a poll returns no records and no error while brokers are unreachable or a topic is
/// missing. [`Cluster::on_unreachable`] reports the former, and
/// [`Metadata::topic_error`](crate::Metadata::topic_error) the latter.
///
/// # Examples
/// ```no_run
/// # async fn example() -> klamm_client::Result<()> {
/// use klamm_client::{Cluster, Consumer};
///
/// let cluster = Cluster::builder("localhost:9092").connect().await?;
/// let mut consumer = Consumer::builder(&cluster).group_id("billing").build()?;
/// consumer.subscribe(["orders"])?;
/// for _ in 0..100 {
///     let record = consumer.recv().await?;
///     println!("{}: {:?}", record.offset, record.value);
/// }
/// consumer.close().await
/// # }
/// ```
pub struct Consumer {
    cluster: Cluster,
    settings: Settings,
    reader: Reader,
    /// None without `group.id`.
    group: Option<Group>,
    /// The subscription, if the client matches topic names.
    pattern: Option<TopicPattern>,
    /// None if `auto.offset.reset` is set.
    census: Option<Census>,
    /// The request for the committed offsets of new partitions, if one is in flight.
    initializing: JoinSet<Result<(Offsets, TopicIds)>>,
    /// Whether partitions may be waiting for that request.
    needs_initializing: bool,
    /// The reused and otherwise empty buffer of `recv`.
    single: Vec<ConsumerRecord>,
    /// Wakes a waiting consumer, which then counts as polling.
    tick: Interval,
    telemetry: Option<Telemetry>,
    /// Recent metrics, for the telemetry.
    measured: Arc<Mutex<Vec<Metric>>>,
    measured_at: Instant,
}

impl Consumer {
    /// Creates a consumer from the properties of Kafka's consumer. Without `group.id` it can only
    /// be assigned partitions manually, and cannot commit.
    ///
    /// # Errors
    /// If a property is invalid.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
    /// use klamm_client::{Consumer, Properties};
    ///
    /// let pairs = [("group.id", "billing"), ("auto.offset.reset", "earliest")];
    /// let consumer = Consumer::new(cluster, &Properties::from_iter(pairs))?;
    /// # Ok(()) }
    /// ```
    pub fn new(cluster: &Cluster, properties: &Properties) -> Result<Self> {
        let settings = Settings::read(properties, cluster)?;
        let measured = Arc::<Mutex<Vec<Metric>>>::default();
        let latest = Arc::clone(&measured);
        let telemetry = Telemetry::start(cluster, properties, move || lock(&latest).clone())?;
        let poll_interval = settings.group.as_ref().map(|group| group.member.poll_interval_max);
        let period = poll_interval.map_or(TICK_MAX, |interval| interval / 2);
        let mut tick = interval(period.clamp(Duration::from_millis(1), TICK_MAX));
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Ok(Self {
            cluster: cluster.clone(),
            reader: Reader::new(cluster, settings.reader.clone()),
            group: settings.group.clone().map(|group| Group::new(cluster, group)),
            census: settings.reader.rules.is_reset_unset.then(|| Census::new(cluster)),
            settings,
            pattern: None,
            initializing: JoinSet::new(),
            needs_initializing: false,
            single: Vec::new(),
            tick,
            telemetry,
            measured,
            measured_at: Instant::now(),
        })
    }

    /// Starts a typed configuration. [`ConsumerBuilder`] has an example.
    pub fn builder(cluster: &Cluster) -> ConsumerBuilder {
        ConsumerBuilder::new(cluster)
    }

    /// Joins the group with a subscription to these topics, which replaces any previous one.
    ///
    /// # Errors
    /// If there is no `group.id`, a name is invalid, or partitions are assigned manually.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.subscribe(["orders", "refunds"])?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe(&mut self, topics: impl IntoIterator<Item = impl Into<String>>) -> Result<()> {
        let topics: BTreeSet<String> = topics.into_iter().map(Into::into).collect_set();
        topics.iter().try_for_each(|topic| validate_name(topic))?;
        self.prepare_subscription(self.settings.creates_topics)?;
        self.census.iter_mut().for_each(|census| census.list(&topics));
        self.set_subscription(topics, None);
        Ok(())
    }

    /// Subscribes to all topics whose whole name matches a regular expression, including topics
    /// that are created later.
    ///
    /// With `group.protocol=consumer` the coordinator evaluates the expression, in RE2 syntax, and
    /// a poll reports an invalid one. Otherwise this is [`Self::subscribe_matching`], and the
    /// syntax is Java's, without look-around and back references.
    ///
    /// # Errors
    /// If there is no `group.id`, the expression is invalid, or partitions are assigned manually.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.subscribe_pattern("orders-.*")?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe_pattern(&mut self, pattern: &str) -> Result<()> {
        if matches!(self.group()?.settings.protocol, RebalanceProtocol::Classic(_)) {
            let regex = pattern::compile(pattern)?;
            return self.subscribe_matching(move |topic| regex.is_match(topic));
        }
        self.prepare_subscription(false)?;
        self.census.iter_mut().for_each(Census::list_all);
        self.set_subscription(BTreeSet::new(), Some(pattern.to_owned()));
        Ok(())
    }

    /// Subscribes to all topics whose name satisfies a predicate. The consumer lists the topics
    /// every `metadata.max.age.ms`. Internal topics match only if `exclude.internal.topics` is
    /// false.
    ///
    /// # Errors
    /// If there is no `group.id`, or partitions are assigned manually.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.subscribe_matching(|topic| !topic.ends_with("-changelog"))?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe_matching(
        &mut self,
        matches: impl Fn(&str) -> bool + Send + Sync + 'static,
    ) -> Result<()> {
        self.prepare_subscription(false)?;
        self.census.iter_mut().for_each(Census::list_all);
        self.pattern = Some(TopicPattern::new(&self.cluster, &self.settings, Arc::new(matches)));
        Ok(())
    }

    /// Replaces the assignment manually, without joining the group. A new partition starts at the
    /// committed offset if there is a `group.id`, and otherwise by `auto.offset.reset`.
    ///
    /// # Errors
    /// If a topic name is invalid, or the consumer has a subscription.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// use klamm_client::TopicPartition;
    ///
    /// consumer.assign([TopicPartition::new("orders", 0)])?;
    /// # Ok(()) }
    /// ```
    pub fn assign(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) -> Result<()> {
        let partitions: Partitions = partitions.into_iter().collect_set();
        partitions.iter().try_for_each(|partition| validate_name(&partition.topic))?;
        if self.is_subscribed() || self.group.as_ref().is_some_and(Group::is_leaving) {
            return Err(mutually_exclusive());
        }
        self.reader.creates_topics = self.settings.creates_topics;
        self.set_assignment(&partitions);
        Ok(())
    }

    /// Commits if `enable.auto.commit` is set, revokes all partitions, and leaves the group. The
    /// consumer can then subscribe again or be assigned partitions.
    ///
    /// Cancel safe: the next poll, `unsubscribe` or `close` finishes the work.
    ///
    /// # Errors
    /// If the commit or the rebalance listener fails. The consumer is unsubscribed regardless.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.unsubscribe().await?;
    /// assert!(consumer.assignment().is_empty());
    /// # Ok(()) }
    /// ```
    pub async fn unsubscribe(&mut self) -> Result<()> {
        self.leave(self.settings.api_timeout).await
    }

    /// Unsubscribes, and waits for at most five seconds each for the last automatic commit and for
    /// the coordinator's response to the leave.
    ///
    /// If the future is dropped, the consumer leaves in the background and may not have committed.
    ///
    /// # Errors
    /// As [`Self::unsubscribe`].
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn close(mut self) -> Result<()> {
        let left = self.leave(CLOSE_TIMEOUT).await;
        self.measure(Instant::now());
        if let Some(telemetry) = self.telemetry.take() {
            telemetry.close().await;
        }
        left
    }

    /// The counters of this consumer.
    pub fn metrics(&self) -> ConsumerMetrics {
        let group = self.group.as_ref();
        ConsumerMetrics {
            fetches: self.reader.metrics(),
            commit_count: group.map_or(0, |group| group.committer.commit_count()),
            assignment_count: group.map_or(0, |group| group.assignment_count),
            connections: self.cluster.connection_metrics(),
        }
    }

    fn measure(&mut self, now: Instant) {
        *lock(&self.measured) = self.metrics().list();
        self.measured_at = now;
    }

    fn group(&self) -> Result<&Group> {
        self.group.as_ref().ok_or_else(MemberSettings::missing_group_id)
    }

    fn is_subscribed(&self) -> bool {
        self.pattern.is_some() || self.group.as_ref().is_some_and(Group::is_member)
    }

    /// Checks that the consumer may subscribe, and ends any matching of topic names.
    fn prepare_subscription(&mut self, creates_topics: bool) -> Result<()> {
        if self.group()?.is_leaving() {
            return Err(Error::new(
                ErrorKind::IllegalState,
                "The consumer is still unsubscribing.",
            ));
        }
        if !self.is_subscribed() && self.reader.positions.partitions().next().is_some() {
            return Err(mutually_exclusive());
        }
        self.pattern = None;
        self.reader.creates_topics = creates_topics;
        Ok(())
    }

    fn set_subscription(&mut self, topics: BTreeSet<String>, regex: Option<String>) {
        let subscription = Subscription {
            topics,
            regex,
            creates_topics: self.reader.creates_topics,
            rack_id: self.settings.reader.rack_id.clone(),
            owned: self.assignment(),
        };
        if let Some(group) = &mut self.group {
            group.subscribe(&self.cluster, subscription);
        }
    }

    fn set_assignment(&mut self, partitions: &Partitions) {
        self.reader.positions.assign(partitions, Instant::now());
        // The response of an earlier request may lack partitions, or be out of date.
        self.initializing = JoinSet::new();
        self.needs_initializing = true;
        if let Some(group) = &self.group {
            group.set_owned(partitions);
        }
    }
}

impl fmt::Debug for Consumer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_struct("Consumer");
        fields.field("group", &self.group_metadata()).field("assignment", &self.assignment());
        fields.finish_non_exhaustive()
    }
}

fn mutually_exclusive() -> Error {
    let message = "Subscription to topics, partitions and pattern are mutually exclusive";
    Error::new(ErrorKind::IllegalState, message)
}

/// The error of a call that did not finish `what` in time.
fn timed_out(timeout: Duration, what: &str) -> Error {
    let millis = timeout.as_millis();
    Error::new(ErrorKind::Timeout, format!("Timeout of {millis}ms expired before {what}"))
}
