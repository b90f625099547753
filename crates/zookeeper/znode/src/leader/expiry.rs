//! The leader's soft state for expiry: the deadlines of sessions, and the check of containers and
//! znodes with a TTL.

use std::collections::{BTreeMap, BTreeSet};

use crate::settings::Settings;
use crate::tree::{Lifetime, Znode};
use crate::wire::SessionId;

#[derive(Debug, Default)]
pub(super) struct Deadlines {
    /// Each session's timeout and deadline.
    sessions: BTreeMap<SessionId, (u64, u64)>,
    by_time: BTreeSet<(u64, SessionId)>,
}

impl Deadlines {
    /// Grants a full timeout from now.
    pub(super) fn start(&mut self, session: SessionId, timeout_ms: i32, now_ms: u64) {
        self.remove(session);
        let timeout_ms = u64::from(timeout_ms.unsigned_abs());
        self.sessions.insert(session, (timeout_ms, now_ms + timeout_ms));
        self.by_time.insert((now_ms + timeout_ms, session));
    }

    pub(super) fn touch(&mut self, session: SessionId, now_ms: u64) {
        if let Some((timeout_ms, deadline_ms)) = self.sessions.get_mut(&session) {
            self.by_time.remove(&(*deadline_ms, session));
            *deadline_ms = now_ms + *timeout_ms;
            self.by_time.insert((*deadline_ms, session));
        }
    }

    /// Delays every deadline, to at most a full timeout from now.
    pub(super) fn postpone(&mut self, delay_ms: u64, now_ms: u64) {
        self.by_time.clear();
        for (session, (timeout_ms, deadline_ms)) in &mut self.sessions {
            *deadline_ms = (*deadline_ms + delay_ms).min(now_ms + *timeout_ms);
            self.by_time.insert((*deadline_ms, *session));
        }
    }

    pub(super) fn remove(&mut self, session: SessionId) {
        if let Some((_, deadline_ms)) = self.sessions.remove(&session) {
            self.by_time.remove(&(deadline_ms, session));
        }
    }

    /// The deadlines and their sessions, the earliest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, SessionId)> {
        self.by_time.iter().copied()
    }
}

/// Whether a container or a znode with a TTL is to be deleted.
pub(super) fn is_expired(znode: &Znode, settings: &Settings, wall_ms: i64) -> bool {
    let stat = znode.stat();
    let is_older = |age_ms| wall_ms.saturating_sub(stat.mtime) > age_ms;
    match znode.lifetime() {
        _ if stat.child_count > 0 => false,
        Lifetime::Container => {
            stat.cversion != 0 || settings.container_unused_ms_max.is_some_and(is_older)
        }
        Lifetime::Ttl(ttl_ms) => is_older(ttl_ms),
        Lifetime::Persistent | Lifetime::Ephemeral(_) => false,
    }
}
