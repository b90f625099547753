//! Advances the log start offset for `retention.ms`, `retention.bytes` and DeleteRecords requests,
//! and deletes the segments that are entirely below that offset.
//!
//! A tiered log also deletes local segments according to `local.retention.*`, once they are in
//! remote storage. Such a deletion does not move the log start offset.
//!
//! A removed file is first renamed to `.deleted`, and is normally deleted only after
//! `file.delete.delay.ms`, so that readers can finish. Once the rename is durable, a crash does not
//! bring the segment back. Appends wait for the renames, so a large number of segments is removed
//! in several steps.
//!
//! `super::late` determines the age of a segment whose records have arrived late.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::Offset;
use tokio::sync::MutexGuard;

use super::files::{self, SEGMENT_KINDS};
use super::state::{Snapshots, State, floor_index};
use super::writer::Writer;
use super::{Flushed, Log, LogError};
use crate::config::TierConfig;
use crate::disk;
use crate::names::{LogFileKind, LogFileName, LogFileStage};
use crate::segment::Segment;

/// The maximum number of segments that retention removes before it lets waiting appends proceed.
const STEP_SEGMENT_COUNT: usize = 16;

/// The timestamps that one retention check uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetentionTime {
    /// The current wall-clock time in milliseconds, which is used to roll segments and to schedule
    /// file deletions.
    pub now_ms: i64,
    /// The time against which the ages of records are measured. A caller that distrusts the wall
    /// clock can pass a different value than `now_ms`.
    pub ages_at_ms: i64,
}

impl From<i64> for RetentionTime {
    fn from(now_ms: i64) -> Self {
        Self { now_ms, ages_at_ms: now_ms }
    }
}

/// One of the oldest segments of a log, which retention is about to delete.
#[derive(Debug)]
struct Expired {
    segment: Arc<Segment>,
    /// True if the segment has expired only because of its age, and not because of the log's size
    /// or the log start offset. The value is always false if `is_tiered` is set.
    by_age: bool,
    /// True if only the local copy is deleted, and the records remain readable from remote storage.
    is_tiered: bool,
}

