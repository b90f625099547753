//! A transactional producer (KIP-98, KIP-360, KIP-890): it sends a request again until it has an
//! answer that settles it, as Kafka's Java client does.
//!
//! In transaction version 1 it names what belongs to a transaction, and keeps its epoch. A request
//! that arrives late can then end its next transaction, and nothing in the protocol tells the two
//! apart (KAFKA-17754). So after a lost answer it asks for another epoch; the Java client does not.
//!
//! In version 2 the coordinator learns of partitions from their leaders, and the answer to each end
//! of a transaction has the epoch of the next one.

use super::ClientParts;
use super::batch::{self, Signature, Target};
use super::connection::ClientConnections;
use super::routes::{Coordinated, Receiver};
use crate::checker::PartitionId;
use crate::random::{between, happens};
use crate::value::Value;
use context::random::Random;
use protocol::ErrorCode;
use protocol::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use protocol::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest,
    ProduceRequest, TxnOffsetCommitRequest,
};
use protocol::records::ProducerFields;
use std::collections::BTreeMap;
use std::time::Duration;

/// Before a request is sent again.
const PAUSE_MS: u64 = 30;
const NO_PRODUCER: (i64, i16) = (-1, -1);

/// The transaction version that a client follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Version {
    One,
    Two,
}

/// A reason why a transaction does not go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// It has to be aborted.
    Abortable(ErrorCode),
    /// The producer has been replaced, or its time was over: it has to begin anew.
    Fatal(ErrorCode),
}

