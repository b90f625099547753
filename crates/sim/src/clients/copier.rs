//! A client that consumes, processes and produces: it copies records to another topic and commits
//! its offsets, both in one transaction.
//!
//! Some transactions are aborted, some are left alone until their time is over. Now and then
//! another instance takes over while the former one still works, perhaps in another transaction
//! version. In the latency profile a transaction takes seconds, so all are small and committed.

use super::ClientParts;
use super::batch::Target;
use super::connection::ClientConnections;
use super::reading::{Isolation, Reading};
use super::routes::{Coordinated, Receiver};
use super::transactional_producer::{Offsets, TransactionalProducer, Trouble, Version};
use crate::checker::{Fate, PartitionId, TransactionKey};
use crate::random::{between, happens};
use crate::value::Value;
use context::random::Random;
use protocol::ErrorCode;
use protocol::generated::OffsetFetchRequest;
use protocol::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use std::collections::BTreeMap;
use tokio::task::JoinSet;

/// Everything that is acknowledged there stays, also after a power loss.
pub(crate) const SOURCE: &str = "prompt";
pub(crate) const COPIES: &str = "copies";

/// A copying application in one life of the node.
pub(crate) struct Copier {
    parts: ClientParts,
    random: Random,
    number: u32,
}

/// One process of the application.
struct Instance {
    parts: ClientParts,
    random: Random,
    number: u32,
    connections: ClientConnections,
    producer: TransactionalProducer,
    /// None if the group has to be asked.
    positions: Option<BTreeMap<PartitionId, i64>>,
    /// Whether another instance has begun.
    is_replaced: bool,
}

/// The records of one transaction.
struct Read {
    /// Their places and the offsets behind them.
    inputs: Vec<(PartitionId, i64)>,
    positions: BTreeMap<PartitionId, i64>,
}

/// A part of a transaction.
enum Step {
    Write(Target, Vec<Value>),
    CommitOffsets(Offsets),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Plan {
    Commit,
    /// After so many steps.
    Abort(usize),
    /// After so many steps the process stands still for longer than the transaction may last.
    Abandon(usize),
}

impl Copier {
    pub(crate) fn new(parts: &ClientParts, number: u32) -> Self {
        let random = parts.random(&copier_name(number));
        Self { parts: parts.clone(), random, number }
    }

    pub(crate) async fn run(self) {
        let mut former = JoinSet::new();
        for count in 0.. {
            let mut instance = self.instance(count);
            while instance.copy().await.is_ok() {
                if self.parts.round_trip_ms.is_none() && happens(&self.random, 4) {
                    self.parts.checker.lock().counters.producers_replaced += 1;
                    instance.is_replaced = true;
                    former.spawn(async move {
                        // It ends when it learns of its successor.
                        while instance.copy().await.is_ok() {}
                    });
                    let pause_ms = between(&self.random, 0, 300);
                    self.parts.sleep_ms(pause_ms).await;
                    break;
                }
            }
            while former.try_join_next().is_some() {}
        }
    }

    fn instance(&self, count: u32) -> Instance {
        let name = format!("{} instance {count}", copier_name(self.number));
        let is_old = match self.parts.round_trip_ms {
            // Instances are not replaced there, and each run should have both versions.
            Some(_) => self.number == 0,
            None => happens(&self.random, 35),
        };
        let version = if is_old { Version::One } else { Version::Two };
        self.parts.record(&copier_name(self.number), &format!("instance {count}: {version:?}"));
        let id = copier_name(self.number);
        Instance {
            parts: self.parts.clone(),
            random: self.parts.random(&name),
            number: self.number,
            connections: ClientConnections::new(&self.parts, &name),
            producer: TransactionalProducer::new(&self.parts, &id, &name, version),
            positions: None,
            is_replaced: false,
        }
    }
}

impl Instance {
    /// Copies some records, if there are any.
    async fn copy(&mut self) -> Result<(), Trouble> {
        // Before it asks where to go on: what its predecessor has begun is decided then.
        self.producer.begin().await?;
        self.parts.pause(&self.random, 50, 500).await;
        let Some(read) = self.read().await else { return Ok(()) };
        let producer = Value::TRANSACTIONAL + self.number;
        let key = self.parts.checker.lock().transaction_begins(
            producer,
            read.inputs.clone(),
            read.positions.clone(),
        );
        let steps = self.steps(key, &read);
        let plan = match self.random.below(20) {
            _ if self.parts.round_trip_ms.is_some() => Plan::Commit,
            0 | 1 => Plan::Abort(self.random.below(steps.len() + 1)),
            2 => Plan::Abandon(self.random.below(steps.len() + 1)),
            _ => Plan::Commit,
        };
        let is_healed = self.parts.is_healed();
        let ended = self.carry_out(key, steps, plan).await;
        if let Err(trouble) = ended {
            self.complain(key, plan, is_healed, trouble);
        }
        match ended {
            Ok(()) if plan == Plan::Commit => {
                self.positions.get_or_insert_default().extend(read.positions);
                Ok(())
            }
            Ok(()) => {
                self.positions = None;
                Ok(())
            }
            Err(Trouble::Abortable(_)) => {
                self.positions = None;
                self.end(key, false).await
            }
            Err(fatal) => Err(fatal),
        }
    }

