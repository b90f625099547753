//! Cleans one log: builds the offset map of its dirty part, and then rewrites its segments.
//!
//! The `manager` module decides which log to clean, and when.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::mutant;
use protocol::records::{BatchHeader, StoredBatch};

use super::filter::{self, Codecs, FilterError, Rules, Verdict};
use super::grouping::{self, GroupLimits, GroupMember};
use super::offset_map::{KeyHasher, OffsetMap};
use super::range::CleaningRange;
use super::transactions::TransactionTracker;
use super::{CleanerSettings, CleaningError, CleaningStatistics, Pace};
use crate::log::{CleanedSegment, CompactionView, Log};
use crate::segment::{BatchAt, IndexSettings, Scan, ScanError, Segment};
use protocol::records::INFLATED_BYTES_MAX;

/// The minimum number of bytes that the cleaner processes between calls to its throttle ([`Pace`]).
const PACE_BYTES: u64 = 64 * 1024;

/// Compacts one log at a time, and reuses its compression buffers between batches.
pub struct Cleaner {
    settings: CleanerSettings,
    hasher: KeyHasher,
    codecs: Codecs,
}

/// The state of one cleaning in progress.
struct Cleaning<'a> {
    cleaner: &'a mut Cleaner,
    log: &'a Log,
    view: CompactionView,
    range: CleaningRange,
    pace: &'a dyn Pace,
    /// The bytes processed since the last call to the throttle (`pace`).
    unpaced_bytes: u64,
    now_ms: i64,
    /// True once this cleaning has skipped an uncleanable segment. Tombstones after that segment
    /// must not expire, because they may delete records in the segment.
    is_behind_damage: bool,
    statistics: CleaningStatistics,
}

/// The cleaned segment that is being written, with its write buffer.
struct Output {
    cleaned: CleanedSegment,
    index: IndexSettings,
    /// The retained batches that have not been written to the segment file yet.
    bytes: Vec<u8>,
    headers: Vec<BatchHeader>,
}

impl Cleaner {
    /// Creates a cleaner with the given limits and key hasher.
    pub fn new(settings: CleanerSettings, hasher: KeyHasher) -> Self {
        Self { settings, hasher, codecs: Codecs::default() }
    }

    /// Compacts as much of `range` as fits in the offset map. Returns the new first dirty offset
    /// and the cleaning's statistics. If the cleaning is aborted, the segments that it has already
    /// replaced stay replaced.
    ///
    /// # Errors
    /// When the cleaning is aborted, the log changes concurrently (for example by a truncation),
    /// the disk fails or is full, or the cleaning finds new damage in a segment. Later cleanings
    /// skip the damaged segment.
    pub async fn clean(
        &mut self,
        log: &Log,
        range: CleaningRange,
        pace: &dyn Pace,
        now_ms: i64,
    ) -> Result<(Offset, CleaningStatistics), CleaningError> {
        let _cleaning = log.cleaning.lock().await;
        // Abort if a repair or truncation has moved the first dirty offset back since `range` was
        // computed.
        if log.cleaned_to().is_some_and(|to| to.max(log.local_start_offset()) < range.first_dirty) {
            return Err(CleaningError::GivenUp);
        }
        let mut cleaning = Cleaning {
            cleaner: self,
            log,
            view: log.compaction_view(),
            range,
            pace,
            unpaced_bytes: 0,
            now_ms,
            is_behind_damage: false,
            statistics: CleaningStatistics::default(),
        };
        let cleaned = cleaning.perform().await;
        if let Some(place) = cleaned.as_ref().err().and_then(CleaningError::damaged_place)
            && !log.leave_uncleaned(&cleaning.view, place.offset())
        {
            return Err(CleaningError::GivenUp);
        }
        cleaned
    }
}