impl Log {
    /// Deletes the oldest segments that have expired by age, by the size of the log, or by being
    /// below the log start offset. Only segments that are entirely below `high_watermark` are
    /// deleted. If all segments have expired, the log rolls a new, empty segment. Returns the
    /// number of deleted segments, which is 0 while compaction, a repair or a move to another log
    /// directory holds the log's locks.
    ///
    /// Segments are deleted even if the disk is too full to save the producer snapshots or leader
    /// epochs, except for the segments that recovery would need to rebuild that unsaved state.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn apply_retention(
        &self,
        high_watermark: Offset,
        time: impl Into<RetentionTime>,
    ) -> Result<usize, LogError> {
        let RetentionTime { now_ms, ages_at_ms } = time.into();
        // Skip retention while the log is being compacted, because deleting segments would waste
        // the cleaner's work on them.
        let Ok(_cleaning) = self.cleaning.try_lock() else {
            return Ok(0);
        };
        // Confirming the timestamps may read whole segments, so do it before taking the writer
        // lock, to avoid blocking appends.
        let confirmed = self.confirm_expired(high_watermark, ages_at_ms).await?;
        if confirmed.is_empty() {
            return Ok(0);
        }
        // Take the flush lock, because a concurrent flush could be writing the same producer
        // snapshots that are saved below.
        let Some(mut flushed) = self.lock_flushing_for_upkeep().await else {
            return Ok(0);
        };
        let mut writer = self.lock_writer().await?;
        let (mut expired, all) = {
            let mut state = self.lock();
            let expired = state.expired_segments(high_watermark, ages_at_ms);
            let pairs = expired.iter().zip(&confirmed);
            let count = pairs.take_while(|(now, before)| now.is_confirmed_by(before)).count();
            let count = state.prepare_tiered_removal(&expired[..count]);
            (count, count == state.segments.len())
        };
        if expired == 0 {
            return Ok(0);
        }
        if all {
            match self.roll_at(&mut writer, self.log_end_offset(), now_ms).await {
                // The disk is too full to roll, so keep the active segment for now. A later run can
                // delete that segment once the others have freed space.
                Err(error) if error.is_disk_full() && expired > 1 => expired -= 1,
                rolled => rolled?,
            }
        }
        if let Err(error) = self.save_for_removal(&mut flushed).await {
            expired = expired.min(self.lock().removable_unsaved(&flushed));
            if !error.is_disk_full() || expired == 0 {
                return Err(error);
            }
        }
        self.remove_in_steps((flushed, writer), &confirmed[..expired], now_ms).await
    }

    /// Removes the `expired` segments, and releases the flush lock and the writer lock between the
    /// steps. Stops early if the log is truncated, moved or reconfigured in the meantime. Returns
    /// the number of removed segments.
    async fn remove_in_steps<'a>(
        &'a self,
        (mut flushed, mut writer): (MutexGuard<'a, Flushed>, MutexGuard<'a, Writer>),
        expired: &[Expired],
        now_ms: i64,
    ) -> Result<usize, LogError> {
        let conditions = || {
            let state = self.lock();
            (state.truncations, Arc::clone(&state.config))
        };
        let (before, mut count) = (conditions(), 0);
        for step in expired.chunks(STEP_SEGMENT_COUNT) {
            if count > 0 {
                drop((flushed, writer));
                // After an early return, the log start offset is checkpointed instead of the fsync.
                flushed = match self.lock_flushing_for_upkeep().await {
                    Some(flushed) => flushed,
                    None => return Ok(count),
                };
                writer = self.lock_writer().await?;
                if conditions() != before {
                    break;
                }
            }
            let removed = self.lock().remove_first(step.len(), step[0].is_tiered);
            writer.changing_files = true;
            self.mark_segments_deleted(&mut writer, &removed, now_ms).await?;
            writer.changing_files = false;
            count += step.len();
        }
        // Release the writer lock, so that appends can continue during the fsync of the directory.
        drop(writer);
        self.sync_directory().await?;
        self.lock().is_removal_unsynced = false;
        Ok(count)
    }

    /// Saves the pending producer snapshots and leader epochs before segments are deleted, because
    /// recovery could not rebuild that state without the deleted records.
    async fn save_for_removal(&self, flushed: &mut Flushed) -> Result<(), LogError> {
        self.save_snapshots().await?;
        self.save_new_epochs(flushed).await
    }

    /// Returns the oldest segments that have expired. A segment's age comes from its time index,
    /// which may be damaged. If a segment has expired only by `retention.ms`, its largest timestamp
    /// is therefore verified against its batches first. The oldest segment that stays is verified
    /// too if its timestamp is in the future, because that segment keeps all later segments.
    async fn confirm_expired(
        &self,
        high_watermark: Offset,
        now_ms: i64,
    ) -> Result<Vec<Expired>, LogError> {
        loop {
            let (kept, expired) = {
                let state = self.lock();
                let expired = state.expired_segments(high_watermark, now_ms);
                (state.segments.get(expired.len()).cloned(), expired)
            };
            let by_age = expired.iter().filter(|it| it.by_age).map(|it| (&it.segment, false));
            let mut has_changed = false;
            for (segment, is_kept) in by_age.chain(kept.iter().map(|kept| (kept, true))) {
                let verified = match is_kept {
                    true => segment.discard_corrupt_future(now_ms).await,
                    false => segment.confirm_largest().await,
                };
                has_changed |= match verified {
                    Ok(has_changed) => has_changed,
                    // A full truncation is deleting all segment files. Give up, because a retry
                    // would list the same segments and fail again.
                    Err(_) if self.lock().is_starting_over => return Ok(Vec::new()),
                    // The segment was removed concurrently, for example by a truncation, so list
                    // the expired segments again.
                    Err(_) if !self.has_segment(segment) => true,
                    Err(error) => match self.read_failed(segment, error.into()) {
                        // A bad sector must not stop retention, so trust the timestamp from the
                        // time index.
                        LogError::Unreadable { .. } => false,
                        error => return Err(error),
                    },
                };
            }
            if !has_changed {
                return Ok(self.without_corrupt_timestamps(expired, now_ms).await);
            }
        }
    }

    /// Cuts the `expired` list off before the first segment whose expiry by age cannot be trusted.
    /// That is a segment which has expired only by its record timestamps, has a corrupt batch near
    /// its end, and was last appended to within `retention.ms`.
    async fn without_corrupt_timestamps(
        &self,
        mut expired: Vec<Expired>,
        now_ms: i64,
    ) -> Vec<Expired> {
        protocol::mutant!(retention_trusts_corrupt_timestamps { return expired });
        let oldest_ms = now_ms.saturating_sub(self.config().retention_ms.unwrap_or(0));
        for (index, Expired { segment, by_age, .. }) in expired.iter().enumerate() {
            let is_young = segment.progress().appended_ms >= oldest_ms;
            if *by_age && is_young && segment.has_corrupt_tail().await.unwrap_or(false) {
                expired.truncate(index);
                break;
            }
        }
        expired
    }

    /// Advances the log start offset to `offset`, so that earlier records can no longer be read
    /// (KIP-107). Returns whether the log start offset has changed.
    ///
    /// # Errors
    /// Fails if `offset` is beyond the log end offset, or if the log is closed or offline.
    pub async fn advance_log_start(&self, offset: Offset) -> Result<bool, LogError> {
        let _writer = self.lock_writer().await?;
        let mut state = self.lock();
        if offset > state.log_end.offset {
            return Err(LogError::OffsetOutOfRange {
                offset,
                log_start_offset: state.log_start_offset,
                log_end_offset: state.log_end.offset,
            });
        }
        let moves = offset > state.log_start_offset;
        if moves {
            state.move_start(offset);
        }
        Ok(moves)
    }

    /// Returns the log start offset if it must be checkpointed, or `None` if a startup can derive
    /// it from the first segment. A checkpoint is needed if the offset differs from the first
    /// segment's base offset, if the log is tiered, or while a power loss could bring back deleted
    /// segments.
    pub(crate) fn log_start_to_save(&self) -> Option<Offset> {
        let state = self.lock();
        let start = state.log_start_offset;
        let is_elsewhere = start != state.segments[0].base_offset();
        (is_elsewhere || state.is_removal_unsynced || state.config.tier.is_some()).then_some(start)
    }

    /// Records that `offset` was saved as this log's start offset in the checkpoint file.
    pub(crate) fn note_saved_log_start(&self, offset: Offset) {
        self.lock().saved_start_offset = offset;
    }

    /// Deletes the `.deleted` files whose `file.delete.delay.ms` has elapsed. Returns the time at
    /// which the next file is due, if any files remain. Deletes nothing and returns `None` while a
    /// move to another log directory holds the log's locks.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn delete_due(&self, now_ms: i64) -> Result<Option<i64>, LogError> {
        // Deleting large files is slow, so hold a separate lock that does not block appends or
        // flushes. Deleting the partition does not wait for this lock either: any remaining files
        // are deleted together with the renamed directory.
        let _removing = self.removing.lock().await;
        let (directory, due, next_due_ms) = {
            // Do not wait for a move to another log directory, which may be stuck on the other
            // disk. The move schedules the deletions again when it ends.
            let Ok(_not_held) = self.holding.try_read() else {
                return Ok(None);
            };
            let mut writer = self.lock_writer().await?;
            let due: Vec<_> =
                writer.deletions.extract_if(.., |_, due_ms| *due_ms <= now_ms).collect();
            let next_due_ms = writer.deletions.values().copied().min();
            (self.directory(), due, next_due_ms)
        };
        for (name, _) in due {
            // Stop if the partition was deleted in the meantime, because the old path may now
            // belong to a new partition.
            if self.retired.load(Ordering::Relaxed) {
                break;
            }
            self.delete(&directory, name).await?;
        }
        Ok(next_due_ms)
    }

    /// Deletes all `.deleted` files immediately, ignoring `file.delete.delay.ms`, to free space on
    /// a full disk.
    pub(super) async fn delete_waiting(&self, writer: &mut Writer) -> Result<(), LogError> {
        let directory = self.directory();
        while let Some((name, _)) = writer.deletions.pop_first() {
            self.delete(&directory, name).await?;
        }
        Ok(())
    }

    async fn delete(&self, directory: &Path, name: LogFileName) -> Result<(), LogError> {
        let path = directory.join(name.to_string());
        let removed = disk::remove_if_there(self.disk.as_ref(), &path).await;
        removed.map_err(|error| self.disk_failed(error))?;
        let state = self.lock();
        let found = state.segments.binary_search_by_key(&name.offset, |it| it.base_offset());
        if let (Ok(index), LogFileKind::Records) = (found, name.kind) {
            state.segments[index].forget_replaced();
        }
        Ok(())
    }

    /// Renames the files of the removed `segments` to `.deleted` in the given order, and schedules
    /// their deletion. The producer snapshots at the segments' base offsets are removed in the same
    /// way.
    pub(super) async fn mark_segments_deleted(
        &self,
        writer: &mut Writer,
        segments: &[Arc<Segment>],
        now_ms: i64,
    ) -> Result<(), LogError> {
        for segment in segments {
            self.mark_segment_deleted(writer, segment, false, now_ms).await?;
        }
        Ok(())
    }

    /// Renames the files of one removed segment to `.deleted`, and schedules their deletion. If
    /// `keeps_snapshot` is set, the producer snapshot at the segment's base offset stays, because a
    /// replacement segment needs it.
    pub(super) async fn mark_segment_deleted(
        &self,
        writer: &mut Writer,
        segment: &Arc<Segment>,
        keeps_snapshot: bool,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let base_offset = segment.base_offset();
        let (directory, due_ms) = {
            let mut state = self.lock();
            state.names_changes += 1;
            if !keeps_snapshot {
                state.snapshots.remove(base_offset);
            }
            state.unsynced_seals.retain(|sealed| !Arc::ptr_eq(sealed, segment));
            let delay_ms = state.config.file_delete_delay_ms;
            (state.directory.clone(), now_ms.saturating_add(delay_ms))
        };
        let snapshot = (!keeps_snapshot).then_some(LogFileKind::ProducerSnapshot);
        for kind in SEGMENT_KINDS.into_iter().chain(snapshot) {
            let name = writer.unused_name(base_offset, kind);
            let marked = files::mark_deleted(self.disk.as_ref(), &directory, name).await;
            let marked = marked.map_err(|error| self.disk_failed(error))?;
            writer.deletions.extend(marked.map(|name| (name, due_ms)));
        }
        Ok(())
    }
}

