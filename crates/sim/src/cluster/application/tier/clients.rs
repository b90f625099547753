//! The producers of the two tiered topics, and the consumers that read them from the start.

use super::{KEPT, LIMITED, RETENTION_BYTES, Run, SECOND, partitions};
use crate::clients::library::{self, copier::is_pending};
use crate::random::{between, happens};
use client::admin::OffsetSpec;
use client::consumer::{IsolationLevel, OffsetReset, SeekTo};
use client::{Admin, Consumer, ConsumerRecord, Error, ErrorCode, Producer, Record, TopicPartition};
use context::random::Random;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;
use streams::BoxError;
use tokio::time::{sleep, timeout};

const VALUE_BYTES: usize = 200;
/// The size of a batch with one record: its header, the record's framing and the value.
const BATCH_BYTES: usize = 61 + 9 + VALUE_BYTES;
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(15);

/// The first offset of each partition that is on a disk.
pub(super) type LocalStarts = BTreeMap<TopicPartition, i64>;

impl Run {
    /// Ends with a commit in both partitions, so that a reader passes all earlier records.
    pub(super) async fn write_kept(&self) -> Result<(), BoxError> {
        let random = self.parts.random("transactions");
        let mut producer = self.start_producer(&random).await?;
        loop {
            pause(&random, 200).await;
            let (id, is_last) = (self.ledger.borrow_mut().begin(), self.is_ending.get());
            let outcome = self.transact(&producer, &random, id, is_last).await;
            self.parts.record(KEPT, &format!("transaction {id} is committed: {outcome:?}"));
            let Ok(is_committed) = outcome else {
                self.counters.borrow_mut().replaced += 1;
                producer = self.start_producer(&random).await?;
                continue;
            };
            if !self.ledger.borrow_mut().settle(id, is_committed) {
                let invariant = if is_committed { "once_in_order" } else { "no_aborted" };
                let message = format!("a reader has seen the other outcome of transaction {id}");
                return Err(self.violate(invariant, message));
            }
            self.counters.borrow_mut().committed += u64::from(is_committed);
            self.counters.borrow_mut().aborted += u64::from(!is_committed);
            if is_last && is_committed {
                return Ok(());
            }
        }
    }

    /// Each record has its own batch, and its offset as its value.
    pub(super) async fn write_limited(&self, producer: &Producer) -> Result<(), BoxError> {
        let random = self.parts.random(LIMITED);
        while !self.is_ending.get() {
            let number = self.limited_count.replace(self.limited_count.get() + 1);
            producer.send_and_wait(numbered(LIMITED, 0, number)).await?;
            pause(&random, 400).await;
        }
        Ok(())
    }

    pub(super) async fn read_repeatedly(&self, topic: &str) -> Result<Infallible, BoxError> {
        let random = self.parts.random(&format!("reader of {topic}"));
        let admin = Admin::new(&library::cluster(&self.parts, "observer", &random))?;
        let partitions = partitions(topic);
        loop {
            pause(&random, 8_000).await;
            let listing = admin.list_offsets(&partitions, OffsetSpec::EarliestLocal);
            let listed = timeout(3 * SECOND, listing).await.unwrap_or_default().into_iter();
            let starts: LocalStarts =
                listed.filter_map(|(partition, it)| Some((partition, it.ok()??.offset))).collect();
            let remote_count = match topic {
                KEPT => self.read_kept(&random, &starts).await?,
                _ => self.read_limited(&random, &starts).await?.unwrap_or(0),
            };
            self.counters.borrow_mut().remote += remote_count;
        }
    }

    /// Reads all that is committed now. Returns the number of records before the local starts.
    pub(super) async fn read_kept(
        &self,
        random: &Random,
        starts: &LocalStarts,
    ) -> Result<u64, BoxError> {
        let mut consumer = self.cold_consumer(KEPT, random)?;
        let ends = self.ledger.borrow().committed_ends();
        let (mut next, mut remote_count) = ([0_usize; 2], 0);
        while next[0] < ends[0] || next[1] < ends[1] {
            let polled = consumer.poll(SECOND).await;
            for record in polled.map_err(|error| self.violate("readable", error.to_string()))? {
                let (partition, number) = (record.partition as usize, number_of(&record)?);
                let observed = self.ledger.borrow_mut().observe(partition, next[partition], number);
                observed.map_err(|(invariant, message)| {
                    let offset = record.offset;
                    self.violate(invariant, format!("{KEPT}-{partition} at {offset}: {message}"))
                })?;
                next[partition] = number + 1;
                remote_count += u64::from(is_remote(&record, starts));
            }
        }
        self.parts.record(KEPT, &format!("read up to {next:?}, {remote_count} from the tier"));
        Ok(remote_count)
    }

