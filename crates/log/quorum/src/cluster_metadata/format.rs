//! Formatting the log directories of a node for a quorum: the library part of
//! `klamm storage format`.
//!
//! `meta.properties` is written last in each directory, so that one that was formatted half-way
//! counts as not formatted and is completed by the next try.
//!
//! Departure from Kafka: a metadata log that has lost its `meta.properties` keeps its first voters,
//! and its directory the id by which the log knows it. With another id, which Kafka gives it unless
//! `--initial-controllers` says the old one, the node would be no voter any more.

use std::path::{Path, PathBuf};

use protocol::Uuid;
use raft::{Endpoint, OffsetAndEpoch, ReplicaKey, SnapshotStart, Voter, VoterSet};
use storage::checkpoint::CheckpointError;
use storage::directories::{self, NodeIdentity};
use storage::disk::{Disk, DiskError};
use thiserror::Error;

use super::bootstrap::write_bootstrap;
use super::identity::METADATA_DIRECTORY;
use super::location::{LocationError, check_metadata_location};
use super::stored_log::StoredLog;
use crate::log;
use crate::snapshot_files::{self, SnapshotFileError};

/// The directories of a node and their first contents.
#[derive(Debug, Clone)]
pub struct FormatOptions {
    pub identity: NodeIdentity,
    /// The log directories, each with the directory id it gets.
    pub log_dirs: Vec<(PathBuf, Uuid)>,
    /// `metadata.log.dir`, one of the log directories.
    pub metadata_log_dir: PathBuf,
    /// Whether the node is a controller. Other nodes copy the metadata log, wherever it begins.
    pub is_controller: bool,
    /// The contents of `bootstrap.checkpoint`: the first records of the cluster, beginning with its
    /// feature levels, each in its frame.
    pub bootstrap_records: Vec<Vec<u8>>,
    pub voters: InitialVoters,
    /// `--ignore-formatted`: leaves formatted directories as they are.
    pub ignore_formatted: bool,
    /// Wall time in milliseconds since 1970.
    pub now_ms: i64,
}

/// The first voters of the quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InitialVoters {
    /// The voters of `controller.quorum.voters`; `kraft.version` is 0.
    Static,
    /// This node alone (`--standalone`); `kraft.version` is 1.
    Standalone {
        /// The endpoints of its controller listeners.
        endpoints: Vec<Endpoint>,
    },
    /// Listed voters (`--initial-controllers`); `kraft.version` is 1. If this node is among them,
    /// its directory id is that of the metadata log directory.
    Listed {
        /// The same on every node of the cluster.
        voters: VoterSet,
    },
}

/// The result of formatting.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Formatted {
    pub formatted: Vec<PathBuf>,
    /// Directories that were formatted before.
    pub ignored: Vec<PathBuf>,
    /// The directory of the metadata log, if the log was there without its `meta.properties`.
    pub restored: Option<Restored>,
}

/// A directory whose metadata log stays as it is, with a new `meta.properties`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    pub path: PathBuf,
    pub directory_id: Uuid,
    /// Whether the id is the one that the log has for this voter.
    pub is_from_log: bool,
}

/// Reasons why directories were not formatted.
#[derive(Debug, Clone, Error)]
pub enum FormatError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// Another process formatted a directory in between.
    #[error(transparent)]
    Directory(#[from] directories::FormatError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotFileError),
    #[error(
        "format log directory {}: it is already formatted; --ignore-formatted skips it and formats \
         the others",
        path.display()
    )]
    AlreadyFormatted { path: PathBuf },
    #[error(
        "format log directory {}: it belongs to cluster {found}, not {expected}",
        path.display()
    )]
    OtherCluster { path: PathBuf, found: String, expected: String },
    #[error("format log directory {}: it belongs to node {found}, not {expected}", path.display())]
    OtherNode { path: PathBuf, found: i32, expected: i32 },
    /// A new metadata log would begin beside data that it does not know.
    #[error("format log directories: {0}")]
    Location(#[from] LocationError),
    /// `metadata.log.dir` is none of the log directories.
    #[error(
        "format metadata log directory {}: it is not one of the log directories",
        path.display()
    )]
    NotALogDir { path: PathBuf },
}

