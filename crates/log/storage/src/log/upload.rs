//! Reads a sealed segment for its upload to remote storage.
//!
//! Invariants:
//! - Only intact batches are returned, unless the caller accepts damage. The uploaded indexes are
//!   built from the intact batches.
//! - An upload holds no lock, and fails if its segment is truncated, replaced or deleted.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use tokio::task::coop::consume_budget;

use super::damage::scrub::SegmentView;
use super::{Log, LogError, LogPlace, ReadFrom, ScrubError, producers};
use crate::checkpoint::WholeFile;
use crate::disk::{DiskError, DiskFile};
use crate::segment::{
    AbortedCheck, BatchCheck, CheckStep, DamagedRange, IndexBuilder, ScanError, SectorReader,
};
use crate::transaction_index::AbortedTransaction;

/// The maximum distance between two entries of an uploaded offset index, in bytes. The distance is
/// capped because a remote read downloads at least the bytes between two entries.
const INDEX_INTERVAL_BYTES_MAX: u32 = 1 << 20;
/// The maximum number of damaged ranges that an upload reports. If there are more, the last
/// reported range is extended to cover all later damage.
const DAMAGE_COUNT_MAX: usize = 1000;

/// The reason why a segment cannot be uploaded.
#[derive(Debug, thiserror::Error)]
pub enum UploadError {
    /// The segment was truncated, replaced or deleted during the upload.
    #[error("the local segment has changed")]
    Changed,
    /// The segment is damaged, and has to be repaired before it is uploaded.
    #[error("the local segment {} is damaged", .0.offset())]
    Damaged(LogPlace),
    /// An operation on the local log failed, for example with an I/O error.
    #[error(transparent)]
    Log(#[from] LogError),
}

/// A reader for the part of a sealed segment that has to be uploaded, from the first batch that
/// remote storage lacks to the end of the segment.
#[derive(Debug)]
pub struct SegmentUpload<'a> {
    /// The offsets that the upload covers. The range ends at the next segment's base offset.
    pub offsets: Range<Offset>,
    /// The size of the uploaded part of the segment, in bytes.
    pub size: u64,
    /// The segment's largest timestamp, or the time of its last append if no record has a
    /// timestamp.
    pub newest_ms: i64,
    /// The aborted transactions whose abort markers are in the uploaded part of the segment.
    pub aborted: Vec<AbortedTransaction>,
    /// The damaged ranges that the upload includes. Their byte positions are relative to the start
    /// of the uploaded data.
    pub damage: Vec<DamagedRange>,
    /// The file and the byte range that is left to read. The field is set only if the caller
    /// accepts damage, in which case the bytes are returned without verification.
    unchecked: Option<(Arc<SectorReader>, Range<u64>)>,
    log: &'a Log,
    view: SegmentView,
    check: BatchCheck,
    /// The check of the segment's transaction index. The value is `None` if the index cannot be
    /// verified, because the upload skips batches or the segment has gaps or damage.
    aborted_check: Option<AbortedCheck>,
    next_offset: Offset,
    indexes: IndexBuilder,
}

