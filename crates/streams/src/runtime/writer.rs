//! The producer of a thread, which sends the output of its tasks and commits their checkpoints.
//!
//! With exactly-once, output arrives only with its checkpoint, and a transaction consists of whole
//! checkpoints. No transaction is open between commits, and no task waits for another, unless one
//! call has [too much output to hold](super::held).
//!
//! Invariants:
//! - Offsets are committed only after all earlier output has been acknowledged, or skipped by the
//!   production handler.
//! - With at-least-once, a changelog record is sent only after all earlier results are
//!   acknowledged. Otherwise a restored store could discard a replayed record as late or as a
//!   duplicate, although the record's result was lost. The changelog records of downstream stores
//!   count as results too.
//! - After a fault the writer commits nothing more.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::group::GroupOffsets;
use client::{ErrorCode, GroupMetadata, Producer, TopicPartition, Uuid};
use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};

use super::fault::{Fault, retry};
use super::gather::gather;
use super::meters::ThreadMeters;
use super::sender::{ChangelogOffsets, Sender, is_unknown_topic, output_bytes};
use super::shared::Shared;
use super::transaction_size::Attempt;
use crate::processor::{Output, OutputKind};
use crate::task::{Offsets, stamped_topic_id};

/// The limits of the changelog records that wait for earlier results.
const DEFERRAL_MAX: Duration = Duration::from_secs(1);
const DEFERRED_BYTES_MAX: usize = 4 << 20;

/// The identity that commits use. The thread holds the lock while it joins the group.
pub(super) type Membership = Arc<tokio::sync::Mutex<GroupMetadata>>;

/// Output of a task, and possibly the checkpoint that follows it.
pub(super) struct Write {
    /// In the batches in which it was computed, which saves copying it.
    pub(super) output: Vec<Vec<Output>>,
    /// The size of `output` with exactly-once, and otherwise zero.
    pub(super) transaction_bytes: usize,
    /// Shared by all writes up to the task's next checkpoint.
    pub(super) changelog_offsets: Arc<ChangelogOffsets>,
    pub(super) checkpoint: Option<Commit>,
    /// With exactly-once and without a checkpoint: the task's next writes, up to its checkpoint.
    pub(super) rest: Option<mpsc::Receiver<Self>>,
}

/// The end of a checkpoint.
pub(super) struct Commit {
    pub(super) offsets: Offsets,
    /// Set from the request on that may commit it, whether or not that gets a response.
    pub(super) is_committing: Arc<AtomicBool>,
    /// Sent when it is committed.
    pub(super) signal: oneshot::Sender<()>,
}

pub(super) struct Writer {
    shared: Arc<Shared>,
    meters: Arc<ThreadMeters>,
    producer: Producer,
    sender: Sender,
    /// A commit holds up rebalances, so it must not wait for an unavailable partition forever.
    commit_timeout: Duration,
    group_offsets: Arc<GroupOffsets>,
    membership: Membership,
    deferred: Option<Deferred>,
    /// See [`Plan::changelog_depths`](crate::topology::Plan::changelog_depths).
    depths: BTreeMap<String, usize>,
}

/// Changelog records that wait for the acknowledgement of earlier results.
struct Deferred {
    batches: Vec<(Vec<Output>, Arc<ChangelogOffsets>)>,
    bytes: usize,
    deadline: Instant,
}

impl Write {
    /// Output without a checkpoint.
    pub(super) fn results(
        output: Vec<Vec<Output>>,
        changelog_offsets: Arc<ChangelogOffsets>,
    ) -> Self {
        Self { output, transaction_bytes: 0, changelog_offsets, checkpoint: None, rest: None }
    }
}

impl Writer {
    /// With exactly-once, this fences the thread's previous producer and ends its transaction.
    pub(super) async fn start(
        shared: &Arc<Shared>,
        meters: Arc<ThreadMeters>,
        transactional_id: &str,
        group_offsets: Arc<GroupOffsets>,
        membership: Membership,
    ) -> client::Result<Self> {
        let is_exactly_once = shared.settings.is_exactly_once;
        let properties =
            shared.settings.producer_properties(is_exactly_once.then_some(transactional_id));
        let producer = Producer::new(&shared.cluster, &properties)?;
        if is_exactly_once {
            retry(|| producer.init_transactions()).await.map_err(|error| {
                let message = format!("initialize transactional id {transactional_id}: {error}");
                error.with_message(message)
            })?;
        }
        let name = if is_exactly_once { "transaction.timeout.ms" } else { "delivery.timeout.ms" };
        let commit_timeout = properties.milliseconds(name)?.unwrap_or(Duration::from_secs(120));
        let sender = Sender::new(Arc::clone(shared), Arc::clone(&meters), producer.clone());
        let shared = Arc::clone(shared);
        Ok(Self {
            depths: shared.plan.changelog_depths(),
            shared,
            meters,
            producer,
            sender,
            commit_timeout,
            group_offsets,
            membership,
            deferred: None,
        })
    }

