//! The first step of a start: the log directories are locked, and it is made sure that they belong
//! to this node. Nothing in them is changed but for an id that a `meta.properties` lacks.
//!
//! Not the job of this module: partitions. Between this step and loading them the node reads its
//! metadata, which has the settings of the topics, from a log in one of these directories.
//!
//! A directory that does not work goes offline here; one of another node, or one that another
//! process uses, stops the start. So does one that is not formatted, as in Kafka: it may be the
//! place of a disk that is not mounted, whose partitions would begin empty there.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::Uuid;

use super::LogDirectory;
use super::directory::unusable;
use super::format;
use super::segment_inventory::verify_marker;
use crate::checkpoint::{self, CheckpointError, CleanShutdown, MetaProperties};
use crate::disk::{Disk, DiskError, DiskErrorKind, DiskLock};

/// A log directory as the node is configured.
#[derive(Debug, Clone)]
pub struct ConfiguredDirectory {
    /// Its path; created if need be.
    pub path: PathBuf,
    /// The id it gets if it was formatted by a version that gave no ids.
    pub new_id: Option<Uuid>,
}

/// Whom the log directories must belong to.
#[derive(Debug, Clone)]
pub struct ExpectedNode {
    /// `node.id`.
    pub node_id: i32,
    /// The cluster; none if the directories are to tell.
    pub cluster_id: Option<String>,
}

/// The log directories, locked.
#[derive(Debug)]
pub struct ClaimedDirectories {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) directories: Vec<Arc<LogDirectory>>,
    cluster_id: String,
}

/// Reasons why a node does not start on its log directories.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ClaimError {
    /// One path is configured twice.
    #[error("claim log directory {}: it is configured twice", path.display())]
    Twice {
        /// The path.
        path: PathBuf,
    },
    /// Somebody uses the directory.
    #[error("claim log directory {}: another process uses it", path.display())]
    InUse {
        /// The directory.
        path: PathBuf,
        /// The refusal.
        source: DiskError,
    },
    /// There is no `meta.properties`.
    #[error("claim log directory {}: it is not formatted", path.display())]
    NotFormatted {
        /// The directory.
        path: PathBuf,
        /// The cluster that other directories belong to, if there are any.
        cluster_id: Option<String>,
    },
    /// It belongs to another cluster.
    #[error(
        "claim log directory {}: it belongs to cluster {found}, not {expected}",
        path.display()
    )]
    OtherCluster {
        /// The directory.
        path: PathBuf,
        /// The cluster it belongs to.
        found: String,
        /// The cluster of this node, or of the directories before.
        expected: String,
    },
    /// It belongs to another node.
    #[error(
        "claim log directory {}: it belongs to node {found}, not {expected}; set node.id to \
         {found}, or log.dirs to directories of node {expected}",
        path.display()
    )]
    OtherNode {
        /// The directory.
        path: PathBuf,
        /// The node it belongs to.
        found: i32,
        /// This node.
        expected: i32,
    },
    /// Its id means something else than a directory.
    #[error("claim log directory {}: id {id} is reserved", path.display())]
    ReservedId {
        /// The directory.
        path: PathBuf,
        /// Its id.
        id: Uuid,
    },
    /// Two directories have one id: one is a copy of the other.
    #[error("claim log directory {}: {} has the same id {id}", path.display(), other.display())]
    SameId {
        /// The directory.
        path: PathBuf,
        /// The one before.
        other: PathBuf,
        /// The id of both.
        id: Uuid,
    },
    /// No directory works.
    #[error("claim log directories: all are offline, the first because of: {source}")]
    AllOffline {
        /// The error of the first one.
        source: DiskError,
    },
}

/// A directory with its `meta.properties`, if it has one, or why it does not work.
type Found<'a> = (&'a Path, Result<Option<&'a MetaProperties>, &'a DiskError>);

/// Lock and files of a directory that works.
struct Held {
    lock: Box<dyn DiskLock>,
    meta: Option<MetaProperties>,
    last_stop: Option<CleanShutdown>,
}

