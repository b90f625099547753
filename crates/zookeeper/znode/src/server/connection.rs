//! One client's connection: its handshake, and its requests in order.
//!
//! Writes are proposed as they arrive. A read waits for the writes before it, and runs before the
//! next record is applied, so it sees none of the connection's later writes.

use std::collections::{BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;

use protocol::time::Now;
use security::Secret;
use thiserror::Error;

use super::authenticator::{Authenticator, is_for_other_ensemble};
use super::lease::Lease;
use super::reads::Reader;
use super::statistics::Statistics;
use super::watches::Watches;
use crate::acl::Caller;
use crate::digest_md5::DigestError;
use crate::kerberos;
use crate::response::{Body, Reply, Response};
use crate::settings::{Authentication, Settings};
use crate::state::State;
use crate::wire::{
    ConnectRequest, ConnectResponse, ConnectionId, DecodeError, ErrorCode, Handshake, Id, Jute,
    OpCode, Password, Proposal, ReplyHeader, Request, RequestHeader, SessionId, Zxid,
};

/// The unanswered requests and unsent replies at which a connection is no longer read.
const BACKLOG_COUNT_MAX: usize = 1000;
const BACKLOG_BYTES_MAX: usize = 2 << 20;

/// The parts of a server that its connections use.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) settings: Arc<Settings>,
    pub(super) state: State,
    pub(super) watches: Watches,
    pub(super) statistics: Statistics,
    /// The proposals for the next submission.
    pub(super) proposals: Vec<Arc<Proposal>>,
    /// The sessions with a packet since the last submission.
    pub(super) active_sessions: BTreeSet<SessionId>,
}

#[derive(Debug)]
pub struct Connection {
    pub id: ConnectionId,
    pub peer: SocketAddr,
    pub opened_at: Now,
    /// None until the handshake is complete.
    pub session: SessionId,
    /// The negotiated session timeout; 0 before the first packet.
    pub timeout_ms: i32,
    pub statistics: Statistics,
    pub(super) authenticator: Authenticator,
    pub(super) lease: Lease,
    pub(super) replies: VecDeque<Reply>,
    /// Whether the queued replies include the response to a successful `reconfig`.
    pub has_reconfig_reply: bool,
    /// The xid and the token of the SASL request that the caller is verifying.
    kerberos_request: Option<(i32, Secret<Vec<u8>>)>,
    phase: Phase,
    pending: VecDeque<Pending>,
    pending_bytes: usize,
    next_sequence: i64,
}

#[derive(Debug)]
enum Phase {
    New,
    /// The handshake is on its way through the log.
    Connecting(ConnectRequest),
    Established,
    /// Only the queued replies are still sent.
    Closed(CloseReason),
}

#[derive(Debug)]
struct Pending {
    /// A read has this form too, but is never submitted.
    request: Arc<Proposal>,
    is_proposed: bool,
    received_ms: u64,
}

/// The reason why the server closes a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum CloseReason {
    #[error("the client has closed its session")]
    SessionClosed,
    #[error("the session has expired")]
    SessionExpired,
    #[error("the session has moved to another connection")]
    SessionMoved,
    #[error("the session's password is wrong")]
    WrongPassword,
    #[error("authentication has failed")]
    AuthFailed,
    #[error("SASL authentication has failed: {0}")]
    SaslFailed(DigestError),
    #[error("Kerberos authentication has failed")]
    KerberosFailed,
    #[error("the client has not authenticated with a required scheme")]
    AuthRequired,
    #[error("the client expects an ensemble whose name is not in ensembleAuthName")]
    OtherEnsemble,
    #[error("malformed packet: {0}")]
    Malformed(#[from] DecodeError),
    #[error(
        "the client has seen zxid {seen}, but the last zxid is {last}; if the data was deleted or \
         restored from a backup, restart the client"
    )]
    ClientAhead { seen: Zxid, last: Zxid },
    #[error("a snapshot has replaced this server's state")]
    StateReplaced,
    #[error("this server has lost contact with the leader")]
    NoLeader,
    #[error("the session is about to expire")]
    SessionExpiring,
}

impl Connection {
    pub(super) fn new(id: ConnectionId, peer: SocketAddr, now: Now) -> Self {
        Self {
            id,
            peer,
            opened_at: now,
            session: SessionId::NONE,
            timeout_ms: 0,
            statistics: Statistics::default(),
            authenticator: Authenticator::new(peer.ip()),
            lease: Lease::default(),
            replies: VecDeque::new(),
            has_reconfig_reply: false,
            kerberos_request: None,
            phase: Phase::New,
            pending: VecDeque::new(),
            pending_bytes: 0,
            next_sequence: 0,
        }
    }

