//! Creating a partition: in the directory that works, answers, is not cordoned and has the fewest
//! partitions. Several are created at a time, so that their syncs share the disk's.
//!
//! A partition is created when its directory, with `partition.metadata` in it, is durable. A crash
//! before leaves nothing, or an empty partition, perhaps without its topic's id; creating it
//! again completes it. A partition with records and without an id is nobody's: the topic of its
//! name may be another one, and an empty log would hide them. So it is refused until an
//! operator has decided.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::{ErrorCode, Uuid, mutant};

use super::claim::nothing_configured;
use super::{
    DirectoryOffline, ExpectedPartition, LogDirectories, LogDirectory, PartitionLog,
    TopicIdPartition, incomplete,
};
use crate::checkpoint::{self, CheckpointError, PartitionMetadata};
use crate::config::LogConfig;
use crate::disk::{DiskErrorKind, if_there};
use crate::log::{Log, LogError, OpenOptions};
use crate::names::{PartitionDirectoryName, TopicPartition};

/// A partition to create.
#[derive(Debug, Clone)]
pub struct NewPartition {
    /// Its name.
    pub topic_partition: TopicPartition,
    /// Its topic; not zero.
    pub topic_id: Uuid,
    /// The settings of its log.
    pub config: LogConfig,
    /// Whether this node never had it. If it had, it may lie in a directory that does not work, and
    /// is created elsewhere only if all directories work.
    pub is_new: bool,
    /// Whether it replaces a lost log, and is created with the marker of an incomplete one.
    pub is_incomplete: bool,
    /// Where it is to be if that works; otherwise, or without one, it is where there are fewest.
    pub directory: Option<Arc<LogDirectory>>,
}

/// Reasons why a partition was not created.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CreateError {
    /// The node stops.
    #[error("create partition {topic_partition}: the log directories are closed")]
    Closed {
        /// The partition.
        topic_partition: TopicPartition,
    },
    /// No directory can be called so: the index is negative, or together with the topic too long.
    #[error("create partition {topic_partition}: its name is not a valid directory name")]
    Name {
        /// The partition.
        topic_partition: TopicPartition,
    },
    /// There is a partition of this name that belongs to another topic.
    #[error("create partition {topic_partition}: its topic id is {found}, not {expected}")]
    OtherTopic {
        /// The partition.
        topic_partition: TopicPartition,
        /// The topic the partition belongs to.
        found: Uuid,
        /// The topic it was to belong to.
        expected: Uuid,
    },
    /// There is a partition of this name that has records, and nothing tells of which topic.
    #[error(
        "create partition {topic_partition}: cannot tell whether its records belong to this topic: \
         {fault}; if they do, stop the node and write two lines into {}, `version: 0` and \
         `topic_id: {topic_id}`; if not, move {} out of the log directory, and it begins empty",
        path.join(PartitionMetadata::FILE_NAME).display(),
        path.display()
    )]
    Unidentified {
        /// The partition.
        topic_partition: TopicPartition,
        /// The topic it was to belong to.
        topic_id: Uuid,
        /// Its directory.
        path: PathBuf,
        /// The fault in its `partition.metadata`.
        fault: UnknownTopic,
    },
    /// There is a partition of this identity that has another name.
    #[error("create partition {topic_partition}: its topic id is already used by {found}")]
    OtherName {
        /// The partition.
        topic_partition: TopicPartition,
        /// The name of the one there is.
        found: TopicPartition,
    },
    /// It exists, in a directory that has failed.
    #[error(transparent)]
    Offline(#[from] DirectoryOffline),
    /// It may exist in a directory that has failed.
    #[error(
        "create partition {topic_partition}: it may be in {}, which is offline",
        path.display()
    )]
    PerhapsOffline {
        /// The partition.
        topic_partition: TopicPartition,
        /// The directory.
        path: PathBuf,
    },
    /// Something that nobody knows of has the name of its directory.
    #[error("create partition {topic_partition}: {} exists", path.display())]
    Occupied {
        /// The partition.
        topic_partition: TopicPartition,
        /// The directory of that name.
        path: PathBuf,
    },
    /// The file system ignores case, and another partition has the same name in another case.
    #[error(
        "create partition {topic_partition}: it collides with {found}, because the file system \
         ignores case; use another topic name, or a case-sensitive volume"
    )]
    CaseCollision {
        /// The partition.
        topic_partition: TopicPartition,
        /// The partition that has the directory.
        found: TopicPartition,
    },
    /// It could not be created in any directory; this is why not in one that is full, or in the
    /// last one.
    #[error("create partition {topic_partition}: {source}")]
    Log {
        /// The partition.
        topic_partition: TopicPartition,
        /// The failure.
        source: LogError,
    },
}

