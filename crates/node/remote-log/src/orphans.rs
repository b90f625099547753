//! Finds the remote segments of topics that were deleted or are no longer tiered.
//!
//! Departure from Kafka, where only the last leader tries, once. Here the leader of the partition
//! of `__remote_log_metadata` does it, and any other broker after a grace period: that leader may
//! be a broker of Kafka.
//!
//! Invariant: a segment is an orphan only by cluster metadata that is newer than its records. A
//! broker that lags would otherwise take a new topic for a deleted one. Restored metadata is older,
//! so the restore sets `klamm.remote.storage.keep.orphans`.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use metadata::image::MetadataImage;
use protocol::ErrorCode;
use tier::deletion::{Occasion, TopicState, is_in_charge};
use tier::{PartitionName, RemoteSegment};
use tokio::time::timeout;
use tracing::info;

use super::findings::warning;
use super::gauges::Operation;
use super::metadata_topic::RESPONSE_TIMEOUT;
use super::upkeep::FirstSeen;
use super::{Cause, RemoteLog, TierError};
use context::effective_config::TopicConfigs;
use context::findings::Finding;

type Orphans = Vec<(PartitionName, Vec<Arc<RemoteSegment>>)>;

impl RemoteLog {
    pub(super) async fn delete_orphans(self: Arc<Self>) {
        let (mut seen, mut _raised) = (FirstSeen::default(), None);
        while self.sleep(Duration::from_millis(self.settings().interval_ms)).await.is_ok() {
            let orphans = self.due_orphans(&mut seen);
            let finding = kept_finding(&orphans).filter(|_| self.settings().keeps_orphans);
            _raised = finding.map(|it| self.parts.environment.findings.raise(it));
            let deleted = self.delete_confirmed(orphans).await;
            self.note_broker_outcome(Operation::Delete, &deleted);
        }
    }

    fn due_orphans(&self, seen: &mut FirstSeen) -> Orphans {
        let (published, time) = (self.parts.metadata.current(), self.time());
        let topics = published.image.topics();
        self.topic.change(|state| state.metadata.forget_deleted(|id| topics.by_id(id).is_some()));
        let state = self.topic.read();
        let mut last = None;
        let orphaned = Vec::from_iter(state.metadata.partitions().filter(|it| {
            // The partitions of a topic are adjacent.
            last.take_if(|(topic_id, _)| *topic_id != it.name.topic_id);
            it.segments().len() > 0
                && last
                    .get_or_insert_with(|| {
                        (
                            it.name.topic_id,
                            self.topic_state(&it.name, &published.image) != TopicState::Tiered,
                        )
                    })
                    .1
        }));
        seen.update(orphaned.iter().map(|it| it.name.topic_id), time.now_ms);
        let due = orphaned.into_iter().filter_map(|partition| {
            let name = &partition.name;
            let index = state.loaded_index(name.topic_id, name.partition)?;
            let leader = topics.partition(state.metadata.topic_id, index as i32)?.leader;
            let (leads, seen_ms) = (leader == self.local.0, seen.since_ms(name.topic_id));
            let is_due =
                |segment: &&Arc<RemoteSegment>| is_in_charge(segment, leads, seen_ms, time);
            let segments = Vec::from_iter(partition.segments().filter(is_due).cloned());
            (!segments.is_empty()).then(|| (name.clone(), segments))
        });
        due.collect()
    }

    async fn delete_confirmed(&self, orphans: Orphans) -> Result<(), TierError> {
        if orphans.is_empty() {
            return Ok(());
        }
        let caught_up =
            self.unless_ended(timeout(RESPONSE_TIMEOUT, self.catch_up_with_controller())).await?;
        let caught_up = caught_up.unwrap_or(Err(ErrorCode::REQUEST_TIMED_OUT));
        caught_up.map_err(|error| {
            TierError::Failed(Cause::Cluster, format!("describe the quorum: {error}"))
        })?;
        let deletions = stream::iter(orphans).map(|(name, it)| self.delete_partition(name, it));
        deletions.buffer_unordered(self.settings().deletion_count_max).try_collect().await
    }

    async fn delete_partition(
        &self,
        name: PartitionName,
        mut segments: Vec<Arc<RemoteSegment>>,
    ) -> Result<(), TierError> {
        segments.retain(|segment| self.topic.state_of(&name, segment.id).is_some());
        let mut deleted_count = 0;
        while deleted_count < segments.len() {
            let decide = || {
                let topic = self.topic_state(&name, &self.parts.metadata.current().image);
                let (segments, keeps_orphans) =
                    (&segments[deleted_count..], self.settings().keeps_orphans);
                Ok(self.decide(&name, Occasion::Orphans { segments, topic, keeps_orphans }))
            };
            match self.delete(&name, true, decide).await? {
                0 => break,
                count => deleted_count += count,
            }
        }
        if deleted_count > 0 {
            info!("deleted {deleted_count} remote segments of the former {name}");
        }
        Ok(())
    }

    /// Waits until this broker has applied all metadata that is committed now.
    async fn catch_up_with_controller(&self) -> Result<(), ErrorCode> {
        let end_offset = self.parts.controller.high_watermark().await?;
        self.parts.metadata.wait_until_applied(end_offset).await;
        Ok(())
    }

    fn topic_state(&self, name: &PartitionName, image: &MetadataImage) -> TopicState {
        let Some(topic) = image.topics().by_id(name.topic_id) else { return TopicState::Missing };
        let is_named = *topic.name == *name.topic.as_str();
        match is_named && self.parts.config.of_topic(&name.topic, image).log.tier.is_none() {
            true => TopicState::NotTiered,
            false => TopicState::Tiered,
        }
    }
}

fn kept_finding(orphans: &Orphans) -> Option<Finding> {
    let (name, _) = orphans.first()?;
    let message = format!(
        "The store keeps segments of partitions that the cluster lacks or does not tier, such as \
         {name}."
    );
    let next_step = "Bring back the topics that you need with `klamm tier restore`, or enable \
                     their tiering again together with their retention. Then `klamm configs \
                     --alter --broker-defaults --delete-config klamm.remote.storage.keep.orphans` \
                     deletes the other segments.";
    Some(warning(message, next_step))
}
