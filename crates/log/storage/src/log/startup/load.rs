//! Loads the segments of a log at startup, and decides which segments need recovery after a crash.
//!
//! `recovery` recovers a single segment, and `replay` rebuilds the producer state.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};

use super::leftovers::Listing;
use super::open::{Damaged, MisplacedStart, OpenOptions};
use super::recovery::{LoadError, Loader};
use crate::checkpoint::{self, CheckpointError};
use crate::disk::{DiskError, DiskErrorKind, OpenMode};
use crate::leader_epochs::LeaderEpochs;
use crate::log::epoch_marker::EpochMarker;
use crate::log::files;
use crate::log::replay::Replay;
use crate::names::LogFileKind;
use crate::segment::{Damage, Segment, Transactions};

/// The state that is accumulated while the segments of a log are loaded one by one.
pub(in crate::log) struct Loaded {
    pub(in crate::log) segments: Vec<Arc<Segment>>,
    pub(in crate::log) log_start_offset: Offset,
    pub(in crate::log) log_end_offset: Offset,
    pub(in crate::log) recovery_point: Offset,
    pub(in crate::log) high_watermark: Offset,
    pub(in crate::log) leader_epoch: Option<LeaderEpoch>,
    /// The recent leader epochs according to the segment inventory, keyed by their start offsets.
    /// The list is complete only below the high watermark.
    pub(in crate::log) listed_epochs: BTreeMap<Offset, LeaderEpoch>,
    pub(in crate::log) epoch_marker: Option<EpochMarker>,
    /// The base offset of the last non-empty segment.
    pub(in crate::log) last_written: Option<Offset>,
    /// The leader epoch of the last batch that recovery has accepted.
    pub(in crate::log) last_batch_epoch: Option<LeaderEpoch>,
    pub(in crate::log) epochs: LeaderEpochs,
    /// The leader epochs in `leader-epoch-checkpoint`. The value is empty if the file is missing or
    /// malformed.
    pub(in crate::log) saved_epochs: LeaderEpochs,
    pub(in crate::log) malformed_epochs: Option<CheckpointError>,
    /// The offset from which aborted transactions may be missing from the transaction indexes, and
    /// must be rebuilt from the records.
    pub(in crate::log) transactions_missing_from: Option<Offset>,
    /// True if the log is or was compacted, so that offset gaps do not imply data loss.
    pub(in crate::log) has_gaps: bool,
    /// True if recovery has truncated the log, so that all later segments are dropped.
    pub(in crate::log) cut: bool,
    /// The segments after the truncation point, newest first, which is the order in which they must
    /// be deleted.
    pub(in crate::log) dropped: Vec<Arc<Segment>>,
    /// The `cut-off` directory for intact records that recovery truncates. The directory is created
    /// as soon as it may be needed.
    pub(in crate::log) place: Option<PathBuf>,
    /// The `cut-off` directory, once truncated records have actually been saved in it.
    pub(in crate::log) kept_in: Option<PathBuf>,
    /// True if intact truncated records were deleted because the disk had no space to save them.
    pub(in crate::log) has_deleted_sound: bool,
    /// The offset ranges that had been flushed, but are missing from the segments.
    pub(in crate::log) missing: Vec<Range<Offset>>,
    /// The end offsets of the `missing` ranges that another replica may be able to restore.
    pub(in crate::log) gaps_under_repair: BTreeSet<Offset>,
    /// The details of a checkpointed log start offset that is above the log end offset, if any.
    pub(in crate::log) misplaced_start: Option<MisplacedStart>,
    /// True if damage stays in the log because the disk was too full to save the records after the
    /// damage. The next recovery would truncate the log there.
    pub(in crate::log) keeps_damage: bool,
    /// The segments whose index entries could not all be written because the disk was full. The
    /// next flush writes the entries.
    pub(in crate::log) unsynced_seals: Vec<Arc<Segment>>,
    /// The damage that loading has found in the segments.
    pub(in crate::log) damaged: Vec<Damaged>,
    /// The current wall-clock time in milliseconds.
    pub(in crate::log) now_ms: i64,
    /// The producer state up to the last recovered batch, or `None` if no segment has needed
    /// recovery yet.
    pub(in crate::log) replay: Option<Replay>,
}

