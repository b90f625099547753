//! The in-memory state of a log that is visible to readers. One briefly held lock guards the whole
//! state, so that readers always see a consistent view.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use protocol::ids::Offset;

use super::LogError;
use super::recent::{RecentBatch, RecentBatches};
use crate::config::LogConfig;
use crate::leader_epochs::LeaderEpochs;
use crate::producer_state::{ProducerState, TransactionGuards};
use crate::segment::{BatchAt, Segment};

/// The segments of a log in ascending order of base offset. The list is never empty.
pub(super) type Segments = Arc<[Arc<Segment>]>;

/// The in-memory state of a log that is visible to readers.
#[derive(Debug)]
pub(super) struct State {
    pub(super) directory: Arc<Path>,
    pub(super) config: Arc<LogConfig>,
    pub(super) segments: Segments,
    /// The first offset that may be read. This offset is below the first local segment only if the
    /// log is tiered, or if its configuration sets `keeps_remote_start`.
    pub(super) log_start_offset: Offset,
    /// The checkpointed log start offset. After a crash, the log would start at or above this
    /// offset.
    pub(super) saved_start_offset: Offset,
    /// The offset below which all local records have been copied to remote storage.
    pub(super) tiered_end: Offset,
    /// True if retention has removed the oldest segments but the directory is not fsynced yet, so
    /// that a power loss could bring those segments back.
    pub(super) is_removal_unsynced: bool,
    pub(super) log_end: LogEnd,
    pub(super) recovery_point: Offset,
    /// The offset below which records survive a power failure. The offset is never below the
    /// recovery point, which also waits for the indexes.
    pub(super) synced_end: Offset,
    pub(super) flushed_ms: i64,
    /// An upper bound for the bytes of batches that are not flushed yet. The value serves only to
    /// decide whether a flush is worthwhile.
    pub(super) unflushed_bytes: u64,
    /// The offset below which records may be exposed even if they are not synced yet. Later
    /// records must first wait for the fsync that `flush.messages` requires.
    pub(super) exposed_to: Offset,
    pub(super) recent: RecentBatches,
    pub(super) epochs: LeaderEpochs,
    pub(super) producers: ProducerState,
    pub(super) guards: TransactionGuards,
    pub(super) snapshots: Snapshots,
    /// The segments that were sealed (closed for appends) and have not been fsynced since.
    pub(super) unsynced_seals: Vec<Arc<Segment>>,
    /// A counter that is incremented to request an fsync of the partition's directory, after files
    /// were created, renamed or deleted. A flush fsyncs the directory if the counter has grown.
    pub(super) names_changes: u64,
    /// The value of `names_changes` that the last fsync of the partition's directory has covered.
    pub(super) synced_names_changes: u64,
    /// The offset up to which the log cleaner has compacted the log, or `None` if the log was never
    /// compacted or the cleaner's checkpointed offset was discarded at startup.
    pub(super) cleaned_to: Option<Offset>,
    /// The number of truncations since the log was opened. A move to another log directory counts
    /// as a truncation. A reader compares the counter before and after a read, to detect such a
    /// concurrent change.
    pub(super) truncations: u64,
    /// True while a full truncation removes the files of all segments. The old segments stay in
    /// `segments` until the new, empty segment exists.
    pub(super) is_starting_over: bool,
    /// The lowest offset to which the log was truncated since its copy in another log directory
    /// last applied the truncations. `None` means that no truncation is pending for the copy.
    pub(super) truncated_to: Option<Offset>,
    /// True while the log is being copied to another log directory. Compaction pauses meanwhile,
    /// because a copy that already has a record must not miss the record's later tombstone.
    pub(super) is_copied: bool,
    /// The recovery point that must be checkpointed before the log accepts appends again. The field
    /// is set if recovery had to leave damage in the log (see `super::damage::settling`).
    pub(super) awaited_recovery_point: Option<Offset>,
    /// The end offsets of the gaps that missing segment files have left, and whose records another
    /// replica may still be able to restore.
    pub(super) gaps_under_repair: BTreeSet<Offset>,
    /// True if the partition's directory may hold records that a truncation has saved, or
    /// `.damaged` files from a repair. The flag stays set when those files are deleted.
    pub(super) has_saved_records: bool,
}

/// The producer snapshots of a log.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// The offsets of all producer snapshots, including the snapshots that are not written yet.
    pub(super) offsets: BTreeSet<Offset>,
    /// The encoded snapshots that the next flush has to write, keyed by offset.
    pub(super) unsaved: BTreeMap<Offset, Vec<u8>>,
}

impl Snapshots {
    /// Adds encoded producer snapshots, which the next flush writes to disk.
    pub(super) fn add(&mut self, unsaved: impl IntoIterator<Item = (Offset, Vec<u8>)>) {
        for (offset, bytes) in unsaved {
            self.offsets.insert(offset);
            self.unsaved.insert(offset, bytes);
        }
    }

