//! Replays a topic that holds replicated state, and then follows it in the background.
//!
//! Invariant: when [`TopicFollower::read_to_end`] returns, every record that the current leaders
//! had acknowledged before the call has been applied. Under `read_committed` it therefore waits for
//! open transactions.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures_core::Stream;
use protocol::ErrorCode;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::admin::{Admin, OffsetSpec};
use crate::consumer::{Consumer, SeekTo};
use crate::error::{Error, ErrorKind, Result};
use crate::record::{ConsumerRecord, OffsetAndMetadata, TopicPartition};

/// The timeout for a new topic's metadata to propagate to all brokers.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
const PROPAGATION_BACKOFF: Duration = Duration::from_millis(250);
/// The backoff after a failed fetch.
const FETCH_BACKOFF: Duration = Duration::from_secs(1);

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
        Ok(Self { partitions, started: Instant::now(), admin, progress, _task: task })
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
        for (partition, end) in retry_unknown_topic(deadline, || self.end_offsets()).await? {
            self.read_to(&partition, end).await?;
        }
        Ok(())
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
