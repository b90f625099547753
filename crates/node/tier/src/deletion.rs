//! The only source of deletions. [`decide`] returns a [`Deletion`], which no other module can
//! create, and the shell deletes only the keys of one.
//!
//! Invariant: an object is deleted only if this cluster owns it, it lies below this cluster's
//! prefix, and it is no longer needed: retention or a user has asked for that, or it is an
//! abandoned or replaced copy, or an obsolete restore note.
//!
//! Departure from Kafka, where a cluster that is started from a copy of another's disks deletes the
//! other's segments.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::{Collect, Uuid, mutant};

use crate::notes::RestoreNote;
use crate::ownership::{Ownership, Standing, Time};
use crate::{
    Layout, LocalLog, Origin, PartitionName, RemotePartition, RemoteSegment, SegmentState,
};

/// The time after its last upload for which another cluster counts as running. It is the default
/// of `segment.ms`.
pub const FOREIGN_AGE_MS_MAX: u64 = 7 * 24 * 3_600_000;
/// The segments that are deleted together, with one batch of records for each step.
const DELETED_COUNT_MAX: usize = 100;

// These times are in units of `remote.log.manager.task.interval.ms`.
/// The time for which one listing decides about deletions.
const SURVEY_INTERVALS: u64 = 100;
/// The time for which an unfinished copy is left alone. A former leader may still upload, and a
/// request that has timed out may still arrive.
const GRACE_INTERVALS: u64 = 10;

/// The reason to ask whether some segments are still needed.
#[derive(Debug, Clone, Copy)]
pub enum Occasion<'a> {
    /// This broker leads the partition.
    Upkeep {
        segments: &'a RemotePartition,
        log: &'a LocalLog,
        /// The unfinished copies that are [overdue](is_overdue), each with whether this broker has
        /// found its objects incomplete.
        overdue: &'a [(Uuid, bool)],
    },
    /// These segments had records before the cluster metadata in which `topic` was looked up. A
    /// broker that lags would otherwise take a new topic for a deleted one.
    Orphans { segments: &'a [Arc<RemoteSegment>], topic: TopicState, keeps_orphans: bool },
    /// This broker's upload has failed, and the records have the segment in this state.
    FailedUpload { segment: &'a Arc<RemoteSegment>, state: Option<SegmentState> },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TopicState {
    Tiered,
    NotTiered,
    Missing,
}

/// A broker's knowledge of the store.
#[derive(Debug, Clone, Copy)]
pub struct Evidence<'a> {
    pub layout: &'a Layout,
    pub ownership: &'a Ownership,
    pub survey: Option<&'a Survey>,
    pub time: Time,
}

/// The result of a listing of a partition's folder. It reveals a cluster that does not renew the
/// owner marker, such as one of Kafka's, by the segments that no record explains.
#[derive(Debug, Clone)]
pub struct Survey {
    listed_ms: u64,
    /// The deletion of a topic needs a listing of its own.
    is_of_orphans: bool,
    /// The segments that have an object.
    present: BTreeSet<Uuid>,
    /// The newest unexplained segment: its id, one of its keys, and the wall time of its upload.
    foreign: Option<(Uuid, String, i64)>,
}

#[derive(Debug)]
pub enum Decision {
    Keep,
    /// List the folder, and ask again.
    NeedsSurvey,
    /// Renew the owner marker, and ask again.
    NeedsRenewal,
    Delete(Deletion),
}

#[derive(Debug)]
pub struct Deletion {
    segments: Vec<Arc<RemoteSegment>>,
    keys: Vec<String>,
}

pub fn decide(name: &PartitionName, occasion: Occasion<'_>, evidence: Evidence<'_>) -> Decision {
    let Evidence { layout, ownership, time, .. } = evidence;
    let survey = evidence.survey.filter(|survey| survey.is_valid_for(occasion, time));
    let segments = unneeded(occasion, survey);
    if segments.is_empty() {
        return Decision::Keep;
    }
    // The id of an upload is new, so no other cluster can have uploaded these objects.
    let is_own_upload = matches!(occasion, Occasion::FailedUpload { .. });
    let objection = match ownership.standing() {
        _ if is_own_upload => ownership.is_contested().then_some(Decision::Keep),
        Standing::Unknown => Some(Decision::NeedsRenewal),
        _ if !ownership.is_established(time) => Some(Decision::Keep),
        _ => match survey {
            None => Some(Decision::NeedsSurvey),
            Some(survey) if survey.foreign(ownership).is_some() => Some(Decision::Keep),
            Some(_) => (!ownership.is_current(time)).then_some(Decision::NeedsRenewal),
        },
    };
    mutant!(deletions_ignore_the_owner: objection = None);
    objection.unwrap_or_else(|| {
        let is_ours = |segment: &&Arc<RemoteSegment>| {
            mutant!(deletions_leave_the_prefix { return true });
            layout.has_at_home(name, segment) && segment.origin() != Origin::Borrowed
        };
        let keys =
            segments.iter().filter(is_ours).flat_map(|it| layout.all_keys(name, it)).collect();
        Decision::Delete(Deletion {
            segments: if is_own_upload { Vec::new() } else { segments },
            keys,
        })
    })
}

/// Whether a copy that this broker has first seen unfinished at `seen_ms` counts as abandoned.
pub const fn is_overdue(seen_ms: u64, time: Time) -> bool {
    time.has_passed(GRACE_INTERVALS, seen_ms)
}

