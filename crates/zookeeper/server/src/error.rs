//! The errors that end a server.

use std::io;
use std::path::PathBuf;

use net::transport::Address;
use quorum::{OpenError, QuorumError};
use storage::disk::DiskError;
use znode::StateError;
use znode::apache::Damage;
use znode::wire::Zxid;

use crate::config::ConfigError;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("listen on {address}: {source}")]
    Listen { address: Address, source: io::Error },
    #[error(
        "listen on {address} as server.{id}: {source}; check that myid is right and not a \
         duplicate, and set quorumListenOnAllIPs=true if the address is not local"
    )]
    ListenAsMember { id: i32, address: Address, source: io::Error },
    /// The files do not match the configuration. Nothing was changed.
    #[error("open {}: {reason}", path.display())]
    Directory { path: PathBuf, reason: String },
    /// A file of Apache ZooKeeper is damaged. Nothing was changed.
    #[error("import {} at zxid {zxid}: {damage}; {advice}", path.display())]
    Import { path: PathBuf, zxid: Zxid, damage: Damage, advice: &'static str },
    #[error("replay {}: {source}", directory.display())]
    State { directory: PathBuf, source: StateError },
    /// A key store or a trust store cannot be used.
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Quorum(#[from] QuorumError),
}

impl Error {
    pub(crate) fn directory(path: impl Into<PathBuf>, reason: impl Into<String>) -> Self {
        Self::Directory { path: path.into(), reason: reason.into() }
    }
}
