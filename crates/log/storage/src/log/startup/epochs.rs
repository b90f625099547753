//! Determines the leader epochs of a log when the log is opened. If `leader-epoch-checkpoint` is
//! malformed, empty, missing or contradicted by the last batches, the epochs are rebuilt from the
//! batch headers.

use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::BatchHeader;

use super::load::Loaded;
use super::recovery::Loader;
use crate::checkpoint;
use crate::disk::{DiskError, DiskErrorKind};
use crate::leader_epochs::LeaderEpochs;
use crate::log::Flushed;
use crate::log::state::floor_index;
use crate::segment::{BatchAt, ScanError, Segment};

impl Loader<'_> {
    /// Reconciles the leader epoch cache with the loaded segments, and rewrites
    /// `leader-epoch-checkpoint` if the file differs from the result.
    pub(in crate::log) async fn settle_epochs(
        &self,
        loaded: &mut Loaded,
        log_start_offset: Offset,
    ) -> Result<Flushed, DiskError> {
        // Recovery has already collected the epochs of all unflushed batches, so an empty
        // checkpoint requires a scan only if the log has flushed batches.
        let has_flushed = loaded.recovery_point > loaded.segments[0].base_offset();
        if has_flushed && loaded.saved_epochs.latest().is_none()
            || loaded.is_last_epoch_refuted().await?
        {
            loaded.epochs = self.epochs_of_batches(&loaded.segments).await?;
        } else if loaded.may_be_unflushed_backup() {
            loaded.epochs = loaded.saved_epochs.clone();
            let saved = loaded.epochs.latest();
            let first = saved.and_then(|(_, from)| floor_index(&loaded.segments, from));
            let segments = &loaded.segments[first.unwrap_or(0)..];
            for (epoch, start) in self.epochs_of_batches(segments).await?.iter() {
                if saved.is_none_or(|(latest, from)| epoch > latest && start > from) {
                    loaded.epochs.assign(epoch, start);
                }
            }
        }
        loaded.adopt_marked_epochs();
        loaded.epochs.truncate_from_end(loaded.log_end_offset);
        let lacks_epochs = !self.save_epochs(loaded).await?;
        loaded.epochs.truncate_from_start(log_start_offset);
        loaded.saved_epochs.truncate_from_start(log_start_offset);
        let latest_epoch = loaded.epochs.latest_common(&loaded.saved_epochs);
        Ok(Flushed { names_changes: 0, latest_epoch, lacks_epochs })
    }

    /// Saves the leader epochs if they differ from `leader-epoch-checkpoint`. Returns false if the
    /// disk is full. The log is still readable then, and the next flush saves the epochs before it
    /// advances the recovery point.
    async fn save_epochs(&self, loaded: &mut Loaded) -> Result<bool, DiskError> {
        if loaded.epochs == loaded.saved_epochs && loaded.malformed_epochs.is_none() {
            return Ok(true);
        }
        let path = self.directory.join(LeaderEpochs::FILE_NAME);
        match checkpoint::save(self.disk, &path, &loaded.epochs).await {
            Ok(()) => loaded.saved_epochs = loaded.epochs.clone(),
            Err(error) if error.kind() == DiskErrorKind::NoSpace => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Rebuilds the leader epochs from the batch headers in `segments`. Each epoch is taken to
    /// start where the preceding batch ends, because compaction may have removed the epoch's first
    /// batches. A start offset that is too low is safe: a follower only truncates and fetches more
    /// than necessary.
    async fn epochs_of_batches(
        &self,
        segments: &[Arc<Segment>],
    ) -> Result<LeaderEpochs, DiskError> {
        let mut firsts = Vec::new();
        for segment in segments {
            let first = segment.scan_headers(0, segment.size()).next_sound().await?;
            firsts.push(first.batch.map(|batch| epoch_of(&batch)));
        }
        let mut epochs = LeaderEpochs::default();
        // Messages in the formats before record batches have no leader epoch. If every segment
        // starts with such a message, skip the scan, which could be very long.
        if firsts.iter().flatten().all(|epoch| *epoch == LeaderEpoch::NONE) {
            return Ok(epochs);
        }
        let mut end = segments[0].base_offset();
        for (index, segment) in segments.iter().enumerate() {
            let next_epoch = firsts[index + 1..].iter().flatten().next();
            let mut scan = segment.scan_headers(0, segment.size());
            while let Some(batch) = scan.next_sound().await?.batch {
                let epoch = epoch_of(&batch);
                let is_lower =
                    |next: BatchHeader| (0..epoch.0).contains(&next.partition_leader_epoch);
                if epochs.latest().is_none_or(|(latest, _)| epoch > latest)
                    && !scan.peek_sound().await?.is_some_and(is_lower)
                {
                    epochs.assign(epoch, end);
                }
                end = batch.next_offset();
                // Epochs never decrease, so skip the rest of this segment if the next non-empty
                // segment starts with the same epoch.
                if next_epoch == Some(&epoch) {
                    break;
                }
            }
        }
        Ok(epochs)
    }
}

impl Loaded {
    /// Returns whether the log may be a restored backup of unflushed files, whose
    /// `leader-epoch-checkpoint` lacks epochs below the recovery point. The signs are that the log
    /// ends before the recovery point, or ends at that point with an epoch marker that is ahead of
    /// the checkpoint.
    fn may_be_unflushed_backup(&self) -> bool {
        let (end, last) = (self.log_end_offset, self.log_end_offset.plus(-1));
        let marked = self.marked_epochs().and_then(|marked| marked.epoch_at(last));
        self.missing.last().is_some_and(|it| it.start == end)
            || end <= self.recovery_point && marked > self.epochs.epoch_at(last)
    }

    /// Returns whether the last batches prove the leader epoch cache wrong, which matters because
    /// the last epoch decides elections. No checksum covers the epoch in either place. The last two
    /// batches overrule the cache if they have the same epoch and the cache contradicts both. The
    /// last batch alone overrules the cache only if the batch has the lower epoch, which cannot
    /// lose committed records, and only if the epoch marker does not confirm the cache. The segment
    /// inventory stands in for a marker that does not cover the batch.
    async fn is_last_epoch_refuted(&self) -> Result<bool, DiskError> {
        protocol::mutant!(startup_trusts_the_epoch_checkpoint { return Ok(false) });
        let Some(last) = self.batch_before(self.log_end_offset).await? else { return Ok(false) };
        let (found, expected) = (epoch_of(&last), self.epochs.epoch_at(last.last_offset()));
        let Some(expected) = expected.filter(|it| *it != found && found > LeaderEpoch::NONE) else {
            return Ok(false);
        };
        let previous = self.batch_before(last.base_offset()).await?.as_ref().map(epoch_of);
        let is_confirmed = previous == Some(found)
            && self.epochs.epoch_at(Offset(last.base_offset().0 - 1)) != previous;
        let offset = last.base_offset();
        let marked = self.marked_epochs().and_then(|marked| marked.epoch_at(offset));
        let is_history_confirmed = marked.or(self.listed_epoch_at(offset)) == Some(expected);
        Ok(is_confirmed || previous < Some(found) && found < expected && !is_history_confirmed)
    }

    pub(in crate::log) fn listed_epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.listed_epochs.range(..=offset).next_back().map(|(_, epoch)| *epoch)
    }

    async fn batch_before(&self, end: Offset) -> Result<Option<BatchAt>, DiskError> {
        let offset = Offset(end.0 - 1);
        let Some(index) = floor_index(&self.segments, offset) else { return Ok(None) };
        match self.segments[index].locate(offset, self.segments[index].size()).await {
            Ok(batch) => Ok(batch.filter(|batch| batch.base_offset() < end)),
            Err(ScanError::Corrupt { .. }) => Ok(None),
            Err(ScanError::Disk(error)) => Err(error),
        }
    }
}

const fn epoch_of(batch: &BatchAt) -> LeaderEpoch {
    LeaderEpoch(batch.header.partition_leader_epoch)
}