impl Loader<'_> {
    pub(in crate::log) async fn load_segments(
        &self,
        listing: &Listing,
        options: &OpenOptions,
    ) -> Result<Loaded, LoadError> {
        let (epochs, malformed_epochs) = self.saved_epochs().await?;
        let mut loaded = Loaded::new(options, listing, epochs, malformed_epochs);
        let mut base_offsets = listing.base_offsets.iter().copied().peekable();
        while let Some(base_offset) = base_offsets.next() {
            let segment = self.open_segment(base_offset, listing, &mut loaded, options).await?;
            segment.tolerate_bad_sectors(!loaded.cut);
            while let Some(next) = base_offsets.peek().copied()
                && listing.empty.contains(&next)
                && segment.has_batch_at(next).await?
            {
                // A failed roll has left the next segment empty, and appends continued in the
                // current segment, so delete the empty segment.
                files::remove_segment_files(self.disk, &self.directory, next).await?;
                base_offsets.next();
            }
            let next = base_offsets.peek().copied();
            if loaded.cut {
                loaded.dropped.insert(0, segment);
            } else {
                self.load_segment((segment, next), listing, &mut loaded, options).await?;
            }
        }
        if loaded.log_end_offset < options.recovery_point {
            loaded.missing.push(loaded.log_end_offset..options.recovery_point);
        }
        let ends_before_start = loaded.log_end_offset < options.log_start_offset;
        if ends_before_start && !options.clean_stop {
            loaded.dropped.extend(loaded.segments.drain(..).rev());
        }
        self.keep_dropped(&mut loaded).await?;
        if ends_before_start {
            self.settle_start(options, &mut loaded).await?;
        }
        if loaded.segments.is_empty() {
            let base_offset = loaded.log_end_offset;
            let (directory, config, now_ms) = (&self.directory, &self.config, options.now_ms);
            let created =
                files::create_segment(self.disk, directory, base_offset, config, now_ms).await?;
            loaded.segments.push(created);
        }
        loaded.recovery_point = loaded.recovery_point.min(loaded.log_end_offset);
        if options.clean_stop {
            loaded.recovery_point = loaded.log_end_offset;
        }
        Ok(loaded)
    }

    /// Decides where the log starts if its records end before the checkpointed log start offset.
    ///
    /// A crash can lose records below that offset, and DeleteRecords may have deleted all the
    /// surviving records. After a crash, the log therefore starts empty at the checkpointed offset.
    /// A clean shutdown loses no records, so in that case the checkpoint was written for different
    /// files. The log then keeps its records and ignores the checkpoint.
    async fn settle_start(
        &self,
        options: &OpenOptions,
        loaded: &mut Loaded,
    ) -> Result<(), DiskError> {
        let mut misplaced = MisplacedStart {
            log_start_offset: options.log_start_offset,
            records_end: loaded.log_end_offset,
            kept_in: None,
        };
        if options.clean_stop {
            loaded.log_start_offset = Offset::ZERO;
        } else {
            for segment in loaded.dropped.drain(..) {
                let base_offset = segment.base_offset();
                files::remove_segment_files(self.disk, &self.directory, base_offset).await?;
            }
            loaded.unsynced_seals.clear();
            loaded.epochs.clear();
            loaded.transactions_missing_from = None;
            loaded.replay = None;
            loaded.keeps_damage = false;
            loaded.log_end_offset = options.log_start_offset;
            loaded.cut = false;
            misplaced.kept_in = loaded.kept_in.take();
        }
        loaded.misplaced_start = Some(misplaced);
        Ok(())
    }

    /// Reads `leader-epoch-checkpoint`. If the file is malformed, returns no epochs together with
    /// the parse error.
    async fn saved_epochs(&self) -> Result<(LeaderEpochs, Option<CheckpointError>), DiskError> {
        let path = self.directory.join(LeaderEpochs::FILE_NAME);
        match checkpoint::load(self.disk, &path).await {
            Ok(epochs) => Ok((epochs.unwrap_or_default(), None)),
            Err(CheckpointError::Disk(error)) => Err(error),
            Err(malformed) => Ok((LeaderEpochs::default(), Some(malformed))),
        }
    }

    async fn open_segment(
        &self,
        base_offset: Offset,
        listing: &Listing,
        loaded: &mut Loaded,
        options: &OpenOptions,
    ) -> Result<Arc<Segment>, LoadError> {
        let mut transactions = Transactions::none(base_offset);
        if listing.transaction_indexes.contains(&base_offset) {
            let path =
                files::live_path(&self.directory, base_offset, LogFileKind::TransactionIndex);
            let file = self.disk.open(&path, OpenMode::Write).await?;
            match Transactions::open(base_offset, file).await? {
                Some(found) => transactions = found,
                None => {
                    transactions = Transactions::unreadable(base_offset);
                    loaded.transactions_missing_at(base_offset);
                }
            }
        } else if !listing.offset_indexes.contains(&base_offset) {
            // The offset index is missing too, so an operator has probably deleted all indexes to
            // force a rebuild. Rebuild the aborted transactions as well.
            loaded.transactions_missing_at(base_offset);
        }
        if listing.aborted.get(&base_offset).is_some_and(|it| !transactions.starts_with(*it)) {
            transactions = Transactions::unreadable(base_offset);
            loaded.transactions_missing_at(base_offset);
        }
        let files = files::open_files(self.disk, &self.directory, base_offset).await?;
        let segment = Segment::open(base_offset, files, transactions, options.now_ms).await?;
        Ok(Arc::new(segment))
    }

    /// Adds `segment` to the loaded log, and recovers the segment if it may have unflushed data.
    /// `next` is the base offset of the following segment, if there is one.
    async fn load_segment(
        &self,
        (segment, next): (Arc<Segment>, Option<Offset>),
        listing: &Listing,
        loaded: &mut Loaded,
        options: &OpenOptions,
    ) -> Result<(), LoadError> {
        let settings = files::index_settings(&self.config);
        let is_flushed = |next| options.clean_stop || next <= options.recovery_point;
        match next {
            Some(next) if is_flushed(next) => {
                let damage = self.load_flushed(&segment, next, loaded, options.clean_stop).await?;
                loaded.note_damage(&segment, damage);
                loaded.note_gap(&segment, next, listing).await?;
                loaded.check_transactions(&segment, next);
                loaded.log_end_offset = next;
                loaded.segments.push(segment);
                return Ok(());
            }
            None if options.clean_stop => {
                let end = options.recovery_point;
                let walked = segment.load_tail(settings, end, Some(end)).await?;
                // The shutdown was clean, but the file may have been truncated since. If the file
                // ends in the middle of a flushed batch, fall through to recovery.
                if !walked.is_torn || walked.next_offset >= options.recovery_point {
                    loaded.log_end_offset = match loaded.note_damage(&segment, walked.damage) {
                        // Damaged bytes at the end may hold any number of records, so let the log
                        // end no earlier than the recovery point.
                        true => walked.next_offset.max(options.recovery_point),
                        false => walked.next_offset,
                    };
                    loaded.check_transactions(&segment, loaded.log_end_offset);
                    loaded.segments.push(segment);
                    return Ok(());
                }
            }
            _ => {}
        }
        let recovery_point = options.recovery_point;
        let recovered = self.recover((&segment, next), recovery_point, listing, loaded).await?;
        loaded.log_end_offset = recovered.end_offset;
        if next.is_some() {
            self.seal(&segment, loaded).await?;
        }
        // After a crash, a later unflushed segment can survive while earlier records are lost. If
        // only data loss can explain a gap before the next segment, that segment does not continue
        // the log. Gaps within a segment show that the topic was once compacted, which can also
        // explain a gap between segments.
        loaded.has_gaps |= recovered.has_gaps;
        let may_have_gap = loaded.has_gaps && !recovered.cut;
        let follows = |next: Offset| {
            next == recovered.end_offset || may_have_gap && next > recovered.end_offset
        };
        match next {
            None => loaded.cut = recovered.cut,
            Some(next) if follows(next) => {}
            Some(next) => {
                let has_sound = self.has_sound_from(next, listing).await?;
                loaded.cut = !has_sound
                    || self.ensure_cut_off_directory(loaded).await?
                    || loaded.is_replicated();
                if !loaded.cut {
                    loaded.keeps_damage = true;
                    loaded.note_damage(&segment, Some(Damage::missing_at(segment.size())));
                    loaded.log_end_offset = next;
                }
            }
        }
        loaded.segments.push(segment);
        Ok(())
    }

    /// Loads a fully flushed segment that is not the last segment, and returns the first damage
    /// found. After an unclean shutdown, the indexes may lack their final entries, so the end of
    /// the segment is scanned and the segment is sealed again.
    async fn load_flushed(
        &self,
        segment: &Arc<Segment>,
        next: Offset,
        loaded: &mut Loaded,
        clean_stop: bool,
    ) -> Result<Option<Damage>, DiskError> {
        let settings = files::index_settings(&self.config);
        if clean_stop && segment.load_sealed(settings).await? {
            return Ok(None);
        }
        let walked = match clean_stop {
            true => segment.rebuild_indexes(settings).await?,
            false => segment.load_tail(settings, next, None).await?,
        };
        self.seal(segment, loaded).await?;
        Ok(walked.damage)
    }

    /// Seals a loaded segment that is not the active segment. If the disk is full, the next flush
    /// writes the remaining index entries.
    async fn seal(&self, segment: &Arc<Segment>, loaded: &mut Loaded) -> Result<(), DiskError> {
        match segment.seal(self.disk, &self.directory).await {
            Err(error) if error.kind() == DiskErrorKind::NoSpace => {
                loaded.unsynced_seals.push(segment.clone());
                Ok(())
            }
            sealed => sealed,
        }
    }
}

