//! Opens a log: cleans up the partition's directory, loads the segments, and rebuilds the leader
//! epochs and the producer state.
//!
//! Leftovers of operations that a crash has interrupted are handled as in Kafka (see
//! `super::leftovers`). `.deleted` and `.cleaned` files are deleted. A complete set of `.swap`
//! files replaces the segments from which it was built. Index files without a `.log` file are
//! deleted.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use protocol::ids::{LeaderEpoch, Offset};

use super::leftovers::Listing;
use super::load::Loaded;
use super::recovery::{LoadError, Loader};
use crate::checkpoint::{CheckpointError, ListedSegments};
use crate::config::LogConfig;
use crate::directory_health::DirectoryHealth;
use crate::disk::{self, Disk, DiskErrorKind};
use crate::log::discard::DiscardMarker;
use crate::log::epoch_marker::EpochMarker;
use crate::log::replay::{ProducersLoad, Replay};
use crate::log::state::{LogEnd, Snapshots, State, floor_index};
use crate::log::writer::Writer;
use crate::log::{Flushed, Log, LogError, files};
use crate::producer_state::{self, TransactionGuards};
use crate::segment::{BatchFault, ScanError, Segment};

/// The arguments for opening a log.
#[derive(Debug, Clone)]
pub struct OpenOptions {
    /// The partition's directory, which must already exist.
    pub directory: PathBuf,
    /// The configuration of the log.
    pub config: LogConfig,
    /// The checkpointed log start offset, or 0 if the checkpoint has no entry for this partition.
    pub log_start_offset: Offset,
    /// The checkpointed recovery point, below which all records are fsynced, or 0 if the checkpoint
    /// has no entry for this partition.
    pub recovery_point: Offset,
    /// The checkpointed high watermark, below which all records are committed, or 0 if the
    /// checkpoint has no entry for this partition.
    pub high_watermark: Offset,
    /// This log's entries in the `klamm-segment-inventory` file, which reveal missing or corrupt
    /// files.
    pub listed: Option<ListedSegments>,
    /// True if the cleaner's checkpoint shows that the log has been compacted at some time.
    pub is_cleaned: bool,
    /// The partition's current leader epoch, which no batch can exceed. The value is `Some` only if
    /// the partition has other replicas, from which the records that recovery truncates can be
    /// fetched again.
    pub leader_epoch: Option<LeaderEpoch>,
    /// True if the last shutdown of the log directory was clean.
    pub clean_stop: bool,
    /// True if the last clean shutdown is known to have fsynced all files, including their final
    /// sizes. Closing the log then needs no fsync unless the log changes.
    pub is_synced: bool,
    /// An arbitrary seed from which each segment's share of `segment.jitter.ms` is derived.
    pub jitter_seed: u64,
    /// The current wall-clock time in milliseconds.
    pub now_ms: i64,
}

impl OpenOptions {
    /// Returns the options for a log that has no checkpoints and needs no recovery.
    pub const fn new(directory: PathBuf, config: LogConfig, now_ms: i64) -> Self {
        Self {
            directory,
            config,
            log_start_offset: Offset::ZERO,
            recovery_point: Offset::ZERO,
            high_watermark: Offset::ZERO,
            listed: None,
            is_cleaned: false,
            leader_epoch: None,
            clean_stop: true,
            is_synced: false,
            jitter_seed: 0,
            now_ms,
        }
    }
}

/// The result of loading the files of a log.
struct Opened {
    state: State,
    flushed: Flushed,
    /// The segments that recovery has dropped from the log, and whose files still have to be
    /// deleted.
    dropped: Vec<Arc<Segment>>,
    /// True if obsolete producer snapshots were deleted, so that the directory needs an fsync.
    tidied: bool,
    discard: Option<DiscardMarker>,
    epoch_marker: Option<EpochMarker>,
    lost: Option<Lost>,
    missing: Vec<Range<Offset>>,
    misplaced_start: Option<MisplacedStart>,
    damaged: Vec<Damaged>,
    malformed_epochs: Option<CheckpointError>,
}

