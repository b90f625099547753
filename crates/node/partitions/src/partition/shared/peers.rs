//! Gives the state machine of each partition its view of the brokers: their registrations, the pace
//! of the followers, and whether this broker is stopping.
//!
//! Invariant: the paces are locked only after a request has waited long for a follower, so healthy
//! partitions do not contend for the lock.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use protocol::ids::BrokerId;
use protocol::sync::lock;
use replica::{BrokerState, Brokers, LongWait, Pace, Paces};

use crate::replica_metadata::BrokersOf;

/// The facts about the brokers that are not in the metadata.
#[derive(Debug, Default)]
pub(crate) struct Peers {
    paces: Mutex<Paces>,
    is_local_stopping: AtomicBool,
}

/// The view of the brokers for one call to a state machine.
pub(crate) struct PeersView<'a> {
    registered: BrokersOf<'a>,
    peers: &'a Peers,
}

impl Peers {
    pub(crate) fn record(&self, wait: LongWait, now_ms: u64) {
        lock(&self.paces).record(wait, now_ms);
    }

    /// Tells all partitions, including future partitions, that this broker is about to stop.
    pub(crate) fn note_local_stop(&self) {
        // Each partition reads the flag under its state lock, which orders the accesses.
        self.is_local_stopping.store(true, Ordering::Relaxed);
    }

    pub(crate) const fn view<'a>(&'a self, registered: BrokersOf<'a>) -> PeersView<'a> {
        PeersView { registered, peers: self }
    }
}

impl Brokers for PeersView<'_> {
    fn state_of(&self, broker: BrokerId) -> Option<BrokerState> {
        self.registered.state_of(broker)
    }

    fn pace_of(&self, follower: BrokerId, now_ms: u64, lag_max_ms: u64) -> Pace {
        lock(&self.peers.paces).of(follower, now_ms, lag_max_ms)
    }

    fn is_local_stopping(&self) -> bool {
        self.peers.is_local_stopping.load(Ordering::Relaxed)
    }
}