impl Cleaning<'_> {
    async fn perform(&mut self) -> Result<(Offset, CleaningStatistics), CleaningError> {
        let map = self.build_map().await?;
        let end = map.latest_offset().next().max(self.range.first_dirty);
        let mut tracker = TransactionTracker::default();
        for group in self.groups(end) {
            mutant!(cleanings_forget_open_transactions {
                tracker = TransactionTracker::default();
            });
            match self.view.segments[group.start].progress().is_uncleanable {
                true => self.pass_uncleanable(&mut tracker),
                false => self.clean_neighbors(group, &map, &mut tracker).await?,
            }
        }
        let limits = self.cleaner.settings.map;
        self.statistics.map_utilization = map.key_count() as f64 / limits.keys_max().max(1) as f64;
        self.log.note_cleaned(&self.view, end);
        Ok((end, self.statistics))
    }

    /// Builds the map from each key to its latest offset, over as much of the log's dirty part as
    /// fits in memory.
    async fn build_map(&mut self) -> Result<OffsetMap, CleaningError> {
        let (start, end) = (self.range.first_dirty, self.range.first_uncleanable);
        let keys_expected = u64::try_from(end.0 - start.0).unwrap_or(0);
        let cleaner = &self.cleaner;
        let mut map = OffsetMap::new(&cleaner.hasher, cleaner.settings.map, keys_expected);
        let mut tracker = TransactionTracker::default();
        tracker.expect(self.log.aborted_transactions(start, end));
        let segments = self.view.segments.clone();
        for (index, segment) in segments.iter().enumerate() {
            let next = self.end_of(index);
            if next <= start || segment.base_offset() >= end {
                continue;
            }
            let is_uncleanable = segment.progress().is_uncleanable;
            if !is_uncleanable && !self.map_segment(segment, next, &mut map, &mut tracker).await? {
                break;
            }
            map.set_latest_offset(Offset(next.min(end).0 - 1));
        }
        Ok(map)
    }

    /// Adds the keys of the segment's dirty records to `map`. Returns false if the map filled up
    /// first.
    async fn map_segment(
        &mut self,
        segment: &Arc<Segment>,
        end: Offset,
        map: &mut OffsetMap,
        tracker: &mut TransactionTracker,
    ) -> Result<bool, CleaningError> {
        let start = self.range.first_dirty;
        let located = segment.locate(start, segment.size()).await;
        let located = located.map_err(|error| scan_failed(self.log, segment, error))?;
        let Some(first) = located else {
            return Ok(true);
        };
        let mut scan = self.scan(segment, first.position);
        while let Some((batch, bytes)) = next_batch(&mut scan, self.log, segment, end).await? {
            let size = bytes.len() as u64;
            let codecs = &mut self.cleaner.codecs;
            let noted = note_keys(bytes, start, map, tracker, codecs);
            let has_room = noted.map_err(|source| batch_failed(&batch, segment, source))?;
            self.statistics.map_bytes_read += size;
            if !has_room {
                return Ok(false);
            }
            if batch.last_offset() >= start {
                map.set_latest_offset(batch.last_offset());
            }
            self.step(size).await?;
        }
        Ok(true)
    }

    /// Groups the segments that start below both `end` and the end of the cleanable range. Each
    /// group is a range of indexes into `self.view.segments`. A segment that is marked as
    /// uncleanable forms a group of its own, and every other group is meant to become one cleaned
    /// segment.
    fn groups(&self, end: Offset) -> Vec<Range<usize>> {
        let segments = &self.view.segments;
        let end = end.min(self.range.first_uncleanable);
        let count = segments.partition_point(|segment| segment.base_offset() < end);
        let member = |(index, segment): (usize, &Arc<Segment>)| {
            let (offset_index_bytes, time_index_bytes) = segment.index_bytes();
            GroupMember {
                base_offset: segment.base_offset(),
                last_offset: Offset(self.end_of(index).0 - 1),
                size_bytes: segment.size(),
                offset_index_bytes,
                time_index_bytes,
                is_uncleanable: segment.progress().is_uncleanable,
                is_late: segment.is_late(&self.view.config),
            }
        };
        let cleaned = segments[..count].iter().enumerate();
        let members: Vec<_> = cleaned.map(member).collect();
        let limits = GroupLimits {
            segment_bytes: u64::from(self.view.config.segment_bytes),
            index_bytes: u64::from(self.view.config.segment_index_bytes),
        };
        grouping::group(&members, limits)
    }

    /// Skips an uncleanable segment without reading it.
    fn pass_uncleanable(&mut self, tracker: &mut TransactionTracker) {
        tracker.on_skipped_segment();
        self.is_behind_damage = true;
    }

    /// Cleans a group of adjacent segments into one segment. If the result would be too large,
    /// cleans each segment separately. A segment that is still too large is marked as uncleanable.
    async fn clean_neighbors(
        &mut self,
        group: Range<usize>,
        map: &OffsetMap,
        tracker: &mut TransactionTracker,
    ) -> Result<(), CleaningError> {
        let before = tracker.clone();
        match self.clean_group(group.clone(), map, tracker).await {
            Err(CleaningError::Outgrown) => *tracker = before,
            cleaned => return cleaned,
        }
        for index in group {
            let before = tracker.clone();
            match self.clean_group(index..index + 1, map, tracker).await {
                Err(CleaningError::Outgrown) => {
                    *tracker = before;
                    self.view.segments[index].set_uncleanable();
                    self.pass_uncleanable(tracker);
                }
                cleaned => cleaned?,
            }
        }
        Ok(())
    }

    /// Copies the retained records of a group of segments into a new segment, and swaps the new
    /// segment into the log.
    async fn clean_group(
        &mut self,
        group: Range<usize>,
        map: &OffsetMap,
        tracker: &mut TransactionTracker,
    ) -> Result<(), CleaningError> {
        let sources = self.view.segments[group.clone()].to_vec();
        let appended = sources.iter().map(|segment| segment.progress().appended_ms);
        let appended_ms = appended.max().unwrap_or(self.now_ms);
        let base_offset = sources[0].base_offset();
        let created = self.log.create_cleaned(base_offset, appended_ms).await;
        let segment = match created {
            Ok(segment) => segment,
            Err(error) => {
                let _ = self.log.drop_cleaned(base_offset).await;
                return Err(error.into());
            }
        };
        let mut output = Output {
            cleaned: CleanedSegment { segment, last_offset: None },
            index: self.log.index_settings(),
            bytes: Vec::new(),
            headers: Vec::new(),
        };
        let copied = self.copy_group(group, map, tracker, &mut output).await;
        let made = match copied {
            Ok(()) => {
                if !sources[0].is_late(&self.view.config) {
                    output.cleaned.segment.age_by_timestamps(&self.view.config);
                }
                let sealed = self.log.seal_cleaned(&output.cleaned.segment).await;
                sealed.map_err(CleaningError::from)
            }
            Err(error) => Err(error),
        };
        if let Err(error) = made {
            // Ignore a failure to delete the partial segment, because the original error is more
            // useful.
            let _ = self.log.drop_cleaned(base_offset).await;
            return Err(error);
        }
        let (log, view, cleaned) = (self.log, &self.view, &output.cleaned);
        // If the swap fails, do not delete the new segment's files, because the next startup may
        // need them to complete the swap.
        let is_replaced = log.replace_segments(view, &sources, cleaned, self.now_ms);
        if is_replaced.await? {
            return Ok(());
        }
        log.drop_cleaned(base_offset).await?;
        Err(CleaningError::GivenUp)
    }

    async fn copy_group(
        &mut self,
        group: Range<usize>,
        map: &OffsetMap,
        tracker: &mut TransactionTracker,
        output: &mut Output,
    ) -> Result<(), CleaningError> {
        let producers = self.log.last_records();
        let rules = Rules {
            map,
            producers: &producers,
            end: self.range.first_uncleanable,
            now_ms: self.now_ms,
            delete_retention_ms: self.view.config.delete_retention_ms,
            keeps_tombstones: self.is_behind_damage,
            copied_to: self.range.copied_to,
        };
        let segments = self.view.segments.clone();
        for index in group {
            let source = &segments[index];
            let end = self.end_of(index);
            tracker.expect(self.log.aborted_transactions(source.base_offset(), end));
            let mut scan = self.scan(source, 0);
            while let Some((batch, bytes)) = next_batch(&mut scan, self.log, source, end).await? {
                let view =
                    StoredBatch::parse(bytes, batch.base_offset().0).map_err(FilterError::from);
                let codecs = &mut self.cleaner.codecs;
                let verdict = view.and_then(|view| filter::judge(&view, &rules, tracker, codecs));
                let verdict = verdict.map_err(|source_| batch_failed(&batch, source, source_))?;
                self.statistics.bytes_read += bytes.len() as u64;
                let size = bytes.len() as u64;
                let written = match &verdict {
                    Verdict::Keep => output.take(batch.header, bytes),
                    Verdict::Rewrite(rewritten) => {
                        let header = BatchHeader::decode(rewritten);
                        output.take(header.expect("a batch was written"), rewritten)
                    }
                    Verdict::Drop => 0,
                };
                self.statistics.bytes_written += written;
                if output.size_bytes() > self.cleaner.settings.segment_bytes_max {
                    return Err(CleaningError::Outgrown);
                }
                if output.bytes.len() >= self.cleaner.settings.io_buffer_bytes {
                    output.write(self.log).await?;
                }
                self.step(size + written).await?;
            }
        }
        output.write(self.log).await?;
        for transaction in tracker.take_retained() {
            output.cleaned.segment.transactions().push(transaction);
        }
        Ok(())
    }

    /// Returns the base offset of the segment that follows `self.view.segments[index]`, or the
    /// maximum offset if there is no such segment.
    fn end_of(&self, index: usize) -> Offset {
        let next = self.view.segments.get(index + 1);
        next.map_or(Offset(i64::MAX), |next| next.base_offset())
    }

    fn scan(&self, segment: &Arc<Segment>, position: u64) -> Scan {
        let file = segment.file().clone();
        let chunk_bytes = self.cleaner.settings.io_buffer_bytes;
        let range = position..segment.size();
        Scan::new(file, segment.base_offset(), range, chunk_bytes)
    }

    /// Counts processed bytes. Once `PACE_BYTES` bytes have accumulated, waits for the throttle,
    /// and returns `GivenUp` if the throttle aborts the cleaning or the cleaner's view of the log
    /// is outdated, for example after a truncation.
    async fn step(&mut self, bytes: u64) -> Result<(), CleaningError> {
        self.unpaced_bytes += bytes;
        if self.unpaced_bytes < PACE_BYTES {
            return Ok(());
        }
        let goes_on = self.pace.pass(std::mem::take(&mut self.unpaced_bytes)).await;
        match goes_on && self.log.is_as_viewed(&self.view) {
            true => Ok(()),
            false => Err(CleaningError::GivenUp),
        }
    }
}

