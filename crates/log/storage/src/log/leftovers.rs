//! Lists the directory of a partition, and finishes or undoes operations that a crash has cut
//! short.
//!
//! - `.deleted`: the file was on its way out; it goes now.
//! - `.cleaned`: the cleaner had not finished; it goes.
//! - `.swap`: complete. The segments it was made from go, and it takes their place; unless there is
//!   a `.cleaned` file at or below its offset, which means that others of its kind are missing.
//! - An index without its records goes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use protocol::ids::{LeaderEpoch, Offset};

use super::damaged_copies::is_damaged_copy;
use super::discard::DiscardMarker;
use super::epoch_marker::EpochMarker;
use super::files::{self, SEGMENT_KINDS};
use super::recovery::LoadError;
use super::saved::SavedName;
use crate::checkpoint::{IndexChecksum, ListedSegments};
use crate::disk::{self, DirectoryEntry, Disk, DiskError, OpenMode};
use crate::names::{LogFileKind, LogFileName, LogFileStage};
use crate::segment::{ReadFrom, Scan, SectorReader};

/// The size of one read of a leftover file.
const CHUNK_BYTES: usize = 64 * 1024;

/// The files in use.
#[derive(Debug, Default)]
pub(super) struct Listing {
    /// The whole directory, before it was tidied.
    pub(super) found: Vec<DirectoryEntry>,
    /// Of the segments, ascending.
    pub(super) base_offsets: Vec<Offset>,
    /// Of the segments whose file with the records has no bytes.
    pub(super) empty: BTreeSet<Offset>,
    /// Of the segments that have an offset index.
    pub(super) offset_indexes: BTreeSet<Offset>,
    /// Of the segments that have an index of aborted transactions.
    pub(super) transaction_indexes: BTreeSet<Offset>,
    /// Of the producer snapshots, ascending.
    pub(super) snapshots: Vec<Offset>,
    /// Whether there is a directory with truncated records.
    pub(super) has_saved_records: bool,
    /// The marker of a truncation that was to empty the log.
    pub(super) discard: Option<DiscardMarker>,
    /// The marker of the recent leader epochs.
    pub(super) epoch_marker: Option<EpochMarker>,
    /// Offsets of the segments in the inventory whose files were not found.
    pub(super) covered: BTreeSet<Offset>,
    /// The recent leader epochs according to the inventory, by their start offsets.
    pub(super) epochs: BTreeMap<Offset, LeaderEpoch>,
    /// The checksums of the transaction indexes according to the inventory.
    pub(super) aborted: BTreeMap<Offset, IndexChecksum>,
}

/// A file of a segment, or a producer snapshot.
pub(super) struct LogFile {
    pub(super) name: LogFileName,
    /// In bytes.
    pub(super) size: u64,
}

impl Listing {
    /// Tidies a directory up and lists what is left. The leftovers first update the inventory.
    pub(super) async fn tidy(
        disk: &dyn Disk,
        directory: &Path,
        listed: Option<&mut ListedSegments>,
    ) -> Result<Self, LoadError> {
        let entries = disk.list(directory).await?;
        let has_saved_records =
            entries.iter().any(|entry| SavedName::of(entry).is_some() || is_damaged_copy(entry));
        let files = log_files(&entries);
        if let Some(listed) = listed {
            listed.account_for(disk, directory, &files).await?;
        }
        let incomplete_from = files
            .iter()
            .filter(|file| file.name.stage == LogFileStage::Cleaned)
            .map(|file| file.name.offset)
            .min();
        let mut swaps = Vec::new();
        let mut live = Vec::new();
        for file in files {
            let name = file.name;
            match name.stage {
                LogFileStage::Live => live.push(file),
                LogFileStage::Swap if incomplete_from.is_none_or(|from| name.offset < from) => {
                    swaps.push(name);
                }
                LogFileStage::Deleted(_) | LogFileStage::Cleaned | LogFileStage::Swap => {
                    disk.remove_file(&directory.join(name.to_string())).await?;
                }
            }
        }
        if !swaps.is_empty() {
            finish_swap(disk, directory, &swaps).await?;
            live = list(disk, directory).await?;
        }
        Ok(Self {
            has_saved_records,
            discard: entries.iter().find_map(|entry| DiscardMarker::parse(&entry.name)),
            epoch_marker: epoch_marker(disk, directory, &entries).await?,
            found: entries,
            ..Self::of_live(disk, directory, &live).await?
        })
    }