    pub(super) fn receive(
        &mut self,
        shared: &mut Shared,
        mut packet: &[u8],
        now: Now,
    ) -> Result<(), CloseReason> {
        self.statistics.received_count += 1;
        shared.statistics.received_count += 1;
        if let Phase::New = self.phase {
            return self.begin_handshake(shared, Jute::decode(&mut packet)?, now);
        }
        let header = RequestHeader::decode(&mut packet)?;
        if matches!(header.opcode, OpCode::AUTH | OpCode::SASL)
            || !self.authenticator.is_admitted(&shared.settings.authentication)
        {
            return self.authenticate(&shared.settings, header, packet);
        }
        shared.active_sessions.insert(self.session);
        self.lease.note_packet(now.monotonic_ms);
        let is_proposed = header.opcode.is_proposed();
        if !is_proposed && self.pending.is_empty() {
            self.note_response(shared, header, now.monotonic_ms, now);
            return self.read(shared, header, packet, &Arc::clone(self.authenticator.identities()));
        }
        let request = self.proposal(header, packet.to_vec());
        self.queue(shared, request, is_proposed, now);
        Ok(())
    }

    /// Responds to the oldest proposal, whose record for `session` was just applied.
    pub(super) fn complete(
        &mut self,
        shared: &mut Shared,
        session: SessionId,
        response: Response,
        now: Now,
    ) -> Result<(), CloseReason> {
        let Some(Pending { request, received_ms, .. }) = self.dequeue(true) else { return Ok(()) };
        self.note_response(shared, request.header, received_ms, now);
        self.lease.renew(received_ms);
        if let Phase::Connecting(request) = &self.phase {
            return self.end_handshake(shared, &request.clone(), session);
        }
        let is_closed = request.header.opcode == OpCode::CLOSE_SESSION && response.is_ok();
        self.has_reconfig_reply |= request.header.opcode == OpCode::RECONFIG && response.is_ok();
        self.replies.push_back(Reply::response(request.header.xid, shared.state.zxid(), response));
        if is_closed {
            return Err(CloseReason::SessionClosed);
        }
        while let Some(Pending { request, received_ms, .. }) = self.dequeue(false) {
            self.note_response(shared, request.header, received_ms, now);
            self.read(shared, request.header, &request.body, &request.identities)?;
        }
        Ok(())
    }

    pub(super) fn complete_kerberos_step(
        &mut self,
        authentication: &Authentication,
        step: Option<kerberos::Step>,
    ) -> Result<(), CloseReason> {
        let Some((xid, _)) = self.kerberos_request.take() else { return Ok(()) };
        let token = step.map(|step| self.authenticator.accept_kerberos_step(authentication, step));
        self.respond_to_sasl(authentication, xid, token.ok_or(CloseReason::KerberosFailed))
    }

    pub(super) fn close(&mut self, shared: &mut Shared, reason: CloseReason) {
        self.phase = Phase::Closed(self.close_reason().unwrap_or(reason));
        self.pending.clear();
        self.kerberos_request = None;
        shared.watches.remove_connection(self.id);
    }

    /// Whether the connection is open, and its handshake has begun.
    pub(super) const fn has_lease(&self) -> bool {
        matches!(self.phase, Phase::Connecting(_) | Phase::Established)
    }

    pub(super) const fn is_connecting(&self) -> bool {
        matches!(self.phase, Phase::Connecting(_))
    }

    /// Whether the server may pass the next packet to this connection.
    pub fn can_receive(&self) -> bool {
        matches!(self.phase, Phase::New | Phase::Established)
            && self.kerberos_request.is_none()
            && self.pending.len() + self.replies.len() < BACKLOG_COUNT_MAX
            && self.pending_bytes < BACKLOG_BYTES_MAX
    }

    /// The token that waits for [`super::Server::complete_kerberos_step`].
    pub fn kerberos_token(&self) -> Option<&[u8]> {
        self.kerberos_request.as_ref().map(|(_, token)| token.reveal().as_slice())
    }

    /// Set when the socket is to be closed after the queued replies.
    pub const fn close_reason(&self) -> Option<CloseReason> {
        if let Phase::Closed(reason) = self.phase { Some(reason) } else { None }
    }

    /// The number of requests without a response.
    pub fn pending_count(&self) -> usize {
        self.pending.len()
    }

    pub(super) fn pending_proposals(&self) -> impl Iterator<Item = &Arc<Proposal>> {
        self.pending.iter().filter(|it| it.is_proposed).map(|it| &it.request)
    }

