//! The consumer's methods that return records. They also run the consumer's periodic work.
//!
//! Invariant: a future takes records from the reader only in the same `poll` call in which it
//! returns those records. Every future in this module is therefore cancel safe.

use std::future::poll_fn;
use std::panic::resume_unwind;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_core::Stream;
use net::SpawnInSet;
use tokio::task::{JoinSet, coop};
use tokio::time::Instant;

use super::Consumer;
use crate::error::Result;
use crate::group::{Offsets, TopicIds};
use crate::record::ConsumerRecord;

/// The interval at which metrics are sampled for the telemetry.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

impl Consumer {
    /// Returns up to `max.poll.records` records as soon as there are any, or none after `timeout`.
    /// Rebalances and automatic commits happen within this call. A callback of the rebalance
    /// listener may outlast `timeout`, by at most `max.poll.interval.ms`.
    ///
    /// Cancel safe: a dropped future loses no record and moves no position past a record. A
    /// callback of the rebalance listener is suspended, and continues in the next call.
    ///
    /// # Errors
    /// If a partition cannot be read, the group cannot be joined, or a rebalance callback or the
    /// commit before a revocation fails. The consumer remains usable.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// for record in consumer.poll(std::time::Duration::from_secs(1)).await? {
    ///     println!("{}-{} at {}", record.topic, record.partition, record.offset);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumerRecord>> {
        let (count, mut records) = (self.settings.poll_records_max, Vec::new());
        let polling = poll_fn(|context| self.poll_records(context, count, &mut records));
        match tokio::time::timeout(timeout, polling).await {
            Ok(polled) => polled?,
            Err(_) => self.finish_running_callback().await?,
        }
        Ok(records)
    }

    /// Waits for the next record. The position moves past this record only, so automatic commits
    /// never include records that are still buffered.
    ///
    /// The consumer is also an endless `Stream` of the results of this method.
    ///
    /// Cancel safe, as [`Self::poll`].
    ///
    /// # Errors
    /// As [`Self::poll`].
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// # let mut shutdown = std::pin::pin!(async {});
    /// loop {
    ///     tokio::select! {
    ///         biased;
    ///         () = &mut shutdown => break,
    ///         record = consumer.recv() => println!("{:?}", record?.value),
    ///     }
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn recv(&mut self) -> Result<ConsumerRecord> {
        poll_fn(|context| self.poll_recv(context)).await
    }

    fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Result<ConsumerRecord>> {
        let mut single = std::mem::take(&mut self.single);
        let polled = self.poll_records(context, 1, &mut single);
        let record = single.pop();
        self.single = single;
        polled.map_ok(|()| record.expect("a successful poll has a record"))
    }

    /// Moves between one and `count` records into the empty `records`.
    fn poll_records(
        &mut self,
        context: &mut Context<'_>,
        count: usize,
        records: &mut Vec<ConsumerRecord>,
    ) -> Poll<Result<()>> {
        // A long run of buffered records must not starve the heartbeats on the same thread.
        let budget = ready!(coop::poll_proceed(context));
        let now = Instant::now();
        if now - self.measured_at >= MEASURE_INTERVAL {
            self.measure(now);
        }
        self.poll_pattern(context)?;
        if self.poll_group(context, now)?.is_ready() {
            self.commit_if_due(now);
            if self.poll_reader(context, count, records, now)?.is_ready() {
                if let Some(store) = self.group.as_ref().and_then(|it| it.offset_store.as_ref()) {
                    store.add(records, || self.reader.positions.topic_ids());
                }
                budget.made_progress();
                return Poll::Ready(Ok(()));
            }
        }
        while self.tick.poll_tick(context).is_ready() {}
        Poll::Pending
    }

    /// Polls the reader, after giving it the committed offsets that have arrived.
    pub(super) fn poll_reader(
        &mut self,
        context: &mut Context<'_>,
        count: usize,
        records: &mut Vec<ConsumerRecord>,
        now: Instant,
    ) -> Poll<Result<()>> {
        if self.needs_initializing && self.poll_census(context) {
            self.needs_initializing = false;
            let partitions = self.reader.positions.uninitialized();
            match self.group.as_ref().filter(|_| !partitions.is_empty()) {
                Some(group) => {
                    let committer = group.committer.clone();
                    self.initializing.spawn_boxed(async move {
                        committer.committed_with_ids(&partitions).await
                    });
                }
                None => self.reader.positions.initialize(&Offsets::new(), &TopicIds::new()),
            }
        }
        if let Some(committed) = poll_task(&mut self.initializing, context) {
            let (committed, topic_ids) =
                committed.inspect_err(|_| self.needs_initializing = true)?;
            self.reader.positions.initialize(&committed, &topic_ids);
        }
        let polled = self.reader.poll_records(context, count, records, now);
        if let Some(store) = self.group.as_ref().and_then(|it| it.offset_store.as_ref()) {
            let positions = &self.reader.positions;
            store.follow_resets(
                positions.reset_count,
                || positions.topic_ids(),
                |partition| positions.position(partition).map(|it| it.offset),
            );
        }
        polled
    }

    /// Tells the reader which partitions are new, and returns whether that is known yet.
    fn poll_census(&mut self, context: &mut Context<'_>) -> bool {
        let (Some(census), positions) = (&mut self.census, &mut self.reader.positions) else {
            return true;
        };
        census.list(positions.partitions().map(|partition| &partition.topic));
        if !census.poll_listed(context) {
            return false;
        }
        for partition in positions.uninitialized().iter().filter(|it| census.has_appeared(it)) {
            positions.mark_as_new(partition);
        }
        true
    }

    /// Updates the subscription if the topics that match its pattern were listed again.
    fn poll_pattern(&mut self, context: &mut Context<'_>) -> Result<()> {
        while let Some(topics) = self.pattern.as_mut().and_then(|it| it.poll_topics(context)) {
            self.set_subscription(topics?, None);
        }
        Ok(())
    }
}

impl Stream for Consumer {
    type Item = Result<ConsumerRecord>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.get_mut().poll_recv(context).map(Some)
    }
}

/// The output of a task that has finished, if any. A panic of the task is resumed.
pub(super) fn poll_task<T: 'static>(
    tasks: &mut JoinSet<T>,
    context: &mut Context<'_>,
) -> Option<T> {
    if tasks.is_empty() {
        return None;
    }
    match tasks.poll_join_next(context) {
        Poll::Ready(Some(Ok(output))) => Some(output),
        Poll::Ready(Some(Err(error))) if error.is_panic() => resume_unwind(error.into_panic()),
        _ => None,
    }
}
