//! Divides a remote segment into pieces: the units in which it is downloaded, verified and cached.
//!
//! A piece begins at an entry of the offset index, so it consists of whole batches. The indexes
//! themselves need not be kept.
//!
//! Invariant: no checksum covers the offsets of a batch, so they are checked against its
//! neighbours and the index. An altered offset would be a silent gap for a consumer.

use std::ops::Range;

use protocol::ids::Offset;
use protocol::records::{BatchError, BatchHeader, StoredBatches};

use crate::{Malformed, RemoteSegment};

/// Each batch begins within this distance after a mark.
const MARK_INTERVAL_BYTES: usize = 8 << 10;
/// A piece is held in memory while it is verified.
const PIECE_BYTES_MAX: u64 = 256 << 20;
const OFFSET_BYTES: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece {
    /// Its place in the segment.
    pub bytes: Range<u64>,
    /// The last offset of one of its first batches; none for the first piece.
    indexed_offset: Option<Offset>,
    /// No record up to its end is newer. None if the time index does not tell.
    pub max_timestamp_ms: Option<i64>,
}

/// The places of the batches in a verified piece.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchMap {
    /// The offsets after the preceding batches, with the positions of some batches.
    marks: Vec<(Offset, usize)>,
    pub size: usize,
    /// The offset after the last batch.
    pub end_offset: Offset,
}

/// Divides a segment into pieces of at least `piece_bytes`, but for the last.
///
/// # Errors
/// When the offset index does not fit the segment.
pub fn split(
    segment: &RemoteSegment,
    offset_index: &[u8],
    time_index: &[u8],
    piece_bytes: u64,
) -> Result<Vec<Piece>, Malformed> {
    let number = |bytes: &[u8]| bytes.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
    let offset = |bytes: &[u8]| segment.offsets.start.plus(number(bytes) as i64);
    let times = time_index.chunks_exact(12).map(|it| (number(&it[..8]) as i64, offset(&it[8..])));
    let mut times = times.peekable();
    let mut pieces = Vec::new();
    let mut piece = Piece { bytes: 0..segment.size, indexed_offset: None, max_timestamp_ms: None };
    for entry in offset_index.chunks_exact(8) {
        let (indexed, position) = (offset(&entry[..4]), number(&entry[4..]));
        if position < piece.bytes.start + piece_bytes {
            continue;
        }
        if position >= segment.size || Some(indexed) <= piece.indexed_offset {
            return Err(Malformed::new("the offset index does not fit the segment"));
        }
        while let Some((timestamp_ms, _)) = times.next_if(|(_, offset)| *offset <= indexed) {
            piece.max_timestamp_ms = piece.max_timestamp_ms.max(Some(timestamp_ms));
        }
        pieces.push(Piece { bytes: piece.bytes.start..position, ..piece.clone() });
        (piece.bytes.start, piece.indexed_offset) = (position, Some(indexed));
    }
    pieces.push(Piece { max_timestamp_ms: None, ..piece });
    if pieces.iter().any(|piece| piece.bytes.end - piece.bytes.start > PIECE_BYTES_MAX) {
        return Err(Malformed::new("the offset index has too few entries"));
    }
    Ok(pieces)
}

/// The index of the first piece that may have a batch with `offset`.
pub fn first_with(pieces: &[Piece], offset: Offset) -> usize {
    pieces.partition_point(|piece| piece.indexed_offset <= Some(offset)).saturating_sub(1)
}

impl Piece {
    /// The bytes to download: its own, and the offset of the next batch.
    pub fn download_range(&self, segment: &RemoteSegment) -> Range<u64> {
        self.bytes.start..segment.size.min(self.bytes.end + OFFSET_BYTES as u64)
    }

    /// Checks the bytes of [`Self::download_range`].
    ///
    /// # Errors
    /// When they are truncated or altered.
    pub fn verify(&self, segment: &RemoteSegment, bytes: &[u8]) -> Result<BatchMap, Malformed> {
        let size = (self.bytes.end - self.bytes.start) as usize;
        let (own, next) = bytes.split_at_checked(size).ok_or(Malformed::new("it is truncated"))?;
        let limit =
            next.first_chunk().map_or(segment.offsets.end, |it| Offset(i64::from_be_bytes(*it)));
        let mut map = BatchMap { marks: Vec::new(), size: 0, end_offset: segment.offsets.start };
        let mut unmatched = self.indexed_offset;
        for batch in StoredBatches::new(own, map.end_offset.0) {
            let position = self.bytes.start + map.size as u64;
            let corrupt = |reason: &dyn std::fmt::Display| {
                Malformed(format!("position {position}: {reason}"))
            };
            let batch = batch.and_then(|batch| batch.check_crc().map(|()| batch));
            let header = *batch.map_err(|error| corrupt(&error))?.header();
            let (start, end) = (Offset(header.base_offset), Offset(header.next_offset()));
            if start < map.end_offset || end <= start || end > limit.min(segment.offsets.end) {
                return Err(corrupt(&"the offsets of a batch are out of order"));
            }
            unmatched.take_if(|offset| offset.next() == end);
            if map.marks.last().is_none_or(|(_, last)| map.size >= last + MARK_INTERVAL_BYTES) {
                map.marks.push((map.end_offset, map.size));
            }
            (map.size, map.end_offset) = (map.size + header.size(), end);
        }
        match unmatched {
            None => Ok(map),
            Some(offset) => Err(Malformed(format!("no batch ends at the indexed offset {offset}"))),
        }
    }
}

impl BatchMap {
    /// The bytes of the piece that [`Self::locate`] needs.
    pub fn window(&self, offset: Offset) -> Range<usize> {
        let (_, start) = self.mark(offset);
        start..self.size.min(start + MARK_INTERVAL_BYTES + BatchHeader::SIZE)
    }

    /// The place of the first batch that ends after `offset`, which is below the end offset.
    ///
    /// # Errors
    /// When the bytes are not those that were verified.
    pub fn locate(&self, offset: Offset, window: &[u8]) -> Result<Range<usize>, BatchError> {
        let (Offset(mut next_offset), start) = self.mark(offset);
        let mut position = 0;
        loop {
            let rest = window.get(position..).unwrap_or_default();
            let header = BatchHeader::decode_stored(rest, next_offset)?;
            if header.next_offset() > offset.0 {
                return Ok(start + position..start + position + header.size());
            }
            (position, next_offset) = (position + header.size(), header.next_offset());
        }
    }

    /// An offset that is above all batches which begin before `position`.
    pub fn offset_after(&self, position: usize) -> Offset {
        let index = self.marks.partition_point(|(_, start)| *start < position);
        self.marks.get(index).map_or(self.end_offset, |(offset, _)| *offset)
    }

    fn mark(&self, offset: Offset) -> (Offset, usize) {
        let count = self.marks.partition_point(|(start, _)| *start <= offset);
        self.marks.get(count.saturating_sub(1)).copied().unwrap_or((offset, 0))
    }
}
