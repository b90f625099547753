//! Finds batches in a segment by offset or by timestamp.

use protocol::compression::Decompressor;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::{BatchError, INFLATED_BYTES_MAX, StoredBatch};

use super::Segment;
use super::damage::Sound;
use super::offset_index::OffsetEntry;
use super::progress::Progress;
use super::scan::{BATCHES_CHUNK_BYTES, BatchAt, HEADERS_CHUNK_BYTES, Scan, ScanError, is_wrapper};
use super::time_index::TimeEntry;
use crate::disk::DiskError;

/// The record that a search by timestamp has found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimestampOffset {
    /// The record's timestamp, in milliseconds since 1970.
    pub timestamp: i64,
    /// The record's offset.
    pub offset: Offset,
    /// The leader epoch in which the record was written.
    pub leader_epoch: LeaderEpoch,
}

/// The result of a search by offset.
enum Located {
    /// The search found the first batch whose last offset is at or after the requested offset.
    Batch(BatchAt),
    /// All batches of the segment end before the requested offset.
    Nothing,
    /// The index entry at which the search started does not match the batch at the entry's
    /// position.
    WrongEntry,
}

impl Segment {
    /// Returns a scan over the batch headers between the byte positions `start` and `end`.
    pub(crate) fn scan_headers(&self, start: u64, end: u64) -> Scan {
        Scan::new(self.scanned_file(), self.base_offset, start..end, HEADERS_CHUNK_BYTES)
    }

    /// Returns a scan over whole batches between the byte positions `start` and `end`.
    pub(crate) fn scan_batches(&self, start: u64, end: u64) -> Scan {
        Scan::new(self.scanned_file(), self.base_offset, start..end, BATCHES_CHUNK_BYTES)
    }

    /// Returns the first batch whose last offset is at or after `offset`. The search stops at the
    /// byte position `end`.
    ///
    /// # Errors
    /// Fails on an I/O error, or if `offset` may be in a damaged part of the segment.
    pub(crate) async fn locate(
        &self,
        offset: Offset,
        end: u64,
    ) -> Result<Option<BatchAt>, ScanError> {
        // Every fetch runs this search, so skip the checksum of a last batch that reaches `offset`.
        // A wrong length in that batch could hide only later batches, which the search does not
        // need.
        let scan = |start| self.scan_headers(start, end).seeking(offset);
        let base_offset = self.base_offset;
        let is_before =
            |entry: &OffsetEntry| entry.position() > 0 && entry.last_offset(base_offset) <= offset;
        if let Some((entry, _)) = self.offset_index.last_where(is_before).await? {
            match self.locate_from(Some(entry), offset, scan(entry.position())).await? {
                Located::Batch(batch) => return Ok(Some(batch)),
                Located::Nothing => return Ok(None),
                Located::WrongEntry => {}
            }
        }
        match self.locate_from(None, offset, scan(0)).await? {
            Located::Batch(batch) => Ok(Some(batch)),
            Located::Nothing | Located::WrongEntry => Ok(None),
        }
    }

    /// Returns whether the segment has a batch whose base offset is exactly `offset`. Returns false
    /// if `offset` may be in a damaged part of the segment.
    pub(crate) async fn has_batch_at(&self, offset: Offset) -> Result<bool, DiskError> {
        match self.locate(offset, self.size()).await {
            Ok(batch) => Ok(batch.is_some_and(|batch| batch.base_offset() == offset)),
            Err(ScanError::Corrupt { .. }) => Ok(false),
            Err(ScanError::Disk(error)) => Err(error),
        }
    }

    /// Returns an exclusive upper bound for the offsets of all records before the byte `position`,
    /// taken from the first offset index entry at or after `position`. Returns `None` if that entry
    /// is missing or does not match its batch. `end` is the size of the segment in bytes.
    pub(crate) async fn offset_behind(
        &self,
        position: u64,
        end: u64,
    ) -> Result<Option<Offset>, DiskError> {
        let is_before = |entry: &OffsetEntry| entry.position() < position;
        let before = self.offset_index.last_where(is_before).await?;
        let place = before.map_or(0, |(_, count)| count);
        match self.offset_index.entry(place).await? {
            Some(entry) if !is_before(&entry) && self.is_entry_right(entry, end).await? => {
                Ok(Some(entry.last_offset(self.base_offset)))
            }
            _ => Ok(None),
        }
    }

    /// Returns the position of the last indexed batch that starts at or before `position`, or 0 if
    /// there is no such batch.
    pub(crate) async fn indexed_start(&self, position: u64) -> Result<u64, DiskError> {
        let is_before = |entry: &OffsetEntry| entry.position() <= position;
        let entry = self.offset_index.last_where(is_before).await?;
        Ok(entry.map_or(0, |(entry, _)| entry.position()))
    }

    /// Returns the position of the last indexed batch that ends before `offset`, or 0 if there is
    /// no such batch.
    pub(crate) async fn indexed_start_before(&self, offset: Offset) -> Result<u64, DiskError> {
        let is_before = |entry: &OffsetEntry| entry.last_offset(self.base_offset) < offset;
        let entry = self.offset_index.last_where(is_before).await?;
        Ok(entry.map_or(0, |(entry, _)| entry.position()))
    }

