//! The epoch marker: an empty file whose name lists the recent leader epochs of a log that is being
//! written.
//!
//! No checksum covers the leader epoch of a batch, and only a flush saves
//! `leader-epoch-checkpoint`. After a crash, a flipped bit could therefore give an uncommitted
//! batch the epoch that the leader has at that offset, and the replica would keep records that the
//! leader lacks. The marker is a second copy of the epochs, which costs one rename per epoch and no
//! fsync. Apache Kafka ignores the file.
//!
//! Invariants:
//! - The marker lists the epoch of a batch before that batch is written, and a flush makes both
//!   durable. The marker may also list epochs that were truncated since, and may be absent if the
//!   disk is full.
//! - A power failure may leave an outdated marker. Recovery therefore adopts the marker's epochs
//!   only if the last batch confirms them. A conflict with the marker removes at most one batch,
//!   which is neither flushed nor known to be committed.

use std::fmt;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;

use super::startup::load::Loaded;
use super::writer::Writer;
use super::{Log, LogError};
use crate::disk::{self, DiskError, DiskErrorKind, OpenMode};
use crate::leader_epochs::LeaderEpochs;
use crate::segment::BatchAt;

const PREFIX: &str = "klamm-epochs";

/// The maximum number of epochs in the marker's name. This many epochs always fit into a file name
/// of 255 bytes.
const EPOCHS_MAX: usize = 7;

/// The recent leader epochs, as encoded in the name of the empty marker file. The name is
/// `klamm-epochs` followed by one `.{epoch}-{start offset}` suffix per epoch.
#[derive(Debug, Clone)]
pub(super) struct EpochMarker(LeaderEpochs);

impl Log {
    /// Creates or renames the epoch marker file, so that its name lists the most recent leader
    /// epochs that start below `end`. If the disk is full, the log is left without a marker.
    pub(super) async fn mark_epochs(
        &self,
        writer: &mut Writer,
        end: Offset,
    ) -> Result<(), LogError> {
        let marker = {
            let mut state = self.lock();
            let marked = writer.epoch_marker.as_ref().and_then(|marker| marker.0.latest());
            let latest = state.epochs.latest_before(end);
            // Skip the rename if the marker already has the latest epoch, even if retention has
            // since advanced that epoch's start offset.
            if latest.map(|it| it.0) == marked.map(|it| it.0) && marked <= latest {
                return Ok(());
            }
            state.names_changes += 1;
            EpochMarker::of(&state.epochs, end)
        };
        // Forget the current marker before the rename, because the file's name is unknown if the
        // append is canceled during the rename.
        let previous = writer.epoch_marker.take();
        let marked = Box::pin(self.replace_marker(previous, marker)).await;
        writer.epoch_marker = marked.map_err(|error| self.disk_failed(error))?;
        Ok(())
    }

    /// Deletes the epoch marker file once the log is flushed and closed. Another program, such as
    /// Apache Kafka, could append to the log without updating the marker.
    pub(super) async fn unmark_epochs(&self, writer: &mut Writer) -> Result<(), LogError> {
        let removed = self.replace_marker(writer.epoch_marker.take(), None).await;
        removed.map(drop).map_err(|error| self.disk_failed(error))
    }

    async fn replace_marker(
        &self,
        previous: Option<EpochMarker>,
        marker: Option<EpochMarker>,
    ) -> Result<Option<EpochMarker>, DiskError> {
        let path_of = |marker: &EpochMarker| self.directory().join(marker.to_string());
        let previous = previous.as_ref().map(path_of);
        if let Some(path) = marker.as_ref().map(path_of) {
            let result = match &previous {
                Some(previous) => self.disk.rename(previous, &path).await,
                None => self.disk.open(&path, OpenMode::WriteOrCreate).await.map(drop),
            };
            match result.as_ref().map_err(DiskError::kind) {
                Err(DiskErrorKind::NoSpace | DiskErrorKind::NotFound) => {}
                _ => return result.map(|()| marker),
            }
        }
        if let Some(previous) = previous {
            disk::remove_if_there(self.disk.as_ref(), &previous).await?;
        }
        Ok(None)
    }
}