    fn begin_handshake(
        &mut self,
        shared: &mut Shared,
        request: ConnectRequest,
        now: Now,
    ) -> Result<(), CloseReason> {
        let ConnectRequest { session, last_zxid_seen, .. } = request;
        self.check_password(shared, &request)?;
        if shared.state.sessions().contains_key(&session) && last_zxid_seen <= shared.state.zxid() {
            shared.active_sessions.insert(session);
        }
        let is_new = session == SessionId::NONE;
        let opcode = if is_new { OpCode::CREATE_SESSION } else { OpCode::RESUME_SESSION };
        let password = Password::from_bytes(request.password.reveal());
        let Settings { session_timeout_ms_min, session_timeout_ms_max, .. } = *shared.settings;
        self.timeout_ms =
            request.timeout_ms.max(session_timeout_ms_min).min(session_timeout_ms_max);
        self.phase = Phase::Connecting(request);
        // Nothing is served before the record of the handshake confirms this.
        self.lease.renew(now.monotonic_ms);
        let handshake = Handshake { timeout_ms: self.timeout_ms, last_zxid_seen, password };
        let proposal = self.proposal(RequestHeader { xid: 0, opcode }, handshake.to_bytes());
        self.queue(shared, Proposal { session, ..proposal }, true, now);
        Ok(())
    }

    /// The state has every write that was acknowledged before the handshake began.
    fn end_handshake(
        &mut self,
        shared: &Shared,
        request: &ConnectRequest,
        id: SessionId,
    ) -> Result<(), CloseReason> {
        // A leader of an earlier release does not check passwords.
        self.check_password(shared, request)?;
        let state = &shared.state;
        let (seen, last) = (request.last_zxid_seen, state.zxid());
        let is_new = request.session == SessionId::NONE;
        if seen > last && (is_new || state.sessions().contains_key(&request.session)) {
            return Err(CloseReason::ClientAhead { seen, last });
        }
        let Some(session) = state.sessions().get(&id) else {
            self.respond_to_handshake(request, 0, vec![0; 16]);
            return Err(CloseReason::SessionExpired);
        };
        (self.phase, self.session) = (Phase::Established, id);
        self.next_sequence = session.next_sequence;
        let password = session.password(id, &shared.settings);
        self.respond_to_handshake(request, self.timeout_ms, password.reveal().to_vec());
        Ok(())
    }

    /// Rejects a wrong password. A server that is behind may not know the session yet, and leaves
    /// the check to the leader.
    fn check_password(
        &mut self,
        shared: &Shared,
        request: &ConnectRequest,
    ) -> Result<(), CloseReason> {
        let (id, password) = (request.session, Password::from_bytes(request.password.reveal()));
        let may_be_right = |password| {
            let session = shared.state.sessions().get(&id);
            session.is_none_or(|session| session.accepts(id, password, &shared.settings))
        };
        if id == SessionId::NONE || password.is_some_and(may_be_right) {
            return Ok(());
        }
        self.respond_to_handshake(request, 0, vec![0; 16]);
        Err(CloseReason::WrongPassword)
    }

    fn respond_to_handshake(
        &mut self,
        request: &ConnectRequest,
        timeout_ms: i32,
        password: Vec<u8>,
    ) {
        let response = ConnectResponse {
            protocol_version: 0,
            timeout_ms,
            session: self.session,
            password: Secret::new(password),
            is_read_only: request.is_read_only.map(|_| false),
        };
        self.replies.push_back(Reply { header: None, body: Body::Connect(response) });
    }

    /// Handles a request for authentication, and rejects any other. As in ZooKeeper, the response
    /// overtakes pending requests.
    fn authenticate(
        &mut self,
        settings: &Settings,
        RequestHeader { xid, opcode }: RequestHeader,
        mut packet: &[u8],
    ) -> Result<(), CloseReason> {
        let (authenticator, authentication) = (&mut self.authenticator, &settings.authentication);
        let result = match opcode {
            OpCode::AUTH => {
                let packet = Jute::decode(&mut packet)?;
                if is_for_other_ensemble(authentication, &packet) {
                    // An error would end the client. Without a response, it tries another server.
                    return Err(CloseReason::OtherEnsemble);
                }
                let is_accepted = authenticator.receive_auth(settings, &packet);
                if is_accepted { Ok(()) } else { Err(CloseReason::AuthFailed) }
            }
            OpCode::SASL if authentication.uses_kerberos => {
                self.kerberos_request = Some((xid, Secret::new(Vec::<u8>::decode(&mut packet)?)));
                return Ok(());
            }
            OpCode::SASL => {
                let token = Vec::<u8>::decode(&mut packet)?;
                let token = authenticator.receive_sasl(authentication, &token);
                let token = token.map_err(CloseReason::SaslFailed);
                return self.respond_to_sasl(authentication, xid, token);
            }
            _ => Err(CloseReason::AuthRequired),
        };
        self.respond_to_authentication(authentication, xid, Body::Empty, result)
    }

