//! Queues the log changes that the metadata requires. Each log directory has its own queue, so an
//! unresponsive disk delays only its own partitions.
//!
//! A metadata image is published when the queues are empty. A directory whose queue makes no
//! progress for a while is *silent*. The image does not wait for a silent directory, new partitions
//! are placed elsewhere if possible, and requests that would have to wait for a change of their
//! partition's log are rejected. When the disk responds again, its partitions are updated to the
//! latest metadata.
//!
//! Creating or deleting thousands of logs takes many seconds. Clients normally see such a topic
//! only when its logs exist. However, a long queue of remaining work becomes a *backlog* after
//! [`QUEUE_WAIT_MAX`], or when a partition's leader or a broker's registration changes. The image
//! does not wait for a backlog either, and leadership changes overtake the backlog.
//!
//! The code that applies the metadata to one partition is in `apply`.
//!
//! Invariants:
//! - A queue holds partition names, not changes. The required change is looked up when the name is
//!   processed, so the latest metadata always wins.
//! - Partitions with the same name are in the same queue and are processed one after the other, so
//!   a recreated topic finds its directory free.

use crate::partition::assign::{ElectedReplica, ReplicaError};
use protocol::topic::NamedPartition;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use metadata::image::{LocalReplica, MetadataImage};
use protocol::Uuid;
use protocol::sync::lock;
use storage::directories::{Apart, ExpectedPartition, LogDirectory, TopicIdPartition};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::concurrency::{Concurrency, Timing};
use crate::Partitions;
use crate::partition::shared::mailbox::Mailbox;

/// The time for which a metadata change waits for a log directory's queue to make progress. After
/// this time, the directory counts as unresponsive (silent), and is no longer waited for.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(1);
/// The time after which a long queue becomes a backlog although it makes progress. librdkafka fails
/// the records of a topic that the metadata has omitted for 30 s.
pub(crate) const QUEUE_WAIT_MAX: Duration = Duration::from_secs(15);
/// The time without a completed change after which more changes may run at the same time.
const PROGRESS_WAIT: Duration = Duration::from_millis(10);
/// The maximum number of queued log creations and deletions per directory that a metadata change
/// still waits for after [`QUEUE_WAIT_MAX`] or [`LogChanges::hurry`]. A longer queue then becomes a
/// backlog, which completes in the background.
pub(crate) const AWAITED_COUNT_MAX: usize = 256;
/// The time after which such a short queue becomes a backlog too, because its disk is slow. The
/// value exceeds [`TIMEOUT`], so that a disk that hangs is found to be silent first.
pub(crate) const SHORT_QUEUE_WAIT_MAX: Duration = Duration::from_millis(1100);

/// The queues of pending log changes for all log directories of this node.
#[derive(Debug)]
pub(crate) struct LogChanges {
    /// One queue per log directory, in the same order as the directories.
    queues: Vec<Arc<Queue>>,
    /// The results of completed log changes that have not been collected yet.
    made: Mailbox<Change>,
    /// The signal that an unresponsive directory, or a directory with a backlog, has emptied its
    /// queue.
    caught_up: Notify,
    has_settled: AtomicBool,
    is_hurried: watch::Sender<bool>,
}

/// The queue of pending log changes for one log directory.
#[derive(Debug)]
pub(crate) struct Queue {
    directory: Arc<LogDirectory>,
    state: Mutex<Queued>,
    filled: Notify,
    /// The channel that is notified each time a queued partition has been processed.
    progress: watch::Sender<()>,
}

#[derive(Debug, Default)]
struct Queued {
    waiting: BTreeMap<NamedPartition, Turn>,
    /// The entries of `waiting` that change the role of an existing replica. These entries are
    /// processed first.
    role_changes: BTreeSet<NamedPartition>,
    /// The partitions that are being processed, each with a flag that is true for a role change of
    /// an existing replica.
    under_way: BTreeMap<NamedPartition, bool>,
    /// True if metadata changes wait only for the role changes in this queue, not for creations and
    /// deletions. The flag stays set until the queue is empty.
    has_backlog: bool,
}

/// A queue entry, which covers the replicas that share a topic name and a partition index. A
/// recreated topic has several topic ids.
#[derive(Debug, Default)]
struct Turn {
    topic_ids: BTreeSet<Uuid>,
    /// The log directory that was chosen for the replica, if the replica has to be created.
    expected: Option<ExpectedPartition>,
}

impl LogChanges {
    pub(crate) fn new(directories: &[Arc<LogDirectory>]) -> Self {
        let queue = |directory: &Arc<LogDirectory>| {
            Arc::new(Queue {
                directory: Arc::clone(directory),
                state: Mutex::default(),
                filled: Notify::new(),
                progress: watch::Sender::new(()),
            })
        };
        Self {
            queues: directories.iter().map(queue).collect(),
            made: Mailbox::default(),
            caught_up: Notify::new(),
            has_settled: AtomicBool::new(false),
            is_hurried: watch::Sender::new(false),
        }
    }

