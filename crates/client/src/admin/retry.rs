//! The retry loop of all calls. Each round resolves the routes of the pending items, sends one
//! request to each node concurrently, and keeps the items whose failure is retriable.
//!
//! The loop refers to items only by their indexes, so it is not generic and is compiled once. The
//! free functions are compiled once for each type of outcome, instead of once for each call.
//!
//! Invariant: every item gets exactly one outcome, even if a response omits or repeats the item.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use net::BoxFuture;
use protocol::api_key::Request;
use protocol::sync::lock;
use protocol::{Collect, ErrorCode};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::call::{Call, Failure, Route};
use super::{Admin, Outcomes};
use crate::probe::join_all;
use crate::record::milliseconds;
use crate::{Connection, Error, ErrorKind, Node, Purpose, Response, Result};

/// A longer timeout could overflow the clock.
const TIMEOUT_MAX: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// One request to one node.
pub(super) struct Attempt {
    pub(super) connection: Connection,
    /// None if any node was acceptable.
    pub(super) node: Option<Node>,
    /// The value for the timeout field of the request.
    pub(super) timeout_ms: i32,
}

/// Sends the items with these indexes, and returns their results in the same order.
type Sender<'a> = dyn Fn(Attempt, Vec<usize>) -> Sending<'a> + Sync + 'a;
type Sending<'a> = BoxFuture<'a, Result<Vec<Result<()>>>>;

/// A call in progress.
struct Run<'a> {
    admin: &'a Admin,
    call: Call,
    routes: &'a [Route],
    send: &'a Sender<'a>,
    deadline: Instant,
}

impl Attempt {
    pub(super) async fn send<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
    ) -> Result<Response<R>> {
        self.connection.send(request, version_max).await
    }

    /// Delays the next request on this connection by the throttle time of a response.
    pub(super) fn throttle(&self, throttle_time_ms: i32) {
        if let Ok(milliseconds @ 1..) = u64::try_from(throttle_time_ms) {
            self.connection.throttle(Duration::from_millis(milliseconds));
        }
    }
}

impl Admin {
    /// Runs a call on several items. `send` gets the items of one node; its own error counts for
    /// all of them.
    pub(super) async fn call_each<K, V, F>(
        &self,
        call: Call,
        items: BTreeMap<K, Route>,
        send: impl Fn(Attempt, Vec<K>) -> F + Sync,
    ) -> Outcomes<K, V>
    where
        K: Ord + Clone + Send + Sync,
        V: Send,
        F: Future<Output = Result<Outcomes<K, V>>> + Send,
    {
        let (keys, routes): (Vec<K>, Vec<Route>) = items.into_iter().unzip();
        let values = Mutex::new(Outcomes::new());
        let results = {
            let (keys, values, send) = (&keys, &values, &send);
            let send_indexes = move |attempt, indexes: Vec<usize>| -> Sending<'_> {
                let sent = send(attempt, select(keys, &indexes));
                Box::pin(
                    async move { Ok(keep_values(select(keys, &indexes), sent.await?, values)) },
                )
            };
            self.run(call, &routes, &send_indexes).await
        };
        with_errors(values, keys, results)
    }

    /// Runs a call that consists of one request.
    pub(super) async fn call<V: Send, F: Future<Output = Result<V>> + Send>(
        &self,
        call: Call,
        route: Route,
        send: impl Fn(Attempt) -> F + Sync,
    ) -> Result<V> {
        let value = &Mutex::new(None);
        let send_item = |attempt, _| -> Sending<'_> {
            let sent = send(attempt);
            Box::pin(async move {
                let received = sent.await?;
                *lock(value) = Some(received);
                Ok(vec![Ok(())])
            })
        };
        self.run(call, &[route], &send_item).await.pop().transpose()?;
        lock(value).take().ok_or_else(missing_item)
    }

    /// Boxed, because each crate that awaits an `async fn` compiles it again.
    fn run<'a>(
        &'a self,
        call: Call,
        routes: &'a [Route],
        send: &'a Sender<'a>,
    ) -> BoxFuture<'a, Vec<Result<()>>> {
        let deadline = Instant::now() + self.timeout.min(TIMEOUT_MAX);
        Box::pin(Run { admin: self, call, routes, send, deadline }.run())
    }

    /// Runs a call on each of these nodes.
    pub(super) async fn call_nodes<V: Send, F: Future<Output = Result<V>> + Send>(
        &self,
        call: Call,
        ids: &[i32],
        send: impl Fn(Attempt, i32) -> F + Sync,
    ) -> Outcomes<i32, V> {
        let outcomes = self.call_each(call, to_nodes(ids), |attempt, ids| {
            let id = ids.first().copied().unwrap_or_default();
            let sent = send(attempt, id);
            async move { Ok(Outcomes::from([(id, Ok(sent.await?))])) }
        });
        outcomes.await
    }
}