impl Writer {
    /// Returns a `.deleted` file name that no other pending deletion uses. Reusing a name would
    /// overwrite a file that a reader may still be reading.
    fn unused_name(&self, offset: Offset, kind: LogFileKind) -> LogFileName {
        let mut number = 0;
        loop {
            let name = LogFileName::staged(offset, kind, LogFileStage::Deleted(number));
            if !self.deletions.contains_key(&name) {
                return name;
            }
            number += 1;
        }
    }
}

/// The limits of the total retention, or of the local retention of a tiered log.
#[derive(Clone, Copy)]
struct Limits {
    ms: Option<i64>,
    bytes: Option<u64>,
    are_local: bool,
}

impl Limits {
    const fn local(tier: &TierConfig) -> Self {
        Self { ms: tier.local_retention_ms, bytes: tier.local_retention_bytes, are_local: true }
    }
}

impl Expired {
    /// Returns whether `before`, the result of an earlier check, confirms this expiry. Both must
    /// refer to the same segment, and have the same `is_tiered` value. If this expiry is by age,
    /// `before` must be by age too, because only then were the segment's timestamps verified.
    fn is_confirmed_by(&self, before: &Self) -> bool {
        Arc::ptr_eq(&self.segment, &before.segment)
            && self.is_tiered == before.is_tiered
            && (before.by_age || !self.by_age)
    }
}

