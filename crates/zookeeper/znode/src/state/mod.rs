//! The replicated state: the tree and the sessions. A clone takes constant time.
//!
//! Invariants:
//! - The state depends only on the records that were applied, not on settings or clocks.
//! - A record with a gap in its zxid or with a different digest is an error.

mod changes;
mod snapshot;

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use thiserror::Error;

use crate::response::{Body, Response};
use crate::settings::Settings;
use crate::tree::Tree;
use crate::wire::{
    ConnectionId, DecodeError, ErrorCode, LogRecord, Password, SessionId, Txn, TxnHeader, Zxid,
};
use changes::Changes;
pub(crate) use changes::Event;
pub use snapshot::{SnapshotLoader, SnapshotSchedule};

/// Exceeds the pending proposals of a connection. They stay invalid after the session has moved,
/// even if a duplicate handshake moves it back.
const SEQUENCE_GAP: i64 = 1 << 16;

#[derive(Debug, Clone)]
pub struct State {
    tree: Tree,
    sessions: OrdMap<SessionId, Session>,
    zxid: Zxid,
    members: Option<Arc<str>>,
    has_issued_passwords: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Session {
    pub timeout_ms: i32,
    /// The only connection whose proposals the leader accepts.
    pub connection: ConnectionId,
    /// Increases with each record of the session. The leader drops a proposal with any other
    /// sequence, so a server can submit its proposals again after a failover.
    pub next_sequence: i64,
    /// The password that the leader has issued with the session. It never changes.
    password: Option<Password>,
}

/// A log or a snapshot that is corrupt. The state must not be used after this error.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StateError {
    #[error("decode the record after zxid {zxid}: {source}")]
    Malformed { zxid: Zxid, source: DecodeError },
    #[error("apply zxid {found}: expected zxid {expected}")]
    Gap { found: Zxid, expected: Zxid },
    #[error("apply zxid {zxid}: it contradicts the tree (error {})", error.0)]
    Contradiction { zxid: Zxid, error: ErrorCode },
    #[error("verify zxid {zxid}: the tree has the digest {found} instead of {expected}")]
    Digest { zxid: Zxid, found: i64, expected: i64 },
    #[error("load the snapshot of zxid {zxid}: records are missing or invalid")]
    Snapshot { zxid: Zxid },
}

impl Session {
    /// The password that the client of the session `id` gets with each handshake.
    pub(crate) fn password(&self, id: SessionId, settings: &Settings) -> Password {
        let issued = self.password.filter(|_| !settings.derives_passwords);
        issued.unwrap_or_else(|| Password::derived(id))
    }

    /// Whether a client with this password may resume the session `id`.
    pub(crate) fn accepts(&self, id: SessionId, password: Password, settings: &Settings) -> bool {
        self.password == Some(password) || self.password(id, settings) == password
    }
}

impl Default for State {
    fn default() -> Self {
        Self::imported(Tree::initial(), BTreeMap::new(), Zxid(0))
    }
}

impl State {
    /// The state of Apache ZooKeeper, whose sessions have no connection yet.
    pub(crate) fn imported(tree: Tree, timeouts_ms: BTreeMap<SessionId, i32>, zxid: Zxid) -> Self {
        let sessions = timeouts_ms.into_iter().map(|(id, timeout_ms)| {
            let connection = ConnectionId::NONE;
            (id, Session { timeout_ms, connection, next_sequence: 1, password: None })
        });
        let sessions = sessions.collect();
        Self { tree, sessions, zxid, members: None, has_issued_passwords: false }
    }

    /// Applies and verifies a committed record.
    pub(crate) fn apply(
        &mut self,
        record: &LogRecord,
        events: &mut Vec<Event>,
    ) -> Result<Response, StateError> {
        let (zxid, expected) = (record.header.zxid, self.zxid_of(&record.txn));
        if zxid != expected {
            return Err(StateError::Gap { found: zxid, expected });
        }
        let executed = self.execute(record.connection, &record.header, &record.txn, events);
        let response = executed.map_err(|error| StateError::Contradiction { zxid, error })?;
        self.verify_digest(record.digest)?;
        self.store_password(record);
        Ok(response)
    }

    /// Makes the changes of a transaction. The outer error means that it was not validated
    /// against this state.
    pub(crate) fn execute(
        &mut self,
        connection: ConnectionId,
        header: &TxnHeader,
        txn: &Txn,
        events: &mut Vec<Event>,
    ) -> Result<Response, ErrorCode> {
        self.zxid = header.zxid;
        if let Some(session) = self.sessions.get_mut(&header.session) {
            session.next_sequence += 1;
            if let Txn::ResumeSession(timeout_ms) = *txn {
                (session.connection, session.timeout_ms) = (connection, timeout_ms);
                session.next_sequence += SEQUENCE_GAP;
            }
        }
        if let Txn::Reconfig(txn) = txn {
            self.members = txn.data.as_deref().map(|data| String::from_utf8_lossy(data).into());
        }
        let mut changes = Changes { tree: &mut self.tree, header, events };
        match *txn {
            Txn::CreateSession(timeout_ms) => {
                let session = Session { timeout_ms, connection, next_sequence: 1, password: None };
                self.sessions.insert(header.session, session);
            }
            Txn::ResumeSession(_) => {}
            Txn::CloseSession(()) => {
                self.sessions.remove(&header.session);
                changes.delete_ephemerals()?;
            }
            _ => return changes.apply(txn),
        }
        Ok(Ok(Body::Empty))
    }

    /// Stores the password of the session that `record` has just created, if it has one.
    pub(crate) fn store_password(&mut self, record: &LogRecord) {
        if record.password.is_some()
            && let Some(session) = self.sessions.get_mut(&record.header.session)
        {
            (session.password, self.has_issued_passwords) = (record.password, true);
        }
    }

    /// Whether a leader has ever issued a session's password. All voters then knew such passwords.
    pub const fn has_issued_passwords(&self) -> bool {
        self.has_issued_passwords
    }

    pub const fn tree(&self) -> &Tree {
        &self.tree
    }

    pub const fn sessions(&self) -> &OrdMap<SessionId, Session> {
        &self.sessions
    }

    /// The result of the last `reconfig`, which from then on decides who votes. It is kept apart
    /// from `/zookeeper/config`, which an import or `setData` may also have written.
    pub fn members(&self) -> Option<&str> {
        self.members.as_deref()
    }

    /// The zxid of the last transaction.
    pub const fn zxid(&self) -> Zxid {
        self.zxid
    }

    /// The zxid that `txn` has as the next record.
    pub(crate) fn zxid_of(&self, txn: &Txn) -> Zxid {
        Zxid(self.zxid.0 + i64::from(txn.takes_zxid()))
    }

    const fn verify_digest(&self, expected: i64) -> Result<(), StateError> {
        match self.tree.digest() {
            found if found == expected => Ok(()),
            found => Err(StateError::Digest { zxid: self.zxid, found, expected }),
        }
    }
}
