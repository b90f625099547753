//! An ordered map on disk, which grows by sorted runs. No other file uses `lsm-tree`.
//!
//! Invariants:
//! - A run is added atomically, and is synced when [`Run::finish`] returns.
//! - The folder gets its final name only when complete, so a missing file is reported as damage.
//!
//! The memtable, snapshots and key-value separation of `lsm-tree` are not used.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::ops::{Range, RangeBounds};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use lsm_tree::compaction::filter::Context;
use lsm_tree::compaction::{
    CompactionFilter, Factory, ItemAccessor, Leveled, MoveDown, PullDown, Verdict,
};
use lsm_tree::config::{CompressionPolicy, PinningPolicy};
use lsm_tree::table::filter::standard_bloom::Builder as BloomBuilder;
use lsm_tree::{
    AbstractTree, AnyIngestion, AnyTree, Cache, CompressionType, Config, DescriptorTable, Guard,
    KvPair, SeqNo, SequenceNumberCounter, Slice,
};
use protocol::sync::lock;

use super::run_filters::RunFilters;
use super::schedule::{
    LEVEL_RATIO, MERGED_RUNS_MAX, TABLE_BYTES_MIN, first_level, should_compact_all,
};
use crate::engine::Prefix;
use crate::engine::prefix_filter::PrefixFilter;
use crate::error::{Error, ErrorKind, Result, catch_panic};

/// Without this file, `lsm-tree` would create a tree over the existing files.
const CURRENT_VERSION: &str = "current";
/// Leaves most of a limit of 1,024 open files to the application.
const OPEN_FILES_MAX: usize = 256;
/// New runs are merged at once into a level of at most this multiple of their size.
const MERGED_LEVEL_RATIO_MAX: u64 = 8;
/// Reads see the newest rows, and compactions keep no others.
const LATEST: SeqNo = SeqNo::MAX;

pub(super) struct Tree {
    tree: AnyTree,
    path: PathBuf,
    sweepers: Arc<Sweepers>,
    filters: Mutex<Arc<RunFilters>>,
    filter_bytes_max: usize,
}

/// A run that is being written.
pub(super) struct Run<'a> {
    ingestion: AnyIngestion<'a>,
    tree: &'a Tree,
    filter: PrefixFilter,
    row_count: u64,
}

/// Drops dead rows during a compaction, so that they need no tombstones.
#[derive(Clone, Default)]
struct Sweeper {
    /// In ascending order.
    dead_ranges: Arc<[Range<Vec<u8>>]>,
    is_stopped: Arc<AtomicBool>,
}

/// Holds the sweeper of the next compaction.
#[derive(Default)]
struct Sweepers(Mutex<Sweeper>);

impl Tree {
    /// Opens or creates the folder, which the caller has locked.
    pub(super) fn open(path: &Path, cache_bytes: u64) -> Result<Self> {
        let exists = |file: &Path| file.try_exists().map_err(|error| failure(path, error.into()));
        if !exists(path)? {
            create(path).map_err(|error| failure(path, error))?;
        }
        if !exists(&path.join(CURRENT_VERSION))? {
            return Err(damaged(path, format!("the file {CURRENT_VERSION} is missing")));
        }
        let (sequence, sweepers) = (SequenceNumberCounter::default(), Arc::<Sweepers>::default());
        let config = config(path, sequence.clone())
            .use_cache(Arc::new(Cache::with_capacity_bytes(cache_bytes)))
            .with_compaction_filter_factory(Some(Arc::clone(&sweepers) as _));
        // Some kinds of damage cause a panic.
        let tree = catch_panic(|| Ok(config.open()))
            .map_err(|panic| damaged(path, panic))?
            .map_err(|error| failure(path, error))?;
        sequence.set(tree.get_highest_persisted_seqno().unwrap_or(0) + 1);
        let (filters, filter_bytes_max) = (Mutex::default(), cache_bytes as usize / 4);
        Ok(Self { tree, path: path.to_owned(), sweepers, filters, filter_bytes_max })
    }