impl State {
    /// Returns the oldest segments that have expired by total retention, by local retention, or by
    /// the log start offset.
    fn expired_segments(&self, high_watermark: Offset, now_ms: i64) -> Vec<Expired> {
        let config = &self.config;
        let limits = Limits {
            ms: config.retention_ms.filter(|_| config.delete),
            bytes: config.retention_bytes.filter(|_| config.delete),
            are_local: false,
        };
        let Some(tier) = config.tier.filter(|tier| tier.is_copying) else {
            return self.segments_beyond(limits, high_watermark, now_ms);
        };
        // Apply the total retention limits to local segments only if the log has no records that
        // are only in remote storage. Such records are older, and must expire first.
        if self.log_start_offset >= self.segments[0].base_offset() {
            let expired = self.segments_beyond(limits, high_watermark, now_ms);
            if !expired.is_empty() {
                return expired;
            }
        }
        let limits = Limits::local(&tier);
        let tiered = self.segments_beyond(limits, high_watermark.min(self.tiered_end), now_ms);
        tiered.into_iter().map(|it| Expired { by_age: false, is_tiered: true, ..it }).collect()
    }

    /// Returns how many of the `expired` segments may be deleted now. For a log that cannot have
    /// remote records, these are all of them.
    ///
    /// The start offset of a tiered log cannot be derived from its first segment. Unless only local
    /// copies are being deleted, this method therefore advances the log start offset past the
    /// segments, and their deletion waits until that offset is checkpointed. Otherwise, the log
    /// could start after a crash at records that exist neither locally nor remotely.
    fn prepare_tiered_removal(&mut self, expired: &[Expired]) -> usize {
        if !self.config.may_start_remotely() || expired.is_empty() {
            return expired.len();
        }
        let next_bases = self.segments[1..].iter().map(|segment| segment.base_offset());
        let ends = Vec::from_iter(next_bases.chain([self.log_end.offset]).take(expired.len()));
        let end = ends[expired.len() - 1];
        if !expired[0].is_tiered && end > self.log_start_offset {
            self.move_start(end);
        }
        let saved = self.saved_start_offset;
        match self.log_start_offset > saved.max(self.segments[0].base_offset()) {
            true => ends.partition_point(|end| *end <= saved),
            false => expired.len(),
        }
    }

