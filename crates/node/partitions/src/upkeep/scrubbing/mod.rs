//! Scrubbing and repair: finds damaged segments, and repairs them from the other replicas.
//!
//! Each log directory has its own scrubber, so a slow disk delays no other disk. A scrubber runs
//! three loops concurrently. `schedule` periodically verifies all segments. `damaged` verifies the
//! locations that failed or stuck reads point to, and repairs the damage that either loop finds.
//! `reports` tells the controller which partitions are damaged.
//!
//! Invariant: between two periodic passes, a scrubber reads a partition only if damage is known or
//! suspected.

mod damaged;
mod repair;
mod reports;
mod room;
mod schedule;
mod sources;

use crate::partition::damage::position_of;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::disk::in_background;

use config::ScrubSettings;
use net::SpawnInSet;
use protocol::sync::lock;
use storage::checkpoint::{self, ScrubCheckpoint, ScrubPosition};
use storage::cleaner::Pace;
use storage::directories::{LogDirectory, TopicIdPartition};
use tokio::sync::{Notify, watch};
use tokio::task::{JoinSet, yield_now};
use tracing::warn;

use super::compaction::Throttle;
use crate::{LocalPartition, Partitions};
use context::background_tasks::BackgroundTasks;
use context::broker_peers::BrokerPeers;
use context::environment::Environment;
use controller::ControllerChannel;

pub use sources::{has_record, other_replicas};

/// The lower bound for the rate limit of repairs. Repairs must be fast because consumers may be
/// waiting for them.
const REPAIR_BYTES_PER_SECOND_MIN: u64 = 128 << 20;

/// The state that the scrubbing and repair loops of one log directory share.
struct Scrubber {
    partitions: Arc<Partitions>,
    directory: Arc<LogDirectory>,
    peers: Arc<BrokerPeers>,
    checkpoint: tokio::sync::Mutex<ScrubCheckpoint>,
    damage_found: Notify,
    end: watch::Receiver<bool>,
}

/// The I/O rate limiter of a scrubbing or repair loop. The limiter also aborts the loop's work at
/// shutdown.
struct RateLimit<'a> {
    scrubber: &'a Scrubber,
    bytes_per_second: u64,
    throttle: Mutex<Throttle>,
}

/// Starts a scrubber for each log directory. Stopping a scrubber waits for any segment swap that is
/// in progress.
///
/// # Panics
/// Panics if called outside a tokio runtime.
pub fn start_scrubbing(
    partitions: &Arc<Partitions>,
    settings: ScrubSettings,
    peers: BrokerPeers,
    controller: &ControllerChannel,
) -> BackgroundTasks {
    let (end, ended) = watch::channel(false);
    let peers = Arc::new(peers);
    let mut tasks = JoinSet::new();
    for directory in partitions.logs().directories() {
        let scrubber = Scrubber {
            partitions: Arc::clone(partitions),
            directory: Arc::clone(directory),
            peers: Arc::clone(&peers),
            checkpoint: tokio::sync::Mutex::default(),
            damage_found: Notify::new(),
            end: ended.clone(),
        };
        let scrub = in_background(Box::pin(scrubber.run(settings, controller.clone())));
        tasks.spawn_boxed_on(scrub, &partitions.shared.parts.environment.bulk);
    }
    BackgroundTasks { end, tasks }
}

impl Scrubber {
    async fn run(self, settings: ScrubSettings, controller: ControllerChannel) {
        if !self.directory.is_online() {
            return;
        }
        match checkpoint::load(self.environment().disk.as_ref(), &self.checkpoint_path()).await {
            Ok(loaded) => *self.checkpoint.lock().await = loaded.unwrap_or_default(),
            Err(error) => warn!("scrub log directory from its start: {error}"),
        }
        let rate = settings.bytes_per_second_max;
        let (slow, fast) = (self.limit(rate), self.limit(rate.max(REPAIR_BYTES_PER_SECOND_MIN)));
        let passes = schedule::run(&self, settings.interval_ms, &slow);
        tokio::join!(biased; passes, damaged::run(&self, &fast), reports::run(&self, &controller));
    }

    fn limit(&self, bytes_per_second: u64) -> RateLimit<'_> {
        RateLimit { scrubber: self, bytes_per_second, throttle: Mutex::default() }
    }

    /// Applies `update` to the scrub checkpoint. Writes the checkpoint to disk if the checkpoint
    /// has changed and the log directory is online.
    async fn update_checkpoint(&self, update: impl FnOnce(&mut ScrubCheckpoint)) {
        let mut checkpoint = self.checkpoint.lock().await;
        let before = checkpoint.clone();
        update(&mut checkpoint);
        if *checkpoint == before || !self.directory.is_online() {
            return;
        }
        let (disk, path) = (self.environment().disk.as_ref(), self.checkpoint_path());
        if let Err(error) = checkpoint::save(disk, &path, &*checkpoint).await {
            self.directory.health().operation_failed(&error);
        }
    }

    /// Sleeps for `ms` milliseconds. Returns false if the scrubber must stop.
    async fn sleep(&self, ms: u64) -> bool {
        let sleep = self.environment().timers.sleep(Duration::from_millis(ms));
        self.unless_ended(sleep).await.is_some()
    }

    /// Runs `work` and returns its output. Returns `None` if shutdown cancels the work, or if the
    /// log directory has gone offline.
    async fn unless_ended<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut end = self.end.clone();
        tokio::select! {
            biased;
            _ = end.wait_for(|end| *end) => None,
            outcome = work => self.directory.is_online().then_some(outcome),
        }
    }

    /// Returns the partition at `position`, if its log is in this scrubber's log directory.
    fn partition(&self, position: ScrubPosition) -> Option<Arc<LocalPartition>> {
        self.partition_anywhere(position).filter(|partition| self.has(partition))
    }

    fn partition_anywhere(&self, position: ScrubPosition) -> Option<Arc<LocalPartition>> {
        let id = TopicIdPartition { topic_id: position.topic_id, partition: position.partition };
        self.partitions.online(id)
    }

    fn has(&self, partition: &LocalPartition) -> bool {
        Arc::ptr_eq(&partition.log_directory(), &self.directory)
    }

    fn checkpoint_path(&self) -> PathBuf {
        self.directory.path().join(ScrubCheckpoint::FILE_NAME)
    }

    fn environment(&self) -> &Environment {
        &self.partitions.shared.parts.environment
    }

    fn monotonic_ms(&self) -> u64 {
        self.environment().clock.now().monotonic_ms
    }
}

impl Pace for RateLimit<'_> {
    fn pass(&self, bytes: u64) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        let mut throttle = lock(&self.throttle);
        let now_ms = self.scrubber.monotonic_ms();
        let wait_ms = throttle.note(bytes, self.bytes_per_second as f64, now_ms);
        Box::pin(async move {
            match wait_ms {
                0 => self.scrubber.unless_ended(yield_now()).await.is_some(),
                _ => self.scrubber.sleep(wait_ms).await,
            }
        })
    }
}