impl Run<'_> {
    async fn run(self) -> Vec<Result<()>> {
        if self.admin.cluster.is_controllers() && !self.call.is_served_by_controllers {
            let message = "This Admin API is not yet supported when communicating directly with \
                           the controller quorum.";
            let error = Error::broker(ErrorCode::UNSUPPORTED_ENDPOINT_TYPE, Some(message));
            return vec![Err(error); self.routes.len()];
        }
        // The result of a pending item is the one that it has if the deadline passes.
        let mut results = vec![Err(self.call.timed_out()); self.routes.len()];
        let mut pending: Vec<usize> = (0..self.routes.len()).collect();
        let mut retry_count = 0;
        while !pending.is_empty() {
            let Some(round) = self.round(&pending, retry_count > 0).await else {
                break;
            };
            pending.clear();
            for (index, result) in round {
                results[index] = result.map_err(|failure| {
                    if !self.call.retries(&self.routes[index], &failure, retry_count) {
                        return failure.error;
                    }
                    pending.push(index);
                    self.call.expired(failure.error)
                });
            }
            if retry_count >= self.admin.retry_count_max {
                break;
            }
            if !pending.is_empty() {
                pending.sort_unstable();
                retry_count = retry_count.saturating_add(1);
                let backoff = self.admin.backoff.delay(retry_count);
                sleep_until(self.deadline.min(Instant::now() + backoff)).await;
                if Instant::now() >= self.deadline {
                    break;
                }
            }
        }
        results
    }

    /// Makes one attempt at each item; none if the deadline passes before anything is sent.
    async fn round(
        &self,
        pending: &[usize],
        is_retry: bool,
    ) -> Option<Vec<(usize, Result<(), Failure>)>> {
        let routes: Vec<&Route> = pending.iter().map(|index| &self.routes[*index]).collect();
        let nodes = timeout_at(self.deadline, self.admin.resolve(&routes, is_retry)).await.ok()?;
        let mut results = Vec::new();
        let mut batches = BTreeMap::<Option<i32>, (Option<Node>, Vec<usize>)>::new();
        for (&index, node) in pending.iter().zip(nodes) {
            match node {
                Ok(node) => {
                    let batch = batches.entry(node.as_ref().map(|node| node.id));
                    batch.or_insert((node, Vec::new())).1.push(index);
                }
                Err(error) => results.push((index, Err(Failure { error, is_sent: false }))),
            }
        }
        let attempts: Vec<_> =
            batches.values().map(|(node, indexes)| self.attempt(node.as_ref(), indexes)).collect();
        let responses = join_all(attempts).await;
        for ((_, indexes), response) in batches.into_values().zip(responses) {
            match response {
                Ok(items) => {
                    let rejected = |error| Failure { error, is_sent: true };
                    let items = items.into_iter().map(|item| item.map_err(rejected));
                    results.extend(indexes.into_iter().zip(items));
                }
                Err(failure) => {
                    results.extend(indexes.into_iter().map(|index| (index, Err(failure.clone()))));
                }
            }
        }
        Some(results)
    }

    async fn attempt(
        &self,
        node: Option<&Node>,
        indexes: &[usize],
    ) -> Result<Vec<Result<()>>, Failure> {
        let connected = timeout_at(self.deadline, self.connect(node)).await;
        let connected = connected.unwrap_or_else(|_| Err(self.call.timed_out()));
        let connection = connected.map_err(|error| Failure { error, is_sent: false })?;
        let left = self.deadline.saturating_duration_since(Instant::now());
        let timeout = left.min(self.admin.cluster.request_timeout());
        let timeout_ms = milliseconds(timeout).max(1);
        let attempt = Attempt { connection, node: node.cloned(), timeout_ms };
        let response = timeout_at(self.deadline, (self.send)(attempt, indexes.to_vec())).await;
        let response = response.unwrap_or_else(|_| Err(self.call.timed_out()));
        response.map_err(|error| Failure { error, is_sent: true })
    }

    async fn connect(&self, node: Option<&Node>) -> Result<Connection> {
        let Admin { cluster, slow_connections, .. } = self.admin;
        let purpose = if self.call.is_slow { slow_connections.clone() } else { Purpose::CONTROL };
        match node {
            Some(node) => cluster.connection_to(&node.address, purpose).await,
            None if self.call.is_slow => {
                let reachable = cluster.any_connection().await?;
                cluster.connection_to(reachable.address(), purpose).await
            }
            None => cluster.any_connection().await,
        }
    }
}

fn to_nodes(ids: &[i32]) -> BTreeMap<i32, Route> {
    ids.iter().map(|id| (*id, Route::Node(*id))).collect_map()
}

fn select<K: Clone>(keys: &[K], indexes: &[usize]) -> Vec<K> {
    indexes.iter().map(|index| keys[*index].clone()).collect()
}

/// Moves the values of a response to `values`, and returns the results of the requested keys.
fn keep_values<K: Ord, V>(
    keys: Vec<K>,
    mut response: Outcomes<K, V>,
    values: &Mutex<Outcomes<K, V>>,
) -> Vec<Result<()>> {
    let mut values = lock(values);
    let results = keys.into_iter().map(|key| {
        let value = response.remove(&key).ok_or_else(missing_item)??;
        values.insert(key, Ok(value));
        Ok(())
    });
    results.collect()
}

/// Adds the errors of the keys that have failed.
fn with_errors<K: Ord, V>(
    values: Mutex<Outcomes<K, V>>,
    keys: Vec<K>,
    results: Vec<Result<()>>,
) -> Outcomes<K, V> {
    let mut outcomes = values.into_inner().unwrap_or_else(PoisonError::into_inner);
    outcomes
        .extend(keys.into_iter().zip(results).filter_map(|(key, it)| Some((key, Err(it.err()?)))));
    outcomes
}

/// The error for an item that a response leaves out.
pub(super) fn missing_item() -> Error {
    Error::new(ErrorKind::Malformed, "The response has no result for a requested item.")
}