    /// Begins a run of about `row_count` rows. Only one run may be written at a time.
    pub(super) fn new_run(&self, row_count: usize) -> Result<Run<'_>> {
        let filter = PrefixFilter::new(std::iter::empty(), 0, row_count);
        Ok(Run { ingestion: self.check(self.tree.ingestion())?, tree: self, filter, row_count: 0 })
    }

    /// Returns the row from the newest table that has the key.
    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Slice>> {
        let (version, filters) = (self.tree.current_version(), Arc::clone(&lock(&self.filters)));
        let (prefix, hash) = (Prefix::of_key(key, 0), BloomBuilder::get_hash(key));
        for run in version.iter_levels().flat_map(|level| level.iter()) {
            let table = run.get_for_key(key).filter(|table| filters.may_have(table.id(), prefix));
            if let Some(table) = table
                && let Some(row) = self.check(table.get(key, LATEST, hash))?
            {
                return Ok((!row.is_tombstone()).then_some(row.value));
            }
        }
        Ok(None)
    }

    pub(super) fn range(
        &self,
        range: impl RangeBounds<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<KvPair>> {
        self.tree.range(range, LATEST, None).map(|row| self.check(row.into_inner()))
    }

    /// Lets compactions drop these rows. Until then, a read of them may return any older value.
    pub(super) fn set_dead_ranges(&self, ranges: Vec<Range<Vec<u8>>>) {
        lock(&self.sweepers.0).dead_ranges = ranges.into();
    }

    /// Deletes tables that are entirely dead, or else runs a compaction if one is needed. Returns
    /// whether the tree has changed.
    pub(super) fn compact_once(&self) -> Result<bool> {
        let (version, sweeper) = (self.tree.current_version(), lock(&self.sweepers.0).clone());
        let dead = version.iter_tables().find_map(|table| {
            let keys = &table.metadata.key_range;
            sweeper.dead_range(keys.min()).filter(|dead| **keys.max() < *dead.end)
        });
        // Deleting tables can empty a level, which the leveled strategy does not expect.
        let is_empty = |level: u8| version.level(level.into()).map(|it| it.is_empty());
        let above_gap =
            (1..u8::MAX).find(|&it| [it, it + 1].map(is_empty) == [false, true].map(Some));
        let row_count = self.tree.approximate_len() as u64;
        self.check(if let Some(dead) = dead {
            self.tree.drop_range(dead.clone())
        } else if let Some(level) = above_gap {
            self.tree.compact(Arc::new(MoveDown(level, level + 1)), LATEST)
        } else if should_compact_all(self.tree.tombstone_count(), row_count) {
            self.tree.major_compact(TABLE_BYTES_MIN, LATEST)
        } else {
            let (run_count, table_bytes) = first_level(self.tree.disk_space());
            let leveled = Leveled::default()
                .with_l0_threshold(run_count)
                .with_table_target_size(table_bytes)
                .with_level_ratio_policy(vec![LEVEL_RATIO]);
            self.tree.compact(Arc::new(leveled), LATEST)
        })?;
        // Older versions would keep their tables on disk.
        self.check(self.tree.get_version_history_lock().maintenance(&self.path, LATEST))?;
        let mut filters = lock(&self.filters);
        *filters = Arc::new(filters.retained(&self.uncompacted_tables()));
        Ok(self.tree.current_version().id() != version.id())
    }

    /// Merges the new runs into the first level if there are many. [`Self::compact_once`] would
    /// start with the fullest level, which makes no read faster. It must follow, to free the files.
    pub(super) fn merge_runs(&self) -> Result<()> {
        let sizes = Vec::from_iter(self.tree.current_version().iter_levels().map(|it| it.size()));
        let first = sizes[1..].iter().position(|size| *size > 0);
        // The whole level is rewritten, and after a major compaction it is the whole tree.
        let is_small = |index: &usize| sizes[index + 1] <= sizes[0] * MERGED_LEVEL_RATIO_MAX;
        match first.filter(is_small).filter(|_| self.run_count() >= usize::from(MERGED_RUNS_MAX)) {
            Some(index) => {
                self.check(self.tree.compact(Arc::new(PullDown(0, index as u8 + 1)), LATEST))
            }
            None => Ok(()),
        }
    }

    /// Makes compactions fail. The next start deletes their unfinished tables.
    pub(super) fn stop_compactions(&self) {
        lock(&self.sweepers.0).is_stopped.store(true, Ordering::Relaxed);
    }

    fn uncompacted_tables(&self) -> BTreeSet<u64> {
        self.tree.current_version().l0().list_ids().into_iter().collect()
    }

    /// The number of runs that have not been compacted.
    pub(super) fn run_count(&self) -> usize {
        self.tree.l0_run_count()
    }

    /// The error for a row that cannot be decoded.
    pub(super) fn malformed_row(&self) -> Error {
        damaged(&self.path, "a row is malformed")
    }

    /// Rewrites everything into tables of this size.
    #[cfg(test)]
    pub(super) fn compact_all(&self, table_bytes: u64) {
        self.tree.major_compact(table_bytes, LATEST).unwrap();
    }

    fn check<T>(&self, result: lsm_tree::Result<T>) -> Result<T> {
        result.map_err(|error| failure(&self.path, error))
    }
}