impl Loaded {
    fn new(
        options: &OpenOptions,
        listing: &Listing,
        epochs: LeaderEpochs,
        malformed_epochs: Option<CheckpointError>,
    ) -> Self {
        let mut written =
            listing.base_offsets.iter().copied().filter(|it| !listing.empty.contains(it));
        Self {
            segments: Vec::new(),
            log_start_offset: options.log_start_offset,
            log_end_offset: options.log_start_offset,
            recovery_point: options.recovery_point,
            high_watermark: options.high_watermark,
            leader_epoch: options.leader_epoch,
            listed_epochs: listing.epochs.clone(),
            epoch_marker: listing.epoch_marker.clone(),
            last_written: written.next_back(),
            last_batch_epoch: None,
            epochs: epochs.clone(),
            saved_epochs: epochs,
            malformed_epochs,
            transactions_missing_from: None,
            has_gaps: options.config.compact || options.is_cleaned,
            cut: false,
            dropped: Vec::new(),
            place: None,
            kept_in: None,
            has_deleted_sound: false,
            missing: Vec::new(),
            gaps_under_repair: BTreeSet::new(),
            misplaced_start: None,
            keeps_damage: false,
            unsynced_seals: Vec::new(),
            damaged: Vec::new(),
            now_ms: options.now_ms,
            replay: None,
        }
    }

