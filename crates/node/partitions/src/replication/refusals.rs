//! Leaders that have refused a connection for a catch-up, for example at `max.connections`. Their
//! replicas catch up over the connection of the main fetcher instead.
//!
//! Invariant: a refusal expires, so a long catch-up tries a separate connection again.

use protocol::ids::BrokerId;
use protocol::sync::lock;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::Instant;

const EXPIRY: Duration = Duration::from_secs(60);

/// The time of each leader's last refusal.
#[derive(Debug, Default)]
pub(super) struct Refusals(Mutex<BTreeMap<BrokerId, Instant>>);

impl Refusals {
    pub(super) fn insert(&self, leader: BrokerId) {
        lock(&self.0).insert(leader, Instant::now());
    }

    pub(super) fn remove(&self, leader: BrokerId) {
        lock(&self.0).remove(&leader);
    }

    pub(super) fn contains(&self, leader: BrokerId) -> bool {
        lock(&self.0).get(&leader).is_some_and(|refused_at| refused_at.elapsed() < EXPIRY)
    }
}
