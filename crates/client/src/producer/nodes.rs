//! The connections to partition leaders, and the Produce requests in flight on each connection. A
//! batch leaves its queue only once its leader is connected. Until then, the batch can still move
//! to another leader, and a batch that expires is known not to have been sent.
//!
//! Invariants:
//! - A node's requests are written, and their responses returned, in order.
//! - A node gets a new connection only after all requests on its old connection have ended.
//! - A node that stops reading or responding delays no other node.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use protocol::Backoff;
use tokio::time::{sleep, timeout};

use super::batches::{Request, Response};
use crate::cluster::{Connection, Purpose};
use crate::{Cluster, Result};

/// The backoff between attempts to connect.
const RECONNECT: Backoff = Backoff::from_millis(50, 1_000);

/// The time after which metadata is refreshed while an attempt to connect continues.
const SLOW_CONNECT: Duration = Duration::from_secs(1);

/// A connection, or none if it is still being opened.
pub(super) type Connected = Result<Option<Connection>>;

/// Sends a request and returns it with its response.
pub(super) type Exchange = Pin<Box<dyn Future<Output = (Request, Response)> + Send>>;

/// Nodes by id.
#[derive(Default)]
pub(super) struct Nodes(BTreeMap<i32, Node>);

#[derive(Default)]
struct Node {
    connection: Option<Connection>,
    is_wanted: bool,
    is_connecting: bool,
    /// Consecutive failed attempts to connect.
    failure_count: u32,
    in_flight: VecDeque<InFlight>,
    /// Set until the last request has its place on the connection.
    is_writing: Arc<AtomicBool>,
}

enum InFlight {
    Pending(Exchange),
    /// It has ended before an earlier request.
    Done(Request, Response),
}

impl Nodes {
    /// Whether a node can take a request. If it needs a connection, [`Self::take_wanted`] says so.
    pub(super) fn is_ready(&mut self, id: i32) -> bool {
        let node = self.0.entry(id).or_default();
        let is_connected = node.connection.as_ref().is_some_and(Connection::is_usable);
        node.is_wanted = !is_connected && node.in_flight.is_empty();
        is_connected && !node.is_writing.load(Ordering::Relaxed)
    }

    /// The nodes to [`connect`] to, each with its number of consecutive failures.
    pub(super) fn take_wanted(&mut self) -> Vec<(i32, u32)> {
        let nodes = self.0.iter_mut();
        let wanted = nodes.filter(|(_, node)| node.is_wanted && !node.is_connecting);
        let wanted = wanted.map(|(id, node)| {
            (node.is_wanted, node.is_connecting) = (false, true);
            (*id, node.failure_count)
        });
        wanted.collect()
    }

    /// Takes the result of [`connect`].
    pub(super) fn handle_connection(&mut self, id: i32, connected: &Connected) {
        let node = self.0.entry(id).or_default();
        (node.is_wanted, node.is_connecting) = (false, false);
        match connected {
            Ok(None) => {}
            Ok(connection) => (node.connection, node.failure_count) = (connection.clone(), 0),
            Err(_) => node.failure_count = node.failure_count.saturating_add(1),
        }
    }

    /// Starts a request to a node that is ready. The exchange clears the flag that it is given once
    /// the next request may be written.
    pub(super) fn send(
        &mut self,
        id: i32,
        exchange: impl FnOnce(Connection, Arc<AtomicBool>) -> Exchange,
    ) {
        let node = self.0.entry(id).or_default();
        let connection = node.connection.clone().expect("batches are taken only for ready nodes");
        node.is_writing.store(true, Ordering::Relaxed);
        let exchange = exchange(connection, Arc::clone(&node.is_writing));
        node.in_flight.push_back(InFlight::Pending(exchange));
    }

    /// Ready with the responses that have arrived, or without any if a request was written.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Vec<(Request, Response)>> {
        let mut responses = Vec::new();
        let mut has_written = false;
        for node in self.0.values_mut() {
            let was_writing = node.is_writing.load(Ordering::Relaxed);
            if was_writing && let Some(last) = node.in_flight.back_mut() {
                last.poll(context);
            }
            while let Some(InFlight::Done(request, response)) =
                node.in_flight.pop_front_if(|first| first.poll(context))
            {
                responses.push((request, response));
            }
            has_written |= was_writing && !node.is_writing.load(Ordering::Relaxed);
        }
        if has_written || !responses.is_empty() { Poll::Ready(responses) } else { Poll::Pending }
    }
}

impl InFlight {
    /// Returns whether the request has ended.
    fn poll(&mut self, context: &mut Context<'_>) -> bool {
        if let Self::Pending(exchange) = self
            && let Poll::Ready((request, response)) = exchange.as_mut().poll(context)
        {
            *self = Self::Done(request, response);
        }
        matches!(self, Self::Done(..))
    }
}

/// Connects to a node after a backoff.
pub(super) async fn connect(
    cluster: &Cluster,
    purpose: Purpose,
    id: i32,
    failure_count: u32,
) -> Connected {
    if failure_count > 0 {
        sleep(RECONNECT.jittered_delay(failure_count, cluster.random())).await;
    }
    timeout(SLOW_CONNECT, cluster.connection(id, purpose)).await.ok().transpose()
}
