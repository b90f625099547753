//! Checks that the objects of a led partition exist, once in each `klamm.scrub.interval.ms`, and
//! checks damaged segments again in each round, also on a follower.
//!
//! A damaged segment does not count as tiered, so `copying` uploads its records again while they
//! are local, and `expiration` then deletes it. Objects that no record explains are never deleted.

use std::sync::Arc;

use protocol::sync::lock;
use tier::{Damage, Layout, PartitionName, RemoteSegment, SegmentState};
use tracing::{error, info};

use super::bucket::Source;
use super::gauges::Operation;
use super::upkeep::TieredPartition;
use super::{RemoteLog, TierError, name_of};
use partitions::LocalPartition;

/// The damaged segments of a partition that are checked again in one round.
const RECHECK_COUNT_MAX: usize = 4;

impl RemoteLog {
    /// Returns false, since it leaves nothing to do.
    pub(super) async fn scrub(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<bool, TierError> {
        let period = self.scrub_period(partition);
        let is_due =
            period != *lock(&tiered.scrubbed).get_or_insert(period) && partition.is_leader();
        let mut damaged = self.topic.with(partition, |segments| {
            Vec::from_iter(segments.damaged().map(|(it, damage)| (Arc::clone(it), damage.piece)))
        })?;
        if !is_due && damaged.is_empty() {
            return Ok(false);
        }
        let name = name_of(partition);
        let scrubbed = async {
            let _permit =
                self.unless_ended(self.deleters.enter(self.settings().deletion_count_max)).await?;
            let first = self.parts.environment.random.below(damaged.len().max(1));
            damaged.rotate_left(first);
            for (segment, piece) in damaged.into_iter().take(RECHECK_COUNT_MAX) {
                let source = Source { name: name.clone(), segment };
                if self.verify(&source, piece).await?.is_none() {
                    info!("{name}: {} is intact again", source.segment);
                    self.topic.set_damage(&name, source.segment.id, None);
                }
            }
            if is_due {
                self.compare_listing(partition, tiered).await?;
                *lock(&tiered.scrubbed) = Some(period);
            }
            Ok(())
        };
        let scrubbed = scrubbed.await;
        self.note_outcome(&name, Operation::Scrub, scrubbed.as_ref().map(|()| 0));
        scrubbed.map(|()| false)
    }

    /// Downloads the indexes of a segment and the run with a piece, or else the last piece. Returns
    /// any damage.
    pub(super) async fn verify(
        &self,
        source: &Source,
        piece: Option<usize>,
    ) -> Result<Option<Damage>, TierError> {
        let verified = async {
            let index = self.bucket.index(source).await?.index;
            let last = index.pieces.count() - 1;
            let numbers =
                piece.map_or(last..last + 1, |number| index.pieces.run_of(number.min(last)));
            self.bucket.records(source, &index, &numbers).await
        };
        match verified.await {
            Ok(_) => Ok(None),
            Err(TierError::Damaged(reason)) => Ok(Some(Damage { piece, reason })),
            Err(error) => Err(error),
        }
    }

    pub(super) fn report_damage(
        &self,
        name: &PartitionName,
        segment: &RemoteSegment,
        damage: Damage,
    ) {
        let is_new =
            self.topic.read().metadata.get(name.topic_id, name.partition).is_some_and(|it| {
                it.is_intact(segment)
                    && it.get(segment.id).is_some_and(|it| it.state == SegmentState::CopyFinished)
            });
        if is_new {
            error!("{name}: {segment} is damaged: {}", damage.reason);
            self.topic.set_damage(name, segment.id, Some(damage));
            self.wake.raise();
        }
    }

    async fn compare_listing(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<(), TierError> {
        let (name, layout) = (name_of(partition), self.layout());
        let before =
            self.topic.with(partition, |segments| Vec::from_iter(segments.segments().cloned()))?;
        let folder = self.list_folder(&name, self.bucket.list(layout.folder(&name))).await?;
        let (listing, unknown) = (&folder.objects, folder.unexplained().next());
        tiered.status().unknown = unknown.map(|key| (key.clone(), folder.unexplained().count()));
        let not_local = partition.log().log_start_offset()..partition.log().local_start_offset();
        if let Some(gap) =
            self.with_segments(partition, |it, lineage| it.first_gap(lineage, not_local))?
        {
            tiered.uploads().on_gap(gap);
        }

        let is_compressed =
            matches!(layout, Layout::Aiven(it) if it.compression != tier::Compression::Never);
        for segment in before.into_iter().filter(|it| it.state == SegmentState::CopyFinished) {
            let size = listing.get(&layout.log_key(&name, &segment)).map(|listed| listed.size);
            let is_listed = size
                .is_some_and(|size| size == segment.size || is_compressed && size > 0)
                && layout.index_keys(&name, &segment).iter().all(|key| listing.contains_key(key));
            let source = Source { name: name.clone(), segment };
            // Custom metadata may name another folder.
            if !is_listed && let Some(damage) = self.verify(&source, None).await? {
                self.report_damage(&name, &source.segment, damage);
            }
        }
        Ok(())
    }

    /// The number of the present period. It follows the wall clock, so a restart does not begin
    /// it again, and each partition has its own phase.
    fn scrub_period(&self, partition: &LocalPartition) -> u64 {
        let Some(interval_ms) = self.parts.config.current().config().logs.scrub.interval_ms else {
            return 0;
        };
        let id = partition.id();
        let phase = u128::from_be_bytes(*id.topic_id.as_bytes())
            .wrapping_add(id.partition as u128 * 0x9e37_79b9_7f4a_7c15);
        let phase_ms = (phase % u128::from(interval_ms)) as u64;
        (self.epoch_ms + self.now_ms() + phase_ms) / interval_ms
    }
}
