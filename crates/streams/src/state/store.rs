//! One store of one task, as an ordered map of bytes in four layers. A read sees the topmost write.
//!
//! ```text
//! cache     neither logged nor forwarded yet
//! open      logged since the last checkpoint
//! sealed    one layer for each checkpoint whose commit is in flight
//! engine    committed, together with its position in the changelog
//! ```
//!
//! Invariants:
//! - The engine only receives writes that are in the changelog and, with exactly-once, committed.
//!   A crash or an aborted transaction therefore never requires a store to be wiped.
//! - No code of the application runs while the store is locked, so a query never waits for it.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::mem;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use client::{ConsumerRecord, Header};
use protocol::sync::lock;

use super::builder::{Changelog, StoreSpec};
use super::format::ChangelogRecord;
use super::position::{NextOffset, Position};
use crate::engine::{
    Backpressure, Direction, Engine, Entry, HeapSize, Key, KeyMap, KeyRange, Prefix, Writes,
};
use crate::error::{Error, ErrorKind, Result};
use crate::limits::{BeyondHorizon, Limits, Outline, header_bytes};
use crate::metrics::StoreMeter;
use crate::record::{Origin, RecordMetadata};

/// The interval at which a store without writes stores the time at which it was current.
const IDLE_COMMIT_INTERVAL_MS: i64 = 60_000;

/// The bytes by which a changelog record can exceed the local key and value.
const CHANGELOG_EXTRA_BYTES: usize = 32;

/// A shared handle of a store. Its task writes; queries and, for a global store, other tasks read.
#[derive(Clone)]
pub(crate) struct Store(Arc<Shared>, Visible);

/// The writes that [`Store::get`] sees.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visible {
    All,
    /// Those that have left the cache.
    Forwarded,
    Checkpointed,
}

struct Shared {
    spec: StoreSpec,
    layers: Mutex<Layers>,
    meter: StoreMeter,
    await_space: Backpressure,
    is_renamed: Arc<AtomicBool>,
}

struct Layers {
    /// None if writes are not cached.
    cache: Option<Cache>,
    open: Writes,
    /// Oldest first, each with the id of its checkpoint.
    sealed: VecDeque<(u64, Writes)>,
    engine: Box<dyn Engine>,
    /// The position of the engine.
    position: Position,
    /// As [`Position::current_at_ms`], which the engine gets with a later commit.
    current_at_ms: Option<i64>,
    /// As [`Position::observed_time`], including uncommitted writes.
    observed_time: i64,
    /// The observed time when the caches of the task were last flushed.
    flushed_time: i64,
    /// Records for the changelog that the task has not taken yet.
    log: Log,
    /// Whether a processor has writes that it logs at the next flush.
    has_deferred_writes: bool,
    /// The last sequence number of a window store with duplicates.
    sequence: i32,
    /// The highest time of any key that was found on disk or restored, or -1.
    inherited_time: i64,
    /// The changelog topic that the task logs to, and what it accepts.
    limits: Option<(Arc<str>, Limits)>,
    /// The latest timestamp that the changelog accepts for the current record.
    horizon: i64,
    /// The processor and the input record of each write that had expired already.
    expired: Vec<(usize, Option<RecordMetadata>)>,
    /// The number of times that the data was cleared.
    reset_count: u64,
    write_count: u64,
}

#[derive(Default)]
struct Log {
    records: Vec<ChangelogRecord>,
    bytes: usize,
}

#[derive(Default)]
struct Cache {
    writes: KeyMap<CachedWrite>,
    write_count: u64,
}

struct CachedWrite {
    entry: Option<Entry>,
    origin: Origin,
    /// Orders the keys by their last write.
    sequence: u64,
}

/// The net change of a key since the last flush of the cache.
#[derive(Debug)]
pub(crate) struct Flushed {
    pub(crate) key: Key,
    pub(crate) new: Option<Entry>,
    /// None unless it was requested.
    pub(crate) old: Option<Entry>,
    /// The origin of the last write.
    pub(crate) origin: Origin,
}

/// The memory of the writes that are not in the engine yet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct BufferedBytes {
    /// Freed by a flush of the cache.
    pub(crate) cached: usize,
    /// Freed by a commit.
    pub(crate) uncommitted: usize,
}

