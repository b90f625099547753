//! The records of the log: ZooKeeper's transactions in a small envelope.
//!
//! ```text
//! format version: int | connection: long | digest: long | TxnHeader | the transaction | password
//! ```

use super::codes::{ConnectionId, ErrorCode, OpCode};
use super::jute::{DecodeError, Jute, by_opcode};
use super::password::Password;
use super::records::{
    CreateContainerTxn, CreateTtlTxn, CreateTxn, EncodedTxn, PathAndVersion, SetAcl, SetData,
    TxnHeader,
};

/// The version of log records, snapshots and the packets between servers.
pub const FORMAT_VERSION: i32 = 1;

by_opcode! {
    /// A change that the leader has validated. A string is a path, and a number is a timeout.
    Txn {
        CREATE_SESSION => CreateSession(i32),
        /// Moves a session to another connection. It takes no zxid.
        RESUME_SESSION => ResumeSession(i32),
        /// Has no list of ephemerals, which only ZooKeeper's fuzzy snapshots need.
        CLOSE_SESSION => CloseSession(()),
        /// Confirms the leadership with a majority, for a client or a heartbeat. It takes no zxid.
        SYNC => Sync(String),
        CREATE => Create(CreateTxn),
        CREATE2 => Create2(CreateTxn),
        CREATE_CONTAINER => CreateContainer(CreateContainerTxn),
        CREATE_TTL => CreateTtl(CreateTtlTxn),
        DELETE => Delete(String),
        DELETE_CONTAINER => DeleteContainer(String),
        SET_DATA => SetData(SetData),
        /// Sets `/zookeeper/config`, and the servers that are to vote.
        RECONFIG => Reconfig(SetData),
        SET_ACL => SetAcl(SetAcl),
        CHECK => Check(PathAndVersion),
        /// If an operation has failed, all operations are errors.
        MULTI => Multi(Vec<EncodedTxn>),
        ERROR => Error(ErrorCode),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRecord {
    /// The connection that waits for the response, if any.
    pub connection: ConnectionId,
    /// The digest of the tree after the transaction.
    pub digest: i64,
    pub header: TxnHeader,
    pub txn: Txn,
    /// The password that the leader has issued for a new session, if any.
    pub password: Option<Password>,
}

impl Txn {
    pub const fn takes_zxid(&self) -> bool {
        !matches!(self, Self::ResumeSession(_) | Self::Sync(_))
    }

    pub fn encoded(&self) -> EncodedTxn {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        EncodedTxn { opcode: self.opcode(), bytes }
    }
}

impl Jute for LogRecord {
    fn encode(&self, out: &mut Vec<u8>) {
        FORMAT_VERSION.encode(out);
        self.connection.encode(out);
        self.digest.encode(out);
        self.header.encode(out);
        self.txn.encode(out);
        self.password.encode(out);
    }

    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
        decode_version(input)?;
        let (connection, digest) = (Jute::decode(input)?, Jute::decode(input)?);
        let header = TxnHeader::decode(input)?;
        let txn = Txn::decode(header.opcode, input)?;
        let password = if let Txn::CreateSession(_) = txn { Jute::decode(input)? } else { None };
        Ok(Self { connection, digest, header, txn, password })
    }
}

/// Reads a format version.
///
/// # Errors
/// When it is not [`FORMAT_VERSION`].
pub fn decode_version(input: &mut &[u8]) -> Result<(), DecodeError> {
    match i32::decode(input)? {
        FORMAT_VERSION => Ok(()),
        version => Err(DecodeError::Version(version)),
    }
}
