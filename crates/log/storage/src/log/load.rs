//! Loading the segments of a log, mended where a crash has left its marks.
//!
//! Not the job of this module: what a single segment can be mended to, and the producers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};

use super::epoch_marker::EpochMarker;
use super::files;
use super::leftovers::Listing;
use super::open::{Damaged, MisplacedStart, OpenOptions};
use super::recovery::{LoadError, Loader};
use super::replay::Replay;
use crate::checkpoint::{self, CheckpointError};
use crate::disk::{DiskError, DiskErrorKind, OpenMode};
use crate::leader_epochs::LeaderEpochs;
use crate::names::LogFileKind;
use crate::segment::{Damage, Segment, Transactions};

/// The part of a log that is loaded so far.
pub(super) struct Loaded {
    pub(super) segments: Vec<Arc<Segment>>,
    pub(super) log_start_offset: Offset,
    pub(super) log_end_offset: Offset,
    pub(super) recovery_point: Offset,
    pub(super) high_watermark: Offset,
    pub(super) leader_epoch: Option<LeaderEpoch>,
    /// The recent epochs of the inventory, which are complete below the high watermark.
    pub(super) listed_epochs: BTreeMap<Offset, LeaderEpoch>,
    pub(super) epoch_marker: Option<EpochMarker>,
    /// The base offset of the last segment that is not empty.
    pub(super) last_written: Option<Offset>,
    /// The epoch of the last batch that recovery has accepted.
    pub(super) last_batch_epoch: Option<LeaderEpoch>,
    pub(super) epochs: LeaderEpochs,
    /// Content of their file; none if it is malformed.
    pub(super) saved_epochs: LeaderEpochs,
    pub(super) malformed_epochs: Option<CheckpointError>,
    /// Aborted transactions from here on are not in the indexes of their segments.
    pub(super) transactions_missing_from: Option<Offset>,
    /// Whether offsets may be missing without a loss, because of compaction.
    pub(super) has_gaps: bool,
    /// Whether the log was cut: the segments behind do not belong to it any more.
    pub(super) cut: bool,
    /// Those, in the order in which they are to go.
    pub(super) dropped: Vec<Arc<Segment>>,
    /// The directory for sound records that are cut off, as soon as some may be.
    pub(super) place: Option<PathBuf>,
    /// The same once it has some.
    pub(super) kept_in: Option<PathBuf>,
    /// Whether some found no space there, and are gone.
    pub(super) has_deleted_sound: bool,
    /// Offsets of records that were flushed and are in no segment.
    pub(super) missing: Vec<Range<Offset>>,
    /// The ends of those that another replica may have.
    pub(super) gaps_under_repair: BTreeSet<Offset>,
    /// The log start offset of the checkpoint, if the records end before it.
    pub(super) misplaced_start: Option<MisplacedStart>,
    /// Whether damage stays in the log at which the next recovery would end it.
    pub(super) keeps_damage: bool,
    /// Segments whose indexes are not written to their end.
    pub(super) unsynced_seals: Vec<Arc<Segment>>,
    /// The first damage in each segment where some was come across.
    pub(super) damaged: Vec<Damaged>,
    /// Wall time in milliseconds.
    pub(super) now_ms: i64,
    /// The producers as far as the segments were recovered; none if none was.
    pub(super) replay: Option<Replay>,
}

impl Loader<'_> {
    pub(super) async fn load_segments(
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
                // A roll that did not succeed has left it behind, and the log went on without it.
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

    /// Decides where a log starts whose records end before the log start offset in the checkpoint.
    ///
    /// A crash can have taken records below that offset, so DeleteRecords may have deleted all that
    /// are left, and the log begins empty there; a clean stop loses none, so these records are
    /// others than those that the offset was written for, and they are believed.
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

    /// The content of the file with the leader epochs, or what is wrong with it.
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
            // Somebody has removed the indexes, to have them made again.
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

    /// Takes a segment into the log, mended if need be. With it comes the base offset of the one
    /// behind it.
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
                // A file that was cut off since needs a recovery nevertheless.
                if !walked.is_torn || walked.next_offset >= options.recovery_point {
                    loaded.log_end_offset = match loaded.note_damage(&segment, walked.damage) {
                        // Nobody knows how many records the damaged bytes held at the end.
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
        // Of segments that were not synced, a later one can be there and an earlier one not. Where
        // nothing but a loss makes a gap, what follows it is no continuation. A topic that is not
        // compacted may have been so before: then there are gaps within segments, too.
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
                loaded.cut = !has_sound || self.has_place(loaded).await? || loaded.is_replicated();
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

    /// Loads a segment that is durable as a whole and not the last one. After an unclean stop its
    /// indexes may lack what sealing has added. Returns the first damage that was come across.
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

    /// Ends a segment that is not the last one. What its indexes lack because the disk is full, a
    /// flush writes.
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

    /// Whether other replicas have the records.
    pub(super) const fn is_replicated(&self) -> bool {
        self.leader_epoch.is_some()
    }

    /// Notes what is damaged in a segment, and returns whether anything is.
    pub(super) fn note_damage(&mut self, segment: &Segment, damage: Option<Damage>) -> bool {
        let damage = damage.map(|damage| Damaged {
            base_offset: segment.base_offset(),
            position: damage.position,
            fault: damage.fault,
        });
        let is_damaged = damage.is_some();
        self.damaged.extend(damage);
        is_damaged
    }

    /// Nothing is believed of an index of aborted transactions that tells of markers where the
    /// segment has none.
    fn check_transactions(&mut self, segment: &Segment, end_offset: Offset) {
        let last = segment.transactions().last();
        if last.is_some_and(|last| last.last_offset >= end_offset) {
            self.transactions_missing_at(segment.base_offset());
        }
    }

    /// Notes that aborted transactions from `offset` on are not in the indexes.
    pub(super) fn transactions_missing_at(&mut self, offset: Offset) {
        let missing_from = self.transactions_missing_from.map_or(offset, |from| from.min(offset));
        self.transactions_missing_from = Some(missing_from);
    }
}