impl ClaimedDirectories {
    /// Locks the directories and checks whom they belong to.
    ///
    /// # Errors
    /// When a directory is not this node's to use, or none works.
    pub async fn claim(
        disk: Arc<dyn Disk>,
        node: &ExpectedNode,
        configured: &[ConfiguredDirectory],
    ) -> Result<Self, ClaimError> {
        check_distinct(configured)?;
        let mut held = Vec::new();
        for directory in configured {
            match hold(disk.as_ref(), &directory.path).await {
                Err(source) if source.kind() == DiskErrorKind::Locked => {
                    let path = directory.path.clone();
                    return Err(ClaimError::InUse { path, source });
                }
                found => held.push((directory, found)),
            }
        }
        let found = held.iter().map(|(directory, found)| {
            let meta = found.as_ref().map(|found| found.meta.as_ref());
            (directory.path.as_path(), meta)
        });
        let cluster_id = check_identities(node, &found.collect::<Vec<_>>())?;
        let mut directories = Vec::new();
        for (directory, found) in held {
            let opened = match found {
                Ok(found) => identify(disk.as_ref(), directory, found).await,
                Err(error) => Err(error),
            };
            directories.push(Arc::new(opened.unwrap_or_else(|error| {
                let offline = LogDirectory::offline(directory.path.clone());
                offline.health().fail(&error);
                offline
            })));
        }
        check_ids(directories.iter().map(|directory| (directory.path(), directory.id())))?;
        check_any_online(&directories).map_err(|source| ClaimError::AllOffline { source })?;
        Ok(Self { disk, directories, cluster_id })
    }

    /// Whether [`Self::claim`] would take the directories if nobody used them. Changes nothing and
    /// takes no lock, so the node may be at work on them. Returns the cluster.
    ///
    /// # Errors
    /// Those of [`Self::claim`], apart from locks and from writes that fail.
    pub async fn check(
        disk: &dyn Disk,
        node: &ExpectedNode,
        configured: &[ConfiguredDirectory],
    ) -> Result<String, ClaimError> {
        check_distinct(configured)?;
        let mut read = Vec::new();
        for directory in configured {
            let path = directory.path.as_path();
            read.push((path, read_meta(disk, path).await));
        }
        let found = read.iter().map(|(path, meta)| (*path, meta.as_ref().map(Option::as_ref)));
        let found: Vec<_> = found.collect();
        let cluster_id = check_identities(node, &found)?;
        let id = |meta: &MetaProperties| meta.directory_id;
        check_ids(found.iter().map(|(path, meta)| (*path, meta.ok().flatten().and_then(id))))?;
        match found.iter().all(|(_, meta)| meta.is_err()) {
            true => Err(unknown_cluster(&found)),
            false => Ok(cluster_id),
        }
    }

    /// The cluster the directories belong to.
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// The directories in the order of the configuration, those included that do not work.
    pub fn directories(&self) -> &[Arc<LogDirectory>] {
        &self.directories
    }

    /// As which incarnation the node was stopped, if all directories work and say the same.
    pub fn previous_broker_epoch(&self) -> Option<i64> {
        let epoch = |directory: &Arc<LogDirectory>| directory.last_stop?.broker_epoch;
        let first = epoch(self.directories.first()?)?;
        let agree = |directory| epoch(directory) == Some(first);
        self.directories.iter().all(agree).then_some(first)
    }
}

/// Fails with the first directory's failure if none works.
pub(super) fn check_any_online(directories: &[Arc<LogDirectory>]) -> Result<(), DiskError> {
    if directories.iter().any(|directory| directory.is_online()) {
        return Ok(());
    }
    let failure = directories.first().and_then(|first| first.health().failure().cloned());
    Err(failure.unwrap_or_else(nothing_configured))
}

fn check_distinct(configured: &[ConfiguredDirectory]) -> Result<(), ClaimError> {
    let mut before = BTreeSet::new();
    match configured.iter().find(|directory| !before.insert(&directory.path)) {
        Some(twice) => Err(ClaimError::Twice { path: twice.path.clone() }),
        None => Ok(()),
    }
}

