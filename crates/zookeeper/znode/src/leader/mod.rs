//! The leader of one epoch: it orders proposals, turns them into records, and expires sessions.
//!
//! Invariants:
//! - One batch is in flight. Each batch is prepared on a private clone of the committed state,
//!   after the previous batch was applied.
//! - A new leader grants every session its full timeout.

mod expiry;
mod queue;
mod reconfig;
mod validation;

use std::sync::Arc;

use protocol::mutant;
use protocol::time::Now;
use security::Secret;

use crate::acl::Caller;
use crate::path;
use crate::settings::Settings;
use crate::state::State;
use crate::wire::parts;
use crate::wire::{
    ErrorCode, Handshake, Jute, LogRecord, OpCode, Password, Proposal, ReconfigRequest, SessionId,
    SetAcl, Submission, Txn, TxnHeader,
};
use expiry::{Deadlines, is_expired};
use queue::{Queue, is_handshake};
pub use validation::Findings;
use validation::Validator;

/// A batch ends with the record that exceeds this size.
const BATCH_BYTES: usize = 256 << 10;
/// The size that each event of a session's end adds. Its record is small, but its work is not.
const EVENT_BYTES: usize = 32;
/// The part of a commit that counts toward session timeouts. During a longer stall, clients are
/// disconnected and cannot renew their sessions.
const COMMIT_MS_MAX: u64 = 1000;
/// After a full batch that took this long, heartbeats commit alone. Their leases would end while
/// another full batch crosses a slow link.
const SLOW_COMMIT_MS: u64 = 500;
/// A smaller batch is a light load, under which no write is delayed.
const GROUP_COUNT_MIN: usize = 8;
/// A larger batch saves little more per write.
const GROUP_COUNT_MAX: usize = 256;

#[derive(Debug)]
pub struct Leader {
    settings: Arc<Settings>,
    proposals: Queue,
    /// The time at which the batch in flight was prepared.
    prepared_ms: Option<u64>,
    was_batch_full: bool,
    /// The heartbeats since the last batch. They are first in the queue.
    heartbeat_count: usize,
    deadlines: Deadlines,
    /// The znodes that the last check has found expired.
    expired_paths: Vec<Arc<str>>,
    next_check_ms: u64,
    last_session: SessionId,
    password_secret: Option<Secret>,
    /// The `reconfig` that ended the last batch, and its new `server.N` lines or its error.
    reconfig: Option<(Arc<Proposal>, Result<String, ErrorCode>)>,
}

/// The records of one commit.
#[derive(Debug, Default)]
pub struct Batch {
    /// If the last record is very large, these end with its parts.
    pub records: Vec<Vec<u8>>,
    pub expired_sessions: Vec<SessionId>,
    pub findings: Findings,
    /// A permitted `reconfig` that follows the records; see [`Leader::finish_reconfig`].
    pub reconfig: Option<ReconfigRequest>,
}

impl Batch {
    /// The records for each batch of the log. There are several only for parts.
    pub fn appends(&self) -> impl Iterator<Item = &[Vec<u8>]> {
        self.records.chunk_by(|_, next| !parts::is_part(next))
    }
}

impl Leader {
    /// `state` must include all records of earlier epochs. New sessions are numbered from `random`.
    pub fn new(settings: Arc<Settings>, state: &State, random: u64, now: Now) -> Self {
        let mut deadlines = Deadlines::default();
        for (id, session) in state.sessions() {
            deadlines.start(*id, session.timeout_ms, now.monotonic_ms);
        }
        Self {
            next_check_ms: now.monotonic_ms.saturating_add(settings.container_check_interval_ms),
            settings,
            proposals: Queue::default(),
            prepared_ms: None,
            was_batch_full: false,
            heartbeat_count: 0,
            deadlines,
            expired_paths: Vec::new(),
            reconfig: None,
            password_secret: None,
            // Positive, so that it is never taken for the owner of a container or a TTL.
            last_session: SessionId((random >> 2) as i64),
        }
    }

    /// Sets the secret from which the passwords of new sessions are computed. Without a secret, new
    /// sessions get the derived password, which servers of earlier releases can check too.
    pub fn set_password_secret(&mut self, secret: Option<Secret>) {
        mutant!(session_passwords_follow_from_ids { return });
        self.password_secret = secret.filter(|_| !self.settings.derives_passwords);
    }

    pub fn submit(&mut self, submission: Submission, now: Now) {
        for session in submission.active_sessions {
            self.deadlines.touch(session, now.monotonic_ms);
        }
        for proposal in submission.proposals {
            self.heartbeat_count += usize::from(proposal.header.opcode == OpCode::PING);
            self.proposals.push(proposal);
        }
    }

