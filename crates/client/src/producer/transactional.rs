//! The transactional methods of [`Producer`]. They change the state in `transaction`, and wait
//! while the sender performs the requests.
//!
//! Invariant: only one call waits at a time, so that a call never acts on a later transaction.

use std::collections::BTreeMap;
use std::task::Poll;

use tokio::time::timeout_at;

use super::Producer;
use super::delivery::Failures;
use super::pipeline::Pipeline;
use super::transaction::Offsets;
use crate::group::{MemberSettings, TopicIds};
use crate::{Consumer, Error, ErrorKind, GroupMetadata, OffsetAndMetadata, Result, TopicPartition};

impl Producer {
    /// Obtains the epoch for `transactional.id`. This completes or aborts a transaction that an
    /// earlier producer with the same id left open, and fences that producer. Call it once, before
    /// the first transaction.
    ///
    /// ```no_run
    /// # async fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
    /// use klamm_client::{Producer, Record};
    ///
    /// let producer = Producer::builder(cluster).transactional_id("billing-1").build()?;
    /// producer.init_transactions().await?;
    /// producer.begin_transaction()?;
    /// producer.send(Record::new("bookings", "ada -5")).await?;
    /// producer.send(Record::new("bookings", "bob 5")).await?;
    /// producer.commit_transaction().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Retriable after `max.block.ms`. Fatal without a transactional id, or if the coordinator
    /// rejects it.
    ///
    /// # Cancel safety
    /// If this future is dropped, initialization continues. Call it again for the result.
    pub async fn init_transactions(&self) -> Result<()> {
        self.run("InitProducerId", |pipeline| pipeline.transaction()?.init()).await
    }

    /// Begins a transaction. It sends no request.
    ///
    /// ```no_run
    /// # fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// producer.begin_transaction()?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Before [`init_transactions`](Self::init_transactions) or the previous commit or abort has
    /// succeeded, and after a fatal error.
    pub fn begin_transaction(&self) -> Result<()> {
        self.shared.lock().pipeline.transaction()?.begin()
    }

    /// Adds a consumer's [positions](Consumer::positions) to the transaction. Unlike bare offsets,
    /// positions in a deleted topic are never committed to a new topic with the same name.
    /// As with [`Consumer::commit_positions`], they stop before the first pending record.
    ///
    /// # Errors
    /// As [`send_offsets_to_transaction`](Self::send_offsets_to_transaction), which also has the
    /// same cancel safety. Abortable if a topic was deleted. Fatal without `group.id`.
    pub async fn send_positions_to_transaction(&self, consumer: &Consumer) -> Result<()> {
        let group = consumer.group_metadata().ok_or_else(MemberSettings::missing_group_id)?;
        let (offsets, topic_ids) = (consumer.committable_positions(), consumer.topic_ids());
        self.send_offsets(Offsets { offsets, group, topic_ids }).await
    }

    /// Adds a consumer's offsets to the transaction, so that they are committed if and only if the
    /// transaction is. Each offset is that of the next record to consume. With `group`, the group
    /// coordinator rejects the offsets of a member that has lost its partitions.
    ///
    /// Topics are identified by name. If one may be recreated, use
    /// [`send_positions_to_transaction`](Self::send_positions_to_transaction).
    ///
    /// ```no_run
    /// # use klamm_client::{GroupMetadata, Producer, Result, TopicPartition};
    /// # async fn example(producer: &Producer, group: &GroupMetadata) -> Result<()> {
    /// let offsets = [(TopicPartition::new("transfers", 0), 18.into())].into();
    /// producer.send_offsets_to_transaction(&offsets, group).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Retriable after `max.block.ms`. Abortable if the group has rebalanced or a record has
    /// failed. Fatal if the producer is fenced.
    ///
    /// # Cancel safety
    /// If this future is dropped or times out, the offsets may be part of the transaction. Call it
    /// again, or abort.
    pub async fn send_offsets_to_transaction(
        &self,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
        group: &GroupMetadata,
    ) -> Result<()> {
        let (offsets, group) = (offsets.clone(), group.clone());
        self.send_offsets(Offsets { offsets, group, topic_ids: TopicIds::new() }).await
    }

    async fn send_offsets(&self, offsets: Offsets) -> Result<()> {
        let mut unsent = Some(offsets);
        let poll = |pipeline: &mut Pipeline| {
            let transaction = pipeline.transaction()?;
            if let Some(offsets) = unsent.take() {
                transaction.add_offsets(offsets)?;
            }
            transaction.poll_offsets()
        };
        self.run("TxnOffsetCommit", poll).await
    }

    /// Sends the transaction's remaining records, and commits it. It never succeeds if one of them
    /// has failed, so their deliveries need not be awaited.
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// use klamm_client::Severity;
    ///
    /// while let Err(error) = producer.commit_transaction().await {
    ///     match error.severity() {
    ///         Severity::Retriable => continue,
    ///         Severity::Abortable => return producer.abort_transaction().await,
    ///         Severity::Fatal => return Err(error),
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// - Retriable after `max.block.ms`: the outcome is unknown, and the only way to continue is to
    ///   call this method again.
    /// - Abortable if a record or an offset has failed.
    /// - Fatal if the producer is fenced. The transaction may have been committed.
    ///
    /// # Cancel safety
    /// If this future is dropped, the commit continues. Call it again for the result.
    pub async fn commit_transaction(&self) -> Result<()> {
        self.run("EndTxn(true)", |pipeline| pipeline.end_transaction(true)).await
    }

    /// Aborts the transaction. Its unsent records fail, and consumers with `read_committed` never
    /// see its written records.
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// producer.begin_transaction()?;
    /// producer.send(klamm_client::Record::new("bookings", "a mistake")).await?;
    /// producer.abort_transaction().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Retriable after `max.block.ms`. Fatal if the producer is fenced.
    ///
    /// # Cancel safety
    /// If this future is dropped, the abort continues. Call it again for the result.
    pub async fn abort_transaction(&self) -> Result<()> {
        self.run("EndTxn(false)", |pipeline| pipeline.end_transaction(false)).await?;
        // The application has aborted these records, so their failures need not be reported.
        self.shared.lock().failures = Failures::default();
        Ok(())
    }

    /// Completes a commit that has begun, or else aborts. If that fails, the coordinator aborts the
    /// transaction after `transaction.timeout.ms`.
    pub(super) async fn end_open_transaction(&self) {
        let poll = |pipeline: &mut Pipeline| {
            let transaction = pipeline.transaction()?;
            transaction.pending_end().map_or(Poll::Ready(Ok(())), |it| transaction.end(it))
        };
        let _ = self.run("EndTxn", poll).await;
    }

    /// Calls `poll` until it is ready, for at most `max.block.ms`.
    async fn run(
        &self,
        awaited: &str,
        mut poll: impl FnMut(&mut Pipeline) -> Poll<Result<()>>,
    ) -> Result<()> {
        let shared = &*self.shared;
        let call = async {
            let _turn = shared.transactional_call.lock().await;
            let first = poll(&mut shared.lock().pipeline);
            let result = match first {
                Poll::Ready(result) => result,
                Poll::Pending => {
                    shared.wake.notify_one();
                    shared.wait_until(poll).await
                }
            };
            // An epoch bump may now be due.
            shared.wake.notify_one();
            result
        };
        timeout_at(shared.block_deadline(), call).await.unwrap_or_else(|_| {
            let ms = shared.settings.block_max.as_millis();
            let message = format!("Timeout expired after {ms}ms while awaiting {awaited}");
            Err(Error::new(ErrorKind::Timeout, message))
        })
    }
}