/// Reasons why a partition does not tell its topic.
#[derive(Debug, Clone, thiserror::Error)]
pub enum UnknownTopic {
    /// The file was missing when the log was loaded.
    #[error("partition.metadata is missing")]
    Missing,
    /// The file makes no sense.
    #[error(transparent)]
    Malformed(Box<CheckpointError>),
}

impl CreateError {
    /// Whether a directory was only full: the partition can be created when there is space again.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, Self::Log { source, .. } if source.is_disk_full())
    }

    /// The one to tell of two: the later one, unless that takes the hope of space away.
    fn or_later(self, later: Self) -> Self {
        if self.is_disk_full() { self } else { later }
    }

    /// The error code for a client or a controller.
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::Name { .. } => ErrorCode::INVALID_TOPIC_EXCEPTION,
            Self::OtherTopic { .. } | Self::OtherName { .. } => ErrorCode::INCONSISTENT_TOPIC_ID,
            Self::Unidentified { .. }
            | Self::Closed { .. }
            | Self::Offline(_)
            | Self::PerhapsOffline { .. }
            | Self::Occupied { .. }
            | Self::CaseCollision { .. }
            | Self::Log { .. } => ErrorCode::KAFKA_STORAGE_ERROR,
        }
    }
}

impl LogDirectories {
    /// The log directory of the partition of this name, whatever its topic.
    pub fn directory_of(&self, name: &TopicPartition) -> Option<Arc<LogDirectory>> {
        self.table().by_name(name).map(|partition| partition.directory())
    }

    /// Chooses a directory for a new partition, as [`Self::create`] does, and counts the partition
    /// there until it is created: `wanted`, if that can be.
    ///
    /// # Panics
    /// When the node has no directories.
    pub fn choose_directory(&self, wanted: Option<&Arc<LogDirectory>>) -> ExpectedPartition {
        let candidates = self.candidates(wanted);
        candidates.first().expect("a node has directories").expect_partition()
    }

    /// Creates a partition, durably, or finds the one there is. Its settings hold from then on.
    ///
    /// # Errors
    /// When it can neither be created nor used.
    pub async fn create(
        &self,
        new: NewPartition,
        now_ms: i64,
    ) -> Result<Arc<PartitionLog>, CreateError> {
        let lifecycle = self.lifecycle.read().await;
        let topic_partition = new.topic_partition.clone();
        if lifecycle.is_closed {
            return Err(CreateError::Closed { topic_partition });
        }
        let id = TopicIdPartition { topic_id: new.topic_id, partition: topic_partition.partition };
        let _reservation = self.reservations.reserve(&topic_partition, Some(id)).await;
        let (same_name, same_id) = {
            let table = self.table();
            (table.by_name(&topic_partition), table.by_id(id))
        };
        if let Some(other) = same_id.filter(|other| *other.topic_partition() != topic_partition) {
            let found = other.topic_partition().clone();
            return Err(CreateError::OtherName { topic_partition, found });
        }
        match same_name {
            Some(partition) if is_left_behind(&partition, id.topic_id) => {
                self.forget(&partition, now_ms).await;
                self.create_anywhere(&new, now_ms).await
            }
            Some(partition) => self.adopt(partition, new).await,
            None => self.create_anywhere(&new, now_ms).await,
        }
    }

    /// Uses a partition that exists.
    async fn adopt(
        &self,
        partition: Arc<PartitionLog>,
        new: NewPartition,
    ) -> Result<Arc<PartitionLog>, CreateError> {
        let directory = partition.directory();
        directory.check_online()?;
        let (topic_partition, topic_id) = (new.topic_partition, new.topic_id);
        match partition.topic_id.get() {
            Some(&found) => {
                let is_ours = found == topic_id;
                mutant!(logs_of_other_topics_are_opened: is_ours = true);
                mutant!(logs_belong_to_topics_of_their_name: is_ours = true);
                if !is_ours {
                    let expected = topic_id;
                    return Err(CreateError::OtherTopic { topic_partition, found, expected });
                }
            }
            None => self.identify(&partition, topic_id).await?,
        }
        partition.log().update_config(new.config);
        Ok(partition)
    }

