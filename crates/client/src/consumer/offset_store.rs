//! The handle with which other tasks mark records as processed, and commit their offsets.
//!
//! Invariants:
//! - Records may finish in any order, but a stored offset never passes a record that the consumer
//!   has returned and the application has not yet processed.
//! - When a deleted topic or a truncated log resets a position, the obsolete offsets are discarded.
//! - A commit is queued while the state is locked. The commit therefore contains only partitions
//!   that are still assigned, and carries the identity that the member has at that moment.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::committer::{Committer, is_outdated, outcome_of};
use super::timed_out;
use crate::error::Result;
use crate::group::{Offsets, Partitions, RETRY_BACKOFF, TopicIds};
use crate::record::{ConsumerRecord, OffsetAndMetadata, TopicPartition};

/// The unprocessed records of a partition at which the application may have forgotten to store.
const PENDING_WARNING_COUNT: usize = 1_000_000;

/// A cloneable handle for records that are processed concurrently, with
/// `enable.auto.offset.store=false`.
///
/// Each record that the consumer returns is pending until it is stored. Commits, automatic or not,
/// stop before the first pending record of each partition, so a crash skips none. A record that a
/// seek has passed must be stored too. Storing a record has no effect once its topic is recreated
/// or a truncation has removed it.
///
/// # Examples
/// ```no_run
/// # async fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
/// use klamm_client::Consumer;
///
/// let builder = Consumer::builder(cluster).group_id("billing").enable_auto_offset_store(false);
/// let mut consumer = builder.build()?;
/// consumer.subscribe(["orders"])?;
/// let offsets = consumer.offset_store()?;
/// for _ in 0..100 {
///     let (record, offsets) = (consumer.recv().await?, offsets.clone());
///     tokio::spawn(async move {
///         println!("{:?}", record.value);
///         offsets.store(&record);
///     });
/// }
/// offsets.wait_until_stored(&consumer.assignment()).await;
/// consumer.close().await
/// # }
/// ```
#[derive(Clone)]
pub struct OffsetStore {
    state: watch::Sender<Progress>,
    committer: Committer,
}

/// The returned records of the assigned partitions.
#[derive(Debug, Default)]
struct Progress {
    topics: BTreeMap<Arc<str>, BTreeMap<i32, Returned>>,
    topic_ids: TopicIds,
    /// The automatic resets of the consumer that are applied.
    reset_count: u64,
}

#[derive(Debug, Default)]
struct Returned {
    /// By offset.
    pending: BTreeMap<i64, Pending>,
    /// The offset after the latest record.
    next: Option<OffsetAndMetadata>,
    /// The offset after the highest record that was ever returned. A seek does not lower it.
    end: i64,
    /// Below this offset, different records may have been returned with the same offset.
    ambiguous_end: i64,
    /// Whether the offset at which a reset continues is still unknown.
    is_resetting: bool,
}

/// The fields that distinguish records with the same offset.
#[derive(Debug, PartialEq, Eq)]
struct Pending {
    leader_epoch: Option<i32>,
    timestamp: i64,
}

impl OffsetStore {
    pub(super) fn new(committer: Committer) -> Self {
        Self { state: watch::Sender::default(), committer }
    }

    /// Marks a record as processed. It has no effect while the partition is not assigned.
    pub fn store(&self, record: &ConsumerRecord) {
        self.update(record, |pending| _ = pending.remove(&record.offset));
    }

    /// Marks a record and all earlier records of its partition as processed. If an automatic
    /// reset has returned its offset again, the record must still be pending.
    pub fn store_up_to(&self, record: &ConsumerRecord) {
        self.update(record, |pending| *pending = pending.split_off(&record.next_offset().offset));
    }

    /// The offsets that [`Self::commit`] would commit.
    pub fn offsets(&self) -> BTreeMap<TopicPartition, OffsetAndMetadata> {
        self.state.borrow().stored_offsets()
    }

