//! The files of Apache ZooKeeper 3.5 to 3.9, for a migration in either direction.
//!
//! ```text
//! dataDir/version-2/snapshot.ZXID[.gz|.snappy]  all changes up to ZXID, and some later ones
//! dataDir/version-2/currentEpoch                the epoch of the last leader that synced it
//! dataDir/version-2/acceptedEpoch               the highest epoch that was proposed to it
//! dataLogDir/version-2/log.ZXID                 the transactions from ZXID on
//! ```
//!
//! Not the job of this module: the choice among the servers, which is in [`crate::founding`].

mod error;
mod export;
mod format;
mod fuzzy;
mod log;
mod names;
mod recovery;
mod snapshot;
#[cfg(test)]
mod tests;
mod voters;

pub use error::{Damage, FileError};
pub use export::Export;
pub use format::Checksum;
pub use log::{Entry, LogDecoder};
pub use names::{ACCEPTED_EPOCH, CURRENT_EPOCH, DIRECTORY, FileName, Listing};
pub use recovery::{Recovered, Recovery};
pub use snapshot::Snapshot;
pub use voters::{VoterMismatch, check_voters};
