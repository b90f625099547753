//! Hands the leadership to a replica that can upload the records which this one has lost.
//!
//! The new leader's upload fills the gap for all replicas, so no local segment is repaired.

use std::ops::Range;

use futures_util::future::join_all;
use protocol::ids::Offset;
use tier::{Holder, OtherReplica};
use tracing::warn;

use super::upkeep::TieredPartition;
use super::{RemoteLog, TierError, name_of};
use partitions::{LocalPartition, has_record, other_replicas};

impl RemoteLog {
    /// Abdicates if the successor has records between remote storage and the local log. Returns
    /// whether the local segments may be uploaded.
    pub(super) async fn check_uncopied_gap(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<bool, TierError> {
        let gap = self.with_segments(partition, |segments, lineage| {
            let log = partition.log();
            segments.uncopied_gap(lineage, log.log_start_offset()..log.local_start_offset())
        })?;
        let (mut holder, epoch) = (None, partition.leader_epoch());
        // The log start may have moved between the reads of the two offsets.
        if let Some(gap) = gap.filter(|gap| gap.end > partition.log().log_start_offset()) {
            holder = Holder::among(&self.unless_ended(self.probe_replicas(partition, &gap)).await?);
            if tiered.status().gap.replace(gap.start) != Some(gap.start) {
                let (name, last) = (name_of(partition), gap.end.plus(-1));
                warn!("{name}: the offsets {} to {last} are neither local nor remote", gap.start);
            }
        }
        tiered.status().holder = holder;
        if matches!(holder, Some(Holder::Successor(_))) && partition.leader_epoch() == epoch {
            partition.hand_over();
        }
        Ok(holder.is_none())
    }

    /// In the order of the assignment.
    async fn probe_replicas(
        &self,
        partition: &LocalPartition,
        gap: &Range<Offset>,
    ) -> Vec<OtherReplica> {
        let probes = other_replicas(partition).into_iter().map(|(broker, is_in_sync)| async move {
            let probe = |offset| has_record(&self.parts.peers, broker, partition, offset);
            let first = match probe(gap.start).await {
                // Its log may end there. Then the next offset is out of range.
                Ok(false) => probe(gap.start.next()).await.map(|_| false),
                first => first,
            };
            let last_offset = gap.end.plus(-1);
            let last = if last_offset == gap.start { first } else { probe(last_offset).await };
            let is_serving = probe(partition.high_watermark()).await.is_ok();
            OtherReplica { broker, is_in_sync, first, last, is_serving }
        });
        join_all(probes).await
    }
}