    /// Runs until all senders are dropped, or until a fault.
    pub(super) async fn run(mut self, mut writes: mpsc::Receiver<Write>) -> Result<(), Fault> {
        let result = loop {
            let deadline = self.deferred.as_ref().map_or_else(Instant::now, |it| it.deadline);
            let handled = tokio::select! {
                biased;
                Some(rejection) = self.sender.rejections.recv() => {
                    self.sender.handle(rejection).await
                }
                () = sleep_until(deadline), if self.deferred.is_some() => {
                    self.send_deferred().await
                }
                write = writes.recv() => match write {
                    Some(write) if write.checkpoint.is_some() || write.rest.is_some() => {
                        self.commit(write, &mut writes).await
                    }
                    Some(write) => self.write(write.output, &write.changelog_offsets).await,
                    None => break Ok(()),
                },
            };
            if handled.is_err() {
                break handled;
            }
        };
        // An open transaction would hold up the next owners of the tasks until it times out.
        if self.shared.settings.is_exactly_once && matches!(result, Err(Fault::Fatal(_))) {
            let _ = self.producer.close().await;
        }
        result
    }

    /// Commits a checkpoint, together with the writes that follow it closely.
    async fn commit(
        &mut self,
        first: Write,
        queue: &mut mpsc::Receiver<Write>,
    ) -> Result<(), Fault> {
        let membership = Arc::clone(&self.membership).lock_owned().await;
        let size = *lock(&self.shared.transaction_size);
        let (writes, bytes) = gather(first, queue, size, |it| it.transaction_bytes).await;
        let is_streamed = writes.iter().any(|write| write.rest.is_some());
        let _timer = self.meters.commit.time();
        let (limit, started_at) = (self.commit_timeout, Instant::now());
        let result = timeout(limit, self.commit_as(&membership, writes)).await;
        let is_committed = matches!(result, Ok(Ok(())));
        let attempt = Attempt { bytes, duration: started_at.elapsed(), is_committed, is_streamed };
        lock(&self.shared.transaction_size).on_attempt(attempt, limit);
        result.unwrap_or_else(|_| {
            let message = format!("the commit has not completed within {limit:?}");
            Err(client::Error::new(client::ErrorKind::Timeout, message).into())
        })
    }

    async fn commit_as(&mut self, member: &GroupMetadata, writes: Vec<Write>) -> Result<(), Fault> {
        if self.shared.settings.is_exactly_once {
            self.producer.begin_transaction()?;
        }
        let (mut offsets, mut commits) = (Offsets::new(), Vec::new());
        for mut write in writes {
            if let Some(mut rest) = write.rest.take() {
                while write.checkpoint.is_none() {
                    self.write(write.output, &write.changelog_offsets).await?;
                    write = rest.recv().await.ok_or_else(|| {
                        let message = "a task has ended in the middle of its transaction";
                        let error = client::Error::new(client::ErrorKind::IllegalState, message);
                        Fault::Recoverable(error)
                    })?;
                }
            }
            self.write(write.output, &write.changelog_offsets).await?;
            if let Some(mut commit) = write.checkpoint {
                offsets.append(&mut commit.offsets);
                commits.push(commit);
            }
        }
        self.send_deferred().await?;
        // In a transaction, the offsets need not wait for the output, which saves a round trip.
        let mut offsets_sent = Ok(());
        if self.shared.settings.is_exactly_once {
            self.producer.begin_flush();
            offsets_sent =
                retry(|| self.producer.send_offsets_to_transaction(&offsets, member)).await;
        }
        // A rejected record also fails the offsets, and its error says more.
        self.sender.flush().await?;
        offsets_sent?;
        commits.iter().for_each(|it| it.is_committing.store(true, Ordering::Relaxed));
        if self.shared.settings.is_exactly_once {
            retry(|| self.producer.commit_transaction()).await?;
        } else if !offsets.is_empty() {
            retry(|| commit_offsets(&self.shared, &self.group_offsets, member, &offsets)).await?;
        }
        lock(&self.shared.limits).on_commit();
        for Commit { signal, .. } in commits {
            // The task may have failed meanwhile.
            let _ = signal.send(());
        }
        Ok(())
    }

    /// Sends the output of a task. With at-least-once, its changelog records are deferred.
    async fn write(
        &mut self,
        output: Vec<Vec<Output>>,
        changelog_offsets: &Arc<ChangelogOffsets>,
    ) -> Result<(), Fault> {
        for mut batch in output {
            let results = batch.partition_point(|it| !matches!(it.kind, OutputKind::Changelog(_)));
            if results < batch.len() && !self.shared.settings.is_exactly_once {
                let changes = batch.split_off(results);
                let deferred = self.deferred.get_or_insert_with(|| Deferred {
                    batches: Vec::new(),
                    bytes: 0,
                    deadline: Instant::now() + DEFERRAL_MAX,
                });
                deferred.bytes += output_bytes(&changes);
                deferred.batches.push((changes, Arc::clone(changelog_offsets)));
            }
            self.sender.send_all(batch, changelog_offsets).await?;
        }
        if self.deferred.as_ref().is_some_and(|it| it.bytes >= DEFERRED_BYTES_MAX) {
            self.send_deferred().await?;
        }
        Ok(())
    }