    /// Returns the offset up to which local retention would delete segments if all segments were
    /// already in remote storage. Returns the first segment's base offset if the log is not being
    /// copied to remote storage.
    pub(super) fn local_retention_end(&self, high_watermark: Offset, now_ms: i64) -> Offset {
        let tier = self.config.tier.filter(|tier| tier.is_copying);
        let beyond =
            |tier| self.segments_beyond(Limits::local(&tier), high_watermark, now_ms).len();
        let kept = self.segments.get(tier.map_or(0, beyond));
        kept.map_or(self.log_end.offset, |segment| segment.base_offset())
    }

    /// Returns whether the active segment has exceeded local retention and is the only segment that
    /// is not yet in remote storage.
    pub(super) fn is_roll_due_for_tier(&self, high_watermark: Offset, now_ms: i64) -> bool {
        let Some(tier) = self.config.tier.filter(|tier| tier.is_copying) else { return false };
        let limits = Limits::local(&tier);
        (self.log_end.segment..self.log_end.offset).contains(&self.tiered_end)
            && self.segments_beyond(limits, high_watermark, now_ms).len() == self.segments.len()
    }

    /// Returns the oldest segments that exceed the time or size `limits`, or that are entirely
    /// below the log start offset. Segments with records at or above `high_watermark` are never
    /// returned.
    fn segments_beyond(&self, limits: Limits, high_watermark: Offset, now_ms: i64) -> Vec<Expired> {
        let size_bytes: u64 = self.segments.iter().map(|segment| segment.size()).sum();
        let mut surplus_bytes = limits.bytes.and_then(|limit| size_bytes.checked_sub(limit));
        let mut expired = Vec::new();
        for (index, segment) in self.segments.iter().enumerate() {
            let next = self.segments.get(index + 1);
            let size = segment.size();
            let end = next.map_or(self.log_end.offset, |next| next.base_offset());
            if high_watermark < end || next.is_none() && size == 0 {
                break;
            }
            let by_start = next.is_some_and(|next| next.base_offset() <= self.log_start_offset);
            let by_size = surplus_bytes.is_some_and(|surplus| surplus >= size);
            let by_age = !by_start && !by_size;
            let progress = segment.progress();
            // If the segment has a timestamp in the future, local retention uses the time of the
            // last append instead. Otherwise an uploaded segment could stay on disk indefinitely
            // (KAFKA-20609). Local retention deletes no records, so it need not keep late segments.
            let since_ms = match limits.are_local {
                true if progress.newest_ms() > now_ms => progress.appended_ms,
                true => progress.newest_ms(),
                false => segment.retained_since_ms(&self.config, now_ms),
            };
            let age_ms = now_ms.saturating_sub(since_ms);
            if by_age && limits.ms.is_none_or(|limit_ms| age_ms <= limit_ms) {
                break;
            }
            surplus_bytes = surplus_bytes.map(|surplus| surplus.saturating_sub(size));
            expired.push(Expired { segment: segment.clone(), by_age, is_tiered: false });
        }
        expired
    }

