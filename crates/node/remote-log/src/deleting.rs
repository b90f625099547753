//! Gathers the evidence that `tier::deletion` asks for, and carries out its deletions between the
//! records that announce and confirm them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use context::findings::Finding;
use objects::Listing;
use protocol::sync::lock;
use protocol::{Collect, Uuid};
use tier::deletion::{self, Decision, Deletion, Evidence, Occasion, Survey};
use tier::{Layout, PartitionName, SegmentState};
use tracing::warn;

use super::findings::{label, warning};
use super::{RemoteLog, TierError};

/// A decision may need a renewal, a survey and a second renewal.
const QUESTION_COUNT_MAX: usize = 4;

/// The latest listings before deletions, by topic id and partition.
#[derive(Default)]
pub(super) struct Surveys(Mutex<BTreeMap<(Uuid, i32), Surveyed>>);

type Surveyed = (PartitionName, Arc<Survey>);

/// The objects of a partition's folder.
pub(super) struct Folder {
    pub(super) objects: Listing,
    /// The segments that had records before or after the listing.
    recorded: BTreeSet<Uuid>,
}

impl Folder {
    /// The keys of the objects that no record explains.
    pub(super) fn unexplained(&self) -> impl Iterator<Item = &String> {
        let is_recorded =
            |key| Layout::segment_id(key).is_some_and(|id| self.recorded.contains(&id));
        self.objects.keys().filter(move |key| !is_recorded(key))
    }
}

impl RemoteLog {
    /// Asks the core with the evidence that is at hand.
    pub(super) fn decide(&self, name: &PartitionName, occasion: Occasion<'_>) -> Decision {
        let id = (name.topic_id, name.partition);
        let survey = lock(&self.surveys.0).get(&id).map(|(_, survey)| Arc::clone(survey));
        let ownership = &lock(&self.owner.ownership).clone();
        let (layout, survey, time) = (self.layout(), survey.as_deref(), self.time());
        deletion::decide(name, occasion, Evidence { layout, ownership, survey, time })
    }

    /// Deletes what `decide` returns. It is asked again after each request, because the log or the
    /// topic may change meanwhile. Returns the number of segments.
    pub(super) async fn delete(
        &self,
        name: &PartitionName,
        is_of_orphans: bool,
        decide: impl Fn() -> Result<Decision, TierError>,
    ) -> Result<usize, TierError> {
        if matches!(decide()?, Decision::Keep) {
            return Ok(0);
        }
        let _permit =
            self.unless_ended(self.deleters.enter(self.settings().deletion_count_max)).await?;
        for _ in 0..QUESTION_COUNT_MAX {
            match decide()? {
                Decision::Keep => break,
                Decision::NeedsSurvey => self.survey(name, is_of_orphans).await?,
                Decision::NeedsRenewal => self.renew_marker().await?,
                Decision::Delete(deletion) => return self.carry_out(name, &deletion).await,
            }
        }
        Ok(0)
    }

    pub(super) async fn carry_out(
        &self,
        name: &PartitionName,
        deletion: &Deletion,
    ) -> Result<usize, TierError> {
        let mut unannounced = deletion.segments().to_vec();
        unannounced.retain(|segment| segment.state != SegmentState::DeleteStarted);
        self.publish(name, &unannounced, &[SegmentState::DeleteStarted]).await?;
        self.bucket.delete(deletion).await?;
        self.remove_last_notes(name, deletion).await?;
        self.publish(name, deletion.segments(), &[SegmentState::DeleteFinished]).await?;
        Ok(deletion.segments().len())
    }

    /// Runs `listing`, which must list the partition's folder.
    pub(super) async fn list_folder(
        &self,
        name: &PartitionName,
        listing: impl Future<Output = Result<Listing, TierError>>,
    ) -> Result<Folder, TierError> {
        let mut recorded = self.recorded_ids(name)?;
        let objects = listing.await?;
        recorded.append(&mut self.recorded_ids(name)?);
        Ok(Folder { objects, recorded })
    }

    /// Reports the deletions that an unexplained segment suspends, and forgets old listings.
    pub(super) fn foreign_finding(&self) -> Option<Finding> {
        let (state, ownership) = (self.topic.read(), lock(&self.owner.ownership).clone());
        let mut surveys = lock(&self.surveys.0);
        surveys.retain(|&(topic_id, partition), (_, survey)| {
            // A former leader's record may have been replayed only after the listing.
            let segments = state.metadata.get(topic_id, partition);
            let is_own = |(id, _)| segments.is_some_and(|segments| segments.get(id).is_some());
            !survey.is_forgotten(self.time()) && !survey.foreign(&ownership).is_some_and(is_own)
        });
        let shared =
            || surveys.values().filter_map(|(name, it)| Some((name, it.foreign(&ownership)?.1)));
        let message = format!(
            "Broker {} deletes no remote segment of some partitions, because another cluster may \
             use them: no record explains {}.",
            self.local,
            shared().next()?.1
        );
        let next_step = "If a cluster was started from a copy of another's disks, stop it, or give \
                         it its own copy of the bucket. Deletions resume a week after the last \
                         unexplained upload.";
        let partitions = shared().map(|(name, _)| label(name)).collect();
        Some(Finding { partitions, ..warning(message, next_step) })
    }

    async fn survey(&self, name: &PartitionName, is_of_orphans: bool) -> Result<(), TierError> {
        let listing = self.bucket.list_if_allowed(self.layout().folder(name));
        let Folder { objects, recorded } = self.list_folder(name, listing).await?;
        let objects = objects.iter().map(|(key, listed)| (key.as_str(), listed.age_ms));
        let now = (self.now_ms(), self.parts.environment.clock.wall_ms());
        let survey = Survey::new(objects, &recorded, is_of_orphans, now);
        if let Some((_, key)) = survey.foreign(&lock(&self.owner.ownership)) {
            warn!("{name}: deleting no remote segment, because no record explains {key}");
        }
        lock(&self.surveys.0)
            .insert((name.topic_id, name.partition), (name.clone(), survey.into()));
        Ok(())
    }

    fn recorded_ids(&self, name: &PartitionName) -> Result<BTreeSet<Uuid>, TierError> {
        let state = self.topic.read();
        state.loaded_index(name.topic_id, name.partition).ok_or(TierError::Interrupted)?;
        let partition = state.metadata.get(name.topic_id, name.partition);
        Ok(partition.iter().flat_map(|it| it.segments()).map(|segment| segment.id).collect_set())
    }
}
