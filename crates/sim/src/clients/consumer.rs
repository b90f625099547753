//! A consumer that reads by offset, some with an incremental fetch session (KIP-227): from the log
//! start of its partitions, continuing after the last record read.

use super::ClientParts;
use super::auditor;
use super::connection::ClientConnections;
use super::routes::{Leader, Receiver};
use crate::checker::PartitionId;
use crate::random::{between, happens};
use context::random::Random;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::fetch_response::PartitionData;
use protocol::generated::{FetchRequest, FetchResponse};
use protocol::wire::Records;
use protocol::{ErrorCode, Uuid};
use std::collections::{BTreeMap, BTreeSet};

/// Topics are identified by id.
const VERSION: i16 = 16;
const FINAL_EPOCH: i32 = -1;

/// A consumer in one life of the node.
pub(crate) struct Consumer {
    parts: ClientParts,
    random: Random,
    id: u32,
    positions: BTreeMap<PartitionId, i64>,
    session: Option<Session>,
    uses_session: bool,
    /// The partition after which the broker is chosen.
    first: PartitionId,
    broker: i32,
    /// The partitions that the broker leads.
    led: BTreeMap<PartitionId, Leader>,
    /// Partitions whose log start has to be requested.
    out_of_range: BTreeSet<PartitionId>,
}

/// A fetch session as the consumer knows it.
#[derive(Debug, Default)]
struct Session {
    id: i32,
    epoch: i32,
    /// The last fetch offsets in requests.
    told: BTreeMap<PartitionId, i64>,
}

impl Consumer {
    pub(crate) fn new(parts: &ClientParts, id: u32) -> Self {
        Self {
            parts: parts.clone(),
            random: parts.random(&format!("consumer {id}")),
            id,
            positions: BTreeMap::new(),
            session: None,
            first: (Uuid::ZERO, 0),
            broker: -1,
            led: BTreeMap::new(),
            uses_session: id.is_multiple_of(2),
            out_of_range: BTreeSet::new(),
        }
    }

    pub(crate) async fn run(mut self) {
        let mut connections = ClientConnections::new(&self.parts, &format!("consumer-{}", self.id));
        loop {
            self.choose();
            self.ask_for_offsets(&mut connections).await;
            self.parts.pause(&self.random, 0, 200).await;
            if !self.turn_to_broker(&mut connections).await {
                continue;
            }
            let (asked, floors) = self.ask();
            let request = self.request(&asked);
            let answer = connections.send(Receiver::Broker(self.broker), VERSION, &request).await;
            let Some(answer) = answer else {
                self.session = None;
                continue;
            };
            match answer.decode() {
                Ok(response) => self.hear(&response, &floors, &mut connections),
                Err(_) => self.session = None,
            }
        }
    }

    /// Chooses the broker of the next request, and the partitions that it leads; returns whether
    /// there is one.
    async fn turn_to_broker(&mut self, connections: &mut ClientConnections) -> bool {
        if !self.positions.contains_key(&self.first) || happens(&self.random, 5) {
            let chosen = self.random.below(self.positions.len().max(1));
            let Some(first) = self.positions.keys().nth(chosen) else { return false };
            self.first = *first;
        }
        let Some(leader) = connections.leader(self.first).await else {
            connections.forget();
            return false;
        };
        let led = self.positions.keys().filter_map(|id| {
            let known = connections.known_leader(*id)?;
            (known.broker == leader.broker).then_some((*id, known))
        });
        let led: BTreeMap<PartitionId, Leader> = led.collect();
        // A session belongs to a broker, and removes partitions only on request; starting over is
        // simpler.
        let has_lost = |session: &Session| session.told.keys().any(|id| !led.contains_key(id));
        if self.broker != leader.broker || self.session.as_ref().is_some_and(has_lost) {
            self.session = None;
        }
        self.broker = leader.broker;
        self.led = led;
        true
    }

    /// Adds partitions at random, and sometimes starts over.
    fn choose(&mut self) {
        let live = self.parts.checker.lock().topics.live_partitions();
        if live.is_empty() {
            return;
        }
        if self.positions.is_empty() || happens(&self.random, 10) {
            let partition = live[self.random.below(live.len())];
            let name = self.parts.checker.lock().name_of(partition);
            if !name.starts_with("__") {
                self.positions.insert(partition, 0);
            }
        }
        self.positions.retain(|partition, _| live.contains(partition));
    }

    /// Asks where the logs begin that positions are out of, and sometimes where one ends.
    async fn ask_for_offsets(&mut self, connections: &mut ClientConnections) {
        if happens(&self.random, 5) && self.positions.contains_key(&self.first) {
            let id = self.first;
            let topic = self.parts.checker.lock().topics.find(id.0).map(|topic| topic.name.clone());
            let topic = topic.unwrap_or_default();
            auditor::list_offset(&self.parts, connections, &topic, id, auditor::LATEST).await;
        }
        for id in std::mem::take(&mut self.out_of_range) {
            let topic = self.parts.checker.lock().topics.find(id.0).map(|topic| topic.name.clone());
            let Some(topic) = topic else { continue };
            let found =
                auditor::list_offset(&self.parts, connections, &topic, id, auditor::EARLIEST);
            let found = found.await;
            if let Some(log_start) = found {
                self.positions.insert(id, log_start);
            }
        }
    }

