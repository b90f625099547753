//! The connections of a client: one for each broker that it needs, opened when there is none, and
//! closed when an answer does not come.
//!
//! Invariant that is checked here: without faults, every request is answered in time.

use super::routes::{Coordinated, Leader, Receiver, Routes};
use super::{CLIENTS, ClientParts, PORT};
use crate::checker::PartitionId;
use context::random::Random;
use net::request_connection::{
    RequestConnection, RequestConnectionOptions, RequestError, ResponseBytes,
};
use net::transport::Address;
use protocol::ErrorCode;
use protocol::api_key::Request;
use protocol::generated::{FindCoordinatorRequest, MetadataRequest};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(3);
/// Longer than any answer takes in a healthy network: joins wait longest.
const TIMEOUT_HEALED: Duration = Duration::from_secs(30);
const IN_FLIGHT_COUNT_MAX: usize = 8;
/// Before brokers are asked again for what one of them did not know.
const PAUSE_MS: u64 = 100;

/// The connections that are open, and what brokers have said about each other.
#[derive(Debug)]
pub(crate) struct ClientConnections {
    parts: ClientParts,
    name: String,
    random: Random,
    open: BTreeMap<i32, Arc<RequestConnection>>,
    routes: Routes,
    /// The longest wait for an answer while there are faults.
    max_wait: Duration,
}

impl ClientConnections {
    pub(crate) fn new(parts: &ClientParts, name: &str) -> Self {
        Self {
            parts: parts.clone(),
            name: name.to_owned(),
            random: parts.random(&format!("brokers of {name}")),
            open: BTreeMap::new(),
            routes: Routes::default(),
            max_wait: TIMEOUT,
        }
    }

    /// The open connection to a broker, or a new one; none, after a pause, if it is not known or
    /// cannot be reached.
    pub(crate) async fn open(&mut self, receiver: Receiver<'_>) -> Option<Arc<RequestConnection>> {
        let connection = match self.find(receiver).await {
            Some(broker) => self.connect(broker).await,
            None => None,
        };
        if connection.is_none() {
            self.routes.forget();
            self.parts.sleep_ms(PAUSE_MS).await;
        }
        connection
    }

    /// Has the next requests wait for their answers for so long while there are faults.
    pub(crate) const fn set_timeout(&mut self, max_wait: Duration) {
        self.max_wait = max_wait;
    }

    /// Sends a request and waits for its answer; without one the connection is closed.
    pub(crate) async fn send<'a, R: Request<'a>>(
        &mut self,
        receiver: Receiver<'_>,
        version: i16,
        request: &R,
    ) -> Option<ResponseBytes<R>> {
        let connection = self.open(receiver).await?;
        let answer = send_within(self.max_wait, &self.parts, &connection, version, request).await;
        if answer.is_none() {
            self.open.retain(|_, open| !Arc::ptr_eq(open, &connection));
            self.routes.forget();
        }
        answer
    }

    /// The leader of a partition; none if no broker knows it.
    pub(crate) async fn leader(&mut self, id: PartitionId) -> Option<Leader> {
        if let Some(only) = self.parts.only_broker() {
            return Some(Leader { broker: only, epoch: -1 });
        }
        if self.routes.leader(id).is_none() {
            self.ask_for_leaders().await;
        }
        self.routes.leader(id)
    }

    /// The leader of a partition as far as it is known.
    pub(crate) fn known_leader(&self, id: PartitionId) -> Option<Leader> {
        match self.parts.only_broker() {
            Some(only) => Some(Leader { broker: only, epoch: -1 }),
            None => self.routes.leader(id),
        }
    }

    /// Has leaders and coordinators asked for again: a broker was not what it was taken for.
    pub(crate) fn forget(&mut self) {
        self.routes.forget();
    }

    pub(crate) fn close(&mut self) {
        self.open.clear();
        self.routes.forget();
    }

    async fn find(&mut self, receiver: Receiver<'_>) -> Option<i32> {
        if let Some(only) = self.parts.only_broker() {
            return Some(only);
        }
        match receiver {
            Receiver::Any => Some(self.any_broker()),
            Receiver::Broker(id) => Some(id),
            Receiver::Leader(id) => self.leader(id).await.map(|leader| leader.broker),
            Receiver::Coordinator(of) => {
                if self.routes.coordinator(of).is_none() {
                    self.ask_for_coordinator(of).await;
                }
                self.routes.coordinator(of)
            }
        }
    }

