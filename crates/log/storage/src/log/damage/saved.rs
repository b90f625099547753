//! Saves the records that a follower truncates although they were, or may have been, committed.
//!
//! The records are kept as segment files in a subdirectory of the partition's directory, which
//! Apache Kafka ignores.
//!
//! Invariants:
//! - Every saved batch is durable in the subdirectory before the batch is removed from the log.
//! - Only the tail of the segment that contains the truncation point is copied. Later segments are
//!   moved, newest first.
//! - If the disk has no space for the copy or for the renames, the log stays unchanged.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::ids::Offset;

use crate::disk::{DirectoryEntry, DiskError, if_there};
use crate::log::startup::cut_off;
use crate::log::state::LogEnd;
use crate::log::writer::Writer;
use crate::log::{Log, LogError, files};
use crate::names::{LogFileKind, LogFileName};
use crate::segment::Segment;

/// The longest time for which [`SavedKind::Unconfirmed`] records are kept.
pub const UNCONFIRMED_RETENTION_MS: i64 = 7 * 24 * 60 * 60 * 1000;

/// The reason why records were saved to a subdirectory when they were removed from the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SavedKind {
    /// The records were truncated although they may have been committed: some were below the high
    /// watermark, or were written before an unclean election.
    Committed,
    /// The records were truncated after elections that this broker has missed, so it is unknown
    /// whether one of those elections was unclean.
    Undecided,
    /// The records were truncated, and are not known to have been committed.
    Unconfirmed,
    /// The records are the previous content of a log that was emptied in order to be replicated
    /// again.
    Replaced,
}

/// The parsed name of a directory with saved records, such as `truncated.{time}`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SavedName {
    pub kind: SavedKind,
    /// The time of the truncation, in milliseconds since 1970.
    pub saved_ms: i64,
}

/// A subdirectory of a partition that holds records saved by a truncation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedRecords {
    pub name: SavedName,
    pub path: PathBuf,
    /// The base offset of the first saved segment, or `None` if the directory has no segment.
    pub first_offset: Option<Offset>,
}

/// The kind of a subdirectory whose records may exist nowhere else, so that only an operator may
/// remove it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeptKind {
    /// See [`SavedKind::Committed`].
    Committed,
    /// See [`SavedKind::Undecided`].
    Undecided,
    /// Log recovery has truncated the records after a crash.
    CutOff,
}

impl KeptKind {
    /// Returns the kind of an entry in a partition's directory, if the entry must be kept.
    pub(crate) fn of(entry: &DirectoryEntry) -> Option<Self> {
        protocol::mutant!(moves_delete_saved_records { return None });
        if entry.is_directory && entry.name.starts_with(cut_off::DIRECTORY_PREFIX) {
            return Some(Self::CutOff);
        }
        match SavedName::of(entry)?.kind {
            SavedKind::Committed => Some(Self::Committed),
            SavedKind::Undecided => Some(Self::Undecided),
            SavedKind::Unconfirmed | SavedKind::Replaced => None,
        }
    }
}

impl SavedName {
    pub(in crate::log) fn of(entry: &DirectoryEntry) -> Option<Self> {
        let (_, time) = entry.name.split_once('.').filter(|_| entry.is_directory)?;
        let saved_ms = time.parse().ok()?;
        use SavedKind::{Committed, Replaced, Unconfirmed, Undecided};
        let kinds = [Committed, Undecided, Unconfirmed, Replaced].into_iter();
        kinds.map(|kind| Self { kind, saved_ms }).find(|name| name.to_string() == entry.name)
    }
}

impl fmt::Display for SavedName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            SavedKind::Committed => "truncated-committed",
            SavedKind::Undecided => "truncated-undecided",
            SavedKind::Unconfirmed => "truncated",
            SavedKind::Replaced => "replaced",
        };
        write!(formatter, "{kind}.{}", self.saved_ms)
    }
}

impl Log {
    /// Returns whether the partition's directory may have saved truncated records or `.damaged`
    /// files. This method does not access the disk.
    pub fn has_saved_records(&self) -> bool {
        self.lock().has_saved_records
    }

