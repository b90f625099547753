//! Compares the indexes of a segment with its batches, while somebody else walks over these.
//!
//! Not the job of this module: mending anything. The files are read, once, before the first batch.
//!
//! Invariant: of each index only the first fault is reported; what is behind it may follow from it.

use std::path::Path;
use std::sync::Arc;
use std::vec;

use protocol::ids::Offset;

use super::index_file::{IndexEntry, IndexFile};
use super::offset_index::OffsetEntry;
use super::scan::BatchAt;
use super::time_index::TimeEntry;
use super::{ReadFrom, SectorReader, Segment};
use crate::disk::{Disk, DiskError, DiskFile, OpenMode, if_there};
use crate::names::{LogFileKind, LogFileName};

/// A fault in an index.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IndexFault {
    /// There is no file although there are batches.
    #[error("there is no such file")]
    Missing,
    /// The device cannot read a part of it.
    #[error("a sector is unreadable")]
    Unreadable,
    /// The size is not that of whole entries.
    #[error("{size_bytes} bytes are not a number of whole entries")]
    Size {
        /// The size of the file.
        size_bytes: u64,
    },
    /// An entry of the offset index is not that of a batch.
    #[error("entry {entry} has offset {offset} at position {position}, where no such batch begins")]
    Offset {
        /// Which entry, from 0 on.
        entry: usize,
        /// The offset in the entry.
        offset: Offset,
        /// The position in the entry, in bytes.
        position: u64,
    },
    /// An entry of the time index does not have the largest timestamp up to its batch.
    #[error("entry {entry} has timestamp {timestamp} at offset {offset}, which is not the largest")]
    Time {
        /// Which entry, from 0 on.
        entry: usize,
        /// The timestamp in the entry, in milliseconds.
        timestamp: i64,
        /// The offset in the entry.
        offset: Offset,
    },
    /// The time index of a segment that is full does not tell its largest timestamp.
    #[error("the largest timestamp {timestamp} is not in it")]
    Unfinished {
        /// The largest timestamp, in milliseconds.
        timestamp: i64,
    },
}

/// The indexes of a segment on the way through its batches.
#[derive(Debug)]
pub(crate) struct IndexCheck {
    base_offset: Offset,
    offsets: Entries<OffsetEntry>,
    times: Entries<TimeEntry>,
    largest_timestamp: i64,
    /// Of the last batch.
    last_offset: Offset,
    has_batches: bool,
    /// Of the last entry that was compared: they ascend, or a search among them goes astray.
    indexed_offset: Offset,
}

/// The entries of an index that are still to be compared.
#[derive(Debug)]
struct Entries<E> {
    rest: vec::IntoIter<E>,
    count: usize,
    last: Option<E>,
    fault: Option<IndexFault>,
}

impl IndexCheck {
    /// Reads the indexes of a segment.
    pub(crate) async fn open(
        disk: &dyn Disk,
        directory: &Path,
        base_offset: Offset,
    ) -> Result<Self, DiskError> {
        let path = |kind| directory.join(LogFileName::live(base_offset, kind).to_string());
        let offsets = if_there(disk.open(&path(LogFileKind::OffsetIndex), OpenMode::Read).await)?;
        let times = if_there(disk.open(&path(LogFileKind::TimeIndex), OpenMode::Read).await)?;
        Self::read(base_offset, offsets, times).await
    }

    /// Reads the indexes of a segment that is in use. An unreadable sector counts as zeros.
    pub(crate) async fn of(segment: &Segment, from: ReadFrom) -> Result<Self, DiskError> {
        let offsets = SectorReader::new(segment.offset_index.file(), from);
        let times = SectorReader::new(segment.time_index.file(), from);
        let (offset_file, time_file) = (Arc::clone(&offsets), Arc::clone(&times));
        let mut check = Self::read(segment.base_offset, Some(offset_file), Some(time_file)).await?;
        if offsets.has_failed_in(0..u64::MAX) {
            check.offsets.fail(IndexFault::Unreadable);
        }
        if times.has_failed_in(0..u64::MAX) {
            check.times.fail(IndexFault::Unreadable);
        }
        Ok(check)
    }

    async fn read(
        base_offset: Offset,
        offsets: Option<Arc<dyn DiskFile>>,
        times: Option<Arc<dyn DiskFile>>,
    ) -> Result<Self, DiskError> {
        Ok(Self {
            base_offset,
            offsets: Entries::read(offsets).await?,
            times: Entries::read(times).await?,
            largest_timestamp: -1,
            last_offset: base_offset,
            has_batches: false,
            indexed_offset: Offset(-1),
        })
    }

