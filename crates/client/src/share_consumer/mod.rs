//! The share consumer (KIP-932): a worker that takes records from topics as from a queue.
//!
//! ```text
//! member ──assigned partitions──> a fetcher for each leader ──records──> application
//!                                          ^───────────────outcomes───────────┘
//! ```
//!
//! Invariants:
//! - A record is accepted only when the application gives it [`Outcome::Accept`].
//! - No fetch starts between a delivery and the next poll that finds no records, so at most one
//!   response of each leader is buffered.

mod builder;
mod demand;
mod fetcher;
mod member;
mod record;
mod session;

use std::collections::VecDeque;
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::properties::Properties;
use builder::Settings;
use demand::Demand;

pub use builder::ShareConsumerBuilder;
pub use record::{Confirmation, Outcome, ShareRecord};

/// A member of a share group. It needs brokers of Klamm, or of Kafka 4.2 or later.
///
/// Background tasks send heartbeats and outcomes, and renew the lock of each [`ShareRecord`] that
/// exists. Dropping the consumer closes it in the background.
///
/// # Examples
/// ```no_run
/// # async fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
/// # async fn run_job(_: &klamm_client::ConsumerRecord) -> bool { true }
/// use std::time::Duration;
///
/// use klamm_client::ShareConsumer;
///
/// let builder = ShareConsumer::builder(cluster).group_id("workers").record_limit(1);
/// let mut consumer = builder.subscribe(["jobs"])?;
/// loop {
///     for job in consumer.poll(Duration::MAX).await? {
///         if run_job(&job).await { job.accept() } else { job.release() };
///     }
/// }
/// # }
/// ```
pub struct ShareConsumer {
    shared: Arc<Shared>,
    deliveries: mpsc::UnboundedReceiver<Result<Vec<ShareRecord>>>,
    /// Deliveries that were received but not returned yet.
    buffered: VecDeque<Result<Vec<ShareRecord>>>,
    /// Dropping it stops the member.
    stop: oneshot::Sender<Infallible>,
    member: JoinHandle<()>,
}

/// The state that the consumer and its tasks share.
struct Shared {
    cluster: Cluster,
    settings: Settings,
    member_id: String,
    demand: watch::Sender<Demand>,
    /// Asks the member to look up the leaders again.
    stale_leaders: Notify,
    deliveries: mpsc::UnboundedSender<Result<Vec<ShareRecord>>>,
}

impl ShareConsumer {
    /// Starts a typed configuration.
    pub fn builder(cluster: &Cluster) -> ShareConsumerBuilder {
        ShareConsumerBuilder::new(cluster)
    }

    /// Starts to join the group, with the properties of Kafka's share consumer.
    ///
    /// # Errors
    /// If there is no topic, `group.id` is missing, or a property is invalid.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    pub fn new(
        cluster: &Cluster,
        properties: &Properties,
        topics: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<Self> {
        let settings = Settings::read(properties, topics.into_iter().map(Into::into).collect())?;
        let (sender, deliveries) = mpsc::unbounded_channel();
        let first_turn = settings.is_record_limit.then(|| cluster.random() as usize);
        let shared = Arc::new(Shared {
            cluster: cluster.clone(),
            settings,
            member_id: cluster.random_uuid().to_string(),
            demand: watch::Sender::new(Demand::new(first_turn)),
            stale_leaders: Notify::new(),
            deliveries: sender,
        });
        let (stop, stopped) = oneshot::channel();
        let member = member::spawn(Arc::clone(&shared), stopped);
        Ok(Self { shared, deliveries, buffered: VecDeque::new(), stop, member })
    }

    /// Waits for records, and returns none after `wait`. The consumer then keeps fetching, and the
    /// next poll returns the result.
    ///
    /// Cancel safe: no record is lost.
    ///
    /// # Errors
    /// If the group or a partition cannot be read. The next poll tries again. Retriable failures
    /// are retried instead.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<ShareRecord>> {
        timeout(wait, self.next_records()).await.unwrap_or(Ok(Vec::new()))
    }

    /// Sends the remaining outcomes, releases all other records, and leaves the group.
    ///
    /// Cancel safe: the consumer closes in the background.
    pub async fn close(self) {
        drop(self.stop);
        let _ = self.member.await;
    }

    async fn next_records(&mut self) -> Result<Vec<ShareRecord>> {
        loop {
            self.shared.demand.send_if_modified(|demand| {
                self.buffered.extend(std::iter::from_fn(|| self.deliveries.try_recv().ok()));
                demand.is_waiting = self.buffered.is_empty();
                demand.is_waiting
            });
            // The time in the buffer does not count while the application keeps polling.
            self.buffered.iter().flatten().flatten().for_each(ShareRecord::restart_job);
            let closed = || Error::new(ErrorKind::Closed, "The share consumer has stopped.");
            let mut records = match self.buffered.pop_front() {
                Some(delivery) => delivery?,
                None => self.deliveries.recv().await.ok_or_else(closed)??,
            };
            records.retain(ShareRecord::is_locked);
            if !records.is_empty() {
                return Ok(records);
            }
        }
    }
}

impl Shared {
    /// Hands records or an error to the application.
    fn deliver(&self, delivery: Result<Vec<ShareRecord>>) {
        // Send under the lock, or a poll could find the queue empty and request another fetch.
        self.demand.send_if_modified(|demand| {
            demand.is_waiting = false;
            // Without a receiver, the records are dropped and so released.
            let _ = self.deliveries.send(delivery);
            false
        });
    }
}

impl fmt::Debug for ShareConsumer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("ShareConsumer").field(&self.shared.settings.group_id).finish()
    }
}