    /// Returns how many of the oldest segments can be deleted although some producer snapshots or
    /// leader epochs are not saved. Recovery must be able to rebuild the unsaved state from the
    /// remaining segments.
    fn removable_unsaved(&self, flushed: &Flushed) -> usize {
        let Snapshots { offsets, unsaved } = &self.snapshots;
        let saved = offsets.iter().rev().find(|offset| !unsaved.contains_key(offset));
        let snapshot = match unsaved.is_empty() {
            true => self.log_end.offset,
            false => saved.copied().unwrap_or(Offset::ZERO),
        };
        let saved_epoch = flushed.latest_epoch.map(|(epoch, _)| epoch);
        let mut epochs = self.epochs.iter();
        let unsaved_epoch =
            epochs.find(|(epoch, _)| saved_epoch.is_none_or(|saved| *epoch > saved));
        let sure_from = unsaved_epoch.map_or(snapshot, |(_, start)| snapshot.min(start));
        floor_index(&self.segments, sure_from).unwrap_or(0)
    }

    /// Removes the first `count` segments from the list, and returns them. Advances the log start
    /// offset past those segments, unless `are_tiered` says that their records remain in remote
    /// storage.
    fn remove_first(&mut self, count: usize, are_tiered: bool) -> Vec<Arc<Segment>> {
        assert!(count < self.segments.len(), "a log has a segment");
        let (removed, kept) = self.segments.split_at(count);
        let (removed, kept) = (removed.to_vec(), kept.to_vec());
        let start = kept[0].base_offset();
        self.replace_segments(kept);
        self.is_removal_unsynced = true;
        if start > self.log_start_offset && !are_tiered {
            self.move_start(start);
        }
        removed
    }

    pub(super) fn move_start(&mut self, offset: Offset) {
        assert!(offset <= self.log_end.offset, "a log starts before it ends");
        self.log_start_offset = offset;
        // Trim the leader epochs only in memory. The checkpoint file catches up when the next epoch
        // is saved, and opening the log trims the epochs again.
        self.epochs.truncate_from_start(offset);
        // If the log has no snapshot, the producer state would be rebuilt from the first segment,
        // so use that segment's base offset as the offset of the newest snapshot.
        let first = self.segments[0].base_offset();
        let newest = self.snapshots.offsets.last().copied().unwrap_or(first);
        self.producers.on_log_start_offset(offset, Some(newest));
    }
}
