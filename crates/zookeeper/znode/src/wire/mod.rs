//! The formats of ZooKeeper's protocol and transactions, and of Klamm's records around them.

mod codes;
mod jute;
pub(crate) mod parts;
mod password;
mod records;
mod request;
mod transaction;

pub use codes::{ConnectionId, CreateMode, ErrorCode, EventType, OpCode, Purpose, SessionId, Zxid};
pub(crate) use jute::encode_buffer;
pub use jute::{Buffer, DecodeError, Jute, frame};
pub use password::Password;
pub use records::*;
pub use request::{Operations, Request};
pub use transaction::{FORMAT_VERSION, LogRecord, Txn, decode_version};