impl Output {
    fn size_bytes(&self) -> u64 {
        self.cleaned.segment.size() + self.bytes.len() as u64
    }

    /// Appends a batch to the write buffer, and returns the batch's size in bytes.
    fn take(&mut self, header: BatchHeader, batch: &[u8]) -> u64 {
        self.headers.push(header);
        self.bytes.extend_from_slice(batch);
        batch.len() as u64
    }

    async fn write(&mut self, log: &Log) -> Result<(), CleaningError> {
        let segment = &self.cleaned.segment;
        let written = segment.write(&self.bytes).await;
        written.map_err(|error| log.disk_failed(error))?;
        for header in self.headers.drain(..) {
            let position = segment.size();
            let batch = BatchAt { position, header };
            segment.note(&batch, self.index);
            self.cleaned.last_offset = Some(batch.last_offset());
        }
        self.bytes.clear();
        let written = segment.write_indexes_when_full().await;
        Ok(written.map_err(|error| log.disk_failed(error))?)
    }
}

/// Returns the next batch of the scan and its bytes, after verifying the batch's CRC.
async fn next_batch<'a>(
    scan: &'a mut Scan,
    log: &Log,
    segment: &Arc<Segment>,
    end_offset: Offset,
) -> Result<Option<(BatchAt, &'a [u8])>, CleaningError> {
    let next = scan.next().await;
    let Some(batch) = next.map_err(|error| scan_failed(log, segment, error))? else {
        return Ok(None);
    };
    batch.check_end(end_offset).map_err(|error| scan_failed(log, segment, error))?;
    let bytes = scan.bytes(&batch).await;
    let bytes = bytes.map_err(|error| scan_failed(log, segment, error))?;
    let checked = StoredBatch::parse(bytes, batch.base_offset().0);
    let checked = checked.and_then(|view| view.check_crc());
    checked.map_err(|error| batch_failed(&batch, segment, error.into()))?;
    Ok(Some((batch, bytes)))
}

