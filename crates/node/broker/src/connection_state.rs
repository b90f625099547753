//! The state that a broker keeps for one connection, and drops with it.

use std::sync::{Mutex, MutexGuard};

use net::request_context::ConnectionContext;
use protocol::sync::lock;
use tokio::time::Instant;

use coordination::shares::SessionGuard;

#[derive(Default)]
pub(crate) struct ConnectionState {
    /// When the client was last told that another broker leads now, though this one knew of none.
    pub(crate) sent_away_at: Option<Instant>,
    /// The share sessions that were opened over the connection.
    pub(crate) share_sessions: Vec<SessionGuard>,
}

impl ConnectionState {
    pub(crate) fn of(connection: &ConnectionContext) -> MutexGuard<'_, Self> {
        lock(connection.slot.state::<Mutex<Self>>())
    }
}
