//! Lets a scan skip damaged bytes and resume at the next valid batch.
//!
//! A damaged batch header does not reliably say where the next batch begins, so the scan tries
//! three methods in order:
//! 1. If the batch's checksum matches for a different length, the batch ends after that length.
//! 2. If the length field points at a valid batch or at the end of the scan, the length is trusted.
//! 3. Otherwise the scan searches byte by byte for a batch that matches its checksum. A value in
//!    the damaged batch may contain such batches too, so the search compares the nearby candidates.
//!
//! This module does not detect damage in the records of a batch whose header is intact. A scan over
//! headers returns such a batch like any other.

use protocol::ids::Offset;
use protocol::records::{BatchError, BatchHeader, StoredChecksum};

use super::BatchFault;
use super::offset_index::relative_offset;
use super::scan::{BatchAt, Scan, ScanError};
use crate::disk::DiskError;

/// The number of bytes that a search for the next batch header reads at a time.
const SEARCHED_BYTES: usize = 64 * 1024;

/// The limit, in bytes, for the search that finds the end of a batch by its checksum. The search
/// stops about this far after the first plausible next header. The search passes the end that the
/// length field states only within this distance from the batch's start. The limit is needed
/// because the checksum never matches if more than the length field is damaged.
const CHECKSUMMED_BYTES_MAX: u64 = 4 << 20;

/// The size of the smallest possible batch, which is a message with magic 0 that has neither a key
/// nor a value.
const SMALLEST_BYTES: usize = 26;

/// The position and the fault of the first damaged bytes that a scan has encountered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Damage {
    pub(crate) position: u64,
    pub(crate) fault: BatchFault,
}

/// The result of one step of a scan that skips damaged bytes.
#[derive(Debug)]
pub(crate) struct Sound {
    /// The next batch with a valid header, or `None` at the end of the scan. The batch's checksum
    /// has not necessarily been verified.
    pub(crate) batch: Option<BatchAt>,
    /// The damage that the scan skipped in this step, if any.
    pub(crate) damage: Option<Damage>,
}

impl Damage {
    /// Returns the damage that describes a missing batch: the file ends at `position`, although a
    /// batch was once written there.
    pub(crate) fn missing_at(position: u64) -> Self {
        let fault = BatchError::Truncated { needed: BatchHeader::SIZE, remaining: 0 };
        Self { position, fault: fault.into() }
    }
}

impl From<Damage> for ScanError {
    fn from(damage: Damage) -> Self {
        Self::Corrupt { position: damage.position, source: damage.fault }
    }
}

impl Scan {
    /// Advances the scan past the next batch with a valid header, skipping any damaged bytes before
    /// that batch. Returns both the batch and the skipped damage. The batch's checksum is not
    /// necessarily verified.
    pub(crate) async fn next_sound(&mut self) -> Result<Sound, DiskError> {
        let mut damage = None;
        loop {
            match self.next().await {
                Ok(batch) => return Ok(Sound { batch, damage }),
                Err(ScanError::Disk(error)) => return Err(error),
                Err(ScanError::Corrupt { position, source }) => {
                    let fault = source;
                    damage.get_or_insert(Damage { position, fault });
                    self.skip_damage().await?;
                }
            }
        }
    }

    /// Scans all remaining batches, and returns the offset after the last batch that matches its
    /// checksum. Returns `None` if no batch matches.
    pub(crate) async fn sound_end(&mut self) -> Result<Option<Offset>, DiskError> {
        let mut end = None;
        while let Some(batch) = self.next_sound().await?.batch {
            if self.check(&batch).await?.is_ok() {
                end = Some(batch.next_offset());
            }
        }
        Ok(end)
    }

