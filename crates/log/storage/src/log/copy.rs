//! Copies a log to another log directory while appends continue, and finally switches the log over
//! to the files of the copy.
//!
//! `directories::moves` decides where the directories are and how they are named.
//!
//! Invariants:
//! - Once the copy has applied the source's truncations, the copy has the same records as the
//!   source between the copy's start and end. The copy applies those truncations before it copies
//!   more batches.
//! - The source does not change between the final comparison with the copy and the switch to the
//!   copy's files.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::StoredBatches;
use tokio::sync::{MutexGuard, RwLockWriteGuard};

use super::state::floor_index;
use super::writer::Writer;
use super::{AppendError, Flushed, Log, LogError, LogSlice, ReadOutcome, ReadRequest};

/// The result of one step of copying a log to another log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Copied {
    /// The bytes of batches that this step has copied.
    pub bytes: u64,
    /// True if the copy has caught up with the log end offset of the source.
    pub is_complete: bool,
}

/// A guard that holds a log's flush lock and writer lock, so that the log cannot change.
pub(crate) struct HeldLog<'a> {
    log: &'a Log,
    flushed: MutexGuard<'a, Flushed>,
    writer: MutexGuard<'a, Writer>,
    _holding: RwLockWriteGuard<'a, ()>,
}

impl Log {
    /// Sets whether the log is being copied to another log directory. While the flag is set, the
    /// cleaner neither starts on this log nor swaps in segments.
    pub(crate) fn set_copied(&self, is_copied: bool) {
        self.lock().is_copied = is_copied;
    }

    /// Returns whether the log is being copied to another log directory.
    pub(crate) fn is_copied(&self) -> bool {
        self.lock().is_copied
    }

    /// Takes the flush lock for periodic work, or returns `None` if a move to another log directory
    /// holds or awaits the log's locks. The other disk may hang, and waiting for the move would
    /// then stall the periodic work of all other logs in this log directory.
    pub(super) async fn lock_flushing_for_upkeep(&self) -> Option<MutexGuard<'_, Flushed>> {
        let _not_held = self.holding.try_read().ok()?;
        Some(self.flushing.lock().await)
    }

    /// Applies to this copy the truncations that `source` has had since the last call, and returns
    /// whether the copy was truncated. As after any truncation, the caller must then checkpoint the
    /// lower recovery point.
    pub(crate) async fn follow_truncations(
        &self,
        source: &Self,
        now_ms: i64,
    ) -> Result<bool, LogError> {
        let Some(end) = source.lock().truncated_to else {
            return Ok(false);
        };
        let is_behind = self.log_end_offset() > end;
        if is_behind {
            self.truncate_to(end, now_ms).await?;
        }
        // Clear the pending truncation only after it was applied, so that the next call repeats the
        // truncation if this future is canceled.
        let mut state = source.lock();
        if state.truncated_to == Some(end) {
            state.truncated_to = None;
        }
        Ok(is_behind)
    }

    /// Truncates a copy that was found at startup to the prefix that it shares with `source`. The
    /// source may have lost its tail in a crash, or may have been truncated without the copy
    /// following. Leader epochs reveal where the two logs diverge, as between replicas (KIP-101),
    /// because records that are appended after a truncation have a different epoch.
    pub(crate) async fn fit_to(&self, source: &Self, now_ms: i64) -> Result<(), LogError> {
        self.truncate_to(self.common_end(source), now_ms).await.map(drop)
    }

    fn common_end(&self, source: &Self) -> Offset {
        let (own_end, source_end) = (self.log_end_offset(), source.log_end_offset());
        let (own, other) = (self.lock().epochs.clone(), source.lock().epochs.clone());
        if own.latest().is_none() {
            return own_end.min(source_end);
        }
        let mut latest = own.latest().map(|(epoch, _)| epoch);
        while let Some(epoch) = latest {
            let ends = (own.end_offset_of(epoch, own_end), other.end_offset_of(epoch, source_end));
            if let (Some((_, own_end)), Some((found, source_end))) = ends
                && found == epoch
            {
                return own_end.min(source_end);
            }
            latest = own.previous(epoch);
        }
        self.first_base_offset()
    }

    /// Copies up to about `size_max` bytes of the next batches from `source` to this log. A larger
    /// first batch is copied whole. The caller must first apply the source's truncations.
    pub(crate) async fn copy_from(
        &self,
        source: &Self,
        size_max: usize,
        now_ms: i64,
    ) -> Result<Copied, AppendError> {
        let start = source.local_start_offset();
        if self.log_end_offset() < start {
            match source.tier_state(now_ms).await? {
                Some(tier) => self.start_after_tier(&tier, now_ms).await?,
                None => self.truncate_fully_and_start_at(start, now_ms).await?,
            }
        }
        let request = ReadRequest::new(self.log_end_offset(), source.log_end_offset(), size_max);
        let mut bytes = 0;
        let read = source.try_read(&request).await;
        let read = read.map_err(|error| match error {
            LogError::Corrupt { source, .. } => {
                AppendError::Damaged { offset: request.fetch_offset, source }
            }
            error => error.into(),
        });
        match read? {
            ReadOutcome::Slice(slice) => {
                // If the source is missing a segment at this offset, start a new segment in the
                // copy, because a repair detects missing offsets only between two segments.
                if source.was_missing(request.fetch_offset) {
                    self.skip_to(slice.segment_base_offset, now_ms).await?;
                }
                bytes = self.append_slice(source, &slice, now_ms).await?;
            }
            // No records remain below the upper bound, because the copy has caught up or compaction
            // has removed them. Advance the copy's end to that bound.
            ReadOutcome::AtEnd => self.skip_to(request.upper_bound, now_ms).await?,
            // The source's start or end has moved concurrently, so copy nothing in this step.
            ReadOutcome::Remote | ReadOutcome::OutOfRange { .. } => {}
        }
        let end = self.log_end_offset();
        self.advance_log_start(source.log_start_offset().min(end)).await?;
        // The cleaner's checkpoint must explain the gaps in the copy, also after a crash.
        self.restore_cleaned_to(source.cleaned_to().map(|offset| offset.min(end)));
        let is_complete = end == source.log_end_offset();
        Ok(Copied { bytes, is_complete })
    }

    async fn append_slice(
        &self,
        source: &Self,
        slice: &LogSlice,
        now_ms: i64,
    ) -> Result<u64, AppendError> {
        let batches = source.read_slice(slice).await?;
        let end = self.log_end_offset();
        self.begin_with(&batches, now_ms).await?;
        let index = floor_index(&slice.segments, slice.segment_base_offset);
        let original = &slice.segments[index.expect("a slice is in one of its segments")];
        let config = source.config();
        self.separate_late(original, &config, now_ms).await?;
        let (any_epoch, appended_ms) = (LeaderEpoch(i32::MAX), original.progress().appended_ms);
        let appended = self.append_as_follower(&batches, any_epoch, appended_ms).await;
        appended.map_err(|error| match error {
            AppendError::Batch(source) => {
                let offset = first_damaged(&batches, end);
                AppendError::Damaged { offset, source: source.into() }
            }
            error => error,
        })?;
        self.inherit_age(end, original, &config).await;
        Ok(batches.len() as u64)
    }

    /// Advances the log end offset to `offset` without appending records, by rolling a new segment
    /// at that offset. Does nothing if the log already ends at or after `offset`.
    async fn skip_to(&self, offset: Offset, now_ms: i64) -> Result<(), LogError> {
        let mut writer = self.lock_writer().await?;
        if offset > self.log_end_offset() {
            self.roll_at(&mut writer, offset, now_ms).await?;
            let mut state = self.lock();
            state.log_end.offset = offset;
            state.exposed_to = offset;
        }
        Ok(())
    }

    /// Waits for running flushes and writes to finish, and returns a guard that blocks all further
    /// changes to the log.
    pub(crate) async fn hold(&self) -> Result<HeldLog<'_>, LogError> {
        let _holding = self.holding.write().await;
        let flushed = self.flushing.lock().await;
        let writer = self.lock_writer().await?;
        Ok(HeldLog { log: self, flushed, writer, _holding })
    }

    /// Replaces the leader epochs and the producer state of this fully caught-up copy with those of
    /// `source`. The copied records do not reveal epochs without records, or producers whose
    /// records were deleted. The epochs are saved immediately, and the next flush saves the
    /// producer snapshot.
    pub(crate) async fn take_over(&self, source: &HeldLog<'_>) -> Result<(), LogError> {
        let mut own = self.hold().await?;
        let (epochs, producers) = {
            let source = source.log.lock();
            (source.epochs.clone(), source.producers.without_snapshot())
        };
        {
            let mut state = self.lock();
            state.epochs = epochs.clone();
            state.producers = producers;
            state.take_snapshot();
        }
        self.save_epochs(&epochs, &mut own.flushed).await
    }
}

