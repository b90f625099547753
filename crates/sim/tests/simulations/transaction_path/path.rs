//! A producer that commits one transaction and aborts the next, the network, the coordinator and
//! one partition.
//!
//! Simplified: records are committed as soon as they are appended, and only requests are lost or
//! late, not their effects.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use coordinator::WaiterId;
use coordinator::transactions::{
    Answer, Producer, Refusal, TransactionConfig, TransactionCoordinator, TransactionEffects,
    TransactionMarkers, TransactionOperation, TransactionPartition, TransactionRequest,
};
use protocol::ErrorCode;
use protocol::ids::{CoordinatorEpoch, LeaderEpoch, Offset, ProducerId};
use protocol::records::TransactionResult;
use protocol::time::Now;
use stateright::{Model, Property};
use storage::producer_state::{
    AppendCheck, AppendOrigin, EndTransaction, ProducerBatch, ProducerBatchContent, ProducerState,
};

const ID: &str = "x";
const NOW: Now = Now { monotonic_ms: 1_000, wall_ms: 1_000 };
/// The number of times that the producer loses timeout.
const RESENDS: u8 = 2;

/// The model, for clients of one transaction version.
pub(crate) struct TransactionPath {
    pub(crate) version: i16,
}

/// A state of everything.
#[derive(Debug, Clone)]
pub(crate) struct Path {
    client: Client,
    /// Requests that have not arrived, each with its number.
    network: BTreeSet<(u32, Request)>,
    markers: Vec<TransactionMarkers>,
    coordinator: TransactionCoordinator,
    partition: Partition,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Request {
    AddPartition(Producer),
    /// A record of one of the transactions.
    Produce(Producer, Transaction),
    End(Producer, Transaction),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Transaction {
    Committed,
    Aborted,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// A request arrives and is answered.
    Arrive(u32, Request),
    /// The producer sends its request again, over another connection.
    SendAgain,
    /// The partition gets its marker.
    Marker,
}

#[derive(Debug, Clone)]
struct Client {
    producer: Producer,
    transaction: Transaction,
    /// The request that it waits for; none at its end.
    awaited: Option<(u32, Request)>,
    sent: u32,
    resends_left: u8,
    has_failed: bool,
}

#[derive(Debug, Clone)]
struct Partition {
    producers: ProducerState,
    next_offset: i64,
    /// The records of the open transaction.
    open: Vec<Transaction>,
    /// The records that have got a marker, with its outcome.
    decided: Vec<(Transaction, TransactionResult)>,
}

impl Path {
    pub(crate) const AS_DECIDED: &'static str = "records end as their producer says";
    const TO_THE_END: &'static str = "both transactions end";

    fn carry_out(&mut self, effects: TransactionEffects) -> Option<Answer> {
        let mut answer = effects.answered.first().map(|answered| answered.answer);
        self.markers.extend(effects.markers);
        for append in effects.appends {
            let effects = self.coordinator.on_committed(NOW, append.id);
            answer = self.carry_out(effects).or(answer);
        }
        answer
    }

    fn ask(&mut self, operation: TransactionOperation) -> Answer {
        let request = TransactionRequest {
            transactional_id: ID.into(),
            operation,
            is_leadership_uncertain: false,
        };
        // Without timeout, as Kafka: the client asks again.
        let effects = self.coordinator.ask(NOW, WaiterId(0), request, 0);
        self.carry_out(effects).unwrap()
    }

    fn add_partition(&mut self, producer: Producer, client_version: i16) -> Answer {
        let partitions = [partition()].into();
        self.ask(TransactionOperation::AddPartitions { producer, partitions, client_version })
    }

    /// Appends a record, if the coordinator says that the partition is in the transaction.
    fn produce(&mut self, version: i16, producer: Producer, of: Transaction) -> Answer {
        if version >= 2 {
            self.add_partition(producer, version)?;
        } else if !self
            .coordinator
            .verify(ID, producer)
            .map_err(Refusal::Error)?
            .contains(&partition())
        {
            return Err(ErrorCode::TRANSACTION_ABORTABLE.into());
        }
        let sequence = match (version, of) {
            (..2, Transaction::Aborted) => 1,
            _ => 0,
        };
        let content = ProducerBatchContent::Data {
            base_sequence: sequence,
            last_sequence: sequence,
            is_transactional: true,
        };
        let batch = self.partition.batch(producer, content);
        let checked = self.partition.producers.check(&[batch], AppendOrigin::Client);
        if let AppendCheck::Append = checked.map_err(|refused| refused.error_code())? {
            self.partition.append(&batch);
            self.partition.open.push(of);
        }
        Ok(producer)
    }

    fn answer(&mut self, version: i16, request: Request) -> Answer {
        match request {
            Request::AddPartition(producer) => self.add_partition(producer, version),
            Request::Produce(producer, of) => self.produce(version, producer, of),
            Request::End(producer, of) => self.ask(TransactionOperation::End {
                producer,
                result: of.result(),
                client_version: version,
                unused_id: None,
            }),
        }
    }

    fn mark(&mut self) {
        let markers = self.markers.remove(0);
        let coordinator_epoch = CoordinatorEpoch(markers.coordinator_epoch.0);
        let end = EndTransaction { outcome: markers.result, coordinator_epoch };
        let content = ProducerBatchContent::EndTransaction(end);
        let batch = self.partition.batch(markers.producer, content);
        let transaction_version = markers.transaction_version;
        let origin = AppendOrigin::EndTransaction { transaction_version };
        if self.partition.producers.check(&[batch], origin).is_ok() {
            self.partition.append(&batch);
            let open = std::mem::take(&mut self.partition.open);
            self.partition.decided.extend(open.into_iter().map(|of| (of, markers.result)));
        }
        let (id, producer) = (&markers.transactional_id, markers.producer);
        let effects = self.coordinator.on_marked(NOW, id, producer, &markers.partitions);
        self.carry_out(effects);
    }

    fn send(&mut self, request: Request) {
        let number = self.client.sent;
        self.client.sent += 1;
        self.client.awaited = Some((number, request));
        self.network.insert((number, request));
    }

    /// The producer goes on after an answer.
    fn go_on(&mut self, version: i16, request: Request, answer: Answer) {
        let of = self.client.transaction;
        match (request, answer) {
            (_, Err(Refusal::Error(ErrorCode::CONCURRENT_TRANSACTIONS))) => self.send(request),
            (_, Err(_)) => {
                self.client.awaited = None;
                self.client.has_failed = true;
            }
            (Request::AddPartition(producer), Ok(_)) => self.send(Request::Produce(producer, of)),
            (Request::Produce(producer, _), Ok(_)) => self.send(Request::End(producer, of)),
            (Request::End(..), Ok(next)) => {
                if version >= 2 {
                    self.client.producer = next;
                }
                match of {
                    Transaction::Committed => self.begin(version, Transaction::Aborted),
                    Transaction::Aborted => self.client.awaited = None,
                }
            }
        }
    }

    fn begin(&mut self, version: i16, transaction: Transaction) {
        self.client.transaction = transaction;
        let producer = self.client.producer;
        match version {
            ..2 => self.send(Request::AddPartition(producer)),
            _ => self.send(Request::Produce(producer, transaction)),
        }
    }
}

/// By what is shown of a state, which is all of it.
impl PartialEq for Path {
    fn eq(&self, other: &Self) -> bool {
        format!("{self:?}") == format!("{other:?}")
    }
}

impl Hash for Path {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        format!("{self:?}").hash(hasher);
    }
}

impl Partition {
    fn batch(&self, producer: Producer, content: ProducerBatchContent) -> ProducerBatch {
        ProducerBatch {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            base_offset: Offset(self.next_offset),
            last_offset: Offset(self.next_offset),
            timestamp_ms: NOW.wall_ms,
            seen_ms: NOW.wall_ms,
            content,
        }
    }

