//! Copies a leader's next segment to remote storage.
//!
//! Invariants:
//! - A segment is durable on the local disk before it is copied, so no power loss leaves the tier
//!   ahead of the log.
//! - A copy begins where the tier ends, so the segments of successive leaders do not overlap.
//! - Its objects are complete before it is recorded as finished. `expiration` deletes the others.

use std::ops::Range;
use std::sync::Arc;

use net::SpawnInSet;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::sync::lock;
use storage::disk::{BACKGROUND_STEP_BYTES, in_background};
use storage::log::{SegmentUpload, UploadError};
use tier::deletion::{Decision, Occasion};
use tier::uploads::{Admission, Care};
use tier::{Chunks, Limits, Loss, PartitionName, RemoteSegment, SegmentState};
use tokio::task::JoinSet;
use tracing::{debug, warn};

use super::gauges::Operation;
use super::upkeep::TieredPartition;
use super::{Cause, RemoteLog, TierError, name_of};
use partitions::LocalPartition;

/// One attempt to copy a segment.
struct Attempt<'a> {
    remote_log: &'a RemoteLog,
    partition: &'a LocalPartition,
    tiered: &'a TieredPartition,
    name: PartitionName,
    epoch: LeaderEpoch,
}

impl RemoteLog {
    /// Returns whether it has copied a segment.
    pub(super) async fn copy_next(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        tiered: &Arc<TieredPartition>,
    ) -> Result<bool, TierError> {
        let epoch = partition.leader_epoch();
        if self.copyable(partition)?.is_empty() || self.awaits_earlier_uploads() {
            return Ok(false);
        }
        let (remote_log, partition, tiered) =
            (Arc::clone(self), Arc::clone(partition), Arc::clone(tiered));
        let copy = async move { remote_log.copy(&partition, &tiered, epoch).await };
        let mut task = JoinSet::new();
        task.spawn_boxed_on(in_background(Box::pin(copy)), &self.bucket.runtime());
        task.join_all().await.remove(0)
    }

    async fn copy(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
        epoch: LeaderEpoch,
    ) -> Result<bool, TierError> {
        let _permit = self.unless_ended(self.copiers.enter(self.settings().copy_count_max)).await?;
        let copy = Attempt { remote_log: self, partition, tiered, name: name_of(partition), epoch };
        let backoff = self.settings().backoff;
        let admission = lock(&self.gate).admit(backoff, self.now_ms());
        let copied = async {
            match admission {
                Admission::Open => {}
                Admission::Trial => self.bucket.probe().await?,
                Admission::Closed(ref error) => {
                    return Err(TierError::Failed(Cause::Store, error.clone()));
                }
            }
            copy.run(self.copyable(partition)?).await
        };
        let copied = copied.await;
        match &copied {
            Err(TierError::Failed(Cause::Store, error))
                if !matches!(admission, Admission::Closed(_)) =>
            {
                lock(&self.gate).on_failure(error, backoff, self.now_ms());
            }
            Ok(Some(_)) => lock(&self.gate).on_success(),
            _ => {}
        }
        if let Some(outcome) = copied.as_ref().map(|size| *size).transpose() {
            self.note_outcome(&copy.name, Operation::Copy, outcome);
        }
        copied.map(|size| size.is_some())
    }

    /// The offsets that are due to be copied.
    fn copyable(&self, partition: &LocalPartition) -> Result<Range<Offset>, TierError> {
        let log = partition.log();
        let Some(config) = log.config().tier.filter(|tier| tier.is_copying) else {
            return Ok(Offset::ZERO..Offset::ZERO);
        };
        let lag = Limits { ms: config.copy_lag_ms, bytes: config.copy_lag_bytes };
        let last_stable = log.last_stable_offset(partition.high_watermark());
        Ok(self.with_segments(partition, |segments, lineage| {
            let local = self.local_log(partition, lineage);
            let start = segments.intact_end(lineage, local.local_start);
            start..local.copyable_end(start, last_stable, lag)
        })?)
    }
}

