//! The changes of logs that the metadata ask for, in one queue for each log directory: a disk that
//! does not answer holds up its own partitions and no others.
//!
//! Metadata are in effect when the queues are empty. A directory in which nothing gets done for a
//! while is *silent*: its queue is not waited for, new partitions lie elsewhere, and requests that
//! would have to wait for a change of their partition's log are refused. When the disk answers
//! again, its partitions become what the metadata say by then.
//!
//! Creating or deleting thousands of logs takes many seconds. Clients see such a topic only when
//! its logs exist, unless a broker fails meanwhile. The rest then becomes a *backlog*, which is not
//! waited for either, and which changes of leadership overtake.
//!
//! Not the job of this module: what the metadata say of a partition, and making it so (`apply`).
//!
//! Invariants:
//! - A queue has names, not changes: what is to be done is looked up when it has its turn, so that
//!   it is always the last word.
//! - Partitions of one name are in one queue, and have their turns one after the other: a topic
//!   that is created anew finds its directory free.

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
use tokio::time::timeout;
use tracing::{info, warn};

use crate::Partitions;
use crate::partition::shared::mailbox::Mailbox;

/// The time without progress after which a log directory is silent. Requests for its partitions
/// are held up for so long, and so is what comes next in the metadata, once.
pub(super) const TIMEOUT: Duration = Duration::from_secs(1);
/// So many creations and deletions in one queue are waited for even during a failover.
pub(crate) const AWAITED_COUNT_MAX: usize = 256;

/// The queues of a node.
#[derive(Debug)]
pub(crate) struct LogChanges {
    /// In the order of the log directories.
    queues: Vec<Arc<Queue>>,
    /// The results that nobody has taken yet.
    made: Mailbox<Change>,
    /// Notified when a directory has caught up that was not waited for.
    caught_up: Notify,
    has_settled: AtomicBool,
    is_hurried: watch::Sender<bool>,
}

/// The queue of one log directory.
#[derive(Debug)]
pub(crate) struct Queue {
    directory: Arc<LogDirectory>,
    state: Mutex<Queued>,
    filled: Notify,
    /// Told of each name that is done.
    progress: watch::Sender<()>,
}

#[derive(Debug, Default)]
struct Queued {
    waiting: BTreeMap<NamedPartition, Turn>,
    /// Those of `waiting` that change the role of an online partition; they go first.
    role_changes: BTreeSet<NamedPartition>,
    /// Each with whether it is such a role change.
    under_way: BTreeMap<NamedPartition, bool>,
    /// Set until the queue is empty.
    has_backlog: bool,
}

/// The partitions of a name that have to be looked at.
#[derive(Debug, Default)]
struct Turn {
    topic_ids: BTreeSet<Uuid>,
    /// The place of one that is to be created.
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

    /// The directory in whose queue there is a partition of this name.
    pub(super) fn directory_of(&self, name: &NamedPartition) -> Option<Arc<LogDirectory>> {
        let queue = self.queues.iter().find(|queue| lock(&queue.state).has(name));
        queue.map(|queue| Arc::clone(&queue.directory))
    }

    /// The partitions in the queue of a directory, except for those of deleted topics.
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

    /// Has a replica brought to what the metadata say.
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

    /// Waits until all queues are empty, except for silent directories and backlogs. The first
    /// call leaves no backlog: a broker is not ready before it has its partitions.
    pub(super) async fn settle(&self) {
        if self.has_settled.swap(true, Ordering::Relaxed) {
            let mut hurried = self.is_hurried.subscribe();
            tokio::select! {
                biased;
                _ = hurried.wait_for(|is_hurried| *is_hurried) => {}
                () = self.settle_queues() => return,
            }
            for queue in &self.queues {
                let mut state = lock(&queue.state);
                let count = state.waiting.len() - state.role_changes.len();
                state.has_backlog |= count > AWAITED_COUNT_MAX;
            }
        }
        self.settle_queues().await;
        self.is_hurried.send_replace(false);
    }

    async fn settle_queues(&self) {
        for queue in &self.queues {
            queue.settle().await;
        }
    }

    /// Lets the current or next [`Self::settle`] leave a backlog.
    pub(super) fn hurry(&self) {
        self.is_hurried.send_replace(true);
    }

    /// Takes the results since the last call.
    pub(super) fn take_made(&self) -> Vec<Change> {
        self.made.take()
    }

    pub(super) fn has_made(&self) -> bool {
        !self.made.is_empty()
    }

    /// Waits until a silent directory, or one with a backlog, has caught up.
    pub(super) async fn caught_up(&self) {
        self.caught_up.notified().await;
    }
}

impl Queue {
    /// Waits until nothing but a backlog is left, or its directory is silent.
    async fn settle(&self) {
        let mut progress = self.progress.subscribe();
        while !self.directory.is_silent() && lock(&self.state).is_awaited() {
            if timeout(TIMEOUT, progress.changed()).await.is_err() {
                self.fall_silent();
            }
        }
    }

    fn fall_silent(&self) {
        let state = lock(&self.state);
        // It may have been done with at the last moment.
        if !state.is_empty() {
            self.directory.set_silent(true);
            let path = self.directory.path().display();
            warn!(
                "log directory {path} is not responding: metadata changes for its partitions are \
                 deferred until it responds"
            );
        }
    }

    /// Works on what is in the queue, for as long as there are partitions.
    pub(crate) async fn work(self: Arc<Self>, partitions: Weak<Partitions>) {
        // Several at a time, so that they share the syncs of the disk. One that waits for another
        // disk, to which its log was on the way, holds up no others.
        let mut turns = Apart::default();
        loop {
            tokio::select! {
                () = self.filled.notified() => {}
                Some(()) = turns.next() => {}
            }
            let Some(partitions) = partitions.upgrade() else {
                return;
            };
            let limit = partitions.shared.parts.settings.apply_concurrency.get();
            while turns.count() < limit
                && let Some((name, turn)) = self.take()
            {
                let (queue, partitions) = (Arc::clone(&self), Arc::clone(&partitions));
                turns.begin(async move { queue.take_turn(name, turn, &partitions).await });
            }
        }
    }

    /// Takes the first that waits and is not under way, role changes before all others.
    fn take(&self) -> Option<(NamedPartition, Turn)> {
        let mut state = lock(&self.state);
        let Queued { waiting, role_changes, under_way, .. } = &mut *state;
        let mut names = role_changes.iter().chain(waiting.keys());
        let name = names.find(|name| !under_way.contains_key(*name))?.clone();
        let turn = waiting.remove(&name)?;
        under_way.insert(name.clone(), role_changes.remove(&name));
        Some((name, turn))
    }

    async fn take_turn(&self, name: NamedPartition, turn: Turn, partitions: &Arc<Partitions>) {
        let changes = &partitions.log_changes;
        let _operation = partitions.shared.directory_activity(&self.directory).begin_operation();
        let place = turn.expected.as_ref().map(ExpectedPartition::directory);
        for change in partitions.bring_up(&name, &turn.topic_ids, place).await {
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

    /// Whether the metadata wait for any of the changes.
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

/// The result of a turn for one replica.
#[derive(Debug, Default)]
pub(super) struct Change {
    pub(super) led: Option<ElectedReplica>,
    pub(super) failure: Option<FailedReplica>,
}

/// A replica for which an application did not succeed.
#[derive(Debug)]
pub struct FailedReplica {
    /// Its identity.
    pub id: TopicIdPartition,
    pub error: ReplicaError,
}