/// A request, with the parts of it that stay when it is sent again.
#[derive(Debug, Clone, Copy)]
enum Question<'a> {
    Begin,
    AddPartition(&'a Target),
    Write { target: &'a Target, values: &'a [Value], bytes: &'a [u8], version: i16 },
    AddOffsets(&'a Offsets),
    CommitOffsets(&'a Offsets),
    End { is_commit: bool },
}

/// The offsets of a group in one topic.
#[derive(Debug, Clone)]
pub(crate) struct Offsets {
    pub(crate) group: String,
    pub(crate) topic: String,
    pub(crate) positions: BTreeMap<PartitionId, i64>,
}

pub(crate) struct TransactionalProducer {
    parts: ClientParts,
    random: Random,
    connections: ClientConnections,
    id: String,
    version: Version,
    /// Producer id and epoch.
    producer: (i64, i16),
    /// The next sequence of each partition.
    sequences: BTreeMap<PartitionId, i32>,
    needs_epoch: bool,
    /// Whether the coordinator may know of a transaction.
    has_begun: bool,
}

impl TransactionalProducer {
    /// A producer that has no epoch yet; `name` is unique to this instance.
    pub(crate) fn new(parts: &ClientParts, id: &str, name: &str, version: Version) -> Self {
        Self {
            parts: parts.clone(),
            random: parts.random(name),
            connections: ClientConnections::new(parts, name),
            id: id.to_owned(),
            version,
            producer: NO_PRODUCER,
            sequences: BTreeMap::new(),
            needs_epoch: true,
            has_begun: false,
        }
    }

    /// Makes the producer ready for a transaction. The first time, it replaces all others of its
    /// transactional id.
    pub(crate) async fn begin(&mut self) -> Result<(), Trouble> {
        if self.needs_epoch {
            self.settle(Question::Begin).await?;
            self.needs_epoch = false;
        }
        Ok(())
    }

    /// Writes records to a partition.
    pub(crate) async fn write(&mut self, target: &Target, values: &[Value]) -> Result<(), Trouble> {
        let version = match self.version {
            Version::One => 11,
            Version::Two => [12, batch::BY_ID][self.random.below(2)],
        };
        if self.version == Version::One {
            self.settle(Question::AddPartition(target)).await?;
        }
        self.has_begun = true;
        let next = self.sequences.entry(target.id).or_default();
        let (id, epoch) = self.producer;
        let fields = ProducerFields { id, epoch, base_sequence: *next };
        *next += values.len() as i32;
        let signature = Signature::Transactional(fields);
        let bytes = batch::build(&self.random, self.parts.wall_ms(), values, signature);
        self.parts.checker.lock().transaction_writes(target.id, values);
        let written = self.settle(Question::Write { target, values, bytes: &bytes, version }).await;
        // A refused batch leaves a gap in the sequence, which only another epoch ends (KIP-360).
        self.needs_epoch |= written.is_err() && self.version == Version::One;
        written
    }

    /// Commits offsets with the transaction.
    pub(crate) async fn commit_offsets(&mut self, offsets: &Offsets) -> Result<(), Trouble> {
        if self.version == Version::One {
            self.settle(Question::AddOffsets(offsets)).await?;
        }
        self.has_begun = true;
        self.settle(Question::CommitOffsets(offsets)).await
    }

    /// Commits or aborts the transaction.
    pub(crate) async fn end(&mut self, is_commit: bool) -> Result<(), Trouble> {
        if self.has_begun {
            self.settle(Question::End { is_commit }).await?;
            self.has_begun = false;
        }
        Ok(())
    }

    /// Sends a request until its answer settles it.
    async fn settle(&mut self, question: Question<'_>) -> Result<(), Trouble> {
        loop {
            self.connections.set_timeout(self.max_wait());
            let answer = self.ask(question).await;
            match answer {
                Some(ErrorCode::NONE) => return Ok(()),
                Some(error) => {
                    self.parts.record(&self.id, &format!("{question:?}: {}", error.name()));
                    if !is_retriable(error) {
                        return Err(trouble(question, error));
                    }
                    if error != ErrorCode::CONCURRENT_TRANSACTIONS {
                        self.connections.forget();
                    }
                }
                None => {
                    self.parts.checker.lock().counters.transactions_resent += 1;
                    self.needs_epoch |= self.version == Version::One;
                }
            }
            self.parts.sleep_ms(PAUSE_MS).await;
        }
    }

    /// Now and then it is over before the answer can be there: the request comes again, and the
    /// first one late.
    fn max_wait(&self) -> Duration {
        let ms = match happens(&self.random, 5) {
            true => between(&self.random, 0, 20),
            false => 1_000,
        };
        Duration::from_millis(ms)
    }

    async fn ask(&mut self, question: Question<'_>) -> Option<ErrorCode> {
        match question {
            Question::Begin => self.ask_for_epoch().await,
            Question::AddPartition(target) => self.add_partition(target).await,
            Question::Write { target, values, bytes, version } => {
                self.produce(target, values, bytes, version).await
            }
            Question::AddOffsets(offsets) => self.add_offsets(offsets).await,
            Question::CommitOffsets(offsets) => self.send_offsets(offsets).await,
            Question::End { is_commit } => self.ask_for_end(is_commit).await,
        }
    }

    async fn ask_for_epoch(&mut self) -> Option<ErrorCode> {
        let (producer_id, producer_epoch) = self.producer;
        let id = self.id.clone();
        let request = InitProducerIdRequest {
            transactional_id: Some(id.as_str().into()),
            transaction_timeout_ms: self.parts.transaction_timeout_ms() as i32,
            producer_id,
            producer_epoch,
            ..InitProducerIdRequest::default()
        };
        let coordinator = Receiver::Coordinator(Coordinated::Transactions(&id));
        let answer = self.connections.send(coordinator, 5, &request).await?;
        let response = answer.decode().ok()?;
        if response.error_code == ErrorCode::NONE {
            self.go_on_as((response.producer_id, response.producer_epoch));
        }
        Some(response.error_code)
    }

    async fn add_partition(&mut self, target: &Target) -> Option<ErrorCode> {
        let id = self.id.clone();
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id.as_str().into(),
            v3_and_below_producer_id: self.producer.0,
            v3_and_below_producer_epoch: self.producer.1,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: target.topic.as_str().into(),
                partitions: vec![target.id.1],
            }],
            ..AddPartitionsToTxnRequest::default()
        };
        let coordinator = Receiver::Coordinator(Coordinated::Transactions(&id));
        let answer = self.connections.send(coordinator, 3, &request).await?;
        let response = answer.decode().ok()?;
        let topic = response.results_by_topic_v3_and_below.first()?;
        Some(topic.results_by_partition.first()?.partition_error_code)
    }

    async fn produce(
        &mut self,
        target: &Target,
        values: &[Value],
        bytes: &[u8],
        version: i16,
    ) -> Option<ErrorCode> {
        let id = self.id.clone();
        let request = ProduceRequest {
            transactional_id: Some(id.as_str().into()),
            ..batch::request(target, version, -1, bytes)
        };
        let answer = self.connections.send(Receiver::Leader(target.id), version, &request).await?;
        let told = answer.decode().ok().as_ref().and_then(batch::told)?;
        // The node does not know the offset of a duplicate that is older than its window.
        if told.error == ErrorCode::NONE && told.base_offset >= 0 {
            self.parts.checker.lock().acked(target.id, told.base_offset, values);
        }
        Some(told.error)
    }

    async fn add_offsets(&mut self, offsets: &Offsets) -> Option<ErrorCode> {
        let id = self.id.clone();
        let request = AddOffsetsToTxnRequest {
            transactional_id: id.as_str().into(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            group_id: offsets.group.as_str().into(),
        };
        let coordinator = Receiver::Coordinator(Coordinated::Transactions(&id));
        let answer = self.connections.send(coordinator, 3, &request).await?;
        answer.decode().ok().map(|response| response.error_code)
    }

    async fn send_offsets(&mut self, offsets: &Offsets) -> Option<ErrorCode> {
        let id = self.id.clone();
        let positions = offsets.positions.iter();
        let request = TxnOffsetCommitRequest {
            transactional_id: id.as_str().into(),
            group_id: offsets.group.as_str().into(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: offsets.topic.as_str().into(),
                partitions: positions
                    .map(|((_, partition), offset)| TxnOffsetCommitRequestPartition {
                        partition_index: *partition,
                        committed_offset: *offset,
                        ..TxnOffsetCommitRequestPartition::default()
                    })
                    .collect(),
                ..TxnOffsetCommitRequestTopic::default()
            }],
            ..TxnOffsetCommitRequest::default()
        };
        let version = match self.version {
            Version::One => 4,
            Version::Two => 5,
        };
        let coordinator = Receiver::Coordinator(Coordinated::Group(&offsets.group));
        let answer = self.connections.send(coordinator, version, &request).await?;
        let response = answer.decode().ok()?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let refused = partitions.find(|partition| partition.error_code != ErrorCode::NONE);
        Some(refused.map_or(ErrorCode::NONE, |partition| partition.error_code))
    }

    async fn ask_for_end(&mut self, is_commit: bool) -> Option<ErrorCode> {
        let id = self.id.clone();
        let request = EndTxnRequest {
            transactional_id: id.as_str().into(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            committed: is_commit,
        };
        let version = match self.version {
            Version::One => 4,
            Version::Two => 5,
        };
        let coordinator = Receiver::Coordinator(Coordinated::Transactions(&id));
        let answer = self.connections.send(coordinator, version, &request).await?;
        let response = answer.decode().ok()?;
        if response.error_code == ErrorCode::NONE && self.version == Version::Two {
            self.go_on_as((response.producer_id, response.producer_epoch));
        }
        Some(response.error_code)
    }

    /// Takes the producer id and the epoch that the coordinator has given.
    fn go_on_as(&mut self, producer: (i64, i16)) {
        if self.producer != producer {
            self.producer = producer;
            self.sequences.clear();
        }
    }
}

/// Whether a request is sent again after this error.
fn is_retriable(error: ErrorCode) -> bool {
    error.is_retriable() || error == ErrorCode::CONCURRENT_TRANSACTIONS
}

fn trouble(question: Question<'_>, error: ErrorCode) -> Trouble {
    let is_of_partition = matches!(question, Question::Write { .. });
    match error {
        // The coordinator says whether the producer has been replaced.
        ErrorCode::INVALID_PRODUCER_EPOCH if is_of_partition => Trouble::Abortable(error),
        ErrorCode::INVALID_PRODUCER_EPOCH
        | ErrorCode::PRODUCER_FENCED
        | ErrorCode::INVALID_PRODUCER_ID_MAPPING
        | ErrorCode::INVALID_TXN_STATE => Trouble::Fatal(error),
        _ => Trouble::Abortable(error),
    }
}
