//! Applies committed metadata to the node. Each change goes first to the node's components (the
//! publishers), and then to the metadata cache, where request handlers see it.
//!
//! `metadata_log` reads the metadata log, and each publisher decides how to react to a change.
//!
//! Invariants:
//! - Publishers receive one image at a time, and receive each change before the cache shows it.
//! - All records that are committed while an image is being applied are applied together in the
//!   next step.
//! - The records of a metadata transaction become visible only when the transaction has ended.

mod clocks;

use crate::clock::Clock;
use crate::metadata_cache::{MetadataCache, Published};
use crate::metadata_log::{CommittedMetadata, CommittedState};
use clocks::ClockComparison;
use metadata::image::{MetadataDelta, MetadataImage};
use net::BoxFuture;
use std::future::{pending, poll_fn, ready};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::select;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

/// The backoff before a publisher with unfinished work retries. A full disk takes time to clear,
/// and each attempt costs disk writes.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// A component of the node that reacts to metadata changes.
pub trait MetadataPublisher: Send + Sync {
    /// Applies the changes in `delta`, which is never empty. `image` is the metadata after the
    /// changes.
    fn apply<'a>(&'a self, delta: &'a MetadataDelta, image: &'a MetadataImage)
    -> BoxFuture<'a, ()>;

    /// Signals that a partition's leader or a broker's registration has changed, which is urgent.
    /// The current or next [`Self::apply`] should not wait for work that can be finished later.
    fn hurry(&self) {}

    /// Returns whether the publisher has unfinished work that [`Self::retry`] may complete without
    /// another metadata change.
    fn is_behind(&self) -> bool {
        false
    }

    /// Completes when work that [`Self::apply`] did not wait for has finished in the background. If
    /// [`Self::is_behind`] then returns `true`, the follower calls [`Self::retry`] immediately.
    fn caught_up(&self) -> BoxFuture<'_, ()> {
        Box::pin(pending())
    }

    /// Retries failed work, and processes work that has finished in the background. `_image` is the
    /// most recently published image.
    fn retry<'a>(&'a self, _image: &'a MetadataImage) -> BoxFuture<'a, ()> {
        Box::pin(ready(()))
    }
}

pub struct FollowerParts {
    /// The source of committed metadata. The first state that the source returns is the first state
    /// that is applied.
    pub committed: CommittedMetadata,
    pub cache: Arc<MetadataCache>,
    pub clock: Clock,
    /// The publishers, which are called in this order before a change becomes visible in the cache.
    pub publishers: Vec<Arc<dyn MetadataPublisher>>,
}

/// The handle of the running task that applies committed metadata. Dropping the handle stops the
/// task, and [`Self::stop`] also waits until the task has ended.
#[derive(Debug)]
pub struct MetadataFollower {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl MetadataFollower {
    /// Starts the task that applies metadata. The task and the publishers run on the current
    /// runtime.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn start(parts: FollowerParts) -> Self {
        let (stop, stopped) = oneshot::channel();
        Self { stop, task: net::spawn(parts.run(stopped)) }
    }

    /// Stops the task, and waits until the task has finished applying its current image.
    pub async fn stop(self) {
        // The task may already have ended, so ignore errors from both the signal and the join.
        let _ = self.stop.send(());
        let _ = self.task.await;
    }
}

impl FollowerParts {
    async fn run(mut self, mut stopped: oneshot::Receiver<()>) {
        let mut retries_at = Instant::now() + RETRY_INTERVAL;
        let mut clocks = ClockComparison::new(self.clock.clone());
        loop {
            select! {
                biased;
                _ = &mut stopped => return,
                () = sleep_until(retries_at), if self.is_behind() => {
                    self.retry().await;
                    retries_at = Instant::now() + RETRY_INTERVAL;
                }
                () = caught_up(&self.publishers) => self.retry().await,
                committed = self.committed.next() => {
                    if let Some(last) = committed.state.reader().provenance() {
                        clocks.note(last.appended_wall_ms);
                    }
                    let was_behind = self.is_behind();
                    self.publish(&committed).await;
                    if !was_behind {
                        retries_at = Instant::now() + RETRY_INTERVAL;
                    }
                }
            }
        }
    }

    fn is_behind(&self) -> bool {
        let mut publishers = self.publishers.iter();
        publishers.any(|publisher| publisher.is_behind())
    }

    async fn retry(&self) {
        let published = self.cache.current();
        for publisher in &self.publishers {
            if publisher.is_behind() {
                publisher.retry(&published.image).await;
            }
        }
    }

    async fn publish(&self, committed: &CommittedState) {
        let image = committed.image();
        self.cache.begin_to_apply(committed.end_offset);
        let delta = MetadataDelta::between(&self.cache.current().image, image);
        if !delta.is_empty() {
            let applying = async {
                for publisher in &self.publishers {
                    publisher.apply(&delta, image).await;
                }
            };
            select! {
                biased;
                () = self.hurry_on_urgent_change(&delta, image) => {}
                () = applying => {}
            }
        }
        let provenance = committed.state.reader().provenance();
        self.cache.publish(Published {
            appended_ms: provenance.map(|last| last.appended_wall_ms),
            image: image.clone(),
            end_offset: committed.end_offset,
            kraft_version: committed.kraft_version,
        });
    }

    /// Calls [`MetadataPublisher::hurry`] on all publishers as soon as `delta`, or metadata
    /// committed after `image`, is urgent. This future never completes.
    async fn hurry_on_urgent_change(&self, delta: &MetadataDelta, image: &MetadataImage) {
        if !is_urgent(delta) {
            let (mut later, mut previous) = (self.committed.clone(), image.clone());
            loop {
                let next = later.next().await.image().clone();
                if is_urgent(&MetadataDelta::between(&previous, &next)) {
                    break;
                }
                previous = next;
            }
        }
        self.publishers.iter().for_each(|publisher| publisher.hurry());
        pending().await
    }
}

/// Returns whether `delta` changes a broker's registration or the leader epoch of an existing
/// partition. Producers and followers may be stuck until every broker has applied such a change.
fn is_urgent(delta: &MetadataDelta) -> bool {
    let mut partitions = delta.topics.iter().flat_map(|topic| &topic.partitions);
    !delta.brokers.is_empty()
        || partitions.any(|partition| {
            let both = partition.before.as_ref().zip(partition.after.as_ref());
            both.is_some_and(|(before, after)| before.leader_epoch != after.leader_epoch)
        })
}

/// Completes when the [`MetadataPublisher::caught_up`] future of any publisher completes.
async fn caught_up(publishers: &[Arc<dyn MetadataPublisher>]) {
    let mut waiting: Vec<_> = publishers.iter().map(|publisher| publisher.caught_up()).collect();
    poll_fn(|context| {
        let mut polled = waiting.iter_mut().map(|waiting| waiting.as_mut().poll(context));
        match polled.any(|polled| polled.is_ready()) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        }
    })
    .await;
}
