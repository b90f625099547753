//! Sends a request that any node can serve to one node after another, until an attempt succeeds.
//!
//! The node that responded last is tried first. The other known nodes follow, starting at a random
//! node. The bootstrap addresses come last, in case all nodes have moved (KIP-899).
//!
//! Invariants:
//! - If an attempt fails, the next attempt starts at once, unless authentication has failed. If a
//!   node is slow, the next attempt starts after a delay, while the earlier attempts continue.
//! - A node is preferred only for [`PREFERENCE`], because it may be cut off from the controller and
//!   keep serving stale metadata.

use std::time::Duration;

use net::transport::Address;
use net::{BoxFuture, next_result};
use protocol::sync::lock;
use tokio::time::{Instant, sleep};

use super::{Cluster, Connection, Purpose};
use crate::error::{Error, ErrorKind, Result};

/// The delay before connecting to another node (RFC 8305).
const CONNECT_DELAY: Duration = Duration::from_millis(250);
/// The delay before sending the same request to another node. It is well above a round trip,
/// because the slower node's connection is retired.
const REQUEST_DELAY: Duration = Duration::from_secs(2);
const PREFERENCE: Duration = Duration::from_secs(5);

/// The node that responded last.
pub(super) struct Preferred {
    address: Address,
    until: Instant,
}

/// Sends a request over a connection, and interprets the response.
pub(super) type Exchange<'a, T> = dyn Fn(Connection) -> BoxFuture<'a, Result<T>> + Sync + 'a;

impl Cluster {
    /// Returns a connection of [`Purpose::CONTROL`] to any reachable node.
    ///
    /// # Errors
    /// When no node is reachable, or TLS or authentication fails.
    pub async fn any_connection(&self) -> Result<Connection> {
        self.race(self.candidates(), CONNECT_DELAY, &|it| Box::pin(async { Ok(it) })).await
    }

    /// Runs an idempotent exchange on the first node that completes it.
    pub(super) async fn on_any_node<T>(&self, exchange: &Exchange<'_, T>) -> Result<T> {
        // This makes a reachable node the first candidate.
        self.any_connection().await?;
        self.race(self.candidates(), REQUEST_DELAY, exchange).await
    }

    /// As [`Self::on_any_node`], over new connections to the bootstrap addresses.
    pub(super) async fn on_bootstrap_node<T>(&self, exchange: &Exchange<'_, T>) -> Result<T> {
        self.0.control.clear();
        self.race(self.bootstrap_addresses(), REQUEST_DELAY, exchange).await
    }

    fn candidates(&self) -> Vec<Address> {
        let metadata = self.metadata();
        let mut known: Vec<_> = metadata.nodes().iter().map(|node| &node.address).collect();
        if let Some(first) = self.random().checked_rem(known.len() as u64) {
            known.rotate_left(first as usize);
        }
        if known.is_empty() || self.0.settings.rebootstraps {
            let unknown = |address: &&Address| !known.contains(address);
            let bootstrap: Vec<_> = self.0.settings.bootstrap.iter().filter(unknown).collect();
            known.extend(bootstrap);
        }
        if let Some(preferred) = lock(&self.0.preferred).as_ref().filter(|it| it.is_current()) {
            known.sort_by_key(|address| **address != preferred.address);
        }
        known.into_iter().cloned().collect()
    }

    /// Returns the first success, or the most significant error.
    async fn race<T>(
        &self,
        candidates: Vec<Address>,
        delay: Duration,
        exchange: &Exchange<'_, T>,
    ) -> Result<T> {
        let mut untried = candidates.iter();
        let mut running: Vec<BoxFuture<'_, Result<T>>> = Vec::new();
        let mut failure: Option<Error> = None;
        loop {
            if let Some(address) = untried.next() {
                running.push(Box::pin(async move {
                    let connection = self.connection_to(address, Purpose::CONTROL).await?;
                    exchange(connection).await.inspect(|_| self.prefer(address))
                }));
            }
            if running.is_empty() {
                return Err(failure.expect("there is at least one candidate"));
            }
            let error = tokio::select! {
                biased;
                result = next_result(&mut running) => match result {
                    Ok(value) => return Ok(value),
                    Err(error) => error,
                },
                () = sleep(delay), if untried.len() > 0 => continue,
            };
            // Other nodes have the same credentials, so a silent one is not worth waiting for.
            if error.kind() == ErrorKind::Authentication {
                return Err(error);
            }
            if failure.as_ref().is_none_or(|first| significance(&error) > significance(first)) {
                failure = Some(error);
            }
        }
    }

    pub(super) fn prefer(&self, address: &Address) {
        let mut preferred = lock(&self.0.preferred);
        if !preferred.as_ref().is_some_and(|it| it.is_current() && it.address == *address) {
            let until = Instant::now() + PREFERENCE;
            *preferred = Some(Preferred { address: address.clone(), until });
        }
    }
}

impl Preferred {
    fn is_current(&self) -> bool {
        Instant::now() < self.until
    }
}

/// A node that responded explains more than one that is unreachable.
fn significance(error: &Error) -> u8 {
    match error.kind() {
        ErrorKind::Network | ErrorKind::Timeout => 0,
        _ if error.is_fatal() => 1,
        _ => 2,
    }
}