    /// That of the segment.
    pub(crate) const fn base_offset(&self) -> Offset {
        self.base_offset
    }

    /// Compares the entries of the next batch.
    pub(crate) fn note(&mut self, batch: &BatchAt) {
        let base_offset = self.base_offset;
        self.largest_timestamp = self.largest_timestamp.max(batch.header.max_timestamp_ms);
        self.last_offset = batch.last_offset();
        self.has_batches = true;
        while let Some((entry, found)) = self.offsets.next_if(|e| e.position() <= batch.position) {
            let offset = found.last_offset(base_offset);
            let is_here = found.position() == batch.position && found.is_of(batch, base_offset);
            if !is_here || offset <= self.indexed_offset {
                self.offsets.fail(wrong_offset(entry, found, base_offset));
            }
            self.indexed_offset = offset;
        }
        let is_here = |entry: &TimeEntry| entry.last_offset(base_offset) <= batch.last_offset();
        while let Some((entry, found)) = self.times.next_if(is_here) {
            let is_in = found.last_offset(base_offset) >= batch.base_offset();
            let is_largest = found.timestamp == self.largest_timestamp
                && found.timestamp == batch.header.max_timestamp_ms;
            if !is_in || !is_largest {
                self.times.fail(wrong_time(entry, found, base_offset));
            }
        }
    }

    /// The faults, once all batches were noted. `is_finished` says that nothing is added to the
    /// indexes any more.
    pub(crate) fn finish(mut self, is_finished: bool) -> Vec<(LogFileKind, IndexFault)> {
        if !self.has_batches {
            // There need not be indexes then.
            return Vec::new();
        }
        let base_offset = self.base_offset;
        if let Some((entry, found)) = self.offsets.next_if(|_| true) {
            self.offsets.fail(wrong_offset(entry, found, base_offset));
        }
        if let Some(last) = self.offsets.last.filter(|_| self.indexed_offset > self.last_offset) {
            let entry = self.offsets.count - 1;
            self.offsets.fail(wrong_offset(entry, last, base_offset));
        }
        if let Some((entry, found)) = self.times.next_if(|_| true) {
            self.times.fail(wrong_time(entry, found, base_offset));
        }
        let timestamp = self.largest_timestamp;
        let last = self.times.last.map_or(-1, |last| last.timestamp);
        if is_finished && last < timestamp {
            self.times.fail(IndexFault::Unfinished { timestamp });
        }
        let faults = [
            (LogFileKind::OffsetIndex, self.offsets.fault),
            (LogFileKind::TimeIndex, self.times.fault),
        ];
        let faults = faults.into_iter();
        faults.filter_map(|(name, fault)| Some((name, fault?))).collect()
    }
}

impl<E: IndexEntry> Entries<E> {
    async fn read(file: Option<Arc<dyn DiskFile>>) -> Result<Self, DiskError> {
        let mut entries = Vec::new();
        let mut fault = None;
        match file {
            None => fault = Some(IndexFault::Missing),
            Some(file) => {
                let size_bytes = file.size().await?;
                if size_bytes % E::SIZE as u64 == 0 {
                    entries = IndexFile::open(file).await?.entries().await?;
                } else {
                    fault = Some(IndexFault::Size { size_bytes });
                }
            }
        }
        Ok(Self {
            count: entries.len(),
            last: entries.last().copied(),
            rest: entries.into_iter(),
            fault,
        })
    }

    /// The next entry with its place, if it is as it should be; none behind a fault.
    fn next_if(&mut self, is_due: impl Fn(&E) -> bool) -> Option<(usize, E)> {
        let next = self.rest.as_slice().first().copied();
        let next = next.filter(|entry| self.fault.is_none() && is_due(entry))?;
        let place = self.count - self.rest.len();
        self.rest.next();
        Some((place, next))
    }

    fn fail(&mut self, fault: IndexFault) {
        self.fault.get_or_insert(fault);
    }
}

fn wrong_offset(entry: usize, found: OffsetEntry, base_offset: Offset) -> IndexFault {
    IndexFault::Offset { entry, offset: found.last_offset(base_offset), position: found.position() }
}

fn wrong_time(entry: usize, found: TimeEntry, base_offset: Offset) -> IndexFault {
    IndexFault::Time { entry, timestamp: found.timestamp, offset: found.last_offset(base_offset) }
}
