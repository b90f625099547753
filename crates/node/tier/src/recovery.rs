//! Recovers from the manifests in the store, each of which has the whole record of its segment.
//!
//! Invariant: a segment is adopted only if the log's leader epochs show that it has the log's own
//! records. The folder may also hold histories that an unclean election has ended.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};

use crate::notes::RestoreNote;
use crate::{Lineage, Link, RemotePartition, RemoteSegment, SegmentState};

/// The segments of a partition that have records, and those that have only manifests.
#[derive(Debug)]
pub struct Candidates {
    recorded: RemotePartition,
    all: RemotePartition,
}

/// The remote records from which a log without any local record continues.
#[derive(Debug)]
pub struct History {
    pub offsets: Range<Offset>,
    /// In ascending order. They leave out the offsets that no segment has.
    pub links: Vec<Link>,
    /// The segments of the history that lack the record of a finished copy. Segments with only
    /// deleted records are among them, so that the leader can delete their objects.
    pub unrecorded: Vec<Arc<RemoteSegment>>,
    /// The segment with which the history ends, even if its records are deleted.
    pub last: Arc<RemoteSegment>,
}

impl Candidates {
    pub fn new(recorded: RemotePartition, manifests: Vec<RemoteSegment>) -> Self {
        let mut all = recorded.clone();
        for segment in manifests {
            if recorded.get(segment.id).is_none_or(|it| it.state == SegmentState::CopyStarted) {
                all.put(segment);
            }
        }
        Self { recorded, all }
    }

    /// The segments that fill the gaps among some `offsets` of a log, from the oldest on.
    pub fn filling(&self, lineage: &Lineage, offsets: Range<Offset>) -> Vec<Arc<RemoteSegment>> {
        let lineage = &lineage.extended(self.all.earlier_epochs(lineage, offsets.start));
        let links = self.all.chain(lineage, offsets.start);
        let links = links.take_while(|link| link.offsets.start < offsets.end);
        let has_gap = |link: &Link| {
            let needed = link.offsets.start..link.offsets.end.min(offsets.end);
            self.recorded.first_gap(lineage, needed).is_some()
        };
        links
            .filter(|link| self.is_unrecorded(link) && has_gap(link))
            .map(|it| it.segment)
            .collect()
    }

    /// The segments with which the history may end, the most complete first. A later leader epoch
    /// wins over a higher offset, as it does between replicas.
    pub fn ends(&self) -> Vec<Arc<RemoteSegment>> {
        let mut ends = Vec::from_iter(self.all.ending_after(Offset::ZERO).cloned());
        ends.sort_unstable_by_key(|it| Reverse((it.last_epoch(), it.offsets.end, it.id)));
        ends
    }

    /// The history that ends with `last`. `epochs` are those in its indexes, which begin where the
    /// log did at its upload. The history does not begin before `log_start`.
    pub fn history(
        &self,
        last: &Arc<RemoteSegment>,
        epochs: impl Iterator<Item = (LeaderEpoch, Offset)>,
        log_start: Offset,
    ) -> History {
        let earlier = Vec::from_iter(epochs.take_while(|(_, start)| *start < last.offsets.end));
        let first = earlier.first().map_or(last.offsets.start, |(_, start)| *start);
        let epochs = if earlier.is_empty() { last.epochs.clone() } else { earlier };
        let lineage = Lineage::new(epochs.into_iter(), last.offsets.clone());
        // A topic that was deleted and restored has no segment from its former life.
        let has_lived = self.recorded.ending_after(Offset::ZERO).next();
        let deleted_end = has_lived.map(|it| self.recorded.deleted_end.min(it.offsets.start));
        let start = first.max(log_start).max(deleted_end.unwrap_or(Offset::ZERO));
        let links = Vec::from_iter(self.all.chain(&lineage, start));
        let unrecorded = links.iter().filter(|link| self.is_unrecorded(link));
        History {
            offsets: links.first().map_or(last.offsets.end, |it| it.offsets.start)
                ..last.offsets.end,
            unrecorded: unrecorded.map(|link| Arc::clone(&link.segment)).collect(),
            links,
            last: Arc::clone(last),
        }
    }

    /// A segment that continues past the history, and was uploaded after its end. An unclean
    /// election ends the older branch, so only a second cluster with the same topic writes one.
    pub fn rival(&self, history: &History) -> Option<&Arc<RemoteSegment>> {
        let (uploaded_ms, epoch) = (history.last.event_ms, history.last.last_epoch());
        let later = self.all.ending_after(history.offsets.end);
        let rivals = later.filter(|it| it.event_ms > uploaded_ms && it.last_epoch() < epoch);
        rivals.max_by_key(|it| it.offsets.end)
    }

    fn is_unrecorded(&self, link: &Link) -> bool {
        self.recorded.get(link.segment.id).is_none_or(|it| it.state == SegmentState::CopyStarted)
    }
}

impl History {
    /// Moves the start past the records that the notes call deleted.
    pub fn skip_deleted(&mut self, notes: &[RestoreNote]) {
        let starts = notes.iter().map(|note| note.start_in(&self.links));
        let start = starts.fold(self.offsets.start, Offset::max);
        self.links.retain(|link| link.offsets.end > start);
        if let Some(first) = self.links.first_mut() {
            first.offsets.start = first.offsets.start.max(start);
        }
        self.offsets.start = self.links.first().map_or(self.offsets.end, |it| it.offsets.start);
    }

    /// The offsets that no segment has.
    pub fn gaps(&self) -> impl Iterator<Item = Range<Offset>> {
        let between =
            self.links.array_windows().map(|[it, next]| it.offsets.end..next.offsets.start);
        between.filter(|gap| !gap.is_empty())
    }
}