async fn hold(disk: &dyn Disk, path: &Path) -> Result<Held, DiskError> {
    format::create_directory(disk, path).await?;
    let lock = disk.lock(&path.join(super::LOCK_FILE)).await?;
    let meta = read_meta(disk, path).await?;
    let last_stop = checkpoint::load(disk, &path.join(CleanShutdown::FILE_NAME)).await;
    let last_stop = last_stop.map_err(|error| failure(path, error))?;
    Ok(Held { lock, meta, last_stop: verify_marker(disk, path, last_stop).await })
}

async fn read_meta(disk: &dyn Disk, path: &Path) -> Result<Option<MetaProperties>, DiskError> {
    let meta = format::read_meta_properties(disk, path).await;
    meta.map_err(|error| failure(path, error))
}

/// The failure of a directory with a file that cannot be read.
fn failure(path: &Path, error: CheckpointError) -> DiskError {
    match error {
        CheckpointError::Disk(error) => error,
        malformed @ CheckpointError::Malformed { .. } => unusable(path, malformed),
    }
}

/// Checks whom the directories belong to, before any of them is changed; returns the cluster.
fn check_identities(node: &ExpectedNode, found: &[Found<'_>]) -> Result<String, ClaimError> {
    let mut cluster_id = node.cluster_id.clone();
    let mut not_formatted = None;
    for (path, meta) in found {
        let Ok(meta) = meta else {
            continue;
        };
        let path = || path.to_path_buf();
        let Some(meta) = meta else {
            not_formatted.get_or_insert_with(path);
            continue;
        };
        if let Some(found) = meta.node_id.filter(|&found| found != node.node_id) {
            let expected = node.node_id;
            let path = path();
            return Err(ClaimError::OtherNode { path, found, expected });
        }
        if let Some(found) = &meta.cluster_id {
            let expected = cluster_id.get_or_insert_with(|| found.clone());
            if found != expected {
                return Err(ClaimError::OtherCluster {
                    path: path(),
                    found: found.clone(),
                    expected: expected.clone(),
                });
            }
        }
    }
    if let Some(path) = not_formatted {
        return Err(ClaimError::NotFormatted { path, cluster_id });
    }
    cluster_id.ok_or_else(|| unknown_cluster(found))
}

/// The error when neither the caller nor any directory says which cluster it is.
fn unknown_cluster(found: &[Found<'_>]) -> ClaimError {
    let working = found.iter().find(|(_, meta)| meta.is_ok());
    match (working, found.first()) {
        (Some((path, _)), _) => {
            ClaimError::NotFormatted { path: path.to_path_buf(), cluster_id: None }
        }
        (None, Some((_, Err(source)))) => {
            ClaimError::AllOffline { source: DiskError::clone(source) }
        }
        (None, _) => ClaimError::AllOffline { source: nothing_configured() },
    }
}

/// Gives a directory the id it lacks.
async fn identify(
    disk: &dyn Disk,
    directory: &ConfiguredDirectory,
    held: Held,
) -> Result<LogDirectory, DiskError> {
    let mut meta = held.meta.expect("what is not formatted was refused");
    if meta.directory_id.is_none() && directory.new_id.is_some() {
        meta.directory_id = directory.new_id;
        format::save(disk, &directory.path, &meta).await?;
    }
    let (path, id) = (directory.path.clone(), meta.directory_id);
    Ok(LogDirectory::online(path, id, held.lock, held.last_stop))
}

fn check_ids<'a>(
    directories: impl Iterator<Item = (&'a Path, Option<Uuid>)>,
) -> Result<(), ClaimError> {
    /// Kafka keeps so many ids, from zero on, for directories that are lost, unassigned and so on.
    const RESERVED: u128 = 100;
    let mut paths = BTreeMap::new();
    for (path, id) in directories {
        let Some(id) = id else {
            continue;
        };
        let path = path.to_owned();
        if u128::from_be_bytes(*id.as_bytes()) < RESERVED {
            return Err(ClaimError::ReservedId { path, id });
        }
        if let Some(other) = paths.insert(id, path.clone()) {
            return Err(ClaimError::SameId { path, other, id });
        }
    }
    Ok(())
}

pub(super) fn nothing_configured() -> DiskError {
    DiskError::new("use", Path::new("log.dirs"), DiskErrorKind::NotFound)
}