impl Store {
    /// `has_cache` is false if the application has disabled the record cache.
    pub(crate) fn open(
        spec: &StoreSpec,
        mut engine: Box<dyn Engine>,
        has_cache: bool,
    ) -> Result<Self> {
        let (position, is_cleared) = load_position(spec, &mut *engine)?;
        if let Some(suffix_len) = spec.format.suffix_len() {
            engine.index_prefixes(suffix_len);
        }
        let await_space = engine.backpressure();
        let layers = Layers {
            cache: (spec.is_cached && has_cache).then(Cache::default),
            open: Writes::new(),
            sealed: VecDeque::new(),
            engine,
            observed_time: position.observed_time,
            flushed_time: position.observed_time,
            inherited_time: position.observed_time,
            current_at_ms: position.current_at_ms,
            position,
            log: Log::default(),
            has_deferred_writes: false,
            sequence: 0,
            limits: None,
            horizon: i64::MAX,
            expired: Vec::new(),
            reset_count: is_cleared.into(),
            write_count: 0,
        };
        let (layers, meter) = (Mutex::new(layers), StoreMeter::default());
        let (spec, is_renamed) = (spec.clone(), Arc::default());
        Ok(Self(Arc::new(Shared { spec, layers, meter, await_space, is_renamed }), Visible::All))
    }

    pub(crate) fn set_limits(&self, changelog_topic: &Arc<str>, limits: &Limits) {
        lock(&self.0.layers).limits = Some((Arc::clone(changelog_topic), limits.clone()));
    }

    pub(crate) fn set_horizon(&self, timestamp: i64) {
        lock(&self.0.layers).horizon = timestamp;
    }

    /// Fails if the changelog would not accept a write with a key and value of this size.
    pub(super) fn check(&self, bytes: usize, timestamp: i64, origin: &Origin) -> Result<()> {
        let headers = if self.spec().logs_headers { header_bytes(&origin.headers) } else { 0 };
        let record = Outline::new(bytes + headers + CHANGELOG_EXTRA_BYTES, timestamp);
        let layers = lock(&self.0.layers);
        let Some((topic, limits)) = &layers.limits else { return Ok(()) };
        if let Some(reason) = limits.refusal(topic, record) {
            let message = format!("write a change of a store to topic {topic}: {reason}");
            return Err(Error::new(ErrorKind::Production, message));
        }
        if timestamp > layers.horizon && self.spec().format.logs_timestamps() {
            let cause = BeyondHorizon { topic: Arc::clone(topic), timestamp };
            return Err(Error::new(ErrorKind::Store, cause));
        }
        Ok(())
    }

    /// Notes a write that no read will see.
    pub(super) fn note_expired(&self, origin: &Origin) {
        lock(&self.0.layers).expired.push((origin.node, origin.record.clone()));
    }

    pub(crate) fn take_expired(&self) -> Vec<(usize, Option<RecordMetadata>)> {
        mem::take(&mut lock(&self.0.layers).expired)
    }

