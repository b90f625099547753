//! The ids and numeric codes of the protocol.

use std::fmt;

use super::jute::{DecodeError, Jute};

/// Generates a newtype, its constants and its encoding from each definition.
macro_rules! numbers {
    ($($(#[$meta:meta])* $name:ident($type:ty) {
        $($(#[$doc:meta])* $constant:ident = $value:literal,)*
    })*) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
        pub struct $name(pub $type);

        impl $name {
            $($(#[$doc])* pub const $constant: Self = Self($value);)*
        }

        impl Jute for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                self.0.encode(out);
            }

            fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
                Jute::decode(input).map(Self)
            }
        }
    )*};
}

numbers! {
    /// The number of a transaction. Unlike in ZooKeeper, it does not jump after an election.
    Zxid(i64) { NONE = -1, }

    SessionId(i64) { NONE = 0, }

    /// Identifies a client's connection among all servers, and across their restarts.
    ConnectionId(i64) { NONE = 0, }

    OpCode(i32) {
        CREATE = 1,
        DELETE = 2,
        EXISTS = 3,
        GET_DATA = 4,
        SET_DATA = 5,
        GET_ACL = 6,
        SET_ACL = 7,
        GET_CHILDREN = 8,
        SYNC = 9,
        PING = 11,
        GET_CHILDREN2 = 12,
        CHECK = 13,
        MULTI = 14,
        CREATE2 = 15,
        RECONFIG = 16,
        CHECK_WATCHES = 17,
        REMOVE_WATCHES = 18,
        CREATE_CONTAINER = 19,
        DELETE_CONTAINER = 20,
        CREATE_TTL = 21,
        MULTI_READ = 22,
        AUTH = 100,
        SET_WATCHES = 101,
        SASL = 102,
        GET_EPHEMERALS = 103,
        GET_ALL_CHILDREN_NUMBER = 104,
        SET_WATCHES2 = 105,
        ADD_WATCH = 106,
        WHO_AM_I = 107,
        ERROR = -1,
        CREATE_SESSION = -10,
        CLOSE_SESSION = -11,
        /// Klamm's own, and only in the log.
        RESUME_SESSION = -1000,
    }

    ErrorCode(i32) {
        OK = 0,
        RUNTIME_INCONSISTENCY = -2,
        CONNECTION_LOSS = -4,
        MARSHALLING_ERROR = -5,
        UNIMPLEMENTED = -6,
        BAD_ARGUMENTS = -8,
        NEW_CONFIG_NO_QUORUM = -13,
        RECONFIG_IN_PROGRESS = -14,
        NO_NODE = -101,
        NO_AUTH = -102,
        BAD_VERSION = -103,
        NO_CHILDREN_FOR_EPHEMERALS = -108,
        NODE_EXISTS = -110,
        NOT_EMPTY = -111,
        SESSION_EXPIRED = -112,
        INVALID_ACL = -114,
        AUTH_FAILED = -115,
        NO_WATCHER = -121,
        RECONFIG_DISABLED = -123,
        AUTH_REQUIRED = -124,
        QUOTA_EXCEEDED = -125,
    }

    CreateMode(i32) {
        PERSISTENT = 0,
        EPHEMERAL = 1,
        PERSISTENT_SEQUENTIAL = 2,
        EPHEMERAL_SEQUENTIAL = 3,
        CONTAINER = 4,
        TTL = 5,
        TTL_SEQUENTIAL = 6,
    }

    /// The purpose of a connection between two servers.
    Purpose(i32) {
        PROBE = 0,
        /// A probe for which the server first probes the caller.
        MUTUAL_PROBE = 1,
        FORWARD = 2,
    }

    EventType(i32) {
        NODE_CREATED = 1,
        NODE_DELETED = 2,
        NODE_DATA_CHANGED = 3,
        NODE_CHILDREN_CHANGED = 4,
    }
}

impl OpCode {
    /// Whether a `multi` may contain this operation.
    pub const fn is_transactional(self) -> bool {
        matches!(self, Self::CREATE | Self::CREATE2 | Self::CREATE_CONTAINER | Self::CREATE_TTL)
            || matches!(self, Self::DELETE | Self::SET_DATA | Self::CHECK)
    }

    /// Whether a client's request with this opcode passes through the leader and the log.
    pub const fn is_proposed(self) -> bool {
        match self {
            Self::CHECK => false,
            Self::SET_ACL | Self::MULTI | Self::RECONFIG | Self::SYNC | Self::CLOSE_SESSION => true,
            _ => self.is_transactional(),
        }
    }
}

impl fmt::Display for Zxid {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:#x}", self.0)
    }
}

impl fmt::Display for SessionId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:#x}", self.0)
    }
}