/// A description of the tail that recovery has truncated from a log, because the tail was corrupt
/// or did not continue the preceding records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lost {
    /// The number of whole segments that recovery has removed.
    pub segment_count: usize,
    /// The directory in which the intact truncated records were saved, or `None` if no records were
    /// saved.
    pub kept_in: Option<PathBuf>,
    /// True if intact records were deleted because the disk had no space to save them. This happens
    /// only if the partition has other replicas.
    pub has_deleted_sound: bool,
}

/// A checkpointed log start offset that was beyond the log's last record when the log was opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MisplacedStart {
    /// The log start offset in the checkpoint.
    pub log_start_offset: Offset,
    /// The offset after the last record that was found in the segments.
    pub records_end: Offset,
    /// The directory to which the records were moved, or `None` if no records were moved, for
    /// example because they stay in the log or because the disk was full.
    pub kept_in: Option<PathBuf>,
}

/// Corrupt bytes that were found in a segment when the log was opened. The bytes stay in the
/// segment, and the batches after them remain readable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damaged {
    /// The base offset of the damaged segment.
    pub base_offset: Offset,
    /// The byte position at which the damage begins in the segment's `.log` file.
    pub position: u64,
    /// The reason why the bytes are not a valid batch.
    pub fault: BatchFault,
}

impl Log {
    /// Opens the log of a partition, and recovers the log if necessary. A directory without
    /// segments becomes an empty log.
    ///
    /// # Errors
    /// Fails on an I/O error, or on corruption that loading can neither skip nor truncate. After a
    /// clean shutdown, loading truncates nothing except an incomplete last batch.
    pub async fn open(
        disk: Arc<dyn Disk>,
        health: Arc<DirectoryHealth>,
        mut options: OpenOptions,
    ) -> Result<Self, LogError> {
        let loader = Loader {
            disk: disk.as_ref(),
            directory: options.directory.as_path().into(),
            config: Arc::new(options.config.clone()),
        };
        let opened = loader.open(&mut options).await;
        let opened = opened.map_err(|error| error.report(&health, &options.directory))?;
        let Opened {
            state,
            flushed,
            dropped,
            tidied,
            discard,
            epoch_marker,
            lost,
            missing,
            misplaced_start,
            damaged,
            malformed_epochs,
        } = opened;
        let log = Self {
            disk,
            health: Mutex::new(health),
            jitter_seed: options.jitter_seed,
            writer: tokio::sync::Mutex::new(Writer { epoch_marker, ..Writer::default() }),
            flushing: tokio::sync::Mutex::new(flushed),
            holding: tokio::sync::RwLock::new(()),
            removing: tokio::sync::Mutex::default(),
            cleaning: tokio::sync::Mutex::new(()),
            state: Mutex::new(state),
            retired: AtomicBool::new(false),
            lost,
            missing,
            misplaced_start,
            damaged,
            malformed_epochs,
        };
        {
            let mut writer = log.lock_writer().await?;
            log.mark_segments_deleted(&mut writer, &dropped, options.now_ms).await?;
            // Update the epoch marker to match the recovered log. An outdated marker could make the
            // next recovery truncate another batch.
            if writer.epoch_marker.is_some() {
                log.mark_epochs(&mut writer, log.log_end_offset()).await?;
            }
            // Make the deletions above durable. Also fsync if the checkpointed log start offset is
            // above 0: the next checkpoint may omit an offset that equals the first segment's base
            // offset, so deleted segments must not reappear.
            if tidied || !dropped.is_empty() || options.log_start_offset > Offset::ZERO {
                log.sync_directory().await?;
            }
        }
        if let Some(marker) = discard {
            log.resume_discard(marker, options.now_ms).await?;
        }
        Ok(log)
    }
}

