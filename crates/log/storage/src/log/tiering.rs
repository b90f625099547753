//! Manages the local part of a tiered log, whose older records are in remote storage (KIP-405).
//!
//! This module does not access the object store. The caller reports with [`Log::set_tiered_end`]
//! which records remote storage has.
//!
//! Invariant: the leader epochs and the producer state cover the remote records too.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::{BatchTemplate, EndTransactionMarker, TransactionResult};

use super::replay::ProducersLoad;
use super::startup::recovery::Loader;
use super::state::{State, floor_index};
use super::writer::Writer;
use super::{AppendError, Flushed, Log, LogError};
use crate::leader_epochs::LeaderEpochs;
use crate::producer_state::{self, ProducerSnapshot};

/// The state that an empty local log needs in order to continue after the records in remote
/// storage.
#[derive(Debug, Clone)]
pub struct TierState {
    /// The offset range of the records in remote storage.
    pub offsets: Range<Offset>,
    /// The leader epochs of the records in remote storage.
    pub epochs: LeaderEpochs,
    /// The producer state at the end of the records in remote storage.
    pub producers: ProducerSnapshot,
}

/// The offsets, size and newest timestamp of a local segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentExtent {
    /// The offsets from the segment's base offset to the next segment's base offset, or to the log
    /// end offset for the active segment.
    pub offsets: Range<Offset>,
    /// The size of the segment in bytes.
    pub size: u64,
    /// The segment's largest timestamp, or the time of its last append if no record has a
    /// timestamp.
    pub newest_ms: i64,
}

impl Log {
    /// Returns the first offset that can be read from a local segment.
    pub fn local_start_offset(&self) -> Offset {
        self.lock().local_start_offset()
    }

    /// Records that all local records below `offset` are in remote storage, so that local retention
    /// may delete them.
    pub fn set_tiered_end(&self, offset: Offset) {
        let mut state = self.lock();
        state.tiered_end = offset.min(state.log_end.offset);
    }

    /// Returns whether the active segment has exceeded local retention and is the only segment that
    /// is not yet in remote storage. The log must then be rolled, because only sealed segments can
    /// be uploaded.
    pub fn is_roll_due_for_tier(&self, high_watermark: Offset, now_ms: i64) -> bool {
        self.lock().is_roll_due_for_tier(high_watermark, now_ms)
    }

    /// Returns the offset up to which local retention would delete segments if all segments were
    /// already in remote storage. Returns the first segment's base offset if the log is not being
    /// copied to remote storage.
    pub fn local_retention_end(&self, high_watermark: Offset, now_ms: i64) -> Offset {
        self.lock().local_retention_end(high_watermark, now_ms)
    }

    /// Returns whether the log start offset is below the first local segment, so that some records
    /// exist only in remote storage.
    pub fn has_remote_records(&self) -> bool {
        let state = self.lock();
        state.log_start_offset < state.local_start_offset()
    }

    /// Returns whether the log has no records, either local or remote, and no leader epochs.
    pub fn is_blank(&self) -> bool {
        let state = self.lock();
        state.log_start_offset == state.log_end.offset && state.epochs.latest().is_none()
    }

    /// Appends abort markers for the open transactions of a log that has only remote records, and
    /// returns the number of markers. A segment is uploaded only after the markers of its
    /// transactions were written. Such a log has therefore lost those markers with its local
    /// segments, and no coordinator will send them again.
    ///
    /// # Errors
    /// Fails if the markers cannot be appended or flushed.
    pub async fn abort_stranded_transactions(
        &self,
        epoch: LeaderEpoch,
        now_ms: i64,
    ) -> Result<usize, AppendError> {
        let (mut markers, mut count) = (Vec::new(), 0);
        {
            let state = self.lock();
            let end = state.log_end.offset;
            if state.local_start_offset() < end || state.log_start_offset == end {
                return Ok(0);
            }
            let open = state.producers.producers().filter(|(_, it)| it.open_epoch().is_some());
            for (id, producer) in open {
                let coordinator_epoch = producer.coordinator_epoch().0.max(0);
                let marker =
                    EndTransactionMarker { result: TransactionResult::Abort, coordinator_epoch };
                let template = BatchTemplate::new(end.0 + count);
                let template = BatchTemplate { partition_leader_epoch: epoch.0, ..template };
                let batch = marker.batch(&template, id.0, producer.producer_epoch().0, now_ms);
                markers.extend(batch.expect("a marker fits into a batch"));
                count += 1;
            }
        }
        // Append all markers at once. After a partial append, the log would have local records, so
        // a retry would not write the remaining markers.
        if count > 0 {
            self.append_as_follower(&markers, epoch, now_ms).await?;
            self.flush_unless_durable(self.log_end_offset(), now_ms).await?;
        }
        Ok(count as usize)
    }

