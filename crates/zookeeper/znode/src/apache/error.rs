//! The reasons why ZooKeeper's files cannot be imported.

use thiserror::Error;

use crate::wire::{DecodeError, Zxid};

#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{file} at zxid {zxid}: {damage}")]
pub struct FileError {
    /// The name of a snapshot or a log.
    pub file: String,
    /// The affected transaction, or else the last one that was read.
    pub zxid: Zxid,
    pub damage: Damage,
}

#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Damage {
    #[error("the file does not start with ZooKeeper's header")]
    Header,
    #[error("the file is malformed: {0}")]
    Malformed(#[from] DecodeError),
    #[error("{0}")]
    Compression(String),
    #[error("the checksum is wrong")]
    Checksum,
    #[error("the record at byte {0} is corrupt: its length or its checksum is wrong")]
    Corrupt(u64),
    #[error("torn tail: the record at byte {0} is incomplete")]
    TornTail(u64),
    #[error("gap: the transactions after zxid {0} are missing")]
    Gap(Zxid),
    #[error("wrong digest: the file has {expected}, but the tree has {found}")]
    Digest { expected: i64, found: i64 },
    #[error("{0:?} is not a valid path")]
    Path(String),
    #[error("the parent of {0} is missing or ephemeral")]
    Orphan(String),
    #[error("the ACL of {0} is missing; set it again in Apache ZooKeeper")]
    MissingAcl(String),
    #[error("the epoch {0} is out of range")]
    Epoch(i64),
}
