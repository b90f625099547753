//! Keeps the records that a replica has saved when the replica leaves its log directory, because
//! they may be the only copy. This concerns the subdirectories that only an operator removes:
//! `truncated-committed`, `truncated-undecided` and `cut-off`.
//!
//! A move or a reassignment renames the replica's directory to a `-delete` name as usual. If the
//! directory has saved records, its removal deletes only the other entries, and then gives the
//! directory a `-stray` name, which Apache Kafka also accepts. This needs no free space, and the
//! next startup repeats it after a crash.
//!
//! The deletion of a topic also deletes the saved records of its current replicas.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::delete::Deletion;
use super::{LogDirectories, LogDirectory};
use crate::disk::{DiskError, if_there, remove_if_there, rename_directory};
use crate::log::KeptKind;
use crate::names::{PartitionDirectoryName, PartitionDirectoryStage, TopicPartition};

/// A subdirectory with saved records in a `-stray` directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeftBehind {
    pub topic_partition: TopicPartition,
    pub kind: KeptKind,
    pub path: PathBuf,
}

impl LogDirectories {
    /// Lists the saved records that former replicas have left in a log directory.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn left_behind(
        &self,
        directory: &LogDirectory,
    ) -> Result<Vec<LeftBehind>, DiskError> {
        let mut found = Vec::new();
        for entry in self.disk.list(directory.path()).await? {
            let name = PartitionDirectoryName::parse(&entry.name).filter(|_| entry.is_directory);
            if let Some(name) = name
                && matches!(name.stage, PartitionDirectoryStage::Stray(_))
            {
                let kept = self.kept_in(&directory.path().join(entry.name)).await?;
                found.extend(kept.into_iter().map(|(kind, path)| LeftBehind {
                    topic_partition: name.topic_partition.clone(),
                    kind,
                    path,
                }));
            }
        }
        Ok(found)
    }

    /// Returns false if an operator has removed these records.
    pub async fn is_still_left(&self, records: &LeftBehind) -> bool {
        !matches!(if_there(self.disk.list(&records.path).await), Ok(None))
    }

    /// Schedules the removal of the `-delete` directory of a replica whose partition still exists.
    /// If the directory has saved records, the removal is due at once, so that those records are
    /// soon at their final path.
    pub(super) async fn leave(&self, path: PathBuf, directory: Arc<LogDirectory>, now_ms: i64) {
        // Ignore an error here, because the removal lists the directory again and reports it.
        match self.kept_in(&path).await.is_ok_and(|kept| !kept.is_empty()) {
            true => self.deletions().push(Deletion { path, directory, due_ms: now_ms }),
            false => self.remove_later(path, directory, now_ms),
        }
    }

    /// Durably deletes the saved records in the `-delete` directory at `path`.
    pub(super) async fn delete_kept(&self, path: &Path) -> Result<(), DiskError> {
        for (_, kept) in self.kept_in(path).await? {
            if_there(self.disk.remove_directory(&kept).await)?;
            self.disk.sync_directory(path).await?;
        }
        Ok(())
    }

    /// Removes a `-delete` directory, except for its saved records.
    pub(super) async fn remove_unless_kept(&self, deletion: &Deletion) -> Result<(), DiskError> {
        let (disk, Deletion { path, directory, .. }) = (self.disk.as_ref(), deletion);
        let entries = if_there(disk.list(path).await)?.unwrap_or_default();
        let has_kept = entries.iter().any(|entry| KeptKind::of(entry).is_some());
        let Some(stray) = stray_path(path).filter(|_| has_kept) else {
            return if_there(disk.remove_directory(path).await).map(drop);
        };
        for entry in entries.iter().filter(|entry| KeptKind::of(entry).is_none()) {
            match entry.is_directory {
                true => disk.remove_directory(&path.join(&entry.name)).await?,
                false => remove_if_there(disk, &path.join(&entry.name)).await?,
            }
        }
        disk.sync_directory(path).await?;
        rename_directory(disk, path, &stray).await?;
        directory.names.sync(disk, directory.path()).await?;
        directory.has_new_stray.notify_one();
        Ok(())
    }

    async fn kept_in(&self, path: &Path) -> Result<Vec<(KeptKind, PathBuf)>, DiskError> {
        let entries = if_there(self.disk.list(path).await)?.unwrap_or_default();
        let kept = entries.iter().filter_map(|it| Some((KeptKind::of(it)?, path.join(&it.name))));
        Ok(kept.collect())
    }
}

impl LogDirectory {
    /// Waits until a directory has received a `-stray` name since the last wait.
    pub async fn next_stray(&self) {
        self.has_new_stray.notified().await;
    }
}

/// Returns the `-stray` name that corresponds to a `-delete` name.
fn stray_path(deleted: &Path) -> Option<PathBuf> {
    let name = deleted.file_name()?.to_str()?.strip_suffix("-delete")?;
    Some(deleted.with_file_name(format!("{name}-stray")))
}