/// Adds the keys of a batch's records from offset `start` on to `map`. Skips control batches and
/// aborted batches. Returns false if a key did not fit in the map.
fn note_keys(
    bytes: &[u8],
    start: Offset,
    map: &mut OffsetMap,
    tracker: &mut TransactionTracker,
    codecs: &mut Codecs,
) -> Result<bool, FilterError> {
    let view = StoredBatch::parse(bytes, start.0)?;
    let header = view.header();
    if header.attributes.is_control() {
        let record_type = filter::control_type(&view, &mut codecs.decompressor)?;
        tracker.on_control(header, record_type);
        mutant!(markers_replace_each_other {
            for record in view.records(&mut codecs.decompressor, INFLATED_BYTES_MAX)? {
                let record = record?;
                map.put(record.key.unwrap_or_default(), Offset(record.offset));
            }
            return Ok(map.settle());
        });
        return Ok(true);
    }
    if tracker.on_records(header) {
        return Ok(true);
    }
    for record in view.records(&mut codecs.decompressor, INFLATED_BYTES_MAX)? {
        let record = record?;
        let Some(key) = record.key.filter(|_| record.offset >= start.0) else {
            continue;
        };
        if !map.put(key, Offset(record.offset)) {
            return Ok(false);
        }
    }
    Ok(map.settle())
}

fn scan_failed(log: &Log, segment: &Arc<Segment>, error: ScanError) -> CleaningError {
    match error {
        ScanError::Corrupt { position, source } => {
            let segment = segment.base_offset();
            CleaningError::Damaged { segment, position, source: source.into() }
        }
        error @ ScanError::Disk(_) => log.read_failed(segment, error).into(),
    }
}

const fn batch_failed(batch: &BatchAt, segment: &Segment, source: FilterError) -> CleaningError {
    let (segment, position) = (segment.base_offset(), batch.position);
    CleaningError::Damaged { segment, position, source }
}
