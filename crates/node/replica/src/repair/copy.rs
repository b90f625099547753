//! Collects the batches of a range of offsets from the responses of other replicas.
//!
//! Invariant: every batch is intact, lies within the range, and has the leader epoch that the local
//! log has for its offsets. A record is identified by its offset and leader epoch, so a replica
//! whose log has diverged contributes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use protocol::compression::Decompressor;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;
use protocol::records::{
    BatchHeader, EndTransactionMarker, INFLATED_BYTES_MAX, StoredBatch, StoredBatches,
    TransactionResult,
};

use super::audit::is_marker;
use super::{AbortedRange, CopyRefusal, intact_batches};

/// The positions of two fields in the header of a batch.
const BASE_OFFSET_BYTES: Range<usize> = 0..8;
const CRC_BYTES: Range<usize> = 17..21;

/// Whether a copy may lack offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gaps {
    /// The copy has every record, and may come from several replicas.
    Refused,
    /// The copy is what one replica has left after compaction.
    Allowed,
}

/// The batches of a range of offsets, as far as they are collected.
#[derive(Debug)]
pub struct RangeCopy {
    /// The offsets that the next batch may have.
    room: Range<Offset>,
    log_start_offset: Offset,
    gaps: Gaps,
    batches: Vec<u8>,
    /// The lowest offset at which a replica continues after a refused gap.
    after_gap: Option<Offset>,
}

impl RangeCopy {
    /// An empty copy. Offsets below `log_start_offset` are not needed.
    pub const fn new(offsets: Range<Offset>, log_start_offset: Offset, gaps: Gaps) -> Self {
        Self { room: offsets, log_start_offset, gaps, batches: Vec::new(), after_gap: None }
    }

    /// Takes the usable batches at the start of a response to a fetch at [`Self::next_offset`].
    /// `epoch_at` looks an offset up in the local leader epoch cache.
    ///
    /// # Errors
    /// When a needed batch is unusable, or the response has none. Earlier batches are kept.
    pub fn accept(
        &mut self,
        records: &[u8],
        epoch_at: impl Fn(Offset) -> Option<LeaderEpoch>,
    ) -> Result<(), CopyRefusal> {
        let Some(first) = self.next_offset() else { return Ok(()) };
        for batch in intact_batches(records, first) {
            let Some(needed) = self.next_offset() else { break };
            let batch = batch?;
            let header = batch.header();
            let (base_offset, end) = (Offset(header.base_offset), Offset(header.next_offset()));
            if self.gaps == Gaps::Refused && (base_offset > needed || header.has_gaps()) {
                self.after_gap = Some(self.after_gap.map_or(base_offset, |it| it.min(base_offset)));
                return Err(CopyRefusal::Gap(needed));
            }
            if base_offset >= self.room.end {
                self.room.start = self.room.end;
                break;
            }
            if base_offset < self.room.start || end > self.room.end {
                return Err(CopyRefusal::Misaligned(base_offset));
            }
            let epoch = LeaderEpoch(header.partition_leader_epoch);
            let local = epoch_at(Offset(header.last_offset()));
            mutant!(repairs_ignore_leader_epochs: local = None);
            if epoch != LeaderEpoch::NONE && local.is_some_and(|local| local != epoch) {
                return Err(CopyRefusal::LeaderEpoch(base_offset));
            }
            self.batches.extend_from_slice(batch.bytes());
            self.room.start = end;
        }
        if self.next_offset() == Some(first) { Err(CopyRefusal::Missing(first)) } else { Ok(()) }
    }

    /// Drops the batches of an incomplete copy from the last place on at which no transaction is
    /// open. Readers would take the records of an open one for committed.
    pub fn end_between_transactions(&mut self) {
        let (mut open, mut size, mut end) = (BTreeSet::new(), 0, None);
        for batch in StoredBatches::new(&self.batches, 0).map_while(Result::ok) {
            let header = batch.header();
            end.get_or_insert((0, Offset(header.base_offset)));
            size += batch.bytes().len();
            if header.attributes.is_control() {
                open.remove(&header.producer_id);
            } else if header.attributes.is_transactional() && header.record_count > 0 {
                open.insert(header.producer_id);
            }
            if open.is_empty() {
                end = Some((size, Offset(header.next_offset())));
            }
        }
        if let Some((size, next)) = end.filter(|_| self.next_offset().is_some()) {
            self.batches.truncate(size);
            self.room.start = next;
        }
    }