    /// The next batch, which has no records if there is nothing to do. The caller must commit and
    /// apply it before the next call, or else drop this leader.
    pub fn next_batch(&mut self, mut state: State, now: Now) -> Batch {
        let commit_ms = self.prepared_ms.map_or(0, |at_ms| now.monotonic_ms.saturating_sub(at_ms));
        if commit_ms > COMMIT_MS_MAX {
            self.deadlines.postpone(commit_ms - COMMIT_MS_MAX, now.monotonic_ms);
        }
        self.check_containers(&state, now);
        let (mut batch, mut size, mut events) = (Batch::default(), 0, Vec::new());
        let count_max = match std::mem::take(&mut self.heartbeat_count) {
            count @ 1.. if self.was_batch_full && commit_ms > SLOW_COMMIT_MS => count,
            _ => usize::MAX,
        };
        while size < BATCH_BYTES
            && batch.records.len() < count_max
            && let Some((origin, txn)) = self.next_txn(&state, &mut batch, now)
        {
            let (connection, xid) = (origin.connection, origin.header.xid);
            let is_new = matches!(txn, Txn::CreateSession(_));
            let session = if is_new { self.unused_session(&state) } else { origin.session };
            let (zxid, opcode) = (state.zxid_of(&txn), txn.opcode());
            let header = TxnHeader { session, xid, zxid, time_ms: now.wall_ms, opcode };
            let executed = state.execute(connection, &header, &txn, &mut events);
            assert!(executed.is_ok(), "a validated transaction applies");
            if opcode == OpCode::CLOSE_SESSION {
                size += events.len() * EVENT_BYTES;
            }
            events.clear();
            match state.sessions().get(&session) {
                Some(it) => self.deadlines.start(session, it.timeout_ms, now.monotonic_ms),
                None => self.deadlines.remove(session),
            }
            let secret = self.password_secret.as_ref().filter(|_| is_new);
            let password = secret.map(|secret| Password::issued(secret, session));
            let digest = state.tree().digest();
            let record = LogRecord { connection, digest, header, txn, password };
            state.store_password(&record);
            for stored in parts::split(record.to_bytes()) {
                size += batch.records.push_mut(stored).len();
            }
        }
        self.was_batch_full = size >= BATCH_BYTES;
        let has_work = !batch.records.is_empty() || batch.reconfig.is_some();
        self.prepared_ms = has_work.then_some(now.monotonic_ms);
        batch
    }

    /// Takes the `server.N` lines after [`Batch::reconfig`], or its error. The next batch begins
    /// with the result.
    pub fn finish_reconfig(&mut self, lines: Result<String, ErrorCode>) {
        self.reconfig = self.reconfig.take().map(|(proposal, _)| (proposal, lines));
    }

    /// The number of queued proposals that is worth a short wait after a batch of `record_count`
    /// has committed. Its clients are about to write again, and would just miss the next batch.
    pub fn group_commit_count(&self, record_count: usize) -> usize {
        if record_count < GROUP_COUNT_MIN || self.was_batch_full {
            return 0;
        }
        (self.queued_count() + record_count).min(GROUP_COUNT_MAX)
    }

    pub const fn queued_count(&self) -> usize {
        self.proposals.count()
    }

    /// The monotonic time at which [`Self::next_batch`] has work without a submission.
    pub fn next_deadline_ms(&self) -> u64 {
        let first = self.deadlines.iter().next();
        first.map_or(u64::MAX, |(deadline_ms, _)| deadline_ms).min(self.next_check_ms)
    }

    /// The monotonic deadline of each session, the earliest first.
    pub fn session_deadlines(&self) -> impl Iterator<Item = (u64, SessionId)> {
        self.deadlines.iter()
    }

    /// The next transaction and its proposal, which is made up for an expiry.
    fn next_txn(
        &mut self,
        state: &State,
        batch: &mut Batch,
        now: Now,
    ) -> Option<(Arc<Proposal>, Txn)> {
        if let Some((proposal, lines)) = self.reconfig.take() {
            let txn = lines.map_or_else(Txn::Error, |lines| reconfig::transaction(state, &lines));
            return Some((proposal, txn));
        }
        if let Some(txn) = self.initial_acl(state) {
            return Some((Arc::default(), txn));
        }
        let first = self.deadlines.iter().next();
        if let Some((_, session)) = first.filter(|(at_ms, _)| *at_ms <= now.monotonic_ms) {
            batch.expired_sessions.push(session);
            return Some((
                Proposal { session, ..Proposal::default() }.into(),
                Txn::CloseSession(()),
            ));
        }
        // Before any proposal, so these znodes have not changed since the check.
        if let Some(path) = self.expired_paths.pop() {
            return Some((Arc::default(), Txn::DeleteContainer(path.to_string())));
        }
        loop {
            let proposal = self.proposals.pop()?;
            let next = if is_handshake(&proposal) {
                admit(proposal, state, &self.settings)
            } else if proposal.header.opcode == OpCode::RECONFIG && is_next(&proposal, state) {
                let caller = Caller { settings: &self.settings, identities: &proposal.identities };
                match reconfig::check(caller, state, &proposal.body) {
                    Err(error) => Some((proposal, Txn::Error(error))),
                    Ok(request) => {
                        self.reconfig = Some((proposal, Err(ErrorCode::UNIMPLEMENTED)));
                        batch.reconfig = Some(request);
                        return None;
                    }
                }
            } else {
                self.validate(&proposal, state, &mut batch.findings).map(|txn| (proposal, txn))
            };
            if next.is_some() {
                return next;
            }
        }
    }

