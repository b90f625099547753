//! Finds records that are missing: those of `__remote_log_metadata` in the manifests, those of lost
//! segment files on other replicas, and those of a lost log in the store.
//!
//! `tier::uploads` and `tier::recovery` decide. A new leader's upload fills a gap for all replicas,
//! so no local segment is repaired for it.

use std::ops::Range;
use std::sync::Arc;

use futures_util::future::join_all;
use metadata::image::ConfigResource;
use metadata::restore::{TOPIC_RESTORE, TopicRestore};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::sync::lock;
use protocol::topic_names::REMOTE_LOG_METADATA;
use storage::log::TierState;
use tier::notes::RestoreNote;
use tier::ownership::Standing;
use tier::recovery::Candidates;
use tier::uploads::{OtherReplica, Step};
use tier::{Layout, Origin, PartitionName, RemotePartition, RemoteSegment, SegmentState};
use tracing::{info, warn};

use super::bucket::DownloadedIndex;
use super::gauges::Operation;
use super::status::Resumed;
use super::upkeep::TieredPartition;
use super::{Cause, RemoteLog, TierError, name_of};
use partitions::{LocalPartition, Unavailable, has_record, other_replicas};

/// Whether some recorded segment ends after the log does.
pub(super) fn has_history(partition: &LocalPartition, recorded: &RemotePartition) -> bool {
    recorded.ending_after(partition.log().log_end_offset()).next().is_some()
}

impl RemoteLog {
    /// Copies the next segment, unless some earlier records are missing and may still be found.
    /// Returns whether more may be due.
    pub(super) async fn upload_next(
        self: &Arc<Self>,
        partition: &Arc<LocalPartition>,
        tiered: &Arc<TieredPartition>,
    ) -> Result<bool, TierError> {
        let (mut step, epoch) = (self.begin_uploads(partition, tiered)?, partition.leader_epoch());
        let mut searched = Ok(false);
        loop {
            step = match step {
                Step::Search => {
                    searched = self.fill_gap(partition, tiered).await;
                    if matches!(searched, Ok(true)) {
                        return searched;
                    }
                    tiered.uploads().on_searched(searched.is_err(), self.time())
                }
                Step::Probe(gap) => {
                    let others = self.unless_ended(self.probe_replicas(partition, &gap)).await?;
                    tiered.uploads().on_probed(&others)
                }
                Step::HandOver if partition.leader_epoch() == epoch => {
                    partition.hand_over();
                    return searched;
                }
                Step::HandOver | Step::Hold => return searched,
                Step::Copy => return self.copy_next(partition, tiered).await,
            };
        }
    }