impl Log {
    /// Starts an upload at the first batch that has offsets at or after `offsets.start`. Returns
    /// `None` unless that batch's segment is sealed and ends at or before `offsets.end`. If
    /// `accepts_damage` is set, the whole segment is uploaded as it is, including any damaged
    /// bytes.
    ///
    /// # Errors
    /// Fails if the segment is damaged or has changed, or on an I/O error.
    pub async fn begin_upload(
        &self,
        offsets: Range<Offset>,
        accepts_damage: bool,
    ) -> Result<Option<SegmentUpload<'_>>, UploadError> {
        let mut offset = offsets.start;
        while let Some(end) = self.segment_bounds(offset).1.filter(|end| *end <= offsets.end) {
            let view = self.view_segment(offset);
            let segment = &view.segment;
            if view.expected.end_offset != end || offset < segment.base_offset() {
                return Err(UploadError::Changed);
            }
            if self.lock().gaps_under_repair.contains(&end) {
                return Err(damaged(&view));
            }
            let failed = |error| self.upload_failed(&view, error);
            let (position, first_offset) = match segment.locate(offset, view.expected.size).await {
                Ok(None) => {
                    offset = end;
                    continue;
                }
                // Upload the segment from its beginning if damage is accepted, because the first
                // batch to upload may itself be damaged and impossible to locate.
                _ if accepts_damage => (0, segment.base_offset()),
                Ok(Some(first)) => {
                    let first_offset = segment.first_offset(&first).await;
                    segment.confirm_largest().await.map_err(|error| failed(error.into()))?;
                    (first.position, first_offset.map_err(|error| failed(error.into()))?)
                }
                Err(error) => return Err(failed(error)),
            };
            let start = offsets.start.min(first_offset);
            let mut aborted = segment.transactions().all();
            aborted.retain(|transaction| transaction.last_offset >= start);
            let interval_bytes = self.config().index_interval_bytes.min(INDEX_INTERVAL_BYTES_MAX);
            let expected = view.expected.clone();
            let mut upload = SegmentUpload {
                offsets: start..end,
                size: expected.size - position,
                newest_ms: segment.progress().newest_ms(),
                aborted,
                damage: Vec::new(),
                unchecked: None,
                log: self,
                check: BatchCheck::new(segment, position, ReadFrom::PageCache, expected),
                aborted_check: (position == 0).then(|| AbortedCheck::of(segment, end)),
                next_offset: first_offset,
                indexes: IndexBuilder::new(start, interval_bytes),
                view,
            };
            if accepts_damage {
                upload.index_around_damage().await?;
            }
            return Ok(Some(upload));
        }
        Ok(None)
    }

    fn upload_failed(&self, view: &SegmentView, error: ScanError) -> UploadError {
        if self.check_unchanged(view).is_err() {
            return UploadError::Changed;
        }
        match self.read_failed(&view.segment, error) {
            LogError::Corrupt { .. } | LogError::Unreadable { .. } => damaged(view),
            error => error.into(),
        }
    }
}