    /// As [`Self::read_kept`]; none if retention has overtaken the reader.
    pub(super) async fn read_limited(
        &self,
        random: &Random,
        starts: &LocalStarts,
    ) -> Result<Option<u64>, BoxError> {
        let mut consumer = self.cold_consumer(LIMITED, random)?;
        let (end, mut next, mut remote_count) = (self.limited_count.get(), None::<usize>, 0);
        while next.unwrap_or(0) < end {
            let records = match consumer.poll(SECOND).await {
                Ok(records) => records,
                Err(it) if it.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => return Ok(None),
                Err(error) => return Err(self.violate("readable", error.to_string())),
            };
            for record in records {
                let (number, offset) = (number_of(&record)?, record.offset);
                if number as i64 != offset || next.is_some_and(|next| next != number) {
                    let message = format!("{LIMITED} has {number} at {offset}, expected {next:?}");
                    return Err(self.violate("retention", message));
                }
                if next.is_none() && number > 0 {
                    self.check_retained(number)?;
                }
                next = Some(number + 1);
                remote_count += u64::from(is_remote(&record, starts));
            }
        }
        self.parts.record(LIMITED, &format!("read up to {next:?}, {remote_count} from the tier"));
        Ok(Some(remote_count))
    }

    fn check_retained(&self, start: usize) -> Result<(), BoxError> {
        self.counters.borrow_mut().expired += 1;
        let size = self.limited_count.get().saturating_sub(start) * BATCH_BYTES;
        if size < RETENTION_BYTES {
            let message = format!("{LIMITED} starts at {start}, and has only {size} bytes");
            return Err(self.violate("retention", message));
        }
        Ok(())
    }

    async fn start_producer(&self, random: &Random) -> client::Result<Producer> {
        loop {
            let producer = Producer::builder(&library::cluster(&self.parts, "writer", random))
                .transactional_id("writer")
                .transaction_timeout(TRANSACTION_TIMEOUT)
                .max_block(TRANSACTION_TIMEOUT)
                .batch_size(2 * BATCH_BYTES)
                .build()?;
            let mut pending = Ok(true);
            while pending == Ok(true) {
                pending = is_pending(producer.init_transactions().await);
            }
            if pending.is_ok() {
                return Ok(producer);
            }
            sleep(SECOND).await;
        }
    }

    /// Returns whether the transaction is committed. After an error the producer is unusable.
    async fn transact(
        &self,
        producer: &Producer,
        random: &Random,
        id: usize,
        is_last: bool,
    ) -> client::Result<bool> {
        producer.begin_transaction()?;
        let is_long = is_last || happens(random, 10);
        let count = if is_long { between(random, 30, 60) } else { between(random, 1, 4) };
        let outcome: client::Result<bool> = async {
            for index in 0..count as usize {
                let partition = if is_last { index % 2 } else { random.below(2) };
                let number = self.ledger.borrow_mut().add(id, partition);
                drop(producer.send(numbered(KEPT, partition, number)).await?);
                pause(random, 120).await;
            }
            if !is_last && happens(random, 35) {
                // An abort discards the records that are still queued.
                let _ = producer.flush().await;
                return Ok(false);
            }
            self.ledger.borrow_mut().request_commit(id);
            while is_pending(producer.commit_transaction().await)? {}
            Ok(true)
        }
        .await;
        if outcome == Ok(true) || outcome.as_ref().is_err_and(Error::is_fatal) {
            return outcome;
        }
        while is_pending(producer.abort_transaction().await)? {}
        Ok(false)
    }

    /// It has no reset policy, so that a position that is out of range is an error.
    fn cold_consumer(&self, topic: &str, random: &Random) -> client::Result<Consumer> {
        let mut consumer = Consumer::builder(&library::cluster(&self.parts, "reader", random))
            .isolation_level(IsolationLevel::ReadCommitted)
            .auto_offset_reset(OffsetReset::None)
            .max_partition_fetch_bytes(if happens(random, 25) { 1_000 } else { 1 << 20 })
            .build()?;
        consumer.assign(partitions(topic))?;
        for partition in partitions(topic) {
            consumer.seek(&partition, SeekTo::Beginning)?;
        }
        Ok(consumer)
    }
}

async fn pause(random: &Random, longest_ms: u64) {
    sleep(Duration::from_millis(between(random, 0, longest_ms))).await;
}

fn numbered(topic: &str, partition: usize, number: usize) -> Record {
    Record::new(topic, format!("{number:0VALUE_BYTES$}")).with_partition(partition as i32)
}

fn number_of(record: &ConsumerRecord) -> Result<usize, BoxError> {
    Ok(std::str::from_utf8(record.value.as_deref().unwrap_or_default())?.parse()?)
}

fn is_remote(record: &ConsumerRecord, starts: &LocalStarts) -> bool {
    let partition = TopicPartition::new(&*record.topic, record.partition);
    starts.get(&partition).is_some_and(|start| record.offset < *start)
}