    /// Runs `scan` until it finds the first batch that reaches `offset`. If the scan starts at an
    /// index entry, `unconfirmed` is that entry, and the first batch must match it.
    async fn locate_from(
        &self,
        mut unconfirmed: Option<OffsetEntry>,
        offset: Offset,
        mut scan: Scan,
    ) -> Result<Located, ScanError> {
        loop {
            let Sound { batch, damage } = scan.next_sound().await?;
            if let Some(entry) = unconfirmed.take() {
                let is_of = |batch: &BatchAt| entry.is_of(batch, self.base_offset);
                if damage.is_some() || !batch.as_ref().is_some_and(is_of) {
                    return Ok(Located::WrongEntry);
                }
            }
            if let Some(damage) = damage {
                match &batch {
                    Some(batch) if self.first_offset(batch).await? <= offset => {}
                    _ => return Err(damage.into()),
                }
            }
            match batch {
                None => return Ok(Located::Nothing),
                Some(batch) if batch.last_offset() >= offset => return Ok(Located::Batch(batch)),
                Some(_) => {}
            }
        }
    }

    /// Returns the offset of the first record in `batch`. A compressed message with magic 0 or 1 is
    /// decompressed for this, because its header has only the last offset. If such a message is
    /// damaged, the base offset of the decoded header is returned.
    pub(crate) async fn first_offset(&self, batch: &BatchAt) -> Result<Offset, DiskError> {
        let known = batch.base_offset();
        if !is_wrapper(&batch.header) {
            return Ok(known);
        }
        let mut scan = self.scan_batches(batch.position, batch.end());
        let bytes = match scan.bytes(batch).await {
            Ok(bytes) => bytes,
            Err(ScanError::Corrupt { .. }) => return Ok(known),
            Err(ScanError::Disk(error)) => return Err(error),
        };
        let Ok(stored) = StoredBatch::parse(bytes, known.0) else {
            return Ok(known);
        };
        let mut decompressor = Decompressor::new();
        let first = match stored.is_message() {
            true => stored.records(&mut decompressor, INFLATED_BYTES_MAX).ok(),
            false => None,
        };
        let first = first.and_then(|mut records| records.next()?.ok());
        Ok(first.map_or(known, |first| Offset(first.offset)))
    }

    /// Returns whether a batch that matches the offset index `entry` starts at the entry's
    /// position.
    pub(super) async fn is_entry_right(
        &self,
        entry: OffsetEntry,
        end: u64,
    ) -> Result<bool, DiskError> {
        if entry.position() >= end {
            return Ok(false);
        }
        // Startup runs this for every segment and compares only the header, so avoid verifying the
        // batch's checksum.
        match self.scan_headers(entry.position(), end).seeking_first().next().await {
            Ok(Some(batch)) => Ok(entry.is_of(&batch, self.base_offset)),
            Ok(None) | Err(ScanError::Corrupt { .. }) => Ok(false),
            Err(ScanError::Disk(error)) => Err(error),
        }
    }

    /// Returns whether a time index `entry` is correct: the batch that contains the entry's offset
    /// must have the entry's timestamp as its maximum timestamp.
    pub(super) async fn is_time_right(
        &self,
        entry: TimeEntry,
        end: u64,
    ) -> Result<bool, DiskError> {
        let offset = entry.last_offset(self.base_offset);
        match self.locate(offset, end).await {
            Ok(batch) => Ok(batch.is_some_and(|batch| {
                let is_in = batch.base_offset() <= offset;
                is_in && batch.header.max_timestamp_ms == entry.timestamp
            })),
            Err(ScanError::Corrupt { .. }) => Ok(false),
            Err(ScanError::Disk(error)) => Err(error),
        }
    }