    pub(crate) fn queues(&self) -> &[Arc<Queue>] {
        &self.queues
    }

    /// Returns the log directory whose queue already has a partition with this name, if any.
    pub(super) fn directory_of(&self, name: &NamedPartition) -> Option<Arc<LogDirectory>> {
        let queue = self.queues.iter().find(|queue| lock(&queue.state).has(name));
        queue.map(|queue| Arc::clone(&queue.directory))
    }

    /// Returns the ids of the partitions that are waiting or being processed in a directory's
    /// queue. The queue holds topic names, so a partition is skipped if `image` has no topic with
    /// that name.
    pub(crate) fn queued_in(
        &self,
        directory: &Arc<LogDirectory>,
        image: &MetadataImage,
    ) -> Vec<TopicIdPartition> {
        let id_of = |(topic, partition): &NamedPartition| {
            let topic_id = image.topics().by_name(topic)?.id;
            Some(TopicIdPartition { topic_id, partition: *partition })
        };
        let state = lock(&self.queue_of(directory).state);
        state.waiting.keys().chain(state.under_way.keys()).filter_map(id_of).collect()
    }

    fn queue_of(&self, directory: &Arc<LogDirectory>) -> &Queue {
        let found = self.queues.iter().find(|queue| Arc::ptr_eq(&queue.directory, directory));
        found.expect("each directory has a queue")
    }

    /// Queues a replica in `directory`, to be created, updated or deleted according to the latest
    /// metadata.
    pub(super) fn add(
        &self,
        directory: &Arc<LogDirectory>,
        replica: &LocalReplica,
        expected: Option<ExpectedPartition>,
        is_role_change: bool,
    ) {
        let queue = self.queue_of(directory);
        let name = (Arc::clone(&replica.topic_name), replica.index);
        let mut state = lock(&queue.state);
        if is_role_change {
            state.role_changes.insert(name.clone());
        }
        let turn = state.waiting.entry(name).or_default();
        turn.topic_ids.insert(replica.topic_id);
        turn.expected = expected.or(turn.expected.take());
        queue.filled.notify_one();
    }

    /// Waits until all queues are empty, except for unresponsive directories and backlogs. The
    /// first call never leaves a backlog, because a broker is not ready until it has all its
    /// partitions.
    pub(super) async fn settle(&self) {
        if self.has_settled.swap(true, Ordering::Relaxed) {
            let mut hurried = self.is_hurried.subscribe();
            tokio::select! {
                biased;
                _ = hurried.wait_for(|is_hurried| *is_hurried) => {}
                () = self.settle_queues() => return,
                () = sleep(QUEUE_WAIT_MAX) => {}
            }
            self.leave_backlogs(AWAITED_COUNT_MAX);
            if timeout(SHORT_QUEUE_WAIT_MAX, self.settle_queues()).await.is_err() {
                self.leave_backlogs(0);
            }
        }
        self.settle_queues().await;
        self.is_hurried.send_replace(false);
    }

    /// Turns each queue with more than `count_max` waiting creations and deletions into a backlog.
    fn leave_backlogs(&self, count_max: usize) {
        for queue in &self.queues {
            let mut state = lock(&queue.state);
            let count = state.waiting.len() - state.role_changes.len();
            state.has_backlog |= count > count_max;
        }
    }

    async fn settle_queues(&self) {
        for queue in &self.queues {
            queue.settle().await;
        }
    }

    /// Lets the current or next [`Self::settle`] return without waiting for a long queue of log
    /// creations and deletions.
    pub(super) fn hurry(&self) {
        self.is_hurried.send_replace(true);
    }

    /// Removes and returns the results of the log changes that have completed since the last call.
    pub(super) fn take_results(&self) -> Vec<Change> {
        self.made.take().into_vec()
    }

    pub(super) fn has_results(&self) -> bool {
        !self.made.is_empty()
    }

    /// Waits until an unresponsive directory, or a directory with a backlog, has emptied its queue.
    pub(super) async fn caught_up(&self) {
        self.caught_up.notified().await;
    }
}

impl Queue {
    /// Waits until this queue is empty or holds only a backlog. If the queue makes no progress for
    /// `TIMEOUT`, marks the directory as unresponsive (silent). Does not wait for a silent
    /// directory.
    async fn settle(&self) {
        let mut progress = self.progress.subscribe();
        while !self.directory.is_silent() && lock(&self.state).is_awaited() {
            if timeout(TIMEOUT, progress.changed()).await.is_err() {
                self.mark_silent();
            }
        }
    }

