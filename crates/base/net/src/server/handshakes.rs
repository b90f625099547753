//! Limits on connections that have not finished their TLS handshake and SASL login.
//!
//! Invariants:
//! - A node has at most [`COUNT_MAX`] of them, each for at most [`TIMEOUT`].
//! - A new connection is never rejected for this limit. It evicts the oldest handshake of the
//!   address that has the most, so a flood from some addresses locks no other client out.
//! - Logins occupy at most [`BLOCKING_COUNT_MAX`] of the threads that also serve the disks.

use super::observer::CloseReason;
use crate::frame_budget::FrameBudget;
use crate::request_context::ConnectionId;
use crate::timers::Timers;
use protocol::sync::lock;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};

const COUNT_MAX: usize = 2048;
const BLOCKING_COUNT_MAX: usize = 4;
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// The unfinished handshakes of a node.
#[derive(Debug)]
pub(super) struct Handshakes {
    table: Mutex<Table>,
    /// Charged with their frames.
    pub(super) budget: FrameBudget,
    /// A permit for each SASL step that blocks.
    pub(super) blocking: Arc<Semaphore>,
}

#[derive(Debug, Default)]
struct Table {
    /// Connection ids grow, so the first of an address is its oldest.
    by_address: BTreeMap<IpAddr, BTreeMap<ConnectionId, oneshot::Sender<()>>>,
    /// Each address with its count; the last is the next to lose a handshake.
    by_count: BTreeSet<(usize, IpAddr)>,
    count: usize,
}

/// An unfinished handshake. Dropping it lifts the limits from its connection.
#[derive(Debug)]
pub(super) struct Handshake {
    handshakes: Arc<Handshakes>,
    address: IpAddr,
    id: ConnectionId,
}

impl Handshakes {
    pub(super) fn new() -> Arc<Self> {
        let budget = FrameBudget::before_authentication(COUNT_MAX);
        let blocking = Arc::new(Semaphore::new(BLOCKING_COUNT_MAX));
        Arc::new(Self { table: Mutex::default(), budget, blocking })
    }

    /// Counts a handshake. The future completes if it is evicted or times out.
    pub(super) fn begin(
        self: &Arc<Self>,
        address: IpAddr,
        id: ConnectionId,
        timers: &Timers,
    ) -> (Handshake, impl Future<Output = CloseReason> + use<>) {
        let address = address.to_canonical();
        let (evict, evicted) = oneshot::channel();
        let mut table = lock(&self.table);
        if table.count >= COUNT_MAX {
            table.evict();
        }
        table.update(address, |handshakes| handshakes.insert(id, evict));
        let timeout = timers.sleep(TIMEOUT);
        let aborted = async move {
            tokio::select! {
                biased;
                evicted = evicted => if evicted.is_ok() {
                    return CloseReason::TooManyHandshakes;
                },
                () = timeout => return CloseReason::HandshakeTimeout,
            }
            std::future::pending().await
        };
        (Handshake { handshakes: Arc::clone(self), address, id }, aborted)
    }
}

impl Table {
    fn evict(&mut self) {
        let Some(&(count_max, _)) = self.by_count.last() else {
            return;
        };
        // Among addresses with equal counts, the oldest handshake goes.
        let largest = self.by_count.iter().rev().take_while(|(count, _)| *count == count_max);
        let oldest = largest.min_by_key(|(_, address)| self.by_address[address].keys().next());
        if let Some(&(_, address)) = oldest
            && let Some((_, evict)) = self.update(address, BTreeMap::pop_first)
        {
            let _ = evict.send(());
        }
    }

    /// Changes the handshakes of an address, and keeps the counts.
    fn update<T>(
        &mut self,
        address: IpAddr,
        change: impl FnOnce(&mut BTreeMap<ConnectionId, oneshot::Sender<()>>) -> T,
    ) -> T {
        let mut handshakes = self.by_address.remove(&address).unwrap_or_default();
        self.by_count.remove(&(handshakes.len(), address));
        self.count -= handshakes.len();
        let changed = change(&mut handshakes);
        self.count += handshakes.len();
        if !handshakes.is_empty() {
            self.by_count.insert((handshakes.len(), address));
            self.by_address.insert(address, handshakes);
        }
        changed
    }
}

impl Drop for Handshake {
    fn drop(&mut self) {
        lock(&self.handshakes.table).update(self.address, |handshakes| handshakes.remove(&self.id));
    }
}
