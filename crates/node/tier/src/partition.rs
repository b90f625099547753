//! The remote segments of one partition, and the look-ups in them.
//!
//! Segments of successive leaders may overlap, and some belong to a history that an unclean
//! election has ended. Every look-up therefore takes the [`Lineage`] of the local log.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::ops::Range;
use std::sync::Arc;

use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};

use crate::{Lineage, PartitionName, RemoteSegment, SegmentState};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemotePartition {
    pub name: PartitionName,
    /// The highest end offset of a copied segment whose deletion has started.
    pub(crate) deleted_end: Offset,
    segments: BTreeMap<(Offset, Uuid), Arc<RemoteSegment>>,
    starts: BTreeMap<Uuid, Offset>,
    /// The segments whose copy or deletion has started and not finished.
    unsettled: BTreeSet<Uuid>,
    /// The copied segments, by the logarithm of their number of offsets and then by their starts.
    /// A search for overlaps looks back only as far as the segments of each size can reach.
    by_size: BTreeSet<(u32, Offset, Uuid)>,
    /// The copied segments that have a [`crate::Loss`].
    lossy: BTreeSet<Uuid>,
    /// The bytes of the copied segments.
    size: u64,
    /// Found by this broker since its start; it is not part of the metadata.
    damage: BTreeMap<Uuid, Damage>,
}

/// A missing or corrupt object of a segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// The first piece of the download that has failed, if the indexes have not.
    pub piece: Option<usize>,
    pub reason: String,
}

/// Some offsets of a log, and the remote segment that has them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub segment: Arc<RemoteSegment>,
    pub offsets: Range<Offset>,
}

impl RemotePartition {
    pub const fn new(name: PartitionName) -> Self {
        Self {
            name,
            deleted_end: Offset::ZERO,
            segments: BTreeMap::new(),
            starts: BTreeMap::new(),
            unsettled: BTreeSet::new(),
            by_size: BTreeSet::new(),
            lossy: BTreeSet::new(),
            size: 0,
            damage: BTreeMap::new(),
        }
    }

    /// All segments whose deletion has not finished, by their first offsets.
    pub fn segments(&self) -> impl ExactSizeIterator<Item = &Arc<RemoteSegment>> {
        self.segments.values()
    }