    fn any_broker(&self) -> i32 {
        let brokers: Vec<i32> = self.parts.brokers.keys().copied().collect();
        brokers[self.random.below(brokers.len())]
    }

    async fn connect(&mut self, broker: i32) -> Option<Arc<RequestConnection>> {
        if let Some(open) = self.open.get(&broker).filter(|open| !open.is_closed()) {
            return Some(Arc::clone(open));
        }
        let parts = &self.parts;
        let transport = parts.network.node("clients", CLIENTS);
        let address = Address::new(parts.brokers[&broker].to_string(), PORT);
        let options = RequestConnectionOptions {
            client_id: self.name.clone(),
            response_bytes_max: 4 << 20,
            in_flight_count_max: IN_FLIGHT_COUNT_MAX,
            connect_timeout: TIMEOUT,
        };
        let opened = RequestConnection::open(&transport, &address, options, &parts.timers);
        let opened = Arc::new(opened.await.ok()?);
        self.open.insert(broker, Arc::clone(&opened));
        Some(opened)
    }

    async fn ask_for_leaders(&mut self) {
        let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
        let Some(answer) = self.ask(12, &request).await else { return };
        let Ok(response) = answer.decode() else { return };
        let leaders = response.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|partition| {
                let (broker, epoch) = (partition.leader_id, partition.leader_epoch);
                ((topic.topic_id, partition.partition_index), Leader { broker, epoch })
            })
        });
        let leaders: Vec<_> = leaders.collect();
        let mut checker = self.parts.checker.lock();
        for (id, leader) in &leaders {
            checker.leader_seen(*id, leader.epoch, leader.broker);
        }
        self.routes.learn_leaders(leaders.into_iter());
    }

    async fn ask_for_coordinator(&mut self, of: Coordinated<'_>) {
        let (key_type, key) = of.key();
        let request = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![key.into()],
            ..FindCoordinatorRequest::default()
        };
        let Some(answer) = self.ask(4, &request).await else { return };
        let Ok(response) = answer.decode() else { return };
        let found = response.coordinators.first();
        if let Some(found) = found.filter(|found| found.error_code == ErrorCode::NONE) {
            self.routes.learn_coordinator(of, found.node_id);
        }
    }

    /// Asks any broker.
    async fn ask<'a, R: Request<'a>>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Option<ResponseBytes<R>> {
        let broker = self.any_broker();
        let connection = self.connect(broker).await?;
        let answer = send_on(&self.parts, &connection, version, request).await;
        if answer.is_none() {
            self.open.remove(&broker);
        }
        answer
    }
}

/// Sends a request and waits for its answer; none if there is none.
pub(crate) async fn send_on<'a, R: Request<'a>>(
    parts: &ClientParts,
    connection: &RequestConnection,
    version: i16,
    request: &R,
) -> Option<ResponseBytes<R>> {
    send_within(TIMEOUT, parts, connection, version, request).await
}

async fn send_within<'a, R: Request<'a>>(
    max_wait: Duration,
    parts: &ClientParts,
    connection: &RequestConnection,
    version: i16,
    request: &R,
) -> Option<ResponseBytes<R>> {
    let was_healed = parts.is_healed();
    let timeout = if was_healed { TIMEOUT_HEALED } else { max_wait };
    let answer = connection.send(version, request, timeout).await;
    parts.tell_time();
    match answer {
        Ok(answer) => Some(answer),
        Err(error) => {
            let mut checker = parts.checker.lock();
            let subject = format!("{:?}", R::KEY);
            checker.record(&subject, &error.to_string());
            let is_wrong = match error {
                RequestError::Encode(_) | RequestError::Decode(_) => true,
                RequestError::Failed(ref failure) => {
                    failure.to_string().contains("answers no request")
                }
                _ => false,
            };
            if is_wrong || was_healed {
                let message = format!("no answer though nothing is wrong: {error}");
                checker.violate("answers", &subject, &message);
            }
            None
        }
    }
}
