//! Scans the batches of a segment file in order, reading either only the headers or whole batches.
//!
//! A scan does not parse records. A scan only ensures that each batch has a well-formed header,
//! that the batch fits into the scanned byte range, and that offsets ascend.
//!
//! A damaged length or base offset is detected with the help of the following batch: if that batch
//! does not continue the offsets, the scan verifies the checksum. The last batch has no successor,
//! so the scan verifies its checksum to prove that a wrong length does not hide further batches. A
//! caller that does not need this proof can skip it with [`Scan::seeking`] or [`Scan::ending_at`].

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::records::{
    BatchError, BatchHeader, NO_PARTITION_LEADER_EPOCH, StoredBatch, StoredChecksum,
};

use super::offset_index::relative_offset;
use crate::disk::{DiskError, DiskFile};

/// The read size, in bytes, of a scan that needs only the batch headers.
pub(crate) const HEADERS_CHUNK_BYTES: usize = 8 * 1024;

/// The read size, in bytes, of a scan that needs whole batches.
pub(crate) const BATCHES_CHUNK_BYTES: usize = 256 * 1024;

/// The read size, in bytes, for verifying a checksum. The batch is read in chunks because its
/// length field may be damaged, and memory use must not depend on that length.
const CHECKED_BYTES: usize = 64 * 1024;

/// The header of a batch and the batch's position in a segment file.
#[derive(Debug, Clone)]
pub(crate) struct BatchAt {
    /// The byte position at which the batch starts in the file.
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

impl BatchAt {
    /// Verifies the checksum of the batch's `bytes`, and that the batch's last offset fits into a
    /// segment that starts at `base_offset`.
    pub(crate) fn check(&self, base_offset: Offset, bytes: &[u8]) -> Result<(), BatchFault> {
        StoredBatch::parse(bytes, base_offset.0)?.check_crc()?;
        self.check_place(base_offset)
    }

    fn check_place(&self, base_offset: Offset) -> Result<(), BatchFault> {
        let last_offset = self.last_offset();
        match relative_offset(base_offset, last_offset) {
            Some(_) => Ok(()),
            None => Err(BatchFault::TooFar { last_offset }),
        }
    }

    /// Verifies that the batch's last offset is below `end_offset`, the end of its segment. This
    /// detects a corrupt base offset that is too high even in the segment's last batch, which has
    /// no successor to overlap.
    pub(crate) fn check_end(&self, end_offset: Offset) -> Result<(), ScanError> {
        protocol::mutant!(batches_may_end_after_their_segment {
            return Ok(());
        });
        let last_offset = self.last_offset();
        match last_offset < end_offset {
            true => Ok(()),
            false => Err(corrupt(self.position, BatchFault::TooFar { last_offset })),
        }
    }

    /// Returns whether the batch starts exactly at `offset` and has a record for each of its
    /// offsets.
    pub(crate) fn continues(&self, offset: Offset) -> bool {
        self.base_offset() == offset && self.header.record_count > 0 && !self.header.has_gaps()
    }

    /// Returns the file position just after the batch's last byte.
    pub(crate) const fn end(&self) -> u64 {
        self.position + self.header.size() as u64
    }

    /// Returns the base offset in the batch's header.
    pub(crate) const fn base_offset(&self) -> Offset {
        Offset(self.header.base_offset)
    }

    /// Returns the last offset in the batch's header. Compaction may have removed the record at
    /// that offset.
    pub(crate) const fn last_offset(&self) -> Offset {
        Offset(self.header.last_offset())
    }

    /// Returns the batch's last offset plus one.
    pub(crate) const fn next_offset(&self) -> Offset {
        Offset(self.header.next_offset())
    }
}

/// An error that stops a scan over a segment.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ScanError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The bytes at `position` are not a valid batch.
    #[error("read batch at position {position}")]
    Corrupt { position: u64, source: BatchFault },
}