    /// Returns whether the partition has other replicas, from which lost records can be fetched
    /// again.
    pub(in crate::log) const fn is_replicated(&self) -> bool {
        self.leader_epoch.is_some()
    }

    /// Records the `damage` that was found in `segment`, if any, and returns whether there was
    /// damage.
    pub(in crate::log) fn note_damage(
        &mut self,
        segment: &Segment,
        damage: Option<Damage>,
    ) -> bool {
        let damage = damage.map(|damage| Damaged {
            base_offset: segment.base_offset(),
            position: damage.position,
            fault: damage.fault,
        });
        let is_damaged = damage.is_some();
        self.damaged.extend(damage);
        is_damaged
    }

    /// Schedules a rebuild of the segment's transaction index if the index lists an abort marker at
    /// or beyond the segment's `end_offset`. No entry of such an index can be trusted.
    fn check_transactions(&mut self, segment: &Segment, end_offset: Offset) {
        let last = segment.transactions().last();
        if last.is_some_and(|last| last.last_offset >= end_offset) {
            self.transactions_missing_at(segment.base_offset());
        }
    }

    /// Records that the aborted transactions from `offset` on may be missing from the transaction
    /// indexes, and must be rebuilt from the records.
    pub(in crate::log) fn transactions_missing_at(&mut self, offset: Offset) {
        let missing_from = self.transactions_missing_from.map_or(offset, |from| from.min(offset));
        self.transactions_missing_from = Some(missing_from);
    }
}
