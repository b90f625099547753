//! Finding out how far a segment has come: from its indexes where the batches confirm them, from
//! the batches where they do not.

use std::ops::Range;

use protocol::ids::Offset;

use super::damage::{Damage, Sound};
use super::offset_index::OffsetEntry;
use super::progress::{LargestTimestamp, Progress};
use super::scan::{Scan, ScanError};
use super::time_index::TimeEntry;
use super::{IndexSettings, Segment, unless_full};
use crate::disk::DiskError;

/// The result of a walk over a segment that is whole.
#[derive(Debug)]
pub(crate) struct Walked {
    /// The offset that follows its last sound batch.
    pub(crate) next_offset: Offset,
    /// The first damage on the way.
    pub(crate) damage: Option<Damage>,
    /// Whether the file ends within a batch.
    pub(crate) is_torn: bool,
}

/// The last entries of the indexes that are to be believed, and how many there are up to them.
#[derive(Debug, Clone, Copy)]
struct SureEntries {
    entry: OffsetEntry,
    offset_count: u64,
    /// None if no batch up to there has a timestamp.
    time_entry: Option<TimeEntry>,
    time_count: u64,
}

impl Segment {
    /// Takes the largest timestamp of a segment that is whole from its time index. Returns whether
    /// its indexes can be right, as far as their last entries tell.
    pub(crate) async fn load_sealed(&self, settings: IndexSettings) -> Result<bool, DiskError> {
        let size = self.size();
        let time_entry = self.time_index.last();
        let entry = self.offset_index.last();
        let is_entry_right = match entry {
            _ if size == 0 => true,
            Some(entry) => self.is_entry_right(entry, size).await?,
            // Too small for an entry, most likely; a large one is to be looked at.
            None => size <= u64::from(settings.interval_bytes),
        };
        let last = entry.map_or(0, |entry| entry.position());
        let plausible =
            is_entry_right && (time_entry.is_some() || self.lacks_timestamps(last..size).await?);
        if plausible {
            self.lock().largest = time_entry.map(|entry| self.largest_of(entry));
        }
        Ok(plausible)
    }

    /// The offsets between the last batch of a segment that is loaded and `next`, where the one
    /// behind it begins; none if there are none, or if the end is damaged.
    pub(crate) async fn gap_before(
        &self,
        next: Offset,
    ) -> Result<Option<Range<Offset>>, DiskError> {
        let start = self.offset_index.last().map_or(0, |entry| entry.position());
        // A start asks this of every segment, and no batch lies beyond `next`.
        let mut scan = self.scan_headers(start, self.size()).ending_at(next);
        let mut end = self.base_offset;
        loop {
            match scan.next().await {
                Ok(Some(batch)) => end = batch.next_offset(),
                Ok(None) => return Ok((end < next).then_some(end..next)),
                Err(ScanError::Corrupt { .. }) => return Ok(None),
                Err(ScanError::Disk(error)) => return Err(error),
            }
        }
    }

    /// Notes the batches behind the last index entry of a segment that is whole. Damaged bytes stay
    /// where they are. No batch lies beyond `end_offset`; `flushed_end` verifies the base offset of
    /// the last one.
    pub(crate) async fn load_tail(
        &self,
        settings: IndexSettings,
        end_offset: Offset,
        flushed_end: Option<Offset>,
    ) -> Result<Walked, DiskError> {
        let end = self.size();
        let start = self.rewind(Offset(i64::MAX)).await?;
        // A start does this for every partition, and a batch that ends the segment hides none.
        let scan = self.scan_headers(start, end).ending_at(end_offset);
        let walked = self.note_batches(scan.with_flushed_end(flushed_end), settings).await?;
        self.sync_remade_indexes(start, walked.next_offset).await?;
        Ok(walked)
    }

    /// Rebuilds the indexes of a segment that is whole from its headers. Damaged bytes stay
    /// where they are.
    pub(crate) async fn rebuild_indexes(
        &self,
        settings: IndexSettings,
    ) -> Result<Walked, DiskError> {
        let end = self.size();
        self.rewind(self.base_offset).await?;
        self.note_batches(self.scan_headers(0, end), settings).await
    }

    /// Takes the bytes of a scan, which starts where the segment ends for now, into the segment.
    async fn note_batches(
        &self,
        mut scan: Scan,
        settings: IndexSettings,
    ) -> Result<Walked, DiskError> {
        let mut walked = Walked { next_offset: self.base_offset, damage: None, is_torn: false };
        loop {
            let Sound { batch, damage } = scan.next_sound().await?;
            if let (None, Some(damage)) = (&batch, &damage) {
                walked.is_torn = scan.is_torn_at(damage.position).await?;
            }
            walked.damage = walked.damage.or(damage);
            let Some(batch) = batch else { break };
            self.pass_damage(batch.position);
            self.note(&batch, settings);
            walked.next_offset = batch.next_offset();
            unless_full(self.write_indexes_when_full().await)?;
        }
        self.pass_damage(scan.end);
        Ok(walked)
    }