    fn mark_silent(&self) {
        let state = lock(&self.state);
        // Check again under the lock, because the last change may have completed just as the
        // timeout expired.
        if !state.is_empty() {
            self.directory.set_silent(true);
            let path = self.directory.path().display();
            warn!(
                "log directory {path} is not responding: metadata changes for its partitions are \
                 deferred until it responds"
            );
        }
    }

    /// Processes the queued log changes until the `Partitions` are dropped.
    pub(crate) async fn work(self: Arc<Self>, partitions: Weak<Partitions>) {
        // Process several partitions concurrently, so that they share the disk's fsyncs. A
        // partition that waits for another disk, because its log is being moved there, then blocks
        // no other partition.
        let (mut turns, mut concurrency) = (Apart::default(), Concurrency::default());
        let (mut limit_max, mut is_limited) = (1, false);
        loop {
            tokio::select! {
                biased;
                Some(timing) = turns.next() => concurrency.note_completion(timing, limit_max),
                () = self.filled.notified() => {}
                () = sleep(PROGRESS_WAIT), if is_limited => concurrency.note_no_progress(limit_max),
            }
            let Some(partitions) = partitions.upgrade() else {
                return;
            };
            limit_max = partitions.shared.parts.settings.apply_concurrency.get();
            while turns.count() < limit_max
                && let Some((name, turn)) = self.take(turns.count() < concurrency.limit())
            {
                let (queue, partitions) = (Arc::clone(&self), Arc::clone(&partitions));
                let queued_at = Instant::now();
                turns.begin(async move {
                    let started_at = Instant::now();
                    // This future is large. Unless it is boxed, starting the task copies it several
                    // times, and every thread that has done so keeps 70 KB of stack.
                    Box::pin(queue.take_turn(name, turn, &partitions)).await;
                    Timing { start_delay: started_at - queued_at, duration: started_at.elapsed() }
                });
            }
            is_limited = turns.count() > 0 && concurrency.limit() < limit_max;
            if turns.count() == 0 {
                concurrency = Concurrency::default();
            }
        }
    }

    /// Dequeues the first waiting partition that is not already being processed. A failover waits
    /// for role changes, so they go first, and are dequeued even without `has_room`.
    fn take(&self, has_room: bool) -> Option<(NamedPartition, Turn)> {
        let mut state = lock(&self.state);
        let Queued { waiting, role_changes, under_way, .. } = &mut *state;
        let mut names = role_changes.iter().chain(waiting.keys().take_while(|_| has_room));
        let name = names.find(|name| !under_way.contains_key(*name))?.clone();
        let turn = waiting.remove(&name)?;
        under_way.insert(name.clone(), role_changes.remove(&name));
        Some((name, turn))
    }

    async fn take_turn(&self, name: NamedPartition, turn: Turn, partitions: &Arc<Partitions>) {
        let changes = &partitions.log_changes;
        let _operation = partitions.shared.directory_activity(&self.directory).begin_operation();
        let place = turn.expected.as_ref().map(ExpectedPartition::directory);
        for change in partitions.apply_to_replicas(&name, &turn.topic_ids, place).await {
            changes.made.add(change);
        }
        drop(turn.expected);
        let mut state = lock(&self.state);
        state.under_way.remove(&name);
        if state.is_empty() && std::mem::take(&mut state.has_backlog) {
            changes.caught_up.notify_one();
        }
        if state.is_empty() && self.directory.is_silent() {
            self.directory.set_silent(false);
            info!("log directory {} is responding again", self.directory.path().display());
            changes.caught_up.notify_one();
        }
        drop(state);
        self.progress.send_replace(());
    }
}

impl Queued {
    fn has(&self, name: &NamedPartition) -> bool {
        self.waiting.contains_key(name) || self.under_way.contains_key(name)
    }

    /// Returns true if the queue has a change that the publication of a metadata image waits for.
    /// In a queue with a backlog, only role changes count.
    fn is_awaited(&self) -> bool {
        match self.has_backlog {
            true => {
                !self.role_changes.is_empty() || self.under_way.values().any(|is_role| *is_role)
            }
            false => !self.is_empty(),
        }
    }

    fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.under_way.is_empty()
    }
}

/// The result of a queued log change for one replica.
#[derive(Debug, Default)]
pub(super) struct Change {
    pub(super) led: Option<ElectedReplica>,
    pub(super) failure: Option<FailedReplica>,
}

/// A replica to which a metadata change could not be applied.
#[derive(Debug)]
pub struct FailedReplica {
    /// The topic id and the partition index of the replica.
    pub id: TopicIdPartition,
    pub error: ReplicaError,
}