    /// Waits until these partitions have no pending record, for example in `on_revoked`. Automatic
    /// commits include the records that were stored during that callback.
    ///
    /// Cancel safe.
    pub async fn wait_until_stored(&self, partitions: &Partitions) {
        let is_stored =
            |progress: &Progress| partitions.iter().all(|it| progress.first_pending(it).is_none());
        // This handle keeps the channel open.
        let _ = self.state.subscribe().wait_for(is_stored).await;
    }

    /// Commits the stored offsets of the assigned partitions. During a rebalance it waits for the
    /// next generation, so the consumer must be polled meanwhile. In a rebalance listener, use
    /// [`Rebalance::commit`](super::Rebalance::commit) with [`Self::offsets`].
    ///
    /// If the future is dropped, the commit may or may not take effect.
    ///
    /// # Errors
    /// If the coordinator rejects the commit, a rebalance revokes one of its partitions first, or
    /// `default.api.timeout.ms` elapses.
    pub async fn commit(&self) -> Result<()> {
        let committing = async {
            let (wanted, mut rejected) = (self.offsets(), None);
            loop {
                let queued = {
                    let progress = self.state.borrow();
                    let offsets = progress.stored_offsets();
                    if let Some(error) = rejected.take().filter(|_| !covers(&offsets, &wanted)) {
                        return Err(error);
                    }
                    if offsets.is_empty() {
                        return Ok(());
                    }
                    self.committer.commit_in_generation(offsets, &progress.topic_ids)
                };
                match outcome_of(queued).await {
                    Err(error) if is_outdated(&error) => rejected = Some(error),
                    outcome => return outcome,
                }
                sleep(RETRY_BACKOFF).await;
            }
        };
        let limit = self.committer.api_timeout();
        let committed = timeout(limit, committing).await;
        committed.unwrap_or_else(|_| Err(timed_out(limit, "successfully committing offsets")))
    }

    /// Notes records that are about to be returned.
    pub(super) fn add(&self, records: &[ConsumerRecord], topic_ids: impl FnOnce() -> TopicIds) {
        self.state.send_if_modified(|progress| {
            if progress.add(records) {
                progress.topic_ids = topic_ids();
            }
            false
        });
    }

    /// Applies the consumer's automatic resets, if their count has changed. `offset_of` yields a
    /// partition's position.
    pub(super) fn follow_resets(
        &self,
        reset_count: u64,
        topic_ids: impl FnOnce() -> TopicIds,
        offset_of: impl Fn(&TopicPartition) -> Option<i64>,
    ) {
        if self.state.borrow().reset_count != reset_count {
            self.state.send_modify(|progress| {
                progress.reset_count = reset_count;
                progress.follow_resets(topic_ids(), offset_of);
            });
        }
    }

    /// Keeps [`Self::commit`] from undoing a seek.
    pub(super) fn on_seek(&self, TopicPartition { topic, partition }: &TopicPartition) {
        self.state.send_modify(|progress| {
            let returned = progress.topics.get_mut(&**topic).and_then(|it| it.get_mut(partition));
            returned.into_iter().for_each(|returned| returned.next = None);
        });
    }

    /// Forgets the partitions that are no longer assigned.
    pub(super) fn retain(&self, assigned: &Partitions) {
        self.state.send_modify(|progress| progress.retain(assigned));
    }

    /// Moves each position back to the first pending record of its partition.
    pub(super) fn limit(&self, positions: &mut Offsets) {
        self.state.borrow().limit(positions);
    }

    fn update(&self, record: &ConsumerRecord, change: impl FnOnce(&mut BTreeMap<i64, Pending>)) {
        self.state.send_if_modified(|progress| {
            progress.pending_for(record).is_some_and(|pending| {
                change(pending);
                pending.is_empty()
            })
        });
    }
}

impl fmt::Debug for OffsetStore {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("OffsetStore").field(&self.offsets()).finish()
    }
}

