//! Recovers one segment after an unclean shutdown. `super::load` decides which segments need
//! recovery, and `super::leftovers` handles the files of interrupted operations.
//!
//! After an unclean shutdown, all records below the recovery point are on disk. Later writes may be
//! missing or partial, or may have reached the disk out of order. Recovery reads the batches from
//! the recovery point on, verifies their checksums, and truncates the log at the first invalid
//! batch. The same pass rebuilds the indexes and the producer state, so that each batch is read
//! only once.
//!
//! Invariants:
//! - Recovery does not truncate below the recovery point, unlike Kafka. An invalid batch there was
//!   damaged after it was flushed, and intact records follow it. The only exception is an
//!   incomplete batch at the very end of the log, because no consumer could get past that batch.
//! - A log with other replicas also keeps committed batches that were corrupted on disk, so that
//!   they can be repaired (`super::decay`).
//! - Intact records after the truncation point are saved in a subdirectory (`super::cut_off`),
//!   whereas Kafka deletes them. Those records are not served: the lost batches before them may
//!   include a transaction marker, part of a producer's sequence, or the start of a leader epoch,
//!   so the log would be in a state that never existed. A prefix of the log did exist, and a
//!   follower can fetch the rest from its leader.
//! - If the disk has no space to save those records, a log with other replicas deletes them. Any
//!   other log keeps them in place, like records below the recovery point, and rejects appends
//!   until a recovery point after them is checkpointed (`crate::log::damage::settling`).

use std::path::Path;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;

use super::leftovers::Listing;
use super::load::Loaded;
use crate::config::LogConfig;
use crate::disk::{Disk, DiskError};
use crate::log::files;
use crate::log::replay::{self, ProducersLoad};
use crate::segment::{BatchAt, Damage, Scan, ScanError, Segment, unless_full};

/// The reason why a log could not be loaded.
#[derive(Debug)]
pub(in crate::log) enum LoadError {
    Disk(DiskError),
    Scan(Arc<Segment>, ScanError),
}

/// The disk, directory and configuration with which a log's files are loaded.
pub(in crate::log) struct Loader<'a> {
    pub(in crate::log) disk: &'a dyn Disk,
    pub(in crate::log) directory: Arc<Path>,
    pub(in crate::log) config: Arc<LogConfig>,
}

/// The result of recovering a segment.
pub(in crate::log) struct Recovered {
    /// The offset after the last batch that recovery has kept in the segment.
    pub(in crate::log) end_offset: Offset,
    /// True if recovery has truncated the segment's file.
    pub(in crate::log) cut: bool,
    /// True if the segment has gaps in its offsets, which indicates that the log was compacted.
    pub(in crate::log) has_gaps: bool,
}

impl Recovered {
    /// Merges in `rest`, the result of recovering the next part of the same segment.
    const fn extend(&mut self, rest: Self) {
        *self = Self { has_gaps: self.has_gaps || rest.has_gaps, ..rest };
    }
}

impl From<DiskError> for LoadError {
    fn from(error: DiskError) -> Self {
        Self::Disk(error)
    }
}

