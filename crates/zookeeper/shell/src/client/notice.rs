//! The state of a session, and the events and warnings that a client reports.
//!
//! Invariant: each change of the state is reported once, and a final state never changes.

use std::sync::Mutex;

use protocol::sync::lock;
use znode::wire::Zxid;

use super::connect_string::strip_chroot;

#[derive(Debug)]
pub(crate) enum Notice {
    Event(Event),
    /// The cause of a failed connection or login.
    Warning(String),
}

#[derive(Debug)]
pub(crate) struct Event {
    pub(crate) state: KeeperState,
    /// ZooKeeper's name of the event type; `None` for a change of the state.
    pub(crate) kind: &'static str,
    pub(crate) path: Option<String>,
    pub(crate) zxid: Zxid,
}

/// Events print the names of the variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeeperState {
    Disconnected,
    SyncConnected,
    ConnectedReadOnly,
    SaslAuthenticated,
    AuthFailed,
    Expired,
    Closed,
}

pub(super) struct Notifier {
    chroot: String,
    state: Mutex<KeeperState>,
    notify: Box<dyn Fn(Notice) + Send + Sync>,
}

impl KeeperState {
    pub(crate) const fn is_connected(self) -> bool {
        matches!(self, Self::SyncConnected | Self::ConnectedReadOnly | Self::SaslAuthenticated)
    }

    pub(crate) const fn is_final(self) -> bool {
        matches!(self, Self::AuthFailed | Self::Expired | Self::Closed)
    }
}

impl Notifier {
    pub(super) fn new(chroot: String, notify: Box<dyn Fn(Notice) + Send + Sync>) -> Self {
        Self { chroot, state: Mutex::new(KeeperState::Disconnected), notify }
    }

    pub(super) fn set_state(&self, state: KeeperState) {
        let mut current = lock(&self.state);
        if *current != state && !current.is_final() {
            *current = state;
            let event = Event { state, kind: "None", path: None, zxid: Zxid::NONE };
            (self.notify)(Notice::Event(event));
        }
    }

    pub(super) fn report_watch(&self, kind: &'static str, server_path: &str, zxid: Zxid) {
        let state = match self.state().is_connected() {
            true => KeeperState::SyncConnected,
            false => KeeperState::Disconnected,
        };
        let path = Some(strip_chroot(&self.chroot, server_path).to_owned());
        (self.notify)(Notice::Event(Event { state, kind, path, zxid }));
    }

    pub(super) fn warn(&self, warning: String) {
        (self.notify)(Notice::Warning(warning));
    }

    pub(super) fn state(&self) -> KeeperState {
        *lock(&self.state)
    }
}
