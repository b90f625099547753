//! Replays a topic that holds replicated state, and then follows it in the background.
//!
//! Invariant: when [`TopicFollower::read_to_end`] returns, every record that the current leaders
//! had acknowledged before the call has been applied. Under `read_committed` it therefore waits for
//! open transactions.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use futures_core::Stream;
use protocol::ErrorCode;
use protocol::sync::lock;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::admin::{Admin, OffsetSpec};
use crate::consumer::{Consumer, SeekTo};
use crate::error::{Error, ErrorKind, Result};
use crate::record::{ConsumerRecord, OffsetAndMetadata, TopicPartition};

/// The timeout for a new topic's metadata to propagate to all brokers.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
const PROPAGATION_BACKOFF: Duration = Duration::from_millis(250);
/// The backoff after a failed fetch.
const FETCH_BACKOFF: Duration = Duration::from_secs(1);
const END_OFFSETS_TIMEOUT: Duration = Duration::from_secs(1);
const LOSS_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The state that a topic's records build. Its methods must not block.
pub trait Replayer: Send + 'static {
    /// Applies the next record of its partition.
    fn apply(&mut self, record: ConsumerRecord);

    /// The consumer has reset this many positions, because they were no longer in the log.
    fn on_resets(&mut self, _count: u64) {}

    /// Whether to read the partition of the last record from its beginning again.
    fn take_restart(&mut self) -> bool {
        false
    }
}

impl<F: FnMut(ConsumerRecord) + Send + 'static> Replayer for F {
    fn apply(&mut self, record: ConsumerRecord) {
        self(record);
    }
}

/// A followed topic. Dropping it ends the following.
pub struct TopicFollower {
    partitions: Vec<TopicPartition>,
    started: Instant,
    next_catch_up: Mutex<Instant>,
    admin: Admin,
    progress: watch::Receiver<Progress>,
    _task: JoinSet<()>,
}

/// The positions up to which records are applied, or why the topic cannot be read now.
type Progress = Result<BTreeMap<TopicPartition, OffsetAndMetadata>>;

impl TopicFollower {
    /// Starts to read these partitions from their beginning. The admin client looks up their end
    /// offsets, and its cluster must have the topic's metadata.
    ///
    /// # Errors
    /// When the consumer has a subscription.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn start(
        admin: Admin,
        mut consumer: Consumer,
        partitions: Vec<TopicPartition>,
        replayer: impl Replayer,
    ) -> Result<Self> {
        consumer.assign(partitions.iter().cloned())?;
        for partition in &partitions {
            consumer.seek(partition, SeekTo::Beginning)?;
        }
        let topic = partitions.first().map(|it| it.topic.clone()).unwrap_or_default();
        let (sender, progress) = watch::channel(Ok(BTreeMap::new()));
        let task = JoinSet::from_iter([follow(topic, consumer, replayer, sender)]);
        let (started, next_catch_up) = (Instant::now(), Mutex::new(Instant::now()));
        Ok(Self { partitions, started, next_catch_up, admin, progress, _task: task })
    }

    /// The partitions that it follows.
    pub fn partitions(&self) -> &[TopicPartition] {
        &self.partitions
    }

    /// The admin client that it was started with.
    pub const fn admin(&self) -> &Admin {
        &self.admin
    }

    /// Makes sure that the next end offsets do not come from a leader that has been replaced. A
    /// follower that hangs delays this by some seconds.
    pub async fn confirm_leaders(&self) {
        self.admin.cluster().confirm_leaders(&self.partitions).await;
    }

    /// Waits until the records up to the current high watermarks are applied. Cancel safe, and
    /// without a timeout of its own.
    ///
    /// # Errors
    /// When the end offsets cannot be listed, or reading fails with an error that is not retriable.
    pub async fn read_to_end(&self) -> Result<()> {
        let deadline = self.started + PROPAGATION_TIMEOUT;
        self.read_to_each(retry_unknown_topic(deadline, || self.end_offsets()).await?).await
    }

    /// As [`Self::read_to_end`], for a caller that can also use stale state. Returns whether the
    /// state is up to date. The end offsets have a timeout of one second, and the records then have
    /// `read_timeout`. If the end offsets time out, calls in the next second fail immediately.
    pub async fn try_to_catch_up(&self, read_timeout: Duration) -> bool {
        if Instant::now() < *lock(&self.next_catch_up) {
            return false;
        }
        let Ok(listed) = timeout(END_OFFSETS_TIMEOUT, self.end_offsets()).await else {
            *lock(&self.next_catch_up) = Instant::now() + END_OFFSETS_TIMEOUT;
            return false;
        };
        let Ok(ends) = listed else { return false };
        matches!(timeout(read_timeout, self.read_to_each(ends)).await, Ok(Ok(())))
    }

    /// Returns when two checks in a row find that the partition was deleted, or restored with a
    /// lower leader epoch. The client ignores the metadata of such a partition as stale, so
    /// requests would time out without a reason. A check runs every five seconds.
    pub async fn wait_for_loss(&self, partition: &TopicPartition) {
        let mut loss_count = 0;
        while loss_count < 2 {
            sleep(LOSS_CHECK_INTERVAL).await;
            let is_lost = self.admin.cluster().is_lost(partition, LOSS_CHECK_INTERVAL).await;
            loss_count = if is_lost { loss_count + 1 } else { 0 };
        }
    }

    /// Waits until the records before the offset `end` are applied.
    ///
    /// # Errors
    /// When reading fails with an error that is not retriable.
    pub async fn read_to(&self, partition: &TopicPartition, end: i64) -> Result<()> {
        let is_decided = |progress: &Progress| match progress {
            Ok(positions) => positions.get(partition).map_or(0, |it| it.offset) >= end,
            Err(error) => !error.is_retriable(),
        };
        match self.progress.clone().wait_for(is_decided).await.as_deref() {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(error.clone()),
            Err(_) => Err(Error::new(ErrorKind::Closed, "the process is stopping")),
        }
    }

    /// The end offset of each partition, from its leader.
    ///
    /// # Errors
    /// When a look-up fails.
    pub async fn end_offsets(&self) -> Result<Vec<(TopicPartition, i64)>> {
        let listed = self.admin.list_offsets(&self.partitions, OffsetSpec::Latest).await;
        listed.into_iter().map(|(key, end)| Ok((key, end?.map_or(0, |it| it.offset)))).collect()
    }

    async fn read_to_each(&self, ends: Vec<(TopicPartition, i64)>) -> Result<()> {
        for (partition, end) in ends {
            self.read_to(&partition, end).await?;
        }
        Ok(())
    }
}