    /// Returns the offsets, size and newest timestamp of each local segment. The last entry
    /// describes the active segment.
    pub fn segment_extents(&self) -> Vec<SegmentExtent> {
        let state = self.lock();
        let ends = state.segments[1..].iter().map(|next| next.base_offset());
        let extents = state.segments.iter().zip(ends.chain([state.log_end.offset]));
        let extents = extents.map(|(segment, end)| SegmentExtent {
            offsets: segment.base_offset()..end,
            size: segment.size(),
            newest_ms: segment.progress().newest_ms(),
        });
        extents.collect()
    }

    /// Adds the leader epochs of remote records to the start of the leader epoch cache. `epochs`
    /// must be ordered from the latest to the earliest. A log lacks these epochs if it has rebuilt
    /// its cache from the local batches.
    pub fn prepend_epochs(&self, epochs: &[(LeaderEpoch, Offset)]) {
        let state = &mut *self.lock();
        epochs.iter().for_each(|(epoch, start)| state.epochs.prepend(*epoch, *start));
        state.epochs.truncate_from_start(state.log_start_offset);
    }

    /// Deletes all local segments, and restarts the log at the end of the remote records, with the
    /// leader epochs and the producer state from `tier`.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn start_after_tier(&self, tier: &TierState, now_ms: i64) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        let mut writer = self.lock_writer().await?;
        self.start_over(&mut writer, &mut flushed, tier.offsets.end, Some(tier), now_ms).await
    }

    /// Returns the offsets, leader epochs and producer state of the remote records before the first
    /// local segment. Returns `None` if the log has no such records.
    pub(super) async fn tier_state(&self, now_ms: i64) -> Result<Option<TierState>, LogError> {
        let offsets = self.log_start_offset()..self.first_base_offset();
        if offsets.is_empty() {
            return Ok(None);
        }
        let mut epochs = self.leader_epochs();
        epochs.truncate_from_end(offsets.end);
        let producers = self.producers_at(offsets.end, now_ms).await?;
        Ok(Some(TierState { offsets, epochs, producers }))
    }

    /// Returns the producer state at `offset`, which must be the base offset of a segment. If the
    /// snapshot at that offset is lost, the state is rebuilt from the earlier local segments, and
    /// is empty if there are none.
    pub(super) async fn producers_at(
        &self,
        offset: Offset,
        now_ms: i64,
    ) -> Result<ProducerSnapshot, LogError> {
        let (directory, config, segments, snapshots, unsaved) = {
            let state = self.lock();
            let count = floor_index(&state.segments, offset).unwrap_or(0);
            let snapshots = Vec::from_iter(state.snapshots.offsets.range(..=offset).copied());
            let unsaved = state.snapshots.unsaved.get(&offset).cloned();
            let (directory, config) = (Arc::clone(&state.directory), Arc::clone(&state.config));
            (directory, config, state.segments[..count].to_vec(), snapshots, unsaved)
        };
        if let Some(Ok(snapshot)) = unsaved.as_deref().map(ProducerSnapshot::decode) {
            return Ok(snapshot);
        }
        let disk = self.disk.as_ref();
        let saved = producer_state::load_newest_snapshot(disk, &directory, &[offset]).await;
        let saved = saved.map_err(|error| self.disk_failed(error))?;
        if saved.is_some() || segments.is_empty() {
            return Ok(saved.map(|(_, snapshot)| snapshot).unwrap_or_default());
        }
        let load = ProducersLoad {
            segments: &segments,
            missing: &[],
            snapshots: &snapshots,
            log_end_offset: offset,
            transactions_missing_from: None,
            now_ms,
        };
        let replay = Loader { disk, directory, config }.load_producers(&load).await;
        Ok(replay.map_err(|error| self.load_failed(error))?.producers.into())
    }

    pub(super) async fn save_tier_state(
        &self,
        tier: &TierState,
        writer: &mut Writer,
        flushed: &mut Flushed,
    ) -> Result<(), LogError> {
        // Delete the `.deleted` files first, because the producer snapshot and the epoch checkpoint
        // may need their disk space.
        self.delete_waiting(writer).await?;
        let (directory, bytes) = (self.directory(), tier.producers.to_bytes());
        let saved =
            producer_state::save_snapshot(self.disk.as_ref(), &directory, tier.offsets.end, &bytes);
        saved.await.map_err(|error| self.disk_failed(error))?;
        self.save_epochs(&tier.epochs, flushed).await
    }
}

impl State {
    /// Takes the log start offset, the leader epochs and the producer state from `tier`, so that
    /// this empty log continues the records in remote storage.
    pub(super) fn adopt(&mut self, tier: &TierState, now_ms: i64) {
        let Range { start, end } = tier.offsets;
        self.log_start_offset = start.min(end);
        self.epochs = tier.epochs.clone();
        self.epochs.truncate_from_start(self.log_start_offset);
        self.producers.reload(Some((end, tier.producers.clone())), end, now_ms);
        self.snapshots.offsets.insert(end);
    }
}