impl Attempt<'_> {
    /// Returns the size of the segment; none if the offsets have no batch.
    async fn run(&self, offsets: Range<Offset>) -> Result<Option<u64>, TierError> {
        let (remote_log, log) = (self.remote_log, self.partition.log());
        let care = self.tiered.uploads().care(|segment| self.partition.is_beyond_repair(segment));
        if care == Care::VerifyFirst
            && let Some(mut upload) =
                self.checked(log.begin_upload(offsets.clone(), false).await)?
        {
            while self.checked(upload.read(BACKGROUND_STEP_BYTES).await)?.is_some() {
                remote_log.unless_ended(tokio::task::yield_now()).await?;
            }
            self.checked(upload.finish(self.wall_ms()).await)?;
        }
        let upload = self.checked(log.begin_upload(offsets, care == Care::AsItIs).await)?;
        let Some(upload) = upload else { return Ok(None) };
        let flushed = log.flush_unless_durable(upload.offsets.end, self.wall_ms()).await;
        flushed.map_err(UploadError::Log)?;

        let segment = Arc::new(self.describe(&upload)?);
        remote_log
            .publish(&self.name, std::slice::from_ref(&segment), &[SegmentState::CopyStarted])
            .await?;
        let custom_metadata = match self.upload(&segment, upload).await {
            Ok(custom_metadata) => custom_metadata,
            Err(error) => return self.discard(&segment, error).await,
        };
        let finished =
            Arc::new(RemoteSegment { custom_metadata, ..RemoteSegment::clone(&segment) });
        remote_log.publish(&self.name, &[finished], &[SegmentState::CopyFinished]).await?;
        if remote_log.topic.state_of(&self.name, segment.id) != Some(SegmentState::CopyFinished) {
            return self.discard(&segment, TierError::Interrupted).await;
        }
        self.tiered.uploads().set_suspect(None);
        lock(&self.tiered.found).insert(segment.id, segment.offsets.end);
        if care == Care::AsItIs {
            warn!("{}: copied {segment} with its damage, because no replica is intact", self.name);
        }
        debug!("{}: copied {segment}", self.name);
        Ok(Some(segment.size))
    }

    fn describe(&self, upload: &SegmentUpload<'_>) -> Result<RemoteSegment, TierError> {
        let remote_log = self.remote_log;
        let epochs = remote_log
            .with_segments(self.partition, |_, lineage| lineage.epochs_of(&upload.offsets))?;
        self.check_leadership()?;
        if epochs.is_empty() {
            return Err(TierError::Failed(
                Cause::LocalLog,
                "the segment has no leader epoch".to_owned(),
            ));
        }
        let segment = RemoteSegment {
            id: remote_log.parts.environment.random.uuid(),
            offsets: upload.offsets.clone(),
            epochs,
            size: upload.size,
            max_timestamp_ms: upload.newest_ms,
            has_aborts: !upload.aborted.is_empty(),
            custom_metadata: None,
            state: SegmentState::CopyStarted,
            broker: remote_log.local,
            event_ms: self.wall_ms(),
        };
        let losses = upload
            .damage
            .iter()
            .map(|it| Loss { bytes: it.bytes.clone(), offsets: it.offsets.clone() });
        Ok(segment.with_losses(losses.collect()))
    }

    /// Writes all objects, and returns the custom metadata.
    async fn upload(
        &self,
        segment: &RemoteSegment,
        mut upload: SegmentUpload<'_>,
    ) -> Result<Option<Vec<u8>>, TierError> {
        let (remote_log, layout) = (self.remote_log, self.remote_log.layout());
        let (chunks, log_object) = self.upload_batches(segment, &mut upload).await?;
        // Before the object is completed: this is the last check of the segment.
        let indexes = self.checked(upload.finish(self.wall_ms()).await)?;
        remote_log.bucket.request(log_object.finish()).await?;
        let (objects, custom) = layout.encode_indexes(&self.name, segment, indexes, &chunks)?;
        for (key, bytes) in layout.index_keys(&self.name, segment).into_iter().zip(objects) {
            let mut object = remote_log.bucket.create(key);
            remote_log.bucket.request(object.write(bytes)).await?;
            remote_log.bucket.request(object.finish()).await?;
        }
        let size_max = remote_log.settings().custom_metadata_bytes_max;
        if custom != segment.custom_metadata
            && custom.as_ref().is_some_and(|it| it.len() > size_max)
        {
            warn!(
                "{}: omitting custom metadata above remote.log.metadata.custom.metadata.max.bytes",
                self.name
            );
            return Ok(segment.custom_metadata.clone());
        }
        Ok(custom)
    }

    async fn upload_batches(
        &self,
        segment: &RemoteSegment,
        upload: &mut SegmentUpload<'_>,
    ) -> Result<(Chunks, Box<dyn objects::Upload>), TierError> {
        let (remote_log, layout) = (self.remote_log, self.remote_log.layout());
        let mut object = remote_log.bucket.create(layout.log_key(&self.name, segment));
        let mut encoder = layout.encoder();
        while let Some(batches) = self.checked(upload.read(BACKGROUND_STEP_BYTES).await)? {
            let per_second = remote_log.settings().copy_bytes_per_second;
            let per_second = per_second.min(remote_log.parts.store_config.upload_bytes_per_second);
            remote_log.throttle(&remote_log.copy_quota, batches.len() as u64, per_second).await?;
            self.check_leadership()?;
            remote_log.bucket.request(object.write(encoder.push(batches)?)).await?;
        }
        let (last, chunks) = encoder.finish()?;
        remote_log.bucket.request(object.write(last)).await?;
        Ok((chunks, object))
    }

    /// Deletes the objects of a failed upload, unless a record still accounts for them.
    async fn discard(
        &self,
        segment: &Arc<RemoteSegment>,
        error: TierError,
    ) -> Result<Option<u64>, TierError> {
        let remote_log = self.remote_log;
        let state = remote_log.topic.with(self.partition, |it| Some(it.get(segment.id)?.state));
        let decide =
            |state| remote_log.decide(&self.name, Occasion::FailedUpload { segment, state });
        if let Ok(Decision::Delete(deletion)) = state.map(decide) {
            remote_log.carry_out(&self.name, &deletion).await?;
        }
        Err(error)
    }

    fn checked<T>(&self, result: Result<T, UploadError>) -> Result<T, TierError> {
        if let Err(UploadError::Damaged(place)) = &result {
            self.tiered.uploads().set_suspect(Some(place.offset()));
            self.partition.suspect_damage(*place);
        }
        Ok(result?)
    }

    fn check_leadership(&self) -> Result<(), TierError> {
        let is_copying = self.partition.log().config().tier.is_some_and(|tier| tier.is_copying);
        let leads = self.partition.is_leader() && self.partition.leader_epoch() == self.epoch;
        (is_copying && leads).then_some(()).ok_or(TierError::Interrupted)
    }

    fn wall_ms(&self) -> i64 {
        self.remote_log.parts.environment.clock.wall_ms()
    }
}