    /// Takes damaged bytes up to `position` into the segment, if there are any.
    pub(crate) fn pass_damage(&self, position: u64) {
        self.lock().pass_damage(position);
    }

    /// Removes what lies behind `position`, where the first batch with offsets from `end` on
    /// starts, and makes that durable: were the cut undone by a crash, old batches would follow on
    /// new ones. The segment is one to append to afterwards.
    pub(crate) async fn truncate(
        &self,
        position: u64,
        end: Offset,
        settings: IndexSettings,
    ) -> Result<(), DiskError> {
        let start = self.rewind(end).await?;
        self.note_batches(self.scan_headers(start, position), settings).await?;
        self.transactions.truncate(end).await?;
        self.unseal(settings).await?;
        self.sync_remade_indexes(start, end).await?;
        self.cut_file().await?;
        self.log.sync().await
    }

    /// Makes indexes durable that had to be made again from the start although the batches before
    /// `offset` are: the next crash is to find entries for those that it has not torn.
    pub(crate) async fn sync_remade_indexes(
        &self,
        start: u64,
        offset: Offset,
    ) -> Result<(), DiskError> {
        if start > 0 || offset <= self.base_offset || self.offset_index.count() == 0 {
            return Ok(());
        }
        unless_full(self.offset_index.write_tail().await)?;
        unless_full(self.time_index.write_tail().await)?;
        self.offset_index.sync().await?;
        self.time_index.sync().await
    }

    /// Forgets everything behind the last index entry that surely lies below `offset`: the segment
    /// ends, for now, at the position returned, in bytes. What follows there is to be scanned and
    /// to be noted again, and then the segment is to be sealed or unsealed: until that is done the
    /// index files hold what was forgotten.
    pub(crate) async fn rewind(&self, offset: Offset) -> Result<u64, DiskError> {
        self.touch();
        let kept = self.sure_entries(offset).await?;
        let offsets = kept.map_or(0, |kept| kept.offset_count);
        let times = kept.map_or(0, |kept| kept.time_count);
        self.offset_index.rewind(offsets).await?;
        self.time_index.rewind(times).await?;
        let before = self.progress();
        let mut rewound = Progress::empty(before.created_ms);
        rewound.appended_ms = before.appended_ms;
        if let Some(kept) = kept {
            // A start does this for every partition, and only the header is used.
            let first = self.scan_headers(0, kept.entry.position()).seeking_first().next().await;
            rewound.first_timestamp = match first {
                Ok(first) => first.map(|batch| batch.header.max_timestamp_ms),
                Err(ScanError::Disk(error)) => return Err(error),
                Err(ScanError::Corrupt { .. }) => None,
            };
            rewound.size = kept.entry.position();
            rewound.largest = kept.time_entry.map(|entry| self.largest_of(entry));
        }
        *self.lock() = rewound;
        Ok(rewound.size)
    }

    /// The last entries of both indexes that belong to a batch below `offset`, provided that the
    /// batches confirm them; none if all has to be read. What a crash has left behind the entries
    /// that were synced can be anything.
    async fn sure_entries(&self, offset: Offset) -> Result<Option<SureEntries>, DiskError> {
        let base_offset = self.base_offset;
        if offset <= base_offset {
            return Ok(None);
        }
        let file_size = self.log.size().await?;
        let is_below =
            |entry: &OffsetEntry| entry.position() > 0 && entry.last_offset(base_offset) < offset;
        let Some((entry, offset_count)) = self.offset_index.last_where(is_below).await? else {
            return Ok(None);
        };
        if !self.is_entry_right(entry, file_size).await? {
            return Ok(None);
        }
        let last_offset = entry.last_offset(base_offset);
        let is_below = |entry: &TimeEntry| entry.last_offset(base_offset) <= last_offset;
        let (time_entry, time_count) = self.time_index.last_where(is_below).await?.unzip();
        let is_right = match time_entry {
            Some(time_entry) => self.is_time_right(time_entry, file_size).await?,
            None => self.lacks_timestamps(entry.position()..entry.position() + 1).await?,
        };
        let time_count = time_count.unwrap_or(0);
        Ok(is_right.then_some(SureEntries { entry, offset_count, time_entry, time_count }))
    }

    /// Whether neither the first batch nor one that begins in a range of bytes has a timestamp.
    /// Messages of magic 0 have none, and the time index of their segment is empty.
    async fn lacks_timestamps(&self, starts: Range<u64>) -> Result<bool, DiskError> {
        let end = self.log.size().await?;
        for starts in [0..1, starts] {
            let mut scan = self.scan_headers(starts.start, end);
            while let Some(batch) = scan.next_sound().await?.batch
                && batch.position < starts.end
            {
                if batch.header.max_timestamp_ms >= 0 {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    fn largest_of(&self, entry: TimeEntry) -> LargestTimestamp {
        LargestTimestamp {
            timestamp: entry.timestamp,
            last_offset: entry.last_offset(self.base_offset),
        }
    }
}