/// The reason why the bytes at some position of a segment are not a valid batch.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BatchFault {
    /// The batch is malformed or truncated, or does not match its checksum.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The offsets of the batch conflict with the offsets of the neighboring batches.
    #[error(
        "check record batch: offsets {base_offset} to {last_offset} where {expected} is expected"
    )]
    Offsets {
        /// The base offset in the batch header.
        base_offset: Offset,
        /// The last offset according to the batch header.
        last_offset: Offset,
        /// The offset at which the batch was expected to start. A higher base offset is valid after
        /// an offset gap.
        expected: Offset,
    },
    /// The last offset of the batch is outside the range of offsets that its segment can hold.
    #[error("check record batch: offset {last_offset} is too far from the segment's base offset")]
    TooFar {
        /// The last offset according to the batch header.
        last_offset: Offset,
    },
}

/// A forward scan over the batches in a byte range of a segment file.
#[derive(Debug)]
pub(crate) struct Scan {
    pub(super) file: Arc<dyn DiskFile>,
    pub(super) position: u64,
    pub(super) end: u64,
    /// The base offset of the segment.
    pub(super) base_offset: Offset,
    /// The lowest base offset that the next batch may have.
    pub(super) next_offset: Offset,
    /// True if `next_offset` is the end of the directly preceding batch or the start of the
    /// segment. False if the scan has started in the middle of the file and has not read a batch
    /// yet.
    is_next_known: bool,
    /// An offset at which a batch is known to end. See [`Self::with_flushed_end`].
    pub(super) flushed_end: Option<Offset>,
    /// The offset that the caller is looking for. See [`Self::seeking`].
    sought: Option<Offset>,
    /// The offset at which the scanned batches are expected to end. See [`Self::ending_at`].
    end_offset: Option<Offset>,
    /// The file position up to which the scan has already searched, without success, for the true
    /// end of a damaged batch.
    pub(super) searched_end: u64,
    /// The file position up to which the intact batches after damage are known to have ascending
    /// offsets.
    pub(super) ascending_end: u64,
    buffer: Vec<u8>,
    buffer_position: u64,
    chunk_bytes: usize,
}

impl Scan {
    /// Creates a scan over the batches in the byte `range` of `file`, which reads `chunk_bytes` at
    /// a time. No batch may start below `base_offset`.
    pub(crate) fn new(
        file: Arc<dyn DiskFile>,
        base_offset: Offset,
        range: Range<u64>,
        chunk_bytes: usize,
    ) -> Self {
        Self {
            file,
            position: range.start,
            end: range.end,
            base_offset,
            next_offset: base_offset,
            is_next_known: range.start == 0,
            flushed_end: None,
            sought: None,
            end_offset: None,
            searched_end: 0,
            ascending_end: 0,
            buffer: Vec::new(),
            buffer_position: range.start,
            chunk_bytes,
        }
    }

    /// Tells the scan that `next_offset` directly follows the last offset of the batch before the
    /// scanned range.
    pub(crate) fn starting_at(self, next_offset: Offset) -> Self {
        Self { next_offset, is_next_known: true, ..self }
    }

    /// Sets the flushed end, an offset that is known to directly follow a batch. If the scan's last
    /// batch follows an offset gap, and would end directly before `flushed_end` without that gap,
    /// the scan reports the batch's base offset as damaged.
    pub(crate) fn with_flushed_end(self, flushed_end: Option<Offset>) -> Self {
        protocol::mutant!(startup_trusts_the_last_base_offset: flushed_end = None);
        Self { flushed_end, ..self }
    }

    /// Makes the scan skip the checksum of its last batch if that batch's last offset is at least
    /// `offset`, because the caller needs no later batch. The checksum is still verified if the
    /// batch's record count does not match its offsets, or if the batch falls short of the offset
    /// given to [`Self::with_flushed_end`].
    pub(crate) fn seeking(self, offset: Offset) -> Self {
        Self { sought: Some(offset), ..self }
    }