async fn follow(
    topic: String,
    mut consumer: Consumer,
    mut replayer: impl Replayer,
    progress: watch::Sender<Progress>,
) {
    let mut reset_count = 0;
    loop {
        // Transaction markers move a position without a record, so publish after every wakeup.
        let error = poll_fn(|context| {
            while let Poll::Ready(Some(next)) = Pin::new(&mut consumer).poll_next(context) {
                let applied = next.and_then(|record| {
                    let (topic, index) = (Arc::clone(&record.topic), record.partition);
                    replayer.apply(record);
                    match replayer.take_restart() {
                        true => {
                            consumer.seek(&TopicPartition::new(&*topic, index), SeekTo::Beginning)
                        }
                        false => Ok(()),
                    }
                });
                if let Err(error) = applied {
                    return Poll::Ready(error);
                }
            }
            let total = consumer.metrics().fetches.reset_count;
            if total > reset_count {
                replayer.on_resets(total - reset_count);
            }
            reset_count = total;
            progress.send_modify(|progress| *progress = Ok(consumer.positions()));
            Poll::Pending
        })
        .await;
        tracing::warn!("read topic '{topic}': {error}");
        progress.send_modify(|progress| *progress = Err(error));
        sleep(FETCH_BACKOFF).await;
    }
}

/// Repeats a call until `deadline` while its topic is unknown: a broker may not have it yet.
async fn retry_unknown_topic<T, F: Future<Output = Result<T>>>(
    deadline: Instant,
    mut call: impl FnMut() -> F,
) -> Result<T> {
    let unknown = Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    loop {
        match call().await {
            Err(error) if error.code() == unknown && Instant::now() < deadline => {}
            result => return result,
        }
        sleep(PROPAGATION_BACKOFF).await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::iter::repeat_n;

    use super::*;

    async fn succeeds_after(code: ErrorCode, failure_count: usize) -> bool {
        let mut codes = repeat_n(code, failure_count);
        let call = || ready(Error::check(codes.next().unwrap_or(ErrorCode::NONE), None));
        retry_unknown_topic(Instant::now() + 10 * PROPAGATION_BACKOFF, call).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_unknown_topic_is_retried_and_only_until_the_deadline() {
        assert!(succeeds_after(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, 5).await);
        assert!(!succeeds_after(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, 20).await);
        assert!(!succeeds_after(ErrorCode::TOPIC_AUTHORIZATION_FAILED, 1).await);
    }
}
