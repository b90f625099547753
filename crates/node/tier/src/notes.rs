//! The restore notes, which tell a restore what no manifest does: how many partitions the topic
//! has, and which uploaded records have been deleted since.
//!
//! A note is an empty object, `PREFIXklamm-restore-1/TOPICID/PARTITION/COUNT_START_EPOCH`, where 1
//! is the version of the format. A note is never overwritten, so it also works in a write-once
//! store, and one listing reads all notes. A partition has a note for as long as it has segments.
//! Kafka and earlier releases do not look into this folder.
//!
//! Invariant: a note hides only the records that were deleted when it was written. A restore or an
//! unclean election may reuse their offsets, but only in a later leader epoch.

use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};

use crate::{Layout, Link, PartitionName, RemotePartition, RemoteSegment, SegmentState};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RestoreNote {
    pub partition_count: i32,
    /// The records below this offset are deleted, unless their leader epoch exceeds `epoch`.
    pub start: Offset,
    pub epoch: LeaderEpoch,
}

impl RestoreNote {
    /// Returns the note that a partition needs, or `None` if the partition has no copied segment.
    /// The note has a start only while some segment has deleted records, so retention, which
    /// deletes whole segments, normally changes no note.
    pub fn of(segments: &RemotePartition, log_start: Offset, partition_count: i32) -> Option<Self> {
        let copied = || segments.segments().filter(|it| it.state != SegmentState::CopyStarted);
        copied().next()?;
        let last_deleted = |it: &RemoteSegment| it.offsets.end.min(log_start).plus(-1);
        let with_deleted = copied().take_while(|it| it.offsets.start < log_start);
        Some(match with_deleted.map(|it| it.epoch_at(last_deleted(it))).max() {
            Some(epoch) => Self { partition_count, start: log_start, epoch },
            None => Self { partition_count, start: Offset::ZERO, epoch: LeaderEpoch(0) },
        })
    }

    /// Returns the partition and the note that a key names.
    pub fn parse(key: &str) -> Option<(i32, Self)> {
        let mut path = key.rsplit('/');
        let [count, start, epoch] = Vec::from_iter(path.next()?.split('_'))[..] else {
            return None;
        };
        let note = Self {
            partition_count: count.parse().ok()?,
            start: Offset(start.parse().ok()?),
            epoch: LeaderEpoch(epoch.parse().ok()?),
        };
        Some((path.next()?.parse().ok()?, note))
    }

    /// Whether this note says all that `other` says.
    pub fn covers(self, other: Self) -> bool {
        self.partition_count >= other.partition_count
            && self.start >= other.start
            && self.epoch >= other.epoch
    }

    /// Returns the offset below which this note hides the records of a history.
    pub(crate) fn start_in(self, links: &[Link]) -> Offset {
        let later = links.iter().find_map(|Link { segment, offsets }| {
            let (_, start) = segment.epochs.iter().find(|(epoch, _)| *epoch > self.epoch)?;
            Some(offsets.start.max(*start)).filter(|start| *start < offsets.end)
        });
        later.map_or(self.start, |later| later.min(self.start))
    }
}

impl Layout {
    /// The folder with the notes of all partitions of a topic.
    pub fn topic_notes_folder(&self, topic_id: Uuid) -> String {
        format!("{}klamm-restore-1/{topic_id}", self.prefix())
    }

    pub fn notes_folder(&self, name: &PartitionName) -> String {
        format!("{}/{}", self.topic_notes_folder(name.topic_id), name.partition)
    }

    pub fn note_key(&self, name: &PartitionName, note: RestoreNote) -> String {
        let RestoreNote { partition_count, start, epoch } = note;
        format!("{}/{partition_count}_{}_{}", self.notes_folder(name), start.0, epoch.0)
    }
}