    /// A flag for a store that has lost its data to a change of its name. That counts as one reset.
    pub(crate) fn renamed_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.0.is_renamed)
    }

    pub(crate) fn reset_count(&self) -> u64 {
        lock(&self.0.layers).reset_count + u64::from(self.0.is_renamed.load(Ordering::Relaxed))
    }

    /// A number that grows with each put, cached or not.
    pub(crate) fn write_count(&self) -> u64 {
        lock(&self.0.layers).write_count
    }

    /// A handle whose [`Self::get`] sees only these writes. Scans see all.
    pub(crate) fn restricted_to(&self, visible: Visible) -> Self {
        Self(Arc::clone(&self.0), visible)
    }

    /// The caller has [checked](Self::check) the write.
    pub(super) fn put(&self, key: Vec<u8>, entry: Option<Entry>, origin: &Origin) -> Result<()> {
        let _timer =
            self.meter().time(if entry.is_some() { |it| &it.put } else { |it| &it.delete });
        let layers = &mut *lock(&self.0.layers);
        layers.observed_time = layers.observed_time.max(self.time(&key));
        layers.write_count += 1;
        // Scans would have to step over the tombstones, of which a session leaves one per record.
        let needs_no_tombstone =
            entry.is_none() && layers.cache.is_some() && layers.get_below_cache(&key)?.is_none();
        match &mut layers.cache {
            Some(cache) if needs_no_tombstone => cache.writes.remove(&key),
            Some(cache) => cache.put(key, entry, origin),
            None => layers.write(self.spec(), key.into(), entry, origin),
        }
        Ok(())
    }

    /// Logs a tombstone for a key that is not in the store, without advancing the observed time.
    pub(super) fn log_tombstone(&self, key: &[u8], origin: &Origin) {
        lock(&self.0.layers).log(self.spec(), key, None, origin);
    }

    /// Writes below the cache. The caller must `put` the key during the next flush.
    pub(super) fn put_deferred(&self, key: Vec<u8>, entry: Option<Entry>) {
        let layers = &mut *lock(&self.0.layers);
        layers.open.insert(key, entry);
        layers.has_deferred_writes = true;
        layers.write_count += 1;
    }

    /// Writes a key below the cache that restoration derives from others.
    pub(super) fn put_unlogged(&self, key: Vec<u8>, entry: Option<Entry>) {
        lock(&self.0.layers).open.insert(key, entry);
    }

    /// Adds a record to the changelog, for a format that does not log its rows.
    pub(super) fn log(&self, record: ChangelogRecord) {
        if matches!(self.spec().changelog, Changelog::Internal(_)) {
            lock(&self.0.layers).log.push(record);
        }
    }

    /// Counts from 1 since the store was opened, and wraps to 0. Also returns whether an earlier
    /// owner of the data may have used the number for a key with this time.
    pub(super) fn next_sequence(&self, time: i64) -> (i32, bool) {
        let layers = &mut *lock(&self.0.layers);
        layers.sequence = layers.sequence.checked_add(1).unwrap_or(0);
        (layers.sequence, time <= layers.inherited_time)
    }

    /// Logs the cached writes, and returns their net changes in the order of the last writes.
    pub(crate) fn flush_cache(&self, needs_old: bool) -> Result<Vec<Flushed>> {
        let layers = &mut *lock(&self.0.layers);
        let Some(cache) = layers.cache.as_mut().map(mem::take) else {
            return Ok(Vec::new());
        };
        let mut writes: Vec<_> = cache.writes.into_entries().collect();
        writes.sort_by_cached_key(|(_, write)| write.sequence);
        layers.open.reserve(writes.len());
        layers.log.records.reserve(writes.len());
        let mut changes = Vec::with_capacity(writes.len());
        for (key, CachedWrite { entry: new, origin, .. }) in writes {
            let old = if needs_old { layers.get_below_cache(&key)? } else { None };
            layers.write(self.spec(), key.clone(), new.clone(), &origin);
            changes.push(Flushed { key, new, old, origin });
        }
        Ok(changes)
    }

    /// Lets the windows expire that cached writes have overtaken. Called after all caches of the
    /// task are flushed, because until then a join may look up a window of any of them.
    pub(crate) fn end_flush(&self) {
        let layers = &mut *lock(&self.0.layers);
        layers.flushed_time = layers.observed_time;
        layers.has_deferred_writes = false;
    }

    /// Takes the records that have to be sent to the changelog.
    pub(crate) fn take_log(&self) -> Vec<ChangelogRecord> {
        mem::take(&mut lock(&self.0.layers).log).records
    }

    /// Assigns the writes so far to a checkpoint. The cache must have been flushed.
    pub(crate) fn seal(&self, checkpoint_id: u64) {
        let layers = &mut *lock(&self.0.layers);
        layers.sealed.push_back((checkpoint_id, mem::take(&mut layers.open)));
    }

    /// Commits the writes up to a checkpoint, which reach these offsets of the changelog.
    pub(crate) fn commit(
        &self,
        checkpoint_id: u64,
        offsets: &BTreeMap<i32, NextOffset>,
    ) -> Result<()> {
        let _timer = self.meter().time(|it| &it.commit);
        (self.0.await_space)();
        let layers = &mut *lock(&self.0.layers);
        let mut next_layer = || Some(layers.sealed.pop_front_if(|(id, _)| *id <= checkpoint_id)?.1);
        let mut writes = next_layer().unwrap_or_default();
        writes.extend(std::iter::from_fn(next_layer).flat_map(Writes::into_entries));
        self.commit_to_engine(layers, writes, offsets)
    }

    /// Applies records of one changelog partition, after which restoration continues at
    /// `next_offset`. The store must have no uncommitted writes.
    pub(crate) fn restore(
        &self,
        records: &[ConsumerRecord],
        partition: i32,
        next_offset: NextOffset,
    ) -> Result<()> {
        let _timer = self.meter().time_restore(records.len());
        (self.0.await_space)();
        let layers = &mut *lock(&self.0.layers);
        let (format, mut time) = (&self.spec().format, layers.observed_time);
        let mut writes = Writes::new();
        writes.reserve(records.len());
        for record in records {
            // As in Java, a record without a key is skipped.
            let Some(key) = &record.key else {
                self.meter().on_skipped();
                continue;
            };
            format.restore_onto(&*layers.engine, &mut time, key, record, &mut writes).map_err(
                |error| {
                    let (name, record) = (&self.spec().name, RecordMetadata::from(record));
                    Error::new(ErrorKind::Store, format!("restore store {name}: {record}: {error}"))
                },
            )?;
        }
        self.commit_to_engine(layers, writes, &[(partition, next_offset)].into())?;
        layers.inherited_time = layers.position.observed_time;
        Ok(())
    }

    /// Drops all writes that are not committed, as a crash does.
    pub(crate) fn discard_uncommitted(&self) {
        let layers = &mut *lock(&self.0.layers);
        layers.cache = layers.cache.take().map(|_| Cache::default());
        layers.open = Writes::new();
        layers.sealed.clear();
        (layers.log, layers.has_deferred_writes, layers.expired) = Default::default();
        layers.horizon = i64::MAX;
        layers.observed_time = layers.position.observed_time;
        layers.flushed_time = layers.observed_time;
    }

    /// Empties the store, so that it is restored from the start of the changelog.
    pub(crate) fn clear(&self) -> Result<()> {
        let mut layers = lock(&self.0.layers);
        layers.engine.clear()?;
        layers.position = empty_position(self.spec());
        layers.current_at_ms = None;
        layers.reset_count += 1;
        drop(layers);
        self.discard_uncommitted();
        Ok(())
    }

    /// Sets the id of the changelog topic, which is stored with the next commit.
    pub(crate) fn set_topic_id(&self, topic_id: u128) {
        lock(&self.0.layers).position.topic_id = topic_id;
    }

    /// Notes that the store, with its next commit, misses no changelog record as of this time.
    pub(crate) fn mark_current(&self, time_ms: i64) {
        lock(&self.0.layers).current_at_ms = Some(time_ms);
    }

    /// Prepares for the reads of input records with these keys.
    pub(crate) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let mut keys = keys.peekable();
        let prefetch = keys.peek().and_then(|first| lock(&self.0.layers).engine.prefetch(first));
        if let Some(prefetch) = prefetch {
            prefetch(&Vec::from_iter(keys));
        }
    }

    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<Entry>> {
        let _timer = self.meter().time(|it| &it.get);
        let layers = lock(&self.0.layers);
        if self.1 == Visible::Forwarded {
            return layers.get_below_cache(key);
        }
        if self.1 == Visible::Checkpointed {
            let sealed = layers.sealed.iter().rev().find_map(|(_, layer)| layer.get(key));
            return sealed.cloned().map_or_else(|| layers.engine.get(key), Ok);
        }
        let cached = layers.cache.as_ref().and_then(|cache| cache.writes.get(key));
        self.meter().record(|it| &it.cache_hit, cached.is_some().into());
        match cached {
            Some(write) => Ok(write.entry.clone()),
            None => layers.get_below_cache(key),
        }
    }

    /// The first `limit` keys of a range that any layer has, each with its topmost write.
    pub(super) fn page(
        &self,
        range: KeyRange<'_>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Option<Entry>)>> {
        let layers = &mut *lock(&self.0.layers);
        // The first keys of the union are among the first keys of each layer.
        let committed = layers.engine.scan(range, direction, limit)?;
        let prefix = self.spec().format.suffix_len().and_then(|len| Prefix::of_range(range, len));
        let mut merged = Vec::new();
        let cache = layers.cache.as_mut();
        if let Some(writes) = cache.and_then(|it| it.writes.scan(range, prefix, direction)) {
            merged.extend(writes.take(limit).map(|(key, it)| (key.to_vec(), it.entry.clone())));
        }
        for layer in layers.sealed.iter_mut().map(|it| &mut it.1).chain([&mut layers.open]).rev() {
            if let Some(writes) = layer.scan(range, prefix, direction) {
                merged.extend(writes.take(limit).map(|(key, entry)| (key.to_vec(), entry.clone())));
            }
        }
        merged.extend(committed.into_iter().map(|(key, entry)| (key, Some(entry))));
        // The sort is stable, so the topmost write of a key stays first.
        merged.sort_by(|one, other| match direction {
            Direction::Forward => one.0.cmp(&other.0),
            Direction::Backward => other.0.cmp(&one.0),
        });
        merged.dedup_by(|one, other| one.0 == other.0);
        merged.truncate(limit);
        Ok(merged)
    }

    pub(crate) fn spec(&self) -> &StoreSpec {
        &self.0.spec
    }

    pub(crate) fn meter(&self) -> &StoreMeter {
        &self.0.meter
    }

    /// Whether a write reaches the changelog and downstream processors only with the next flush.
    pub(crate) fn is_cached(&self) -> bool {
        lock(&self.0.layers).cache.is_some()
    }

    /// Whether any write is logged only at the next flush.
    pub(crate) fn needs_flush(&self) -> bool {
        let layers = lock(&self.0.layers);
        layers.has_deferred_writes
            || layers.cache.as_ref().is_some_and(|cache| !cache.writes.is_empty())
    }

    /// The position of the committed data.
    pub(crate) fn position(&self) -> Position {
        let layers = lock(&self.0.layers);
        Position { current_at_ms: layers.current_at_ms, ..layers.position.clone() }
    }

    /// The highest time of any key that was written or restored, or -1.
    pub(crate) fn observed_time(&self) -> i64 {
        lock(&self.0.layers).observed_time
    }

    /// As [`Self::observed_time`], without the writes since the last flush if they are cached.
    pub(super) fn flushed_time(&self) -> i64 {
        let layers = lock(&self.0.layers);
        if layers.cache.is_some() { layers.flushed_time } else { layers.observed_time }
    }

    pub(crate) fn buffered_bytes(&self) -> BufferedBytes {
        let layers = lock(&self.0.layers);
        BufferedBytes {
            cached: layers.cache.as_ref().map_or(0, |cache| cache.writes.bytes())
                + layers.log.bytes,
            uncommitted: layers.uncommitted().map(Writes::bytes).sum(),
        }
    }

    /// An estimate of the number of entries. A key that several layers have counts for each.
    pub(crate) fn approximate_len(&self) -> u64 {
        let layers = lock(&self.0.layers);
        let cached = layers.cache.as_ref().map_or(0, |cache| cache.writes.len());
        let uncommitted: usize = layers.uncommitted().map(Writes::len).sum();
        layers.engine.approximate_len() + (cached + uncommitted) as u64
    }

    fn commit_to_engine(
        &self,
        layers: &mut Layers,
        mut writes: Writes,
        offsets: &BTreeMap<i32, NextOffset>,
    ) -> Result<()> {
        let mut position = layers.position.clone();
        position.offsets.extend(offsets);
        let times = writes.keys().map(|key| self.time(key));
        position.observed_time = times.fold(position.observed_time, i64::max);
        let interval = |time_ms: Option<i64>| time_ms.map(|it| it / IDLE_COMMIT_INTERVAL_MS);
        let is_time_due = !position.offsets.is_empty()
            && interval(position.current_at_ms) != interval(layers.current_at_ms);
        if writes.is_empty() && position == layers.position && !is_time_due {
            return Ok(());
        }
        position.current_at_ms = layers.current_at_ms;
        let format = &self.spec().format;
        let first_live_key = format.first_live_key(position.observed_time);
        if let Some(key) = &first_live_key {
            writes.retain_from(key);
        }
        layers.engine.commit(writes, &position.encode())?;
        let previous = mem::replace(&mut layers.position, position);
        layers.observed_time = layers.observed_time.max(layers.position.observed_time);
        layers.flushed_time = layers.flushed_time.max(layers.position.observed_time);
        match &first_live_key {
            Some(key) if first_live_key != format.first_live_key(previous.observed_time) => {
                layers.engine.expire(key)
            }
            _ => Ok(()),
        }
    }

    fn time(&self, key: &[u8]) -> i64 {
        self.spec().format.time(key).unwrap_or(-1)
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Store").field(&self.spec().name).finish()
    }
}

