//! The consumer's methods for committed offsets, and its periodic automatic commit. `committer`
//! orders and retries the commits.

use std::collections::BTreeMap;

use tokio::sync::oneshot::error::TryRecvError;
use tokio::time::Instant;

use super::committer::Owned;
use super::{Consumer, OffsetStore};
use crate::error::{Error, ErrorKind, Result};
use crate::group::{Offsets, Partitions, TopicIds};
use crate::record::{GroupMetadata, OffsetAndMetadata, TopicPartition};

impl Consumer {
    /// Commits offsets, each being that of the next record to read.
    ///
    /// Retriable failures are retried. If a rebalance rejects the commit and the consumer still
    /// owns the partitions, the commit is repeated in the next generation, before the new
    /// assignment is applied. The next owner therefore starts at these offsets.
    ///
    /// The offsets are taken to belong to the logs that the consumer reads now. If you keep them
    /// across polls, their topic may have been recreated meanwhile: use an [`OffsetStore`] instead.
    ///
    /// If the future is dropped, the commit may or may not take effect. Commits stay in order.
    ///
    /// # Errors
    /// If there is no `group.id`, the coordinator rejects the commit, for example because the
    /// partitions were lost, or `default.api.timeout.ms` elapses.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// let record = consumer.recv().await?;
    /// consumer.commit(&[(record.topic_partition(), record.next_offset())].into()).await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit(
        &mut self,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Result<()> {
        let (committer, owned) = (self.group()?.committer.clone(), self.owned());
        committer.commit(offsets.clone(), &owned).await
    }

    /// Commits the [`positions`](Self::positions): all records that were returned so far, except
    /// those that are pending in an [`OffsetStore`].
    ///
    /// Retries and cancellation are those of [`Self::commit`].
    ///
    /// # Errors
    /// As [`Self::commit`].
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// for record in consumer.poll(std::time::Duration::from_secs(1)).await? {
    ///     println!("{:?}", record.value);
    /// }
    /// consumer.commit_positions().await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit_positions(&mut self) -> Result<()> {
        self.commit(&self.committable_positions()).await
    }

    /// The handle that stores and commits offsets from other tasks. [`OffsetStore`] has an example.
    ///
    /// # Errors
    /// Without `group.id`, or without `enable.auto.offset.store=false`.
    pub fn offset_store(&self) -> Result<OffsetStore> {
        let message = "To store offsets, set enable.auto.offset.store to false.";
        let store = self.group()?.offset_store.clone();
        store.ok_or_else(|| Error::new(ErrorKind::IllegalState, message))
    }

    /// Fetches the group's committed offsets. Partitions without one are left out.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    /// If there is no `group.id`, the coordinator rejects the request, or `default.api.timeout.ms`
    /// elapses.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// for (partition, committed) in consumer.committed(&consumer.assignment()).await? {
    ///     println!("{partition}: {} ({})", committed.offset, committed.metadata);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn committed(
        &mut self,
        partitions: &Partitions,
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        let committer = self.group()?.committer.clone();
        committer.committed(partitions).await
    }

    /// The identity with which a transaction commits this consumer's offsets, or none without
    /// `group.id`. Call it for each transaction, because the generation changes.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &klamm_client::Consumer) {
    /// if let Some(group) = consumer.group_metadata() {
    ///     println!("member {} in generation {}", group.member_id, group.generation_id);
    /// }
    /// # }
    /// ```
    pub fn group_metadata(&self) -> Option<GroupMetadata> {
        self.group.as_ref().map(|group| group.committer.group_metadata())
    }

    pub(crate) fn committable_positions(&self) -> Offsets {
        let mut positions = self.positions();
        if let Some(store) = self.group.as_ref().and_then(|group| group.offset_store.as_ref()) {
            store.limit(&mut positions);
        }
        positions
    }

    pub(super) fn owned(&self) -> Owned {
        Owned { partitions: self.assignment(), topic_ids: self.topic_ids() }
    }

    pub(crate) fn topic_ids(&self) -> TopicIds {
        self.reader.positions.topic_ids()
    }

    /// Starts an automatic commit in the background, unless the previous one is unfinished. A
    /// failure is not reported: the next commit makes up for it.
    pub(super) fn commit_if_due(&mut self, now: Instant) {
        let Some(group) = &mut self.group else {
            return;
        };
        if group.settings.commit_interval.is_none_or(|it| now - group.committed_at < it) {
            return;
        }
        match group.auto_commit.as_mut().map(|previous| previous.try_recv()) {
            Some(Err(TryRecvError::Empty)) => return,
            Some(Ok(outcome)) => group.warn_of_failed_commit(&outcome),
            _ => {}
        }
        let (positions, owned) = (self.committable_positions(), self.owned());
        if let Some(group) = self.group.as_mut().filter(|_| !positions.is_empty()) {
            group.committed_at = now;
            group.auto_commit = Some(group.committer.commit_once(positions, &owned));
        }
    }
}
