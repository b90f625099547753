//! The records of a snapshot: a summary, each session, and each znode after its parent.
//!
//! Invariant: a snapshot is one version of the state, so it never has a part of a transaction.

use std::iter::once;
use std::sync::Arc;

use protocol::mutant;

use super::{Session, State, StateError};
use crate::tree::{Attributes, Tree};
use crate::wire::parts::{self, Joiner};
use crate::wire::{
    Acl, DecodeError, FORMAT_VERSION, Jute, NewZnode, SnapshotSession, SnapshotSummary,
    SnapshotZnode, decode_version,
};

/// The log after which a small tree gets a snapshot, however few records it has.
const LOG_BYTES_MAX: u64 = 256 << 20;
/// The same on a disk that is almost full.
const LOG_BYTES_MIN: u64 = 256 << 10;

/// The log since the last snapshot.
#[derive(Debug)]
pub struct SnapshotSchedule {
    /// Scales the limits, so that the servers take their snapshots at different times.
    percent: u64,
    record_count: u64,
    size_bytes: u64,
}

/// Rebuilds a state from the records of a snapshot as they are read.
#[derive(Debug)]
pub struct SnapshotLoader {
    summary: Option<SnapshotSummary>,
    state: State,
    previous_acl: Arc<Vec<Acl>>,
    joiner: Joiner,
}

impl State {
    /// Encodes each record on demand.
    pub fn snapshot_records(&self) -> impl Iterator<Item = Vec<u8>> + Send {
        let state = self;
        mutant!(snapshots_have_half_a_multi: state = {
            let torn = Box::leak(Box::new(self.clone()));
            let mut changed = self.tree.iter().filter(|it| it.stat().mzxid.0 == self.zxid.0.max(1));
            let _ = changed.nth(1).map(|second| torn.tree.remove(&second.path()));
            &*torn
        });
        let mut first = FORMAT_VERSION.to_bytes();
        state.summary().encode(&mut first);
        let sessions = state.sessions.iter().map(|(&id, session)| {
            let Session { timeout_ms, connection, next_sequence, password } = *session;
            SnapshotSession { id, timeout_ms, connection, next_sequence, password }.to_bytes()
        });
        let mut previous_acl = None;
        let znodes = state.tree.iter().map(move |znode| {
            let Attributes { stat, child_count, ref acl } = *znode.attributes();
            let acl =
                if previous_acl.replace(acl) == Some(acl) { Vec::new() } else { acl.to_vec() };
            let znode = NewZnode { path: znode.path(), data: znode.data().map(Vec::from), acl };
            SnapshotZnode { znode, stat, child_count }.to_bytes()
        });
        once(first).chain(sessions).chain(znodes.flat_map(parts::split))
    }

    fn summary(&self) -> SnapshotSummary {
        SnapshotSummary {
            zxid: self.zxid,
            digest: self.tree.digest(),
            session_count: self.sessions.len() as i64,
            znode_count: self.tree.znode_count() as i64,
            members: self.members().map(str::to_owned),
            has_issued_passwords: self.has_issued_passwords.then_some(true),
        }
    }
}

impl SnapshotSchedule {
    /// As in ZooKeeper, the next snapshot is due at a random point from half the limits on.
    pub const fn new(random: u64) -> Self {
        Self { percent: 100 - random % 51, record_count: 0, size_bytes: 0 }
    }

    pub const fn note(&mut self, record: &[u8]) {
        self.record_count += 1;
        self.size_bytes += record.len() as u64;
    }

    /// Whether a snapshot is due. It also waits for a log of half the tree's size, so that the
    /// cost of snapshots grows with the writes and not with the tree.
    pub fn is_due(&self, state: &State, snap_count: u64, free_bytes: u64) -> bool {
        // Only a snapshot lets the log be deleted, so it must come before the disk is full.
        let bytes_max = (free_bytes / 8).clamp(LOG_BYTES_MIN, LOG_BYTES_MAX);
        let record_count = self.record_count * 100 / self.percent;
        let size_bytes = self.size_bytes * 100 / self.percent;
        (record_count >= snap_count || size_bytes >= bytes_max)
            && size_bytes >= state.tree.size_bytes().unsigned_abs() / 2
    }
}

impl Default for SnapshotLoader {
    fn default() -> Self {
        let state = State { tree: Tree::default(), ..State::default() };
        Self { summary: None, state, previous_acl: Arc::default(), joiner: Joiner::default() }
    }
}

impl SnapshotLoader {
    /// Takes the next record.
    ///
    /// # Errors
    /// When it is malformed or has an unknown version.
    pub fn load(&mut self, mut record: &[u8]) -> Result<(), StateError> {
        let loaded = self.decode(&mut record);
        loaded.map_err(|source| StateError::Malformed { zxid: self.state.zxid, source })
    }

    /// # Errors
    /// When the records do not match the summary.
    pub fn finish(self) -> Result<State, StateError> {
        let invalid = StateError::Snapshot { zxid: self.state.zxid };
        let Some(summary) = self.summary else { return Err(invalid) };
        self.state.verify_digest(summary.digest)?;
        if summary == self.state.summary() { Ok(self.state) } else { Err(invalid) }
    }

    fn decode(&mut self, input: &mut &[u8]) -> Result<(), DecodeError> {
        let Some(summary) = &self.summary else {
            decode_version(input)?;
            let summary = self.summary.insert(Jute::decode(input)?);
            self.state.zxid = summary.zxid;
            self.state.members = summary.members.as_deref().map(Arc::from);
            self.state.has_issued_passwords = summary.has_issued_passwords.is_some();
            return Ok(());
        };
        if (self.state.sessions.len() as i64) < summary.session_count {
            let SnapshotSession { id, timeout_ms, connection, next_sequence, password } =
                Jute::decode(input)?;
            let session = Session { timeout_ms, connection, next_sequence, password };
            self.state.sessions.insert(id, session);
            return Ok(());
        }
        let Some(record) = self.joiner.push(input)? else { return Ok(()) };
        let SnapshotZnode { znode, stat, child_count } = Jute::decode(&mut &*record)?;
        if !znode.acl.is_empty() {
            self.previous_acl = znode.acl.into();
        }
        // A znode with any other path is reported as missing.
        if znode.path.starts_with('/') {
            let attributes = Attributes { stat, child_count, acl: Arc::clone(&self.previous_acl) };
            self.state.tree.put(&znode.path, znode.data.as_deref(), attributes);
        }
        Ok(())
    }
}