    /// Applies [`Self::seeking`] to the segment's base offset, for a caller that needs only the
    /// first batch header. The scan then normally skips the checksum of its last batch.
    pub(crate) fn seeking_first(self) -> Self {
        let first = self.base_offset;
        self.seeking(first)
    }

    /// Makes the scan skip the checksum of its last batch if `end_offset` directly follows that
    /// batch, because the caller expects no batch from that offset on. The checksum is still
    /// verified if there is another sign of damage, such as a record count that does not match the
    /// batch's offsets.
    pub(crate) fn ending_at(self, end_offset: Offset) -> Self {
        Self { end_offset: Some(end_offset), ..self }
    }

    /// Returns the file position at which the next batch starts.
    pub(crate) const fn position(&self) -> u64 {
        self.position
    }

    /// Returns whether the scan has reached the end of its byte range.
    pub(crate) const fn is_at_end(&self) -> bool {
        self.position >= self.end
    }

    /// Returns the next batch and advances past it, or returns `None` at the end of the scanned
    /// range.
    pub(crate) async fn next(&mut self) -> Result<Option<BatchAt>, ScanError> {
        if self.position >= self.end {
            return Ok(None);
        }
        let batch = self.batch_at(self.position).await?;
        if let Some(fault) = self.cross_check(&batch).await? {
            return Err(corrupt(batch.position, fault));
        }
        self.next_offset = batch.next_offset();
        self.is_next_known = true;
        self.position = batch.end();
        Ok(Some(batch))
    }

    /// Decodes the batch header at `position`, and validates the header's length and offsets. The
    /// checksum is not verified.
    pub(super) async fn batch_at(&mut self, position: u64) -> Result<BatchAt, ScanError> {
        let next_offset = self.next_offset;
        let remaining = (self.end - position) as usize;
        let bytes = self.read(position, BatchHeader::SIZE.min(remaining)).await?;
        let header = BatchHeader::decode_stored(bytes, next_offset.0);
        let header = header.map_err(|error| corrupt(position, error))?;
        if header.size() > remaining {
            let needed = header.size();
            return Err(corrupt(position, BatchError::Truncated { needed, remaining }));
        }
        let batch = BatchAt { position, header };
        let (base_offset, last_offset) = (batch.base_offset(), batch.last_offset());
        if base_offset < next_offset || last_offset < base_offset || last_offset.0 == i64::MAX {
            return Err(corrupt(position, self.wrong_offsets(&batch)));
        }
        Ok(batch)
    }

    /// Cross-checks `batch` with the header that follows it, and returns the fault of `batch`, if
    /// any. If the next header does not continue the offsets, two fields may be damaged: the
    /// length, which the checksum reveals, or the base offset, if the next batch overlaps `batch`.
    async fn cross_check(&mut self, batch: &BatchAt) -> Result<Option<BatchFault>, ScanError> {
        let position = batch.end();
        if position >= self.end {
            return Ok(self.fault_of_last(batch).await?);
        }
        let next_offset = batch.next_offset().0;
        let next = self.header_ahead(position, next_offset).await?.ok();
        let next = next.filter(|next| next.size() as u64 <= self.end - position);
        if next.is_some_and(|next| next.base_offset == next_offset && !is_wrapper(&next)) {
            return Ok(None);
        }
        // Verify the checksum even if the next header merely follows an offset gap. A length that
        // is too large may point at a later batch and hide the batches in between.
        if let Err(fault) = self.check(batch).await? {
            return Ok(Some(fault));
        }
        if next.is_some_and(|next| next.base_offset >= next_offset) {
            return Ok(None);
        }
        let is_expected = !self.is_next_known || batch.base_offset() == self.next_offset;
        let Some(next) = next.filter(|next| !is_expected && next.base_offset >= self.next_offset.0)
        else {
            return Ok(None);
        };
        let is_wrong = self.is_misplaced(batch, &next).await?;
        Ok(is_wrong.then(|| self.wrong_offsets(batch)))
    }