impl Loader<'_> {
    /// Recovers `segment`: verifies the batches from an index entry below `recovery_point` on, and
    /// normally truncates the segment at the first invalid unflushed batch. The module
    /// documentation lists the exceptions. Also rebuilds the rest of the indexes, and updates the
    /// leader epochs and the producer state. `next` is the base offset of the following segment, if
    /// there is one.
    pub(in crate::log) async fn recover(
        &self,
        (segment, next): (&Arc<Segment>, Option<Offset>),
        recovery_point: Offset,
        listing: &Listing,
        loaded: &mut Loaded,
    ) -> Result<Recovered, LoadError> {
        let file_size = segment.file().size().await?;
        let mut start = segment.rewind(recovery_point).await?;
        let mut first_offset = segment.base_offset();
        if start > 0 {
            match segment.scan_headers(start, file_size).next().await {
                Ok(Some(batch)) => first_offset = segment.first_offset(&batch).await?,
                Ok(None) | Err(ScanError::Corrupt { .. }) => {
                    start = segment.rewind(first_offset).await?;
                }
                Err(ScanError::Disk(error)) => return Err(error.into()),
            }
        }
        self.begin(segment, first_offset, &listing.snapshots, loaded).await?;
        // A batch must end exactly at the recovery point, unless compaction has removed that batch.
        // Compaction never touches the active segment.
        let flushed_end = (next.is_none() || !loaded.has_gaps).then_some(recovery_point);
        let scan = segment.scan_batches(start, file_size).with_flushed_end(flushed_end);
        let recovered = self.recover_from((segment, next), scan, recovery_point, loaded);
        let mut recovered = recovered.await?;
        while let Some(end) = loaded.pass_decay(segment, recovered.end_offset, file_size).await? {
            let scan = segment.scan_batches(segment.size(), file_size);
            let scan = scan.starting_at(recovered.end_offset);
            recovered.extend(self.recover_from((segment, next), scan, end, loaded).await?);
        }
        if segment.size() < file_size
            && let Some(kept_end) =
                self.keep_end(segment, (recovered.end_offset, next), listing, loaded).await?
        {
            loaded.keeps_damage = true;
            let scan = segment.scan_batches(segment.size(), file_size);
            recovered.extend(self.recover_from((segment, next), scan, kept_end, loaded).await?);
        }
        segment.sync_remade_indexes(start, recovery_point).await?;
        recovered.cut = segment.size() < file_size;
        if recovered.cut {
            segment.cut_file().await?;
            // Fsync the truncation. If a second crash undid it, old batches could reappear after
            // newly appended batches.
            segment.sync_log().await?;
        }
        Ok(recovered)
    }

    /// Prepares to recover `segment` from `first_offset` on: drops the segment's aborted
    /// transactions from that offset on, and loads the producer state up to that offset, unless an
    /// earlier segment's recovery has already loaded it.
    async fn begin(
        &self,
        segment: &Arc<Segment>,
        first_offset: Offset,
        snapshots: &[Offset],
        loaded: &mut Loaded,
    ) -> Result<(), LoadError> {
        let missing_from = self.truncate_transactions(segment, first_offset).await?;
        loaded.transactions_missing_at(missing_from);
        if let Some(replay) = &mut loaded.replay {
            replay.begin_segment(segment.base_offset());
            return Ok(());
        }
        let mut segments = loaded.segments.clone();
        segments.push(segment.clone());
        let load = ProducersLoad {
            segments: &segments,
            missing: &loaded.missing,
            snapshots,
            log_end_offset: first_offset,
            transactions_missing_from: loaded.transactions_missing_from,
            now_ms: loaded.now_ms,
        };
        loaded.replay = Some(self.load_producers(&load).await?);
        Ok(())
    }

    /// Adds the batches of `scan` to the segment. Stops at the first invalid batch at or after
    /// `recovery_point`, or at an incomplete batch at the end of the log. Damage below
    /// `recovery_point` is recorded and skipped.
    async fn recover_from(
        &self,
        (segment, next): (&Segment, Option<Offset>),
        mut scan: Scan,
        recovery_point: Offset,
        loaded: &mut Loaded,
    ) -> Result<Recovered, DiskError> {
        let settings = files::index_settings(&self.config);
        let mut recovered =
            Recovered { end_offset: segment.base_offset(), cut: false, has_gaps: false };
        let mut is_first = true;
        loop {
            let batch = match scan.next().await {
                Ok(Some(batch)) => batch,
                Ok(None) => break,
                Err(ScanError::Corrupt { position, source }) => {
                    if recovered.end_offset >= recovery_point {
                        break;
                    }
                    scan.skip_damage().await?;
                    if next.is_none() && scan.is_at_end() && scan.is_torn_at(position).await? {
                        break;
                    }
                    let fault = source;
                    loaded.note_damage(segment, Some(Damage { position, fault }));
                    segment.pass_damage(scan.position());
                    if scan.is_at_end() {
                        recovered.end_offset = recovery_point;
                    }
                    continue;
                }
                Err(ScanError::Disk(error)) => return Err(error),
            };
            let is_implausible = scan.is_at_end()
                && (loaded.is_moved(&batch, recovered.end_offset, next)
                    || loaded.starts_future_epoch(&batch))
                || loaded.last_written == Some(segment.base_offset())
                    && loaded.contradicts_marker(&batch)
                    && scan.peek_sound().await?.is_none();
            let bytes = match scan.bytes(&batch).await {
                Ok(bytes) => bytes,
                Err(ScanError::Corrupt { .. }) => break,
                Err(ScanError::Disk(error)) => return Err(error),
            };
            let checked = batch.check(segment.base_offset(), bytes);
            if (checked.is_err() || is_implausible) && recovered.end_offset >= recovery_point {
                break;
            }
            recovered.has_gaps |= !is_first && batch.base_offset() > recovered.end_offset;
            recovered.has_gaps |= batch.header.has_gaps();
            recovered.end_offset = batch.next_offset();
            is_first = false;
            segment.note(&batch, settings);
            unless_full(segment.write_indexes_when_full().await)?;
            if let Err(fault) = checked {
                recovered.end_offset = recovered.end_offset.min(recovery_point);
                let position = batch.position;
                loaded.note_damage(segment, Some(Damage { position, fault }));
                continue;
            }
            if let Some(replay) = &mut loaded.replay
                && let Some(completed) = replay.note(&batch.header, bytes)
            {
                replay::note_completed(segment, completed);
            }
            loaded.note_epoch(&batch, &mut scan).await?;
        }
        Ok(recovered)
    }

    /// Drops the segment's aborted transactions from `offset` on. If the last remaining entry has
    /// no matching marker in the segment, the crash has torn the index, so all entries are dropped.
    /// Returns the offset from which the entries have to be rebuilt.
    async fn truncate_transactions(
        &self,
        segment: &Segment,
        offset: Offset,
    ) -> Result<Offset, DiskError> {
        let transactions = segment.transactions();
        transactions.truncate(offset).await?;
        let Some(last) = transactions.last() else {
            return Ok(offset);
        };
        let marker = match segment.locate(last.last_offset, segment.size()).await {
            Ok(marker) => marker,
            Err(ScanError::Corrupt { .. }) => None,
            Err(ScanError::Disk(error)) => return Err(error),
        };
        let is_confirmed = marker.is_some_and(|marker| {
            marker.header.attributes.is_control()
                && marker.base_offset() == last.last_offset
                && marker.header.producer_id == last.producer_id.0
        });
        if is_confirmed {
            return Ok(offset);
        }
        transactions.truncate(segment.base_offset()).await?;
        Ok(segment.base_offset())
    }
}

