//! An idempotent producer (KIP-98, KIP-360): it sends a batch again until it is acknowledged, also
//! to other leaders and in later lives of the node, and begins a new session, with a new producer
//! id, when its batches are refused as out of sequence.

use super::ClientParts;
use super::batch::{self, Signature, Target, Told};
use super::connection::{ClientConnections, send_on};
use super::producer::pick_target;
use super::routes::Receiver;
use crate::random::between;
use crate::value::Value;
use context::random::Random;
use net::request_connection::RequestConnection;
use protocol::ErrorCode;
use protocol::generated::InitProducerIdRequest;
use protocol::records::ProducerFields;
use protocol::sync::lock;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use tokio::task::JoinSet;

/// As in Kafka's producer.
const IN_FLIGHT_COUNT_MAX: usize = 5;

/// The state that survives the client's connections and the node's lives.
#[derive(Debug)]
pub(crate) struct ProducerState {
    id: u32,
    /// Counts producer ids.
    session: u32,
    /// Producer id and epoch.
    given: Option<(i64, i16)>,
    partitions: BTreeMap<Target, PartitionState>,
}

#[derive(Debug, Default)]
struct PartitionState {
    /// Number of records of the session in batches; the next sequence too.
    written: u64,
    /// Not acknowledged, oldest first.
    unacked: VecDeque<Batch>,
}

#[derive(Debug, Clone)]
struct Batch {
    version: i16,
    values: Vec<Value>,
    bytes: Vec<u8>,
    sent_count: u32,
}

/// A producer in one life of the node.
pub(crate) struct IdempotentProducer {
    parts: ClientParts,
    random: Random,
    state: Arc<Mutex<ProducerState>>,
}

impl ProducerState {
    pub(crate) const fn new(number: u32) -> Self {
        Self {
            id: Value::IDEMPOTENT + number,
            session: 0,
            given: None,
            partitions: BTreeMap::new(),
        }
    }

    fn begin_session(&mut self) {
        self.session += 1;
        self.given = None;
        self.partitions.clear();
    }

    /// Adds batches for a partition up to the limit in flight.
    fn add_batches(&mut self, target: &Target, now_ms: i64, random: &Random) {
        let Some((id, epoch)) = self.given else {
            return;
        };
        let (producer, session) = (self.id, self.session);
        let partition = self.partitions.entry(target.clone()).or_default();
        let room = IN_FLIGHT_COUNT_MAX - partition.unacked.len();
        for _ in 0..room.min(between(random, 1, 5) as usize) {
            let count = between(random, 1, 4);
            let value = |number| Value { producer, session, number };
            let first = partition.written;
            let values: Vec<_> = (first..first + count).map(value).collect();
            let fields = ProducerFields { id, epoch, base_sequence: first as i32 };
            partition.written += count;
            partition.unacked.push_back(Batch {
                version: batch::version_for(random, &target.topic),
                bytes: batch::build(random, now_ms, &values, Signature::Idempotent(fields)),
                values,
                sent_count: 0,
            });
        }
    }
}

impl IdempotentProducer {
    pub(crate) fn new(parts: &ClientParts, state: &Arc<Mutex<ProducerState>>) -> Self {
        let state = Arc::clone(state);
        let id = lock(&state).id;
        Self {
            parts: parts.clone(),
            random: parts.random(&format!("idempotent producer {id}")),
            state,
        }
    }

    pub(crate) async fn run(self) {
        let name = format!("producer-{}", lock(&self.state).id);
        let mut connections = ClientConnections::new(&self.parts, &name);
        loop {
            self.parts.pause(&self.random, 20, 300).await;
            let has_id = lock(&self.state).given.is_some();
            if !has_id && !self.init(&mut connections).await {
                continue;
            }
            if let Some(target) = pick_target(&self.parts, &self.random, |_| true) {
                let now_ms = self.parts.wall_ms();
                lock(&self.state).add_batches(&target, now_ms, &self.random);
            }
            if !self.send_all(&mut connections).await {
                connections.close();
            }
        }
    }

