//! Finds the objects in a partition's folder that no record explains, and suspends the deletions
//! there while they show that another cluster uses it.
//!
//! Departure from Kafka, where a cluster that is started from a copy of another's disks deletes the
//! other's segments.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use objects::Listing;
use protocol::sync::lock;
use protocol::{Collect, Uuid};
use tier::{Layout, PartitionName, foreign_segment};
use tracing::warn;

use super::gauges::Operation;
use super::status::CHECK;
use super::status::label;
use super::{RemoteLog, TierError};
use context::findings::Finding;

/// The time for which one listing decides about deletions, in
/// `remote.log.manager.task.interval.ms`.
const VALID_INTERVAL_COUNT: u64 = 100;

/// The latest listings before deletions, by topic id and partition.
#[derive(Default)]
pub(super) struct Inspections(Mutex<BTreeMap<(Uuid, i32), Inspection>>);

struct Inspection {
    name: PartitionName,
    listed_ms: u64,
    is_orphan: bool,
    /// The id of another cluster's segment, and one of its keys.
    foreign: Option<(Uuid, String)>,
}

/// The objects of a partition's folder.
pub(super) struct Folder {
    pub(super) objects: Listing,
    /// The segments that had records before or after the listing.
    recorded: BTreeSet<Uuid>,
}

impl Folder {
    /// The keys and ages of the objects that no record explains.
    pub(super) fn unexplained(&self) -> Vec<(&str, u64)> {
        let objects = self.objects.iter().map(|(key, listed)| (key.as_str(), listed.age_ms));
        let is_recorded =
            |key| Layout::segment_id(key).is_some_and(|id| self.recorded.contains(&id));
        objects.filter(|(key, _)| !is_recorded(key)).collect()
    }
}

impl RemoteLog {
    pub(super) async fn list_folder(&self, name: &PartitionName) -> Result<Folder, TierError> {
        let mut recorded = self.recorded_ids(name)?;
        let objects = self.request(self.parts.store.list(self.layout().folder(name))).await?;
        recorded.append(&mut self.recorded_ids(name)?);
        Ok(Folder { objects, recorded })
    }

    /// False while another cluster uploads to the partition's folder. The deletion of its topic,
    /// which makes it an orphan, needs a listing of its own.
    pub(super) async fn may_delete(
        &self,
        name: &PartitionName,
        is_orphan: bool,
    ) -> Result<bool, TierError> {
        let id = (name.topic_id, name.partition);
        if let Some(last) = lock(&self.inspections.0).get(&id)
            && last.is_orphan == is_orphan
            && self.now_ms() - last.listed_ms < self.inspection_ms()
        {
            return Ok(last.foreign.is_none());
        }
        let _permit =
            self.unless_ended(self.deleters.enter(self.settings().deletion_count_max)).await?;
        let folder = self.list_folder(name).await;
        let folder =
            folder.inspect_err(|it| self.note_outcome(name, Operation::Delete, Err(it)))?;
        let foreign = foreign_segment(&folder.unexplained()).map(|(id, key)| (id, key.to_owned()));
        if let Some((_, key)) = &foreign {
            warn!("{name}: deleting no remote segment, because no record explains {key}");
        }
        let may_delete = foreign.is_none();
        let inspection =
            Inspection { name: name.clone(), listed_ms: self.now_ms(), is_orphan, foreign };
        lock(&self.inspections.0).insert(id, inspection);
        Ok(may_delete)
    }

    /// Reports the suspended deletions, and forgets the outdated listings.
    pub(super) fn foreign_finding(&self) -> Option<Finding> {
        let kept_ms = self.inspection_ms().saturating_mul(2);
        let mut inspections = lock(&self.inspections.0);
        inspections.retain(|_, Inspection { name, listed_ms, foreign, .. }| {
            // A former leader's record may have been replayed only after the listing.
            let is_own = |(id, _): &(Uuid, String)| self.topic.state_of(name, *id).is_some();
            self.now_ms() - *listed_ms < kept_ms && !foreign.as_ref().is_some_and(is_own)
        });
        let shared = || inspections.values().filter(|it| it.foreign.is_some());
        let (_, key) = shared().next()?.foreign.as_ref()?;
        let next_step = "If a cluster was started from a copy of another's disks, stop it, or give \
                         it its own copy of the bucket. Deletions resume a week after the last \
                         unexplained upload, or when you remove its objects.";
        Some(Finding {
            check: CHECK,
            is_critical: false,
            message: format!(
                "Broker {} deletes no remote segment of some partitions, because another cluster \
                 may use them: no record explains {key}.",
                self.local
            ),
            next_step: next_step.to_owned(),
            partitions: shared().map(|it| label(&it.name)).collect(),
        })
    }

    fn recorded_ids(&self, name: &PartitionName) -> Result<BTreeSet<Uuid>, TierError> {
        let state = self.topic.read();
        state.loaded_index(name.topic_id, name.partition).ok_or(TierError::Interrupted)?;
        let partition = state.metadata.get(name.topic_id, name.partition);
        Ok(partition.iter().flat_map(|it| it.segments()).map(|segment| segment.id).collect_set())
    }

    fn inspection_ms(&self) -> u64 {
        self.settings().interval_ms.saturating_mul(VALID_INTERVAL_COUNT)
    }
}