impl Progress {
    /// Returns whether a partition is new or has moved back, and may have another topic id.
    fn add(&mut self, records: &[ConsumerRecord]) -> bool {
        let mut has_restarted = false;
        for record in records {
            let topic = self.topics.entry(Arc::clone(&record.topic)).or_default();
            let Returned { pending, next, end, ambiguous_end, is_resetting } =
                topic.entry(record.partition).or_default();
            if std::mem::take(is_resetting) {
                pending.retain(|offset, _| *offset < record.offset);
            }
            *end = record.next_offset().offset.max(*end);
            let previous = next.replace(record.next_offset());
            has_restarted |= previous.is_none_or(|it| it.offset > record.offset);
            let former = pending.insert(record.offset, Pending::of(record));
            // After a seek back, a truncation above the position causes no reset.
            if former.is_some_and(|it| it != Pending::of(record)) {
                *ambiguous_end = *end;
            }
            if pending.len() == PENDING_WARNING_COUNT {
                tracing::warn!(
                    "{PENDING_WARNING_COUNT} records of {} were not passed to OffsetStore::store, \
                     so its offset is not committed",
                    record.topic_partition()
                );
            }
        }
        has_restarted
    }

    fn follow_resets(
        &mut self,
        topic_ids: TopicIds,
        offset_of: impl Fn(&TopicPartition) -> Option<i64>,
    ) {
        for (topic, partitions) in &mut self.topics {
            for (index, returned) in partitions {
                let partition = TopicPartition::new(&**topic, *index);
                let ids = self.topic_ids.get(&partition).zip(topic_ids.get(&partition));
                let is_recreated = ids.is_some_and(|(former, id)| former != id);
                let offset = offset_of(&partition);
                let is_ahead = |next: &OffsetAndMetadata| offset.is_none_or(|it| it < next.offset);
                if is_recreated {
                    returned.reset(Some(0));
                } else if returned.next.as_ref().is_some_and(is_ahead) {
                    returned.reset(offset);
                }
            }
        }
        self.topic_ids.extend(topic_ids);
    }

    /// The pending records of a record's partition, unless it may be of a former log.
    fn pending_for(&mut self, record: &ConsumerRecord) -> Option<&mut BTreeMap<i64, Pending>> {
        let returned = self.topics.get_mut(&record.topic)?.get_mut(&record.partition)?;
        let Returned { pending, ambiguous_end, .. } = returned;
        let is_current = record.offset >= *ambiguous_end
            || pending.get(&record.offset) == Some(&Pending::of(record));
        is_current.then_some(pending)
    }

    fn retain(&mut self, assigned: &Partitions) {
        self.topics.retain(|topic, partitions| {
            partitions.retain(|index, _| assigned.contains(&TopicPartition::new(&**topic, *index)));
            !partitions.is_empty()
        });
    }

    fn stored_offsets(&self) -> Offsets {
        let mut offsets = Offsets::new();
        for (topic, partitions) in &self.topics {
            for (index, returned) in partitions {
                let partition = TopicPartition::new(&**topic, *index);
                offsets.extend(returned.next.clone().map(|next| (partition, next)));
            }
        }
        self.limit(&mut offsets);
        offsets
    }

    fn limit(&self, positions: &mut Offsets) {
        for (partition, position) in positions {
            if let Some(first) = self.first_pending(partition)
                && first.offset < position.offset
            {
                *position = first;
            }
        }
    }

    fn first_pending(&self, partition: &TopicPartition) -> Option<OffsetAndMetadata> {
        let returned = self.topics.get(partition.topic.as_str())?.get(&partition.partition)?;
        let (&offset, &Pending { leader_epoch, .. }) = returned.pending.first_key_value()?;
        Some(OffsetAndMetadata { leader_epoch, ..OffsetAndMetadata::new(offset) })
    }
}

impl Returned {
    /// Forgets the records from `offset` on, or else from that of the next returned record.
    fn reset(&mut self, offset: Option<i64>) {
        self.next = None;
        self.ambiguous_end = self.end;
        self.is_resetting = offset.is_none();
        self.pending.retain(|pending, _| offset.is_none_or(|it| *pending < it));
    }
}

impl Pending {
    const fn of(record: &ConsumerRecord) -> Self {
        Self { leader_epoch: record.leader_epoch, timestamp: record.timestamp }
    }
}