/// Formats log directories, durably.
///
/// # Errors
/// When a directory belongs to somebody else or is formatted already, the metadata log of a
/// controller is not in `metadata_log_dir`, or the disk fails. All directories are checked before
/// the first one is changed.
pub async fn format(disk: &dyn Disk, options: &FormatOptions) -> Result<Formatted, FormatError> {
    let is_metadata_log_dir = |path: &Path| path == options.metadata_log_dir;
    if !options.log_dirs.iter().any(|(path, _)| is_metadata_log_dir(path)) {
        let path = options.metadata_log_dir.clone();
        return Err(FormatError::NotALogDir { path });
    }
    let mut outcome = Formatted::default();
    let mut empty = Vec::new();
    for (path, directory_id) in &options.log_dirs {
        match is_formatted(disk, path, &options.identity).await? {
            true => outcome.ignored.push(path.clone()),
            false => empty.push((path, *directory_id)),
        }
    }
    let paths: Vec<_> = options.log_dirs.iter().map(|(path, _)| path.clone()).collect();
    if options.is_controller {
        // An operator that moves the metadata log formats first and deletes the old log afterwards.
        // That is harmless if the format begins no log; the start checks the location again.
        let is_reformat = options.ignore_formatted && !outcome.ignored.is_empty();
        let keeps_log = options.voters == InitialVoters::Static
            || outcome.ignored.contains(&options.metadata_log_dir);
        match check_metadata_location(disk, &paths, &options.metadata_log_dir).await {
            Err(LocationError::Elsewhere { .. }) if is_reformat && keeps_log => {}
            Err(LocationError::Missing { .. }) if is_reformat && empty.is_empty() => {}
            checked => checked?,
        }
    }
    if let Some(path) = outcome.ignored.first().filter(|_| !options.ignore_formatted) {
        return Err(FormatError::AlreadyFormatted { path: path.clone() });
    }
    for (path, directory_id) in empty {
        directories::create_directory(disk, path).await?;
        if is_metadata_log_dir(path)
            && let Some(restored) = restore(disk, path, directory_id, options).await?
        {
            outcome.restored = Some(restored);
            continue;
        }
        write_bootstrap(disk, path, &options.bootstrap_records, options.now_ms).await?;
        if let Some(voters) = options.voters_of(directory_id)
            && is_metadata_log_dir(path)
        {
            write_voters(disk, path, voters, options.now_ms).await?;
        }
        directories::format(disk, path, &options.identity, directory_id).await?;
        outcome.formatted.push(path.clone());
    }
    Ok(outcome)
}

/// Writes the `meta.properties` of a directory with a metadata log that has begun; does nothing if
/// there is none. The directory gets `new_id` if the log has no id for it.
async fn restore(
    disk: &dyn Disk,
    path: &Path,
    new_id: Uuid,
    options: &FormatOptions,
) -> Result<Option<Restored>, FormatError> {
    let stored = StoredLog::read(disk, path).await?;
    if !stored.is_begun {
        return Ok(None);
    }
    if !stored.has_metadata {
        // The next controller begins with these.
        write_bootstrap(disk, path, &options.bootstrap_records, options.now_ms).await?;
    }
    let known = stored.directory_id(options.identity.node_id);
    let directory_id = known.unwrap_or(new_id);
    directories::format(disk, path, &options.identity, directory_id).await?;
    let path = path.to_owned();
    Ok(Some(Restored { path, directory_id, is_from_log: known.is_some() }))
}

impl FormatOptions {
    /// The voters that the log names, for a metadata log in the directory with this id.
    fn voters_of(&self, directory_id: Uuid) -> Option<VoterSet> {
        match &self.voters {
            InitialVoters::Static => None,
            InitialVoters::Listed { voters } => Some(voters.clone()),
            InitialVoters::Standalone { endpoints } => Some(VoterSet::new([Voter::new(
                ReplicaKey { id: self.identity.node_id, directory_id: Some(directory_id) },
                endpoints.clone(),
            )])),
        }
    }
}

async fn is_formatted(
    disk: &dyn Disk,
    path: &Path,
    identity: &NodeIdentity,
) -> Result<bool, FormatError> {
    let Some(meta) = directories::read_meta_properties(disk, path).await? else {
        return Ok(false);
    };
    let path = || path.to_owned();
    if let Some(found) = meta.cluster_id.filter(|found| *found != identity.cluster_id) {
        return Err(FormatError::OtherCluster {
            path: path(),
            found,
            expected: identity.cluster_id.clone(),
        });
    }
    if let Some(found) = meta.node_id.filter(|found| *found != identity.node_id) {
        return Err(FormatError::OtherNode { path: path(), found, expected: identity.node_id });
    }
    Ok(true)
}

/// The snapshot at offset 0 that names the first voters.
async fn write_voters(
    disk: &dyn Disk,
    log_dir: &Path,
    voters: VoterSet,
    now_ms: i64,
) -> Result<(), FormatError> {
    let directory = log_dir.join(METADATA_DIRECTORY);
    log::create_private_directory(disk, &directory).await?;
    let id = OffsetAndEpoch::BOOTSTRAP;
    let start = SnapshotStart { id, last_contained_log_timestamp_ms: now_ms, voters: Some(voters) };
    let path = snapshot_files::path(&directory, id);
    snapshot_files::write(disk, path, start, [] as [&[u8]; 0], now_ms).await?;
    Ok(())
}
