//! The requests to verify a place of a log at once, queued by log directory.
//!
//! Invariant: readers cannot make a queue grow without bound. A dropped request is made again by
//! the next read that fails.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard};

use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::time::Now;
use replica::UnfinishedReads;
use storage::checkpoint::ScrubPosition;
use storage::directories::{LogDirectory, PartitionLog, TopicIdPartition};
use storage::log::{LogPlace, LogSlice};
use tokio::sync::Notify;

use super::{LocalPartition, position_of};

const QUEUED_COUNT_MAX: usize = 256;
/// Batches that were verified and appended within this time are not suspect.
const FRESH_MS: i64 = 1_000;

/// The queues of all log directories.
pub(crate) struct Suspects(Vec<(Arc<LogDirectory>, Queue)>);

#[derive(Default)]
pub(super) struct Queue {
    suspects: Mutex<VecDeque<(ScrubPosition, LogPlace)>>,
    unfinished: Mutex<UnfinishedReads<ScrubPosition>>,
    /// Notified when the repair task of the directory has new work.
    pub(super) changed: Notify,
}

impl Suspects {
    pub(crate) fn new(directories: &[Arc<LogDirectory>]) -> Self {
        Self(directories.iter().map(|it| (Arc::clone(it), Queue::default())).collect())
    }

    /// See [`LocalPartition::suspect_damage`].
    pub(crate) fn add(&self, log: &PartitionLog, place: LogPlace) {
        if let Some(TopicIdPartition { topic_id, partition }) = log.topic_id_partition() {
            let offset = log.log().segment_bounds(place.offset()).0;
            self.of(&log.directory()).push((ScrubPosition { topic_id, partition, offset }, place));
        }
    }

    pub(super) fn of(&self, directory: &Arc<LogDirectory>) -> &Queue {
        let found = self.0.iter().find(|(owner, _)| Arc::ptr_eq(owner, directory));
        &found.expect("the log directories of a node never change").1
    }
}

impl Queue {
    pub(super) fn pop(&self, now_ms: u64) -> Option<(ScrubPosition, LogPlace)> {
        lock(&self.suspects).pop_front().or_else(|| {
            let (position, Range { start, end }) = self.unfinished().pop(now_ms)?;
            Some((position, LogPlace::Bytes { segment: position.offset, start, end }))
        })
    }

    pub(super) fn unfinished(&self) -> MutexGuard<'_, UnfinishedReads<ScrubPosition>> {
        lock(&self.unfinished)
    }

    fn push(&self, suspect: (ScrubPosition, LogPlace)) {
        let mut suspects = lock(&self.suspects);
        if suspects.len() < QUEUED_COUNT_MAX && !suspects.contains(&suspect) {
            suspects.push_back(suspect);
            self.changed.notify_one();
        }
    }
}

impl LocalPartition {
    /// Requests that the records at `place` are verified, and repaired if they are damaged. Returns
    /// at once, and may be called for every failed read.
    pub fn suspect_damage(&self, place: LogPlace) {
        self.shared.suspects.add(&self.partition_log, place);
    }

    /// Whether the partition has another replica to repair records from.
    pub fn is_repairable(&self) -> bool {
        self.has_others.load(Ordering::Relaxed)
    }

    /// The end of the first local gap whose records another replica may still have.
    pub fn repairable_gap(&self) -> Option<Offset> {
        self.log().first_gap().filter(|_| self.is_repairable())
    }

    /// Notes a read that has returned records, which are suspect if a reader is stuck at them.
    pub(crate) fn note_read(&self, offset: Offset, slice: &LogSlice, is_consumer: bool) {
        let Now { monotonic_ms: now_ms, wall_ms } = self.shared.parts.environment.clock.now();
        let is_fresh = || slice.is_recent && wall_ms < self.log().appended_ms() + FRESH_MS;
        if is_consumer && slice.size > 0 && !is_fresh() {
            let queue = self.shared.suspects.of(&self.log_directory());
            let segment = position_of(self, slice.segment_base_offset);
            let bytes = slice.position..slice.position + slice.size as u64;
            if queue.unfinished().on_read(segment, bytes, now_ms) {
                queue.changed.notify_one();
            }
        }
        let is_stuck = self.lock().stuck_reads.on_read(offset, now_ms);
        if is_stuck {
            self.suspect_damage(LogPlace::Offset(offset));
        }
    }
}