    /// The partitions of the next request, and the lowest valid high watermarks.
    fn ask(&mut self) -> (BTreeMap<PartitionId, i64>, BTreeMap<PartitionId, i64>) {
        let checker = self.parts.checker.lock();
        let floor = |(id, leader): (&PartitionId, &Leader)| (*id, checker.floor(*id, leader.epoch));
        let floors = self.led.iter().map(floor).collect();
        drop(checker);
        let wanted = self.positions.iter().filter(|(id, _)| self.led.contains_key(id));
        let Some(session) = &mut self.session else {
            return (wanted.map(|(id, offset)| (*id, *offset)).collect(), floors);
        };
        let is_news = |id: &PartitionId, offset: &i64| session.told.get(id) != Some(offset);
        let news = wanted.filter(|(id, offset)| is_news(id, offset));
        let news: BTreeMap<_, _> = news.map(|(id, offset)| (*id, *offset)).collect();
        session.told.extend(news.iter());
        (news, floors)
    }

    fn request(&self, asked: &BTreeMap<PartitionId, i64>) -> FetchRequest<'static> {
        let mut topics: BTreeMap<Uuid, Vec<FetchPartition>> = BTreeMap::new();
        let partition_max_bytes = between(&self.random, 200, 20_000) as i32;
        for ((topic_id, partition), offset) in asked {
            topics.entry(*topic_id).or_default().push(FetchPartition {
                partition: *partition,
                current_leader_epoch: self.led[&(*topic_id, *partition)].epoch,
                fetch_offset: *offset,
                partition_max_bytes,
                ..FetchPartition::default()
            });
        }
        let (session_id, session_epoch) = match (&self.session, self.uses_session) {
            (Some(session), _) => (session.id, session.epoch),
            (None, true) => (0, 0),
            (None, false) => (0, FINAL_EPOCH),
        };
        FetchRequest {
            max_wait_ms: between(&self.random, 0, 800) as i32,
            min_bytes: [0, 1, 1, 500][self.random.below(4)],
            max_bytes: between(&self.random, 500, 50_000) as i32,
            session_id,
            session_epoch,
            topics: topics
                .into_iter()
                .map(|(topic_id, partitions)| FetchTopic {
                    topic_id,
                    partitions,
                    ..FetchTopic::default()
                })
                .collect(),
            ..FetchRequest::default()
        }
    }

    fn hear(
        &mut self,
        response: &FetchResponse<'_>,
        floors: &BTreeMap<PartitionId, i64>,
        connections: &mut ClientConnections,
    ) {
        if response.error_code != ErrorCode::NONE {
            self.session = None;
            return;
        }
        match &mut self.session {
            Some(session) => {
                session.epoch += 1;
                self.parts.checker.lock().counters.session_fetches += 1;
            }
            None if response.session_id != 0 => {
                self.session = Some(Session {
                    id: response.session_id,
                    epoch: 1,
                    told: self.led.keys().map(|id| (*id, self.positions[id])).collect(),
                });
            }
            None => {}
        }
        for topic in &response.responses {
            for data in &topic.partitions {
                let id = (topic.topic_id, data.partition_index);
                self.hear_partition(id, data, floors.get(&id).copied().unwrap_or(0));
                if data.error_code != ErrorCode::NONE {
                    connections.forget();
                }
            }
        }
    }

    fn hear_partition(&mut self, id: PartitionId, data: &PartitionData<'_>, floor: i64) {
        let (Some(position), Some(leader)) = (self.positions.get_mut(&id), self.led.get(&id))
        else {
            return;
        };
        match data.error_code {
            ErrorCode::NONE => {
                let mut checker = self.parts.checker.lock();
                checker.high_watermark(id, leader.epoch, floor, data.high_watermark);
                let Some(Records::Inline(bytes)) = data.records else {
                    return;
                };
                let seen = checker.fetched(id, *position, data.high_watermark, bytes);
                if let Some(last) = seen.last() {
                    *position = last.offset + 1;
                    checker.got_on(&format!("consumer {}", self.id));
                }
            }
            ErrorCode::OFFSET_OUT_OF_RANGE => {
                let mut checker = self.parts.checker.lock();
                let name = checker.name_of(id);
                checker.record(&name, &format!("offset {position} is out of range"));
                let has_retention = name.starts_with("brief");
                // In a cluster no position is ahead of what leaders of later epochs have.
                let is_committed = *position <= floor || self.parts.only_broker().is_none();
                if !has_retention && is_committed {
                    let message = format!("{position} was refused below {floor}");
                    checker.violate("high_watermark", &name, &message);
                }
                drop(checker);
                self.out_of_range.insert(id);
            }
            error if error.is_retriable() => {}
            _ => {
                self.positions.remove(&id);
            }
        }
    }
}