    /// A log that is not tiered keeps its start while orphans are kept. If the store has none of
    /// its records, that start came from an outdated checkpoint, and the log starts on the disk.
    pub(super) async fn check_kept_start(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<bool, TierError> {
        let (log, epoch) = (partition.log(), partition.leader_epoch());
        if !partition.is_leader() || self.begin_uploads(partition, tiered)? != Step::Search {
            return Ok(false);
        }
        if self.fill_gap(partition, tiered).await? {
            return Ok(true);
        }
        tiered.uploads().on_searched(false, self.time());
        let start = log.log_start_offset();
        if self.topic.with(partition, |segments| segments.ending_after(start).next().is_none())? {
            let advanced = partition.expire_below(log.local_start_offset(), epoch).await;
            advanced.map_err(|_| TierError::Interrupted)?;
        }
        Ok(false)
    }

    /// Lets a replica without any record lead, after the remote records if there are any.
    pub(super) async fn resume(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
        (epoch, is_replacement): (LeaderEpoch, bool),
    ) -> Result<bool, TierError> {
        let name = name_of(partition);
        let resumed = async {
            let tier = self.find_history(partition, epoch, is_replacement).await?;
            let led = partition.lead_after_tier(epoch, tier.as_ref()).await;
            led.map(|()| tier).map_err(|error| match partition.awaited_tier() {
                Some((awaited, _)) if awaited == epoch => {
                    TierError::Failed(Cause::LocalLog, error.to_string())
                }
                _ => TierError::Interrupted,
            })
        };
        let resumed = resumed.await;
        self.note_outcome(&name, Operation::Resume, resumed.as_ref().map(|_| 0));
        if let Some(TierState { offsets, producers, .. }) = resumed? {
            let open = producers.producers().filter_map(|(_, it)| it.transaction_first_offset());
            let resumed =
                Resumed { end: offsets.end, aborted: open.collect(), at_ms: self.now_ms() };
            let report = resumed.describe(&name);
            // The command that restores a topic reports the same.
            if self.restore_of(&name).is_some_and(|restore| restore.leader_epoch == epoch.0) {
                info!("{report}");
            } else {
                warn!("{report}");
                tiered.status().resumed = Some(resumed);
            }
        }
        Ok(true)
    }

    /// A new replica takes its role before the metadata with its topic are published. Until then,
    /// neither its restore nor the metadata topic can be looked up.
    pub(super) fn has_published(&self, partition: &LocalPartition) -> bool {
        self.parts.metadata.current().image.topics().by_id(partition.id().topic_id).is_some()
    }

    /// The restore that has created the topic.
    pub(super) fn restore_of(&self, name: &PartitionName) -> Option<TopicRestore> {
        let (published, topic) =
            (self.parts.metadata.current(), ConfigResource::topic(name.topic.as_str()));
        let restore = TopicRestore::parse(published.image.configs().value(&topic, TOPIC_RESTORE)?);
        restore.filter(|restore| restore.topic_id == name.topic_id)
    }

    /// A copy of the records of a partition. A cluster without the metadata topic has none.
    pub(super) fn records_of(
        &self,
        partition: &LocalPartition,
    ) -> Result<RemotePartition, Unavailable> {
        match self.parts.metadata.current().image.topics().by_name(REMOTE_LOG_METADATA) {
            Some(_) => self.topic.with(partition, RemotePartition::clone),
            None => Ok(RemotePartition::new(name_of(partition))),
        }
    }

    fn begin_uploads(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<Step, TierError> {
        Ok(self.with_segments(partition, |segments, lineage| {
            // In this order, retention between the two reads cannot look like a gap.
            let end = partition.log().local_start_offset();
            tiered.uploads().begin(
                segments,
                lineage,
                partition.log().log_start_offset()..end,
                self.time(),
            )
        })?)
    }

    /// Records the segments of the manifests that fill a gap. Returns whether there were any.
    async fn fill_gap(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<bool, TierError> {
        let (name, log) = (name_of(partition), partition.log());
        let filled = async {
            let recorded = self.topic.with(partition, RemotePartition::clone)?;
            let manifests = self.unrecorded_manifests(&recorded).await?;
            let filling = self.with_segments(partition, |segments, lineage| {
                let not_local = log.log_start_offset()..log.local_start_offset();
                Candidates::new(segments.clone(), manifests).filling(lineage, not_local)
            })?;
            self.adopt(&name, &filling).await.map(|()| !filling.is_empty())
        };
        let filled = filled.await;
        self.note_outcome(&name, Operation::Rebuild, filled.as_ref().map(|_| 0));
        if let (Ok(false), Some(offset)) = (&filled, tiered.uploads().gap()) {
            warn!("{name}: the records from offset {offset} on are neither local nor remote");
        }
        filled
    }

    /// The state after the remote records, whose records it adds to the metadata topic first.
    async fn find_history(
        &self,
        partition: &LocalPartition,
        epoch: LeaderEpoch,
        is_replacement: bool,
    ) -> Result<Option<TierState>, TierError> {
        let (name, log) = (name_of(partition), partition.log());
        if log.config().tier.is_none() {
            return Ok(None);
        }
        if !self.has_published(partition) {
            return Err(TierError::Interrupted);
        }
        let (recorded, restore) = (self.records_of(partition)?, self.restore_of(&name));
        let has_records = has_history(partition, &recorded);
        if !has_records && !is_replacement && restore.is_none() {
            return Ok(None);
        }
        // The manifests after the recorded segments may be those of a copy of this cluster.
        let (manifests, notes) =
            match has_records && restore.is_none() && self.is_contested().await? {
                true => (Vec::new(), Vec::new()),
                false => (self.unrecorded_manifests(&recorded).await?, self.notes(&name).await?),
            };
        let unusable = |reason: String| TierError::Failed(Cause::History, reason);
        let candidates = Candidates::new(recorded, manifests);
        let found = match self.bucket.history(&name, &candidates, log.log_start_offset()).await {
            Err(TierError::Damaged(reason)) => return Err(unusable(reason)),
            found => found?.filter(|(history, _)| history.offsets.end > log.log_end_offset()),
        };
        let Some((mut history, DownloadedIndex { epochs, producers, .. })) = found else {
            let folder = restore.map(|it| self.layout().with_prefix(&it.prefix).folder(&name));
            return match folder.as_deref().and_then(|folder| folder.rsplit_once('/')) {
                Some((topic, _)) if self.bucket.children(topic).await?.is_empty() => {
                    Err(unusable(format!("the store has no object below {topic}")))
                }
                _ => Ok(None),
            };
        };
        if let Some((latest, _)) = epochs.latest().filter(|(latest, _)| *latest >= epoch) {
            return Err(unusable(format!(
                "{name} is in leader epoch {epoch}, but the store has epoch {latest}"
            )));
        }
        self.adopt(&name, &history.unrecorded).await?;
        history.skip_deleted(&notes);
        // A log without records writes no abort markers, so it must have no open transactions.
        let producers = Some(producers).filter(|_| !history.offsets.is_empty()).unwrap_or_default();
        Ok(Some(TierState { offsets: history.offsets, epochs, producers }))
    }

    /// The restore notes of a partition in all prefixes that may have its segments.
    async fn notes(&self, name: &PartitionName) -> Result<Vec<RestoreNote>, TierError> {
        let mut notes = Vec::new();
        for layout in self.searched_layouts(self.restore_of(name).as_ref()) {
            notes.extend(self.bucket.notes(&layout, name).await?);
        }
        Ok(notes)
    }

    /// The prefix from which the topic was restored, and this cluster's own prefix. The list is
    /// empty for the layout of `LocalTieredStorage`, which has no manifests.
    fn searched_layouts(&self, restore: Option<&TopicRestore>) -> Vec<Layout> {
        let own = self.layout();
        let source = restore.map(|restore| own.with_prefix(&restore.prefix));
        let layouts = source.filter(|source| source != own).into_iter().chain([own.clone()]);
        layouts.filter(|layout| *layout != Layout::LocalTieredStorage).collect()
    }

    async fn is_contested(&self) -> Result<bool, TierError> {
        if lock(&self.owner.ownership).standing() == Standing::Unknown {
            self.renew_marker().await?;
        }
        Ok(lock(&self.owner.ownership).is_contested())
    }

    /// The complete segments without the record of a finished copy: those in this cluster's prefix,
    /// and those in the prefix from which the topic was restored.
    async fn unrecorded_manifests(
        &self,
        recorded: &RemotePartition,
    ) -> Result<Vec<RemoteSegment>, TierError> {
        let (name, own) = (&recorded.name, self.layout());
        let _permit =
            self.unless_ended(self.deleters.enter(self.settings().deletion_count_max)).await?;
        let restore = self.restore_of(name);
        let is_unrecorded =
            |id| recorded.get(id).is_none_or(|it| it.state == SegmentState::CopyStarted);
        let mut found = Vec::new();
        for layout in &self.searched_layouts(restore.as_ref()) {
            let listing = self.bucket.list(layout.folder(name)).await?;
            let manifests = self.bucket.manifests((layout, name), &listing, is_unrecorded).await?;
            if let Some((key, reason)) = manifests.unreadable.first() {
                warn!(
                    "{name}: skipping {} manifests, such as {key}: {reason}",
                    manifests.unreadable.len()
                );
            }
            found.extend(manifests.segments.into_iter().map(|segment| {
                let origin =
                    match restore.as_ref().filter(|it| segment.last_epoch().0 < it.leader_epoch) {
                        Some(restore) if restore.is_borrowed => Origin::Borrowed,
                        Some(_) => Origin::Restored,
                        None => Origin::Uploaded,
                    };
                own.adopt(segment, layout, origin)
            }));
        }
        Ok(found)
    }

    async fn adopt(
        &self,
        name: &PartitionName,
        segments: &[Arc<RemoteSegment>],
    ) -> Result<(), TierError> {
        self.publish(name, segments, &[SegmentState::CopyStarted, SegmentState::CopyFinished])
            .await?;
        if !segments.is_empty() {
            info!("{name}: recorded {} remote segments from their manifests", segments.len());
        }
        Ok(())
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