    /// Returns whether any batch from the last offset index entry to the end of the segment fails
    /// its checksum. Bytes that a scan over the batch headers already skips as damaged do not
    /// count.
    pub(crate) async fn has_corrupt_tail(&self) -> Result<bool, DiskError> {
        let mut scan = self.scan_headers(self.indexed_start(u64::MAX).await?, self.size());
        while let Some(batch) = scan.next_sound().await?.batch {
            if scan.check(&batch).await?.is_err() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the offset after the last intact batch before the byte `position`, or the segment's
    /// base offset if there is no such batch.
    pub(crate) async fn end_before(&self, position: u64) -> Result<Offset, DiskError> {
        let start = self.indexed_start(position.saturating_sub(1)).await?;
        let mut end = self.scan_batches(start, position).sound_end().await?;
        if end.is_none() {
            end = self.scan_batches(0, position).sound_end().await?;
        }
        Ok(end.unwrap_or(self.base_offset))
    }

    /// Verifies the segment's cached largest timestamp against the batch that should have that
    /// timestamp. On a mismatch, recomputes the value from all batch headers. Returns whether the
    /// value has changed.
    pub(crate) async fn confirm_largest(&self) -> Result<bool, DiskError> {
        let progress = self.progress();
        let Some(largest) = progress.largest else {
            return Ok(false);
        };
        let entry = TimeEntry::new(self.base_offset, largest.last_offset, largest.timestamp);
        if let Some(entry) = entry
            && self.is_time_right(entry, progress.size).await?
        {
            return Ok(false);
        }
        self.recompute_largest(largest.timestamp).await
    }

    /// Recomputes the largest timestamp from all batch headers, and returns whether the value has
    /// changed. A timestamp after `plausible_ms` counts only if its batch has a valid checksum.
    async fn recompute_largest(&self, plausible_ms: i64) -> Result<bool, DiskError> {
        let size = self.size();
        let (mut found, mut scan) = (Progress::empty(0), self.scan_headers(0, size));
        while let Some(batch) = scan.next_sound().await?.batch {
            if batch.header.max_timestamp_ms <= plausible_ms || scan.check(&batch).await?.is_ok() {
                found.note(&batch, u32::MAX);
            }
        }
        let mut current = self.lock();
        // The scan has not seen the batches that were appended in the meantime. With the scan's
        // result, those batches would expire early, so keep the current value in that case.
        let has_changed = current.size == size && found.largest != current.largest;
        if has_changed {
            current.largest = found.largest;
        }
        Ok(has_changed)
    }

    /// A flipped bit can move a batch's timestamp millions of years ahead, and the segment would
    /// then never expire. If the largest timestamp is after `now_ms` and its batch is corrupt,
    /// recomputes the value without such batches. Returns whether the value has changed.
    pub(crate) async fn discard_corrupt_future(&self, now_ms: i64) -> Result<bool, DiskError> {
        let progress = self.progress();
        let Some(largest) = progress.largest.filter(|largest| largest.timestamp > now_ms) else {
            return Ok(false);
        };
        let mut scan = self.scan_headers(0, progress.size);
        match self.locate(largest.last_offset, progress.size).await {
            Ok(Some(batch)) if scan.check(&batch).await?.is_ok() => Ok(false),
            Ok(_) | Err(ScanError::Corrupt { .. }) => self.recompute_largest(now_ms).await,
            Err(ScanError::Disk(error)) => Err(error),
        }
    }

    /// Returns the first record at or after `start_offset` whose timestamp is at least `timestamp`.
    /// The search skips damaged batches, and stops at the byte position `end`.
    pub(crate) async fn find_timestamp(
        &self,
        timestamp: i64,
        start_offset: Offset,
        end: u64,
    ) -> Result<Option<TimestampOffset>, ScanError> {
        let time_entry = self.time_index.last_where(|entry| entry.timestamp <= timestamp).await?;
        let mut from_offset = start_offset;
        if let Some((entry, _)) = time_entry {
            // The time index may be corrupt, so use the entry only if its batch confirms the entry.
            if self.is_time_right(entry, end).await? {
                from_offset = from_offset.max(entry.last_offset(self.base_offset));
            }
        }
        let first = match self.locate(from_offset, end).await {
            Ok(Some(first)) => first.position,
            Ok(None) => return Ok(None),
            // The offset is in a damaged range. Scan the whole segment, because intact records may
            // follow the damage.
            Err(ScanError::Corrupt { .. }) => 0,
            Err(error) => return Err(error),
        };
        let mut scan = self.scan_batches(first, end);
        while let Some(batch) = scan.next_sound().await?.batch {
            if batch.header.max_timestamp_ms < timestamp || batch.last_offset() < start_offset {
                continue;
            }
            let bytes = scan.bytes(&batch).await?;
            // If the batch is damaged, ignore the error and continue with the next batch.
            let found = StoredBatch::parse(bytes, batch.base_offset().0)
                .and_then(|batch| find_in_batch(&batch, timestamp, start_offset));
            if let Ok(Some(found)) = found {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }
}

/// Returns the first record in `batch` whose offset is at least `start_offset` and whose timestamp
/// is at least `timestamp`.
///
/// # Errors
/// Fails if the batch is corrupt.
pub fn find_in_batch(
    batch: &StoredBatch<'_>,
    timestamp: i64,
    start_offset: Offset,
) -> Result<Option<TimestampOffset>, BatchError> {
    batch.check_crc()?;
    let header = batch.header();
    let found = |timestamp, offset| {
        Some(TimestampOffset {
            timestamp,
            offset: Offset(offset),
            leader_epoch: LeaderEpoch(header.partition_leader_epoch),
        })
    };
    let mut decompressor = Decompressor::new();
    for record in batch.records(&mut decompressor, INFLATED_BYTES_MAX)? {
        let record = record?;
        if record.timestamp_ms >= timestamp && record.offset >= start_offset.0 {
            return Ok(found(record.timestamp_ms, record.offset));
        }
    }
    Ok(None)
}

impl OffsetEntry {
    /// Returns whether this index entry is consistent with `batch`, which was found at the entry's
    /// position.
    ///
    /// The entry's offset may be higher than the batch's last offset. Kafka before 4.0 indexed
    /// several batches with one entry, which has the position of the first batch and the offset of
    /// the last batch.
    pub(super) fn is_of(&self, batch: &BatchAt, base_offset: Offset) -> bool {
        batch.last_offset() <= self.last_offset(base_offset)
    }
}