/// Returns the offset after the last intact batch that precedes the first corrupt batch in
/// `batches`. Returns `offset`, at which `batches` start, if the very first batch is corrupt.
fn first_damaged(batches: &[u8], mut offset: Offset) -> Offset {
    for batch in StoredBatches::new(batches, offset.0) {
        match batch {
            Ok(batch) if batch.check_crc().is_ok() => offset = Offset(batch.header().next_offset()),
            _ => break,
        }
    }
    offset
}

impl HeldLog<'_> {
    /// Switches this log over to the files of `copy`, and closes `copy`. The caller has already
    /// renamed the copy's directory to `live`, and this log's old directory to `gone`.
    pub(crate) fn exchange(mut self, mut copy: HeldLog<'_>, live: &Path, gone: &Path) {
        let (log, other) = (self.log, copy.log);
        std::mem::swap(&mut *log.health_mut(), &mut *other.health_mut());
        {
            let mut state = log.lock();
            let mut copied = other.lock();
            std::mem::swap(&mut *state, &mut *copied);
            state.directory = live.into();
            copied.directory = gone.into();
            // The swap above exchanged the whole state. Take back the fields that belong to the
            // partition rather than to a particular set of files.
            state.config = Arc::clone(&copied.config);
            std::mem::swap(&mut state.guards, &mut copied.guards);
            std::mem::swap(&mut state.gaps_under_repair, &mut copied.gaps_under_repair);
            state.cleaned_to = copied.cleaned_to;
            state.tiered_end = copied.tiered_end;
            state.truncated_to = None;
            // Count the switch as a truncation, so that readers of the old files retry.
            state.truncations = copied.truncations + 1;
        }
        std::mem::swap(&mut *self.flushed, &mut *copy.flushed);
        std::mem::swap(&mut *self.writer, &mut *copy.writer);
        copy.writer.closed = true;
        other.retired.store(true, Ordering::Relaxed);
    }
}
