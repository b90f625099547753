//! Helps recovery distinguish "decayed" batches, which were committed and later corrupted on the
//! disk (bit rot), from writes that a power failure has lost.
//!
//! The recovery point may trail the log end by a whole segment. If each replica truncated at its
//! own corrupt batch, the partition would lose all later records, although every record has an
//! intact copy on some replica. Decayed batches therefore stay in the log until they are repaired.
//! A lost write leaves zeros and may be lost on all replicas, so recovery truncates the log at a
//! lost write.

use std::ops::Range;

use protocol::ids::Offset;
use protocol::records::BatchHeader;

use super::load::Loaded;
use crate::disk::{DiskError, DiskErrorKind};
use crate::segment::{BATCHES_CHUNK_BYTES, Segment};

/// The size of a page in the page cache on most machines.
const PAGE_BYTES: u64 = 4096;

/// The minimum length of a run of zero bytes that counts as a lost write. A shorter run counts too
/// if it extends from the start of the corrupt range to the end of that page.
const LOST_BYTES_MIN: usize = BatchHeader::SIZE;

impl Loaded {
    /// Decides whether the corrupt bytes at which recovery has stopped in `segment` are committed
    /// batches that should be kept for repair. The bytes start at `offset`. Returns the base offset
    /// of the next intact batch if so, and `None` if the log should be truncated. Also records the
    /// leader epochs that begin in the corrupt range, because the repair checks its replacement
    /// batches against those epochs.
    pub(in crate::log) async fn pass_decay(
        &mut self,
        segment: &Segment,
        offset: Offset,
        file_size: u64,
    ) -> Result<Option<Offset>, DiskError> {
        protocol::mutant!(recovery_truncates_at_decayed_batches { return Ok(None) });
        if !self.is_replicated() || offset >= self.high_watermark || segment.size() >= file_size {
            return Ok(None);
        }
        let mut scan = segment.scan_batches(segment.size(), file_size).starting_at(offset);
        scan.skip_damage().await?;
        let Some(next) = scan.peek_sound().await? else { return Ok(None) };
        let end = Offset(next.base_offset);
        // Keep the range only if it ends at or below the high watermark, because only committed
        // records can be fetched from another replica.
        let is_decayed = (offset.next()..=self.high_watermark).contains(&end)
            && !has_lost_write(segment, segment.size()..scan.position()).await?;
        if !is_decayed {
            return Ok(None);
        }
        protocol::mutant!(decayed_batches_hide_their_epochs { return Ok(Some(end)) });
        for (start, epoch) in self.listed_epochs.range(offset..end) {
            let is_new =
                self.epochs.epoch_at(*start) < Some(*epoch) && *start >= self.recovery_point;
            if is_new && epoch.0 <= next.partition_leader_epoch {
                self.epochs.assign(*epoch, *start);
            }
        }
        Ok(Some(end))
    }
}

async fn has_lost_write(segment: &Segment, bytes: Range<u64>) -> Result<bool, DiskError> {
    for start in bytes.clone().step_by(BATCHES_CHUNK_BYTES - LOST_BYTES_MIN) {
        let mut chunk = vec![0; BATCHES_CHUNK_BYTES.min((bytes.end - start) as usize)];
        match segment.file().read_at(&mut chunk, start).await {
            Err(error) if error.kind() == DiskErrorKind::Failed => return Ok(false),
            read => chunk.truncate(read?),
        }
        let in_page = chunk.get(..(PAGE_BYTES - start % PAGE_BYTES) as usize);
        let is_page_stale =
            start == bytes.start && in_page.is_some_and(|it| it.iter().all(|byte| *byte == 0));
        if is_page_stale
            || chunk.split(|byte| *byte != 0).any(|zeros| zeros.len() >= LOST_BYTES_MIN)
        {
            return Ok(true);
        }
    }
    Ok(false)
}