impl Run<'_> {
    /// Keys must ascend. `None` deletes the row.
    pub(super) fn put(&mut self, key: &[u8], row: Option<&[u8]>) -> Result<()> {
        self.filter.add(key);
        self.row_count += 1;
        self.tree.check(match row {
            None => self.ingestion.write_tombstone(key),
            Some(row) => self.ingestion.write(key, row),
        })
    }

    pub(super) fn finish(self) -> Result<()> {
        let Self { ingestion, tree, filter, row_count } = self;
        let before = tree.uncompacted_tables();
        tree.check(ingestion.finish())?;
        let version = tree.tree.current_version();
        let tables = version.l0().iter().flat_map(|run| run.iter());
        let added = Vec::from_iter(tables.filter(|table| !before.contains(&table.id())));
        let mut filters = lock(&tree.filters).retained(&tree.uncompacted_tables());
        // The filter fits the new tables only if they are exactly this run.
        if added.iter().map(|table| table.metadata.item_count).sum::<u64>() == row_count {
            let ids = Vec::from_iter(added.iter().map(|table| table.id()));
            filters.add(&ids, filter, tree.filter_bytes_max);
        }
        *lock(&tree.filters) = Arc::new(filters);
        Ok(())
    }
}

impl Sweeper {
    fn dead_range(&self, key: &[u8]) -> Option<&Range<Vec<u8>>> {
        let index = self.dead_ranges.partition_point(|range| *range.end <= *key);
        self.dead_ranges.get(index).filter(|range| *range.start <= *key)
    }
}

impl CompactionFilter for Sweeper {
    fn filter_item(&mut self, item: ItemAccessor<'_>, _: &Context) -> lsm_tree::Result<Verdict> {
        if self.is_stopped.load(Ordering::Relaxed) {
            return Err(io::Error::other("the stores are closing").into());
        }
        Ok(self.dead_range(item.key()).map_or(Verdict::Keep, |_| Verdict::Destroy))
    }
}

impl Factory for Sweepers {
    fn name(&self) -> &str {
        "dead rows"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(lock(&self.0).clone())
    }
}

/// Creates the tree under another name first, because its creation is not atomic.
fn create(path: &Path) -> lsm_tree::Result<()> {
    let unfinished = path.with_extension("tmp");
    if unfinished.try_exists()? {
        fs::remove_dir_all(&unfinished)?;
    }
    config(&unfinished, SequenceNumberCounter::default()).open()?;
    fs::rename(&unfinished, path)?;
    Ok(File::open(path.join(".."))?.sync_all()?)
}

fn config(path: &Path, sequence: SequenceNumberCounter) -> Config {
    // New runs and the first level are rewritten soon, so compressing them would not pay.
    let compression = [CompressionType::None, CompressionType::None, CompressionType::Lz4];
    Config::new(path, sequence, SequenceNumberCounter::default())
        .use_descriptor_table(Some(Arc::new(DescriptorTable::new(OPEN_FILES_MAX))))
        .data_block_compression_policy(CompressionPolicy::new(compression))
        // Filters and indexes are small blocks in the block cache, so they stay within the budget.
        .filter_block_pinning_policy(PinningPolicy::all(false))
        .index_block_pinning_policy(PinningPolicy::all(false))
        .filter_block_partitioning_policy(PinningPolicy::all(true))
        .index_block_partitioning_policy(PinningPolicy::all(true))
}

fn failure(path: &Path, error: lsm_tree::Error) -> Error {
    match error {
        lsm_tree::Error::Io(error)
            if error.raw_os_error().is_some()
                && !matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::InvalidInput
                ) =>
        {
            let message = format!("access the stores in {}: {error}", path.display());
            Error::new(ErrorKind::Store, message)
        }
        error => damaged(path, error),
    }
}

fn damaged(path: &Path, cause: impl Display) -> Error {
    let message = format!(
        "read the stores in {}: they are damaged ({cause}); stop the application and delete this \
         folder to restore them from their changelogs",
        path.display()
    );
    Error::new(ErrorKind::Store, message)
}