    /// The next of the first three transactions of an ensemble that has an initial ACL.
    fn initial_acl(&self, state: &State) -> Option<Txn> {
        let acl = Some(&self.settings.authentication.initial_acl).filter(|acl| !acl.is_empty())?;
        let paths = ["/", "/zookeeper", path::QUOTA];
        let path = *paths.get(usize::try_from(state.zxid().0).ok()?)?;
        let version = state.tree().get(path).ok()?.stat().aversion.wrapping_add(1);
        Some(Txn::SetAcl(SetAcl { path: path.to_owned(), acl: acl.clone(), version }))
    }

    /// `None` for a duplicate, and for a connection that an earlier record has closed.
    fn validate(&self, proposal: &Proposal, state: &State, findings: &mut Findings) -> Option<Txn> {
        let Proposal { identities, header, body, .. } = proposal;
        if header.opcode == OpCode::PING {
            return Some(Txn::Sync(String::new()));
        }
        if !is_next(proposal, state) {
            return None;
        }
        let caller = Caller { settings: &self.settings, identities };
        let mut validator = Validator { caller, session: proposal.session, findings };
        Some(validator.request(state, header.opcode, body).unwrap_or_else(Txn::Error))
    }

    fn unused_session(&mut self, state: &State) -> SessionId {
        loop {
            self.last_session.0 += 1;
            if !state.sessions().contains_key(&self.last_session) {
                return self.last_session;
            }
        }
    }

    fn check_containers(&mut self, state: &State, now: Now) {
        if now.monotonic_ms < self.next_check_ms {
            return;
        }
        let (settings, tree) = (&self.settings, state.tree());
        let interval_ms = settings.container_check_interval_ms;
        self.next_check_ms = now.monotonic_ms.saturating_add(interval_ms);
        let count = settings.container_deletions_per_minute_max.saturating_mul(interval_ms);
        let is_due = |path: &&Arc<str>| {
            tree.get(path).is_ok_and(|znode| is_expired(znode, settings, now.wall_ms))
        };
        let expired = tree.expiring().filter(is_due).take(count.div_ceil(60_000) as usize);
        self.expired_paths = expired.cloned().collect();
    }
}

/// Whether a proposal is the next request of the connection that owns its session.
fn is_next(proposal: &Proposal, state: &State) -> bool {
    let session = state.sessions().get(&proposal.session);
    session.is_some_and(|it| {
        (it.connection, it.next_sequence) == (proposal.connection, proposal.sequence)
    })
}

/// The transaction of a handshake and its proposal; `None` for a duplicate. A client that is ahead
/// of the log, or has a wrong password, gets a record without effect, after which its server
/// rejects it.
fn admit(
    proposal: Arc<Proposal>,
    state: &State,
    settings: &Settings,
) -> Option<(Arc<Proposal>, Txn)> {
    let Handshake { timeout_ms, last_zxid_seen, password } =
        Jute::decode(&mut &proposal.body[..]).ok()?;
    let Proposal { connection, session, .. } = *proposal;
    mutant!(expired_sessions_are_replaced:
        session = state.sessions().get(&session).map_or(SessionId::NONE, |_| session));
    let password = password.unwrap_or_else(|| Password::derived(session));
    let is_wrong =
        state.sessions().get(&session).is_some_and(|it| !it.accepts(session, password, settings));
    if last_zxid_seen > state.zxid() || is_wrong {
        Some((Proposal { connection, ..Proposal::default() }.into(), Txn::Sync(String::new())))
    } else if session == SessionId::NONE {
        Some((proposal, Txn::CreateSession(timeout_ms)))
    } else {
        let is_new = state.sessions().get(&session).is_none_or(|it| it.connection != connection);
        is_new.then_some((proposal, Txn::ResumeSession(timeout_ms)))
    }
}