    /// Scans until a batch matches its checksum, and returns whether such a batch was found.
    pub(crate) async fn has_sound(&mut self) -> Result<bool, DiskError> {
        while let Some(batch) = self.next_sound().await?.batch {
            if self.check(&batch).await?.is_ok() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Skips the damaged bytes at which [`Self::next`] has failed. The scan resumes at the next
    /// valid batch, or at the end if no valid batch follows.
    pub(crate) async fn skip_damage(&mut self) -> Result<(), DiskError> {
        let damaged = self.position;
        // The damaged bytes explain an offset gap before the next batch, so stop treating such a
        // gap as a sign of a corrupt base offset.
        self.flushed_end = None;
        if let Some(end) = self.checksummed_end(damaged).await? {
            self.position = end;
            return Ok(());
        }
        if let Some(end) = self.announced_end(damaged).await?
            && (end == self.end || self.is_sound_at(end).await?)
        {
            self.position = end;
            return Ok(());
        }
        let first = self.search(damaged + 1, self.end).await?;
        self.position = self.lowest_candidate(first).await?;
        Ok(())
    }

    /// Returns the position of the batch that really follows the damage, given the `first` intact
    /// batch after it, which may be part of a record's value. The real batches come after all such
    /// values and continue the log's offsets, so the last nearby batch with the lowest offset wins.
    async fn lowest_candidate(&mut self, first: u64) -> Result<u64, DiskError> {
        // Without this shortcut, each of many holes in a file would read the same bytes again.
        if self.end.min(first + CHECKSUMMED_BYTES_MAX / 2) <= self.ascending_end {
            return Ok(first);
        }
        let limit = self.end.min(first + CHECKSUMMED_BYTES_MAX);
        let (mut position, mut lowest) = (first, (Offset(i64::MAX), first));
        let (mut next_offset, mut is_ascending) = (self.next_offset, true);
        while position < limit {
            // A value may end in the middle of a batch, whose length would then skip real batches.
            let batch = match self.sound_batch_at(position).await {
                Ok(Some(batch)) => batch,
                Ok(None) => {
                    position = self.search(position + 1, limit).await.unwrap_or(limit);
                    continue;
                }
                // The bad sector may be in a batch that the caller does not need.
                Err(_) => break,
            };
            if batch.base_offset() <= lowest.0 {
                lowest = (batch.base_offset(), position);
            }
            is_ascending &= next_offset <= batch.base_offset();
            (position, next_offset) = (batch.end(), batch.next_offset());
        }
        if is_ascending {
            self.ascending_end = limit;
        }
        Ok(lowest.1)
    }

    /// Returns the position of the first intact batch from `position` on. If there is none before
    /// `limit`, may return any position from `limit` to the end of the scan.
    async fn search(&mut self, mut position: u64, limit: u64) -> Result<u64, DiskError> {
        while position < limit {
            let size = SEARCHED_BYTES.min((self.end - position) as usize);
            let (next_offset, base_offset) = (self.next_offset, self.base_offset);
            let bytes = self.read(position, size).await?;
            let is_header = |at: &usize| may_follow(&bytes[*at..], next_offset, base_offset);
            // Skip leading zeros, of which a preallocated file has many. The length field of a
            // batch header is never zero.
            let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
            let first = zeros.saturating_sub(BatchHeader::LENGTH_OVERHEAD - 1);
            match (first..bytes.len()).find(is_header) {
                Some(at) => {
                    position += at as u64;
                    if self.is_sound_at(position).await? {
                        break;
                    }
                    position += 1;
                }
                None if bytes.len() < SEARCHED_BYTES => position = self.end,
                None if zeros == bytes.len() => {
                    let data = self.file.next_data(position + zeros as u64).await?;
                    // A batch header can start with zeros, so resume the search a few bytes before
                    // the data that follows the hole in the file.
                    let data = data.unwrap_or(self.end).min(self.end);
                    position = data - (BatchHeader::LENGTH_OVERHEAD - 1) as u64;
                }
                // Overlap the next chunk with this chunk, because a header may span the chunk
                // boundary.
                None => position += (SEARCHED_BYTES - BatchHeader::SIZE) as u64,
            }
        }
        Ok(position)
    }

    /// Returns whether the file ends in the middle of the batch at `position` (a torn write). If
    /// the remaining bytes match the batch's checksum, the batch is not torn: only its length field
    /// is damaged.
    pub(crate) async fn is_torn_at(&mut self, position: u64) -> Result<bool, DiskError> {
        let remaining = (self.end - position) as usize;
        let next_offset = self.next_offset.0;
        let bytes = self.read(position, BatchHeader::SIZE.min(remaining)).await?;
        let header = match BatchHeader::decode_stored(bytes, next_offset) {
            Ok(header) if header.size() > remaining => header,
            Err(BatchError::Truncated { .. }) => return Ok(true),
            Ok(_) | Err(_) => return Ok(false),
        };
        let batch_length = (remaining - BatchHeader::LENGTH_OVERHEAD) as i32;
        let header = BatchHeader { batch_length, ..header };
        Ok(self.check(&BatchAt { position, header }).await?.is_err())
    }

    /// Finds the end of the batch at `position` by the batch's checksum, without trusting its
    /// length field. The end is the first plausible next header, or the end of the scan, at which
    /// the preceding bytes match the checksum. Returns `None` if a bounded search confirms no end,
    /// for example because the records are damaged. A batch embedded in a record's value is not
    /// mistaken for the next batch, because the checksum covers that value too.
    pub(super) async fn checksummed_end(
        &mut self,
        position: u64,
    ) -> Result<Option<u64>, DiskError> {
        let (next_offset, base_offset, end) = (self.next_offset, self.base_offset, self.end);
        let bytes = self.read(position, BatchHeader::SIZE.min((end - position) as usize)).await?;
        let Some(header) = header_without_length(bytes) else { return Ok(None) };
        let mut checksum = StoredChecksum::new(&bytes[..SMALLEST_BYTES]);
        let announced = BatchHeader::decode_stored(bytes, next_offset.0);
        let announced_end = position + announced.map_or(0, |header| header.size() as u64);
        // If an earlier search has already covered this position, stop at the end that the length
        // field states. Otherwise a run of damaged batches would search the same bytes repeatedly.
        let is_searched = position < self.searched_end;
        let reach = if is_searched { position } else { position + CHECKSUMMED_BYTES_MAX };
        let mut limit = announced_end.max(reach).min(end);
        let mut start = position + SMALLEST_BYTES as u64;
        while start < limit {
            let is_within = start < announced_end;
            let read_end = if is_within { limit.min(announced_end) } else { limit };
            let size = SEARCHED_BYTES.min((read_end - start) as usize);
            // Read one header's worth of extra bytes, because a header may span the chunk boundary.
            let with_header = (size + BatchHeader::SIZE).min((end - start) as usize);
            let bytes = match self.read(start, with_header).await {
                Ok(bytes) => bytes,
                Err(error) if is_within => return Err(error),
                // The read failed beyond the batch's stated length. Give up without an error,
                // because the bad sector may be in a batch that the caller does not need.
                Err(_) => return Ok(None),
            };
            if bytes.len() < size {
                return Ok(None);
            }
            let mut added = 0;
            for at in 0..size {
                if !may_follow(&bytes[at..], next_offset, base_offset) {
                    continue;
                }
                checksum.update(&bytes[added..at]);
                added = at;
                if checksum.check(&header).is_ok() {
                    let found = start + at as u64;
                    // Unless the end that was found is before the end that the length field states,
                    // require an intact batch there, because recovery takes the offset after the
                    // damage from that batch.
                    let is_end = found < announced_end || self.is_sound_at(found).await?;
                    return Ok(is_end.then_some(found));
                }
                limit = limit.min(start + CHECKSUMMED_BYTES_MAX);
            }
            checksum.update(&bytes[added..size]);
            start += size as u64;
        }
        self.searched_end = self.searched_end.max(reach);
        Ok((start == end && announced_end != end && checksum.check(&header).is_ok()).then_some(end))
    }

    /// Returns the end position that the length field of the batch at `position` specifies, or
    /// `None` if the length is not positive or exceeds the scanned range.
    async fn announced_end(&mut self, position: u64) -> Result<Option<u64>, DiskError> {
        let bytes = self.read(position, BatchHeader::LENGTH_OVERHEAD).await?;
        let Some(&[.., a, b, c, d]) = bytes.first_chunk::<{ BatchHeader::LENGTH_OVERHEAD }>()
        else {
            return Ok(None);
        };
        let length = u64::try_from(i32::from_be_bytes([a, b, c, d])).unwrap_or(0);
        let end = position + BatchHeader::LENGTH_OVERHEAD as u64 + length;
        Ok((length > 0 && end <= self.end).then_some(end))
    }
}

/// Decodes the batch header at the start of `bytes`, ignoring its length field. Returns `None` if
/// the header is all zeros (never written) or otherwise malformed.
fn header_without_length(bytes: &[u8]) -> Option<BatchHeader> {
    if bytes.get(..SMALLEST_BYTES)? == [0; SMALLEST_BYTES] {
        return None;
    }
    let mut bytes = bytes.to_vec();
    bytes[size_of::<i64>()..BatchHeader::LENGTH_OVERHEAD].copy_from_slice(&i32::MAX.to_be_bytes());
    BatchHeader::decode_stored(&bytes, 0).ok()
}

/// Returns whether `bytes` start with a batch header whose offsets are plausible for the next batch
/// of the segment.
fn may_follow(bytes: &[u8], next_offset: Offset, base_offset: Offset) -> bool {
    let Ok(header) = BatchHeader::decode_stored(bytes, next_offset.0) else { return false };
    let last_offset = Offset(header.last_offset());
    header.base_offset >= next_offset.0
        && last_offset.0 >= header.base_offset
        && relative_offset(base_offset, last_offset).is_some()
}