    async fn send_deferred(&mut self) -> Result<(), Fault> {
        let Some(deferred) = self.deferred.take() else { return Ok(()) };
        let mut stages = BTreeMap::<usize, Vec<_>>::new();
        for (mut changes, changelog_offsets) in deferred.batches {
            // The records of one store are consecutive.
            while let Some(last) = changes.last().map(|it| Arc::clone(&it.record.topic)) {
                let other = changes.iter().rposition(|it| it.record.topic != last);
                let run = match other {
                    Some(index) => changes.split_off(index + 1),
                    None => std::mem::take(&mut changes),
                };
                let stage = stages.entry(self.depths[&*last]).or_default();
                stage.push((run, Arc::clone(&changelog_offsets)));
            }
        }
        for stage in stages.into_values().rev() {
            self.sender.flush().await?;
            for (changes, changelog_offsets) in stage {
                self.sender.send_all(changes, &changelog_offsets).await?;
            }
        }
        Ok(())
    }
}

/// The offsets of other topics are committed even if one topic was deleted. A coordinator that
/// only does not know a new topic yet returns the same errors, which are then retried.
async fn commit_offsets(
    shared: &Shared,
    group: &GroupOffsets,
    member: &GroupMetadata,
    offsets: &Offsets,
) -> client::Result<()> {
    let topic_ids = topic_ids(&shared.settings.task.cluster_id, offsets);
    let committed = group.commit_validated(member, offsets, &topic_ids).await;
    let code = committed.as_ref().err().and_then(client::Error::code);
    if !is_unknown_topic(code) && code != Some(ErrorCode::UNKNOWN_TOPIC_ID) {
        return committed;
    }
    let expected = Vec::from_iter(topic_ids.iter().map(|(it, id)| (it.topic.as_str(), *id)));
    let metadata = shared.cluster.refresh_confirmed(&expected).await?;
    metadata.check_confirmed()?;
    unless_deleted(committed, offsets, &topic_ids, |TopicPartition { topic, partition }| {
        metadata.topic(topic).filter(|it| it.partition(*partition).is_some()).map(|it| it.id)
    })
}

/// Keeps the error for an unknown topic unless a partition is gone, or belongs to another topic.
fn unless_deleted(
    committed: client::Result<()>,
    offsets: &Offsets,
    topic_ids: &BTreeMap<TopicPartition, Uuid>,
    current_id: impl Fn(&TopicPartition) -> Option<Uuid>,
) -> client::Result<()> {
    let exists = |partition: &TopicPartition| {
        let id = topic_ids[partition];
        current_id(partition).is_some_and(|current| id.is_zero() || id == current)
    };
    let Some(deleted) = offsets.keys().find(|it| !exists(it)) else { return committed };
    tracing::warn!("Not committing the offset of {deleted}, whose topic was deleted");
    Ok(())
}

/// The topic id of each offset, or zero. Tasks learn of a recreated topic one by one.
fn topic_ids(cluster_id: &str, offsets: &Offsets) -> BTreeMap<TopicPartition, Uuid> {
    let ids = offsets.iter().map(|(it, next)| (it.clone(), stamped_topic_id(cluster_id, it, next)));
    ids.map(|(partition, id)| (partition, id.unwrap_or_default())).collect_map()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::stamped_offset;

    #[test]
    fn a_commit_for_an_unknown_topic_id_is_retried_unless_the_topic_was_deleted() {
        let (partition, id) = (TopicPartition::new("t", 0), Uuid::from_u128(1));
        let offsets = Offsets::from([(partition.clone(), stamped_offset(&partition, 5, id))]);
        let is_retried = |current: Option<Uuid>| {
            let unknown = Err(client::Error::broker(ErrorCode::UNKNOWN_TOPIC_ID, None));
            unless_deleted(unknown, &offsets, &topic_ids("east", &offsets), |_| current)
                .is_err_and(|error| error.is_retriable())
        };
        assert_eq!(
            [Some(id), Some(Uuid::from_u128(2)), None].map(is_retried),
            [true, false, false]
        );
    }

    #[test]
    fn the_offset_of_a_task_that_lags_behind_a_recreation_is_not_retried() {
        let [former, current] = [1, 2].map(Uuid::from_u128);
        let offsets = Offsets::from([(0, former), (1, current)].map(|(index, id)| {
            let partition = TopicPartition::new("t", index);
            (partition.clone(), stamped_offset(&partition, 5, id))
        }));
        let ids = topic_ids("east", &offsets);
        assert_eq!(Vec::from_iter(ids.values().copied()), [former, current]);
        let unknown = Err(client::Error::broker(ErrorCode::UNKNOWN_TOPIC_ID, None));
        assert!(unless_deleted(unknown, &offsets, &ids, |_| Some(current)).is_ok());
    }
}
