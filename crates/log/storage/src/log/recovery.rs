//! Recovery of a segment after an unclean stop.
//!
//! Not the job of this module: which segments there are, and leftovers of other operations.
//!
//! After an unclean stop, everything below the recovery point is on the disk, and everything from
//! there on may be missing, half-written or out of order: it is read, compared with its checksums,
//! and cut at the first batch that is not sound. Indexes are made again from there on, and the
//! state of the producers is brought along, so that everything is read once.
//!
//! Invariants:
//! - Nothing below the recovery point is cut off. What is not sound there was damaged since, and
//!   sound records follow it. Kafka cuts it off, and them. Only a batch whose end is missing at the
//!   end of the log goes: it cannot be read, and no consumer would get past it.
//! - A replica also keeps committed batches that have decayed (`super::decay`).
//! - Sound records that are cut off are kept beside the log (`super::cut_off`); Kafka deletes them.
//!   They are not served: what is missing before them may be the end of a transaction, batches of
//!   a producer or the first one of a leader epoch, so the log would hold what never was. A prefix
//!   did exist, and a follower can fetch from its leader what comes next. Where the disk has no
//!   space to keep them, they go if the log has other replicas. Otherwise they stay in the log,
//!   like those below the recovery point, and nothing is appended until a recovery point behind
//!   them is saved (`super::settling`).

use std::path::Path;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;

use super::files;
use super::leftovers::Listing;
use super::load::Loaded;
use super::replay::{self, ProducersLoad};
use crate::config::LogConfig;
use crate::disk::{Disk, DiskError};
use crate::segment::{BatchAt, Damage, Scan, ScanError, Segment, unless_full};

/// Reasons why a log could not be loaded.
#[derive(Debug)]
pub(super) enum LoadError {
    Disk(DiskError),
    Scan(Arc<Segment>, ScanError),
}

/// Loads a log.
pub(super) struct Loader<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) directory: Arc<Path>,
    pub(super) config: Arc<LogConfig>,
}

/// The result of recovering a segment.
pub(super) struct Recovered {
    /// The offset after its last sound batch.
    pub(super) end_offset: Offset,
    /// Whether anything was cut off.
    pub(super) cut: bool,
    /// Whether offsets are missing within the segment, as compaction leaves them.
    pub(super) has_gaps: bool,
}

impl Recovered {
    /// Adds the result for the next part of the segment.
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
    /// Checks a segment from the last index entry below `recovery_point` on, cuts it where it is
    /// not sound, makes the rest of its indexes again, and notes its leader epochs and producers.
    /// With it comes the base offset of the one behind it.
    pub(super) async fn recover(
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
        // Compaction may have removed the batch that ends there, but not from the active segment.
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
            // Were the cut undone by a second crash, old batches could follow on new ones.
            segment.sync_log().await?;
        }
        Ok(recovered)
    }

    /// Brings the aborted transactions of a segment and the producers to `first_offset`, where its
    /// recovery begins.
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

    /// Takes the batches of a scan into the segment, up to the first one that is not sound and was
    /// not flushed, or whose end is missing at the end of the log.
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

    /// Forgets the aborted transactions from `offset` on, or all if the last one before is not
    /// confirmed by its marker: then the crash has torn it. Returns from where on they are missing.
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
    /// Whether a flipped bit explains the gap before the last batch of a segment. A replica that
    /// believed its base offset would never fetch the offsets of the gap. If compaction has left
    /// the gap after all, the replica only fetches the batch again.
    fn is_moved(&self, batch: &BatchAt, expected: Offset, next_segment: Option<Offset>) -> bool {
        mutant!(recovery_trusts_what_no_checksum_covers { return false });
        let flipped = batch.base_offset().0 ^ expected.0;
        let end = batch.next_offset();
        let is_confirmed = next_segment.map_or(end == self.high_watermark, |next| end <= next);
        self.is_replicated() && flipped.count_ones() == 1 && !is_confirmed
    }

    /// Whether a batch is the first one with an epoch that the partition, or the committed part of
    /// this log, has not reached.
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

    /// Notes the start of a leader epoch, unless the next batch or the saved history refutes it.
    /// Scrubbing then finds the batch, and repairs it.
    async fn note_epoch(&mut self, batch: &BatchAt, scan: &mut Scan) -> Result<(), DiskError> {
        let epoch = LeaderEpoch(batch.header.partition_leader_epoch);
        self.last_batch_epoch = Some(epoch);
        if epoch <= self.epochs.latest().map_or(LeaderEpoch::NONE, |(latest, _)| latest) {
            return Ok(());
        }
        let marked = self.marked_epochs().and_then(|it| it.epoch_at(batch.base_offset()));
        let next = scan.peek_sound().await?.map(|next| next.partition_leader_epoch);
        // A flush saves the epochs of its batches.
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
