//! Saves the intact records that recovery truncates from a log. `super::recovery` decides where the
//! log is truncated.
//!
//! The records go to a `cut-off.{number}` subdirectory of the partition's directory, as segment
//! files that can be dumped or moved into another log. Only an operator reads or deletes those
//! files.
//!
//! Invariants:
//! - The saved records are durable in the subdirectory before they are removed from the log. A
//!   second crash may leave the records in both places.
//! - The subdirectory is created before any intact record is truncated. If the disk has no space
//!   for the subdirectory or the records, a log without other replicas is not truncated. A log with
//!   other replicas is truncated anyway: with a hole in its records, the replica would count as in
//!   sync, and could become the leader without acknowledged records.

use std::ops::Range;
use std::path::{Path, PathBuf};

use protocol::ids::Offset;

use super::leftovers::Listing;
use super::load::Loaded;
use super::recovery::Loader;
use crate::disk::{DiskError, OpenMode, if_there, remove_if_there};
use crate::log::files;
use crate::names::{LogFileKind, LogFileName, LogFileStage};
use crate::segment::{BATCHES_CHUNK_BYTES, Scan, Segment};

/// The name prefix of the directories for truncated records. A sequence number follows, as in
/// `cut-off.1`.
pub(in crate::log) const DIRECTORY_PREFIX: &str = "cut-off.";

