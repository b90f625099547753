//! A partition as a log directory holds it, and the table in which it is found.
//!
//! Inside, a partition goes by topic id and index (KIP-516); its name is for files and the edge.

use protocol::topic::TopicIdPartition;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use protocol::Uuid;
use protocol::ids::Offset;
use protocol::sync::lock;

use super::LogDirectory;
use crate::log::Log;
use crate::names::TopicPartition;

/// The log of a partition with what its directory says of it.
#[derive(Debug)]
pub struct PartitionLog {
    topic_partition: TopicPartition,
    /// Empty until it is known: `partition.metadata` may be missing or malformed.
    pub(super) topic_id: OnceLock<Uuid>,
    /// Another one after the replica has moved.
    directory: Mutex<Arc<LogDirectory>>,
    log: Log,
    high_watermark: Offset,
    /// Whether its directory has the marker of an incomplete log.
    pub(super) is_incomplete: AtomicBool,
    pub(super) is_in_inventory: AtomicBool,
    pub(super) is_flush_check_scheduled: AtomicBool,
    /// Its unflushed bytes at the last flush check.
    pub(super) counted_unflushed_bytes: AtomicU64,
}

impl PartitionLog {
    pub(super) fn new(
        topic_partition: TopicPartition,
        topic_id: Option<Uuid>,
        directory: Arc<LogDirectory>,
        log: Log,
        high_watermark: Option<Offset>,
        is_incomplete: bool,
    ) -> Self {
        let (start, end) = (log.local_start_offset(), log.log_end_offset());
        Self {
            topic_partition,
            topic_id: topic_id.map(OnceLock::from).unwrap_or_default(),
            directory: Mutex::new(directory),
            log,
            high_watermark: high_watermark.map_or(start, |offset| offset.max(start).min(end)),
            is_incomplete: AtomicBool::new(is_incomplete),
            is_in_inventory: AtomicBool::new(false),
            is_flush_check_scheduled: AtomicBool::new(false),
            counted_unflushed_bytes: AtomicU64::new(0),
        }
    }

    /// Its name.
    pub fn topic_partition(&self) -> &TopicPartition {
        &self.topic_partition
    }

    /// Its identity; none if the directory does not tell the topic's id.
    pub fn topic_id_partition(&self) -> Option<TopicIdPartition> {
        let topic_id = *self.topic_id.get()?;
        let partition = self.topic_partition.partition;
        Some(TopicIdPartition { topic_id, partition })
    }

    /// The log directory it lies in.
    pub fn directory(&self) -> Arc<LogDirectory> {
        Arc::clone(&self.directory_mut())
    }

    /// The index of its log directory in a list.
    pub fn directory_index(&self, directories: &[Arc<LogDirectory>]) -> Option<usize> {
        let own = self.directory_mut();
        directories.iter().position(|directory| Arc::ptr_eq(directory, &own))
    }

    pub(super) fn is_in(&self, directory: &Arc<LogDirectory>) -> bool {
        Arc::ptr_eq(&self.directory_mut(), directory)
    }

    pub(super) fn directory_mut(&self) -> MutexGuard<'_, Arc<LogDirectory>> {
        lock(&self.directory)
    }

    /// Its log.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Whether it is marked as incomplete: it has lost its tail, or replaces a lost log.
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete.load(Ordering::Acquire)
    }

    /// Whether a start would notice its loss; see [`super::Inventory`].
    pub fn is_in_inventory(&self) -> bool {
        self.is_in_inventory.load(Ordering::Acquire)
    }

    /// The high watermark that was checkpointed before the node stopped, or the log start offset
    /// if there was none; never outside of the log as it was loaded.
    pub fn checkpointed_high_watermark(&self) -> Offset {
        self.high_watermark
    }
}

/// A log, and the directory that it was in when it was listed.
#[derive(Debug)]
pub struct PlacedLog {
    /// The log.
    pub log: Arc<PartitionLog>,
    /// Its directory. [`PartitionLog::directory`] differs if a move has finished since.
    pub directory: Arc<LogDirectory>,
    /// Whether it is the copy of a partition that is being moved.
    pub is_future: bool,
}

/// All partitions, by name and by identity.
#[derive(Debug, Default)]
pub(super) struct Table {
    by_name: BTreeMap<TopicPartition, Arc<PartitionLog>>,
    /// Those that a start has found under a name that another topic's partition has in `by_name`.
    /// There are none once the strays were set aside.
    namesakes: Vec<Arc<PartitionLog>>,
    /// Of several with one identity, which a start finds when somebody has copied a directory, one.
    /// There are no others once the strays were set aside.
    by_id: BTreeMap<TopicIdPartition, Arc<PartitionLog>>,
    /// The others with such an identity.
    duplicates: Vec<Arc<PartitionLog>>,
    /// The copies of partitions that are being moved.
    copies: BTreeMap<TopicPartition, Arc<PartitionLog>>,
}