fn covers(offsets: &Offsets, wanted: &Offsets) -> bool {
    wanted.iter().all(|(it, next)| offsets.get(it).is_some_and(|own| own.offset >= next.offset))
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;

    use super::*;
    use crate::record::tests::empty_record;

    fn record(partition: i32, offset: i64, timestamp: i64) -> ConsumerRecord {
        ConsumerRecord { leader_epoch: Some(0), timestamp, ..empty_record("t", partition, offset) }
    }

    fn ids(byte: u8) -> TopicIds {
        [0, 1].map(|index| (TopicPartition::new("t", index), Uuid::from_bytes([byte; 16]))).into()
    }

    /// Offsets 5 and 9 of two partitions are pending.
    fn pending_progress() -> Progress {
        let mut progress = Progress { topic_ids: ids(1), ..Progress::default() };
        progress.add(&[record(0, 5, 1), record(0, 9, 1), record(1, 5, 1), record(1, 9, 1)]);
        progress
    }

    fn store(progress: &mut Progress, record: &ConsumerRecord) {
        if let Some(pending) = progress.pending_for(record) {
            pending.remove(&record.offset);
        }
    }

    fn stored(progress: &Progress) -> Vec<(i32, i64)> {
        progress.stored_offsets().iter().map(|(it, next)| (it.partition, next.offset)).collect()
    }

    #[test]
    fn a_recreated_topic_inherits_no_offset() {
        let mut progress = pending_progress();
        progress.follow_resets(ids(2), |_| None);
        assert!(stored(&progress).is_empty());
        assert_eq!(progress.topic_ids, ids(2));
        progress.add(&[record(0, 5, 2)]);
        for former in [record(0, 5, 1), record(0, 9, 1), record(1, 9, 1)] {
            assert!(progress.pending_for(&former).is_none());
        }
        assert_eq!(stored(&progress), [(0, 5)]);
        store(&mut progress, &record(0, 5, 2));
        assert_eq!(stored(&progress), [(0, 6)]);
    }

    #[test]
    fn a_record_from_before_a_seek_stores_nothing_in_a_recreated_topic() {
        let mut progress = Progress { topic_ids: ids(1), ..Progress::default() };
        // The second record follows a seek.
        for former in [record(0, 99, 1), record(0, 10, 1)] {
            progress.add(std::slice::from_ref(&former));
            store(&mut progress, &former);
        }
        progress.follow_resets(ids(2), |_| None);
        progress.add(&[record(0, 0, 2)]);
        assert!(progress.pending_for(&record(0, 95, 1)).is_none());
        assert!(progress.pending_for(&record(0, 0, 2)).is_some());
    }

    #[test]
    fn a_truncated_record_from_before_a_seek_does_not_store_its_successor() {
        let mut progress = pending_progress();
        progress.add(&[record(0, 5, 1), record(0, 9, 2)]);
        store(&mut progress, &record(0, 5, 1));
        store(&mut progress, &record(0, 9, 1));
        assert_eq!(stored(&progress), [(0, 9), (1, 5)]);
        store(&mut progress, &record(0, 9, 2));
        assert_eq!(stored(&progress), [(0, 10), (1, 5)]);
    }

    #[test]
    fn a_truncation_voids_only_the_removed_records() {
        // The position is unknown after an offset that is out of range.
        for position in [Some(7), None] {
            let mut progress = pending_progress();
            progress
                .follow_resets(ids(1), |it| if it.partition == 0 { position } else { Some(10) });
            assert_eq!(stored(&progress), [(1, 5)]);
            progress.add(&[record(0, 7, 2)]);
            assert!(progress.pending_for(&record(0, 9, 1)).is_none());
            assert_eq!(stored(&progress), [(0, 5), (1, 5)]);
            store(&mut progress, &record(0, 5, 1));
            assert_eq!(stored(&progress), [(0, 7), (1, 5)]);
            assert!(progress.pending_for(&record(0, 10, 2)).is_some());
        }
    }
}