    /// The aborted transactions whose markers are in the copy, as far as their records are too.
    pub fn aborted_transactions(&self) -> Vec<AbortedRange> {
        let (mut first_offsets, mut aborted) = (BTreeMap::new(), Vec::new());
        for batch in StoredBatches::new(&self.batches, 0).map_while(Result::ok) {
            let header = batch.header();
            let (producer_id, offset) = (header.producer_id, Offset(header.base_offset));
            if !header.attributes.is_transactional() {
                continue;
            }
            let first_offset = *first_offsets.entry(producer_id).or_insert(offset);
            if is_marker(header) {
                first_offsets.remove(&producer_id);
                if result_of(&batch) == Some(TransactionResult::Abort) {
                    aborted.push(AbortedRange { producer_id, first_offset, marker_offset: offset });
                }
            }
        }
        aborted
    }

    /// The offset to fetch; none if the copy is complete.
    pub fn next_offset(&self) -> Option<Offset> {
        Some(self.room.start.max(self.log_start_offset)).filter(|next| *next < self.room.end)
    }

    /// The first later offset of the range that a replica has, if a gap has left the copy empty.
    pub fn offset_after_gap(&self) -> Option<Offset> {
        let later = self.next_offset()?.next()..self.room.end;
        self.after_gap.filter(|offset| self.batches.is_empty() && later.contains(offset))
    }

    /// The batches so far.
    pub fn batches(&self) -> &[u8] {
        &self.batches
    }

    /// The batches that the `damaged` bytes were, if the copy has all of them.
    ///
    /// A copy without gaps qualifies by its size, since compaction would have shrunk the bytes.
    /// Otherwise each batch must agree with them in two of base offset, checksum and content, or
    /// differ only by its delete horizon.
    pub fn original_of(&self, damaged: &[u8]) -> Option<Vec<u8>> {
        if self.gaps == Gaps::Refused && self.batches.len() == damaged.len() {
            return Some(self.batches.clone());
        }
        let (mut original, mut rest) = (Vec::new(), damaged);
        for batch in StoredBatches::new(&self.batches, 0).map_while(Result::ok) {
            let bytes = batch.bytes();
            let parts = [BASE_OFFSET_BYTES, CRC_BYTES, CRC_BYTES.end..bytes.len()].into_iter();
            let equal = parts.filter(|part| rest.get(part.clone()) == bytes.get(part.clone()));
            let size = match equal.count() > 1 {
                true => Some(bytes.len()),
                false => size_with_other_horizon(batch.header(), rest),
            };
            if size.is_some_and(|size| rest.split_off(..size).is_some()) {
                original.extend_from_slice(bytes);
            }
        }
        rest.is_empty().then_some(original)
    }
}

fn result_of(marker: &StoredBatch<'_>) -> Option<TransactionResult> {
    let mut decompressor = Decompressor::new();
    let record = marker.records(&mut decompressor, INFLATED_BYTES_MAX).ok()?.next()?.ok()?;
    Some(EndTransactionMarker::decode(&record).ok()?.result)
}

/// The size of the first of the `damaged` batches, if two cleaners have left the same records of it
/// at different times.
fn size_with_other_horizon(copy: &BatchHeader, damaged: &[u8]) -> Option<usize> {
    mutant!(delete_horizons_prevent_repairs { return None });
    let found = BatchHeader::decode(damaged).ok()?;
    let shape = |it: &BatchHeader| {
        (it.base_offset, it.last_offset_delta, it.record_count, it.max_timestamp_ms)
    };
    let has_horizon = found.delete_horizon_ms().or(copy.delete_horizon_ms()).is_some();
    (has_horizon && shape(&found) == shape(copy)).then_some(found.size())
}