    /// Gets a producer id.
    async fn init(&self, connections: &mut ClientConnections) -> bool {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: 60_000,
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdRequest::default()
        };
        let Some(answer) = connections.send(Receiver::Any, 4, &request).await else {
            return false;
        };
        let Ok(response) = answer.decode() else {
            return false;
        };
        if response.error_code != ErrorCode::NONE {
            return false;
        }
        let mut state = lock(&self.state);
        state.given = Some((response.producer_id, response.producer_epoch));
        self.parts.checker.lock().session_begins(state.id, state.session);
        true
    }

    /// Sends everything that is not acknowledged, in order, and handles the answers; returns
    /// whether the connections are still usable.
    async fn send_all(&self, connections: &mut ClientConnections) -> bool {
        let targets = self.unacked_targets();
        let mut leaders = BTreeMap::new();
        for target in targets {
            // The others are sent later.
            if let Some(open) = connections.open(Receiver::Leader(target.id)).await {
                leaders.insert(target, open);
            }
        }
        let mut sending = JoinSet::new();
        let mut resent = 0;
        for (target, partition) in &mut lock(&self.state).partitions {
            let Some(connection) = leaders.get(target) else { continue };
            for batch in &mut partition.unacked {
                resent += u64::from(batch.sent_count > 0);
                batch.sent_count += 1;
                let sent =
                    send(self.parts.clone(), Arc::clone(connection), target.clone(), batch.clone());
                sending.spawn(sent);
            }
        }
        self.parts.checker.lock().counters.resent += resent;
        let mut is_well = true;
        let mut told = BTreeMap::new();
        while let Some(sent) = sending.join_next().await {
            let Ok((target, first, answer)) = sent else {
                return false;
            };
            is_well &= answer.is_some();
            told.insert((target, first), answer);
        }
        for ((target, first), answer) in told {
            if let Some(answer) = answer {
                if answer.error != ErrorCode::NONE {
                    connections.forget();
                }
                self.hear(&target, first, answer);
            }
        }
        is_well
    }

    /// Handles the answer to the batch that begins with a record.
    fn hear(&self, target: &Target, first: Value, told: Told) {
        let mut state = lock(&self.state);
        if state.session != first.session {
            return;
        }
        let id = state.id;
        let Some(partition) = state.partitions.get_mut(target) else {
            return;
        };
        let begins_with_it = |batch: &Batch| batch.values.first() == Some(&first);
        let Some(position) = partition.unacked.iter().position(begins_with_it) else {
            return;
        };
        let mut checker = self.parts.checker.lock();
        match told.error {
            ErrorCode::NONE => {
                let acked = partition.unacked.remove(position);
                // The node does not know the offset of a duplicate that is older than its window.
                if let Some(batch) = acked.filter(|_| told.base_offset >= 0) {
                    checker.acked(target.id, told.base_offset, &batch.values);
                    let number = id - Value::IDEMPOTENT;
                    checker.got_on(&format!("idempotent producer {number}"));
                }
            }
            // Batches after a failed one are out of order, and are sent again with it.
            ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER if position > 0 => {}
            ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID => {
                checker.refused_as_out_of_order(target.id, first);
                state.begin_session();
            }
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID => {
                // The topic was deleted, or the node does not know it yet.
                let name = checker.name_of(target.id);
                checker.record(&name, &format!("unknown to producer {id}"));
                state.begin_session();
            }
            error => {
                let name = checker.name_of(target.id);
                checker.record(&name, &format!("refused with {}", error.name()));
                if !error.is_retriable() && error != ErrorCode::UNKNOWN_SERVER_ERROR {
                    state.begin_session();
                }
            }
        }
    }

    fn unacked_targets(&self) -> Vec<Target> {
        let state = lock(&self.state);
        let unacked = state.partitions.iter().filter(|(_, state)| !state.unacked.is_empty());
        unacked.map(|(target, _)| target.clone()).collect()
    }
}

async fn send(
    parts: ClientParts,
    connection: Arc<RequestConnection>,
    target: Target,
    batch: Batch,
) -> (Target, Value, Option<Told>) {
    let request = batch::request(&target, batch.version, -1, &batch.bytes);
    let answer = send_on(&parts, &connection, batch.version, &request).await;
    let told = answer.and_then(|answer| answer.decode().ok().as_ref().and_then(batch::told));
    (target, batch.values[0], told)
}