/// Whether this broker attends to a segment of a topic that it has seen orphaned since `seen_ms`.
/// The leader of the segment's records goes first, and all others follow: it may be one of Kafka's.
pub fn is_in_charge(
    segment: &RemoteSegment,
    leads_records: bool,
    seen_ms: u64,
    time: Time,
) -> bool {
    is_overdue(seen_ms, time) || leads_records && segment.state != SegmentState::CopyStarted
}

fn unneeded(occasion: Occasion<'_>, survey: Option<&Survey>) -> Vec<Arc<RemoteSegment>> {
    match occasion {
        Occasion::Upkeep { segments, log, overdue } => {
            let begun = segments.unsettled().filter(|it| it.state == SegmentState::DeleteStarted);
            let abandoned = overdue.iter().filter_map(|&(id, is_incomplete)| {
                let segment =
                    segments.get(id).filter(|it| it.state == SegmentState::CopyStarted)?;
                (is_incomplete || !segments.is_only_copy(log, segment)).then_some(segment)
            });
            // A segment without any object may be intact in the store that other brokers have.
            let replaced = segments.damaged().map(|(segment, _)| segment).filter(|segment| {
                let is_present = survey.is_none_or(|survey| survey.present.contains(&segment.id));
                (is_present || segment.offsets.end <= log.log_start)
                    && segments.is_replaced(&log.lineage, log.log_start, segment)
            });
            let all = begun.chain(abandoned).chain(replaced).chain(segments.expired(log));
            all.take(DELETED_COUNT_MAX).cloned().collect()
        }
        Occasion::Orphans { segments, topic, keeps_orphans } => {
            mutant!(deletions_take_kept_orphans: keeps_orphans = false);
            let is_unneeded = topic != TopicState::Tiered && !keeps_orphans;
            segments.iter().take_while(|_| is_unneeded).take(DELETED_COUNT_MAX).cloned().collect()
        }
        // Another broker may have deleted this copy before its objects arrived. In any other state,
        // the records still account for the objects.
        Occasion::FailedUpload { segment, state: None | Some(SegmentState::DeleteStarted) } => {
            vec![Arc::clone(segment)]
        }
        Occasion::FailedUpload { .. } => Vec::new(),
    }
}

impl Deletion {
    /// The deletion of notes that a newer note covers. It is empty unless the cluster may delete.
    pub fn of_covered_notes(
        layout: &Layout,
        name: &PartitionName,
        notes: &[RestoreNote],
        ownership: &Ownership,
        time: Time,
    ) -> Self {
        Self::of_notes(layout, name, if ownership.is_established(time) { notes } else { &[] })
    }

    fn of_notes(layout: &Layout, name: &PartitionName, notes: &[RestoreNote]) -> Self {
        let keys = notes.iter().map(|note| layout.note_key(name, *note)).collect();
        Self { segments: Vec::new(), keys }
    }

    /// The deletion of a partition's notes, after this deletion has taken its last segments.
    #[must_use]
    pub fn of_last_notes(
        &self,
        layout: &Layout,
        name: &PartitionName,
        notes: &[RestoreNote],
    ) -> Self {
        Self::of_notes(layout, name, if self.segments.is_empty() { &[] } else { notes })
    }

    /// Whether the partition has no other segments than those of this deletion.
    pub fn takes_all(&self, partition: &RemotePartition) -> bool {
        let is_taken = |id| self.segments.iter().any(|segment| segment.id == id);
        !self.segments.is_empty() && partition.segments().all(|segment| is_taken(segment.id))
    }

    /// The segments whose records end. Those of another prefix or cluster keep their objects.
    pub fn segments(&self) -> &[Arc<RemoteSegment>] {
        &self.segments
    }

    pub fn keys(&self) -> &[String] {
        &self.keys
    }
}

impl Survey {
    /// `objects` are the keys and ages of a listing, in the order of the keys. `recorded` are the
    /// segments that had records before or after it.
    pub fn new<'a>(
        objects: impl Iterator<Item = (&'a str, u64)>,
        recorded: &BTreeSet<Uuid>,
        is_of_orphans: bool,
        (now_ms, wall_ms): (u64, i64),
    ) -> Self {
        let named =
            objects.filter_map(|(key, age_ms)| Some((age_ms, Layout::segment_id(key)?, key)));
        let named = Vec::from_iter(named);
        // A single object does not count, because a request that has timed out may leave one.
        let pairs = named.array_windows().filter(|[(_, id, _), (_, next, _)]| id == next);
        let newest = pairs.map(|[first, _]| *first).filter(|it| !recorded.contains(&it.1)).min();
        let foreign = newest.filter(|(age_ms, ..)| *age_ms < FOREIGN_AGE_MS_MAX);
        Self {
            listed_ms: now_ms,
            is_of_orphans,
            present: named.iter().map(|(_, id, _)| *id).collect_set(),
            foreign: foreign.map(|(age_ms, id, key)| (id, key.to_owned(), wall_ms - age_ms as i64)),
        }
    }

    /// The id and a key of a segment that another cluster has uploaded since an operator last named
    /// the owner.
    pub fn foreign(&self, ownership: &Ownership) -> Option<(Uuid, &str)> {
        let (id, key, uploaded_ms) = self.foreign.as_ref()?;
        (Some(*uploaded_ms) > ownership.settled_ms()).then_some((*id, key))
    }

    /// Whether no deletion has needed this listing or a later one for some time.
    pub const fn is_forgotten(&self, time: Time) -> bool {
        time.has_passed(2 * SURVEY_INTERVALS, self.listed_ms)
    }

    fn is_valid_for(&self, occasion: Occasion<'_>, time: Time) -> bool {
        self.is_of_orphans == matches!(occasion, Occasion::Orphans { .. })
            && !time.has_passed(SURVEY_INTERVALS, self.listed_ms)
    }
}