impl Loaded {
    /// Returns whether the base offset of `batch`, the last batch of a segment, has probably been
    /// corrupted by a single flipped bit. A replica that trusted such a base offset would never
    /// fetch the skipped offsets. If compaction has skipped those offsets after all, a wrong guess
    /// only makes the replica fetch the batch again. Returns false for a log without other
    /// replicas.
    fn is_moved(&self, batch: &BatchAt, expected: Offset, next_segment: Option<Offset>) -> bool {
        mutant!(recovery_trusts_what_no_checksum_covers { return false });
        let flipped = batch.base_offset().0 ^ expected.0;
        let end = batch.next_offset();
        let is_confirmed = next_segment.map_or(end == self.high_watermark, |next| end <= next);
        self.is_replicated() && flipped.count_ones() == 1 && !is_confirmed
    }

    /// Returns whether `batch` would start a leader epoch that cannot exist yet, which indicates a
    /// corrupt header. The limit is the partition's current epoch and, for a committed batch, the
    /// latest epoch in the segment inventory. Returns false for a log without other replicas.
    fn starts_future_epoch(&self, batch: &BatchAt) -> bool {
        mutant!(recovery_trusts_what_no_checksum_covers { return false });
        let latest = self.listed_epochs.values().next_back().copied();
        let committed = latest.filter(|_| batch.next_offset() <= self.high_watermark);
        mutant!(recovery_trusts_any_epoch_of_the_past: committed = None);
        self.leader_epoch.into_iter().chain(committed).any(|limit| {
            batch.header.partition_leader_epoch > limit.0
                && self.epochs.latest().is_none_or(|(latest, _)| latest <= limit)
        })
    }

    /// Adds the epoch of `batch` to the leader epoch cache if the batch starts a new epoch. The
    /// epoch is ignored as corrupt if the next batch or `leader-epoch-checkpoint` contradicts it,
    /// and neither the epoch marker file nor the next batch confirms it.
    async fn note_epoch(&mut self, batch: &BatchAt, scan: &mut Scan) -> Result<(), DiskError> {
        let epoch = LeaderEpoch(batch.header.partition_leader_epoch);
        self.last_batch_epoch = Some(epoch);
        if epoch <= self.epochs.latest().map_or(LeaderEpoch::NONE, |(latest, _)| latest) {
            return Ok(());
        }
        let marked = self.marked_epochs().and_then(|it| it.epoch_at(batch.base_offset()));
        let next = scan.peek_sound().await?.map(|next| next.partition_leader_epoch);
        // A flush saves the epochs of all flushed batches, so a flushed batch with an epoch that
        // the checkpoint lacks is suspect.
        let is_saved =
            batch.base_offset() < self.recovery_point && self.saved_epochs.latest().is_some();
        let is_refuted = ![marked, next.map(LeaderEpoch)].contains(&Some(epoch))
            && (is_saved || next.is_some_and(|next| (0..epoch.0).contains(&next)));
        mutant!(recovery_trusts_what_no_checksum_covers: is_refuted = false);
        if !is_refuted {
            self.epochs.assign(epoch, batch.base_offset());
        }
        Ok(())
    }
}