impl Loader<'_> {
    async fn open(&self, options: &mut OpenOptions) -> Result<Opened, LoadError> {
        let listed = options.listed.as_mut().filter(|_| options.leader_epoch.is_some());
        let mut listing = Listing::tidy(self.disk, &self.directory, listed).await?;
        listing.expect_listed(options);
        let mut loaded = self.load_segments(&listing, options).await?;
        let log_start_offset = self.log_start_of(&loaded);
        let log_end_offset = loaded.log_end_offset;
        let flushed = self.settle_epochs(&mut loaded, log_start_offset).await?;
        let snapshots = self.remove_snapshots(&listing, &loaded).await?;
        let tidied = snapshots.len() < listing.snapshots.len();
        let replay = self.producers(&mut loaded, &snapshots).await?;
        let mut snapshots =
            Snapshots { offsets: snapshots.into_iter().collect(), unsaved: Default::default() };
        snapshots.add(replay.missing_snapshots);
        let is_untouched = self.activate(&listing, &loaded, options.is_synced).await?;
        let active = loaded.segments.last().expect("a log has a segment");
        let (segment, position) = (active.base_offset(), active.size());
        let log_end = LogEnd { offset: log_end_offset, segment, position };
        let unflushed_from = match loaded.recovery_point < log_end_offset {
            true => floor_index(&loaded.segments, loaded.recovery_point).unwrap_or(0),
            false => loaded.segments.len(),
        };
        let unflushed_bytes = loaded.segments[unflushed_from..].iter().map(|it| it.size()).sum();
        let state = State {
            directory: self.directory.clone(),
            config: self.config.clone(),
            segments: loaded.segments.into(),
            log_start_offset,
            saved_start_offset: options.log_start_offset,
            tiered_end: Offset::ZERO,
            is_removal_unsynced: false,
            log_end,
            recovery_point: loaded.recovery_point,
            synced_end: loaded.recovery_point,
            flushed_ms: options.now_ms,
            unflushed_bytes,
            exposed_to: log_end_offset,
            recent: Default::default(),
            epochs: loaded.epochs,
            producers: replay.producers,
            guards: TransactionGuards::default(),
            snapshots,
            unsynced_seals: loaded.unsynced_seals,
            // Files that startup has renamed or deleted are not durable yet, so make the next flush
            // fsync the directory, unless nothing has changed.
            names_changes: u64::from(!is_untouched),
            synced_names_changes: 0,
            cleaned_to: None,
            truncations: 0,
            is_starting_over: false,
            truncated_to: None,
            is_copied: false,
            awaited_recovery_point: loaded.keeps_damage.then_some(log_end_offset),
            gaps_under_repair: loaded.gaps_under_repair,
            has_saved_records: listing.has_saved_records,
        };
        let Loaded { kept_in, has_deleted_sound, .. } = loaded;
        let lost = Lost { segment_count: loaded.dropped.len(), kept_in, has_deleted_sound };
        Ok(Opened {
            state,
            flushed,
            dropped: loaded.dropped,
            tidied,
            discard: listing.discard,
            epoch_marker: listing.epoch_marker,
            lost: loaded.cut.then_some(lost),
            missing: undeleted(loaded.missing, log_start_offset),
            misplaced_start: loaded.misplaced_start,
            damaged: loaded.damaged,
            malformed_epochs: loaded.malformed_epochs,
        })
    }

    fn log_start_of(&self, loaded: &Loaded) -> Offset {
        match self.config.may_start_remotely() {
            true => loaded.log_start_offset,
            false => loaded.log_start_offset.max(loaded.segments[0].base_offset()),
        }
    }

    /// Prepares the last segment for appends. Returns true if that segment and the directory's
    /// entries are still exactly as the last clean shutdown has fsynced them.
    async fn activate(
        &self,
        listing: &Listing,
        loaded: &Loaded,
        is_synced: bool,
    ) -> Result<bool, LoadError> {
        let active = loaded.segments.last().expect("a log has a segment");
        let settings = files::index_settings(&self.config);
        let is_untouched = is_synced
            && !loaded.cut
            && loaded.damaged.is_empty()
            && self.disk.list(&self.directory).await? == listing.found
            && active.leave_untouched(settings).await?;
        if !is_untouched {
            active.unseal(settings).await?;
        }
        Ok(is_untouched)
    }

    /// Deletes the producer snapshots that are beyond the log end offset or are not at the base
    /// offset of a segment, and returns the offsets of the remaining snapshots. The newest snapshot
    /// within the last segment is kept, because it was taken when the log was closed.
    async fn remove_snapshots(
        &self,
        listing: &Listing,
        loaded: &Loaded,
    ) -> Result<Vec<Offset>, LoadError> {
        let bases: Vec<_> = loaded.segments.iter().map(|segment| segment.base_offset()).collect();
        // Do not delete a snapshot merely for being below the log start offset, because such a
        // snapshot still has the state of producers whose records were deleted.
        let (below_all, log_end) = (Offset(-1), loaded.log_end_offset);
        let mut kept: BTreeSet<_> = listing.snapshots.iter().copied().collect();
        let mut removed =
            producer_state::snapshots_out_of_range(&listing.snapshots, below_all, log_end);
        for offset in &removed {
            kept.remove(offset);
        }
        let in_range: Vec<_> = kept.iter().copied().collect();
        let stray = producer_state::stray_snapshots(&in_range, &bases);
        for offset in &stray {
            kept.remove(offset);
        }
        removed.extend(stray);
        for offset in removed {
            let path = files::live_path(&self.directory, offset, files::SNAPSHOT);
            disk::remove_if_there(self.disk, &path).await?;
        }
        Ok(kept.into_iter().collect())
    }

    /// Returns the producer state at the log end offset. The replay also rebuilds any missing
    /// aborted transactions, which are then written and fsynced.
    async fn producers(
        &self,
        loaded: &mut Loaded,
        snapshots: &[Offset],
    ) -> Result<Replay, LoadError> {
        let mut replay = match loaded.replay.take() {
            Some(replay) => replay,
            None => {
                let load = ProducersLoad {
                    segments: &loaded.segments,
                    missing: &loaded.missing,
                    snapshots,
                    log_end_offset: loaded.log_end_offset,
                    transactions_missing_from: loaded.transactions_missing_from,
                    now_ms: loaded.now_ms,
                };
                self.load_producers(&load).await?
            }
        };
        replay.producers.advance_to(loaded.log_end_offset);
        // Stop treating unreadable sectors as corrupt bytes. Only the scans during startup need
        // that tolerance, and the producer replay was the last such scan.
        for segment in &loaded.segments {
            segment.tolerate_bad_sectors(false);
        }
        // Write and fsync the rebuilt aborted transactions now, because recovery after the next
        // crash may not notice that they are missing.
        for segment in &loaded.segments {
            if !segment.transactions().is_unsynced() {
                continue;
            }
            match segment.write_transactions(self.disk, &self.directory).await {
                // The disk is full, so leave the entries to the next flush. If a crash comes first,
                // the next startup finds the same files and rebuilds the entries again.
                Err(error) if error.kind() == DiskErrorKind::NoSpace => {
                    loaded.unsynced_seals.push(segment.clone());
                }
                written => {
                    written?;
                    segment.transactions().sync().await?;
                }
            }
        }
        Ok(replay)
    }
}

impl LoadError {
    /// Converts this error into a [`LogError`], and reports an I/O error to the log directory's
    /// `health`.
    pub(in crate::log) fn report(self, health: &DirectoryHealth, directory: &Path) -> LogError {
        match self {
            Self::Disk(error) => {
                health.operation_failed(&error);
                LogError::Disk(error)
            }
            Self::Scan(_, ScanError::Disk(error)) => Self::Disk(error).report(health, directory),
            Self::Scan(segment, ScanError::Corrupt { position, source }) => LogError::Corrupt {
                directory: directory.to_owned(),
                base_offset: segment.base_offset(),
                position,
                source,
            },
        }
    }
}

/// Clips `ranges` to the offsets at or above `log_start_offset`, and drops the ranges that become
/// empty.
fn undeleted(ranges: Vec<Range<Offset>>, log_start_offset: Offset) -> Vec<Range<Offset>> {
    let ranges = ranges.into_iter().map(|range| range.start.max(log_start_offset)..range.end);
    ranges.filter(|range| !range.is_empty()).collect()
}