    pub(super) fn remove(&mut self, offset: Offset) {
        self.offsets.remove(&offset);
        self.unsaved.remove(&offset);
    }
}

/// The end of the log, both as an offset and as a position in the active segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LogEnd {
    pub(super) offset: Offset,
    /// The base offset of the active segment.
    pub(super) segment: Offset,
    /// The size of the active segment in bytes.
    pub(super) position: u64,
}

impl LogEnd {
    /// Returns the byte position up to which `segment` may be read. For the active segment, this
    /// excludes batches that were appended after this `LogEnd` was captured.
    pub(super) fn end_of(&self, segment: &Segment) -> u64 {
        if segment.base_offset() == self.segment { self.position } else { segment.size() }
    }
}

impl State {
    /// Advances the log end past a batch that was written to the active segment.
    pub(super) fn push_batch(&mut self, batch: &BatchAt) {
        assert!(batch.base_offset() >= self.log_end.offset, "offsets ascend");
        assert_eq!(batch.position, self.log_end.position, "batches lie one behind the other");
        self.recent.push(RecentBatch {
            base_offset: self.log_end.offset,
            next_offset: batch.next_offset(),
            segment: self.log_end.segment,
            start: batch.position,
            end: batch.end(),
        });
        self.unflushed_bytes += batch.end() - batch.position;
        self.log_end.offset = batch.next_offset();
        self.log_end.position = batch.end();
    }

    /// Moves the log end back to `log_end` after a truncation, and lowers the other offsets, such
    /// as the recovery point, to match. The caller truncates the leader epochs and reloads the
    /// producer state.
    pub(super) fn truncate(&mut self, log_end: LogEnd) {
        assert_eq!(self.active().base_offset(), log_end.segment, "a log ends in its last segment");
        self.log_end = log_end;
        self.log_start_offset = self.log_start_offset.min(log_end.offset);
        self.tiered_end = self.tiered_end.min(log_end.offset);
        self.recovery_point = self.recovery_point.min(log_end.offset);
        self.synced_end = self.synced_end.min(log_end.offset);
        self.exposed_to = log_end.offset;
        self.awaited_recovery_point =
            self.awaited_recovery_point.map(|awaited| awaited.min(log_end.offset));
        // Lower the cleaner's position too, because records that are appended at the truncated
        // offsets have not been compacted.
        self.cleaned_to = self.cleaned_to.map(|offset| offset.min(log_end.offset));
        self.gaps_under_repair.retain(|end| *end <= log_end.segment);
        self.recent.clear();
        self.truncations += 1;
        let lowest = self.truncated_to.unwrap_or(log_end.offset);
        self.truncated_to = Some(lowest.min(log_end.offset));
    }

    /// Returns whether `found`, the result of a read from `segments`, is still valid. The log must
    /// not have been truncated since the read began. If the read failed, the list of segments must
    /// also be unchanged, because a replaced or deleted file may have caused the error.
    pub(super) fn is_read_valid<T>(
        &self,
        found: &Result<T, LogError>,
        segments: &Segments,
        truncations: u64,
    ) -> bool {
        let has_same_segments = || Arc::ptr_eq(&self.segments, segments);
        self.truncations == truncations && (found.is_ok() || has_same_segments())
    }

    /// Replaces the list of segments. The last segment in the list becomes the active segment.
    pub(super) fn replace_segments(&mut self, segments: Vec<Arc<Segment>>) {
        let ascending = segments.is_sorted_by(|a, b| a.base_offset() < b.base_offset());
        assert!(ascending, "base offsets of segments ascend");
        let last = segments.last().expect("a log has a segment");
        self.log_end.segment = last.base_offset();
        self.log_end.position = last.size();
        self.segments = segments.into();
    }

    /// Takes a snapshot of the producer state in memory, unless the newest snapshot is already up
    /// to date. A later flush writes the snapshot to disk.
    pub(super) fn take_snapshot(&mut self) {
        if let Some((offset, bytes)) = self.producers.snapshot() {
            self.snapshots.add([(offset, bytes)]);
            self.producers.on_snapshot_saved(offset);
        }
    }

    pub(super) fn local_start_offset(&self) -> Offset {
        self.log_start_offset.max(self.segments[0].base_offset())
    }

    /// Returns whether the log is configured for compaction or is known to have been compacted. See
    /// [`super::Log::is_compacted`].
    pub(super) fn is_compacted(&self) -> bool {
        self.config.compact || self.cleaned_to.is_some()
    }

    /// Returns the active segment, which is the last segment and receives the appends.
    pub(super) fn active(&self) -> &Arc<Segment> {
        self.segments.last().expect("a log has a segment")
    }
}

/// Returns the index of the last segment whose base offset is at or below `offset`, or `None` if
/// `offset` is below the first segment.
pub(super) fn floor_index(segments: &[Arc<Segment>], offset: Offset) -> Option<usize> {
    segments.partition_point(|segment| segment.base_offset() <= offset).checked_sub(1)
}