impl Table {
    /// Adds a partition.
    pub(super) fn insert(&mut self, partition: &Arc<PartitionLog>) {
        if let Some(id) = partition.topic_id_partition() {
            match self.by_id.entry(id) {
                Entry::Vacant(entry) => {
                    entry.insert(partition.clone());
                }
                Entry::Occupied(_) => self.duplicates.push(partition.clone()),
            }
        }
        let name = partition.topic_partition().clone();
        self.namesakes.extend(self.by_name.insert(name, partition.clone()));
        partition.directory().partitions.fetch_add(1, Ordering::Relaxed);
    }

    /// Adds the identity of a partition that is known by its name only.
    pub(super) fn identify(&mut self, partition: &Arc<PartitionLog>, id: TopicIdPartition) {
        let replaced = self.by_id.insert(id, partition.clone());
        assert!(replaced.is_none(), "an identity has one partition");
    }

    /// Removes a partition that is in the table.
    pub(super) fn remove(&mut self, partition: &Arc<PartitionLog>) {
        let name = partition.topic_partition();
        self.namesakes.extend(self.by_name.remove(name));
        self.namesakes.retain(|it| !Arc::ptr_eq(it, partition));
        // The name goes to one of those that are left.
        let is_namesake = |it: &Arc<PartitionLog>| it.topic_partition() == name;
        if let Some(index) = self.namesakes.iter().position(is_namesake) {
            let next = self.namesakes.swap_remove(index);
            self.by_name.insert(name.clone(), next);
        }
        self.duplicates.retain(|it| !Arc::ptr_eq(it, partition));
        if let Some(id) = partition.topic_id_partition()
            && self.by_id.get(&id).is_some_and(|it| Arc::ptr_eq(it, partition))
        {
            // So does the identity.
            match self.duplicates.iter().position(|it| it.topic_id_partition() == Some(id)) {
                Some(index) => self.by_id.insert(id, self.duplicates.swap_remove(index)),
                None => self.by_id.remove(&id),
            };
        }
        partition.directory().partitions.fetch_sub(1, Ordering::Relaxed);
    }

    /// Whether it is this partition that is in the table, not one of its name.
    pub(super) fn has(&self, partition: &Arc<PartitionLog>) -> bool {
        let named = self.by_name.get(partition.topic_partition());
        let mut candidates = named.into_iter().chain(&self.namesakes);
        candidates.any(|it| Arc::ptr_eq(it, partition))
    }

    pub(super) fn by_name(&self, name: &TopicPartition) -> Option<Arc<PartitionLog>> {
        self.by_name.get(name).cloned()
    }

    pub(super) fn by_id(&self, id: TopicIdPartition) -> Option<Arc<PartitionLog>> {
        self.by_id.get(&id).cloned()
    }

    pub(super) fn copy(&self, name: &TopicPartition) -> Option<Arc<PartitionLog>> {
        self.copies.get(name).cloned()
    }

    /// In the order of names.
    pub(super) fn copies(&self) -> Vec<Arc<PartitionLog>> {
        self.copies.values().cloned().collect()
    }

    /// Adds the copy of a partition, which counts as one more in its directory.
    pub(super) fn insert_copy(&mut self, copy: &Arc<PartitionLog>) {
        let name = copy.topic_partition().clone();
        let replaced = self.copies.insert(name, copy.clone());
        assert!(replaced.is_none(), "a partition has one copy");
        copy.directory().partitions.fetch_add(1, Ordering::Relaxed);
    }

    /// Removes a copy, and returns whether it was there.
    pub(super) fn remove_copy(&mut self, copy: &Arc<PartitionLog>) -> bool {
        let name = copy.topic_partition();
        let found = self.copies.get(name);
        let is_there = found.is_some_and(|found| Arc::ptr_eq(found, copy));
        if is_there {
            self.copies.remove(name);
            copy.directory().partitions.fetch_sub(1, Ordering::Relaxed);
        }
        is_there
    }

    /// Notes that a partition has the files of its copy now, which is no more.
    pub(super) fn exchange_copy(&mut self, partition: &PartitionLog, copy: &PartitionLog) {
        self.copies.remove(partition.topic_partition());
        let (before, after) = (partition.directory(), copy.directory());
        before.partitions.fetch_sub(1, Ordering::Relaxed);
        *partition.directory_mut() = after;
        *copy.directory_mut() = before;
    }

    /// Makes a copy the partition.
    pub(super) fn promote_copy(&mut self, copy: &Arc<PartitionLog>) {
        self.remove_copy(copy);
        self.insert(copy);
    }

    /// In the order of names, but for namesakes, which come last.
    pub(super) fn all(&self) -> Vec<Arc<PartitionLog>> {
        let all = self.by_name.values().chain(&self.namesakes);
        all.cloned().collect()
    }

    /// All partitions, then all copies.
    pub(super) fn placed_logs(&self) -> Vec<PlacedLog> {
        let current = self.all().into_iter().map(|log| (log, false));
        let logs = current.chain(self.copies().into_iter().map(|log| (log, true)));
        logs.map(|(log, is_future)| PlacedLog { directory: log.directory(), log, is_future })
            .collect()
    }
}
