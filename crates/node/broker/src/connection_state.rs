//! Holds the state that a broker keeps for one connection. The state is dropped when the connection
//! closes.

use std::sync::{Mutex, MutexGuard};

use net::request_context::ConnectionContext;
use protocol::sync::lock;
use tokio::time::Instant;

use context::authorization::Grants;
use coordination::shares::SessionGuard;

#[derive(Default)]
pub(crate) struct ConnectionState {
    pub(crate) grants: Grants,
    /// The last time at which this broker, being cut off from the cluster, told the client to look
    /// for another leader.
    pub(crate) redirected_at: Option<Instant>,
    /// The share sessions that the client has opened on this connection. The sessions end when the
    /// connection closes.
    pub(crate) share_sessions: Vec<SessionGuard>,
}

impl ConnectionState {
    pub(crate) fn of(connection: &ConnectionContext) -> MutexGuard<'_, Self> {
        lock(connection.slot.state::<Mutex<Self>>())
    }
}