    /// Makes a partition that does not tell its topic one of this topic, unless it has, or had,
    /// records.
    async fn identify(
        &self,
        partition: &Arc<PartitionLog>,
        topic_id: Uuid,
    ) -> Result<(), CreateError> {
        let disk = self.disk.as_ref();
        let topic_partition = partition.topic_partition().clone();
        let path = partition.log().directory();
        let file = path.join(PartitionMetadata::FILE_NAME);
        if partition.log().log_end_offset() > Offset::ZERO {
            let fault = match checkpoint::load::<PartitionMetadata>(disk, &file).await {
                Err(error) => UnknownTopic::Malformed(Box::new(error)),
                Ok(_) => UnknownTopic::Missing,
            };
            return Err(CreateError::Unidentified { topic_partition, topic_id, path, fault });
        }
        let saved = checkpoint::save(disk, &file, &PartitionMetadata { topic_id }).await;
        // If the disk is full, nothing that was there is lost.
        saved.map_err(|error| {
            partition.directory().health().operation_failed(&error);
            CreateError::Log { topic_partition, source: LogError::Disk(error) }
        })?;
        partition.topic_id.get_or_init(|| topic_id);
        let id = partition.topic_id_partition();
        self.table_mut().identify(partition, id.expect("the topic id was set"));
        Ok(())
    }

    /// Tries one directory after the other, beginning with the one that has the fewest partitions.
    async fn create_anywhere(
        &self,
        new: &NewPartition,
        now_ms: i64,
    ) -> Result<Arc<PartitionLog>, CreateError> {
        let topic_partition = &new.topic_partition;
        if !is_name_of_directory(&topic_partition.to_string()) {
            return Err(CreateError::Name { topic_partition: topic_partition.clone() });
        }
        let offline = self.directories.iter().find(|directory| !directory.is_online());
        if let Some(offline) = offline.filter(|_| !new.is_new) {
            return Err(CreateError::PerhapsOffline {
                topic_partition: topic_partition.clone(),
                path: offline.path().to_owned(),
            });
        }
        let mut last = CreateError::Log {
            topic_partition: topic_partition.clone(),
            source: LogError::Offline(nothing_configured()),
        };
        for directory in self.candidates(new.directory.as_ref()) {
            if let Err(error) = directory.check_online() {
                last = last.or_later(error.into());
                continue;
            }
            let _expected = directory.expect_partition();
            match self.create_in(&directory, new, now_ms).await {
                Ok(partition) => return Ok(partition),
                Err(error @ CreateError::Occupied { .. }) => return Err(error),
                Err(error) => last = last.or_later(error),
            }
        }
        Err(last)
    }

    /// The directories in which a partition can be created, the best one first.
    fn candidates(&self, wanted: Option<&Arc<LogDirectory>>) -> Vec<Arc<LogDirectory>> {
        let is_wanted = |directory: &Arc<LogDirectory>| {
            wanted.is_some_and(|wanted| Arc::ptr_eq(wanted, directory))
        };
        let is_open = |directory: &Arc<LogDirectory>| !directory.is_cordoned();
        let mut open = self.directories.iter().filter(|each| each.is_online());
        // Somewhere it has to be: the controller has given it to this node.
        let are_all_cordoned = !open.any(is_open);
        let directories = self.directories.iter();
        let candidates =
            directories.filter(|each| are_all_cordoned || is_wanted(each) || is_open(each));
        let mut candidates: Vec<_> = candidates.cloned().collect();
        // Directories with as many partitions stay in the order of the configuration.
        candidates.sort_by_key(|directory| {
            let count = directory.expected_partition_count();
            // A silent directory may only be waiting for a stalled one, to which a log was moving.
            let hangs = (directory.is_stalled(), directory.is_silent());
            (!directory.is_online(), hangs, !is_wanted(directory), count)
        });
        candidates
    }

    async fn create_in(
        &self,
        directory: &Arc<LogDirectory>,
        new: &NewPartition,
        now_ms: i64,
    ) -> Result<Arc<PartitionLog>, CreateError> {
        let path = directory.path().join(new.topic_partition.to_string());
        let partition = self.create_at(directory, new, path, now_ms).await?;
        self.table_mut().insert(&partition);
        Ok(partition)
    }

