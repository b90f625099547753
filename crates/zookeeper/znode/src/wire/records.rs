//! The definitions of all records. Fields are encoded in order, without tags. A record with a
//! single field is encoded as that field, and has no definition.

use std::sync::Arc;

use security::Secret;

use super::codes::{
    ConnectionId, CreateMode, ErrorCode, EventType, OpCode, Purpose, SessionId, Zxid,
};
use super::jute::{Buffer, DecodeError, Jute, records};
use super::password::Password;

// The data model.
records! {
    #[derive(PartialOrd, Ord)]
    Id { scheme: String, id: String }
    #[derive(PartialOrd, Ord)]
    Acl { permissions: i32, id: Id }
    #[derive(Copy)]
    Stat {
        czxid: Zxid, mzxid: Zxid, ctime: i64, mtime: i64, version: i32, cversion: i32,
        aversion: i32, ephemeral_owner: SessionId, data_length: i32, child_count: i32, pzxid: Zxid,
    }
    #[derive(Copy)]
    StatPersisted {
        czxid: Zxid, mzxid: Zxid, ctime: i64, mtime: i64, version: i32,
        /// The number of children that were ever created, and the next sequence number.
        creation_count: i32,
        aversion: i32,
        /// An encoded [`Lifetime`](crate::tree::Lifetime).
        owner: i64,
        pzxid: Zxid,
    }
}

// The client protocol.
records! {
    ConnectRequest {
        protocol_version: i32, last_zxid_seen: Zxid, timeout_ms: i32, session: SessionId,
        password: Secret<Vec<u8>>, is_read_only: Option<bool>,
    }
    /// A timeout of 0 means that the session has expired.
    ConnectResponse {
        protocol_version: i32, timeout_ms: i32, session: SessionId, password: Secret<Vec<u8>>,
        is_read_only: Option<bool>,
    }
    #[derive(Copy)]
    RequestHeader { xid: i32, opcode: OpCode }
    #[derive(Copy)]
    ReplyHeader { xid: i32, zxid: Zxid, error: ErrorCode }
    MultiHeader { opcode: OpCode, is_done: bool, error: ErrorCode }
    AuthPacket { kind: i32, scheme: String, credentials: Secret<Vec<u8>> }
    CreateRequest { path: String, data: Buffer, acl: Vec<Acl>, mode: CreateMode }
    CreateTtlRequest { create: CreateRequest, ttl_ms: i64 }
    /// The version -1 matches any version.
    PathAndVersion { path: String, version: i32 }
    /// A request has the expected version, and a transaction has the new version.
    SetData { path: String, data: Buffer, version: i32 }
    /// The version is as in [`SetData`].
    SetAcl { path: String, acl: Vec<Acl>, version: i32 }
    ReadRequest { path: String, watch: bool }
    WatchRequest { path: String, kind: i32 }
    SetWatches { zxid: Zxid, data: Vec<String>, exist: Vec<String>, child: Vec<String> }
    SetWatches2 { one_time: SetWatches, persistent: Vec<String>, recursive: Vec<String> }
    ReconfigRequest { joining: Buffer, leaving: Buffer, members: Buffer, config_id: i64 }
    WatcherEvent { kind: EventType, state: i32, path: String }
}

// ZooKeeper's transactions.
records! {
    #[derive(Copy)]
    TxnHeader { session: SessionId, xid: i32, zxid: Zxid, time_ms: i64, opcode: OpCode }
    NewZnode { path: String, data: Buffer, acl: Vec<Acl> }
    CreateTxn { znode: NewZnode, is_ephemeral: bool, creation_count: i32 }
    CreateContainerTxn { znode: NewZnode, creation_count: i32 }
    CreateTtlTxn { znode: NewZnode, creation_count: i32, ttl_ms: i64 }
    /// An operation of a `multi`.
    EncodedTxn { opcode: OpCode, bytes: Vec<u8> }
}

// Klamm's records between servers and in snapshots.
records! {
    /// A request on its way to the log. The body of a handshake is a [`Handshake`].
    Proposal {
        connection: ConnectionId,
        session: SessionId,
        /// Must equal [`Session::next_sequence`](crate::Session::next_sequence).
        sequence: i64,
        identities: Arc<Vec<Id>>,
        header: RequestHeader,
        body: Vec<u8>,
    }
    Handshake {
        timeout_ms: i32, last_zxid_seen: Zxid,
        /// The client's password. A server that omits it has checked the derived password.
        password: Option<Password>,
    }
    /// The first packet to another server's election port, after the format version.
    Hello {
        purpose: Purpose, server_id: i32, ensemble: String, leader_epoch: i32,
        /// The ids in the sender's `zoo.cfg`.
        servers: Option<Vec<i32>>,
        /// Set by a server that stores and checks issued session passwords.
        knows_passwords: Option<bool>,
    }
    /// The end of a server's history in Apache ZooKeeper, in the order of its elections.
    #[derive(Copy, PartialOrd, Ord)]
    Position { epoch: i64, zxid: Zxid }
    /// The server that proposed an ensemble, and its files of Apache ZooKeeper.
    #[derive(Copy)]
    Origin { server_id: i32, position: Position }
    /// The response to a probe.
    ServerStatus {
        server_id: i32,
        /// Random for each start of the process.
        incarnation: i64,
        /// The incarnation that responds at the configured address of the caller, or 0.
        caller_incarnation: i64,
        servers: Vec<i32>,
        /// The id of the ensemble, or the id that this server votes for; empty if neither.
        ensemble: String,
        /// Whether the id is stored and final.
        is_member: bool,
        /// Whether the ensemble is known to have had a leader.
        has_begun: bool,
        /// The incarnations that the proposer of the ensemble had reached; empty after a restart.
        founders: Vec<i64>,
        origin: Origin,
        /// The files of Apache ZooKeeper that this server can import.
        files: Position,
        /// Whether it has such files, but Klamm has taken over from them before.
        has_stale_files: bool,
        /// The voters until the log names others; `None` if they are `servers`.
        initial_voters: Option<Vec<i32>>,
    }
    /// A server's message to the leader.
    Submission { active_sessions: Vec<SessionId>, proposals: Vec<Arc<Proposal>> }
    /// The first record of a snapshot, after the format version.
    SnapshotSummary {
        zxid: Zxid, digest: i64, session_count: i64, znode_count: i64,
        /// See [`State::members`](crate::State::members).
        members: Option<String>,
        /// See [`State::has_issued_passwords`](crate::State::has_issued_passwords). A single byte
        /// is too short for a string, so it cannot be mistaken for `members`.
        has_issued_passwords: Option<bool>,
    }
    SnapshotSession {
        id: SessionId, timeout_ms: i32, connection: ConnectionId, next_sequence: i64,
        password: Option<Password>,
    }
    /// An empty ACL stands for the ACL of the previous record.
    SnapshotZnode { znode: NewZnode, stat: StatPersisted, child_count: i32 }
}

impl ReplyHeader {
    pub const EVENT_XID: i32 = -1;
    pub const PING_XID: i32 = -2;
}

impl MultiHeader {
    /// Follows the last operation of a request or a response.
    pub const END: Self = Self { opcode: OpCode::ERROR, is_done: true, error: ErrorCode(-1) };
}