    /// `files` are those in use, by ascending offset.
    async fn of_live(
        disk: &dyn Disk,
        directory: &Path,
        files: &[LogFile],
    ) -> Result<Self, DiskError> {
        let mut listing = Self::default();
        for file in files.iter().filter(|file| file.name.kind == LogFileKind::Records) {
            listing.base_offsets.push(file.name.offset);
            if file.size == 0 {
                listing.empty.insert(file.name.offset);
            }
        }
        for LogFile { name, .. } in files {
            let has_records = listing.base_offsets.binary_search(&name.offset).is_ok();
            match name.kind {
                LogFileKind::Records => {}
                LogFileKind::ProducerSnapshot => listing.snapshots.push(name.offset),
                _ if !has_records => {
                    disk.remove_file(&directory.join(name.to_string())).await?;
                }
                LogFileKind::TransactionIndex => {
                    listing.transaction_indexes.insert(name.offset);
                }
                LogFileKind::OffsetIndex => {
                    listing.offset_indexes.insert(name.offset);
                }
                LogFileKind::TimeIndex => {}
            }
        }
        Ok(listing)
    }
}

/// A cancelled append can leave several markers. None of them is known to be current, so they are
/// removed.
async fn epoch_marker(
    disk: &dyn Disk,
    directory: &Path,
    entries: &[DirectoryEntry],
) -> Result<Option<EpochMarker>, DiskError> {
    let mut markers = Vec::from_iter(entries.iter().filter_map(|it| EpochMarker::parse(&it.name)));
    if markers.len() > 1 {
        for marker in markers.drain(..) {
            disk.remove_file(&directory.join(marker.to_string())).await?;
        }
    }
    Ok(markers.pop())
}

/// The files of segments and the snapshots in a directory, by ascending offset.
async fn list(disk: &dyn Disk, directory: &Path) -> Result<Vec<LogFile>, DiskError> {
    Ok(log_files(&disk.list(directory).await?))
}

fn log_files(entries: &[DirectoryEntry]) -> Vec<LogFile> {
    let files = entries.iter().filter(|entry| !entry.is_directory);
    let files = files.filter_map(|entry| {
        let name = LogFileName::parse(&entry.name)?;
        Some(LogFile { name, size: entry.size })
    });
    let mut files: Vec<_> = files.collect();
    files.sort_unstable_by_key(|file| file.name);
    files
}

/// Replaces segments by the swap files that were made from them.
async fn finish_swap(
    disk: &dyn Disk,
    directory: &Path,
    swaps: &[LogFileName],
) -> Result<(), LoadError> {
    let mut replaced = Vec::new();
    for swap in swaps.iter().filter(|swap| swap.kind == LogFileKind::Records) {
        let end = end_of_file(disk, directory, *swap).await?;
        replaced.push(swap.offset..end.max(swap.offset.next()));
    }
    let first = replaced.iter().map(|range| range.start).min();
    let end = replaced.iter().map(|range| range.end).max();
    if let (Some(first), Some(end)) = (first, end) {
        for LogFile { name, .. } in list(disk, directory).await? {
            let is_segment = SEGMENT_KINDS.contains(&name.kind);
            let is_replaced = (first..end).contains(&name.offset);
            if name.stage == LogFileStage::Live && is_segment && is_replaced {
                disk::remove_if_there(disk, &directory.join(name.to_string())).await?;
            }
        }
        // Once the new segments have their names, a second crash must not bring the others back.
        disk.sync_directory(directory).await?;
    }
    for swap in swaps {
        let from = directory.join(swap.to_string());
        let live = files::live_path(directory, swap.offset, swap.kind);
        disk.rename(&from, &live).await?;
    }
    Ok(disk.sync_directory(directory).await?)
}

/// The offset after the last batch of a segment file. A bad sector counts as corrupt bytes, but is
/// an error in a swap file, which must then not replace intact segments.
pub(super) async fn end_of_file(
    disk: &dyn Disk,
    directory: &Path,
    name: LogFileName,
) -> Result<Offset, DiskError> {
    let mut file = disk.open(&directory.join(name.to_string()), OpenMode::Read).await?;
    let size = file.size().await?;
    if name.stage != LogFileStage::Swap {
        file = SectorReader::new(&file, ReadFrom::PageCache);
    }
    let mut scan = Scan::new(file, name.offset, 0..size, CHUNK_BYTES);
    let mut end = name.offset;
    while let Some(batch) = scan.next_sound().await?.batch {
        end = batch.next_offset();
    }
    Ok(end)
}