    /// Returns the fault in the length or the offsets of the scan's last batch, if any. That batch
    /// has no successor against which it could be cross-checked.
    async fn fault_of_last(&mut self, batch: &BatchAt) -> Result<Option<BatchFault>, DiskError> {
        let gapless_end = Offset(self.next_offset.0.saturating_add(offset_count(&batch.header)));
        let follows_gap = self.is_next_known && batch.base_offset() > self.next_offset;
        if follows_gap && self.flushed_end == Some(gapless_end) {
            return Ok(Some(self.wrong_offsets(batch)));
        }
        let (last, end) = (Some(batch.last_offset()), Some(batch.next_offset()));
        // No following batch can reveal a wrong last offset here, so compare with the record count:
        // an uncompacted batch has one record for each offset.
        let is_whole = batch.header.record_count.wrapping_sub(1) == batch.header.last_offset_delta;
        if !is_whole || self.flushed_end > end || self.sought > last {
            return Ok(self.check(batch).await?.err());
        }
        if self.sought.is_some() || self.end_offset == end {
            return Ok(None);
        }
        let Err(fault) = self.check(batch).await? else { return Ok(None) };
        // Report this checksum mismatch only if a wrong length field explains it. Detecting damaged
        // records is left to the caller.
        Ok(self.checksummed_end(batch.position).await?.map(|_| fault))
    }

    /// Decides which of two overlapping batches has the wrong base offset, a field that no checksum
    /// covers. `batch` follows an offset gap, and `next` starts before the end of `batch`. Returns
    /// true if `batch` is the damaged one.
    async fn is_misplaced(
        &mut self,
        batch: &BatchAt,
        next: &BatchHeader,
    ) -> Result<bool, DiskError> {
        let position = batch.end() + next.size() as u64;
        if position < self.end {
            let end_of_both = batch.next_offset().0.saturating_add(offset_count(next));
            let behind = self.header_ahead(position, end_of_both).await?;
            if behind.is_ok_and(|behind| behind.base_offset == end_of_both) {
                return Ok(false);
            }
        }
        // Blame `batch` if it would exactly fill the offsets before `next`, or if one flipped bit,
        // which is the most likely damage, explains its base offset.
        let last = next.base_offset - offset_count(&batch.header);
        let room = self.next_offset.0..=last;
        let is_flipped = |bit: u32| room.contains(&(batch.base_offset().0 ^ 1 << bit));
        Ok(last == self.next_offset.0 || (0..i64::BITS).any(is_flipped))
    }

    /// Reads `batch` in chunks and verifies its checksum. Also verifies that the batch's last
    /// offset fits into the segment.
    pub(super) async fn check(
        &mut self,
        batch: &BatchAt,
    ) -> Result<Result<(), BatchFault>, DiskError> {
        let mut checksum: Option<StoredChecksum> = None;
        let mut position = batch.position;
        while position < batch.end() {
            let size = CHECKED_BYTES.min((batch.end() - position) as usize);
            let bytes = self.read(position, size).await?;
            if bytes.is_empty() {
                let (needed, remaining) =
                    (batch.header.size(), (position - batch.position) as usize);
                return Ok(Err(BatchError::Truncated { needed, remaining }.into()));
            }
            position += bytes.len() as u64;
            match &mut checksum {
                Some(checksum) => checksum.update(bytes),
                None => checksum = Some(StoredChecksum::new(bytes)),
            }
        }
        let checked = checksum.map_or(Ok(()), |checksum| checksum.check(&batch.header));
        Ok(checked.map_err(Into::into).and_then(|()| batch.check_place(self.base_offset)))
    }