    /// Creates the log of a partition under a name that is free.
    pub(super) async fn create_at(
        &self,
        directory: &Arc<LogDirectory>,
        new: &NewPartition,
        path: PathBuf,
        now_ms: i64,
    ) -> Result<Arc<PartitionLog>, CreateError> {
        let topic_partition = &new.topic_partition;
        let disk = self.disk.as_ref();
        let failed = |source| CreateError::Log { topic_partition: topic_partition.clone(), source };
        match disk.list(&path).await {
            Err(error) if error.kind() == DiskErrorKind::NotFound => {}
            Err(error) => {
                directory.health().operation_failed(&error);
                return Err(failed(error.into()));
            }
            Ok(_) => {
                self.check_case(directory, topic_partition).await?;
                return Err(CreateError::Occupied {
                    topic_partition: topic_partition.clone(),
                    path,
                });
            }
        }
        let forgotten = directory.forget_checkpoints(disk, topic_partition).await;
        forgotten.map_err(|error| failed(error.into()))?;
        let log = match self.create_log(directory, new, path.clone(), now_ms).await {
            Ok(log) => log,
            Err(error) => {
                self.undo(directory, &path, &error).await;
                return Err(failed(error));
            }
        };
        let name = topic_partition.clone();
        let topic_id = Some(new.topic_id);
        let partition =
            PartitionLog::new(name, topic_id, directory.clone(), log, None, new.is_incomplete);
        Ok(Arc::new(partition))
    }

    /// Checks that the file system does not confuse `name` with a partition in `directory`.
    pub(super) async fn check_case(
        &self,
        directory: &Arc<LogDirectory>,
        name: &TopicPartition,
    ) -> Result<(), CreateError> {
        let partitions = self.table().all();
        let similar = partitions.into_iter().find(|partition| {
            let other = partition.topic_partition();
            other.partition == name.partition
                && other.topic.as_str().eq_ignore_ascii_case(name.topic.as_str())
                && Arc::ptr_eq(&partition.directory(), directory)
        });
        if let Some(similar) = similar
            && self.disk.list(&directory.path().join(name.to_string())).await.is_ok()
        {
            let found = similar.topic_partition().clone();
            return Err(CreateError::CaseCollision { topic_partition: name.clone(), found });
        }
        Ok(())
    }

    async fn create_log(
        &self,
        directory: &LogDirectory,
        new: &NewPartition,
        path: PathBuf,
        now_ms: i64,
    ) -> Result<Log, LogError> {
        let disk = self.disk.as_ref();
        disk.create_directories(&path).await?;
        if new.is_incomplete {
            incomplete::write(disk, &path).await?;
        }
        let topic_id = new.topic_id;
        let metadata = path.join(PartitionMetadata::FILE_NAME);
        checkpoint::save(disk, &metadata, &PartitionMetadata { topic_id }).await?;
        directory.names.sync(disk, directory.path()).await?;
        let options = OpenOptions {
            jitter_seed: jitter_seed(self.settings.jitter_seed, &new.topic_partition),
            ..OpenOptions::new(path, new.config.clone(), now_ms)
        };
        Log::open(self.disk.clone(), directory.health().clone(), options).await
    }

    /// Removes what a failed creation has left, so that the partition can be created elsewhere.
    async fn undo(&self, directory: &LogDirectory, path: &Path, error: &LogError) {
        if !error.is_disk_full() {
            directory.fail(path, error.clone());
            return;
        }
        let disk = self.disk.as_ref();
        let removed = match if_there(disk.remove_directory(path).await) {
            Ok(Some(())) => disk.sync_directory(directory.path()).await,
            gone => gone.map(drop),
        };
        // The directory is offline then, which is all that follows.
        let _ = directory.note(removed);
    }
}

/// Whether a partition is another topic's, in a directory that has failed. The topic that is there
/// now has this id, so the other one was deleted, and nobody can have its partition deleted here.
fn is_left_behind(partition: &PartitionLog, topic_id: Uuid) -> bool {
    let found = partition.topic_id.get();
    found.is_some_and(|found| *found != topic_id) && !partition.directory().is_online()
}

/// A number for each partition, the same at each start.
pub(super) fn jitter_seed(seed: u64, partition: &TopicPartition) -> u64 {
    // FNV-1a.
    let name = partition.to_string();
    name.bytes().fold(seed ^ 0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}

/// The longest name of a directory, in bytes, on the file systems that matter.
const NAME_SIZE_MAX: usize = 255;

pub(super) fn is_name_of_directory(name: &str) -> bool {
    name.len() <= NAME_SIZE_MAX && PartitionDirectoryName::parse(name).is_some()
}