    /// The segments whose copy or deletion has started and not finished.
    pub fn unsettled(&self) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        self.unsettled.iter().filter_map(|id| self.get(*id))
    }

    pub fn get(&self, id: Uuid) -> Option<&Arc<RemoteSegment>> {
        self.segments.get(&(*self.starts.get(&id)?, id))
    }

    /// The bytes of the copied segments, before any compression.
    pub const fn size(&self) -> u64 {
        self.size
    }

    /// Whether any copy has finished, even if its segment has been deleted since.
    pub fn has_uploaded(&self) -> bool {
        !self.by_size.is_empty() || self.deleted_end > Offset::ZERO
    }

    pub fn damaged(&self) -> impl Iterator<Item = (&Arc<RemoteSegment>, &Damage)> {
        self.damage.iter().filter_map(|(id, damage)| Some((self.get(*id)?, damage)))
    }

    /// Marks a copied segment as damaged, or as intact again.
    pub fn set_damage(&mut self, id: Uuid, damage: Option<Damage>) {
        let is_copied = self.get(id).is_some_and(|it| it.state == SegmentState::CopyFinished);
        match damage.filter(|_| is_copied) {
            Some(damage) => self.damage.insert(id, damage),
            None => self.damage.remove(&id),
        };
    }

    /// Adds a segment, or replaces it by its next state.
    pub(crate) fn put(&mut self, segment: RemoteSegment) {
        let (id, Range { start, end }) = (segment.id, segment.offsets.clone());
        let sized = ((end.0 - start.0).ilog2(), start, id);
        self.by_size.remove(&sized);
        self.lossy.remove(&id);
        let old = self.starts.remove(&id).and_then(|start| self.segments.remove(&(start, id)));
        if let Some(old) = old.filter(|old| old.state == SegmentState::CopyFinished) {
            self.size -= old.size;
            if segment.state != old.state {
                self.damage.remove(&id);
                self.deleted_end = self.deleted_end.max(end);
            }
        }
        self.unsettled.remove(&id);
        match segment.state {
            SegmentState::DeleteFinished => return,
            SegmentState::CopyFinished => {
                self.size += segment.size;
                self.by_size.insert(sized);
                self.lossy.extend(segment.losses().first().map(|_| id));
            }
            SegmentState::CopyStarted | SegmentState::DeleteStarted => {
                self.unsettled.insert(id);
            }
        }
        self.starts.insert(id, start);
        self.segments.insert((start, id), Arc::new(segment));
    }

    /// The copied segment with the record at `offset`: an intact one if possible, and then the one
    /// that reaches furthest.
    pub fn find(&self, lineage: &Lineage, offset: Offset) -> Option<Link> {
        let links = self.links_at(lineage, offset);
        links.max_by_key(|link| (self.is_intact(&link.segment), link.offsets.end))
    }

    /// The records from `offset` on, in order. The links leave out what no segment has.
    pub fn chain(&self, lineage: &Lineage, offset: Offset) -> impl Iterator<Item = Link> {
        let next = move |offset: Offset| {
            self.find(lineage, offset).or_else(|| {
                let mut later = self.ending_after(offset);
                later.find_map(|segment| link(segment, lineage, segment.offsets.start.max(offset)))
            })
        };
        successors(next(offset), move |link| next(link.offsets.end))
    }

    /// The first offset from `offset` on that no intact segment has. A segment that leaves the
    /// lineage does not count, because no follower can continue after it.
    pub fn intact_end(&self, lineage: &Lineage, offset: Offset) -> Offset {
        self.found_end(lineage, offset, |_| true).0
    }

    /// As [`Self::intact_end`], but only with the segments that this broker has found in its own
    /// store. Also returns the segment to look for next.
    pub fn found_end(
        &self,
        lineage: &Lineage,
        mut offset: Offset,
        is_found: impl Fn(Uuid) -> bool,
    ) -> (Offset, Option<Arc<RemoteSegment>>) {
        let is_usable =
            |it: &Link| self.is_intact(&it.segment) && it.offsets.end == it.segment.offsets.end;
        loop {
            let usable = self.links_at(lineage, offset).filter(is_usable);
            match usable.max_by_key(|link| (is_found(link.segment.id), link.offsets.end)) {
                Some(link) if is_found(link.segment.id) => offset = link.offsets.end,
                next => return (offset, next.map(|link| link.segment)),
            }
        }
    }

    /// The first of these offsets that no segment has.
    pub fn first_gap(&self, lineage: &Lineage, offsets: Range<Offset>) -> Option<Offset> {
        let next = |offset: &Offset| Some(self.find(lineage, *offset)?.offsets.end);
        successors(Some(offsets.start), next).last().filter(|end| *end < offsets.end)
    }

    /// The epochs that the lineage lacks back to `log_start`, from the latest to the earliest.
    /// The later leader's epochs override a conflicting history.
    pub fn earlier_epochs(
        &self,
        lineage: &Lineage,
        log_start: Offset,
    ) -> Vec<(LeaderEpoch, Offset)> {
        let mut epochs = Vec::new();
        let Some((mut epoch, mut start)) = lineage.earliest() else { return epochs };
        while start > log_start {
            let last = start.plus(-1);
            let candidates = self.covering(last).into_iter();
            let candidates = candidates.filter(|segment| segment.epoch_at(last) <= epoch);
            let Some(segment) = candidates.max_by_key(|segment| segment.epoch_at(last)) else {
                break;
            };
            for &(earlier, from) in segment.epochs.iter().rev() {
                if from < start {
                    (epoch, start) = (earlier, from);
                    epochs.push((epoch, start));
                }
            }
            if start > segment.offsets.start {
                start = segment.offsets.start;
                epochs.push((epoch, start));
            }
        }
        epochs
    }

    /// The copied segments of any history that end after `offset`, by their first offsets.
    pub fn ending_after(&self, offset: Offset) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        let later = self.segments.range((offset.next(), Uuid::ZERO)..).map(|(_, segment)| segment);
        let later = later.filter(|segment| segment.state == SegmentState::CopyFinished);
        self.covering(offset).into_iter().chain(later)
    }

    /// The copied segments of any history that have `offset`, by their first offsets.
    fn covering(&self, offset: Offset) -> Vec<&Arc<RemoteSegment>> {
        let near = self.near(offset);
        let mut covering = Vec::from_iter(near.filter(|segment| segment.offsets.end > offset));
        covering.sort_unstable_by_key(|segment| (segment.offsets.start, segment.id));
        covering
    }

    /// The copied segments that begin close enough before `offset` to have it, given their sizes.
    pub(crate) fn near(&self, offset: Offset) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        let size_from = |size| self.by_size.range((size, Offset::ZERO, Uuid::ZERO)..).next();
        let sizes = successors(size_from(0), move |(size, ..)| size_from(size + 1));
        let near = sizes.flat_map(move |&(size, ..)| {
            let first = Offset(offset.0.saturating_sub(i64::MAX >> (62 - size)));
            self.by_size.range((size, first, Uuid::ZERO)..(size, offset.next(), Uuid::ZERO))
        });
        near.map(|&(_, start, id)| &self.segments[&(start, id)])
    }

    /// The copied segments that were uploaded with corrupt records.
    pub fn lossy(&self) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        self.lossy.iter().filter_map(|id| self.get(*id))
    }

    pub fn is_intact(&self, segment: &RemoteSegment) -> bool {
        !self.damage.contains_key(&segment.id)
    }

    fn links_at(&self, lineage: &Lineage, offset: Offset) -> impl Iterator<Item = Link> {
        self.covering(offset).into_iter().filter_map(move |segment| link(segment, lineage, offset))
    }
}

fn link(segment: &Arc<RemoteSegment>, lineage: &Lineage, offset: Offset) -> Option<Link> {
    let end = lineage.common_end(segment).filter(|end| *end > offset)?;
    Some(Link { segment: Arc::clone(segment), offsets: offset..end })
}