    /// Lists the subdirectories with records that truncations have saved. An operator may delete
    /// these directories at any time.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub async fn saved_records(&self) -> Result<Vec<SavedRecords>, DiskError> {
        let directory = self.directory();
        let mut saved = Vec::new();
        for name in self.saved_names(&directory).await? {
            let path = directory.join(name.to_string());
            let entries = if_there(self.disk.list(&path).await)?.unwrap_or_default();
            let segments = entries.iter().filter_map(|entry| LogFileName::parse(&entry.name));
            let first_offset = segments.map(|segment| segment.offset).min();
            saved.push(SavedRecords { name, path, first_offset });
        }
        Ok(saved)
    }

    /// Deletes the subdirectory `name` with all the saved records in it.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn remove_saved_records(&self, name: SavedName) -> Result<(), LogError> {
        let _removing = self.removing.lock().await;
        drop(self.lock_writer().await?);
        let removed = self.disk.remove_directory(&self.directory().join(name.to_string())).await;
        if_there(removed).map(drop).map_err(LogError::Disk)
    }

    /// Saves the batches from `cut` on, or all batches if `cut` is `None`, to a new subdirectory.
    /// Returns that directory, or `None` if there was nothing to save. Saving sets
    /// `writer.changing_files`, and the caller must then remove the batches from the log and clear
    /// the flag.
    pub(in crate::log) async fn save_tail(
        &self,
        writer: &mut Writer,
        segments: &[Arc<Segment>],
        cut: Option<LogEnd>,
        name: SavedName,
    ) -> Result<Option<PathBuf>, LogError> {
        let kept_count =
            cut.map_or(0, |cut| segments.partition_point(|it| it.base_offset() <= cut.segment));
        let (kept, removed) = segments.split_at(kept_count);
        let copied = kept.last().zip(cut).filter(|(last, cut)| cut.position < last.size());
        let moved: Vec<_> = removed.iter().rev().filter(|segment| segment.size() > 0).collect();
        if copied.is_none() && moved.is_empty() {
            return Ok(None);
        }
        let directory = self.directory();
        let saved = self.unused_path(&directory, name).await;
        let saved = saved.map_err(|error| self.disk_failed(error))?;
        if let Err(error) = self.copy_tail(&saved, copied).await {
            // The log still has every batch, so delete the incomplete copy.
            let _ = self.disk.remove_directory(&saved).await;
            return Err(self.disk_failed(error));
        }
        self.sync_directory().await?;
        self.lock().has_saved_records = true;
        writer.changing_files = true;
        for (index, segment) in moved.iter().enumerate() {
            if let Err(error) = self.move_segment(segment, &directory, &saved).await {
                if error.is_disk_full() {
                    for segment in moved[..index].iter().rev() {
                        self.move_segment(segment, &saved, &directory).await?;
                    }
                    self.sync_directory().await?;
                    let _ = self.disk.remove_directory(&saved).await;
                    writer.changing_files = false;
                }
                return Err(error);
            }
        }
        self.disk.sync_directory(&saved).await.map_err(|error| self.sync_failed(error))?;
        Ok(Some(saved))
    }

    async fn move_segment(
        &self,
        segment: &Segment,
        from: &Path,
        to: &Path,
    ) -> Result<(), LogError> {
        segment.cut_file().await.map_err(|error| self.disk_failed(error))?;
        segment.sync_log().await.map_err(|error| self.sync_failed(error))?;
        let path = |it| files::live_path(it, segment.base_offset(), LogFileKind::Records);
        self.disk.rename(&path(from), &path(to)).await.map_err(|error| self.disk_failed(error))
    }

    async fn copy_tail(
        &self,
        saved: &Path,
        copied: Option<(&Arc<Segment>, LogEnd)>,
    ) -> Result<(), DiskError> {
        self.disk.create_directories(saved).await?;
        let Some((segment, cut)) = copied else {
            return Ok(());
        };
        let path = files::live_path(saved, cut.offset, LogFileKind::Records);
        let range = cut.position..segment.size();
        files::copy_range(self.disk.as_ref(), segment.file().as_ref(), range, &path).await
    }

    /// Returns the path for a new directory of saved records. If necessary, the timestamp in `name`
    /// is increased beyond the timestamps of all existing directories, which makes the name unique.
    async fn unused_path(&self, directory: &Path, name: SavedName) -> Result<PathBuf, DiskError> {
        let used = self.saved_names(directory).await?;
        let next_ms = used.iter().map(|used| used.saved_ms.saturating_add(1));
        let saved_ms = next_ms.fold(name.saved_ms, i64::max);
        Ok(directory.join(SavedName { saved_ms, ..name }.to_string()))
    }

    async fn saved_names(&self, directory: &Path) -> Result<Vec<SavedName>, DiskError> {
        let entries = if_there(self.disk.list(directory).await)?.unwrap_or_default();
        Ok(entries.iter().filter_map(SavedName::of).collect())
    }
}
