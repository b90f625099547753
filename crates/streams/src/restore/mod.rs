//! Restoration of the stores of active and standby tasks from their changelogs, with one consumer.
//!
//! `rules` is the pure core. `bounds` lists the offsets of changelogs, `fetcher` owns the consumer,
//! `job` is the restoration of one task, and `worker` drives them in a background task.
//!
//! Global stores are not restored here, but by their processors.
//!
//! Invariants:
//! - Only committed records reach a store.
//! - An active task is restored up to a high watermark that is listed after the restoration was
//!   requested. The last stable offset would omit a transaction of the previous owner that is about
//!   to commit.
//! - A source topic that serves as a changelog is restored only up to its committed offset.
//! - If a store has not been up to date for `delete.retention.ms`, it is cleared first. Compaction
//!   may have removed tombstones after the store's position, so the store would keep deleted keys.
//! - A changelog that is unavailable, or has an open transaction, delays only its own task.

mod bounds;
mod fetcher;
mod job;
mod rules;
mod worker;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use client::{Cluster, Properties, TopicPartition};
use protocol::Collect;
use tokio::sync::{mpsc, watch};

use crate::blocking::Blocking;
use crate::error::{Error, ErrorKind, Result};
use crate::record::TaskId;
use crate::state::{Changelog, Store};
use crate::topology::Plan;
use bounds::{Lister, SourceTopics};
use job::Job;
use worker::{Command, Worker};

pub(crate) use bounds::listed_offset;
pub(crate) use rules::Mode;

/// The progress of a store in its changelog.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RestoreProgress {
    /// The task of the store.
    pub task: TaskId,
    /// The name of the store.
    pub store: String,
    /// Whether the task is a standby, which follows its changelogs without an end.
    pub is_standby: bool,
    /// The offset of the next record to restore.
    pub restored_offset: i64,
    /// The end offset of the changelog.
    pub end_offset: i64,
}

/// A handle of the background task, which ends when all handles and restorations are dropped.
#[derive(Debug, Clone)]
pub(crate) struct Restorer {
    application_id: Arc<str>,
    blocking: Blocking,
    commands: mpsc::UnboundedSender<Command>,
    progress: watch::Receiver<Vec<RestoreProgress>>,
    next_id: Arc<AtomicU64>,
}

/// The restoration of one task. Dropping it stops it in the background.
#[derive(Debug)]
pub(crate) struct Restoration {
    id: u64,
    commands: mpsc::UnboundedSender<Command>,
    /// Closed after the last write to the stores.
    outcome: watch::Receiver<Option<Result<()>>>,
}

impl Restorer {
    /// Spawns the background task. `properties` are those of its consumer.
    pub(crate) fn start(
        cluster: &Cluster,
        properties: &Properties,
        blocking: Blocking,
        plan: &Plan,
    ) -> Result<Self> {
        let (commands, received) = mpsc::unbounded_channel();
        let (publisher, progress) = watch::channel(Vec::new());
        let changelogs = plan.changelog_depths().into_keys().collect_set();
        net::spawn(Worker::new(cluster, properties, changelogs, publisher)?.run(received));
        let application_id = Arc::clone(&plan.topology.application_id);
        Ok(Self { application_id, blocking, commands, progress, next_id: Arc::default() })
    }

    /// Restores stores that have no uncommitted writes. If the task has an earlier restoration, the
    /// new restoration starts when the earlier one has ended.
    pub(crate) fn restore(&self, task: TaskId, stores: Vec<Store>, mode: Mode) -> Restoration {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (publisher, outcome) = watch::channel(None);
        let logged = stores.into_iter().filter_map(|store| {
            let topic = store.spec().changelog_topic(&self.application_id)?;
            Some((store, TopicPartition::new(topic, task.partition)))
        });
        let logged: Vec<_> = logged.collect();
        if logged.is_empty() && mode == Mode::Active {
            publisher.send_replace(Some(Ok(())));
        } else {
            let is_source = |store: &Store| matches!(store.spec().changelog, Changelog::Source(_));
            let sources = logged.iter().filter(|(store, _)| is_source(store));
            let names = sources.map(|(_, partition)| partition.topic.clone()).collect();
            let sources = SourceTopics { group_id: self.application_id.to_string(), names };
            // If the background task is gone, the dropped job closes the outcome.
            let job = Job::new(task, mode, logged, sources, self.blocking.clone(), publisher);
            let _ = self.commands.send(Command::Start(id, job));
        }
        Restoration { id, commands: self.commands.clone(), outcome }
    }

    /// The stores that are being restored, once the end offsets of their changelogs are known.
    pub(crate) fn progress(&self) -> Vec<RestoreProgress> {
        self.progress.borrow().clone()
    }
}

impl Restoration {
    /// Waits until all stores have caught up; for a standby task, until an error. Cancel safe.
    pub(crate) async fn finished(&mut self) -> Result<()> {
        let outcome = self.outcome.wait_for(Option::is_some).await.ok();
        outcome.and_then(|outcome| outcome.clone()).unwrap_or_else(|| {
            Err(Error::new(ErrorKind::Store, "restore stores: the background task has ended"))
        })
    }

    /// Returns when no further write reaches the stores.
    pub(crate) async fn stop(self) {
        let mut outcome = self.outcome.clone();
        drop(self);
        while outcome.changed().await.is_ok() {}
    }
}

impl Drop for Restoration {
    fn drop(&mut self) {
        let _ = self.commands.send(Command::Stop(self.id));
    }
}

/// Clears a store whose position does not fit these partitions of its topic.
pub(crate) async fn validate(
    cluster: &Cluster,
    properties: &Properties,
    blocking: &Blocking,
    store: &Store,
    topic: &str,
    partitions: &[i32],
) -> Result<()> {
    let with_position = |index: &i32| (TopicPartition::new(topic, *index), store.position());
    let positions: Vec<_> = partitions.iter().map(with_position).collect();
    let listed = Lister::new(cluster, properties)?.list(&positions).await?;
    for ((partition, _), bounds) in positions.iter().zip(listed) {
        job::reconcile(blocking, store, partition, bounds).await?;
    }
    Ok(())
}