    async fn carry_out(
        &mut self,
        key: TransactionKey,
        steps: Vec<Step>,
        plan: Plan,
    ) -> Result<(), Trouble> {
        let count = match plan {
            Plan::Commit => steps.len(),
            Plan::Abort(count) | Plan::Abandon(count) => count,
        };
        for step in steps.into_iter().take(count) {
            match step {
                Step::Write(target, values) => self.producer.write(&target, &values).await?,
                Step::CommitOffsets(offsets) => self.producer.commit_offsets(&offsets).await?,
            }
        }
        if matches!(plan, Plan::Abandon(_)) {
            self.parts.checker.lock().counters.transactions_abandoned += 1;
            let timeout_ms = self.parts.transaction_timeout_ms();
            self.parts.sleep_ms(timeout_ms + between(&self.random, 0, 500)).await;
        }
        self.end(key, plan == Plan::Commit).await
    }

    /// Ends the transaction and reports it.
    async fn end(&mut self, key: TransactionKey, is_commit: bool) -> Result<(), Trouble> {
        if is_commit {
            self.parts.checker.lock().transaction_ends(key, Fate::Asked);
        }
        self.producer.end(is_commit).await?;
        let mut checker = self.parts.checker.lock();
        if is_commit {
            checker.transaction_ends(key, Fate::Committed);
            checker.counters.transactions_committed += 1;
            checker.got_on(&copier_name(self.number));
        } else {
            checker.transaction_ends(key, Fate::Aborted);
            checker.counters.transactions_aborted += 1;
        }
        Ok(())
    }

    /// Without faults only a successor or the end of its time can stop a transaction.
    fn complain(&self, key: TransactionKey, plan: Plan, is_healed: bool, trouble: Trouble) {
        if is_healed && !self.is_replaced && !matches!(plan, Plan::Abandon(_)) {
            let message = format!("nothing is wrong, and {key:?} meets {trouble:?}");
            self.parts.checker.lock().stuck(&message);
        }
    }

    /// The next records of all partitions; none if there are none, or no answer.
    async fn read(&mut self) -> Option<Read> {
        let sources = self.parts.checker.lock().topics.partitions_of(SOURCE);
        if self.positions.is_none() {
            let group = copier_name(self.number);
            self.positions = committed_positions(&mut self.connections, &group, &sources).await;
        }
        let known = self.positions.clone()?;
        let mut read = Read { inputs: Vec::new(), positions: BTreeMap::new() };
        let bytes_max = if self.parts.round_trip_ms.is_some() { 400 } else { 2_000 };
        for id in sources {
            let offset = known.get(&id).copied().unwrap_or(0);
            let reading = Reading {
                wait_ms: between(&self.random, 0, 100) as i32,
                bytes_max: between(&self.random, 200, bytes_max) as i32,
                ..Reading::new(id, offset, Isolation::ReadCommitted)
            };
            let Some(piece) = reading.send(&self.parts, &mut self.connections).await else {
                continue;
            };
            if piece.next > offset {
                read.inputs.extend(piece.records.iter().map(|record| (id, record.offset)));
                read.positions.insert(id, piece.next);
            }
        }
        (!read.inputs.is_empty()).then_some(read)
    }

    /// One or more batches for some partitions, and the offsets at any place between them.
    fn steps(&self, key: TransactionKey, read: &Read) -> Vec<Step> {
        let targets = self.parts.checker.lock().topics.partitions_of(COPIES);
        let mut steps = Vec::new();
        let mut number = 0;
        let count = read.inputs.len() as u64;
        while number < count {
            let next = count.min(number + between(&self.random, 1, 6));
            let value = |number| Value { producer: key.0, session: key.1, number };
            let id = targets[self.random.below(targets.len())];
            let target = Target { id, topic: COPIES.to_owned() };
            steps.push(Step::Write(target, (number..next).map(value).collect()));
            number = next;
        }
        let offsets = Offsets {
            group: copier_name(self.number),
            topic: SOURCE.to_owned(),
            positions: read.positions.clone(),
        };
        let place = self.random.below(steps.len() + 1);
        steps.insert(place, Step::CommitOffsets(offsets));
        steps
    }
}

/// The name of a copier in reports, its transactional id and its group.
pub(crate) fn copier_name(number: u32) -> String {
    format!("copier {number}")
}

/// The offsets of a group when no transaction of it is open; none as long as one is, or without an
/// answer.
pub(super) async fn committed_positions(
    connections: &mut ClientConnections,
    group: &str,
    sources: &[PartitionId],
) -> Option<BTreeMap<PartitionId, i64>> {
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: Some(vec![OffsetFetchRequestTopics {
                name: SOURCE.into(),
                partition_indexes: sources.iter().map(|id| id.1).collect(),
                ..OffsetFetchRequestTopics::default()
            }]),
            ..OffsetFetchRequestGroup::default()
        }],
        require_stable: true,
        ..OffsetFetchRequest::default()
    };
    let coordinator = Receiver::Coordinator(Coordinated::Group(group));
    let answer = connections.send(coordinator, 8, &request).await?;
    let response = answer.decode().ok()?;
    let found = response.groups.first()?;
    let partitions = || found.topics.iter().flat_map(|topic| &topic.partitions);
    let is_refused = found.error_code != ErrorCode::NONE
        || partitions().any(|partition| partition.error_code != ErrorCode::NONE);
    if is_refused {
        connections.forget();
        return None;
    }
    let positions = partitions().filter_map(|partition| {
        let id = sources.iter().find(|id| id.1 == partition.partition_index)?;
        Some((*id, partition.committed_offset.max(0)))
    });
    Some(positions.collect())
}
