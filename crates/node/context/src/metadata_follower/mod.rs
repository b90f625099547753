//! Applies committed metadata to the node: its parts are told what changed, and then requests see
//! it.
//!
//! Not the job of this module: reading the metadata log, and what the parts do about a change.
//!
//! Invariants:
//! - Publishers are told one image after the other, never two at a time, and each image before the
//!   cache shows it.
//! - What has become committed meanwhile is taken in one step.
//! - A transaction of the metadata log shows only when it has ended.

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

/// The pause before a publisher that is behind tries again: a full disk is not cleared in a moment,
/// and each try costs writes.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// A part of the node that acts on changes of the metadata.
pub trait MetadataPublisher: Send + Sync {
    /// Does what follows from `delta`, which leads to `image` and is not empty.
    fn apply<'a>(&'a self, delta: &'a MetadataDelta, image: &'a MetadataImage)
    -> BoxFuture<'a, ()>;

    /// Tells that a broker has joined or left: the current or next [`Self::apply`] should not wait
    /// for work that can be finished later.
    fn hurry(&self) {}

    /// Whether something could not be done that may be done later, without another change.
    fn is_behind(&self) -> bool {
        false
    }

    /// Completes when something was done late that a change had asked for, and [`Self::is_behind`]
    /// until it is followed up.
    fn caught_up(&self) -> BoxFuture<'_, ()> {
        Box::pin(pending())
    }

    /// Follows that up or tries it again, with the image of the last call.
    fn retry<'a>(&'a self, _image: &'a MetadataImage) -> BoxFuture<'a, ()> {
        Box::pin(ready(()))
    }
}

pub struct FollowerParts {
    /// The first state that it gives out is the first that is applied.
    pub committed: CommittedMetadata,
    pub cache: Arc<MetadataCache>,
    pub clock: Clock,
    /// Called in this order before the cache shows a change.
    pub publishers: Vec<Arc<dyn MetadataPublisher>>,
}

/// A follower that runs. It ends when this is dropped; [`Self::stop`] waits for that.
#[derive(Debug)]
pub struct MetadataFollower {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl MetadataFollower {
    /// Starts on the present runtime, which does the work of the publishers.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn start(parts: FollowerParts) -> Self {
        let (stop, stopped) = oneshot::channel();
        Self { stop, task: net::spawn(parts.run(stopped)) }
    }

    /// Ends it, behind the image that it is at work on.
    pub async fn stop(self) {
        // Either may have ended already.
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
                () = self.hurry_on_broker_change(&delta, image) => {}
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

    /// Hurries the publishers if `delta`, or metadata committed after `image`, change a broker.
    /// Never completes.
    async fn hurry_on_broker_change(&self, delta: &MetadataDelta, image: &MetadataImage) {
        if delta.brokers.is_empty() {
            let mut later = self.committed.clone();
            while later.next().await.image().cluster() == image.cluster() {}
        }
        self.publishers.iter().for_each(|publisher| publisher.hurry());
        pending().await
    }
}

/// Completes when one of them has caught up.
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