impl Loaded {
    /// Returns whether the leader epoch of the log's `last` batch should be considered corrupt,
    /// because the batch would start an epoch that the epoch marker lacks, or would hide the start
    /// of an epoch that the marker lists. Returns false if the batch is committed, or if another
    /// file confirms the batch's epoch.
    pub(super) fn contradicts_marker(&self, last: &BatchAt) -> bool {
        let offset = last.base_offset();
        let marked = self.marked_epochs().and_then(|marked| marked.latest_before(offset.next()));
        let Some((marked, start)) = marked else { return false };
        let found = LeaderEpoch(last.header.partition_leader_epoch);
        // The marker may be outdated after a power failure, or after another program has appended.
        // Trust the batch if it is committed, or if the epoch checkpoint or the segment inventory
        // says that the batch's epoch starts at this batch.
        if last.next_offset() <= self.high_watermark
            || self.saved_epochs.latest_before(offset.next()) == Some((found, offset))
            || self.listed_epochs.get(&offset) == Some(&found)
        {
            return false;
        }
        match self.epochs.epoch_at(offset) == Some(marked) {
            true => found > marked,
            false => found != marked && start == offset,
        }
    }

    /// Takes the leader epochs of the unflushed batches from the epoch marker, provided that the
    /// last batch, the leader epoch cache or the segment inventory confirms the marker's epoch for
    /// the last record. Scrubbing later finds any batch whose epoch differs from the marker.
    pub(super) fn adopt_marked_epochs(&mut self) {
        let end = self.log_end_offset;
        let Some(marked) = self.marked_epochs().cloned() else { return };
        let Some((_, first_start)) = marked.earliest() else { return };
        let from = self.recovery_point.max(first_start);
        let last = end.plus(-1);
        // The segment inventory can confirm the last record's epoch too, but only below the high
        // watermark, where its epochs are complete. The inventory may predate a truncation, so use
        // its epoch only if that is higher than the cached epoch, or if the inventory starts the
        // cached epoch after the last record.
        let known = self.epochs.epoch_at(last);
        let starts_later = self.listed_epochs.range(end..).any(|(_, epoch)| Some(*epoch) == known);
        let listed = self.listed_epoch_at(last).filter(|_| end <= self.high_watermark);
        let listed = listed.filter(|_| listed > known || starts_later);
        let found = [self.last_batch_epoch, known, listed];
        if from >= end || !found.contains(&marked.epoch_at(last)) {
            return;
        }
        self.epochs.truncate_from_end(from);
        let mut unflushed = marked;
        unflushed.truncate_from_start(from);
        for (epoch, start) in unflushed.iter() {
            self.epochs.assign(epoch, start);
        }
    }

    /// Returns the leader epochs in the epoch marker file, if there is one. A log without other
    /// replicas ignores its marker, because epochs matter only for reconciling replicas.
    pub(super) fn marked_epochs(&self) -> Option<&LeaderEpochs> {
        mutant!(recovery_ignores_the_epoch_marker { return None });
        self.epoch_marker.as_ref().filter(|_| self.is_replicated()).map(|marker| &marker.0)
    }
}

impl EpochMarker {
    /// Creates a marker with the most recent of the `epochs` that start below `end`. Returns `None`
    /// if no epoch starts below `end`.
    fn of(epochs: &LeaderEpochs, end: Offset) -> Option<Self> {
        let mut recent = epochs.clone();
        recent.truncate_from_end(end);
        let (_, start) = recent.iter().nth(recent.iter().len().saturating_sub(EPOCHS_MAX))?;
        recent.truncate_from_start(start);
        Some(Self(recent))
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        let mut epochs = LeaderEpochs::default();
        for entry in name.strip_prefix(PREFIX)?.strip_prefix('.')?.split('.') {
            let (epoch, start) = entry.split_once('-')?;
            epochs.assign(LeaderEpoch(epoch.parse().ok()?), Offset(start.parse().ok()?));
        }
        Some(Self(epochs)).filter(|marker| marker.to_string() == name)
    }
}

impl fmt::Display for EpochMarker {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(PREFIX)?;
        self.0.iter().try_for_each(|(epoch, start)| write!(formatter, ".{epoch}-{start}"))
    }
}

/// Returns whether `name` is the name of an epoch marker file (`klamm-epochs.*`).
pub(crate) fn is_epoch_marker(name: &str) -> bool {
    EpochMarker::parse(name).is_some()
}