    fn append(&mut self, batch: &ProducerBatch) {
        self.producers.update(batch);
        self.next_offset += 1;
    }
}

impl Transaction {
    const fn result(self) -> TransactionResult {
        match self {
            Self::Committed => TransactionResult::Commit,
            Self::Aborted => TransactionResult::Abort,
        }
    }
}

fn partition() -> TransactionPartition {
    TransactionPartition { topic: "t".into(), partition: 0 }
}

impl Model for TransactionPath {
    type State = Path;
    type Action = Step;

    fn init_states(&self) -> Vec<Path> {
        let config = TransactionConfig {
            id_expiration_ms: i64::MAX,
            id_expiration_check_interval_ms: u64::MAX,
            commit_timeout_ms: u64::MAX,
        };
        let mut coordinator = TransactionCoordinator::new(config, self.version);
        let opened = coordinator.on_loaded(NOW, LeaderEpoch(1));
        assert_eq!(opened, TransactionEffects::default());
        let nobody = Producer { id: ProducerId::NONE, epoch: protocol::ids::ProducerEpoch(0) };
        let mut path = Path {
            client: Client {
                producer: nobody,
                transaction: Transaction::Committed,
                awaited: None,
                sent: 0,
                resends_left: RESENDS,
                has_failed: false,
            },
            network: BTreeSet::new(),
            markers: Vec::new(),
            coordinator,
            partition: Partition {
                producers: ProducerState::starting_at(Offset::ZERO),
                next_offset: 0,
                open: Vec::new(),
                decided: Vec::new(),
            },
        };
        let begun = path.ask(TransactionOperation::Init {
            timeout_ms: 60_000,
            expected: None,
            unused_id: Some(ProducerId(7)),
        });
        path.client.producer = begun.unwrap();
        path.begin(self.version, Transaction::Committed);
        vec![path]
    }

    fn actions(&self, path: &Path, steps: &mut Vec<Step>) {
        steps.extend(path.network.iter().map(|(number, request)| Step::Arrive(*number, *request)));
        if path.client.awaited.is_some() && path.client.resends_left > 0 {
            steps.push(Step::SendAgain);
        }
        if !path.markers.is_empty() {
            steps.push(Step::Marker);
        }
    }

    fn next_state(&self, path: &Path, step: Step) -> Option<Path> {
        let mut next = path.clone();
        match step {
            Step::Arrive(number, request) => {
                next.network.remove(&(number, request));
                let answer = next.answer(self.version, request);
                if next.client.awaited == Some((number, request)) {
                    next.go_on(self.version, request, answer);
                }
            }
            Step::SendAgain => {
                let (_, request) = path.client.awaited?;
                next.client.resends_left -= 1;
                next.send(request);
            }
            Step::Marker => next.mark(),
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(Path::AS_DECIDED, |_, path: &Path| {
                path.partition.decided.iter().all(|(of, result)| of.result() == *result)
            }),
            Property::sometimes(Path::TO_THE_END, |_, path: &Path| {
                path.client.awaited.is_none()
                    && !path.client.has_failed
                    && path.partition.decided.len() == 2
            }),
        ]
    }

    fn within_boundary(&self, path: &Path) -> bool {
        // A client that asks again and again while markers are missing does nothing new.
        path.client.sent < 12
    }
}