impl SegmentUpload<'_> {
    /// Reads about `size` bytes of the upload, or returns `None` at the end. The result consists of
    /// whole, verified batches, unless the upload accepts damage.
    ///
    /// # Errors
    /// Fails if the segment is damaged or has changed, or on an I/O error.
    pub async fn read(&mut self, size: usize) -> Result<Option<Vec<u8>>, UploadError> {
        if let Some((file, left)) = &mut self.unchecked {
            let mut bytes = vec![0; size.min((left.end - left.start) as usize)];
            let read = file.read_at(&mut bytes, left.start).await;
            read.map_err(|error| self.log.upload_failed(&self.view, error.into()))?;
            left.start += bytes.len() as u64;
            self.log.check_unchanged(&self.view).map_err(|_| UploadError::Changed)?;
            return Ok(Some(bytes).filter(|bytes| !bytes.is_empty()));
        }
        let left = self.size.saturating_sub(self.indexes.progress.size);
        // Reserve an eighth more than `size`, because the last batch usually crosses that limit.
        let mut bytes = Vec::with_capacity((left as usize).min(size + size / 8));
        let failed = |error| self.log.upload_failed(&self.view, error);
        while bytes.len() < size {
            let batch = match self.check.next().await.map_err(|error| failed(error.into()))? {
                CheckStep::Intact(batch) => batch,
                CheckStep::End => break,
                CheckStep::Damaged => return Err(self.damaged()),
            };
            if !batch.continues(self.next_offset) {
                self.aborted_check = None;
            }
            let batch_bytes = self.check.bytes(&batch).await.map_err(failed)?;
            if let Some(check) = &mut self.aborted_check {
                let is_control = batch.header.attributes.is_control();
                check.note(&batch, is_control && producers::is_abort_marker(batch_bytes));
            }
            bytes.extend_from_slice(batch_bytes);
            self.indexes.add(batch.header);
            self.next_offset = batch.next_offset();
        }
        self.log.check_unchanged(&self.view).map_err(|_: ScrubError| UploadError::Changed)?;
        Ok(Some(bytes).filter(|bytes| !bytes.is_empty()))
    }

    /// Returns the contents of the offset index, time index, producer snapshot, leader epoch
    /// checkpoint and transaction index, in that order and in Kafka's formats. The caller must have
    /// read all batches first.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::read`].
    pub async fn finish(mut self, now_ms: i64) -> Result<[Vec<u8>; 5], UploadError> {
        let progress = self.indexes.progress;
        let is_intact = progress.size == self.size
            && progress.largest.is_none_or(|largest| largest.timestamp <= self.newest_ms)
            && self.aborted_check.take().is_none_or(|check| check.is_intact());
        if !is_intact {
            return Err(self.damaged());
        }
        let producers = self.log.producers_at(self.offsets.end, now_ms).await?;
        self.log.check_unchanged(&self.view).map_err(|_| UploadError::Changed)?;
        let mut epochs = self.view.expected.epochs;
        epochs.truncate_from_end(self.offsets.end);
        let (offsets, times) = self.indexes.finish();
        let aborted = self.aborted.iter().flat_map(AbortedTransaction::encode).collect();
        Ok([offsets, times, producers.to_bytes(), epochs.encode(), aborted])
    }

    /// Finds all damaged ranges of the segment, and builds the indexes from the intact batches.
    /// This takes two scans, because sometimes only the following batch reveals that a batch is
    /// damaged.
    async fn index_around_damage(&mut self) -> Result<(), UploadError> {
        let (segment, mut expected) = (&self.view.segment, self.view.expected.clone());
        expected.log_start_offset = Offset::ZERO;
        let failed = |error: DiskError| self.log.upload_failed(&self.view, error.into());
        let walk = || BatchCheck::new(segment, 0, ReadFrom::PageCache, expected.clone());
        let mut check = walk();
        while !matches!(check.next().await.map_err(failed)?, CheckStep::End) {
            consume_budget().await;
        }
        self.damage = Vec::from_iter(check.ranges().iter().take(DAMAGE_COUNT_MAX).cloned());
        if let Some((kept, last)) = self.damage.last_mut().zip(check.ranges().last()) {
            (kept.bytes.end, kept.offsets.end) = (last.bytes.end, last.offsets.end);
        }
        let (mut check, mut damage) = (walk(), self.damage.iter().peekable());
        loop {
            let batch = match check.next().await.map_err(failed)? {
                CheckStep::Intact(batch) => batch,
                CheckStep::Damaged => continue,
                CheckStep::End => break,
            };
            if damage.next_if(|range| range.bytes.end <= batch.position).is_some() {
                self.indexes.skip_to(batch.position);
            }
            if damage.peek().is_none_or(|range| batch.position < range.bytes.start) {
                self.indexes.add(batch.header);
            }
            consume_budget().await;
        }
        self.indexes.skip_to(self.size);
        let largest = self.indexes.progress.largest.map(|largest| largest.timestamp);
        self.newest_ms = self.newest_ms.max(largest.unwrap_or(self.newest_ms));
        self.unchecked =
            Some((SectorReader::new(segment.file(), ReadFrom::PageCache), 0..self.size));
        self.aborted_check = None;
        Ok(())
    }

    fn damaged(&self) -> UploadError {
        self.log.check_unchanged(&self.view).map_or(UploadError::Changed, |()| damaged(&self.view))
    }
}

fn damaged(view: &SegmentView) -> UploadError {
    UploadError::Damaged(LogPlace::Segment(view.segment.base_offset()))
}
