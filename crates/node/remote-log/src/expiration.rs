//! A leader's retention of remote segments, and the clean-up after copies that did not finish.

use std::sync::Arc;

use protocol::sync::lock;
use tier::{PartitionName, RemoteSegment, SegmentState};
use tracing::info;

use super::downloads::Source;
use super::gauges::Operation;
use super::upkeep::TieredPartition;
use super::{RemoteLog, TierError, name_of};
use partitions::LocalPartition;

/// The segments that are deleted together, with one batch of records for each step.
pub(super) const DELETED_COUNT_MAX: usize = 100;

impl RemoteLog {
    /// Returns whether it has deleted segments, so that more may be due.
    pub(super) async fn expire(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<bool, TierError> {
        let (start, epoch) = self.with_segments(partition, |segments, lineage| {
            let log = self.local_log(partition, lineage);
            (segments.retained_start(&log), log.leader_epoch)
        })?;
        if start > partition.log().log_start_offset() {
            partition.expire_below(start, epoch).await.map_err(|_| TierError::Interrupted)?;
        }
        let (mut obsolete, abandoned) = self.with_segments(partition, |segments, lineage| {
            let (log, now_ms) = (self.local_log(partition, lineage), self.now_ms());
            let unfinished =
                || segments.unsettled().filter(|it| it.state == SegmentState::CopyStarted);
            let mut seen = lock(&tiered.unfinished);
            seen.update(unfinished().map(|segment| segment.id), now_ms);
            let abandoned = unfinished().filter(|it| seen.age_ms(it.id, now_ms) >= self.grace_ms());
            let abandoned = abandoned.map(|it| (Arc::clone(it), segments.is_only_copy(&log, it)));
            let obsolete = segments.obsolete(&log).take(DELETED_COUNT_MAX).cloned();
            (Vec::from_iter(obsolete), Vec::from_iter(abandoned.take(DELETED_COUNT_MAX)))
        })?;
        if obsolete.is_empty() && abandoned.is_empty() {
            return Ok(false);
        }
        let name = name_of(partition);
        let may_delete = self.may_delete(&name, false).await?;
        // The plan holds only if this broker has led all along.
        if !partition.is_leader() || partition.leader_epoch() != epoch {
            return Err(TierError::Interrupted);
        }
        for (segment, is_only_copy) in abandoned {
            if !is_only_copy || !self.finish_if_complete(&name, &segment).await? {
                obsolete.push(segment);
            }
        }
        if obsolete.is_empty() || !may_delete {
            return Ok(false);
        }
        self.delete(&name, &obsolete).await.map(|()| true)
    }

    /// Deletes the objects of some segments, between the records that say so.
    pub(super) async fn delete(
        &self,
        name: &PartitionName,
        segments: &[Arc<RemoteSegment>],
    ) -> Result<(), TierError> {
        if segments.is_empty() {
            return Ok(());
        }
        let deleted = async {
            let _permit =
                self.unless_ended(self.deleters.enter(self.settings().deletion_count_max)).await?;
            let mut unannounced = segments.to_vec();
            unannounced.retain(|segment| segment.state != SegmentState::DeleteStarted);
            self.publish(name, &unannounced, SegmentState::DeleteStarted).await?;
            let keys = segments.iter().flat_map(|segment| self.layout().all_keys(name, segment));
            self.request(self.parts.store.delete(keys.collect())).await?;
            self.publish(name, segments, SegmentState::DeleteFinished).await
        };
        let deleted = deleted.await;
        self.note_outcome(name, Operation::Delete, deleted.as_ref().map(|()| 0));
        deleted
    }

    /// Records a copy as finished if its objects are there. Returns whether they are.
    async fn finish_if_complete(
        &self,
        name: &PartitionName,
        segment: &Arc<RemoteSegment>,
    ) -> Result<bool, TierError> {
        let source = Source { name: name.clone(), segment: Arc::clone(segment) };
        if self.verify(&source, None).await?.is_some() {
            return Ok(false);
        }
        info!("{name}: {segment} is complete, and is recorded as finished now");
        self.publish(name, &[source.segment], SegmentState::CopyFinished).await.map(|()| true)
    }
}
