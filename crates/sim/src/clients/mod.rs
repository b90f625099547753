//! The workload: clients that speak the protocol, and report their observations to the checker. One
//! file for each kind. They are the same for one node and for a cluster.
//!
//! A client lives as long as the node: state for the next life (such as the unacknowledged batches
//! of an idempotent producer) is kept outside of it.

pub(crate) mod admin;
pub(crate) mod auditor;
pub(crate) mod batch;
pub(crate) mod committed_reader;
pub(crate) mod connection;
pub(crate) mod consumer;
pub(crate) mod consumer_member;
pub(crate) mod copier;
pub(crate) mod idempotent_producer;
pub(crate) mod library;
pub(crate) mod member;
pub(crate) mod producer;
pub(crate) mod reading;
pub(crate) mod routes;
mod transaction_auditor;
pub(crate) mod transactional_producer;

use crate::checker::SharedChecker;
use crate::random;
use context::random::Random;
use net::timers::Timers;
use net::transport::memory::MemoryNetwork;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Address of the node, if there is only one.
pub(crate) const NODE: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
/// Address of all clients.
pub(crate) const CLIENTS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 200));
pub(crate) const PORT: u16 = 9092;
const COPIER_COUNT: u32 = library::copier::NUMBER + 1;

/// The parts that a client works with in one life of the node.
#[derive(Debug, Clone)]
pub(crate) struct ClientParts {
    pub(crate) seed: u64,
    /// Counts the lives of the node.
    pub(crate) life: u32,
    pub(crate) network: MemoryNetwork,
    /// One that does everything, or those of a cluster.
    pub(crate) brokers: Arc<BTreeMap<i32, IpAddr>>,
    pub(crate) timers: Timers,
    pub(crate) checker: SharedChecker,
    /// Whether all faults have ended, so that no request may fail.
    pub(crate) healed: Arc<AtomicBool>,
    /// The constant round trip of the latency profile; none in the other profiles.
    pub(crate) round_trip_ms: Option<u64>,
    pub(crate) wall_base_ms: i64,
    pub(crate) began: tokio::time::Instant,
}

impl ClientParts {
    /// The random numbers of a client in this life.
    pub(crate) fn random(&self, name: &str) -> Random {
        random::stream(self.seed, &format!("{name} in life {}", self.life))
    }

    pub(crate) async fn sleep_ms(&self, ms: u64) {
        self.timers.sleep(Duration::from_millis(ms)).await;
    }

    /// Waits between two rounds of a client that writes or reads. A record costs a cluster several
    /// times as much as one node, so that there is less to do there.
    pub(crate) async fn pause(&self, random: &Random, from_ms: u64, to_ms: u64) {
        let factor = self.brokers.len() as u64;
        self.sleep_ms(random::between(random, from_ms, to_ms) * factor).await;
    }

    /// The broker that does everything; none if there are several.
    pub(crate) fn only_broker(&self) -> Option<i32> {
        let first = self.brokers.keys().next().copied();
        first.filter(|_| self.brokers.len() == 1)
    }

    /// Whether the run has one node without flush keys, which commits only synced records.
    pub(crate) fn syncs_sole_copy(&self) -> bool {
        self.only_broker().is_some() && crate::world::has_default_flushing(self.seed)
    }

    /// The number of clients with transactions. One node that flushes by time has some only where
    /// the coordinators' logs are flushed with each append: elsewhere a power loss may take back
    /// one half of a transaction.
    pub(crate) fn copier_count(&self) -> u32 {
        let is_durable = random::happens(&random::stream(self.seed, "coordinators"), 70);
        let is_safe = is_durable || self.syncs_sole_copy() || self.only_broker().is_none();
        if is_safe { COPIER_COUNT } else { 0 }
    }

    /// `transaction.timeout.ms`, with room for the round trips of a transaction.
    pub(crate) fn transaction_timeout_ms(&self) -> u64 {
        5_000 + 60 * self.round_trip_ms.unwrap_or(0)
    }

    pub(crate) fn is_healed(&self) -> bool {
        self.healed.load(Ordering::Relaxed)
    }

    /// The client's own clock.
    pub(crate) fn wall_ms(&self) -> i64 {
        self.wall_base_ms + self.began.elapsed().as_millis() as i64
    }

    /// Milliseconds since the start of the run.
    pub(crate) fn run_ms(&self) -> i64 {
        self.wall_ms() - crate::world::WALL_ORIGIN_MS
    }

    /// Adds an event that no client has brought about.
    pub(crate) fn record(&self, subject: &str, event: &str) {
        self.tell_time();
        self.checker.lock().record(subject, event);
    }

    /// Passes the time to the checker's history.
    pub(crate) fn tell_time(&self) {
        self.checker.lock().history.set_now(self.run_ms());
    }
}
