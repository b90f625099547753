//! Lists the directory of a partition at startup, and completes or rolls back the operations that a
//! crash has interrupted.
//!
//! - A `.deleted` file was awaiting deletion, and is deleted now.
//! - A `.cleaned` file is unfinished output of the cleaner, and is deleted.
//! - A `.swap` file is finished output of the cleaner, and replaces the segments from which it was
//!   built. If a `.cleaned` file exists at the same or a lower offset, the set of `.swap` files is
//!   incomplete, and the `.swap` file is deleted instead.
//! - An index file without a `.log` file is deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use protocol::ids::{LeaderEpoch, Offset};

use super::recovery::LoadError;
use crate::checkpoint::{IndexChecksum, ListedSegments};
use crate::disk::{self, DirectoryEntry, Disk, DiskError, OpenMode};
use crate::log::damage::damaged_copies::is_damaged_copy;
use crate::log::damage::saved::SavedName;
use crate::log::discard::DiscardMarker;
use crate::log::epoch_marker::EpochMarker;
use crate::log::files::{self, SEGMENT_KINDS};
use crate::names::{LogFileKind, LogFileName, LogFileStage};
use crate::segment::{ReadFrom, Scan, SectorReader};

/// The read size, in bytes, for scanning a `.swap` or `.deleted` segment file.
const CHUNK_BYTES: usize = 64 * 1024;

/// The live files of a partition at startup, and the facts that the segment inventory adds about
/// them.
#[derive(Debug, Default)]
pub(in crate::log) struct Listing {
    /// All entries that the directory had before leftover files were cleaned up.
    pub(in crate::log) found: Vec<DirectoryEntry>,
    /// The base offsets of the segments, in ascending order.
    pub(in crate::log) base_offsets: Vec<Offset>,
    /// The base offsets of the segments whose `.log` file is empty.
    pub(in crate::log) empty: BTreeSet<Offset>,
    /// The base offsets of the segments that have an offset index file.
    pub(in crate::log) offset_indexes: BTreeSet<Offset>,
    /// The base offsets of the segments that have a `.txnindex` file.
    pub(in crate::log) transaction_indexes: BTreeSet<Offset>,
    /// The offsets of the producer snapshots, in ascending order.
    pub(in crate::log) snapshots: Vec<Offset>,
    /// True if the directory has a subdirectory with records that a truncation has saved, or a
    /// `.damaged` file.
    pub(in crate::log) has_saved_records: bool,
    /// The marker file of an interrupted operation that was discarding the whole log, if any.
    pub(in crate::log) discard: Option<DiscardMarker>,
    /// The marker file whose name lists the recent leader epochs, if any.
    pub(in crate::log) epoch_marker: Option<EpochMarker>,
    /// One offset from each segment in the segment inventory for which no file with the listed base
    /// offset and size was found. A gap that contains such an offset is not explained by
    /// compaction.
    pub(in crate::log) covered: BTreeSet<Offset>,
    /// The recent leader epochs according to the segment inventory, keyed by their start offsets.
    pub(in crate::log) epochs: BTreeMap<Offset, LeaderEpoch>,
    /// The checksums of the transaction indexes according to the segment inventory, keyed by the
    /// segment's base offset.
    pub(in crate::log) aborted: BTreeMap<Offset, IndexChecksum>,
}

/// A file of a segment, or a producer snapshot.
pub(in crate::log) struct LogFile {
    pub(in crate::log) name: LogFileName,
    /// The size of the file in bytes.
    pub(in crate::log) size: u64,
}

impl Listing {
    /// Cleans up the leftovers of interrupted operations in `directory`, and lists the remaining
    /// files. Before the leftovers are deleted, they are used to update `listed`, the log's entries
    /// in the segment inventory.
    pub(in crate::log) async fn tidy(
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

    /// Builds the listing from the live `files`, which must be sorted by offset. Deletes index
    /// files that have no `.log` file.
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

/// Returns the directory's epoch marker, if there is exactly one. A canceled append can leave
/// several markers. All of them are then deleted, because it is unknown which marker is current.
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

/// Lists the segment files and producer snapshots in `directory`, sorted by offset.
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

/// Completes an interrupted swap: deletes the segments that the `.swap` files replace, and renames
/// the `.swap` files to their final names.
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
        // Make the deletions durable before the renames. Otherwise a second crash could bring back
        // the old segments with no `.swap` file left to replace them.
        disk.sync_directory(directory).await?;
    }
    for swap in swaps {
        let from = directory.join(swap.to_string());
        let live = files::live_path(directory, swap.offset, swap.kind);
        disk.rename(&from, &live).await?;
    }
    Ok(disk.sync_directory(directory).await?)
}

/// Scans a segment file, and returns the offset after its last batch. An unreadable sector is
/// skipped like corrupt bytes, except in a `.swap` file. There the sector causes an error, so that
/// an unreadable file does not replace intact segments.
pub(in crate::log) async fn end_of_file(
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