impl Layers {
    /// Logs a write and adds it to the open layer.
    fn write(&mut self, spec: &StoreSpec, key: Key, entry: Option<Entry>, origin: &Origin) {
        self.log(spec, &key, entry.as_ref(), origin);
        self.open.insert(key, entry);
    }

    fn log(&mut self, spec: &StoreSpec, key: &[u8], entry: Option<&Entry>, origin: &Origin) {
        if matches!(spec.changelog, Changelog::Internal(_))
            && let Some(mut logged) = spec.format.log(key, entry, origin.timestamp)
        {
            logged.cause = (origin.node, origin.record.clone());
            if spec.logs_headers {
                logged.headers = origin.headers.to_vec();
            }
            self.log.push(logged);
        }
    }

    fn get_below_cache(&self, key: &[u8]) -> Result<Option<Entry>> {
        match self.uncommitted().rev().find_map(|layer| layer.get(key)) {
            Some(entry) => Ok(entry.clone()),
            None => self.engine.get(key),
        }
    }

    /// The sealed layers and the open layer, oldest first.
    fn uncommitted(&self) -> impl DoubleEndedIterator<Item = &Writes> {
        self.sealed.iter().map(|(_, layer)| layer).chain([&self.open])
    }
}

impl Log {
    fn push(&mut self, record: ChangelogRecord) {
        let value_len = record.value.as_ref().map_or(0, |value| value.len());
        self.bytes += size_of::<ChangelogRecord>() + record.key.len() + value_len;
        self.records.push(record);
    }
}