impl Loader<'_> {
    /// Copies the part of the segment's file that recovery is about to truncate at `end_offset` to
    /// a `cut-off` directory, if that part has intact batches. `next` is the base offset of the
    /// next segment. Returns `None` if the truncation may proceed. If the disk is full and the
    /// records must stay in the log, returns the offset up to which they must stay.
    pub(in crate::log) async fn keep_end(
        &self,
        segment: &Segment,
        (end_offset, next): (Offset, Option<Offset>),
        listing: &Listing,
        loaded: &mut Loaded,
    ) -> Result<Option<Offset>, DiskError> {
        let (start, end) = (segment.size(), segment.file().size().await?);
        let sound_end = strict_scan(segment, start..end).sound_end().await?;
        let kept_end = match next {
            // The later segments are truncated too, unless they continue exactly at `end_offset`.
            // Their intact records also need to be saved.
            Some(next) if next != end_offset && self.has_sound_from(next, listing).await? => next,
            _ => match sound_end {
                Some(sound_end) => sound_end,
                None => return Ok(None),
            },
        };
        if !self.ensure_cut_off_directory(loaded).await? {
            return Ok(loaded.without_space(kept_end));
        }
        if sound_end.is_none() {
            return Ok(None);
        }
        // Copy to a `.cleaned` file first, because the next startup deletes such a file if a crash
        // leaves the copy incomplete.
        let name = LogFileName::staged(end_offset, LogFileKind::Records, LogFileStage::Cleaned);
        let path = self.directory.join(name.to_string());
        let keep = async {
            files::copy_range(self.disk, segment.file().as_ref(), start..end, &path).await?;
            self.keep_file(&path, end_offset, loaded).await
        };
        match keep.await {
            Err(error) if error.is_disk_full() => {
                remove_if_there(self.disk, &path).await?;
                Ok(loaded.without_space(kept_end))
            }
            kept => kept.map(|()| None),
        }
    }

    /// Returns whether any segment with a base offset of at least `from` has a batch that matches
    /// its checksum.
    pub(in crate::log) async fn has_sound_from(
        &self,
        from: Offset,
        listing: &Listing,
    ) -> Result<bool, DiskError> {
        for base_offset in listing.base_offsets.iter().filter(|base_offset| **base_offset >= from) {
            let path = files::live_path(&self.directory, *base_offset, LogFileKind::Records);
            let Some(file) = if_there(self.disk.open(&path, OpenMode::Read).await)? else {
                continue;
            };
            let end = file.size().await?;
            let mut scan = Scan::new(file, *base_offset, 0..end, BATCHES_CHUNK_BYTES);
            if scan.has_sound().await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Creates the `cut-off` directory for truncated records, unless this recovery has already
    /// created one. Returns false if the disk has no space for the directory.
    pub(in crate::log) async fn ensure_cut_off_directory(
        &self,
        loaded: &mut Loaded,
    ) -> Result<bool, DiskError> {
        if loaded.place.is_none() {
            match self.create_directory().await {
                Err(error) if error.is_disk_full() => return Ok(false),
                created => loaded.place = Some(created?),
            }
        }
        Ok(true)
    }

    /// Moves the `.log` files of the segments that recovery has dropped to the `cut-off` directory,
    /// if they have intact batches. A log with other replicas skips the files for which the disk
    /// has no space. Deletes the directory again if nothing was saved in it.
    pub(in crate::log) async fn keep_dropped(&self, loaded: &mut Loaded) -> Result<(), DiskError> {
        for segment in loaded.dropped.clone() {
            match self.keep_segment(&segment, loaded).await {
                Err(error) if loaded.is_replicated() && error.is_disk_full() => {
                    loaded.has_deleted_sound = true;
                }
                kept => kept?,
            }
        }
        match loaded.place.take() {
            Some(unused) if loaded.kept_in.is_none() => self.disk.remove_directory(&unused).await,
            _ => Ok(()),
        }
    }

    async fn keep_segment(&self, segment: &Segment, loaded: &mut Loaded) -> Result<(), DiskError> {
        let end = segment.file().size().await?;
        if !strict_scan(segment, 0..end).has_sound().await? {
            return Ok(());
        }
        let base_offset = segment.base_offset();
        let path = files::live_path(&self.directory, base_offset, LogFileKind::Records);
        self.keep_file(&path, base_offset, loaded).await
    }

    async fn keep_file(
        &self,
        path: &Path,
        base_offset: Offset,
        loaded: &mut Loaded,
    ) -> Result<(), DiskError> {
        let name = LogFileName::live(base_offset, LogFileKind::Records).to_string();
        let directory = match loaded.place.take() {
            // Use a new directory if the current one already has a file of this name, because the
            // rename would overwrite that file.
            Some(directory) if !self.has_entry(&directory, &name).await? => directory,
            _ => self.create_directory().await?,
        };
        self.disk.rename(path, &directory.join(name)).await?;
        self.disk.sync_directory(&directory).await?;
        loaded.kept_in = Some(directory.clone());
        loaded.place = Some(directory);
        Ok(())
    }

    async fn has_entry(&self, directory: &Path, name: &str) -> Result<bool, DiskError> {
        Ok(self.disk.list(directory).await?.iter().any(|entry| entry.name == name))
    }

    async fn create_directory(&self) -> Result<PathBuf, DiskError> {
        let entries = self.disk.list(&self.directory).await?;
        let numbers = entries.iter().filter_map(|entry| entry.name.strip_prefix(DIRECTORY_PREFIX));
        let last = numbers.filter_map(|number| number.parse::<u32>().ok()).max();
        let number = last.map_or(1, |last| last.saturating_add(1));
        let directory = self.directory.join(format!("{DIRECTORY_PREFIX}{number}"));
        self.disk.create_directories(&directory).await?;
        self.disk.sync_directory(&self.directory).await?;
        Ok(directory)
    }
}

impl Loaded {
    /// Decides whether to truncate intact records up to `end` that cannot be saved because the disk
    /// is full. For a log with other replicas, sets `has_deleted_sound` and returns `None`, which
    /// lets the truncation proceed. For any other log, returns `end`, up to which the records must
    /// stay.
    fn without_space(&mut self, end: Offset) -> Option<Offset> {
        self.has_deleted_sound = self.is_replicated();
        (!self.is_replicated()).then_some(end)
    }
}

/// Returns a scan that fails at an unreadable sector instead of reading zeros, because recovery
/// must not truncate bytes that it cannot read.
fn strict_scan(segment: &Segment, bytes: Range<u64>) -> Scan {
    Scan::new(segment.file().clone(), segment.base_offset(), bytes, BATCHES_CHUNK_BYTES)
}
