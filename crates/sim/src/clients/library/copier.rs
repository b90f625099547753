//! An exactly-once copier on `klamm-client`: a group whose members each copy their partitions and
//! commit the offsets in the same transaction (KIP-447). The seed selects the group protocol.
//!
//! Some transactions are aborted, and members restart now and then, which rebalances the group.

use crate::checker::{Fate, PartitionId, TransactionKey};
use crate::clients::ClientParts;
use crate::clients::copier::{COPIES, SOURCE, copier_name};
use crate::random::{self, happens};
use crate::value::Value;
use client::consumer::{IsolationLevel, OffsetReset, SeekTo};
use client::{Consumer, ConsumerRecord, Error, Producer, Record, Result, TopicPartition};
use context::random::Random;
use std::collections::BTreeMap;
use std::time::Duration;

/// Its number among the copiers; the others use the protocol directly.
pub(crate) const NUMBER: u32 = 2;
pub(crate) const MEMBER_COUNT: u32 = 2;

/// One process of the application.
struct Member<'a> {
    parts: &'a ClientParts,
    random: &'a Random,
    producer: Producer,
    consumer: Consumer,
}

/// Runs a member, and restarts it after a fatal error.
pub(crate) async fn run(parts: ClientParts, member: u32) {
    let name = format!("{} member {member}", copier_name(NUMBER));
    let random = parts.random(&name);
    loop {
        let member = Member::new(&parts, &name, &random).expect("the properties are valid");
        let ended = member.copy_for_a_while().await;
        parts.record(&copier_name(NUMBER), &format!("{name} ends: {ended:?}"));
        parts.pause(&random, 50, 500).await;
    }
}

#[allow(clippy::needless_pass_by_ref_mut, reason = "tasks are Send, and a consumer is not Sync")]
impl<'a> Member<'a> {
    fn new(parts: &'a ClientParts, name: &str, random: &'a Random) -> Result<Self> {
        let cluster = super::cluster(parts, name, random);
        let timeout = Duration::from_millis(parts.transaction_timeout_ms());
        let producer = Producer::builder(&cluster)
            .transactional_id(name)
            .transaction_timeout(timeout)
            .max_block(timeout)
            .build()?;
        let builder = Consumer::builder(&cluster)
            .group_id(copier_name(NUMBER))
            .enable_auto_commit(false)
            .auto_offset_reset(OffsetReset::Earliest)
            .isolation_level(IsolationLevel::ReadCommitted)
            .max_poll_interval(timeout)
            .max_poll_records(50);
        let assignors = ["RangeAssignor", "CooperativeStickyAssignor"];
        let builder = match assignors.get(random::stream(parts.seed, "group protocol").below(3)) {
            Some(assignor) => builder
                .property("partition.assignment.strategy", *assignor)
                .session_timeout(Duration::from_secs(3))
                .heartbeat_interval(Duration::from_millis(500)),
            None => builder.consumer_protocol(),
        };
        Ok(Self { parts, random, producer, consumer: builder.build()? })
    }

    async fn copy_for_a_while(mut self) -> Result<()> {
        while is_pending(self.producer.init_transactions().await)? {}
        self.consumer.subscribe([SOURCE])?;
        while self.is_steady() || !happens(self.random, 3) {
            self.parts.pause(self.random, 50, 500).await;
            let records = self.consumer.poll(Duration::from_secs(1)).await?;
            if !records.is_empty() {
                self.copy(&records).await?;
            }
        }
        self.producer.close().await?;
        self.consumer.close().await
    }

    /// In the latency profile a transaction takes seconds, so none is aborted on purpose.
    const fn is_steady(&self) -> bool {
        self.parts.round_trip_ms.is_some()
    }

    async fn copy(&mut self, records: &[ConsumerRecord]) -> Result<()> {
        let key = self.report_inputs(records);
        self.producer.begin_transaction()?;
        let mut outcome = self.write(key, records.len()).await;
        if outcome.is_ok() && (self.is_steady() || !happens(self.random, 10)) {
            outcome = self.commit(key).await;
            if outcome.is_ok() {
                return Ok(());
            }
        }
        if outcome.as_ref().is_err_and(Error::is_fatal) {
            return outcome;
        }
        while is_pending(self.producer.abort_transaction().await)? {}
        self.report_fate(key, Fate::Aborted);
        for record in records.iter().rev() {
            let partition = TopicPartition::new(SOURCE, record.partition);
            self.consumer.seek(&partition, SeekTo::Offset(record.offset))?;
        }
        Ok(())
    }

    async fn write(&mut self, key: TransactionKey, count: usize) -> Result<()> {
        let targets = self.parts.checker.lock().topics.partitions_of(COPIES);
        for number in 0..count as u64 {
            let id = targets[self.random.below(targets.len())];
            let value = Value { producer: key.0, session: key.1, number };
            self.parts.checker.lock().transaction_writes(id, &[value]);
            self.producer.send(Record::new(COPIES, value.to_bytes(0)).with_partition(id.1)).await?;
        }
        let group = self.consumer.group_metadata().expect("it has a group id");
        self.producer.send_offsets_to_transaction(&self.consumer.positions(), &group).await
    }

    async fn commit(&mut self, key: TransactionKey) -> Result<()> {
        self.report_fate(key, Fate::Asked);
        while is_pending(self.producer.commit_transaction().await)? {}
        self.report_fate(key, Fate::Committed);
        let mut checker = self.parts.checker.lock();
        checker.counters.library_committed += 1;
        checker.got_on(&copier_name(NUMBER));
        Ok(())
    }

    fn report_inputs(&self, records: &[ConsumerRecord]) -> TransactionKey {
        self.parts.tell_time();
        let mut checker = self.parts.checker.lock();
        let sources = checker.topics.partitions_of(SOURCE);
        let mut inputs = Vec::new();
        for record in records {
            let id: PartitionId = sources[record.partition as usize];
            checker.consumed(id, record.offset, record.value.as_deref().unwrap_or_default());
            inputs.push((id, record.offset));
        }
        let positions: BTreeMap<_, _> =
            inputs.iter().map(|(id, offset)| (*id, offset + 1)).collect();
        checker.transaction_begins(Value::TRANSACTIONAL + NUMBER, inputs, positions)
    }

    fn report_fate(&self, key: TransactionKey, fate: Fate) {
        self.parts.tell_time();
        self.parts.checker.lock().transaction_ends(key, fate);
    }
}

/// Whether a call has to be repeated to learn its outcome.
pub(crate) fn is_pending(result: Result<()>) -> Result<bool> {
    match result {
        Err(error) if error.is_retriable() => Ok(true),
        result => result.map(|()| false),
    }
}