impl Cache {
    fn put(&mut self, key: Vec<u8>, entry: Option<Entry>, origin: &Origin) {
        self.write_count += 1;
        let mut origin = origin.clone();
        if !origin.headers.is_empty() {
            origin.headers = origin.headers.detached();
        }
        self.writes.insert(key, CachedWrite { entry, origin, sequence: self.write_count });
    }
}

impl HeapSize for CachedWrite {
    fn heap_bytes(&self) -> usize {
        let header_bytes = |header: &Header| {
            size_of::<Header>() + header.key.len() + header.value.as_ref().map_or(0, |it| it.len())
        };
        self.entry.heap_bytes() + self.origin.headers.iter().map(header_bytes).sum::<usize>()
    }
}

/// The position of an engine, which is cleared if its keys no longer fit the definition. Also
/// returns whether it was.
fn load_position(spec: &StoreSpec, engine: &mut dyn Engine) -> Result<(Position, bool)> {
    let name = &spec.name;
    let failure = |cause: &str| Error::new(ErrorKind::Store, format!("open store {name}: {cause}"));
    if let Some(bytes) = engine.position()? {
        let position =
            Position::decode(&bytes).ok_or_else(|| failure("its format is not known"))?;
        if position.key_layout == spec.format.key_layout() {
            return Ok((position, false));
        }
        if spec.changelog == Changelog::Disabled {
            return Err(failure(
                "its kind or retention has changed, and it has no changelog to be rebuilt from; \
                 undo the change, or give the store a new name",
            ));
        }
        tracing::warn!("Restoring store {name} from scratch: its kind or retention has changed");
        engine.clear()?;
        return Ok((empty_position(spec), true));
    }
    Ok((empty_position(spec), false))
}

fn empty_position(spec: &StoreSpec) -> Position {
    Position { key_layout: spec.format.key_layout(), ..Position::default() }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::engine::MemoryEngine;
    use crate::state::WindowStore;

    #[test]
    fn a_store_is_rebuilt_if_a_new_retention_changes_which_keys_expire() {
        let builder = |minutes| {
            let (retention, size) = (Duration::from_mins(minutes), Duration::from_mins(1));
            WindowStore::<i64, i64>::builder("counts", retention, size)
        };
        let reopen = |spec: &StoreSpec| {
            let written =
                Position { offsets: [(0, 7.into())].into(), ..empty_position(&builder(1).spec) };
            let mut engine = MemoryEngine::default();
            engine.commit(Writes::new(), &written.encode()).unwrap();
            load_position(spec, &mut engine).map(|(it, is_cleared)| (it.offsets.len(), is_cleared))
        };
        assert_eq!(reopen(&builder(1).spec).unwrap(), (1, false));
        assert_eq!(reopen(&builder(2).spec).unwrap(), (0, true));
        assert!(reopen(&builder(2).with_logging_disabled().spec).is_err());
    }
}