    fn respond_to_sasl(
        &mut self,
        authentication: &Authentication,
        xid: i32,
        token: Result<Option<Vec<u8>>, CloseReason>,
    ) -> Result<(), CloseReason> {
        let is_tolerant = authentication.allows_failed_sasl && !authentication.requires_sasl();
        let (token, result) = match token {
            Ok(token) => (token, Ok(())),
            // The Java client ignores the error code, and fails on the null token.
            Err(reason) => (None, if is_tolerant { Ok(()) } else { Err(reason) }),
        };
        self.respond_to_authentication(authentication, xid, Body::SaslToken(token), result)
    }

    fn respond_to_authentication(
        &mut self,
        authentication: &Authentication,
        xid: i32,
        body: Body,
        result: Result<(), CloseReason>,
    ) -> Result<(), CloseReason> {
        let error = match result {
            Ok(()) => ErrorCode::OK,
            Err(CloseReason::AuthRequired) => ErrorCode::AUTH_REQUIRED,
            Err(CloseReason::SaslFailed(_) | CloseReason::KerberosFailed)
                if authentication.requires_sasl() =>
            {
                ErrorCode::AUTH_REQUIRED
            }
            Err(_) => ErrorCode::AUTH_FAILED,
        };
        let header = Some(ReplyHeader { xid, zxid: Zxid(0), error });
        self.replies.push_back(Reply { header, body });
        result
    }

    fn read(
        &mut self,
        shared: &mut Shared,
        RequestHeader { xid, opcode }: RequestHeader,
        mut body: &[u8],
        identities: &[Id],
    ) -> Result<(), CloseReason> {
        let mut reader = Reader {
            tree: shared.state.tree(),
            is_reconfigured: shared.state.members().is_some(),
            watches: &mut shared.watches,
            caller: Caller { settings: &shared.settings, identities },
            connection: self.id,
            session: self.session,
            replies: &mut self.replies,
        };
        let unsupported = DecodeError::OpCode(opcode.0);
        let response = match Request::decode(opcode, &mut body) {
            Ok(request) => reader.read(request),
            Err(error) if error == unsupported => Err(ErrorCode::UNIMPLEMENTED),
            Err(_) => Err(ErrorCode::MARSHALLING_ERROR),
        };
        if let Err(ErrorCode::UNIMPLEMENTED) = response {
            self.replies.push_back(Reply::response(xid, Zxid::NONE, response));
            return Err(unsupported.into());
        }
        let xid = if opcode == OpCode::PING { ReplyHeader::PING_XID } else { xid };
        self.replies.push_back(Reply::response(xid, shared.state.zxid(), response));
        Ok(())
    }

    fn queue(&mut self, shared: &mut Shared, request: Proposal, is_proposed: bool, now: Now) {
        let request = Arc::new(request);
        if is_proposed {
            self.next_sequence += 1;
            shared.proposals.push(Arc::clone(&request));
        }
        self.pending_bytes += backlog_size(&request);
        self.pending.push_back(Pending { request, is_proposed, received_ms: now.monotonic_ms });
    }

    fn dequeue(&mut self, is_proposed: bool) -> Option<Pending> {
        let first = self.pending.pop_front_if(|first| first.is_proposed == is_proposed);
        first.inspect(|first| self.pending_bytes -= backlog_size(&first.request))
    }

    fn note_response(
        &mut self,
        shared: &mut Shared,
        header: RequestHeader,
        received_ms: u64,
        now: Now,
    ) {
        for statistics in [&mut self.statistics, &mut shared.statistics] {
            statistics.note_response(header, shared.state.zxid(), received_ms, now.monotonic_ms);
        }
    }

    fn proposal(&self, header: RequestHeader, body: Vec<u8>) -> Proposal {
        let (sequence, identities) =
            (self.next_sequence, Arc::clone(self.authenticator.identities()));
        Proposal { connection: self.id, session: self.session, sequence, identities, header, body }
    }
}

/// Identities count, because each forwarded proposal has a copy of them.
fn backlog_size(request: &Proposal) -> usize {
    request.body.len() + request.identities.iter().map(Id::size).sum::<usize>()
}
