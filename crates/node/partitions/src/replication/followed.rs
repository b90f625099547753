//! The partitions that a fetcher copies, and how far it is. Its metrics look at them too.

use crate::LocalPartition;
use protocol::ids::Offset;
use protocol::sync::lock;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use storage::directories::{LogDirectory, TopicIdPartition};

/// A partition that is copied from its leader.
#[derive(Debug)]
pub(super) struct Followed {
    pub(super) partition: Arc<LocalPartition>,
    /// That of the leader, as it was last told; below zero before that.
    high_watermark: AtomicI64,
    /// Failures in a row, of whatever kind.
    failure_count: AtomicU32,
    /// Whether the last records could not be appended.
    is_failed: AtomicBool,
}

/// The partitions of a fetcher, and what it has done.
#[derive(Debug, Default)]
pub(super) struct FetcherProgress {
    partitions: Mutex<BTreeMap<TopicIdPartition, Arc<Followed>>>,
    request_count: AtomicU64,
    /// Bytes of records.
    byte_count: AtomicU64,
    works: Mutex<Works>,
}

/// The changes of logs that are in progress.
#[derive(Debug, Default)]
struct Works {
    next_number: u64,
    directories: BTreeMap<u64, Arc<LogDirectory>>,
}

/// The change of a log, which takes as long as its disk does. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct Work {
    progress: Arc<FetcherProgress>,
    number: u64,
}

impl Drop for Work {
    fn drop(&mut self) {
        lock(&self.progress.works).directories.remove(&self.number);
    }
}

impl Followed {
    const UNKNOWN: i64 = -1;

    pub(super) const fn new(partition: Arc<LocalPartition>) -> Self {
        Self {
            partition,
            high_watermark: AtomicI64::new(Self::UNKNOWN),
            failure_count: AtomicU32::new(0),
            is_failed: AtomicBool::new(false),
        }
    }

    /// Takes an answer of the leader that has brought the partition on.
    pub(super) fn note_success(&self, high_watermark: Offset) {
        self.high_watermark.store(high_watermark.0, Ordering::Relaxed);
        self.failure_count.store(0, Ordering::Relaxed);
        self.is_failed.store(false, Ordering::Relaxed);
    }

    /// Notes that the last records could not be appended.
    pub(super) fn note_refused_records(&self) {
        self.is_failed.store(true, Ordering::Relaxed);
    }

    /// Counts a failure, and returns how many there were in a row.
    pub(super) fn count_failure(&self) -> u32 {
        self.failure_count.fetch_add(1, Ordering::Relaxed).saturating_add(1)
    }

    /// The number of committed records that are missing here; none before the leader has told.
    pub(super) fn lag(&self) -> Option<u64> {
        let high_watermark = self.high_watermark.load(Ordering::Relaxed);
        let end = self.partition.log().log_end_offset().0;
        let is_known = high_watermark != Self::UNKNOWN;
        is_known.then(|| u64::try_from(high_watermark.saturating_sub(end)).unwrap_or(0))
    }

    pub(super) fn is_failed(&self) -> bool {
        self.is_failed.load(Ordering::Relaxed)
    }
}

impl FetcherProgress {
    /// Adds a partition, or resets its failures. The leader's high watermark stays known: a fetch
    /// session does not repeat it.
    pub(super) fn insert(&self, partition: Arc<LocalPartition>) {
        let followed = Arc::new(Followed::new(Arc::clone(&partition)));
        let before = lock(&self.partitions).insert(partition.id(), Arc::clone(&followed));
        if let Some(before) = before.filter(|before| Arc::ptr_eq(&before.partition, &partition)) {
            followed.note_success(Offset(before.high_watermark.load(Ordering::Relaxed)));
        }
    }

    pub(super) fn remove(&self, id: TopicIdPartition) {
        lock(&self.partitions).remove(&id);
    }

    pub(super) fn is_empty(&self) -> bool {
        lock(&self.partitions).is_empty()
    }

    pub(super) fn find(&self, id: TopicIdPartition) -> Option<Arc<Followed>> {
        lock(&self.partitions).get(&id).cloned()
    }

    /// All partitions, in the order of their ids.
    pub(super) fn partitions(&self) -> Vec<Arc<Followed>> {
        lock(&self.partitions).values().cloned().collect()
    }

    pub(super) fn count_request(&self) {
        self.request_count.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_bytes(&self, bytes: usize) {
        self.byte_count.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// The numbers of requests and of bytes.
    pub(super) fn counts(&self) -> (u64, u64) {
        let bytes = self.byte_count.load(Ordering::Relaxed);
        (self.request_count.load(Ordering::Relaxed), bytes)
    }

    /// Notes that a log in this directory is being changed.
    pub(super) fn begin_work(self: &Arc<Self>, directory: Arc<LogDirectory>) -> Work {
        let mut works = lock(&self.works);
        let number = works.next_number;
        works.next_number += 1;
        works.directories.insert(number, directory);
        Work { progress: Arc::clone(self), number }
    }

    /// The numbers of the changes in progress, with the directories of their logs.
    pub(super) fn at_work(&self) -> BTreeMap<u64, Arc<LogDirectory>> {
        lock(&self.works).directories.clone()
    }
}
