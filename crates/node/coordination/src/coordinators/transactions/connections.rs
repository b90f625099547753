//! Connections of transactional producers, by which requests are refused that come late.
//!
//! A client that gives a request up closes its connection, and sends the request again over another
//! one. The first may arrive nevertheless, after everything that was sent since. Before transaction
//! version 2 all transactions of a producer have the same epoch, so that nothing in the request
//! tells it from one of the next transaction, which it would end (KAFKA-17754). But then a later
//! connection has brought requests of the producer already. The same holds for a coordinator and
//! the markers that it asks for (KAFKA-19446).
//!
//! Departs from Kafka, which carries such requests out. A client that does use two connections at a
//! time only has to connect again, since the connection is closed and no error returned.
//!
//! Not covered: a request that arrives after the coordinator, or the leader of the partition, has
//! moved to another broker and back, if it is the first of its sender there.

use std::collections::BTreeMap;
use std::sync::Mutex;

use coordinator::TransactionalId;
use coordinator::transactions::Producer;
use net::request_context::ConnectionId;
use protocol::sync::lock;

/// Longer than a request can be on its way that its client has given up: systems do not try to send
/// for so long.
const REMEMBERED_MS: u64 = 30 * 60 * 1000;
const PRUNED_FROM: usize = 1_000;

/// The latest connections for requests that clients send to the same broker.
#[derive(Debug, Default)]
pub struct ProducerConnections(Mutex<Table>);

#[derive(Debug, Default)]
struct Table {
    latest: BTreeMap<TransactionalId, Latest>,
    /// The size at which forgotten ones are looked for again.
    full_at: usize,
}

#[derive(Debug)]
struct Latest {
    producer: Producer,
    connection: ConnectionId,
    time_ms: u64,
}

impl ProducerConnections {
    /// Takes account of a request, and returns whether it comes late. Times are those of the
    /// monotonic clock.
    pub fn is_late(
        &self,
        id: &str,
        producer: Producer,
        connection: ConnectionId,
        now_ms: u64,
    ) -> bool {
        let table = &mut *lock(&self.0);
        let latest = Latest { producer, connection, time_ms: now_ms };
        match table.latest.get_mut(id) {
            // The coordinator refuses it by its epoch.
            Some(known) if producer.id == known.producer.id && producer < known.producer => false,
            Some(known) if producer == known.producer && connection < known.connection => true,
            Some(known) => {
                *known = latest;
                false
            }
            None => {
                table.latest.insert(id.into(), latest);
                table.prune(now_ms);
                false
            }
        }
    }
}

impl Table {
    fn prune(&mut self, now_ms: u64) {
        if self.latest.len() >= self.full_at.max(PRUNED_FROM) {
            self.latest.retain(|_, latest| latest.time_ms + REMEMBERED_MS > now_ms);
            self.full_at = 2 * self.latest.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::ids::{ProducerEpoch, ProducerId};

    fn producer(epoch: i16) -> Producer {
        Producer { id: ProducerId(7), epoch: ProducerEpoch(epoch) }
    }

    #[test]
    fn a_request_is_late_once_a_later_connection_has_brought_one() {
        let connections = ProducerConnections::default();
        let is_late = |epoch, id| connections.is_late("a", producer(epoch), ConnectionId(id), 0);
        assert!(!is_late(0, 4));
        assert!(!is_late(0, 4));
        assert!(!is_late(0, 9));
        assert!(is_late(0, 4));
        assert!(!is_late(0, 9));
        // A later id may be a lower number.
        let other = Producer { id: ProducerId(3), epoch: ProducerEpoch(0) };
        assert!(!connections.is_late("c", producer(0), ConnectionId(4), 0));
        assert!(!connections.is_late("c", other, ConnectionId(6), 0));
        assert!(connections.is_late("c", other, ConnectionId(5), 0));
        // The next incarnation may have connected before.
        assert!(!is_late(1, 5));
        assert!(!is_late(0, 9));
        assert!(!is_late(1, 5));
        assert!(!connections.is_late("b", producer(0), ConnectionId(1), 0));
    }

    #[test]
    fn connections_are_forgotten_when_there_are_many_and_nothing_can_be_late() {
        let connections = ProducerConnections::default();
        let note = |id: usize, now_ms| {
            connections.is_late(&id.to_string(), producer(0), ConnectionId(1), now_ms);
            connections.0.lock().unwrap().latest.len()
        };
        for id in 1..PRUNED_FROM {
            assert_eq!(note(id, 0), id);
        }
        assert_eq!(note(PRUNED_FROM, REMEMBERED_MS - 1), PRUNED_FROM);
        for id in PRUNED_FROM + 1..2 * PRUNED_FROM {
            assert_eq!(note(id, REMEMBERED_MS), id);
        }
        assert_eq!(note(2 * PRUNED_FROM, REMEMBERED_MS), PRUNED_FROM + 1);
    }
}