    /// Peeks at the batch header at `position`. In a scan over whole batches, this does not replace
    /// the read buffer, which still holds the current batch.
    async fn header_ahead(
        &mut self,
        position: u64,
        next_offset: i64,
    ) -> Result<Result<BatchHeader, BatchError>, DiskError> {
        let size = BatchHeader::SIZE.min((self.end - position) as usize);
        let buffer_end = self.buffer_position + self.buffer.len() as u64;
        if self.chunk_bytes <= HEADERS_CHUNK_BYTES || position + size as u64 <= buffer_end {
            let bytes = self.read(position, size).await?;
            return Ok(BatchHeader::decode_stored(bytes, next_offset));
        }
        let mut bytes = [0; BatchHeader::SIZE];
        let read = self.file.read_at(&mut bytes[..size], position).await?;
        Ok(BatchHeader::decode_stored(&bytes[..read], next_offset))
    }

    fn wrong_offsets(&self, batch: &BatchAt) -> BatchFault {
        BatchFault::Offsets {
            base_offset: batch.base_offset(),
            last_offset: batch.last_offset(),
            expected: self.next_offset,
        }
    }

    /// Returns whether a batch with a valid header and a matching checksum starts at `position`.
    pub(super) async fn is_sound_at(&mut self, position: u64) -> Result<bool, DiskError> {
        Ok(self.sound_batch_at(position).await?.is_some())
    }

    /// Returns the batch at `position`, if it has a valid header and a matching checksum.
    pub(super) async fn sound_batch_at(
        &mut self,
        position: u64,
    ) -> Result<Option<BatchAt>, DiskError> {
        match self.batch_at(position).await {
            Ok(batch) => Ok(self.check(&batch).await?.is_ok().then_some(batch)),
            Err(ScanError::Corrupt { .. }) => Ok(None),
            Err(ScanError::Disk(error)) => Err(error),
        }
    }

    /// Returns the header of the next batch without advancing, or `None` if that batch is damaged
    /// or the scan is at its end.
    pub(crate) async fn peek_sound(&mut self) -> Result<Option<BatchHeader>, DiskError> {
        if self.is_at_end() || !self.is_sound_at(self.position).await? {
            return Ok(None);
        }
        Ok(self.header_ahead(self.position, self.next_offset.0).await?.ok())
    }

    /// Reads all bytes of the batch that this scan has just returned.
    pub(crate) async fn bytes(&mut self, batch: &BatchAt) -> Result<&[u8], ScanError> {
        let needed = batch.header.size();
        let bytes = self.read(batch.position, needed).await?;
        if bytes.len() < needed {
            let remaining = bytes.len();
            let error = BatchError::Truncated { needed, remaining };
            return Err(corrupt(batch.position, error));
        }
        Ok(bytes)
    }

    /// Reads `size` bytes at `position` through the scan's buffer. Returns fewer bytes if the file
    /// or the scanned range ends earlier.
    pub(super) async fn read(&mut self, position: u64, size: usize) -> Result<&[u8], DiskError> {
        let buffer_end = self.buffer_position + self.buffer.len() as u64;
        if position < self.buffer_position || position + size as u64 > buffer_end {
            let chunk = (self.end - position).min(self.chunk_bytes.max(size) as u64) as usize;
            self.buffer.resize(chunk, 0);
            self.buffer_position = position;
            let read = self.file.read_at(&mut self.buffer, position).await;
            self.buffer.truncate(read.as_ref().map_or(0, |read| *read));
            read?;
        }
        let start = (position - self.buffer_position) as usize;
        let end = (start + size).min(self.buffer.len());
        Ok(&self.buffer[start..end])
    }
}

/// Returns the number of offsets that a batch spans.
const fn offset_count(header: &BatchHeader) -> i64 {
    header.last_offset_delta as i64 + 1
}

fn corrupt(position: u64, fault: impl Into<BatchFault>) -> ScanError {
    let source = fault.into();
    ScanError::Corrupt { position, source }
}

/// Returns whether the header may belong to a compressed wrapper message with magic 0 or 1. Such a
/// message stores only its last offset. The decoded base offset is derived from the preceding
/// batch, and so cannot confirm that batch's offsets.
pub(super) const fn is_wrapper(header: &BatchHeader) -> bool {
    header.partition_leader_epoch == NO_PARTITION_LEADER_EPOCH && header.record_count > 1
}
