//! Reads partitions up to given offsets.
//!
//! A consumer of committed records cannot pass an open transaction, even to reach the records that
//! other producers have written since. The reader therefore waits for such a transaction to end.
//!
//! Invariant: the reading ends without an error only if every assigned partition is at its end.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use client::admin::TransactionFilter;
use client::{Admin, ConsumerRecord, TopicPartition};
use commands_kafka::console_consumer::Records;
use inspection::SILENCE;
use inspection::listed_offsets::some_names;
use protocol::Collect;
use terminal::measures::{count_of, duration};
use tokio::time::{Instant, timeout};

/// A poll returns no record for a transaction marker, so the end is also checked at this interval.
const END_CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// After this time without a record, the reader looks for the cause.
const STALL_TIME: Duration = Duration::from_secs(1);
/// The default of `transaction.max.timeout.ms`, for a transaction whose own timeout is unknown.
const TRANSACTION_TIMEOUT_MAX: Duration = Duration::from_secs(900);
/// A coordinator looks for expired transactions every 10 seconds by default.
const ABORT_DELAY: Duration = Duration::from_secs(20);
/// A cooperative rebalance assigns partitions to a new member only in its second round.
const ASSIGNMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// An offset in each partition.
pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

pub(super) struct BoundedReader<'a> {
    pub(super) records: &'a mut Records,
    admin: Admin,
    started_at: Instant,
    /// The time of the last record, or of the last search for an open transaction.
    active_at: Instant,
    /// The time by which the open transactions must have ended. `None` before the first wait.
    deadline: Option<Instant>,
    /// The generation in which this member of a group has no partition, and since when.
    unassigned: Option<(i32, Instant)>,
}

impl<'a> BoundedReader<'a> {
    pub(super) fn new(records: &'a mut Records, admin: &Admin) -> Self {
        let (admin, now) = (admin.with_timeout(SILENCE), Instant::now());
        Self { records, admin, started_at: now, active_at: now, deadline: None, unassigned: None }
    }

    /// Returns the next records before `ends`, or `None` once all assigned partitions are there.
    pub(super) async fn next(&mut self, ends: &Offsets) -> Result<Option<Vec<ConsumerRecord>>> {
        let consumer = self.records.consumer();
        let (assigned, positions) = (consumer.assignment(), consumer.positions());
        // A partition that was added after the start has no records to print.
        let end_of = |partition: &TopicPartition| ends.get(partition).copied().unwrap_or(0);
        let (done, unread): (Vec<_>, Vec<_>) = assigned.iter().partition(|partition| {
            positions.get(partition).is_some_and(|position| position.offset >= end_of(partition))
        });
        consumer.pause(done)?;
        if assigned.is_empty() {
            self.check_membership()?;
        } else if unread.is_empty() {
            let others = ends.keys().filter(|partition| !assigned.contains(partition)).count();
            if others > 0 {
                let others = count_of(others, "partition");
                terminal::warn(format_args!("other members of the group read {others}"));
            }
            return Ok(None);
        } else if self.active_at.elapsed() >= STALL_TIME {
            let unread = unread.into_iter().map(|partition| (partition.clone(), end_of(partition)));
            self.check_transactions(&unread.collect_map()).await?;
            self.active_at = Instant::now();
        }
        let batch = self.records.next(Some(Instant::now() + END_CHECK_INTERVAL)).await?;
        if !batch.is_empty() {
            self.active_at = Instant::now();
        }
        let (wanted, later): (Vec<_>, Vec<_>) =
            batch.into_iter().partition(|record| record.offset < end_of(&record.topic_partition()));
        self.records.rewind(&later);
        Ok(Some(wanted))
    }

    /// Fails if this member has joined its group, and the other members keep all partitions.
    fn check_membership(&mut self) -> Result<()> {
        let Some(group) = self.records.consumer().group_metadata() else { return Ok(()) };
        self.unassigned.take_if(|(generation, _)| *generation != group.generation_id);
        let (_, since) = self.unassigned.get_or_insert((group.generation_id, Instant::now()));
        ensure!(
            group.generation_id <= 0 || since.elapsed() < ASSIGNMENT_TIMEOUT,
            "the other members of {} have all partitions; stop them, or read without --group",
            group.group_id
        );
        Ok(())
    }

    /// Fails if a transaction that began before `ends` is still open after its timeout.
    async fn check_transactions(&mut self, ends: &Offsets) -> Result<()> {
        if self.deadline.is_some_and(|deadline| Instant::now() < deadline) {
            return Ok(());
        }
        let partitions = ends.keys().cloned().collect_set();
        let listed = timeout(SILENCE, self.records.consumer().end_offsets(&partitions)).await;
        // The consumer reports a partition without a leader itself.
        let Ok(Ok(mut stable)) = listed else { return Ok(()) };
        stable.retain(|partition, offset| ends.get(partition).is_some_and(|end| *offset < *end));
        let blocked = Vec::from_iter(stable.into_keys());
        if blocked.is_empty() {
            return Ok(());
        }
        // Each such transaction began before this command, so its timeout bounds the wait.
        let limit = self.longest_timeout(&blocked, ends).await.unwrap_or(TRANSACTION_TIMEOUT_MAX);
        let (deadline, names) = (self.started_at + limit + ABORT_DELAY, some_names(&blocked));
        if deadline <= Instant::now() {
            bail!(
                "a transaction in {names} is still open after its timeout, so the later records \
                 were not printed; `klamm cluster health` finds hanging transactions"
            );
        }
        self.deadline = Some(deadline);
        terminal::warn(format_args!(
            "waiting for up to {} until an open transaction in {names} has ended; --uncommitted \
             does not wait",
            duration((deadline - Instant::now()).as_secs())
        ));
        Ok(())
    }

    /// Returns `None` if the timeout of any transaction is unknown, for example because this client
    /// may not describe it.
    async fn longest_timeout(
        &self,
        blocked: &[TopicPartition],
        ends: &Offsets,
    ) -> Option<Duration> {
        let mut producer_ids = Vec::new();
        for (partition, producers) in self.admin.describe_producers(blocked, None).await {
            let open = producers.ok()?.into_iter().filter(|producer| {
                producer.transaction_start.is_some_and(|start| start < ends[&partition])
            });
            producer_ids.extend(open.map(|producer| producer.id));
        }
        let producer_ids = Vec::from_iter(producer_ids.into_iter().collect_set());
        // An empty filter would list all transactions.
        let count = Some(producer_ids.len()).filter(|count| *count > 0)?;
        let filter = TransactionFilter { producer_ids, ..TransactionFilter::default() };
        let listed = self.admin.list_transactions(&filter).await.ok()?;
        let ids = Vec::from_iter(listed.into_iter().map(|listed| listed.transactional_id));
        let described = self.admin.describe_transactions(&ids).await.into_values().flatten();
        let timeouts = Vec::from_iter(described.map(|transaction| transaction.timeout_ms));
        let longest_ms = timeouts.iter().max().filter(|_| timeouts.len() >= count)?;
        Some(Duration::from_millis(longest_ms.unsigned_abs().into()))
    }
}
