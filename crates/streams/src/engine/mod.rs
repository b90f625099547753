//! Storage engines: ordered maps in memory and on disk, which hold the committed data of a store.
//!
//! `state` interprets keys and values, and handles changelogs and uncommitted writes.
//!
//! Invariant: data and position are committed atomically. After a crash an engine holds the result
//! of a prefix of its commits, so only the tail of the changelog has to be restored.

mod disk;
mod key_map;
mod memory;
mod prefix_filter;
mod small_bytes;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use crate::error::Result;
use small_bytes::SmallBytes;

pub(crate) use disk::Database;
pub(crate) use key_map::{HeapSize, KeyMap};
pub(crate) use memory::MemoryEngine;
pub(crate) use prefix_filter::Prefix;

/// The sizes of these types are 48 and 24 bytes.
pub(crate) type Key = SmallBytes<46>;
pub(crate) type Value = SmallBytes<22>;

/// A value with its timestamp.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) value: Value,
    pub(crate) timestamp: i64,
}

/// New entries by key; `None` deletes the key.
pub(crate) type Writes = KeyMap<Option<Entry>>;
pub(crate) type SortedWrites = BTreeMap<Key, Option<Entry>>;

/// A range of keys whose start is not after its end.
pub(crate) type KeyRange<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// Blocks until an engine has room for a commit.
pub(crate) type Backpressure = Arc<dyn Fn() + Send + Sync>;

/// Makes the next reads of these keys faster.
pub(crate) type Prefetch = Box<dyn FnOnce(&[&[u8]])>;

/// The order of a scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    Forward,
    Backward,
}

/// The committed data of one store of one task. Keys are ordered as unsigned bytes, and may be
/// empty or as large as a record.
pub(crate) trait Engine: Send {
    /// Declares, before the first commit, that each key is a prefix followed by so many bytes, and
    /// that no prefix starts with another. The engine may then speed up scans within one prefix.
    fn index_prefixes(&mut self, _suffix_len: u8) {}

    /// The owner calls the result before each commit, without a lock that a reader needs.
    fn backpressure(&self) -> Backpressure {
        Arc::new(|| ())
    }

    /// Announces the first key of a batch of input records. If the engine is read by such keys, the
    /// owner calls the result with all of them, without a lock that a reader needs.
    fn prefetch(&mut self, _first_key: &[u8]) -> Option<Prefetch> {
        None
    }

    /// Applies the writes and replaces the position, atomically.
    fn commit(&mut self, writes: Writes, position: &[u8]) -> Result<()>;

    /// Removes all keys below `first_live_key`. The caller does not write such keys again.
    fn expire(&mut self, first_live_key: &[u8]) -> Result<()>;

    /// Removes all entries and the position, atomically.
    fn clear(&mut self) -> Result<()>;

    fn get(&self, key: &[u8]) -> Result<Option<Entry>>;

    /// The first `limit` entries of the range in this direction; fewer only if there are no more.
    fn scan(
        &self,
        range: KeyRange<'_>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Entry)>>;

    /// The position of the last commit; none for a new store.
    fn position(&self) -> Result<Option<Vec<u8>>>;

    /// An estimate of the number of entries, which may include expired entries.
    fn approximate_len(&self) -> u64;
}

impl Entry {
    pub(crate) fn new(value: impl Into<Value>, timestamp: i64) -> Self {
        Self { value: value.into(), timestamp }
    }
}

impl HeapSize for Option<Entry> {
    #[inline]
    fn heap_bytes(&self) -> usize {
        self.as_ref().map_or(0, |entry| Value::heap_bytes(entry.value.len()))
    }
}

/// Iterates over a range of a map in a direction.
pub(crate) fn iterate<'a, T>(
    map: &'a BTreeMap<Key, T>,
    range: KeyRange<'_>,
    direction: Direction,
) -> impl Iterator<Item = (&'a Key, &'a T)> + use<'a, T> {
    in_direction(map.range((range.0.map(Key::from), range.1.map(Key::from))), direction)
}

fn key_of(bound: Bound<&[u8]>) -> Option<&[u8]> {
    match bound {
        Bound::Included(key) | Bound::Excluded(key) => Some(key),
        Bound::Unbounded => None,
    }
}

fn in_direction<I: DoubleEndedIterator>(
    mut items: I,
    direction: Direction,
) -> impl Iterator<Item = I::Item> {
    std::iter::from_fn(move || match direction {
        Direction::Forward => items.next(),
        Direction::Backward => items.next_back(),
    })
}
