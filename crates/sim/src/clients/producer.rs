//! A producer that is not idempotent, with several batches in flight; it sends nothing twice. On
//! one node there are producers with acks 0, 1 and all. In a cluster all wait for all: the others
//! are promised nothing when leaders fail.

use super::ClientParts;
use super::batch::{self, Signature, Target};
use super::connection::{ClientConnections, send_on};
use super::routes::Receiver;
use crate::random::{between, happens};
use crate::value::Value;
use context::random::Random;
use net::request_connection::RequestConnection;
use protocol::ErrorCode;
use std::sync::Arc;
use tokio::task::JoinSet;

/// A producer in one life of the node.
pub(crate) struct Producer {
    parts: ClientParts,
    random: Random,
    id: u32,
    acks: i16,
    written: u64,
}

/// One batch on its way.
struct Sending {
    parts: ClientParts,
    connection: Arc<RequestConnection>,
    target: Target,
    version: i16,
    acks: i16,
    values: Vec<Value>,
    bytes: Vec<u8>,
}

impl Producer {
    /// A producer, whose session is the life of the node.
    pub(crate) fn new(parts: &ClientParts, id: u32) -> Self {
        Self {
            parts: parts.clone(),
            random: parts.random(&format!("producer {id}")),
            id,
            acks: Self::acks(parts, id),
            written: 0,
        }
    }

    /// Whether the node answers this producer.
    pub(crate) fn gets_answers(parts: &ClientParts, id: u32) -> bool {
        Self::acks(parts, id) != 0
    }

    fn acks(parts: &ClientParts, id: u32) -> i16 {
        match parts.only_broker() {
            Some(_) => [1, -1, 0][id as usize % 3],
            None => -1,
        }
    }

    pub(crate) async fn run(mut self) {
        let mut connections = ClientConnections::new(&self.parts, &format!("producer-{}", self.id));
        loop {
            self.parts.pause(&self.random, 20, 300).await;
            let mut sending = JoinSet::new();
            for _ in 0..between(&self.random, 1, 4) {
                let Some(target) = pick_target(&self.parts, &self.random, |_| true) else {
                    continue;
                };
                let Some(open) = connections.open(Receiver::Leader(target.id)).await else {
                    break;
                };
                sending.spawn(self.sending(&open, target).run());
            }
            while let Some(answered) = sending.join_next().await {
                match answered.ok().flatten() {
                    Some(ErrorCode::NONE) => {}
                    Some(_) => connections.forget(),
                    None => connections.close(),
                }
            }
        }
    }

    fn sending(&mut self, connection: &Arc<RequestConnection>, target: Target) -> Sending {
        let count = between(&self.random, 1, 5);
        let value = |number| Value { producer: self.id, session: self.parts.life, number };
        let values: Vec<_> = (self.written..self.written + count).map(value).collect();
        self.written += count;
        let now_ms = self.parts.wall_ms();
        Sending {
            parts: self.parts.clone(),
            connection: Arc::clone(connection),
            version: batch::version_for(&self.random, &target.topic),
            target,
            acks: self.acks,
            bytes: batch::build(&self.random, now_ms, &values, Signature::None),
            values,
        }
    }
}

impl Sending {
    /// The answer; none if the connection is not usable any more.
    async fn run(self) -> Option<ErrorCode> {
        let request = batch::request(&self.target, self.version, self.acks, &self.bytes);
        if self.acks == 0 {
            let sent = self.connection.send_without_answer(self.version, &request);
            return sent.await.is_ok().then_some(ErrorCode::NONE);
        }
        let answer = send_on(&self.parts, &self.connection, self.version, &request).await?;
        let mut checker = self.parts.checker.lock();
        let name = checker.name_of(self.target.id);
        let told = answer.decode().ok().as_ref().and_then(batch::told);
        match told {
            Some(told) if told.error == ErrorCode::NONE => {
                match self.acks {
                    1 => checker.acked_by_leader(self.target.id, told.base_offset, &self.values),
                    _ => checker.acked(self.target.id, told.base_offset, &self.values),
                }
                checker.got_on(&format!("producer {}", self.values[0].producer));
            }
            Some(told) => {
                checker.record(&name, &format!("refused with {}", told.error.name()));
            }
            None => checker.violate("answers", &name, "a produce response says nothing"),
        }
        told.map(|told| told.error)
    }
}

/// A partition of one of the wanted topics that exist.
pub(super) fn pick_target(
    parts: &ClientParts,
    random: &Random,
    is_wanted: impl Fn(&str) -> bool,
) -> Option<Target> {
    let checker = parts.checker.lock();
    let targets: Vec<_> = checker.topics.live_partitions();
    let named = targets.into_iter().filter_map(|id| {
        let topic = checker.topics.find(id.0)?.name.clone();
        let is_ours = !topic.starts_with("__") && is_wanted(&topic);
        is_ours.then_some(Target { id, topic })
    });
    let targets: Vec<_> = named.collect();
    drop(checker);
    // Half of the writes go to a few partitions, so that some segments get long.
    match targets.len() {
        0 => None,
        count if happens(random, 50) => targets.into_iter().nth(random.below(count.min(3))),
        count => targets.into_iter().nth(random.below(count)),
    }
}
