//! The connections to the nodes that lead partitions. Batches are only taken for nodes that are
//! connected: until then they can go to another leader, and what expires was never sent.
//!
//! Not the job of this module: the connections themselves, which are krafka's.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::{__private as inner, Kafka, KrafkaError};
use tokio::time::{sleep, timeout};

use crate::backoff::Backoff;

/// The pauses between attempts; krafka refuses earlier ones.
const RECONNECT: Backoff =
    Backoff { first: Duration::from_millis(50), longest: Duration::from_secs(1) };

/// The time after which the leaders are asked for again, while the attempt goes on.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A connection, or none if it is still being made.
pub(super) type Connected = Result<Option<Arc<BrokerConnection>>, KrafkaError>;

/// Nodes by id.
#[derive(Default)]
pub(super) struct Nodes(BTreeMap<i32, Node>);

#[derive(Default)]
struct Node {
    connection: Option<Arc<BrokerConnection>>,
    is_wanted: bool,
    is_connecting: bool,
    /// Failed attempts in a row.
    failure_count: u32,
}

impl Nodes {
    /// Whether there is a connection to a node. If not, [`Self::take_wanted`] returns the node.
    pub(super) fn is_connected(&mut self, id: i32) -> bool {
        let node = self.0.entry(id).or_default();
        let is_connected = node.connection.as_ref().is_some_and(|it| it.is_usable());
        node.is_wanted = !is_connected;
        is_connected
    }

    /// The nodes to [`connect`] to, each with the pause before.
    pub(super) fn take_wanted(&mut self) -> Vec<(i32, Duration)> {
        let nodes = self.0.iter_mut();
        let wanted = nodes.filter(|(_, node)| node.is_wanted && !node.is_connecting);
        let wanted = wanted.map(|(id, node)| {
            (node.is_wanted, node.is_connecting) = (false, true);
            let pause = node.failure_count.checked_sub(1).map(|count| RECONNECT.pause(count));
            (*id, pause.unwrap_or_default())
        });
        wanted.collect()
    }

    /// Takes the end of [`connect`].
    pub(super) fn take(&mut self, id: i32, connected: &Connected) {
        let node = self.0.entry(id).or_default();
        node.is_connecting = false;
        match connected {
            Ok(None) => {}
            Ok(connection) => {
                (node.connection, node.failure_count) = (connection.clone(), 0);
            }
            Err(_) => node.failure_count += 1,
        }
    }

    /// The last connection to a node, which may be lost by now.
    pub(super) fn connection(&self, id: i32) -> Option<&Arc<BrokerConnection>> {
        self.0.get(&id)?.connection.as_ref()
    }
}

/// Connects to a node after a pause.
pub(super) async fn connect(kafka: &Kafka, id: i32, pause: Duration) -> Connected {
    sleep(pause).await;
    let connecting = inner::kafka_metadata(kafka).get_broker_connection(id);
    timeout(TIMEOUT, connecting).await.ok().transpose()
}
